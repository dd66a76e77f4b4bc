//! Values of the data model.
#![allow(clippy::unwrap_used)]

pub mod access;
pub mod alerts;
mod counters;
pub mod jobs;
pub mod machines;
pub mod projects;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::testing::access::{identity_provider, revisions, rights, token, user};
use crate::*;
use rscaler_codec::golden::{Entry, entries, entry, variants};

pub fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

pub fn series_key() -> SeriesKey {
    SeriesKey {
        counter: "load1".into(),
        node: "web01".into(),
        target_labels: Some("app".into()),
        own_labels: Some("0".into()),
    }
}

pub fn evidence() -> Evidence {
    Evidence { series: series_key(), at: Timestamp(1_700_000_000_123), value: Some(1.5) }
}

variants!(pub values: Value {
    Value::Inline(_) => Value::Inline("text".to_string()),
    Value::Secret(_) => Value::Secret(name("key")),
    Value::File(_) => Value::File(name("file")),
});
pub fn sealed() -> Sealed {
    Sealed { key_id: 1, wrapped_key: vec![1, 2], ciphertext: vec![3, 4, 5] }
}

variants!(pub credentials: Credential {
    Credential::Secret(_) => Credential::Secret(name("key")),
    Credential::Sealed(_) => Credential::Sealed(sealed()),
});
variants!(pub retry_ons: RetryOn {
    RetryOn::Failed => RetryOn::Failed,
    RetryOn::TimedOut => RetryOn::TimedOut,
    RetryOn::Lost => RetryOn::Lost,
});
variants!(pub losses: OnExecutorLoss {
    OnExecutorLoss::Retry => OnExecutorLoss::Retry,
    OnExecutorLoss::Fail => OnExecutorLoss::Fail,
});
variants!(pub action_kinds: ActionKind {
    ActionKind::Command(_) => ActionKind::Command(CommandAction {
        script: Value::File(name("tidy.sh")),
        args: values(),
        env: BTreeMap::from([("A".to_string(), Value::Secret(name("key")))]),
        stdin: Some(Value::Inline("in".to_string())),
        sudo: true,
    }),
    ActionKind::Pause(_) => ActionKind::Pause(PauseAction { time: Duration::from_millis(1500) }),
    ActionKind::JmxInvoke(_) => ActionKind::JmxInvoke(JmxInvokeAction {
        jvm: Some(name("app")),
        mbean: "java.lang:type=Memory".to_string(),
        operation: "gc".to_string(),
        args: values(),
        signature: vec!["int".to_string()],
    }),
    ActionKind::Copy(_) => ActionKind::Copy(copy()),
    ActionKind::Fabric(_) => ActionKind::Fabric(FabricAction {
        fabfile: Value::File(name("deploy.py")),
        tasks: vec!["deploy:version=2.5".to_string()],
        files: vec![name("app.conf")],
        network: true,
        fab: None,
    }),
    ActionKind::Puppet(_) => ActionKind::Puppet(puppet()),
    ActionKind::Ansible(_) => ActionKind::Ansible(AnsibleAction {
        playbook: Value::File(name("site.yml")),
        files: vec![name("roles.tar.gz")],
        variables: [("version".to_string(), Value::Inline("2.5".to_string()))].into(),
        extra_vars: None,
        tags: vec!["config".to_string()],
        skip_tags: vec!["slow".to_string()],
        check: true,
        diff: true,
        vault_password: Some(Value::Secret(name("vault"))),
        network: true,
    }),
    ActionKind::AddNode(_) => ActionKind::AddNode(AddNodeAction {
        hostname_from: "address".to_string(),
        ssh_profile: name("ops"),
        jvms: vec![name("app")],
        labels: [("role".to_string(), "web".to_string())].into(),
    }),
    ActionKind::Terminal(_) => ActionKind::Terminal(TerminalAction { command: Some("uptime".to_string()) }),
    ActionKind::DeployNode(_) => ActionKind::DeployNode(DeployNodeAction {
        source: MachineSource::Ec2(name("web-ec2")),
        ssh_profile: name("ops"),
        jvms: vec![name("app")],
        labels: [("role".to_string(), "web".to_string())].into(),
        steps: vec![name("tidy").into()],
        part: DeployPart::EnterService, pool_host: None }),
    ActionKind::RemoveNode(_) => ActionKind::RemoveNode(RemoveNodeAction {
        choose: Choose::Lowest(name("load1")),
        steps: vec![name("tidy").into()],
        part: RemovePart::Terminate,
        source: Some(MachineSource::Demo),
    }),
    ActionKind::Webhook(_) => ActionKind::Webhook(WebhookAction {
        preset: Some(Preset::Telegram),
        url: Some(Value::Inline("https://example.com".to_string())),
        token: Some(Value::Secret(name("key"))),
        chat: Some("7".to_string()),
        body: Some("{}".to_string()),
        headers: [("A".to_string(), Value::Inline("b".to_string()))].into(),
        signing_key: Some(Value::Secret(name("sign"))),
        ca: Some(Value::File(name("ca.pem"))),
    }),
    ActionKind::Email(_) => ActionKind::Email(EmailAction {
        host: "mail".to_string(),
        port: Some(2525),
        security: SmtpSecurity::Tls,
        ca: Some(Value::File(name("ca.pem"))),
        username: Some("ops".to_string()),
        password: Some(Value::Secret(name("key"))),
        from: "a@example.com".to_string(),
        to: vec!["b@example.com".to_string()],
        subject: Some("hot".to_string()),
        body: Some("very".to_string()),
    }),
    ActionKind::InProject(_) => ActionKind::InProject(Box::new(crate::testing::projects::action())),
    ActionKind::SyncProject(_) => ActionKind::SyncProject(SyncProjectAction { project: name("shop") }),
    ActionKind::Verify(_) => ActionKind::Verify(VerifyAction { expression: "up == 1".to_string(), hold: Duration::from_secs(120), ..VerifyAction::default() }),
    ActionKind::Reboot(_) => ActionKind::Reboot(RebootAction { only_if_required: true }),
    ActionKind::Check(_) => ActionKind::Check(CheckAction { skipped: vec!["redis/*".to_string()], timeout: Duration::from_secs(9) }),
});
variants!(presets: Preset {
    Preset::Slack => Preset::Slack,
    Preset::Mattermost => Preset::Mattermost,
    Preset::Teams => Preset::Teams,
    Preset::Pagerduty => Preset::Pagerduty,
    Preset::Opsgenie => Preset::Opsgenie,
    Preset::Telegram => Preset::Telegram,
    Preset::Alertmanager => Preset::Alertmanager,
    Preset::Ntfy => Preset::Ntfy,
});
variants!(smtp_securities: SmtpSecurity {
    SmtpSecurity::Starttls => SmtpSecurity::Starttls,
    SmtpSecurity::Tls => SmtpSecurity::Tls,
    SmtpSecurity::None => SmtpSecurity::None,
});
variants!(statuses: Status {
    Status::Firing => Status::Firing,
    Status::Recovered => Status::Recovered,
    Status::Failed => Status::Failed,
    Status::Waiting => Status::Waiting,
});
variants!(occasions: Occasion {
    Occasion::Change => Occasion::Change,
    Occasion::Brief => Occasion::Brief,
    Occasion::Repeat => Occasion::Repeat,
    Occasion::Escalation => Occasion::Escalation,
    Occasion::Unwatched => Occasion::Unwatched,
    Occasion::Step => Occasion::Step,
    Occasion::GaveUp => Occasion::GaveUp,
});

