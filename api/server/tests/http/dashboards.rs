//! Dashboards: their documents, their rights, and those that come from Grafana.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{OPERATOR, start};

#[tokio::test]
async fn a_converted_dashboard_is_saved_and_read_back_as_it_was() {
    let fixture = start().await;
    let panel = json!({"type": "stat", "title": "Up", "targets": [{"expr": "up"}], "timeShift": "1M"});
    let import = fixture
        .post("/api/v1/dashboards/convert-grafana", json!({"title": "My Shop", "panels": [panel]}))
        .await
        .json();
    assert_eq!((&import["panels"], &import["left_out"][0]["place"]), (&json!(1), &json!("panel \"Up\"")));
    assert_eq!(fixture.post("/api/v1/dashboards", import["dashboard"].clone()).await.status, 201);

    let saved = fixture.get("/api/v1/dashboards/my-shop").await.json();
    assert_eq!(saved["rows"], import["dashboard"]["rows"]);
    assert_eq!(fixture.put("/api/v1/dashboards/my-shop", saved).await.json()["version"], 1);
    assert_eq!(fixture.post("/api/v1/dashboards/convert-grafana", json!({})).await.status, 422);
}

#[tokio::test]
async fn panels_are_neither_lost_through_a_list_nor_hidden_in_a_difference() {
    let fixture = start().await;
    let document = |max| {
        let panel = json!({"type": "gauge", "max": max, "queries": [{"expr": "up"}]});
        json!({"kind": "dashboard", "name": "shop", "rows": [{"panels": [panel]}]})
    };
    assert_eq!(fixture.post("/api/v1/dashboards", document(8)).await.status, 201);
    let listed = fixture.get("/api/v1/dashboards").await.json()["items"][0].take();
    assert_eq!(fixture.put("/api/v1/dashboards/shop", listed).await.pointers(), ["/panel_count"]);
    let preview = fixture.post("/api/v1/apply?dry_run=true", json!([document(9)])).await.json();
    assert_eq!(preview["changes"][0]["diff"][0]["pointer"], "/rows/0/panels/0/max");

    let mut new = document(9);
    new["version"] = json!(0);
    assert_eq!(fixture.post("/api/v1/apply", json!([new])).await.status, 409, "it exists");
}

#[tokio::test]
async fn all_mistakes_of_a_dashboard_are_reported_at_once() {
    let fixture = start().await;
    let panel = json!({"type": "gauge", "at": {"x": 20, "y": 0, "w": 5, "h": 4}, "thresholds": [{"color": "url(x)"}]});
    let document = json!({"variables": [{"name": "$node"}], "rows": [{"panels": [panel]}]});
    assert_eq!(
        fixture.put("/api/v1/dashboards/bad", document).await.pointers(),
        [
            "/variables/0/name",
            "/rows/0/panels/0/at/w",
            "/rows/0/panels/0/queries",
            "/rows/0/panels/0/thresholds/0/color"
        ]
    );
}

#[tokio::test]
async fn the_admin_of_a_cluster_changes_its_dashboards_and_sees_the_shared_ones() {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply("{kind: cluster, name: db}\n---\n{kind: dashboard, name: db, cluster: db}\n---\n{kind: dashboard, name: all}").await;
    let web = fixture.token("web", json!({"grants": [{"role": "admin", "clusters": ["web"]}]})).await;
    for (token, method, name, body, status) in [
        (web.as_str(), Method::PUT, "own", json!({"cluster": "web"}), 201),
        (&web, Method::PUT, "own", json!({}), 403),
        (&web, Method::PUT, "all", json!({"cluster": "web"}), 403),
        (&web, Method::GET, "all", Value::Null, 200),
        (&web, Method::GET, "db", Value::Null, 403),
        (&web, Method::DELETE, "db", Value::Null, 403),
        (OPERATOR, Method::PUT, "own", json!({"cluster": "web"}), 403),
    ] {
        let answer = fixture.send_as(token, method.clone(), &format!("dashboards/{name}"), body).await;
        assert_eq!(answer.status, status, "{method} {name}: {}", answer.text());
    }
    let listed = fixture.send_as(&web, Method::GET, "dashboards", Value::Null).await;
    assert_eq!(listed.each("name"), ["all", "own", "shop"]);
}

#[tokio::test]
async fn the_import_offers_the_job_that_has_the_metrics_and_names_panels_without_series() {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply("{kind: counter, name: depth, type: push, clusters: [web]}").await;
    let sample = json!({"counter": "depth", "node": "web01", "labels": {"job": "linux"}, "v": 1});
    assert_eq!(fixture.post("/api/v1/samples", json!({"samples": [sample]})).await.json()["accepted"], 1);
    let stat = |title, expr| json!({"type": "stat", "title": title, "targets": [{"expr": expr}]});
    let source = json!({"panels": [stat("Depth", r#"depth{job="node"}"#), stat("Other", "unknown")]});
    let convert = async |query: &str| {
        fixture.post(&format!("/api/v1/dashboards/convert-grafana{query}"), source.clone()).await
    };

    let first = convert("").await.json();
    assert_eq!(first["jobs"], json!([{"asked": "node", "stored": "linux"}]));
    assert_eq!(
        first["without_samples"],
        json!([{"place": "panel \"Other\"", "what": "no series of `unknown`"}])
    );
    let second = convert("?jobs=node%3Dlinux").await.json();
    assert_eq!(second["dashboard"]["rows"][0]["panels"][0]["queries"][0]["expr"], r#"depth{job="linux"}"#);
    assert_eq!(second["jobs"], json!([]));
    assert_eq!(convert("?jobs=node").await.status, 400);
}

#[tokio::test]
async fn later_fields_are_kept_checked_and_refused_while_a_peer_could_not_read_them() {
    let fixture = start().await;
    let document = |repeat: &str, query: usize| {
        let columns = json!([{"query": query, "name": "Up", "mappings": [{"to": 0.0, "text": "down"}]}]);
        let panel =
            json!({"type": "table", "repeat": repeat, "queries": [{"expr": "up"}], "columns": columns});
        json!({"variables": [{"name": "job", "query": "up", "label": "job"}], "rows": [{"panels": [panel]}]})
    };
    let wrong = fixture.put("/api/v1/dashboards/new", document("$job", 2)).await;
    assert_eq!(wrong.pointers(), ["/rows/0/panels/0/repeat", "/rows/0/panels/0/columns/0/query"]);
    assert_eq!(fixture.put("/api/v1/dashboards/new", document("job", 1)).await.status, 201);
    let saved = fixture.get("/api/v1/dashboards/new").await.json();
    assert_eq!(
        [&saved["variables"], &saved["rows"]],
        [&document("job", 1)["variables"], &document("job", 1)["rows"]]
    );
}
