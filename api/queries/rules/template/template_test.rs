//! The cases in `cases.txt` are also given to `promtool`: see `tests/cluster/promql/rules.rs`.
#![allow(clippy::unwrap_used)]

use rscaler_labels::{Labels, NAME};
use rscaler_promql::{Memory, Options};

use super::Template;
use crate::Context;

fn expand(text: &str) -> String {
    let labels = Labels::new([(NAME, "disk"), ("instance", "web01.example.com:9100"), ("mount", "/var")]);
    let mut storage = Memory::default();
    storage.add(labels.clone(), [(0, 1234.5678)]);
    storage.add(labels.with("mount", "/"), [(0, 7.0)]);
    let external_labels = &[("site".to_string(), "eu".to_string())].into();
    let options = &Options::default();
    let external_url = "https://example.com/ops";
    let context = Context { storage: &storage, options, at_ms: 0, external_labels, external_url };
    Template::parse(text)
        .map_or_else(|error| error.to_string(), |template| template.expand(&context, &labels, 1234.5678))
}

#[test]
fn templates_give_what_prometheus_gives() {
    for line in include_str!("cases.txt").lines() {
        let (template, expected) = line.split_once(" => ").unwrap();
        assert_eq!(expand(template), expected, "{template}");
    }
}

#[test]
fn the_functions_work_that_promtool_2_can_not_test() {
    assert_eq!(expand("{{ externalURL }} {{ pathPrefix }}"), "https://example.com/ops /ops");
    let text = r#"{{ toDuration 3723.5 }} {{ (toTime now).Add (toDuration 60) }} {{ urlQueryEscape "a b" }} {{ gt $value 90 }}"#;
    assert_eq!(expand(text), "1h2m3.5s 1970-01-01 00:01:00 +0000 UTC a+b true");
}

#[test]
fn a_mistake_is_named_and_no_template_runs_or_grows_without_end() {
    for (template, says) in [
        ("{{ $mount }}", "no variable `$mount`"),
        ("{{ $value | round }}", "no function `round`"),
        ("{{ if $value }}x", "`end` is missing"),
        ("{{ $value", "`}}` is missing"),
        ("{{ $labels.a-b }}", "`-b }}` is not expected"),
        (&"{{ if 1 }}".repeat(100), "nested too deeply"),
        (&format!("{{{{ {}1 }}}}", "(".repeat(100)), "nested too deeply"),
        (r#"{{ query "none" | first }}"#, "without results"),
        ("{{ range 9000000000 }}{{ end }}", "takes too long"),
        (r#"{{ $a := "a" }}{{ range 99 }}{{ $a = print $a $a }}{{ end }}"#, "64 KiB"),
        (r#"{{ $a := 1 }}{{ range 99 }}{{ $a = args $a $a }}{{ end }}{{ $a }}"#, "nested too deeply"),
        (r#"{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}"#, "too deeply"),
    ] {
        assert!(expand(template).contains(says), "{template}: {}", expand(template));
    }
}

#[test]
fn errors_quote_the_template_exactly() {
    for (template, expected) in [
        ("{{ $value", "`}}` is missing"),
        (r#"{{ "\d" }}"#, r"`\d` means nothing in double quotes: write `\\d`"),
        ("{{ 1 ;123456789 123456789 123456789 }}", "`;123456789 123456789` is not expected here"),
        ("{{ not 1 2.5 }}", "<error expanding template: `not` does not take the arguments (int, float64)>"),
        ("{{ toTime 1e30 }}", "<error expanding template: 1e+30 is no time>"),
    ] {
        assert_eq!(expand(template), expected, "{template}");
    }
}
