//! The document of a trigger. It has either `expr` or `when`.

pub(crate) mod conditions;

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_model::{
    Brakes, ExpressionTrigger, ExtendedTrigger, Kind, Name, Spec, TriggerSource, TriggerView,
};
use rscaler_rules::Template;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use self::conditions::{Aggregate, Condition, Escalation, FLAPPING, Match, NoData, Per, Trigger, yes};
use super::counter::query::expression_error;
use super::job::JobCall;
use super::rule::{cluster_selectors, is_zero, show_clusters};
use crate::documents::read::read_beside;
use crate::documents::resource::COMMON;
use crate::{Argument, Arguments, Document, FieldError, Fields, Filter, Span, Step};

const INTERVAL: Span = Span::secs(15);
/// As in Alertmanager. The alerts of one evaluation come together anyway.
const GROUP_WAIT: Span = Span::secs(30);

/// Finds alerts, tells people of them, and runs actions. Give either `expr`, or `cluster` and `when`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Trigger)]
pub struct TriggerDocument {
    /// A PromQL expression. Each of its results is an alert, with the labels of the result and those of the trigger.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "node_load1 > 8")]
    expr: Option<String>,
    /// With `expr`: the clusters whose series it sees. Default: `*`, which means all series, also of later clusters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    clusters: Option<Vec<String>>,
    /// With `expr`: how often it is evaluated. Default: 15s.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    interval: Option<Span>,
    /// With `expr`: texts for people, such as `summary`. They are templates of Prometheus: `{{ $labels.mountpoint }} is at {{ $value }}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    annotations: BTreeMap<String, String>,
    /// With `expr`: how long an alert goes on firing after its result has gone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    keep_firing_for: Option<Span>,
    /// With `expr`: the triggers and recording rules of a group are evaluated one after the other, if they have the same interval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    group: Option<String>,
    /// Its place in the order of its `group`.
    #[serde(default, skip_serializing_if = "is_zero")]
    position: u32,
    /// With `expr`: how far in the past it is evaluated, for samples that arrive late.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    query_offset: Option<Span>,
    /// With `expr`: it fails if it has more results than this. Empty: 20000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    limit: Option<u32>,
    /// The cluster whose hosts it watches. `when` needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, example = "web", required = false)]
    cluster: Option<Name>,
    /// In place of `expr`: what is compared with which threshold, in 1 to 16 conditions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Vec<Condition>, required = false)]
    when: Option<Vec<Condition>>,
    /// With several conditions: whether one of them is enough (`any`) or all must hold at the same time (`all`).
    #[serde(default, rename = "match", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Match, required = false)]
    matching: Option<Match>,
    /// How long an alert must last before it fires. `0s` fires at the first value; a longer time ignores short peaks. With `when`,
    /// time without data does not count.
    #[serde(default, rename = "for")]
    #[schema(default = "0s")]
    hold: Span,
    /// With `when`: whether the value of each host is compared by itself (`each`), or one value over the whole cluster, such
    /// as its average (`avg`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Aggregate, required = false)]
    aggregate: Option<Aggregate>,
    /// Whether its steps run once for all alerts (`trigger`), for each host (`node`), or for each alert (`series`). Empty: `series` with
    /// `expr`. With `when`, `node` if a step acts on the host that fired or if it has no steps, and otherwise `trigger`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    per: Option<Per>,
    /// How long it waits after it has run its steps until it may run them again for the same trigger, host or series. Messages don't wait.
    #[serde(default)]
    #[schema(default = "0s")]
    cooldown: Span,
    /// With `when`: what happens if a host sends no values: nothing (`ignore`), or it fires after a time that you choose (`fire_after`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = NoData, required = false)]
    no_data: Option<NoData>,
    /// Turn this off to stop the trigger without deleting it.
    #[serde(default = "yes")]
    #[schema(default = true)]
    enabled: bool,
    /// The actions that run when it fires, one after the other: up to 64.
    #[serde(default)]
    steps: Vec<Step>,
    /// The job that it runs, in place of `steps`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    job: Option<Name>,
    /// Values for the parameters of the job.
    #[serde(default, skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = BTreeMap<String, Argument>)]
    with: Arguments,
    /// How many of its runs may be open at a time, and so how many hosts it repairs at once. The others wait. Empty: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    at_once: Option<u32>,
    /// When it stops its repairs, and tells a person. Empty: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    give_up: Option<GiveUp>,
    /// Actions of type email or webhook that send a message when it fires, when it recovers, and when its runs fail. Absent:
    /// the default receivers from the settings. An empty list: nobody is notified.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<String>>)]
    notify: Option<Vec<Name>>,
    /// How long it gathers news for one message, at most 1h. Empty: 30s with `expr`. With `when`, 1m if it fires for each host or has
    /// `depends_on`, and otherwise 0s.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    group_wait: Option<Span>,
    /// The time after which it sends a message again, while it fires and nobody has acknowledged that. Empty: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    repeat: Option<Span>,
    /// Whom else it tells if nobody acknowledges.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    escalate: Option<Escalation>,
    /// Other triggers. While one of them fires for a host, or has `per: trigger` and fires, this one sends no message about
    /// it. Its steps still run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    depends_on: Vec<Name>,
    /// After this many firings and recoveries of an alert in an hour, it says once that it flaps, and tells no more changes until it has been
    /// calm for 15 minutes. 0: never. Empty: 6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    flapping: Option<u8>,
}

