//! Checks rules for the source code that lints don't cover.
#![allow(clippy::unwrap_used)]

#[path = "cluster/manual/anchors.rs"]
mod anchors;
#[path = "tidy/promises.rs"]
mod promises;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The maximum length of a file, so that each file has one subject.
const LINES_MAX: usize = 700;
/// The most source files in a folder, so that it can be taken in at a glance.
const FILES_MAX: usize = 25;
/// In two parts, so that this file does not seem to have a marked test.
const IGNORE: &str = concat!("#[ig", "nore");

fn is_test(path: &str) -> bool {
    path.ends_with("_test.rs") || words(path).any(|word| ["test", "tests", "testing"].contains(&word))
}

fn sources(root: &Path, out: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(root).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        if path.is_dir() {
            if !name.starts_with('.') && name != "target" && name != "node_modules" {
                sources(&path, out);
            }
        } else if name.ends_with(".rs") {
            out.push(path);
        }
    }
}

fn all() -> BTreeMap<String, String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut paths = Vec::new();
    for folder in ["src", "raft", "api", "ui", "tests"] {
        sources(&root.join(folder), &mut paths);
    }
    paths
        .into_iter()
        .map(|path| {
            let text = std::fs::read_to_string(&path).unwrap();
            (path.strip_prefix(root).unwrap().display().to_string(), text)
        })
        .collect()
}

fn offenders(found: impl Fn(&str, &str) -> Option<String>) -> Vec<String> {
    all().iter().filter_map(|(path, text)| found(path, text).map(|why| format!("{path}: {why}"))).collect()
}

#[test]
fn files_stay_small() {
    let long = offenders(|path, text| {
        let lines = text.lines().count();
        (lines > LINES_MAX && !is_test(path))
            .then(|| format!("{lines} lines; at most {LINES_MAX}: is it one idea?"))
    });
    assert!(long.is_empty(), "{long:#?}");
}

#[test]
fn nothing_is_left_undone() {
    let marks = [concat!("to", "do!("), concat!("unimple", "mented!("), concat!("FIX", "ME")];
    let undone =
        offenders(|_, text| marks.iter().find(|mark| text.contains(**mark)).map(|mark| mark.to_string()));
    assert!(undone.is_empty(), "{undone:#?}");
}

/// Why `scripts/test` could not read this mark of a test, which stands above the line `next`.
fn fault_of_mark(mark: &str, next: &str, tools: &[&str]) -> Option<String> {
    let reason = mark.split('"').nth(1).unwrap_or_default();
    let needs = reason.strip_prefix("slow, ").unwrap_or(reason).strip_prefix("needs ");
    let is_known = needs.is_some_and(|needs| needs.split(", ").all(|tool| tools.contains(&tool)));
    if reason != "slow" && !is_known {
        return Some(format!(
            "`{mark}` must say `slow`, `needs TOOL, TOOL` or both; the tools are {tools:?}"
        ));
    }
    function_name(next).is_none().then(|| format!("`{mark}` must be the last line above its function"))
}

fn function_name(line: &str) -> Option<&str> {
    let name = line.trim_start().trim_start_matches("async ").strip_prefix("fn ")?.split('(').next()?;
    name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_').then_some(name)
}

/// No test is silenced: the scripts run those that a plain `cargo test` leaves out.
#[test]
fn an_ignored_test_says_that_it_is_slow_or_which_tools_it_needs() {
    let table = include_str!("../.config/test-tools.txt");
    let tools = table.lines().filter_map(|line| line.strip_prefix("quick ").or(line.strip_prefix("rest ")));
    let tools: Vec<&str> = tools.collect();
    let unreadable = offenders(|_, text| {
        let lines: Vec<&str> = text.lines().map(str::trim).collect();
        let mut marks = lines.windows(2).filter(|pair| pair[0].contains(IGNORE));
        marks.find_map(|pair| fault_of_mark(pair[0], pair[1], &tools))
    });
    assert!(unreadable.is_empty(), "{unreadable:#?}");
}

