//! Pauses a restored or recovered control plane, and resumes it. While paused, it accepts changes and runs what people start, but does
//! nothing by itself. After a recovery it also watches and notifies. After a restore it is *isolated*, because the original may still run.

use super::versioned;
use crate::State;
use crate::history::NewFact;
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{Cause, FactType, Origin, RunId, TaskId, level};

impl State {
    /// Whether the control plane is paused. It must then change no host, cloud or load balancer by itself.
    pub fn is_plane_paused(&self) -> bool {
        self.globals.is_paused
    }

    /// Whether the control plane is paused after a restore. It must then not even read hosts, or contact stores and receivers. Only a
    /// restore isolates it, so a peer needs to wait for the end of that only once, when it starts.
    pub fn is_plane_isolated(&self) -> bool {
        self.globals.is_paused && self.globals.recovered_after.is_none()
    }

    /// Applies [`rscaler_command::Command::Pause`]. An isolated control plane stays isolated.
    pub(crate) fn pause_after_recovery(&mut self) -> Outcome {
        self.globals.recovered_after = (!self.is_plane_isolated()).then_some(RunId(self.globals.next_run));
        self.globals.is_paused = true;
        self.globals_changed.set();
        Ok(Reply::Done)
    }

    /// Refuses a new run that the pause does not allow.
    pub(crate) fn check_pause_allows(&self, cause: &Cause) -> Result<(), Rejection> {
        refuse_if(self.is_plane_paused() && !versioned::runs_during_pause(self, cause))
    }

    /// Whether a task waits for the end of the pause, because its run began before the recovery. Notifications don't wait.
    pub(crate) fn waits_for_resume(&self, task: TaskId) -> bool {
        let Some(last) = self.globals.recovered_after else { return false };
        let Some(run) = self.task(task).and_then(|task| self.run(task.run)) else { return false };
        run.id <= last && !matches!(run.cause, Cause::Notification(_))
    }

    /// Pauses a restored state. This happens after [`State::refound`], and before the first entry.
    pub fn pause_plane(&mut self) {
        // Raise the feature level so that an older peer can't join: it would ignore the pause.
        self.remember_level(level::BACKUPS);
        self.globals.is_paused = true;
        self.globals_changed.set();
    }

    /// Refuses what an isolated control plane must not do.
    ///
    /// # Errors
    /// A conflict that says how to end the pause.
    pub fn check_not_isolated(&self) -> Result<(), Rejection> {
        refuse_if(self.is_plane_isolated())
    }

    pub(crate) fn resume_plane(&mut self, origin: &Origin) -> Outcome {
        if !std::mem::take(&mut self.globals.is_paused) {
            crate::ownership::confirm_hosts(self);
            return Ok(Reply::Done);
        }
        self.globals.recovered_after = None;
        // The samples that are missing because of the pause must not fire triggers.
        self.globals.resumed = self.globals.clock.wall;
        self.globals_changed.set();
        let first = self.peers().next().map(|(peer, _)| peer);
        if let Some(first) = first {
            self.record(origin.clone(), NewFact::new(FactType::PlaneResumed).peer(first));
        }
        crate::messages::unsent::await_readings(self);
        self.rebalance();
        self.dispatch();
        Ok(Reply::Done)
    }
}

/// Whether a run with this cause may begin during a pause.
pub(super) fn runs_during_pause(state: &State, cause: &Cause) -> bool {
    match cause {
        Cause::Notification(_) => !state.is_plane_isolated(),
        _ => matches!(cause, Cause::Person(_) | Cause::Execute { .. } | Cause::ExecuteSchedule { .. }),
    }
}

fn refuse_if(is_paused: bool) -> Result<(), Rejection> {
    if !is_paused {
        return Ok(());
    }
    Err(Rejection::conflict(
        "this control plane is paused, and does nothing by itself until `rscaler resume`".to_string(),
    ))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use crate::testing::{Driver, name, pushed, schedule};
    use rscaler_command::Command;
    use rscaler_model::{Cause, TaskId, TaskState};

    fn states_of_tasks(driver: &Driver) -> Vec<TaskState> {
        (1..).map_while(|id| Some(driver.state.task(TaskId(id))?.state)).collect()
    }

    #[test]
    fn a_restored_control_plane_works_only_for_people_until_it_is_resumed() {
        let mut driver = Driver::with_peers(1);
        driver.state.pause_plane();
        driver.fleet(&["web01"]);
        driver.put("nightly", schedule(|_| ()));
        driver.pass(5_000);
        driver.restart();
        assert_eq!(driver.state.assignments().count(), 0);
        let refused = driver.apply(pushed(&[("web01", 1, 9.0)])).unwrap_err();
        assert!(refused.message.contains("rscaler resume"), "{refused:?}");
        driver.apply(Command::ExecuteSchedule(name("nightly"))).unwrap();
        assert_eq!(states_of_tasks(&driver), [TaskState::Assigned]);

        driver.apply(Command::Resume).unwrap();
        assert_eq!(driver.state.assignments().count(), 1);
    }

    #[test]
    fn a_recovered_control_plane_watches_but_holds_its_earlier_runs_and_starts_none_by_itself() {
        let mut driver = Driver::with_peers(0);
        driver.fleet(&["web01"]);
        driver.put("nightly", schedule(|_| ()));
        driver.apply(Command::ExecuteSchedule(name("nightly"))).unwrap();
        driver.admit(1);
        driver.apply(Command::Pause).unwrap();
        driver.open(1, 1);
        driver.pass(5_000);
        driver.restart();
        assert_eq!(
            (driver.state.assignments().count(), states_of_tasks(&driver)),
            (1, vec![TaskState::Queued])
        );
        let by_itself = Cause::Schedule { schedule: name("nightly"), at: driver.state.clock().wall };
        assert!(driver.state.check_pause_allows(&by_itself).is_err());

        driver.apply(Command::Resume).unwrap();
        driver.pass(3_000);
        assert_eq!(states_of_tasks(&driver), [TaskState::Assigned]);
        assert!(driver.state.check_pause_allows(&by_itself).is_ok());
    }
}
