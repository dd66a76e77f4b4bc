//! Keeps heads open while a client sends a backlog.
//!
//! An agent that has held samples back sends them over several connections, so they arrive out of order. A sealed head takes no
//! late sample. So the heads of that client's series grow beyond their usual size until it has caught up.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::dictionary::Entry;
use super::encoding::codec::{Bad, Reader, put_bytes, put_signed};
use super::encoding::columns::Samples;
use super::head::Head;
use super::{At, SEAL_SAMPLES, SEAL_SPAN_MS, SeriesId, SeriesStore, VALUE_MAX};

/// How long heads stay open after the last late sample. A queue of vmagent pauses for up to a minute before it tries again.
const HOLD_MS: i64 = 3 * 60_000;
/// A head that is held open takes at most this many additional samples. That is enough for six hours with a sample every 5 s.
const SAMPLES_MAX: u32 = 4_400;
/// A head may grow to this many bytes, because it must fit into a row. Only values with random digits reach this limit.
const BYTES_MAX: usize = 40_000;
/// One sample is expected to add at most this many bytes to a head.
const SAMPLE_BYTES: usize = 12;
/// A gap among this many of the newest samples suggests that a request has not arrived yet.
const RECENT: usize = 16;
/// The longest time that a head spans while it is held open.
const SPAN_MAX_MS: i64 = 24 * 3_600_000;
/// The store tracks the backlogs of at most this many clients at a time. Further clients must send their samples in order.
const CLIENTS_MAX: usize = 256;

/// For each client, the time until which the heads of its series stay open.
#[derive(Debug, Default)]
pub(super) struct Backlogs(BTreeMap<Arc<str>, i64>);

impl Backlogs {
    #[inline]
    pub(super) fn exist(&self) -> bool {
        !self.0.is_empty()
    }

    /// Whether the head of this series stays open.
    pub(super) fn holds(&self, at: At, series: Option<&Entry>) -> bool {
        series.and_then(|series| self.0.get(series.client.as_ref()?)).is_some_and(|until| *until > at.now_ms)
    }

    /// Returns by how many ms a late sample may be older than the newest sample of its series.
    pub(super) fn late_span_ms(is_held: bool) -> i64 {
        if is_held { SPAN_MAX_MS } else { SEAL_SPAN_MS }
    }

    /// Removes the backlogs that have ended, and those whose end a wrong clock has put far into the future.
    pub(super) fn forget_old(&mut self, at: At) {
        self.0.retain(|_, until| (1..=SEAL_SPAN_MS).contains(&until.saturating_sub(at.now_ms)));
    }

    /// Appends the backlogs to the global row. If there are none, it appends nothing, so that older peers can still read the row.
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

    /// The times at which the backlogs end. The digest includes them.
    pub(super) fn ends(&self) -> impl Iterator<Item = i64> {
        self.0.values().copied()
    }
}

impl SeriesStore {
    /// Notes that the client who has created this series is sending a backlog.
    pub fn expect_backlog(&mut self, at: At, id: SeriesId) {
        let Some(client) = self.dictionary.entry(id).and_then(|entry| entry.client.as_ref()) else { return };
        let all = &mut self.backlogs.0;
        if all.len() < CLIENTS_MAX || all.contains_key(client) {
            all.insert(Arc::clone(client), at.now_ms.saturating_add(HOLD_MS));
        }
    }

    /// Adds late samples of one series, which must be ordered by time. Packs the head once for all of them instead of once
    /// for each. Returns how many it took from the front. The caller passes the rest to [`SeriesStore::push`], which gives
    /// the reason if it refuses one.
    pub fn push_late(&mut self, at: At, id: SeriesId, late: impl Iterator<Item = (i64, f64)>) -> usize {
        let is_held = self.has_room_for_backlogs() && self.backlogs.holds(at, self.dictionary.entry(id));
        if !is_held {
            return 0;
        }
        let Some(series) = self.series(id) else { return 0 };
        let head = &series.head;
        let usual = series.seals_at(id, &self.rules).0;
        let room = ((usual + SAMPLES_MAX - 1).saturating_sub(head.count()) as usize)
            .min(BYTES_MAX.saturating_sub(head.stream().len()) / SAMPLE_BYTES);
        let mut previous_ms =
            series.sealed_to.max(series.last.saturating_sub(SPAN_MAX_MS)).max(self.raw_since().max(0) - 1);
        let offered = late.take(room);
        let mut late = Vec::new();
        for (t_ms, value) in offered {
            let fits = (previous_ms + 1..series.last).contains(&t_ms) && value.abs() <= VALUE_MAX;
            if !fits {
                break;
            }
            late.push((t_ms, value));
            previous_ms = t_ms;
        }
        if late.len() < 2 {
            return 0;
        }
        let Samples { times, values } = head.samples();
        late.truncate(late.iter().take_while(|(t_ms, _)| times.binary_search(t_ms).is_err()).count());
        if late.is_empty() {
            return 0;
        }
        let is_labelled = series.is_labelled;
        let stored = late.iter().map(|&(t_ms, value)| (t_ms, if is_labelled { value } else { value + 0.0 }));
        let mut all: Vec<_> = times.into_iter().zip(values).chain(stored).collect();
        all.sort_by_key(|(t_ms, _)| *t_ms);
        let (times, values) = all.into_iter().unzip();
        if let Some(series) = self.series_mut(id) {
            (series.head, series.persisted) = (Head::of(&Samples { times, values }), None);
        }
        self.touch(id);
        self.accepted += late.len() as u64;
        self.oldest_ms = self.oldest_ms.map(|oldest| oldest.min(late[0].0));
        self.open_samples += late.len() as u64;
        late.len()
    }

