//! Combines repeated entries of a history, so that a schedule that runs every minute takes one line.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_model::facts::released::duration_in_words;
use rscaler_model::{RunId, RunState, TaskId, Timestamp};
use rscaler_state::host_history::rollback_title;
use rscaler_types::HostChange;

/// Repeats are combined if they are at most this far apart. This covers daily repeats, even across a change of daylight saving time.
const PAUSE_MAX: Duration = Duration::from_secs(26 * 3600);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ChangeKind {
    Run,
    Release,
    Rollback,
    Edit,
    Reboot,
    Kernel,
}

impl ChangeKind {
    fn installs(self) -> bool {
        matches!(self, ChangeKind::Release | ChangeKind::Rollback)
    }
}

/// Distinguishes changes that have the same title.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Content {
    /// The title alone identifies the change.
    Title,
    /// A hash of the plans and values of a run.
    Fingerprint([u8; 32]),
    /// The run was deleted and its content is unknown, so it is never folded with another run.
    Deleted(RunId),
}

/// Says whether a release of the host's cluster has not reached the host yet, or has left it out.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Absence {
    NotYet,
    Never,
}

impl Absence {
    /// Returns the remark that is appended to the text of the release.
    pub(crate) fn remark(self) -> &'static str {
        match self {
            Absence::NotYet => "; not yet on this host",
            Absence::Never => "; not on this host",
        }
    }
}

/// The fields that must be equal for two occurrences to be folded into one entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Change {
    pub(super) kind: ChangeKind,
    pub(super) by: Option<String>,
    pub(super) title: String,
    pub(super) content: Content,
    pub(super) absence: Option<Absence>,
    pub(super) state: Option<RunState>,
    pub(super) has_not_started: bool,
    pub(super) has_failed_elsewhere: bool,
}

impl Change {
    pub(super) fn new(kind: ChangeKind, title: String) -> Change {
        Change {
            kind,
            by: None,
            title,
            content: Content::Title,
            absence: None,
            state: None,
            has_not_started: false,
            has_failed_elsewhere: false,
        }
    }
}

pub(super) struct Occurrence {
    pub(super) change: Change,
    pub(super) run: Option<RunId>,
    pub(super) task: Option<TaskId>,
}

impl From<Change> for Occurrence {
    fn from(change: Change) -> Occurrence {
        Occurrence { change, run: None, task: None }
    }
}

struct Entry {
    newest: Occurrence,
    first: Timestamp,
    last: Timestamp,
    count: u32,
}

pub(super) struct Folded {
    limit: usize,
    entries: Vec<Entry>,
    /// The index of the oldest entry of each change.
    oldest: BTreeMap<Change, usize>,
}

impl Folded {
    pub(super) fn new(limit: usize) -> Folded {
        Folded { limit, entries: Vec::new(), oldest: BTreeMap::new() }
    }

    /// Takes occurrences from the newest to the oldest. Returns false if this one needs an entry beyond the limit.
    pub(super) fn add(&mut self, at: Timestamp, occurrence: Occurrence) -> bool {
        if let Some(entry) = self.oldest.get(&occurrence.change).map(|index| &mut self.entries[*index])
            && entry.first.since(at) <= PAUSE_MAX
        {
            entry.first = at;
            entry.count += 1;
            return true;
        }
        if self.entries.len() == self.limit {
            return false;
        }
        // The order of a host's versions matters, so no release is folded across another.
        if occurrence.change.kind.installs() {
            self.oldest.retain(|change, _| !change.kind.installs());
        }
        self.oldest.insert(occurrence.change.clone(), self.entries.len());
        self.entries.push(Entry { newest: occurrence, first: at, last: at, count: 1 });
        true
    }

    pub(super) fn finish(self) -> Vec<HostChange> {
        self.entries.into_iter().map(shown).collect()
    }
}

