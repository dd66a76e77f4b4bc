//! Actions: commands and other work that can be run by name. Each type of action has its own file here, as it has in
//! the model.

mod add_node;
mod ansible;
mod command;
mod copy;
mod deploy_node;
mod email;
mod fabric;
mod in_project;
mod jmx_invoke;
mod machine_step;
mod pause;
mod puppet;
mod remove_node;
mod retry;
mod sync_project;
mod terminal;
#[cfg(test)]
mod tests;
mod webhook;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use rscaler_model::{Kind, Name, ScriptOptions, Spec, Spread};
use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

pub use self::add_node::AddNodeAction;
pub use self::ansible::{AnsibleAction, ExtraVars};
pub use self::command::CommandAction;
pub use self::copy::CopyAction;
pub use self::deploy_node::{DeployNodeAction, Provider};
pub use self::email::{EmailAction, SmtpSecurity};
pub use self::fabric::{Fab, FabricAction};
pub use self::jmx_invoke::JmxInvokeAction;
pub use self::machine_step::MachineStep;
pub use self::pause::PauseAction;
pub use self::puppet::PuppetAction;
pub use self::remove_node::{Choose, RemoveNodeAction};
pub use self::retry::{Retry, RetryOn};
pub use self::sync_project::SyncProjectAction;
pub use self::terminal::TerminalAction;
pub use self::webhook::{Preset, WebhookAction};
use crate::documents::typed::Typed;
use crate::{Document, FieldError, Fields, Filter, Parameter, Span, Text};

/// A command or other work that can be run by name.
pub type Action = Typed<ActionKind, ActionOptions>;

/// What an action does.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ActionKind {
    /// Runs a script on a host.
    Command(CommandAction),
    /// Waits, for example until earlier steps take effect. A pause runs on no host.
    Pause(PauseAction),
    /// Calls an operation of an MBean in a JVM. The result becomes the output of the task.
    JmxInvoke(JmxInvokeAction),
    /// Copies a file to a host. If the host already has the file with the same content and permissions, nothing is
    /// written.
    Copy(CopyAction),
    /// Runs tasks of a Fabric script for a host.
    Fabric(FabricAction),
    /// Applies a Puppet manifest to a host.
    Puppet(PuppetAction),
    /// Runs an Ansible playbook for all hosts of a step.
    Ansible(AnsibleAction),
    /// Adds a host to the run's cluster.
    AddNode(AddNodeAction),
    /// What a person did in a terminal. It can't be stored as an action.
    Terminal(TerminalAction),
    /// Creates a machine, sets it up, and puts it into service as a host of the run's cluster.
    DeployNode(DeployNodeAction),
    /// Removes a host and its machine.
    RemoveNode(RemoveNodeAction),
    /// Posts a message as JSON, to a chat, a pager or a program of your own.
    Webhook(WebhookAction),
    /// Sends a message by mail.
    Email(EmailAction),
    /// Fetches the git repository of a project.
    SyncProject(SyncProjectAction),
}

/// A request to send a test message.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct TestAction {
    /// Values for the parameters of the action.
    #[schema(value_type = std::collections::BTreeMap<String, crate::Argument>)]
    pub with: crate::Arguments,
}

/// The parts of an action that may be too long to show in a run.
pub(crate) trait LongTexts {
    /// Removes the standard input if it is part of the action, and returns its length in bytes.
    fn take_input(&mut self) -> Option<u64> {
        None
    }

    /// Returns the action's texts that may be long, except its standard input.
    fn texts(&mut self) -> Vec<&mut Text> {
        Vec::new()
    }
}

impl ActionKind {
    /// The steps of a deployment or a removal.
    pub fn steps(&self) -> &[MachineStep] {
        match self {
            ActionKind::DeployNode(deploy) => &deploy.steps,
            ActionKind::RemoveNode(remove) => &remove.steps,
            _ => &[],
        }
    }

    /// Returns the field `ssh_profile` of the types that log in to a host. The types that add a host have a field of the
    /// same name, but there it is the profile of the new host.
    fn login_mut(&mut self) -> Option<&mut Option<Name>> {
        match self {
            ActionKind::Command(action) => Some(&mut action.ssh_profile),
            ActionKind::Copy(action) => Some(&mut action.ssh_profile),
            ActionKind::Fabric(action) => Some(&mut action.ssh_profile),
            ActionKind::Ansible(action) => Some(&mut action.ssh_profile),
            ActionKind::Puppet(action) => Some(&mut action.ssh_profile),
            _ => None,
        }
    }

