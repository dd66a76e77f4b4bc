//! A cluster's field `health` stands for a probe, and for a part of the cluster's `unhealthy`.

use std::time::Duration;

use rscaler_model::{
    Cluster, ClusterSelector, Counter, CounterSource, MetricFilter, Name, ObjectContent, ScrapeCounter,
    ScrapeOptions, ValidationErrors, Via,
};

/// It needs no cluster name, because `unhealthy` sees only the series of its own cluster.
const FAILING: &str = r#"probe_success{job=~"rscaler[.]health[.].*"} == 0"#;
const OR: &str = " or ";
const INTERVAL: Duration = Duration::from_secs(10);
const TIMEOUT: Duration = Duration::from_secs(5);

/// The expression that is stored in `unhealthy`.
pub(super) fn with_probe(has_url: bool, own: Option<String>) -> Option<String> {
    let parts = Vec::from_iter(has_url.then_some(FAILING).into_iter().chain(own.as_deref()));
    (!parts.is_empty()).then(|| parts.join(OR))
}

/// The part of a cluster's `unhealthy` that its document has.
pub fn own_unhealthy(cluster: &Cluster) -> Option<&str> {
    let stored = cluster.unhealthy.as_deref()?;
    if cluster.health.is_some() { stored.strip_prefix(FAILING)?.strip_prefix(OR) } else { Some(stored) }
}

/// The counter that probes this URL, for no cluster yet.
///
/// # Errors
/// Why the URL is no health check.
pub(super) fn probe(url: &str) -> Result<Counter, String> {
    let (_, address) = url.split_once("://").ok_or("begin the URL with `http://`, `https://` or `tcp://`")?;
    let authority = address.split('/').next().unwrap_or_default();
    let names = |host: &str| {
        authority.strip_prefix(host).is_some_and(|port| port.is_empty() || port.starts_with(':'))
    };
    let is_local = ["localhost", "127.0.0.1", "[::1]"].into_iter().any(names);
    if authority.contains('@') || address.contains('?') {
        return Err("every viewer could read a login or a query here: write a counter with `probe: true`, and `unhealthy`".into());
    }
    if !is_local && !names(ScrapeCounter::HOST) {
        return Err(
            "write `{host}` or `localhost` as the host of the URL, as in `http://{host}:8080/health`".into(),
        );
    }
    let scrape = ScrapeCounter {
        url: url.to_string(),
        via: if is_local { Via::Ssh } else { Via::Peer },
        probe: true,
        filter: MetricFilter::default(),
        username: None,
        password: None,
        token: None,
        ca: None,
        insecure: false,
    };
    let options =
        ScrapeOptions { is_derived: true, is_tcp: url.starts_with("tcp://"), ..ScrapeOptions::default() };
    let counter = Counter {
        source: CounterSource::Scrape(Box::new(scrape.with_options(options))),
        interval: INTERVAL,
        timeout: TIMEOUT,
        unit: String::new(),
        clusters: Vec::new(),
    };
    let mut errors = ValidationErrors::default();
    counter.check(&mut errors);
    match errors.found.into_iter().next() {
        Some((_, detail)) => Err(detail),
        None => Ok(counter),
    }
}

/// The counter that a cluster's field `health` stands for, with its name.
pub fn health_counter(name: &Name, cluster: &Cluster) -> Option<(Name, Counter)> {
    let counter = probe(cluster.health.as_deref()?).ok()?;
    let own = Name::new(&format!("{}{name}", Cluster::HEALTH_COUNTERS)).or_else(|_| {
        Name::new(&format!(
            "{}{}",
            Cluster::HEALTH_COUNTERS,
            &crate::sha256_hex(name.as_str().as_bytes())[..16]
        ))
    });
    Some((own.ok()?, Counter { clusters: vec![ClusterSelector::Named(name.clone())], ..counter }))
}
