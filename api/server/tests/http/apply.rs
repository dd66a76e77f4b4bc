mod metrics;
mod placement;
mod scripts;

use reqwest::Method;
use rscaler_client::ITEMS_MAX;
use rscaler_types::{ApplyOptions, Kind};
use serde_json::{Value, json};

use crate::support::{ADMIN, Answer, Fixture, SEED, start};

async fn apply(fixture: &Fixture, query: &str, body: &str) -> Answer {
    let request = fixture
        .request(Method::POST, &format!("/api/v1/apply{query}"), ADMIN)
        .header("content-type", "application/yaml")
        .body(body.to_string());
    Answer::read(request.send().await.unwrap()).await
}

fn effects(answer: &Answer) -> Vec<(String, String)> {
    assert_eq!(answer.status, 200, "{}", answer.text());
    let body = answer.json();
    let changes = body["changes"].as_array().unwrap();
    changes
        .iter()
        .map(|change| {
            (change["name"].as_str().unwrap().to_string(), change["effect"].as_str().unwrap().to_string())
        })
        .collect()
}

#[tokio::test]
async fn applying_the_same_again_changes_nothing() {
    let fixture = start().await;
    assert!(effects(&apply(&fixture, "", SEED).await).iter().all(|(_, effect)| effect == "created"));
    let applied = fixture.handle.applied();
    let again = apply(&fixture, "", SEED).await;
    assert!(effects(&again).iter().all(|(_, effect)| effect == "unchanged"), "{}", again.text());
    assert_eq!(fixture.handle.applied(), applied + 1, "all in one entry");
}

#[tokio::test]
async fn a_dry_run_shows_the_difference_and_does_nothing() {
    let fixture = start().await;
    fixture.seed().await;
    let body = "
- {kind: node, name: web01, cluster: web, hostname: 10.0.0.99, ssh_profile: ops, labels: {app: shop}}
- {kind: cluster, name: db}
- {kind: cluster, name: web, labels: {app: shop}}
- {kind: secret, name: ops-key, value: changed}
";
    let applied = fixture.handle.applied();
    let answer = apply(&fixture, "?dry_run=true", body).await;
    let expected = [("web01", "updated"), ("db", "created"), ("web", "unchanged"), ("ops-key", "updated")];
    assert_eq!(effects(&answer), expected.map(|(name, effect)| (name.to_string(), effect.to_string())));
    let answer = answer.json();
    assert_eq!(answer["dry_run"], json!(true));
    assert_eq!(
        answer["changes"][0]["diff"],
        json!([{"pointer": "/hostname", "before": "10.0.0.11", "after": "10.0.0.99"}])
    );
    assert_eq!(answer["changes"][3]["diff"], json!([{"pointer": "/value", "before": "***", "after": "***"}]));
    assert_eq!(fixture.handle.applied(), applied);
    assert_eq!(fixture.get("/api/v1/clusters/db").await.status, 404);
}

#[tokio::test]
async fn a_document_does_not_undo_what_others_changed_after_it_was_read() {
    let fixture = start().await;
    fixture.seed().await;
    let read = fixture.get("/api/v1/clusters/web").await.json();
    let version = read["version"].as_u64().unwrap();
    let with = |description: &str, version: u64| {
        format!(
            "- {{kind: cluster, name: web, labels: {{app: shop}}, description: {description}, version: {version}}}"
        )
    };
    let updated = [("web".to_string(), "updated".to_string())];
    assert_eq!(effects(&apply(&fixture, "", &with("theirs", version)).await), updated);
    for query in ["", "?dry_run=true"] {
        let refused = apply(&fixture, query, &with("mine", version)).await;
        assert_eq!((refused.status, refused.code().as_str()), (409, "conflict"), "{}", refused.text());
        let expected =
            json!([{"pointer": "/0/description", "detail": "\"theirs\" now, \"mine\" in the document"}]);
        assert_eq!(refused.json()["errors"], expected);
    }
    assert_eq!(fixture.get("/api/v1/clusters/web").await.json()["description"], "theirs");
    // The same document changes nothing now, so its old version is accepted.
    let same = apply(&fixture, "", &with("theirs", version)).await;
    assert_eq!(effects(&same), [("web".to_string(), "unchanged".to_string())]);
    let now = same.json()["changes"][0]["version"].as_u64().unwrap();
    assert_eq!(effects(&apply(&fixture, "", &with("mine", now)).await), updated);
}

