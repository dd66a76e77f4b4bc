#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use rscaler_labels::{Labels, NAME};

use super::*;
use crate::{Memory, Options, Value};

/// Each measure as `MEASURE: LIMIT, LIMIT`.
fn outline(query: &str) -> String {
    let written = |limit: &Limit| match &limit.bound {
        Bound::Number(number) => format!("{} {number}", limit.op),
        Bound::Series(expr) => format!("{} [{expr}]", limit.op),
    };
    let measures = measures(query).unwrap().into_iter();
    let lines = measures.map(|measure| {
        format!("{}: {}", measure.watched, Vec::from_iter(measure.limits.iter().map(written)).join(", "))
    });
    Vec::from_iter(lines).join("; ")
}

#[test]
fn an_expression_is_taken_apart_into_measures_and_limits() {
    for (query, expected) in [
        ("errors > 123", "errors: > 123"),
        ("((a / (b > 0)) >= -0.5) # why", "a / (b > 0): >= -0.5"),
        ("123 < errors", "errors: > 123"),
        ("left < 6 * 3600", "left: < 21600"),
        ("age > 2d", "age: > 172800"),
        ("a offset -5m - -b > 1e3", "a offset -5m - -b: > 1000"),
        ("offset > 1", "offset: > 1"),
        (r#"a{b="> 5 or"} != 0"#, r#"a{b="> 5 or"}: != 0"#),
        ("10 < t < 30", "t: > 10, < 30"),
        ("t > 10 and t < 30", "t: > 10, < 30"),
        ("t < 10 OR (t > 30)", "t: < 10, > 30"),
        ("t unless t < 90", "t: >= 90"),
        ("a > 1 or b > 2", "a: > 1; b: > 2"),
        ("a > 1 and on (node) b > 2", "a: > 1; b: > 2"),
        ("a > 1 unless b > 2", "a: > 1"),
        ("a > 1 or absent(a)", "a: > 1"),
        ("a > 1 and (b == 0 or c)", "a: > 1"),
        ("a > 1 and on (job) b unless on (x) c", "(a) and on (job) b unless on (x) c: > 1"),
        ("(a or b) > 5", "a or b: > 5"),
        ("max by (node) (info and on (node) up == 0)", "up: == 0"),
        ("(up == 0) * on (node) group_left (role) roles", "up: == 0"),
        ("100 * (a > 0.5)", "a: > 0.5"),
        (r#"label_replace(a > 1, "b", "c", "", "")"#, "a: > 1"),
        ("count(up == 0) by (job) > 2", "count(up == 0) by (job): > 2"),
        ("used > on (node) group_left 0.9 * size", "used: > [0.9 * size]"),
        ("scalar(limit) < used", "used: > [vector(scalar(limit))]"),
        ("time() - 60 > last_run", "last_run: < [vector(time() - 60)]"),
        ("(a > bool 1) == 1", "a > bool 1: == 1"),
        ("absent(up == 1)", "group without () (absent(up == 1)): == 1"),
        ("a unless b", "group without () (a unless b): == 1"),
        ("sum(problems)", "sum(problems): "),
    ] {
        assert_eq!(outline(query), expected, "{query}");
    }
    assert_eq!(
        measures(&Vec::from_iter((0..90).map(|number| format!("m{number} > 1"))).join(" or ")).unwrap().len(),
        8
    );
}

#[test]
fn each_selector_gets_the_matcher() {
    let query =
        r#"sum by (x) (rate(a[1m] offset 1h)) / on (x) group_left {"b.c", t="{c}"} > bool offset or d{}"#;
    let expected = r#"sum by (x) (rate(a{m="1"}[1m] offset 1h)) / on (x) group_left {m="1", "b.c", t="{c}"} > bool offset{m="1"} or d{m="1"}"#;
    assert_eq!(within(query, r#"m="1""#).unwrap(), expected);
    assert_eq!(selector_texts(r#"rate(a{x="1"}[1m]) > b or b or absent(c)"#).unwrap(), [r#"a{x="1"}"#, "b"]);
}

#[test]
fn the_series_of_an_alert_keep_their_values() {
    let odd = "/$1\"} or up{a=\"\\\n";
    let mut memory = Memory::default();
    for (node, mount, value) in [("web01", odd, 90.0), ("web01", "/", 20.0), ("web02", odd, 10.0)] {
        memory.add(Labels::new([(NAME, "disk"), ("node", node), ("mount.point", mount)]), [(0, value)]);
    }
    let values = |query: &str, labels: &[(&str, &str)], names: Option<&[&str]>| {
        let narrowed = of_alert(query, &BTreeMap::from_iter(labels.iter().copied()), names).unwrap();
        let answer = Query::parse(&narrowed).unwrap().instant(&memory, 0, &Options::default()).unwrap();
        let Value::Vector(_, found) = answer.value else { panic!("{narrowed}") };
        Vec::from_iter(found.into_iter().map(|(_, value)| value))
    };
    let labels = [("node", "web01"), ("mount.point", odd), ("on", "of the trigger")];
    assert_eq!(values("disk", &labels, Some(&["node", "mount.point"])), [90.0]);
    assert_eq!(values("disk", &labels[..1], Some(&["node"])), [0.0; 0]);
    assert_eq!(values("sum by (node) (disk)", &labels, None), [110.0]);
    assert_eq!(values("disk - on () group_left avg(disk)", &labels, None), [50.0]);
    assert_eq!(values("disk - scalar(avg(disk))", &labels, None), [50.0]);
}

#[test]
fn a_unit_follows_from_the_metrics_only_if_the_arithmetic_keeps_it() {
    for (query, expected) in [
        ("max by (node) (avg_over_time(queue[5m]))", "jobs"),
        ("count(queue)", ""),
        ("queue * 2", ""),
        ("rate(sent_bytes_total[1m])", "bytes/s"),
        ("rate(errors_total[1m])", "/s"),
        ("100 * a / b", "%"),
        ("100 * (1 - a_bytes / b_bytes)", "%"),
        ("100 - avg(rate(cpu_seconds_total[1m])) * 100", "%"),
        ("100 * a", ""),
        ("a / b", ""),
        ("a_bytes / 1024", ""),
        ("hit_ratio", "ratio"),
        ("time() - last_run", "s"),
        ("rate(a_seconds_sum[1m]) / rate(a_seconds_count[1m])", "s"),
        ("histogram_quantile(0.9, sum by (le) (rate(a_seconds_bucket[5m])))", "s"),
    ] {
        assert_eq!(
            unit_of(query, &|name| (name == "queue").then(|| "jobs".to_string())),
            expected,
            "{query}"
        );
    }
}
