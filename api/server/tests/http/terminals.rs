//! Tests the connections that people open to nodes.

use std::time::Duration;

use futures::{SinkExt, StreamExt};
use reqwest::header::{CONNECTION, COOKIE, ORIGIN, UPGRADE};
use reqwest::{Method, RequestBuilder, Upgraded};
use rscaler_server::context::Limits;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::Role;

use crate::support::{ADMIN, Answer, Fixture, OPERATOR, TIMEOUT, VIEWER, http, start, start_with};

type Socket = WebSocketStream<Upgraded>;

fn upgrading(request: RequestBuilder, protocol: &str) -> RequestBuilder {
    let request = request.header(CONNECTION, "keep-alive, Upgrade").header(UPGRADE, protocol);
    request.header("sec-websocket-version", "13").header("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ==")
}

async fn open(request: RequestBuilder) -> Socket {
    let response = upgrading(request, "websocket").send().await.unwrap();
    assert_eq!(response.status(), 101);
    // The example of RFC 6455.
    assert_eq!(response.headers()["sec-websocket-accept"], "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
    WebSocketStream::from_raw_socket(response.upgrade().await.unwrap(), Role::Client, None).await
}

async fn next(socket: &mut Socket) -> Message {
    tokio::time::timeout(TIMEOUT, socket.next()).await.expect("an answer in time").unwrap().unwrap()
}

/// The last message, after which the socket is closed.
async fn end(socket: &mut Socket) -> Value {
    let Message::Text(text) = next(socket).await else { panic!("this is no text") };
    assert!(matches!(next(socket).await, Message::Close(_)));
    serde_json::from_str::<Value>(&text).unwrap()["end"].clone()
}

fn terminal(fixture: &Fixture, token: &str) -> RequestBuilder {
    fixture.request(Method::GET, "/api/v1/nodes/web01/terminal?columns=100&rows=30", token)
}

#[tokio::test]
async fn a_terminal_passes_on_bytes_and_sizes_and_says_how_it_ended() {
    // Far less than the terminal is open.
    let short = Duration::from_millis(200);
    let fixture = start_with(Limits { idle_timeout: short, stall_timeout: short, ..Limits::default() }).await;
    fixture.seed().await;
    let mut socket = open(terminal(&fixture, OPERATOR)).await;
    assert_eq!(next(&mut socket).await, Message::binary("100x30"));
    tokio::time::sleep(short * 4).await;
    socket.send(Message::text(r#"{"resize": {"columns": 80, "rows": 24}}"#)).await.unwrap();
    assert_eq!(next(&mut socket).await, Message::binary("80x24"));
    // The text that somebody pastes is one frame.
    let pasted = Message::binary(vec![b'x'; 1 << 20]);
    socket.send(pasted.clone()).await.unwrap();
    assert_eq!(next(&mut socket).await, pasted);
    socket.send(Message::binary("exit")).await.unwrap();
    assert_eq!(end(&mut socket).await, json!({"exit_code": 7}));

    for (message, why) in [
        (Message::text("{}"), "not known"),
        (Message::text(r#"{"resize": {"columns": 0, "rows": 24}}"#), "not known"),
        (Message::binary(vec![b'x'; (1 << 20) + 1]), "at most 1 MiB"),
    ] {
        let mut socket = open(terminal(&fixture, OPERATOR)).await;
        next(&mut socket).await;
        socket.send(message).await.unwrap();
        let end = end(&mut socket).await;
        assert!(end["reason"].as_str().unwrap().contains(why), "{end}");
    }
    let mut down = open(fixture.request(Method::GET, "/api/v1/nodes/web02/terminal", ADMIN)).await;
    assert_eq!(end(&mut down).await, json!({"reason": "web02 is down"}));
}

#[tokio::test]
async fn connections_to_nodes_end_with_the_rights_of_their_caller_and_with_the_peer() {
    let fixture = start().await;
    fixture.seed().await;
    let made = fixture.post("/api/v1/tokens", json!({"name": "short", "role": "operator"})).await;
    let token = made.json()["token"].as_str().unwrap().to_string();
    let mut lost = open(terminal(&fixture, &token)).await;
    next(&mut lost).await;
    let mut ssh = fixture.client(&token).open_ssh("web01", None).await.unwrap();
    ssh.write_all(b"hello").await.unwrap();
    let mut echo = [0; 5];
    ssh.read_exact(&mut echo).await.unwrap();
    assert_eq!(&echo, b"hello");
    let mut other = open(terminal(&fixture, OPERATOR)).await;
    next(&mut other).await;

    assert_eq!(fixture.send(Method::DELETE, "/api/v1/tokens/short", json!(null)).await.status, 204);
    assert!(end(&mut lost).await["reason"].as_str().unwrap().contains("deleted"));
    let mut last = String::new();
    ssh.read_to_string(&mut last).await.unwrap();
    assert!(last.contains("deleted"), "{last}");

    let stopping = tokio::spawn(fixture.stop());
    assert!(end(&mut other).await["reason"].as_str().unwrap().contains("stopping"));
    stopping.await.unwrap();
}

#[tokio::test]
async fn a_terminal_ends_with_its_host() {
    let fixture = start().await;
    fixture.seed().await;
    let mut socket = open(terminal(&fixture, OPERATOR)).await;
    next(&mut socket).await;
    assert_eq!(fixture.send(Method::DELETE, "/api/v1/nodes/web01", json!(null)).await.status, 204);
    assert_eq!(end(&mut socket).await["reason"], "there is no host `web01`");
}

#[tokio::test]
async fn connections_to_nodes_are_refused_with_a_reason() {
    let fixture = start().await;
    fixture.seed().await;
    let failure = async |token, node, user| {
        let error = fixture.client(token).open_ssh(node, user).await.err().unwrap();
        (error.status().unwrap(), error.to_string())
    };
    assert_eq!(failure(VIEWER, "web01", None).await.0, 403);
    assert_eq!(failure(OPERATOR, "none", None).await, (404, "there is no host `none`".to_string()));
    assert_eq!(failure(OPERATOR, "web02", Some("ops")).await, (503, "web02 is down".to_string()));
    assert_eq!(fixture.get("/api/v1/nodes/web01/ssh").await.status, 426);

    // A browser sends the cookie of a session also if another site opens the WebSocket.
    let login = json!({"user": "ada", "password": "correct horse"});
    let session = http().post(format!("{}/api/v1/session", fixture.url())).json(&login).send().await.unwrap();
    let cookie = session.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_string();
    let url = format!("{}/api/v1/nodes/web01/terminal", fixture.url());
    let from = |origin: &str| http().get(&url).header(COOKIE, &cookie).header(ORIGIN, origin);
    let other =
        Answer::read(upgrading(from("https://evil.example"), "websocket").send().await.unwrap()).await;
    assert_eq!((other.status, other.code().as_str()), (403, "forbidden"));
    assert_eq!(next(&mut open(from(&fixture.url())).await).await, Message::binary("80x24"));
}
