//! Encodes values for the log, the network and the disk. This is the only crate that uses bincode.
//!
//! Everything that is stored or sent as a unit has an envelope:
//!
//! ```text
//! magic u16 | kind u16 | schema u16 | flags u16 | len u32 | crc32 u32 | body
//! ```
//!
//! Numbers are little-endian. The checksum covers the header before it and the body. The body is in the format of bincode
//! 1.3.3 with variable-length integers. Rows of the state are only bodies ([`encode_plain`]); `store/checkpoint.rs` adds a
//! checksum to each. Fields that a struct has got later are [`tagged`].

mod decoder;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod fuzz;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod golden;
pub mod tagged;

use std::any::type_name;
use std::fmt::Display;

use bincode::Options;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::decoder::Decoder;

/// The largest body, in bytes.
pub const BYTES_MAX: usize = 16 << 20;
/// The length of an envelope's header, in bytes.
pub const HEADER_BYTES: usize = 16;
const MAGIC: u16 = 0x5c4c;

/// What an envelope contains. The numbers are part of the format: never reuse one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u16)]
pub enum FormatKind {
    /// A `rscaler_command::Proposal`.
    Proposal = 1,
    /// A `rscaler_command::Outcome`. Reserved: outcomes are stored and sent as parts of other values.
    Outcome = 2,
    /// A membership in the log.
    Log = 3,
    /// The position and membership of a checkpoint.
    Checkpoint = 4,
    /// Reserved: blocks of samples have a header of their own (`rscaler_series::Block`).
    Block = 5,
    /// A snapshot's manifest.
    Snapshot = 6,
    /// A message between peers.
    Frame = 7,
    /// A part of a backup.
    Backup = 8,
    /// A peer's identity, neighbours or keyring on disk.
    Identity = 9,
    /// The list of the segments with blocks of samples.
    Segments = 10,
}

/// Why bytes can't be decoded, or a value can't be encoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The bytes are damaged, incomplete or of another kind.
    #[error("{what} is damaged: {detail}")]
    Corrupt {
        /// Names the data that was being read, for the message.
        what: String,
        /// Describes the damage, for the message.
        detail: String,
    },
    /// The schema is not the one that this version reads.
    #[error("{what} has version {found} of its format, and this rscaler needs version {known}: {}", remedy(*found, *known))]
    UnknownSchema {
        /// Names the data that was being read, for the message.
        what: String,
        /// The schema that was found.
        found: u16,
        /// The schema that this version reads.
        known: u16,
    },
    /// Too large to write.
    #[error("{what} takes {bytes} bytes; at most {BYTES_MAX} fit")]
    TooLarge {
        /// Names the data that was being written, for the message.
        what: String,
        /// Its size in bytes.
        bytes: u64,
    },
}

fn remedy(found: u16, known: u16) -> &'static str {
    if found > known { "upgrade this peer" } else { "only an older rscaler reads it" }
}

impl Error {
    /// The error for bytes that do not decode, without further detail.
    pub fn corrupt(what: &str) -> Error {
        Error::Corrupt { what: what.to_string(), detail: "it does not decode".to_string() }
    }
}

/// Encodes a value without an envelope. Use it only for the types of this package, because their encoding never fails.
pub fn encode_plain<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    bincode::DefaultOptions::new()
        .serialize(value)
        .expect("replicated types have no field that fails to encode")
}

/// The length of what [`encode_plain`] returns, without allocating it.
pub fn size_plain<T: Serialize + ?Sized>(value: &T) -> usize {
    let size = bincode::DefaultOptions::new()
        .serialized_size(value)
        .expect("replicated types have no field that fails to encode");
    usize::try_from(size).unwrap_or(usize::MAX)
}

/// SHA-256 of the concatenated parts.
pub fn sha256(parts: &[&[u8]]) -> [u8; 32] {
    let mut context = ring::digest::Context::new(&ring::digest::SHA256);
    for part in parts {
        context.update(part);
    }
    let mut out = [0; 32];
    out.copy_from_slice(context.finish().as_ref());
    out
}

