//! `init` and `join`: the first start of an installed peer.
//!
//! ```text
//!  complete the settings ---> start the unit ---> wait until the API is ready ---> first user, contexts ---> say how to log in
//! ```
//!
//! The peer does the rest itself, as the unit's user. What only its first start needs, such as the join token, reaches it
//! through a file in `/run`. So a peer that has lost its data never creates a new control plane by itself.

pub(super) mod contexts;
pub(crate) mod service;
mod settings;
mod welcome;

use std::fs::{self, OpenOptions, Permissions};
use std::io::{self, Read};
use std::net::IpAddr;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;
use rand::distr::{Alphanumeric, SampleString};
use rscaler_client::{Client, Error};
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_replication::engine::identity::is_taken;
use rscaler_types::Kind;
use rscaler_util::durable;
use serde_json::{Value, json};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{Instant, sleep};

use self::welcome::Welcome;
use super::recovery_key;
use crate::config::{Config, ENV_PREFIX, Layers, join_token_in};
use crate::recovery_key::RecoveryKey;
use rscaler_cli::connection;
use rscaler_cli::context::{Context, Where};
use rscaler_cli::failure::{Done, Failure};
use rscaler_cli::output;
use rscaler_cli::output::Format;

pub(crate) const SETTINGS_FILE: &str = "/etc/rscaler/rscaler.yaml";
/// A copy of the authority's certificate that every user can read.
const AUTHORITY_FILE: &str = "/etc/rscaler/ca.crt";
/// This file exists if this machine has ever had a peer. It remains even if the peer's data is lost.
pub(crate) const MARK_FILE: &str = "/etc/rscaler/initialized";
/// The advice that is printed if the marker file exists but the data is missing.
pub(crate) const DATA_LOST: &str = "if its disk is only not mounted, mount it. Otherwise run `rscaler peers remove` and \
    `rscaler peers token` at another peer, and `sudo rscaler join` here. To begin an empty control plane instead: \
    `sudo rscaler init --new`";
/// The `EnvironmentFile` of the unit.
const FIRST_START_FILE: &str = "/run/rscaler-first-start";
const FIRST_USER: &str = "admin";
const PASSWORD_CHARS: usize = 20;
/// How long to wait for the peer. It may have to receive or convert all data.
const READY_TIMEOUT: Duration = Duration::from_secs(30 * 60);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Args, Debug)]
pub(crate) struct InitArgs {
    /// Create a control plane although this machine had a peer, whose data is gone
    #[arg(long)]
    new: bool,
    #[command(flatten)]
    own: MachineArgs,
}

#[derive(Args, Debug)]
struct MachineArgs {
    /// IP address or host name at which peers and people reach this machine [default: its address on the default route, or
    /// on the route to the peer that it joins]
    #[arg(long, value_name = "HOST")]
    address: Option<String>,
    /// Name of this peer in the control plane [default: the machine's name]
    #[arg(long)]
    name: Option<String>,
    /// Look for /etc and /run below this directory
    #[arg(long, value_name = "DIR", default_value = "/", hide = true)]
    root: PathBuf,
}

#[derive(Args, Debug)]
pub(crate) struct JoinArgs {
    /// A peer of the control plane, as `rscaler peers token` prints it [default port: 7701]
    #[arg(value_name = "HOST[:PORT]")]
    peer: String,
    /// File with the token from `rscaler peers token`; `-`: ask for it, or read it from standard input
    #[arg(long, value_name = "FILE", default_value = "-")]
    join_token_file: String,
    #[command(flatten)]
    own: MachineArgs,
}

/// Creates a control plane. On a machine that has the data of a peer, it starts that peer instead.
pub(crate) async fn init(at: &Where, format: Format, args: InitArgs) -> Done {
    let InitArgs { new, own } = args;
    let installation = Installation::open(&own.root).await?;
    let data_dir = installation.data_dir()?;
    let is_new = !is_taken(&data_dir);
    let shown = data_dir.display();
    if is_new && !new && installation.path(MARK_FILE).exists() {
        return Err(Failure::Failed(format!(
            "this machine had a peer, but {shown} has no data: {DATA_LOST}"
        )));
    }
    if new && !is_new {
        return Err(Failure::Failed(format!(
            "{shown} has the data of a peer: to give it up, stop the service and move the directory aside, because it may hold backups"
        )));
    }
    let text = settings::complete(&installation.text, own.name.as_deref(), own.address.as_deref(), || {
        if is_new {
            return settings::default_address();
        }
        Err(Failure::Usage(
            "this machine has the data of a peer, but its address is not in the settings: give --address"
                .into(),
        ))
    })?;
    if !is_new {
        eprintln!(
            "this machine has a peer already, which keeps its data. It may wait for the other peers, so start them, too. Ctrl-C \
             leaves it running; `journalctl -u rscaler` shows what it does"
        );
    }
    let first_start = if is_new { vec![("BOOTSTRAP", "true".to_string())] } else { Vec::new() };
    let outcome = if is_new { "Created a new control plane." } else { "Started the peer of this machine." };
    installation.set_up(at, &text, &first_start).await?.show(format, outcome)
}

