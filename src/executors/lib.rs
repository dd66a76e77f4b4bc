//! Carries out the tasks that are assigned to this peer.
//!
//! ```text
//!  commit ---> Notice::Task ---> [dispatch] ---> [attempt]: Started -> committed? -> Executor::execute -> Finished
//!                                                   |  output, in batches            |
//!                                                   v                                v
//!                                                [report]: batches of reports ---> the log
//! ```
//!
//! Nothing polls: a task starts when the log entry that assigned it to this peer is applied here. An executor makes one
//! attempt, with one deadline and bounded output. It keeps no state and does not retry; the control plane decides about retries
//! when it applies the reports. Nothing runs before the control plane has accepted `Started`, and nothing new begins without a
//! valid lease. Work in progress goes on until the session is over.
//!
//! For a new kind of action, add an [`Executor`] and its lines in [`Executors`]. If a command can do the work, as in `copy.rs`,
//! build that command instead.

mod add_node;
mod ansible;
mod archive;
mod attempt;
mod command;
mod control;
mod copy;
mod data_lines;
mod dispatch;
mod download;
pub mod fabric;
mod inspection;
mod installs;
mod jmx_invoke;
mod kept_files;
mod machines;
pub mod messages;
mod output;
mod pause;
mod preparation;
mod projects;
mod prompts;
mod puppet;
mod releases;
mod report;
mod requirements;
mod run_secrets;
mod temporary;
mod terminal;
mod tree;
mod variables;
mod workspace;

use std::sync::Arc;

use async_trait::async_trait;
use rscaler_command::{Ending, EndingResult};
use rscaler_handle::Handle;
use rscaler_model::{Action, ActionKind, Name, Task, TaskCheckpoint, TaskFailure, Tool};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::releases::{check, verify};
use rscaler_inventory::{JvmTargets, Targets};
use rscaler_jvm::Jvms;
use rscaler_lease::Permit;
use rscaler_providers::Providers;
use rscaler_sandbox::python::Python;
use rscaler_ssh::Pool;

pub use dispatch::{Dispatcher, Options};
pub(crate) use output::OutputSink;
#[cfg(any(test, feature = "fuzz"))]
pub use output::fuzz_output;
pub use pause::PauseExecutor;
pub use prompts::Answer;
pub(crate) use prompts::Asker;
pub use prompts::NotWaiting;
pub use prompts::Prompts;
pub(crate) use report::Reports;
pub use temporary::delete_abandoned;
pub use terminal::Terminal;
pub use terminal::TerminalError;
pub use terminal::Terminals;

/// Carries out actions of one kind, `A`.
#[async_trait]
pub trait Executor<A>: Send + Sync + 'static {
    /// Makes one attempt and returns its result. Must end soon after [`Work::cancel`], and by itself at [`Work::deadline`]. If
    /// the future is dropped, it stops what it started, as far as possible without waiting.
    async fn execute(&self, action: &A, work: &Work) -> Ending;

    /// Runs before the attempt is reported as started, so it must change nothing, and end within 20 seconds.
    async fn before_start(&self, _task: &Task) {}
}

/// One attempt at a task.
pub struct Work {
    /// The task, as it was when this attempt started.
    pub task: Arc<Task>,
    /// How far earlier attempts have come.
    pub checkpoint: Option<TaskCheckpoint>,
    /// The failure of the last attempt that has started before this one.
    pub earlier_failure: Option<TaskFailure>,
    /// The action, as it was when the run was created.
    pub action: Arc<Action>,
    /// Takes the task's output. Never waits.
    pub output: OutputSink,
    /// Sends the task's questions to people, and receives their answers.
    pub asker: Asker,
    /// Reports what the task has reached or made, besides its output.
    pub reports: Reports,
    /// Cancelled when the attempt must end.
    pub cancel: CancellationToken,
    /// When the attempt's time is over.
    pub deadline: Instant,
    permit: Permit,
}

impl Work {
    /// Waits until this peer may begin another action with side effects. Returns false if its session is over. Cancel safe.
    pub async fn may_act(&self) -> bool {
        self.permit.granted().await
    }

    /// Whether a person or a token has started its run, rather than a trigger, a schedule or a webhook.
    fn is_requested(&self, handle: &Handle) -> bool {
        handle.read(|state| state.run(self.task.run).is_some_and(|run| run.cause.origin().actor.is_client()))
    }
}

/// The parts of a peer that executors work with.
pub struct Context {
    /// The replicated state.
    pub handle: Handle,
    /// How to reach nodes.
    pub targets: Arc<Targets>,
    /// The kept SSH connections.
    pub pool: Pool,
    /// How to reach JVMs.
    pub jvm_targets: Arc<JvmTargets>,
    /// The connections to JVMs.
    pub jvms: Arc<Jvms>,
    /// Absent if this peer has no Python.
    pub python: Option<Python>,
    /// The clouds that this peer can use.
    pub providers: Arc<Providers>,
    /// The terminals that people have open through this peer.
    pub terminals: Arc<Terminals>,
}

/// Carries out any action, with the executor of its kind.
pub struct Executors {
    command: command::CommandExecutor,
    jmx_invoke: jmx_invoke::JmxInvokeExecutor,
    fabric: fabric::FabricExecutor,
    ansible: ansible::AnsibleExecutor,
    puppet: puppet::PuppetExecutor,
    add_node: add_node::AddNodeExecutor,
    machines: machines::MachineExecutor,
    messages: messages::MessageExecutor,
    projects: projects::ProjectExecutor,
    verify: verify::VerifyExecutor,
    check: check::CheckExecutor,
    handle: Handle,
    terminals: Arc<Terminals>,
}

