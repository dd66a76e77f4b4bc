//! Finds out when schedules of scaling policies are due, and enters these times into the log. Only the leader does this, because
//! peers may know different rules for time zones.

use std::cmp::Reverse;
use std::time::Duration;

use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_model::{Actor, Kind, Name, ScalingPolicy, ScalingRule, Timestamp};
use rscaler_state::{Notice, State};
use rscaler_types::cron::Cron;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::{sleep, timeout};
use tracing::warn;

/// The longest wait until all schedules are looked at again. The wall clock may have been set meanwhile.
const WAIT_MAX: Duration = Duration::from_secs(30);
/// The pause after a time could not be committed.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How many missed times of one schedule are skipped at once. Only the last one counts.
const MISSED_MAX: usize = 10_000;

/// A rule with a schedule, and the last time that was applied.
struct Schedule {
    cluster: Name,
    version: u64,
    rule: u8,
    cron: String,
    time_zone: String,
    last: Timestamp,
}

/// Runs the loop that enters due times into the log. Never returns; cancel safe.
pub(crate) async fn run(handle: Handle) {
    let mut committed = handle.subscribe_to_work();
    loop {
        let (schedules, now) = handle.read(|state| (schedules(state), state.clock().wall));
        let (mut due, next) = plan(&schedules, now);
        due.sort_by_key(|(at, _)| Reverse(*at));
        let mut wait = next.map_or(WAIT_MAX, |next| next.since(now).min(WAIT_MAX));
        for (at, schedule) in due {
            let Schedule { cluster, version, rule, .. } = schedule;
            let command =
                Command::ScheduleScaling { cluster: cluster.clone(), version: *version, rule: *rule, at };
            if let Err(error) = handle.submit(Actor::System, command).await {
                warn!(%cluster, %error, "the schedule of a scaling policy could not be applied yet");
                wait = RETRY_PAUSE;
            }
        }
        let changed = async {
            loop {
                match committed.recv().await {
                    Ok(committed) if !committed.notices.iter().any(is_of_policies) => {}
                    Ok(_) | Err(RecvError::Lagged(_)) => return,
                    Err(RecvError::Closed) => std::future::pending().await,
                }
            }
        };
        let _ = timeout(wait, changed).await;
        // Pause briefly, because the replicated clock moves in steps and may not have reached the time yet.
        sleep(Duration::from_millis(200)).await;
    }
}

fn is_of_policies(notice: &Notice) -> bool {
    matches!(notice, Notice::Object(Kind::ScalingPolicy, _) | Notice::Everything)
}

fn schedules(state: &State) -> Vec<Schedule> {
    if state.is_plane_paused() {
        return Vec::new();
    }
    let mut found = Vec::new();
    for (_, object) in state.objects_of(Kind::ScalingPolicy) {
        let Some(policy) = object.spec.get::<ScalingPolicy>() else { continue };
        let Some(row) = state.scaling(&policy.cluster) else { continue };
        for (position, rule) in (0..).zip(&policy.rules) {
            if let ScalingRule::Schedule { cron, time_zone, .. } = rule {
                let last = row.scheduled.get(usize::from(position)).copied().flatten();
                found.push(Schedule {
                    cluster: policy.cluster.clone(),
                    version: object.meta.version,
                    rule: position,
                    cron: cron.clone(),
                    time_zone: time_zone.clone(),
                    last: last.unwrap_or(object.meta.updated),
                });
            }
        }
    }
    found
}

/// Returns the latest due time of each schedule, sorted by time, and the earliest time that is not due yet.
fn plan(schedules: &[Schedule], now: Timestamp) -> (Vec<(Timestamp, &Schedule)>, Option<Timestamp>) {
    let mut due = Vec::new();
    let mut next = None;
    for schedule in schedules {
        // An invalid schedule is skipped. The API has validated it, but on a peer that may know other time zones.
        let Ok(cron) = Cron::new(&schedule.cron, &schedule.time_zone) else { continue };
        let mut last = None;
        let mut at = cron.next(schedule.last);
        for _ in 0..MISSED_MAX {
            let Some(time) = at.filter(|time| *time <= now) else { break };
            last = Some(time);
            at = cron.next(time);
        }
        due.extend(last.map(|last| (last, schedule)));
        next = [next, at].into_iter().flatten().min();
    }
    due.sort_by_key(|(at, schedule)| (*at, schedule.rule));
    (due, next)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use rscaler_model::testing::name;

    fn at(text: &str) -> Timestamp {
        Timestamp(text.parse::<jiff::Timestamp>().unwrap().as_millisecond())
    }

    #[test]
    fn of_missed_times_the_last_one_counts_and_all_are_in_order() {
        let schedule = |rule, cron: &str| Schedule {
            cluster: name("web"),
            version: 1,
            rule,
            cron: cron.to_string(),
            time_zone: "UTC".to_string(),
            last: at("2026-12-07T00:00:00Z"),
        };
        let schedules = [schedule(0, "0 19 * * *"), schedule(1, "0 7 * * *"), schedule(2, "0 0 1 1 *")];
        let (due, next) = plan(&schedules, at("2026-12-09T08:00:00Z"));
        let due: Vec<_> = due.into_iter().map(|(at, schedule)| (at, schedule.rule)).collect();
        assert_eq!(due, [(at("2026-12-08T19:00:00Z"), 0), (at("2026-12-09T07:00:00Z"), 1)]);
        assert_eq!(next, Some(at("2026-12-09T19:00:00Z")));
    }
}
