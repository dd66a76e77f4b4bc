//! Jobs: their values, their turns, their webhooks, and the steps that clean up after a cancel.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use crate::testing::*;
use rscaler_command::{Command, Delivery, EndingResult, Progress, RejectionKind, Reply, RetryRun};
use rscaler_model::*;

const ONE: fn() -> Target = || Target::Named(name("web01"));

fn version(required: bool) -> Parameter {
    Parameter { name: "version".to_string(), required, ..Parameter::default() }
}

fn with(value: &str) -> Arguments {
    [("version".to_string(), Argument::Text(value.to_string()))].into()
}

/// Has the actions `plain` and `install`, which needs a version, and the job `release` with a step of `plain` on `web01`.
fn plane(change: impl FnOnce(&mut Job)) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01", "web02"]);
    driver.put("plain", Spec::Action(Arc::new(command(|_| ()))));
    driver.put("install", Spec::Action(Arc::new(command(|action| action.parameters = vec![version(true)]))));
    let release = job(|job| {
        job.steps = vec![step("plain", ONE(), |_| ())];
        change(job);
    });
    driver.put("release", release);
    driver
}

fn installing(job: &mut Job) {
    job.parameters = vec![version(false)];
    job.steps.push(step("install", Target::Cluster, |_| ()));
}

fn start(driver: &mut Driver, command: Command) -> RunId {
    let started = driver.apply(command);
    let Ok(Reply::Run(run)) = started else { panic!("{started:?}") };
    run
}

fn release(driver: &mut Driver) -> RunId {
    start(driver, start_job("release", |_| ()))
}

fn states(driver: &Driver, run: RunId) -> Vec<StepState> {
    driver.state.run(run).unwrap().steps.iter().map(|step| step.state).collect()
}

#[test]
fn a_value_reaches_all_scripts_and_a_missing_one_is_refused_before_the_first() {
    let mut driver = plane(installing);
    assert!(driver.apply(start_job("release", |_| ())).unwrap_err().message.contains("`version`"));
    let run = start(&mut driver, start_job("release", |start| start.with = with("2")));
    let steps = &driver.state.run(run).unwrap().steps;
    assert_eq!((&steps[0].with, &steps[1].with), (&with("2"), &with("2")));
    assert!(driver.state.context_of(driver.task(1)).contains(&("RSCALER_JOB", "release".to_string())));
}

#[test]
fn runs_of_a_job_take_turns_also_across_a_restart_and_a_retry() {
    let mut driver = plane(|_| ());
    let [first, second, third] = [(); 3].map(|()| release(&mut driver));
    driver.restart();
    driver.pass(1000);
    assert_eq!(driver.task_states().len(), 1);
    assert_eq!(driver.state.why_held(second).unwrap(), "step 1 waits for an earlier run of job `release`");
    driver.apply(Command::CancelRun(second)).unwrap();
    driver.carry_out(1, EndingResult::Failed);
    let again = start(&mut driver, retry(first));
    driver.pass(1000);
    assert_eq!(
        (states(&driver, third), states(&driver, again)),
        (vec![StepState::Running], vec![StepState::Waiting])
    );
}

#[test]
fn a_job_may_refuse_a_second_run_or_let_it_overlap() {
    let mut driver = plane(|job| job.overlap = Overlap::Skip);
    release(&mut driver);
    assert_eq!(driver.apply(start_job("release", |_| ())).unwrap_err().kind, RejectionKind::Conflict);
    let mut driver = plane(|job| job.overlap = Overlap::Allow);
    let runs = [(); 2].map(|()| release(&mut driver));
    assert_eq!(runs.map(|run| states(&driver, run)[0]), [StepState::Running; 2]);
}

#[test]
fn a_schedule_runs_the_job_that_it_names_and_keeps_it_from_changes_that_would_break_it() {
    let mut driver = plane(installing);
    let naming = |with| {
        schedule(|schedule| {
            (schedule.cluster, schedule.steps, schedule.job) =
                (None, Vec::new(), Some(JobCall { name: name("release"), with }))
        })
    };
    assert_eq!(driver.refused("nightly", naming(Arguments::new())).fields[0].pointer, "/with");
    driver.put("nightly", naming(with("3")));
    let run = start(&mut driver, Command::ExecuteSchedule(name("nightly")));
    assert_eq!(driver.state.job_of(run).unwrap().with, with("3"));
    assert_eq!(driver.state.run(run).unwrap().scope.cluster, Some(name("web")));
    let without_version = job(|job| job.steps = vec![step("plain", ONE(), |_| ())]);
    assert!(
        driver.refused("release", without_version).message.contains("schedule `nightly` could no longer run")
    );
    assert!(driver.try_delete(Kind::Job, "release").is_err());
}

