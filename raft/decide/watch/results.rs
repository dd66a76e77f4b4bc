//! Triggers with an expression. Their watch reads no samples: it is given the phase of each result, and keeps the alarms.

use super::{Environment, TriggerEvent, Watch};
use rscaler_model::{Phase, Subject, SubjectState, Timestamp};

impl Watch {
    /// Gives a result its phase at the time `at`, and updates its alarm.
    pub fn set_phase(
        &mut self,
        subject: Subject,
        phase: Phase,
        at: Timestamp,
        env: &impl Environment,
        out: &mut Vec<TriggerEvent>,
    ) {
        self.enter(subject, SubjectState { phase, seen: None }, at, env, out);
    }
}
