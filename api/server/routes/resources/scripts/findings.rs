//! Decides from the text of a script whether a hazard is real, and words the result.

use std::fmt;
use std::time::Duration;

use rscaler_shell::{Usage, Use};
use tokio::time::{Instant, timeout_at};

use super::hazards::{Hazard, Question};

/// How long one request waits for the parser.
const PARSING_MAX: Duration = Duration::from_secs(5);

/// A hazard that the script does not handle.
pub(crate) struct Finding {
    pub(crate) hazard: Hazard,
    pub(crate) message: String,
    pub(crate) advice: String,
    pub(super) is_refusal: bool,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.message, self.advice)
    }
}

/// Answers the questions of one request.
pub(super) struct Examiner {
    deadline: Instant,
}

impl Examiner {
    pub(super) fn start() -> Examiner {
        Examiner { deadline: Instant::now() + PARSING_MAX }
    }

    pub(super) async fn answer(&self, question: &Question) -> Option<Finding> {
        // Yield to other tasks, because a request may have many questions and answers from the cache never yield.
        tokio::task::yield_now().await;
        let script = question.script.text();
        if Instant::now() < self.deadline
            && let Ok(usage) =
                timeout_at(self.deadline, rscaler_shell::examine(&script, &question.variable)).await
        {
            return finding(question, usage);
        }
        finding(question, rscaler_shell::guess(&script, &question.variable))
    }
}

fn finding(question: &Question, usage: Usage) -> Option<Finding> {
    let hazard = question.hazard;
    // A strict script runs with `set -u`, and so stops at a plain test, perhaps after it has changed a host.
    let harmful = if question.script.is_strict() { Use::Tested } else { Use::Unguarded };
    let is_real = match hazard {
        Hazard::SharedParameter => usage.has_default,
        Hazard::UndeclaredSecret => usage.if_unset >= Use::Tested,
        Hazard::UnsetParameter => usage.if_unset >= harmful,
        Hazard::EmptyParameter => usage.if_empty >= harmful,
        Hazard::MissingResult => usage.if_unset == Use::Unguarded && !question.script.is_strict(),
    };
    if !is_real {
        return None;
    }
    let is_refusal = question.refuses;
    let (message, advice) = if is_refusal { refusal(question) } else { warning(question) };
    Some(Finding { hazard, message, advice, is_refusal })
}

fn refusal(question: &Question) -> (String, String) {
    let name = &question.variable;
    let step = question.script.step;
    (
        format!("give a value for the parameter `{name}`"),
        format!("step {step} reads it. If it may be empty, write `${{{name}:-}}` there"),
    )
}

fn warning(question: &Question) -> (String, String) {
    let name = &question.variable;
    let step = question.script.step;
    let subject = match &question.script.saved_action {
        Some(action) => format!("in step {step}, action `{action}`"),
        None => format!("in step {step}, the script"),
    };
    match question.hazard {
        Hazard::SharedParameter => (
            format!(
                "{subject} has its own default for `${name}`, which the job's parameter `{name}` overrides"
            ),
            format!(
                "to keep the default, rename one of them. To confirm the job's value, give the action the parameter `{name}`"
            ),
        ),
        Hazard::UndeclaredSecret => (
            format!("{subject} reads `${name}`, but does not get this secret"),
            format!("give the action the parameter `{{name: {name}, secret: true}}`"),
        ),
        Hazard::UnsetParameter | Hazard::EmptyParameter => (
            format!("{subject} reads `${name}`, which is empty unless the start gives a value"),
            format!(
                "give the parameter `required: true` or a `default`, or write `${{{name}:-}}` if it may be empty"
            ),
        ),
        Hazard::MissingResult => (
            format!(
                "{subject} reads the result `${name}`, but also runs without it if an earlier step has failed"
            ),
            format!("test it first, with `[ -n \"${{{name}:-}}\" ]`"),
        ),
    }
}