#[test]
fn a_parameter_or_a_choice_that_no_step_would_follow_is_refused() {
    let mut driver = plane(|_| ());
    let idle = job(|job| {
        (job.parameters, job.steps) =
            (vec![Parameter { secret: true, ..version(false) }], vec![step("plain", ONE(), |_| ())])
    });
    assert_eq!(driver.refused("idle", idle).fields[0].pointer, "/parameters/0/name");
    driver.put("anywhere", job(|job| (job.cluster, job.steps) = (None, vec![step("plain", ONE(), |_| ())])));
    for (pointer, start) in [
        ("/check", start_job("release", |start| start.choices.check = true)),
        ("/tags", start_job("release", |start| start.choices.tags = vec!["a".to_string()])),
        ("/ref", start_job("release", |start| start.choices.reference = Some("v2".to_string()))),
        ("/nodes", start_job("release", |start| start.scope.node = Some(name("web02")))),
        ("/cluster", start_job("release", |start| start.scope.cluster = Some(name("db")))),
        ("/cluster", start_job("anywhere", |start| start.scope.cluster = Some(name("web")))),
    ] {
        assert_eq!(driver.apply(start).unwrap_err().fields[0].pointer, pointer);
    }
}

fn cleaning(job: &mut Job) {
    let whens = [When::Always, When::Cancelled, When::Finally];
    job.steps.extend(whens.map(|when| step("plain", ONE(), |step| step.when = when)));
}

#[test]
fn marked_steps_clean_up_after_a_cancel_even_of_a_paused_run() {
    use StepState::{Cancelled, Skipped, Succeeded};
    let mut driver = plane(cleaning);
    let run = release(&mut driver);
    let waiting = release(&mut driver);
    driver.begin(1);
    driver.apply(Command::CancelRun(waiting)).unwrap();
    assert_eq!(
        states(&driver, waiting),
        [Skipped; 4],
        "it has done nothing, so it must not disturb the other"
    );
    driver.apply(Command::PauseRun { run, paused: true }).unwrap();
    driver.apply(Command::CancelRun(run)).unwrap();
    driver.finish(1, EndingResult::Cancelled);
    driver.carry_out(2, EndingResult::Succeeded);
    driver.carry_out(3, EndingResult::Succeeded);
    assert_eq!(states(&driver, run), [Cancelled, Skipped, Succeeded, Succeeded]);
    assert_eq!(driver.run_state(run), RunState::Cancelled);
}

#[test]
fn only_a_second_cancel_ends_a_step_that_cleans_up() {
    let mut driver = plane(cleaning);
    let run = release(&mut driver);
    (1..=2).for_each(|task| driver.carry_out(task, EndingResult::Succeeded));
    assert_eq!(states(&driver, run)[2..], [StepState::Skipped, StepState::Running]);
    driver.begin(3);
    driver.apply(Command::CancelRun(run)).unwrap();
    assert!(!driver.task(3).cancel_requested);
    driver.apply(Command::CancelRun(run)).unwrap();
    assert!(driver.task(3).cancel_requested);
}

#[test]
fn a_repeated_delivery_starts_one_run_and_their_rate_is_limited() {
    let mut driver = plane(|_| ());
    let deliver = |id| {
        start_job("release", |start| start.delivery = Some(Delivery { ids: vec![id], kept_for: secs(90) }))
    };
    let first = start(&mut driver, deliver(0));
    driver.restart();
    assert_eq!(driver.apply(deliver(0)), Ok(Reply::Repeated(first)));
    for id in 1..60 {
        let run = start(&mut driver, deliver(id));
        driver.apply(Command::CancelRun(run)).unwrap();
    }
    assert!(matches!(driver.apply(deliver(60)).unwrap_err().kind, RejectionKind::Later { .. }));
    driver.pass(91_000);
    assert_ne!(start(&mut driver, deliver(0)), first);
}

#[test]
fn alerts_that_are_reported_again_and_again_push_no_others_out_of_memory() {
    let mut driver = plane(|job| job.overlap = Overlap::Allow);
    let deliver = |ids| start_job("release", |start| start.delivery = Some(Delivery { ids, kept_for: DAY }));
    let first = start(&mut driver, deliver(vec![0]));
    for last in 440..446 {
        driver.pass(61_000);
        start(&mut driver, deliver((1..last).collect()));
    }
    assert_eq!(driver.apply(deliver(vec![0])), Ok(Reply::Repeated(first)));
}

#[test]
fn nothing_cleans_up_after_a_restore_because_the_run_may_have_succeeded_since() {
    let mut driver = plane(cleaning);
    let run = release(&mut driver);
    driver.begin(1);
    driver.state.refound(driver.index, founder(1));
    assert_eq!(states(&driver, run)[2..], [StepState::Skipped; 2]);
}

#[test]
fn a_run_is_not_repeated_past_what_its_job_has_become() {
    let mut driver = plane(|_| ());
    let run = release(&mut driver);
    driver.carry_out(1, EndingResult::Failed);
    driver.pass(1000);
    driver.put(
        "release",
        job(|job| job.steps = vec![step("plain", ONE(), |step| step.approval = Some(APPROVAL))]),
    );
    assert!(driver.apply(retry(run)).unwrap_err().message.contains("has been changed"));
}

