//! Selectors choose objects by their labels, and nodes also by their cluster and names.

mod pattern;

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use wildmatch::WildMatch;

use super::level::{CONFINED_SELECTORS, FIRST, INCIDENTS, ROLLOUTS};
use super::{Leveled, Name, ValidationErrors, stored};

/// A selector may have at most this many name patterns, and at most this many conditions on labels.
const PARTS_MAX: usize = 32;
/// A name pattern, a label key or a label value may have at most this many bytes.
const PART_BYTES_MAX: usize = 255;

/// Conditions on labels, all of which must hold: `app=web,tier!=db,zone=~a|b,owner,!old`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct LabelSelector(pub Vec<(String, LabelCondition)>);

/// What a selector asks of one label.
#[stored(variants = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum LabelCondition {
    /// `key=value`
    Is(String),
    /// `key!=value`, which also holds if there is no such label.
    IsNot(String),
    /// `key`
    Present,
    /// `!key`
    Absent,
}

impl Leveled for LabelSelector {
    const VARIES: bool = true;

    fn feature_level(&self) -> u16 {
        if self.0.iter().any(|(_, condition)| condition.pattern().is_some()) { INCIDENTS } else { FIRST }
    }
}

impl LabelSelector {
    /// Whether an object with these labels is chosen.
    pub fn matches(&self, labels: &BTreeMap<String, String>) -> bool {
        self.0.iter().all(|(key, condition)| match (condition, labels.get(key)) {
            (_, found) if let Some(pattern) = condition.pattern() => {
                pattern::matches(pattern, found.map_or("", String::as_str))
                    == matches!(condition, LabelCondition::Is(_))
            }
            (LabelCondition::Is(value), found) => found == Some(value),
            (LabelCondition::IsNot(value), found) => found != Some(value),
            (LabelCondition::Present, found) => found.is_some(),
            (LabelCondition::Absent, found) => found.is_none(),
        })
    }
}

impl FromStr for LabelSelector {
    type Err = String;

    fn from_str(text: &str) -> Result<LabelSelector, String> {
        let mut conditions = Vec::new();
        for part in pattern::parts(text).map(str::trim).filter(|part| !part.is_empty()) {
            if let Some(condition) = pattern::parse(part) {
                conditions.push(condition?);
                continue;
            }
            let (key, condition) = if let Some((key, value)) = part.split_once("!=") {
                (key, LabelCondition::IsNot(value.trim().to_string()))
            } else if let Some((key, value)) = part.split_once("==").or(part.split_once('=')) {
                (key, LabelCondition::Is(value.trim().to_string()))
            } else if let Some(key) = part.strip_prefix('!') {
                (key, LabelCondition::Absent)
            } else {
                (part, LabelCondition::Present)
            };
            // Reject malformed values, because a mistyped negation would select everything.
            let is_wrong = match &condition {
                LabelCondition::Is(value) => value.starts_with(['=', '!']),
                LabelCondition::IsNot(value) => value.is_empty() || value.starts_with(['=', '!']),
                LabelCondition::Present | LabelCondition::Absent => false,
            };
            if is_wrong || key.trim().is_empty() || key.trim().contains(['!', '=', ' ']) {
                return Err("a selector is `key=value`, `key!=value`, `key=~pattern`, `key!~pattern`, `key` or `!key`, with commas between"
                    .to_string());
            }
            conditions.push((key.trim().to_string(), condition));
        }
        Ok(LabelSelector(conditions))
    }
}

impl fmt::Display for LabelSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = self.0.iter().map(|(key, condition)| match condition {
            _ if let Some(text) = pattern::text(key, condition) => text,
            LabelCondition::Is(value) if value.starts_with('~') => format!("{key}=={value}"),
            LabelCondition::Is(value) => format!("{key}={value}"),
            LabelCondition::IsNot(value) => format!("{key}!={value}"),
            LabelCondition::Present => key.clone(),
            LabelCondition::Absent => format!("!{key}"),
        });
        f.write_str(&parts.collect::<Vec<_>>().join(","))
    }
}

/// The nodes that fit all parts that are given.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct NodeSelector {
    /// The cluster whose nodes are selected. With `None`, see [`NodeSelector::is_confined`].
    pub cluster: Option<Name>,
    /// Names, in which `*` stands for any text and `?` for one character. One of them must match, unless there are none.
    /// Those that begin with `!` leave nodes out instead.
    pub names: Vec<String>,
    /// Conditions on the labels of a node itself, not of its cluster.
    pub labels: LabelSelector,
}

