//! Control planes of real peer processes, each in its own network namespace.

use std::collections::BTreeSet;
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use reqwest::Method;
use rscaler_test_support::plane::Peer as Process;
use rscaler_test_support::wait::{holds_within, poll, until};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::client::{Answer, Front, http, request};
use crate::disk::Disk;
use crate::net::Net;
use crate::shim::Control;

/// How long a peer may take to start or to catch up on a busy machine.
pub(crate) const STARTING: Duration = Duration::from_secs(90);

/// The peers of a control plane.
pub(crate) struct Plane {
    // Declared before `dir`, which contains their data, so that they are dropped first.
    pub(crate) peers: Vec<Peer>,
    pub(crate) net: Net,
    pub(crate) front: Arc<Front>,
    http: reqwest::Client,
    preload: Preload,
    /// The size of each peer's disk, if each has its own.
    disk_mib: Option<u64>,
    /// Which peers were disturbed, and from when to when, in ms since the Unix epoch.
    pub(crate) disturbed: Vec<(usize, i64, i64)>,
    /// Which peers were killed, and when.
    pub(crate) killed: Vec<(usize, i64)>,
    /// The ids and indices of removed peers.
    pub(crate) removed: Vec<(u64, usize)>,
    dir: tempfile::TempDir,
}

/// A peer process, and the means to disturb it.
pub(crate) struct Peer {
    // Declared before `disk`, which can only be unmounted after the process has ended.
    process: Process,
    /// Whether the peer was removed from the control plane.
    pub(crate) is_gone: bool,
    /// Controls the faults of its disk and its clocks.
    pub(crate) control: Option<Control>,
    /// Its disk, if it has its own.
    pub(crate) disk: Option<Disk>,
}

/// The library that peers are started with.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Preload {
    /// None, as in normal operation.
    Nothing,
    /// To control clocks and make disks fail.
    Shim,
    /// Also to simulate power failures.
    Journal,
}

/// A peer that reports to be the leader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Claim {
    pub(crate) term: u64,
    pub(crate) id: u64,
    pub(crate) place: usize,
}

impl Plane {
    /// Starts a control plane and waits until all peers are voters.
    pub(crate) async fn start(count: usize, preload: Preload, disk_mib: Option<u64>) -> Plane {
        let dir = tempfile::Builder::new().prefix("rscaler-torture-").tempdir().unwrap();
        let net = Net::create().unwrap();
        let http = http(Duration::from_secs(3));
        let front = Front::new(String::new());
        let mut plane = Plane {
            peers: Vec::new(),
            net,
            front,
            http,
            preload,
            disk_mib,
            disturbed: Vec::new(),
            killed: Vec::new(),
            removed: Vec::new(),
            dir,
        };
        let first = plane.add();
        plane.peers[first].spawn(&["--bootstrap"]);
        plane.ready(first, STARTING).await.unwrap();
        plane.front = Front::new(plane.peers[first].admin_token().unwrap());
        plane.front.add(plane.peers[first].url());
        // The first token is deleted if the first peer is removed, so create another one.
        plane.front = Front::new(plane.token("tokens", json!({"name": "torture", "role": "admin"})).await);
        plane.front.add(plane.peers[first].url());
        for _ in 1..count {
            plane.join().await.unwrap();
        }
        plane
    }

    /// Creates a token with this request.
    async fn token(&self, path: &str, body: Value) -> String {
        until(path, STARTING, async || {
            let made = self.ask_any(Method::POST, path, Some(&body)).await;
            made.and_then(|made| made["token"].as_str().map(str::to_string)).ok_or("none")
        })
        .await
    }

    fn add(&mut self) -> usize {
        let place = self.net.add_peer().unwrap();
        let address = self.net.address(place);
        let mut process =
            Process::new(self.dir.path(), place, format!("{address}:7700"), format!("{address}:7701"));
        std::fs::create_dir_all(&process.data).unwrap();
        let disk = self.disk_mib.map(|size| Disk::mount(&process.data, size).unwrap());
        let control = (self.preload > Preload::Nothing).then(|| Control::new(&process.data));
        // `env` sets the variables, so that `ip` does not load the shim.
        let namespace = self.net.namespace(place);
        process.wrapper =
            ["ip", "netns", "exec", &namespace, "env", "RUST_BACKTRACE=1"].map(String::from).to_vec();
        if let Some(control) = &control {
            let environment = control.environment(self.preload == Preload::Journal);
            process.wrapper.extend(environment.iter().map(|(name, value)| format!("{name}={value}")));
        }
        self.peers.push(Peer { process, is_gone: false, control, disk });
        place
    }

