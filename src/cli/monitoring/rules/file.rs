//! Reads rule files, the documents in which the Prometheus Operator keeps them, and the same rules as documents of rscaler.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_rules::Definition;
use rscaler_types::Span;
use serde_json::{Value, json};

use crate::objects::sources::Sources;

const RULE_FIELDS: [&str; 7] = ["alert", "record", "expr", "for", "keep_firing_for", "labels", "annotations"];
const GROUP_FIELDS: [&str; 6] = ["name", "interval", "limit", "query_offset", "labels", "rules"];

/// What the files contain.
#[derive(Default)]
pub(crate) struct Files {
    pub(crate) rules: Vec<Rule>,
    /// What could not be read, with the reason.
    pub(crate) left_out: Vec<String>,
}

/// An alerting or a recording rule, with what it inherits from its group.
pub(crate) struct Rule {
    /// The file and the line in which the rule is defined.
    pub(crate) place: String,
    pub(crate) group: String,
    /// The position of the rule within its group.
    pub(crate) position: usize,
    pub(crate) definition: Definition,
    pub(crate) interval: Option<Span>,
    pub(crate) hold: Span,
    pub(crate) keep_firing_for: Span,
    /// The fields of its group that rscaler does not support.
    pub(crate) ignored: Vec<String>,
}

/// Why a rule, or a field of a test file, can't be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    #[error("`{field}` must be a text: put it in quotes")]
    NotAText { field: String },
    #[error("`{field}` must be a map of names and texts")]
    NotAMap { field: String },
    #[error("`{field}` must be a duration such as 5m or 1h30m")]
    NotADuration { field: String },
    #[error("`{field}` is not a field of a rule; the fields are {}", RULE_FIELDS.join(", "))]
    UnknownField { field: String },
    #[error("`{field}` is for alerting rules")]
    OnlyForAlerts { field: &'static str },
    #[error("it needs either `alert` or `record`")]
    AlertOrRecord,
    #[error("`record` is only a name: put the labels into `labels`")]
    LabelsInRecord,
    #[error("`limit` must be a whole number")]
    InvalidLimit,
    #[error("it needs `expr`")]
    MissingExpr,
    #[error("its group needs a `name`")]
    MissingGroupName,
}

/// Reads Prometheus rule files.
pub(crate) fn read(sources: &Sources) -> Files {
    read_only(sources, |_| true)
}

fn read_only(sources: &Sources, is_wanted: impl Fn(&Value) -> bool) -> Files {
    let mut files = Files::default();
    for (position, document) in sources.texts().iter().enumerate().filter(|(_, document)| is_wanted(document))
    {
        let place = |pointer: &str| sources.line(position, pointer);
        // `kubectl get -o yaml` prints a list.
        match document["items"].as_array() {
            Some(items) => {
                (0..items.len()).for_each(|at| files.add(&items[at], &format!("/items/{at}"), &place))
            }
            None => files.add(document, "", &place),
        }
    }
    files
}

/// Reads Prometheus rule files, and also the rscaler documents that are recording rules or triggers with `expr`.
pub(super) fn read_with_documents(sources: &Sources) -> Files {
    let mut files = read_only(sources, |document| !is_ours(document));
    let documents = sources.texts();
    let mut ours: Vec<_> = documents
        .iter()
        .enumerate()
        .filter(|(_, document)| is_ours(document) && document["expr"].is_string())
        .collect();
    ours.sort_by_key(|(_, document)| (document["group"].as_str(), position_in_group(document)));
    for (at, document) in ours {
        let (group, fields) = as_rule(document);
        files.add_rule(&group, position_in_group(document), &fields, sources.line(at, ""));
    }
    files
}

/// Whether this is a document of rscaler. Its kinds are in lower case, unlike those of Kubernetes.
fn is_ours(document: &Value) -> bool {
    document["kind"].as_str().is_some_and(|kind| kind.starts_with(char::is_lowercase))
}

