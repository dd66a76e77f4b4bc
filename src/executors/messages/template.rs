//! Renders Jinja templates. Users' templates run in a child process, because a few lines can use up all memory or the stack.

use std::io::Read;
use std::process::{ExitCode, Stdio};

use minijinja::{AutoEscape, Environment, UndefinedBehavior};
use rustix::process::{Resource, Rlimit, setrlimit};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;

use super::message::Message;

/// The hidden command of the child process.
pub const COMMAND: &str = "fill-in";
const MEMORY_BYTES_MAX: u64 = 128 << 20;
const CPU_SECONDS_MAX: u64 = 2;
const FILLED_BYTES_MAX: usize = 256 << 10;

/// The kind of text that a template produces, which decides how values are escaped.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Syntax {
    /// Values are written as they are.
    Text,
    /// Values are escaped.
    Html,
    /// Values are written as JSON, and the whole has to be JSON.
    Json,
}

/// Why a template can't be rendered.
#[derive(Debug, thiserror::Error)]
pub(super) enum TemplateError {
    #[error("the template is wrong: {0}")]
    Invalid(minijinja::Error),
    #[error("the template has an unknown variable `{name}`; there are: {}", .known.join(", "))]
    UnknownVariable { name: String, known: Vec<String> },
    #[error("the template makes more than 256 KiB")]
    TooLarge,
    #[error(
        "the template's output is not JSON ({0}); values are inserted with their quotes, as in {{\"text\": {{{{ title }}}} }}"
    )]
    NotJson(serde_json::Error),
    #[error("the process for the template has failed: {0}")]
    Process(std::io::Error),
    #[error("the template needs too much memory or time")]
    LimitExceeded,
    /// The child process has sent one of the errors above, as text.
    #[error("{0}")]
    FromChild(String),
}

/// Renders a template like [`fill_in`], but in a child process.
pub(super) async fn fill_in_child_process(
    template: &str,
    syntax: Syntax,
    message: &Message,
) -> Result<String, TemplateError> {
    let mut command = tokio::process::Command::new(rscaler_sandbox::SELF);
    command.arg(COMMAND).env_clear().stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.kill_on_drop(true).spawn().map_err(TemplateError::Process)?;
    if let Some(mut input) = child.stdin.take() {
        input
            .write_all(json!([template, syntax, message]).to_string().as_bytes())
            .await
            .map_err(TemplateError::Process)?;
    }
    let output = child.wait_with_output().await.map_err(TemplateError::Process)?;
    let answer: Result<String, String> =
        serde_json::from_slice(&output.stdout).map_err(|_| TemplateError::LimitExceeded)?;
    answer.map_err(TemplateError::FromChild)
}

/// The main function of the child process.
pub fn run() -> ExitCode {
    for (resource, most) in
        [(Resource::Data, MEMORY_BYTES_MAX), (Resource::Cpu, CPU_SECONDS_MAX), (Resource::Core, 0)]
    {
        // An error is ignored, because this call fails if the limit is already lower.
        let _ = setrlimit(resource, Rlimit { current: Some(most), maximum: Some(most) });
    }
    let mut input = String::new();
    let request =
        std::io::stdin().read_to_string(&mut input).ok().and_then(|_| serde_json::from_str(&input).ok());
    let Some((template, syntax, message)): Option<(String, Syntax, Value)> = request else {
        return ExitCode::FAILURE;
    };
    let answer = fill_in(&template, syntax, &message).map_err(|error| error.to_string());
    serde_json::to_writer(std::io::stdout(), &answer).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

/// Renders a template with the fields of `message`. A value that the message lacks is rendered as empty.
pub(super) fn fill_in(
    template: &str,
    syntax: Syntax,
    message: &impl Serialize,
) -> Result<String, TemplateError> {
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Chainable);
    environment.set_auto_escape_callback(move |_| match syntax {
        Syntax::Text => AutoEscape::None,
        Syntax::Html => AutoEscape::Html,
        Syntax::Json => AutoEscape::Json,
    });
    environment.set_formatter(move |out, state, value| {
        if value.is_none() && syntax != Syntax::Json {
            Ok(())
        } else {
            minijinja::escape_formatter(out, state, value)
        }
    });
    let template = environment.template_from_str(template).map_err(TemplateError::Invalid)?;
    let variables = minijinja::Value::from_serialize(message);
    let known: Vec<String> =
        variables.try_iter().into_iter().flatten().map(|name| name.to_string()).collect();
    let mut unknown = template.undeclared_variables(false);
    unknown.retain(|name| !known.contains(name) && !environment.globals().any(|(global, _)| global == name));
    if let Some(name) = unknown.into_iter().min() {
        return Err(TemplateError::UnknownVariable { name, known });
    }
    let text = template.render(&variables).map_err(TemplateError::Invalid)?;
    if text.len() > FILLED_BYTES_MAX {
        return Err(TemplateError::TooLarge);
    }
    match serde_json::from_str::<serde::de::IgnoredAny>(&text) {
        Err(error) if syntax == Syntax::Json => Err(TemplateError::NotJson(error)),
        _ => Ok(text),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_value_stays_data_and_a_wrong_template_says_why() {
        let title = "\", \"to\": <b>{{ id }}\n".to_string();
        let message = Message { title: title.clone(), ..Message::default() };
        let filled = |template, syntax| fill_in(template, syntax, &message);
        let text =
            filled(r#"{"text": {{ "! " ~ title }}, "host": {{ details[0].host }} }"#, Syntax::Json).unwrap();
        assert_eq!(
            serde_json::from_str::<Value>(&text).unwrap(),
            json!({"text": format!("! {title}"), "host": null})
        );
        assert!(!filled("{{ title }}", Syntax::Html).unwrap().contains('<'));
        assert_eq!(filled("[{{ cluster }}]", Syntax::Text).unwrap(), "[]");
        for (template, why) in [
            (r#"{"text": "{{ title }}"}"#, "with their quotes"),
            ("{{ titel }}", "variable `titel`"),
            ("{{ title", "syntax error"),
        ] {
            assert!(filled(template, Syntax::Json).unwrap_err().to_string().contains(why), "{template}");
        }
    }
}
