//! Makes a machine for a new node, and puts it into service.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use async_trait::async_trait;
use rscaler_command::{Ending, EndingResult};
use rscaler_model::{
    ActionKind, DeployNodeAction, DeployPart, MachineReport, MachineSource, MachineStage, Name, OrderMiss,
    Stream,
};
use rscaler_util::backoff::varied_pause;
use tokio::time::{Instant, sleep, timeout_at};

use super::cloud_init::{NotPrepared, until_prepared};
use super::polling::{PollBackoff, pause, until};
use super::{Job, MachineExecutor, balancers, reached, report};
use crate::{Executor, Work, ending, failed_ending};
use rscaler_cloud::InstanceState;
use rscaler_ssh::{ConnectFailure, Connection, HostKeyError, HostKeyPolicy};

/// The pauses after logins that failed.
const LOGIN_PAUSE: Duration = Duration::from_secs(1);
const LOGIN_PAUSE_MAX: Duration = Duration::from_secs(4);
/// While logins fail, the provider is asked at this interval whether the machine still runs.
const ALIVE_PERIOD: Duration = Duration::from_secs(60);
/// A wait for cloud-init is reported only after this time, because each report is an entry in the log.
const REPORT_WAIT_AFTER: Duration = Duration::from_secs(2);
/// How much is shown of the console of a machine that does not become ready.
const CONSOLE_LINES: usize = 15;

#[async_trait]
impl Executor<DeployNodeAction> for MachineExecutor {
    async fn execute(&self, action: &DeployNodeAction, work: &Work) -> Ending {
        if let Some(host) = &action.pool_host
            && self.handle.read(|state| {
                state.free_hosts(std::slice::from_ref(host), work.task.node.as_ref()).is_empty()
            })
        {
            let why = format!("{host} is not checked, because a host uses this address");
            work.output.note(&why);
            return ending(EndingResult::Succeeded, None, &why);
        }
        let done = match action.part {
            DeployPart::Launch | DeployPart::Check => self.launch(work).await,
            DeployPart::EnterService => self.enter_service(work).await,
        };
        match done {
            Ok(node) => Ending { added_node: Some(node), ..ending(EndingResult::Succeeded, None, "") },
            Err(_) if work.cancel.is_cancelled() => ending(EndingResult::Cancelled, None, "it was cancelled"),
            Err(error) => failed_ending(error),
        }
    }
}

/// What has become of a machine that was starting.
enum Start {
    /// It runs at this host name and port.
    Running(String, Option<u16>),
    /// The provider has ended it because it lacks capacity, and gives this reason.
    NoCapacity(String),
}

impl MachineExecutor {
    /// Makes the machine and waits until a peer can log in. Returns the name of its node.
    async fn launch(&self, work: &Work) -> anyhow::Result<Name> {
        let job = self.job(work).await?;
        let mut missed = None;
        let (instance, ready) = loop {
            let instance = self.order(&job, work, missed.take()).await?.instance;
            let ready = match until_running(&job, &instance, work).await {
                Ok(Start::Running(hostname, port)) => {
                    self.until_ready(&job, &instance, hostname, port, work).await
                }
                Ok(Start::NoCapacity(why)) => {
                    missed = Some((OrderMiss::Capacity, format!("{instance} has got no capacity: {why}")));
                    continue;
                }
                Err(error) => Err(error),
            };
            break (instance, ready);
        };
        if let Err(error) = ready {
            let console = job.provider.console(&instance).await.ok().flatten().unwrap_or_default();
            let lines: Vec<&str> = console.trim_end().lines().collect();
            for line in &lines[lines.len().saturating_sub(CONSOLE_LINES)..] {
                work.output.write(Stream::Stderr, format!("console: {line}\n").as_bytes());
            }
            return Err(error.context(format!("{instance} did not become ready")));
        }
        work.output.note("a peer has logged in");
        reached(work, MachineStage::Reachable).await?;
        Ok(job.node)
    }

    async fn until_ready(
        &self,
        job: &Job,
        instance: &str,
        hostname: String,
        port: Option<u16>,
        work: &Work,
    ) -> anyhow::Result<()> {
        work.output.note(&format!("it runs at {hostname}"));
        report(work, MachineReport::Started { hostname, port }).await?;
        // The last report has created the node, and this peer may not know it yet.
        self.handle.linearize().await?;
        let endpoint = self.targets.endpoint(&job.node)?;
        if matches!(endpoint.host_key, HostKeyPolicy::Strict) && !job.provider.is_pool() {
            self.record_console_keys(job, instance, work).await?;
        }
        // This is a loop, because the user data may reboot the machine, even more than once.
        loop {
            let connection = self.log_in(job, instance, work).await?;
            let prepared = until_prepared(&connection, until(work).saturating_duration_since(Instant::now()));
            let report_until_cancelled = async {
                sleep(REPORT_WAIT_AFTER).await;
                job.report_waiting(work, "waiting", "cloud-init has not finished").await;
                work.cancel.cancelled().await;
            };
            let prepared = tokio::select! {
                prepared = prepared => prepared,
                () = report_until_cancelled => bail!("it was cancelled"),
            };
            match prepared {
                Ok(()) => return Ok(()),
                Err(NotPrepared::Failed(why)) => bail!(why),
                Err(NotPrepared::Interrupted(why)) => {
                    job.report_waiting(work, "waiting", &format!("it seems to reboot: {why}")).await;
                    pause(work, LOGIN_PAUSE_MAX).await.map_err(|over| anyhow!("{over}: {why}"))?;
                }
            }
        }
    }

