//! The manual's rules for rollbacks: recorded inputs, true versions, the target, and what stops a rollback.
#![allow(clippy::unwrap_used)]

use rscaler_command::{Command, Ending, EndingResult, Progress, RetryRun};
use rscaler_model::*;

use super::promises_test::{
    DRAINED, NOTHING, ONE_BY_ONE, edit_release, finish, members, on_hosts, put_patch, release_to_staging,
    released, reuse_first_release, start, work_except,
};
use crate::balancing::host::Unconfirmed;
use crate::balancing::service_test::{cordon, hosts, log_in, scrape_exporter};
use crate::release_reuse::previous_release;
use crate::releases;
use crate::scaling::application_test::{cluster_of, describe, fail, only, read, start_release, work};
use crate::scaling::scaling_test::{open, set_desired};
use crate::testing::*;

const APPROVAL: Option<Approval> =
    Some(Approval { role: Role::Operator, within: std::time::Duration::from_secs(86_400) });

fn release(driver: &mut Driver, version: &str) -> RunId {
    let run = start_release(driver, version);
    finish(driver);
    run
}

fn roll_back(driver: &mut Driver) -> RunId {
    reuse_first_release(driver, "web", SourceKind::Rollback)
}

fn installs(driver: &mut Driver) -> Vec<String> {
    only(&finish(driver), "install")
}

fn fail_at(driver: &mut Driver, words: &str) {
    work_except(driver, words);
    fail(driver, words);
}

fn approve(driver: &mut Driver, run: RunId) {
    let step = driver.state.run(run).unwrap().current;
    driver.apply(Command::DecideStep { run, step, approved: true }).unwrap();
}

fn unconfirmed(driver: &Driver, host: &str) -> Option<Unconfirmed> {
    releases::unconfirmed(&driver.state, &name(host), &name("release"))
}

fn target(driver: &Driver) -> Result<u64, String> {
    previous_release(&driver.state, &name("web"), None).map_err(|refusal| refusal.message)
}

fn store_file(driver: &mut Driver, file: &str, content: &[u8]) {
    driver.pass(1000);
    driver.put(file, Spec::File(File { content: content.into() }));
}

/// An action whose script is the stored file of its name.
fn put_script(driver: &mut Driver, file: &str, content: &[u8]) {
    store_file(driver, file, content);
    let action =
        command(|action| action.kind = ActionKind::Command(CommandAction::of(Value::File(name(file)))));
    driver.put(file, Spec::Action(action.into()));
}

/// The host `a` behind a balancer, and a job that runs the stored file `app`, which it has released with the content `good`.
fn with_stored_file(change: impl FnOnce(&mut Job)) -> Driver {
    let mut driver = hosts(&["a"]);
    put_script(&mut driver, "app", b"good");
    edit_release(&mut driver, |job| {
        job.steps = vec![on_hosts("app")];
        change(job);
    });
    release(&mut driver, "1");
    driver
}

/// The content of `app` that the next task on a host gets.
fn file_on(driver: &mut Driver, host: &str) -> String {
    work_except(driver, &format!("{host}: "));
    let (task, ..) = open(driver).into_iter().find(|(_, _, node)| node == host).unwrap();
    let file = driver.state.file_for(driver.task(task).run, &name("app")).unwrap();
    String::from_utf8_lossy(&file.content).into_owned()
}

#[test]
fn a_rollback_and_the_hosts_after_it_get_the_recorded_file() {
    for is_automatic in [false, true] {
        let mut driver = with_stored_file(|job| job.rolls_back = is_automatic);
        store_file(&mut driver, "app", b"bad");
        start_release(&mut driver, "2");
        if is_automatic {
            fail(&mut driver, "a: ");
        } else {
            finish(&mut driver);
            roll_back(&mut driver);
        }
        assert_eq!(file_on(&mut driver, "a"), "good");
        finish(&mut driver);
        driver.put("n", node("web"));
        assert_eq!(file_on(&mut driver, "n"), "good");
        finish(&mut driver);
        assert_eq!([unconfirmed(&driver, "a"), unconfirmed(&driver, "n")], [None, None]);
    }
}

#[test]
fn a_new_host_gets_the_recorded_file_after_an_ordinary_release_too() {
    let mut driver = with_stored_file(|_| ());
    store_file(&mut driver, "app", b"edited");
    driver.put("n", node("web"));
    assert_eq!(file_on(&mut driver, "n"), "good");
    finish(&mut driver);
    assert_eq!(unconfirmed(&driver, "n"), None);
    assert_eq!(members(&driver), ["a", "n"]);
}

