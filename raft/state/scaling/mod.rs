//! Clusters that have a scaling policy. [`rscaler_decide::scale`] decides how many nodes a cluster should have, whenever samples of
//! its counters or a new second come. The leader's planner compares the hosts with that number, and decides which machines are
//! launched, replaced and removed: see [`planning`].

pub(super) mod dependent_rows;
mod frozen;
pub(super) mod gates;
#[cfg(test)]
pub(crate) mod golden;
pub(super) mod healing;
pub(super) mod machine_facts;
pub(super) mod machines;
pub mod ownership;
pub(super) mod places;
pub mod planning;
mod pools;
pub(super) mod profiles;
pub(super) mod readings;
pub(super) mod removals;
pub(super) mod renewal;
pub(super) mod scaling_history;
mod schedules;
mod shrinking;
pub(super) mod situation;
pub(super) mod tables;
pub(crate) mod versioned;
pub(super) mod zones;

#[cfg(test)]
pub(crate) mod application_test;
#[cfg(test)]
mod decisions_test;
#[cfg(test)]
mod scaling_simulation_test;
#[cfg(test)]
pub(crate) mod scaling_test;
#[cfg(test)]
mod zones_test;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use schedules::{edited_bound, is_schedule};
pub(super) use tables::Tables;

use super::{Notice, State};
use crate::history::NewFact;
use crate::releases;
use crate::text::shorten;
use rscaler_command::{Outcome, Rejection, RejectionKind, Reply};
use rscaler_decide::scale;
use rscaler_decide::scale::{Reason, Situation, Verdict};
use rscaler_model::{
    ActionKind, Actor, Cause, Choose, DAY, Elapsed, FactDetail, FactType, Kind, Load, Name, Object,
    OnFailure, Origin, RuleInput, Scaling, ScalingDecision, ScalingFailure, ScalingPolicy, ScalingRule,
    Scope, SeriesId, Spec, Target, Timestamp, cluster_of_place,
};
use rscaler_util::backoff;

/// A cluster with up to this many hosts is evaluated whenever one of its samples arrives. A larger one is evaluated once a second.
const PROMPT_NODES_MAX: usize = 256;
/// The pause before the next launch after a new host has failed. It doubles with each failure.
const FAILURE_PAUSE: Duration = Duration::from_secs(30);
const FAILURE_PAUSE_MAX: Duration = Duration::from_secs(900);
/// A dry run records the same decision again only after this time.
const REPEATED_AFTER: Duration = Duration::from_secs(3600);
/// How far back the leader searches for the most recent occurrence of a new schedule.
const SCHEDULE_PAST: Duration = Duration::from_secs(366 * DAY.as_secs());

impl State {
    /// The scaling policy of a cluster.
    pub fn policy_of(&self, cluster: &Name) -> Option<(&Name, &ScalingPolicy)> {
        let name = self.scaling.policies.get(cluster)?;
        Some((name, self.scaling_policy(name)?))
    }

    /// The scaling state of a cluster that has a policy.
    pub fn scaling(&self, cluster: &Name) -> Option<&Arc<Scaling>> {
        self.scaling.clusters.get(cluster)
    }

    /// What the scaling policy of a cluster would decide now, and what each of its rules has measured.
    pub fn scaling_verdict(&self, cluster: &Name) -> Option<(Verdict, Vec<RuleInput>)> {
        let (_, policy) = self.policy_of(cluster)?;
        let situation =
            self.situation(policy, self.scaling.clusters.get(cluster)?, self.fresh_readings(cluster));
        let (verdict, _) = self.verdict_and_loads(&situation);
        let inputs = verdict.inputs(&situation);
        Some((verdict, inputs))
    }

    fn verdict_and_loads(&self, situation: &Situation<'_>) -> (Verdict, Vec<Option<Load>>) {
        let loads = versioned::loads(self, situation);
        (scale::decide_with(situation, &loads, self.level_in_log()), loads)
    }

