//! The options that choose the hosts of a run, and lists of hosts for people.

use clap::Args;
use rscaler_types::{Kind, Labels, Name};

use crate::{complete, values};

/// A line about a run names at most this many hosts.
const NAMED_MAX: usize = 50;

// The options of `run` and `jobs run`.
#[derive(Args, Debug)]
pub(super) struct HostChoice {
    /// Run on these hosts: names or patterns such as 'web*', with commas between them
    #[arg(long, value_delimiter = ',', value_parser = values::host_pattern, add = complete::names(Kind::Node))]
    node: Vec<String>,
    /// Run on the hosts with these labels, such as role=db,zone!=b
    #[arg(short, long, value_name = "LABELS", value_parser = values::selector)]
    labels: Option<rscaler_model::LabelSelector>,
    /// Leave out these hosts: names or patterns, with commas between them
    #[arg(long, value_name = "HOST", value_delimiter = ',', value_parser = values::excluded_hosts)]
    #[arg(add = complete::names(Kind::Node))]
    exclude: Vec<String>,
}

impl HostChoice {
    /// The names and patterns as the API takes them: an exclusion has `!` in front.
    pub(super) fn names(&self) -> Vec<String> {
        self.node.iter().cloned().chain(self.exclude.iter().map(|name| format!("!{name}"))).collect()
    }

    pub(super) fn labels(&self) -> Labels {
        Labels(self.labels.clone().unwrap_or_default())
    }

    /// Returns whether the options select hosts, as opposed to only excluding some.
    pub(super) fn includes(&self) -> bool {
        !self.node.is_empty() || self.labels.is_some()
    }

    /// The host, if `--host` has one name and no pattern.
    pub(super) fn single(&self) -> Option<Name> {
        let [node] = &self.node[..] else { return None };
        Name::new(node).ok()
    }

    /// Warns of labels that look mistyped. The peer checks the names.
    pub(super) fn warn_of_typo(&self) {
        if let Some(labels) = &self.labels {
            values::warn_of_typo(&labels.to_string());
        }
    }
}

/// Joins the names with commas, and adds `and N more` if `count` is larger than their number.
pub(super) fn in_a_row(nodes: &[Name], count: usize) -> String {
    let names = nodes.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
    match count - nodes.len() {
        _ if count == 0 => "no hosts".to_string(),
        0 => names,
        more => format!("{names} and {more} more"),
    }
}

/// The first names, and how many more there are.
pub(super) fn some_of<'a>(nodes: impl IntoIterator<Item = &'a Name>) -> String {
    let mut nodes = nodes.into_iter();
    let named: Vec<Name> = nodes.by_ref().take(NAMED_MAX).cloned().collect();
    in_a_row(&named, named.len() + nodes.count())
}
