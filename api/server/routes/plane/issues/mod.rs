//! Serves the list of issues. It has all that the planner finds, and standing advice. Advice fires no trigger, so this folder
//! looks for it only on request.

mod misspelt;
mod packs;
mod receivers;
pub(crate) mod report;
mod route;
mod scripts;

use rscaler_command::plans::PeerReport;
use rscaler_handle::Handle;
use rscaler_planners::issues::{self, Cause, Issue};
use rscaler_state::State;

pub(crate) use self::route::endpoints;
use super::settings::coming_deletions;
use crate::context::Context;

type Adviser = fn(&State) -> Vec<Issue>;

/// The functions that look for advice. Each takes the state's lock separately, to keep the lock short.
const ADVISERS: [Adviser; 7] = [
    pending_deletions,
    receivers::deliveries,
    receivers::silent_triggers,
    receivers::withheld_hosts,
    receivers::unwatched_clusters,
    packs::outdated,
    misspelt::files_and_units,
];

async fn all(ctx: &Context) -> Vec<Issue> {
    let handle = ctx.handle();
    let mut found = of_planner(handle, report::lost_samples(ctx));
    found.extend(ADVISERS.iter().flat_map(|find| handle.read(find)));
    found.extend(scripts::unexpected_values(handle).await);
    found
}

/// The issues that the planner finds. They include this peer's lost samples, even if it has not reported them yet.
fn of_planner(handle: &Handle, lost_samples: PeerReport) -> Vec<Issue> {
    let mut observed = rscaler_observe::issues::observe(handle);
    let local = handle.read(|state| state.peer(handle.local()).map(|peer| peer.name.clone()));
    if let Some(peer) = observed.peers.iter_mut().find(|peer| Some(&peer.name) == local.as_ref()) {
        peer.reports.retain(|report| !matches!(report, PeerReport::LostSamples(_)));
        peer.reports.push(lost_samples);
    }
    issues::find(&observed).issues
}

/// Warns of data that a lowered limit will soon delete. A restored backup may bring such a limit back unnoticed.
fn pending_deletions(state: &State) -> Vec<Issue> {
    coming_deletions(state)
        .into_values()
        .map(|warning| Issue::new(Cause::DeletionPending { warning }))
        .collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::{Command, DueTimes, EndingResult};
    use rscaler_model::{Kind, Overlap, Times, Timestamp};
    use rscaler_planners::issues::finders;
    use rscaler_state::testing::{BEGIN, Driver, name, schedule, secs};

    use super::*;

    fn blocked(state: &State) -> Vec<Issue> {
        finders::objects::find(&rscaler_observe::issues::objects::observe(state))
    }

    #[test]
    fn a_schedule_is_in_trouble_from_the_first_time_that_it_misses_until_its_run_ends() {
        for (overlap, expected) in [(Overlap::Skip, 1), (Overlap::Queue, 1), (Overlap::Allow, 0)] {
            let mut driver = Driver::with_peers(1);
            driver.fleet(&["web01"]);
            driver.put(
                "often",
                schedule(|schedule| (schedule.times, schedule.overlap) = (Times::Every(secs(10)), overlap)),
            );
            let meta = &driver.state.object(Kind::Schedule, &name("often")).unwrap().meta;
            let version = (meta.uid, meta.version);
            for (second, expected) in [(10, 0), (20, expected)] {
                driver.until(second);
                let times = vec![Timestamp((BEGIN + second) * 1000)];
                let due = DueTimes { schedule: name("often"), version, times };
                driver.apply(Command::RunSchedules(vec![due])).unwrap();
                assert_eq!(blocked(&driver.state).len(), expected, "{overlap:?} at {second}");
                if second == 10 {
                    driver.begin(1);
                }
            }
            driver.finish(1, EndingResult::Succeeded);
            assert!(blocked(&driver.state).is_empty(), "{overlap:?}");
        }
    }
}
