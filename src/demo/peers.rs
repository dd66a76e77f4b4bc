//! The demo's peers: starts and stops them as child processes of this program, and notices when they end.
//!
//! Each peer has its own process group. So Ctrl-C in the terminal only reaches the demo, which then stops the peers in order.
//! Each peer also ends when its standard input is closed (`--exit-on-stdin-eof`), so that none is left if the demo is killed.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context, bail};
use futures::future::{join_all, pending, select_all};
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, ChildStdin, Command};
use tokio::time::{Instant, timeout_at};

use super::SOCKET_VARIABLE;
use super::directory::PeerRecord;

/// The first port to try. These ports are below the range that systems use for outgoing connections, so that a restarted peer
/// gets its port again.
const PORT_FIRST: u16 = 7401;
/// How many ports are tried.
const PORTS: u16 = 2000;
/// How much of a failed peer's log is shown.
const LOG_BYTES_SHOWN: u64 = 8 << 10;
const LOG_LINES_SHOWN: usize = 15;
/// How long a killed peer may take to disappear.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);

/// How to start a peer.
#[derive(Clone, Copy, Debug)]
pub(super) enum Start<'a> {
    /// Start it as the first peer of a new control plane.
    Bootstrap,
    /// Start it as a new peer of an existing control plane.
    Join {
        /// The address of an existing peer.
        at: SocketAddr,
        token: &'a str,
    },
    /// Restart it with the data in its directory.
    Again,
}

#[derive(Debug)]
pub(super) struct Peer {
    /// Its name and addresses.
    pub(super) record: PeerRecord,
    pub(super) data: PathBuf,
    /// The file with its output.
    pub(super) log: PathBuf,
    /// Where the output since its last start begins in that file, in bytes.
    pub(super) log_from: u64,
    /// How it ended, if it has.
    pub(super) ended: Option<ExitStatus>,
    running: Option<Running>,
}

#[derive(Debug)]
struct Running {
    child: Child,
    pid: u32,
    // The child's stdin is kept separately, because waiting for the child would close it.
    stdin: Option<ChildStdin>,
}

impl Peer {
    /// Its process id, if it runs.
    pub(super) fn pid(&self) -> Option<u32> {
        self.running.as_ref().map(|running| running.pid)
    }

    /// The URL of its API.
    pub(super) fn url(&self) -> String {
        format!("http://{}", self.record.api)
    }
}

/// All peers of a demo.
#[derive(Debug)]
pub(super) struct Peers {
    program: PathBuf,
    /// The path of the socket on which the demo accepts requests.
    demo: PathBuf,
    peers: Vec<Peer>,
}

impl Peers {
    /// Creates the peers without starting them. Their data directories are below `dir`.
    /// They order machines from the demo through the socket `demo`.
    pub(super) fn new(program: &Path, dir: &Path, records: &[PeerRecord], demo: &Path) -> Peers {
        Peers {
            program: program.to_owned(),
            demo: demo.to_owned(),
            peers: records.iter().map(|record| stopped_peer(dir, record)).collect(),
        }
    }

    /// All peers, sorted by name.
    pub(super) fn all(&self) -> &[Peer] {
        &self.peers
    }

