//! After a restore, asks the providers which machines exist, and brings the hosts up to date. Only the leader does this, and it
//! changes nothing at a provider. See [`rscaler_state::ownership`].

mod compare;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all, try_join_all};
use futures::stream::{FuturesUnordered, StreamExt};
use rscaler_cloud::targets::{self, Transition};
use rscaler_cloud::{InstanceState, OwnInstance, Provider, ProviderError};
use rscaler_command::Command;
use rscaler_command::restore::{Comparison, Difference, LaunchedMachine, ProviderAnswer};
use rscaler_handle::Handle;
use rscaler_model::{ActionKind, Actor, MachineSource, MachineStage, Name};
use rscaler_state::ownership::{self, Inquiry};
use rscaler_state::{State, target_groups};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use self::compare::{Existing, Listings, compare};
use crate::sweep::every;
use crate::{AccessError, Providers};

const TICK: Duration = Duration::from_secs(1);
/// The pause between two rounds while a cluster waits. The next constant is the pause while none does.
const RETRY: Duration = Duration::from_secs(10);
const PERIOD: Duration = Duration::from_secs(60);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(300);
/// One list leads to at most this many commands. That is enough to replace 10,000 machines.
const PARTS_MAX: usize = 1000;

/// Why a provider has not answered a query about its machines.
#[derive(Debug, thiserror::Error)]
enum QueryError {
    #[error(transparent)]
    Access(#[from] AccessError),
    #[error(transparent)]
    Provider(#[from] ProviderError),
    #[error("it has not answered within {} s", ANSWER_TIMEOUT.as_secs())]
    TimedOut,
}

/// Asks until `stop`. A paused control plane asks only once a person has reclaimed its machines.
pub fn run(handle: Handle, providers: Arc<Providers>, stop: CancellationToken) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        stop.run_until_cancelled(ask_regularly(&handle, &providers)).await;
    })
}

/// Identifies the providers that are queried together. Each EC2 profile is a group of its own, and `None` stands for all other providers.
type Group = Option<Name>;

fn group_of(source: &MachineSource) -> Group {
    let MachineSource::Ec2(profile) = source else { return None };
    Some(profile.clone())
}

/// Queries each group of providers on its own schedule, so that a region that does not answer delays no other provider.
async fn ask_regularly(handle: &Handle, providers: &Providers) {
    let mut ticks = every(TICK);
    let mut groups = BTreeSet::new();
    let mut asking = FuturesUnordered::new();
    loop {
        tokio::select! {
            Some(group) = asking.next() => {
                groups.remove(&group);
            }
            _ = ticks.tick() => {
                for group in open_inquiries(handle).keys().map(group_of) {
                    if groups.insert(group.clone()) {
                        asking.push(ask_group(handle, providers, group));
                    }
                }
            }
        }
    }
}

/// Queries one group of providers. Returns the group when there is nothing left to ask.
async fn ask_group(handle: &Handle, providers: &Providers, group: Group) -> Group {
    let mut ticks = every(TICK);
    let mut last: Option<Instant> = None;
    let mut was_reclaimed = false;
    loop {
        ticks.tick().await;
        let mut open = open_inquiries(handle);
        open.retain(|source, _| group_of(source) == group);
        if open.is_empty() {
            return group;
        }
        let is_reclaimed = open.values().any(|inquiry| inquiry.is_reclaimed);
        let pause = if open.values().all(|inquiry| inquiry.is_answered) { PERIOD } else { RETRY };
        if is_reclaimed != was_reclaimed || last.is_none_or(|at| at.elapsed() >= pause) {
            was_reclaimed = is_reclaimed;
            ask_all(handle, providers, open.into_keys().collect()).await;
            last = Some(Instant::now());
        }
    }
}

fn open_inquiries(handle: &Handle) -> BTreeMap<MachineSource, Inquiry> {
    if !handle.leadership().borrow().is_local() {
        return BTreeMap::new();
    }
    handle.read(|state| {
        let open = ownership::inquiries(state)
            .into_iter()
            .filter(|(_, inquiry)| inquiry.is_reclaimed || !state.is_plane_paused());
        open.map(|(source, inquiry)| (source.clone(), inquiry.clone())).collect()
    })
}

/// All lists are read before any is compared, because the scripts of two profiles may print the same machines.
async fn ask_all(handle: &Handle, providers: &Providers, sources: Vec<MachineSource>) {
    let disowned = handle.read(State::disowned_owners);
    let asked = handle.read(|state| state.clock().wall);
    let providers = providers.of_original();
    let mut questions = Vec::new();
    for source in &sources {
        questions.push(existing(handle, &providers, source));
    }
    let lists = join_all(questions).await;
    let listings = Listings { asked, lists: sources.iter().cloned().zip(lists).collect() };
    for source in &sources {
        let mut last = None;
        for _ in 0..PARTS_MAX {
            // A list from before a person's decision is too old, and may be that of other owners.
            if handle.linearize().await.is_err() || handle.read(State::disowned_owners) != disowned {
                return;
            }
            let next = handle.read(|state| compare(state, source, &listings));
            let Some(comparison) = next.filter(|comparison| last.as_ref() != Some(comparison)) else { break };
            last = Some(comparison.clone());
            let completed = with_timeout(with_details(handle, &providers, source, comparison)).await;
            let comparison = completed.unwrap_or_else(|error| Comparison::Failed(error.to_string()));
            let answer = ProviderAnswer { source: source.clone(), comparison };
            if let Err(error) = handle.submit(Actor::System, Command::NoteProvider(answer)).await {
                warn!(?source, %error, "the machines of a provider could not be stored");
                break;
            }
        }
    }
}

