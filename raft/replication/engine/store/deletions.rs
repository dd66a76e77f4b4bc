//! Blocks that are no longer needed. They are deleted later and slowly, and only after the snapshots that refer to them
//! are gone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;

use super::BlockKey;

/// Blocks to be deleted, with the moment of the request.
#[derive(Default)]
pub(super) struct Deletions {
    by_key: BTreeMap<BlockKey, u64>,
    by_moment: BTreeSet<(u64, BlockKey)>,
}

impl Deletions {
    pub(super) fn add(&mut self, keys: impl IntoIterator<Item = BlockKey>, pins: &Pins) {
        let moment = pins.moment();
        for key in keys {
            self.cancel(&key);
            self.by_key.insert(key, moment);
            self.by_moment.insert((moment, key));
        }
    }

    /// Keeps a block after all.
    pub(super) fn cancel(&mut self, key: &BlockKey) {
        if let Some(moment) = self.by_key.remove(key) {
            self.by_moment.remove(&(moment, *key));
        }
    }

    pub(super) fn contains(&self, key: &BlockKey) -> bool {
        self.by_key.contains_key(key)
    }

    pub(super) fn has_ready(&self, pins: &Pins) -> bool {
        self.by_moment.first().is_some_and(|(moment, _)| *moment < pins.oldest())
    }

    /// Returns some blocks that can be deleted now.
    pub(super) fn take_ready(&mut self, pins: &Pins, keys_max: usize) -> Vec<BlockKey> {
        let oldest = pins.oldest();
        let ready = self.by_moment.iter().take_while(|(moment, _)| *moment < oldest).take(keys_max);
        let ready: Vec<BlockKey> = ready.map(|(_, key)| *key).collect();
        ready.iter().for_each(|key| self.cancel(key));
        ready
    }
}

/// The moments at which the snapshots in use were begun. A block whose deletion was requested after the oldest of them
/// is kept. So each snapshot keeps all its blocks without a list of them in memory.
#[derive(Default)]
pub(super) struct Pins {
    state: Mutex<PinState>,
}

#[derive(Default)]
struct PinState {
    next: u64,
    live: BTreeSet<u64>,
}

/// Keeps all blocks that are stored now, until it is dropped.
pub(super) struct Pin {
    pins: Arc<Pins>,
    moment: u64,
}

impl Pins {
    fn moment(&self) -> u64 {
        let mut state = self.state.lock();
        state.next += 1;
        state.next - 1
    }

    fn oldest(&self) -> u64 {
        self.state.lock().live.first().copied().unwrap_or(u64::MAX)
    }

    /// Keeps all blocks that are stored now, until the pin is dropped.
    pub(super) fn pin(self: &Arc<Self>) -> Pin {
        let moment = self.moment();
        self.state.lock().live.insert(moment);
        Pin { pins: Arc::clone(self), moment }
    }
}

impl Drop for Pin {
    fn drop(&mut self) {
        self.pins.state.lock().live.remove(&self.moment);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(n: u8) -> BlockKey {
        BlockKey([n; 11])
    }

    #[test]
    fn what_a_pin_came_before_is_not_deleted() {
        let pins = Arc::new(Pins::default());
        let mut deletions = Deletions::default();
        deletions.add([key(1)], &pins);
        let pin = pins.pin();
        deletions.add([key(2), key(3)], &pins);
        assert!(deletions.has_ready(&pins));
        assert_eq!(deletions.take_ready(&pins, 10), [key(1)]);
        assert!(!deletions.has_ready(&pins));
        // The block was stored again, so it must not be deleted.
        deletions.cancel(&key(2));
        drop(pin);
        assert!(deletions.has_ready(&pins));
        assert_eq!(deletions.take_ready(&pins, 10), [key(3)]);
    }
}
