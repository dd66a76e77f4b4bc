//! A control plane in memory, with real time and real hosts, for tests of code that works on nodes.

#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Change, Command, Expect, Reply, StartRun, StartStep, What};
use rscaler_handle::Handle;
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_model::{
    Action, ActionKind, Actor, CheckStatus, ClusterSelector, CommandAction, Counter, CounterSource,
    Credential, Name, Node, OnExecutorLoss, OnFailure, Parse, Retry, RunId, Scope, Secret, Spec, Spread,
    SshCounter, SshProfile, Stream, Target, Task, TaskId, Value,
};
use rscaler_series::KeyRef;
use rscaler_test_support::wait::holds_within;
use tokio::time::sleep;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::JvmTargets;
use crate::{ReplicatedHostKeys, Targets};
use rscaler_jvm::Jvms;
use rscaler_lease::{Keeper, Lease, Moment};
use rscaler_metrics::Metrics;
use rscaler_ssh::testing::quick_options;
use rscaler_ssh::{Options, Pool};
use rscaler_test_support::sshd::{Sshd, user_name};

/// The time limit for everything. It is long, because builds may run on the same machine.
pub const DEADLINE: Duration = Duration::from_secs(60);

/// A peer with a live session and a running clock. The test controls its lease.
pub struct World {
    pub handle: Handle,
    pub keeper: Keeper,
    pub lease: Lease,
    pub targets: Arc<Targets>,
    pub pool: Pool,
    pub metrics: Arc<Metrics>,
    stop: CancellationToken,
    _stop: DropGuard,
}

impl World {
    /// Starts a control plane with the cluster `web`, and gives the lease to this peer.
    pub async fn start() -> World {
        let handle = InMemoryEngine::start().await;
        let (keeper, lease) = rscaler_lease::lease();
        let pool = Pool::new(
            Options { backoff_max: Duration::from_millis(300), ..quick_options() },
            Arc::new(ReplicatedHostKeys::new(handle.clone())),
        );
        let stop = CancellationToken::new();
        let world = World {
            targets: Arc::new(Targets::new(handle.clone())),
            metrics: Arc::default(),
            keeper,
            lease,
            pool,
            _stop: stop.clone().drop_guard(),
            stop,
            handle,
        };
        world.spawn(rscaler_scheduler::run(world.handle.clone(), 1, rscaler_handle::wall_clock));
        let renewing = world.handle.clone();
        world.spawn(async move {
            loop {
                let local = renewing.local();
                if let Some(epoch) = renewing.read(|state| state.session(local).map(|s| s.epoch)) {
                    let renew =
                        Command::RenewSession { peer: local, epoch, wall: rscaler_handle::wall_clock() };
                    let _ = renewing.submit(Actor::System, renew).await;
                }
                sleep(Duration::from_millis(200)).await;
            }
        });
        world.hold();
        world.put("web", Spec::Cluster(Default::default())).await;
        world
    }

