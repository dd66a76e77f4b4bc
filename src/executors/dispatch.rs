//! Starts attempts when tasks are assigned to this peer, and stops them when the tasks are taken away.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use futures::future::BoxFuture;
use rscaler_command::{EndingResult, Progress};
use rscaler_handle::Handle;
use rscaler_handle::shared_state::Committed;
use rscaler_model::{Action, ActionKind, Cause, Kind, Name, Task, TaskId, TaskState};
use rscaler_state::{Notice, State};
use tokio::sync::Semaphore;
use tokio::sync::broadcast::error::RecvError;
use tokio::task::{JoinError, JoinSet};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, Span, error, error_span, info};

use super::attempt::{AttemptRunner, Signals};
use super::report::{ReportLoop, Reporter, reporter};
use super::{Executor, Prompts, ending};
use rscaler_lease::Lease;
use rscaler_metrics::Metrics;

/// Limits of a [`Dispatcher`].
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// How many attempts run at once. The session's capabilities contain the same number, so that the leader assigns
    /// no more tasks.
    pub tasks_max: u32,
    /// Where answers to questions of tasks arrive.
    pub prompts: Prompts,
}

/// The loop that starts and stops attempts.
pub struct Dispatcher {
    handle: Handle,
    lease: Lease,
    executor: Arc<dyn Executor<ActionKind>>,
    metrics: Arc<Metrics>,
    reporter: Reporter,
    prompts: Prompts,
    reports: Option<ReportLoop>,
    slots: Arc<Semaphore>,
    known: HashMap<TaskId, RunningAttempt>,
    attempts: JoinSet<()>,
    /// The task and the session of each future in `attempts`.
    tasks_by_future: HashMap<tokio::task::Id, (Arc<Task>, u64)>,
}

/// An attempt that runs on this peer.
struct RunningAttempt {
    attempt: u32,
    session: u64,
    signals: Signals,
}

/// What the state says about a task.
struct TaskView {
    task: Arc<Task>,
    action: Option<Arc<Action>>,
}

impl Dispatcher {
    /// Creates a dispatcher for the tasks of this peer.
    pub fn new(
        handle: Handle,
        lease: Lease,
        executor: Arc<dyn Executor<ActionKind>>,
        options: &Options,
        metrics: Arc<Metrics>,
    ) -> Dispatcher {
        let (reporter, reports) = reporter(handle.clone(), lease.clone(), Arc::clone(&metrics));
        Dispatcher {
            handle,
            lease,
            executor,
            metrics,
            reporter,
            prompts: options.prompts.clone(),
            reports: Some(reports),
            slots: Arc::new(Semaphore::new(options.tasks_max as usize)),
            known: HashMap::new(),
            attempts: JoinSet::new(),
            tasks_by_future: HashMap::new(),
        }
    }

