#![allow(clippy::unwrap_used)]

use serde_json::{Value, json};

use rscaler_types::GrafanaImport;

fn convert(source: &Value) -> Result<GrafanaImport, crate::Error> {
    super::convert(source, &[], None)
}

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
    let axes = json!([{"format": "bps", "min": "0"}, {"format": "percentunit", "max": 1}]);
    let legend = json!({"values": true, "avg": true, "max": true, "min": false, "current": true});
    let (graph, notes) = panel(
        json!({"type": "graph", "stack": true, "yaxes": axes, "seriesOverrides": overrides, "legend": legend}),
    );
    let total =
        json!({"series": "total", "unstacked": true, "right_axis": true, "unit": "ratio", "max": 1.0});
    let styles = json!([{"pattern": "out", "negative": true}, total]);
    let queries = json!([{"expr": "up"}]);
    assert_eq!(
        graph,
        json!({"type": "graph", "queries": queries, "unit": "bits/s", "min": 0.0, "stack": "normal", "styles": styles, "statistics": ["max", "mean"]})
    );
    assert_eq!(notes, "");

    let maps = json!([{"op": "=", "value": "null", "text": "N/A"}, {"op": "=", "value": "1", "text": "UP"}]);
    let (number, _) = panel(json!({"type": "singlestat", "valueName": "avg", "valueMaps": maps}));
    assert_eq!(number, json!({"type": "number", "queries": queries, "reduce": "mean", "texts": {"1": "UP"}}));
}

#[test]
fn what_would_change_a_result_is_listed() {
    for (source, message_part) in [
        (json!({"type": "geomap"}), "the whole panel: there are no panels of the type `geomap`"),
        (json!({"type": "timeseries", "datasource": {"type": "loki"}}), "the data source `loki`"),
        (json!({"type": "table", "transformations": [{"id": "calculateField"}]}), "`calculateField`"),
        (json!({"type": "stat", "timeShift": "1M"}), "the time shift `1M`"),
        (json!({"type": "stat", "options": {"reduceOptions": {"calcs": ["delta"]}}}), "`delta`"),
        (json!({"type": "stat", "fieldConfig": {"defaults": {"unit": "lengthmi"}}}), "`lengthmi`"),
        (json!({"type": "stat", "targets": [{"expr": "up @ ${__to:date:seconds}"}]}), "`$__to`"),
        (json!({"type": "bargauge", "targets": [{"expr": "up", "format": "heatmap"}]}), "`heatmap`"),
        (json!({"type": "timeseries", "options": {"legend": {"calcs": ["p95"]}}}), "`p95` in the legend"),
        (json!({"type": "singlestat", "tableColumn": "release"}), "the choice of a field"),
        (json!({"libraryPanel": {"uid": "x"}}), "library"),
    ] {
        let (_, notes) = panel(source);
        assert!(notes.contains(message_part), "{message_part}: {notes}");
    }
}

