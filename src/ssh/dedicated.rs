//! Connections with a single user, who opens channels directly.
//!
//! If a channel is not read, the SSH library stops reading the whole connection. The rest of this module always reads, so it can
//! share connections. The user of a dedicated connection may take its time.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use russh::client::Msg;
use russh::{Channel, ChannelMsg, ChannelOpenFailure};
use tokio::sync::oneshot;

use super::connection::{Connection, Inner};
use super::endpoint::Endpoint;
use super::error::Error;
use super::pool::Pool;
use super::secret::Secret;
use rscaler_lease::awake::timeout;

/// How long the server may take to open a channel. It may first have to connect to another host.
const OPEN_TIMEOUT: Duration = Duration::from_secs(30);
/// How long programs have to end between SIGTERM and SIGKILL.
const END_GRACE: Duration = Duration::from_secs(3);
/// How long `end_programs.sh` may take.
const END_TIMEOUT: Duration = Duration::from_secs(7);

/// What a channel leads to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChannelTarget {
    /// A session, which runs a program.
    Session,
    /// A TCP connection from the server to this host and port.
    Tcp(String, u16),
}

impl Pool {
    /// Opens a connection that the pool does not share, through connections of its own to the jump hosts. It is closed when its
    /// last clone is dropped. Takes as long as [`Pool::connection`] with `Urgency::Now`.
    ///
    /// # Errors
    /// Like [`Pool::connection`].
    pub fn dedicated<'a>(&'a self, endpoint: &'a Arc<Endpoint>) -> BoxFuture<'a, Result<Connection, Error>> {
        Box::pin(async move { self.dialer()?.once_recorded(|| self.dial_hops(endpoint)).await })
    }

    async fn dial_hops(&self, endpoint: &Arc<Endpoint>) -> Result<Connection, Error> {
        let dialer = self.dialer()?;
        let limit = dialer.options.dial_timeout;
        let hops: Vec<_> = std::iter::successors(Some(endpoint), |hop| hop.jump.as_ref()).collect();
        let dialled = timeout(limit, async {
            let mut via = None;
            for hop in hops.into_iter().rev() {
                let dialled = dialer.dial(hop, via.as_ref().map(Connection::dialled)).await?;
                let inner =
                    Inner::new(Arc::clone(hop), Arc::clone(dialer), dialled, via.take(), Arc::default());
                let connection = Connection::from_inner(&inner);
                inner.close_when_unused();
                via = Some(connection);
            }
            via.ok_or(Error::ShutDown)
        });
        dialled.await.unwrap_or_else(|_| {
            let what = "connecting, with the wait for its turn (nothing was started)".to_owned();
            Err(Error::Timeout { host: endpoint.address(), what, after: limit })
        })
    }
}

impl Connection {
    /// Opens a channel of a dedicated connection. Returns `None` if the server allows no further one (MaxSessions). Cancel safe.
    ///
    /// # Errors
    /// [`Error::Refused`], [`Error::Unreachable`] or [`Error::Timeout`].
    pub fn open_channel(&self, target: ChannelTarget) -> BoxFuture<'_, Result<Option<Channel<Msg>>, Error>> {
        Box::pin(async move {
            let (send, receive) = oneshot::channel();
            let inner = Arc::clone(&self.inner);
            let is_session = target == ChannelTarget::Session;
            // A separate task opens the channel, so that it can close the channel if the caller has given up. The server opens it anyway.
            tokio::spawn(async move {
                if let Err(Ok(unused)) = send.send(inner.open_plain(&target).await) {
                    let _ = unused.close().await;
                }
            });
            match timeout(OPEN_TIMEOUT, receive).await {
                Ok(Ok(Ok(channel))) => Ok(Some(channel)),
                Ok(Ok(Err(russh::Error::ChannelOpenFailure(reason)))) => match reason {
                    ChannelOpenFailure::ConnectFailed | ChannelOpenFailure::ResourceShortage
                        if is_session =>
                    {
                        Ok(None)
                    }
                    reason => Err(self.inner.refused(reason.description())),
                },
                Ok(Ok(Err(error))) => Err(self.inner.unreachable(&error.to_string())),
                Ok(Err(_)) => Err(self.inner.unreachable("the connection was closed")),
                Err(_) => {
                    Err(self.inner.took_too_long("opening a channel (nothing was started)", OPEN_TIMEOUT))
                }
            }
        })
    }

    /// Ends the programs that run on a dedicated connection, with all their processes. SSH's own signals can't do that: sshd ignores
    /// them for root, and they don't reach what runs with sudo.
    ///
    /// Returns whether all have ended. This needs Linux on the node, and a free session.
    pub fn end_programs<'a>(&'a self, sudo_password: Option<&'a Secret>) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let script = super::exec::end_programs::script(None, END_GRACE, sudo_password);
            let ran = timeout(END_TIMEOUT, async {
                let mut channel = self.open_channel(ChannelTarget::Session).await.ok()??;
                channel.exec(false, "exec sh -s").await.ok()?;
                channel.data_bytes(script).await.ok()?;
                channel.eof().await.ok()?;
                loop {
                    if let ChannelMsg::ExitStatus { exit_status } = channel.wait().await? {
                        return Some(exit_status);
                    }
                }
            });
            ran.await == Ok(Some(0))
        })
    }
}

impl Inner {
    async fn open_plain(&self, target: &ChannelTarget) -> Result<Channel<Msg>, russh::Error> {
        match target {
            ChannelTarget::Session => self.dialled.handle.channel_open_session().await,
            ChannelTarget::Tcp(host, port) => {
                self.dialled.handle.channel_open_direct_tcpip(host, u32::from(*port), "127.0.0.1", 0).await
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::testing::{pool, quick_options};
    use super::*;
    use crate::testing::SshdExt;
    use rscaler_test_support::sshd::{Setup, Sshd};
    use rscaler_test_support::wait::eventually;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd"]
    async fn a_dedicated_connection_closes_with_its_own_one_to_the_jump_host() {
        let jump = Sshd::start(Setup::default());
        let node = Sshd::start(Setup::default());
        let endpoint = Endpoint { jump: Some(Arc::new(jump.endpoint())), ..node.endpoint() };
        let (pool, _) = pool(quick_options());

        let connection = pool.dedicated(&Arc::new(endpoint)).await.unwrap();

        assert!(connection.open_channel(ChannelTarget::Session).await.unwrap().is_some());
        assert_eq!(pool.open_connections(), 0);
        drop(connection);
        eventually("both connections are closed", Duration::from_secs(10), || {
            jump.connection_processes().is_empty() && node.connection_processes().is_empty()
        })
        .await;
    }
}