/// The scripts find a marked test by the name of its function alone.
#[test]
fn tests_of_one_name_have_the_same_mark() {
    let files = all();
    let mut marks = BTreeMap::<&str, BTreeSet<&str>>::new();
    for text in files.values() {
        let lines: Vec<&str> = text.lines().map(str::trim).collect();
        for pair in lines.windows(2) {
            let is_marked = pair[0].starts_with(IGNORE);
            let is_plain = pair[0].starts_with("#[test") || pair[0].starts_with("#[tokio::test");
            if (is_marked || is_plain)
                && let Some(name) = function_name(pair[1])
            {
                marks.entry(name).or_default().insert(if is_marked { pair[0] } else { "no mark" });
            }
        }
    }
    marks.retain(|_, marks| marks.len() > 1);
    assert!(marks.is_empty(), "give these tests names of their own: {marks:#?}");
}

/// Otherwise a plain `cargo test` leaves out its tests, or CI takes it for another project's crate and keeps its build.
#[test]
fn each_of_our_crates_is_a_listed_member_and_has_our_prefix() {
    let members = manifests();
    let workspace = include_str!("../Cargo.toml").split("[workspace.dependencies]").nth(1).unwrap();
    for line in workspace.split("\n[").next().unwrap().lines() {
        let Some((name, rest)) = line.split_once(" = { path = \"") else { continue };
        let folder = rest.split('"').next().unwrap();
        assert!(members.contains_key(folder), "add {folder} to `default-members`");
        assert!(name.starts_with("rscaler-"), "the name {name} must begin with rscaler-");
    }
}

#[test]
fn one_module_each_names_what_has_to_go_through_it() {
    let homes: [(&str, &[&str]); 5] = [
        ("raft_log::", &["raft/replication/engine/store/wal"]),
        ("sled::", &["raft/replication/engine/store/"]),
        ("openraft::", &["raft/replication/engine/consensus/"]),
        // Responses that don't end are counted, and end when the caller loses its rights.
        ("reply::stream(", &["api/server/routes/stream.rs"]),
        ("sse::reply(", &["api/server/routes/stream.rs"]),
    ];
    let strangers = offenders(|path, text| {
        homes.iter().find_map(|(name, homes)| {
            let named = text.lines().any(|line| !line.trim_start().starts_with("//") && line.contains(name));
            let at_home = homes.iter().any(|home| path.starts_with(home)) || path == "tests/tidy.rs";
            (named && !at_home).then(|| format!("names {name} outside {homes:?}"))
        })
    });
    assert!(strangers.is_empty(), "{strangers:#?}");
}

/// The folder of a crate, and those of all our crates that it uses, directly or not.
fn with_dependencies(folder: &str, manifests: &BTreeMap<String, String>) -> BTreeSet<String> {
    let mut folders = BTreeSet::from([folder.to_string()]);
    for line in dependencies(&manifests[folder]).filter(|line| line.starts_with("rscaler-")) {
        let package = format!("name = \"{}\"", line.split(['.', ' ']).next().unwrap());
        let (used, _) = manifests.iter().find(|(_, manifest)| manifest.contains(&package)).unwrap();
        folders.extend(with_dependencies(used, manifests));
    }
    folders
}

fn without_tests(text: &str) -> &str {
    text.split("#[cfg(test)]\nmod tests {").next().unwrap()
}

#[test]
fn apply_reads_no_clock_and_no_unordered_map() {
    let banned = [
        "SystemTime",
        "Instant::now",
        "HashMap",
        "HashSet",
        "rand::",
        "std::env",
        "std::fs",
        "random(",
        "random::<",
        "random_token(",
        "varied_pause(",
        "durable::",
        "memory::",
        "text::read",
    ];
    let allowed: [(&str, &[&str]); 7] = [
        // These maps are only for lookups. Nothing iterates over them.
        ("raft/series/dictionary.rs", &["HashMap"]),
        // Proposers make keys and tokens. The state has no keyring.
        ("raft/model/secrets/", &["rand::", "random(", "random::<", "random_token("]),
        // The other files may not call these.
        ("raft/util/backoff.rs", &["rand::", "random::<", "varied_pause("]),
        ("raft/util/durable.rs", &["std::fs"]),
        ("raft/util/memory.rs", &["std::fs"]),
        ("raft/util/text.rs", &["std::fs"]),
        // It is compiled only for tests.
        ("raft/codec/golden.rs", &["std::env", "std::fs"]),
    ];
    let crates = with_dependencies("raft/state", &manifests());
    assert!(crates.contains("raft/series"), "the state machine has moved");
    let impure = offenders(|path, text| {
        let is_pure = crates.iter().any(|folder| Path::new(path).starts_with(folder));
        let is_product = !is_test(path) && !path.ends_with("/fuzz.rs");
        let is_allowed =
            |word| allowed.iter().any(|(place, words)| path.starts_with(place) && words.contains(word));
        let is_named = |word| is_pure && is_product && without_tests(text).contains(word);
        banned
            .iter()
            .find(|word| is_named(**word) && !is_allowed(*word))
            .map(|word| format!("names `{word}`"))
    });
    assert!(impure.is_empty(), "{impure:#?}");
}

