//! What keeps a trigger from repairing too much.
#![allow(clippy::unwrap_used)]
use std::sync::Arc;

use crate::testing::*;
use rscaler_command::{Command, EndingResult};
use rscaler_model::holds::{StepWait, TriggerHold};
use rscaler_model::*;

const NODES: [&str; 3] = ["web01", "web02", "web03"];

/// A trigger `hot` with these steps for each node, which tells `tell`.
fn driver(steps: Vec<Step>, at_once: Option<u32>, give_up: Option<GiveUp>) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&NODES);
    driver.put("tell", webhook());
    driver.put("singly", Spec::Action(Arc::new(command(|action| action.spread.parallelism = 1))));
    driver.put("grace", Spec::Action(Arc::new(pause(secs(5)))));
    let notify = Notify { to: Some(vec![name("tell")]), ..Notify::default() };
    driver.put(
        "hot",
        rate_limited(
            trigger(|trigger| (trigger.per, trigger.steps, trigger.notify) = (Per::Node, steps, notify)),
            at_once,
            give_up,
        ),
    );
    driver
}

fn on_node(action: &str) -> Step {
    step(action, Target::FiringNode, |_| ())
}

fn load(driver: &mut Driver, nodes: &[&str], value: f64) {
    driver.pass(1000);
    let at = driver.state.clock().wall.0 / 1000 - BEGIN;
    driver.push(&nodes.iter().map(|node| (*node, at, value)).collect::<Vec<_>>());
}

/// Lets time pass, and ends the tasks of repairs that are open then. Returns their nodes.
fn repair(driver: &mut Driver) -> Vec<String> {
    driver.restart();
    driver.pass(2000);
    let is_repair =
        |task: &&Arc<Task>| matches!(driver.state.run(task.run).unwrap().cause, Cause::Trigger { .. });
    let open: Vec<_> =
        driver.state.open_tasks().filter(is_repair).map(|task| (task.id.0, task.node.clone())).collect();
    open.iter().for_each(|(task, _)| driver.carry_out(*task, EndingResult::Succeeded));
    open.into_iter().map(|(_, node)| node.map_or("pause".to_string(), |node| node.to_string())).collect()
}

const NONE: [&str; 0] = [];

#[test]
fn hosts_take_turns_and_one_that_has_recovered_meanwhile_is_left_alone() {
    for (action, at_once) in [("singly", None), ("tidy", Some(1))] {
        let mut driver = driver(vec![on_node(action)], at_once, None);
        load(&mut driver, &NODES, 9.0);
        load(&mut driver, &["web02"], 1.0);
        assert_eq!(repair(&mut driver), ["web01"], "{action}");
        assert_eq!(repair(&mut driver), ["web03"], "{action}");
        assert_eq!(repair(&mut driver), NONE, "{action}");
    }
}

#[test]
fn a_trigger_gives_up_notifies_a_person_and_repairs_again_after_the_period() {
    for (is_per_node, of_other) in [(false, &NONE[..]), (true, &["web02"])] {
        let give_up = Some(GiveUp { after: 2, within: secs(600), is_per_node });
        let mut driver = driver(vec![on_node("tidy")], None, give_up);
        let round = |driver: &mut Driver, node| {
            load(driver, &[node], 1.0);
            load(driver, &[node], 9.0);
            repair(driver)
        };
        assert_eq!([0; 3].map(|_| round(&mut driver, "web01").len()), [1, 1, 0]);
        assert_eq!(round(&mut driver, "web02"), of_other);
        let messages = driver.deliver_as_text(30);
        let said = "tell: hot has stopped its repairs, and needs a person: load1 is 9, > 4; it has given up after 2 runs within 10 minutes";
        assert!(messages.iter().any(|message| message.starts_with(said)), "{messages:?}");
        driver.pass(600_000);
        assert_eq!(repair(&mut driver), NONE, "the alert was left to a person");
        assert_eq!(round(&mut driver, "web01"), ["web01"]);
    }
}

