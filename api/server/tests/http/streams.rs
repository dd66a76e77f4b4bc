//! Tests streamed responses: their limits, and when they end.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use reqwest::header::{ACCEPT, COOKIE, SET_COOKIE};
use reqwest::{Method, Response};
use rscaler_client::{WatchEvent, WatchStream};
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_server::context::{Backup, CopyStream, Hooks, Limits};
use rscaler_types::{RunRequest, Text};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpSocket;

use crate::support::{
    ADMIN, Answer, Fixture, OPERATOR, TIMEOUT, VIEWER, hooks, http, serve_with, start_with,
};

/// A backup that never ends.
struct EndlessBackup;

#[async_trait::async_trait]
impl Backup for EndlessBackup {
    async fn begin(&self) -> Result<CopyStream, String> {
        let first = futures::stream::iter([Ok(Bytes::from("a part"))]);
        Ok(Box::pin(first.chain(futures::stream::pending())))
    }
}

async fn with_endless_backup() -> Fixture {
    let hooks = Hooks { backup: Arc::new(EndlessBackup), ..hooks() };
    let fixture = serve_with(InMemoryEngine::start().await, Limits::default(), hooks).await;
    fixture.seed().await;
    fixture
}

/// The rest of a response, and whether the transfer was aborted.
async fn rest(response: Response) -> (String, bool) {
    let mut text = Vec::new();
    let mut body = response.bytes_stream();
    let read = async {
        loop {
            match body.next().await {
                Some(Ok(bytes)) => text.extend_from_slice(&bytes),
                Some(Err(_)) => return true,
                None => return false,
            }
        }
    };
    let is_broken = tokio::time::timeout(TIMEOUT, read).await.expect("the stream ends");
    (String::from_utf8_lossy(&text).into_owned(), is_broken)
}

async fn open(request: reqwest::RequestBuilder) -> Response {
    let response = request.send().await.unwrap();
    assert_eq!(response.status(), 200);
    response
}

/// A task that does not end by itself.
async fn open_task(fixture: &Fixture) -> u64 {
    let command = RunRequest { command: Some(Text::from("x")), ..Default::default() };
    let run = fixture.client(OPERATOR).run_on_node("web01", &command).await.unwrap().run;
    let tasks = fixture.get(&format!("/api/v1/tasks?run={run}")).await;
    tasks.json()["items"][0]["id"].as_u64().unwrap()
}

#[tokio::test]
async fn every_stream_ends_with_the_token_that_opened_it() {
    let fixture = with_endless_backup().await;
    let task = open_task(&fixture).await;
    let made = fixture.post("/api/v1/tokens", json!({"name": "short", "role": "admin"})).await;
    let token = made.json()["token"].as_str().unwrap().to_string();
    let get = |path: &str| fixture.request(Method::GET, path, &token);
    let output = format!("/api/v1/tasks/{task}/output?follow=true");
    let endless = reqwest::Body::wrap_stream(futures::stream::pending::<Result<Bytes, std::io::Error>>());

    let watch = open(get("/api/v1/watch")).await;
    let lines = open(get(&output).header(ACCEPT, "application/x-ndjson")).await;
    let text = open(get(&output)).await;
    let backup = open(get("/api/v1/backup")).await;
    let puts = open(fixture.request(Method::POST, "/api/v1/puts", &token).body(endless)).await;
    let others = open(fixture.request(Method::GET, "/api/v1/watch", VIEWER)).await;
    assert_eq!(fixture.send(Method::DELETE, "/api/v1/tokens/short", json!(null)).await.status, 204);

    let problem = |text: &str| serde_json::from_str::<Value>(text).unwrap_or_else(|_| panic!("{text}"));
    let (received, is_broken) = rest(watch).await;
    let (_, last) = received.rsplit_once("event:end\ndata:").unwrap_or_else(|| panic!("{received}"));
    assert_eq!((&problem(last.trim())["status"], is_broken), (&json!(401), false));
    let (received, is_broken) = rest(lines).await;
    let last = problem(received.lines().last().unwrap());
    assert_eq!((&last["code"], is_broken), (&json!("unauthenticated"), false));
    assert!(last["detail"].as_str().unwrap().contains("deleted"), "{last}");
    // Text and backups are useless if they are incomplete, so the transfer is aborted instead of ended normally.
    let (received, is_broken) = rest(text).await;
    assert!(is_broken && received.contains("[rscaler: broken off: this token"), "{received}");
    assert_eq!(rest(backup).await, ("a part".to_string(), true));
    rest(puts).await;

    assert_eq!(fixture.post("/api/v1/clusters", json!({"name": "a"})).await.status, 201);
    let mut others = others.bytes_stream();
    let heard = async {
        while let Some(Ok(bytes)) = others.next().await {
            if String::from_utf8_lossy(&bytes).contains("cluster") {
                return;
            }
        }
        panic!("another's stream has ended");
    };
    tokio::time::timeout(TIMEOUT, heard).await.expect("others go on");
}

