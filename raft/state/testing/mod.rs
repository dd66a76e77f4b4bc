//! A state for tests. [`Driver`] does what `SharedState` and the leader do with it in a control plane.

#![allow(clippy::unwrap_used, clippy::new_without_default)]

#[cfg(test)]
mod early_fields;
#[cfg(test)]
mod planner;
mod projects;
#[cfg(test)]
mod recorded_logs;
mod rules;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub use self::projects::{manifest_in_project, start_in_project};
pub use self::rules::{built_in_triggers, expression, pager, rate_limited};
use super::{State, StateDigest};
use rscaler_command::{
    Change, Command, Ending, EndingResult, Expect, Outcome, Progress, Proposal, Rejection, Reply, RetryRun,
    RowSeries, SampleBatch, SampleRow, SampleSource, StartRun, StartStep, TaskReport, What,
};
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::*;

pub fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

pub fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

/// The wall clock when a test begins, in seconds.
pub const BEGIN: i64 = 1_700_000_000;

/// The states of two peers are compared each time after this many entries. To do it after each one would take too long.
const COMPARED_EVERY: u64 = 8;

pub struct Driver {
    pub state: State,
    pub index: u64,
    /// Everything that was applied.
    pub log: Vec<Proposal>,
    /// The rows of the last checkpoint.
    rows: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The state of another peer, which did not restart when this one did. Both must be the same after each entry.
    other: Option<State>,
    /// The digests of `state` and `other`. They follow the changes, because large states take long to read whole.
    digests: [StateDigest; 2],
    /// Peers whose sessions are renewed as time passes, each with the epoch of its session.
    pub alive: BTreeMap<PeerId, u64>,
}

impl Driver {
    /// A state at today's feature level, whose clock has been started.
    pub fn new() -> Driver {
        Driver::with_peers(0)
    }

    /// The same with peers 1 to `peers`, each with a session that takes work.
    pub fn with_peers(peers: u64) -> Driver {
        Driver::at_level(FEATURE_LEVEL, peers)
    }

    /// The same at an older level, for tests of upgrades and of old logs. A command of a higher level raises it.
    pub fn at_level(level: u16, peers: u64) -> Driver {
        let mut driver = Driver {
            state: State::new(),
            index: 0,
            log: Vec::new(),
            rows: BTreeMap::new(),
            other: None,
            digests: Default::default(),
            alive: BTreeMap::new(),
        };
        let wall = Timestamp(BEGIN * 1000);
        driver.apply(Command::Tick { term: 1, first: true, delta_ms: 0, wall }).unwrap();
        driver.apply(Command::UseLevel(level)).unwrap();
        for peer in 1..=peers {
            driver.admit(peer);
            driver.open(peer, u128::from(peer));
        }
        driver
    }

    /// Raises an older level to today's, as the leader does at the end of an upgrade.
    #[cfg(test)]
    pub fn use_level(&mut self) {
        self.apply(Command::UseLevel(FEATURE_LEVEL)).unwrap();
    }

    /// Changes the state as a restore does, before the first entry of its log.
    pub fn change_outside_log(&mut self, change: impl Fn(&mut State)) {
        change(&mut self.state);
        self.other.iter_mut().for_each(change);
    }

    pub fn admit(&mut self, peer: u64) {
        let token = (peer > 1).then_some([peer as u8; 32]);
        if let Some(hash) = token {
            self.apply(join_token(hash, 60_000, PeerRole::Voter)).unwrap();
        }
        let admitted = self.apply(Command::AdmitPeer {
            token,
            name: format!("peer{peer}"),
            peer_addr: format!("127.0.0.{peer}:7000"),
            api_url: format!("http://127.0.0.{peer}:8000"),
            key: Fingerprint([peer as u8; 32]),
            feature_level: FEATURE_LEVEL,
        });
        assert_eq!(admitted, Ok(Reply::Peer(PeerId(peer))));
    }

    /// Opens a session, keeps it alive from now on, and returns its epoch.
    pub fn open(&mut self, peer: u64, boot: u128) -> u64 {
        self.open_at(peer, boot, self.state.clock().wall)
    }

    pub fn open_with(&mut self, peer: u64, boot: u128, capabilities: Capabilities) -> u64 {
        self.begin_session(peer, boot, capabilities, self.state.clock().wall)
    }

