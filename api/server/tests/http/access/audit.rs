//! The audit trail.

use reqwest::Method;
use rscaler_types::Event;
use serde_json::{Value, json};

use crate::support::{ADMIN, Fixture, OPERATOR, TIMEOUT, VIEWER, start};

async fn events(fixture: &Fixture, filter: &str) -> Vec<Value> {
    fixture.get(&format!("/api/v1/events?{filter}")).await.json()["items"].as_array().unwrap().clone()
}

#[tokio::test]
async fn a_change_records_who_made_it_from_where_and_what_was_there_before() {
    let fixture = start().await;
    fixture.seed().await;
    fixture
        .send(Method::PATCH, "/api/v1/users/ada", json!({"role": "admin", "password": "another horse"}))
        .await;
    let login =
        fixture.post("/api/v1/login", json!({"user": "ada", "password": "another horse"})).await.json();
    let ada = login["token"].as_str().unwrap();
    fixture
        .send_as(ada, Method::PATCH, "ssh-profiles/ops", json!({"port": 2222, "password": "first horse"}))
        .await;
    fixture.send_as(ada, Method::PATCH, "ssh-profiles/ops", json!({"password": "second horse"})).await;
    fixture.send_as(ada, Method::PUT, "secrets/ops-key", json!({"value": "third horse"})).await;
    fixture.send_as(ada, Method::PATCH, "settings", json!({"keep_audit": "30d"})).await;

    let own = events(&fixture, "actor=user/ada").await;
    let hidden = |pointer: &str| json!({"pointer": pointer, "before": "***", "after": "***"});
    let changes: Vec<&Value> = own.iter().rev().map(|event| &event["changes"]).collect();
    let expected = json!([
        null,
        [{"pointer": "/password", "after": {"set": true}}, {"pointer": "/port", "before": 22, "after": 2222}],
        [hidden("/password")],
        [hidden("/value")],
        [{"pointer": "/keep_audit", "before": "365d", "after": "30d"}],
    ]);
    assert_eq!(json!(changes), expected);
    assert!(own.iter().all(|event| event["address"] == "127.0.0.1"));
    let session = own[0]["token"].as_str().unwrap();
    assert_eq!(events(&fixture, &format!("token={session}")).await, own);
    let promoted = &events(&fixture, "object=user&name=ada&type=updated").await[0];
    assert_eq!(events(&fixture, "object=user&name=ada&type=logged-in").await.len(), 1);
    assert_eq!(
        promoted["changes"],
        json!([{"pointer": "/role", "before": "operator", "after": "admin"}, hidden("/password")])
    );
    assert!(!fixture.get("/api/v1/events/export").await.text().contains("horse"));
}

#[tokio::test]
async fn whatever_a_client_does_or_is_refused_is_in_the_trail() {
    let fixture = start().await;
    fixture.seed().await;
    for (token, request, body) in [
        (OPERATOR, "POST clusters/web/run", json!({"command": "true"})),
        (OPERATOR, "POST tasks/1/cancel", Value::Null),
        (OPERATOR, "POST runs/1/cancel", Value::Null),
        (OPERATOR, "POST clusters/web/scale", json!({"desired": 2})),
        (ADMIN, "POST peers/join-tokens", Value::Null),
        (ADMIN, "GET backup", Value::Null),
        (VIEWER, "GET backup", Value::Null),
    ] {
        let (method, path) = request.split_once(' ').unwrap();
        fixture.send_as(token, method.parse().unwrap(), path, body).await;
    }
    let recorded = async {
        while events(&fixture, "type=refused").await.is_empty() {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(TIMEOUT, recorded).await.expect("the refusal is recorded");
    let last = events(&fixture, "audit=true&limit=7").await;
    let summary =
        |event: &Value| format!("{} {}", event["actor"].as_str().unwrap(), event["type"].as_str().unwrap());
    let expected = [
        "token/operator run-started",
        "token/operator task-changed",
        "token/operator run-changed",
        "token/operator scaled",
        "token/admin join-token-created",
        "token/admin backup-taken",
        "token/viewer refused",
    ];
    assert_eq!(last.iter().rev().map(summary).collect::<Vec<_>>(), expected);
    assert_eq!(
        last[0]["message"],
        "refused: GET /api/v1/backup: this needs role admin; token/viewer has role viewer"
    );
    assert_eq!(events(&fixture, "object=cluster&name=web&type=run-started").await.len(), 1);
}

#[tokio::test]
async fn the_trail_has_the_whole_command_and_the_arguments_of_a_run() {
    let fixture = start().await;
    fixture.seed().await;
    let parameters = json!([{"name": "version"}, {"name": "key", "secret": true}]);
    fixture
        .put(
            "/api/v1/actions/release",
            json!({"type": "command", "script": "true", "parameters": parameters}),
        )
        .await;
    fixture
        .post("/api/v1/clusters/web/run", json!({"command": "true\nreboot", "stdin": "yes", "sudo": true}))
        .await;
    fixture
        .post(
            "/api/v1/nodes/web01/run",
            json!({"action": "release", "with": {"version": "1.4", "key": "a horse"}}),
        )
        .await;
    let started = events(&fixture, "object=node&name=web01&type=run-started").await;
    let expected = json!([
        {"pointer": "/steps/0/script", "after": "true\nreboot"},
        {"pointer": "/steps/0/stdin", "after": "yes"},
        {"pointer": "/steps/0/sudo", "after": true},
    ]);
    assert_eq!(started[1]["changes"], expected);
    assert_eq!(started[0]["changes"][0]["after"]["version"], "1.4");
    assert!(!started[0].to_string().contains("horse"));
}

#[tokio::test]
async fn an_export_is_a_chain_that_can_be_checked_and_continued() {
    let fixture = start().await;
    for number in 0..100 {
        fixture.put(&format!("/api/v1/clusters/c{number}"), json!({})).await;
    }
    let export = async |filter: &str| -> Vec<Event> {
        let text = fixture.get(&format!("/api/v1/events/export{filter}")).await.text();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    };
    let all = export("").await;
    assert!(all.len() == 100 && all.iter().all(Event::fits_its_hash));
    let links: Vec<_> = all.iter().map(|event| event.audit.clone().unwrap()).collect();
    assert!(
        links.windows(2).all(|pair| pair[1].previous == pair[0].hash && pair[1].number == pair[0].number + 1)
    );
    assert!(!Event { actor: "user/bob".to_string(), ..all[0].clone() }.fits_its_hash());
    assert_eq!(export("?after=98").await, all[98..]);
    assert_eq!(fixture.get("/api/v1/events/export?after=101").await.status, 409);
    assert_eq!(export("?name=c7").await, all[7..8]);
}
