//! Enters troubles into the log as the results of built-in triggers. Only differences are sent, so a quiet list costs nothing.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::{Command, Evaluation, RuleHealth};
use rscaler_handle::Handle;
use rscaler_model::{ALERT_NAME, Actor, Alert, Kind, Name, PeerId, Phase, Severity, Subject, key_for};
use rscaler_state::State;
use rscaler_types::{DiagnosisFinding, DiagnosisStatus, ResourceRef};
use tokio::time::sleep;
use tracing::debug;

use super::readings::{FAILING_MAX, lost_samples};
use super::{
    ALERT_UNTOLD, CERTIFICATE_ENDS, CHECK_FAILS, Found, NEEDS_CARE, OUT_OF_SERVICE, PEER_UNWELL,
    RELEASES_DIFFER, SAMPLES_LOST, SCALING_BLOCKED, WATCHED,
};
use crate::context::Context;

const EVERY: Duration = Duration::from_secs(5);
/// In one of so many rounds, alerts get their present words. Some reasons differ each time.
const REFRESH_ROUNDS: u32 = 12;
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(10);
const MESSAGE_BYTES_MAX: usize = 1000;
const OF_LEADER: [&str; 7] = [
    CHECK_FAILS,
    CERTIFICATE_ENDS,
    ALERT_UNTOLD,
    SCALING_BLOCKED,
    OUT_OF_SERVICE,
    RELEASES_DIFFER,
    NEEDS_CARE,
];
const OF_EACH_PEER: [&str; 2] = [SAMPLES_LOST, PEER_UNWELL];

/// Reports until the server closes.
pub(crate) async fn run(ctx: &Context) {
    let reporting = async {
        for round in (0..REFRESH_ROUNDS).cycle() {
            sleep(EVERY).await;
            report_once(ctx, round == 0).await;
        }
    };
    ctx.closing().run_until_cancelled(reporting).await;
}

async fn report_once(ctx: &Context, refreshes: bool) {
    let handle = ctx.handle();
    if !handle.read(may_report) {
        return;
    }
    report_own(handle, SAMPLES_LOST, lost_samples(ctx), refreshes).await;
    if !handle.leadership().borrow().is_local() {
        return;
    }
    let reader = handle.clone();
    let Ok(found) =
        crate::blocking::spawn(move || Vec::from_iter(WATCHED.iter().flat_map(|find| reader.read(find))))
            .await
    else {
        return;
    };
    for trigger in OF_LEADER {
        // Of a list that is cut off, nothing is known to have passed.
        let is_whole = found.iter().filter(|it| is_of(it, trigger)).count() < FAILING_MAX;
        submit(handle, handle.read(|state| news(state, trigger, &found, refreshes, |_| is_whole))).await;
    }
    for trigger in OF_EACH_PEER {
        let of_removed = |state: &State| {
            news(state, trigger, &[], false, |alert| {
                state.peers().all(|(_, it)| it.name != alert.label("peer"))
            })
        };
        submit(handle, handle.read(of_removed)).await;
    }
}

/// Lets what a peer has found on its own machine become alerts. Findings that are in order end them.
pub async fn report_findings(handle: &Handle, findings: Vec<DiagnosisFinding>) {
    let wrong = findings.into_iter().filter(|it| it.status >= DiagnosisStatus::Warning);
    let found = wrong.map(|finding| {
        let cause = finding.check.clone();
        Found::of_finding(finding).alerting(PEER_UNWELL, &cause)
    });
    if handle.read(may_report) {
        report_own(handle, PEER_UNWELL, found.collect(), true).await;
    }
}

/// What peers have reported of themselves, except for what this one knows better.
pub(super) fn of_other_peers(state: &State, local: PeerId) -> Vec<Found> {
    let own = state.peer(local).map_or("", |peer| &peer.name);
    let mut found = Vec::new();
    for trigger in OF_EACH_PEER {
        let Ok(name) = Name::new(trigger) else { continue };
        for alert in state
            .alerts_of(&name)
            .map(|it| it.alert)
            .filter(|it| trigger != SAMPLES_LOST || it.label("peer") != own)
        {
            let status = if alert.label("severity") == "critical" {
                DiagnosisStatus::Failed
            } else {
                DiagnosisStatus::Warning
            };
            let advice = alert.annotations.get("description").cloned().unwrap_or_default();
            let check = if trigger == SAMPLES_LOST { "checks" } else { alert.label("cause") };
            let mut one =
                Found::new(check, status, alert.summary(), advice).alerting(trigger, alert.label("cause"));
            one.trouble.peer = Some(alert.label("peer").to_string());
            found.push(one);
        }
    }
    found
}

fn may_report(state: &State) -> bool {
    state.has_incidents() && !state.is_plane_paused()
}

fn is_of(found: &Found, trigger: &str) -> bool {
    found.trouble.trigger.as_ref().is_some_and(|it| it.as_str() == trigger)
}

