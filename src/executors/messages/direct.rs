//! Sends a message without a task, for when the log can't be written.

use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_model::{ActionKind, Name};
use tokio::time::timeout;

use super::message::Message;
use super::{MessageExecutor, Refusal};
use crate::OutputSink;

const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(15);

/// Makes one attempt. The reason of a refusal has no secrets.
pub(super) async fn send(handle: &Handle, receiver: &Name, mut message: Message) -> Result<(), Refusal> {
    let action = handle.read(|state| state.action(receiver).cloned());
    let action = action.ok_or_else(|| Refusal::Permanent("the receiver was deleted".to_string()))?;
    message.params = action
        .parameters
        .iter()
        .map(|parameter| (parameter.name.clone(), parameter.default.clone().unwrap_or_default()))
        .collect();
    message.alert.external_labels = handle.read(|state| state.settings().external_labels.clone());
    let executor = MessageExecutor(handle.clone());
    let output = OutputSink::new();
    let sending = async {
        match &action.kind {
            ActionKind::Webhook(webhook) => executor.post_message(webhook, message, &output).await.map(drop),
            ActionKind::Email(email) => executor.mail_once(email, message, &output).await,
            _ => Err(Refusal::Permanent("the action sends no messages".to_string())),
        }
    };
    let result = timeout(ATTEMPT_TIMEOUT, sending).await;
    let mut result =
        result.map_err(|_| Refusal::Temporary("the receiver has not answered in time".to_string()))?;
    if let Err(Refusal::Temporary(why) | Refusal::Permanent(why) | Refusal::Busy(why, _)) = &mut result {
        *why = output.cleaned(why);
    }
    result
}
