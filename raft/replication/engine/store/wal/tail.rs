use std::collections::VecDeque;

const ENTRIES_MAX: usize = 50_000;

/// Tracks which of the newest entries `raft_log` certainly has in memory. The cache of `raft_log` is twice as large as this tail, and
/// drops the oldest entries first. So the entries in the tail can be read without the disk.
pub(super) struct Tail {
    sizes: VecDeque<usize>,
    next: u64,
    bytes: usize,
    bytes_max: usize,
}

impl Tail {
    pub(super) fn new(bytes_max: usize) -> Tail {
        Tail { sizes: VecDeque::new(), next: 0, bytes: 0, bytes_max }
    }

    pub(super) fn push(&mut self, index: u64, bytes: usize) {
        if index != self.next {
            *self = Tail { next: index, ..Tail::new(self.bytes_max) };
        }
        self.sizes.push_back(bytes);
        self.bytes += bytes;
        self.next += 1;
        while self.bytes > self.bytes_max || self.sizes.len() > ENTRIES_MAX {
            let Some(oldest) = self.sizes.pop_front() else { break };
            self.bytes -= oldest;
        }
    }

    pub(super) fn truncate_from(&mut self, index: u64) {
        while self.next > index {
            self.next -= 1;
            if let Some(newest) = self.sizes.pop_back() {
                self.bytes -= newest;
            }
        }
    }

    pub(super) fn contains(&self, index: u64) -> bool {
        index + self.sizes.len() as u64 >= self.next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_entries_are_cached() {
        let mut tail = Tail::new(16 << 20);
        for index in 5..105 {
            tail.push(index, 1 << 20);
        }
        assert!(tail.contains(104) && tail.contains(105 - 16) && !tail.contains(105 - 17));
        tail.truncate_from(100);
        assert!(tail.contains(99) && !tail.contains(105 - 17));
        tail.push(100, 1);
        assert!(tail.contains(100));
        tail.push(1000, 1);
        assert!(tail.contains(1000) && !tail.contains(100));
    }
}
