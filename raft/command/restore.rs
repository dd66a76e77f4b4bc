//! What a restored control plane learns from the providers of its machines.

use serde::{Deserialize, Serialize};

use rscaler_model::{MIB, MachineSource, Name, Registration, Timestamp, stored};

/// How the machines of a provider differ from those in the state.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Comparison {
    /// They don't differ, so the provider's clusters stop waiting.
    Equal,
    /// Up to [`ProviderAnswer::DIFFERENCES_MAX`] differences, in the order in which they are applied.
    Differs(Vec<Difference>),
    /// Why they can't be compared.
    Failed(String),
}

/// The content of [`super::Command::NoteProvider`].
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ProviderAnswer {
    /// The provider that was asked.
    pub source: MachineSource,
    /// The result.
    pub comparison: Comparison,
}

impl ProviderAnswer {
    /// The most differences in one command.
    pub const DIFFERENCES_MAX: usize = 20;
    /// The largest encoded answer.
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
    /// A free name, or that of the host that has its address already.
    pub node: Name,
    /// The cluster of its host.
    pub cluster: Name,
    /// The `deploy-node` action that gives its host an SSH profile, JVMs and labels.
    pub deploy: Name,
    /// Its address.
    pub hostname: String,
    /// The SSH port, if it is not that of the SSH profile.
    pub port: Option<u16>,
    /// The provider's id.
    pub instance: String,
    /// The token of its order.
    pub token: String,
    /// Its kind and place.
    pub details: String,
    /// When it was started, if the provider reports that.
    pub started: Option<Timestamp>,
    /// Where its profile registers it.
    pub registered: Vec<Registration>,
    /// The SSH keys that the provider shows for it.
    pub host_keys: Vec<String>,
    /// Whether a load balancer sends it no requests, so that its launch may have been failing or its removal may have begun.
    pub is_unfinished: bool,
}
