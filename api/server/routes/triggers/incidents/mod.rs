//! Lists incidents, shows one with its timeline, and lets people acknowledge or close it.

mod search;
mod timeline;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_access::{Access, OPERATE, VIEW};
use rscaler_command::Command;
use rscaler_model::{
    ALERT_NAME, EntryKind, Incident as Stored, IncidentEnd, LabelCondition, LabelSelector, Name, Right,
    RunState, Timestamp,
};
use rscaler_state::{ActiveAlert, State, causes, holds, why_not_notified};
use rscaler_types::{Acknowledge, Incident, IncidentState, IncidentSummary, List, Problem};
use utoipa::openapi::Required;

use self::search::Search;
use super::alerts;
use super::measures::IncidentCriterion;
use crate::blocking;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;

/// An incident shows at most this many alerts.
const ALERTS_MAX: usize = 100;
/// The limit for a label value in an incident's selector. It is a little less than the longest value that a selector allows.
const VALUE_BYTES_MAX: usize = 240;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        search::with_filters(Endpoint::get("/api/v1/incidents", Access::VIEWER.somewhere(), "Lists incidents", list))
            .describe("The open ones, worst first, and causes before their effects. With `from`, those that are over follow, newest first. They are kept for 90 days.")
            .pages()
            .answers::<List<Incident>>(200, "One page of the list."),
        search::with_filters(Endpoint::get("/api/v1/incident-summary", Access::VIEWER.somewhere(), "Counts incidents by trigger", search::count))
            .describe("It counts all that `GET /api/v1/incidents` lists with the same filters.")
            .answers::<IncidentSummary>(200, "The counts."),
        Endpoint::get("/api/v1/incidents/{id}", Access::VIEWER.somewhere(), "Shows an incident", one)
            .answers::<Incident>(200, "The incident, with its timeline and its alerts."),
        Endpoint::post("/api/v1/incidents/{id}/acknowledge", Access::OPERATOR.somewhere(), "Acknowledges an incident", acknowledge)
            .describe("It is then neither repeated nor escalated, until a further alert fires in it. This needs the role operator for its host.")
            .body_as::<Acknowledge>(&["application/json"], Required::False)
            .answers::<Incident>(200, "The incident."),
        Endpoint::post("/api/v1/incidents/{id}/close", Access::OPERATOR.somewhere(), "Closes an incident", close)
            .describe("Its alerts end without a reading, and its receivers are notified. If the condition still holds, a new incident begins.")
            .body_as::<Acknowledge>(&["application/json"], Required::False)
            .answers::<Incident>(200, "The incident."),
    ]
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let search = Search::read(&mut query, request.ctx.now())?;
    let limit = query.limit()?;
    let before = cursor::<usize>(&mut query)?.unwrap_or(0);
    query.finish()?;
    let handle = request.ctx.handle();
    let mut found = search.find(&request)?;
    let caused_by = handle.read(causes::of_incidents);
    found.sort_by_cached_key(|(id, incident)| {
        let severity = incident.alert.severity();
        Reverse((
            incident.end.is_none().then_some((
                !caused_by.contains_key(id),
                severity,
                incident.acknowledged.is_none(),
            )),
            *id,
        ))
    });
    let page: Vec<_> = found.into_iter().skip(before).take(limit + 1).collect();
    let open: BTreeSet<&Name> = page
        .iter()
        .filter(|(_, incident)| incident.end.is_none())
        .map(|(_, incident)| &incident.trigger)
        .collect();
    let ids: BTreeSet<u64> = page.iter().map(|(id, _)| *id).collect();
    let nodes: BTreeSet<Option<Name>> =
        page.iter().map(|(_, incident)| incident.alert.node.clone()).collect();
    let mut firing: BTreeMap<u64, Vec<ActiveAlert>> = BTreeMap::new();
    for trigger in open {
        let own = handle.read(|state| firing_alerts(state, trigger, |node| nodes.contains(node)));
        own.into_iter()
            .filter(|(id, _)| ids.contains(id))
            .for_each(|(id, alert)| firing.entry(id).or_default().push(alert));
    }
    let items = handle.read(|state| {
        page.iter()
            .map(|(id, incident)| Incident {
                caused_by: caused_by.get(id).copied(),
                ..summary(state, *id, incident, firing.get(id).map_or(&[], Vec::as_slice))
            })
            .collect()
    });
    reply::page(items, limit, |_| (before + limit).to_string())
}

/// The alerts of a trigger that fire on certain nodes, each with its incident.
fn firing_alerts(
    state: &State,
    trigger: &Name,
    is_meant: impl Fn(&Option<Name>) -> bool,
) -> Vec<(u64, ActiveAlert)> {
    let subjects = state
        .alert_phases_of(trigger)
        .filter(|(subject, phase)| phase.is_active() && is_meant(&state.node_of_subject(subject)));
    let alerts = subjects.filter_map(|(subject, _)| state.active_alert(trigger, subject));
    alerts.filter_map(|active| Some((state.incident_of_alert(trigger, &active.alert)?, active))).collect()
}

