//! Messages to people: when one is due, the runs that send it, and what follows if it does not get through.
//!
//! | term | meaning |
//! | --- | --- |
//! | *message* | What one receiver gets at one time. Its type is [`rscaler_model::Notification`], and the manual calls it a notification |
//! | *receiver* | An action that sends messages, such as a mail or a webhook |
//! | *delivery* | The attempts to get one message to its receiver. It is a run of the receiver's action |
//! | *thread* | The messages from one trigger to one receiver under one key. Each replaces the earlier ones. See [`rscaler_command::plans::ThreadId`] |
//! | *conversation* | All threads of one trigger, from its first firing until its last recovery |
//! | *unsent* | A thread whose latest message was not accepted and has no run. If that message can't be composed again, it is kept as [`unsent::Composed`] |
//! | *announcement* | The alerts that Alertmanagers have got for one conversation. A peer repeats them without a run, because an Alertmanager forgets alerts |
//!
//! A trigger's message goes through these modules:
//!
//! ```text
//! alerts (is one due?) --> compose --> send --> check (before each attempt) --> deliveries, receivers (the result)
//!                                        ^                                          |
//!                                        +-------- planner <-------- unsent <-------+
//! ```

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
pub(super) mod observed;
mod paging;
pub(super) mod receivers;
pub(super) mod schedules;
pub(super) mod send;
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
