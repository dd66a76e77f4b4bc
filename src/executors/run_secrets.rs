//! Finds the secrets of a run's other steps. A step may print what an earlier one has written to the host, so its output masks them too.

use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_handle::Handle;
use rscaler_model::{Argument, Kind, Name, Spec, Task, Value};
use rscaler_state::State;

/// The secrets of other steps fill at most half of a mask, so that they don't displace the task's own.
const BYTES_MAX: usize = 32 << 10;

/// The secrets that a step receives, before they are decrypted.
#[derive(Default)]
struct Sources {
    stored: BTreeSet<Name>,
    /// The hidden values of parameters, including secret results, with their names.
    arguments: Vec<(String, Argument)>,
}

impl Sources {
    fn add_step(&mut self, state: &State, task: &Task, step: u32) {
        let run_step = state.run(task.run).and_then(|run| run.steps.get(step as usize));
        let Some(action) = run_step.and_then(|run_step| state.plan(&run_step.plan)) else { return };
        for ((kind, name), _) in Spec::Action(Arc::clone(action)).references() {
            if kind == Kind::Secret {
                self.stored.insert(name);
            }
        }
        let arguments = state.arguments_of(&Task { step, ..task.clone() }).into_iter();
        self.arguments.extend(arguments.filter(|(_, argument)| matches!(argument, Argument::Hidden(_))));
    }

    /// A secret that can't be read is left out. The step that needs it reports that.
    fn open(&self, handle: &Handle) -> BTreeSet<Vec<u8>> {
        let mut secrets = BTreeSet::new();
        for name in &self.stored {
            secrets.extend(rscaler_inventory::bytes(handle, &Value::Secret(name.clone()), |_| ()));
        }
        for (name, argument) in &self.arguments {
            secrets
                .extend(rscaler_inventory::argument(handle, name, argument, |_| ()).map(String::into_bytes));
        }
        secrets
    }
}

/// Returns the secrets that other steps of the task's run receive, and that the task does not.
pub(crate) fn of_other_steps(handle: &Handle, task: &Task) -> Vec<Vec<u8>> {
    let mut own = Sources::default();
    let mut others = Sources::default();
    handle.read(|state| {
        let count = state.run(task.run).map_or(0, |run| run.steps.len());
        for step in (0..).take(count) {
            let sources = if step == task.step { &mut own } else { &mut others };
            sources.add_step(state, task, step);
        }
    });
    let mut secrets = Vec::from_iter(others.open(handle).difference(&own.open(handle)).cloned());
    // Passwords come before long keys.
    secrets.sort_by_key(Vec::len);
    let mut bytes = 0;
    secrets.retain(|secret| {
        bytes += secret.len();
        bytes <= BYTES_MAX
    });
    secrets
}
