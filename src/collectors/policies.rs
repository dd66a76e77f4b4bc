//! Evaluates the expressions of clusters and their scaling policies. Each peer computes from the sessions which policies it evaluates.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_model::{Actor, Kind, Name, Timestamp};
use rscaler_querier::Querier;
use rscaler_querier::host_checks::health;
use rscaler_state::{Absence, Expressions, State};
use tokio::task::{AbortHandle, JoinError, JoinSet};
use tracing::{debug, error, instrument};

use super::clusters::SUBMIT_TIMEOUT;
use super::evaluation::{Pass, QueryPermits, ScheduledWork, responsible_peer};

/// How often the loop checks which policies are due.
const PERIOD: Duration = Duration::from_millis(500);
/// How often the health check is evaluated while a job waits for a host to pass it.
const WHILE_AWAITED: Duration = Duration::from_secs(1);
/// The longest that the expressions of one policy may take together.
const TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct Policies {
    handle: Handle,
    query_permits: Arc<QueryPermits>,
    /// The expressions of the clusters that this peer evaluates. Each pass reads them from the state again, and consumes them.
    planned: BTreeMap<Name, Expressions>,
    last: BTreeMap<Name, LastEvaluation>,
}

struct LastEvaluation {
    version: (u64, u64),
    at: Timestamp,
    task: AbortHandle,
}

impl LastEvaluation {
    fn is_next_due(&self, expressions: &Expressions, now: Timestamp) -> bool {
        // Half a period is added, so that the pass that is closest to the end of the interval starts the evaluation.
        let has_interval_passed = now.since(self.at) + PERIOD / 2 >= expressions.interval;
        self.task.is_finished() && (self.version != expressions.version || has_interval_passed)
    }
}

impl Policies {
    pub(super) fn new(handle: Handle) -> Policies {
        Policies { handle, query_permits: Arc::default(), planned: BTreeMap::new(), last: BTreeMap::new() }
    }
}

impl ScheduledWork for Policies {
    const START_DELAY: Option<Duration> = Some(PERIOD);
    const REPLAN_EVERY: Duration = Duration::ZERO;

    fn reset_schedule(&mut self) {
        self.last.clear();
    }

    fn replan(&mut self, _now: Timestamp) {
        self.planned = self.handle.read(|state| own_policies(state, &self.handle));
        self.last.retain(|cluster, _| self.planned.contains_key(cluster));
    }

    fn start_due(&mut self, now: Timestamp, tasks: Option<&mut JoinSet<()>>) {
        let planned = std::mem::take(&mut self.planned);
        let Some(tasks) = tasks else { return };
        for (cluster, expressions) in planned {
            if self.last.get(&cluster).is_none_or(|last| last.is_next_due(&expressions, now)) {
                let version = expressions.version;
                let permits = Arc::clone(&self.query_permits);
                let task =
                    tasks.spawn(evaluate(self.handle.clone(), permits, cluster.clone(), expressions, now));
                self.last.insert(cluster, LastEvaluation { version, at: now, task });
            }
        }
    }

    fn pause(&self, _pass: Pass, _until_replan: Duration) -> Duration {
        PERIOD
    }

    fn log_panic(error: &JoinError) {
        error!(%error, "the evaluation of a scaling policy panicked");
    }
}

fn own_policies(state: &State, handle: &Handle) -> BTreeMap<Name, Expressions> {
    let peers: Vec<_> = state.sessions().map(|(peer, _)| peer).collect();
    let own = state.objects_of(Kind::Cluster).filter_map(|(cluster, _)| {
        let mut expressions =
            state.expressions_of(cluster).filter(|expressions| !expressions.texts.is_empty())?;
        if !awaited_hosts(state, cluster).is_empty() {
            expressions.interval = expressions.interval.min(WHILE_AWAITED);
        }
        // Use the policy's name if there is one, because all peers must distribute policies alike, also during an upgrade.
        let name = state.policy_of(cluster).map_or(cluster, |(policy, _)| policy);
        (responsible_peer(&peers, name.as_str()) == Some(handle.local()))
            .then(|| (cluster.clone(), expressions))
    });
    own.collect()
}

/// The hosts that a job has returned to service, and that need a good reading of the health check for that.
fn awaited_hosts(state: &State, cluster: &Name) -> Vec<Name> {
    let mut hosts = Vec::from_iter(state.hosts_in_batches_of(cluster).cloned());
    hosts.retain(|host| {
        state.absences(host).iter().any(|absence| matches!(absence, Absence::Unproven | Absence::Unhealthy))
    });
    hosts
}

/// Evaluates a policy and submits the results. A failure is ignored, because the state notices that the policy's readings are old.
#[instrument(name = "evaluation", level = "error", skip_all, fields(%cluster))]
async fn evaluate(
    handle: Handle,
    query_permits: Arc<QueryPermits>,
    cluster: Name,
    expressions: Expressions,
    at: Timestamp,
) {
    let evaluated = query_permits.run_blocking(Some(&cluster), None, {
        let handle = handle.clone();
        let cluster = cluster.clone();
        move || read_policy(&handle, &cluster, &expressions, at)
    });
    let Ok(command) = evaluated.await else { return };
    let answer = handle.submit_within(SUBMIT_TIMEOUT, None, Actor::Peer(handle.local()), command).await;
    if let Err(error) = answer {
        debug!(%error, "the readings of a scaling policy were not taken");
    }
    let awaited = handle.read(|state| awaited_hosts(state, &cluster));
    health::request_readings(&handle, &awaited, at).await;
}

/// Evaluates the expressions, and returns the command that reports their results. It blocks for at most [`TIMEOUT`].
fn read_policy(handle: &Handle, cluster: &Name, expressions: &Expressions, at: Timestamp) -> Command {
    let texts = expressions.texts.iter().map(|(purpose, text)| (*purpose, text.as_str()));
    let deadline = Instant::now() + TIMEOUT;
    let new_querier = || Querier::new(handle.clone(), deadline, Arc::default(), |_, _| true);
    let mut readings = rscaler_querier::policy::read(handle, cluster, texts, at, new_querier);
    readings.version = expressions.version;
    Command::ReadPolicy(Box::new(readings))
}
