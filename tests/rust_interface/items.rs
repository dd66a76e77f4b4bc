//! The leaves offer all that a release has offered, and nothing more.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use regex::Regex;

use crate::modules::Crates;
use crate::{listed, parse, reachable, record, releases};

type Lines = BTreeSet<String>;

fn interface() -> Lines {
    let mut crates = Crates::default();
    for layer in ["raft", "api"] {
        for folder in crate_folders(Path::new(layer)) {
            let name = folder.file_name().unwrap().to_str().unwrap();
            let name = format!("rscaler_{}", name.replace("released", layer).replace('-', "_"));
            crates.add_crate(&name, parse(&folder.join("lib.rs")), &folder);
        }
    }
    reachable::lines(&crates, &["rscaler_raft", "rscaler_api"])
}

/// The folders of the crates in a layer, and in its groups of crates.
fn crate_folders(parent: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(parent).unwrap() {
        let folder = entry.unwrap().path();
        if folder.join("lib.rs").exists() {
            found.push(folder);
        } else if folder.is_dir() {
            found.extend(crate_folders(&folder));
        }
    }
    found
}

/// A line without its place and its marks.
fn bare(line: &str) -> String {
    line.split_once(": ").unwrap().1.replace('~', "")
}

/// The lists before 0.3.0 begin each line with a folder, and have no marks.
fn has_path(line: &str) -> bool {
    line.starts_with("rscaler_")
}

fn lost(released: &Lines, today: &Lines) -> Lines {
    let bare_today = Lines::from_iter(today.iter().map(|line| bare(line)));
    let missing = released.difference(today);
    missing.filter(|line| has_path(line) || !bare_today.contains(&bare(line))).cloned().collect()
}

/// A type without a name may gain fields and traits. If a type has lost its name to a copy, its methods are not new.
fn added(released: &Lines, today: &Lines) -> Lines {
    let may_grow = Regex::new(r"^\S+ ~\w+(\.| = )|~.* is | is .*~").unwrap();
    let known = Lines::from_iter(released.iter().filter(|line| has_path(line)).map(|line| bare(line)));
    let new = today.difference(released).filter(|line| !may_grow.is_match(line));
    new.filter(|line| !(line.contains('~') && known.contains(&bare(line)))).cloned().collect()
}

#[test]
fn todays_rust_items_are_what_the_releases_offered() {
    let today = interface();
    record("rust.txt", &today);
    let released = Lines::from_iter(releases().flat_map(|release| listed(&release.join("rust.txt"))));
    let mut lost = lost(&released, &today);
    let mut added = added(&released, &today);
    let mut needless = Vec::new();
    for exception in listed(Path::new("tests/rust_interface/exceptions.txt")) {
        let pattern = Regex::new(&format!("^{exception}")).unwrap();
        let before = lost.len() + added.len();
        lost.retain(|line| !pattern.is_match(line));
        added.retain(|line| !pattern.is_match(line));
        if lost.len() + added.len() == before {
            needless.push(exception);
        }
    }
    assert!(
        lost.is_empty() && added.is_empty(),
        "see docs/internals/compatibility.md\nlost: {lost:#?}\nadded: {added:#?}"
    );
    assert!(needless.is_empty(), "needless exceptions: {needless:#?}");
}

#[test]
fn each_release_since_the_third_lists_its_items_and_stored_types() {
    for release in releases().filter(|release| !release.ends_with("a0cde41") && !release.ends_with("5917102"))
    {
        for file in ["rust.txt", "stored.txt"] {
            assert!(!listed(&release.join(file)).is_empty(), "{release:?} lacks {file}");
        }
    }
}

/// A leaf, and the crate behind it.
const EXAMPLE: &str = "
    use rscaler_x as current;
    pub use rscaler_x::{Color, Engine, Open, Point, draw, whole, globbed::*};
    pub struct State(current::State);
    wraps!(State: current::State);
    ---
    #[derive(Clone)] pub struct Point { pub x: u8 }
    impl From<u8> for Point {}
    impl Point { pub async fn norm(&self, scale: u16) -> u32 {} fn private() {} }
    #[non_exhaustive] pub struct Open { pub n: u8 }
    pub enum Color { Gray { level: u8 } }
    pub trait Engine { fn start(); }
    mod draw { pub fn draw(point: crate::Point) {} }
    pub use draw::draw;
    pub mod whole { pub fn one() {} }
    pub mod globbed { pub fn two() {} }
    pub struct State { rows: u8 }
    pub mod topic {
        use super::*;
        impl State { pub fn incident(&self) -> Incident {} pub fn origin(&self) -> Point {} }
        pub struct Incident { pub id: u64, pub end: Option<Ending> }
        pub enum Ending { Closed }
        impl Ending { pub fn is_good(&self) -> bool {} pub fn parse() {} }
        pub fn query(state: &State) {}
    }";

