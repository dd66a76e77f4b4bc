use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::JvmTest;

/// The result of a connection test.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ConnectionTest {
    /// Whether all steps succeeded, and all JVMs of the host were read.
    pub ok: bool,
    /// The peer that ran the test.
    pub peer: u64,
    /// The steps in the order in which they were tried. The test ends at the first step that fails. Empty for a host that
    /// has JVMs and no SSH profile.
    pub steps: Vec<ConnectionStep>,
    /// The peers that were asked to log in anew and did not confirm it. They may still use an older login.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_reconnected: Vec<String>,
    /// The JVMs of the host. They are read only if no step has failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub jvms: Vec<JvmTest>,
    /// The fingerprint of the accepted host key: `SHA256:...`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub fingerprint: Option<String>,
}

/// One step of a connection test.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ConnectionStep {
    /// The part of the connection that this step tested.
    pub step: ConnectionStage,
    /// Whether the step succeeded. If not, `detail` has the reason.
    pub ok: bool,
    /// What was found, or why the step failed.
    pub detail: String,
    /// If the step `host-key` has failed and would pass once this key is recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_key: Option<OfferedHostKey>,
}

/// A step as one peer reports it to another. The API shows its fingerprint as that of the whole [`ConnectionTest`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ReportedStep {
    /// What the API shows of the step.
    #[serde(flatten)]
    pub shown: ConnectionStep,
    /// The fingerprint of the host key that this step has accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
}

/// The key that a host has shown, and that is not trusted yet.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct OfferedHostKey {
    /// In OpenSSH's format, as `PUT /api/v1/nodes/{name}/host-keys` takes it.
    pub key: String,
    /// As `ssh-keygen -l` prints it: `SHA256:...`.
    pub fingerprint: String,
    /// Whether another key is recorded. If not, the host is only new.
    pub changed: bool,
}

/// The steps of a connection test, in order:
///
/// - `credentials`: the key and passwords of the SSH profile can be read. Reported only if this fails.
/// - `jump-host`: the jump host accepts the login. Only if the SSH profile has one.
/// - `name`: the host name resolves to an address. Only if it is a name that the peer itself looks up.
/// - `connect`: an SSH server answers.
/// - `host-key`: its host key is trusted.
/// - `login`: it accepts the login.
/// - `shell`: it runs a script.
/// - `sudo`: the user can become root. Only if the SSH profile has a `sudo_password`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ConnectionStage {
    /// The key and passwords of the SSH profile can be read. Reported only if this fails.
    Credentials,
    /// The jump host accepts the login.
    JumpHost,
    /// The host name resolves to an address.
    Name,
    /// An SSH server answers.
    Connect,
    /// Its host key is trusted.
    HostKey,
    /// It accepts the login.
    Login,
    /// It runs a script.
    Shell,
    /// The user can become root.
    Sudo,
}

/// A request from one peer to another to run a connection test. Sent as JSON; fields may be added, never removed or
/// changed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ConnectionQuestion {
    /// The name of the node. The node need not exist.
    pub node: Name,
    /// The node's settings to test, which need not be stored yet.
    pub document: crate::Node,
    /// How long the whole test may take, in ms.
    pub limit_ms: u32,
}
