//! The rules for objects at earlier feature levels. Old logs replay through them, so their results must never change.

use super::config;
use super::versioned::{Rules, TODAY};
use crate::State;
use rscaler_model::{Kind, Node, Spec, Trigger, ValidationErrors, level};

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::SLIPS => &BEFORE_SLIPS,
        level::SLIPS..level::BELONGINGS => &BEFORE_BELONGINGS,
        level::BELONGINGS..level::PARSED_SCRIPTS => &BEFORE_PARSED_SCRIPTS,
        level::PARSED_SCRIPTS..level::KEPT_SECRETS => &BEFORE_KEPT_SECRETS,
        _ => &TODAY,
    }
}

/// A deleted or overwritten secret is gone at once.
const BEFORE_KEPT_SECRETS: Rules = Rules { keep_secrets: |_, _| {}, ..TODAY };

/// A webhook must also fill the optional parameters that a script reads. Two refusals depend on the levels of the peers.
/// Facts belong to the name of a host, and its maintenance windows block its deletion.
const BEFORE_PARSED_SCRIPTS: Rules = Rules {
    keep_dependent_rows: |state, _, preview, departures| {
        super::dependent_rows::keep_dependent_rows(state, preview, departures);
        Default::default()
    },
    goes_with_host: |_, _| false,
    check_content: |state, spec, errors| {
        rscaler_model::frozen::check_content(spec, errors);
        agree_with_older_peers(state, spec, errors);
    },
    ..BEFORE_KEPT_SECRETS
};

/// Nothing is kept for an undo. The type and the result of an action don't matter to the steps that name it.
const BEFORE_BELONGINGS: Rules = Rules {
    keep_dependent_rows: |_, _, _, _| Default::default(),
    affects_steps: |_, before, after| {
        before.parameters != after.parameters
            || before.kind.content().inner_steps() != after.kind.content().inner_steps()
    },
    ..BEFORE_PARSED_SCRIPTS
};

/// A shorter retention applies at once, events have no batches, and a counter's series are deleted with it.
const BEFORE_SLIPS: Rules = Rules {
    delay_deletions: |_, _, _| {},
    record_changes: config::record_each_change,
    delete_series: |state, kind, name, max| match kind {
        Kind::Node => state.series.remove_some_of_node(name.as_str(), max),
        _ => state.series.remove_some_of_counter(name.as_str(), max),
    },
    series_to_delete: |state, kind, name| match kind {
        Kind::Node => state.series.count_of_node(name.as_str()),
        _ => state.series.count_of_counter(name.as_str()),
    },
    ..BEFORE_BELONGINGS
};

/// While an older peer applies the same entry, all peers must refuse it with the same errors in the same order. These two refusals
/// depend on the levels of the peers, not on the level in the log. `errors` has what the object's own check has found.
fn agree_with_older_peers(state: &State, spec: &Spec, errors: &mut ValidationErrors) {
    match spec {
        Spec::Node(node) => {
            let has_final_dot = node.hostname.ends_with('.') && !node.hostname.contains(':');
            let is_refused = errors.found.iter().any(|(pointer, _)| pointer == "/hostname");
            if has_final_dot && !is_refused && state.check_level(level::FINAL_DOT).is_err() {
                errors.fail("/hostname", Node::HOSTNAME_NEEDED);
            }
        }
        Spec::Trigger(_) if state.check_level(level::BARE_TRIGGERS).is_ok() => {
            errors.found.retain(|(_, detail)| detail != Trigger::STEPS_NEEDED);
        }
        _ => {}
    }
}
