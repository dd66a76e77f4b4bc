//! Roles that are limited to clusters or labels.

use futures::StreamExt;
use reqwest::Method;
use rscaler_client::WatchEvent;
use serde_json::{Value, json};

use crate::access::{ask, routes};
use crate::support::{Fixture, TIMEOUT, start};

/// Everything of the other cluster has this word in its name.
const OTHER: &str = "vault";
const OTHERS: &str = r#"
{kind: cluster, name: vault}
---
{kind: node, name: vault, cluster: vault, hostname: 10.9.9.9, ssh_profile: ops, jvms: [tomcat], labels: {zone: b}}
---
{kind: node, name: vault2, cluster: vault, hostname: 10.9.9.8, ssh_profile: ops}
---
{kind: counter, name: none, type: push, clusters: ["*"]}
---
{kind: trigger, name: vault, cluster: vault, when: [{counter: none, op: ">", threshold: 4}], steps: [{action: tidy, target: cluster}]}
---
{kind: schedule, name: vault, every: 1h, steps: [{action: tidy, target: {node: vault}}]}
---
{kind: job, name: vault, steps: [{action: tidy, target: {node: vault}}]}
---
{kind: scaling-policy, name: vault, cluster: vault, min: 0, max: 4, deploy: add}
---
{kind: maintenance-window, name: vault, node: vault2, from: "2026-01-01T00:00:00Z", to: "2026-01-01T01:00:00Z"}
---
{kind: user, name: vault, role: admin, password: "correct horse"}
---
{kind: secret, name: db-password, value: "hunter2hunter2"}
---
{kind: secret, name: web-password, value: "hunter3hunter3", labels: {cluster: web}}
---
{kind: action, name: dump, type: command, script: "true", env: {PASSWORD: {secret: db-password}}}
---
{kind: action, name: release, type: command, script: "true", env: {PASSWORD: {secret: web-password}}}
---
{kind: schedule, name: vault-dump, every: 1h, steps: [{action: dump, target: {labels: role=db}}]}
---
{kind: action, name: adopt, type: add-node, hostname_from: address, ssh_profile: ops}
---
{kind: ssh-profile, name: shop, user: shop, password: "a password", labels: {cluster: web}}
"#;

/// Run 1 and task 1 are on the other cluster, run 2 and task 2 on `web01`.
async fn two_clusters() -> Fixture {
    let fixture = start().await;
    fixture.seed().await;
    fixture.apply(OTHERS).await;
    for node in [OTHER, "web01"] {
        let run = fixture.post(&format!("/api/v1/nodes/{node}/run"), json!({"command": "true"})).await;
        let sample = json!({"samples": [{"counter": "none", "node": node, "v": 1}]});
        assert_eq!((run.status, fixture.post("/api/v1/samples", sample).await.status), (202, 200));
    }
    fixture
}

/// Each case: method and path, body, status.
pub(super) async fn expect(fixture: &Fixture, token: &str, cases: Vec<(&str, Value, u16)>) {
    for (request, body, status) in cases {
        let (method, path) = request.split_once(' ').unwrap();
        let answer = fixture.send_as(token, method.parse().unwrap(), path, body.clone()).await;
        assert_eq!(answer.status, status, "{request} {body}: {}", answer.text());
    }
}

