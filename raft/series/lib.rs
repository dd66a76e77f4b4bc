//! Storage of samples: the series store and its blocks.
//!
//! When a command with samples is applied, they are added to a [`SeriesStore`]. The store keeps the newest samples of each
//! series in memory, in a compressed *head*. When a head is long enough it is *sealed*, and a [`Job`] encodes it as an
//! immutable [`Block`]. Later jobs merge blocks and compute rollups. A query first asks the store which blocks and heads to
//! read, and then reads the blocks without it. Checkpoints write what has changed in the store as rows.
//!
//! Nothing in here does I/O, reads a clock or starts a thread. Queries return the same on all peers that have applied the
//! same log, with two exceptions. The last digits of sums and averages may differ, because peers may add the parts in a
//! different order. And when samples have passed their retention, a peer returns them one by one until it has computed their
//! rollups.
//!
//! Start reading at [`SeriesStore`].

pub mod encoding;
mod error;

mod backlog;
mod block;
mod block_index;
mod dictionary;
mod disk;
mod due;
mod expire;
mod former;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod fuzz;
#[cfg(test)]
mod golden;
mod head;
mod id_map;
mod jobs;
mod key;
pub mod labelled;
mod load;
mod persist;
mod query;
mod quota;
mod record;
mod retention;
mod rollup;
mod sample;
mod store;
mod views;

#[cfg(test)]
mod peer_test;
#[cfg(test)]
mod rules_test;

pub use block::{
    BLOCK_BYTES_MAX, BLOCK_SAMPLES_MAX, BLOCK_VERSION, Block, BlockId, BlockMeta, BlockSource, Resolution,
};
pub use disk::DiskUse;
pub use error::Error;
pub use expire::{EXPIRE_MAX, Expired, LOOKED_AT_MAX, SetAside};
pub use former::{former_place, split_former};
pub use id_map::IdMap;
pub use jobs::{Job, MergeJob, SealJob, encode, is_block};
pub use key::{KeyRef, Owner, SeriesId, SeriesKey, cluster_of_place, cluster_place, write_instance};
pub use persist::{
    DELETIONS_MAX, DICTIONARY_PREFIX, Drain, HEAD_PREFIX, INFO_PREFIX, MakeValue, ROW_BYTES_MAX, RowChange,
};
pub use query::execute::execute;
pub use query::plan::QueryPlan;
pub use query::read::{RawPlan, plan_coarsest, read_minima};
pub use query::{Agg, Limits, Query, QueryResult, Row, Selector};
pub use quota::index::INDEX_MAX;
pub use quota::{MEMORY_MAX, QuotaExceeded, Quotas, Rules, SERIES_MAX, SERIES_PER_NODE, SILENT_MS};
pub use record::SEAL_SPAN_MS;
pub use retention::{Retention, extend_retention, track_oldest_sample};
pub use rollup::Rollup;
pub use rollup::edges::Edges;
pub use sample::{AppendOutcome, At, REFUSALS, Refusal, Refused, Sample, SeriesStatus, StoreStatus};
pub use store::{FUTURE_MS, PREFETCHED, SEAL_SAMPLES, SeriesStore, TAIL_SAMPLES, VALUE_MAX};
