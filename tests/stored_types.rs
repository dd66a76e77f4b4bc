//! Finds the mistakes in `#[stored]` and `#[since]` that the compiler can't see.
#![allow(clippy::unwrap_used)]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;
use syn::{Attribute, Expr, ExprLit, Fields, Item, Lit};

const RELEASES: &str = "tests/fixtures/releases";

/// The stored types whose names have changed since a release: today's name, and the released one.
const RENAMED_TYPES: [(&str, &str); 7] = [
    ("AlertRow", "Alert"),
    ("BatchMembership", "Turn"),
    ("DataStatus", "Sign"),
    ("DeletedRelease", "Shelved"),
    ("DependentRows", "Belongings"),
    ("HealthGate", "Doubt"),
    ("KeptRateLimits", "KeptBrakes"),
];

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
        let left_out = ["testing", "test", "tests", "fuzz", "golden", "workload"];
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

/// The lines of a release's file, without its comments.
fn listed(file: &Path) -> Vec<String> {
    let text = fs::read_to_string(file).unwrap_or_default();
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_string).collect()
}

/// One of the two attributes, on a type, variant or field such as `MachineRow.facts`.
struct Mark {
    place: String,
    arguments: String,
    is_on_field: bool,
}

/// Reads the attribute. Its arguments lose their modules, and the blanks around their punctuation.
fn mark(place: &str, attrs: &[Attribute], is_on_field: bool) -> Option<Mark> {
    static MODULE: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\b[a-z_0-9]+ :: ").unwrap());
    static PUNCTUATION: LazyLock<Regex> = LazyLock::new(|| Regex::new(r" ?([,=*]) ?").unwrap());
    let attr = attrs.iter().find(|attr| attr.path().is_ident("stored") || attr.path().is_ident("since"))?;
    let arguments = attr.meta.require_list().ok()?.tokens.to_string();
    let arguments = MODULE.replace_all(&arguments, "");
    let arguments = PUNCTUATION.replace_all(&arguments, "$1");
    // A renamed field is known by its tag.
    let (arguments, place) = arguments.split_once(",tag=").unwrap_or((&arguments, place));
    Some(Mark { place: place.trim_matches('"').to_string(), arguments: arguments.to_string(), is_on_field })
}

fn marks() -> Vec<Mark> {
    let mut files = Vec::new();
    for folder in ["raft/model", "raft/command", "raft/state"] {
        read_sources(Path::new(folder), &mut files);
    }
    let mut marks = Vec::new();
    let mut add = |place: String, attrs: &[Attribute], fields: &Fields| {
        marks.extend(mark(&place, attrs, false));
        marks.extend(
            fields
                .iter()
                .filter_map(|field| mark(&format!("{place}.{}", field.ident.as_ref()?), &field.attrs, true)),
        );
    };
    for item in files.iter().flat_map(|file| &file.items) {
        match item {
            Item::Struct(structure) => add(structure.ident.to_string(), &structure.attrs, &structure.fields),
            Item::Enum(enumeration) => {
                add(enumeration.ident.to_string(), &enumeration.attrs, &Fields::Unit);
                for variant in &enumeration.variants {
                    add(format!("{}.{}", enumeration.ident, variant.ident), &variant.attrs, &variant.fields);
                }
            }
            _ => {}
        }
    }
    marks
}

/// The lines `level NAME` and `level NAME = NUMBER` for the constants in a file.
fn levels(file: syn::File) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for item in file.items {
        let Item::Const(level) = item else { continue };
        // These only describe a released level.
        if level.ident == "PREVIOUS_RELEASE" || level.ident == "PREVIOUS_VERSION" {
            continue;
        }
        lines.insert(format!("level {}", level.ident));
        // The number of `FEATURE_LEVEL` rises, so a release does not fix it.
        if level.ident != "FEATURE_LEVEL"
            && let Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) = &*level.expr
        {
            lines.insert(format!("level {} = {}", level.ident, number.base10_digits()));
        }
    }
    lines
}

fn numbers_of_levels(lines: &BTreeSet<String>) -> BTreeMap<&str, u16> {
    let levels = lines.iter().filter_map(|line| line.strip_prefix("level ")?.split_once(" = "));
    levels.map(|(name, number)| (name, number.parse().unwrap())).collect()
}

/// The new lines whose level is not above all released ones. Peers compare numbers, so a new name is not enough.
fn new_without_a_new_level<'a>(today: &'a BTreeSet<String>, released: &BTreeSet<String>) -> Vec<&'a str> {
    let newest = numbers_of_levels(released).into_values().max().expect("no release has numbered levels");
    let numbers = numbers_of_levels(today);
    let mut wrong = Vec::new();
    for line in today.iter().filter(|line| !released.contains(*line)) {
        let level = line.split([' ', ',']).nth(1).unwrap();
        // A new type has only counts. The field or variant that holds it has the level.
        let is_type = level.starts_with("fields=") || level.starts_with("variants=");
        if !is_type && numbers.get(level).is_none_or(|number| *number <= newest) {
            wrong.push(line.as_str());
        }
    }
    wrong
}