    /// Runs until `drain` is cancelled and no attempt is left. After `drain` it starts no task, and hands back those that have
    /// not started. After `stop` it ends the tasks that have started, except for commands: those go on until
    /// the session ends, and the next attempt attaches to them.
    pub fn run(mut self, drain: CancellationToken, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let Some(reports) = self.reports.take() else { return };
            let reporting = reports.run();
            let dispatching = async move {
                self.dispatch(&drain, &stop).await;
                // This drops the last reporter, which ends the loop of `reports`.
                drop(self);
            };
            tokio::join!(dispatching, reporting);
        })
    }

    async fn dispatch(&mut self, drain: &CancellationToken, stop: &CancellationToken) {
        let mut notices = self.handle.subscribe_to_work();
        let mut session = None;
        let mut is_draining = false;
        loop {
            if drain.is_cancelled() {
                if !is_draining {
                    // Scan once more, so that tasks that were just assigned are handed back now and not when the session ends.
                    is_draining = true;
                    session = self.lease.tenure();
                    self.rescan(session, drain, stop);
                }
                if self.attempts.is_empty() {
                    return;
                }
            }
            tokio::select! {
                biased;
                now = self.lease.tenure_changed_from(session) => {
                    session = now;
                    self.rescan(session, drain, stop);
                }
                ended = self.attempts.join_next_with_id(), if !self.attempts.is_empty() => self.ended(ended),
                notice = notices.recv() => match notice {
                    Ok(committed) => self.handle_notices(&committed, session, drain, stop),
                    Err(RecvError::Lagged(_)) => self.rescan(session, drain, stop),
                    Err(RecvError::Closed) => return,
                },
                // Only wakes the loop, which then checks `drain` above.
                () = drain.cancelled(), if !drain.is_cancelled() => {}
            }
        }
    }

    fn ended(&mut self, ended: Option<Result<(tokio::task::Id, ()), JoinError>>) {
        match ended {
            Some(Ok((id, ()))) => {
                self.tasks_by_future.remove(&id);
            }
            Some(Err(error)) => {
                if let Some((task, session)) = self.tasks_by_future.remove(&error.id()) {
                    let _entered = self.handle.read(|state| attempt_span(state, &task)).entered();
                    error!(%error, "an attempt panicked");
                    self.report_unknown(&task, session, "its executor panicked");
                }
            }
            None => {}
        }
    }

    fn handle_notices(
        &mut self,
        committed: &Committed,
        session: Option<u64>,
        drain: &CancellationToken,
        stop: &CancellationToken,
    ) {
        if committed.notices.contains(&Notice::Everything) {
            return self.rescan(session, drain, stop);
        }
        let ids = committed.notices.iter().filter_map(|notice| match notice {
            Notice::Task(id) => Some(*id),
            _ => None,
        });
        let ids: Vec<TaskId> = ids.collect();
        if ids.is_empty() {
            return;
        }
        let views: Vec<(TaskId, Option<TaskView>)> = self.handle.read(|state| {
            ids.into_iter().map(|id| (id, state.task(id).map(|task| view_of(state, task)))).collect()
        });
        for (id, view) in views {
            self.reconcile(id, view, session, drain, stop);
        }
    }

    /// Compares all tasks with the state: at the start, for a new session, and if notices were missed.
    fn rescan(&mut self, session: Option<u64>, drain: &CancellationToken, stop: &CancellationToken) {
        let local = self.handle.local();
        let ours: HashMap<TaskId, TaskView> = self.handle.read(|state| {
            let ours = state.open_tasks().filter(|task| task.executor.is_some_and(|e| e.peer == local));
            ours.map(|task| (task.id, view_of(state, task))).collect()
        });
        let gone: Vec<TaskId> = self.known.keys().filter(|id| !ours.contains_key(id)).copied().collect();
        for id in gone {
            self.reconcile(id, None, session, drain, stop);
        }
        for (id, view) in ours {
            self.reconcile(id, Some(view), session, drain, stop);
        }
    }

    /// Starts, cancels or revokes the attempt at one task, to match what the state says about it.
    fn reconcile(
        &mut self,
        id: TaskId,
        view: Option<TaskView>,
        session: Option<u64>,
        drain: &CancellationToken,
        stop: &CancellationToken,
    ) {
        let current = view.filter(|view| {
            session.is_some() && view.task.executor.map(|executor| executor.session) == session
        });
        if let Some(known) = self.known.get(&id) {
            let is_current = current
                .as_ref()
                .is_some_and(|view| known.attempt == view.task.attempt && Some(known.session) == session);
            if !is_current {
                // If this attempt has already reported its end, this has no effect.
                known.signals.revoke.cancel();
                self.known.remove(&id);
            }
        }
        let (Some(view), Some(session)) = (current, session) else { return };
        if let Some(known) = self.known.get(&id) {
            if view.task.cancel_requested {
                known.signals.cancel.cancel();
            }
            return;
        }
        let Some(mut action) = view.action else { return };
        if self.handle.read(|state| state.run(view.task.run).is_some_and(|run| state.updates_balancer(run))) {
            action = Arc::new(rscaler_model::Action { timeout: action.short_timeout(), ..(*action).clone() });
        }
        let signals = Signals { drain: drain.clone(), stop: stop.clone(), ..Signals::default() };
        if view.task.cancel_requested {
            signals.cancel.cancel();
        }
        let known = RunningAttempt { attempt: view.task.attempt, session, signals: signals.clone() };
        let _entered = self.handle.read(|state| attempt_span(state, &view.task)).entered();
        if view.task.state == TaskState::Running {
            error!(task = id.0, "the state says that this peer runs it, but it does not");
            self.report_unknown(&view.task, session, "its executor lost track of it");
            return;
        }
        info!(task = id.0, attempt = view.task.attempt, "task taken");
        self.known.insert(id, known);
        let attempt = AttemptRunner {
            executor: Arc::clone(&self.executor),
            task: view.task,
            action,
            session,
            reporter: self.reporter.clone(),
            prompts: self.prompts.clone(),
            permit: self.lease.permit(session),
            signals,
            slots: Arc::clone(&self.slots),
            metrics: Arc::clone(&self.metrics),
            taken: Instant::now(),
            has_ended: AtomicBool::new(false),
        };
        let task = Arc::clone(&attempt.task);
        let future = self.attempts.spawn(attempt.run().in_current_span());
        self.tasks_by_future.insert(future.id(), (task, session));
    }

    /// Reports a task that no attempt here works on as ended, so that nobody has to wait for its deadline.
    fn report_unknown(&mut self, task: &Arc<Task>, session: u64, why: &'static str) {
        let reporter = self.reporter.clone();
        let task = Arc::clone(task);
        self.attempts.spawn(async move {
            let unknown = ending(EndingResult::Unknown, None, why);
            reporter.report(task.id, task.attempt, session, [Progress::Finished(unknown)]).await;
        });
    }
}

fn view_of(state: &State, task: &Arc<Task>) -> TaskView {
    TaskView { task: Arc::clone(task), action: state.action_of(task.id) }
}

/// Creates the tracing span of a task's current attempt. It has the level `error`, so that the log filter `warn` keeps it.
fn attempt_span(state: &State, task: &Task) -> Span {
    let Some(run) = state.run(task.run) else {
        return error_span!("attempt", task = task.id.0, attempt = task.attempt, run = task.run.0);
    };
    let mut host = task.node.as_ref().or(run.scope.node.as_ref());
    let mut trigger = run.cause.trigger();
    // A notification runs on no host, so its span names the trigger and the host that it reports.
    if let Cause::Notification(message) = &run.cause
        && let (Kind::Trigger, name) = &message.source
    {
        trigger = Some(name);
        if let ([only], []) | ([], [only]) = (&message.firing.nodes[..], &message.recovered.nodes[..]) {
            host = Some(only);
        }
    }
    let cluster = host.and_then(|host| state.node(host)).map(|node| &node.cluster);
    let action = run.steps.get(task.step as usize).and_then(|step| step.action.as_ref());
    error_span!(
        "attempt",
        task = task.id.0,
        attempt = task.attempt,
        run = run.id.0,
        step = task.step + 1,
        job = run.job.as_ref().map(|job| job.name.as_str()),
        action = action.map(Name::as_str),
        trigger = trigger.map(Name::as_str),
        host = host.map(Name::as_str),
        cluster = cluster.or(run.scope.cluster.as_ref()).map(Name::as_str),
    )
}
