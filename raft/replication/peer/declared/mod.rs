//! Declared peers all have the same list of addresses and the same secret, and form one control plane without an operator.
//!
//! They use the messages of an ordinary join, with two kinds of tokens that are derived from the secret. A peer that has data proves that
//! it knows the *member's token*, and admits listed addresses with that token. A peer without data proves that it knows its *empty token*,
//! which admits nobody. So every answer about a peer's data is authenticated, and a missing answer never counts as "no data". No part of
//! the secret is stored. [`Newcomer`] decides what a peer without data does.

mod newcomer;
mod port;
mod probe;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use self::newcomer::{Network, Newcomer, Place};
pub(super) use self::port::find_place;
pub use self::probe::Probed;
use super::admission::Admitter;
use crate::engine::consensus::{Admission, RaftEngine};
use crate::engine::identity::ControlPlaneId;
use rscaler_handle::shared_state::SharedState;
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_model::secrets::{SecretBytes, SharedKeyring, sha256};

/// The declared peers, as one of them sees them.
#[derive(Clone, Debug)]
pub struct Declaration {
    /// `host:port` of all peers. Sorted, so that the order in which they were written does not matter.
    addrs: BTreeSet<String>,
    own: String,
    /// A digest of the secret.
    secret: SecretBytes,
    /// Whether this peer's data came from a backup.
    pub(super) is_restored: bool,
}

impl Declaration {
    /// `own` is the address of this peer among `addrs`. The secret must be too long to guess, because a peer without data
    /// sends a hash of it to whatever answers at these addresses.
    pub fn new(addrs: &[String], own: &str, secret: &str) -> Declaration {
        Declaration {
            addrs: addrs.iter().cloned().collect(),
            own: own.to_string(),
            secret: SecretBytes::new(sha256(&[secret.as_bytes()]).to_vec()),
            is_restored: false,
        }
    }

    /// Returns the handler with which a running declared peer answers requests to join.
    pub fn admission(
        self: Arc<Self>,
        consensus: Arc<RaftEngine>,
        replica: Arc<SharedState>,
        keyring: Arc<SharedKeyring>,
        control_plane: ControlPlaneId,
    ) -> Arc<dyn Admission> {
        Arc::new(Admitter { consensus, replica, keyring, control_plane, declaration: Some(self) })
    }

    /// The addresses of the other peers.
    pub fn others(&self) -> impl Iterator<Item = &str> {
        self.addrs.iter().map(String::as_str).filter(|addr| *addr != self.own)
    }

    /// The only peer that may create the control plane.
    fn founder(&self) -> &str {
        self.addrs.first().unwrap_or(&self.own)
    }

    /// Returns the token that a peer proves to know if it has data. The token does not depend on the list of addresses, so that the list
    /// can be changed on one peer after the other.
    pub(super) fn member_token(&self) -> JoinToken {
        JoinToken::of(sha256(&[b"rscaler declared member", &self.secret]))
    }

    /// Returns the token that the peer at `addr` proves to know while it has no data. The token depends on the list of addresses, because
    /// peers with different lists could have different founders. It also depends on `addr`, so that one process can't answer for two
    /// peers.
    fn empty_token(&self, addr: &str) -> JoinToken {
        let list = self.addrs.iter().map(String::as_str).collect::<Vec<_>>().join(",");
        let place = format!("{addr} of {list}");
        JoinToken::of(sha256(&[b"rscaler declared empty", &self.secret, place.as_bytes()]))
    }
}
