//! The released items of `rscaler-series`.

pub use rscaler_series::{
    Agg, AppendOutcome, At, BLOCK_BYTES_MAX, BLOCK_SAMPLES_MAX, BLOCK_VERSION, Block, BlockId, BlockMeta,
    BlockSource, DELETIONS_MAX, DICTIONARY_PREFIX, DiskUse, Drain, EXPIRE_MAX, Error, Expired, FUTURE_MS,
    HEAD_PREFIX, INDEX_MAX, INFO_PREFIX, IdMap, Job, KeyRef, LOOKED_AT_MAX, Limits, MEMORY_MAX, MakeValue,
    MergeJob, PREFETCHED, Query, QueryPlan, QueryResult, QuotaExceeded, Quotas, REFUSALS, ROW_BYTES_MAX,
    RawPlan, Refusal, Refused, Resolution, Retention, Rollup, Row, RowChange, Rules, SEAL_SAMPLES,
    SEAL_SPAN_MS, SERIES_MAX, SILENT_MS, Sample, SealJob, Selector, SeriesId, SeriesKey, SeriesStatus,
    SeriesStore, SetAside, StoreStatus, TAIL_SAMPLES, VALUE_MAX, cluster_of_place, cluster_place, encode,
    execute, former_place, is_block, split_former,
};

pub mod encoding {

    pub mod deltas {
        pub use rscaler_series::encoding::deltas::{put, take};
    }

    pub mod rows {
        pub use rscaler_series::encoding::rows::{
            RowSeries, SampleRow, deserialize, pack_columns, serialize, unpack_columns,
        };
    }
}

pub mod labelled {
    pub use rscaler_series::labelled::{
        SET_BYTES_MAX, TARGET_BYTES_MAX, TARGET_LABELS, Target, TargetSeries, is_target, is_well_formed,
        read_set, read_target, write_packed_set, write_set, write_target,
    };
}
