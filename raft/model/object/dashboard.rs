use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, ObjectContent};
use crate::level::DASHBOARDS;
use crate::{MIB, Name, References, stored};

/// Panels that the web page draws.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Dashboard {
    /// The cluster whose roles decide who sees and changes it. Without one, all see it.
    pub cluster: Option<Name>,
    /// The other fields of its document, as JSON. The state machine never reads them, so a new option of a panel is no new format.
    pub layout: String,
}

impl ObjectContent for Dashboard {
    fn info() -> KindInfo {
        KindInfo { names: &["dashboard", "dashboards"], level: DASHBOARDS, bytes_max: MIB, refers: true }
    }

    fn refer(&self, references: &mut References) {
        if let Some(cluster) = &self.cluster {
            references.add("/cluster", Kind::Cluster, cluster);
        }
    }
}