#[tokio::test]
async fn no_endpoint_shows_or_opens_another_cluster() {
    let fixture = two_clusters().await;
    let limits = [("by-cluster", json!({"clusters": ["web"]})), ("by-label", json!({"labels": "app=shop"}))];
    for (name, mut grant) in limits {
        grant["role"] = json!("admin");
        let token = fixture.token(name, json!({"grants": [grant]})).await;
        for (method, template, role, operation) in routes() {
            let Some(place) = role.and(operation["x-where"].as_str()) else { continue };
            let name = match place {
                "ec2-profile" => "ec2",
                "machine-profile" => "spare",
                _ => OTHER,
            };
            let path = template.replace("{name}", name).replace("{id}", "1");
            let answer = ask(&fixture, &method, &path, Some(&token)).await;
            if place != "somewhere" {
                assert_eq!(answer.status, 403, "{method} {path}: {}", answer.text());
            } else if answer.status < 400 && !path.ends_with("/events") {
                assert!(!answer.text().contains(OTHER), "{method} {path}: {}", answer.text());
                assert!(path == template, "{method} {path} has succeeded");
            }
            // With names of its own cluster, only what needs the whole control plane is refused.
            let own = [
                ("node", "web01"),
                ("cluster", "web"),
                ("trigger", "busy"),
                ("scaling-policy", "web"),
                ("run", ""),
                ("task", ""),
            ];
            if let Some((_, name)) = own.into_iter().find(|(kind, _)| *kind == place) {
                let path =
                    template.replace("{name}", if name.is_empty() { "x" } else { name }).replace("{id}", "2");
                assert_ne!(ask(&fixture, &method, &path, Some(&token)).await.status, 403, "{method} {path}");
            }
        }
        let events = fixture.send_as(&token, Method::GET, "events?limit=1000", Value::Null).await.json();
        let of_others = events["items"].as_array().unwrap().iter().filter(|event| event["type"] != "refused");
        let text = json!(of_others.collect::<Vec<_>>()).to_string();
        assert!(text.contains("web01") && !text.contains(OTHER), "{text}");
        for list in ["nodes", "clusters", "runs", "tasks", "series", "node-states", "trigger-states"] {
            let found = fixture.send_as(&token, Method::GET, list, Value::Null).await.json();
            assert_ne!(found["items"], json!([]), "{list}");
        }
    }
}

#[tokio::test]
async fn an_operator_of_one_cluster_reads_the_rest_and_acts_only_there() {
    let fixture = two_clusters().await;
    let token = fixture.token("ada", json!({"role": "viewer", "groups": ["shop"]})).await;
    let mute = |field: &str, name: &str| json!({field: name, "from": "2026-01-01T00:00:00Z", "to": "2036-01-01T00:00:00Z"});
    let cases = vec![
        ("GET nodes/vault", Value::Null, 200),
        ("POST clusters/web/run", json!({"command": "true"}), 202),
        ("POST nodes/run", json!({"command": "true", "nodes": ["web*"]}), 202),
        ("POST nodes/run", json!({"command": "true", "nodes": ["*"]}), 403),
        ("POST nodes/run", json!({"command": "true", "nodes": ["web01", "vault"]}), 403),
        ("POST nodes/run", json!({"command": "true", "labels": "zone=b"}), 403),
        ("POST samples", json!({"samples": [{"counter": "none", "node": "vault", "v": 1}]}), 403),
        ("POST samples", json!({"samples": [{"counter": "none", "node": "web02", "v": 1}]}), 200),
        ("POST runs/1/cancel", Value::Null, 403),
        ("POST runs/2/cancel", Value::Null, 202),
        ("POST triggers/busy/execute", json!({"node": "web01"}), 202),
        ("GET nodes/web01/ssh", Value::Null, 403),
        ("PUT maintenance-windows/a", mute("trigger", "busy"), 201),
        ("PUT maintenance-windows/a", mute("trigger", "vault"), 403),
        ("PUT maintenance-windows/b", mute("node_labels", "zone=b"), 403),
        ("PUT maintenance-windows/vault", mute("node", "web01"), 403),
        ("DELETE maintenance-windows/a", Value::Null, 204),
        ("PATCH nodes/web01", json!({"description": "mine"}), 403),
    ];
    expect(&fixture, &token, cases).await;
}

