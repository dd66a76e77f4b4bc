//! Blocks that are no longer needed. They are deleted later and slowly, and only after the snapshots that refer to them
//! are gone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;

use super::BlockKey;

/// Blocks to be deleted. Series that began together are merged together, so millions may wait for the same snapshot.
#[derive(Default)]
pub(super) struct Deletions {
    /// The blocks, grouped by the moment at which their deletion was requested. A set can be deleted once no pin from before its moment is
    /// left. No set is empty.
    by_moment: BTreeMap<u64, BTreeSet<BlockKey>>,
}

impl Deletions {
    pub(super) fn add(&mut self, keys: impl IntoIterator<Item = BlockKey>, pins: &Pins) {
        // Merges the sets that wait for the same pins. This keeps lookups fast, because there is then at most one more set than there are
        // pins.
        for (moment, mut waiting) in std::mem::take(&mut self.by_moment) {
            self.by_moment.entry(pins.end_before(moment)).or_default().append(&mut waiting);
        }
        let moment = pins.end_before(u64::MAX);
        for key in keys {
            self.cancel(&key);
            self.by_moment.entry(moment).or_default().insert(key);
        }
    }

    /// Cancels the deletion of a block.
    pub(super) fn cancel(&mut self, key: &BlockKey) {
        self.by_moment.retain(|_, waiting| {
            waiting.remove(key);
            !waiting.is_empty()
        });
    }

    pub(super) fn contains(&self, key: &BlockKey) -> bool {
        self.by_moment.values().any(|waiting| waiting.contains(key))
    }

    pub(super) fn has_ready(&self, pins: &Pins) -> bool {
        self.by_moment.range(..=pins.oldest()).next().is_some()
    }

    /// Returns some blocks that can be deleted now.
    pub(super) fn take_ready(&mut self, pins: &Pins, keys_max: usize) -> Vec<BlockKey> {
        let ready = self.by_moment.range(..=pins.oldest()).flat_map(|(_, waiting)| waiting);
        let ready: Vec<BlockKey> = ready.take(keys_max).copied().collect();
        ready.iter().for_each(|key| self.cancel(key));
        ready
    }
}

/// Records the moments at which the snapshots in use were begun. A block is kept if its deletion was requested after the oldest of these
/// moments. In this way each snapshot keeps all its blocks, and needs no list of them in memory.
#[derive(Default)]
pub(super) struct Pins {
    state: Mutex<PinState>,
}

#[derive(Default)]
struct PinState {
    next: u64,
    live: BTreeSet<u64>,
}

/// While a pin exists, no block that was stored when the pin was created is deleted.
pub(super) struct Pin {
    pins: Arc<Pins>,
    moment: u64,
}

impl Pins {
    /// The moment right after the last pin before `moment`; 0 if there is none.
    fn end_before(&self, moment: u64) -> u64 {
        self.state.lock().live.range(..moment).next_back().map_or(0, |pin| pin + 1)
    }

    fn oldest(&self) -> u64 {
        self.state.lock().live.first().copied().unwrap_or(u64::MAX)
    }

    /// Keeps all blocks that are stored now, until the pin is dropped.
    pub(super) fn pin(self: &Arc<Self>) -> Pin {
        let mut state = self.state.lock();
        let moment = state.next;
        state.next += 1;
        state.live.insert(moment);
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

    #[test]
    fn blocks_that_wait_for_the_same_pins_share_a_set() {
        let pins = Arc::new(Pins::default());
        let mut deletions = Deletions::default();
        let transfer = pins.pin();
        for number in 1..=8 {
            let _replaced = pins.pin();
            deletions.add([key(number)], &pins);
        }
        let current = pins.pin();
        deletions.add([key(9)], &pins);
        assert_eq!(deletions.by_moment.len(), 2);
        assert!(!deletions.has_ready(&pins));
        // A block that is requested again waits for the newer pin, too.
        deletions.add([key(1)], &pins);
        drop(transfer);
        assert_eq!(deletions.take_ready(&pins, 10), Vec::from_iter((2..=8).map(key)));
        drop(current);
        assert_eq!(deletions.take_ready(&pins, 10), [key(1), key(9)]);
        assert!(deletions.by_moment.is_empty());
    }
}
