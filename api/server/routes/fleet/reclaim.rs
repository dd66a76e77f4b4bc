//! Lets a restored control plane take back the machines of the one that was backed up.

use rscaler_access::Access;
use rscaler_command::Command;
use rscaler_types::{Machine, Reclaim, Reclaimed};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

pub(super) fn endpoint() -> Endpoint {
    Endpoint::post("/api/v1/machines/reclaim", Access::ADMIN, "Takes back the machines after a restore", reclaim)
        .describe(
            "A restored control plane neither removes nor replaces the machines of the one that was backed up, until it takes them \
             back. Do that only if the other one no longer runs: each would delete the machines that the other launches.",
        )
        .body::<Reclaim>()
        .answers::<Reclaimed>(200, "What was taken back or given up, or would be.")
}

async fn reclaim(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let Reclaim { forget, dry_run, .. } = request.json().await?;
    request.ctx.handle().linearize().await?;
    let mut answer = Reclaimed::default();
    request.ctx.handle().read(|state| {
        answer.owners = state.disowned_owners();
        answer.machines =
            state.disowned_machines().map(|(node, machine)| Machine::new(node, machine)).collect();
    });
    if !dry_run && !answer.owners.is_empty() {
        request.submit(0, Command::ReclaimMachines { forget }).await?;
        request.ctx.wait_for(|state| state.disowned_owners().is_empty().then_some(())).await;
    }
    reply::ok(&answer)
}
