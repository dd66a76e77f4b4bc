//! Conditions, approvals, parameters and targets of steps; pausing and repeating runs.
#![allow(clippy::unwrap_used)]
use std::sync::Arc;

use crate::testing::*;
use rscaler_command::EndingResult::{Failed, Succeeded};
use rscaler_command::{Change, Command, Expect, Rejection, Reply, RetryRun, StartStep, What};
use rscaler_model::*;

const RUN: RunId = RunId(1);
const APPROVAL: Option<Approval> =
    Some(Approval { role: Role::Operator, within: std::time::Duration::from_secs(30) });

fn fleet(nodes: &[&str]) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(nodes);
    driver
}

fn execute(driver: &mut Driver, steps: Vec<Step>) {
    driver.put("hot", trigger(|trigger| trigger.steps = steps));
    driver.apply(Command::ExecuteTrigger { trigger: name("hot"), node: Some(name("web01")) }).unwrap();
}

fn tidy(change: impl FnOnce(&mut StepOptions)) -> Step {
    step("tidy", Target::Node, change)
}

fn states(driver: &Driver) -> Vec<StepState> {
    driver.state.run(RUN).unwrap().steps.iter().map(|step| step.state).collect()
}

/// The nodes whose tasks peers have.
fn busy(driver: &Driver) -> Vec<&str> {
    let tasks = driver.state.open_tasks().filter(|task| task.executor.is_some());
    tasks.map(|task| task.node.as_ref().unwrap().as_str()).collect()
}

#[test]
fn a_step_runs_after_success_or_after_failure_or_always() {
    use StepState::{Skipped, Succeeded as Done};
    for (first, expected) in
        [(Succeeded, [Done, Done, Skipped, Done]), (Failed, [StepState::Failed, Skipped, Done, Done])]
    {
        let mut driver = fleet(&["web01"]);
        let when = |when| tidy(|options| options.when = when);
        execute(&mut driver, [When::Succeeded, When::Succeeded, When::Failed, When::Always].map(when).into());
        for (task, result) in (1..).zip([first, Succeeded, Succeeded]) {
            driver.carry_out(task, result);
        }
        assert_eq!(states(&driver), expected);
        assert_eq!(
            driver.run_state(RUN) == RunState::Succeeded,
            first == Succeeded,
            "cleaning up is no success"
        );
    }
}

#[test]
fn a_step_waits_until_it_is_approved_and_a_decision_counts_for_one_step() {
    let mut driver = fleet(&["web01"]);
    execute(&mut driver, vec![tidy(|options| options.approval = APPROVAL); 2]);
    driver.restart();
    driver.pass(20_000);
    assert!(busy(&driver).is_empty());
    let approve = Command::DecideStep { run: RUN, step: 0, approved: true };
    driver.apply(approve.clone()).unwrap();
    driver.carry_out(1, Succeeded);
    assert!(driver.apply(approve).is_err());
    driver.pass(20_000);
    assert_eq!(states(&driver), [StepState::Succeeded, StepState::NeedsApproval]);
}

#[test]
fn a_step_that_is_rejected_or_not_approved_in_time_or_cancelled_never_runs() {
    let reject = Command::DecideStep { run: RUN, step: 0, approved: false };
    for (command, state, reason) in [
        (Some(reject), RunState::Failed, Some("step 1: it was rejected")),
        (None, RunState::Failed, Some("step 1: nobody approved it in time")),
        (Some(Command::CancelRun(RUN)), RunState::Cancelled, None),
    ] {
        let mut driver = fleet(&["web01"]);
        execute(&mut driver, vec![tidy(|options| options.approval = APPROVAL), tidy(|_| ())]);
        driver.restart();
        if let Some(command) = command {
            driver.apply(command).unwrap();
        }
        driver.pass(31_000);
        assert!(driver.apply(Command::DecideStep { run: RUN, step: 0, approved: true }).is_err());
        let run = driver.state.run(RUN).unwrap();
        assert_eq!((run.state, run.reason.as_deref(), driver.task_states()), (state, reason, Vec::new()));
    }
}

#[test]
fn a_step_replaces_the_timeout_and_the_retries_of_its_action() {
    let mut driver = fleet(&["web01"]);
    let retry = Retry { attempts: 2, backoff: secs(0), on: vec![RetryOn::Failed] };
    execute(
        &mut driver,
        vec![tidy(|options| (options.timeout, options.retry) = (Some(secs(7)), Some(retry)))],
    );
    assert_eq!(driver.state.action_of(TaskId(1)).unwrap().timeout, secs(7));
    driver.carry_out(1, Failed);
    assert_eq!(driver.task(1).attempt, 2);
}