#[test]
fn an_option_is_named_unless_it_is_converted_or_has_its_default_or_changes_only_the_look() {
    let with = |kind: &str, options: Value| json!({"type": kind, "options": options});
    let custom =
        |custom: Value| json!({"type": "timeseries", "fieldConfig": {"defaults": {"custom": custom}}});
    let overridden = |kind: &str, id: &str, value: Value| json!({"type": kind, "fieldConfig": {"overrides": [by_name("a", id, value)]}});
    for (source, expected) in [
        (with("stat", json!({"showPercentChange": true})), "the option `showPercentChange`"),
        (with("stat", json!({"showPercentChange": false, "wideLayout": false, "textMode": "name"})), ""),
        (with("stat", json!({"textMode": "none"})), "the option `textMode: none`"),
        (with("stat", json!({"ofNextYear": {"a": 1, "b": [2]}})), "the option `ofNextYear`"),
        (with("stat", json!({"ofNextYear": {"mode": "off", "list": []}})), ""),
        (with("table", json!({"showHeader": false})), "the option `showHeader: false`"),
        (with("table", json!({"footer": {"show": true, "reducer": ["sum"]}})), "the option `footer.show`"),
        (with("table", json!({"showHeader": true, "footer": {"show": false, "reducer": ["sum"]}})), ""),
        (
            with("timeseries", json!({"legend": {"limit": 5, "placement": "right"}})),
            "the option `legend.limit`",
        ),
        (custom(json!({"spanNulls": true, "lineWidth": 3})), "the option `spanNulls`"),
        (custom(json!({"transform": "negative-Y"})), "the option `transform`"),
        (custom(json!({"scaleDistribution": {"type": "log", "log": 2}, "stacking": {"group": "A"}})), ""),
        (overridden("timeseries", "custom.transform", json!("negative-Y")), ""),
        (
            overridden("timeseries", "custom.transform", json!("constant")),
            "the override `transform: constant`",
        ),
        (
            overridden("timeseries", "custom.hideFrom", json!({"legend": true})),
            "the override `hideFrom.legend`",
        ),
        (
            overridden("table", "custom.cellOptions", json!({"type": "sparkline"})),
            "the override `cellOptions.type: sparkline`",
        ),
        (
            json!({"type": "graph", "nullPointMode": "null as zero"}),
            "the option `nullPointMode: null as zero`",
        ),
        (json!({"type": "timeseries", "nullPointMode": "null as zero"}), ""),
        (json!({"type": "graph", "yaxes": [{}, {"label": "Bytes"}]}), "the option `yaxes.label`"),
        (json!({"type": "stat", "targets": [{"expr": "up", "exemplar": true}]}), "the option `exemplar`"),
        (
            json!({"type": "table", "transformations": [{"id": "joinByField", "options": {"mode": "inner"}}]}),
            "the option `mode: inner`",
        ),
    ] {
        assert_eq!(panel(source.clone()).1.trim_end(), expected, "{source}");
    }
    let list = json!([{"type": "custom", "name": "v", "query": "a", "sort": 2}]);
    let import = convert(&json!({"panels": [], "timezone": "utc", "templating": {"list": list}})).unwrap();
    let reported =
        Vec::from_iter(import.left_out.iter().map(|note| format!("{}: {}", note.place, note.what)));
    assert_eq!(reported, ["variable `v`: the option `sort`", "the dashboard: the option `timezone: utc`"]);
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
        {"name": "node", "label": "instance", "of": "up{a=\"1\",b=\"2\"}", "pattern": "(.*):|^[^:]+$"},
        {"name": "size", "values": ["a,b", "c"], "default": ["c"]},
        {"name": "job", "default": ["linux"], "hidden": true},
    ]);
    assert_eq!(convert(&source).unwrap().dashboard["variables"], expected);
}

#[test]
fn other_files_and_huge_ones_are_refused_with_the_reason() {
    let copies = vec![json!({"libraryPanel": {"uid": "x"}}); 100];
    let library = json!({"x": {"model": {"type": "text", "content": "x".repeat(1 << 20)}}});
    for (source, message_part) in [
        (json!([]), "no dashboard of Grafana"),
        (json!({"spec": {"elements": {}}}), "Classic"),
        (json!({"panels": vec![0; 1001]}), "1,000 panels"),
        (json!({"panels": copies, "__elements": library}), "8 MiB"),
    ] {
        assert!(convert(&source).unwrap_err().to_string().contains(message_part), "{message_part}");
    }
}

