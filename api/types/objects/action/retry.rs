use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Span;
use crate::documents::fields::same_fields;
use crate::documents::variants::same_variants;

/// When a task is tried again.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Retry {
    /// How often it is tried in total, including the first time: 1 to 100.
    #[schema(default = 1)]
    pub attempts: u32,
    /// The pause before the second attempt. It doubles with each attempt, up to 1h.
    #[schema(default = "5s")]
    pub backoff: Span,
    /// After which results it is tried again.
    pub on: Vec<RetryOn>,
}

impl Default for Retry {
    fn default() -> Self {
        Retry { attempts: 1, backoff: Span::secs(5), on: vec![RetryOn::Failed, RetryOn::TimedOut] }
    }
}

/// A result after which a task can be tried again: the attempt failed (`failed`), it took too long (`timed-out`), or
/// the peer that ran it crashed or was cut off (`lost`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RetryOn {
    /// The attempt ended in the state `failed`.
    Failed,
    /// The attempt took too long.
    TimedOut,
    /// The peer that ran it crashed or was cut off. The same as `on_executor_loss: retry`.
    Lost,
}

same_variants! {
    RetryOn { Failed, TimedOut, Lost }
}

same_fields! {
    Retry { attempts, backoff: Span, on: Vec<RetryOn> }
}
