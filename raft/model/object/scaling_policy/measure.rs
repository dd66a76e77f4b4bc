//! What a scaling policy measures: counters, and expressions that a peer evaluates.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::{Deserialize, Serialize};

use crate::level::{SCALING, SERVERS};
use crate::{Aggregate, Name, measures, old_forms, stored};

/// What a rule measures: one value for the cluster.
#[stored(fields = 2, form = old_forms::ScalingMeasure)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ScalingMeasure {
    /// Where the values come from.
    pub source: MeasureSource,
    /// How the values of the nodes are combined.
    pub aggregate: Aggregate,
}

/// Where a rule gets its values.
#[stored(variants = 1, fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MeasureSource {
    /// From the samples of a counter.
    Counter {
        /// The counter, which is read on the nodes of the policy's cluster.
        counter: Name,
        /// The instance of the counter to measure. With `None`, all instances are measured.
        instance: Option<String>,
    },
    /// The values come from a built-in formula. Documents name it in the field `measure`.
    #[since(SCALING)]
    Host(HostMeasure),
    /// The values come from the PromQL in the field `expr`. The API checks its syntax.
    #[since(SCALING)]
    Expression(String),
}

/// A measure of each host, from the metrics of a counter of type `linux`, of a node exporter, or of the pack `spring-boot`.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HostMeasure {
    /// The CPU in use, in percent.
    Cpu,
    /// The memory in use, in percent.
    Memory,
    /// The load average of one minute.
    Load,
    /// The requests per second that an application handles.
    #[since(SERVERS)]
    Requests,
    /// The requests that end with a server error, in percent.
    #[since(SERVERS)]
    Errors,
    /// The mean time of a request, in seconds.
    #[since(SERVERS)]
    Latency,
    /// The connections to a database that are in use or waited for, in percent of their pool.
    #[since(SERVERS)]
    Pool,
}

impl HostMeasure {
    pub(crate) const ALL: [HostMeasure; 7] = [
        HostMeasure::Cpu,
        HostMeasure::Memory,
        HostMeasure::Load,
        HostMeasure::Requests,
        HostMeasure::Errors,
        HostMeasure::Latency,
        HostMeasure::Pool,
    ];

    /// Returns the name that documents use for the measure.
    pub fn as_str(self) -> &'static str {
        match self {
            HostMeasure::Cpu => "cpu",
            HostMeasure::Memory => "memory",
            HostMeasure::Load => "load",
            HostMeasure::Requests => "requests",
            HostMeasure::Errors => "errors",
            HostMeasure::Latency => "latency",
            HostMeasure::Pool => "pool",
        }
    }

    /// Returns the measure's formula. A correction of the formula affects all saved policies, so [`is_share`] must still be true
    /// for it.
    pub fn expression(self) -> &'static str {
        static FORMULAS: LazyLock<[String; HostMeasure::ALL.len()]> = LazyLock::new(|| {
            HostMeasure::ALL.map(|measure| {
                let name = match measure {
                    HostMeasure::Requests => "requests_or_idle",
                    HostMeasure::Errors => "errors_or_idle",
                    HostMeasure::Latency => "latency_or_idle",
                    HostMeasure::Cpu | HostMeasure::Memory | HostMeasure::Load | HostMeasure::Pool => {
                        measure.as_str()
                    }
                };
                // The window fits any interval of the counter.
                measures::latest_for_scaling(name, "5m")
            })
        });
        &FORMULAS[self as usize]
    }
}

impl MeasureSource {
    /// Returns the counter that the rule reads, or `None` if it has another source.
    pub fn counter(&self) -> Option<&Name> {
        if let MeasureSource::Counter { counter, .. } = self { Some(counter) } else { None }
    }

    /// Returns the instance, if the rule reads only one instance of a counter.
    pub fn instance(&self) -> Option<&str> {
        if let MeasureSource::Counter { instance, .. } = self { instance.as_deref() } else { None }
    }

    /// The PromQL that a peer evaluates for it. `None` if it reads a counter.
    pub fn expression(&self) -> Option<&str> {
        match self {
            MeasureSource::Counter { .. } => None,
            MeasureSource::Host(measure) => Some(measure.expression()),
            MeasureSource::Expression(text) => Some(text),
        }
    }

    /// Returns the name of the measure in decisions and their history. These are stored, so the name must be the same in all
    /// releases.
    pub fn title(&self) -> Name {
        match self {
            MeasureSource::Counter { counter, .. } => counter.clone(),
            MeasureSource::Host(measure) => Name::new(measure.as_str()).expect("a short word is a name"),
            MeasureSource::Expression(text) => {
                first_metric(text).unwrap_or_else(|| Name::new("expr").expect("a short word is a name"))
            }
        }
    }
}

/// The first metric of an expression, guessed from its text without parsing it.
fn first_metric(expression: &str) -> Option<Name> {
    let words = expression.split_inclusive(is_separator).filter(|word| !word.ends_with('('));
    let names = words.map(|word| word.trim_end_matches(is_separator));
    names.filter(|name| name.contains('_')).find_map(|name| Name::new(name).ok())
}

fn is_separator(character: char) -> bool {
    !character.is_ascii_alphanumeric() && character != '_'
}

/// What an expression of a policy is for.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Purpose {
    /// The expression is the measure of the rule at this position.
    Rule(u8),
    /// Its results are the nodes to replace.
    Unhealthy,
    /// Its results are the nodes that must not be deleted now.
    Busy,
}

/// The results of an expression by node, or the error message if it has failed. The key `None` stands for the whole cluster.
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

/// Returns whether a result of this expression for a whole cluster is a value per node. Any other result is a total, such as the length of
/// a queue. This looks only at the text, because peers with different versions of the parser have to agree.
pub fn is_share(expression: &str) -> bool {
    let outside_texts = expression.split(['"', '\'']).step_by(2);
    outside_texts.into_iter().any(|code| {
        let mut words = code.split(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != ':');
        code.contains('/')
            || words.any(|word| matches!(word, "avg" | "min" | "max" | "quantile" | "histogram_quantile"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_measure_of_hosts_is_a_share_in_all_releases() {
        for measure in HostMeasure::ALL {
            assert!(is_share(measure.expression()) && !measure.expression().contains('$'), "{measure:?}");
        }
    }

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
