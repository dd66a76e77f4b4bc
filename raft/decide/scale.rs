//! How many nodes should a cluster have? Each rule of its policy says how many it wants:
//!
//! - A *target* wants as many as bring the value for each node to the target. It goes by the [`Load`] that is to be expected, not
//!   by the last value. Nodes that are on their way count already, so it never asks for the same node twice.
//!   At once it doubles the cluster at most, or adds `GROWTH_MIN` nodes. A saturated CPU hides how high the load is.
//! - A *step* wants more or fewer nodes than now, once its condition has held for its `for`. After each change the condition
//!   has to hold anew, and while new nodes are on their way or warm up, the step wants nothing.
//! - A *schedule* wants nothing by itself. It sets bounds or the number of nodes when its time comes.
//! - A *forecast* wants as many as the targets wanted at this time of earlier weeks, or only recommends that.
//!
//! The cluster grows if any rule wants more, as soon as `cooldown_out` has passed since it grew last. It shrinks only if no
//! rule objects: all rules that want a number want fewer, no condition for more nodes holds, each measure with conditions for
//! fewer nodes meets one of them, and all have data. This must have
//! been so for `cooldown_in` without a break. Then it shrinks to the most that was wanted in that time, so that a short calm
//! does not remove what the next peak needs. The bounds always hold, without any cooldown.
//!
//! The arithmetic is plain IEEE 754 in a fixed order, which gives the same result on every peer.

use std::time::Duration;

use rscaler_model::{
    Aggregate, HostMeasure, Load, LoadReading, MeasureSource, RuleInput, Scaling, ScalingChange,
    ScalingDecision, ScalingMeasure, ScalingPolicy, ScalingRule, Timestamp, Want, level,
};

/// How much load a target allows its nodes, in multiples of the target.
#[derive(Clone, Copy)]
struct Tolerance {
    /// Above this load, the target wants more nodes.
    grow_above: f64,
    /// When the target wants more nodes, it wants enough to bring the load down to this value.
    grow_to: f64,
    /// The target accepts fewer hosts if their load would be at most this.
    shrink_to: f64,
}

/// The tolerance for a smoothed load, which already includes a margin for noise. It is slightly above 1, so that very little
/// noise does not add a host.
const NARROW: Tolerance = Tolerance { grow_above: 1.02, grow_to: 1.005, shrink_to: 1.005 };
/// The tolerance for a single reading that is not smoothed.
const WIDE: Tolerance = Tolerance { grow_above: 1.12, grow_to: 1.0, shrink_to: 1.05 };
/// A step rule waits this long, in addition to `warm_up`, for the hosts that it has ordered.
const BOOT_MAX: Duration = Duration::from_secs(300);
/// A target may add this many nodes at once, even if that more than doubles the cluster.
const GROWTH_MIN: u32 = 4;
/// At or above this CPU usage, in percent, the CPU is saturated: the real load may be much higher than the reading.
const SATURATED: f64 = 97.0;
/// The load of a saturated CPU is multiplied by this factor. Too many hosts cost only a few minutes of running time, while too
/// few mean waiting for another boot.
const SATURATED_FACTOR: f64 = 2.0;

/// What a decision is based on.
#[derive(Clone, Debug)]
pub struct Situation<'a> {
    /// The policy.
    pub policy: &'a ScalingPolicy,
    /// The stored results of earlier decisions.
    pub row: &'a Scaling,
    /// The replicated wall clock.
    pub now: Timestamp,
    /// How many nodes the readings stand for: those in service, without new ones that are still warming up.
    pub serving: u32,
    /// Whether the readings are unsettled, because new nodes take load and still warm up.
    pub is_changing: bool,
    /// How many hosts may be removed, including ordered hosts whose launch may be cancelled.
    pub removable: u32,
    /// What each rule measures; `None` for a schedule, and if too few nodes have data.
    pub readings: Vec<Option<f64>>,
    /// When the oldest sample behind each reading was taken, as far as that is known.
    pub sampled: Vec<Option<Timestamp>>,
    /// How many nodes are still warming up, but have had their share of the load for so long that the readings show it.
    pub sharing: u32,
}