    /// Like [`Driver::open`], for a peer whose clock shows `wall`.
    pub fn open_at(&mut self, peer: u64, boot: u128, wall: Timestamp) -> u64 {
        let work = ["ssh".to_string()].into();
        let capabilities = Capabilities { work, tasks_max: 64, version: "0".to_string() };
        self.begin_session(peer, boot, capabilities, wall)
    }

    pub fn go_on_alone(&mut self, newest_key: u32) -> Outcome {
        let wall = self.state.clock().wall;
        self.apply(Command::GoOnAlone { newest_key, wall })
    }

    /// Stops the control plane until `secs` seconds after the beginning of the test. Then all peers open new sessions.
    pub fn stand_still_until(&mut self, secs: i64) {
        let wall = Timestamp((BEGIN + secs) * 1000);
        self.apply(Command::Tick { term: 1, first: true, delta_ms: 0, wall }).unwrap();
        for peer in self.alive.keys().copied().collect::<Vec<_>>() {
            self.open_at(peer.0, u128::from(self.index) << 64, wall);
        }
        self.apply(Command::Tick { term: 1, first: false, delta_ms: 0, wall }).unwrap();
    }

    fn begin_session(&mut self, peer: u64, boot: u128, capabilities: Capabilities, wall: Timestamp) -> u64 {
        let api_url = format!("http://127.0.0.{peer}:8000");
        let peer = PeerId(peer);
        match self.apply(Command::OpenSession { peer, boot, capabilities, api_url, wall }).unwrap() {
            Reply::Session { epoch, .. } => {
                self.alive.insert(peer, epoch);
                epoch
            }
            other => panic!("{other:?}"),
        }
    }

    pub fn apply(&mut self, command: Command) -> Outcome {
        self.propose(Proposal { request: None, origin: Actor::System.into(), command })
    }

    pub fn propose(&mut self, proposal: Proposal) -> Outcome {
        let outcome = self.commit(proposal);
        #[cfg(test)]
        self.run_planner();
        outcome
    }

    /// Applies one entry, and does not let the planner react.
    pub fn commit(&mut self, proposal: Proposal) -> Outcome {
        self.index += 1;
        let outcome = self.state.apply(self.index, &proposal);
        if let Some(other) = &mut self.other {
            assert_eq!(other.apply(self.index, &proposal), outcome, "peers answer alike: {proposal:?}");
            if self.index.is_multiple_of(COMPARED_EVERY) {
                self.digests[1].absorb(other.undigested().unwrap());
                assert_eq!(
                    self.digests[1].finish(),
                    self.followed_digest(),
                    "peers are alike after {proposal:?}"
                );
            }
        }
        self.log.push(proposal);
        outcome
    }

    /// The digest of the state, brought up to date with what has changed.
    pub fn followed_digest(&mut self) -> [u8; 32] {
        self.digests[0].absorb(self.state.undigested().unwrap());
        self.digests[0].finish()
    }

    /// Lets time pass, in ticks of at most a second, with sessions renewed before each.
    pub fn pass(&mut self, ms: i64) {
        let mut left = ms;
        while left > 0 {
            let step = left.min(1000);
            left -= step;
            let wall = self.state.clock().wall;
            for (peer, epoch) in self.alive.clone() {
                self.apply(Command::RenewSession { peer, epoch, wall }).unwrap();
            }
            let wall = Timestamp(wall.0 + step);
            self.apply(Command::Tick { term: 1, first: false, delta_ms: step as u32, wall }).unwrap();
        }
    }

    /// Lets time pass until the wall clock shows `secs` after the beginning.
    pub fn until(&mut self, secs: i64) {
        let now = self.state.clock().wall.0;
        self.pass((BEGIN + secs) * 1000 - now);
    }

    /// Writes a checkpoint, and continues with the state that is loaded from it. The old state continues beside it, as that
    /// of a peer that did not restart.
    pub fn restart(&mut self) {
        let before = self.state.digest();
        if let Some(other) = &self.other {
            assert_eq!(other.digest(), before, "peers are alike");
        }
        for change in self.state.drain().rows {
            match change.value {
                Some(make) => drop(self.rows.insert(change.key, make())),
                None => drop(self.rows.remove(&change.key)),
            }
        }
        let loaded = State::load(self.rows.clone(), [], self.index).unwrap();
        assert_eq!(before, loaded.digest(), "what is restored is what was stored");
        // The digest does not see the fields that these have in other rows.
        assert!(loaded.machines().eq(self.state.machines()), "machines are restored");
        assert!(loaded.runs_before(None).eq(self.state.runs_before(None)), "runs are restored");
        assert_eq!(loaded.settings(), self.state.settings());
        self.other = Some(std::mem::replace(&mut self.state, loaded));
        self.digests[1] = std::mem::take(&mut self.digests[0]);
    }

