//! The document of a trigger. It has either `expr` or `when`.

pub(crate) mod conditions;

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_model::{Conditions, Expression, Kind, Name, Notify, Spec, TriggerSource};
use rscaler_rules::Template;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use self::conditions::{Aggregate, Condition, Match, NoData, Per};
use super::counter::query::expression_error;
use super::job::{convert_call, show_call};
use super::rule::{cluster_selectors, is_zero, show_clusters};
use crate::documents::read::read_beside;
use crate::documents::resource::COMMON;
use crate::{Argument, Arguments, Document, FieldError, Fields, Filter, Span, Step, StepTarget, Target};

const INTERVAL: Span = Span::secs(15);
const FLAPPING: u8 = 6;

/// An alerting rule, which notifies receivers and runs steps. Give either `expr`, or `cluster` and `when`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Trigger {
    /// A PromQL expression. Each of its results is an alert, with the labels of the result and those of the trigger.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "node_load1 > 8")]
    pub expr: Option<String>,
    /// With `expr`: the clusters whose series it sees. Default: `*`, which means all series, also of later clusters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clusters: Option<Vec<String>>,
    /// With `expr`: how often it is evaluated. Default: 15s.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interval: Option<Span>,
    /// With `expr`: descriptions of the alert, such as `summary`, as Prometheus templates: `{{ $labels.mountpoint }} is at {{ $value
    /// }}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
    /// With `expr`: how long an alert keeps firing after its condition has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_firing_for: Option<Span>,
    /// With `expr`: the triggers and recording rules of a group are evaluated one after the other, if they have the same interval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// Its place in the order of its `group`.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub position: u32,
    /// With `expr`: how far in the past it is evaluated, for samples that arrive late.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub query_offset: Option<Span>,
    /// With `expr`: the evaluation fails if it has more results. Empty: 20000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
    /// The cluster whose hosts it watches. `when` needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, example = "web", required = false)]
    pub cluster: Option<Name>,
    /// In place of `expr`: what is compared with which threshold, in 1 to 16 conditions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Vec<Condition>, required = false)]
    pub when: Option<Vec<Condition>>,
    /// With several conditions: whether one of them is enough (`any`) or all must hold at the same time (`all`).
    #[serde(default, rename = "match", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Match, required = false)]
    pub matching: Option<Match>,
    /// How long an alert must last before it fires. `0s` fires at the first value; a longer time ignores short peaks. With `when`,
    /// time without data does not count.
    #[serde(default, rename = "for")]
    #[schema(default = "0s")]
    pub hold: Span,
    /// With `when`: whether the value of each host is compared by itself (`each`), or one value over the whole cluster, such
    /// as its average (`avg`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Aggregate, required = false)]
    pub aggregate: Option<Aggregate>,
    /// Whether its steps run once for all alerts (`trigger`), for each host (`node`), or for each alert (`series`). Empty: `series` with
    /// `expr`. With `when`, `node` if a step acts on the host that fired or if it has no steps, and otherwise `trigger`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per: Option<Per>,
    /// A rate limit: the shortest time between two repairs for the same trigger, host or series. Notifications are not delayed.
    #[serde(default)]
    #[schema(default = "0s")]
    pub cooldown: Span,
    /// With `when`: what happens if a host sends no values: nothing (`ignore`), or it fires after a time that you choose (`fire_after`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = NoData, required = false)]
    pub no_data: Option<NoData>,
    /// Turn this off to stop the trigger without deleting it.
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub enabled: bool,
    /// The steps that run in order when the trigger fires: up to 64.
    #[serde(default)]
    pub steps: Vec<Step>,
    /// The job to run, in place of `steps`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub job: Option<Name>,
    /// Values for the parameters of the job.
    #[serde(default, skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = BTreeMap<String, Argument>)]
    pub with: Arguments,
    /// A rate limit: how many repairs may run at the same time. The others wait. Empty: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_once: Option<u32>,
    /// When the trigger stops repairing, and notifies its receivers. Empty: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub give_up: Option<GiveUp>,
    /// The receivers (email or webhook actions) to notify when an alert fires or resolves, or a repair fails. Absent: the default
    /// receivers from the settings. An empty list: nobody is notified.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<String>>)]
    pub notify: Option<Vec<Name>>,
    /// How long alerts are collected for one notification, at most 1h. Empty: 30s with `expr`. With `when`, 1m if it fires for each
    /// host or has `depends_on`, and otherwise 0s.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group_wait: Option<Span>,
    /// The time between reminders while an alert fires and nobody has acknowledged it. Empty: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeat: Option<Span>,
    /// Further receivers to notify if nobody acknowledges an incident.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub escalate: Option<Escalation>,
    /// Other triggers. While one of them fires for a host, or has `per: trigger` and fires, this trigger sends no notifications for
    /// that host. Its steps still run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub depends_on: Vec<Name>,
    /// An alert that fires or resolves this many times in an hour is flapping. Receivers are notified once, and then not until it is
    /// stable for 15 minutes. 0: never. Empty: 6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flapping: Option<u8>,
}

