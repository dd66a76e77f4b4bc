//! One cause, one message: an alert is *inhibited* while another alert reports a component that it depends on.
//!
//! ```text
//! rscaler.check-fails --> its check, server or site
//! a failing check ------> its host ------> the host's jump hosts
//! a pack's alert -------> its server
//! a stopped server -----> its container
//! an offered alert -----> its unit or disk
//! a repeated alert -----> the first one about its check or site
//! a failing reading ----> its peer's route, if another peer gets an answer
//! any alert ------------> the triggers in its `depends_on`
//! a failed run ---------> the hosts that it could not reach
//! ```
//!
//! A muted cause counts, because a person who mutes it does not want its effects instead. If it is uncertain, both alerts are sent.
//! `components` knows the dependencies, and `reports` finds the alert that reports one.

#[cfg(test)]
mod causes_test;
mod checks;
mod components;
mod declared;
mod reachability;
#[cfg(test)]
mod reachability_test;
mod reports;

use std::cell::{Cell, OnceCell};
use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_decide::watch::AlarmKey;
use rscaler_model::{Alert, Elapsed, Name, Notify, Phase, Signal, Silence, WindowPart, stored};
use serde::{Deserialize, Serialize};

pub(super) use self::checks::{failing_path, stands_for_host, worked_at};
pub use self::checks::{
    fails_with_host, has_own_incident, is_behind_cordoned_host, is_behind_failing_jump, site,
};
use self::components::Role;
use self::declared::DeclaredCauses;
pub use self::reachability::Reachability;
pub use self::reports::{CheckCauses, Explanation};
use self::reports::{Effect, Reports};
pub(super) use self::reports::{HOLD_MAX, hosts_reported_by, is_sent_to};
use super::alerts::{self, AlertRow};
use crate::State;
use crate::incidents::Place;
use crate::triggers::windows::{OpenWindows, WindowTarget};

/// After its cause has ended, an inhibited alert gets a time to recover that lies between these bounds. A peer may pause for 30 s before
/// it connects again.
const GRACE_MIN: Duration = Duration::from_secs(30);
const GRACE_MAX: Duration = Duration::from_secs(120);

/// Identifies the alert that is sent in place of an inhibited alert.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Inhibition {
    /// The trigger of the cause. It is `None` if the cause is a muted jump host without an alert.
    pub(crate) trigger: Option<Name>,
    pub(crate) node: Option<Name>,
    /// When the inhibition expires and the alert is sent. It is set once the cause has ended.
    pub(crate) until: Option<Elapsed>,
}

impl Inhibition {
    pub(super) fn silence(&self) -> Silence {
        match (self.trigger.clone(), self.node.clone()) {
            (Some(trigger), node) => Silence::Cause { trigger, node },
            (None, jump) => jump.map_or(Silence::SecondOpinion, Silence::MutedJumpHost),
        }
    }
}

/// Maps each incident that has sent no message because it is inhibited to the incident of its cause.
pub fn of_incidents(state: &State) -> BTreeMap<u64, u64> {
    let mut causes = BTreeMap::new();
    for ((name, _), row) in state.messages.alerts.iter() {
        let Some(Inhibition { trigger: Some(trigger), node, until: None }) = &row.inhibition else {
            continue;
        };
        let Some((series, _)) = row.open_series() else { continue };
        let Some(effect) = state.incident_of_row(name, row) else { continue };
        let place = Place::of(node.as_ref(), series.alert.cluster.as_ref());
        if state.incident(effect).is_some_and(|incident| incident.paging.is_none())
            && let Some(cause) = state.incident_among(trigger, place, &series.alert)
        {
            causes.insert(effect, cause);
        }
    }
    causes
}

/// Returns whether a row of one trigger is inhibited, and notes the cause in the row.
pub(crate) type Inhibitor<'a> = Box<dyn Fn(&AlarmKey, &mut AlertRow) -> bool + 'a>;

/// Builds the function that checks whether a row of `trigger` is inhibited. `searched` counts the alerts that are searched for causes.
pub(super) fn inhibitor<'a>(
    state: &'a State,
    trigger: &'a Name,
    notify: &'a Notify,
    searched: &'a Cell<usize>,
) -> Inhibitor<'a> {
    let declared = DeclaredCauses::new(state, notify);
    searched.set(declared.searched);
    let search = Search::new(state, trigger, searched);
    Box::new(move |key: &AlarmKey, row: &mut AlertRow| {
        if search.is_disputed(row) {
            return true;
        }
        let noted = row.inhibition.take();
        // This is computed lazily, because it may read all checks of a host, and only a row whose cause has ended needs it.
        let grace = |row: &AlertRow| {
            search.grace(row.alert().map_or(Duration::ZERO, |alert| reading_interval(state, trigger, alert)))
        };
        let earlier = noted.or_else(|| declared.just_ended(trigger, key, row, grace));
        row.inhibition = declared.cause_of(trigger, key, row).or_else(|| {
            // If the cause came from `depends_on`, a missing reading does not prolong the inhibition, because that cause may be unrelated
            // to readings.
            let awaits_reading =
                earlier.iter().flat_map(|old| &old.trigger).all(|cause| !notify.depends_on.contains(cause));
            search.inhibition_of(row, earlier, grace, awaits_reading)
        });
        row.inhibition.is_some()
    })
}

