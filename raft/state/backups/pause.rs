//! Pauses a restored control plane, and resumes it. While paused, it shows its data and accepts changes, but gives no peer any work and
//! decides nothing. Only a restore can pause it, so a peer needs to wait for the end of the pause only once, when it starts.

use crate::State;
use crate::history::NewFact;
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{FactType, Origin, level};

impl State {
    /// Whether the control plane is paused. It must then not contact hosts, clouds, stores or receivers.
    pub fn is_plane_paused(&self) -> bool {
        self.globals.is_paused
    }

    /// Pauses a restored state. This happens after [`State::refound`], and before the first entry.
    pub fn pause_plane(&mut self) {
        // Raise the feature level so that an older peer can't join: it would ignore the pause.
        self.remember_level(level::BACKUPS);
        self.globals.is_paused = true;
        self.globals_changed.set();
    }

    /// Refuses what a paused control plane must not do.
    ///
    /// # Errors
    /// A conflict that says how to end the pause.
    pub fn check_not_paused(&self) -> Result<(), Rejection> {
        if !self.is_plane_paused() {
            return Ok(());
        }
        let message = "this control plane was restored paused, and contacts nothing until `rscaler resume`";
        Err(Rejection::conflict(message.to_string()))
    }

    pub(crate) fn resume_plane(&mut self, origin: &Origin) -> Outcome {
        if !std::mem::take(&mut self.globals.is_paused) {
            crate::ownership::confirm_hosts(self);
            return Ok(Reply::Done);
        }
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

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use crate::testing::{Driver, name, pushed, schedule};
    use rscaler_command::Command;

    #[test]
    fn a_paused_control_plane_gives_no_work_until_it_is_resumed() {
        let mut driver = Driver::with_peers(1);
        driver.state.pause_plane();
        driver.fleet(&["web01"]);
        driver.put("nightly", schedule(|_| ()));
        driver.pass(5_000);
        driver.restart();
        assert_eq!(driver.state.assignments().count(), 0);
        let refused = driver.apply(Command::ExecuteSchedule(name("nightly"))).unwrap_err();
        assert!(refused.message.contains("rscaler resume"), "{refused:?}");
        assert_eq!(driver.apply(pushed(&[("web01", 1, 9.0)])).unwrap_err(), refused);

        driver.apply(Command::Resume).unwrap();
        assert_eq!(driver.state.assignments().count(), 1);
        driver.apply(Command::ExecuteSchedule(name("nightly"))).unwrap();
    }
}