fn yes() -> bool {
    true
}

/// Further receivers to notify if nobody acknowledges.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Escalation {
    /// The delay after the first notification.
    pub after: Span,
    /// Actions of type email or webhook.
    #[schema(value_type = Vec<String>)]
    pub to: Vec<Name>,
}

/// A rate limit on the repairs of a trigger. Above it, no repair starts, and the receivers are notified.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct GiveUp {
    /// How many repairs may start: 1 to 1000.
    pub after: u32,
    /// The period: 1m to 30d.
    pub within: Span,
    /// Turn this on to count repairs for each host separately.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub per_node: bool,
}

impl Document for Trigger {
    const KIND: Kind = Kind::Trigger;
    const FILTERS: &'static [Filter<rscaler_model::Trigger>] = &[
        ("cluster", "Only triggers that watch this cluster.", |trigger, _, name| {
            Name::new(name).is_ok_and(|name| trigger.covers(&name))
        }),
        ("counter", "Only triggers whose conditions read this counter.", |trigger, _, counter| {
            trigger.when().iter().any(|condition| condition.counter.as_str() == counter)
        }),
    ];
    type Content = rscaler_model::Trigger;

    fn read(fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        if fields.get("cluster").is_some_and(|cluster| cluster == "*") {
            return Err(vec![FieldError::new(
                "/cluster",
                "for all clusters, write `clusters: [\"*\"]` and an `expr`",
            )]);
        }
        read_beside(Value::Object(fields), &COMMON).map_err(|error| vec![error])
    }

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::Ready(Spec::Trigger(Box::new(self.try_into()?))))
    }

    fn show(trigger: &rscaler_model::Trigger) -> Self {
        let conditions = trigger.conditions();
        let expression = trigger.expression();
        let notify = &trigger.notify;
        let usual_wait = usual_group_wait(&trigger.source, trigger.per, &notify.depends_on);
        let (job, with) = show_call(trigger.job.as_ref());
        let rule = expression.map(|expression| &expression.rule);
        Trigger {
            expr: rule.map(|rule| rule.expr.clone()),
            clusters: expression.map(|expression| show_clusters(&expression.clusters)),
            interval: expression.map(|expression| expression.interval.into()),
            annotations: expression.map(|expression| expression.annotations.clone()).unwrap_or_default(),
            keep_firing_for: unless_zero(expression.map(|expression| expression.keep_firing)),
            group: rule.and_then(|rule| rule.group.clone()),
            position: rule.map_or(0, |rule| rule.position),
            query_offset: unless_zero(rule.map(|rule| rule.offset)),
            limit: rule.and_then(|rule| rule.limit),
            cluster: conditions.map(|conditions| conditions.cluster.clone()),
            when: conditions.map(|conditions| conditions.when.iter().map(Into::into).collect()),
            matching: conditions.map(|conditions| conditions.matching.into()),
            hold: trigger.hold.into(),
            aggregate: conditions.map(|conditions| conditions.aggregate.into()),
            per: Some(trigger.per.into()),
            cooldown: trigger.cooldown.into(),
            no_data: conditions.map(|conditions| conditions.no_data.into()),
            enabled: trigger.enabled,
            steps: Step::show_all(&trigger.steps),
            job,
            with,
            at_once: trigger.at_once,
            give_up: trigger.give_up.map(show_give_up),
            notify: notify.to.clone(),
            group_wait: Some(notify.group_wait.into()).filter(|wait| *wait != usual_wait),
            repeat: notify.repeat.map(Into::into),
            escalate: notify
                .escalate
                .as_ref()
                .map(|escalation| Escalation { after: escalation.after.into(), to: escalation.to.clone() }),
            depends_on: notify.depends_on.clone(),
            flapping: Some(notify.flapping).filter(|flapping| *flapping != FLAPPING),
        }
    }

    fn check_labels(&self, labels: &BTreeMap<String, String>) -> Vec<FieldError> {
        if self.expr.is_none() {
            return Vec::new();
        }
        template_errors("labels", labels).collect()
    }
}

fn unless_zero(time: Option<Duration>) -> Option<Span> {
    time.filter(|time| !time.is_zero()).map(Span::from)
}

fn show_give_up(give_up: rscaler_model::GiveUp) -> GiveUp {
    GiveUp { after: give_up.after, within: give_up.within.into(), per_node: give_up.is_per_node }
}

fn template_errors(field: &str, texts: &BTreeMap<String, String>) -> impl Iterator<Item = FieldError> {
    texts.iter().filter_map(move |(name, text)| {
        let name = name.replace('~', "~0").replace('/', "~1");
        Some(FieldError::new(format!("/{field}/{name}"), Template::parse(text).err()?.to_string()))
    })
}

