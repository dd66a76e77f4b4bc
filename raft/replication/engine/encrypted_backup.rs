//! The encryption around a [backup](super::backup). Either the recovery key or the keyring opens it.
//!
//! ```text
//! length u32 | envelope(Backup, Frame)    repeated: the header first, then the chunks, the end last
//! ```
//!
//! Each chunk is sealed like a secret, for a path with the file's random id and the chunk's number. So no chunk can be moved, or taken
//! from another file. The checksums of the envelopes show damage without any key.

use std::io::{self, Cursor, Read};

use serde::{Deserialize, Serialize};

use super::backup::{Error, encode_frame, read_frame};
use rscaler_model::Sealed;
use rscaler_model::secrets::{Keyring, random};

/// Releases that can't decrypt backups know only lower schemas, so they refuse these files.
const SCHEMA: u16 = 7;
/// A chunk has at most this many bytes of the backup.
const CHUNK_BYTES: usize = 256 << 10;

/// The order of the variants is part of the format: only append.
#[derive(Serialize, Deserialize)]
enum Frame {
    Header(Header),
    Chunk(Sealed),
    End { chunks: u64 },
}

/// The part of a file that is readable without a key.
#[derive(Serialize, Deserialize)]
pub(crate) struct Header {
    id: [u8; 16],
    /// The number and the digest of the key that seals the chunks.
    key: (u32, Option<[u8; 32]>),
    /// The keyring, encrypted for the recovery key if there is one.
    pub(super) keyring: Option<Vec<u8>>,
}

impl Header {
    /// Reads the first frame. Returns `None` if the file does not begin like an encrypted backup.
    pub(super) fn read(source: &mut impl Read) -> Result<Option<Header>, Error> {
        match read_frame(source, SCHEMA) {
            Ok(Frame::Header(header)) => Ok(Some(header)),
            Err(Error::Io(error)) => Err(Error::Io(error)),
            _ => Ok(None),
        }
    }

    fn path(&self, chunk: u64) -> String {
        format!("backup/{}/{chunk}", u128::from_le_bytes(self.id))
    }

    fn check_keyring(&self, keyring: &Keyring) -> Result<(), Error> {
        let (key, digest) = self.key;
        let why = match keyring.digest(key) {
            held if held == digest => return Ok(()),
            None => format!("the keyring lacks key {key}, with which the backup is encrypted: use a newer copy of the keyring"),
            Some(_) => "this keyring belongs to another control plane. Use the keyring of a peer of the control plane that was backed up".into(),
        };
        Err(Error::WrongKeyring(why))
    }
}

/// Encrypts the pieces of a backup with the keyring's key in use. `for_recovery` is that keyring, encrypted for the recovery key.
///
/// # Errors
/// [`Error::Encryption`].
pub fn encrypt<I: Iterator<Item = Result<Vec<u8>, Error>>>(
    pieces: I,
    keyring: Keyring,
    for_recovery: Option<Vec<u8>>,
) -> Result<impl Iterator<Item = Result<Vec<u8>, Error>> + use<I>, Error> {
    let key = (keyring.current(), keyring.digest(keyring.current()));
    let id = random()?;
    let first = encode_frame(SCHEMA, &Frame::Header(Header { id, key, keyring: for_recovery }))?;
    let header = Header { id, key, keyring: None };
    let mut pieces = pieces.fuse();
    let mut plain = Vec::new();
    let mut chunks = 0;
    let mut next_frame = move || -> Result<Frame, Error> {
        while plain.len() < CHUNK_BYTES
            && let Some(piece) = pieces.next()
        {
            plain.extend(piece?);
        }
        if plain.is_empty() {
            return Ok(Frame::End { chunks });
        }
        let length = plain.len().min(CHUNK_BYTES);
        let sealed = keyring.seal(&header.path(chunks), &plain[..length])?;
        plain.drain(..length);
        chunks += 1;
        Ok(Frame::Chunk(sealed))
    };
    let mut has_ended = false;
    let rest = std::iter::from_fn(move || {
        let frame = (!has_ended).then(&mut next_frame)?;
        has_ended = !matches!(frame, Ok(Frame::Chunk(_)));
        Some(frame.and_then(|frame| Ok(encode_frame(SCHEMA, &frame)?)))
    });
    Ok(std::iter::once(Ok(first)).chain(rest))
}

/// Reads the chunks of an encrypted backup.
struct Chunks<R> {
    source: R,
    header: Header,
    count: u64,
}

impl<R: Read> Chunks<R> {
    fn begin(mut source: R) -> Result<Chunks<R>, Error> {
        let header = Header::read(&mut source)?.ok_or(Error::Other)?;
        Ok(Chunks { source, header, count: 0 })
    }

