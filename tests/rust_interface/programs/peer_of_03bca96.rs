//! Starts a peer, submits commands, reads the state, and compares that with what the client sees.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rscaler_api::types::{self, Document, Fields, Resource, read_document};
use rscaler_raft::command::{Change, Command, Outcome, Proposal, Reply, StartRun, StartStep, What};
use rscaler_raft::decide::scale::{self, Situation};
use rscaler_raft::decide::watch::{self, Plan, Watch};
use rscaler_raft::decide::{replay, scale_replay};
use rscaler_raft::handle::{Engine, EngineError, Handle, Leadership, Member};
use rscaler_raft::in_memory::InMemoryEngine;
use rscaler_raft::model::{
    Action, ActionKind, Actor, Aggregate, AnsibleAction, Cluster, ClusterSelector, CommandAction, Condition,
    Counter, CounterSource, DeployNodeAction, DeployPart, FabricAction, Grant, Group, Kind, LabelSelector,
    Link, LinuxCounter, Machine, MachineSource, MachineStage, MaintenanceWindow, Matching, MetricFilter,
    Missed, NoData, Node, Notify, Object, OnExecutorLoss, OnFailure, Operator, Overlap, PeerId, Per, PlanId,
    Renewal, Retry, Revision, Right, Rights, Role, Run, RunId, RunState, Scaling, ScalingMeasure,
    ScalingPolicy, ScalingRule, Schedule, Scope, SeriesKey, Settings, Spec, Spread, Step, StepOptions,
    Target, TerminalAction, Times, Timestamp, Trigger, Value, Watched, WindowPart, WindowScope,
};
use rscaler_raft::payload::Payload;
use rscaler_raft::secrets::{Keyring, SharedKeyring};
use rscaler_raft::shared_state::SharedState;
use rscaler_raft::state::State;
use rscaler_raft::{codec, limits};
use serde_json::json;
use tokio::time::Instant;

use super::support::{NoBlocks, name, put, start};

const MINUTE: Duration = Duration::from_secs(60);

pub(super) fn action(kind: ActionKind) -> Action {
    Action {
        kind,
        timeout: MINUTE,
        retry: Retry { attempts: 1, backoff: Duration::ZERO, on: Vec::new() },
        on_executor_loss: OnExecutorLoss::Fail,
        spread: Spread::default(),
        result: None,
        peer_labels: BTreeSet::new(),
        parameters: Vec::new(),
    }
}

fn command() -> Action {
    let script = Value::Inline("uptime".to_string());
    let command = CommandAction { script, args: Vec::new(), env: BTreeMap::new(), stdin: None, sudo: false };
    action(ActionKind::Command(command))
}

fn fabric() -> Action {
    let fabfile = Value::Inline("def look(): pass".to_string());
    let tasks = vec!["look".to_string()];
    action(ActionKind::Fabric(FabricAction { fabfile, tasks, files: Vec::new(), network: false }))
}

fn playbook() -> Action {
    action(ActionKind::Ansible(AnsibleAction {
        playbook: Value::Inline("- hosts: all".to_string()),
        files: Vec::new(),
        variables: BTreeMap::new(),
        tags: Vec::new(),
        skip_tags: Vec::new(),
        check: false,
        diff: false,
        vault_password: None,
        network: false,
    }))
}

fn deployment() -> Action {
    action(ActionKind::DeployNode(DeployNodeAction {
        source: MachineSource::Demo,
        ssh_profile: name("login"),
        jvms: Vec::new(),
        labels: BTreeMap::new(),
        steps: vec![name("look")],
        part: DeployPart::Launch,
    }))
}

fn counter(source: CounterSource) -> Counter {
    let clusters = vec![ClusterSelector::All];
    Counter { source, interval: MINUTE, timeout: Duration::from_secs(5), unit: String::new(), clusters }
}

fn linux() -> Counter {
    let filter = MetricFilter::new(vec!["node_load1".to_string()], Vec::new());
    counter(CounterSource::Linux(LinuxCounter { collect: Vec::new(), filter }))
}

fn steps() -> Vec<Step> {
    let options = StepOptions::default();
    vec![Step { action: name("look"), target: Target::Cluster, on_failure: OnFailure::Stop, options }]
}

