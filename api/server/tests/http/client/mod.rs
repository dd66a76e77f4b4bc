//! Tests how the client handles peers that fail.

mod proxy;

use std::net::SocketAddr;
use std::time::Duration;

use rscaler_client::{Client, Error, ITEMS_MAX, Trust};
use rscaler_types::{Cluster, Kind, Node, Resource, RunRequest, Text};
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::support::{ADMIN, VIEWER, name, start};

/// The address of a peer that does not answer.
async fn nobody() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    format!("http://{}", listener.local_addr().unwrap())
}

#[tokio::test]
async fn another_peer_is_asked_when_one_does_not_answer() {
    let fixture = start().await;
    let client = Client::builder()
        .endpoint(nobody().await)
        .endpoint(fixture.url())
        .token(ADMIN)
        .trust(Trust::Insecure)
        .build()
        .unwrap();
    client.create(Kind::Cluster, &Resource::draft(name("web"), Cluster::default())).await.unwrap();
    assert_eq!(client.get::<Resource<Cluster>>(Kind::Cluster, "web").await.unwrap().version, 1);
}

#[tokio::test]
async fn a_peer_that_stands_still_is_left_long_before_its_answer_is_overdue() {
    let fixture = start().await;
    let still = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let builder = Client::builder().endpoint(format!("http://{}", still.local_addr().unwrap()));
    let client = builder.endpoint(fixture.url()).token(ADMIN).trust(Trust::Insecure).build().unwrap();
    client.create(Kind::Cluster, &Resource::draft(name("web"), Cluster::default())).await.unwrap();

    still.set_nonblocking(true).unwrap();
    assert_eq!(
        still.incoming().map_while(Result::ok).count(),
        2,
        "the request, and the question whether it runs"
    );
}

#[tokio::test]
async fn a_request_is_repeated_if_a_peer_drops_it_after_a_long_stall() {
    let fixture = start().await;
    let timeout = Duration::from_millis(300);
    let door = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = fixture.url().replace(&fixture.address.to_string(), &door.local_addr().unwrap().to_string());
    let client = Client::builder().endpoint(url).token(ADMIN).retry_timeout(timeout).build().unwrap();
    let peer = async {
        let waiting = door.accept().await.unwrap();
        // The stall itself.
        tokio::time::sleep(timeout * 2).await;
        drop(waiting);
        let (mut near, _) = door.accept().await.unwrap();
        let mut far = tokio::net::TcpStream::connect(fixture.address).await.unwrap();
        let _ = tokio::io::copy_bidirectional(&mut near, &mut far).await;
        std::future::pending::<()>().await;
    };
    tokio::select! {
        answer = client.get::<Resource<Cluster>>(Kind::Cluster, "web") => assert_eq!(answer.unwrap_err().status(), Some(404)),
        () = peer => {}
    }
}

/// Starts a proxy that forwards one request to the peer, and closes the connection before the whole answer is sent.
async fn gone_while_it_answers(peer: SocketAddr) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        let (client, _) = listener.accept().await.unwrap();
        let (mut from_client, mut to_client) = client.into_split();
        let (mut from_peer, mut to_peer) = TcpStream::connect(peer).await.unwrap().into_split();
        let asking = tokio::spawn(async move { tokio::io::copy(&mut from_client, &mut to_peer).await });
        let mut answer = vec![0; 1 << 16];
        let length = from_peer.read(&mut answer).await.unwrap();
        to_client.write_all(&answer[..length - 1]).await.unwrap();
        asking.abort();
    });
    url
}

#[tokio::test]
async fn what_a_peer_did_before_it_went_is_not_done_again_by_the_next() {
    let fixture = start().await;
    fixture.seed().await;
    let builder = Client::builder().endpoint(gone_while_it_answers(fixture.address).await);
    let client = builder.endpoint(fixture.url()).token(ADMIN).trust(Trust::Insecure).build().unwrap();
    let command = RunRequest { command: Some(Text::from("reboot")), ..Default::default() };
    let started = client.run_on_node("web01", &command).await.unwrap();
    let runs = client.runs(&Default::default(), ITEMS_MAX).await.unwrap();
    assert_eq!(runs.iter().map(|run| run.id).collect::<Vec<_>>(), [started.run]);
}

#[tokio::test]
async fn if_no_peer_answers_the_error_lists_all_that_were_tried() {
    let one = nobody().await;
    let two = nobody().await;
    let client = Client::builder()
        .endpoint(&one)
        .endpoint(&two)
        .retry_timeout(Duration::from_millis(100))
        .build()
        .unwrap();
    let error = client.whoami().await.unwrap_err();
    assert!(error.is_no_answer());
    let text = error.to_string();
    assert!(text.contains(&one) && text.contains(&two), "{text}");
    assert!(matches!(error, Error::Unreachable(_)));
}

#[tokio::test]
async fn another_program_at_the_address_is_reported() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut head = [0; 1024];
        let _ = stream.read(&mut head).await;
        stream.write_all(b"HTTP/1.1 418 Teapot\r\ncontent-length: 3\r\n\r\ntea").await.unwrap();
    });
    let client = Client::builder().endpoint(url).retry_timeout(Duration::from_millis(100)).build().unwrap();
    let error = client.whoami().await.unwrap_err();
    assert!(matches!(error, Error::Unexpected { .. }), "{error:?}");
    assert!(error.to_string().contains("does not answer like an rscaler peer"), "{error}");
}

#[tokio::test]
async fn a_client_that_cannot_be_made_says_why() {
    for (builder, says) in [
        (Client::builder(), "no peer is named"),
        (Client::builder().endpoint("ftp://x"), "not the URL of a peer"),
        (Client::builder().endpoint("127.0.0.1:70"), "not the URL of a peer"),
        (Client::builder().endpoint("https://x").token("a\nb"), "the token contains invalid characters"),
    ] {
        let error = builder.build().unwrap_err();
        assert!(matches!(error, Error::Config(_)) && error.to_string().contains(says), "{error}");
    }
}

#[tokio::test]
async fn objects_are_typed_or_plain() {
    let fixture = start().await;
    fixture.seed().await;
    let client = fixture.client(ADMIN);
    let mut node = client.get::<Resource<Node>>(Kind::Node, "web01").await.unwrap();
    node.spec.port = Some(2222);
    let version = node.version;
    let written = client.put(Kind::Node, "web01", &node, Some(version)).await.unwrap();
    assert_eq!(written.version, version + 1);
    let moved = client.put(Kind::Node, "web01", &node, Some(version)).await.unwrap_err();
    assert_eq!(moved.problem().map(|problem| problem.code.as_str()), Some("version_moved"));
    let listed: Vec<Resource<Node>> = client.list(Kind::Node, Some("old"), ITEMS_MAX).await.unwrap();
    assert_eq!(listed[0].name.as_str(), "web02");
    for most in [0, 1, 2] {
        assert_eq!(client.list::<Value>(Kind::Node, None, most).await.unwrap().len(), most);
    }
    assert_eq!(client.get::<Value>(Kind::Node, "../clusters").await.unwrap_err().status(), Some(404));
    let refused = fixture.client(VIEWER).delete(Kind::Node, "web01").await.unwrap_err();
    assert_eq!(refused.status(), Some(403));
}
