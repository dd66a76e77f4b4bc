//! The document of a scaling policy, with the fields that the released one lacks.

use rscaler_model::{ExtendedPolicy, Kind, PolicyOptions, Purpose, Spec};
use rscaler_promql::Query;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use super::ScalingPolicy;
use super::rule::Rule;
use crate::documents::extended::{Extended, LaterFields};
use crate::objects::counter::query::expression_error;
use crate::{Document, FieldError, Fields, Filter, Span, Step};

/// A scaling policy with all its fields.
pub type PolicyDocument = Extended<ScalingPolicy, PolicyFields>;

/// The further fields of a scaling policy.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct PolicyFields {
    /// When it grows and shrinks: at most 16 rules. Without rules, it only keeps the number of hosts that you ask for.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    rules: Vec<Rule>,
    /// Steps that get all members of the cluster in `$RSCALER_MEMBERS` after each change. They are repeated until they succeed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    balancers: Vec<Step>,
    /// PromQL whose results are the hosts that don't work. They are replaced.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "probe_success == 0")]
    unhealthy: Option<String>,
    /// How long a host must be among those results. Default: 1m.
    #[serde(skip_serializing_if = "Option::is_none")]
    unhealthy_for: Option<Span>,
    /// PromQL whose results are the hosts that have work. They are not chosen to leave, and are not deleted until they are idle.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "jobs_running > 0")]
    busy: Option<String>,
    /// How often the policy's expressions and measures are evaluated. Default: 15s.
    #[serde(skip_serializing_if = "Option::is_none")]
    interval: Option<Span>,
}

impl LaterFields for PolicyFields {}

impl Document for PolicyDocument {
    const KIND: Kind = Kind::ScalingPolicy;
    const FILTERS: &'static [Filter<ExtendedPolicy>] =
        &[("cluster", "Only the policy of this cluster.", |it, _, wanted| {
            it.policy.cluster.as_str() == wanted
        })];
    type Content = ExtendedPolicy;

    fn read(fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        Extended::read_parts(fields)
    }

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let PolicyFields { rules, balancers, unhealthy, unhealthy_for, busy, interval } = self.later;
        let of_rules = rules.iter().enumerate().map(|(at, rule)| (Purpose::of_rule(at), rule.expression()));
        let all = of_rules.chain([(Purpose::Unhealthy, unhealthy), (Purpose::Busy, busy)]);
        let in_balancers = |error: FieldError| {
            FieldError::new(error.pointer.replacen("/steps", "/balancers", 1), error.detail)
        };
        let options = PolicyOptions {
            expressions: all.filter_map(|(purpose, text)| Some((purpose, text?))).collect(),
            interval: interval.map(Into::into),
            unhealthy_for: unhealthy_for.map(Into::into),
            balancers: Step::convert_all(balancers)
                .map_err(|errors| Vec::from_iter(errors.into_iter().map(in_balancers)))?,
        };
        let errors: Vec<_> =
            options.expressions.iter().filter_map(|(purpose, text)| mistake(*purpose, text)).collect();
        if !errors.is_empty() {
            return Err(errors);
        }
        let policy = ScalingPolicy { rules: rules.into_iter().map(Rule::into_base).collect(), ..self.base }
            .checked()?;
        Ok(Fields::Ready(ExtendedPolicy { policy, options }.into()))
    }

    fn look_at<T>(spec: &Spec, look: impl FnOnce(&ExtendedPolicy) -> T) -> Option<T> {
        let (policy, options) = spec.policy()?;
        Some(look(&ExtendedPolicy { policy: policy.clone(), options: options.clone() }))
    }

    fn show(ExtendedPolicy { policy, options }: &ExtendedPolicy) -> Self {
        let mut base = ScalingPolicy::show(policy);
        let rules = std::mem::take(&mut base.rules).into_iter().enumerate();
        let later = PolicyFields {
            rules: rules.map(|(at, rule)| Rule::new(rule, options.of_rule(at))).collect(),
            balancers: Step::show_all(&options.balancers),
            unhealthy: options.expressions.get(&Purpose::Unhealthy).cloned(),
            unhealthy_for: options.unhealthy_for.map(Into::into),
            busy: options.expressions.get(&Purpose::Busy).cloned(),
            interval: options.interval.map(Into::into),
        };
        Extended::new(base, later)
    }
}

