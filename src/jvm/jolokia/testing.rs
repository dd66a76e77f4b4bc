//! An agent whose answers a test chooses.
#![allow(clippy::unwrap_used)]

use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::Jolokia;
use crate::Route;
use crate::address::Address;

pub(super) fn client(url: &str) -> Jolokia {
    let address = Address {
        route: Route::Jolokia(url.to_string()),
        credentials: None,
        tls: false,
        trust_store: Vec::new(),
        server_name: "127.0.0.1".to_string(),
    };
    Jolokia::new(url, &address, None).unwrap()
}

/// The client of a new agent. `answer` gets the head and the requests of a POST, and returns the status and the body.
pub(super) async fn agent(
    mut answer: impl FnMut(&str, Vec<Value>) -> (u16, Value) + Send + 'static,
) -> Jolokia {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/jolokia/", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let mut stream = BufReader::new(stream);
            let mut head = String::new();
            while stream.read_line(&mut head).await.unwrap() > 2 {}
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
            let mut body = vec![0; length.parse().unwrap()];
            stream.read_exact(&mut body).await.unwrap();
            let (status, body) = answer(&head, serde_json::from_slice(&body).unwrap());
            let response = format!("HTTP/1.1 {status} \r\nConnection : close\r\n\r\n{body}");
            stream.write_all(response.as_bytes()).await.unwrap();
        }
    });
    client(&url)
}
