//! Decides what to report about a machine in service, from its provider's current and earlier answers.

use std::net::IpAddr;
use std::time::Duration;

use rscaler_command::MachineState;
use rscaler_model::{MachineSource, Name, Timestamp};
use rscaler_state::{State, ownership};

use rscaler_cloud::InstanceState;
use rscaler_cloud::survey::{Health, MachineStatus};

/// What the state says about a machine.
#[derive(Clone, Default)]
pub(super) struct StoredMachine {
    pub(super) hostname: String,
    /// Whether the host takes any address that the script `list` prints. See [`follows_list`].
    pub(super) follows_list: bool,
    pub(super) is_impaired: bool,
    pub(super) is_unhealthy: bool,
}

/// What the leader remembers about a machine between two sweeps.
#[derive(Default)]
pub(super) struct FailureMemory {
    /// Whether the previous check also failed. A single failed check is not reported.
    was_impaired: bool,
    unhealthy_since: Option<Timestamp>,
}

impl FailureMemory {
    /// Returns what to report about the machine. Each report comes with its reason.
    pub(super) fn judge(
        &mut self,
        stored: &StoredMachine,
        machine_status: MachineStatus,
        replace_unhealthy: Option<Duration>,
        now: Timestamp,
    ) -> Vec<(MachineState, String)> {
        let before = std::mem::take(self);
        let mut reports = Vec::new();
        match machine_status.state {
            InstanceState::Gone(why) | InstanceState::NoCapacity(why) => {
                reports.push((MachineState::Gone, why))
            }
            InstanceState::Stopped(why) | InstanceState::Running { impaired: Some(why), .. } => {
                self.was_impaired = true;
                if before.was_impaired && !stored.is_impaired {
                    reports.push((MachineState::Impaired, why));
                }
            }
            InstanceState::Running { hostname, .. } => {
                let follows = stored.follows_list
                    || is_ephemeral_address(&hostname) && is_ephemeral_address(&stored.hostname);
                if hostname != stored.hostname && follows {
                    reports.push((MachineState::Moved, hostname));
                }
                if stored.is_impaired {
                    reports.push((MachineState::Recovered, String::new()));
                }
                let unhealthy_state = if machine_status.ends.is_some() {
                    MachineState::Retiring
                } else {
                    MachineState::Unhealthy
                };
                let why = match (machine_status.ends, machine_status.health) {
                    (Some(why), _) => Some(why),
                    (None, Health::Bad(why)) => {
                        let since = *self.unhealthy_since.insert(before.unhealthy_since.unwrap_or(now));
                        replace_unhealthy.is_some_and(|after| now.since(since) >= after).then_some(why)
                    }
                    (None, Health::Good) if stored.is_unhealthy => {
                        reports.push((MachineState::Healthy, String::new()));
                        None
                    }
                    (None, Health::Good | Health::Unknown) => None,
                };
                if !stored.is_unhealthy
                    && let Some(why) = why
                {
                    reports.push((unhealthy_state, why));
                }
            }
            InstanceState::Starting | InstanceState::Missing => {}
        }
        reports
    }
}

/// Whether a host takes any address that the script `list` prints. If a person has given the host its address, it keeps a DNS name
/// for good, and an IP address for as long as it is reachable.
pub(super) fn follows_list(state: &State, node: &Name, source: &MachineSource) -> bool {
    let has_ip = state.node(node).is_some_and(|host| host.hostname.parse::<IpAddr>().is_ok());
    matches!(source, MachineSource::Profile(_))
        && (ownership::has_listed_address(state, node)
            || has_ip && state.reachability(node).ssh_fault.is_some())
}

/// Whether an instance loses this address when it is stopped: a public IPv4 address, or the name that EC2 makes of it. A node that
/// has any other address keeps it, since a person may have given it.
pub(super) fn is_ephemeral_address(hostname: &str) -> bool {
    match hostname.parse() {
        // Addresses in 100.64.0.0/10 are not public: that range is for providers' networks, and VPNs use it too.
        Ok(IpAddr::V4(ip)) => {
            !ip.is_private() && !ip.is_loopback() && !matches!(ip.octets(), [100, 64..128, ..])
        }
        Ok(IpAddr::V6(_)) => false,
        Err(_) => hostname.starts_with("ec2-") && hostname.contains(".amazonaws.com"),
    }
}

#[cfg(test)]
mod tests {
    use MachineState::{Healthy, Impaired, Moved, Recovered, Retiring, Unhealthy};

    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    fn running(hostname: &str) -> MachineStatus {
        MachineStatus::of(InstanceState::Running {
            hostname: hostname.to_string(),
            port: None,
            impaired: None,
        })
    }

    #[test]
    fn a_machine_is_reported_when_its_problem_has_lasted() {
        let good = || running("203.0.113.7");
        let bad = || MachineStatus { health: Health::Bad("timeout".to_string()), ..good() };
        let unknown = || MachineStatus { health: Health::Unknown, ..good() };
        let stopped = || MachineStatus::of(InstanceState::Stopped("by hand".to_string()));
        let sweeps: [(MachineStatus, &[MachineState]); 15] = [
            (bad(), &[]),
            (bad(), &[]),
            (good(), &[]),
            (bad(), &[]),
            (bad(), &[]),
            (bad(), &[Unhealthy]),
            (bad(), &[]),
            (unknown(), &[]),
            (good(), &[Healthy]),
            (stopped(), &[]),
            (good(), &[]),
            (stopped(), &[]),
            (stopped(), &[Impaired]),
            (running("203.0.113.8"), &[Moved, Recovered]),
            (MachineStatus { ends: Some("retired".to_string()), ..good() }, &[Retiring]),
        ];
        let mut stored = StoredMachine { hostname: "203.0.113.7".to_string(), ..StoredMachine::default() };
        let mut failures = FailureMemory::default();
        for ((machine_status, expected), minute) in sweeps.into_iter().zip(0..) {
            let reports =
                failures.judge(&stored, machine_status, Some(2 * MINUTE), Timestamp(0) + MINUTE * minute);
            assert_eq!(reports.iter().map(|(state, _)| *state).collect::<Vec<_>>(), expected, "{minute}");
            for state in expected {
                match state {
                    Impaired | Recovered => stored.is_impaired = *state == Impaired,
                    Unhealthy | Healthy => stored.is_unhealthy = *state == Unhealthy,
                    _ => {}
                }
            }
        }
    }

    #[test]
    fn a_scripts_machine_follows_a_new_private_address() {
        let stored = StoredMachine {
            hostname: "10.0.0.7".to_string(),
            follows_list: true,
            ..StoredMachine::default()
        };
        let reports = FailureMemory::default().judge(&stored, running("10.0.0.8"), None, Timestamp(0));
        assert_eq!(reports, [(Moved, "10.0.0.8".to_string())]);
    }

    #[test]
    fn a_node_keeps_an_address_that_a_person_has_given() {
        let name = "ec2-203-0-113-8.eu-west-1.compute.amazonaws.com";
        let cases = [
            ("ec2-203-0-113-7.compute-1.amazonaws.com", true),
            ("db.example", false),
            ("10.0.0.7", false),
            ("100.64.0.7", false),
        ];
        for (hostname, moves) in cases {
            let stored = StoredMachine { hostname: hostname.to_string(), ..StoredMachine::default() };
            let reports = FailureMemory::default().judge(&stored, running(name), None, Timestamp(0));
            assert_eq!(reports, Vec::from_iter(moves.then(|| (Moved, name.to_string()))), "{hostname}");
        }
    }
}
