//! Actions: named, reusable work for runs and triggers.
//!
//! Each kind of action has its own file here, which implements [`ActionContent`]. To add a kind, add such a file, a
//! variant of [`ActionKind`] and a line in [`ActionKind::content`].

mod add_node;
mod ansible;
mod check;
mod command;
mod copy;
mod deploy_node;
mod email;
mod fabric;
mod in_project;
mod jmx_invoke;
mod machine_step;
mod pause;
mod presets;
mod puppet;
mod reboot;
mod remove_node;
mod rollout;
mod spread;
mod sync_project;
mod terminal;
mod verify;
mod webhook;

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use self::add_node::AddNodeAction;
pub use self::ansible::AnsibleAction;
pub use self::check::{CheckAction, JobChecks};
pub use self::command::{CommandAction, ScriptOptions};
pub use self::copy::CopyAction;
pub use self::deploy_node::{DeployNodeAction, DeployPart};
pub use self::email::{EmailAction, SmtpSecurity};
pub use self::fabric::{Fab, FabricAction};
pub use self::in_project::{ProjectAction, Tool};
pub use self::jmx_invoke::JmxInvokeAction;
pub use self::machine_step::MachineStep;
pub use self::pause::PauseAction;
pub use self::presets::{MessageReader, Preset, PresetProperties, TokenUse, UrlForm};
pub use self::puppet::PuppetAction;
pub use self::reboot::RebootAction;
pub use self::remove_node::{Choose, RemoveNodeAction, RemovePart};
pub use self::spread::{Order, Spread};
pub use self::sync_project::SyncProjectAction;
pub use self::terminal::TerminalAction;
pub use self::verify::VerifyAction;
pub use self::webhook::WebhookAction;
use super::{KindInfo, ObjectContent};
use crate::{DAY, Kind, MIB, Name, Need, Parameter, References, Summary, TaskState, ValidationErrors};
use crate::{level, old_forms, stored};

/// Limit (Jobs): The size of one action. Keep a larger script or input in a stored file, which the action can refer to.
pub const ACTION_BYTES_MAX: usize = MIB;
const VARIABLE_BYTES_MAX: usize = 128;
/// These variables affect which programs a script runs, so the output of a host must not replace them.
const SHELL_VARIABLES: [&str; 6] = ["PATH", "IFS", "ENV", "BASH_ENV", "HOME", "SHELL"];
/// Limit (Jobs): The number of `attempts` in a `retry`.
const ATTEMPTS_MAX: u32 = 100;

/// An action. It has a name if it is stored as an object, and none if it was given with a request.
#[stored(fields = 8)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Action {
    /// The type of the action, with the settings of that type.
    pub kind: ActionKind,
    /// The profile whose user and credentials log in. The node's own profile still says how the node is reached.
    #[since(level::JOBS, within = kind as EncodedActionKind)]
    pub ssh_profile: Option<Name>,
    /// How long one attempt may take: 1 s to 24 h.
    pub timeout: Duration,
    /// When a failed task is retried.
    pub retry: Retry,
    /// What happens to a task whose executor died.
    pub on_executor_loss: OnExecutorLoss,
    /// How many nodes run the action at the same time.
    pub spread: Spread,
    /// Commands of later steps get this action's output in the environment variable of this name; see `rscaler_state::State::results_for`.
    pub result: Option<String>,
    /// Labels that a peer must have to run it, in addition to those that the node asks for.
    pub peer_labels: BTreeSet<String>,
    /// The values that it asks for when it is run.
    pub parameters: Vec<Parameter>,
    /// The options for the script.
    #[since(level::ROLLOUTS)]
    pub script: ScriptOptions,
}

impl Action {
    /// The values that it gets if these are given: they, and the defaults of its other parameters.
    pub fn values(&self, given: &crate::Arguments) -> crate::Arguments {
        let defaults = self.parameters.iter().filter_map(|parameter| {
            Some((parameter.name.clone(), crate::Argument::Text(parameter.default.clone()?)))
        });
        defaults.chain(given.clone()).collect()
    }

    /// The default timeout of a user's script. An upgrade or a dump that is killed halfway does more harm than a long wait.
    pub const SCRIPT_TIMEOUT: Duration = Duration::from_secs(3600);

    /// The timeout for work that holds up other hosts, such as a health check or the update of a load balancer. It is
    /// [`Action::SCRIPT_TIMEOUT`] only if a person has asked for that.
    pub fn short_timeout(&self) -> Duration {
        // A step may have replaced the timeout.
        if self.script.has_default_timeout && self.timeout == Action::SCRIPT_TIMEOUT {
            self.kind.content().timeout_default()
        } else {
            self.timeout
        }
    }

