//! One rule, from its definition to its results.

use std::cell::{Cell, OnceCell};
use std::collections::{BTreeMap, HashSet};

use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_promql::{Inputs, Options, Query, SeriesSet, Storage, StorageError, Value};

use crate::{Context, DefinitionError, EvaluationError, Template};

/// Limit (Triggers): The size of one annotation of an alert. A longer annotation is truncated.
const ANNOTATION_BYTES_MAX: usize = 4096;

/// An alerting or a recording rule, as it is written.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Definition {
    /// The name of its alerts, or of the metric that it records.
    pub name: String,
    /// True for an alerting rule, and false for a recording rule.
    pub is_alert: bool,
    /// The expression, in PromQL.
    pub expr: String,
    /// These labels are set on each result. In an alerting rule, their values are templates.
    pub labels: BTreeMap<String, String>,
    /// The templates of the annotations, keyed by name.
    pub annotations: BTreeMap<String, String>,
    /// The rule is evaluated for a time that is this far in the past.
    pub offset_ms: i64,
    /// If the rule has more results than this, the evaluation fails.
    pub limit: Option<usize>,
}

/// A rule that is ready to be evaluated.
#[derive(Debug)]
pub struct Rule {
    definition: Definition,
    query: Query,
    /// The labels that are templates.
    labels: Vec<(String, Template)>,
    annotations: Vec<(String, Template)>,
}

/// One result of a rule.
#[derive(Clone, PartialEq, Debug)]
pub struct Series {
    /// The labels of the result, including the rule's labels and either `alertname` or the name of the recorded metric.
    pub labels: Labels,
    /// The labels that distinguish an alert from the others of its rule. They stay the same if a fixed label of the rule is changed.
    pub identity: Labels,
    /// The value of the expression.
    pub value: f64,
    /// The labels as the expression returned them, before the rule's labels were applied.
    own_labels: Labels,
}

/// What an evaluation has found.
#[derive(Debug)]
pub struct Results {
    /// No two of these series have the same labels.
    pub series: Vec<Series>,
    /// The first selector whose metric and job have no series at all. It is set only if there are no results and no other selector has
    /// series.
    pub unmatched: Option<String>,
    /// The query's warning, if it has left out a part of its range.
    pub partial: Option<String>,
}

impl Rule {
    /// # Errors
    /// What is wrong with the expression or a template.
    pub fn new(definition: Definition) -> Result<Rule, DefinitionError> {
        let query = Query::parse(&definition.expr)?;
        let templates =
            definition.labels.iter().filter(|(_, text)| definition.is_alert && text.contains("{{"));
        let labels = parse_templates("label", templates)?;
        let annotations = parse_templates("annotation", definition.annotations.iter())?;
        Ok(Rule { definition, query, labels, annotations })
    }

    /// Returns the definition that the rule was built from.
    pub fn definition(&self) -> &Definition {
        &self.definition
    }

    /// Returns the inputs that its results depend on. The labels that the rule sets are added to `made_labels`.
    pub fn inputs(&self) -> Inputs {
        let mut inputs = self.query.inputs();
        inputs.selectors.iter_mut().for_each(|input| input.offset_ms += self.definition.offset_ms);
        inputs.made_labels.extend(self.definition.labels.keys().cloned().chain(["alertname".to_string()]));
        inputs
    }

    /// Returns whether the rule's expression compares a join that pairs no series; see [`Query::joins_nothing`].
    pub fn joins_nothing(&self, storage: &dyn Storage, at_ms: i64, options: &Options) -> bool {
        self.query.joins_nothing(storage, at_ms - self.definition.offset_ms, options).unwrap_or(false)
    }

