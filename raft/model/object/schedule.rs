//! Schedules: steps that are run at certain times.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{JobCall, Kind, KindInfo, ObjectContent};
use crate::level::{FIRST, JOBS};
use crate::{DAY, KIB, Name, References, Step, ValidationErrors, old_forms, stored};

/// Steps, and the times at which they are run.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Schedule {
    /// The times at which the steps run. Only the leader computes them, because peers may have different rules for time zones.
    pub times: Times,
    /// The cluster that targets such as [`crate::Target::Cluster`] refer to.
    pub cluster: Option<Name>,
    /// 1 to 64, in order.
    pub steps: Vec<Step>,
    /// The job that is run in place of `steps`.
    #[since(JOBS, within = steps as old_forms::StepsAndJob)]
    pub job: Option<JobCall>,
    /// What becomes of times that passed while the control plane could not decide.
    pub missed: Missed,
    /// What happens if its last run has not ended.
    pub overlap: Overlap,
    /// Times that pass while it is disabled do not count as missed.
    pub enabled: bool,
    /// The actions that send notifications about its failed runs. `None` uses those of the settings.
    pub notify: Option<Vec<Name>>,
}

/// The times of a [`Schedule`].
#[stored(variants = 2, fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Times {
    /// As in a crontab.
    Cron {
        /// Five fields, such as `0 3 * * *`.
        cron: String,
        /// Such as `Europe/Madrid`.
        time_zone: String,
    },
    /// The multiples of this interval since the Unix epoch.
    Every(Duration),
}

/// What becomes of the times that a schedule has missed.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Missed {
    /// There is one run for all of them.
    Once,
    /// They get no run.
    Skip,
    /// Each gets a run, up to [`Schedule::WAITING_MAX`].
    All,
}

/// What happens if a time comes before the last run of its schedule has ended.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Overlap {
    /// It gets no run.
    Skip,
    /// Its run begins when the earlier ones have ended.
    Queue,
    /// Its run begins at once.
    Allow,
}

impl Schedule {
    /// The most times of a schedule that wait for their runs.
    pub const WAITING_MAX: usize = 100;
    /// A time counts as missed if it is older than this when it is applied. A change of leader takes much less.
    pub const LATE: Duration = Duration::from_secs(60);
}

impl Times {
    /// Checks the limits, and adds the errors.
    pub fn check(&self, errors: &mut ValidationErrors) {
        match self {
            Times::Every(interval) => errors.duration("/every", *interval, Duration::from_secs(1), DAY * 366),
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
            let detail = "no node fires in a schedule: write `cluster`, `{node: NAME}` or a selector";
            errors.require(!target.needs_run_node(), &pointer, detail);
            errors.require(
                !target.needs_run_cluster() || self.cluster.is_some(),
                &pointer,
                "give the schedule a `cluster` for this",
            );
        }
    }
}
