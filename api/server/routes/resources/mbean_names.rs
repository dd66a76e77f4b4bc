//! Warns of names of MBeans that every JVM refuses. They are not refused here, because documents that have one stay valid.
//!
//! Source: the grammar in the documentation of `javax.management.ObjectName`.

use std::collections::BTreeSet;

use rscaler_model::{ActionKind, CounterSource, Spec};

/// The warning about the `mbean` of a counter or an action.
pub(super) fn warning(spec: &Spec) -> Option<String> {
    let name = match spec {
        Spec::Counter(counter) if let CounterSource::Jmx(jmx) = &counter.source => &jmx.mbean,
        Spec::Counter(counter) if let CounterSource::Jvm(jvm) = &counter.source => {
            jvm.include.iter().chain(&jvm.exclude).find(|name| check(name).is_err())?
        }
        Spec::Action(action) if let ActionKind::JmxInvoke(invoke) = &action.kind => &invoke.mbean,
        _ => return None,
    };
    check(name).err().map(|why| format!("mbean `{name:.200}` is malformed, so no JVM will accept it: {why}"))
}

fn check(name: &str) -> Result<(), &'static str> {
    let (_, mut rest) = name.split_once(':').ok_or("it needs a `:` after its domain")?;
    let mut keys = BTreeSet::new();
    loop {
        let (key, after) = match rest.strip_prefix('*') {
            Some(after) => ("*", after),
            None => {
                let pair = rest.split_once('=');
                let pair = pair.filter(|(key, _)| !key.is_empty() && !key.contains([':', ',', '*', '?']));
                let (key, value) =
                    pair.ok_or("each part is `key=value` or `*`, and a key has none of `:,*?`")?;
                (key, after_value(value)?)
            }
        };
        if !keys.insert(key) {
            return Err("it has a key twice");
        }
        rest = match after.strip_prefix(',') {
            None if after.is_empty() => return Ok(()),
            // Java overlooks a comma after a final `*`.
            Some("") if key == "*" => return Ok(()),
            None => return Err("a `,` must follow a `*` and a value in quotes"),
            Some(next) => next,
        };
    }
}

/// The text after the value with which `text` begins.
fn after_value(text: &str) -> Result<&str, &'static str> {
    let Some(quoted) = text.strip_prefix('"') else {
        let (value, after) = text.split_at(text.find(',').unwrap_or(text.len()));
        return if value.contains([':', '=', '"']) {
            Err("a value with `:`, `=` or `\"` needs quotes")
        } else {
            Ok(after)
        };
    };
    let mut chars = quoted.chars();
    while let Some(next) = chars.next() {
        match next {
            '"' => return Ok(chars.as_str()),
            '\\' if !matches!(chars.next(), Some('\\' | '"' | '*' | '?' | 'n')) => {
                return Err("in quotes, only one of `\\\"*?n` may follow a `\\`");
            }
            _ => {}
        }
    }
    Err("a quote is not closed")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_judged_as_java_does() {
        for name in ["a:b=c", "*:*", ":b=", "a:*,b=c*", "a:b=c,*,", r#"a:b="/x:y,=\"\\\n",c=C\d"#, "a:b c= d"]
        {
            assert_eq!(check(name), Ok(()), "{name}");
        }
        for name in [
            "a:b=/x:y",
            "a:b=c=d",
            "a:b=c,d",
            "a:b=c,",
            "a:b=c,b=d",
            "a:*,*",
            "a:b*=c",
            "a:*b=c",
            r#"a:b="c"#,
            r#"a:b="c"d"#,
            r#"a:b="\x""#,
        ] {
            assert!(check(name).is_err(), "{name}");
        }
    }
}
