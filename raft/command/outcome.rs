//! The results of commands.

use rscaler_util::encodings::Missing;
use serde::{Deserialize, Serialize};

#[cfg(doc)]
use crate::{Change, Command, FilePut};
use rscaler_model::{Kind, Name, PeerId, RunId, stored};
use rscaler_series::QuotaExceeded;

/// The result of applying a proposal. It is the same on every peer, except for the wording of refusals.
pub type Outcome = Result<Reply, Rejection>;

/// The result of a command that was accepted.
#[stored(variants = 10, fields = 6)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Reply {
    /// The command succeeded and has no data to return.
    Done,
    /// The result of each change of [`Command::Configure`], in the same order.
    Configured(Vec<Changed>),
    /// How many samples were stored.
    Samples {
        /// How many samples of the batch were stored.
        accepted: u32,
        /// Samples that were refused, for example as duplicates, too late, in the future, not finite, or of an unknown
        /// series.
        dropped: u32,
        /// The quota that kept new series from being created, if one did. Their samples count as dropped.
        full: Option<QuotaExceeded>,
    },
    /// The opened or renewed session.
    Session {
        /// The session's epoch. Later commands of the session name it, and are refused once it has ended.
        epoch: u64,
        /// After how long it expires unless it is renewed, in ms.
        ttl_ms: u32,
    },
    /// The id of the run that the command started.
    Run(RunId),
    /// The keys now recorded for a host.
    HostKeys(Vec<String>),
    /// The id that was assigned to the joining peer.
    Peer(PeerId),
    /// For each report, whether it was accepted.
    Reports(Vec<bool>),
    /// The result of each item of [`Command::PutFiles`], in the same order.
    Files(Vec<Result<Stored, Rejection>>),
    /// The settings were changed, or were already as requested.
    Settings {
        /// The version of the settings after the command.
        version: u64,
    },
    /// The run that an earlier delivery of the same request to a webhook has started.
    #[since(rscaler_model::level::JOBS)]
    Repeated(RunId),
}

/// The result of a [`FilePut`].
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Stored {
    /// Created, updated, or unchanged.
    pub effect: Effect,
    /// The file's present version.
    pub version: u64,
}

/// The result of a [`Change`].
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Changed {
    /// The kind of the object that the change named.
    pub kind: Kind,
    /// The name of the object that the change named.
    pub name: Name,
    /// What the change did.
    pub effect: Effect,
    /// The object's present version, or its last one if it was deleted.
    pub version: u64,
}

/// What a change did to an object.
#[stored(variants = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Effect {
    /// The object was created.
    Created,
    /// The object was changed.
    Updated,
    /// The object was already as requested.
    Unchanged,
    /// The object was deleted.
    Deleted,
}

/// Why a command was refused. Its sentences are for people, and may differ between the versions of peers.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Rejection {
    /// The kind of refusal.
    pub kind: RejectionKind,
    /// The reason as text, with the names of the objects.
    pub message: String,
    /// The fields that are wrong, if the refusal is about fields.
    pub fields: Vec<FieldError>,
}

/// Kinds of refusal, distinguished by what the client can do about them.
#[stored(variants = 8, fields = 1)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RejectionKind {
    /// Something that the command names does not exist.
    NotFound,
    /// The command conflicts with the present state: a name is taken, an object is in use, a run has ended.
    Conflict,
    /// The object does not have the expected version.
    VersionMoved,
    /// A field has an invalid value.
    Invalid,
    /// The proposer's assignment, session or attempt has ended.
    Stale,
    /// A limit is reached.
    TooMany,
    /// The client has sent too many requests and has to wait. Nothing was done.
    Later {
        /// How long the client has to wait, in seconds.
        secs: u32,
    },
    /// The command is too large.
    TooLarge,
}

/// A field with an invalid value.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FieldError {
    /// Index of the change in a [`Command::Configure`]; 0 for other commands.
    pub document: u32,
    /// JSON pointer into the document, such as `/when/0/counter`.
    pub pointer: String,
    /// Describes the mistake and how to correct it.
    pub detail: String,
}

impl Rejection {
    /// A refusal lists at most this many fields.
    const FIELDS_MAX: usize = 100;
    /// Each text in a refusal is truncated to this many bytes.
    pub const TEXT_BYTES_MAX: usize = 2 << 10;

    /// Truncates the refusal to the limits above, because it is sent to the client and stored. Its texts may quote large values.
    pub fn bounded(mut self) -> Rejection {
        self.fields.truncate(Self::FIELDS_MAX);
        let texts = self.fields.iter_mut().flat_map(|field| [&mut field.pointer, &mut field.detail]);
        for text in texts.chain([&mut self.message]) {
            text.truncate(text.floor_char_boundary(Self::TEXT_BYTES_MAX));
        }
        self
    }

    /// A refusal without fields.
    pub fn new(kind: RejectionKind, message: impl Into<String>) -> Rejection {
        Rejection { kind, message: message.into(), fields: Vec::new() }
    }

    /// Returns a refusal which says that there is no `what` called `name`.
    pub fn not_found(what: impl std::fmt::Display, name: impl std::fmt::Display) -> Rejection {
        Rejection::new(RejectionKind::NotFound, Missing { kind: what, name }.to_string())
    }

    /// Shorthand for [`Rejection::new`] with [`RejectionKind::Conflict`].
    pub fn conflict(message: impl Into<String>) -> Rejection {
        Rejection::new(RejectionKind::Conflict, message)
    }

    /// Shorthand for [`Rejection::new`] with [`RejectionKind::Stale`].
    pub fn stale(message: impl Into<String>) -> Rejection {
        Rejection::new(RejectionKind::Stale, message)
    }
}
