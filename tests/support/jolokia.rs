//! A Jolokia agent whose answers a test chooses.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

/// A server that responds to every request like a Jolokia agent, with `answer`. Returns its port.
pub async fn jolokia(mut answer: impl FnMut() -> serde_json::Value + Send + 'static) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut asked = vec![0; 64 << 10];
            let mut count = 0;
            // The request's body is an array, so it ends with `]`.
            while !asked[..count].ends_with(b"]") {
                count += stream.read(&mut asked[count..]).await.unwrap();
            }
            let body = answer().to_string();
            let head =
                format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n", body.len());
            stream.write_all((head + &body).as_bytes()).await.unwrap();
        }
    });
    port
}
