//! Takes the host keys of a new machine from its console. They come through the provider's API, so nobody on the network can
//! pose as the machine at the first login.

use std::time::Duration;

use anyhow::{Context, anyhow};
use rscaler_command::Command;
use rscaler_model::{Actor, MachineSource, Name};
use rscaler_ssh::{HostKeyPolicy, keys_on_console};
use tokio::time::Instant;

use super::polling::pause;
use super::{Job, MachineExecutor};
use crate::Work;

/// The first pause between two reads of the console. The pause grows, because each machine needs a request of its own.
const POLL_PAUSE: Duration = Duration::from_secs(5);
const POLL_PAUSE_MAX: Duration = Duration::from_secs(20);
/// How often the output says that it still waits.
const ADVICE_PAUSE: Duration = Duration::from_secs(120);

impl MachineExecutor {
    /// Waits until cloud-init has printed the host keys, and records them for the node.
    pub(super) async fn record_console_keys(
        &self,
        job: &Job,
        instance: &str,
        work: &Work,
    ) -> anyhow::Result<()> {
        let has_console = !matches!(job.machine.source, MachineSource::Profile(_));
        let place = if has_console { "its console shows" } else { "the script `list` prints" };
        let mut time = POLL_PAUSE;
        let mut next_advice = Instant::now();
        let keys = loop {
            let console = job.ask(work, "read its console", || job.provider.console(instance)).await?;
            if let Some(keys) = console.as_deref().and_then(keys_on_console) {
                break keys;
            }
            job.report_waiting(
                work,
                "waiting",
                &format!("{place} no host keys yet, which `host_key: strict` needs"),
            )
            .await;
            // The state is checked on each poll, because a person who sees the wait may change the profile or record a key.
            let has_key = self.handle.read(|state| !state.host_keys(&job.node).is_empty());
            if has_key || !self.checks_host_key_strictly(&job.node) {
                return Ok(());
            }
            if Instant::now() >= next_advice {
                work.output.note(&self.advice(job, work));
                next_advice = Instant::now() + ADVICE_PAUSE;
            }
            let missing = match console {
                _ if !has_console => {
                    "`list` prints no `host_keys`: print them, or use `host_key: accept-new`"
                }
                Some(_) => {
                    "its console shows no host keys: use an image with cloud-init, or `host_key: accept-new`"
                }
                None => {
                    "its console is still empty. Older instance types, such as t2 and m4, can need 20 minutes to show it: use a \
                     newer type, give the action a longer `timeout`, or use `host_key: accept-new`"
                }
            };
            pause(work, time).await.map_err(|why| anyhow!("{why}, and {missing}"))?;
            time = POLL_PAUSE_MAX.min(time + POLL_PAUSE);
        };
        let command = Command::SetHostKeys { node: job.node.clone(), keys };
        let recorded = self.handle.submit(Actor::Peer(self.handle.local()), command).await;
        recorded.map(drop).context("its host keys can't be recorded")
    }

    fn checks_host_key_strictly(&self, node: &Name) -> bool {
        self.targets.endpoint(node).is_ok_and(|endpoint| matches!(endpoint.host_key, HostKeyPolicy::Strict))
    }

    /// Says how long the wait for the keys may last, and how a person can end it.
    fn advice(&self, job: &Job, work: &Work) -> String {
        let node = &job.node;
        let profile = self.handle.read(|state| state.node(node)?.ssh_profile.clone());
        let profile = profile.map_or_else(|| "PROFILE".to_string(), |name| name.to_string());
        let minutes = work.deadline.saturating_duration_since(Instant::now()).as_secs().div_ceil(60);
        format!(
            "it waits up to {minutes} min more for the keys. To go on now, record one with `rscaler host-keys set {node} KEY`, or \
             trust the first key of all hosts of the profile with `rscaler patch ssh-profile {profile} host_key=accept-new`"
        )
    }
}
