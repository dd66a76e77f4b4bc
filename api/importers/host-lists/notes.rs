//! Collects the notes that the user sees after an import. A note that applies to many hosts is printed as one line.

use std::collections::{BTreeMap, BTreeSet};

/// A remark, or a line of `left_out_briefly`, names at most this many subjects. `left_out` names all of them.
const SUBJECTS_SHOWN_MAX: usize = 5;

/// Whether a note is about a name, an unreadable line or a comment. An inventory sync needs this to avoid deleting hosts that an
/// unreadable line may list.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum SubjectKind {
    /// The name of a host, a label or an option.
    #[default]
    Name,
    /// An unreadable line. It may list any host.
    Line,
    /// An entry whose name is also its address, but is not a valid address, such as `web01:None`. It may also stand for any host.
    GarbledName,
    /// A line that lists no host, such as a comment or the title of a table.
    Comment,
}

/// Texts, each with the hosts, lines or variables that it is about.
#[derive(Default)]
pub struct Notes {
    left_out: BTreeMap<String, BTreeSet<String>>,
    remarks: BTreeMap<String, BTreeSet<String>>,
    /// The groups of the subjects that were left out, as far as they are known.
    groups: BTreeMap<String, BTreeSet<String>>,
    kinds: BTreeMap<String, SubjectKind>,
    /// The names, in lower case, of hosts that a skipped or incomplete row may list.
    possibly_listed: BTreeSet<String>,
}

impl Notes {
    /// Records that `subject` is left out of the imported documents, and why.
    pub fn leave_out(&mut self, subject: &str, why: &str) {
        self.left_out.entry(why.to_string()).or_default().insert(subject.to_string());
    }

    /// Records that a line can't be used, although it may list hosts.
    pub(crate) fn leave_out_line(&mut self, place: &str, why: &str) {
        self.classify(place, SubjectKind::Line);
        self.leave_out(place, why);
    }

    /// Records that a line was treated as a comment.
    pub(crate) fn leave_out_comment(&mut self, place: &str, why: &str) {
        self.classify(place, SubjectKind::Comment);
        self.leave_out(place, why);
    }

    /// Records that a row may list the host with this name, although it does not say so clearly.
    pub(crate) fn note_possibly_listed(&mut self, name: &str) {
        self.possibly_listed.insert(name.to_lowercase());
    }

    pub(crate) fn possibly_listed(&self) -> &BTreeSet<String> {
        &self.possibly_listed
    }

    pub(crate) fn classify(&mut self, subject: &str, kind: SubjectKind) {
        self.kinds.insert(subject.to_string(), kind);
    }

    pub(crate) fn kind_of(&self, subject: &str) -> SubjectKind {
        self.kinds.get(subject).copied().unwrap_or_default()
    }

    /// Records that a subject was skipped, and which groups of hosts this affects.
    pub(crate) fn leave_out_of<'a>(
        &mut self,
        groups: impl IntoIterator<Item = &'a str>,
        subject: &str,
        why: &str,
    ) {
        self.groups.entry(subject.to_string()).or_default().extend(groups.into_iter().map(String::from));
        self.leave_out(subject, why);
    }

    /// Whether a subject that was left out is known to concern a group.
    pub(crate) fn concerns(&self, subject: &str, group: &str) -> bool {
        self.groups.get(subject).is_some_and(|groups| groups.contains(group))
    }

    /// Records an assumption of the import, or something that works differently in rscaler.
    pub fn remark(&mut self, subject: &str, text: &str) {
        self.remarks.entry(text.to_string()).or_default().insert(subject.to_string());
    }

    /// What was left out, with one line for each reason.
    pub fn left_out(&self) -> Vec<String> {
        lines(&self.left_out, usize::MAX)
    }

    /// Like `left_out`, but each line names only the first few subjects.
    pub fn left_out_briefly(&self) -> Vec<String> {
        lines(&self.left_out, SUBJECTS_SHOWN_MAX)
    }

    /// Each subject that was left out, with the reason.
    pub(crate) fn subjects_left_out(&self) -> impl Iterator<Item = (&str, &str)> {
        self.left_out
            .iter()
            .flat_map(|(why, subjects)| subjects.iter().map(move |subject| (subject.as_str(), why.as_str())))
    }

    /// One line for each remark.
    pub fn remarks(&self) -> Vec<String> {
        lines(&self.remarks, SUBJECTS_SHOWN_MAX)
    }
}

fn lines(notes: &BTreeMap<String, BTreeSet<String>>, shown_max: usize) -> Vec<String> {
    notes.iter().map(|(text, subjects)| line(text, subjects, shown_max)).collect()
}

fn line(text: &str, subjects: &BTreeSet<String>, shown_max: usize) -> String {
    let shown: Vec<&str> = subjects.iter().take(shown_max).map(String::as_str).collect();
    match subjects.len() - shown.len() {
        0 => format!("{}: {text}", shown.join(", ")),
        more => format!("{} and {more} more: {text}", shown.join(", ")),
    }
}
