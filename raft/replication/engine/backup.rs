//! A backup: a consistent copy of everything a control plane knows, as one stream of bytes.
//!
//! ```text
//! length u32 | envelope(Backup, Piece)    repeated: the header first, the end last
//! ```
//!
//! Numbers are little-endian. Secrets stay sealed, so a backup needs the control plane's keyring. A peer hands this stream out only
//! [encrypted](super::encrypted_backup). Releases up to 0.5.0 stored it as it is; if they had a recovery key, the piece after the header
//! has the keyring, encrypted for that key.

use std::io::{self, Read};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::engine::identity::ControlPlaneId;
use crate::engine::store::{BlockKey, Error as StoreError, ExportedPart, Manifest, SnapshotHandle};
use rscaler_codec::FormatKind;

/// The schema that this version writes.
pub(super) const SCHEMA: u16 = 6;
/// Backups that are not encrypted have their keyring in a section with this offset.
pub(super) const KEYRING_OFFSET: u64 = u64::MAX;

/// One piece of a backup. The order of the variants is part of the format: only append.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Piece {
    /// The first piece, which identifies the control plane and the snapshot.
    Header {
        /// The control plane that was backed up.
        control_plane: ControlPlaneId,
        /// The encoded manifest of the snapshot.
        manifest: Vec<u8>,
    },
    /// A section of the snapshot's file.
    Section {
        /// Its offset in the file.
        offset: u64,
        /// The bytes of the snapshot's file from `offset` on.
        bytes: Vec<u8>,
    },
    /// A block of samples.
    Block {
        /// The bytes of its [`BlockKey`].
        key: [u8; BlockKey::BYTES],
        /// The encoded block, as it is stored.
        bytes: Vec<u8>,
    },
    /// The last piece. A backup without it is truncated.
    End {
        /// The number of pieces before this one.
        pieces: u64,
    },
}