fn copy() -> CopyAction {
    CopyAction {
        file: name("app.conf"),
        to: "/etc/app.conf".to_string(),
        mode: "0640".to_string(),
        owner: Some("root:app".to_string()),
        sudo: true,
        keeps_mode: false,
        is_secret: false,
    }
}

fn puppet() -> PuppetAction {
    PuppetAction {
        manifest: Value::File(name("site.pp")),
        modules: vec![name("tomcat.tar.gz")],
        hiera: Some(name("common.yaml")),
        facts: [("role".to_string(), "web".to_string())].into(),
        noop: true,
        install: true,
        sudo: true,
        diff: false,
    }
}

pub fn notification() -> Notification {
    let named = |count| Named { count, nodes: vec![name("web01")] };
    let node = Some(name("web01"));
    let series = Some(evidence().series);
    Notification {
        source: (Kind::Trigger, name("hot")),
        cluster: Some(name("web")),
        status: Status::Recovered,
        occasion: Occasion::Repeat,
        incident: Timestamp(7),
        firing: named(1),
        recovered: named(2),
        flapping: named(3),
        details: vec![Detail {
            node,
            text: "why".to_string(),
            at: Timestamp(8),
            series,
            run: Some(RunId(7)),
        }],
        failures: 4,
    }
}

pub fn task_file() -> TaskFile {
    TaskFile { name: "app.log".to_string(), content: (*b"hello").into() }
}

pub fn question() -> Question {
    Question {
        number: 2,
        text: "Version?".to_string(),
        default: Some("1.0".to_string()),
        is_secret: true,
        until: Timestamp(7),
    }
}

pub fn action() -> Action {
    Action {
        kind: action_kinds().remove(0),
        ssh_profile: None,
        timeout: Duration::from_millis(60_500),
        retry: Retry { attempts: 3, backoff: Duration::from_secs(5), on: retry_ons() },
        on_executor_loss: OnExecutorLoss::Fail,
        spread: Spread {
            parallelism: 4,
            batch: 2,
            max_failures_percent: 50,
            canary: 1,
            pause: Duration::from_secs(3),
            order: Order { label: Some("rank".to_string()), is_reversed: true },
            health: Some(Value::Inline("true".to_string())),
        },
        result: Some("printed".to_string()),
        script: Default::default(),
        peer_labels: ["zone=eu-1".to_string()].into(),
        parameters: vec![Parameter {
            name: "version".to_string(),
            description: "which".to_string(),
            default: Some("1".to_string()),
            choices: vec!["1".to_string()],
            pattern: Some(".".to_string()),
            required: true,
            secret: false,
        }],
    }
}

variants!(pub host_keys: HostKeyPolicy {
    HostKeyPolicy::Strict => HostKeyPolicy::Strict,
    HostKeyPolicy::AcceptNew => HostKeyPolicy::AcceptNew,
    HostKeyPolicy::Pinned(_) => HostKeyPolicy::Pinned(vec!["ssh-ed25519 AAAA".to_string()]),
});

/// A profile of feature level 5.
pub fn ec2_profile_with_options() -> Ec2Profile {
    let plain = specs().iter().find_map(|spec| spec.get::<Ec2Profile>().cloned()).unwrap();
    let disk =
        Ec2DiskOptions { iops: Some(4000), throughput: Some(250), kms_key: Some("alias/k".to_string()) };
    let options = Ec2Options {
        role_arn: Some("arn:aws:iam::123456789012:role/r".to_string()),
        external_id: Some("shop".to_string()),
        on_demand_base: 2,
        on_demand_fallback: true,
        replace_unhealthy: Some(Duration::from_secs(300)),
        public_ip: Some(true),
        disks: [("/dev/xvda".to_string(), disk)].into(),
    };
    Ec2Profile { address: Ec2Address::PublicDns, load_balancers: Vec::new(), options, ..plain }
}

/// A profile of feature level 3.
pub fn ssh_profile_with_options() -> SshProfile {
    SshProfile {
        user: "ops".to_string(),
        port: 22,
        key: Some(Credential::Secret(name("k"))),
        passphrase: None,
        password: None,
        host_key: HostKeyPolicy::AcceptNew,
        jump: None,
        sudo_password: None,
        options: SshOptions {
            certificate: Some(Value::Secret(name("c"))),
            host_authorities: vec!["a".to_string()],
            legacy_algorithms: vec!["ssh-rsa".to_string()],
        },
    }
}

variants!(pub scopes: WindowScope {
    WindowScope::Cluster(_) => WindowScope::Cluster(name("web")),
    WindowScope::Node(_) => WindowScope::Node(name("web01")),
    WindowScope::Trigger(_) => WindowScope::Trigger(name("hot")),
    WindowScope::Labels(_) => WindowScope::Labels(LabelSelector(vec![("zone".to_string(), LabelCondition::Present)])),
    WindowScope::Alerts(_) => WindowScope::Alerts("mountpoint=/var".parse().unwrap()),
});
variants!(pub window_parts: WindowPart {
    WindowPart::Messages => WindowPart::Messages,
    WindowPart::Steps => WindowPart::Steps,
});

/// A window of feature level 5.
fn window_for_steps() -> MaintenanceWindow {
    let scope = WindowScope::Node(name("web01"));
    let only = Some(WindowPart::Steps);
    MaintenanceWindow {
        scope,
        from: Timestamp(1),
        to: Timestamp(2),
        reason: String::new(),
        only,
        recurrence: None,
    }
}

