//! What the graph of a trigger or an incident shows: the measures, with their titles, units and limits.

mod catalogue;
mod preview;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use rscaler_model::{
    ALERT_NAME, Aggregate, Alert, Condition, Criterion, CriterionTest, Incident, Kind, Name,
};
use rscaler_promql::Error;
use rscaler_promql::outline::{self, Bound, Limit, Measure, quoted};
use rscaler_state::{State, criterion_of};
use rscaler_types::{ConditionSince, MeasureLimit, TriggerMeasure};

pub(super) use preview::endpoint;

/// Triggers add these labels to their alerts, and may overwrite those of the series.
const LABELS_OF_TRIGGERS: [&str; 4] = [ALERT_NAME, "severity", "suggestion", "pack"];

/// What the measures of an incident are made from. It is read while the state is locked, and parsed afterwards.
pub(super) struct IncidentCriterion {
    criterion: Option<Criterion>,
    pub(super) since: Option<ConditionSince>,
    alert: Alert,
    /// The names of the labels that its trigger has today.
    added_labels: Vec<String>,
}

impl IncidentCriterion {
    pub(super) fn read(state: &State, incident: &Incident) -> IncidentCriterion {
        let today = state.trigger(&incident.trigger).and_then(|trigger| criterion_of(state, trigger));
        let since = match (&incident.criterion, &today) {
            (Some(kept), Some(today)) if kept.test == today.test => Some(ConditionSince::Unchanged),
            (Some(_), _) => Some(ConditionSince::Changed),
            (None, _) if state.is_built_in(&incident.trigger) => None,
            (None, _) => Some(ConditionSince::Unknown),
        };
        let object = state.object(Kind::Trigger, &incident.trigger);
        IncidentCriterion {
            criterion: incident.criterion.clone().or(today),
            since,
            alert: incident.alert.clone(),
            added_labels: object.iter().flat_map(|object| object.meta.labels.keys()).cloned().collect(),
        }
    }

    /// Returns the measures of the incident. The list is empty if the expression is too long or too deep to be narrowed to the alert, so
    /// that the rest of the incident can still be shown.
    pub(super) fn measures(&self) -> Vec<TriggerMeasure> {
        let Some(criterion) = &self.criterion else { return Vec::new() };
        let narrowed =
            drafts_of(criterion).and_then(|all| all.into_iter().map(|draft| self.narrowed(draft)).collect());
        let mut measures: Vec<TriggerMeasure> = narrowed.unwrap_or_default();
        // If the trigger has several counters, put the alert's counter first.
        measures.sort_by_key(|measure| measure.title != self.alert.label("counter"));
        measures
    }

    fn narrowed(
        &self,
        Draft { mut shown, unguarded, labels_results }: Draft,
    ) -> Result<TriggerMeasure, Error> {
        let labels = self.labels_of_series();
        let names = Vec::from_iter(self.alert.labels.keys().map(String::as_str));
        shown.own_expr = Some(outline::of_alert(&unguarded, &labels, labels_results.then_some(&names[..]))?);
        for expr in shown.limits.iter_mut().filter_map(|limit| limit.expr.as_mut()) {
            *expr = outline::of_alert(expr, &labels, None)?;
        }
        if self.alert.node.is_some()
            && let Some(cluster) = &self.alert.cluster
        {
            shown.expr = outline::of_alert(&shown.expr, &[("cluster", cluster.as_str())].into(), None)?;
        }
        Ok(shown)
    }

    fn labels_of_series(&self) -> BTreeMap<&str, &str> {
        let labels = self.alert.labels.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let mut labels = BTreeMap::from_iter(labels);
        for name in LABELS_OF_TRIGGERS.into_iter().chain(self.added_labels.iter().map(String::as_str)) {
            labels.remove(name);
        }
        // Don't select by cluster if there is a host. An incident moves with its host to another cluster, but earlier samples keep the old
        // cluster label.
        if labels.contains_key("node") {
            labels.remove("cluster");
        }
        labels
    }
}

