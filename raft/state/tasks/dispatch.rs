//! Assigns tasks to peers.
//!
//! A task is assigned by the same entry that makes this possible, for example one that starts a run or that reports the end
//! of another task. So no further round trip is needed between the commit of that entry and the start of the task.
//!
//! Once its step has released a task, the task waits until its back-off has passed, then for its turn in the `queue`, and
//! then gets a peer that has room.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::queue::{Line, TASKS_PER_NODE_MAX};
use super::retry_pauses::total_pause;
use crate::messages::versioned::holds_attempt;
use crate::peers::capabilities::able;
use crate::{Notice, Preview, State};
use rscaler_command::Effect;
use rscaler_decide::place;
use rscaler_decide::place::Candidate;
use rscaler_model::holds::TaskWait;
use rscaler_model::{Cause, Elapsed, Executor, Kind, Name, Needs, Object, Session, Spec, TaskId, TaskState};

/// How long a peer may take to begin a task before the task is assigned again.
const START_GRACE: Duration = Duration::from_secs(30);
/// How long a message that is probably outdated, or a task that waits for the end of a pause, is delayed before it is checked again.
const OUTDATED_PAUSE: Duration = Duration::from_secs(2);

/// A peer that could take tasks.
struct Taker {
    candidate: Candidate,
    session: Arc<Session>,
}

fn able_takers(takers: &[Taker], needs: &Needs) -> impl Iterator<Item = Candidate> {
    able(takers, |taker| &taker.session.capabilities, needs).into_iter().map(|taker| taker.candidate)
}

fn any_has_room(takers: &[Taker], needs: &Needs) -> bool {
    able_takers(takers, needs).any(|candidate| candidate.has_room())
}

/// If the peers' total capacity is below this, none of it is reserved for other owners, because too much of it would stay unused.
const SHARED_CAPACITY_MIN: u32 = 8;

/// Whether an owner that already has `given` tasks at the peers may get another one. It may have at most three times as
/// many tasks as peers can still take from others afterwards. So one owner alone uses at most three quarters of the
/// capacity, and a task of another owner begins at once. Tasks that only some of the peers can do are not limited.
fn has_share(peers: &[Candidate], given: u32) -> bool {
    let capacity = peers.iter().map(|peer| peer.tasks_max).fold(0, u32::saturating_add);
    let free =
        peers.iter().map(|peer| peer.tasks_max.saturating_sub(peer.tasks)).fold(0, u32::saturating_add);
    let left = free.saturating_sub(1);
    capacity < SHARED_CAPACITY_MIN || given == 0 || given < left.saturating_mul(3)
}

/// Returns what a peer needs to connect to the JVMs of a profile. Returns `None` if the object is not a JVM profile.
fn needs_of_profile(object: &Option<Arc<Object>>) -> Option<&'static [&'static str]> {
    match object.as_ref().map(|object| &object.spec) {
        Some(Spec::JvmProfile(profile)) => Some(profile.transport.needs()),
        _ => None,
    }
}

impl State {
    /// Assigns waiting tasks to peers that have room, in the order of the queue.
    pub(crate) fn dispatch(&mut self) {
        let now = self.globals.clock.elapsed;
        while let Some((at, id)) = self.tasks.waiting.first().copied() {
            if at > now {
                break;
            }
            self.tasks.waiting.pop_first();
            self.enqueue(id, at);
        }
        if self.tasks.queue.next(&BTreeSet::new()).is_none() {
            return;
        }
        let mut takers = self.takers();
        // Tasks with these needs are skipped in this pass, because their owners have used up their share of the capacity.
        let mut used_up: BTreeSet<Needs> = BTreeSet::new();
        let suspects = OnceCell::new();
        while takers.iter().any(|taker| taker.candidate.has_room()) {
            let full: BTreeSet<Needs> = self
                .tasks
                .queue
                .needs()
                .filter(|needs| used_up.contains(*needs) || !any_has_room(&takers, needs))
                .cloned()
                .collect();
            let Some(id) = self.tasks.queue.next(&full) else { break };
            let Some((line, needs)) = self.line_of(id) else { break };
            if self.waits_for_resume(id) || holds_attempt(self, id) {
                self.unqueue(id);
                self.tasks.delay(id, now + OUTDATED_PAUSE);
                self.enqueue(id, now + OUTDATED_PAUSE);
                continue;
            }
            let able: Vec<Candidate> = able_takers(&takers, &needs).collect();
            let is_shared = able.len() == takers.len();
            let able = crate::opinions::reaching(self, line.node.as_ref(), line.joint, able, &suspects);
            // It is the turn of the owner with the fewest tasks, so the other owners have used up their share as well.
            if is_shared && !has_share(&able, self.tasks.queue.given(&line.owner)) {
                used_up.insert(needs);
                continue;
            }
            let home = line.node.as_ref().and_then(|node| self.peers.assignments().get(node)).map(|a| a.peer);
            let home = self.preferred_sender(id, &able).or(home);
            let Some(peer) = place::choose(&able, home) else { break };
            let Some(taker) = takers.iter_mut().find(|taker| taker.candidate.peer == peer) else { break };
            taker.candidate.tasks += 1;
            let executor = Executor { peer, session: taker.session.epoch };
            self.tasks.queue.remove(&line, id);
            self.assign(id, executor);
        }
    }