    pub(crate) fn long_texts(&mut self) -> &mut dyn LongTexts {
        match self {
            ActionKind::Command(action) => action,
            ActionKind::Pause(action) => action,
            ActionKind::JmxInvoke(action) => action,
            ActionKind::Copy(action) => action,
            ActionKind::Fabric(action) => action,
            ActionKind::Puppet(action) => action,
            ActionKind::Ansible(action) => action,
            ActionKind::AddNode(action) => action,
            ActionKind::Terminal(action) => action,
            ActionKind::DeployNode(action) => action,
            ActionKind::RemoveNode(action) => action,
            ActionKind::Webhook(action) => action,
            ActionKind::Email(action) => action,
            ActionKind::SyncProject(action) => action,
        }
    }
}

impl From<ActionKind> for rscaler_model::ActionKind {
    fn from(kind: ActionKind) -> Self {
        match kind {
            ActionKind::Command(action) => rscaler_model::ActionKind::Command(action.into()),
            ActionKind::Pause(action) => rscaler_model::ActionKind::Pause(action.into()),
            ActionKind::JmxInvoke(action) => rscaler_model::ActionKind::JmxInvoke(action.into()),
            ActionKind::Copy(action) => rscaler_model::ActionKind::Copy(action.into()),
            ActionKind::Fabric(action) => action.source().with(rscaler_model::Tool::Fabric(action.into())),
            ActionKind::Puppet(action) => action.source().with(rscaler_model::Tool::Puppet(action.into())),
            ActionKind::Ansible(action) => action.source().with(rscaler_model::Tool::Ansible(action.into())),
            ActionKind::AddNode(action) => rscaler_model::ActionKind::AddNode(action.into()),
            ActionKind::Terminal(action) => rscaler_model::ActionKind::Terminal(action.into()),
            ActionKind::DeployNode(action) => rscaler_model::ActionKind::DeployNode(action.into()),
            ActionKind::RemoveNode(action) => rscaler_model::ActionKind::RemoveNode(action.into()),
            ActionKind::Webhook(action) => rscaler_model::ActionKind::Webhook(action.into()),
            ActionKind::Email(action) => rscaler_model::ActionKind::Email(action.into()),
            ActionKind::SyncProject(action) => rscaler_model::ActionKind::SyncProject(action.into()),
        }
    }
}

impl From<&rscaler_model::ActionKind> for ActionKind {
    fn from(kind: &rscaler_model::ActionKind) -> Self {
        match kind {
            rscaler_model::ActionKind::Command(action) => ActionKind::Command(action.into()),
            rscaler_model::ActionKind::Pause(action) => ActionKind::Pause(action.into()),
            rscaler_model::ActionKind::JmxInvoke(action) => ActionKind::JmxInvoke(action.into()),
            rscaler_model::ActionKind::Copy(action) => ActionKind::Copy(action.into()),
            rscaler_model::ActionKind::Fabric(action) => ActionKind::Fabric(action.into()),
            rscaler_model::ActionKind::Puppet(action) => ActionKind::Puppet(action.into()),
            rscaler_model::ActionKind::Ansible(action) => ActionKind::Ansible(action.into()),
            rscaler_model::ActionKind::AddNode(action) => ActionKind::AddNode(action.into()),
            rscaler_model::ActionKind::Terminal(action) => ActionKind::Terminal(action.into()),
            rscaler_model::ActionKind::DeployNode(action) => ActionKind::DeployNode(action.into()),
            rscaler_model::ActionKind::RemoveNode(action) => ActionKind::RemoveNode(action.into()),
            rscaler_model::ActionKind::Webhook(action) => ActionKind::Webhook(action.into()),
            rscaler_model::ActionKind::Email(action) => ActionKind::Email(action.into()),
            rscaler_model::ActionKind::InProject(action) => (&**action).into(),
            rscaler_model::ActionKind::SyncProject(action) => ActionKind::SyncProject(action.into()),
            // These three kinds occur only inside steps, whose documents have other fields for them. This
            // conversion can't fail, so it returns the most similar kind.
            rscaler_model::ActionKind::Verify(verify) => {
                ActionKind::Pause(PauseAction { time: verify.hold.into() })
            }
            rscaler_model::ActionKind::Check(check) => {
                ActionKind::Pause(PauseAction { time: check.timeout.into() })
            }
            rscaler_model::ActionKind::Reboot(_) => ActionKind::Command(
                (&rscaler_model::CommandAction::of(rscaler_model::Value::Inline("reboot".to_string())))
                    .into(),
            ),
        }
    }
}

