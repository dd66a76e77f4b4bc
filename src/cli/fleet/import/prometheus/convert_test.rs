#![allow(clippy::unwrap_used)]

use clap::{Args, FromArgMatches};
use rscaler_types::Kind;
use serde_json::{Value, json};

use super::names::Existing;
use super::{RulesArgs, TITLES, convert, read};

/// The documents and the report.
fn import(yaml: &str, existing: &Existing) -> (Vec<Value>, String) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, yaml).unwrap();
    let path = file.path().to_str().unwrap();
    let line = ["rules", path, "--cluster", "web", "--notify", "ops", "--job", "node=linux"];
    let args = RulesArgs::from_arg_matches(
        &RulesArgs::augment_args(clap::Command::new("rules")).get_matches_from(line),
    )
    .unwrap();
    let import = convert::convert(&read(&args).unwrap(), &args, existing);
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
fn each_rule_becomes_one_document_and_every_loss_is_reported() {
    let yaml = "
kind: PrometheusRule
spec:
  groups:
    - name: hosts
      interval: 30s
      limit: 5
      partial_response_strategy: warn
      labels: {team: ops}
      rules:
        - {record: 'cpu:max', expr: 'max by (node) (cpu{job=\"node\"})'}
        - alert: CPUTooHigh
          expr: cpu:max > 80
          for: 2w
          keep_firing_for: 5m
          labels: {severity: page, tier: 1.10, owner: '{{ $labels.owner }}'}
          annotations: {summary: '{{ $labels.cpu }} is at {{ $value | humanize }}', dashboard: cpu}
        - {alert: Typo, expr: up, fr: 1m}
        - {alert: Broken, expr: 'up >'}
        - {alert: Template, expr: up, annotations: {summary: '{{ nothing }}'}}
---
kind: ConfigMap
";
    let (documents, report) = import(yaml, &Existing::new());
    let counter = json!({"kind": "counter", "name": "cpu-max.web", "labels": {"rule_group": "hosts", "team": "ops"},
        "type": "record", "metric": "cpu:max", "expr": "max by (node) (cpu{job=\"linux\"})",
        "clusters": ["web"], "interval": "30s", "timeout": "30s", "group": "hosts", "limit": 5});
    let trigger = json!({"kind": "trigger", "name": "cpu-too-high-page.web",
        "labels": {"alertname": "CPUTooHigh", "rule_group": "hosts", "severity": "page", "team": "ops", "tier": "1.10", "owner": "{{ $labels.owner }}"},
        "expr": "cpu:max > 80", "for": "14d", "keep_firing_for": "5m", "notify": ["ops"], "flapping": 0,
        "annotations": {"summary": "{{ $labels.cpu }} is at {{ $value | humanize }}", "dashboard": "cpu"},
        "clusters": ["web"], "interval": "30s", "group": "hosts", "position": 1, "limit": 5});
    assert_eq!(documents, [counter, trigger]);
    for message_part in [
        "file:18: Typo: `fr` is not a field",
        "file:19: Broken: ",
        "file:20: Template: annotations.summary: ",
        "file:22: this document has no list `groups`",
        "`partial_response_strategy` of the group is ignored: CPUTooHigh",
    ] {
        assert!(report.contains(message_part), "{message_part}: {report}");
    }
}

#[test]
fn names_stay_apart_and_replace_only_what_the_same_rule_has_made() {
    let long = "Long".repeat(20);
    let alerts = ["Down", "down", "Mine", "Again", "ü", &format!("{long}A"), &format!("{long}B")];
    let labels = json!({"alertname": "Again", "rule_group": "g"});
    let existing = Existing::from([
        ((Kind::Trigger, "mine.web".to_string()), json!({})),
        ((Kind::Trigger, "again.web".to_string()), json!({"labels": labels, "cluster": "web"})),
    ]);
    let (documents, report) =
        import(&group(alerts.map(|name| json!({"alert": name, "expr": "up"})).into()), &existing);
    let names = names(&documents);
    assert_eq!(names[..5].join(" "), "down.web down.web-2 mine.web-2 again.web rule.web");
    assert_ne!(names[5], names[6]);
    assert!(report.contains("the trigger is named mine.web-2: Mine") && !report.contains("Long"), "{report}");
}

#[test]
fn a_rule_keeps_its_name_if_one_with_the_same_name_is_put_before_it_and_a_changed_expression_is_reported() {
    let made =
        |group: &str, expr: &str| json!({"labels": {"alertname": "Burn"}, "group": group, "expr": expr});
    let existing = Existing::from([
        ((Kind::Trigger, "burn.web".to_string()), made("a", "up")),
        ((Kind::Trigger, "burn.web-2".to_string()), made("b", "down")),
    ]);
    let groups =
        ["new", "a", "b"].map(|name| json!({"name": name, "rules": [{"alert": "Burn", "expr": "up"}]}));
    let (documents, report) = import(&json!({"groups": groups}).to_string(), &existing);
    assert_eq!(names(&documents), ["burn.web-3", "burn.web", "burn.web-2"]);
    assert!(report.contains("import all files together: Burn"), "{report}");
}
