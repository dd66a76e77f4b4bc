//! Failures and checkpoints of tasks before, across and after the upgrade to typed facts.
#![allow(clippy::unwrap_used)]

use std::borrow::Cow;

use rscaler_command::{Command, Ending, EndingResult, Progress};
use rscaler_model::frozen::task_text;
use rscaler_model::*;

use super::facts;
use crate::scaling::application_test::put_playbook;
use crate::testing::*;

const OLD: u16 = level::FACTS - 1;

fn plane(level: u16) -> Driver {
    let mut driver = Driver::at_level(level, 1);
    let work = [Capabilities::SSH, Capabilities::PYTHON].map(String::from).into();
    driver.open_with(1, 2, Capabilities { work, tasks_max: 2, version: String::new() });
    driver.fleet(&["web01"]);
    driver
}

/// Task 1 runs a command on `web01`.
fn running_command(level: u16, attempts: u32) -> Driver {
    let mut driver = plane(level);
    driver.run_on_web(command(|action| {
        action.retry.attempts = attempts;
        action.retry.on = vec![RetryOn::Failed];
        action.retry.backoff = secs(1);
    }));
    driver.begin(1);
    driver
}

/// Task 1 runs a playbook on the whole cluster.
fn running_playbook(level: u16) -> Driver {
    let mut driver = plane(level);
    put_playbook(&mut driver, "site");
    let playbook =
        driver.state.object(Kind::Action, &name("site")).unwrap().spec.get::<Action>().unwrap().clone();
    driver.run_on_web(playbook);
    driver.begin(1);
    driver
}

/// Reports on task 1 in the form that a log of the present level has.
fn report(driver: &mut Driver, progress: Progress) {
    if facts::are_stored(&driver.state) {
        assert!(driver.report(1, progress));
    } else {
        report_as_text(driver, progress);
    }
}

fn report_as_text(driver: &mut Driver, progress: Progress) {
    let text = match progress {
        Progress::Checkpoint(checkpoint) => Progress::Reached(task_text::stage_of_checkpoint(&checkpoint)),
        Progress::Finished(mut ending) => {
            let failure = ending.failure.take().unwrap();
            if driver.task(1).node.is_none() {
                assert!(driver.report(1, Progress::Reached(task_text::stage_of_failure(&failure).unwrap())));
            } else if matches!(failure, TaskFailure::Unreachable(_)) {
                ending.reason = ending.reason.map(|reason| format!("web01: unreachable: {reason}"));
            }
            Progress::Finished(ending)
        }
        other => other,
    };
    assert!(text.feature_level() <= OLD);
    assert!(driver.report(1, text));
}

fn failed(failure: &TaskFailure, reason: &str) -> Progress {
    Progress::Finished(Ending {
        result: EndingResult::Failed,
        exit_code: None,
        reason: Some(reason.to_string()),
        added_node: None,
        failure: Some(failure.clone()),
    })
}

fn upgrade(driver: &mut Driver) {
    driver.apply(Command::UseLevel(level::FACTS)).unwrap();
    driver.restart();
}

fn failure(driver: &Driver) -> Option<TaskFailure> {
    facts::failure(&driver.state, driver.task(1)).map(Cow::into_owned)
}

fn long_names(count: usize) -> Vec<Name> {
    (0..count).map(|number| name(&format!("web{number:060}"))).collect()
}

#[test]
fn each_checkpoint_has_its_released_stage_and_outlasts_the_upgrade() {
    let cases = [
        (TaskCheckpoint::NameReserved(name("following")), "following"),
        (TaskCheckpoint::VolatileMarker, "started, with its marker in the host's memory"),
        (TaskCheckpoint::Rebooting { boot_id: "4f-2a".to_string() }, "rebooting from boot 4f-2a"),
        (
            TaskCheckpoint::PartlyDelivered { pending: vec![2, 10], refused: Vec::new() },
            "still to be sent to recipients 2 10",
        ),
        (
            TaskCheckpoint::PartlyDelivered { pending: vec![2], refused: vec![1, 3] },
            "still to be sent to recipients 2, and never to 1 3",
        ),
        (TaskCheckpoint::Missed(vec![name("b"), name("a")]), "went on without: b a"),
        (TaskCheckpoint::Restarted, "it runs again"),
    ];
    for (checkpoint, stage) in cases {
        for level in [OLD, level::FACTS] {
            let mut driver = running_command(level, 1);
            report(&mut driver, Progress::Checkpoint(checkpoint.clone()));
            upgrade(&mut driver);
            assert_eq!(driver.task(1).stage.as_deref(), Some(stage));
            assert_eq!(facts::checkpoint(&driver.state, driver.task(1)).as_ref(), Some(&checkpoint));
        }
    }
}

