//! Serves the HTTP API of this peer: its address, its certificate, and the functions that only the peer can provide.

mod certificates;
mod shown;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use anyhow::Context as _;
use async_trait::async_trait;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use rscaler_forward::Forwarder;
use rscaler_handle::Handle;
use rscaler_model::secrets::Keyring;
use rscaler_replication::engine::store::{Blocks, Space};
use rscaler_replication::peer::{Backups, Peer};
use rscaler_server::context::{self, Hooks, Limits, Readiness};
use rscaler_server::node_access::NodeAccess;
use rscaler_server::server::{Server, TrustedProxies, server_config};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use self::certificates::Names;
pub(super) use self::shown::ShownCertificate;
use super::backups::StreamedBackups;
use super::{Api, open_files};
use crate::config::{Config, TlsFiles};
use crate::diagnosis::DiskTrend;
use crate::steadiness::Observer;
use rscaler_metrics::{Metrics, encode};

/// If a configured certificate expires within this number of days, the log contains a warning.
const EXPIRY_DAYS_NEAR: i64 = 30;

/// The API's open port, before it is served. It is opened first, so that errors in its settings appear before
/// anything else starts.
pub(super) struct Bound {
    listener: TcpListener,
    tls: Option<Arc<rustls::ServerConfig>>,
    /// The names for which the peer's certificate is issued, if the control plane's authority has to sign one.
    names: Option<Names>,
    url: String,
    limits: Limits,
    proxies: TrustedProxies,
}

impl Bound {
    /// Opens the port. It uses TLS if a certificate is configured, or if the address is not a loopback address.
    pub(super) async fn bind(config: &Config) -> anyhow::Result<Bound> {
        let listener = TcpListener::bind(config.api)
            .await
            .with_context(|| format!("cannot listen for the API on {}", config.api))?;
        let address = listener.local_addr()?;
        let secure = config.api_tls.is_some() || !address.ip().is_loopback();
        let url = config.api_url.clone().unwrap_or_else(|| url_of(config, address, secure));
        let names = (secure && config.api_tls.is_none()).then(|| names_of(config, address, &url));
        let tls = match (&config.api_tls, &names) {
            (Some(files), _) => Some(configured(files)?),
            (None, Some(names)) => Some(server_config(&certificates::provisional(&config.data_dir, names)?)?),
            (None, None) => None,
        };
        let limits = Limits {
            requests_per_second: config.requests_per_second,
            requests_burst: config.requests_per_second * 2,
            ..limits()
        };
        Ok(Bound { listener, tls, names, url, limits, proxies: config.trusted_proxies.clone() })
    }

    /// Has the control plane's authority sign this peer's certificate, unless one is configured or none is needed. A new peer has
    /// the keyring only once it has started.
    pub(super) fn certify(&mut self, config: &Config, keyring: &Keyring) -> anyhow::Result<ShownCertificate> {
        if let Some(names) = &self.names {
            self.tls = Some(server_config(&certificates::install(&config.data_dir, names, keyring)?)?);
        }
        let names = names_of(config, self.listener.local_addr()?, &self.url);
        Ok(ShownCertificate::of(self.tls.as_mut(), config.data_dir.clone(), names))
    }

    /// The URL for clients.
    pub(super) fn url(&self) -> &str {
        &self.url
    }

    pub(super) fn listener(&self) -> &TcpListener {
        &self.listener
    }

    /// The TLS configuration, if it uses TLS.
    pub(super) fn tls(&self) -> Option<Arc<rustls::ServerConfig>> {
        self.tls.clone()
    }

    /// Creates the API of a running peer.
    pub(super) fn serving(
        self,
        peer: &Peer,
        handle: Handle,
        metrics: Arc<Metrics>,
        observer: Arc<Observer>,
        damaged_states: usize,
        disk: DiskTrend,
    ) -> Serving {
        let blocks = peer.blocks().clone();
        let metrics = OwnMetrics { handle: handle.clone(), metrics, observer, blocks, damaged_states, disk };
        Serving { bound: self, backups: peer.backups(), space: peer.space(), handle, metrics }
    }
}

/// Returns the default limits, but lets clients use at most half of the open files. Nodes, peers and storage need the rest.
fn limits() -> Limits {
    let usual = Limits::default();
    let half = usize::try_from(open_files::raise() / 2).unwrap_or(usize::MAX);
    Limits { connections_max: usual.connections_max.min(half).max(16), ..usual }
}

