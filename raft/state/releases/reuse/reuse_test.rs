//! Rollbacks, promotions, and the queue of a cluster. The job `release` migrates on `lb`, and installs on its cluster.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use super::steps;
use crate::balancing::host::Unconfirmed;
use crate::releases;
use crate::scaling::application_test::{cluster_of, fail, start_release, work};
use crate::testing::*;
use rscaler_command::{Command, DueTimes, Reply};
use rscaler_model::*;

const ONE_BY_ONE: Pace = Pace {
    batch: Some(HostCount::Hosts(1)),
    canary: 0,
    max_failures: HostCount::Hosts(0),
    drains: false,
    stops_on_alert: false,
};

/// The hosts `a` to `c` with version 1, and the host `s` in the cluster `staging`.
fn plane(change: impl FnOnce(&mut Job)) -> Driver {
    let mut driver = cluster_of(0, |_| ());
    driver.try_delete(Kind::ScalingPolicy, "web").unwrap();
    for host in ["a", "b", "c"] {
        driver.put(host, node("web"));
    }
    driver.put("staging", cluster());
    driver.put("s", node("staging"));
    save_as(&mut driver, "release", |job| {
        job.pace = Some(ONE_BY_ONE);
        change(job);
    });
    start_release(&mut driver, "1");
    finish(&mut driver);
    driver
}

/// Saves a changed copy of the job `release`.
fn save_as(driver: &mut Driver, copy: &str, change: impl FnOnce(&mut Job)) {
    let mut job = driver.state.job(&name("release")).unwrap().clone();
    change(&mut job);
    driver.put(copy, Spec::Job(Box::new(job)));
}

fn finish(driver: &mut Driver) -> String {
    work(driver, "nothing").join("; ")
}

fn start(driver: &mut Driver, command: Command) -> RunId {
    let started = driver.apply(command);
    let Ok(Reply::Run(run)) = started else { panic!("{started:?}") };
    run
}

fn release_to(job: &str, cluster: &str, version: &str) -> Command {
    start_job(job, |start| {
        start.scope.cluster = Some(name(cluster));
        start.with = [("version".to_string(), Argument::Text(version.to_string()))].into();
    })
}

/// Installs release 1 of `cluster` on `web`.
fn first_of(cluster: &str, kind: SourceKind) -> Command {
    start_job("release", |start| {
        start.scope.cluster = Some(name("web"));
        start.choices.source = Some(ReleaseSource { cluster: name(cluster), number: 1, kind });
    })
}

/// The confirmed versions of `a` to `c`.
fn versions(driver: &Driver) -> [String; 3] {
    ["a", "b", "c"].map(|host| {
        let installed = &driver.state.releases_on(&name(host))[&name("release")];
        assert!(installed.is_whole, "{host}");
        assert_eq!(releases::unconfirmed(&driver.state, &name(host), &name("release")), None, "{host}");
        installed.values.replace("version=", "")
    })
}

#[test]
fn a_rollback_cancels_open_releases_and_repeats_the_old_steps_on_the_hosts() {
    for pace in [Some(ONE_BY_ONE), None] {
        let primary = NodeSelector { names: vec!["a*".to_string()], ..NodeSelector::default() };
        let mut driver = plane(|job| {
            job.pace = pace;
            job.steps.insert(1, step("dns", Target::Selected(Box::new(primary)), |_| ()));
        });
        save_as(&mut driver, "release", |job| job.steps.push(step("balance", Target::Cluster, |_| ())));
        let open = ["2", "3"].map(|version| start_release(&mut driver, version));
        work(&mut driver, "b: install");
        let rollback = start(&mut driver, first_of("web", SourceKind::Rollback));
        // The first task is the cancelled one.
        assert_eq!(finish(&mut driver), "b: install 2; a: install 1; b: install 1; c: install 1");
        assert_eq!(open.map(|run| driver.run_state(run)), [RunState::Cancelled; 2]);
        assert_eq!(driver.state.releases_of(&name("web"))[0].run, rollback);
        let doubts =
            ["a", "b"].map(|host| releases::unconfirmed(&driver.state, &name(host), &name("release")));
        assert_eq!(doubts, [Some(Unconfirmed::SkippedStep(rollback)), None]);
        let entry = releases::entry(&driver.state, &name("web"), 1).unwrap();
        assert_eq!(super::not_repeated(&driver.state, &name("web"), &entry, false), ["migrate", "dns"]);
    }
}

