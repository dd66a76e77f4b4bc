//! What an upgrade does to the objects of packs.

use std::time::Duration;

use reqwest::Method;
use rscaler_command::Command;
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_model::{Actor, Kind, StoredRule, level};
use serde_json::{Value, json};

use crate::support::{Fixture, name, serve, start};

const COUNTER: &str = "/api/v1/counters/certificates";

/// The pack `certificates` of 0.3.0, with the counter first.
fn old_pack() -> Vec<Value> {
    let lines = include_str!("../../../documents/packs/follow/0.3.0.jsonl").lines();
    let documents = lines.map(|line| serde_json::from_str::<Value>(line).unwrap());
    documents.filter(|document| document["labels"]["pack"] == "certificates").collect()
}

async fn before_the_upgrade() -> Fixture {
    let handle = InMemoryEngine::start_at_first_level().await;
    handle.submit(Actor::System, Command::UseLevel(level::PREVIOUS_RELEASE)).await.unwrap();
    let fixture = serve(handle, Default::default()).await;
    fixture.seed().await;
    assert_eq!(fixture.post("/api/v1/apply", json!(old_pack())).await.status, 200);
    fixture
}

async fn upgraded() -> Fixture {
    let fixture = before_the_upgrade().await;
    let mut committed = fixture.handle.subscribe();
    fixture.handle.submit(Actor::System, Command::UseLevel(level::FEATURE_LEVEL)).await.unwrap();
    while fixture.get(COUNTER).await.json()["version"] == 1 {
        tokio::time::timeout(Duration::from_secs(60), committed.recv()).await.unwrap().unwrap();
    }
    fixture
}

async fn outdated(fixture: &Fixture) -> Vec<Value> {
    let troubles = fixture.get("/api/v1/troubles").await.json();
    let of_packs = troubles["items"].as_array().unwrap().iter().filter(|trouble| trouble["check"] == "packs");
    of_packs.map(|trouble| trouble["object"].clone()).collect()
}

#[tokio::test]
async fn nothing_is_updated_until_all_peers_are_upgraded() {
    let fixture = before_the_upgrade().await;
    assert_eq!(fixture.get(COUNTER).await.json()["script"], old_pack()[0]["script"]);
    assert_eq!(fixture.get("/api/v1/pack-objects").await.each("update"), vec![Value::Null; old_pack().len()]);
}

#[tokio::test]
async fn an_upgrade_fixes_a_script_in_the_history_and_an_old_file_does_not_bring_it_back() {
    let fixture = upgraded().await;
    let change = &fixture.get("/api/v1/history").await.json()["items"][0];
    let now = fixture.get(COUNTER).await.json();
    assert_eq!(change["actor"], "peer/1");
    assert_eq!(
        change["diff"],
        json!([{"pointer": "/script", "before": old_pack()[0]["script"], "after": now["script"]}])
    );

    let applied = fixture.post("/api/v1/apply", json!(old_pack())).await.json();
    assert!(
        applied["changes"].as_array().unwrap().iter().all(|change| change["effect"] == "unchanged"),
        "{applied}"
    );
    assert!(applied["changes"][0]["warnings"].to_string().contains("rscaler/pinned"), "{applied}");
    assert_eq!(fixture.put(COUNTER, old_pack().remove(0)).await.json(), now);
}

#[tokio::test]
async fn undoing_a_fix_pins_the_object_and_unpinning_fixes_it_again() {
    let fixture = upgraded().await;
    let fixed = fixture.get(COUNTER).await.json();
    assert_eq!(
        fixture.post("/api/v1/undo", json!({"kind": "counter", "name": "certificates"})).await.status,
        200
    );
    let undone = fixture.get(COUNTER).await.json();
    assert_eq!(undone["script"], old_pack()[0]["script"]);
    assert_eq!(undone["labels"]["rscaler/pinned"], "true");
    let unpinned =
        fixture.send(Method::PATCH, COUNTER, json!({"labels": {"rscaler/pinned": null}})).await.json();
    assert_eq!(unpinned["script"], fixed["script"]);
}

#[tokio::test]
async fn what_was_deleted_before_the_upgrade_comes_back_fixed() {
    let fixture = before_the_upgrade().await;
    assert_eq!(fixture.send(Method::DELETE, COUNTER, json!({})).await.status, 204);
    fixture.handle.submit(Actor::System, Command::UseLevel(level::FEATURE_LEVEL)).await.unwrap();
    fixture.post("/api/v1/undo", json!({"kind": "counter", "name": "certificates"})).await;
    let back = fixture.get(COUNTER).await.json();
    assert_eq!(back["labels"], json!({"pack": "certificates"}));
    assert!(back["script"].as_str().unwrap().contains("ssl_cert_not_before"));
}

