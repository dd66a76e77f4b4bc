//! What a restored control plane learns from the providers of its machines.

use serde::{Deserialize, Serialize};

use rscaler_model::{MIB, MachineSource, Name, Registration, Timestamp, stored};

/// How the machines of a provider differ from those in the state.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Comparison {
    /// The machines do not differ, so the provider's clusters stop waiting.
    Equal,
    /// Up to [`ProviderAnswer::DIFFERENCES_MAX`] differences, in the order in which they are applied.
    Differs(Vec<Difference>),
    /// The machines can't be compared, for this reason.
    Failed(String),
}

/// The content of [`super::Command::NoteProvider`].
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ProviderAnswer {
    /// The provider that was asked.
    pub source: MachineSource,
    pub comparison: Comparison,
}

impl ProviderAnswer {
    /// One command may contain at most this many differences.
    pub const DIFFERENCES_MAX: usize = 20;
    /// An encoded answer may have at most this many bytes.
    pub const BYTES_MAX: usize = MIB;
}

/// A change since the backup. Machines are named by the provider's id, because the name of a host may have been reused.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Difference {
    /// This machine was deleted, or its set-up was never finished.
    Gone(String),
    /// This machine has this new address.
    Moved(String, String),
    /// A machine that the state does not know.
    Launched(Box<LaunchedMachine>),
}

/// A machine that was launched since the backup.
#[stored(fields = 12)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LaunchedMachine {
    /// The name for the machine's host. It is an unused name, or the name of the host that already has the machine's address.
    pub node: Name,
    /// The cluster of its host.
    pub cluster: Name,
    /// The `deploy-node` action that gives its host an SSH profile, JVMs and labels.
    pub deploy: Name,
    /// The machine's address.
    pub hostname: String,
    /// The SSH port, if it is not that of the SSH profile.
    pub port: Option<u16>,
    /// The provider's id of the machine.
    pub instance: String,
    /// The token with which the machine was ordered.
    pub token: String,
    /// Describes the machine's type and location.
    pub details: String,
    /// When it was started, if the provider reports that.
    pub started: Option<Timestamp>,
    /// The load balancers with which the machine's profile registers it.
    pub registered: Vec<Registration>,
    /// The SSH keys that the provider shows for it.
    pub host_keys: Vec<String>,
    /// Whether a load balancer sends it no requests, so that its launch may have been failing or its removal may have begun.
    pub is_unfinished: bool,
}