/// Why the cluster does not change as its rules want.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Held {
    /// The cluster may grow again at this time.
    GrowsAt(Timestamp),
    /// The cluster shrinks at this time, if the rules want the same until then.
    ShrinksAt(Timestamp),
    /// The cluster is at its minimum size.
    Min(u32),
    /// The cluster is at its maximum size.
    Max(u32),
    /// This rule has no data.
    NoData(usize),
    /// New nodes still warm up.
    Changing,
    /// No node may be removed: people have made or protected them.
    Fixed,
}

/// Why the desired number of nodes changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reason {
    /// This rule wants it.
    Rule(usize),
    /// All rules want fewer nodes.
    Calm,
    /// The bounds have changed.
    Bounds,
}

/// The result of one scaling decision.
#[derive(Clone, PartialEq, Debug)]
pub struct Verdict {
    /// How many nodes the cluster should have.
    pub desired: u32,
    /// Why the desired number has changed, if it has.
    pub reason: Option<Reason>,
    /// What holds a change back.
    pub held: Option<Held>,
    /// How many nodes each rule wants.
    pub wants: Vec<Want>,
    /// The new value to store in [`Scaling::holding`].
    pub holding: Vec<Option<Timestamp>>,
    /// The new value to store in [`Scaling::low`].
    pub low: Option<(Timestamp, u32)>,
    /// The most nodes that a target wants, for [`Scaling::demand`].
    pub needed: Option<u32>,
}

/// Returns the minimum and maximum number of nodes. The policy and its last schedule set them, unless a person holds the size.
pub fn bounds(policy: &ScalingPolicy, row: &Scaling) -> (u32, u32) {
    if let Some((nodes, _)) = row.hold {
        return (nodes, nodes);
    }
    let max = row.max.unwrap_or(policy.max);
    (row.min.unwrap_or(policy.min).min(max), max)
}

/// Sets the bounds from the schedules at these positions, which became due at the same time. The bounds of earlier schedules are
/// discarded.
pub fn set_bounds(policy: &ScalingPolicy, row: &mut Scaling, rules: &[usize]) {
    (row.min, row.max) = (None, None);
    for rule in rules {
        if let Some(ScalingRule::Schedule { min, max, .. }) = policy.rules.get(*rule) {
            (row.min, row.max) = (min.or(row.min), max.or(row.max));
        }
    }
}

/// Decides how many nodes a cluster should have, from the last values alone.
pub fn decide(situation: &Situation<'_>) -> Verdict {
    decide_with(situation, &[], level::FEATURE_LEVEL)
}

/// The loads of the targets after the readings of this situation, by the positions of their rules.
pub fn observe(situation: &Situation<'_>, before: &[Option<Load>], level: u16) -> Vec<Option<Load>> {
    (0..situation.policy.rules.len())
        .map(|at| observe_rule(situation, at, before.get(at).copied().flatten(), level))
        .collect()
}

/// The load of the rule at the position `at` after its reading. Without a reading, the load stays `known`.
fn observe_rule(situation: &Situation<'_>, at: usize, known: Option<Load>, level: u16) -> Option<Load> {
    let Situation { policy, now, is_changing, serving, sharing, .. } = *situation;
    let is_saturated = level >= level::ROTATION && is_saturated(situation, at);
    let (nodes, factor) = if is_saturated { (serving + sharing, SATURATED_FACTOR) } else { (serving, 1.0) };
    let Some(value) = load_of(situation, at, nodes.max(1)) else { return known };
    let reading = LoadReading {
        value: value * factor,
        // The reading is partial while nodes warm up, because they take a part of the load and their samples do not count yet.
        is_partial: is_changing,
        is_saturated,
        sampled: situation.sampled.get(at).copied().flatten(),
    };
    Some(known.map_or(Load::new(value, now), |known| known.after(reading, now, policy)))
}

/// Whether a rule measures the CPU of each node, which can't exceed 100 %.
pub(crate) fn has_ceiling(rule: &ScalingRule) -> bool {
    rule.measure().is_some_and(|measure| {
        measure.source == MeasureSource::Host(HostMeasure::Cpu)
            && matches!(measure.aggregate, Aggregate::Avg | Aggregate::Min)
    })
}