    /// Returns a peer that is able to run a task, even if the peer has no free capacity.
    pub(crate) fn any_taker(&self, id: TaskId) -> Option<Executor> {
        let (_, needs) = self.line_of(id)?;
        let takers = self.takers();
        let taker = *able(&takers, |taker| &taker.session.capabilities, &needs).first()?;
        Some(Executor { peer: taker.candidate.peer, session: taker.session.epoch })
    }

    fn takers(&self) -> Vec<Taker> {
        self.available_sessions()
            .into_iter()
            .map(|(peer, session)| {
                let tasks = self.tasks.by_peer.get(&peer).copied().unwrap_or(0);
                let tasks_max = session.capabilities.tasks_max;
                Taker { candidate: Candidate { peer, tasks, tasks_max }, session: Arc::clone(session) }
            })
            .collect()
    }

    /// Why a task has no peer yet, in words. Looks at all peers, and is not for use in apply.
    pub fn why_queued(&self, id: TaskId) -> Option<String> {
        self.task_wait(id).map(|wait| wait.to_string())
    }

    pub(crate) fn task_wait(&self, id: TaskId) -> Option<TaskWait> {
        let task = self.tasks.by_id.get(&id).filter(|task| task.state == TaskState::Queued)?;
        let now = self.globals.clock.elapsed;
        if let Some(first) = self.followed_by(task) {
            return Some(TaskWait::SharedScript(first));
        }
        if self.is_paused(id) {
            return Some(TaskWait::Paused);
        }
        if task.not_before > now {
            let left = task.not_before.since(now);
            let is_notification =
                self.run(task.run).is_some_and(|run| matches!(run.cause, Cause::Notification(_)));
            return Some(if task.attempt == 0 && !is_notification {
                TaskWait::BatchPause(left)
            } else {
                TaskWait::RetryPause(left)
            });
        }
        if !self.is_released(task) {
            return Some(TaskWait::Parallelism);
        }
        let (line, needs) = self.line_of(id)?;
        if let Some(node) = line.node.as_ref().filter(|node| self.tasks.queue.is_full(node, &line.owner)) {
            return Some(TaskWait::HostFull(node.clone(), TASKS_PER_NODE_MAX));
        }
        let takers = self.takers();
        if takers.is_empty() {
            return Some(TaskWait::NoPeer);
        }
        let able: Vec<Candidate> = able_takers(&takers, &needs).collect();
        let is_shared = able.len() == takers.len();
        let able = crate::opinions::reaching(self, line.node.as_ref(), line.joint, able, &OnceCell::new());
        let wait = if able.is_empty() {
            TaskWait::NoMatchingPeer(needs.iter().filter(|need| need.contains('=')).cloned().collect())
        } else if !able.iter().any(Candidate::has_room) {
            TaskWait::PeersFull
        } else if is_shared && !has_share(&able, self.tasks.queue.given(&line.owner)) {
            TaskWait::ShareUsed
        } else {
            TaskWait::Ready
        };
        Some(wait)
    }

    /// The line of the queue in which a task waits, and what the task needs of a peer according to the current
    /// configuration. `None` for the tasks of people's terminals, which do not wait.
    fn line_of(&self, id: TaskId) -> Option<(Line, Needs)> {
        let task = self.tasks.by_id.get(&id)?;
        let run = self.runs.by_id().get(&task.run)?;
        let action = run.steps.get(task.step as usize).and_then(|step| self.plan(&step.plan))?;
        let content = action.kind.content();
        if content.is_interactive() {
            return None;
        }
        let joint = (content.is_joint() || task.node.is_none() && action.is_one_fab()).then_some(id);
        let line = Line { node: task.node.clone(), owner: run.cause.owner(), needs: action.needs(), joint };
        let needs = self.needs_of_line(&line);
        Some((line, needs))
    }

