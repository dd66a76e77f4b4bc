//! Reads a [`Config`] from several layers of settings.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::Duration;

use rscaler_documents::parse_flag;
use rscaler_model::{Capabilities, InvalidName};
use rscaler_replication::engine::consensus::Timers;
use rscaler_replication::engine::identity::is_taken;
use rscaler_types::Span;

use super::error::InvalidValue;
use super::peers::{self, OwnSettings, Peers};
use super::{Config, ENV_PREFIX, Flags, SETTINGS, Start, TlsFiles};
use crate::telemetry::{self, LogFormat};
use rscaler_cli::prompt;
use rscaler_jvm::{JavaChoice, libjvm};
use rscaler_sandbox::python;
use rscaler_sandbox::python::PythonChoice;
use rscaler_ssh::Secret;

/// The maximum size of a settings file.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// The settings that have several items, with commas between them. A file may also have them as a list or as pairs.
const LISTS: [&str; 3] = ["labels", "peers", "trusted_proxies"];
const FIRST_START_SETTINGS: [&str; 4] = ["bootstrap", "join", "join_token", "join_token_file"];
/// The peers' secret, and a token that the user supplies, must have at least this many characters. In hexadecimal digits, that is 128
/// bits.
pub(super) const SECRET_CHARS_MIN: usize = 32;
pub(super) const LABELS_MAX: usize = 16;

/// All errors in the settings, one line each.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct InvalidSettings(pub Vec<String>);

impl fmt::Display for InvalidSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.as_slice() {
            [one] => f.write_str(one),
            many => {
                write!(f, "{} settings are invalid:", many.len())?;
                many.iter().try_for_each(|error| write!(f, "\n  - {error}"))
            }
        }
    }
}

impl std::error::Error for InvalidSettings {}

/// The settings as text, each with its source. Later layers override earlier ones.
#[derive(Default)]
pub(crate) struct Layers {
    values: BTreeMap<&'static str, (String, String)>,
    errors: Vec<String>,
    /// Whether the settings are read for a peer that has started before, perhaps as another user.
    has_started: bool,
}

impl Layers {
    /// Adds a settings file.
    pub(crate) fn add_file(&mut self, path: &Path) {
        match read_file(path) {
            Ok(text) => self.add_yaml(&text, &path.display().to_string()),
            Err(error) => self.errors.push(format!("{}: can't be read: {error}", path.display())),
        }
    }

    /// Adds the text of a settings file. `file` is its name for error messages.
    pub(crate) fn add_yaml(&mut self, text: &str, file: &str) {
        if let Err(error @ rscaler_documents::Error::OddSpace { .. }) = rscaler_documents::parse(text) {
            self.errors.push(format!("{file}: {error}"));
            return;
        }
        let parsed: Result<Option<BTreeMap<String, serde_norway::Value>>, _> = serde_norway::from_str(text);
        let entries = match parsed {
            Ok(entries) => entries.unwrap_or_default(),
            Err(error) => {
                self.errors.push(format!("{file}: it must be a mapping of settings: {error}"));
                return;
            }
        };
        for (name, value) in entries {
            let text = match value {
                serde_norway::Value::Null if SETTINGS.iter().any(|(known, _)| *known == name) => continue,
                serde_norway::Value::String(text) => text,
                serde_norway::Value::Bool(flag) => flag.to_string(),
                serde_norway::Value::Number(number) => number.to_string(),
                _ if LISTS.contains(&name.as_str()) => match joined_items(text, &name) {
                    Some(items) if items.is_empty() => continue,
                    Some(items) => items,
                    None => {
                        self.errors.push(format!("{file}: each item of `{name}` must be a single value"));
                        continue;
                    }
                },
                _ => {
                    self.errors.push(format!("{file}: `{name}` must be a single value"));
                    continue;
                }
            };
            self.add(&name, text, format!("`{name}` in {file}"), || format!("{file}: `{name}`"));
        }
    }

