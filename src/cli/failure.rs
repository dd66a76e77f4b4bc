//! Why a command failed: its exit status and its message.

use std::fmt::Write as _;

use rscaler_types::Problem;

/// What to do about a certificate that is not trusted.
const TRUST: &str = "say with --ca (or RSCALER_CA, or a context) which certificates are right: `ca.crt` in the data \
directory of any peer, or that of your own authority. A peer of an earlier release has only its own `api.crt` there";

/// Why a command failed.
#[derive(Debug)]
pub enum Failure {
    /// A peer refused the request or could not carry it out. Exit status 3 if the control plane was unavailable, else 1.
    Refused(Box<Problem>),
    /// The command itself failed, or the work that it waited for failed. Exit status 1.
    Failed(String),
    /// The arguments are wrong. Exit status 2.
    Usage(String),
    /// No peer answered. Exit status 3.
    NoAnswer(String),
    /// The peer's certificate is from an unknown authority. Exit status 3.
    Untrusted(String),
    /// The command exits with this status and no message, because it has already printed its output.
    Status(u8),
}

impl Failure {
    /// Turns the error of a parser into a mistake in the arguments, which has exit status 2.
    pub(crate) fn usage(error: anyhow::Error) -> Failure {
        Failure::Usage(format!("{error:#}"))
    }

    /// The process's exit status.
    pub fn exit_status(&self) -> u8 {
        match self {
            Failure::Refused(problem) if problem.status == 503 => 3,
            Failure::Refused(_) | Failure::Failed(_) => 1,
            Failure::Usage(_) => 2,
            Failure::NoAnswer(_) | Failure::Untrusted(_) => 3,
            Failure::Status(status) => *status,
        }
    }

    /// Returns whether no peer answered, or the control plane was unavailable. A task that itself exits with status 3 does not count.
    pub fn is_unavailable(&self) -> bool {
        self.exit_status() == 3 && !matches!(self, Failure::Status(_))
    }

    /// The message for standard error, or `None` if the command has already printed it.
    pub fn message(&self) -> Option<String> {
        let reason = self.reason()?;
        Some(match self.advice() {
            Some(advice) => format!("{reason}\n  {advice}"),
            None => reason,
        })
    }

    /// What the user can do about the failure, if that is known.
    pub fn advice(&self) -> Option<&'static str> {
        match self {
            Failure::Refused(problem) if problem.status == 401 => {
                Some("give a token with RSCALER_TOKEN or a context, or `rscaler login`")
            }
            Failure::Untrusted(_) => Some(TRUST),
            _ => None,
        }
    }

    /// The message without the advice.
    pub fn reason(&self) -> Option<String> {
        match self {
            Failure::Refused(problem) => Some(problem_message(problem, field_of)),
            Failure::Failed(text)
            | Failure::Usage(text)
            | Failure::NoAnswer(text)
            | Failure::Untrusted(text) => Some(text.clone()),
            Failure::Status(_) => None,
        }
    }

    /// Whether somebody else has changed the object since it was read.
    pub(crate) fn is_version_moved(&self) -> bool {
        matches!(self, Failure::Refused(problem) if problem.code == "version_moved")
    }

    /// Names wrong fields as the user wrote them. `name` turns a JSON pointer into the body of the request into such a name.
    pub(crate) fn naming(self, name: impl Fn(&str) -> String) -> Failure {
        match self {
            Failure::Refused(problem) if !problem.errors.is_empty() => {
                let message = problem_message(&problem, name);
                if problem.status == 503 { Failure::NoAnswer(message) } else { Failure::Failed(message) }
            }
            other => other,
        }
    }

    /// Adds text to the message.
    pub fn and(self, more: &str) -> Failure {
        let message = self.message().unwrap_or_default() + more;
        match self.exit_status() {
            2 => Failure::Usage(message),
            3 => Failure::NoAnswer(message),
            _ => Failure::Failed(message),
        }
    }
}

