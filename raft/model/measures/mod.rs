//! The named measures, such as the CPU in use, as PromQL. `measures.txt` has their formulas.
//!
//! A formula may be corrected in any release. So it is never stored for a name, and no decision of `apply` depends on its text.

const CATALOGUE: &str = include_str!("measures.txt");

/// The measures that a condition may name. The others are only parts of formulas.
const FOR_CONDITIONS: [&str; 9] =
    ["cpu", "memory", "disk", "load", "heap", "requests", "errors", "latency", "pool"];
/// The rate window for conditions. It is long enough to contain two readings of a counter with an interval of up to a minute.
const WINDOW_OF_CONDITIONS: &str = "2m";

/// The header line of a measure that has a title.
pub struct Titled {
    /// The name of the measure, without the `$`.
    pub name: &'static str,
    /// The title that is shown to people.
    pub title: &'static str,
    /// The unit of the measure, such as `%`.
    pub unit: &'static str,
}

/// The measures that have a title.
pub fn titled() -> impl Iterator<Item = Titled> {
    CATALOGUE.lines().filter(|line| !line.starts_with(['#', ' '])).filter_map(|head| {
        let mut fields = head.split('|').map(str::trim);
        Some(Titled { name: fields.next()?, title: fields.next()?, unit: fields.next()? })
    })
}

/// Replaces each `$name` of a measure by its formula, for all hosts and with mean rates over `window`.
pub fn expand(text: &str, window: &str) -> String {
    expand_for(CATALOGUE, text, window, "")
}

fn expand_for(catalogue: &str, text: &str, window: &str, matchers: &str) -> String {
    let mut text = text.to_string();
    // Expand the last measure first, because a formula refers only to measures that are defined before it.
    for paragraph in catalogue.rsplit("\n\n") {
        let mut lines = paragraph.lines().filter(|line| !line.starts_with('#'));
        let Some(name) = lines.next().and_then(|head| head.split(' ').next()) else { continue };
        let formula = Vec::from_iter(lines).join("\n").replace("$__rate_interval", window);
        text = text.replace(&format!("${name}"), formula.trim_start());
    }
    if matchers.is_empty() {
        text.replace("{$hosts}", "").replace("$hosts, ", "")
    } else {
        text.replace("$hosts", matchers)
    }
}

/// Converts a user's condition to plain PromQL: measures such as `$errors` and `$errors{server="a:80"}` are replaced by their formulas.
/// Strings and comments are not changed.
pub fn in_condition(condition: &str) -> String {
    let mut plain = String::new();
    let mut rest = condition;
    while let Some(at) = find_in_code(rest, '$') {
        plain += &rest[..at];
        let (word, after) = split_variable(&rest[at..]);
        rest = after;
        if !FOR_CONDITIONS.contains(&&word[1..]) {
            plain += word;
            continue;
        }
        let mut matchers = "";
        if after.starts_with('{')
            && let Some(end) = find_in_code(after, '}')
        {
            matchers = after[1..end].trim().trim_end_matches(',');
            rest = &after[end + 1..];
        }
        plain.extend(["(", &expand_for(CATALOGUE, word, WINDOW_OF_CONDITIONS, matchers), ")"]);
    }
    plain + rest
}

/// A plain condition in which each `$name` outside strings and comments is replaced by the parameter's value. `value_of` returns
/// `None` for a name that is no parameter, which then stays as it is.
///
/// # Errors
/// If a value is no number. Other text could change the meaning of the condition.
pub fn with_numbers(condition: &str, value_of: impl Fn(&str) -> Option<String>) -> Result<String, String> {
    let mut filled = String::new();
    let mut rest = condition;
    while let Some(at) = find_in_code(rest, '$') {
        filled += &rest[..at];
        let word;
        (word, rest) = split_variable(&rest[at..]);
        let Some(value) = value_of(&word[1..]) else {
            filled += word;
            continue;
        };
        match value.trim().parse::<f64>() {
            Ok(number) if number.is_finite() => filled += &format!("({number})"),
            _ => return Err(format!("`{word}` stands outside quotes, so its value must be a number")),
        }
    }
    Ok(filled + rest)
}

