//! Stores the second opinions of peers, and keeps work away from a peer that is cut off. Each peer forms and withdraws its own
//! opinions, by the rules of `rscaler_planners::opinions`.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::opinions::{AT_ONCE_MAX, Opinion, Route};
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_decide::place::Candidate;
use rscaler_model::{Capabilities, Machine, Name, Needs, PeerId, TaskId};

use super::capabilities::able;
use crate::State;
use crate::storage::table::RowKey;

/// Opinions are stored for at most this many routes.
const ROUTES_MAX: usize = 50_000;
/// Assigning tasks searches at most this many routes for peers that are cut off, because tasks are assigned after most commands.
const SEARCHED_FOR_TASKS_MAX: usize = 1000;

pub(super) type Opinions = BTreeMap<PeerId, Opinion>;

impl RowKey for Route {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.place.as_str().as_bytes());
        out.push(0);
        out.extend_from_slice(self.counter.as_ref().map_or("", Name::as_str).as_bytes());
    }

    fn read(bytes: &[u8]) -> Option<Route> {
        let (place, counter) = std::str::from_utf8(bytes).ok()?.split_once('\0')?;
        let counter = if counter.is_empty() { None } else { Some(Name::new(counter).ok()?) };
        Some(Route { place: Name::new(place).ok()?, counter })
    }
}

/// The opinion of one peer.
pub fn get(state: &State, route: &Route, peer: PeerId) -> Option<Opinion> {
    state.peers.opinions.get(route)?.get(&peer).copied()
}

/// All opinions of one peer.
pub fn of_peer(state: &State, peer: PeerId) -> impl Iterator<Item = (&Route, Opinion)> {
    state.peers.opinions.iter().filter_map(move |(route, all)| Some((route, *all.get(&peer)?)))
}

/// The routes about which some peer has an opinion.
pub fn routes(state: &State) -> impl Iterator<Item = &Route> {
    state.peers.opinions.iter().map(|(route, _)| route)
}

/// Returns the opinions about all routes of a host. Those of peers without a session are left out, because such a peer can't withdraw
/// them.
pub(crate) fn at<'a>(state: &'a State, host: &Name) -> Vec<(&'a Route, Opinion)> {
    let rows = state.peers.opinions.range(Route::login(host)..);
    let mut found = Vec::new();
    for (route, all) in rows.take_while(|(route, _)| route.place == *host) {
        let current = all.iter().filter(|(peer, _)| state.session(**peer).is_some());
        found.extend(current.map(|(_, opinion)| (route, *opinion)));
    }
    found
}

/// Whether the route's place is a cluster and not a host.
pub fn is_site(state: &State, route: &Route) -> bool {
    route
        .counter
        .as_ref()
        .and_then(|name| state.counter(name))
        .is_some_and(|counter| counter.is_read_on_clusters())
}

/// The peers that are allowed to try a route.
pub fn witnesses(state: &State, route: &Route) -> Vec<PeerId> {
    if is_site(state, route) {
        return state.sessions().map(|(peer, _)| peer).collect();
    }
    state.node(&route.place).map(|node| able_peers(state, &node.peer_labels)).unwrap_or_default()
}

/// The result of comparing the answers that peers get from a site. There is a vote only while some peer gets an error, because only
/// then do all peers query the site.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Vote {
    /// Most answers are errors.
    Down,
    /// At most half of the answers are errors.
    Up,
    /// The peers that have not asked yet could decide either way.
    Open,
}

/// Counts the peers' answers for a route. Returns `None` if no peer gets an error. A peer that gets no answer has no vote.
pub fn vote(state: &State, route: &Route) -> Option<Vote> {
    // Return early if no peer gets an error. That is nearly always so, and this check is cheaper than listing the peers.
    state.peers.opinions.get(route)?.values().find(|opinion| matches!(opinion, Opinion::Error(_)))?;
    let given = Vec::from_iter(witnesses(state, route).into_iter().map(|peer| get(state, route, peer)));
    let errors = given.iter().filter(|opinion| matches!(opinion, Some(Opinion::Error(_)))).count();
    let good = given.iter().filter(|opinion| **opinion == Some(Opinion::Reaches)).count();
    let missing = given.iter().filter(|opinion| opinion.is_none()).count();
    match errors {
        0 => None,
        _ if errors > good + missing => Some(Vote::Down),
        _ if errors + missing <= good => Some(Vote::Up),
        _ => Some(Vote::Open),
    }
}

