//! Finds out what a scaling policy would have done, from stored samples. The times of the simulated evaluations do not depend on the
//! requested range.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_decide::hold;
use rscaler_decide::scale_replay::{Past, Simulation};
use rscaler_model::{
    Aggregate, CounterSource, DAY, Kind, MeasureSource, Name, ScalingDecision, ScalingMeasure, ScalingPolicy,
    ScalingRule, Timestamp, is_share,
};
use rscaler_promql::Value;
use rscaler_series::{Agg, Limits, Query, Selector, VALUE_MAX};
use rscaler_state::{ACTUAL, SCALING_COUNTER, State, recorded_measure, scaling_place};

use crate::blocking;
use crate::limits::fair::FairPermit;
use crate::request::{Request, missing};
use crate::routes::endpoint::Answer;
use crate::routes::prometheus::querier_for;
use crate::routes::{reply, samples};
use rscaler_access::VIEW;
use rscaler_types::cron::{Calendar, Cron};
use rscaler_types::{Forecast, Problem, ScalingTest, Span, TestScaling, TestedSize};

const SINCE_MAX: Duration = Duration::from_secs(366 * DAY.as_secs());
/// How long the expressions of a policy may take altogether.
pub(super) const TIMEOUT: Duration = Duration::from_secs(50);
/// The time between two simulated evaluations of the policy.
const STEP_MS: i64 = 10_000;
/// The length of the time range that is read at once: one day.
const PART_MS: i64 = 8640 * STEP_MS;
/// A replay holds at most this many values of all rules together. This is enough for a year with three rules.
const VALUES_MAX: usize = 10_000_000;
const HOUR_MS: i64 = 3_600_000;
/// How many sizes are returned at most.
const SIZES_MAX: i64 = 360;

/// Values by time.
type Values = BTreeMap<i64, f64>;

/// What is known of a cluster's past.
struct History {
    policy: ScalingPolicy,
    /// The number of hosts that the cluster has now.
    present: u32,
    /// The present hosts and those that the cluster had during the replayed time, as their series name them.
    nodes: Vec<String>,
    decisions: Vec<ScalingDecision>,
    /// Before this time there are only rollups.
    raw_since: Timestamp,
    /// How many nodes were in service. Only recorded while the cluster has a policy.
    sizes: Track,
    /// What each rule has measured.
    rules: Vec<Track>,
}

/// Values in the order of their times.
#[derive(Default)]
struct Track {
    values: Vec<(i64, f64)>,
    /// The time between the samples.
    interval: Duration,
    /// Whether the values for the whole cluster are totals, which a target rule must divide among the hosts.
    has_totals: bool,
}

impl Track {
    /// Returns the value at a time. A sample stays valid until it is too old, as in the real policy. A rollup covers up to an hour.
    fn at(&self, at: i64, raw_since: Timestamp) -> Option<f64> {
        let (taken, value) = self.values[..self.values.partition_point(|(taken, _)| *taken <= at)].last()?;
        let is_rollup = *taken < raw_since.0 && at - taken < HOUR_MS;
        (value.abs() < VALUE_MAX
            && (is_rollup || hold::is_fresh(Timestamp(*taken), Timestamp(at), self.interval)))
        .then_some(*value)
    }
}

impl History {
    fn new(
        state: &State,
        request: &Request,
        policy: &ScalingPolicy,
        from: Timestamp,
    ) -> Result<History, Problem> {
        let caller = request.caller()?;
        let cluster = &policy.cluster;
        let decisions =
            state.scaling(cluster).into_iter().flat_map(|row| &row.decisions).filter(|one| !one.dry_run);
        let former =
            state.former_nodes_of(cluster, from).filter(|former| caller.has_for_former(state, VIEW, former));
        Ok(History {
            policy: policy.clone(),
            present: u32::try_from(state.nodes_of(cluster).count()).unwrap_or(u32::MAX),
            nodes: state
                .nodes_of(cluster)
                .map(Name::to_string)
                .chain(former.map(|former| former.place()))
                .collect(),
            decisions: decisions.cloned().collect(),
            raw_since: state.clock().wall - state.settings().keep_raw,
            sizes: Track { interval: Duration::from_millis(STEP_MS.unsigned_abs()), ..Track::default() },
            rules: policy.rules.iter().map(|rule| empty_track(state, policy, rule)).collect(),
        })
    }

