//! Reads rule files, and the documents in which the Prometheus Operator keeps them.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_types::Span;
use serde_json::Value;

use crate::objects::sources::Sources;

const RULE_FIELDS: [&str; 7] = ["alert", "record", "expr", "for", "keep_firing_for", "labels", "annotations"];
const GROUP_FIELDS: [&str; 4] = ["name", "interval", "labels", "rules"];

/// What the files contain.
#[derive(Default)]
pub(super) struct Files {
    pub(super) rules: Vec<Rule>,
    /// The names of recording rules that could not be read.
    pub(super) unread_records: Vec<String>,
    /// What could not be read, with the reason.
    pub(super) left_out: Vec<String>,
}

/// An alerting or a recording rule, with what it inherits from its group.
pub(super) struct Rule {
    /// Its file and line.
    pub(super) place: String,
    pub(super) group: String,
    pub(super) name: String,
    pub(super) is_alert: bool,
    pub(super) expr: String,
    pub(super) interval: Option<Span>,
    pub(super) hold: Span,
    pub(super) keep_firing_for: Span,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) annotations: BTreeMap<String, String>,
    /// The fields of its group that rscaler has nothing for, such as `limit`.
    pub(super) ignored: Vec<String>,
}

pub(super) fn read(sources: &Sources) -> Files {
    let mut files = Files::default();
    for (position, document) in sources.documents().iter().enumerate() {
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

impl Files {
    fn add(&mut self, document: &Value, pointer: &str, place: &dyn Fn(&str) -> String) {
        let within = if document["kind"] == "PrometheusRule" { "/spec/groups" } else { "/groups" };
        let Some(groups) = document.pointer(within).and_then(Value::as_array) else {
            return self.left_out.push(format!("{}: this document has no list `groups`", place(pointer)));
        };
        for (at, group) in groups.iter().enumerate() {
            let pointer = format!("{pointer}{within}/{at}");
            let Some(rules) = group["rules"].as_array() else {
                self.left_out.push(format!("{}: this group has no list `rules`", place(&pointer)));
                continue;
            };
            for (at, fields) in rules.iter().enumerate() {
                let place = place(&format!("{pointer}/rules/{at}"));
                match rule(group, fields, &place) {
                    Ok(rule) => self.rules.push(rule),
                    Err(why) => {
                        let name = fields["alert"].as_str().or(fields["record"].as_str()).unwrap_or("a rule");
                        self.left_out.push(format!("{place}: {name}: {why}"));
                        self.unread_records.extend(fields["record"].as_str().map(String::from));
                    }
                }
            }
        }
    }
}

fn rule(group: &Value, fields: &Value, place: &str) -> Result<Rule, String> {
    if let Some(unknown) = other_fields(fields, &RULE_FIELDS).first() {
        return Err(format!("`{unknown}` is no field of a rule; there are {}", RULE_FIELDS.join(", ")));
    }
    let (name, is_alert) = match (text(fields, "alert")?, text(fields, "record")?) {
        (Some(name), None) => (name, true),
        (None, Some(name)) => (name, false),
        _ => return Err("it needs either `alert` or `record`".to_string()),
    };
    let mut labels = texts(group, "labels")?;
    labels.extend(texts(fields, "labels")?);
    Ok(Rule {
        place: place.to_string(),
        group: text(group, "name")?.ok_or("its group needs a `name`")?,
        name,
        is_alert,
        expr: text(fields, "expr")?.ok_or("it needs `expr`")?.trim().to_string(),
        interval: duration(group, "interval")?.filter(|interval| !interval.0.is_zero()),
        hold: duration(fields, "for")?.unwrap_or_default(),
        keep_firing_for: duration(fields, "keep_firing_for")?.unwrap_or_default(),
        labels,
        annotations: texts(fields, "annotations")?,
        ignored: other_fields(group, &GROUP_FIELDS),
    })
}

fn other_fields(object: &Value, known: &[&str]) -> Vec<String> {
    let names = object.as_object().into_iter().flat_map(|fields| fields.keys());
    names.filter(|name| !known.contains(&name.as_str())).cloned().collect()
}

fn text(object: &Value, field: &str) -> Result<Option<String>, String> {
    match &object[field] {
        Value::Null => Ok(None),
        Value::String(text) => Ok(Some(text.clone())),
        Value::Bool(flag) => Ok(Some(flag.to_string())),
        // How a fraction was written is lost: 1.10 has become 1.1.
        Value::Number(number) if !number.is_f64() => Ok(Some(number.to_string())),
        _ => Err(format!("`{field}` must be a text: put it in quotes")),
    }
}

fn texts(object: &Value, field: &str) -> Result<BTreeMap<String, String>, String> {
    let map = &object[field];
    match map {
        Value::Null => Ok(BTreeMap::new()),
        Value::Object(all) => {
            all.keys().map(|key| Ok((key.clone(), text(map, key)?.unwrap_or_default()))).collect()
        }
        _ => Err(format!("`{field}` must be a map of names and texts")),
    }
}

fn duration(object: &Value, field: &str) -> Result<Option<Span>, String> {
    let parse = |text: String| {
        let ms = rscaler_promql::parse_duration_ms(&text).and_then(|ms| u64::try_from(ms).ok());
        ms.map(|ms| Span(Duration::from_millis(ms)))
            .ok_or(format!("`{field}` must be a duration such as 5m or 1h30m"))
    };
    text(object, field)?.map(parse).transpose()
}
