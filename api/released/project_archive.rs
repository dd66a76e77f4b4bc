//! The released items of `rscaler-archive`.

pub use rscaler_archive::{
    BYTES_MAX, ENTRIES_MAX, Entry, EntryKind, check_size, links_to_outside, read, totals,
};

pub mod pack {
    pub use rscaler_archive::pack::{list, pack};
}
