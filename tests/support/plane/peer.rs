//! A real peer process. It logs with its default filter, unless the test is run with `RSCALER_SERVER_LOG`.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::binary;
use crate::wait::{poll, remote};

/// A peer process. It is killed when this is dropped.
pub struct Peer {
    pub name: String,
    pub data: PathBuf,
    pub api: String,
    pub peer_addr: String,
    pub environment: Vec<(String, String)>,
    /// A command such as `ip netns exec NAME`, to which the peer's command line is appended.
    pub wrapper: Vec<String>,
    process: Option<Child>,
}

impl Peer {
    /// The peer with this index in its control plane, not yet started. Its data and its log are in `dir`.
    pub fn new(dir: &Path, place: usize, api: String, peer_addr: String) -> Peer {
        let name = format!("p{}", place + 1);
        let data = dir.join(&name);
        Peer { name, data, api, peer_addr, environment: Vec::new(), wrapper: Vec::new(), process: None }
    }

    /// Starts the process with these additional arguments.
    pub fn spawn(&mut self, more: &[&str]) {
        assert!(self.process.is_none());
        fs::create_dir_all(&self.data).unwrap();
        let mut words = self.wrapper.iter().map(Path::new).chain([binary()]);
        let child = Command::new(words.next().unwrap())
            .args(words)
            .args(["server", "--data-dir"])
            .arg(&self.data)
            .args(["--api", &self.api, "--peer", &self.peer_addr, "--name", &self.name])
            .args(more)
            .envs(self.environment.iter().cloned())
            .stdin(Stdio::null())
            .stdout(self.open_log())
            .stderr(self.open_log())
            .spawn()
            .unwrap();
        self.process = Some(child);
    }

    /// Starts the peer again with its existing data.
    pub fn restart(&mut self) {
        self.spawn(&[]);
    }

    /// The URL for clients. A peer uses TLS except on loopback.
    pub fn url(&self) -> String {
        let scheme = if self.api.starts_with("127.") { "http" } else { "https" };
        format!("{scheme}://{}", self.api)
    }

    /// Waits until the peer reports that it is ready. An error contains its last answer, or how it ended.
    pub async fn ready(&mut self, http: &reqwest::Client, timeout: Duration) -> Result<(), String> {
        let url = &format!("{}/readyz", self.url());
        let waited = poll(timeout, remote(), || {
            let has_ended = self.exit_status().is_some();
            async move {
                if has_ended {
                    return Ok(());
                }
                let answer = http.get(url).send().await.map_err(|error| format!("{error:?}"))?;
                let is_ready = answer.status().is_success();
                if is_ready { Ok(()) } else { Err(answer.text().await.unwrap_or_default()) }
            }
        })
        .await;
        if let Some(status) = self.reap() {
            return Err(format!("{} ended by itself: {status}", self.name));
        }
        waited.map_err(|last| format!("{} was not ready within {timeout:?}: {last}", self.name))
    }

    /// The token that the first peer writes into its directory.
    pub fn admin_token(&self) -> Option<String> {
        let text = fs::read_to_string(self.data.join("admin.token")).ok()?;
        Some(text.trim().to_string())
    }

    /// This peer's item in an answer to `GET peers`.
    pub fn item_in<'a>(&self, peers: &'a Value) -> Option<&'a Value> {
        peers["items"].as_array()?.iter().find(|peer| peer["name"] == self.name)
    }

    /// This peer's id, according to an answer to `GET peers`.
    pub fn id_in(&self, peers: &Value) -> Option<u64> {
        let id = &self.item_in(peers)?["id"];
        id.as_u64().or_else(|| id.as_str()?.parse().ok())
    }

    /// Kills the process, like a crash.
    pub fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill().unwrap();
            process.wait().unwrap();
        }
    }

    /// Asks the process to stop, and returns its exit code.
    pub fn stop(&mut self) -> Option<i32> {
        let mut process = self.process.take()?;
        kill_process(Pid::from_child(&process), Signal::TERM).unwrap();
        process.wait().unwrap().code()
    }

    /// Sends a signal to the process.
    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(self.process.as_ref().expect("it runs")), signal).unwrap();
    }

    /// The process id, if the peer runs.
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Child::id)
    }

    /// Whether the process should be running, according to what the test has done.
    pub fn is_running(&self) -> bool {
        self.process.is_some()
    }

    /// The exit code, if the process has ended by itself.
    pub fn exit_code(&mut self) -> Option<i32> {
        self.exit_status()?.code()
    }

    /// How the process ended, if it ended by itself. It then no longer counts as running.
    pub fn reap(&mut self) -> Option<ExitStatus> {
        let status = self.exit_status()?;
        self.process = None;
        Some(status)
    }

    fn exit_status(&mut self) -> Option<ExitStatus> {
        self.process.as_mut()?.try_wait().unwrap()
    }

    fn open_log(&self) -> File {
        File::options().create(true).append(true).open(self.data.with_extension("log")).unwrap()
    }

    /// Adds a line to the peer's log.
    pub fn note(&self, line: &str) {
        writeln!(self.open_log(), "{line}").unwrap();
    }

    /// The end of the peer's log.
    pub fn log(&self) -> String {
        self.log_end(60)
    }

    /// The last `count` lines of the peer's log.
    pub fn log_end(&self, count: usize) -> String {
        let text = self.whole_log();
        let lines: Vec<&str> = text.lines().collect();
        lines[lines.len().saturating_sub(count)..].join("\n")
    }

    pub fn whole_log(&self) -> String {
        fs::read_to_string(self.data.with_extension("log")).unwrap_or_default()
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            eprintln!("---- {}\n{}", self.name, self.log());
        }
    }
}