/// A peer does no work below the previous release's level, so a branch for an older level would be dead code.
#[test]
fn only_the_replicated_core_and_readers_of_stored_data_know_an_older_feature_level() {
    let core =
        ["raft/command/", "raft/decide/", "raft/model/", "raft/series/", "raft/state/", "raft/stored/"];
    let gate = [
        "raft/replication/engine/consensus/commit.rs",
        "src/program/server/gate.rs",
        "src/scheduler/levels.rs",
    ];
    // The second accepts the actions that 0.1.0 has stored, if they are applied again.
    let readers = ["raft/replication/peer/legacy/", "api/types/objects/action/mod.rs"];
    let newest = format!(" = {};", rscaler_model::level::FEATURE_LEVEL);
    let constants =
        include_str!("../raft/model/level/mod.rs").lines().filter(|line| !line.ends_with(&newest));
    let older: BTreeSet<&str> =
        constants.filter_map(|line| Some(line.split_once(": u16")?.0.rsplit_once(' ')?.1)).collect();
    assert!(older.contains("PREVIOUS_RELEASE"), "{older:?}");
    let strangers = offenders(|path, text| {
        if is_test(path) || core.iter().chain(&gate).chain(&readers).any(|home| path.starts_with(home)) {
            return None;
        }
        let statements = without_tests(text).split(';');
        let about_levels = statements.filter(|statement| statement.contains("level::"));
        for statement in about_levels {
            let mut names = statement.split(|c: char| !c.is_alphanumeric() && c != '_');
            if let Some(name) = names.find(|name| older.contains(name)) {
                return Some(format!("names the level {name}"));
            }
        }
        None
    });
    assert!(strangers.is_empty(), "{strangers:#?}");
}

#[test]
fn folders_stay_small() {
    let mut counts = BTreeMap::<&Path, usize>::new();
    let files = all();
    for path in files.keys() {
        *counts.entry(Path::new(path).parent().unwrap()).or_default() += 1;
    }
    counts.retain(|_, count| *count > FILES_MAX);
    assert!(counts.is_empty(), "more than {FILES_MAX} files; group them by topic: {counts:?}");
}

#[test]
fn comments_name_files_that_exist() {
    let files = all();
    let exists = |name: &str| files.keys().any(|path| format!("/{path}").ends_with(&format!("/{name}")));
    let stale = offenders(|_, text| {
        let comments = text.lines().filter(|line| line.trim_start().starts_with("//"));
        let mut named = comments.flat_map(|line| line.split('`').skip(1).step_by(2));
        named.find(|name| name.ends_with(".rs") && !exists(name)).map(|name| format!("names {name}"))
    });
    assert!(stale.is_empty(), "{stale:#?}");
}

/// The manifest of each crate of the workspace but the program's, by its folder.
fn manifests() -> BTreeMap<String, String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let read = |folder: &str| std::fs::read_to_string(root.join(folder).join("Cargo.toml")).unwrap();
    let workspace = read(".");
    let lists = workspace.split("members = [").skip(1).map(|rest| rest.split(']').next().unwrap());
    let folders = lists.flat_map(|list| list.split('"').skip(1).step_by(2)).filter(|folder| *folder != ".");
    folders.map(|folder| (folder.to_string(), read(folder))).collect()
}

