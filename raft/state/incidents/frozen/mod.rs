//! The rules for incidents at earlier feature levels. Old logs replay through them, so their results must never change.

use super::versioned::{Rules, TODAY};
use rscaler_model::level;

pub(super) fn rules(level: u16) -> &'static Rules {
    if level < level::PARSED_SCRIPTS { &BEFORE_PARSED_SCRIPTS } else { &TODAY }
}

/// An incident keeps no earlier runs.
const BEFORE_PARSED_SCRIPTS: Rules = Rules { runs_before: |_, _| Vec::new() };
