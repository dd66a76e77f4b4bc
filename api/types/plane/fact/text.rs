//! Writes the sentence of an event.

use rscaler_model::facts::{released, template};
use rscaler_model::{Event, EventKind, Fact, FactCause, FactDetail, Kind};

use super::{EventSeverity, wording};
use crate::old_wording;

/// The severity and the sentence of an event that has this fact.
pub(in crate::plane) fn describe(event: &Event, fact: &Fact) -> (EventSeverity, String) {
    let (severity, form) = wording::of(fact.kind, fact.cause);
    let filled = match fact.cause {
        Some(FactCause::Unknown) => None,
        _ => template::fill(form, &|field| value_of(event, fact, field)),
    };
    let Some(mut text) = filled else { return (severity, old_wording::message(&event.message)) };
    if fact.details.contains(&FactDetail::ChangesOmitted) {
        text += "; it is too large to keep its fields here";
    }
    (severity, text)
}

fn value_of(event: &Event, fact: &Fact, field: &str) -> Option<String> {
    use rscaler_model::FactType::{ClusterScaled, ClusterWouldScale, RunStarted};

    let stored = |field| released::value_of(fact, &event.origin, field);
    Some(match (field, fact.kind) {
        ("object", _) if fact.details.contains(&FactDetail::Object(Kind::Node)) => "host".to_string(),
        ("object", _) if fact.details.contains(&FactDetail::Object(Kind::MaintenanceWindow)) => {
            "mute".to_string()
        }
        ("count_s", _) => plural_ending(&stored("count")?),
        ("to_s", _) => plural_ending(&stored("to")?),
        ("verbatim_reason", _) => stored("reason")?,
        ("summary", RunStarted) => old_wording::steps(&stored(field)?),
        ("summary", _) if compares_samples(event) => old_wording::comparison(&stored(field)?),
        ("target", _) => old_wording::target(&stored(field)?),
        ("reason", ClusterScaled | ClusterWouldScale) => old_wording::scaling_reason(&stored(field)?),
        ("refusal", _) => old_wording::in_host_words(&stored(field)?),
        ("reason", _) => old_wording::reason(&stored(field)?),
        _ => stored(field)?,
    })
}

fn compares_samples(event: &Event) -> bool {
    matches!(&event.kind, EventKind::TriggerFired { evidence, .. } if !evidence.is_empty())
}

fn plural_ending(number: &str) -> String {
    if number == "1" { String::new() } else { "s".to_string() }
}
