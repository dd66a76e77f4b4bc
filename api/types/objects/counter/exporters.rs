//! Counters whose series have labels.

use std::collections::BTreeMap;

use rscaler_model::{LinuxOptions, MetricFilter, ScrapeOptions};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::relabel::{self, Relabel};
use crate::documents::variants::same_variants;
use crate::{FieldError, Text};

/// The groups that `collect` may name, beside `all`.
pub const LINUX_GROUPS: &str = "arp bonding cgroups conntrack cpu cpufreq diskstats edac entropy filefd filesystem hwmon interrupts \
    loadavg mdadm meminfo memory netclass netdev netstat os powersupplyclass pressure processes programs schedstat sockstat softnet \
    stat systemd tcpstat textfile thermal_zone time timex udp_queues uname vmstat";

/// A counter that reads the metrics of a Linux host, without an agent.
#[serde_with::skip_serializing_none]
#[serde_with::apply(Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")])]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LinuxCounter {
    /// Further groups of metrics, such as `vmstat`, `netstat`, `meminfo` or `hwmon`; `all` reads them all. CPU, load, memory,
    /// pressure, file systems, disks, network, units, containers, the largest programs, the clock and text files are always read.
    pub collect: Vec<String>,
    /// Only the metrics whose whole name matches one of these regular expressions, such as `node_cpu.*`. Empty: all.
    pub keep: Vec<String>,
    /// Leave out the metrics whose whole name matches one of these regular expressions, such as `go_.*`.
    pub drop: Vec<String>,
    /// The systemd units that must run, such as `nginx` or `postgresql@*`. Failed units, enabled services and timers are
    /// watched in any case.
    pub units: Vec<String>,
    /// The programs whose processes are counted and measured, as `ps -e` names them, such as `nginx`.
    pub processes: Vec<String>,
    /// The directory with the `*.prom` files. By default, the two directories that node exporters usually use.
    pub textfile_directory: Option<String>,
    /// Leave out the disks and network devices whose whole name matches one of these regular expressions, such as `tap.*`.
    pub exclude_devices: Vec<String>,
    /// Leave out the file systems whose whole mount point matches one of these regular expressions, such as `/mnt/.*`.
    pub exclude_mounts: Vec<String>,
    /// Whether the network devices and mounts of containers are read. Default: no, except for counters that were created
    /// before version 0.2.0.
    pub containers: Option<bool>,
    /// The logs whose new matching lines are counted in `node_log_matches_total`.
    pub logs: Vec<WatchedLog>,
}

/// A log, and which of its lines are counted. Without `file` and `unit`, it is the whole journal.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WatchedLog {
    /// The label `log` of its series.
    #[schema(example = "app-errors")]
    pub name: String,
    /// The path of a file, such as `/var/log/app.log`.
    pub file: Option<String>,
    /// The systemd unit whose journal is read, such as `nginx`.
    pub unit: Option<String>,
    /// A regular expression as for `grep -E`, which may match anywhere in a line. With `(?i)` at its start, case is ignored.
    #[serde(rename = "match")]
    #[schema(example = "ERROR|FATAL")]
    pub pattern: String,
}

impl From<WatchedLog> for rscaler_model::WatchedLog {
    fn from(WatchedLog { name, file, unit, pattern }: WatchedLog) -> Self {
        rscaler_model::WatchedLog { name, file, unit, pattern }
    }
}

impl From<rscaler_model::WatchedLog> for WatchedLog {
    fn from(rscaler_model::WatchedLog { name, file, unit, pattern }: rscaler_model::WatchedLog) -> Self {
        WatchedLog { name, file, unit, pattern }
    }
}

/// A counter that takes the metrics that agents send to `/prometheus/api/v1/write`.
#[serde_with::apply(Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")])]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoteWriteCounter {
    /// Only the metrics whose whole name matches one of these regular expressions, such as `node_cpu.*`. Empty: all.
    pub keep: Vec<String>,
    /// Leave out the metrics whose whole name matches one of these regular expressions, such as `go_.*`.
    pub drop: Vec<String>,
    /// Rules that change the labels of the kept series, or drop them, as in Prometheus.
    pub metric_relabel_configs: Vec<Relabel>,
}

