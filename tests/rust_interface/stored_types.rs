//! Finds the mistakes in `#[stored]` and `#[since]` that the compiler can't see.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use syn::{Attribute, Fields, Item};

use crate::{parse, read_sources, record, releases};

/// One of the two attributes, on a type, variant or field such as `MachineRow.facts`.
struct Mark {
    place: String,
    arguments: String,
    is_on_field: bool,
}

fn mark(place: &str, attrs: &[Attribute], is_on_field: bool) -> Option<Mark> {
    let attr = attrs.iter().find(|attr| attr.path().is_ident("stored") || attr.path().is_ident("since"))?;
    let arguments = crate::signatures::text(&attr.meta.require_list().ok()?.tokens);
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
            fields.iter().filter_map(|it| mark(&format!("{place}.{}", it.ident.as_ref()?), &it.attrs, true)),
        );
    };
    for item in files.iter().flat_map(|file| &file.items) {
        match item {
            Item::Struct(it) => add(it.ident.to_string(), &it.attrs, &it.fields),
            Item::Enum(it) => {
                add(it.ident.to_string(), &it.attrs, &Fields::Unit);
                for variant in &it.variants {
                    add(format!("{}.{}", it.ident, variant.ident), &variant.attrs, &variant.fields);
                }
            }
            _ => {}
        }
    }
    marks
}

/// Otherwise a renamed field would get another tag, and no test would notice.
#[test]
fn each_tagged_field_has_golden_bytes() {
    let files = fs::read_dir("raft/tests/golden").unwrap();
    let golden: String = files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    let tagged = marks().into_iter().filter(|it| it.is_on_field && !it.arguments.contains("within"));
    let mut tags: Vec<_> = tagged.map(|it| format!("+{}", it.place)).collect();
    assert!(!tags.is_empty(), "no tagged field was found");
    tags.retain(|tag| !golden.contains(&format!("ff{:02x}{}", tag.len(), hex::encode(tag))));
    assert!(tags.is_empty(), "no golden line has {tags:?}; see docs/compatibility.md");
}

/// A peer stops if it gets something new under a level that it has reported to know.
#[test]
fn todays_new_fields_and_variants_have_a_level_that_no_release_knows() {
    let mut today: BTreeSet<_> = marks().iter().map(|it| format!("{} {}", it.place, it.arguments)).collect();
    for item in parse(Path::new("raft/model/level/mod.rs")).items {
        if let Item::Const(level) = item {
            today.insert(format!("level {}", level.ident));
        }
    }
    record("stored.txt", &today);
    // Stored bytes have the name of a type only in the tags of its later fields, so one without these could be renamed.
    let old_names: Vec<_> =
        today.iter().filter_map(|it| Some(format!("Alert {}", it.strip_prefix("AlertRow ")?))).collect();
    today.extend(old_names);
    let recorded: String =
        releases().flat_map(|release| fs::read_to_string(release.join("stored.txt"))).collect();
    let released: BTreeSet<_> = recorded.lines().map(str::to_string).collect();
    assert!(!released.is_empty(), "no release has a list of its stored types");

    let changed: Vec<_> = released.difference(&today).collect();
    assert!(changed.is_empty(), "released counts and levels must stay: {changed:?}");
    for new in today.difference(&released) {
        let level = new.split([' ', ',']).nth(1).unwrap();
        assert!(!released.contains(&format!("level {level}")), "`{new}` is new, so it needs a new level");
    }
}
