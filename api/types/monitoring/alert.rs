//! Alerts: the problems that triggers see now, and the hosts that have them.

use std::collections::BTreeMap;

use rscaler_model::{Name, Phase};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Hold, Standing, Time};

/// A trigger's condition that holds for one series.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Alert {
    /// Its trigger. The names of the built-in ones begin with `rscaler.`.
    #[schema(value_type = String)]
    pub trigger: Name,
    /// `pending`, `firing`, or `recovering` while `keep_firing_for` or `recover` keeps it.
    pub state: Standing,
    /// The host that it is about.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// The cluster that it is about.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// One line for people: the annotation `summary`, or else the value and the labels.
    pub summary: String,
    /// Those of its series and its trigger, and `alertname`.
    pub labels: BTreeMap<String, String>,
    /// The annotations of its trigger, filled in.
    pub annotations: BTreeMap<String, String>,
    /// Its present value. Absent if data is missing, or if it is no finite number.
    pub value: Option<f64>,
    /// Since when its condition holds.
    pub since: Time,
    /// When it began to fire.
    pub fired: Option<Time>,
    /// The mute or drain that holds back its notifications.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold: Option<Hold>,
    /// The alert still fires only because there has been no reading since this time to resolve it.
    #[serde(default)]
    pub unmeasured_since: Option<Time>,
    /// The number of its incident, if it fires.
    #[serde(default)]
    pub incident: Option<u64>,
    /// Who has acknowledged that incident.
    #[serde(default)]
    pub acknowledged_by: Option<String>,
}

impl Alert {
    /// An alert of `trigger` as the API shows it.
    pub fn new(trigger: &Name, phase: Phase, alert: &rscaler_model::Alert, hold: Option<Hold>) -> Alert {
        let (since, fired) = match phase {
            Phase::Firing { held_since, since } | Phase::Recovering { held_since, since, .. } => {
                (held_since, Some(since))
            }
            pending => (pending.since().unwrap_or_default(), None),
        };
        Alert {
            trigger: trigger.clone(),
            state: rscaler_model::Standing::new(phase, rscaler_model::Data::Known).into(),
            node: alert.node.clone(),
            cluster: alert.cluster.clone(),
            summary: alert.summary(),
            labels: alert.labels.clone(),
            annotations: alert.annotations.clone(),
            value: alert.value().filter(|value| value.is_finite()),
            since: since.into(),
            fired: fired.map(Into::into),
            hold,
            unmeasured_since: alert.unmeasured_since.map(Into::into),
            incident: None,
            acknowledged_by: None,
        }
    }
}
