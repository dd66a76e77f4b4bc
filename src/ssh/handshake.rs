//! Starts an SSH session. A session with a slow key exchange runs on a separate runtime, so that it does not block other work.
//!
//! The SSH library computes each key exchange, also the hourly ones, in the future of the session, which it spawns on the current
//! runtime. Diffie-Hellman with a large group takes up to a second without yielding. So this module first reads what the server
//! offers. A server without elliptic curves gets its session on a runtime that only such sessions share.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use russh::SshId;
use russh::client::{self, Config, Handle, Handler};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;

use super::algorithms::CURVES;

/// How long after its first bytes a server may take to send its offer. Some wait for the client's offer first.
const OFFER_TIMEOUT: Duration = Duration::from_secs(1);
/// How many bytes are searched for the offer.
const OFFER_BYTES_MAX: usize = 16 * 1024;
/// The number of the message with the offer (RFC 4253, 7.1).
const KEXINIT: u8 = 20;

/// The runtime for sessions with a slow key exchange. It is started at its first use.
static SLOW_RUNTIME: LazyLock<io::Result<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(2).thread_name("ssh-slow-kex").enable_all().build()
});

/// Like [`client::connect_stream`]. If the future is dropped, the caller must cut the stream.
pub(super) async fn connect<H, S>(
    config: Arc<Config>,
    mut stream: S,
    handler: H,
) -> Result<Handle<H>, H::Error>
where
    H: Handler + Send + 'static,
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let id = match &config.client_id {
        SshId::Standard(id) => format!("{id}\r\n"),
        SshId::Raw(id) => id.to_string(),
    };
    stream.write_all(id.as_bytes()).await.map_err(russh::Error::from)?;
    let received = read_offer(&mut stream).await.map_err(russh::Error::from)?;
    let is_quick = key_exchanges(&received)
        .is_some_and(|names| names.split(',').any(|name| CURVES.iter().any(|curve| curve.as_ref() == name)));
    let stream = Replay { stream, unread: received.into(), sent_bytes: id.len() };
    let connecting = client::connect_stream(config, stream, handler);
    if !is_quick && let Ok(runtime) = &*SLOW_RUNTIME {
        return runtime
            .spawn(connecting)
            .await
            .map_err(|error| russh::Error::from(io::Error::other(error)))?;
    }
    connecting.await
}

/// Reads up to the server's list of key exchanges, or as much as it sends in time.
async fn read_offer(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut received = Vec::with_capacity(2048);
    let mut read = stream.read_buf(&mut received).await?;
    let rest = async {
        while read > 0 && received.len() < OFFER_BYTES_MAX && key_exchanges(&received).is_none() {
            read = stream.read_buf(&mut received).await?;
        }
        io::Result::Ok(())
    };
    timeout(OFFER_TIMEOUT, rest).await.unwrap_or(Ok(()))?;
    Ok(received)
}

/// The key exchanges that a server offers in its first bytes, separated by commas.
fn key_exchanges(mut bytes: &[u8]) -> Option<&str> {
    // Other lines may come before the one with the version.
    let packet = loop {
        let (line, rest) = bytes.split_at(memchr::memchr(b'\n', bytes)? + 1);
        if line.starts_with(b"SSH-") {
            break rest;
        }
        bytes = rest;
    };
    // The header has the lengths of the packet and of its padding, the number of the message, and 16 random bytes.
    let (head, rest) = packet.split_first_chunk::<22>()?;
    if head[5] != KEXINIT {
        return None;
    }
    let (length, names) = rest.split_first_chunk::<4>()?;
    str::from_utf8(names.get(..usize::try_from(u32::from_be_bytes(*length)).ok()?)?).ok()
}

/// Wraps a stream so that it appears unused: it returns the bytes that were already read, and drops the bytes that were already sent.
struct Replay<S> {
    stream: S,
    unread: Bytes,
    sent_bytes: usize,
}

impl<S: AsyncRead + Unpin> AsyncRead for Replay<S> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.unread.is_empty() {
            return Pin::new(&mut this.stream).poll_read(cx, buf);
        }
        let count = this.unread.len().min(buf.remaining());
        buf.put_slice(&this.unread.split_to(count));
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Replay<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        if this.sent_bytes == 0 {
            return Pin::new(&mut this.stream).poll_write(cx, buf);
        }
        let count = this.sent_bytes.min(buf.len());
        this.sent_bytes -= count;
        Poll::Ready(Ok(count))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_offer_is_found_once_it_is_complete() {
        let bytes =
            [&b"welcome\r\nSSH-2.0-x\r\n\0\0\x01\0\x04\x14"[..], &[b'\n'; 16], b"\0\0\0\x03a,b"].concat();
        assert_eq!(key_exchanges(&bytes), Some("a,b"));
        for end in 0..bytes.len() {
            assert_eq!(key_exchanges(&bytes[..end]), None, "{end}");
        }
    }
}
