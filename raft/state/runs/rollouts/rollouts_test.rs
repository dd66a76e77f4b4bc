//! Jobs that go host by host. `work` restarts the state after each call, so every test also survives a restart.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use crate::Absence;
use crate::balancing::service_test::{cordon, hosts, listed, scrape_exporter};
use crate::scaling::application_test::{
    balanced, cluster_of, describe, fail, only, put_playbook, read, start_release, work,
};
use crate::scaling::scaling_test::{do_task, nodes, open, set_desired};
use crate::testing::*;
use crate::traffic;
use rscaler_command::{Command, Ending, EndingResult, Progress, Reply, RetryRun};
use rscaler_model::holds::{HoldReport, NotBack, StepWait, TriggerHold};
use rscaler_model::*;

fn inline(action: Action) -> Step {
    Step { inline: Some(Arc::new(action)), ..step("unused", Target::Cluster, |_| ()) }
}

fn script(text: &str) -> Step {
    let action = Action::of(ActionKind::Command(CommandAction::of(Value::Inline(text.to_string()))));
    inline(Action {
        timeout: secs(3600),
        script: ScriptOptions { is_inline: true, ..ScriptOptions::default() },
        ..action
    })
}

fn verify() -> Step {
    inline(Action::of(ActionKind::Verify(condition())))
}

fn strict_verify() -> Step {
    inline(Action::of(ActionKind::Verify(VerifyAction { is_strict: true, ..condition() })))
}

fn condition() -> VerifyAction {
    VerifyAction { expression: "up".to_string(), hold: secs(60), ..VerifyAction::default() }
}

fn rollback(is_full_rollback: bool) -> Step {
    Step {
        options: StepOptions {
            when: When::Failed,
            is_full_rollback,
            repairs: true,
            ..StepOptions::default()
        },
        ..script("undo")
    }
}

fn on_lb(text: &str) -> Step {
    Step { target: Target::Named(name("lb")), ..script(text) }
}

/// The hosts `a` to `d` behind a balancer, and the release of these steps, one host at a time.
fn plane(steps: Vec<Step>, change: impl FnOnce(&mut Pace)) -> Driver {
    let mut driver = hosts(&["a", "b", "c", "d"]);
    let mut pace = Pace {
        batch: Some(HostCount::Hosts(1)),
        canary: 0,
        max_failures: HostCount::Hosts(0),
        drains: false,
        stops_on_alert: false,
    };
    change(&mut pace);
    let release = job(|job| {
        job.is_release = true;
        job.parameters = vec![Parameter { name: "version".to_string(), ..Parameter::default() }];
        job.steps = steps;
        job.pace = Some(pace);
    });
    driver.put("release", release);
    driver
}

/// Does all work up to a task that has these words, and returns it in one line. Each host that is asked reads as healthy.
fn until(driver: &mut Driver, words: &str) -> String {
    let mut done = Vec::new();
    for _ in 0..6 {
        done.extend(work(driver, words));
        read(driver, Purpose::Unhealthy, &[]);
    }
    done.join("; ").replace(" 10.0.0.11", "").replace("lb: balance ", "")
}

fn finish(driver: &mut Driver) -> String {
    until(driver, "nothing")
}

fn states(driver: &Driver, run: RunId) -> Vec<HostState> {
    driver.state.run(run).unwrap().rollout.as_ref().unwrap().hosts.values().map(|host| host.state).collect()
}

/// Ends the only open task as if its host did not answer.
fn find_dead(driver: &mut Driver) {
    let (task, ..) = open(driver)[0];
    driver.begin(task);
    let node = driver.task(task).node.clone().unwrap();
    driver.report(task, Progress::Finished(unreachable(node)));
}

fn unreachable(node: Name) -> Ending {
    let failure = Some(TaskFailure::Unreachable(vec![node]));
    Ending { result: EndingResult::Failed, exit_code: None, reason: None, added_node: None, failure }
}

fn retry_failed(run: RunId) -> Command {
    Command::RetryRun(RetryRun { run, failed_only: true, ..RetryRun::default() })
}

fn start(driver: &mut Driver, command: Command) -> RunId {
    let started = driver.apply(command);
    let Ok(Reply::Run(run)) = started else { panic!("{started:?}") };
    run
}

