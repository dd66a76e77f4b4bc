//! Parses the names of MBeans and patterns without Java.

use std::collections::BTreeMap;

use rscaler_mbeans::{ObjectName, unquoted};

/// Whether a name is a pattern. An escaped wildcard within quotes does not count.
pub(crate) fn is_pattern(mbean: &str) -> bool {
    let mut escaped = false;
    mbean.chars().any(|c| {
        let wild = matches!(c, '*' | '?') && !escaped;
        escaped = c == '\\' && !escaped;
        wild
    })
}

/// Returns the part of the name that the pattern's wildcards match. `Reads.instance` in Java does the same.
pub(super) fn instance(pattern: &str, name: &str) -> String {
    let name = ObjectName::parse(name);
    let fixed = ObjectName::parse(pattern);
    let mut open: Vec<(&str, String)> = Vec::new();
    if is_pattern(fixed.domain) {
        open.push(("domain", name.domain.to_string()));
    }
    let all: BTreeMap<&str, &str> = name.keys.into_iter().collect();
    open.extend(
        all.into_iter().filter(|key| !fixed.keys.contains(key)).map(|(key, value)| (key, unquoted(value))),
    );
    match open.as_slice() {
        [(_, value)] => value.clone(),
        several => several.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(","),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instance_is_what_the_pattern_leaves_open() {
        for (pattern, name, is) in [
            ("java.lang:type=GarbageCollector,name=*", "java.lang:name=Copy,type=GarbageCollector", "Copy"),
            (
                "Catalina:type=ThreadPool,*",
                "Catalina:type=ThreadPool,name=\"http-nio-8080\"",
                "http-nio-8080",
            ),
            ("*:type=A", "x:type=A", "x"),
            ("a:b=*", r#"a:b="C:\\new\n\"\*""#, "C:\\new\n\"*"),
            ("a:*", "a:type=B,name=C", "name=C,type=B"),
        ] {
            assert_eq!(instance(pattern, name), is, "{pattern}");
        }
        assert!(is_pattern("a:b=*") && !is_pattern("a:b=\"\\*\""));
    }
}