/// SHA-256 of what [`encode_plain`] returns.
pub fn fingerprint<T: Serialize + ?Sized>(value: &T) -> [u8; 32] {
    struct Hashing(ring::digest::Context);
    impl std::io::Write for Hashing {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.update(bytes);
            Ok(bytes.len())
        }
        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }
    let mut hashing = Hashing(ring::digest::Context::new(&ring::digest::SHA256));
    bincode::DefaultOptions::new()
        .serialize_into(&mut hashing, value)
        .expect("replicated types have no field that fails to encode, and hashing takes all bytes");
    let mut out = [0; 32];
    out.copy_from_slice(hashing.0.finish().as_ref());
    out
}

/// Decodes what [`encode_plain`] returned. Trailing bytes are an error.
///
/// # Errors
/// [`Error::Corrupt`].
pub fn decode_plain<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    match decode_front(bytes)? {
        (value, []) => Ok(value),
        _ => Err(undecodable(type_name::<T>(), &"bytes are left after its end")),
    }
}

/// Decodes the first field of a value and ignores the rest, which this version may not be able to read.
///
/// # Errors
/// [`Error::Corrupt`].
pub fn decode_first<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    decode_front(bytes).map(|(value, _)| value)
}

/// Decodes the value at the start of `bytes`, and returns it with the remaining bytes.
fn decode_front<T: DeserializeOwned>(bytes: &[u8]) -> Result<(T, &[u8]), Error> {
    let mut decoder = Decoder { rest: bytes };
    let value = T::deserialize(&mut decoder).map_err(|error| undecodable(type_name::<T>(), &error))?;
    Ok((value, decoder.rest))
}

fn undecodable(what: &str, detail: &dyn Display) -> Error {
    Error::Corrupt { what: what.to_string(), detail: detail.to_string() }
}

/// For `#[serde(with)]` on fields that hold bytes: the format is that of a `Vec<u8>`, but the bytes are copied at once
/// instead of one by one.
pub mod bytes {
    use std::fmt;
    use std::marker::PhantomData;

    use serde::de::Visitor;
    use serde::{Deserializer, Serializer};

    /// Serializes bytes.
    ///
    /// # Errors
    /// Those of the serializer.
    pub fn serialize<S: Serializer>(bytes: &impl AsRef<[u8]>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(bytes.as_ref())
    }

    /// Deserializes bytes.
    ///
    /// # Errors
    /// Those of the deserializer.
    pub fn deserialize<'de, D, T>(deserializer: D) -> Result<T, D::Error>
    where
        D: Deserializer<'de>,
        T: From<Vec<u8>> + for<'a> From<&'a [u8]>,
    {
        struct Bytes<T>(PhantomData<T>);
        impl<T: From<Vec<u8>> + for<'a> From<&'a [u8]>> Visitor<'_> for Bytes<T> {
            type Value = T;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes")
            }
            fn visit_bytes<E>(self, bytes: &[u8]) -> Result<T, E> {
                Ok(bytes.into())
            }
            fn visit_byte_buf<E>(self, bytes: Vec<u8>) -> Result<T, E> {
                Ok(bytes.into())
            }
        }
        deserializer.deserialize_bytes(Bytes(PhantomData))
    }
}

/// Encodes a value in an envelope.
///
/// # Errors
/// [`Error::TooLarge`].
pub fn encode<T: Serialize + ?Sized>(kind: FormatKind, schema: u16, value: &T) -> Result<Vec<u8>, Error> {
    let body = encode_plain(value);
    seal(kind, schema, &body)
}

/// Puts a body that is already encoded into an envelope.
///
/// # Errors
/// [`Error::TooLarge`].
pub fn seal(kind: FormatKind, schema: u16, body: &[u8]) -> Result<Vec<u8>, Error> {
    if body.len() > BYTES_MAX {
        return Err(Error::TooLarge { what: format!("{kind:?}"), bytes: body.len() as u64 });
    }
    let mut out = Vec::with_capacity(HEADER_BYTES + body.len());
    out.extend_from_slice(&MAGIC.to_le_bytes());
    out.extend_from_slice(&(kind as u16).to_le_bytes());
    out.extend_from_slice(&schema.to_le_bytes());
    out.extend_from_slice(&0u16.to_le_bytes());
    out.extend_from_slice(&u32::try_from(body.len()).unwrap_or(u32::MAX).to_le_bytes());
    let crc = checksum(&out, body);
    out.extend_from_slice(&crc.to_le_bytes());
    out.extend_from_slice(body);
    Ok(out)
}

