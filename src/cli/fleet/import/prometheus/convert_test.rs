#![allow(clippy::unwrap_used)]

use clap::{Args, FromArgMatches};
use rscaler_types::Kind;
use serde_json::{Value, json};

use super::names::Existing;
use super::{RulesArgs, TITLES, convert, rules};
use crate::objects::sources::Sources;

/// The documents and the report.
fn import(yaml: &str, existing: &Existing) -> (Vec<Value>, String) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, yaml).unwrap();
    let path = file.path().to_str().unwrap();
    let line = ["rules", path, "--cluster", "web", "--notify", "ops"];
    let args = RulesArgs::from_arg_matches(
        &RulesArgs::augment_args(clap::Command::new("rules")).get_matches_from(line),
    )
    .unwrap();
    let import = convert::convert(&rules::read(&Sources::read(&args.files).unwrap()), &args, existing);
    (
        import.documents.iter().map(|document| json!(document)).collect(),
        import.report(&TITLES).replace(path, "file"),
    )
}

fn group(rules: Value) -> String {
    json!({"groups": [{"name": "g", "rules": rules}]}).to_string()
}

fn names(documents: &[Value]) -> Vec<&str> {
    documents.iter().map(|document| document["name"].as_str().unwrap()).collect()
}

#[test]
fn a_rule_becomes_a_counter_and_a_trigger_and_all_that_is_lost_is_told() {
    let yaml = "
kind: PrometheusRule
spec:
  groups:
    - name: hosts
      interval: 30s
      limit: 5
      labels: {team: ops, severity: info}
      rules:
        - alert: CPUTooHigh
          expr: 'cpu{job=\"node\"} > 80 # percent'
          for: 1w
          keep_firing_for: 5m
          labels: {severity: page, tier: 1, owner: '{{ $labels.owner }}'}
          annotations:
            summary: '{{ $labels.cpu }} is at {{ $value | humanize }} (instance {{ $labels.instance }})'
            runbook_url: https://example.com/cpu
            dashboard: cpu
        - {alert: Slow, expr: up, for: 8d}
        - {alert: Typo, expr: up, fr: 1m}
        - {alert: Broken, expr: 'up >'}
---
kind: ConfigMap
";
    let (documents, report) = import(yaml, &Existing::new());
    assert_eq!(names(&documents), ["alert_cpu_too_high_page", "cpu-too-high-page.web"]);
    let (counter, trigger) = (&documents[0], &documents[1]);
    assert_eq!(counter["query"], "count without () (cpu{job=\"node\"} > 80 # percent\n)");
    assert_eq!((&counter["interval"], &counter["default"]), (&json!("30s"), &json!(0)));
    assert_eq!(trigger["for"], "7d");
    assert_eq!(trigger["description"], "<cpu> is at <value>\nhttps://example.com/cpu");
    assert_eq!(
        trigger["labels"],
        json!({"alertname": "CPUTooHigh", "rule_group": "hosts", "severity": "page", "team": "ops", "tier": "1"})
    );
    for told in [
        "file:19: Slow: for: ",
        "file:20: Typo: `fr` is no field",
        "file:21: Broken: ",
        "file:23: this document has no list `groups`",
        "`limit` of the group is ignored: CPUTooHigh",
        "`keep_firing_for` is ignored",
        "matchers on `job`",
        "label `owner` is left out",
        "annotation `dashboard` is left out",
        "templates are not filled in",
    ] {
        assert!(report.contains(told), "{told}: {report}");
    }
}

#[test]
fn recording_rules_are_inlined_where_that_means_the_same() {
    let of = |expr: &str| {
        let rules = json!([
            {"record": "a:b", "expr": "x + 1"},
            {"record": "rate", "expr": "2 * a:b"},
            {"record": "two", "expr": "1", "labels": {"k": "$1"}},
            {"record": "two", "expr": "y"},
            {"record": "loop", "expr": "loop + loop"},
            {"record": "unread", "expr": "x", "four": "1m"},
            {"alert": "A", "expr": expr},
        ]);
        let (documents, report) = import(&group(rules), &Existing::new());
        documents.first().map(|counter| counter["query"].as_str().unwrap().to_string()).ok_or(report)
    };
    for (expr, inlined) in [
        ("rate > 1", "(2 * (x + 1)) > 1"),
        (r#"sum by (rate) (rate(z{rate="a:b\""}[5m]))"#, r#"sum by (rate) (rate(z{rate="a:b\""}[5m]))"#),
        ("max_over_time(a:b[5m:1m])", "max_over_time((x + 1)[5m:1m])"),
        ("two{}", r#"((label_replace(vector(1), "k", "$$1", "", "")) or (y))"#),
        ("a:b{k!='v'} > 1", r#"((x + 1) unless on (k) label_replace(vector(1), "k", 'v', "", "")) > 1"#),
    ] {
        assert_eq!(of(expr), Ok(format!("count without () ({inlined})")));
    }
    for (expr, why) in [
        ("avg_over_time(a:b[5m])", "stored samples of the recording rule `a:b`"),
        ("a:b offset 1h", "stored samples"),
        ("timestamp(a:b)", "stored samples"),
        ("a:b{k=~'v'}", "with `k=~'v'`"),
        ("{__name__='a:b'}", "in braces"),
        ("loop", "needs itself"),
        ("unread", "which can't be read"),
        ("ALERTS{a='b'}", "no series `ALERTS`"),
    ] {
        assert!(of(expr).is_err_and(|report| report.contains(why)), "{expr}: {:?}", of(expr));
    }
}

#[test]
fn names_stay_apart_and_replace_only_what_the_same_rule_has_made() {
    let long = "Long".repeat(20);
    let alerts = ["Down", "down", "Mine", "Again", "ü", &format!("{long}A"), &format!("{long}B")];
    let again = json!({"labels": {"alertname": "Again", "rule_group": "g"}, "clusters": ["db"]});
    let existing = Existing::from([
        ((Kind::Trigger, "mine.web".to_string()), json!({})),
        ((Kind::Counter, "alert_again".to_string()), again),
    ]);
    let (documents, report) =
        import(&group(alerts.map(|name| json!({"alert": name, "expr": "up"})).into()), &existing);
    let names = names(&documents);
    assert_eq!(
        names[..10].join(" "),
        "alert_down down.web alert_down_2 down.web-2 alert_mine mine.web-2 alert_again again.web alert_rule rule.web"
    );
    assert_eq!(documents[6]["clusters"], json!(["db", "web"]));
    assert!(names[10] != names[12] && names[11] != names[13], "{names:?}");
    assert!(report.contains("the trigger is named mine.web-2: Mine") && !report.contains("Long"), "{report}");
}