    /// Returns the load history of each target rule of a cluster, updated with the readings in `situation`.
    fn loads_in(&self, situation: &Situation<'_>) -> Vec<Option<Load>> {
        scale::observe(
            situation,
            self.scaling.loads.get(&situation.policy.cluster).map_or(&[], |loads| loads),
            self.level_in_log(),
        )
    }

    /// Evaluates the scaling policies that read these samples. Returns whether any run has begun.
    pub(super) fn scale_by_samples(&mut self, accepted: &[(SeriesId, i64, f64)]) -> bool {
        if self.scaling.scaled_by.is_empty() {
            return false;
        }
        let mut clusters = BTreeSet::new();
        for (id, ..) in accepted {
            let Some(key) = self.series.key(*id) else { continue };
            let Some(readers) = self.scaling.scaled_by.get(&*key.counter) else { continue };
            let cluster = match cluster_of_place(&key.node) {
                Some(cluster) => Name::new(cluster).ok(),
                None => Name::new(&key.node).ok().and_then(|node| Some(self.node(&node)?.cluster.clone())),
            };
            let Some(cluster) = cluster else { continue };
            if readers.contains(&cluster)
                && !clusters.contains(&cluster)
                && self.objects.nodes().get(&cluster).is_none_or(|nodes| nodes.len() <= PROMPT_NODES_MAX)
            {
                clusters.insert(cluster);
            }
        }
        let mut begun = false;
        for cluster in &clusters {
            begun |= self.scale(cluster);
        }
        begun
    }

    /// Evaluates all clusters that have a policy or balancers, if a new second has begun since `before`.
    pub(super) fn scale_by_time(&mut self, before: Timestamp) {
        if before.0.div_euclid(1000) == self.globals.clock.wall.0.div_euclid(1000) {
            return;
        }
        self.expire_cordons();
        self.expire_quiet_times();
        self.stop_rollouts_at_alerts();
        let balanced = self
            .objects_of(Kind::Cluster)
            .filter(|(_, cluster)| !cluster.spec.steps().0.is_empty())
            .map(|(name, _)| name);
        for cluster in self.scaling.policies.keys().chain(balanced).cloned().collect::<BTreeSet<_>>() {
            self.scale(&cluster);
        }
        releases::versioned::each_second(self);
    }

    /// Evaluates the scaling policy of a cluster, unless the control plane is paused. Returns whether any run has begun.
    pub(super) fn scale(&mut self, cluster: &Name) -> bool {
        !self.is_plane_paused() && versioned::scale(self, cluster)
    }

    /// Decides how many nodes a cluster should have.
    fn follow_policy(&mut self, cluster: &Name) -> bool {
        let now = self.globals.clock.wall;
        if self.scaling(cluster).and_then(|row| row.hold).is_some_and(|(_, until)| until <= now) {
            schedules::end_hold(self, cluster);
        }
        if self.awaits_inventory(cluster) {
            return false;
        }
        let Some(name) = self.scaling.policies.get(cluster).cloned() else { return false };
        let Some(object) = self.object(Kind::ScalingPolicy, &name).map(Arc::clone) else { return false };
        let Some(policy) = object.spec.get::<ScalingPolicy>() else { return false };
        let Some(before) = self.scaling.clusters.get(cluster).map(Arc::clone) else { return false };
        let situation = self.situation(policy, &before, self.fresh_readings(cluster));
        let (verdict, loads) = self.verdict_and_loads(&situation);
        if loads.iter().any(Option::is_some)
            && self.scaling.loads.get(cluster).is_none_or(|known| **known != loads)
        {
            self.scaling.loads.insert(cluster.clone(), loads);
        }
        // Most evaluations change nothing. The row is large, so it is copied only if it changes.
        if verdict.reason.is_some() || verdict.has_news(&before, situation.now) {
            let mut row = (*before).clone();
            verdict.remember(&mut row, situation.now);
            if let Some(decision) = verdict.decision(&situation) {
                self.decide_on(cluster, &mut row, decision);
            }
            if verdict.reason == Some(Reason::Bounds) {
                // A change that only enforces the bounds starts no cooldown, so it does not delay the next rule.
                (row.grown, row.shrunk) = (before.grown, before.shrunk);
            }
            self.scaling.clusters.insert(cluster.clone(), row);
        }
        self.reach_size(policy)
    }