    /// An action of this kind that is tried once, on all nodes at the same time.
    pub fn of(kind: ActionKind) -> Action {
        let on_executor_loss =
            if kind.content().is_harmless_twice() { OnExecutorLoss::Retry } else { OnExecutorLoss::Fail };
        Action {
            timeout: kind.content().timeout_default(),
            kind,
            ssh_profile: None,
            retry: Retry { attempts: 1, backoff: Duration::ZERO, on: Vec::new() },
            on_executor_loss,
            spread: Spread::default(),
            result: None,
            peer_labels: BTreeSet::new(),
            parameters: Vec::new(),
            script: ScriptOptions::default(),
        }
    }

    /// Returns the action's own parameters, and those of its inner steps' actions for which the steps give no value. `find` looks up an
    /// action by its name.
    pub fn all_parameters<'a>(&'a self, find: impl Fn(&Name) -> Option<&'a Action>) -> Vec<&'a Parameter> {
        let open = self.kind.content().inner_steps().iter().flat_map(|step| {
            let asked = find(&step.action).into_iter().flat_map(|action| &action.parameters);
            asked.filter(|parameter| !step.with.contains_key(&parameter.name))
        });
        self.parameters.iter().chain(open).collect()
    }

    /// Returns the requirements that a peer must meet to run the action.
    pub fn needs(&self) -> BTreeSet<Need> {
        let labels = self.peer_labels.iter().cloned().map(Need::Label);
        self.kind.content().needs().into_iter().chain(labels).collect()
    }
}

impl ObjectContent for Action {
    fn info() -> KindInfo {
        KindInfo {
            names: &["action", "actions"],
            level: level::FIRST,
            bytes_max: ACTION_BYTES_MAX,
            refers: true,
        }
    }

    fn refer(&self, references: &mut References) {
        self.kind.content().refer(references);
        if let Some(profile) = &self.ssh_profile {
            references.add("/ssh_profile", Kind::SshProfile, profile);
        }
        if let Some(health) = &self.spread.health {
            references.value("/health", health);
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        errors.duration("/timeout", self.timeout, Duration::from_secs(1), DAY);
        self.retry.check("/retry", errors);
        self.spread.check(&self.kind, errors);
        Parameter::check_all(&self.parameters, is_free_variable, errors);
        errors.peer_labels(&self.peer_labels);
        if let Some(variable) = &self.result {
            errors.require(
                !is_reserved(variable),
                "/result",
                "the shell needs this variable itself: choose another name",
            );
            errors.require(
                is_variable(variable),
                "/result",
                "a variable's name has letters, digits and `_`, such as `version`",
            );
        }
        self.script.check(errors);
        self.kind.content().check(self.timeout, errors);
    }
}

/// What an [`Action`] does.
#[stored(variants = 13)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ActionKind {
    /// Runs a script on a node.
    Command(CommandAction),
    /// Waits for a fixed time, and needs no node.
    Pause(PauseAction),
    /// Invokes an operation of an MBean of a JVM.
    JmxInvoke(JmxInvokeAction),
    /// Puts a file on a node.
    Copy(CopyAction),
    /// Runs tasks of a Fabric script for a node.
    Fabric(FabricAction),
    /// Applies a Puppet manifest to a node.
    Puppet(PuppetAction),
    /// Runs an Ansible playbook for all nodes of a step.
    Ansible(AnsibleAction),
    /// Adds a node to the fleet.
    AddNode(AddNodeAction),
    /// A person's terminal on a node.
    Terminal(TerminalAction),
    /// Makes a machine for a new node.
    DeployNode(DeployNodeAction),
    /// Deletes a node with its machine.
    RemoveNode(RemoveNodeAction),
    /// Posts a message as JSON.
    Webhook(WebhookAction),
    /// Sends a message by mail.
    Email(EmailAction),
    /// Runs Fabric, Ansible or Puppet with a script of a project.
    #[since(level::PROJECTS)]
    InProject(Box<ProjectAction>),
    /// Fetches the repository of a project.
    #[since(level::PROJECTS)]
    SyncProject(SyncProjectAction),
    #[since(level::JOBS, old_form)]
    Extended(Box<old_forms::ExtendedAction>),
    /// Waits until a condition has held for the series of a node.
    #[since(level::ROLLOUTS)]
    Verify(VerifyAction),
    /// Reboots a node, and waits until it is back.
    #[since(level::ROLLOUTS)]
    Reboot(RebootAction),
    /// Waits until a changed node works as well as before.
    #[since(level::SAFE_RELEASES)]
    Check(CheckAction),
}

/// The behavior that each kind of action must define. Other code uses this trait, so that it does not depend on the individual kinds.
pub trait ActionContent {
    /// The type's name in documents.
    fn type_name(&self) -> &'static str;

