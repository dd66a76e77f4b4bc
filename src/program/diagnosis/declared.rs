//! Compares the setting `peers` with the peers that the control plane has.

use rscaler_state::State;
use rscaler_types::DiagnosisFinding as Finding;

use super::Machine;

impl Machine {
    /// Reports the listed addresses at which another control plane runs. If there are none, it reports the listed addresses that have no
    /// peer.
    ///
    /// - `peers` fails: The addresses in the setting `peers` belong to two control planes.
    /// - `peers` warns: A peer that the setting `peers` lists has not joined.
    pub(crate) fn check_declared(&self, state: &State) -> Option<Finding> {
        let rivals = self.rivals.as_ref().map(|rivals| rivals.borrow().addrs.join(", "));
        if let Some(rivals) = rivals.filter(|addrs| !addrs.is_empty()) {
            return Some(Finding::failed(
                "peers",
                format!(
                    "the declared peers are two control planes, which both act on your hosts: the other one is at {rivals}"
                ),
                "choose the one to keep, such as the one that you have restored. Stop all peers of the other, move their data \
                 directories aside, and start them: they then join the one that you keep",
            ));
        }
        let missing: Vec<&str> =
            self.declared.iter().map(String::as_str).filter(|addr| !has_peer_at(state, addr)).collect();
        if missing.is_empty() {
            return None;
        }
        Some(Finding::warning(
            "peers",
            format!("the setting `peers` lists {}, where this control plane has no peer", missing.join(", ")),
            "start those peers, or take them out of the list. A peer that waits says why in its log. One that is ready belongs to \
             another control plane: if this is the one to keep, stop that peer, move its data directory aside, and start it",
        ))
    }
}

fn has_peer_at(state: &State, addr: &str) -> bool {
    state.peers().any(|(_, peer)| peer.peer_addr.eq_ignore_ascii_case(addr))
}
