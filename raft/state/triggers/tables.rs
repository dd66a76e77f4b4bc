//! The tables and indexes of triggers. Only this folder can change them.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_decide::watch::Watch;
use rscaler_model::{
    Alarm, Alert, Elapsed, EventId, Kind, Name, PeerId, Subject, SubjectState, Timestamp, Watched,
};

use super::Watching;
use super::due::DueRun;
use super::evaluations::RuleProgress;
use super::forget::Forgetting;
use super::watches::NextPart;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        watched: Table<Name, Watched> = Table::new(prefix::WATCHED),
        tracked: Table<(Name, Subject), SubjectState> = Table::new(prefix::TRACKED),
        alarms: Table<(Name, Option<Name>), Alarm> = Table::new(prefix::ALARMS),
        /// Triggers whose watch is built over several entries, each with the part that comes next.
        partly_watched: Table<Name, NextPart> = Table::new(prefix::PARTLY_WATCHED),
        /// Triggers whose old tracking data still has to be deleted.
        forgetting: Table<Name, Forgetting> = Table::new(prefix::FORGETTING),
        /// The firings whose runs can't begin yet, in the order in which they fired.
        due_runs: Table<EventId, DueRun> = Table::sized(prefix::DUE_RUNS, 320),
        /// The alerts of expressions, by trigger and id. Their phases are in `tracked`.
        results: Table<(Name, u64), Alert> = Table::sized(prefix::RESULTS, 128),
        /// For each rule, the last evaluation that reported a change.
        rules: Table<(Kind, Name), RuleProgress> = Table::new(prefix::RULES),
        /// The start times of the last runs of each trigger with `give_up`, for the whole trigger or for one node.
        repairs: Table<(Name, Option<Name>), Vec<Elapsed>> = Table::new(prefix::REPAIRS),
        /// The start and end of the current or next occurrence of each recurring maintenance window.
        openings: Table<Name, (Timestamp, Timestamp)> = Table::new(prefix::OPENINGS),
        /// When peers have reported that their disk fills up, and when it will be full.
        filling_disks: Table<PeerId, (Timestamp, Timestamp)> = Table::new(prefix::FILLING_DISKS),
    }
    derived {
        /// The firing in `due_runs` of each alarm.
        due_by_alarm: BTreeMap<(Name, Option<Name>), EventId>,
        /// All firings in `due_runs` of each trigger, oldest first.
        due_of: BTreeMap<Name, BTreeSet<EventId>>,
        watching: Watching,
    }
}

impl Tables {
    pub(crate) fn watched(&self) -> &Table<Name, Watched> {
        &self.watched
    }

    pub(crate) fn tracked(&self) -> &Table<(Name, Subject), SubjectState> {
        &self.tracked
    }

    pub(crate) fn alarms(&self) -> &Table<(Name, Option<Name>), Alarm> {
        &self.alarms
    }

    /// All watches, also those that are still being built.
    pub(crate) fn watching(&self) -> &BTreeMap<Name, Watch> {
        &self.watching.watches
    }

    pub(crate) fn forgetting(&self) -> &Table<Name, Forgetting> {
        &self.forgetting
    }

    /// Lets a trigger start to watch again at this time.
    pub(crate) fn watch_from(&mut self, name: Name, now: Timestamp) {
        let Some(row) = self.watched.get_mut(&name) else { return };
        row.from = now;
        // The old watch must not write the earlier time into the row again.
        let discarded = self.watching.watches.remove(&name);
        self.watching.discarded.extend(discarded);
        self.watching.stale.insert(name);
    }

    /// Measures the alerts of expressions: see [`Table::settle`].
    pub(crate) fn settle_results(&mut self) -> u64 {
        self.results.settle()
    }

    /// Measures the firings that wait: see [`Table::settle`].
    pub(crate) fn settle_due_runs(&mut self) -> u64 {
        self.due_runs.settle()
    }
}