/// A measure before it is narrowed to an alert.
struct Draft {
    shown: TriggerMeasure,
    /// The measure's PromQL without the conditions that accompany it. Those could hide the values from before an alert.
    unguarded: String,
    /// Whether the alerts get their labels from this measure's series.
    labels_results: bool,
}

fn drafts_of(criterion: &Criterion) -> Result<Vec<Draft>, Error> {
    match &criterion.test {
        CriterionTest::Expression(expr) => {
            outline::measures(expr)?.into_iter().map(|measure| of_expression(criterion, measure)).collect()
        }
        CriterionTest::Thresholds { when, aggregate } => Ok(of_thresholds(criterion, when, *aggregate)),
    }
}

fn of_expression(criterion: &Criterion, measure: Measure) -> Result<Draft, Error> {
    let declared_unit = |metric: &str| criterion.units.get(&Name::new(metric).ok()?).cloned();
    let catalogue::Heading { title, unit, named } = catalogue::heading_of(&measure, &declared_unit)?;
    let mut limits = Vec::new();
    for Limit { op, bound } in measure.limits {
        let (value, expr) = match bound {
            Bound::Number(value) => (Some(value), None),
            Bound::Series(expr) => (None, Some(within_clusters(criterion, &expr)?)),
        };
        limits.push(MeasureLimit { op: op.to_string(), value, expr, recover: None });
    }
    let expr = within_clusters(criterion, &measure.watched)?;
    Ok(Draft {
        shown: TriggerMeasure { title, named, unit, expr, own_expr: None, limits },
        unguarded: within_clusters(criterion, &measure.expr)?,
        labels_results: measure.labels_results,
    })
}

/// The expression as the trigger evaluates it. Series without a cluster stay, such as `rscaler_counter_info`.
fn within_clusters(criterion: &Criterion, expr: &str) -> Result<String, Error> {
    let names: Option<Vec<&Name>> = criterion.clusters.iter().map(|cluster| cluster.name()).collect();
    let Some(names) = names else { return Ok(expr.to_string()) };
    let pattern: String = names.iter().map(|name| name.as_str().replace('.', r"\.") + "|").collect();
    outline::within(expr, &format!("cluster=~{}", quoted(&pattern)))
}

/// Conditions on the same series share a graph.
fn of_thresholds(criterion: &Criterion, when: &[Condition], aggregate: Aggregate) -> Vec<Draft> {
    let mut drafts: Vec<Draft> = Vec::new();
    for condition in when {
        let draft = of_condition(criterion, condition, aggregate);
        match drafts.iter_mut().find(|other| other.unguarded == draft.unguarded) {
            Some(same) => same.shown.limits.extend(draft.shown.limits),
            None => drafts.push(draft),
        }
    }
    drafts
}

fn of_condition(criterion: &Criterion, condition: &Condition, aggregate: Aggregate) -> Draft {
    let Condition { counter, instance, op, threshold, recover } = condition;
    let clusters = criterion.clusters.iter().filter_map(|cluster| cluster.name());
    let mut matchers = vec![quoted(counter.as_str())];
    matchers.extend(clusters.map(|cluster| format!("cluster={}", quoted(cluster.as_str()))));
    matchers.extend(instance.iter().map(|instance| format!("instance={}", quoted(instance))));
    let mut expr = format!("{{{}}}", matchers.join(", "));
    let mut title =
        instance.as_ref().map_or(counter.to_string(), |instance| format!("{counter} ({instance})"));
    if aggregate != Aggregate::Each {
        expr = format!("{} by (cluster) ({expr})", aggregate.as_str());
        title = format!("{} of {title}", aggregate.as_str());
    }
    let unit = if aggregate == Aggregate::Count { None } else { criterion.units.get(counter).cloned() };
    let limit =
        MeasureLimit { op: op.as_str().to_string(), value: Some(*threshold), expr: None, recover: *recover };
    let shown = TriggerMeasure {
        title,
        named: false,
        unit: unit.unwrap_or_default(),
        expr: expr.clone(),
        own_expr: None,
        limits: vec![limit],
    };
    Draft { shown, unguarded: expr, labels_results: false }
}