fn lines_of(example: &str) -> Lines {
    let mut crates = Crates::default();
    for (name, source) in ["rscaler_leaf", "rscaler_x"].into_iter().zip(example.split("---")) {
        crates.add_crate(name, syn::parse_file(source).unwrap(), Path::new(""));
    }
    reachable::lines(&crates, &["rscaler_leaf"])
}

#[test]
fn a_change_is_found_if_it_breaks_a_program_or_offers_more() {
    let released = lines_of(EXAMPLE);
    for (old, new, expected) in [
        ("pub x: u8", "pub x: u8, pub y: u8", "breaks"),
        ("pub x: u8", "pub x: u8, hidden: u8", "breaks"),
        ("pub n: u8", "pub n: u16", "breaks"),
        ("level: u8", "level: u8, alpha: u8", "breaks"),
        ("Clone", "Debug", "breaks"),
        ("impl From<u8> for Point {}", "", "breaks"),
        ("scale: u16", "scale: u64", "breaks"),
        ("fn start();", "fn start(); fn stop();", "breaks"),
        ("globbed::*", "globbed", "breaks"),
        ("pub fn incident", "pub(crate) fn incident", "breaks"),
        ("pub fn incident", "#[doc(hidden)] pub fn incident", "breaks"),
        ("pub id: u64,", "", "breaks"),
        ("is_good", "is_fine", "breaks"),
        ("Gray", "Red, Gray", "adds"),
        ("Clone", "Clone, Debug", "adds"),
        ("fn start();", "fn start(); fn stop() {}", "adds"),
        ("pub n: u8", "pub n: u8, pub more: u8", "adds"),
        ("fn private", "pub fn private", "adds"),
        ("whole,", "whole, topic::query,", "adds"),
        ("fn one() {}", "fn one() {} pub const MORE: u8 = 1;", "adds"),
        ("fn two() {}", "fn two() {} pub fn more() {}", "adds"),
        ("impl State {", "impl State { pub fn more(&self) {}", "adds"),
        ("impl Ending {", "impl Ending { pub fn more(&self) {}", "adds"),
        ("pub id: u64,", "pub id: u64, pub more: u8,", "passes"),
        ("Closed", "Closed, Removed", "passes"),
        ("pub fn parse() {}", "", "passes"),
        ("fn private() {}", "", "passes"),
        ("fn query", "fn draw", "passes"),
        ("pub enum Ending", "pub struct New; impl From<New> for Point {} pub enum Ending", "passes"),
        (
            "async fn norm(&self, scale: u16) -> u32",
            "fn norm<'a>(&'a self, factor: u16) -> futures::BoxFuture<'a, u32>",
            "passes",
        ),
    ] {
        assert!(EXAMPLE.contains(old), "{old}");
        let today = lines_of(&EXAMPLE.replace(old, new));
        let verdict = match (lost(&released, &today).len(), added(&released, &today).len()) {
            (0, 0) => "passes",
            (0, _) => "adds",
            _ => "breaks",
        };
        assert_eq!(verdict, expected, "{old} => {new}");
    }
}

#[test]
fn a_copy_keeps_a_struct_but_not_the_items_that_name_the_grown_one() {
    let released = lines_of(EXAMPLE);
    let copy = "#[derive(Clone)] pub struct Point { pub x: u8 }
        impl From<u8> for Point {}
        impl Point { pub async fn norm(&self, scale: u16) -> u32 {} }";
    let grown = EXAMPLE.replace("Point, ", "").replace("pub x: u8", "pub x: u8, pub y: u8");
    let today = lines_of(&format!("{copy} {grown}"));
    assert_eq!(added(&released, &today), Lines::new());
    assert_eq!(
        Vec::from_iter(lost(&released, &today)),
        [
            "rscaler_leaf: State::origin(&State) -> Point",
            "rscaler_leaf: draw(Point) -> ()",
            "rscaler_x: ~State::origin(&~State) -> Point",
        ]
    );
}
