//! Stores host keys in the replicated state.

use async_trait::async_trait;
use rscaler_command::{Command, Reply};
use rscaler_handle::Handle;
use rscaler_model::{Actor, Name};
use rscaler_state::{State, identity};
use tokio::time::Duration;

use rscaler_lease::awake;
use rscaler_ssh::{HostKeys, HostKeysUnavailable, HostPath};

/// How long to try to record a key. The dial that waits for it has its own time limit.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The pause before the next attempt to find a leader.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The host keys that all peers share. The first key of a host is recorded by compare-and-set, so that two peers that see a new
/// host at the same time agree on one key.
pub struct ReplicatedHostKeys {
    handle: Handle,
}

impl ReplicatedHostKeys {
    /// Creates a store that uses the state of `handle`.
    pub fn new(handle: Handle) -> ReplicatedHostKeys {
        ReplicatedHostKeys { handle }
    }
}

fn replicated(host: &HostPath) -> rscaler_model::HostPath {
    rscaler_model::HostPath(host.hops().to_vec())
}

/// The first host, in order of names, that is reached by this path.
fn node_at(state: &State, path: &rscaler_model::HostPath) -> Option<Name> {
    identity::hosts_at(state, path).min().cloned()
}

/// A host that is reached by this path, and that still waits to be identified by its host key.
fn unidentified_at<'a>(state: &'a State, path: &'a rscaler_model::HostPath) -> Option<&'a Name> {
    identity::hosts_at(state, path).find(|name| identity::awaits_key(state, name))
}

#[async_trait]
impl HostKeys for ReplicatedHostKeys {
    async fn recorded(&self, host: &HostPath) -> Result<Vec<String>, HostKeysUnavailable> {
        // The local state may be behind. This is harmless: if a key is missing here, `record_first` checks again.
        let path = replicated(host);
        Ok(self.handle.read(|state| state.host_keys_at(&path)))
    }

    async fn record_first(&self, host: &HostPath, key: &str) -> Result<Vec<String>, HostKeysUnavailable> {
        let path = replicated(host);
        let Some(node) = self.handle.read(|state| node_at(state, &path)) else {
            return Err(HostKeysUnavailable(
                "no host uses this address and SSH profile any more".to_string(),
            ));
        };
        let command = Command::RecordHostKey { node, path, key: key.to_string() };
        let actor = Actor::Peer(self.handle.local());
        match self.handle.submit_within(TIMEOUT, None, actor, command).await {
            Ok(Reply::HostKeys(keys)) => Ok(keys),
            Ok(other) => Err(HostKeysUnavailable(format!("an unexpected answer: {other:?}"))),
            Err(error) => Err(HostKeysUnavailable(error.to_string())),
        }
    }

    fn expected(&self, host: &HostPath) -> Vec<String> {
        self.handle.read(|state| match unidentified_at(state, &replicated(host)) {
            Some(node) => identity::expected_keys(state, node).to_vec(),
            None => Vec::new(),
        })
    }

    async fn identify(&self, host: &HostPath, key: &str) -> Option<Vec<String>> {
        let path = replicated(host);
        let Some(node) = self.handle.read(|state| unidentified_at(state, &path).cloned()) else {
            // The recorded keys are read again, because another connection may have identified the host since this one began.
            return Some(self.handle.read(|state| state.host_keys_at(&path))).filter(|keys| !keys.is_empty());
        };
        let command = Command::IdentifyHost { node, path, key: key.to_string() };
        match self.handle.submit_within(TIMEOUT, None, Actor::Peer(self.handle.local()), command).await {
            Ok(Reply::HostKeys(keys)) => Some(keys),
            _ => None,
        }
    }

    async fn recovers(&self) -> bool {
        let has_leader = async {
            while self.handle.linearize().await.is_err() {
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        };
        awake::timeout(self.handle.read(State::stall_grace), has_leader).await.is_ok()
    }

    fn node(&self, host: &HostPath) -> Option<String> {
        self.handle.read(|state| node_at(state, &replicated(host))).map(|node| node.to_string())
    }
}
