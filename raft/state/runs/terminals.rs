//! Terminals that people open on nodes. Each is a run with one task, so that it is recorded, listed and ended like all others.

use std::sync::Arc;

use crate::State;
use crate::planned_step::Planned;
use rscaler_command::{Outcome, Rejection, RejectionKind, Reply};
use rscaler_model::{
    Cause, Executor, Name, OnFailure, Origin, PeerId, RunOwner, Scope, Target, TerminalAction,
};

impl State {
    /// Starts a run, and assigns its task to the session of `peer` at once, because the person is connected to that peer and is waiting.
    pub(crate) fn open_terminal(
        &mut self,
        origin: &Origin,
        node: &Name,
        command: Option<&str>,
        peer: PeerId,
        session: u64,
    ) -> Outcome {
        if self.session(peer).is_none_or(|known| known.epoch != session) {
            return Err(Rejection::conflict("this peer is not connected to the others".to_string()));
        }
        if !self.runs.shares.has_room_for_tasks(&RunOwner::Actor(origin.actor.clone())) {
            let message = "you have too many tasks that have not ended".to_string();
            return Err(Rejection::new(RejectionKind::TooMany, message));
        }
        let action = Arc::new(TerminalAction { command: command.map(str::to_string) }.into_action());
        let step = Planned::inline(&action, &Target::Node, OnFailure::Stop);
        let scope = self.checked_scope(Scope { cluster: None, node: Some(node.clone()) })?;
        let run = self.create_run(Cause::Person(origin.clone()), scope, vec![step], None)?;
        for task in self.tasks_of(run) {
            self.assign(task, Executor { peer, session });
        }
        Ok(Reply::Run(run))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use crate::testing::*;
    use rscaler_command::{Command, EndingResult};
    use rscaler_model::*;

    #[test]
    fn a_terminal_belongs_to_its_peer_at_once_and_takes_no_place_of_other_tasks() {
        let mut driver = Driver::with_peers(2);
        driver.fleet(&["web01"]);
        let peer = PeerId(2);
        let session = driver.state.session(peer).unwrap().epoch;
        let open = Command::OpenTerminal { node: name("web01"), command: None, peer, session };
        for _ in 0..6 {
            driver.apply(open.clone()).unwrap();
        }
        for task in 1..=6 {
            assert_eq!(driver.task(task).executor, Some(Executor { peer, session }), "task {task}");
        }
        driver.run_on_web(command(|_| ()));
        assert_eq!(driver.task(7).state, TaskState::Assigned, "the node has room for a script");
        driver.begin(1);
        driver.finish(1, EndingResult::Succeeded);
        assert_eq!(driver.state.run(RunId(1)).unwrap().state, RunState::Succeeded);
        let late = Command::OpenTerminal { node: name("web01"), command: None, peer, session: session + 9 };
        assert!(driver.apply(late).is_err(), "the session is over");
    }
}
