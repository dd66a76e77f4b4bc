//! The settings of a peer. They come from a file, the environment and flags; flags override the environment, which overrides
//! the file. All errors are reported at once, each with its source.
//!
//! Every setting has one name: `data_dir` in the file, `RSCALER_SERVER_DATA_DIR` in the environment, `--data-dir` as a flag.
//! The file is a flat YAML mapping. [`SETTINGS`] lists all settings. (`RSCALER_API` and `RSCALER_TOKEN`, without `SERVER`, are
//! settings of the client.)

mod error;
mod peers;
mod read;

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::diagnosis::DiskTrend;
use crate::telemetry::LogFormat;
use rscaler_ssh::Secret;

pub(crate) use peers::Peers;
pub(crate) use read::{InvalidSettings, Layers, join_token_in};

/// The prefix of settings in the environment.
pub(crate) const ENV_PREFIX: &str = "RSCALER_SERVER_";

/// Every setting with its description.
pub const SETTINGS: &[(&str, &str)] = &[
    (
        "data_dir",
        "directory for this peer's data [default: with peers, `/var/lib/rscaler`, or `~/.local/state/rscaler/peer` for ordinary users]",
    ),
    (
        "name",
        "name of this peer in the control plane [default: the machine's name; with peers: its host there]",
    ),
    ("api", "host:port on which the API listens [default: 127.0.0.1:7700]"),
    ("api_url", "URL of the API for clients, if it differs from api"),
    (
        "api_cert",
        "PEM file with the API's certificate chain [default: signed by the control plane's authority, none on loopback]",
    ),
    ("api_key", "PEM file with the private key of api_cert"),
    (
        "trusted_proxies",
        "reverse proxies whose X-Forwarded-For names the client, such as `10.0.0.5,10.1.0.0/24` [default: none]",
    ),
    ("peer", "host:port on which this peer listens for other peers [default: 127.0.0.1:7701]"),
    ("peer_advertise", "host:port where other peers reach this one, if it differs from peer"),
    ("bootstrap", "create a new control plane (only at the first start)"),
    (
        "join",
        "host:port of a peer of the control plane: to join it at the first start, and later to find peers that have moved",
    ),
    ("join_token", "join token from `rscaler peers token`"),
    ("join_token_file", "file with the join token; `-`: standard input"),
    (
        "peers",
        "host:port of all peers, such as `a:7701,b:7701,c:7701`: they create the control plane, and join it, by themselves",
    ),
    ("peers_secret_file", "file with the secret that all of `peers` share: at least 32 random characters"),
    (
        "admin_token_file",
        "file with the first admin token of a new control plane: at least 32 characters [default: a random one, in admin.token]",
    ),
    (
        "admin_password_file",
        "file with the password of the user `admin` of a new control plane [default: no user]",
    ),
    ("log_format", "text or json [default: text]"),
    (
        "log",
        "filter for log lines, such as `info,rscaler::ssh=debug`; libraries log from `warn` on [default: info]",
    ),
    ("heartbeat", "time between two heartbeats of the leader [default: 50ms]"),
    ("election_timeout", "after this time without a heartbeat another leader is elected [default: 200ms]"),
    ("renew_every", "how often this peer renews its session while there is work [default: 400ms]"),
    ("tasks_max", "how many tasks this peer runs at once [default: 64]"),
    ("labels", "labels of this peer, such as `zone=eu-1,net=dmz`, which hosts can require"),
    ("grace", "how long an orderly stop may take [default: 30s]"),
    (
        "requests_per_second",
        "average number of requests per second for one token; bursts may be twice as large [default: 500]",
    ),
    ("python", "Python interpreter for Fabric and Ansible, or `none` [default: the system's]"),
    ("allow_unconfined", "run Fabric and Ansible even if this machine can't confine them [default: false]"),
    (
        "script_memory",
        "memory for one Fabric script or playbook, such as 2GiB [default: half of the machine's]",
    ),
    ("script_disk", "disk space for one Fabric script or playbook [default: 8GiB]"),
    ("java_home", "directory of the Java runtime for JMX, or `none` [default: the first that is found]"),
    ("ssh_connect_timeout", "time limit for a TCP connection to a host [default: 5s]"),
    ("ssh_login_timeout", "time limit for the SSH handshake, and again for the login [default: 15s]"),
    ("ssh_keepalive", "after this time without data a host is sent a keepalive request [default: 6s]"),
    ("ssh_idle_close", "after this time an unused connection is closed [default: 15m]"),
];

