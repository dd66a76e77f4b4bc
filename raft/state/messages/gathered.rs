//! Messages about runs that nobody watches: they have failed, wait for an approval, or were given up. Those that come within a short
//! time are gathered into one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::check::{self, Check, SendDecision};
use super::{schedules, unsent, versioned};
use crate::State;
use crate::release_source::failed_release;
use crate::text::{DETAIL_BYTES_MAX, in_words, shorten};
use crate::triggers::windows::{OpenWindows, WindowTarget};
use rscaler_command::plans::ThreadId;
use rscaler_model::level::ALERTS;
use rscaler_model::{
    Alert, Cause, Detail, Elapsed, Incident, JobCall, Kind, Name, Notification, Occasion, Run, RunAlert,
    RunAlerts, RunId, Schedule, Status, stored,
};

/// How long failed runs are gathered for one message.
const FAILURES_WAIT: Duration = Duration::from_secs(60);
/// How long approval requests and abandoned repairs are gathered. It is shorter, because a person must act on them.
const URGENT_WAIT: Duration = Duration::from_secs(10);
/// How often a message that waits for the alert of a host is checked again.
const PENDING_PAUSE: Duration = Duration::from_secs(5);
/// One tick sends at most this many gathered messages from each table.
const SENT_MAX: usize = if cfg!(test) { 4 } else { 100 };

/// A message that is being gathered.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Failures {
    pub(crate) due: Elapsed,
    pub(crate) message: Notification,
    /// The receivers whose route matches at least one of the message's items.
    #[since(ALERTS)]
    pub(crate) routed: BTreeSet<Name>,
}

impl Failures {
    fn copy_or_new(known: Option<&Arc<Failures>>, blank: &Notification, due: Elapsed) -> Failures {
        match known {
            Some(row) => Failures::clone(row),
            None => Failures { due, message: blank.clone(), routed: BTreeSet::new() },
        }
    }

    /// Counts one more failure, and keeps its detail if the message has room for it.
    fn with_detail(mut self, detail: Detail, routed: Vec<Name>) -> Failures {
        self.routed.extend(routed);
        self.message.failures += 1;
        if self.message.details.len() < Notification::DETAILS_MAX {
            self.message.details.push(detail);
        }
        self
    }
}

impl State {
    /// Returns the object whose receivers are notified that a run has this status. A run that a person started has one only while it waits
    /// for approval, because that person sees a failure directly.
    fn source_of(&self, run: &Run, status: Status) -> Option<(Kind, Name)> {
        // The receivers of a failed release are also notified about its rollback.
        match &failed_release(self, run).unwrap_or(run).cause {
            Cause::Trigger { trigger, .. } => Some((Kind::Trigger, trigger.clone())),
            Cause::Schedule { schedule, .. } => Some((Kind::Schedule, schedule.clone())),
            Cause::Scaling { cluster, .. } => Some((Kind::Cluster, cluster.clone())),
            Cause::Webhook { job, .. } => Some((Kind::Job, job.clone())),
            Cause::Person(_) if status == Status::Waiting => {
                Some((Kind::Job, self.job_of(run.id)?.name.clone()))
            }
            Cause::Notification(_)
            | Cause::Person(_)
            | Cause::Execute { .. }
            | Cause::ExecuteSchedule { .. } => None,
        }
    }

    fn receivers_of(&self, (kind, name): &(Kind, Name)) -> &[Name] {
        self.receivers(match kind {
            Kind::Trigger => self.trigger(name).and_then(|trigger| {
                trigger.notify.to.as_deref().or(self.receivers_of_call(trigger.job.as_ref()))
            }),
            Kind::Job => self.receivers_of_job(name),
            _ => {
                let schedule = self.spec(*kind, name).and_then(|spec| spec.get::<Schedule>());
                schedule.and_then(|schedule| {
                    schedule.notify.as_deref().or(self.receivers_of_call(schedule.job.as_ref()))
                })
            }
        })
    }

