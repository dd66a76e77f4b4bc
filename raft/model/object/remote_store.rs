use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, MetricFilter, ObjectContent};
use crate::level::REMOTE_STORES;
use crate::{KIB, Name, References, ValidationErrors, Value, stored};

/// An external store of series, to which peers forward samples by remote write. These samples do not pass through the Raft log.
#[stored(fields = 8)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct RemoteStore {
    /// The URL of the store's remote write endpoint.
    pub url: String,
    /// The counters whose series it gets.
    pub counters: Vec<Name>,
    /// The forwarded metrics that the peers also store themselves, in addition to those that query counters read.
    pub keep: MetricFilter,
    /// Its tenant, for stores that have several.
    pub tenant: Option<String>,
    /// The user for basic authentication.
    pub username: Option<String>,
    /// The secret with that user's password.
    pub password: Option<Value>,
    /// The secret with a bearer token.
    pub token: Option<Value>,
    /// The certificates to trust instead of the system's, in PEM.
    pub ca: Option<Value>,
}

impl RemoteStore {
    /// Limit (Remote stores): The number of remote stores.
    ///
    /// Each needs a queue in the memory of every peer.
    pub const COUNT_MAX: usize = 4;
}

impl ObjectContent for RemoteStore {
    fn info() -> KindInfo {
        KindInfo {
            names: &["remote-store", "remote-stores"],
            level: REMOTE_STORES,
            bytes_max: 256 * KIB,
            refers: true,
        }
    }

    fn refer(&self, references: &mut References) {
        references.add_all("/counters", Kind::Counter, &self.counters);
        for (pointer, value) in [("/password", &self.password), ("/token", &self.token), ("/ca", &self.ca)] {
            value.iter().for_each(|value| references.value(pointer, value));
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        errors.http_url(&self.url, "http://metrics:8428/api/v1/write");
        errors.http_login(self.username.as_deref(), self.password.as_ref(), self.token.as_ref());
        errors.require(self.counters.len() <= 1000, "/counters", "at most 1000");
        errors.require(
            self.tenant.as_deref().is_none_or(is_tenant),
            "/tenant",
            "1 to 150 characters of ASCII, without spaces",
        );
        self.keep.check(errors);
    }
}

fn is_tenant(text: &str) -> bool {
    (1..=150).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_graphic())
}
