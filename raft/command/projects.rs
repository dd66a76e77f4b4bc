//! Commands for the files of projects.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use rscaler_model::{Commit, Digest, Name, RunId, stored};

/// A change of what the state keeps for projects.
#[stored(variants = 4, fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ProjectChange {
    /// Stores a [`rscaler_model::Piece`] for a version that is about to be added.
    AddPiece(#[serde(with = "rscaler_codec::bytes")] Arc<[u8]>),
    /// Adds a version, unless the newest one has the same content or commit. The reply is [`super::Reply::Configured`], with the
    /// number of the version.
    AddVersion(NewVersion),
    /// Records that the repository of a project was fetched, or that this failed.
    Synced {
        /// The project whose repository it is.
        project: Name,
        /// Why the fetch failed, or `None` if it succeeded.
        failure: Option<String>,
        /// Lines for [`rscaler_model::ProjectHistory::known_hosts`] that are new.
        known_hosts: String,
    },
    /// Lets a run use the newest version of a project, unless the run already uses a version of it.
    Use {
        /// A run that has not ended.
        run: RunId,
        /// A project that the run has just tried to fetch.
        project: Name,
        /// Why the fetch failed, or `None` if it succeeded.
        stale: Option<String>,
    },
    /// Gives a run the files of the Git ref that its start request has chosen. They do not become a version of the project.
    #[since(rscaler_model::level::JOBS, fields = 2)]
    UseRef {
        /// A run that has not ended.
        run: RunId,
        /// The files that were fetched for the ref.
        fetched: NewVersion,
    },
}

/// A version of a project. The proposer has checked that its pieces form a valid archive.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NewVersion {
    /// The project, which must exist.
    pub project: Name,
    /// The pieces of the archive, in order. All must be stored.
    pub pieces: Vec<Digest>,
    /// How many files and links the archive has.
    pub files: u32,
    /// The size of these files.
    pub bytes: u64,
    /// The commit of this version. It is required if the project has a repository, and refused otherwise.
    pub commit: Option<Commit>,
}
