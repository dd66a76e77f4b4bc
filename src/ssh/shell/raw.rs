//! Runs a check in its own session, for nodes without a POSIX shell. The node's command interpreter gets the script unchanged.
//!
//! Nothing is known about such a node, so the only way to end a script that hangs is to close its session.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout_at};

use super::super::channel::Event;
use super::super::connection::Inner;
use super::super::error::Error;
use super::super::linger::{Linger, next_event};
use super::super::quote;
use super::frame::Frame;
use super::{CheckEnd, CheckLimits, CheckOutput};

/// Output is read for at least this long after the script has ended, because a process that it left behind may still write.
const LINGER: Duration = Duration::from_millis(500);

pub(super) async fn run(
    inner: &Arc<Inner>,
    script: &str,
    limit: Duration,
    limits: CheckLimits,
    permits: Vec<OwnedSemaphorePermit>,
) -> Result<CheckOutput, Error> {
    let started = Instant::now();
    let deadline = started + limit;
    let mut session = inner.open_when_free(script, deadline).await?;
    for permit in permits {
        session.hold(permit);
    }
    // Close stdin. If this fails, the connection is lost, and reading below reports that.
    let _ = session.writer().eof().await;
    // The end of these frames never arrives; they only limit and count the output.
    let mut stdout = Frame::new(&quote::nonce(), limits.kept_bytes);
    let mut stderr = Frame::new(&quote::nonce(), limits.kept_bytes);
    let mut code = None;
    let mut linger = None;
    let seen = loop {
        let Ok(Some(event)) = timeout_at(deadline, next_event(&mut session, linger.as_mut())).await else {
            break false;
        };
        match event {
            Event::Stdout(data) => stdout.push(&data),
            Event::Stderr(data) => stderr.push(&data),
            Event::Exit(exit) => code = Some(i32::try_from(exit).unwrap_or(i32::MAX)),
            Event::Signal(_) => code = Some(128),
            Event::Failure => return Err(inner.refused("it does not run commands")),
            Event::Closed => break true,
            Event::Eof => {}
        }
        if code.is_some() && linger.is_none() {
            linger = Some(Linger::new(inner, LINGER));
        }
        if stdout.total().max(stderr.total()) > limits.output_bytes_max {
            break false;
        }
    };
    let too_much = stdout.total().max(stderr.total()) > limits.output_bytes_max;
    let has_all = linger.is_some_and(|linger| linger.has_all(&session));
    let end = match code {
        _ if too_much => CheckEnd::TooMuchOutput,
        // Some devices end the connection instead of the channel.
        Some(code) if seen || has_all => CheckEnd::Exited(code),
        None if seen => return Err(inner.lost()),
        _ => CheckEnd::TimedOut,
    };
    if !seen {
        session.cut();
    }
    let (stdout, more_stdout) = stdout.finish();
    let (stderr, more_stderr) = stderr.finish();
    Ok(CheckOutput {
        stdout,
        stderr,
        end,
        duration: started.elapsed(),
        truncated: more_stdout || more_stderr,
        left_processes: code.is_some() && !seen,
        without_shell: true,
    })
}
