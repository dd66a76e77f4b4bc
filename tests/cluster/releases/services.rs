//! Stands in for the EC2 API, the inventories and the receivers of messages that a recorded release talked to.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use serde::Deserialize;
use serde_json::{Map, Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::answers::lost_at;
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
    /// The paths of the API that are posted to, so that peers make some of these requests.
    #[serde(default)]
    prompts: Vec<String>,
    /// The same texts for the messages that the release could not deliver. They may come at any time after the start.
    #[serde(default)]
    resent_messages: Vec<Vec<String>>,
    /// By path, the inventories that list a dropped host again.
    #[serde(default)]
    inventories: BTreeMap<String, String>,
    /// What the API must answer once the peers have read these inventories.
    #[serde(default)]
    answers_after_listing: Map<String, Value>,
    #[serde(skip)]
    serves_inventories: Arc<AtomicBool>,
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

    /// Checks what no answer of the API shows: peers know the load balancers of draining machines and cordoned hosts, the
    /// receivers of firing alerts, the unsent messages, and the state of dropped hosts. This ends the alerts.
    pub(super) async fn are_called_by(&self, plane: &Plane) {
        let earlier_requests = self.requests.lock().unwrap().len();
        self.serves_inventories.store(true, Ordering::Relaxed);
        for path in &self.prompts {
            plane.post(path, json!({})).await.unwrap();
        }
        for texts in &self.expected_requests {
            until(&format!("a request with {texts:?}"), STARTING, || async {
                let pushed = plane.post("samples", self.recovery.clone()).await;
                self.find_request(earlier_requests, texts).map_err(|requests| (pushed, requests))
            })
            .await;
        }
        for texts in &self.resent_messages {
            until(&format!("a message with {texts:?}"), STARTING, || async { self.find_request(0, texts) })
                .await;
        }
        for (path, answer) in &self.answers_after_listing {
            until("a dropped host to get its state back", STARTING, || async {
                let lost = lost_at(plane, 0, path, answer).await;
                if lost.is_empty() { Ok(()) } else { Err(lost) }
            })
            .await;
        }
    }

    /// Looks for a request with all these texts, after the first `skipped` ones. The error has the requests that were searched.
    fn find_request(&self, skipped: usize, texts: &[String]) -> Result<(), Vec<String>> {
        let requests = &self.requests.lock().unwrap()[skipped..];
        let has_come = requests.iter().any(|request| texts.iter().all(|text| request.contains(text)));
        if has_come { Ok(()) } else { Err(requests.to_vec()) }
    }

    fn inventory(&self, request_line: &str) -> Option<&String> {
        if !self.serves_inventories.load(Ordering::Relaxed) {
            return None;
        }
        self.inventories.get(request_line.split(' ').nth(1)?)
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
        let (status, text) = match self.ec2_answers.get(&*body).or_else(|| self.inventory(request_line)) {
            Some(text) => ("200 OK", text.as_str()),
            None if request_line.starts_with("post /hooks/") => ("200 OK", ""),
            None => ("503 Service Unavailable", ""),
        };
        let length = text.len();
        let response =
            format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{text}");
        stream.write_all(response.as_bytes()).await
    }
}
