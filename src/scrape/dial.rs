//! How a target is reached.

use std::io;

use tokio::io::{AsyncRead, AsyncWrite};

/// A connection, such as one of TCP or a channel of SSH. Dropping it closes it.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Opens connections.
pub trait Dial: Send + Sync {
    /// Connects to `host`, which is a name or an address without brackets.
    fn dial(&self, host: &str, port: u16) -> impl Future<Output = io::Result<Box<dyn Stream>>> + Send;
}

/// Connects from this process, by TCP.
#[derive(Clone, Copy, Debug)]
pub struct Direct;

impl Dial for Direct {
    async fn dial(&self, host: &str, port: u16) -> io::Result<Box<dyn Stream>> {
        let stream = rscaler_sockets::connect(host, port).await?;
        stream.set_nodelay(true)?;
        Ok(Box::new(stream))
    }
}