fn is_saturated(situation: &Situation<'_>, at: usize) -> bool {
    let Some(rule @ ScalingRule::Target { value: target, .. }) = situation.policy.rules.get(at) else {
        return false;
    };
    let reading = situation.readings.get(at).copied().flatten();
    has_ceiling(rule) && reading.is_some_and(|cpu| cpu >= SATURATED && cpu > *target)
}

/// Decides with the `loads` of [`observe`]. It uses the logic of the feature level `level`, so that older log entries still give
/// the same result.
pub fn decide_with(situation: &Situation<'_>, loads: &[Option<Load>], level: u16) -> Verdict {
    let Situation { policy, row, now, .. } = situation;
    let holding = holding(situation);
    let is_careful = level >= level::SCALING;
    // If no host serves, the reading describes the whole cluster. Count at least one host, so that the load is not multiplied by
    // zero.
    let serving = situation.serving.max(is_careful.into());
    let mut wants = Vec::with_capacity(policy.rules.len());
    for (at, since) in holding.iter().enumerate() {
        wants.push(match load_of(situation, at, serving) {
            // A load of zero, such as an empty queue, wants no hosts. The margin for noise is ignored, because it never decays to
            // zero.
            Some(value) if value == 0.0 && level >= level::ROTATION => Want::Nodes(0),
            Some(value) => Want::Nodes(for_target(situation, value, loads.get(at).copied().flatten())),
            None => want(situation, at, *since),
        });
    }
    if is_careful {
        restrain_steps(situation, &mut wants, level);
    }
    let targets =
        policy.rules.iter().zip(&wants).filter(|(rule, _)| matches!(rule, ScalingRule::Target { .. }));
    let needed = targets.filter_map(|(_, want)| want.nodes()).max();
    let without_data = wants.iter().position(|want| *want == Want::NoData);
    let mut verdict =
        Verdict { desired: row.desired, reason: None, held: None, wants, holding, low: None, needed };
    let (min, max) = bounds(policy, row);
    if row.desired != row.desired.clamp(min, max) {
        verdict.change(row.desired.clamp(min, max), Reason::Bounds);
        return verdict;
    }
    let wanted = verdict.wants.iter().enumerate().filter_map(|(at, want)| Some((want.nodes()?, at)));
    // If several rules want the same number, the first one is given as the reason.
    let Some((most, rule)) = wanted.max_by_key(|(nodes, at)| (*nodes, usize::MAX - at)) else {
        verdict.held = without_data.map(Held::NoData);
        return verdict;
    };
    if most > row.desired {
        let is_limited = is_careful && matches!(policy.rules[rule], ScalingRule::Target { .. });
        let at_once = if is_limited { row.desired.saturating_add(row.desired.max(GROWTH_MIN)) } else { max };
        verdict.grow(most.min(max).min(at_once), rule, max, situation);
    } else if most < row.desired {
        if let Some(at) = without_data {
            verdict.held = Some(Held::NoData(at));
        } else if row.desired == min {
            verdict.held = Some(Held::Min(min));
        } else if situation.removable == 0 {
            verdict.held = Some(Held::Fixed);
        } else {
            let fewest = row.desired.saturating_sub(situation.removable).max(min);
            verdict.shrink(most.max(fewest), *now, situation);
        }
    }
    verdict
}

impl Verdict {
    /// Whether [`Verdict::remember`] would change this row.
    pub fn has_news(&self, row: &Scaling, now: Timestamp) -> bool {
        self.holding != row.holding
            || self.low != row.low
            || self.needed.is_some_and(|nodes| row.demand.is_peak(now, nodes))
    }

    /// Stores the parts of this decision that later decisions need.
    pub fn remember(&self, row: &mut Scaling, now: Timestamp) {
        row.holding.clone_from(&self.holding);
        row.low = self.low;
        if let Some(nodes) = self.needed {
            row.demand.record(now, nodes);
        }
    }

    /// What each rule has measured and wants.
    pub fn inputs(&self, situation: &Situation<'_>) -> Vec<RuleInput> {
        let rules = situation.policy.rules.iter().zip(&situation.readings).zip(&self.wants);
        rules
            .map(|((rule, value), want)| RuleInput { rule: title(rule), value: *value, want: *want })
            .collect()
    }

