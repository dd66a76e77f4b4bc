//! Counters whose series have labels.

use rscaler_model::MetricFilter;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;
use crate::{FieldError, Text};

/// The groups that `collect` may name, beside `all`.
pub const LINUX_GROUPS: &str = "arp bonding conntrack cpu cpufreq diskstats edac entropy filefd filesystem hwmon interrupts \
    loadavg mdadm meminfo memory netclass netdev netstat os powersupplyclass pressure processes schedstat sockstat softnet \
    stat tcpstat thermal_zone time udp_queues uname vmstat";

/// A counter that reads the metrics of a Linux host, without an agent.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LinuxCounter {
    /// Further groups of metrics, such as `vmstat`, `netstat`, `meminfo` or `hwmon`; `all` reads them all. CPU, load, memory,
    /// pressure, file systems, disks and network are always read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub collect: Vec<String>,
    /// Only the metrics whose whole name matches one of these regular expressions, such as `node_cpu.*`. Empty: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<String>,
    /// Not the metrics whose whole name matches one of these regular expressions, such as `go_.*`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drop: Vec<String>,
}

/// A counter that takes the metrics that agents send to `/prometheus/api/v1/write`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoteWriteCounter {
    /// Only the metrics whose whole name matches one of these regular expressions, such as `node_cpu.*`. Empty: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<String>,
    /// Not the metrics whose whole name matches one of these regular expressions, such as `go_.*`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drop: Vec<String>,
}

/// A counter that stores what the peers show at `/metrics`, with the peer's name as `instance`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PeersCounter {
    /// Only the metrics whose whole name matches one of these regular expressions, such as `rscaler_raft_.*`. Empty: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<String>,
    /// Not the metrics whose whole name matches one of these regular expressions, such as `.*_bucket`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drop: Vec<String>,
}

/// A counter that reads a URL.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ScrapeCounter {
    /// The address to read. `{host}` stands for the hostname of each node. Without it, a peer reads the address once for each cluster.
    #[schema(example = "http://{host}:9100/metrics")]
    pub url: String,
    /// From where the address is read: from a `peer`, the default, or from each node through `ssh`, so that an exporter may
    /// listen on 127.0.0.1.
    #[serde(default)]
    pub via: Via,
    /// Turn this on to record only the status, the time, and the days until the certificate ends.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub probe: bool,
    /// Only the metrics whose whole name matches one of these regular expressions, such as `node_cpu.*`. Empty: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<String>,
    /// Not the metrics whose whole name matches one of these regular expressions, such as `go_.*`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drop: Vec<String>,
    /// The user for basic authentication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub username: Option<String>,
    /// A secret with the password of that user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<Text>,
    /// A secret with a bearer token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<Text>,
    /// The certificates to trust instead of those of the system, in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<Text>,
    /// Turn this on to accept any certificate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub insecure: bool,
}

/// From where a URL is read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Via {
    /// From a peer.
    #[default]
    Peer,
    /// From the node, through its SSH connection.
    Ssh,
}

same_variants! {
    Via { Peer, Ssh }
}

impl LinuxCounter {
    pub(super) fn errors(&self) -> Vec<FieldError> {
        let is_known = |group: &str| group == "all" || LINUX_GROUPS.split(' ').any(|known| known == group);
        let unknown = self.collect.iter().enumerate().filter(|(_, group)| !is_known(group));
        let detail =
            || format!("there is no such group: give `all`, or one of {}", LINUX_GROUPS.replace(' ', ", "));
        unknown.map(|(position, _)| FieldError::new(format!("/collect/{position}"), detail())).collect()
    }
}

fn patterns(filter: &MetricFilter) -> (Vec<String>, Vec<String>) {
    let (keep, drop) = filter.patterns();
    (keep.to_vec(), drop.to_vec())
}

impl From<LinuxCounter> for rscaler_model::LinuxCounter {
    fn from(LinuxCounter { collect, keep, drop }: LinuxCounter) -> Self {
        rscaler_model::LinuxCounter { collect, filter: MetricFilter::new(keep, drop) }
    }
}

impl From<&rscaler_model::LinuxCounter> for LinuxCounter {
    fn from(counter: &rscaler_model::LinuxCounter) -> Self {
        let (keep, drop) = patterns(&counter.filter);
        LinuxCounter { collect: counter.collect.clone(), keep, drop }
    }
}

impl From<PeersCounter> for MetricFilter {
    fn from(PeersCounter { keep, drop }: PeersCounter) -> Self {
        MetricFilter::new(keep, drop)
    }
}

impl From<&MetricFilter> for PeersCounter {
    fn from(filter: &MetricFilter) -> Self {
        let (keep, drop) = patterns(filter);
        PeersCounter { keep, drop }
    }
}

impl From<RemoteWriteCounter> for rscaler_model::RemoteWriteCounter {
    fn from(RemoteWriteCounter { keep, drop }: RemoteWriteCounter) -> Self {
        rscaler_model::RemoteWriteCounter { filter: MetricFilter::new(keep, drop) }
    }
}

impl From<&rscaler_model::RemoteWriteCounter> for RemoteWriteCounter {
    fn from(counter: &rscaler_model::RemoteWriteCounter) -> Self {
        let (keep, drop) = patterns(&counter.filter);
        RemoteWriteCounter { keep, drop }
    }
}

impl From<ScrapeCounter> for rscaler_model::ScrapeCounter {
    fn from(counter: ScrapeCounter) -> Self {
        let ScrapeCounter { url, via, probe, keep, drop, username, password, token, ca, insecure } = counter;
        let [password, token, ca] = [password, token, ca].map(|text| text.map(Into::into));
        let (via, filter) = (via.into(), MetricFilter::new(keep, drop));
        rscaler_model::ScrapeCounter { url, via, probe, filter, username, password, token, ca, insecure }
    }
}

impl From<&rscaler_model::ScrapeCounter> for ScrapeCounter {
    fn from(counter: &rscaler_model::ScrapeCounter) -> Self {
        let rscaler_model::ScrapeCounter { url, via, probe, filter, username, password, token, ca, insecure } =
            counter.clone();
        let [password, token, ca] = [password, token, ca].map(|value| value.as_ref().map(Into::into));
        let (via, (keep, drop)) = (via.into(), patterns(&filter));
        ScrapeCounter { url, via, probe, keep, drop, username, password, token, ca, insecure }
    }
}
