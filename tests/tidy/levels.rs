//! Limits how much of today's code depends on earlier feature levels. See "Change a rule" in `docs/internals/compatibility.md`.

use std::collections::BTreeMap;

use super::{all, is_test, without_tests, words};

/// How a line outside the frozen folders depends on earlier levels.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Dependence {
    /// It tests a level, directly or through a predicate. A table of versioned rules counts once.
    Branch,
    /// It calls frozen code without a table. The old encodings of stored types don't count.
    Entry,
    /// It calls a rule through a table.
    VersionedCall,
}

struct Topic {
    name: &'static str,
    /// A file belongs to the first topic that has a part of its path.
    paths: &'static [&'static str],
    branches: usize,
    entries: usize,
    versioned_calls: usize,
}

/// Lower a limit when you remove such a line. A changed rule should raise only `versioned_calls`.
#[rustfmt::skip]
const TOPICS: &[Topic] = &[
    Topic { name: "releases", branches: 7, entries: 1, versioned_calls: 25, paths: &["/releases/", "/rollouts/", "dead_hosts"] },
    Topic { name: "scaling", branches: 36, entries: 2, versioned_calls: 36, paths: &["scaling", "/scale.rs", "/machines/", "/providers/", "querier/policy"] },
    Topic { name: "messages", branches: 29, entries: 2, versioned_calls: 25, paths: &["/messages/"] },
    Topic { name: "troubles", branches: 3, entries: 3, versioned_calls: 0, paths: &["troubles", "planning"] },
    Topic { name: "holds", branches: 0, entries: 0, versioned_calls: 1, paths: &["/holds/", "triggers/windows"] },
    Topic { name: "objects", branches: 1, entries: 4, versioned_calls: 17, paths: &["state/objects/", "model/object/", "api/formats/shell/"] },
    Topic { name: "identity", branches: 1, entries: 0, versioned_calls: 6, paths: &["state/identity/"] },
    Topic { name: "peers", branches: 4, entries: 0, versioned_calls: 13, paths: &["state/peers/", "raft/handle/", "raft/replication/"] },
    Topic { name: "samples", branches: 2, entries: 0, versioned_calls: 17, paths: &["state/samples/", "/collectors/", "/querier/"] },
    Topic { name: "triggers", branches: 4, entries: 1, versioned_calls: 24, paths: &["state/triggers/", "state/incidents/", "decide/watch/"] },
    Topic { name: "runs", branches: 1, entries: 0, versioned_calls: 27, paths: &["state/runs/"] },
    Topic { name: "tasks", branches: 7, entries: 7, versioned_calls: 3, paths: &["state/tasks/", "/executors/", "model/runs/", "raft/command/"] },
    Topic { name: "history", branches: 3, entries: 0, versioned_calls: 0, paths: &["state/history/", "/event_log/"] },
    Topic { name: "backups", branches: 2, entries: 0, versioned_calls: 2, paths: &["/backups/"] },
    Topic { name: "projects", branches: 1, entries: 0, versioned_calls: 3, paths: &["state/projects/"] },
    Topic { name: "API", branches: 6, entries: 0, versioned_calls: 9, paths: &["api/"] },
    Topic { name: "the rest", branches: 4, entries: 0, versioned_calls: 0, paths: &["/"] },
];

/// The code that keeps track of levels, the leaves with the released Rust items, and examples for tests.
const EXEMPT: &[&str] = &[
    "/frozen/",
    "/levels.rs",
    "/versioned_rules.rs",
    "consensus/commit.rs",
    "raft/command/payload.rs",
    "raft/stored/",
    "raft/codec/",
    "snapshot/manifest.rs",
    "/released/",
    "golden",
    "workload",
];

/// Search patterns for calls of functions that test a level or run frozen code.
#[derive(Default)]
struct Calls {
    predicates: Vec<String>,
    frozen_methods: Vec<String>,
}

impl Calls {
    fn learn(&mut self, path: &str, code: &str) {
        let has_frozen_rules =
            path.contains("/frozen/") && !path.contains("old_form") && !path.contains("variable_use");
        let lines: Vec<&str> = code.lines().map(str::trim).collect();
        for pair in lines.windows(2) {
            let Some(name) = pair[0].split_once("fn ").and_then(|(_, rest)| words(rest).next()) else {
                continue;
            };
            if is_predicate(pair[0], pair[1]) {
                self.predicates.extend(if pair[0].contains("&self") {
                    vec![format!(".{name}("), format!("State::{name})")]
                } else {
                    vec![
                        format!("{name}(state)"),
                        format!("{name}(self)"),
                        format!("read({name})"),
                        format!("::{name})"),
                    ]
                });
            } else if has_frozen_rules && pair[0].starts_with("pub") && name.contains('_') {
                // A name of one word could be any other type's method.
                if pair[0].contains("self") || pair[1].ends_with("self,") {
                    self.frozen_methods.push(format!(".{name}("));
                }
            }
        }
    }

