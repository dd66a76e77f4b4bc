//! The order in which people see alerts.

use std::cmp::Reverse;
use std::ops::Range;

use rscaler_model::{Alert, Data, Name, Phase, Standing, Subject};

use crate::State;

/// A list has at most this many alerts.
pub const ALERTS_LISTED_MAX: usize = 100_000;

/// The sort key of an alert in the list. It only borrows, because every page request builds a key for each alert.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank<'a> {
    fired: Reverse<Option<i64>>,
    trigger: usize,
    /// The first bytes of `node`. They usually decide the order, and are quicker to compare than the whole name.
    node_prefix: u128,
    node: Option<&'a str>,
    /// The position of the alert's subject among those of its trigger. It is quicker to compare than the subjects.
    position: usize,
    subject: &'a Subject,
}

/// A number that orders texts as their first 16 bytes do.
fn prefix(text: &str) -> u128 {
    let mut bytes = [0; 16];
    bytes.iter_mut().zip(text.bytes()).for_each(|(place, byte)| *place = byte);
    u128::from_be_bytes(bytes)
}

impl State {
    /// A part of the list of the alerts of `triggers`: the newest firing first, then by trigger and by node.
    pub fn listed_alerts<'a>(
        &'a self,
        triggers: &'a [Name],
        is_wanted: &dyn Fn(Standing) -> bool,
        part: Range<usize>,
    ) -> Vec<(&'a Name, &'a Subject)> {
        let mut ranks = Vec::new();
        for (trigger, name) in triggers.iter().enumerate() {
            let phases = self.alert_phases_of(name).take(Alert::PER_TRIGGER_MAX);
            let wanted = phases.filter(|(_, phase)| is_wanted(Standing::new(*phase, Data::Known)));
            for (position, (subject, phase)) in wanted.take(ALERTS_LISTED_MAX - ranks.len()).enumerate() {
                let node = self.node_name_of(subject);
                let node_prefix = prefix(node.unwrap_or_default());
                let fired = Reverse(fired(phase));
                ranks.push(Rank { fired, trigger, node_prefix, node, position, subject });
            }
        }
        sorted_part(&mut ranks, part).iter().map(|rank| (&triggers[rank.trigger], rank.subject)).collect()
    }
}

/// Returns the range `part` of `all` in sorted order, without sorting the rest.
fn sorted_part<T: Ord>(all: &mut [T], part: Range<usize>) -> &[T] {
    let end = part.end.min(all.len());
    if part.start >= end {
        return &[];
    }
    // Choose the order of the two selections so that the second one works on the shorter slice.
    if end < all.len() - part.start {
        all.select_nth_unstable(end - 1);
        all[..end].select_nth_unstable(part.start);
    } else {
        all.select_nth_unstable(part.start);
        all[part.start..].select_nth_unstable(end - 1 - part.start);
    }
    all[part.start..end].sort_unstable();
    &all[part.start..end]
}

fn fired(phase: Phase) -> Option<i64> {
    match phase {
        Phase::Firing { since, .. } | Phase::Recovering { since, .. } => Some(since.0),
        Phase::Ok | Phase::Pending { .. } => None,
    }
}
