#![allow(clippy::unwrap_used)]

use serde_json::json;

use super::editions::{RECORDED, normalized};
use super::*;
use crate::packs;

fn shipped_in(version: &str, kind: &str, member: &str) -> Value {
    EDITIONS
        .iter()
        .find(|edition| edition.version == version)
        .unwrap()
        .document(kind, member, member)
        .unwrap()
}

/// Today's editions, and a later one in which a trigger has changed.
fn with_later(member: &str, change: impl Fn(&mut Value)) -> [Edition; 2] {
    let today = shipped_in(VERSION, "trigger", member);
    let mut later = today.clone();
    change(&mut later);
    [Edition::new(VERSION, [today].into_iter()), Edition::new("9.0.0", [later].into_iter())]
}

fn with_repair(mut trigger: Value) -> Value {
    trigger["steps"].as_array_mut().unwrap().push(json!({"script": "systemctl restart shop"}));
    normalized(&trigger).unwrap()
}

#[test]
fn every_document_of_every_edition_is_valid_and_still_shipped() {
    let today: usize = packs::shipped().map(|pack| pack.members().len()).sum();
    let counts = RECORDED.iter().map(|(_, text)| text.lines().count()).chain([today]);
    for (edition, count) in EDITIONS.iter().zip(counts) {
        assert_eq!(edition.documents.len(), count, "{}", edition.version);
        for document in &edition.documents {
            let compared = compare_document(&EDITIONS, document, None).unwrap();
            assert!(compared.conflicts.is_empty() && !compared.has_own_steps, "{compared:?}");
            assert_eq!(compared.update.is_none(), edition.version == VERSION, "{}", compared.name);
            // One update is enough.
            let updated = normalized(compared.update.as_ref().unwrap_or(document)).unwrap();
            assert_eq!(compare_document(&EDITIONS, &updated, None).unwrap().update, None);
        }
    }
}

#[test]
fn the_packs_of_each_release_are_recorded() {
    let manual = include_str!("../../../../docs/operate/upgrade.md");
    let rows = manual.lines().filter(|line| line.contains(", checkpoint "));
    let versions: Vec<&str> =
        rows.filter_map(|row| row.split(' ').nth(1)).filter(|version| *version != "0.1.0").collect();
    assert_eq!(Vec::from_iter(EDITIONS.iter().rev().map(|edition| edition.version)), versions);
}

#[test]
fn an_object_follows_in_each_field_that_nobody_has_edited() {
    let editions = with_later("disk-filling", |document| {
        document["expr"] = json!("up unless ALERTS{alertname=\"disk-filling\"}");
        document["annotations"]["runbook"] = json!("later");
    });
    let mut own = shipped_in(VERSION, "trigger", "disk-filling");
    packs::rename(&mut own, "disk-filling-web");
    own["for"] = json!("1h");
    own["annotations"]["summary"] = json!("mine");
    own["steps"] = json!([]);

    let mut expected = own.clone();
    expected["expr"] = json!("up unless ALERTS{alertname=\"disk-filling-web\"}");
    expected["annotations"]["runbook"] = json!("later");
    expected["labels"][REFERENCE] = json!("linux/disk-filling@9.0.0");
    assert_eq!(update_document(&editions, &own).as_ref(), Some(&expected));
    assert_eq!(update_document(&editions, &expected), None);
}

#[test]
fn a_conflict_stays_known_until_a_person_decides() {
    let editions = with_later("memory", |document| {
        document["for"] = json!("7m");
        document["description"] = json!("later");
    });
    let mut own = shipped_in(VERSION, "trigger", "memory");
    own["for"] = json!("1h");
    let own = update_document(&editions, &own).unwrap();
    assert!(own["description"] == "later" && own["for"] == "1h", "{own}");
    assert_eq!(update_document(&editions, &own), None);
    for (edits, hold) in [(PackEdits::Keep, "1h"), (PackEdits::Replace, "7m")] {
        let compared = compare_document(&editions, &own, Some(edits)).unwrap();
        assert_eq!(compared.conflicts[0].pointer, "/for");
        let decided = compared.update.unwrap();
        assert_eq!(decided["for"], hold);
        assert_eq!(compare_document(&editions, &decided, None).unwrap().conflicts, []);
    }
}

#[test]
fn a_trigger_with_own_steps_never_changes_by_itself() {
    let editions = with_later("memory", |document| document["for"] = json!("7m"));
    let plain = shipped_in(VERSION, "trigger", "memory");
    let mut with_job = plain.clone();
    with_job["job"] = json!("restart");
    let mut with_edited_step = plain.clone();
    with_edited_step["steps"][0]["script"] = json!("# The largest programs\npkill java");
    assert!(update_document(&editions, &plain).is_some());
    for own in [with_repair(plain), with_job, with_edited_step] {
        assert_eq!(update_document(&editions, &own), None);
    }
    assert_eq!(update_document(&EDITIONS, &with_repair(shipped_in("0.3.0", "trigger", "failed-unit"))), None);
}

