//! Counters that are computed from other series.

use rscaler_promql::{Query, ValueType};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::fields::same_fields;
use crate::documents::variants::same_variants;
use crate::objects::rule::is_zero;
use crate::{FieldError, Span};

/// A counter whose samples are the results of a PromQL expression.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct QueryCounter {
    /// The expression, which is evaluated for each cluster. Results with the label `node` are stored for that host, others
    /// for the cluster.
    #[schema(example = "max by (node) (node_load1)")]
    pub query: String,
    /// Which series the expression sees: those of the `cluster`, the default, or `all`.
    #[serde(default)]
    pub scope: QueryScope,
    /// The value to store for a series that has left the result, and for the cluster while the result is empty. Without it,
    /// they have no data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default: Option<f64>,
}

/// Which series an expression sees.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum QueryScope {
    /// Those of the cluster and its hosts.
    #[default]
    Cluster,
    /// All, also those that belong to no cluster.
    All,
}

same_variants! {
    QueryScope { Cluster, All }
}

/// A recording rule: it stores the results of a PromQL expression with their labels and those of the counter.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordCounter {
    /// The name that the results get.
    #[schema(example = "instance:load1:avg")]
    metric: String,
    /// The expression. It is evaluated once, over the series of all the counter's clusters.
    #[schema(example = "avg by (instance) (node_load1)")]
    expr: String,
    /// The recording rules and triggers of a group are evaluated one after the other, if they have the same interval.
    group: Option<String>,
    /// Its place in the order of its `group`.
    #[serde(default, skip_serializing_if = "is_zero")]
    position: u32,
    /// How far in the past it is evaluated, for samples that arrive late.
    query_offset: Option<Span>,
    /// The rule fails if it has more results. Empty: 100000.
    limit: Option<u32>,
}

impl RecordCounter {
    pub(super) fn errors(&self) -> Vec<FieldError> {
        Vec::from_iter(expression_error("/expr", &self.expr))
    }
}

impl From<RecordCounter> for rscaler_model::RecordCounter {
    fn from(RecordCounter { metric, expr, group, position, query_offset, limit }: RecordCounter) -> Self {
        let offset = query_offset.unwrap_or_default().into();
        rscaler_model::RecordCounter {
            metric,
            rule: rscaler_model::Rule { expr, group, position, offset, limit },
        }
    }
}

impl From<&rscaler_model::RecordCounter> for RecordCounter {
    fn from(counter: &rscaler_model::RecordCounter) -> Self {
        let rscaler_model::Rule { expr, group, position, offset, limit } = counter.rule.clone();
        let query_offset = (!offset.is_zero()).then(|| offset.into());
        RecordCounter { metric: counter.metric.clone(), expr, group, position, query_offset, limit }
    }
}

impl QueryCounter {
    pub(super) fn errors(&self) -> Vec<FieldError> {
        Vec::from_iter(expression_error("/query", &self.query))
    }
}

/// Returns an error for the field at `pointer` if the expression is invalid, or if its result is not numeric.
pub(crate) fn expression_error(pointer: &str, expression: &str) -> Option<FieldError> {
    let detail = match Query::parse(expression).map(|query| query.value_type()) {
        _ if let Some(variable) = grafana_variable(expression) => format!(
            "`{variable}` is a variable of Grafana: write an interval such as `1m`, and leave out matchers such as \
             `instance=\"$node\"`, or aggregate `by (node)`"
        ),
        Ok(ValueType::Vector | ValueType::Scalar) => return None,
        Ok(ValueType::Matrix) => {
            "this gives a range of samples: put it into a function such as `rate()`".to_string()
        }
        Ok(ValueType::String) => "this gives a text, and numbers are needed".to_string(),
        Err(error) => error.to_string(),
    };
    Some(FieldError::new(pointer, detail))
}

/// Finds a Grafana variable such as `$instance`. An expression that was copied from a panel with its variables could be
/// valid PromQL, but it would match nothing.
fn grafana_variable(query: &str) -> Option<&str> {
    query.match_indices('$').find_map(|(at, _)| {
        let (before, rest) = query.split_at(at);
        let length = rest[1..]
            .find(|c: char| !c.is_ascii_alphanumeric() && !"_{".contains(c))
            .unwrap_or(rest.len() - 1);
        let in_matcher =
            before.strip_suffix(['"', '\'']).is_some_and(|rest| rest.trim_end().ends_with(['=', '~']));
        (length > 0 && (in_matcher || before.ends_with('['))).then(|| &rest[..=length])
    })
}

same_fields! {
    QueryCounter { query, scope: QueryScope, default }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_of_grafana_are_distinguished_from_other_dollars() {
        let queries = [
            r#"up{job=~"$job"}"#,
            "rate(a[$__rate_interval])",
            r#"label_replace(a{b=~"c$"}, "d", "$e", "f", "(?P<e>.*)")"#,
        ];
        assert_eq!(queries.map(grafana_variable), [Some("$job"), Some("$__rate_interval"), None]);
    }
}