#[tokio::test]
async fn labels_choose_nodes_of_a_cluster_that_is_not_ones_own() {
    let fixture = two_clusters().await;
    let token = fixture.token("ada", json!({"grants": [{"role": "operator", "labels": "zone=b"}]})).await;
    let cases = vec![
        ("GET clusters/vault", Value::Null, 200),
        ("GET nodes/vault2", Value::Null, 403),
        ("POST nodes/vault/run", json!({"command": "true"}), 202),
        ("POST nodes/vault/run", json!({"action": "add"}), 403),
        ("POST clusters/vault/run", json!({"command": "true"}), 403),
        ("POST clusters/vault/scale", json!({"desired": 0}), 403),
        ("POST nodes/run", json!({"command": "true", "nodes": ["*"]}), 202),
        ("POST runs/1/cancel", Value::Null, 202),
    ];
    expect(&fixture, &token, cases).await;
    assert_eq!(fixture.get("/api/v1/tasks?run=4").await.json()["items"].as_array().unwrap().len(), 1);
    fixture.send(Method::PATCH, "/api/v1/nodes/vault", json!({"labels": null})).await;
    expect(&fixture, &token, vec![("POST runs/1/retry", Value::Null, 403)]).await;
}

#[tokio::test]
async fn secrets_and_terminals_are_rights_of_their_own() {
    let fixture = two_clusters().await;
    let prints = |secret: &str| json!({"command": "true", "env": {"A": {"secret": secret}}});
    let plain = fixture.token("plain", json!({"grants": [{"role": "operator", "clusters": ["web"]}]})).await;
    let cases = vec![
        ("POST nodes/web01/run", json!({"action": "tidy"}), 202),
        ("POST nodes/web01/run", json!({"action": "release"}), 403),
        ("PUT secrets/web-password", json!({"value": "x", "labels": {"cluster": "web"}}), 403),
        ("GET nodes/web01/ssh", Value::Null, 426),
    ];
    expect(&fixture, &plain, cases).await;
    let rights = json!({"grants": [{"role": "operator", "clusters": ["web"], "secrets": true}]});
    let cases = vec![
        ("POST nodes/web01/run", json!({"action": "release"}), 202),
        ("POST nodes/web01/run", prints("web-password"), 202),
        ("POST nodes/web01/run", json!({"action": "dump"}), 403),
        ("POST nodes/web01/run", prints("db-password"), 403),
        ("PUT secrets/web-password", json!({"value": "x", "labels": {"cluster": "web"}}), 200),
        ("PATCH secrets/db-password", json!({"labels": {"cluster": "web"}}), 403),
        ("PUT secrets/new", json!({"value": "x"}), 403),
    ];
    expect(&fixture, &fixture.token("keeper", rights).await, cases).await;
    let cases = vec![
        ("GET nodes/vault/ssh", Value::Null, 426),
        ("PUT secrets/new", json!({"value": "x"}), 201),
        ("POST nodes/vault/run", json!({"command": "true"}), 403),
    ];
    let rights = json!({"role": "viewer", "terminals": true, "secrets": true});
    expect(&fixture, &fixture.token("guest", rights).await, cases).await;
}

/// A counter's script can ask for root. That is no new right as long as each author may run commands with sudo on its hosts.
#[tokio::test]
async fn only_those_who_may_use_sudo_on_its_hosts_can_write_a_counter() {
    let fixture = two_clusters().await;
    let counter = |cluster: &str| json!({"type": "ssh", "parse": "metrics", "script": "echo '# NEEDS ROOT'", "clusters": [cluster]});
    let sudo = json!({"command": "id", "sudo": true});
    for (name, grant, cluster, written, run) in [
        ("reads", json!({"role": "viewer", "clusters": ["web"], "secrets": true}), "web", 403, 403),
        ("acts", json!({"role": "operator", "clusters": ["web"]}), "web", 403, 202),
        ("of-job", json!({"role": "operator", "jobs": ["vault"]}), "vault", 403, 403),
        ("of-host", json!({"role": "admin", "labels": "zone=b"}), "vault", 403, 403),
        ("of-other", json!({"role": "admin", "clusters": ["web"]}), "vault", 403, 403),
        ("by-label", json!({"role": "admin", "labels": "app=shop"}), "web", 201, 202),
        (
            "least",
            json!({"role": "admin", "clusters": ["web"], "secrets": false, "terminals": false}),
            "web",
            201,
            202,
        ),
    ] {
        let token = fixture.token(name, json!({"grants": [grant]})).await;
        let put = format!("PUT counters/{name}");
        let post = format!("POST clusters/{cluster}/run");
        let cases = vec![
            (put.as_str(), counter("*"), 403),
            (put.as_str(), counter(cluster), written),
            (post.as_str(), sudo.clone(), run),
        ];
        expect(&fixture, &token, cases).await;
    }
}

