//! The offered triggers for counters of type `jvm`.

use super::{Offer, USUAL};

pub(crate) const OF_JVMS: &[Offer] = &[
    Offer {
        id: "jvm-down",
        title: "JVM down",
        description: "A JVM has not answered over JMX for 2 minutes.",
        severity: "critical",
        // It also fires if the whole host is down. Where `host-down` exists, `depends_on` holds back the second message.
        expr: r#"up == 0 $jvm"#,
        summary: r#"JVM {{ $labels.instance }} does not answer{{ with printf "rscaler_check_failure{node=%q,job=%q}" $labels.node $labels.job | query }}: {{ . | first | label "reason" | reReplaceAll "^jvm `[^`]*` does not answer: ([^`]*)$" "$1" }}{{ end }}"#,
        hold: "2m",
        interval: "15s",
        ..USUAL
    },
    Offer {
        id: "jvm-heap",
        title: "Heap running out",
        description: "More than 90 % of a JVM's heap has been in use for 5 minutes.",
        expr: r#"100 * jvm_memory_used_bytes{area="heap"} / (jvm_memory_max_bytes{area="heap"} > 0) > 90"#,
        summary: r#"JVM {{ $labels.instance }} uses {{ printf "%.0f" $value }} % of its heap{{ with printf "jvm_memory_max_bytes{area='heap',instance=%q}" $labels.instance | query }} of {{ . | first | value | humanize1024 }}B{{ end }}"#,
        ..USUAL
    },
    Offer {
        id: "jvm-gc",
        title: "JVM busy collecting garbage",
        description: "A JVM has spent more than 20 % of its time in pauses for garbage collection, for 5 minutes.",
        expr: "100 * sum by (node, cluster, instance, jvm) (rate(jvm_gc_collection_seconds_sum[2m])) > 20",
        summary: r#"JVM {{ $labels.instance }} spends {{ printf "%.0f" $value }} % of its time collecting garbage"#,
        ..USUAL
    },
    Offer {
        id: "jvm-deadlock",
        title: "Threads deadlocked",
        description: "Threads of a JVM wait for each other. `jstack` on the host shows them, and only a restart frees them.",
        severity: "critical",
        expr: "jvm_threads_deadlocked > 0",
        summary: "JVM {{ $labels.instance }} has {{ $value }} threads in a deadlock",
        hold: "1m",
        ..USUAL
    },
    Offer {
        id: "jvm-files",
        title: "JVM running out of files",
        description: "A JVM has had more than 90 % of the files and sockets open that it may, for 5 minutes.",
        expr: r#"100 * process_open_fds / (process_max_fds > 0) > 90 $jvm"#,
        summary: r#"JVM {{ $labels.instance }} has {{ printf "%.0f" $value }} % of its limit of files open"#,
        ..USUAL
    },
];

#[cfg(test)]
mod tests {
    use super::super::tests::holds;

    #[test]
    fn a_dead_jvm_does_not_recover_when_its_host_dies() {
        assert!(holds("jvm-down", &[("__name__=up job=jvm", 0.0), ("__name__=up job=linux", 0.0)]));
    }
}
