//! Finds out when a trigger would have fired, by replaying stored samples.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_decide::replay;
use rscaler_decide::replay::Stay;
use rscaler_decide::rolled::{Kept, replay_kept};
use rscaler_model::{Conditions, Counter, CounterSource, Kind, Name, SeriesKey, Timestamp, TriggerSource};
use rscaler_series::{Agg, Limits, Query, Selector};
use rscaler_state::State;

use super::computed_past::ComputedPast;
use super::expression_past;
use super::tested::Tested;
use crate::blocking;
use crate::context::Context;
use crate::limits::fair::FairPermit;
use crate::request::Request;
use crate::routes::endpoint::Answer;
use crate::routes::{prometheus, reply, samples};
use rscaler_access::VIEW;
use rscaler_access::caller::Caller;
use rscaler_types::Problem;
use rscaler_types::ResourceRef;
use rscaler_types::{Span, TestFiring, TestTrigger, TriggerTest};

const DAY: Duration = Duration::from_secs(24 * 3600);
const SINCE_MAX: Duration = Duration::from_secs(366 * 24 * 3600);
/// Maximum number of samples that one test keeps in memory.
const SAMPLES_MAX: usize = 4_000_000;

pub(crate) async fn test(mut request: Request) -> Answer {
    let name = request.name(0, Kind::Trigger)?;
    request.query()?.finish()?;
    let body: TestTrigger = request.json_or_default().await?;
    let since = body.since.map_or(DAY, |Span(since)| since);
    if since.is_zero() || since > SINCE_MAX {
        return Err(Problem::field("/since", "longer than zero, at most 366d"));
    }
    let Tested { trigger, computed } = Tested::read(&request, &name, body)?;
    let conditions = match &trigger.source {
        TriggerSource::Conditions(conditions) => conditions.clone(),
        TriggerSource::Expression(expression) => {
            return expression_past::test(&request, name, trigger.hold, expression.clone(), since).await;
        }
    };
    let caller = request.caller()?;
    let cluster = ResourceRef::Object(Kind::Cluster, conditions.cluster.clone());
    request.ctx.handle().read(|state| caller.need_for(state, VIEW, &cluster))?;
    let to = request.ctx.now();
    let from = to - since;
    let past = request
        .ctx
        .handle()
        .read(|state| Past::new(state, caller, (&conditions, trigger.hold), computed, from, to));
    // Hold the permit until the end of the test, because the samples stay in memory until then.
    let place = Arc::new(request.ctx.queries().acquire(&request.caller()?.actor).await?);
    let mut stored = past.stored(&request.ctx, &place).await?;
    let coarse_before = past.compute(&request, &conditions.cluster, &place, &mut stored).await?;
    let count = stored.iter().flat_map(|(_, _, kept)| kept).filter(|sample| sample.at() >= from).count();
    let is_rolled_up =
        stored.iter().any(|(_, _, kept)| kept.first().is_some_and(|one| one.at() < past.rolled_up_before()));
    let rolled_up_before = is_rolled_up.then(|| past.rolled_up_before());
    let rolled_up_before =
        rolled_up_before.max(coarse_before.filter(|before| *before > from)).map(Into::into);
    let replayed = blocking::spawn(move || {
        let _place = place;
        replay_kept(&trigger, &stored, &past.stays, past.rolled_up, past.begin, to)
    });
    let mut firings = replayed.await.map_err(|error| Problem::internal(&error))?;
    firings.retain(|firing| firing.recovered_at.is_none_or(|at| at >= from));
    let truncated = firings.len() >= replay::FIRINGS_MAX;
    reply::ok(&TriggerTest {
        trigger: name,
        from: from.into(),
        to: to.into(),
        samples: count as u64,
        rolled_up_before,
        firings: firings.into_iter().map(show_firing).collect(),
        truncated,
    })
}

fn show_firing(firing: replay::WouldHaveFired) -> TestFiring {
    TestFiring {
        at: firing.at.into(),
        node: firing.node,
        recovered: firing.recovered_at.map(Into::into),
        evidence: firing.evidence.iter().map(Into::into).collect(),
    }
}

/// The samples and nodes that the trigger would have watched.
struct Past {
    /// The time at which the replay begins. It is earlier than the requested range, because a condition may have held, or samples may have
    /// been missing, since before the range.
    begin: Timestamp,
    to: Timestamp,
    /// The nodes that the cluster had in that time.
    stays: Vec<Stay>,
    /// The name under which the series of the whole cluster are stored.
    own_place: String,
    /// The query counters whose samples are computed.
    computed: BTreeMap<Name, Arc<Counter>>,
    /// The interval of each other counter.
    counters: BTreeMap<Name, Duration>,
    /// For each kind of rollup, the oldest first: the time up to which only these exist, and the length of their
    /// interval.
    rolled_up: [(i64, i64); 2],
}