/// Otherwise a renamed field would get another tag, and no test would notice.
#[test]
fn each_tagged_field_has_golden_bytes() {
    let files = fs::read_dir("raft/tests/golden").unwrap();
    let golden: String = files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    let tagged = marks().into_iter().filter(|mark| {
        mark.is_on_field && !mark.arguments.contains("within") && !mark.arguments.contains("old_form")
    });
    let mut tags: Vec<_> = tagged.map(|mark| format!("+{}", mark.place)).collect();
    assert!(!tags.is_empty(), "no tagged field was found");
    tags.retain(|tag| !golden.contains(&format!("ff{:02x}{}", tag.len(), hex::encode(tag))));
    assert!(tags.is_empty(), "no golden line has {tags:?}; see docs/internals/compatibility.md");
}

/// A peer stops if it gets something new under a level that it has reported to know.
#[test]
fn todays_new_fields_and_variants_have_a_level_that_no_release_knows() {
    let mut today: BTreeSet<_> =
        marks().iter().map(|mark| format!("{} {}", mark.place, mark.arguments)).collect();
    today.extend(levels(parse(Path::new("raft/model/level/mod.rs"))));
    record("stored.txt", &today);
    // Stored bytes have the name of a type only in the tags of its later fields, so one without these could be renamed.
    for (new, old) in RENAMED_TYPES {
        let counts = today.iter().find_map(|line| line.strip_prefix(&format!("{new} ")));
        today.extend(counts.map(|counts| format!("{old} {counts}")));
    }
    let recorded: String =
        releases().flat_map(|release| fs::read_to_string(release.join("stored.txt"))).collect();
    let mut released: BTreeSet<_> = recorded.lines().map(str::to_string).collect();
    assert!(!released.is_empty(), "no release has a list of its stored types");

    for exception in releases().flat_map(|release| listed(&release.join("stored-exceptions.txt"))) {
        let is_needed = match exception.split_at(2) {
            ("- ", line) => released.remove(line) && !today.contains(line),
            (_, line) => released.insert(line.to_string()),
        };
        assert!(is_needed, "needless exception: {exception}");
    }

    // A level's name may go when no code needs it any more, but a name that remains keeps its number.
    let is_deleted_level = |line: &str| {
        let name = line.split(" = ").next().unwrap_or(line);
        line.starts_with("level ") && !today.contains(name)
    };
    let changed: Vec<_> = released.difference(&today).filter(|line| !is_deleted_level(line)).collect();
    assert!(changed.is_empty(), "released counts and levels must stay: {changed:?}");
    let wrong = new_without_a_new_level(&today, &released);
    assert!(
        wrong.is_empty(),
        "these are new, so they need a constant in raft/model/level with a number that no release has: {wrong:?}"
    );
}

#[test]
fn a_new_name_for_a_released_level_is_not_a_new_level() {
    let source = "const FEATURE_LEVEL: u16 = 10; const OLDER: u16 = 9; const OLD: u16 = 10;";
    let released = levels(syn::parse_file(source).unwrap());
    for (constant, mark, is_refused) in [
        ("const NEW: u16 = 11;", "Row.field NEW", false),
        ("const NEW: u16 = 11;", "Command.Variant NEW,fields=2", false),
        ("", "Row fields=2", false),
        ("", "Row.field OLD", true),
        ("const NEW: u16 = 10;", "Row.field NEW", true),
        ("const NEW: u16 = 10;", "Command.Variant NEW,fields=2", true),
        ("const NEW: u16 = 9;", "Row.field NEW", true),
        ("const NEW: u16 = OLD;", "Row.field NEW", true),
        ("", "Row.field 10", true),
        ("", "Row.field FEATURE_LEVEL", true),
        ("", "Row.field DECLARED_ELSEWHERE", true),
        // A kind of object names its level without a mark, so the constant itself is refused.
        ("const NEW: u16 = 10;", "level NEW", true),
    ] {
        let mut today = levels(syn::parse_file(&format!("{source} {constant}")).unwrap());
        today.insert(mark.to_string());
        let wrong = new_without_a_new_level(&today, &released);
        assert_eq!(wrong.contains(&mark), is_refused, "{constant} {mark}");
        assert_eq!(wrong.is_empty(), !is_refused, "{constant} {mark}: {wrong:?}");
    }
}
