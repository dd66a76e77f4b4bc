//! The address of a JVM.

use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;

use rscaler_ssh::mask::Secrets;
use rscaler_ssh::{Endpoint, Secret};

/// How to reach a JVM of a node. Callers compare addresses by pointer, so a changed address must be a new `Arc`.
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
        let way = self.route.ssh().map(|host| host.endpoint.secrets()).unwrap_or_default();
        let sudo = self.route.ssh().and_then(|host| host.sudo_password.as_ref());
        let own = self.credentials.iter().map(|(_, password)| password);
        let mut secrets: Secrets = own.chain(way).chain(sudo).collect();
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
    RmiOverSsh(Arc<SshHost>, Agent),
    /// A Jolokia agent at this URL.
    Jolokia(String),
    /// A Jolokia agent at this URL, reached over the host's SSH connection.
    JolokiaOverSsh(Arc<SshHost>, String),
    /// The hsperfdata file of the node's process that matches this text.
    Hsperfdata(Arc<SshHost>, String),
}

/// A node whose SSH connection leads to a JVM.
#[derive(Debug)]
pub struct SshHost {
    /// The name of the node.
    pub node: String,
    /// How to log in to it.
    pub endpoint: Arc<Endpoint>,
    /// The sudo password with which the login user becomes root.
    pub sudo_password: Option<Secret>,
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
        matches!(self, Route::Rmi(_) | Route::RmiOverSsh(..))
    }

    /// Whether the JVM's MBeans can be read and invoked.
    pub fn has_jmx(&self) -> bool {
        !matches!(self, Route::Hsperfdata(..))
    }

    pub(super) fn ssh(&self) -> Option<&Arc<SshHost>> {
        match self {
            Route::RmiOverSsh(host, _) | Route::JolokiaOverSsh(host, _) | Route::Hsperfdata(host, _) => {
                Some(host)
            }
            Route::Rmi(_) | Route::Jolokia(_) => None,
        }
    }
}
