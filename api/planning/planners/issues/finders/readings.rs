//! Finds failing readings, plugins that report a problem, and certificates that expire soon.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_model::{CheckStatus, Counter, CounterSource, FailureKind, Kind, Name, Object, Timestamp};
use rscaler_types::CheckFailure;

use super::stored_triggers::{self, StoredTrigger};
use crate::issues::{Cause, Issue};

/// The metric of a probe with the days until its certificate expires.
pub const DAYS_LEFT: &str = "probe_ssl_days_left";
/// A certificate is reported this many days before it expires. Automatic renewals happen earlier.
const CERTIFICATE_DAYS_MIN: f64 = 14.0;
/// A firing alert keeps its severity during a host outage that is shorter than this. The outage may be one lost connection, or the host's
/// own alert may not have begun yet.
const BRIEF_OUTAGE: Duration = Duration::from_secs(60);
/// The exit code of a Nagios plugin for CRITICAL.
const PLUGIN_CRITICAL: i32 = 2;

#[derive(Default)]
pub struct Readings {
    pub counters: BTreeMap<Name, Arc<Object>>,
    pub on_hosts: Vec<HostReading>,
    /// Whether `on_hosts` was truncated because too many readings fail.
    pub is_cut_off: bool,
    pub of_clusters: Vec<ClusterReading>,
    pub minority_errors: Vec<MinorityError>,
    pub certificates: Vec<Certificate>,
    pub triggers: Vec<StoredTrigger>,
}

/// A counter on a host, or for a whole cluster.
pub struct Source {
    pub counter: Name,
    pub node: Option<Name>,
    pub cluster: Name,
}

/// A reading that has failed, or whose plugin reports a problem.
pub struct HostReading {
    pub source: Source,
    pub status: Arc<CheckStatus>,
    pub fails_with_host: bool,
    pub reported: Option<Reported>,
    /// False while the host is being added or removed.
    pub is_set_up: bool,
    /// Whether this reading gets no answer from a cordoned host, or from a cordoned jump host on the way.
    pub is_cordoned: bool,
    /// The servers that failed in the last reading that gave samples.
    pub servers: Vec<FailingServer>,
}

/// A server of a pack that is down, or can't be read.
pub struct FailingServer {
    pub name: String,
    pub why: String,
    pub has_grant: bool,
    pub reported: Option<Reported>,
}

/// A failed reading of a counter that is read once for a cluster.
pub struct ClusterReading {
    pub source: Source,
    pub why: String,
    /// The first enabled trigger with a condition on this counter in this cluster.
    pub reader: Option<Name>,
    pub reported: Option<Reported>,
}

/// A probed site that works for most peers, but gives the others an error.
pub struct MinorityError {
    pub source: Source,
    /// The label `instance` of the probe.
    pub site: String,
    /// The names of those peers, each with the HTTP status that it gets.
    pub statuses: Vec<(String, u16)>,
}

/// Another alert that already reports a failing reading, or its cause.
pub struct Reported {
    /// The trigger of that alert. It is `None` if the trigger is built in.
    pub trigger: Option<Name>,
    pub is_pending: bool,
}

/// The last certificate that a probe has seen.
pub struct Certificate {
    pub source: Source,
    /// The labels of the certificate's stored series.
    pub labels: BTreeMap<String, String>,
    pub days_left: f64,
    pub has_probe_failed: bool,
}

impl Readings {
    fn counter(&self, source: &Source) -> Option<&Counter> {
        self.counters.get(&source.counter)?.spec.get()
    }
}

pub fn find(all: &Readings, now: Timestamp) -> Vec<Issue> {
    let on_hosts = all.on_hosts.iter().filter_map(|reading| of_host(all, reading, now));
    let of_servers = all
        .on_hosts
        .iter()
        .flat_map(|reading| reading.servers.iter().map(|server| of_server(reading, server)));
    let of_clusters = all.of_clusters.iter().filter_map(|reading| of_cluster(all, reading));
    let certificates = all.certificates.iter().filter_map(|certificate| of_certificate(all, certificate));
    let of_minorities = all.minority_errors.iter().map(|MinorityError { source, site, statuses }| {
        issue_at(source, Cause::SiteFailsForSome { site: site.clone(), statuses: statuses.clone() })
    });
    on_hosts.chain(of_servers).chain(of_clusters).chain(of_minorities).chain(certificates).collect()
}

pub fn is_probe(counter: &Counter) -> bool {
    matches!(&counter.source, CounterSource::Scrape(scrape) if scrape.probe)
}

