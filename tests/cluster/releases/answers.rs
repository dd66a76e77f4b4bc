//! Compares the answers of today's API with those that a release has recorded.

use futures::{StreamExt as _, stream};
use reqwest::Method;
use serde_json::{Value, json};

use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;
use rscaler_types::Size;

/// A release has hundreds of answers, and each linearizable read waits until the leader has heard from a majority.
const CONCURRENT_READS: usize = 16;

/// The sentences of recorded runs and tasks that the API has reworded, each with today's exact wording.
const REWORDED: [(&str, &str); 6] = [
    ("add the node at $address", "add the host at $address"),
    ("put the node into service", "put the host into service"),
    ("take the node out of service", "take the host out of service"),
    ("delete the node and its machine", "delete the host and its machine"),
    (
        "node `gone` has no ssh-profile: it can't be logged in to",
        "host `gone` has no ssh-profile: it can't be logged in to",
    ),
    (
        "node `gone` has no ssh-profile, so it can't be reached over SSH",
        "host `gone` has no ssh-profile, so it can't be reached over SSH",
    ),
];

/// Checks that the peer at `place` gives each recorded answer for its path.
pub(super) async fn assert_answers(
    plane: &Plane,
    place: usize,
    answers: impl Iterator<Item = (&String, &Value)>,
) {
    let comparisons = stream::iter(answers).map(|(path, then)| lost_at(plane, place, path, then));
    let wrong = comparisons.buffer_unordered(CONCURRENT_READS).concat().await;
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Reads `path` from a peer, and describes what its answer lacks.
pub(super) async fn lost_at(plane: &Plane, place: usize, path: &str, then: &Value) -> Vec<String> {
    let fresh = format!("{path}{}consistency=linearizable", if path.contains('?') { '&' } else { '?' });
    let now = until(path, STARTING, || plane.ask(place, Method::GET, &fresh, None)).await;
    // `ask` parses each text that is valid JSON, such as the output of a task that has printed a number.
    let parsed = then.as_str().and_then(|text| serde_json::from_str::<Value>(text).ok());
    let mut expected = parsed.unwrap_or_else(|| then.clone());
    // Events keep their stored sentences.
    if !path.starts_with("events") {
        reword(&mut expected);
    }
    if path == "settings" {
        follow_disks(&mut expected, &now);
    }
    lost(path, &expected, &now)
}

/// The leader edits the settings when it raises `keep_bytes` for this machine's disk, or notes that a person has chosen it.
fn follow_disks(settings: &mut Value, now: &Value) {
    let limit = |settings: &Value| settings["keep_bytes"].as_str().map(|text| text.parse::<Size>().unwrap());
    if limit(settings).is_some()
        && limit(now) >= limit(settings)
        && now["version"].as_u64() > settings["version"].as_u64()
    {
        for field in ["keep_bytes", "version"] {
            settings[field] = now[field].clone();
        }
    }
}

/// Replaces the sentences that [`REWORDED`] lists.
fn reword(answer: &mut Value) {
    match answer {
        Value::Object(fields) => fields.values_mut().for_each(reword),
        Value::Array(items) => items.iter_mut().for_each(reword),
        Value::String(text) => {
            if let Some((_, today)) = REWORDED.iter().find(|(recorded, _)| recorded == text) {
                *text = today.to_string();
            }
        }
        _ => {}
    }
}

/// What `then` has and `now` lacks. Later versions may add fields, and timelines and lists of objects, runs and events may grow.
pub(super) fn lost(path: &str, then: &Value, now: &Value) -> Vec<String> {
    match (then, now) {
        _ if then == now => Vec::new(),
        (Value::Object(fields), Value::Object(_)) => {
            let is_migrated = is_upgraded(then, now);
            let kept =
                fields.iter().filter(|(name, _)| !is_migrated || *name != "version" && *name != "updated");
            kept.flat_map(|(name, then)| lost(&format!("{path}/{name}"), then, &now[name])).collect()
        }
        // The creation of an object lists all its fields, and so also those that now spell out an old default.
        (Value::Array(fields), Value::Array(changes))
            if (path.ends_with("/changes") || path.ends_with("/diff")) && fields.len() < changes.len() =>
        {
            let others =
                changes.iter().filter(|change| !is_of_old_default(change) || fields.contains(change));
            let others = Vec::from_iter(others.cloned());
            if others.len() == fields.len() {
                lost(path, then, &others.into())
            } else {
                vec![format!("{path} was {then}, and is {now}")]
            }
        }
        (Value::Array(then), Value::Array(now))
            if path.ends_with("/items") || path.ends_with("/timeline") =>
        {
            let mut left: Vec<&Value> = now.iter().collect();
            let mut wrong = Vec::new();
            for item in then {
                let is_kept = |other: &&Value| {
                    has_numbers_and_strings_of(item, other) && lost("", item, other).is_empty()
                };
                match left.iter().position(is_kept) {
                    Some(found) => drop(left.remove(found)),
                    None => {
                        let nearest = left.iter().map(|other| lost("", item, other)).min_by_key(Vec::len);
                        wrong.push(format!("{path} lacks {item}; the nearest: {nearest:?}"));
                    }
                }
            }
            wrong
        }
        (Value::Array(then), Value::Array(now)) if then.len() == now.len() => {
            let pairs = then.iter().zip(now).enumerate();
            pairs.flat_map(|(at, (then, now))| lost(&format!("{path}/{at}"), then, now)).collect()
        }
        // The first release printed this default for all types of actions. Clients of the second refuse it in all but commands.
        (Value::Bool(false), Value::Null) if path == "/sudo" => Vec::new(),
        _ => vec![format!("{path} was {:.200}, and is {:.200}", then.to_string(), now.to_string())],
    }
}

fn is_of_old_default(change: &Value) -> bool {
    let defaults =
        json!({"/strict": false, "/batch": "none", "/rollback": "none", "/drain": false, "/checks": false});
    let default = defaults.get(change["pointer"].as_str().unwrap_or_default());
    default.is_some_and(|default| change["before"] == *default || change["after"] == *default)
}

/// Whether the upgrade has edited this object once: a cluster to list the labels of its inventory, or a release to write out its meaning.
fn is_upgraded(then: &Value, now: &Value) -> bool {
    let follow = &then["follow"];
    (follow.is_object() && follow["keep_labels"].is_null() || then["release"] == true)
        && then["version"].as_u64().map(|old| old + 1) == now["version"].as_u64()
}

/// Most items of a list differ in their id, name or time. This is much cheaper than describing all their differences.
fn has_numbers_and_strings_of(then: &Value, now: &Value) -> bool {
    let mut fields = then.as_object().into_iter().flatten();
    is_upgraded(then, now)
        || fields.all(|(name, value)| !(value.is_number() || value.is_string()) || *value == now[name])
}

#[test]
fn the_comparison_finds_what_is_lost_and_allows_what_is_added() {
    let then = json!({"items": [{"id": 1, "points": [1, 2]}, {"id": 1, "points": [1, 2]}]});
    let item = |points| json!({"id": 1, "points": points, "new": true});
    let count = |items: Vec<Value>| lost("", &then, &json!({"items": items})).len();
    assert_eq!(count(vec![json!({}), item(json!([1, 2])), item(json!([1, 2]))]), 0);
    assert_eq!(count(vec![item(json!([1, 2]))]), 1);
    assert_eq!(count(vec![item(json!([1])), item(json!([1, 2, 3]))]), 2);
}
