use std::time::Duration;

/// Raft's timers: how often the leader sends heartbeats, and how long followers wait before they start an election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Timers {
    /// The time between two heartbeats.
    pub heartbeat: Duration,
    /// The shortest time that a follower waits for a heartbeat, after the leader's lease is over, before it starts an
    /// election.
    pub election_min: Duration,
    /// The longest time that a follower waits before it starts an election. The leader's lease has the same length.
    pub election_max: Duration,
    /// Whether the leader sends entries again to a peer that acknowledged them and then lost them. If false, openraft
    /// panics instead. Simulations use that, because no peer may lose such entries.
    pub resends_forgotten: bool,
}

impl Default for Timers {
    /// With these values, a dead leader is replaced within about a quarter of a second.
    fn default() -> Self {
        Timers::of(Duration::from_millis(50), Duration::from_millis(200))
    }
}

impl Timers {
    /// Creates timers with which a follower starts an election after about `election_timeout` without a heartbeat. `election_timeout` must
    /// be at least four times `heartbeat`.
    pub fn of(heartbeat: Duration, election_timeout: Duration) -> Timers {
        Timers {
            heartbeat,
            election_min: election_timeout * 7 / 20,
            election_max: election_timeout * 11 / 20,
            resends_forgotten: true,
        }
    }

    /// The mean time from the last heartbeat to an election.
    pub fn election_timeout(self) -> Duration {
        self.election_max + (self.election_min + self.election_max) / 2
    }

    pub(super) fn raft_config(
        self,
        log_entries_kept: u64,
    ) -> Result<openraft::Config, openraft::ConfigError> {
        openraft::Config {
            cluster_name: "rscaler".to_string(),
            heartbeat_interval: millis(self.heartbeat),
            election_timeout_min: millis(self.election_min),
            election_timeout_max: millis(self.election_max),
            // The time limit for fetching a snapshot. If it is not enough, the next attempt continues with the parts
            // that have arrived.
            install_snapshot_timeout: 600_000,
            max_in_snapshot_log_to_keep: log_entries_kept,
            // A peer may have lost uncommitted entries. One that lacks committed entries is refused when it connects
            // (`crate::engine::network::acknowledged`).
            allow_log_reversion: Some(self.resends_forgotten),
            purge_batch_size: (log_entries_kept / 20).max(1),
            ..super::raft_config()
        }
        .validate()
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