/// Why a backup cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The file cannot be read.
    #[error("the backup cannot be read")]
    Io(#[from] io::Error),
    /// A piece is damaged, or has another version of the format.
    #[error("the backup can't be decoded")]
    Format(#[from] rscaler_codec::Error),
    /// The file does not begin like a backup.
    #[error("this is not a backup")]
    Other,
    /// The file is truncated, or its pieces are not the expected ones.
    #[error("the backup is damaged: {0}")]
    Broken(&'static str),
    /// The keyring is not the one for this backup.
    #[error("{0}")]
    WrongKeyring(String),
    /// A piece can't be encrypted.
    #[error("the backup can't be encrypted")]
    Encryption(#[from] rscaler_model::secrets::Error),
    /// The snapshot cannot be read.
    #[error("the snapshot cannot be read")]
    Store(#[from] StoreError),
}

fn encode(piece: &Piece) -> Result<Vec<u8>, rscaler_codec::Error> {
    encode_frame(SCHEMA, piece)
}

/// Encodes a value in an envelope, after its length.
pub(super) fn encode_frame(schema: u16, value: &impl Serialize) -> Result<Vec<u8>, rscaler_codec::Error> {
    let sealed = rscaler_codec::encode(FormatKind::Backup, schema, value)?;
    let mut out = u32::try_from(sealed.len()).unwrap_or(u32::MAX).to_le_bytes().to_vec();
    out.extend_from_slice(&sealed);
    Ok(out)
}

/// Returns the bytes of a backup of `snapshot`, piece by piece. Each step of the iterator reads from disk.
pub fn pieces(
    control_plane: ControlPlaneId,
    snapshot: &SnapshotHandle,
) -> Result<impl Iterator<Item = Result<Vec<u8>, Error>> + use<>, Error> {
    let first = [encode(&Piece::Header { control_plane, manifest: snapshot.manifest().encode()? })?];
    let mut count = 1;
    let mut parts = Some(snapshot.export());
    let rest = std::iter::from_fn(move || {
        let piece = match parts.as_mut()?.next() {
            Some(Ok(ExportedPart::Section { offset, bytes })) => Piece::Section { offset, bytes },
            Some(Ok(ExportedPart::Block { key, bytes })) => {
                Piece::Block { key: key.0, bytes: bytes.to_vec() }
            }
            Some(Err(error)) => {
                parts = None;
                return Some(Err(error.into()));
            }
            None => {
                parts = None;
                Piece::End { pieces: count }
            }
        };
        count += 1;
        Some(encode(&piece).map_err(Error::from))
    });
    Ok(first.into_iter().map(Ok).chain(rest))
}

/// Reads a backup. Keeps one piece in memory at a time.
pub struct Reader<R> {
    source: R,
    schema: u16,
    read: u64,
}

impl<R: Read> Reader<R> {
    /// Reads the header. Returns the reader, the control plane that was backed up, and the manifest of the snapshot.
    ///
    /// # Errors
    /// [`Error`].
    pub fn begin(source: R) -> Result<(Reader<R>, ControlPlaneId, Manifest), Error> {
        let (reader, control_plane, manifest) = Reader::begin_with_schema(source, SCHEMA)?;
        Ok((reader, control_plane, Manifest::decode(&manifest)?))
    }

    /// Like [`Reader::begin`], for pieces in envelopes of any schema. The manifest is not decoded.
    pub(crate) fn begin_with_schema(
        source: R,
        schema: u16,
    ) -> Result<(Reader<R>, ControlPlaneId, Vec<u8>), Error> {
        let mut reader = Reader { source, schema, read: 0 };
        let first = reader.next_piece().map_err(|error| match error {
            Error::Broken(_) | Error::Format(rscaler_codec::Error::Corrupt { .. }) => Error::Other,
            other => other,
        });
        match first? {
            Piece::Header { control_plane, manifest } => Ok((reader, control_plane, manifest)),
            _ => Err(Error::Other),
        }
    }

    /// The next section or block. `None` at the end, after checking that no piece is missing.
    ///
    /// # Errors
    /// [`Error`].
    pub fn next_part(&mut self) -> Result<Option<Piece>, Error> {
        let before = self.read;
        match self.next_piece()? {
            Piece::Header { .. } => Err(Error::Broken("it has a second header")),
            Piece::End { pieces } if pieces == before => Ok(None),
            Piece::End { .. } => Err(Error::Broken("pieces are missing")),
            Piece::Section { offset: KEYRING_OFFSET, .. } if before == 1 => self.next_part(),
            part => Ok(Some(part)),
        }
    }

    pub(super) fn next_piece(&mut self) -> Result<Piece, Error> {
        self.read += 1;
        read_frame(&mut self.source, self.schema)
    }
}

/// Reads what [`encode_frame`] has written.
pub(super) fn read_frame<T: DeserializeOwned>(source: &mut impl Read, schema: u16) -> Result<T, Error> {
    let mut length = [0; 4];
    source.read_exact(&mut length).map_err(read_error)?;
    let length = u32::from_le_bytes(length) as usize;
    if length > rscaler_codec::BYTES_MAX + rscaler_codec::HEADER_BYTES {
        return Err(Error::Broken("a piece is longer than the format allows"));
    }
    let mut bytes = vec![0; length];
    source.read_exact(&mut bytes).map_err(read_error)?;
    Ok(rscaler_codec::decode(FormatKind::Backup, schema, &bytes)?)
}

fn read_error(error: io::Error) -> Error {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => Error::Broken("it ends too early"),
        _ => error.downcast().unwrap_or_else(Error::Io),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_file_that_is_no_backup_is_called_that() {
        for file in [&b"kind: node\nname: web01\n"[..], b"", &[0; 100]] {
            let Err(error) = Reader::begin(file) else { panic!("it is none") };
            assert_eq!(error.to_string(), "this is not a backup");
        }
    }

    #[test]
    fn a_backup_of_an_older_format_is_distinguished_from_damage() {
        let header = rscaler_codec::encode(FormatKind::Backup, 1, &Piece::End { pieces: 0 }).unwrap();
        let file = [&u32::try_from(header.len()).unwrap().to_le_bytes()[..], &header].concat();
        let Err(Error::Format(error)) = Reader::begin(&*file) else { panic!("it is older") };
        let message = error.to_string();
        let versions = format!("has version 1 of its format, and this rscaler needs version {SCHEMA}");
        assert!(message.contains(&versions), "{message}");
    }
}
