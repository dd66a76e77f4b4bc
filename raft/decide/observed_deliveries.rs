//! The messages that a receiver has not accepted yet. This is the input of the planner for deliveries.

use std::time::Duration;

use rscaler_command::plans::ThreadId;
use rscaler_model::RunId;

/// If a trigger has this many runs for one receiver, its further threads stay unsent until there is room.
pub const QUEUED_MAX: usize = 100;
/// A message of this age is late even without a failure, for example because no peer could send it.
pub const LATE: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, Default)]
pub struct Receiver {
    /// Whether the receiver must get every message. This is true for programs, which may act on each firing and recovery.
    pub needs_each_message: bool,
    /// Whether a person has chosen the pauses between attempts.
    pub has_own_retry: bool,
    /// The receiver's present outage. It is `None` if the receiver has accepted the last attempt.
    pub outage: Option<Outage>,
    /// Whether the receiver has asked for a pause, and that pause is not over yet.
    pub is_busy: bool,
    /// The open runs of each trigger or other source, oldest first. Only the first of a queue is tried.
    pub queues: Vec<Vec<QueuedMessage>>,
    pub unsent: Vec<UnsentThread>,
}

#[derive(Clone, Copy, Debug)]
pub struct Outage {
    pub since_first_failure: Duration,
    pub since_last_failure: Duration,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Content {
    Firing,
    Recovery,
    /// The message reports a failed run, or a run that waits for approval. No later message replaces it.
    Event,
}

#[derive(Clone, Debug)]
pub struct QueuedMessage {
    pub run: RunId,
    pub content: Content,
    pub age: Duration,
    /// Whether the message reports open incidents or approvals, and all of them have ended since.
    pub is_over: bool,
    /// Whether a later message of its thread is queued or unsent.
    pub is_replaced: bool,
    /// The reason for not sending the message, if it is muted, acknowledged or explained by another alert.
    pub objection: Option<String>,
    /// Whether the action was edited after the run began. A run keeps the action that it began with.
    pub is_action_edited: bool,
    /// Whether no peer has the `peer_labels` of the action as it was when the run began, but some peer has those of the present action.
    pub is_stranded: bool,
    /// Whether a peer is sending it now.
    pub is_in_flight: bool,
    pub since_last_failure: Option<Duration>,
    pub next_attempt_in: Duration,
}

/// A thread whose latest message the receiver has not accepted, and that has no run for it.
#[derive(Clone, Debug)]
pub struct UnsentThread {
    pub id: ThreadId,
    pub content: Content,
    /// Whether a plan has requested a run for this thread. The run begins as soon as one of the thread's alerts fires and is not muted.
    pub is_requested: bool,
    /// The time since the thread became unsent, or since its run was requested.
    pub age: Duration,
}
