//! A value that may be a credential is shown only to those who may change it.

use std::collections::BTreeSet;

use reqwest::Method;
use serde_json::{Value, json};

use crate::access::grants::expect;
use crate::access::{ask, routes};
use crate::support::{ADMIN, Fixture, start};

/// Each place has a value that begins with `marked-`. `{edition}` changes with an edit, so that the history has old and new values.
const DOCUMENTS: &str = r#"
- {kind: secret, name: shop, value: marked-secret-{edition}}
- {kind: ssh-profile, name: shop, user: ops, password: {secret: shop}}
- {kind: cluster, name: db}
- {kind: cluster, name: shop}
- {kind: node, name: shop, cluster: shop, hostname: shop.invalid, ssh_profile: shop}
- {kind: cluster, name: listed, follow: {url: "http://127.0.0.1:1/hosts?key=marked-inventory-{edition}", headers: {X-Key: marked-inventory-{edition}}}}
- {kind: file, name: shop, content: marked-file-{edition}}
- {kind: file, name: db, content: marked-foreign-{edition}}
- {kind: action, name: hook, type: webhook, url: "http://127.0.0.1:1/marked-path-{edition}", headers: {X-Key: marked-header-{edition}}}
- {kind: action, name: pager, type: webhook, url: "http://127.0.0.1:1/", body: '{"key": "marked-body-{edition}"}'}
- {kind: action, name: configure-db, type: puppet, manifest: "notify { a: }", hiera: db}
- {kind: action, name: shop, type: command, script: "true", env: {KEY: marked-env-{edition}}, stdin: marked-stdin-{edition}}
- {kind: action, name: put, type: copy, file: shop, to: /etc/shop}
- {kind: action, name: put-db, type: copy, file: db, to: /etc/db}
- {kind: action, name: play, type: ansible, playbook: "[]", variables: {key: marked-variable-{edition}}, extra_vars: {keys: [marked-variable-{edition}]}}
- {kind: counter, name: shop, type: scrape, clusters: [shop], via: ssh, url: "http://localhost/metrics?key=marked-query-{edition}"}
- {kind: counter, name: site, type: scrape, probe: true, clusters: [db], url: "http://127.0.0.1:1/?key=marked-probe-{edition}"}
- {kind: remote-store, name: shop, url: "http://127.0.0.1:1/write?key=marked-store-{edition}", counters: []}
- {kind: job, name: db, cluster: db, steps: [{action: put-db, target: cluster}]}
- kind: job
  name: shop
  cluster: shop
  parameters: [{name: version, default: public-version}]
  steps:
    - {script: "echo $KEY", with: {KEY: marked-step-{edition}}, target: cluster}
    - {action: shop, target: cluster}
    - {action: put, target: cluster}
    - {action: hook}
"#;
const ALL: &str = "body env file foreign header inventory path probe query stdin step store typed variable";

async fn shop() -> Fixture {
    let fixture = start().await;
    for edition in ["old", "new"] {
        fixture.apply(&DOCUMENTS.replace("{edition}", edition)).await;
    }
    fixture
}

/// The places whose values the caller finds in the answer of any route.
async fn found_by(fixture: &Fixture, token: &str) -> String {
    let mut text = fixture.send_as(token, Method::POST, "jobs/shop/plan", json!({})).await.text();
    for (_, template, ..) in routes().into_iter().filter(|(method, ..)| *method == Method::GET) {
        let paths = [("shop", "1"), ("db", "2")]
            .map(|(name, id)| template.replace("{name}", name).replace("{id}", id));
        for path in BTreeSet::from(paths) {
            text += &ask(fixture, &Method::GET, &path, Some(token)).await.text();
        }
    }
    let places = text
        .split("marked-")
        .skip(1)
        .filter_map(|rest| rest.split(|letter: char| !letter.is_alphabetic()).next());
    Vec::from_iter(BTreeSet::from_iter(places)).join(" ")
}

