//! Plans the alerts of the built-in triggers: the difference between the issues and the stored alerts.
//!
//! Open incidents and pagers know an alert by its id and its labels, so the way in which these are made must never change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::built_in::{BuiltIn, CAUSED_BY_HOST};
use rscaler_command::plans::{Operation, PlannedChange, Premise};
use rscaler_decide::hold;
use rscaler_model::{ALERT_NAME, Alert, Kind, Name, PeerId, Phase, Timestamp, key_for};

use super::{Cause, Found, Issue, intermittent, wording};

/// The annotation with [`Cause::reason`].
pub const REASON: &str = "reason";
const SUMMARY_BYTES_MAX: usize = 1200;
/// If only the text of an alert changes, the change is stored only once in this many rounds, because some errors differ in each reading.
const REWORDING_ROUNDS: u64 = 12;

type Labels = BTreeMap<String, String>;

/// The state at the beginning of a round, before the issues were observed.
#[derive(Default)]
pub struct Baseline {
    pub now: Timestamp,
    /// The pending and firing alerts, by id. A trigger is absent if a stored one has its name.
    pub alerts: BTreeMap<BuiltIn, BTreeMap<u64, StoredAlert>>,
    /// The objects that the issues are about.
    pub uids: BTreeMap<(Kind, Name), u64>,
    pub peers: BTreeMap<String, PeerId>,
}

pub struct StoredAlert {
    pub phase: Phase,
    pub alert: Arc<Alert>,
    /// If the alert is about a check that is still read, this is the longest time between two of its results.
    pub next_reading: Option<Duration>,
}

/// The changes that make the stored alerts match the issues in `found`. Empty if they already match.
pub fn plan(baseline: &Baseline, found: &Found, round: u64) -> Vec<PlannedChange> {
    let mut changes = Vec::new();
    for (&trigger, stored) in &baseline.alerts {
        let wanted = wanted_alerts(trigger, &found.issues, stored);
        for (&id, issue) in &wanted {
            changes.extend(raise(baseline, trigger, id, issue, stored.get(&id), round));
        }
        if found.incomplete.contains(&trigger) {
            continue;
        }
        let own = found.issues.iter().filter(|issue| issue.trigger == Some(trigger));
        let present: BTreeSet<u64> = own.map(|issue| id_of(trigger, issue)).collect();
        for (&id, old) in stored {
            if !wanted.contains_key(&id) && has_known_cause(&old.alert) {
                changes.extend(end(trigger, id, old, present.contains(&id), baseline.now));
            }
        }
    }
    changes
}

/// Raises or updates the alert of an issue. Returns `None` if nothing has to be stored in this round.
fn raise(
    baseline: &Baseline,
    trigger: BuiltIn,
    id: u64,
    issue: &Issue,
    stored: Option<&StoredAlert>,
    round: u64,
) -> Option<PlannedChange> {
    // A pending alert fires only if it is raised again. So skipping a deferred issue keeps its alert pending.
    let is_pending = stored.is_some_and(|old| !old.phase.is_active() && old.alert.passing_since.is_none());
    if issue.is_deferred && is_pending {
        return None;
    }
    let mut alert = alert_of(trigger, issue);
    if issue.keeps_severity
        && let Some(old) = stored.filter(|old| old.phase.is_active())
    {
        alert.labels.insert("severity".to_string(), old.alert.label("severity").to_string());
    }
    alert.has_relapsed =
        stored.is_some_and(|old| old.alert.has_relapsed || old.alert.passing_since.is_some());
    let must_store = stored.is_none_or(|old| {
        is_due(old.phase, trigger, baseline.now)
            || old.alert.passing_since.is_some()
            || old.alert.labels != alert.labels
            || round.is_multiple_of(REWORDING_ROUNDS) && is_reworded(&old.alert, &alert)
    });
    if !must_store {
        return None;
    }
    let premises = premises_of(issue, baseline)?;
    let operation = Operation::RaiseAlert { trigger: trigger.name(), id, alert: Arc::new(alert) };
    Some(PlannedChange { premises, operation })
}

/// Ends an alert that is no longer wanted. If its issue is gone but further readings must confirm that, the alert stays, and
/// records since when its check passes.
fn end(
    trigger: BuiltIn,
    id: u64,
    old: &StoredAlert,
    has_trouble: bool,
    now: Timestamp,
) -> Option<PlannedChange> {
    let stays = !has_trouble && intermittent::awaits_confirmation(old, now);
    let operation = if !stays {
        Operation::EndAlert { trigger: trigger.name(), id }
    } else if old.alert.passing_since.is_none() {
        let mut alert = Arc::clone(&old.alert);
        Arc::make_mut(&mut alert).passing_since = Some(now);
        Operation::RaiseAlert { trigger: trigger.name(), id, alert }
    } else {
        return None;
    };
    Some(PlannedChange { premises: Vec::new(), operation })
}

/// The issue behind each alert that a trigger should have. Of several issues with one id, the first uninhibited one counts.
fn wanted_alerts<'a>(
    trigger: BuiltIn,
    issues: &'a [Issue],
    stored: &BTreeMap<u64, StoredAlert>,
) -> BTreeMap<u64, &'a Issue> {
    let own = issues.iter().filter(|issue| issue.trigger == Some(trigger));
    let (inhibited, alerting): (Vec<_>, Vec<_>) = own.partition(|issue| issue.is_inhibited);
    let mut wanted = BTreeMap::new();
    for issue in alerting {
        wanted.entry(id_of(trigger, issue)).or_insert(issue);
    }
    for issue in inhibited {
        let id = id_of(trigger, issue);
        if stored.get(&id).is_some_and(|stored_alert| stored_alert.phase.is_active()) {
            wanted.entry(id).or_insert(issue);
        }
    }
    wanted
}