#[test]
fn a_batch_takes_all_steps_before_the_next_and_steps_with_another_target_run_once() {
    let steps =
        vec![on_lb("migrate"), script("install"), script("restart"), rollback(false), on_lb("announce")];
    let mut driver = plane(steps, |pace| {
        pace.canary = 1;
        pace.batch = Some(HostCount::Percent(50));
    });
    let run = start_release(&mut driver, "2");
    let expected = "lb: migrate 2; a: install 2; a: restart 2; b: install 2; c: install 2; b: restart 2; c: restart 2; \
                    d: install 2; d: restart 2; lb: announce 2";
    assert_eq!(finish(&mut driver), expected);
    assert_eq!(driver.run_state(run), RunState::Succeeded);
    assert_eq!(driver.state.releases_of(&name("web"))[0].run, run);
}

#[test]
fn the_first_failure_stops_the_job_and_only_its_batch_is_rolled_back() {
    let mut driver = plane(vec![script("install"), script("restart"), rollback(false)], |_| ());
    let run = start_release(&mut driver, "2");
    until(&mut driver, "b: restart");
    fail(&mut driver, "b: restart");
    assert_eq!(finish(&mut driver), "b: undo 2");
    assert_eq!(
        (driver.run_state(run), states(&driver, run)),
        (RunState::Failed, vec![HostState::Done, HostState::RolledBack])
    );
    assert!(driver.state.releases_of(&name("web")).is_empty());

    let again = start(&mut driver, retry_failed(run));
    assert_eq!(
        finish(&mut driver),
        "b: install 2; b: restart 2; c: install 2; c: restart 2; d: install 2; d: restart 2"
    );
    assert_eq!(driver.state.releases_of(&name("web"))[0].run, again);
}

#[test]
fn a_full_rollback_goes_back_through_the_changed_hosts_and_no_others() {
    let mut driver = plane(vec![script("install"), rollback(true)], |_| ());
    let run = start_release(&mut driver, "2");
    until(&mut driver, "c: install");
    fail(&mut driver, "c: install");
    assert_eq!(finish(&mut driver), "c: undo 2; b: undo 2; a: undo 2");
    assert_eq!(states(&driver, run), [HostState::RolledBack; 3]);
}

#[test]
fn a_host_that_fails_within_the_limit_leaves_the_set_and_the_others_go_on() {
    let mut driver = plane(vec![script("fetch"), script("switch"), rollback(false)], |pace| {
        pace.batch = Some(HostCount::Hosts(2));
        pace.max_failures = HostCount::Hosts(1);
    });
    let run = start_release(&mut driver, "2");
    fail(&mut driver, "a: fetch");
    assert_eq!(
        finish(&mut driver),
        "b: fetch 2; b: switch 2; a: undo 2; c: fetch 2; d: fetch 2; c: switch 2; d: switch 2"
    );
    assert_eq!(driver.run_state(run), RunState::Failed);
}

#[test]
fn a_drained_host_leaves_the_balancer_first_serves_during_verify_and_leaves_again_if_that_fails() {
    let mut driver = plane(vec![script("install"), verify(), rollback(false)], |pace| pace.drains = true);
    let run = start_release(&mut driver, "2");
    assert_eq!(until(&mut driver, "install"), "[b, c, d]");
    assert_eq!(driver.state.absences(&name("a")), [Absence::Drained(run)]);
    assert!(driver.state.is_quiet(&name("a")));
    assert_eq!(until(&mut driver, "verify"), "a: install 2; [a, b, c, d]");
    fail(&mut driver, "verify");
    assert_eq!(finish(&mut driver), "[b, c, d]; a: undo 2; [a, b, c, d]");
    assert_eq!(
        (driver.run_state(run), states(&driver, run)),
        (RunState::Failed, vec![HostState::RolledBack])
    );
    driver.pass(100_000);
    assert!(!driver.state.is_quiet(&name("a")));
}

#[test]
fn the_next_batch_waits_for_a_healthy_reading_and_a_host_that_never_has_one_is_rolled_back() {
    let mut driver = plane(vec![script("install"), rollback(false)], |pace| pace.drains = true);
    let run = start_release(&mut driver, "2");
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["a: install 2"]);
    assert!(driver.state.why_held(run).unwrap().contains("no healthy reading"));
    assert_eq!(
        driver.state.step_wait(run),
        Some(StepWait::HostNotBack(name("a"), NotBack::NoHealthyReading))
    );
    let held = driver
        .state
        .events_before(None)
        .filter_map(|event| event.fact.clone())
        .find(|fact| fact.kind == FactType::StepHeld && fact.run == Some(run))
        .unwrap();
    assert_eq!((held.cause, held.host), (Some(FactCause::HealthCheck), Some(name("a"))));
    driver.pass(300_000);
    assert_eq!(finish(&mut driver), "a: undo 2; [a, b, c, d]");
    assert!(
        driver.state.run(run).unwrap().reason.as_ref().unwrap().contains("`a` has not returned to service")
    );
}