    /// Whether it runs on nodes. An action that does not has a single task, whatever the target of its step is.
    fn needs_node(&self) -> bool {
        true
    }

    /// Whether the action accepts the name of a node that does not exist.
    fn makes_node(&self) -> bool {
        false
    }

    /// Whether a single task acts on all nodes of a step; see `rscaler_state::State::nodes_of_task`.
    fn is_joint(&self) -> bool {
        false
    }

    /// Whether a person does the work interactively, over a connection to one peer. Such a task is not queued, and does not count toward
    /// the task limits of its peer and node.
    fn is_interactive(&self) -> bool {
        false
    }

    /// The actions that run as a part of it. They take the values for their parameters from its step.
    fn inner_steps(&self) -> &[MachineStep] {
        &[]
    }

    /// Returns the requirements that a peer must meet to run the action.
    fn needs(&self) -> BTreeSet<Need> {
        BTreeSet::new()
    }

    /// Whether running it twice does no harm. If its executor dies, another peer then runs it again, even if its options say
    /// otherwise.
    fn is_harmless_twice(&self) -> bool {
        self.is_message()
    }

    /// Whether the action keeps running on its host without its peer, and leaves its result there. If its executor dies, another
    /// peer then monitors it until it ends.
    fn is_resumable(&self) -> bool {
        false
    }

    /// Whether it sends a message, and so can be named in `notify`.
    fn is_message(&self) -> bool {
        false
    }

    /// The timeout of an attempt if its options give none, unless [`Action::SCRIPT_TIMEOUT`] applies.
    fn timeout_default(&self) -> Duration {
        Duration::from_secs(60)
    }

    /// The minimum timeout of an attempt. Replaces a shorter timeout in its options.
    fn timeout_min(&self) -> Duration {
        Duration::ZERO
    }

    /// Adds a short description of what it does.
    fn summarize(&self, summary: &mut Summary);

    /// Adds the objects that its fields refer to.
    fn refer(&self, _references: &mut References) {}

    /// Validates its fields and adds the errors. `timeout` is the action's timeout.
    fn check(&self, timeout: Duration, errors: &mut ValidationErrors);
}

impl ActionKind {
    /// The project and the path of its script, if that is part of a project.
    pub fn in_project(&self) -> Option<&ProjectAction> {
        if let ActionKind::InProject(action) = self { Some(action) } else { None }
    }

    /// Whether it may change the nodes on which it runs.
    pub fn works_on_nodes(&self) -> bool {
        self.content().needs_node() && !matches!(self, ActionKind::Verify(_) | ActionKind::Check(_))
    }

    /// The steps with which it sets up or removes a machine.
    pub fn machine_steps(&self) -> &[MachineStep] {
        match self {
            ActionKind::DeployNode(deploy) => &deploy.steps,
            ActionKind::RemoveNode(remove) => &remove.steps,
            _ => &[],
        }
    }

    /// Whether a changed node stays out of service until it has passed this action.
    pub fn must_be_passed(&self) -> bool {
        matches!(self, ActionKind::Verify(VerifyAction { is_strict: true, .. }) | ActionKind::Check(_))
    }

    /// Whether it runs a user's script, playbook or manifest on nodes.
    pub fn runs_script(&self) -> bool {
        use ActionKind::{Ansible, Command, Fabric, InProject, Puppet};
        matches!(self, Command(_) | Fabric(_) | Puppet(_) | Ansible(_) | InProject(_))
    }

    /// Whether it adds or removes a node.
    pub fn changes_nodes(&self) -> bool {
        self.changes_machines() || matches!(self, ActionKind::AddNode(_))
    }

    /// Whether it makes or deletes the machine of a node.
    pub fn changes_machines(&self) -> bool {
        matches!(self, ActionKind::DeployNode(_) | ActionKind::RemoveNode(_))
    }

    /// Returns the action's Fabric settings, whether or not the script is part of a project.
    pub fn fabric(&self) -> Option<&FabricAction> {
        match self {
            ActionKind::Fabric(script) => Some(script),
            ActionKind::InProject(action) if let Tool::Fabric(script) = &action.tool => Some(script),
            _ => None,
        }
    }

    /// Returns the same settings as [`ActionKind::fabric`], as a mutable reference.
    pub fn fabric_mut(&mut self) -> Option<&mut FabricAction> {
        match self {
            ActionKind::Fabric(script) => Some(script),
            ActionKind::InProject(action) => {
                if let Tool::Fabric(script) = &mut action.tool {
                    Some(script)
                } else {
                    None
                }
            }
            _ => None,
        }
    }

    /// Returns the action's Ansible settings, whether or not the playbook is part of a project.
    pub fn playbook(&self) -> Option<&AnsibleAction> {
        match self {
            ActionKind::Ansible(playbook) => Some(playbook),
            ActionKind::InProject(action) if let Tool::Ansible(playbook) = &action.tool => Some(playbook),
            _ => None,
        }
    }

