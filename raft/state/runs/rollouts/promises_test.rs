//! What the manual promises that a rollout, a rollback or a promotion never does. `tests/promises/safety.txt` names these tests.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use rscaler_command::{Command, EndingResult, MachineState, Reply};
use rscaler_model::holds::StepWait;
use rscaler_model::*;

use crate::balancing::service_test::{cordon, hosts, listed, log_in, scrape_exporter};
use crate::scaling::application_test::{
    balanced, cluster_of, fail, only, put_command, put_playbook, read, read_with, see, start_release, work,
};
use crate::scaling::scaling_test::{nodes, open, set_desired};
use crate::testing::*;

pub(super) const NOTHING: [&str; 0] = [];

pub(super) const ONE_BY_ONE: Pace = Pace {
    batch: Some(HostCount::Hosts(1)),
    canary: 0,
    max_failures: HostCount::Hosts(0),
    drains: false,
    stops_on_alert: false,
};

pub(super) const DRAINED: Pace = Pace { drains: true, ..ONE_BY_ONE };

pub(super) fn on_hosts(action: &str) -> Step {
    step(action, Target::Cluster, |_| ())
}

pub(super) fn edit_release(driver: &mut Driver, change: impl FnOnce(&mut Job)) {
    let mut release = driver.state.job(&name("release")).unwrap().clone();
    change(&mut release);
    driver.put("release", Spec::Job(Box::new(release)));
}

/// The hosts `a` to `c` behind a balancer. The job `release` runs `install` on them, and they have version 1.
pub(super) fn released(pace: Pace) -> Driver {
    let mut driver = hosts(&["a", "b", "c"]);
    put_command(&mut driver, "undo", None);
    edit_release(&mut driver, |job| job.steps = vec![on_hosts("install")]);
    start_release(&mut driver, "1");
    finish(&mut driver);
    edit_release(&mut driver, |job| job.pace = Some(pace));
    driver
}

/// Does all tasks except those whose description has `words`, while every host reads as healthy. Returns their descriptions.
pub(super) fn work_except(driver: &mut Driver, words: &str) -> Vec<String> {
    let mut done = Vec::new();
    for _ in 0..6 {
        done.extend(work(driver, words));
        read(driver, Purpose::Unhealthy, &[]);
    }
    done
}

pub(super) fn finish(driver: &mut Driver) -> Vec<String> {
    work_except(driver, "nothing")
}

pub(super) fn start(driver: &mut Driver, command: Command) -> RunId {
    let started = driver.apply(command);
    let Ok(Reply::Run(run)) = started else { panic!("{started:?}") };
    run
}

/// Installs the first release of `cluster` on `web`.
pub(super) fn reuse_first_release(driver: &mut Driver, cluster: &str, kind: SourceKind) -> RunId {
    let command = start_job("release", |start| {
        start.scope.cluster = Some(name("web"));
        start.choices.source = Some(ReleaseSource { cluster: name(cluster), number: 1, kind });
    });
    start(driver, command)
}

/// Lets the job serve any cluster, and releases version 7 to a new cluster `staging`.
pub(super) fn release_to_staging(driver: &mut Driver) {
    driver.put("staging", cluster());
    driver.put("s", node("staging"));
    edit_release(driver, |job| job.cluster = None);
    let command = start_job("release", |start| {
        start.scope.cluster = Some(name("staging"));
        start.with = [("version".to_string(), Argument::Text("7".to_string()))].into();
    });
    start(driver, command);
    finish(driver);
}

pub(super) fn members(driver: &Driver) -> Vec<&str> {
    driver.state.members_of(&name("web")).into_iter().map(Name::as_str).collect()
}

/// Starts a job that is no release, and that drains each host for the action `patch`.
pub(super) fn put_patch(driver: &mut Driver) {
    put_command(driver, "patch", None);
    let patch = job(|job| {
        job.steps = vec![on_hosts("patch")];
        job.pace = Some(DRAINED);
    });
    driver.put("patch", patch);
}