/// Returns the opinion as it counts after the vote: `Reaches` becomes `Fails` if most answers are errors.
pub(crate) fn after_vote(state: &State, route: &Route, opinion: Opinion) -> Opinion {
    if opinion == Opinion::Reaches && vote(state, route) == Some(Vote::Down) {
        Opinion::Fails
    } else {
        opinion
    }
}

/// Whether a peer's readings of a route would be wrong: it is cut off, or does not see what the majority sees.
fn is_unfit(state: &State, route: &Route, peer: PeerId) -> bool {
    let opinion = get(state, route, peer);
    match vote(state, route) {
        Some(Vote::Down) => !matches!(opinion, Some(Opinion::Error(_))),
        Some(Vote::Up) => opinion != Some(Opinion::Reaches),
        Some(Vote::Open) | None => opinion == Some(Opinion::CutOff),
    }
}

/// Whether a peer disagrees with the majority about a site of this host.
fn is_outvoted(state: &State, host: &Name, peer: PeerId) -> bool {
    at(state, host).into_iter().any(|(route, _)| vote(state, route).is_some() && is_unfit(state, route, peer))
}

/// The peers from which the reader of a cluster's counter is chosen.
pub fn site_readers(state: &State, counter: &Name, cluster: &Name) -> Vec<PeerId> {
    let route = Route { place: cluster.clone(), counter: Some(counter.clone()) };
    let peers = state.sessions().map(|(peer, _)| peer).collect();
    prefer(peers, |peer: &PeerId| !is_unfit(state, &route, *peer))
}

/// The peers that are cut off from any route of this host.
pub fn cut_off_from(state: &State, host: &Name) -> BTreeSet<PeerId> {
    let rows = state.peers.opinions.range(Route::login(host)..);
    let own = rows.take_while(|(route, _)| route.place == *host);
    own.flat_map(|(route, all)| cut_off_in(state, route, all)).collect()
}

/// Returns the peers that are cut off from any host. Such a peer probably can't reach that host's neighbours either.
pub fn suspects(state: &State) -> BTreeSet<PeerId> {
    first_suspects(state, ROUTES_MAX)
}

fn first_suspects(state: &State, routes: usize) -> BTreeSet<PeerId> {
    state.peers.opinions.iter().take(routes).flat_map(|(route, all)| cut_off_in(state, route, all)).collect()
}

/// Whether a peer is cut off from any host or site.
pub fn is_cut_off(state: &State, peer: PeerId) -> bool {
    of_peer(state, peer).any(|(_, opinion)| opinion == Opinion::CutOff)
}

fn cut_off_in(state: &State, route: &Route, all: &Opinions) -> Vec<PeerId> {
    let cut_off = all.iter().filter(|(_, opinion)| **opinion == Opinion::CutOff && !is_site(state, route));
    cut_off.map(|(peer, _)| *peer).collect()
}

/// Whether no peer reaches a machine, and enough peers have tried.
pub(crate) fn is_outage_confirmed(state: &State, host: &Name, machine: &Machine) -> bool {
    let route = Route::login(host);
    let peers = witnesses(state, &route);
    if machine.unreached_by.is_empty() || peers.is_empty() {
        return false;
    }
    let mut failed = machine.unreached_by.clone();
    let mut have_all_tried = true;
    for peer in peers {
        match get(state, &route, peer) {
            Some(Opinion::Reaches) => return false,
            Some(Opinion::Fails | Opinion::Error(_)) => _ = failed.insert(peer),
            Some(Opinion::CutOff) => _ = failed.remove(&peer),
            None => have_all_tried &= failed.contains(&peer),
        }
    }
    failed.len() >= Machine::WITNESSES || have_all_tried && !failed.is_empty()
}

/// Removes the candidates that can't log in to the host of a task, or to the hosts of a `joint` task, unless none would remain. A
/// suspect (a peer that is cut off from any host) has no opinion about hosts that it does not read, so it is removed for those hosts
/// too. `suspects` is a cache.
pub(crate) fn reaching(
    state: &State,
    host: Option<&Name>,
    joint: Option<TaskId>,
    candidates: Vec<Candidate>,
    suspects: &OnceCell<BTreeSet<PeerId>>,
) -> Vec<Candidate> {
    if state.peers.opinions.is_empty() {
        return candidates;
    }
    let hosts = joint.and_then(|id| state.nodes_of_task(state.task(id)?).ok()).unwrap_or_default();
    let logins: Vec<Route> = hosts.iter().chain(host).map(Route::login).collect();
    if logins.is_empty() {
        return candidates;
    }
    let candidates = prefer(candidates, |candidate| {
        logins.iter().all(|login| get(state, login, candidate.peer) != Some(Opinion::CutOff))
    });
    let suspects = suspects.get_or_init(|| first_suspects(state, SEARCHED_FOR_TASKS_MAX));
    prefer(candidates, |candidate| {
        !suspects.contains(&candidate.peer)
            || logins.iter().all(|login| reads(state, candidate.peer, &login.place))
    })
}

