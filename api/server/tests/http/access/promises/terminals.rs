//! The right `terminals`: who may open a terminal, keep it open, and replay it.

use reqwest::Method;
use rscaler_command::{Command, Progress};
use rscaler_model::{Actor, OutputChunk, Stream};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::{token_for_web, with_two_clusters};
use crate::access::grants::expect;
use crate::runs::report;
use crate::support::{ADMIN, OPERATOR, TIMEOUT, VIEWER, name};

#[tokio::test]
async fn an_open_terminal_ends_when_its_user_loses_the_right() {
    let fixture = with_two_clusters().await;
    let has_right = json!({"grants": [{"role": "operator", "clusters": ["web"]}]});
    let token = fixture.token("ada", json!({"groups": ["shop"]})).await;
    for (request, change) in [
        (
            "PUT groups/shop",
            json!({"grants": [{"role": "operator", "clusters": ["web"], "terminals": false}]}),
        ),
        ("PUT groups/shop", json!({"grants": [{"role": "viewer", "clusters": ["web"]}]})),
        ("PATCH nodes/web01", json!({"cluster": "db"})),
    ] {
        expect(&fixture, ADMIN, vec![("PUT groups/shop", has_right.clone(), 200)]).await;
        let mut connection = fixture.client(&token).open_ssh("web01", None).await.unwrap();
        connection.write_all(b"x").await.unwrap();
        assert_eq!(connection.read_u8().await.unwrap(), b'x');

        expect(&fixture, ADMIN, vec![(request, change, 200)]).await;
        let mut reason = String::new();
        tokio::time::timeout(TIMEOUT, connection.read_to_string(&mut reason))
            .await
            .expect("it ends")
            .unwrap();
        assert!(reason.contains("needs the right `terminals`"), "{reason}");
    }
}

#[tokio::test]
async fn a_recording_is_shown_only_with_the_right_to_terminals_on_its_host() {
    let fixture = with_two_clusters().await;
    let (peer, session) = fixture
        .handle
        .read(|state| state.sessions().map(|(peer, session)| (peer, session.epoch)).next().unwrap());
    let open = Command::OpenTerminal { node: name("db01"), command: None, peer, session };
    fixture.handle.submit(Actor::User(name("ada")), open).await.unwrap();
    report(&fixture, 1, Progress::Started).await;
    let bytes = b"[0.1, \"o\", \"on the screen\"]\n".to_vec().into();
    let chunks = vec![OutputChunk { attempt: 1, stream: Stream::Recording, bytes }];
    report(&fixture, 1, Progress::Output { chunks, missed_bytes: 0 }).await;

    let recording =
        fixture.send_as(OPERATOR, Method::GET, "terminal-sessions/1/recording", Value::Null).await;
    assert!(recording.text().contains("on the screen"), "{}", recording.text());
    let without_terminals = fixture.token("plain", json!({"role": "operator", "terminals": false})).await;
    let of_other_cluster = token_for_web(&fixture, "admin").await;
    for token in [VIEWER, &without_terminals, &of_other_cluster] {
        expect(&fixture, token, vec![("GET terminal-sessions/1/recording", Value::Null, 403)]).await;
    }
    // A session is a run with one task, whose output every viewer may read.
    for path in [
        "tasks/1",
        "tasks/1/output",
        "tasks/1/output?stream=recording",
        "runs/1/output",
        "nodes/db01/history",
    ] {
        let answer = fixture.send_as(VIEWER, Method::GET, path, Value::Null).await;
        assert!(
            answer.status == 200 && !answer.text().contains("on the screen"),
            "{path}: {}",
            answer.text()
        );
    }
}
