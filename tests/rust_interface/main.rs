//! Holds the Rust source against each release: its public items, and its stored types.
#![allow(clippy::unwrap_used)]

mod paths;
mod programs;
mod signatures;
mod stored_types;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use programs::support;
use regex::Regex;
use signatures::Leaf;

const RELEASES: &str = "tests/fixtures/releases";

fn releases() -> impl Iterator<Item = PathBuf> {
    fs::read_dir(RELEASES).unwrap().map(|entry| entry.unwrap().path())
}

/// Writes a file of the release that `RECORD_RELEASE` names, if it is set.
fn record(file: &str, lines: &BTreeSet<String>) {
    let Ok(release) = std::env::var("RECORD_RELEASE") else { return };
    let folder = Path::new(RELEASES).join(release);
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join(file), lines.iter().map(|line| format!("{line}\n")).collect::<String>()).unwrap();
}

fn read_sources(folder: &Path, files: &mut Vec<syn::File>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let stem = path.file_stem().unwrap().to_str().unwrap();
        let left_out = ["released", "testing", "test", "tests", "fuzz", "golden", "workload"];
        if left_out.contains(&stem) {
            continue;
        } else if path.is_dir() {
            read_sources(&path, files);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(parse(&path));
        }
    }
}

fn parse(path: &Path) -> syn::File {
    syn::parse_file(&fs::read_to_string(path).unwrap()).unwrap()
}

/// The files at these paths, which have blanks between them. That of a file lacks its extension.
fn sources(paths: &str) -> Vec<syn::File> {
    let mut files = Vec::new();
    for path in paths.split(' ').map(Path::new) {
        if path.is_dir() {
            read_sources(path, &mut files);
        } else {
            files.push(parse(&path.with_extension("rs")));
        }
    }
    files
}

/// The lines of a release's file, without its comments.
fn listed(file: &Path) -> Vec<String> {
    let text = fs::read_to_string(file).unwrap_or_default();
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_string).collect()
}

/// For each crate, after those that it uses: its folder in the lists of releases, its sources today, and those in the leaf.
const CRATES: [(&str, &str, &str); 14] = [
    ("raft/util", "raft/util", "raft/released/util"),
    ("raft/codec", "raft/codec", "raft/released/codec"),
    ("raft/series", "raft/series", "raft/released/series"),
    ("raft/model", "raft/model", "raft/released/model"),
    ("raft/command", "raft/command", "raft/released/command"),
    ("raft/decide", "raft/decide", "raft/released/decide"),
    ("raft/state", "raft/state", "raft/released/state"),
    ("raft/handle", "raft/handle raft/command/submit_error", "raft/released/handle"),
    ("raft/src", "raft/replication", "raft/released/replication raft/released/lib"),
    ("api/archive", "api/archive", "api/released/project_archive"),
    ("api/types", "api/types", "api/released/types"),
    ("api/documents", "api/documents", "api/released/documents"),
    ("api/client", "api/client", "api/released/client"),
    ("api/src", "api/server", "api/released/context api/released/lib"),
];

/// A line for each thing that `rscaler-raft` and `rscaler-api` offer, with the folder of its crate.
fn interface() -> BTreeSet<String> {
    let leaves = CRATES.map(|(_, _, leaf)| Leaf::new(&sources(leaf)));
    let mut lines = BTreeSet::new();
    for (position, (name, folder, _)) in CRATES.into_iter().enumerate() {
        let below = Vec::from_iter(&leaves[..position]);
        let found = signatures::of(&sources(folder), &leaves[position], &below, name.ends_with("/src"));
        lines.extend(found.iter().map(|line| format!("{name}: {line}")));
    }
    lines
}

