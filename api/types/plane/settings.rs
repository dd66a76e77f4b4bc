use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Escalation, Labels, Size, Span};

/// Settings that apply to the whole control plane.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// How long each single sample is kept: 1h to 10 years.
    #[schema(default = "15d")]
    pub keep_raw: Span,
    /// How long one value per 5 minutes is kept. At least as long as single samples.
    #[schema(default = "90d")]
    pub keep_five_minutes: Span,
    /// How long one value per hour is kept. At least as long as one value per 5 minutes.
    #[schema(default = "730d")]
    pub keep_hours: Span,
    /// The counters whose samples get no rollups, and so end with `keep_raw`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub raw_only: Vec<rscaler_model::Name>,
    /// How much disk space the samples may take on each peer, such as `10GB`; at least 64KiB. Above it, the oldest are deleted before
    /// their time. Until you set it, it is a quarter of the free space, and rises with the disks. Absent: no limit.
    pub keep_bytes: Option<Size>,
    /// The maximum number of series, live and ended: 1000 to 16000000. Above 1572864, the memory limits for series grow in proportion.
    /// Absent: 1572864.
    pub series_max: Option<u32>,
    /// The maximum of live series of one counter, or of one client that pushes, on one host: 10 to 1000000. Absent: 100000.
    pub series_per_node: Option<u32>,
    /// How long the audit trail is kept: 1d to 10 years. If it runs out of space earlier, the oldest events of the user or token with
    /// the most are deleted.
    #[schema(default = "365d")]
    pub keep_audit: Span,
    /// The default receivers (email or webhook actions): for triggers and schedules that name none, and for alerts about the control
    /// plane.
    #[schema(value_type = Vec<String>)]
    pub notify: Vec<rscaler_model::Name>,
    /// The time between reminders of unacknowledged incidents, for triggers without a `repeat` of their own: 1m to 30d.
    pub repeat: Option<Span>,
    /// The escalation for triggers that have no `escalate` of their own.
    pub escalate: Option<Escalation>,
    /// Receivers that get only the alerts with certain labels, such as `{page: "severity=critical"}`. Others get all.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(value_type = BTreeMap<String, String>)]
    pub routes: BTreeMap<rscaler_model::Name, Labels>,
    /// A webhook that is called every minute while a majority of the peers works, for an outside service that notices when this stops.
    #[schema(value_type = Option<String>)]
    pub heartbeat: Option<rscaler_model::Name>,
    /// Labels that templates get as `$externalLabels`, and Alertmanagers with each alert.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub external_labels: BTreeMap<String, String>,
    /// The address at which people reach the web page, such as `https://rscaler.example.com`. Messages link to it.
    pub public_url: Option<String>,
    /// How long a peer that does not answer keeps its running tasks, before other peers take them over: 10s to 10m. Absent: 40s.
    pub stall_grace: Option<Span>,
    /// Increases with each change. Also used as the ETag. Ignored in requests.
    #[schema(read_only)]
    pub version: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Settings::of(&rscaler_model::Settings::default(), 0)
    }
}

impl Settings {
    /// Stored settings as the API shows them.
    pub fn of(settings: &rscaler_model::Settings, version: u64) -> Self {
        Settings {
            keep_raw: settings.keep_raw.into(),
            keep_five_minutes: settings.keep_five_minutes.into(),
            keep_hours: settings.keep_hours.into(),
            keep_bytes: settings.keep_bytes.map(Size),
            keep_audit: settings.keep_audit.into(),
            notify: settings.notify.clone(),
            repeat: settings.repeat.map(Span::from),
            escalate: settings
                .escalate
                .as_ref()
                .map(|escalation| Escalation { after: escalation.after.into(), to: escalation.to.clone() }),
            public_url: settings.public_url.clone(),
            stall_grace: settings.stall_grace.map(Span::from),
            routes: settings
                .routes
                .iter()
                .map(|(name, route)| (name.clone(), Labels(route.clone())))
                .collect(),
            heartbeat: settings.heartbeat.clone(),
            external_labels: settings.external_labels.clone(),
            raw_only: settings.raw_only.clone(),
            series_max: settings.series_max,
            series_per_node: settings.series_per_node,
            version,
        }
    }
}

impl From<Settings> for rscaler_model::Settings {
    fn from(settings: Settings) -> Self {
        rscaler_model::Settings {
            keep_raw: settings.keep_raw.into(),
            keep_five_minutes: settings.keep_five_minutes.into(),
            keep_hours: settings.keep_hours.into(),
            keep_bytes: settings.keep_bytes.map(|size| size.0),
            is_keep_bytes_chosen: false,
            keep_audit: settings.keep_audit.into(),
            notify: settings.notify,
            repeat: settings.repeat.map(Into::into),
            escalate: settings.escalate.map(|escalation| rscaler_model::Escalation {
                after: escalation.after.into(),
                to: escalation.to,
            }),
            public_url: settings.public_url,
            stall_grace: settings.stall_grace.map(Into::into),
            routes: settings.routes.into_iter().map(|(name, route)| (name, route.0)).collect(),
            heartbeat: settings.heartbeat,
            external_labels: settings.external_labels,
            raw_only: settings.raw_only,
            series_max: settings.series_max,
            series_per_node: settings.series_per_node,
        }
    }
}
