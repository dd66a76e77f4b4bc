//! The rules for backups at earlier feature levels. Old logs replay through them, so their results must never change.

use super::versioned::{Rules, TODAY};
use rscaler_model::level;

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::EVIDENCE => &BEFORE_EVIDENCE,
        level::EVIDENCE..level::WORKING_PAUSE => &BEFORE_WORKING_PAUSE,
        _ => &TODAY,
    }
}

/// A paused control plane starts no run, not even for a person.
const BEFORE_WORKING_PAUSE: Rules = Rules { runs_during_pause: |_, _| false, ..TODAY };

/// Only the last failure and the present version of a plan are stored.
const BEFORE_EVIDENCE: Rules =
    Rules { count_failure: |_, _| {}, keep_earlier_plan: |_, _, _, _| {}, ..BEFORE_WORKING_PAUSE };
