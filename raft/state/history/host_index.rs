//! Finds the tasks and events of one host without a search through those of all others.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{Event, EventId, EventKind, Kind, Name, RunId, RunOwner, TaskId};

use crate::State;

pub(crate) type Tasks = BTreeSet<(RunId, TaskId)>;

#[derive(Default)]
pub(crate) struct HostIndex {
    /// The tasks by host and owner. The key `None` holds the tasks that act on all hosts of their step, such as playbooks. Each owner has
    /// its own list, so that a busy owner does not hide the others.
    tasks: BTreeMap<Option<Name>, BTreeMap<RunOwner, Tasks>>,
    /// The events of hosts, and the edits of clusters and triggers.
    events: BTreeSet<(Kind, Name, EventId)>,
    /// The events that edit maintenance windows. They are not indexed by host, because only an event's details name the hosts, and the
    /// details may be deleted before the event.
    window_edits: BTreeSet<EventId>,
}

impl HostIndex {
    pub(super) fn add_event(&mut self, event: &Event) {
        self.events.extend(key_of(event));
        if matches!(event.kind.changed_object(), Some((Kind::MaintenanceWindow, _))) {
            self.window_edits.insert(event.id);
        }
    }

    pub(super) fn remove_event(&mut self, event: &Event) {
        if let Some(key) = key_of(event) {
            self.events.remove(&key);
        }
        self.window_edits.remove(&event.id);
    }

    /// Returns the events that edit maintenance windows, newest first.
    pub(crate) fn window_edits(&self) -> impl Iterator<Item = EventId> {
        self.window_edits.iter().rev().copied()
    }

    /// Returns the events of one object, newest first.
    pub(crate) fn events_of(&self, kind: Kind, name: &Name) -> impl Iterator<Item = EventId> + use<'_> {
        let keys = (kind, name.clone(), EventId(0))..=(kind, name.clone(), EventId(u64::MAX));
        self.events.range(keys).rev().map(|(.., id)| *id)
    }

    /// Returns the tasks on a host, as one list for each owner.
    pub(crate) fn tasks_of(&self, host: Option<&Name>) -> impl Iterator<Item = &Tasks> + use<'_> {
        self.tasks.get(&host.cloned()).into_iter().flat_map(BTreeMap::values)
    }
}

fn key_of(event: &Event) -> Option<(Kind, Name, EventId)> {
    let (kind, name) = match &event.kind {
        EventKind::Machine(host) | EventKind::HostKey(host) => (Kind::Node, host),
        other => other.changed_object()?,
    };
    matches!(kind, Kind::Node | Kind::Cluster | Kind::Trigger).then(|| (kind, name.clone(), event.id))
}

impl State {
    pub(crate) fn add_to_host_history(&mut self, task: TaskId) {
        let Some((host, owner, run)) = self.place_in_host_history(task) else { return };
        self.history.by_host.tasks.entry(host).or_default().entry(owner).or_default().insert((run, task));
    }

    /// Removes a task from the index. Call this while the task and its run still exist.
    pub(super) fn remove_from_host_history(&mut self, task: TaskId) {
        let Some((host, owner, run)) = self.place_in_host_history(task) else { return };
        let Some(owners) = self.history.by_host.tasks.get_mut(&host) else { return };
        let Some(tasks) = owners.get_mut(&owner) else { return };
        tasks.remove(&(run, task));
        if tasks.is_empty() {
            owners.remove(&owner);
        }
        if owners.is_empty() {
            self.history.by_host.tasks.remove(&host);
        }
    }

    /// Returns the key of a task in the index. Returns `None` for a task that acts on no host, such as a message.
    fn place_in_host_history(&self, id: TaskId) -> Option<(Option<Name>, RunOwner, RunId)> {
        let task = self.task(id)?;
        let run = self.run(task.run)?;
        let action = self.plan(&run.steps.get(task.step as usize)?.plan)?;
        action.kind.content().needs_node().then(|| (task.node.clone(), run.cause.owner(), run.id))
    }
}
