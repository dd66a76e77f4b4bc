//! Zones, markets and load balancers of machines.
#![allow(clippy::unwrap_used)]
use std::collections::BTreeMap;
use std::sync::Arc;

use super::scaling_test::policy;
use crate::testing::*;
use rscaler_command::{Command, EndingResult, MachineSeen, MachineState, Progress, RenewalChange};
use rscaler_model::*;

/// The cluster `web` with an EC2 profile, and a peer that does at once what it is asked to do.
struct World {
    driver: Driver,
    profile: Ec2Profile,
    /// Whether the peer behaves like one of an earlier release.
    is_old: bool,
    /// Whether EC2 tells the zones of subnets.
    tells_zones: bool,
    /// What EC2 answers to an order; `None` if it makes the machine.
    miss: fn(&MachineChoice) -> Option<OrderMiss>,
    /// The subnet in which machines never come up.
    broken: &'static str,
    /// The zone in which machines can't be deleted.
    undeletable: &'static str,
    /// All orders, such as `small (spot) in subnet-a1`.
    orders: Vec<String>,
}

/// `subnet-a1` and `subnet-a2` are in zone `a`.
fn zone(subnet: &str) -> String {
    subnet["subnet-".len()..][..1].to_string()
}

impl World {
    fn new(subnets: &[&str], change: impl FnOnce(&mut Ec2Profile)) -> World {
        World::at_level(level::FEATURE_LEVEL, subnets, change)
    }

    fn at_level(level: u16, subnets: &[&str], change: impl FnOnce(&mut Ec2Profile)) -> World {
        let mut driver = Driver::at_level(level, 0);
        driver.admit(1);
        let work = ["ssh".to_string(), Capabilities::EC2.to_string()].into();
        driver.open_with(1, 1, Capabilities { work, tasks_max: 64, version: "0".to_string() });
        driver.fleet(&[]);
        let mut profile = Ec2Profile {
            launch_template: None,
            launch_template_version: None,
            instance_types: vec!["small".to_string(), "large".to_string()],
            subnets: subnets.iter().map(|subnet| format!("subnet-{subnet}")).collect(),
            user_data: None,
            spot: false,
            load_balancers: vec!["old".to_string()],
            target_groups: Vec::new(),
            credentials: None,
            options: Ec2Options::default(),
            ..rscaler_model::testing::ec2_profile_with_options()
        };
        change(&mut profile);
        driver.put("web", Spec::Ec2Profile(Box::new(profile.clone())));
        let deploy = command(|action| {
            action.kind = ActionKind::DeployNode(DeployNodeAction {
                source: MachineSource::Ec2(name("web")),
                ssh_profile: name("ops"),
                jvms: Vec::new(),
                labels: Default::default(),
                steps: Vec::new(),
                part: DeployPart::Launch,
                pool_host: None,
            });
        });
        driver.put("add", Spec::Action(Arc::new(deploy)));
        let remove = command(|action| {
            let choose = Choose::Oldest;
            let part = RemovePart::LeaveService;
            action.kind =
                ActionKind::RemoveNode(RemoveNodeAction { choose, steps: Vec::new(), part, source: None });
            action.timeout = secs(60);
        });
        driver.put("drop", Spec::Action(Arc::new(remove)));
        let policy = policy(|policy| {
            (policy.min, policy.max, policy.rules, policy.remove) = (0, 20, Vec::new(), Some(name("drop")));
        });
        driver.put("web", policy);
        let orders = Vec::new();
        World {
            driver,
            profile,
            is_old: false,
            tells_zones: true,
            miss: |_| None,
            broken: "",
            undeletable: "",
            orders,
        }
    }

    /// The tasks that wait for the peer, each with its node and its action.
    fn open(&self) -> Vec<(u64, Name, Arc<Action>)> {
        let state = &self.driver.state;
        let tasks = state.open_tasks().filter(|task| task.state == TaskState::Assigned);
        tasks.map(|task| (task.id.0, task.node.clone().unwrap(), state.action_of(task.id).unwrap())).collect()
    }