fn start_patching(driver: &mut Driver) -> RunId {
    put_patch(driver);
    start(driver, start_job("patch", |_| ()))
}

#[test]
fn a_batch_that_would_drain_all_serving_hosts_leaves_one_in_service() {
    let one_batch = Pace { batch: Some(HostCount::Hosts(3)), ..DRAINED };
    let only_canaries = Pace { canary: 3, ..DRAINED };
    for pace in [one_batch, only_canaries] {
        let mut driver = released(pace);
        start_release(&mut driver, "2");
        work_except(&mut driver, "install");
        assert_eq!(members(&driver), ["c"], "{pace:?}");
    }
}

#[test]
fn a_step_fails_without_running_while_a_balancer_keeps_its_host() {
    let mut driver = released(DRAINED);
    let run = start_release(&mut driver, "2");
    let (update, ..) = open(&driver)[0];
    driver.begin(update);

    driver.pass(290_000);
    assert_eq!(work(&mut driver, "balance"), NOTHING);
    assert_eq!(driver.run_state(run), RunState::Running);

    driver.pass(10_000);
    assert_eq!(only(&finish(&mut driver), "install"), NOTHING);
    assert_eq!(driver.run_state(run), RunState::Failed);
}

#[test]
fn a_rollback_step_does_not_wait_for_a_balancer_that_is_down() {
    let mut driver = released(DRAINED);
    let condition = VerifyAction { expression: "up".to_string(), ..VerifyAction::default() };
    let verify =
        Step { inline: Some(Arc::new(Action::of(ActionKind::Verify(condition)))), ..on_hosts("unused") };
    let undo = step("undo", Target::Cluster, |options| options.when = When::Failed);
    edit_release(&mut driver, |job| job.steps.extend([verify, undo]));
    start_release(&mut driver, "2");
    work_except(&mut driver, "verify");

    fail(&mut driver, "verify");
    assert_eq!(work(&mut driver, "balance"), NOTHING);
    fail(&mut driver, "balance");
    assert_eq!(work(&mut driver, "balance"), ["a: undo 2"]);
}

#[test]
fn a_drained_machine_is_neither_repaired_nor_replaced_nor_substituted() {
    let mut driver = cluster_of(2, balanced);
    let repair = trigger(|trigger| {
        trigger.hold = secs(0);
        trigger.steps = vec![step("migrate", Target::FiringNode, |_| ())];
    });
    driver.put("hot", repair);
    start_patching(&mut driver);
    work(&mut driver, "patch");
    assert_eq!(members(&driver), ["web-2"]);

    see(&mut driver, "web-1", MachineState::Impaired);
    let now = driver.state.clock().wall.0 / 1000 - BEGIN;
    driver.push(&[("web-1", now, 99.0), ("web-2", now, 99.0)]);
    assert_eq!(work(&mut driver, "patch"), ["web-2: migrate"]);
    assert_eq!(nodes(&driver), ["web-1", "web-2"]);
}

#[test]
fn a_full_rollback_stops_when_it_fails_on_a_host_that_was_working() {
    let mut driver = released(ONE_BY_ONE);
    let undo = step("undo", Target::Cluster, |options| {
        options.when = When::Failed;
        options.is_full_rollback = true;
    });
    edit_release(&mut driver, |job| job.steps.push(undo));
    let run = start_release(&mut driver, "2");
    work_except(&mut driver, "c: install");
    fail(&mut driver, "c: install");
    assert_eq!(only(&work_except(&mut driver, "b: undo"), "undo"), ["c: undo 2"]);

    fail(&mut driver, "b: undo");
    assert_eq!(only(&finish(&mut driver), "undo"), NOTHING);
    assert_eq!(driver.run_state(run), RunState::Failed);
}