#[tokio::test]
async fn a_stream_ends_when_a_new_request_would_be_refused() {
    let fixture = with_endless_backup().await;
    let made = fixture.post("/api/v1/tokens", json!({"name": "t", "role": "viewer", "expires": "1m"})).await;
    let expiring = made.json()["token"].as_str().unwrap().to_string();
    let user = json!({"name": "eve", "role": "admin", "password": "correct horse"});
    assert_eq!(fixture.post("/api/v1/users", user).await.status, 201);
    let login = json!({"user": "eve", "password": "correct horse"});
    let login = fixture.post("/api/v1/login", login).await.json()["token"].as_str().unwrap().to_string();

    let watched = async |token: &str| {
        let mut watch = fixture.client(token).watch(&["cluster"], Some(0));
        // The stream is open. Changes after such an old index are no longer known, so it starts with a reset.
        assert!(matches!(watch.next().await.unwrap().unwrap(), WatchEvent::Reset(_)));
        watch
    };
    let mut until_expiry = watched(&expiring).await;
    let mut until_password = watched(&login).await;
    let backup = open(fixture.request(Method::GET, "/api/v1/backup", &login)).await;

    // A user who is no longer an admin can continue to watch, but the backup ends.
    let patch = |body| fixture.send(Method::PATCH, "/api/v1/users/eve", body);
    assert_eq!(patch(json!({"role": "viewer"})).await.status, 200);
    assert!(rest(backup).await.1);
    let end = async |watch: &mut WatchStream| loop {
        let next =
            tokio::time::timeout(TIMEOUT, watch.next()).await.expect("it ends").expect("with a reason");
        if let Err(error) = next {
            return error.status();
        }
    };
    assert_eq!(fixture.client(&login).whoami().await.unwrap().actor, "user/eve");
    assert_eq!(patch(json!({"password": "battery staple"})).await.status, 200);
    assert_eq!(end(&mut until_password).await, Some(401));
    assert!(until_password.next().await.is_none(), "it does not try again");
    InMemoryEngine::advance(&fixture.handle, Duration::from_secs(61)).await.unwrap();
    assert_eq!(end(&mut until_expiry).await, Some(401));
}

#[tokio::test]
async fn one_caller_shuts_out_nobody() {
    let limits = Limits { streams_max: 16, streams_per_caller_max: 3, ..Limits::default() };
    let fixture = start_with(limits).await;
    let watch = |token: &str| fixture.request(Method::GET, "/api/v1/watch", token).send();
    let mut held = Vec::new();
    let refused = loop {
        let response = watch(VIEWER).await.unwrap();
        if response.status() != 200 {
            break Answer::read(response).await;
        }
        held.push(response);
    };
    assert_eq!((held.len(), refused.status, refused.code().as_str()), (3, 429, "too_many_streams"));
    assert!(refused.text().contains("token/viewer has 3 streams"), "{}", refused.text());
    assert!(refused.header("retry-after").is_none(), "time alone does not help");
    // A browser session of this token counts as the same caller.
    let begun = http().post(format!("{}/api/v1/session", fixture.url())).json(&json!({"token": VIEWER}));
    let begun = begun.send().await.unwrap();
    let cookie = begun.headers()[SET_COOKIE].to_str().unwrap().split(';').next().unwrap().to_string();
    let by_cookie = http().get(format!("{}/api/v1/watch", fixture.url())).header(COOKIE, cookie);
    assert_eq!(by_cookie.send().await.unwrap().status(), 429);

    open(fixture.request(Method::GET, "/api/v1/watch", ADMIN)).await;
    assert_eq!(fixture.get("/api/v1/backup").await.status, 200);
    held.pop();
    let begun = tokio::time::Instant::now();
    while watch(VIEWER).await.unwrap().status() != 200 {
        assert!(begun.elapsed() < TIMEOUT, "there is room again once one is closed");
    }
}

#[tokio::test]
async fn answers_that_nobody_reads_are_bounded_for_each_caller() {
    let fixture = start_with(Limits { answers_bytes_per_caller_max: 1 << 20, ..Limits::default() }).await;
    let path = "/api/v1/files/large/content";
    let put = fixture.request(Method::PUT, path, ADMIN).body(vec![b'x'; 7 << 20]).send().await.unwrap();
    assert_eq!(put.status(), 201);
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(4096).unwrap();
    let mut slow = socket.connect(fixture.address).await.unwrap();
    let head = format!("GET {path} HTTP/1.1\r\nhost: x\r\nauthorization: Bearer {OPERATOR}\r\n\r\n");
    slow.write_all(head.as_bytes()).await.unwrap();
    let ask = async |token: &str| {
        Answer::read(fixture.request(Method::GET, path, token).send().await.unwrap()).await.status
    };
    let begun = tokio::time::Instant::now();
    while ask(OPERATOR).await != 429 {
        assert!(begun.elapsed() < TIMEOUT, "the answer that is not read counts");
    }
    assert_eq!(ask(ADMIN).await, 200);
    assert_eq!(fixture.client(OPERATOR).whoami().await.unwrap().actor, "token/operator");
    drop(slow);
    while ask(OPERATOR).await != 200 {
        assert!(begun.elapsed() < TIMEOUT * 2, "there is room again once the client is gone");
    }
}
