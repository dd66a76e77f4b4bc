//! Samples, and the results of checks. A check is one attempt to read a counter on a node.

pub(super) mod cluster_readings;
pub(super) mod former_nodes;
mod frozen;
pub(super) mod markers;
mod metadata;
pub(super) mod reachability;
pub(super) mod sample_deletions;
pub(super) mod sample_room;
pub mod servers;
pub(crate) mod ssh_outages;
mod tables;
pub(super) mod versioned;

#[cfg(test)]
mod former_nodes_test;
#[cfg(test)]
mod query_counters_test;

use std::collections::BTreeMap;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;
use std::time::Duration;

pub(super) use tables::Tables;

use super::{Notice, SCALING_COUNTER, State};
use crate::history::NewFact;
use crate::text::shorten;
use rscaler_command::{
    CheckBatch, CheckReport, Collected, Outcome, Rejection, Reply, RowSeries, SampleBatch, SampleRow,
    SampleSource, UNMEASURED,
};
use rscaler_decide::watch::Watch;
use rscaler_labels::is_stale;
use rscaler_model::{
    Actor, CheckOutput, CheckStatus, ClusterSelector, Counter, CounterSource, FactType, FailureKind, Kind,
    Name, Parse, trigger_of_counter,
};
use rscaler_series::{At, Owner, PREFETCHED, QuotaExceeded, SeriesId, SeriesKey, SetAside, labelled};

/// How many bytes are kept of a failure's reason.
const REASON_BYTES_MAX: usize = 512;
/// The longest name of an instance, in bytes.
const INSTANCE_BYTES_MAX: usize = 200;
/// While a quota is full, the status of a counter records this again at this interval.
const FULL_REPORT_INTERVAL: Duration = Duration::from_secs(60);
/// How often the control plane begins to look for old samples to delete.
const EXPIRE_INTERVAL: Duration = Duration::from_secs(10);
const SELDOM_EXPIRE_INTERVAL: Duration = Duration::from_secs(60);

impl State {
    pub(super) fn take_collected(&mut self, index: u64, actor: &Actor, collected: &Collected) -> Outcome {
        let Collected { samples, checks } = collected;
        let rows: usize = samples.iter().map(|batch| batch.rows.len().max(batch.keys.len()).max(1)).sum();
        let reports: usize = checks.iter().map(|batch| batch.reports.len().max(1)).sum();
        if rows > SampleBatch::ROWS_MAX || reports > Collected::REPORTS_MAX {
            let rows = SampleBatch::ROWS_MAX;
            let reports = Collected::REPORTS_MAX;
            return Err(State::too_many(format!("at most {rows} samples and {reports} reports at once")));
        }
        let mut taken = 0;
        let mut all = 0;
        for batch in samples {
            all += batch.rows.len() as u32;
            if let Ok(Reply::Samples { accepted, .. }) = self.take_samples(index, actor, batch) {
                taken += accepted;
            }
        }
        for batch in checks {
            // Ignore a rejection. If the host was assigned to another peer, that peer reports its checks.
            let _ = self.take_checks(batch);
        }
        Ok(Reply::Samples { accepted: taken, dropped: all - taken, full: None })
    }