    /// Does nothing in a dry run. Otherwise it applies the versioned rule that brings a cluster to its desired size, and returns whether
    /// any run has begun.
    fn reach_size(&mut self, policy: &ScalingPolicy) -> bool {
        !policy.dry_run && versioned::meet(self, &policy.cluster, policy)
    }

    /// Records a decision of a person or a schedule.
    fn decide_without_rules(
        &mut self,
        cluster: &Name,
        row: &mut Scaling,
        to: u32,
        reason: String,
        dry_run: bool,
    ) {
        let at = self.globals.clock.wall;
        let from = row.desired;
        self.decide_on(cluster, row, ScalingDecision { at, from, to, reason, inputs: Vec::new(), dry_run });
    }

    /// Records a decision. In a dry run, the desired number stays as it is.
    fn decide_on(&mut self, cluster: &Name, row: &mut Scaling, decision: ScalingDecision) {
        let ScalingDecision { at: now, from, to, ref reason, dry_run, .. } = decision;
        if to == from {
            return;
        }
        let changed = if to > from { &mut row.grown } else { &mut row.shrunk };
        *changed = Some(now);
        if dry_run {
            let is_known = row.decisions.back().is_some_and(|last| {
                last.dry_run && (last.from, last.to) == (from, to) && now.since(last.at) < REPEATED_AFTER
            });
            if is_known {
                return;
            }
        } else {
            row.desired = to;
        }
        let kind = if dry_run { FactType::ClusterWouldScale } else { FactType::ClusterScaled };
        let fact = NewFact::new(kind).with(FactDetail::From(from.into())).with(FactDetail::To(to.into()));
        self.record(Actor::System, fact.cluster(cluster).reason(reason));
        let reason = shorten(reason, Scaling::REASON_BYTES_MAX);
        row.decisions.push_back(ScalingDecision { reason, ..decision });
        while row.decisions.len() > Scaling::DECISIONS_MAX {
            row.decisions.pop_front();
        }
        self.notify(Notice::Scaling(cluster.clone()));
    }

    /// How a policy chooses the node that leaves.
    fn choose_of(&self, policy: &ScalingPolicy) -> Choose {
        let action = policy.remove.as_ref().and_then(|action| self.spec(Kind::Action, action));
        match action {
            Some(Spec::Action(action)) => match &action.kind {
                ActionKind::RemoveNode(remove) => remove.choose.clone(),
                _ => Choose::Oldest,
            },
            _ => Choose::Oldest,
        }
    }

    fn begin_deployment(&mut self, cluster: &Name, action: &Name, reason: &str) -> Result<(), Rejection> {
        let step = self.plan_named(action, &Target::Nowhere, OnFailure::Stop)?;
        if !matches!(step.action().kind, ActionKind::DeployNode(_)) {
            return Err(Rejection::conflict(format!(
                "action `{action}` is not of type deploy-node any more"
            )));
        }
        let cause = Cause::Scaling { cluster: cluster.clone(), reason: reason.to_string() };
        let scope = Scope { cluster: Some(cluster.clone()), node: None };
        self.create_run(cause, scope, vec![step], None).map(|_| ())
    }

    pub(super) fn change_scaling(&mut self, cluster: &Name, change: impl FnOnce(&mut Scaling)) {
        if let Some(row) = self.scaling.clusters.get_mut(cluster) {
            change(row);
            self.notify(Notice::Scaling(cluster.clone()));
        }
    }

    /// Resets the failure count and the launch backoff of a cluster, because a new host has come into service.
    pub(super) fn reset_launch_backoff(&mut self, cluster: &Name) {
        if self.scaling.clusters.get(cluster).is_some_and(|row| row.failures > 0) {
            self.change_scaling(cluster, |row| {
                (row.failures, row.not_before, row.failure) = (0, Elapsed(0), None);
            });
        }
    }