variants!(pub parses: Parse {
    Parse::Number => Parse::Number,
    Parse::Pairs => Parse::Pairs,
    Parse::Json => Parse::Json,
    Parse::Nagios => Parse::Nagios,
    Parse::Prometheus => Parse::Prometheus,
    Parse::Regex(_) => Parse::Regex("(?P<value>x)".to_string()),
    Parse::Metrics => Parse::Metrics,
});
variants!(pub sources: CounterSource {
    CounterSource::Ssh(_) => CounterSource::Ssh(SshCounter { script: Value::Inline("uptime".to_string()), parse: Parse::Number }),
    CounterSource::Push => CounterSource::Push,
    CounterSource::Jmx(_) => CounterSource::Jmx(JmxCounter {
        mbean: "java.lang:type=Memory".to_string(),
        attribute: "HeapMemoryUsage".to_string(),
        key: Some("used".to_string()),
        rate: true,
    }),
    CounterSource::Linux(_) => CounterSource::Linux(LinuxCounter { collect: vec!["vmstat".to_string()], filter: metric_filter() }),
    CounterSource::Scrape(_) => CounterSource::Scrape(Box::new(ScrapeCounter {
        url: "https://{host}/metrics".to_string(),
        via: Via::Ssh,
        probe: false,
        filter: metric_filter(),
        username: Some("ops".to_string()),
        password: Some(Value::Secret(name("password"))),
        token: None,
        ca: Some(Value::File(name("ca"))),
        insecure: true,
    })),
    CounterSource::RemoteWrite(_) => CounterSource::RemoteWrite(RemoteWriteCounter { filter: metric_filter() }),
    CounterSource::Query(_) => CounterSource::Query(QueryCounter { query: "up".to_string(), scope: QueryScope::All, default: Some(0.5) }),
    CounterSource::Peers(_) => CounterSource::Peers(metric_filter()),
    CounterSource::Jvm(_) => CounterSource::Jvm(Box::new(counters::jvm_counter())),
    CounterSource::Record(_) => CounterSource::Record(Box::new(RecordCounter { metric: "a:b".to_string(), rule: alerts::rule() })),
});
variants!(pub vias: Via {
    Via::Peer => Via::Peer,
    Via::Ssh => Via::Ssh,
});
variants!(pub query_scopes: QueryScope {
    QueryScope::Cluster => QueryScope::Cluster,
    QueryScope::All => QueryScope::All,
});

fn metric_filter() -> MetricFilter {
    MetricFilter::new(vec!["node_.*".to_string()], vec!["node_arp.*".to_string()])
}

pub fn metric_metadata() -> MetricMetadata {
    let [metric, kind, help, unit] = ["up", "gauge", "Whether it answers.", "ratio"].map(String::from);
    MetricMetadata { metric, kind, help, unit }
}

variants!(pub transports: JvmTransport {
    JvmTransport::Rmi => JvmTransport::Rmi,
    JvmTransport::RmiOverSsh => JvmTransport::RmiOverSsh,
    JvmTransport::Jolokia => JvmTransport::Jolokia,
    JvmTransport::JolokiaOverSsh => JvmTransport::JolokiaOverSsh,
    JvmTransport::Hsperfdata => JvmTransport::Hsperfdata,
});

fn jvm_profile_with_process() -> JvmProfile {
    JvmProfile {
        port: None,
        url: None,
        user: None,
        password: None,
        tls: false,
        trust_store: None,
        trust_store_password: None,
        tls_server_name: None,
        transport: JvmTransport::Hsperfdata,
        process: Some("tomcat10.service".to_string()),
    }
}

variants!(pub selectors: ClusterSelector {
    ClusterSelector::All => ClusterSelector::All,
    ClusterSelector::Named(_) => ClusterSelector::Named(name("web")),
});
variants!(pub roles: Role {
    Role::Viewer => Role::Viewer,
    Role::Operator => Role::Operator,
    Role::Admin => Role::Admin,
    Role::Push => Role::Push,
    Role::Query => Role::Query,
});
variants!(pub operators: Operator {
    Operator::Greater => Operator::Greater,
    Operator::GreaterOrEqual => Operator::GreaterOrEqual,
    Operator::Less => Operator::Less,
    Operator::LessOrEqual => Operator::LessOrEqual,
    Operator::Equal => Operator::Equal,
    Operator::NotEqual => Operator::NotEqual,
});
variants!(pub matchings: Matching {
    Matching::Any => Matching::Any,
    Matching::All => Matching::All,
});
variants!(pub aggregates: Aggregate {
    Aggregate::Each => Aggregate::Each,
    Aggregate::Avg => Aggregate::Avg,
    Aggregate::Min => Aggregate::Min,
    Aggregate::Max => Aggregate::Max,
    Aggregate::Sum => Aggregate::Sum,
    Aggregate::Count => Aggregate::Count,
});
variants!(pub pers: Per {
    Per::Trigger => Per::Trigger,
    Per::Node => Per::Node,
    Per::Series => Per::Series,
});
variants!(pub no_data: NoData {
    NoData::Ignore => NoData::Ignore,
    NoData::FireAfter(_) => NoData::FireAfter(Duration::from_secs(90)),
});
variants!(pub targets: Target {
    Target::Cluster => Target::Cluster,
    Target::Node => Target::Node,
    Target::Named(_) => Target::Named(name("web01")),
    Target::LastNode => Target::LastNode,
    Target::FiringNode => Target::FiringNode,
    Target::Nowhere => Target::Nowhere,
    Target::These(_) => Target::These(vec![name("web01"), name("web02")]),
    Target::Selected(_) => Target::Selected(Box::new(NodeSelector {
        cluster: Some(name("web")),
        names: vec!["web*".to_string()],
        labels: LabelSelector(label_conditions().into_iter().map(|condition| ("role".to_string(), condition)).collect()),
    })),
    Target::OtherNodes => Target::OtherNodes,
    Target::Script => Target::Script,
    Target::Job => Target::Job,
});
variants!(label_conditions: LabelCondition {
    LabelCondition::Is(_) => LabelCondition::Is("db".to_string()),
    LabelCondition::IsNot(_) => LabelCondition::IsNot("db".to_string()),
    LabelCondition::Present => LabelCondition::Present,
    LabelCondition::Absent => LabelCondition::Absent,
});
variants!(arguments: Argument {
    Argument::Text(_) => Argument::Text("1.4".to_string()),
    Argument::Hidden(_) => Argument::Hidden(Credential::Sealed(sealed())),
    Argument::Erased => Argument::Erased,
});
variants!(whens: When {
    When::Succeeded => When::Succeeded,
    When::Failed => When::Failed,
    When::Always => When::Always,
    When::Firing => When::Firing,
    When::Finally => When::Finally,
    When::Cancelled => When::Cancelled,
});
variants!(times: Times {
    Times::Cron { .. } => Times::Cron { cron: "0 3 * * *".to_string(), time_zone: "UTC".to_string() },
    Times::Every(_) => Times::Every(Duration::from_secs(60)),
});
variants!(misses: Missed {
    Missed::Once => Missed::Once,
    Missed::Skip => Missed::Skip,
    Missed::All => Missed::All,
    Missed::Recent => Missed::Recent,
});
variants!(overlaps: Overlap {
    Overlap::Skip => Overlap::Skip,
    Overlap::Queue => Overlap::Queue,
    Overlap::Allow => Overlap::Allow,
});

pub fn with() -> Arguments {
    arguments().into_iter().enumerate().map(|(at, argument)| (format!("p{at}"), argument)).collect()
}

