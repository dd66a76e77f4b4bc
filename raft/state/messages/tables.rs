//! The tables and indexes of messages. Only this folder can change them.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::plans::ThreadId;
use rscaler_model::{Kind, Name, RunId};

use super::alerts::{AlertRow, Alerting};
use super::announcements::Announcement;
use super::deliveries::Refusal;
use super::gathered::Failures;
use super::receivers::ReceiverRecord;
use super::send::Line;
use super::unsent::Unsent;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        /// What the messages of each trigger have reported about its alerts.
        alerts: Table<(Name, Option<Name>), AlertRow> = Table::new(prefix::ALERTS),
        /// Triggers that have alerts.
        alerting: Table<Name, Alerting> = Table::new(prefix::ALERTING),
        /// Failed runs that wait for their message, by what started them.
        failures: Table<(Kind, Name), Failures> = Table::new(prefix::FAILURES),
        /// Approval requests and abandoned repairs that wait for their message. The key is the source's name, and a text with its kind and
        /// the topic.
        gathered: Table<(Name, String), Failures> = Table::new(prefix::GATHERED),
        /// Actions whose last message was not accepted.
        refusals: Table<Name, Refusal> = Table::new(prefix::REFUSALS),
        /// What was sent to Alertmanagers, by trigger and conversation.
        announcements: Table<(Name, u64), Announcement> = Table::new(prefix::ANNOUNCEMENTS),
        /// Threads whose latest message was not accepted, and has no run.
        unsent: Table<ThreadId, Unsent> = Table::sized(prefix::UNSENT_THREADS, 192),
        /// How the latest attempts have ended, for each action that has ever failed to send.
        receivers: Table<Name, ReceiverRecord> = Table::new(prefix::RECEIVERS),
        /// The schedules that have failed since their last success, each with the pagers that were sent the failure.
        failing_schedules: Table<Name, BTreeSet<Name>> = Table::new(prefix::FAILING_SCHEDULES),
    }
    derived {
        /// Runs that send a message and have not ended.
        open_runs: BTreeMap<Line, BTreeSet<RunId>>,
    }
}
