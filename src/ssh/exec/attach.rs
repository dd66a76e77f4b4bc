//! Reads the output of a command whose connection was lost.
//!
//! The outer shell keeps the reading ends of the script's stdout and stderr open ([`super::script`]). So the script is not ended by
//! SIGPIPE when the server closes its own ends: it goes on, and waits once the pipes are full. Another session opens the same pipes
//! through `/proc`. This needs Linux, and pipes that belong to the user, as OpenSSH makes them.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::Instant;

use super::super::connection::Connection;
use super::super::error::Error;
use super::{Request, Running, fence, script, start};

impl Connection {
    /// Streams what attempt `epoch` of a command has printed and nobody has read, until the command ends. Ends at once if there is
    /// nothing to read. Dropping the result does not end the command.
    ///
    /// # Errors
    /// Like [`Connection::exec`].
    pub fn attach<'a>(
        &'a self,
        token: &'a str,
        epoch: u64,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<Running, Error>> {
        Box::pin(async move {
            fence::validate_token(token)?;
            let args = vec![format!("{token}@{epoch}")];
            let request = Request { args, timeout, ..Request::new(script::ATTACH) };
            // This does not count towards the connection's limit of commands, because the commands that read the marker need those
            // slots.
            let deadline = Instant::now() + request.start_within;
            start::begin(Arc::clone(&self.inner), request, deadline).await
        })
    }
}
