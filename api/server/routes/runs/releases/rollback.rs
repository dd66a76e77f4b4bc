//! Reads the request for a rollback, and warns if it may go back too far or not far enough.

use std::sync::Arc;

use rscaler_access::jobs::may_choose;
use rscaler_model::{Arguments, Name, ReleaseSource, SourceKind};
use rscaler_state::releases::{self, HistoryEntry, ReleaseStatus};
use rscaler_state::{State, release_reuse};
use rscaler_types::{Problem, RollbackRequest};

use super::{ReleaseStart, current_cluster, history_for, numbered};
use crate::request::Request;
use crate::routes::resources::job_review::failing_balancer;
use crate::routes::runs::outcomes::host_list;

pub(super) async fn read(request: &mut Request) -> Result<ReleaseStart, Problem> {
    let cluster = current_cluster(request).await?;
    let body: RollbackRequest = request.json_or_default().await?;
    let caller = request.caller()?;
    request.ctx.handle().read(|state| {
        let history = history_for(state, caller, &cluster, body.job.as_ref(), &cluster)?;
        let number = match body.to {
            Some(number) => number,
            None => release_reuse::previous_release(state, &cluster, body.job.as_ref())?,
        };
        let entry = Arc::clone(numbered(&history, number)?);
        may_choose(caller, state, &entry.release.job, Some(&cluster))?;
        let source = ReleaseSource { cluster: cluster.clone(), number, kind: SourceKind::Rollback };
        let mut start = ReleaseStart::new(entry, source, cluster.clone(), Arguments::new());
        start.start.choices.is_fast = body.fast;
        start.authorized_steps(state, caller)?;
        Ok(start)
    })
}

pub(super) fn warnings(state: &State, cluster: &Name, entry: &HistoryEntry) -> Vec<String> {
    let release = &entry.release;
    let mut warnings = Vec::new();
    for (step, hosts) in release_reuse::guessed_skips(state, cluster, entry) {
        warnings.push(format!(
            "`{step}` is not repeated, so the version on {} will be unconfirmed: give the step `on_rollback: repeat` or `on_rollback: skip`",
            host_list(&hosts)
        ));
    }
    warnings.extend(failing_balancer(state, cluster));
    if let Some(other) =
        state.releases_of(cluster).iter().find(|other| release_reuse::may_overwrite(state, release, other))
    {
        warnings.push(format!(
            "release {} of job `{}` is newer: if both jobs install the same application, this rollback undoes that one, too",
            other.number, other.job
        ));
    }
    // The caller may not know that the job has rolled its failed release back by itself.
    if let Some(newest) =
        releases::history(state, cluster).iter().find(|record| record.release.job == release.job)
        && newest.status != ReleaseStatus::Accepted
        && newest.source.as_ref().is_none_or(|source| source.kind == SourceKind::Promotion)
        && let Some(wanted) = releases::wanted(state, cluster, &release.job)
        && wanted.number != release.number
    {
        warnings.push(format!(
            "this undoes release {}, which the cluster still wants, because release {} was not completed",
            wanted.number, newest.release.number
        ));
    }
    warnings
}