    /// Adds the settings in these environment variables.
    pub(crate) fn add_environment(&mut self, variables: impl Iterator<Item = (OsString, OsString)>) {
        for (name, value) in variables {
            let Some(name) = name.to_str().and_then(|name| name.strip_prefix(ENV_PREFIX)) else { continue };
            // This is the path of the settings file, not a setting in it.
            if name == "CONFIG" {
                continue;
            }
            if is_kubernetes_service_variable(name) {
                continue;
            }
            let source = format!("{ENV_PREFIX}{name}");
            match value.into_string() {
                Ok(text) => self.add(&name.to_lowercase(), text, source.clone(), || source.clone()),
                Err(_) => self.errors.push(format!("{source} is not text (UTF-8)")),
            }
        }
    }

    pub(crate) fn add_flags(&mut self, flags: &Flags) {
        for (name, text) in flags.settings() {
            let flag = format!("--{}", name.replace('_', "-"));
            self.values.insert(name, (text, flag));
        }
    }

    /// Removes the settings that are only used at the first start.
    pub(crate) fn remove_first_start_settings(&mut self) {
        for name in FIRST_START_SETTINGS {
            self.values.remove(name);
        }
        self.has_started = true;
    }

    fn add(&mut self, name: &str, text: String, source: String, unknown: impl Fn() -> String) {
        match SETTINGS.iter().find(|(known, _)| *known == name) {
            Some((known, _)) => {
                self.values.insert(known, (text, source));
            }
            None => {
                let hint =
                    similar_setting(name).map_or(String::new(), |near| format!("; did you mean `{near}`?"));
                self.errors.push(format!("{} is not a setting{hint}", unknown()));
            }
        }
    }

    /// Checks and parses all settings.
    ///
    /// # Errors
    /// [`InvalidSettings`].
    pub(crate) fn read(mut self) -> Result<Config, InvalidSettings> {
        let is_declared = self.values.contains_key("peers");
        let given =
            self.take("data_dir").filter(|(dir, _)| !dir.is_empty()).map(|(dir, _)| PathBuf::from(dir));
        let data_dir = given.or_else(|| is_declared.then(peers::default_data_dir).flatten());
        let data_dir = data_dir.unwrap_or_else(|| {
            self.errors
                .push("data_dir is missing: set the directory for this peer's data (--data-dir)".into());
            PathBuf::new()
        });
        let name = self.parse("name", peer_name);
        let api = self.parse("api", socket_addr).unwrap_or(SocketAddr::from(([127, 0, 0, 1], 7700)));
        let api_url = self.parse("api_url", url);
        let api_tls = self.tls();
        let listen = self.parse("peer", host_port);
        let advertise = self.parse("peer_advertise", host_port);
        let peers = self.peers(listen.as_deref(), advertise.as_deref(), name.as_deref());
        let name = name.or_else(|| peers.as_ref().map(Peers::name)).unwrap_or_else(machine_name);
        let peer_advertise = peers.as_ref().map(|peers| peers.own.clone()).or(advertise);
        let has_address = listen.is_some() || peer_advertise.is_some();
        let peer = listen.or_else(|| peers.as_ref().map(Peers::listen));
        let peer = peer.unwrap_or_else(|| "127.0.0.1:7701".to_string());
        let contact = self.peek("join").and_then(|text| host_port(text).ok());
        let asks_for_bootstrap = self.peek("bootstrap").and_then(parse_flag) == Some(true);
        let start = self.start(&data_dir, is_declared);
        let admin_token = self.first_admin("admin_token_file", &start, admin_token);
        let admin_password = self.first_admin("admin_password_file", &start, admin_password);
        let has_stale_bootstrap = asks_for_bootstrap && start == Start::Open;
        let log_format = self.parse("log_format", str::parse::<LogFormat>).unwrap_or_default();
        let log = self
            .parse("log", |text| telemetry::check_filter(text).map(|()| text.to_string()))
            .map_or_else(|| telemetry::DEFAULT_FILTER.to_string(), telemetry::with_level);
        let ms = Duration::from_millis;
        let second = Duration::from_secs(1);
        let timers = self.timers();
        let renew_every = self.duration_between("renew_every", ms(50), second).unwrap_or(ms(400));
        let tasks_max = self.parse("tasks_max", |text| count_up_to(10_000, text));
        let labels = self.parse("labels", peer_labels);
        let grace = self.duration_between("grace", second, second * 3600).unwrap_or(second * 30);
        let requests_per_second = self.parse("requests_per_second", |text| count_up_to(10_000_000, text));
        let trusted_proxies = self.parse("trusted_proxies", str::parse).unwrap_or_default();
        let ssh = self.ssh_options();
        let java = self.parse("java_home", java).unwrap_or_default();
        let python = self.parse("python", python_choice).unwrap_or_default();
        let allow_unconfined = self.parse("allow_unconfined", boolean).unwrap_or(false);
        let script_limits = rscaler_sandbox::Limits {
            memory: self.parse("script_memory", script_size),
            disk: self.parse("script_disk", script_size),
        };
        if !self.errors.is_empty() {
            return Err(InvalidSettings(self.errors));
        }
        Ok(Config {
            data_dir,
            name,
            api,
            api_url,
            api_tls,
            peer,
            has_address,
            peer_advertise,
            start,
            peers,
            admin_token,
            admin_password,
            contact,
            has_stale_bootstrap,
            log_format,
            log,
            timers,
            renew_every,
            tasks_max: tasks_max.unwrap_or(64),
            labels: labels.unwrap_or_default(),
            grace,
            trusted_proxies,
            requests_per_second: requests_per_second.unwrap_or(500),
            ssh,
            java,
            python,
            allow_unconfined,
            script_limits,
        })
    }

