//! Finds the alert that reports a broken component, and decides whether it may inhibit an alert that depends on that component.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::built_in::BuiltIn;
use rscaler_model::{ALERT_NAME, Alert, Incident, Name, Phase, Signal, Subject, Timestamp, Trigger};

use super::components::{self, Component, Failure, Role};
use super::{checks, declared};
use crate::State;
use crate::incidents::{Place, server_of};
use crate::messages::alerts::{self, AlertRow};
use crate::messages::versioned;
use crate::samples::is_plugin;

/// At most `SEARCHED_MAX` alerts are searched for causes, and at most `PER_COMPONENT_MAX` are kept for one component. Further alerts
/// inhibit nothing.
const SEARCHED_MAX: usize = 30_000;
const PER_COMPONENT_MAX: usize = 8;
/// The built-in trigger and failed runs wait for a pending alert whose `for` is at most this long.
pub(in crate::messages) const HOLD_MAX: Duration = Duration::from_secs(900);
/// How far apart the alerts of one outage may begin, because hosts are read and triggers are evaluated at different times.
const SPREAD: Duration = Duration::from_secs(120);

/// The alert that reports the cause of another one.
pub struct Explanation {
    /// The trigger of that alert.
    pub trigger: Name,
    /// The host of that alert.
    pub node: Option<Name>,
    /// Whether that alert has yet to fire.
    pub is_pending: bool,
}

/// An alert that depends on components, so that another alert may inhibit it.
pub(super) struct Effect<'a> {
    trigger: &'a Name,
    spec: &'a Trigger,
    role: Role,
    alert: &'a Alert,
    phase: Phase,
    failure: Option<Failure>,
    needs: Vec<Component>,
    /// Whether a message has reported it.
    is_sent: bool,
}

impl<'a> Effect<'a> {
    /// Returns `None` if the alert depends on no component.
    pub(super) fn new(
        state: &'a State,
        trigger: &'a Name,
        role: Role,
        alert: &'a Alert,
        phase: Phase,
        is_sent: bool,
    ) -> Option<Effect<'a>> {
        let failure = Failure::of(state, role, alert, alert.signal.as_ref());
        let needs = components::needed(state, role, alert, failure.as_ref());
        if needs.is_empty() {
            return None;
        }
        Some(Effect { trigger, spec: state.trigger(trigger)?, role, alert, phase, failure, needs, is_sent })
    }

    /// The jump host at which the connection to its host has failed.
    pub(super) fn blocking_jump(&self) -> Option<&Name> {
        self.needs.iter().find_map(|component| match component {
            Component::Path(jump) if Some(jump) != self.alert.node.as_ref() => Some(jump),
            _ => None,
        })
    }
}

/// An alert that may be a cause.
struct Report<'a> {
    trigger: &'a Name,
    spec: &'a Trigger,
    role: Role,
    subject: &'a Subject,
    alert: Arc<Alert>,
    phase: Phase,
    failure: Option<Failure>,
}

/// The pending and firing alerts that may be causes.
pub(super) struct Reports<'a> {
    state: &'a State,
    all: Vec<Report<'a>>,
    /// Indexes into `all`.
    by_component: BTreeMap<Component, Vec<usize>>,
    /// How many alerts were searched.
    pub(super) searched: usize,
}