    /// Starts a peer. Does not wait until it works.
    ///
    /// # Errors
    /// If it already runs, or can't be started.
    pub(super) fn start(&mut self, index: usize, start: Start<'_>) -> anyhow::Result<u32> {
        let program = &self.program;
        let peer = self.peers.get_mut(index).context("there is no such peer")?;
        let name = &peer.record.name;
        if let Some(running) = &peer.running {
            bail!("{name} runs already (process {})", running.pid);
        }
        let log = File::options().create(true).append(true).open(&peer.log);
        let log = log.with_context(|| format!("could not write {}", peer.log.display()))?;
        peer.log_from = log.metadata().map_or(0, |data| data.len());
        let mut command = Command::new(program);
        // The user's `RSCALER_` variables are removed, except those for the log. They are meant for the command line or for other
        // peers.
        for (key, _) in std::env::vars_os() {
            let key_bytes = key.as_encoded_bytes();
            if key_bytes.starts_with(b"RSCALER_") && !key_bytes.starts_with(b"RSCALER_SERVER_LOG") {
                command.env_remove(key);
            }
        }
        command.env(SOCKET_VARIABLE, &self.demo);
        command.args(arguments(&peer.record, start)).arg("--data-dir").arg(&peer.data);
        if let Start::Join { token, .. } = start {
            // The token is passed in an environment variable, because all users of this machine can see arguments.
            command.env("RSCALER_SERVER_JOIN_TOKEN", token);
        }
        command.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log);
        command.process_group(0).kill_on_drop(true);
        let mut child =
            command.spawn().with_context(|| format!("could not start {name} as {}", program.display()))?;
        let pid = child.id().with_context(|| format!("{name} ended at once"))?;
        let stdin = child.stdin.take();
        peer.running = Some(Running { child, pid, stdin });
        peer.ended = None;
        Ok(pid)
    }

    /// Waits until a peer ends. Never returns if none runs. Cancel safe.
    pub(super) async fn next_end(&mut self) -> (usize, ExitStatus) {
        let waits: Vec<_> = self
            .peers
            .iter_mut()
            .enumerate()
            .filter_map(|(index, peer)| {
                let running = peer.running.as_mut()?;
                Some(Box::pin(async move { (index, running.child.wait().await) }))
            })
            .collect();
        if waits.is_empty() {
            return pending().await;
        }
        let ((index, status), _, _) = select_all(waits).await;
        // This only fails if somebody else has already waited for the child, which does not happen.
        let status = status.unwrap_or_else(|_| ExitStatus::from_raw(0));
        self.note_end(index, status);
        (index, status)
    }

    /// Returns the exit status of a peer if it has ended, without waiting.
    pub(super) fn has_ended(&mut self, index: usize) -> Option<ExitStatus> {
        let status = self.peers.get_mut(index)?.running.as_mut()?.child.try_wait().ok()??;
        self.note_end(index, status);
        Some(status)
    }

    fn note_end(&mut self, index: usize, status: ExitStatus) {
        if let Some(peer) = self.peers.get_mut(index) {
            peer.running = None;
            peer.ended = Some(status);
        }
    }

    /// Asks all peers to stop. Kills those that still run after `timeout`, or as soon as `kill_now` is ready. Returns the names
    /// of killed peers.
    pub(super) async fn stop(
        &mut self,
        timeout: Duration,
        kill_now: impl Future<Output = ()>,
    ) -> Vec<String> {
        for running in self.peers.iter().filter_map(|peer| peer.running.as_ref()) {
            signal(running.pid, Signal::TERM);
        }
        let deadline = Instant::now() + timeout;
        tokio::select! {
            biased;
            () = self.wait_for_all(deadline) => {}
            () = kill_now => {}
        }
        let mut killed = Vec::new();
        for peer in &mut self.peers {
            if let Some(running) = &mut peer.running {
                killed.push(peer.record.name.clone());
                // Also close its stdin: if the process can't be killed at the moment, because it hangs in the kernel, it may
                // notice this later.
                running.stdin = None;
                let _ = running.child.start_kill();
            }
        }
        self.wait_for_all(Instant::now() + KILL_TIMEOUT).await;
        killed
    }

    async fn wait_for_all(&mut self, deadline: Instant) {
        join_all(self.peers.iter_mut().map(|peer| async move {
            if let Some(running) = &mut peer.running
                && let Ok(Ok(status)) = timeout_at(deadline, running.child.wait()).await
            {
                peer.ended = Some(status);
                peer.running = None;
            }
        }))
        .await;
    }
}

fn stopped_peer(dir: &Path, record: &PeerRecord) -> Peer {
    Peer {
        data: dir.join(&record.name),
        log: dir.join(format!("{}.log", record.name)),
        log_from: 0,
        record: record.clone(),
        ended: None,
        running: None,
    }
}

fn signal(pid: u32, signal: Signal) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(Pid::from_raw) {
        // The process may have ended already. But nobody has waited for it yet, so its id can't belong to another process.
        let _ = kill_process(pid, signal);
    }
}

fn arguments(record: &PeerRecord, start: Start<'_>) -> Vec<String> {
    let mut arguments = owned(&["server", "--exit-on-stdin-eof", "--name", &record.name]);
    arguments.extend(owned(&["--api", &record.api.to_string(), "--peer", &record.peer.to_string()]));
    match start {
        Start::Bootstrap => arguments.extend(owned(&["--bootstrap"])),
        Start::Join { at, .. } => arguments.extend(owned(&["--join", &at.to_string()])),
        Start::Again => {}
    }
    arguments
}

fn owned(arguments: &[&str]) -> Vec<String> {
    arguments.iter().map(|argument| (*argument).to_owned()).collect()
}

/// A description of how a process ended: "was killed (signal 9)".
pub(super) fn how_it_ended(status: ExitStatus) -> String {
    match (status.signal(), status.code()) {
        (Some(9), _) => "was killed (signal 9)".to_owned(),
        (Some(signal), _) => format!("was ended by signal {signal}"),
        (None, Some(0)) => "ended".to_owned(),
        (None, Some(code)) => format!("failed with exit status {code}"),
        (None, None) => "ended in an unknown way".to_owned(),
    }
}