#[test]
fn a_host_whose_rollback_fails_stays_out_until_a_person_or_the_job_brings_it_back() {
    for is_by_hand in [true, false] {
        let mut driver = plane(vec![script("install"), rollback(false)], |pace| pace.drains = true);
        let run = start_release(&mut driver, "2");
        for words in ["install", "undo"] {
            until(&mut driver, words);
            fail(&mut driver, words);
        }
        finish(&mut driver);
        assert_eq!(listed(&mut driver), ["b", "c", "d"]);
        assert_eq!(driver.state.absences(&name("a")), [Absence::Stranded(run, &name("release"))]);
        if is_by_hand {
            driver.apply(Command::Uncordon(name("a"))).unwrap();
        } else {
            start_release(&mut driver, "3");
        }
        finish(&mut driver);
        assert_eq!(listed(&mut driver), ["a", "b", "c", "d"]);
    }
}

#[test]
fn a_cancel_ends_the_drain_and_starts_no_further_host() {
    let mut driver = plane(vec![script("install")], |pace| pace.drains = true);
    let run = start_release(&mut driver, "2");
    driver.apply(Command::CancelRun(run)).unwrap();
    assert!(!finish(&mut driver).contains("install"));
    assert_eq!(driver.run_state(run), RunState::Cancelled);
    assert_eq!(listed(&mut driver), ["a", "b", "c", "d"]);
}

#[test]
fn a_cancel_strands_a_changed_host_until_it_has_passed_a_strict_verify() {
    for (verify, during, is_stranded) in [
        (strict_verify(), "install", true),
        (strict_verify(), "verify", true),
        (strict_verify(), "tidy", false),
        (verify(), "verify", false),
    ] {
        let mut driver = plane(vec![script("install"), verify, script("tidy")], |pace| pace.drains = true);
        let run = start_release(&mut driver, "2");
        until(&mut driver, during);
        let (task, ..) = open(&driver)[0];
        driver.begin(task);
        driver.apply(Command::CancelRun(run)).unwrap();
        driver.report(task, finished(EndingResult::Cancelled));
        until(&mut driver, "install");
        assert_eq!(driver.run_state(run), RunState::Cancelled);
        assert_eq!(driver.state.is_listed(&name("web"), &name("a")), !is_stranded, "{during}");
    }
}

#[test]
fn a_restore_strands_a_changed_host_only_if_its_health_check_is_not_enough() {
    for (verify, is_stranded) in [(strict_verify(), true), (verify(), false)] {
        let mut driver = plane(vec![script("install"), verify], |pace| pace.drains = true);
        let run = start_release(&mut driver, "2");
        until(&mut driver, "install");
        let (task, ..) = open(&driver)[0];
        driver.begin(task);
        driver.state.refound(driver.index, founder(1));
        let job = name("release");
        let expected = if is_stranded { Absence::Stranded(run, &job) } else { Absence::Unproven };
        assert_eq!(driver.state.absences(&name("a")).first(), Some(&expected));
    }
}

#[test]
fn a_host_that_fails_a_strict_verify_leaves_while_its_batch_goes_on() {
    let mut driver = plane(vec![script("install"), strict_verify()], |pace| {
        pace.drains = true;
        pace.batch = Some(HostCount::Hosts(2));
    });
    start_release(&mut driver, "2");
    until(&mut driver, "verify");
    fail(&mut driver, "a: verify");
    assert_eq!(until(&mut driver, "verify"), "[b, c, d]");
}

