//! Control planes of real peer processes on loopback.

mod peer;

use std::net::{TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};

pub use self::peer::Peer;
use crate::wait::until;

/// How long a peer may take to start or to catch up on a busy machine.
pub const STARTING: Duration = Duration::from_secs(60);
/// The loopback address in a form that a peer takes for any other address, so that its API uses TLS.
pub const NOT_LOOPBACK: &str = "[::ffff:127.0.0.1]";

/// The setting for the time between heartbeats. The peers of tests are not optimised, and need more time than by default.
pub fn heartbeat() -> (&'static str, &'static str) {
    if crate::is_benchmark() {
        ("RSCALER_SERVER_ELECTION_TIMEOUT", "200ms")
    } else {
        ("RSCALER_SERVER_HEARTBEAT", "100ms")
    }
}

/// The peers of a control plane.
pub struct Plane {
    // Declared before `dir`, which contains their logs, so that they are dropped first.
    pub peers: Vec<Peer>,
    dir: tempfile::TempDir,
    pub token: String,
    /// Environment variables for peers that are started.
    pub environment: Vec<(String, String)>,
    http: reqwest::Client,
}

impl Plane {
    /// Starts a control plane of `count` peers and waits until all are voters.
    pub async fn start(count: usize) -> Plane {
        Plane::start_with(count, &[]).await
    }

    /// The same with additional environment variables for the peers.
    pub async fn start_with(count: usize, environment: &[(&str, &str)]) -> Plane {
        let mut plane = Plane::empty();
        plane.environment =
            environment.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let mut first = plane.new_peer();
        first.spawn(&["--bootstrap"]);
        plane.peers.push(first);
        plane.ready(0).await;
        plane.token = plane.peers[0].admin_token().unwrap();
        for _ in 1..count {
            plane.join().await;
        }
        plane.voters(count).await;
        plane
    }

    fn empty() -> Plane {
        let dir = tempfile::tempdir().unwrap();
        let http = http_client().timeout(Duration::from_secs(20)).build().unwrap();
        Plane { dir, peers: Vec::new(), token: String::new(), environment: Vec::new(), http }
    }

    fn new_peer(&self) -> Peer {
        let mut peer = Peer::new(self.dir.path(), self.peers.len(), free_address(), free_address());
        let (setting, value) = heartbeat();
        peer.environment.push((setting.to_string(), value.to_string()));
        peer.environment.extend_from_slice(&self.environment);
        peer
    }

    /// Starts another peer with a new join token and waits until it is ready. Returns its index in `peers`.
    pub async fn join(&mut self) -> usize {
        let token = self.cli_json(&["peers", "token"])["token"].as_str().unwrap().to_string();
        let place = self.join_with(&token);
        self.ready(place).await;
        place
    }

    /// Starts another peer with this join token. Returns its index in `peers`.
    pub fn join_with(&mut self, token: &str) -> usize {
        let mut peer = self.new_peer();
        let through = self.peers.iter().find(|p| p.is_running()).unwrap().peer_addr.clone();
        peer.spawn(&["--join", &through, "--join-token", token]);
        self.peers.push(peer);
        self.peers.len() - 1
    }

    /// Starts a control plane of one peer, `p1`. `fill` creates its data directory at the given path.
    pub async fn of_directory(fill: impl FnOnce(&Path)) -> Plane {
        let mut plane = Plane::stopped(1, fill);
        plane.peers[0].restart();
        plane.ready(0).await;
        plane
    }

    /// A control plane whose peers have not been started. `fill` creates their data directories, `p1` and so on.
    pub fn stopped(count: usize, fill: impl FnOnce(&Path)) -> Plane {
        let mut plane = Plane::unstarted(count);
        fill(plane.dir.path());
        plane.token = plane.peers[0].admin_token().unwrap();
        plane
    }

    /// Peers without data that have not been started.
    pub fn unstarted(count: usize) -> Plane {
        let mut plane = Plane::empty();
        for _ in 0..count {
            plane.peers.push(plane.new_peer());
        }
        plane
    }