#[tokio::test]
async fn all_documents_or_none_and_each_mistake_with_its_position() {
    let fixture = start().await;
    let body = "
- {kind: cluster, name: web}
- {kind: node, name: web01, cluster: db, hostname: h}
- {kind: counter, name: c, type: push, clusters: [web], interval: 0s}
";
    let answer = apply(&fixture, "", body).await;
    assert_eq!(answer.status, 422, "{}", answer.text());
    let errors = answer.json()["errors"].clone();
    let pointers: Vec<&str> =
        errors.as_array().unwrap().iter().map(|e| e["pointer"].as_str().unwrap()).collect();
    assert_eq!(pointers, ["/1/cluster", "/2/interval"]);
    assert_eq!(fixture.get("/api/v1/clusters/web").await.status, 404);
    for (body, pointer, says) in [
        ("- {name: web}", "/0/kind", "one of cluster, node"),
        ("- {kind: cluster}", "/0/name", "needed"),
        ("- {kind: clutser, name: web}", "/0/kind", "no kind `clutser`"),
        ("- {kind: cluster, name: [a]}", "/0/name", "a name must be text"),
        ("- {kind: cluster, name: a}\n- {kind: cluster, name: a}", "/0/name", "given twice"),
        ("- {kind: cluster, name: a}\n- {kind: cluster, name: b, x: 1}", "/1/x", "unknown field"),
        ("- {kind: user, name: a, role: admin}", "/0/password", "needs a password"),
        ("- text", "/0", "an object"),
    ] {
        let answer = apply(&fixture, "?dry_run=true", body).await;
        let error = answer.json()["errors"][0].clone();
        assert_eq!((answer.status, &error["pointer"]), (422, &json!(pointer)), "{body}: {}", answer.text());
        assert!(error["detail"].as_str().unwrap().contains(says), "{body}: {error}");
    }
}

#[tokio::test]
async fn pruning_removes_what_is_absent_but_nobodys_access() {
    let fixture = start().await;
    fixture.seed().await;
    let keep = "
- {kind: cluster, name: web}
- {kind: node, name: web01, cluster: web, hostname: h}
";
    let dry = apply(&fixture, "?prune=true&dry_run=true", keep).await;
    let deleted: Vec<String> =
        effects(&dry).into_iter().filter(|(_, effect)| effect == "deleted").map(|(name, _)| name).collect();
    assert_eq!(
        deleted,
        [
            "web02", "ops", "load1", "queue", "used", "busy", "add", "tidy", "trim", "load.sh", "upgrade",
            "tomcat", "ec2", "web", "nightly", "site", "shop", "far", "clean", "spare"
        ]
    );
    let narrowed = apply(&fixture, "?prune=true&selector=old&dry_run=true", keep).await;
    assert_eq!(narrowed.status, 200, "its window goes with the node: {}", narrowed.text());
    fixture.apply("{kind: job, name: look, steps: [{script: uptime, target: {node: web02}}]}").await;
    let narrowed = apply(&fixture, "?prune=true&selector=old&dry_run=true", keep).await;
    assert_eq!(narrowed.status, 409, "a job still names the node: {}", narrowed.text());
    let client = fixture.client(ADMIN);
    let options = ApplyOptions { prune: true, ..ApplyOptions::default() };
    client.apply(keep, &options).await.unwrap();
    for (kind, count) in [
        (Kind::Node, 1),
        (Kind::Trigger, 0),
        (Kind::Action, 0),
        (Kind::File, 0),
        (Kind::Secret, 1),
        (Kind::User, 1),
        (Kind::Token, 3),
    ] {
        assert_eq!(client.list::<Value>(kind, None, ITEMS_MAX).await.unwrap().len(), count, "{kind}");
    }
    assert_eq!(apply(&fixture, "?selector=old", keep).await.status, 400);
}