    /// Evaluates the expression and the labels.
    ///
    /// # Errors
    /// The query fails, there are more results than `results_max` or than its limit, or two have the same labels.
    pub fn evaluate(&self, context: &Context<'_>, results_max: usize) -> Result<Results, EvaluationError> {
        let storage =
            Observed { storage: context.storage, has_matched: Cell::new(false), unmatched: OnceCell::new() };
        let answer =
            self.query.instant(&storage, context.at_ms - self.definition.offset_ms, context.options)?;
        let partial = answer.partial;
        let found = match answer.value {
            Value::Vector(_, found) => found,
            Value::Scalar(_, value) => vec![(Labels::default(), value)],
            _ => return Err(EvaluationError::WrongType),
        };
        let results_max = self.definition.limit.map_or(results_max, |limit| limit.min(results_max));
        if found.len() > results_max {
            return Err(EvaluationError::TooManyResults { count: found.len(), max: results_max });
        }
        let series: Vec<Series> =
            found.into_iter().map(|(labels, value)| self.series(context, labels, value)).collect();
        let mut seen = HashSet::with_capacity(series.len());
        if let Some(duplicate) = series.iter().find(|result| !seen.insert(&result.labels)) {
            return Err(EvaluationError::DuplicateResults(duplicate.labels.clone()));
        }
        let has_found_nothing = series.is_empty() && !storage.has_matched.get();
        let unmatched = if has_found_nothing { storage.unmatched.into_inner() } else { None };
        Ok(Results { series, unmatched, partial })
    }

    fn series(&self, context: &Context<'_>, own_labels: Labels, value: f64) -> Series {
        let Definition { name, is_alert, labels: fixed, .. } = &self.definition;
        let filled: Vec<_> = self
            .labels
            .iter()
            .map(|(name, template)| (name, template.expand(context, &own_labels, value)))
            .collect();
        let filled = filled.iter().map(|(name, text)| (name.as_str(), text.as_str()));
        let unnamed = || own_labels.iter().filter(|(name, _)| *name != NAME);
        let fixed = fixed.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let name = (if *is_alert { "alertname" } else { NAME }, name.as_str());
        let labels = Labels::new(unnamed().chain(fixed).chain(filled.clone()).chain([name]));
        // A label of the series that the rule replaces no longer distinguishes the alert.
        let kept =
            unnamed().filter(|(name, _)| *name != "alertname" && !self.definition.labels.contains_key(*name));
        let identity = if *is_alert {
            Labels::new(kept.chain(filled.filter(|(name, _)| self.is_steady(name, &own_labels))))
        } else {
            Labels::default()
        };
        Series { labels, identity, value, own_labels }
    }

    /// Returns whether a label with a template belongs to the identity of an alert. A label that the rule adds does not belong to it if
    /// its template uses the value, because each new value would then be a new alert, with a new repair.
    fn is_steady(&self, name: &str, own_labels: &Labels) -> bool {
        !own_labels.get(name).is_empty() || !follows_value(&self.definition.labels[name])
    }

    /// Fills in the annotations for a result. As in Prometheus, if a template fails, the annotation's text is the error.
    pub fn annotations(&self, context: &Context<'_>, series: &Series) -> BTreeMap<String, String> {
        let mut annotations = BTreeMap::new();
        for (name, template) in &self.annotations {
            let mut text = template.expand(context, &series.own_labels, series.value);
            text.truncate(text.floor_char_boundary(ANNOTATION_BYTES_MAX));
            annotations.insert(name.clone(), text);
        }
        annotations
    }
}

/// Parses the texts of labels or annotations. `kind` says which of the two they are, for an error.
fn parse_templates<'a>(
    kind: &'static str,
    texts: impl Iterator<Item = (&'a String, &'a String)>,
) -> Result<Vec<(String, Template)>, DefinitionError> {
    let mut templates = Vec::new();
    for (name, text) in texts {
        let template = Template::parse(text).map_err(|error| DefinitionError::Template {
            kind,
            name: name.clone(),
            error,
        })?;
        templates.push((name.clone(), template));
    }
    Ok(templates)
}

/// Returns whether the template of a label uses the value of its alert.
fn follows_value(template: &str) -> bool {
    template.contains("$value") || template.contains(".Value")
}

/// Wraps a store, and records whether the selectors of a query find any series.
struct Observed<'a> {
    storage: &'a dyn Storage,
    has_matched: Cell<bool>,
    unmatched: OnceCell<String>,
}