#[test]
fn a_release_that_has_waited_records_the_file_that_it_installs() {
    let mut driver = with_stored_file(|job| job.pace = Some(ONE_BY_ONE));
    driver.put("n", node("web"));
    finish(&mut driver);
    edit_release(&mut driver, |job| job.steps[0].options.approval = APPROVAL);
    let run = start_release(&mut driver, "2");
    store_file(&mut driver, "app", b"approved");
    approve(&mut driver, run);
    assert_eq!(file_on(&mut driver, "a"), "approved");
    store_file(&mut driver, "app", b"too late");
    assert_eq!(file_on(&mut driver, "n"), "approved");
}

#[test]
fn records_stay_within_their_budget_and_a_rollback_without_one_is_unconfirmed() {
    let mut driver = with_stored_file(|_| ());
    for version in 2..=4_u8 {
        store_file(&mut driver, "app", &vec![version; 6 * MIB]);
        let run = start_release(&mut driver, &version.to_string());
        let (task, ..) = open(&driver).remove(0);
        driver.carry_out(task, EndingResult::Succeeded);
        assert_eq!(driver.run_state(run), RunState::Succeeded);
    }
    let history = releases::history(&driver.state, &name("web"));
    let is_recorded =
        history.iter().map(|entry| releases::unrecorded(&driver.state, &entry.release).is_empty());
    assert_eq!(Vec::from_iter(is_recorded), [true, true, false, false]);
    let run = roll_back(&mut driver);
    let (task, ..) = open(&driver).remove(0);
    driver.carry_out(task, EndingResult::Succeeded);
    assert_eq!(unconfirmed(&driver, "a"), Some(Unconfirmed::OtherInput(run)));
    assert_eq!(driver.state.run(run).unwrap().unconfirmed, [name("a")]);
}

#[test]
fn a_release_that_is_too_large_to_record_runs_and_says_so() {
    let mut driver = with_stored_file(|_| ());
    put_script(&mut driver, "app", &vec![1; 5 * MIB]);
    put_script(&mut driver, "assets", &vec![2; 5 * MIB]);
    edit_release(&mut driver, |job| job.steps.push(on_hosts("assets")));
    let Command::StartJob(request) = start_job("release", |_| ()) else { panic!("it starts no job") };
    let expected = [(Kind::File, name("assets"))];
    assert_eq!(
        releases::too_large_to_record(&driver.state, &driver.state.preview_job(&request).unwrap()),
        expected
    );
    start_release(&mut driver, "2");
    while let Some((task, ..)) = open(&driver).pop() {
        driver.carry_out(task, EndingResult::Succeeded);
    }
    assert_eq!(
        releases::unrecorded(&driver.state, &driver.state.releases_of(&name("web"))[0]),
        expected.into()
    );
}

/// Lets the next task on a host print `newest`, and returns the results that its next task gets.
fn look_up(driver: &mut Driver, host: &str, newest: &str) -> Vec<(String, String)> {
    work_except(driver, &format!("{host}: "));
    let next =
        |driver: &Driver| open(driver).into_iter().find(|(_, _, node)| node == host).map(|(task, ..)| task);
    let task = next(driver).unwrap();
    driver.begin(task);
    let chunks = vec![OutputChunk { attempt: 1, stream: Stream::Stdout, bytes: newest.as_bytes().into() }];
    driver.report(task, Progress::Output { chunks, missed_bytes: 0 });
    driver.finish(task, EndingResult::Succeeded);
    let results = next(driver).map(|task| driver.state.results_for(driver.task(task)).unwrap());
    finish(driver);
    results.unwrap_or_default()
}

#[test]
fn a_rollback_uses_the_recorded_result_unless_the_step_makes_it_anew() {
    for (on_rollback, expected) in [(None, "1"), (Some(OnRollback::Repeat), "2")] {
        let mut driver = hosts(&["a"]);
        let lookup = step("migrate", Target::Cluster, |options| {
            options.result = Some("version".to_string());
            options.on_rollback = on_rollback;
        });
        edit_release(&mut driver, |job| job.steps = vec![lookup, on_hosts("install")]);
        for newest in ["1", "2"] {
            start(&mut driver, start_job("release", |_| ()));
            look_up(&mut driver, "a", newest);
        }
        roll_back(&mut driver);
        let expected = [("version".to_string(), expected.to_string())];
        assert_eq!(look_up(&mut driver, "a", "2"), expected);
        driver.put("n", node("web"));
        assert_eq!(look_up(&mut driver, "n", "2"), expected);
        assert_eq!([unconfirmed(&driver, "a"), unconfirmed(&driver, "n")], [None, None]);
    }
}

