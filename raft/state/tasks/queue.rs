//! The queue of tasks that wait for a peer.
//!
//! Each task has an owner: the caller or the trigger that started its run. Tasks of one owner on one node wait in a line. A
//! task is *active* while a peer has it. On a node that has room, the owners with the fewest active tasks there may be next.
//! Among these, over all nodes, the next one is the owner with the fewest active tasks in all, and then the oldest task. So
//! even if an owner has a thousand waiting tasks, another owner's task has to wait only for those that are active already.
//!
//! The order depends on the stored rows alone, not on what happened before. So a peer that has just restarted assigns the
//! same tasks to the same peers.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{Actor, Name, Need, Needs, RunOwner, TaskId};

/// At most this many tasks are active on one node, because they all use its SSH connection.
pub(crate) const TASKS_PER_NODE_MAX: u32 = 4;
/// One owner has at most this many active tasks on a node. So even if its tasks run for a day, there is room for other callers and for
/// triggers.
const TASKS_OF_OWNER_MAX: u32 = TASKS_PER_NODE_MAX - 1;
/// `TaskQueue::candidates` has at most this many entries.
const CANDIDATES_MAX: usize = 8;

/// The key of the line in which a task waits.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Line {
    pub(crate) node: Option<Name>,
    pub(crate) owner: RunOwner,
    pub(crate) needs: BTreeSet<Need>,
    /// The task's id, if it acts on all hosts of its step. Such a task has its own line, because its peer must also have the labels
    /// that these hosts require.
    pub(crate) joint: Option<TaskId>,
}

/// Lines that compete with each other: all lines of a node or, if the tasks need no node, all lines of an owner.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum LineGroup {
    Node(Name),
    Nowhere(RunOwner),
}

struct QueuedTasks {
    tasks: BTreeSet<TaskId>,
    needs: Needs,
}

#[derive(Default)]
pub(crate) struct TaskQueue {
    lines: BTreeMap<Line, QueuedTasks>,
    /// How many tasks are active on each node, by owner.
    acting: BTreeMap<Name, BTreeMap<RunOwner, u32>>,
    /// How many tasks are active in all, by owner.
    given: BTreeMap<RunOwner, u32>,
    /// Each set of needs that a line has, with the number of lines that have it.
    needs: BTreeMap<Needs, u32>,
    /// Which tasks may be next. The key is a set of needs for which no peer has room now: tasks with these needs are left
    /// out.
    candidates: BTreeMap<BTreeSet<Needs>, Candidates>,
}

/// Which tasks may be next, without those whose needs no peer has room for.
#[derive(Default)]
struct Candidates {
    /// The tasks that may be next in each group. Outdated for groups in `changed`.
    heads: BTreeMap<LineGroup, Vec<(RunOwner, TaskId)>>,
    /// The tasks in `heads`, grouped by owner.
    heads_of: BTreeMap<RunOwner, BTreeSet<TaskId>>,
    /// The groups whose entries in `heads` must be computed again.
    changed: BTreeSet<LineGroup>,
}

/// The owner that sorts before all others.
const FIRST_OWNER: RunOwner = RunOwner::Actor(Actor::System);

impl Line {
    /// A key that sorts before all lines of a node or, without a node, before all lines of an owner.
    fn first_on(node: Option<Name>, owner: RunOwner) -> Line {
        Line { node, owner, needs: BTreeSet::new(), joint: None }
    }

    fn group(&self) -> LineGroup {
        match &self.node {
            Some(node) => LineGroup::Node(node.clone()),
            None => LineGroup::Nowhere(self.owner.clone()),
        }
    }
}

impl TaskQueue {
    pub(crate) fn push(&mut self, line: &Line, needs: Needs, task: TaskId) {
        match self.lines.entry(line.clone()) {
            Entry::Vacant(entry) => {
                *self.needs.entry(needs.clone()).or_default() += 1;
                entry.insert(QueuedTasks { tasks: BTreeSet::from([task]), needs });
            }
            Entry::Occupied(mut entry) => _ = entry.get_mut().tasks.insert(task),
        }
        self.mark_changed(line);
    }

    pub(crate) fn remove(&mut self, line: &Line, task: TaskId) {
        let Some(waiting) = self.lines.get_mut(line) else { return };
        if waiting.tasks.remove(&task) {
            if waiting.tasks.is_empty()
                && let Some(waiting) = self.lines.remove(line)
            {
                count_down(&mut self.needs, &waiting.needs);
            }
            self.mark_changed(line);
        }
    }

    /// Counts a task of this line as active, because it was assigned to a peer.
    pub(crate) fn begin(&mut self, line: &Line) {
        *self.given.entry(line.owner.clone()).or_default() += 1;
        let Some(node) = &line.node else { return };
        *self.acting.entry(node.clone()).or_default().entry(line.owner.clone()).or_default() += 1;
        self.mark_changed(line);
    }

    /// Stops counting a task of the line that the peer no longer has.
    pub(crate) fn end(&mut self, line: &Line) {
        count_down(&mut self.given, &line.owner);
        let Some(node) = &line.node else { return };
        if let Some(owners) = self.acting.get_mut(node) {
            count_down(owners, &line.owner);
            if owners.is_empty() {
                self.acting.remove(node);
            }
        }
        self.mark_changed(line);
    }