fn checksum(header: &[u8], body: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(header);
    hasher.update(body);
    hasher.finalize()
}

/// Checks an envelope, which must have this `kind` and `schema`, and returns its body.
///
/// # Errors
/// [`Error::Corrupt`], [`Error::UnknownSchema`].
pub fn open(kind: FormatKind, schema: u16, bytes: &[u8]) -> Result<&[u8], Error> {
    let corrupt = |detail: &str| Error::Corrupt { what: format!("{kind:?}"), detail: detail.to_string() };
    let (header, body) = bytes.split_at_checked(HEADER_BYTES).ok_or_else(|| corrupt("it is cut short"))?;
    let word = |at: usize| u16::from_le_bytes([header[at], header[at + 1]]);
    let long = |at: usize| u32::from_le_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]]);
    if word(0) != MAGIC {
        return Err(corrupt("it does not start with the expected bytes"));
    }
    if word(2) != kind as u16 {
        return Err(corrupt("it is of another kind"));
    }
    if long(8) as usize != body.len() {
        return Err(corrupt("its length is not what its header says"));
    }
    if long(12) != checksum(&header[..12], body) {
        return Err(corrupt("its checksum is wrong"));
    }
    if word(4) != schema || word(6) != 0 {
        return Err(Error::UnknownSchema { what: format!("{kind:?}"), found: word(4), known: schema });
    }
    Ok(body)
}

/// Decodes what [`encode`] returned for the same `kind` and `schema`.
///
/// # Errors
/// [`Error::Corrupt`], [`Error::UnknownSchema`].
pub fn decode<T: DeserializeOwned>(kind: FormatKind, schema: u16, bytes: &[u8]) -> Result<T, Error> {
    decode_plain(open(kind, schema, bytes)?)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn another_schema_is_told_from_damage() {
        let bytes = encode(FormatKind::Proposal, 2, &7u64).unwrap();
        for (known, remedy) in [(1, "upgrade this peer"), (3, "only an older rscaler reads it")] {
            let error = decode::<u64>(FormatKind::Proposal, known, &bytes).unwrap_err();
            let said = format!(
                "Proposal has version 2 of its format, and this rscaler needs version {known}: {remedy}"
            );
            assert_eq!(error.to_string(), said);
        }
        assert!(matches!(decode::<u64>(FormatKind::Outcome, 2, &bytes), Err(Error::Corrupt { .. })));
    }

    #[test]
    fn size_and_fingerprint_are_those_of_the_encoded_value() {
        let value = (7u64, "text".to_string(), vec![1u8, 2, 3]);
        assert_eq!(size_plain(&value), encode_plain(&value).len());
        let hash = ring::digest::digest(&ring::digest::SHA256, &encode_plain(&value));
        assert_eq!(&fingerprint(&value)[..], hash.as_ref());
    }

    proptest! {
        #[test]
        fn what_was_encoded_decodes(value: (u64, String, Vec<u8>)) {
            let bytes = encode(FormatKind::Proposal, 1, &value).unwrap();
            prop_assert_eq!(decode::<(u64, String, Vec<u8>)>(FormatKind::Proposal, 1, &bytes).unwrap(), value);
        }

        #[test]
        fn a_flipped_bit_is_found(value: Vec<u8>, at: prop::sample::Index, bit in 0u8..8) {
            let mut bytes = encode(FormatKind::Proposal, 1, &value).unwrap();
            let at = at.index(bytes.len());
            bytes[at] ^= 1 << bit;
            prop_assert!(decode::<Vec<u8>>(FormatKind::Proposal, 1, &bytes).is_err());
        }

        #[test]
        fn garbage_is_an_error(bytes: Vec<u8>) {
            prop_assert!(decode::<(String, Vec<u64>)>(FormatKind::Frame, 1, &bytes).is_err());
        }
    }
}
