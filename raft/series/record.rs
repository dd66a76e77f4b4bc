//! What the store keeps in memory of each series, and of the groups in which series are persisted.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::Arc;

use rscaler_labels::is_stale;

use super::block_index::BlockIndex;
use super::encoding::columns::Samples;
use super::head::{Head, Inserted, Packed, Tail};
use super::sample::{Refusal, Refused};
use super::{BlockId, Resolution, Rules, SEAL_SAMPLES, SeriesId};

/// A head is sealed when a new sample is this much newer than its first one, so that series with few samples are sealed,
/// too.
pub const SEAL_SPAN_MS: i64 = 6 * 3_600_000;
/// The number of series in a [`Group`], whose heads are stored together.
pub(super) const GROUP: usize = 64;

/// A sealed head whose block is not stored yet.
#[derive(Debug)]
pub(super) struct Sealed {
    pub(super) id: BlockId,
    pub(super) end: i64,
    pub(super) sealed_at: u64,
    pub(super) digest: u32,
    pub(super) packed: Packed,
}

/// The data of a series, without its key. The fields that each sample needs come first, so that they share cache lines.
#[derive(Debug)]
#[repr(C)]
pub(super) struct Series {
    /// The name of its node, shared with the dictionary.
    pub(super) node: Arc<str>,
    pub(super) changed: bool,
    /// Whether `node` is the place of a former node.
    pub(super) is_former: bool,
    /// Whether it counts for quotas, as the dictionary says.
    pub(super) is_counted: bool,
    /// Whether it has labels: see [`super::labelled`].
    pub(super) is_labelled: bool,
    /// Time and value of the newest sample. The time is `i64::MIN` if there never was one.
    pub(super) last: i64,
    pub(super) last_value: f64,
    /// Time of the newest sealed sample, or `i64::MIN` if there is none.
    pub(super) sealed_to: i64,
    pub(super) head: Head,
    /// All samples up to this time are in stored blocks; `i64::MIN` if there are none. Differs between peers.
    pub(super) stored_to: i64,
    /// Copies of the newest sealed samples, at most [`super::TAIL_SAMPLES`].
    pub(super) tail: Tail,
    pub(super) blocks: BlockIndex,
    pub(super) refused: Option<Box<Refused>>,
    /// How many bytes of the head's stream are already in persisted rows. `None` if those rows have to be replaced.
    pub(super) persisted: Option<u32>,
}

// A series must fit into 256 bytes, because the allocator's next size class is 320 bytes.
const _: () = assert!(size_of::<Series>() <= 256);

impl Series {
    pub(super) fn new() -> Self {
        Self {
            node: Arc::default(),
            head: Head::new(),
            last: i64::MIN,
            last_value: 0.0,
            sealed_to: i64::MIN,
            stored_to: i64::MIN,
            tail: Tail::default(),
            blocks: Default::default(),
            refused: None,
            persisted: None,
            changed: true,
            is_former: false,
            is_counted: true,
            is_labelled: false,
        }
    }

    /// Returns the number of samples and the age in ms at which the head of this series is sealed.
    ///
    /// The first head of each series is shortened by an amount that depends on its id, so series are sealed at different times from then
    /// on. The series of a fleet begin together, and sealing them together would stall the peer every few hours.
    #[inline]
    pub(super) fn seals_at(&self, id: SeriesId, rules: &Rules) -> (u32, i64) {
        if !self.is_labelled && *rules == Rules::First || self.sealed_to > i64::MIN {
            return (SEAL_SAMPLES, SEAL_SPAN_MS);
        }
        let samples = SEAL_SAMPLES - id.0 % (SEAL_SAMPLES / 2);
        (samples, SEAL_SPAN_MS / i64::from(SEAL_SAMPLES) * i64::from(samples))
    }

    /// Whether the series has ended. It has if its last sample is a stale marker, or if it got no sample since its head was sealed. A head
    /// is sealed after six hours without a sample.
    #[inline]
    pub(super) fn has_ended(&self) -> bool {
        is_stale(self.last_value) || self.head.count() == 0 && self.last > i64::MIN
    }

