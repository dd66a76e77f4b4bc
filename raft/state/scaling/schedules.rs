//! The schedules of a policy set its bounds, and may set its size. A person may override them with a fixed size for a limited time.

use std::sync::Arc;

use crate::history::NewFact;
use crate::{Notice, State};
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_decide::scale;
use rscaler_model::{Actor, FactType, Kind, Name, Scaling, ScalingPolicy, ScalingRule, Timestamp};

impl State {
    /// Applies an occurrence of a schedule that is due. It is refused if the policy has changed since the leader computed the occurrence.
    pub(crate) fn apply_schedule(
        &mut self,
        cluster: &Name,
        version: u64,
        rule: u8,
        at: Timestamp,
    ) -> Outcome {
        let (name, _) = self.policy_or_reject(cluster)?;
        let object = self.object(Kind::ScalingPolicy, name).map(Arc::clone);
        let object = object.filter(|object| object.meta.version == version);
        let Some(object) = object else { return Err(Rejection::stale("the policy has changed")) };
        let Some(policy) = object.spec.get::<ScalingPolicy>() else { return Ok(Reply::Done) };
        let Some(ScalingRule::Schedule { cron, min, max, desired, .. }) = policy.rules.get(usize::from(rule))
        else {
            return Err(Rejection::stale("the policy has no such schedule"));
        };
        let Some(mut row) = self.scaling.clusters.get(cluster).map(|row| (**row).clone()) else {
            return Ok(Reply::Done);
        };
        row.scheduled.resize(policy.rules.len(), None);
        let last = &mut row.scheduled[usize::from(rule)];
        if last.is_some_and(|last| last >= at) {
            return Ok(Reply::Done);
        }
        *last = Some(at);
        let mut min = *min;
        let mut max = *max;
        let mut desired = *desired;
        if self.scales_carefully() {
            // Missed occurrences are applied newest first. Skip the values that a newer one has set, so that an older value never applies,
            // even for a moment.
            for (other, _) in policy.rules.iter().zip(&row.scheduled).filter(|(_, last)| **last > Some(at)) {
                let ScalingRule::Schedule { min: low, max: high, desired: size, .. } = other else {
                    continue;
                };
                if low.is_some() {
                    min = None;
                }
                if high.is_some() {
                    max = None;
                }
                if size.is_some() {
                    desired = None;
                }
            }
            // Ignore the size of an occurrence from before the last edit of the policy. Bounds apply until the next schedule, but a size
            // applies only at its own time.
            if at < object.meta.updated {
                desired = None;
            }
        }
        if self.has_rotation() {
            let newest = row
                .scheduled
                .iter()
                .zip(&policy.rules)
                .filter(|(_, rule)| is_schedule(rule))
                .map(|(last, _)| *last)
                .max();
            if newest == Some(Some(at)) {
                let together: Vec<usize> =
                    (0..row.scheduled.len()).filter(|rule| row.scheduled[*rule] == Some(at)).collect();
                scale::set_bounds(policy, &mut row, &together);
            }
        } else {
            (row.min, row.max) = (min.or(row.min), max.or(row.max));
        }
        let bounds = scale::bounds(policy, &row);
        if let Some(desired) = desired {
            if let Some(size) = &mut row.size_without_hold {
                *size = desired;
            }
            let reason = format!("the schedule `{cron}` wants {desired}");
            self.decide_without_rules(
                cluster,
                &mut row,
                desired.clamp(bounds.0, bounds.1),
                reason,
                policy.dry_run,
            );
        }
        self.scaling.clusters.insert(cluster.clone(), row);
        self.notify(Notice::Scaling(cluster.clone()));
        self.scale(cluster);
        self.dispatch();
        Ok(Reply::Done)
    }
}

/// Returns the size that the cluster has without a hold. It is called before a person's size replaces `row.desired`. A second hold keeps
/// the size from before the first hold.
pub(super) fn size_without_hold(_: &State, row: &Scaling) -> Option<u32> {
    row.hold?;
    row.size_without_hold.or(Some(row.desired))
}

/// Ends a hold. The cluster returns to its earlier size if the policy has only schedules. If its other rules have no data, it does so only
/// if that adds hosts. Otherwise the rules decide.
pub(super) fn end_hold(state: &mut State, cluster: &Name) {
    let mut earlier = None;
    state.change_scaling(cluster, |row| {
        row.hold = None;
        earlier = row.size_without_hold.take();
    });
    state.record(Actor::System, NewFact::new(FactType::ClusterSizeExpired).cluster(cluster));
    let Some(earlier) = earlier else { return };
    let Ok((_, policy)) = state.acting_policy(cluster) else { return };
    let Some(mut row) = state.scaling(cluster).map(|row| Scaling::clone(row)) else { return };
    let (min, max) = scale::bounds(policy, &row);
    let size = earlier.clamp(min, max);
    let has_data =
        state.situation(policy, &row, state.fresh_readings(cluster)).readings.iter().any(Option::is_some);
    if policy.rules.iter().all(is_schedule) || !has_data && size > row.desired {
        state.decide_without_rules(cluster, &mut row, size, "the held size has expired".to_string(), false);
        state.scaling.clusters.insert(cluster.clone(), row);
    }
}

/// Returns the new value of a bound that a schedule has set, after the rules were edited. The bound stays if any schedule still has that
/// value. Otherwise it takes the value of the schedule with the same times. `pick` selects `min` or `max` from a schedule.
pub(super) fn edited_bound(
    set: Option<u32>,
    old: &[ScalingRule],
    new: &[ScalingRule],
    pick: impl Fn((Option<u32>, Option<u32>)) -> Option<u32>,
) -> Option<u32> {
    let bound = |rule: &ScalingRule| match rule {
        ScalingRule::Schedule { cron, time_zone, min, max, .. } => {
            Some(((cron.clone(), time_zone.clone()), pick((*min, *max))?))
        }
        _ => None,
    };
    let new = || new.iter().filter_map(bound);
    if new().any(|(_, bound)| Some(bound) == set) {
        return set;
    }
    let setters: Vec<_> = old.iter().filter_map(bound).filter(|(_, bound)| Some(*bound) == set).collect();
    // If several schedules could have set the bound, use the greatest value, so that no host is removed by mistake.
    new().filter(|(times, _)| setters.iter().any(|(old, _)| old == times)).map(|(_, bound)| bound).max()
}

pub(super) fn is_schedule(rule: &ScalingRule) -> bool {
    matches!(rule, ScalingRule::Schedule { .. })
}
