//! Finds out what a counter does with the servers that a cluster names.

use rscaler_model::{CounterSource, Name, Value};
use rscaler_state::State;
use rscaler_state::servers::NAMED;

/// Whether a counter honors configuration entries for single servers. The script of an earlier release does not.
pub fn follows_names(state: &State, counter: &Name) -> bool {
    match state.counter(counter).map(|spec| &spec.source) {
        Some(CounterSource::Jvm(_)) => true,
        Some(CounterSource::Ssh(ssh)) => match &ssh.script {
            Value::Inline(script) => script.contains(NAMED),
            _ => true,
        },
        _ => false,
    }
}
