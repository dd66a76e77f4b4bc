//! Hosts that cost next to nothing: they speak SSH and the protocol of the kept shell, and start no process.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use russh::keys::PrivateKey;
use russh::keys::ssh_key::private::Ed25519Keypair;
use russh::server::{self, Auth, ChannelOpenHandle, Msg, Session};
use russh::{Channel, ChannelId};
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::watch;
use tokio::task::JoinSet;

use rscaler_test_support::fleet_data::{HOST, Source};

/// The script whose value is the time at which it was read, in ms since the Unix epoch. The others are indexes into [`HOST`].
pub(crate) const CLOCK: &str = "clock";

/// What the scripts of the counter `linux` print.
#[derive(Default)]
pub(crate) struct LinuxOutput {
    pub(crate) with_processes: Vec<u8>,
    pub(crate) usual: Vec<u8>,
}

/// They end when this is dropped.
pub(crate) struct LightHosts {
    listener: JoinSet<()>,
    pub(crate) port: u16,
    /// Once this is set, it is the answer to every script.
    pub(crate) linux_output: watch::Sender<LinuxOutput>,
    /// The host on which [`CLOCK`] was read last, and its value.
    pub(crate) last_clock: watch::Receiver<(usize, i64)>,
}

impl LightHosts {
    /// Returns when their port is free again.
    pub(crate) async fn stop(mut self) {
        self.listener.shutdown().await;
    }
}

pub(crate) fn address(host: usize) -> Ipv4Addr {
    Ipv4Addr::new(127, 77, (host / 250) as u8, (host % 250 + 1) as u8)
}

/// Listens at all addresses of the loopback device, because a process may have only so many sockets.
pub(crate) fn listen() -> TcpListener {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind_device(Some(b"lo")).unwrap();
    socket.bind((Ipv4Addr::UNSPECIFIED, 0).into()).unwrap();
    socket.listen(1024).unwrap()
}

pub(crate) async fn start(count: usize) -> LightHosts {
    let files = rustix::process::getrlimit(rustix::process::Resource::Nofile);
    let most = rustix::process::Rlimit { current: files.maximum, ..files };
    rustix::process::setrlimit(rustix::process::Resource::Nofile, most).unwrap();
    let key = PrivateKey::from(Ed25519Keypair::from_seed(&rand::random()));
    let mut config = server::Config::default();
    config.keys = vec![key];
    config.inactivity_timeout = None;
    let config = Arc::new(config);
    let (clock, last_clock) = watch::channel((0, 0));
    let listener = listen();
    let mut task = JoinSet::new();
    let port = listener.local_addr().unwrap().port();
    let (linux_output, linux) = watch::channel(LinuxOutput::default());
    let hosts: HashMap<IpAddr, usize> = (0..count).map(|host| (address(host).into(), host)).collect();
    task.spawn(async move {
        while let Ok((socket, _)) = listener.accept().await {
            let Some(&host) = socket.local_addr().ok().and_then(|local| hosts.get(&local.ip())) else {
                continue;
            };
            socket.set_nodelay(true).unwrap();
            let shell = Shell {
                host,
                clock: clock.clone(),
                linux: linux.clone(),
                sources: HashMap::new(),
                process_pieces: HashMap::new(),
            };
            let config = Arc::clone(&config);
            tokio::spawn(async move { server::run_stream(config, socket, shell).await?.await });
        }
    });
    LightHosts { listener: task, port, linux_output, last_clock }
}

struct Shell {
    host: usize,
    clock: watch::Sender<(usize, i64)>,
    linux: watch::Receiver<LinuxOutput>,
    sources: HashMap<usize, Source>,
    /// For each shell, the variable with the piece of the script that looks at processes, such as `_k7`.
    process_pieces: HashMap<ChannelId, String>,
}

impl Shell {
    /// What the counter `linux` prints for the code of this check.
    fn linux_output(&mut self, channel: ChannelId, code: &str) -> Vec<u8> {
        if let Some((before, _)) = code.split_once("section usage") {
            let assignment = before.lines().rfind(|line| line.starts_with("_k")).unwrap();
            self.process_pieces.insert(channel, assignment.split('=').next().unwrap().to_string());
        }
        let mut pieces = code.lines().rfind(|line| line.starts_with("_s=")).unwrap_or_default().split('$');
        let has_processes =
            self.process_pieces.get(&channel).is_some_and(|name| pieces.any(|piece| piece == name));
        let linux = self.linux.borrow();
        if has_processes { linux.with_processes.clone() } else { linux.usual.clone() }
    }

    fn value(&mut self, script: &str) -> f64 {
        let digits: String = script.chars().filter(char::is_ascii_digit).collect();
        let Ok(counter) = digits.parse::<usize>() else {
            let now = jiff::Timestamp::now().as_millisecond();
            self.clock.send_replace((self.host, now));
            return now as f64;
        };
        let seed = (self.host * HOST.len() + counter) as u64;
        self.sources.entry(counter).or_insert_with(|| Source::new(HOST[counter], seed)).next()
    }
}

impl server::Handler for Shell {
    type Error = russh::Error;

    async fn auth_publickey(
        &mut self,
        _: &str,
        _: server::VerifiedPublicKey<'_>,
    ) -> Result<Auth, Self::Error> {
        Ok(Auth::Accept)
    }

    async fn channel_open_session(
        &mut self,
        _: Channel<Msg>,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), Self::Error> {
        reply.accept().await;
        Ok(())
    }

    async fn exec_request(
        &mut self,
        channel: ChannelId,
        _: &[u8],
        session: &mut Session,
    ) -> Result<(), Self::Error> {
        session.channel_success(channel)
    }

    async fn channel_eof(&mut self, channel: ChannelId, session: &mut Session) -> Result<(), Self::Error> {
        session.exit_status_request(channel, 0)?;
        session.close(channel)
    }

    /// The setup of a shell and each check come in one packet. Both have their nonce in the last line.
    async fn data(
        &mut self,
        channel: ChannelId,
        data: &[u8],
        session: &mut Session,
    ) -> Result<(), Self::Error> {
        let text = String::from_utf8_lossy(data);
        match text.lines().last().unwrap_or_default().split(' ').collect::<Vec<_>>()[..] {
            ["printf", _, nonce, ..] => session.data(channel, format!("\x1e{nonce}:p:4242:1\n")),
            ["_e", nonce] => {
                let mut output = self.linux_output(channel, &text);
                if output.is_empty() {
                    output = format!("{}\n", self.value(text.lines().next().unwrap_or_default())).into();
                }
                output.extend(format!("\x1e{nonce}:0\n").bytes());
                session.data(channel, output)?;
                session.extended_data(channel, 1, format!("\x1e{nonce}:0\n"))
            }
            _ => Ok(()),
        }
    }
}
