use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Span;
use crate::documents::fields::same_fields;

/// Delays the next step of the run by a fixed time. It needs no host.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PauseAction {
    /// How long to wait, up to 12h. Default: no time, which only marks in the history that the run has reached this
    /// step.
    #[serde(rename = "for", default = "no_time")]
    #[schema(default = "0s")]
    pub time: Span,
}

fn no_time() -> Span {
    Span::secs(0)
}

impl super::LongTexts for PauseAction {}

same_fields! {
    PauseAction { time: Span }
}
