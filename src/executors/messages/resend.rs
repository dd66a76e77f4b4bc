//! Sends alerts to Alertmanagers again while they last, and the heartbeat. The state says which peer does that for an action. The log learns
//! of each failure, which passes the job to another peer, and of the first success after it.

use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use futures::future::BoxFuture;
use futures::future::join_all;
use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_model::{Action, ActionKind, Actor, Name, WebhookAction};
use rscaler_state::{Announcement, Resending, State};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use super::alertmanager;
use super::message::Message;
use super::presets::{self, Post};
use super::receiver::Receiver;
use super::template::{Syntax, fill_in_child_process};
use crate::OutputSink;

/// The interval at which alerts are resent. It lets an alert survive the loss of a peer even if `resolve_timeout` is only a minute.
const PERIOD: Duration = Duration::from_secs(15);
/// How long one request may take, with the checks that follow it.
const BATCH_TIME_MAX: Duration = Duration::from_secs(15);
const HEARTBEAT_PERIOD: Duration = Duration::from_secs(60);
const BATCH_ALERTS_MAX: usize = 50;

/// Runs on each peer until `stop`.
pub fn run(handle: Handle, stop: CancellationToken) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let mut ticks = interval(PERIOD);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let rounds = async {
            loop {
                ticks.tick().await;
                round(&handle).await;
            }
        };
        stop.run_until_cancelled(futures::future::join(rounds, beat(&handle))).await;
    })
}

/// Calls the webhook of the setting `heartbeat` while that is this peer's job, and a majority agrees.
async fn beat(handle: &Handle) {
    loop {
        let Some((name, action)) = confirmed_heartbeat(handle).await else {
            sleep(Duration::from_secs(2)).await;
            continue;
        };
        let began = Instant::now();
        let output = OutputSink::new();
        let sent = timeout(BATCH_TIME_MAX, send_heartbeat(handle, &action, &output)).await;
        let failure = sent.unwrap_or_else(|_| Err(anyhow!("the receiver has not answered in time"))).err();
        let pause = if failure.is_some() { PERIOD } else { HEARTBEAT_PERIOD };
        report(handle, name, failure.map(|error| output.cleaned(&format!("{error:#}")))).await;
        sleep_until(began + pause).await;
    }
}

/// The heartbeat action, if this peer must call it. The state is read again after a majority has confirmed that it is current.
async fn confirmed_heartbeat(handle: &Handle) -> Option<(Name, Arc<Action>)> {
    handle.read(|state| state.heartbeat_of(handle.local()))?;
    handle.linearize().await.ok()?;
    handle.read(|state| state.heartbeat_of(handle.local()))
}

async fn send_heartbeat(handle: &Handle, action: &Action, output: &OutputSink) -> anyhow::Result<()> {
    let ActionKind::Webhook(webhook) = &action.kind else { return Ok(()) };
    let receiver = Receiver::new(handle, webhook, output)?;
    let message = handle.read(Message::heartbeat);
    let Post { path, body } = presets::post(webhook, &message, &receiver);
    let body = match &webhook.body {
        Some(template) => fill_in_child_process(template, Syntax::Json, &message).await?,
        None => body.to_string(),
    };
    receiver.post(&path, &message.id, body).await?;
    Ok(())
}

async fn round(handle: &Handle) {
    let own_resendings = || handle.read(|state| state.resendings(handle.local()));
    // A peer that is cut off from the others does not know what has recovered, nor whether this is still its job.
    if own_resendings().is_empty() || handle.linearize().await.is_err() {
        return;
    }
    join_all(own_resendings().into_iter().map(|(action, resending)| resend(handle, action, resending))).await;
}

async fn resend(handle: &Handle, action: Name, resending: Resending) {
    let ActionKind::Webhook(webhook) = &resending.action.kind else { return };
    // An action with its own `body` is skipped, because its template sets the labels and times itself.
    if webhook.body.is_some() {
        return;
    }
    let output = OutputSink::new();
    let failure = send(handle, (&action, webhook), &resending, &output)
        .await
        .err()
        .map(|error| output.cleaned(&format!("{error:#}")));
    report(handle, action, failure).await;
}

async fn report(handle: &Handle, action: Name, failure: Option<String>) {
    let was_refusing = handle.read(|state| state.is_refusing(&action));
    if failure.is_none() && !was_refusing {
        return;
    }
    if !was_refusing && let Some(reason) = &failure {
        warn!(%action, reason, "alerts or a heartbeat could not be sent");
    }
    let resent = Command::Resent { action: action.clone(), failure };
    if let Err(error) = handle.submit(Actor::Peer(handle.local()), resent).await {
        debug!(%action, %error, "the result of sending alerts again is not recorded yet");
    }
}

async fn send(
    handle: &Handle,
    (action, webhook): (&Name, &WebhookAction),
    resending: &Resending,
    output: &OutputSink,
) -> anyhow::Result<()> {
    let receiver = Receiver::new(handle, webhook, output)?;
    for batch in resending.announcements.chunks(BATCH_ALERTS_MAX) {
        let mut messages: Vec<Message> = batch
            .iter()
            .map(|announcement| handle.read(|state| message_to_resend(state, announcement, action)))
            .collect();
        // Only one message is kept for each trigger, because the message of each incident would contain all alerts of the trigger.
        messages.dedup_by(|later, earlier| later.alert.series.is_some() && later.trigger == earlier.trigger);
        let id = format!("again-{:016x}", rand::random::<u64>());
        let sent = timeout(BATCH_TIME_MAX, alertmanager::send(&receiver, &id, &messages)).await;
        sent.map_err(|_| anyhow!("the receiver has not answered in time"))??;
    }
    Ok(())
}

fn message_to_resend(state: &State, announcement: &Announcement, action: &Name) -> Message {
    let mut message = Message::again(state, announcement);
    message.add_series(state, action);
    message
}
