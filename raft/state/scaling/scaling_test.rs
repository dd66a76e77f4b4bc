#![allow(clippy::unwrap_used)]
use std::sync::Arc;

use crate::testing::*;
use crate::{ACTUAL, DESIRED, SCALING_COUNTER, scaling_place};
use rscaler_command::{
    CheckBatch, CheckReport, Command, EndingResult, MachineSeen, MachineState, Progress, RejectionKind,
    RenewalChange,
};
use rscaler_model::*;
use rscaler_series::KeyRef;

pub(crate) const DEMO: &str = Capabilities::DEMO;

pub(crate) fn deploy(steps: &[&str]) -> Spec {
    Spec::Action(Arc::new(command(|action| {
        action.kind = ActionKind::DeployNode(DeployNodeAction {
            source: MachineSource::Demo,
            ssh_profile: name("ops"),
            jvms: Vec::new(),
            labels: Default::default(),
            steps: steps.iter().map(|step| name(step).into()).collect(),
            part: DeployPart::Launch,
            pool_host: None,
        });
        action.on_executor_loss = OnExecutorLoss::Retry;
    })))
}

fn remove(choose: Choose) -> Spec {
    Spec::Action(Arc::new(command(|action| {
        action.kind = ActionKind::RemoveNode(RemoveNodeAction {
            choose,
            steps: Vec::new(),
            part: RemovePart::LeaveService,
            source: None,
        });
    })))
}

pub(crate) fn policy(change: impl FnOnce(&mut ScalingPolicy)) -> Spec {
    let measure = ScalingMeasure {
        source: MeasureSource::Counter { counter: name("load1"), instance: None },
        aggregate: Aggregate::Avg,
    };
    let mut policy = ScalingPolicy {
        cluster: name("web"),
        min: 1,
        max: 5,
        deploy: name("add"),
        remove: None,
        rules: vec![ScalingRule::Target { measure, value: 2.0 }],
        cooldown_out: secs(60),
        cooldown_in: secs(120),
        warm_up: secs(0),
        replace_unreachable: Some(secs(60)),
        dry_run: false,
        balancers: Vec::new(),
        unhealthy: None,
        unhealthy_for: None,
        busy: None,
        interval: None,
    };
    change(&mut policy);
    Spec::ScalingPolicy(Box::new(policy))
}

/// A cluster `web` with the action `add` and a peer that can make machines.
pub(crate) fn driver() -> Driver {
    let mut driver = Driver::new();
    driver.admit(1);
    let work = ["ssh".to_string(), DEMO.to_string()].into();
    driver.open_with(1, 1, Capabilities { work, tasks_max: 64, version: "0".to_string() });
    driver.fleet(&[]);
    driver.put("add", deploy(&["tidy"]));
    driver.put("drop", remove(Choose::Oldest));
    driver
}

pub(crate) fn open(driver: &Driver) -> Vec<(u64, String, String)> {
    let state = &driver.state;
    let tasks = state.open_tasks().filter(|task| task.state != TaskState::Queued);
    tasks
        .map(|task| {
            let action = state.action_of(task.id).unwrap();
            (task.id.0, action.summary(), task.node.as_ref().map(Name::to_string).unwrap_or_default())
        })
        .collect()
}

/// Does all that peers are asked to do. Returns what that was, in order.
pub(crate) fn work(driver: &mut Driver) -> Vec<String> {
    let mut done = Vec::new();
    while let Some(task) = open(driver).first() {
        do_task(driver, task);
        done.push(format!("{}: {}", task.2, task.1));
    }
    done
}

/// Does one of the tasks that [`open`] lists.
pub(crate) fn do_task(driver: &mut Driver, (task, what, node): &(u64, String, String)) {
    if !driver.task(*task).has_begun() {
        if driver.task(*task).cancel_requested {
            return driver.finish(*task, EndingResult::Cancelled);
        }
        driver.begin(*task);
    }
    let reports = if what.starts_with("start a simulated host") {
        vec![
            MachineReport::Requested { token: format!("t-{node}-{task}") },
            MachineReport::Made { instance: format!("i-{node}"), details: "small".to_string() },
            MachineReport::Started { hostname: format!("{node}.example"), port: None },
            MachineReport::Reached(MachineStage::Reachable),
        ]
    } else if what.starts_with("put the node into service") {
        [MachineStage::Configured, MachineStage::InService].map(MachineReport::Reached).into()
    } else {
        Vec::from_iter(what.starts_with("delete the node").then_some(MachineReport::Gone))
    };
    for report in reports {
        assert!(driver.report(*task, Progress::Machine(report)));
    }
    driver.finish(*task, EndingResult::Succeeded);
}

pub(crate) fn nodes(driver: &Driver) -> Vec<String> {
    driver.state.nodes_of(&name("web")).map(Name::to_string).collect()
}

pub(crate) fn desired(driver: &Driver) -> u32 {
    driver.state.scaling(&name("web")).unwrap().desired
}

