//! What a job does without being told: its checks, its queue, and how far its selectors and its repairs reach.
#![allow(clippy::unwrap_used)]

use rscaler_model::*;

use super::promises_test::{
    DRAINED, NOTHING, ONE_BY_ONE, edit_release, finish, members, on_hosts, released, reuse_first_release,
    start, work_except,
};
use crate::release_reuse::previous_release;
use crate::scaling::application_test::{fail, only, put_command, start_release};
use crate::testing::*;

fn checked() -> Driver {
    let mut driver = released(DRAINED);
    edit_release(&mut driver, |job| {
        job.checks = JobChecks::On(CheckAction::default());
        job.rolls_back = true;
    });
    driver
}

fn selector(names: &[&str]) -> Target {
    Target::Selected(Box::new(NodeSelector {
        names: names.iter().map(ToString::to_string).collect(),
        ..NodeSelector::default()
    }))
}

#[test]
fn a_changed_host_is_checked_before_it_serves_and_before_the_next_batch() {
    let mut driver = checked();
    let run = start_release(&mut driver, "2");
    assert_eq!(only(&work_except(&mut driver, "check"), "install"), ["a: install 2"]);
    assert_eq!(members(&driver), ["b", "c"]);
    assert!(driver.state.is_quiet(&name("a")));
    assert_eq!(only(&finish(&mut driver), "check").len(), 3);
    assert_eq!((driver.run_state(run), members(&driver)), (RunState::Succeeded, vec!["a", "b", "c"]));
}

#[test]
fn a_host_that_fails_its_check_is_rolled_back_without_a_check() {
    let mut driver = checked();
    let run = start_release(&mut driver, "2");
    work_except(&mut driver, "check");
    fail(&mut driver, "check");
    let done = finish(&mut driver);
    assert_eq!(only(&done, "install"), ["a: install 1"]);
    assert_eq!(only(&done, "check"), NOTHING);
    assert_eq!((driver.run_state(run), members(&driver)), (RunState::Failed, vec!["a", "b", "c"]));
}

#[test]
fn a_step_with_when_failed_runs_once_after_a_failed_check_wherever_it_stands() {
    for has_later_step in [false, true] {
        let mut driver = checked();
        edit_release(&mut driver, |job| {
            job.steps.push(step("undo", Target::Cluster, |options| options.when = When::Failed));
            job.steps.extend(has_later_step.then(|| on_hosts("install")));
        });
        start_release(&mut driver, "2");
        work_except(&mut driver, "check");
        fail(&mut driver, "check");
        assert_eq!(only(&finish(&mut driver), "undo"), ["a: undo 2"]);
    }
}

#[test]
fn a_step_after_a_failure_returns_its_host_only_if_it_repairs() {
    for (repairs, serving) in [(false, vec!["b", "c"]), (true, vec!["a", "b", "c"])] {
        let mut driver = released(DRAINED);
        let undo = step("undo", Target::Cluster, |options| {
            (options.when, options.repairs) = (When::Failed, repairs)
        });
        edit_release(&mut driver, |job| job.steps.push(undo));
        start_release(&mut driver, "2");
        work_except(&mut driver, "install");
        fail(&mut driver, "a: install");
        assert_eq!(only(&finish(&mut driver), "undo"), ["a: undo 2"]);
        assert_eq!(members(&driver), serving);
    }
}

#[test]
fn a_selector_stays_in_the_cluster_of_its_run_unless_it_says_otherwise() {
    for (names, reached) in [
        (&["db-*"][..], &["db-web"][..]),
        (&["*/db-*"], &["db-other", "db-web"]),
        (&["db-other"], &["db-other"]),
        (&["db-o*"], &[]),
    ] {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["db-web"]);
        driver.put("other", cluster());
        driver.put("db-other", node("other"));
        driver.put("reset", job(|job| job.steps = vec![step("tidy", selector(names), |_| ())]));
        let run = start(&mut driver, start_job("reset", |_| ()));
        let tasks = driver.state.tasks_of(run);
        let hosts = Vec::from_iter(
            tasks.iter().filter_map(|task| driver.task(task.0).node.as_ref()).map(Name::as_str),
        );
        assert_eq!(hosts, reached);
        assert_eq!(driver.run_state(run) == RunState::Failed, reached.is_empty());
    }
}

