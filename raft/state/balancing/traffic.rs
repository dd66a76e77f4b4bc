//! Finds out whether the balancers send requests to a host that a job has put back into service. The `verify` action uses this; `apply`
//! never does.

use rscaler_command::Attachment;
use rscaler_model::Name;
use rscaler_model::holds::NotBack;

use super::{Absence, balancers};
use crate::State;
use crate::release_source::is_rollback;

/// How far a host has returned to its balancers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Traffic {
    /// The host is not ready for requests, or no balancer has been updated yet.
    Pending(NotBack),
    /// The host may get requests already, but not yet its full share.
    Partial(NotBack),
    /// There is nothing more to wait for.
    Full,
    /// The host will get no requests for a reason other than its health, such as a cordon.
    Withheld,
}

/// Returns how far a host has returned to its balancers. Only a job with `drain` waits for this.
pub fn of(state: &State, host: &Name) -> Traffic {
    let Some(cluster) = state.node(host).map(|node| &node.cluster) else { return Traffic::Withheld };
    let absences = state.absences(host);
    let is_kept_out_by_aws = matches!(state.attachment(host), Attachment::Withheld(_))
        && state.run_awaiting_target(host).is_none();
    if is_kept_out_by_aws || !absences.iter().all(is_for_health) {
        return Traffic::Withheld;
    }
    let Some(turn) = state.balancing.host(host).turn else { return Traffic::Full };
    let why = match absences.first() {
        Some(Absence::Unproven | Absence::Untried) => return Traffic::Pending(NotBack::NoHealthyReading),
        // The host was unhealthy before its batch, and the job has not fixed it, so the job does not wait for it.
        Some(_) if !turn.must_return => return Traffic::Full,
        Some(_) => NotBack::NoHealthyReading,
        // A rollback does not wait for a balancer that is down.
        None if state.awaits_balancers(cluster, host)
            && balancers::has_failing_balancer(state, host)
            && state.run(turn.run).is_some_and(|run| is_rollback(run)) =>
        {
            return Traffic::Withheld;
        }
        None if state.awaits_balancers(cluster, host) => NotBack::Unlisted,
        None if balancers::is_reported_down(state, cluster, host) => NotBack::Unlisted,
        None => return Traffic::Full,
    };
    if state.is_listed(cluster, host) { Traffic::Partial(why) } else { Traffic::Pending(why) }
}

fn is_for_health(absence: &Absence<'_>) -> bool {
    use Absence::{Failed, Silent, Unhealthy, Unproven, Untried};
    matches!(absence, Failed | Silent | Unhealthy | Unproven | Untried)
}
