//! Evaluates recording rules and the expressions of triggers.
//!
//! ```text
//!  state ---> [group]: in order, for one time ---> [alerts]: what is new ---> the log: `Evaluated`
//!                                            \---> [series]: recorded results, and `ALERTS` ---> the log: samples
//! ```
//!
//! Each peer works out from the sessions which groups are its own. It keeps nothing between two evaluations: the state says what
//! is pending or fires, so another peer can go on at any time.

mod alerts;
mod error;
mod group;
mod series;
pub(crate) mod unmeasured;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use rscaler_handle::Handle;
use rscaler_metrics::Metrics;
use rscaler_model::{Kind, Name, Object, StoredRule, Timestamp};
use rscaler_state::State;
use tokio::task::{AbortHandle, JoinError, JoinSet};
use tracing::error;

use self::group::{Evaluator, Member};
use super::evaluation::{Pass, QueryPermits, ScheduledWork, responsible_peer};
use super::schedule::Cadence;

pub(super) struct Rules {
    evaluator: Arc<Evaluator>,
    own: BTreeMap<String, Scheduled>,
}

struct Scheduled {
    members: Arc<[Arc<Member>]>,
    cadence: Cadence,
    /// When the group is due next. It is `None` if the group is new on this peer or was changed, and is therefore evaluated at once.
    due_ms: Option<i64>,
    last: Option<AbortHandle>,
}

/// A rule as the state has it.
type Found = (Kind, Name, Arc<Object>);

impl Rules {
    pub(super) fn new(handle: Handle, metrics: Arc<Metrics>) -> Rules {
        let evaluator = Arc::new(Evaluator { handle, metrics, query_permits: QueryPermits::default() });
        Rules { evaluator, own: BTreeMap::new() }
    }
}

impl ScheduledWork for Rules {
    fn reset_schedule(&mut self) {
        self.own.values_mut().for_each(|scheduled| scheduled.due_ms = None);
    }

    fn replan(&mut self, _now: Timestamp) {
        let handle = &self.evaluator.handle;
        let (all, peers): (_, Vec<_>) =
            handle.read(|state| (stored_rules(state), state.sessions().map(|(peer, _)| peer).collect()));
        let mut before = std::mem::take(&mut self.own);
        for (key, (interval, rules)) in groups(all) {
            if responsible_peer(&peers, &key) != Some(handle.local()) {
                continue;
            }
            let scheduled = match before.remove(&key) {
                Some(known) if has_same_rules(&known.members, &rules) => known,
                known => {
                    let members = rules.into_iter().filter_map(Member::new).map(Arc::new).collect();
                    Scheduled {
                        members,
                        cadence: Cadence::new(interval, &key),
                        due_ms: None,
                        last: known.and_then(|known| known.last),
                    }
                }
            };
            self.own.insert(key, scheduled);
        }
    }

    fn start_due(&mut self, now: Timestamp, tasks: Option<&mut JoinSet<()>>) {
        let Some(tasks) = tasks else { return };
        let now_ms = now.0;
        for scheduled in
            self.own.values_mut().filter(|scheduled| scheduled.due_ms.is_none_or(|due| due <= now_ms))
        {
            let is_busy = scheduled.last.as_ref().is_some_and(|last| !last.is_finished());
            let tick = match scheduled.due_ms {
                Some(_) => scheduled.cadence.last_due(now_ms),
                None if is_busy => continue,
                None => now_ms,
            };
            scheduled.due_ms = Some(scheduled.cadence.next_due(now_ms));
            if is_busy {
                self.evaluator.metrics.checks_overrun.inc();
                continue;
            }
            let evaluator = Arc::clone(&self.evaluator);
            let members = Arc::clone(&scheduled.members);
            let evaluation = async move { evaluator.evaluate(&members, Timestamp(tick)).await };
            scheduled.last = Some(tasks.spawn(evaluation));
        }
    }

    fn pause(&self, pass: Pass, until_replan: Duration) -> Duration {
        // While this peer may not start work, its groups stay due. Sleeping until the next due time would then be a busy loop.
        if !pass.may_start {
            return until_replan;
        }
        let due_times = self.own.values().filter_map(|scheduled| scheduled.due_ms);
        due_times.map(|due_ms| Timestamp(due_ms).since(pass.now)).fold(until_replan, Duration::min)
    }

    fn log_panic(error: &JoinError) {
        error!(%error, "an evaluation panicked");
    }
}

fn has_same_rules(members: &[Arc<Member>], rules: &[Found]) -> bool {
    members.len() == rules.len()
        && members.iter().zip(rules).all(|(member, (_, _, object))| member.is(object))
}

/// Evaluates the rules whose interval divides `tick`, and commits the results. This is for a simulation, which has its own clock.
pub fn evaluate_rules(handle: Handle, metrics: Arc<Metrics>, tick: Timestamp) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let all = groups(handle.read(stored_rules));
        let evaluator = Evaluator { handle, metrics, query_permits: QueryPermits::default() };
        for (interval, rules) in all.into_values() {
            if tick.0 % interval.as_millis() as i64 == 0 {
                let members: Vec<_> = rules.into_iter().filter_map(Member::new).map(Arc::new).collect();
                evaluator.evaluate(&members, tick).await;
            }
        }
    })
}

fn stored_rules(state: &State) -> Vec<Found> {
    if state.is_plane_isolated() {
        return Vec::new();
    }
    let kinds = [Kind::Counter, Kind::Trigger].into_iter();
    let objects =
        kinds.flat_map(|kind| state.objects_of(kind).map(move |(name, object)| (kind, name, object)));
    let rules = objects.filter(|(_, name, object)| StoredRule::of(name, object).is_some());
    rules.map(|(kind, name, object)| (kind, name.clone(), Arc::clone(object))).collect()
}

/// The rules that are evaluated together, in their order, with their interval. The clusters are part of the key, so that nobody
/// can slow down the rules of others by naming their group.
fn groups(mut all: Vec<Found>) -> BTreeMap<String, (Duration, Vec<Found>)> {
    all.sort_by_key(|(_, name, object)| StoredRule::of(name, object).map(|stored| stored.rule.position));
    let mut groups = BTreeMap::new();
    for found in all {
        let (kind, name, object) = &found;
        let Some(StoredRule { rule, interval, clusters, .. }) = StoredRule::of(name, object) else {
            continue;
        };
        let key = match &rule.group {
            Some(group) => format!("group {interval:?} {clusters:?} {group}"),
            None => format!("{kind} {name}"),
        };
        groups.entry(key).or_insert((interval, Vec::new())).1.push(found);
    }
    groups
}
