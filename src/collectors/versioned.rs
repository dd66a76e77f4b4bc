//! The rules for readings and evaluations that depend on the feature level. [`super::frozen`] has their earlier versions.

use rscaler_command::RuleHealth;
use rscaler_model::{Alert, Counter, Signal};
use rscaler_planners::issues::signals;
use rscaler_planners::opinions::Answer;
use rscaler_promql::Inputs;
use rscaler_state::{ActiveAlert, State};

use crate::read_result::ReadResult;
use crate::rules::unmeasured::{self, EvaluationTimes, LastSeen, Unmeasured};

rscaler_state::versioned_rules! {
    // Whether the warning of a reading means that series are missing.
    fn is_incomplete(state: &State, counter: &Counter, read: &ReadResult) -> bool
        = |_, counter, read| read.is_incomplete || counter.is_labelled();
    fn signal(state: &State, inputs: &Inputs) -> Option<Signal>
        = |state, inputs| signals::of(inputs, |name| state.counter(name));
    fn wrong_answer(state: &State, status: u16) -> Answer = |_, status| Answer::Error(status);
    fn partial_health(state: &State, why: String) -> RuleHealth = |_, why| RuleHealth::Partial(why);
    fn may_stay_unmeasured(state: &State, active: &ActiveAlert, times: &EvaluationTimes) -> bool
        = unmeasured::may_stay_unmeasured;
    fn last_seen(state: &State, active: &ActiveAlert, times: &EvaluationTimes) -> LastSeen
        = unmeasured::last_seen;
    fn mark_unmeasured(state: &State, alert: &Alert, gap: &Unmeasured) -> Option<Alert>
        = unmeasured::mark_unmeasured;
}