    /// How many nodes the cluster had. If that was not recorded, it is taken from the decisions, or else it is the present number.
    fn nodes_at(&self, at: i64) -> u32 {
        if let Some(recorded) = self.sizes.at(at, self.raw_since) {
            return recorded.round() as u32;
        }
        let before = self.decisions.iter().rfind(|one| one.at.0 <= at).map(|one| one.to);
        before.or(self.decisions.first().map(|one| one.from)).unwrap_or(self.present)
    }

    /// Joins the values of the nodes with those of the whole cluster, which count only where there are no others.
    fn join(&self, rule: usize, mut of_nodes: Values, whole: Values) -> Values {
        for (at, value) in whole {
            let nodes = if self.rules[rule].has_totals { self.nodes_at(at).max(1) } else { 1 };
            of_nodes.entry(at).or_insert(value / f64::from(nodes));
        }
        of_nodes
    }
}

/// The track for the values of a rule, before any value is read.
fn empty_track(state: &State, policy: &ScalingPolicy, rule: &ScalingRule) -> Track {
    let source = rule.measure().map(|measure| &measure.source);
    let counter = source.and_then(|source| state.counter(source.counter()?));
    let (interval, expression) = match (source.and_then(MeasureSource::expression), counter) {
        (Some(expression), _) => {
            (policy.interval().max(Duration::from_millis(STEP_MS.unsigned_abs())), expression)
        }
        (None, Some(counter)) => (
            counter.interval,
            if let CounterSource::Query(query) = &counter.source { &query.query } else { "" },
        ),
        (None, None) => (Duration::ZERO, ""),
    };
    let is_average =
        matches!(rule, ScalingRule::Target { measure, .. } if measure.aggregate == Aggregate::Avg);
    Track { values: Vec::new(), interval, has_totals: is_average && !is_share(expression) }
}

/// Reads the samples of one part of the replayed time range.
struct Reader<'a> {
    request: &'a Request,
    permit: &'a Arc<FairPermit>,
    deadline: Instant,
    from: i64,
    to: i64,
}

impl Reader<'_> {
    async fn series(
        &self,
        counter: &str,
        nodes: Vec<String>,
        instance: Option<String>,
        (across, step): (Agg, i64),
    ) -> Result<Values, Problem> {
        let selector = Selector { counter: counter.to_string(), nodes: Some(nodes), jvm: None, instance };
        let query = Query {
            selector,
            from: self.from,
            to: self.to,
            step: Some(step),
            agg: Agg::Avg,
            across: Some(across),
        };
        let limits = Limits { series: 10_000, points: 250_000, samples: 100_000_000 };
        let rows = samples::run(&self.request.ctx, self.permit, query, limits).await?.rows;
        Ok(rows.into_iter().flat_map(|row| row.points).filter(|(at, _)| *at >= self.from).collect())
    }

    /// Adds up the series of a counter over whole intervals, because they are read at different times. A series that has just missed an
    /// interval still contributes to the sum, as in the real policy.
    async fn sums(
        &self,
        counter: &str,
        places: Vec<String>,
        instance: Option<String>,
        interval: Duration,
    ) -> Result<Values, Problem> {
        let step = (interval.as_millis() as u64).div_ceil(STEP_MS.unsigned_abs()).max(1) as i64 * STEP_MS;
        let mut values = self.series(counter, places.clone(), instance.clone(), (Agg::Avg, step)).await?;
        let counts = self.series(counter, places, instance, (Agg::Count, step)).await?;
        for (at, value) in &mut values {
            *value *= counts.range(at - step..=*at).map(|(_, count)| *count).fold(1.0, f64::max);
        }
        Ok(values)
    }

    async fn recorded(&self, cluster: &Name, instance: String) -> Result<Values, Problem> {
        self.series(SCALING_COUNTER, vec![scaling_place(cluster)], Some(instance), (Agg::Avg, STEP_MS)).await
    }

    async fn counter(
        &self,
        history: &History,
        rule: usize,
        measure: &ScalingMeasure,
    ) -> Result<Values, Problem> {
        let counter = measure.source.counter().map_or("", Name::as_str);
        let instance = || measure.source.instance().map(str::to_string);
        let cluster = &history.policy.cluster;
        let across = match measure.aggregate {
            Aggregate::Min => Agg::Min,
            Aggregate::Max => Agg::Max,
            Aggregate::Count => Agg::Count,
            Aggregate::Avg | Aggregate::Each | Aggregate::Sum => Agg::Avg,
        };
        let read = async |places: Vec<String>| match measure.aggregate {
            Aggregate::Sum => self.sums(counter, places, instance(), history.rules[rule].interval).await,
            _ => self.series(counter, places, instance(), (across, STEP_MS)).await,
        };
        let of_nodes = read(history.nodes.clone()).await?;
        let whole = read(vec![scaling_place(cluster)]).await?;
        Ok(history.join(rule, of_nodes, whole))
    }

    async fn expression(
        &self,
        history: &History,
        rule: usize,
        text: &str,
        aggregate: Aggregate,
    ) -> Result<Values, Problem> {
        let (querier, _cancel) = querier_for(self.request, self.deadline)?;
        let querier = querier.within(&history.policy.cluster);
        let text = text.to_string();
        let permit = Arc::clone(self.permit);
        let step = history.rules[rule].interval.as_millis() as i64;
        let from = self.from + (-self.from).rem_euclid(step);
        let to = self.to - 1;
        let answer = blocking::spawn(move || {
            let _permit = permit;
            rscaler_promql::Query::parse(&text)?.range(&querier, from.min(to), to, step, &querier.options())
        });
        let answer = answer.await.map_err(|error| Problem::internal(&error))?;
        let answer = answer.map_err(|error| {
            Problem::field("/since", format!("rule {} can't be evaluated for this time: {error}", rule + 1))
        })?;
        let Value::Matrix(series) = answer.value else {
            return Ok(Values::new());
        };
        let [of_nodes, whole] = [true, false].map(|is_of_node| {
            let mut all = BTreeMap::<i64, Vec<f64>>::new();
            for (_, samples) in
                series.iter().filter(|(labels, _)| labels.get("node").is_empty() != is_of_node)
            {
                let numbers =
                    samples.times.iter().zip(&samples.values).filter(|(_, value)| value.is_finite());
                numbers.for_each(|(at, value)| all.entry(*at).or_default().push(*value));
            }
            all.into_iter().map(|(at, values)| (at, rscaler_state::fold_values(&values, aggregate))).collect()
        });
        Ok(history.join(rule, of_nodes, whole))
    }
}

