//! Puts the runs, events and reboots of a host in one order, and reads pages of them.

use std::collections::BTreeMap;
use std::fmt;
use std::num::ParseIntError;
use std::ops::Range;
use std::str::FromStr;
use std::time::Duration;

use rscaler_access::caller::Caller;
use rscaler_access::redact_event;
use rscaler_model::{
    Event, FactType, HostRun, Kind, Name, Node, Revision, Run, RunId, RunState, Timestamp, facts,
};
use rscaler_state::State;
use rscaler_state::host_history::{self, ReachedRun, Stays};
use rscaler_types::{HostChange, ResourceRef};

use super::boots::Boot;
use super::fold::{Absence, Change, ChangeKind, Content, Folded, Occurrence};
use super::mutes::{Mute, Subject};

/// One page examines at most this many runs and events, because the state is locked meanwhile.
const DESCRIBED_MAX: usize = 10_000;
/// If a release reaches a host within this time after its start, the history has no separate entry for the start.
const AT_ONCE: Duration = Duration::from_secs(1);

/// A place in a history, and the cursor of a page.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Position {
    pub(super) at: Timestamp,
    /// Orders entries that have the same millisecond.
    serial: u64,
}

impl Position {
    /// Returns the first position at this time: no entry with the same time sorts before it.
    pub(crate) fn first_at(at: Timestamp) -> Position {
        Position { at, serial: 0 }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.at.0, self.serial)
    }
}

impl FromStr for Position {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Position, ParseIntError> {
        let (at, serial) = text.split_once('.').unwrap_or((text, ""));
        Ok(Position { at: Timestamp(at.parse()?), serial: serial.parse()? })
    }
}

