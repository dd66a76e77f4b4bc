//! Tests browser sessions: their cookies, the protection against requests from other sites, and tickets for other
//! peers.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use reqwest::header::{CONTENT_TYPE, COOKIE, ORIGIN, SET_COOKIE};
use reqwest::{Method, RequestBuilder};
use rscaler_command::Command;
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_model::secrets::{Purpose, sha256};
use rscaler_model::{Actor, Kind, PeerId, Spec};
use serde_json::{Value, json};

use crate::support::{self, ADMIN, Answer, Fixture, TIMEOUT, VIEWER, http, start};

async fn begin(fixture: &Fixture, body: &Value) -> Answer {
    let request = http().post(format!("{}/api/v1/session", fixture.url())).json(body);
    Answer::read(request.header(ORIGIN, "https://rscaler.example").send().await.unwrap()).await
}

/// The cookie that a response sets, as a browser sends it back.
fn cookie(answer: &Answer) -> String {
    let set = answer.headers.get(SET_COOKIE).expect("a cookie is set").to_str().unwrap();
    for guard in ["HttpOnly", "SameSite=Strict", "Path=/", "Secure"] {
        assert!(set.split("; ").any(|part| part == guard), "{set}");
    }
    set.split(';').next().unwrap().to_string()
}

fn by_cookie(fixture: &Fixture, method: Method, path: &str, cookie: &str) -> RequestBuilder {
    http().request(method, format!("{}{path}", fixture.url())).header(COOKIE, cookie)
}

async fn status(request: RequestBuilder) -> u16 {
    request.send().await.unwrap().status().as_u16()
}

async fn with_user(fixture: &Fixture) {
    let user = json!({"name": "ada", "role": "operator", "password": "correct horse"});
    let made = fixture.request(Method::POST, "/api/v1/users", ADMIN).json(&user);
    assert_eq!(status(made).await, 201);
}

#[tokio::test]
async fn a_session_does_what_its_user_may_and_ends_with_logout() {
    let fixture = start().await;
    with_user(&fixture).await;
    let wrong = begin(&fixture, &json!({"user": "ada", "password": "wrong"})).await;
    assert_eq!((wrong.status, wrong.headers.get(SET_COOKIE)), (401, None));
    let session = begin(&fixture, &json!({"user": "ada", "password": "correct horse"})).await;
    assert_eq!(session.status, 200, "{}", session.text());
    let cookie = cookie(&session);
    assert_eq!((&session.json()["actor"], &session.json()["role"]), (&json!("user/ada"), &json!("operator")));
    assert!(!session.text().contains(cookie.split('=').nth(1).unwrap()), "the token is in the cookie alone");

    let shown =
        Answer::read(by_cookie(&fixture, Method::GET, "/api/v1/session", &cookie).send().await.unwrap());
    let shown = shown.await;
    assert_eq!(shown.json()["csrf"], session.json()["csrf"]);
    let csrf = shown.json()["csrf"].as_str().unwrap().to_string();
    let change = |csrf: &str| {
        by_cookie(&fixture, Method::POST, "/api/v1/samples", &cookie)
            .header("x-csrf-token", csrf)
            .json(&json!({"samples": []}))
    };
    assert_eq!(status(change("")).await, 403);
    assert_eq!(status(change("0123")).await, 403);
    assert_eq!(status(change(&csrf)).await, 422);
    let admins = by_cookie(&fixture, Method::POST, "/api/v1/clusters", &cookie)
        .header("x-csrf-token", &csrf)
        .json(&json!({"name": "x"}));
    assert_eq!(status(admins).await, 403);

    let out = by_cookie(&fixture, Method::POST, "/api/v1/logout", &cookie).header("x-csrf-token", &csrf);
    let out = Answer::read(out.send().await.unwrap()).await;
    assert_eq!(out.status, 204);
    assert!(out.header("set-cookie").unwrap().contains("Max-Age=0"));
    assert_eq!(status(by_cookie(&fixture, Method::GET, "/api/v1/session", &cookie)).await, 401);
}

#[tokio::test]
async fn another_sites_page_cannot_begin_a_session() {
    let fixture = start().await;
    let body = json!({"token": VIEWER}).to_string();
    for media in [None, Some("text/plain"), Some("application/x-www-form-urlencoded")] {
        let mut request = http().post(format!("{}/api/v1/session", fixture.url())).body(body.clone());
        if let Some(media) = media {
            request = request.header(CONTENT_TYPE, media);
        }
        assert_eq!(status(request).await, 415, "{media:?}");
    }
    for body in [json!({}), json!({"user": "ada"}), json!({"token": VIEWER, "ticket": "x"})] {
        assert_eq!(begin(&fixture, &body).await.status, 400, "{body}");
    }
}