pub(super) fn trigger() -> Trigger {
    let counter = name("queue");
    Trigger {
        cluster: name("shop"),
        conditions: vec![Condition {
            counter,
            instance: None,
            op: Operator::Greater,
            threshold: 9.0,
            recover: None,
        }],
        matching: Matching::Any,
        hold: Duration::ZERO,
        aggregate: Aggregate::Each,
        per: Per::Trigger,
        cooldown: MINUTE,
        no_data: NoData::Ignore,
        enabled: true,
        steps: steps(),
        notify: Notify::default(),
    }
}

fn policy() -> ScalingPolicy {
    let measure = ScalingMeasure { counter: name("queue"), instance: None, aggregate: Aggregate::Avg };
    ScalingPolicy {
        cluster: name("shop"),
        min: 1,
        max: 4,
        deploy: name("grow"),
        remove: None,
        rules: vec![ScalingRule::Target { measure, value: 2.0 }],
        cooldown_out: MINUTE,
        cooldown_in: MINUTE,
        warm_up: MINUTE,
        replace_unreachable: None,
        dry_run: false,
    }
}

fn window() -> MaintenanceWindow {
    MaintenanceWindow {
        scope: WindowScope::Cluster(name("shop")),
        from: Timestamp(4_000_000_000_000),
        to: Timestamp(4_000_000_060_000),
        reason: "upgrade".to_string(),
        only: Some(WindowPart::Steps),
    }
}

fn schedule() -> Schedule {
    Schedule {
        times: Times::Every(MINUTE * 60),
        cluster: Some(name("shop")),
        steps: steps(),
        missed: Missed::Skip,
        overlap: Overlap::Skip,
        enabled: true,
        notify: None,
    }
}

fn group() -> Group {
    let clusters = vec![name("shop")];
    let grant = Grant {
        role: Role::Operator,
        terminals: true,
        secrets: false,
        clusters,
        labels: LabelSelector::default(),
    };
    Group { rights: Rights { everywhere: None, limited: vec![grant], groups: Vec::new() } }
}

fn node() -> Node {
    Node {
        cluster: name("shop"),
        hostname: "127.0.0.1".to_string(),
        port: None,
        ssh_profile: Some(name("login")),
        jvms: Vec::new(),
        peer_labels: BTreeSet::new(),
    }
}

fn objects() -> Vec<(&'static str, Spec)> {
    vec![
        ("shop", Spec::Cluster(Cluster { follow: None })),
        ("shop01", Spec::Node(node())),
        ("queue", Spec::Counter(Arc::new(counter(CounterSource::Push)))),
        ("linux", Spec::Counter(Arc::new(linux()))),
        ("look", Spec::Action(Arc::new(command()))),
        ("fab", Spec::Action(Arc::new(fabric()))),
        ("play", Spec::Action(Arc::new(playbook()))),
        ("grow", Spec::Action(Arc::new(deployment()))),
        ("long", Spec::Trigger(Box::new(trigger()))),
        ("size", Spec::ScalingPolicy(Box::new(policy()))),
        ("night", Spec::MaintenanceWindow(window())),
        ("hourly", Spec::Schedule(Box::new(schedule()))),
        ("ops", Spec::Group(Box::new(group()))),
    ]
}

/// A peer with one object of many kinds.
pub(super) async fn configured() -> super::support::Fixture {
    let fixture = start().await;
    let profile = "{kind: ssh-profile, name: login, user: ops, password: secret}";
    fixture.client().apply(profile, &types::ApplyOptions::default()).await.unwrap();
    let changes: Vec<Change> = objects().into_iter().map(|(object, spec)| put(object, spec)).collect();
    assert!(fixture.handle.read(|state| state.preview(&changes).is_ok()));
    let command = Command::Configure(changes);
    limits::check(&command).unwrap();
    let reply = fixture.handle.submit(Actor::System, command).await.unwrap();
    assert!(matches!(reply, Reply::Configured(changed) if changed.len() == objects().len()));
    fixture
}

