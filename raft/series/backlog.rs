//! Keeps heads open while a client sends a backlog.
//!
//! An agent that has held samples back sends them over several connections, so they arrive out of order. A sealed head takes no
//! late sample. So the heads of that client's series grow beyond their usual size until it has caught up.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::dictionary::Entry;
use super::encoding::codec::{Bad, Reader, put_bytes, put_signed};
use super::head::Head;
use super::{At, SEAL_SAMPLES, SEAL_SPAN_MS, SeriesId, SeriesStore};

/// How long heads stay open after the last late sample. A queue of vmagent pauses for up to a minute before it tries again.
const HOLD_MS: i64 = 3 * 60_000;
/// How many more samples a head takes: those of six hours, with one every 7.5 s. Even random values then fit into a row.
const SAMPLES_MAX: u32 = 2_880;
/// The longest time that such a head spans.
const SPAN_MAX_MS: i64 = 24 * 3_600_000;
/// The most clients that send a backlog at one time. Further ones must send theirs in order.
const CLIENTS_MAX: usize = 256;

/// Until when the heads of each client's series stay open.
#[derive(Debug, Default)]
pub(super) struct Backlogs(BTreeMap<Arc<str>, i64>);

impl Backlogs {
    #[inline]
    pub(super) fn exist(&self) -> bool {
        !self.0.is_empty()
    }

    /// Whether the head of this series stays open.
    pub(super) fn holds(&self, at: At, series: Option<&Entry>) -> bool {
        series.and_then(|it| self.0.get(it.client.as_ref()?)).is_some_and(|until| *until > at.now_ms)
    }

    /// How much older than the newest sample a late one may be.
    pub(super) fn late_span_ms(is_held: bool) -> i64 {
        if is_held { SPAN_MAX_MS } else { SEAL_SPAN_MS }
    }

    /// Also forgets those that a wrong clock has put far into the future.
    pub(super) fn forget_old(&mut self, at: At) {
        self.0.retain(|_, until| (1..=SEAL_SPAN_MS).contains(&until.saturating_sub(at.now_ms)));
    }

    /// Appends them to the global row. That adds nothing if there are none, so older peers can read the row.
    pub(super) fn put(&self, out: &mut Vec<u8>) {
        for (client, until) in &self.0 {
            put_bytes(out, client.as_bytes());
            put_signed(out, *until);
        }
    }

    pub(super) fn read(reader: &mut Reader<'_>) -> Result<Backlogs, Bad> {
        let mut all = BTreeMap::new();
        while !reader.is_empty() {
            all.insert(reader.str()?.into(), reader.signed()?);
        }
        Ok(Backlogs(all))
    }

    /// For the digest.
    pub(super) fn ends(&self) -> impl Iterator<Item = i64> {
        self.0.values().copied()
    }
}

impl SeriesStore {
    /// Notes that the client who has created this series is sending a backlog.
    #[doc(hidden)]
    pub fn expect_backlog(&mut self, at: At, id: SeriesId) {
        let Some(client) = self.dictionary.entry(id).and_then(|entry| entry.client.as_ref()) else { return };
        let all = &mut self.backlogs.0;
        if all.len() < CLIENTS_MAX || all.contains_key(client) {
            all.insert(Arc::clone(client), at.now_ms.saturating_add(HOLD_MS));
        }
    }

    /// A client whose clock is behind sends a backlog for ever. Its large heads must not take the room of series.
    pub(super) fn has_room_for_backlogs(&self) -> bool {
        self.memory_bytes() < self.memory_max() / 2
    }
}

/// `usual` has the number of samples and the age at which a head is sealed. Unless it `may_grow`, nothing else counts.
impl Head {
    /// Whether it must be sealed before it gets a sample with this time.
    #[inline]
    pub(super) fn is_too_old_for(
        &self,
        t_ms: i64,
        usual: (u32, i64),
        may_grow: bool,
        is_held: impl Fn() -> bool,
    ) -> bool {
        let span = t_ms - self.first();
        let stays_open = || may_grow && span < SPAN_MAX_MS && (self.count() > usual.0 || is_held());
        self.count() > 0 && span >= usual.1 && !stays_open()
    }