fn position_in_group(document: &Value) -> usize {
    document["position"].as_str().and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// The group and the rule that a document stands for.
fn as_rule(document: &Value) -> (Value, Value) {
    let mut labels = document["labels"].as_object().cloned().unwrap_or_default();
    labels.retain(|name, value| match name.as_str() {
        "suggestion" => !document["group"].is_null(),
        "rule_group" => *value != document["group"],
        label => !rscaler_model::pack_labels::contains(label),
    });
    let group = Some(&document["group"]).filter(|group| !group.is_null()).unwrap_or(&document["name"]);
    let alert = (document["kind"] == "trigger").then(|| labels.get("alertname").unwrap_or(&document["name"]));
    let mut rule = json!({"alert": alert, "record": document["metric"], "labels": labels});
    for field in ["expr", "for", "keep_firing_for", "annotations"] {
        rule[field] = document[field].clone();
    }
    (json!({"name": group, "limit": document["limit"], "query_offset": document["query_offset"]}), rule)
}

impl Files {
    fn add(&mut self, document: &Value, pointer: &str, place: &dyn Fn(&str) -> String) {
        let within = if document["kind"] == "PrometheusRule" { "/spec/groups" } else { "/groups" };
        let Some(groups) = document.pointer(within).and_then(list) else {
            return self.left_out.push(format!("{}: this document has no list `groups`", place(pointer)));
        };
        for (at, group) in groups.iter().enumerate() {
            let pointer = format!("{pointer}{within}/{at}");
            let Some(rules) = list(&group["rules"]) else {
                self.left_out.push(format!("{}: `rules` of this group is not a list", place(&pointer)));
                continue;
            };
            for (at, fields) in rules.iter().enumerate() {
                self.add_rule(group, at, fields, place(&format!("{pointer}/rules/{at}")));
            }
        }
    }

    fn add_rule(&mut self, group: &Value, position: usize, fields: &Value, place: String) {
        match rule(group, position, fields, &place) {
            Ok(rule) => self.rules.push(rule),
            Err(why) => {
                let name = fields["alert"].as_str().or(fields["record"].as_str()).unwrap_or("a rule");
                self.left_out.push(format!("{place}: {name}: {why}"));
            }
        }
    }
}

fn rule(group: &Value, position: usize, fields: &Value, place: &str) -> Result<Rule, ReadError> {
    if let Some(field) = other_fields(fields, &RULE_FIELDS).into_iter().next() {
        return Err(ReadError::UnknownField { field });
    }
    let (name, is_alert) = match (text(fields, "alert")?, text(fields, "record")?) {
        (Some(name), None) => (name, true),
        (None, Some(name)) => (name, false),
        _ => return Err(ReadError::AlertOrRecord),
    };
    if !is_alert {
        let alert_fields = ["for", "keep_firing_for", "annotations"];
        if let Some(field) = alert_fields.into_iter().find(|field| !fields[field].is_null()) {
            return Err(ReadError::OnlyForAlerts { field });
        }
        if name.contains(['{', '}']) {
            return Err(ReadError::LabelsInRecord);
        }
    }
    let mut labels = texts(group, "labels")?;
    labels.extend(texts(fields, "labels")?);
    let limit = text(group, "limit")?
        .map(|limit| limit.parse::<usize>())
        .transpose()
        .map_err(|_| ReadError::InvalidLimit)?;
    let definition = Definition {
        name,
        is_alert,
        expr: text(fields, "expr")?.ok_or(ReadError::MissingExpr)?.trim().to_string(),
        labels,
        annotations: texts(fields, "annotations")?,
        offset_ms: duration(group, "query_offset")?.unwrap_or_default().0.as_millis() as i64,
        limit: limit.filter(|limit| *limit > 0),
    };
    Ok(Rule {
        place: place.to_string(),
        group: text(group, "name")?.ok_or(ReadError::MissingGroupName)?,
        position,
        definition,
        interval: duration(group, "interval")?.filter(|interval| !interval.0.is_zero()),
        hold: duration(fields, "for")?.unwrap_or_default(),
        keep_firing_for: duration(fields, "keep_firing_for")?.unwrap_or_default(),
        ignored: other_fields(group, &GROUP_FIELDS),
    })
}

/// Returns the items of a list. Null, which is how YAML reads a field without a value, counts as an empty list.
pub(super) fn list(value: &Value) -> Option<&[Value]> {
    if value.is_null() { Some(&[]) } else { value.as_array().map(Vec::as_slice) }
}

pub(super) fn other_fields(object: &Value, known: &[&str]) -> Vec<String> {
    let names = object.as_object().into_iter().flat_map(|fields| fields.keys());
    names.filter(|name| !known.contains(&name.as_str())).cloned().collect()
}

pub(super) fn text(object: &Value, field: &str) -> Result<Option<String>, ReadError> {
    match &object[field] {
        Value::Null => Ok(None),
        Value::String(text) => Ok(Some(text.clone())),
        _ => Err(ReadError::NotAText { field: field.to_string() }),
    }
}

pub(super) fn texts(object: &Value, field: &str) -> Result<BTreeMap<String, String>, ReadError> {
    let map = &object[field];
    match map {
        Value::Null => Ok(BTreeMap::new()),
        Value::Object(all) => {
            all.keys().map(|key| Ok((key.clone(), text(map, key)?.unwrap_or_default()))).collect()
        }
        _ => Err(ReadError::NotAMap { field: field.to_string() }),
    }
}

pub(super) fn duration(object: &Value, field: &str) -> Result<Option<Span>, ReadError> {
    let Some(text) = text(object, field)? else { return Ok(None) };
    match rscaler_promql::parse_duration_ms(&text).and_then(|ms| u64::try_from(ms).ok()) {
        Some(ms) => Ok(Some(Span(Duration::from_millis(ms)))),
        None => Err(ReadError::NotADuration { field: field.to_string() }),
    }
}
