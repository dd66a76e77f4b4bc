//! Tests with the largest objects, runs and outputs that the control plane accepts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_codec::size_plain;
use rscaler_command::{
    Change, Command, Expect, Outcome, Progress, Proposal, RejectionKind, Reply, TaskReport,
};
use rscaler_model::*;
use rscaler_replication::peer::{Peer, restore};
use rscaler_state::State;
use rscaler_state::limits;

use crate::fleet::{Fleet, propose, wait_for};

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

/// Calls `make` with a text of such a length that the encoded result has `bytes` bytes.
fn filled(bytes: usize, make: impl Fn(String) -> Spec) -> Spec {
    // This text is long enough for its encoded length to take as many bytes as that of the final text.
    let around = size_plain(&make("x".repeat(bytes / 2 + 1))) - (bytes / 2 + 1);
    make("x".repeat(bytes - around))
}

fn action(stdin: String, number: usize) -> Action {
    let command = CommandAction {
        script: Value::Inline(format!("echo {number:02}")),
        args: Vec::new(),
        env: BTreeMap::new(),
        stdin: Some(Value::Inline(stdin)),
        sudo: false,
    };
    Action {
        kind: ActionKind::Command(command),
        ssh_profile: None,
        timeout: Duration::from_secs(60),
        retry: Retry { attempts: 1, backoff: Duration::ZERO, on: Vec::new() },
        on_executor_loss: OnExecutorLoss::Fail,
        spread: Spread::default(),
        result: None,
        script: Default::default(),
        peer_labels: Default::default(),
        parameters: Vec::new(),
    }
}

/// The action that a scaling policy needs.
fn deploy() -> Action {
    let deploy = DeployNodeAction {
        source: MachineSource::Ec2(name("largest")),
        ssh_profile: name("largest"),
        jvms: Vec::new(),
        labels: Default::default(),
        steps: Vec::new(),
        part: DeployPart::Launch,
        pool_host: None,
    };
    let kind = ActionKind::DeployNode(deploy);
    Action { kind, timeout: Duration::from_secs(900), ..action(String::new(), 0) }
}

fn largest_action(number: usize, more: usize) -> Spec {
    // The limit is for the encoded action, without the byte for its variant in `Spec`.
    filled(limits::ACTION_BYTES_MAX + 1 + more, |text| Spec::Action(Arc::new(action(text, number))))
}

fn peer_labels() -> impl Iterator<Item = String> {
    (0..16).map(|number| format!("zone=eu-{number}"))
}

fn sealed(bytes: usize) -> Sealed {
    Sealed { key_id: 1, wrapped_key: vec![1; 60], ciphertext: vec![2; bytes] }
}