fn has_the_objects(state: &State) {
    for (object, spec) in objects() {
        let stored: &Arc<Object> = state.object(spec.kind(), &name(object)).unwrap();
        assert_eq!(stored.spec, spec);
        assert_eq!(state.spec(spec.kind(), &name(object)), Some(&spec));
        assert!(state.objects_of(spec.kind()).any(|(_, other)| other == stored));
    }
    assert_eq!(state.trigger(&name("long")), Some(&trigger()));
    assert_eq!(state.counter(&name("linux")), Some(&linux()));
    assert_eq!(state.node(&name("shop01")), Some(&node()));
    assert_eq!(state.policy_of(&name("shop")), Some((&name("size"), &policy())));
    assert_eq!(Vec::from_iter(state.maintenance_windows()), [(&name("night"), &window())]);
    assert_eq!(
        state.spec(Kind::Schedule, &name("hourly")).and_then(Spec::get::<Schedule>),
        Some(&schedule())
    );
    assert_eq!(state.valid_token(&name("admin")).unwrap().rights.role(), Some(Role::Admin));
}

#[tokio::test]
async fn objects_are_read_as_they_were_put_also_after_a_restart() {
    let fixture = configured().await;
    fixture.handle.read(has_the_objects);

    let slower = Trigger { hold: MINUTE, ..trigger() };
    for wanted in [slower, trigger()] {
        let change = put("long", Spec::Trigger(Box::new(wanted.clone())));
        fixture.handle.submit(Actor::System, Command::Configure(vec![change])).await.unwrap();
        assert_eq!(fixture.handle.read(|state| state.trigger(&name("long")).cloned()), Some(wanted));
    }
    let fixture = fixture.restart().await;
    fixture.peer.replica().read(has_the_objects);
}

#[tokio::test]
async fn a_run_has_its_action_in_the_state_and_at_the_client() {
    let fixture = configured().await;
    let what = What::Inline(Arc::new(command()));
    let step =
        StartStep { what, target: Target::Cluster, on_failure: OnFailure::Stop, with: BTreeMap::new() };
    let start = StartRun { scope: Scope { cluster: Some(name("shop")), node: None }, steps: vec![step] };
    let Reply::Run(id) = fixture.handle.submit(Actor::System, Command::StartRun(start)).await.unwrap() else {
        panic!("a run is started");
    };
    let shown = fixture.handle.read(|state| {
        let run: &Arc<Run> = state.run(id).unwrap();
        let Run { state: RunState::Running, steps, cancel_requested: false, .. } = &**run else {
            panic!("{run:?}")
        };
        assert_eq!(steps[0].plan, PlanId::of(&command()));
        assert_eq!(**state.plan(&steps[0].plan).unwrap(), command());
        assert_eq!(state.runs_before(None).next(), Some(run));
        let task = state.task(steps[0].tasks.first).unwrap();
        let task = types::Task::new(task, steps.first(), state.action_of(task.id).as_deref());
        (types::Run::in_full(run, &[Some(Arc::new(command()))], 0, state.clock()), task.id)
    });
    let run: types::Run = fixture.client().run(id.0).await.unwrap();
    assert_eq!(run.steps, shown.0.steps);
    assert_eq!(run.steps[0].details, Some(types::Action::from(&command())));
    let task: types::Task = fixture.client().task(shown.1).await.unwrap();
    assert_eq!(task.run, id.0);
}

#[tokio::test]
async fn a_new_machine_is_in_the_state_and_at_the_client() {
    let fixture = configured().await;
    fixture
        .handle
        .submit(Actor::System, Command::SetDesired { cluster: name("shop"), nodes: 2 })
        .await
        .unwrap();
    let shown = fixture.handle.read(|state| {
        let (node, machine): (_, &Arc<Machine>) = state.machines_of(&name("shop")).next().unwrap();
        assert_eq!(machine.stage, MachineStage::Reserved);
        assert!(Renewal { before: RunId(u64::MAX), batch: 1, paused: false, undoes: None }.means(machine));
        let row: &Arc<Scaling> = state.scaling(&name("shop")).unwrap();
        assert_eq!(row.desired, 2);
        types::Machine::new(node, machine)
    });
    let scaling: types::ClusterScaling = fixture.client().scaling("shop").await.unwrap();
    assert_eq!(scaling.machines[0].node, shown.node);
}

