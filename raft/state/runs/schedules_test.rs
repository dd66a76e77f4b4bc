#![allow(clippy::unwrap_used)]
use crate::testing::*;
use rscaler_command::{Command, DueTimes, EndingResult};
use rscaler_model::*;

fn driver(change: impl FnOnce(&mut Schedule)) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    driver.put("often", schedule(change));
    driver
}

/// What a leader proposes for these seconds after the beginning.
fn due(driver: &Driver, seconds: &[i64]) -> Command {
    let meta = &driver.state.object(Kind::Schedule, &name("often")).unwrap().meta;
    let times = seconds.iter().map(|second| Timestamp((BEGIN + second) * 1000)).collect();
    Command::RunSchedules(vec![DueTimes {
        schedule: name("often"),
        version: (meta.uid, meta.version),
        times,
    }])
}

fn come(driver: &mut Driver, seconds: &[i64]) {
    driver.apply(due(driver, seconds)).unwrap();
    driver.pass(1000);
}

/// The times that have got a run.
fn started(driver: &Driver) -> Vec<i64> {
    let runs = driver.state.runs_before(None).collect::<Vec<_>>().into_iter().rev();
    runs.filter_map(
        |run| if let Cause::Schedule { at, .. } = run.cause { Some(at.0 / 1000 - BEGIN) } else { None },
    )
    .collect()
}

fn skipped(driver: &Driver) -> Vec<String> {
    driver.events(|kind| matches!(kind, EventKind::ScheduleSkipped(_)))
}

#[test]
fn a_time_gets_one_run_however_many_leaders_propose_it_and_none_before_it_has_come() {
    let mut driver = driver(|_| ());
    driver.until(10);
    come(&mut driver, &[0, 10, 20]);
    driver.restart();
    driver.until(20);
    come(&mut driver, &[10, 20]);
    come(&mut driver, &[20]);
    assert_eq!(started(&driver), [10, 20]);
}

#[test]
fn times_of_an_older_version_do_not_count() {
    let mut driver = driver(|_| ());
    driver.until(10);
    let old = due(&driver, &[10]);
    driver.put("often", schedule(|schedule| schedule.missed = Missed::Skip));
    driver.apply(old).unwrap();
    assert_eq!(started(&driver), [0; 0]);
    come(&mut driver, &[10]);
    assert_eq!(started(&driver), [10], "a change that keeps the times loses none");
}

#[test]
fn times_while_it_was_disabled_are_not_missed() {
    let mut driver = driver(|schedule| schedule.enabled = false);
    driver.until(25);
    come(&mut driver, &[10]);
    driver.put("often", schedule(|schedule| schedule.missed = Missed::All));
    driver.until(30);
    come(&mut driver, &[10, 20, 30]);
    assert_eq!(started(&driver), [30]);
}

#[test]
fn missed_times_get_one_run_or_none_or_one_each() {
    for (missed, expected) in [(Missed::Once, &[200][..]), (Missed::Skip, &[]), (Missed::All, &[100, 200])] {
        let mut driver = driver(|schedule| schedule.missed = missed);
        driver.stand_still_until(290);
        come(&mut driver, &[100, 200]);
        assert_eq!(started(&driver), expected, "{missed:?}");
        assert_eq!(skipped(&driver).len(), usize::from(missed != Missed::All), "{missed:?}");
    }
}

#[test]
fn a_run_that_is_over_an_hour_late_is_skipped_unless_the_schedule_asks_for_it() {
    for (missed, back, expected) in
        [(Missed::Recent, 3700, &[200][..]), (Missed::Recent, 3900, &[]), (Missed::Once, 3900, &[200])]
    {
        let mut driver = driver(|schedule| schedule.missed = missed);
        driver.stand_still_until(back);
        come(&mut driver, &[100, 200]);
        assert_eq!((started(&driver), skipped(&driver).len()), (expected.to_vec(), 1), "{missed:?} {back}");
    }
}

#[test]
fn a_time_during_the_last_run_is_skipped_or_waits_for_it() {
    for (overlap, expected) in [(Overlap::Skip, &[10][..]), (Overlap::Queue, &[10, 20])] {
        let mut driver = driver(|schedule| schedule.overlap = overlap);
        driver.until(10);
        come(&mut driver, &[10]);
        driver.begin(1);
        driver.until(20);
        come(&mut driver, &[20]);
        assert_eq!(started(&driver), [10], "{overlap:?}");
        driver.restart();
        driver.finish(1, EndingResult::Failed);
        driver.pass(1000);
        assert_eq!(started(&driver), expected, "{overlap:?}");
        let says_so = skipped(&driver) == ["schedule `often` skipped a run: run 1 has not ended"];
        assert_eq!(says_so, overlap == Overlap::Skip);
    }
}

#[test]
fn a_schedule_has_no_firing_node_and_needs_a_cluster_to_run_on_it() {
    let mut driver = driver(|_| ());
    let firing = schedule(|schedule| schedule.steps[0].target = Target::FiringNode);
    for wrong in [firing, schedule(|schedule| schedule.cluster = None)] {
        assert_eq!(driver.refused("wrong", wrong).fields[0].pointer, "/steps/0/target");
    }
}

#[test]
fn a_schedule_that_is_disabled_says_how_many_waiting_runs_it_drops() {
    let mut driver = driver(|schedule| schedule.overlap = Overlap::Queue);
    driver.until(20);
    come(&mut driver, &[10, 20]);
    driver.put("often", schedule(|schedule| schedule.enabled = false));
    assert_eq!(
        skipped(&driver),
        ["schedule `often` skipped a run: it was disabled, or its times were changed"]
    );
}

#[test]
fn the_last_minute_of_an_outage_is_missed_as_well_and_skipping_queues_nothing() {
    for (overlap, times) in [(Overlap::Allow, &[100, 270, 280][..]), (Overlap::Skip, &[270, 280])] {
        let mut driver = driver(|schedule| (schedule.missed, schedule.overlap) = (Missed::Once, overlap));
        driver.stand_still_until(285);
        come(&mut driver, times);
        assert_eq!(started(&driver), [280], "{overlap:?}");
    }
}

#[test]
fn a_run_by_hand_overlaps_neither_another_nor_one_at_the_schedules_time() {
    let mut driver = driver(|schedule| schedule.overlap = Overlap::Skip);
    driver.apply(Command::ExecuteSchedule(name("often"))).unwrap();
    driver.restart();
    let refused = driver.apply(Command::ExecuteSchedule(name("often"))).unwrap_err();
    assert!(refused.message.starts_with("run 1 of schedule `often` has not ended"), "{}", refused.message);
    driver.until(10);
    come(&mut driver, &[10]);
    driver.carry_out(1, EndingResult::Succeeded);
    driver.until(20);
    come(&mut driver, &[20]);
    assert_eq!((started(&driver), skipped(&driver).len()), (vec![20], 1));
}