    fn report(&mut self, task: u64, report: MachineReport) {
        assert!(self.driver.report(task, Progress::Machine(report)));
    }

    fn order(&mut self, task: u64, node: &Name, missed: Option<OrderMiss>) -> MachineChoice {
        let token = format!("t-{}", self.driver.index);
        if self.is_old {
            self.report(task, MachineReport::Requested { token });
            return MachineChoice {
                subnet: self.profile.subnets.first().cloned(),
                ..MachineChoice::default()
            };
        }
        let zones = if self.tells_zones {
            self.profile.subnets.iter().map(|subnet| (subnet.clone(), zone(subnet))).collect()
        } else {
            BTreeMap::new()
        };
        self.report(task, MachineReport::Ordering { token, zones, missed });
        let choice = self.driver.state.machine_facts(node).unwrap().choice.clone().unwrap();
        self.orders.push(choice.to_string());
        choice
    }

    /// Does all that is asked for now. All orders are stored before the first one is answered.
    fn turn(&mut self) {
        let mut tasks = Vec::new();
        for (task, node, action) in self.open() {
            if self.driver.task(task).cancel_requested {
                self.driver.finish(task, EndingResult::Cancelled);
                continue;
            }
            self.driver.begin(task);
            let launches =
                matches!(&action.kind, ActionKind::DeployNode(deploy) if deploy.part == DeployPart::Launch);
            tasks.push((task, launches.then(|| self.order(task, &node, None)), node, action));
        }
        for (task, choice, node, action) in tasks {
            let has_worked = match (choice, &action.kind) {
                (Some(choice), _) => self.launch(task, &node, choice),
                (_, ActionKind::RemoveNode(remove)) if remove.part == RemovePart::LeaveService => true,
                (_, ActionKind::RemoveNode(_)) => {
                    let is_deleted =
                        self.driver.state.machine(&node).unwrap().zone() != Some(self.undeletable);
                    is_deleted && self.driver.report(task, Progress::Machine(MachineReport::Gone))
                }
                _ => self
                    .driver
                    .report(task, Progress::Machine(MachineReport::Reached(MachineStage::InService))),
            };
            self.driver.finish(task, if has_worked { EndingResult::Succeeded } else { EndingResult::Failed });
        }
    }

    fn launch(&mut self, task: u64, node: &Name, mut choice: MachineChoice) -> bool {
        while let Some(miss) = (self.miss)(&choice) {
            choice = self.order(task, node, Some(miss));
            if self.driver.state.machine_facts(node).unwrap().rounds > 0 {
                return false;
            }
        }
        let subnet = choice.subnet.unwrap();
        let details = format!("small, {}{}", zone(&subnet), if choice.spot { ", spot" } else { "" });
        self.report(task, MachineReport::Made { instance: format!("i-{task}"), details });
        self.report(task, MachineReport::Started { hostname: format!("{node}.example"), port: None });
        subnet != self.broken
    }

    /// Works for so many seconds.
    fn work(&mut self, seconds: u32) {
        for _ in 0..seconds {
            self.turn();
            self.driver.pass(1000);
        }
    }

    fn want(&mut self, nodes: u32) {
        self.driver.apply(Command::SetDesired { cluster: name("web"), nodes }).unwrap();
    }

    fn scale(&mut self, nodes: u32) {
        self.want(nodes);
        self.work(5);
    }