#[tokio::test]
async fn tokens_are_created_by_apply_and_stay() {
    let fixture = start().await;
    let body = "{kind: token, name: ci, role: operator, expires: 90d}";
    let first = apply(&fixture, "", body).await;
    let text = first.json()["changes"][0]["token"].as_str().unwrap().to_string();
    assert_eq!(fixture.client(&text).whoami().await.unwrap().actor, "token/ci");
    let again = apply(&fixture, "", body).await;
    assert_eq!(effects(&again), [("ci".to_string(), "unchanged".to_string())]);
    assert_eq!(again.json()["changes"][0].get("token"), None);
    assert!(fixture.client(&text).whoami().await.is_ok());
}

#[tokio::test]
async fn json_documents_are_applied_too() {
    let fixture = start().await;
    let stream = "{\"kind\": \"cluster\", \"name\": \"a\"}\n{\"kind\": \"cluster\", \"name\": \"b\"}";
    let request = fixture
        .request(Method::POST, "/api/v1/apply", ADMIN)
        .header("content-type", "application/json")
        .body(stream);
    let answer = Answer::read(request.send().await.unwrap()).await;
    assert_eq!(effects(&answer).len(), 2);
}

#[tokio::test]
async fn a_document_that_may_well_be_wrong_gets_a_warning() {
    let fixture = start().await;
    fixture.seed().await;
    let playbook = "kind: action, name: site, type: ansible, playbook: '[]'";
    let policy = "{kind: action, name: grow, type: deploy-node, provider: demo, ssh_profile: ops}\n---\n\
                  {kind: scaling-policy, name: web, cluster: web, min: 1, max: 4, deploy: grow";
    fixture.apply("{kind: counter, name: backlog, type: query, query: 'sum(queue)', clusters: [web]}").await;
    let total = "{type: target, counter: backlog, value: 5}";
    let target = "{type: target, counter: queue, value: 5}";
    let patch = "kind: action, name: patch, type: command, script";
    let paced = "{kind: job, name: roll, cluster: web, batch: 2";
    let patches = "steps: [{action: patch}]}";
    let with_key = "steps: [{script: date, result: key, secret: true}, {action: patch}]}";
    let reading = |script: &str, dir: &str| {
        format!(
            "{{{patch}: '{script}', strict: false}}\n---\n{paced}, parameters: [{{name: dir{dir}}}], {patches}"
        )
    };
    for (document, warning) in [
        (format!("{{{playbook}, batch: 1}}"), Some("write `serial`")),
        (format!("{{{playbook}, max_failures: 50%}}"), None),
        (format!("{policy}, rules: [{total}]}}"), Some("is a total")),
        (format!("{policy}, rules: [{target}]}}"), None),
        (format!("{{{patch}: reboot}}"), None),
        (format!("{paced}, drain: true, steps: [{{reboot: true}}]}}"), Some("only holds back alerts")),
        (format!("{{{patch}: 'true', batch: 1}}\n---\n{paced}, {patches}"), None),
        (format!("{{{patch}: 'login $key'}}\n---\n{paced}, {with_key}"), Some("does not get this secret")),
        (reading("ls /srv/$dir", ""), Some("empty unless the start gives a value")),
        (reading("ls /srv/$dir", ", required: true"), None),
        (format!(r#"{paced}, parameters: [{{name: v}}], steps: [{{verify: 'up{{v="$v"}}'}}]}}"#), None),
        (reading("ls /srv/$dir", ", default: app"), None),
        (reading(r#"[ -z "$dir" ] || ls /srv/$dir"#, ""), None),
    ] {
        let answer = apply(&fixture, "?dry_run=true", &document).await;
        assert_eq!(answer.status, 200, "{document}: {}", answer.text());
        let body = answer.json();
        let given =
            body["changes"].as_array().unwrap().iter().find_map(|change| change["warnings"][0].as_str());
        assert_eq!(given.is_some(), warning.is_some(), "{document}: {given:?}");
        assert!(given.unwrap_or_default().contains(warning.unwrap_or_default()), "{document}: {given:?}");
    }
    for (document, why) in [
        (format!("{{{patch}: reboot, batch: 1}}"), "{reboot: true}"),
        (
            format!("{{{patch}: 'true', batch: 2, batch_pause: 1m}}\n---\n{paced}, {patches}"),
            "would not hold",
        ),
    ] {
        let answer = apply(&fixture, "?dry_run=true", &document).await;
        assert!(answer.status == 422 && answer.text().contains(why), "{document}: {}", answer.text());
    }
}

#[tokio::test]
async fn an_edit_that_leaves_hosts_unwatched_or_a_rule_guessing_gets_a_warning() {
    let fixture = start().await;
    fixture.seed().await;
    let counter = "{kind: counter, name: all, type: ssh, script: uptime, clusters: [CLUSTER]}";
    let trigger = "{kind: trigger, name: hot, cluster: CLUSTER, when: [{counter: all, op: '>', threshold: 1}], notify: []}";
    let policy = "{kind: scaling-policy, name: web, cluster: web, min: 0, max: 2, deploy: add, rules: [{type: target, value: 9, RULE}]}";
    let cold = trigger.replace("hot", "cold").replace("CLUSTER", "db");
    let before = format!(
        "- {{kind: cluster, name: db, unhealthy: up == 0}}\n- {}\n- {}
- {cold}
- {{kind: cluster, name: cache, services: [{{pack: redis, server: 'cache:6379'}}]}}
- {{kind: node, name: db01, cluster: db, hostname: 10.0.0.50}}
- {{kind: machine-profile, name: spare, pool: [10.0.0.21, 10.0.0.22]}}
- {{kind: action, name: add, type: deploy-node, machine_profile: spare, ssh_profile: ops}}",
        counter.replace("CLUSTER", "'*'"),
        trigger.replace("CLUSTER", "web"),
    );
    effects(&apply(&fixture, "", &before).await);
    for (document, warning) in [
        (trigger.replace("CLUSTER", "db"), Some("no longer watches the hosts of these clusters: web")),
        (
            format!("- {}\n- {}", counter.replace("CLUSTER", "db"), trigger.replace("CLUSTER", "db")),
            Some("no longer read"),
        ),
        (counter.replace("CLUSTER", "web, db"), None),
        (cold.replace("notify", "enabled: false, notify"), Some("no trigger watches")),
        ("{kind: cluster, name: cache}".to_string(), Some("the entry for `redis:cache:6379`")),
        ("{kind: cluster, name: db}".to_string(), Some("without `health` or `unhealthy`")),
        ("{kind: cluster, name: db, unhealthy: sum(up) == 0}".to_string(), Some("name no host")),
        (policy.replace("RULE", "expr: sum(queue)"), Some("guesses")),
        (policy.replace("RULE", "expr: sum(queue), aggregate: sum"), None),
        (policy.replace("RULE", "expr: sum by (node) (queue)"), None),
    ] {
        let answer = apply(&fixture, "?dry_run=true", &document).await;
        assert_eq!(answer.status, 200, "{document}: {}", answer.text());
        let given = answer.json()["changes"][0]["warnings"].to_string();
        let is_about_this = |words| given.contains(words);
        assert!(
            warning.map_or(!["no longer", "guesses"].into_iter().any(is_about_this), is_about_this),
            "{document}: {given}"
        );
    }
    let client = fixture.client(ADMIN);
    assert!(
        client.delete_with_warnings(Kind::Trigger, "cold").await.unwrap()[0].contains("no trigger watches")
    );
    let (_, warnings) =
        client.patch_with_warnings(Kind::Counter, "all", &json!({"clusters": ["web"]})).await.unwrap();
    assert!(warnings[0].contains("no longer read"), "{warnings:?}");
}

const FOLLOWER: &str = "- {kind: cluster, name: shop, follow: {url: 'http://127.0.0.1:1/hosts'}}\n";

fn followed(host: &str) -> String {
    format!(
        "- {{kind: node, name: {host}, cluster: shop, hostname: {host}, labels: {{inventory-host: {host}}}}}\n"
    )
}

/// The cluster `shop`, whose inventory has added `shop1`.
async fn following() -> Fixture {
    let fixture = start().await;
    effects(&apply(&fixture, "", FOLLOWER).await);
    let labels = json!({"inventory-host": "shop1"});
    let host = json!({"name": "shop1", "cluster": "shop", "hostname": "shop1", "labels": labels});
    assert_eq!(fixture.post("/api/v1/nodes", host).await.status, 201);
    fixture
}

#[tokio::test]
async fn pruning_leaves_the_hosts_of_an_inventory_while_their_cluster_follows_it() {
    let fixture = following().await;
    effects(&apply(&fixture, "", "{kind: node, name: mine, cluster: shop, hostname: mine}").await);
    for (documents, expected) in [
        (FOLLOWER, &["mine"][..]),
        ("{kind: cluster, name: shop}", &["mine", "shop1"]),
        ("{kind: cluster, name: other}", &["mine", "shop", "shop1"]),
    ] {
        let all = effects(&apply(&fixture, "?prune=true&dry_run=true", documents).await);
        let mut deleted =
            Vec::from_iter(all.iter().filter(|change| change.1 == "deleted").map(|change| change.0.as_str()));
        deleted.sort_unstable();
        assert_eq!(deleted, expected, "{documents}");
    }
}

#[tokio::test]
async fn an_old_export_adds_no_host_that_has_left_its_inventory() {
    let fixture = following().await;
    let export = format!("{FOLLOWER}{}{}", followed("shop1"), followed("shop2"));
    let answer = apply(&fixture, "", &export).await;
    assert!(effects(&answer).iter().all(|(_, effect)| effect == "unchanged"), "{}", answer.text());
    assert!(
        answer.text().contains("`shop2` is left out, because its cluster's inventory"),
        "{}",
        answer.text()
    );
    assert_eq!(fixture.get("/api/v1/nodes/shop2").await.status, 404);
}

#[tokio::test]
async fn undoing_a_new_cluster_takes_the_hosts_of_its_inventory_along() {
    let fixture = following().await;
    let answer = fixture.post("/api/v1/undo", json!({"kind": "cluster", "name": "shop"})).await;
    assert_eq!(effects(&answer), ["shop", "shop1"].map(|name| (name.to_string(), "deleted".to_string())));
}

#[tokio::test]
async fn deleting_a_cluster_takes_the_hosts_of_its_inventory_along_but_no_others() {
    let fixture = following().await;
    let delete = async |object: &str| {
        fixture.send(reqwest::Method::DELETE, &format!("/api/v1/{object}"), json!(null)).await
    };
    effects(&apply(&fixture, "", "{kind: node, name: mine, cluster: shop, hostname: mine}").await);
    let refused = delete("clusters/shop").await.text();
    assert!(refused.contains("`mine`") && !refused.contains("shop1"), "{refused}");
    assert_eq!(delete("nodes/mine").await.status, 204);
    let deleted = delete("clusters/shop").await;
    assert!(
        deleted.header("warning").is_some_and(|warning| warning.contains("1 in all")),
        "{}",
        deleted.text()
    );
    assert_eq!(fixture.get("/api/v1/nodes/shop1").await.status, 404);
}
