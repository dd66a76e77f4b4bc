//! Deserializes JSON values strictly. Error messages are written for people who do not know serde: they say what is
//! wrong and what would be right.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use serde_path_to_error::Segment;

use super::spaces::with_odd_space_named;
use crate::FieldError;

/// How similar an unknown field must be to a known one to count as a typing mistake: from 0 to 1 (Jaro-Winkler).
const SIMILARITY_MIN: f64 = 0.8;

/// Field names from other tools, with the names that rscaler uses.
const SYNONYMS: [(&str, &str); 6] = [
    ("command", "script"),
    ("run", "steps"),
    ("actions", "steps"),
    ("address", "hostname"),
    ("ip", "hostname"),
    ("value", "threshold"),
];

/// Deserializes a JSON value.
///
/// # Errors
/// The first mistake, with a JSON pointer to the field.
pub fn read<T: DeserializeOwned>(value: Value) -> Result<T, FieldError> {
    read_beside(value, &[])
}

/// Like [`read`], for an object from which the fields `taken` were removed before. They are listed among the known
/// fields if a field is unknown.
pub(crate) fn read_beside<T: DeserializeOwned>(value: Value, taken: &[&str]) -> Result<T, FieldError> {
    serde_path_to_error::deserialize(value).map_err(|error| explain(error, taken))
}

fn explain(error: serde_path_to_error::Error<serde_json::Error>, taken: &[&str]) -> FieldError {
    let mut pointer = String::new();
    for segment in error.path().iter() {
        match segment {
            Segment::Seq { index } => pointer.push_str(&format!("/{index}")),
            Segment::Map { key } => push_key(&mut pointer, key),
            // If an enum is written as a string or has a tag, the variant's name is not a level of the document.
            Segment::Enum { .. } | Segment::Unknown => {}
        }
    }
    let detail = error.into_inner().to_string();
    if let Some(field) = quoted_after(&detail, "missing field ") {
        push_key(&mut pointer, field);
        return FieldError::new(pointer, "this field is needed");
    }
    if let Some(field) = quoted_after(&detail, "unknown field ") {
        if !pointer.ends_with(&format!("/{field}")) {
            push_key(&mut pointer, field);
        }
        let is_outermost = pointer.matches('/').count() <= 1;
        let known = detail.split_once("`, expected ").map_or("", |(_, known)| known);
        let also_known = if is_outermost { taken } else { &[] };
        let known = known.split('`').skip(1).step_by(2).chain(also_known.iter().copied());
        return FieldError::new(pointer, with_odd_space_named(unknown_field(field, known)));
    }
    FieldError::new(pointer, with_odd_space_named(in_words(&detail)))
}

/// Reads a field that may be absent or null, which are different values. Without this, serde reads null as absent.
pub(crate) fn read_present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

fn push_key(pointer: &mut String, key: &str) {
    pointer.push('/');
    pointer.push_str(&key.replace('~', "~0").replace('/', "~1"));
}

fn quoted_after<'t>(text: &'t str, start: &str) -> Option<&'t str> {
    text.strip_prefix(start)?.strip_prefix('`')?.split('`').next()
}

fn unknown_field<'k>(field: &str, known: impl Iterator<Item = &'k str>) -> String {
    let known: Vec<&str> = known.filter(|name| *name != field).collect();
    if let Some((_, name)) = SYNONYMS.iter().find(|(other, name)| *other == field && known.contains(name)) {
        return format!("unknown field `{field}`: it is called `{name}` here");
    }
    let alike = known.iter().map(|name| (strsim::jaro_winkler(field, name), name));
    match alike.max_by(|(a, _), (b, _)| a.total_cmp(b)) {
        Some((likeness, name)) if likeness >= SIMILARITY_MIN => {
            format!("unknown field `{field}`: did you mean `{name}`?")
        }
        _ if known.is_empty() => format!("unknown field `{field}`"),
        _ => format!("unknown field `{field}`: known fields are {}", known.join(", ")),
    }
}

/// Rewrites an error message of serde in plain words: what the value is, and what would be right.
fn in_words(detail: &str) -> String {
    if let Some(rest) = detail.strip_prefix("unknown variant ")
        && let Some((found, expected)) = rest.split_once(", expected ")
    {
        let expected = expected.strip_prefix("one of ").unwrap_or(expected).replace('`', "");
        return format!("{found} does not fit here: give one of {}", expected.replace(" or ", ", "));
    }
    let Some(rest) = detail.strip_prefix("invalid type: ").or_else(|| detail.strip_prefix("invalid value: "))
    else {
        return detail.to_string();
    };
    // Split at the last ", expected ": the value that was found may contain the same words, the expectation does not.
    let Some((found, expected)) = rest.rsplit_once(", expected ") else { return detail.to_string() };
    let found = match found.split_once(' ') {
        Some(("string", text)) => format!("the text {text}"),
        Some(("integer" | "boolean", value)) => value.replace('`', ""),
        Some(("floating", value)) => value.trim_start_matches("point ").replace('`', ""),
        _ => match found {
            "sequence" => "a list".to_string(),
            "map" => "an object".to_string(),
            other => other.to_string(),
        },
    };
    let expected = match expected {
        // These are all the number types that our request bodies use.
        "u16" => "a port, 1 to 65535",
        "u8" | "u32" | "u64" | "usize" => "a whole number, 0 or more",
        "i32" | "i64" => "a whole number",
        "f32" | "f64" => "a number",
        "a boolean" => "true or false",
        "a string" | "string or map" => "text (in quotes)",
        "a sequence" => "a list, such as [a, b]",
        "a map" => "pairs, such as {name: value}",
        other if other.starts_with("struct ") => "an object, such as {field: value}",
        other => other,
    };
    format!("{found} does not fit here: give {expected}")
}

