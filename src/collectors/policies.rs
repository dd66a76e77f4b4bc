//! Evaluates the expressions of clusters and their scaling policies. Each peer computes from the sessions which policies it evaluates.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_lease::Lease;
use rscaler_model::{Actor, Kind, Name, Timestamp};
use rscaler_querier::Querier;
use rscaler_state::{Expressions, State};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::{Span, debug, instrument};

use super::clock::Clock;
use super::clusters::{QueryPermits, SUBMIT_TIMEOUT, responsible_peer};

/// How often it looks for policies that are due.
const PERIOD: Duration = Duration::from_millis(500);
/// The longest that the expressions of one policy may take together.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The last evaluation of a policy.
struct Last {
    version: (u64, u64),
    at: Timestamp,
    task: AbortHandle,
}

pub(super) async fn run(handle: Handle, lease: Lease, stop: CancellationToken) {
    let mut clock = Clock::new(handle.clone());
    let query_permits = Arc::new(QueryPermits::default());
    let mut last = BTreeMap::<Name, Last>::new();
    let mut evaluations = JoinSet::new();
    while stop.run_until_cancelled(sleep(PERIOD)).await.is_some() {
        while evaluations.try_join_next().is_some() {}
        if clock.was_set().is_some() {
            last.clear();
        }
        let now = clock.now();
        let own = handle.read(|state| own_policies(state, &handle));
        last.retain(|name, _| own.contains_key(name));
        for (name, expressions) in own {
            if lease.session().is_none() || !clock.is_shared() {
                continue;
            }
            let Expressions { version, interval, .. } = expressions;
            let is_due = last.get(&name).is_none_or(|last| {
                last.task.is_finished()
                    && (last.version != version || now.since(last.at) + PERIOD / 2 >= interval)
            });
            if is_due {
                let task = evaluations.spawn(evaluate(
                    handle.clone(),
                    Arc::clone(&query_permits),
                    name.clone(),
                    expressions,
                    now,
                ));
                last.insert(name, Last { version, at: now, task });
            }
        }
    }
}

fn own_policies(state: &State, handle: &Handle) -> BTreeMap<Name, Expressions> {
    let peers: Vec<_> = state.sessions().map(|(peer, _)| peer).collect();
    let own = state.objects_of(Kind::Cluster).filter_map(|(cluster, _)| {
        let expressions =
            state.expressions_of(cluster).filter(|expressions| !expressions.texts.is_empty())?;
        // Peers of earlier releases share out policies by their names.
        let name = state.policy_of(cluster).map_or(cluster, |(policy, _)| policy);
        (responsible_peer(&peers, name.as_str()) == Some(handle.local()))
            .then(|| (cluster.clone(), expressions))
    });
    own.collect()
}

/// If this fails, the state notices that its readings are old.
#[instrument(name = "evaluation", level = "error", skip_all, fields(%cluster))]
async fn evaluate(
    handle: Handle,
    query_permits: Arc<QueryPermits>,
    cluster: Name,
    expressions: Expressions,
    at: Timestamp,
) -> Option<()> {
    let turn = query_permits.acquire(Some(&cluster)).await?;
    let reader = handle.clone();
    let span = Span::current();
    let evaluated = tokio::task::spawn_blocking(move || {
        let _entered = span.enter();
        let texts = expressions.texts.iter().map(|(purpose, text)| (*purpose, text.as_str()));
        let deadline = Instant::now() + TIMEOUT;
        let _turn = turn;
        let querier = || Querier::new(reader.clone(), deadline, Arc::default(), |_, _| true);
        let mut readings = rscaler_querier::policy::read(&reader, &cluster, texts, at, querier);
        readings.version = expressions.version;
        Command::ReadPolicy(Box::new(readings))
    });
    let command = evaluated.await.ok()?;
    let answer = handle.submit_within(SUBMIT_TIMEOUT, None, Actor::Peer(handle.local()), command).await;
    answer
        .inspect_err(|error| debug!(%error, "the readings of a scaling policy were not taken"))
        .ok()
        .map(drop)
}
