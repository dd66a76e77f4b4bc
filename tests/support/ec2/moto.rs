//! A real moto server: the APIs of EC2, its load balancers and S3, with instances and buckets that exist only in its memory.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;

/// The region of all that tests create.
const REGION: &str = "eu-west-1";

/// A running server. It is killed when this is dropped.
pub struct Moto {
    process: Child,
    port: u16,
}

impl Drop for Moto {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// The Python for which `scripts/tools.sh` installs moto.
pub fn moto_python() -> PathBuf {
    let requirements = include_str!("requirements.txt");
    let version = requirements.lines().find_map(|line| line.strip_prefix("moto==")).unwrap();
    crate::tools::cache().join(format!("moto-{version}/bin/python"))
}

impl Moto {
    /// Starts a server and waits until it listens.
    pub fn start() -> Moto {
        let python = moto_python();
        assert!(python.exists(), "{} is missing: `scripts/test tools` installs it", python.display());
        let process = Command::new(python)
            .args(["-m", "moto.server", "-H", "127.0.0.1", "-p", "0"])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut moto = Moto { process, port: 0 };
        let mut lines = BufReader::new(moto.process.stderr.take().unwrap()).lines();
        let mut stderr_lines = Vec::new();
        while moto.port == 0 {
            let line =
                lines.next().unwrap_or_else(|| panic!("moto did not start: {stderr_lines:#?}")).unwrap();
            if let Some((_, port)) = line.split_once("Running on http://127.0.0.1:") {
                moto.port = port.trim().parse().unwrap();
            }
            stderr_lines.push(line);
        }
        // It logs every request.
        std::thread::spawn(move || lines.for_each(drop));
        moto
    }

    /// Sends a request, and returns the whole answer.
    pub(super) async fn send(&self, request: Request<Full<Bytes>>) -> (StatusCode, Bytes) {
        let stream = TcpStream::connect(("127.0.0.1", self.port)).await.unwrap();
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.unwrap();
        tokio::spawn(connection);
        let answer = sender.send_request(request).await.unwrap();
        (answer.status(), answer.into_body().collect().await.unwrap().to_bytes())
    }

    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Sends a request without a body to S3, and returns the answer. Panics if it fails.
    pub async fn s3(&self, method: &str, path: &str) -> Bytes {
        let scope = "Credential=test/20260101/us-east-1/s3/aws4_request";
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(HOST, "127.0.0.1")
            .header(AUTHORIZATION, format!("AWS4-HMAC-SHA256 {scope}, SignedHeaders=host, Signature=0"));
        let (status, answer) = self.send(request.body(Full::default()).unwrap()).await;
        assert!(status.is_success(), "{method} {path}: {answer:?}");
        answer
    }

    /// Calls an action of a service, and returns the XML of the answer. Panics if it fails.
    pub(super) async fn call(&self, service: &str, parameters: &[(&str, &str)]) -> String {
        let mut form = reqwest::Url::parse("http://moto/").unwrap();
        form.query_pairs_mut().extend_pairs(parameters);
        let scope = format!("Credential=test/20260101/{REGION}/{service}/aws4_request");
        let request = Request::post("/")
            .header(HOST, "127.0.0.1")
            .header(AUTHORIZATION, format!("AWS4-HMAC-SHA256 {scope}, SignedHeaders=host, Signature=0"))
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(Full::from(form.query().unwrap().to_string()))
            .unwrap();
        let (status, answer) = self.send(request).await;
        let answer = String::from_utf8(answer.to_vec()).unwrap();
        assert!(status.is_success(), "{parameters:?}: {answer}");
        answer
    }
}

/// The texts of all elements with this name.
pub fn values(xml: &str, element: &str) -> Vec<String> {
    let open = format!("<{element}>");
    let close = format!("</{element}>");
    let texts = xml.split(&open).skip(1).filter_map(|after| after.split_once(&close));
    texts.map(|(text, _)| text.to_string()).collect()
}