/// Lets time pass while each node reports this load every ten seconds.
pub(crate) fn load(driver: &mut Driver, seconds: u64, load: f64) {
    for _ in 0..seconds / 10 {
        let at = driver.state.clock().wall.0 / 1000 - BEGIN;
        let all = nodes(driver);
        let samples: Vec<_> = all.iter().map(|node| (node.as_str(), at, load)).collect();
        if !samples.is_empty() {
            driver.push(&samples);
        }
        driver.pass(10_000);
    }
}

#[test]
fn a_cluster_gets_the_fewest_nodes_that_it_must_have_and_each_is_set_up_before_it_serves() {
    let mut driver = driver();
    driver.put("web", policy(|_| ()));
    driver.pass(1_000);
    assert_eq!(open(&driver).len(), 1);
    assert_eq!(driver.state.size_of(&name("web")).coming, 1);
    let done = work(&mut driver);
    assert_eq!(done, ["web-1: start a simulated host", "web-1: true", "web-1: put the node into service"]);
    assert_eq!(nodes(&driver), ["web-1"]);
    let node = driver.state.node(&name("web-1")).unwrap();
    assert_eq!((node.hostname.as_str(), &node.ssh_profile), ("web-1.example", &Some(name("ops"))));
    driver.restart();
    driver.pass(10_000);
    assert!(open(&driver).is_empty());
}

#[test]
fn it_grows_with_its_load_once_in_a_cooldown_and_shrinks_when_it_has_been_calm() {
    let mut driver = driver();
    driver.put("web", policy(|_| ()));
    driver.pass(1_000);
    work(&mut driver);
    driver.pass(60_000);
    // One node with three times the load that it should have.
    let at = driver.state.clock().wall.0 / 1000 - BEGIN;
    driver.push(&[("web-1", at, 6.0)]);
    assert_eq!(open(&driver).len(), 2, "one plan begins both runs");
    driver.push(&[("web-1", at + 1, 20.0)]);
    assert_eq!(desired(&driver), 3, "not again in the same cooldown");
    work(&mut driver);
    assert_eq!(nodes(&driver), ["web-1", "web-2", "web-3"]);
    load(&mut driver, 60, 2.0);
    assert_eq!(desired(&driver), 3);
    load(&mut driver, 100, 0.5);
    assert_eq!(desired(&driver), 3, "it has not been calm for long enough");
    load(&mut driver, 30, 0.5);
    let done = work(&mut driver);
    assert_eq!(done[0], "web-1: take the node out of service", "the oldest goes first");
    assert_eq!(nodes(&driver), ["web-3"], "{done:?}");
    let next_week = driver.state.clock().wall + secs(7 * 24 * 3600);
    let forecast =
        driver.state.scaling(&name("web")).unwrap().demand.forecast(next_week - secs(3600), next_week);
    assert!(forecast.map(|(_, nodes)| nodes).max() >= Some(10), "the peak is remembered");
    driver.restart();
}

#[test]
fn a_constant_load_gives_a_constant_size_even_if_nodes_warm_up_for_longer_than_the_cooldown() {
    let mut driver = driver();
    driver.put("web", policy(|policy| (policy.min, policy.warm_up) = (2, secs(300))));
    driver.pass(1_000);
    for _ in 0..120 {
        work(&mut driver);
        let share = 8.0 / nodes(&driver).len() as f64;
        load(&mut driver, 10, share);
    }
    let decisions = &driver.state.scaling(&name("web")).unwrap().decisions;
    let after_start = decisions.iter().filter(|decision| decision.from > 0);
    assert_eq!(after_start.map(|decision| (decision.from, decision.to)).collect::<Vec<_>>(), [(2, 4)]);
}

/// Executes these steps on a cluster of two nodes.
fn execute(steps: Vec<Step>) -> (Driver, RunId) {
    let mut driver = driver();
    driver.put("web", policy(|_| ()));
    driver.apply(Command::SetDesired { cluster: name("web"), nodes: 2 }).unwrap();
    driver.pass(1_000);
    work(&mut driver);
    driver.put("hot", trigger(|trigger| trigger.steps = steps));
    driver.apply(Command::ExecuteTrigger { trigger: name("hot"), node: None }).unwrap();
    let run = driver.state.runs_before(None).next().unwrap().id;
    (driver, run)
}

#[test]
fn a_node_is_a_target_before_its_removal_and_stays_if_the_run_fails_or_is_cancelled_until_then() {
    for result in [EndingResult::Failed, EndingResult::Succeeded] {
        let (mut driver, run) =
            execute(["tidy", "drop"].map(|action| step(action, Target::Cluster, |_| ())).into());
        driver.apply(Command::PauseRun { run, paused: true }).unwrap();
        let backups = open(&driver);
        assert_eq!(backups.len(), 2);
        for (backup, ..) in backups {
            driver.carry_out(backup, result);
        }
        if result == EndingResult::Succeeded {
            driver.apply(Command::CancelRun(run)).unwrap();
        }
        driver.pass(60_000);
        assert_eq!((work(&mut driver), nodes(&driver).len(), desired(&driver)), (Vec::new(), 2, 2));
    }
}

