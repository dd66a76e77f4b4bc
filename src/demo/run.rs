//! Runs the demo from start to end.
//!
//! ```text
//! directory -> hosts -> p1 (bootstrap) -> p2, p3 (join) -> documents -> log of what happens -> end
//! ```
//!
//! A signal at any time stops the demo in the same way.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use futures::future::LocalBoxFuture;
use rscaler_client::Client;
use rscaler_types::{ApplyOptions, JoinToken, Kind, PeerRole};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use super::control::{Answer, Asked, Control, HostStatus, PeerStatus, Request, Status};
use super::directory::{Directory, Record, remove_left};
use super::hosts::{Fleet, SimulatedHost};
use super::jvm::{self, DemoJvm};
use super::machines::{self, Machines};
use super::peers::{
    Peer, Peers, Start, choose_addresses, end_of_log, how_it_ended, read_token, taken_address,
};
use super::registry::{Entry, Listed, Registry};
use super::scenes::Scenes;
use super::screen::{Line, Screen, Tag};
use super::story::Story;
use super::view::Viewer;
use super::watch::Watch;
use super::welcome::Installed;
use super::{Options, seed, welcome};
use rscaler_sandbox::python;
use rscaler_sandbox::python::PythonChoice;

/// How long a peer may take to start. With loopback connections and an empty log this takes seconds, even on a slow machine.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// After a demo was killed, how long its peers may still use their addresses.
const ADDRESSES_TIMEOUT: Duration = Duration::from_secs(15);
/// How long to wait for a restarted peer.
const RESTART_TIMEOUT: Duration = Duration::from_secs(15);
/// How long peers may take to stop. The last ones have no majority any more and can't close their sessions.
const STOP_TIMEOUT: Duration = Duration::from_secs(15);
/// How long peers may take to stop if the directory is temporary, and their data is deleted anyway.
const STOP_TIMEOUT_TEMPORARY: Duration = Duration::from_secs(2);
/// How long a new peer may take to become a voter.
const VOTERS_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a peer that is starting may take to answer a request.
const SHORT_TIMEOUT: Duration = Duration::from_millis(50);
/// The pause between two checks while waiting for something.
const PAUSE: Duration = Duration::from_millis(100);
/// How often the state is printed if there is no status line.
const STATUS_PERIOD: Duration = Duration::from_secs(10);
const HOSTS_MAX: usize = 200;
const PEERS_MAX: usize = 7;

/// Runs a demo until it is stopped by Ctrl-C, SIGTERM or the end of its terminal.
///
/// # Errors
/// If the demo can't be started. If a peer is the reason, the error contains the end of its log.
pub fn run(options: Options) -> LocalBoxFuture<'static, anyhow::Result<()>> {
    Box::pin(async move {
        if !(1..=HOSTS_MAX).contains(&options.nodes) {
            bail!("a demo has 1 to {HOSTS_MAX} hosts, not {}", options.nodes);
        }
        if !(1..=PEERS_MAX).contains(&options.peers) {
            bail!("a demo has 1 to {PEERS_MAX} peers, not {}", options.peers);
        }
        // Do this first, so that a signal always leads to a clean end.
        let mut signals = Signals::new()?;
        let mut screen = Screen::new();
        let mut demo = tokio::select! {
            biased;
            () = signals.next() => return Ok(()),
            demo = Demo::prepare(&options) => demo?,
        };
        let result = tokio::select! {
            biased;
            () = signals.next() => Ok(()),
            result = demo.live(&mut screen) => result,
        };
        let rest = demo.end(&mut screen, &mut signals).await;
        let result = result.or_else(|error| if is_output_closed(&error) { Ok(()) } else { Err(error) });
        if result.is_ok() {
            let _ = screen.line(&Line::now(Tag::Demo, rest));
        }
        result
    })
}

/// Waits until a restarted peer serves. If it does not in time, returns what it is waiting for: if most peers are dead, no
/// single peer can serve.
///
/// # Errors
/// If the peer ends again, with the end of its log.
pub(super) async fn wait_for_restarted(dir: Option<&Path>, name: &str) -> anyhow::Result<Option<String>> {
    let deadline = Instant::now() + RESTART_TIMEOUT;
    let mut client = None;
    loop {
        let status = super::status(dir).await?;
        let peer =
            status.peers.iter().find(|peer| peer.name == name).context("the demo no longer has this peer")?;
        if peer.pid.is_none() {
            let ended = peer.ended.as_deref().unwrap_or("is not there");
            bail!("{name} {ended}; {}", end_of_log(&peer.log, peer.log_from));
        }
        let client = match &client {
            Some(client) => client,
            None => client.insert(short_client(&peer.api)?),
        };
        match client.ready().await {
            Ok(()) => return Ok(None),
            Err(error) if Instant::now() > deadline => return Ok(Some(error.to_string())),
            Err(_) => sleep(PAUSE).await,
        }
    }
}