pub fn approval() -> Approval {
    Approval { role: Role::Admin, within: Duration::from_secs(60) }
}

variants!(pub on_failures: OnFailure {
    OnFailure::Stop => OnFailure::Stop,
    OnFailure::Continue => OnFailure::Continue,
});

pub fn trigger() -> Trigger {
    Trigger {
        source: TriggerSource::Conditions(Conditions {
            cluster: name("web"),
            when: vec![Condition {
                counter: name("load1"),
                instance: Some("0".to_string()),
                op: Operator::Greater,
                threshold: 4.25,
                recover: Some(2.0),
            }],
            matching: Matching::All,
            aggregate: Aggregate::Avg,
            no_data: NoData::FireAfter(Duration::from_secs(90)),
        }),
        hold: Duration::from_secs(60),
        per: Per::Node,
        cooldown: Duration::from_secs(300),
        job: None,
        at_once: None,
        give_up: None,
        enabled: true,
        steps: vec![Step {
            inline: None,
            action: name("tidy"),
            target: Target::FiringNode,
            on_failure: OnFailure::Continue,
            options: StepOptions {
                with: [("version".to_string(), Argument::Text("1".to_string()))].into(),
                when: When::Always,
                approval: Some(approval()),
                timeout: Some(Duration::from_secs(9)),
                retry: Some(action().retry),
                ..StepOptions::default()
            },
        }],
        notify: Notify {
            to: Some(vec![name("tell")]),
            group_wait: Duration::from_secs(30),
            repeat: Some(Duration::from_secs(600)),
            escalate: Some(Escalation { after: Duration::from_secs(900), to: vec![name("page")] }),
            depends_on: vec![name("down")],
            flapping: 6,
        },
    }
}

pub fn file() -> File {
    File { content: Arc::from(&b"true\n"[..]) }
}

