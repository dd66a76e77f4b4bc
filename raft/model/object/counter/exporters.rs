//! Counters whose series have labels.

use serde::{Deserialize, Serialize};

use super::filter::MetricFilter;
use super::options::{LinuxOptions, ScrapeOptions};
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
    pub fn options(&self) -> &LinuxOptions {
        &self.filter.linux
    }

    /// Returns the counter with its options replaced by `options`.
    #[must_use]
    pub fn with_options(mut self, options: LinuxOptions) -> LinuxCounter {
        *self.filter.linux = options;
        self
    }

    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        errors.require(self.collect.len() <= 64, "/collect", "at most 64 groups; `all` names them all");
        self.options().check(errors);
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
    /// The URL to read. [`ScrapeCounter::HOST`] in it is replaced by the hostname of each node.
    pub url: String,
    /// From where the connection is made.
    pub via: Via,
    /// Whether the counter only probes the URL: it records the status, the response time and the certificate, and reads no metrics from
    /// the body.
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
    /// A peer connects to the URL directly.
    Peer,
    /// The connection is made from the node, through its SSH connection.
    Ssh,
}

impl ScrapeCounter {
    /// This placeholder in the URL is replaced by a node's hostname.
    pub const HOST: &str = "{host}";

    /// The `instance` that a probe gets if its URL has a query. Labels are public, and a query may be a credential.
    pub fn instance_without_query(url: &str, is_probe: bool) -> Option<&str> {
        url.split_once('?').filter(|_| is_probe).map(|(instance, _)| instance)
    }

    pub fn options(&self) -> &ScrapeOptions {
        &self.filter.scrape
    }

    /// Returns the counter with its options replaced by `options`.
    #[must_use]
    pub fn with_options(mut self, options: ScrapeOptions) -> ScrapeCounter {
        *self.filter.scrape = options;
        self
    }

    /// Returns whether the request differs for each node, because it goes through SSH or the URL contains the node's hostname.
    pub fn depends_on_node(&self) -> bool {
        self.via == Via::Ssh || self.url.contains(ScrapeCounter::HOST)
    }

    pub(super) fn refer(&self, references: &mut References) {
        for (pointer, value) in [("/password", &self.password), ("/token", &self.token), ("/ca", &self.ca)] {
            value.iter().for_each(|value| references.value(pointer, value));
        }
        for (name, value) in &self.options().headers {
            references.value(format!("/headers/{name}"), value);
        }
    }

    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        let options = self.options();
        let is_url = match self.url.strip_prefix("tcp://") {
            Some(address) if options.is_tcp => self.check_tcp(address, errors),
            _ => errors.http_url(&self.url, "http://{host}:9100/metrics"),
        };
        if is_url && self.url.replace(ScrapeCounter::HOST, "").contains(['{', '}']) {
            errors.fail("/url", "only `{host}` is replaced: write other braces as `%7B` and `%7D`");
        }
        errors.http_login(self.username.as_deref(), self.password.as_ref(), self.token.as_ref());
        errors.require(self.ca.is_none() || !self.insecure, "/insecure", "give this or `ca`");
        options.check(errors, self.probe);
        let names_node = options.instance.as_ref().is_some_and(|instance| instance.contains('{'));
        let why = "this is read for a whole cluster, so there is no `{host}` and no `{node}`";
        errors.require(self.depends_on_node() || !names_node, "/instance", why);
        self.filter.check(errors);
        self.filter.relabelling().check_spares(errors, &["node", "cluster"]);
    }

    /// Validates a counter that probes a TCP port, and returns whether `address` is valid.
    fn check_tcp(&self, address: &str, errors: &mut ValidationErrors) -> bool {
        let (host, port) = address.rsplit_once(':').unwrap_or_default();
        let is_host =
            (1..=255).contains(&host.len()) && !host.contains(|c: char| c <= ' ' || "/@?#".contains(c));
        let is_address = is_host && port.parse::<std::num::NonZeroU16>().is_ok();
        errors.require(is_address, "/url", "an address such as `tcp://{host}:5432`");
        errors.require(self.probe, "/probe", "a TCP port can only be probed: write `probe: true`");
        let of_http = [
            ("/username", self.username.is_some()),
            ("/token", self.token.is_some()),
            ("/ca", self.ca.is_some()),
            ("/insecure", self.insecure),
            ("/headers", !self.options().headers.is_empty()),
            ("/expect_status", !self.options().expect_status.is_empty()),
        ];
        for (pointer, is_given) in of_http {
            errors.require(!is_given, pointer, "this goes with HTTP, not with `tcp://`");
        }
        is_address
    }
}