#[tokio::test]
async fn what_lacks_a_fix_is_listed_until_an_admin_applies_its_update() {
    let fixture = upgraded().await;
    assert!(outdated(&fixture).await.contains(&json!("trigger/certificates-ending")));
    let token = fixture.token("team", json!({"grants": [{"role": "admin", "clusters": ["web"]}]})).await;
    let of_team = fixture.send_as(&token, Method::GET, "pack-objects", json!({})).await;
    assert!(of_team.each("update").iter().all(Value::is_null), "these objects are for all clusters");

    let updates = fixture.get("/api/v1/pack-objects").await.each("update");
    assert_eq!(fixture.post("/api/v1/apply", json!(updates)).await.status, 200);
    assert_eq!(outdated(&fixture).await, Vec::<Value>::new());
    assert_eq!(fixture.get("/api/v1/pack-objects").await.each("standing"), vec!["follows"; updates.len()]);
    let trigger = name("certificates-ending");
    let object = fixture.handle.read(|state| state.object(Kind::Trigger, &trigger).cloned()).unwrap();
    let of_alerts = StoredRule::of(&trigger, &object).unwrap().series_labels();
    assert_eq!(json!(of_alerts), json!({"pack": "certificates", "severity": "warning"}));
}

#[tokio::test]
async fn a_trigger_gets_a_thread_dump_and_never_another_action_of_that_name() {
    let fixture = start().await;
    fixture.seed().await;
    let documents = "- {kind: jvm-profile, name: shop, port: 9010}
- {kind: node, name: app01, cluster: web, hostname: 127.0.0.1, ssh_profile: ops, jvms: [shop]}
- {kind: action, name: jvm-gc-thread-dump, type: jmx-invoke, mbean: 'rscaler:type=Threads', operation: dump}
- {kind: action, name: jvm-heap-thread-dump, type: pause}";
    fixture.apply(documents).await;
    let offered = fixture.get("/api/v1/suggestions?cluster=web").await.each("documents");
    for (trigger, action, is_new) in [
        ("jvm-deadlock", "jvm-deadlock-thread-dump", true),
        ("jvm-gc", "jvm-gc-thread-dump", false),
        ("jvm-heap", "jvm-heap-thread-dump-2", true),
    ] {
        let documents = offered.iter().find(|documents| documents[0]["name"] == trigger).unwrap();
        assert_eq!(documents[0]["steps"][0]["action"], action);
        assert_eq!(documents[1]["name"], json!(is_new.then_some(action)));
    }
}

/// The warnings that name an object, after an apply of these documents.
async fn warnings_for(fixture: &Fixture, query: &str, documents: &[Value], name: &str) -> String {
    let applied = fixture.post(&format!("/api/v1/apply{query}"), json!(documents)).await.json();
    let changes = applied["changes"].as_array().unwrap();
    changes.iter().find(|change| change["name"] == name).unwrap()["warnings"].to_string()
}

#[tokio::test]
async fn an_old_file_that_takes_back_an_update_is_warned_of_until_it_is_exported_again() {
    let fixture = upgraded().await;
    let trigger = "certificates-ending";
    let updates = fixture.get("/api/v1/pack-objects").await.each("update");
    assert_eq!(warnings_for(&fixture, "", &updates, trigger).await, "null");
    let of_counter = warnings_for(&fixture, "?dry_run=true", &old_pack(), "certificates").await;
    // The old script is replaced by today's, so it takes nothing back.
    assert!(of_counter.contains("takes back its pack's fix of `description`:"), "{of_counter}");
    for query in ["?dry_run=true", ""] {
        let warnings = warnings_for(&fixture, query, &old_pack(), trigger).await;
        assert!(warnings.contains("takes back") && warnings.contains("`expr`"), "{warnings}");
        assert!(warnings.contains("`rscaler packs update trigger/certificates-ending`"), "{warnings}");
        assert!(!warnings.contains("with this release's fixes"), "{warnings}");
    }
    let of_counter = warnings_for(&fixture, "", &old_pack(), "certificates").await;
    assert!(
        of_counter.contains("stays outdated in `description`") && !of_counter.contains("`script`"),
        "{of_counter}"
    );

    let updates = fixture.get("/api/v1/pack-objects").await.each("update");
    assert_eq!(fixture.post("/api/v1/apply", json!(updates)).await.status, 200);
    let mut exported = fixture.get("/api/v1/triggers/certificates-ending").await.json();
    exported["kind"] = json!("trigger");
    assert_eq!(warnings_for(&fixture, "", &[exported], trigger).await, "null");

    let mut edited = old_pack().into_iter().find(|document| document["name"] == trigger).unwrap();
    edited["expr"] = json!("up == 7");
    let warnings = warnings_for(&fixture, "", &[edited], trigger).await;
    assert!(warnings.contains("--edits replace`, which drops your edit of `expr`"), "{warnings}");
}
