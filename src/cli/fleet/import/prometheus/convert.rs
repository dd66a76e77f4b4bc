//! Makes a counter of each alerting rule, and a trigger for each cluster.
//!
//! The counter is 1 for each series that the expression yields, and 0 once a series is gone; the trigger asks for `> 0`. The
//! comparison stays in the query, even where it could move into the trigger and show the measured value. There it would mean
//! something else: a series that vanishes or becomes NaN would need a made-up value to recover. This way only the series that
//! have matched are stored, too, and not those of all disks.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_types::{Counter, Kind, Name, Trigger};
use serde_json::{Value, json};

use super::RulesArgs;
use super::inline::{Notes, Records};
use super::names::{ALERT_LABEL, Existing, GROUP_LABEL, Names};
use super::rules::{Files, Rule};
use crate::fleet::import::documents::Import;
use crate::output::shortened;

/// The limits of the control plane for labels.
const LABELS_MAX: usize = 64;
const KEY_BYTES_MAX: usize = 63;
const VALUE_BYTES_MAX: usize = 255;
/// So many characters always fit into a description.
const DESCRIPTION_MAX: usize = 1000;

pub(super) fn convert(files: &Files, args: &RulesArgs, existing: &Existing) -> Import {
    let mut converter = Converter {
        args,
        existing,
        records: Records::new(files),
        names: Names::new(existing),
        import: Import::default(),
    };
    converter.import.left_out.clone_from(&files.left_out);
    // Most notes are the same for many rules.
    let mut noted = BTreeMap::<String, Vec<&str>>::new();
    for rule in &files.rules {
        let before = converter.import.documents.len();
        match converter.add(rule) {
            Ok(notes) => notes.into_iter().for_each(|note| noted.entry(note).or_default().push(&rule.name)),
            Err(why) => {
                converter.import.documents.truncate(before);
                converter.import.left_out.push(format!("{}: {}: {why}", rule.place, rule.name));
            }
        }
    }
    let mut import = converter.import;
    if !args.all_series && !import.documents.is_empty() {
        let scope = "each rule is evaluated for each cluster by itself, and sees only that cluster's series (see --all-series)";
        import.differences.push(scope.to_string());
    }
    import.differences.extend(noted.into_iter().map(|(note, rules)| format!("{note}: {}", rules.join(", "))));
    import
}

struct Converter<'a> {
    args: &'a RulesArgs,
    existing: &'a Existing,
    records: Records<'a>,
    names: Names<'a>,
    import: Import,
}

impl Converter<'_> {
    /// Adds the documents of a rule. The error says why it is left out.
    fn add(&mut self, rule: &Rule) -> Result<Notes, String> {
        if !rule.is_alert {
            return Err("a recording rule is not stored; the alerting rules that use it get its expression"
                .to_string());
        }
        let mut notes: Notes =
            rule.ignored.iter().map(|field| format!("`{field}` of the group is ignored")).collect();
        if !rule.keep_firing_for.0.is_zero() {
            notes.insert("`keep_firing_for` is ignored, so the trigger recovers at once".to_string());
        }
        let expr = self.records.resolve(&rule.expr, &mut notes)?;
        let (labels, description) = (labels(rule, &mut notes)?, description(rule, &mut notes));
        let mut told = |kind: Kind, (name, is_usual): (Name, bool)| {
            notes.extend(
                (!is_usual).then(|| format!("the usual name is taken, so the {kind} is named {name}")),
            );
            name
        };
        let clusters: BTreeSet<&Name> = self.args.clusters.iter().collect();
        let counter = told(Kind::Counter, self.names.counter(rule)?);
        // The triggers of an earlier import for other clusters still need the counter.
        let earlier =
            self.existing.get(&(Kind::Counter, counter.to_string())).and_then(|it| it["clusters"].as_array());
        let earlier = earlier.into_iter().flatten().filter_map(Value::as_str);
        let covered: BTreeSet<&str> = earlier.chain(clusters.iter().map(|name| name.as_str())).collect();
        let fields = json!({
            "labels": {ALERT_LABEL: rule.name, GROUP_LABEL: rule.group},
            "type": "query",
            "query": format!("count without () ({expr})"),
            "default": 0,
            "scope": self.args.all_series.then_some("all"),
            "interval": rule.interval.unwrap_or(self.args.interval),
            "timeout": "30s",
            "clusters": covered,
        });
        self.import.add_as::<Counter>(&counter, fields)?;
        for cluster in clusters {
            let fields = json!({
                "description": description,
                "labels": labels,
                "cluster": cluster,
                "when": [{"counter": counter, "op": ">", "threshold": 0}],
                "for": rule.hold,
                "per": "node",
                "notify": self.args.notify,
                // Prometheus tells of every change.
                "flapping": 0,
            });
            self.import
                .add_as::<Trigger>(&told(Kind::Trigger, self.names.trigger(rule, cluster)?), fields)?;
        }
        Ok(notes)
    }
}