#[test]
fn an_update_replaces_the_evidence_and_keeps_a_repair() {
    let own = with_repair(shipped_in("0.3.0", "trigger", "failed-unit"));
    for edits in [None, Some(PackEdits::Replace)] {
        let updated = compare_document(&EDITIONS, &own, edits).unwrap().update.unwrap();
        assert_eq!(updated, with_repair(shipped_in(VERSION, "trigger", "failed-unit")));
    }
}

#[test]
fn a_copy_gets_only_its_scripts_fixed_and_only_once() {
    for copy in &EDITIONS[1].documents {
        let today = EDITIONS.last().unwrap().counterpart(copy).unwrap();
        let mut fixed = update_document(&EDITIONS, copy).unwrap_or_else(|| copy.clone());
        assert_eq!(update_document(&EDITIONS, &fixed), None);
        assert_eq!(compare_document(&EDITIONS, &fixed, None).unwrap().conflicts, []);
        for field in ["script", "steps"].into_iter().filter(|field| !copy[field].is_null()) {
            assert!(copies::is_copy_of(fixed.get(field), today.get(field)), "{}", copy["name"]);
            fixed[field] = copy[field].clone();
        }
        assert_eq!(fixed, *copy);
    }
}

#[test]
fn a_script_is_recognised_by_its_content_alone_and_despite_a_stored_line_as_of() {
    let line = "\nas_of=0.3.0 # It has all fixes, but prints only the metrics of that release.\n";
    let today = shipped_in(VERSION, "counter", "certificates");
    // 0.2.0 did not have this pack.
    for (version, _) in &RECORDED[1..] {
        let mut copy = shipped_in(version, "counter", "certificates");
        copy["name"] = json!("tls");
        copy["labels"] = json!({});
        let shipped = copy["script"].as_str().unwrap().to_string();
        for script in [shipped.replacen('\n', line, 1), shipped] {
            copy["script"] = json!(script);
            assert_eq!(update_document(&EDITIONS, &copy).unwrap()["script"], today["script"], "{version}");
        }
    }
}

#[test]
fn an_edited_script_stays_and_is_a_conflict() {
    let mut copy = shipped_in("0.3.0", "counter", "certificates");
    copy["script"] = json!(copy["script"].as_str().unwrap().replace(" 9100 ", " 9100 3306 "));
    assert_eq!(update_document(&EDITIONS, &copy), None);
    let compared = compare_document(&EDITIONS, &copy, None).unwrap();
    assert_eq!(compared.conflicts[0].pointer, "/script");
    assert_eq!(compared.update.unwrap()["script"], copy["script"]);
}

#[test]
fn a_script_with_a_line_above_it_is_a_conflict_even_in_a_counter_without_labels() {
    let mut counter = shipped_in("0.3.0", "counter", "mysql");
    counter["labels"] = json!({});
    let trigger = shipped_in("0.3.0", "trigger", "disk-full");
    for (mut copy, pointer, pack) in [(counter, "/script", "mysql"), (trigger, "/steps/0/script", "linux")] {
        let script = copy.pointer_mut(pointer).unwrap();
        *script = json!(format!("#!/bin/bash\n{}", script.as_str().unwrap()));
        assert!(names_a_pack(&editions::read(&copy).unwrap()));
        let compared = compare_document(&EDITIONS, &copy, None).unwrap();
        assert_eq!((compared.pack.as_str(), compared.conflicts.len()), (pack, 1));
    }
}

#[test]
fn a_pinned_object_stays() {
    let name = Name::new("certificates").unwrap();
    let mut object = editions::read(&shipped_in("0.3.0", "counter", "certificates")).unwrap();
    assert!(automatic_update(&name, &object).is_some());
    object.meta.labels.insert(PINNED.to_string(), "true".to_string());
    assert_eq!(automatic_update(&name, &object), None);
}

#[test]
fn labels_that_would_do_nothing_are_mistakes() {
    for (kind, label, value, is_right) in [
        (Kind::Trigger, REFERENCE, "redis/redis-down@0.3.0", true),
        (Kind::Counter, REFERENCE, "redis/redis-down@0.3.0", false),
        (Kind::Trigger, REFERENCE, "redis/redis-down@9.0.0", false),
        (Kind::Counter, REFERENCE, "redis", false),
        (Kind::Counter, PINNED, "true", true),
        (Kind::Counter, PINNED, "yes", false),
        (Kind::Node, PINNED, "true", false),
    ] {
        let labels = BTreeMap::from([(label.to_string(), value.to_string())]);
        assert_eq!(mistake_in_labels(kind, &labels).is_none(), is_right, "{kind} {value}");
    }
}
