//! Finds out whether the balancers send requests to a host that a job has put back into service.

use rscaler_model::holds::NotBack;
use rscaler_state::Absence;
use rscaler_state::traffic::Return;

/// How far a host has returned to its balancers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Traffic {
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
pub(crate) fn of(host: Return<'_>) -> Traffic {
    if host.is_withheld || !host.absences.iter().all(is_for_health) {
        return Traffic::Withheld;
    }
    let Some(must_return) = host.must_return else { return Traffic::Full };
    let why = match host.absences.first() {
        Some(Absence::Unproven | Absence::Untried) => return Traffic::Pending(NotBack::NoHealthyReading),
        // The host was unhealthy before its batch, and the job has not fixed it, so the job does not wait for it.
        Some(_) if !must_return => return Traffic::Full,
        Some(_) => NotBack::NoHealthyReading,
        // A rollback does not wait for a balancer that is down.
        None if host.awaits_balancers && host.has_failing_balancer && host.is_in_rollback => {
            return Traffic::Withheld;
        }
        None if host.awaits_balancers || host.is_reported_down => NotBack::Unlisted,
        None => return Traffic::Full,
    };
    if host.is_listed { Traffic::Partial(why) } else { Traffic::Pending(why) }
}

fn is_for_health(absence: &Absence<'_>) -> bool {
    use Absence::{Failed, Silent, Unhealthy, Unproven, Untried};
    matches!(absence, Failed | Silent | Unhealthy | Unproven | Untried)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_gets_its_full_share_after_a_healthy_reading_and_the_last_list() {
        let back = Return { must_return: Some(true), is_listed: true, ..Return::default() };
        let unproven = Return { absences: vec![Absence::Unproven], ..back.clone() };
        assert_eq!(of(unproven), Traffic::Pending(NotBack::NoHealthyReading));
        let awaited = Return { awaits_balancers: true, ..back.clone() };
        assert_eq!(of(Return { is_listed: false, ..awaited.clone() }), Traffic::Pending(NotBack::Unlisted));
        assert_eq!(of(awaited.clone()), Traffic::Partial(NotBack::Unlisted));
        assert_eq!(
            of(Return { has_failing_balancer: true, is_in_rollback: true, ..awaited }),
            Traffic::Withheld
        );
        assert_eq!(of(Return { absences: vec![Absence::Leaving], ..back.clone() }), Traffic::Withheld);
        assert_eq!(of(back), Traffic::Full);
    }
}
