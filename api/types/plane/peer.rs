use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Span, Time};

/// A peer: one rscaler process of the control plane.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Peer {
    /// The number of the peer. Numbers are never reused.
    pub id: u64,
    /// The name that was given to it with `--name`.
    pub name: String,
    /// The URL of its API.
    pub api: String,
    /// The address where other peers reach it, as `host:port`.
    pub peer: String,
    /// Its present role in the Raft group.
    pub role: PeerRole,
    /// The role that was requested for it: `voter` or `learner`.
    pub wanted_role: PeerRole,
    /// The Raft term, as known by the peer that answers.
    pub term: u64,
    /// The index of the last entry in its Raft log, if known.
    pub last_log: Option<u64>,
    /// The index of the last log entry that it has applied, if known.
    pub applied: Option<u64>,
    /// How many log entries it is behind the leader, if known.
    pub lag: Option<u64>,
    /// The version of rscaler that it runs.
    pub version: String,
    /// The newest features that it supports: newer versions have a higher level. A feature can be used once all peers,
    /// including those that are down, have its level.
    pub feature_level: u16,
    /// How many tasks are assigned to it.
    pub tasks: u64,
    /// How many hosts it reads counters from.
    pub nodes: u64,
    /// Whether it is running and reachable.
    pub alive: bool,
    /// Whether it gets no new work, because it is stopping or was drained.
    #[serde(default)]
    pub draining: bool,
    /// Whether it has a Java runtime, which is needed to connect to JVMs over RMI.
    #[serde(default)]
    pub jmx: bool,
    /// How far its clock is ahead of the control plane's clock, in ms; negative if it is behind. Absent if the clocks
    /// agree. If it is present, correct the clock of that machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_ahead_ms: Option<i64>,
    /// Why it accepts no writes at the moment, such as a disk that is nearly full. Absent if it accepts them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refuses: Option<String>,
    /// Whether it has the newest keys of the control plane. A replacement of the keys waits until every peer that is
    /// alive has them.
    pub has_keys: bool,
    /// When it joined the control plane.
    pub joined: Time,
    /// Present only for the peer that answers: the time up to which its data is current. While there is no leader, this
    /// time stands still, and the whole answer shows the situation at that time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub as_of: Option<Time>,
    /// Its labels, such as `zone=eu-1`, which hosts and actions can require. Absent if it has none, or is not alive.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub labels: Vec<String>,
}

/// The role of a peer in the Raft group:
///
/// - `leader`: orders all changes.
/// - `voter`: votes in elections and on changes.
/// - `learner`: receives all changes, but does not vote.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PeerRole {
    /// Orders all changes.
    Leader,
    /// Votes in elections and on changes.
    Voter,
    /// Receives all changes, but does not vote.
    Learner,
}

/// What a peer has found out about its own machine.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Diagnosis {
    /// The version of rscaler that it runs, with its commit, as `rscaler --version` prints it.
    pub build: String,
    /// What the clock of its machine showed when it answered.
    pub time: Time,
    /// Whether it takes Fabric and Ansible tasks.
    pub runs_scripts: bool,
    /// The results of its checks.
    pub findings: Vec<DiagnosisFinding>,
}

/// One result of a check.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct DiagnosisFinding {
    /// What was checked, such as `disks`, `certificates`, `java`, `python` or `confinement`.
    pub check: String,
    /// Whether something has to be done.
    pub status: DiagnosisStatus,
    /// The name of the peer that it is about, in a report about several.
    pub peer: Option<String>,
    /// What was found, for people.
    pub message: String,
    /// What to do about it.
    pub advice: Option<String>,
}

/// The result of a check, from the best to the worst:
///
/// - `ok`: nothing has to be done.
/// - `skipped`: it could not be checked.
/// - `warning`: it works only in part, or will stop working.
/// - `failed`: it does not work.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DiagnosisStatus {
    /// Nothing has to be done.
    Ok,
    /// It could not be checked.
    Skipped,
    /// It works only in part, or will stop working.
    Warning,
    /// It does not work.
    Failed,
}

impl DiagnosisFinding {
    /// Creates a finding for a check that has passed.
    pub fn ok(check: &str, message: impl Into<String>) -> Self {
        let check = check.to_string();
        let message = message.into();
        DiagnosisFinding { check, status: DiagnosisStatus::Ok, peer: None, message, advice: None }
    }

    /// Creates a finding for a check that could not be made.
    pub fn skipped(check: &str, message: impl Into<String>) -> Self {
        DiagnosisFinding { status: DiagnosisStatus::Skipped, ..Self::ok(check, message) }
    }

    /// Creates a finding for something that works only in part, or will stop working.
    pub fn warning(check: &str, message: impl Into<String>, advice: impl Into<String>) -> Self {
        DiagnosisFinding { status: DiagnosisStatus::Warning, ..Self::ok(check, message).advise(advice) }
    }

    /// Creates a finding for something that does not work.
    pub fn failed(check: &str, message: impl Into<String>, advice: impl Into<String>) -> Self {
        DiagnosisFinding { status: DiagnosisStatus::Failed, ..Self::ok(check, message).advise(advice) }
    }

    /// Adds advice on what to do.
    pub fn advise(self, advice: impl Into<String>) -> Self {
        DiagnosisFinding { advice: Some(advice.into()), ..self }
    }

    /// Adds the name of the peer that the finding is about.
    pub fn of(self, peer: &str) -> Self {
        DiagnosisFinding { peer: Some(peer.to_string()), ..self }
    }
}

/// A request to transfer leadership.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLeader {
    /// The number of the peer that should lead. It must be a voter.
    pub to: u64,
}

/// A request for a join token.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct JoinToken {
    /// The role of the new peer: `voter` (the default) or `learner`.
    pub role: Option<PeerRole>,
    /// How long the token is valid: 1s to 1h. Default: 1h.
    pub ttl: Option<Span>,
}

/// A join token. One new peer can join with it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct IssuedToken {
    /// The token, for `rscaler server --join-token-file`. It is returned only once.
    pub token: String,
    /// When the token expires.
    pub expires: Time,
}

impl std::fmt::Debug for IssuedToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IssuedToken").field("token", &"***").field("expires", &self.expires).finish()
    }
}
