//! Records failed logins as events. The first failure is recorded at once. Those of the following minute are combined,
//! so that somebody who tries many passwords cannot fill the log.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_command::{Command, FailedLogins};
use rscaler_handle::{Handle, SubmitError};
use rscaler_model::{Actor, Name, RequestId};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::limits::rates::network;

/// How long failures are collected before they are recorded together.
const WINDOW: Duration = Duration::from_secs(60);
/// How long one attempt to record them may take. A peer that is stopping waits this long.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between two attempts.
const PAUSE: Duration = Duration::from_secs(1);

/// The failures that are not recorded yet.
#[derive(Default)]
pub(crate) struct LoginFailures {
    tally: Mutex<FailureCounts>,
    more: Notify,
}

impl LoginFailures {
    /// Adds a failed login. `user` is the user name that was given, if any.
    pub(crate) fn count(&self, address: IpAddr, user: Option<&Name>) {
        self.tally.lock().add(single_failure(address.to_canonical(), user));
        self.more.notify_one();
    }

    /// Records failures until `closing` is cancelled.
    pub(crate) async fn run(&self, handle: &Handle, closing: &CancellationToken) {
        record_in_windows(handle, closing, &self.more, WINDOW, || self.take_commands()).await;
    }

    /// Empties the tally, and returns the command that records it if there were failures.
    fn take_commands(&self) -> Vec<Command> {
        let failed = std::mem::take(&mut *self.tally.lock()).into_places();
        if failed.is_empty() { Vec::new() } else { vec![Command::RecordFailedLogins(failed)] }
    }
}

/// Submits the commands that `take` returns: as soon as there is `more`, but only once in each `window`, and at the end.
pub(crate) async fn record_in_windows(
    handle: &Handle,
    closing: &CancellationToken,
    more: &Notify,
    window: Duration,
    take: impl Fn() -> Vec<Command>,
) {
    loop {
        closing.run_until_cancelled(more.notified()).await;
        let is_last = closing.is_cancelled();
        for command in take() {
            record(handle, closing, command).await;
        }
        if is_last {
            return;
        }
        closing.run_until_cancelled(tokio::time::sleep(window)).await;
    }
}

/// Retries until there is a leader. All attempts have the same request id, so that nothing is recorded twice if the answer to
/// an attempt was lost.
async fn record(handle: &Handle, closing: &CancellationToken, command: Command) {
    let request = RequestId::passing(rand::random());
    loop {
        let peer = Actor::Peer(handle.local());
        let submitted = handle.submit_within(TIMEOUT, Some(request), peer, command.clone()).await;
        let Err(error) = submitted else { return };
        tracing::warn!(%error, "failed logins or refused requests could not be recorded as events yet");
        if matches!(error, SubmitError::Rejected(_)) || closing.is_cancelled() {
            return;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

fn single_failure(address: IpAddr, user: Option<&Name>) -> FailedLogins {
    let users = user.cloned().into_iter().collect();
    FailedLogins { address: Some(address), count: 1, users, more_users: false }
}

/// Failures per network address, for a limited number of addresses.
#[derive(Default)]
struct FailureCounts {
    places: BTreeMap<IpAddr, FailedLogins>,
    /// Failures from all other addresses.
    others: u32,
}

impl FailureCounts {
    fn add(&mut self, more: FailedLogins) {
        // Keep one entry free, to count the failures of all other addresses together.
        let place = more.address.map(network).filter(|place| {
            self.places.contains_key(place) || self.places.len() + 1 < FailedLogins::PLACES_MAX
        });
        let Some(place) = place else {
            self.others = self.others.saturating_add(more.count);
            return;
        };
        let failed = self.places.entry(place).or_insert_with(|| FailedLogins {
            address: more.address,
            count: 0,
            users: Vec::new(),
            more_users: false,
        });
        failed.count = failed.count.saturating_add(more.count);
        failed.more_users |= more.more_users;
        for user in more.users {
            if failed.users.contains(&user) {
                continue;
            }
            if failed.users.len() < FailedLogins::USERS_MAX {
                failed.users.push(user);
            } else {
                failed.more_users = true;
            }
        }
    }

    fn into_places(self) -> Vec<FailedLogins> {
        let others = FailedLogins { address: None, count: self.others, users: Vec::new(), more_users: false };
        self.places.into_values().chain((self.others > 0).then_some(others)).collect()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn many_failures_are_a_few_records_whatever_the_names_and_places() {
        let mut tally = FailureCounts::default();
        for number in 0..100_000_u32 {
            let user = Name::new(&format!("user{}", number % 5)).unwrap();
            tally.add(single_failure([10, 0, 0, 9].into(), Some(&user)));
            tally.add(single_failure(IpAddr::from((number % 1000 + 0x0a01_0000).to_be_bytes()), None));
        }
        let failed = tally.into_places();
        assert_eq!(failed.len(), FailedLogins::PLACES_MAX);
        let users: Vec<&str> = failed[0].users.iter().map(Name::as_str).collect();
        assert_eq!(
            (failed[0].count, users, failed[0].more_users),
            (100_000, vec!["user0", "user1", "user2"], true)
        );
        assert_eq!(failed.iter().map(|place| place.count).sum::<u32>(), 200_000);
        assert_eq!(failed.last().unwrap().address, None);
    }
}
