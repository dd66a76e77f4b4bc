//! Compares what providers have with what the state knows, once a minute. Only the leader does this. Machines that are gone or do not
//! work are reported, so that others take their place. A machine that this control plane has ordered but does not know any more is
//! deleted if it was never in service, and only reported otherwise.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use rscaler_command::{Command, MachineSeen, MachineState};
use rscaler_handle::Handle;
use rscaler_model::{Action, ActionKind, Actor, Kind, MachineSource, MachineStage, Name, Timestamp};
use rscaler_state::{State, ownership};
use tokio::time::{Interval, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::Providers;
use super::attachments;
use super::follow;
use super::judge::{FailureMemory, StoredMachine, follows_list};
use super::spot::{self, Notices};
use rscaler_cloud::survey::{MachineStatus, Survey, Watched};
use rscaler_cloud::{InstanceState, OwnInstance, Provider, ProviderError};

const PERIOD: Duration = Duration::from_secs(60);
/// The minimum age of an orphan. A younger machine may belong to a run whose log entry has not reached this peer yet.
const ORPHAN_AGE_MS: i64 = 15 * 60 * 1000;

/// Compares the providers' machines with the state in a loop, and remembers what it has reported.
pub struct Sweeper {
    handle: Handle,
    providers: Arc<Providers>,
    /// Orphans that were reported, by the provider's id.
    reported: BTreeSet<String>,
    /// What the last sweep observed about each machine, keyed by its source and the provider's id.
    failures: BTreeMap<MachineSource, BTreeMap<String, FailureMemory>>,
}

/// What the state says about a machine in service.
struct Serving {
    node: Name,
    stored: StoredMachine,
    is_reached: bool,
    /// Whether a peer has got no answer at all from the machine, and no peer has got one since.
    is_silent: bool,
    /// Why its provider could not be asked at the last sweep. Empty if it could.
    last_failure: String,
}

impl Sweeper {
    /// A sweeper that has seen nothing yet.
    pub fn new(handle: Handle, providers: Arc<Providers>) -> Sweeper {
        Sweeper { handle, providers, reported: BTreeSet::new(), failures: BTreeMap::new() }
    }

    /// Sweeps regularly until `stop`.
    pub fn run(mut self, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let handle = self.handle.clone();
            let providers = Arc::clone(&self.providers);
            let sweeps = async {
                let mut ticks = every(PERIOD);
                loop {
                    ticks.tick().await;
                    if may_act(&handle) {
                        self.sweep().await;
                    } else {
                        self.failures.clear();
                    }
                }
            };
            let notices = async {
                let mut ticks = every(spot::PERIOD);
                let mut notices = Notices::default();
                loop {
                    ticks.tick().await;
                    if may_act(&handle) {
                        notices.poll(&handle, &providers).await;
                    }
                }
            };
            tokio::select! {
                biased;
                () = stop.cancelled() => {}
                () = notices => {}
                () = attachments::run(&handle, &providers) => {}
                () = sweeps => {}
                () = follow::run(&handle, &providers) => {}
            }
        })
    }

    async fn sweep(&mut self) {
        let sources: BTreeSet<MachineSource> = self.handle.read(|state| {
            let profiles =
                state.objects_of(Kind::Ec2Profile).map(|(name, _)| MachineSource::Ec2(name.clone()));
            let others =
                state.objects_of(Kind::MachineProfile).map(|(name, _)| MachineSource::Profile(name.clone()));
            // The demo's machines have no profile.
            let of_actions = state.objects_of(Kind::Action).filter_map(|(_, object)| {
                let ActionKind::DeployNode(deploy) = &object.spec.get::<Action>()?.kind else { return None };
                Some(deploy.source.clone())
            });
            profiles
                .chain(others)
                .chain(of_actions)
                .chain(state.machines().map(|(_, machine)| machine.source.clone()))
                .collect()
        });
        self.failures.retain(|source, _| sources.contains(source));
        for source in sources {
            if self.handle.read(|state| awaits_list_after_restore(state, &source)) {
                continue;
            }
            match self.providers.of(&source).await {
                Ok(provider) => {
                    let now = self.handle.read(|state| state.clock().wall);
                    let seen = self.compare(&source, &*provider, now).await;
                    report(&self.handle, &seen).await;
                }
                Err(error) => warn!(?source, error = error.to_string(), "its machines can't be looked at"),
            }
        }
    }

    async fn compare(
        &mut self,
        source: &MachineSource,
        provider: &dyn Provider,
        now: Timestamp,
    ) -> Vec<MachineSeen> {
        let (serving, watched) = self.handle.read(|state| in_service(state, source));
        let survey = provider.survey(&watched).await;
        let mut seen = self.judge(source, &serving, &watched, &survey, now);
        match &survey.own {
            Ok(own) => seen.extend(self.clear_orphans(source, own, provider, now).await),
            Err(error) => warn!(?source, %error, "its machines could not be listed"),
        }
        seen
    }

    /// What to report about the machines in service. `serving` and `watched` have the same order.
    fn judge(
        &mut self,
        source: &MachineSource,
        serving: &[Serving],
        watched: &[Watched],
        survey: &Survey,
        now: Timestamp,
    ) -> Vec<MachineSeen> {
        let statuses = SurveyStatuses::new(survey, watched);
        let mut before = self.failures.remove(source).unwrap_or_default();
        let failures = self.failures.entry(source.clone()).or_default();
        let mut seen = Vec::new();
        let mut unseen = BTreeMap::<String, usize>::new();
        for (serving, machine) in serving.iter().zip(watched) {
            let Serving { node, stored, last_failure, .. } = serving;
            // The failure of a script is stored, because it lasts until a person fixes the script.
            let failure = statuses.error_of(machine).map(ToString::to_string).unwrap_or_default();
            if matches!(source, MachineSource::Profile(_)) && failure != *last_failure {
                seen.push(machine_report(node, &machine.instance, MachineState::Unseen, &failure));
            }
            match statuses.status_of(serving, machine) {
                Ok(machine_status) => {
                    let old = before.remove(&machine.instance).unwrap_or_default();
                    let failures = failures.entry(machine.instance.clone()).or_insert(old);
                    let reports = failures.judge(stored, machine_status, survey.replace_unhealthy, now);
                    seen.extend(
                        reports
                            .iter()
                            .map(|(state, why)| machine_report(node, &machine.instance, *state, why)),
                    );
                }
                Err(error) => *unseen.entry(error.to_string()).or_default() += 1,
            }
        }
        for (error, machines) in unseen {
            warn!(?source, machines, error, "machines could not be looked at");
        }
        seen
    }

    /// Deletes or reports the machines that the state does not know.
    async fn clear_orphans(
        &mut self,
        source: &MachineSource,
        own: &[OwnInstance],
        provider: &dyn Provider,
        now: Timestamp,
    ) -> Vec<MachineSeen> {
        // Catch up with the log after listing. Each machine is stored before it is ordered, so the state then has all listed machines.
        if self.handle.linearize().await.is_err() {
            return Vec::new();
        }
        let orphans = self.handle.read(|state| {
            let machines = state.machines().filter(|(_, machine)| machine.source == *source);
            orphans(own, machines.map(|(_, machine)| (machine.instance.as_deref(), machine.token.as_deref())))
        });
        let mut seen = Vec::new();
        for orphan in orphans {
            match self.clear(orphan, provider, now).await {
                Ok(cleared) => seen.extend(cleared),
                Err(error) => warn!(instance = orphan.instance, %error, "an orphan could not be deleted"),
            }
        }
        seen
    }

    async fn clear(
        &mut self,
        orphan: &OwnInstance,
        provider: &dyn Provider,
        now: Timestamp,
    ) -> Result<Option<MachineSeen>, ProviderError> {
        if now.0 - orphan.started < ORPHAN_AGE_MS || self.reported.contains(&orphan.instance) {
            return Ok(None);
        }
        let Ok(node) = Name::new(&orphan.node) else { return Ok(None) };
        let reason = if orphan.served {
            "it was in service, and this control plane no longer knows it: delete the machine, or add it as a host"
        } else {
            provider.terminate(&orphan.instance).await?;
            "it was deleted, because its order was given up or already has another machine"
        };
        self.reported.insert(orphan.instance.clone());
        Ok(Some(machine_report(&node, &orphan.instance, MachineState::Orphaned, reason)))
    }
}