    pub(super) fn take_samples(&mut self, index: u64, actor: &Actor, batch: &SampleBatch) -> Outcome {
        // Refuse samples during a pause, because triggers would fire but could not start runs.
        self.check_not_isolated()?;
        if batch.rows.len() > SampleBatch::ROWS_MAX || batch.keys.len() > SampleBatch::ROWS_MAX {
            return Err(State::too_many(format!("at most {} samples at once", SampleBatch::ROWS_MAX)));
        }
        if let SampleSource::Collector { node, epoch } = &batch.source {
            self.check_assignment(node, *epoch)?;
        }
        versioned::track_oldest_sample(self);
        let at = self.at(index);
        let is_pushed = matches!(batch.source, SampleSource::Push | SampleSource::Backlog);
        let client = (is_pushed && actor.is_client()).then(|| actor.to_string());
        let mut full = BTreeMap::new();
        let known: Vec<Option<SeriesId>> =
            batch.keys.iter().map(|key| self.known_series(at, key, client.as_deref(), &mut full)).collect();
        let mut accepted = Vec::with_capacity(batch.rows.len());
        let mut ends = Vec::new();
        let mut rows = batch.rows.iter().enumerate();
        while let Some((position, row)) = rows.next() {
            if position % PREFETCHED == 0 {
                self.series.prefetch(batch.rows[position..].iter().take(PREFETCHED).filter_map(|row| {
                    match row.series {
                        RowSeries::Known(id) => Some(id),
                        RowSeries::New(_) => None,
                    }
                }));
            }
            let id = match row.series {
                RowSeries::Known(id) if self.series.is_former(id) => self
                    .original_key(id)
                    .and_then(|key| self.known_series(at, &key, client.as_deref(), &mut full)),
                RowSeries::Known(id) => Some(id),
                RowSeries::New(position) => known.get(position as usize).copied().flatten(),
            };
            // Use an id that no series has, so that the store refuses the sample and counts it as a sample of an unknown series.
            let id = id.unwrap_or(SeriesId(u32::MAX));
            if batch.source == SampleSource::Backlog {
                let late = self.take_late(at, id, &batch.rows[position..]);
                accepted.extend(late.iter().map(|row| (id, row.at, row.value)));
                if !late.is_empty() {
                    rows.by_ref().take(late.len() - 1).for_each(drop);
                    continue;
                }
            }
            if row.value.is_nan() && self.take_end(at, id, row) {
                ends.push((id, row.value));
            } else if self.series.push(at, id, row.at, row.value).is_ok() {
                accepted.push((id, row.at, row.value));
            }
        }
        self.notice_samples(batch, &accepted);
        let taken = u32::try_from(accepted.len() + ends.len()).unwrap_or(u32::MAX);
        // Triggers and policies read series with labels only through query counters.
        accepted.retain(|(id, ..)| !self.series.is_labelled(*id));
        if self.scale_by_samples(&accepted) {
            self.dispatch();
        }
        self.observe(accepted);
        self.end_gone_series(&ends);
        let dropped = u32::try_from(batch.rows.len()).unwrap_or(u32::MAX) - taken;
        let reason = full.values().min().copied();
        self.note_full(full);
        Ok(Reply::Samples { accepted: taken, dropped, full: reason })
    }

    /// The series with this key, which is created if it is new. `None` if its counter or node does not exist, if the counter
    /// is not collected there, or if a quota is full.
    fn known_series(
        &mut self,
        at: At,
        key: &SeriesKey,
        client: Option<&str>,
        full: &mut BTreeMap<(Option<Name>, Name), QuotaExceeded>,
    ) -> Option<SeriesId> {
        // These names are given only to series that get no more samples.
        if key.is_set_aside() || key.is_former() {
            return None;
        }
        if let Some(id) = self.series.id(key.parts()) {
            return Some(id);
        }
        if self.awaits_samples(&key.node) {
            return None;
        }
        if let Some(trigger) = trigger_of_counter(&key.counter) {
            let is_allowed = self.may_have_alerts(&trigger, key);
            return is_allowed.then(|| self.series.make(at, key.parts(), client).ok()).flatten();
        }
        let counter = Name::new(&key.counter).ok()?;
        if !self.may_have(self.counter(&counter)?, key) {
            return None;
        }
        match self.series.make(at, key.parts(), client) {
            Ok(id) => Some(id),
            Err(reason) => {
                full.insert((Name::new(&key.node).ok(), counter), reason);
                None
            }
        }
    }