#[test]
fn todays_rust_items_are_what_each_release_offered() {
    let today = interface();
    let mut lost = BTreeSet::from_iter(releases().flat_map(|release| listed(&release.join("rust.txt"))));
    assert!(!lost.is_empty(), "no release has a list of its Rust items");
    lost.retain(|line| !today.contains(line));
    let mut needless = Vec::new();
    for exception in listed(Path::new("tests/rust_interface/exceptions.txt")) {
        let pattern = Regex::new(&format!("^{exception}")).unwrap();
        if lost.extract_if(.., |line| pattern.is_match(line)).count() == 0 {
            needless.push(exception);
        }
    }
    assert!(lost.is_empty(), "a release offered these; see docs/internals/compatibility.md: {lost:#?}");
    assert!(needless.is_empty(), "needless exceptions: {needless:#?}");
}

/// A further variant would break a program that matches them all. The enum must be copied into its leaf first.
#[test]
fn no_released_enum_has_got_another_variant() {
    let variant = Regex::new(r"^(\S+ \w+)::[A-Z][a-z0-9]\w*( \{|\(|;)").unwrap();
    let offered = fs::read_to_string(Path::new(RELEASES).join("0aef95c/rust.txt")).unwrap();
    let offered = BTreeSet::from_iter(offered.lines());
    let enums =
        BTreeSet::from_iter(offered.iter().filter_map(|line| Some(variant.captures(line)?[1].to_string())));
    assert!(enums.contains("raft/model: Target"), "{enums:?}");
    let mut added = interface();
    added.retain(|line| {
        variant.captures(line).is_some_and(|it| enums.contains(&it[1])) && !offered.contains(&**line)
    });
    assert!(added.is_empty(), "see docs/internals/compatibility.md: {added:#?}");
}

#[test]
fn a_change_is_found_if_it_breaks_a_program() {
    let source =
        "#[derive(Clone)] pub struct S { pub a: u8 } pub enum E { A { b: u8 } } pub trait T { fn t(); }
        #[non_exhaustive] pub struct N { pub n: u8 } impl From<u8> for S {}
        impl S { pub async fn f(&self, x: u16) -> u32 {} fn private() {} }";
    let lines =
        |source: &str| signatures::of(&[syn::parse_file(source).unwrap()], &Leaf::default(), &[], true);
    for (old, new, breaks) in [
        ("pub a: u8", "pub a: u8, pub more: u8", true),
        ("pub a: u8", "pub a: u8, hidden: u8", true),
        ("pub n: u8", "pub n: u16", true),
        ("b: u8", "b: u8, more: u8", true),
        ("Clone", "Debug", true),
        ("impl From<u8> for S {}", "", true),
        ("x: u16", "x: u64", true),
        ("fn t();", "fn t(); fn more();", true),
        ("fn t();", "fn t(); fn more() {}", false),
        ("pub n: u8", "pub n: u8, pub more: u8", false),
        ("fn private() {}", "", false),
        (
            "async fn f(&self, x: u16) -> u32",
            "fn f<'a>(&'a self, y: u16) -> futures::BoxFuture<'a, u32>",
            false,
        ),
    ] {
        assert_eq!(!lines(source).is_subset(&lines(&source.replace(old, new))), breaks, "{old} => {new}");
    }
}

#[test]
fn a_copy_keeps_a_struct_but_not_the_items_that_take_the_grown_one() {
    let lines = |source: &str, leaf: &str| {
        let [source, leaf] = [source, leaf].map(|code| [syn::parse_file(code).unwrap()]);
        signatures::of(&source, &Leaf::new(&leaf), &[], false)
    };
    let others = "pub fn f(s: S) {} pub fn unlisted() {} pub struct W { w: u8 }
        impl W { pub fn count(&self) -> u8 {} pub fn get(&self) -> S {} }";
    let released = lines(&format!("pub struct S {{ pub a: u8 }} {others}"), "pub use rscaler_x::{S, W, f};");
    let today = lines(
        &format!("pub struct S {{ pub a: u8, pub b: u8 }} {others}"),
        "pub use rscaler_x::f; pub struct S { pub a: u8 } pub struct W(x::W); wraps!(W: x::W);",
    );
    assert_eq!(released.difference(&today).collect::<Vec<_>>(), ["W::get(&W) -> S", "f(S) -> ()"]);
}
