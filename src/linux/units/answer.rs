//! Parses what `systemd.sh` has found out about single units, and detects what is missing.

use std::collections::BTreeMap;

use super::unit::{Unit, property};
use crate::output::{Output, quote};

/// `systemd.sh` shows at most this many units with problems, and at most this many units that match patterns.
pub(super) const SHOWN_MAX: usize = 500;
/// The status of `timeout` for a command that it has ended.
const TIMED_OUT: &str = "124";
const NOT_INSTALLED: &str = "127";

/// The section `systemd`.
pub(super) struct Answer<'a> {
    text: &'a str,
    /// The units whose properties are complete.
    pub(super) shown: BTreeMap<&'a str, Unit<'a>>,
}

impl<'a> Answer<'a> {
    /// Parses the section. Returns `None` if the host does not run systemd.
    pub(super) fn parse(output: &Output<'a>) -> Option<Answer<'a>> {
        let text = output.text("systemd");
        property(text, "Done").or_else(|| property(text, "ListError"))?;
        let complete = text.split("\n\n").filter(|block| property(block, "Error").is_none());
        let shown = complete.filter_map(Unit::parse).map(|unit| (unit.name, unit)).collect();
        Some(Answer { text, shown })
    }

    pub(super) fn stamp(&self) -> Option<&'a str> {
        property(self.text, "Stamp")
    }

    /// Whether the units were listed, or did not need to be. If not, the script has asked only about those in `units`.
    pub(super) fn has_list(&self) -> bool {
        property(self.text, "ListError").is_none()
    }

    /// Whether systemd has answered all that it was asked.
    pub(super) fn is_whole(&self) -> bool {
        self.error().is_none()
    }

    pub(super) fn has_few_members(&self) -> bool {
        self.is_whole() && property(self.text, "Members").is_none() && self.shown.len() <= SHOWN_MAX
    }

    fn error(&self) -> Option<&'a str> {
        property(self.text, "ListError").or_else(|| property(self.text, "Error"))
    }

    /// Returns warnings that explain why some units have no series.
    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let error = self.error().map(|status| {
            let which = if self.shown.is_empty() { "units" } else { "some units" };
            let why = match status {
                TIMED_OUT => "did not answer within 2 s",
                NOT_INSTALLED => "or `timeout` is not on the login's PATH",
                _ => "fails for this login, and may need D-Bus",
            };
            let remedy = "to do without, add `drop: [node_systemd_.*]` to the counter";
            format!("{which} are not watched: `systemctl` {why}; {remedy}")
        });
        let with_problems = property(self.text, "Troubled").map(quote).map(|count| {
            let remedy = "see `systemctl --failed`, and clear them with `systemctl reset-failed`";
            format!("{count} units have failed or keep restarting, and only some have a state: {remedy}")
        });
        let members = property(self.text, "Members").map(quote).map(|count| {
            format!("the patterns in `units` match {count} units, and only {SHOWN_MAX} have a state")
        });
        [error, with_problems, members].into_iter().flatten()
    }
}
