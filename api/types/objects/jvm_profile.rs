use rscaler_model::{Kind, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;
use crate::{Credential, Document, FieldError, Fields, Text};

/// How to connect to a JVM on a host.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct JvmProfile {
    /// The port of the JMX agent, or of Jolokia, on the host. Give the port or the `url`, except for `hsperfdata`.
    #[schema(example = 9010)]
    pub port: Option<u16>,
    /// The full address, if the port is not enough: `service:jmx:rmi:///jndi/rmi://{host}:9010/jmxrmi`, or
    /// `http://{host}:8778/jolokia/`. `{host}` stands for the host's `hostname`.
    pub url: Option<String>,
    /// The user to log in as, if the JVM asks for one.
    pub user: Option<String>,
    /// The password of that user.
    pub password: Option<Credential>,
    /// Use TLS: the connection is encrypted, and the JVM must show a certificate that is trusted.
    #[serde(default)]
    pub tls: bool,
    /// With TLS: the certificates to trust, as PEM, PKCS #12 or a Java key store (JKS). Empty: the trusted certificates of
    /// Java or the system.
    pub trust_store: Option<Text>,
    /// The password of the trust store, if it is PKCS #12 or JKS.
    pub trust_store_password: Option<Credential>,
    /// The name in the JVM's certificate, if it differs from the host's `hostname`. `{host}` stands for the `hostname`, as in
    /// `{host}.example.org`.
    #[schema(example = "jmx.example.org")]
    pub tls_server_name: Option<String>,
    /// How to connect: `rmi` is what JMX does by default, `rmi-over-ssh` needs no open port but that of SSH, `jolokia` needs a Jolokia agent
    /// in the JVM, and `jolokia-over-ssh` reaches that agent through SSH. `hsperfdata` reads a JVM that has no port, through SSH.
    #[serde(default)]
    pub transport: JvmTransport,
    /// For `hsperfdata`: which JVM of the host to read. Give its systemd unit, its main class, the name of its JAR, or one of its
    /// arguments. `*` stands for any text, as in `shop-*.jar`.
    #[schema(example = "tomcat10.service")]
    pub process: Option<String>,
}

impl Document for JvmProfile {
    const KIND: Kind = Kind::JvmProfile;
    type Content = rscaler_model::JvmProfile;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::Credentials(Box::new(move |seal| {
            Ok(Spec::JvmProfile(Box::new(rscaler_model::JvmProfile {
                port: self.port,
                url: self.url,
                user: self.user,
                password: seal("password", self.password)?,
                tls: self.tls,
                trust_store: self.trust_store.map(Into::into),
                trust_store_password: seal("trust_store_password", self.trust_store_password)?,
                tls_server_name: self.tls_server_name,
                transport: self.transport.into(),
                process: self.process,
            })))
        })))
    }

    fn show(profile: &rscaler_model::JvmProfile) -> Self {
        let rscaler_model::JvmProfile {
            port,
            url,
            user,
            password,
            tls,
            trust_store,
            trust_store_password,
            tls_server_name,
            transport,
            process,
        } = profile.clone();
        JvmProfile {
            port,
            url,
            user,
            password: password.as_ref().map(Into::into),
            tls,
            trust_store: trust_store.as_ref().map(Into::into),
            trust_store_password: trust_store_password.as_ref().map(Into::into),
            tls_server_name,
            transport: transport.into(),
            process,
        }
    }
}

/// The protocol that is used to talk to a JVM:
///
/// - `rmi`: JMX over RMI. The peer that reads the JVM needs a Java runtime.
/// - `rmi-over-ssh`: the same, through the SSH connection of the host. Only the SSH port must be open, and a wrong
///   `java.rmi.server.hostname` in the JVM does not matter.
/// - `jolokia`: JSON over HTTP to a Jolokia agent in the JVM. No peer needs Java.
/// - `jolokia-over-ssh`: the same, through the SSH connection of the host. The agent may listen only on localhost.
/// - `hsperfdata`: the file that `jstat` reads, through the SSH connection of the host. The JVM needs no port and no restart, and no
///   peer needs Java. It yields memory, garbage collection, threads and classes, but no MBeans.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum JvmTransport {
    /// JMX over RMI. The peer that reads the JVM needs a Java runtime.
    #[default]
    Rmi,
    /// JMX over RMI, through the SSH connection of the host.
    RmiOverSsh,
    /// JSON over HTTP to a Jolokia agent in the JVM. No peer needs Java.
    Jolokia,
    /// Jolokia, through the SSH connection of the host.
    JolokiaOverSsh,
    /// The file that `jstat` reads, through the SSH connection of the host. It has no MBeans.
    Hsperfdata,
}

same_variants! {
    JvmTransport { Rmi, RmiOverSsh, Jolokia, JolokiaOverSsh, Hsperfdata }
}