impl Executors {
    /// One executor for each type of action.
    pub fn new(context: Context) -> Executors {
        let Context { handle, targets, pool, jvm_targets, jvms, python, providers, terminals } = context;
        Executors {
            command: command::CommandExecutor::new(handle.clone(), targets.clone(), pool.clone()),
            jmx_invoke: jmx_invoke::JmxInvokeExecutor::new(handle.clone(), jvm_targets, jvms),
            fabric: fabric::FabricExecutor::new(
                handle.clone(),
                targets.clone(),
                pool.clone(),
                python.clone(),
            ),
            puppet: puppet::PuppetExecutor::new(
                command::CommandExecutor::new(handle.clone(), targets.clone(), pool.clone()),
                python.clone(),
            ),
            ansible: ansible::AnsibleExecutor::new(handle.clone(), targets.clone(), pool.clone(), python),
            add_node: add_node::AddNodeExecutor::new(handle.clone(), targets.clone(), pool.clone()),
            messages: messages::MessageExecutor(handle.clone()),
            projects: projects::ProjectExecutor::new(handle.clone()),
            verify: verify::VerifyExecutor::new(handle.clone()),
            check: check::CheckExecutor::new(handle.clone()),
            handle: handle.clone(),
            machines: machines::MachineExecutor::new(handle, targets, pool, providers),
            terminals,
        }
    }
}

#[async_trait]
impl Executor<ActionKind> for Executors {
    async fn before_start(&self, task: &Task) {
        self.check.read_before_change(task).await;
    }

    async fn execute(&self, action: &ActionKind, work: &Work) -> Ending {
        if let Err(ended) = releases::inputs::provide(&self.handle, &self.projects, work).await {
            return ended;
        }
        if let Err(ended) = self.check.may_change(work).await {
            return ended;
        }
        let ended = match action {
            ActionKind::Command(action) => self.command.execute(action, work).await,
            ActionKind::Pause(action) => PauseExecutor.execute(action, work).await,
            ActionKind::JmxInvoke(action) => self.jmx_invoke.execute(action, work).await,
            ActionKind::Copy(action) => self.command.execute(&copy::command(action, &work.task), work).await,
            ActionKind::Fabric(action) => self.fabric.execute(action, work).await,
            ActionKind::Puppet(action) => self.puppet.execute(action, work).await,
            ActionKind::Ansible(action) => self.ansible.execute(action, work).await,
            ActionKind::AddNode(action) => self.add_node.execute(action, work).await,
            ActionKind::Terminal(action) => self.terminals.execute(action, work).await,
            ActionKind::DeployNode(action) => self.machines.execute(action, work).await,
            ActionKind::RemoveNode(action) => self.machines.execute(action, work).await,
            ActionKind::Webhook(action) => self.messages.execute(action, work).await,
            ActionKind::Email(action) => self.messages.execute(action, work).await,
            ActionKind::SyncProject(action) => self.projects.execute(action, work).await,
            ActionKind::Verify(action) => self.verify.execute(action, work).await,
            ActionKind::Check(action) => self.check.execute(action, work).await,
            ActionKind::Reboot(action) => self.command.execute(action, work).await,
            ActionKind::InProject(action) => {
                match (self.projects.prepare(&action.project, work).await, &action.tool) {
                    (Err(ended), _) => ended,
                    (Ok(()), Tool::Fabric(action)) => self.fabric.execute(action, work).await,
                    (Ok(()), Tool::Ansible(action)) => self.ansible.execute(action, work).await,
                    (Ok(()), Tool::Puppet(action)) => self.puppet.execute(action, work).await,
                }
            }
        };
        match &work.action.spread.health {
            Some(health) if ended.result == EndingResult::Succeeded => {
                self.command.until_healthy(health, work).await.err().unwrap_or(ended)
            }
            _ => ended,
        }
    }
}

/// An ending with a reason.
pub(crate) fn ending(result: EndingResult, exit_code: Option<i32>, reason: impl Into<String>) -> Ending {
    let reason: String = reason.into();
    // Without a typed failure, the control plane would parse the reason, which may quote a script.
    let has_failed =
        matches!(result, EndingResult::Failed | EndingResult::Refused | EndingResult::Postponed { .. });
    let failure = has_failed.then_some(TaskFailure::Other);
    Ending {
        result,
        exit_code,
        reason: Some(reason).filter(|reason| !reason.is_empty()),
        added_node: None,
        failure,
    }
}

/// The ending of an attempt that has failed. Its reason is the error, followed by the error's causes.
pub(crate) fn failed_ending(error: impl Into<anyhow::Error>) -> Ending {
    ending(EndingResult::Failed, None, format!("{:#}", error.into()))
}

/// The ending of an attempt that has started nothing, because it got no connection to its host.
pub(crate) fn unreachable(node: &Name, error: String) -> Ending {
    let failure = Some(TaskFailure::Unreachable(vec![node.clone()]));
    Ending { failure, ..ending(EndingResult::Failed, None, error) }
}

#[cfg(test)]
mod executors_test;
