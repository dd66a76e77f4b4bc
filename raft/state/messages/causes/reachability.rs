//! Checks an alert about a failed reading against the latest readings and the results of other peers, which are newer than the alert's
//! evaluation.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rscaler_command::opinions::{Opinion, Route};
use rscaler_model::{Alert, CounterSource, Kind, Name, Timestamp};

use super::checks;
use super::components::{Failure, Role};
use crate::{State, opinions};

/// After this time an alert counts, whatever other peers report. Another peer needs less time than this to take over the reading.
const DISPUTE_MAX: Duration = Duration::from_secs(60);

/// If another peer can reach the target, it reports that within this time.
const OPINION_TIME: Duration = Duration::from_secs(10);

/// Judges the alerts of one trigger.
pub struct Reachability<'a> {
    state: &'a State,
    role: Role,
    /// The index of sites. It is built on first use, because only alerts without a host need it.
    sites: OnceCell<Sites>,
}

#[derive(Default)]
struct Sites {
    /// Maps each value of the label `instance` to the counter that probes it.
    probes: BTreeMap<String, Name>,
    /// For each counter, the clusters for which it fails or has opinions.
    troubled: BTreeMap<Name, BTreeSet<Name>>,
}

#[derive(Default)]
struct Finding {
    /// Whether the last reading has failed.
    fails: bool,
    opinions: Vec<Opinion>,
}

impl<'a> Reachability<'a> {
    /// Creating this is cheap, because it reads only the trigger.
    pub fn new(state: &'a State, trigger: &Name) -> Reachability<'a> {
        Reachability { state, role: Role::of(state, trigger), sites: OnceCell::new() }
    }

    /// Whether another peer reaches the host or site of an alert that became `due` a short time ago, or has taken it over.
    pub fn is_disputed(&self, alert: &Alert, due: Timestamp) -> bool {
        if self.state.clock().wall.since(due) >= DISPUTE_MAX || opinions::routes(self.state).next().is_none()
        {
            return false;
        }
        let Some(found) = self.find(alert) else { return false };
        found.opinions.contains(&Opinion::Reaches)
            || !found.fails && found.opinions.contains(&Opinion::CutOff)
    }

    /// Whether the repair of an alert must wait for the second opinions of other peers. The alert has fired at `due`, after being pending
    /// for `hold`. Unlike a message, a repair has no `group_wait` in which the peers could try.
    pub(crate) fn delays_repair(&self, alert: &Alert, due: Timestamp, hold: Duration) -> bool {
        let others = self.state.sessions().count().saturating_sub(1);
        let is_early = self.state.clock().wall.since(due) + hold < OPINION_TIME;
        is_early && self.find(alert).is_some_and(|found| found.opinions.len() < others)
            || self.is_disputed(alert, due)
    }

    /// Whether some peer gets an answer again, so that the alert is about to end.
    pub(crate) fn has_returned(&self, alert: &Alert) -> bool {
        self.find(alert).is_some_and(|found| !found.fails || found.opinions.contains(&Opinion::Reaches))
    }

    /// Looks up the last reading and the second opinions for an alert. Returns `None` unless the alert is about a reading that peers make.
    fn find(&self, alert: &Alert) -> Option<Finding> {
        let cluster = alert.cluster.as_ref();
        match (Failure::of(self.state, self.role, alert, alert.signal.as_ref())?, &alert.node) {
            (Failure::Check(counter), Some(host)) => self.of_host(host, Some(&counter)),
            (_, Some(host)) => self.of_host(host, None),
            (Failure::Check(counter), None) => self.of_site(&counter, cluster),
            (_, None) => self.of_site(self.sites().probes.get(alert.label("instance"))?, cluster),
        }
    }

    fn of_host(&self, host: &Name, only: Option<&Name>) -> Option<Finding> {
        let state = self.state;
        state.checks_of(host).find(|(counter, _)| only.is_none_or(|only| only == *counter))?;
        let mut found = Finding::default();
        for ((_, counter), status) in state.troubled_checks_after(Some(host), None) {
            let is_direct = state.counter(counter).is_some_and(|spec| spec.needs_only_hostname());
            let kind = status.failure.as_ref().map(|(kind, _)| *kind);
            found.fails |= match only {
                Some(only) => only == counter,
                None => kind.is_some_and(|kind| is_direct || !kind.has_samples()),
            };
        }
        for (route, opinion) in opinions::at(state, host) {
            if only.is_none() || route.counter.is_none() || route.counter.as_ref() == only {
                found.opinions.push(opinions::after_vote(state, route, opinion));
            }
        }
        Some(found)
    }

    /// Collects the results for a site in the cluster `only`, or in all clusters if an aggregation has dropped the alert's cluster.
    fn of_site(&self, counter: &Name, only: Option<&Name>) -> Option<Finding> {
        if !is_site(self.state, counter) {
            return None;
        }
        let mut found = Finding::default();
        let clusters = self.sites().troubled.get(counter).into_iter().flatten();
        for cluster in clusters.filter(|cluster| only.is_none_or(|only| only == *cluster)) {
            found.fails |= self.state.cluster_reading_failure(counter, cluster).is_some();
            let route = Route { place: cluster.clone(), counter: Some(counter.clone()) };
            let peers = opinions::witnesses(self.state, &route);
            let given = peers.into_iter().filter_map(|peer| opinions::get(self.state, &route, peer));
            found.opinions.extend(given.map(|opinion| opinions::after_vote(self.state, &route, opinion)));
        }
        Some(found)
    }

    fn sites(&self) -> &Sites {
        self.sites.get_or_init(|| Sites::of(self.state))
    }
}

impl Sites {
    fn of(state: &State) -> Sites {
        let mut sites = Sites::default();
        for (counter, _) in state.objects_of(Kind::Counter).filter(|(name, _)| is_site(state, name)) {
            sites.probes.extend(checks::site(state, None, counter).map(|site| (site, counter.clone())));
        }
        let failing = state.cluster_reading_failures().map(|(counter, cluster, _)| (counter, cluster));
        let tried = opinions::routes(state).filter_map(|route| Some((route.counter.as_ref()?, &route.place)));
        for (counter, place) in failing.chain(tried) {
            sites.troubled.entry(counter.clone()).or_default().insert(place.clone());
        }
        sites
    }
}

fn is_site(state: &State, counter: &Name) -> bool {
    state
        .counter(counter)
        .is_some_and(|spec| spec.is_read_on_clusters() && matches!(spec.source, CounterSource::Scrape(_)))
}
