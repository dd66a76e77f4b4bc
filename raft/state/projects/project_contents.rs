//! The archives of projects and their pieces. An archive is deleted when neither a version nor an unfinished run uses it, and a
//! piece with the last archive that has it. They count for the budget of the configuration.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::versioned;
use crate::State;
use crate::limits::{CONFIG_BYTES, size_text};
use rscaler_command::{Outcome, Rejection, RejectionKind, Reply};
use rscaler_model::{Digest, Elapsed, Piece, ProjectVersion};

/// How many bytes a row takes in addition to its encoded form.
pub(crate) const ROW_BYTES: usize = 256;
/// How long an uploaded piece is kept if no archive includes it.
const LOOSE_MAX: Duration = Duration::from_secs(3600);
/// If the configuration is full, pieces without an archive are deleted this long after the last of them arrived. Their upload was then
/// refused or abandoned.
const PAUSE_MAX: Duration = Duration::from_secs(120);
/// Pieces can't take the last part of the configuration's budget. It is left for objects, such as the nodes that scaling adds.
const RESERVED_BYTES: u64 = CONFIG_BYTES / 16;
/// One log entry deletes at most this many pieces that belong to no version.
const FORGOTTEN_MAX: usize = 256;

/// Reference counts of archives and pieces. They are derived from the tables.
#[derive(Default)]
pub(crate) struct ContentUses {
    /// How many versions and unfinished runs use each archive.
    archives: BTreeMap<Digest, u32>,
    /// Archives that nothing uses. Each log entry deletes one of them.
    unused: BTreeSet<Digest>,
    /// How many times each piece occurs in archives.
    pieces: BTreeMap<Digest, u32>,
    /// Pieces that no archive has yet, oldest first.
    loose: BTreeSet<(Elapsed, Digest)>,
}

impl ContentUses {
    pub(crate) fn hold(&mut self, archive: Digest) {
        *self.archives.entry(archive).or_default() += 1;
        self.unused.remove(&archive);
    }

    pub(crate) fn release(&mut self, archive: Digest) {
        if is_last(&mut self.archives, archive) {
            self.unused.insert(archive);
        }
    }

    pub(crate) fn has_unused(&self) -> bool {
        !self.unused.is_empty()
    }
}

/// Decrements a reference count. Returns whether that was the last reference.
fn is_last(uses: &mut BTreeMap<Digest, u32>, of: Digest) -> bool {
    let Some(count) = uses.get_mut(&of) else { return false };
    *count -= 1;
    *count == 0 && uses.remove(&of).is_some()
}

impl State {
    pub(crate) fn add_piece(&mut self, content: &Arc<[u8]>) -> Outcome {
        if content.len() > Piece::BYTES_MAX {
            let message = format!("a piece of a project takes at most {}", size_text(Piece::BYTES_MAX));
            return Err(Rejection::new(RejectionKind::TooLarge, message));
        }
        let digest = Piece::digest(content);
        let added = self.globals.clock.elapsed;
        if !self.projects.pieces.contains(&digest) {
            versioned::check_room(self, (content.len() + ROW_BYTES) as u64)?;
            self.projects.pieces.insert(digest, Piece { added, content: Arc::clone(content) });
            self.projects.contents.loose.insert((added, digest));
        }
        Ok(Reply::Done)
    }

    /// Stores the list of an archive's pieces, and returns its hash. The archive is deleted again unless the caller takes a reference to
    /// it.
    pub(crate) fn add_archive(&mut self, pieces: &[Digest]) -> Result<Digest, Rejection> {
        let archive = rscaler_codec::fingerprint(pieces);
        if self.projects.archives.contains(&archive) {
            return Ok(archive);
        }
        if pieces.len() > ProjectVersion::PIECES_MAX {
            return Err(State::too_many(format!(
                "a project has at most {} pieces",
                ProjectVersion::PIECES_MAX
            )));
        }
        let bytes: Option<usize> = pieces.iter().map(|piece| Some(self.project_piece(piece)?.len())).sum();
        let bytes = bytes
            .ok_or_else(|| Rejection::conflict("a piece of this version is not stored: send it again"))?;
        if bytes > ProjectVersion::PACKED_BYTES_MAX {
            let most = size_text(ProjectVersion::PACKED_BYTES_MAX);
            let message = format!("a project takes at most {most} when it is compressed");
            return Err(Rejection::new(RejectionKind::TooLarge, message));
        }
        self.check_growth(0, (size_of_val(pieces) + ROW_BYTES) as u64)?;
        self.projects.archives.insert(archive, pieces.to_vec());
        self.index_archive(archive, pieces);
        Ok(archive)
    }

    fn index_archive(&mut self, archive: Digest, pieces: &[Digest]) {
        let uses = &mut self.projects.contents;
        uses.unused.insert(archive);
        for digest in pieces {
            *uses.pieces.entry(*digest).or_default() += 1;
            if let Some(piece) = self.projects.pieces.get(digest) {
                uses.loose.remove(&(piece.added, *digest));
            }
        }
    }

    /// Indexes all archives as unused. The caller then takes a reference to each archive that is used.
    pub(crate) fn index_project_contents(&mut self) {
        self.projects.contents.loose =
            self.projects.pieces.iter().map(|(id, piece)| (piece.added, *id)).collect();
        let archives: Vec<_> =
            self.projects.archives.iter().map(|(id, archive)| (*id, Arc::clone(archive))).collect();
        for (archive, pieces) in archives {
            self.index_archive(archive, &pieces);
        }
    }

    /// The content of a piece, if it is stored.
    pub fn project_piece(&self, digest: &Digest) -> Option<&Arc<[u8]>> {
        self.projects.pieces.get(digest).map(|piece| &piece.content)
    }

    /// The pieces of [`ProjectVersion::content`], in order. Together they are a `tar.gz` archive. `None` if it is no longer kept.
    pub fn project_pieces(&self, content: &Digest) -> Option<Vec<Arc<[u8]>>> {
        self.projects.archives.get(content)?.iter().map(|piece| self.project_piece(piece).cloned()).collect()
    }
}

pub(super) fn check_room(state: &State, bytes: u64) -> Result<(), Rejection> {
    let room = (CONFIG_BYTES - RESERVED_BYTES).saturating_sub(state.objects.by_name().bytes());
    if state.project_bytes() + bytes <= room {
        return Ok(());
    }
    Err(State::too_many(format!(
        "there is no room for this version: all projects together may take {} MiB, compressed. Delete a project, or leave out \
         large files. What was sent of this version is deleted in two minutes",
        room >> 20
    )))
}

/// Deletes one unused archive, and some of the old pieces that no archive includes. If the configuration `is_full`, such pieces are
/// deleted sooner.
pub(super) fn trim_project_contents(state: &mut State, is_full: bool) {
    let uses = &mut state.projects.contents;
    let archive = uses.unused.pop_first().and_then(|archive| state.projects.archives.remove(&archive));
    for piece in archive.iter().flat_map(|pieces| pieces.iter()) {
        if is_last(&mut uses.pieces, *piece) {
            state.projects.pieces.remove(piece);
        }
    }
    let now = state.globals.clock.elapsed;
    let is_given_up = is_full && uses.loose.last().is_some_and(|(added, _)| now.since(*added) >= PAUSE_MAX);
    for _ in 0..FORGOTTEN_MAX {
        let Some((added, piece)) = uses.loose.first().copied() else { break };
        if !is_given_up && now.since(added) < LOOSE_MAX {
            break;
        }
        uses.loose.pop_first();
        state.projects.pieces.remove(&piece);
    }
}
