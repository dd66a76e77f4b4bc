//! Undoing mistakes: the history of objects, deleted counters, and shorter retention.

mod promises;

use std::sync::Arc;

use reqwest::Method;
use rscaler_command::{Change, Command, Expect};
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::{Actor, Spec};
use rscaler_server::context::Limits;
use serde_json::{Value, json};

use crate::support::{ADMIN, Answer, Fixture, name, serve, start};

async fn seeded() -> Fixture {
    let fixture = start().await;
    fixture.seed().await;
    fixture
}

async fn last_change(fixture: &Fixture) -> Value {
    fixture.get("/api/v1/history?limit=1").await.json()["items"][0]["change"].clone()
}

async fn undo(fixture: &Fixture, body: Value) -> Answer {
    fixture.post("/api/v1/undo", body).await
}

async fn patch(fixture: &Fixture, object: &str, fields: Value) {
    let answer = fixture.send(Method::PATCH, &format!("/api/v1/{object}"), fields).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
}

#[tokio::test]
async fn only_a_counter_that_has_parse_prometheus_keeps_it_or_gets_it_back() {
    let fixture = start().await;
    let counter = json!({"type": "ssh", "script": "cat metrics", "parse": "prometheus", "clusters": []});
    let refused = fixture.put("/api/v1/counters/app", counter.clone()).await;
    assert_eq!(refused.pointers(), ["/parse"]);
    assert!(refused.text().contains("parse: metrics"), "{}", refused.text());

    let document: rscaler_types::Counter = serde_json::from_value(counter.clone()).unwrap();
    let spec = Spec::Counter(Arc::new(document.try_into().unwrap()));
    let put = Change::Put {
        name: name("app"),
        spec,
        labels: Default::default(),
        description: String::new(),
        expect: Expect::Absent,
    };
    fixture.handle.submit(Actor::System, Command::Configure(vec![put])).await.unwrap();
    patch(&fixture, "counters/app", json!({"interval": "1m"})).await;
    let mut exported = fixture.get("/api/v1/counters/app").await.json();
    exported["kind"] = json!("counter");
    let applied = fixture.post("/api/v1/apply", json!([exported])).await.json();
    assert_eq!(applied["changes"][0]["effect"], "unchanged", "{applied}");

    patch(&fixture, "counters/app", json!({"parse": "metrics"})).await;
    assert_eq!(fixture.put("/api/v1/counters/app", counter).await.pointers(), ["/parse"]);
    let last_change = json!({"kind": "counter", "name": "app"});
    undo(&fixture, last_change.clone()).await;
    fixture.send(Method::DELETE, "/api/v1/counters/app", Value::Null).await;
    undo(&fixture, last_change).await;
    assert_eq!(fixture.get("/api/v1/counters/app").await.json()["parse"], "prometheus");
}

/// The documents of some kinds, without what differs for an object that was made again.
async fn documents(fixture: &Fixture) -> Vec<Value> {
    let mut all = Vec::new();
    for kind in ["files", "ssh-profiles", "clusters", "nodes", "counters", "actions", "triggers"] {
        for mut item in
            fixture.get(&format!("/api/v1/{kind}")).await.json()["items"].as_array().unwrap().clone()
        {
            item.as_object_mut()
                .unwrap()
                .retain(|field, _| !["version", "created", "updated"].contains(&&**field));
            all.push(item);
        }
    }
    all
}

fn why_unchanged(answer: &Answer) -> String {
    let change = &answer.json()["changes"][0];
    assert_eq!(change["effect"], "unchanged", "{}", answer.text());
    change["warnings"][0].as_str().unwrap().to_string()
}