fn labels<'a>(rule: &'a Rule, notes: &mut Notes) -> Result<BTreeMap<&'a str, &'a str>, String> {
    if rule.name.len().max(rule.group.len()) > VALUE_BYTES_MAX {
        return Err(format!("its name and that of its group may have {VALUE_BYTES_MAX} bytes each"));
    }
    let mut labels = BTreeMap::from([(ALERT_LABEL, rule.name.as_str()), (GROUP_LABEL, rule.group.as_str())]);
    for (key, value) in rule.labels.iter().filter(|(_, value)| !value.is_empty()) {
        let why = if value.contains("{{") {
            "it is a template"
        } else if labels.contains_key(key.as_str()) || key.starts_with("rscaler/") {
            "rscaler sets it"
        } else if !(1..=KEY_BYTES_MAX).contains(&key.len()) || value.len() > VALUE_BYTES_MAX {
            "a key takes 1 to 63 bytes, a value up to 255"
        } else if labels.len() == LABELS_MAX {
            "a trigger has at most 64"
        } else {
            labels.insert(key, value);
            continue;
        };
        notes.insert(format!("the label `{key}` is left out, because {why}"));
    }
    Ok(labels)
}

/// The summary, or else the longer text, and the link to the runbook.
fn description(rule: &Rule, notes: &mut Notes) -> Option<String> {
    let main =
        ["summary", "description", "message"].into_iter().find(|key| rule.annotations.contains_key(*key));
    let used: Vec<&str> = main.into_iter().chain(["runbook_url"]).collect();
    let unused = rule.annotations.keys().filter(|key| !used.contains(&key.as_str()));
    notes.extend(unused.map(|key| format!("the annotation `{key}` is left out")));
    let texts: Vec<&str> = used.iter().filter_map(|key| Some(rule.annotations.get(*key)?.trim())).collect();
    let text = texts.join("\n");
    if text.contains("{{") {
        notes.insert(
            "templates are not filled in; a message names the node and the labels, but not the value"
                .to_string(),
        );
    }
    let text = without_templates(&text);
    if text.chars().count() > DESCRIPTION_MAX {
        notes.insert(format!("the description is cut after {DESCRIPTION_MAX} characters"));
    }
    Some(shortened(&text, DESCRIPTION_MAX)).filter(|text| !text.is_empty())
}

/// `{{ $labels.device }} is full` becomes `<device> is full`.
fn without_templates(text: &str) -> String {
    // Many summaries end like this, and every message names its node anyway.
    let text = text.replace(" (instance {{ $labels.instance }})", "");
    let (mut out, mut rest) = (String::new(), text.as_str());
    while let Some((before, (action, after))) =
        rest.split_once("{{").and_then(|(it, rest)| Some((it, rest.split_once("}}")?)))
    {
        let label = action.split_once("$labels.").and_then(|(_, name)| name.split([' ', '|', ')']).next());
        out +=
            &format!("{before}<{}>", label.unwrap_or(if action.contains("$value") { "value" } else { "…" }));
        rest = after;
    }
    out + rest
}
