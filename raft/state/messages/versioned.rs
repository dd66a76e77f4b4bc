//! The rules for messages that depend on the feature level. [`super::frozen`] has their earlier versions.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use super::alerts::{self, Seen};
use super::{causes, check, gathered, observed, paging, receivers, undelivered, unsent};
use crate::State;
use crate::samples::ssh_outages;
use rscaler_command::EndingResult;
use rscaler_decide::observed_deliveries::Receiver;
use rscaler_model::{
    Alert, Kind, Name, Notification, Notify, PeerId, Run, RunAlerts, RunId, Status, Task, TaskId, Timestamp,
};

crate::versioned_rules! {
    fn inhibitor<'a>(state: &'a State, trigger: &'a Name, notify: &'a Notify, searched: &'a Cell<usize>) -> causes::Inhibitor<'a>
        = causes::inhibitor;
    fn has_own_incident(state: &State, trigger: &Name, alert: &Alert) -> bool = causes::has_own_incident;
    fn next_heading<'a>(state: &State, incident: u64, firing: &[&'a Alert]) -> Option<&'a Alert>
        = crate::incidents::next_heading;
    fn send_alert_message(state: &mut State, receiver: &Name, message: Arc<Notification>, listed: Option<RunAlerts>) -> Option<RunId> =
        unsent::send_or_keep;
    fn send_gathered(state: &mut State, receiver: &Name, message: Notification) = gathered::send;
    fn attempt_ended(state: &mut State, receiver: &Name, task: &Task, result: Option<EndingResult>) = receivers::attempt_ended;
    fn resending_ended(state: &mut State, receiver: &Name, peer: PeerId, failure: Option<&str>) = receivers::resending_ended;
    fn message_failed(state: &mut State, run: &Run) = |state, _| undelivered::count_given_up(state);
    fn own_repeat(state: &State, trigger: &Name, notify: &Notify) -> Option<Duration> = paging::own_repeat;
    fn with_peak_severity(state: &State, trigger: &Name, earlier: &Alert, present: Arc<Alert>) -> Arc<Alert>
        = paging::with_peak_severity;
    fn is_check_removed(state: &State, trigger: &Name, alert: &Alert) -> bool = paging::is_check_removed;
    fn planned_receivers(state: &State) -> Vec<Receiver> = observed::receivers;
    fn raise_missing_alerts(state: &mut State, trigger: &Name) = alerts::raise_missing;
    fn holds_attempt(state: &State, task: TaskId) -> bool = check::holds_attempt;
    fn is_escalation_answered(state: &State, receiver: &Name, notify: &Notify, incident: Option<u64>) -> bool
        = check::is_escalation_answered;
    fn keep_withdrawn(state: &mut State, run: RunId) = unsent::keep_withdrawn_message_of;
    fn note_refusal(state: &mut State, receiver: &Name, task: &Task, peer: PeerId) = receivers::note_refusal;
    fn note_correction(state: &mut State, receiver: &Name) = receivers::note_correction;
    fn note_silence(state: &mut State, incident: u64, lasting: &[&Seen]) = paging::note_silence;
    fn admit_run(state: &mut State, source: &(Kind, Name), run: &Run, status: Status) -> bool = gathered::admit_run;
    fn send_failed_runs(state: &mut State, source: (Kind, Name)) = gathered::send_failed_runs;
    fn stands_for_host(state: &State, own: &Name, other: &Name) -> bool = causes::stands_for_host;
    fn do_containers_explain_servers(state: &State) -> bool = |_| true;
    // Whether a check that needs no SSH has still worked after SSH to its host had failed. The times are those of the two alerts.
    fn has_outlived_ssh(
        state: &State, node: &Name, counter: &Name, effect: Option<Timestamp>, cause: Option<Timestamp>
    ) -> bool = |state, node, counter, _, _| ssh_outages::is_survivor(state, node, counter);
}