/// Interprets a survey. The meaning of an answer about one machine depends on what the provider has answered about the others.
struct SurveyStatuses<'a> {
    survey: &'a Survey,
    /// The zones in which the provider knows at least one of the machines.
    answering_zones: BTreeSet<&'a str>,
}

/// Why a sweep can't determine the status of a machine. The log has one line for all machines with the same message.
#[derive(Debug, thiserror::Error)]
enum NoStatus<'a> {
    #[error("the provider does not know them, but they answer")]
    UnknownButReachable,
    #[error("the provider does not know them: are its credentials those of another account?")]
    Unknown,
    #[error("{0}")]
    RequestFailed(&'a ProviderError),
}

impl<'a> SurveyStatuses<'a> {
    fn new(survey: &'a Survey, watched: &'a [Watched]) -> SurveyStatuses<'a> {
        let mut answering_zones = BTreeSet::new();
        for machine in watched {
            if let Some(Ok(status)) = survey.machine_statuses.get(&machine.instance)
                && status.state != InstanceState::Missing
            {
                answering_zones.insert(machine.zone.as_str());
            }
        }
        SurveyStatuses { survey, answering_zones }
    }

    /// Whether a machine that the provider does not know counts as deleted. If the list has failed, or the provider knows no machine
    /// at all, the machine may still run: the profile may have the credentials of another account.
    fn is_missing_gone(&self) -> bool {
        self.survey.own.as_ref().is_ok_and(|own| !own.is_empty() || !self.answering_zones.is_empty())
    }

    /// Whether the provider answers for other zones, but not for this one.
    fn is_zone_down(&self, zone: &str) -> bool {
        !self.survey.is_throttled && !self.answering_zones.is_empty() && !self.answering_zones.contains(zone)
    }

    /// The error of the provider's list, or else the error of the request for this machine.
    fn error_of(&self, machine: &Watched) -> Option<&'a ProviderError> {
        let survey = self.survey;
        survey.own.as_ref().err().or_else(|| survey.machine_statuses.get(&machine.instance)?.as_ref().err())
    }

    fn status_of(&self, serving: &Serving, machine: &Watched) -> Result<MachineStatus, NoStatus<'a>> {
        match self.survey.machine_statuses.get(&machine.instance) {
            Some(Ok(status)) if status.state != InstanceState::Missing => Ok(status.clone()),
            Some(Ok(_)) if serving.is_reached => Err(NoStatus::UnknownButReachable),
            Some(Ok(_)) if self.is_missing_gone() => {
                let why = "the provider does not know it any more".to_string();
                Ok(MachineStatus::of(InstanceState::Gone(why)))
            }
            Some(Err(ProviderError::Busy(_) | ProviderError::Unknown(_)))
                if self.is_zone_down(&machine.zone) && serving.is_silent =>
            {
                let why = format!("it does not answer, and the provider fails in its zone {}", machine.zone);
                Ok(MachineStatus::of(InstanceState::Stopped(why)))
            }
            Some(Err(error)) => Err(NoStatus::RequestFailed(error)),
            Some(Ok(_)) | None => Err(NoStatus::Unknown),
        }
    }
}