#[tokio::test]
async fn settings_change_and_the_audit_trail_tells() {
    let fixture = start().await;
    let settings = Settings {
        keep_raw: MINUTE * 60 * 24 * 20,
        keep_five_minutes: MINUTE * 60 * 24 * 90,
        keep_hours: MINUTE * 60 * 24 * 730,
        keep_audit: MINUTE * 60 * 24 * 365,
        notify: Vec::new(),
        public_url: Some("https://example.com".to_string()),
    };
    let cluster = Command::Configure(vec![put("shop", Spec::Cluster(Cluster { follow: None }))]);
    fixture.handle.submit(Actor::User(name("ops")), cluster).await.unwrap();
    let command = Command::ChangeSettings { settings: settings.clone(), version: None };
    fixture.handle.submit(Actor::User(name("ops")), command).await.unwrap();
    fixture.handle.read(|state| {
        assert_eq!(*state.settings(), settings);
        let mut audited = state.events_before(None).filter(|event| event.is_audited());
        let event = audited.next().unwrap();
        assert_eq!(
            event.revision,
            Some(Revision::Settings(Arc::new((Settings::default(), settings.clone()))))
        );
        let before: &Link = audited.next().unwrap().link.as_ref().unwrap();
        assert_eq!(before.next(event), state.last_link());
        assert!(types::Event::from(&**event).fits_its_hash());
    });
    let shown: types::Settings = fixture.client().settings().await.unwrap();
    assert_eq!(shown, types::Settings::new(&settings, None, 1));
    assert_eq!(Settings::from(shown), settings);
    let identity: types::Identity = fixture.client().whoami().await.unwrap();
    assert_eq!(identity.grants, [types::Grant::from(types::Role::Admin)]);
    let peers: Vec<types::Peer> = fixture.client().peers().await.unwrap();
    assert_eq!(peers[0].name, "solo");
}

async fn converts_like_the_peer<T: Document + PartialEq + std::fmt::Debug>(
    fixture: &super::support::Fixture,
    object: &str,
) {
    let stored = fixture.handle.read(|state| state.spec(T::KIND, &name(object)).cloned()).unwrap();
    let document: Resource<T> = fixture.client().get(T::KIND, object).await.unwrap();
    assert_eq!(document.spec, T::show(stored.get().unwrap()));
    let draft = read_document::<T>(json!(document)).unwrap();
    let Fields::Ready(spec) = draft.spec.convert().unwrap() else { panic!("`{object}` has no secrets") };
    assert_eq!(spec, stored);
}

#[tokio::test]
async fn documents_convert_to_and_from_the_model() {
    let fixture = configured().await;
    converts_like_the_peer::<types::Node>(&fixture, "shop01").await;
    converts_like_the_peer::<types::Counter>(&fixture, "linux").await;
    converts_like_the_peer::<types::Action>(&fixture, "look").await;
    converts_like_the_peer::<types::Action>(&fixture, "fab").await;
    converts_like_the_peer::<types::Action>(&fixture, "play").await;
    converts_like_the_peer::<types::Trigger>(&fixture, "long").await;
    converts_like_the_peer::<types::ScalingPolicy>(&fixture, "size").await;
    converts_like_the_peer::<types::MaintenanceWindow>(&fixture, "night").await;
    converts_like_the_peer::<types::Schedule>(&fixture, "hourly").await;
    converts_like_the_peer::<types::Group>(&fixture, "ops").await;

    assert_eq!(Trigger::try_from(types::Trigger::show(&trigger())), Ok(trigger()));
    assert_eq!(Action::from(types::Action::from(&fabric())), fabric());
    assert_eq!(ActionKind::from(types::ActionKind::from(&deployment().kind)), deployment().kind);
    assert_eq!(types::GivenRights::from(&group().rights).to_string(), "operator of shop");
    let (_, _, of_cluster) = types::Trigger::FILTERS[0];
    assert!(fixture.handle.read(|state| of_cluster(&trigger(), state, "shop")));
    assert!(types::Trigger::read(json!({"cluster": "shop"}).as_object().unwrap().clone()).is_err());
}

#[test]
fn values_answer_as_they_did() {
    assert_eq!(command().summary(), "uptime");
    assert_eq!(deployment().kind.content().inner_steps(), [name("look")]);
    assert!(playbook().kind.content().is_joint());
    assert_eq!(TerminalAction { command: None }.into_action().kind.as_str(), "terminal");
    assert!(linux().is_labelled() && linux().filter().unwrap().accepts("node_load1"));
    assert!(group().rights.grants(|_| None).all(|grant| grant.gives(Right::Terminals) && grant.is_limited()));
    assert_eq!(Spec::Trigger(Box::new(trigger())).references().len(), 3);
    assert_eq!(Command::Configure(vec![put("night", Spec::MaintenanceWindow(window()))]).level(), 5);
    assert_eq!(codec::decode_plain(&codec::encode_plain(&window())), Ok(window()));
}

