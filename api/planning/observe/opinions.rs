//! The inputs of [`rscaler_planners::opinions`].

use std::collections::BTreeSet;

use rscaler_command::opinions::{Opinion, Route};
use rscaler_model::{CounterSource, Kind, Name, PeerId};
use rscaler_planners::issues::finders::readings::{MinorityError, Source};
use rscaler_planners::opinions::{Status, View, cross_check_pause, route_of, status_of};
use rscaler_state::opinions::Vote;
use rscaler_state::{State, causes, opinions};

/// A function that returns whether this peer reads the site of a counter in a cluster.
pub type ReadsSite<'a> = &'a dyn Fn(&Name, &Name) -> bool;

/// The routes that concern one peer: those that fail or have opinions, and the sites that it cross-checks.
pub struct RoutesToCheck {
    /// The routes are sorted in ascending order.
    pub routes: Vec<Route>,
    peer: PeerId,
    is_cut_off_elsewhere: bool,
    is_urgent: bool,
}

impl RoutesToCheck {
    /// Collects the routes for a peer. It reads only the troubled checks, and not all checks of all hosts.
    pub fn of(state: &State, peer: PeerId) -> RoutesToCheck {
        let mut routes: BTreeSet<Route> =
            opinions::of_peer(state, peer).map(|(route, _)| route.clone()).collect();
        for ((host, name), check) in state.troubled_checks_after(None, None) {
            if let Some((node, counter)) = state.node(host).zip(state.counter(name))
                && let Some(route) = route_of(host, node, name, counter)
                && matches!(status_of(&route, counter, check), Status::Fails { .. })
            {
                routes.insert(route);
            }
        }
        for (counter, cluster, _) in state.cluster_reading_failures() {
            routes.insert(Route { place: cluster.clone(), counter: Some(counter.clone()) });
        }
        routes
            .extend(opinions::routes(state).filter(|route| opinions::vote(state, route).is_some()).cloned());
        if state.sessions().count() > 1 {
            routes.extend(probed_sites(state));
        }
        RoutesToCheck {
            routes: Vec::from_iter(routes),
            peer,
            is_cut_off_elsewhere: opinions::suspects(state).contains(&peer),
            is_urgent: rscaler_state::has_stuck_message(state),
        }
    }

    /// Returns what this peer knows about a route. The status is `Unknown` if the peer is not allowed to try the route.
    pub fn view(&self, state: &State, route: &Route, reads_site: ReadsSite<'_>) -> View {
        let witnesses = opinions::witnesses(state, route);
        let is_reader = match &route.counter {
            Some(counter) if opinions::is_site(state, route) => reads_site(counter, &route.place),
            _ => state.assignment(&route.place).is_some_and(|assignment| assignment.peer == self.peer),
        };
        let mut others = witnesses.iter().filter(|witness| **witness != self.peer);
        View {
            status: if witnesses.contains(&self.peer) { status(state, route) } else { Status::Unknown },
            own: opinions::get(state, route, self.peer),
            is_reader,
            is_contradicted: is_reader
                && others.any(|witness| opinions::get(state, route, *witness) == Some(Opinion::Reaches)),
            is_cut_off_elsewhere: self.is_cut_off_elsewhere && route.counter.is_none(),
            is_urgent: self.is_urgent,
            is_voted_on: opinions::vote(state, route).is_some(),
            cross_check_pause: route
                .counter
                .as_ref()
                .and_then(|name| cross_check_pause(state.counter(name)?)),
        }
    }
}

fn probed_sites(state: &State) -> Vec<Route> {
    let mut routes = Vec::new();
    for (name, object) in state.objects_of(Kind::Counter) {
        let Some(counter) = object.spec.get().filter(|counter| cross_check_pause(counter).is_some()) else {
            continue;
        };
        for (cluster, _) in state.objects_of(Kind::Cluster).filter(|(cluster, _)| counter.covers(cluster)) {
            let places =
                if counter.is_read_on_clusters() { vec![cluster] } else { state.nodes_of(cluster).collect() };
            routes.extend(
                places.into_iter().map(|place| Route { place: place.clone(), counter: Some(name.clone()) }),
            );
        }
    }
    routes
}

/// Finds the sites that return an error to some peers, although their regular readings succeed. The reading peer nearly always agrees with
/// the majority, but one peer reads all sites of a host.
pub(crate) fn minority_errors(state: &State) -> Vec<MinorityError> {
    let routes = opinions::routes(state)
        .filter(|route| matches!(opinions::vote(state, route), Some(Vote::Up | Vote::Down)))
        .filter(|route| status(state, route) == Status::Works);
    routes.filter_map(|route| minority_error(state, route)).collect()
}

fn minority_error(state: &State, route: &Route) -> Option<MinorityError> {
    let counter = route.counter.clone()?;
    let node = (!opinions::is_site(state, route)).then(|| route.place.clone());
    let cluster = match &node {
        Some(host) => state.node(host)?.cluster.clone(),
        None => route.place.clone(),
    };
    let mut statuses = Vec::new();
    for peer in opinions::witnesses(state, route) {
        if let Some(Opinion::Error(status)) = opinions::get(state, route, peer) {
            statuses.push((state.peer(peer)?.name.clone(), status));
        }
    }
    let site = causes::site(state, node.as_ref(), &counter)?;
    Some(MinorityError { source: Source { counter, node, cluster }, site, statuses })
}

/// All views of a peer under one lock, for simulations.
pub fn observe(state: &State, peer: PeerId, reads_site: ReadsSite<'_>) -> Vec<(Route, View)> {
    let to_check = RoutesToCheck::of(state, peer);
    to_check.routes.iter().map(|route| (route.clone(), to_check.view(state, route, reads_site))).collect()
}

/// The hosts, and the counters of sites, that other peers read while this one can't reach them.
pub(crate) fn unreached(state: &State, peer: PeerId) -> Vec<Name> {
    let mut names = BTreeSet::new();
    for (route, opinion) in opinions::of_peer(state, peer) {
        if opinion == Opinion::CutOff && status(state, route) == Status::Works {
            names.extend(if opinions::is_site(state, route) {
                route.counter.clone()
            } else {
                Some(route.place.clone())
            });
        }
    }
    Vec::from_iter(names)
}

fn status(state: &State, route: &Route) -> Status {
    let status = if opinions::is_site(state, route) { of_site(state, route) } else { of_host(state, route) };
    status.unwrap_or_default()
}

fn of_site(state: &State, route: &Route) -> Option<Status> {
    let name = route.counter.as_ref()?;
    let counter = state.counter(name)?;
    let is_read = counter.covers(&route.place) && state.object(Kind::Cluster, &route.place).is_some();
    if !is_read || !matches!(counter.source, CounterSource::Scrape(_)) {
        return None;
    }
    let fails = state.cluster_reading_failure(name, &route.place).is_some();
    Some(if fails { Status::Fails { is_slow: false } } else { Status::Works })
}

fn of_host(state: &State, route: &Route) -> Option<Status> {
    let host = &route.place;
    let node = state.assignment(host).and(state.node(host))?;
    let statuses = state.checks_of(host).filter_map(|(name, check)| {
        let counter = state.counter(name)?;
        (route_of(host, node, name, counter)? == *route).then(|| status_of(route, counter, check))
    });
    statuses.max()
}