/// The lines of a manifest's `[dependencies]`.
fn dependencies(manifest: &str) -> impl Iterator<Item = &str> {
    manifest.lines().skip_while(|line| *line != "[dependencies]").skip(1).take_while(|line| !line.is_empty())
}

#[test]
fn one_crate_each_knows_what_has_to_go_through_it() {
    let manifests = manifests();
    for (library, home) in [
        ("aws-", "src/ec2"),
        ("bincode", "raft/codec"),
        ("openraft", "raft/replication"),
        ("sled", "raft/replication"),
    ] {
        let uses = |manifest: &str| dependencies(manifest).any(|line| line.starts_with(library));
        let users: Vec<&str> =
            manifests.iter().filter(|(_, manifest)| uses(manifest)).map(|(folder, _)| &**folder).collect();
        assert_eq!(users, [home], "{library}");
    }
}

/// Otherwise each edit of the state machine would compile them again.
#[test]
fn the_client_and_the_command_line_do_not_depend_on_the_state_machine() {
    for folder in ["api/client", "src/cli"] {
        let used = with_dependencies(folder, &manifests());
        assert!(used.contains("api/types") && !used.contains("raft/state"), "{folder}: {used:?}");
    }
}

#[test]
fn the_planners_and_the_state_machine_do_not_depend_on_each_other() {
    assert!(!with_dependencies("api/planning/planners", &manifests()).contains("raft/state"));
    assert!(!with_dependencies("raft/state", &manifests()).contains("api/planning/planners"));
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

/// The names that follow `prefix` in paths: `a` in `super::a::B`, and both `a` and `B` in `super::{a, B}`.
fn names_after<'a>(code: &'a str, prefix: &str) -> Vec<&'a str> {
    let lists = code.split(prefix).skip(1).flat_map(|after| match after.strip_prefix('{') {
        Some(list) => list.split('}').next().unwrap().split(',').collect(),
        None => vec![after],
    });
    lists.filter_map(|path| words(path).next()).collect()
}

/// Which modules of a folder use which others, directly or through a `pub use` of its `mod.rs`. Tests don't count.
fn imports(files: &BTreeMap<String, String>, folder: &str) -> BTreeSet<(String, String)> {
    let exports = files
        .get(&format!("{folder}mod.rs"))
        .unwrap_or_else(|| &files[&format!("{folder}lib.rs")])
        .split("pub use ")
        .skip(1);
    let exports: Vec<Vec<&str>> =
        exports.map(|rest| words(rest.split(';').next().unwrap()).collect()).collect();
    let absolute = match folder.strip_prefix("raft/replication/") {
        Some(inner) => format!("crate::{}", inner.replace('/', "::")),
        None => "crate::".to_string(),
    };
    let mut found = BTreeSet::new();
    for (path, text) in files {
        let Some(place) = path.strip_prefix(folder).filter(|place| !is_test(place)) else { continue };
        let module = words(place).next().unwrap();
        let code = without_tests(text);
        let code: String = code.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
        let relative = "super::".repeat(place.trim_end_matches("/mod.rs").split('/').count());
        for name in [names_after(&code, &relative), names_after(&code, &absolute)].concat() {
            let used = exports.iter().find(|export| export.contains(&name)).map_or(name, |export| export[0]);
            if used != module {
                found.insert((module.to_string(), used.to_string()));
            }
        }
    }
    found
}

#[test]
fn the_modules_of_large_crates_form_no_cycle() {
    let files = all();
    for folder in [
        "raft/replication/",
        "raft/replication/engine/",
        "raft/replication/engine/consensus/",
        "raft/replication/engine/store/",
        "src/ssh/",
        "api/server/",
    ] {
        let mut left = imports(&files, folder);
        assert!(!left.is_empty(), "no imports were found in {folder}");
        // An import can only be part of a cycle if another one leads to it and another one continues it.
        loop {
            let (users, used): (BTreeSet<_>, BTreeSet<_>) = left.iter().cloned().unzip();
            let before = left.len();
            left.retain(|(from, to)| used.contains(from) && users.contains(to));
            if left.len() == before {
                break;
            }
        }
        assert!(left.is_empty(), "{folder} has a cycle; move what these modules share below them: {left:?}");
    }
}

