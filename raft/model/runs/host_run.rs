//! What a run has done on one host.

use serde::{Deserialize, Serialize};

use crate::{RunId, RunState, Timestamp, stored};

/// A summary of a run in a host's history. Incidents keep a few of these, because runs are deleted much sooner than incidents.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HostRun {
    /// The run, which may have been deleted.
    pub run: RunId,
    /// When it reached the host.
    pub at: Timestamp,
    /// An actor such as `user/ada`, or `schedule/NAME`, `trigger/NAME`, `webhook/JOB` or `scaling/CLUSTER`.
    pub by: String,
    /// The name of the run's job with its first parameter values, or else the titles of the run's steps on the host.
    pub title: String,
    /// Whether it installs a release.
    pub is_release: bool,
    /// The result of the run on this host.
    pub state: RunState,
    /// Whether the run has failed, but not on this host.
    pub has_failed_elsewhere: bool,
}