fn reads(state: &State, peer: PeerId, host: &Name) -> bool {
    state.assignment(host).is_some_and(|assignment| assignment.peer == peer)
        && state.checks_of(host).next().is_some()
}

pub(crate) fn note(state: &mut State, peer: PeerId, opinions: &[(Route, Option<Opinion>)]) -> Outcome {
    if opinions.len() > AT_ONCE_MAX {
        return Err(State::too_many(format!("at most {AT_ONCE_MAX} opinions at once")));
    }
    if state.peer(peer).is_none() {
        return Err(Rejection::stale("the peer was removed"));
    }
    forget_removed_peers(state);
    let was_cut_off = opinions
        .iter()
        .any(|(route, _)| get(state, route, peer) == Some(Opinion::CutOff) && !is_site(state, route));
    for (route, opinion) in opinions {
        set(state, route, peer, *opinion);
        if let Some(successor) = successor(state, route) {
            state.assign_node(route.place.clone(), Some(successor));
        }
    }
    if was_cut_off && !suspects(state).contains(&peer) {
        state.rebalance();
    }
    Ok(Reply::Done)
}

fn set(state: &mut State, route: &Route, peer: PeerId, opinion: Option<Opinion>) {
    let table = &mut state.peers.opinions;
    let mut all = table.get(route).map(|all| (**all).clone()).unwrap_or_default();
    match opinion {
        Some(opinion) => all.insert(peer, opinion),
        None => all.remove(&peer),
    };
    if all.is_empty() {
        table.remove(route);
    } else if table.len() < ROUTES_MAX || table.contains(route) {
        table.insert(route.clone(), all);
    }
}

/// Deletes up to `AT_ONCE_MAX` opinions of removed peers, which can't withdraw them any more.
fn forget_removed_peers(state: &mut State) {
    let members: BTreeSet<PeerId> = state.peers().map(|(id, _)| id).collect();
    let all = state.peers.opinions.iter().flat_map(|(route, all)| all.keys().map(move |peer| (route, *peer)));
    let removed = all.filter(|(_, peer)| !members.contains(peer)).take(AT_ONCE_MAX);
    let removed: Vec<(Route, PeerId)> = removed.map(|(route, peer)| (route.clone(), peer)).collect();
    for (route, peer) in removed {
        set(state, &route, peer, None);
    }
}

/// The peer that takes a host over, if the host's collector is unfit to read this route.
fn successor(state: &State, route: &Route) -> Option<PeerId> {
    let collector = state.assignment(&route.place)?.peer;
    if !is_unfit(state, route, collector) || is_site(state, route) {
        return None;
    }
    let mut peers = collectors(state, &route.place);
    peers.retain(|peer| {
        matches!(get(state, route, *peer), Some(Opinion::Reaches | Opinion::Error(_)))
            && !is_unfit(state, route, *peer)
    });
    // For a counter's route, the host moves only to a peer that is cut off from none of its routes. If there is no such peer, only the
    // login route can move the host. Otherwise it would move back and forth.
    if route.counter.is_some() {
        let cut_off = cut_off_from(state, &route.place);
        peers.retain(|peer| !cut_off.contains(peer));
    }
    round_robin(state, &peers)
}

/// Reassigns hosts as a rebalancing has decided. A suspect (a peer that is cut off from any host) gets a host only if no other peer can
/// collect it.
pub(super) fn assign_avoiding_suspects(state: &mut State, moves: Vec<(Name, Option<PeerId>)>) {
    let suspects = suspects(state);
    for (host, mut peer) in moves {
        if peer.is_some_and(|peer| suspects.contains(&peer) || is_outvoted(state, &host, peer)) {
            let peers = collectors(state, &host);
            if state.assignment(&host).is_some_and(|assignment| peers.contains(&assignment.peer)) {
                continue;
            }
            let cut_off = cut_off_from(state, &host);
            let peers = prefer(peers, |peer| !cut_off.contains(peer) && !is_outvoted(state, &host, *peer));
            peer = round_robin(state, &prefer(peers, |peer| !suspects.contains(peer)));
        }
        state.assign_node(host, peer);
    }
}

