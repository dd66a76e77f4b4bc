//! Readings that fail, plugins that report a problem, lost samples, and certificates near their end.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_labels::NAME;
use rscaler_model::{CheckStatus, Counter, CounterSource, FailureKind, Kind, Name, Severity, Subject};
use rscaler_state::State;
use rscaler_types::Check;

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
        let cluster = state.node(node).map(|it| &it.cluster);
        let mut one =
            Found::warning("checks", message, advice(&cause, node, name)).alerting(CHECK_FAILS, &cause);
        // It stays one alert if the reason changes.
        one.key.clear();
        if ["critical", "unreachable"].contains(&cause.as_str()) || is_probe(counter) {
            one.severity = Severity::Critical;
        }
        let own_alerts: &OwnAlerts = own_alerts.get_or_insert_with(|| OwnAlerts::of(state));
        // A machine that is being set up or removed is not expected to answer.
        one.is_explained = state.machine(node).is_some() && !state.is_in_service(node)
            || own_alerts.explain(state, node, name, Some(status));
        found.push(one.at(Some(node), cluster).about(Kind::Counter, name));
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
        one.is_explained = is_query && state.triggers_on(name).next().is_some()
            || own_alerts.explain(state, cluster, name, None);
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

/// The alerts of people's own triggers, so that one cause sends one message.
struct OwnAlerts {
    /// The triggers and subjects, by the name of their node, or else of their cluster, each with whether it is a node.
    by_place: BTreeMap<(Name, bool), Vec<(Name, Subject)>>,
    /// The metrics and counters that each of those triggers reads.
    reads: BTreeMap<Name, BTreeSet<String>>,
}

impl OwnAlerts {
    fn of(state: &State) -> OwnAlerts {
        let mut all = OwnAlerts { by_place: BTreeMap::new(), reads: BTreeMap::new() };
        for trigger in state.watching_triggers().filter(|name| !state.is_built_in(name)) {
            for (subject, _) in state.phases_of(trigger) {
                let of_cluster =
                    || Some((state.active_alert(trigger, subject)?.alert.cluster.clone()?, false));
                let Some(place) = state.node_of_subject(subject).map(|node| (node, true)).or_else(of_cluster)
                else {
                    continue;
                };
                all.by_place.entry(place).or_default().push((trigger.clone(), subject.clone()));
                all.reads.entry(trigger.clone()).or_insert_with(|| metrics_of(state, trigger));
            }
        }
        all
    }

    /// Whether an alert at a node, or without a `status` at a cluster, is about the failure of a counter there.
    fn explain(&self, state: &State, place: &Name, counter: &Name, status: Option<&CheckStatus>) -> bool {
        let kind = status.and_then(|it| it.failure.as_ref()).map(|(kind, _)| *kind);
        let has_samples = status.is_some() && kind.is_none_or(FailureKind::has_samples);
        let is_host_down = status.is_some() && state.has_unreachable_check(place);
        let is_about_it = |(trigger, subject): &(Name, Subject)| {
            let reads = |metric: &str| self.reads[trigger].contains(metric);
            let Some(alert) = state.active_alert(trigger, subject).map(|it| it.alert) else { return false };
            let is_of_counter = ["", counter.as_str()].contains(&alert.label("job"));
            let is_silence = matches!(subject, Subject::Silence { .. });
            let is_down = reads("up") && alert.value() == Some(0.0) && !reads("node_systemd_unit_state");
            let shows_failure = ["probe_success", "rscaler_check_failure", "node_filesystem_device_error"]
                .into_iter()
                .any(reads);
            alert.unmeasured_since.is_none()
                && (is_host_down && (is_down || is_silence)
                    || !has_samples && is_down && is_of_counter
                    || is_of_counter && shows_failure
                    || reads(counter.as_str()) && (is_silence || kind.is_none()))
        };
        self.by_place.get(&(place.clone(), status.is_some())).is_some_and(|all| all.iter().any(is_about_it))
    }
}

fn metrics_of(state: &State, trigger: &Name) -> BTreeSet<String> {
    let Some(trigger) = state.trigger(trigger) else { return BTreeSet::new() };
    let selectors =
        trigger.expression().and_then(|it| rscaler_promql::selectors(&it.rule.expr).ok()).unwrap_or_default();
    let names = selectors.iter().flatten().filter(|it| it.name() == NAME).map(|it| it.value().to_string());
    names.chain(trigger.when().iter().map(|it| it.counter.to_string())).collect()
}

/// One that has expired already makes its probe fail.
pub(super) fn certificates(state: &State) -> Vec<Found> {
    let store = state.series();
    let probes =
        state.objects_of(Kind::Counter).filter(|(_, object)| object.spec.get().is_some_and(is_probe));
    let ending = probes
        .flat_map(|(name, _)| store.of_counter(name.as_str()).into_iter().map(move |id| (name, id)))
        .filter_map(|(name, id)| {
            let key = store.key(id).filter(|_| !store.is_former(id))?.parts();
            let label = |wanted: &str| {
                key.labels().find(|(label, _)| *label == wanted).map_or("", |(_, value)| value)
            };
            // A failed probe has not seen a new certificate.
            let last =
                || store.window(id, i64::MIN, i64::MAX).into_iter().rfind(|(_, value)| !value.is_nan());
            let latest = store.latest(id).filter(|_| label(NAME) == DAYS_LEFT && state.is_unmeasured(id))?;
            let (_, days) = if latest.1.is_nan() { last()? } else { latest };
            let node = key.owner().node().and_then(|node| Name::new(node).ok());
            let cluster = match &node {
                Some(node) => state.node(node)?.cluster.clone(),
                None => Name::new(rscaler_model::cluster_of_place(key.node)?).ok()?,
            };
            (0.0..CERTIFICATE_DAYS_MIN)
                .contains(&days)
                .then(|| (name, node, cluster, label("instance").to_string(), days))
        });
    let found = |(name, node, cluster, site, days): (&Name, Option<Name>, Name, String, f64)| {
        let left = if days < 2.0 {
            format!("{:.0} hours", days * 24.0)
        } else {
            format!("{:.0} days", days.floor())
        };
        let advice = format!(
            "renew it. If it is meant to be short-lived, add `{DAYS_LEFT}` to `drop` in counter {name}"
        );
        let mut one =
            Found::warning("certificates", format!("the certificate of {site} ends in {left}"), advice)
                .alerting(CERTIFICATE_ENDS, "certificate");
        let watches_it = |trigger: &Name| {
            let expression =
                state.trigger(trigger).filter(|it| it.covers(&cluster)).and_then(|it| it.expression());
            expression.is_some_and(|it| it.rule.expr.contains("probe_ssl_"))
        };
        one.is_explained = state.watching_triggers().any(watches_it);
        one.key = site;
        one.at(node.as_ref(), Some(&cluster)).about(Kind::Counter, name)
    };
    ending.map(found).collect()
}
