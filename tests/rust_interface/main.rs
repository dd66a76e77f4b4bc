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

/// A line for each thing that `rscaler-raft` and `rscaler-api` offer, with the folder of its crate.
fn interface() -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    let mut add = |folder: String, list: Option<syn::File>| {
        let mut files = Vec::new();
        read_sources(Path::new(&folder), &mut files);
        lines.extend(signatures::of(files, list).iter().map(|line| format!("{folder}: {line}")));
    };
    for (top, main) in [("raft", "replication"), ("api", "server")] {
        add(format!("{top}/{main}"), None);
        for entry in fs::read_dir(format!("{top}/released")).unwrap() {
            let list = entry.unwrap().path();
            let name = list.file_stem().unwrap().to_str().unwrap();
            if name != "mod" {
                add(format!("{top}/{name}"), Some(parse(&list)));
            }
        }
    }
    lines
}

#[test]
fn todays_rust_items_are_what_each_release_offered() {
    let today = interface();
    record("rust.txt", &today);
    let mut compared = 0;
    for release in releases() {
        let read = |name| fs::read_to_string(release.join(name)).unwrap_or_default();
        let offered = read("rust.txt");
        let exceptions = read("rust-exceptions.txt");
        let exceptions: Vec<_> =
            exceptions.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
        let mut lost: Vec<_> = offered.lines().filter(|line| !today.contains(*line)).collect();
        for exception in exceptions {
            assert!(lost.iter().any(|line| line.starts_with(exception)), "needless exception: {exception}");
            lost.retain(|line| !line.starts_with(exception));
        }
        assert!(
            lost.is_empty(),
            "{release:?} offered these; see docs/compatibility.md:\n{}",
            lost.join("\n")
        );
        compared += offered.lines().count();
    }
    assert!(compared > 0, "no release has a list of its Rust items");
}

#[test]
fn a_change_is_found_if_it_breaks_a_program() {
    let source =
        "#[derive(Clone)] pub struct S { pub a: u8 } pub enum E { A { b: u8 } } pub trait T { fn t(); }
        #[non_exhaustive] pub struct N { pub n: u8 } impl From<u8> for S {}
        impl S { pub async fn f(&self, x: u16) -> u32 {} fn private() {} }";
    let lines = |source: &str| signatures::of(vec![syn::parse_file(source).unwrap()], None);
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
    let lines =
        |source, list| signatures::of(vec![syn::parse_file(source).unwrap()], syn::parse_file(list).ok());
    let released =
        lines("pub struct S { pub a: u8 } pub fn f(s: S) {} pub fn unlisted() {}", "pub use x::{S, f};");
    let today = lines(
        "pub struct S { pub a: u8, pub b: u8 } pub fn f(s: S) {}",
        "pub use x::f; pub struct S { pub a: u8 }",
    );
    assert_eq!(released.difference(&today).collect::<Vec<_>>(), ["f(S) -> ()"]);
}
