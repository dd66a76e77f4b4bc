//! Carries out tasks: messages through the route of their peer, restarts, the scheduled script, and evidence.

use std::sync::Arc;

use rscaler_command::{Command, EndingResult, Progress, Reply, TaskReport};
use rscaler_model::{Cause, Name, Status, Task, TaskFailure, TaskId, TaskState};
use rscaler_state::State;
use rscaler_state::testing::{finished, name};

use super::Shift;
use super::fleet::Destination;
use super::oracle::{Message, Outage, Violation};
use crate::Seconds;

const BOOTS_AFTER: Seconds = 30;
const RESTART_ENDS_AFTER: Seconds = 45;

impl Shift {
    pub(super) fn execute(&mut self) -> Result<(), Violation> {
        let tasks: Vec<TaskId> = self.peers.read(|state| state.open_tasks().map(|task| task.id).collect());
        for id in tasks {
            let task = self.peers.read(|state| Arc::clone(state.task(id).unwrap()));
            let result = match task.state {
                TaskState::Assigned | TaskState::Running if task.cancel_requested => {
                    Some(EndingResult::Cancelled)
                }
                TaskState::Assigned if !self.report(&task, Progress::Started) => None,
                TaskState::Assigned | TaskState::Running => self.work(&task)?,
                _ => None,
            };
            if let Some(result) = result {
                let Progress::Finished(mut ending) = finished(result) else { panic!("it ends a task") };
                if let Some(host) = self.unreached_host(&task)
                    && result == EndingResult::Failed
                {
                    (ending.exit_code, ending.failure) = (None, Some(TaskFailure::Unreachable(vec![host])));
                }
                self.report(&task, Progress::Finished(ending));
            }
        }
        Ok(())
    }

    /// `None` if the task goes on.
    fn work(&mut self, task: &Task) -> Result<Option<EndingResult>, Violation> {
        if let Some(message) = self.peers.read(|state| message_of(state, task)) {
            if !self.fleet.has_route(task.executor.unwrap().peer, message.receiver) {
                return Ok(Some(EndingResult::Failed));
            }
            if message.receiver == Destination::Pager && self.fleet.is_key_wrong {
                self.oracle.has_pager_refused = true;
                return Ok(Some(EndingResult::Refused));
            }
            self.oracle.accept(self.fleet.now, message)?;
        } else if self.peers.read(|state| state.run(task.run).unwrap().cause.schedule().is_some()) {
            if self.fleet.is_script_broken || self.unreached_host(task).is_some() {
                return Ok(Some(EndingResult::Failed));
            }
        } else if self.peers.read(|state| {
            let action = &state.run(task.run).unwrap().steps[task.step as usize].action;
            [Some(name("restart")), Some(name("reboot"))].contains(action)
        }) {
            return Ok(self.restart(task));
        }
        Ok(Some(EndingResult::Succeeded))
    }

    fn unreached_host(&self, task: &Task) -> Option<Name> {
        task.node.clone().filter(|host| !self.fleet.reaches_host(task.executor.unwrap().peer, host.as_str()))
    }

    fn restart(&mut self, task: &Task) -> Option<EndingResult> {
        let now = self.fleet.now;
        let host = self.fleet.hosts.get_mut(task.node.as_ref().unwrap().as_str()).unwrap();
        match now - *host.restarting_since.get_or_insert(now) {
            0 => host.is_dead = true,
            BOOTS_AFTER => host.boot(now),
            RESTART_ENDS_AFTER => host.restarting_since = None,
            _ => {}
        }
        host.restarting_since.is_none().then_some(EndingResult::Succeeded)
    }

    fn report(&self, task: &Task, progress: Progress) -> bool {
        let session = task.executor.unwrap().session;
        let report = TaskReport { task: task.id, attempt: task.attempt, session, progress };
        self.peers.apply(Command::TaskReports(vec![report])) == Reply::Reports(vec![true])
    }
}

fn message_of(state: &State, task: &Task) -> Option<Message> {
    let run = state.run(task.run)?;
    let Cause::Notification(notification) = &run.cause else { return None };
    let trigger = notification.source.1.as_str();
    let (alerts, _) = state.alerts_of_run(run);
    let firing = alerts.iter().filter(|listed| listed.fires).map(|listed| {
        let watcher = match listed.alert.labels.get("counter") {
            Some(counter) if trigger == "rscaler.check-fails" => counter.as_str(),
            _ => trigger,
        };
        Outage::new(watcher, listed.alert.label("node"))
    });
    let is_page = run.steps[0].action == Some(name("pager"));
    let key = state.key_of_message(run);
    let firing = match notification.status {
        Status::Firing => firing.collect(),
        Status::Failed => vec![Outage::new(trigger, "")],
        Status::Recovered | Status::Waiting => Vec::new(),
    };
    // Without a key of its own, each failure opens another alert in a pager.
    let is_single = notification.status == Status::Failed && key == 0;
    Some(Message {
        receiver: if is_page { Destination::Pager } else { Destination::Chat },
        key: if is_single { format!("run-{}", run.id) } else { format!("{trigger}-{key}") },
        firing,
        is_lasting: is_page || !is_single,
    })
}
