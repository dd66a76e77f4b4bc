//! The commands that scale a cluster.

use rscaler_command::cluster_changes::ClusterChange;
use rscaler_command::plans::{Operation, Plan, PlannedChange, Premise};
use rscaler_model::balancers::{BalancerChange, BalancerChanges, BalancerId, Baseline, TellReason};

use super::*;
use crate::State;
use crate::scaling::places::Places;

/// The planner's most expensive case: cluster `web` has a health check, two balancers and this many machines in three zones,
/// and wants half of them.
pub fn shrinking_cluster(machines: usize) -> State {
    let fleet = Fleet { nodes: machines, counters: 1 };
    let mut work = Workload { driver: Driver::with_peers(3), fleet, measure: &mut |_, _, apply| apply() };
    work.build();
    work.put_policy();
    let web = name("web");
    let unhealthy = Some("up == 0".to_string());
    let targets = (0..2).map(|number| Target::Named(name(&work.node(number))));
    let balancers = targets.map(|target| crate::testing::step("balance", target, |_| ())).collect();
    let cluster = Spec::Cluster(Cluster { unhealthy, balancers, ..Cluster::default() });
    work.configure(
        "a health check and balancers",
        vec![put("balance", crate::testing::action()), put("web", cluster)],
    );
    work.apply("half the size", Command::SetDesired { cluster: web.clone(), nodes: machines as u32 / 2 })
        .unwrap();
    let mut state = std::mem::replace(&mut work.driver.state, State::new());
    let hosts: Vec<Name> = state.nodes_of(&web).cloned().collect();
    let new = hosts.iter().map(|host| (host.clone(), web.clone(), MachineSource::Demo)).collect();
    state.take_places(RunId(0), &Cause::Person(Actor::System.into()), Places { new, leaving: Vec::new() });
    for (number, host) in hosts.iter().enumerate() {
        state.change_machine(host, |machine| {
            machine.stage = MachineStage::InService;
            machine.run = None;
            machine.details = format!("small, zone-{}", number % 3);
        });
    }
    let readings = PolicyReadings {
        version: state.expressions_of(&web).unwrap().version,
        cluster: web,
        at: state.clock().wall,
        results: [(Purpose::Unhealthy, Ok(Default::default()))].into(),
        unmatched: Default::default(),
        data_statuses: Default::default(),
        without_series: Default::default(),
    };
    state.take_policy_readings(&readings).unwrap();
    state
}