#[test]
fn a_cancel_starts_neither_a_rollback_step_nor_an_automatic_rollback() {
    let mut driver = released(ONE_BY_ONE);
    edit_release(&mut driver, |job| {
        job.rolls_back = true;
        job.steps.push(step("undo", Target::Cluster, |options| options.when = When::Failed));
    });
    let run = start_release(&mut driver, "2");
    assert_eq!(work(&mut driver, "b: install"), ["a: install 2"]);
    let (install, ..) = open(&driver)[0];
    driver.begin(install);

    driver.apply(Command::CancelRun(run)).unwrap();
    driver.finish(install, EndingResult::Cancelled);
    assert_eq!(finish(&mut driver), NOTHING);
    assert_eq!(driver.run_state(run), RunState::Cancelled);
}

#[test]
fn a_check_drains_no_host_becomes_no_release_and_starts_no_rollback() {
    for (result, state) in
        [(EndingResult::Succeeded, RunState::Succeeded), (EndingResult::Failed, RunState::Failed)]
    {
        let mut driver = released(DRAINED);
        let wanted = driver.state.releases_of(&name("web"))[0].run;
        let work = ["ssh", Capabilities::PYTHON].map(String::from).into();
        driver.open_with(1, 2, Capabilities { work, tasks_max: 64, version: "0".to_string() });
        put_playbook(&mut driver, "site");
        edit_release(&mut driver, |job| {
            job.rolls_back = true;
            job.steps.push(on_hosts("site"));
        });
        let check = start_job("release", |start| {
            start.with = [("version".to_string(), Argument::Text("2".to_string()))].into();
            start.choices.check = true;
        });
        let run = start(&mut driver, check);
        assert_eq!(members(&driver), ["a", "b", "c"]);

        let (playbook, ..) = open(&driver)[0];
        driver.carry_out(playbook, result);
        assert_eq!(only(&finish(&mut driver), "install"), NOTHING);
        assert_eq!(driver.run_state(run), state);
        assert_eq!(driver.state.releases_of(&name("web"))[0].run, wanted);
    }
}

#[test]
fn a_step_that_runs_once_leaves_out_a_cordoned_host() {
    let mut driver = released(ONE_BY_ONE);
    let once = step("migrate", Target::Cluster, |options| options.runs = Some(StepRuns::Once));
    edit_release(&mut driver, |job| job.steps.insert(0, once));
    cordon(&mut driver, "b", None);
    start_release(&mut driver, "2");
    assert_eq!(only(&finish(&mut driver), "migrate"), ["a: migrate 2", "c: migrate 2"]);
}

#[test]
fn a_host_that_was_cordoned_during_a_rollback_or_promotion_gets_that_release_before_it_serves() {
    for (source, kind, version) in [("web", SourceKind::Rollback, 1), ("staging", SourceKind::Promotion, 7)] {
        let mut driver = released(ONE_BY_ONE);
        start_release(&mut driver, "2");
        finish(&mut driver);
        release_to_staging(&mut driver);
        cordon(&mut driver, "b", None);

        reuse_first_release(&mut driver, source, kind);
        let expected = [format!("a: install {version}"), format!("c: install {version}")];
        assert_eq!(only(&finish(&mut driver), "install"), expected);

        driver.apply(Command::Uncordon(name("b"))).unwrap();
        work_except(&mut driver, "install");
        assert_eq!(members(&driver), ["a", "c"]);
        assert_eq!(only(&finish(&mut driver), "install"), [format!("b: install {version}")]);
        assert_eq!(listed(&mut driver), ["a", "b", "c"]);
    }
}

#[test]
fn a_failed_rollback_runs_no_step_that_could_bring_back_the_bad_version() {
    let mut driver = hosts(&["a", "b"]);
    put_command(&mut driver, "undo", None);
    edit_release(&mut driver, |job| {
        job.pace = Some(ONE_BY_ONE);
        job.steps =
            vec![on_hosts("install"), step("undo", Target::Cluster, |options| options.when = When::Failed)];
    });
    for version in ["1", "2"] {
        start_release(&mut driver, version);
        finish(&mut driver);
    }

    reuse_first_release(&mut driver, "web", SourceKind::Rollback);
    fail(&mut driver, "a: install 1");
    assert_eq!(only(&finish(&mut driver), "undo"), NOTHING);
}