#[test]
fn a_mute_holds_back_the_next_step_until_it_ends() {
    for (first, again) in [(on_node("tidy"), &[][..]), (step("grace", Target::Nowhere, |_| ()), &["pause"])] {
        let mut driver = driver(vec![first, on_node("singly")], None, None);
        load(&mut driver, &["web01"], 9.0);
        driver.put("mute", window(WindowScope::Node(name("web01")), 0, 30));
        assert_eq!(repair(&mut driver).len(), 1);
        assert_eq!(repair(&mut driver), NONE);
        driver.until(31);
        for expected in again.iter().chain(&["web01"]) {
            assert_eq!(repair(&mut driver), [*expected]);
        }
    }
}

#[test]
fn a_step_can_ask_whether_the_alert_still_fires() {
    let if_firing = step("singly", Target::FiringNode, |step| step.when = When::Firing);
    let mut driver = driver(vec![on_node("tidy"), if_firing.clone()], None, None);
    load(&mut driver, &["web01", "web02"], 9.0);
    load(&mut driver, &["web01"], 1.0);
    assert_eq!(repair(&mut driver), ["web01", "web02"]);
    assert_eq!(repair(&mut driver), ["web02"]);
    assert_eq!(driver.run_state(RunId(1)), RunState::Succeeded);
    let refused = driver.refused("nightly", schedule(|schedule| schedule.steps = vec![if_firing]));
    assert!(refused.fields.iter().any(|field| field.pointer == "/steps/0/when"));
}

#[test]
fn an_approval_is_announced_and_one_that_comes_after_the_recovery_can_start_nothing() {
    let approval = Some(Approval { role: Role::Operator, within: secs(3600) });
    let asks = step("tidy", Target::FiringNode, |step| (step.approval, step.when) = (approval, When::Firing));
    let mut driver = driver(vec![asks], None, None);
    load(&mut driver, &["web01"], 9.0);
    let expected = "tell: A run of trigger hot waits for approval: load1 is 9, > 4. Approve `tidy` within 60 minutes: `rscaler runs approve 1`";
    assert_eq!(driver.deliver_as_text(15).last().unwrap(), expected);
    load(&mut driver, &["web01"], 1.0);
    driver.apply(Command::DecideStep { run: RunId(1), step: 0, approved: true }).unwrap();
    assert_eq!(repair(&mut driver), NONE);
}

#[test]
fn the_receivers_of_a_job_hear_of_an_approval_if_its_trigger_names_none() {
    let approval = Some(Approval { role: Role::Operator, within: secs(3600) });
    let steps = vec![step("tidy", Target::FiringNode, |step| step.approval = approval)];
    let mut driver = driver(Vec::new(), None, None);
    driver.put("repair", job(|job| (job.steps, job.notify) = (steps, Some(vec![name("tell")]))));
    let job = Some(JobCall { name: name("repair"), with: Arguments::new() });
    driver.put(
        "hot",
        trigger(|trigger| (trigger.per, trigger.steps, trigger.job) = (Per::Node, Vec::new(), job)),
    );
    load(&mut driver, &["web01"], 9.0);
    assert!(driver.deliver_as_text(15).concat().starts_with("tell: A run of trigger hot waits for approval"));
}

#[test]
fn a_trigger_with_conditions_can_repair_each_series() {
    let mut driver = driver(Vec::new(), None, None);
    driver.put("hot", trigger(|trigger| trigger.per = Per::Series));
    driver.pass(1000);
    driver.push_instances(&[("web01", "/var", 9.0), ("web01", "/home", 9.0)]);
    assert_eq!(repair(&mut driver), ["web01"]);
    driver.pass(1000);
    assert!(
        driver.state.labels_for(driver.task(2)).contains(&("RSCALER_LABEL_instance".into(), "/home".into()))
    );
    assert_eq!(repair(&mut driver), ["web01"]);
}

#[test]
fn a_mute_lets_a_step_clean_up() {
    let always = step("singly", Target::FiringNode, |step| step.when = When::Always);
    let mut driver = driver(vec![on_node("tidy"), always, on_node("tidy")], None, None);
    load(&mut driver, &["web01"], 9.0);
    driver.put("mute", window(WindowScope::Node(name("web01")), 0, 60));
    assert_eq!([0; 3].map(|_| repair(&mut driver).len()), [1, 1, 0]);
    assert_eq!(
        driver.state.why_held(RunId(1)).unwrap(),
        "step 3 waits for the end of maintenance window `mute`"
    );
}