#[tokio::test]
async fn a_prune_with_the_wrong_file_is_undone_with_the_samples_of_its_counters() {
    let fixture = seeded().await;
    let pushed =
        fixture.post("/api/v1/samples", json!({"samples": [{"counter": "queue", "node": "web01", "v": 3}]}));
    assert_eq!(pushed.await.json()["accepted"], 1);
    let before = documents(&fixture).await;
    let wrong = json!([{"kind": "cluster", "name": "web"}, {"kind": "cluster", "name": "db"}]);
    assert_eq!(fixture.post("/api/v1/apply?prune=true", wrong).await.status, 200);
    // The series of removed nodes are renamed at the next tick.
    let wall = fixture.handle.read(|state| state.clock().wall);
    let tick = Command::Tick { term: 1, first: false, delta_ms: 0, wall };
    fixture.handle.submit(Actor::System, tick).await.unwrap();
    // The sample is up to 2 s ahead of the replicated clock, which stands still here.
    let later = wall.0 / 1000 + 10;
    let count = &format!("/prometheus/api/v1/query?query=count_over_time(queue[1h])&time={later}");
    assert_eq!(fixture.get(count).await.json()["data"]["result"][0]["value"][1], "1");
    let change = last_change(&fixture).await;
    fixture.put("/api/v1/clusters/later", json!({})).await;

    let plan = undo(&fixture, json!({"change": change, "dry_run": true})).await;
    assert_eq!((plan.status, fixture.get("/api/v1/nodes/web01").await.status), (200, 404), "{}", plan.text());
    assert_eq!(undo(&fixture, json!({"change": change})).await.status, 200);
    assert_eq!(
        undo(&fixture, json!({"kind": "cluster", "name": "later"})).await.json()["changes"][0]["effect"],
        "deleted"
    );
    assert_eq!(documents(&fixture).await, before);
    assert_eq!(
        fixture.handle.read(|state| state.former_node_count()),
        0,
        "the hosts have their samples again"
    );
    assert_eq!(fixture.get(count).await.json()["data"]["result"][0]["value"][1], "1");
}

#[tokio::test]
async fn the_samples_of_a_deleted_counter_can_still_be_deleted() {
    let fixture = seeded().await;
    fixture.put("/api/v1/counters/spare", json!({"type": "push", "clusters": ["web"]})).await;
    fixture
        .post("/api/v1/samples", json!({"samples": [{"counter": "spare", "node": "web01", "v": 3}]}))
        .await;
    let delete = async |path: &str| {
        Answer::read(fixture.request(Method::DELETE, path, ADMIN).send().await.unwrap()).await
    };
    assert_eq!(delete("/api/v1/counters/spare").await.status, 204);
    assert_eq!(delete("/api/v1/samples?counter=spare").await.json()["series"], 1);
    assert_eq!(delete("/api/v1/samples?counter=spare").await.status, 404);
}

#[tokio::test]
async fn an_earlier_version_comes_back_but_an_old_change_does_not_overwrite_a_newer_one() {
    let fixture = seeded().await;
    patch(&fixture, "nodes/web01", json!({"hostname": "10.0.0.2"})).await;
    let second = last_change(&fixture).await;
    patch(&fixture, "nodes/web01", json!({"hostname": "10.0.0.3"})).await;
    let history = fixture.get("/api/v1/history?kind=node&name=web01").await;
    assert_eq!(history.each("version"), [3, 2, 1]);
    assert_eq!(
        history.each("diff")[0],
        json!([{"pointer": "/hostname", "before": "10.0.0.2", "after": "10.0.0.3"}])
    );

    assert!(why_unchanged(&undo(&fixture, json!({"change": second})).await).contains("changed again later"));
    undo(&fixture, json!({"kind": "node", "name": "web01", "version": 1})).await;
    assert_eq!(fixture.get("/api/v1/nodes/web01").await.json()["hostname"], "10.0.0.11");
    assert_eq!(undo(&fixture, json!({"kind": "node", "name": "web01", "version": 9})).await.status, 404);
    assert_eq!(undo(&fixture, json!({})).await.status, 400);
}

#[tokio::test]
async fn a_large_file_gets_its_content_back_and_never_its_summary() {
    let fixture = seeded().await;
    let large = "x".repeat(40_000);
    fixture.put("/api/v1/files/large", json!({"content": large})).await;
    fixture.put("/api/v1/files/large", json!({"content": "oops"})).await;
    undo(&fixture, json!({"kind": "file", "name": "large"})).await;
    assert_eq!(fixture.get("/api/v1/files/large/content").await.text(), large);
    fixture.request(Method::DELETE, "/api/v1/files/large", ADMIN).send().await.unwrap();
    undo(&fixture, json!({"kind": "file", "name": "large"})).await;
    assert_eq!(fixture.get("/api/v1/files/large/content").await.text(), large);
    let first = json!({"kind": "file", "name": "large", "version": 1});
    assert!(why_unchanged(&undo(&fixture, first).await).contains("too large"));
}

