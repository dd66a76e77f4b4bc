//! The targets of Prometheus's HTTP and file discovery: `[{"targets": ["web01:9100"], "labels": {"env": "prod"}}]`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::address;
use crate::error::Error;
use crate::files::File;
use crate::host::{Host, check_count};
use crate::notes::Notes;
use crate::pasted::{check_hostname, content};

/// The prefix of the labels that Prometheus keeps only for relabelling. They are imported without it, because NetBox and other tools
/// describe a host in them.
const META: &str = "__meta_";
/// Limits the total number of labels that are assigned to hosts, because a short text can give many labels to many targets.
const ENTRIES_MAX: usize = 2_000_000;

/// Why a list of target groups can't be read.
#[derive(Debug, thiserror::Error)]
pub enum DiscoveryError {
    /// `number` counts the groups from 1.
    #[error("Target group {number} must have a list `targets`, and may have `labels` with texts")]
    MalformedGroup { number: usize },
    #[error("the targets have more than {ENTRIES_MAX} labels in all")]
    TooManyLabels,
}

/// Returns whether the file is a JSON list, or a YAML list of target groups. A leading `[` is not enough, because an INI section and an
/// IPv6 address also begin with it.
pub(super) fn is_discovery(file: &File) -> bool {
    let mut lines = content(file).map(|(_, line)| line).skip_while(|line| *line == "---");
    let first = lines.next().unwrap_or_default();
    match first.strip_prefix('[') {
        Some(rest) => rest.trim_start().chars().next().is_none_or(|next| "{]".contains(next)),
        None => first.starts_with("- targets:") || first.starts_with("- labels:"),
    }
}

/// Reads the targets, and returns one host for all targets with the same host name. Their ports belong to exporters, so they are left out.
pub(super) fn read(file: &File, notes: &mut Notes) -> Result<Vec<Host>, Error> {
    let groups = rscaler_documents::parse(&file.text)?;
    let mut hosts: BTreeMap<String, BTreeMap<String, BTreeSet<String>>> = BTreeMap::new();
    let mut entries = 0;
    for (number, group) in (1_usize..).zip(&groups) {
        let place = format!("Target group {number}");
        let group = group.to_texts();
        let targets = group
            .get("targets")
            .filter(|targets| targets.is_array() || targets.is_null())
            .ok_or(DiscoveryError::MalformedGroup { number })?;
        let labels = group_labels(&group).ok_or(DiscoveryError::MalformedGroup { number })?;
        for target in targets.as_array().into_iter().flatten() {
            let target = target.as_str().ok_or(DiscoveryError::MalformedGroup { number })?;
            let Ok(address) = address::parse(target) else {
                match host_of_url(target) {
                    Some(host) => notes.leave_out(&host, "its target is a URL, not `host` or `host:port`"),
                    None => notes.leave_out_line(&place, "a target is not `host` or `host:port`"),
                }
                continue;
            };
            entries += labels.len();
            if entries > ENTRIES_MAX {
                return Err(DiscoveryError::TooManyLabels.into());
            }
            let own = hosts.entry(address.host.to_lowercase()).or_default();
            for (key, value) in &labels {
                own.entry(key.to_string()).or_default().insert(shortened(value).to_string());
            }
            check_count(hosts.len(), &place)?;
        }
    }
    Ok(hosts.into_iter().map(|(name, labels)| host(name, labels, notes)).collect())
}

/// Reads the labels of a target group. Returns `None` if they are not a map of texts.
fn group_labels(group: &Value) -> Option<BTreeMap<&str, &str>> {
    if !group["labels"].is_object() && !group["labels"].is_null() {
        return None;
    }
    let mut labels = BTreeMap::new();
    for (key, value) in group["labels"].as_object().into_iter().flatten() {
        let value = if value.is_null() { "" } else { value.as_str()? };
        match key.strip_prefix(META) {
            // For Prometheus, an empty label does not exist.
            _ if value.is_empty() => {}
            Some(short) => _ = labels.entry(short).or_insert(value),
            None if key.starts_with("__") => {}
            None => _ = labels.insert(key.as_str(), value),
        }
    }
    Some(labels)
}

/// The host in a target of the blackbox exporter, such as `https://example.org/health`.
fn host_of_url(target: &str) -> Option<String> {
    let (_, rest) = target.split_once("://")?;
    let host = address::parse(rest.split(['/', '?', '#']).next()?).ok()?.host;
    check_hostname(&host).is_ok().then_some(host)
}

/// Truncates a value to just above the limit for labels. It is still refused later, but is not copied whole for each target.
fn shortened(value: &str) -> &str {
    &value[..value.ceil_char_boundary(crate::host::LABEL_VALUE_BYTES_MAX + 1)]
}

/// Builds a host from the labels of its targets. A label with several values is left out, because target groups have no order that
/// could decide between them.
fn host(name: String, values: BTreeMap<String, BTreeSet<String>>, notes: &mut Notes) -> Host {
    let mut labels = Vec::new();
    for (key, values) in values {
        if values.len() == 1 {
            labels.extend(values.into_iter().map(|value| (key.clone(), value)));
        } else {
            notes.leave_out(&format!("label {key}"), "the targets of one host have different values for it");
        }
    }
    Host { hostname: name.clone(), name, labels, ..Host::default() }
}
