//! JVM profiles as they were released.

use rscaler_model::{
    self as current, Credential, Kind, KindInfo, ObjectContent, References, ValidationErrors, Value,
};
use serde::{Deserialize, Serialize};

use crate::convert::{Released, same_bytes};

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JvmProfile {
    pub port: Option<u16>,
    pub url: Option<String>,
    pub user: Option<String>,
    pub password: Option<Credential>,
    pub tls: bool,
    pub trust_store: Option<Value>,
    pub trust_store_password: Option<Credential>,
    pub tls_server_name: Option<String>,
    pub transport: JvmTransport,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum JvmTransport {
    Rmi,
    RmiOverSsh,
    Jolokia,
}

same_bytes!(current: JvmProfile, JvmTransport);

impl JvmTransport {
    pub fn needs(self) -> &'static [&'static str] {
        self.to_current().needs()
    }
}

impl ObjectContent for JvmProfile {
    fn info() -> KindInfo {
        Kind::JvmProfile.info()
    }

    fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        vec![
            ("password", self.password.as_ref()),
            ("trust_store_password", self.trust_store_password.as_ref()),
        ]
    }

    fn refer(&self, references: &mut References) {
        self.to_current().refer(references);
    }

    fn check(&self, errors: &mut ValidationErrors) {
        self.to_current().check(errors);
    }
}
