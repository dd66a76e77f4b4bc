//! Examples of machine profiles, and of the later fields of scaling.

use std::time::Duration;

use rscaler_codec::golden::variants;

use super::{name, trigger};
use crate::*;

variants!(pub supplies: Supply {
    Supply::Pool { .. } => Supply::Pool {
        hosts: vec!["10.0.0.21".to_string()],
        start: Some(Value::File(name("start"))),
        stop: Some(Value::Inline("stop".to_string())),
    },
    Supply::Scripts { .. } => Supply::Scripts {
        create: Value::Inline("create".to_string()),
        list: Value::Inline("list".to_string()),
        delete: Value::File(name("delete")),
        zones: vec!["fsn1".to_string()],
        types: vec!["cx22".to_string()],
    },
});
variants!(pub purposes: Purpose {
    Purpose::Rule(_) => Purpose::Rule(1),
    Purpose::Unhealthy => Purpose::Unhealthy,
    Purpose::Busy => Purpose::Busy,
});

pub(super) fn profile() -> MachineProfile {
    MachineProfile {
        supply: supplies().remove(1),
        node: Some(name("hypervisor")),
        sudo: true,
        env: [("TOKEN".to_string(), Value::Secret(name("token")))].into(),
        timeout: Duration::from_secs(300),
    }
}

pub(super) fn policy_with_expressions() -> ScalingPolicy {
    let sources = [
        MeasureSource::Counter { counter: name("load1"), instance: None },
        MeasureSource::Expression("sum(queue_length)".to_string()),
        MeasureSource::Host(HostMeasure::Cpu),
        MeasureSource::Host(HostMeasure::Memory),
        MeasureSource::Host(HostMeasure::Load),
    ];
    let measures = sources.map(|source| ScalingMeasure { source, aggregate: Aggregate::Avg });
    ScalingPolicy {
        cluster: name("web"),
        min: 1,
        max: 5,
        deploy: name("add"),
        remove: None,
        rules: measures.map(|measure| ScalingRule::Target { measure, value: 60.0 }).into(),
        cooldown_out: Duration::ZERO,
        cooldown_in: Duration::ZERO,
        warm_up: Duration::ZERO,
        replace_unreachable: None,
        dry_run: false,
        balancers: trigger().steps,
        unhealthy: Some("up == 0".to_string()),
        unhealthy_for: Some(Duration::from_secs(30)),
        busy: Some("jobs > 0".to_string()),
        interval: Some(Duration::from_secs(5)),
    }
}

pub(super) fn policy_for_an_application() -> Spec {
    let rules = [HostMeasure::Requests, HostMeasure::Errors, HostMeasure::Latency, HostMeasure::Pool]
        .map(|measure| ScalingMeasure { source: MeasureSource::Host(measure), aggregate: Aggregate::Avg })
        .map(|measure| ScalingRule::Target { measure, value: 60.0 });
    Spec::ScalingPolicy(Box::new(ScalingPolicy { rules: rules.into(), ..policy_with_expressions() }))
}

pub fn release_job() -> Job {
    Job { is_release: true, ..super::jobs::job() }
}

pub(super) fn cluster_with_service() -> Cluster {
    let ScalingPolicy { balancers, unhealthy, unhealthy_for, .. } = policy_with_expressions();
    Cluster { balancers, unhealthy, unhealthy_for, ..Cluster::default() }
}

pub fn cluster_with_target_group() -> Cluster {
    let arn = "arn:aws:elasticloadbalancing:eu-west-1:1:targetgroup/web/1".to_string();
    let group = crate::target_groups::TargetGroup { arn, ec2_profile: Some(super::name("aws")), position: 0 };
    Cluster { target_groups: vec![group], ..Cluster::default() }
}

pub(super) fn cluster_with_named_server() -> Cluster {
    let server = crate::NamedServer {
        pack: super::name("postgresql"),
        server: Some("orders.example.org:5432".to_string()),
        node: Some(super::name("app01")),
        is_ignored: false,
        user: Some("monitor".to_string()),
        password: Some(super::name("orders")),
        tls: true,
        ca: None,
        timeout: None,
        owner: None,
    };
    Cluster { services: vec![server], ..Cluster::default() }
}

