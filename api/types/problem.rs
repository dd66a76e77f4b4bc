//! Errors as RFC 9457 `application/problem+json`, with an HTTP status, a stable `code`, and a message.
//!
//! | code | status | what the client can do |
//! | --- | --- | --- |
//! | `malformed` | 400 | correct the syntax of the JSON, YAML or parameters |
//! | `unauthenticated` | 401 | send a valid token |
//! | `forbidden` | 403 | use a token with the required role |
//! | `not_found` | 404 | check the name |
//! | `method_not_allowed` | 405 | use a method from the header `Allow` |
//! | `body_timeout` | 408 | send the body faster |
//! | `conflict`, `stale`, `too_many`, `refused` | 409 | resolve the conflict that `detail` describes |
//! | `version_moved` | 412 | read the object again, then change it |
//! | `too_large` | 413 | send less |
//! | `unsupported_media_type` | 415 | use a media type that `detail` names |
//! | `invalid` | 422 | correct the fields in `errors` |
//! | `upgrade_required` | 426 | use HTTP/1.1 and upgrade the connection |
//! | `rate_limited` | 429; 503 for remote write | wait as long as `Retry-After` says |
//! | `too_many_streams` | 429 | close some of its streams |
//! | `internal` | 500 | report it, with the request id |
//! | `unavailable`, `not_ready` | 503 | try again: nothing was changed |
//! | `unknown` | 503 | the change may have been applied: repeat the request with the same `Idempotency-Key`, or check |

use http::{HeaderValue, Response, StatusCode, header};
use rscaler_command::{EngineError, Rejection, RejectionKind, SubmitError};
use rscaler_util::encodings::Missing;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::FieldError;
use crate::documents::echo::short_message;

/// The JSON body of a failed request. Programs should check `code`; `detail` is for people.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema, thiserror::Error)]
#[error("{detail}")]
pub struct Problem {
    /// `urn:rscaler:problem:` followed by the `code`.
    #[serde(rename = "type", default)]
    pub kind: String,
    /// The name of the HTTP status, such as `Not Found`.
    #[serde(default)]
    pub title: String,
    /// The status code of the response, such as 404.
    pub status: u16,
    /// What is wrong, and how to correct it.
    #[serde(default)]
    pub detail: String,
    /// The type of error, for programs. It does not change between versions: `not_found`, `conflict`, `version_moved`,
    /// `invalid`, `unavailable`, `unknown` and others.
    #[serde(default)]
    pub code: String,
    /// The id of this request, which is also in the log of the peer.
    #[serde(default)]
    pub request_id: String,
    /// The fields that are wrong.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<FieldError>,
    /// The value of the header `Retry-After`, in seconds.
    #[serde(skip)]
    pub retry_after: Option<u64>,
}

impl Problem {
    /// An error without a list of fields.
    pub fn new(status: StatusCode, code: &str, detail: impl Into<String>) -> Problem {
        Problem {
            kind: format!("urn:rscaler:problem:{code}"),
            title: status.canonical_reason().unwrap_or("Error").to_string(),
            status: status.as_u16(),
            detail: detail.into(),
            code: code.to_string(),
            request_id: String::new(),
            errors: Vec::new(),
            retry_after: None,
        }
    }