#[test]
fn a_rollback_waits_for_an_approval_that_the_job_has_gained_on_a_step_that_is_left_out() {
    let mut driver = plane(|_| ());
    let approval = Approval { role: Role::Admin, within: secs(600) };
    save_as(&mut driver, "release", |job| job.steps[0].options.approval = Some(approval));
    let run = start(&mut driver, first_of("web", SourceKind::Rollback));
    assert_eq!(finish(&mut driver), "");
    let step = &driver.state.run(run).unwrap().steps[0];
    assert_eq!((step.state, step.approval.as_ref().unwrap().rule), (StepState::NeedsApproval, approval));
}

#[test]
fn a_failed_release_rolls_back_its_changed_hosts_before_a_waiting_release_begins() {
    let mut driver = plane(|job| job.rolls_back = true);
    let failed = start_release(&mut driver, "2");
    start_release(&mut driver, "3");
    work(&mut driver, "b: install");
    fail(&mut driver, "b: install");
    assert_eq!(work(&mut driver, "migrate").join("; "), "a: install 1; b: install 1");
    let rollback = driver.state.run(failed).unwrap().rollback_run.unwrap();
    assert_eq!(driver.run_state(rollback), RunState::Succeeded);
    assert_eq!(versions(&driver), ["1"; 3]);
    finish(&mut driver);
    assert_eq!(versions(&driver), ["3"; 3]);
}

#[test]
fn an_automatic_rollback_brings_back_a_hotfix_before_a_waiting_release_begins() {
    let mut driver = plane(|job| job.rolls_back = true);
    save_as(&mut driver, "hotfix", |_| ());
    start(&mut driver, release_to("hotfix", "web", "2"));
    finish(&mut driver);
    start_release(&mut driver, "3");
    start_release(&mut driver, "4");
    work(&mut driver, "b: install");
    fail(&mut driver, "b: install");
    assert_eq!(work(&mut driver, "b: install 2").join("; "), "a: install 1; b: install 1; a: install 2");
    assert_eq!(work(&mut driver, "migrate"), ["b: install 2"]);
    assert!(driver.state.releases_on(&name("b")).values().all(|installed| installed.is_whole));
    finish(&mut driver);
    assert_eq!(versions(&driver), ["4"; 3]);
}

#[test]
fn no_rollback_follows_a_release_that_changed_no_host_or_a_failed_rollback() {
    let mut driver = plane(|job| job.rolls_back = true);
    start_release(&mut driver, "2");
    fail(&mut driver, "lb: migrate");
    assert_eq!(finish(&mut driver), "");

    start_release(&mut driver, "3");
    work(&mut driver, "install");
    fail(&mut driver, "a: install 3");
    fail(&mut driver, "a: install 1");
    assert_eq!(finish(&mut driver), "");
}

#[test]
fn a_promotion_runs_all_steps_as_they_were_in_the_other_cluster() {
    let mut driver = plane(|_| ());
    save_as(&mut driver, "release", |job| job.cluster = None);
    start(&mut driver, release_to("release", "staging", "2"));
    assert_eq!(finish(&mut driver), "lb: migrate 2; s: install 2");
    save_as(&mut driver, "release", |job| job.steps.push(step("balance", Target::Cluster, |_| ())));
    start(&mut driver, first_of("staging", SourceKind::Promotion));
    assert_eq!(finish(&mut driver), "lb: migrate 2; a: install 2; b: install 2; c: install 2");
    assert_eq!(versions(&driver), ["2"; 3]);
}

#[test]
fn releases_of_a_cluster_take_turns_and_do_not_wait_for_another_cluster() {
    let mut driver = plane(|job| _ = job.steps.remove(0));
    save_as(&mut driver, "hotfix", |_| ());
    save_as(&mut driver, "release", |job| {
        job.cluster = None;
        job.queues_by_cluster = true;
    });
    start(&mut driver, release_to("release", "staging", "7"));
    start(&mut driver, release_to("release", "web", "5"));
    start(&mut driver, release_to("hotfix", "web", "6"));
    let expected = "a: install 5; b: install 5; c: install 5; a: install 6; b: install 6; c: install 6";
    assert_eq!(work(&mut driver, "s: install").join("; "), expected);
}

#[test]
fn a_rejected_rollback_does_not_go_on_after_an_optional_step() {
    let mut driver = plane(|job| {
        job.pace = None;
        job.steps.insert(1, Step { on_failure: OnFailure::Continue, ..step("dns", Target::Cluster, |_| ()) });
    });
    let approval = Approval { role: Role::Admin, within: secs(600) };
    save_as(&mut driver, "release", |job| job.steps[0].options.approval = Some(approval));
    let run = start(&mut driver, first_of("web", SourceKind::Rollback));
    for step in [0, 1] {
        driver.apply(Command::DecideStep { run, step, approved: false }).unwrap();
        assert_eq!(finish(&mut driver), "");
    }
    assert_eq!(driver.run_state(run), RunState::Failed);
}