fn shown(entry: Entry) -> HostChange {
    let text = text_of(&entry);
    let Occurrence { change, run, task } = entry.newest;
    let kind = match change.kind {
        ChangeKind::Run => "run",
        ChangeKind::Release | ChangeKind::Rollback => "release",
        ChangeKind::Edit => "edit",
        ChangeKind::Reboot => "reboot",
        ChangeKind::Kernel => "kernel",
    };
    // Mark a rollback in its title, because the API gives it the type of a release, and some views show only the title.
    let title =
        if change.kind == ChangeKind::Rollback { rollback_title(&change.title) } else { change.title };
    HostChange {
        at: entry.last.into(),
        first: entry.first.into(),
        count: entry.count,
        kind: kind.to_string(),
        by: change.by,
        title,
        state: change.state.map(Into::into),
        not_started: change.has_not_started,
        failed_elsewhere: change.has_failed_elsewhere,
        run: run.map(|run| run.0),
        task: task.map(|task| task.0),
        text,
    }
}

fn text_of(entry: &Entry) -> String {
    let Change { kind, by, title, absence, state, has_not_started, has_failed_elsewhere, .. } =
        &entry.newest.change;
    let is_on_its_way = *absence == Some(Absence::NotYet);
    let mut text = match (kind, by) {
        (ChangeKind::Run, Some(by)) if *has_not_started => format!("{by} tried to run `{title}`"),
        (ChangeKind::Run, Some(by)) => format!("{by} ran `{title}`"),
        (ChangeKind::Release, Some(by)) if *has_not_started => format!("{by} tried to release `{title}`"),
        (ChangeKind::Release, Some(by)) if is_on_its_way => format!("{by} began to release `{title}`"),
        (ChangeKind::Release, Some(by)) => format!("{by} released `{title}`"),
        (ChangeKind::Rollback, Some(by)) if *has_not_started => {
            format!("{by} tried to roll back to `{title}`")
        }
        (ChangeKind::Rollback, Some(by)) if is_on_its_way => format!("{by} began to roll back to `{title}`"),
        (ChangeKind::Rollback, Some(by)) => format!("{by} rolled back to `{title}`"),
        (_, Some(by)) => format!("{by}: {title}"),
        (_, None) => title.clone(),
    };
    if entry.count > 1 {
        let length = entry.last.since(entry.first).max(Duration::from_secs(1));
        text += &format!(", {} times in {}", entry.count, duration_in_words(length));
    }
    text += absence.map_or("", Absence::remark);
    text + match state {
        _ if *has_not_started => "; it could not start on this host",
        Some(RunState::Failed) => "; it failed",
        Some(RunState::Running) => "; it is running",
        _ if *has_failed_elsewhere => "; it failed elsewhere",
        Some(RunState::Cancelled) => "; it was cancelled",
        Some(RunState::Succeeded) | None => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000;

    fn run(title: &str, state: RunState) -> Occurrence {
        let change = Change::new(ChangeKind::Run, title.to_string());
        Change { by: Some("schedule/s".to_string()), state: Some(state), ..change }.into()
    }

    #[test]
    fn repeats_are_folded_past_other_entries_but_neither_with_a_failure_nor_after_a_long_pause() {
        let mut folded = Folded::new(4);
        for (hour, title, state) in [
            (100, "tidy", RunState::Succeeded),
            (99, "sync", RunState::Succeeded),
            (98, "tidy", RunState::Failed),
            (97, "tidy", RunState::Succeeded),
            (73, "tidy", RunState::Succeeded),
            (40, "tidy", RunState::Succeeded),
        ] {
            assert!(folded.add(Timestamp(hour * HOUR), run(title, state)));
        }
        assert!(!folded.add(Timestamp(HOUR), run("other", RunState::Succeeded)));
        assert_eq!(
            Vec::from_iter(folded.finish().into_iter().map(|change| change.text)),
            [
                "schedule/s ran `tidy`, 3 times in 27 hours",
                "schedule/s ran `sync`",
                "schedule/s ran `tidy`; it failed",
                "schedule/s ran `tidy`",
            ]
        );
    }
}
