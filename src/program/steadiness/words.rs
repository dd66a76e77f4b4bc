//! Puts a summary of disturbances into words.

use rscaler_types::{LikelyCause, Steadiness};

use super::judge::{CauseSummary, DisturbanceSummary, Peers};
use super::record::Cause;

impl Cause {
    pub(super) const ALL: [Cause; 10] = [
        Cause::Paused,
        Cause::Cpu,
        Cause::CpuLimit,
        Cause::Steal,
        Cause::Memory,
        Cause::Disk,
        Cause::Network,
        Cause::Silent,
        Cause::Crash,
        Cause::Unknown,
    ];

    /// Returns the name of the cause in the API and in metrics.
    pub(super) fn name(self) -> &'static str {
        match self {
            Cause::Paused => "paused",
            Cause::Cpu => "cpu",
            Cause::CpuLimit => "cpu-limit",
            Cause::Steal => "steal",
            Cause::Memory => "memory",
            Cause::Disk => "disk",
            Cause::Network => "network",
            Cause::Silent => "silent",
            Cause::Crash => "crash",
            Cause::Unknown => "unknown",
        }
    }

    fn advice(self) -> &'static str {
        match self {
            Cause::Paused => {
                "find out what stops the process or its machine: a signal, a suspension, or a snapshot or move of the \
                 virtual machine"
            }
            Cause::Cpu => "move other work off the machine, or give it more CPUs",
            Cause::CpuLimit => "raise or remove the CPU limit of the container or the service",
            Cause::Steal => "use a machine with dedicated CPUs; a burstable one may have used up its credits",
            Cause::Memory => "move other work off the machine, or give the peer more memory",
            Cause::Disk => "put the data directory on a faster disk, or move other work off this one",
            Cause::Network => "check the network and the firewalls between the peers",
            Cause::Silent => "run `sudo rscaler doctor` on its machine",
            Cause::Crash => {
                "see `journalctl -u rscaler` on its machine, and the kernel's log for a lack of memory"
            }
            Cause::Unknown => {
                "look for delays and lost packets between the peers; if they are far apart, raise `heartbeat` and \
                 `election_timeout`"
            }
        }
    }

    fn message(self, names: &[String], ms: i64) -> String {
        let who = listed(names);
        // Waits are measured once a second.
        let time = duration(ms);
        let percent = (ms / 10).min(100);
        match self {
            Cause::Paused => format!("{who} did not run for up to {time}"),
            Cause::Cpu => format!("{who} waited for a CPU up to {percent} % of the time"),
            Cause::CpuLimit => format!("a CPU limit held {who} back up to {percent} % of the time"),
            Cause::Steal => format!("the hypervisor took the CPUs of {who} up to {percent} % of the time"),
            Cause::Memory => format!("{who} waited for memory up to {percent} % of the time"),
            Cause::Disk => format!("one write to the disk of {who} took up to {time}"),
            Cause::Network => format!("{who} ran, but could not reach the other peers"),
            Cause::Silent => format!("{who} stopped answering: down, frozen or cut off"),
            Cause::Crash => format!("{who} crashed or got killed, and started again"),
            Cause::Unknown => format!("{who} fell behind, for a reason that no peer has recorded"),
        }
    }
}

/// Describes the summary for users. The caller adds the time of the last disturbance.
pub(super) fn describe(summary: &DisturbanceSummary, peers: &Peers) -> Steadiness {
    let counts = [
        (summary.elections, "unplanned election"),
        (summary.leases_expired, "expired lease"),
        (summary.sessions_lost, "lost session"),
    ];
    let counted: Vec<String> = counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!("{count} {what}{}", if *count == 1 { "" } else { "s" }))
        .collect();
    let counted = if counted.is_empty() {
        "no unplanned election, expired lease or lost session".into()
    } else {
        listed(&counted)
    };
    Steadiness {
        unsteady: summary.is_unsteady,
        elections: saturating_u32(summary.elections),
        leases_expired: saturating_u32(summary.leases_expired),
        sessions_lost: saturating_u32(summary.sessions_lost),
        message: format!("{counted} in the last hour"),
        last: None,
        causes: summary
            .causes
            .iter()
            .map(|(cause, of_cause)| likely_cause(*cause, of_cause, peers))
            .collect(),
        unanswered: peers.values().filter(|known| known.is_silent).map(|known| known.name.clone()).collect(),
    }
}

fn likely_cause(cause: Cause, summary: &CauseSummary, peers: &Peers) -> LikelyCause {
    let names: Vec<String> =
        summary.peers.iter().filter_map(|id| Some(peers.get(id)?.name.clone())).collect();
    LikelyCause {
        cause: cause.name().to_string(),
        message: cause.message(&names, summary.ms),
        peers: names,
        explains: saturating_u32(summary.explains),
        advice: cause.advice().to_string(),
    }
}

fn saturating_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

/// Joins the items in the form `a, b and c`.
fn listed(items: &[String]) -> String {
    match items {
        [most @ .., last] if !most.is_empty() => format!("{} and {last}", most.join(", ")),
        _ => items.concat(),
    }
}

fn duration(ms: i64) -> String {
    match ms {
        ..1000 => format!("{ms} ms"),
        1000..10_000 => format!("{}.{} s", ms / 1000, ms % 1000 / 100),
        _ => format!("{} s", (ms + 500) / 1000),
    }
}
