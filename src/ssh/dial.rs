//! Opens connections: from an endpoint to an authenticated session.

use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use jiff::Timestamp;
use parking_lot::Mutex;
use russh::ChannelOpenFailure;
use russh::client::{self, DisconnectReason};
use russh::keys::{PublicKey, PublicKeyOrCertificate};
use tokio::io::{AsyncRead, AsyncWrite, BufReader};
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::ConnectFailure;
use super::endpoint::{Auth, Endpoint, HostKeyPolicy, HostPath};
use super::error::{Error, HostKeyError, QUOTED_CHARS_MAX};
use super::host_keys::{self, HostKeys, KeyDecision};
use super::keys::KeyCache;
use super::keys::certificates;
use super::keys::certificates::Uncertified;
use super::kill_switch::KillSwitch;
use super::login::{UserKey, log_in};
use super::options::Options;
use super::{algorithms, handshake};
use rscaler_lease::awake::timeout;

/// If there are more semaphores for hosts than this, those that are no longer used are removed.
const HOSTS_SWEEP: usize = 1024;
/// The size of a connection's read buffer. It is enough for the usual answer to a check.
const READ_BUFFER_BYTES: usize = 512;
/// The maximum number of hosts that are remembered as silent.
const SILENT_MAX: usize = 100_000;
/// How often a host is dialled again because its key could not be recorded.
const RECORD_RETRIES_MAX: u32 = 3;

/// A server that ends the connection during the handshake is tried at most this many times.
const HANG_UPS_MAX: u32 = 4;
/// The pause before the second attempt. The third comes after four times, the fourth after nine times this pause.
const HANG_UP_PAUSE: Duration = Duration::from_millis(100);

/// Why one attempt failed.
enum Failed {
    /// The server ended the connection before the login.
    HungUp(Error),
    Otherwise(Error),
}

impl From<Error> for Failed {
    fn from(error: Error) -> Failed {
        Failed::Otherwise(error)
    }
}

/// What all dials of a pool share.
pub(super) struct Dialer {
    pub(super) options: Options,
    host_keys: Arc<dyn HostKeys>,
    keys: KeyCache,
    total: Arc<Semaphore>,
    /// Hosts that did not answer the last time. They share their own limit for dials, so that dead hosts don't delay others.
    silent: Mutex<HashSet<HostPath>>,
    total_of_silent: Arc<Semaphore>,
    per_host: Mutex<HashMap<HostPath, Weak<Semaphore>>>,
}

/// An authenticated SSH session.
pub(super) struct Dialled {
    /// `host:port` of the server.
    address: String,
    pub(super) handle: client::Handle<Client>,
    /// Cuts the TCP stream of the session.
    pub(super) cut: CancellationToken,
    /// Why the session ended, if it has.
    ended: Arc<Mutex<Option<String>>>,
    /// Whether the server has refused something that it may allow after a new login. sshd reads its configuration and the state of
    /// an account only once for each connection.
    pub(super) is_stale: AtomicBool,
}

impl Dialled {
    /// Opens a TCP connection from the server to another host.
    pub(super) async fn open_tcp(
        &self,
        host: &str,
        port: u16,
    ) -> Result<impl AsyncRead + AsyncWrite + Unpin + Send + 'static + use<>, Error> {
        let channel = self.handle.channel_open_direct_tcpip(host, u32::from(port), "127.0.0.1", 0).await;
        if matches!(
            channel,
            Err(russh::Error::ChannelOpenFailure(ChannelOpenFailure::AdministrativelyProhibited))
        ) {
            self.is_stale.store(true, Ordering::SeqCst);
        }
        match channel {
            Ok(channel) => Ok(channel.into_stream()),
            Err(russh::Error::ChannelOpenFailure(reason)) => Err(Error::Unreachable {
                host: format!("{host}:{port}"),
                cause: match reason {
                    ChannelOpenFailure::ConnectFailed => ConnectFailure::ForwardFailed,
                    _ => ConnectFailure::Other,
                },
                detail: format!("{} could not connect there: {}", self.address, reason.description()),
            }),
            Err(error) => Err(Error::Unreachable {
                host: self.address.clone(),
                cause: ConnectFailure::Other,
                detail: format!("the jump host's connection failed: {}", self.why(&error.to_string())),
            }),
        }
    }

    /// The reason why the connection ended, or `other` if there is none.
    pub(super) fn why(&self, other: &str) -> String {
        self.ended.lock().clone().unwrap_or_else(|| other.to_owned())
    }
}

