//! Applies every command in its most expensive form, to a fleet of any size. The benchmark uses this to find the slowest
//! command, and a test to check that each command keeps to its bound.

#![allow(clippy::unwrap_used)]

mod bounds;
mod deliveries;
mod scaling;

use std::sync::Arc;

pub use self::bounds::rows_max;
pub use self::scaling::shrinking_cluster;
use super::testing::*;
use crate::limits;
use rscaler_command::*;
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::*;

/// How large the fleet is.
#[derive(Clone, Copy, Debug)]
pub struct Fleet {
    /// Nodes, all of one cluster; at most 10,000.
    pub nodes: usize,
    /// Counters on each of them, each with a trigger.
    pub counters: usize,
}

/// After how many entries the changes are read, as a peer does for its checkpoints. Otherwise they would be collected for ever.
const CHECKPOINT_EVERY: u64 = 64;

/// Called for each command with a description, the command, and a function that applies it.
pub type Measure<'a> = dyn FnMut(&str, &Command, &mut dyn FnMut()) + 'a;

struct Workload<'a> {
    driver: Driver,
    fleet: Fleet,
    measure: &'a mut Measure<'a>,
}

/// Applies every command in its most expensive form.
pub fn apply_all<'a>(fleet: Fleet, measure: &'a mut Measure<'a>) {
    let mut work = Workload { driver: Driver::with_peers(3), fleet, measure };
    work.build();
    work.measure_samples();
    work.act();
    work.schedule();
    work.scale();
    work.turn_clock_back();
    work.change_peers();
    work.change_little();
    work.push_project();
    work.run_schedule_by_hand();
    work.run_job();
    work.read_policy();
    work.put_files();
    work.change_all();
    work.delete_all();
    work.withdraw_messages();
    work.upgrade();
}