    /// The text of a setting. Unlike `take`, this leaves the setting in place.
    fn peek(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(|(text, _)| text.trim())
    }

    fn ssh_options(&mut self) -> rscaler_ssh::Options {
        let second = Duration::from_secs(1);
        let mut ssh = rscaler_ssh::Options::default();
        let times = [
            ("ssh_connect_timeout", &mut ssh.connect_timeout, Duration::from_millis(100), second * 300),
            ("ssh_login_timeout", &mut ssh.login_timeout, Duration::from_millis(100), second * 300),
            ("ssh_keepalive", &mut ssh.keepalive_interval, second, second * 3600),
            ("ssh_idle_close", &mut ssh.idle_close, second * 10, second * 86_400),
        ];
        for (name, time, min, max) in times {
            if let Some(given) = self.duration_between(name, min, max) {
                *time = given;
            }
        }
        ssh
    }

    fn take(&mut self, name: &'static str) -> Option<(String, String)> {
        self.values.remove(name)
    }

    /// Takes a setting and parses it. Returns `None` if it is not set or invalid. An invalid value is also added to `errors`.
    fn parse<T, E: fmt::Display>(
        &mut self,
        name: &'static str,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Option<T> {
        let (text, source) = self.take(name)?;
        match parse(text.trim()) {
            Ok(value) => Some(value),
            Err(why) => {
                self.errors.push(format!("{source}: {why}"));
                None
            }
        }
    }

    fn duration_between(&mut self, name: &'static str, min: Duration, max: Duration) -> Option<Duration> {
        self.parse(name, |text| match text.parse::<Span>().ok().map(Duration::from) {
            Some(time) if (min..=max).contains(&time) => Ok(time),
            Some(_) => Err(InvalidValue::DurationOutOfRange { text: text.to_string(), min, max }),
            None => Err(InvalidValue::NotADuration(text.to_string())),
        })
    }

    fn timers(&mut self) -> Timers {
        let ms = Duration::from_millis;
        let usual = Timers::default();
        let given = self.duration_between("heartbeat", ms(10), ms(100));
        let heartbeat = given.unwrap_or(usual.heartbeat);
        // The lower bound leaves a vote time to sync to disk. The upper bound keeps sessions from expiring during an election.
        let timeout = self.duration_between("election_timeout", (heartbeat * 4).max(ms(100)), ms(900));
        let otherwise = given.map_or(usual.election_timeout(), |heartbeat| (heartbeat * 9).max(ms(100)));
        Timers::of(heartbeat, timeout.unwrap_or(otherwise))
    }

