#![allow(clippy::unwrap_used)]

use serde_json::{Value, json};

use super::convert;

/// The converted panel without its place, and all notes.
fn panel(mut source: Value) -> (Value, String) {
    source.as_object_mut().unwrap().entry("targets").or_insert(json!([{"expr": "up"}]));
    let import = convert(&json!({"panels": [source]})).unwrap();
    let mut panel = import.dashboard["rows"][0]["panels"][0].clone();
    panel.as_object_mut().unwrap().remove("at");
    (panel, import.left_out.iter().map(|note| format!("{}\n", note.what)).collect())
}

#[test]
fn panels_belong_to_the_row_above_them_or_to_the_folded_one_that_contains_them() {
    let text = |title: &str, y: u32| json!({"type": "text", "title": title, "gridPos": {"x": 6, "y": y, "w": 6, "h": 2}});
    let panels = json!([
        text("b", 3),
        {"type": "row", "title": "Open", "gridPos": {"y": 2}},
        text("a", 0),
        {"type": "row", "title": "Folded", "collapsed": true, "gridPos": {"y": 5}, "panels": [text("d", 92), text("c", 90)]},
    ]);
    let source =
        json!({"title": "Web / Überblick", "time": {"from": "now-6h", "to": "now"}, "panels": panels});
    let import = convert(&json!({"dashboard": source})).unwrap();
    let at =
        |title: &str, y: u32| json!({"type": "text", "title": title, "at": {"x": 6, "y": y, "w": 6, "h": 2}});
    let rows = json!([
        {"panels": [at("a", 0)]},
        {"title": "Open", "panels": [at("b", 0)]},
        {"title": "Folded", "collapsed": true, "panels": [at("c", 0), at("d", 2)]},
    ]);
    assert_eq!(import.dashboard["rows"], rows);
    assert_eq!((&import.dashboard["range"], import.panels, import.left_out.len()), (&json!("6h"), 4, 0));
}

#[test]
fn old_rows_wrap_their_panels() {
    let panels = [8, 4, 6].map(|span| json!({"type": "text", "span": span}));
    let import = convert(&json!({"rows": [{"height": "300px", "panels": panels}]})).unwrap();
    let at = |position: usize| import.dashboard["rows"][0]["panels"][position]["at"].clone();
    assert_eq!(
        [at(1), at(2)],
        [json!({"x": 16, "y": 0, "w": 8, "h": 8}), json!({"x": 0, "y": 8, "w": 12, "h": 8})]
    );
}

#[test]
fn thresholds_count_only_where_grafana_shows_them_and_percentages_become_values() {
    let steps = json!([{"color": "green", "value": 0}, {"color": "rgba(255, 0, 16, 0.9)", "value": 70}]);
    let config =
        json!({"defaults": {"unit": "percentunit", "thresholds": {"mode": "percentage", "steps": steps}}});
    let of = |kind: &str| panel(json!({"type": kind, "fieldConfig": config})).0["thresholds"].clone();
    assert_eq!(of("gauge"), json!([{"color": "green"}, {"from": 0.7, "color": "#ff0010"}]));
    assert_eq!([of("timeseries"), of("table")], [Value::Null, Value::Null]);
}

#[test]
fn old_graphs_and_numbers_keep_their_meaning() {
    let overrides = json!([{"alias": "/out/", "transform": "negative-Y"}, {"alias": "total", "stack": false, "yaxis": 2}]);
    let (graph, notes) = panel(
        json!({"type": "graph", "stack": true, "yaxes": [{"format": "bps", "min": "0"}], "seriesOverrides": overrides}),
    );
    let styles = json!([{"pattern": "out", "negative": true}, {"series": "total", "unstacked": true}]);
    let queries = json!([{"expr": "up"}]);
    assert_eq!(
        graph,
        json!({"type": "graph", "queries": queries, "unit": "bits/s", "min": 0.0, "stack": "normal", "styles": styles})
    );
    assert!(notes.contains("second axis"), "{notes}");

    let maps = json!([{"op": "=", "value": "null", "text": "N/A"}, {"op": "=", "value": "1", "text": "UP"}]);
    let (number, _) = panel(json!({"type": "singlestat", "valueName": "avg", "valueMaps": maps}));
    assert_eq!(number, json!({"type": "number", "queries": queries, "reduce": "mean", "texts": {"1": "UP"}}));
}

