//! Keeps a reserve of file descriptors for storage, which has to stop if it can't open a file.
//!
//! The kernel always gives out the lowest free number. So if connections with high numbers are closed at once, those
//! numbers stay free for others, and nothing has to be counted.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::net::{TcpSocket, TcpStream, lookup_host};

static LIMIT: AtomicU64 = AtomicU64::new(u64::MAX);

/// What a connection is for.
#[derive(Clone, Copy, Debug)]
pub enum Purpose {
    /// A client's connection. It may not use the descriptors that are reserved for storage and peers.
    Client,
    /// A connection to a host. It must also leave some descriptors free for clients, so that an operator can find out what is wrong.
    Node,
}

/// Sets the limit of this process for open files. Until then nothing is refused.
pub fn set_limit(limit: u64) {
    LIMIT.store(limit, Ordering::Relaxed);
}

/// Checks a descriptor that was just opened.
///
/// # Errors
/// It is one of the reserve, and must be closed.
pub fn check(opened: &impl AsRawFd, purpose: Purpose) -> io::Result<()> {
    let limit = LIMIT.load(Ordering::Relaxed);
    let for_storage = (limit / 4).min(1024);
    let reserve = match purpose {
        Purpose::Client => for_storage,
        Purpose::Node => for_storage + for_storage / 2,
    };
    if u64::from(opened.as_raw_fd().unsigned_abs()) < limit - reserve {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "this peer has too many connections for its limit of {limit} open files: raise that (`ulimit -n`, `LimitNOFILE`)"
    )))
}

/// Checks that a connection to a node may be opened now.
///
/// # Errors
/// Only the reserve is left.
pub fn check_room() -> io::Result<()> {
    check(&File::open("/dev/null")?, Purpose::Node)
}

/// Connects to a node as [`TcpStream::connect`] does, but never with a descriptor of the reserve.
///
/// # Errors
/// Returns the error of the last address of `host` that was tried.
pub async fn connect(host: &str, port: u16) -> io::Result<TcpStream> {
    // Check first, because the DNS lookup needs file descriptors, too.
    check_room()?;
    let mut failure = io::Error::new(io::ErrorKind::InvalidInput, "the name has no address");
    for addr in lookup_host((host, port)).await? {
        let attempt = async {
            let socket = if addr.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
            check(&socket, Purpose::Node)?;
            socket.connect(addr).await
        };
        match attempt.await {
            Ok(stream) => return Ok(stream),
            Err(error) => failure = error,
        }
    }
    Err(failure)
}