#[test]
fn a_promotion_waits_for_the_approval_that_the_job_has_now() {
    let mut driver = released(ONE_BY_ONE);
    release_to_staging(&mut driver);
    let approval = Approval { role: Role::Admin, within: secs(600) };
    edit_release(&mut driver, |job| job.steps[0].options.approval = Some(approval));

    let run = reuse_first_release(&mut driver, "staging", SourceKind::Promotion);
    assert_eq!(finish(&mut driver), NOTHING);
    driver.apply(Command::DecideStep { run, step: 0, approved: true }).unwrap();
    assert_eq!(finish(&mut driver), ["a: install 7", "b: install 7", "c: install 7"]);
}

#[test]
fn a_canary_batch_with_an_unhealthy_host_leaves_one_that_serves() {
    let mut driver = released(Pace { canary: 3, ..DRAINED });
    scrape_exporter(&mut driver, "c");
    read(&mut driver, Purpose::Unhealthy, &[("c", 0.0)]);
    start_release(&mut driver, "2");
    work(&mut driver, "install");
    assert_eq!(members(&driver), ["b"]);
    assert_eq!(open(&driver).len(), 2, "the others are being installed");
}

/// Only `a` serves: `b` does not answer, and `c` is cordoned.
fn with_one_serving_host() -> Driver {
    let mut driver = released(DRAINED);
    cordon(&mut driver, "c", None);
    let cluster = driver.state.spec(Kind::Cluster, &name("web")).unwrap().get::<Cluster>().unwrap().clone();
    driver.put("web", Spec::Cluster(Cluster { unhealthy: None, unhealthy_for: None, ..cluster }));
    log_in(&mut driver, "b", "login", false);
    work(&mut driver, "nothing");
    driver
}

#[test]
fn the_last_serving_host_is_drained_only_once_the_others_are_cordoned() {
    let mut driver = with_one_serving_host();
    let run = start_patching(&mut driver);
    driver.pass(2000);
    assert_eq!(work(&mut driver, "nothing"), NOTHING);
    assert_eq!(driver.state.step_wait(run), Some(StepWait::LastServingHost(name("a"))));
    cordon(&mut driver, "b", None);
    assert_eq!(only(&work(&mut driver, "nothing"), "patch").len(), 1);
}

#[test]
fn a_failing_host_leaves_while_a_job_waits_to_drain_the_last_serving_one() {
    let mut driver = released(DRAINED);
    cordon(&mut driver, "c", None);
    let cluster = driver.state.spec(Kind::Cluster, &name("web")).unwrap().get::<Cluster>().unwrap().clone();
    driver.put("web", Spec::Cluster(Cluster { unhealthy_for: Some(secs(30)), ..cluster }));
    read(&mut driver, Purpose::Unhealthy, &[("b", 0.0)]);
    put_patch(&mut driver);
    start(&mut driver, start_job("patch", |start| start.choices.hosts.names = vec!["a".to_string()]));
    for _ in 0..20 {
        read(&mut driver, Purpose::Unhealthy, &[("b", 0.0)]);
        work(&mut driver, "patch");
    }
    assert_eq!(members(&driver), ["a"]);
}

#[test]
fn a_job_that_cannot_drain_the_last_serving_host_fails_and_says_why() {
    let mut driver = with_one_serving_host();
    let run = start_patching(&mut driver);
    driver.pass(302_000);
    assert_eq!(work(&mut driver, "nothing"), NOTHING);
    let reason = driver.state.run(run).unwrap().reason.clone().unwrap();
    assert!(reason.contains("cordon the others"), "{reason}");
}