impl<'a> Reports<'a> {
    /// The possible causes for alerts of the role `effect`. `signals` has the signals of triggers whose alerts may lack them.
    pub(super) fn new(state: &'a State, effect: Role, signals: &BTreeMap<Name, Signal>) -> Reports<'a> {
        let mut reports = Reports { state, all: Vec::new(), by_component: BTreeMap::new(), searched: 0 };
        let mut triggers =
            Vec::from_iter(state.watching_triggers().map(|trigger| (trigger, Role::of(state, trigger))));
        triggers.retain(|(_, role)| role.may_explain(effect));
        // Search `host-down` first and the built-in trigger last, so that the limits do not cut off the most important causes.
        triggers.sort_by_key(|(_, role)| (*role != Role::HostDown, *role == Role::CheckFails));
        for (trigger, role) in triggers {
            reports.add_trigger(trigger, role, signals.get(trigger));
        }
        reports
    }

    fn add_trigger(&mut self, trigger: &'a Name, role: Role, signal: Option<&Signal>) {
        let state = self.state;
        let Some(spec) = state.trigger(trigger) else { return };
        let reads_plugin = spec.when().iter().any(|condition| is_plugin(state, &condition.counter));
        for (subject, phase) in state.phases_of(trigger).take(SEARCHED_MAX - self.searched) {
            self.searched += 1;
            if role == Role::Conditions && !reads_plugin && !matches!(subject, Subject::Silence { .. }) {
                continue;
            }
            let Some(alert) = state.identify(trigger, subject) else { continue };
            if alert.unmeasured_since.is_some() {
                continue;
            }
            let signal = signal.or(alert.signal.as_ref());
            // All alerts of a trigger have the same signal.
            if role == Role::Expression && !matches!(signal, Some(Signal::Check(_))) {
                break;
            }
            let failure = Failure::of(state, role, &alert, signal);
            self.add(Report { trigger, spec, role, subject, alert, phase, failure });
        }
    }

    fn add(&mut self, report: Report<'a>) {
        let mut reported = components::reported(report.role, &report.alert, report.failure.as_ref());
        // A host reports the path only after its own message was sent. So hosts that fail together behind a jump host do not inhibit each
        // other, and one message names them all.
        if let Some(node) = &report.alert.node
            && report.failure.is_some()
            && report.uninhibited_row(self.state).is_some_and(|row| row.reported != alerts::Phase::Ok)
        {
            reported.extend(self.state.reachability(node).failed_hop.cloned().map(Component::Path));
        }
        for component in reported {
            let indexes = self.by_component.entry(component).or_default();
            if indexes.len() < PER_COMPONENT_MAX {
                indexes.push(self.all.len());
            }
        }
        self.all.push(report);
    }

    pub(super) fn cause_of(&self, effect: &Effect<'_>) -> Option<Explanation> {
        let mut pending = None;
        for component in &effect.needs {
            for index in self.by_component.get(component).into_iter().flatten() {
                let report = &self.all[*index];
                if !report.stands_for(self.state, effect, component) {
                    continue;
                }
                if report.phase.is_active() {
                    return Some(report.explanation());
                }
                pending = pending.or(Some(report));
            }
        }
        pending.map(Report::explanation)
    }
}

impl Report<'_> {
    fn explanation(&self) -> Explanation {
        Explanation {
            trigger: self.trigger.clone(),
            node: self.alert.node.clone(),
            is_pending: !self.phase.is_active(),
        }
    }

