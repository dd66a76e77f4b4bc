//! The rules for triggers at earlier feature levels. Old logs replay through them, so their results must never change.

pub(super) mod own_health;

use super::versioned::{self, Rules, TODAY};
use super::window_names::by_name_alone;
use super::{firing, windows};
use crate::State;
use rscaler_decide::watch::Watch;
use rscaler_model::holds::TriggerHold;
use rscaler_model::{Kind, Name, level};

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::ALERTS => &BEFORE_ALERTS,
        level::ALERTS..level::INCIDENTS => &BEFORE_INCIDENTS,
        level::INCIDENTS..level::PLANS => &BEFORE_PLANS,
        _ => &TODAY,
    }
}

/// `apply` looks for issues, and only the name distinguishes a window from a cordon or a drain.
/// Nothing pauses the `for` of an expression, and an incident keeps nothing of its trigger.
const BEFORE_PLANS: Rules = Rules {
    criterion_to_keep: |_, _| None,
    paused_since: |_, _, _| None,
    hold_of_window,
    sweep: |state| {
        state.expire_repairs();
        state.check_own_health();
    },
    ..TODAY
};

/// An alert ends when its samples stop. Repairs on one node don't wait for each other, and each late run starts the cooldown again.
const BEFORE_INCIDENTS: Rules = Rules {
    awaits_reading: |_, _| false,
    unmeasured_since: |_, _, _| None,
    abandoned_series: |_, _, _| Vec::new(),
    words_of_plugins: |_, _, _| String::new(),
    repair_at_work: |_, _, _| None,
    late_cooldown_start: |state, _| state.globals.clock.wall,
    // The built-in triggers that peers report don't exist yet.
    built_in_trigger: |state, name| {
        if own_health::is_reported(name) { None } else { (BEFORE_PLANS.built_in_trigger)(state, name) }
    },
    is_reserved: |state, name| !own_health::is_reported(name) && (BEFORE_PLANS.is_reserved)(state, name),
    ..BEFORE_PLANS
};

/// A series has no alert of its own, so neither runs nor windows know its labels. Any edit of a condition or of a counter's source
/// resets the trigger, and events don't round their values. No trigger is built in.
const BEFORE_ALERTS: Rules = Rules {
    built_in_trigger: |_, _| None,
    alert_of_due: |_, _| None,
    alerts_of_repair: |_, _, _| None,
    window_of_subject: |_, open, part, about, _| windows::window_of_place(open, part, about),
    watches_the_same: |state, one, other| {
        let compares_the_same =
            one.conditions().is_none() || one.when() == other.when() && one.hold == other.hold;
        compares_the_same && (BEFORE_INCIDENTS.watches_the_same)(state, one, other)
    },
    ends_old_series: |_, _, _| false,
    answers_for_all: |_, _| false,
    why_fired: |_, conditions, due| firing::why(conditions, due.node.as_ref(), &due.evidence, None),
    ..BEFORE_INCIDENTS
};

/// Adapts the watches whose rules have changed since the feature level was `before`.
pub(crate) fn upgrade(state: &mut State, before: u16) {
    let level = state.level_in_log();
    if before < level::INCIDENTS && level >= level::INCIDENTS {
        // What fires already gets its incident with the next look.
        let triggers: Vec<Name> = state.watching_triggers().cloned().collect();
        triggers.iter().for_each(|name| state.receivers_changed(name));
        state.triggers.watching.watches.values_mut().for_each(Watch::forget_soon);
    }
    if before >= level::PUSHED_LABELS || level < level::PUSHED_LABELS {
        return;
    }
    let has_changed = |(name, _): &(&Name, _)| {
        state.counter(name).is_some_and(|it| {
            it.has_cluster_series(before) != it.has_cluster_series(level)
                || versioned::answers_for_all(state, name)
        })
    };
    let readers =
        state.objects_of(Kind::Counter).filter(has_changed).flat_map(|(name, _)| state.triggers_on(name));
    let readers: Vec<Name> = readers.cloned().collect();
    if !readers.is_empty() {
        state.triggers.watching.stale.extend(readers);
        state.changes_made = 0;
        state.settle_triggers();
    }
}

/// Below [`level::FACTS`], a real window with the placeholder name of a cordon or a drain counts as that cordon or drain.
fn hold_of_window(_: &State, name: &Name) -> TriggerHold {
    by_name_alone(name)
}
