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
mod script;

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use async_trait::async_trait;
use parking_lot::Mutex;
use rscaler_raft::command::{Ending, EndingResult};
use rscaler_raft::handle::Handle;
use rscaler_raft::model::{FabricAction, Name, RunId, Task};
use serde_json::json;
use tokio::sync::OnceCell;
use tokio::time::sleep_until;

use self::idle::IdleScripts;
use self::job::Job;
use self::script::{Script, Source};
use super::variables::Variables;
use super::{Executor, Work, ending};
use crate::inventory::Targets;
use crate::python::Python;
use crate::ssh::Pool;

pub(crate) use listing::list_text;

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
    started: OnceCell<Result<Script, String>>,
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

    async fn run(&self, node: &Name, action: &FabricAction, work: &Work) -> Result<Ending, String> {
        let python = self.python.as_ref().ok_or("this peer has no Python")?;
        let shared = self.script(work);
        let starting = shared.started.get_or_init(|| async {
            match self.idle.take(&Source::of(&self.handle, action)) {
                Some(script) => {
                    script.files.notes.iter().for_each(|note| work.output.note(note));
                    Ok(script)
                }
                None => Script::start(&self.handle, python, action, &work.output).await,
            }
        });
        let script = tokio::select! {
            biased;
            () = work.cancel.cancelled() => {
                return Ok(ending(EndingResult::Cancelled, None, "it was cancelled before its script began"));
            }
            () = sleep_until(work.deadline) => {
                let reason = "its script did not begin: this peer was still preparing Fabric. Does pip reach its package index?";
                return Ok(ending(EndingResult::TimedOut, None, reason));
            }
            script = starting => script.as_ref().map_err(String::clone)?,
        };
        let password = self.targets.sudo_password(node).map_err(|error| error.to_string())?;
        if let Some(password) = &password {
            work.output.hide(password.expose().as_bytes());
        }
        let endpoint = self.targets.endpoint(node).map_err(|error| error.to_string())?;
        let variables = Variables::of(&self.handle, work)?;
        let request = json!({
            "parameters": variables.parameters,
            "environment": variables.environment(),
            "fabfile": script.files.script,
            "tasks": action.tasks,
            "host": node,
            "step_nodes": self.step_nodes(&work.task),
            "user": endpoint.user,
            "sudo_password": password.as_ref().map(|password| password.expose()),
            "parallel": false,
        });
        Job { script, request, targets: &self.targets, pool: &self.pool }.run(work).await
    }

    /// The nodes of the task's step if it is the first task of the step. Else only the first node and its own, because there may be
    /// thousands.
    fn step_nodes(&self, task: &Task) -> Vec<serde_json::Value> {
        self.handle.read(|state| {
            let step = state.run(task.run).and_then(|run| run.steps.get(task.step as usize));
            let tasks = step.into_iter().flat_map(|step| step.tasks.iter());
            let is_first = step.is_some_and(|step| step.tasks.first == task.id);
            let tasks =
                tasks.take(if is_first { usize::MAX } else { 1 }).chain((!is_first).then_some(task.id));
            let describe = |name: Name| {
                let node = state.node(&name);
                let profile = node.and_then(|node| state.ssh_profile(node.ssh_profile.as_ref()?));
                json!({
                    "name": name,
                    "hostname": node.map(|node| &node.hostname),
                    "port": node.and_then(|node| node.port).or(profile.map(|profile| profile.port)),
                    "user": profile.map(|profile| &profile.user),
                })
            };
            tasks.filter_map(|task| state.task(task)?.node.clone()).map(describe).collect()
        })
    }

    /// The script of this task's step.
    fn script(&self, work: &Work) -> Arc<StepScript> {
        let mut scripts = self.scripts.lock();
        scripts.retain(|_, script| script.strong_count() > 0);
        let entry = scripts.entry((work.task.run, work.task.step)).or_default();
        let is_usable = |started: &Result<Script, String>| started.as_ref().map_or(true, Script::is_running);
        let usable = entry.upgrade().filter(|script| script.started.get().is_none_or(is_usable));
        usable.unwrap_or_else(|| {
            let new = Arc::new(StepScript { started: OnceCell::new(), idle: Arc::downgrade(&self.idle) });
            *entry = Arc::downgrade(&new);
            new
        })
    }
}

#[async_trait]
impl Executor<FabricAction> for FabricExecutor {
    async fn execute(&self, action: &FabricAction, work: &Work) -> Ending {
        let Some(node) = &work.task.node else {
            return ending(EndingResult::Failed, None, "a Fabric script needs a node");
        };
        match self.run(node, action, work).await {
            Ok(ended) => ended,
            Err(why) => ending(EndingResult::Failed, None, why),
        }
    }
}
