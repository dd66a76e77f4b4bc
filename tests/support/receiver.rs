//! A receiver of webhooks that a test can switch off.

use std::sync::{Arc, Mutex};

use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

#[derive(Clone)]
pub struct Receiver {
    pub url: String,
    inbox: Arc<Mutex<Inbox>>,
}

#[derive(Default)]
struct Inbox {
    is_up: bool,
    refused: usize,
    accepted: Vec<Value>,
}

impl Receiver {
    /// It answers 503 until [`Receiver::recover`].
    pub async fn failing() -> Receiver {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let receiver =
            Receiver { url: format!("http://{}", listener.local_addr().unwrap()), inbox: Arc::default() };
        let server = receiver.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(server.clone().answer(stream));
            }
        });
        receiver
    }

    pub fn recover(&self) {
        self.inbox.lock().unwrap().is_up = true;
    }

    pub fn refused(&self) -> usize {
        self.inbox.lock().unwrap().refused
    }

    /// A field of each accepted message.
    pub fn accepted(&self, field: &str) -> Vec<Value> {
        self.inbox.lock().unwrap().accepted.iter().map(|body| body[field].clone()).collect()
    }

    async fn answer(self, stream: TcpStream) -> std::io::Result<()> {
        let mut stream = BufReader::new(stream);
        let mut body = Vec::new();
        let mut line = String::new();
        while stream.read_line(&mut line).await? > "\r\n".len() {
            if let Some(length) = line.strip_prefix("content-length:") {
                body.resize(length.trim().parse().unwrap(), 0);
            }
            line.clear();
        }
        stream.read_exact(&mut body).await?;
        let status = self.take(serde_json::from_slice(&body)?);
        let head = format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n");
        stream.write_all(head.as_bytes()).await
    }

    fn take(&self, message: Value) -> &'static str {
        let mut inbox = self.inbox.lock().unwrap();
        if !inbox.is_up {
            inbox.refused += 1;
            return "503 Service Unavailable";
        }
        inbox.accepted.push(message);
        "200 OK"
    }
}