impl Storage for Observed<'_> {
    fn select(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        let found = self.storage.select(matchers, from_ms, to_ms, series_max)?;
        self.note(matchers, &*found, |wider| self.storage.select(wider, from_ms, to_ms, 0));
        Ok(found)
    }

    fn select_latest(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        let found = self.storage.select_latest(matchers, from_ms, to_ms, series_max)?;
        self.note(matchers, &*found, |wider| self.storage.select_latest(wider, from_ms, to_ms, 0));
        Ok(found)
    }
}

impl<'a> Observed<'a> {
    fn note(
        &self,
        matchers: &[Matcher],
        found: &dyn SeriesSet,
        select: impl Fn(&[Matcher]) -> Result<Box<dyn SeriesSet + 'a>, StorageError>,
    ) {
        if self.has_matched.get() {
            return;
        }
        // Only the matchers of the metric and the job are checked. It is normal that no series has `code="500"`, but not that none has
        // the metric or the job.
        let wider: Vec<Matcher> =
            matchers.iter().filter(|matcher| [NAME, "job"].contains(&matcher.name())).cloned().collect();
        let metric = wider.iter().find(|matcher| matcher.name() == NAME).and_then(Matcher::exact);
        let has_any = || select(&wider).map_or(true, |selected| !selected.labels().is_empty());
        match metric.filter(|metric| *metric != "ALERTS") {
            // This metric does not count as a match, because it has a series for each counter even if the counter reads nothing.
            Some("rscaler_counter_info") => {}
            Some(metric) if found.labels().is_empty() && !has_any() => {
                let job = wider
                    .iter()
                    .find(|matcher| matcher.name() == "job")
                    .map(|matcher| format!(" with the job `{}`", matcher.value()));
                self.unmatched.get_or_init(|| format!("`{metric}`{}", job.unwrap_or_default()));
            }
            _ => self.has_matched.set(true),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_promql::{Memory, Options};

    use super::*;

    fn evaluate(expr: &str, labels: &[(&str, &str)]) -> Result<Results, EvaluationError> {
        let mut storage = Memory::default();
        for (mount, value) in [("/a", 93.0), ("/b", 97.0)] {
            storage.add(Labels::new([(NAME, "disk"), ("job", "linux"), ("mount", mount)]), [(0, value)]);
        }
        let labels = labels.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let definition = Definition {
            name: "Full".into(),
            is_alert: true,
            expr: expr.into(),
            labels,
            ..Definition::default()
        };
        let options = &Options::default();
        let external_labels = &BTreeMap::new();
        Rule::new(definition)
            .unwrap()
            .evaluate(&Context { storage: &storage, options, at_ms: 0, external_labels, external_url: "" }, 2)
    }

    #[test]
    fn an_alert_has_the_labels_of_its_series_and_its_rule_but_keeps_its_identity_if_a_fixed_one_changes() {
        let first = |severity| {
            evaluate("disk > 95", &[("severity", severity), ("at", "{{ $labels.mount }}")])
                .unwrap()
                .series
                .remove(0)
        };
        assert_eq!(
            first("page").labels.to_string(),
            r#"{alertname="Full", at="/b", job="linux", mount="/b", severity="page"}"#
        );
        assert_eq!(first("page").identity, first("info").identity);
    }

    #[test]
    fn too_many_results_or_twins_are_a_failure() {
        assert!(
            evaluate("disk or vector(1)", &[]).unwrap_err().to_string().contains("3 results, and may have 2")
        );
        assert!(evaluate("disk", &[("mount", "all")]).unwrap_err().to_string().contains("the same labels"));
    }

    #[test]
    fn only_a_missing_metric_or_job_counts_as_unmatched() {
        let unmatched = |expr| evaluate(expr, &[]).unwrap().unmatched;
        assert_eq!(unmatched(r#"disk{job="node"} > 90"#).as_deref(), Some("`disk` with the job `node`"));
        assert_eq!(
            [r#"disk{mount="/c"}"#, "disk > 99", "absent(dsk)", "dsk and disk"].map(unmatched),
            [None, None, None, None]
        );
    }
}