/// An incident without its timeline. `firing` are its alerts.
fn summary(state: &State, id: u64, stored: &Stored, firing: &[ActiveAlert]) -> Incident {
    let Stored { trigger, alert, began, fired, end, .. } = stored;
    let gaps: Option<Vec<Timestamp>> = firing.iter().map(|active| active.alert.unmeasured_since).collect();
    let reports: Option<Vec<_>> =
        holds::of_messages(state, trigger, firing.iter().map(|active| &*active.alert)).into_iter().collect();
    let report = reports.and_then(|mut all| all.pop());
    let sent = stored
        .entries_of(EntryKind::Message)
        .filter(|message| message.outcome.is_none_or(|outcome| outcome == RunState::Succeeded));
    let notified: BTreeSet<Name> = sent.filter_map(|message| Name::new(&message.text).ok()).collect();
    let repair = stored.entries_of(EntryKind::Repair).next_back();
    let mut selector = selector(stored);
    // Narrow the selector to the one check that is failing. Otherwise a mute of a shared incident would also silence the next check that
    // fails.
    if stored.is_of_check || firing.len() == 1 && causes::has_own_incident(state, trigger, &firing[0].alert) {
        selector.0.extend(conditions_of_check(firing.first().map_or(alert, |active| &*active.alert)));
    }
    Incident {
        id,
        trigger: trigger.clone(),
        node: alert.node.clone(),
        cluster: alert.cluster.clone(),
        state: match end.map(|(_, how)| how) {
            None => IncidentState::Open,
            Some(IncidentEnd::Recovered) => IncidentState::Recovered,
            Some(IncidentEnd::Closed) => IncidentState::Closed,
            Some(IncidentEnd::Removed) => IncidentState::Removed,
        },
        severity: alert.labels.get("severity").cloned(),
        summary: timeline::reword_comparison(state, stored, alert.summary()),
        labels: alert.labels.clone(),
        selector: selector.to_string(),
        began: (*began).into(),
        fired: (*fired).into(),
        ended: end.map(|(at, _)| at.into()),
        duration: std::time::Duration::from_secs(
            end.map_or(state.clock().wall, |(at, _)| at).since(*began).as_secs(),
        )
        .into(),
        unmeasured_since: gaps.and_then(|all| all.into_iter().max()).map(Into::into),
        missing: firing.iter().find_map(|active| active.alert.missing.clone()),
        calm_since: calm_since(stored, firing).map(Into::into),
        caused_by: None,
        acknowledged: stored.acknowledged.as_ref().map(Into::into),
        hold: report.map(Into::into),
        told: notified.into_iter().collect(),
        why_not_notified: why_not_notified(state, stored),
        repair: repair.map(|repair| repair.outcome.unwrap_or(RunState::Running).into()),
        timeline: Vec::new(),
        alerts: Vec::new(),
        measures: Vec::new(),
        condition: None,
    }
}

fn calm_since(stored: &Stored, firing: &[ActiveAlert]) -> Option<Timestamp> {
    if stored.end.is_some() {
        return None;
    }
    if firing.is_empty() {
        let last = stored
            .entries
            .iter()
            .rfind(|entry| matches!(entry.kind, EntryKind::Fired | EntryKind::Recovered))?;
        return (last.kind == EntryKind::Recovered).then_some(last.at);
    }
    let passing: Option<Vec<Timestamp>> = firing.iter().map(|active| active.alert.passing_since).collect();
    passing?.into_iter().max()
}

/// Returns the label selector for an incident's alerts. It may include the severity, because imported rules can share their `alertname` and
/// differ only in that.
fn selector(Stored { trigger, alert, .. }: &Stored) -> LabelSelector {
    let is = |value: &str| LabelCondition::Is(value.to_string());
    let mut conditions = vec![(ALERT_NAME, is(alert.label(ALERT_NAME)))];
    if let Some(severity) = alert.labels.get("severity")
        && alert.label(ALERT_NAME) != trigger.as_str()
    {
        conditions.push(("severity", is(severity)));
    }
    for (label, place) in [("cluster", &alert.cluster), ("node", &alert.node)] {
        match (place, alert.labels.get(label)) {
            (Some(name), _) => conditions.push((label, is(name.as_str()))),
            (None, Some(value)) => conditions.push((label, is(value))),
            (None, None) => conditions.push((label, LabelCondition::Absent)),
        }
    }
    LabelSelector(conditions.into_iter().map(|(label, condition)| (label.to_string(), condition)).collect())
}

