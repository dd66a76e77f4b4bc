//! Scaling policies with expressions or balancers. Programs build [`ScalingPolicy`] field by field, so it can't hold these.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{KindInfo, ObjectContent, ScalingPolicy, Spec};
use crate::level::SCALING;
use crate::{DAY, KIB, Name, References, Step, Target, ValidationErrors, stored};

/// Any scaling policy.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExtendedPolicy {
    /// The fields of the first form. A rule with an expression has a short title in place of the name of a counter.
    pub policy: ScalingPolicy,
    /// The others.
    pub options: PolicyOptions,
}

/// The later fields of a scaling policy.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PolicyOptions {
    /// PromQL that a peer evaluates for the cluster. The API checks its syntax.
    pub expressions: BTreeMap<Purpose, String>,
    /// How often. `None` for the default.
    pub interval: Option<Duration>,
    /// How long a node must be among the results of [`Purpose::Unhealthy`]. `None` for the default.
    pub unhealthy_for: Option<Duration>,
    /// They get the members of the cluster after each change.
    pub balancers: Vec<Step>,
}

/// What an expression of a policy is for.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Purpose {
    /// The rule at this position measures it.
    Rule(u8),
    /// Its results are the nodes to replace.
    Unhealthy,
    /// Its results are the nodes that must not be deleted now.
    Busy,
}

/// The results of an expression by their node, with `None` for the whole cluster; or why it has failed.
pub type Measured = Result<BTreeMap<Option<Name>, Vec<f64>>, String>;

impl Purpose {
    /// The purpose of the expression of the rule at this position.
    pub fn of_rule(position: usize) -> Purpose {
        Purpose::Rule(u8::try_from(position).unwrap_or(u8::MAX))
    }

    /// The field that has the expression in a document.
    pub fn pointer(self) -> String {
        match self {
            Purpose::Rule(position) => format!("/rules/{position}/expr"),
            Purpose::Unhealthy => "/unhealthy".to_string(),
            Purpose::Busy => "/busy".to_string(),
        }
    }
}

impl PolicyOptions {
    /// How often the expressions are evaluated.
    pub fn interval(&self) -> Duration {
        self.interval.unwrap_or(Duration::from_secs(15))
    }

    /// How long a node must be unhealthy before it is replaced.
    pub fn unhealthy_for(&self) -> Duration {
        self.unhealthy_for.unwrap_or(Duration::from_secs(60))
    }

    /// The expression of the rule at this position. `None` if the rule reads a counter, or nothing.
    pub fn of_rule(&self, position: usize) -> Option<&String> {
        self.expressions.get(&Purpose::of_rule(position))
    }
}

/// Whether a result of this expression for a whole cluster says how much each node has. Any other result is a total, such as the
/// length of a queue. This looks only at the text, because peers with different versions of the parser have to agree.
pub fn is_share(expression: &str) -> bool {
    let outside_texts = expression.split(['"', '\'']).step_by(2);
    outside_texts.into_iter().any(|code| {
        let mut words = code.split(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != ':');
        code.contains('/')
            || words.any(|word| matches!(word, "avg" | "min" | "max" | "quantile" | "histogram_quantile"))
    })
}

/// The first form is used if it holds everything, so that peers of earlier releases can read it.
impl From<ExtendedPolicy> for Spec {
    fn from(extended: ExtendedPolicy) -> Spec {
        if extended.options == PolicyOptions::default() {
            return Spec::ScalingPolicy(Box::new(extended.policy));
        }
        Spec::ExtendedPolicy(Box::new(extended))
    }
}

impl Spec {
    /// The scaling policy with its later fields, if this is one.
    #[doc(hidden)]
    pub fn policy(&self) -> Option<(&ScalingPolicy, &PolicyOptions)> {
        static NONE: PolicyOptions = PolicyOptions {
            expressions: BTreeMap::new(),
            interval: None,
            unhealthy_for: None,
            balancers: Vec::new(),
        };
        match self {
            Spec::ScalingPolicy(policy) => Some((policy, &NONE)),
            Spec::ExtendedPolicy(extended) => Some((&extended.policy, &extended.options)),
            _ => None,
        }
    }
}

impl ObjectContent for ExtendedPolicy {
    fn info() -> KindInfo {
        KindInfo { level: SCALING, ..ScalingPolicy::info() }
    }

    fn first_form(&self) -> Option<&dyn ObjectContent> {
        Some(&self.policy)
    }

    fn refer(&self, references: &mut References) {
        let (mut own, mut steps) = (References::default(), References::default());
        self.policy.refer(&mut own);
        let titles: Vec<String> =
            self.options.expressions.keys().map(|it| it.pointer().replace("expr", "counter")).collect();
        references.found.extend(own.found.into_iter().filter(|(_, pointer)| !titles.contains(pointer)));
        Step::refer_all(&self.options.balancers, &mut steps);
        references
            .found
            .extend(steps.found.into_iter().map(|(object, pointer)| (object, in_balancers(&pointer))));
    }

    fn check(&self, errors: &mut ValidationErrors) {
        self.policy.check(errors);
        let PolicyOptions { expressions, interval, unhealthy_for, balancers } = &self.options;
        for (purpose, text) in expressions {
            errors.require((1..=8 * KIB).contains(&text.len()), &purpose.pointer(), "1 byte to 8 KiB");
        }
        let detail = "this is for `expr`, `measure`, `unhealthy` and `busy`; a counter has its own interval";
        errors.require(interval.is_none() || !expressions.is_empty(), "/interval", detail);
        errors.duration(
            "/interval",
            self.options.interval(),
            Duration::from_secs(1),
            Duration::from_secs(300),
        );
        let has_condition = expressions.contains_key(&Purpose::Unhealthy);
        errors.require(unhealthy_for.is_none() || has_condition, "/unhealthy_for", "this needs `unhealthy`");
        errors.duration("/unhealthy_for", self.options.unhealthy_for(), Duration::ZERO, DAY);
        ExtendedPolicy::check_balancers(errors, |errors| {
            Step::check_all(balancers, errors);
            for (position, Step { target, options, .. }) in balancers.iter().enumerate() {
                let is_named = !target.needs_run_node() && !matches!(target, Target::LastNode | Target::Job);
                errors.require(
                    is_named,
                    &format!("/steps/{position}/target"),
                    "name the hosts, as in `{node: lb}`",
                );
                let detail = "balancers are told without an approval";
                errors.require(options.approval.is_none(), &format!("/steps/{position}/approve"), detail);
            }
        });
    }
}

impl ExtendedPolicy {
    /// Adds the errors that a check of steps finds to the field `balancers`.
    pub fn check_balancers(errors: &mut ValidationErrors, check: impl FnOnce(&mut ValidationErrors)) {
        let mut of_steps = ValidationErrors::default();
        check(&mut of_steps);
        of_steps.found.into_iter().for_each(|(pointer, detail)| errors.fail(&in_balancers(&pointer), detail));
    }
}

fn in_balancers(pointer: &str) -> String {
    pointer.replacen("/steps", "/balancers", 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_average_or_a_ratio_is_a_share() {
        for share in ["avg(load1)", "max by (cluster) (load1)", "sum(rate(hits[1m])) / count(up)"] {
            assert!(is_share(share), "{share}");
        }
        for total in ["vector(20)", "queue_max", r#"sum(hits{path="/avg"})"#, "avg_over_time(queue[1m])"] {
            assert!(!is_share(total), "{total}");
        }
    }
}
