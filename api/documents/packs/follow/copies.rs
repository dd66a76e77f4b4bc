//! Handles copies, which are objects without a reference to their pack. An upgrade replaces only their unedited scripts.

use std::collections::BTreeSet;

use serde_json::Value;

use super::editions::Edition;
use super::fields::{Fields, steps_of};
use crate::packs::{FIRST_LINE, LABEL, TRIGGER_LABEL};

/// Earlier releases have stored a second line in the scripts of copies: `as_of=`, a version, and this comment.
const EXPLANATION: &str = " # It has all fixes, but prints only the metrics of that release.\n";

/// The name that a copy's document has in its pack.
pub(super) fn member_of(document: &Value) -> Option<&str> {
    let label = if document["kind"] == "trigger" { TRIGGER_LABEL } else { LABEL };
    document["labels"][label].as_str()
}

/// Returns the shipped counter that an edited script came from: the one with the fewest lines missing from the script. More than seven
/// eighths of its lines must be present.
pub(super) fn origin_of_script<'a>(editions: &'a [Edition], document: &Value) -> Option<&'a str> {
    let own: BTreeSet<&str> = document["script"].as_str()?.lines().collect();
    let mut similar = Vec::new();
    for counter in editions.iter().flat_map(|edition| &edition.documents) {
        let Some(script) = counter["script"].as_str() else { continue };
        let lacking = script.lines().filter(|line| !own.contains(line)).count();
        // Require seven eighths of the lines to match, because the scripts of different servers already share two thirds of their lines.
        if lacking * 8 < script.lines().count() {
            similar.push((lacking, counter["name"].as_str()?));
        }
    }
    similar.into_iter().min().map(|(_, name)| name)
}

/// The position of the edition that a copy was most likely made from. Of equally close ones, it is the newest.
pub(super) fn closest_edition(versions: &[(&Edition, Fields)], own: &Fields) -> Option<usize> {
    let copied = versions.iter().enumerate().filter(|(_, (edition, _))| edition.was_copied());
    let closest = copied.rev().min_by_key(|(_, (_, fields))| own.distance(fields));
    closest.map(|(position, _)| position)
}

/// Returns whether a field has the shipped value. The line `as_of` and trailing whitespace, which editors add or drop, are ignored.
pub(super) fn is_copy_of(own: Option<&Value>, shipped: Option<&Value>) -> bool {
    match (own, shipped) {
        (Some(Value::String(own)), Some(Value::String(shipped))) => {
            without_as_of(own).trim_end() == shipped.trim_end()
        }
        _ => own == shipped,
    }
}

/// The document with today's scripts in place of those of earlier editions. `None` if nothing changes.
pub(super) fn with_fixed_scripts(editions: &[Edition], document: &Value) -> Option<Value> {
    let mut fixed = document.clone();
    if document["kind"] == "counter" {
        fixed["script"] = fixed_script(editions, &document["script"])?.into();
    } else if document["job"].is_null() && !steps_of(document).is_empty() {
        // If a step is in no edition, a user wrote it, and the whole trigger stays unchanged.
        let steps = steps_of(document).iter().map(|step| fixed_step(editions, member_of(document), step));
        fixed["steps"] = steps.collect::<Option<Value>>()?;
    }
    (fixed != *document).then_some(fixed)
}

fn fixed_script(editions: &[Edition], script: &Value) -> Option<String> {
    let (today, earlier) = editions.split_last()?;
    let mut shipped = earlier.iter().flat_map(|edition| &edition.documents);
    let counter = shipped.find(|document| is_copy_of(Some(script), document.get("script")))?;
    Some(today.counterpart(counter)?["script"].as_str()?.to_string())
}

fn fixed_step(editions: &[Edition], member: Option<&str>, step: &Value) -> Option<Value> {
    let shipped = editions.iter().rev().flat_map(|edition| &edition.documents);
    // If several shipped triggers had this step, prefer the trigger that the copy was made from.
    let trigger = shipped
        .filter(|document| steps_of(document).contains(step))
        .min_by_key(|document| document["name"].as_str() != member)?;
    let position = steps_of(trigger).iter().position(|shipped_step| shipped_step == step)?;
    steps_of(editions.last()?.counterpart(trigger)?).get(position).cloned()
}

fn without_as_of(script: &str) -> String {
    let rest = script.strip_prefix(&format!("{FIRST_LINE}\nas_of="));
    match rest.and_then(|rest| rest.split_once(EXPLANATION)) {
        Some((_, rest)) => format!("{FIRST_LINE}\n{rest}"),
        None => script.to_string(),
    }
}
