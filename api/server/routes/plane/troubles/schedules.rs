//! Schedules whose times pass without a run, because an earlier run does not end.

use rscaler_model::{Kind, Name, Overlap, Run, Schedule};
use rscaler_state::State;
use rscaler_types::cron::Calendar;

use super::{Found, NEEDS_CARE};

pub(super) fn blocked(state: &State) -> Vec<Found> {
    let of_schedule = |name: &Name, schedule: &Schedule| {
        let applied = state.schedule_progress(name)?.applied;
        let run = run_in_the_way(state, name, schedule).filter(|run| run.created < applied)?;
        // An edit of the times also moves `applied`.
        Calendar::new(&schedule.times).ok()?.after(run.created).next().filter(|at| *at <= applied)?;
        let id = run.id;
        let message = format!("schedule {name} misses its times, because run {id} has not ended");
        let advice = format!(
            "`rscaler runs show {id}` says what it waits for, and `rscaler runs cancel {id}` ends it"
        );
        let found = Found::warning("schedules", message, advice);
        Some(found.about(Kind::Schedule, name).alerting(NEEDS_CARE, "overlap"))
    };
    let schedules =
        state.objects_of(Kind::Schedule).filter_map(|(name, it)| Some((name, it.spec.get::<Schedule>()?)));
    schedules.filter(|(_, it)| it.enabled).filter_map(|(name, it)| of_schedule(name, it)).collect()
}

/// The run for which the next one would be skipped or wait: the oldest of its job, whoever has started that, or else its own last one.
fn run_in_the_way<'a>(state: &'a State, name: &Name, schedule: &Schedule) -> Option<&'a Run> {
    let job = schedule.job.as_ref().map(|call| &call.name);
    let job = job.filter(|job| state.job(job).is_some_and(|job| job.overlap != Overlap::Allow));
    let of_job = job.and_then(|job| state.open_runs_of(job).next());
    let own = state.schedule_progress(name)?.run.filter(|_| schedule.overlap != Overlap::Allow);
    let run: &Run = state.run(of_job.or(own)?)?;
    run.finished.is_none().then_some(run)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::{Command, DueTimes, EndingResult};
    use rscaler_model::{Times, Timestamp};
    use rscaler_state::testing::{BEGIN, Driver, name, schedule, secs};

    use super::*;

    #[test]
    fn a_schedule_is_in_trouble_from_the_first_time_that_it_misses_until_its_run_ends() {
        for (overlap, expected) in [(Overlap::Skip, 1), (Overlap::Queue, 1), (Overlap::Allow, 0)] {
            let mut driver = Driver::with_peers(1);
            driver.fleet(&["web01"]);
            driver.put("often", schedule(|it| (it.times, it.overlap) = (Times::Every(secs(10)), overlap)));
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
