use std::time::Duration;

/// Raft's timers: how often the leader sends heartbeats, and when followers give up on it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Timers {
    /// The time between two heartbeats.
    pub heartbeat: Duration,
    /// The shortest time that a follower waits for a heartbeat, after the leader's lease is over, before it starts an
    /// election.
    pub election_min: Duration,
    /// The longest time that it waits. The lease has the same length.
    pub election_max: Duration,
    /// Whether the leader sends entries again to a peer that acknowledged them and then lost them. If false, openraft
    /// panics instead. Simulations use that, because no peer may lose such entries.
    pub resends_forgotten: bool,
}

impl Default for Timers {
    /// With these values, a dead leader is replaced within about a quarter of a second.
    fn default() -> Self {
        Timers::of(Duration::from_millis(20))
    }
}

impl Timers {
    /// Timers for this time between two heartbeats. A follower starts an election after it has missed some of them.
    pub fn of(heartbeat: Duration) -> Timers {
        Timers {
            heartbeat,
            election_min: heartbeat * 7 / 2,
            election_max: heartbeat * 5,
            resends_forgotten: true,
        }
    }

    pub(super) fn raft_config(
        self,
        log_entries_kept: u64,
    ) -> Result<openraft::Config, openraft::ConfigError> {
        let millis = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        openraft::Config {
            cluster_name: "rscaler".to_string(),
            heartbeat_interval: millis(self.heartbeat),
            election_timeout_min: millis(self.election_min),
            election_timeout_max: millis(self.election_max),
            // The time limit for fetching a snapshot. If it is not enough, the next attempt continues with the parts
            // that have arrived.
            install_snapshot_timeout: 600_000,
            max_in_snapshot_log_to_keep: log_entries_kept,
            // A peer that lacks committed entries is refused (`crate::network::acknowledged`). It may lack uncommitted
            // ones.
            allow_log_reversion: Some(self.resends_forgotten),
            purge_batch_size: (log_entries_kept / 20).max(1),
            ..super::raft_config()
        }
        .validate()
    }
}