#[test]
fn a_node_that_is_protected_while_its_run_waits_stays() {
    let approval = Some(Approval { role: Role::Operator, within: secs(60) });
    let (mut driver, run) =
        execute(vec![step("drop", Target::Cluster, |options| options.approval = approval)]);
    let protect = rscaler_command::Change::Put {
        name: name("web-1"),
        spec: driver.state.spec(Kind::Node, &name("web-1")).unwrap().clone(),
        labels: [("protected".to_string(), "true".to_string())].into(),
        description: String::new(),
        expect: rscaler_command::Expect::Any,
    };
    driver.configure(vec![protect]).unwrap();
    driver.apply(Command::DecideStep { run, step: 0, approved: true }).unwrap();
    driver.pass(60_000);
    assert_eq!((work(&mut driver), nodes(&driver).len(), desired(&driver)), (Vec::new(), 2, 2));
}

#[test]
fn a_run_may_go_on_after_a_failed_launch_but_the_machine_is_not_set_up() {
    let add = Step { on_failure: OnFailure::Continue, ..step("add", Target::Cluster, |_| ()) };
    let (mut driver, run) = execute(vec![add, step("tidy", Target::Cluster, |_| ())]);
    driver.carry_out(open(&driver)[0].0, EndingResult::Failed);
    let states: Vec<_> = driver.state.run(run).unwrap().steps.iter().map(|step| step.state).collect();
    assert_eq!(states, [StepState::Failed, StepState::Skipped, StepState::Skipped, StepState::Running]);
}

#[test]
fn the_actions_of_a_policy_need_no_values() {
    let mut driver = driver();
    let version = Parameter { name: "version".to_string(), required: true, ..Parameter::default() };
    let asking = Spec::Action(Arc::new(command(|action| action.parameters = vec![version])));
    driver.put("asking", asking.clone());
    driver.put("other", deploy(&["asking"]));
    assert_eq!(
        driver.refused("web", policy(|policy| policy.deploy = name("other"))).fields[0].pointer,
        "/deploy"
    );
    driver.put("web", policy(|_| ()));
    assert!(driver.refused("tidy", asking).message.starts_with("scaling-policy `web` could no longer run"));
}

#[test]
fn a_node_that_fails_to_come_up_is_removed_and_tried_again_with_pauses() {
    let mut driver = driver();
    driver.put("web", policy(|_| ()));
    driver.pass(1_000);
    let (task, ..) = open(&driver)[0].clone();
    driver.begin(task);
    let requested = MachineReport::Requested { token: "t".to_string() };
    assert!(driver.report(task, Progress::Machine(requested)));
    driver.finish(task, EndingResult::Failed);
    let failure = driver.state.scaling(&name("web")).unwrap().failure.clone().unwrap();
    assert_eq!(
        (failure.run, failure.reason.as_str()),
        (Some(RunId(1)), "start a simulated host: exit code 1")
    );
    driver.pass(1_000);
    let done = work(&mut driver);
    assert_eq!(done, ["web-1: delete the node and its machine"]);
    assert_eq!(driver.state.machines().count(), 0);
    driver.pass(20_000);
    assert!(open(&driver).is_empty(), "it waits");
    driver.pass(15_000);
    assert_eq!(work(&mut driver).len(), 3);
    let row = driver.state.scaling(&name("web")).unwrap();
    assert_eq!((row.failures, &row.failure), (0, &None));
}

#[test]
fn runs_that_people_start_together_never_exceed_the_bounds() {
    let mut driver = driver();
    driver.put("web", policy(|policy| (policy.min, policy.max) = (0, 2)));
    run_by_hand(&mut driver, "add").unwrap();
    run_by_hand(&mut driver, "add").unwrap();
    let refused = run_by_hand(&mut driver, "add").unwrap_err();
    assert_eq!(refused.kind, RejectionKind::Conflict);
    assert!(refused.message.contains("`web` allows 2"), "{}", refused.message);
    work(&mut driver);
    driver.put("web", policy(|policy| (policy.min, policy.max) = (1, 2)));
    run_by_hand(&mut driver, "drop").unwrap();
    let refused = run_by_hand(&mut driver, "drop").unwrap_err();
    assert!(refused.message.contains("at least 1"), "{}", refused.message);
    work(&mut driver);
    driver.pass(60_000);
    assert_eq!(nodes(&driver), ["web-2"], "it is not replaced, because a person has removed it");
}