#[tokio::test]
async fn nothing_that_was_revoked_comes_back() {
    let fixture = seeded().await;
    let token = fixture.token("leaked", json!({"role": "viewer"})).await;
    fixture.request(Method::DELETE, "/api/v1/tokens/leaked", ADMIN).send().await.unwrap();
    assert!(
        why_unchanged(&undo(&fixture, json!({"kind": "token", "name": "leaked"})).await).contains("never")
    );
    assert_eq!(fixture.client(&token).whoami().await.unwrap_err().status(), Some(401));

    fixture.put("/api/v1/ssh-profiles/own", json!({"user": "a", "password": "first"})).await;
    patch(&fixture, "ssh-profiles/own", json!({"user": "b"})).await;
    let own = json!({"kind": "ssh-profile", "name": "own"});
    assert_eq!(undo(&fixture, own.clone()).await.json()["changes"][0]["effect"], "updated");
    let again = json!([{"kind": "ssh-profile", "name": "own", "user": "a", "password": "first"}]);
    assert_eq!(fixture.post("/api/v1/apply", again).await.json()["changes"][0]["effect"], "unchanged");

    patch(&fixture, "ssh-profiles/own", json!({"password": "second"})).await;
    assert!(why_unchanged(&undo(&fixture, own).await).contains("is not kept"));
    let first = json!({"kind": "ssh-profile", "name": "own", "version": 2});
    assert!(why_unchanged(&undo(&fixture, first).await).contains("is not kept"));
}

/// Whether the object has exactly these fields, also the sealed ones.
async fn has(fixture: &Fixture, document: &Value) -> bool {
    let answer = fixture.post("/api/v1/apply?dry_run=true", json!([document])).await;
    answer.json()["changes"][0]["effect"] == "unchanged"
}

#[tokio::test]
async fn a_deleted_object_comes_back_with_its_own_password_even_if_its_name_was_reused() {
    let fixture = seeded().await;
    let profile = |password| json!({"kind": "ssh-profile", "name": "own", "user": "a", "password": password});
    let mut deletions = Vec::new();
    for password in ["first", "other"] {
        assert_eq!(fixture.post("/api/v1/apply", json!([profile(password)])).await.status, 200);
        let creation = json!({"change": last_change(&fixture).await});
        assert_eq!(undo(&fixture, creation).await.json()["changes"][0]["effect"], "deleted");
        deletions.push(last_change(&fixture).await);
    }
    let answer = undo(&fixture, json!({"change": deletions[0]})).await;
    assert!(has(&fixture, &profile("first")).await, "{}", answer.text());
    assert!(!has(&fixture, &profile("other")).await);
}

#[tokio::test]
async fn an_edit_that_has_removed_a_token_is_undone() {
    let fixture = seeded().await;
    let follow = json!({"url": "http://127.0.0.1:1/hosts", "token": "hunter2"});
    let cluster = json!({"kind": "cluster", "name": "shop", "follow": follow});
    assert_eq!(fixture.post("/api/v1/apply", json!([cluster])).await.status, 200);
    patch(&fixture, "clusters/shop", json!({"description": "the shop"})).await;
    patch(&fixture, "clusters/shop", json!({"follow": null})).await;
    let answer = undo(&fixture, json!({"kind": "cluster", "name": "shop", "version": 1})).await;
    assert!(has(&fixture, &cluster).await, "{}", answer.text());
    assert!(!fixture.get("/api/v1/history").await.text().contains("hunter2"));
}

#[tokio::test]
async fn an_admin_of_one_cluster_sees_and_undoes_only_what_belongs_to_it() {
    let fixture = seeded().await;
    fixture
        .apply("{kind: cluster, name: db}\n---\n{kind: node, name: db01, cluster: db, hostname: 10.0.1.1}")
        .await;
    let token = fixture.token("dba", json!({"grants": [{"role": "admin", "clusters": ["db"]}]})).await;
    fixture
        .apply("{kind: node, name: db01, cluster: db, hostname: 10.0.1.2}\n---\n{kind: cluster, name: web}")
        .await;
    let both = fixture.get("/api/v1/history?name=db01").await.each("event")[0].clone();
    let undo = async |body| fixture.send_as(&token, Method::POST, "undo", body).await.status;
    assert_eq!(undo(json!({"change": both})).await, 403);
    assert_eq!(undo(json!({"kind": "cluster", "name": "web"})).await, 404);
    assert_eq!(undo(json!({"kind": "node", "name": "db01"})).await, 200);
    let seen = fixture.client(&token).history(None, None, false, 100).await.unwrap();
    assert!(!seen.is_empty() && seen.iter().all(|entry| !entry.name.starts_with("web")), "{seen:?}");
}