    fn tls(&mut self) -> Option<TlsFiles> {
        match (self.take("api_cert"), self.take("api_key")) {
            (Some((cert, _)), Some((key, _))) => Some(TlsFiles { cert: cert.into(), key: key.into() }),
            (None, None) => None,
            (Some((_, source)), None) => {
                self.errors.push(format!("{source}: a certificate needs its key (--api-key)"));
                None
            }
            (None, Some((_, source))) => {
                self.errors.push(format!("{source}: a key needs its certificate (--api-cert)"));
                None
            }
        }
    }

    fn peers(&mut self, listen: Option<&str>, advertise: Option<&str>, name: Option<&str>) -> Option<Peers> {
        match (self.values.get("peers"), self.values.get("peers_secret_file")) {
            (Some((_, source)), None) => self.errors.push(format!(
                "{source}: the peers need a common secret: make one with `openssl rand -hex 32`, and name its file with \
                 --peers-secret-file"
            )),
            (None, Some((_, source))) => {
                self.errors.push(format!("{source}: it needs the addresses of all peers (--peers)"));
            }
            _ => {}
        }
        let has_started = self.has_started;
        let secret = self.parse("peers_secret_file", |file| match long_secret(file) {
            Err(_) if has_started => Ok(None),
            read => read.map(Some),
        });
        let name = name.map_or_else(host_name, String::from);
        let (addrs, own) = self.parse("peers", |text| {
            let addrs = peers::list(text)?;
            let own = peers::own_address(&addrs, &OwnSettings { listen, advertise, name: &name })?;
            Ok::<_, InvalidValue>((addrs, own))
        })?;
        Some(Peers { addrs, own, secret: secret.flatten() })
    }

    /// Reads a file with a credential of the first admin.
    fn first_admin(
        &mut self,
        name: &'static str,
        start: &Start,
        read: fn(&str) -> Result<Secret, InvalidValue>,
    ) -> Option<Secret> {
        match start {
            Start::Bootstrap | Start::Declared if !self.has_started => self.parse(name, read),
            Start::Join { .. } => self.parse(name, |_| Err(InvalidValue::OnlyForNewControlPlane)),
            // Read the file if possible, because it is still needed if the first start was interrupted. It may be gone, which is no
            // error.
            _ => self.take(name).and_then(|(file, _)| read(file.trim()).ok()),
        }
    }

    fn start(&mut self, data_dir: &Path, is_declared: bool) -> Start {
        if is_taken(data_dir) {
            // The command line or the file may still contain the settings of the first start.
            for name in FIRST_START_SETTINGS {
                self.take(name);
            }
            return Start::Open;
        }
        let bootstrap = self.parse("bootstrap", boolean);
        let is_first = bootstrap.unwrap_or(false);
        let join = self.parse("join", host_port);
        let token = match (self.take("join_token"), self.take("join_token_file")) {
            (Some((text, _)), None) => Some(Secret::new(text.trim())),
            (None, Some((file, source))) => match join_token_in(&file) {
                Ok(token) => Some(token),
                Err(why) => return self.invalid_start(&format!("{source}: {why}")),
            },
            (None, None) => None,
            (Some(_), Some(_)) => return self.invalid_start("use join_token or join_token_file, not both"),
        };
        match (is_first, join, token) {
            (false, None, None) if is_declared => Start::Declared,
            _ if is_declared => self.invalid_start(
                "with `peers`, the peers create and join the control plane by themselves: omit bootstrap, join and join_token",
            ),
            (false, None, None) => Start::Open,
            (true, None, None) => Start::Bootstrap,
            (false, Some(addr), Some(token)) => Start::Join { addr, token },
            (true, _, _) => self.invalid_start("use either bootstrap, or join with join_token, not both"),
            (false, Some(_), None) => {
                self.invalid_start(
                    "join needs the token that `rscaler peers token` prints on the control plane: --join-token-file, or \
                     RSCALER_SERVER_JOIN_TOKEN",
                )
            }
            (false, None, Some(_)) => {
                self.invalid_start("join_token needs join: the address of a peer to join through")
            }
        }
    }