#[test]
fn a_job_does_not_start_if_a_step_would_escape_its_batches() {
    for (runs, is_refused) in [(None, true), (Some(StepRuns::Once), false)] {
        let mut driver = released(ONE_BY_ONE);
        edit_release(&mut driver, |job| {
            job.steps.push(step("undo", selector(&["?"]), |options| options.runs = runs))
        });
        let with = [("version".to_string(), Argument::Text("2".to_string()))].into();
        assert_eq!(driver.apply(start_job("release", |start| start.with = with)).is_err(), is_refused);
    }
}

#[test]
fn a_release_to_a_cluster_without_hosts_still_needs_its_approval() {
    for approved in [true, false] {
        let mut driver = released(DRAINED);
        driver.put("empty", cluster());
        let approval = Some(Approval { role: Role::Operator, within: secs(86_400) });
        edit_release(&mut driver, |job| {
            (job.cluster, job.steps[0].options.approval) = (Some(name("empty")), approval)
        });
        let run = start_release(&mut driver, "2");
        finish(&mut driver);
        assert_eq!(driver.run_state(run), RunState::Running);
        driver.apply(rscaler_command::Command::DecideStep { run, step: 0, approved }).unwrap();
        finish(&mut driver);
        assert_eq!(driver.run_state(run), if approved { RunState::Succeeded } else { RunState::Failed });
        assert_eq!(driver.state.releases_of(&name("empty")).len(), usize::from(approved));
    }
}

fn put_hotfix(driver: &mut Driver) {
    put_command(driver, "patch", None);
    let hotfix =
        job(|job| (job.is_release, job.steps, job.pace) = (true, vec![on_hosts("patch")], Some(ONE_BY_ONE)));
    driver.put("hotfix", hotfix);
}

#[test]
fn the_releases_of_all_jobs_share_the_queue_of_their_cluster() {
    let mut driver = released(ONE_BY_ONE);
    put_hotfix(&mut driver);
    start_release(&mut driver, "2");
    start(&mut driver, start_job("hotfix", |_| ()));
    assert_eq!(only(&work_except(&mut driver, "c: install"), "patch"), NOTHING);
    assert_eq!(only(&finish(&mut driver), "patch").len(), 3);
}

#[test]
fn a_rollback_cancels_the_release_of_another_job_that_has_changed_hosts() {
    let mut driver = released(ONE_BY_ONE);
    put_hotfix(&mut driver);
    let hotfix = start(&mut driver, start_job("hotfix", |_| ()));
    work_except(&mut driver, "b: patch");
    for only in [None, Some(&name("release"))] {
        assert_eq!(previous_release(&driver.state, &name("web"), only), Ok(1));
    }
    reuse_first_release(&mut driver, "web", SourceKind::Rollback);
    assert!(driver.state.run(hotfix).unwrap().cancel_requested);
}

#[test]
fn a_second_rollback_does_not_choose_its_release() {
    let mut driver = released(ONE_BY_ONE);
    for version in ["2", "3"] {
        start_release(&mut driver, version);
        finish(&mut driver);
    }
    let source = ReleaseSource { cluster: name("web"), number: 2, kind: SourceKind::Rollback };
    start(&mut driver, start_job("release", |start| start.choices.source = Some(source)));
    finish(&mut driver);
    assert!(previous_release(&driver.state, &name("web"), None).unwrap_err().message.contains("--to"));
}

#[test]
fn a_rollback_reaches_as_far_as_the_upgrade_has_let_its_job_reach() {
    let mut driver = released(ONE_BY_ONE);
    let restart =
        |names| step("undo", selector(names), |options| options.on_rollback = Some(OnRollback::Repeat));
    driver.put("worker", node("web"));
    edit_release(&mut driver, |job| job.steps.push(restart(&["work*"])));
    start_release(&mut driver, "2");
    finish(&mut driver);
    driver.put("other", cluster());
    driver.put("worker2", node("other"));
    edit_release(&mut driver, |job| job.steps[1] = restart(&["*/work*"]));
    let source = ReleaseSource { cluster: name("web"), number: 2, kind: SourceKind::Rollback };
    start(&mut driver, start_job("release", |start| start.choices.source = Some(source)));
    assert_eq!(only(&finish(&mut driver), "undo"), ["worker: undo 2", "worker2: undo 2"]);
}