    fn receivers_of_call(&self, call: Option<&JobCall>) -> Option<&[Name]> {
        self.receivers_of_job(&call?.name)
    }

    fn receivers_of_job(&self, job: &Name) -> Option<&[Name]> {
        self.job(job)?.notify.as_deref()
    }

    pub(super) fn notify_of_failure(&mut self, run: &Run) {
        let text = run.reason.clone().unwrap_or_default();
        self.gather_run(run, Status::Failed, &text);
    }

    /// Called when a step has begun to wait for its approval.
    pub(crate) fn notify_of_approval(&mut self, id: RunId, within: Duration) {
        if !self.has_series_alerts() {
            return;
        }
        let Some(run) = self.run(id).map(Arc::clone) else { return };
        let action = self.title_of(&run.steps[run.current as usize]).unwrap_or_default();
        let because = self
            .alert_of_run(id)
            .map(|alert| format!("{}. ", shorten(&alert.summary(), DETAIL_BYTES_MAX / 2)));
        let text = format!(
            "{}Approve `{action}` within {}: `rscaler runs approve {id}`",
            because.unwrap_or_default(),
            in_words(within)
        );
        self.gather_run(&run, Status::Waiting, &text);
    }

    /// Called when an alert gets no run because of `give_up`.
    pub(crate) fn notify_of_giving_up(
        &mut self,
        trigger: &Name,
        node: Option<Name>,
        alert: Option<&Alert>,
        why: &str,
    ) {
        if alert.is_some_and(|alert| {
            OpenWindows::new(self).holds_only_messages(WindowTarget::of_alert(trigger, alert))
        }) {
            return;
        }
        let now = self.globals.clock.wall;
        let cluster = self.trigger(trigger).and_then(|spec| spec.only_cluster()).cloned();
        let blank = Notification::new((Kind::Trigger, trigger.clone()), cluster, Status::Failed, now);
        let what = alert
            .map(|alert| format!("{}; ", shorten(&alert.summary(), DETAIL_BYTES_MAX / 2)))
            .unwrap_or_default();
        let detail = Detail { node, text: format!("{what}{why}"), at: now, series: None, run: None };
        self.gather(Notification { occasion: Occasion::GaveUp, ..blank }, detail, alert.cloned());
    }

    fn gather_run(&mut self, run: &Run, status: Status, text: &str) {
        let Some(source) = self.source_of(run, status) else { return };
        if !versioned::admit_run(self, &source, run, status) {
            return;
        }
        let now = self.globals.clock.wall;
        // If a trigger covers several clusters, its message names none. It must not show the runs of one cluster to users who may see only
        // another.
        let is_of_many = source.0 == Kind::Trigger
            && self.trigger(&source.1).is_some_and(|trigger| trigger.only_cluster().is_none());
        let cluster = if is_of_many { None } else { run.scope.cluster.clone() };
        let text = shorten(text, DETAIL_BYTES_MAX);
        let detail = Detail { node: run.scope.node.clone(), text, at: now, series: None, run: Some(run.id) };
        self.gather(
            Notification::new(source, cluster, status, now),
            detail,
            self.alert_of_run(run.id).cloned(),
        );
    }

    /// Adds a detail to the message that is being gathered. If there is none yet, `blank` starts a new one.
    fn gather(&mut self, blank: Notification, detail: Detail, alert: Option<Alert>) {
        let (kind, name) = blank.source.clone();
        if self.receivers_of(&blank.source).is_empty() {
            return;
        }
        let alert = alert.unwrap_or_else(|| self.stand_in(&blank, &detail));
        let routed: Vec<Name> = self
            .settings()
            .routes
            .keys()
            .filter(|receiver| self.is_routed(receiver, &alert))
            .cloned()
            .collect();
        let now = self.globals.clock.elapsed;
        if (blank.status, blank.occasion) == (Status::Failed, Occasion::Change) {
            let row =
                Failures::copy_or_new(self.messages.failures.get(&blank.source), &blank, now + FAILURES_WAIT);
            self.messages.failures.insert((kind, name), row.with_detail(detail, routed));
        } else {
            let key = (
                name,
                format!("{kind} {}", if blank.status == Status::Waiting { "approval" } else { "gave-up" }),
            );
            let row = Failures::copy_or_new(self.messages.gathered.get(&key), &blank, now + URGENT_WAIT);
            self.messages.gathered.insert(key, row.with_detail(detail, routed));
        }
    }

