use std::path::PathBuf;

use crate::engine::consensus::{Timers, UpkeepConfig};
use crate::engine::network::server::Limits;
use crate::engine::store::SpaceWatch;
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_state::limits;

/// The configuration of a peer.
#[derive(Clone, Debug)]
pub struct PeerConfig {
    /// The data directory. Created if it does not exist.
    pub data_dir: PathBuf,
    /// The name of the peer, unique in the control plane. Used only when it creates or joins a control plane.
    pub name: String,
    /// `host:port` to listen on for other peers. Port 0 selects a free port.
    pub listen: String,
    /// `host:port` where other peers reach this one, if that differs from `listen`.
    pub advertise: Option<String>,
    /// The URL at which clients reach the API of this peer.
    pub api_url: String,
    /// Raft's timers. Must be the same on all peers.
    pub timers: Timers,
    /// Limits for connections to the peer port.
    pub limits: Limits,
    /// When to write checkpoints and snapshots.
    pub upkeep: UpkeepConfig,
    /// How many entries before the last snapshot stay in the log, for peers that are not far behind.
    pub log_entries_kept: u64,
    /// The largest size of the log files that are kept from before the last snapshot, in bytes.
    pub log_bytes_kept: u64,
    /// With fewer free bytes on disk, the peer refuses writes.
    pub space_threshold_bytes: u64,
    /// The feature level that it reports. If this is lower than [`FEATURE_LEVEL`], the others treat the peer as the
    /// older version that had this level.
    pub feature_level: u16,
}

impl PeerConfig {
    /// Creates a configuration with default settings.
    pub fn new(
        data_dir: impl Into<PathBuf>,
        name: impl Into<String>,
        listen: impl Into<String>,
        api_url: impl Into<String>,
    ) -> PeerConfig {
        PeerConfig {
            data_dir: data_dir.into(),
            name: name.into(),
            listen: listen.into(),
            advertise: None,
            api_url: api_url.into(),
            timers: Timers::default(),
            limits: Limits::default(),
            upkeep: UpkeepConfig::default(),
            log_entries_kept: 20_000,
            log_bytes_kept: limits::LOG_BYTES_KEPT,
            space_threshold_bytes: SpaceWatch::THRESHOLD_BYTES,
            feature_level: FEATURE_LEVEL,
        }
    }
}
