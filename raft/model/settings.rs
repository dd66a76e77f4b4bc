use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::level::{ALERTS, INCIDENTS, LIVE_SERIES, ROLLUPS, STALL_SETTING, TAGS};
use super::{DAY, Escalation, LabelSelector, Name, Notify, ValidationErrors, stored};

/// The settings of the whole control plane.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Settings {
    /// How long raw samples are kept: 1 hour to 10 years; 15 days by default.
    pub keep_raw: Duration,
    /// How long 5-minute rollups are kept; 90 days by default, never shorter than raw samples.
    pub keep_five_minutes: Duration,
    /// How long hourly rollups are kept; 2 years by default, never shorter than 5-minute rollups.
    pub keep_hours: Duration,
    /// How long the events of the audit trail are kept: 1 day to 10 years; a year by default.
    pub keep_audit: Duration,
    /// The actions that send messages, unless a trigger or a schedule names its own.
    pub notify: Vec<Name>,
    /// The address of the web page, for links in messages.
    pub public_url: Option<String>,
    /// How many bytes the samples may take on each peer. `None` is no limit.
    #[since(TAGS, tag = "PlaneSettings.keep_bytes")]
    pub keep_bytes: Option<u64>,
    /// How long a peer that does not answer keeps its running tasks. `None` is 40 s.
    #[since(STALL_SETTING, tag = "PlaneSettings.stall_grace")]
    pub stall_grace: Option<Duration>,
    /// The counters whose samples get no rollups.
    #[since(ROLLUPS, tag = "PlaneSettings.raw_only")]
    pub raw_only: Vec<Name>,
    /// The maximum number of series. With `None`, it is [`rscaler_series::SERIES_MAX`].
    #[since(LIVE_SERIES, tag = "PlaneSettings.series_max")]
    pub series_max: Option<u32>,
    /// The maximum number of live series of one counter or client on a node. With `None`, it is [`rscaler_series::SERIES_PER_NODE`].
    #[since(LIVE_SERIES, tag = "PlaneSettings.series_per_node")]
    pub series_per_node: Option<u32>,
    /// Receivers that get only the alerts with certain labels.
    #[since(ALERTS, tag = "PlaneSettings.routes")]
    pub routes: BTreeMap<Name, LabelSelector>,
    /// Labels that templates can use, and that Alertmanagers get with each alert.
    #[since(ALERTS, tag = "PlaneSettings.external_labels")]
    pub external_labels: BTreeMap<String, String>,
    /// The webhook that is called every minute while a majority of the peers works.
    #[since(ALERTS, tag = "PlaneSettings.heartbeat")]
    pub heartbeat: Option<Name>,
    /// The default `repeat` for triggers that do not set their own.
    #[since(INCIDENTS)]
    pub repeat: Option<Duration>,
    /// The default `escalate` for triggers that do not set their own.
    #[since(INCIDENTS)]
    pub escalate: Option<Escalation>,
    /// Whether a person has set `keep_bytes`. Otherwise the leader raises it with the disks.
    #[since(crate::level::HELD_KEYS)]
    pub is_keep_bytes_chosen: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            keep_raw: DAY * 15,
            keep_five_minutes: DAY * 90,
            keep_hours: DAY * 730,
            keep_audit: DAY * 365,
            notify: Vec::new(),
            public_url: None,
            keep_bytes: None,
            stall_grace: None,
            raw_only: Vec::new(),
            series_max: None,
            series_per_node: None,
            routes: BTreeMap::new(),
            external_labels: BTreeMap::new(),
            heartbeat: None,
            repeat: None,
            escalate: None,
            is_keep_bytes_chosen: false,
        }
    }
}

impl Settings {
    /// Validates the default settings for reminders.
    pub fn check_reminders(&self, errors: &mut ValidationErrors) {
        Notify { repeat: self.repeat, escalate: self.escalate.clone(), ..Notify::default() }.check(errors);
    }
}
