//! Checks conditions that must hold for all peers after every step.

use std::collections::BTreeMap;

use rscaler_model::LogPosition;
use rscaler_replication::engine::store::wal::Record;

use super::peer::Host;
use crate::simulated::clock;

/// How far the control plane's wall clock may be ahead of the real time, in ms. Clocks that differ by less are
/// considered to agree.
const AHEAD_MAX_MS: i64 = 10_000;

/// What was observed so far.
#[derive(Default)]
pub(crate) struct Checks {
    /// Keyed by term: the leader, and which of its processes it was.
    leaders: BTreeMap<u64, (u64, u64)>,
    /// Keyed by index: every entry that any peer has applied.
    committed: BTreeMap<u64, (LogPosition, u32)>,
    /// Keyed by peer.
    seen: BTreeMap<u64, Seen>,
    /// The digest of the state after an entry.
    digests: BTreeMap<u64, ([u8; 32], u64)>,
}

#[derive(Default)]
struct Seen {
    starts: u64,
    compared: u64,
    applied: u64,
    /// The last value of the control plane's wall clock.
    wall_ms: i64,
}

fn checksum(record: &Record) -> u32 {
    match record {
        Record::Blank => 0,
        Record::Normal(bytes) | Record::Membership(bytes) => crc32fast::hash(bytes),
    }
}

impl Checks {
    /// Checks a peer. Returns an error if a condition is violated.
    pub(crate) fn inspect(&mut self, host: &Host) -> Result<(), String> {
        let Some(inside) = host.inside() else { return Ok(()) };
        let leadership = *inside.handle.leadership().borrow();
        if leadership.is_local() {
            let (peer, starts) = *self.leaders.entry(leadership.term).or_insert((host.id, host.starts));
            if peer != host.id {
                return Err(format!("peers {peer} and {} both lead in term {}", host.id, leadership.term));
            }
            if starts != host.starts {
                return Err(format!(
                    "peer {} was started again and leads on in term {}",
                    host.id, leadership.term
                ));
            }
        }
        let applied = inside.replica.applied();
        let seen = self.seen.entry(host.id).or_default();
        if seen.starts != host.starts {
            *seen = Seen { starts: host.starts, ..Seen::default() };
        }
        if applied < seen.applied {
            return Err(format!("peer {} had applied {} and now {applied}", host.id, seen.applied));
        }
        seen.applied = applied;
        // This clock decides when samples are refused, tokens expire and data is deleted. A single peer must not be able
        // to move it.
        let wall_ms = inside.handle.read(|state| state.clock().wall.0);
        let true_ms = clock::BEGIN_MS + i64::try_from(clock::now()).unwrap_or(i64::MAX);
        if wall_ms > true_ms + AHEAD_MAX_MS || wall_ms < seen.wall_ms {
            return Err(format!(
                "for peer {} the control plane's clock went from {} to {wall_ms} at {true_ms}",
                host.id, seen.wall_ms
            ));
        }
        seen.wall_ms = wall_ms;
        host.log.inspect(|content| {
            // The state came from a snapshot. The peer has not applied the entries that wait to be purged.
            if content.entry(applied).is_none() {
                return Ok(());
            }
            for index in seen.compared..=applied {
                let Some((position, record)) = content.entry(index) else { continue };
                let entry = (*position, checksum(record));
                let known = *self.committed.entry(index).or_insert(entry);
                if known != entry {
                    return Err(format!(
                        "peer {} has applied entry {index} as {position:?}, another one as {:?}",
                        host.id, known.0
                    ));
                }
            }
            Ok(())
        })?;
        seen.compared = applied + 1;
        if let Some(digest) = *inside.digests.borrow() {
            let (known, peer) = *self.digests.entry(digest.index).or_insert((digest.digest, host.id));
            if known != digest.digest {
                return Err(format!(
                    "after entry {} peers {peer} and {} have different states",
                    digest.index, host.id
                ));
            }
        }
        Ok(())
    }

    /// The index of the last entry that any peer has applied.
    pub(crate) fn last_committed(&self) -> u64 {
        self.committed.last_key_value().map_or(0, |(index, _)| *index)
    }

    /// How many terms had a leader.
    pub(crate) fn terms(&self) -> usize {
        self.leaders.len()
    }

    /// How many digests were compared.
    pub(crate) fn digests(&self) -> usize {
        self.digests.len()
    }
}