/// Joins a control plane.
pub(crate) async fn join(at: &Where, format: Format, args: JoinArgs) -> Done {
    let JoinArgs { peer, join_token_file, own } = args;
    let installation = Installation::open(&own.root).await?;
    let data_dir = installation.data_dir()?;
    if is_taken(&data_dir) {
        return Err(Failure::Failed(format!(
            "this machine has a peer already, which `sudo rscaler init` starts. To give up its data and join as a new peer, \
             stop the service and move {} aside, because it may hold backups",
            data_dir.display()
        )));
    }
    let peer = with_port(&peer);
    let source = settings::address_towards(&peer).map_err(|error| {
        Failure::Usage(format!(
            "cannot reach `{peer}`: {error}. Give the address of a peer, such as 10.0.0.1:7701"
        ))
    })?;
    let text =
        settings::complete(&installation.text, own.name.as_deref(), own.address.as_deref(), || Ok(source))?;
    let token = join_token_in(&join_token_file).map_err(|error| Failure::Usage(error.to_string()))?;
    let token = token.expose().parse::<JoinToken>().map_err(|error| Failure::Usage(error.to_string()))?;
    let first_start = [("JOIN", peer), ("JOIN_TOKEN", token.to_string())];
    installation.set_up(at, &text, &first_start).await?.show(format, "Joined the control plane.")
}

fn with_port(peer: &str) -> String {
    match peer.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) => std::net::SocketAddr::new(ip, settings::PEER_PORT).to_string(),
        Err(_) if peer.contains(':') => peer.to_string(),
        Err(_) => format!("{peer}:{}", settings::PEER_PORT),
    }
}

/// The files of the package.
struct Installation {
    root: PathBuf,
    /// The settings as they were found.
    text: String,
}

