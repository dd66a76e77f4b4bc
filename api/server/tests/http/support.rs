//! A server with a control plane of one peer, and helpers to send requests to it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use reqwest::{Method, Response};
use rscaler_client::{Client, Trust};
use rscaler_command::{Change, Command, Expect};
use rscaler_handle::Handle;
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::{Actor, Fingerprint, Name, PeerRole, Role, Sealed, Spec, Timestamp, Token};
use rscaler_server::Context;
use rscaler_server::context::{Backup, CopyStream, Hooks, Limits};
use rscaler_server::node_access::{Duplex, NodeAccess, NodeSession, NotConnected, TerminalInput, Visitor};
use rscaler_server::server::Server;
use rscaler_types::{TerminalEnd, TerminalSize};
use serde_json::Value;
use tokio::io::AsyncWriteExt;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

pub(crate) const ADMIN: &str = "rsc_admin";
pub(crate) const OPERATOR: &str = "rsc_operator";
pub(crate) const VIEWER: &str = "rsc_viewer";
/// The time limit for everything that tests wait for.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);

/// A backup with known content.
struct KnownBackup;

#[async_trait::async_trait]
impl Backup for KnownBackup {
    async fn begin(&self) -> Result<CopyStream, String> {
        let pieces = ["a copy ", "in two pieces"].map(|piece| Ok(Bytes::from(piece)));
        Ok(Box::pin(futures::stream::iter(pieces)))
    }
}

/// Nodes that return what they receive. `web02` can't be reached.
struct EchoingNodes;

#[async_trait::async_trait]
impl NodeAccess for EchoingNodes {
    async fn connect(&self, visitor: Visitor) -> Result<Box<dyn NodeSession>, NotConnected> {
        match visitor.node.as_str() {
            "web02" => Err(NotConnected::Here("web02 is down".to_string())),
            _ => Ok(Box::new(EchoingNodes)),
        }
    }
}

#[async_trait::async_trait]
impl NodeSession for EchoingNodes {
    async fn serve_ssh(self: Box<Self>, stream: Box<dyn Duplex>, stop: BoxFuture<'static, String>) {
        let (mut input, mut output) = tokio::io::split(stream);
        let why = tokio::select! {
            why = stop => why,
            _ = tokio::io::copy(&mut input, &mut output) => "the client left".to_string(),
        };
        let _ = output.write_all(why.as_bytes()).await;
        let _ = output.shutdown().await;
    }

    async fn run_terminal(
        self: Box<Self>,
        size: TerminalSize,
        mut input: mpsc::Receiver<TerminalInput>,
        output: mpsc::Sender<Bytes>,
    ) -> TerminalEnd {
        let mut echo = Bytes::from(format!("{}x{}", size.columns, size.rows));
        loop {
            output.send(echo).await.unwrap();
            echo = match input.recv().await.unwrap() {
                TerminalInput::Bytes(bytes) if bytes == "exit" => return TerminalEnd::ExitCode(7),
                TerminalInput::Bytes(bytes) => bytes,
                TerminalInput::Resize(size) => Bytes::from(format!("{}x{}", size.columns, size.rows)),
            };
        }
    }
}

pub(crate) fn hooks() -> Hooks {
    Hooks { backup: Arc::new(KnownBackup), readiness: Vec::new(), nodes: Arc::new(EchoingNodes) }
}

pub(crate) struct Fixture {
    pub(crate) handle: Handle,
    pub(crate) address: SocketAddr,
    pub(crate) shutdown: CancellationToken,
    pub(crate) server: JoinHandle<()>,
    http: reqwest::Client,
}

pub(crate) fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

pub(crate) async fn start() -> Fixture {
    start_with(Limits::default()).await
}

pub(crate) async fn start_with(limits: Limits) -> Fixture {
    let handle = InMemoryEngine::start().await;
    serve(handle, limits).await
}

/// Starts a server, with one token for each role.
pub(crate) async fn serve(handle: Handle, limits: Limits) -> Fixture {
    serve_with(handle, limits, hooks()).await
}

