//! Makes the port in `instance` optional. Prometheus has `web01:9100` there, but a counter of type `linux` has `web01`.

use std::sync::LazyLock;

use regex_lite::Regex;
use rscaler_types::Dashboard;

use crate::queries;

const VARIABLE: &str = r"\$\w+|\$\{\w+(?::\w+)?\}|\[\[\w+\]\]";
/// A pattern for any host, such as `[^:]+` or `.*?`.
const ANY_HOST: &str = r"(?:\[\^[^\]]+\]|\.)[*+]\??";
/// A pattern for any port, or for that of the node exporter.
const ANY_PORT: &str = r"\(?(?:\.[*+]|\\{1,2}d[*+]|\[0-9\][*+]|9100)\)?";

/// A regular expression, and what replaces its matches.
type Rewrite = (Option<Regex>, &'static str);

static IN_QUERIES: LazyLock<[Rewrite; 2]> = LazyLock::new(|| {
    let matcher = format!(r#"\binstance\s*=~?\s*(["'])(\(?(?:{VARIABLE})\)?):({VARIABLE}|{ANY_PORT})["']"#);
    let label_replace = format!(r#"("instance"\s*,\s*")\({ANY_HOST}\):{ANY_PORT}""#);
    [
        (Regex::new(&matcher).ok(), "instance=~${1}${2}(:${3})?${1}"),
        (Regex::new(&label_replace).ok(), r#"${1}([^:]*):?(.*)""#),
    ]
});

/// Rewrites for the pattern of a variable over the label `instance`. If no group of a pattern matches, the whole value is used.
static IN_FILTERS: LazyLock<[Rewrite; 2]> = LazyLock::new(|| {
    let takes_host = format!(r"^\^?(?:\({ANY_HOST}\):(?:{ANY_PORT})?|(?:{ANY_HOST})?:9100)\$?$");
    let takes_port = format!(r"^\^?(?:{ANY_HOST})?:\([^()]*\)\$?$");
    [(Regex::new(&takes_host).ok(), "${0}|^[^:]+$$"), (Regex::new(&takes_port).ok(), "^[^:]*:?(.*)")]
});

/// Rewrites for the pattern that filters the result lines of a variable's query.
static IN_RESULT_FILTERS: LazyLock<[Rewrite; 1]> = LazyLock::new(|| {
    let takes_host = format!(r#"^[^(]*instance=\\?"\({ANY_HOST}\):[^(]*$"#);
    [(Regex::new(&takes_host).ok(), r#"instance="([^:"]+)"#)]
});

pub(crate) fn make_optional(dashboard: &mut Dashboard) {
    for expr in queries::all_mut(dashboard) {
        rewrite(expr, &*IN_QUERIES);
    }
    for variable in &mut dashboard.variables {
        match variable.label.as_str() {
            "instance" => rewrite(&mut variable.pattern, &*IN_FILTERS),
            "" => rewrite(&mut variable.pattern, &*IN_RESULT_FILTERS),
            _ => {}
        }
    }
}

fn rewrite(text: &mut String, rewrites: &[Rewrite]) {
    for (regex, replacement) in rewrites {
        if let Some(regex) = regex.as_ref()
            && text.contains(':')
        {
            *text = regex.replace_all(text, *replacement).into_owned();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_port_that_stands_for_any_host_becomes_optional() {
        for (rewrites, written, expected) in [
            (&IN_QUERIES[..], r#"a{instance=~"$node:$port"}"#, r#"a{instance=~"$node(:$port)?"}"#),
            (&IN_QUERIES[..], "a{instance = '${host}:9100'}", "a{instance=~'${host}(:9100)?'}"),
            (&IN_QUERIES[..], r#"a{instance=~"[[host]]:(.*)"}"#, r#"a{instance=~"[[host]](:(.*))?"}"#),
            (&IN_QUERIES[..], r#"f(a, "instance", "(.*):.*")"#, r#"f(a, "instance", "([^:]*):?(.*)")"#),
            (&IN_QUERIES[..], r#"up{instance="$host:9187", exported_instance="$host:$port"}"#, ""),
            (&IN_QUERIES[..], r#"up{instance=~".*:9100", instance!~"$host:.*"}"#, ""),
            (&IN_FILTERS[..], "([^:]+):.*", "([^:]+):.*|^[^:]+$"),
            (&IN_FILTERS[..], ".*:9100", ".*:9100|^[^:]+$"),
            (&IN_FILTERS[..], "[^:]+:(.*)", "^[^:]*:?(.*)"),
            (&IN_FILTERS[..], "(.*):9187", ""),
            (&IN_RESULT_FILTERS[..], r#".*instance="(.*?):9100".*"#, r#"instance="([^:"]+)"#),
        ] {
            let mut text = written.to_string();
            rewrite(&mut text, rewrites);
            assert_eq!(text, if expected.is_empty() { written } else { expected });
        }
    }
}
