//! The objects for the workload: a cluster of nodes, a push counter, a trigger for it, and the trigger's action.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Change, Command, Expect};
use rscaler_model::{
    Action, ActionKind, Aggregate, Cluster, ClusterSelector, CommandAction, Condition, Conditions, Counter,
    CounterSource, Credential, FabricAction, HostKeyPolicy, Matching, Name, NoData, Node, OnExecutorLoss,
    OnFailure, Operator, Per, Retry, RetryOn, Sealed, Spec, Spread, SshProfile, Step, Target, Trigger,
    TriggerSource, Value,
};

/// The number of nodes.
pub(crate) const NODES: u64 = 6;
/// The trigger's threshold.
pub(crate) const THRESHOLD: f64 = 10.0;

pub(crate) fn name(text: &str) -> Name {
    Name::new(text).expect("the simulation's names follow the grammar")
}

/// The name of a node.
pub(crate) fn node(nth: u64) -> String {
    format!("n{nth}")
}

/// A command, which runs on its node.
pub(crate) fn command() -> ActionKind {
    ActionKind::Command(CommandAction {
        script: Value::Inline("true".to_string()),
        args: Vec::new(),
        env: BTreeMap::new(),
        stdin: None,
        sudo: false,
    })
}

/// A Fabric task, which runs on its peer.
pub(crate) fn fabric() -> ActionKind {
    ActionKind::Fabric(FabricAction {
        fab: None,
        fabfile: Value::Inline("def deploy(): pass".to_string()),
        tasks: vec!["deploy".to_string()],
        files: Vec::new(),
        network: false,
    })
}

/// `is_repeatable` tells whether the action is repeated if its executor is lost.
pub(crate) fn action(kind: ActionKind, is_repeatable: bool) -> Action {
    Action {
        kind,
        ssh_profile: None,
        timeout: Duration::from_secs(120),
        retry: Retry {
            attempts: 1,
            backoff: Duration::from_millis(200),
            on: if is_repeatable { vec![RetryOn::Lost] } else { Vec::new() },
        },
        on_executor_loss: if is_repeatable { OnExecutorLoss::Retry } else { OnExecutorLoss::Fail },
        spread: Spread::default(),
        result: None,
        script: Default::default(),
        peer_labels: Default::default(),
        parameters: Vec::new(),
    }
}

/// The command that creates all objects.
pub(crate) fn all() -> Command {
    let put = |object: &str, spec: Spec| Change::Put {
        name: name(object),
        spec,
        labels: BTreeMap::new(),
        description: String::new(),
        expect: Expect::Absent,
    };
    let profile = SshProfile {
        user: "ops".to_string(),
        port: 22,
        key: None,
        passphrase: None,
        password: Some(Credential::Sealed(Sealed {
            key_id: 1,
            wrapped_key: Vec::new(),
            ciphertext: Vec::new(),
        })),
        host_key: HostKeyPolicy::AcceptNew,
        jump: None,
        sudo_password: None,
        options: Default::default(),
    };
    let counter = Counter {
        source: CounterSource::Push,
        interval: Duration::from_secs(1),
        timeout: Duration::from_secs(1),
        unit: String::new(),
        clusters: vec![ClusterSelector::All],
    };
    let trigger = Trigger {
        source: TriggerSource::Conditions(Conditions {
            cluster: name("web"),
            when: vec![Condition {
                counter: name("load"),
                instance: None,
                op: Operator::Greater,
                threshold: THRESHOLD,
                recover: None,
            }],
            matching: Matching::Any,
            aggregate: Aggregate::Each,
            no_data: NoData::Ignore,
        }),
        notify: Default::default(),
        hold: Duration::ZERO,
        per: Per::Node,
        cooldown: Duration::ZERO,
        enabled: true,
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
    let mut changes = vec![
        put("web", Spec::Cluster(Cluster::default())),
        put("ops", Spec::SshProfile(Box::new(profile))),
        put("load", Spec::Counter(Arc::new(counter))),
        put("tidy", Spec::Action(Arc::new(action(command(), true)))),
    ];
    for nth in 0..NODES {
        let spec = Node {
            cluster: name("web"),
            hostname: node(nth),
            port: None,
            ssh_profile: Some(name("ops")),
            jvms: Vec::new(),
            peer_labels: Default::default(),
        };
        changes.push(put(&node(nth), Spec::Node(spec)));
    }
    changes.push(put("busy", Spec::Trigger(Box::new(trigger))));
    Command::Configure(changes)
}