pub(crate) async fn test(mut request: Request) -> Answer {
    let name = request.name(0, Kind::ScalingPolicy)?;
    request.query()?.finish()?;
    let body: TestScaling = request.json_or_default().await?;
    let object = request.ctx.handle().read(|state| state.object(Kind::ScalingPolicy, &name).map(Arc::clone));
    let policy = object
        .as_ref()
        .and_then(|object| object.spec.get())
        .ok_or_else(|| missing(Kind::ScalingPolicy, &name))?;
    let tested = replay(&request, name, policy, body.since.map_or(DAY, |Span(since)| since)).await?;
    reply::ok(
        &tested
            .ok_or_else(|| Problem::conflict("there are no samples of the policy's counters in this time"))?,
    )
}

/// Replays a policy on stored samples. Returns `None` if there are no samples.
pub(super) async fn replay(
    request: &Request,
    name: Name,
    policy: &ScalingPolicy,
    since: Duration,
) -> Result<Option<ScalingTest>, Problem> {
    if since.is_zero() || since > SINCE_MAX {
        return Err(Problem::field("/since", "longer than zero, at most 366d"));
    }
    let to = request.ctx.now();
    let start = (to - since).0.div_euclid(STEP_MS) * STEP_MS;
    let mut history = request.ctx.handle().read(|state| History::new(state, request, policy, to - since))?;
    let permit = Arc::new(request.ctx.queries().acquire(&request.caller()?.actor).await?);
    let deadline = Instant::now() + TIMEOUT;
    for from in (start..to.0).step_by(PART_MS as usize) {
        let reader = Reader { request, permit: &permit, deadline, from, to: to.0.min(from + PART_MS) };
        history.sizes.values.extend(reader.recorded(&policy.cluster, ACTUAL.to_string()).await?);
        for (rule, measure) in
            policy.rules.iter().enumerate().filter_map(|(at, rule)| Some((at, rule.measure()?)))
        {
            let mut values = match measure.source.expression() {
                Some(text) => reader.expression(&history, rule, text, measure.aggregate).await?,
                None => reader.counter(&history, rule, measure).await?,
            };
            // Prefer the values that were recorded for the whole cluster, because the samples do not show which hosts were in service.
            let recorded =
                request.ctx.handle().read(|state| recorded_measure(state, &policy.cluster, measure));
            if let Some((instance, since)) = recorded {
                values.extend(reader.recorded(&policy.cluster, instance).await?.split_off(&since.0));
            }
            history.rules[rule].values.extend(values);
        }
        if history.rules.iter().map(|track| track.values.len()).sum::<usize>() > VALUES_MAX {
            return Err(Problem::field(
                "/since",
                "the rules have more than 10 million values in this time: give a shorter one",
            ));
        }
    }
    let tested = blocking::spawn(move || (simulate(name, &history, to), permit).0);
    tested.await.map_err(|error| Problem::internal(&error))
}