    /// Returns the next task to assign. Tasks whose needs are in `full` are skipped.
    pub(crate) fn next(&mut self, full: &BTreeSet<Needs>) -> Option<TaskId> {
        if !self.candidates.contains_key(full) {
            if self.candidates.len() >= CANDIDATES_MAX {
                self.candidates.clear();
            }
            let changed = self.lines.keys().map(Line::group).collect();
            self.candidates.insert(full.clone(), Candidates { changed, ..Candidates::default() });
        }
        let candidates = self.candidates.get_mut(full)?;
        candidates.settle(|group| next_at(&self.lines, &self.acting, group, full));
        let given = &self.given;
        // The owner with the fewest active tasks goes first. Among equal owners, the oldest task does.
        let ranked = candidates
            .heads_of
            .iter()
            .filter_map(|(owner, tasks)| Some((given.get(owner).copied().unwrap_or(0), *tasks.first()?)));
        ranked.min().map(|(_, task)| task)
    }

    /// Whether a node has as many active tasks as it may have, of all owners together or of this one.
    pub(crate) fn is_full(&self, node: &Name, owner: &RunOwner) -> bool {
        self.acting.get(node).is_some_and(|owners| {
            owners.values().sum::<u32>() >= TASKS_PER_NODE_MAX
                || owners.get(owner).is_some_and(|acts| *acts >= TASKS_OF_OWNER_MAX)
        })
    }

    /// Returns how many tasks of an owner are assigned to peers.
    pub(crate) fn given(&self, owner: &RunOwner) -> u32 {
        self.given.get(owner).copied().unwrap_or(0)
    }

    /// What waiting tasks need of a peer, each combination once.
    pub(crate) fn needs(&self) -> impl Iterator<Item = &Needs> {
        self.needs.keys()
    }

    /// The lines of tasks that wait for a node.
    pub(crate) fn lines_on(&self, node: &Name) -> Vec<Line> {
        let lines = self.lines.range(Line::first_on(Some(node.clone()), FIRST_OWNER)..).map(|(line, _)| line);
        lines.take_while(|line| line.node.as_ref() == Some(node)).cloned().collect()
    }

    /// The lines of tasks that act on all nodes of their step.
    pub(crate) fn joint_lines(&self) -> Vec<Line> {
        let nowhere = self.lines.keys().take_while(|line| line.node.is_none());
        nowhere.filter(|line| line.joint.is_some()).cloned().collect()
    }

    /// The lines of tasks whose actions need something of a peer.
    pub(crate) fn lines_with_needs(&self) -> Vec<Line> {
        self.lines.keys().filter(|line| !line.needs.is_empty()).cloned().collect()
    }

    pub(crate) fn set_needs(&mut self, line: &Line, needs: Needs) {
        let Some(waiting) = self.lines.get_mut(line).filter(|waiting| waiting.needs != needs) else { return };
        *self.needs.entry(needs.clone()).or_default() += 1;
        let before = std::mem::replace(&mut waiting.needs, needs);
        count_down(&mut self.needs, &before);
        self.mark_changed(line);
    }

    /// Makes the next search choose the first task of this line's group again.
    fn mark_changed(&mut self, line: &Line) {
        for candidates in self.candidates.values_mut() {
            candidates.changed.insert(line.group());
        }
    }
}

impl Candidates {
    /// Finds out which tasks may be next in the groups that have changed. Looks in each group once, however often it has
    /// changed.
    fn settle(&mut self, next_at: impl Fn(&LineGroup) -> Vec<(RunOwner, TaskId)>) {
        for group in std::mem::take(&mut self.changed) {
            for (owner, task) in self.heads.remove(&group).unwrap_or_default() {
                if let Some(tasks) = self.heads_of.get_mut(&owner) {
                    tasks.remove(&task);
                    if tasks.is_empty() {
                        self.heads_of.remove(&owner);
                    }
                }
            }
            let heads = next_at(&group);
            for (owner, task) in &heads {
                self.heads_of.entry(owner.clone()).or_default().insert(*task);
            }
            if !heads.is_empty() {
                self.heads.insert(group, heads);
            }
        }
    }
}

/// The tasks that may be next in a group. On a node that has room, these are the oldest tasks of the owners with the fewest
/// active tasks there. If no node is needed, it is the owner's oldest task.
fn next_at(
    lines: &BTreeMap<Line, QueuedTasks>,
    acting: &BTreeMap<Name, BTreeMap<RunOwner, u32>>,
    group: &LineGroup,
    full: &BTreeSet<Needs>,
) -> Vec<(RunOwner, TaskId)> {
    let (node, owner) = match group {
        LineGroup::Node(node) => (Some(node), FIRST_OWNER),
        LineGroup::Nowhere(owner) => (None, owner.clone()),
    };
    let acting = node.and_then(|node| acting.get(node));
    if acting.is_some_and(|owners| owners.values().sum::<u32>() >= TASKS_PER_NODE_MAX) {
        return Vec::new();
    }
    let beside =
        lines.range(Line::first_on(node.cloned(), owner)..).take_while(|(other, _)| other.group() == *group);
    let mut next: Vec<(RunOwner, TaskId)> = Vec::new();
    let mut fewest = u32::MAX;
    for (other, waiting) in beside.filter(|(_, waiting)| !full.contains(&waiting.needs)) {
        let Some(oldest) = waiting.tasks.first().copied() else { continue };
        let acts = acting.and_then(|owners| owners.get(&other.owner)).copied().unwrap_or(0);
        if acts >= TASKS_OF_OWNER_MAX {
            continue;
        }
        if acts < fewest {
            next.clear();
            fewest = acts;
        }
        match next.last_mut().filter(|(owner, _)| *owner == other.owner) {
            Some((_, task)) => *task = oldest.min(*task),
            None if acts == fewest => next.push((other.owner.clone(), oldest)),
            None => {}
        }
    }
    next
}

/// Decrements a count, and removes its entry when it reaches 0.
fn count_down<Key: Ord>(counts: &mut BTreeMap<Key, u32>, owner: &Key) {
    if let Some(count) = counts.get_mut(owner) {
        *count -= 1;
        if *count == 0 {
            counts.remove(owner);
        }
    }
}
