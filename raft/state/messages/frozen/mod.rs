//! The rules for messages at earlier feature levels. Old logs replay through them, so their results must never change.

pub(super) mod alarm_rows;
mod causes;

use std::time::Duration;

use super::alerts::Alerting;
use super::conversation::Conversation;
use super::send::WAITING_MAX;
use super::versioned::{Rules, TODAY};
use super::{check, receivers, unsent};
use crate::State;
use rscaler_model::{ActionKind, Cause, Elapsed, Name, PeerId, Run, RunState, Status, Task, level};

/// A message that has failed after this time was tried more than once.
const TRIED_MIN: Duration = Duration::from_secs(60);

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::ALERTS => &BEFORE_ALERTS,
        level::ALERTS..level::PLANS => &BEFORE_PLANS,
        level::PLANS..level::ONE_CHECK => &BEFORE_ONE_CHECK,
        _ => &TODAY,
    }
}

/// A queued message is only asked whether it is over, a refused one is dropped, and no alert explains a failed run.
const BEFORE_ONE_CHECK: Rules = Rules {
    inhibitor: causes::without_pending_dependencies,
    has_outlived_ssh: causes::has_outlived_ssh,
    stands_for_host: |_, _, _| false,
    do_containers_explain_servers: |_| false,
    note_silence: causes::note_silence,
    holds_attempt: check::is_probably_outdated,
    is_escalation_answered: |_, _, _, _| false,
    keep_withdrawn: unsent::keep_message_of,
    note_refusal: keep_refused_mail,
    note_correction: |_, _| (),
    admit_run: |state, _, run, _| !state.is_failure_muted(run),
    send_failed_runs: |state, source| {
        if let Some(row) = state.messages.failures.remove(&source) {
            state.send_row(&row);
        }
    },
    ..TODAY
};

/// A mail relay may only refuse a peer's address, so each peer tries once.
fn keep_refused_mail(state: &mut State, receiver: &Name, task: &Task, peer: PeerId) {
    let action = state.action_of(task.id).filter(|action| matches!(action.kind, ActionKind::Email(_)));
    let Some(action) = action else { return };
    let record = receivers::with_failed_peer(state, receiver, Some(peer));
    let failed = record.failed_peers.clone();
    state.messages.receivers.insert(receiver.clone(), record);
    let has_untried_peer = state.sender_of(receiver, &action).is_ok_and(|next| !failed.contains(&next));
    if has_untried_peer && task.stage.is_none() && !task.cancel_requested {
        unsent::keep_message_of(state, task.run);
    }
}

/// A message counts as told when it is queued, and each failed repair opens its own alert in a pager.
/// All checks of a host share an incident, which keeps its worst alert as its heading.
/// Built-in triggers repeat daily, messages follow each change of severity, and a removed check has recovered.
const BEFORE_PLANS: Rules = Rules {
    own_repeat: |_, _, notify| notify.repeat,
    with_peak_severity: |_, _, _, present| present,
    is_check_removed: |_, _, _| false,
    inhibitor: causes::inhibitor,
    has_own_incident: |_, _, _| false,
    next_heading: crate::incidents::worse_alert,
    send_alert_message: |state, receiver, message, listed| {
        state.send_to(receiver, message, listed, WAITING_MAX)
    },
    send_gathered: |state, receiver, message| {
        state.send_to(receiver, message.into(), None, WAITING_MAX);
    },
    attempt_ended: |_, _, _, _| (),
    resending_ended: |_, _, _, _| (),
    message_failed: keep_key_open,
    planned_receivers: |_| Vec::new(),
    ..BEFORE_ONE_CHECK
};

/// There is a row for each alarm, and not for each series.
const BEFORE_ALERTS: Rules = Rules { raise_missing_alerts: alarm_rows::raise_missing, ..BEFORE_PLANS };

/// Called when a message has failed. A pager's key is never used again, so its end is sent until the pager has it. One that
/// the pager has refused at once would be refused again.
fn keep_key_open(state: &mut State, run: &Run) {
    let Cause::Notification(message) = &run.cause else { return };
    let key = state.key_of_message(run);
    let has_tried = run.state == RunState::Failed && state.globals.clock.wall.since(run.created) >= TRIED_MIN;
    let receiver = run.steps.first().and_then(|step| step.action.clone());
    let Some(receiver) = receiver
        .filter(|it| key != 0 && has_tried && message.status == Status::Recovered && state.is_pager(it))
    else {
        return;
    };
    let trigger = &message.source.1;
    let mut row = state.messages.alerting.get(trigger).map(|row| Alerting::clone(row)).unwrap_or_default();
    let conversation = row
        .conversation
        .get_or_insert_with(|| Conversation::new(message.cluster.clone(), state.globals.clock));
    conversation.set_informed(receiver, key, true);
    // The row goes as soon as it has no alerts, so this can't wait for further news.
    row.news_since = Some(Elapsed(0));
    row.next_review = Elapsed(0);
    state.messages.alerting.insert(trigger.clone(), row);
}