    /// Adds the first rows of a backlog if they are late samples of the series `id`, and returns them.
    fn take_late<'a>(&mut self, at: At, id: SeriesId, rows: &'a [SampleRow]) -> &'a [SampleRow] {
        self.series.expect_backlog(at, id);
        let same = rows.iter().take_while(|row| row.series == rows[0].series);
        &rows[..self.series.push_late(at, id, same.map(|row| (row.at, row.value)))]
    }

    /// Ends a series without labels if the row says so. Returns whether it does.
    fn take_end(&mut self, at: At, id: SeriesId, row: &SampleRow) -> bool {
        let Some(key) = self.series.key(id) else { return false };
        if !self.series.marks_ends() {
            let counter = Name::new(&key.counter).ok().and_then(|name| self.counter(&name));
            return is_stale(row.value)
                && counter.is_some_and(|counter| matches!(counter.source, CounterSource::Query(_)));
        }
        let is_end =
            !key.is_labelled() && (is_stale(row.value) || row.value.to_bits() == UNMEASURED.to_bits());
        if is_end {
            self.series.end(at, id, row.at);
            versioned::record_marker(self, id, row.value);
        }
        is_end
    }

    /// Ends the trigger tracking of the series that have ended and have had no sample since.
    fn end_gone_series(&mut self, ends: &[(SeriesId, f64)]) {
        let mut gone = Vec::new();
        for &(id, marker) in ends {
            if !is_stale(marker) {
                continue;
            }
            let is_back = self.series.marks_ends() && self.series.live_at(id).is_some();
            if !is_back && let Some(key) = self.series.key(id) {
                gone.push((id, Arc::clone(key)));
            }
        }
        if !gone.is_empty() {
            versioned::end_in_watches(self, &gone);
            self.dispatch();
        }
    }

    /// Whether a counter can have a series with this key.
    fn may_have(&self, counter: &Counter, key: &SeriesKey) -> bool {
        let is_covered = match key.parts().owner() {
            Owner::Node(node) => {
                let node = Name::new(node).ok().and_then(|name| self.node(&name));
                node.is_some_and(|node| counter.covers(&node.cluster))
            }
            Owner::FormerNode(..) => false,
            Owner::Cluster(cluster) => {
                may_have_cluster_series(self, counter)
                    && Name::new(cluster).is_ok_and(|name| {
                        counter.covers(&name) && self.object(Kind::Cluster, &name).is_some()
                    })
            }
            Owner::None => match counter.source {
                CounterSource::RemoteWrite(_) => counter.clusters.contains(&ClusterSelector::All),
                CounterSource::Peers(_) | CounterSource::Record(_) => true,
                _ => false,
            },
        };
        let fits = if counter.is_labelled() {
            labelled::is_well_formed(key)
        } else {
            !key.is_labelled()
                && key.own_labels.as_ref().is_none_or(|instance| instance.len() <= INSTANCE_BYTES_MAX)
        };
        is_covered && fits
    }

    /// Whether a trigger can have a series of `ALERTS` with this key.
    fn may_have_alerts(&self, trigger: &Name, key: &SeriesKey) -> bool {
        let Some(trigger) = self.trigger(trigger).filter(|trigger| trigger.expression().is_some()) else {
            return false;
        };
        let is_covered = match key.parts().owner() {
            Owner::Node(node) => Name::new(node)
                .ok()
                .and_then(|name| self.node(&name))
                .is_some_and(|node| trigger.covers(&node.cluster)),
            Owner::Cluster(cluster) => Name::new(cluster).is_ok_and(|cluster| {
                trigger.covers(&cluster) && self.object(Kind::Cluster, &cluster).is_some()
            }),
            Owner::FormerNode(..) => false,
            Owner::None => true,
        };
        is_covered && labelled::is_well_formed(key)
    }

    /// Notes in the status of counters that a quota was full, so that not all of their series were created. Does not repeat
    /// this with each sample, but after a while.
    fn note_full(&mut self, full: BTreeMap<(Option<Name>, Name), QuotaExceeded>) {
        let now = self.globals.clock.wall;
        for ((node, counter), reason) in full {
            let Some(key) = node.map(|node| (node, counter)) else { continue };
            let old = self.samples.checks.get(&key);
            let is_known = old
                .and_then(|old| old.full)
                .is_some_and(|(old, at)| old == reason && now.since(at) < FULL_REPORT_INTERVAL);
            if is_known {
                continue;
            }
            let mut status = old.map_or_else(|| CheckStatus::new(now), |old| (**old).clone());
            status.full = Some((reason, now));
            self.notify(Notice::Check(key.0.clone(), key.1.clone()));
            self.samples.put_check(key, status);
        }
    }

    fn notice_samples(&mut self, batch: &SampleBatch, accepted: &[(SeriesId, i64, f64)]) {
        if let SampleSource::Collector { node, .. } = &batch.source {
            self.notify(Notice::Samples(node.clone()));
            return;
        }
        // Samples of a node mostly come together, and share its name.
        let mut last: Option<&Arc<str>> = None;
        for node in accepted.iter().filter_map(|(id, _, _)| self.series.node(*id)) {
            if !last.replace(node).is_some_and(|last| Arc::ptr_eq(last, node)) {
                self.notices.extend(Name::new(node).map(Notice::Samples));
            }
        }
    }

    fn at(&self, index: u64) -> At {
        At { index, now_ms: self.globals.clock.wall.0 }
    }

    /// If series have samples from the future, sets these series aside, so that new samples can be stored in fresh ones.
    /// This happens after the wall clock was ahead and was set back. Each tick handles some series, until all are done.
    pub(super) fn set_future_samples_aside(&mut self, index: u64) {
        let Some(from) = self.globals.future_samples_from else { return };
        let at = self.at(index);
        let (renamed, next) = self.series.set_future_aside(at, from);
        let mut gone = Vec::new();
        for SetAside { id, key, successor } in renamed {
            match successor {
                Some(successor) => self.series_replaced(id, successor, &key),
                None => gone.push((id, key)),
            }
        }
        self.series_forgotten(&gone);
        self.globals.future_samples_from = next;
    }

    /// Deletes samples that are older than the time for which they are kept. Each tick handles some series.
    pub(super) fn expire_samples(&mut self, index: u64) {
        let now = self.globals.clock.elapsed;
        let interval = versioned::expire_interval(self);
        let from = match self.globals.expire_next {
            Some(next) => next,
            None if now.since(self.globals.expired_at) < interval => return,
            None => {
                self.globals.expired_at = now;
                SeriesId(0)
            }
        };
        let retention = self.keep_limits().retention();
        let at = At { index, now_ms: self.globals.clock.expiry.0 };
        let deleted = versioned::deleted_counters(self);
        let expired = self.series.expire_abandoned(at, &retention, from, &deleted);
        self.globals.expire_next = expired.next;
        self.series_forgotten(&expired.series);
        markers::forget_outdated(self, from, expired.next);
    }

    fn check_assignment(&self, node: &Name, epoch: u64) -> Result<(), Rejection> {
        match self.assignment(node) {
            Some(assignment) if assignment.epoch == epoch => Ok(()),
            _ => Err(Rejection::stale(format!(
                "node `{node}` is not collected under assignment {epoch} any more"
            ))),
        }
    }

    pub(super) fn take_checks(&mut self, batch: &CheckBatch) -> Outcome {
        self.check_assignment(&batch.node, batch.epoch)?;
        for report in &batch.reports {
            self.take_check(&batch.node, report);
        }
        Ok(Reply::Done)
    }

    fn take_check(&mut self, node: &Name, report: &CheckReport) {
        if self.counter(&report.counter).is_none() {
            return;
        }
        let key = (node.clone(), report.counter.clone());
        let old = self.samples.checks.get(&key).map(Arc::clone);
        let was_unreachable = old.as_ref().is_some_and(|old| is_unreachable(old.failure.as_ref()));
        let failure =
            report.failure.as_ref().map(|(kind, reason)| (*kind, shorten(reason, REASON_BYTES_MAX)));
        let unreachable = is_unreachable(failure.as_ref());
        let status = CheckStatus {
            last: report.at,
            failures_in_row: match (&failure, &old) {
                (None | Some((FailureKind::Partly | FailureKind::Incomplete, _)), _) => 0,
                (Some(_), Some(old)) => old.failures_in_row.saturating_add(report.failures),
                (Some(_), None) => report.failures,
            },
            failures_total: old.as_ref().map_or(0, |o| o.failures_total) + u64::from(report.failures),
            output: report.output.clone().map(cut).or_else(|| old.as_ref().and_then(|o| o.output.clone())),
            full: old.as_ref().and_then(|old| old.full),
            facts: report.facts,
            failure,
        };
        if unreachable && self.is_set_up(node) && self.is_new_failure(node, status.failure.as_ref()) {
            let why = status.failure.as_ref().map_or("", |(_, why)| why.as_str());
            self.record(Actor::System, NewFact::new(FactType::HostUnreachable).host(node).reason(why));
        }
        self.samples.put_check(key, status);
        versioned::note_check(self, node, &report.counter, old.as_deref(), report.at);
        self.note_reachability(node, report.failure.as_ref().map(|(kind, _)| *kind));
        if was_unreachable && !unreachable && self.reachability(node).ssh_fault.is_none() {
            self.record(Actor::System, NewFact::new(FactType::HostReachable).host(node));
        }
        self.notify(Notice::Check(node.clone(), report.counter.clone()));
    }

    /// Whether the event log should say that a node can't be collected. That is so if it could be collected until now, or if
    /// it was only unreachable and now has another host key or refuses the login. A host that comes back with another key
    /// must not look like one that is still down.
    fn is_new_failure(&self, node: &Name, failure: Option<&(FailureKind, String)>) -> bool {
        match failure {
            Some((kind @ (FailureKind::HostKey | FailureKind::Authentication), _)) => {
                !self.checks_of(node).any(|(_, check)| check.failure.as_ref().is_some_and(|(k, _)| k == kind))
            }
            _ => self.reachability(node).ssh_fault.is_none(),
        }
    }

    /// Whether there can be samples of a counter on a node.
    pub fn is_measured(&self, node: &Name, counter: &Name) -> bool {
        let node = self.node(node);
        let counter = self.counter(counter);
        node.zip(counter).is_some_and(|(node, counter)| self.measures(counter, node))
    }

    /// Like `is_measured`, for a caller that already has the counter and the host.
    pub fn measures(&self, counter: &rscaler_model::Counter, node: &rscaler_model::Node) -> bool {
        versioned::measures(self, counter, node)
    }

    /// The result of the last check of each counter on a node, in the order of the counters' names.
    pub fn checks_of(&self, node: &Name) -> impl Iterator<Item = (&Name, &Arc<CheckStatus>)> {
        self.checks_at(node)
            .filter(|((node, counter), _)| self.is_measured(node, counter))
            .map(|((_, counter), status)| (counter, status))
    }

    /// Like `checks_of`, but includes results that deleted and changed objects have left behind.
    pub(super) fn checks_at(
        &self,
        node: &Name,
    ) -> impl Iterator<Item = (&(Name, Name), &Arc<CheckStatus>)> + use<'_> {
        self.checks_after(Some(node), None)
    }

    /// The results of the last checks on the node `only` or on all, in (node, counter) order; after `after`, if it is given. They include
    /// results that deleted and changed objects have left behind: callers have to leave these out with
    /// [`State::is_measured`].
    pub fn checks_after(
        &self,
        only: Option<&Name>,
        after: Option<&(Name, Name)>,
    ) -> impl Iterator<Item = (&(Name, Name), &Arc<CheckStatus>)> + use<'_> {
        let checks = self.samples.checks.range(keys_after(only, after));
        let only = only.cloned();
        checks.take_while(move |((node, _), _)| only.as_ref().is_none_or(|only| node == only))
    }

    /// Like `checks_after`, but skips the [calm](CheckStatus::is_calm) checks without reading them.
    pub fn troubled_checks_after(
        &self,
        only: Option<&Name>,
        after: Option<&(Name, Name)>,
    ) -> impl Iterator<Item = (&(Name, Name), &Arc<CheckStatus>)> + use<'_> {
        let keys = self.samples.troubled_checks.range(keys_after(only, after));
        let only = only.cloned();
        let keys = keys.take_while(move |(node, _)| only.as_ref().is_none_or(|only| node == only));
        keys.filter_map(|key| Some((key, self.samples.checks.get(key)?)))
    }
}