#[test]
fn a_rollback_works_on_the_last_serving_host_while_it_serves() {
    let mut driver = released(DRAINED);
    for version in ["2", "3"] {
        start_release(&mut driver, version);
        finish(&mut driver);
    }
    cordon(&mut driver, "c", None);
    read(&mut driver, Purpose::Unhealthy, &[("b", 0.0)]);
    let command = start_job("release", |start| {
        start.scope.cluster = Some(name("web"));
        start.choices.source =
            Some(ReleaseSource { cluster: name("web"), number: 2, kind: SourceKind::Rollback });
    });
    start(&mut driver, command);
    let mut done = Vec::new();
    for _ in 0..4 {
        done.extend(work(&mut driver, "nothing"));
        read(&mut driver, Purpose::Unhealthy, &[("b", 0.0)]);
        assert!(members(&driver).contains(&"a"), "{done:?}");
    }
    assert_eq!(only(&done, "a: install").len(), 1, "{done:?}");
}

/// `web-1` has version 2, and `web-2` has begun to serve without it. The release ends with its open task `migrate`.
fn with_late_machine() -> Driver {
    let mut driver = cluster_of(1, balanced);
    edit_release(&mut driver, |job| {
        job.pace = Some(DRAINED);
        job.steps.reverse();
    });
    let run = start_release(&mut driver, "2");
    work(&mut driver, "migrate");
    driver.apply(Command::PauseRun { run, paused: true }).unwrap();
    set_desired(&mut driver, 2);
    work(&mut driver, "migrate");
    driver.apply(Command::PauseRun { run, paused: false }).unwrap();
    assert_eq!(members(&driver), ["web-1", "web-2"]);
    driver
}

#[test]
fn a_late_release_drains_no_host_while_a_job_drains_another() {
    let mut driver = with_late_machine();
    start_patching(&mut driver);
    let done = work(&mut driver, "web-1: patch");
    assert_eq!(members(&driver), ["web-2"], "{done:?}");
    assert_eq!(only(&done, "[]"), NOTHING, "{done:?}");
}

#[test]
fn a_job_drains_no_host_while_a_late_release_drains_another() {
    let mut driver = with_late_machine();
    work(&mut driver, "install");
    driver.put("own", node("web"));
    work(&mut driver, "web-2: install");
    start_patching(&mut driver);
    assert_eq!(only(&work(&mut driver, "web-2: install"), "patch"), NOTHING);
    assert_eq!(driver.state.hosts_in_batches_of(&name("web")).count(), 0);
    assert_eq!(only(&finish(&mut driver), "patch").len(), 3);
}

#[test]
fn a_job_drains_a_failing_host_at_once_and_one_that_may_be_working_only_while_another_serves() {
    let mut driver = released(DRAINED);
    let unread = |driver: &mut Driver| read_with(driver, Purpose::Unhealthy, &[], |_, _| DataStatus::Silent);
    unread(&mut driver);
    start_patching(&mut driver);
    unread(&mut driver);
    assert_eq!(only(&work(&mut driver, "nothing"), "patch"), NOTHING);
    assert_eq!(members(&driver), ["a", "b", "c"]);

    read(&mut driver, Purpose::Unhealthy, &[("a", 0.0), ("b", 0.0), ("c", 0.0)]);
    assert_eq!(only(&work(&mut driver, "nothing"), "patch"), ["a: patch"]);
}

#[test]
fn a_new_machine_does_not_wait_for_a_release_whose_batch_has_left_no_host_serving() {
    let mut driver = cluster_of(1, balanced);
    edit_release(&mut driver, |job| job.pace = Some(DRAINED));
    start_release(&mut driver, "2");
    set_desired(&mut driver, 2);
    work(&mut driver, "install");
    assert_eq!(members(&driver), ["web-2"]);
}

#[test]
fn a_job_keeps_the_last_host_listed_while_a_late_release_drains_another() {
    let mut driver = with_late_machine();
    work(&mut driver, "install");
    assert_eq!(members(&driver), ["web-1"]);
    start_patching(&mut driver);
    let done = work(&mut driver, "install");
    assert_eq!(members(&driver), ["web-1"], "{done:?}");
    assert_eq!(only(&work(&mut driver, "nothing"), "web-1: patch").len(), 1);
}