fn issue_at(source: &Source, cause: Cause) -> Issue {
    let issue = Issue::new(cause).in_cluster(&source.cluster).about(Kind::Counter, &source.counter);
    Issue { node: source.node.clone(), ..issue }
}

fn with_report(mut issue: Issue, reported: Option<&Reported>) -> Issue {
    if let Some(Reported { trigger, is_pending }) = reported {
        issue.told_by.clone_from(trigger);
        issue.is_deferred = *is_pending;
        issue.is_inhibited |= !is_pending;
    }
    issue
}

fn of_host(all: &Readings, reading: &HostReading, now: Timestamp) -> Option<Issue> {
    let HostReading { source, status, .. } = reading;
    let counter = all.counter(source)?;
    let kind = status.failure.as_ref().map(|(kind, _)| *kind);
    if fails_only_for_servers(reading) {
        return None;
    }
    let cause = if let Some(failure) = CheckFailure::of(status, now) {
        let is_critical = kind == Some(FailureKind::Unreachable) || is_probe(counter);
        Cause::ReadingFails { code: failure.code, kind, why: failure.detail, is_critical }
    } else {
        let (state, why) = status.plugin_alert(counter)?;
        let is_critical = status.output.as_ref()?.exit_code == Some(PLUGIN_CRITICAL);
        Cause::ReadingFails { code: state.to_string(), kind, why, is_critical }
    };
    let failing_for =
        counter.interval.saturating_mul(status.failures_in_row.saturating_sub(1)) + now.since(status.last);
    let is_explained = reading.reported.is_some() || reading.is_cordoned;
    let issue = Issue {
        keeps_severity: reading.fails_with_host && (is_explained || failing_for < BRIEF_OUTAGE),
        is_inhibited: !reading.is_set_up || reading.is_cordoned,
        is_caused_by_host: reading.fails_with_host,
        ..issue_at(source, cause)
    };
    Some(with_report(issue, reading.reported.as_ref()))
}

/// Whether the reading has only failed for single servers, each of which has its own issue.
fn fails_only_for_servers(reading: &HostReading) -> bool {
    !reading.servers.is_empty() && matches!(reading.status.failure, Some((FailureKind::Incomplete, _)))
}

fn of_server(reading: &HostReading, server: &FailingServer) -> Issue {
    let FailingServer { name, why, has_grant, reported } = server;
    let cause = Cause::ServerFails { server: name.clone(), why: why.clone(), has_grant: *has_grant };
    // While the whole reading fails, it is unknown whether the server has recovered.
    let is_unknown = !fails_only_for_servers(reading);
    let issue = Issue {
        is_inhibited: is_unknown || !reading.is_set_up || reading.is_cordoned,
        is_caused_by_host: reading.fails_with_host,
        ..issue_at(&reading.source, cause)
    };
    with_report(issue, reported.as_ref())
}

fn of_cluster(all: &Readings, reading: &ClusterReading) -> Option<Issue> {
    let ClusterReading { source, why, reader, reported } = reading;
    let counter = all.counter(source)?;
    let why = why.clone();
    if matches!(counter.source, CounterSource::Query(_))
        && let Some(reader) = reader.clone()
    {
        return Some(issue_at(source, Cause::QueryFails { why, reader }));
    }
    let cause = Cause::ClusterReadingFails { why, is_critical: is_probe(counter) };
    Some(with_report(issue_at(source, cause), reported.as_ref()))
}

fn of_certificate(all: &Readings, certificate: &Certificate) -> Option<Issue> {
    let Certificate { source, labels, days_left, has_probe_failed } = certificate;
    let has_ended = *days_left < 0.0;
    let is_verified =
        matches!(&all.counter(source)?.source, CounterSource::Scrape(scrape) if !scrape.insecure);
    // If a verifying probe still succeeds, the expired certificate is that of an authority which no client needs.
    let is_unused = has_ended && is_verified && !has_probe_failed;
    if *days_left >= CERTIFICATE_DAYS_MIN || is_unused {
        return None;
    }
    let watching_trigger = stored_triggers::watching_certificate(&all.triggers, certificate);
    let site = labels.get("instance").cloned().unwrap_or_default();
    Some(Issue {
        is_inhibited: watching_trigger.is_some() || has_ended && *has_probe_failed,
        told_by: watching_trigger,
        ..issue_at(source, Cause::CertificateEnds { site, days_left: *days_left })
    })
}
