//! The reasons for which a trigger's repairs or messages are suspended.

use rscaler_model::holds::{HoldReport, TriggerHold};
use rscaler_model::{Name, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Time;

/// What holds back the repairs or notifications of a trigger.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Hold {
    /// The cause.
    #[serde(rename = "type")]
    pub kind: HoldType,
    /// The cause for people, such as "the host's cordon". The wording may change.
    pub text: String,
    /// With `window`: the name of the maintenance window.
    #[schema(value_type = Option<String>)]
    pub window: Option<Name>,
    /// The host whose alert is held back.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// With `drain`: the run that drains the host, until its batch ends.
    pub run: Option<u64>,
    /// When the hold ends, if that is known.
    pub until: Option<Time>,
}

/// The cause of a hold. Later releases may add causes.
///
/// - `window`: a maintenance window is open.
/// - `cordon`: the host is cordoned, or has had no time for new readings since.
/// - `drain`: a job drains the host, or the host has had no time for new readings since.
/// - `cooldown`: the trigger's `cooldown` has not passed.
/// - `other`: see `text`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs)]
pub enum HoldType {
    Window,
    Cordon,
    Drain,
    Cooldown,
    #[serde(other)]
    Other,
}

/// What holds back one of a trigger's `firings`. If that firing is `active`, only its steps are held back.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct FiringHold {
    /// The index in `firings`, counted from 0.
    pub firing: usize,
    /// The cause, with its host and its end.
    pub hold: Hold,
}

impl Hold {
    /// The cooldown of a trigger or, with `per: node`, of one host.
    pub fn cooldown(node: Option<Name>, until: Timestamp) -> Hold {
        let text = "the trigger's cooldown".to_string();
        Hold { kind: HoldType::Cooldown, text, window: None, node, run: None, until: Some(until.into()) }
    }
}

impl From<HoldReport> for Hold {
    fn from(HoldReport { hold, node, run, until }: HoldReport) -> Hold {
        let text = hold.to_string();
        let (kind, window) = match hold {
            TriggerHold::Window(name) => (HoldType::Window, Some(name)),
            TriggerHold::Cordon => (HoldType::Cordon, None),
            TriggerHold::Drain => (HoldType::Drain, None),
        };
        Hold { kind, text, window, node, run: run.map(|run| run.0), until: until.map(Into::into) }
    }
}
