//! Finds what an example has taken away from the objects that earlier examples made.

use serde_json::{Value, json};

/// Describes each value of the documents `before` that is changed or gone in the documents `after`. Additions do no harm.
pub(super) fn losses(before: &[Value], after: &[Value]) -> Vec<String> {
    let mut losses = Vec::new();
    for old in before {
        let new = after.iter().find(|new| new["kind"] == old["kind"] && new["name"] == old["name"]);
        let new = new.unwrap_or(&Value::Null);
        for (field, value) in old.as_object().unwrap() {
            if field != "version" && !contains(&new[field], value) {
                losses.push(format!(
                    "{} {} had {field}: {value}, and has {}",
                    old["kind"], old["name"], new[field]
                ));
            }
        }
    }
    losses
}

fn contains(whole: &Value, part: &Value) -> bool {
    match (whole, part) {
        (Value::Object(_), Value::Object(fields)) => {
            fields.iter().all(|(name, value)| contains(&whole[name], value))
        }
        (Value::Array(all), Value::Array(items)) => items.iter().all(|item| all.contains(item)),
        _ => whole == part,
    }
}

#[test]
fn a_replaced_document_loses_its_fields_and_an_extended_one_does_not() {
    let before = [json!({"kind": "counter", "name": "linux", "version": 1, "collect": ["vmstat"]})];
    let extended = json!({"kind": "counter", "name": "linux", "version": 2, "collect": ["arp", "vmstat"], "units": ["cron"]});
    assert_eq!(losses(&before, &[extended]), [""; 0]);
    let replaced = json!({"kind": "counter", "name": "linux", "version": 2, "units": ["cron"]});
    assert_eq!(losses(&before, &[replaced]), [r#""counter" "linux" had collect: ["vmstat"], and has null"#]);
}