    /// Returns the record of this decision that is shown to people, if the number of nodes changes.
    pub fn decision(&self, situation: &Situation<'_>) -> Option<ScalingDecision> {
        let mut reason = explain(situation, self.reason?);
        let wanted = self.wants.iter().filter_map(|want| want.nodes()).max();
        if let (Some(Reason::Rule(at)), Some(wanted)) = (self.reason, wanted)
            && load_of(situation, at, situation.serving.max(1))
                .is_some_and(|load| f64::from(wanted) > load.ceil())
        {
            reason += &format!("; the level, trend and noise of the last minutes ask for {wanted} nodes");
        }
        if self.reason == Some(Reason::Calm) && wanted.is_some_and(|wanted| wanted < self.desired) {
            reason += &format!("; it needed up to {} in that time", self.desired);
        }
        Some(ScalingDecision {
            at: situation.now,
            from: situation.row.desired,
            to: self.desired,
            reason,
            inputs: self.inputs(situation),
            dry_run: situation.policy.dry_run,
        })
    }

    fn change(&mut self, desired: u32, reason: Reason) {
        self.desired = desired;
        self.reason = Some(reason);
        self.holding.fill(None);
        self.low = None;
    }

    fn grow(&mut self, to: u32, rule: usize, max: u32, situation: &Situation<'_>) {
        let Situation { policy, row, now, .. } = situation;
        let next = row.grown.map(|grown| grown.min(*now) + policy.cooldown_out);
        if to == row.desired {
            self.held = Some(Held::Max(max));
        } else if let Some(next) = next.filter(|next| next > now) {
            self.held = Some(Held::GrowsAt(next));
        } else {
            self.change(to, Reason::Rule(rule));
        }
    }

    fn shrink(&mut self, to: u32, now: Timestamp, situation: &Situation<'_>) {
        let Situation { policy, row, .. } = situation;
        // If only one rule measures anything, `cooldown_in` counts from when its condition began to hold. With several rules it counts
        // from now, because the others may have objected until now.
        let steps = self.holding.iter().zip(&policy.rules).filter(|(_, rule)| removes(rule));
        let is_alone = policy.rules.iter().filter(|rule| rule.measure().is_some()).count() == 1;
        let since = if is_alone { steps.filter_map(|(since, _)| *since).min().unwrap_or(now) } else { now };
        let changed = row.grown.max(row.shrunk).unwrap_or(Timestamp(i64::MIN));
        let (since, most) = match row.low {
            Some((since, most)) => (since.min(now), most.max(to)),
            None => (since.max(changed).min(now), to),
        };
        if now.since(since) >= policy.cooldown_in && !situation.is_changing {
            self.change(most, Reason::Calm);
        } else {
            self.low = Some((since, most));
            let at = since + policy.cooldown_in;
            self.held = Some(if at > now { Held::ShrinksAt(at) } else { Held::Changing });
        }
    }
}

/// Applies two restrictions to step rules. A step adds no hosts while ordered hosts are still missing, unless those are overdue.
/// A step that removes hosts also keeps other rules from shrinking the cluster until a condition for fewer hosts is met on its
/// own measure: an empty queue does not show that the workers are idle.
fn restrain_steps(situation: &Situation<'_>, wants: &mut [Want], level: u16) {
    let rules = &situation.policy.rules;
    let desired = situation.row.desired;
    let last = situation.row.decisions.back().map(|decision| situation.now.since(decision.at));
    let is_overdue = last.is_some_and(|passed| passed > situation.policy.warm_up + BOOT_MAX);
    let calm =
        rules.iter().zip(&*wants).filter(|(_, want)| want.nodes().is_some_and(|nodes| nodes < desired));
    let calm: Vec<&ScalingRule> = calm.map(|(rule, _)| rule).collect();
    for (rule, want) in rules.iter().zip(wants).filter(|(rule, _)| matches!(rule, ScalingRule::Step { .. })) {
        let objects = removes(rule)
            && *want == Want::Nothing
            && !calm.is_empty()
            && !any_removes_on_measure_of(&calm, rule, level);
        let waits =
            situation.serving < desired && !is_overdue && want.nodes().is_some_and(|nodes| nodes > desired);
        if objects || waits {
            *want = Want::Nodes(desired);
        }
    }
}

