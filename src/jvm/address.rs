//! The address of a JVM.

use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;

use rscaler_ssh::mask::Secrets;
use rscaler_ssh::{Endpoint, Secret};

/// How to reach a JVM of a node. Callers compare addresses by their location in memory: a changed address is a new `Arc`.
#[derive(Clone, Debug)]
pub struct Address {
    /// The route to the JVM.
    pub route: Route,
    /// The user and the password.
    pub credentials: Option<(String, Secret)>,
    /// Whether to use TLS.
    pub tls: bool,
    /// The trusted certificates as PEM. If empty, the default ones are used.
    pub trust_store: Vec<u8>,
    /// The DNS name or IP address for which the certificate must be valid.
    pub server_name: String,
}

impl Address {
    /// All credentials, including those of the SSH connection, and the password as HTTP encodes it. A server may repeat them in
    /// its error messages.
    pub(super) fn secrets(&self) -> Secrets {
        let way = match &self.route {
            Route::OverSsh { endpoint, .. } => endpoint.secrets(),
            Route::Rmi(_) | Route::Jolokia(_) => Vec::new(),
        };
        let mut secrets: Secrets = self.credentials.iter().map(|(_, password)| password).chain(way).collect();
        if let Some((user, password)) = &self.credentials {
            secrets.add(BASE64_STANDARD.encode(format!("{user}:{}", password.expose())).as_bytes());
        }
        secrets
    }
}

/// The route to a JVM.
#[derive(Clone, Debug)]
pub enum Route {
    /// A direct RMI connection.
    Rmi(Agent),
    /// RMI over the node's SSH connection. The agent's host name is resolved by the node.
    OverSsh {
        /// The node whose SSH connection carries the traffic.
        node: String,
        /// How to log in to the node.
        endpoint: Arc<Endpoint>,
        /// How to log in to the JVM, and where it listens.
        agent: Agent,
    },
    /// A Jolokia agent at this URL.
    Jolokia(String),
}

/// The RMI registry of a JMX agent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Agent {
    /// Host name or IP address.
    pub host: String,
    /// The registry's port.
    pub port: u16,
    /// The agent's name in the registry.
    pub name: String,
}

impl Route {
    /// Whether this peer needs Java to use the route.
    pub fn needs_java(&self) -> bool {
        !matches!(self, Route::Jolokia(_))
    }
}