/// The settings of a peer.
#[derive(Clone, Debug)]
pub(crate) struct Config {
    /// The directory for the peer's data.
    pub data_dir: PathBuf,
    /// The peer's name. Only used when it bootstraps or joins a control plane.
    pub name: String,
    /// The address on which the API listens. Port 0 means any free port.
    pub api: SocketAddr,
    /// The URL for clients, if it differs from `api`.
    pub api_url: Option<String>,
    /// The certificate chain and key of the API.
    pub api_tls: Option<TlsFiles>,
    /// The proxies that may name the address of a client.
    pub trusted_proxies: rscaler_server::server::TrustedProxies,
    /// The `host:port` on which this peer listens for other peers. Port 0 means any free port.
    pub peer: String,
    /// Whether `peer` or `peer_advertise` was set.
    pub has_address: bool,
    /// The `host:port` where other peers reach this one, if it differs from `peer`.
    pub peer_advertise: Option<String>,
    /// Whether the peer starts with existing data, bootstraps or joins.
    pub start: Start,
    /// All peers, if they are declared.
    pub peers: Option<Peers>,
    /// The first token of a new control plane, if it is given.
    pub admin_token: Option<Secret>,
    /// The password of the first user of a new control plane, if it is given.
    pub admin_password: Option<Secret>,
    /// The `host:port` of another peer, which is tried if peers do not answer at their recorded addresses.
    pub contact: Option<String>,
    /// Whether `bootstrap` is set although the peer has data.
    pub has_stale_bootstrap: bool,
    /// The format of log lines.
    pub log_format: LogFormat,
    /// The filter for log lines.
    pub log: String,
    /// The times of heartbeats and elections.
    pub timers: rscaler_replication::engine::consensus::Timers,
    /// How often the peer's session is renewed: 50 ms to 1 s.
    pub renew_every: Duration,
    /// How many tasks run at once: 1 to 10,000.
    pub tasks_max: u32,
    /// Labels of the form `NAME=VALUE`, which nodes can require.
    pub labels: Vec<String>,
    /// How long an orderly stop may take: 1 s to 1 h.
    pub grace: Duration,
    /// The average number of requests per second for one token: 1 to 10 million.
    pub requests_per_second: u32,
    /// Limits for connections to nodes.
    pub ssh: rscaler_ssh::Options,
    /// The Java runtime for JMX.
    pub java: rscaler_jvm::JavaChoice,
    /// Which Python interpreter to use for scripts.
    pub python: rscaler_sandbox::python::PythonChoice,
    /// Whether scripts run even if they can't be confined.
    pub allow_unconfined: bool,
    /// The memory and disk space of each script.
    pub script_limits: rscaler_sandbox::Limits,
}

/// A certificate chain and its key, PEM.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct TlsFiles {
    /// The chain, beginning with the API's own certificate.
    pub cert: PathBuf,
    pub key: PathBuf,
}

/// How a peer starts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Start {
    /// With the data in its data directory.
    Open,
    /// As the first peer of a new control plane.
    Bootstrap,
    /// As a new peer of an existing control plane.
    Join {
        /// `host:port` of a peer of that control plane.
        addr: String,
        token: Secret,
    },
    /// As one of the declared peers, which find out together whether there is a control plane.
    Declared,
}

impl Config {
    /// Reads the file, the environment and the flags.
    ///
    /// # Errors
    /// [`InvalidSettings`] with all errors.
    pub(crate) fn read(flags: &Flags) -> Result<Config, InvalidSettings> {
        let mut layers = Layers::default();
        if let Some(path) = &flags.config {
            layers.add_file(path);
        }
        layers.add_environment(std::env::vars_os());
        layers.add_flags(flags);
        if flags.resume {
            layers.remove_first_start_settings();
        }
        layers.read()
    }

    /// Reads only a file, without the settings of the first start.
    ///
    /// # Errors
    /// [`InvalidSettings`] with all errors.
    pub(crate) fn of_file(path: &std::path::Path) -> Result<Config, InvalidSettings> {
        let mut layers = Layers::default();
        layers.add_file(path);
        layers.remove_first_start_settings();
        layers.read()
    }