#[tokio::test]
async fn a_session_of_a_token_ends_with_it() {
    let fixture = start().await;
    let session = begin(&fixture, &json!({"token": VIEWER})).await;
    assert_eq!(session.status, 200, "{}", session.text());
    let cookie = cookie(&session);
    let body = session.json();
    assert_eq!((&body["actor"], &body["role"]), (&json!("token/viewer"), &json!("viewer")));
    assert!(body["expires"].is_string() && !cookie.contains(VIEWER));
    assert_eq!(status(by_cookie(&fixture, Method::GET, "/api/v1/nodes", &cookie)).await, 200);
    assert_eq!(status(fixture.request(Method::DELETE, "/api/v1/tokens/viewer", ADMIN)).await, 204);
    assert_eq!(status(by_cookie(&fixture, Method::GET, "/api/v1/nodes", &cookie)).await, 401);
    // A new token of the same name does not revive the session.
    let again = json!({"name": "viewer", "role": "viewer"});
    assert_eq!(status(fixture.request(Method::POST, "/api/v1/tokens", ADMIN).json(&again)).await, 201);
    assert_eq!(status(by_cookie(&fixture, Method::GET, "/api/v1/nodes", &cookie)).await, 401);
}

#[tokio::test]
async fn what_was_begun_with_a_login_ends_with_it() {
    let fixture = start().await;
    with_user(&fixture).await;
    for deleted_by_admin in [false, true] {
        let login = json!({"user": "ada", "password": "correct horse"});
        let login = fixture.post("/api/v1/login", login).await.json()["token"].as_str().unwrap().to_string();
        let session = begin(&fixture, &json!({"token": login})).await;
        let second = begin(&fixture, &json!({"ticket": session.json()["ticket"]})).await;
        let third = begin(&fixture, &json!({"ticket": second.json()["ticket"]})).await;
        let cookies = [&session, &second, &third].map(cookie);
        // Logging out of the second session does not affect the third, which was started from it.
        let csrf = second.json()["csrf"].as_str().unwrap().to_string();
        let out =
            by_cookie(&fixture, Method::POST, "/api/v1/logout", &cookies[1]).header("x-csrf-token", csrf);
        assert_eq!(status(out).await, 204);
        let mut watches = Vec::new();
        for cookie in [&cookies[0], &cookies[2]] {
            let watch = by_cookie(&fixture, Method::GET, "/api/v1/watch", cookie).send().await.unwrap();
            assert_eq!(watch.status(), 200);
            watches.push(watch);
        }

        if deleted_by_admin {
            let hashes = fixture.handle.keyring().token_hashes(&login);
            let name = fixture
                .handle
                .read(|state| hashes.iter().find_map(|hash| state.token_by_hash(hash)).unwrap().0.clone());
            let path = format!("/api/v1/tokens/{name}");
            assert_eq!(status(fixture.request(Method::DELETE, &path, ADMIN)).await, 204);
        } else {
            assert_eq!(status(fixture.request(Method::POST, "/api/v1/logout", &login)).await, 204);
        }
        for cookie in &cookies {
            assert_eq!(status(by_cookie(&fixture, Method::GET, "/api/v1/nodes", cookie)).await, 401);
        }
        for watch in watches {
            let rest = tokio::time::timeout(TIMEOUT, watch.text()).await.expect("it ends").unwrap();
            assert!(rest.contains("event:end"), "{rest}");
        }
    }
}

#[tokio::test]
async fn a_ticket_gives_the_same_rights_at_another_address() {
    let fixture = start().await;
    with_user(&fixture).await;
    let first = begin(&fixture, &json!({"user": "ada", "password": "correct horse"})).await;
    let ticket = first.json()["ticket"].as_str().unwrap().to_string();
    let second = begin(&fixture, &json!({"ticket": ticket})).await;
    assert_eq!(second.status, 200, "{}", second.text());
    assert_ne!(cookie(&first), cookie(&second));
    assert_eq!(second.json()["actor"], "user/ada");
    assert_eq!(second.json()["role"], "operator");
    assert!(second.json()["expires"].as_str() <= first.json()["expires"].as_str());
    // Changing any part of a ticket makes it invalid.
    let [session, until, key, mac] = ticket.split('.').collect::<Vec<_>>()[..] else { panic!("{ticket}") };
    let later = until.parse::<i64>().unwrap() + 1;
    for bad in [
        String::new(),
        "x".to_string(),
        format!("{session}.{later}.{key}.{mac}"),
        format!("admin.{until}.{key}.{mac}"),
        format!("{session}.{until}.2.{mac}"),
        format!("{session}.{until}.{key}.AAAA"),
    ] {
        assert_eq!(begin(&fixture, &json!({"ticket": bad})).await.status, 401, "{bad}");
    }
    // After a logout, the tickets of the session no longer work.
    let csrf = first.json()["csrf"].as_str().unwrap().to_string();
    let out =
        by_cookie(&fixture, Method::POST, "/api/v1/logout", &cookie(&first)).header("x-csrf-token", csrf);
    assert_eq!(status(out).await, 204);
    assert_eq!(begin(&fixture, &json!({"ticket": ticket})).await.status, 401);
}