/// A counter that stores what the peers show at `/metrics`, with the peer's name as `instance`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PeersCounter {
    /// Only the metrics whose whole name matches one of these regular expressions, such as `rscaler_raft_.*`. Empty: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<String>,
    /// Leave out the metrics whose whole name matches one of these regular expressions, such as `.*_bucket`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drop: Vec<String>,
}

/// A counter that reads a URL.
#[serde_with::skip_serializing_none]
#[serde_with::apply(Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")])]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ScrapeCounter {
    /// The address to read. `{host}` stands for the hostname of each host. Without `{host}`, a peer reads the address once for each
    /// cluster. A probe can also try a port: `tcp://{host}:5432`.
    #[schema(example = "http://{host}:9100/metrics")]
    pub url: String,
    /// From where the address is read: from a `peer`, the default, or from each host through `ssh`, so that an exporter may
    /// listen on 127.0.0.1.
    #[serde(default)]
    pub via: Via,
    /// Turn this on to record only the status, the time, and the days until the certificate ends.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub probe: bool,
    /// Only the metrics whose whole name matches one of these regular expressions, such as `node_cpu.*`. Empty: all.
    pub keep: Vec<String>,
    /// Leave out the metrics whose whole name matches one of these regular expressions, such as `go_.*`.
    pub drop: Vec<String>,
    /// The user for basic authentication.
    pub username: Option<String>,
    /// A secret with the password of that user.
    pub password: Option<Text>,
    /// A secret with a bearer token.
    pub token: Option<Text>,
    /// The certificates to trust, in PEM. They replace the system's trusted certificates.
    pub ca: Option<Text>,
    /// Turn this on to accept any certificate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub insecure: bool,
    /// Further headers of the request. A value may be a secret.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, Text>,
    /// The label `instance` of its series, in which `{node}` and `{host}` are replaced. By default the host and the port, or
    /// for a probe its URL without the query.
    pub instance: Option<String>,
    /// Turn this on to keep the exporter's own `job` and `instance`, as a Pushgateway needs it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub honor_labels: bool,
    /// Rules that change the labels of the kept series, or drop them, as in Prometheus.
    pub metric_relabel_configs: Vec<Relabel>,
    /// The statuses with which a probe succeeds. By default those from 200 to 299.
    pub expect_status: Vec<u16>,
    /// A text that the answer to a probe must contain.
    pub expect_text: Option<String>,
}

/// From where a URL is read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Via {
    /// From a peer.
    #[default]
    Peer,
    /// From the host, through its SSH connection.
    Ssh,
}

same_variants! {
    Via { Peer, Ssh }
}

impl LinuxCounter {
    pub(super) fn errors(&self) -> Vec<FieldError> {
        let mut errors = Vec::new();
        for (position, group) in self.collect.iter().enumerate() {
            if group != "all" && !LINUX_GROUPS.split(' ').any(|known| known == group) {
                let detail = format!(
                    "there is no such group: give `all`, or one of {}",
                    LINUX_GROUPS.replace(' ', ", ")
                );
                errors.push(FieldError::new(format!("/collect/{position}"), detail));
            }
        }
        errors
    }
}

pub(super) fn patterns(filter: &MetricFilter) -> (Vec<String>, Vec<String>) {
    let (keep, drop) = filter.patterns();
    (keep.to_vec(), drop.to_vec())
}

impl From<LinuxCounter> for rscaler_model::LinuxCounter {
    fn from(counter: LinuxCounter) -> Self {
        let LinuxCounter {
            collect,
            keep,
            drop,
            units,
            processes,
            textfile_directory,
            exclude_devices,
            exclude_mounts,
            containers,
            logs,
        } = counter;
        let options = LinuxOptions {
            units,
            processes,
            textfile_directory,
            exclude_devices,
            exclude_mounts,
            containers,
            logs: logs.into_iter().map(Into::into).collect(),
        };
        rscaler_model::LinuxCounter { collect, filter: MetricFilter::new(keep, drop) }.with_options(options)
    }
}