pub(crate) async fn serve_with(handle: Handle, limits: Limits, hooks: Hooks) -> Fixture {
    let tokens = [(ADMIN, Role::Admin), (OPERATOR, Role::Operator), (VIEWER, Role::Viewer)];
    let changes = tokens.map(|(text, role)| Change::Put {
        name: name(&text.replace("rsc_", "")),
        spec: Spec::Token(Box::new(Token::new(role, handle.keyring().token_hash(text), None))),
        labels: Default::default(),
        description: String::new(),
        expect: Expect::Any,
    });
    handle.submit(Actor::System, Command::Configure(changes.to_vec())).await.unwrap();
    // Set the clock, as a leader does regularly.
    let wall = Timestamp(jiff::Timestamp::now().as_millisecond());
    let tick = Command::Tick { term: 1, first: false, delta_ms: 0, wall };
    handle.submit(Actor::System, tick).await.unwrap();
    let context = Context::new(handle.clone(), hooks, limits);
    let server = Server::bind("127.0.0.1:0".parse().unwrap(), None, context).await.unwrap();
    let address = server.address().unwrap();
    let shutdown = CancellationToken::new();
    let server = tokio::spawn(server.run(shutdown.clone()));
    Fixture { handle, address, shutdown, server, http: http() }
}

/// An HTTP client for tests that check statuses and headers.
pub(crate) fn http() -> reqwest::Client {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let tls = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(rustls::RootCertStore::empty())
        .with_no_client_auth();
    reqwest::Client::builder().tls_backend_preconfigured(tls).no_proxy().timeout(TIMEOUT).build().unwrap()
}

/// A complete response.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) headers: reqwest::header::HeaderMap,
    pub(crate) body: Vec<u8>,
}

impl Answer {
    pub(crate) async fn read(response: Response) -> Answer {
        let status = response.status().as_u16();
        let headers = response.headers().clone();
        Answer { status, headers, body: response.bytes().await.unwrap().to_vec() }
    }

    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|_| panic!("not JSON: {}", self.text()))
    }

    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(|value| value.to_str().unwrap())
    }

    /// A field of each item of a list.
    pub(crate) fn each(&self, field: &str) -> Vec<Value> {
        self.fields("items", field)
    }

    /// Where the mistakes of an error response are.
    pub(crate) fn pointers(&self) -> Vec<Value> {
        self.fields("errors", "pointer")
    }

    fn fields(&self, list: &str, field: &str) -> Vec<Value> {
        let body = self.json();
        body[list]
            .as_array()
            .unwrap_or_else(|| panic!("{body}"))
            .iter()
            .map(|item| item[field].clone())
            .collect()
    }

    /// The `code` of an error response.
    pub(crate) fn code(&self) -> String {
        self.json()["code"].as_str().unwrap_or("").to_string()
    }
}

impl Fixture {
    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Adds a second peer. It does not vote, and there is no process for it.
    pub(crate) async fn admit_learner(&self) {
        let proof = Sealed { key_id: 1, wrapped_key: Vec::new(), ciphertext: Vec::new() };
        let join = Command::CreateJoinToken { hash: [2; 32], ttl_ms: 60_000, role: PeerRole::Learner, proof };
        let admit = Command::AdmitPeer {
            token: Some([2; 32]),
            name: "learner".to_string(),
            peer_addr: "127.0.0.2:1".to_string(),
            api_url: "http://127.0.0.2:2".to_string(),
            key: Fingerprint([2; 32]),
            feature_level: FEATURE_LEVEL,
        };
        for command in [join, admit] {
            self.handle.submit(Actor::System, command).await.unwrap();
        }
    }

    pub(crate) fn client(&self, token: &str) -> Client {
        Client::builder().endpoint(self.url()).token(token).trust(Trust::Insecure).build().unwrap()
    }

    pub(crate) fn request(&self, method: Method, path: &str, token: &str) -> reqwest::RequestBuilder {
        self.http.request(method, format!("{}{path}", self.url())).bearer_auth(token)
    }

    pub(crate) async fn get(&self, path: &str) -> Answer {
        Answer::read(self.request(Method::GET, path, ADMIN).send().await.unwrap()).await
    }

    pub(crate) async fn send(&self, method: Method, path: &str, body: Value) -> Answer {
        Answer::read(self.request(method, path, ADMIN).json(&body).send().await.unwrap()).await
    }

    pub(crate) async fn post(&self, path: &str, body: Value) -> Answer {
        self.send(Method::POST, path, body).await
    }

    pub(crate) async fn put(&self, path: &str, body: Value) -> Answer {
        self.send(Method::PUT, path, body).await
    }

    /// Sends a request with this token. `null` stands for no body.
    pub(crate) async fn send_as(&self, token: &str, method: Method, path: &str, body: Value) -> Answer {
        let request = self.request(method, &format!("/api/v1/{path}"), token);
        let request = if body.is_null() { request } else { request.json(&body) };
        Answer::read(request.send().await.unwrap()).await
    }

