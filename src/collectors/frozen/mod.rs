//! The rules for readings and evaluations at earlier feature levels. They apply while a control plane still has older peers.

use rscaler_command::RuleHealth;
use rscaler_model::{Phase, level};
use rscaler_planners::opinions::Answer;

use super::versioned::{Rules, TODAY};
use crate::rules::unmeasured::{LastSeen, Unmeasured};

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::LIVE_SERIES => &BEFORE_LIVE_SERIES,
        level::LIVE_SERIES..level::INCIDENTS => &BEFORE_INCIDENTS,
        level::INCIDENTS..level::PLANS => &BEFORE_PLANS,
        level::PLANS..level::ONE_CHECK => &BEFORE_ONE_CHECK,
        _ => &TODAY,
    }
}

/// Older peers can't read that a peer gets an HTTP error.
const BEFORE_ONE_CHECK: Rules = Rules { wrong_answer: |_, _| Answer::Failure, ..TODAY };

/// Older peers can't pause `for`, or read which series is missing, or the signal of an alert.
const BEFORE_PLANS: Rules = Rules {
    signal: |_, _| None,
    may_stay_unmeasured: |_, active, _| active.phase.is_active(),
    mark_unmeasured: |state, alert, gap| {
        (TODAY.mark_unmeasured)(state, alert, &Unmeasured { since: gap.since, missing: None })
    },
    ..BEFORE_ONE_CHECK
};

/// Older peers can't read that a rule sees only a part of its range, or since when an alert is unmeasured.
const BEFORE_INCIDENTS: Rules = Rules {
    partial_health: |_, _| RuleHealth::Ok,
    mark_unmeasured: |_, _, _| None,
    last_seen: |state, active, times| {
        // Without a mark, only the start of a firing alert is known.
        let at = match active.phase {
            Phase::Firing { held_since, .. } => held_since,
            _ => (BEFORE_PLANS.last_seen)(state, active, times).at,
        };
        LastSeen { at, may_be_lost: times.is_first || at <= times.edited }
    },
    ..BEFORE_PLANS
};

/// Older peers can't read that a check is incomplete.
const BEFORE_LIVE_SERIES: Rules = Rules { is_incomplete: |_, _, _| false, ..BEFORE_INCIDENTS };