/// The largest content of a kind. If the kind has no fixed size, it is `more` bytes larger than allowed.
fn largest(kind: Kind, more: usize) -> Spec {
    let bytes = kind.info().bytes_max + more;
    match kind {
        Kind::Cluster => Spec::Cluster(Cluster::default()),
        Kind::Node => Spec::Node(Node {
            cluster: name("web"),
            hostname: "h".repeat(255 + more),
            port: Some(65_535),
            ssh_profile: Some(name("largest")),
            jvms: (0..64).map(|number| name(&format!("jvm-{number}"))).collect(),
            peer_labels: peer_labels().collect(),
        }),
        Kind::SshProfile => filled(bytes, |host_key| {
            Spec::SshProfile(Box::new(SshProfile {
                user: "ops".to_string(),
                port: 22,
                key: None,
                passphrase: None,
                password: Some(Credential::Sealed(sealed(100))),
                host_key: HostKeyPolicy::Pinned(vec![format!("ssh-ed25519 {host_key}")]),
                jump: None,
                sudo_password: None,
                options: Default::default(),
            }))
        }),
        Kind::JvmProfile => filled(bytes, |trusted| {
            Spec::JvmProfile(Box::new(JvmProfile {
                port: Some(9010),
                url: None,
                user: None,
                password: None,
                tls: true,
                trust_store: Some(Value::Inline(trusted)),
                trust_store_password: None,
                tls_server_name: None,
                transport: JvmTransport::Rmi,
                process: None,
            }))
        }),
        Kind::Counter => Spec::Counter(Arc::new(Counter {
            source: CounterSource::Ssh(SshCounter {
                script: Value::Inline("x".repeat((1 << 20) + more)),
                parse: Parse::Number,
            }),
            interval: Duration::from_secs(10),
            timeout: Duration::from_secs(5),
            unit: "u".repeat(32),
            clusters: vec![ClusterSelector::All],
        })),
        Kind::Ec2Profile => Spec::Ec2Profile(Box::new(Ec2Profile {
            region: "eu-west-1".to_string(),
            image_id: Some("ami-1".to_string()),
            launch_template: None,
            launch_template_version: None,
            instance_types: vec!["t3.small".to_string()],
            key_name: None,
            security_groups: Vec::new(),
            subnets: Vec::new(),
            user_data: Some(Value::Inline("x".repeat((16 << 10) + more))),
            instance_profile: None,
            metadata_tokens: true,
            disks: Vec::new(),
            spot: false,
            tags: Default::default(),
            load_balancers: Vec::new(),
            target_groups: Vec::new(),
            address: Ec2Address::PrivateIp,
            endpoint_url: None,
            options: Default::default(),
            credentials: None,
        })),
        Kind::ScalingPolicy => Spec::ScalingPolicy(Box::new(ScalingPolicy {
            cluster: name("web"),
            min: 0,
            max: 10,
            deploy: name("deploy"),
            remove: None,
            rules: Vec::new(),
            cooldown_out: Duration::ZERO,
            cooldown_in: Duration::ZERO,
            warm_up: Duration::ZERO,
            replace_unreachable: None,
            dry_run: false,
            balancers: Vec::new(),
            unhealthy: None,
            unhealthy_for: None,
            busy: None,
            interval: None,
        })),
        Kind::Trigger => filled(bytes, |instance| {
            let condition = Condition {
                counter: name("largest"),
                instance: Some(instance),
                op: Operator::Greater,
                threshold: 4.0,
                recover: None,
            };
            let step = |number| Step {
                inline: None,
                action: name(&format!("largest-{number}")),
                target: Target::Named(name("largest")),
                on_failure: OnFailure::Continue,
                options: Default::default(),
            };
            Spec::Trigger(Box::new(Trigger {
                source: TriggerSource::Conditions(Conditions {
                    cluster: name("web"),
                    when: vec![condition],
                    matching: Matching::Any,
                    aggregate: Aggregate::Each,
                    no_data: NoData::Ignore,
                }),
                notify: Default::default(),
                hold: Duration::ZERO,
                per: Per::Trigger,
                cooldown: Duration::ZERO,
                enabled: true,
                steps: (0..limits::STEPS_MAX).map(step).collect(),
                job: None,
                at_once: None,
                give_up: None,
            }))
        }),
        Kind::MachineProfile => filled(bytes, |script| {
            let supply = Supply::Pool {
                hosts: vec!["a".to_string()],
                start: Some(Value::Inline(script + ":")),
                stop: None,
            };
            let timeout = Duration::from_secs(1);
            Spec::MachineProfile(Box::new(MachineProfile {
                supply,
                node: None,
                sudo: false,
                env: Default::default(),
                timeout,
            }))
        }),
        Kind::Job => filled(bytes, |filling| {
            let step = Step {
                inline: None,
                action: name("largest"),
                target: Target::Cluster,
                on_failure: OnFailure::Stop,
                options: Default::default(),
            };
            let key_id = 1;
            let wrapped_key = filling.into_bytes();
            let secret = Some(Credential::Sealed(Sealed { key_id, wrapped_key, ciphertext: Vec::new() }));
            let (events, conditions, with) = Default::default();
            Spec::Job(Box::new(Job {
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
                steps: vec![step],
                overlap: Overlap::Queue,
                refs: None,
                notify: None,
                webhook: Some(JobWebhook { secret, events, conditions, with, reference: None }),
            }))
        }),
        Kind::Schedule => filled(bytes, |time_zone| {
            let step = Step {
                inline: None,
                action: name("largest"),
                target: Target::Cluster,
                on_failure: OnFailure::Stop,
                options: Default::default(),
            };
            Spec::Schedule(Box::new(Schedule {
                times: Times::Cron { cron: "0 3 * * *".to_string(), time_zone },
                cluster: Some(name("web")),
                steps: vec![step],
                job: None,
                missed: Missed::All,
                overlap: Overlap::Queue,
                notify: None,
                enabled: false,
            }))
        }),
        Kind::Action => largest_action(0, more),
        Kind::File => Spec::File(File { content: vec![7; File::BYTES_MAX + more].into() }),
        Kind::Secret => Spec::Secret(Secret { sealed: sealed((64 << 10) + more) }),
        Kind::User => filled(bytes, |hash| {
            let password = PasswordHash { hash: sealed(hash.len()), mark: [0; 8] };
            Spec::User(Box::new(User { rights: Role::Admin.into(), password }))
        }),
        Kind::Token => filled(bytes, |text| {
            Spec::Token(Box::new(Token::new(limited_to(text), TokenHash { key_id: 1, mac: [3; 32] }, None)))
        }),
        Kind::Dashboard => {
            filled(bytes, |layout| Spec::Dashboard(Arc::new(Dashboard { cluster: None, layout })))
        }
        Kind::RemoteStore => filled(bytes, |ca| {
            let (counters, keep, tenant, username, password, token) = Default::default();
            let url = "http://127.0.0.1:1".to_string();
            let ca = Some(Value::Inline(ca));
            Spec::RemoteStore(Arc::new(RemoteStore {
                url,
                counters,
                keep,
                tenant,
                username,
                password,
                token,
                ca,
            }))
        }),
        Kind::BackupPlan => filled(bytes, |ca| {
            let bucket = rscaler_model::BackupBucket {
                name: "backups".to_string(),
                prefix: String::new(),
                region: "eu-west-1".to_string(),
                endpoint_url: None,
                credentials: None,
                ca: Some(Value::Inline(ca)),
            };
            let destination = rscaler_model::BackupDestination::Bucket(Box::new(bucket));
            let times = Times::Every(Duration::from_secs(3600));
            Spec::BackupPlan(Box::new(rscaler_model::BackupPlan { times, keep: 1, destination }))
        }),
        Kind::Group => filled(bytes, |text| Spec::Group(Box::new(Group { rights: limited_to(text) }))),
        Kind::IdentityProvider => filled(bytes, |ca| {
            Spec::IdentityProvider(Box::new(IdentityProvider {
                issuer: "https://login.example.org".to_string(),
                client_id: "rscaler".to_string(),
                client_secret: None,
                scopes: Vec::new(),
                user_claim: "email".to_string(),
                groups_claim: "groups".to_string(),
                groups: [("all".to_string(), name("largest"))].into(),
                ca: Some(ca),
            }))
        }),
        Kind::Project => Spec::Project(Box::new(Project {
            git: Some(GitSource {
                repository: format!("git@git.example.com:{}", "r".repeat(1000)),
                reference: Some("b".repeat(255)),
                secret: None,
                known_hosts: Some("k".repeat(GitSource::KNOWN_HOSTS_BYTES_MAX + more)),
                ca: None,
                sync: SyncPolicy::OnRequest,
            }),
        })),
        Kind::MaintenanceWindow => Spec::MaintenanceWindow(MaintenanceWindow {
            scope: WindowScope::Cluster(name("web")),
            from: Timestamp(1),
            to: Timestamp(2),
            reason: "r".repeat(1024 + more),
            only: Some(rscaler_model::WindowPart::Steps),
            recurrence: None,
        }),
    }
}

