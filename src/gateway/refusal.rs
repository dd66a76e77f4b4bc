//! Answers an SSH client on behalf of a node that can't be reached, so that the client shows the reason.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use russh::ChannelMsg;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::server::{self, Client, Gone, HostKey, Opening, Target};

/// The time limit for the whole exchange with a client.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How long a client may wait until it runs a program. With `ssh -N` it never does.
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(1);
/// The exit code of `ssh` itself if it can't connect.
const EXIT_CODE: u32 = 255;

/// Lets a client log in, and ends each program that it starts at once, with `why` on stderr. Otherwise OpenSSH would add its own
/// lines to the reason, about a connection that was closed.
pub async fn refuse_ssh<R, W>(input: R, output: W, why: &str)
where
    R: AsyncRead + Send + Unpin + 'static,
    W: AsyncWrite + Send + Unpin + 'static,
{
    // An error means that the client is gone.
    let _ = timeout(TIMEOUT, refuse(input, output, why)).await;
}

async fn refuse<R, W>(input: R, output: W, why: &str) -> Result<(), server::Error>
where
    R: AsyncRead + Send + Unpin + 'static,
    W: AsyncWrite + Send + Unpin + 'static,
{
    let host_key = Arc::new(HostKey::generate()?);
    let places = Arc::new(Semaphore::new(1));
    let mut client = Client::accept(input, output, &[], host_key, vec![places]).await?;
    client.user().await?;
    client.admit().await?;
    let disconnector = client.disconnector();
    let mut programs = JoinSet::new();
    // Programs only receive something while the client is served.
    while let Ok(opening) = timeout(PROGRAM_TIMEOUT, client.next()).await {
        programs.spawn(end_program(opening?, why.to_owned()));
    }
    disconnector.disconnect(why).await;
    Ok(())
}

async fn end_program(opening: Opening, why: String) -> Result<(), Gone> {
    if matches!(opening.target, Target::Tcp { .. }) {
        return opening.refuse(&why).await;
    }
    let (channel, mut requests) = opening.accept().await?;
    while let Some(request) = requests.recv().await {
        match request.message {
            ChannelMsg::RequestPty { want_reply: true, .. } | ChannelMsg::SetEnv { want_reply: true, .. } => {
                channel.answer(true).await?;
            }
            ChannelMsg::Exec { .. }
            | ChannelMsg::RequestShell { .. }
            | ChannelMsg::RequestSubsystem { .. } => {
                channel.answer(true).await?;
                channel.write(Some(1), Bytes::from(format!("{why}\r\n"))).await?;
                channel.exit_status(EXIT_CODE).await?;
                return channel.close().await;
            }
            _ => {}
        }
    }
    Ok(())
}