    /// The dependent lines of a file, with their numbers.
    fn find_in(&self, code: &str) -> Vec<(usize, Dependence)> {
        let predicates: Vec<&String> = self.predicates.iter().filter(|call| code.contains(*call)).collect();
        let methods: Vec<&String> = self.frozen_methods.iter().filter(|call| code.contains(*call)).collect();
        let has_marks =
            ["level", "frozen", "versioned", "ends_only_on"].iter().any(|mark| code.contains(mark));
        if !has_marks && predicates.is_empty() && methods.is_empty() {
            return Vec::new();
        }
        let mut frozen_names = vec!["frozen"];
        let mut found = Vec::new();
        let mut previous = "";
        for (number, line) in (1..).zip(code.lines().map(str::trim)) {
            let defines_predicate = is_predicate(std::mem::replace(&mut previous, line), line);
            if line.starts_with("//") || defines_predicate {
                continue;
            }
            if words(line).take(3).any(|word| word == "use") {
                let imported = line.split_once("frozen::").map_or("", |(_, names)| names);
                frozen_names
                    .extend(words(imported).filter(|name| {
                        name.starts_with(char::is_lowercase) && !name.starts_with("old_form")
                    }));
            } else if tests_level(line) || predicates.iter().any(|call| line.contains(*call)) {
                found.push((number, Dependence::Branch));
            } else if line.contains("versioned::") {
                found.push((number, Dependence::VersionedCall));
            } else if frozen_names.iter().any(|name| calls(line, name))
                || methods.iter().any(|call| line.contains(*call))
            {
                found.push((number, Dependence::Entry));
            }
        }
        found
    }
}

/// Whether a function only compares the level in the log. Its callers are counted in its place.
fn is_predicate(signature: &str, body: &str) -> bool {
    signature.ends_with("-> bool {") && words(body).nth(1) == Some("level_in_log")
}

fn tests_level(line: &str) -> bool {
    // Watches ask for the level through their environment.
    let marks = ["level_in_log", "check_level(", "versioned_rules!", ".ends_only_on_evidence("];
    let tokens: Vec<&str> = line.split_whitespace().collect();
    let compares = tokens.windows(3).any(|words| {
        let is_constant = words[2].contains("level::") || words[2].starts_with(char::is_uppercase);
        words[0].ends_with("level") && ["<", "<=", ">", ">="].contains(&words[1]) && is_constant
    });
    compares || marks.iter().any(|mark| line.contains(mark))
}

/// Whether a line calls the function `name`, or names a function of the module `name`.
fn calls(line: &str, name: &str) -> bool {
    line.match_indices(name).any(|(at, _)| {
        if line[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_') {
            return false;
        }
        let rest = &line[at + name.len()..];
        rest.starts_with('(')
            || rest.strip_prefix("::").is_some_and(|member| member.starts_with(char::is_lowercase))
    })
}

#[test]
fn the_rules_of_earlier_levels_stay_in_frozen_folders() {
    let mut files = all();
    files.retain(|path, _| !is_test(path));
    let mut calls = Calls::default();
    for (path, text) in &files {
        calls.learn(path, without_tests(text));
    }
    files.retain(|path, _| EXEMPT.iter().all(|part| !path.contains(part)));
    let mut places = BTreeMap::<_, Vec<String>>::new();
    for (path, text) in &files {
        let topic = TOPICS.iter().find(|topic| topic.paths.iter().any(|part| path.contains(part))).unwrap();
        for (line, dependence) in calls.find_in(without_tests(text)) {
            let limit = match dependence {
                Dependence::Branch => topic.branches,
                Dependence::Entry => topic.entries,
                Dependence::VersionedCall => topic.versioned_calls,
            };
            places.entry((topic.name, dependence, limit)).or_default().push(format!("{path}:{line}"));
        }
    }
    let mut excess = String::new();
    for ((topic, dependence, limit), places) in places {
        if places.len() > limit {
            excess += &format!("\n{topic}: {} of {dependence:?}, at most {limit}: {places:?}", places.len());
        }
    }
    assert!(excess.is_empty(), "see \"Change a rule\" in docs/internals/compatibility.md:{excess}");
}

#[test]
fn a_branch_on_a_level_is_counted_under_any_name() {
    let mut calls = Calls::default();
    calls.learn(
        "a/frozen/mod.rs",
        "fn is_new(&self) -> bool {\nself.level_in_log() >= NEW\n}\npub fn old_way(&self) {\n}",
    );
    for (code, expected) in [
        ("if state.level_in_log() < NEW {", Some(Dependence::Branch)),
        ("if level >= level::NEW {", Some(Dependence::Branch)),
        ("if handle.read(State::is_new) {", Some(Dependence::Branch)),
        ("if frozen::flag(state) {", Some(Dependence::Entry)),
        ("use super::frozen::flag;\nif flag(state) {", Some(Dependence::Entry)),
        ("self.old_way();", Some(Dependence::Entry)),
        ("versioned::end_session(self);", Some(Dependence::VersionedCall)),
        ("#[since(level::NEW)]", None),
        ("// See `level_in_log`.", None),
    ] {
        assert_eq!(calls.find_in(code).first().map(|(_, found)| *found), expected, "{code}");
    }
}