/// A command or other work that can be run by name.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Action)]
pub struct ActionOptions {
    /// The values to ask for when the action starts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parameters: Vec<Parameter>,
    /// The time limit on each host: 1s to 24h. Empty: 1h for a command, Fabric, Ansible and Puppet, 5m for `add-node` and
    /// `sync-project`, 15m for `deploy-node` and `remove-node`, and otherwise 60s.
    pub timeout: Option<Span>,
    /// Whether, how often and after which pause a failed task is retried.
    #[serde(default)]
    pub retry: Retry,
    /// What to do if the peer that runs the action fails, and the result is unknown. `retry`: another peer runs the action again, so it
    /// must be idempotent. `fail`: the task ends as `lost`. Commands, copies and Puppet keep running on their host, and another peer
    /// reports their results.
    #[serde(default)]
    pub on_executor_loss: ExecutorLoss,
    /// On how many hosts it runs at the same time. 0: as many as the peers can handle.
    #[serde(default)]
    pub parallelism: u32,
    /// Process the hosts in batches of this size, one batch at a time. 0: one batch.
    #[serde(default)]
    pub batch: u32,
    /// The number of canary hosts, which go first. If the action fails on a canary, it is not started on the other hosts.
    pub canary: Option<u32>,
    /// The time between two batches, and after the canaries.
    pub batch_pause: Option<Span>,
    /// Which hosts come first: sorted by `name` (default) or by the label with this key. A `-` before it reverses the order.
    #[schema(example = "-name")]
    pub order: Option<String>,
    /// A health check script, run on each host after the action every two seconds. If it does not succeed within `timeout`, or without one
    /// within 60s (5m for Puppet and projects), the task fails. Then no further batch begins, unless `max_failures` allows a share below 100%.
    pub health: Option<Text>,
    /// Stop starting the action on further hosts once more than this share of them has failed, such as `25%`. Empty: `0%` with `batch`,
    /// so that the first failure stops it, and otherwise `100%`.
    pub max_failures: Option<Percent>,
    /// The name of a variable in which later steps get what this action printed: at most 4 KiB of text, without the last line end. A
    /// host gets its own result, or else the common result if all hosts printed the same.
    #[schema(example = "version")]
    pub result: Option<String>,
    /// Only peers that have all of these labels run it, such as `zone=eu-1`. Peers get their labels with `--labels`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[schema(example = json!(["zone=eu-1"]))]
    pub peer_labels: BTreeSet<String>,
}

impl Document for Action {
    const KIND: Kind = Kind::Action;
    const FILTERS: &'static [Filter<rscaler_model::Action>] =
        &[("type", "Only actions of this type.", |action, _, wanted| action.kind.as_str() == wanted)];
    type Content = rscaler_model::Action;

    fn read(fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        let variables = fields.get("variables").and_then(Value::as_object).into_iter().flatten();
        let typed = variables
            .filter(|(_, value)| !is_text_or_reference(value))
            .map(|(name, _)| format!("/variables/{name}"));
        let typed: Vec<String> = typed.collect();
        Typed::read(fields).map_err(|mut errors| {
            for error in
                errors.iter_mut().filter(|error| typed.iter().any(|at| error.pointer.starts_with(at)))
            {
                error.detail += "; a number, a boolean, a list or a map keeps its type in `extra_vars`";
            }
            errors
        })
    }

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        match &self.of {
            ActionKind::Ansible(playbook) => playbook.check_variables().map_err(|error| vec![error])?,
            ActionKind::Copy(copy) => copy.check_source().map_err(|error| vec![error])?,
            ActionKind::DeployNode(deploy) => deploy.check_source().map_err(|error| vec![error])?,
            ActionKind::Email(email) => email.check_addresses()?,
            _ => {}
        }
        in_project::check(&self.of).map_err(|error| vec![error])?;
        let action = rscaler_model::Action::from(self);
        if let Some((field, why)) = action.idle_field() {
            return Err(vec![FieldError::new(format!("/{field}"), why)]);
        }
        Ok(Fields::Ready(Spec::Action(Arc::new(action))))
    }

    fn show(action: &rscaler_model::Action) -> Self {
        action.into()
    }
}

fn is_text_or_reference(value: &Value) -> bool {
    value.is_string() || value.get("secret").or(value.get("file")).is_some()
}

/// What happens to a task if its peer is lost and its result can't be found out: `retry` runs it again on another peer, `fail`
/// ends it as `lost`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ExecutorLoss {
    /// Another peer runs it again.
    Retry,
    /// The task ends as `lost`. The safe choice if running it twice could do harm.
    #[default]
    Fail,
}

/// A percentage, written as a string such as `"25%"`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Percent(pub u8);

impl Percent {
    /// The default of `max_failures`: batches stop at the first failure.
    pub fn of_failures(batch: u32) -> Percent {
        Percent(if batch > 0 { 0 } else { 100 })
    }
}

impl Serialize for Percent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{}%", self.0))
    }
}

