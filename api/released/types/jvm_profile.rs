//! JVM profiles as they were released.

use rscaler_raft::convert::Released;
use rscaler_raft::model;
use rscaler_types::{Credential, Text};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::document::documents;
use crate::convert::from_current;

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct JvmProfile {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<Credential>,
    #[serde(default)]
    pub tls: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trust_store: Option<Text>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trust_store_password: Option<Credential>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls_server_name: Option<String>,
    #[serde(default)]
    pub transport: JvmTransport,
}

documents!(JvmProfile);

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum JvmTransport {
    #[default]
    Rmi,
    RmiOverSsh,
    Jolokia,
}

impl From<JvmTransport> for model::JvmTransport {
    fn from(transport: JvmTransport) -> Self {
        match transport {
            JvmTransport::Rmi => Self::Rmi,
            JvmTransport::RmiOverSsh => Self::RmiOverSsh,
            JvmTransport::Jolokia => Self::Jolokia,
        }
    }
}

impl From<model::JvmTransport> for JvmTransport {
    fn from(transport: model::JvmTransport) -> Self {
        match transport {
            model::JvmTransport::Rmi => Self::Rmi,
            model::JvmTransport::RmiOverSsh => Self::RmiOverSsh,
            model::JvmTransport::Jolokia => Self::Jolokia,
        }
    }
}