/// The last lines of a log, starting at byte `from`, or the reason why it can't be read.
pub(super) fn end_of_log(path: &Path, from: u64) -> String {
    let bytes = match read_end(path, from) {
        Ok(bytes) => bytes,
        Err(error) => return format!("its log {} could not be read: {error}", path.display()),
    };
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<_> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    if lines.is_empty() {
        return format!("it printed nothing to {}", path.display());
    }
    let shown: Vec<_> = lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..]
        .iter()
        .map(|line| format!("  {}", super::screen::plain(line)))
        .collect();
    format!("the end of its log {}:\n{}", path.display(), shown.join("\n"))
}

fn read_end(path: &Path, from: u64) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(LOG_BYTES_SHOWN).max(from)))?;
    let mut bytes = Vec::new();
    file.take(LOG_BYTES_SHOWN).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Finds unused loopback addresses for new peers.
///
/// # Errors
/// If there are too few, or if the `wanted` port of the first peer's API is not free.
pub(super) fn choose_addresses(count: usize, wanted: Option<u16>) -> anyhow::Result<Vec<PeerRecord>> {
    if let Some(port) = wanted {
        TcpListener::bind((Ipv4Addr::LOCALHOST, port)).with_context(|| {
            format!("the port {port} on 127.0.0.1 can't be used: give another one with --port")
        })?;
    }
    let first = wanted.unwrap_or(PORT_FIRST);
    let last = first.saturating_add(PORTS - 1);
    // Keep all ports open until the end, so that none is chosen twice.
    let mut held = Vec::new();
    let mut free = (first..=last).filter_map(|port| {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()?;
        let addr = listener.local_addr().ok()?;
        held.push(listener);
        Some(addr)
    });
    let apis: Vec<SocketAddr> = free.by_ref().take(count).collect();
    let peers: Vec<SocketAddr> = free.take(count).collect();
    if apis.len() < count || peers.len() < count {
        bail!("too few ports from {first} to {last} are free on 127.0.0.1");
    }
    let pairs = apis.into_iter().zip(peers).enumerate();
    Ok(pairs.map(|(index, (api, peer))| PeerRecord { name: format!("p{}", index + 1), api, peer }).collect())
}

/// The first address that another process uses, with the system's error.
pub(super) fn taken_address(records: &[PeerRecord]) -> Option<(SocketAddr, io::Error)> {
    let addresses = records.iter().flat_map(|record| [record.api, record.peer]);
    addresses.filter_map(|addr| Some((addr, TcpListener::bind(addr).err()?))).next()
}

