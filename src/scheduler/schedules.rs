//! Enters the times of schedules into the log when they have come. Only the leader does this, because peers may know different
//! rules for time zones. `raft/state/runs/schedules.rs` decides what follows.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_command::{Command, DueTimes};
use rscaler_handle::Handle;
use rscaler_model::{Actor, Kind, Name, Schedule, Times, Timestamp};
use rscaler_state::{Notice, State};
use rscaler_types::cron::Calendar;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::{sleep, timeout};
use tracing::warn;

/// The longest wait until all schedules are looked at again. The wall clock may have been set meanwhile.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// The loop waits at least this long, because the replicated clock moves in steps and may not have reached a due time yet.
const WAIT_MIN: Duration = Duration::from_millis(200);

/// The parts of an enabled schedule that determine its next time.
#[derive(PartialEq)]
struct Position {
    version: (u64, u64),
    times: Times,
    applied: Timestamp,
}

/// The next time of each schedule. It is only computed again if the schedule has changed or moved on.
#[derive(Default)]
struct Plan(BTreeMap<Name, (Position, Option<Timestamp>)>);

/// Runs the loop that enters due times into the log. Never returns; cancel safe.
pub(super) async fn run(handle: Handle) {
    let mut committed = handle.subscribe_to_work();
    let mut plan = Plan::default();
    loop {
        let (positions, now) = handle.read(|state| (positions(state), state.clock().wall));
        plan.update(positions).await;
        let mut due = plan.due(now).peekable();
        while due.peek().is_some() {
            let command = Command::RunSchedules(due.by_ref().take(DueTimes::SCHEDULES_MAX).collect());
            if let Err(error) = handle.submit(Actor::System, command).await {
                warn!(%error, "the times of schedules could not be applied yet");
                break;
            }
        }
        drop(due);
        let changed = async {
            loop {
                match committed.recv().await {
                    Ok(committed) if !committed.notices.iter().any(is_of_schedules) => {}
                    Ok(_) | Err(RecvError::Lagged(_)) => return,
                    Err(RecvError::Closed) => std::future::pending().await,
                }
            }
        };
        let next = plan.0.values().filter_map(|(_, next)| *next).min();
        let _ = timeout(next.map_or(WAIT_MAX, |next| next.since(now).min(WAIT_MAX)), changed).await;
        sleep(WAIT_MIN).await;
    }
}

fn is_of_schedules(notice: &Notice) -> bool {
    matches!(notice, Notice::Object(Kind::Schedule, _) | Notice::Everything)
}

fn positions(state: &State) -> Vec<(Name, Position)> {
    // No schedule is due while the control plane is paused. The times that pass meanwhile count as missed.
    if state.is_plane_paused() {
        return Vec::new();
    }
    let enabled = state.objects_of(Kind::Schedule).filter_map(|(name, object)| {
        let schedule = object.spec.get::<Schedule>().filter(|schedule| schedule.enabled)?;
        let version = (object.meta.uid, object.meta.version);
        let applied = state.schedule_progress(name)?.applied;
        Some((name.clone(), Position { version, times: schedule.times.clone(), applied }))
    });
    enabled.collect()
}

impl Plan {
    async fn update(&mut self, positions: Vec<(Name, Position)>) {
        let mut old = std::mem::take(&mut self.0);
        for (name, position) in positions {
            let next = match old.remove(&name) {
                Some((known, next)) if known == position => next,
                _ => {
                    // The leader's ticks share this thread, and must not wait for thousands of schedules.
                    tokio::task::yield_now().await;
                    let calendar = Calendar::new(&position.times);
                    let calendar = calendar.inspect_err(
                        |(_, why)| warn!(schedule = %name, why, "this peer can't compute its times"),
                    );
                    calendar.ok().and_then(|calendar| calendar.after(position.applied).next())
                }
            };
            self.0.insert(name, (position, next));
        }
    }

    fn due(&self, now: Timestamp) -> impl Iterator<Item = DueTimes> {
        self.0.iter().filter_map(move |(name, (position, next))| {
            next.filter(|next| *next <= now)?;
            let times =
                Calendar::new(&position.times).ok()?.latest(position.applied, now, Schedule::WAITING_MAX);
            Some(DueTimes { schedule: name.clone(), version: position.version, times })
        })
    }
}

#[cfg(test)]
mod tests {
    use rscaler_model::Missed;
    use rscaler_state::testing::{BEGIN, Driver, schedule};

    use super::*;

    #[test]
    fn a_run_that_was_too_late_is_reported_until_somebody_makes_up_for_it() {
        let name = Name::new("nightly").unwrap();
        for (missed, back, is_reported) in
            [(Missed::Recent, 7200, true), (Missed::Recent, 600, false), (Missed::Skip, 7200, false)]
        {
            let mut driver = Driver::with_peers(1);
            driver.fleet(&["web01"]);
            driver.put("nightly", schedule(|schedule| schedule.missed = missed));
            driver.stand_still_until(back);
            let version = positions(&driver.state)[0].1.version;
            let times = vec![Timestamp((BEGIN + 100) * 1000)];
            driver
                .apply(Command::RunSchedules(vec![DueTimes { schedule: name.clone(), version, times }]))
                .unwrap();
            let reported = |driver: &Driver| {
                rscaler_observe::issues::objects::observe(&driver.state).late_schedules.len()
            };
            assert_eq!(reported(&driver), usize::from(is_reported), "{missed:?} {back}");
            if is_reported {
                driver.apply(Command::ExecuteSchedule(name.clone())).unwrap();
                assert_eq!(reported(&driver), 0);
            }
        }
    }
}
