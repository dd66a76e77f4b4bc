//! Keeps the load balancers of AWS in step with the hosts in service. Only the leader does this, in rounds for each EC2 profile:
//! it reads AWS, lets [`rscaler_planners::target_groups`] plan, stores what it is about to change, and then makes the calls.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use rscaler_cloud::targets::call_all;
use rscaler_cloud::{Provider, ProviderError};
use rscaler_command::{Attachment, Command};
use rscaler_handle::{EngineError, Handle, SubmitError};
use rscaler_model::target_groups::Withdrawals;
use rscaler_model::{Actor, MachineSource, Name, Scaling, level};
use rscaler_planners::target_groups::{Host, HostPlan, Plan, in_call_order, plan};
use rscaler_state::{State, target_groups};
use tokio::time::{Instant, timeout};
use tracing::warn;

use super::{AccessError, Providers};
use crate::sweep::every;

const TICK: Duration = Duration::from_secs(1);
/// The pause between rounds is this fraction of the time since a host last changed, up to [`PAUSE_MAX`].
const PAUSE_DIVISOR: u32 = 8;
const PAUSE_MAX: Duration = Duration::from_secs(15);
const ROUND_TIMEOUT: Duration = Duration::from_secs(300);

/// When the next round of a profile begins.
struct Schedule {
    /// The hosts as the last round found them. Any change to them starts a new round at once.
    hosts: Vec<Host>,
    changed: Instant,
    due: Instant,
}

/// Runs for as long as it is polled. A slow account delays only its own profiles.
pub(super) async fn run(handle: &Handle, providers: &Providers) {
    let mut schedules = BTreeMap::<Name, Schedule>::new();
    let mut running = BTreeSet::<Name>::new();
    let mut rounds = FuturesUnordered::new();
    let mut ticks = every(TICK);
    loop {
        tokio::select! {
            Some(profile) = rounds.next(), if !rounds.is_empty() => {
                running.remove::<Name>(&profile);
                continue;
            }
            _ = ticks.tick() => {}
        }
        let wanted = hosts_by_profile(handle);
        schedules.retain(|profile, schedule| wanted.get(profile) == Some(&schedule.hosts));
        let now = Instant::now();
        for (profile, hosts) in wanted {
            let schedule =
                schedules.entry(profile.clone()).or_insert(Schedule { hosts, changed: now, due: now });
            if schedule.due > now || !running.insert(profile.clone()) {
                continue;
            }
            schedule.due = now + PAUSE_MAX.min((now - schedule.changed) / PAUSE_DIVISOR);
            let round = Round { handle, profile, hosts: schedule.hosts.clone() };
            rounds.push(round.run(providers));
        }
    }
}

/// Returns the hosts of each EC2 profile, or nothing if this peer may not act.
fn hosts_by_profile(handle: &Handle) -> BTreeMap<Name, Vec<Host>> {
    let is_leader = handle.leadership().borrow().is_local();
    if !is_leader || handle.read(State::is_plane_paused) {
        return BTreeMap::new();
    }
    handle.read(target_groups::hosts_by_profile)
}