    /// Records that a new host did not come into service, and delays the next launch.
    pub(super) fn node_failed(&mut self, cluster: &Name, failure: ScalingFailure) {
        let now = self.globals.clock.elapsed;
        self.change_scaling(cluster, |row| {
            row.failure = Some(failure);
            // Failures during the current pause do not extend it, so hosts that fail together count as one failure.
            if row.not_before > now {
                return;
            }
            row.failures = row.failures.saturating_add(1);
            row.not_before = now + backoff::pause(row.failures, FAILURE_PAUSE, FAILURE_PAUSE_MAX);
        });
    }

    /// Records an event and a failure, because the run that should add a node could not begin.
    fn put_off(&mut self, cluster: &Name, why: &str) {
        self.record(Actor::System, NewFact::new(FactType::ClusterGrowthFailed).cluster(cluster).reason(why));
        let reason = shorten(why, Scaling::REASON_BYTES_MAX);
        self.node_failed(cluster, ScalingFailure { run: None, reason });
    }

    /// Adjusts the desired size after a person has added or removed a host, so that the policy does not undo the change.
    pub(super) fn record_manual_resize(&mut self, cluster: &Name, by: i32) {
        self.change_scaling(cluster, |row| row.desired = row.desired.saturating_add_signed(by));
    }

    /// Sets the desired size at a person's request. With `hold`, neither rules nor schedules change the size for that time.
    pub(super) fn set_desired(
        &mut self,
        origin: &Origin,
        cluster: &Name,
        nodes: u32,
        hold: Option<Duration>,
    ) -> Outcome {
        let (name, policy) = self.acting_policy(cluster)?;
        let row = self.scaling.clusters.get(cluster).map(|row| (**row).clone()).unwrap_or_default();
        // Clear the launch backoff: the person may have fixed the cause of the failures, and should not have to wait for the next try.
        let mut row = Scaling { low: None, not_before: Elapsed(0), hold: None, ..row };
        let (min, max) = scale::bounds(policy, &row);
        let (min, max) = if hold.is_some() { (min.min(policy.min), max.max(policy.max)) } else { (min, max) };
        if !(min..=max).contains(&nodes) {
            let message = format!("scaling-policy `{name}` allows {min} to {max} hosts");
            return Err(Rejection::new(RejectionKind::Invalid, message));
        }
        row.hold = hold.map(|length| (nodes, self.globals.clock.wall + length));
        row.size_without_hold = versioned::size_without_hold(self, &row);
        let by = format!("{} asked for it", origin.actor.in_words());
        let policy = policy.clone();
        let fact =
            NewFact::new(FactType::ClusterSizeRequested).cluster(cluster).with(FactDetail::To(nodes.into()));
        self.record(origin.clone(), fact.lasting(hold, self.globals.clock.wall));
        self.decide_without_rules(cluster, &mut row, nodes, by, false);
        self.scaling.clusters.insert(cluster.clone(), row);
        self.notify(Notice::Scaling(cluster.clone()));
        self.reach_size(&policy);
        self.dispatch();
        Ok(Reply::Done)
    }

    fn policy_or_reject(&self, cluster: &Name) -> Result<(&Name, &ScalingPolicy), Rejection> {
        if self.object(Kind::Cluster, cluster).is_none() {
            return Err(Rejection::not_found("cluster", cluster));
        }
        self.policy_of(cluster).ok_or_else(|| {
            Rejection::conflict(format!("cluster `{cluster}` has no scaling-policy: create one first"))
        })
    }

    /// Returns the policy of a cluster. Rejects the request if there is none, or if the policy is a dry run.
    pub(super) fn acting_policy(&self, cluster: &Name) -> Result<(&Name, &ScalingPolicy), Rejection> {
        let (name, policy) = self.policy_or_reject(cluster)?;
        if policy.dry_run {
            let message = format!("scaling-policy `{name}` has `dry_run: true`: set it to false first");
            return Err(Rejection::conflict(message));
        }
        Ok((name, policy))
    }

