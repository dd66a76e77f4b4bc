//! Keeps logins that hang from piling up on a node.
//!
//! If the login's home or a folder in its `PATH` is on a dead mount, each new session leaves a process that nobody can kill. So
//! while such a login lives, no further shell is started. The cause may be fixed for new logins only, so one is tried again after
//! a pause, which doubles with each login that has hung.

use std::time::Duration;

use parking_lot::Mutex;
use rscaler_util::backoff;
use tokio::time::Instant;

use super::super::error::Error;

const PAUSE_MIN: Duration = Duration::from_secs(30);
const PAUSE_MAX: Duration = Duration::from_secs(60 * 60);

/// The logins to one node that have hung since a shell last started there.
#[derive(Default)]
pub(crate) struct HungLogins(Mutex<Option<Pause>>);

struct Pause {
    hung_count: u32,
    until: Instant,
    error: Error,
}

impl HungLogins {
    /// The error of the last login that has hung, during its pause.
    pub(crate) fn error(&self) -> Option<Error> {
        let pause = self.0.lock();
        pause.as_ref().filter(|pause| Instant::now() < pause.until).map(|pause| pause.error.clone())
    }

    /// Asks whether a shell may be started. After a pause, this admits one caller, and refuses the others while that one tries.
    pub(crate) fn admit(&self) -> Result<(), Error> {
        let mut pause = self.0.lock();
        let Some(pause) = pause.as_mut() else { return Ok(()) };
        let now = Instant::now();
        if now < pause.until {
            return Err(pause.error.clone());
        }
        pause.until = now + PAUSE_MIN;
        Ok(())
    }

    /// Records a login that hangs, and returns the length of the pause that begins.
    pub(crate) fn record(&self, error: Error) -> Duration {
        let mut pause = self.0.lock();
        let hung_count = pause.as_ref().map_or(1, |earlier| earlier.hung_count.saturating_add(1));
        let length = backoff::pause(hung_count, PAUSE_MIN, PAUSE_MAX);
        *pause = Some(Pause { hung_count, until: Instant::now() + length, error });
        length
    }

    /// Ends the pause, because a login that hung has ended.
    pub(crate) fn end_pause(&self) {
        if let Some(pause) = self.0.lock().as_mut() {
            pause.until = Instant::now();
        }
    }

    /// Forgets all logins that have hung.
    pub(crate) fn forget(&self) {
        *self.0.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_day_of_hanging_logins_leaves_thirty_processes() {
        let logins = HungLogins::default();
        let mut started = 0;
        for _ in 0..24 * 60 * 60 {
            if logins.admit().is_ok() {
                started += 1;
                assert!(started == 1 || logins.admit().is_err());
                logins.record(Error::ShutDown);
            }
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        assert_eq!(started, 30);
    }
}