    pub fn configure(&mut self, changes: Vec<Change>) -> Outcome {
        self.apply(Command::Configure(changes))
    }

    pub fn put(&mut self, object: &str, spec: Spec) {
        self.try_put(object, spec).unwrap();
    }

    pub fn try_put(&mut self, object: &str, spec: Spec) -> Outcome {
        self.configure(vec![put(object, spec)])
    }

    pub fn refused(&mut self, object: &str, spec: Spec) -> Rejection {
        self.try_put(object, spec).unwrap_err()
    }

    pub fn try_delete(&mut self, kind: Kind, object: &str) -> Outcome {
        self.configure(vec![delete(kind, object)])
    }

    /// Cluster `web` with nodes, an SSH profile, the counter `load1` and the action `tidy`.
    pub fn fleet(&mut self, nodes: &[&str]) {
        let mut changes = vec![
            put("web", cluster()),
            put("ops", profile(None)),
            put("load1", counter(10)),
            put("tidy", action()),
        ];
        changes.extend(nodes.iter().map(|node_name| put(node_name, node("web"))));
        self.configure(changes).unwrap();
    }

    /// Starts a run of one step over cluster `web`.
    pub fn run_on_web(&mut self, what: Action) -> RunId {
        let step = StartStep {
            what: What::Inline(Arc::new(what)),
            target: Target::Cluster,
            on_failure: OnFailure::Stop,
            with: Default::default(),
        };
        self.start(Scope { cluster: Some(name("web")), node: None }, vec![step])
    }

    pub fn start(&mut self, scope: Scope, steps: Vec<StartStep>) -> RunId {
        self.start_as(&Actor::System, scope, steps).unwrap()
    }

    pub fn start_as(
        &mut self,
        actor: &Actor,
        scope: Scope,
        steps: Vec<StartStep>,
    ) -> Result<RunId, Rejection> {
        let command = Command::StartRun(StartRun { scope, steps });
        match self.propose(Proposal { request: None, origin: actor.clone().into(), command })? {
            Reply::Run(run) => Ok(run),
            other => panic!("{other:?}"),
        }
    }

    pub fn task(&self, id: u64) -> &Task {
        self.state.task(TaskId(id)).unwrap()
    }

    pub fn task_states(&self) -> Vec<TaskState> {
        let mut tasks: Vec<_> = self.state.tasks_before(None).map(|task| task.state).collect();
        tasks.reverse();
        tasks
    }

    pub fn run_state(&self, id: RunId) -> RunState {
        self.state.run(id).unwrap().state
    }

    /// Reports on a task as its current executor. Returns whether the report was accepted.
    pub fn report(&mut self, task: u64, progress: Progress) -> bool {
        let (attempt, session) = {
            let task = self.task(task);
            (task.attempt, task.executor.map_or(0, |executor| executor.session))
        };
        self.report_as(task, attempt, session, progress)
    }

    pub fn report_as(&mut self, task: u64, attempt: u32, session: u64, progress: Progress) -> bool {
        let report = TaskReport { task: TaskId(task), attempt, session, progress };
        match self.apply(Command::TaskReports(vec![report])).unwrap() {
            Reply::Reports(taken) => taken[0],
            other => panic!("{other:?}"),
        }
    }

    pub fn begin(&mut self, task: u64) {
        assert!(self.report(task, Progress::Started), "{:?}", self.task(task));
    }

    pub fn finish(&mut self, task: u64, result: EndingResult) {
        assert!(self.report(task, finished(result)), "{:?}", self.task(task));
    }

    /// Begins and ends a task.
    pub fn carry_out(&mut self, task: u64, result: EndingResult) {
        self.begin(task);
        self.finish(task, result);
    }

    /// Pushes samples of `load1`: node, seconds after the beginning, value. Returns how many were accepted.
    pub fn push(&mut self, samples: &[(&str, i64, f64)]) -> u32 {
        match self.apply(pushed(samples)).unwrap() {
            Reply::Samples { accepted, .. } => accepted,
            other => panic!("{other:?}"),
        }
    }

    /// The messages of all events of the wanted kinds, oldest first.
    pub fn events(&self, wanted: impl Fn(&EventKind) -> bool) -> Vec<String> {
        let all = self.state.events_before(None);
        let mut found: Vec<_> = all.filter(|e| wanted(&e.kind)).map(|e| e.message.clone()).collect();
        found.reverse();
        found
    }
}

