#![allow(clippy::unwrap_used)]

use rscaler_labels::Labels;
use rscaler_promql::{Memory, Options, Storage, parse_selector};
use serde_json::{Value as Json, json};

use super::*;

const HOUR_AGO: i64 = -3_600_000;

impl Store for Memory {
    fn label_values(&self, matchers: &[Matcher], label: &str) -> Option<BTreeSet<String>> {
        let series = self.select(matchers, HOUR_AGO, 0, usize::MAX).ok()?;
        let values = series.labels().iter().map(|labels| labels.get(label).to_string());
        Some(values.filter(|value| !value.is_empty()).collect())
    }

    fn evaluate(&self, query: &Query) -> Result<Value, Error> {
        Ok(query.instant(self, 0, &Options::default())?.value)
    }
}

/// The answer for a dashboard with a panel for each query, if each of `series` is stored with the value 1. A series of the
/// host `gone` has ended an hour ago.
fn import(series: &[&str], variables: &Json, queries: &[&str]) -> Json {
    let mut store = Memory::default();
    for selector in series {
        let matchers = parse_selector(selector).unwrap();
        let at = if selector.contains("gone") { HOUR_AGO } else { 0 };
        store.add(Labels::new(matchers.iter().map(|matcher| (matcher.name(), matcher.value()))), [(at, 1.0)]);
    }
    let panel =
        |expr: &&str| json!({"type": "timeseries", "targets": [{"expr": expr, "legendFormat": "{{node}}"}]});
    let source =
        json!({"panels": Vec::from_iter(queries.iter().map(panel)), "templating": {"list": variables}});
    json!(crate::convert(&source, &[], Some(&store)).unwrap())
}

fn variable(name: &str, query: &str, regex: &str) -> Json {
    json!({"type": "query", "name": name, "query": query, "regex": regex})
}