impl Dialer {
    pub(super) fn new(options: Options, host_keys: Arc<dyn HostKeys>) -> Self {
        let total = Arc::new(Semaphore::new(options.dials_total.max(1)));
        let total_of_silent = Arc::new(Semaphore::new((options.dials_total / 2).max(1)));
        Self {
            options,
            host_keys,
            keys: KeyCache::default(),
            total,
            silent: Mutex::default(),
            total_of_silent,
            per_host: Mutex::default(),
        }
    }

    /// Connects, checks the host key and logs in. `via` is a connection to `endpoint.jump`. After the wait for its permits, which
    /// the caller must limit, this takes at most the connect and login times of the options. Cancel safe: if the future is
    /// dropped, nothing stays open.
    pub(super) fn dial<'a>(
        &'a self,
        endpoint: &'a Endpoint,
        via: Option<&'a Dialled>,
    ) -> BoxFuture<'a, Result<Dialled, Error>> {
        Box::pin(async move {
            let key = match &endpoint.auth.key_pem {
                Some(key) => {
                    let key = self.keys.open(key, endpoint.auth.passphrase.as_ref()).await?;
                    Some(UserKey::new(key, endpoint.auth.certificate.as_deref())?)
                }
                None => None,
            };
            let _permits = self.acquire_permits(endpoint).await?;
            let dialled = self.dial_with_retries(endpoint, via, key.as_ref()).await;
            self.remember_silence(
                endpoint.path(),
                matches!(dialled, Err(Error::Unreachable { .. } | Error::Timeout { .. })),
            );
            dialled
        })
    }

    /// Calls `connect`. If the key of a new host could not be recorded, waits until recording works again, and retries. Recording needs
    /// a majority of the peers, and a server would not wait in its handshake until they recover from a stall.
    pub(super) async fn once_recorded<T, F>(&self, connect: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        for _ in 0..RECORD_RETRIES_MAX {
            let connected = connect().await;
            let is_unrecorded =
                matches!(connected, Err(Error::HostKey(HostKeyError::RecordUnavailable { .. })));
            if !is_unrecorded || !self.host_keys.recovers().await {
                return connected;
            }
        }
        connect().await
    }

    fn remember_silence(&self, host: HostPath, is_silent: bool) {
        let mut silent = self.silent.lock();
        if !is_silent {
            silent.remove(&host);
        } else if silent.len() < SILENT_MAX {
            silent.insert(host);
        }
    }

    async fn dial_with_retries(
        &self,
        endpoint: &Endpoint,
        via: Option<&Dialled>,
        key: Option<&UserKey>,
    ) -> Result<Dialled, Error> {
        // If many clients log in at once, sshd closes some of their connections (MaxStartups). The server works, and accepts
        // the next attempt.
        let mut tries = 1;
        loop {
            match self.try_dial(endpoint, via, key).await {
                Ok(dialled) => return Ok(dialled),
                Err(Failed::HungUp(error)) if tries < HANG_UPS_MAX => {
                    debug!(host = %endpoint.address(), %error, "the server hung up, trying again");
                    sleep(HANG_UP_PAUSE * tries * tries + HANG_UP_PAUSE.mul_f64(rand::random())).await;
                    tries += 1;
                }
                Err(Failed::HungUp(error) | Failed::Otherwise(error)) => return Err(error),
            }
        }
    }

    async fn try_dial(
        &self,
        endpoint: &Endpoint,
        via: Option<&Dialled>,
        key: Option<&UserKey>,
    ) -> Result<Dialled, Failed> {
        let recorded = self.recorded(endpoint).await?;
        let ended = Arc::new(Mutex::new(None));
        let client = Client {
            host: endpoint.path(),
            endpoint: Endpoint { auth: Auth::default(), jump: None, ..endpoint.clone() },
            authorities: certificates::read_authorities(&endpoint.host_authorities)
                .map_err(|error| Error::Invalid(error.to_string()))?,
            recorded: recorded.clone(),
            host_keys: self.host_keys.clone(),
            ended: ended.clone(),
        };
        let known = if recorded.is_empty() { self.host_keys.expected(&endpoint.path()) } else { recorded };
        let config = Arc::new(self.config(endpoint, &known));
        let cut = CancellationToken::new();
        // If anything fails from here on, or the future is dropped, this closes the half-open session.
        let cut_unless_done = cut.clone().drop_guard();
        let stream: Box<dyn Stream> = match via {
            Some(via) => Box::new(self.forwarded(endpoint, via).await?),
            None => Box::new(self.connect(endpoint).await?),
        };
        let mut handle = self.shake_hands(endpoint, config, KillSwitch::new(stream, &cut), client).await?;
        let after = self.options.login_timeout;
        match timeout(after, log_in(&mut handle, endpoint, key, &ended)).await {
            Ok(result) => result?,
            Err(_) => return Err(took_too_long(endpoint, "logging in", after).into()),
        }
        Ok(Dialled {
            address: endpoint.address(),
            handle,
            cut: cut_unless_done.disarm(),
            ended,
            is_stale: AtomicBool::new(false),
        })
    }

    /// Waits until a dial may start: the number of all dials and of dials to one server is limited. sshd drops connections at
    /// random if too many are not logged in (MaxStartups).
    async fn acquire_permits(
        &self,
        endpoint: &Endpoint,
    ) -> Result<(OwnedSemaphorePermit, OwnedSemaphorePermit), Error> {
        let host = {
            let mut hosts = self.per_host.lock();
            if hosts.len() >= HOSTS_SWEEP {
                hosts.retain(|_, host| host.strong_count() > 0);
            }
            let entry = hosts.entry(endpoint.path()).or_default();
            match entry.upgrade() {
                Some(host) => host,
                None => {
                    let host = Arc::new(Semaphore::new(self.options.dials_per_host.max(1)));
                    *entry = Arc::downgrade(&host);
                    host
                }
            }
        };
        // Take this host's permit first, so that dials which wait for a slow host don't use up the shared permits that others need.
        let host = host.acquire_owned().await.map_err(|_| Error::ShutDown)?;
        let is_silent = self.silent.lock().contains(&endpoint.path());
        let total = if is_silent { &self.total_of_silent } else { &self.total };
        let total = total.clone().acquire_owned().await.map_err(|_| Error::ShutDown)?;
        Ok((host, total))
    }

    async fn recorded(&self, endpoint: &Endpoint) -> Result<Vec<String>, Error> {
        if matches!(endpoint.host_key, HostKeyPolicy::Pinned(_)) {
            return Ok(Vec::new());
        }
        let host = endpoint.path();
        let detail = match timeout(self.options.login_timeout, self.host_keys.recorded(&host)).await {
            Ok(Ok(keys)) => return Ok(keys),
            Ok(Err(error)) => error.to_string(),
            Err(_) => "no answer in time".into(),
        };
        Err(HostKeyError::RecordUnavailable { host: host.to_string(), detail }.into())
    }

    fn config(&self, endpoint: &Endpoint, recorded: &[String]) -> client::Config {
        let mut config = client::Config::default();
        config.nodelay = true;
        config.keepalive_interval = Some(self.options.keepalive_interval);
        config.keepalive_max = self.options.keepalive_max;
        config.preferred =
            algorithms::preferred(endpoint, &host_keys::known_keys(&endpoint.host_key, recorded));
        config.gex = algorithms::group_sizes();
        config
    }

    async fn connect(&self, endpoint: &Endpoint) -> Result<TcpStream, Error> {
        let after = self.options.connect_timeout;
        match timeout(after, rscaler_sockets::connect(&endpoint.host, endpoint.port)).await {
            Ok(Ok(stream)) => {
                // Disable Nagle's algorithm, which makes a small request wait for the acknowledgement of the previous one. If this
                // fails, the connection is only slower.
                let _ = stream.set_nodelay(true);
                Ok(stream)
            }
            Ok(Err(error)) => Err(Error::Unreachable {
                host: endpoint.address(),
                cause: match error.kind() {
                    std::io::ErrorKind::ConnectionRefused => ConnectFailure::Refused,
                    _ => ConnectFailure::Other,
                },
                detail: error.to_string(),
            }),
            Err(_) => Err(Error::Unreachable {
                host: endpoint.address(),
                cause: ConnectFailure::NoAnswer,
                detail: format!("no answer to a connection request within {after:?}"),
            }),
        }
    }

    async fn forwarded(
        &self,
        endpoint: &Endpoint,
        via: &Dialled,
    ) -> Result<impl AsyncRead + AsyncWrite + Unpin + Send + 'static, Error> {
        let after = self.options.connect_timeout;
        match timeout(after, via.open_tcp(&endpoint.host, endpoint.port)).await {
            Ok(result) => result,
            Err(_) => Err(Error::Unreachable {
                host: endpoint.address(),
                cause: ConnectFailure::Other,
                detail: format!("no answer through {} within {after:?}", via.address),
            }),
        }
    }

    async fn shake_hands(
        &self,
        endpoint: &Endpoint,
        config: Arc<client::Config>,
        stream: KillSwitch<Box<dyn Stream>>,
        client: Client,
    ) -> Result<client::Handle<Client>, Failed> {
        let after = self.options.login_timeout;
        // Buffer the stream, because the library reads the length of each packet and its rest separately. Larger reads bypass the
        // buffer.
        let stream = BufReader::with_capacity(READ_BUFFER_BYTES, stream);
        match timeout(after, handshake::connect(config, stream, client)).await {
            Ok(Ok(handle)) => Ok(handle),
            Ok(Err(HandlerError::HostKey(error))) => Err(Error::from(error).into()),
            Ok(Err(HandlerError::Library(error))) => Err(handshake_error(endpoint, error)),
            Err(_) => Err(took_too_long(endpoint, "the SSH handshake", after).into()),
        }
    }
}

