//! Remembers the requests that webhooks have taken, so that a repeated one starts no second run, whichever peer it reaches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::State;
use rscaler_command::{Delivery, Rejection, RejectionKind};
use rscaler_model::{Elapsed, Name, RunId, stored};

/// Each job remembers at most this many request ids. Ids from the last [`PERIOD`] count too, but are kept even beyond the limit.
const KEPT_MAX: usize = 2000;
/// Limit (Webhooks): The number of runs that a job's webhook starts in a minute. Further requests get the status 429, or 503 if they
/// come from Alertmanager.
///
/// The runs are counted within [`PERIOD`].
const RATE_MAX: usize = 60;
const PERIOD: Duration = Duration::from_secs(60);

/// A request that has started a run.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Taken {
    pub(crate) ids: Vec<u128>,
    pub(crate) run: RunId,
    pub(crate) at: Elapsed,
    pub(crate) until: Elapsed,
}

impl State {
    /// The run that this request has started before.
    pub fn run_of_delivery(&self, job: &Name, delivery: &Delivery) -> Option<RunId> {
        let kept =
            self.runs.deliveries.get(job)?.iter().filter(|taken| self.globals.clock.elapsed < taken.until);
        let known: BTreeMap<&u128, RunId> =
            kept.flat_map(|taken| taken.ids.iter().map(|id| (id, taken.run))).collect();
        let runs: Option<Vec<RunId>> = delivery.ids.iter().map(|id| known.get(id).copied()).collect();
        runs?.into_iter().max()
    }

    /// # Errors
    /// [`RejectionKind::Later`] if the job's webhook has started too many runs.
    pub fn check_delivery_rate(&self, job: &Name) -> Result<(), Rejection> {
        let oldest = self.runs.deliveries.get(job).and_then(|all| all.iter().rev().nth(RATE_MAX - 1));
        let wait =
            oldest.map_or(Duration::ZERO, |taken| (taken.at + PERIOD).since(self.globals.clock.elapsed));
        if wait.is_zero() {
            return Ok(());
        }
        let message = format!("the webhook of job `{job}` starts at most {RATE_MAX} runs a minute");
        Err(Rejection::new(RejectionKind::Later { secs: wait.as_secs() as u32 + 1 }, message))
    }

    pub(super) fn keep_delivery(&mut self, job: &Name, delivery: &Delivery, run: RunId) {
        let now = self.globals.clock.elapsed;
        let mut all = self.runs.deliveries.remove(job).map(Arc::unwrap_or_clone).unwrap_or_default();
        all.retain(|taken| now < taken.until);
        // Remove these ids from earlier requests, so that each is stored once. Alertmanager resends all alerts of a group in every
        // request.
        let ids = BTreeSet::from_iter(&delivery.ids);
        all.iter_mut().for_each(|taken| taken.ids.retain(|id| !ids.contains(id)));
        all.retain(|taken| !taken.ids.is_empty() || now < taken.at + PERIOD);
        all.push(Taken {
            ids: delivery.ids.clone(),
            run,
            at: now,
            until: now + delivery.kept_for.max(PERIOD),
        });
        let mut count: usize = all.iter().map(|taken| taken.ids.len()).sum();
        all.retain(|taken| {
            let stays = count <= KEPT_MAX || now < taken.at + PERIOD;
            count -= if stays { 0 } else { taken.ids.len() };
            stays
        });
        self.runs.deliveries.insert(job.clone(), all);
    }

    pub(crate) fn forget_deliveries(&mut self, job: &Name) {
        self.runs.deliveries.remove(job);
    }
}