#[test]
fn a_host_that_was_unhealthy_gets_the_fix_and_its_verify_waits_for_the_balancer() {
    let mut driver = plane(vec![script("install"), verify()], |pace| pace.drains = true);
    scrape_exporter(&mut driver, "a");
    for _ in 0..3 {
        read(&mut driver, Purpose::Unhealthy, &[("a", 0.0)]);
        driver.pass(30_000);
    }
    assert_eq!(listed(&mut driver), ["b", "c", "d"]);
    start_release(&mut driver, "2");
    assert_eq!(work(&mut driver, "verify"), ["a: install 2"]);
    let facts = |state: &crate::State| {
        let host = traffic::of(state, &name("a")).unwrap();
        (host.absences.len(), host.is_listed, host.awaits_balancers)
    };
    assert_eq!(facts(&driver.state), (1, false, true));
    read(&mut driver, Purpose::Unhealthy, &[]);
    driver.pass(1000);
    assert_eq!(facts(&driver.state), (0, true, true));
    work(&mut driver, "verify");
    assert_eq!(facts(&driver.state), (0, true, false));
}

#[test]
fn cordoned_and_dead_hosts_stop_no_release_and_catch_up() {
    let mut driver = plane(vec![script("install"), verify(), rollback(false)], |_| ());
    cordon(&mut driver, "c", None);
    let run = start_release(&mut driver, "2");
    until(&mut driver, "b: install");
    find_dead(&mut driver);
    let done = finish(&mut driver);
    assert!(
        done.contains("d: install 2; d: verify up") && !done.contains("undo") && !done.contains("c: "),
        "{done}"
    );
    assert_eq!(driver.state.releases_of(&name("web"))[0].run, run);
    driver.apply(Command::Uncordon(name("c"))).unwrap();
    let done = finish(&mut driver);
    assert!(done.contains("c: install 2") && !done.contains("verify"), "{done}");
}

#[test]
fn a_playbook_that_has_not_reached_a_host_has_given_it_no_release_and_is_tried_again() {
    let mut driver = plane(vec![script("install")], |_| ());
    let work = ["ssh", Capabilities::PYTHON].map(String::from).into();
    driver.open_with(1, 77, Capabilities { work, tasks_max: 64, version: "0".to_string() });
    put_playbook(&mut driver, "site");
    let mut release = driver.state.job(&name("release")).unwrap().clone();
    release.parameters.clear();
    release.steps = vec![step("site", Target::Cluster, |_| ())];
    driver.put("release", job(|job| *job = release));
    cordon(&mut driver, "c", None);
    start(&mut driver, start_job("release", |_| ()));
    finish(&mut driver);
    driver.apply(Command::Uncordon(name("c"))).unwrap();
    until(&mut driver, "site");
    let (task, ..) = open(&driver)[0];
    driver.begin(task);
    driver.report(task, Progress::Finished(unreachable(name("c"))));
    driver.pass(2000);
    assert!(driver.state.releases_on(&name("c")).is_empty());
    assert!(finish(&mut driver).contains("site"));
}

#[test]
fn an_approval_is_asked_once_and_a_refusal_rolls_nothing_back() {
    for approved in [true, false] {
        let mut install = script("install");
        install.options.approval = Some(Approval { role: Role::Operator, within: secs(3600) });
        let mut driver = plane(vec![install, rollback(true)], |pace| pace.drains = true);
        let run = start_release(&mut driver, "2");
        assert_eq!(finish(&mut driver), "", "no host leaves the balancer while the run waits");
        driver.apply(Command::DecideStep { run, step: 0, approved }).unwrap();
        let done = finish(&mut driver);
        assert_eq!(
            (done.matches("install").count(), done.contains("undo")),
            (if approved { 4 } else { 0 }, false)
        );
        assert_ne!(driver.run_state(run), RunState::Running);
    }
}

#[test]
fn an_alert_on_a_changed_host_stops_a_job_that_asks_for_it() {
    let mut driver = plane(vec![script("install"), rollback(false)], |pace| pace.stops_on_alert = true);
    driver.put("full", expression(|_| ()));
    let run = start_release(&mut driver, "2");
    until(&mut driver, "b: install");
    driver.evaluate("full", &[("node=d", 95.0)]);
    driver.pass(1000);
    assert_eq!(driver.state.run(run).unwrap().reason, None, "the run has not changed `d`");
    driver.evaluate("full", &[("node=a", 95.0), ("node=d", 95.0)]);
    driver.pass(1000);
    assert_eq!(finish(&mut driver), "b: install 2; b: undo 2; a: undo 2");
    assert_eq!(driver.state.run(run).unwrap().reason.as_deref(), Some("alert `full` has begun on `a`"));
}