async fn with_timeout<T>(query: impl Future<Output = Result<T, QueryError>>) -> Result<T, QueryError> {
    timeout(ANSWER_TIMEOUT, query).await.map_err(|_| QueryError::TimedOut)?
}

async fn existing(
    handle: &Handle,
    providers: &Providers,
    source: &MachineSource,
) -> Result<Vec<Existing>, QueryError> {
    let provider = providers.of(source).await?;
    let known = handle.read(|state| known_instances(state, source));
    with_timeout(describe_all(&*provider, source, known)).await
}

/// The machines of the state, as their provider should list them.
fn known_instances(state: &State, source: &MachineSource) -> Vec<OwnInstance> {
    let machines = ownership::known_machines(state).filter(|(_, machine)| machine.source == *source);
    let instances = machines.filter_map(|(node, machine)| {
        Some(OwnInstance {
            instance: machine.instance.clone()?,
            token: machine.token.clone()?,
            node: node.to_string(),
            cluster: machine.cluster.to_string(),
            served: machine.stage == MachineStage::InService,
            started: machine.created.0,
            tags: BTreeMap::new(),
        })
    });
    instances.collect()
}

async fn describe_all(
    provider: &dyn Provider,
    source: &MachineSource,
    known: Vec<OwnInstance>,
) -> Result<Vec<Existing>, QueryError> {
    let is_ec2 = matches!(source, MachineSource::Ec2(_));
    let mut machines = provider.own_instances().await?;
    let listed: BTreeSet<String> = machines.iter().map(|machine| machine.instance.clone()).collect();
    if is_ec2 {
        // Known machines that are missing from the list are checked too, because EC2 lists by tags, which may lag or have been edited.
        machines.extend(known.into_iter().filter(|machine| !listed.contains(&machine.instance)));
    }
    let mut questions = Vec::new();
    for machine in &machines {
        questions.push(provider.describe(&machine.instance));
    }
    // Providers merge the questions that are asked at the same time.
    let states = join_all(questions).await;
    let mut existing = Vec::new();
    for (own, state) in machines.into_iter().zip(states) {
        let state = match state {
            // The instance has no address of the kind that the profile uses. Asking again would not change that.
            Err(ProviderError::Refused(why)) if is_ec2 => InstanceState::Stopped(why),
            other => other?,
        };
        let is_alive = matches!(state, InstanceState::Running { .. } | InstanceState::Stopped(_));
        if is_alive || listed.contains(&own.instance) {
            existing.push(Existing { own, state });
        }
    }
    Ok(existing)
}

/// Adds the details of new machines to a comparison. They need further requests, so they are not read for the other machines.
async fn with_details(
    handle: &Handle,
    providers: &Providers,
    source: &MachineSource,
    mut comparison: Comparison,
) -> Result<Comparison, QueryError> {
    if let Comparison::Differs(differences) = &mut comparison {
        let provider = providers.of(source).await?;
        let mut questions = Vec::new();
        for difference in differences {
            if let Difference::Launched(machine) = difference {
                questions.push(add_details(handle, &*provider, machine));
            }
        }
        try_join_all(questions).await?;
    }
    Ok(comparison)
}

async fn add_details(
    handle: &Handle,
    provider: &dyn Provider,
    machine: &mut LaunchedMachine,
) -> Result<(), ProviderError> {
    machine.details =
        provider.find(&machine.token).await?.map(|launched| launched.details).unwrap_or_default();
    machine.registered = provider.registrations(&machine.instance, &[]).await?;
    let groups = handle.read(|state| target_groups::arns_of(state, &machine.cluster));
    machine.is_unfinished = is_unfinished(provider, &machine.node, &machine.instance, &groups).await?;
    let needs_keys = handle.read(|state| {
        let kind = state.action(&machine.deploy).map(|action| &action.kind);
        matches!(kind, Some(ActionKind::DeployNode(deploy)) if state.needs_recorded_keys(&deploy.ssh_profile))
    });
    if needs_keys {
        let console = match provider.console(&machine.instance).await {
            // A refusal is ignored, because a person can record the host key instead.
            Err(ProviderError::Refused(_)) => None,
            other => other?,
        };
        machine.host_keys = console.as_deref().and_then(rscaler_ssh::keys_on_console).unwrap_or_default();
    }
    Ok(())
}

/// Whether a machine has not completely joined its load balancers. Its in-service tag does not show that: the machine gets the tag
/// before its first health check, and keeps it during its removal.
async fn is_unfinished(
    provider: &dyn Provider,
    node: &Name,
    instance: &str,
    groups: &[String],
) -> Result<bool, ProviderError> {
    let joining = Transition::joining(node, instance, &provider.registrations(instance, groups).await?);
    match targets::observe(provider, &joining).await {
        Ok(seen) => Ok(matches!(joining.why_unfinished(&seen), Ok(Some(_)))),
        Err(ProviderError::Refused(_)) => Ok(false),
        Err(error) => Err(error),
    }
}
