//! Sends messages, by mail and by webhooks.

mod email;
mod message;
mod presets;
pub(crate) mod template;
mod webhook;

use rscaler_raft::command::{Ending, EndingResult};
use rscaler_raft::handle::Handle;
use rscaler_raft::model::{Stream, Value};
use tokio::time::sleep_until;

use self::message::Message;
use self::template::Syntax;
use super::variables::Variables;
use super::{Work, ending};
use crate::inventory;

/// Executes the actions that send a message.
pub(super) struct MessageExecutor(pub(super) Handle);

impl MessageExecutor {
    fn message(&self, work: &Work) -> Result<Message, String> {
        let message = self.0.read(|state| Message::of(state, &work.task)).ok_or("its run was deleted")?;
        Ok(Message { params: Variables::of(&self.0, work)?.parameters, ..message })
    }

    /// The text of a field, without the line end that a secret from a file has.
    fn text(&self, value: Option<&Value>, work: &Work) -> Result<Option<String>, String> {
        let text = value.map(|value| inventory::text(&self.0, value, |secret| work.output.hide(secret)));
        Ok(text.transpose().map_err(|error| error.to_string())?.map(|text| text.trim().to_string()))
    }
}

/// Waits for `sending`, which returns what the receiver has answered.
async fn attempt(sending: impl Future<Output = Result<String, String>>, work: &Work) -> Ending {
    tokio::select! {
        biased;
        () = work.cancel.cancelled() => ending(EndingResult::Cancelled, None, "it was ended on request"),
        () = sleep_until(work.deadline) => ending(EndingResult::TimedOut, None, "the receiver has not answered in time"),
        sent = sending => match sent {
            Ok(answer) => {
                work.output.write(Stream::Stdout, format!("delivered: {answer}\n").as_bytes());
                ending(EndingResult::Succeeded, None, "")
            }
            Err(why) => ending(EndingResult::Failed, None, work.output.cleaned(&why)),
        },
    }
}

/// Fills in an action's template. If that fails with the data of an alarm, the usual text is better than no message.
async fn filled(
    template: Option<&str>,
    syntax: Syntax,
    message: &Message,
    work: &Work,
) -> Result<Option<String>, String> {
    let Some(template) = template else { return Ok(None) };
    match template::fill_in_apart(template, syntax, message).await.map(Some) {
        Err(why) if message.status != "info" => {
            work.output.note(&format!("the usual text is sent, because {why}"));
            Ok(None)
        }
        filled => filled,
    }
}