fn collectors(state: &State, host: &Name) -> Vec<PeerId> {
    state.node(host).map(|node| able_peers(state, &state.needs_of_node(node))).unwrap_or_default()
}

fn able_peers(state: &State, needs: &Needs) -> Vec<PeerId> {
    let mut working = state.working_sessions();
    working.retain(|(_, session)| session.capabilities.takes(Capabilities::SSH));
    able(&working, |(_, session)| &session.capabilities, needs).into_iter().map(|(peer, _)| *peer).collect()
}

/// Picks a peer by the number of the last assignment, so that consecutive hosts go to different peers.
fn round_robin(state: &State, peers: &[PeerId]) -> Option<PeerId> {
    let position = state.globals.next_assignment.checked_rem(peers.len() as u64)?;
    peers.get(position as usize).copied()
}

/// The preferred items, or all if none is preferred.
fn prefer<T>(mut all: Vec<T>, is_preferred: impl Fn(&T) -> bool) -> Vec<T> {
    if all.iter().any(&is_preferred) {
        all.retain(is_preferred);
    }
    all
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::Command;

    use super::*;
    use crate::testing::{Driver, command, name};

    fn report(driver: &mut Driver, peer: u64, counter: Option<&str>, opinion: Option<Opinion>) {
        let route = Route { place: name("web01"), counter: counter.map(name) };
        driver.apply(Command::NoteOpinions { peer: PeerId(peer), opinions: vec![(route, opinion)] }).unwrap();
    }

    fn homes(driver: &Driver) -> Vec<u64> {
        driver.state.assignments().map(|(_, assignment)| assignment.peer.0).collect()
    }

    #[test]
    fn a_peer_that_is_cut_off_gets_no_hosts_until_it_reaches_its_own_again() {
        let mut driver = Driver::with_peers(3);
        driver.fleet(&["web01", "web02", "web03"]);
        report(&mut driver, 2, None, Some(Opinion::Fails));
        report(&mut driver, 3, None, Some(Opinion::Reaches));
        assert_eq!(homes(&driver), [1, 2, 3], "the host may only have returned");

        report(&mut driver, 1, None, Some(Opinion::CutOff));
        assert_eq!(homes(&driver), [3, 2, 3]);
        let candidates = [1, 2].map(|peer| Candidate { peer: PeerId(peer), tasks: 0, tasks_max: 1 });
        for host in ["web01", "web03"].map(name) {
            let left = reaching(&driver.state, Some(&host), None, candidates.to_vec(), &OnceCell::new());
            assert_eq!(left, [candidates[1]], "{host}");
        }
        assert_eq!([1, 2].map(|peer| is_cut_off(&driver.state, PeerId(peer))), [true, false]);

        driver.restart();
        driver.admit(4);
        driver.open(4, 4);
        assert!(!homes(&driver).contains(&1));

        report(&mut driver, 1, None, None);
        assert!(homes(&driver).contains(&1));
    }

    #[test]
    fn a_large_run_avoids_a_suspect_and_leaves_room_at_the_other_peer() {
        let mut driver = Driver::with_peers(2);
        let hosts = Vec::from_iter((1..=70).map(|number| format!("web{number:02}")));
        driver.fleet(&Vec::from_iter(hosts.iter().map(String::as_str)));
        report(&mut driver, 1, None, Some(Opinion::CutOff));
        driver.run_on_web(command(|action| action.spread.parallelism = 70));
        let peers = Vec::from_iter(driver.state.open_tasks().filter_map(|task| Some(task.executor?.peer.0)));
        assert_eq!(peers, [2; 48], "three quarters of one peer's 64 tasks");
    }

    #[test]
    fn a_host_stays_with_the_peer_that_can_log_in() {
        let mut driver = Driver::with_peers(2);
        driver.fleet(&["web01"]);
        report(&mut driver, 2, None, Some(Opinion::Reaches));
        report(&mut driver, 1, None, Some(Opinion::CutOff));
        report(&mut driver, 1, Some("exporter"), Some(Opinion::Reaches));
        report(&mut driver, 2, Some("exporter"), Some(Opinion::CutOff));
        assert_eq!(homes(&driver), [2]);
    }
}