#[tokio::test]
async fn a_mute_is_not_pruned() {
    let fixture = seeded().await;
    let window = json!({"cluster": "web", "from": "2020-01-01T00:00:00Z", "to": "2020-01-02T00:00:00Z"});
    let now = fixture.handle.read(|state| state.clock().wall);
    let lasting = json!({"cluster": "web", "from": rscaler_types::Time(now), "to": rscaler_types::Time(now + rscaler_model::DAY)});
    for (name, window) in
        [("mute-node-web01", &window), ("mute-cluster-web", &lasting), ("mute-weekend", &lasting)]
    {
        assert_eq!(
            fixture.put(&format!("/api/v1/maintenance-windows/{name}"), window.clone()).await.status,
            201
        );
    }
    fixture.post("/api/v1/apply?prune=true", json!([{"kind": "cluster", "name": "web"}])).await;
    assert_eq!(fixture.get("/api/v1/maintenance-windows").await.each("name"), ["mute-cluster-web"]);
}

#[tokio::test]
async fn a_shorter_retention_says_what_it_will_delete_until_it_begins() {
    let fixture = seeded().await;
    let shorter = fixture.send(Method::PATCH, "/api/v1/settings", json!({"keep_raw": "3h"})).await;
    let message =
        "in 60 min, the single samples older than 3h will be deleted. To keep them, set keep_raw=15d";
    assert!(shorter.header("warning").unwrap().contains(message), "{:?}", shorter.header("warning"));
    assert!(fixture.get("/api/v1/settings").await.header("warning").is_some());
    let other = fixture.send(Method::PATCH, "/api/v1/settings?now=true", json!({"keep_bytes": "5GB"})).await;
    assert!(other.status == 409 && other.text().contains("keep_raw"), "{}", other.text());
    let now = fixture.send(Method::PATCH, "/api/v1/settings?now=true", json!({"keep_raw": "3h"})).await;
    assert_eq!((now.header("warning"), &now.json()["keep_raw"]), (None, &json!("3h")));
}

#[tokio::test]
async fn a_sample_of_a_time_that_has_expired_is_refused_with_that_reason() {
    let fixture = seeded().await;
    let now = fixture.handle.read(|state| state.clock().wall);
    let push = async |days_ago: u32| {
        let sample = json!({"counter": "queue", "node": "web01", "t": (now - rscaler_model::DAY * days_ago).0, "v": 3});
        fixture.post("/api/v1/samples", json!({"samples": [sample]})).await.json()
    };
    assert_eq!(push(2).await["accepted"], 1);
    fixture.send(Method::PATCH, "/api/v1/settings?now=true", json!({"keep_raw": "1d"})).await;
    for _ in 0..6 {
        let tick = rscaler_command::Command::Tick { term: 1, first: false, delta_ms: 2000, wall: now };
        fixture.handle.submit(rscaler_model::Actor::System, tick).await.unwrap();
    }
    fixture.send(Method::PATCH, "/api/v1/settings", json!({"keep_raw": "45d"})).await;
    let refused = push(30).await;
    assert!(refused["not_kept"].as_str().unwrap().ends_with("an earlier retention"), "{refused}");
}

#[tokio::test]
async fn the_last_change_may_be_one_of_the_settings_or_of_samples() {
    let fixture = seeded().await;
    fixture.send(Method::PATCH, "/api/v1/settings", json!({"keep_raw": "3h"})).await;
    let mistake = json!({"change": last_change(&fixture).await});
    assert_eq!(undo(&fixture, mistake.clone()).await.json()["changes"][0]["kind"], "settings");
    let settings = fixture.get("/api/v1/settings").await;
    assert_eq!((settings.header("warning"), &settings.json()["keep_raw"]), (None, &json!("15d")));
    assert_eq!(undo(&fixture, mistake).await.status, 409);

    fixture
        .post("/api/v1/samples", json!({"samples": [{"counter": "queue", "node": "web01", "v": 3}]}))
        .await;
    fixture.request(Method::DELETE, "/api/v1/samples?counter=queue", ADMIN).send().await.unwrap();
    let refused = undo(&fixture, json!({"change": last_change(&fixture).await})).await;
    assert!(refused.text().contains("from a backup"), "{}", refused.text());
}

#[tokio::test]
async fn changes_are_undone_one_after_the_other() {
    let fixture = seeded().await;
    let mut changes = Vec::new();
    for hostname in ["10.0.0.2", "10.0.0.3"] {
        patch(&fixture, "nodes/web01", json!({"hostname": hostname})).await;
        changes.push(last_change(&fixture).await);
    }
    for change in changes.iter().rev() {
        undo(&fixture, json!({"change": change})).await;
    }
    assert_eq!(fixture.get("/api/v1/nodes/web01").await.json()["hostname"], "10.0.0.11");
}

