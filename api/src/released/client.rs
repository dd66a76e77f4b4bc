//! The released items of `rscaler-client`.

pub use rscaler_client::{
    Builder, ByteStream, CheckFilter, Client, Error, EventFilter, FollowedOutput, ITEMS_MAX, Listing,
    RunFilter, RunSearch, TaskFilter, Trust, WatchEvent, WatchStream, Written, fingerprint_text,
    parse_fingerprint,
};

pub mod json {
    pub use rscaler_client::json::{Body, path};
}