enum Source<'a> {
    Event(&'a Event),
    Mute(Mute<'a>),
    Run(ReachedRun<'a>),
    /// A release of the host's cluster started on other hosts.
    Elsewhere(ReachedRun<'a>, Absence),
    /// The record that an incident has kept of a deleted run.
    DeletedRun(&'a HostRun),
    Boot(&'a Boot),
}

impl Source<'_> {
    fn position(&self) -> Position {
        let (at, kind, id) = match self {
            Source::Event(event) | Source::Mute(Mute { event, .. }) => (event.at, 0, event.id.0),
            Source::Run(reached) => (reached.at, 1, reached.run.id.0),
            Source::Elsewhere(release, _) => (release.at, 3, release.run.id.0),
            Source::DeletedRun(run) => (run.at, 1, run.run.0),
            Source::Boot(Boot::Reboot(at)) => (*at, 2, 0),
            Source::Boot(Boot::Kernel { at, .. }) => (*at, 2, 1),
        };
        Position { at, serial: (kind << 60) + id }
    }

    fn run(&self) -> Option<RunId> {
        match self {
            Source::Run(reached) | Source::Elsewhere(reached, _) => Some(reached.run.id),
            Source::DeletedRun(run) => Some(run.run),
            Source::Event(_) | Source::Mute(_) | Source::Boot(_) => None,
        }
    }
}

/// Collects what has happened on one host or cluster since a given time.
pub(crate) struct History<'a> {
    state: &'a State,
    caller: &'a Caller,
    since: Timestamp,
    sources: BTreeMap<Position, Source<'a>>,
}

/// One page of a history, with the newest entries first.
pub(crate) struct Page {
    pub(crate) changes: Vec<HostChange>,
    /// Set if earlier changes are left out.
    pub(crate) next: Option<Position>,
}

impl<'a> History<'a> {
    pub(crate) fn empty(state: &'a State, caller: &'a Caller, since: Timestamp) -> History<'a> {
        History { state, caller, since, sources: BTreeMap::new() }
    }

    pub(crate) fn of_host(
        state: &'a State,
        caller: &'a Caller,
        host: &'a Name,
        since: Timestamp,
        boots: &'a [Boot],
    ) -> History<'a> {
        let mut history = History::empty(state, caller, since);
        history.add(host_history::runs_on(state, host, since).into_iter().map(Source::Run));
        history.add(boots.iter().map(Source::Boot));
        history.add_edits(Kind::Node, host);
        let stays = Stays::of(state, host);
        for cluster in stays.clusters() {
            let edits = history.edits(Kind::Cluster, cluster).filter(|event| stays.was_in(cluster, event.at));
            history.add(edits.map(Source::Event));
        }
        history.add_mutes(|at| {
            let stay = stays.at(at)?;
            Some(Subject { cluster: stay.cluster, host: Some((host, stay.labels)) })
        });
        history
    }

    pub(crate) fn of_cluster(
        state: &'a State,
        caller: &'a Caller,
        name: &Name,
        since: Timestamp,
    ) -> History<'a> {
        let mut history = History::empty(state, caller, since);
        history.add(host_history::runs_in(state, name, since).into_iter().map(Source::Run));
        history.add_edits(Kind::Cluster, name);
        history.add_mutes(|_| Some(Subject { cluster: name, host: None }));
        history
    }

    pub(crate) fn add_edits(&mut self, kind: Kind, name: &Name) {
        let edits = self.edits(kind, name);
        self.add(edits.map(Source::Event));
    }

    /// Adds the releases of a host's cluster that began elsewhere. Their migration or canary may have harmed this host too.
    pub(crate) fn add_releases(&mut self, cluster: &Name, host: &Name) {
        let mut arrivals = BTreeMap::new();
        for source in self.sources.values() {
            if let Source::Run(reached) = source {
                arrivals.insert(reached.run.id, reached.at);
            }
        }
        let stays = Stays::of(self.state, host);
        for release in host_history::releases_to(self.state, cluster, self.since) {
            // Skip a release from before the host joined the cluster. Such a host gets the release in a separate run.
            if !stays.was_in(cluster, release.at) {
                continue;
            }
            let absence = match arrivals.get(&release.run.id) {
                Some(arrival) if arrival.since(release.at) < AT_ONCE => continue,
                Some(_) => Absence::NotYet,
                None if may_still_reach(release.run, host) => Absence::NotYet,
                None => Absence::Never,
            };
            self.add(std::iter::once(Source::Elsewhere(release, absence)));
        }
    }

    /// Whether the release of this run has left out the host. Only releases from [`History::add_releases`] are known.
    pub(crate) fn was_left_out_by(&self, run: RunId) -> bool {
        self.sources
            .values()
            .any(|source| matches!(source, Source::Elsewhere(_, Absence::Never)) && source.run() == Some(run))
    }

    /// Adds the recorded runs that have since been deleted from the state.
    pub(crate) fn add_deleted_runs(&mut self, runs: &'a [HostRun]) {
        let state = self.state;
        self.add(runs.iter().filter(|record| state.run(record.run).is_none()).map(Source::DeletedRun));
    }

    pub(crate) fn remove_run(&mut self, run: RunId) {
        self.sources.retain(|_, source| source.run() != Some(run));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sources.is_empty()
    }

    /// The newest `limit` entries that the caller may see. Repeats count as one.
    pub(crate) fn page(&self, within: Range<Position>, limit: usize) -> Page {
        let mut folded = Folded::new(limit);
        let mut last = None;
        let sources = self.sources.range(..within.end).rev().take_while(|(at, _)| **at >= within.start);
        for (described, (position, source)) in sources.enumerate() {
            let fits = self.describe(source).is_none_or(|occurrence| folded.add(position.at, occurrence));
            if !fits {
                return Page { changes: folded.finish(), next: last };
            }
            last = Some(*position);
            if described == DESCRIBED_MAX {
                return Page { changes: folded.finish(), next: last };
            }
        }
        Page { changes: folded.finish(), next: None }
    }

    fn add(&mut self, sources: impl Iterator<Item = Source<'a>>) {
        self.sources.extend(sources.map(|source| (source.position(), source)));
    }

    fn add_mutes<'b>(&mut self, subject_at: impl Fn(Timestamp) -> Option<Subject<'b>>) {
        let History { state, since, .. } = *self;
        let edits = host_history::window_edits(state).take_while(|event| event.at >= since);
        let mutes = edits.filter_map(|event| Mute::of(state, event, &subject_at(event.at)?));
        self.add(mutes.map(Source::Mute));
    }

    fn edits(&self, kind: Kind, name: &Name) -> impl Iterator<Item = &'a Event> + use<'a> {
        let since = self.since;
        let events = host_history::events_of(self.state, kind, name).map(|event| &**event);
        events.take_while(move |event| event.at >= since).filter(|event| is_edit(event))
    }

    /// Describes a run or an event for the history. Returns `None` if the caller may not see it.
    fn describe(&self, source: &Source<'_>) -> Option<Occurrence> {
        let History { state, caller, .. } = *self;
        match source {
            Source::Event(event) => {
                if !caller.sees_event(state, event) {
                    return None;
                }
                let title = match title_of_move(event) {
                    Some(title) => title,
                    None => rscaler_types::Event::from(&*redact_event(caller, state, event)).text,
                };
                Some(edit(event, title))
            }
            Source::Mute(mute) => {
                let (_, name) = mute.event.kind.changed_object()?;
                let is_visible = caller.sees_event(state, mute.event)
                    || caller.sees_window(state, name, mute.version, mute.event.at);
                is_visible.then(|| edit(mute.event, mute.title()))
            }
            Source::Run(reached) => {
                let task = reached.first_task();
                if !caller.sees(state, &ResourceRef::Task(task)) {
                    return None;
                }
                let run = caller.sees(state, &ResourceRef::Run(reached.run.id)).then_some(reached.run.id);
                Some(Occurrence { change: change_by(state, reached), run, task: Some(task) })
            }
            Source::Elsewhere(release, absence) => {
                let cluster = release.run.scope.cluster.clone()?;
                if !caller.sees(state, &ResourceRef::Object(Kind::Cluster, cluster)) {
                    return None;
                }
                let run = caller.sees(state, &ResourceRef::Run(release.run.id)).then_some(release.run.id);
                let change = Change { absence: Some(*absence), ..change_by(state, release) };
                Some(Occurrence { change, run, task: None })
            }
            Source::DeletedRun(run) => {
                let mut change = change_of(HostRun::clone(run), Content::Deleted(run.run));
                // The incident recorded the run while it was still running, so its final state is unknown.
                change.state.take_if(|state| *state == RunState::Running);
                Some(Occurrence { change, run: Some(run.run), task: None })
            }
            Source::Boot(Boot::Reboot(_)) => {
                Some(Change::new(ChangeKind::Reboot, "the host rebooted".to_string()).into())
            }
            Source::Boot(Boot::Kernel { from, to, .. }) => {
                let title = format!("the kernel changed from `{from}` to `{to}`");
                Some(Change::new(ChangeKind::Kernel, title).into())
            }
        }
    }
}

