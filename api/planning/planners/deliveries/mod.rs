//! Plans which messages to send, retry or withdraw, so that each receiver learns the current state of its alerts.
//!
//! `apply` composes each message and starts its first run, so a working receiver never waits for this planner.
//!
//! ```text
//!  composed --> queued --> accepted
//!                |  ^
//!    given up,   |  | Send; after a refusal, only once the receiver is corrected
//!    refused or  |  |
//!    withdrawn   v  |
//!               unsent --> replaced by a later message
//! ```

use std::time::Duration;

use rscaler_command::plans::{DeliveryChange, Operation, PlannedChange};
use rscaler_decide::observed_deliveries::{
    Content, LATE, Outage, QUEUED_MAX, QueuedMessage, Receiver, UnsentThread,
};

/// During an outage of a receiver, one message is retried after a pause of a tenth of the outage's duration, within these limits.
const PROBE_PAUSE_MIN: Duration = Duration::from_secs(30);
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(60);
/// A recovery or an event waits at most this long for firings, because the receiver may never accept one of them.
const RECOVERY_WAIT_MAX: Duration = Duration::from_secs(600);
/// If a requested thread has no run after this time, its alerts are muted or over.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Only a pause longer than this is ended early. A shorter one is not worth an additional attempt.
const LONG_PAUSE: Duration = Duration::from_secs(10);

/// The changes for one receiver. They must be applied in their order.
pub fn plan(receiver: &Receiver) -> Vec<PlannedChange> {
    let delays_recoveries = !receiver.needs_each_message && has_waiting_firing(receiver);
    let mut changes = Vec::new();
    for queue in &receiver.queues {
        // If the receiver needs each message, only the first is checked. If that is withdrawn, the messages behind it are sent again with
        // it.
        let checked_count = if receiver.needs_each_message { 1 } else { queue.len() };
        // Handle the newest message first. Otherwise withdrawing an outdated message would start the next outdated one.
        for message in queue.iter().take(checked_count).rev().filter(|message| !message.is_in_flight) {
            if let Some(reason) = why_outdated(receiver, message) {
                changes.push(DeliveryChange::Withdraw(message.run, reason.to_string()));
            } else if delays_recoveries && yields_to_firings(receiver, message) {
                let reason = "it is sent again after the alerts that still fire";
                changes.push(DeliveryChange::Withdraw(message.run, reason.to_string()));
            } else if is_worth_retrying(receiver, queue, message) {
                changes.push(DeliveryChange::RetryNow(message.run));
            }
        }
    }
    if changes.is_empty() {
        changes.extend(probe(receiver));
    }
    let mut due: Vec<&UnsentThread> = receiver.unsent.iter().filter(|thread| !thread.is_requested).collect();
    if delays_recoveries {
        due.retain(|thread| thread.content == Content::Firing || thread.age >= RECOVERY_WAIT_MAX);
    }
    changes.extend(to_send(receiver, due).into_iter().map(|thread| DeliveryChange::Send(thread.id.clone())));
    changes
        .into_iter()
        .map(|change| PlannedChange { premises: Vec::new(), operation: Operation::Delivery(change) })
        .collect()
}

fn has_waiting_firing(receiver: &Receiver) -> bool {
    let mut queued = receiver.queues.iter().flatten().filter(|message| message.content == Content::Firing);
    let mut unsent = receiver.unsent.iter().filter(|thread| thread.content == Content::Firing);
    queued.any(|message| !message.is_over && !message.is_replaced)
        || unsent.any(|thread| !thread.is_requested || thread.age < REQUEST_TIMEOUT)
}

/// The reason to withdraw a queued message, or `None` if it should still be sent.
fn why_outdated<'a>(receiver: &Receiver, message: &'a QueuedMessage) -> Option<&'a str> {
    let has_failed = message.since_last_failure.is_some();
    let is_late = has_failed || receiver.outage.is_some() || message.age >= LATE;
    if message.is_stranded {
        Some("no peer has the labels that its action had before an edit")
    } else if has_failed && message.is_action_edited {
        Some("it is sent again with the edited action")
    } else if receiver.needs_each_message || !is_late {
        message.objection.as_deref()
    } else if message.is_over {
        Some("its cause ended before the receiver accepted it")
    } else if message.is_replaced {
        Some("a newer message has replaced it")
    } else {
        message.objection.as_deref()
    }
}

/// Whether a failed recovery or event is withdrawn during an outage, so that firings are sent first.
fn yields_to_firings(receiver: &Receiver, message: &QueuedMessage) -> bool {
    message.content != Content::Firing && message.since_last_failure.is_some() && receiver.outage.is_some()
}

fn probe_pause(outage: Outage) -> Duration {
    (outage.since_first_failure / 10).clamp(PROBE_PAUSE_MIN, PROBE_PAUSE_MAX)
}

/// During an outage, retries one paused message early to detect the receiver's return, because the default pauses grow to 20 minutes.
fn probe(receiver: &Receiver) -> Option<DeliveryChange> {
    let outage = receiver.outage?;
    if receiver.has_own_retry || receiver.is_busy || outage.since_last_failure < probe_pause(outage) {
        return None;
    }
    let heads = receiver.queues.iter().filter_map(|queue| queue.first());
    if heads.clone().any(|message| message.is_in_flight) {
        return None;
    }
    let pausing =
        heads.filter(|message| message.next_attempt_in > LONG_PAUSE && message.since_last_failure.is_some());
    pausing
        .max_by_key(|message| message.since_last_failure)
        .map(|message| DeliveryChange::RetryNow(message.run))
}

/// Whether a long pause should end, because the receiver works again, or because a new firing waits behind the message.
fn is_worth_retrying(receiver: &Receiver, queue: &[QueuedMessage], message: &QueuedMessage) -> bool {
    let Some(since_failure) = message.since_last_failure else { return false };
    if receiver.is_busy || message.next_attempt_in <= LONG_PAUSE {
        return false;
    }
    receiver.outage.is_none()
        || queue.iter().any(|message| message.content == Content::Firing && message.age < since_failure)
}

/// Chooses the threads to send. A working receiver gets as many as its queue has room for; a failing one gets one at a time, oldest
/// first.
fn to_send<'a>(receiver: &Receiver, mut due: Vec<&'a UnsentThread>) -> Vec<&'a UnsentThread> {
    let queued = receiver.queues.iter().flatten().map(|message| message.age);
    let requested = receiver.unsent.iter().filter(|thread| thread.is_requested).map(|thread| thread.age);
    let ages: Vec<Duration> = queued.chain(requested.filter(|age| *age < REQUEST_TIMEOUT)).collect();
    let room = QUEUED_MAX.saturating_sub(ages.len());
    let Some(outage) = receiver.outage else {
        due.sort_by_key(|thread| thread.content != Content::Firing);
        due.truncate(room);
        return due;
    };
    let quiet_for = ages.into_iter().fold(outage.since_last_failure, Duration::min);
    if receiver.is_busy || room == 0 || quiet_for < probe_pause(outage) {
        // Send nothing more. An attempt that is running or recent already tests whether the receiver works again.
        return Vec::new();
    }
    due.into_iter().max_by_key(|thread| thread.age).into_iter().collect()
}