fn asking(parameters: Vec<Parameter>) -> Spec {
    Spec::Action(Arc::new(command(|action| action.parameters = parameters)))
}

fn parameter(name: &str, change: impl FnOnce(&mut Parameter)) -> Parameter {
    let mut parameter = Parameter { name: name.to_string(), ..Parameter::default() };
    change(&mut parameter);
    parameter
}

fn start(driver: &mut Driver, with: &[(&str, Argument)]) -> Result<RunId, Rejection> {
    let with = with.iter().map(|(name, argument)| (name.to_string(), argument.clone())).collect();
    let step = StartStep {
        what: What::Named(name("tidy")),
        target: Target::Cluster,
        on_failure: OnFailure::Stop,
        with,
    };
    driver.start_as(&Actor::System, Scope { cluster: Some(name("web")), node: None }, vec![step])
}

#[test]
fn arguments_are_checked_and_defaults_fill_the_gaps() {
    let mut driver = fleet(&["web01"]);
    let text = |text: &str| Argument::Text(text.to_string());
    driver.put(
        "tidy",
        asking(vec![
            parameter("version", |parameter| {
                (parameter.required, parameter.pattern) = (true, Some("[0-9.]+".to_string()))
            }),
            parameter("stage", |parameter| {
                (parameter.default, parameter.choices) = (Some("test".to_string()), vec!["test".to_string()])
            }),
            parameter("password", |parameter| parameter.secret = true),
        ]),
    );
    for (with, wrong) in [
        (vec![], "version"),
        (vec![("version", text("1; reboot"))], "version"),
        (vec![("version", text("1")), ("stage", text("live"))], "stage"),
        (vec![("version", text("1")), ("password", text("plain"))], "password"),
        (vec![("version", text("1")), ("PATH", text("/tmp"))], "PATH"),
    ] {
        assert_eq!(start(&mut driver, &with).unwrap_err().fields[0].pointer, format!("/with/{wrong}"));
    }
    start(&mut driver, &[("version", text("1.4"))]).unwrap();
    let expected = [("stage".to_string(), text("test")), ("version".to_string(), text("1.4"))];
    assert_eq!(driver.state.arguments_of(driver.task(1)), expected.into());
}

#[test]
fn a_typed_secret_is_erased_when_its_run_ends_and_is_given_again_for_a_retry() {
    let mut driver = fleet(&["web01"]);
    driver.put("tidy", asking(vec![parameter("password", |parameter| parameter.secret = true)]));
    let password = Argument::Hidden(Credential::Sealed(sealed()));
    start(&mut driver, &[("password", password.clone())]).unwrap();
    driver.carry_out(1, Failed);
    assert_eq!(driver.state.run(RUN).unwrap().steps[0].with["password"], Argument::Erased);
    assert!(driver.apply(retry(RUN)).unwrap_err().message.contains("give it again"));
    let with = [("password".to_string(), password.clone())].into();
    driver.apply(Command::RetryRun(RetryRun { run: RUN, failed_only: false, with })).unwrap();
    assert_eq!(driver.state.arguments_of(driver.task(2))["password"], password);
}

#[test]
fn an_action_gets_no_required_parameter_that_a_trigger_does_not_give() {
    let mut driver = fleet(&["web01"]);
    driver.put("hot", trigger(|_| ()));
    let required = asking(vec![parameter("version", |parameter| parameter.required = true)]);
    assert!(
        driver.refused("tidy", required.clone()).message.starts_with("trigger `hot` could no longer run")
    );
    let with = [("version".to_string(), Argument::Text("1".to_string()))].into();
    let giving = trigger(|trigger| trigger.steps[0].options.with = with);
    driver.configure(vec![put("tidy", required), put("hot", giving)]).unwrap();
}

#[test]
fn a_script_learns_what_has_fired() {
    let mut driver = fleet(&["web01", "web02"]);
    driver.put("hot", trigger(|trigger| trigger.steps[0].target = Target::OtherNodes));
    driver.pass(1000);
    driver.push(&[("web01", 1, 4.5)]);
    let context = driver.state.context_of(driver.task(1));
    let context: Vec<String> =
        context.iter().map(|(name, value)| format!("{}={value}", &name[8..])).collect();
    let expected = "RUN=1 CAUSE=trigger NODE=web02 CLUSTER=web TRIGGER=hot FIRING_NODE=web01 COUNTER=load1 VALUE=4.5 THRESHOLD=4";
    assert_eq!((context.join(" ").as_str(), driver.task_states().len()), (expected, 1));
}

