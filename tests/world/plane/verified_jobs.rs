//! The manual's release job, and its `verify` with the real evaluation.

use std::sync::Arc;

use rscaler_command::{Change, EndingResult};
use rscaler_model::{Action, ActionKind, Job, Spec, Step, Target, Task, Timestamp, VerifyAction, When};
use rscaler_querier::host_checks;
use rscaler_querier::verification::{Status, Verification};
use rscaler_state::testing::{job, put, secs, step};

use super::{INTERVAL, wall};
use crate::Seconds;
use crate::releases::{Undo, VerifiedJob, VersionSource};
use crate::world::World;

const TIMEOUT: Seconds = 90;

/// Makes the jobs `release` and `hotfix` from a plain release job.
pub(super) fn documents(plain: &Spec, VerifiedJob { undo, source, .. }: VerifiedJob) -> Vec<Change> {
    let hotfix = plain.get::<Job>().unwrap().clone();
    let mut release = Job { rolls_back: undo == Undo::Previous, ..hotfix.clone() };
    let verify = Action::of(ActionKind::Verify(VerifyAction {
        expression: "rate(errors_total[1m]) < 0.1".to_string(),
        hold: secs(INTERVAL.into()),
        is_strict: true,
        requests: Some("increase(requests_total[5m]) >= 20".to_string()),
        names_measures: false,
        takes_numbers: false,
    }));
    let mut verify = Step { inline: Some(Arc::new(verify)), ..step("unused", Target::Cluster, |_| ()) };
    verify.options.timeout = Some(secs(TIMEOUT.into()));
    release.steps.push(verify);
    if source == VersionSource::LookUp {
        release.steps.insert(
            0,
            step("look-up", Target::Cluster, |options| options.result = Some("version".to_string())),
        );
    }
    if undo == Undo::Script {
        let mut script = step("switch-back", Target::Cluster, |_| ());
        (script.options.when, script.options.repairs) = (When::Failed, true);
        release.steps.push(script);
    }
    vec![put("release", job(|job| *job = release)), put("hotfix", job(|job| *job = hotfix))]
}

impl World {
    /// Waits for the health check of a changed host, as the real executor does. `None` while the task goes on.
    pub(super) fn check_changed_host(&mut self, task: &Task, since: Timestamp) -> Option<EndingResult> {
        let host = task.node.as_ref().unwrap();
        let now = wall(self.site.now);
        let (is_excused, timeout) = self.plane.read(|state| {
            (
                host_checks::health::is_excused(state, task.run, host),
                state.action_of(task.id).unwrap().timeout,
            )
        });
        let reading = host_checks::health::evaluate(&self.plane.handle, host, since, now);
        let Some(error) = reading.and_then(|reading| reading.error).filter(|_| !is_excused) else {
            return Some(EndingResult::Succeeded);
        };
        if now.since(since) < timeout {
            return None;
        }
        self.add_to_story(format!("the check fails on {host}: {error}"));
        Some(EndingResult::Failed)
    }

    /// `None` while the task goes on.
    pub(super) fn verify(&mut self, task: &Task, verification: &mut Verification) -> Option<EndingResult> {
        let now = wall(self.site.now);
        let status = verification.advance(&self.plane.handle, now);
        let is_late = now.since(task.created) >= secs(TIMEOUT.into());
        if !is_late && !matches!(status, Status::Passed | Status::Failed(_)) {
            return None;
        }
        self.add_to_story(format!("`verify` ends on {}: {status:?}", task.node.as_ref().unwrap()));
        Some(if status == Status::Passed { EndingResult::Succeeded } else { EndingResult::Failed })
    }
}
