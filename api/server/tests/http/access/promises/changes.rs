//! Changes of the configuration that need more than the admin role for one cluster.

use reqwest::Method;
use serde_json::{Value, json};

use super::{token_for_web, with_two_clusters};
use crate::access::grants::expect;
use crate::support::{ADMIN, OPERATOR};

#[tokio::test]
async fn only_a_global_admin_changes_what_all_clusters_share() {
    let fixture = with_two_clusters().await;
    let admin_of_web = token_for_web(&fixture, "admin").await;
    for path in [
        "actions/tidy",
        "files/load.sh",
        "projects/site",
        "ssh-profiles/ops",
        "jvm-profiles/tomcat",
        "ec2-profiles/ec2",
        "machine-profiles/spare",
        "remote-stores/far",
        "backup-plans/daily",
        "users/ada",
        "groups/shop",
        "tokens/viewer",
        "identity-providers/corp",
    ] {
        let patch = format!("PATCH {path}");
        let delete = format!("DELETE {path}");
        // With this label, a grant for `web` may use a profile, but still not change it.
        expect(&fixture, ADMIN, vec![(&patch, json!({"labels": {"cluster": "web"}}), 200)]).await;
        for token in [admin_of_web.as_str(), OPERATOR] {
            let cases = vec![(&*patch, json!({"description": "mine"}), 403), (&*delete, Value::Null, 403)];
            expect(&fixture, token, cases).await;
        }
    }
    for token in [admin_of_web.as_str(), OPERATOR] {
        let cases = vec![
            ("PUT clusters/new", json!({}), 403),
            ("PUT nodes/web01/host-keys", json!({"keys": []}), 403),
            ("DELETE nodes/web01/host-keys", Value::Null, 403),
            ("PATCH settings", json!({"keep_audit": "30d"}), 403),
            ("POST peers/join-tokens", Value::Null, 403),
            ("GET backup", Value::Null, 403),
        ];
        expect(&fixture, token, cases).await;
    }
}

#[tokio::test]
async fn the_admin_of_a_cluster_must_limit_a_trigger_to_it() {
    let fixture = with_two_clusters().await;
    let cases = vec![
        ("PUT triggers/own", json!({"expr": "queue > 4"}), 403),
        ("PUT triggers/own", json!({"expr": "queue > 4", "clusters": ["web", "db"]}), 403),
        ("PUT triggers/own", json!({"expr": "queue > 4", "clusters": ["web"]}), 201),
    ];
    expect(&fixture, &token_for_web(&fixture, "admin").await, cases).await;
}

#[tokio::test]
async fn a_step_of_its_own_needs_an_admin_of_all_hosts_that_it_can_select() {
    let fixture = with_two_clusters().await;
    let grants = json!([{"role": "admin", "clusters": ["web"]}, {"role": "operator", "clusters": ["db"]}]);
    let token = fixture.token("team", json!({"grants": grants})).await;
    for (name, mut step) in [
        ("script", json!({"script": "true"})),
        ("verify", json!({"verify": "up"})),
        ("reboot", json!({"reboot": true})),
    ] {
        for (target, status) in [
            (json!({"node": "db01"}), 403),
            (json!({"cluster": "db"}), 403),
            (json!({"labels": "app=shop"}), 403),
            (json!({"node": "${cluster.name}-primary"}), 403),
            (json!({"cluster": "web", "labels": "app=shop"}), 201),
        ] {
            step["target"] = target;
            let job = json!({"cluster": "web", "steps": [step]});
            expect(&fixture, &token, vec![(&format!("PUT jobs/{name}"), job, status)]).await;
        }
    }
}

#[tokio::test]
async fn an_admin_with_a_password_or_a_token_that_never_expires_must_remain() {
    let fixture = with_two_clusters().await;
    // These admins depend on the clock, on an identity provider, or on a cluster.
    fixture.token("expiring", json!({"role": "admin", "expires": "90d"})).await;
    fixture.apply("{kind: group, name: shop, role: admin}").await;
    token_for_web(&fixture, "admin").await;
    let cases = vec![
        ("DELETE tokens/admin", Value::Null, 409),
        ("PATCH tokens/admin", json!({"role": "operator"}), 409),
        ("PATCH tokens/admin", json!({"expires": "90d"}), 409),
        ("PATCH users/ada", json!({"role": "admin"}), 200),
    ];
    expect(&fixture, ADMIN, cases).await;
    assert_eq!(fixture.send_as(ADMIN, Method::DELETE, "tokens/admin", Value::Null).await.status, 204);
}
