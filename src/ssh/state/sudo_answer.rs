//! Remembers whether sudo has let a login become root.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::secret::Secret;

/// How long sudo's answer is remembered. This is longer than the 15 minutes over which `pam_faillock` counts failures.
const REMEMBERED_FOR: Duration = Duration::from_secs(60 * 60);

/// How sudo has answered a login that wanted to become root.
pub(crate) enum SudoAnswer {
    Accepted,
    /// sudo has refused. The text is its reason.
    Refused(String),
}

/// sudo's last answer, if it was given within the last hour.
#[derive(Default)]
pub(crate) struct LastSudoAnswer(Mutex<Option<RememberedAnswer>>);

struct RememberedAnswer {
    password: Secret,
    until: Instant,
    refusal: Option<String>,
}

impl LastSudoAnswer {
    pub(crate) fn set(&self, password: Secret, refusal: Option<String>) {
        *self.0.lock() = Some(RememberedAnswer { password, until: Instant::now() + REMEMBERED_FOR, refusal });
    }

    pub(crate) fn exists(&self) -> bool {
        self.0.lock().as_ref().is_some_and(|answer| Instant::now() < answer.until)
    }

    /// Whether sudo has accepted or refused the login with this password. `None` if it has done neither.
    pub(crate) fn about(&self, password: &Secret) -> Option<SudoAnswer> {
        let answer = self.0.lock();
        let answer =
            answer.as_ref().filter(|answer| answer.password == *password && Instant::now() < answer.until)?;
        Some(answer.refusal.clone().map_or(SudoAnswer::Accepted, SudoAnswer::Refused))
    }

    /// Drops the answer if it is about this password.
    pub(crate) fn forget(&self, password: &Secret) {
        self.0.lock().take_if(|answer| answer.password == *password);
    }
}