    /// Starts a control plane of one peer from a backup of another one, and resumes it. Its tokens stay valid.
    pub async fn restore(from: &Plane, file: &Path) -> Plane {
        let plane = Plane::restore_paused(from, file).await;
        plane.cli_ok(&["resume"]);
        plane
    }

    /// The same, but the control plane stays paused.
    pub async fn restore_paused(from: &Plane, file: &Path) -> Plane {
        let mut plane = Plane::empty();
        plane.token.clone_from(&from.token);
        let mut peer = plane.new_peer();
        let keyring = from.peers[0].data.join("keyring");
        let restored = Command::new(binary())
            .arg("restore")
            .arg(file)
            .arg("--data-dir")
            .arg(&peer.data)
            .arg("--keyring")
            .arg(keyring)
            .args(["--api", &peer.api, "--peer", &peer.peer_addr, "--name", &peer.name])
            .output()
            .unwrap();
        assert!(restored.status.success(), "{}", String::from_utf8_lossy(&restored.stderr));
        peer.spawn(&[]);
        plane.peers.push(peer);
        plane.ready(0).await;
        plane
    }

    /// Creates and uses another admin token. The one on the first peer's disk is deleted if that peer is removed.
    pub async fn use_own_token(&mut self) {
        let made = self.post("tokens", json!({"name": "own", "role": "admin"})).await.unwrap();
        self.token = made["token"].as_str().unwrap().to_string();
    }

    /// Waits until a peer reports that it is ready.
    pub async fn ready(&mut self, place: usize) {
        self.peers[place].ready(&self.http, STARTING).await.unwrap();
    }

    /// The process ids of the peers that run.
    pub fn pids(&self) -> Vec<u32> {
        self.peers.iter().filter_map(Peer::pid).collect()
    }

    /// Waits until there are `count` voters.
    pub async fn voters(&self, count: usize) {
        until("all peers to vote", STARTING, || async {
            let peers = self.get("peers").await.map_err(|(_, body)| body)?;
            let items = peers["items"].as_array().cloned().unwrap_or_default();
            let voting = items.iter().filter(|p| p["role"] == "leader" || p["role"] == "voter").count();
            if voting == count { Ok(()) } else { Err(peers) }
        })
        .await;
    }

    /// The index of the leader in `peers`, according to the first running peer.
    pub async fn leader(&self) -> usize {
        until("a leader", STARTING, || async {
            let peers = self.get("peers").await.map_err(|(_, body)| body)?;
            let leader = peers["items"].as_array().and_then(|items| {
                items.iter().find(|p| p["role"] == "leader" && p["alive"] != json!(false)).cloned()
            });
            let name = leader.as_ref().and_then(|p| p["name"].as_str()).map(str::to_string);
            let place =
                name.and_then(|name| self.peers.iter().position(|p| p.name == name && p.is_running()));
            place.ok_or(peers)
        })
        .await
    }

    /// The id of the peer at this index.
    pub async fn id(&self, place: usize) -> u64 {
        self.peers[place].id_in(&self.get("peers").await.unwrap()).unwrap()
    }

    /// Sends a GET request to the first running peer.
    pub async fn get(&self, path: &str) -> Result<Value, (u16, Value)> {
        self.send(Method::GET, path, None).await
    }

    /// Sends a POST request to the first running peer.
    pub async fn post(&self, path: &str, body: Value) -> Result<Value, (u16, Value)> {
        self.send(Method::POST, path, Some(body)).await
    }

    /// Sends a request to the first running peer.
    pub async fn send(&self, method: Method, path: &str, body: Option<Value>) -> Result<Value, (u16, Value)> {
        let place = self.peers.iter().position(Peer::is_running).expect("a peer runs");
        self.ask(place, method, path, body).await
    }