/// Reads the configured certificate. Logs a warning if it expires soon.
fn configured(files: &TlsFiles) -> anyhow::Result<Arc<rustls::ServerConfig>> {
    let certificate = certificates::read(&files.cert, &files.key)?;
    let describe_files =
        || format!("the API's certificate {} with key {}", files.cert.display(), files.key.display());
    let tls = server_config(&certificate).with_context(describe_files)?;
    let ends = certificate.ends().with_context(describe_files)?;
    let days = ends.duration_since(jiff::Timestamp::now()).as_hours() / 24;
    if days < EXPIRY_DAYS_NEAR {
        let certificate = files.cert.display();
        warn!(%certificate, %ends, days, "the API's certificate has expired or will soon: clients refuse it then");
    }
    Ok(tls)
}

/// The names by which clients may reach this peer.
fn names_of(config: &Config, address: SocketAddr, url: &str) -> Names {
    let host = host_of(url.split_once("://").map_or(url, |(_, rest)| rest));
    let mut all = vec!["localhost".to_string(), "127.0.0.1".to_string(), config.name.clone(), host.clone()];
    if !address.ip().is_unspecified() {
        all.push(address.ip().to_string());
    }
    all.sort();
    all.dedup();
    Names { host, all }
}

/// The URL for clients: the address on which the API listens. If it listens on all addresses, the host of the peer
/// address is used.
pub(super) fn url_of(config: &Config, address: SocketAddr, secure: bool) -> String {
    let scheme = if secure { "https" } else { "http" };
    let peer = host_of(config.peer_advertise.as_deref().unwrap_or(&config.peer));
    let is_peer_unspecified = peer.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified());
    if !address.ip().is_unspecified() || is_peer_unspecified {
        return format!("{scheme}://{address}");
    }
    let host = if peer.contains(':') { format!("[{peer}]") } else { peer };
    format!("{scheme}://{host}:{}", address.port())
}

/// The host of `host:port` or `host:port/path`. An IPv6 address is returned without brackets.
fn host_of(text: &str) -> String {
    let text = text.split('/').next().unwrap_or(text);
    let host = match text.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => host,
        _ => text,
    };
    host.trim_start_matches('[').trim_end_matches(']').to_string()
}

/// The API, ready to be served.
pub(super) struct Serving {
    bound: Bound,
    backups: Backups,
    space: watch::Receiver<Space>,
    handle: Handle,
    metrics: OwnMetrics,
}

#[async_trait]
impl Api for Serving {
    async fn serve(
        self: Box<Self>,
        nodes: Arc<dyn NodeAccess>,
        forwarder: Forwarder,
        pushers: rscaler_server::Pushers,
        stop: CancellationToken,
    ) {
        let Serving { bound, backups, space, handle, metrics } = *self;
        let hooks = Hooks {
            backup: Arc::new(StreamedBackups { backups, handle: handle.clone() }),
            readiness: vec![Arc::new(Disk(space)), Arc::new(Keys(handle.clone()))],
            nodes,
        };
        let context = context::Context::forwarding(
            handle.clone(),
            hooks,
            bound.limits,
            Some(forwarder.clone()),
            pushers,
        );
        context.metrics().register(|registry| registry.register_collector(Box::new(forwarder)));
        let shown = context.metrics().clone();
        let counted = Arc::clone(&metrics.metrics);
        let storing =
            rscaler_collectors::store_own_metrics(handle.clone(), counted, move || shown.render(&handle));
        context.metrics().register(|registry| registry.register_collector(Box::new(metrics)));
        let serving = Server::on(bound.listener, bound.tls, context).behind(bound.proxies).run(stop.clone());
        tokio::join!(serving, stop.run_until_cancelled(storing));
    }
}

struct Disk(watch::Receiver<Space>);

impl Readiness for Disk {
    fn layer(&self) -> &'static str {
        "disk"
    }

    fn problem(&self) -> Option<String> {
        match *self.0.borrow() {
            Space::Ok => None,
            Space::Low { free_bytes, needed_bytes } => Some(format!(
                "the disk has {} MiB left, and writes are refused until {} MiB are free",
                free_bytes >> 20,
                needed_bytes >> 20
            )),
        }
    }
}

/// Reports the peer as not ready while it lacks the current key. If keys were replaced while it was away, it can't decrypt new values
/// until it has received them.
struct Keys(Handle);

impl Readiness for Keys {
    fn layer(&self) -> &'static str {
        "keys"
    }

    fn problem(&self) -> Option<String> {
        let in_use = self.0.read(|state| state.keys().current);
        (self.0.keyring().current() < in_use).then(|| format!("this peer has not received key {in_use} yet"))
    }
}

/// The metrics of this package and of the peer's storage, in the format of `/metrics`.
struct OwnMetrics {
    handle: Handle,
    metrics: Arc<Metrics>,
    observer: Arc<Observer>,
    blocks: Blocks,
    damaged_states: usize,
    disk: DiskTrend,
}

