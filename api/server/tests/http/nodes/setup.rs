//! The routes that the page and the command line share for their first steps.

use reqwest::Method;
use serde_json::{Value, json};

use crate::support::{OPERATOR, start};

#[tokio::test]
async fn naming_a_server_sets_up_its_pack_and_keeps_its_earlier_options() {
    let fixture = start().await;
    fixture.seed().await;
    let path = "/api/v1/clusters/web/services";
    let added =
        fixture.post(path, json!({"pack": "redis", "server": "6380", "user": "monitor"})).await.json();
    assert_eq!(added["server"], "127.0.0.1:6380", "{added}");
    assert_eq!(fixture.get("/api/v1/counters/redis").await.status, 200);
    assert_eq!(fixture.get("/api/v1/triggers/redis-down").await.status, 200);

    let entry = json!({"pack": "redis", "server": "6380", "tls": true});
    let changed = fixture.post(path, entry.clone()).await.json();
    assert!(changed["created"] == json!([]) && changed["changed_at"].is_string(), "{changed}");
    assert!(fixture.post(path, entry).await.json()["changed_at"].is_null());
    let expected = json!([{"pack": "redis", "server": "127.0.0.1:6380", "user": "monitor", "tls": true}]);
    assert_eq!(fixture.get("/api/v1/clusters/web").await.json()["services"], expected);

    let refused =
        fixture.post(path, json!({"pack": "mysql", "server": "db:3306", "password": "plain"})).await;
    assert_eq!(refused.pointers(), ["/password"]);
    assert_eq!(fixture.get("/api/v1/counters/mysql").await.status, 404);
}

#[tokio::test]
async fn a_key_is_made_once_and_replaces_no_other_secret() {
    let fixture = start().await;
    fixture.seed().await;
    let made = fixture.post("/api/v1/secrets/new-key/ssh-key", Value::Null).await.json();
    assert!(made["public_key"].as_str().unwrap().starts_with("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5"), "{made}");
    assert_eq!(fixture.post("/api/v1/secrets/new-key/ssh-key", Value::Null).await.json(), made);
    assert_eq!(fixture.post("/api/v1/secrets/ops-key/ssh-key", Value::Null).await.status, 409);
}

#[tokio::test]
async fn who_cannot_save_an_action_can_neither_send_a_script_nor_launch_a_machine() {
    let fixture = start().await;
    fixture.seed().await;
    fixture
        .apply("{kind: ec2-profile, name: web, region: eu-west-1, image_id: ami-1, instance_type: t3.small}")
        .await;
    let cluster_admin =
        fixture.token("web", json!({"grants": [{"role": "admin", "clusters": ["web"]}]})).await;
    let script =
        json!({"script": {"action": {"type": "puppet", "path": "site.pp"}, "pieces": ["00".repeat(32)]}});
    for (path, body) in [
        ("clusters/web/run", &script),
        ("nodes/web01/run", &script),
        ("nodes/run", &script),
        ("ec2-profiles/web/launch", &json!({"cluster": "web", "ssh_profile": "ops"})),
    ] {
        for token in [OPERATOR, &cluster_admin] {
            assert_eq!(fixture.send_as(token, Method::POST, path, body.clone()).await.status, 403, "{path}");
        }
    }
    let unsent = fixture.post("/api/v1/clusters/web/run", script).await;
    assert!(unsent.status == 409 && unsent.text().contains("not stored"), "{}", unsent.text());
}
