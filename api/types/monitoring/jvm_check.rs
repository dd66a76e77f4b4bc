use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The result of reading a JVM once.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct JvmTest {
    /// The name of the JVM's profile.
    #[schema(value_type = String)]
    pub jvm: Name,
    /// Whether the JVM was read.
    pub ok: bool,
    /// The version of Java, or why the JVM can't be read.
    pub detail: String,
    /// If the test failed, the reason for programs: `unreachable`, `authentication`, `timed-out`, `no-java`, `invalid` for a
    /// profile that can't be used, or `unavailable` if no peer could run the test.
    pub code: Option<String>,
    /// Why some metrics are missing, although the JVM was read.
    pub warning: Option<String>,
    /// Whether a Tomcat runs in the JVM.
    pub tomcat: bool,
    /// What is wrong with the profile's port, if the test has failed there.
    pub port_fault: Option<PortFault>,
}

/// Why the port of a JVM can't be used:
///
/// - `closed`: it refuses connections, or does not answer.
/// - `not-jmx`: it accepts a connection, but then closes it, stays silent, or speaks another protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PortFault {
    /// It refuses connections, or does not answer.
    Closed,
    /// It accepts a connection, but does not answer as JMX.
    NotJmx,
}

impl JvmTest {
    /// A JVM that was read.
    pub fn passed(jvm: Name, detail: String, tomcat: bool, warning: Option<String>) -> JvmTest {
        JvmTest { jvm, ok: true, detail, code: None, warning, tomcat, port_fault: None }
    }

    /// A JVM that could not be read.
    pub fn failed(jvm: Name, code: &str, detail: String) -> JvmTest {
        JvmTest {
            jvm,
            ok: false,
            detail,
            code: Some(code.to_string()),
            warning: None,
            tomcat: false,
            port_fault: None,
        }
    }
}

/// A request from one peer to another to test JVMs. Sent as JSON; fields may be added, never removed or changed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JvmTestQuestion {
    /// The name of the host, which need not exist.
    pub node: Name,
    /// The host's settings, which need not be stored.
    pub document: crate::Node,
    /// The profiles of the JVMs, which need not be stored. Their passwords are sealed.
    pub profiles: Vec<(Name, rscaler_model::JvmProfile)>,
    /// How long the whole test may take, in ms.
    pub limit_ms: u32,
}