    /// Returns the same settings as [`ActionKind::playbook`], as a mutable reference.
    pub fn playbook_mut(&mut self) -> Option<&mut AnsibleAction> {
        match self {
            ActionKind::Ansible(playbook) => Some(playbook),
            ActionKind::InProject(action) => {
                if let Tool::Ansible(playbook) = &mut action.tool {
                    Some(playbook)
                } else {
                    None
                }
            }
            _ => None,
        }
    }

    /// Whether it runs a Fabric script.
    pub fn is_fabric(&self) -> bool {
        self.fabric().is_some()
    }

    /// Whether it runs a playbook.
    pub fn is_playbook(&self) -> bool {
        self.playbook().is_some()
    }

    /// The field `fab` of its Fabric script.
    pub fn fab(&self) -> Option<Fab> {
        self.fabric()?.fab
    }

    /// The type's name in documents.
    pub fn as_str(&self) -> &'static str {
        self.content().type_name()
    }

    /// Returns the action's settings as a trait object, for code that does not depend on the kind.
    pub fn content(&self) -> &dyn ActionContent {
        match self {
            ActionKind::Command(command) => command,
            ActionKind::Pause(pause) => pause,
            ActionKind::JmxInvoke(invoke) => invoke,
            ActionKind::Copy(copy) => copy,
            ActionKind::Fabric(fabric) => fabric,
            ActionKind::Puppet(puppet) => puppet,
            ActionKind::Ansible(ansible) => ansible,
            ActionKind::AddNode(add) => add,
            ActionKind::Terminal(terminal) => terminal,
            ActionKind::DeployNode(deploy) => deploy,
            ActionKind::RemoveNode(remove) => remove,
            ActionKind::Webhook(webhook) => webhook,
            ActionKind::Email(email) => email,
            ActionKind::InProject(action) => &**action,
            ActionKind::SyncProject(sync) => sync,
            ActionKind::Verify(verify) => verify,
            ActionKind::Reboot(reboot) => reboot,
            ActionKind::Check(check) => check,
        }
    }
}

/// rscaler uses these variables to start a script on its host, so an action can't set them.
const OWN_VARIABLES: [&str; 3] = ["_s", "_i", "_f"];

fn is_reserved(variable: &str) -> bool {
    SHELL_VARIABLES.contains(&variable) || variable.starts_with("LD_") || variable.starts_with("RSCALER_")
}

/// Whether a parameter may have this name.
pub(crate) fn is_free_variable(name: &str) -> bool {
    is_variable(name) && !is_reserved(name)
}

/// Whether a text can be the name of an environment variable.
fn is_variable(name: &str) -> bool {
    let mut bytes = name.bytes();
    !OWN_VARIABLES.contains(&name)
        && bytes.next().is_some_and(|b| b.is_ascii_alphabetic() || b == b'_')
        && bytes.all(|b| b.is_ascii_alphanumeric() || b == b'_')
        && name.len() <= VARIABLE_BYTES_MAX
}

/// When a failed task is retried.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Retry {
    /// The maximum number of attempts, including the first: 1 to 100.
    pub attempts: u32,
    /// Pause before the second attempt. It doubles with each further attempt, up to an hour.
    pub backoff: Duration,
    /// The results after which a task is retried.
    pub on: Vec<RetryOn>,
}

impl Retry {
    pub(crate) fn check(&self, pointer: &str, errors: &mut ValidationErrors) {
        errors.require(
            (1..=ATTEMPTS_MAX).contains(&self.attempts),
            &format!("{pointer}/attempts"),
            "give 1 to 100",
        );
        errors.duration(
            &format!("{pointer}/backoff"),
            self.backoff,
            Duration::ZERO,
            Duration::from_secs(3600),
        );
    }
}

/// A result after which a task may be retried.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum RetryOn {
    /// The attempt ended in [`TaskState::Failed`].
    Failed,
    /// The attempt exceeded its timeout.
    TimedOut,
    /// The executor died. Has the same effect as [`OnExecutorLoss::Retry`].
    Lost,
}

impl RetryOn {
    /// Whether `state` is this result.
    pub fn matches(self, state: TaskState) -> bool {
        matches!(
            (self, state),
            (RetryOn::Failed, TaskState::Failed)
                | (RetryOn::TimedOut, TaskState::TimedOut)
                | (RetryOn::Lost, TaskState::Lost)
        )
    }
}

/// What happens to a task whose executor died while it was running.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum OnExecutorLoss {
    /// Another peer runs it again.
    Retry,
    /// It never runs again. If its result can't be found out, the task is lost, and a person has to check the host.
    Fail,
}