#[test]
fn a_step_that_installs_and_reports_another_version_leaves_its_host_unconfirmed() {
    let mut driver = hosts(&["a"]);
    let install = step("migrate", Target::Cluster, |options| options.result = Some("build".to_string()));
    edit_release(&mut driver, |job| job.steps = vec![install]);
    start_release(&mut driver, "1");
    look_up(&mut driver, "a", "7");
    for (printed, is_confirmed) in [("8", false), ("7", true)] {
        roll_back(&mut driver);
        look_up(&mut driver, "a", printed);
        assert_eq!(unconfirmed(&driver, "a").is_none(), is_confirmed);
    }
}

#[test]
fn a_skipped_step_leaves_its_host_unconfirmed_until_the_job_says_what_to_do() {
    let worker =
        Target::Selected(Box::new(NodeSelector { names: vec!["c*".to_string()], ..NodeSelector::default() }));
    let mut driver = hosts(&["a", "b", "c"]);
    edit_release(&mut driver, |job| job.steps = vec![on_hosts("install"), step("migrate", worker, |_| ())]);
    release(&mut driver, "1");
    for (statement, runs, is_confirmed) in
        [(None, false, false), (Some(OnRollback::Repeat), true, true), (Some(OnRollback::Skip), false, true)]
    {
        edit_release(&mut driver, |job| job.steps[1].options.on_rollback = statement);
        let run = roll_back(&mut driver);
        assert_eq!(only(&finish(&mut driver), "migrate").len(), usize::from(runs));
        assert_eq!(unconfirmed(&driver, "c"), (!is_confirmed).then_some(Unconfirmed::SkippedStep(run)));
        assert_eq!(unconfirmed(&driver, "a"), None);
    }
}

#[test]
fn a_migration_that_says_so_is_repeated_on_no_host_even_if_it_catches_up_later() {
    let mut driver = hosts(&["a", "b", "c"]);
    let migrate = step("migrate", Target::Cluster, |options| options.on_rollback = Some(OnRollback::Skip));
    edit_release(&mut driver, |job| job.steps = vec![migrate, on_hosts("install")]);
    release(&mut driver, "1");
    release(&mut driver, "2");
    cordon(&mut driver, "c", None);
    roll_back(&mut driver);
    let mut done = finish(&mut driver);
    driver.apply(Command::Uncordon(name("c"))).unwrap();
    done.extend(finish(&mut driver));
    assert_eq!(only(&done, "migrate"), NOTHING);
    assert_eq!(only(&done, "install"), ["a: install 1", "b: install 1", "c: install 1"]);
}

#[test]
fn the_target_is_chosen_by_what_the_hosts_have() {
    let mut driver = released(DRAINED);
    release(&mut driver, "2");
    edit_release(&mut driver, |job| job.steps[0].options.approval = APPROVAL);
    let run = start_release(&mut driver, "3");
    assert_eq!((target(&driver), unconfirmed(&driver, "a")), (Ok(1), None));
    approve(&mut driver, run);
    work_except(&mut driver, "b: install");
    assert_eq!(target(&driver), Ok(2));
}

#[test]
fn a_rollback_needs_a_number_if_the_last_release_has_changed_nothing_or_is_undone() {
    for (rolls_back, failing, expected) in [
        (false, "lb: migrate", "without changing a host"),
        (true, "b: install", "undone already"),
        (false, "b: install", "undone already"),
    ] {
        let mut driver = released(ONE_BY_ONE);
        edit_release(&mut driver, |job| {
            job.rolls_back = rolls_back;
            job.steps.insert(0, step("migrate", Target::Named(name("lb")), |_| ()));
        });
        start_release(&mut driver, "2");
        fail_at(&mut driver, failing);
        finish(&mut driver);
        if target(&driver) == Ok(1) {
            assert!(!rolls_back && failing == "b: install");
            roll_back(&mut driver);
            finish(&mut driver);
        }
        let refusal = target(&driver).unwrap_err();
        assert!(refusal.contains(expected) && refusal.contains("--to"), "{refusal}");
    }
}

