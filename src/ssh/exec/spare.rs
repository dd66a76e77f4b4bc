//! Opens a session in advance for the next command.
//!
//! Most of the time before a script starts is spent on its session: sshd starts a process, then a login shell with its start-up
//! files, and then the outer shell. One command is often followed by another. So when a connection is idle after a command, it
//! opens a session for the next one, up to the point where the node waits for the first line.
//!
//! Such a session has the environment of the time when it was opened. But a command must see the changes that earlier commands
//! on this connection made to the login environment. So a session is only opened while no command runs, it is discarded if a
//! command starts in the meantime, and it is kept for a limited time.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

use super::super::channel::{Event, Session};
use super::super::connection::{Inner, OpenError};
use super::super::state::Waiting;
use super::script;

/// How long after a command the next session is opened. Commands that follow at once should not have to compete with it.
const REST: Duration = Duration::from_millis(300);
/// How many bytes start-up files may print while the session waits.
const NOISE_MAX: usize = 64 * 1024;

/// Called when a command has ended. Opens a session for the next one after [`REST`], unless commands still run.
pub(super) fn prepare(inner: &Arc<Inner>) {
    let spare = &inner.spare;
    if spare.is_useless.load(Ordering::SeqCst) || spare.is_coming.swap(true, Ordering::SeqCst) {
        return;
    }
    let inner = Arc::downgrade(inner);
    tokio::spawn(async move {
        sleep(REST).await;
        if let Some(inner) = inner.upgrade() {
            open(&inner).await;
            inner.spare.is_coming.store(false, Ordering::SeqCst);
        }
    });
}

async fn open(inner: &Arc<Inner>) {
    let spare = &inner.spare;
    let places = inner.dialer.options.commands_per_connection.max(1);
    let begun = spare.begun.load(Ordering::SeqCst);
    if !inner.is_usable() || inner.commands.available_permits() < places || spare.waiting.lock().is_some() {
        return;
    }
    let session = match inner.open(script::command()).await {
        Ok(session) => session,
        Err(OpenError::Full) => return spare.is_useless.store(true, Ordering::SeqCst),
        Err(OpenError::Other(_)) => return,
    };
    if spare.begun.load(Ordering::SeqCst) != begun {
        return;
    }
    let (claim, claimed) = oneshot::channel();
    tokio::spawn(wait_for_claim(session, claimed));
    *spare.waiting.lock() = Some(Waiting { claim, since: Instant::now() });
    // If the connection was closed in the meantime, nobody else would close this session.
    if !inner.is_usable() {
        spare.close();
    }
}

/// Waits for a command. Reads what the session prints, because unread output would stall the session. If the session
/// ends or prints too much, it is dropped.
async fn wait_for_claim(mut session: Session, mut claimed: oneshot::Receiver<oneshot::Sender<Session>>) {
    let mut noise = 0;
    loop {
        let event = tokio::select! {
            biased;
            by = &mut claimed => {
                // If the sender was dropped, the session ends.
                if let Ok(by) = by {
                    drop(by.send(session));
                }
                return;
            }
            event = session.next() => event,
        };
        match event {
            Event::Stdout(data) | Event::Stderr(data) if noise + data.len() <= NOISE_MAX => {
                noise += data.len();
            }
            _ => return,
        }
    }
}
