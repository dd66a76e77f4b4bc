//! The offered triggers for counters of type `jvm`.

use rscaler_model::{ActionKind, Name};
use rscaler_state::State;
use rscaler_types::Suggestion;
use serde_json::json;

use super::{Offer, USUAL};

/// The offers whose evidence is a thread dump.
const DUMPING: [&str; 3] = ["jvm-heap", "jvm-gc", "jvm-deadlock"];
const THREADS: &str = "rscaler:type=Threads";

/// Lets the trigger of a suggestion collect a thread dump. A step can't hold an action of this type, so that is a further document.
/// Each trigger has its own, because suggestions are applied in any combination.
pub(crate) fn with_thread_dump(state: &State, suggestion: Suggestion) -> Suggestion {
    if !state.has_evidence() || !DUMPING.contains(&suggestion.id.as_str()) {
        return suggestion;
    }
    add_thread_dump(suggestion, |name| {
        let action = Name::new(name).ok().and_then(|name| state.action(&name))?;
        Some(matches!(&action.kind, ActionKind::JmxInvoke(it) if it.mbean == THREADS && it.jvm.is_none()))
    })
}

/// `is_dump` says whether the action of a name is such a dump, and `None` if there is none.
fn add_thread_dump(mut suggestion: Suggestion, is_dump: impl Fn(&str) -> Option<bool>) -> Suggestion {
    let Some(trigger) = suggestion.documents.first_mut() else { return suggestion };
    let wanted = format!("{:.44}-thread-dump", trigger["name"].as_str().unwrap_or_default());
    let numbered = (2..u32::MAX).map(|number| format!("{wanted}-{number}"));
    let mut names = [wanted.clone()].into_iter().chain(numbered);
    let name = names.find(|name| is_dump(name) != Some(false)).unwrap_or_default();
    trigger["steps"] = json!([{"action": name, "evidence": true}]);
    if is_dump(&name).is_none() {
        // Without the field `jvm`, it acts on the JVM of the alert.
        suggestion.documents.push(json!({
            "kind": "action",
            "name": name,
            "description": "Shows the threads of a JVM: deadlocks first, and then the busy ones.",
            "type": "jmx-invoke",
            "mbean": THREADS,
            "operation": "dump",
        }));
    }
    suggestion
}

pub(crate) const OF_JVMS: &[Offer] = &[
    Offer {
        id: "jvm-down",
        title: "JVM down",
        description: "A JVM has not answered for 2 minutes.",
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
        expr: "$heap > 90",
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
        description: "Threads of a JVM wait for each other. The incident shows them, and only a restart frees them. This needs JMX.",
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
    #![allow(clippy::unwrap_used)]
    use super::super::tests::holds;
    use super::*;

    #[test]
    fn a_trigger_gets_a_thread_dump_and_never_another_action_of_that_name() {
        let documents = |is_dump: Option<bool>| {
            let offered = json!({"id": "jvm-gc", "title": "", "description": "", "present": false, "documents": [{"name": "gc"}]});
            let is_dump = |name: &str| is_dump.filter(|_| name == "gc-thread-dump");
            let documents = add_thread_dump(serde_json::from_value(offered).unwrap(), is_dump).documents;
            json!([documents[0]["steps"][0]["action"], documents.get(1).map(|action| &action["name"])])
        };
        assert_eq!(documents(None), json!(["gc-thread-dump", "gc-thread-dump"]));
        assert_eq!(documents(Some(true)), json!(["gc-thread-dump", null]));
        assert_eq!(documents(Some(false)), json!(["gc-thread-dump-2", "gc-thread-dump-2"]));
    }

    #[test]
    fn a_dead_jvm_does_not_recover_when_its_host_dies() {
        assert!(holds("jvm-down", &[("__name__=up job=jvm", 0.0), ("__name__=up job=linux", 0.0)]));
    }
}