fn edit(event: &Event, title: String) -> Occurrence {
    let actor = &event.origin.actor;
    Change { by: actor.is_client().then(|| actor.to_string()), ..Change::new(ChangeKind::Edit, title) }.into()
}

/// Returns the title of an event that has moved a host to another cluster, or `None` for any other event.
fn title_of_move(event: &Event) -> Option<String> {
    let Some(Revision::Object(Some(before), Some(after))) = &event.revision else { return None };
    let (_, host) = event.kind.changed_object()?;
    let old = before.spec.get::<Node>()?;
    let new = after.spec.get::<Node>()?;
    if old.cluster == new.cluster {
        return None;
    }
    let only_moved = Node { cluster: new.cluster.clone(), ..old.clone() };
    let is_changed = only_moved != *new || before.meta.labels != after.meta.labels;
    let what = if is_changed { "changed, and moved" } else { "moved" };
    Some(format!("host `{host}` was {what} from cluster `{}` to `{}`", old.cluster, new.cluster))
}

fn may_still_reach(run: &Run, host: &Name) -> bool {
    run.state == RunState::Running
        && run.job.as_ref().is_some_and(|job| job.choices.hosts.name_filter()(host))
        && run.left_out.iter().all(|left_out| left_out.node != *host)
}

fn change_by(state: &State, reached: &ReachedRun<'_>) -> Change {
    let mut change = change_of(reached.describe(state), Content::Fingerprint(reached.fingerprint()));
    change.has_not_started = reached.has_not_started(state);
    if host_history::is_rollback(reached.run) {
        change.kind = ChangeKind::Rollback;
    }
    change
}

fn change_of(run: HostRun, content: Content) -> Change {
    Change {
        kind: if run.is_release { ChangeKind::Release } else { ChangeKind::Run },
        by: Some(run.by),
        title: run.title,
        content,
        absence: None,
        state: Some(run.state),
        has_not_started: false,
        has_failed_elsewhere: run.has_failed_elsewhere,
    }
}

/// Whether an event records what was done, and not only what was observed.
fn is_edit(event: &Event) -> bool {
    use FactType::*;

    event.kind.changed_object().is_some()
        || matches!(
            facts::of(event).kind,
            HostKeySet
                | HostKeyForgotten
                | HostInService
                | HostCordoned
                | HostUncordoned
                | HostProtected
                | ReplacementRequested
                | ReplacementStarted
                | ReplacementCancelled
                | MachineRenewing
                | MachineInterrupted
                | MachineMoved
                | MachineGone
                | MachineDeleted
                | RemovalForced
        )
}