    /// Starts another peer and waits until it is a voter. Returns its index.
    pub(crate) async fn join(&mut self) -> Result<usize, String> {
        let place = self.add();
        let token = self.token("peers/join-tokens", json!({})).await;
        let through = self.peers.iter().find(|peer| peer.is_running()).unwrap().peer_addr.clone();
        self.peers[place].spawn(&["--join", &through, "--join-token", &token]);
        self.front.add(self.peers[place].url());
        self.ready(place, STARTING).await?;
        until("the new peer to vote", STARTING, async || {
            let peers = self.ask_any(Method::GET, "peers", None).await.ok_or(Value::Null)?;
            let votes = |peer: &Value| peer["role"] == "voter" || peer["role"] == "leader";
            if self.peers[place].item_in(&peers).is_some_and(votes) { Ok(()) } else { Err(peers) }
        })
        .await;
        Ok(place)
    }

    /// Removes a peer, which may be dead, from the control plane.
    pub(crate) async fn remove(&mut self, place: usize) -> Result<(), String> {
        let id = until("the number of a peer", STARTING, async || self.id(place).await.ok_or(())).await;
        self.peers[place].is_gone = true;
        self.removed.push((id, place));
        self.front.leave(place);
        poll(STARTING, 200..=200, async || {
            let mut answers = Vec::new();
            for other in self.places().into_iter().filter(|place| self.peers[*place].is_running()) {
                match self.ask(other, Method::DELETE, &format!("peers/{id}"), None).await {
                    Answer::Done(_) | Answer::Refused(404, _) => return Ok(()),
                    answer => answers.push(answer),
                }
            }
            Err(format!("{} could not be removed: {answers:?}", self.peers[place].name))
        })
        .await?;
        until("a removed peer to be let go", STARTING, async || {
            let peers = self.ask_any(Method::GET, "peers", None).await.ok_or(Value::Null)?;
            let items = peers["items"].as_array().cloned().unwrap_or_default();
            if items.iter().any(|peer| number(&peer["id"]) == Some(id)) { Err(peers) } else { Ok(()) }
        })
        .await;
        self.peers[place].kill();
        Ok(())
    }

    /// The indices of the peers that belong to the control plane.
    pub(crate) fn places(&self) -> Vec<usize> {
        (0..self.peers.len()).filter(|place| !self.peers[*place].is_gone).collect()
    }

    /// Records that a peer is disturbed from now on.
    pub(crate) fn disturb(&mut self, place: usize) {
        self.disturbed.push((place, wall_ms(), i64::MAX));
    }

    /// Kills a peer and records this.
    pub(crate) fn kill(&mut self, place: usize) {
        self.disturb(place);
        self.killed.push((place, wall_ms()));
        self.peers[place].kill();
    }

    /// Records that no peer is disturbed any more.
    pub(crate) fn disturb_no_more(&mut self) {
        let now = wall_ms();
        for (_, _, to) in self.disturbed.iter_mut().filter(|(_, _, to)| *to == i64::MAX) {
            *to = now;
        }
    }

    /// Keeps the directory and returns its path.
    pub(crate) fn keep(&mut self) -> PathBuf {
        self.dir.disable_cleanup(true);
        self.dir.path().to_path_buf()
    }

    /// Waits until a peer reports that it is ready. An error contains its last answer.
    pub(crate) async fn ready(&mut self, place: usize, timeout: Duration) -> Result<(), String> {
        self.peers[place].ready(&self.http, timeout).await
    }

    /// Sends a request to one peer.
    pub(crate) async fn ask(&self, place: usize, method: Method, path: &str, body: Option<&Value>) -> Answer {
        request(&self.http, &self.front, place, method, path, body, &[]).await
    }

    /// Sends a request to the running peers in turn, until it succeeds.
    pub(crate) async fn ask_any(&self, method: Method, path: &str, body: Option<&Value>) -> Option<Value> {
        for place in self.places() {
            if self.peers[place].is_running()
                && let Answer::Done(value) = self.ask(place, method.clone(), path, body).await
            {
                return Some(value);
            }
        }
        None
    }

    /// The peers that report to be the leader, ordered by term.
    pub(crate) async fn claims(&self) -> Vec<Claim> {
        let running = self.places().into_iter().filter(|place| self.peers[*place].is_running());
        let asked = running.map(|place| async move {
            let answer =
                tokio::time::timeout(Duration::from_secs(1), self.ask(place, Method::GET, "peers", None))
                    .await;
            let peers = answer.ok()?.done()?;
            let own = self.peers[place].item_in(&peers)?;
            let claim = Claim { term: own["term"].as_u64()?, id: number(&own["id"])?, place };
            (own["role"] == "leader").then_some(claim)
        });
        let mut claims: Vec<Claim> = futures::future::join_all(asked).await.into_iter().flatten().collect();
        claims.sort();
        claims
    }

