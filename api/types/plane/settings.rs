use rscaler_model::PlaneSettings;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Size, Span};

/// Settings that apply to the whole control plane.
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
    /// How much disk space the samples may take on each peer, such as `10GB`; at least 64KiB. Above it, the oldest are deleted before
    /// their time. Absent: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_bytes: Option<Size>,
    /// How long the audit trail is kept: 1d to 10 years. If it outgrows its space before, the oldest events of the user or token with
    /// the most are deleted.
    #[schema(default = "365d")]
    pub keep_audit: Span,
    /// Actions of type email or webhook that send the messages of triggers and schedules that name none, and those about failed scaling.
    #[schema(value_type = Vec<String>)]
    pub notify: Vec<rscaler_model::Name>,
    /// The address at which people reach the web page, such as `https://rscaler.example.com`. Messages link to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_url: Option<String>,
    /// Increases with each change. Also used as the ETag. Ignored in requests.
    #[schema(read_only)]
    pub version: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Settings::of(&PlaneSettings::default(), 0)
    }
}

impl Settings {
    /// Stored settings as the API shows them.
    pub fn new(settings: &rscaler_model::Settings, keep_bytes: Option<u64>, version: u64) -> Self {
        Settings { keep_bytes: keep_bytes.map(Size), ..Settings::of(&settings.clone().into(), version) }
    }

    #[doc(hidden)]
    pub fn of(all: &PlaneSettings, version: u64) -> Self {
        let settings = &all.basic;
        Settings {
            keep_raw: settings.keep_raw.into(),
            keep_five_minutes: settings.keep_five_minutes.into(),
            keep_hours: settings.keep_hours.into(),
            keep_bytes: all.keep_bytes.map(Size),
            keep_audit: settings.keep_audit.into(),
            notify: settings.notify.clone(),
            public_url: settings.public_url.clone(),
            version,
        }
    }
}

impl From<Settings> for PlaneSettings {
    fn from(settings: Settings) -> Self {
        let mut all = PlaneSettings::default();
        all.keep_bytes = settings.keep_bytes.map(|size| size.0);
        all.basic = settings.into();
        all
    }
}

impl From<Settings> for rscaler_model::Settings {
    fn from(settings: Settings) -> Self {
        rscaler_model::Settings {
            keep_raw: settings.keep_raw.into(),
            keep_five_minutes: settings.keep_five_minutes.into(),
            keep_hours: settings.keep_hours.into(),
            keep_audit: settings.keep_audit.into(),
            notify: settings.notify,
            public_url: settings.public_url,
        }
    }
}
