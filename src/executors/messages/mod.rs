//! Sends messages, by mail and by webhooks.

mod alertmanager;
mod alerts;
mod direct;
mod email;
mod escape;
mod failures;
mod headline;
mod incidents;
pub mod majority;
mod message;
mod presets;
mod receiver;
pub mod resend;
mod signature;
mod smtp;
pub mod template;
mod webhook;

use std::time::Duration;

use anyhow::Context;
use rscaler_command::{Ending, EndingResult};
use rscaler_handle::Handle;
use rscaler_model::{Stream, Value};
use tokio::time::sleep_until;

use self::message::Message;
use self::template::{Syntax, TemplateError};
use super::variables::Variables;
use super::{OutputSink, Work, ending};

/// Executes the actions that send a message.
pub(super) struct MessageExecutor(pub(super) Handle);

impl MessageExecutor {
    fn message(&self, work: &Work) -> anyhow::Result<Message> {
        let message = self.0.read(|state| Message::of(state, &work.task)).context("its run was deleted")?;
        let results = self.0.read(|state| state.results_for(&work.task)).into_iter().flatten();
        let results = results
            .filter(|(name, _)| work.action.parameters.iter().any(|parameter| parameter.name == *name));
        Ok(Message { params: results.chain(Variables::of(&self.0, work)?.parameters).collect(), ..message })
    }

    /// Waits for `sending`, which returns what the receiver has answered.
    async fn attempt(&self, sending: impl Future<Output = Result<String, Refusal>>, work: &Work) -> Ending {
        tokio::select! {
            biased;
            () = work.cancel.cancelled() => ending(EndingResult::Cancelled, None, "it was ended on request"),
            () = sleep_until(work.deadline) => ending(EndingResult::TimedOut, None, "the receiver has not answered in time"),
            sent = sending => match sent {
                Ok(answer) => {
                    work.output.write(Stream::Stdout, format!("delivered: {answer}\n").as_bytes());
                    ending(EndingResult::Succeeded, None, "")
                }
                Err(refusal) => self.refused(refusal, work),
            },
        }
    }

    fn refused(&self, refusal: Refusal, work: &Work) -> Ending {
        let result = match &refusal {
            Refusal::Temporary(_) => EndingResult::Failed,
            Refusal::Permanent(_) => EndingResult::Refused,
            Refusal::Busy(_, pause) => EndingResult::Postponed { seconds: pause.as_secs_f64().ceil() as u32 },
        };
        ending(result, None, work.output.cleaned(&refusal.into_reason()))
    }
}

/// Why a message was not delivered.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
enum Refusal {
    /// Another attempt may succeed.
    #[error("{0}")]
    Temporary(String),
    /// The receiver would refuse the same request again. The message waits for a correction, and holds back no later one.
    #[error("{0}")]
    Permanent(String),
    /// The receiver asks for a pause. This does not count as an attempt.
    #[error("{0}")]
    Busy(String, Duration),
}

impl Refusal {
    fn into_reason(self) -> String {
        let (Refusal::Temporary(why) | Refusal::Permanent(why) | Refusal::Busy(why, _)) = self;
        why
    }
}

/// A message that can't be prepared is tried again later.
impl From<anyhow::Error> for Refusal {
    fn from(error: anyhow::Error) -> Refusal {
        Refusal::Temporary(format!("{error:#}"))
    }
}

/// The text of a field, without the line end that a secret from a file has. `output` then masks it, if it is a secret.
fn text_of(handle: &Handle, value: Option<&Value>, output: &OutputSink) -> anyhow::Result<Option<String>> {
    let text = value.map(|value| rscaler_inventory::text(handle, value, |secret| output.hide(secret)));
    Ok(text.transpose()?.map(|text| text.trim().to_string()))
}

/// Fills in an action's template. If that fails with the data of an alarm, the usual text is better than no message.
async fn filled(
    template: Option<&str>,
    syntax: Syntax,
    message: &Message,
    output: &OutputSink,
) -> Result<Option<String>, TemplateError> {
    let Some(template) = template else { return Ok(None) };
    match template::fill_in_child_process(template, syntax, message).await.map(Some) {
        Err(error) if message.status != "info" => {
            output.note(&format!("the usual text is sent, because {error}"));
            Ok(None)
        }
        filled => filled,
    }
}
