//! Holds and waits in the forms of release 0.3.0. Old logs depend on them, so they never change.

use serde::{Deserialize, Serialize};

use crate::State;
use crate::triggers::window_names::{by_name_alone, window_name};
use rscaler_model::holds::StepWait;
use rscaler_model::level::FACTS;
use rscaler_model::{Name, stored};

fn has_typed_holds(state: &State) -> bool {
    state.level_in_log() >= FACTS
}

/// The row of a run that waits. Once all peers know [`FACTS`], it is always written as `Typed`.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Hold {
    /// A [`window_name`].
    Mute(Name),
    Parallelism,
    /// An earlier run of the job of this name.
    #[since(rscaler_model::level::JOBS)]
    Job(Name),
    /// Any other reason, in words.
    #[since(rscaler_model::level::SCALING)]
    Machine(String),
    #[since(FACTS)]
    Typed(StepWait),
}

impl Hold {
    pub(crate) fn new(state: &State, wait: &StepWait) -> Hold {
        if has_typed_holds(state) { Hold::Typed(wait.clone()) } else { Hold::untyped(wait) }
    }

    fn untyped(wait: &StepWait) -> Hold {
        match wait {
            StepWait::Held(hold) => Hold::Mute(window_name(hold)),
            StepWait::Parallelism => Hold::Parallelism,
            StepWait::EarlierRun(job) => Hold::Job(job.clone()),
            other => Hold::Machine(other.to_string()),
        }
    }

    pub(crate) fn wait(&self) -> StepWait {
        match self {
            Hold::Mute(name) => StepWait::Held(by_name_alone(name)),
            Hold::Parallelism => StepWait::Parallelism,
            Hold::Job(job) => StepWait::EarlierRun(job.clone()),
            Hold::Machine(sentence) => StepWait::Untyped(sentence.clone()),
            Hold::Typed(wait) => wait.clone(),
        }
    }

    /// Whether the row stands for `wait`, in either form.
    pub(crate) fn is(&self, wait: &StepWait) -> bool {
        match self {
            Hold::Typed(known) => known == wait,
            older => *older == Hold::untyped(wait),
        }
    }
}