/// A limit on the repairs of a trigger. An alert beyond it gets no run, and the receivers are told.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct GiveUp {
    /// How many runs it may begin: 1 to 1000.
    after: u32,
    /// In which time: 1m to 30d.
    within: Span,
    /// Turn this on to count the runs for each host by themselves.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    per_node: bool,
}

impl Document for TriggerDocument {
    const KIND: Kind = Kind::Trigger;
    const FILTERS: &'static [Filter<ExtendedTrigger>] = &[
        ("cluster", "Only triggers that watch this cluster.", |trigger, _, name| {
            Name::new(name).is_ok_and(|name| TriggerView::from(trigger).covers(&name))
        }),
        ("counter", "Only triggers whose conditions read this counter.", |trigger, _, counter| {
            let conditions = TriggerView::from(trigger).conditions.into_iter().flat_map(|it| &it.conditions);
            conditions.into_iter().any(|condition| condition.counter.as_str() == counter)
        }),
    ];
    type Content = ExtendedTrigger;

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
        Ok(Fields::Ready(ExtendedTrigger::try_from(self)?.into()))
    }

    fn look_at<T>(spec: &Spec, look: impl FnOnce(&ExtendedTrigger) -> T) -> Option<T> {
        let Spec::Trigger(first) = spec else { return spec.get().map(look) };
        Some(look(&ExtendedTrigger {
            source: TriggerSource::Conditions((**first).clone()),
            brakes: Brakes::default(),
        }))
    }

    fn show(trigger: &ExtendedTrigger) -> Self {
        let view = TriggerView::from(trigger);
        let (first, expression, notify) = (view.conditions.map(Trigger::show), view.expression, view.notify);
        let JobCall { job, with } = JobCall::of(view.steps);
        let rule = expression.map(|it| &it.rule);
        let unless_zero = |time: Option<Duration>| time.filter(|it| !it.is_zero()).map(Span::from);
        let give_up = |it: rscaler_model::GiveUp| GiveUp {
            after: it.after,
            within: it.within.into(),
            per_node: it.is_per_node,
        };
        TriggerDocument {
            expr: rule.map(|it| it.expr.clone()),
            clusters: expression.map(|it| show_clusters(&it.clusters)),
            interval: expression.map(|it| it.interval.into()),
            annotations: expression.map(|it| it.annotations.clone()).unwrap_or_default(),
            keep_firing_for: unless_zero(expression.map(|it| it.keep_firing)),
            group: rule.and_then(|it| it.group.clone()),
            position: rule.map_or(0, |it| it.position),
            query_offset: unless_zero(rule.map(|it| it.offset)),
            limit: rule.and_then(|it| it.limit),
            cluster: first.as_ref().map(|it| it.cluster.clone()),
            when: first.as_ref().map(|it| it.when.clone()),
            matching: first.as_ref().map(|it| it.matching),
            hold: view.hold.into(),
            aggregate: first.as_ref().map(|it| it.aggregate),
            per: Some(view.per.into()),
            cooldown: view.cooldown.into(),
            no_data: first.as_ref().map(|it| it.no_data),
            enabled: view.enabled,
            steps: Step::show_all(view.steps),
            job,
            with,
            at_once: view.brakes.at_once,
            give_up: view.brakes.give_up.map(give_up),
            notify: notify.to.clone(),
            group_wait: first
                .map_or(Some(notify.group_wait.into()).filter(|it| *it != GROUP_WAIT), |it| it.group_wait),
            repeat: notify.repeat.map(Into::into),
            escalate: notify
                .escalate
                .as_ref()
                .map(|it| Escalation { after: it.after.into(), to: it.to.clone() }),
            depends_on: notify.depends_on.clone(),
            flapping: Some(notify.flapping).filter(|flapping| *flapping != FLAPPING),
        }
    }

    fn check_labels(&self, labels: &BTreeMap<String, String>) -> Vec<FieldError> {
        template_errors("labels", labels).filter(|_| self.expr.is_some()).collect()
    }
}

fn template_errors(field: &str, texts: &BTreeMap<String, String>) -> impl Iterator<Item = FieldError> {
    texts.iter().filter_map(move |(name, text)| {
        let name = name.replace('~', "~0").replace('/', "~1");
        Some(FieldError::new(format!("/{field}/{name}"), Template::parse(text).err()?))
    })
}

impl TryFrom<TriggerDocument> for ExtendedTrigger {
    type Error = Vec<FieldError>;

