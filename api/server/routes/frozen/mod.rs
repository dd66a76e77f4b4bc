//! The rules for requests at earlier feature levels. They apply while a control plane still has older peers.

use rscaler_access::VIEW;
use rscaler_access::caller::Caller;
use rscaler_command::{Change, Command};
use rscaler_documents::packs::Pack;
use rscaler_model::pack_labels::{PINNED, REFERENCE};
use rscaler_model::{Kind, Name, level};
use rscaler_state::State;
use rscaler_types::{FieldError, ResourceRef, Suggestion};
use serde_json::Value;

use super::samples::push::{PushedSample, Refused};
use super::versioned::{Rules, TODAY};

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::PUSHED_LABELS => &BEFORE_PUSHED_LABELS,
        level::PUSHED_LABELS..level::INCIDENTS => &BEFORE_INCIDENTS,
        level::INCIDENTS..level::PACKS => &BEFORE_PACKS,
        _ => &TODAY,
    }
}

/// No object has the labels that tie it to a pack, because an older peer would pass them on to alerts.
const BEFORE_PACKS: Rules =
    Rules { admit: admit_without_reference, suggest: suggest_without_references, ..TODAY };

const BEFORE_INCIDENTS: Rules = Rules {
    // Nothing is kept for an undo, not even credentials.
    undo_command: |_, changes, _| Command::Configure(changes),
    when_dependent_rows_are_kept: |_| "once all peers are upgraded",
    can_come_back: |state, name, object| {
        (BEFORE_PACKS.can_come_back)(state, name, object) && object.spec.sealed(name).is_empty()
    },
    // A person acknowledges the whole trigger.
    acknowledgement_for: |state, caller, trigger| {
        let sees_all = caller.has_for(state, VIEW, &ResourceRef::Object(Kind::Trigger, trigger.clone()));
        if sees_all { state.acknowledgement(trigger).flatten() } else { None }
    },
    suggest: suggest_without_evidence,
    ..BEFORE_PACKS
};

/// Pushed samples belong to a node, have no labels, and are stored in the order of their times.
const BEFORE_PUSHED_LABELS: Rules =
    Rules { check_sample: check_plain_sample, is_backlog: |_, _, _| false, ..BEFORE_INCIDENTS };

fn admit_without_reference(state: &State, change: &mut Change) -> Result<Option<String>, FieldError> {
    // During an upgrade, this only checks the labels.
    (TODAY.admit)(state, change)?;
    let Change::Put { name, spec, labels, .. } = change else { return Ok(None) };
    let kind = spec.kind();
    if labels.contains_key(PINNED) {
        return Err(FieldError::new("/labels", format!("`{PINNED}`: all peers have to be upgraded first")));
    }
    Ok(labels.remove(REFERENCE).map(|_| {
        format!("{kind} `{name}` does not follow its pack yet: run `rscaler packs update` when all peers are upgraded")
    }))
}

fn suggest_without_references(
    state: &State,
    caller: &Caller,
    cluster: &Name,
    packs: &[Pack],
) -> Vec<Suggestion> {
    let mut suggestions = (TODAY.suggest)(state, caller, cluster, packs);
    let documents = suggestions.iter_mut().flat_map(|it| &mut it.documents);
    for labels in documents.filter_map(|it| it.get_mut("labels")?.as_object_mut()) {
        labels.remove(REFERENCE);
    }
    suggestions
}

/// Suggests triggers without their steps that collect evidence. Outside packs, only those steps use the suggested actions, so the
/// actions are removed too.
fn suggest_without_evidence(
    state: &State,
    caller: &Caller,
    cluster: &Name,
    packs: &[Pack],
) -> Vec<Suggestion> {
    let mut suggestions = suggest_without_references(state, caller, cluster, packs);
    for suggestion in &mut suggestions {
        if !suggestion.pack {
            suggestion.documents.retain(|it| kind_of(it) != Some(Kind::Action));
        }
        let triggers = suggestion.documents.iter_mut().filter(|it| kind_of(it) == Some(Kind::Trigger));
        for trigger in triggers.filter_map(Value::as_object_mut) {
            trigger.remove("steps");
        }
    }
    suggestions
}

fn kind_of(document: &Value) -> Option<Kind> {
    Kind::meant_by(document["kind"].as_str()?)
}

fn check_plain_sample(state: &State, sample: &PushedSample<'_>) -> Result<(), Refused> {
    (BEFORE_INCIDENTS.check_sample)(state, sample)?;
    if sample.cluster.is_none() && sample.labels.is_empty() {
        return Ok(());
    }
    let field = if sample.cluster.is_some() { "cluster" } else { "labels" };
    Err((field, "all peers have to be upgraded first: some do not know this yet".to_string()))
}