    fn uninhibited_row<'s>(&self, state: &'s State) -> Option<&'s Arc<AlertRow>> {
        let key = (self.trigger.clone(), alerts::key_of(self.subject));
        state.messages.alerts.get(&key).filter(|row| row.inhibition.is_none())
    }

    fn stands_for(&self, state: &State, effect: &Effect<'_>, component: &Component) -> bool {
        let is_cause = match component {
            Component::Host(host) => self.shows_outage(state, effect, host),
            // An alert about a server that is down does not explain the failing check of another server.
            Component::Check(..) if self.role == Role::ServerDown && server_of(effect.alert).is_some() => {
                false
            }
            Component::Check(..) | Component::Site(..) => {
                effect.alert.cluster.iter().all(|cluster| self.spec.covers(cluster))
            }
            Component::Path(_) => {
                !effect.is_sent && self.alert.node.iter().all(|host| self.shares_outage(state, effect, host))
            }
            Component::Target(..) => !effect.is_sent && self.is_repeated_by(state, effect),
            Component::Server { .. }
            | Component::Unit(..)
            | Component::Container(..)
            | Component::Disk(..) => true,
        };
        // This alert is not a cause if its trigger has a `depends_on` in the other direction, because the two would inhibit each other.
        is_cause
            && self.fires_in_time(effect)
            && self.reaches_receivers_of(state, effect, component)
            && !declared::depends_on(state, self.trigger, effect.trigger)
    }

    /// Whether this alert reports the outage of `host` from which the effect suffers.
    fn shows_outage(&self, state: &State, effect: &Effect<'_>, host: &Name) -> bool {
        let Some(node) = &effect.alert.node else { return false };
        if node == host {
            if let Some(Failure::Check(counter)) = &effect.failure
                && versioned::has_outlived_ssh(state, node, counter, began(effect.phase), began(self.phase))
            {
                return false;
            }
            if self.role == Role::HostDown {
                return true;
            }
            // One check does not depend on another. The built-in trigger only reports what no other trigger does.
            let replaces_built_in = effect.role == Role::CheckFails && self.role != Role::CheckFails;
            let is_about_host = match (&self.failure, &effect.failure) {
                (Some(Failure::Check(own)), Some(Failure::Check(other)))
                    if self.trigger != effect.trigger =>
                {
                    versioned::stands_for_host(state, own, other)
                }
                (failure, _) => *failure == Some(Failure::Host),
            };
            if !is_about_host && !replaces_built_in {
                return false;
            }
        } else if !self.phase.is_active()
            && let Some(began) = began(effect.phase)
            && checks::ssh_worked_at(state, host).is_some_and(|worked| worked > began)
        {
            // The effect began while its jump host still answered, so a later gap there must not delay it.
            return false;
        }
        self.shares_outage(state, effect, host)
    }

    /// Whether this alert comes from a failure of SSH to its `host`, and the effect has failed since it began.
    fn shares_outage(&self, state: &State, effect: &Effect<'_>, host: &Name) -> bool {
        let Some(node) = &effect.alert.node else { return false };
        let is_of_host = match &self.failure {
            Some(Failure::Check(counter)) if checks::status(state, host, counter).is_some() => {
                checks::fails_with_host(state, host, counter)
            }
            _ => state.reachability(host).ssh_fault.is_some(),
        };
        // If the effect's check has worked since this alert began, this alert is about an older fault.
        let worked = match &effect.failure {
            Some(Failure::Check(counter)) => checks::worked_at(state, node, counter),
            _ => began(effect.phase),
        };
        is_of_host && worked.zip(began(self.phase)).is_none_or(|(worked, began)| worked <= began + SPREAD)
    }

    /// Whether `effect` is another trigger's alert that reports the same fault right after this one. A much later alert is a deliberate
    /// reminder. A muted alert does not count here, because people mute a trigger that another one has replaced.
    fn is_repeated_by(&self, state: &State, effect: &Effect<'_>) -> bool {
        let Some((own, other)) = fired(self.phase).zip(fired(effect.phase)) else { return false };
        let is_just_before = (own, self.trigger) < (other, effect.trigger) && other <= own + SPREAD;
        let is_same_failure = match (&self.failure, &effect.failure) {
            (Some(Failure::Check(own)), Some(Failure::Check(other))) => own == other,
            _ => true,
        };
        let has_same_labels = self.alert.labels.iter().all(|(label, value)| {
            [ALERT_NAME, "severity"].contains(&label.as_str())
                || effect.alert.labels.get(label).is_none_or(|actual| actual == value)
        });
        self.trigger != effect.trigger
            && is_just_before
            && is_same_failure
            && has_same_labels
            && self.alert.value() == effect.alert.value()
            && self
                .alert
                .cluster
                .as_ref()
                .zip(effect.alert.cluster.as_ref())
                .is_none_or(|(own, other)| own == other)
            && self
                .uninhibited_row(state)
                .is_some_and(|row| row.has_fired || row.reported != alerts::Phase::Ok)
    }

    fn fires_in_time(&self, effect: &Effect<'_>) -> bool {
        let hold_max = if effect.role == Role::CheckFails { HOLD_MAX } else { effect.spec.hold };
        fires_in_time(self.phase, self.spec.hold, began(effect.phase), hold_max)
    }

    /// Whether this alert reaches enough receivers to replace `effect`. For the built-in trigger, any receiver is enough if the alert is
    /// about the same host or check. Otherwise it must reach each receiver of `effect`, and no later.
    fn reaches_receivers_of(&self, state: &State, effect: &Effect<'_>, component: &Component) -> bool {
        let is_built_in = effect.role == Role::CheckFails;
        let is_jump = matches!(component, Component::Path(_))
            || matches!(component, Component::Host(host) if effect.alert.node.as_ref() != Some(host));
        if is_built_in && !is_jump {
            return state.settings().notify.is_empty()
                || state.reaches_receiver(self.trigger, &self.alert) == Some(true);
        }
        if !is_built_in && self.alert.severity() < effect.alert.severity() {
            return false;
        }
        let own = audience(state, self.trigger, &self.alert);
        let wanted = audience(state, effect.trigger, effect.alert);
        wanted.iter().all(|(receiver, latest)| own.get(receiver).is_some_and(|delay| delay <= latest))
    }
}

/// Returns the receivers that get an alert if nobody acknowledges it, each with its delay after the first message.
fn audience(state: &State, trigger: &Name, alert: &Alert) -> BTreeMap<Name, Duration> {
    let notify = state.notify_with_defaults(trigger);
    let mut delays = BTreeMap::new();
    if let Some(escalation) = &notify.escalate {
        delays.extend(escalation.to.iter().map(|receiver| (receiver.clone(), escalation.after)));
    }
    let first = state.receivers(notify.to.as_deref());
    delays.extend(first.iter().map(|receiver| (receiver.clone(), Duration::ZERO)));
    delays.retain(|receiver, _| state.is_routed(receiver, alert));
    delays
}

/// Whether a cause with this `hold` fires, or may delay an effect that began at the given time. A pending alert that keeps restarting may
/// never fire, so it counts only if it began together with the effect.
pub(super) fn fires_in_time(
    cause: Phase,
    hold: Duration,
    began: Option<Timestamp>,
    hold_max: Duration,
) -> bool {
    let Phase::Pending { since, .. } = cause else { return true };
    hold <= hold_max && began.is_none_or(|began| since <= began + SPREAD)
}