    /// The samples of the tail and of the head, as far as these reach into `from..to`.
    pub(super) fn recent(&self, from: i64, to: i64) -> Samples {
        let mut samples = Samples::default();
        if from <= self.sealed_to {
            // Can't fail, since this process has packed the stream itself.
            let _ = self.tail.packed().unpack(&mut Vec::new(), &mut samples);
        }
        if self.head.count() > 0 && to > self.head.first() {
            self.head.unpack(&mut Vec::new(), &mut samples);
        }
        samples
    }

    /// Removes the blocks whose time range lies within that of another block, and returns their ids.
    pub(super) fn take_covered(&mut self, id: SeriesId) -> Vec<BlockId> {
        let mut covered = Vec::new();
        for resolution in Resolution::ALL {
            if self
                .blocks
                .of(resolution)
                .is_sorted_by(|one, next| one.start < next.start && one.end < next.end)
            {
                continue;
            }
            self.blocks.change(resolution, |list| {
                list.sort_by_key(|block| (block.start, Reverse(block.end), Reverse(block.tier)));
                let mut end = i64::MIN;
                let within = list.extract_if(.., |block| {
                    let is_within = block.end <= end;
                    end = end.max(block.end);
                    is_within
                });
                covered.extend(within.map(|block| block.id(id, resolution)));
            });
        }
        covered
    }

    /// Time of the newest sample in the rollups of `resolution`; `i64::MIN` if there are none.
    pub(super) fn rolled_to(&self, resolution: Resolution) -> i64 {
        self.blocks.summary(resolution).end
    }
}

/// Up to [`GROUP`] series with consecutive ids. Their ids have the same quotient when divided by the size of a group.
#[derive(Debug)]
pub(super) struct Group {
    /// Each series is boxed, so that one long-lived series does not keep the memory of 63 removed ones allocated.
    pub(super) slots: [Option<Box<Series>>; GROUP],
    /// Whether it has changed since the last checkpoint read it.
    pub(super) changed: bool,
    /// The number of the last checkpoint view that has read this group; see `views`.
    pub(super) drain: u32,
    /// Whether it has changed since the last digest read it.
    pub(super) unhashed: bool,
    /// The number of the last digest view that has read this group.
    pub(super) hashes: u32,
    /// The slots that had a series when the last digest read it, as bits.
    pub(super) hashed: u64,
    /// Sizes of the group's persisted rows, the oldest first. The first one has the number `first_row`.
    pub(super) rows: VecDeque<u32>,
    pub(super) first_row: u32,
    /// Slots of series that were removed since the last checkpoint.
    pub(super) gone: Vec<u8>,
}

impl Group {
    pub(super) fn new() -> Self {
        Self {
            slots: [const { None }; GROUP],
            changed: false,
            drain: 0,
            unhashed: true,
            hashes: 0,
            hashed: 0,
            rows: VecDeque::new(),
            first_row: 0,
            gone: Vec::new(),
        }
    }

    /// Whether the group is empty, and its removal has been included in a checkpoint and a digest.
    pub(super) fn is_done(&self) -> bool {
        self.hashed == 0 && self.rows.is_empty() && self.slots.iter().all(Option::is_none)
    }
}

impl Series {
    /// Adds a late sample, which is not newer than the newest sample of the series. It must be less than `span_ms` older than that sample.
    pub(super) fn take_late(&mut self, t_ms: i64, value: f64, span_ms: i64) -> Result<(), Refusal> {
        if t_ms == self.last {
            return Err(Refusal::Duplicate);
        }
        if t_ms <= self.sealed_to || self.last - t_ms >= span_ms {
            return Err(Refusal::Late);
        }
        match self.head.insert(t_ms, value) {
            Inserted::Duplicate => Err(Refusal::Duplicate),
            Inserted::Waiting => Ok(()),
            Inserted::Repacked => {
                self.persisted = None;
                Ok(())
            }
        }
    }
}