    /// Returns warnings about settings that are probably wrong, although a peer can start with them. Each warning begins with the name of
    /// its setting.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let warnings = [
            ("log", crate::telemetry::warning_of_unknown_level(&self.log)),
            ("api_url", self.api_url.as_deref().and_then(warning_of_wildcard)),
            ("peer_advertise", self.peer_advertise.as_deref().and_then(warning_of_wildcard)),
        ];
        warnings.into_iter().filter_map(|(name, warning)| Some(format!("`{name}`: {}", warning?))).collect()
    }

    /// The options for [`crate::server::run`]. `api_url` is where the API is reached.
    pub(crate) fn server_options(
        &self,
        api_url: impl Into<String>,
        disk: DiskTrend,
        rivals: tokio::sync::watch::Receiver<crate::server::rivals::Rivals>,
    ) -> crate::server::Options {
        rscaler_sandbox::configure(&self.data_dir, self.allow_unconfined, self.script_limits);
        crate::server::Options {
            renew_every: self.renew_every,
            election_timeout: self.timers.election_timeout(),
            tasks_max: self.tasks_max,
            labels: self.labels.clone(),
            grace: self.grace,
            ssh: self.ssh.clone(),
            java: rscaler_jvm::Options::new(&self.java),
            python: self.python_for_scripts(),
            demo: std::env::var_os(rscaler_demo::SOCKET_VARIABLE).map(PathBuf::from),
            machine: Some(crate::diagnosis::Machine::new(self).with_trend(disk).with_rivals(rivals)),
            ..crate::server::Options::new(api_url)
        }
    }

    /// Returns `None` if this peer has no Python, or may not run scripts.
    fn python_for_scripts(&self) -> Option<rscaler_sandbox::python::Python> {
        let python = rscaler_sandbox::python::find(&self.python)?;
        rscaler_sandbox::may_run_scripts(&self.data_dir, self.allow_unconfined).then_some(python)
    }
}

/// Returns a warning if an address or a URL is a wildcard. A peer can listen on it, but no other machine can connect to it.
fn warning_of_wildcard(text: &str) -> Option<String> {
    let rest = text.split_once("://").map_or(text, |(_, rest)| rest);
    let authority = rest.split('/').next().unwrap_or(rest);
    let is_any_host = ["0.0.0.0", "[::]"]
        .iter()
        .any(|any| authority.strip_prefix(any).is_some_and(|port| port.is_empty() || port.starts_with(':')));
    (is_any_host || authority.ends_with(":0")).then(|| {
        format!("others can't connect to `{text}`: give this machine's name or address, and the real port")
    })
}

