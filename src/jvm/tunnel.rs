//! Forwards RMI connections over SSH. Java connects to a port of this peer on the loopback address and sends a random token,
//! which identifies the JVM. Then the connection is forwarded through the node's SSH connection. Without a valid token nothing
//! is opened, so other users of this machine can't use the port.

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::{debug, warn};

use super::address::SshHost;
use super::error::{Fault, FaultKind};
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::{Pool, Urgency};
use rscaler_util::encodings::{PORT_CLOSED, SshFailure};

/// How many connections are forwarded at once.
const STREAMS_MAX: usize = 2048;
/// How long Java may take to send the token.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(200);
const ERROR_BYTES_MAX: usize = 255;

/// The destination that a token stands for.
#[derive(Debug)]
pub(super) struct Way {
    token: [u8; 16],
    through: Arc<SshHost>,
    host: String,
    ways: Ways,
}

impl Way {
    pub(super) fn token(&self) -> [u8; 16] {
        self.token
    }
}

impl Drop for Way {
    fn drop(&mut self) {
        self.ways.lock().remove(&self.token);
    }
}

type Ways = Arc<Mutex<HashMap<[u8; 16], Weak<Way>>>>;

/// The port and its valid tokens.
pub(super) struct Tunnels {
    pool: Pool,
    ways: Ways,
    listener: Mutex<Option<std::net::TcpListener>>,
    port: std::io::Result<u16>,
}

impl Tunnels {
    pub(super) fn new(pool: Pool) -> Tunnels {
        let opened = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|listener| {
            listener.set_nonblocking(true)?;
            let SocketAddr::V4(address) = listener.local_addr()? else {
                return Err(std::io::Error::other("not the address that was asked for"));
            };
            Ok((listener, address.port()))
        });
        let (listener, port) = match opened {
            Ok((listener, port)) => (Some(listener), Ok(port)),
            Err(error) => (None, Err(error)),
        };
        Tunnels { pool, ways: Ways::default(), listener: Mutex::new(listener), port }
    }

    /// Creates a token for `host`, as resolved by the node, and returns it with the port. The token is valid until the
    /// [`Way`] is dropped.
    pub(super) fn way(&self, through: &Arc<SshHost>, host: &str) -> Result<(u16, Arc<Way>), Fault> {
        let port = *self.port.as_ref().map_err(|error| {
            Fault::new(FaultKind::Unavailable, format!("no port for connections over SSH: {error}"))
        })?;
        let way = Arc::new(Way {
            token: rand::random(),
            through: Arc::clone(through),
            host: host.to_string(),
            ways: Arc::clone(&self.ways),
        });
        self.ways.lock().insert(way.token, Arc::downgrade(&way));
        Ok((port, way))
    }

    /// Forwards connections. Never returns.
    pub(super) async fn run(&self) {
        let listener = self.listener.lock().take();
        let Some(listener) = listener.and_then(|listener| TcpListener::from_std(listener).ok()) else {
            return std::future::pending().await;
        };
        let places = Arc::new(Semaphore::new(STREAMS_MAX));
        let mut streams = JoinSet::new();
        loop {
            tokio::select! {
                Some(_) = streams.join_next(), if !streams.is_empty() => {}
                accepted = listener.accept() => match accepted {
                    Ok((stream, _)) => {
                        let Ok(place) = Arc::clone(&places).try_acquire_owned() else { continue };
                        let pool = self.pool.clone();
                        let ways = Arc::clone(&self.ways);
                        streams.spawn(async move {
                            forward(stream, pool, ways).await;
                            drop(place);
                        });
                    }
                    Err(error) => {
                        warn!(%error, "a connection for SSH could not be accepted");
                        sleep(PAUSE).await;
                    }
                },
            }
        }
    }
}

async fn forward(mut stream: TcpStream, pool: Pool, ways: Ways) {
    let _ = stream.set_nodelay(true);
    let mut hello = [0; 18];
    if !matches!(timeout(HELLO_TIMEOUT, stream.read_exact(&mut hello)).await, Ok(Ok(_))) {
        return;
    }
    let (token, port) = hello.split_at(16);
    let way = ways.lock().get(token).and_then(Weak::upgrade);
    let Some(way) = way else { return };
    let port = u16::from_be_bytes([port[0], port[1]]);
    let opened = async {
        let connection =
            pool.connection(&way.through.node, &way.through.endpoint, Urgency::Background).await?;
        let tcp = connection.open_tcp(&way.host, port).await?;
        Ok::<_, rscaler_ssh::Error>((connection, tcp))
    };
    match opened.await {
        Ok((_connection, mut tcp)) => {
            if stream.write_all(&[0]).await.is_ok() {
                let ended = copy_bidirectional(&mut stream, &mut tcp).await;
                debug!(node = way.through.node, port, ?ended, "a connection over SSH ended");
            }
        }
        Err(error) => {
            let mut secrets: Secrets = way.through.endpoint.secrets().into_iter().collect();
            let words = secrets.beginning(reason(&error, &way.host, port).as_bytes(), ERROR_BYTES_MAX);
            let mut answer = vec![1, u8::try_from(words.len()).unwrap_or(u8::MAX)];
            answer.extend(words);
            let _ = stream.write_all(&answer).await;
        }
    }
}

/// Why there is no tunnel to `host` and `port`. The caller puts that address before the reason.
pub(super) fn reason(error: &rscaler_ssh::Error, host: &str, port: u16) -> String {
    match error {
        rscaler_ssh::Error::Unreachable { host: failed, cause, detail }
            if *failed == format!("{host}:{port}") =>
        {
            let is_closed = host == "127.0.0.1" && *cause == rscaler_ssh::ConnectFailure::ForwardFailed;
            if is_closed { PORT_CLOSED.to_string() } else { detail.clone() }
        }
        other => SshFailure(&other.to_string()).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use rscaler_util::encodings::NOT_RMI;

    #[test]
    fn java_reports_a_port_without_rmi_as_the_api_reads_it() {
        assert!(include_str!("java/rscaler/Target.java").contains(NOT_RMI));
    }
}