    fn renew(&mut self, batch: u32, seconds: u32) {
        self.driver
            .apply(Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch } })
            .unwrap();
        self.work(seconds);
        assert_eq!(self.driver.state.scaling(&name("web")).unwrap().renewal, None);
    }

    /// How many machines are in service in each zone and market, such as `2 a, 1 b spot`.
    fn spread(&self) -> String {
        let mut counts = BTreeMap::<_, u32>::new();
        for (_, machine) in
            self.driver.state.machines().filter(|(_, machine)| machine.stage == MachineStage::InService)
        {
            *counts.entry(machine.details["small, ".len()..].replace(',', "")).or_default() += 1;
        }
        counts.iter().map(|(place, count)| format!("{count} {place}")).collect::<Vec<_>>().join(", ")
    }

    fn see(&mut self, nodes: &[&str], state: MachineState, reason: &str) {
        let seen = nodes.iter().map(|node| {
            let instance = self.machine(node).instance.clone().unwrap();
            MachineSeen { node: name(node), instance, state, reason: reason.to_string() }
        });
        self.driver.apply(Command::SeeMachines(seen.collect())).unwrap();
    }

    fn machine(&self, node: &str) -> &Machine {
        self.driver.state.machine(&name(node)).unwrap()
    }

    fn replaced(&self) -> Vec<&str> {
        let marked = self
            .driver
            .state
            .machines()
            .filter(|(_, machine)| machine.replace == Some(ReplaceReason::Unhealthy));
        marked.map(|(node, _)| node.as_str()).collect()
    }
}

#[test]
fn zones_stay_even_when_many_come_at_once_and_when_they_are_renewed_or_leave() {
    let mut world = World::new(&["a1", "a2", "b1"], |_| ());
    world.scale(8);
    assert_eq!(world.spread(), "4 a, 4 b");
    assert_eq!(world.orders.iter().filter(|order| order.ends_with("a2")).count(), 2, "{:?}", world.orders);
    world.driver.restart();
    for batch in [1, 3] {
        world.renew(batch, 60);
        assert_eq!(world.spread(), "4 a, 4 b", "{batch} at a time");
    }
    world.scale(2);
    assert_eq!(world.spread(), "1 a, 1 b");
}

#[test]
fn the_facts_of_machines_join_their_rows_once_all_peers_know_tags() {
    let facts = |state: &crate::State| -> Vec<_> {
        state.machines().map(|(node, _)| Arc::clone(state.machine_facts(node).unwrap())).collect()
    };
    let old_rows =
        |state: &crate::State| (1..=8).filter_map(|n| state.row(format!("mweb-{n}").as_bytes())).count();
    let mut world = World::at_level(level::TAGS - 1, &["a1", "b1"], |_| ());
    world.scale(4);
    let before = facts(&world.driver.state);
    world.driver.restart();
    world.driver.use_level();
    for left in [4, 1, 0] {
        world.driver.restart();
        assert_eq!(old_rows(&world.driver.state), left);
        assert_eq!(facts(&world.driver.state), before);
        world.driver.pass(1000);
    }
    world.scale(8);
    assert_eq!(world.spread(), "4 a, 4 b");
    assert_eq!(facts(&world.driver.state)[..4], before);
    assert_eq!(old_rows(&world.driver.state), 0);
    world.scale(0);
    assert_eq!(world.driver.state.machine_facts(&name("web-1")), None);
}

#[test]
fn machines_of_an_earlier_release_count_and_keep_their_load_balancers() {
    let mut world = World::at_level(level::MACHINE_FACTS - 1, &["a1", "b1"], |_| ());
    world.is_old = true;
    world.scale(4);
    assert!(!world.driver.state.keeps_machine_facts());
    world.is_old = false;
    world.driver.use_level();
    world.scale(6);
    assert_eq!(world.spread(), "4 a, 2 b");

    let changed = Ec2Profile { load_balancers: vec!["new".to_string()], ..world.profile.clone() };
    world.driver.put("web", Spec::Ec2Profile(Box::new(changed)));
    let target = world.machine("web-1").instance.clone().unwrap();
    let registered = world.driver.state.machine_facts(&name("web-1")).unwrap().registered.clone();
    assert_eq!(
        registered,
        Some(vec![Registration { balancer: Balancer::Classic("old".to_string()), target }])
    );
    world.want(5);
    assert_eq!(world.open()[0].2.timeout, secs(60) + MachineFacts::DRAIN_MAX, "the longest delay fits in");
}

