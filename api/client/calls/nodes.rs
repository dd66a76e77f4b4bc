//! Hosts: their state, host keys, connection, JVMs, and the last readings of counters on them.

use reqwest::header::{CONNECTION, UPGRADE};
use reqwest::{Method, Upgraded};
use serde::Serialize;
use serde_json::json;

use super::objects::object_path;
use super::segment;
use crate::{Call, Client, Error, ITEMS_MAX};
use rscaler_types::{
    AcceptMissing, Check, ConnectionTest, Cordon, FollowState, HostChange, HostKeys, Kind, Mbean, Name,
    NodeState, NodeSummary, Suggestion,
};

/// The filters of a search for readings.
#[derive(Clone, PartialEq, Debug, Default, Serialize)]
pub struct CheckFilter {
    /// Only on hosts of this cluster.
    pub cluster: Option<Name>,
    /// Only of this counter.
    pub counter: Option<Name>,
    /// Only if the script's output or the reason of the failure contains this text.
    pub search: Option<String>,
    /// Only readings that failed.
    pub failing: bool,
}

impl Client {
    /// The state of every host.
    pub async fn node_states(&self) -> Result<Vec<NodeState>, Error> {
        self.read_list(Call::get("/api/v1/node-states"), ITEMS_MAX).await
    }

    /// Reads the health of one host. `None` if it does not exist.
    pub async fn node_state(&self, node: &Name) -> Result<Option<NodeState>, Error> {
        Ok(self.read_list(Call::get("/api/v1/node-states").query("node", node), 1).await?.pop())
    }

    /// Takes a host out of service.
    pub async fn cordon(&self, node: &str, request: &Cordon) -> Result<NodeState, Error> {
        self.fetch(Call::post(node_path(node, "cordon")).json(request)?).await
    }

    /// Ends the cordon of a host.
    pub async fn uncordon(&self, node: &str) -> Result<NodeState, Error> {
        self.fetch(Call::post(node_path(node, "uncordon"))).await
    }

    /// Returns what a cluster last found in the inventory that it follows.
    pub async fn follow_state(&self, cluster: &str) -> Result<FollowState, Error> {
        self.fetch(Call::get(format!("{}/follow", object_path(Kind::Cluster, cluster)))).await
    }

    /// Confirms the deletion of hosts that are missing from their cluster's inventory, if that deletion was held back.
    pub async fn accept_missing(&self, cluster: &str, request: &AcceptMissing) -> Result<FollowState, Error> {
        let call = Call::post(format!("{}/follow/accept", object_path(Kind::Cluster, cluster)));
        self.fetch(call.json(request)?).await
    }

    /// Counters and triggers that most fleets want, for a cluster.
    pub async fn suggestions(&self, cluster: &Name) -> Result<Vec<Suggestion>, Error> {
        self.read_list(Call::get("/api/v1/suggestions").query("cluster", cluster), ITEMS_MAX).await
    }

    /// Like `suggestions`, but includes the packs.
    pub async fn suggestions_with_packs(&self, cluster: &Name) -> Result<Vec<Suggestion>, Error> {
        let call = Call::get("/api/v1/suggestions").query("cluster", cluster).query("packs", true);
        self.read_list(call, ITEMS_MAX).await
    }

    /// Asks a peer to connect to a host, and returns the result of each step of the connection, and of each JVM.
    pub async fn test_connection(&self, node: &str) -> Result<ConnectionTest, Error> {
        self.fetch(Call::post(node_path(node, "test-connection"))).await
    }

    /// Opens a connection to an SSH server that leads to a host. `user` is the name with which the SSH client will log in.
    pub async fn open_ssh(&self, node: &str, user: Option<&str>) -> Result<Upgraded, Error> {
        let call = Call::get(node_path(node, "ssh")).header(CONNECTION, "upgrade").header(UPGRADE, "ssh");
        self.upgrade(call.filter(&json!({"user": user}))?.streams()).await
    }

    /// The SSH host keys that are recorded for a host.
    pub async fn host_keys(&self, node: &str) -> Result<HostKeys, Error> {
        self.fetch(Call::get(node_path(node, "host-keys"))).await
    }

    /// Replaces the SSH host keys that are recorded for a host.
    pub async fn set_host_keys(&self, node: &str, keys: &HostKeys) -> Result<HostKeys, Error> {
        self.fetch(Call::new(Method::PUT, node_path(node, "host-keys")).json(keys)?).await
    }

    /// Deletes the SSH host keys that are recorded for a host.
    pub async fn forget_host_keys(&self, node: &str) -> Result<(), Error> {
        self.send_ignoring_body(Call::new(Method::DELETE, node_path(node, "host-keys"))).await
    }

    /// The last reading of every counter on a host, also of counters that have not been read yet.
    pub async fn checks(&self, node: &str) -> Result<Vec<Check>, Error> {
        self.read_list(Call::get(node_path(node, "checks")), ITEMS_MAX).await
    }

    /// Returns at most `most` of the last readings on all hosts, ordered by host and counter.
    pub async fn search_checks(&self, filter: &CheckFilter, most: usize) -> Result<Vec<Check>, Error> {
        self.read_list(Call::get("/api/v1/checks").filter(filter)?, most).await
    }

    /// Returns at most `most` MBeans of a host's JVM whose names match `pattern`. If `values` is true, their attributes include the
    /// values.
    pub async fn mbeans(
        &self,
        node: &str,
        jvm: &str,
        pattern: Option<&str>,
        values: bool,
        most: usize,
    ) -> Result<Vec<Mbean>, Error> {
        let call = Call::get(node_path(node, &format!("jvms/{}/mbeans", segment(jvm))));
        self.read_list(call.filter(&json!({"pattern": pattern, "values": values}))?, most).await
    }

    /// Returns a table with a summary of each host. `filter` has the query parameters of the route.
    pub async fn node_summary(&self, filter: &serde_json::Value) -> Result<NodeSummary, Error> {
        self.fetch(Call::get("/api/v1/node-summary").filter(filter)?).await
    }

    /// The newest entries of a host's history.
    pub async fn host_history(&self, node: &Name, most: usize) -> Result<Vec<HostChange>, Error> {
        self.read_list(Call::get(node_path(node.as_str(), "history")), most).await
    }

    /// Asks for one counter of a host, or all of them, to be read now. It does not wait for the results.
    pub async fn read_now(&self, node: &Name, counter: Option<&Name>) -> Result<(), Error> {
        let mut call = Call::post(node_path(node.as_str(), "read-now"));
        if let Some(counter) = counter {
            call = call.query("counter", counter.as_str());
        }
        self.send_ignoring_body(call).await
    }
}

fn node_path(node: &str, rest: &str) -> String {
    format!("{}/{rest}", object_path(Kind::Node, node))
}
