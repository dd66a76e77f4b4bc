use std::collections::BTreeSet;

use rscaler_model::{Kind, Name, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Document, FieldError, Fields, Filter};

/// A host that rscaler monitors and runs actions on. It belongs to exactly one cluster.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Node {
    /// The cluster it belongs to. The counters and triggers of that cluster apply to it.
    #[schema(value_type = String, example = "web")]
    pub cluster: Name,
    /// Its host name or IP address, as the peers reach it.
    #[schema(example = "10.0.0.11")]
    pub hostname: String,
    /// Its SSH port, if that differs from the one in the SSH profile.
    pub port: Option<u16>,
    /// How peers log in to the host. Without an SSH profile the host runs no scripts, but can still have JVMs and pushed samples.
    #[schema(value_type = Option<String>)]
    pub ssh_profile: Option<Name>,
    /// The JVMs that run on it, by the names of their JVM profiles.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub jvms: Vec<Name>,
    /// Only peers that have all of these labels connect to it, such as `zone=eu-1`. Peers get their labels with
    /// `--labels`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[schema(example = json!(["zone=eu-1"]))]
    pub peer_labels: BTreeSet<String>,
}

impl Document for Node {
    const KIND: Kind = Kind::Node;
    const FILTERS: &'static [Filter<rscaler_model::Node>] = &[
        ("cluster", "Only hosts of this cluster.", |node, _, cluster| node.cluster.as_str() == cluster),
        ("ssh_profile", "Only hosts that use this SSH profile.", |node, _, profile| {
            node.ssh_profile.as_ref().is_some_and(|name| name.as_str() == profile)
        }),
        ("jvm", "Only hosts that have a JVM of this profile.", |node, _, profile| {
            node.jvms.iter().any(|name| name.as_str() == profile)
        }),
    ];
    type Content = rscaler_model::Node;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::Ready(Spec::Node(self.into())))
    }

    fn show(node: &rscaler_model::Node) -> Self {
        let rscaler_model::Node { cluster, hostname, port, ssh_profile, jvms, peer_labels } = node.clone();
        Node { cluster, hostname, port, ssh_profile, jvms, peer_labels }
    }
}

impl From<Node> for rscaler_model::Node {
    fn from(node: Node) -> Self {
        let Node { cluster, hostname, port, ssh_profile, jvms, peer_labels } = node;
        rscaler_model::Node { cluster, hostname, port, ssh_profile, jvms, peer_labels }
    }
}
