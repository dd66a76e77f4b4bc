//! Puts values into the matchers of a query. A value stays text: it can neither end its string, nor act as a pattern.

use super::tokens::{self, Kind};
use crate::outline::quoted;
use crate::{Result, bad};

/// The query with `$name` and `${name}` replaced in its matchers. `value_of` returns `None` for a name that is no parameter.
///
/// # Errors
/// If the query is not valid, a matcher begins with an unknown name, or `value_of` says why a parameter has no value.
pub fn with_values(query: &str, value_of: impl Fn(&str) -> Option<Result<String, String>>) -> Result<String> {
    let tokens = tokens::split(query)?;
    let mut filled = String::new();
    let mut copied = 0;
    for (before, token) in tokens.iter().zip(tokens.iter().skip(1)) {
        let Kind::String(text) = &token.kind else { continue };
        let is_pattern = match before.text {
            "=" | "!=" => false,
            "=~" | "!~" => true,
            _ => continue,
        };
        let mut parts = text.split('$');
        let mut new = parts.next().unwrap_or_default().to_string();
        for part in parts {
            let (name, rest) = split_name(part);
            match Some(name).filter(|name| !name.is_empty()).and_then(&value_of) {
                Some(Ok(value)) if is_pattern => new.extend([&regex::escape(&value), rest]),
                Some(Ok(value)) => new.extend([&value, rest]),
                Some(Err(why)) => return bad(why),
                None if new.is_empty() && !name.is_empty() => {
                    return bad(format!("`${name}` is no parameter and no earlier result, or it is secret"));
                }
                // Any other `$` is kept, because it may be part of a value such as the name of a Java class.
                None => new.extend(["$", part]),
            }
        }
        filled.extend([&query[copied..token.at], &quoted(&new)]);
        copied = token.at + token.text.len();
    }
    Ok(filled + &query[copied..])
}

/// Splits the text after a `$` into a name and the rest.
fn split_name(text: &str) -> (&str, &str) {
    let braced = text.strip_prefix('{').and_then(|inner| inner.split_once('}'));
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    braced.unwrap_or_else(|| text.split_at(end.unwrap_or(text.len())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Query;

    #[test]
    fn a_value_stays_text() {
        let fill = |query| {
            with_values(query, |name| match name {
                "version" => Some(Ok("1.4".to_string())),
                "odd" => Some(Ok("\"} or up{a=\"\\\n$version".to_string())),
                "empty" => Some(Err("`empty` has no value".to_string())),
                _ => None,
            })
        };
        let query = r#"info{a='$version', b=~"v${version}-.*$", c="Outer$Inner"} # $empty"#;
        let expected = r#"info{a="1.4", b=~"v1\\.4-.*$", c="Outer$Inner"} # $empty"#;
        assert_eq!(fill(query).as_deref(), Ok(expected));

        let inputs = fill(r#"info{a="$odd"}"#)
            .and_then(|text| Query::parse(&text))
            .map(|query| query.inputs().selectors);
        let [input] = inputs.as_deref().unwrap_or_default() else { panic!("{inputs:?}") };
        assert!(
            input.matchers.iter().any(|matcher| matcher.value() == "\"} or up{a=\"\\\n$version"),
            "{input:?}"
        );

        assert_eq!(fill(r#"info{a!="$empty"}"#), bad("`empty` has no value"));
        assert!(fill(r#"info{a!="$verison"}"#).is_err());
    }
}
