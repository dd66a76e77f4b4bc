//! Secrets stay out of every response, and out of the objects that viewers can read.

use reqwest::Method;
use rscaler_command::Progress;
use serde_json::json;

use crate::access::grants::expect;
use crate::access::{ask, routes};
use crate::runs::{finish, report};
use crate::support::{ADMIN, Fixture, start};

/// Every secret value contains this word. The objects are called `shop`, so that one name fits all routes.
const HIDDEN: &str = "swordfish";
const DOCUMENTS: &str = r#"
- {kind: secret, name: shop, value: swordfish-secret}
- {kind: ssh-profile, name: shop, user: ops, password: swordfish-ssh, sudo_password: swordfish-sudo}
- {kind: jvm-profile, name: shop, port: 9010, user: monitor, password: swordfish-jvm}
- {kind: user, name: shop, role: viewer, password: swordfish-user}
- {kind: group, name: shop, role: viewer}
- {kind: identity-provider, name: shop, issuer: "https://login.invalid", client_id: a, client_secret: swordfish-client, groups: {a: shop}}
- {kind: remote-store, name: shop, url: "http://127.0.0.1:1/write", counters: [], token: {secret: shop}}
- {kind: cluster, name: shop, services: [{pack: redis, server: "127.0.0.1:6379", password: {secret: shop}}]}
- {kind: node, name: shop, cluster: shop, hostname: shop.invalid, ssh_profile: shop}
- {kind: action, name: shop, type: command, script: "true", env: {KEY: {secret: shop}}}
- kind: job
  name: shop
  cluster: shop
  release: true
  parameters: [{name: version}, {name: key, secret: true}]
  steps: [{script: "true"}]
  webhook: {secret: swordfish-webhook}
- {kind: job, name: once, cluster: shop, parameters: [{name: key, secret: true}], steps: [{script: "true", target: cluster}]}
"#;

async fn assert_no_route_shows_a_secret(fixture: &Fixture, run: u64) {
    for (method, template, _, _) in routes() {
        if method == Method::GET {
            let path = template.replace("{name}", "shop").replace("{id}", &run.to_string());
            let answer = ask(fixture, &method, &path, Some(ADMIN)).await;
            assert!(!answer.text().contains(HIDDEN), "{path}: {}", answer.text());
        }
    }
}

#[tokio::test]
async fn no_route_returns_a_secret_even_to_an_admin() {
    let fixture = start().await;
    fixture.apply(DOCUMENTS).await;
    // Each run has one task, which has the same number.
    for (run, job, key) in [(1, "shop", json!({"secret": "shop"})), (2, "once", json!("swordfish-typed"))] {
        expect(&fixture, ADMIN, vec![(&format!("POST jobs/{job}/run"), json!({"with": {"key": key}}), 202)])
            .await;
        report(&fixture, run, Progress::Started).await;
        assert_no_route_shows_a_secret(&fixture, run).await;
        finish(&fixture, run, 0).await;
    }
    assert_eq!(fixture.get("/api/v1/clusters/shop/releases").await.each("run"), [1]);
}

/// The history of releases keeps the values of a run after its end.
#[tokio::test]
async fn a_release_refuses_a_typed_secret() {
    let fixture = start().await;
    fixture.apply(DOCUMENTS).await;
    let answer = fixture.post("/api/v1/jobs/shop/run", json!({"with": {"key": "swordfish-typed"}})).await;
    assert_eq!(answer.pointers(), ["/with/key"]);
    assert!(!answer.text().contains(HIDDEN), "{}", answer.text());
}

#[tokio::test]
async fn the_address_of_a_chat_webhook_must_be_a_secret() {
    let fixture = start().await;
    fixture.apply("{kind: secret, name: hook, value: 'https://chat.invalid/swordfish'}").await;
    for preset in ["slack", "mattermost", "teams"] {
        let request = format!("PUT actions/{preset}");
        for (url, status) in
            [(json!("https://chat.invalid/swordfish"), 422), (json!({"secret": "hook"}), 201)]
        {
            let action = json!({"type": "webhook", "preset": preset, "url": url});
            expect(&fixture, ADMIN, vec![(&request, action, status)]).await;
        }
    }
}