    /// The id of a peer.
    pub(crate) async fn id(&self, place: usize) -> Option<u64> {
        self.peers[place].id_in(&self.ask_any(Method::GET, "peers", None).await?)
    }

    /// The index of the leader.
    pub(crate) async fn leader(&self) -> usize {
        until("a leader", STARTING, async || self.claims().await.last().map(|claim| claim.place).ok_or(()))
            .await
    }

    /// The indices of all other peers.
    pub(crate) fn others(&self, place: usize) -> Vec<usize> {
        self.places().into_iter().filter(|other| *other != place).collect()
    }

    /// Starts all peers, ends all network faults, and waits until all peers are ready and have applied the same entries.
    /// Returns an error if that takes too long.
    pub(crate) async fn converge(&mut self, timeout: Duration) -> Result<Duration, String> {
        let began = Instant::now();
        self.net.heal_all();
        for peer in self.peers.iter_mut().filter(|peer| !peer.is_gone) {
            peer.resume();
            peer.ensure_running();
        }
        for place in self.places() {
            self.ready(place, timeout.saturating_sub(began.elapsed())).await?;
        }
        poll(timeout.saturating_sub(began.elapsed()), 100..=100, async || {
            let mut applied = BTreeSet::new();
            let mut reports = Vec::new();
            for place in self.places() {
                let peers = self.ask(place, Method::GET, "peers", None).await.done().unwrap_or_default();
                let name = &self.peers[place].name;
                let own = self.peers[place].item_in(&peers);
                let mine = own.and_then(|own| own["applied"].as_u64()).unwrap_or(0);
                applied.insert(mine);
                reports.push(format!("{name}: {mine}"));
            }
            // The replicated clock adds entries all the time, and the peers are not asked at exactly the same moment.
            let least = applied.first().copied().unwrap_or(0);
            let most = applied.last().copied().unwrap_or(0);
            if least > 0 && most - least < 60 {
                return Ok(began.elapsed());
            }
            Err(format!("peers had not applied the same within {timeout:?}: {}", reports.join(", ")))
        })
        .await
    }

    /// Processes that ended by themselves, and panics. Each is reported once.
    pub(crate) fn accidents(&mut self) -> Vec<String> {
        let mut found = Vec::new();
        for peer in self.peers.iter_mut().filter(|peer| !peer.is_gone) {
            if let Some(end) = peer.reap() {
                found.push(format!("{} ended by itself: {end}\n{}", peer.name, peer.log_end(12)));
            }
        }
        found
    }
}

impl Peer {
    /// Starts the peer with its existing data, unless it runs.
    pub(crate) fn ensure_running(&mut self) {
        if !self.is_running() {
            self.restart();
        }
    }

    fn signal_if_running(&self, signal: Signal) {
        if self.is_running() {
            self.signal(signal);
        }
    }

    /// Freezes the process until [`Peer::resume`].
    pub(crate) fn pause(&self) {
        self.signal_if_running(Signal::STOP);
    }

    /// Continues after [`Peer::pause`].
    pub(crate) fn resume(&self) {
        self.signal_if_running(Signal::CONT);
    }

    /// Asks the process to stop, and returns its exit code. Kills it if that takes a minute.
    pub(crate) async fn stop_or_kill(&mut self) -> Option<i32> {
        self.signal_if_running(Signal::TERM);
        let mut status = None;
        holds_within(Duration::from_secs(60), || {
            status = self.reap();
            !self.is_running()
        })
        .await;
        self.kill();
        status?.code()
    }

    /// Whether the process has ended. If it ended by itself, this is noted in its log.
    pub(crate) fn has_ended(&mut self) -> bool {
        if let Some(end) = self.reap() {
            self.note(&format!("---- it ended: {end}"));
        }
        !self.is_running()
    }

    /// The lines of the log that report a panic.
    pub(crate) fn panics(&self) -> Vec<String> {
        self.whole_log().lines().filter(|line| line.contains("panicked at")).map(str::to_string).collect()
    }
}

impl Deref for Peer {
    type Target = Process;
    fn deref(&self) -> &Process {
        &self.process
    }
}

impl DerefMut for Peer {
    fn deref_mut(&mut self) -> &mut Process {
        &mut self.process
    }
}

/// The current time in ms since the Unix epoch.
pub(crate) fn wall_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

/// A number, or a text that contains one.
pub(crate) fn number(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok())
}
