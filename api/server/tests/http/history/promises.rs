//! What the manual promises that `apply` and `undo` never delete or change. `tests/promises/safety.txt` names these tests.

use serde_json::json;

use super::{last_change, seeded, undo, why_unchanged};
use crate::support::start;

#[tokio::test]
async fn secrets_are_never_pruned_and_backup_plans_only_if_the_file_has_one() {
    let fixture = start().await;
    let secret = |name: &str| json!({"kind": "secret", "name": name, "value": "hush"});
    let plan = |name: &str| json!({"kind": "backup-plan", "name": name, "every": "1d"});
    assert_eq!(fixture.post("/api/v1/apply", json!([secret("old"), plan("old")])).await.status, 200);

    for (file, secrets, expected) in [
        (json!([{"kind": "cluster", "name": "web"}]), vec!["old"], "old"),
        (json!([secret("new"), plan("new")]), vec!["new", "old"], "new"),
    ] {
        assert_eq!(fixture.post("/api/v1/apply?prune=true", file).await.status, 200);
        assert_eq!(fixture.get("/api/v1/secrets").await.each("name"), secrets);
        assert_eq!(fixture.get("/api/v1/backup-plans").await.each("name"), [expected]);
    }
}

#[tokio::test]
async fn a_document_of_version_zero_creates_an_object_and_changes_none() {
    let fixture = start().await;
    for (description, status) in [("first", 200), ("second", 409)] {
        let file = json!([{"kind": "cluster", "name": "web", "description": description, "version": 0}]);
        let answer = fixture.post("/api/v1/apply", file).await;
        assert_eq!(answer.status, status, "{}", answer.text());
        assert_eq!(fixture.get("/api/v1/clusters/web").await.json()["description"], "first");
    }
}

#[tokio::test]
async fn an_undo_deletes_no_secret_that_its_change_has_created() {
    let fixture = start().await;
    assert_eq!(fixture.put("/api/v1/secrets/key", json!({"value": "hush"})).await.status, 201);
    let answer = undo(&fixture, json!({"change": last_change(&fixture).await})).await;
    assert!(why_unchanged(&answer).contains("rscaler delete"));
    assert_eq!(fixture.get("/api/v1/secrets/key").await.status, 200);
}

#[tokio::test]
async fn an_undo_changes_nothing_if_one_of_its_objects_refers_to_a_missing_one() {
    let fixture = seeded().await;
    let file = |cluster: &str, description: &str| {
        json!([
            {"kind": "cluster", "name": "other", "description": description},
            {"kind": "node", "name": "db01", "cluster": cluster, "hostname": "db01.example"},
        ])
    };
    fixture.apply("{kind: cluster, name: db}").await;
    assert_eq!(fixture.post("/api/v1/apply", file("db", "before")).await.status, 200);
    assert_eq!(fixture.post("/api/v1/apply", file("other", "after")).await.status, 200);
    let change = last_change(&fixture).await;
    let deleted = fixture.send(reqwest::Method::DELETE, "/api/v1/clusters/db", json!(null)).await;
    assert!(deleted.status < 300, "{}", deleted.text());

    let refused = undo(&fixture, json!({"change": change})).await;
    assert!(refused.status >= 400 && refused.text().contains("`db01`"), "{}", refused.text());
    assert_eq!(fixture.get("/api/v1/clusters/other").await.json()["description"], "after");
}
