//! Makes a trigger of each alerting rule, and a counter of type `record` of each recording rule.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rscaler_model::InvalidName;
use rscaler_types::{Counter, Kind, Name, Span, Trigger};
use serde_json::{Value, json};

use super::RulesArgs;
use super::names::{ALERT_LABEL, Existing, GROUP_LABEL, Names};
use crate::fleet::import::documents::{DocumentError, Import};
use crate::monitoring::rules::file::{Files, Rule};

/// The limits of the control plane for labels.
const LABELS_MAX: usize = 64;
const KEY_BYTES_MAX: usize = 63;
const VALUE_BYTES_MAX: usize = 255;
const NAMES_SHOWN: usize = 10;

/// Notes for the user on how a rule behaves differently in rscaler.
type Notes = BTreeSet<String>;

/// Why a rule gets no document.
#[derive(Debug, thiserror::Error)]
enum RuleError {
    #[error(transparent)]
    Document(#[from] DocumentError),
    #[error(transparent)]
    Name(#[from] InvalidName),
    #[error("the label `{key}`: a name may have {KEY_BYTES_MAX} bytes, and a value {VALUE_BYTES_MAX}")]
    LabelTooLong { key: String },
    /// The import needs two labels for itself: the names of the rule and of its group.
    #[error("it may have {} labels", LABELS_MAX - 2)]
    TooManyLabels,
}

pub(super) fn convert(files: &Files, args: &RulesArgs, existing: &Existing) -> Import {
    let only = if args.clusters.len() == 1 { args.clusters.first() } else { None };
    let mut converter = Converter { args, names: Names::new(existing, only), import: Import::default() };
    converter.import.left_out.clone_from(&files.left_out);
    // Group the rules by note, because most notes apply to many rules.
    let mut noted = BTreeMap::<String, BTreeSet<String>>::new();
    for rule in &files.rules {
        let name = &rule.definition.name;
        match converter.add(rule) {
            Ok(notes) => {
                notes.into_iter().for_each(|note| noted.entry(note).or_default().extend([name.clone()]))
            }
            Err(why) => converter.import.left_out.push(format!("{}: {name}: {why}", rule.place)),
        }
    }
    let mut import = converter.import;
    import.differences.extend(noted.into_iter().map(|(note, rules)| format!("{note}: {}", some_of(&rules))));
    import
}

pub(super) fn some_of(names: &BTreeSet<String>) -> String {
    let shown: Vec<&str> = names.iter().take(NAMES_SHOWN).map(String::as_str).collect();
    let more =
        Some(names.len() - shown.len()).filter(|more| *more > 0).map(|more| format!(" and {more} more"));
    shown.join(", ") + &more.unwrap_or_default()
}

struct Converter<'a> {
    args: &'a RulesArgs,
    names: Names<'a>,
    import: Import,
}

impl Converter<'_> {
    /// Adds the document of a rule. The error says why it is left out.
    fn add(&mut self, rule: &Rule) -> Result<Notes, RuleError> {
        let args = self.args;
        let definition = &rule.definition;
        let mut notes: Notes =
            rule.ignored.iter().map(|field| format!("`{field}` of the group is ignored")).collect();
        let kind = if definition.is_alert { Kind::Trigger } else { Kind::Counter };
        let (name, is_usual) = self.names.take(kind, rule)?;
        notes.extend((!is_usual).then(|| format!("the usual name is taken, so the {kind} is named {name}")));
        if self.names.replaced(kind, &name).is_some_and(|old| old != definition.expr) {
            let note = "these replace rules of the same name and group with another expression; if those are of other files, import all files together";
            notes.insert(note.to_string());
        }
        if definition.labels.get(GROUP_LABEL) == Some(&rule.group) {
            notes.insert(format!(
                "the label `{GROUP_LABEL}` is not added to results while it equals the name of the group"
            ));
        }
        let clusters: BTreeSet<&str> = args.clusters.iter().map(Name::as_str).collect();
        let mut fields = json!({
            "labels": labels(rule)?,
            "expr": definition.expr,
            "clusters": if args.all_series || clusters.is_empty() { BTreeSet::from(["*"]) } else { clusters },
            "interval": rule.interval.unwrap_or(args.interval),
            "group": rule.group,
            "position": Some(rule.position).filter(|position| *position > 0),
            "query_offset": unless_zero(Span(Duration::from_millis(definition.offset_ms.unsigned_abs()))),
            "limit": definition.limit,
        });
        let own = match kind {
            Kind::Trigger => json!({
                "for": unless_zero(rule.hold),
                "keep_firing_for": unless_zero(rule.keep_firing_for),
                "annotations": Some(&definition.annotations).filter(|annotations| !annotations.is_empty()),
                "notify": Some(&args.notify).filter(|channels| !channels.is_empty()),
                "group_wait": args.group_wait,
                // Prometheus reports every change, so flapping is not detected.
                "flapping": 0,
            }),
            _ => json!({"type": "record", "metric": definition.name, "timeout": "30s"}),
        };
        if let (Some(fields), Value::Object(own)) = (fields.as_object_mut(), own) {
            fields.extend(own);
        }
        match kind {
            Kind::Trigger => self.import.add_as::<Trigger>(&name, fields)?,
            _ => self.import.add_as::<Counter>(&name, fields)?,
        }
        Ok(notes)
    }
}

fn unless_zero(span: Span) -> Option<Span> {
    (!span.0.is_zero()).then_some(span)
}

/// Returns the labels of a rule. Exceeding a limit is an error, because dropping a label could change how the alert is routed.
fn labels(rule: &Rule) -> Result<BTreeMap<&str, &str>, RuleError> {
    let own = rule.definition.labels.iter().map(|(key, value)| (key.as_str(), value.as_str()));
    let name = rule.definition.is_alert.then_some((ALERT_LABEL, rule.definition.name.as_str()));
    let labels: BTreeMap<_, _> =
        [(GROUP_LABEL, rule.group.as_str())].into_iter().chain(own).chain(name).collect();
    match labels.iter().find(|(key, value)| key.len() > KEY_BYTES_MAX || value.len() > VALUE_BYTES_MAX) {
        Some((key, _)) => Err(RuleError::LabelTooLong { key: key.to_string() }),
        None if labels.len() > LABELS_MAX => Err(RuleError::TooManyLabels),
        None => Ok(labels),
    }
}
