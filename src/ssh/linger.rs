//! Reads the rest of a script's output after the script has ended.
//!
//! A server reports the exit at once, ahead of up to megabytes of output that it still has to send. It closes the channel after that
//! output, but not while a program in the background holds it open. Time alone can't tell the two apart, because a key exchange or a
//! narrow link delays output for any time. Round trips can: a server with a backlog sends full packets between its answers.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::{Instant, sleep, sleep_until};

use super::channel::{Event, Session};
use super::connection::Inner;

/// The delay before the first ping. Most channels close sooner, and so need no ping.
const FIRST_PING_AFTER: Duration = Duration::from_millis(100);
/// After so many answers in a row without a full packet, the server has no backlog. One or two may overtake output in a key exchange.
const QUIET_PINGS: u32 = 4;
/// Servers send a backlog in packets of 16 or 32 KiB. A program that goes on logging causes smaller ones.
const FULL_PACKET_BYTES: usize = 12 << 10;
/// A server holds at most a window of 2 MiB and a pipe for each stream. Further output was printed after the script's end.
const BACKLOG_BYTES_MAX: usize = 5 << 20;

/// The time between the end of a script and the end of its output. The caller limits it.
pub(super) struct Linger {
    connection: Arc<Inner>,
    at_least_until: Instant,
    ping: BoxFuture<'static, ()>,
    quiet_pings: u32,
    bytes: usize,
}

impl Linger {
    /// Programs in the background get `at_least` this time to finish their output.
    pub(super) fn new(connection: &Arc<Inner>, at_least: Duration) -> Linger {
        Linger {
            connection: Arc::clone(connection),
            at_least_until: Instant::now() + at_least,
            ping: ping(Arc::clone(connection), FIRST_PING_AFTER),
            quiet_pings: 0,
            bytes: 0,
        }
    }

    /// Whether all output of the script itself has been read.
    pub(super) fn has_all(&self, session: &Session) -> bool {
        session.has_output_ended() || self.quiet_pings >= QUIET_PINGS || self.bytes > BACKLOG_BYTES_MAX
    }

    /// The next event. `None` if only a program in the background keeps the session open. Cancel safe.
    pub(super) async fn next(&mut self, session: &mut Session) -> Option<Event> {
        loop {
            let has_all = self.has_all(session);
            if has_all && Instant::now() >= self.at_least_until {
                return session.has_output_ended().then_some(Event::Closed);
            }
            tokio::select! {
                biased;
                event = session.next() => {
                    self.count(&event);
                    return Some(event);
                }
                () = &mut self.ping, if !has_all => {
                    self.quiet_pings += 1;
                    self.ping = ping(Arc::clone(&self.connection), Duration::ZERO);
                }
                () = sleep_until(self.at_least_until), if has_all => {}
            }
        }
    }

    fn count(&mut self, event: &Event) {
        let (Event::Stdout(data) | Event::Stderr(data)) = event else { return };
        self.bytes = self.bytes.saturating_add(data.len());
        if data.len() >= FULL_PACKET_BYTES {
            self.quiet_pings = 0;
        }
    }
}

/// The next event of a session, which has a `linger` once its script has ended. Cancel safe.
pub(super) async fn next_event(session: &mut Session, linger: Option<&mut Linger>) -> Option<Event> {
    match linger {
        Some(linger) => linger.next(session).await,
        None => Some(session.next().await),
    }
}

fn ping(connection: Arc<Inner>, after: Duration) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        sleep(after).await;
        if connection.dialled.handle.send_ping().await.is_err() {
            // This waits forever, because the session itself reports the loss of the connection.
            std::future::pending::<()>().await;
        }
    })
}
