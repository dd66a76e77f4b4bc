use std::net::SocketAddr;

use crate::engine::network::{certificate, join, tls};
use crate::engine::{backup, consensus, identity, store};
use rscaler_model::PeerId;
use rscaler_model::secrets;

/// Why a peer can't start.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The data directory can't be used.
    #[error(transparent)]
    Identity(#[from] identity::Error),
    /// The data directory already belongs to a peer.
    #[error("{dir} belongs to peer {peer} (`{name}`) already: start it without --bootstrap and --join")]
    AlreadyPeer {
        /// The path of the data directory, for the message.
        dir: String,
        /// The peer that it belongs to.
        peer: PeerId,
        /// The name of that peer.
        name: String,
    },
    /// The data directory does not belong to a peer yet.
    #[error(
        "{dir} belongs to no peer yet: start with --bootstrap to begin a control plane, or with --join and --join-token-file to join one"
    )]
    NoPeer {
        /// The path of the data directory, for the message.
        dir: String,
    },
    /// The peer port can't be opened.
    #[error("could not listen for peers on {addr}")]
    Listen {
        /// The `host:port` that could not be bound.
        addr: String,
        /// The error of the operating system.
        #[source]
        source: std::io::Error,
    },
    /// Other peers could not reach it at the address that it listens on.
    #[error(
        "{0} is not an address that other peers can connect to: set the one at which they reach this peer (`--peer-advertise`)"
    )]
    NoAddress(SocketAddr),
    /// The operating system could not start a thread.
    #[error("could not start threads")]
    Threads(#[source] std::io::Error),
    /// The operating system could not provide random bytes, or a secret can't be decrypted.
    #[error(transparent)]
    Secrets(#[from] secrets::Error),
    /// The peer's key or certificate can't be used.
    #[error(transparent)]
    Certificate(#[from] certificate::Error),
    /// TLS can't be set up.
    #[error(transparent)]
    Tls(#[from] tls::Error),
    /// The peer was not admitted to the control plane.
    #[error("could not join the control plane")]
    Join(#[from] join::Error),
    /// The stored log or state can't be opened.
    #[error("could not open the log and state in the data directory")]
    Store(#[from] store::Error),
    /// The peer has lost its state, and no other peer sent a snapshot.
    #[error(
        "this peer needs a snapshot to start ({reason}), and no other peer sent one: {last}. If there is no other peer, restore a backup"
    )]
    NoSnapshot {
        /// Why it needs a snapshot.
        reason: String,
        /// The error of the last attempt.
        last: String,
    },
    /// Raft could not start.
    #[error(transparent)]
    Consensus(#[from] consensus::Error),
    /// The backup can't be read.
    #[error("could not restore from the backup")]
    Backup(#[from] backup::Error),
    /// The control plane can't be recovered or restored from this data.
    #[error("could not recover the control plane: {0}")]
    Recovery(String),
    /// The data of an earlier release can't be converted.
    #[error("could not convert the data of the earlier release: {0}")]
    Conversion(String),
    /// The control plane could not be created.
    #[error("could not create the control plane: {0}")]
    Founding(String),
}

/// Why a peer has stopped by itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Stopped {
    /// It was removed from the control plane. It must not start again.
    Removed(String),
    /// It started on an older copy of its disk. It must not start again.
    Forgot(String),
    /// Its disk or its state failed. Everything that was acknowledged is safe.
    Failed(String),
    /// Its disk is full. It can continue in a new process when there is space again.
    DiskFull(String),
}

impl Error {
    /// The error for a file in the data directory that is left from an earlier use.
    pub(super) fn left_over(path: &std::path::Path) -> Error {
        Error::Founding(format!(
            "{} is left from another peer, or from a restore that was interrupted: use an empty data directory",
            path.display()
        ))
    }
}
