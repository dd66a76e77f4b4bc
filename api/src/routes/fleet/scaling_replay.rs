//! Finds out what a scaling policy would have done, from stored samples.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_decide::scale_replay::Past;
use rscaler_decide::{hold, scale_replay};
use rscaler_model::{Aggregate, Kind, Name, ScalingDecision, ScalingPolicy, ScalingRule, Timestamp};
use rscaler_series::{Agg, Limits, Query, Selector, VALUE_MAX};
use rscaler_state::{ACTUAL, SCALING_COUNTER, State, measure_instance, scaling_place};

use crate::request::{Request, missing};
use crate::routes::endpoint::Answer;
use crate::routes::{reply, samples};
use rscaler_access::VIEW;
use rscaler_access::caller::Caller;
use rscaler_types::Problem;
use rscaler_types::cron::Cron;
use rscaler_types::{Forecast, ScalingTest, Span, TestScaling, TestedSize};

const DAY: Duration = Duration::from_secs(24 * 3600);
const SINCE_MAX: Duration = Duration::from_secs(366 * 24 * 3600);
/// How many times are looked at, at most.
const STEPS_MAX: i64 = 10_000;
/// The least time between two looks.
const STEP_MIN_MS: i64 = 10_000;
const HOUR_MS: i64 = 3_600_000;
/// How many sizes are returned at most.
const SIZES_MAX: usize = 360;

/// The recorded history of a cluster.
struct Setting {
    policy: ScalingPolicy,
    /// The number of its nodes now.
    present: usize,
    /// These, and those that it had in the time of the test, as their series name them.
    nodes: Vec<String>,
    decisions: Vec<ScalingDecision>,
    /// How many nodes were in service, by time. Only recorded while the cluster has a policy.
    sizes: BTreeMap<i64, f64>,
    /// For each rule, the time between the samples of its counter.
    intervals: Vec<Duration>,
}

impl Setting {
    fn new(state: &State, caller: &Caller, name: &Name, from: Timestamp) -> Option<Setting> {
        let policy = state.scaling_policy(name)?.clone();
        let row = state.scaling(&policy.cluster);
        let decisions = row.into_iter().flat_map(|row| &row.decisions).filter(|one| !one.dry_run).cloned();
        let former = state.former_nodes_of(&policy.cluster, from);
        let former =
            former.filter(|former| caller.has_for_former(state, VIEW, former)).map(|former| former.place());
        let interval = |rule: &ScalingRule| Some(state.counter(&rule.measure()?.counter)?.interval);
        Some(Setting {
            present: state.nodes_of(&policy.cluster).count(),
            nodes: state.nodes_of(&policy.cluster).map(Name::to_string).chain(former).collect(),
            decisions: decisions.collect(),
            intervals: policy.rules.iter().map(|rule| interval(rule).unwrap_or_default()).collect(),
            policy,
            sizes: BTreeMap::new(),
        })
    }

    /// How many nodes the cluster had. If that was not recorded, decisions tell it, or else the present number.
    fn nodes_at(&self, at: Timestamp) -> u32 {
        if let Some(recorded) = self.sizes.get(&at.0) {
            return recorded.round() as u32;
        }
        let present = u32::try_from(self.present).unwrap_or(u32::MAX);
        let before = self.decisions.iter().rfind(|one| one.at <= at).map(|one| one.to);
        before.or(self.decisions.first().map(|one| one.from)).unwrap_or(present)
    }
}

