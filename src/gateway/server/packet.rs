//! Packets (RFC 4253, section 6), encrypted with AES-GCM as OpenSSH does it (`aes128-gcm@openssh.com`).

use bytes::{Buf, BytesMut};
use ring::aead::{Aad, LessSafeKey, NONCE_LEN, Nonce};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::Error;
use super::wire::{Message, kind};

/// The maximum length of a packet. Clients send at most 32 KiB of data in one.
const PACKET_MAX: usize = 256 * 1024;
const TAG_LEN: usize = 16;
const PADDING_MIN: usize = 4;
/// How much is read from the socket at once.
const READ_MAX: usize = 64 * 1024;

/// The key for one direction. Its nonce contains a counter of the packets.
pub(super) struct Key {
    key: LessSafeKey,
    nonce: [u8; NONCE_LEN],
}

impl Key {
    pub(super) fn new(key: LessSafeKey, nonce: [u8; NONCE_LEN]) -> Key {
        Key { key, nonce }
    }

    fn next_nonce(&mut self) -> Nonce {
        let nonce = Nonce::assume_unique_for_key(self.nonce);
        for byte in self.nonce[4..].iter_mut().rev() {
            *byte = byte.wrapping_add(1);
            if *byte != 0 {
                break;
            }
        }
        nonce
    }
}

pub(super) struct Reader {
    stream: Box<dyn AsyncRead + Send + Unpin>,
    /// What was read from the stream but is not used yet.
    buffer: BytesMut,
    /// The decryption key. It is `None` until the first key exchange is done.
    pub(super) key: Option<Key>,
}

impl Reader {
    /// `buffer` has what was already read from the stream.
    pub(super) fn new(stream: impl AsyncRead + Send + Unpin + 'static, buffer: &[u8]) -> Reader {
        Reader { stream: Box::new(stream), buffer: buffer.into(), key: None }
    }

    async fn read(&mut self) -> Result<(), Error> {
        self.buffer.reserve(READ_MAX);
        match self.stream.read_buf(&mut self.buffer).await? {
            0 => Err(Error::Closed),
            _ => Ok(()),
        }
    }

    /// Reads a line of at most `max` bytes, and returns it without its end.
    pub(super) async fn line(&mut self, max: usize) -> Result<Vec<u8>, Error> {
        loop {
            if let Some(end) = self.buffer.iter().take(max).position(|byte| *byte == b'\n') {
                let line = self.buffer.split_to(end + 1);
                return Ok(line.trim_ascii_end().to_vec());
            }
            if self.buffer.len() >= max {
                return Err(Error::Malformed);
            }
            self.read().await?;
        }
    }

    /// The next message, with its kind in the first byte. Skips messages that need no answer. Cancel safe.
    pub(super) async fn next(&mut self) -> Result<BytesMut, Error> {
        loop {
            match self.take_packet()? {
                None => self.read().await?,
                Some(message) => match message.first() {
                    None => return Err(Error::Malformed),
                    Some(&kind::DISCONNECT) => return Err(Error::Closed),
                    Some(&(kind::IGNORE | kind::UNIMPLEMENTED | kind::DEBUG | kind::EXT_INFO)) => {}
                    Some(_) => return Ok(message),
                },
            }
        }
    }

    /// Takes a packet from the buffer if it is complete.
    fn take_packet(&mut self) -> Result<Option<BytesMut>, Error> {
        let Some(head) = self.buffer.first_chunk::<4>().copied() else { return Ok(None) };
        let length = u32::from_be_bytes(head) as usize;
        if length > PACKET_MAX {
            return Err(Error::Malformed);
        }
        let all = 4 + length + if self.key.is_some() { TAG_LEN } else { 0 };
        if self.buffer.len() < all {
            return Ok(None);
        }
        let mut packet = self.buffer.split_to(all);
        packet.advance(4);
        if let Some(key) = &mut self.key {
            let nonce = key.next_nonce();
            key.key.open_in_place(nonce, Aad::from(head), &mut packet).map_err(|_| Error::Malformed)?;
        }
        let padding = usize::from(*packet.first().ok_or(Error::Malformed)?);
        packet.truncate(length.checked_sub(padding).ok_or(Error::Malformed)?);
        if packet.is_empty() {
            return Err(Error::Malformed);
        }
        packet.advance(1);
        Ok(Some(packet))
    }
}

pub(super) struct Writer {
    stream: Box<dyn AsyncWrite + Send + Unpin>,
    /// Encrypted packets that are not written yet.
    pending: BytesMut,
    /// The encryption key. It is `None` until the first key exchange is done.
    pub(super) key: Option<Key>,
}

impl Writer {
    pub(super) fn new(stream: impl AsyncWrite + Send + Unpin + 'static) -> Writer {
        Writer { stream: Box::new(stream), pending: BytesMut::new(), key: None }
    }

    pub(super) async fn line(&mut self, line: &str) -> Result<(), Error> {
        self.pending.extend_from_slice(format!("{line}\r\n").as_bytes());
        self.flush().await
    }

    /// Sends a message. Cancel safe: if the future is dropped, the packet is not sent, or its rest is sent with the next one.
    pub(super) async fn send(&mut self, message: &Message) -> Result<(), Error> {
        self.flush().await?;
        let Message(message) = message;
        let block = if self.key.is_some() { 16 } else { 8 };
        // The length field counts towards the block alignment only while there is no key.
        let counted = message.len() + if self.key.is_some() { 1 } else { 5 };
        let padding = (counted + PADDING_MIN).next_multiple_of(block) - counted;
        let head = ((1 + message.len() + padding) as u32).to_be_bytes();
        self.pending.extend_from_slice(&head);
        self.pending.extend_from_slice(&[padding as u8]);
        self.pending.extend_from_slice(message);
        self.pending.resize(self.pending.len() + padding, 0);
        if let Some(key) = &mut self.key {
            let nonce = key.next_nonce();
            let tag = key.key.seal_in_place_separate_tag(nonce, Aad::from(head), &mut self.pending[4..]);
            self.pending.extend_from_slice(tag.map_err(|_| Error::Malformed)?.as_ref());
        }
        self.flush().await
    }

    async fn flush(&mut self) -> Result<(), Error> {
        self.stream.write_all_buf(&mut self.pending).await?;
        // A flush is needed, because streams with TLS have a buffer of their own.
        self.stream.flush().await?;
        Ok(())
    }

    /// Tells the client that nothing more comes.
    pub(super) async fn close(&mut self) -> Result<(), Error> {
        self.flush().await?;
        self.stream.shutdown().await?;
        Ok(())
    }
}
