//! The versions of projects. The content of a version is a `tar.gz` archive that is cut into pieces. Each piece is stored once,
//! by its hash, so versions share what they have in common, and no entry of the log has to hold a whole project.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Actor, Elapsed, GitSource, MIB, Timestamp, stored};

/// A SHA-256 hash.
pub type Digest = [u8; 32];

/// A part of the archive of a version.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Piece {
    /// When it was stored. If no version uses it an hour later, it is deleted.
    pub added: Elapsed,
    /// The bytes of the piece, at most [`Piece::BYTES_MAX`].
    #[serde(with = "rscaler_codec::bytes")]
    pub content: Arc<[u8]>,
}

impl Piece {
    /// The largest piece, in bytes.
    pub const BYTES_MAX: usize = 2 * MIB;

    /// The hash by which a piece with this content is found.
    pub fn digest(content: &[u8]) -> Digest {
        let mut digest = Digest::default();
        digest.copy_from_slice(ring::digest::digest(&ring::digest::SHA256, content).as_ref());
        digest
    }
}

/// The files of a project at one time.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ProjectVersion {
    /// Starts at 1, and increases with each version of the project.
    pub number: u64,
    /// Identifies its pieces; see `rscaler_state::State::project_pieces`.
    pub content: Digest,
    /// When the version was stored. This is also the modification time of its files. It is at least a second later than that of the
    /// previous version, because programs such as rsync treat a file with the same size and second as unchanged.
    pub at: Timestamp,
    /// Who has pushed it, or the peer that has fetched it.
    pub by: Actor,
    /// How many files and links it has.
    pub files: u32,
    /// The size of these files.
    pub bytes: u64,
    /// The commit that the version was fetched from. It is `None` if the version was pushed.
    pub commit: Option<Commit>,
}

impl ProjectVersion {
    /// The largest archive, in bytes.
    pub const PACKED_BYTES_MAX: usize = 64 * MIB;
    /// An archive may have at most this many pieces.
    pub const PIECES_MAX: usize = 4096;
    /// How many versions of a project are kept.
    pub const KEPT_MAX: usize = 10;

    /// Returns whether the version was fetched from the repository and ref that `git` names. It is always true if `git` is `None`.
    pub fn is_from(&self, git: Option<&GitSource>) -> bool {
        git.is_none_or(|git| {
            let commit = self.commit.as_ref();
            commit.is_some_and(|commit| {
                commit.repository == git.repository && commit.reference == git.reference
            })
        })
    }
}

/// The commit that a version was fetched from.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Commit {
    /// The project's [`GitSource::repository`] when the commit was fetched.
    pub repository: String,
    /// The project's [`GitSource::reference`] when the commit was fetched.
    pub reference: Option<String>,
    /// The commit hash, in hexadecimal digits.
    pub hash: String,
    /// The first line of its message.
    pub subject: String,
}

/// The data that the state keeps about a project in addition to its configuration object.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ProjectHistory {
    /// The versions that are kept, oldest first. The newest one is never deleted.
    pub versions: Vec<ProjectVersion>,
    /// When its repository was last fetched, and why that failed, if it did.
    pub last_sync: Option<(Timestamp, Option<String>)>,
    /// The keys of SSH servers that were first seen, as lines of `known_hosts`.
    pub known_hosts: String,
}

/// The version of a project that a run uses. Its content is kept until the run ends.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct UsedVersion {
    /// The run keeps its own copy, because the project may delete this version before the run is deleted.
    pub version: ProjectVersion,
    /// If the run had to fetch the repository and that failed, this is the reason.
    pub stale: Option<String>,
}