#[tokio::test]
async fn an_admin_of_one_cluster_finds_no_way_into_another() {
    let fixture = two_clusters().await;
    let token = fixture.token("ada", json!({"grants": [{"role": "admin", "clusters": ["web"]}]})).await;
    let node = |profile: &str| json!({"cluster": "web", "hostname": "10.9.9.9", "ssh_profile": profile});
    let steps = |action: &str, target: Value| json!({"steps": [{"action": action, "target": target}]});
    let counter = |clusters: Value| json!({"type": "ssh", "script": "true", "clusters": clusters});
    let cases = vec![
        ("PATCH nodes/web01", json!({"labels": {"rack": "7"}}), 200),
        ("PATCH nodes/web01", json!({"labels": {"role": "db"}}), 403),
        ("PATCH nodes/web01", json!({"hostname": "10.9.9.9"}), 403),
        ("PATCH triggers/busy", json!({"steps": [{"action": "adopt"}]}), 403),
        ("PATCH triggers/busy", json!({"depends_on": ["vault"]}), 403),
        ("PATCH nodes/web01", json!({"cluster": "vault"}), 403),
        ("PATCH nodes/vault", json!({"cluster": "web"}), 403),
        ("PUT nodes/web03", node("ops"), 403),
        ("PUT nodes/web03", node("shop"), 201),
        ("PUT nodes/vault2", node("shop"), 403),
        ("PATCH triggers/busy", steps("release", json!("cluster")), 200),
        ("PATCH triggers/busy", steps("dump", json!("cluster")), 403),
        ("PATCH triggers/busy", steps("tidy", json!({"node": "vault"})), 403),
        ("PATCH triggers/busy", steps("tidy", json!({"nodes": ["*"]})), 403),
        ("PATCH triggers/busy", steps("tidy", json!({"cluster": "web", "nodes": ["*"]})), 200),
        ("PUT counters/mine", counter(json!(["web"])), 201),
        ("PUT counters/mine", counter(json!(["*"])), 403),
        ("PUT counters/mine", counter(json!(["web", "vault"])), 403),
        ("PATCH actions/tidy", json!({"script": "id"}), 403),
        ("PATCH tokens/ada", json!({"role": "admin"}), 403),
        (
            "POST apply",
            json!([{"kind": "user", "name": "eve", "role": "admin", "password": "long enough"}]),
            403,
        ),
        (
            "POST apply?dry_run=true",
            json!([{"kind": "secret", "name": "db-password", "value": "guess"}]),
            403,
        ),
        ("POST apply?prune=true", json!([{"kind": "cluster", "name": "web"}]), 403),
        ("POST apply", json!([{"kind": "cluster", "name": "web", "description": "mine"}]), 200),
        ("DELETE nodes/vault2", Value::Null, 403),
        ("DELETE nodes/web03", Value::Null, 204),
    ];
    expect(&fixture, &token, cases).await;

    let bob = fixture.token("bob", json!({"grants": [{"role": "admin", "labels": "app=shop"}]})).await;
    expect(&fixture, &bob, vec![("PUT clusters/gone", json!({"labels": {"app": "shop"}}), 403)]).await;
    fixture.send_as(crate::support::ADMIN, Method::DELETE, "schedules/vault", Value::Null).await;
    let deleted = fixture.send_as(&token, Method::GET, "events?type=deleted", Value::Null).await.text();
    assert!(deleted.contains("web03") && !deleted.contains(OTHER), "{deleted}");
}