fn keys_after(only: Option<&Name>, after: Option<&(Name, Name)>) -> impl RangeBounds<(Name, Name)> + use<> {
    let first = (only.cloned().unwrap_or_else(Name::first), Name::first());
    let from =
        after.filter(|after| **after >= first).cloned().map_or(Bound::Included(first), Bound::Excluded);
    (from, Bound::Unbounded)
}

fn is_unreachable(failure: Option<&(FailureKind, String)>) -> bool {
    failure.is_some_and(|(kind, _)| kind.is_of_ssh())
}

fn cut(mut output: CheckOutput) -> CheckOutput {
    output.stdout.truncate(CheckOutput::BYTES_MAX);
    output.stderr.truncate(CheckOutput::BYTES_MAX);
    output
}

/// The counters that are gone but still have series, in ascending order.
fn deleted_counters(state: &State) -> Vec<Arc<str>> {
    let deleted = state
        .series
        .counters()
        .filter(|counter| &***counter != SCALING_COUNTER && !counter_exists(state, counter));
    deleted.cloned().collect()
}

/// Returns whether the counter exists. For the counter that belongs to a trigger, returns whether the trigger exists.
fn counter_exists(state: &State, counter: &str) -> bool {
    match trigger_of_counter(counter) {
        Some(trigger) => state.object(Kind::Trigger, &trigger).is_some(),
        None => Name::new(counter).is_ok_and(|name| state.object(Kind::Counter, &name).is_some()),
    }
}