#[test]
fn a_job_is_offered_only_if_it_has_most_metrics_of_the_one_that_is_asked_for() {
    let series = [
        r#"cpu{job="linux", instance="a"}"#,
        r#"load{job="linux", instance="a"}"#,
        r#"go_info{job="linux"}"#,
    ];
    let variables = json!([
        variable("host", r#"label_values(cpu{job="node"}, instance)"#, ""),
        {"type": "constant", "name": "job", "query": "node"},
    ]);
    let queries = [
        r#"max_over_time(cpu{job="node", instance="${host}"}[$__rate_interval]) / load{job="$job"}"#,
        r#"go_info{job="store"} + chunks{job="store"} + blocks{job="store"}"#,
        r#"load{job=~"lin.*"}"#,
        r#"go_info{job="exporter"} or vector(0)"#,
    ];
    let answer = import(&series, &variables, &queries);
    assert_eq!(
        answer["jobs"],
        json!([{"asked": "exporter"}, {"asked": "node", "stored": "linux"}, {"asked": "store"}])
    );
    let fallback = r#"no series of a query fits `job="exporter"`, so it may show only its fallback"#;
    let empty = ["no series of `blocks`, `chunks`", fallback];
    let empty = empty.map(|what| json!({"place": "a panel without a title", "what": what}));
    assert_eq!(answer["without_samples"], json!(empty));
}

#[test]
fn each_query_without_a_value_is_named_with_its_cause() {
    let series = [r#"size{fstype="xfs", instance="a"}"#, r#"load{instance="b"}"#];
    let variables = json!([variable("env", "label_values(size, env)", "")]);
    for (query, message_part) in [
        (r#"size{instance="a", fstype=~"ext.*"}"#, r#"fits `fstype=~"ext.*"`"#),
        (r#"size{instance="$env"}"#, "the variable `$env` has no values"),
        ("size / on (instance) load", "no result now"),
        ("(size - 1) / 0", "only NaN"),
        ("rate(size[$window])", "a query fails"),
        ("sum(gone) or vector(0)", "no series of `gone`"),
        (r#"count(load{instance=~".*:9100"} == 0) or vector(0)"#, r#"fits `instance=~".*:9100"`"#),
    ] {
        let answer = import(&series, &variables, &[query]);
        let notes = &answer["without_samples"];
        assert!(
            notes[0]["what"].as_str().is_some_and(|note| note.contains(message_part)),
            "{query}: {notes}"
        );
    }
    assert_eq!(import(&series, &variables, &[r#"size{env="$env"}"#])["without_samples"], json!([]));
}

#[test]
fn a_query_for_several_versions_of_an_exporter_needs_only_one() {
    let series = [r#"free_bytes{instance="a"}"#];
    let notes = |query| import(&series, &json!([]), &[query])["without_samples"].take();
    assert_eq!(notes("free or free_bytes"), json!([]));
    for query in ["free or unused", "free_bytes + free", "sum(free_bytes) + (sum(free) or vector (0))"] {
        assert!(notes(query)[0]["what"].as_str().unwrap().starts_with("no series of `free`"), "{query}");
    }
}

#[test]
fn a_variable_that_names_itself_stands_for_any_value() {
    let variables = json!([
        variable("disk", r#"label_values(size{instance=~"$host"}, device)"#, ""),
        variable("host", r#"label_values(size{instance=~"$host"}, instance)"#, ""),
    ]);
    let query = r#"size{instance="$host", device="$disk"}"#;
    let answer = import(&[r#"size{instance="a", device="sda"}"#], &variables, &[query]);
    assert_eq!(answer["without_samples"], json!([]));
}

#[test]
fn queries_are_not_tried_on_a_removed_host() {
    let variables = json!([variable("host", "label_values(load, instance)", "")]);
    let series = [r#"load{instance="gone"}"#, r#"load{instance="web01"}"#];
    assert_eq!(import(&series, &variables, &[r#"load{instance="$host"}"#])["without_samples"], json!([]));
}

#[test]
fn a_dashboard_does_not_open_on_an_ended_job_that_lacks_its_metrics() {
    let variables = json!([variable("job", "label_values(up, job)", "")]);
    let series = [r#"up{job="gone"}"#, r#"up{job="node"}"#, r#"load{job="node"}"#, r#"size{job="node"}"#];
    let answer = import(&series, &variables, &[r#"load{job="$job"}"#, r#"size{job="$job"}"#]);
    assert_eq!(answer["dashboard"]["variables"][0]["default"], json!(["node"]));
}

#[test]
fn a_removed_host_does_not_become_the_default() {
    let variables = json!([variable("host", "label_values(up, instance)", "")]);
    let series = [
        r#"up{instance="a"}"#,
        r#"up{instance="gone"}"#,
        r#"load{instance="gone"}"#,
        r#"size{instance="gone"}"#,
        r#"up{instance="web01"}"#,
        r#"load{instance="web01"}"#,
        r#"size{instance="web01"}"#,
    ];
    let answer = import(&series, &variables, &[r#"load{instance="$host"}"#, r#"size{instance="$host"}"#]);
    assert_eq!(answer["dashboard"]["variables"][0]["default"], json!(["web01"]));
}

#[test]
fn variables_for_a_host_and_its_port_work_with_and_without_a_port() {
    let mut host = variable("node", "label_values(load, instance)", "/([^:]+):.*/");
    host["multi"] = json!(true);
    let port = variable("port", r#"label_values(load{instance=~"$node:(.*)"}, instance)"#, "/[^:]+:(.*)/");
    for series in [r#"load{instance="web01"}"#, r#"load{instance="10.0.0.1:9100"}"#] {
        let answer = import(&[series], &json!([port, host]), &[r#"load{instance=~"$node:$port"}"#]);
        assert_eq!(answer["without_samples"], json!([]), "{series}");
    }
}

#[test]
fn queries_read_the_exporters_own_node_only_if_their_metrics_have_it() {
    let series = [r#"pods{node="web01", exported_node="k1", job="node"}"#, r#"load{node="web01"}"#];
    let variables = json!([variable("node", "label_values(pods, node)", "")]);
    let queries = [
        r#"label_join(sum by (node) (pods{node="$node", job="node"}), "name", "", "node")"#,
        "sum by (node) (load)",
    ];
    let answer = import(&series, &variables, &queries);
    let query = |at: usize| &answer["dashboard"]["rows"][0]["panels"][at]["queries"][0];
    let expr = r#"label_join(sum by (exported_node) (pods{exported_node="$node", job="node"}), "name", "", "exported_node")"#;
    assert_eq!(*query(0), json!({"expr": expr, "legend": "{{exported_node}}"}));
    assert_eq!(*query(1), json!({"expr": queries[1], "legend": "{{node}}"}));
    assert_eq!(answer["dashboard"]["variables"][0]["label"], "exported_node");
    assert_eq!(answer["without_samples"], json!([]));
}

#[test]
fn a_variable_opens_with_the_value_that_has_the_metrics() {
    let series = [r#"up{job="apache"}"#, r#"up{job="redis"}"#, r#"keys{job="redis"}"#];
    let variables = json!([variable("job", "label_values(job)", "")]);
    let answer = import(&series, &variables, &[r#"keys{job="$job"}"#]);
    assert_eq!(answer["dashboard"]["variables"][0]["default"], json!(["redis"]));
    assert_eq!(answer["without_samples"], json!([]));
    assert_eq!(import(&series, &variables, &["up"])["dashboard"]["variables"][0]["default"], Json::Null);
}
