//! The services of hosts.

use rscaler_types::{
    AddedService, FoundJvms, FoundServices, Name, NamedServer, ServiceStatus, WatchJvm, WatchedJvm,
};

use super::segment;
use crate::{Call, Client, Error, ITEMS_MAX};

impl Client {
    /// Looks for the services of packs on a host, and contacts none of them.
    pub async fn find_services(&self, node: &str) -> Result<FoundServices, Error> {
        self.fetch(Call::post(format!("/api/v1/nodes/{}/find-services", segment(node)))).await
    }

    /// Looks for the JVMs of a host, and contacts none of them.
    pub async fn find_jvms(&self, node: &str) -> Result<FoundJvms, Error> {
        self.fetch(Call::post(format!("/api/v1/nodes/{}/find-jvms", segment(node)))).await
    }

    /// Gives a host the first profile that can read one of its JVMs.
    pub async fn watch_jvm(&self, node: &str, pid: u32) -> Result<WatchedJvm, Error> {
        self.fetch(Call::post(format!("/api/v1/nodes/{}/watch-jvm", segment(node))).json(&WatchJvm { pid })?)
            .await
    }

    /// Adds an entry to the `services` of a cluster, and sets up its pack.
    pub async fn add_service(&self, cluster: &Name, entry: &NamedServer) -> Result<AddedService, Error> {
        self.fetch(Call::post(format!("/api/v1/clusters/{cluster}/services")).json(entry)?).await
    }

    /// The servers and JVMs of all hosts, of a cluster, or of one host.
    pub async fn list_services(
        &self,
        cluster: Option<&Name>,
        node: Option<&Name>,
    ) -> Result<Vec<ServiceStatus>, Error> {
        let mut call = Call::get("/api/v1/services");
        for (parameter, name) in [("cluster", cluster), ("node", node)] {
            if let Some(name) = name {
                call = call.query(parameter, name.as_str());
            }
        }
        self.read_list(call, ITEMS_MAX).await
    }
}
