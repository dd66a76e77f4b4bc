//! Checks of the feature level that remain because they are in the released Rust interface. New code uses a versioned rule.

use crate::State;
use rscaler_model::level;

impl State {
    /// Whether sessions outlast their leases, and lost commands are resumed. True once all peers know this.
    pub fn outlasts_stalls(&self) -> bool {
        self.level_in_log() >= level::STALLS
    }

    /// Whether executors may end with [`rscaler_command::EndingResult::Follows`].
    pub fn lets_tasks_follow(&self) -> bool {
        self.level_in_log() >= level::FOLLOWERS
    }

    /// Whether each series has its own alert, and runs have rate limits. True once all peers know this.
    pub fn has_series_alerts(&self) -> bool {
        self.level_in_log() >= level::ALERTS
    }

    /// Whether all peers know jobs, and the changes that came with them.
    pub fn has_jobs(&self) -> bool {
        self.level_in_log() >= level::JOBS
    }

    /// Whether all peers know the rules of [`rscaler_model::level::ROLLOUTS`].
    pub fn has_rollouts(&self) -> bool {
        self.level_in_log() >= level::ROLLOUTS
    }

    /// Whether firings have incidents, and alerts end only on evidence. True once all peers know this.
    pub fn has_incidents(&self) -> bool {
        self.level_in_log() >= level::INCIDENTS
    }

    /// Whether steps can collect evidence. True once all peers know this.
    pub fn has_evidence(&self) -> bool {
        self.level_in_log() >= level::EVIDENCE
    }

    /// Whether all peers keep what belonged to objects.
    pub fn keeps_belongings(&self) -> bool {
        self.level_in_log() >= level::BELONGINGS
    }
}