variants!(pub specs: Spec {
    Spec::Cluster(_) => Spec::Cluster(Cluster {
        follow: Some(FollowedTag {
            ec2_profile: name("web"),
            key: "role".to_string(),
            value: "web".to_string(),
            ssh_profile: Some(name("ops")),
        }),
        ..Cluster::default()
    }),
    Spec::Node(_) => Spec::Node(Node {
        cluster: name("web"),
        hostname: "10.0.0.1".to_string(),
        port: Some(2222),
        ssh_profile: Some(name("ops")),
        jvms: vec![name("app")], peer_labels: ["zone=eu-1".to_string()].into(), }),
    Spec::SshProfile(_) => Spec::SshProfile(Box::new(SshProfile {
        user: "ops".to_string(),
        port: 22,
        key: Some(Credential::Sealed(sealed())),
        passphrase: Some(Credential::Sealed(sealed())),
        password: Some(Credential::Sealed(sealed())),
        host_key: HostKeyPolicy::AcceptNew,
        jump: Some(name("bastion")),
        sudo_password: Some(Credential::Sealed(sealed())),
        options: Default::default(),
    })),
    Spec::Counter(_) => Spec::Counter(Arc::new(Counter {
        source: sources().remove(0),
        interval: Duration::from_secs(10),
        timeout: Duration::from_millis(2500),
        unit: "load".to_string(),
        clusters: selectors(),
    })),
    Spec::Trigger(_) => Spec::Trigger(Box::new(trigger())),
    Spec::Action(_) => Spec::Action(Arc::new(action())),
    Spec::File(_) => Spec::File(file()),
    Spec::Secret(_) => Spec::Secret(Secret { sealed: sealed() }),
    Spec::User(_) => Spec::User(Box::new(user(Role::Operator))),
    Spec::Token(_) => Spec::Token(Box::new(token(Role::Admin))),
    Spec::MaintenanceWindow(_) => Spec::MaintenanceWindow(MaintenanceWindow {
        scope: WindowScope::Node(name("web01")),
        from: Timestamp(1),
        to: Timestamp(2),
        reason: "work".to_string(),
        only: None,
    recurrence: None, }),
    Spec::JvmProfile(_) => Spec::JvmProfile(Box::new(JvmProfile {
        port: Some(9010),
        url: Some("service:jmx:rmi:///jndi/rmi://h:1/jmxrmi".to_string()),
        user: Some("monitor".to_string()),
        password: Some(Credential::Sealed(sealed())),
        tls: true,
        trust_store: Some(Value::File(name("ca"))),
        trust_store_password: Some(Credential::Sealed(sealed())),
        tls_server_name: Some("jmx.example.org".to_string()),
        transport: JvmTransport::RmiOverSsh,
        process: None,
    })),
    Spec::Ec2Profile(_) => Spec::Ec2Profile(Box::new(Ec2Profile {
        region: "eu-west-1".to_string(),
        image_id: Some("ami-1".to_string()),
        launch_template: Some("lt-1".to_string()),
        launch_template_version: Some("2".to_string()),
        instance_types: vec!["t3.small".to_string()],
        key_name: Some("ops".to_string()),
        security_groups: vec!["sg-1".to_string()],
        subnets: vec!["subnet-1".to_string()],
        user_data: Some(Value::File(name("cloud-init"))),
        instance_profile: Some("web".to_string()),
        metadata_tokens: true,
        disks: vec![Ec2Disk {
            device: "/dev/xvda".to_string(),
            size_gib: 20,
            volume_type: Some("gp3".to_string()),
            encrypted: true,
        }],
        spot: true,
        tags: [("team".to_string(), "shop".to_string())].into(),
        load_balancers: vec!["web".to_string()],
        target_groups: vec!["arn:aws:elasticloadbalancing:web".to_string()],
        address: Ec2Address::PrivateIp,
        endpoint_url: Some("http://127.0.0.1:5000".to_string()),
        credentials: Some(Credential::Sealed(sealed())),
        options: Default::default(),
    })),
    Spec::ScalingPolicy(_) => Spec::ScalingPolicy(Box::new(ScalingPolicy {
        cluster: name("web"),
        min: 1,
        max: 8,
        deploy: name("add-web"),
        remove: Some(name("drop-web")),
        rules: scaling_rules(),
        cooldown_out: Duration::from_secs(180),
        cooldown_in: Duration::from_secs(600),
        warm_up: Duration::from_secs(120),
        replace_unreachable: Some(Duration::from_secs(300)),
        dry_run: true,
        balancers: Vec::new(),
        unhealthy: None,
        unhealthy_for: None,
        busy: None,
        interval: None,
    })),
    Spec::Schedule(_) => Spec::Schedule(Box::new(Schedule {
        times: times().remove(0),
        cluster: Some(name("web")),
        steps: trigger().steps,
        job: None,
        missed: Missed::All,
        overlap: Overlap::Queue,
        notify: Some(vec![name("tell")]),
        enabled: true,
    })),
    Spec::Group(_) => Spec::Group(Box::new(Group { rights: rights(Role::Viewer) })),
    Spec::IdentityProvider(_) => Spec::IdentityProvider(Box::new(identity_provider())),
    Spec::Project(_) => Spec::Project(Box::new(crate::testing::projects::project())),
    Spec::Dashboard(_) => Spec::Dashboard(Arc::new(Dashboard { cluster: Some(name("web")), layout: r#"{"title":"Web"}"#.to_string() })),
    Spec::RemoteStore(_) => Spec::RemoteStore(Arc::new(RemoteStore {
        url: "https://metrics/write".to_string(),
        counters: vec![name("linux")],
        keep: metric_filter(),
        tenant: Some("shop".to_string()),
        username: Some("ops".to_string()),
        password: Some(Value::Secret(name("password"))),
        token: None,
        ca: Some(Value::File(name("ca"))),
    })),
    Spec::BackupPlan(_) => Spec::BackupPlan(Box::new(BackupPlan {
        times: Times::Every(Duration::from_secs(3600)),
        keep: 7,
        destination: backup_destinations().remove(1),
    })),
    Spec::Trigger(_) => Spec::Trigger(Box::new(alerts::expression_trigger())),
    Spec::MaintenanceWindow(_) => Spec::MaintenanceWindow(alerts::recurring_window()),
    Spec::Job(_) => Spec::Job(Box::new(jobs::job())),
    Spec::MachineProfile(_) => Spec::MachineProfile(Box::new(machines::profile())),
    Spec::ScalingPolicy(_) => Spec::ScalingPolicy(Box::new(machines::policy_with_expressions())),
});
variants!(pub backup_destinations: BackupDestination {
    BackupDestination::Directory(_) => BackupDestination::Directory(Some("/mnt/backups".to_string())),
    BackupDestination::Bucket(_) => BackupDestination::Bucket(Box::new(BackupBucket {
        name: "backups".to_string(),
        prefix: "rscaler/".to_string(),
        region: "eu-west-1".to_string(),
        endpoint_url: Some("https://s3.example.com".to_string()),
        credentials: Some(Credential::Sealed(sealed())),
        ca: Some(Value::File(name("ca"))),
    })),
});
fn measure() -> ScalingMeasure {
    let source = MeasureSource::Counter { counter: name("load1"), instance: Some("0".to_string()) };
    ScalingMeasure { source, aggregate: Aggregate::Avg }
}

variants!(pub scaling_changes: ScalingChange {
    ScalingChange::Add(_) => ScalingChange::Add(2),
    ScalingChange::AddPercent(_) => ScalingChange::AddPercent(50),
    ScalingChange::Remove(_) => ScalingChange::Remove(1),
    ScalingChange::RemovePercent(_) => ScalingChange::RemovePercent(20),
});
variants!(pub scaling_rules: ScalingRule {
    ScalingRule::Target { .. } => ScalingRule::Target { measure: measure(), value: 2.5 },
    ScalingRule::Step { .. } => ScalingRule::Step {
        measure: measure(),
        op: Operator::Greater,
        threshold: 100.0,
        hold: Duration::from_secs(120),
        change: ScalingChange::Add(2),
    },
    ScalingRule::Schedule { .. } => ScalingRule::Schedule {
        cron: "0 7 * * 1-5".to_string(),
        time_zone: "Europe/Madrid".to_string(),
        min: Some(4),
        max: Some(9),
        desired: Some(5),
    },
    ScalingRule::Forecast { .. } => ScalingRule::Forecast { ahead: Duration::from_secs(900), act: true },
});
variants!(pub wants: Want {
    Want::Nodes(_) => Want::Nodes(3),
    Want::Nothing => Want::Nothing,
    Want::NoData => Want::NoData,
    Want::Advice(_) => Want::Advice(4),
});
variants!(pub addresses: Ec2Address {
    Ec2Address::PrivateIp => Ec2Address::PrivateIp,
    Ec2Address::PublicIp => Ec2Address::PublicIp,
    Ec2Address::PrivateDns => Ec2Address::PrivateDns,
    Ec2Address::PublicDns => Ec2Address::PublicDns,
});
variants!(pub choices: Choose {
    Choose::Oldest => Choose::Oldest,
    Choose::Newest => Choose::Newest,
    Choose::Lowest(_) => Choose::Lowest(name("load1")),
    Choose::BillingHour => Choose::BillingHour,
});
variants!(pub stages: MachineStage {
    MachineStage::Reserved => MachineStage::Reserved,
    MachineStage::Requested => MachineStage::Requested,
    MachineStage::Started => MachineStage::Started,
    MachineStage::Reachable => MachineStage::Reachable,
    MachineStage::Configured => MachineStage::Configured,
    MachineStage::InService => MachineStage::InService,
    MachineStage::Leaving => MachineStage::Leaving,
});
variants!(pub replace_reasons: ReplaceReason {
    ReplaceReason::Unreachable => ReplaceReason::Unreachable,
    ReplaceReason::Impaired => ReplaceReason::Impaired,
    ReplaceReason::Renewed => ReplaceReason::Renewed,
    ReplaceReason::Surplus => ReplaceReason::Surplus,
    ReplaceReason::Unhealthy => ReplaceReason::Unhealthy,
    ReplaceReason::Interrupted => ReplaceReason::Interrupted,
    ReplaceReason::Requested => ReplaceReason::Requested,
    ReplaceReason::Outdated => ReplaceReason::Outdated,
});
variants!(balancers: Balancer {
    Balancer::Classic(_) => Balancer::Classic("old".to_string()),
    Balancer::TargetGroup(_) => Balancer::TargetGroup("arn:new".to_string()),
});

pub fn registrations() -> Vec<Registration> {
    balancers().into_iter().map(|balancer| Registration { balancer, target: "i-1".to_string() }).collect()
}

pub fn machine_facts() -> MachineFacts {
    let subnet = Some("subnet-1".to_string());
    MachineFacts {
        choice: Some(MachineChoice {
            instance_type: Some("t3.small".to_string()),
            subnet: subnet.clone(),
            zone: Some("eu-west-1a".to_string()),
            spot: true,
        }),
        tried: [((subnet, false), 2)].into(),
        rounds: 3,
        registered: Some(registrations()),
        never_served: true,
        unhealthy: false,
        waiting: Some(MachineWait { reason: "why".to_string(), since: Timestamp(4) }),
        unfinished: Some((name("remove"), [("to".to_string(), Argument::Text("logs".to_string()))].into())),
        ..MachineFacts::default()
    }
}

pub fn machine() -> Machine {
    Machine {
        cluster: name("web"),
        source: MachineSource::Ec2(name("web-ec2")),
        stage: MachineStage::Started,
        since: Timestamp(2),
        created: Timestamp(1),
        made_by: RunId(6),
        run: Some(RunId(7)),
        token: Some("token".to_string()),
        instance: Some("i-1".to_string()),
        details: "t3.small, eu-west-1a".to_string(),
        failures: 1,
        not_before: Elapsed(300),
        unreachable: Some(Timestamp(3)),
        unreached_by: [PeerId(2)].into(),
        impaired: true,
        replace: Some(ReplaceReason::Renewed),
        facts: None,
        application: Application::default(),
    }
}

pub fn scaling() -> Scaling {
    let mut demand = Demand::default();
    demand.record(Timestamp(7_200_000), 3);
    Scaling {
        policy: Some(name("web")),
        desired: 3,
        min: Some(2),
        max: Some(9),
        grown: Some(Timestamp(1)),
        shrunk: Some(Timestamp(2)),
        holding: vec![None, Some(Timestamp(3))],
        low: Some((Timestamp(4), 2)),
        scheduled: vec![Some(Timestamp(5))],
        failures: 1,
        not_before: Elapsed(300),
        failure: Some(ScalingFailure { run: Some(RunId(4)), reason: "why".to_string() }),
        renewal: Some(Renewal { before: RunId(6), undoes: Some(RunId(5)), batch: 2, paused: true }),
        demand,
        hold: None,
        size_without_hold: None,
        measured_since: None,
        decisions: [ScalingDecision {
            at: Timestamp(7),
            from: 2,
            to: 3,
            reason: "why".to_string(),
            inputs: wants()
                .into_iter()
                .map(|want| RuleInput { rule: "rule".to_string(), value: Some(1.5), want })
                .collect(),
            dry_run: true,
        }]
        .into(),
    }
}

variants!(pub actors: Actor {
    Actor::System => Actor::System,
    Actor::User(_) => Actor::User(name("ada")),
    Actor::Token(_) => Actor::Token(name("ci")),
    Actor::Peer(_) => Actor::Peer(PeerId(3)),
    Actor::Federated(..) => Actor::Federated(name("corp"), "ada@example.org".into()),
});
/// An origin with an address for users and tokens, and without one for peers and the control plane itself.
pub fn origin(actor: Actor) -> Origin {
    let address = match actor {
        Actor::User(_) | Actor::Federated(..) => Some(IpAddr::from([10, 0, 0, 9])),
        Actor::Token(_) => Some(IpAddr::from([0x2001, 0xdb8, 0, 0, 0, 0, 0, 9])),
        Actor::System | Actor::Peer(_) => None,
    };
    let login = matches!(actor, Actor::User(_)).then(|| name("login-1"));
    Origin { actor, address, login }
}
variants!(pub event_kinds: EventKind {
    EventKind::Created(..) => EventKind::Created(Kind::Node, name("web01")),
    EventKind::Updated(..) => EventKind::Updated(Kind::File, name("f")),
    EventKind::Deleted(..) => EventKind::Deleted(Kind::User, name("ada")),
    EventKind::TriggerFired { .. } => EventKind::TriggerFired {
        trigger: name("hot"),
        run: Some(RunId(7)),
        evidence: vec![evidence()],
    },
    EventKind::TriggerSilenced(_) => EventKind::TriggerSilenced(name("hot")),
    EventKind::TriggerRecovered(_) => EventKind::TriggerRecovered(name("hot")),
    EventKind::RunStarted(_) => EventKind::RunStarted(RunId(7)),
    EventKind::RunFinished(_) => EventKind::RunFinished(RunId(7)),
    EventKind::TaskLost(_) => EventKind::TaskLost(TaskId(8)),
    EventKind::PeerJoined(_) => EventKind::PeerJoined(PeerId(3)),
    EventKind::PeerChanged(_) => EventKind::PeerChanged(PeerId(3)),
    EventKind::PeerRemoved(_) => EventKind::PeerRemoved(PeerId(3)),
    EventKind::PeerLost(_) => EventKind::PeerLost(PeerId(3)),
    EventKind::PeerStarted(_) => EventKind::PeerStarted(PeerId(3)),
    EventKind::HostKey(_) => EventKind::HostKey(name("web01")),
    EventKind::NodeReachability(_) => EventKind::NodeReachability(name("web01")),
    EventKind::SettingsChanged => EventKind::SettingsChanged,
    EventKind::PeerClock(_) => EventKind::PeerClock(PeerId(3)),
    EventKind::ClockSetBack => EventKind::ClockSetBack,
    EventKind::KeysChanged => EventKind::KeysChanged,
    EventKind::LoggedIn => EventKind::LoggedIn,
    EventKind::LoggedOut => EventKind::LoggedOut,
    EventKind::LoginFailed(_) => EventKind::LoginFailed(Some(name("ada"))),
    EventKind::Machine(_) => EventKind::Machine(name("web01")),
    EventKind::Scaled(_) => EventKind::Scaled(name("web")),
    EventKind::RunChanged(_) => EventKind::RunChanged(RunId(7)),
    EventKind::ScheduleSkipped(_) => EventKind::ScheduleSkipped(name("nightly")),
    EventKind::TriggerAcknowledged(_) => EventKind::TriggerAcknowledged(name("hot")),
    EventKind::NotificationDropped(..) => EventKind::NotificationDropped(Kind::Trigger, name("hot")),
    EventKind::TaskChanged(_) => EventKind::TaskChanged(TaskId(8)),
    EventKind::Refused => EventKind::Refused,
    EventKind::TerminalOpened(..) => EventKind::TerminalOpened(name("web01"), RunId(7)),
    EventKind::JoinTokenCreated => EventKind::JoinTokenCreated,
    EventKind::BackupTaken => EventKind::BackupTaken,
    EventKind::SamplesDeleted => EventKind::SamplesDeleted,
    EventKind::CounterTried(_) => EventKind::CounterTried(name("load")),
    EventKind::ClusterReading(_) => EventKind::ClusterReading(name("web")),
});
variants!(pub causes: Cause {
    Cause::Person(_) => Cause::Person(origin(Actor::User(name("ada")))),
    Cause::Trigger { .. } => Cause::Trigger { trigger: name("hot"), evidence: vec![evidence()] },
    Cause::Execute { .. } => Cause::Execute { trigger: name("hot"), origin: origin(Actor::Token(name("ci"))) },
    Cause::Scaling { .. } => Cause::Scaling { cluster: name("web"), reason: "why".to_string() },
    Cause::Schedule { .. } => Cause::Schedule { schedule: name("nightly"), at: Timestamp(7) },
    Cause::Notification(_) => Cause::Notification(Arc::new(notification())),
    Cause::ExecuteSchedule { .. } => Cause::ExecuteSchedule { schedule: name("nightly"), origin: origin(Actor::User(name("ada"))) },
    Cause::Webhook { .. } => Cause::Webhook { job: name("release"), origin: origin(Actor::System) },
});
variants!(pub run_states: RunState {
    RunState::Running => RunState::Running,
    RunState::Succeeded => RunState::Succeeded,
    RunState::Failed => RunState::Failed,
    RunState::Cancelled => RunState::Cancelled,
});
variants!(pub step_states: StepState {
    StepState::Waiting => StepState::Waiting,
    StepState::Running => StepState::Running,
    StepState::Succeeded => StepState::Succeeded,
    StepState::Failed => StepState::Failed,
    StepState::Skipped => StepState::Skipped,
    StepState::Cancelled => StepState::Cancelled,
    StepState::NeedsApproval => StepState::NeedsApproval,
});
variants!(pub task_states: TaskState {
    TaskState::Queued => TaskState::Queued,
    TaskState::Assigned => TaskState::Assigned,
    TaskState::Running => TaskState::Running,
    TaskState::Succeeded => TaskState::Succeeded,
    TaskState::Failed => TaskState::Failed,
    TaskState::Cancelled => TaskState::Cancelled,
    TaskState::TimedOut => TaskState::TimedOut,
    TaskState::Lost => TaskState::Lost,
});
variants!(pub streams: Stream {
    Stream::Stdout => Stream::Stdout,
    Stream::Stderr => Stream::Stderr,
    Stream::Note => Stream::Note,
    Stream::Results => Stream::Results,
    Stream::Recording => Stream::Recording,
});
variants!(pub failure_kinds: FailureKind {
    FailureKind::Unreachable => FailureKind::Unreachable,
    FailureKind::HostKey => FailureKind::HostKey,
    FailureKind::Authentication => FailureKind::Authentication,
    FailureKind::TimedOut => FailureKind::TimedOut,
    FailureKind::Exit => FailureKind::Exit,
    FailureKind::Parse => FailureKind::Parse,
    FailureKind::TooMuchOutput => FailureKind::TooMuchOutput,
    FailureKind::Configuration => FailureKind::Configuration,
    FailureKind::Partly => FailureKind::Partly,
    FailureKind::JvmUnreachable => FailureKind::JvmUnreachable,
    FailureKind::JvmAuthentication => FailureKind::JvmAuthentication,
    FailureKind::NoJava => FailureKind::NoJava,
    FailureKind::Missing => FailureKind::Missing,
    FailureKind::Threw => FailureKind::Threw,
    FailureKind::Http => FailureKind::Http,
    FailureKind::Incomplete => FailureKind::Incomplete,
});
variants!(pub peer_roles: PeerRole {
    PeerRole::Learner => PeerRole::Learner,
    PeerRole::Voter => PeerRole::Voter,
});
variants!(pub phases: Phase {
    Phase::Ok => Phase::Ok,
    Phase::Pending { .. } => Phase::Pending { since: Timestamp(1), gaps: Duration::from_secs(2) },
    Phase::Firing { .. } => Phase::Firing { held_since: Timestamp(1), since: Timestamp(2) },
    Phase::Recovering { .. } => Phase::Recovering { held_since: Timestamp(1), since: Timestamp(2), from: Timestamp(3) },
});
variants!(pub subjects: Subject {
    Subject::Series { .. } => Subject::Series { condition: 1, series: SeriesId(300) },
    Subject::Place { .. } => Subject::Place { node: name("web01"), jvm: Some("app".into()), instance: Some("0".into()) },
    Subject::Cluster { .. } => Subject::Cluster { condition: Some(1) },
    Subject::Silence { .. } => Subject::Silence { condition: 2, node: Some(name("web01")) },
    Subject::Result { .. } => Subject::Result { id: 1 << 60, node: Some(name("web01")) },
});
variants!(pub held: Held {
    Held::Maintenance(_) => Held::Maintenance(name("night")),
    Held::Cooldown => Held::Cooldown,
});

pub fn settings() -> Settings {
    Settings {
        keep_raw: Duration::from_secs(86_400),
        keep_five_minutes: Duration::from_secs(864_000),
        keep_hours: Duration::from_secs(8_640_000),
        keep_audit: Duration::from_secs(86_400_000),
        notify: vec![name("tell")],
        public_url: Some("https://example.com".to_string()),
        ..Settings::default()
    }
}

pub fn plane_settings() -> Settings {
    Settings { keep_bytes: Some(1 << 33), ..settings() }
}

pub fn check_output() -> CheckOutput {
    CheckOutput {
        at: Timestamp(5),
        stdout: b"out".to_vec(),
        stderr: b"err".to_vec(),
        exit_code: Some(-1),
        duration_ms: 12,
    }
}

pub fn family() -> Vec<Entry> {
    [
        entries("value", values()),
        entries("credential", credentials()),
        entries("user", roles().into_iter().map(user).collect()),
        entries("token", roles().into_iter().map(token).collect()),
        entries("retry-on", retry_ons()),
        entries("executor-loss", losses()),
        entries("action-kind", action_kinds()),
        entries("action-with-later-fields", jobs::actions_with_later_fields()),
        entries("strict-verify", vec![jobs::strict_verify()]),
        entries("verify-of-a-measure", vec![jobs::verify_of_a_measure()]),
        entries("policy-for-an-application", vec![machines::policy_for_an_application()]),
        entries("job-that-goes-host-by-host", vec![jobs::paced_job()]),
        entries("run-of-such-a-job", vec![jobs::paced_job_run()]),
        entries("rollout", jobs::rollouts()),
        entries("step-options-with-a-place", jobs::placed_steps()),
        entries("step-part", jobs::step_parts()),
        entries("left-out-for-its-cluster", vec![LeftOutFor::OtherCluster]),
        entries("left-out-during-a-mute", vec![LeftOutFor::Muted]),
        entries("silence", alerts::silences()),
        entries("silenced-incident", vec![alerts::silenced_incident()]),
        entries("object-with-later-fields", jobs::objects_with_later_fields()),
        entries("host-key-policy", host_keys()),
        entries("ssh-profile-with-options", vec![ssh_profile_with_options()]),
        entries("ec2-profile-with-options", vec![ec2_profile_with_options()]),
        entries(
            "settings-with-stall-grace",
            vec![Settings { stall_grace: Some(Duration::from_secs(15)), ..settings() }],
        ),
        entries("window-scope", scopes()),
        entries("window-part", window_parts()),
        entries("window-for-steps", vec![window_for_steps()]),
        entries("parse", parses()),
        entries("counter-source", sources()),
        entries("counter-with-later-fields", counters::with_later_fields()),
        entries("relabel-action", counters::relabel_actions()),
        entries("jvm-rule-type", counters::rule_types()),
        entries("via", vias()),
        entries("query-scope", query_scopes()),
        entries("jvm-transport", transports()),
        entries("jvm-profile-with-process", vec![jvm_profile_with_process()]),
        entries("cluster-selector", selectors()),
        entries("role", roles()),
        entries("operator", operators()),
        entries("matching", matchings()),
        entries("aggregate", aggregates()),
        entries("per", pers()),
        entries("no-data", no_data()),
        entries("target", targets()),
        entries("argument", arguments()),
        entries("when", whens()),
        entries("times", times()),
        entries("missed", misses()),
        entries("overlap", overlaps()),
        entries("preset", presets()),
        entries("smtp-security", smtp_securities()),
        entries("status", statuses()),
        entries("occasion", occasions()),
        entries("on-failure", on_failures()),
        entries("spec", specs()),
        entries("kind", Kind::ALL.to_vec()),
        entries("actor", actors()),
        entries("revision", revisions()),
        entries("event-kind", event_kinds()),
        entries("cause", causes()),
        entries("run-state", run_states()),
        entries("step-state", step_states()),
        entries("task-state", task_states()),
        entries("stream", streams()),
        entries("failure-kind", failure_kinds()),
        entries("peer-role", peer_roles()),
        entries("phase", phases()),
        entries("subject", subjects()),
        entries("held", held()),
        entries("scaling-change", scaling_changes()),
        entries("settings-with-raw-only", vec![Settings { raw_only: vec![name("linux")], ..settings() }]),
        entries(
            "settings-with-series-limits",
            vec![Settings { series_max: Some(50_000), series_per_node: Some(700), ..settings() }],
        ),
        entries("settings-with-chosen-limit", vec![Settings { is_keep_bytes_chosen: true, ..settings() }]),
        entries(
            "script-of-strict-action",
            vec![ScriptOptions { is_strict: true, has_default_timeout: true, ..ScriptOptions::default() }],
        ),
        entries(
            "token-with-creator",
            vec![Token { creator: Some("user/ada".to_string()), ..token(Role::Push) }],
        ),
        entries("settings-with-routes", vec![alerts::settings_with_routes()]),
        entries("settings-with-reminders", vec![alerts::settings_with_reminders()]),
        entries("paused-alert", vec![alerts::paused_alert()]),
        entries("alerts-of-page", vec![alerts::alerts_of_page()]),
        entries(
            "window-for-alerts",
            vec![MaintenanceWindow { scope: scopes().remove(4), only: None, ..window_for_steps() }],
        ),
        entries("fab", jobs::fabs()),
        entries("backup-destination", backup_destinations()),
        entries("supply", machines::supplies()),
        entries("purpose", machines::purposes()),
        entries("release-job", vec![machines::release_job()]),
        entries(
            "job-that-rolls-back",
            vec![Job { queues_by_cluster: true, rolls_back: true, ..machines::release_job() }],
        ),
        entries("verify-with-a-number", vec![jobs::verify_with_a_number()]),
        entries("step-options-for-rollbacks", jobs::steps_for_rollbacks()),
        entries("rollback-on-a-broken-host", vec![jobs::rollback_on_a_broken_host()]),
        entries("fast-rollback", vec![jobs::fast_rollback()]),
        entries(
            "job-with-values-per-cluster",
            vec![Job { per_cluster: vec!["version".to_string()], ..machines::release_job() }],
        ),
        entries("rolled-back-run", vec![jobs::rolled_back_run()]),
        entries("run-of-an-earlier-release", jobs::runs_of_earlier_releases()),
        entries("job-after-another", vec![Job { after: Some(name("base")), ..machines::release_job() }]),
        entries(
            "job-with-checks",
            [JobChecks::Off, JobChecks::On(CheckAction::default())]
                .map(|checks| Job { checks, ..machines::release_job() })
                .to_vec(),
        ),
        entries(
            "step-that-repairs",
            vec![StepOptions { repairs: true, is_confined: true, ..StepOptions::default() }],
        ),
        entries("confined-machine-step", vec![MachineStep { is_confined: true, ..name("tidy").into() }]),
        entries("derived-probe", vec![ScrapeOptions { is_derived: true, ..ScrapeOptions::default() }]),
        entries(
            "cluster-with-health",
            vec![Cluster { health: Some("http://{host}/".to_string()), ..Cluster::default() }],
        ),
        entries("pinning-job", vec![Job { pins_files: true, ..machines::release_job() }]),
        entries("cluster-with-service", vec![machines::cluster_with_service()]),
        entries("cluster-with-named-server", vec![machines::cluster_with_named_server()]),
        entries("cluster-with-server-options", vec![machines::cluster_with_server_options()]),
        entries("cluster-with-target-group", vec![machines::cluster_with_target_group()]),
        entries(
            "cluster-with-inventory",
            Vec::from_iter(machines::inventory_sources().into_iter().map(machines::cluster_with_inventory)),
        ),
        entries(
            "scaling-with-earlier-size",
            vec![Scaling { size_without_hold: Some(2), measured_since: Some(Timestamp(8)), ..scaling() }],
        ),
        entries("scaling-with-hold", vec![Scaling { hold: Some((6, Timestamp(9))), ..scaling() }]),
        entries("left-out", machines::left_out()),
        entries("copy-of-a-secret", vec![CopyAction { keeps_mode: true, is_secret: true, ..copy() }]),
        entries("puppet-with-differences", vec![PuppetAction { diff: true, ..puppet() }]),
        entries("deploy-check", vec![DeployPart::Check]),
        entries("ec2-address", addresses()),
        entries("choose", choices()),
        entries("machine-stage", stages()),
        entries("replace-reason", replace_reasons()),
        entries("sync-policy", crate::testing::projects::sync_policies()),
        entries("tool", crate::testing::projects::tools()),
        vec![entry("settings", &settings()), entry("check-output", &check_output())],
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// The golden bytes only show that a value is encoded again as it was read.
#[test]
fn each_field_that_an_old_form_stores_is_read_back() {
    let actions = jobs::actions_with_later_fields().into_iter().map(|action| Spec::Action(Arc::new(action)));
    for spec in specs().into_iter().chain(jobs::objects_with_later_fields()).chain(actions) {
        assert_eq!(rscaler_codec::decode_plain(&rscaler_codec::encode_plain(&spec)), Ok(spec));
    }
}

#[test]
fn a_measure_is_known_by_its_name_whatever_text_is_stored_with_it() {
    let spec = Spec::ScalingPolicy(Box::new(machines::policy_with_expressions()));
    let mut bytes = rscaler_codec::encode_plain(&spec);
    let formula = bytes.windows(6).position(|text| text == b"irate(").unwrap();
    bytes[formula] = b' ';
    assert_eq!(rscaler_codec::decode_plain(&bytes), Ok(spec));
}

#[test]
fn the_measures_of_an_application_need_their_level() {
    let spec = machines::policy_for_an_application();
    assert_eq!(Leveled::feature_level(&spec), level::SERVERS);
    assert_eq!(rscaler_codec::decode_plain(&rscaler_codec::encode_plain(&spec)), Ok(spec));
}

#[test]
fn the_model_is_what_it_was() {
    rscaler_codec::golden::check("model", family());
}
