//! Which alerts of a trigger are explained by those of others: of the triggers in its `depends_on`, or of a pack.

use std::collections::BTreeSet;

use super::alerts::AlertRow;
use crate::State;
use rscaler_decide::watch::AlarmKey;
use rscaler_model::{Alarm, Held, Kind, Name, Notify, Per};

/// The label of the triggers that the control plane has offered.
const OFFERED: &str = "suggestion";
/// The label of those that are part of a pack.
const PACK: &str = "pack";
/// The label of an alert that names a unit of systemd.
const UNIT: &str = "name";

/// What the triggers in a `depends_on` fire for. Muted ones count: a person who mutes the cause does not want to hear of its
/// effects instead.
#[derive(Default)]
pub(super) struct Causes {
    /// One of them fires as a whole.
    is_everywhere: bool,
    nodes: BTreeSet<Name>,
    /// The labels `instance` of their alerts without a node.
    instances: BTreeSet<String>,
    /// The units whose servers a pack reports as down, with their nodes.
    units: BTreeSet<(Name, String)>,
}

impl Causes {
    pub(super) fn explain(&self, key: &AlarmKey, row: &AlertRow) -> bool {
        let (node, instance) =
            row.alert().map_or((key.as_ref(), ""), |it| (it.node.as_ref(), it.label("instance")));
        let is_unit_down = |node: &Name| {
            row.alert().is_some_and(|it| self.units.contains(&(node.clone(), it.label(UNIT).to_string())))
        };
        self.is_everywhere
            || !self.units.is_empty() && node.is_some_and(is_unit_down)
            || node.map_or_else(|| self.instances.contains(instance), |node| self.nodes.contains(node))
    }
}

impl State {
    pub(super) fn causes(&self, trigger: &Name, notify: &Notify) -> Causes {
        let mut causes = Causes { units: self.units_told_by_packs(trigger, notify), ..Causes::default() };
        for name in &notify.depends_on {
            if self.has_series_alerts() {
                self.add_alerts_to(&mut causes, name);
                continue;
            }
            let explains = |alarm: &Alarm| alarm.raised || matches!(alarm.held, Some(Held::Maintenance(_)));
            let alarms =
                self.triggers.alarms().range((name.clone(), None)..).take_while(|((of, _), _)| of == name);
            for ((_, unit), _) in alarms.filter(|(_, alarm)| explains(alarm)) {
                causes.is_everywhere |= unit.is_none();
                causes.nodes.extend(unit.clone());
            }
        }
        causes
    }

    /// A crashed server is also a failed unit. The pack says more about it, so an offered trigger leaves the message to the pack.
    fn units_told_by_packs(&self, trigger: &Name, notify: &Notify) -> BTreeSet<(Name, String)> {
        let labels = self.object(Kind::Trigger, trigger).map(|it| &it.meta.labels);
        let is_offered = labels.is_some_and(|it| it.contains_key(OFFERED) && !it.contains_key(PACK));
        if !is_offered || !self.has_evidence() {
            return BTreeSet::new();
        }
        let of_packs = self.objects_of(Kind::Trigger).filter(|(_, it)| it.meta.labels.contains_key(PACK));
        let has_same_receivers =
            |name: &&Name| self.trigger(name).is_some_and(|it| it.notify.to == notify.to);
        let mut units = BTreeSet::new();
        for name in of_packs.map(|(name, _)| name).filter(has_same_receivers) {
            let active = self.phases_of(name).filter(|(_, phase)| phase.is_active());
            let alerts = active.filter_map(|(subject, _)| self.identify(name, subject));
            let of_units = alerts.filter(|it| !it.label(UNIT).is_empty());
            units.extend(of_units.filter_map(|it| Some((it.node.clone()?, it.label(UNIT).to_string()))));
        }
        units
    }

    fn add_alerts_to(&self, causes: &mut Causes, name: &Name) {
        let is_whole = self.trigger(name).is_some_and(|it| it.per == Per::Trigger);
        for (subject, _) in self.phases_of(name).filter(|(_, phase)| phase.is_active()) {
            if is_whole {
                causes.is_everywhere = true;
                return;
            }
            match self.node_of_subject(subject) {
                Some(node) => drop(causes.nodes.insert(node)),
                None => causes
                    .instances
                    .extend(self.identify(name, subject).map(|it| it.label("instance").to_string())),
            }
        }
    }
}
