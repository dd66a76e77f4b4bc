//! Decides who may access the samples of former hosts. The rights depend on the cluster and labels that the host had, never on the host
//! that has its name now.

use rscaler_model::{FormerNode, Kind, Place, Right};
use rscaler_state::State;

use crate::caller::Caller;
use crate::places;

impl Caller {
    /// Whether the right holds where the node was: in its cluster, with the labels that it had last. A later cluster of the same
    /// name may belong to others, so its grants do not count.
    pub fn has_for_former(&self, state: &State, right: Right, former: &FormerNode) -> bool {
        self.has(right) || {
            let cluster = state.object(Kind::Cluster, &former.cluster);
            let place = match cluster.filter(|cluster| cluster.meta.uid == former.cluster_uid) {
                Some(_) => places::of_cluster(state, former.cluster.as_str()),
                None => Place::default(),
            };
            self.has_at(right, &place.labelled(&former.labels))
        }
    }
}