#[test]
fn runs_that_repeat_a_version_do_not_push_the_last_other_one_out_of_the_history() {
    let mut driver = hosts(&["a"]);
    for version in ["1"].into_iter().chain(["2"; 22]) {
        start_release(&mut driver, version);
        work(&mut driver, "nothing");
    }
    assert_eq!(target(&driver), Ok(1));
}

#[test]
fn hosts_catch_up_while_a_release_waits_and_get_that_release_afterwards() {
    for pace in [Some(DRAINED), None] {
        let mut driver = released(DRAINED);
        let closing = step("migrate", Target::Named(name("lb")), |options| options.approval = APPROVAL);
        edit_release(&mut driver, |job| {
            job.pace = pace;
            job.steps.push(closing);
        });
        let run = start_release(&mut driver, "2");
        finish(&mut driver);
        driver.put("n", node("web"));
        assert_eq!(installs(&mut driver), ["n: install 1"]);
        assert!(members(&driver).contains(&"n"));
        approve(&mut driver, run);
        assert_eq!(installs(&mut driver), ["n: install 2"]);
    }
}

#[test]
fn a_job_that_awaits_approval_holds_back_no_release_and_then_drains_its_hosts() {
    let mut driver = released(DRAINED);
    put_patch(&mut driver);
    let mut patch = driver.state.job(&name("patch")).unwrap().clone();
    patch.steps[0].options.approval = APPROVAL;
    driver.put("patch", Spec::Job(Box::new(patch)));
    let patching = start(&mut driver, start_job("patch", |_| ()));
    let run = start_release(&mut driver, "2");
    work_except(&mut driver, "b: install");
    approve(&mut driver, patching);
    assert_eq!(only(&work_except(&mut driver, "b: install"), "patch"), NOTHING, "two runs drain at once");
    work_except(&mut driver, "a: patch");
    assert_eq!((driver.run_state(run), members(&driver)), (RunState::Succeeded, vec!["b", "c"]));
    finish(&mut driver);
    assert_eq!(driver.run_state(patching), RunState::Succeeded);
}

#[test]
fn a_rollback_passes_a_waiting_job_and_the_host_that_it_has_drained_catches_up() {
    let mut driver = released(DRAINED);
    put_patch(&mut driver);
    let mut patch = driver.state.job(&name("patch")).unwrap().clone();
    patch.steps.push(step("undo", Target::Cluster, |options| options.approval = APPROVAL));
    driver.put("patch", Spec::Job(Box::new(patch)));
    release(&mut driver, "2");
    let patching = start(&mut driver, start_job("patch", |_| ()));
    finish(&mut driver);
    let run = roll_back(&mut driver);
    assert_eq!(installs(&mut driver), ["b: install 1", "c: install 1"]);
    assert_eq!(
        (&driver.state.run(run).unwrap().unconfirmed[..], members(&driver)),
        (&[name("a")][..], vec!["b", "c"])
    );
    approve(&mut driver, patching);
    assert_eq!(installs(&mut driver), ["a: install 1"]);
    assert_eq!(driver.run_state(patching), RunState::Succeeded);
}

#[test]
fn the_rollback_of_a_retry_includes_the_hosts_of_the_first_run() {
    let mut driver = released(ONE_BY_ONE);
    let undo = step("undo", Target::Cluster, |options| {
        (options.when, options.is_full_rollback) = (When::Failed, true)
    });
    edit_release(&mut driver, |job| job.steps.push(undo));
    let run = start_release(&mut driver, "2");
    work(&mut driver, "b: install");
    driver.apply(Command::CancelRun(run)).unwrap();
    finish(&mut driver);
    start(&mut driver, Command::RetryRun(RetryRun { run, failed_only: true, with: Arguments::new() }));
    fail_at(&mut driver, "c: install");
    let mut undone = only(&finish(&mut driver), "undo");
    undone.sort();
    assert_eq!(undone, ["a: undo 2", "b: undo 2", "c: undo 2"]);
}

