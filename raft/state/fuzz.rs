//! The fuzz targets of the state machine, for `rscaler_replication::testing::fuzz`. They apply arbitrary log entries and load arbitrary
//! snapshot rows.
#![allow(clippy::unwrap_used)]

use super::State;
use super::testing::{Driver, trigger};
use rscaler_codec::fuzz::{parts, stable};
use rscaler_command::{Command, Proposal};
use rscaler_model::Timestamp;
use rscaler_series::fuzz::sealed;
use rscaler_series::{DICTIONARY_PREFIX, HEAD_PREFIX, INFO_PREFIX};

/// A control plane with peers, nodes and a trigger, to which entries are applied.
pub fn settled() -> Driver {
    let mut driver = Driver::with_peers(2);
    driver.fleet(&["web01", "web02"]);
    driver.put("hot", trigger(|_| ()));
    driver
}

/// Splits `data` into parts, and applies each part as a proposal. An empty part advances the time by a second, and a part of a single byte
/// causes a restart.
pub fn apply(data: &[u8]) {
    let mut driver = settled();
    for part in parts(data) {
        match part {
            [] => {
                let wall = Timestamp(driver.state.clock().wall.0.saturating_add(1000));
                let _ = driver.apply(Command::Tick { term: u64::MAX, first: false, delta_ms: 1000, wall });
            }
            [_] => driver.restart(),
            _ => {
                if let Some(proposal) = stable::<Proposal>(part) {
                    let _ = driver.propose(proposal);
                }
            }
        }
    }
    driver.restart();
    let _ = driver.state.next_deadline();
}

/// Loads rows of a snapshot. The first byte of each is the length of its key.
pub fn rows(data: &[u8]) {
    let mut rows = Vec::new();
    for part in parts(data) {
        let Some((len, rest)) = part.split_first() else { continue };
        let (key, value) = rest.split_at(usize::from(*len).min(rest.len()));
        let of_series =
            [DICTIONARY_PREFIX, HEAD_PREFIX, INFO_PREFIX].iter().any(|prefix| key.first() == Some(prefix));
        rows.push((key.to_vec(), if of_series { sealed(value) } else { value.to_vec() }));
    }
    let Ok(mut state) = State::load(rows, [], 9) else { return };
    let digest = state.digest();
    for change in state.undigested().into_iter().flat_map(|changed| changed.rows) {
        let value = change.value.map(|make| make());
        assert_eq!(state.row(&change.key), value, "{:?}", rscaler_codec::encode_plain(&change.key));
    }
    assert_eq!(state.digest(), digest);
    let wall = Timestamp(state.clock().wall.0.saturating_add(1000));
    let tick = Command::Tick { term: u64::MAX, first: true, delta_ms: 1000, wall };
    let _ = state
        .apply(10, &Proposal { request: None, origin: rscaler_model::Actor::System.into(), command: tick });
}
