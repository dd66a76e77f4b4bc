use rscaler_model::{Kind, MetricFilter, Name, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Document, FieldError, Fields, Text};

/// A store such as VictoriaMetrics, Mimir or Thanos, to which the peers forward samples by remote write.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoteStore {
    /// The store's remote-write URL.
    #[schema(example = "http://metrics:8428/api/v1/write")]
    pub url: String,
    /// The counters whose series are forwarded. They must have one of the types `linux`, `jvm`, `scrape` or `remote-write`,
    /// or scripts with `parse: metrics`.
    #[schema(value_type = Vec<String>)]
    pub counters: Vec<Name>,
    /// The peers keep a local copy only of the metrics whose whole name matches one of these regular expressions, and of the
    /// metrics that triggers, scaling policies and counters read. Empty: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep: Vec<String>,
    /// The tenant in Mimir or Thanos.
    pub tenant: Option<String>,
    /// The user for basic authentication.
    pub username: Option<String>,
    /// A secret with the password of that user.
    pub password: Option<Text>,
    /// A secret with a bearer token.
    pub token: Option<Text>,
    /// The certificates to trust, in PEM. They replace the system's trusted certificates.
    pub ca: Option<Text>,
}

impl Document for RemoteStore {
    const KIND: Kind = Kind::RemoteStore;
    type Content = rscaler_model::RemoteStore;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let RemoteStore { url, counters, keep, tenant, username, password, token, ca } = self;
        let keep = MetricFilter::new(keep, Vec::new());
        if let Some((pointer, detail)) = keep.mistakes().pop() {
            return Err(vec![FieldError::new(pointer, detail)]);
        }
        if !is_url(&url) {
            return Err(vec![FieldError::new(
                "/url",
                "an address such as `http://metrics:8428/api/v1/write`",
            )]);
        }
        let [password, token, ca] = [password, token, ca].map(|text| text.map(Into::into));
        let store = rscaler_model::RemoteStore { url, counters, keep, tenant, username, password, token, ca };
        Ok(Fields::Ready(Spec::RemoteStore(store.into())))
    }

    fn show(store: &rscaler_model::RemoteStore) -> Self {
        let rscaler_model::RemoteStore { url, counters, keep, tenant, username, password, token, ca } =
            store.clone();
        let [password, token, ca] = [password, token, ca].map(|value| value.as_ref().map(Into::into));
        RemoteStore { url, counters, keep: keep.patterns().0.to_vec(), tenant, username, password, token, ca }
    }
}

/// Whether the text is a URL with a host. A port is optional, but must be valid.
pub(super) fn is_url(text: &str) -> bool {
    text.parse().is_ok_and(|uri: http::Uri| {
        uri.port_u16().is_some()
            || uri.authority().is_some_and(|authority| authority.as_str().ends_with(authority.host()))
    })
}
