//! Lets a restored control plane take back the machines of the one that was backed up.

use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_access::Access;
use rscaler_command::Command;
use rscaler_model::{Name, RunId};
use rscaler_planners::issues::wording;
use rscaler_state::State;
use rscaler_state::ownership::{self, UNKNOWN_RUN};
use rscaler_types::{Machine, Reclaim, Reclaimed};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// A request waits for the providers at most this many times, for a few seconds each.
const WAITS_MAX: usize = 2;

pub(super) fn endpoint() -> Endpoint {
    Endpoint::post("/api/v1/machines/reclaim", Access::ADMIN, "Takes back the machines after a restore", reclaim)
        .describe(
            "A restored control plane neither removes nor replaces the machines of the one that was backed up, until it takes them \
             back. Do that only if the other one no longer runs: each would delete the machines that the other launches. \
             This asks the providers, even while the control plane is paused, and also takes the machines launched since the backup.",
        )
        .body::<Reclaim>()
        .answers::<Reclaimed>(200, "What was taken back or given up, or would be.")
}

async fn reclaim(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let Reclaim { forget, dry_run, .. } = request.json().await?;
    request.ctx.handle().linearize().await?;
    let handle = request.ctx.handle();
    let mut answer = handle.read(|state| describe(state, state.disowned_machines()));
    let owners = handle.read(State::disowned_owners);
    if !dry_run && !owners.is_empty() {
        let own: BTreeSet<RunId> =
            handle.read(|state| state.machines().map(|(_, machine)| machine.made_by).collect());
        let decided = handle.read(|state| state.clock().wall);
        request.submit(0, Command::ReclaimMachines { forget }).await?;
        request.ctx.wait_for(|state| state.disowned_owners().is_empty().then_some(())).await;
        if !forget {
            await_answers(&request).await;
            answer = handle.read(|state| {
                let taken = state.machines().filter(|(_, machine)| {
                    machine.made_by == UNKNOWN_RUN
                        || machine.created < decided && !own.contains(&machine.made_by)
                });
                describe(state, taken)
            });
        }
    }
    if !owners.is_empty() {
        answer.warnings.extend(handle.read(pool_warnings));
    }
    answer.owners = owners;
    reply::ok(&answer)
}

/// Waits a short time for the providers to answer. The machines of a slower provider are reclaimed later, when it answers.
async fn await_answers(request: &Request) {
    for _ in 0..WAITS_MAX {
        if request.ctx.wait_for(|state| is_no_answer_pending(state).then_some(())).await.is_some() {
            return;
        }
    }
}

fn is_no_answer_pending(state: &State) -> bool {
    ownership::inquiries(state).values().all(|inquiry| inquiry.failure.is_some())
}

fn describe<'a>(
    state: &State,
    machines: impl Iterator<Item = (&'a Name, &'a Arc<rscaler_model::Machine>)>,
) -> Reclaimed {
    let mut answer = Reclaimed::default();
    for (node, machine) in machines {
        answer.machines.push(Machine::new(node, machine));
        if machine.made_by == UNKNOWN_RUN {
            answer.launched_since.push(node.clone());
        }
    }
    for (source, inquiry) in
        ownership::inquiries(state).into_iter().filter(|(_, inquiry)| !inquiry.is_answered)
    {
        let provider = wording::provider(source);
        let why = inquiry
            .failure
            .as_deref()
            .unwrap_or("it is asked after `rscaler machines reclaim` or `rscaler resume`");
        answer.warnings.push(format!(
            "{provider} has not reported yet which machines were launched or deleted since the backup: {why}"
        ));
    }
    answer.unconfirmed_clusters = ownership::unconfirmed_clusters(state);
    answer
}

fn pool_warnings(state: &State) -> Vec<String> {
    let mut warnings = Vec::new();
    for (pool, free) in ownership::unconfirmed_pool_hosts(state) {
        let free = if free.is_empty() { "none".to_string() } else { free.join(", ") };
        warnings.push(format!(
            "the pool `{pool}` can't tell which hosts were taken or returned since the backup: compare them with the balancer. \
             Hosts that count as free: {free}"
        ));
    }
    warnings
}