#[test]
fn nodes_with_machines_are_deleted_with_them_and_protected_ones_never() {
    let mut driver = driver();
    driver.put("web", policy(|policy| policy.min = 2));
    driver.pass(1_000);
    work(&mut driver);
    let refused = driver.try_delete(Kind::Node, "web-1").unwrap_err();
    assert!(refused.message.contains("remove-node"), "{}", refused.message);
    let labels = [("protected".to_string(), "true".to_string())].into();
    let spec = driver.state.object(Kind::Node, &name("web-1")).unwrap().spec.clone();
    let change = rscaler_command::Change::Put {
        name: name("web-1"),
        spec,
        labels,
        description: String::new(),
        expect: rscaler_command::Expect::Any,
    };
    driver.configure(vec![change]).unwrap();
    driver.put("web", policy(|policy| policy.min = 0));
    load(&mut driver, 200, 0.0);
    work(&mut driver);
    load(&mut driver, 200, 0.0);
    assert_eq!(nodes(&driver), ["web-1"]);
}

#[test]
fn a_machine_that_is_gone_is_replaced() {
    let mut driver = driver();
    driver.put("web", policy(|policy| policy.min = 2));
    driver.pass(1_000);
    work(&mut driver);
    let seen = MachineSeen {
        node: name("web-1"),
        instance: "i-web-1".to_string(),
        state: MachineState::Gone,
        reason: "spot interruption".to_string(),
    };
    driver.put("muted", window(WindowScope::Node(name("web-1")), 0, 3600));
    driver.apply(Command::SeeMachines(vec![seen.clone()])).unwrap();
    driver.apply(Command::SeeMachines(vec![seen])).unwrap();
    assert_eq!(nodes(&driver), ["web-2"]);
    driver.pass(1_000);
    work(&mut driver);
    assert_eq!(nodes(&driver), ["web-1", "web-2"]);
}

#[test]
fn all_machines_are_renewed_one_after_the_other_while_the_cluster_keeps_its_size() {
    let mut driver = serving(3, |_| ());
    // No machine has samples for its rule.
    driver.put("web", policy(|policy| policy.min = 3));
    let before: Vec<Timestamp> = driver.state.machines().map(|(_, machine)| machine.created).collect();
    driver.pass(5_000);
    driver.apply(Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch: 1 } }).unwrap();
    for _ in 0..40 {
        let size = driver.state.size_of(&name("web"));
        assert!(size.serving + size.replaced >= 3, "{size:?}");
        assert!(size.serving + size.replaced + size.coming <= 4, "{size:?}");
        if let Some((task, ..)) = open(&driver).first().cloned() {
            let _ = task;
            work(&mut driver);
        }
        driver.pass(1_000);
    }
    assert_eq!(nodes(&driver).len(), 3);
    assert!(driver.state.machines().all(|(_, machine)| !before.contains(&machine.created)));
    assert!(driver.state.scaling(&name("web")).unwrap().renewal.is_none());
}

#[test]
fn a_renewal_that_is_undone_replaces_only_the_machines_that_it_has_made() {
    let mut driver = serving(3, |_| ());
    let created = |driver: &Driver| -> Vec<Timestamp> {
        driver.state.machines().map(|(_, machine)| machine.created).collect()
    };
    let before = created(&driver);
    driver.pass(5_000);
    let change = |change| Command::Renew { cluster: name("web"), change };
    driver.apply(change(RenewalChange::Start { batch: 1 })).unwrap();
    while created(&driver).iter().filter(|at| before.contains(at)).count() == 3 {
        driver.pass(1_000);
        let next = open(&driver).remove(0);
        do_task(&mut driver, &next);
    }
    let renewed = [driver.state.machine(&name("web-4")).unwrap().created];
    driver.apply(change(RenewalChange::Undo)).unwrap();
    for _ in 0..20 {
        driver.pass(1_000);
        work(&mut driver);
    }
    let after = created(&driver);
    assert_eq!(after.len(), 3);
    assert!(!after.iter().any(|at| renewed.contains(at)), "{renewed:?} {after:?}");
    assert_eq!(after.iter().filter(|at| before.contains(at)).count(), 3 - renewed.len());
    assert!(driver.state.scaling(&name("web")).unwrap().renewal.is_none());

    // Machines that are on their way when it is undone leave again, and the old ones stay.
    driver.pass(5_000);
    driver.apply(change(RenewalChange::Start { batch: 3 })).unwrap();
    driver.pass(1_000);
    assert_eq!(driver.state.size_of(&name("web")).coming, 3);
    driver.apply(change(RenewalChange::Undo)).unwrap();
    for _ in 0..20 {
        work(&mut driver);
        driver.pass(1_000);
    }
    assert_eq!(created(&driver), after);
}

#[test]
fn a_schedule_is_applied_once_and_sets_the_bounds() {
    let mut driver = driver();
    driver.put(
        "web",
        policy(|policy| {
            policy.min = 0;
            policy.rules = vec![ScalingRule::Schedule {
                cron: "0 7 * * *".to_string(),
                time_zone: "UTC".to_string(),
                min: Some(2),
                max: None,
                desired: None,
            }];
        }),
    );
    let at = driver.state.clock().wall + secs(5);
    let time = Command::ScheduleScaling { cluster: name("web"), version: 1, rule: 0, at };
    driver.pass(10_000);
    driver.apply(time.clone()).unwrap();
    assert_eq!(desired(&driver), 2);
    work(&mut driver);
    driver.apply(time).unwrap();
    assert_eq!(nodes(&driver).len(), 2);
}

