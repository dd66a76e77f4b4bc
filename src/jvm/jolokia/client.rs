//! POSTs to one agent, directly or through the SSH connection of its node. Connections are kept for the next request.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{Builder, SendRequest};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use reqwest::Url;
use rscaler_ssh::{Pool, Urgency};
use rscaler_util::errors::root_cause;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::POSTS_AT_ONCE;
use crate::address::{Address, SshHost};
use crate::error::{Fault, FaultKind};
use crate::tunnel;

const ANSWER_BYTES_MAX: usize = 16 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// A connection is not reused after it was idle for this long, because a firewall may have forgotten it.
const IDLE_MAX: Duration = Duration::from_secs(90);

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

pub(super) struct Client {
    url: Url,
    tls: Option<(TlsConnector, ServerName<'static>)>,
    through: Option<(Pool, Arc<SshHost>)>,
    idle: Mutex<Vec<(Connection, Instant)>>,
}

struct Connection {
    sender: SendRequest<Full<Bytes>>,
    /// The task that reads and writes the connection. Dropping it closes the connection.
    _driver: JoinSet<()>,
}

/// An answer whose body is still to be read.
pub(super) struct Answering {
    pub(super) response: Response<Incoming>,
    connection: Connection,
}

impl Client {
    pub(super) fn new(
        url: &Url,
        address: &Address,
        through: Option<(Pool, Arc<SshHost>)>,
    ) -> Result<Client, Fault> {
        let tls = if address.tls { Some(tls_connector(address)?) } else { None };
        Ok(Client { url: url.clone(), tls, through, idle: Mutex::default() })
    }

    /// Sends a request and waits for the head of the answer. Only connecting has a time limit, which is at most `limit`. Cancel safe.
    pub(super) async fn send(
        &self,
        mut request: Request<Full<Bytes>>,
        limit: Duration,
    ) -> Result<Answering, Fault> {
        // The agent may have closed a kept connection. The request is only repeated if none of it was sent.
        while let Some(mut connection) = self.kept() {
            if connection.sender.ready().await.is_err() {
                continue;
            }
            match connection.sender.try_send_request(request).await {
                Ok(response) => return Ok(Answering { response, connection }),
                Err(mut error) => match error.take_message() {
                    Some(unsent) => request = unsent,
                    None => return Err(self.fault(FaultKind::Unreachable, &root_cause(&error.into_error()))),
                },
            }
        }
        rscaler_sockets::check_room().map_err(|error| Fault::unavailable(error.to_string()))?;
        let connected = timeout(limit.min(CONNECT_TIMEOUT), self.connect()).await;
        let connected = connected.unwrap_or_else(|_| Err(io::Error::other("connecting has timed out")));
        let mut connection =
            connected.map_err(|error| self.fault(FaultKind::Unreachable, &root_cause(&error)))?;
        let response = connection.sender.send_request(request).await;
        let response = response.map_err(|error| self.fault(FaultKind::Unreachable, &root_cause(&error)))?;
        Ok(Answering { response, connection })
    }

    /// Reads the rest of an answer, and keeps its connection.
    pub(super) async fn body(&self, answering: Answering) -> Result<Vec<u8>, Fault> {
        let mut frames = answering.response.into_body();
        let mut body = Vec::new();
        while let Some(frame) = frames.frame().await {
            // An incomplete body counts as an exception in the JVM, because an agent aborts its answer if it fails to write a value.
            let frame = frame.map_err(|error| self.fault(FaultKind::Threw, &root_cause(&error)))?;
            let data = frame.into_data().unwrap_or_default();
            if body.len() + data.len() > ANSWER_BYTES_MAX {
                let text = format!("an answer has more than {} MiB", ANSWER_BYTES_MAX >> 20);
                return Err(Fault::new(FaultKind::TooLarge, text));
            }
            body.extend_from_slice(&data);
        }
        let mut idle = self.idle.lock();
        if idle.len() < POSTS_AT_ONCE {
            idle.push((answering.connection, Instant::now()));
        }
        Ok(body)
    }

    pub(super) fn fault(&self, kind: FaultKind, why: &str) -> Fault {
        let hint = match why.contains("not valid for name") {
            true => "; if that is right, set `tls_server_name`",
            false => "",
        };
        Fault::new(kind, format!("{}: {why}{hint}", self.url))
    }

    fn kept(&self) -> Option<Connection> {
        let mut idle = self.idle.lock();
        idle.retain(|(connection, since)| !connection.sender.is_closed() && since.elapsed() < IDLE_MAX);
        idle.pop().map(|(connection, _)| connection)
    }

    async fn connect(&self) -> io::Result<Connection> {
        let host = self.url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        let port = self.url.port_or_known_default().unwrap_or_default();
        let mut ssh = None;
        let mut stream: Box<dyn Stream> = match &self.through {
            Some((pool, through)) => {
                let failed = |error| io::Error::other(tunnel::reason(&error, host, port));
                let connection = pool.connection(&through.node, &through.endpoint, Urgency::Background).await;
                Box::new(ssh.insert(connection.map_err(failed)?).open_tcp(host, port).await.map_err(failed)?)
            }
            None => {
                let stream = rscaler_sockets::connect(host, port).await?;
                stream.set_nodelay(true)?;
                Box::new(stream)
            }
        };
        if let Some((connector, name)) = &self.tls {
            stream = Box::new(connector.connect(name.clone(), stream).await?);
        }
        let (sender, connection) = Builder::new()
            .allow_obsolete_multiline_headers_in_responses(true)
            .allow_spaces_after_header_name_in_responses(true)
            .ignore_invalid_headers_in_responses(true)
            .handshake(TokioIo::new(stream))
            .await
            .map_err(io::Error::other)?;
        let mut driver = JoinSet::new();
        driver.spawn(async move {
            // The error is ignored here, because the request gets it too.
            let _ = connection.await;
            drop(ssh);
        });
        Ok(Connection { sender, _driver: driver })
    }
}

fn tls_connector(address: &Address) -> Result<(TlsConnector, ServerName<'static>), Fault> {
    let store = Some(address.trust_store.as_slice()).filter(|store| !store.is_empty());
    let config = rscaler_trust::named(store)
        .map_err(|error| Fault::new(FaultKind::Invalid, format!("the trust store: {error}")))?;
    let Ok(name) = ServerName::try_from(address.server_name.clone()) else {
        let message = format!("tls_server_name: `{}` is not a DNS name", address.server_name);
        return Err(Fault::new(FaultKind::Invalid, message));
    };
    Ok((TlsConnector::from(Arc::new(config)), name))
}
