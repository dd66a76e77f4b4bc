//! `apply` says what a change does to the expressions that read a counter, and the other way round.

use super::apply;
use crate::support::start;

const PRESENT: &str = r#"
- {kind: cluster, name: web}
- {kind: cluster, name: db}
- {kind: counter, name: orders-pending, type: push, clusters: [web]}
- {kind: counter, name: depth, type: push, clusters: [web]}
- {kind: counter, name: linux, type: linux, collect: [vmstat], clusters: [db]}
- {kind: trigger, name: kills, expr: "increase(node_vmstat_oom_kill[5m]) > 0"}
- {kind: trigger, name: deep, expr: depth > 5}
"#;

#[tokio::test]
async fn expressions_and_counters_are_checked_against_each_other() {
    let fixture = start().await;
    fixture.apply(PRESENT).await;
    let trigger = |fields: &str| format!("{{kind: trigger, name: new, clusters: [web], {fields}}}");
    let repair = |script: &str| {
        trigger(&format!("expr: depth > 1, steps: [{{target: firing-node, script: '{script}'}}]"))
    };
    let linux = "kind: counter, name: linux, type: linux, clusters: [db]";
    for (document, expected) in [
        (trigger("expr: depth > 1"), None),
        (trigger("expr: dept > 1"), Some("gives the metric `dept`")),
        (trigger("expr: dept > 1, enabled: false"), None),
        (trigger("expr: dept > 1 or depth > 1"), None),
        (trigger("expr: up == 0"), None),
        (trigger("expr: orders-pending > 5"), Some(r#"write `{"orders-pending"}`"#)),
        (trigger(r#"expr: '{"orders-pending"} > 5'"#), None),
        (
            format!(
                "[{}, {{kind: counter, name: age, type: push, clusters: [web]}}]",
                trigger("expr: age > 1")
            ),
            None,
        ),
        // A counter that has not been read yet may give it.
        ("{kind: trigger, name: new, expr: node_load1 > 1}".to_string(), None),
        (
            "{kind: trigger, name: new, expr: node_hwmon_temp_celsius > 80}".to_string(),
            Some("add `hwmon` to `collect`"),
        ),
        ("{kind: cluster, name: web, unhealthy: 'probe_success == 0'}".to_string(), Some("`probe_success`")),
        (format!("{{{linux}}}"), Some("`node_vmstat_oom_kill` for trigger `kills`")),
        (format!("{{{linux}, collect: [all]}}"), None),
        (format!("{{{linux}, collect: [vmstat], drop: ['node_vmstat_.*']}}"), Some("trigger `kills`")),
        (repair("ls {{ $labels.mountpoint }}"), Some("`$RSCALER_LABEL_mountpoint`")),
        (repair("echo {{ $value | humanize }}"), Some("`$RSCALER_VALUE`")),
        (
            "{kind: job, name: new, cluster: web, parameters: [{name: version}], steps: [{script: 'get {{version}}'}]}".to_string(),
            Some("`$version`"),
        ),
        (
            "{kind: action, name: new, type: command, parameters: [{name: version}], script: 'get {{ .version }}'}".to_string(),
            Some("`$version`"),
        ),
        (
            format!(
                "[{{kind: file, name: fix, content: 'ls {{{{ .Labels.node }}}}'}}, {}]",
                trigger("expr: depth > 1, steps: [{target: firing-node, script: {file: fix}}]")
            ),
            Some("`$RSCALER_LABEL_node`"),
        ),
        (trigger("expr: dept > 1 or dep > 1"), Some("gives the metric `dept`")),
        (
            "{kind: job, name: new, cluster: web, steps: [{verify: orders-pending < 1}]}".to_string(),
            Some("as a subtraction"),
        ),
        (
            "{kind: counter, name: all, type: query, clusters: [web], query: sum(orders-pending)}".to_string(),
            Some("as a subtraction"),
        ),
        (repair("docker ps --format {{.Labels}}"), None),
    ] {
        let answer = apply(&fixture, "?dry_run=true", &document).await;
        assert_eq!(answer.status, 200, "{document}: {}", answer.text());
        let body = answer.json();
        let given =
            body["changes"].as_array().unwrap().iter().find_map(|change| change["warnings"][0].as_str());
        assert_eq!(given.is_some(), expected.is_some(), "{document}: {given:?}");
        assert!(given.unwrap_or_default().contains(expected.unwrap_or_default()), "{document}: {given:?}");
    }
}
