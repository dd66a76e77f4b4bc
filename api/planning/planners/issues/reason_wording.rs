//! Writes why a cluster is not as it should be. Like all wording, it is only for people.

use std::fmt;

use crate::clusters::{Reason, ReasonKind};

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hosts = &self.hosts;
        match self.kind {
            ReasonKind::AllUnhealthy => f.write_str("No host passes the health check."),
            ReasonKind::Overloaded => write!(
                f,
                "The balancers keep unhealthy host {hosts}, because the other hosts may not carry the load alone."
            ),
            ReasonKind::Failing => write!(f, "The health check fails on host {hosts}, still in use."),
            ReasonKind::Untried => write!(f, "It waits for the first healthy reading of host {hosts}."),
            ReasonKind::Unreadable | ReasonKind::MostUnreadable => {
                write!(f, "The health check has no reading of host {hosts}, still in use.")
            }
            ReasonKind::Relapsed => write!(
                f,
                "Host {hosts} failed again soon after returning, so each further return takes longer."
            ),
            ReasonKind::ReplacementDeferred => write!(
                f,
                "It replaces host {hosts} later, because many failures at once often have one cause that passes."
            ),
            ReasonKind::MachineLimit => write!(
                f,
                "It launches no further machine while it has failed host {hosts}: it may exceed `max` only by half."
            ),
            ReasonKind::PoolFull => write!(f, "Its pool has no free host, so it sets up host {hosts} again."),
            ReasonKind::AwaitsSuccessor => {
                write!(f, "It keeps host {hosts} until enough other hosts serve, and have warmed up.")
            }
            ReasonKind::ListKept => {
                write!(
                    f,
                    "The inventory has dropped host {hosts}, but the balancers keep their list until another host serves."
                )
            }
            ReasonKind::BalancerCordoned => write!(
                f,
                "The balancer on host {hosts} gets no list during its cordon, so it may send requests to hosts that have left."
            ),
            ReasonKind::KeptForWorse => write!(
                f,
                "It keeps host {hosts}, because the remaining hosts are less healthy, or not in the balancers yet."
            ),
        }
    }
}
