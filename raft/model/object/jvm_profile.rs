use serde::{Deserialize, Serialize};

use super::{KindInfo, ObjectContent};
use crate::level::{EVIDENCE, FIRST};
use crate::{Capabilities, Credential, KIB, References, ServiceUrl, ValidationErrors, Value, stored};

const URL_BYTES_MAX: usize = 1024;
const PROCESS_BYTES_MAX: usize = 255;

/// How to connect to a JVM of a node.
#[stored(fields = 9)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JvmProfile {
    /// The port of the JMX agent, or of Jolokia, on the node.
    pub port: Option<u16>,
    /// The whole URL, in place of `port`: `service:jmx:rmi:///jndi/rmi://HOST:PORT/NAME`, or `http://HOST:PORT/PATH` for
    /// Jolokia. `{host}` is replaced by each host's hostname.
    pub url: Option<String>,
    /// The user name for JMX or Jolokia.
    pub user: Option<String>,
    /// The password of `user`.
    pub password: Option<Credential>,
    /// Whether to use TLS. The JVM must then have a trusted certificate.
    pub tls: bool,
    /// The trusted certificates, as PEM, PKCS #12 or Java key store (JKS). `None` for those that Java or the operating
    /// system trusts.
    pub trust_store: Option<Value>,
    /// The password of the trust store, for PKCS #12 and JKS.
    pub trust_store_password: Option<Credential>,
    /// The DNS name that the certificate must have, if it differs from the host of the connection. `{host}` is replaced by
    /// each host's hostname.
    pub tls_server_name: Option<String>,
    /// The protocol, and whether it goes through SSH.
    pub transport: JvmTransport,
    /// For [`JvmTransport::Hsperfdata`]: the JVM's systemd unit, its main class, the name of its JAR, or one of its arguments.
    /// `*` stands for any text.
    #[since(EVIDENCE)]
    pub process: Option<String>,
}

/// The protocol for talking to a JVM.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum JvmTransport {
    /// JMX over RMI. The peer needs a Java runtime.
    Rmi,
    /// JMX over RMI, through the node's SSH connection. The peer needs a Java runtime.
    RmiOverSsh,
    /// Jolokia: JSON over HTTP.
    Jolokia,
    /// Jolokia through the node's SSH connection.
    #[since(EVIDENCE)]
    JolokiaOverSsh,
    /// Uses no JMX. The peer reads the file in which HotSpot keeps its counters, through the node's SSH connection.
    #[since(EVIDENCE)]
    Hsperfdata,
}

impl JvmTransport {
    /// The capabilities that a peer needs for this protocol.
    pub fn needs(self) -> &'static [&'static str] {
        match self {
            JvmTransport::Rmi | JvmTransport::RmiOverSsh => &[Capabilities::JMX],
            JvmTransport::Jolokia | JvmTransport::JolokiaOverSsh | JvmTransport::Hsperfdata => &[],
        }
    }

    /// Whether the node needs an SSH profile.
    pub fn uses_ssh(self) -> bool {
        !matches!(self, JvmTransport::Rmi | JvmTransport::Jolokia)
    }

    /// Whether it is Jolokia, directly or through SSH.
    pub fn is_jolokia(self) -> bool {
        matches!(self, JvmTransport::Jolokia | JvmTransport::JolokiaOverSsh)
    }

    /// Whether MBeans can be read and invoked.
    pub fn has_jmx(self) -> bool {
        self != JvmTransport::Hsperfdata
    }
}

impl JvmProfile {
    /// The credentials, in the order of [`ObjectContent::credentials`].
    pub fn credentials_mut(&mut self) -> Vec<&mut Option<Credential>> {
        vec![&mut self.password, &mut self.trust_store_password]
    }

    fn check_without_jmx(&self, errors: &mut ValidationErrors) {
        errors.require(
            self.process.as_deref().is_some_and(|process| is_short_line(process, PROCESS_BYTES_MAX)),
            "/process",
            "give the JVM's unit, main class or JAR in at most 255 bytes, such as `tomcat10.service` or `shop-*.jar`",
        );
        for (pointer, is_set) in [
            ("/port", self.port.is_some()),
            ("/url", self.url.is_some()),
            ("/user", self.user.is_some()),
            ("/password", self.password.is_some()),
            ("/tls", self.tls),
            ("/trust_store", self.trust_store.is_some()),
            ("/trust_store_password", self.trust_store_password.is_some()),
            ("/tls_server_name", self.tls_server_name.is_some()),
        ] {
            errors.require(
                !is_set,
                pointer,
                "`transport: hsperfdata` reads a file over SSH, and takes only `process`",
            );
        }
    }
}