#[test]
fn a_run_that_has_done_nothing_neither_holds_up_others_nor_counts() {
    let approval = Some(Approval { role: Role::Operator, within: secs(3600) });
    let asks = step("tidy", Target::FiringNode, |step| (step.approval, step.when) = (approval, When::Firing));
    let mut asking = driver(vec![asks], Some(1), None);
    load(&mut asking, &["web01", "web02"], 9.0);
    load(&mut asking, &["web01"], 1.0);
    assert!(asking.deliver_as_text(15).last().unwrap().contains(" | "), "web02 asks, too");

    let give_up = Some(GiveUp { after: 1, within: secs(600), is_per_node: true });
    let mut driver = driver(vec![on_node("singly")], None, give_up);
    load(&mut driver, &["web01", "web02"], 9.0);
    load(&mut driver, &["web02"], 1.0);
    assert_eq!([repair(&mut driver).len(), repair(&mut driver).len()], [1, 0]);
    load(&mut driver, &["web02"], 9.0);
    assert_eq!(repair(&mut driver), ["web02"]);
}

#[test]
fn a_second_alert_of_a_host_does_not_claim_the_run_of_the_first() {
    let mut driver = driver(vec![on_node("tidy")], None, None);
    driver.pass(1000);
    driver.push_instances(&[("web01", "/a", 9.0)]);
    driver.deliver_as_text(3);
    driver.push_instances(&[("web01", "/b", 9.0)]);
    let (_, message, _) = driver.deliver(3).remove(0);
    assert_eq!([message.details[0].run, message.details[1].run], [None, Some(RunId(1))]);
}

#[test]
fn a_failed_repair_is_reported_by_the_routes_and_one_by_hand_needs_its_labels() {
    let mut driver = driver(vec![on_node("tidy")], None, None);
    driver
        .change_settings(|settings| settings.routes = [(name("tell"), "node=web02".parse().unwrap())].into())
        .unwrap();
    load(&mut driver, &["web01", "web02"], 9.0);
    driver.pass(1000);
    [1, 2].into_iter().for_each(|task| driver.carry_out(task, EndingResult::Failed));
    let (_, message, _) = driver.deliver(70).pop().unwrap();
    assert_eq!(
        (message.failures, message.details.len(), &message.details[0].node),
        (1, 1, &Some(name("web02")))
    );

    let script = |action: &mut Action| {
        let ActionKind::Command(command) = &mut action.kind else { panic!() };
        command.script = Value::Inline("rm -r $RSCALER_LABEL_instance/tmp".to_string());
    };
    driver.put("tidy", Spec::Action(Arc::new(command(script))));
    let by_hand = |node| Command::ExecuteTrigger { trigger: name("hot"), node: Some(name(node)) };
    assert!(driver.apply(by_hand("web03")).unwrap_err().message.contains("need the labels"));
    driver.apply(by_hand("web01")).unwrap();
}

#[test]
fn a_run_that_waits_across_the_upgrade_gets_its_typed_reason_without_another_event() {
    let mut driver = Driver::at_level(level::FACTS - 1, 1);
    driver.fleet(&NODES);
    driver.put("hot", trigger(|trigger| trigger.steps = vec![on_node("tidy"), on_node("tidy")]));
    load(&mut driver, &["web01"], 9.0);
    driver.put("rscaler.drain", window(WindowScope::Node(name("web01")), 0, 60));
    assert_eq!(repair(&mut driver), ["web01"]);
    assert_eq!(driver.state.step_wait(RunId(1)), Some(StepWait::Held(TriggerHold::Drain)));

    driver.use_level();
    assert_eq!(repair(&mut driver), NONE);
    let hold = TriggerHold::Window(name("rscaler.drain"));
    assert_eq!(driver.state.step_wait(RunId(1)), Some(StepWait::Held(hold)));
    assert_eq!(driver.events(|kind| matches!(kind, EventKind::RunChanged(_))).len(), 1);
    driver.until(61);
    assert_eq!(repair(&mut driver), ["web01"]);
}