#[test]
fn a_dry_run_only_records_what_it_would_do() {
    let mut driver = driver();
    driver.put("web01", node("web"));
    driver.put("web", policy(|policy| policy.dry_run = true));
    driver.pass(61_000);
    load(&mut driver, 10, 9.0);
    let row = driver.state.scaling(&name("web")).unwrap();
    assert_eq!((row.decisions.len(), row.desired, row.decisions[0].to), (1, 1, 5));
    assert!(open(&driver).is_empty());
}

pub(crate) fn set_desired(driver: &mut Driver, nodes: u32) {
    driver.apply(Command::SetDesired { cluster: name("web"), nodes }).unwrap();
}

#[test]
fn nodes_in_service_stay_while_others_are_on_their_way() {
    let mut driver = driver();
    driver.put("web", policy(|policy| policy.min = 2));
    driver.pass(1_000);
    work(&mut driver);
    set_desired(&mut driver, 5);
    driver.pass(1_000);
    assert_eq!(driver.state.size_of(&name("web")).coming, 3);
    set_desired(&mut driver, 2);
    for _ in 0..20 {
        assert!(driver.state.size_of(&name("web")).serving >= 2);
        if let Some((task, what, node)) = open(&driver).first().cloned() {
            assert!(
                !what.contains("out of service") || driver.state.size_of(&name("web")).serving >= 2,
                "{node}"
            );
            let _ = task;
            work(&mut driver);
        }
        driver.pass(1_000);
    }
    assert_eq!((desired(&driver), nodes(&driver).len()), (2, 2));
}

#[test]
fn a_failed_deployment_of_a_person_is_not_repeated_and_a_successful_one_stays() {
    let mut driver = driver();
    driver.put("web", policy(|policy| policy.min = 1));
    driver.pass(1_000);
    work(&mut driver);
    run_by_hand(&mut driver, "add").unwrap();
    let (task, ..) = open(&driver)[0].clone();
    driver.begin(task);
    driver.finish(task, EndingResult::Failed);
    driver.pass(60_000);
    assert!(open(&driver).is_empty());
    run_by_hand(&mut driver, "add").unwrap();
    work(&mut driver);
    driver.pass(60_000);
    assert_eq!((desired(&driver), nodes(&driver).len()), (2, 2));
}

#[test]
fn a_policy_can_be_renamed_and_scaling_goes_on() {
    let mut driver = driver();
    driver.put("web", policy(|_| ()));
    driver.pass(1_000);
    work(&mut driver);
    let put = rscaler_command::Change::Put {
        name: name("another"),
        spec: policy(|_| ()),
        labels: Default::default(),
        description: String::new(),
        expect: rscaler_command::Expect::Any,
    };
    let kind = Kind::ScalingPolicy;
    let delete =
        rscaler_command::Change::Delete { kind, name: name("web"), expect: rscaler_command::Expect::Any };
    driver.configure(vec![put, delete]).unwrap();
    driver.restart();
    driver.pass(61_000);
    load(&mut driver, 10, 6.0);
    assert_eq!(desired(&driver), 3);
}

#[test]
fn protected_machines_are_neither_replaced_nor_renewed() {
    let mut driver = driver();
    driver.put("web", policy(|policy| policy.min = 1));
    driver.pass(1_000);
    work(&mut driver);
    let spec = driver.state.object(Kind::Node, &name("web-1")).unwrap().spec.clone();
    let change = rscaler_command::Change::Put {
        name: name("web-1"),
        spec,
        labels: [("protected".to_string(), "true".to_string())].into(),
        description: String::new(),
        expect: rscaler_command::Expect::Any,
    };
    driver.configure(vec![change]).unwrap();
    let seen = MachineSeen {
        node: name("web-1"),
        instance: "i-web-1".to_string(),
        state: MachineState::Impaired,
        reason: "a failed check".to_string(),
    };
    driver.apply(Command::SeeMachines(vec![seen])).unwrap();
    driver.pass(5_000);
    driver.apply(Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch: 1 } }).unwrap();
    driver.pass(5_000);
    assert!(open(&driver).is_empty());
    assert!(driver.state.scaling(&name("web")).unwrap().renewal.is_none());
}

#[test]
fn a_dry_run_records_a_decision_once() {
    let mut driver = driver();
    driver.put("web01", node("web"));
    driver.put("web", policy(|policy| (policy.dry_run, policy.min) = (true, 2)));
    for _ in 0..30 {
        driver.pass(1_000);
    }
    let row = driver.state.scaling(&name("web")).unwrap();
    assert_eq!((row.decisions.len(), row.desired), (1, 1));
}

