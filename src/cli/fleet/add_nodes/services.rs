//! Searches hosts for their services, for `packs add` and `nodes add --services`.
//!
//! The search does not connect to any service. So only the first readings can show which grants a service needs.

use std::collections::BTreeSet;

use futures::{StreamExt as _, stream};
use rscaler_client::Client;
use rscaler_types::{FoundService, FoundServices, Kind, Name};
use serde_json::Value;

use super::Host;
use super::trust::CONCURRENT_HOSTS;
use crate::failure::Failure;
use crate::objects::top::by_label;
use crate::output::cell;

/// After so many hosts of a cluster, only services that were not found yet are shown.
const HOSTS_SHOWN_MAX: usize = 24;

#[derive(Default)]
pub(super) struct Found {
    /// The packs whose service runs on any of the hosts.
    pub(super) packs: BTreeSet<String>,
    /// How many hosts could not be searched.
    pub(super) unsearched: usize,
}

/// Searches the hosts of a cluster, and prints what it finds.
pub(super) async fn find(client: &Client, cluster: &Name, hosts: &[&Host]) -> Result<Found, Failure> {
    let mut found = Found::default();
    let searches: Vec<_> = hosts.iter().map(|host| search(client, host)).collect();
    let mut searches = stream::iter(searches).buffered(CONCURRENT_HOSTS);
    for (number, host) in hosts.iter().enumerate() {
        let FoundServices { mut services, failure } = searches.next().await.unwrap_or_default();
        let is_shown = number < HOSTS_SHOWN_MAX;
        services.retain(|service| is_shown || !found.packs.contains(&service.pack));
        let mut names: Vec<String> = services.iter().map(|service| service.pack.clone()).collect();
        if is_shown {
            names.extend(watched_jvms(client, host).await?);
        }
        if !names.is_empty() {
            eprintln!("{} found: {}", host.name, names.join(", "));
        } else if is_shown && failure.is_none() {
            eprintln!("{} has none of the services that the packs know", host.name);
        }
        for FoundService { pack, trouble } in services {
            if let Some(why) = trouble {
                eprintln!("  {pack}: {}", cell(&why));
            }
            found.packs.insert(pack);
        }
        if let Some(why) = &failure {
            eprintln!("{} could not be searched for services: {}", host.name, cell(why));
            found.unsearched += 1;
        }
    }
    if hosts.len() > HOSTS_SHOWN_MAX {
        eprintln!(
            "Further hosts of `{cluster}` may have these services too: `rscaler checks` will show them."
        );
    }
    Ok(found)
}

async fn search(client: &Client, host: &Host) -> FoundServices {
    client.find_services(&host.name).await.unwrap_or_else(|error| FoundServices {
        services: Vec::new(),
        failure: Some(Failure::from(error).message().unwrap_or_default()),
    })
}

async fn watched_jvms(client: &Client, host: &Host) -> Result<Option<String>, Failure> {
    let node: Value = client.get(Kind::Node, &host.name).await?;
    Ok(match node["jvms"].as_array().map_or(0, Vec::len) {
        0 => None,
        1 => Some("a JVM".to_string()),
        count => Some(format!("{count} JVMs")),
    })
}

/// Suggests the pack `certificates` if a reading has found a certificate. The service search misses TLS if the SSH user may not read the
/// service's configuration.
pub(super) async fn offer_certificates(client: &Client, hosts: &[&Host]) {
    for cluster in BTreeSet::from_iter(hosts.iter().filter_map(|host| Name::new(&host.cluster).ok())) {
        let offered = client.suggestions_with_packs(&cluster).await.unwrap_or_default();
        let lacks_triggers =
            offered.iter().any(|suggestion| suggestion.id == "certificates" && !suggestion.present);
        let query = format!("count by (node) (ssl_cert_not_after{{cluster=\"{cluster}\"}})");
        if lacks_triggers && by_label(client, &query, "node").await.is_ok_and(|found| !found.is_empty()) {
            eprintln!("A database has a certificate. `rscaler packs add certificates` warns before it ends.");
            return;
        }
    }
}