/// The conditions that choose the check or site of an alert.
fn conditions_of_check(alert: &rscaler_model::Alert) -> Vec<(String, LabelCondition)> {
    let labels: &[&str] =
        if alert.labels.contains_key("counter") { &["counter"] } else { &["job", "instance"] };
    let mut conditions = Vec::new();
    for &label in labels {
        let Some(value) = alert.labels.get(label) else { continue };
        // Skip an `instance` that equals the host's name. The condition on `node` selects the same alerts, and only that condition is
        // updated if the host is renamed.
        if label == "instance" && alert.node.as_ref().is_some_and(|node| node.as_str() == value) {
            continue;
        }
        let exact = LabelSelector(vec![(label.to_string(), LabelCondition::Is(value.clone()))]);
        if value.len() <= VALUE_BYTES_MAX
            && exact.to_string().parse::<LabelSelector>().is_ok_and(|parsed| parsed == exact)
        {
            conditions.extend(exact.0);
            continue;
        }
        // Fall back to a pattern, because a selector can't express every URL exactly, such as one with a comma.
        let plain = value.chars().map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '.' });
        let pattern: String = plain.take(VALUE_BYTES_MAX).collect();
        let rest = if pattern.len() == VALUE_BYTES_MAX { ".*" } else { "" };
        conditions.extend(format!("{label}=~{pattern}{rest}").parse::<LabelSelector>().unwrap_or_default().0);
    }
    conditions
}

/// The incident that the path names, if the caller has this right for it.
fn named(request: &Request, right: Right) -> Result<(u64, Arc<Stored>), Problem> {
    let id: u64 = request.id(0, "incident")?;
    request.query()?.finish()?;
    let caller = request.caller()?;
    request.ctx.handle().read(|state| {
        let stored = state.incident(id).ok_or_else(|| Problem::not_found("incident", id))?;
        let may = caller.has_for_alert(state, right, &stored.trigger, &stored.alert);
        may.then(|| (id, Arc::clone(stored)))
            .ok_or_else(|| caller.lacks(right, &format!(" for incident {id}")))
    })
}

async fn one(request: Request) -> Answer {
    let (id, stored) = named(&request, VIEW)?;
    let caller = request.caller()?;
    let boots = timeline::boots_of(&request, &stored).await;
    let mut shown = request.ctx.handle().read(|state| {
        let firing = firing_alerts(state, &stored.trigger, |node| *node == stored.alert.node);
        let firing: Vec<ActiveAlert> =
            firing.into_iter().filter(|(of, _)| *of == id).map(|(_, alert)| alert).collect();
        let mut shown = summary(state, id, &stored, &firing);
        shown.caused_by = causes::of_incidents(state).remove(&id);
        shown.alerts = alerts::show(state, &stored.trigger, &firing[..firing.len().min(ALERTS_MAX)]);
        shown.timeline =
            timeline::of(state, caller, &stored, &boots, shown.unmeasured_since, shown.missing.as_deref());
        shown
    });
    let criterion = request.ctx.handle().read(|state| IncidentCriterion::read(state, &stored));
    shown.condition = criterion.since;
    let measures = blocking::spawn(move || criterion.measures());
    shown.measures = measures.await.map_err(|error| Problem::internal(&error))?;
    reply::ok(&shown)
}

async fn acknowledge(request: Request) -> Answer {
    act(request, |id, note| Command::AcknowledgeIncidents { ids: vec![id], note }).await
}

async fn close(request: Request) -> Answer {
    act(request, |id, note| Command::CloseIncident { id, note }).await
}

async fn act(mut request: Request, command: fn(u64, String) -> Command) -> Answer {
    let (id, _) = named(&request, OPERATE)?;
    let Acknowledge { note } = request.json_or_default().await?;
    request.submit(0, command(id, note)).await?;
    // Wait until this peer has applied the command. An error is ignored, because the command is already committed.
    let _ = request.ctx.handle().linearize().await;
    one(request).await
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_mute_of_a_check_does_not_repeat_the_name_of_its_host() {
        let labels = [("job".into(), "raid".into()), ("instance".into(), "web01".into())];
        let mut alert = rscaler_model::Alert::new(labels.into(), None);
        alert.node = Name::new("web01").ok();
        assert_eq!(LabelSelector(conditions_of_check(&alert)).to_string(), "job=raid");
    }

    #[test]
    fn the_mute_of_a_site_matches_no_other_site() {
        let labels = |url: &str| BTreeMap::from([("instance".to_string(), url.to_string())]);
        for path in ["", "?a=1,2", "?a!=b", &"x".repeat(300)] {
            let alert = rscaler_model::Alert::new(labels(&format!("https://shop.test/{path}")), None);
            let text = LabelSelector(conditions_of_check(&alert)).to_string();
            let selector: LabelSelector = text.parse().unwrap();
            assert!(selector.matches(&alert.labels), "{text}");
            assert!(!selector.matches(&labels(&format!("https://blog.test/{path}"))), "{text}");
        }
    }
}
