//! Tests how the client handles the answers of a proxy that has lost its peer.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use futures::StreamExt;
use rscaler_client::{Client, Error, ITEMS_MAX, WatchEvent};
use rscaler_types::{Cluster, Kind, PasswordChange, Problem, Resource, RunRequest, Text};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::support::{ADMIN, Fixture, TIMEOUT, name, start};

/// What the proxy does with one connection.
#[derive(Clone)]
enum Fault {
    /// It answers by itself, and the peer gets nothing.
    Answer(u16, String),
    /// The peer carries the request out, but the client gets this status.
    LoseAnswer(u16),
    /// The client gets only the beginning of the peer's answer.
    Cut,
}

/// Starts a proxy that has these faults in turn, and then works.
async fn proxy(peer: SocketAddr, faults: Vec<Fault>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let mut faults = VecDeque::from(faults);
    tokio::spawn(async move {
        loop {
            let (client, _) = listener.accept().await.unwrap();
            tokio::spawn(serve(client, peer, faults.pop_front()));
        }
    });
    url
}

async fn serve(mut client: TcpStream, peer: SocketAddr, fault: Option<Fault>) -> std::io::Result<()> {
    let mut peer = TcpStream::connect(peer).await?;
    let Some(fault) = fault else {
        return tokio::io::copy_bidirectional(&mut client, &mut peer).await.map(drop);
    };
    let (mut from_client, mut to_client) = client.into_split();
    let (mut from_peer, mut to_peer) = peer.into_split();
    let mut buffer = vec![0; 1 << 16];
    let answer = if let Fault::Answer(status, body) = &fault {
        from_client.read_u8().await?;
        tokio::spawn(async move { tokio::io::copy(&mut from_client, &mut tokio::io::sink()).await });
        response(*status, body)
    } else {
        tokio::spawn(async move { tokio::io::copy(&mut from_client, &mut to_peer).await });
        let length = from_peer.read(&mut buffer).await?;
        match fault {
            Fault::LoseAnswer(status) => response(status, ""),
            _ => buffer[..length].to_vec(),
        }
    };
    to_client.write_all(&answer).await
}

fn response(status: u16, body: &str) -> Vec<u8> {
    format!("HTTP/1.1 {status} Error\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len())
        .into_bytes()
}

/// Its retry timeout is zero, so it makes only the tries that every proxy gets.
async fn client(fixture: &Fixture, faults: Vec<Fault>) -> Client {
    let url = proxy(fixture.address, faults).await;
    Client::builder().endpoint(url).token(ADMIN).retry_timeout(Duration::ZERO).build().unwrap()
}

fn empty(status: u16) -> Fault {
    Fault::Answer(status, String::new())
}

#[tokio::test]
async fn a_request_is_repeated_whatever_the_body_of_a_gateway_error_is() {
    let fixture = start().await;
    for (status, body) in [
        (502, "<html>Bad Gateway</html>"),
        (503, ""),
        (503, r#"{"message": "no healthy upstream"}"#),
        (504, r#"{"type": "about:blank", "status": 504, "detail": "timed out"}"#),
        (502, r#"{"errorType": "upstream", "error": "reset"}"#),
    ] {
        let client = client(&fixture, vec![Fault::Answer(status, body.to_string())]).await;
        let answer = client.whoami().await;
        assert!(answer.is_ok(), "{status} {body}: {answer:?}");
    }
}

#[tokio::test]
async fn a_peers_own_answer_with_such_a_status_is_final() {
    let fixture = start().await;
    let problem = Problem::new(reqwest::StatusCode::BAD_GATEWAY, "jvm_unreachable", "no JVM listens");
    let client = client(&fixture, vec![Fault::Answer(502, json!(problem).to_string())]).await;
    assert_eq!(client.whoami().await.unwrap_err().problem(), Some(&problem));
}

#[tokio::test]
async fn a_write_whose_answer_the_proxy_has_lost_takes_effect_once() {
    let fixture = start().await;
    fixture.seed().await;
    let client = client(&fixture, vec![Fault::LoseAnswer(504), Fault::LoseAnswer(502)]).await;
    let command = RunRequest { command: Some(Text::from("reboot")), ..Default::default() };
    let started = client.run_on_node("web01", &command).await.unwrap();
    let runs = client.runs(&Default::default(), ITEMS_MAX).await.unwrap();
    assert_eq!(Vec::from_iter(runs.iter().map(|run| run.id)), [started.run]);
}

#[tokio::test]
async fn a_lasting_gateway_error_is_no_answer_and_leaves_the_result_of_a_write_open() {
    let fixture = start().await;
    let error = client(&fixture, vec![empty(503); 3]).await.whoami().await.unwrap_err();
    assert!(matches!(error, Error::Unreachable(_)) && error.to_string().contains("503"), "{error:?}");

    let cluster = Resource::draft(name("shop"), Cluster::default());
    // Some proxies answer 404 once they have dropped their last server.
    for faults in [vec![empty(503); 3], vec![empty(502), empty(404)]] {
        let error = client(&fixture, faults).await.create(Kind::Cluster, &cluster).await.unwrap_err();
        assert!(matches!(error, Error::Broken { .. }), "{error:?}");
    }
}

#[tokio::test]
async fn a_change_of_the_own_password_is_not_repeated() {
    let fixture = start().await;
    let change = PasswordChange { password: "correct horse".into(), new_password: "battery staple".into() };
    let error = client(&fixture, vec![empty(504)]).await.change_password(&change).await.unwrap_err();
    assert!(matches!(error, Error::Broken { .. }), "{error:?}");
}

#[tokio::test]
async fn a_stream_that_the_proxy_cuts_continues_after_gateway_errors() {
    let fixture = start().await;
    let client = client(&fixture, vec![Fault::Cut, empty(502), empty(503)]).await;
    let mut changes = client.watch(&["cluster"], None);
    let changing = async {
        for number in 0.. {
            fixture.apply(&format!("{{kind: cluster, name: shop{number}}}")).await;
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    let watching = async {
        // The first event may have passed the proxy before the cut.
        for _ in 0..2 {
            assert!(matches!(changes.next().await, Some(Ok(WatchEvent::Changes(_)))));
        }
    };
    tokio::select! {
        watched = tokio::time::timeout(TIMEOUT, watching) => watched.unwrap(),
        () = changing => unreachable!("it changes clusters for ever"),
    }
}