#[tokio::test]
async fn mistakes_in_rights_name_their_field() {
    let fixture = two_clusters().await;
    for (rights, pointer) in [
        (json!({}), "/role"),
        (json!({"grants": [{"role": "admin"}]}), "/grants/0/clusters"),
        (json!({"grants": [{"role": "admin", "clusters": ["wbe"]}]}), "/grants/0/clusters/0"),
        (json!({"grants": [{"role": "admin", "labels": "zoen!=b"}]}), "/grants/0/labels"),
        (json!({"groups": ["shpo"]}), "/groups/0"),
        (json!({"groups": ["shop"], "terminals": false}), "/terminals"),
        (json!({"role": "admin", "secrets": false}), "/secrets"),
    ] {
        let answer = fixture.put("/api/v1/tokens/ada", rights.clone()).await;
        assert_eq!(answer.json()["errors"][0]["pointer"], pointer, "{rights}: {}", answer.text());
    }
}

#[tokio::test]
async fn a_watch_reports_only_the_callers_cluster_and_follows_the_rights_of_a_group() {
    let fixture = two_clusters().await;
    let client = fixture.client(&fixture.token("ada", json!({"groups": ["shop"]})).await);
    let mut watch = client.watch(&["node"], Some(fixture.handle.applied()));
    let mut next = async || match tokio::time::timeout(TIMEOUT, watch.next()).await.unwrap() {
        Some(Ok(WatchEvent::Changes(batch))) => batch.changes[0].name.as_ref().map(ToString::to_string),
        other => panic!("{other:?}"),
    };
    let touch = async |text: &str| {
        for node in ["vault", "web01"] {
            fixture.send(Method::PATCH, &format!("/api/v1/nodes/{node}"), json!({"description": text})).await;
        }
    };
    touch("one").await;
    assert_eq!(next().await.as_deref(), Some("web01"));
    fixture.put("/api/v1/groups/shop", json!({"grants": [{"role": "viewer", "clusters": ["vault"]}]})).await;
    touch("two").await;
    assert_eq!(next().await.as_deref(), Some("vault"));
    fixture.send_as(crate::support::ADMIN, Method::DELETE, "maintenance-windows/upgrade", Value::Null).await;
    fixture.send_as(crate::support::ADMIN, Method::DELETE, "nodes/web02", Value::Null).await;
    assert_eq!(next().await, None, "a deleted node has no name");
}

#[tokio::test]
async fn only_a_viewer_of_all_clusters_reads_why_a_shared_inventory_fails() {
    use rscaler_model::{Actor, FollowReport, Kind};

    let fixture = crate::support::start().await;
    fixture.apply("[{kind: cluster, name: db}, {kind: cluster, name: web, follow: {url: 'http://127.0.0.1:1/', group: web}}]").await;
    let cluster = crate::support::name("web");
    let meta = fixture.handle.read(|state| state.object(Kind::Cluster, &cluster).unwrap().meta.clone());
    let report = FollowReport {
        failure: Some("db01 has no address".to_string()),
        refused: vec!["web01 is used by job db-dump".to_string()],
        ..FollowReport::default()
    };
    let note = rscaler_command::Command::NoteFollow {
        cluster,
        version: (meta.uid, meta.version),
        report: Box::new(report),
    };
    fixture.handle.submit(Actor::System, note).await.unwrap();
    let limited = fixture.token("team", json!({"grants": [{"role": "viewer", "clusters": ["web"]}]})).await;
    for path in ["/api/v1/clusters/web/follow", "/api/v1/troubles"] {
        let full = fixture.get(path).await.text();
        assert!(full.contains("db01") && full.contains("db-dump"), "{full}");
        let shown = fixture.request(Method::GET, path, &limited).send().await.unwrap().text().await.unwrap();
        assert!(
            shown.contains("viewer of all clusters") && !shown.contains("db01") && !shown.contains("db-dump"),
            "{shown}"
        );
    }
}