    /// Runs `future` until the `World` is dropped.
    pub fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        let stop = self.stop.clone();
        tokio::spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                () = future => {}
            }
        });
    }

    /// The JVMs of its nodes, for a peer without Java.
    pub fn jvms(&self) -> (Arc<JvmTargets>, Arc<Jvms>) {
        let (java, _) = rscaler_jvm::java(rscaler_jvm::Options::new(&rscaler_jvm::JavaChoice::None));
        let targets = JvmTargets::new(self.handle.clone(), Arc::clone(&self.targets));
        (Arc::new(targets), Arc::new(Jvms::new(java, self.pool.clone())))
    }

    /// Gives the lease for the current session.
    pub fn hold(&self) {
        let session = self.handle.read(|state| state.session(self.handle.local()).map(|s| s.epoch));
        self.keeper.hold(session.unwrap(), Moment::now() + Duration::from_secs(3600));
    }

    /// Replaces the session in the state, as if the control plane had believed this peer dead. New work belongs to the new
    /// session; the lease does not change.
    pub async fn replace_session(&self, boot: u128) {
        let peer = self.handle.local();
        let session = self.session();
        let open = Command::OpenSession {
            peer,
            boot,
            capabilities: session.capabilities.clone(),
            api_url: "http://127.0.0.1:0".to_string(),
            wall: rscaler_handle::wall_clock(),
        };
        self.handle.submit(Actor::System, open).await.unwrap();
    }

    /// Closes the session in the state, or marks it as draining.
    pub async fn close_session(&self, draining: bool) {
        let close =
            Command::CloseSession { peer: self.handle.local(), epoch: self.session().epoch, draining };
        self.handle.submit(Actor::Peer(self.handle.local()), close).await.unwrap();
    }

    fn session(&self) -> Arc<rscaler_model::Session> {
        self.handle.read(|state| Arc::clone(state.session(self.handle.local()).unwrap()))
    }

    pub async fn put(&self, object: &str, spec: Spec) {
        let change = Change::Put {
            name: name(object),
            spec,
            labels: BTreeMap::new(),
            description: String::new(),
            expect: Expect::Any,
        };
        self.handle.submit(Actor::System, Command::Configure(vec![change])).await.unwrap();
    }

    pub async fn put_secret(&self, secret: &str, value: &str) {
        let sealed = self.handle.keyring().seal(&Secret::path(&name(secret)), value.as_bytes()).unwrap();
        self.put(secret, Spec::Secret(Secret { sealed })).await;
    }

    /// Adds the node `node` to the cluster `web`. It is a real host, with its own key and profile.
    pub async fn add_host(&self, node: &str, host: &Sshd) {
        let key = format!("{node}-key");
        self.put_secret(&key, host.client_key()).await;
        let profile = SshProfile {
            user: user_name(),
            port: host.port,
            key: Some(Credential::Secret(name(&key))),
            passphrase: None,
            password: None,
            host_key: rscaler_model::HostKeyPolicy::AcceptNew,
            jump: None,
            sudo_password: None,
            options: Default::default(),
        };
        self.put(&format!("{node}-profile"), Spec::SshProfile(Box::new(profile))).await;
        let spec = Node {
            cluster: name("web"),
            hostname: host.host.clone(),
            port: None,
            ssh_profile: Some(name(&format!("{node}-profile"))),
            jvms: Vec::new(),
            peer_labels: Default::default(),
        };
        self.put(node, Spec::Node(spec)).await;
    }

    /// Adds a counter that is read each second on every node.
    pub async fn add_counter(&self, counter: &str, script: &str, parse: Parse) {
        self.add_counter_every(Duration::from_secs(1), counter, script, parse).await;
    }

    /// Adds a counter on every node.
    pub async fn add_counter_every(&self, interval: Duration, counter: &str, script: &str, parse: Parse) {
        let spec = Counter {
            source: CounterSource::Ssh(SshCounter { script: Value::Inline(script.to_string()), parse }),
            interval,
            timeout: Duration::from_secs(5),
            unit: String::new(),
            clusters: vec![ClusterSelector::All],
        };
        self.put(counter, Spec::Counter(Arc::new(spec))).await;
    }

    /// The samples of a counter on a node: (time, value).
    pub fn samples(&self, counter: &str, node: &str, instance: Option<&str>) -> Vec<(i64, f64)> {
        self.handle.read(|state| {
            let key = KeyRef { counter, node, target_labels: None, own_labels: instance };
            state.series().id(key).map_or_else(Vec::new, |id| state.series().window(id, 0, i64::MAX))
        })
    }

    pub fn check(&self, node: &str, counter: &str) -> Option<Arc<CheckStatus>> {
        self.handle.read(|state| {
            let node = name(node);
            let checks = state.checks_of(&node);
            checks.filter(|(c, _)| c.as_str() == counter).map(|(_, status)| Arc::clone(status)).next()
        })
    }

    /// Starts a run of one command on a node, and returns its task.
    pub async fn run(&self, node: &str, action: Action) -> TaskId {
        let run = self.run_steps(node, vec![action]).await;
        self.handle.read(|state| state.tasks_of(run)[0])
    }

    /// Starts a run with a step for each action.
    pub async fn run_steps(&self, node: &str, actions: Vec<Action>) -> RunId {
        let step = |action| StartStep {
            what: What::Inline(Arc::new(action)),
            target: Target::Node,
            on_failure: OnFailure::Stop,
            with: Default::default(),
        };
        let scope = Scope { cluster: None, node: Some(name(node)) };
        let start = StartRun { scope, steps: actions.into_iter().map(step).collect() };
        let reply = self.handle.submit(Actor::System, Command::StartRun(start)).await.unwrap();
        let Reply::Run(run) = reply else { panic!("{reply:?}") };
        run
    }

    pub fn task(&self, task: TaskId) -> Arc<Task> {
        self.handle.read(|state| Arc::clone(state.task(task).unwrap()))
    }

    /// The output of a task in one stream.
    pub fn output(&self, task: TaskId, stream: Stream) -> String {
        self.handle.read(|state| {
            let chunks = state.output(task, 0).filter(|(_, chunk)| chunk.stream == stream);
            let bytes: Vec<u8> = chunks.flat_map(|(_, chunk)| chunk.bytes.to_vec()).collect();
            String::from_utf8_lossy(&bytes).into_owned()
        })
    }

    /// Waits until a task has ended.
    pub async fn ended(&self, task: TaskId) -> Arc<Task> {
        until(&format!("task {task} ends"), || self.task(task).state.is_final(), || self.task(task)).await;
        self.task(task)
    }

    /// Waits until this much time has passed on the replicated clock.
    pub async fn pass(&self, time: Duration) {
        let elapsed = || self.handle.read(|state| state.clock().elapsed);
        let before = elapsed();
        until("time passes", || elapsed().since(before) >= time, elapsed).await;
    }
}

/// Waits until `holds` returns true. Panics with `seen` after [`DEADLINE`].
pub async fn until<T: std::fmt::Debug>(what: &str, holds: impl FnMut() -> bool, seen: impl FnOnce() -> T) {
    assert!(holds_within(DEADLINE, holds).await, "not within {DEADLINE:?}: {what}; now: {:?}", seen());
}

pub fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

/// A command that is tried once, and not repeated if its executor is lost.
pub fn command(script: &str) -> Action {
    let command = CommandAction {
        script: Value::Inline(script.to_string()),
        args: Vec::new(),
        env: BTreeMap::new(),
        stdin: None,
        sudo: false,
    };
    Action {
        kind: ActionKind::Command(command),
        timeout: Duration::from_secs(50),
        retry: Retry { attempts: 1, backoff: Duration::from_secs(1), on: Vec::new() },
        on_executor_loss: OnExecutorLoss::Fail,
        spread: Spread::default(),
        result: None,
        script: Default::default(),
        peer_labels: Default::default(),
        parameters: Vec::new(),
        ssh_profile: None,
    }
}
