//! Sends alerts to Alertmanagers again while they last. The state says which peer does that for an action. The log only learns
//! when it begins to fail, and when it works again.

use std::time::Duration;

use futures::future::BoxFuture;
use futures::future::join_all;
use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_model::{ActionKind, Actor, Name, WebhookAction};
use rscaler_state::Resending;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use super::alertmanager;
use super::message::Message;
use super::receiver::Receiver;
use crate::OutputSink;

/// With this, an alert outlasts the loss of a peer even if `resolve_timeout` is only a minute.
const PERIOD: Duration = Duration::from_secs(15);
/// How long one request may take, with the checks that follow it.
const BATCH_TIME_MAX: Duration = Duration::from_secs(15);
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
        stop.run_until_cancelled(rounds).await;
    })
}

async fn round(handle: &Handle) {
    let ours = || handle.read(|state| state.resendings(handle.local()));
    // A peer that is cut off from the others does not know what has recovered, nor whether this is still its job.
    if ours().is_empty() || handle.linearize().await.is_err() {
        return;
    }
    join_all(ours().into_iter().map(|(action, resending)| resend(handle, action, resending))).await;
}

async fn resend(handle: &Handle, action: Name, resending: Resending) {
    let ActionKind::Webhook(webhook) = &resending.action.kind else { return };
    // A template decides on its own labels and times.
    if webhook.body.is_some() {
        return;
    }
    let output = OutputSink::new();
    let failure = send(handle, webhook, &resending, &output).await.err().map(|why| output.cleaned(&why));
    if failure.is_some() == handle.read(|state| state.is_refusing(&action)) {
        return;
    }
    if let Some(reason) = &failure {
        warn!(%action, reason, "alerts could not be sent again");
    }
    if let Err(error) = handle.submit(Actor::Peer(handle.local()), Command::Resent { action, failure }).await
    {
        debug!(%error, "the result of sending alerts again is not recorded yet");
    }
}

async fn send(
    handle: &Handle,
    webhook: &WebhookAction,
    resending: &Resending,
    output: &OutputSink,
) -> Result<(), String> {
    let receiver = Receiver::new(handle, webhook, output)?;
    for batch in resending.announcements.chunks(BATCH_ALERTS_MAX) {
        let messages: Vec<Message> = handle
            .read(|state| batch.iter().map(|announcement| Message::again(state, announcement)).collect());
        let id = format!("again-{:016x}", rand::random::<u64>());
        let sent = timeout(BATCH_TIME_MAX, alertmanager::send(&receiver, &id, &messages)).await;
        sent.map_err(|_| "the receiver has not answered in time")?.map_err(super::Refusal::into_reason)?;
    }
    Ok(())
}