impl Installation {
    async fn open(root: &Path) -> Result<Installation, Failure> {
        if root == Path::new("/") && !rustix::process::geteuid().is_root() {
            return Err(Failure::Usage("this sets up a system service: run it with sudo".to_string()));
        }
        let by_hand = "Without the package and systemd, start a peer with `rscaler server`";
        match service::property("LoadState").await {
            Ok(state) if state == "loaded" => {}
            Ok(state) => return Err(Failure::Failed(format!("{} is {state}. {by_hand}", service::UNIT))),
            Err(why) => return Err(Failure::Failed(format!("{why:#}\n  {by_hand}"))),
        }
        let mut installation = Installation { root: root.to_path_buf(), text: String::new() };
        installation.text = match rscaler_util::text::read_file(installation.path(SETTINGS_FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            read => read.with_context(|| format!("cannot read {SETTINGS_FILE}"))?,
        };
        Ok(installation)
    }

    fn path(&self, file: &str) -> PathBuf {
        self.root.join(file.trim_start_matches('/'))
    }

    fn data_dir(&self) -> Result<PathBuf, Failure> {
        let text = settings::complete(&self.text, None, None, || Ok([127, 0, 0, 1].into()))?;
        Ok(parse(&text)?.data_dir)
    }

    /// Writes a file that every user can read. An existing file keeps its owner and its mode.
    fn write(&self, file: &str, text: &str) -> anyhow::Result<()> {
        let path = self.path(file);
        write_readable(&path, text).with_context(|| format!("cannot write {}", path.display()))
    }

    /// Runs the peer with the settings in `text`. `first_start` is empty if the peer already has data.
    async fn set_up(
        &self,
        at: &Where,
        text: &str,
        first_start: &[(&str, String)],
    ) -> Result<Welcome, Failure> {
        let config = parse(text)?;
        let mut hangup = signal(SignalKind::hangup())?;
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut terminate = signal(SignalKind::terminate())?;
        self.write(SETTINGS_FILE, text)?;
        let work = async {
            self.start(first_start).await?;
            self.connect(at, &config, !first_start.is_empty()).await
        };
        let interrupted = || Err(Failure::Failed("interrupted".to_string()));
        let done = tokio::select! {
            done = work => done,
            _ = hangup.recv() => interrupted(),
            _ = interrupt.recv() => interrupted(),
            _ = terminate.recv() => interrupted(),
        };
        let _ = fs::remove_file(self.path(FIRST_START_FILE));
        // Stop the service only if the peer has no data. A peer with data keeps running, because other peers may be waiting for it.
        if !is_taken(&config.data_dir) {
            service::systemctl(&["stop"]).await?;
        }
        // Check again, because the peer may have got its data just before it was stopped.
        if is_taken(&config.data_dir) {
            self.write(MARK_FILE, "This machine has had a peer, so `rscaler init` does not create another control plane unless you ask for it.\n")?;
            return done.map_err(|failure| {
                failure.and("\n  the peer keeps its data: `sudo rscaler init` continues its set-up")
            });
        }
        self.write(SETTINGS_FILE, &self.text)?;
        service::systemctl(&["disable"]).await?;
        done
    }

    /// Enables the unit, and waits until it has started.
    async fn start(&self, first_start: &[(&str, String)]) -> Done {
        let file = self.path(FIRST_START_FILE);
        let variables: String =
            first_start.iter().map(|(name, value)| format!("{ENV_PREFIX}{name}={value}\n")).collect();
        durable::write(&file, variables.as_bytes())
            .with_context(|| format!("cannot write {}", file.display()))?;
        service::systemctl(&["enable"]).await?;
        // A peer without data is restarted, because its unit may be waiting between two failed starts.
        let verb = if first_start.is_empty() { "start" } else { "restart" };
        service::systemctl(&[verb, "--no-block"]).await?;
        wait_for("the service to start", has_started).await??;
        Ok(fs::remove_file(&file)?)
    }

    /// Waits until the peer is ready, saves the contexts, and creates the first user if needed. It connects to the address on which the
    /// peer listens, because the address for clients may not be reachable from here.
    async fn connect(&self, at: &Where, config: &Config, is_new: bool) -> Result<Welcome, Failure> {
        let url = crate::server::api_url(config);
        let ready = wait_for("the peer to be ready", async || {
            if let Err(ended) = has_started().await? {
                return Ok(Err(ended));
            }
            let local = self.local_context(config)?;
            match connection::connect_without_retries(local.clone())?.ready().await {
                Err(error @ Error::Untrusted(_)) => Ok(Err(error.into())),
                Err(error) => Err(error.into()),
                Ok(()) => Ok(Ok(local)),
            }
        });
        let local = ready.await??;
        let admin = as_admin(&local, config).await?;
        // If a certificate is configured, the saved context uses the URL for clients and does not name the certificate's file. That
        // file gets renewed, may be readable only by the peer, and is valid only for that URL.
        let place = match config.api_tls {
            Some(_) => Context { api: url.clone(), ca: at.ca(), ..Context::default() },
            None => local,
        };
        let token = admin.as_ref().map(|(token, _)| token.clone());
        contexts::save(&Context { token, ..place.clone() }, admin.is_some() || is_new).await;
        let InitialSecrets { password, recovery_key } = match &admin {
            Some((_, client)) => create_initial_objects(client).await?,
            None => InitialSecrets::default(),
        };
        Ok(Welcome { url, ca: place.ca, password, recovery_key, has_token: admin.is_some() })
    }

    /// Returns the context with which this machine reaches its own peer. Fails as long as the peer has not written its certificates.
    fn local_context(&self, config: &Config) -> Result<Context, Failure> {
        let ca = match &config.api_tls {
            Some(files) => Some(files.cert.clone()),
            None if config.api.ip().is_loopback() => None,
            None => {
                // There is no `ca.crt` if somebody has put a certificate of their own into the data directory.
                let trusted = read_of_peer(&config.data_dir, "ca.crt")
                    .or_else(|_| read_of_peer(&config.data_dir, "api.crt"))?;
                self.write(AUTHORITY_FILE, &trusted)?;
                Some(self.path(AUTHORITY_FILE))
            }
        };
        let mut address = config.api;
        if address.ip().is_unspecified() {
            address.set_ip([127, 0, 0, 1].into());
        }
        let api = format!("{}://{address}", if ca.is_some() { "https" } else { "http" });
        Ok(Context { api, ca: ca.map(|file| file.display().to_string()), ..Context::default() })
    }
}

/// Writes a file, and makes it readable by all if it is new. An existing file keeps its permissions.
fn write_readable(path: &Path, text: &str) -> io::Result<()> {
    let is_new = !path.exists();
    if let Some(parent) = path.parent() {
        rscaler_sandbox::python::create_readable(parent)?;
    }
    fs::write(path, text)?;
    if is_new {
        fs::set_permissions(path, Permissions::from_mode(0o644))?;
    }
    Ok(())
}

fn parse(text: &str) -> Result<Config, Failure> {
    let mut layers = Layers::default();
    layers.add_yaml(text, SETTINGS_FILE);
    layers.remove_first_start_settings();
    layers.read().map_err(|errors| Failure::Usage(errors.to_string()))
}

/// Returns an error while systemd is still starting the unit. After that, returns `Ok` with the result of the start.
async fn has_started() -> Result<Done, Failure> {
    if !service::property("Job").await?.is_empty() {
        return Err(Failure::Failed(service::property("StatusText").await?));
    }
    Ok(match service::property("ActiveState").await?.as_str() {
        "active" => Ok(()),
        _ => {
            let log = service::last_log_lines().await.replace('\n', "\n  ");
            Err(Failure::Failed(format!(
                "the peer has stopped. The end of `journalctl -u rscaler`:\n  {log}"
            )))
        }
    })
}

/// Repeats `attempt` until it succeeds, and regularly prints why it still fails.
async fn wait_for<T>(what: &str, attempt: impl AsyncFn() -> Result<T, Failure>) -> Result<T, Failure> {
    let deadline = Instant::now() + READY_TIMEOUT;
    let mut next_report = Instant::now() + PROGRESS_INTERVAL;
    loop {
        let why = match attempt().await {
            Ok(seen) => return Ok(seen),
            Err(failure) => output::printable(&failure.message().unwrap_or_default()),
        };
        if Instant::now() > deadline {
            return Err(Failure::NoAnswer(format!(
                "gave up waiting for {what}: {why}\n  see `sudo rscaler doctor`"
            )));
        }
        if Instant::now() > next_report {
            eprintln!("waiting for {what}: {why}");
            next_report = Instant::now() + PROGRESS_INTERVAL;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Reads a file of the data directory without following a link, so that the directory's owner can't make root read another file.
pub(super) fn read_of_peer(data_dir: &Path, name: &str) -> anyhow::Result<String> {
    let path = data_dir.join(name);
    let mut text = String::new();
    let file = OpenOptions::new().read(true).custom_flags(libc::O_NOFOLLOW).open(&path);
    file.and_then(|mut file| file.read_to_string(&mut text))
        .with_context(|| format!("cannot read {}", path.display()))?;
    Ok(text)
}

/// Returns the first admin token, and a client that uses it. Only the first peer has this token, and it may have been deleted.
async fn as_admin(place: &Context, config: &Config) -> Result<Option<(String, Client)>, Failure> {
    let Ok(token) = read_of_peer(&config.data_dir, crate::server::admin_token::FILE) else { return Ok(None) };
    let token = token.trim().to_string();
    let client = connection::connect(Context { token: Some(token.clone()), ..place.clone() })?;
    match client.whoami().await {
        Ok(_) => Ok(Some((token, client))),
        Err(error) if error.status() == Some(401) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// The secrets that [`create_initial_objects`] has made. They are shown to the user once.
#[derive(Default)]
struct InitialSecrets {
    password: Option<String>,
    recovery_key: Option<RecoveryKey>,
}

/// Gives a control plane without users its first user, and fetches its recovery key.
async fn create_initial_objects(client: &Client) -> Result<InitialSecrets, Failure> {
    if !client.list::<Value>(Kind::User, None, 1).await?.is_empty() {
        return Ok(InitialSecrets::default());
    }
    // A failure is only reported: somebody may have saved the key of an existing control plane already.
    let recovery_key = recovery_key::create(client, false).await;
    if let Err(failure) = &recovery_key {
        eprintln!("no recovery key was made: {}", failure.message().unwrap_or_default());
    }
    let recovery_key = recovery_key.ok();
    let password = Alphanumeric.sample_string(&mut rand::rng(), PASSWORD_CHARS);
    client.create(Kind::User, &json!({"name": FIRST_USER, "role": "admin", "password": password})).await?;
    Ok(InitialSecrets { password: Some(password), recovery_key })
}