#[tokio::test]
async fn each_caller_finds_only_the_values_that_it_may_change() {
    let fixture = shop().await;
    let of = |role: &str, cluster: &str| json!({"grants": [{"role": role, "clusters": [cluster]}]});
    let author = fixture.token("author", of("operator", "shop")).await;
    expect(&fixture, ADMIN, vec![("POST jobs/shop/run", json!({}), 202)]).await;
    let typed = json!({"command": "cat", "stdin": "marked-typed", "env": {"KEY": "marked-typed"}});
    expect(&fixture, &author, vec![("POST nodes/shop/run", typed, 202)]).await;

    assert_eq!(found_by(&fixture, ADMIN).await, ALL);
    assert_eq!(found_by(&fixture, &author).await, "file typed");
    let callers = [
        ("pusher", json!({"role": "push"}), ""),
        ("querier", json!({"role": "query"}), ""),
        ("reader", json!({"role": "viewer"}), ""),
        ("runner", json!({"role": "operator"}), "file foreign"),
        ("shop-viewer", of("viewer", "shop"), ""),
        ("shop-operator", of("operator", "shop"), "file"),
        ("shop-admin", of("admin", "shop"), "file query step typed"),
        ("listed-admin", of("admin", "listed"), ""),
        ("ci", json!({"grants": [{"role": "operator", "jobs": ["shop"]}]}), "file"),
    ];
    for (name, rights, expected) in callers {
        let token = fixture.token(name, rights).await;
        assert_eq!(found_by(&fixture, &token).await, expected, "{name}");
    }
}

#[tokio::test]
async fn a_viewer_still_sees_scripts_parameters_and_that_a_masked_value_has_changed() {
    let fixture = shop().await;
    expect(&fixture, ADMIN, vec![("POST jobs/shop/run", json!({}), 202)]).await;
    let viewer = fixture.token("reader", json!({"role": "viewer"})).await;
    let step = &ask(&fixture, &Method::GET, "/api/v1/runs/1", Some(&viewer)).await.json()["steps"][0];
    assert_eq!(step["details"]["script"], "echo $KEY");
    assert_eq!(step["with"], json!({"KEY": "***", "version": "public-version"}));
    let history =
        ask(&fixture, &Method::GET, "/api/v1/history?kind=action&name=shop", Some(&viewer)).await.json();
    assert_eq!(
        history["items"][0]["diff"][0],
        json!({"pointer": "/env/KEY", "before": "***", "after": "***"})
    );
}

#[tokio::test]
async fn a_masked_document_never_replaces_the_real_values() {
    let fixture = shop().await;
    let read = async |path: &str, token: &str| -> Value {
        ask(&fixture, &Method::GET, &format!("/api/v1/{path}"), Some(token)).await.json()
    };
    let viewer = fixture.token("reader", json!({"role": "viewer"})).await;
    for path in ["actions/hook", "actions/shop", "counters/shop", "jobs/shop", "files/shop"] {
        expect(&fixture, ADMIN, vec![(&format!("PUT {path}"), read(path, &viewer).await, 422)]).await;
    }
    let owner = fixture.token("owner", json!({"grants": [{"role": "admin", "clusters": ["listed"]}]})).await;
    let mut cluster = read("clusters/listed", &owner).await;
    cluster["description"] = "edited".into();
    expect(&fixture, &owner, vec![("PUT clusters/listed", cluster, 200)]).await;
    assert_eq!(read("clusters/listed", ADMIN).await["follow"]["headers"]["X-Key"], "marked-inventory-new");
}

#[tokio::test]
async fn a_team_can_not_fetch_another_teams_file_through_its_own_hosts() {
    let fixture = shop().await;
    let team = fixture.token("team", json!({"grants": [{"role": "admin", "clusters": ["shop"]}]})).await;
    let ways = |status: [u16; 3]| {
        let job = json!({"cluster": "shop", "steps": [{"action": "put-db", "target": "cluster"}]});
        vec![
            ("POST nodes/shop/run", json!({"action": "put-db"}), status[0]),
            ("POST nodes/shop/run", json!({"command": "cat", "stdin": {"file": "db"}}), status[1]),
            ("POST nodes/shop/run", json!({"action": "configure-db"}), status[0]),
            ("PUT jobs/borrow", job, status[2]),
        ]
    };
    expect(&fixture, &team, ways([403, 403, 403])).await;
    expect(&fixture, ADMIN, vec![("PATCH files/db", json!({"labels": {"cluster": "shop"}}), 200)]).await;
    expect(&fixture, &team, ways([202, 202, 201])).await;
}
