//! Fuzz targets for everything that clients can send over HTTP. `tests/fuzz` runs them; `rscaler_replication::testing::fuzz` has those
//! for the layers below. Whatever the bytes are, they must be either read or refused.
#![allow(clippy::unwrap_used)]

use serde::Serialize;
use serde::de::DeserializeOwned;

use rscaler_types::{
    Action, Cluster, Counter, ExecuteTrigger, File, HostKeys, JoinToken, Login, MaintenanceWindow, NewLeader,
    Node, Pushed, RunRequest, Secret, Settings, Span, SshProfile, TestTrigger, Time, Token, Trigger, User,
};

/// All fuzz targets of this package.
pub const TARGETS: &[rscaler_codec::fuzz::Target] = &[
    ("bodies", bodies),
    ("documents", crate::routes::fuzz_documents),
    ("event_lines", rscaler_client::fuzz_events),
    ("queries", crate::routes::fuzz_queries),
];

/// Runs the target `name` with `data`.
pub fn run(name: &str, data: &[u8]) {
    let target = TARGETS.iter().find(|(other, _)| *other == name);
    target.expect("fuzzers name targets that there are").1(data);
}

/// If the body can be read as a `T`, it must be the same after it was written and read again.
fn stable<T: Serialize + DeserializeOwned>(body: &[u8]) {
    let Ok(value) = serde_json::from_slice::<serde_json::Value>(body) else { return };
    let Ok(read) = rscaler_types::read::<T>(value) else { return };
    let written = serde_json::to_value(&read).unwrap();
    let again = rscaler_types::read::<T>(written.clone()).unwrap();
    assert_eq!(serde_json::to_value(&again).unwrap(), written);
}

fn scalars(body: &[u8]) {
    let Ok(text) = std::str::from_utf8(body) else { return };
    if let Ok(span) = text.parse::<Span>() {
        assert_eq!(span.to_string().parse::<Span>().unwrap(), span);
    }
    if let Ok(time) = text.parse::<Time>() {
        assert_eq!(time.to_string().parse::<Time>().unwrap(), time);
    }
}

/// A fuzzer's input starts with an index into this list. Only append to it, so that stored inputs keep their meaning.
const SHAPES: &[fn(&[u8])] = &[
    stable::<Pushed>,
    stable::<RunRequest>,
    stable::<Settings>,
    stable::<Login>,
    stable::<ExecuteTrigger>,
    stable::<TestTrigger>,
    stable::<NewLeader>,
    stable::<JoinToken>,
    stable::<HostKeys>,
    stable::<Cluster>,
    stable::<Node>,
    stable::<SshProfile>,
    stable::<Counter>,
    stable::<Trigger>,
    stable::<Action>,
    stable::<File>,
    stable::<Secret>,
    stable::<User>,
    stable::<Token>,
    stable::<MaintenanceWindow>,
    scalars,
    crate::routes::fuzz_pushed,
    crate::routes::fuzz_puts,
];

/// The first byte selects the shape, the rest is the body.
fn bodies(data: &[u8]) {
    let Some((&which, body)) = data.split_first() else { return };
    SHAPES[usize::from(which) % SHAPES.len()](body);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_fuzzers_begin_with_and_what_they_found_harms_nobody() {
        rscaler_codec::fuzz::replay(TARGETS);
    }
}
