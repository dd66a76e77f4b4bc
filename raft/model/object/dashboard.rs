use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, ObjectContent};
use crate::level::DASHBOARDS;
use crate::{MIB, Name, References, stored};

/// Panels that the web page draws.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Dashboard {
    /// The roles on this cluster decide who may see and change the dashboard. Without a cluster, everybody can see it.
    pub cluster: Option<Name>,
    /// The other fields of the dashboard's document, as JSON. The state machine never reads them, so adding an option to panels does not
    /// change the stored format.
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
