//! Readings that fail, plugins that report a problem, lost samples, and certificates near their end.

use rscaler_labels::NAME;
use rscaler_model::{Counter, CounterSource, Kind, Name, SeriesId, Severity, cluster_of_place};
use rscaler_state::State;
use rscaler_types::Check;

use super::own_triggers::{OwnAlerts, Source, watching_certificate};
use super::{CERTIFICATE_ENDS, CHECK_FAILS, Found, SAMPLES_LOST};
use crate::context::Context;
use crate::lost_samples::Loss;

/// The most failing readings that are looked at.
pub(super) const FAILING_MAX: usize = 5000;
/// A certificate is reported so many days before its end. Those that renew themselves do so earlier.
const CERTIFICATE_DAYS_MIN: f64 = 14.0;
const DAYS_LEFT: &str = "probe_ssl_days_left";

pub(super) fn failing(state: &State) -> Vec<Found> {
    let now = state.clock().wall;
    let mut own_alerts = None;
    let mut found = Vec::new();
    for ((node, name), status) in state.troubled_checks_after(None, None) {
        let Some(counter) = state.counter(name).filter(|_| state.is_measured(node, name)) else { continue };
        // A job restarts or reboots the hosts that it drains, and waits for their return itself.
        if state.turn_of(node).is_some() && !state.is_in_service(node) {
            continue;
        }
        let check = Check::new(node.clone(), name.clone(), status, Some(counter), now, None);
        let (cause, words) = match (check.failure, check.plugin) {
            (Some(failure), _) => (failure.code, failure.detail),
            (None, Some(plugin)) => (plugin.state, plugin.text),
            (None, None) if status.has_failed(now) => {
                ("in part".to_string(), check.warning.unwrap_or_default())
            }
            (None, None) => continue,
        };
        let message = format!("{name} on {node}: {words}");
        let Some(cluster) = state.node(node).map(|it| &it.cluster) else { continue };
        let mut one =
            Found::warning("checks", message, advice(&cause, node, name)).alerting(CHECK_FAILS, &cause);
        // It stays one alert if the reason changes.
        one.key.clear();
        if ["critical", "unreachable"].contains(&cause.as_str()) || is_probe(counter) {
            one.severity = Severity::Critical;
        }
        let own_alerts: &OwnAlerts = own_alerts.get_or_insert_with(|| OwnAlerts::of(state));
        // A host that is cordoned, or is being set up or removed, is not expected to answer.
        one.is_explained = !state.is_set_up(node) || state.cordon(node).is_some();
        one.trouble.told_by = own_alerts
            .explaining(state, Source { counter: name, node: Some(node), cluster }, Some(status))
            .cloned();
        found.push(one.at(Some(node), Some(cluster)).about(Kind::Counter, name));
        if found.len() == FAILING_MAX {
            break;
        }
    }
    for (name, cluster, why) in state.cluster_reading_failures() {
        let advice = format!("`rscaler counters try {name} --cluster {cluster}` reads it now");
        let mut one = Found::warning("checks", format!("{name} for {cluster}: {why}"), advice)
            .alerting(CHECK_FAILS, "cluster");
        let own_alerts = own_alerts.get_or_insert_with(|| OwnAlerts::of(state));
        let is_query = state.counter(name).is_some_and(|it| matches!(it.source, CounterSource::Query(_)));
        // `rscaler.rule-fails` tells of a query that triggers read.
        one.is_explained = is_query && state.triggers_on(name).next().is_some();
        one.trouble.told_by =
            own_alerts.explaining(state, Source { counter: name, node: None, cluster }, None).cloned();
        if state.counter(name).is_some_and(is_probe) {
            one.severity = Severity::Critical;
        }
        found.push(one.at(None, Some(cluster)).about(Kind::Counter, name));
    }
    found
}