/// Somebody with a backup knows the state, but not the keyring.
#[tokio::test]
async fn what_the_state_holds_of_a_session_makes_no_credential() {
    let fixture = start().await;
    with_user(&fixture).await;
    let session = begin(&fixture, &json!({"user": "ada", "password": "correct horse"})).await;
    let ticket = session.json()["ticket"].as_str().unwrap().to_string();
    let [name, until, key, _] = ticket.split('.').collect::<Vec<_>>()[..] else { panic!("{ticket}") };
    let (stored, marks) = fixture.handle.read(|state| {
        let object = state.object(Kind::Token, &support::name(name)).unwrap();
        let Spec::Token(token) = &object.spec else { panic!("it is one") };
        (token.hash.mac, object.meta.labels.values().cloned().collect::<Vec<_>>())
    });
    let seal = hex::encode(sha256(&[format!("ticket/{name}/{until}/{}", hex::encode(stored)).as_bytes()]));
    let signed = format!("{name}/{until}/{}", hex::encode(stored));
    let mut tickets = vec![format!("{name}.{until}.{seal}"), format!("{name}.{until}.{key}.{seal}")];
    for known in [&stored[..], &sha256(&[&stored]), name.as_bytes(), b""] {
        let mac = ring::hmac::sign(&ring::hmac::Key::new(ring::hmac::HMAC_SHA256, known), signed.as_bytes());
        tickets.push(format!("{name}.{until}.{key}.{}", URL_SAFE_NO_PAD.encode(mac)));
    }
    for ticket in tickets {
        assert_eq!(begin(&fixture, &json!({"ticket": ticket})).await.status, 401, "{ticket}");
    }
    let hashes = [
        hex::encode(stored),
        URL_SAFE_NO_PAD.encode(stored),
        format!("rsc_{}", URL_SAFE_NO_PAD.encode(stored)),
    ];
    for token in hashes.into_iter().chain(marks) {
        let cookie = format!("rscaler_session={token}");
        assert_eq!(status(by_cookie(&fixture, Method::GET, "/api/v1/nodes", &cookie)).await, 401, "{token}");
    }
    // The original ticket still works.
    assert_eq!(begin(&fixture, &json!({"ticket": ticket})).await.status, 200);
}

/// Creates a ticket as any peer can, with the keyring and the state.
fn forged(fixture: &Fixture, token: &str) -> String {
    let hash = fixture.handle.read(|state| match state.spec(Kind::Token, &support::name(token)) {
        Some(Spec::Token(token)) => token.hash,
        _ => panic!("there is no token {token}"),
    });
    let hex = hex::encode(hash.mac);
    let until = fixture.handle.read(|state| state.clock().wall.0) + 600_000;
    let signed = format!("{token}/{until}/{hex}");
    let (key, mac) = fixture.handle.keyring().mac(Purpose::SessionTicket, signed.as_bytes());
    format!("{token}.{until}.{key}.{}", URL_SAFE_NO_PAD.encode(mac))
}

#[tokio::test]
async fn a_ticket_opens_sessions_and_no_other_tokens() {
    let fixture = start().await;
    let session = begin(&fixture, &json!({"token": VIEWER})).await;
    let ticket = session.json()["ticket"].as_str().unwrap().to_string();
    let session = ticket.split('.').next().unwrap();
    assert_eq!(begin(&fixture, &json!({"ticket": forged(&fixture, session)})).await.status, 200);
    assert_eq!(begin(&fixture, &json!({"ticket": forged(&fixture, "admin")})).await.status, 401);
    assert_eq!(begin(&fixture, &json!({"ticket": ticket})).await.status, 200);
    InMemoryEngine::advance(&fixture.handle, Duration::from_secs(16 * 60)).await.unwrap();
    assert_eq!(begin(&fixture, &json!({"ticket": ticket})).await.status, 401, "it has expired");
}