#[test]
fn what_would_change_a_result_is_listed() {
    for (source, told) in [
        (json!({"type": "geomap"}), "the whole panel: there are no panels of the type `geomap`"),
        (json!({"type": "timeseries", "datasource": {"type": "loki"}}), "the data source `loki`"),
        (json!({"type": "table", "transformations": [{"id": "calculateField"}]}), "`calculateField`"),
        (json!({"type": "stat", "timeShift": "1d"}), "a time range of its own"),
        (json!({"type": "stat", "options": {"reduceOptions": {"calcs": ["delta"]}}}), "`delta`"),
        (json!({"type": "stat", "fieldConfig": {"defaults": {"unit": "currencyEUR"}}}), "`currencyEUR`"),
        (json!({"type": "stat", "targets": [{"expr": "up @ ${__to:date:seconds}"}]}), "`$__to`"),
        (json!({"type": "bargauge", "targets": [{"expr": "up", "format": "heatmap"}]}), "`heatmap`"),
        (json!({"type": "stat", "fieldConfig": {"defaults": {"noValue": "DOWN"}}}), "\"DOWN\" in place"),
        (json!({"type": "singlestat", "tableColumn": "release"}), "the choice of a field"),
        (json!({"libraryPanel": {"uid": "x"}}), "library"),
    ] {
        let (_, notes) = panel(source);
        assert!(notes.contains(told), "{told}: {notes}");
    }
}

#[test]
fn variables_keep_their_choices_but_not_the_hosts_of_their_author() {
    let list = json!([
        {"type": "datasource", "name": "ds"},
        {"type": "query", "name": "node", "query": {"query": "label_values(up{a=\"1\",b=\"2\"}, instance)"}, "regex": "/(.*):/", "current": {"value": "theirs"}},
        {"type": "custom", "name": "size", "query": "a\\,b, Large : c", "current": {"value": "c"}},
        {"type": "constant", "name": "job", "query": "${VAR_JOB}"},
    ]);
    let source = json!({"panels": [], "templating": {"list": list}, "__inputs": [{"name": "VAR_JOB", "value": "linux"}]});
    let expected = json!([
        {"name": "node", "label": "instance", "of": "up{a=\"1\",b=\"2\"}", "pattern": "(.*):"},
        {"name": "size", "values": ["a,b", "c"], "default": ["c"]},
        {"name": "job", "default": ["linux"], "hidden": true},
    ]);
    assert_eq!(convert(&source).unwrap().dashboard["variables"], expected);
}

#[test]
fn other_files_and_huge_ones_are_refused_with_the_reason() {
    let copies = vec![json!({"libraryPanel": {"uid": "x"}}); 100];
    let library = json!({"x": {"model": {"type": "text", "content": "x".repeat(1 << 20)}}});
    for (source, told) in [
        (json!([]), "no dashboard of Grafana"),
        (json!({"spec": {"elements": {}}}), "Classic"),
        (json!({"panels": vec![0; 1001]}), "1,000 panels"),
        (json!({"panels": copies, "__elements": library}), "8 MiB"),
    ] {
        assert!(convert(&source).unwrap_err().contains(told), "{told}");
    }
}

#[test]
fn queries_still_have_results_without_repeats_minimum_steps_and_own_ranges() {
    let targets = json!([{"expr": r#"rate(a{b="$v", c!="$v", d="$vv"}[$__interval])"#}]);
    let source = json!({"type": "singlestat", "valueName": "avg", "timeFrom": "10s", "interval": "1m", "targets": targets});
    let list = json!([{"type": "custom", "name": "v", "query": "x,y", "multi": true}]);
    let import = convert(&json!({"panels": [source], "templating": {"list": list}})).unwrap();
    let panel = &import.dashboard["rows"][0]["panels"][0];
    assert_eq!(panel["queries"][0]["expr"], r#"rate(a{b=~"$v", c!="$v", d="$vv"}[$__rate_interval])"#);
    assert_eq!(panel["reduce"], Value::Null);
}

fn name_of(title: &str, uid: &str) -> String {
    let import = convert(&json!({"title": title, "uid": uid, "panels": [{"type": "text"}]})).unwrap();
    import.dashboard["name"].as_str().unwrap().to_string()
}

#[test]
fn a_name_is_the_words_of_the_title_or_else_the_uid() {
    for (title, uid, name) in [
        ("Node Exporter Full", "a", "node-exporter-full"),
        ("Kubernetes / JVM (Micrometer)", "a", "kubernetes-jvm-micrometer"),
        ("Köln", "a", "koln"),
        ("Диски", "rYdd_1", "rydd-1"),
        ("", "", "imported"),
    ] {
        assert_eq!(name_of(title, uid), name);
    }
}

#[test]
fn titles_with_the_same_latin_words_get_different_names() {
    let long = ["a", "b"].map(|end| format!("{} {end}", "x".repeat(63)));
    let titles = [
        "Linux",
        "Linux: нагрузка",
        "Linux: диски",
        "C",
        "C++",
        "C#",
        "Диски",
        "Сеть",
        long[0].as_str(),
        long[1].as_str(),
    ];
    let names: std::collections::BTreeSet<_> = titles.iter().map(|title| name_of(title, "")).collect();
    assert_eq!(names.len(), titles.len(), "{names:?}");
    assert!(names.iter().all(|name| rscaler_types::Name::new(name).is_ok()), "{names:?}");
}
