//! The log line of an event. Logs may reach more readers than the API does, so a line contains no commands, arguments, output or changed
//! fields.

use rscaler_model::{EventKind, FactDetail, FactType, Name, facts};
use rscaler_types::{Event, EventSeverity};
use tracing::Level;

use super::TARGET;

const WITHHELD: &str = "[not logged]";

pub(super) fn write(stored: &rscaler_model::Event) {
    let Event { id, at, actor, address, fact, text, severity, .. } = loggable(stored);
    // A macro is used here, because `tracing` needs the level as a constant.
    macro_rules! log_at {
        ($level:expr) => {
            tracing::event!(
                target: TARGET,
                $level,
                event = id,
                "type" = fact.kind.as_str(),
                cause = fact.cause.as_deref(),
                host = fact.host.as_ref().map(Name::as_str),
                cluster = fact.cluster.as_ref().map(Name::as_str),
                incident = fact.incident,
                trigger = fact.trigger.as_ref().map(Name::as_str),
                run = fact.run,
                job = fact.job.as_ref().map(Name::as_str),
                step = fact.step,
                task = fact.task,
                action = fact.action.as_ref().map(Name::as_str),
                counter = fact.counter.as_ref().map(Name::as_str),
                peer = fact.peer,
                object = fact.object.as_deref(),
                name = fact.name.as_ref().map(Name::as_str),
                actor = actor.as_str(),
                address = address.as_deref(),
                at = %at,
                "{text}"
            )
        };
    }
    match severity {
        EventSeverity::Info | EventSeverity::Ok => log_at!(Level::INFO),
        // Error events are logged as warnings. The level `error` is reserved for faults of the peer itself, and operators may be paged for
        // it.
        EventSeverity::Warning | EventSeverity::Error => log_at!(Level::WARN),
    }
}

/// Withholds each summary and reason that is not known to be harmless, so that a new type of event is safe by default.
pub(super) fn loggable(stored: &rscaler_model::Event) -> Event {
    let mut fact = facts::of(stored).into_owned();
    let compares_samples =
        matches!(&stored.kind, EventKind::TriggerFired { evidence, .. } if !evidence.is_empty());
    for detail in &mut fact.details {
        match detail {
            FactDetail::Summary(text) if !compares_samples => *text = WITHHELD.to_string(),
            FactDetail::Reason(text) if !has_harmless_reason(fact.kind) => *text = WITHHELD.to_string(),
            _ => {}
        }
    }
    // Withhold the message too, because the event's text falls back to the message if that has no known form.
    let message = WITHHELD.to_string();
    Event::from(&rscaler_model::Event { fact: Some(Box::new(fact)), message, ..stored.clone() })
}

/// Whether the reason never quotes a command, an argument, or the output of a script or a provider.
fn has_harmless_reason(kind: FactType) -> bool {
    use FactType::*;

    matches!(
        kind,
        ClusterScaled
            | ClusterWouldScale
            | ExpressionFailed
            | HostCordoned
            | HostUnreachable
            | PeerLost
            | RequestRefused
            | StepHeld
    )
}