fn simulate(name: Name, history: &History, to: Timestamp) -> Option<ScalingTest> {
    let first = history.rules.iter().filter_map(|track| track.values.first()).map(|(at, _)| *at).min()?;
    let last = history.rules.iter().filter_map(|track| track.values.last()).map(|(at, _)| *at).max()?;
    let policy = &history.policy;
    let mut simulation = Simulation::new(policy.clone());
    simulation.set_bounds(&last_schedules(policy, Timestamp(first)));
    let mut schedules: Vec<_> =
        calendars(policy).map(|(rule, calendar)| (rule, next_time(&calendar, first), calendar)).collect();
    // Choose a step that leaves few enough sizes to draw in a graph.
    let each = ((last - first) / STEP_MS / SIZES_MAX + 1) * STEP_MS;
    let mut sizes: Vec<TestedSize> = Vec::new();
    for at in (first..=last).step_by(STEP_MS as usize) {
        let mut due = Vec::new();
        for (rule, next, calendar) in
            schedules.iter_mut().filter(|(_, next, _)| next.is_some_and(|next| next.0 <= at))
        {
            due.push(*rule);
            *next = next_time(calendar, at);
        }
        let readings = history.rules.iter().map(|track| track.at(at, history.raw_since)).collect();
        let past = Past { at: Timestamp(at), nodes: history.nodes_at(at), readings, due };
        let nodes = simulation.step(&past);
        let real_nodes = past.nodes;
        match sizes.last_mut() {
            Some(size) if (at - first) % each != 0 => {
                size.nodes = size.nodes.max(nodes);
                size.real_nodes = size.real_nodes.max(real_nodes);
            }
            _ => sizes.push(TestedSize { at: past.at.into(), nodes, real_nodes }),
        }
    }
    let (replayed, shortage) = simulation.finish();
    let has_target = policy.rules.iter().any(|rule| matches!(rule, ScalingRule::Target { .. }));
    let tested = ScalingTest {
        minutes_above_target: has_target.then(|| minutes(shortage.ms)),
        real_minutes_above_target: has_target.then(|| minutes(shortage.real_ms)),
        policy: name,
        from: Timestamp(first).into(),
        to: to.into(),
        node_hours: hours(replayed.node_ms),
        real_node_hours: hours(replayed.real_node_ms),
        decisions: replayed.decisions.iter().map(Into::into).collect(),
        sizes,
        forecast: Forecast::next_day(&replayed.demand, to),
    };
    Some(tested)
}

fn next_time(calendar: &Calendar, at: i64) -> Option<Timestamp> {
    calendar.after(Timestamp(at)).next()
}

/// Converts ms to hours, with one decimal.
fn hours(ms: i64) -> f64 {
    (ms as f64 / HOUR_MS as f64 * 10.0).round() / 10.0
}

/// Converts ms to minutes, with one decimal.
fn minutes(ms: i64) -> f64 {
    (ms as f64 / 6000.0).round() / 10.0
}

/// The schedules of a policy, with the positions of their rules.
fn calendars(policy: &ScalingPolicy) -> impl Iterator<Item = (usize, Calendar)> {
    policy.rules.iter().enumerate().filter_map(|(position, rule)| {
        let ScalingRule::Schedule { cron, time_zone, .. } = rule else { return None };
        Some((position, Calendar::Cron(Box::new(Cron::new(cron, time_zone).ok()?))))
    })
}

/// Returns the positions of the schedule rules that were due most recently, within the year before `at`.
pub(super) fn last_schedules(policy: &ScalingPolicy, at: Timestamp) -> Vec<usize> {
    let last = calendars(policy)
        .filter_map(|(rule, calendar)| Some((calendar.latest(at - SINCE_MAX, at, 1).pop()?, rule)));
    let last: Vec<_> = last.collect();
    let newest = last.iter().map(|(at, _)| *at).max();
    last.into_iter().filter(|(at, _)| Some(*at) == newest).map(|(_, rule)| rule).collect()
}
