//! Schedules: steps that are run at certain times.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{JobCall, Kind, KindInfo, ObjectContent};
use crate::level::{FIRST, JOBS, STRICT_ACTIONS};
use crate::{DAY, KIB, Name, References, Step, ValidationErrors, old_forms, stored};

/// Limit (Backup plans): The interval in `every`, which also applies to schedules.
const INTERVAL_MAX: Duration = Duration::from_secs(366 * DAY.as_secs());

/// Steps, and the times at which they are run.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Schedule {
    /// The times at which the steps run. Only the leader computes them, because peers may have different rules for time zones.
    pub times: Times,
    /// The cluster that targets such as [`crate::Target::Cluster`] refer to.
    pub cluster: Option<Name>,
    /// The steps, in the order in which they run. There are 1 to 64.
    pub steps: Vec<Step>,
    /// The job that is run in place of `steps`.
    #[since(JOBS, within = steps as old_forms::StepsAndJob)]
    pub job: Option<JobCall>,
    /// Decides what happens to scheduled times that passed while the control plane was unavailable.
    pub missed: Missed,
    /// What happens if its last run has not ended.
    pub overlap: Overlap,
    /// Whether the schedule starts runs. Times that pass while it is disabled do not count as missed.
    pub enabled: bool,
    /// The actions that send notifications about its failed runs. `None` uses those of the settings.
    pub notify: Option<Vec<Name>>,
}

/// The times of a [`Schedule`].
#[stored(variants = 2, fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Times {
    /// The times are given by a cron expression.
    Cron {
        /// Five fields, such as `0 3 * * *`.
        cron: String,
        /// The time zone of the expression, such as `Europe/Madrid`.
        time_zone: String,
    },
    /// The multiples of this interval since the Unix epoch.
    Every(Duration),
}

/// What becomes of the times that a schedule has missed.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Missed {
    /// One run is started for all missed times together.
    Once,
    /// No run is started for missed times.
    Skip,
    /// A run is started for each missed time, up to [`Schedule::WAITING_MAX`].
    All,
    /// As `Once`, unless the last missed time is more than [`Schedule::TOO_LATE`] ago.
    #[since(STRICT_ACTIONS)]
    Recent,
}

impl Missed {
    /// Whether one run makes up for missed times of which the last is this long ago.
    pub fn runs_once_after(self, delay: Duration) -> bool {
        self == Missed::Once || self == Missed::Recent && delay <= Schedule::TOO_LATE
    }
}

/// Decides what happens if a new run is due before the previous run has ended.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Overlap {
    /// The new run is not started.
    Skip,
    /// The new run begins when the earlier runs have ended.
    Queue,
    /// The new run begins at once.
    Allow,
}

impl Schedule {
    /// At most this many due times of a schedule can wait for their runs.
    pub const WAITING_MAX: usize = 100;
    /// A time counts as missed if it is older than this when it is applied. A change of leader takes much less.
    pub const LATE: Duration = Duration::from_secs(60);
    /// By default, a run is skipped if it is later than this. Otherwise the reboots of a night could run at noon.
    pub const TOO_LATE: Duration = Duration::from_secs(3600);
}

impl Times {
    /// Checks the limits, and adds the errors.
    pub fn check(&self, errors: &mut ValidationErrors) {
        match self {
            Times::Every(interval) => {
                errors.duration("/every", *interval, Duration::from_secs(1), INTERVAL_MAX)
            }
            Times::Cron { cron, .. } => errors.require(cron.len() <= 256, "/cron", "at most 256 bytes"),
        }
    }
}

impl ObjectContent for Schedule {
    fn info() -> KindInfo {
        KindInfo { names: &["schedule", "schedules"], level: FIRST, bytes_max: 64 * KIB, refers: true }
    }

    fn refer(&self, references: &mut References) {
        if let Some(cluster) = &self.cluster {
            references.add("/cluster", Kind::Cluster, cluster);
        }
        self.job.iter().for_each(|job| job.refer(references));
        Step::refer_all(&self.steps, references);
        references.add_all("/notify", Kind::Action, self.notify.as_deref().unwrap_or_default());
    }

    fn check(&self, errors: &mut ValidationErrors) {
        self.times.check(errors);
        errors.require(!self.steps.is_empty() || self.job.is_some(), "/steps", "give 1 to 64 steps");
        Step::check_all(&self.steps, errors);
        for (position, Step { target, .. }) in self.steps.iter().enumerate() {
            let pointer = format!("/steps/{position}/target");
            let detail = "no host fires in a schedule: write `cluster`, `{node: NAME}` or a selector";
            errors.require(!target.needs_run_node(), &pointer, detail);
            errors.require(
                !target.needs_run_cluster() || self.cluster.is_some(),
                &pointer,
                "give the schedule a `cluster` for this",
            );
        }
    }
}