#[test]
fn an_approved_rollback_is_wanted_at_once_and_a_pause_or_a_cancel_stops_it() {
    for cancels in [false, true] {
        let mut driver = cluster_of(3, |_| ());
        edit_release(&mut driver, |job| job.pace = Some(ONE_BY_ONE));
        for version in ["1", "2"] {
            start_release(&mut driver, version);
            work(&mut driver, "nothing");
        }
        edit_release(&mut driver, |job| job.steps[0].options.approval = APPROVAL);
        let run = roll_back(&mut driver);
        let is_wanted = |driver: &Driver| driver.state.releases_of(&name("web"))[0].run == run;
        assert!(!is_wanted(&driver));
        approve(&mut driver, run);
        assert!(is_wanted(&driver));
        driver
            .apply(if cancels { Command::CancelRun(run) } else { Command::PauseRun { run, paused: true } })
            .unwrap();
        work(&mut driver, "nothing");
        set_desired(&mut driver, 4);
        assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["web-4: install 1"]);
        assert_eq!(members(&driver).len(), 4);
        assert_eq!(target(&driver).is_ok(), cancels);
    }
}

#[test]
fn a_rollback_passes_over_one_failing_host_which_catches_up() {
    for pace in [Some(DRAINED), None] {
        let mut driver = hosts(&["a", "b", "c", "d"]);
        edit_release(&mut driver, |job| {
            (job.pace, job.steps) = (pace, vec![on_hosts("migrate"), on_hosts("install")])
        });
        release(&mut driver, "1");
        release(&mut driver, "2");
        roll_back(&mut driver);
        fail_at(&mut driver, "a: migrate");
        assert_eq!(installs(&mut driver), ["b: install 1", "c: install 1", "d: install 1", "a: install 1"]);
        assert_eq!(members(&driver).len(), 4);
    }
}

#[test]
fn a_rollback_stops_when_it_breaks_working_hosts_but_not_at_broken_ones() {
    for were_broken in [false, true] {
        let mut driver = hosts(&["a", "b", "c", "d"]);
        edit_release(&mut driver, |job| {
            (job.pace, job.steps) = (Some(ONE_BY_ONE), vec![on_hosts("install")])
        });
        release(&mut driver, "1");
        release(&mut driver, "2");
        if were_broken {
            ["a", "b", "c", "d"].into_iter().for_each(|host| scrape_exporter(&mut driver, host));
            read(&mut driver, Purpose::Unhealthy, &[("a", 0.0), ("b", 0.0), ("c", 0.0), ("d", 0.0)]);
        }
        let run = roll_back(&mut driver);
        for host in ["a: install", "b: install"] {
            fail(&mut driver, host);
        }
        assert_eq!(driver.run_state(run) == RunState::Running, were_broken);
        assert_eq!(target(&driver).unwrap_err().contains("another try may break more"), !were_broken);
    }
}

fn put_verify(driver: &mut Driver) {
    let verify = VerifyAction { expression: "up".to_string(), is_strict: true, ..VerifyAction::default() };
    let inline = Some(Action::of(ActionKind::Verify(verify)).into());
    edit_release(driver, |job| {
        job.steps.push(Step { action: Step::name_of_inline(), inline, ..on_hosts("install") })
    });
}

#[test]
fn a_failed_verify_stops_a_rollback_unless_it_was_false_before() {
    for (failure, expected) in [(TaskFailure::Other, 0), (TaskFailure::FalseBefore, 2)] {
        let mut driver = hosts(&["a", "b", "c"]);
        edit_release(&mut driver, |job| (job.pace, job.steps) = (Some(DRAINED), vec![on_hosts("install")]));
        put_verify(&mut driver);
        release(&mut driver, "1");
        roll_back(&mut driver);
        work_except(&mut driver, "up");
        let (task, ..) =
            open(&driver).into_iter().find(|task| describe(&driver, task).contains("up")).unwrap();
        driver.begin(task);
        let ending = Ending {
            result: EndingResult::Failed,
            exit_code: None,
            reason: None,
            added_node: None,
            failure: Some(failure),
        };
        driver.report(task, Progress::Finished(ending));
        assert_eq!(installs(&mut driver).len(), expected);
        assert_eq!(members(&driver).contains(&"a"), expected > 0);
    }
}