#[test]
fn a_start_narrows_the_hosts_and_a_release_counts_once_all_have_it() {
    let mut driver = plane(vec![on_lb("migrate"), script("install")], |_| ());
    let narrowed = |names: &[&str]| {
        start_job("release", |start| {
            start.with = [("version".to_string(), Argument::Text("2".to_string()))].into();
            start.choices.hosts.names = names.iter().map(ToString::to_string).collect();
        })
    };
    assert!(driver.apply(narrowed(&["e"])).unwrap_err().message.contains("`e`"));
    assert!(driver.apply(narrowed(&["lb"])).unwrap_err().message.contains("batches"));
    assert!(driver.apply(narrowed(&["!wbe*"])).unwrap_err().message.contains("exclude nothing"));
    start(&mut driver, narrowed(&["b"]));
    assert_eq!(finish(&mut driver), "lb: migrate 2; b: install 2");
    assert!(driver.state.releases_of(&name("web")).is_empty());
    let rest = start(&mut driver, narrowed(&["!b", "!lb"]));
    assert_eq!(finish(&mut driver), "a: install 2; c: install 2; d: install 2");
    assert_eq!(driver.state.releases_of(&name("web"))[0].run, rest);
}

#[test]
fn two_jobs_never_drain_one_cluster_at_once() {
    let mut driver = plane(vec![script("install")], |pace| pace.drains = true);
    let patch = Job {
        is_release: false,
        steps: vec![script("patch")],
        ..driver.state.job(&name("release")).unwrap().clone()
    };
    driver.put("patch", Spec::Job(Box::new(patch)));
    let runs = [start_release(&mut driver, "2"), start(&mut driver, start_job("patch", |_| ()))];
    for _ in 0..60 {
        let absent = ["a", "b", "c", "d"].into_iter().filter(|host| !driver.state.is_in_service(&name(host)));
        assert!(
            absent.count() <= 1,
            "{:?}",
            open(&driver).iter().map(|task| describe(&driver, task)).collect::<Vec<_>>()
        );
        open(&driver).first().into_iter().for_each(|task| do_task(&mut driver, task));
        read(&mut driver, Purpose::Unhealthy, &[]);
    }
    assert_eq!(runs.map(|run| driver.run_state(run)), [RunState::Succeeded; 2]);
}

#[test]
fn a_selector_stays_in_the_cluster_that_the_start_has_chosen_and_the_run_names_the_others() {
    let mut driver = hosts(&["a"]);
    let everywhere =
        Target::Selected(Box::new(NodeSelector { names: vec!["*".to_string()], ..NodeSelector::default() }));
    let steps = vec![Step { target: everywhere, ..script("migrate") }, script("install")];
    driver.put("any", job(|job| (job.cluster, job.steps) = (None, steps)));
    let run = start(&mut driver, start_job("any", |start| start.scope.cluster = Some(name("web"))));
    assert_eq!(work(&mut driver, "nothing"), ["a: migrate", "a: install"]);
    let left_out = driver
        .state
        .run(run)
        .unwrap()
        .left_out
        .iter()
        .map(|left_out| (left_out.node.as_str(), left_out.reason));
    assert_eq!(left_out.collect::<Vec<_>>(), [("lb", Some(LeftOutFor::OtherCluster))]);
}

#[test]
fn a_dead_host_is_no_canary_and_not_the_reason_of_a_later_failure() {
    let mut driver = plane(vec![script("install")], |pace| (pace.canary, pace.batch) = (1, None));
    let run = start_release(&mut driver, "2");
    find_dead(&mut driver);
    assert_eq!(open(&driver).len(), 1);
    fail(&mut driver, "b: install");
    assert_eq!(finish(&mut driver), "");
    assert_eq!(driver.state.run(run).unwrap().reason.as_deref(), Some("`install` failed on `b`"));
}

#[test]
fn a_host_is_not_done_after_a_rejected_step_or_one_that_may_fail_and_has() {
    let mut activate = script("activate");
    activate.options.approval = Some(Approval { role: Role::Operator, within: secs(3600) });
    let mut driver = plane(vec![script("stage"), activate], |_| ());
    let run = start_release(&mut driver, "2");
    finish(&mut driver);
    driver.apply(Command::DecideStep { run, step: 1, approved: false }).unwrap();
    assert_eq!(states(&driver, run), [HostState::Unfinished]);

    let mut driver = plane(vec![Step { on_failure: OnFailure::Continue, ..script("install") }], |_| ());
    let run = start_release(&mut driver, "2");
    fail(&mut driver, "a: install");
    finish(&mut driver);
    assert!(driver.state.releases_of(&name("web")).is_empty());
    start(&mut driver, retry_failed(run));
    assert_eq!(finish(&mut driver), "a: install 2");
}