/// Reads the first admin token from the data directory of the first peer.
pub(super) fn read_token(data: &Path) -> anyhow::Result<String> {
    let path = data.join("admin.token");
    let token = fs::read_to_string(&path).with_context(|| format!("could not read {}", path.display()))?;
    Ok(token.trim().to_owned())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::os::unix::fs::PermissionsExt;

    use tokio::time::sleep;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(20);

    /// Peers whose program is a shell script. It gets the same arguments as a peer.
    fn peers(dir: &Path, script: &str) -> Peers {
        let program = dir.join("peer.sh");
        fs::write(&program, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
        let record = |number: u16| PeerRecord {
            name: format!("p{number}"),
            api: SocketAddr::from((Ipv4Addr::LOCALHOST, 7400 + number)),
            peer: SocketAddr::from((Ipv4Addr::LOCALHOST, 7500 + number)),
        };
        Peers::new(&program, dir, &[record(1), record(2)], &dir.join("demo.sock"))
    }

    async fn wait_for_log(peers: &Peers, index: usize, expected: &str) -> String {
        let deadline = Instant::now() + Duration::from_secs(20);
        loop {
            let log = fs::read_to_string(&peers.all()[index].log).unwrap_or_default();
            if log.contains(expected) {
                return log;
            }
            assert!(Instant::now() < deadline, "the log does not say {expected:?}: {log:?}");
            sleep(Duration::from_millis(10)).await;
        }
    }

    #[tokio::test]
    async fn a_peer_gets_its_identity_and_keeps_its_input() {
        let dir = tempfile::tempdir().unwrap();
        let script = "echo \"$@\" $RSCALER_SERVER_JOIN_TOKEN\nread -r line\necho its input ended";
        let mut peers = peers(dir.path(), script);
        peers.start(0, Start::Bootstrap).unwrap();
        let at = "127.0.0.1:7501".parse().unwrap();
        peers.start(1, Start::Join { at, token: "-secret" }).unwrap();
        let common = |n: usize| {
            format!("server --exit-on-stdin-eof --name p{n} --api 127.0.0.1:740{n} --peer 127.0.0.1:750{n} ")
        };
        let data = |n: usize| format!("--data-dir {}/p{n}\n", dir.path().display());
        assert_eq!(wait_for_log(&peers, 0, "\n").await, format!("{}--bootstrap {}", common(1), data(1)));
        assert_eq!(
            wait_for_log(&peers, 1, "\n").await,
            format!("{}--join 127.0.0.1:7501 {} -secret\n", common(2), data(2).trim_end())
        );
        let refused = peers.start(0, Start::Again).unwrap_err().to_string();
        assert!(refused.contains("p1 runs already"), "{refused}");

        // `next_end` must not close the peer's input, because the peer would end then.
        let none = tokio::time::timeout(Duration::from_millis(200), peers.next_end()).await;
        assert!(none.is_err(), "{none:?}");

        // If the demo is killed, the input is closed.
        peers.peers[0].running.as_mut().unwrap().stdin = None;
        wait_for_log(&peers, 0, "its input ended").await;
        let (index, status) = peers.next_end().await;
        assert_eq!((index, status.code()), (0, Some(0)));
        assert!(peers.stop(TIMEOUT, pending()).await.is_empty());
    }

    #[tokio::test]
    async fn a_peer_that_fails_is_noticed_and_its_log_is_shown() {
        let dir = tempfile::tempdir().unwrap();
        let mut peers = peers(dir.path(), "echo the disk is full >&2\nexit 3");
        peers.start(1, Start::Again).unwrap();
        let (index, status) = peers.next_end().await;
        assert_eq!((index, how_it_ended(status).as_str()), (1, "failed with exit status 3"));
        let peer = &peers.all()[1];
        assert!(end_of_log(&peer.log, peer.log_from).ends_with(":\n  the disk is full"));
        assert_eq!(peers.all()[1].pid(), None);
        assert!(peers.start(1, Start::Again).is_ok(), "it can be started again");
        peers.next_end().await;
        let peer = &peers.all()[1];
        assert_eq!(end_of_log(&peer.log, peer.log_from).lines().count(), 2, "and has a log of its own");
    }

    #[tokio::test]
    async fn a_peer_that_does_not_end_is_killed() {
        let dir = tempfile::tempdir().unwrap();
        let mut peers =
            peers(dir.path(), "trap '' TERM\necho ready\nwhile :; do read -r line; sleep 1; done");
        peers.start(0, Start::Again).unwrap();
        wait_for_log(&peers, 0, "ready").await;
        assert_eq!(peers.stop(TIMEOUT, async {}).await, ["p1"]);
        assert_eq!(how_it_ended(peers.all()[0].ended.unwrap()), "was killed (signal 9)");
    }

    #[tokio::test]
    async fn a_peer_has_a_process_group_of_its_own() {
        let dir = tempfile::tempdir().unwrap();
        let mut peers = peers(dir.path(), "echo ready\nread -r line");
        let pid = peers.start(0, Start::Again).unwrap();
        wait_for_log(&peers, 0, "ready").await;
        let pid = Pid::from_raw(pid.cast_signed()).unwrap();
        assert_eq!(rustix::process::getpgid(Some(pid)).unwrap(), pid);
        peers.stop(TIMEOUT, pending()).await;
        assert_eq!(how_it_ended(peers.all()[0].ended.unwrap()), "was ended by signal 15");
    }

    #[test]
    fn a_wanted_port_that_is_taken_is_not_replaced() {
        let taken = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let refusal = choose_addresses(1, Some(taken.local_addr().unwrap().port())).unwrap_err();
        assert!(refusal.to_string().contains("give another one with --port"), "{refusal}");
    }

    #[test]
    fn addresses_are_distinct_and_free() {
        let records = choose_addresses(3, None).unwrap();
        let mut all: Vec<_> = records.iter().flat_map(|record| [record.api, record.peer]).collect();
        assert_eq!(records.iter().map(|record| record.name.as_str()).collect::<Vec<_>>(), ["p1", "p2", "p3"]);
        all.sort();
        all.dedup();
        assert_eq!(all.len(), 6);
        assert!(all.iter().all(|addr| addr.ip().is_loopback()));
    }

    #[test]
    fn an_address_that_is_taken_is_named() {
        let taken = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let record = |addr| PeerRecord { name: "p1".into(), api: addr, peer: addr };
        assert!(taken_address(&[record(taken)]).is_none());
        let listener = TcpListener::bind(taken).unwrap();
        let found = taken_address(&[record(taken)]).unwrap();
        assert_eq!((found.0, found.1.kind()), (listener.local_addr().unwrap(), io::ErrorKind::AddrInUse));
    }

    #[test]
    fn only_the_end_of_a_long_log_is_shown() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("log");
        let lines: Vec<_> = (0..5000).map(|n| format!("line {n}\n")).collect();
        fs::write(&path, lines.concat()).unwrap();
        let shown = end_of_log(&path, 0);
        assert_eq!(shown.lines().count(), 1 + LOG_LINES_SHOWN);
        assert!(shown.ends_with("line 4999"));
        assert!(end_of_log(&dir.path().join("none"), 0).contains("could not be read"));
    }
}