fn limited_to(team: String) -> Rights {
    let labels = LabelSelector(vec![("team".to_string(), LabelCondition::Is(team))]);
    Rights { limited: vec![Grant { labels, ..Role::Admin.into() }], ..Rights::default() }
}

fn put(object: &str, spec: Spec) -> Command {
    let labels = (0..64).map(|n| (format!("{n:063}"), "v".repeat(255))).collect();
    let description = "d".repeat(4096);
    Command::Configure(vec![Change::Put {
        name: name(object),
        spec,
        labels,
        description,
        expect: Expect::Any,
    }])
}

/// Creates the largest object of each kind. The order is such that an object comes after those that it refers to.
fn everything() -> Vec<Command> {
    let order = |kind: &Kind| match kind {
        Kind::Cluster => 0,
        Kind::Node | Kind::Counter | Kind::MaintenanceWindow | Kind::IdentityProvider => 2,
        Kind::Trigger | Kind::ScalingPolicy | Kind::Schedule | Kind::Job => 3,
        _ => 1,
    };
    let mut kinds = Kind::ALL.to_vec();
    kinds.sort_by_key(order);
    let mut all = vec![put("web", Spec::Cluster(Cluster::default()))];
    all.extend(
        (0..limits::STEPS_MAX).map(|number| put(&format!("largest-{number}"), largest_action(number, 0))),
    );
    let jvm = JvmProfile {
        port: Some(9010),
        url: None,
        user: None,
        password: None,
        tls: false,
        trust_store: None,
        trust_store_password: None,
        tls_server_name: None,
        transport: JvmTransport::Rmi,
        process: None,
    };
    let jvms = (0..64).map(|number| put(&format!("jvm-{number}"), Spec::JvmProfile(Box::new(jvm.clone()))));
    all.extend(jvms);
    for kind in kinds {
        if kind == Kind::ScalingPolicy {
            all.push(put("deploy", Spec::Action(Arc::new(deploy()))));
        }
        all.push(put("largest", largest(kind, 0)));
    }
    all
}

#[test]
fn the_largest_of_each_kind_is_taken_and_more_is_refused_before_it_is_proposed() {
    let mut state = State::new();
    let mut index = 0;
    let mut apply = |command: Command| -> Outcome {
        index += 1;
        state.apply(index, &Proposal { request: None, origin: Actor::System.into(), command })
    };
    apply(Command::UseLevel(rscaler_model::level::FEATURE_LEVEL)).unwrap();
    for command in everything() {
        assert!(size_plain(&command) < limits::COMMAND_BYTES_MAX);
        assert!(apply(command).is_ok());
    }
    for kind in Kind::ALL {
        let larger = largest(kind, 1);
        if size_plain(&larger) == size_plain(&largest(kind, 0)) {
            continue;
        }
        let refused = apply(put("largest", larger)).unwrap_err();
        assert_eq!(refused.kind, RejectionKind::Invalid, "{kind}: {refused}");
        assert!(refused.to_string().contains(kind.noun()), "{refused}");
    }
}