#[test]
fn a_failed_rollback_is_one_on_each_host_of_the_batch_also_if_its_step_may_fail() {
    let undo = Step { on_failure: OnFailure::Continue, ..rollback(false) };
    let mut driver = plane(vec![script("install"), undo], |pace| pace.batch = Some(HostCount::Hosts(2)));
    let run = start_release(&mut driver, "2");
    fail(&mut driver, "a: install");
    until(&mut driver, "undo");
    ["a: undo", "b: undo"].into_iter().for_each(|words| fail(&mut driver, words));
    assert_eq!(states(&driver, run), [HostState::RollbackFailed; 2]);
}

#[test]
fn a_failure_within_the_limit_undoes_nothing_that_the_hosts_share() {
    let undo = Step { target: Target::Named(name("lb")), ..rollback(false) };
    let mut driver = plane(vec![script("install"), undo], |pace| pace.max_failures = HostCount::Hosts(1));
    start_release(&mut driver, "2");
    fail(&mut driver, "a: install");
    // The release counts, so the failed host catches up.
    assert_eq!(
        finish(&mut driver),
        "b: install 2; c: install 2; d: install 2; [b, c, d]; a: install 2; [a, b, c, d]"
    );
}

#[test]
fn a_retry_mixes_no_results_and_repeats_a_host_that_a_later_run_has_changed() {
    let mut build = on_lb("build");
    build.options.result = Some("artifact".to_string());
    let mut driver = plane(vec![build, script("install $artifact")], |_| ());
    let run = start_release(&mut driver, "2");
    until(&mut driver, "b: install");
    fail(&mut driver, "b: install");
    assert!(driver.apply(retry_failed(run)).unwrap_err().message.contains("`artifact`"));

    let mut driver = plane(vec![script("install")], |_| ());
    let [first, _] = ["2", "3"].map(|version| {
        let run = start_release(&mut driver, version);
        until(&mut driver, "b: install");
        fail(&mut driver, "b: install");
        run
    });
    start(&mut driver, retry_failed(first));
    assert!(finish(&mut driver).starts_with("a: install 2"));
}

#[test]
fn a_cluster_does_not_shrink_while_a_job_drains_one_of_its_hosts() {
    let mut driver = cluster_of(2, balanced);
    let pace =
        plane(vec![script("patch")], |pace| pace.drains = true).state.job(&name("release")).unwrap().pace;
    driver.put("patch", job(|job| (job.steps, job.pace) = (vec![script("patch")], pace)));
    start(&mut driver, start_job("patch", |_| ()));
    work(&mut driver, "patch");
    set_desired(&mut driver, 1);
    assert_eq!(work(&mut driver, "patch"), [""; 0]);
    let done = [(); 3].map(|()| work(&mut driver, "nothing"));
    assert_eq!(nodes(&driver).len(), 1, "{done:?}");
}

#[test]
fn a_script_gets_the_result_in_place_of_the_given_value() {
    let mut resolve = on_lb("resolve $version");
    resolve.options.result = Some("version".to_string());
    let mut driver = plane(vec![resolve, script("install")], |_| ());
    start_release(&mut driver, "latest");
    assert!(finish(&mut driver).starts_with("lb: resolve $version latest; a: install;"));
}

#[test]
fn only_logs_of_earlier_levels_refuse_a_start_for_the_text_of_a_script() {
    let mut driver = Driver::at_level(level::ROLLOUTS, 1);
    driver.put("web", cluster());
    let install = job(|job| {
        job.parameters = vec![Parameter { name: "host".to_string(), ..Parameter::default() }];
        job.steps = vec![script("echo '$host'")];
    });
    driver.put("install", install);
    let refusal = driver.apply(start_job("install", |_| ())).unwrap_err();
    assert_eq!(refusal.fields[0].pointer, "/with/host");

    driver.apply(Command::UseLevel(level::PARSED_SCRIPTS)).unwrap();
    assert!(matches!(driver.apply(start_job("install", |_| ())), Ok(Reply::Run(_))));
}