impl Leveled for NodeSelector {
    const VARIES: bool = true;

    fn feature_level(&self) -> u16 {
        if self.names.iter().any(|name| name.starts_with(NodeSelector::EVERYWHERE)) {
            CONFINED_SELECTORS
        } else if self.excluded().next().is_some() {
            ROLLOUTS
        } else {
            self.labels.feature_level()
        }
    }
}

impl NodeSelector {
    /// With this prefix, a pattern matches in all clusters.
    pub const EVERYWHERE: &str = "*/";

    /// The names and patterns of which one must match.
    pub fn included(&self) -> impl Iterator<Item = &str> {
        let included = self.names.iter().filter(|name| !name.starts_with('!'));
        included.map(|name| name.trim_start_matches(NodeSelector::EVERYWHERE))
    }

    /// Whether it stays in the cluster of its run, because it names neither a cluster, nor each of its hosts, nor all clusters.
    pub fn is_confined(&self) -> bool {
        let names_all =
            self.names.iter().any(|name| name == "*" || name.starts_with(NodeSelector::EVERYWHERE));
        let names_each =
            self.included().next().is_some() && self.included().all(|name| !name.contains(['*', '?']));
        self.cluster.is_none() && !names_all && !names_each
    }

    /// The same selector for all clusters.
    #[must_use]
    pub fn everywhere(&self) -> NodeSelector {
        let widen = |name: &String| {
            if name.starts_with('!') { name.clone() } else { format!("{}{name}", NodeSelector::EVERYWHERE) }
        };
        let mut names = Vec::from_iter(self.names.iter().map(widen));
        if self.included().next().is_none() {
            names.insert(0, "*".to_string());
        }
        NodeSelector { names, ..self.clone() }
    }

    /// The names and patterns that leave nodes out, without their `!`.
    pub fn excluded(&self) -> impl Iterator<Item = &str> {
        self.names.iter().filter_map(|name| name.strip_prefix('!'))
    }

    /// Whether it leaves a node out by its name.
    pub fn excludes(&self, node: &Name) -> bool {
        self.excluded().any(|pattern| WildMatch::new(pattern).matches(node.as_str()))
    }

    /// Returns a function that checks whether a name matches.
    pub fn name_filter(&self) -> impl Fn(&Name) -> bool + use<> {
        let included: Vec<WildMatch> = self.included().map(WildMatch::new).collect();
        let excluded: Vec<WildMatch> = self.excluded().map(WildMatch::new).collect();
        move |name| (included.is_empty() || matches_any(&included, name)) && !matches_any(&excluded, name)
    }

    /// Validates the selector at `pointer`.
    pub fn check(&self, pointer: &str, errors: &mut ValidationErrors) {
        let NodeSelector { cluster, names, labels } = self;
        // Refuse an empty selector, so that a variable that is empty by mistake does not select the whole fleet.
        let is_empty = cluster.is_none() && names.is_empty() && labels.0.is_empty();
        errors.require(
            !is_empty,
            pointer,
            "give `cluster`, `nodes` or `labels`; `*` as a host stands for all",
        );
        errors.require(
            names.len() <= PARTS_MAX && names.iter().all(|name| is_name_pattern(name)),
            &format!("{pointer}/nodes"),
            "give up to 32 names of hosts; they may contain `*` and `?`",
        );
        let fits = labels.0.len() <= PARTS_MAX && labels.to_string().len() <= PARTS_MAX * PART_BYTES_MAX;
        errors.require(fits, &format!("{pointer}/labels"), "give up to 32 short conditions");
    }
}

fn matches_any(patterns: &[WildMatch], name: &Name) -> bool {
    patterns.iter().any(|pattern| pattern.matches(name.as_str()))
}

fn is_name_pattern(text: &str) -> bool {
    let pattern = text.strip_prefix('!').or(text.strip_prefix(NodeSelector::EVERYWHERE)).unwrap_or(text);
    (1..=PART_BYTES_MAX).contains(&pattern.len())
        && pattern.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b"._-*?".contains(&b))
}

impl fmt::Display for NodeSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("nodes")?;
        if !self.names.is_empty() {
            write!(f, " `{}`", self.names.join(","))?;
        }
        if let Some(cluster) = &self.cluster {
            write!(f, " of cluster `{cluster}`")?;
        }
        if !self.labels.0.is_empty() {
            write!(f, " with `{}`", self.labels)?;
        }
        Ok(())
    }
}