fn label(driver: &mut Driver, nodes: &[(&str, &str, &str)]) {
    let change = |(node_name, key, value): &(&str, &str, &str)| Change::Put {
        name: name(node_name),
        spec: node("web"),
        labels: [(key.to_string(), value.to_string())].into(),
        description: String::new(),
        expect: Expect::Any,
    };
    driver.configure(nodes.iter().map(change).collect()).unwrap();
}

#[test]
fn a_selector_chooses_the_nodes_that_fit_all_its_parts() {
    let mut driver = fleet(&["db1", "db2", "db3", "web01"]);
    label(&mut driver, &[("db2", "zone", "b"), ("db3", "zone", "a")]);
    let selector =
        NodeSelector { cluster: None, names: vec!["db?".to_string()], labels: "zone!=b".parse().unwrap() };
    execute(&mut driver, vec![step("tidy", Target::Selected(Box::new(selector)), |_| ())]);
    assert_eq!(busy(&driver), ["db1", "db3"]);
    let everything = trigger(|trigger| trigger.steps[0].target = Target::Selected(Box::default()));
    assert_eq!(driver.refused("hot", everything).fields[0].pointer, "/steps/0/target");
}

#[test]
fn nodes_are_ordered_by_a_label_with_numbers_as_numbers() {
    for (is_reversed, expected) in [(false, ["c", "b", "a"]), (true, ["b", "c", "a"])] {
        let mut driver = fleet(&["a", "b", "c"]);
        label(&mut driver, &[("b", "rank", "10"), ("c", "rank", "9")]);
        driver.run_on_web(command(|action| {
            action.spread.order = Order { label: Some("rank".to_string()), is_reversed }
        }));
        assert_eq!(busy(&driver), expected);
    }
}

#[test]
fn canaries_go_first_and_batches_follow_after_a_pause() {
    let mut driver = fleet(&["a", "b", "c", "d"]);
    driver.run_on_web(command(|action| {
        action.spread = Spread { canary: 1, batch: 2, pause: secs(5), ..Spread::default() }
    }));
    assert_eq!(busy(&driver), ["a"]);
    driver.carry_out(1, Succeeded);
    driver.restart();
    driver.pass(4000);
    assert!(busy(&driver).is_empty());
    driver.pass(1000);
    assert_eq!(busy(&driver), ["b", "c"]);
    driver.carry_out(2, Failed);
    driver.carry_out(3, Succeeded);
    driver.pass(5000);
    assert_eq!(busy(&driver), ["d"]);
}

#[test]
fn a_failed_canary_or_an_unhealthy_node_stops_the_step() {
    let health = Some(Value::Inline("true".to_string()));
    for spread in
        [Spread { canary: 1, ..Spread::default() }, Spread { batch: 1, health, ..Spread::default() }]
    {
        let mut driver = fleet(&["a", "b"]);
        driver.run_on_web(command(|action| action.spread = spread));
        driver.carry_out(1, Failed);
        assert_eq!(driver.task_states(), [TaskState::Failed, TaskState::Cancelled]);
    }
}

#[test]
fn a_paused_run_begins_no_task_until_it_is_resumed_and_can_be_cancelled() {
    let mut driver = fleet(&["a", "b", "c"]);
    driver.run_on_web(command(|action| action.spread.batch = 1));
    let pause = |paused| Command::PauseRun { run: RUN, paused };
    driver.apply(pause(true)).unwrap();
    driver.carry_out(1, Succeeded);
    driver.restart();
    driver.pass(5000);
    assert!(busy(&driver).is_empty());
    assert_eq!(driver.state.why_queued(TaskId(2)).unwrap(), "its run is paused");
    driver.apply(pause(false)).unwrap();
    assert_eq!(busy(&driver), ["b"]);
    driver.apply(pause(true)).unwrap();
    driver.carry_out(2, Succeeded);
    driver.apply(Command::CancelRun(RUN)).unwrap();
    assert_eq!(driver.run_state(RUN), RunState::Cancelled);
}

#[test]
fn a_retry_of_failures_leaves_out_what_has_succeeded_and_does_what_was_skipped() {
    let mut driver = fleet(&["web01", "web02"]);
    execute(&mut driver, vec![step("tidy", Target::Cluster, |_| ()); 3]);
    for (task, result) in (1..).zip([Succeeded, Succeeded, Succeeded, Failed]) {
        driver.carry_out(task, result);
    }
    let again = Command::RetryRun(RetryRun { run: RUN, failed_only: true, ..RetryRun::default() });
    let Ok(Reply::Run(again)) = driver.apply(again) else { panic!() };
    let targets: Vec<_> =
        driver.state.run(again).unwrap().steps.iter().map(|step| step.target.clone()).collect();
    assert_eq!(targets, [Target::These(vec![name("web02")]), Target::Cluster]);
}