    /// 400 `malformed`.
    pub fn malformed(detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::BAD_REQUEST, "malformed", detail)
    }

    /// 401 `unauthenticated`.
    pub fn unauthenticated(detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::UNAUTHORIZED, "unauthenticated", detail)
    }

    /// 403 `forbidden`.
    pub fn forbidden(detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::FORBIDDEN, "forbidden", detail)
    }

    /// 404 `not_found`.
    pub fn not_found(what: impl std::fmt::Display, name: impl std::fmt::Display) -> Problem {
        Problem::new(StatusCode::NOT_FOUND, "not_found", Missing { kind: what, name }.to_string())
    }

    /// 409 `conflict`.
    pub fn conflict(detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::CONFLICT, "conflict", detail)
    }

    /// 413 `too_large`.
    pub fn too_large(detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", detail)
    }

    /// 415 `unsupported_media_type`.
    pub fn media_type(detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "unsupported_media_type", detail)
    }

    /// Fields with invalid values. The message repeats the first one.
    pub fn invalid(errors: Vec<FieldError>) -> Problem {
        let first = errors.first().map_or_else(String::new, |error| match error.pointer.as_str() {
            "" => error.detail.clone(),
            pointer => format!("{pointer}: {}", error.detail),
        });
        let more = if errors.len() > 1 { format!(" (and {} more)", errors.len() - 1) } else { String::new() };
        let mut problem = Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "invalid", format!("{first}{more}"));
        problem.errors = errors;
        problem
    }

    /// 422 `invalid`, for one field.
    pub fn field(pointer: impl Into<String>, detail: impl Into<String>) -> Problem {
        Problem::invalid(vec![FieldError::new(pointer, detail)])
    }

    /// 429 `rate_limited`, with the time to wait.
    pub fn rate_limited(seconds: u64) -> Problem {
        let mut problem = Problem::new(
            StatusCode::TOO_MANY_REQUESTS,
            "rate_limited",
            "too many requests: wait as long as Retry-After says",
        );
        problem.retry_after = Some(seconds.max(1));
        problem
    }

    /// The caller has too many open streams. There is no `Retry-After`, because waiting does not help.
    pub fn too_many_streams(detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::TOO_MANY_REQUESTS, "too_many_streams", detail)
    }

    /// 503 `unavailable`: nothing was changed.
    pub fn unavailable(detail: impl Into<String>) -> Problem {
        let mut problem = Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", detail);
        problem.retry_after = Some(1);
        problem
    }

    /// The peer runs but cannot serve requests. `problems` has the layers that are not ready, with the reasons.
    pub fn not_ready(problems: Vec<(String, String)>) -> Problem {
        let words: Vec<String> = problems.iter().map(|(layer, why)| format!("{layer}: {why}")).collect();
        let detail = format!("not ready: {}", words.join("; "));
        let mut problem = Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not_ready", detail);
        problem.retry_after = Some(1);
        problem.errors =
            problems.into_iter().map(|(layer, why)| FieldError::new(format!("/{layer}"), why)).collect();
        problem
    }

    /// The change may or may not have been applied.
    pub fn unknown(detail: impl Into<String>) -> Problem {
        let mut problem = Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unknown", detail);
        problem.retry_after = Some(1);
        problem
    }

    /// An unexpected error. The cause is logged, not sent to the client.
    pub fn internal(cause: &dyn std::fmt::Display) -> Problem {
        tracing::error!(%cause, "a request met an internal error");
        Problem::new(
            StatusCode::INTERNAL_SERVER_ERROR,
            "internal",
            "an internal error; the peer's log has more under the request id",
        )
    }

    /// A refusal of a request with several documents. The pointers start with the position of the document.
    pub fn of_documents(rejection: Rejection) -> Problem {
        let errors = rejection.fields.iter().map(|field| {
            FieldError::new(format!("/{}{}", field.document, field.pointer), field.detail.clone())
        });
        let errors = errors.collect();
        Problem { errors, ..Problem::from(rejection) }
    }

    /// Whether a write failed because the object had another version than expected.
    pub fn is_version_moved(&self) -> bool {
        self.code == "version_moved"
    }

    /// The HTTP response that reports it.
    pub fn to_http(&self) -> Response<Vec<u8>> {
        let body = serde_json::to_vec(self).unwrap_or_default();
        let mut response = Response::new(body);
        *response.status_mut() =
            StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        if let Some(seconds) = self.retry_after {
            headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        if self.status == 401 {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }

    /// Returns the HTTP response in the error format of Prometheus's HTTP API.
    pub fn to_prometheus(&self) -> Response<Vec<u8>> {
        let kind = match self.status {
            400 | 413 | 415 => "bad_data",
            422 => "execution",
            _ => &self.code,
        };
        let body = serde_json::json!({"status": "error", "errorType": kind, "error": self.detail});
        let mut response = self.to_http().map(|_| body.to_string().into_bytes());
        response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
        response
    }

    /// Reads the body of [`Problem::to_prometheus`]. A mistake in PromQL loses the prefix that only Prometheus's clients expect.
    pub fn of_prometheus(status: StatusCode, body: &[u8]) -> Option<Problem> {
        let body: serde_json::Value = serde_json::from_slice(body).ok()?;
        let error = body["error"].as_str()?;
        let detail = error.strip_prefix("invalid parameter \"query\": ").unwrap_or(error);
        Some(Problem::new(status, body["errorType"].as_str()?, detail))
    }
}

impl From<Rejection> for Problem {
    fn from(rejection: Rejection) -> Problem {
        let (status, code) = match rejection.kind {
            RejectionKind::NotFound => (StatusCode::NOT_FOUND, "not_found"),
            RejectionKind::Conflict => (StatusCode::CONFLICT, "conflict"),
            RejectionKind::VersionMoved => (StatusCode::PRECONDITION_FAILED, "version_moved"),
            RejectionKind::Invalid => (StatusCode::UNPROCESSABLE_ENTITY, "invalid"),
            RejectionKind::Stale => (StatusCode::CONFLICT, "stale"),
            RejectionKind::TooMany => (StatusCode::CONFLICT, "too_many"),
            RejectionKind::Later { .. } => (StatusCode::TOO_MANY_REQUESTS, "rate_limited"),
            RejectionKind::TooLarge => (StatusCode::PAYLOAD_TOO_LARGE, "too_large"),
        };
        // The message repeats the error of a field, with the value that it quotes.
        let message =
            if rejection.fields.is_empty() { rejection.message } else { short_message(rejection.message) };
        let mut problem = Problem::new(status, code, message);
        if let RejectionKind::Later { secs } = rejection.kind {
            problem.retry_after = Some(u64::from(secs));
        }
        problem.errors = rejection.fields.into_iter().map(Into::into).collect();
        problem
    }
}

impl From<EngineError> for Problem {
    fn from(error: EngineError) -> Problem {
        match error {
            EngineError::Unavailable(why) => {
                Problem::unavailable(format!("nothing was changed, because no leader accepted it: {why}"))
            }
            EngineError::Unknown(why) => Problem::unknown(format!(
                "the change may have been applied: {why}. Check before you repeat it"
            )),
            EngineError::Refused(why) => Problem::new(StatusCode::CONFLICT, "refused", why),
        }
    }
}

impl From<SubmitError> for Problem {
    fn from(error: SubmitError) -> Problem {
        match error {
            SubmitError::Rejected(rejection) => rejection.into(),
            SubmitError::Engine(error) => error.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn each_refusal_has_its_status_and_code() {
        let rejected = |kind| Problem::from(SubmitError::Rejected(Rejection::new(kind, "why")));
        for (problem, status, code) in [
            (rejected(RejectionKind::NotFound), 404, "not_found"),
            (rejected(RejectionKind::Conflict), 409, "conflict"),
            (rejected(RejectionKind::VersionMoved), 412, "version_moved"),
            (rejected(RejectionKind::Invalid), 422, "invalid"),
            (rejected(RejectionKind::Stale), 409, "stale"),
            (rejected(RejectionKind::TooMany), 409, "too_many"),
            (rejected(RejectionKind::Later { secs: 60 }), 429, "rate_limited"),
            (rejected(RejectionKind::TooLarge), 413, "too_large"),
            (EngineError::Unavailable("x".into()).into(), 503, "unavailable"),
            (EngineError::Unknown("x".into()).into(), 503, "unknown"),
            (EngineError::Refused("x".into()).into(), 409, "refused"),
        ] {
            assert_eq!((problem.status, problem.code.as_str()), (status, code));
            let retry = problem.to_http().headers().get("retry-after").is_some();
            assert_eq!(retry, [429, 503].contains(&status), "{code}");
        }
    }

    #[test]
    fn an_unknown_outcome_says_that_it_may_have_happened() {
        let problem = Problem::from(EngineError::Unknown("the leader changed".into()));
        assert!(problem.detail.contains("may have been applied"), "{}", problem.detail);
    }

    #[test]
    fn a_problem_reads_back_as_it_is_sent() {
        let problem = Problem::field("/a/0", "wrong");
        let sent = serde_json::to_string(&problem).unwrap();
        assert_eq!(serde_json::from_str::<Problem>(&sent).unwrap(), problem);
        assert!(sent.contains("\"type\":\"urn:rscaler:problem:invalid\""), "{sent}");
        assert_eq!(problem.detail, "/a/0: wrong");
    }
}
