//! Views of the rows that changed, for checkpoints and for digests. These may be all rows of a large fleet, and commands
//! must not wait until they are read. So a view begins in an instant, and is read a few rows at a time while other entries
//! are applied.

use std::sync::Arc;

use super::digest::Undigested;
use super::table::Purpose;
use crate::State;
use crate::storage::prefix;
use rscaler_series::{BlockId, Drain, MakeValue, RowChange, SeriesId};

/// If more rows than this are still unread for the last digest, the next digest is skipped.
const UNDIGESTED_MAX: usize = 4096;

/// The rows that had changed at one moment, as they were then. A view has to be read to its end.
pub struct View {
    /// Identifies the state. If that was replaced meanwhile, the view can't be read any more.
    token: Arc<()>,
    purpose: Purpose,
    part: Part,
    deletions: Vec<BlockId>,
    samples: u64,
}

/// Some rows of a view.
#[derive(Default)]
struct Part {
    rows: Vec<RowChange>,
    series: Vec<(SeriesId, Option<u64>)>,
}

/// A view that is being read. `early` has rows that were read before its reader asked for them.
struct Open {
    token: Arc<()>,
    early: Part,
}

/// The views of a state that are being read.
#[derive(Default)]
pub(crate) struct Views {
    open: [Option<Open>; 2],
    /// Views whose last rows were read early, because the next view had to begin.
    overtaken: Vec<Open>,
}

/// Whether the globals have changed, for each [`Purpose`].
pub(crate) struct GlobalsChanged([bool; 2]);

impl Default for GlobalsChanged {
    fn default() -> Self {
        GlobalsChanged::NEW
    }
}

impl GlobalsChanged {
    pub(crate) const NEW: GlobalsChanged = GlobalsChanged([true, true]);
    pub(crate) const LOADED: GlobalsChanged = GlobalsChanged([false, true]);

    pub(crate) fn set(&mut self) {
        *self = GlobalsChanged::NEW;
    }
}

impl Part {
    fn append(&mut self, mut more: Part) {
        self.rows.append(&mut more.rows);
        self.series.append(&mut more.series);
    }
}

impl View {
    /// Returns the rows that a checkpoint writes, each only once.
    pub fn into_drain(self) -> Drain {
        Drain { rows: unique(self.part.rows), deletions: self.deletions }
    }

    /// The changes with which a digest is updated.
    pub fn into_undigested(self) -> Undigested {
        Undigested { rows: unique(self.part.rows), series: self.part.series, samples: self.samples }
    }
}

/// Leaves only the first change of each row, which is the valid one.
fn unique(mut rows: Vec<RowChange>) -> Vec<RowChange> {
    rows.sort_by(|a, b| a.key.cmp(&b.key));
    rows.dedup_by(|later, first| later.key == first.key);
    rows
}

impl State {
    fn begin_view(&mut self, purpose: Purpose) -> View {
        let mut deletions = Vec::new();
        let mut samples = 0;
        let mut part = Part::default();
        match purpose {
            Purpose::Checkpoint => deletions = self.series.begin_drain(),
            Purpose::Digest => samples = self.series.begin_hashes(),
        }
        if std::mem::take(&mut self.globals_changed.0[purpose as usize]) {
            let globals = self.globals.clone();
            let value: MakeValue = Box::new(move || rscaler_codec::encode_plain(&globals));
            part.rows.push(RowChange { key: vec![prefix::GLOBALS], value: Some(value) });
        }
        for table in self.tables_mut() {
            table.begin_view(purpose);
        }
        let token = Arc::new(());
        self.views.open[purpose as usize] = Some(Open { token: Arc::clone(&token), early: Part::default() });
        View { token, purpose, part, deletions, samples }
    }

    /// Reads up to `max` rows of the last view, if its reader has not come to the end. Returns whether all its rows are read
    /// now.
    fn overtake(&mut self, purpose: Purpose, max: usize) -> bool {
        let Some(mut open) = self.views.open[purpose as usize].take() else { return true };
        if self.read_rows(purpose, max, &mut open.early) {
            self.views.open[purpose as usize] = Some(open);
            return false;
        }
        self.views.overtaken.push(open);
        true
    }

    /// Begins a view of what changed since the last checkpoint. Takes well under a millisecond, however much that is.
    pub fn view_for_checkpoint(&mut self) -> View {
        // Usually the last view has been read. If the caller that waited for its checkpoint gave up, it may still be unread.
        self.overtake(Purpose::Checkpoint, usize::MAX);
        self.begin_view(Purpose::Checkpoint)
    }

    /// Begins a view of the rows that changed since the last digest. Loaded rows count as changed. Returns `None` while too many rows of
    /// the last view are unread.
    pub fn view_for_digest(&mut self) -> Option<View> {
        self.overtake(Purpose::Digest, UNDIGESTED_MAX).then(|| self.begin_view(Purpose::Digest))
    }

    /// Reads about `max` more rows of a view. Returns whether there are more; `None` if the view is of another state.
    pub fn read_view(&mut self, view: &mut View, max: usize) -> Option<bool> {
        let purpose = view.purpose;
        let is_this_view = |open: &Open| Arc::ptr_eq(&open.token, &view.token);
        match self.views.open[purpose as usize].as_mut().filter(|open| is_this_view(open)) {
            Some(open) => view.part.append(std::mem::take(&mut open.early)),
            None => {
                let at = self.views.overtaken.iter().position(is_this_view)?;
                view.part.append(self.views.overtaken.swap_remove(at).early);
                return Some(false);
            }
        }
        let more = self.read_rows(purpose, max, &mut view.part);
        if !more {
            self.views.open[purpose as usize] = None;
        }
        Some(more)
    }

    fn read_rows(&mut self, purpose: Purpose, max: usize, part: &mut Part) -> bool {
        let read = match purpose {
            Purpose::Checkpoint => self.series.read_drain(max, &mut part.rows),
            Purpose::Digest => self.series.read_hashes(max, &mut part.series),
        };
        let mut left = max.saturating_sub(read);
        for table in self.tables_mut() {
            if left == 0 {
                return true;
            }
            left -= table.read_view(purpose, left, &mut part.rows);
        }
        left == 0
    }

    /// What changed since the last checkpoint, all at once.
    pub fn drain(&mut self) -> Drain {
        let mut view = self.view_for_checkpoint();
        while self.read_view(&mut view, usize::MAX) == Some(true) {}
        view.into_drain()
    }

    /// What changed since the last digest, or since the state was loaded, all at once. `None` while another view for a
    /// digest has many unread rows.
    pub fn undigested(&mut self) -> Option<Undigested> {
        let mut view = self.view_for_digest()?;
        while self.read_view(&mut view, usize::MAX) == Some(true) {}
        Some(view.into_undigested())
    }
}
