//! Orders the machine of a new node: one choice of its profile after the other, until the provider makes one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use rscaler_model::{ActionKind, DeployPart, MachineChoice, MachineReport, OrderMiss};
use rscaler_state::State;
use rscaler_util::encodings::NoCapacity;

use super::polling::pause;
use super::{Job, MachineExecutor, report};
use crate::Work;
use rscaler_cloud::{LaunchResult, Launched, Order, ProviderError};

/// The pause if the provider has no capacity for any choice of the profile.
const CAPACITY_PAUSE: Duration = Duration::from_secs(30);
/// How long an order waits to learn the zones of subnets. It can do without them.
const ZONES_TIMEOUT: Duration = Duration::from_secs(20);
/// After so many launches without a clear answer, another zone is tried.
const UNCLEAR_MAX: u32 = 3;

/// The cause for which an order is abandoned, and a message that describes it.
pub(super) type Missed = (OrderMiss, String);

impl MachineExecutor {
    /// Orders the machine, unless an earlier attempt has done so. With `missed`, the last order is given up first.
    pub(super) async fn order(
        &self,
        job: &Job,
        work: &Work,
        mut missed: Option<Missed>,
    ) -> anyhow::Result<Launched> {
        if missed.is_none()
            && let Some(instance) = &job.machine.instance
        {
            work.output.note(&format!("an earlier attempt has started {instance}"));
            return Ok(Launched { instance: instance.clone(), details: job.machine.details.clone() });
        }
        let zones = tokio::time::timeout(ZONES_TIMEOUT, job.provider.zones()).await.unwrap_or_default();
        let mut other_zones = self.zone_count(job, &zones).saturating_sub(1);
        let launched = loop {
            let order = self.store_order(job, work, &zones, missed.take()).await?;
            match launch(job, work, order, other_zones > 0).await? {
                Ok(launched) => break launched,
                Err((miss, reason)) => {
                    other_zones -= usize::from(miss == OrderMiss::Zone);
                    missed = Some((miss, reason));
                }
            }
        };
        let Launched { instance, details } = launched.clone();
        work.output.note(&format!("started {instance} ({details})"));
        report(work, MachineReport::Made { instance, details }).await?;
        Ok(launched)
    }

    /// Returns the number of zones over which the profile's machines are spread.
    fn zone_count(&self, job: &Job, zones: &BTreeMap<String, String>) -> usize {
        self.handle.read(|state| {
            let profile = state.profile_of(&job.machine);
            let subnets = profile.into_iter().flat_map(|profile| &profile.subnets);
            subnets.map(|subnet| zones.get(subnet).unwrap_or(subnet)).collect::<BTreeSet<_>>().len()
        })
    }

    /// The order to send. Its token and its choice are stored first: if this peer dies before the answer comes, the next one
    /// repeats exactly this order, and so finds its machine.
    async fn store_order(
        &self,
        job: &Job,
        work: &Work,
        zones: &BTreeMap<String, String>,
        missed: Option<Missed>,
    ) -> anyhow::Result<Order> {
        let before = self.stored_order(job, work).await?;
        if missed.is_none()
            && let Some((order, _)) = before
        {
            // This report also fails if the task no longer belongs to this attempt.
            report(work, MachineReport::Requested { token: order.token.clone() }).await?;
            return Ok(order);
        }
        let token = format!("{:032x}", rand::random::<u128>());
        let stored = MachineReport::Ordering {
            token,
            zones: zones.clone(),
            missed: missed.as_ref().map(|(miss, _)| *miss),
        };
        report(work, stored).await?;
        let (order, round) = self.stored_order(job, work).await?.context("its order was not stored")?;
        if let Some((_, reason)) = missed {
            let has_tried_all_choices = before.is_some_and(|(_, before)| round > before);
            if has_tried_all_choices {
                let is_check = matches!(&work.action.kind, ActionKind::DeployNode(deploy) if deploy.part == DeployPart::Check);
                if is_check {
                    bail!(reason);
                }
                job.report_waiting(work, "waiting", &NoCapacity(&reason).to_string()).await;
                pause(work, CAPACITY_PAUSE).await.map_err(|why| anyhow!("{why}: {reason}"))?;
            } else if round == 0 {
                work.output.note(&reason);
            }
        }
        Ok(Order { is_repeated: false, ..order })
    }