/// Whether one of `others` is a step that removes nodes, and has the same measure as `rule`.
fn any_removes_on_measure_of(others: &[&ScalingRule], rule: &ScalingRule, level: u16) -> bool {
    let own = rule.as_seen_at(level);
    others.iter().any(|other| removes(other) && other.as_seen_at(level).measure() == own.measure())
}

fn removes(rule: &ScalingRule) -> bool {
    matches!(
        rule,
        ScalingRule::Step { change: ScalingChange::Remove(_) | ScalingChange::RemovePercent(_), .. }
    )
}

/// Since when the condition of each step holds.
fn holding(situation: &Situation<'_>) -> Vec<Option<Timestamp>> {
    situation.policy.rules.iter().enumerate().map(|(at, rule)| holds_since(situation, at, rule)).collect()
}

/// Returns since when the condition of the step rule at position `at` holds. Returns `None` for other rules, or if it does not hold.
fn holds_since(situation: &Situation<'_>, at: usize, rule: &ScalingRule) -> Option<Timestamp> {
    let Situation { row, now, readings, .. } = situation;
    let ScalingRule::Step { op, threshold, .. } = rule else { return None };
    let value = readings.get(at).copied().flatten()?;
    let before = row.holding.get(at).copied().flatten();
    op.holds(value, *threshold).then(|| before.map_or(*now, |before| before.min(*now)))
}

/// Converts the last reading of the target rule at this position into the number of hosts that would bring it to the target.
/// Returns `None` for other rules, or if there is no reading.
pub(crate) fn load_of(situation: &Situation<'_>, at: usize, serving: u32) -> Option<f64> {
    let ScalingRule::Target { measure, value: target } = situation.policy.rules.get(at)? else { return None };
    let nodes = if measure.aggregate == Aggregate::Sum { 1.0 } else { f64::from(serving) };
    let load = nodes * situation.readings.get(at).copied().flatten()? / target;
    Some(load.clamp(0.0, f64::from(u32::MAX)))
}

fn for_target(situation: &Situation<'_>, value: f64, load: Option<Load>) -> u32 {
    let desired = situation.row.desired;
    let Some(load) = load else { return needed(value, desired, WIDE) };
    let expected = load.expected(situation.policy);
    // A high value that may be a spike adds no host, but the existing hosts that it would need are not removed.
    let kept = if load.may_have_risen() { value.min(f64::from(desired)) } else { 0.0 };
    needed(expected.max(kept), desired, NARROW)
}

/// Returns how many nodes a rule wants. It is not used for a target rule that has data.
fn want(situation: &Situation<'_>, at: usize, holding: Option<Timestamp>) -> Want {
    let Situation { policy, row, now, is_changing, readings, .. } = situation;
    let rule = &policy.rules[at];
    let reading = readings.get(at).copied().flatten();
    let desired = row.desired;
    match (rule, reading) {
        (ScalingRule::Schedule { .. }, _) => Want::Nothing,
        (ScalingRule::Forecast { ahead, act }, _) => {
            let most = row.demand.forecast(*now, *now + *ahead).map(|(_, nodes)| nodes).max();
            most.map_or(Want::Nothing, if *act { Want::Nodes } else { Want::Advice })
        }
        (ScalingRule::Target { .. }, _) | (ScalingRule::Step { .. }, None) => Want::NoData,
        (ScalingRule::Step { hold, change, .. }, Some(_)) => {
            let Some(since) = holding else { return Want::Nothing };
            let is_due = now.since(since) >= *hold && !is_changing;
            match change {
                // While this step asks for more nodes, or is about to, it wants at least the present number, so that the cluster does not
                // shrink.
                ScalingChange::Add(more) => {
                    Want::Nodes(desired.saturating_add(if is_due { *more } else { 0 }))
                }
                ScalingChange::AddPercent(share) => {
                    Want::Nodes(desired.saturating_add(if is_due { part(desired, *share) } else { 0 }))
                }
                _ if !is_due => Want::Nothing,
                ScalingChange::Remove(fewer) => Want::Nodes(desired.saturating_sub(*fewer)),
                ScalingChange::RemovePercent(share) => {
                    Want::Nodes(desired.saturating_sub(part(desired, *share)))
                }
            }
        }
    }
}

