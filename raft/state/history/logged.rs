//! Stores up to which event the leaders have written events to their process logs. The next leader continues from there.

use rscaler_command::{Outcome, Reply};
use rscaler_model::EventId;

use crate::State;

/// The newest event that a leader has reported as logged. `None` before the first report.
pub fn last_logged_event(state: &State) -> Option<EventId> {
    state.globals.last_logged_event
}

impl State {
    pub(crate) fn note_events_logged(&mut self, last: EventId) -> Outcome {
        // Keep the greater id, because a former leader's report can arrive after that of its successor.
        self.globals.last_logged_event = self.globals.last_logged_event.max(Some(last));
        self.globals_changed.set();
        Ok(Reply::Done)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::Command;
    use rscaler_model::level::FEATURE_LEVEL;

    use super::*;
    use crate::testing::Driver;

    #[test]
    fn the_position_survives_a_restart_and_never_moves_back() {
        let mut driver = Driver::at_level(FEATURE_LEVEL, 1);
        driver.apply(Command::EventsLogged(EventId(2))).unwrap();
        driver.restart();
        driver.apply(Command::EventsLogged(EventId(1))).unwrap();
        assert_eq!(last_logged_event(&driver.state), Some(EventId(2)));
    }
}