fn usual_group_wait(source: &TriggerSource, per: rscaler_model::Per, depends_on: &[Name]) -> Span {
    match source {
        // This is the default of Alertmanager. The alerts of one evaluation arrive together anyway.
        TriggerSource::Expression(_) => Span::secs(30),
        TriggerSource::Conditions(_) if per == rscaler_model::Per::Trigger && depends_on.is_empty() => {
            Span::secs(0)
        }
        // Wait longer, because the trigger may soon fire on other hosts, or a trigger that it depends on may fire.
        TriggerSource::Conditions(_) => Span::secs(60),
    }
}

impl TryFrom<Trigger> for rscaler_model::Trigger {
    type Error = Vec<FieldError>;

    fn try_from(trigger: Trigger) -> Result<Self, Vec<FieldError>> {
        trigger.check_form().map_err(|error| vec![error])?;
        let source = match &trigger.expr {
            Some(expr) => trigger.expression(expr).map(TriggerSource::Expression),
            None => trigger.conditions().map(TriggerSource::Conditions),
        };
        let per = trigger.per.unwrap_or_else(|| trigger.usual_per()).into();
        let (source, steps) = match (source, Step::convert_all(trigger.steps)) {
            (Ok(source), Ok(steps)) => (source, steps),
            (source, steps) => return Err(source.err().into_iter().chain(steps.err()).flatten().collect()),
        };
        let usual_wait = usual_group_wait(&source, per, &trigger.depends_on);
        Ok(rscaler_model::Trigger {
            source,
            hold: trigger.hold.into(),
            per,
            cooldown: trigger.cooldown.into(),
            enabled: trigger.enabled,
            job: convert_call(trigger.job, trigger.with, &steps)?,
            steps,
            at_once: trigger.at_once,
            give_up: trigger.give_up.map(convert_give_up),
            notify: Notify {
                to: trigger.notify,
                group_wait: trigger.group_wait.unwrap_or(usual_wait).into(),
                repeat: trigger.repeat.map(Into::into),
                escalate: trigger.escalate.map(|escalation| rscaler_model::Escalation {
                    after: escalation.after.into(),
                    to: escalation.to,
                }),
                depends_on: trigger.depends_on,
                flapping: trigger.flapping.unwrap_or(FLAPPING),
            },
        })
    }
}

fn convert_give_up(give_up: GiveUp) -> rscaler_model::GiveUp {
    rscaler_model::GiveUp {
        after: give_up.after,
        within: give_up.within.into(),
        is_per_node: give_up.per_node,
    }
}

impl Trigger {
    /// Refuses the fields that belong to `when` in a trigger with `expr`, and the other way round.
    fn check_form(&self) -> Result<(), FieldError> {
        let of_conditions = [
            ("when", self.when.as_ref().is_some_and(|when| !when.is_empty())),
            ("match", self.matching.is_some_and(|matching| matching != Match::Any)),
            ("aggregate", self.aggregate.is_some_and(|aggregate| aggregate != Aggregate::Each)),
            ("no_data", self.no_data.is_some_and(|no_data| no_data != NoData::Ignore)),
        ];
        let of_expression = [
            ("clusters", self.clusters.is_some()),
            ("interval", self.interval.is_some()),
            ("annotations", !self.annotations.is_empty()),
            ("keep_firing_for", self.keep_firing_for.is_some()),
            ("group", self.group.is_some()),
            ("position", self.position > 0),
            ("query_offset", self.query_offset.is_some()),
            ("limit", self.limit.is_some()),
        ];
        let (others, detail) = match (&self.expr, &self.when) {
            (Some(_), _) if self.cluster.is_some() && self.clusters.is_some() => {
                return Err(FieldError::new("/cluster", "give `cluster` or `clusters`, not both"));
            }
            (Some(_), _) => (
                &of_conditions[..],
                "this field is only for a trigger without `expr`: put the condition into the expression",
            ),
            (None, Some(_)) => {
                (&of_expression[..], "this is for a trigger with `expr`, and this one has `when`")
            }
            (None, None) => return Err(FieldError::new("/when", "give this field or `expr`")),
        };
        let given = others.iter().find(|(_, is_given)| *is_given);
        given.map_or(Ok(()), |(field, _)| Err(FieldError::new(format!("/{field}"), detail)))
    }

    /// Returns the default of `per`. If a step runs on the host that fired, it should run on each such host, not only on the first. If the
    /// trigger only sends messages, they should name each host.
    fn usual_per(&self) -> Per {
        if self.expr.is_some() {
            return Per::Series;
        }
        let is_each = self.aggregate.unwrap_or_default() == Aggregate::Each;
        let is_about_hosts =
            self.steps.is_empty() || self.steps.iter().any(|step| step.evidence || acts_where_it_fired(step));
        if is_each && is_about_hosts { Per::Node } else { Per::Trigger }
    }