/// Whether a restored control plane still waits for this provider's list. Until then, the machines that were launched since the backup
/// would be mistaken for orphans. The sweep starts early if a cluster continues without the list, so that its dead machines are found.
fn awaits_list_after_restore(state: &State, source: &MachineSource) -> bool {
    ownership::inquiries(state)
        .get(source)
        .is_some_and(|inquiry| !inquiry.is_answered && inquiry.going_on.is_empty())
}

/// Whether this peer leads a control plane that is not paused.
fn may_act(handle: &Handle) -> bool {
    let leads = handle.leadership().borrow().is_local();
    leads && !handle.read(rscaler_state::State::is_plane_paused)
}

/// Returns the instances in `own` that match none of the known machines, which are given as (instance, token).
fn orphans<'a, 'b>(
    own: &'a [OwnInstance],
    machines: impl Iterator<Item = (Option<&'b str>, Option<&'b str>)>,
) -> Vec<&'a OwnInstance> {
    let mut instances = BTreeSet::new();
    let mut tokens = BTreeSet::new();
    for (instance, token) in machines {
        instances.extend(instance);
        // Match by token only while the instance id is unknown. If an order was repeated in another zone, two instances have its token.
        if instance.is_none() {
            tokens.extend(token);
        }
    }
    own.iter()
        .filter(|machine| {
            !instances.contains(machine.instance.as_str()) && !tokens.contains(machine.token.as_str())
        })
        .collect()
}

pub(super) fn every(period: Duration) -> Interval {
    let mut ticks = interval(period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

fn in_service(state: &State, source: &MachineSource) -> (Vec<Serving>, Vec<Watched>) {
    let machines = state
        .machines()
        .filter(|(_, machine)| machine.source == *source && machine.stage == MachineStage::InService);
    let both = machines.filter_map(|(node, machine)| {
        let facts = state.machine_facts(node);
        let stored = StoredMachine {
            hostname: state.node(node).map(|node| node.hostname.clone()).unwrap_or_default(),
            follows_list: follows_list(state, node, source),
            is_impaired: machine.impaired,
            is_unhealthy: facts.is_some_and(|facts| facts.unhealthy),
        };
        let watched = Watched {
            instance: machine.instance.clone()?,
            zone: machine.zone().unwrap_or_default().to_string(),
            registered: facts.and_then(|facts| facts.registered.clone()),
        };
        let is_reached = state.reachability(node).is_reached();
        let is_silent = !machine.unreached_by.is_empty();
        let last_failure = facts
            .and_then(|facts| facts.waiting.as_ref())
            .map(|waiting| waiting.reason.clone())
            .unwrap_or_default();
        Some((Serving { node: node.clone(), stored, is_reached, is_silent, last_failure }, watched))
    });
    both.unzip()
}

pub(super) fn machine_report(node: &Name, instance: &str, state: MachineState, reason: &str) -> MachineSeen {
    MachineSeen { node: node.clone(), instance: instance.to_string(), state, reason: reason.to_string() }
}

/// Submits the reports. Returns whether that has worked.
pub(super) async fn report(handle: &Handle, seen: &[MachineSeen]) -> bool {
    for part in seen.chunks(MachineSeen::MACHINES_MAX) {
        if let Err(error) = handle.submit(Actor::System, Command::SeeMachines(part.to_vec())).await {
            warn!(machines = part.len(), %error, "the state of machines could not be reported");
            return false;
        }
    }
    true
}

#[cfg(all(test, feature = "aws", feature = "testing"))]
#[path = "sweep_test.rs"]
mod tests;

#[cfg(test)]
#[path = "sweep_scripts_test.rs"]
mod scripts_tests;