#[test]
fn a_step_of_the_batches_stays_in_its_cluster_after_the_job_has_lost_them() {
    // The selector also matches `lb`.
    let some =
        Target::Selected(Box::new(NodeSelector { names: vec!["*b".to_string()], ..NodeSelector::default() }));
    let mut driver =
        plane(|job| job.steps.push(step("balance", some, |step| step.runs = Some(StepRuns::InBatches))));
    save_as(&mut driver, "release", |job| {
        job.pace = None;
        job.steps.pop();
    });
    start(&mut driver, first_of("web", SourceKind::Rollback));
    assert_eq!(finish(&mut driver), "a: install 1; b: install 1; b: balance 1; c: install 1");
}

#[test]
fn an_entry_that_was_too_large_to_keep_its_steps_gets_batches() {
    let driver = plane(|_| ());
    let mut entry = Arc::unwrap_or_clone(releases::entry(&driver.state, &name("web"), 1).unwrap());
    entry.steps.clear();
    let chosen = steps::chosen(
        steps::of_entry(&driver.state, &name("web"), &entry),
        SourceKind::Rollback,
        false,
        None,
    );
    let paced = steps::at_pace(chosen, Some(ONE_BY_ONE));
    assert_eq!(Vec::from_iter(paced.iter().map(|planned| planned.step.part)), [StepPart::Batch]);
}

#[test]
fn an_automatic_rollback_is_not_recorded_on_the_hosts_that_it_leaves_out() {
    let mut driver = plane(|job| {
        job.rolls_back = true;
        job.pace = Some(Pace { max_failures: HostCount::Hosts(1), ..ONE_BY_ONE });
    });
    let failed = start_release(&mut driver, "1");
    work(&mut driver, "b: install");
    fail(&mut driver, "b: install");
    assert_eq!(finish(&mut driver), "c: install 1; b: install 1");
    assert_eq!(driver.state.releases_on(&name("c"))[&name("release")].run, failed);
}

#[test]
fn a_promotion_notices_that_the_file_of_its_migration_has_changed() {
    let mut driver = plane(|job| job.pins_files = true);
    save_as(&mut driver, "release", |job| job.cluster = None);
    driver.put("schema", Spec::File(File { content: "old".as_bytes().into() }));
    let migrate =
        command(|action| action.kind = ActionKind::Command(CommandAction::of(Value::File(name("schema")))));
    driver.put("migrate", Spec::Action(migrate.into()));
    start(&mut driver, release_to("release", "staging", "2"));
    finish(&mut driver);
    let entry = releases::entry(&driver.state, &name("staging"), 1).unwrap();
    let Command::StartJob(promotion) = first_of("staging", SourceKind::Promotion) else {
        panic!("it starts no job")
    };
    let planned = driver.state.preview_job(&promotion).unwrap();
    let changed = |driver: &Driver, entry: &releases::HistoryEntry| {
        let actions = planned.iter().map(|step| &*step.action);
        releases::changed_inputs(&driver.state, &name("staging"), entry, actions, true)
    };
    assert!(changed(&driver, &entry).is_empty());
    driver.put("schema", Spec::File(File { content: "new".as_bytes().into() }));
    assert!(changed(&driver, &entry).contains(&(Kind::File, name("schema"))));

    start(&mut driver, release_to("release", "staging", "3"));
    driver.pass(1000);
    driver.put("schema", Spec::File(File { content: "edited meanwhile".as_bytes().into() }));
    finish(&mut driver);
    let entry = releases::entry(&driver.state, &name("staging"), 2).unwrap();
    assert!(!changed(&driver, &entry).is_empty());
}

#[test]
fn a_rollback_is_refused_if_new_batches_would_miss_hosts_of_its_steps() {
    let mut driver = plane(|job| {
        job.pace = None;
        for (step, names) in job.steps.iter_mut().zip([["a*", "b*"], ["b*", "c*"]]) {
            let names = names.map(String::from).into();
            step.target = Target::Selected(Box::new(NodeSelector { names, ..NodeSelector::default() }));
        }
    });
    save_as(&mut driver, "release", |job| {
        job.pace = Some(ONE_BY_ONE);
        job.steps[1].target = Target::Cluster;
    });
    let refusal = driver.apply(first_of("web", SourceKind::Rollback)).unwrap_err();
    assert!(refusal.message.contains("can't share batches"), "{refusal:?}");
}

