mod amount;
mod rule;

use rscaler_model::{Kind, Name, Purpose, Spec};
use rscaler_promql::Query;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use self::amount::Amount;
pub use self::rule::{HostMeasure, ScalingRule};
use crate::documents::read::null_as_empty;
use crate::objects::counter::query::expression_error;
use crate::{Document, FieldError, Fields, Filter, Span, Step};

/// Scales a cluster by rules, between a minimum and a maximum. The cluster grows if any rule wants more hosts, and shrinks only if
/// every rule asks for fewer hosts. Each cluster has at most one policy.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ScalingPolicy {
    /// The cluster to scale.
    #[schema(value_type = String, example = "web")]
    pub cluster: Name,
    /// The minimum number of hosts.
    pub min: u32,
    /// The maximum number of hosts. While hosts are replaced, the cluster may exceed it for a short time.
    pub max: u32,
    /// The action of type `deploy-node` that adds a host.
    #[schema(value_type = String)]
    pub deploy: Name,
    /// The action of type `remove-node` that removes a host. Empty: hosts are removed without steps.
    #[schema(value_type = Option<String>)]
    pub remove: Option<Name>,
    /// When to add and remove hosts: at most 16 rules. Without rules, the policy keeps the number of hosts that you ask for.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "null_as_empty")]
    #[schema(default = json!([]))]
    pub rules: Vec<ScalingRule>,
    /// How long the cluster waits after growing before it grows again.
    #[serde(default = "cooldown_out")]
    #[schema(default = "1m")]
    pub cooldown_out: Span,
    /// How long fewer hosts must have been enough before the cluster shrinks. A longer time keeps hosts for the next peak.
    #[serde(default = "cooldown_in")]
    #[schema(default = "4m")]
    pub cooldown_in: Span,
    /// How long the values of a new host are ignored, because it does not carry its full load yet.
    #[serde(default = "warm_up")]
    #[schema(default = "2m")]
    pub warm_up: Span,
    /// Replace a host that no peer has reached for this time. Empty: never. A host is deleted only when another one is in
    /// service, so no host is lost if the fault is in the peers' own network.
    pub replace_unreachable: Option<Span>,
    /// Only record the decisions, without adding or removing hosts.
    #[serde(default)]
    pub dry_run: bool,
    /// The `balancers`, if the cluster has none of its own.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "null_as_empty")]
    #[schema(default = json!([]))]
    pub balancers: Vec<Step>,
    /// The health check, if the cluster has no `unhealthy` of its own.
    #[schema(example = "probe_success == 0")]
    pub unhealthy: Option<String>,
    /// How long a host must fail the health check. Default: 1m.
    pub unhealthy_for: Option<Span>,
    /// PromQL that returns the busy hosts. They are not chosen for removal, and are not deleted until they are idle.
    #[schema(example = "jobs_running > 0")]
    pub busy: Option<String>,
    /// How often the policy's expressions and measures are evaluated. Default: 15s.
    pub interval: Option<Span>,
}

fn cooldown_out() -> Span {
    Span::secs(60)
}

fn cooldown_in() -> Span {
    Span::secs(240)
}

fn warm_up() -> Span {
    Span::secs(120)
}

impl Document for ScalingPolicy {
    const KIND: Kind = Kind::ScalingPolicy;
    const FILTERS: &'static [Filter<rscaler_model::ScalingPolicy>] =
        &[("cluster", "Only the policy of this cluster.", |policy, _, wanted| {
            policy.cluster.as_str() == wanted
        })];
    type Content = rscaler_model::ScalingPolicy;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::Ready(Spec::ScalingPolicy(Box::new(self.checked()?))))
    }

    fn show(policy: &rscaler_model::ScalingPolicy) -> Self {
        ScalingPolicy {
            cluster: policy.cluster.clone(),
            min: policy.min,
            max: policy.max,
            deploy: policy.deploy.clone(),
            remove: policy.remove.clone(),
            rules: policy.rules.iter().map(Into::into).collect(),
            cooldown_out: policy.cooldown_out.into(),
            cooldown_in: policy.cooldown_in.into(),
            warm_up: policy.warm_up.into(),
            replace_unreachable: policy.replace_unreachable.map(Into::into),
            dry_run: policy.dry_run,
            balancers: Step::show_all(&policy.balancers),
            unhealthy: policy.unhealthy.clone(),
            unhealthy_for: policy.unhealthy_for.map(Into::into),
            busy: policy.busy.clone(),
            interval: policy.interval.map(Into::into),
        }
    }
}

impl ScalingPolicy {
    fn checked(self) -> Result<rscaler_model::ScalingPolicy, Vec<FieldError>> {
        let mut rules = Vec::new();
        let mut errors = Vec::new();
        for (position, rule) in self.rules.into_iter().enumerate() {
            match rule.convert() {
                Ok(rule) => rules.push(rule),
                Err((field, why)) => errors.push(FieldError::new(format!("/rules/{position}/{field}"), why)),
            }
        }
        if !errors.is_empty() {
            return Err(errors);
        }
        let balancers = super::cluster::convert_balancers(self.balancers, &[])?;
        let policy = rscaler_model::ScalingPolicy {
            cluster: self.cluster,
            min: self.min,
            max: self.max,
            deploy: self.deploy,
            remove: self.remove,
            rules,
            cooldown_out: self.cooldown_out.into(),
            cooldown_in: self.cooldown_in.into(),
            warm_up: self.warm_up.into(),
            replace_unreachable: self.replace_unreachable.map(Into::into),
            dry_run: self.dry_run,
            balancers,
            unhealthy: self.unhealthy,
            unhealthy_for: self.unhealthy_for.map(Into::into),
            busy: self.busy,
            interval: self.interval.map(Into::into),
        };
        errors.extend(policy.expressions().filter_map(|(purpose, text)| mistake(purpose, text)));
        if errors.is_empty() { Ok(policy) } else { Err(errors) }
    }
}

pub(super) fn mistake(purpose: Purpose, text: &str) -> Option<FieldError> {
    let pointer = purpose.pointer();
    let detail =
        if matches!(purpose, Purpose::Rule(_)) || Query::parse(text).is_ok_and(|query| query.filters()) {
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
            read_document::<ScalingPolicy>(serde_norway::from_str(&format!("{{{fields}}}")).unwrap());
        match document.and_then(|document| document.spec.convert()) {
            Ok(Fields::Ready(spec)) => Ok(spec),
            Ok(_) => panic!("it has no credentials"),
            Err(mut errors) => Err(errors.remove(0)),
        }
    }

    const COMMON: &str = "cluster: web, min: 1, max: 2, deploy: add";

    #[test]
    fn a_policy_reads_back_as_it_was() {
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
            let shown = serde_json::to_string(&ScalingPolicy::show(stored.get().unwrap())).unwrap();
            assert!(shown.contains(shows), "{shown}");
            assert_eq!(read(&shown[1..shown.len() - 1]), Ok(stored), "{shown}");
        }
    }

    #[test]
    fn what_could_mean_something_else_is_refused_with_what_would_be_right() {
        for (fields, pointer, advice) in [
            ("rules: [{type: target, measure: cpu, value: 0.6}]", "/rules/0", "`60%`"),
            ("rules: [{type: target, measure: cpu, value: 100}]", "/rules/0", "below 100"),
            ("rules: [{type: target, value: 6}]", "/rules/0/counter", "`measure`"),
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