#[test]
fn triggers_and_policies_are_tried_without_a_peer() {
    let key = SeriesKey { counter: "queue".into(), node: "shop01".into(), jvm: None, instance: None };
    let samples = vec![watch::Sample { at: Timestamp(1000), value: 10.0 }];
    let nodes = [(name("shop01"), Timestamp(0))];
    let firings = replay::replay(
        &trigger(),
        [(key, MINUTE, samples)],
        &nodes,
        &BTreeSet::new(),
        Timestamp(0),
        Timestamp(5000),
    );
    assert_eq!(firings.len(), 1);
    let watch = Watch::new(Plan::new(&trigger(), |_| MINUTE).named(&name("long")), Watched::default(), nodes);
    assert_eq!(watch.series_count(), 0);

    let policy = policy();
    let row = Scaling { desired: 1, ..Scaling::default() };
    let situation = Situation {
        policy: &policy,
        row: &row,
        readings: vec![Some(4.0)],
        serving: 1,
        removable: 0,
        is_changing: false,
        now: Timestamp(1000),
    };
    let verdict = scale::decide(&situation);
    assert_eq!(verdict.decision(&situation).map(|decision| decision.to), Some(2));
    assert_eq!(scale::bounds(&policy, &row), (1, 4));
    assert_eq!(scale_replay::replay(&policy, &[]).decisions, []);
}

/// Applies each payload at once, and remembers the commands.
struct Recorder {
    replica: Arc<SharedState>,
    commands: parking_lot::Mutex<Vec<Command>>,
    leadership: tokio::sync::watch::Sender<Leadership>,
}

#[async_trait::async_trait]
impl Engine for Recorder {
    async fn propose(&self, payload: Payload, _: Instant) -> Result<Outcome, EngineError> {
        let proposal: Proposal = payload.decode().unwrap();
        assert_eq!(Payload::encode(&proposal), Ok(payload));
        self.commands.lock().push(proposal.command.clone());
        Ok(self.replica.apply(&[(self.replica.applied() + 1, proposal)]).remove(0))
    }

    async fn read_index(&self, _: Instant) -> Result<u64, EngineError> {
        Ok(self.replica.applied())
    }

    fn leadership(&self) -> tokio::sync::watch::Receiver<Leadership> {
        self.leadership.subscribe()
    }

    async fn members(&self) -> Vec<Member> {
        Vec::new()
    }

    async fn transfer_leader(&self, _: PeerId, _: Instant) -> Result<(), EngineError> {
        Ok(())
    }
}

#[tokio::test]
async fn a_handle_works_with_an_engine_of_its_own_and_with_the_one_in_memory() {
    let replica = SharedState::new(State::new(), 0);
    let leadership = tokio::sync::watch::Sender::new(Leadership { local: PeerId(1), leader: None, term: 0 });
    let recorder =
        Arc::new(Recorder { replica: Arc::clone(&replica), commands: Default::default(), leadership });
    let keyring = SharedKeyring::new(Keyring::generate().unwrap());
    let own = Handle::new(replica, recorder.clone(), Arc::new(NoBlocks), keyring);
    let command = Command::Configure(vec![put("look", Spec::Action(Arc::new(command())))]);
    for handle in [own, InMemoryEngine::start().await] {
        handle.submit(Actor::System, command.clone()).await.unwrap();
        assert_eq!(handle.read(|state| state.objects_of(Kind::Action).count()), 1);
    }
    assert_eq!(*recorder.commands.lock(), [command]);
}

/// This release has asked to match its enums with `_`.
#[test]
fn variants_are_matched_by_their_names() {
    let describe = |spec: &Spec| match spec {
        Spec::Trigger(trigger) => format!("{} conditions", trigger.conditions.len()),
        Spec::Action(action) => match &action.kind {
            ActionKind::DeployNode(DeployNodeAction { steps, .. }) => format!("{} steps", steps.len()),
            ActionKind::Fabric(FabricAction { fabfile: _, tasks, files: _, network: _ }) => tasks.join(" "),
            _ => String::new(),
        },
        _ => String::new(),
    };
    let described: String = objects().iter().map(|(_, spec)| describe(spec)).collect();
    assert_eq!(described, "look1 steps1 conditions");
}