/// Whether a pending alert has lasted for its trigger's `for`.
fn is_due(phase: Phase, trigger: BuiltIn, now: Timestamp) -> bool {
    matches!(phase, Phase::Pending { since, gaps } if hold::held(since, gaps, now) >= trigger.hold())
}

fn is_reworded(old: &Alert, new: &Alert) -> bool {
    old.annotations.iter().any(|(name, text)| new.annotations.get(name) != Some(text))
}

/// Whether this version looks for the alert's cause. If not, a newer leader raised the alert, and this version must not end it.
fn has_known_cause(alert: &Alert) -> bool {
    alert.annotations.get(REASON).is_none_or(|reason| Cause::REASONS.contains(&reason.as_str()))
}

/// Returns the preconditions for raising the issue's alert. `None` if the issue is about something that was created during this
/// round; the next round then raises the alert.
fn premises_of(issue: &Issue, baseline: &Baseline) -> Option<Vec<Premise>> {
    let mut premises = Vec::new();
    for key in objects_of(issue) {
        let uid = *baseline.uids.get(&key)?;
        premises.push(Premise::Object { kind: key.0, name: key.1, uid });
    }
    if let Some(peer) = &issue.peer {
        premises.push(Premise::Peer(*baseline.peers.get(peer)?));
    }
    Some(premises)
}

/// The stored objects that an issue's alert relies on.
pub fn objects_of(issue: &Issue) -> impl Iterator<Item = (Kind, Name)> + use<> {
    let objects = [
        issue.node.clone().map(|name| (Kind::Node, name)),
        issue.cluster.clone().map(|name| (Kind::Cluster, name)),
        backup_plan(&issue.cause).map(|name| (Kind::BackupPlan, name.clone())),
        // A built-in trigger is skipped, because it is not a stored object.
        issue.object.clone().filter(|(_, name)| BuiltIn::named(name).is_none()),
    ];
    objects.into_iter().flatten()
}

fn backup_plan(cause: &Cause) -> Option<&Name> {
    match cause {
        Cause::BackupFails { plan, .. }
        | Cause::BackupLate { plan, .. }
        | Cause::BackupWarns { plan, .. } => Some(plan),
        _ => None,
    }
}

/// The label that distinguishes the issues of one trigger, place and object.
fn distinguishing_label(cause: &Cause) -> (&'static str, &str) {
    match cause {
        // A failing reading stays one alert if its error changes.
        Cause::ReadingFails { .. } => ("cause", ""),
        Cause::ServerFails { server, .. } => ("server", server),
        Cause::CertificateEnds { site, .. } => ("instance", site),
        Cause::SamplesLost { loss } => ("instance", &loss.sender),
        _ => ("cause", cause.code()),
    }
}

fn id_of(trigger: BuiltIn, issue: &Issue) -> u64 {
    if trigger.is_core() {
        let hash = rscaler_codec::fingerprint(&labels_of(trigger, issue));
        return hash.first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
    }
    let place = issue.node.as_ref().ok_or(issue.cluster.as_ref());
    let object = issue.object.as_ref().map(|(kind, name)| format!("{kind}/{name}"));
    let (_, key) = distinguishing_label(&issue.cause);
    let hash = key_for(&(place, &issue.peer, object, key));
    u64::from_str_radix(&hash.as_str()[..16], 16).unwrap_or_default()
}

/// `apply` reads two of the labels: it also notifies the receivers of `trigger`, and never notifies `receiver`.
fn labels_of(trigger: BuiltIn, issue: &Issue) -> Labels {
    let severity = if issue.cause.is_critical() { "critical" } else { "warning" };
    let mut labels = vec![(ALERT_NAME, trigger.as_str()), ("severity", severity)];
    labels.extend(issue.node.as_ref().map(|node| ("node", node.as_str())));
    labels.extend(issue.peer.as_deref().map(|peer| ("peer", peer)));
    labels.extend(backup_plan(&issue.cause).map(|plan| ("plan", plan.as_str())));
    match &issue.cause {
        // A query has one alert for all its clusters.
        Cause::QueryFails { reader, .. } => labels.push(("trigger", reader.as_str())),
        _ => labels.extend(issue.cluster.as_ref().map(|cluster| ("cluster", cluster.as_str()))),
    }
    if let Some((kind, name)) = &issue.object {
        let label = if trigger == BuiltIn::ReceiverFails { "receiver" } else { kind.as_str() };
        labels.push((label, name.as_str()));
    }
    // The warning is an alert of its own, so that a later failure of the same plan is notified again.
    if matches!(issue.cause, Cause::BackupWarns { .. }) {
        labels.push(("cause", "warning"));
    }
    if !trigger.is_core() {
        labels.push(distinguishing_label(&issue.cause));
    }
    labels.retain(|(_, value)| !value.is_empty());
    labels.into_iter().map(|(label, value)| (label.to_string(), value.to_string())).collect()
}

fn alert_of(trigger: BuiltIn, issue: &Issue) -> Alert {
    let mut alert = Alert::new(labels_of(trigger, issue), Some(1.0));
    let mut summary = wording::summary(issue);
    summary.truncate(summary.floor_char_boundary(SUMMARY_BYTES_MAX));
    alert.annotations.insert("summary".to_string(), summary);
    alert.annotations.insert(REASON.to_string(), issue.cause.reason().to_string());
    if !trigger.is_core() {
        alert.annotations.insert("description".to_string(), wording::advice(issue));
    }
    if issue.is_caused_by_host {
        alert.annotations.insert(CAUSED_BY_HOST.to_string(), "true".to_string());
    }
    alert.node.clone_from(&issue.node);
    alert.cluster = Name::new(alert.label("cluster")).ok();
    alert
}