#[test]
fn the_fullest_zone_shrinks_although_the_oldest_machine_is_in_another() {
    let mut world = World::new(&["a1", "b1"], |_| ());
    world.tells_zones = false;
    world.scale(1);
    world.miss = |choice| (choice.subnet.as_deref() == Some("subnet-a1")).then_some(OrderMiss::Capacity);
    world.scale(4);
    assert_eq!(world.spread(), "1 a, 3 b");
    world.scale(2);
    assert_eq!(world.spread(), "1 a, 1 b");
}

#[test]
fn a_subnet_in_which_a_machine_has_failed_is_avoided_for_a_while() {
    let mut world = World::new(&["a1", "b1"], |_| ());
    world.broken = "subnet-a1";
    world.want(1);
    world.work(40);
    assert_eq!(world.orders, ["small in subnet-a1", "small in subnet-b1"]);
    world.scale(2);
    assert_eq!(world.spread(), "2 b");
    world.broken = "";
    world.driver.pass(120_000);
    world.scale(4);
    assert_eq!(world.spread(), "2 a, 2 b");
}

#[test]
fn a_renewal_goes_on_while_a_zone_is_down() {
    let mut world = World::new(&["a1", "a2", "b1"], |_| ());
    world.scale(4);
    world.miss = |choice| (choice.zone.as_deref() == Some("a")).then_some(OrderMiss::Zone);
    world.undeletable = "a";
    world.orders.clear();
    world.renew(1, 40);
    assert_eq!(world.spread(), "4 b");
    assert_eq!(
        world.orders.iter().filter(|order| order.contains("subnet-a")).count(),
        1,
        "{:?}",
        world.orders
    );
    assert_eq!(world.driver.state.size_of(&name("web")).stuck, 2);
}

#[test]
fn machines_that_fail_together_in_a_zone_are_replaced_in_another() {
    let mut world = World::new(&["a1", "b1"], |_| ());
    world.scale(4);
    world.see(&["web-1"], MachineState::Impaired, "its host fails");
    world.work(5);
    assert_eq!(world.spread(), "2 a, 2 b", "one is no sign of trouble in its zone");
    world.orders.clear();
    world.see(&["web-3", "web-5"], MachineState::Impaired, "its host fails");
    world.turn();
    assert_eq!(world.orders, ["small in subnet-b1"]);
}

#[test]
fn the_base_is_on_demand_and_stays_and_the_fallback_comes_after_all_spot_choices() {
    let mut world =
        World::new(&["a1", "b1"], |profile| (profile.spot, profile.options.on_demand_base) = (true, 2));
    world.scale(4);
    assert_eq!(world.spread(), "1 a, 1 a spot, 1 b, 1 b spot");
    world.renew(1, 30);
    assert_eq!(world.spread(), "1 a, 1 a spot, 1 b, 1 b spot");
    world.scale(2);
    assert_eq!(world.spread(), "1 a, 1 b", "although they are the oldest");

    for (fallback, last, spread) in
        [(false, "small (spot) in subnet-a1", ""), (true, "small in subnet-a1", "1 a")]
    {
        let mut world = World::new(&["a1", "b1"], |profile| {
            (profile.spot, profile.options.on_demand_fallback) = (true, fallback)
        });
        world.miss = |choice| choice.spot.then_some(OrderMiss::Capacity);
        world.scale(1);
        let spot = [
            "small (spot) in subnet-a1",
            "large (spot) in subnet-a1",
            "small (spot) in subnet-b1",
            "large (spot) in subnet-b1",
        ];
        assert_eq!(world.orders, [&spot[..], &[last]].concat());
        assert_eq!(world.spread(), spread);
    }
}

/// A cluster whose two machines are both taken back.
fn interrupted(level: u16) -> World {
    let mut world = World::at_level(level, &["a1"], |profile| profile.spot = true);
    world.scale(2);
    for _ in 0..2 {
        world.see(&["web-1", "web-2"], MachineState::Interrupted, "no capacity");
    }
    world
}