    fn invalid_start(&mut self, why: &str) -> Start {
        self.errors.push(why.to_string());
        Start::Open
    }
}

/// Reads the join token from a file or from standard input.
pub(crate) fn join_token_in(file: &str) -> Result<Secret, InvalidValue> {
    let text = match file {
        "-" => prompt::secret_line("join token").map_err(InvalidValue::UnreadableInput)?,
        _ => text_in(file)?,
    };
    match text.trim() {
        "" => Err(InvalidValue::NoJoinToken { file: file.to_string() }),
        token => Ok(Secret::new(token)),
    }
}

/// Whether Kubernetes has set this variable for a service such as `rscaler-server` or `rscaler-server-peers`. Docker's links
/// set the same ones. No setting has one of these words in its name.
fn is_kubernetes_service_variable(name: &str) -> bool {
    name.split('_').any(|word| word == "PORT" || word == "SERVICE")
}

fn text_in(file: &str) -> Result<String, InvalidValue> {
    read_file(Path::new(file)).map_err(|error| InvalidValue::UnreadableFile { file: file.to_string(), error })
}

fn long_secret(file: &str) -> Result<Secret, InvalidValue> {
    let text = text_in(file)?;
    let secret = text.trim();
    if secret.chars().count() < SECRET_CHARS_MIN {
        return Err(InvalidValue::SecretTooShort { file: file.to_string() });
    }
    Ok(Secret::new(secret))
}

fn admin_token(file: &str) -> Result<Secret, InvalidValue> {
    let token = long_secret(file)?;
    // The token is sent in an HTTP header, which limits its length and its characters.
    if token.expose().len() > 1024 || !token.expose().chars().all(|c| c.is_ascii_graphic()) {
        return Err(InvalidValue::MalformedAdminToken { file: file.to_string() });
    }
    Ok(token)
}

fn admin_password(file: &str) -> Result<Secret, InvalidValue> {
    let text = text_in(file)?;
    let password = text.trim_end_matches(['\r', '\n']);
    if !(8..=1024).contains(&password.len()) || password.contains('\n') {
        return Err(InvalidValue::MalformedAdminPassword { file: file.to_string() });
    }
    Ok(Secret::new(password))
}

/// Converts the list or the pairs of the setting `name` in a file to the form that a flag takes, such as `zone=eu-1,net=dmz`.
fn joined_items(yaml: &str, name: &str) -> Option<String> {
    // Read like a document, so that a label `1.10` does not become `1.1`.
    let settings = rscaler_documents::parse(yaml).ok()?.first()?.to_texts();
    let items: Option<Vec<String>> = match &settings[name] {
        serde_json::Value::Array(items) => items.iter().map(|item| item.as_str().map(String::from)).collect(),
        serde_json::Value::Object(pairs) => {
            pairs.iter().map(|(key, value)| value.as_str().map(|value| format!("{key}={value}"))).collect()
        }
        _ => None,
    };
    items.map(|items| items.join(","))
}

fn read_file(path: &Path) -> std::io::Result<String> {
    let bytes = std::fs::metadata(path)?.len();
    if bytes > FILE_BYTES_MAX {
        return Err(std::io::Error::other(format!(
            "it has {bytes} bytes, at most {FILE_BYTES_MAX} are read"
        )));
    }
    rscaler_util::text::read_file(path)
}

/// The known setting whose name is most similar to `name`, if there is a similar one.
fn similar_setting(name: &str) -> Option<&'static str> {
    SETTINGS.iter().map(|(known, _)| *known).find(|known| is_similar(known, name))
}

fn is_similar(known: &str, name: &str) -> bool {
    let common = known.chars().filter(|c| name.contains(*c)).count();
    known.starts_with(name)
        || name.starts_with(known)
        || known.replace('_', "") == name.replace(['-', '_'], "")
        || (common * 10 >= known.len() * 9 && known.len().abs_diff(name.len()) <= 2)
}

