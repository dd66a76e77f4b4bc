//! Converts settings and machines to and from their forms below the feature level [`TAGS`]. In those,
//! `keep_bytes` is in the row of the [`crate::SampleRoom`], and the facts of a machine have a table of their own.
//!
//! Until all peers know tags, the old forms are still written, because older peers compare and copy the rows.
//! Then ticks convert them. Other code does not know in which form a value is.

mod tables;
#[cfg(test)]
mod tests;

use std::sync::Arc;

pub(crate) use self::tables::Tables;
use crate::State;
use rscaler_command::Command;
use rscaler_model::level::TAGS;
use rscaler_model::{MachineFacts, Name, PlaneSettings, Revision, Settings};

/// The most machines that one tick converts.
const MACHINES_MAX: usize = if cfg!(test) { 3 } else { 1000 };

impl State {
    fn uses_tags(&self) -> bool {
        self.level_in_log() >= TAGS
    }

    pub(crate) fn convert_old_forms(&mut self) {
        if !self.uses_tags() {
            return;
        }
        if self.room_row().keep_bytes.is_some() {
            self.store_settings(self.plane_settings());
        }
        let next = self.old_forms.machine_facts.iter().take(MACHINES_MAX);
        let next: Vec<_> = next.map(|(node, facts)| (node.clone(), Arc::clone(facts))).collect();
        for (node, facts) in next {
            self.store_facts(&node, facts);
        }
    }

    /// Where a node's machine was ordered, where it is registered, and what it waits for.
    pub fn machine_facts(&self, node: &Name) -> Option<&Arc<MachineFacts>> {
        self.scaling.facts(node).or_else(|| self.old_forms.machine_facts.get(node))
    }

    pub(crate) fn store_facts(&mut self, node: &Name, facts: Arc<MachineFacts>) {
        if self.uses_tags() {
            self.forget_old_facts(node);
            self.scaling.set_facts(node, facts);
        } else {
            self.old_forms.machine_facts.insert_shared(node.clone(), facts);
        }
    }

    pub(crate) fn forget_old_facts(&mut self, node: &Name) {
        self.old_forms.machine_facts.remove(node);
    }

    pub(crate) fn keep_bytes(&self) -> Option<u64> {
        self.globals.settings.keep_bytes.or_else(|| self.room_row().keep_bytes)
    }

    /// All settings of the control plane.
    #[doc(hidden)]
    pub fn plane_settings(&self) -> PlaneSettings {
        self.settings_with(self.settings(), self.keep_bytes())
    }

    /// All settings as one of the old commands wants them. Those that it can't name stay as they are.
    pub(crate) fn settings_with(&self, basic: &Settings, keep_bytes: Option<u64>) -> PlaneSettings {
        let mut settings = self.globals.settings.clone();
        settings.basic = basic.clone();
        settings.keep_bytes = keep_bytes;
        settings
    }

    pub(crate) fn store_settings(&mut self, mut settings: PlaneSettings) {
        let mut room = self.room_row();
        room.keep_bytes = if self.uses_tags() { None } else { settings.keep_bytes.take() };
        if room != self.room_row() {
            self.samples.put_room(room);
        }
        self.globals.settings = settings;
        self.globals_changed.set();
    }

    pub(crate) fn settings_revision(&self, before: PlaneSettings, after: PlaneSettings) -> Revision {
        // Programs for earlier releases know only the old variant, so it is used if it says all.
        let mut others = after.clone();
        others.basic = before.basic.clone();
        if self.uses_tags() && others != before {
            Revision::PlaneSettings(Arc::new((before, after)))
        } else {
            Revision::Settings(Arc::new((before.basic, after.basic)))
        }
    }

    /// The command that changes the settings of `version` to `wanted`. During an upgrade it is the oldest one that
    /// can, so that older peers don't hold up a change that they understand.
    #[doc(hidden)]
    pub fn settings_command(&self, wanted: PlaneSettings, version: u64) -> Command {
        let version = Some(version);
        if self.uses_tags() || wanted != self.settings_with(&wanted.basic, wanted.keep_bytes) {
            Command::PutSettings { settings: Box::new(wanted), version }
        } else if wanted.keep_bytes == self.keep_bytes() {
            Command::ChangeSettings { settings: wanted.basic, version }
        } else {
            Command::ChangeSettingsAndLimit { settings: wanted.basic, keep_bytes: wanted.keep_bytes, version }
        }
    }
}
