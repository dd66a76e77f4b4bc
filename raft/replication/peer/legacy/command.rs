//! The entries in the log of the first release. Today's types are reused if they decode the same bytes, as in the module `model`.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::model::{Action, Settings, Spec};
use rscaler_command::{CheckBatch, EndingResult, Expect, FilePut, SampleBatch};
use rscaler_model::{
    Actor, Capabilities, Kind, Name, OnFailure, OutputChunk, PeerId, PeerRole, RequestId, RunId, Scope,
    Target, TaskId, Timestamp,
};

#[derive(Deserialize)]
pub(super) struct Proposal {
    pub(super) request: Option<RequestId>,
    pub(super) actor: Actor,
    pub(super) command: Command,
}

#[derive(Deserialize)]
pub(super) enum Command {
    Tick { term: u64, first: bool, delta_ms: u32, wall: Timestamp },
    Configure(Vec<Change>),
    Samples(SampleBatch),
    Checks(CheckBatch),
    OpenSession { peer: PeerId, boot: u128, capabilities: Capabilities, api_url: String },
    RenewSession { peer: PeerId, epoch: u64 },
    CloseSession { peer: PeerId, epoch: u64, draining: bool },
    StartRun { scope: Scope, steps: Vec<(What, Target, OnFailure)> },
    ExecuteTrigger { trigger: Name, node: Option<Name> },
    CancelRun(RunId),
    CancelTask(TaskId),
    RetryRun(RunId),
    TaskReports(Vec<TaskReport>),
    RecordHostKey { node: Name, key: String },
    SetHostKeys { node: Name, keys: Vec<String> },
    CreateJoinToken { hash: [u8; 32], ttl_ms: u32, role: PeerRole },
    AdmitPeer { token: Option<[u8; 32]>, name: String, peer_addr: String, api_url: String },
    RecordCertificate { _peer: PeerId, _serial: Vec<u8> },
    SetPeerRole { peer: PeerId, role: PeerRole },
    RemovePeer(PeerId),
    ChangeSettings(Settings),
    VerifyDigest { _index: u64, _digest: [u8; 32] },
    MovePeer { peer: PeerId, peer_addr: String },
    PutFiles(Vec<FilePut>),
}

#[derive(Deserialize)]
pub(super) enum Change {
    Put { name: Name, spec: Spec, labels: BTreeMap<String, String>, description: String, expect: Expect },
    Delete { kind: Kind, name: Name, expect: Expect },
}

#[derive(Deserialize)]
pub(super) enum What {
    Named(Name),
    Inline(Box<Action>),
}

#[derive(Deserialize)]
pub(super) struct TaskReport {
    pub(super) task: TaskId,
    pub(super) attempt: u32,
    pub(super) session: u64,
    pub(super) progress: Progress,
}

#[derive(Deserialize)]
pub(super) enum Progress {
    Started,
    Output { chunks: Vec<OutputChunk>, missed_bytes: u64 },
    AwaitingInput { _waits: bool },
    Finished { result: EndingResult, exit_code: Option<i32>, reason: Option<String> },
}