    /// The next chunk with its number. `None` at the end, after checking that no chunk is missing.
    fn next_chunk(&mut self) -> Result<Option<(u64, Sealed)>, Error> {
        match read_frame(&mut self.source, SCHEMA)? {
            Frame::Chunk(sealed) => {
                self.count += 1;
                Ok(Some((self.count - 1, sealed)))
            }
            Frame::End { chunks } if chunks == self.count => Ok(None),
            Frame::End { .. } | Frame::Header(_) => Err(Error::Broken("pieces are missing")),
        }
    }
}

/// Checks without a key that each chunk is whole and none is missing.
pub(crate) fn verify(source: impl Read) -> Result<(), Error> {
    let mut chunks = Chunks::begin(source)?;
    while chunks.next_chunk()?.is_some() {}
    Ok(())
}

/// A reader of the backup inside an encrypted file. Its I/O errors contain an [`Error`].
pub(crate) struct Decrypted<R> {
    chunks: Chunks<R>,
    keyring: Keyring,
    plain: Cursor<Vec<u8>>,
}

impl<R: Read> Decrypted<R> {
    /// Reads the header, and checks that the keyring has its key.
    pub(crate) fn begin(source: R, keyring: Keyring) -> Result<Decrypted<R>, Error> {
        let chunks = Chunks::begin(source)?;
        chunks.header.check_keyring(&keyring)?;
        Ok(Decrypted { chunks, keyring, plain: Cursor::default() })
    }

    fn open_next(&mut self) -> Result<Vec<u8>, Error> {
        let Some((number, sealed)) = self.chunks.next_chunk()? else { return Ok(Vec::new()) };
        let opened = self.keyring.open(&self.chunks.header.path(number), &sealed);
        Ok(opened.map_err(|_| Error::Broken("a piece was changed or moved"))?.to_vec())
    }
}

impl<R: Read> Read for Decrypted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.plain.position() == self.plain.get_ref().len() as u64 {
            self.plain = Cursor::new(self.open_next().map_err(io::Error::other)?);
        }
        self.plain.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn plain() -> Vec<u8> {
        b"a stored file ".repeat(50_000)
    }

    fn frames(keyring: &Keyring) -> Vec<Vec<u8>> {
        let plain = plain();
        let pieces = plain.chunks(100_000).map(|piece| Ok(piece.to_vec()));
        encrypt(pieces, keyring.clone(), None).unwrap().map(Result::unwrap).collect()
    }

    fn decrypt(frames: &[Vec<u8>], keyring: &Keyring) -> Result<Vec<u8>, String> {
        let file = frames.concat();
        let mut reader = Decrypted::begin(&file[..], keyring.clone()).map_err(|error| error.to_string())?;
        let mut plain = Vec::new();
        reader.read_to_end(&mut plain).map_err(|error| error.to_string())?;
        Ok(plain)
    }

    #[test]
    fn only_its_keyring_opens_a_backup_even_after_a_rotation() {
        let keyring = Keyring::generate().unwrap();
        let frames = frames(&keyring);
        assert!(!frames.concat().windows(11).any(|bytes| bytes == b"stored file"));
        let rotated = keyring.with_new_key(2).unwrap().using(2).unwrap();
        assert_eq!(decrypt(&frames, &rotated).unwrap(), plain());
        assert!(
            decrypt(&frames, &Keyring::generate().unwrap()).unwrap_err().contains("another control plane")
        );
        assert!(decrypt(&self::frames(&rotated), &keyring).unwrap_err().contains("lacks key 2"));
    }

    #[test]
    fn damage_shows_without_a_key_and_a_moved_chunk_with_it() {
        let keyring = Keyring::generate().unwrap();
        let mut frames = frames(&keyring);
        let mut file = frames.concat();
        verify(&file[..]).unwrap();
        assert!(verify(&frames[..frames.len() - 1].concat()[..]).is_err());
        assert!(verify(&[&frames[..1], &frames[2..]].concat().concat()[..]).is_err());
        file[300_000] ^= 1;
        assert!(verify(&file[..]).is_err());
        frames.swap(1, 2);
        assert!(decrypt(&frames, &keyring).unwrap_err().contains("changed or moved"));
    }

    #[test]
    fn a_failed_read_leaves_the_file_without_its_end() {
        let pieces = [Ok(plain()), Err(Error::Other)].into_iter();
        let frames = Vec::from_iter(encrypt(pieces, Keyring::generate().unwrap(), None).unwrap());
        assert!(frames.last().unwrap().is_err());
        assert!(verify(&Vec::from_iter(frames.into_iter().flatten()).concat()[..]).is_err());
    }
}
