//! Code for earlier feature levels that belongs to no single topic. Old logs replay through it, so its results must never change.

pub(crate) mod old_forms;
mod predicates;

use crate::{State, triggers};
use rscaler_model::{Kind, level};

impl State {
    /// Adapts the state when the level in the log has just risen from `before`.
    pub(crate) fn upgrade_state(&mut self, before: u16) {
        if self.level_in_log() >= level::SERVICES {
            self.globals.services_since.get_or_insert(self.globals.clock.wall);
        }
        triggers::frozen::upgrade(self, before);
        crate::releases::frozen::upgrade(self, before);
        // The size of a remembered refusal depends on the level.
        self.index_requests();
    }

    /// The word for a kind in a refusal. `apply` stores some refusals, such as that of a trigger's run, so old logs must get the old word.
    pub(crate) fn noun(&self, kind: Kind) -> &'static str {
        if self.level_in_log() >= level::FREE_WORDING { kind.noun() } else { kind.as_str() }
    }
}
