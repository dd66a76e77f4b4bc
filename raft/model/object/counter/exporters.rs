//! Counters whose series have labels.

use serde::{Deserialize, Serialize};

use super::filter::MetricFilter;
use crate::{References, ValidationErrors, Value, stored};

/// Reads `/proc`, `/sys` and the file systems of a node.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct LinuxCounter {
    /// Groups of metrics beyond the usual ones. Peers ignore those that they do not know.
    pub collect: Vec<String>,
    /// Which of the metrics are stored.
    pub filter: MetricFilter,
}

impl LinuxCounter {
    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        errors.require(self.collect.len() <= 64, "/collect", "at most 64 groups; `all` names them all");
        self.filter.check(errors);
    }
}

/// Takes what agents send by Prometheus's remote write.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct RemoteWriteCounter {
    /// Which of the metrics are stored.
    pub filter: MetricFilter,
}

/// Reads a URL.
#[stored(fields = 9)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ScrapeCounter {
    /// [`ScrapeCounter::HOST`] in it stands for the hostname of each node.
    pub url: String,
    /// From where the connection is made.
    pub via: Via,
    /// Whether only the status, the time and the certificate count, and not the body.
    pub probe: bool,
    /// Which of the metrics are stored.
    pub filter: MetricFilter,
    /// The user for basic authentication.
    pub username: Option<String>,
    /// The secret with that user's password.
    pub password: Option<Value>,
    /// The secret with a bearer token.
    pub token: Option<Value>,
    /// The certificates to trust instead of the system's, in PEM.
    pub ca: Option<Value>,
    /// Whether any certificate is accepted.
    pub insecure: bool,
}

/// From where a URL is read.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Via {
    /// From a peer.
    Peer,
    /// From the node, through its SSH connection.
    Ssh,
}

impl ScrapeCounter {
    /// What stands for a node's hostname in the URL.
    pub const HOST: &str = "{host}";

    /// Whether each node gives another answer.
    pub fn depends_on_node(&self) -> bool {
        self.via == Via::Ssh || self.url.contains(ScrapeCounter::HOST)
    }

    pub(super) fn refer(&self, references: &mut References) {
        for (pointer, value) in [("/password", &self.password), ("/token", &self.token), ("/ca", &self.ca)] {
            value.iter().for_each(|value| references.value(pointer, value));
        }
    }

    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        if errors.http_url(&self.url, "http://{host}:9100/metrics")
            && self.url.replace(ScrapeCounter::HOST, "").contains(['{', '}'])
        {
            errors.fail("/url", "only `{host}` is replaced: write other braces as `%7B` and `%7D`");
        }
        errors.http_login(self.username.as_deref(), self.password.as_ref(), self.token.as_ref());
        errors.require(self.ca.is_none() || !self.insecure, "/insecure", "give this or `ca`");
        self.filter.check(errors);
    }
}