#[tokio::test]
async fn a_selector_without_hosts_is_refused_with_the_word_host() {
    let fixture = two_clusters().await;
    let refused = fixture.post("/api/v1/nodes/run", json!({"command": "true", "nodes": ["node*"]})).await;
    assert!(refused.text().contains("there are no hosts `node*`"), "{}", refused.text());
}

#[tokio::test]
async fn a_problem_suggests_only_names_that_the_caller_may_list() {
    let fixture = two_clusters().await;
    let everywhere = fixture.token("everywhere", json!({"role": "operator"})).await;
    let limited =
        fixture.token("limited", json!({"grants": [{"role": "operator", "clusters": ["web"]}]})).await;
    for (token, typed, says, suggests) in [
        (&everywhere, "vaul", "there is no host `vaul`; did you mean `vault`?", true),
        (&limited, "vaul", "`vaul`", false),
    ] {
        let request = fixture.request(Method::POST, "/api/v1/nodes/run", token);
        let response = request.json(&json!({"command": "true", "nodes": [typed]})).send().await.unwrap();
        let problem = response.text().await.unwrap();
        assert!(problem.contains(says), "{problem}");
        assert_eq!(problem.contains(OTHER), suggests, "{problem}");
    }
}

#[tokio::test]
async fn a_target_group_needs_the_right_to_its_ec2_profile() {
    let fixture = start().await;
    let profile = "kind: ec2-profile, region: eu-west-1, launch_template: web";
    fixture
        .apply("[{kind: cluster, name: web}, {kind: node, name: a, cluster: web, hostname: a.invalid}]")
        .await;
    fixture
        .apply(&format!("[{{{profile}, name: other}}, {{{profile}, name: own, labels: {{cluster: web}}}}]"))
        .await;
    let token = fixture.token("team", json!({"grants": [{"role": "admin", "clusters": ["web"]}]})).await;
    let arn = "arn:aws:elasticloadbalancing:eu-west-1:1:targetgroup/web/1";
    let of_other = json!({"balancers": [{"target_group": arn, "ec2_profile": "other"}]});
    let cases = vec![
        ("PATCH clusters/web", json!({"balancers": [{"target_group": arn}]}), 403),
        ("PATCH clusters/web", of_other.clone(), 403),
        ("PATCH clusters/web", json!({"balancers": [{"target_group": arn, "ec2_profile": "own"}]}), 200),
        ("PATCH nodes/a", json!({"labels": {"ec2-instance": "i-1"}}), 200),
    ];
    expect(&fixture, &token, cases).await;
    fixture.send(Method::PATCH, "/api/v1/clusters/web", of_other).await;
    let cases = vec![
        ("PATCH nodes/a", json!({"labels": {"ec2-instance": "i-2"}}), 403),
        ("PATCH nodes/a", json!({"description": "mine"}), 200),
    ];
    expect(&fixture, &token, cases).await;
}

#[tokio::test]
async fn a_named_server_needs_the_right_to_its_secret_only_when_it_changes() {
    let fixture = two_clusters().await;
    let token = fixture.token("team", json!({"grants": [{"role": "admin", "clusters": ["web"]}]})).await;
    let entry = |server| json!({"pack": "redis", "server": server, "password": {"secret": "db-password"}});
    expect(&fixture, &token, vec![("PATCH clusters/web", json!({"services": [entry("a:1")]}), 403)]).await;
    fixture.send(Method::PATCH, "/api/v1/clusters/web", json!({"services": [entry("a:1")]})).await;
    let cases = vec![
        ("PATCH clusters/web", json!({"services": [entry("b:1")]}), 403),
        (
            "PATCH clusters/web",
            json!({"services": [{"pack": "redis", "server": "b:1", "tls": true, "ca": {"secret": "db-password"}}]}),
            403,
        ),
        ("PATCH clusters/web", json!({"services": [entry("a:1"), {"pack": "nginx", "ignore": true}]}), 200),
        ("PATCH clusters/web", json!({"services": [{"pack": "linux", "ignore": true}]}), 422),
    ];
    expect(&fixture, &token, cases).await;
}