    pub(crate) fn send_failures(&mut self) {
        let now = self.globals.clock.elapsed;
        let failures = self.messages.failures.iter().filter(|(_, row)| row.due <= now).take(SENT_MAX);
        let failures: Vec<_> = failures.map(|(key, _)| key.clone()).collect();
        let others = self.messages.gathered.iter().filter(|(_, row)| row.due <= now).take(SENT_MAX);
        let others: Vec<_> = others.map(|(key, _)| key.clone()).collect();
        for source in failures {
            versioned::send_failed_runs(self, source);
        }
        for key in others {
            if let Some(row) = self.messages.gathered.remove(&key) {
                self.send_row(&row);
            }
        }
        schedules::resolve_stopped(self, SENT_MAX);
    }

    /// Sends each receiver the part of a gathered message that matches its route.
    pub(super) fn send_row(&mut self, row: &Failures) {
        for (receiver, message) in self.shares_of(row) {
            versioned::send_gathered(self, &receiver, message);
        }
    }

    fn shares_of(&self, row: &Failures) -> BTreeMap<Name, Notification> {
        let is_meant = |to: &&Name| !self.settings().routes.contains_key(*to) || row.routed.contains(*to);
        let receivers = self.receivers_of(&row.message.source).iter().filter(is_meant);
        receivers.map(|receiver| (receiver.clone(), self.share_of(receiver, &row.message))).collect()
    }

    /// Returns the message without the details that the receiver's route excludes.
    fn share_of(&self, receiver: &Name, whole: &Notification) -> Notification {
        let mut message = whole.clone();
        message.details.retain(|detail| self.is_detail_routed(receiver, whole, detail));
        message.failures = (whole.failures - (whole.details.len() - message.details.len()) as u32).max(1);
        message
    }

    fn is_detail_routed(&self, receiver: &Name, message: &Notification, detail: &Detail) -> bool {
        if let Some(alert) = detail.run.and_then(|run| self.alert_of_run(run)) {
            return self.is_routed(receiver, alert);
        }
        self.is_routed(receiver, &self.stand_in(message, detail))
            || self
                .alerts_of(&message.source.1)
                .any(|active| active.alert.node == detail.node && self.is_routed(receiver, &active.alert))
    }

    /// Builds a placeholder alert for a detail that has none, so that routes have labels to match.
    fn stand_in(&self, message: &Notification, detail: &Detail) -> Alert {
        let (kind, name) = &message.source;
        let mut alert = Alert::new(
            self.object(*kind, name).map(|object| object.meta.labels.clone()).unwrap_or_default(),
            None,
        );
        alert.node.clone_from(&detail.node);
        alert.cluster.clone_from(&message.cluster);
        alert
    }
}

/// Returns whether a run is added to the message that is being gathered. It also records the failure of a schedule.
pub(super) fn admit_run(state: &mut State, source: &(Kind, Name), run: &Run, status: Status) -> bool {
    if status != Status::Failed {
        return !state.is_failure_muted(run);
    }
    if let (Kind::Schedule, schedule) = source {
        schedules::note_failure(state, schedule);
    }
    // Runs that an alert may explain must leave room for the details of other failures.
    let listed = state.messages.failures.get(source).map_or(0, |row| row.message.details.len());
    let is_crowding = listed >= Notification::DETAILS_MAX / 2
        && check::unreached_hosts(state, run)
            .is_some_and(|hosts| hosts.iter().any(|host| state.reachability(host).ssh_fault.is_some()));
    !is_crowding && !Check::new(state).is_repair_silenced(run)
}

