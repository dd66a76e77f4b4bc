//! Stands in for the EC2 API and the receivers of messages that a recorded release talked to.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use serde::Deserialize;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

#[derive(Clone, Deserialize)]
pub(super) struct Services {
    address: String,
    /// What EC2 last answered, by the body of the request.
    ec2_answers: BTreeMap<String, String>,
    /// Samples that end the recorded alerts.
    recovery: Value,
    /// For each request that must come, the texts that it contains.
    expected_requests: Vec<Vec<String>>,
    #[serde(skip)]
    requests: Arc<Mutex<Vec<String>>>,
}

impl Services {
    /// Answers until the test ends.
    pub(super) async fn listen(&self) {
        let listener = TcpListener::bind(&self.address).await.unwrap();
        let services = Arc::new(self.clone());
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(Arc::clone(&services).answer(stream));
            }
        });
    }

    /// Checks what no answer of the API shows: peers know the load balancers of draining machines, and the
    /// receivers of firing alerts. This ends the alerts.
    pub(super) async fn are_called_by(&self, plane: &Plane) {
        self.requests.lock().unwrap().clear();
        for texts in &self.expected_requests {
            until(&format!("a request with {texts:?}"), STARTING, || async {
                let pushed = plane.post("samples", self.recovery.clone()).await;
                let requests = self.requests.lock().unwrap().clone();
                let has_come = requests.iter().any(|request| texts.iter().all(|text| request.contains(text)));
                if has_come { Ok(()) } else { Err((pushed, requests)) }
            })
            .await;
        }
    }

    async fn answer(self: Arc<Self>, stream: TcpStream) -> std::io::Result<()> {
        let mut stream = BufReader::new(stream);
        let mut head = String::new();
        while stream.read_line(&mut head).await? > "\r\n".len() {}
        let head = head.to_lowercase();
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        stream.read_exact(&mut body).await?;
        let body = String::from_utf8_lossy(&body);
        let request_line = head.lines().next().unwrap_or_default();
        self.requests.lock().unwrap().push(format!("{request_line} {body}"));
        let (status, text) = match self.ec2_answers.get(&*body) {
            Some(xml) => ("200 OK", xml.as_str()),
            None if request_line.starts_with("post /hooks/") => ("200 OK", ""),
            None => ("503 Service Unavailable", ""),
        };
        let length = text.len();
        let response =
            format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{text}");
        stream.write_all(response.as_bytes()).await
    }
}
