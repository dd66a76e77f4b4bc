//! Checks rules for the source code that lints don't cover.
#![allow(clippy::unwrap_used, missing_docs)]

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The maximum length of a file, so that each file has one subject.
const LINES_MAX: usize = 700;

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
        let tests = path.contains("test") || path.starts_with("tests/");
        (lines > LINES_MAX && !tests).then(|| format!("{lines} lines; at most {LINES_MAX}: is it one idea?"))
    });
    assert!(long.is_empty(), "{long:#?}");
}

#[test]
fn nothing_is_left_undone() {
    let marks = [
        concat!("to", "do!("),
        concat!("unimple", "mented!("),
        concat!("#[ig", "nore"),
        concat!("FIX", "ME"),
    ];
    let undone =
        offenders(|_, text| marks.iter().find(|mark| text.contains(**mark)).map(|mark| mark.to_string()));
    assert!(undone.is_empty(), "{undone:#?}");
}

#[test]
fn one_module_each_names_what_has_to_go_through_it() {
    let homes: [(&str, &[&str]); 6] = [
        ("bincode::", &["raft/src/codec.rs"]),
        ("raft_log::", &["raft/src/engine/store/wal"]),
        ("sled::", &["raft/src/engine/store/"]),
        ("openraft::", &["raft/src/engine/consensus/", "raft/src/testing/golden/consensus.rs"]),
        // Responses that don't end are counted, and end when the caller loses its rights.
        ("reply::stream(", &["api/src/routes/stream.rs"]),
        ("sse::reply(", &["api/src/routes/stream.rs"]),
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

#[test]
fn apply_reads_no_clock_and_no_unordered_map() {
    let banned = ["SystemTime", "Instant::now", "HashMap", "HashSet", "rand::", "std::env"];
    let impure = offenders(|path, text| {
        let pure =
            ["state", "decide"].iter().any(|part| path.starts_with(&format!("raft/src/domain/{part}/")));
        let code = text.split("#[cfg(test)]").next().unwrap_or_default();
        (pure && !path.contains("test"))
            .then(|| banned.iter().find(|word| code.contains(**word)))
            .flatten()
            .map(|word| format!("names `{word}`"))
    });
    assert!(impure.is_empty(), "{impure:#?}");
}

#[test]
fn arrows_between_packages_point_one_way() {
    let wrong = offenders(|path, text| {
        let banned: &[&str] = match path.split('/').next().unwrap() {
            "raft" => &["rscaler_api", "rscaler_ui", "warp::", "russh"],
            "api" => &["use rscaler::", "russh"],
            "ui" => &["rscaler_api", "rscaler_raft"],
            _ => &[],
        };
        banned.iter().find(|name| text.contains(**name)).map(|name| format!("reaches for `{name}`"))
    });
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The modules of `raft/src`, from the lowest to the highest. A module may only use those before it. So a new decision can be
/// added without reading the engine, and the engine can be read without the code that uses it.
const RAFT_MODULES: [&str; 25] = [
    "backoff",
    "codec",
    "planted",
    "work",
    "series",
    "level",
    "model",
    "decide",
    "command",
    "payload",
    "limits",
    "secrets",
    "state",
    "shared_state",
    "engine",
    "durable",
    "priority",
    "wakeups",
    "identity",
    "network",
    "store",
    "consensus",
    "backup",
    "handle",
    "peer",
];

#[test]
fn modules_of_the_control_plane_know_only_those_below_them() {
    let level = |name: &str| RAFT_MODULES.iter().position(|module| *module == name);
    let wrong = offenders(|path, text| {
        let place = path.strip_prefix("raft/src/")?;
        let place = ["domain/", "engine/"].iter().find_map(|half| place.strip_prefix(half)).unwrap_or(place);
        let module = place.split(['/', '.']).next().unwrap();
        if path.contains("test") || ["lib", "mod"].contains(&module) {
            return None;
        }
        let Some(own) = level(module) else { return Some("is missing in RAFT_MODULES".to_string()) };
        let code = text.split("#[cfg(test)]\nmod tests").next().unwrap();
        let code: Vec<&str> = code.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
        let code = code.join("\n");
        let named = code.split("crate::").skip(1).flat_map(|after| match after.strip_prefix('{') {
            Some(list) => list.split('}').next().unwrap().split(',').map(str::trim).collect(),
            None => vec![after],
        });
        let names = named.map(|path| path.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap());
        let above: Vec<&str> = names.filter(|name| level(name) > Some(own)).collect();
        (!above.is_empty()).then(|| format!("names {above:?}, which stand above it"))
    });
    assert!(wrong.is_empty(), "{wrong:#?}");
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
    let exports = files[&format!("{folder}mod.rs")].split("pub use ").skip(1);
    let exports: Vec<Vec<&str>> =
        exports.map(|rest| words(rest.split(';').next().unwrap()).collect()).collect();
    let absolute = format!("crate::{}::", words(folder).last().unwrap());
    let mut found = BTreeSet::new();
    for (path, text) in files {
        let Some(place) = path.strip_prefix(folder).filter(|place| !place.contains("test")) else { continue };
        let module = words(place).next().unwrap();
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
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
fn modules_around_a_shared_struct_form_no_cycle() {
    let files = all();
    for folder in ["raft/src/engine/consensus/", "raft/src/engine/store/", "src/ssh/"] {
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