async fn report_own(handle: &Handle, trigger: &str, mut found: Vec<Found>, refreshes: bool) {
    let Some(own) = handle.read(|state| Some(state.peer(handle.local())?.name.clone())) else { return };
    for Found { trouble, .. } in &mut found {
        trouble.message = format!("peer {own}: {}", trouble.message);
        trouble.peer = Some(own.clone());
    }
    submit(
        handle,
        handle.read(|state| news(state, trigger, &found, refreshes, |alert| alert.label("peer") == own)),
    )
    .await;
}

/// What the state has to learn about a trigger. Only alerts that `may_end` do so for not being among `found`.
fn news(
    state: &State,
    trigger: &str,
    found: &[Found],
    refreshes: bool,
    may_end: impl Fn(&Alert) -> bool,
) -> Option<Evaluation> {
    let name = Name::new(trigger).ok().filter(|name| state.is_built_in(name))?;
    let hold = state.trigger(&name)?.hold;
    let now = state.clock().wall;
    let with_id = |active: rscaler_state::ActiveAlert| {
        if let Subject::Result { id, .. } = active.subject { Some((id, active)) } else { None }
    };
    let mut known: BTreeMap<u64, _> = state.alerts_of(&name).filter_map(with_id).collect();
    let mut present = Vec::new();
    let own: BTreeMap<u64, &Found> =
        found.iter().rev().filter(|it| is_of(it, trigger)).map(|it| (id_of(it), it)).collect();
    for (id, one) in own {
        // An alert that has fired goes on, even if another trigger has begun to tell the same.
        if (one.is_explained || one.trouble.told_by.is_some())
            && !known.get(&id).is_some_and(|it| it.phase.is_active())
        {
            continue;
        }
        let alert = alert_of(trigger, one);
        let is_news = known.remove(&id).is_none_or(|old| match old.phase {
            Phase::Pending { since, .. } if now.since(since) >= hold => true,
            _ => *old.alert != alert && (refreshes || old.alert.labels != alert.labels),
        });
        present.extend(is_news.then(|| (id, Arc::new(alert))));
    }
    let absent: Vec<u64> = known.into_iter().filter(|(_, it)| may_end(&it.alert)).map(|(id, _)| id).collect();
    let rule = (Kind::Trigger, name);
    (present.len() + absent.len() > 0).then_some(Evaluation {
        rule,
        version: (0, 0),
        at: now,
        health: RuleHealth::Ok,
        present,
        absent,
    })
}

fn id_of(Found { trouble, key, .. }: &Found) -> u64 {
    let place = trouble.node.as_ref().ok_or(trouble.cluster.as_ref());
    let hash = key_for(&(place, &trouble.peer, &trouble.object, key));
    u64::from_str_radix(&hash.as_str()[..16], 16).unwrap_or_default()
}

fn alert_of(trigger: &str, Found { trouble, about, severity, key, .. }: &Found) -> Alert {
    let severity = if *severity == Severity::Critical { "critical" } else { "warning" };
    // With the label `trigger`, the receivers of that trigger are told, too.
    let object = match about {
        Some(ResourceRef::Object(kind, name)) => Some((kind.as_str(), name.as_str())),
        _ => None,
    };
    let places = [
        ("node", trouble.node.as_ref().map(Name::as_str)),
        ("cluster", trouble.cluster.as_ref().map(Name::as_str)),
        ("peer", trouble.peer.as_deref()),
    ];
    let places = places.into_iter().filter_map(|(label, value)| Some((label, value?)));
    // Alertmanager tells alerts apart by their labels, so these must not change while one lasts.
    let detail = Some((if *key == trouble.cause { "cause" } else { "instance" }, key.as_str()))
        .filter(|_| !key.is_empty());
    let labels =
        [(ALERT_NAME, trigger), ("severity", severity)].into_iter().chain(places).chain(object).chain(detail);
    let mut alert =
        Alert::new(labels.map(|(label, value)| (label.to_string(), value.to_string())).collect(), Some(1.0));
    let summary = &trouble.message[..trouble.message.floor_char_boundary(MESSAGE_BYTES_MAX)];
    alert.annotations =
        [("summary".to_string(), summary.to_string()), ("description".to_string(), trouble.advice.clone())]
            .into();
    alert.node.clone_from(&trouble.node);
    alert.cluster.clone_from(&trouble.cluster);
    alert
}

/// What can't be committed is found again in the next round.
async fn submit(handle: &Handle, news: Option<Evaluation>) {
    for part in news.into_iter().flat_map(Evaluation::into_parts) {
        let submitted = handle.submit_within(
            SUBMIT_TIMEOUT,
            None,
            Actor::Peer(handle.local()),
            Command::Evaluated(vec![part]),
        );
        if let Err(error) = submitted.await {
            return debug!(%error, "troubles could not be reported");
        }
    }
}
