//! Warns of two counters that read the same metrics of the same hosts or JVMs, because sums over those count everything twice.

use rscaler_model::{ClusterSelector, Counter, CounterSource, Name};

/// A counter is compared with at most this many of the documents that are applied with it, because each comparison reads a document again.
pub(super) const COMPARED_MAX: usize = 8;

/// Warns if a counter overlaps with one of the other counters that will exist after the change.
pub(super) fn warning<'a>(
    counter: &Counter,
    mut others: impl Iterator<Item = (&'a Name, &'a Counter)>,
) -> Option<String> {
    let (name, _) =
        others.find(|(_, other)| reads_the_same(counter, other) && shares_cluster(counter, other))?;
    Some(format!(
        "counter `{name}` reads the same metrics on these clusters, so they are stored twice and sums count them twice: \
         add these settings to `{name}` instead, or narrow one of the two with `keep`"
    ))
}

/// Whether a counter is of a type that can overlap with another.
pub(super) fn is_possible(counter: &Counter) -> bool {
    matches!(counter.source, CounterSource::Linux(_) | CounterSource::Jvm(_))
}

fn reads_the_same(one: &Counter, other: &Counter) -> bool {
    let both_keep = |metric| keeps(one, metric) && keeps(other, metric);
    match (&one.source, &other.source) {
        (CounterSource::Linux(_), CounterSource::Linux(_)) => both_keep("node_cpu_seconds_total"),
        (CounterSource::Jvm(one), CounterSource::Jvm(other)) => {
            let has_all = one.jvms.is_empty() || other.jvms.is_empty();
            (has_all || one.jvms.iter().any(|jvm| other.jvms.contains(jvm)))
                && both_keep("jvm_memory_used_bytes")
        }
        _ => false,
    }
}

fn keeps(counter: &Counter, metric: &str) -> bool {
    counter.filter().is_some_and(|filter| filter.accepts(metric))
}

fn shares_cluster(one: &Counter, other: &Counter) -> bool {
    one.clusters.iter().any(|selector| match selector {
        ClusterSelector::All => !other.clusters.is_empty(),
        ClusterSelector::Named(cluster) => other.covers(cluster),
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::{Value, json};

    use super::*;

    fn warns(one: Value, other: Value) -> bool {
        let [one, other] = [one, other].map(|fields| {
            Counter::try_from(serde_json::from_value::<rscaler_types::Counter>(fields).unwrap()).unwrap()
        });
        warning(&one, [(&Name::new("other").unwrap(), &other)].into_iter()).is_some()
    }

    #[test]
    fn only_counters_with_the_same_metrics_of_the_same_place_overlap() {
        let linux = |cluster| json!({"type": "linux", "clusters": [cluster]});
        assert!(warns(linux("web"), linux("*")) && warns(linux("*"), linux("web")));
        assert!(!warns(linux("web"), linux("db")));
        assert!(!warns(linux("*"), json!({"type": "linux", "clusters": ["*"], "keep": ["node_systemd_.*"]})));
        let jvm = |jvms: &[&str]| json!({"type": "jvm", "clusters": ["*"], "jvms": jvms});
        assert!(warns(jvm(&[]), jvm(&["kafka"])) && !warns(jvm(&["shop"]), jvm(&["kafka"])));
        assert!(!warns(linux("*"), jvm(&[])));
    }
}
