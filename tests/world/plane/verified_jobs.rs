//! The manual's release job, and its `verify` with the real evaluation.

use std::sync::Arc;

use rscaler_command::{Change, EndingResult};
use rscaler_model::{Action, ActionKind, Job, Overlap, Spec, Step, Target, Task, VerifyAction, When};
use rscaler_querier::verification::{Status, Verification};
use rscaler_state::testing::{job, put, secs, step};

use super::{INTERVAL, wall};
use crate::Seconds;
use crate::releases::{Undo, VerifiedJob, VersionSource};
use crate::world::World;

const TIMEOUT: Seconds = 90;

/// Makes the jobs `release` and `hotfix` from a plain release job.
pub(super) fn documents(plain: &Spec, VerifiedJob { undo, source, .. }: VerifiedJob) -> Vec<Change> {
    let hotfix =
        Job { overlap: Overlap::Queue, queues_by_cluster: true, ..plain.get::<Job>().unwrap().clone() };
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