/// A socket, or a channel of a jump host. With one type for both, the SSH client is compiled only once.
trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

fn took_too_long(endpoint: &Endpoint, what: &str, after: Duration) -> Error {
    Error::Timeout { host: endpoint.address(), what: format!("{what} (nothing was started)"), after }
}

fn handshake_error(endpoint: &Endpoint, error: russh::Error) -> Failed {
    let host = endpoint.address();
    match error {
        russh::Error::IO(_) | russh::Error::Disconnect | russh::Error::HUP => {
            let detail = format!(
                "the server ended the connection during the handshake ({error}); it may be busy, or not an SSH server. \
                 OpenSSH also does this for a while after failed logins from this peer: see PerSourcePenalties in sshd_config"
            );
            Failed::HungUp(Error::Unreachable { host, cause: ConnectFailure::Other, detail })
        }
        russh::Error::NoCommonAlgo { kind, theirs, .. } => {
            Failed::Otherwise(Error::Protocol { host, detail: algorithms::none_in_common(&kind, &theirs) })
        }
        russh::Error::WrongServerSig => {
            let detail = "the server's signature is wrong, or its RSA host key has fewer than 1024 bits";
            Failed::Otherwise(Error::Protocol { host, detail: detail.to_string() })
        }
        error => Failed::Otherwise(Error::Protocol { host, detail: error.to_string() }),
    }
}