#[tokio::test]
async fn a_version_that_two_objects_of_one_name_had_needs_its_change() {
    let fixture = seeded().await;
    fixture.put("/api/v1/clusters/twice", json!({"description": "old"})).await;
    let old = last_change(&fixture).await;
    fixture.request(Method::DELETE, "/api/v1/clusters/twice", ADMIN).send().await.unwrap();
    fixture.put("/api/v1/clusters/twice", json!({"description": "new"})).await;
    assert_eq!(undo(&fixture, json!({"kind": "cluster", "name": "twice", "version": 1})).await.status, 409);
    undo(&fixture, json!({"kind": "cluster", "name": "twice", "version": 1, "change": old})).await;
    assert_eq!(fixture.get("/api/v1/clusters/twice").await.json()["description"], "old");
}

#[tokio::test]
async fn an_undo_names_the_object_that_is_refused_and_what_does_not_come_back() {
    let fixture = seeded().await;
    fixture
        .apply("{kind: cluster, name: db}\n---\n{kind: node, name: db01, cluster: db, hostname: 10.0.1.1}")
        .await;
    fixture.put("/api/v1/counters/rows", json!({"type": "push", "clusters": ["*"]})).await;
    let pushed =
        fixture.post("/api/v1/samples", json!({"samples": [{"counter": "rows", "node": "db01", "v": 3}]}));
    assert_eq!(pushed.await.json()["accepted"], 1);
    fixture.request(Method::DELETE, "/api/v1/nodes/db01", ADMIN).send().await.unwrap();
    let change = last_change(&fixture).await;
    fixture.request(Method::DELETE, "/api/v1/clusters/db", ADMIN).send().await.unwrap();
    let refused = undo(&fixture, json!({"change": change})).await.text();
    assert!(
        refused.contains("host `db01`: ") && refused.contains(&format!("undo --change {change}")),
        "{refused}"
    );
    fixture.put("/api/v1/clusters/db", json!({})).await;
    assert!(undo(&fixture, json!({"change": change})).await.text().contains("without its earlier samples"));
}

#[tokio::test]
async fn an_undo_says_what_is_lost_if_the_deletion_has_kept_nothing() {
    let fixture = serve(InMemoryEngine::start_at_first_level().await, Limits::default()).await;
    fixture.seed().await;
    fixture.apply("{kind: node, name: web03, cluster: web, hostname: 10.0.0.13}").await;
    fixture.request(Method::DELETE, "/api/v1/nodes/web03", ADMIN).send().await.unwrap();
    fixture.handle.submit(Actor::System, Command::UseLevel(FEATURE_LEVEL)).await.unwrap();
    let message = undo(&fixture, json!({"kind": "node", "name": "web03"})).await.text();
    assert!(message.contains("host `web03` comes back without its host keys"), "{message}");
    fixture.request(Method::DELETE, "/api/v1/nodes/web03", ADMIN).send().await.unwrap();
    let message = undo(&fixture, json!({"kind": "node", "name": "web03"})).await.text();
    assert!(message.contains("created") && !message.contains("without"), "{message}");
}

#[tokio::test]
async fn an_operator_undoes_the_deletion_of_a_mute_and_nothing_that_needs_an_admin() {
    let fixture = seeded().await;
    let weekly = json!({"cluster": "web", "cron": "0 2 * * 0", "for": "2h"});
    assert_eq!(fixture.put("/api/v1/maintenance-windows/weekly", weekly).await.status, 201);
    patch(&fixture, "nodes/web01", json!({"hostname": "10.0.0.2"})).await;
    let of_admin = json!({"change": last_change(&fixture).await});
    let grants =
        [json!({"role": "operator"}), json!({"grants": [{"role": "operator", "clusters": ["web"]}]})];
    for (name, rights) in ["everywhere", "web"].into_iter().zip(grants) {
        let token = fixture.token(name, rights).await;
        let deleted =
            fixture.request(Method::DELETE, "/api/v1/maintenance-windows/weekly", &token).send().await;
        assert_eq!(deleted.unwrap().status(), 204);
        let own = fixture.client(&token).history(None, None, true, 1).await.unwrap();
        let undone = fixture.send_as(&token, Method::POST, "undo", json!({"change": own[0].change})).await;
        assert_eq!(undone.status, 200, "{}", undone.text());
        assert_eq!(fixture.get("/api/v1/maintenance-windows/weekly").await.json()["cron"], "0 2 * * 0");
        assert_eq!(fixture.send_as(&token, Method::POST, "undo", of_admin.clone()).await.status, 403);
    }
}
