//! Accepts and handles the connections to a host.

use std::io;
use std::net::Shutdown;
use std::sync::Arc;
use std::time::Duration;

use russh::keys::PrivateKey;
use russh::{Disconnect, MethodKind, MethodSet, server};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use super::server::{Connection, Shared};

/// The maximum number of connections to one host. Others wait to be accepted.
const CONNECTIONS_MAX: usize = 64;
/// How long a client may take to log in.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the answer to a refused login is delayed. This is short, because nobody tries to guess keys here.
const REFUSAL_DELAY: Duration = Duration::from_millis(100);
/// How long a connection may take to send its last message when it is closed.
const GOODBYE_TIMEOUT: Duration = Duration::from_secs(1);

/// Accepts connections until the host is stopped.
pub(super) async fn serve(host: Arc<Shared>, listener: TcpListener, host_key: PrivateKey) {
    let mut config = server::Config::default();
    config.methods = MethodSet::from(&[MethodKind::PublicKey][..]);
    config.auth_rejection_time = REFUSAL_DELAY;
    config.auth_rejection_time_initial = Some(Duration::ZERO);
    config.keys = vec![host_key];
    config.max_auth_attempts = 6;
    // Kept connections may be idle for any time. The keepalive requests detect dead ones.
    config.inactivity_timeout = None;
    config.keepalive_interval = Some(Duration::from_secs(15));
    config.keepalive_max = 3;
    config.nodelay = true;
    let config = Arc::new(config);
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    loop {
        let accepted = async {
            let slot = Arc::clone(&slots).acquire_owned().await;
            (slot, listener.accept().await)
        };
        let (slot, socket) = tokio::select! {
            biased;
            () = host.cancel.cancelled() => return,
            (slot, accepted) = accepted => match accepted {
                Ok((socket, _)) => (slot, socket),
                Err(error) => {
                    // Probably the process has no free file descriptors. Without a pause, this would be a busy loop.
                    warn!(host = host.name, %error, "could not accept a connection");
                    tokio::time::sleep(REFUSAL_DELAY).await;
                    continue;
                }
            },
        };
        let connection = connection(Arc::clone(&host), Arc::clone(&config), socket);
        host.futures.spawn(async move {
            connection.await;
            drop(slot);
        });
    }
}

/// Handles a connection until it ends.
async fn connection(host: Arc<Shared>, config: Arc<server::Config>, socket: TcpStream) {
    // The SSH library owns the socket. A second handle makes it possible to close the connection in any case.
    let (socket, breaker) = match two_handles(socket) {
        Ok(handles) => handles,
        Err(error) => return debug!(host = host.name, %error, "connection lost at once"),
    };
    let logged_in = CancellationToken::new();
    let handler = Connection::new(Arc::clone(&host), logged_in.clone());
    let running = tokio::select! {
        biased;
        () = host.cancel.cancelled() => return,
        running = tokio::time::timeout(LOGIN_TIMEOUT, server::run_stream(config, socket, handler)) => match running {
            Ok(Ok(running)) => running,
            // The client did not complete the SSH handshake.
            Ok(Err(_)) | Err(_) => return,
        },
    };
    let handle = running.handle();
    tokio::pin!(running);
    let login = tokio::time::timeout(LOGIN_TIMEOUT, logged_in.cancelled_owned());
    let overdue = async {
        if login.await.is_ok() {
            std::future::pending::<()>().await;
        }
    };
    tokio::select! {
        biased;
        () = host.cancel.cancelled() => {
            let goodbye = handle.disconnect(Disconnect::ByApplication, "the host is stopped".into(), String::new());
            let _ = tokio::time::timeout(GOODBYE_TIMEOUT, goodbye).await;
            // The client closes its side after it has read the last message.
            if tokio::time::timeout(GOODBYE_TIMEOUT, &mut running).await.is_ok() {
                return;
            }
        }
        () = overdue => debug!(host = host.name, "login took too long"),
        ended = &mut running => {
            return debug!(host = host.name, error = ?ended.err(), "connection ended");
        }
    }
    let _ = breaker.shutdown(Shutdown::Both);
    let _ = tokio::time::timeout(GOODBYE_TIMEOUT, running).await;
}

fn two_handles(socket: TcpStream) -> io::Result<(TcpStream, std::net::TcpStream)> {
    socket.set_nodelay(true)?;
    let socket = socket.into_std()?;
    let second = socket.try_clone()?;
    Ok((TcpStream::from_std(socket)?, second))
}