/// The code before a text that is searched for or compared with.
const SEARCHES: [&str; 10] = [
    ".contains(",
    ".starts_with(",
    ".ends_with(",
    ".strip_prefix(",
    ".strip_suffix(",
    "split_once(",
    "_matches(",
    ".replace(",
    "== ",
    "!= ",
];

/// The string at the start of `code`, if it has several words.
fn leading_phrase(code: &str) -> Option<&str> {
    let text = code.trim_start().strip_prefix('"')?.split('"').next()?;
    let is_phrase = text.as_bytes().windows(3).any(|bytes| matches!(bytes, [b'a'..=b'z', b' ', b'a'..=b'z']));
    is_phrase.then_some(text)
}

/// The name of the constant at the start of `code`, if a file in the folder of `path` defines it as a phrase.
fn leading_constant<'a>(code: &'a str, path: &str, files: &BTreeMap<String, String>) -> Option<&'a str> {
    let name = code.split([')', ' ', ',', ';']).next()?.rsplit("::").next()?;
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_uppercase() || c == '_') {
        return None;
    }
    let definition = format!("const {name}: &str =");
    let mut neighbours =
        files.iter().filter(|(other, _)| Path::new(other).parent() == Path::new(path).parent());
    neighbours.find_map(|(_, text)| leading_phrase(text.split_once(&definition)?.1)).map(|_| name)
}

/// The phrases that these files both write and search for, each after the file that searches. The output of other programs is
/// only searched, so it does not count.
fn own_phrases_searched(files: &BTreeMap<String, String>) -> Vec<(&str, &str)> {
    let mut searched = Vec::new();
    let mut written = String::new();
    for (path, text) in files {
        for line in without_tests(text).lines().filter(|line| !line.trim_start().starts_with("//")) {
            let before = searched.len();
            for rest in SEARCHES.iter().flat_map(|search| line.split(search).skip(1)) {
                let rest = rest.trim_start_matches("Some(");
                let phrase = leading_phrase(rest).or_else(|| leading_constant(rest, path, files));
                searched.extend(phrase.map(|phrase| (path.as_str(), phrase)));
            }
            if searched.len() == before && !line.contains("const ") {
                written.push_str(line);
            }
        }
    }
    searched.retain(|(_, phrase)| written.contains(phrase));
    searched
}

#[test]
fn no_code_decides_by_our_own_sentences() {
    let allowed = [
        // These are markers in stored scripts and files.
        ("api/documents/packs/follow/copies.rs", "EXPLANATION"),
        ("api/documents/packs/follow/mod.rs", "FIRST_LINE"),
        ("raft/model/audit.rs", " bytes with SHA-256 "),
        // These are the words of cron, of serde and of Prometheus.
        ("api/types/cron/spelling.rs", "WEEKDAYS"),
        ("api/types/documents/read.rs", "one of "),
        ("api/types/problem.rs", "invalid parameter \\"),
    ];
    let mut files = all();
    files.retain(|path, _| !is_test(path));
    let mut found = own_phrases_searched(&files);
    // These folders read what earlier releases have written.
    found.retain(|(path, _)| {
        !words(path).any(|word| ["frozen", "old_alerts", "old_wording", "released"].contains(&word))
    });
    // This module has each writer beside its reader, and tests both against the released text.
    found.retain(|(path, _)| *path != "raft/util/encodings.rs");
    found.retain(|place| !allowed.contains(place));
    assert!(found.is_empty(), "use an enum or a field, and write the sentence from it: {found:#?}");
}

#[test]
fn a_search_counts_only_if_we_also_write_the_phrase() {
    let code = r#"
        const BUSY: &str = "it is busy";
        fail(BUSY, format!("{host} is gone"));
        why.ends_with("is gone") || why == Some(BUSY) || stderr.contains("Permission denied")
    "#;
    let files = BTreeMap::from([("src/a".to_string(), code.to_string())]);
    assert_eq!(own_phrases_searched(&files), [("src/a", "is gone"), ("src/a", "BUSY")]);
}
