//! Posts a message.

use async_trait::async_trait;
use reqwest::Method;
use rscaler_command::Ending;
use rscaler_model::{MessageReader, Preset, WebhookAction};
use serde_json::json;

use super::message::Message;
use super::presets::{self, Post};
use super::receiver::Receiver;
use super::template::Syntax;
use super::{MessageExecutor, Refusal, alertmanager, escape, filled};
use crate::{Executor, OutputSink, Work};

#[async_trait]
impl Executor<WebhookAction> for MessageExecutor {
    async fn execute(&self, action: &WebhookAction, work: &Work) -> Ending {
        self.attempt(self.post(action, work), work).await
    }
}

impl MessageExecutor {
    async fn post(&self, action: &WebhookAction, work: &Work) -> Result<String, Refusal> {
        let mut message = self.message(work)?;
        if action.properties().reader == MessageReader::Alertmanager {
            self.0.read(|state| {
                let step = state.run(work.task.run).and_then(|run| run.steps.get(work.task.step as usize));
                step.iter().flat_map(|step| &step.action).for_each(|name| message.add_series(state, name));
            });
        }
        self.post_message(action, message, &work.output).await
    }

    pub(super) async fn post_message(
        &self,
        action: &WebhookAction,
        message: Message,
        output: &OutputSink,
    ) -> Result<String, Refusal> {
        let message = presets::fitted(action.preset, message);
        let receiver = Receiver::new(&self.0, action, output)?;
        let own = own_body(action, &message, output).await?;
        let reader = action.properties().reader;
        if reader == MessageReader::Alertmanager && own.is_none() {
            return alertmanager::send(&receiver, &message.id, std::slice::from_ref(&message)).await;
        }
        let Post { path, body } = presets::post(action, &message, &receiver);
        let body = own.unwrap_or_else(|| body.to_string());
        let answer = receiver.post(&path, &message.id, body.clone()).await?;
        if message.alert.updates_open_alert
            && let Some(path) = action.properties().priority_path
        {
            update_priority(&receiver, &path.replace("{key}", &message.key), &message, &body).await?;
        }
        // The alert of a test is closed at once, because nothing else would close it. With a `body` it stays open, because a person may
        // have intended that.
        if reader == MessageReader::Pager && message.alert.is_test && action.body.is_none() {
            let end = Message { id: format!("{}-end", message.id), status: "recovered", ..message };
            let Post { path, body } = presets::post(action, &end, &receiver);
            receiver.post(&path, &end.id, body.to_string()).await?;
            return Ok(format!("{answer}, and the alert is closed again"));
        }
        Ok(answer)
    }
}

/// Gives an open alert the priority in `body`, which a template may have chosen.
async fn update_priority(
    receiver: &Receiver<'_>,
    path: &str,
    message: &Message,
    body: &str,
) -> Result<(), Refusal> {
    let sent: serde_json::Value = serde_json::from_str(body).unwrap_or_default();
    let Some(priority) = sent.get("priority") else { return Ok(()) };
    let id = format!("{}-priority", message.id);
    receiver.send(Method::PUT, path, &id, json!({"priority": priority}).to_string()).await.map(drop)
}

/// Renders the action's `body` template for the message. Returns `None` if the default body is to be sent.
async fn own_body(
    action: &WebhookAction,
    message: &Message,
    output: &OutputSink,
) -> anyhow::Result<Option<String>> {
    let is_opsgenie = action.preset == Some(Preset::Opsgenie);
    // The request that closes an alert has other fields than the one that opens it.
    if action.body.is_none() || is_opsgenie && message.status == "recovered" {
        return Ok(None);
    }
    let escaped = escape::message(action.preset, message.clone());
    let body = filled(action.body.as_deref(), Syntax::Json, &escaped, output).await?;
    if !is_opsgenie {
        return Ok(body);
    }
    let fields = body.as_deref().and_then(|body| serde_json::from_str(body).ok());
    let Some(serde_json::Value::Object(mut fields)) = fields else { return Ok(body) };
    let given = fields.insert("alias".to_string(), message.key.clone().into());
    if given.is_some_and(|alias| alias != message.key) {
        output.note(&format!("the alias is `{}`, because the recovery closes that one", message.key));
    }
    Ok(Some(serde_json::Value::Object(fields).to_string()))
}