#[test]
fn each_list_of_failed_hosts_has_its_released_stage_and_outlasts_the_upgrade() {
    let cases = [
        (TaskFailure::Unreachable(vec![name("b"), name("a")]), "could not reach: b a"),
        (TaskFailure::FailedOn(vec![name("a")]), "failed only on: a"),
    ];
    for (expected, stage) in cases {
        for level in [OLD, level::FACTS] {
            let mut driver = running_playbook(level);
            report(&mut driver, Progress::Checkpoint(TaskCheckpoint::Restarted));
            report(&mut driver, failed(&expected, "why"));
            upgrade(&mut driver);
            assert_eq!(driver.task(1).stage.as_deref(), Some(stage));
            assert_eq!(failure(&driver).as_ref(), Some(&expected));
            assert_eq!(facts::checkpoint(&driver.state, driver.task(1)), None);
        }
    }
}

#[test]
fn a_host_is_unreachable_whatever_the_wording_of_the_error() {
    let unreachable = TaskFailure::Unreachable(vec![name("web01")]);
    for level in [OLD, level::FACTS] {
        let mut driver = running_command(level, 1);
        report(&mut driver, failed(&unreachable, "no route"));
        assert_eq!(failure(&driver).as_ref(), Some(&unreachable));
    }
}

#[test]
fn a_reason_that_looks_like_a_connection_error_decides_nothing() {
    let mut driver = running_command(level::FACTS, 1);
    report(&mut driver, failed(&TaskFailure::Other, "jvm `shop`: unreachable: the database"));
    assert_eq!(failure(&driver), Some(TaskFailure::Other));
    assert!(!facts::failed_hosts(&driver.state, driver.task(1)).unwrap().were_unreachable);
}

#[test]
fn reports_in_text_count_if_the_level_rises_while_they_are_on_their_way() {
    let mut driver = running_command(level::FACTS, 1);
    report(&mut driver, Progress::Checkpoint(TaskCheckpoint::Restarted));
    report_as_text(&mut driver, Progress::Checkpoint(TaskCheckpoint::VolatileMarker));
    assert_eq!(facts::checkpoint(&driver.state, driver.task(1)), Some(TaskCheckpoint::VolatileMarker));
    let unreachable = TaskFailure::Unreachable(vec![name("web01")]);
    report_as_text(&mut driver, failed(&unreachable, "no route"));
    assert_eq!(failure(&driver), Some(unreachable));
}

#[test]
fn a_retry_knows_the_earlier_failure_but_does_not_inherit_it() {
    let unreachable = TaskFailure::Unreachable(vec![name("web01")]);
    for level in [OLD, level::FACTS] {
        let mut driver = running_command(level, 2);
        report(&mut driver, failed(&unreachable, "no route"));
        upgrade(&mut driver);
        driver.pass(2000);
        assert_eq!(failure(&driver), None);
        assert_eq!(facts::earlier_failure(&driver.state, driver.task(1)).as_ref(), Some(&unreachable));
        driver.carry_out(1, EndingResult::Failed);
        assert_eq!(failure(&driver), Some(TaskFailure::Other));
    }
}

#[test]
fn a_long_list_of_hosts_is_kept_whole_and_is_counted_and_deleted_with_its_task() {
    let expected = TaskFailure::FailedOn(long_names(5000));
    let mut driver = running_playbook(level::FACTS);
    report(&mut driver, failed(&expected, "why"));
    assert_eq!(failure(&driver), Some(expected));
    assert_eq!(driver.task(1).stage.as_deref(), Some("failed only on 5000 hosts"));
    assert!(driver.state.tasks.task_bytes() > 5000 * 63);
    driver.state.tasks.forget(TaskId(1));
    assert_eq!(driver.state.tasks.settle_tasks(), 0);
}

#[test]
fn facts_over_the_limit_are_not_stored() {
    let nodes = long_names(17_000);
    let mut driver = running_playbook(level::FACTS);
    assert!(!driver.report(1, Progress::Checkpoint(TaskCheckpoint::Missed(nodes.clone()))));
    report(&mut driver, failed(&TaskFailure::Unreachable(nodes), "why"));
    assert_eq!(failure(&driver), Some(TaskFailure::Other));
}