#[test]
fn a_release_cannot_fetch_a_secret_from_a_host_that_its_rollback_may_leave_out() {
    let vault = NodeSelector { names: vec!["c*".to_string()], ..NodeSelector::default() };
    let mut driver = plane(|job| job.rolls_back = true);
    let mut job = driver.state.job(&name("release")).unwrap().clone();
    job.steps[0] = step("dns", Target::Selected(Box::new(vault)), |step| {
        step.result = Some("key".to_string());
        step.has_secret_result = true;
    });
    let refusal = driver.try_put("release", Spec::Job(Box::new(job))).unwrap_err();
    assert_eq!(refusal.fields[0].pointer, "/steps/0/secret");
}

#[test]
fn the_receivers_of_a_schedule_hear_that_its_rollback_has_failed() {
    let mut driver = plane(|job| job.rolls_back = true);
    driver.put("chat", webhook());
    let with = [("version".to_string(), Argument::Text("2".to_string()))].into();
    driver.put(
        "often",
        schedule(|schedule| {
            schedule.steps.clear();
            schedule.job = Some(JobCall { name: name("release"), with });
            schedule.notify = Some(vec![name("chat")]);
        }),
    );
    driver.pass(1000);
    let meta = &driver.state.object(Kind::Schedule, &name("often")).unwrap().meta;
    let times = vec![driver.state.clock().wall];
    let due = DueTimes { schedule: name("often"), version: (meta.uid, meta.version), times };
    driver.apply(Command::RunSchedules(vec![due])).unwrap();
    work(&mut driver, "install");
    fail(&mut driver, "a: install 2");
    fail(&mut driver, "a: install 1");
    for _ in 0..=60 {
        driver.pass(1000);
    }
    let newest = driver.state.runs_before(None).next().unwrap();
    assert!(matches!(&newest.cause, Cause::Notification(message) if message.failures == 2), "{newest:?}");
}

#[test]
fn a_run_keeps_the_conflicts_with_which_it_began() {
    let mut driver = plane(|_| ());
    save_as(&mut driver, "hotfix", |_| ());
    start(&mut driver, release_to("hotfix", "web", "2"));
    finish(&mut driver);
    let hotfix = start(&mut driver, release_to("hotfix", "web", "3"));
    let release = start_release(&mut driver, "4");
    finish(&mut driver);
    assert_eq!(driver.state.run(hotfix).unwrap().conflicts, []);
    let expected = [ReleaseConflict::Order(name("hotfix"))];
    assert_eq!(driver.state.run(release).unwrap().conflicts, expected);
}

#[test]
fn a_rollback_passes_over_a_repeated_version_and_a_base_job_but_not_over_a_hotfix() {
    for (after, previous) in [(Some(name("other")), Some(1)), (None, None)] {
        let mut driver = plane(|_| ());
        save_as(&mut driver, "other", |_| ());
        save_as(&mut driver, "release", |job| job.after = after);
        for job in ["other", "release", "release"] {
            start(&mut driver, release_to(job, "web", "2"));
            finish(&mut driver);
        }
        assert_eq!(super::previous_release(&driver.state, &name("web"), None).ok(), previous);
    }
}

#[test]
fn a_rollback_begins_with_the_host_that_has_the_bad_version() {
    let mut driver = plane(|_| ());
    let Command::StartJob(mut trial) = release_to("release", "web", "2") else { panic!("it starts no job") };
    trial.choices.hosts.names = vec!["c".to_string()];
    start(&mut driver, Command::StartJob(trial));
    finish(&mut driver);
    start(&mut driver, first_of("web", SourceKind::Rollback));
    assert_eq!(finish(&mut driver), "c: install 1; a: install 1; b: install 1");
}

#[test]
fn a_rollback_does_not_pass_over_a_release_that_differs_only_in_a_file() {
    let mut driver = plane(|_| ());
    for content in ["old", "new"] {
        driver.pass(1000);
        driver.put("script", Spec::File(File { content: content.as_bytes().into() }));
        let mut install = Action::clone(driver.state.action(&name("install")).unwrap());
        install.kind = ActionKind::Command(CommandAction::of(Value::File(name("script"))));
        driver.put("install", Spec::Action(install.into()));
        start_release(&mut driver, "2");
        finish(&mut driver);
    }
    assert_eq!(super::previous_release(&driver.state, &name("web"), None).unwrap(), 2);
}