/// The callbacks for the SSH library.
pub(super) struct Client {
    host: HostPath,
    /// A copy of the endpoint without its credentials and its jump host.
    endpoint: Endpoint,
    authorities: Vec<PublicKey>,
    recorded: Vec<String>,
    host_keys: Arc<dyn HostKeys>,
    ended: Arc<Mutex<Option<String>>>,
}

#[derive(Debug)]
pub(super) enum HandlerError {
    Library(russh::Error),
    HostKey(HostKeyError),
}

impl From<russh::Error> for HandlerError {
    fn from(error: russh::Error) -> Self {
        Self::Library(error)
    }
}

impl Client {
    fn refused(&self, error: HostKeyError) -> HandlerError {
        HandlerError::HostKey(error.of_node(self.host_keys.node(&self.host)))
    }
}

impl client::Handler for Client {
    type Error = HandlerError;

    async fn check_server_key(&mut self, offered: &PublicKeyOrCertificate) -> Result<bool, Self::Error> {
        let certificate = match offered {
            PublicKeyOrCertificate::Certificate(certificate) => Some(certificate),
            PublicKeyOrCertificate::PublicKey { .. } => None,
        };
        let offered = offered.public_key();
        let fingerprint = offered.fingerprint(russh::keys::HashAlg::Sha256).to_string();
        let host = self.host.to_string();
        if let Some(text) = host_keys::record_form(&offered)
            && let Some(keys) = self.host_keys.identify(&self.host, &text).await
        {
            self.recorded = keys;
        }
        let decision = host_keys::judge(&host, &self.endpoint.host_key, &self.recorded, &offered);
        if !self.authorities.is_empty() && decision != KeyDecision::Accept {
            let certified =
                certificates::check_host(certificate, &self.authorities, &self.endpoint, Timestamp::now());
            match (certified, &decision) {
                (Ok(()), _) => {
                    // Record the key of a certified host too. Otherwise anybody could later pose as this host, and be accepted as a new
                    // one.
                    if let (KeyDecision::RecordFirst, Some(text)) =
                        (&decision, host_keys::record_form(&offered))
                    {
                        let _ = self.host_keys.record_first(&self.host, &text).await;
                    }
                    self.host_keys.accepted(
                        &self.host,
                        &format!("{}, certified", host_keys::describe(&offered)),
                        &fingerprint,
                    );
                    return Ok(true);
                }
                (Err(Uncertified::Invalid(detail)), _)
                | (Err(Uncertified::Foreign(detail)), KeyDecision::Refuse(HostKeyError::Unknown { .. })) => {
                    let offered = host_keys::describe(&offered);
                    return Err(self.refused(HostKeyError::Uncertified { host, offered, detail }));
                }
                // No trusted authority has certified the host, so the policy judges its plain key below.
                (Err(Uncertified::Foreign(_)), _) => {}
            }
        }
        match decision {
            KeyDecision::Accept => {
                self.host_keys.accepted(&self.host, &host_keys::describe(&offered), &fingerprint);
                return Ok(true);
            }
            KeyDecision::Refuse(error) => {
                if let Some(key) = host_keys::record_form(&offered) {
                    self.host_keys.refused(&self.host, &key, &fingerprint);
                }
                return Err(self.refused(error));
            }
            KeyDecision::RecordFirst => {}
        }
        let Some(text) = host_keys::record_form(&offered) else {
            return Err(record_unavailable(&host, "the offered key can't be encoded".into()));
        };
        self.recorded = self
            .host_keys
            .record_first(&self.host, &text)
            .await
            .map_err(|error| record_unavailable(&host, error.to_string()))?;
        // Another peer may have recorded a different key at the same moment. From here on only the recorded key counts.
        match host_keys::judge(&host, &HostKeyPolicy::Strict, &self.recorded, &offered) {
            KeyDecision::Refuse(error) => Err(self.refused(error)),
            KeyDecision::Accept | KeyDecision::RecordFirst => {
                self.host_keys.accepted(&self.host, &host_keys::describe(&offered), &fingerprint);
                Ok(true)
            }
        }
    }

    async fn disconnected(&mut self, reason: DisconnectReason<Self::Error>) -> Result<(), Self::Error> {
        *self.ended.lock() = Some(match reason {
            DisconnectReason::ReceivedDisconnect(info) => {
                let message: String = info.message.chars().take(QUOTED_CHARS_MAX).collect();
                format!("the server disconnected: {message}")
            }
            DisconnectReason::Error(HandlerError::Library(russh::Error::KeepaliveTimeout)) => {
                "the server stopped answering".into()
            }
            DisconnectReason::Error(HandlerError::Library(error)) => error.to_string(),
            DisconnectReason::Error(HandlerError::HostKey(error)) => error.to_string(),
        });
        Ok(())
    }
}

fn record_unavailable(host: &str, detail: String) -> HandlerError {
    HandlerError::HostKey(HostKeyError::RecordUnavailable { host: host.to_string(), detail })
}
