//! Records refused requests as events. The first one is recorded at once. Those of the following seconds are combined, so
//! that a client cannot fill the log with them.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_command::{Command, Refusals};
use rscaler_handle::Handle;
use rscaler_model::{Actor, Origin};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::failed_logins::record_in_windows;

/// How long refusals are collected before they are recorded together.
const WINDOW: Duration = Duration::from_secs(3);
/// How many different requests of one client are named in each window. Further ones are only counted.
const NAMED_MAX: usize = 7;

/// The refusals that are not recorded yet.
#[derive(Default)]
pub(crate) struct RefusedRequests {
    /// Only authenticated clients are here, so their number is bounded.
    waiting: Mutex<BTreeMap<Actor, Vec<Refusals>>>,
    more: Notify,
}

impl RefusedRequests {
    /// Adds a refusal. `text` names the request and the reason.
    pub(crate) fn count(&self, origin: Origin, mut text: String) {
        text.truncate(text.floor_char_boundary(Refusals::TEXT_BYTES_MAX));
        let mut waiting = self.waiting.lock();
        let own = waiting.entry(origin.actor.clone()).or_default();
        match own.iter().position(|known| counts_as(known, &origin, &text)) {
            Some(known) => own[known].count = own[known].count.saturating_add(1),
            None => own.push(Refusals { origin, count: 1, text: (own.len() < NAMED_MAX).then_some(text) }),
        }
        self.more.notify_one();
    }

    /// Records refusals until `closing` is cancelled.
    pub(crate) async fn run(&self, handle: &Handle, closing: &CancellationToken) {
        record_in_windows(handle, closing, &self.more, WINDOW, || self.take()).await;
    }

    fn take(&self) -> Vec<Command> {
        let all: Vec<Refusals> = std::mem::take(&mut *self.waiting.lock()).into_values().flatten().collect();
        all.chunks(Refusals::ITEMS_MAX).map(|some| Command::RecordRefusals(some.to_vec())).collect()
    }
}

/// Whether a refusal is counted in `known`. An entry without a text counts all refusals that have no entry before it.
fn counts_as(known: &Refusals, origin: &Origin, text: &str) -> bool {
    known.text.as_ref().is_none_or(|known_text| known_text == text && known.origin == *origin)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::Name;

    use super::*;

    #[test]
    fn many_refusals_of_one_client_are_few_records_and_hide_none_of_another() {
        let refused = RefusedRequests::default();
        let user = |name| Actor::User(Name::new(name).unwrap()).into();
        for number in 0..10_000 {
            refused.count(user("eve"), format!("GET /{}", number % 100));
        }
        refused.count(user("zoe"), "GET /backup".to_string());
        let [Command::RecordRefusals(all)] = &refused.take()[..] else { panic!("not one command") };
        assert_eq!(all.len(), NAMED_MAX + 2);
        assert_eq!(all.iter().map(|one| one.count).sum::<u32>(), 10_001);
        assert_eq!(all.last().unwrap().text.as_deref(), Some("GET /backup"));
    }
}
