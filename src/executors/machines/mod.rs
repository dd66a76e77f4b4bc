//! Makes and deletes the machines of nodes. Each stage is reported to the log before the next one begins, so another peer can
//! continue where this one stopped. If a machine does not come into service, the control plane starts a run that deletes it.

mod balancers;
mod cloud_init;
mod console;
mod deploy;
mod order;
mod polling;
mod remove;

use std::sync::Arc;

use anyhow::{Context, anyhow, bail};
use parking_lot::Mutex;
use rscaler_command::Progress;
use rscaler_handle::Handle;
use rscaler_model::{Machine, MachineFacts, MachineReport, MachineStage, Name};

use super::Work;
use super::report::ReportOutcome;
use rscaler_cloud::Provider;
use rscaler_inventory::Targets;
use rscaler_providers::Providers;
use rscaler_ssh::Pool;

/// Executes [`rscaler_model::DeployNodeAction`]s and [`rscaler_model::RemoveNodeAction`]s.
pub(super) struct MachineExecutor {
    handle: Handle,
    targets: Arc<Targets>,
    pool: Pool,
    providers: Arc<Providers>,
}

/// The machine of a task, with its provider.
struct Job {
    node: Name,
    /// The machine and its additional facts, as they were when the attempt began.
    machine: Arc<Machine>,
    facts: Arc<MachineFacts>,
    provider: Arc<dyn Provider>,
    /// The last reported reason why the machine waits.
    waiting: Mutex<Option<String>>,
}

impl MachineExecutor {
    /// Creates an executor that connects to new nodes through `pool`.
    pub(super) fn new(
        handle: Handle,
        targets: Arc<Targets>,
        pool: Pool,
        providers: Arc<Providers>,
    ) -> MachineExecutor {
        MachineExecutor { handle, targets, pool, providers }
    }

    async fn job(&self, work: &Work) -> anyhow::Result<Job> {
        // Read the latest state, because an earlier part of the run may have ended on another peer a moment ago.
        self.handle.linearize().await?;
        let node = work.task.node.clone().context("the task has no host")?;
        let (machine, facts) = self.handle.read(|state| {
            let facts = state.machine_facts(&node).cloned().unwrap_or_default();
            (state.machine(&node).cloned(), facts)
        });
        let machine = machine.with_context(|| format!("host `{node}` has no machine any more"))?;
        if machine.run != Some(work.task.run) {
            bail!("this run has given up the machine of host `{node}`");
        }
        let provider = self.providers.of(&machine.source).await.map_err(|error| anyhow!(error))?;
        let waiting = Mutex::new(facts.waiting.as_ref().map(|waiting| waiting.reason.clone()));
        Ok(Job { node, machine, facts, provider, waiting })
    }
}

/// Reports how far the machine has come.
async fn report(work: &Work, report: MachineReport) -> anyhow::Result<()> {
    match work.reports.send([Progress::Machine(report)]).await {
        ReportOutcome::Taken => Ok(()),
        ReportOutcome::Refused => {
            Err(anyhow!("the control plane has given up this machine, or its cluster was deleted"))
        }
        ReportOutcome::Lapsed => Err(anyhow!("this peer's session is over")),
    }
}

async fn reached(work: &Work, stage: MachineStage) -> anyhow::Result<()> {
    report(work, MachineReport::Reached(stage)).await
}