pub(super) fn cluster_with_server_options() -> Cluster {
    let mut cluster = cluster_with_named_server();
    for server in &mut cluster.services {
        server.ca = Some(crate::Value::File(super::name("authority")));
        server.timeout = Some(std::time::Duration::from_secs(15));
        server.owner = Some("sql-proxy".to_string());
    }
    cluster
}

pub fn withdrawals() -> crate::target_groups::Withdrawals {
    use crate::target_groups::{MovedLimit, TargetAttributes, Withdrawal, Withdrawals, WithdrawnTarget};
    let attributes = TargetAttributes {
        availability_zone: Some("all".to_string()),
        quic_server_id: Some("0x0123456789abcdef".to_string()),
    };
    let addresses =
        super::registrations().into_iter().map(|registration| (registration, Some(8080))).collect();
    let targets = super::registrations()
        .into_iter()
        .map(|registration| WithdrawnTarget {
            registration,
            port: Some(8080),
            attributes: attributes.clone(),
        })
        .collect();
    let withdrawal =
        Withdrawal { standby_in: Some("web".to_string()), targets, owed_capacity: 1, awaits_standby: false };
    Withdrawals {
        revision: 300,
        addresses: [("i-2".to_string(), addresses)].into(),
        instances: [("i-1".to_string(), withdrawal)].into(),
        minimums: [("web".to_string(), MovedLimit { original: 3, furthest: 2 })].into(),
        maximums: [("web".to_string(), MovedLimit { original: 4, furthest: 5 })].into(),
        limit_failure: Some("access denied".to_string()),
        history: Default::default(),
    }
}

pub fn withdrawals_with_history() -> crate::target_groups::Withdrawals {
    use crate::target_groups::{Affiliation, GroupHistory, Withdrawals};
    let history = GroupHistory {
        affiliations: [("i-1".to_string(), Affiliation { had_group: true, had_tag: true })].into(),
        replaceable: [("web".to_string(), ["i-1".to_string()].into())].into(),
    };
    Withdrawals { history, ..Withdrawals::default() }
}

variants!(pub inventory_sources: InventorySource {
    InventorySource::Url { .. } => InventorySource::Url {
        url: "https://cmdb/hosts".to_string(),
        username: Some("ops".to_string()),
        password: Some(Credential::Sealed(super::sealed())),
        token: Some(Credential::Secret(name("cmdb"))),
        headers: [("X-Site".to_string(), Value::Inline("a".to_string()))].into(),
        ca: Some(Value::File(name("ca"))),
    },
    InventorySource::Script { .. } => InventorySource::Script {
        script: Value::File(name("inventory")),
        env: [("KEY".to_string(), Value::Secret(name("cmdb")))].into(),
        node: Some(name("web01")),
    },
});

pub(super) fn cluster_with_inventory(source: InventorySource) -> Cluster {
    let inventory = FollowedInventory {
        source,
        group: Some("web".to_string()),
        keep_labels: vec!["rack".to_string()],
        ssh_profile: Some(name("ops")),
        interval: Duration::from_secs(60),
        timeout: Duration::from_secs(30),
    };
    Cluster { inventory: Some(Box::new(inventory)), ..Cluster::default() }
}

pub fn follow_report() -> FollowReport {
    FollowReport {
        listed: Some(3),
        failure: Some("failure".to_string()),
        doubt: Some("doubt".to_string()),
        missing: vec![name("web01")],
        refused: vec!["refused".to_string()],
        remarks: vec!["remark".to_string()],
        label_keys: ["rack".to_string()].into(),
        ssh_profile: Some(name("ops")),
        earlier_sizes: vec![(Elapsed(7), 4)],
        launched: ["web-1".to_string()].into(),
    }
}

pub(super) fn left_out() -> Vec<LeftOut> {
    let left_out = |reason| LeftOut {
        step: 1,
        node: name("web01"),
        stage: MachineStage::InService,
        reason: Some(reason),
    };
    [LeftOutFor::Cordoned, LeftOutFor::Unreachable].map(left_out).into()
}
