//! Finds the trigger of a person that tells of a trouble already, so that one cause sends one message.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_labels::{Matcher, NAME};
use rscaler_model::{Alert, CheckStatus, FailureKind, Name, Subject, Trigger};
use rscaler_state::State;

/// An alert that is pending counts if it fires within this time.
const HOLD_MAX: Duration = Duration::from_secs(900);
/// The metrics that say whether a reading has worked.
const OF_READINGS: [&str; 3] = ["up", "probe_success", "rscaler_check_failure"];

/// A counter on a node, or else for a cluster.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    pub(super) counter: &'a Name,
    pub(super) node: Option<&'a Name>,
    pub(super) cluster: &'a Name,
}

impl Source<'_> {
    /// Whether a selector reads one of these metrics of it.
    fn is_selected(&self, selector: &[Matcher], is_metric: impl Fn(&str) -> bool) -> bool {
        selector.iter().any(|it| it.name() == NAME && is_metric(it.value()))
            && selector.iter().all(|matcher| match matcher.name() {
                "job" => matcher.matches(self.counter.as_str()),
                "node" => matcher.matches(self.node.map_or("", Name::as_str)),
                "cluster" => matcher.matches(self.cluster.as_str()),
                _ => true,
            })
    }
}

/// The alerts of the stored triggers.
pub(super) struct OwnAlerts {
    /// Their triggers and subjects, by their node.
    by_node: BTreeMap<Option<Name>, Vec<(Name, Subject)>>,
    selectors: BTreeMap<Name, Vec<Vec<Matcher>>>,
}

impl OwnAlerts {
    pub(super) fn of(state: &State) -> OwnAlerts {
        let mut all = OwnAlerts { by_node: BTreeMap::new(), selectors: BTreeMap::new() };
        for name in state.watching_triggers().filter(|name| !state.is_built_in(name)) {
            let Some(trigger) = state.trigger(name).filter(|_| state.phases_of(name).next().is_some()) else {
                continue;
            };
            let selectors = selectors_of(trigger);
            let shows_failures = |selector: &Vec<Matcher>| {
                selector.iter().any(|it| it.name() == NAME && may_show_failure(state, it.value()))
            };
            if trigger.expression().is_some() && !selectors.iter().any(shows_failures) {
                continue;
            }
            for (subject, _) in
                state.phases_of(name).filter(|(_, phase)| phase.is_active() || trigger.hold <= HOLD_MAX)
            {
                all.by_node
                    .entry(state.node_of_subject(subject))
                    .or_default()
                    .push((name.clone(), subject.clone()));
            }
            all.selectors.insert(name.clone(), selectors);
        }
        all
    }

    /// The trigger with an alert about the failure of a source. A source on a node has a `status`.
    pub(super) fn explaining(
        &self,
        state: &State,
        source: Source<'_>,
        status: Option<&CheckStatus>,
    ) -> Option<&Name> {
        let kind = status.and_then(|it| it.failure.as_ref()).map(|(kind, _)| *kind);
        let is_plugin = status.is_some() && kind.is_none();
        let has_samples = status.is_some() && kind.is_none_or(FailureKind::has_samples);
        let is_host_down = source.node.is_some_and(|node| state.has_unreachable_check(node));
        let is_about_it = |(name, subject): &&(Name, Subject)| {
            let Some((trigger, alert)) =
                state.trigger(name).zip(state.active_alert(name, subject).map(|it| it.alert))
            else {
                return false;
            };
            let selectors = &self.selectors[name];
            let reads = |metric: &str| selectors.iter().any(|it| source.is_selected(it, |own| own == metric));
            let compares = trigger.when().iter().any(|it| it.counter == *source.counter);
            let is_silence = matches!(subject, Subject::Silence { .. });
            // Other triggers read `up` only to choose their hosts.
            let mut metrics = selectors.iter().flatten().filter(|it| it.name() == NAME).map(Matcher::value);
            let is_down = !selectors.is_empty()
                && metrics.all(|it| OF_READINGS.contains(&it) || it.starts_with("rscaler_"));
            let is_of_counter = ["", source.counter.as_str()].contains(&alert.label("job"));
            let shows_it = is_host_down && alert.node.is_some() && (is_down || is_silence)
                || is_of_counter && is_down && !has_samples && reads("up")
                || is_of_counter
                    && [
                        "probe_success",
                        "rscaler_check_failure",
                        "node_filesystem_device_error",
                        "service_info",
                    ]
                    .into_iter()
                    .any(reads)
                || is_silence && compares
                || is_plugin && (compares || reads(source.counter.as_str()));
            shows_it
                && alert.unmeasured_since.is_none()
                && alert.cluster.iter().all(|it| it == source.cluster)
                && is_heard(state, name, &alert)
        };
        let places = source.node.cloned().map(Some).into_iter().chain([None]);
        places.filter_map(|place| self.by_node.get(&place)).flatten().find(is_about_it).map(|(name, _)| name)
    }
}

fn may_show_failure(state: &State, metric: &str) -> bool {
    OF_READINGS.contains(&metric)
        || ["node_filesystem_device_error", "service_info"].contains(&metric)
        || Name::new(metric).is_ok_and(|it| state.counter(&it).is_some())
}

fn selectors_of(trigger: &Trigger) -> Vec<Vec<Matcher>> {
    trigger.expression().and_then(|it| rscaler_promql::selectors(&it.rule.expr).ok()).unwrap_or_default()
}

/// Without default receivers, a built-in trigger would tell nobody either.
fn is_heard(state: &State, trigger: &Name, alert: &Alert) -> bool {
    state.settings().notify.is_empty() || state.reaches_receiver(trigger, alert) == Some(true)
}

/// A trigger with receivers that reads when the certificate of a probe ends.
pub(super) fn watching_certificate<'a>(state: &'a State, source: Source<'_>) -> Option<&'a Name> {
    state.watching_triggers().find(|name| {
        let reads_any = |it: &&Trigger| {
            it.covers(source.cluster) && it.expression().is_some_and(|it| it.rule.expr.contains("probe_ssl_"))
        };
        let trigger = state
            .trigger(name)
            .filter(reads_any)
            .filter(|it| it.notify.to.as_ref().is_none_or(|to| !to.is_empty()));
        trigger.is_some_and(|it| {
            selectors_of(it)
                .iter()
                .any(|it| source.is_selected(it, |metric| metric.starts_with("probe_ssl_")))
        })
    })
}
