//! Checks of the feature level that old logs need. New code uses a versioned rule.

use crate::State;
use rscaler_model::level;

impl State {
    /// Whether each series has its own alert, and runs have rate limits.
    pub(crate) fn has_series_alerts(&self) -> bool {
        self.level_in_log() >= level::ALERTS
    }

    /// Whether firings have incidents, and alerts end only on evidence.
    pub(crate) fn has_incidents(&self) -> bool {
        self.level_in_log() >= level::INCIDENTS
    }

    /// Whether steps can collect evidence.
    pub(crate) fn has_evidence(&self) -> bool {
        self.level_in_log() >= level::EVIDENCE
    }
}