#[test]
fn a_step_that_was_not_approved_is_not_undone() {
    let mut driver = fleet(&["web01"]);
    let steps =
        vec![tidy(|options| options.approval = APPROVAL), tidy(|options| options.when = When::Failed)];
    execute(&mut driver, steps);
    driver.apply(Command::DecideStep { run: RUN, step: 0, approved: false }).unwrap();
    assert_eq!(states(&driver), [StepState::Failed, StepState::Skipped]);
}

#[test]
fn a_retry_of_failures_asks_for_approval_again_without_repeating_the_approved_step() {
    let mut driver = fleet(&["web01"]);
    execute(&mut driver, vec![tidy(|options| options.approval = APPROVAL), tidy(|_| ())]);
    driver.apply(Command::DecideStep { run: RUN, step: 0, approved: true }).unwrap();
    driver.carry_out(1, Succeeded);
    driver.carry_out(2, Failed);
    driver.apply(Command::RetryRun(RetryRun { run: RUN, failed_only: true, ..RetryRun::default() })).unwrap();
    let steps = &driver.state.run(RunId(2)).unwrap().steps;
    assert_eq!(steps.iter().map(|step| step.state).collect::<Vec<_>>(), [StepState::NeedsApproval]);
}

#[test]
fn a_node_that_is_cancelled_while_it_waits_neither_stops_nor_hurries_the_others() {
    let mut driver = fleet(&["a", "b", "c"]);
    let health = Some(Value::Inline("true".to_string()));
    driver.run_on_web(command(|action| action.spread = Spread { canary: 1, health, ..Spread::default() }));
    driver.apply(Command::CancelTask(TaskId(2))).unwrap();
    assert_eq!(busy(&driver), ["a"]);
    driver.carry_out(1, Succeeded);
    assert_eq!(busy(&driver), ["c"]);
}

#[test]
fn a_retry_learns_what_had_fired_even_after_the_trigger_is_deleted() {
    let mut driver = fleet(&["web01"]);
    driver.put("hot", trigger(|_| ()));
    driver.pass(1000);
    driver.push(&[("web01", 1, 4.5)]);
    driver.carry_out(1, Failed);
    driver
        .configure(vec![Change::Delete { kind: Kind::Trigger, name: name("hot"), expect: Expect::Any }])
        .unwrap();
    driver.apply(retry(RUN)).unwrap();
    assert!(driver.state.context_of(driver.task(2)).contains(&("RSCALER_VALUE", "4.5".to_string())));
}

#[test]
fn a_run_that_has_undone_its_work_is_only_repeated_as_a_whole() {
    let mut driver = fleet(&["web01"]);
    execute(&mut driver, vec![tidy(|_| ()), tidy(|options| options.when = When::Failed)]);
    driver.carry_out(1, Failed);
    driver.carry_out(2, Succeeded);
    let again = Command::RetryRun(RetryRun { run: RUN, failed_only: true, ..RetryRun::default() });
    assert!(driver.apply(again).unwrap_err().message.ends_with("repeat all of it"));
}

#[test]
fn a_mistyped_condition_on_labels_is_refused_because_it_would_choose_every_node() {
    for wrong in ["role!==db", "zone!=", "role=!db", "!role=db", "role db", "=db"] {
        assert!(wrong.parse::<LabelSelector>().is_err(), "{wrong}");
    }
    assert_eq!("role==db".parse::<LabelSelector>(), "role = db".parse());
}

#[test]
fn a_retry_outside_a_job_may_mix_results_once_no_peer_would_refuse_that() {
    for (level, is_allowed) in [(level::JOBS, false), (level::FEATURE_LEVEL, true)] {
        let mut driver = Driver::at_level(level, 1);
        driver.fleet(&["web01", "web02"]);
        driver.put(
            "build",
            Spec::Action(Arc::new(command(|action| action.result = Some("version".to_string())))),
        );
        let version = Parameter { name: "version".to_string(), ..Parameter::default() };
        driver.put("use", Spec::Action(Arc::new(command(|action| action.parameters = vec![version]))));
        let reader = step("use", Target::Cluster, |_| ());
        execute(&mut driver, vec![step("build", Target::Node, |_| ()), reader.clone(), reader]);
        driver.carry_out(1, Succeeded);
        driver.carry_out(2, Succeeded);
        driver.carry_out(3, Failed);
        assert!(driver.state.risk_of_mixed_results(driver.state.run(RUN).unwrap()).is_some());
        let again = Command::RetryRun(RetryRun { run: RUN, failed_only: true, ..RetryRun::default() });
        assert_eq!(driver.apply(again).is_ok(), is_allowed, "level {level}");
    }
}
