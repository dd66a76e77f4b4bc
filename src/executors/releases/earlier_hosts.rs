//! Watches the hosts that a rollout has finished, because a version may die some time after it has passed its checks.

use std::collections::BTreeSet;
use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_model::{ActionKind, HostState, Name, Run, Task, Timestamp};
use rscaler_querier::host_checks::health;
use rscaler_state::{State, was_absent};
use tokio::time::sleep;

/// So many hosts are read at once. For the others, the usual interval applies.
const READ_MAX: usize = 8;
/// A host counts as failing after so many readings, one for each [`PAUSE`].
const READINGS: u32 = 5;
const PAUSE: Duration = Duration::from_secs(1);

/// The hosts that have passed the checks of a run in earlier batches.
pub(super) struct EarlierHosts {
    cluster: Name,
    /// In the order of their batches.
    hosts: Vec<Name>,
    /// When the last of them was changed.
    changed: Timestamp,
    /// How many of them may fail within the job's `max_failures`.
    tolerated: usize,
    /// Whether the task is the one of its batch that has them read.
    reads: bool,
}

/// Whether a run checks the hosts that it changes.
pub(super) fn has_checks(state: &State, run: &Run) -> bool {
    run.steps
        .iter()
        .filter_map(|step| state.plan(&step.plan))
        .any(|action| matches!(action.kind, ActionKind::Check(_)))
}

impl EarlierHosts {
    /// Returns `None` if there are none, or if the cluster has no health check.
    pub(super) fn of(state: &State, task: &Task) -> Option<EarlierHosts> {
        let run = state.run(task.run).filter(|run| has_checks(state, run))?;
        let rollout = run.rollout.as_ref()?;
        let cluster = run.scope.cluster.clone().filter(|cluster| state.acts_on_health(cluster))?;
        let mut done = Vec::from_iter(rollout.hosts.iter().filter(|(host, progress)| {
            progress.state == HostState::Done
                && state.cordon(host).is_none()
                && !was_absent(state, run.id, host)
        }));
        done.sort_by_key(|(_, progress)| progress.batch);
        Some(EarlierHosts {
            cluster,
            changed: done.iter().filter_map(|(_, progress)| progress.changed).max()?,
            hosts: done.into_iter().map(|(host, _)| host.clone()).collect(),
            tolerated: rollout
                .pace
                .max_failures
                .of(rollout.total as usize)
                .saturating_sub(rollout.failures as usize),
            reads: task.node.is_none() || task.node.as_ref() == rollout.batch.first(),
        })
    }

    /// Has the health check read on the hosts that have had the version for longest.
    pub(super) async fn request_readings(&self, handle: &Handle) {
        self.read(handle, self.hosts.iter()).await;
    }

    async fn read(&self, handle: &Handle, hosts: impl Iterator<Item = &Name>) {
        if self.reads {
            let hosts = Vec::from_iter(hosts.take(READ_MAX).cloned());
            health::request_readings(handle, &hosts, handle.read(|state| state.clock().wall)).await;
        }
    }

    /// Describes the failure if more of them keep failing the health check than the job tolerates.
    pub(super) async fn failure(&self, handle: &Handle) -> Option<String> {
        let mut failing = BTreeSet::from_iter(self.hosts.iter().cloned());
        for reading in 0..READINGS {
            if reading > 0 {
                let hosts = Vec::from_iter(failing.iter());
                self.read(handle, hosts.into_iter()).await;
                sleep(PAUSE).await;
            }
            let (own, cluster, since) = (handle.clone(), self.cluster.clone(), self.changed);
            let now = handle.read(|state| state.clock().wall) + PAUSE;
            let found =
                tokio::task::spawn_blocking(move || health::failing_hosts(&own, &cluster, since, now))
                    .await
                    .ok()?;
            failing.retain(|host| found.contains(host));
            if failing.len() <= self.tolerated {
                return None;
            }
        }
        Some(format!(
            "`{}` has got this version in an earlier batch, and now fails the health check",
            failing.first()?
        ))
    }
}