    /// Whether heads may stay open, which is so while less than half of the memory is used. A client whose clock is behind
    /// seems to send a backlog for ever, and its large heads must not take the memory that new series need.
    pub(super) fn has_room_for_backlogs(&self) -> bool {
        self.memory_bytes() < self.memory_max() / 2
    }
}

/// In these methods, `usual` is the number of samples and the age at which a head is normally sealed. A head exceeds these
/// limits only if `may_grow` is true.
impl Head {
    /// Whether the head must be sealed before it gets a sample with the time `t_ms`.
    #[inline]
    pub(super) fn is_too_old_for(
        &self,
        t_ms: i64,
        usual: (u32, i64),
        may_grow: bool,
        is_held: impl Fn() -> bool,
    ) -> bool {
        let span = t_ms - self.first();
        if self.count() == 0 || span < usual.1 {
            return false;
        }
        let stays_open = may_grow && span < SPAN_MAX_MS && (self.count() > usual.0 || is_held());
        !stays_open
    }

    /// Whether the head must be sealed now. A head that has grown beyond its usual size is sealed at a size that depends on the id of its
    /// series. Otherwise all heads of a client would be sealed at the same time from then on.
    #[inline]
    pub(super) fn is_full(
        &self,
        id: SeriesId,
        usual: (u32, i64),
        may_grow: bool,
        is_held: impl Fn() -> bool,
    ) -> bool {
        let Some(beyond) = self.count().checked_sub(usual.0) else { return false };
        let is_at_seal_size = beyond == 0 || beyond.wrapping_add(id.0).is_multiple_of(SEAL_SAMPLES / 2);
        let is_at_limit = beyond >= SAMPLES_MAX || self.stream().len() >= BYTES_MAX;
        !may_grow || is_at_limit || is_at_seal_size && !is_held()
    }

    /// Whether a head that has just reached its usual size lacks a recent sample. After a short outage, an agent's next request may arrive
    /// before the request that it sends again, and the store does not know yet that there is a backlog.
    pub(super) fn awaits_sample(&self, usual: (u32, i64)) -> bool {
        if self.count() != usual.0 {
            return false;
        }
        let gaps: Vec<_> = self.newest(RECENT).times.windows(2).map(|pair| pair[1] - pair[0]).collect();
        gaps.iter().max().zip(gaps.iter().min()).is_some_and(|(longest, shortest)| longest * 2 > shortest * 3)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::{KeyRef, ROW_BYTES_MAX, Retention, Rules};

    const NOW: At = At { index: 1, now_ms: 1_700_000_000_000 };

    fn catching_up(series: usize) -> (SeriesStore, Vec<SeriesId>) {
        let mut store = SeriesStore::new();
        let nodes: Vec<_> = (0..series).map(|number| format!("web{number}")).collect();
        let key = |node| KeyRef { counter: "queue", node, target_labels: None, own_labels: None };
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
    fn seven_hours_arrive_whole_in_any_order_and_are_sealed_later_at_different_times() {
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
    fn late_samples_that_are_added_together_give_what_each_alone_would() {
        let (mut together, ids) = catching_up(1);
        let (mut alone, _) = catching_up(1);
        let at = |back: i64| (NOW.now_ms - back * 1000, -0.0);
        let late: Vec<_> = (95..200).rev().map(at).collect();
        for (t_ms, value) in (0..100).rev().map(at) {
            [&mut together, &mut alone]
                .into_iter()
                .for_each(|store| store.push(NOW, ids[0], t_ms, value).unwrap());
        }
        assert_eq!(together.push_late(NOW, ids[0], late.iter().copied()), 100, "the others are duplicates");
        late[..100].iter().for_each(|(t_ms, value)| alone.push(NOW, ids[0], *t_ms, *value).unwrap());
        assert_eq!(together.digest(), alone.digest());
    }

    #[test]
    fn a_sample_that_the_next_one_has_overtaken_is_taken_whenever_that_happens() {
        let mut target = String::new();
        let mut set = String::new();
        crate::labelled::write_target(&mut [], &mut target);
        crate::labelled::write_set("queue", &mut [], &mut set);
        let mut store = restarted(SeriesStore::new());
        let id = store
            .intern(
                NOW,
                KeyRef { counter: "a", node: "", target_labels: Some(&target), own_labels: Some(&set) },
            )
            .unwrap();
        let last = i64::from(SEAL_SAMPLES);
        for position in (0..last - 1).chain([last, last - 1]) {
            store.push(NOW, id, NOW.now_ms - (last - position) * 1000, 1.0).unwrap();
        }
    }

    #[test]
    fn the_largest_heads_fit_into_rows_and_blocks() {
        let (mut store, ids) = catching_up(4);
        let mut random = 1u64;
        let mut t_ms = NOW.now_ms - SPAN_MAX_MS;
        while store.takes_from(ids[0]) < 0 {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            t_ms += 1 + (random >> 20) as i64 % 40_000;
            let value = f64::from_bits(random & !(1 << 62));
            ids.iter().for_each(|id| store.push(NOW, *id, t_ms, value).unwrap());
        }
        let jobs = store.take_jobs(4);
        assert!(
            !jobs.is_empty()
                && jobs
                    .iter()
                    .all(|job| matches!(job, crate::Job::Seal(seal) if crate::encode(seal).is_ok()))
        );
        // The first checkpoint was read before.
        store.made.extend(&ids);
        store.persisted_global.clear();
        restarted(store);
    }
}
