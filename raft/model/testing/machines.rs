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

pub(super) fn extended_policy() -> ExtendedPolicy {
    let policy = ScalingPolicy {
        cluster: name("web"),
        min: 1,
        max: 5,
        deploy: name("add"),
        remove: None,
        rules: ["load1", "queue_length", "cpu", "memory", "load"]
            .map(|title| ScalingMeasure { counter: name(title), instance: None, aggregate: Aggregate::Avg })
            .map(|measure| ScalingRule::Target { measure, value: 60.0 })
            .into(),
        cooldown_out: Duration::ZERO,
        cooldown_in: Duration::ZERO,
        warm_up: Duration::ZERO,
        replace_unreachable: None,
        dry_run: false,
    };
    let options = PolicyOptions {
        expressions: [
            (Purpose::Rule(1), "sum(queue_length)"),
            (Purpose::Rule(2), r#"100 * (1 - sum by (node) (irate(node_cpu_seconds_total{mode="idle"}[5m])) / sum by (node) (irate(node_cpu_seconds_total[5m]))) and on (node) node_cpu_seconds_total{mode="user"}"#),
            (Purpose::Rule(3), "100 * (1 - max by (node) (node_memory_MemAvailable_bytes) / max by (node) (node_memory_MemTotal_bytes))"),
            (Purpose::Rule(4), "max by (node) (node_load1)"),
            (Purpose::Unhealthy, "up == 0"),
            (Purpose::Busy, "jobs > 0"),
        ]
        .map(|(purpose, text)| (purpose, text.to_string()))
        .into(),
        interval: Some(Duration::from_secs(5)),
        unhealthy_for: Some(Duration::from_secs(30)),
        balancers: trigger().steps,
    };
    ExtendedPolicy { policy, options }
}

pub fn release_job() -> Job {
    Job { is_release: true, ..super::jobs::job() }
}