impl Workload<'_> {
    pub(super) fn put_policy(&mut self) {
        let deploy = DeployNodeAction {
            source: MachineSource::Demo,
            ssh_profile: name("ops"),
            jvms: Vec::new(),
            labels: Default::default(),
            steps: Vec::new(),
            part: DeployPart::Launch,
            pool_host: None,
        };
        let deploy = command(|action| action.kind = ActionKind::DeployNode(deploy));
        let counter = name(&self.counter(0));
        let measure = ScalingMeasure {
            source: MeasureSource::Counter { counter, instance: None },
            aggregate: Aggregate::Avg,
        };
        let nodes = self.fleet.nodes as u32;
        let schedule = ScalingRule::Schedule {
            cron: "0 7 * * *".to_string(),
            time_zone: "UTC".to_string(),
            min: Some(1),
            max: None,
            desired: None,
        };
        let policy = ScalingPolicy {
            cluster: name("web"),
            min: 0,
            max: nodes,
            deploy: name("add"),
            remove: None,
            rules: vec![ScalingRule::Target { measure, value: 1000.0 }, schedule],
            cooldown_out: secs(60),
            cooldown_in: secs(60),
            warm_up: secs(0),
            replace_unreachable: None,
            dry_run: false,
            balancers: Vec::new(),
            unhealthy: None,
            unhealthy_for: None,
            busy: None,
            interval: None,
        };
        let policy = Spec::ScalingPolicy(Box::new(policy));
        self.configure(
            "a scaling policy",
            vec![put("add", Spec::Action(Arc::new(deploy))), put("web", policy)],
        );
    }

    pub(super) fn read_policy(&mut self) {
        self.put_policy();
        let state = &self.driver.state;
        let meta = &state.object(Kind::ScalingPolicy, &name("web")).unwrap().meta;
        let version = (meta.uid, meta.version);
        let at = state.clock().wall;
        let (results, unmatched, data_statuses) = Default::default();
        let readings = rscaler_command::PolicyReadings {
            cluster: name("web"),
            version,
            at,
            results,
            unmatched,
            data_statuses,
            without_series: Default::default(),
        };
        self.apply("the readings of a policy", Command::ReadPolicy(Box::new(readings))).unwrap();
        let replace = Command::ReplaceNode(name(&self.node(0)));
        self.apply("a node of people is not replaced", replace).unwrap_err();
        let node = name(&self.node(0));
        let hold = Command::HoldDesired {
            cluster: name("web"),
            nodes: self.fleet.nodes as u32 - 1,
            length: secs(60),
        };
        self.apply("a size that holds", hold).unwrap();
        self.apply("a cordon", Command::Cordon { node: node.clone(), reason: String::new(), length: None })
            .unwrap();
        self.apply("its end", Command::Uncordon(node.clone())).unwrap();
        let attachment = rscaler_command::Attachment::Detached;
        let note = Command::NoteAttachment { node, instance: "i-1".to_string(), attachment };
        self.apply("a node of people is not registered", note).unwrap_err();
        let note = Command::NoteWithdrawals {
            profile: name("none"),
            withdrawals: Box::default(),
            registrations: Default::default(),
        };
        self.apply("a profile that is gone has no withdrawals", note).unwrap_err();
        let note = Command::NoteFollow { cluster: name("web"), version, report: Box::default() };
        self.apply("a cluster that follows nothing has no report", note).unwrap_err();
        self.apply("there is no machine to reclaim", Command::ReclaimMachines { forget: false }).unwrap();
        let comparison = rscaler_command::restore::Comparison::Equal;
        let answer = rscaler_command::restore::ProviderAnswer {
            source: rscaler_model::MachineSource::Demo,
            comparison,
        };
        self.apply("no cluster waits for a provider", Command::NoteProvider(answer)).unwrap_err();
        let rename = Command::RenamePeer { peer: rscaler_model::PeerId(1), name: name("restored") };
        self.apply("a peer is renamed", rename).unwrap();
        self.configure("a scaling policy is deleted", vec![delete(Kind::ScalingPolicy, "web")]);
    }

    /// The largest plan for a cluster: each host gets a new verdict, and an event.
    fn plan_health(&mut self, is_unhealthy: bool) {
        let mut parts = Vec::new();
        for number in 0..self.fleet.nodes.min(ClusterChange::COUNT_MAX / 2) {
            let host = name(&self.node(number));
            parts.push(ClusterChange::SetHealth(
                host.clone(),
                health::Health { is_unhealthy, ..Default::default() },
            ));
            parts.push(ClusterChange::Record(Some(host), FactType::HostHealthy, None));
        }
        let state = &self.driver.state;
        let premises = vec![Premise::Cluster(name("web"), crate::clusters::fingerprint(state, &name("web")))];
        let operation = Operation::ChangeCluster(name("web"), parts);
        self.plan_cluster("a plan judges many hosts", PlannedChange { premises, operation });
    }

    /// Each balancer stores the whole list of members.
    fn plan_balancers(&mut self) {
        let cluster = name("web");
        let before = self.driver.state.spec(Kind::Cluster, &cluster).unwrap().clone();
        let hosts = [name(&self.node(0)), name(&self.node(1))];
        let balancers = hosts
            .iter()
            .map(|host| crate::testing::step("balance", Target::Named(host.clone()), |_| ()))
            .collect();
        let balanced = Spec::Cluster(Cluster { balancers, ..Cluster::default() });
        self.configure(
            "a cluster gets balancers",
            vec![put("balance", crate::testing::action()), put("web", balanced)],
        );
        let mut changes = Vec::new();
        for (entry, host) in (0..).zip(hosts) {
            let tell = BalancerChange::Tell {
                entries: vec![entry],
                phased: Vec::new(),
                baseline: Baseline::default(),
                reason: TellReason::New,
            };
            changes.push((BalancerId::Host(host), tell));
        }
        let version = crate::clusters::observe(&self.driver.state, &cluster).balancers.version;
        let operation = Operation::Balancers(BalancerChanges { cluster: cluster.clone(), version, changes });
        self.plan_cluster("a plan tells the balancers", PlannedChange { premises: Vec::new(), operation });
        let records = crate::balancing::balancers::records(&self.driver.state, &cluster);
        let runs: Vec<RunId> = records.filter_map(|record| record.run).collect();
        assert_eq!(runs.len(), 2);
        self.configure(
            "a cluster loses its balancers",
            vec![put("web", before), delete(Kind::Action, "balance")],
        );
        for run in runs {
            self.apply("the run of a balancer is cancelled", Command::CancelRun(run)).unwrap();
        }
    }

    fn plan_cluster(&mut self, what: &str, change: PlannedChange) {
        let state = &self.driver.state;
        let planner = name("clusters");
        let term = state.globals.tick_term;
        let revision = crate::plans::next_revision(state, &planner, term).unwrap();
        let plan = Command::Plan(Plan { planner, term, revision, changes: vec![change] });
        assert_eq!(self.apply(what, plan), Ok(Reply::Reports(vec![true])));
    }

    /// Commands about a large cluster with a scaling policy. Each reads all of its nodes. People have made them, so none is removed.
    pub(super) fn scale(&mut self) {
        self.put_policy();
        let nodes = self.fleet.nodes as u32;
        let cluster = name("web");
        let wall = self.driver.state.clock().wall;
        let version = self.driver.state.object(Kind::ScalingPolicy, &cluster).unwrap().meta.version;
        let at = Timestamp(wall.0 + 1);
        let schedule = Command::ScheduleScaling { cluster: cluster.clone(), version, rule: 1, at };
        self.apply("a schedule", schedule).unwrap();
        let desired = Command::SetDesired { cluster: cluster.clone(), nodes: nodes - 1 };
        self.apply("another size", desired).unwrap();
        let renewal = Command::Renew { cluster, change: RenewalChange::Start { batch: 1 } };
        self.apply("a renewal", renewal).unwrap();
        let seen = |number| MachineSeen {
            node: name(&self.node(number)),
            instance: "i-1".to_string(),
            state: MachineState::Gone,
            reason: String::new(),
        };
        let seen = (0..MachineSeen::MACHINES_MAX.min(self.fleet.nodes)).map(seen).collect();
        self.apply("what a provider says", Command::SeeMachines(seen)).unwrap();
        self.plan_health(true);
        self.plan_health(false);
        self.plan_balancers();
        for _ in 0..10 {
            self.tick("a tick with a scaling policy", 1000);
        }
        self.configure("a scaling policy is deleted", vec![delete(Kind::ScalingPolicy, "web")]);
    }
}
