//! A token can do only what it is for, and a slip with a secret can be undone.

use reqwest::Method;
use serde_json::json;

use crate::access::grants::expect;
use crate::access::{ask, routes};
use crate::support::{ADMIN, Fixture, start};

#[tokio::test]
async fn the_roles_push_and_query_reach_only_their_own_routes() {
    let fixture = start().await;
    for role in ["push", "query"] {
        let token = fixture.token(role, json!({"role": role})).await;
        for (method, path, needed, _) in routes() {
            let is_about_itself =
                ["whoami", "logout", "password"].iter().any(|own| path == format!("/api/v1/{own}"));
            let Some(needed) = needed.filter(|_| !is_about_itself) else { continue };
            let status = ask(&fixture, &method, &path, Some(&token)).await.status;
            assert_eq!(status == 403, needed != role, "{role}: {method} {path} gives {status}");
        }
        assert_eq!(ask(&fixture, &Method::GET, "/api/v1/whoami", Some(&token)).await.json()["role"], role);
    }
    expect(&fixture, ADMIN, vec![("PUT tokens/odd", json!({"role": "push", "terminals": true}), 422)]).await;
}

#[tokio::test]
async fn the_deletion_of_a_user_names_the_tokens_that_she_created_directly_or_not() {
    let fixture = start().await;
    fixture.apply("{kind: user, name: ada, role: admin, password: a-long-password}").await;
    let text_of = async |token: &str, path: &str, body| {
        fixture.send_as(token, Method::POST, path, body).await.json()["token"].as_str().unwrap().to_string()
    };
    let login = text_of("", "login", json!({"user": "ada", "password": "a-long-password"})).await;
    let first = text_of(&login, "tokens", json!({"name": "first", "role": "admin"})).await;
    text_of(&first, "tokens", json!({"name": "second", "role": "viewer"})).await;
    text_of(ADMIN, "tokens", json!({"name": "other", "role": "viewer"})).await;
    assert_eq!(fixture.get("/api/v1/tokens?creator=user/ada").await.each("name"), ["first", "second"]);
    let deleted = fixture.request(Method::DELETE, "/api/v1/users/ada", ADMIN).send().await.unwrap();
    assert!(deleted.headers()["warning"].to_str().unwrap().contains("rscaler tokens delete first second"));
}

/// Whether the stored secret has this value. Setting the same value again changes nothing.
async fn has_value(fixture: &Fixture, value: &str) -> bool {
    let documents = json!([{"kind": "secret", "name": "key", "value": value}]);
    fixture.post("/api/v1/apply?dry_run=true", documents).await.json()["changes"][0]["effect"] == "unchanged"
}

#[tokio::test]
async fn a_secret_comes_back_until_it_is_erased() {
    let fixture = start().await;
    let undo = || ("POST undo", json!({"kind": "secret", "name": "key"}), 200);
    let set = |value: &str, status| ("PUT secrets/key", json!({"value": value}), status);
    let delete = || ("DELETE secrets/key", json!(null), 204);
    expect(&fixture, ADMIN, vec![set("first", 201), set("second", 200), undo()]).await;
    assert!(has_value(&fixture, "first").await);
    expect(&fixture, ADMIN, vec![delete(), undo()]).await;
    assert!(has_value(&fixture, "first").await);
    expect(&fixture, ADMIN, vec![set("third", 200), ("POST secrets/key/erase", json!(null), 204), undo()])
        .await;
    assert!(has_value(&fixture, "third").await);
    expect(&fixture, ADMIN, vec![delete(), ("POST secrets/key/erase", json!(null), 204), undo()]).await;
    assert_eq!(fixture.get("/api/v1/secrets/key").await.status, 404);
}

#[tokio::test]
async fn an_object_comes_back_with_the_secret_that_was_deleted_after_it() {
    let fixture = start().await;
    fixture.apply("[{kind: secret, name: key, value: first}, {kind: action, name: phone, type: webhook, url: {secret: key}}]").await;
    let requests = vec![
        ("DELETE actions/phone", json!(null), 204),
        ("DELETE secrets/key", json!(null), 204),
        ("POST undo", json!({"kind": "action", "name": "phone"}), 200),
    ];
    expect(&fixture, ADMIN, requests).await;
    assert!(has_value(&fixture, "first").await);
}