/// Returns the interval of the readings on which an alert is based. If the alert names no counter, it uses the shortest interval on the
/// alert's host.
fn reading_interval(state: &State, trigger: &Name, alert: &Alert) -> Duration {
    let signalled = match &alert.signal {
        Some(Signal::Check(Some(counter))) => counter.as_str(),
        _ => "",
    };
    let compared = state
        .trigger(trigger)
        .into_iter()
        .flat_map(|spec| spec.when())
        .map(|condition| condition.counter.as_str());
    let named = [signalled, alert.label("job"), alert.label("counter")].into_iter().chain(compared);
    let interval = named.flat_map(Name::new).find_map(|name| Some(state.counter(&name)?.interval));
    interval.unwrap_or_else(|| host_interval(state, alert))
}

/// The shortest interval among the counters of an alert's host.
pub(super) fn host_interval(state: &State, alert: &Alert) -> Duration {
    let checks = alert.node.iter().flat_map(|node| state.checks_of(node));
    checks.flat_map(|(name, _)| state.counter(name)).map(|counter| counter.interval).min().unwrap_or_default()
}

/// One search for the causes of a trigger's alerts.
pub(super) struct Search<'a> {
    state: &'a State,
    trigger: &'a Name,
    role: Role,
    searched: &'a Cell<usize>,
    /// The possible causes. They are collected on first use, because most triggers have no alert with a dependency.
    reports: OnceCell<Reports<'a>>,
    windows: OnceCell<OpenWindows<'a>>,
    reachability: Reachability<'a>,
}

impl<'a> Search<'a> {
    pub(super) fn new(state: &'a State, trigger: &'a Name, searched: &'a Cell<usize>) -> Search<'a> {
        Search {
            state,
            trigger,
            role: Role::of(state, trigger),
            searched,
            reports: OnceCell::new(),
            windows: OnceCell::new(),
            reachability: Reachability::new(state, trigger),
        }
    }

    /// Whether the first message about a row is delayed, because another peer may take over the failing reading.
    pub(super) fn is_disputed(&self, row: &AlertRow) -> bool {
        row.reported == alerts::Phase::Ok
            && row.alert().is_some_and(|alert| self.reachability.is_disputed(alert, row.detail.at))
    }

    /// Returns the built-in cause of a row. If there is none now, the `earlier` cause still counts until its `grace` has passed.
    pub(super) fn inhibition_of(
        &self,
        row: &AlertRow,
        earlier: Option<Inhibition>,
        grace: impl FnOnce(&AlertRow) -> Duration,
        awaits_reading: bool,
    ) -> Option<Inhibition> {
        let Some((series, _)) = row.open_series() else { return earlier };
        let phase = self.state.phase_of(self.trigger, &series.subject);
        let is_sent = row.reported != alerts::Phase::Ok;
        let effect = Effect::new(self.state, self.trigger, self.role, &series.alert, phase, is_sent);
        if let Some(cause) = effect.and_then(|effect| self.cause_of(&effect, &series.alert)) {
            return Some(cause);
        }
        let old = earlier?;
        let present = self.state.identify(self.trigger, &series.subject);
        // The alert stays inhibited until there is a new reading, because only that shows whether it has outlasted its cause.
        if awaits_reading && present.as_ref().is_some_and(|alert| alert.unmeasured_since.is_some()) {
            return Some(Inhibition { until: None, ..old });
        }
        let now = self.state.globals.clock.elapsed;
        let until = old.until.unwrap_or_else(|| now + grace(row));
        let is_recovering = matches!(phase, Phase::Recovering { .. })
            || present.is_some_and(|alert| alert.passing_since.is_some());
        (now < until || is_recovering).then_some(Inhibition { until: Some(until), ..old })
    }

    fn cause_of(&self, effect: &Effect<'_>, alert: &Alert) -> Option<Inhibition> {
        let reports = self.reports.get_or_init(|| {
            let reports = Reports::new(self.state, self.role, &BTreeMap::new());
            self.searched.set(self.searched.get() + reports.searched);
            reports
        });
        if let Some(cause) = reports.cause_of(effect) {
            return Some(Inhibition { trigger: Some(cause.trigger), node: cause.node, until: None });
        }
        let jump = effect.blocking_jump().filter(|jump| self.is_muted_on(jump, alert))?;
        Some(Inhibition { trigger: None, node: Some(jump.clone()), until: None })
    }

    /// Whether the same alert would be muted on another host.
    fn is_muted_on(&self, host: &Name, effect: &Alert) -> bool {
        let mut alert = Alert::new(effect.labels.clone(), None);
        alert.node = Some(host.clone());
        alert.cluster = self.state.node(host).map(|node| node.cluster.clone());
        let windows = self.windows.get_or_init(|| OpenWindows::new(self.state));
        let target = WindowTarget { trigger: None, ..WindowTarget::of_alert(self.trigger, &alert) };
        windows.of_part(WindowPart::Messages, target).is_some()
    }

    /// Returns how long an alert stays inhibited after its cause has ended. It can only recover once its host has been read again and its
    /// trigger has evaluated that reading.
    pub(super) fn grace(&self, reading: Duration) -> Duration {
        let Some(trigger) = self.state.trigger(self.trigger) else { return GRACE_MIN };
        let evaluation = trigger.expression().map(|expression| expression.interval);
        let round = reading + evaluation.unwrap_or_default();
        let grace = (GRACE_MIN + round * 2).min(GRACE_MAX);
        // A disk alert gets at least its trigger's `for`, because a disk is cleared step by step and its trend changes slowly.
        if matches!(self.role, Role::DiskFills(_)) { grace.max(trigger.hold) } else { grace }
    }
}