/// Why a round has not completed.
#[derive(Debug, thiserror::Error)]
enum RoundError {
    #[error(transparent)]
    Access(#[from] AccessError),
    #[error(transparent)]
    Provider(#[from] ProviderError),
    #[error("AWS has not answered in time")]
    TimedOut,
    #[error("Auto Scaling group {group} could not be read")]
    UnreadableGroup { group: String },
    #[error(transparent)]
    Submit(#[from] SubmitError),
    #[error(transparent)]
    Engine(#[from] EngineError),
}

/// One comparison of a profile's hosts with their load balancers, and the calls that follow from it.
struct Round<'a> {
    handle: &'a Handle,
    profile: Name,
    hosts: Vec<Host>,
}

impl Round<'_> {
    /// Returns the name of the profile. The next round finds whatever this one has left undone.
    async fn run(self, providers: &Providers) -> Name {
        let failure = match timeout(ROUND_TIMEOUT, self.compare(providers)).await {
            Ok(result) => result.err(),
            Err(_) => Some(RoundError::TimedOut),
        };
        if let Some(error) = &failure {
            warn!(profile = %self.profile, %error, "load balancers could not be updated");
        }
        if let Err(error) = self.store_limit_failure(failure.as_ref()).await {
            warn!(profile = %self.profile, %error, "the state of the size limits could not be stored");
        }
        self.profile
    }

    /// Stores a failure that is caused by a size limit. It goes into the profile's row, because it belongs to no single host.
    async fn store_limit_failure(&self, error: Option<&RoundError>) -> Result<(), SubmitError> {
        let before = self.handle.read(|state| target_groups::withdrawals(state, &self.profile));
        let has_changed_limits = !before.minimums.is_empty() || !before.maximums.is_empty();
        let mut failure = if has_changed_limits { error.map(RoundError::to_string) } else { None };
        if let Some(why) = &mut failure {
            why.truncate(why.floor_char_boundary(Scaling::REASON_BYTES_MAX));
        }
        let withdrawals = Withdrawals { limit_failure: failure, ..before.clone() };
        self.store(&Plan { withdrawals, ..Plan::default() }, &before).await
    }

    async fn compare(&self, providers: &Providers) -> Result<(), RoundError> {
        let provider = match providers.of(&MachineSource::Ec2(self.profile.clone())).await {
            Ok(provider) => provider,
            Err(error) => {
                for host in self.hosts.iter().filter(|host| !host.is_settled()) {
                    self.store_attachment(host, Attachment::Changing(Some(error.to_string()))).await?;
                }
                return Err(error.into());
            }
        };
        let withdrawals = self.handle.read(|state| target_groups::withdrawals(state, &self.profile));
        let observed = provider.observe_targets(&self.hosts, &withdrawals).await;
        let mut plan = plan(&self.hosts, &withdrawals, &observed);
        // During an upgrade, some peers can't read this field.
        if self.handle.read(|state| state.level_in_log() < level::KEPT_MACHINES) {
            plan.withdrawals.instances.values_mut().for_each(|withdrawal| withdrawal.awaits_standby = false);
        }
        self.store(&plan, &withdrawals).await?;
        if let Err(error) = call_all(&*provider, &plan.tags).await {
            warn!(profile = %self.profile, %error, "the tag with a group's original size limits is out of date");
        }
        for host in in_call_order(&self.hosts) {
            if let Some(planned) = plan.hosts.get(&host.name)
                && !self.change(&*provider, host, planned).await?
                && !withdrawals.instances.get(&host.instance).is_some_and(|earlier| earlier.awaits_standby)
            {
                self.stop_awaiting_standby(host).await?;
            }
        }
        call_all(&*provider, &plan.restorations).await?;
        let mut moved = withdrawals.minimums.keys().chain(withdrawals.maximums.keys());
        match moved.find(|group| !observed.groups.contains_key(*group)) {
            Some(group) => Err(RoundError::UnreadableGroup { group: group.clone() }),
            None => Ok(()),
        }
    }

    /// Stores what the plan is about to change.
    async fn store(&self, plan: &Plan, before: &Withdrawals) -> Result<(), SubmitError> {
        if plan.withdrawals == *before && plan.registrations.is_empty() {
            return Ok(());
        }
        self.submit(Command::NoteWithdrawals {
            profile: self.profile.clone(),
            withdrawals: Box::new(plan.withdrawals.clone()),
            registrations: plan.registrations.clone(),
        })
        .await
    }

    /// Records that no standby will follow from this round. A later one is then somebody else's.
    async fn stop_awaiting_standby(&self, host: &Host) -> Result<(), SubmitError> {
        let before = self.handle.read(|state| target_groups::withdrawals(state, &self.profile));
        let mut withdrawals = before.clone();
        withdrawals
            .instances
            .entry(host.instance.clone())
            .and_modify(|withdrawal| withdrawal.awaits_standby = false);
        self.store(&Plan { withdrawals, ..Plan::default() }, &before).await
    }

    /// Makes the calls for a host. Returns whether they may have had an effect.
    async fn change(
        &self,
        provider: &dyn Provider,
        host: &Host,
        planned: &HostPlan,
    ) -> Result<bool, RoundError> {
        if !planned.calls.is_empty() {
            // From here on, no job relies on the old attachment. A job may have relied on it while AWS was read, so check again
            // that the change is still wanted.
            if !matches!(host.attachment, Attachment::Changing(_)) {
                self.store_attachment(host, Attachment::Changing(None)).await?;
            }
            self.handle.linearize().await?;
            if !self.is_still_wanted(host) {
                return Ok(false);
            }
        }
        let result = call_all(provider, &planned.calls).await;
        let attachment = match &result {
            Ok(()) => planned.attachment.clone(),
            Err(error) => Attachment::Changing(Some(error.to_string())),
        };
        self.store_attachment(host, attachment).await?;
        Ok(!matches!(result, Err(ProviderError::Refused(_))))
    }

    fn is_still_wanted(&self, host: &Host) -> bool {
        let hosts = hosts_by_profile(self.handle).remove(&self.profile).unwrap_or_default();
        hosts.iter().any(|current| {
            current.name == host.name && current.instance == host.instance && current.want == host.want
        })
    }

    /// Adds an entry to the log only if the attachment is new.
    async fn store_attachment(&self, host: &Host, attachment: Attachment) -> Result<(), SubmitError> {
        let mut attachment = self.handle.read(|state| target_groups::storable(state, attachment));
        if let Attachment::Changing(Some(why)) | Attachment::Withheld(Some(why)) = &mut attachment {
            why.truncate(why.floor_char_boundary(Scaling::REASON_BYTES_MAX));
        }
        if self.handle.read(|state| *state.attachment(&host.name) == attachment) {
            return Ok(());
        }
        self.submit(Command::NoteAttachment {
            node: host.name.clone(),
            instance: host.instance.clone(),
            attachment,
        })
        .await
    }

    async fn submit(&self, command: Command) -> Result<(), SubmitError> {
        self.handle.submit(Actor::System, command).await.map(drop)
    }
}

#[cfg(all(test, feature = "aws", feature = "testing"))]
#[path = "attachments_test.rs"]
mod tests;
