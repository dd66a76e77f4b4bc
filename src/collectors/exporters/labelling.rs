//! Gives samples the labels of their target, and makes the keys of their series.

use std::collections::HashSet;
use std::sync::Arc;

use rscaler_labels::{Labels, NAME};
use rscaler_model::{Name, ScrapeCounter};
use rscaler_series::KeyRef;
use rscaler_series::labelled::{
    SET_BYTES_MAX, TARGET_BYTES_MAX, TARGET_LABELS, TargetSeries, write_packed_set, write_set, write_target,
};
use rscaler_state::State;

use super::{Exposed, REPORT};
use crate::read_result::Measured;

/// Makes the keys for one reading.
pub(super) struct Keys {
    own: Arc<str>,
    /// The target of the last sample that named its own target. The samples of one target are adjacent, so they can share this string.
    last: Arc<str>,
    text: String,
}

impl Keys {
    pub(super) fn new(counter: &Name, instance: &str) -> Keys {
        let mut text = String::new();
        write_target(&mut [("instance", instance), ("job", counter.as_str())], &mut text);
        let own: Arc<str> = text.as_str().into();
        Keys { last: Arc::clone(&own), own, text }
    }

    /// Builds a sample of the target that was read. Returns `None` if these labels are not valid for a series.
    pub(super) fn measured(&mut self, labels: &Labels, value: f64, at: Option<i64>) -> Option<Measured> {
        self.text.clear();
        write_label_set(labels, &mut self.text);
        let is_named = !labels.name().is_empty() && !labels.name().contains('\0');
        let own_labels = (self.text.len() <= SET_BYTES_MAX && is_named).then(|| self.text.as_str().into())?;
        Some(Measured {
            target_labels: Some(Arc::clone(&self.own)),
            own_labels: Some(own_labels),
            value,
            at,
            id: None,
        })
    }

    /// Like [`Keys::measured`], but a sample of one of the `stored` series gets its id in place of its key.
    pub(super) fn known_or_measured(
        &mut self,
        stored: TargetSeries<'_>,
        (labels, value, at): &(Labels, f64, Option<i64>),
    ) -> Option<Measured> {
        self.text.clear();
        write_label_set(labels, &mut self.text);
        match stored.id(&self.text) {
            Some(id) if !may_be_report(&self.text) => {
                Some(Measured { id: Some(id), value: *value, at: *at, ..Measured::default() })
            }
            _ => self.measured(labels, *value, *at),
        }
    }

    /// The stored series of the target that was read at `place`.
    pub(super) fn stored<'a>(&self, state: &'a State, counter: &Name, place: &str) -> TargetSeries<'a> {
        let key = KeyRef {
            counter: counter.as_str(),
            node: place,
            target_labels: Some(&self.own),
            own_labels: None,
        };
        state.series().target_series(key)
    }

    /// Like [`Keys::measured`] for a sample whose `job` and `instance` name its target.
    pub(super) fn of_own_target(&mut self, labels: &Labels, value: f64, at: Option<i64>) -> Option<Measured> {
        self.text.clear();
        write_target(&mut ["instance", "job"].map(|name| (name, labels.get(name))), &mut self.text);
        if *self.last != self.text {
            self.last = self.text.as_str().into();
        }
        let measured =
            self.measured(&labels.filter(|name| name != "instance" && name != "job"), value, at)?;
        (self.last.len() <= TARGET_BYTES_MAX)
            .then(|| Measured { target_labels: Some(Arc::clone(&self.last)), ..measured })
    }

    /// Whether a sample is of the target that was read, and has one of these names and no further labels.
    pub(super) fn is_one_of(&self, measured: &Measured, metrics: &[&str]) -> bool {
        let bare = measured.own_labels.as_deref().and_then(|set| set.strip_suffix('\0'));
        bare.is_some_and(|metric| metrics.contains(&metric))
            && measured.target_labels.as_ref() == Some(&self.own)
    }
}

/// Whether a label set may be that of a metric about the reading itself. Those metrics are recognised by their keys, so they need one.
fn may_be_report(label_set: &str) -> bool {
    label_set.strip_suffix('\0').is_some_and(|metric| REPORT.contains(&metric))
}

/// An exporter's own `job`, `instance`, `node` and `cluster` get the prefix `exported_`, as in Prometheus. So no host can pass
/// its series off as another's.
fn write_label_set(labels: &Labels, out: &mut String) {
    if let Some((metric, others)) = labels.split_name()
        && others.iter().all(|(name, _)| !TARGET_LABELS.contains(&name))
    {
        return write_packed_set(metric, others, out);
    }
    let labels = exported(labels, &TARGET_LABELS);
    write_set(labels.name(), &mut labels.iter().filter(|(name, _)| *name != NAME).collect::<Vec<_>>(), out);
}

/// Adds the prefix `exported_` to the labels with these names. The prefix is repeated until the name is free.
pub(super) fn exported(labels: &Labels, taken: &[&str]) -> Labels {
    let renamed: Vec<_> = labels
        .iter()
        .filter(|(name, _)| taken.contains(name))
        .map(|(name, value)| (free_label_name(labels, name), value))
        .collect();
    let kept = labels.iter().filter(|(name, _)| !taken.contains(name));
    Labels::new(kept.chain(renamed.iter().map(|(name, value)| (name.as_str(), *value))))
}