impl From<&rscaler_model::LinuxCounter> for LinuxCounter {
    fn from(counter: &rscaler_model::LinuxCounter) -> Self {
        let collect = counter.collect.clone();
        let (keep, drop) = patterns(&counter.filter);
        let LinuxOptions {
            units,
            processes,
            textfile_directory,
            exclude_devices,
            exclude_mounts,
            containers,
            logs,
        } = counter.options().clone();
        LinuxCounter {
            collect,
            keep,
            drop,
            units,
            processes,
            textfile_directory,
            exclude_devices,
            exclude_mounts,
            containers,
            logs: logs.into_iter().map(Into::into).collect(),
        }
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
    fn from(RemoteWriteCounter { keep, drop, metric_relabel_configs }: RemoteWriteCounter) -> Self {
        let filter = MetricFilter::new(keep, drop).with_relabelling(relabel::convert(metric_relabel_configs));
        rscaler_model::RemoteWriteCounter { filter }
    }
}

impl From<&rscaler_model::RemoteWriteCounter> for RemoteWriteCounter {
    fn from(counter: &rscaler_model::RemoteWriteCounter) -> Self {
        let (keep, drop) = patterns(&counter.filter);
        RemoteWriteCounter { keep, drop, metric_relabel_configs: relabel::show(counter.filter.relabelling()) }
    }
}

impl From<ScrapeCounter> for rscaler_model::ScrapeCounter {
    fn from(counter: ScrapeCounter) -> Self {
        let usual = rscaler_model::ScrapeCounter::instance_without_query(&counter.url, counter.probe);
        let options = ScrapeOptions {
            is_derived: false,
            honor_labels: counter.honor_labels,
            headers: counter.headers.into_iter().map(|(name, text)| (name, text.into())).collect(),
            instance: counter.instance.or(usual.map(str::to_string)),
            expect_status: counter.expect_status,
            expect_text: counter.expect_text,
            is_tcp: counter.url.starts_with("tcp://"),
        };
        let relabelling = relabel::convert(counter.metric_relabel_configs);
        let filter = MetricFilter::new(counter.keep, counter.drop).with_relabelling(relabelling);
        let [password, token, ca] =
            [counter.password, counter.token, counter.ca].map(|text| text.map(Into::into));
        let url = counter.url;
        let via = counter.via.into();
        let probe = counter.probe;
        let username = counter.username;
        let insecure = counter.insecure;
        rscaler_model::ScrapeCounter { url, via, probe, filter, username, password, token, ca, insecure }
            .with_options(options)
    }
}

impl From<&rscaler_model::ScrapeCounter> for ScrapeCounter {
    fn from(counter: &rscaler_model::ScrapeCounter) -> Self {
        let options = counter.options();
        let (keep, drop) = patterns(&counter.filter);
        ScrapeCounter {
            url: counter.url.clone(),
            via: counter.via.into(),
            probe: counter.probe,
            keep,
            drop,
            username: counter.username.clone(),
            password: counter.password.as_ref().map(Into::into),
            token: counter.token.as_ref().map(Into::into),
            ca: counter.ca.as_ref().map(Into::into),
            insecure: counter.insecure,
            headers: options.headers.iter().map(|(name, value)| (name.clone(), value.into())).collect(),
            instance: match rscaler_model::ScrapeCounter::instance_without_query(&counter.url, counter.probe)
            {
                Some(usual) => Some(options.instance.as_ref().unwrap_or(&counter.url))
                    .filter(|own| *own != usual)
                    .cloned(),
                None => options.instance.clone(),
            },
            honor_labels: options.honor_labels,
            metric_relabel_configs: relabel::show(counter.filter.relabelling()),
            expect_status: options.expect_status.clone(),
            expect_text: options.expect_text.clone(),
        }
    }
}