fn begun(world: &World) -> Vec<String> {
    let open = world.open();
    open.iter().map(|(_, node, action)| format!("{node}: {}", action.kind.content().type_name())).collect()
}

#[test]
fn interrupted_machines_are_all_replaced_at_once_and_the_last_ones_serve_meanwhile() {
    let mut world = interrupted(level::FEATURE_LEVEL);
    assert_eq!(begun(&world), ["web-3: deploy-node", "web-4: deploy-node"]);
    world.work(10);
    let machines: Vec<_> = world.driver.state.machines().map(|(node, _)| node.as_str()).collect();
    assert_eq!(machines, ["web-3", "web-4"]);
}

#[test]
fn in_an_older_log_even_the_last_interrupted_machines_are_drained_at_once() {
    assert_eq!(
        begun(&interrupted(level::ROTATION - 1)),
        ["web-1: remove-node", "web-2: remove-node", "web-3: deploy-node", "web-4: deploy-node"]
    );
}

#[test]
fn a_needless_order_is_withdrawn_but_not_in_an_older_log() {
    for (level, is_withdrawn) in [(level::FEATURE_LEVEL, true), (level::SCALING - 1, false)] {
        let mut world = World::at_level(level, &["a1"], |_| ());
        world.want(1);
        world.want(0);
        assert_eq!(world.driver.task(1).cancel_requested, is_withdrawn, "level {level}");
    }
}

#[test]
fn unhealthy_machines_are_replaced_a_quarter_at_a_time_and_not_if_all_are() {
    let mut world = World::new(&["a1"], |_| ());
    world.scale(4);
    world.see(&["web-1", "web-2", "web-3", "web-4"], MachineState::Unhealthy, "502");
    assert!(world.replaced().is_empty());
    world.see(&["web-1", "web-4"], MachineState::Healthy, "");
    world.driver.pass(10_000);
    assert_eq!(world.replaced(), ["web-2"]);
    world.see(&["web-2"], MachineState::Healthy, "");
    world.driver.pass(1000);
    assert_eq!(world.replaced(), ["web-3"]);
    world.work(30);
    let nodes: Vec<_> = world.driver.state.nodes_of(&name("web")).map(Name::as_str).collect();
    assert_eq!(nodes, ["web-1", "web-2", "web-4", "web-5"], "the machine that was tried replaces web-3");
}

#[test]
fn a_machine_that_moves_keeps_its_host_keys_and_a_lost_one_leaves_groups_that_know_its_address() {
    let mut world = World::new(&["a1"], |_| ());
    world.want(1);
    world.turn();
    let (task, node, _) = world.open().remove(0);
    world.driver.begin(task);
    let by_address =
        Registration { balancer: Balancer::TargetGroup("arn".to_string()), target: "10.0.0.5".to_string() };
    world.report(task, MachineReport::Registering(vec![by_address]));
    let since = world.driver.state.clock().wall;
    for _ in 0..2 {
        world.report(task, MachineReport::Waits(Some("not healthy".to_string())));
        world.driver.pass(1000);
    }
    let waiting = |world: &World| world.driver.state.machine_facts(&node).unwrap().waiting.clone();
    assert_eq!(waiting(&world), Some(MachineWait { reason: "not healthy".to_string(), since }));
    world.report(task, MachineReport::Reached(MachineStage::InService));
    world.driver.finish(task, EndingResult::Succeeded);
    assert_eq!(waiting(&world), None);

    let keys = vec!["ssh-ed25519 AAAA".to_string()];
    world.driver.apply(Command::SetHostKeys { node: node.clone(), keys: keys.clone() }).unwrap();
    world.see(&["web-1"], MachineState::Moved, "203.0.113.7");
    assert_eq!(world.driver.state.node(&node).unwrap().hostname, "203.0.113.7");
    assert_eq!(world.driver.state.host_keys(&node), keys);

    world.see(&["web-1"], MachineState::Gone, "terminated");
    world.driver.pass(1000);
    let removes = |(_, of, action): &(u64, Name, Arc<Action>)| {
        *of == node && matches!(action.kind, ActionKind::RemoveNode(_))
    };
    assert!(world.open().iter().any(removes));
    world.work(3);
    assert!(world.driver.state.machine_facts(&node).is_none());
}