/// Sends each receiver the failed runs that pass the check. The message waits if all of them wait for the alerts of their hosts.
pub(super) fn send_failed_runs(state: &mut State, source: (Kind, Name)) {
    let Some(row) = state.messages.failures.remove(&source) else { return };
    let check = Check::new(state);
    let mut shares = state.shares_of(&row);
    let mut most_urgent = SendDecision::Drop;
    shares.retain(|receiver, message| {
        let listed = message.details.len();
        message.details.retain(|detail| {
            let decision = check.send_decision(receiver, detail.run);
            most_urgent = most_urgent.max(decision);
            decision != SendDecision::Drop
        });
        message.failures = message.failures.saturating_sub((listed - message.details.len()) as u32);
        if listed == 0 {
            most_urgent = SendDecision::Send;
        }
        listed == 0 || !message.details.is_empty()
    });
    if most_urgent == SendDecision::Wait {
        let due = state.globals.clock.elapsed + PENDING_PAUSE;
        state.messages.failures.insert(source, Failures { due, ..Failures::clone(&row) });
        return;
    }
    for (receiver, message) in shares {
        if source.0 == Kind::Schedule && state.is_pager(&receiver) {
            schedules::page(state, &receiver, message);
        } else {
            send(state, &receiver, message);
        }
    }
}

/// A trigger's pager gets a failed repair under the key of its incident, which the recovery closes. If that key is not open, it gets
/// nothing: the incident is over, or its first message will name the repair.
pub(super) fn send(state: &mut State, receiver: &Name, message: Notification) {
    let (kind, trigger) = message.source.clone();
    let is_repair = kind == Kind::Trigger && message.status == Status::Failed;
    // A pager has keys for the trigger's incidents only if the trigger itself notifies it, and not just its job.
    let has_keys = state.is_pager(receiver)
        && state
            .trigger(&trigger)
            .is_none_or(|spec| state.receivers(spec.notify.to.as_deref()).contains(receiver));
    if !is_repair || !has_keys {
        unsent::send_or_keep(state, receiver, message.into(), None);
        return;
    }
    let mut by_key = BTreeMap::<u64, (Vec<Detail>, Vec<RunAlert>)>::new();
    for detail in &message.details {
        let Some((id, incident)) = repaired_incident(state, &trigger, detail) else { continue };
        let Some(paging) = incident.paging else { continue };
        let (details, alerts) = by_key.entry(paging.key).or_default();
        details.push(detail.clone());
        let alert = Arc::new(incident.alert.clone());
        alerts.push(RunAlert { alert, since: Some(incident.fired), fires: true, incident: Some(id) });
    }
    for (key, (details, alerts)) in by_key {
        if !unsent::fires(state, &ThreadId { trigger: trigger.clone(), receiver: receiver.clone(), key }) {
            continue;
        }
        let failures =
            if details.len() == message.details.len() { message.failures } else { details.len() as u32 };
        let part = Notification { details, failures, ..message.clone() };
        unsent::send_or_keep(
            state,
            receiver,
            part.into(),
            Some(RunAlerts { alerts, key, ..RunAlerts::default() }),
        );
    }
}

/// Finds the open incident that contains a detail's run. After a relapse, or if the detail has no run, it returns the first open incident
/// of the same host.
fn repaired_incident<'a>(
    state: &'a State,
    trigger: &Name,
    detail: &Detail,
) -> Option<(u64, &'a Arc<Incident>)> {
    let open = state.current_incidents_of(trigger).filter(|(_, incident)| incident.end.is_none());
    let of_host =
        open.filter(|(_, incident)| incident.alert.node.is_none() || incident.alert.node == detail.node);
    of_host.min_by_key(|(_, incident)| {
        detail.run.is_none() || incident.entries.iter().all(|entry| entry.run != detail.run)
    })
}
