//! The released items of `rscaler-codec`.

pub use rscaler_codec::{
    BYTES_MAX, Error, FormatKind, HEADER_BYTES, decode, decode_first, decode_plain, encode, encode_plain,
    fingerprint, open, seal, sha256, size_plain,
};

pub mod bytes {
    pub use rscaler_codec::bytes::{deserialize, serialize};
}