/// The signals that stop the demo.
struct Signals {
    all: [Signal; 3],
}

impl Signals {
    fn new() -> anyhow::Result<Signals> {
        let all = [
            listen_for(SignalKind::interrupt())?,
            listen_for(SignalKind::terminate())?,
            listen_for(SignalKind::hangup())?,
        ];
        Ok(Signals { all })
    }

    /// Waits for the next signal. Cancel safe.
    async fn next(&mut self) {
        let [interrupt, terminate, hangup] = &mut self.all;
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
            _ = hangup.recv() => {}
        }
    }
}

fn listen_for(kind: SignalKind) -> anyhow::Result<Signal> {
    signal(kind).context("could not listen for signals")
}

/// All parts of a demo. If [`Demo::end`] did not stop them, they are dropped in this order.
struct Demo {
    peers: Peers,
    fleet: Fleet,
    /// The hosts that the control plane has ordered.
    machines: Machines,
    /// A JVM, which the first host's node refers to, if there is Java.
    jvm: Option<DemoJvm>,
    control: Control,
    listed: Listed,
    registry: Registry,
    record: Record,
    directory: Directory,
    key: russh::keys::PrivateKey,
    program: PathBuf,
    story: Story,
}

impl Demo {
    /// Opens the directory, and starts everything but the peers.
    async fn prepare(options: &Options) -> anyhow::Result<Demo> {
        let registry = Registry::of_user();
        registry.take_dead().iter().for_each(remove_left);
        let (directory, mut record) = Directory::open(options.dir.as_deref())?;
        if !record.complete {
            directory.begin_anew()?;
            record = Record::default();
            record.peers = choose_addresses(options.peers, options.port)?;
            directory.write_record(&record)?;
        }
        if let Some((wanted, first)) = options.port.zip(record.peers.first())
            && wanted != first.api.port()
        {
            bail!("this demo has the port {}: leave out --port, or use another directory", first.api.port());
        }
        let (listed, control) = listen(&registry)?;
        let program = std::env::current_exe().context("could not find this program's file")?;
        let peers = Peers::new(&program, &directory.peers(), &record.peers, listed.socket());
        let key = directory.key()?;
        // Also start the hosts that already have a node, so that none of these nodes is unreachable.
        let count = options.nodes.max(record.hosts.len());
        let mut fleet = Fleet::start(directory.path(), &seed::host_names(count), key.public_key()).await?;
        let machines = Machines::start(record.machines.clone(), &mut fleet).await?;
        let jvm = DemoJvm::start(&program).await;
        Ok(Demo {
            peers,
            fleet,
            machines,
            jvm,
            control,
            listed,
            registry,
            record,
            directory,
            key,
            program,
            story: Story::default(),
        })
    }

    /// Starts and configures the peers, and then prints what happens. Returns only on an error, for example if standard
    /// output is closed.
    async fn live(&mut self, screen: &mut Screen) -> anyhow::Result<()> {
        let urls: Vec<_> = self.peers.all().iter().map(Peer::url).collect();
        self.start_peers(screen).await?;
        let token = read_token(&self.peers.all()[0].data)?;
        self.directory.write("admin.token", format!("{token}\n").as_bytes())?;
        let client = urls.iter().fold(Client::builder().token(&token), |builder, url| builder.endpoint(url));
        let client = client.build()?;
        self.wait_for_voters(&client, screen).await?;
        self.seed(&client).await.context("could not configure the demo's control plane")?;
        let scenes = if self.record.complete { Scenes::none() } else { Scenes::from_now() };
        if !self.record.complete {
            self.record.complete = true;
            self.directory.write_record(&self.record)?;
        }

        let mut viewer = Viewer::new(&urls, &token)?;
        self.story.describe_changes(&viewer.read().await?);
        let others = !self.registry.running().is_empty();
        self.listed.announce(&Entry {
            dir: self.directory.path().to_owned(),
            temporary: self.directory.is_temporary(),
            pid: std::process::id(),
        })?;
        let program = welcome::program_to_name(&self.program);
        let text = welcome::text(
            &self.status(),
            program.as_deref(),
            self.directory.is_temporary(),
            others,
            Installed { java: self.jvm.is_some(), python: python::find(&PythonChoice::default()).is_some() },
        );
        screen.print(&text)?;
        let watch = Watch::start(viewer, self.fleet.hosts().len());
        self.main_loop(watch, scenes, &client, screen).await
    }

