//! What the errors of the SDK mean.

use std::error::Error;

use aws_sdk_ec2::error::{ProvideErrorMetadata, SdkError};
use rscaler_util::errors::root_cause;

use rscaler_cloud::ProviderError;

/// The code for an instance that EC2 does not know. New instances may be unknown for some time.
pub(super) const NOT_FOUND: &str = "InvalidInstanceID.NotFound";

/// The error codes of temporary refusals. Errors of the service itself are recognized by their HTTP status instead.
const BUSY: [&str; 9] = [
    "RequestLimitExceeded",
    "Throttling",
    "ThrottlingException",
    "TooManyRequestsException",
    "EC2ThrottledException",
    "ConcurrentTagAccess",
    "IncorrectInstanceState",
    "PriorRequestNotComplete",
    NOT_FOUND,
];

const FORBIDDEN: [&str; 3] = ["UnauthorizedOperation", "AccessDenied", "AccessDeniedException"];

/// Whether the error code says that the refusal is temporary.
pub(super) fn is_busy(error: &impl ProvideErrorMetadata) -> bool {
    error.code().is_some_and(|code| BUSY.contains(&code))
}

/// Whether the credentials lack a permission.
pub(super) fn is_forbidden(error: &impl ProvideErrorMetadata) -> bool {
    error.code().is_some_and(|code| FORBIDDEN.contains(&code))
}

/// Converts an error. `request` completes "EC2 refused to ...".
pub(super) fn failure<E>(request: &str, error: SdkError<E>) -> ProviderError
where
    E: ProvideErrorMetadata + Error + 'static,
{
    match &error {
        // A client error without a code of AWS comes from some other web server, or from a proxy on the way.
        SdkError::ServiceError(refusal)
            if error.code().is_none() && refusal.raw().status().is_client_error() =>
        {
            ProviderError::Refused(format!(
                "what answered when EC2 was asked to {request} is not EC2 (HTTP status {}): check `endpoint_url`",
                refusal.raw().status().as_u16()
            ))
        }
        SdkError::ServiceError(refusal) => {
            let message = format!("EC2 refused to {request}: {}", reason(&error));
            let is_fault = refusal.raw().status().as_u16() >= 500;
            if is_fault || is_busy(&error) {
                ProviderError::Busy(message)
            } else {
                ProviderError::Refused(message)
            }
        }
        SdkError::ConstructionFailure(_) => {
            ProviderError::Refused(format!("can't ask EC2 to {request}: {}", root_cause(&error)))
        }
        SdkError::TimeoutError(_) => {
            ProviderError::Unknown(format!("EC2 did not answer in time when it was asked to {request}"))
        }
        _ => ProviderError::Unknown(format!(
            "EC2 did not answer when it was asked to {request}: {}",
            root_cause(&error)
        )),
    }
}

/// The text and the code of a refusal, without the encrypted part that EC2 appends.
pub(super) fn reason(refusal: &impl ProvideErrorMetadata) -> String {
    let text = refusal.message().unwrap_or("no reason given");
    let text = text.split("Encoded authorization failure message").next().unwrap_or(text).trim_end();
    match refusal.code() {
        Some(code) => format!("{text} ({code})"),
        None => text.to_string(),
    }
}