/// Those of this peer.
pub(super) fn lost_samples(ctx: &Context) -> Vec<Found> {
    let found = |(sender, loss): (String, Loss)| {
        let (what, advice) = if loss.is_unwanted {
            (
                "nothing is stored of",
                "store it: `echo '{kind: counter, name: agents, type: remote-write}' | rscaler apply -f -`",
            )
        } else {
            (
                "samples are lost of",
                "remove the cause at the sender, or raise the limit that the reason names",
            )
        };
        let message = format!("{what} what {sender} sends by remote write: {}", loss.why);
        Found {
            key: sender,
            ..Found::warning("checks", message, advice).alerting(SAMPLES_LOST, "remote-write")
        }
    };
    ctx.lost_samples().present().into_iter().map(found).collect()
}

fn is_probe(counter: &Counter) -> bool {
    matches!(&counter.source, CounterSource::Scrape(scrape) if scrape.probe)
}

fn advice(cause: &str, node: &Name, counter: &Name) -> String {
    match cause {
        "unreachable" | "authentication" => {
            format!("`rscaler test-connection {node}` shows which step fails")
        }
        "host-key" => format!("if the host was reinstalled: `rscaler host-keys forget {node}`"),
        "timed-out" => format!("speed up the script, or raise `timeout`: `rscaler edit counter {counter}`"),
        _ => format!("`rscaler checks --failing --counter {counter} -o yaml` shows the details"),
    }
}

pub(super) fn certificates(state: &State) -> Vec<Found> {
    let probes =
        state.objects_of(Kind::Counter).filter(|(_, object)| object.spec.get().is_some_and(is_probe));
    let series = probes
        .flat_map(|(name, _)| state.series().of_counter(name.as_str()).into_iter().map(move |id| (name, id)));
    series.filter_map(|(counter, id)| ending_certificate(state, counter, id)).collect()
}

/// The trouble, if this series of a probe has the days that a certificate has left, and they are few.
fn ending_certificate(state: &State, counter: &Name, id: SeriesId) -> Option<Found> {
    let store = state.series();
    let key = store.key(id)?.parts();
    let label =
        |wanted: &str| key.labels().find(|(label, _)| *label == wanted).map_or("", |(_, value)| value);
    let (_, latest) = store.latest(id).filter(|_| label(NAME) == DAYS_LEFT && state.is_unmeasured(id))?;
    // A failed probe has not seen a new certificate.
    let earlier = || {
        store.window(id, i64::MIN, i64::MAX).into_iter().map(|(_, days)| days).rfind(|days| !days.is_nan())
    };
    let days = Some(latest)
        .filter(|days| !days.is_nan())
        .or_else(earlier)
        .filter(|days| *days < CERTIFICATE_DAYS_MIN)?;
    let node = key.owner().node().and_then(|node| Name::new(node).ok());
    let cluster = match &node {
        Some(node) => state.node(node)?.cluster.clone(),
        None => Name::new(cluster_of_place(key.node)?).ok()?,
    };
    let has_failed = match &node {
        Some(node) => state.checks_of(node).any(|(of, check)| of == counter && check.failure.is_some()),
        None => state.cluster_reading_failure(counter, &cluster).is_some(),
    };
    // A site that is trusted may send an expired certificate of an authority besides.
    let is_verified = matches!(&state.counter(counter)?.source, CounterSource::Scrape(it) if !it.insecure);
    if days < 0.0 && is_verified && !has_failed {
        return None;
    }
    let site = label("instance");
    let time = if days.abs() * 24.0 < 2.0 {
        format!("{:.0} minutes", days.abs() * 24.0 * 60.0)
    } else if days.abs() < 2.0 {
        format!("{:.0} hours", days.abs() * 24.0)
    } else {
        format!("{:.0} days", days.abs().floor())
    };
    let when = if days < 0.0 { format!("ended {time} ago") } else { format!("ends in {time}") };
    let advice = format!(
        "renew it. If it is meant to be short-lived, add `{DAYS_LEFT}` to `drop` in counter {counter}"
    );
    let mut one = Found::warning("certificates", format!("the certificate of {site} {when}"), advice)
        .alerting(CERTIFICATE_ENDS, "certificate");
    one.trouble.told_by =
        watching_certificate(state, Source { counter, node: node.as_ref(), cluster: &cluster }).cloned();
    one.is_explained = days < 0.0 && has_failed;
    one.key = site.to_string();
    Some(one.at(node.as_ref(), Some(&cluster)).about(Kind::Counter, counter))
}