    fn conditions(&self) -> Result<Conditions, Vec<FieldError>> {
        Ok(Conditions {
            cluster: self
                .cluster
                .clone()
                .ok_or_else(|| vec![FieldError::new("/cluster", "this field is needed")])?,
            when: self.when.iter().flatten().cloned().map(Into::into).collect(),
            matching: self.matching.unwrap_or_default().into(),
            aggregate: self.aggregate.unwrap_or_default().into(),
            no_data: self.no_data.unwrap_or_default().into(),
        })
    }

    fn expression(&self, expr: &str) -> Result<Expression, Vec<FieldError>> {
        let mut errors = Vec::from_iter(expression_error("/expr", expr));
        errors.extend(template_errors("annotations", &self.annotations));
        let only = [self.cluster.as_ref().map_or("*", Name::as_str).to_string()];
        let expression = Expression {
            rule: rscaler_model::Rule {
                expr: expr.to_string(),
                group: self.group.clone(),
                position: self.position,
                offset: self.query_offset.unwrap_or_default().into(),
                limit: self.limit,
            },
            clusters: cluster_selectors(self.clusters.as_deref().unwrap_or(&only), &mut errors),
            interval: self.interval.unwrap_or(INTERVAL).into(),
            keep_firing: self.keep_firing_for.unwrap_or_default().into(),
            annotations: self.annotations.clone(),
        };
        if errors.is_empty() { Ok(expression) } else { Err(errors) }
    }
}

fn acts_where_it_fired(step: &Step) -> bool {
    matches!(step.target, Some(StepTarget::Fixed(Target::FiringNode | Target::OtherNodes)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::read_document;

    const WHEN: &str = "cluster: web, when: [{counter: load1, op: '>', threshold: 4}]";

    fn read(fields: &str) -> Result<rscaler_model::Trigger, Vec<FieldError>> {
        let document = read_document::<Trigger>(serde_norway::from_str(&format!("{{{fields}}}")).unwrap())?;
        document.spec.try_into()
    }

    #[test]
    fn a_trigger_reads_back_as_it_was() {
        for fields in [
            WHEN.to_string(),
            format!("{WHEN}, at_once: 1, give_up: {{after: 3, within: 1h, per_node: true}}"),
            format!("{WHEN}, job: release, with: {{version: '2'}}"),
            "expr: up == 0, cluster: web, keep_firing_for: 1m, group: a, position: 2, annotations: {a: b}"
                .to_string(),
        ] {
            let stored = read(&fields).unwrap();
            let shown = serde_json::to_string(&Trigger::show(&stored)).unwrap();
            assert_eq!(read(&shown[1..shown.len() - 1]), Ok(stored), "{shown}");
        }
    }

    #[test]
    fn a_step_on_the_node_that_fired_is_meant_for_each_that_does() {
        for (fields, per) in [
            (r#""steps": [{"action": "tidy", "target": "firing-node"}]"#, rscaler_model::Per::Node),
            (
                r#""steps": [{"action": "tidy", "target": "firing-node"}], "per": "trigger""#,
                rscaler_model::Per::Trigger,
            ),
            (r#""steps": [{"action": "tidy", "target": "cluster"}]"#, rscaler_model::Per::Trigger),
        ] {
            let when = r#"[{"counter": "load1", "op": ">", "threshold": 4}]"#;
            let text = format!(r#"{{"cluster": "web", "when": {when}, {fields}}}"#);
            let trigger: Trigger = serde_json::from_str(&text).unwrap();
            assert_eq!(rscaler_model::Trigger::try_from(trigger).unwrap().per, per, "{fields}");
        }
    }

    #[test]
    fn a_field_that_would_be_ignored_or_can_not_work_is_refused() {
        for (fields, pointer) in [
            (format!("{WHEN}, expr: up"), "/when"),
            (format!("{WHEN}, annotations: {{summary: a}}"), "/annotations"),
            ("expr: up, no_data: {fire_after: 1m}".to_string(), "/no_data"),
            ("expr: 'up[5m]'".to_string(), "/expr"),
            ("expr: up, cluster: '*'".to_string(), "/cluster"),
            ("expr: up, annotations: {summary: '{{ $mount }}'}".to_string(), "/annotations/summary"),
            ("expr: up, labels: {team: '{{ if'}".to_string(), "/labels/team"),
            ("cluster: web".to_string(), "/when"),
            ("expr: up, job: release, steps: [{action: a}]".to_string(), "/job"),
            ("expr: up, with: {version: '2'}".to_string(), "/with"),
        ] {
            assert_eq!(read(&fields).unwrap_err()[0].pointer, pointer, "{fields}");
        }
    }
}