/// The message of a problem: one line, or a line for each wrong field.
fn problem_message(problem: &Problem, name: impl Fn(&str) -> String) -> String {
    let errors: Vec<String> = problem
        .errors
        .iter()
        .map(|error| match name(&error.pointer) {
            place if place.is_empty() => error.detail.clone(),
            place => format!("{place}: {}", error.detail),
        })
        .collect();
    // If the only errors are in fields, the problem's detail repeats the first of them, and is then not printed.
    let repeats = problem.errors.first().is_some_and(|first| problem.detail.contains(&first.detail));
    let mut message = match (errors.as_slice(), problem.detail.as_str()) {
        ([], "") => format!("the peer answered {} {}", problem.status, problem.title),
        ([one], _) if repeats => return one.clone(),
        (several, _) if repeats => format!("{} mistakes:", several.len()),
        (_, detail) => detail.to_string(),
    };
    for error in errors {
        let _ = write!(message, "\n  {error}");
    }
    message
}

/// A JSON pointer as people write a path to a field: `/when/0/counter` is `when[0].counter`.
pub(crate) fn field_of(pointer: &str) -> String {
    let mut path = String::new();
    for part in pointer.split('/').skip(1) {
        let part = part.replace("~1", "/").replace("~0", "~");
        if part.bytes().all(|byte| byte.is_ascii_digit()) {
            let _ = write!(path, "[{part}]");
        } else {
            let dot = if path.is_empty() { "" } else { "." };
            let _ = write!(path, "{dot}{part}");
        }
    }
    path
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Failure {
        Failure::Failed(error.to_string())
    }
}

impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Failure {
        Failure::Failed(format!("{error:#}"))
    }
}

pub type Done = Result<(), Failure>;

/// Calls `work` for each run, task or session. If one is refused, the others are still processed, but the command fails.
pub(crate) async fn for_each(ids: &[u64], work: impl AsyncFn(u64) -> Done) -> Done {
    let mut done = Ok(());
    for id in ids {
        match work(*id).await {
            Err(failure) if ids.len() > 1 && failure.exit_status() == 1 => {
                eprintln!("rscaler: {}", failure.message().unwrap_or_default());
                done = Err(Failure::Status(1));
            }
            other => other?,
        }
    }
    done
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::{Value, json};

    use super::*;

    fn refused(status: u16, detail: &str, errors: Value) -> Failure {
        let problem = json!({"status": status, "title": "Nope", "detail": detail, "errors": errors});
        Failure::Refused(Box::new(serde_json::from_value(problem).unwrap()))
    }

    #[test]
    fn a_problem_is_reported_once_and_with_all_its_fields() {
        let cluster = json!({"pointer": "/cluster", "detail": "there is no cluster `nope`"});
        let counter = json!({"pointer": "/when/0/counter", "detail": "there is no counter `x`"});
        for (detail, errors, message) in [
            ("no leader is known", json!([]), "no leader is known"),
            ("", json!([]), "the peer answered 422 Nope"),
            ("/cluster: there is no cluster `nope`", json!([cluster]), "cluster: there is no cluster `nope`"),
            (
                "/cluster: there is no cluster `nope` (and 1 more)",
                json!([cluster, counter]),
                "2 mistakes:\n  cluster: there is no cluster `nope`\n  when[0].counter: there is no counter `x`",
            ),
            (
                "somebody was quicker",
                json!([cluster]),
                "somebody was quicker\n  cluster: there is no cluster `nope`",
            ),
        ] {
            assert_eq!(refused(422, detail, errors).message().unwrap(), message);
        }
    }

    #[test]
    fn no_leader_is_no_answer() {
        assert_eq!(refused(503, "no leader is known", json!([])).exit_status(), 3);
    }

    #[test]
    fn a_message_is_the_reason_and_then_the_advice() {
        for failure in [Failure::Untrusted("a\n  b".to_string()), refused(401, "a\n  b", json!([]))] {
            assert_eq!(failure.reason().unwrap(), "a\n  b");
            assert_eq!(failure.message().unwrap(), format!("a\n  b\n  {}", failure.advice().unwrap()));
        }
    }
}