/// Reads `null` as an empty list or map. Go writes empty ones that way, and an earlier release has accepted it.
pub(crate) fn null_as_empty<'de, T, D>(deserializer: D) -> Result<T, D::Error>
where
    T: serde::Deserialize<'de> + Default,
    D: serde::Deserializer<'de>,
{
    <Option<T> as serde::Deserialize>::deserialize(deserializer).map(Option::unwrap_or_default)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_that_is_null_is_not_read_as_absent() {
        let difference = serde_json::json!({"pointer": "/jump", "before": null});
        let difference: crate::Difference = serde_json::from_value(difference).unwrap();
        assert_eq!((difference.before, difference.after), (Some(Value::Null), None));
    }

    #[test]
    fn no_message_is_in_the_words_of_a_programming_language() {
        #[derive(Debug, serde::Deserialize)]
        #[serde(deny_unknown_fields)]
        #[expect(dead_code, reason = "only read")]
        struct All {
            port: u16,
            count: u32,
            at: i64,
            factor: f64,
            on: bool,
            text: String,
            list: Vec<u32>,
            pairs: std::collections::BTreeMap<String, String>,
            inner: Option<Inner>,
            script: Option<String>,
            role: Option<crate::Role>,
        }
        #[derive(Debug, serde::Deserialize)]
        #[expect(dead_code, reason = "only read")]
        struct Inner {
            a: u32,
        }
        let right = serde_json::json!({"port": 22, "count": 1, "at": -1, "factor": 0.5, "on": true, "text": "", "list": [], "pairs": {}});
        assert!(read::<All>(right.clone()).is_ok());
        for (field, value, says) in [
            ("port", serde_json::json!("22"), "the text \"22\" does not fit here: give a port, 1 to 65535"),
            ("port", serde_json::json!(70_000), "70000 does not fit here: give a port, 1 to 65535"),
            ("count", serde_json::json!(-1), "-1 does not fit here: give a whole number, 0 or more"),
            ("at", serde_json::json!(1.5), "1.5 does not fit here: give a whole number"),
            ("factor", serde_json::json!(null), "null does not fit here: give a number"),
            ("on", serde_json::json!("yes"), "the text \"yes\" does not fit here: give true or false"),
            ("text", serde_json::json!(5), "5 does not fit here: give text (in quotes)"),
            ("text", serde_json::json!([]), "a list does not fit here: give text (in quotes)"),
            (
                "list",
                serde_json::json!("a, expected b"),
                "the text \"a, expected b\" does not fit here: give a list, such as [a, b]",
            ),
            ("pairs", serde_json::json!(true), "true does not fit here: give pairs, such as {name: value}"),
            (
                "inner",
                serde_json::json!("x"),
                "the text \"x\" does not fit here: give an object, such as {field: value}",
            ),
            (
                "role",
                serde_json::json!("root"),
                "`root` does not fit here: give one of viewer, operator, admin",
            ),
            ("role", serde_json::json!(1), "1 does not fit here: give text (in quotes)"),
            ("portt", serde_json::json!(1), "unknown field `portt`: did you mean `port`?"),
            ("command", serde_json::json!("ls"), "unknown field `command`: it is called `script` here"),
            ("x", serde_json::json!(1), "unknown field `x`: known fields are port, count"),
        ] {
            let mut all = right.clone();
            all[field] = value;
            let error = read::<All>(all).unwrap_err();
            assert_eq!(error.pointer, format!("/{field}"));
            assert!(error.detail.starts_with(says), "{field}: {}", error.detail);
        }
    }

    #[test]
    fn null_is_an_empty_list_where_a_release_took_it_so() {
        let policy = serde_json::json!({"cluster": "a", "min": 0, "max": 1, "deploy": "b", "rules": null, "balancers": null});
        assert!(
            read::<crate::ScalingPolicy>(policy)
                .is_ok_and(|policy| policy.rules.is_empty() && policy.balancers.is_empty())
        );
        let schedule = serde_json::json!({"every": "1h", "job": "a", "with": null});
        assert!(read::<crate::Schedule>(schedule).is_ok_and(|schedule| schedule.with.is_empty()));
    }
}
