//! Collects how far a host that a job has put back into service has returned to its balancers. The `verify` action judges this; `apply`
//! never does.

use rscaler_command::Attachment;
use rscaler_model::Name;

use super::{Absence, balancers};
use crate::State;
use crate::release_source::is_rollback;

/// The facts about a host's return to its balancers.
#[derive(Clone, Debug, Default)]
pub struct Return<'a> {
    pub absences: Vec<Absence<'a>>,
    /// Whether AWS keeps the host out of its load balancers, and no job is the cause.
    pub is_withheld: bool,
    /// Whether the host's run waits for its return. It is `None` unless a job with `drain` has the host in its batch.
    pub must_return: Option<bool>,
    pub is_in_rollback: bool,
    /// Whether some balancer may send requests to the host.
    pub is_listed: bool,
    /// Whether some balancer has yet to confirm that it does.
    pub awaits_balancers: bool,
    pub has_failing_balancer: bool,
    /// Whether a balancer lists the host, but sends nothing to it.
    pub is_reported_down: bool,
}

/// Returns `None` if the host does not exist.
pub fn of<'a>(state: &'a State, host: &Name) -> Option<Return<'a>> {
    let cluster = &state.node(host)?.cluster;
    let turn = state.balancing.host(host).turn;
    Some(Return {
        absences: state.absences(host),
        is_withheld: matches!(state.attachment(host), Attachment::Withheld(_))
            && state.run_awaiting_target(host).is_none(),
        must_return: turn.map(|turn| turn.must_return),
        is_in_rollback: turn.and_then(|turn| state.run(turn.run)).is_some_and(|run| is_rollback(run)),
        is_listed: state.is_listed(cluster, host),
        awaits_balancers: state.awaits_balancers(cluster, host),
        has_failing_balancer: balancers::has_failing_balancer(state, host),
        is_reported_down: balancers::is_reported_down(state, cluster, host),
    })
}