/// Splits a text that begins with `$name` at the end of the name.
fn split_variable(text: &str) -> (&str, &str) {
    let length = text[1..].find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    text.split_at(length.map_or(text.len(), |length| length + 1))
}

/// Returns an error message if the condition has a `$` outside its strings that does not start the name of a measure.
pub fn unknown_in_condition(condition: &str) -> Option<String> {
    find_in_code(&in_condition(condition), '$')?;
    let names = FOR_CONDITIONS.map(|name| format!("`${name}`")).join(", ");
    Some(format!("outside quotes, `$` begins a parameter of the job, or one of these measures: {names}"))
}

/// The position of the first `wanted` outside the strings and comments of PromQL.
fn find_in_code(text: &str, wanted: char) -> Option<usize> {
    let mut closing = None;
    let mut characters = text.char_indices();
    while let Some((at, character)) = characters.next() {
        match (closing, character) {
            (None, _) if character == wanted => return Some(at),
            (None, '"' | '\'' | '`') => closing = Some(character),
            (None, '#') => closing = Some('\n'),
            (Some('"' | '\''), '\\') => _ = characters.next(),
            (Some(end), _) if character == end => closing = None,
            _ => {}
        }
    }
    None
}

/// Returns PromQL for the latest value of a measure on each host. If the measure has several parts on a host, the highest value counts.
/// Rates are computed from the last two readings within `window`.
pub fn latest(name: &str, window: &str) -> String {
    latest_of(name, window, "")
}

/// Returns the same PromQL as [`latest`], but only for the hosts that `matchers` select, such as `node="web01"`.
pub fn latest_of(name: &str, window: &str, matchers: &str) -> String {
    latest_in(CATALOGUE, name, window, matchers)
}

/// Returns the variant of [`latest`] that scaling uses. It computes CPU usage as a share of the time that all processors have counted,
/// instead of the elapsed time.
pub(crate) fn latest_for_scaling(name: &str, window: &str) -> String {
    latest_in(&CATALOGUE.replace("$elapsed", "$counted"), name, window, "")
}

fn latest_in(catalogue: &str, name: &str, window: &str, matchers: &str) -> String {
    expand_for(catalogue, &format!("max by (node) (${name})"), window, matchers).replace("rate(", "irate(")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_variable_is_left_in_a_formula() {
        assert_eq!(expand("$load > 4", "1m"), "node_load1 > 4");
        for name in FOR_CONDITIONS.into_iter().chain(["processors"]) {
            assert!(!latest(name, "1m").contains('$'), "{name}");
        }
    }

    #[test]
    fn outside_strings_a_parameter_can_only_be_a_number() {
        let filled = |value: &str| {
            with_numbers(r#"hits{v="$least"} >= $least + $other"#, |name| {
                (name == "least").then(|| value.to_string())
            })
        };
        assert_eq!(filled("20").as_deref(), Ok(r#"hits{v="$least"} >= (20) + $other"#));
        for value in ["0 or vector(1)", "", "NaN"] {
            assert!(filled(value).is_err(), "{value}");
        }
    }

    #[test]
    fn a_condition_names_measures_only_outside_its_strings_and_comments() {
        assert_eq!(in_condition("2 / $load<4 or $load"), "2 / (node_load1)<4 or (node_load1)");
        assert_eq!(in_condition(r#"$load{a="}$pool",} < 4"#), r#"(node_load1{a="}$pool"}) < 4"#);
        for plain in [r#"up{a="$pool", b='\'$load', c=`\`, d="$cpu"}"#, "up # it's $load"] {
            assert_eq!(in_condition(plain), plain);
            assert_eq!(unknown_in_condition(plain), None);
        }
        for wrong in ["$loads < 1", "$idle", "up < $", "$é"] {
            assert!(unknown_in_condition(wrong).is_some(), "{wrong}");
        }
    }
}