#[tokio::test]
async fn no_ticket_works_or_is_given_from_the_removal_of_a_peer_until_the_next_key_is_in_use() {
    let fixture = start().await;
    let session = begin(&fixture, &json!({"token": ADMIN})).await;
    let ticket = json!({"ticket": session.json()["ticket"]});
    assert_eq!(begin(&fixture, &ticket).await.status, 200);
    fixture.admit_learner().await;
    fixture.handle.submit(Actor::System, Command::RemovePeer(PeerId(2))).await.unwrap();
    // No peer has the next key yet, so the key that the removed peer knows is still in use.
    assert!(fixture.handle.read(|state| state.keys().is_changing()));
    assert_eq!(begin(&fixture, &ticket).await.status, 401);
    let given = begin(&fixture, &json!({"token": ADMIN})).await;
    assert_eq!((given.status, &given.json()["ticket"]), (200, &Value::Null), "it would be refused");
}

#[tokio::test]
async fn the_page_may_run_no_script_but_its_files() {
    let fixture = start().await;
    let page = http().get(format!("{}/runs/7", fixture.url())).header("accept", "text/html");
    let page = Answer::read(page.send().await.unwrap()).await;
    assert_eq!((page.status, page.header("content-type")), (200, Some("text/html; charset=utf-8")));
    let policy = page.header("content-security-policy").unwrap();
    assert!(policy.contains("default-src 'self'") && !policy.contains("script-src"), "{policy}");
    assert!(!page.text().contains("<script>"));
}

#[test]
fn the_description_that_the_ui_is_typed_from_is_this_one() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../ui/web/openapi.json");
    let now = serde_json::to_value(rscaler_server::openapi::describe()).unwrap();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        let text = serde_json::to_string_pretty(&now).unwrap();
        std::fs::write(path, format!("{text}\n")).unwrap();
    }
    let kept: Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    assert!(kept == now, "ui/web/openapi.json is stale: run this test with UPDATE_GOLDEN=1");
}

#[tokio::test]
async fn a_session_works_beside_the_password_of_a_proxy_and_keeps_all_its_checks() {
    let fixture = start().await;
    fixture.seed().await;
    let session = begin(&fixture, &json!({"token": ADMIN})).await;
    let cookie = cookie(&session);
    let csrf = session.json()["csrf"].as_str().unwrap().to_string();
    let proxied = |method, path| by_cookie(&fixture, method, path, &cookie).basic_auth("gate", Some("open"));

    let shown = Answer::read(proxied(Method::GET, "/api/v1/session").send().await.unwrap()).await;
    assert_eq!(shown.json()["csrf"], csrf, "{}", shown.text());
    assert_eq!(status(proxied(Method::GET, "/api/v1/watch")).await, 200);
    assert_eq!(status(proxied(Method::GET, "/prometheus/api/v1/query?query=1")).await, 200);
    let change = proxied(Method::POST, "/api/v1/clusters").json(&json!({"name": "shop"}));
    assert_eq!(status(change.try_clone().unwrap()).await, 403);
    assert_eq!(status(change.header("x-csrf-token", &csrf)).await, 201);
    for (origin, expected) in [(fixture.url(), 101), ("https://other.example".to_string(), 403)] {
        let terminal = proxied(Method::GET, "/api/v1/nodes/web01/terminal")
            .header(ORIGIN, origin)
            .header("connection", "upgrade")
            .header("upgrade", "websocket")
            .header("sec-websocket-version", "13")
            .header("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ==");
        assert_eq!(status(terminal).await, expected);
    }

    let whoami = by_cookie(&fixture, Method::GET, "/api/v1/whoami", &cookie);
    assert_eq!(status(whoami.bearer_auth("wrong")).await, 401);
    assert_eq!(status(proxied(Method::GET, "/api/v1/whoami").bearer_auth("wrong")).await, 401);
}

#[tokio::test]
async fn only_the_routes_of_prometheus_take_a_token_as_a_password() {
    let fixture = start().await;
    for (path, password, expected) in [
        ("/prometheus/api/v1/query?query=1", VIEWER, 200),
        ("/prometheus/api/v1/query?query=1", "open", 401),
        ("/api/v1/whoami", VIEWER, 401),
    ] {
        let without_cookie = http().get(format!("{}{path}", fixture.url()));
        let with_ended_session = by_cookie(&fixture, Method::GET, path, "rscaler_session=ended");
        for request in [without_cookie, with_ended_session] {
            assert_eq!(status(request.basic_auth("gate", Some(password))).await, expected, "{path}");
        }
    }
    let request = http().get(format!("{}/api/v1/whoami", fixture.url())).basic_auth("gate", Some("open"));
    let refusal = Answer::read(request.send().await.unwrap()).await.text();
    assert!(refusal.contains("a proxy's password"), "{refusal}");
}