const APPROVAL: Approval = Approval { role: Role::Operator, within: DAY };

#[test]
fn a_check_waits_for_the_approval_of_a_step_that_it_skips() {
    let mut driver = plane(|_| ());
    let playbook = AnsibleAction {
        playbook: Value::Inline("[]".to_string()),
        files: Vec::new(),
        variables: Default::default(),
        tags: Vec::new(),
        skip_tags: Vec::new(),
        check: false,
        diff: false,
        vault_password: None,
        network: false,
        extra_vars: None,
    };
    driver.put("site", Spec::Action(Arc::new(command(|action| action.kind = ActionKind::Ansible(playbook)))));
    let steps =
        vec![step("plain", ONE(), |step| step.approval = Some(APPROVAL)), step("site", ONE(), |_| ())];
    driver.put("release", job(|job| job.steps = steps));
    let run = start(&mut driver, start_job("release", |start| start.choices.check = true));
    assert!(driver.task_states().is_empty() && driver.run_state(run) == RunState::Running);
}

/// Starts a job with these steps. `build` has the result `version`, and `use` has a default for it.
fn with_results(steps: &[(&str, Target)]) -> (Driver, RunId) {
    let mut driver = plane(|_| ());
    driver
        .put("build", Spec::Action(Arc::new(command(|action| action.result = Some("version".to_string())))));
    let parameter = Parameter { default: Some("old".to_string()), ..version(false) };
    driver.put("use", Spec::Action(Arc::new(command(|action| action.parameters = vec![parameter]))));
    let go_on = |(action, target): &(&str, Target)| Step {
        on_failure: OnFailure::Continue,
        ..step(action, target.clone(), |_| ())
    };
    driver.put("release", job(|job| job.steps = steps.iter().map(go_on).collect()));
    let run = release(&mut driver);
    (driver, run)
}

fn print(driver: &mut Driver, task: u64, text: &str) {
    driver.begin(task);
    let chunk = OutputChunk { attempt: 1, stream: Stream::Stdout, bytes: text.as_bytes().into() };
    driver.report(task, Progress::Output { chunks: vec![chunk], missed_bytes: 0 });
    driver.finish(task, EndingResult::Succeeded);
}

#[test]
fn a_host_gets_its_own_newest_result_and_neither_a_stale_one_nor_a_default() {
    let steps = [("build", ONE()), ("build", Target::Named(name("web02"))), ("use", Target::Cluster)];
    let (mut driver, _) = with_results(&steps);
    print(&mut driver, 1, "one");
    print(&mut driver, 2, "two");
    let given = [3, 4].map(|task| driver.state.results_for(driver.task(task)).unwrap().remove(0).1);
    assert_eq!(given, ["one", "two"]);
    assert_eq!(driver.state.arguments_of(driver.task(3)), Arguments::new());

    let (mut driver, _) = with_results(&[("build", ONE()), ("build", ONE()), ("use", Target::Cluster)]);
    print(&mut driver, 1, "one");
    driver.carry_out(2, EndingResult::Failed);
    assert_eq!([3, 4].map(|task| driver.state.results_for(driver.task(task)).unwrap().len()), [0, 0]);
}

#[test]
fn an_unusable_result_stops_the_next_step_but_not_the_rollback() {
    let mut driver = plane(|_| ());
    driver
        .put("build", Spec::Action(Arc::new(command(|action| action.result = Some("version".to_string())))));
    let rollback = step("plain", ONE(), |step| step.when = When::Failed);
    let steps = vec![step("build", ONE(), |_| ()), step("plain", ONE(), |_| ()), rollback];
    driver.put("release", job(|job| job.steps = steps));
    release(&mut driver);
    print(&mut driver, 1, "no\0text");
    assert!(driver.state.results_for(driver.task(2)).is_err());
    driver.carry_out(2, EndingResult::Failed);
    let rollback = driver.task(3);
    assert!(driver.state.results_on(rollback, rollback.node.as_ref()).unwrap()["version"].is_err());
    assert!(crate::has_unusable_result(&driver.state, rollback));
}

#[test]
fn a_retry_of_the_failed_hosts_does_not_mix_an_old_result_with_a_new_one() {
    let repeats = |second: &str| {
        let steps = [("build", ONE()), (second, Target::Cluster), ("use", Target::Cluster)];
        let (mut driver, run) = with_results(&steps);
        print(&mut driver, 1, "one");
        driver.carry_out(2, EndingResult::Succeeded);
        (3..=5).for_each(|task| driver.carry_out(task, EndingResult::Failed));
        driver.apply(Command::RetryRun(RetryRun { run, failed_only: true, ..RetryRun::default() }))
    };
    assert!(repeats("use").unwrap_err().message.contains("the result `version`"));
    assert!(repeats("plain").is_ok());
}