#[test]
fn the_size_and_the_load_of_a_cluster_are_known_after_its_nodes_are_gone() {
    let mut driver = driver();
    driver.put("web", policy(|_| ()));
    driver.pass(1_000);
    work(&mut driver);
    load(&mut driver, 10, 6.0);
    work(&mut driver);
    load(&mut driver, 130, 0.5);
    work(&mut driver);
    assert_eq!(nodes(&driver).len(), 1);
    let recorded = |driver: &Driver, instance| {
        let place = scaling_place(&name("web"));
        let series = driver.state.series();
        let key = KeyRef {
            counter: SCALING_COUNTER,
            node: &place,
            target_labels: None,
            own_labels: Some(instance),
        };
        let id = series.id(key)?;
        let mut values: Vec<f64> =
            series.window(id, 0, i64::MAX).into_iter().map(|(_, value)| value).collect();
        values.dedup();
        Some(values)
    };
    assert_eq!(recorded(&driver, ACTUAL), Some(vec![1.0, 3.0, 1.0]));
    assert_eq!(recorded(&driver, DESIRED), Some(vec![3.0, 1.0]));
    assert_eq!(recorded(&driver, "avg(load1)"), Some(vec![6.0, 0.5]));
    driver.restart();
    driver.try_delete(Kind::ScalingPolicy, "web").unwrap();
    assert!(recorded(&driver, ACTUAL).is_some(), "another policy can be tested with it");
}

/// A cluster with this many machines in service, and without rules.
pub(crate) fn serving(machines: u32, change: impl FnOnce(&mut ScalingPolicy)) -> Driver {
    let mut driver = driver();
    driver.put(
        "web",
        policy(|policy| {
            (policy.min, policy.max, policy.rules) = (machines, 20, Vec::new());
            change(policy);
        }),
    );
    settle(&mut driver, 1);
    driver
}

pub(crate) fn settle(driver: &mut Driver, seconds: u32) {
    for _ in 0..seconds {
        driver.pass(1_000);
        work(driver);
    }
}

fn marked(driver: &Driver) -> Vec<&str> {
    let marked = driver.state.machines().filter(|(_, machine)| machine.replace.is_some());
    marked.map(|(node, _)| node.as_str()).collect()
}

/// Reports the result of a check on a node.
pub(crate) fn check(driver: &mut Driver, node: &str, failure: Option<FailureKind>) {
    let report = CheckReport {
        counter: name("load1"),
        at: driver.state.clock().wall,
        failures: u32::from(failure.is_some()),
        failure: failure.map(|kind| (kind, "no answer".to_string())),
        output: None,
        facts: Default::default(),
    };
    let epoch = driver.state.assignment(&name(node)).unwrap().epoch;
    driver.apply(Command::Checks(CheckBatch { node: name(node), epoch, reports: vec![report] })).unwrap();
}

pub(crate) fn run_by_hand(driver: &mut Driver, action: &str) -> Result<RunId, rscaler_command::Rejection> {
    let scope = Scope { cluster: Some(name("web")), node: None };
    let what = rscaler_command::What::Named(name(action));
    let step = rscaler_command::StartStep {
        what,
        target: Target::Cluster,
        on_failure: OnFailure::Stop,
        with: Default::default(),
    };
    driver.start_as(&Actor::User(name("ada")), scope, vec![step])
}

#[test]
fn a_quarter_of_impaired_machines_is_replaced_at_once_and_none_that_recovers() {
    let mut driver = serving(8, |_| ());
    let all = nodes(&driver);
    let see = |state| {
        let seen = |node: &String| MachineSeen {
            node: name(node),
            instance: format!("i-{node}"),
            state,
            reason: String::new(),
        };
        Command::SeeMachines(all.iter().map(seen).collect())
    };
    driver.apply(see(MachineState::Impaired)).unwrap();
    driver.pass(5_000);
    assert_eq!(marked(&driver), ["web-1", "web-2"]);
    assert_eq!(open(&driver).len(), 2);
    driver.apply(see(MachineState::Recovered)).unwrap();
    assert_eq!(marked(&driver), ["web-10", "web-9"]);
    settle(&mut driver, 5);
    assert_eq!(nodes(&driver), all);
}

#[test]
fn an_unreachable_machine_is_replaced_unless_the_control_plane_reaches_none() {
    let mut driver = serving(3, |_| ());
    for node in nodes(&driver) {
        check(&mut driver, &node, Some(FailureKind::Unreachable));
    }
    driver.pass(120_000);
    assert!(marked(&driver).is_empty());
    check(&mut driver, "web-3", Some(FailureKind::Partly));
    driver.pass(40_000);
    assert!(marked(&driver).is_empty(), "the others get time to answer, too");
    driver.pass(22_000);
    assert_eq!(marked(&driver), ["web-1"], "one after the other");
    check(&mut driver, "web-2", None);
    settle(&mut driver, 35);
    assert_eq!(nodes(&driver), ["web-2", "web-3", "web-4"]);
}