#[test]
fn a_machine_with_termination_protection_stays_in_service_and_another_one_leaves() {
    let mut world = World::new(&["a1"], |_| ());
    world.scale(2);
    world.want(1);
    let (task, node, _) = world.open().remove(0);
    world.driver.begin(task);
    world.report(task, MachineReport::Protected);
    world.driver.finish(task, EndingResult::Failed);
    world.work(5);
    assert!(world.driver.state.is_protected(&node));
    assert_eq!(world.driver.state.machines().map(|(node, _)| node).collect::<Vec<_>>(), [&node]);
    assert_eq!(world.spread(), "1 a");
}

#[test]
fn a_removal_that_ends_before_its_steps_is_repeated_with_them() {
    let mut world = World::new(&["a1"], |_| ());
    let removal = |steps: &[&str]| {
        let steps = steps.iter().map(|step| name(step).into()).collect();
        let choose = Choose::Oldest;
        let part = RemovePart::LeaveService;
        let kind = ActionKind::RemoveNode(RemoveNodeAction { choose, steps, part, source: None });
        Spec::Action(Arc::new(command(|action| action.kind = kind)))
    };
    world.driver.put("save", Spec::Action(Arc::new(command(|_| ()))));
    world.driver.put("drop", removal(&["save"]));
    world.scale(2);
    // Ends the next task like this, and says what it was.
    let end = |world: &mut World, result: EndingResult| {
        for _ in 0..60 {
            if let Some((task, _, action)) = world.open().pop() {
                world.driver.begin(task);
                if result == EndingResult::Cancelled {
                    let run = world.driver.task(task).run;
                    world.driver.apply(Command::CancelRun(run)).unwrap();
                }
                world.driver.finish(task, result);
                return match &action.kind {
                    ActionKind::RemoveNode(remove) => format!("{:?}", remove.part),
                    _ => "save".to_string(),
                };
            }
            world.driver.pass(1000);
        }
        panic!("no task has come");
    };
    use EndingResult::{Cancelled, Failed, Succeeded};

    world.want(1);
    let ended = [Failed, Cancelled, Succeeded, Succeeded, Failed].map(|result| end(&mut world, result));
    assert_eq!(ended, ["LeaveService", "LeaveService", "LeaveService", "save", "Terminate"]);
    assert_eq!(world.driver.state.machine_facts(&name("web-1")).unwrap().unfinished, None, "they run once");
    world.work(60);
    assert_eq!(world.driver.state.machines().count(), 1);

    world.want(0);
    assert_eq!(end(&mut world, Failed), "LeaveService");
    world.driver.put("drop", removal(&[]));
    assert_eq!(end(&mut world, Failed), "Terminate");
}

#[test]
fn a_machine_that_has_ended_leaves_its_address_to_the_one_that_has_it_now() {
    let mut world = World::new(&["a1"], |_| ());
    let by_address =
        Registration { balancer: Balancer::TargetGroup("arn".to_string()), target: "10.0.0.5".to_string() };
    for nodes in 1..=2 {
        world.want(nodes);
        world.turn();
        let (task, ..) = world.open().remove(0);
        world.driver.begin(task);
        world.report(task, MachineReport::Registering(vec![by_address.clone()]));
        world.report(task, MachineReport::Reached(MachineStage::InService));
        world.driver.finish(task, EndingResult::Succeeded);
    }
    let registered = |node| world.driver.state.machine_facts(&name(node)).unwrap().registered.clone();
    assert_eq!([registered("web-1"), registered("web-2")], [Some(Vec::new()), Some(vec![by_address])]);
}
