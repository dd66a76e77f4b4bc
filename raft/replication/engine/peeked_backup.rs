//! Finds out how a backup is encrypted, although it may come from a pipe.

use std::io::{self, Cursor, Read};

use super::backup::{Error, KEYRING_OFFSET, Piece, Reader, SCHEMA};
use super::encrypted_backup;

/// Reads the beginning of a backup and keeps these bytes, so that the backup can then be read again from its first byte.
pub struct Peeked<R> {
    read: Vec<u8>,
    /// How many bytes of `read` the present pass has taken.
    position: usize,
    rest: R,
}

impl<R: Read> Peeked<R> {
    /// Wraps `source` without reading from it.
    pub fn new(source: R) -> Peeked<R> {
        Peeked { read: Vec::new(), position: 0, rest: source }
    }

    /// The header of the encryption, or `None` if the backup is not encrypted. Afterwards, reading begins at the first byte again.
    pub(crate) fn encryption(&mut self) -> Result<Option<encrypted_backup::Header>, Error> {
        let header = encrypted_backup::Header::read(self);
        self.position = 0;
        header
    }

    /// The keyring as it was encrypted for the recovery key. `None` if the backup was made without one.
    ///
    /// # Errors
    /// [`Error`].
    pub fn encrypted_keyring(&mut self) -> Result<Option<Vec<u8>>, Error> {
        if let Some(header) = self.encryption()? {
            return Ok(header.keyring);
        }
        let mut reader = match Reader::begin_with_schema(self, SCHEMA) {
            Ok((reader, ..)) => reader,
            // A header with another schema is assumed to come from the first release, whose backups have no keyring.
            Err(Error::Format(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        match reader.next_piece()? {
            Piece::Section { offset: KEYRING_OFFSET, bytes } => Ok(Some(bytes)),
            _ => Ok(None),
        }
    }

    /// Returns a reader for the whole backup, including the bytes that were already read.
    pub fn whole(self) -> impl Read + use<R> {
        Cursor::new(self.read).chain(self.rest)
    }
}

impl<R: Read> Read for Peeked<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut count = (&self.read[self.position..]).read(buffer)?;
        if count == 0 {
            count = self.rest.read(buffer)?;
            self.read.extend_from_slice(&buffer[..count]);
        }
        self.position += count;
        Ok(count)
    }
}