    /// Creates a token with the rights that these fields give, and returns its text.
    pub(crate) async fn token(&self, name: &str, rights: Value) -> String {
        let made = self.put(&format!("/api/v1/tokens/{name}"), rights).await;
        made.json()["token"].as_str().unwrap_or_else(|| panic!("{}", made.text())).to_string()
    }

    /// Creates a cluster with two nodes, profiles, counters, actions and a trigger.
    pub(crate) async fn seed(&self) {
        self.apply(SEED).await;
    }

    pub(crate) async fn apply(&self, documents: &str) {
        let answer = self
            .request(Method::POST, "/api/v1/apply", ADMIN)
            .header("content-type", "application/yaml")
            .body(documents.to_string())
            .send()
            .await
            .unwrap();
        let answer = Answer::read(answer).await;
        assert_eq!(answer.status, 200, "{}", answer.text());
    }

    /// Stops the server and waits until it has ended.
    pub(crate) async fn stop(self) {
        self.shutdown.cancel();
        tokio::time::timeout(TIMEOUT, self.server).await.expect("the server ends").unwrap();
    }
}

pub(crate) const SEED: &str = r#"
{kind: secret, name: ops-key, value: "not a key"}
---
{kind: file, name: load.sh, content: "cut -d' ' -f1 /proc/loadavg\n"}
---
{kind: ssh-profile, name: ops, user: ops, key: {secret: ops-key}, host_key: accept-new}
---
{kind: cluster, name: web, labels: {app: shop}}
---
{kind: node, name: web01, cluster: web, hostname: 10.0.0.11, ssh_profile: ops, labels: {app: shop}}
---
{kind: node, name: web02, cluster: web, hostname: 10.0.0.12, ssh_profile: ops, jvms: [tomcat], labels: {app: shop, old: "yes"}}
---
{kind: counter, name: load1, type: ssh, script: {file: load.sh}, interval: 10s, unit: load, clusters: [web]}
---
{kind: jvm-profile, name: tomcat, port: 9010, user: monitor, password: {secret: ops-key}}
---
{kind: counter, name: used, type: jmx, mbean: "java.lang:type=Memory", attribute: HeapMemoryUsage, key: used, clusters: [web]}
---
{kind: action, name: trim, type: jmx-invoke, jvm: tomcat, mbean: "java.lang:type=Memory", operation: gc}
---
{kind: counter, name: queue, type: push, interval: 10s, unit: jobs, clusters: [web]}
---
{kind: action, name: tidy, type: command, script: "echo tidy", strict: false, args: [a, b], env: {MODE: soft}, timeout: 30s, retry: {attempts: 3}}
---
kind: trigger
name: busy
cluster: web
when: [{counter: queue, op: ">", threshold: 4, recover: 3}]
for: 20s
cooldown: 1m
steps: [{action: tidy, target: firing-node}]
---
{kind: job, name: clean, cluster: web, steps: [{action: tidy, target: cluster}]}
---
{kind: schedule, name: nightly, cron: "0 3 1 1 *", enabled: false, missed: once, steps: [{action: tidy, target: {labels: role=db}}]}
---
{kind: maintenance-window, name: upgrade, node: web02, from: "2026-01-01T00:00:00Z", to: "2026-01-01T01:00:00Z", reason: kernel}
---
{kind: dashboard, name: shop, cluster: web, rows: [{panels: [{type: number, queries: [{expr: queue}], texts: {0: idle}}]}]}
---
{kind: backup-plan, name: daily, every: 1d}
---
{kind: remote-store, name: far, url: "http://127.0.0.1:1/write", counters: []}
---
{kind: user, name: ada, role: operator, password: "correct horse"}
---
{kind: group, name: shop, grants: [{role: operator, clusters: [web], terminals: false}]}
---
{kind: identity-provider, name: corp, issuer: "https://login.example.org", client_id: rscaler, client_secret: {secret: ops-key}, groups: {Shop: shop}}
---
{kind: project, name: site, repository: "https://git.example.org/site.git", ref: main, sync: on-request}
---
{kind: ec2-profile, name: ec2, region: eu-west-1, image_id: ami-1, instance_type: t3.small}
---
{kind: machine-profile, name: spare, pool: [10.0.0.21]}
---
{kind: action, name: add, type: deploy-node, ec2_profile: ec2, ssh_profile: ops}
---
{kind: scaling-policy, name: web, cluster: web, min: 0, max: 4, deploy: add}
"#;
