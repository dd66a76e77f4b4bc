//! Log files that no host has. Such a log counts 0 for ever, so a slip in its path would look like a quiet service.

use rscaler_model::{Counter, CounterSource, Kind, Name, WatchedLog};
use rscaler_series::KeyRef;
use rscaler_series::labelled::{write_set, write_target};
use rscaler_state::State;

use super::Found;

const MATCHES: &str = "node_log_matches_total";
/// Only a host with the file has this metric.
const UNREAD_BYTES: &str = "node_log_unread_bytes";

pub(super) fn missing_files(state: &State) -> Vec<Found> {
    let mut found = Vec::new();
    for (name, object) in state.objects_of(Kind::Counter) {
        let Some(counter): Option<&Counter> = object.spec.get() else { continue };
        let CounterSource::Linux(linux) = &counter.source else { continue };
        for log in linux.options().logs.iter().filter(|_| linux.filter.accepts(UNREAD_BYTES)) {
            let Some(file) = &log.file else { continue };
            if !is_live(state, name, log, UNREAD_BYTES) && is_live(state, name, log, MATCHES) {
                let message = format!("no host has the file {file} of the log `{}`", log.name);
                let advice = format!("if the path is wrong: `rscaler edit counter {name}`");
                found.push(
                    Found::warning("checks", message, advice)
                        .caused_by("log-missing")
                        .about(Kind::Counter, name),
                );
            }
        }
    }
    found
}

/// Whether the last reading of any host has this metric of the log.
fn is_live(state: &State, counter: &Name, log: &WatchedLog, metric: &str) -> bool {
    let store = state.series();
    let counter = counter.as_str();
    let file = log.file.as_deref().unwrap_or_default();
    let mut set = String::new();
    write_set(
        metric,
        &mut [("log", log.name.as_str()), ("file", file), ("match", log.pattern.as_str())],
        &mut set,
    );
    state.objects_of(Kind::Node).any(|(node, _)| {
        let node = node.as_str();
        let mut target = String::new();
        write_target(&mut [("instance", node), ("job", counter)], &mut target);
        let key = KeyRef { counter, node, jvm: Some(&target), instance: Some(&set) };
        store.id(key).is_some_and(|id| store.live_at(id).is_some())
    })
}