/// The flags of `rscaler server`. They stay text here, because [`Layers`] checks them together with the file and the
/// environment.
#[derive(clap::Args, Clone, Default)]
pub(crate) struct Flags {
    /// File with settings (YAML)
    #[arg(long, value_name = "FILE", env = "RSCALER_SERVER_CONFIG")]
    pub config: Option<PathBuf>,
    /// Directory for this peer's data [default: with --peers, `/var/lib/rscaler`, or `~/.local/state/rscaler/peer` for ordinary users]
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<String>,
    /// Name of this peer in the control plane [default: the machine's name]
    #[arg(long)]
    pub name: Option<String>,
    /// Address on which the API listens [default: 127.0.0.1:7700]
    #[arg(long, value_name = "HOST:PORT")]
    pub api: Option<String>,
    /// URL of the API for clients, if it differs from --api
    #[arg(long, value_name = "URL")]
    pub api_url: Option<String>,
    /// PEM file with the API's certificate chain [default: signed by the control plane's authority, none on loopback]
    #[arg(long, value_name = "FILE")]
    pub api_cert: Option<String>,
    /// PEM file with the private key of --api-cert
    #[arg(long, value_name = "FILE")]
    pub api_key: Option<String>,
    /// Address on which this peer listens for other peers [default: 127.0.0.1:7701]
    #[arg(long, value_name = "HOST:PORT")]
    pub peer: Option<String>,
    /// Address where other peers reach this one, if it differs from --peer
    #[arg(long, value_name = "HOST:PORT")]
    pub peer_advertise: Option<String>,
    /// Create a new control plane (only at the first start)
    #[arg(long)]
    pub bootstrap: bool,
    /// Join the control plane of the peer at this address. At later starts: look there for peers that have moved
    #[arg(long, value_name = "HOST:PORT")]
    pub join: Option<String>,
    /// File with the join token from `rscaler peers token`; `-`: ask for it, or read it from standard input
    #[arg(long, value_name = "FILE", conflicts_with = "join_token")]
    pub join_token_file: Option<String>,
    /// The join token itself. Every user of this machine can see it: prefer --join-token-file or RSCALER_SERVER_JOIN_TOKEN
    // A token may begin with a hyphen.
    #[arg(long, value_name = "TOKEN", allow_hyphen_values = true)]
    pub join_token: Option<String>,
    /// All peers, the same on each: they create the control plane, and join it, by themselves
    #[arg(long, value_name = "HOST:PORT,...")]
    pub peers: Option<String>,
    /// File with the secret that all of --peers share: at least 32 random characters
    #[arg(long, value_name = "FILE")]
    pub peers_secret_file: Option<String>,
    /// File with the first admin token of a new control plane [default: a random one, in admin.token]
    #[arg(long, value_name = "FILE")]
    pub admin_token_file: Option<String>,
    /// File with the password of the user `admin` of a new control plane [default: no user]
    #[arg(long, value_name = "FILE")]
    pub admin_password_file: Option<String>,
    /// Format of log lines: text or json
    #[arg(long, value_name = "FORMAT")]
    pub log_format: Option<String>,
    /// Filter for log lines, such as `info,rscaler::ssh=debug`
    #[arg(long, value_name = "FILTER")]
    pub log: Option<String>,
    /// How many tasks this peer runs at once [default: 64]
    #[arg(long, value_name = "N")]
    pub tasks_max: Option<String>,
    /// Labels of this peer, such as `zone=eu-1,net=dmz`; nodes with `peer_labels` are only assigned to peers that have them
    #[arg(long, value_name = "LABELS")]
    pub labels: Option<String>,
    /// How long an orderly stop may take [default: 30s]
    #[arg(long, value_name = "DURATION")]
    pub grace: Option<String>,
    /// Directory of the Java runtime for JMX, or `none` [default: the first that is found]
    #[arg(long, value_name = "DIR")]
    pub java_home: Option<String>,
    /// Python interpreter for Fabric and Ansible, or `none` [default: the system's]
    #[arg(long, value_name = "PROGRAM")]
    pub python: Option<String>,
    /// How often this peer renews its session [default: 400ms]
    #[arg(long, value_name = "DURATION", hide = true)]
    pub renew_every: Option<String>,
    /// Continue after the disk was full, with the data in the data directory
    #[arg(long, hide = true)]
    pub resume: bool,
}

impl Flags {
    /// The flags that were given, keyed by the setting's name.
    pub(crate) fn settings(&self) -> BTreeMap<&'static str, String> {
        let given = [
            ("data_dir", &self.data_dir),
            ("name", &self.name),
            ("api", &self.api),
            ("api_url", &self.api_url),
            ("api_cert", &self.api_cert),
            ("api_key", &self.api_key),
            ("peer", &self.peer),
            ("peer_advertise", &self.peer_advertise),
            ("join", &self.join),
            ("join_token", &self.join_token),
            ("join_token_file", &self.join_token_file),
            ("peers", &self.peers),
            ("peers_secret_file", &self.peers_secret_file),
            ("admin_token_file", &self.admin_token_file),
            ("admin_password_file", &self.admin_password_file),
            ("log_format", &self.log_format),
            ("log", &self.log),
            ("tasks_max", &self.tasks_max),
            ("labels", &self.labels),
            ("grace", &self.grace),
            ("java_home", &self.java_home),
            ("python", &self.python),
            ("renew_every", &self.renew_every),
        ];
        let given = given.into_iter().filter_map(|(name, value)| Some((name, value.clone()?)));
        given.chain(self.bootstrap.then(|| ("bootstrap", "true".to_string()))).collect()
    }
}

impl fmt::Debug for Flags {
    /// Hides the join token.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut settings = self.settings();
        if let Some(token) = settings.get_mut("join_token") {
            *token = "***".to_string();
        }
        f.debug_struct("Flags").field("config", &self.config).field("settings", &settings).finish()
    }
}

#[cfg(test)]
#[path = "config_test.rs"]
mod tests;