/// If an incident reports that its host can't be read, returns that host and the jump host at which the connection fails.
pub(in crate::messages) fn hosts_reported_by<'a>(state: &'a State, incident: &'a Incident) -> Vec<&'a Name> {
    let Incident { trigger, alert, is_of_check, .. } = incident;
    let Some(node) = &alert.node else { return Vec::new() };
    let is_of_host = match Failure::of(state, Role::of(state, trigger), alert, alert.signal.as_ref()) {
        Some(Failure::Check(counter)) => !is_of_check || checks::fails_with_host(state, node, &counter),
        failure => failure == Some(Failure::Host),
    };
    if is_of_host {
        [node].into_iter().chain(state.reachability(node).failed_hop).collect()
    } else {
        Vec::new()
    }
}

/// Whether a receiver gets the first message about an incident, unless that is muted or explained.
pub(in crate::messages) fn is_sent_to(state: &State, incident: &Incident, receiver: &Name) -> bool {
    audience(state, &incident.trigger, &incident.alert).get(receiver) == Some(&Duration::ZERO)
}

pub(super) fn began(phase: Phase) -> Option<Timestamp> {
    match phase {
        Phase::Ok => None,
        Phase::Pending { since, .. } => Some(since),
        Phase::Firing { held_since, .. } | Phase::Recovering { held_since, .. } => Some(held_since),
    }
}

fn fired(phase: Phase) -> Option<Timestamp> {
    match phase {
        Phase::Ok | Phase::Pending { .. } => None,
        Phase::Firing { since, .. } | Phase::Recovering { since, .. } => Some(since),
    }
}

/// Finds the causes of failing checks, so that the planner raises no built-in alert that would be inhibited.
pub struct CheckCauses<'a> {
    reports: Reports<'a>,
    trigger: Name,
    /// The phases of the built-in alerts, by place, counter and server.
    phases: BTreeMap<(Place, Name, Option<String>), Phase>,
}

impl<'a> CheckCauses<'a> {
    /// Collects the possible causes. `signals` has the signal of each trigger, because alerts carry their own only once all peers can read
    /// it.
    pub fn new(state: &'a State, signals: &BTreeMap<Name, Signal>) -> CheckCauses<'a> {
        let trigger = BuiltIn::CheckFails.name();
        let mut phases = BTreeMap::new();
        for active in state.alerts_of(&trigger) {
            let place = Place::of(active.alert.node.as_ref(), active.alert.cluster.as_ref());
            if let Ok(counter) = Name::new(active.alert.label("counter")) {
                phases.insert((place, counter, server_of(&active.alert).cloned()), active.phase);
            }
        }
        CheckCauses { reports: Reports::new(state, Role::CheckFails, signals), trigger, phases }
    }

    /// Finds the alert that reports the failure of a counter, or of one of its servers. It looks on the host if one is given, and
    /// otherwise on the cluster.
    pub fn of(
        &self,
        counter: &Name,
        server: Option<&str>,
        node: Option<&Name>,
        cluster: &Name,
    ) -> Option<Explanation> {
        // The alert that is built here is critical, because routes matter only behind a failing jump host, and an unreachable host is
        // critical.
        let labels =
            [(ALERT_NAME, self.trigger.as_str()), ("counter", counter.as_str()), ("severity", "critical")];
        let mut alert =
            Alert::new(labels.map(|(name, value)| (name.to_string(), value.to_string())).into(), None);
        alert.labels.extend(server.map(|server| ("server".to_string(), server.to_string())));
        alert.node = node.cloned();
        alert.cluster = Some(cluster.clone());
        let key = (Place::of(node, Some(cluster)), counter.clone(), server.map(str::to_string));
        let phase = match self.phases.get(&key) {
            // The effect counts from the start of the outage, because a plugin may have warned for days before its host died.
            Some(&Phase::Firing { held_since, since }) => {
                let outage = node.and_then(|node| checks::failing_since(self.reports.state, node, counter));
                Phase::Firing { held_since: outage.map_or(held_since, |at| at.max(held_since)), since }
            }
            Some(phase) => *phase,
            None => {
                let passed = node.and_then(|node| checks::recent_pass(self.reports.state, node, counter));
                passed.map_or(Phase::Ok, |since| Phase::Pending { since, gaps: Duration::ZERO })
            }
        };
        let effect = Effect::new(
            self.reports.state,
            &self.trigger,
            Role::CheckFails,
            &alert,
            phase,
            phase.is_active(),
        )?;
        self.reports.cause_of(&effect)
    }
}