impl ObjectContent for JvmProfile {
    fn info() -> KindInfo {
        KindInfo {
            names: &["jvm-profile", "jvm-profiles", "jvm"],
            level: FIRST,
            bytes_max: 256 * KIB,
            refers: true,
        }
    }

    fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        // Names all fields, so that a new one does not compile until somebody decides whether it belongs here.
        let JvmProfile {
            port: _,
            url: _,
            user: _,
            password,
            tls: _,
            trust_store: _,
            trust_store_password,
            tls_server_name: _,
            transport: _,
            process: _,
        } = self;
        vec![("password", password.as_ref()), ("trust_store_password", trust_store_password.as_ref())]
    }

    fn refer(&self, references: &mut References) {
        if let Some(trust_store) = &self.trust_store {
            references.value("/trust_store", trust_store);
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        if !self.transport.has_jmx() {
            return self.check_without_jmx(errors);
        }
        errors.require(self.process.is_none(), "/process", "only `transport: hsperfdata` chooses a process");
        match (&self.url, self.port) {
            (Some(_), Some(_)) => errors.fail("/url", "give `port` or `url`, not both"),
            (None, None) => errors.fail("/port", "give `port`, or `url` if a port is not enough"),
            (None, Some(port)) => errors.require(port != 0, "/port", "give a port, 1 to 65535"),
            (Some(url), None) => {
                let fits = url.len() <= URL_BYTES_MAX
                    && match self.transport.is_jolokia() {
                        true => is_http(url, self.tls),
                        false => ServiceUrl::parse(url, "host").is_some(),
                    };
                if !fits {
                    let form = match (self.transport.is_jolokia(), self.tls) {
                        (true, false) => "http://HOST:PORT/jolokia",
                        (true, true) => "https://HOST:PORT/jolokia",
                        _ => ServiceUrl::FORM,
                    };
                    errors.fail(
                        "/url",
                        format!("write it as `{form}`; `{{host}}` stands for each host's hostname"),
                    );
                }
            }
        }
        errors.require(
            self.user.is_some() == self.password.is_some(),
            if self.user.is_some() { "/password" } else { "/user" },
            "user and password go together",
        );
        let is_user = self.user.as_deref().is_none_or(|user| is_short_line(user, 255));
        errors.require(is_user, "/user", "a name of 1 to 255 bytes");
        errors.require(
            self.tls || self.trust_store.is_none(),
            "/trust_store",
            "certificates are checked only with `tls: true`",
        );
        errors.require(
            self.trust_store.is_some() || self.trust_store_password.is_none(),
            "/trust_store_password",
            "a password needs the `trust_store` that it opens",
        );
        if let Some(name) = &self.tls_server_name {
            errors.require(self.tls, "/tls_server_name", "certificates are checked only with `tls: true`");
            errors.require(
                is_dns_name(&name.replace("{host}", "host")),
                "/tls_server_name",
                "a DNS name such as `jmx.example.org`; `{host}` stands for each host's hostname",
            );
        }
    }
}

/// Whether a text has 1 to `bytes_max` bytes, and no control characters.
fn is_short_line(text: &str, bytes_max: usize) -> bool {
    (1..=bytes_max).contains(&text.len()) && !text.contains(char::is_control)
}

/// Whether a certificate can have this as a DNS name. An IP address is not one.
fn is_dns_name(name: &str) -> bool {
    name.len() <= 253 && name.split('.').all(is_dns_label) && name.parse::<std::net::IpAddr>().is_err()
}

fn is_dns_label(label: &str) -> bool {
    (1..=63).contains(&label.len()) && label.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b))
}

fn is_http(url: &str, tls: bool) -> bool {
    let scheme = if tls { "https://" } else { "http://" };
    url.strip_prefix(scheme).is_some_and(|rest| {
        let host = rest.split(['/', '?']).next().unwrap_or_default();
        !host.is_empty() && rest.bytes().all(|b| b.is_ascii_graphic()) && !host.contains('@')
    })
}