fn mistake(purpose: Purpose, text: &str) -> Option<FieldError> {
    let pointer = purpose.pointer();
    let detail = if matches!(purpose, Purpose::Rule(_)) || Query::parse(text).is_ok_and(|it| it.filters()) {
        None
    } else if text.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == "bool") {
        Some("each result counts, even if its value is 0: leave out `bool`")
    } else {
        Some("each result counts, even if its value is 0: add a comparison, such as `> 0`")
    };
    expression_error(&pointer, text).or_else(|| detail.map(|detail| FieldError::new(pointer, detail)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::read_document;

    fn read(fields: &str) -> Result<Spec, FieldError> {
        let document =
            read_document::<PolicyDocument>(serde_norway::from_str(&format!("{{{fields}}}")).unwrap());
        match document.and_then(|document| document.spec.convert()) {
            Ok(Fields::Ready(spec)) => Ok(spec),
            Ok(_) => panic!("it has no credentials"),
            Err(mut errors) => Err(errors.remove(0)),
        }
    }

    const COMMON: &str = "cluster: web, min: 1, max: 2, deploy: add";

    #[test]
    fn a_policy_reads_back_as_it_was_and_keeps_its_first_form_if_it_can() {
        for (fields, shows) in [
            ("rules: [{type: target, counter: load1, value: 2}]", r#""counter":"load1""#),
            ("rules: [{type: target, measure: cpu, value: 60%}]", r#""measure":"cpu""#),
            (
                "rules: [{type: step, expr: 'sum(queue_length)', op: '>', threshold: 9, add: 1}]",
                r#""expr":"sum("#,
            ),
            ("busy: 'count by (node) (jobs > 0)', unhealthy: 'node_load1 unless on (node) app_up'", "app_up"),
            (
                "busy: jobs > 0, unhealthy: up == 0, unhealthy_for: 5s, balancers: [{action: a, target: {node: lb}}]",
                "5s",
            ),
        ] {
            let stored = read(&format!("{COMMON}, {fields}")).unwrap();
            assert_eq!(matches!(stored, Spec::ScalingPolicy(_)), fields.contains("counter"), "{fields}");
            let shown =
                serde_json::to_string(&PolicyDocument::look_at(&stored, PolicyDocument::show)).unwrap();
            assert!(shown.contains(shows), "{shown}");
            assert_eq!(read(&shown[1..shown.len() - 1]), Ok(stored), "{shown}");
        }
    }

    #[test]
    fn what_could_mean_something_else_is_refused_with_what_would_be_right() {
        for (fields, pointer, advice) in [
            ("rules: [{type: target, measure: cpu, value: 0.6}]", "/rules/0", "`60%`"),
            ("rules: [{type: target, measure: cpu, value: 100}]", "/rules/0", "below 100"),
            ("rules: [{type: target, measure: disk, value: 6}]", "/rules/0", "cpu"),
            ("rules: [{type: target, measure: cpu, counter: a, value: 6}]", "/rules/0", "only one"),
            ("rules: [{type: target, expr: 'max(queue)', value: 6}]", "/rules/0", "`aggregate: sum`"),
            ("rules: [{type: target, expr: a, instance: b, value: 6}]", "/rules/0", "matcher"),
            ("rules: [{type: target, expr: 'a[1m]', value: 6}]", "/rules/0/expr", "rate()"),
            ("busy: jobs > bool 0", "/busy", "leave out `bool`"),
            ("busy: jobs", "/busy", "`> 0`"),
            (r#"busy: 'jobs{queue="a"}'"#, "/busy", "`> 0`"),
            ("unhealthy: 'sum by (node) (rate(errors[1m]))'", "/unhealthy", "`> 0`"),
        ] {
            let error = read(&format!("{COMMON}, {fields}")).unwrap_err();
            assert!(error.pointer == pointer && error.detail.contains(advice), "{fields}: {error:?}");
        }
    }
}