/// Starts a run with the largest actions, and reports as much output for its first task as is kept.
async fn run_everything(peer: &Peer) -> RunId {
    let work = peer_labels().chain([Capabilities::SSH.to_string()]).collect();
    let open = Command::OpenSession {
        peer: PeerId(1),
        boot: 1,
        capabilities: Capabilities { work, tasks_max: 4, version: String::new() },
        api_url: "http://127.0.0.1:1".to_string(),
        wall: peer.replica().read(|state| state.clock().wall),
    };
    let Ok(Reply::Session { epoch, .. }) = propose(peer, open).await else { panic!("no session") };
    let started = propose(peer, Command::ExecuteTrigger { trigger: name("largest"), node: None }).await;
    let Ok(Reply::Run(run)) = started else { panic!("{started:?}") };
    let task = peer.replica().read(|state| state.tasks_of(run)[0]);
    let chunk =
        OutputChunk { attempt: 1, stream: Stream::Stdout, bytes: vec![b'o'; OutputChunk::BYTES_MAX].into() };
    let chunks = vec![chunk; Task::OUTPUT_BYTES_MAX as usize / OutputChunk::BYTES_MAX];
    for progress in [Progress::Started, Progress::Output { chunks, missed_bytes: 0 }] {
        let report = TaskReport { task, attempt: 1, session: epoch, progress };
        let taken = propose(peer, Command::TaskReports(vec![report])).await;
        assert_eq!(taken, Ok(Reply::Reports(vec![true])));
    }
    run
}

/// Waits until a restarted peer has the same state as another one.
async fn has_the_state_of(peer: &Peer, other: &Peer) {
    wait_for("two peers of one state", || async {
        let digest = |peer: &Peer| peer.replica().read(State::digest);
        if digest(peer) == digest(other) { Ok(()) } else { Err("it differs after the restart".to_string()) }
    })
    .await;
}

/// The data to compare: all objects, the run, its actions, and the length of its output.
fn facts(peer: &Peer, run: RunId) -> (Vec<Arc<Object>>, Arc<Run>, Vec<Arc<Action>>, usize) {
    peer.replica().read(|state| {
        let objects = Kind::ALL
            .into_iter()
            .flat_map(|kind| state.objects_of(kind).map(|(_, object)| Arc::clone(object)));
        let whole = Arc::clone(state.run(run).unwrap());
        let actions = whole.steps.iter().map(|step| Arc::clone(state.plan(&step.plan).unwrap())).collect();
        let output = state.output(state.tasks_of(run)[0], 0).map(|(_, chunk)| chunk.bytes.len()).sum();
        (objects.collect(), whole, actions, output)
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolling_restart_and_a_backup_of_the_largest_state_lose_nothing() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    for command in everything() {
        propose(fleet.peer(1), command).await.unwrap();
    }
    let real = fleet.peer(1).keyring().seal("secret/real", b"a value that opens").unwrap();
    propose(fleet.peer(1), put("real", Spec::Secret(Secret { sealed: real }))).await.unwrap();
    let run = run_everything(fleet.peer(1)).await;
    fleet.put(1, "last").await.unwrap();
    assert!(fleet.has(1, "last").await);
    let known = facts(fleet.peer(1), run);
    assert_eq!((known.2.len(), known.3), (limits::STEPS_MAX, Task::OUTPUT_BYTES_MAX as usize));

    for number in 1..=3 {
        tracing::info!(number, "restarted");
        fleet.shutdown(number).await;
        fleet.open(number).await;
        assert!(fleet.has(number, "last").await);
        assert!(facts(fleet.peer(number), run) == known, "peer {number} lacks something");
        has_the_state_of(fleet.peer(number), fleet.peer(number % 3 + 1)).await;
    }

    tracing::info!("a backup is restored");
    let backups = fleet.peer(2).backups();
    let snapshot = backups.snapshot().await.unwrap();
    let pieces: Result<Vec<Vec<u8>>, _> = backups.pieces(&snapshot).unwrap().collect();
    let backup = std::io::Cursor::new(pieces.unwrap().concat());
    let keyring = fleet.peer(2).keyring();
    restore(fleet.config(9), &keyring, backup).await.unwrap();
    let restored = Peer::open(fleet.config(9)).await.unwrap();
    let (objects, _, actions, _) = facts(&restored, run);
    assert!((objects, actions) == (known.0, known.2), "the backup lacks something");
}
