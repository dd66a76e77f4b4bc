//! Messages to people: when one is due, the runs that send it, and what follows if it does not get through.

pub(super) mod alerts;
pub(super) mod announcements;
pub mod causes;
pub(super) mod check;
pub(super) mod compose;
pub(super) mod conversation;
pub(super) mod deliveries;
pub(super) mod detached;
mod frozen;
pub(super) mod gathered;
#[cfg(test)]
pub(super) mod golden;
pub(super) mod notifications;
pub(super) mod observed;
mod paging;
pub(super) mod receivers;
pub(super) mod schedules;
mod tables;
pub(super) mod undelivered;
pub(super) mod unsent;
pub(super) mod versioned;

#[cfg(test)]
mod alerts_test;
#[cfg(test)]
mod deliveries_test;
#[cfg(test)]
mod last_word_test;
#[cfg(test)]
mod series_test;
#[cfg(test)]
mod unsent_test;

pub(super) use tables::Tables;