impl<'de> Deserialize<'de> for Percent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Percent, D::Error> {
        struct PercentVisitor;
        impl Visitor<'_> for PercentVisitor {
            type Value = Percent;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a percentage from \"0%\" to \"100%\"")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Percent, E> {
                let number = text.strip_suffix('%').and_then(|number| number.trim().parse::<u8>().ok());
                let number = number.filter(|number| *number <= 100).map(Percent);
                number.ok_or_else(|| E::invalid_value(de::Unexpected::Str(text), &self))
            }
        }
        deserializer.deserialize_any(PercentVisitor)
    }
}

impl PartialSchema for Percent {
    fn schema() -> RefOr<Schema> {
        ObjectBuilder::new()
            .schema_type(Type::String)
            .pattern(Some("^[0-9]+ ?%$"))
            .description(Some("A percentage."))
            .examples([serde_json::json!("25%")])
            .into()
    }
}

impl ToSchema for Percent {}

impl From<Action> for rscaler_model::Action {
    fn from(action: Action) -> Self {
        let Typed { mut of, rest: options } = action;
        let ssh_profile = of.login_mut().and_then(Option::take);
        let is_strict = matches!(&of, ActionKind::Command(command) if command.strict != Some(false));
        let kind: rscaler_model::ActionKind = of.into();
        let has_default_timeout = options.timeout.is_none() && kind.runs_script();
        // Without hosts, `batch` only limits how many runs are active at once.
        let max_failures = Percent::of_failures(if kind.content().needs_node() { options.batch } else { 0 });
        let again_when_lost = options.on_executor_loss == ExecutorLoss::Retry
            || options.retry.on.contains(&RetryOn::Lost)
            || kind.content().is_harmless_twice();
        let timeout = match options.timeout {
            Some(timeout) => timeout.into(),
            None if has_default_timeout => rscaler_model::Action::SCRIPT_TIMEOUT,
            None => kind.content().timeout_default(),
        };
        rscaler_model::Action {
            timeout: timeout.max(kind.content().timeout_min()),
            kind,
            ssh_profile,
            retry: options.retry.into(),
            on_executor_loss: if again_when_lost {
                rscaler_model::OnExecutorLoss::Retry
            } else {
                rscaler_model::OnExecutorLoss::Fail
            },
            spread: Spread {
                parallelism: options.parallelism,
                batch: options.batch,
                max_failures_percent: options.max_failures.unwrap_or(max_failures).0,
                canary: options.canary.unwrap_or(0),
                pause: options.batch_pause.map_or(Duration::ZERO, Into::into),
                order: options.order.as_deref().map(read_order).unwrap_or_default(),
                health: options.health.map(Into::into),
            },
            parameters: options.parameters.into_iter().map(Into::into).collect(),
            result: options.result,
            peer_labels: options.peer_labels,
            script: ScriptOptions { is_strict, has_default_timeout, ..ScriptOptions::default() },
        }
    }
}

impl From<&rscaler_model::Action> for Action {
    fn from(action: &rscaler_model::Action) -> Self {
        let Spread { canary, pause, order, health, .. } = &action.spread;
        let options = ActionOptions {
            timeout: (action.short_timeout() == action.timeout).then(|| action.timeout.into()),
            retry: (&action.retry).into(),
            on_executor_loss: match action.on_executor_loss {
                rscaler_model::OnExecutorLoss::Retry => ExecutorLoss::Retry,
                rscaler_model::OnExecutorLoss::Fail => ExecutorLoss::Fail,
            },
            parallelism: action.spread.parallelism,
            batch: action.spread.batch,
            max_failures: Some(Percent(action.spread.max_failures_percent)),
            canary: Some(*canary).filter(|nodes| *nodes > 0),
            batch_pause: (!pause.is_zero()).then(|| (*pause).into()),
            order: (*order != rscaler_model::Order::default()).then(|| {
                format!(
                    "{}{}",
                    if order.is_reversed { "-" } else { "" },
                    order.label.as_deref().unwrap_or("name")
                )
            }),
            health: health.as_ref().map(Into::into),
            parameters: action.parameters.iter().map(Into::into).collect(),
            result: action.result.clone(),
            peer_labels: action.peer_labels.clone(),
        };
        let mut of = ActionKind::from(&action.kind);
        if let Some(profile) = of.login_mut() {
            profile.clone_from(&action.ssh_profile);
        }
        if let ActionKind::Command(command) = &mut of {
            command.strict = (!action.script.stops_at_failure()).then_some(false);
        }
        Typed { of, rest: options }
    }
}

/// Reads the field `order`.
pub fn read_order(text: &str) -> rscaler_model::Order {
    let key = text.strip_prefix('-').unwrap_or(text);
    rscaler_model::Order { label: (key != "name").then(|| key.to_string()), is_reversed: key != text }
}
