//! The built-in triggers, with which the control plane reports its own issues. Plans raise and end their alerts. From there on
//! they work like triggers with an expression, and notify the default receivers.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use rscaler_command::built_in::BuiltIn;
use rscaler_model::{
    Alert, ClusterSelector, DAY, Expression, Kind, Name, Notify, PeerId, Per, Rule, Timestamp, Trigger,
    TriggerSource, Watched,
};

use super::versioned;
use crate::{RuleProgress, State};

const INTERVAL: Duration = Duration::from_secs(5);

/// The label that names the trigger whose expression fails. That trigger's receivers are notified, too.
pub(crate) const TRIGGER_LABEL: &str = "trigger";
/// The label that names the receiver that is down. That receiver is not notified.
pub(crate) const RECEIVER_LABEL: &str = "receiver";
/// The trigger that fires if no route takes an alert.
pub(crate) const ALERT_UNTOLD: &str = BuiltIn::AlertUntold.as_str();

pub(crate) static TRIGGERS: LazyLock<BTreeMap<Name, Trigger>> =
    LazyLock::new(|| BuiltIn::ALL.iter().map(|built_in| (built_in.name(), definition(*built_in))).collect());

fn definition(built_in: BuiltIn) -> Trigger {
    let source = TriggerSource::Expression(Expression {
        rule: Rule::default(),
        clusters: vec![ClusterSelector::All],
        interval: INTERVAL,
        keep_firing: Duration::ZERO,
        annotations: BTreeMap::new(),
    });
    // The readings of hosts are spread over their interval, so the alerts of one outage begin at different times.
    let group_wait = if built_in.is_core() { INTERVAL } else { INTERVAL * 6 };
    Trigger {
        hold: built_in.hold(),
        per: Per::Series,
        notify: Notify { group_wait, repeat: Some(DAY), flapping: 6, ..Notify::default() },
        ..Trigger::new(source)
    }
}

/// When a peer last reported that its disk fills up, and when the disk will be full.
pub fn disk_forecast(state: &State, peer: PeerId) -> Option<(Timestamp, Timestamp)> {
    state.triggers.filling_disks.get(&peer).map(|times| **times)
}

/// Like [`State::rule_progress`], but also returns an evaluation of an earlier version of the rule.
pub fn last_evaluation<'a>(state: &'a State, kind: Kind, name: &Name) -> Option<&'a Arc<RuleProgress>> {
    state.triggers.rules.get(&(kind, name.clone()))
}

impl State {
    /// Returns whether this is the name of a built-in trigger, and no stored trigger has the same name.
    pub fn is_built_in(&self, name: &Name) -> bool {
        versioned::is_reserved(self, name) && self.object(Kind::Trigger, name).is_none()
    }

    /// Does the work of triggers that is due every few seconds. The tick has moved the clock by `step`.
    pub(crate) fn sweep_triggers(&mut self, step: Duration) {
        let is_due = u128::from(self.globals.clock.elapsed.0) % INTERVAL.as_millis() < step.as_millis();
        if is_due {
            versioned::sweep(self);
        }
    }

    /// Raises and ends alerts of a built-in trigger, and ignores any other trigger. The caller must then call [`State::dispatch`].
    pub(crate) fn change_built_in_alerts(
        &mut self,
        name: &Name,
        raised: &[(u64, Arc<Alert>)],
        ended: &[u64],
    ) {
        if !self.is_built_in(name) {
            return;
        }
        let now = self.globals.clock.wall;
        self.watch_built_in(name, now);
        if self.working_watch(name).is_some() {
            self.take_results(name, now, raised, ended);
        }
    }

    pub(super) fn watch_built_in(&mut self, name: &Name, now: Timestamp) {
        if !self.triggers.watched.contains(name) {
            self.triggers.watched.insert(name.clone(), Watched { from: now, ..Watched::default() });
            self.triggers.watching.stale.insert(name.clone());
            self.settle_triggers();
        }
    }

    /// Records the time until the disk of a peer is full. `None` means that the disk no longer fills up.
    pub(crate) fn note_filling_disk(&mut self, peer: PeerId, left: Option<Duration>) {
        let now = self.globals.clock.wall;
        match left {
            Some(left) if self.peer(peer).is_some() => {
                drop(self.triggers.filling_disks.insert(peer, (now, now + left)))
            }
            _ => drop(self.triggers.filling_disks.remove(&peer)),
        }
    }
}
