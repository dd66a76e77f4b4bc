//! Up to level 11, scaling got a second opinion on a machine by moving it to another peer.

use rscaler_model::{Capabilities, Name, PeerId};

use crate::State;
use crate::peers::capabilities::able;

impl State {
    /// Lets another peer collect a node. Returns false if no other one can.
    pub(crate) fn assign_to_another_peer(&mut self, node: &Name) -> bool {
        let Some(other) = self.other_collector(node) else { return false };
        self.assign_node(node.clone(), Some(other));
        true
    }

    fn other_collector(&self, node: &Name) -> Option<PeerId> {
        let spec = self.node(node)?;
        let present = self.assignment(node)?;
        let mut working = self.working_sessions();
        working
            .retain(|(peer, session)| *peer != present.peer && session.capabilities.takes(Capabilities::SSH));
        let able = able(&working, |(_, session)| &session.capabilities, &self.needs_of_node(spec));
        able.first().map(|(peer, _)| *peer)
    }
}
