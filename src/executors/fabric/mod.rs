//! Runs Fabric scripts.
//!
//! ```text
//!  this peer                          confined processes                 nodes
//!  [`Script`] ----- starts -------->  rscaler_fabric serve
//!                                       | forks for each node
//!  job.rs <--- questions, result -----  job \
//!  [`Gateway`] <------ SSH -----------  job ------------------------->   sshd
//! ```
//!
//! A script has no keys and no access to the files of this peer. It reaches nodes only through the gateway of its task, as long
//! as the task runs. `python/rscaler_fabric` adapts Fabric to that.

mod environments;
mod idle;
mod job;
mod listing;
mod package;
mod pipes;
mod script;
mod step;

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use anyhow::{Context, anyhow};
use async_trait::async_trait;
use parking_lot::Mutex;
use rscaler_command::{Ending, EndingResult};
use rscaler_handle::Handle;
use rscaler_model::{FabricAction, RunId};
use serde_json::json;
use tokio::sync::OnceCell;

use self::idle::IdleScripts;
use self::job::Job;
use self::script::{Script, Source};
use self::step::Step;
use super::control::forget_failed_nodes;
use super::preparation::{Reasons, Unfinished, while_wanted};
use super::variables::{Results, Variables};
use super::{Executor, Work, ending};
use rscaler_inventory::Targets;
use rscaler_sandbox::python::Python;
use rscaler_ssh::{Pool, Secret};

pub use listing::list_in_project;
pub use listing::list_text;

pub(crate) struct FabricExecutor {
    handle: Handle,
    targets: Arc<Targets>,
    pool: Pool,
    /// The interpreter. `None` if this peer has none, and should not have got the task.
    python: Option<Python>,
    /// The scripts that run, by run and step. The tasks of a step share one.
    scripts: Mutex<HashMap<(RunId, u32), Weak<StepScript>>>,
    idle: Arc<IdleScripts>,
}

/// The script of a step. When the step's last task on this peer has ended, it is kept for the next run.
struct StepScript {
    /// Empty until it has started, or can't start.
    started: OnceCell<anyhow::Result<Script>>,
    idle: Weak<IdleScripts>,
}

impl Drop for StepScript {
    fn drop(&mut self) {
        if let (Some(Ok(script)), Ok(runtime)) = (self.started.take(), tokio::runtime::Handle::try_current())
        {
            runtime.spawn(IdleScripts::keep(Weak::clone(&self.idle), script));
        }
    }
}

impl FabricExecutor {
    /// Creates an executor that runs scripts with the interpreter `python`.
    pub(crate) fn new(handle: Handle, targets: Arc<Targets>, pool: Pool, python: Option<Python>) -> Self {
        FabricExecutor { handle, targets, pool, python, scripts: Mutex::default(), idle: Arc::default() }
    }

    async fn run(&self, action: &FabricAction, work: &Work) -> Result<Ending, Unfinished> {
        let python = self.python.as_ref().context("this peer has no Python")?;
        let step = self.handle.read(|state| Step::of(state, work))?;
        forget_failed_nodes(work).await;
        let shared = self.script(work);
        let starting = shared.started.get_or_init(|| async {
            let source = Source::of(&self.handle, action, work).await?;
            match self.idle.take(&source) {
                Some(script) => {
                    script.files.notes.iter().for_each(|note| work.output.note(note));
                    Ok(script)
                }
                None => Script::start(&self.handle, python, source, action, work).await,
            }
        });
        let reasons = Reasons {
            cancelled: "it was cancelled before its script began",
            timed_out: "its script did not begin: this peer was still preparing its packages. Does pip reach its package index?",
        };
        // All tasks of the step share the result of the start, so each gets a copy of its error.
        let started = async { starting.await.as_ref().map_err(|error| anyhow!("{error:#}")) };
        let script = while_wanted(work, reasons, started).await?;
        let targets = self.targets.for_action(&work.action);
        let request = self.request(action, work, &step, &targets)?;
        let ended =
            Job { script, request, step: &step, targets: &targets, pool: &self.pool }.run(work).await?;
        // A health check is about the node, so it has to run in the node's own task.
        if ended.result == EndingResult::Follows && work.action.spread.health.is_some() {
            let first = step.first.map(|first| first.to_string()).unwrap_or_default();
            let warning = format!("the script runs for all hosts in the task of {first}: see its result");
            return Ok(ending(EndingResult::Succeeded, Some(0), warning));
        }
        Ok(ended)
    }

    /// Builds the request that `python/rscaler_fabric/job.py` describes, except for the paths.
    fn request(
        &self,
        action: &FabricAction,
        work: &Work,
        step: &Step,
        targets: &Targets,
    ) -> anyhow::Result<serde_json::Value> {
        let node = work.task.node.as_ref().or(step.first.as_ref());
        let endpoint = node.map(|node| targets.endpoint(node)).transpose()?;
        let password = node.map(|node| targets.sudo_password(node)).transpose()?.flatten();
        if let Some(password) = &password {
            work.output.hide(password.expose().as_bytes());
        }
        let variables = Variables::of(&self.handle, work)?;
        Ok(json!({
            "parameters": variables.parameters,
            "environment": variables.environment(),
            "results": Results::of(&self.handle, work, if work.task.node.is_some() { work.task.node.as_slice() } else { &step.nodes })?,
            "tasks": action.tasks,
            "host": node,
            "step": step,
            "user": endpoint.as_ref().map(|endpoint| &endpoint.user),
            "sudo_password": password.as_ref().map(Secret::expose),
            "is_check": self.handle.read(|state| state.is_test(&work.task)),
        }))
    }

    /// The script of this task's step.
    fn script(&self, work: &Work) -> Arc<StepScript> {
        let mut scripts = self.scripts.lock();
        scripts.retain(|_, script| script.strong_count() > 0);
        let entry = scripts.entry((work.task.run, work.task.step)).or_default();
        let usable = entry.upgrade().filter(|script| !script.has_exited());
        usable.unwrap_or_else(|| {
            let new = Arc::new(StepScript { started: OnceCell::new(), idle: Arc::downgrade(&self.idle) });
            *entry = Arc::downgrade(&new);
            new
        })
    }
}

impl StepScript {
    /// Whether its process was started, and has ended since.
    fn has_exited(&self) -> bool {
        matches!(self.started.get(), Some(Ok(script)) if !script.is_running())
    }
}

#[async_trait]
impl Executor<FabricAction> for FabricExecutor {
    async fn execute(&self, action: &FabricAction, work: &Work) -> Ending {
        self.run(action, work).await.unwrap_or_else(Ending::from)
    }
}