    /// Gives a task to a peer.
    pub(crate) fn assign(&mut self, id: TaskId, executor: Executor) {
        let deadline = self.globals.clock.elapsed + START_GRACE;
        self.count_held(id, executor);
        let Some(task) = self.tasks.by_id.get_mut(&id) else { return };
        task.state = TaskState::Assigned;
        task.executor = Some(executor);
        task.attempt += 1;
        task.deadline = Some(deadline);
        task.started = None;
        task.exit_code = None;
        task.reason = None;
        self.tasks.deadlines.insert((deadline, id));
        self.notify(Notice::Task(id));
    }

    /// Puts a task that its step has released into the queue: at once, or when its back-off has passed.
    pub(crate) fn enqueue(&mut self, id: TaskId, not_before: Elapsed) {
        if self.is_paused(id)
            || self.tasks.by_id.get(&id).is_some_and(|task| self.followed_by(task).is_some())
        {
            return;
        }
        if not_before > self.globals.clock.elapsed {
            self.tasks.waiting.insert((not_before, id));
        } else if let Some((line, needs)) = self.line_of(id) {
            self.tasks.queue.push(&line, needs, id);
        }
    }

    /// Ends the back-off of a queued task. The extra attempt counts towards the limit only if the action's `retry` would have made it
    /// by now, so the task is still given up at about the same time.
    pub(crate) fn retry_now(&mut self, id: TaskId) {
        let now = self.globals.clock.elapsed;
        if self.task(id).is_none_or(|task| task.not_before <= now) {
            return;
        }
        self.unqueue(id);
        let backoff = self.action_of(id).map(|action| action.retry.backoff).unwrap_or_default();
        if let Some(task) = self.tasks.by_id.get_mut(&id) {
            task.not_before = now;
            if self.globals.clock.wall.since(task.created) < total_pause(task.tries, backoff) {
                task.tries -= 1;
            }
        }
        self.enqueue(id, now);
        self.notify(Notice::Task(id));
    }

    /// Removes a task from the queue, and from the tasks that wait for their back-off to pass.
    pub(crate) fn unqueue(&mut self, id: TaskId) {
        let Some(not_before) = self.tasks.by_id.get(&id).map(|task| task.not_before) else { return };
        self.tasks.waiting.remove(&(not_before, id));
        if let Some((line, _)) = self.line_of(id) {
            self.tasks.queue.remove(&line, id);
        }
    }

    /// Counts a task that was assigned to a peer.
    pub(crate) fn count_held(&mut self, id: TaskId, executor: Executor) {
        if let Some((line, _)) = self.line_of(id) {
            *self.tasks.by_peer.entry(executor.peer).or_default() += 1;
            self.tasks.queue.begin(&line);
        }
    }

    /// Stops counting a task that the peer no longer has.
    pub(crate) fn count_released(&mut self, id: TaskId, executor: Executor) {
        let Some((line, _)) = self.line_of(id) else { return };
        self.tasks.queue.end(&line);
        if let Some(count) = self.tasks.by_peer.get_mut(&executor.peer) {
            *count = count.saturating_sub(1);
        }
    }

    /// Updates what waiting tasks need of a peer, after nodes or JVM profiles have changed.
    pub(crate) fn reconsider_needs(&mut self, made: &Preview) {
        let changed =
            made.changed.iter().filter(|one| one.kind == Kind::Node && one.effect != Effect::Unchanged);
        let nodes: Vec<&Name> = changed.map(|one| &one.name).collect();
        let mut lines: Vec<Line> = nodes.iter().flat_map(|node| self.tasks.queue.lines_on(node)).collect();
        if !nodes.is_empty() {
            lines.extend(self.tasks.queue.joint_lines());
        }
        if made.objects.iter().any(|(before, after)| needs_of_profile(before) != needs_of_profile(after)) {
            lines.extend(self.tasks.queue.lines_with_needs());
        }
        for line in lines {
            let needs = self.needs_of_line(&line);
            self.tasks.queue.set_needs(&line, needs);
        }
    }
}
