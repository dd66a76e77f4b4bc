//! The metric that has the labels of each node, to be joined with other series. It is not stored: at all times it shows what
//! the nodes have now.

use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_model::{Kind, Name, Node};
use rscaler_promql::{Rollup, Samples, SeriesSet, StorageError};

use crate::{Owner, Querier};

const METRIC: &str = "rscaler_node_labels";
const SPACING_MS: i64 = 60_000;
/// Before this many samples, one rollup stands for all.
const SAMPLES_MAX: i64 = 1440;

/// Whether a selector names the metric. No pattern finds it, so that it is in no list of stored metrics.
pub(crate) fn is_selected(matchers: &[Matcher]) -> bool {
    matchers.iter().any(|it| it.name() == NAME && it.exact() == Some(METRIC))
}

impl Querier {
    /// The series of the nodes that match, and that the caller may see.
    pub(crate) fn node_labels(&self, matchers: &[Matcher]) -> Result<Vec<Labels>, StorageError> {
        let names: Vec<Name> =
            self.step(|state| state.objects_of(Kind::Node).map(|(name, _)| name.clone()).collect())?;
        let mut all = Vec::new();
        for some in names.chunks(256) {
            self.step(|state| {
                let visible = some.iter().filter_map(|name| {
                    let object = state.object(Kind::Node, name)?;
                    let cluster = &object.spec.get::<Node>()?.cluster;
                    (self.sees)(state, Owner::Node(name, cluster))
                        .then(|| labels(name, cluster, &object.meta.labels))
                });
                all.extend(visible);
            })?;
        }
        all.retain(|labels: &Labels| matchers.iter().all(|it| it.matches(labels.get(it.name()))));
        Ok(all)
    }
}

/// A node's `role` becomes `label_role`, as in kube-state-metrics.
fn labels<'a>(
    node: &Name,
    cluster: &Name,
    own: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> Labels {
    let name = |key: &str| format!("label_{}", key.replace(|c: char| !c.is_ascii_alphanumeric(), "_"));
    let own: Vec<_> = own.into_iter().map(|(key, value)| (name(key), value.as_str())).collect();
    let own = own.iter().map(|(name, value)| (name.as_str(), *value));
    Labels::new(own.chain([(NAME, METRIC), ("node", node.as_str()), ("cluster", cluster.as_str())]))
}

/// Series that are 1 during the whole selected time.
pub(crate) struct Constant {
    pub(crate) labels: Vec<Labels>,
    pub(crate) from_ms: i64,
    pub(crate) to_ms: i64,
}

impl SeriesSet for Constant {
    fn labels(&self) -> &[Labels] {
        &self.labels
    }

    fn read(&mut self, _: usize, out: &mut Samples) -> Result<(), StorageError> {
        let count = self.to_ms.saturating_sub(self.from_ms) / SPACING_MS + 1;
        let time = |before: i64| self.to_ms.saturating_sub(before.saturating_mul(SPACING_MS));
        out.times = (0..count.min(SAMPLES_MAX)).rev().map(time).collect();
        out.values = vec![1.0; out.times.len()];
        out.rollups.clear();
        // Fifteen years are enough, and keep products of times and counts within their type.
        if let Ok(older @ 1..) = u32::try_from((count - SAMPLES_MAX).min(1 << 23)) {
            let first = Rollup::of_sample(time(SAMPLES_MAX + i64::from(older) - 1), 1.0);
            out.rollups.push(Rollup { last_ms: time(SAMPLES_MAX), sum: older.into(), count: older, ..first });
        }
        Ok(())
    }
}