pub fn pushed(samples: &[(&str, i64, f64)]) -> Command {
    let keys: Vec<SeriesKey> = samples
        .iter()
        .map(|(node, _, _)| SeriesKey {
            counter: "load1".into(),
            node: (*node).into(),
            target_labels: None,
            own_labels: None,
        })
        .collect();
    let rows = samples.iter().enumerate().map(|(position, (_, at, value))| SampleRow {
        series: RowSeries::New(position as u32),
        at: (BEGIN + at) * 1000,
        value: *value,
    });
    Command::Samples(SampleBatch { source: SampleSource::Push, rows: rows.collect(), keys })
}

pub fn retry(run: RunId) -> Command {
    Command::RetryRun(RetryRun { run, ..RetryRun::default() })
}

pub fn finished(result: EndingResult) -> Progress {
    let exit_code = match result {
        EndingResult::Succeeded => Some(0),
        EndingResult::Failed => Some(1),
        _ => None,
    };
    Progress::Finished(Ending { result, exit_code, reason: None, added_node: None, failure: None })
}

pub fn put(object: &str, spec: Spec) -> Change {
    put_if(object, spec, Expect::Any)
}

pub fn put_if(object: &str, spec: Spec, expect: Expect) -> Change {
    Change::Put { name: name(object), spec, labels: BTreeMap::new(), description: String::new(), expect }
}

pub fn delete(kind: Kind, object: &str) -> Change {
    Change::Delete { kind, name: name(object), expect: Expect::Any }
}

pub fn cluster() -> Spec {
    Spec::Cluster(Cluster::default())
}

pub fn node(cluster: &str) -> Spec {
    node_with(cluster, Some("ops"))
}

pub fn node_with(cluster: &str, profile: Option<&str>) -> Spec {
    Spec::Node(Node {
        cluster: name(cluster),
        hostname: "10.0.0.11".to_string(),
        port: None,
        ssh_profile: profile.map(name),
        jvms: Vec::new(),
        peer_labels: Default::default(),
    })
}

pub fn sealed() -> Sealed {
    Sealed { key_id: 1, wrapped_key: vec![1], ciphertext: vec![2] }
}

pub fn profile(jump: Option<&str>) -> Spec {
    Spec::SshProfile(Box::new(SshProfile {
        user: "ops".to_string(),
        port: 22,
        key: None,
        passphrase: None,
        password: Some(Credential::Sealed(sealed())),
        host_key: HostKeyPolicy::AcceptNew,
        jump: jump.map(name),
        sudo_password: None,
        options: Default::default(),
    }))
}

/// A counter of cluster `web` whose samples are pushed.
pub fn counter(interval: u64) -> Spec {
    Spec::Counter(Arc::new(Counter {
        source: CounterSource::Push,
        interval: secs(interval),
        timeout: secs(5),
        unit: "load".to_string(),
        clusters: vec![ClusterSelector::Named(name("web"))],
    }))
}

pub fn action() -> Spec {
    Spec::Action(Arc::new(command(|_| ())))
}

pub fn command(change: impl FnOnce(&mut Action)) -> Action {
    let mut action = Action {
        kind: ActionKind::Command(CommandAction {
            script: Value::Inline("true".to_string()),
            args: Vec::new(),
            env: BTreeMap::new(),
            stdin: None,
            sudo: false,
        }),
        timeout: secs(60),
        retry: Retry { attempts: 1, backoff: secs(5), on: vec![RetryOn::Failed, RetryOn::TimedOut] },
        on_executor_loss: OnExecutorLoss::Fail,
        spread: Spread::default(),
        result: None,
        script: Default::default(),
        peer_labels: Default::default(),
        parameters: Vec::new(),
        ssh_profile: None,
    };
    change(&mut action);
    action
}

pub fn pause(time: Duration) -> Action {
    command(|action| {
        action.kind = ActionKind::Pause(PauseAction { time });
        action.timeout = time + secs(60);
    })
}