#[test]
fn queries_have_results_with_several_values_short_steps_and_short_ranges() {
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

#[test]
fn panels_and_rows_repeat_for_variables_that_exist() {
    let text = |repeat: &str, direction: &str| json!({"type": "text", "repeat": repeat, "repeatDirection": direction, "maxPerRow": 3});
    let row = json!({"type": "row", "repeat": "pool", "collapsed": true, "panels": [text("pool", "h"), text("pool", "v"), text("gone", "h")]});
    let list = json!([{"type": "query", "name": "pool", "query": "query_result(sum by (id) (a))", "regex": "/id=\"(.*)\"/"}]);
    let import = convert(&json!({"panels": [row], "templating": {"list": list}})).unwrap();
    let variable = json!({"name": "pool", "query": "sum by (id) (a)", "pattern": "id=\"(.*)\""});
    assert_eq!(import.dashboard["variables"], json!([variable]));
    let row = &import.dashboard["rows"][0];
    let repeats = [0, 1].map(|at| json!([row["panels"][at]["repeat"], row["panels"][at]["per_row"]]));
    assert_eq!(repeats, [json!(["pool", 3]), json!(["pool", 1])]);
    assert_eq!([&row["repeat"], &row["panels"][2]["repeat"]], [&json!("pool"), &Value::Null]);
    assert_eq!(import.left_out, []);
}

#[test]
fn numbers_show_labels_dates_and_words() {
    let as_table = json!([{"expr": "up", "format": "table"}]);
    let range =
        json!({"type": "range", "options": {"from": 500, "result": {"text": "error", "color": "dark-red"}}});
    let stat = |defaults: Value| json!({"type": "stat", "fieldConfig": {"defaults": defaults}});
    for (source, field, expected) in [
        (json!({"type": "singlestat", "valueName": "name"}), "shows", json!("name")),
        (json!({"type": "singlestat", "format": "none", "postfix": " %"}), "unit", json!("%")),
        (json!({"type": "singlestat", "format": "dateTimeAsIso"}), "unit", json!("date-ms")),
        (json!({"type": "stat", "timeFrom": "24h"}), "range", json!("1d")),
        (stat(json!({"unit": "currencyEUR"})), "unit", json!("EUR")),
        (stat(json!({"unit": "connections"})), "unit", json!("connections")),
        (stat(json!({"noValue": "DOWN"})), "no_data", json!("DOWN")),
        (
            stat(json!({"mappings": [range]})),
            "mappings",
            json!([{"from": 500.0, "text": "error", "color": "red"}]),
        ),
        (
            stat(json!({"displayName": "${__field.labels.job}!"})),
            "queries",
            json!([{"expr": "up", "legend": "{{job}}!"}]),
        ),
        (
            json!({"type": "stat", "targets": as_table, "options": {"reduceOptions": {"fields": "/^version$/"}}}),
            "queries",
            json!([{"expr": "up", "legend": "{{version}}"}]),
        ),
    ] {
        let (panel, notes) = panel(source.clone());
        assert_eq!((&panel[field], notes.as_str()), (&expected, ""), "{source}");
    }
}

#[test]
fn an_increase_over_the_step_keeps_the_minimum_step() {
    let step = |expr: &str, interval: &str| {
        panel(json!({"type": "timeseries", "interval": interval, "targets": [{"expr": expr}]})).0["step"]
            .clone()
    };
    assert_eq!(step("increase(a[$__interval])", "1h"), "1h");
    assert_eq!(step("increase(a[$__interval])", ""), "1m");
    assert_eq!(step("rate(a[$__interval])", "1h"), Value::Null);
}

fn by_name(name: &str, id: &str, value: Value) -> Value {
    json!({"matcher": {"id": "byName", "options": name}, "properties": [{"id": id, "value": value}]})
}

#[test]
fn columns_keep_their_names_order_and_units_through_joins_and_renames() {
    let targets = json!([
        {"refId": "A", "expr": "off", "hide": true},
        {"refId": "B", "expr": "size", "format": "table"},
        {"refId": "C", "expr": "free", "format": "table"},
    ]);
    let organize = json!({
        "excludeByName": {"Time 1": true, "job 2": true, "zone 1": true, "zone 2": true},
        "indexByName": {"Value #C": 1, "disk": 0, "Value #B": 2},
        "renameByName": {"Value #B": "Size", "disk": "Disk"},
    });
    let transformations = json!([{"id": "joinByField", "options": {"byField": "disk"}}, {"id": "organize", "options": organize}]);
    let overrides =
        [by_name("Size", "unit", json!("bytes")), by_name("Value #C", "displayName", json!("Free"))];
    let (table, notes) = panel(json!({
        "type": "table",
        "targets": targets,
        "transformations": transformations,
        "fieldConfig": {"overrides": overrides},
        "options": {"sortBy": [{"displayName": "Free", "desc": true}]},
    }));
    let columns = json!([
        {"label": "disk", "name": "Disk"},
        {"query": 2, "name": "Free", "sort": "descending"},
        {"query": 1, "name": "Size", "unit": "bytes"},
        {"label": "job"},
        {"label": "zone", "hidden": true},
        {"pattern": ".*"},
    ]);
    assert_eq!(
        (&table["columns"], &table["join"], notes.as_str()),
        (&columns, &json!(["disk"]), "queries that are switched off\n")
    );
}

#[test]
fn in_an_old_table_the_first_style_of_a_column_counts() {
    let styles = json!([
        {"pattern": "version", "alias": "Version", "type": "string"},
        {"pattern": "Value", "alias": "Uptime", "type": "number", "unit": "s"},
        {"pattern": "/.*/", "type": "hidden", "unit": "short"},
    ]);
    let (table, _) =
        panel(json!({"type": "table", "styles": styles, "targets": [{"expr": "up", "format": "table"}]}));
    let columns = json!([
        {"label": "version", "name": "Version"},
        {"pattern": ".*", "hidden": true},
        {"query": 1, "name": "Uptime", "unit": "s"},
    ]);
    assert_eq!(table["columns"], columns);
}

#[test]
fn a_calculated_column_becomes_a_query() {
    let targets = json!([{"expr": "size", "format": "table"}, {"expr": "free", "format": "table"}]);
    let calculate = |alias: &str, left: &str, operator: &str, right: Value| {
        let binary = json!({"left": left, "operator": operator, "right": right});
        json!({"id": "calculateField", "options": {"mode": "binary", "alias": alias, "binary": binary}})
    };
    let transformations = [
        calculate("Used", "Value #A (last)", "-", json!("Value #B")),
        calculate("Bits", "Used", "*", json!({"fixed": "8"})),
    ];
    let (table, notes) =
        panel(json!({"type": "table", "targets": targets, "transformations": transformations}));
    assert_eq!(table["queries"][3]["expr"], "((size) - (free)) * (8)");
    assert_eq!((&table["columns"][2], notes.as_str()), (&json!({"query": 3, "name": "Used"}), ""));
}

#[test]
fn a_heatmap_of_buckets_becomes_their_percentiles() {
    let targets = json!([{"expr": "sum(rate(a_bucket[5m])) by (le)", "format": "heatmap"}]);
    let (graph, notes) = panel(json!({"type": "heatmap", "targets": targets, "yAxis": {"format": "s"}}));
    let median =
        json!({"expr": "histogram_quantile(0.5, sum(rate(a_bucket[5m])) by (le))", "legend": "median"});
    assert_eq!([&graph["queries"][0], &graph["unit"]], [&median, &json!("s")]);
    assert_eq!(notes, "the type `heatmap`: it is drawn as a graph of three percentiles\n");
}

#[test]
fn a_panel_gets_the_queries_of_the_panel_whose_results_it_shows() {
    let first = json!({"type": "stat", "id": 3, "targets": [{"expr": "up"}]});
    let second = json!({"type": "gauge", "targets": [{"panelId": 3}]});
    let import = convert(&json!({"panels": [first, second]})).unwrap();
    assert_eq!(import.dashboard["rows"][0]["panels"][1]["queries"], json!([{"expr": "up"}]));
}

#[test]
fn a_variable_with_a_wrong_name_does_not_stop_the_import() {
    let list = ["a", "", "a"]
        .map(|name| json!({"type": "query", "name": name, "query": "up{b=\"c\"}", "regex": "/d/"}));
    let import = convert(&json!({"panels": [], "templating": {"list": list}})).unwrap();
    assert_eq!(import.dashboard["variables"], json!([{"name": "a", "query": "up{b=\"c\"}", "pattern": "d"}]));
    assert_eq!(import.left_out.len(), 2);
}

#[test]
fn a_whole_bound_also_matches_with_a_decimal_point() {
    let expr = r#"a{le="1", angle="1"} / b{c="d",quantile = '0'} / e{le="0.5"}"#;
    let (graph, _) = panel(json!({"type": "timeseries", "targets": [{"expr": expr}]}));
    let matching = r#"a{le=~"1([.]0)?", angle="1"} / b{c="d",quantile=~"0([.]0)?"} / e{le="0.5"}"#;
    assert_eq!(graph["queries"][0]["expr"], matching);
}

#[test]
fn a_saved_click_on_the_legend_counts_only_if_its_series_exists_everywhere() {
    let styles = |shown: &str| {
        let click = json!({
            "__systemRef": "hideSeriesFrom",
            "matcher": {"id": "byNames", "options": {"mode": "exclude", "names": [shown]}},
            "properties": [{"id": "custom.hideFrom", "value": {"viz": true}}],
        });
        let targets =
            json!([{"expr": "a", "legendFormat": "used"}, {"expr": "b", "legendFormat": "{{instance}}"}]);
        panel(json!({"type": "timeseries", "targets": targets, "fieldConfig": {"overrides": [click]}})).0["styles"].clone()
    };
    assert_eq!(styles("used"), json!([{"pattern": "^(?!(?:used)$)", "hidden": true}]));
    assert_eq!(styles("theirs:9100"), Value::Null);
}

#[test]
fn a_grouping_by_instance_still_matches_the_series_of_a_host() {
    let expr = "node_load1 / count by(job, instance)(a)";
    let (graph, _) = panel(json!({"type": "timeseries", "targets": [{"expr": expr}]}));
    assert_eq!(graph["queries"][0]["expr"], "node_load1 / count by(node, cluster, job, instance)(a)");
}

#[test]
fn graphs_keep_their_style_axis_and_legend() {
    let series =
        |custom: Value| json!({"type": "timeseries", "fieldConfig": {"defaults": {"custom": custom}}});
    let words = json!({"type": "value", "options": {"ok": {"text": "Fine"}}});
    let rename = json!([{"id": "renameByRegex", "options": {"regex": "/_(.*)/", "renamePattern": " $1"}}]);
    let dots = json!([{"alias": "max", "lines": false, "points": true}]);
    for (source, field, expected) in [
        (json!({"type": "graph", "legend": {"show": false}}), "legend", json!("hidden")),
        (json!({"type": "graph", "legend": {"hideZero": true}}), "legend", json!("non-zero")),
        (json!({"type": "graph", "lines": false, "bars": true}), "draw", json!("bars")),
        (json!({"type": "graph", "lines": true, "points": true}), "draw", Value::Null),
        (
            json!({"type": "graph", "seriesOverrides": dots}),
            "styles",
            json!([{"series": "max", "draw": "points"}]),
        ),
        (json!({"type": "graph", "yaxes": [{"logBase": 2}]}), "log_axis", json!(true)),
        (series(json!({"drawStyle": "points"})), "draw", json!("points")),
        (json!({"type": "status-history"}), "draw", json!("states")),
        (json!({"type": "barchart", "targets": [{"expr": "up", "instant": true}]}), "type", json!("bars")),
        (json!({"type": "stat"}), "draw", json!("lines")),
        (json!({"type": "stat", "options": {"graphMode": "none"}}), "draw", Value::Null),
        (json!({"type": "stat", "targets": [{"expr": "up", "instant": true}]}), "draw", Value::Null),
        (json!({"type": "singlestat"}), "draw", Value::Null),
        (json!({"type": "singlestat", "sparkline": {"show": true}}), "draw", json!("lines")),
        (json!({"type": "stat", "timeShift": "1d"}), "shift", json!("1d")),
        (
            json!({"type": "stat", "transformations": rename}),
            "styles",
            json!([{"pattern": "_(.*)", "replace": " $1"}]),
        ),
        (
            json!({"type": "stat", "fieldConfig": {"defaults": {"mappings": [words]}}}),
            "mappings",
            json!([{"equals": "ok", "text": "Fine"}]),
        ),
    ] {
        let (panel, notes) = panel(source.clone());
        assert_eq!((&panel[field], notes.as_str()), (&expected, ""), "{source}");
    }
}

#[test]
fn a_table_groups_its_rows() {
    let fields = json!({
        "Value": {"operation": "aggregate", "aggregations": ["sum"]},
        "device": {"operation": "groupby", "aggregations": []},
        "mode": {"operation": null},
    });
    let (table, notes) = panel(
        json!({"type": "table", "transformations": [{"id": "groupBy", "options": {"fields": fields}}]}),
    );
    let columns =
        json!([{"label": "device"}, {"pattern": ".*", "hidden": true}, {"query": 1, "reduce": "sum"}]);
    assert_eq!((&table["group_by"], &table["columns"], notes.as_str()), (&json!(["device"]), &columns, ""));
}

#[test]
fn a_gauge_of_grafana_6_keeps_its_unit_limits_and_calculation() {
    let defaults = json!({"unit": "percent", "max": 100, "thresholds": [{"color": "green"}, {"color": "red", "value": 90}]});
    let options = json!({"fieldOptions": {"calcs": ["mean"], "defaults": defaults}});
    let (gauge, _) = panel(json!({"type": "gauge", "options": options}));
    assert_eq!(
        [&gauge["unit"], &gauge["max"], &gauge["reduce"]],
        [&json!("%"), &json!(100.0), &json!("mean")]
    );
    assert_eq!(gauge["thresholds"][1], json!({"from": 90.0, "color": "red"}));
}

#[test]
fn a_column_of_bars_keeps_them_or_the_loss_is_named() {
    let column = |unit: &str| {
        let properties = json!([
            {"id": "unit", "value": unit},
            {"id": "custom.cellOptions", "value": {"type": "gauge"}},
            {"id": "color", "value": {"mode": "continuous-GrYlRd"}},
        ]);
        let overrides = json!([{"matcher": {"id": "byName", "options": "Value"}, "properties": properties}]);
        let targets = json!([{"refId": "A", "expr": "up", "format": "table", "instant": true}]);
        let (table, notes) =
            panel(json!({"type": "table", "targets": targets, "fieldConfig": {"overrides": overrides}}));
        (table["columns"][0]["thresholds"].clone(), notes)
    };
    let steps =
        json!([{"color": "green"}, {"from": 40.0, "color": "yellow"}, {"from": 75.0, "color": "red"}]);
    assert_eq!(column("percent"), (steps, String::new()));
    assert!(column("bytes").1.contains("the bars of a column"));
}
