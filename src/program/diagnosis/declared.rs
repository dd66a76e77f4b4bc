//! Compares the setting `peers` with the peers that the control plane has.

use rscaler_state::State;
use rscaler_types::DiagnosisFinding as Finding;

use super::Machine;

impl Machine {
    /// Warns of listed addresses without a peer. The control plane misses none of them, although another one may run there.
    pub(crate) fn check_declared(&self, state: &State) -> Option<Finding> {
        let has_peer = |addr: &str| state.peers().any(|(_, peer)| peer.peer_addr.eq_ignore_ascii_case(addr));
        let missing: Vec<&str> =
            self.declared.iter().map(String::as_str).filter(|addr| !has_peer(addr)).collect();
        if missing.is_empty() {
            return None;
        }
        Some(Finding::warning(
            "peers",
            format!("the setting `peers` lists {}, where this control plane has no peer", missing.join(", ")),
            "a peer that waits says why in its log. One that is ready belongs to another control plane: if this is the one to \
             keep, stop those peers, move their data directories aside, and start them",
        ))
    }
}