fn peer_labels(text: &str) -> Result<Vec<String>, InvalidValue> {
    let labels: Vec<String> = text.split(',').map(|label| label.trim().to_string()).collect();
    match labels.iter().find(|label| !Capabilities::is_label(label)) {
        Some(wrong) => Err(InvalidValue::NotALabel(wrong.clone())),
        None if labels.len() > LABELS_MAX => Err(InvalidValue::TooManyLabels),
        None => Ok(labels),
    }
}

fn boolean(text: &str) -> Result<bool, InvalidValue> {
    parse_flag(text).ok_or_else(|| InvalidValue::NotABoolean(text.to_string()))
}

fn count_up_to(max: u32, text: &str) -> Result<u32, InvalidValue> {
    let count = text.parse::<u32>().ok().filter(|count| (1..=max).contains(count));
    count.ok_or_else(|| InvalidValue::CountOutOfRange { text: text.to_string(), max })
}

fn script_size(text: &str) -> Result<u64, InvalidValue> {
    match text.parse::<rscaler_types::Size>()?.0 {
        bytes if bytes < 16 << 20 => Err(InvalidValue::ScriptLimitTooSmall(text.to_string())),
        bytes => Ok(bytes),
    }
}

/// Parses `none` or the path of a Python interpreter.
fn python_choice(text: &str) -> Result<PythonChoice, InvalidValue> {
    if text == "none" {
        return Ok(PythonChoice::None);
    }
    let choice = PythonChoice::Program(PathBuf::from(text));
    let found = python::find(&choice).map(|_| choice);
    found.ok_or_else(|| InvalidValue::NoPython(text.to_string()))
}

/// Parses `none` or the directory of a Java runtime.
fn java(text: &str) -> Result<JavaChoice, InvalidValue> {
    if text == "none" {
        return Ok(JavaChoice::None);
    }
    let choice = JavaChoice::Home(PathBuf::from(text));
    match libjvm(&choice) {
        Some(_) => Ok(choice),
        None => Err(InvalidValue::NoJava(text.to_string())),
    }
}

fn socket_addr(text: &str) -> Result<SocketAddr, InvalidValue> {
    host_port(text)?;
    let mut found = text
        .to_socket_addrs()
        .map_err(|error| InvalidValue::LookupFailed { address: text.to_string(), error })?;
    found.next().ok_or_else(|| InvalidValue::NoIpAddress(text.to_string()))
}

pub(super) fn host_port(text: &str) -> Result<String, InvalidValue> {
    if !is_host_port(text) {
        return Err(InvalidValue::NotHostAndPort(text.to_string()));
    }
    Ok(text.to_string())
}

fn is_host_port(text: &str) -> bool {
    let Some((host, port)) = text.rsplit_once(':') else { return false };
    let is_bare_v6 = host.contains(':') && !(host.starts_with('[') && host.ends_with(']'));
    !host.is_empty() && !is_bare_v6 && !host.contains(char::is_whitespace) && port.parse::<u16>().is_ok()
}

fn url(text: &str) -> Result<String, InvalidValue> {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
    match rest {
        Some(rest) if !rest.is_empty() && !rest.contains(char::is_whitespace) => {
            Ok(text.trim_end_matches('/').to_string())
        }
        _ => Err(InvalidValue::NotAUrl(text.to_string())),
    }
}

fn peer_name(text: &str) -> Result<String, InvalidName> {
    rscaler_model::Name::new(text).map(|name| name.to_string())
}

/// This machine's host name, in lower case.
fn host_name() -> String {
    std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default().trim().to_lowercase()
}

/// A valid peer name that is similar to this machine's host name.
fn machine_name() -> String {
    let name: String = host_name().chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '-' }).collect();
    let name = name.trim_matches('-');
    peer_name(&name[..name.len().min(63)]).unwrap_or_else(|_| "peer".to_string())
}
