//! Triggers with an expression. Their watch reads no samples: it is told the phase of each result, and keeps the alarms.

use std::time::Duration;

use super::{Environment, Mode, Plan, TriggerEvent, Watch};
use rscaler_model::{
    Aggregate, ExpressionTrigger, Matching, Name, NoData, Notify, Phase, Subject, SubjectState, Timestamp,
    Trigger,
};

impl Plan {
    /// A plan for a trigger with an expression.
    #[doc(hidden)]
    pub fn of_results(trigger: &ExpressionTrigger) -> Plan {
        let without_conditions = Trigger {
            // Each result has its own cluster, which the environment knows.
            cluster: Name::first(),
            conditions: Vec::new(),
            matching: Matching::Any,
            hold: trigger.hold,
            aggregate: Aggregate::Each,
            per: trigger.per,
            cooldown: trigger.cooldown,
            no_data: NoData::Ignore,
            enabled: true,
            steps: Vec::new(),
            notify: Notify::default(),
        };
        Plan { mode: Mode::Results, ..Plan::new(&without_conditions, |_| Duration::ZERO) }
    }
}

impl Watch {
    /// Gives a result its phase at the time `at`, and updates its alarm.
    #[doc(hidden)]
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