impl Workload<'_> {
    fn apply(&mut self, what: &str, command: Command) -> Outcome {
        // Runs of the control plane itself count like those of triggers, which may have used up their share.
        let is_of_people = matches!(
            command,
            Command::StartRun(_)
                | Command::StartRunWithFiles { .. }
                | Command::ExecuteTrigger { .. }
                | Command::ExecuteSchedule(_)
                | Command::StartJob(_)
                | Command::RetryRun(_)
                | Command::OpenTerminal { .. }
        );
        let actor = match &command {
            Command::CloseSession { peer, .. } => Actor::Peer(*peer),
            _ if is_of_people => Actor::User(name("ada")),
            _ => Actor::System,
        };
        let proposal = Proposal { request: None, origin: actor.into(), command };
        self.driver.index += 1;
        let index = self.driver.index;
        let state = &mut self.driver.state;
        let mut outcome = None;
        (self.measure)(what, &proposal.command, &mut || outcome = Some(state.apply(index, &proposal)));
        state.take_notices();
        if index.is_multiple_of(CHECKPOINT_EVERY) {
            drop((state.drain(), state.undigested()));
        }
        outcome.unwrap()
    }

    /// Begins again with an old log, because only a level that is new causes work.
    fn upgrade(&mut self) {
        self.driver = Driver::at_level(level::FIRST, 3);
        self.build();
        self.measure_samples();
        self.apply("a level is used", Command::UseLevel(FEATURE_LEVEL)).unwrap();
        self.settle("a level is used");
    }

    fn evaluate(&mut self, node: &str) {
        self.configure("a trigger with an expression", vec![put("rule", expression(|_| ()))]);
        let labels = |number: usize| format!("node={node} number={number}");
        let rows: Vec<String> = (0..rscaler_command::Evaluation::ROWS_MAX).map(labels).collect();
        let evaluation =
            self.driver.evaluation("rule", &rows.iter().map(|row| (row.as_str(), 1.0)).collect::<Vec<_>>());
        self.plan_alerts(&evaluation.present);
        self.apply("many alerts begin", Command::Evaluated(vec![evaluation])).unwrap();
        let id = self.driver.state.current_incidents_of(&name("rule")).next().unwrap().0;
        let acknowledge = Command::AcknowledgeIncidents { ids: vec![id], note: String::new() };
        self.apply("an incident is acknowledged", acknowledge).unwrap();
        self.apply("an incident is closed", Command::CloseIncident { id, note: String::new() }).unwrap();
        self.configure("that trigger is deleted", vec![delete(Kind::Trigger, "rule")]);
        let from = rscaler_model::Timestamp(1);
        let to = rscaler_model::Timestamp(2);
        self.apply(
            "a window is planned",
            Command::PlanWindow { window: name("none"), version: (1, 1), from, to },
        )
        .unwrap();
    }

    fn plan_alerts(&mut self, alerts: &[(u64, Arc<Alert>)]) {
        use rscaler_command::opinions::{AT_ONCE_MAX, Opinion, Route};
        use rscaler_command::plans::{Operation, PeerReport, Plan, PlannedChange, Premise};
        let trigger = built_in::BuiltIn::DiskFills.name();
        let premises = vec![Premise::Peer(PeerId(1)); Plan::PREMISES_MAX / Plan::CHANGES_MAX];
        let mut raised = Vec::new();
        let mut ended = Vec::new();
        for (id, alert) in alerts.iter().cloned() {
            let operation = Operation::RaiseAlert { trigger: trigger.clone(), id, alert };
            raised.push(PlannedChange { premises: premises.clone(), operation });
            let operation = Operation::EndAlert { trigger: trigger.clone(), id };
            ended.push(PlannedChange { premises: premises.clone(), operation });
        }
        for (revision, changes) in [(0, raised), (1, ended)] {
            let term = self.driver.state.globals.tick_term;
            let plan = Plan { planner: name("troubles"), term, revision, changes };
            self.apply("a plan changes many alerts", Command::Plan(plan)).unwrap();
        }
        let report = PeerReport::Machine(Vec::new());
        self.apply("a peer reports", Command::NotePeer { peer: PeerId(1), report }).unwrap();
        for opinion in [Some(Opinion::CutOff), None] {
            let hosts = self.driver.state.assignments().take(AT_ONCE_MAX);
            let opinions = hosts.map(|(host, _)| (Route::login(host), opinion)).collect();
            self.apply("second opinions", Command::NoteOpinions { peer: PeerId(1), opinions }).unwrap();
        }
    }

    fn configure(&mut self, what: &str, changes: Vec<Change>) {
        self.apply(what, Command::Configure(changes)).unwrap();
        self.settle(what);
    }

    /// Ticks until no work is left that was too much for one entry.
    fn settle(&mut self, after: &str) {
        let what = format!("a tick after: {after}");
        self.tick(&what, 100);
        while self.driver.state.has_work_left() {
            self.tick(&what, 100);
        }
    }

    fn tick(&mut self, what: &str, ms: u32) {
        for (peer, epoch) in self.driver.alive.clone() {
            let wall = self.driver.state.clock().wall;
            self.apply("a session is renewed", Command::RenewSession { peer, epoch, wall }).unwrap();
        }
        let wall = Timestamp(self.driver.state.clock().wall.0 + i64::from(ms));
        self.apply(what, Command::Tick { term: 1, first: false, delta_ms: ms, wall }).unwrap();
    }

    fn node(&self, number: usize) -> String {
        format!("node{number:05}")
    }

    fn counter(&self, number: usize) -> String {
        format!("counter{number:03}")
    }

    fn nodes(&self, change: impl Fn(&str) -> Change) -> Vec<Change> {
        (0..self.fleet.nodes).map(|number| change(&self.node(number))).collect()
    }

    fn counters(&self, change: impl Fn(&str) -> Change) -> Vec<Change> {
        (0..self.fleet.counters).map(|number| change(&self.counter(number))).collect()
    }

    fn trigger_on(counter: &str, threshold: f64) -> Spec {
        Self::trigger_with(counter, threshold, true)
    }

    fn trigger_with(counter: &str, threshold: f64, enabled: bool) -> Spec {
        trigger(|trigger| {
            trigger.enabled = enabled;
            trigger.conditions_mut().when[0].counter = name(counter);
            trigger.conditions_mut().when[0].threshold = threshold;
            trigger.per = Per::Node;
        })
    }

    fn build(&mut self) {
        self.configure(
            "a cluster",
            vec![put("web", cluster()), put("ops", profile(None)), put("tidy", action())],
        );
        self.configure("all nodes are created", self.nodes(|node_name| put(node_name, node("web"))));
        self.configure("all counters are created", self.counters(|name| put(name, counter(10))));
        self.configure("a trigger for each counter is created", self.triggers(4.0, true));
    }

    /// Pushes samples of a counter on some nodes, in the largest batches that are allowed.
    fn push(&mut self, what: &str, counter: usize, nodes: usize, value: f64) {
        let at = self.driver.state.clock().wall.0;
        let all: Vec<usize> = (0..nodes).collect();
        for nodes in all.chunks(SampleBatch::ROWS_MAX) {
            let key = |number: &usize| SeriesKey {
                counter: self.counter(counter).into(),
                node: self.node(*number).into(),
                target_labels: None,
                own_labels: None,
            };
            let keys: Vec<SeriesKey> = nodes.iter().map(key).collect();
            let rows = (0..keys.len() as u32).map(|row| SampleRow { series: RowSeries::New(row), at, value });
            let batch = SampleBatch { source: SampleSource::Push, rows: rows.collect(), keys };
            let command = Command::Samples(batch);
            self.apply(what, if counter.is_multiple_of(2) { command } else { command.packed() }).unwrap();
        }
    }

    fn measure_samples(&mut self) {
        for counter in 0..self.fleet.counters {
            self.push("samples of new series", counter, self.fleet.nodes, 1.0);
        }
        for number in 0..self.fleet.nodes {
            let node = name(&self.node(number));
            let epoch = self.driver.state.assignment(&node).unwrap().epoch;
            let at = self.driver.state.clock().wall;
            let reports = (0..self.fleet.counters).map(|counter| CheckReport {
                counter: name(&self.counter(counter)),
                at,
                failure: (number % 2 == 0).then(|| (FailureKind::Unreachable, "no route to it".to_string())),
                failures: 1,
                output: None,
                facts: Default::default(),
            });
            let batch = CheckBatch { node, epoch, reports: reports.collect() };
            let collected = Collected { samples: Vec::new(), checks: vec![batch.clone()] };
            let command = if number % 4 < 2 { Command::Checks(batch) } else { Command::Collected(collected) };
            self.apply("checks of a node", command).unwrap();
        }
        self.tick("a tick", 1000);
        self.push("samples of known series", 0, self.fleet.nodes, 1.0);
        self.tick("a tick", 1000);
        self.push("samples that fire", 0, self.fleet.nodes.min(SampleBatch::ROWS_MAX), 9.0);
        self.settle("samples that fire");
        // The control plane looks for old samples every ten seconds.
        for _ in 0..20 {
            self.tick("a tick", 1000);
        }
    }

    /// Lets all triggers fire on all nodes. That is more than there may be runs at once.
    fn fire_all(&mut self) {
        for counter in 0..self.fleet.counters {
            self.tick("a tick", 1000);
            self.push("samples that fire without room for runs", counter, self.fleet.nodes, 9.0);
        }
    }

    /// Lets all triggers fire, and then sets back a clock that was ahead.
    fn turn_clock_back(&mut self) {
        self.fire_all();
        let before = self.driver.state.clock().wall.0;
        let ahead = Timestamp(before + 3_600_000);
        for (peer, _) in self.driver.alive.clone() {
            let capabilities =
                Capabilities { work: ["ssh".to_string()].into(), tasks_max: 64, version: "0".to_string() };
            let api_url = format!("http://127.0.0.{peer}:8000");
            let boot = u128::from(peer.0) << 64;
            let open = Command::OpenSession { peer, boot, capabilities, api_url, wall: ahead };
            let opened = self.apply("a peer begins anew with a wrong clock", open).unwrap();
            let Reply::Session { epoch, .. } = opened else { panic!("{opened:?}") };
            self.driver.alive.insert(peer, epoch);
        }
        self.tick("a tick", 1000);
        assert!(self.driver.state.clock().wall >= ahead);
        for second in 0..120 {
            let wall = Timestamp(before + second * 1000);
            for (peer, epoch) in self.driver.alive.clone() {
                self.apply("a session is renewed", Command::RenewSession { peer, epoch, wall }).unwrap();
            }
            let tick = Command::Tick { term: 1, first: false, delta_ms: 1000, wall };
            self.apply("a tick: the clock goes back", tick).unwrap();
        }
        assert!(self.driver.state.clock().wall < ahead);
        self.settle("the clock went back");
    }

    fn start(&mut self, what: &str) -> RunId {
        let step = StartStep {
            what: What::Named(name("tidy")),
            target: Target::Cluster,
            on_failure: OnFailure::Stop,
            with: Default::default(),
        };
        let scope = Scope { cluster: Some(name("web")), node: None };
        let started = self.apply(what, Command::StartRun(StartRun { scope, steps: vec![step] })).unwrap();
        self.settle(what);
        let Reply::Run(run) = started else { panic!("{started:?}") };
        run
    }

    fn act(&mut self) {
        let run = self.start("a run on all nodes");
        let held = || {
            self.driver.state.open_tasks().filter_map(|task| Some((task.id, task.attempt, task.executor?)))
        };
        let report = |progress: Progress| {
            let reports = held().map(|(task, attempt, executor)| TaskReport {
                task,
                attempt,
                session: executor.session,
                progress: progress.clone(),
            });
            Command::TaskReports(reports.collect())
        };
        // As many of the smallest pieces as one entry accepts.
        let tasks = held().count();
        let piece = OutputChunk { attempt: 1, stream: Stream::Stdout, bytes: b"x"[..].into() };
        let output = Progress::Output { chunks: vec![piece; 5_400 / tasks], missed_bytes: 0 };
        let begun = report(Progress::Started);
        let output = report(output);
        let ended = report(finished(EndingResult::Failed));
        self.apply("tasks begin", begun).unwrap();
        // Each piece takes more than 100 bytes, so the last ones exceed the budget.
        for _ in 0..limits::OUTPUT_BYTES / (5_000 * 100) {
            self.apply("the output of tasks", output.clone()).unwrap();
        }
        self.apply("tasks end", ended).unwrap();
        for paused in [true, false] {
            self.apply("a run on all nodes is paused or resumed", Command::PauseRun { run, paused }).unwrap();
        }
        let last = self.driver.state.open_tasks().last().unwrap().id;
        self.apply("a task is cancelled", Command::CancelTask(last)).unwrap();
        self.apply("a run on all nodes is cancelled", Command::CancelRun(run)).unwrap();
        self.settle("a run on all nodes is cancelled");
        let cancelled: Vec<RunId> = self.driver.state.runs_before(None).map(|run| run.id).collect();
        for run in cancelled {
            let _ = self.apply("a run is cancelled", Command::CancelRun(run));
        }
        // Tasks that peers have begun time out by themselves.
        for _ in 0..80 {
            self.tick("a tick", 1000);
        }
        self.apply("a run on all nodes is tried again", retry(run)).unwrap();
        self.settle("a run on all nodes is tried again");
        let trigger = name(&self.counter(0));
        let node = Some(name(&self.node(0)));
        self.apply(
            "a trigger is acknowledged",
            Command::Acknowledge { trigger: trigger.clone(), note: String::new() },
        )
        .unwrap();
        self.apply("a trigger is executed", Command::ExecuteTrigger { trigger, node }).unwrap();
    }

    /// As many schedules as one command has. Each searches all nodes, and then waits for approval of a step on all of them.
    fn schedule(&mut self) {
        let one = NodeSelector { names: vec![format!("{}*", self.node(0))], ..NodeSelector::default() };
        let approval = Some(Approval { role: Role::Operator, within: secs(5) });
        let schedule = |number: usize| {
            let first = match number {
                0 => step("tidy", Target::Cluster, |options| options.approval = approval),
                _ => step("tidy", Target::Selected(Box::new(one.clone())), |_| ()),
            };
            put(&format!("s{number}"), schedule(|schedule| schedule.steps = vec![first]))
        };
        self.configure("schedules", (0..DueTimes::SCHEDULES_MAX).map(schedule).collect());
        self.tick("a tick", 1000);
        let state = &self.driver.state;
        let times = vec![state.clock().wall];
        let due = state.objects_of(Kind::Schedule).map(|(name, object)| DueTimes {
            schedule: name.clone(),
            version: (object.meta.uid, object.meta.version),
            times: times.clone(),
        });
        self.apply("the times of schedules", Command::RunSchedules(due.collect())).unwrap();
        let run = self.driver.state.schedule_progress(&name("s0")).unwrap().run.unwrap();
        self.apply("a step on all nodes is approved", Command::DecideStep { run, step: 0, approved: true })
            .unwrap();
        self.settle("the times of schedules");
        let scheduled =
            self.driver.state.runs_before(None).filter(|run| matches!(run.cause, Cause::Schedule { .. }));
        for run in scheduled.map(|run| run.id).collect::<Vec<_>>() {
            self.apply("a run is cancelled", Command::CancelRun(run)).unwrap();
        }
        let all = (0..DueTimes::SCHEDULES_MAX).map(|number| delete(Kind::Schedule, &format!("s{number}")));
        self.configure("schedules are deleted", all.collect());
    }

    fn run_schedule_by_hand(&mut self) {
        let steps = vec![step("tidy", Target::Cluster, |_| ())];
        self.configure("a schedule", vec![put("by-hand", schedule(|schedule| schedule.steps = steps))]);
        let started = self.apply("a schedule is run by hand", Command::ExecuteSchedule(name("by-hand")));
        let Ok(Reply::Run(run)) = started else { panic!("{started:?}") };
        self.apply("a run is cancelled", Command::CancelRun(run)).unwrap();
        self.configure("a schedule is deleted", vec![delete(Kind::Schedule, "by-hand")]);
    }

    fn run_job(&mut self) {
        self.configure("a job", vec![put("release", job(|_| ()))]);
        let started = self.apply("a job is run", start_job("release", |_| ()));
        let Ok(Reply::Run(run)) = started else { panic!("{started:?}") };
        self.apply("a run is cancelled", Command::CancelRun(run)).unwrap();
        self.configure("a job is deleted", vec![delete(Kind::Job, "release")]);
    }

    fn change_peers(&mut self) {
        let peer = PeerId(4);
        let hash = [4; 32];
        let token = Command::CreateJoinToken { hash, ttl_ms: 60_000, role: PeerRole::Voter, proof: sealed() };
        self.apply("a join token", token).unwrap();
        let peer_addr = "127.0.0.4:7000".to_string();
        let api_url = "http://127.0.0.4:8000".to_string();
        let admit = Command::AdmitPeer {
            token: Some(hash),
            name: "peer4".to_string(),
            peer_addr,
            api_url: api_url.clone(),
            key: Fingerprint([4; 32]),
            feature_level: FEATURE_LEVEL,
        };
        self.apply("a peer is admitted", admit).unwrap();
        self.apply("a peer's role", Command::SetPeerRole { peer, role: PeerRole::Learner }).unwrap();
        self.apply(
            "a peer moves",
            Command::AnnouncePeer {
                peer,
                peer_addr: "127.0.0.5:7000".to_string(),
                feature_level: FEATURE_LEVEL,
            },
        )
        .unwrap();
        let work = ["ssh".to_string()].into();
        let capabilities = Capabilities { work, tasks_max: 1000, version: "0".to_string() };
        let wall = self.driver.state.clock().wall;
        let open = Command::OpenSession { peer, boot: 4, capabilities, api_url, wall };
        let opened = self.apply("a peer takes its share of nodes and tasks", open).unwrap();
        let Reply::Session { epoch, .. } = opened else { panic!("{opened:?}") };
        self.driver.alive.insert(peer, epoch);
        self.settle("a peer takes its share of nodes and tasks");
        // The first peer no longer renews its session.
        self.driver.alive.remove(&PeerId(1));
        for _ in 0..4 {
            self.tick("a tick: a peer falls silent", 1000);
        }
        self.apply("a peer is drained", Command::DrainPeer { peer: PeerId(2), drain: true }).unwrap();
        self.apply("a peer is removed", Command::RemovePeer(PeerId(2))).unwrap();
        self.driver.alive.remove(&PeerId(2));
        let close =
            Command::CloseSession { peer: PeerId(3), epoch: self.driver.alive[&PeerId(3)], draining: false };
        self.driver.alive.remove(&PeerId(3));
        self.apply("a peer stops", close).unwrap();
    }

    fn change_little(&mut self) {
        let first = self.node(0);
        let counter_name = self.counter(0);
        let key = "ssh-ed25519 AAAA".to_string();
        let node_name = name(&first);
        let keys = vec![key.clone()];
        let (peer, session) =
            self.driver.state.sessions().map(|(peer, own)| (peer, own.epoch)).next().unwrap();
        let terminal = Command::OpenTerminal { node: node_name.clone(), command: None, peer, session };
        self.apply("a terminal", terminal).unwrap();
        let path = self.driver.state.host_path(&node_name).unwrap();
        let shown = Command::IdentifyHost { node: node_name.clone(), path: path.clone(), key: key.clone() };
        self.apply("a host shows its key", shown).unwrap();
        self.apply("a host key", Command::RecordHostKey { node: node_name.clone(), path, key }).unwrap();
        self.apply("host keys", Command::SetHostKeys { node: node_name, keys }).unwrap();
        let settings = Settings { keep_raw: secs(86_400), ..Settings::default() };
        self.apply("settings", Command::ChangeSettings { settings: settings.clone(), version: None })
            .unwrap();
        let limit = Command::ChangeSettingsAndLimit { settings, keep_bytes: Some(1 << 20), version: None };
        self.apply("a limit for samples", limit).unwrap();
        let before = self.driver.state.clock().wall;
        self.apply("samples are cut", Command::CutSamples { before, keep_bytes: 1 << 20 }).unwrap();
        let series = self.driver.state.series().of_counter(&counter_name);
        self.apply("samples are deleted", Command::DeleteSamples { series, what: String::new() }).unwrap();
        self.settle("samples are deleted");
        let mut settings = Box::new(self.driver.state.settings().clone());
        settings.keep_bytes = Some(1 << 19);
        self.apply("all settings", Command::PutSettings { settings, version: None }).unwrap();
        self.apply("no delay", Command::EndDeletionDelay).unwrap();
        self.apply("space is freed", Command::FreeSpace { delta_ms: 500 }).unwrap();
        self.configure("a backup plan", vec![put("daily", backup_plan("/mnt/backups"))]);
        let (peer, session) = self.driver.alive.first_key_value().map(|(peer, own)| (*peer, *own)).unwrap();
        let begin =
            BackupChange::Begin { plan: name("daily"), maker: Executor { peer, session }, after: None };
        self.apply("a backup begins", Command::Backup(begin)).unwrap();
        self.driver.state.pause_plane();
        self.apply("a pause ends", Command::Resume).unwrap();
        self.apply("a pause after a recovery", Command::Pause).unwrap();
        self.apply("that pause ends", Command::Resume).unwrap();
        self.apply("a secret is erased", Command::EraseSecret(name("db"))).unwrap();
        let resent = Command::Resent { action: name("tidy"), failure: Some("why".to_string()) };
        self.apply("alerts are not taken", resent).unwrap();
        self.apply("events are logged", Command::EventsLogged(rscaler_model::EventId(1))).unwrap();
        self.read_with_labels();
        self.evaluate(&first);
        self.apply("a digest", Command::VerifyDigest { index: 1, digest: [0; 32] }).unwrap();
        self.configure("a node is changed", vec![put(&first, node_with("web", None))]);
        self.configure("a node is deleted", vec![delete(Kind::Node, &first)]);
        self.configure("a node is created", vec![put(&first, node("web"))]);
        self.configure("a counter is changed", vec![put(&counter_name, counter(20))]);
        self.configure(
            "a trigger is changed",
            vec![put(&counter_name, Self::trigger_on(&counter_name, 5.0))],
        );
        let to = self.driver.state.clock().wall.0 / 1000 - BEGIN + 100;
        let window = window(WindowScope::Cluster(name("web")), 0, to);
        self.configure("a maintenance window", vec![put("upgrade", window)]);
        self.configure("an administrator", vec![put("ada", user(Role::Admin))]);
        self.apply("keys are replaced", Command::RotateKeys).unwrap();
        let key = self.driver.state.keys().wanted;
        self.apply("a peer has a key", Command::HoldKey { peer: PeerId(1), key, digest: [1; 32] }).unwrap();
        let ada = name("ada");
        let object = Arc::clone(self.driver.state.object(Kind::User, &ada).unwrap());
        let values = object.spec.sealed(&ada).into_iter().map(|(_, value)| value.clone()).collect();
        let resealed = Resealed { kind: Kind::User, name: ada, version: object.meta.version, values };
        let objects = vec![resealed; Resealed::OBJECTS_MAX];
        self.apply("sealed values are sealed anew", Command::Reseal(objects)).unwrap();
        let failed = FailedLogins { address: None, count: 9, users: vec![name("ada"); 3], more_users: true };
        let failed = Command::RecordFailedLogins(vec![failed; FailedLogins::PLACES_MAX]);
        self.apply("failed log-ins", failed).unwrap();
        let refusals =
            Refusals { origin: Actor::User(name("ada")).into(), count: 2, text: Some("x".repeat(600)) };
        self.apply("refusals", Command::RecordRefusals(vec![refusals; Refusals::ITEMS_MAX])).unwrap();
        self.apply("a backup", Command::RecordActivity(Activity::Backup)).unwrap();
        let activity = Activity::CounterTrial { counter: name("load1"), what: "once".to_string() };
        self.apply("a trial", Command::RecordActivityAt { activity, cluster: name("web"), node: None })
            .unwrap();
        let last = LogPosition { term: 1, index: self.driver.index };
        let peers = self.driver.state.peers().map(|(peer, _)| (peer, last)).collect();
        self.apply("what peers have acknowledged", Command::RecordAcknowledged(peers)).unwrap();
        let token = Box::new(Token::new(Role::Viewer, TokenHash { key_id: 1, mac: [7; 32] }, None));
        let changes = vec![put("login", Spec::Token(token))];
        let login = Command::ChangeLogins { event: LoginEvent::LoggedIn, changes };
        self.apply("a login", login).unwrap();
        self.apply("a survivor goes on alone", Command::GoOnAlone { newest_key: key, wall: Timestamp(0) })
            .unwrap();
    }

    /// The commands of counters that have labels, or are read once for a cluster.
    fn read_with_labels(&mut self) {
        let Spec::Counter(usual) = counter(10) else { return };
        let of = |source| Spec::Counter(Arc::new(Counter { source, ..Counter::clone(&usual) }));
        let sent = CounterSource::RemoteWrite(RemoteWriteCounter { filter: MetricFilter::default() });
        let query = QueryCounter { query: "up".to_string(), scope: QueryScope::Cluster, default: None };
        self.configure(
            "counters are created",
            vec![put("agents", of(sent)), put("up", of(CounterSource::Query(query)))],
        );
        let described =
            |number: usize| MetricMetadata { metric: format!("m{number}"), ..MetricMetadata::default() };
        let metrics = (0..MetricMetadata::AT_ONCE_MAX).map(described).collect();
        self.apply("metrics are described", Command::DescribeMetrics { counter: name("agents"), metrics })
            .unwrap();
        let failed = Command::ClusterReading {
            counter: name("up"),
            cluster: name("web"),
            failure: Some("why".to_string()),
        };
        self.apply("a query fails", failed).unwrap();
        self.configure(
            "counters are deleted",
            vec![delete(Kind::Counter, "agents"), delete(Kind::Counter, "up")],
        );
    }

    fn push_project(&mut self) {
        self.configure("a project", vec![put("shop", Spec::Project(Box::default()))]);
        let add = |content: &[u8]| Command::Project(ProjectChange::AddPiece(content.into()));
        let largest = vec![7; Piece::BYTES_MAX];
        self.apply("a piece of a project", add(&largest)).unwrap();
        let mut pieces = vec![Piece::digest(&largest)];
        for number in 1..ProjectVersion::PIECES_MAX {
            self.driver.apply(add(&number.to_be_bytes())).unwrap();
            pieces.push(Piece::digest(&number.to_be_bytes()));
        }
        let version = NewVersion { project: name("shop"), pieces, files: 1, bytes: 1, commit: None };
        self.apply("a version of a project", Command::Project(ProjectChange::AddVersion(version.clone())))
            .unwrap();
        let start = crate::testing::start_in_project();
        let started =
            self.apply("a run with its own files", Command::StartRunWithFiles { start, files: version });
        if let Ok(Reply::Run(run)) = started {
            self.driver.apply(Command::CancelRun(run)).unwrap();
        }
    }

    /// Writes files until there is no room even for the smallest one.
    fn put_files(&mut self) {
        let put = |number: usize, bytes: usize| FilePut {
            name: name(&format!("file{number}")),
            file: File { content: vec![0u8; bytes].into() },
            expect: Expect::Any,
        };
        let many = |from: usize| {
            Command::PutFiles((from..from + FilePut::PUTS_MAX).map(|number| put(number, 7)).collect())
        };
        self.apply("files", many(0)).unwrap();
        self.configure("a file is deleted", vec![delete(Kind::File, "file0")]);
        let mut bytes = File::BYTES_MAX;
        let mut count = FilePut::PUTS_MAX;
        while bytes > 0 {
            let stored = self.apply("a large file", Command::PutFiles(vec![put(count, bytes)])).unwrap();
            match stored {
                Reply::Files(stored) if stored[0].is_ok() => count += 1,
                _ => bytes /= 2,
            }
        }
        self.apply("files for which there is no room", many(count)).unwrap();
        let large = (FilePut::PUTS_MAX..count).map(|number| delete(Kind::File, &format!("file{number}")));
        self.configure("large files are deleted", large.collect());
    }

    fn change_all(&mut self) {
        self.configure(
            "all nodes are changed",
            self.nodes(|node_name| put(node_name, node_with("web", None))),
        );
        self.configure("all nodes are changed back", self.nodes(|node_name| put(node_name, node("web"))));
        self.configure("all counters are changed", self.counters(|name| put(name, counter(30))));
        // Each trigger forgets what it tracks on all nodes.
        self.configure("all triggers are changed", self.triggers(5.0, true));
        self.fire_all();
        self.configure("all triggers are disabled", self.triggers(5.0, false));
        self.configure("all triggers are enabled", self.triggers(5.0, true));
        self.fire_all();
        let script = SshCounter { script: Value::Inline("nproc".to_string()), parse: Parse::Number };
        let others = self.counters(|name| {
            let Spec::Counter(mut other) = counter(30) else { unreachable!() };
            Arc::make_mut(&mut other).source = CounterSource::Ssh(script.clone());
            put(name, Spec::Counter(other))
        });
        self.configure("all counters measure something else", others);
        self.fire_all();
    }

    fn triggers(&self, threshold: f64, enabled: bool) -> Vec<Change> {
        self.counters(|name| put(name, Self::trigger_with(name, threshold, enabled)))
    }

    /// All nodes come back with their samples.
    fn undo_deletion_of_nodes(&mut self) {
        let changes = self.nodes(|node_name| put(node_name, node("web")));
        let uid = |number| Some(self.driver.state.object(Kind::Node, &name(&self.node(number)))?.meta.uid);
        let uids = (0..changes.len()).map(uid).collect();
        self.configure(
            "all nodes are deleted by mistake",
            self.nodes(|node_name| delete(Kind::Node, node_name)),
        );
        self.apply("that is undone", Command::Undo { changes, uids }).unwrap();
        assert!(self.driver.state.has_returning_samples());
        self.settle("that is undone");
    }

    fn delete_all(&mut self) {
        self.configure("all triggers are deleted", self.counters(|name| delete(Kind::Trigger, name)));
        self.undo_deletion_of_nodes();
        let half = self.fleet.counters / 2;
        let mut counters = self.counters(|name| delete(Kind::Counter, name));
        let rest = counters.split_off(half);
        self.configure("half of the counters are deleted", counters);
        self.configure("all nodes are deleted", self.nodes(|node_name| delete(Kind::Node, node_name)));
        self.configure("the other counters are deleted", rest);
        let window = delete(Kind::MaintenanceWindow, "upgrade");
        self.configure("the cluster is deleted", vec![window, delete(Kind::Cluster, "web")]);
        let store = self.driver.state.series();
        let series = store.counters().flat_map(|counter| store.of_counter(counter)).collect();
        self.apply("what is left is deleted", Command::DeleteSamples { series, what: String::new() })
            .unwrap();
        self.settle("what is left is deleted");
        assert_eq!(self.driver.state.series().status().series, 0);
        assert_eq!(self.driver.state.samples.checks().len(), 0);
    }
}
