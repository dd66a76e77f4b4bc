//! Which peer executes a task.

use rscaler_model::PeerId;

/// A peer that could take a task.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Candidate {
    /// The id that is returned if this candidate is chosen.
    pub peer: PeerId,
    /// How many tasks the peer has.
    pub tasks: u32,
    /// How many tasks the peer may have at once.
    pub tasks_max: u32,
}

impl Candidate {
    /// Whether the peer has room for one more task.
    pub fn has_room(&self) -> bool {
        self.tasks < self.tasks_max
    }
}

/// Chooses the peer that gets a task. It chooses `home` if that peer has room, because `home` has the connection to the node. Otherwise it
/// chooses the peer with the largest share of free room, and among equals the one with the smallest id. Returns `None` if all are full.
pub fn choose(candidates: &[Candidate], home: Option<PeerId>) -> Option<PeerId> {
    let free = candidates.iter().filter(|c| c.has_room());
    if let Some(home) = free.clone().find(|c| Some(c.peer) == home) {
        return Some(home.peer);
    }
    // Compares tasks / tasks_max without a division: this is exact, and needs no floats.
    free.min_by(|a, b| {
        let left = u64::from(a.tasks) * u64::from(b.tasks_max);
        let right = u64::from(b.tasks) * u64::from(a.tasks_max);
        left.cmp(&right).then(a.peer.cmp(&b.peer))
    })
    .map(|c| c.peer)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn candidate(peer: u64, tasks: u32, tasks_max: u32) -> Candidate {
        Candidate { peer: PeerId(peer), tasks, tasks_max }
    }

    #[test]
    fn home_is_preferred_while_it_has_room() {
        let peers = [candidate(1, 0, 8), candidate(2, 7, 8)];
        assert_eq!(choose(&peers, Some(PeerId(2))), Some(PeerId(2)));
        let peers = [candidate(1, 0, 8), candidate(2, 8, 8)];
        assert_eq!(choose(&peers, Some(PeerId(2))), Some(PeerId(1)));
    }

    #[test]
    fn the_emptiest_in_proportion_takes_it_and_a_full_house_nobody() {
        assert_eq!(choose(&[candidate(1, 2, 4), candidate(2, 3, 8)], None), Some(PeerId(2)));
        assert_eq!(choose(&[candidate(1, 1, 4), candidate(2, 1, 4)], None), Some(PeerId(1)));
        assert_eq!(choose(&[candidate(1, 4, 4)], None), None);
        assert_eq!(choose(&[], None), None);
    }
}