fn hold_of_messages(driver: &Driver, node: &str) -> Option<HoldReport> {
    let mut alert = Alert::new(std::collections::BTreeMap::new(), None);
    alert.node = Some(name(node));
    crate::holds::of_messages(&driver.state, &name("hot"), [&alert].into_iter()).remove(0)
}

#[test]
fn a_drain_reports_its_run_and_gets_an_end_once_the_host_is_back() {
    let mut driver = plane(vec![script("install")], |pace| pace.drains = true);
    let run = start_release(&mut driver, "2");
    assert_eq!(driver.state.step_wait(run), Some(StepWait::HostListed(name("a"))));
    let drained = HoldReport { hold: TriggerHold::Drain, node: Some(name("a")), run: Some(run), until: None };
    assert_eq!(hold_of_messages(&driver, "a"), Some(drained));
    assert_eq!(hold_of_messages(&driver, "b"), None);

    work(&mut driver, "nothing");
    let until = hold_of_messages(&driver, "a").unwrap().until.unwrap();
    driver.pass(until.0 - driver.state.clock().wall.0 + 1000);
    assert_eq!(hold_of_messages(&driver, "a"), None);
}

fn placed(text: &str, runs: StepRuns, target: Target) -> Step {
    Step { target, options: StepOptions { runs: Some(runs), ..StepOptions::default() }, ..script(text) }
}

#[test]
fn a_step_can_run_once_on_the_cluster_or_in_the_batches_of_some_hosts() {
    let some = NodeSelector { names: ["*b", "d"].map(String::from).into(), ..NodeSelector::default() };
    let steps = vec![
        placed("fetch", StepRuns::Once, Target::Cluster),
        placed("stop", StepRuns::InBatches, Target::Selected(Box::new(some))),
        script("install"),
    ];
    let mut driver = plane(steps, |_| ());
    let run = start_release(&mut driver, "2");
    // The selector also matches `lb`, which is in no batch.
    let expected = "a: fetch 2; b: fetch 2; c: fetch 2; d: fetch 2; \
                    a: install 2; b: stop 2; b: install 2; c: install 2; d: stop 2; d: install 2";
    assert_eq!(finish(&mut driver), expected);
    assert_eq!(states(&driver, run), [HostState::Done; 4]);
    assert_eq!(driver.run_state(run), RunState::Succeeded);
    assert_eq!(driver.state.releases_of(&name("web"))[0].run, run);
}

#[test]
fn a_target_takes_its_host_from_a_parameter() {
    let template =
        target_template::TargetTemplate { node: Some("l$version".to_string()), ..Default::default() };
    let mut migrate = Step { target: target_template::widest(&template), ..script("migrate") };
    migrate.options.target_template = Some(Box::new(template));
    let mut driver = plane(vec![migrate, script("install")], |_| ());
    start_release(&mut driver, "b");
    assert_eq!(finish(&mut driver), "lb: migrate b; a: install b; b: install b; c: install b; d: install b");
}

#[test]
fn no_host_passes_the_approval_of_a_step_for_other_hosts() {
    for approved in [true, false] {
        let mut stop = placed("stop", StepRuns::InBatches, Target::Named(name("d")));
        stop.options.approval = Some(Approval { role: Role::Operator, within: secs(3600) });
        let mut driver = plane(vec![stop, script("install")], |_| ());
        let run = start_release(&mut driver, "2");
        assert_eq!(finish(&mut driver), "");
        driver.apply(Command::DecideStep { run, step: 0, approved }).unwrap();
        let all = "a: install 2; b: install 2; c: install 2; d: stop 2; d: install 2";
        assert_eq!(finish(&mut driver), if approved { all } else { "" });
    }
}

#[test]
fn a_release_whose_batches_only_verify_has_changed_all_hosts() {
    let mut driver = plane(vec![placed("install", StepRuns::Once, Target::Cluster), verify()], |_| ());
    let run = start_release(&mut driver, "2");
    until(&mut driver, "verify");
    assert!(crate::releases::unconfirmed(&driver.state, &name("d"), &name("release")).is_some());
    fail(&mut driver, "a: verify");
    finish(&mut driver);
    for host in ["a", "d"].map(name) {
        let installed = &driver.state.releases_on(&host)[&name("release")];
        assert_eq!((installed.run, installed.is_whole), (run, false));
    }
}
