//! Which peers may do a piece of work. A peer must have all labels that are asked for, because labels say
//! which peers can reach a node. Of these peers, those are chosen that have most of the other things that are needed. If no
//! peer has Java, for example, any peer may take the task; it then fails with that reason.

use rscaler_model::{Capabilities, Needs};

/// Returns the `peers` that may do work with these `needs`.
pub(crate) fn able<'a, Peer>(
    peers: &'a [Peer],
    capabilities: impl Fn(&Peer) -> &Capabilities,
    needs: &Needs,
) -> Vec<&'a Peer> {
    let with_labels = peers.iter().filter(|peer| has_labels(capabilities(peer), needs));
    let most = with_labels.clone().map(|peer| capabilities(peer).count(needs)).max();
    with_labels.filter(|peer| Some(capabilities(peer).count(needs)) == most).collect()
}

fn has_labels(capabilities: &Capabilities, needs: &Needs) -> bool {
    needs.iter().filter(|need| Capabilities::is_label(need)).all(|label| capabilities.takes(label))
}