    /// Whether it must be sealed now. Heads that have grown take turns, or all of a client would be sealed together from then on.
    #[inline]
    pub(super) fn is_full(
        &self,
        id: SeriesId,
        usual: (u32, i64),
        may_grow: bool,
        is_held: impl Fn() -> bool,
    ) -> bool {
        let Some(beyond) = self.count().checked_sub(usual.0) else { return false };
        let has_turn = beyond == 0 || beyond.wrapping_add(id.0).is_multiple_of(SEAL_SAMPLES / 2);
        !may_grow || beyond >= SAMPLES_MAX || has_turn && !is_held()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::{KeyRef, ROW_BYTES_MAX, Refusal, Retention, Rules};

    const NOW: At = At { index: 1, now_ms: 1_700_000_000_000 };

    fn catching_up(series: usize) -> (SeriesStore, Vec<SeriesId>) {
        let mut store = SeriesStore::new();
        let nodes: Vec<_> = (0..series).map(|number| format!("web{number}")).collect();
        let key = |node| KeyRef { counter: "queue", node, jvm: None, instance: None };
        let ids: Vec<_> =
            nodes.iter().map(|node| store.make(NOW, key(node), Some("token/agent")).unwrap()).collect();
        store.expect_backlog(NOW, ids[0]);
        (restarted(store), ids)
    }

    fn restarted(mut store: SeriesStore) -> SeriesStore {
        let rows: Vec<_> =
            store.drain().rows.into_iter().filter_map(|row| Some((row.key, row.value?()))).collect();
        assert!(rows.iter().all(|(_, value)| value.len() <= ROW_BYTES_MAX));
        let mut loaded = SeriesStore::load(rows, [], 1).unwrap();
        assert_eq!(loaded.digest(), store.digest());
        loaded.follow(Rules::Large(Retention::default()));
        loaded.roll_up_all(std::iter::empty());
        loaded
    }

    #[test]
    fn seven_hours_arrive_whole_in_any_order_and_are_sealed_later_in_turns() {
        let (mut store, ids) = catching_up(2);
        let times: Vec<i64> = (1..=7 * 360).rev().map(|back| NOW.now_ms - back * 10_000).collect();
        for part in [&times[5..20], &times[30..], &times[20..30], &times[..5]] {
            store.expire(NOW, &Retention::default(), SeriesId(0));
            part.iter().for_each(|t| ids.iter().for_each(|id| store.push(NOW, *id, *t, 1.0).unwrap()));
        }
        let mut sealed = Vec::new();
        for round in 0..400 {
            let at = At { index: 2, now_ms: NOW.now_ms + round * 10_000 };
            for id in &ids {
                store.push(at, *id, at.now_ms, 1.0).unwrap();
                sealed.extend((store.series_status(*id).unwrap().open == 0).then_some(round));
            }
        }
        assert!(matches!(sealed[..], [one, other] if one >= HOLD_MS / 10_000 && one != other), "{sealed:?}");
    }

    #[test]
    fn the_largest_heads_fit_into_rows_and_blocks() {
        let (mut store, ids) = catching_up(4);
        let (mut random, mut t_ms) = (1u64, NOW.now_ms - SPAN_MAX_MS);
        for _ in 0..SEAL_SAMPLES + SAMPLES_MAX - 2 {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            t_ms += 1 + (random >> 20) as i64 % 40_000;
            let value = f64::from_bits(random & !(1 << 62));
            ids.iter().for_each(|id| store.push(NOW, *id, t_ms, value).unwrap());
        }
        assert_eq!(store.push(NOW, ids[2], t_ms - 1, 1.0), Err(Refusal::Late), "it has reached its limit");
        let jobs = store.take_jobs(4);
        assert!(
            !jobs.is_empty()
                && jobs.iter().all(|job| matches!(job, crate::Job::Seal(it) if crate::encode(it).is_ok()))
        );
        // The first checkpoint was read before.
        store.made.extend(&ids);
        store.persisted_global.clear();
        restarted(store);
    }
}
