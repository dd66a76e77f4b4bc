use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{RunState, Time};

/// An event that can explain a change in a graph. Dashboards draw it above their graphs.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Mark {
    /// The number of its event.
    pub id: u64,
    /// When it happened.
    pub at: Time,
    /// What happened.
    #[serde(rename = "type")]
    pub kind: MarkType,
    /// The trigger that fired, the job that was released, or the cluster that was scaled.
    #[schema(value_type = String)]
    pub name: Name,
    /// A sentence that describes it.
    pub message: String,
    /// The same in the words of an event's `text`.
    pub text: String,
    /// The run of a release.
    pub run: Option<u64>,
    /// The present state of that run.
    pub state: Option<RunState>,
    /// The incident of a firing, if it has exactly one. It may have expired.
    pub incident: Option<u64>,
}

impl Mark {
    /// A mark with the time and the message of this event.
    pub fn of(event: &rscaler_model::Event, kind: MarkType, name: &Name) -> Mark {
        Mark {
            id: event.id.0,
            at: event.at.into(),
            kind,
            name: name.clone(),
            message: event.message.clone(),
            text: super::fact::describe(event, &rscaler_model::facts::of(event)).1,
            run: None,
            state: None,
            incident: None,
        }
    }
}

/// The type of a mark.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MarkType {
    /// A trigger fired.
    Firing,
    /// A job with `release: true` began.
    Release,
    /// A cluster should have another number of hosts, or the renewal of its machines began or ended.
    Scaling,
}