    /// Sends a request to one peer. An error contains the status, or 0 if there was no answer.
    pub async fn ask(
        &self,
        place: usize,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<Value, (u16, Value)> {
        let url = format!("http://{}/api/v1/{path}", self.peers[place].api);
        let mut request = self.http.request(method, url).bearer_auth(&self.token);
        if let Some(body) = body {
            request = request.json(&body);
        }
        let answer = request.send().await.map_err(|error| (0, json!(format!("{error:?}"))))?;
        let status = answer.status();
        let text = answer.text().await.unwrap_or_default();
        let value = serde_json::from_str(&text).unwrap_or(Value::String(text));
        if status.is_success() { Ok(value) } else { Err((status.as_u16(), value)) }
    }

    /// Runs the CLI with the addresses of the running peers.
    pub fn cli(&self, arguments: &[&str]) -> Output {
        self.cli_command(arguments).output().unwrap()
    }

    /// The command that [`Plane::cli`] runs, for tests that change it first.
    pub fn cli_command(&self, arguments: &[&str]) -> Command {
        let running: Vec<String> =
            self.peers.iter().filter(|p| p.is_running()).map(|p| format!("http://{}", p.api)).collect();
        let mut command = Command::new(binary());
        command
            .args(arguments)
            .env("RSCALER_API", running.join(","))
            .env("RSCALER_TOKEN", &self.token)
            .env("NO_COLOR", "1")
            .env("HOME", self.dir.path())
            .stdin(Stdio::null());
        command
    }

    /// Runs the CLI, which must succeed, and returns its standard output.
    pub fn cli_ok(&self, arguments: &[&str]) -> String {
        let output = self.cli(arguments);
        assert!(
            output.status.success(),
            "rscaler {arguments:?}: {:?}\n{}{}",
            output.status,
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Runs the CLI with `-o json`.
    pub fn cli_json(&self, arguments: &[&str]) -> Value {
        let mut all = arguments.to_vec();
        all.extend(["-o", "json"]);
        let printed = self.cli_ok(&all);
        serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{error}: {printed}"))
    }

    /// Applies these YAML documents.
    pub fn apply(&self, yaml: &str) -> String {
        let file = self.dir.path().join("apply.yaml");
        std::fs::write(&file, yaml).unwrap();
        self.cli_ok(&["apply", "-f", file.to_str().unwrap()])
    }

    /// The path of a file next to the peers' directories.
    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }
}

/// A builder of HTTP clients, with the cryptography that they need.
pub fn http_client() -> reqwest::ClientBuilder {
    // This fails if it is installed already.
    let _ = rustls::crypto::ring::default_provider().install_default();
    // A peer closes a connection after 15 idle seconds. A test that is blocked by a command would notice that too late.
    reqwest::Client::builder().pool_idle_timeout(Duration::from_secs(5))
}

/// The path of the program under test. `RSCALER_BIN` names another build, to compare the two.
pub fn binary() -> &'static Path {
    static PATH: LazyLock<PathBuf> = LazyLock::new(|| {
        let other = ["RSCALER_BIN", "OTHER_RSCALER"].into_iter().find_map(std::env::var_os);
        // Cargo puts tests and benchmarks into `deps`, beside the program.
        other.map_or_else(
            || std::env::current_exe().unwrap().ancestors().nth(2).unwrap().join("rscaler"),
            PathBuf::from,
        )
    });
    &PATH
}

/// A loopback address that is free and stays free, because its port is below those that the system assigns.
pub fn free_address() -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    loop {
        let port = 10_000 + (std::process::id() * 61 + NEXT.fetch_add(1, Ordering::Relaxed)) % 20_000;
        let port = u16::try_from(port).unwrap();
        // The port is unused until its server starts, and again while that restarts. This keeps other tests from taking it.
        let Ok(claim) = UdpSocket::bind(("127.0.0.254", port)) else { continue };
        if let Ok(listener) = TcpListener::bind(("127.0.0.1", port)) {
            std::mem::forget(claim);
            return listener.local_addr().unwrap().to_string();
        }
    }
}