fn free_label_name(labels: &Labels, name: &str) -> String {
    let mut names = std::iter::successors(Some(name.to_string()), |name| Some(format!("exported_{name}")));
    names.find(|name| labels.get(name).is_empty()).unwrap_or_default()
}

/// Whether [`relabel`] would change anything.
pub(super) fn needs_relabelling(counter: &ScrapeCounter) -> bool {
    counter.options().honor_labels || !counter.filter.relabelling().rules().is_empty()
}

/// Relabels the samples, as Prometheus does before it stores a scrape. `target` has the [`TARGET_LABELS`] of the target that was read.
pub(super) fn relabel(counter: &ScrapeCounter, target: &Labels, mut exposed: Exposed) -> Exposed {
    let taken: &[&str] = if counter.options().honor_labels { &["node", "cluster"] } else { &TARGET_LABELS };
    let mut seen = HashSet::new();
    let mut repeated = None;
    for (position, (labels, value, at)) in
        std::mem::take(&mut exposed.scraped.samples).into_iter().enumerate()
    {
        let disowns = counter.options().honor_labels
            && exposed.scraped.without_instance.binary_search(&position).is_ok();
        let ours = target.iter().filter(|(name, _)| !(disowns && *name == "instance"));
        let all = Labels::new(ours.chain(exported(&labels, taken).iter()));
        let Some(all) = counter.filter.relabelling().apply(all) else { continue };
        // The labels `node` and `cluster` are left out if they match the target's, because the place where the series is stored implies
        // them.
        let labels = all.filter(|name| !is_place_label(name) || all.get(name) != target.get(name));
        if seen.insert(labels.clone()) {
            exposed.scraped.samples.push((labels, value, at));
        } else {
            repeated.get_or_insert(labels);
        }
    }
    let repeated = repeated.map(|labels| {
        format!("`metric_relabel_configs` gives several series of `{:.80}` the same labels, and only the first is stored", labels.name())
    });
    Exposed { warning: exposed.warning.or(repeated), has_targets: true, scraped: exposed.scraped }
}

fn is_place_label(name: &str) -> bool {
    name == "node" || name == "cluster"
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::time::Instant;

    use rscaler_model::CounterSource;
    use rscaler_scrape::Format;
    use rscaler_series::labelled::read_set;
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn labels_that_we_set_are_renamed_and_none_is_lost() {
        let mut set = String::new();
        write_label_set(
            &Labels::new([(NAME, "m"), ("node", "0"), ("job", "a"), ("exported_job", "b")]),
            &mut set,
        );
        let others: Vec<_> = read_set(&set).1.iter().collect();
        assert_eq!(others, [("exported_exported_job", "a"), ("exported_job", "b"), ("exported_node", "0")]);
    }

    /// The series that a counter with these fields stores of an answer, and its warning.
    fn stored(mut fields: Value, answer: &str) -> (Vec<String>, Option<String>) {
        (fields["type"], fields["url"], fields["clusters"]) =
            (json!("scrape"), json!("http://{host}"), json!([]));
        let document: rscaler_types::Counter = serde_json::from_value(fields).unwrap();
        let CounterSource::Scrape(counter) = rscaler_model::Counter::try_from(document).unwrap().source
        else {
            panic!()
        };
        let scraped = rscaler_scrape::parse(answer.as_bytes(), Format::Text, &|_| true, 100).unwrap();
        let target =
            Labels::new([("job", "app"), ("instance", "a:80"), ("node", "web01"), ("cluster", "web")]);
        let exposed = relabel(&counter, &target, Exposed::whole(scraped));
        let name = Name::new("app").unwrap();
        let read = super::super::result(&name, "a:80", Instant::now(), Ok(exposed), &mut Default::default());
        let show = |measured: &Measured| {
            let key = measured.key("app", "web01");
            Labels::new(key.labels()).to_string()
        };
        (read.result.unwrap().iter().map(show).collect(), read.warning)
    }

    #[test]
    fn honoured_labels_name_the_target_but_never_the_node() {
        let answer = "a{job=\"backup\",instance=\"\"} 1\nb{node=\"db\"} 1\nup{job=\"x\"} 1\nup 0\n";
        assert_eq!(
            stored(json!({"honor_labels": true}), answer).0,
            [
                r#"a{job="backup"}"#,
                r#"b{exported_node="db", instance="a:80", job="app"}"#,
                r#"up{instance="a:80", job="x"}"#
            ]
        );
    }

    #[test]
    fn rules_see_and_change_the_labels_of_the_target_and_say_if_series_collide() {
        let rules = json!({"metric_relabel_configs": [
            {"source_labels": ["node", "exported_instance"], "target_label": "instance"},
            {"action": "labeldrop", "regex": "id|exported_.*"},
            {"action": "drop", "source_labels": ["__name__"], "regex": "go_.*"},
        ]});
        let (series, warning) =
            stored(rules, "go_x 1\nm{instance=\"i\",id=\"1\"} 1\nm{instance=\"i\",id=\"2\"} 1\n");
        assert_eq!(series, [r#"m{instance="web01;i", job="app"}"#]);
        assert!(warning.unwrap().contains("several series of `m`"));
    }
}