/// Returns `percent` percent of `nodes`, rounded up, and at least one.
fn part(nodes: u32, percent: u32) -> u32 {
    let part = (u64::from(nodes) * u64::from(percent)).div_ceil(100);
    u32::try_from(part).unwrap_or(u32::MAX).max(1)
}

/// Returns how many nodes are needed for `load`, where a load of 1 is the target for one node. Returns `desired` if the load is within the
/// tolerance of what that many nodes can take.
fn needed(load: f64, desired: u32, tolerance: Tolerance) -> u32 {
    // The casts saturate at 0 and at `u32::MAX`.
    if load > f64::from(desired) * tolerance.grow_above {
        return (load / tolerance.grow_to).ceil() as u32;
    }
    ((load / tolerance.shrink_to).ceil() as u32).min(desired)
}

/// Describes a rule in a few words.
fn title(rule: &ScalingRule) -> String {
    match rule {
        ScalingRule::Target { measure, value } => format!("{} near {value}", measure_title(measure)),
        ScalingRule::Step { measure, op, threshold, .. } => {
            format!("{} {} {threshold}", measure_title(measure), op.as_str())
        }
        ScalingRule::Schedule { .. } => "schedule".to_string(),
        ScalingRule::Forecast { .. } => "forecast".to_string(),
    }
}

fn measure_title(measure: &ScalingMeasure) -> String {
    format!("{} of {}", measure.aggregate.as_str(), measure.source.title())
}

/// Why the number changes, in words.
fn explain(situation: &Situation<'_>, reason: Reason) -> String {
    let Situation { policy, row, readings, .. } = situation;
    match reason {
        Reason::Rule(at) => explain_rule(situation, at),
        Reason::Calm => {
            let with_reading =
                (0..policy.rules.len()).filter(|at| readings.get(*at).copied().flatten().is_some());
            let explanations: Vec<String> = with_reading.map(|at| explain_rule(situation, at)).collect();
            format!("fewer were enough for {}: {}", seconds(policy.cooldown_in), explanations.join("; "))
        }
        Reason::Bounds => {
            let (min, max) = bounds(policy, row);
            format!("the limits are {min} to {max} nodes")
        }
    }
}

/// How the reading of the rule at the position `at` compares with that rule, in words.
fn explain_rule(situation: &Situation<'_>, at: usize) -> String {
    let Situation { policy, readings, .. } = situation;
    match (policy.rules.get(at), readings.get(at).copied().flatten()) {
        (Some(ScalingRule::Target { measure, value }), Some(reading)) => {
            let of = measure.aggregate.as_str();
            format!(
                "{of} of `{}` is {}, and the target for each node is {value}",
                measure.source.title(),
                short(reading)
            )
        }
        (Some(ScalingRule::Step { measure, op, threshold, .. }), Some(reading))
            if !op.holds(reading, *threshold) =>
        {
            let of = measure.aggregate.as_str();
            let op = op.as_str();
            format!(
                "{of} of `{}` is {}, which is not {op} {threshold}",
                measure.source.title(),
                short(reading)
            )
        }
        (Some(ScalingRule::Step { measure, op, threshold, hold, .. }), Some(reading)) => {
            let of = measure.aggregate.as_str();
            let op = op.as_str();
            let long = if hold.is_zero() { String::new() } else { format!(" for {}", seconds(*hold)) };
            format!(
                "{of} of `{}` is {}, which is {op} {threshold}{long}",
                measure.source.title(),
                short(reading)
            )
        }
        (Some(ScalingRule::Forecast { .. }), _) => {
            "more were needed at this time of earlier weeks".to_string()
        }
        _ => "a rule wants it".to_string(),
    }
}

fn short(value: f64) -> String {
    let text = format!("{value:.2}");
    text.trim_end_matches('0').trim_end_matches('.').to_string()
}

fn seconds(duration: Duration) -> String {
    let seconds = duration.as_secs();
    if seconds > 0 && seconds.is_multiple_of(60) {
        format!("{} min", seconds / 60)
    } else {
        format!("{seconds} s")
    }
}

#[cfg(test)]
#[path = "scale_test.rs"]
mod tests;