    async fn log_in(&self, job: &Job, instance: &str, work: &Work) -> anyhow::Result<Connection> {
        let mut failures = 0;
        let mut seen_alive = Instant::now();
        loop {
            let mut endpoint = self.targets.endpoint(&job.node)?;
            let is_first_login = self.records_key(job, work);
            if is_first_login {
                Arc::make_mut(&mut endpoint).host_key = HostKeyPolicy::AcceptNew;
            }
            let why = match self.pool.dedicated(&endpoint).await {
                Ok(connection) => {
                    if is_first_login {
                        work.output.note(&format!("the key of {instance} is recorded for its pool"));
                    }
                    return Ok(connection);
                }
                Err(rscaler_ssh::Error::HostKey(HostKeyError::Unknown { offered, .. }))
                    if job.provider.is_pool() =>
                {
                    let profile = job.machine.source.profile().map_or("", |(_, name)| name.as_str());
                    bail!(
                        "its host key {offered} is not recorded: `rscaler machines check {profile}` records the keys of a pool"
                    );
                }
                Err(error @ rscaler_ssh::Error::HostKey(HostKeyError::Changed { .. }))
                    if job.provider.is_pool() =>
                {
                    bail!(
                        "{error}. For a standby host that was reinstalled: take it out of its pool, put it back, and run `rscaler machines check`"
                    );
                }
                Err(error @ rscaler_ssh::Error::HostKey { .. }) if job.provider.is_pool() => {
                    return Err(error.into());
                }
                Err(error) => describe_login_error(&error, &job.machine.source),
            };
            if is_check(work) && !job.provider.boots() {
                bail!(why);
            }
            job.report_waiting(work, "could not log in yet", &why).await;
            if seen_alive.elapsed() > ALIVE_PERIOD {
                if !job.provider.boots() {
                    bail!(why);
                }
                seen_alive = Instant::now();
                if let Ok(Ok(InstanceState::Stopped(why) | InstanceState::Gone(why))) =
                    timeout_at(until(work), job.provider.describe(instance)).await
                {
                    bail!(why);
                }
            }
            failures += 1;
            let time = varied_pause(failures, LOGIN_PAUSE, LOGIN_PAUSE_MAX);
            pause(work, time).await.map_err(|over| anyhow!("{over}: {why}"))?;
        }
    }

    /// Whether this is the check of a pool, by which a person trusts the key of a host that has none recorded.
    fn records_key(&self, job: &Job, work: &Work) -> bool {
        let ActionKind::DeployNode(deploy) = &work.action.kind else { return false };
        if !is_check(work) || !job.provider.is_pool() {
            return false;
        }
        self.handle.read(|state| {
            state.needs_recorded_keys(&deploy.ssh_profile) && state.host_keys(&job.node).is_empty()
        })
    }

    async fn enter_service(&self, work: &Work) -> anyhow::Result<Name> {
        let job = self.job(work).await?;
        reached(work, MachineStage::Configured).await?;
        let instance = job.machine.instance.as_ref().context("its machine is not known")?;
        let groups =
            self.handle.read(|state| rscaler_state::target_groups::arns_of(state, &job.machine.cluster));
        let wanted = job
            .ask(work, "find its load balancers", || job.provider.registrations(instance, &groups))
            .await?;
        // Store the load balancers before registering, so that the machine is later removed from each, even if this peer dies or the
        // profile changes.
        report(work, MachineReport::Registering(wanted.clone())).await?;
        balancers::join(&job, instance, &wanted, work).await?;
        reached(work, MachineStage::InService).await?;
        Ok(job.node.clone())
    }
}

fn is_check(work: &Work) -> bool {
    matches!(&work.action.kind, ActionKind::DeployNode(deploy) if deploy.part == DeployPart::Check)
}

async fn until_running(job: &Job, instance: &str, work: &Work) -> anyhow::Result<Start> {
    let mut backoff = PollBackoff::default();
    loop {
        match job.ask(work, "look at the machine", || job.provider.describe(instance)).await? {
            InstanceState::Starting => {
                job.report_waiting(work, "waiting", "its instance does not run yet").await;
                backoff.pause(work).await?;
            }
            InstanceState::Running { hostname, port, .. } => return Ok(Start::Running(hostname, port)),
            InstanceState::NoCapacity(why) => return Ok(Start::NoCapacity(why)),
            InstanceState::Stopped(why) | InstanceState::Gone(why) => bail!(why),
            InstanceState::Missing => bail!("the provider does not know it any more"),
        }
    }
}

/// Why a login has failed. The two usual reasons of a new machine are put in plain words.
fn describe_login_error(error: &rscaler_ssh::Error, source: &MachineSource) -> String {
    if let rscaler_ssh::Error::Unreachable { host, cause, .. } = error
        && let Some((host, port)) = host.rsplit_once(':')
    {
        if *cause == ConnectFailure::Refused {
            return format!("port {port} of {host} refuses connections");
        }
        if *cause == ConnectFailure::NoAnswer {
            let is_ec2 = matches!(source, MachineSource::Ec2(_));
            let hint = if is_ec2 {
                "do its security groups let the peers in?"
            } else {
                "does it run, and does its firewall let the peers in?"
            };
            return format!("port {port} of {host} does not answer: {hint}");
        }
    }
    error.to_string()
}
