use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{ActionContent, MachineStep};
use crate::{Kind, MachineSource, Name, Need, References, Summary, ValidationErrors, stored};

/// Makes a machine, adds it to the run's cluster as a node, sets it up, and puts it into service.
///
/// A run has several steps for it: one for each [`DeployPart`], and between them those in `steps`. So the steps that set up
/// the node are like any others, and another peer continues with the present one.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DeployNodeAction {
    /// Where the machine comes from.
    pub source: MachineSource,
    /// The SSH profile of the node.
    pub ssh_profile: Name,
    /// The JVM profiles that the new node gets.
    pub jvms: Vec<Name>,
    /// The labels that the new node gets.
    pub labels: BTreeMap<String, String>,
    /// The actions that set it up, in order.
    pub steps: Vec<MachineStep>,
    /// The part of the deployment that this step of a run performs. A stored action always has the first part.
    pub part: DeployPart,
    /// The address that a check of a pool tries. A stored action has none.
    #[since(crate::level::KEPT_MACHINES)]
    pub pool_host: Option<String>,
}

/// A part of a [`DeployNodeAction`].
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum DeployPart {
    /// Makes the machine and waits until a peer can log in.
    Launch,
    /// Registers the node with its load balancers and waits until they find it healthy.
    EnterService,
    /// Launches the machine like `Launch`, but only to test its profile. The machine is then deleted at once.
    #[since(crate::level::SCALING)]
    Check,
}

impl ActionContent for DeployNodeAction {
    fn type_name(&self) -> &'static str {
        "deploy-node"
    }

    fn needs(&self) -> BTreeSet<Need> {
        BTreeSet::from([Need::Label(self.source.label().to_string())])
    }

    fn makes_node(&self) -> bool {
        self.part != DeployPart::EnterService
    }

    fn is_harmless_twice(&self) -> bool {
        // Running it twice is safe, because the next attempt continues with the machine that the previous one ordered.
        true
    }

    fn timeout_default(&self) -> Duration {
        // The timeout is long, because a new machine has to boot and then pass several checks by its load balancers.
        Duration::from_secs(900)
    }

    fn inner_steps(&self) -> &[MachineStep] {
        &self.steps
    }

    fn summarize(&self, summary: &mut Summary) {
        match (self.part, &self.source) {
            (DeployPart::EnterService, _) => summary.push("put the node into service"),
            _ if let Some(host) = &self.pool_host => summary.push(&format!("log in to {host}")),
            (_, MachineSource::Ec2(profile)) => summary.push(&format!("launch an instance ({profile})")),
            (_, MachineSource::Profile(profile)) => summary.push(&format!("get a machine ({profile})")),
            (_, MachineSource::Demo) => summary.push("start a simulated host"),
        }
    }

    fn refer(&self, references: &mut References) {
        if let Some((kind, profile)) = self.source.profile() {
            references.add(format!("/{}", kind.as_str().replace('-', "_")), kind, profile);
        }
        references.add("/ssh_profile", Kind::SshProfile, &self.ssh_profile);
        for (position, jvm) in self.jvms.iter().enumerate() {
            references.add(format!("/jvms/{position}"), Kind::JvmProfile, jvm);
        }
        MachineStep::refer_all(&self.steps, references);
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        MachineStep::check_all(&self.steps, errors);
    }
}
