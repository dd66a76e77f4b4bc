//! Answers "why was I not paged?" for an incident. Not for use in `apply`.

use rscaler_model::{EntryKind, Incident, Name};

use crate::State;

/// Why a receiver of an incident's trigger has no notification about it. `None` if all have one, or are about to get it.
pub fn why_not_notified(state: &State, incident: &Incident) -> Option<String> {
    let Incident { trigger, alert, silence, .. } = incident;
    let receivers = state.receivers(state.trigger(trigger)?.notify.to.as_deref());
    let (notified, missing): (Vec<&Name>, Vec<&Name>) =
        receivers.iter().partition(|receiver| super::has_accepted(receiver, incident));
    let (routed, unrouted): (Vec<&Name>, Vec<&Name>) =
        missing.into_iter().partition(|receiver| state.concerns(receiver, trigger, Some(alert)));
    let failing: Vec<&Name> =
        routed.iter().copied().filter(|receiver| has_failed(state, incident, receiver)).collect();
    Some(match (silence, &routed[..], &unrouted[..]) {
        (None, ..) if receivers.is_empty() && incident.entries_of(EntryKind::Message).next().is_none() => {
            "Nobody was notified because its trigger has no receiver".to_string()
        }
        (Some(silence), [_, ..], _) => format!("{} because of {silence}", not_notified(&notified, &routed)),
        // No receiver is named, because the routes may have changed since the incident was silenced.
        (Some(silence), [], _) if incident.paging.is_none() => {
            format!("Nobody was notified because of {silence}")
        }
        _ if !failing.is_empty() => format!("The notification was not accepted by {}", quoted(&failing)),
        (_, [], [_, ..]) => {
            format!("{} because the setting `routes` excludes this alert", not_notified(&notified, &unrouted))
        }
        _ => return None,
    })
}

/// The start of a sentence that says who has no notification.
fn not_notified(notified: &[&Name], missing: &[&Name]) -> String {
    match (notified, missing) {
        ([], _) => "Nobody was notified".to_string(),
        (_, [receiver]) => format!("`{receiver}` was not notified"),
        _ => format!("{} were not notified", quoted(missing)),
    }
}

fn has_failed(state: &State, incident: &Incident, receiver: &Name) -> bool {
    let mut messages =
        incident.entries_of(EntryKind::Message).filter(|entry| entry.text == receiver.as_str());
    messages.any(|entry| entry.outcome.is_some() || state.is_refusing(receiver))
}

fn quoted(names: &[&Name]) -> String {
    Vec::from_iter(names.iter().map(|name| format!("`{name}`"))).join(", ")
}