    /// Returns the order that is stored in the state, and how many times all choices were tried before that order.
    async fn stored_order(&self, job: &Job, work: &Work) -> anyhow::Result<Option<(Order, u32)>> {
        self.handle.linearize().await?;
        Ok(self.handle.read(|state| {
            let token = state.machine(&job.node)?.token.clone()?;
            let facts = state.machine_facts(&job.node);
            let stored = facts.and_then(|facts| Some((facts.choice.clone()?, facts.rounds)));
            let (choice, round) =
                stored.or_else(|| derived_choice(state, job, &token, work.task.run.0)).unwrap_or_default();
            let node = job.node.clone();
            let cluster = job.machine.cluster.clone();
            Some((Order { node, cluster, token, choice, is_repeated: true }, round))
        }))
    }
}

/// The choice and the round that a token stands for. This is used if the state has not stored the choice.
fn derived_choice(state: &State, job: &Job, token: &str, run: u64) -> Option<(MachineChoice, u32)> {
    let profile = state.profile_of(&job.machine)?;
    let (choice, round) = choice_of_token(&profile.instance_types, &profile.subnets, token, run);
    Some((MachineChoice { spot: profile.spot, ..choice }, round))
}

/// Sends an order until its result is clear, or its zone seems to be down and `may_move` allows another one.
///
/// An order that is given up without a clear answer may still lead to a machine. The sweep deletes that as an orphan.
async fn launch(
    job: &Job,
    work: &Work,
    order: Order,
    may_move: bool,
) -> anyhow::Result<Result<Launched, Missed>> {
    let is_repeated = AtomicBool::new(order.is_repeated);
    let unclear = AtomicU32::new(0);
    let send = || async {
        let order = Order { is_repeated: is_repeated.swap(true, Ordering::Relaxed), ..order.clone() };
        match job.provider.launch(&order).await {
            Ok(LaunchResult::Made(launched)) => Ok(Ok(launched)),
            Ok(LaunchResult::NoCapacity { reason }) => Ok(Err((OrderMiss::Capacity, reason))),
            Err(ProviderError::Unknown(why))
                if may_move && unclear.fetch_add(1, Ordering::Relaxed) + 1 >= UNCLEAR_MAX =>
            {
                Ok(Err((OrderMiss::Zone, format!("{why}; another zone is tried"))))
            }
            Err(error) => Err(error),
        }
    };
    job.ask(work, "start a machine", send).await
}

/// The choice of an order as releases before feature level 5 derive it, and its round. An order of such a release may still be open after
/// the upgrade.
///
/// All types are tried in one subnet, then in the next; `run` decides on the first subnet. The token `web-7` stands for the
/// first pair, `web-7+1` for the second, and so on.
fn choice_of_token(
    all_types: &[String],
    all_subnets: &[String],
    token: &str,
    run: u64,
) -> (MachineChoice, u32) {
    let tried: usize = token.rsplit_once('+').and_then(|(_, tried)| tried.parse().ok()).unwrap_or(0);
    let types = all_types.len().max(1);
    let subnets = all_subnets.len().max(1);
    let pair = tried % (types * subnets);
    let start = usize::try_from(run % subnets as u64).unwrap_or_default();
    let choice = MachineChoice {
        instance_type: all_types.get(pair % types).cloned(),
        subnet: all_subnets.get((start + pair / types) % subnets).cloned(),
        ..MachineChoice::default()
    };
    (choice, u32::try_from(tried / (types * subnets)).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_of_an_earlier_release_means_what_it_meant_there() {
        let types = ["small", "large"].map(String::from);
        let subnets = ["a", "b"].map(String::from);
        for (token, expected, round) in [
            ("web-7", "small in b", 0),
            ("web-7+1", "large in b", 0),
            ("web-7+2", "small in a", 0),
            ("web-7+3", "large in a", 0),
            ("web-7+4", "small in b", 1),
        ] {
            let (choice, its_round) = choice_of_token(&types, &subnets, token, 3);
            assert_eq!((choice.to_string().as_str(), its_round), (expected, round), "{token}");
        }
    }
}
