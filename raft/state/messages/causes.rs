//! `depends_on`: which alerts of a trigger are explained by those of others.

use std::collections::BTreeSet;

use super::alerts::AlertRow;
use crate::State;
use rscaler_decide::watch::AlarmKey;
use rscaler_model::{Alarm, Held, Name, Per};

/// What the triggers in a `depends_on` fire for. Muted ones count: a person who mutes the cause does not want to hear of its
/// effects instead.
#[derive(Default)]
pub(super) struct Causes {
    /// One of them fires as a whole.
    is_everywhere: bool,
    nodes: BTreeSet<Name>,
    /// The labels `instance` of their alerts without a node.
    instances: BTreeSet<String>,
}

impl Causes {
    pub(super) fn explain(&self, key: &AlarmKey, row: &AlertRow) -> bool {
        let (node, instance) =
            row.alert().map_or((key.as_ref(), ""), |it| (it.node.as_ref(), it.label("instance")));
        self.is_everywhere
            || node.map_or_else(|| self.instances.contains(instance), |node| self.nodes.contains(node))
    }
}

impl State {
    pub(super) fn causes(&self, triggers: &[Name]) -> Causes {
        let mut causes = Causes::default();
        for name in triggers {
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