pub(crate) async fn test(mut request: Request) -> Answer {
    let name = request.name(0, Kind::ScalingPolicy)?;
    request.query()?.finish()?;
    let body: TestScaling = request.json_or_default().await?;
    let since = body.since.map_or(DAY, |Span(since)| since);
    if since.is_zero() || since > SINCE_MAX {
        return Err(Problem::field("/since", "longer than zero, at most 366d"));
    }
    let (caller, to) = (request.caller()?, request.ctx.now());
    let from = to - since;
    let setting = request.ctx.handle().read(|state| Setting::new(state, caller, &name, from));
    let mut setting = setting.ok_or_else(|| missing(Kind::ScalingPolicy, &name))?;
    let step = (since.as_millis() as i64 / STEPS_MAX).max(STEP_MIN_MS);
    let place = Arc::new(request.ctx.queries().acquire(&request.caller()?.actor).await?);
    let ask = async |counter: &str, nodes: Vec<String>, instance: Option<String>, across: Agg| {
        let selector = Selector { counter: counter.to_string(), nodes: Some(nodes), jvm: None, instance };
        let query =
            Query { selector, from: from.0, to: to.0, step: Some(step), agg: Agg::Avg, across: Some(across) };
        let limits = Limits { series: 10_000, points: 250_000, samples: 100_000_000 };
        let rows = samples::run(&request.ctx, &place, query, limits).await?.rows;
        Ok::<_, Problem>(rows.into_iter().flat_map(|row| row.points).collect::<BTreeMap<i64, f64>>())
    };
    let recorded = async |instance: String| {
        ask(SCALING_COUNTER, vec![scaling_place(&setting.policy.cluster)], Some(instance), Agg::Avg).await
    };
    setting.sizes = recorded(ACTUAL.to_string()).await?;
    let mut measured = Vec::new();
    for rule in &setting.policy.rules {
        let Some(measure) = rule.measure() else {
            measured.push(BTreeMap::new());
            continue;
        };
        let across = match measure.aggregate {
            Aggregate::Min => Agg::Min,
            Aggregate::Max => Agg::Max,
            Aggregate::Count => Agg::Count,
            // The sum is that of all nodes that there were.
            Aggregate::Avg | Aggregate::Each | Aggregate::Sum => Agg::Avg,
        };
        let mut values =
            ask(measure.counter.as_str(), setting.nodes.clone(), measure.instance.clone(), across).await?;
        if measure.aggregate == Aggregate::Sum {
            values.iter_mut().for_each(|(at, value)| *value *= f64::from(setting.nodes_at(Timestamp(*at))));
        }
        let own = vec![scaling_place(&setting.policy.cluster)];
        let across = if measure.aggregate == Aggregate::Sum { Agg::Sum } else { across };
        for (at, value) in ask(measure.counter.as_str(), own, measure.instance.clone(), across).await? {
            values.entry(at).or_insert(value);
        }
        // Samples do not tell which nodes were in service. So what was recorded for the whole cluster is better.
        values.extend(recorded(measure_instance(measure)).await?);
        measured.push(values);
    }
    let times = measured.iter().flat_map(BTreeMap::keys).copied();
    let (Some(first), Some(last)) = (times.clone().min(), times.max()) else {
        return Err(Problem::conflict("there are no samples of the policy's counters in this time"));
    };
    let replayed = tokio::task::spawn_blocking(move || {
        let _place = place;
        let past = past(&setting, &measured, (first, last, step));
        let replayed = scale_replay::replay(&setting.policy, &past);
        (sizes(&past, &replayed.nodes), replayed)
    });
    let (sizes, replayed) = replayed.await.map_err(|error| Problem::internal(&error))?;
    let hours = |ms: i64| (ms as f64 / HOUR_MS as f64 * 10.0).round() / 10.0;
    reply::ok(&ScalingTest {
        policy: name,
        from: Timestamp(first).into(),
        to: to.into(),
        node_hours: hours(replayed.node_ms),
        real_node_hours: hours(replayed.real_node_ms),
        decisions: replayed.decisions.iter().map(Into::into).collect(),
        sizes,
        forecast: Forecast::next_day(&replayed.demand, to),
    })
}

fn past(
    setting: &Setting,
    measured: &[BTreeMap<i64, f64>],
    (first, last, step): (i64, i64, i64),
) -> Vec<Past> {
    let mut due = due(&setting.policy, first, last);
    let steps = (0..).map(|step_number| first + step_number * step).take_while(|at| *at <= last);
    let at = |at: i64| {
        let nodes = setting.nodes_at(Timestamp(at));
        // A sample counts until it is too old, as it does for the policy.
        let reading = |(values, interval): (&BTreeMap<i64, f64>, &Duration)| {
            let (taken, value) = values.range(..=at).next_back()?;
            (value.abs() < VALUE_MAX && hold::is_fresh(Timestamp(*taken), Timestamp(at), *interval))
                .then_some(*value)
        };
        let readings = measured.iter().zip(&setting.intervals).map(reading).collect();
        let later = due.split_off(&(at + 1, 0));
        let now = std::mem::replace(&mut due, later).into_keys().map(|(_, rule)| rule).collect();
        Past { at: Timestamp(at), nodes, readings, due: now }
    };
    steps.map(at).collect()
}

/// The times of all schedules, with the positions of their rules.
fn due(policy: &ScalingPolicy, first: i64, last: i64) -> BTreeMap<(i64, usize), ()> {
    let mut due = BTreeMap::new();
    for (position, rule) in policy.rules.iter().enumerate() {
        let ScalingRule::Schedule { cron, time_zone, .. } = rule else { continue };
        let Ok(cron) = Cron::new(cron, time_zone) else { continue };
        let times = std::iter::successors(cron.next(Timestamp(first)), |at| cron.next(*at));
        let times = times.take_while(|at| at.0 <= last).take(STEPS_MAX as usize);
        due.extend(times.map(|at| ((at.0, position), ())));
    }
    due
}

/// The real sizes beside those of the replay, with few enough points to draw them.
fn sizes(past: &[Past], replayed: &[u32]) -> Vec<TestedSize> {
    let each = past.len().div_ceil(SIZES_MAX).max(1);
    let size = |(past, replayed): (&[Past], &[u32])| {
        Some(TestedSize {
            at: past.first()?.at.into(),
            nodes: *replayed.iter().max()?,
            real_nodes: past.iter().map(|past| past.nodes).max()?,
        })
    };
    past.chunks(each).zip(replayed.chunks(each)).filter_map(size).collect()
}
