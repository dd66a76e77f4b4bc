//! The released items of `rscaler-util`.

pub mod backoff {
    pub use rscaler_util::backoff::{pause, varied_pause};
}

pub mod durable {
    pub use rscaler_util::durable::{rename, write};
}

pub mod planted {
    #[cfg(all(feature = "planted-bugs", debug_assertions))]
    pub use rscaler_util::planted::plant;
    pub use rscaler_util::planted::{Bug, is_planted};
}

pub mod work {
    pub use rscaler_util::work::{count_rows, rows_touched};
}
