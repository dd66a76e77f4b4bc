//! Makes a machine for a new node, and puts it into service.

use std::time::Duration;

use async_trait::async_trait;
use rscaler_raft::command::{Ending, EndingResult};
use rscaler_raft::model::{DeployNodeAction, DeployPart, MachineReport, MachineStage, Name, Stream};
use tokio::time::Instant;

use super::patience::{ask, pause, until};
use super::{Job, MachineExecutor, reached, report};
use crate::executors::{Executor, Work, ending};
use crate::providers::{InstanceState, LaunchResult, Launched, Order};
use crate::ssh::exec::{CommandEnd, Request};
use crate::ssh::{Connection, HostKeyPolicy};

/// How often the provider is asked about a machine.
const LOOK_PAUSE: Duration = Duration::from_secs(2);
/// The pause after a login that failed.
const LOGIN_PAUSE: Duration = Duration::from_secs(1);
/// The pause if the provider has no capacity for any choice of the profile.
const CAPACITY_PAUSE: Duration = Duration::from_secs(30);
/// How much is shown of the console of a machine that does not become ready.
const CONSOLE_LINES: usize = 15;
/// Waits until the machine has prepared itself, if it does that. cloud-init returns 2 if it recovered from errors.
const UNTIL_PREPARED: &str = "command -v cloud-init >/dev/null || exit 0\n\
    cloud-init status --wait >/dev/null 2>&1; s=$?\n\
    [ $s = 0 ] || [ $s = 2 ] || { cloud-init status --long; exit 1; }";
const ANSWER_BYTES_MAX: usize = 4096;

#[async_trait]
impl Executor<DeployNodeAction> for MachineExecutor {
    async fn execute(&self, action: &DeployNodeAction, work: &Work) -> Ending {
        let done = match action.part {
            DeployPart::Launch => self.launch(work).await,
            DeployPart::EnterService => self.enter_service(work).await,
        };
        match done {
            Ok(node) => Ending { added_node: Some(node), ..ending(EndingResult::Succeeded, None, "") },
            Err(_) if work.cancel.is_cancelled() => ending(EndingResult::Cancelled, None, "it was cancelled"),
            Err(why) => ending(EndingResult::Failed, None, why),
        }
    }
}

impl MachineExecutor {
    /// Makes the machine and waits until a peer can log in. Returns the name of its node.
    async fn launch(&self, work: &Work) -> Result<Name, String> {
        let job = self.job(work).await?;
        let launched = self.order(&job, work).await?;
        if let Err(why) = self.until_ready(&job, &launched, work).await {
            let console = job.provider.console(&launched.instance).await.ok().flatten().unwrap_or_default();
            let lines: Vec<&str> = console.trim_end().lines().collect();
            for line in &lines[lines.len().saturating_sub(CONSOLE_LINES)..] {
                work.output.write(Stream::Stderr, format!("console: {line}\n").as_bytes());
            }
            return Err(format!("{} did not become ready: {why}", launched.instance));
        }
        reached(work, MachineStage::Reachable).await?;
        Ok(job.node)
    }

    /// Orders the machine, unless an earlier attempt has done so.
    async fn order(&self, job: &Job, work: &Work) -> Result<Launched, String> {
        if let Some(instance) = &job.machine.instance {
            work.output.note(&format!("an earlier attempt has started {instance}"));
            return Ok(Launched { instance: instance.clone(), details: job.machine.details.clone() });
        }
        let mut order = Order {
            node: job.node.clone(),
            cluster: job.machine.cluster.clone(),
            token: job.machine.token.clone().unwrap_or_else(|| format!("{:032x}", rand::random::<u128>())),
            number: work.task.run.0,
        };
        let launched = loop {
            // The token is stored first. If this peer dies before the answer comes, the next one finds the machine by its token.
            report(work, MachineReport::Requested { token: order.token.clone() }).await?;
            match ask(work, "start a machine", || job.provider.launch(&order)).await? {
                LaunchResult::Made(launched) => break launched,
                LaunchResult::NoCapacity { reason, next, is_last } => {
                    work.output.note(&reason);
                    if is_last {
                        pause(work, CAPACITY_PAUSE).await.map_err(|why| format!("{why}: {reason}"))?;
                    }
                    order.token = next;
                }
            }
        };
        let Launched { instance, details } = launched.clone();
        work.output.note(&format!("started {instance} ({details})"));
        report(work, MachineReport::Made { instance, details }).await?;
        Ok(launched)
    }

    async fn until_ready(&self, job: &Job, launched: &Launched, work: &Work) -> Result<(), String> {
        let (hostname, port) = loop {
            match ask(work, "look at the machine", || job.provider.describe(&launched.instance)).await? {
                InstanceState::Starting => pause(work, LOOK_PAUSE).await?,
                InstanceState::Running { hostname, port, .. } => break (hostname, port),
                InstanceState::Stopped(why) | InstanceState::Gone(why) => return Err(why),
                InstanceState::Missing => return Err("the provider does not know it any more".to_string()),
            }
        };
        work.output.note(&format!("it runs at {hostname}"));
        report(work, MachineReport::Started { hostname, port }).await?;
        // The last report has created the node, and this peer may not know it yet.
        self.handle.linearize().await.map_err(|error| error.to_string())?;
        let endpoint = self.targets.endpoint(&job.node).map_err(|error| error.to_string())?;
        if matches!(endpoint.host_key, HostKeyPolicy::Strict) {
            self.record_console_keys(job, &launched.instance, work).await?;
        }
        let connection = self.log_in(&job.node, work).await?;
        let time = until(work).saturating_duration_since(Instant::now());
        let request = Request { timeout: time, ..Request::new(UNTIL_PREPARED) };
        let ran = async { connection.exec(request).await?.collect(ANSWER_BYTES_MAX).await };
        match ran.await {
            Ok((finished, ..)) if finished.outcome == CommandEnd::Exited(0) => Ok(()),
            Ok((_, output, _)) => {
                Err(format!("cloud-init failed: {}", String::from_utf8_lossy(output.trim_ascii())))
            }
            Err(error) => Err(error.to_string()),
        }
    }

    async fn log_in(&self, node: &Name, work: &Work) -> Result<Connection, String> {
        let mut last = String::new();
        loop {
            let endpoint = self.targets.endpoint(node).map_err(|error| error.to_string())?;
            match self.pool.dedicated(&endpoint).await {
                Ok(connection) => return Ok(connection),
                Err(error) => {
                    if error.to_string() != last {
                        last = error.to_string();
                        work.output.note(&format!("could not log in yet: {last}"));
                    }
                    pause(work, LOGIN_PAUSE).await.map_err(|why| format!("{why}: {error}"))?;
                }
            }
        }
    }

    async fn enter_service(&self, work: &Work) -> Result<Name, String> {
        let job = self.job(work).await?;
        reached(work, MachineStage::Configured).await?;
        let instance = job.machine.instance.as_ref().ok_or("its machine is not known")?;
        ask(work, "register it with its load balancers", || job.provider.enter_service(instance)).await?;
        let mut last = String::new();
        while let Some(why) = ask(work, "ask for its health", || job.provider.why_unhealthy(instance)).await?
        {
            if why != last {
                work.output.note(&format!("not healthy yet: {why}"));
                last.clone_from(&why);
            }
            pause(work, LOOK_PAUSE).await.map_err(|over| format!("{over}, and it is not healthy: {why}"))?;
        }
        reached(work, MachineStage::InService).await?;
        Ok(job.node)
    }
}