impl std::fmt::Debug for OwnMetrics {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.metrics.fmt(f)
    }
}

impl OwnMetrics {
    fn encode_backups(&self, encoder: &mut DescriptorEncoder<'_>) -> std::fmt::Result {
        let (age, plans, is_paused) = self.handle.read(|state| {
            let now = state.clock().wall;
            let observed = rscaler_observe::issues::backups::observe(state);
            let plans = state.backup_plans().map(|(name, _)| {
                let progress = state.backup_progress(name);
                let good = progress.last.filter(|_| observed.has_saved_key());
                (name.to_string(), good.map(|last| now.since(last.at)), progress.failure.is_some())
            });
            (observed.last_good().map(|at| now.since(at)), plans.collect::<Vec<_>>(), state.is_plane_paused())
        });
        let help = "Whether this control plane was restored or recovered, and has not been resumed.";
        encode(encoder, "paused", help, &ConstGauge::new(i64::from(is_paused)))?;
        // Manual: The label `plan` names the plan.
        let help = "The age of the last good backup of each plan.";
        let mut ages = encoder.encode_descriptor("backup_plan_age_seconds", help, None, MetricType::Gauge)?;
        for (plan, age) in plans.iter().filter_map(|(plan, age, _)| Some((plan.as_str(), (*age)?))) {
            ConstGauge::new(age.as_secs()).encode(ages.encode_family(&[("plan", plan)])?)?;
        }
        let failing = plans.iter().filter(|(_, _, has_failed)| *has_failed).count();
        if let Some(age) = age {
            let help = "The age of the last good backup, by a plan or by hand. Absent if none is known.";
            encode(encoder, "backup_age_seconds", help, &ConstGauge::new(age.as_secs()))?;
        }
        let help = "Backup plans whose last try has failed.";
        encode(encoder, "backup_plans_failing", help, &ConstGauge::new(failing as u64))
    }
}

impl Collector for OwnMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let damage = self.blocks.damage_found();
        let of_blocks = [
            // Manual (counter): The peer then fetches the block from another peer.
            (
                "storage_damaged_reads",
                "Reads of samples that failed because this peer's block is damaged.",
                damage.reads,
            ),
            // Manual (counter): No samples were lost.
            (
                "storage_blocks_replaced",
                "Damaged blocks that were replaced by copies from other peers.",
                damage.replaced,
            ),
            // Manual (counter): Their samples leave a gap in graphs.
            (
                "storage_blocks_lost",
                "Damaged blocks that were given up, because no other peer has them.",
                damage.lost,
            ),
        ];
        for (name, help, metric) in self.metrics.all() {
            encode(&mut encoder, name, help, metric)?;
        }
        for (name, help, value) in of_blocks {
            encode(&mut encoder, name, help, &ConstCounter::new(value))?;
        }
        let help = "Directories `state.damaged-N` that this peer had when it started.";
        encode(&mut encoder, "storage_damaged_states", help, &ConstGauge::new(self.damaged_states as u64))?;
        let help = "Memory in which the storage lists its blocks.";
        let catalog_bytes = ConstGauge::new(self.blocks.catalog_bytes() as u64);
        encode(&mut encoder, "storage_catalog_bytes", help, &catalog_bytes)?;
        if let Some(bytes) = self.disk.spare_bytes() {
            let help = "Free space in the data directory beyond what the peer needs. At 0 it refuses writes.";
            encode(&mut encoder, "disk_spare_bytes", help, &ConstGauge::new(bytes))?;
        }
        if let Some(left) = self.disk.time_left() {
            let help = "How long the spare disk space lasts at the rate of the last days. Absent if it does not shrink.";
            encode(&mut encoder, "disk_left_seconds", help, &ConstGauge::new(left.as_secs()))?;
        }
        self.encode_backups(&mut encoder)?;
        // Manual: The label `cause` has a value such as `cpu` or `disk`. Alert on `max by (cause) (rscaler_steadiness_cause) == 1`.
        let help = "Whether this is a likely cause of rscaler_steadiness_warning.";
        let mut causes = encoder.encode_descriptor("steadiness_cause", help, None, MetricType::Gauge)?;
        for (cause, is_warned) in self.observer.warned_causes() {
            ConstGauge::new(i64::from(is_warned)).encode(causes.encode_family(&[("cause", cause)])?)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_found_in_addresses_and_urls() {
        for (text, host) in [
            ("10.0.0.1:7700", "10.0.0.1"),
            ("p1.example.org:7700/path", "p1.example.org"),
            ("p1.example.org", "p1.example.org"),
            ("[fd00::1]:7700", "fd00::1"),
        ] {
            assert_eq!(host_of(text), host, "{text}");
        }
    }
}
