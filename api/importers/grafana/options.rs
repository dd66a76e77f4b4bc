//! Names the options that the conversion does not know.
//!
//! Grafana gets new options with each version. So `options.txt` lists those that need no note, and any other is named if it is set.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use serde_json::Value;

use crate::json::{list, text};
use crate::notes::Notes;

/// No known option exceeds these limits on the depth of nesting and on the length of a name.
const DEPTH_MAX: usize = 8;
const NAME_CHARS_MAX: usize = 60;

/// The section with the options of all panel types. They need no note on a panel of another type, because a panel keeps the options of
/// its earlier types and Grafana ignores them.
const OF_OTHER_TYPES: &str = "other types";

static RULES: LazyLock<Rules> = LazyLock::new(|| Rules::parse(include_str!("options.txt")));

/// Adds a note for each option in `source` that is set and that the conversion does not know. `what` is a section of `options.txt`,
/// such as `variable`. The rules of the section for `kind` take precedence.
pub(crate) fn note_unknown(what: &str, kind: &str, source: &Value, notes: &mut Notes) {
    let special = format!("{what} {kind}");
    let shared = match what {
        "panel" => OF_OTHER_TYPES,
        "defaults" | "override" => "field",
        _ => what,
    };
    let noun = if what == "override" { "override" } else { "option" };
    Search { sections: [&special, what, shared], noun, notes }.visit("", source, None, 0);
}

/// Adds notes for the unknown options of a panel, of its fields and of its transformations. `kind` is the panel's type in Grafana.
pub(crate) fn note_unknown_of_panel(kind: &str, source: &Value, notes: &mut Notes) {
    for transformation in
        list(&source["transformations"]).iter().filter(|transformation| transformation["disabled"] != true)
    {
        note_unknown("transformation", text(&transformation["id"]), transformation, notes);
    }
    // A panel type without a section was converted to a different type, and already has a note that says so.
    if !RULES.sections.contains_key(format!("panel {kind}").as_str()) {
        return;
    }
    note_unknown("panel", kind, source, notes);
    if matches!(kind, "graph" | "singlestat" | "grafana-singlestat-panel" | "table-old" | "text") {
        return;
    }
    note_unknown("defaults", kind, &source["fieldConfig"]["defaults"], notes);
    // An override with `__systemRef` is skipped, because it only records a click on the legend.
    for one in list(&source["fieldConfig"]["overrides"]).iter().filter(|rule| rule["__systemRef"].is_null()) {
        for property in list(&one["properties"]) {
            let option = Value::from_iter([(text(&property["id"]), property["value"].clone())]);
            note_unknown("override", kind, &option, notes);
        }
    }
}

/// Which values of an option need no note.
#[derive(Clone, Copy)]
enum IgnoredValues {
    All,
    /// Only the values in this space-separated list need no note.
    Only(&'static str),
    /// The option is not listed, so its default is taken to be off.
    Off,
}

impl IgnoredValues {
    fn has(self, value: &Value) -> bool {
        let written = value.as_str().map_or_else(|| value.to_string(), String::from);
        match self {
            _ if value.is_null() || written.is_empty() => true,
            IgnoredValues::All => true,
            IgnoredValues::Only(values) => values.split_whitespace().any(|value| value == written),
            IgnoredValues::Off => matches!(written.as_str(), "false" | "0" | "auto" | "none" | "off"),
        }
    }
}

#[derive(Default)]
struct Rules {
    /// Maps each section of `options.txt` to the option paths that it lists.
    sections: HashMap<&'static str, HashMap<&'static str, IgnoredValues>>,
    /// The paths of the options that contain other listed options.
    groups: HashSet<&'static str>,
}

impl Rules {
    fn parse(file: &'static str) -> Rules {
        let mut rules = Rules::default();
        let mut sections = "";
        for line in file.lines().filter(|line| !line.starts_with('#')) {
            if line.starts_with('[') {
                sections = line.trim_matches(['[', ']']);
                continue;
            }
            let (paths, ignored) = match line.split_once(" =") {
                Some((path, values)) => (path, IgnoredValues::Only(values)),
                None => (line, IgnoredValues::All),
            };
            for path in paths.split_whitespace() {
                sections.split(", ").for_each(|section| rules.add(section, path, ignored));
            }
        }
        rules
    }

    fn add(&mut self, section: &'static str, path: &'static str, ignored: IgnoredValues) {
        self.sections.entry(section).or_default().insert(path, ignored);
        if section.starts_with("panel ") {
            self.sections.entry(OF_OTHER_TYPES).or_default().insert(path, IgnoredValues::All);
        }
        self.groups.extend(path.match_indices('.').map(|(dot, _)| &path[..dot]));
    }
}

/// The rule for an option and all below it.
#[derive(Clone, Copy)]
struct Rule<'a> {
    path: &'a str,
    ignored: IgnoredValues,
}

struct Search<'a> {
    /// The sections to search. The first section that lists a path decides its rule.
    sections: [&'a str; 3],
    noun: &'a str,
    notes: &'a mut Notes,
}

impl Search<'_> {
    fn visit(&mut self, path: &str, value: &Value, inherited: Option<Rule>, depth: usize) {
        let listed = self.sections.iter().find_map(|section| RULES.sections.get(*section)?.get(path));
        let is_group = path.is_empty() || RULES.groups.contains(path);
        let unlisted = Rule { path, ignored: IgnoredValues::Off };
        let rule = match (listed, inherited) {
            (Some(ignored), _) => Some(Rule { path, ignored: *ignored }),
            (None, None) if !is_group => Some(unlisted),
            (None, _) => inherited,
        };
        match value {
            _ if !is_group && matches!(rule, Some(Rule { ignored: IgnoredValues::All, .. })) => {}
            Value::Array(items) if depth < DEPTH_MAX => {
                items.iter().for_each(|item| self.visit(path, item, rule, depth + 1));
            }
            Value::Object(fields) if depth < DEPTH_MAX => {
                // Grafana's own page has left `$$hashKey` in many files.
                for (name, field) in fields.iter().filter(|(name, _)| *name != "$$hashKey") {
                    let name: String = name.chars().take(NAME_CHARS_MAX).collect();
                    let below = if path.is_empty() { name } else { format!("{path}.{name}") };
                    self.visit(&below, field, rule, depth + 1);
                }
            }
            _ => self.check(rule.unwrap_or(unlisted), value),
        }
    }

    fn check(&mut self, rule: Rule, value: &Value) {
        if rule.ignored.has(value) {
            return;
        }
        let name = rule.path.trim_start_matches("options.").trim_start_matches("custom.");
        // Other values of this option are converted, so the note also names the value that is not.
        let is_choice = matches!(rule.ignored, IgnoredValues::Only(values) if !values.is_empty());
        let noun = self.noun;
        match value {
            Value::String(choice) if is_choice => self.notes.add(format!("the {noun} `{name}: {choice}`")),
            Value::Bool(false) => self.notes.add(format!("the {noun} `{name}: false`")),
            _ => self.notes.add(format!("the {noun} `{name}`")),
        }
    }
}