/// `load1 > 4` on cluster `web`, which runs `tidy` on the firing node.
pub fn trigger(change: impl FnOnce(&mut Trigger)) -> Spec {
    let mut trigger = Trigger {
        source: TriggerSource::Conditions(Conditions {
            cluster: name("web"),
            when: vec![Condition {
                counter: name("load1"),
                instance: None,
                op: Operator::Greater,
                threshold: 4.0,
                recover: None,
            }],
            matching: Matching::Any,
            aggregate: Aggregate::Each,
            no_data: NoData::Ignore,
        }),
        hold: Duration::ZERO,
        per: Per::Trigger,
        cooldown: Duration::ZERO,
        enabled: true,
        notify: Notify::default(),
        steps: vec![Step {
            inline: None,
            action: name("tidy"),
            target: Target::FiringNode,
            on_failure: OnFailure::Stop,
            options: Default::default(),
        }],
        job: None,
        at_once: None,
        give_up: None,
    };
    change(&mut trigger);
    Spec::Trigger(Box::new(trigger))
}

pub fn step(action: &str, target: Target, change: impl FnOnce(&mut StepOptions)) -> Step {
    let mut options = StepOptions::default();
    change(&mut options);
    Step { action: name(action), target, on_failure: OnFailure::Stop, options, inline: None }
}

/// Runs `tidy` on cluster `web` every ten seconds.
pub fn webhook() -> Spec {
    Spec::Action(Arc::new(command(|action| {
        action.kind = ActionKind::Webhook(WebhookAction {
            preset: None,
            url: Some(Value::Inline("https://example.com".to_string())),
            token: None,
            chat: None,
            body: None,
            headers: Default::default(),
            signing_key: None,
            ca: None,
        });
    })))
}

pub fn schedule(change: impl FnOnce(&mut Schedule)) -> Spec {
    let mut schedule = Schedule {
        times: Times::Every(secs(10)),
        cluster: Some(name("web")),
        steps: vec![step("tidy", Target::Cluster, |_| ())],
        missed: Missed::Once,
        overlap: Overlap::Allow,
        notify: None,
        enabled: true,
        job: None,
    };
    change(&mut schedule);
    Spec::Schedule(Box::new(schedule))
}

/// A job that runs `tidy` on the cluster `web`.
pub fn job(change: impl FnOnce(&mut rscaler_model::Job)) -> Spec {
    let mut job = rscaler_model::Job {
        is_release: false,
        pins_files: false,
        checks: Default::default(),
        queues_by_cluster: false,
        rolls_back: false,
        per_cluster: Vec::new(),
        after: None,
        pace: None,
        cluster: Some(name("web")),
        parameters: Vec::new(),
        steps: vec![step("tidy", Target::Cluster, |_| ())],
        overlap: rscaler_model::Overlap::Queue,
        refs: None,
        notify: None,
        webhook: None,
    };
    change(&mut job);
    Spec::Job(Box::new(job))
}

pub fn start_job(job: &str, change: impl FnOnce(&mut rscaler_command::StartJob)) -> Command {
    let (scope, with, choices) = Default::default();
    let mut start = rscaler_command::StartJob { job: name(job), scope, with, choices, delivery: None };
    change(&mut start);
    Command::StartJob(Box::new(start))
}

pub fn backup_plan(directory: &str) -> Spec {
    let destination = rscaler_model::BackupDestination::Directory(Some(directory.to_string()));
    let times = rscaler_model::Times::Every(secs(86_400));
    Spec::BackupPlan(Box::new(rscaler_model::BackupPlan { times, keep: 7, destination }))
}

pub fn user(role: Role) -> Spec {
    Spec::User(Box::new(User {
        rights: role.into(),
        password: PasswordHash { hash: sealed(), mark: [0; 8] },
    }))
}

pub fn window(scope: WindowScope, from: i64, to: i64) -> Spec {
    let at = |secs: i64| Timestamp((BEGIN + secs) * 1000);
    let from = at(from);
    let to = at(to);
    Spec::MaintenanceWindow(MaintenanceWindow {
        scope,
        from,
        to,
        reason: String::new(),
        only: None,
        recurrence: None,
    })
}

pub fn join_token(hash: [u8; 32], ttl_ms: u32, role: PeerRole) -> Command {
    let proof = Sealed { key_id: 1, wrapped_key: Vec::new(), ciphertext: Vec::new() };
    Command::CreateJoinToken { hash, ttl_ms, role, proof }
}

/// The first peer of a new control plane that is restored from a backup.
pub fn founder(newest_key: u32) -> Peer {
    Peer {
        name: "p".to_string(),
        peer_addr: "127.0.0.1:1".to_string(),
        api_url: "http://127.0.0.1:2".to_string(),
        role: PeerRole::Voter,
        key: Fingerprint([9; 32]),
        joined: Timestamp((BEGIN + 86_400) * 1000),
        newest_key,
        feature_level: FEATURE_LEVEL,
    }
}