#[test]
fn a_renewal_keeps_the_old_machine_until_the_new_one_has_warmed_up_and_works() {
    let mut driver = serving(1, |policy| (policy.warm_up, policy.replace_unreachable) = (secs(30), None));
    driver.apply(Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch: 1 } }).unwrap();
    settle(&mut driver, 20);
    assert_eq!(nodes(&driver), ["web-1", "web-2"]);
    check(&mut driver, "web-2", Some(FailureKind::Unreachable));
    settle(&mut driver, 60);
    assert_eq!(driver.state.renewal_waits_for(&name("web")), Some(&name("web-2")));
    assert_eq!(nodes(&driver), ["web-1", "web-2"]);
    driver.apply(Command::Renew { cluster: name("web"), change: RenewalChange::Pause }).unwrap();
    check(&mut driver, "web-2", None);
    settle(&mut driver, 2);
    assert_eq!(nodes(&driver), ["web-1", "web-2"], "it is paused");
    driver.apply(Command::Renew { cluster: name("web"), change: RenewalChange::Resume }).unwrap();
    settle(&mut driver, 2);
    assert_eq!(nodes(&driver), ["web-2"]);
}

#[test]
fn a_cancelled_renewal_keeps_the_old_machines() {
    for seconds in [0, 5] {
        let mut driver = serving(3, |policy| policy.warm_up = secs(30));
        let change = |change| Command::Renew { cluster: name("web"), change };
        driver.apply(change(RenewalChange::Start { batch: 2 })).unwrap();
        assert_eq!(open(&driver).len(), 2);
        settle(&mut driver, seconds);
        driver.apply(change(RenewalChange::Cancel)).unwrap();
        settle(&mut driver, 5);
        assert_eq!(nodes(&driver), ["web-1", "web-2", "web-3"], "after {seconds} s");
    }
}

#[test]
fn the_last_node_in_service_stays_although_another_is_on_its_way() {
    let mut driver = serving(1, |_| ());
    set_desired(&mut driver, 2);
    let refused = run_by_hand(&mut driver, "drop").unwrap_err();
    assert!(refused.message.contains("at least 1 hosts in service"), "{}", refused.message);
}

#[test]
fn machines_that_cannot_be_deleted_count_towards_the_maximum() {
    let mut driver = serving(0, |policy| policy.max = 2);
    set_desired(&mut driver, 1);
    for _ in 0..600 {
        for (task, what, node) in open(&driver) {
            driver.begin(task);
            if what.starts_with("start") {
                driver.report(task, Progress::Machine(MachineReport::Requested { token: node }));
            }
            driver.finish(task, EndingResult::Failed);
        }
        driver.pass(1_000);
    }
    assert_eq!(driver.state.machines().count(), 2);
    let failure = driver.state.scaling(&name("web")).unwrap().failure.clone().unwrap();
    assert!(failure.reason.contains("2 of them could not be deleted"), "{failure:?}");
}

#[test]
fn a_node_that_people_add_pushes_out_no_machine() {
    let mut driver = serving(2, |_| ());
    driver.put("own", node("web"));
    settle(&mut driver, 3);
    assert_eq!(nodes(&driver), ["own", "web-1", "web-2"]);
    driver.try_delete(Kind::Node, "own").unwrap();
    settle(&mut driver, 3);
    assert_eq!(nodes(&driver), ["web-1", "web-2"]);
}

#[test]
fn the_bounds_of_a_schedule_stay_if_other_rules_change() {
    let cron = "0 7 * * *".to_string();
    let time_zone = "UTC".to_string();
    let schedule = ScalingRule::Schedule { cron, time_zone, min: Some(4), max: None, desired: None };
    let mut driver = serving(1, |policy| policy.rules.push(schedule.clone()));
    let at = driver.state.clock().wall;
    driver.apply(Command::ScheduleScaling { cluster: name("web"), version: 1, rule: 0, at }).unwrap();
    driver.pass(5_000);
    driver.put("web", policy(|policy| policy.rules.push(schedule)));
    let row = driver.state.scaling(&name("web")).unwrap();
    assert_eq!((row.min, row.scheduled[1]), (Some(4), Some(at)));
    let cron = "0 7 * * *".to_string();
    let time_zone = "UTC".to_string();
    let raised = ScalingRule::Schedule { cron, time_zone, min: Some(5), max: None, desired: None };
    driver.put("web", policy(|policy| policy.rules.push(raised)));
    assert_eq!(driver.state.scaling(&name("web")).unwrap().min, Some(5));
    driver.put("web", policy(|_| ()));
    assert_eq!(driver.state.scaling(&name("web")).unwrap().min, None);
}