    async fn start_peers(&mut self, screen: &mut Screen) -> anyhow::Result<()> {
        let count = self.peers.all().len();
        self.wait_for_addresses(screen).await?;
        if self.record.complete {
            screen.line(&Line::now(Tag::Demo, format!("starting {count} peers again, as they were left")))?;
            for index in 0..count {
                self.peers.start(index, Start::Again)?;
            }
            return self.wait_until_ready(0..count).await;
        }
        screen.line(&Line::now(
            Tag::Demo,
            format!("starting {count} peers and {} hosts", self.fleet.hosts().len()),
        ))?;
        self.peers.start(0, Start::Bootstrap)?;
        self.wait_until_ready(0..1).await?;
        let first = &self.peers.all()[0];
        let at = first.record.peer;
        let client = Client::builder().endpoint(first.url()).token(read_token(&first.data)?).build()?;
        for index in 1..count {
            let issued =
                client.join_token(&JoinToken::default()).await.context("could not get a join token")?;
            self.peers.start(index, Start::Join { at, token: &issued.token })?;
        }
        self.wait_until_ready(1..count).await
    }

    /// Waits until the peers' addresses are free. If an earlier demo was killed, its peers end a moment later.
    async fn wait_for_addresses(&self, screen: &mut Screen) -> anyhow::Result<()> {
        let begun = Instant::now();
        let mut has_printed = false;
        while let Some((addr, error)) = taken_address(&self.record.peers) {
            if begun.elapsed() > ADDRESSES_TIMEOUT {
                return Err(error).with_context(|| {
                    format!("a peer of this demo needs {addr}: stop the process that uses it, or use another directory")
                });
            }
            if !has_printed {
                screen
                    .line(&Line::now(Tag::Demo, format!("waiting for {addr}, which something else uses")))?;
            }
            has_printed = true;
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Waits until these peers serve. Fails if one of them ends.
    async fn wait_until_ready(&mut self, range: std::ops::Range<usize>) -> anyhow::Result<()> {
        let deadline = Instant::now() + READY_TIMEOUT;
        for index in range.clone() {
            let client = short_client(&self.peers.all()[index].url())?;
            loop {
                for other in range.clone() {
                    if let Some(status) = self.peers.has_ended(other) {
                        let peer = &self.peers.all()[other];
                        bail!(
                            "{} {}; {}",
                            peer.record.name,
                            how_it_ended(status),
                            end_of_log(&peer.log, peer.log_from)
                        );
                    }
                }
                let Err(error) = client.ready().await else { break };
                if Instant::now() > deadline {
                    let peer = &self.peers.all()[index];
                    let seconds = READY_TIMEOUT.as_secs();
                    let name = &peer.record.name;
                    bail!(
                        "{name} does not serve after {seconds} s: {error}; {}",
                        end_of_log(&peer.log, peer.log_from)
                    );
                }
                sleep(PAUSE).await;
            }
        }
        Ok(())
    }

    /// Waits until every peer is a voter. Before that, the user should not be told to kill one.
    async fn wait_for_voters(&self, client: &Client, screen: &mut Screen) -> anyhow::Result<()> {
        let deadline = Instant::now() + VOTERS_TIMEOUT;
        let count = self.peers.all().len();
        loop {
            let seen = client.peers().await.context("could not ask for peers")?;
            let voters = seen.iter().filter(|peer| peer.role != PeerRole::Learner).count();
            if voters >= count {
                return Ok(());
            }
            if Instant::now() > deadline {
                let text = format!("only {voters} of {count} peers have a vote so far: don't kill one yet");
                screen.line(&Line::now(Tag::Problem, text))?;
                return Ok(());
            }
            sleep(PAUSE).await;
        }
    }

    /// The first time, applies all documents. Later, only updates addresses and adds new hosts, so that the user's
    /// changes are kept.
    async fn seed(&mut self, client: &Client) -> anyhow::Result<()> {
        let (ordered, hosts): (Vec<_>, Vec<_>) =
            self.fleet.hosts().iter().cloned().partition(|host| self.is_machine(host));
        let hosts = &hosts[..];
        if self.record.complete {
            let (old, new): (Vec<_>, Vec<_>) =
                hosts.iter().cloned().partition(|host| self.record.hosts.contains(&host.name));
            for host in old.iter().chain(&ordered) {
                match client.patch(Kind::Node, &host.name, &seed::moved(host)).await {
                    Ok(_) => (),
                    Err(error) if error.status() == Some(404) => (),
                    Err(error) => return Err(error.into()),
                }
            }
            if let Some(jvm) = &self.jvm {
                match client.patch(Kind::JvmProfile, jvm::PROFILE, &jvm.moved()).await {
                    Ok(_) => (),
                    // The profile was deleted, or there was no Java when the demo was created.
                    Err(error) if error.status() == Some(404) => (),
                    Err(error) => return Err(error.into()),
                }
            }
            if !new.is_empty() {
                client.apply(seed::nodes(&new)?, &ApplyOptions::default()).await?;
            }
        } else {
            client.apply(seed::all(&self.key, hosts)?, &ApplyOptions::default()).await?;
            if let Some(jvm) = &self.jvm {
                client.apply(seed::documents(&jvm.documents())?, &ApplyOptions::default()).await?;
                let jvms = serde_json::json!({"jvms": [jvm::PROFILE]});
                client.patch(Kind::Node, &hosts[0].name, &jvms).await?;
            }
        }
        let names: Vec<_> = hosts.iter().map(|host| host.name.clone()).collect();
        if self.record.hosts != names {
            self.record.hosts = names;
            self.directory.write_record(&self.record)?;
        }
        Ok(())
    }

    fn is_machine(&self, host: &SimulatedHost) -> bool {
        self.machines.all().iter().any(|machine| machine.node == host.name)
    }

    /// Prints what happens and handles requests. Returns only on an error, for example if standard output is closed.
    async fn main_loop(
        &mut self,
        mut watch: Watch,
        mut scenes: Scenes,
        client: &Client,
        screen: &mut Screen,
    ) -> anyhow::Result<()> {
        let mut status = interval(STATUS_PERIOD);
        status.set_missed_tick_behavior(MissedTickBehavior::Delay);
        status.tick().await;
        let mut answered = true;
        loop {
            tokio::select! {
                biased;
                (index, ended) = self.peers.next_end() => {
                    let name = &self.peers.all()[index].record.name;
                    let left = self.peers.all().iter().filter(|peer| peer.pid().is_some()).count();
                    let text = format!("{name} {}; {left} left. `rscaler demo restart {name}` starts it again", how_it_ended(ended));
                    screen.line(&Line::now(Tag::Peer, text))?;
                }
                Some(asked) = self.control.next() => self.answer(asked, screen).await?,
                () = self.machines.tick() => self.machines.spread(&self.fleet),
                scene = scenes.next() => {
                    let host = self.record.hosts.last().map_or("", String::as_str);
                    screen.line(&match scene.begin(client, &self.fleet, host).await {
                        Ok(text) => Line::now(Tag::Demo, text),
                        Err(error) => Line::now(Tag::Problem, format!("{error:#}")),
                    })?;
                }
                view = watch.next() => match view {
                    Ok(view) => {
                        if !answered {
                            screen.line(&Line::now(Tag::Demo, "the peers answer again"))?;
                        }
                        answered = true;
                        for line in self.story.describe_changes(&view) {
                            screen.line(&line)?;
                        }
                        screen.status(&self.state())?;
                    }
                    Err(error) => {
                        if answered {
                            let left = self.peers.all().iter().any(|peer| peer.pid().is_some());
                            let text = if left { format!("{error:#}") } else { "no peer is left to monitor the hosts".to_owned() };
                            screen.line(&Line::now(Tag::Problem, text))?;
                        }
                        answered = false;
                    }
                },
                _ = status.tick(), if !screen.moves() => {
                    if answered {
                        screen.line(&Line::now(Tag::Samples, self.state()))?;
                    }
                }
            }
        }
    }

    /// Carries out a request, prints the result and answers.
    async fn answer(&mut self, asked: Asked, screen: &mut Screen) -> anyhow::Result<()> {
        let answer = match asked.request {
            Request::Machine(order) => {
                let done = self.machines.carry_out(order, &mut self.fleet).await;
                machines::save(&self.machines, &mut self.record, &self.directory)?;
                match done {
                    Ok(machines) => Answer::Machines(machines),
                    Err(error) => Answer::Failed { message: format!("{error:#}") },
                }
            }
            Request::Status => Answer::Status(self.status()),
            Request::Load { host, level } => match self.fleet.set_load(&host, level) {
                Ok(()) => print_and_answer(
                    screen,
                    Tag::Node,
                    format!("{host} moves to a load of {level} per core"),
                )?,
                Err(error) => Answer::Failed { message: error.to_string() },
            },
            Request::Restart { peer } => match self.restart(&peer) {
                Ok(pid) => {
                    print_and_answer(screen, Tag::Peer, format!("{peer} is started again (process {pid})"))?
                }
                Err(error) => Answer::Failed { message: format!("{error:#}") },
            },
        };
        // This fails if the client has disconnected.
        let _ = asked.answer.send(answer);
        Ok(())
    }

    fn restart(&mut self, name: &str) -> anyhow::Result<u32> {
        let Some(index) = self.peers.all().iter().position(|peer| peer.record.name == name) else {
            let names: Vec<&str> = self.peers.all().iter().map(|peer| peer.record.name.as_str()).collect();
            bail!("there is no peer \"{name}\"; there are {}", names.join(", "));
        };
        self.peers.start(index, Start::Again)
    }

    /// The current state in one line.
    fn state(&self) -> String {
        let peers = self.peers.all().iter().filter(|peer| peer.pid().is_some());
        self.story.status(&peers.map(|peer| peer.record.name.as_str()).collect())
    }

    fn status(&self) -> Status {
        Status {
            dir: self.directory.path().to_owned(),
            pid: std::process::id(),
            token_file: self.directory.token_file(),
            peers: self.peers.all().iter().map(|peer| self.peer_status(peer)).collect(),
            hosts: self.fleet.hosts().iter().map(|host| self.host_status(host)).collect(),
        }
    }

    fn peer_status(&self, peer: &Peer) -> PeerStatus {
        PeerStatus {
            name: peer.record.name.clone(),
            api: peer.url(),
            pid: peer.pid(),
            ended: peer.ended.map(how_it_ended),
            leads: peer.pid().is_some() && self.story.leader() == Some(&peer.record.name),
            log: peer.log.clone(),
            log_from: peer.log_from,
        }
    }

    fn host_status(&self, host: &SimulatedHost) -> HostStatus {
        HostStatus {
            name: host.name.clone(),
            addr: host.addr,
            load1: self.story.loads().get(&host.name).copied(),
        }
    }

    /// Stops the peers and then the hosts, and removes the demo from the registry. A second signal kills what still runs.
    /// Returns the last message for the user.
    async fn end(mut self, screen: &mut Screen, signals: &mut Signals) -> String {
        // Ignore errors: the demo must also stop if its terminal is closed.
        let _ = screen.line(&Line::now(Tag::Demo, "ending"));
        let is_temporary = self.directory.is_temporary();
        let timeout = if is_temporary { STOP_TIMEOUT_TEMPORARY } else { STOP_TIMEOUT };
        let killed = self.peers.stop(timeout, signals.next()).await;
        if !killed.is_empty() && !is_temporary {
            let text = format!("{} did not end in time and was killed; no data is lost", killed.join(", "));
            let _ = screen.line(&Line::now(Tag::Peer, text));
        }
        let Demo { fleet, directory, listed, control, .. } = self;
        drop((control, listed));
        fleet.stop().await;
        if is_temporary {
            "ended; nothing is left behind".to_owned()
        } else {
            let dir = rscaler_util::shell::quote(&directory.path().display().to_string());
            format!("ended; `rscaler demo --dir {dir}` continues it")
        }
    }
}

/// Opens a socket for requests. Tries twice, because another demo that ends may delete the directory in between.
fn listen(registry: &Registry) -> anyhow::Result<(Listed, Control)> {
    try_listen(registry).or_else(|_| try_listen(registry))
}

fn try_listen(registry: &Registry) -> anyhow::Result<(Listed, Control)> {
    let listed = registry.reserve(std::process::id())?;
    let control = Control::listen(listed.socket())?;
    Ok((listed, control))
}

/// Prints a message and returns it as the answer.
fn print_and_answer(screen: &mut Screen, tag: Tag, message: String) -> anyhow::Result<Answer> {
    screen.line(&Line::now(tag, &message))?;
    Ok(Answer::Done { message })
}

/// Whether the error only means that standard output is closed. That ends the demo, but is not a failure.
fn is_output_closed(error: &anyhow::Error) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::BrokenPipe)
}

/// A client for short requests to one peer.
fn short_client(url: &str) -> anyhow::Result<Client> {
    Ok(Client::builder().endpoint(url).retry_timeout(SHORT_TIMEOUT).build()?)
}