impl Past {
    fn new(
        state: &State,
        caller: &Caller,
        (conditions, hold): (&Conditions, Duration),
        computed: BTreeMap<Name, Arc<Counter>>,
        from: Timestamp,
        to: Timestamp,
    ) -> Past {
        let counters = conditions.when.iter().filter_map(|condition| {
            Some((condition.counter.clone(), state.counter(&condition.counter)?.interval))
        });
        let counters: BTreeMap<_, _> = counters.filter(|(name, _)| !computed.contains_key(name)).collect();
        let intervals = counters.values().copied().chain(computed.values().map(|counter| counter.interval));
        let silence = if let rscaler_model::NoData::FireAfter(after) = conditions.no_data {
            after
        } else {
            Duration::ZERO
        };
        let before = hold.max(silence) + intervals.max().unwrap_or_default() * 3;
        let begin = from - before;
        let former = state.former_nodes_of(&conditions.cluster, begin);
        let former = former.filter(|former| caller.has_for_former(state, VIEW, former)).map(|former| {
            let place = former.place();
            // For a former host it is no longer known which counters should have been read, so use those that have stored series.
            let lacks = |counter: &&Name| state.series().of_counter_on(counter.as_str(), &place).is_empty();
            let unmeasured = counters.keys().filter(lacks).cloned().collect();
            Stay {
                node: former.name.clone(),
                place,
                joined: former.joined,
                left: Some(former.left),
                unmeasured,
            }
        });
        let present = state.nodes_of(&conditions.cluster).map(|node| Stay {
            node: node.clone(),
            place: node.to_string(),
            joined: state.joined(node).unwrap_or(begin),
            left: None,
            unmeasured: counters
                .keys()
                .filter(|counter| !state.is_measured(node, counter))
                .cloned()
                .collect(),
        });
        let stays = former.chain(present).collect();
        let own_place = rscaler_model::cluster_place(conditions.cluster.as_str());
        Past { begin, to, stays, own_place, computed, counters, rolled_up: state.series().rolled_up() }
    }

    fn rolled_up_before(&self) -> Timestamp {
        Timestamp(self.rolled_up[1].0)
    }

    /// Adds what the query counters would have stored. Returns the time before which that is only an estimate.
    async fn compute(
        &self,
        request: &Request,
        cluster: &Name,
        place: &Arc<FairPermit>,
        all: &mut Vec<(SeriesKey, Duration, Vec<Kept>)>,
    ) -> Result<Option<Timestamp>, Problem> {
        let mut coarse_before = None;
        let deadline = Instant::now() + prometheus::TIMEOUT_MAX;
        for (name, counter) in &self.computed {
            let CounterSource::Query(query) = &counter.source else { continue };
            let past = ComputedPast {
                name: name.clone(),
                counter: Arc::clone(counter),
                query: query.clone(),
                cluster: cluster.clone(),
                stays: self.stays.clone(),
                begin: self.begin,
                to: self.to,
            };
            let room = SAMPLES_MAX.saturating_sub(all.iter().map(|(.., kept)| kept.len()).sum());
            let (querier, _cancel) = prometheus::querier_for(request, deadline)?;
            let handle = request.ctx.handle().clone();
            let place = Arc::clone(place);
            let series = blocking::spawn(move || (past.series(&handle, querier, room), place).0);
            let computed = series.await.map_err(|error| Problem::internal(&error))??;
            all.extend(computed.series);
            coarse_before = coarse_before.max(computed.coarse_before);
        }
        Ok(coarse_before)
    }

    /// Reads the stored samples of all counters on these nodes. Each series comes with the interval of its counter.
    async fn stored(
        &self,
        ctx: &Context,
        place: &Arc<FairPermit>,
    ) -> Result<Vec<(SeriesKey, Duration, Vec<Kept>)>, Problem> {
        let nodes: Vec<String> =
            self.stays.iter().map(|stay| stay.place.clone()).chain([self.own_place.clone()]).collect();
        let mut stored = Vec::new();
        let mut count = 0;
        for (counter, interval) in &self.counters {
            let limits = Limits { series: 10_000, points: SAMPLES_MAX - count, samples: 100_000_000 };
            let query = self.query(counter, &nodes, Agg::Min, Timestamp(self.to.0.saturating_add(1)));
            let least = samples::run(ctx, place, query, limits).await?;
            let greatest = if self.begin < self.rolled_up_before() {
                let query = self.query(counter, &nodes, Agg::Max, self.rolled_up_before());
                samples::run(ctx, place, query, limits).await?.rows
            } else {
                Vec::new()
            };
            let greatest: BTreeMap<_, _> = greatest.into_iter().map(|row| (row.key, row.points)).collect();
            for row in least.rows {
                count += row.points.len();
                let greatest = greatest.get(&row.key).map(Vec::as_slice).unwrap_or_default();
                let kept = Kept::pair(&row.points, greatest);
                let Some(key) = row.key else { continue };
                stored.push((SeriesKey::clone(&key), *interval, kept));
            }
        }
        Ok(stored)
    }

    fn query(&self, counter: &Name, nodes: &[String], agg: Agg, to: Timestamp) -> Query {
        Query {
            selector: Selector {
                counter: counter.to_string(),
                nodes: Some(nodes.to_vec()),
                jvm: None,
                instance: None,
            },
            from: self.begin.0,
            to: to.0,
            step: None,
            agg,
            across: None,
        }
    }
}