#[test]
fn the_node_that_leaves_is_chosen_as_the_action_says() {
    let mut driver = serving(1, |_| ());
    // In the end, they are 70, 50, 10 and 0 minutes old.
    for (minutes, machines) in [(20, 2), (40, 3), (10, 4)] {
        driver.pass(minutes * 60_000);
        set_desired(&mut driver, machines);
        work(&mut driver);
    }
    let at = driver.state.clock().wall.0 / 1000 - BEGIN;
    driver.push(&[("web-1", at, 2.0), ("web-2", at, 2.0), ("web-3", at, 1.0), ("web-4", at, 2.0)]);
    let ways = [Choose::Oldest, Choose::BillingHour, Choose::Lowest(name("load1")), Choose::Newest];
    let chosen =
        ways.map(|choose| driver.state.choose_leaving(&name("web"), Some(&choose), &[]).unwrap().to_string());
    assert_eq!(chosen, ["web-1", "web-2", "web-3", "web-4"]);
}

#[test]
fn a_machine_is_replaced_only_if_a_second_peer_gets_no_answer_either() {
    use rscaler_command::opinions::{Opinion, Route};
    // A peer whose login is refused has no opinion.
    for (second, is_replaced) in
        [(Some(Opinion::Reaches), false), (None, false), (Some(Opinion::Fails), true)]
    {
        let mut driver = serving(2, |_| ());
        driver.admit(2);
        driver.open(2, 2);
        check(&mut driver, "web-2", None);
        check(&mut driver, "web-1", Some(FailureKind::Unreachable));
        driver.pass(90_000);
        assert!(marked(&driver).is_empty());
        let collector = driver.state.assignment(&name("web-1")).unwrap().peer;
        let (peer, _) = driver.state.sessions().find(|(peer, _)| *peer != collector).unwrap();
        let opinions = vec![(Route::login(&name("web-1")), second)];
        driver.apply(Command::NoteOpinions { peer, opinions }).unwrap();
        driver.pass(2_000);
        assert_eq!(marked(&driver) == ["web-1"], is_replaced, "{second:?}");
    }
}

#[test]
fn neither_shrinking_nor_a_second_renewal_trades_good_machines_for_broken_ones() {
    let mut driver = serving(1, |policy| (policy.warm_up, policy.replace_unreachable) = (secs(30), None));
    set_desired(&mut driver, 3);
    settle(&mut driver, 1);
    let start = Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch: 2 } };
    driver.apply(start.clone()).unwrap();
    settle(&mut driver, 1);
    for node in ["web-4", "web-5"] {
        check(&mut driver, node, Some(FailureKind::Unreachable));
    }
    assert_eq!(driver.apply(start).unwrap_err().kind, RejectionKind::Conflict);
    set_desired(&mut driver, 2);
    settle(&mut driver, 60);
    assert_eq!(nodes(&driver), ["web-1", "web-2", "web-3", "web-5"]);
}

#[test]
fn a_renewal_waits_until_a_new_machine_has_samples_for_the_rules() {
    let mut driver = serving(1, |_| ());
    driver.put("web", policy(|_| ()));
    load(&mut driver, 10, 1.0);
    driver.apply(Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch: 1 } }).unwrap();
    settle(&mut driver, 20);
    assert_eq!(nodes(&driver), ["web-1", "web-2"]);
    load(&mut driver, 10, 1.0);
    work(&mut driver);
    assert_eq!(nodes(&driver), ["web-2"]);
}

#[test]
fn a_person_need_not_wait_for_the_next_try() {
    let mut driver = serving(0, |_| ());
    set_desired(&mut driver, 1);
    driver.carry_out(open(&driver)[0].0, EndingResult::Failed);
    driver.pass(2_000);
    assert!(open(&driver).is_empty());
    set_desired(&mut driver, 1);
    assert_eq!(open(&driver).len(), 1);
}

#[test]
fn only_the_time_since_the_last_answer_counts_as_unreachable() {
    let mut driver = serving(1, |_| ());
    for _ in 0..3 {
        driver.pass(50_000);
        check(&mut driver, "web-1", Some(FailureKind::Authentication));
    }
    check(&mut driver, "web-1", Some(FailureKind::Unreachable));
    driver.pass(50_000);
    assert!(marked(&driver).is_empty());
    driver.pass(12_000);
    assert_eq!(marked(&driver), ["web-1"]);
}

#[test]
fn editing_the_weekend_does_not_change_the_bound_of_a_weekday() {
    let rules = |weekend| {
        [("0 0 * * 6", weekend), ("0 0 * * 1", 10)].map(|(cron, max)| ScalingRule::Schedule {
            cron: cron.to_string(),
            time_zone: "UTC".to_string(),
            min: None,
            max: Some(max),
            desired: None,
        })
    };
    let mut driver = serving(1, |policy| policy.rules = rules(10).into());
    let at = driver.state.clock().wall;
    driver.apply(Command::ScheduleScaling { cluster: name("web"), version: 1, rule: 1, at }).unwrap();
    driver.put("web", policy(|policy| policy.rules = rules(3).into()));
    assert_eq!(driver.state.scaling(&name("web")).unwrap().max, Some(10));
}