#[test]
fn a_fast_rollback_drains_each_host_and_verifies_none() {
    let mut driver = hosts(&["a", "b"]);
    edit_release(&mut driver, |job| (job.pace, job.steps) = (Some(DRAINED), vec![on_hosts("install")]));
    put_verify(&mut driver);
    release(&mut driver, "1");
    let request = start_job("release", |start| {
        start.choices.source =
            Some(ReleaseSource { cluster: name("web"), number: 1, kind: SourceKind::Rollback });
        start.choices.is_fast = true;
    });
    start(&mut driver, request);
    work_except(&mut driver, "a: install");
    assert_eq!(members(&driver), ["b"]);
    let mut done = finish(&mut driver);
    done.retain(|task| !task.starts_with("lb: "));
    assert_eq!(done, ["a: install 1", "b: install 1"]);
}

#[test]
fn a_rollback_does_not_wait_for_a_balancer_that_is_down() {
    let mut driver = released(DRAINED);
    release(&mut driver, "2");
    let run = roll_back(&mut driver);
    let mut done = Vec::new();
    for _ in 0..6 {
        done.extend(work(&mut driver, "balance"));
        if !open(&driver).is_empty() {
            fail(&mut driver, "balance");
        }
        read(&mut driver, Purpose::Unhealthy, &[]);
    }
    assert_eq!((done.len(), driver.run_state(run)), (3, RunState::Succeeded));
}

#[test]
fn an_automatic_rollback_leaves_out_a_cordoned_host_which_catches_up() {
    let mut driver = released(DRAINED);
    edit_release(&mut driver, |job| job.rolls_back = true);
    start_release(&mut driver, "2");
    work_except(&mut driver, "b: install");
    cordon(&mut driver, "a", None);
    fail(&mut driver, "b: install");
    assert_eq!(installs(&mut driver), ["b: install 1"]);
    driver.apply(Command::Uncordon(name("a"))).unwrap();
    assert!(!members(&driver).contains(&"a"));
    assert_eq!(installs(&mut driver), ["a: install 1"]);
}

#[test]
fn a_cluster_keeps_its_own_value_in_a_promotion_and_in_a_run_that_gives_none() {
    let mut driver = released(ONE_BY_ONE);
    edit_release(&mut driver, |job| job.per_cluster = vec!["version".to_string()]);
    start(&mut driver, start_job("release", |_| ()));
    assert_eq!(installs(&mut driver), ["a: install 1", "b: install 1", "c: install 1"]);
    release_to_staging(&mut driver);
    let job = driver.state.job(&name("release")).unwrap();
    let entry = releases::entry(&driver.state, &name("staging"), 1).unwrap();
    assert!(crate::release_reuse::local_parameters(job, &entry).contains("version"));
}

#[test]
fn a_rollback_stops_when_a_host_that_it_has_changed_becomes_unhealthy() {
    let mut driver = released(DRAINED);
    release(&mut driver, "2");
    let run = roll_back(&mut driver);
    work_except(&mut driver, "b: install");
    scrape_exporter(&mut driver, "a");
    for _ in 0..3 {
        read(&mut driver, Purpose::Unhealthy, &[("a", 0.0)]);
    }
    assert_eq!(only(&finish(&mut driver), "c: install"), NOTHING);
    assert_eq!(driver.run_state(run), RunState::Failed);
}

#[test]
fn a_rollback_that_reaches_no_host_does_not_take_them_all_for_broken() {
    let mut driver = hosts(&["a", "b", "c", "d"]);
    edit_release(&mut driver, |job| (job.pace, job.steps) = (Some(ONE_BY_ONE), vec![on_hosts("install")]));
    release(&mut driver, "1");
    for host in ["a", "b", "c", "d"] {
        log_in(&mut driver, host, "load", false);
    }
    let run = roll_back(&mut driver);
    fail(&mut driver, "a: install");
    fail(&mut driver, "b: install");
    assert_eq!(driver.run_state(run), RunState::Failed);
}

#[test]
fn a_rejected_rollback_does_not_change_the_target_and_a_queued_run_keeps_the_newest_value() {
    let mut driver = released(ONE_BY_ONE);
    release(&mut driver, "2");
    edit_release(&mut driver, |job| {
        job.steps[0].options.approval = APPROVAL;
        job.per_cluster = vec!["version".to_string()];
    });
    start_release(&mut driver, "3");
    let queued = start(&mut driver, start_job("release", |_| ()));
    assert_eq!(driver.state.job_of(queued).unwrap().with["version"], Argument::Text("3".to_string()));
    let run = roll_back(&mut driver);
    finish(&mut driver);
    driver.apply(Command::DecideStep { run, step: 0, approved: false }).unwrap();
    assert_eq!(target(&driver), Ok(1));
}