fn expire_interval(state: &State) -> Duration {
    if state.series.may_expire_seldom() { SELDOM_EXPIRE_INTERVAL } else { EXPIRE_INTERVAL }
}

fn end_in_watches(state: &mut State, gone: &[(SeriesId, Arc<SeriesKey>)]) {
    state.notify_watches(gone, Watch::end_series);
    state.notify_watches(gone, Watch::end_places);
}

/// Whether a counter may have series of a whole cluster.
pub fn may_have_cluster_series(state: &State, counter: &Counter) -> bool {
    counter.is_read_on_clusters() || versioned::accepts_cluster_samples(state, &counter.source)
}

/// Whether a counter runs a Nagios plugin.
pub(crate) fn is_plugin(state: &State, counter: &Name) -> bool {
    let source = state.counter(counter).map(|spec| &spec.source);
    matches!(source, Some(CounterSource::Ssh(script)) if script.parse == Parse::Nagios)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::testing::*;
    use super::*;
    use rscaler_command::{Command, Proposal};
    use rscaler_labels::STALE;
    use rscaler_model::{DAY, Phase, Settings, level};
    use rscaler_series::{KeyRef, Quotas};

    #[test]
    fn a_full_quota_is_reported_to_the_client_and_at_the_counter() {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01", "web02", "web03"]);
        driver.state.series_mut().set_quotas(Quotas { all: 16, client: 2, ..Quotas::default() });
        // A client may exceed its quota until the store is three quarters full.
        for instance in 0..10 {
            driver.push_instances(&[("web01", &instance.to_string(), 1.0)]);
        }
        let push = |driver: &mut Driver, at| {
            let command = pushed(&[("web01", at, 1.0), ("web02", at, 1.0), ("web03", at, 1.0)]);
            driver.propose(Proposal { request: None, origin: Actor::Token(name("ci")).into(), command })
        };
        let full = Some(QuotaExceeded::Client);
        assert_eq!(push(&mut driver, 0), Ok(Reply::Samples { accepted: 2, dropped: 1, full }));
        assert_eq!(push(&mut driver, 10), Ok(Reply::Samples { accepted: 2, dropped: 1, full }), "they go on");
        let now = driver.state.clock().wall;
        let limits_reached_by = |node_name: &str| {
            let check = driver.state.checks_of(&name(node_name)).next().map(|(_, check)| Arc::clone(check));
            check.map(|check| [now, now + secs(601)].map(|at| check.full_at(at)))
        };
        assert_eq!((limits_reached_by("web01"), limits_reached_by("web03")), (None, Some([full, None])));
        driver.restart();
        let troubled = driver.state.troubled_checks_after(None, None).map(|((node, _), _)| node.clone());
        assert_eq!(troubled.collect::<Vec<_>>(), [name("web03")]);
        driver.state.series_mut().set_quotas(Quotas { all: 16, client: 2, ..Quotas::default() });
        // The quota is that of one client. It does not apply to others, nor to what peers collect.
        assert_eq!(driver.push(&[("web03", 10, 1.0)]), 1);
    }

    #[test]
    fn a_client_borrows_only_once_all_peers_know_that_and_also_after_a_start() {
        let mut driver = Driver::at_level(level::MANY_SERIES - 1, 1);
        driver.fleet(&["web01", "web02", "web03"]);
        let push = |driver: &mut Driver, node| {
            driver.state.series_mut().set_quotas(Quotas { client: 1, ..Quotas::default() });
            let origin = Actor::Token(name("ci")).into();
            let command = pushed(&[(node, 0, 1.0)]);
            matches!(
                driver.propose(Proposal { request: None, origin, command }),
                Ok(Reply::Samples { accepted: 1, .. })
            )
        };
        assert_eq!([push(&mut driver, "web01"), push(&mut driver, "web02")], [true, false]);
        driver.use_level();
        assert!(push(&mut driver, "web02"));
        let reserved = driver.state.series().index_reserved_bytes();
        driver.restart();
        assert_eq!(driver.state.series().index_reserved_bytes(), reserved);
        assert!(reserved > 0 && push(&mut driver, "web03"));
    }

    #[test]
    fn a_retention_for_whose_index_there_is_no_room_is_refused() {
        let mut driver = Driver::new();
        let state = &mut driver.state;
        let origin = Actor::System.into();
        for instance in (0..90_000).map(|number: u32| number.to_string()) {
            let at = state.at(1);
            let key = KeyRef { counter: "a", node: "", target_labels: None, own_labels: Some(&instance) };
            state.series.intern(at, key).unwrap();
        }
        let mut keep = |days| {
            let settings = Settings { keep_raw: DAY * days, ..state.settings().clone() };
            state.change_settings(&origin, &state.settings_with(&settings, None), None)
        };
        assert!(
            keep(3650)
                .unwrap_err()
                .message
                .starts_with("/keep_raw: the index of the present series would take 3")
        );
        assert!(keep(365).is_ok());

        // While the limit on the disk cuts samples off, they need no index. A higher limit ends that.
        let long = Settings { keep_raw: DAY * 3650, ..state.settings().clone() };
        state.store_settings(state.settings_with(state.settings(), Some(1 << 30)));
        state.cut_samples(state.clock().wall - DAY * 20, 1 << 30).unwrap();
        assert!(state.change_settings(&origin, &state.settings_with(&long, Some(1 << 30)), None).is_ok());
        state.follow_series_rules();
        assert!(state.change_settings(&origin, &state.settings_with(&long, Some(2 << 30)), None).is_err());
    }

    #[test]
    fn a_series_that_is_gone_ends_its_alert_and_one_that_was_not_measured_does_not() {
        for (marker, goes_on) in [(UNMEASURED, true), (STALE, false)] {
            let mut driver = Driver::with_peers(1);
            driver.fleet(&["web01"]);
            driver.put("hot", trigger(|_| ()));
            driver.push(&[("web01", 0, 9.0)]);
            assert_eq!(driver.push(&[("web01", 1, marker)]), 1);
            driver.restart();
            let phase = driver.state.trigger_state(&name("hot")).unwrap().phase;
            assert_eq!(matches!(phase, Phase::Firing { .. }), goes_on, "{phase:?}");
            let store = driver.state.series();
            let id = SeriesId(0);
            assert_eq!(driver.state.latest_on(&name("load1"), &name("web01")), None, "for scaling");
            assert_eq!((store.live_at(id), store.latest(id).map(|(_, value)| value)), (None, Some(9.0)));
        }
    }

    #[test]
    fn the_limits_of_series_are_settings_that_delete_nothing() {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        let state = &mut driver.state;
        let origin = Actor::System.into();
        let mut fill = |series_max, series_per_node| {
            let mut wanted = state.settings().clone();
            (wanted.series_max, wanted.series_per_node) = (series_max, series_per_node);
            state.change_settings(&origin, &wanted, None).map_err(|refused| refused.message)?;
            state.follow_series_rules();
            for instance in (0..5000).map(|number: u32| number.to_string()) {
                let key =
                    KeyRef { counter: "a", node: "web01", target_labels: None, own_labels: Some(&instance) };
                let _ = state.series.intern(state.at(1), key);
            }
            Ok::<_, String>(state.series.count())
        };
        assert_eq!(fill(None, Some(900)), Ok(900));
        assert!(fill(Some(1000), None).unwrap_err().starts_with("/series_max: at least 1200,"));
        assert_eq!(fill(Some(2000), None), Ok(1500), "three quarters, as for any single counter");
    }

    #[test]
    fn nobody_names_a_series_like_one_that_was_set_aside() {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        let mut command = pushed(&[("web01", 0, 1.0)]);
        let Command::Samples(batch) = &mut command else { panic!("it is one") };
        batch.keys[0].own_labels = Some("~before-clock-change-5".into());
        let answer = driver.propose(Proposal { request: None, origin: Actor::System.into(), command });
        assert_eq!(answer, Ok(Reply::Samples { accepted: 0, dropped: 1, full: None }));
    }
}
