//! The tables and indexes of projects. Only this folder can change them.

use std::collections::BTreeSet;

use rscaler_model::{Digest, Name, Piece, ProjectHistory, RunId, Timestamp, UsedVersion};

use super::project_contents::{ContentUses, ROW_BYTES};
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        /// The versions of each project.
        by_name: Table<Name, ProjectHistory> = Table::sized(prefix::PROJECTS, ROW_BYTES),
        /// The pieces of each archive that a version or a run uses.
        archives: Table<Digest, Vec<Digest>> = Table::sized(prefix::PROJECT_ARCHIVES, ROW_BYTES),
        pieces: Table<Digest, Piece> = Table::sized(prefix::PROJECT_PIECES, ROW_BYTES),
        /// The version of each project that a run uses.
        used_versions: Table<(RunId, Name), UsedVersion> = Table::new(prefix::USED_VERSIONS),
    }
    derived {
        /// Projects that have earlier versions, by the time of the oldest.
        by_oldest_version: BTreeSet<(Timestamp, Name)>,
        /// The reference counts of the archives and pieces of projects.
        contents: ContentUses,
    }
}

impl Tables {
    pub(crate) fn by_oldest_version(&self) -> &BTreeSet<(Timestamp, Name)> {
        &self.by_oldest_version
    }
}