    /// Creates, updates or removes the scaling state of a cluster after its policy was created, edited or deleted.
    pub(super) fn policy_changed(
        &mut self,
        name: &Name,
        before: Option<&Arc<Object>>,
        after: Option<&Arc<Object>>,
    ) {
        let old_object = before;
        let before = before.and_then(|object| object.spec.get::<ScalingPolicy>().cloned());
        let after = after.and_then(|object| object.spec.get::<ScalingPolicy>().cloned());
        self.forget_measured(before.as_ref(), after.as_ref());
        if let Some(before) = &before
            && after.as_ref().is_none_or(|after| after.cluster != before.cluster)
            && self.scaling.clusters.get(&before.cluster).is_some_and(|row| row.policy.as_ref() == Some(name))
        {
            self.scaling.clusters.remove(&before.cluster);
        }
        let Some(after) = after else { return };
        let row = self.scaling.clusters.get(&after.cluster).map(|row| (**row).clone());
        let mut row = row.unwrap_or_else(|| Scaling {
            desired: self.size_of(&after.cluster).staying(),
            ..Scaling::default()
        });
        row.policy = Some(name.clone());
        row.measured_since = old_object.and_then(|old| versioned::measured_since(self, old, &after));
        let level = self.level_in_log();
        let as_seen = |rule: &ScalingRule| rule.as_seen_at(level);
        let old = Vec::from_iter(before.iter().flat_map(|before| &before.rules).map(as_seen));
        let new = Vec::from_iter(after.rules.iter().map(as_seen));
        if old != new {
            // A new schedule counts from a time in the past. The leader then proposes its most recent occurrence, so its bounds apply at
            // once.
            let since = self.globals.clock.wall
                - if self.scales_carefully() { SCHEDULE_PAST } else { Duration::ZERO };
            // If a schedule was removed, all schedules are evaluated again, so that the most recent remaining one sets the bounds.
            let has_lost =
                self.has_rotation() && old.iter().any(|rule| is_schedule(rule) && !new.contains(rule));
            let mut scheduled = Vec::new();
            for rule in &new {
                let position = if has_lost { None } else { old.iter().position(|old| old == rule) };
                let last = position.and_then(|position| *row.scheduled.get(position)?);
                scheduled.push(last.or(Some(since)));
            }
            row.scheduled = scheduled;
            row.holding = Vec::new();
            row.low = None;
        }
        row.min = edited_bound(row.min, &old, &after.rules, |(min, _)| min);
        row.max = edited_bound(row.max, &old, &after.rules, |(_, max)| max);
        self.scaling.clusters.insert(after.cluster.clone(), row);
    }

    /// Forgets what was measured or sent for the old version of a policy.
    fn forget_measured(&mut self, before: Option<&ScalingPolicy>, after: Option<&ScalingPolicy>) {
        let Some(old) = before else { return };
        let cluster = &old.cluster;
        let after = after.filter(|new| new.cluster == old.cluster);
        let has_same_expressions =
            after.is_some_and(|new| new.stored_expressions() == old.stored_expressions());
        if !has_same_expressions {
            self.scaling.readings.remove(cluster);
        }
        if !has_same_expressions || after.is_none_or(|new| new.rules != old.rules) {
            self.scaling.loads.remove(cluster);
        }
        self.service_changed(cluster, old.service(), after.map(ScalingPolicy::service).unwrap_or_default());
    }

    /// Rebuilds the indexes of all policies. Updating a single entry would be wrong during a rename, when the old and the new policy name
    /// the same cluster. There are few policies, so a rebuild is cheap.
    pub(crate) fn index_policies(&mut self) {
        let mut indexed = (BTreeMap::new(), BTreeMap::<Name, BTreeSet<Name>>::new());
        for (name, object) in self.objects_of(Kind::ScalingPolicy) {
            let Some(policy) = object.spec.get::<ScalingPolicy>() else { continue };
            indexed.0.insert(policy.cluster.clone(), name.clone());
            for measure in policy.rules.iter().filter_map(ScalingRule::measure) {
                indexed.1.entry(measure.source.title()).or_default().insert(policy.cluster.clone());
            }
        }
        (self.scaling.policies, self.scaling.scaled_by) = indexed;
    }
}