    fn try_from(mut trigger: TriggerDocument) -> Result<Self, Vec<FieldError>> {
        trigger.check_form().map_err(|error| vec![error])?;
        let give_up = trigger.give_up.take().map(|it| rscaler_model::GiveUp {
            after: it.after,
            within: it.within.into(),
            is_per_node: it.per_node,
        });
        let brakes = Brakes { at_once: trigger.at_once, give_up };
        let call = JobCall { job: trigger.job.take(), with: std::mem::take(&mut trigger.with) };
        let mut source = match trigger.expr.take() {
            Some(expr) => TriggerSource::Expression(trigger.with_expression(expr)?),
            None => TriggerSource::Conditions(trigger.with_conditions()?.try_into()?),
        };
        call.put_into(match &mut source {
            TriggerSource::Expression(trigger) => &mut trigger.steps,
            TriggerSource::Conditions(trigger) => &mut trigger.steps,
        })?;
        Ok(ExtendedTrigger { source, brakes })
    }
}

impl TriggerDocument {
    /// Refuses the fields of the other form.
    fn check_form(&self) -> Result<(), FieldError> {
        let of_conditions = [
            ("when", self.when.as_ref().is_some_and(|it| !it.is_empty())),
            ("match", self.matching.is_some_and(|it| it != Match::Any)),
            ("aggregate", self.aggregate.is_some_and(|it| it != Aggregate::Each)),
            ("no_data", self.no_data.is_some_and(|it| it != NoData::Ignore)),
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

    fn with_conditions(self) -> Result<Trigger, Vec<FieldError>> {
        Ok(Trigger {
            cluster: self.cluster.ok_or_else(|| vec![FieldError::new("/cluster", "this field is needed")])?,
            when: self.when.unwrap_or_default(),
            matching: self.matching.unwrap_or_default(),
            hold: self.hold,
            aggregate: self.aggregate.unwrap_or_default(),
            per: self.per,
            cooldown: self.cooldown,
            no_data: self.no_data.unwrap_or_default(),
            enabled: self.enabled,
            steps: self.steps,
            notify: self.notify,
            group_wait: self.group_wait,
            repeat: self.repeat,
            escalate: self.escalate,
            depends_on: self.depends_on,
            flapping: self.flapping,
        })
    }

    fn with_expression(self, expr: String) -> Result<ExpressionTrigger, Vec<FieldError>> {
        let mut errors = Vec::from_iter(expression_error("/expr", &expr));
        errors.extend(template_errors("annotations", &self.annotations));
        let only = self.cluster.map_or("*".to_string(), |cluster| cluster.to_string());
        let clusters = cluster_selectors(&self.clusters.unwrap_or(vec![only]), &mut errors);
        let steps =
            Step::convert_all(self.steps).map_err(|mut found| errors.append(&mut found)).unwrap_or_default();
        let offset = self.query_offset.unwrap_or_default().into();
        let trigger = ExpressionTrigger {
            rule: rscaler_model::Rule {
                expr,
                group: self.group,
                position: self.position,
                offset,
                limit: self.limit,
            },
            clusters,
            interval: self.interval.unwrap_or(INTERVAL).into(),
            hold: self.hold.into(),
            keep_firing: self.keep_firing_for.unwrap_or_default().into(),
            annotations: self.annotations,
            per: self.per.unwrap_or(Per::Series).into(),
            cooldown: self.cooldown.into(),
            enabled: self.enabled,
            steps,
            notify: rscaler_model::Notify {
                to: self.notify,
                group_wait: self.group_wait.unwrap_or(GROUP_WAIT).into(),
                repeat: self.repeat.map(Into::into),
                escalate: self
                    .escalate
                    .map(|it| rscaler_model::Escalation { after: it.after.into(), to: it.to }),
                depends_on: self.depends_on,
                flapping: self.flapping.unwrap_or(FLAPPING),
            },
        };
        if errors.is_empty() { Ok(trigger) } else { Err(errors) }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::read_document;

    const WHEN: &str = "cluster: web, when: [{counter: load1, op: '>', threshold: 4}]";

    fn read(fields: &str) -> Result<Spec, Vec<FieldError>> {
        let document =
            read_document::<TriggerDocument>(serde_norway::from_str(&format!("{{{fields}}}")).unwrap())?;
        Ok(ExtendedTrigger::try_from(document.spec)?.into())
    }

    #[test]
    fn a_trigger_reads_back_as_it_was_and_keeps_its_first_form_if_it_can() {
        for (fields, is_first) in [
            (WHEN.to_string(), true),
            (format!("{WHEN}, at_once: 1, give_up: {{after: 3, within: 1h, per_node: true}}"), false),
            (format!("{WHEN}, job: release, with: {{version: '2'}}"), true),
            ("expr: up == 0, cluster: web, keep_firing_for: 1m, group: a, position: 2, annotations: {a: b}".to_string(), false),
        ] {
            let stored = read(&fields).unwrap();
            assert_eq!(matches!(stored, Spec::Trigger(_)), is_first, "{fields}");
            let shown = serde_json::to_string(&TriggerDocument::look_at(&stored, TriggerDocument::show)).unwrap();
            assert_eq!(read(&shown[1..shown.len() - 1]), Ok(stored), "{shown}");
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
