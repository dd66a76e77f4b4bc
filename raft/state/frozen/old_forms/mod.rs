//! Converts settings and machines to and from their forms below the feature level [`TAGS`]. In those,
//! `keep_bytes` is in the row of the [`crate::SampleRoom`], and the facts of a machine have a table of their own.
//!
//! While an old log is replayed, the old forms are still written, so that all peers reach the same rows.
//! Then ticks convert them. Other code does not know in which form a value is.

mod tables;
#[cfg(test)]
mod tests;

use std::sync::Arc;

pub(crate) use self::tables::Tables;
use crate::State;
use rscaler_model::level::TAGS;
use rscaler_model::{MachineFacts, Name, Revision, Settings};

/// The most machines that one tick converts.
const MACHINES_MAX: usize = if cfg!(test) { 3 } else { 1000 };

impl State {
    fn uses_tags(&self) -> bool {
        self.level_in_log() >= TAGS
    }

    /// Puts together what was loaded from several rows.
    pub(crate) fn join_old_forms(&mut self) {
        let keep_bytes = self.globals.settings.keep_bytes.or(self.room_row().keep_bytes);
        self.old_forms.settings = Settings { keep_bytes, ..self.globals.settings.clone() };
        self.scaling.join_machines(&|node| self.old_forms.machine_facts.get(node).cloned());
        self.runs.join_side_rows();
    }

    pub(crate) fn convert_old_forms(&mut self) {
        if !self.uses_tags() {
            return;
        }
        if self.room_row().keep_bytes.is_some() {
            self.store_settings(self.settings().clone());
        }
        let next = self.old_forms.machine_facts.iter().take(MACHINES_MAX);
        let next: Vec<_> = next.map(|(node, facts)| (node.clone(), Arc::clone(facts))).collect();
        for (node, facts) in next {
            self.store_facts(&node, facts);
        }
    }

    /// Where a node's machine was ordered, where it is registered, and what it waits for.
    pub fn machine_facts(&self, node: &Name) -> Option<&Arc<MachineFacts>> {
        self.machine(node)?.facts.as_ref()
    }

    pub(crate) fn store_facts(&mut self, node: &Name, facts: Arc<MachineFacts>) {
        if self.uses_tags() {
            self.forget_old_facts(node);
        } else {
            self.old_forms.machine_facts.insert_shared(node.clone(), Arc::clone(&facts));
        }
        self.scaling.set_facts(node, facts, self.uses_tags());
    }

    pub(crate) fn forget_old_facts(&mut self, node: &Name) {
        self.old_forms.machine_facts.remove(node);
    }

    pub(crate) fn keep_bytes(&self) -> Option<u64> {
        self.settings().keep_bytes
    }

    /// All settings as one of the old commands wants them. Those that it can't name stay as they are.
    pub(crate) fn settings_with(&self, first: &Settings, keep_bytes: Option<u64>) -> Settings {
        Settings { keep_bytes, ..self.settings().with_first_fields_of(first) }
    }

    pub(crate) fn store_settings(&mut self, mut settings: Settings) {
        self.old_forms.settings = settings.clone();
        let mut room = self.room_row();
        room.keep_bytes = if self.uses_tags() { None } else { settings.keep_bytes.take() };
        if room != self.room_row() {
            self.samples.put_room(room);
        }
        self.globals.settings = settings;
        self.globals_changed.set();
    }

    pub(crate) fn settings_revision(&self, before: Settings, after: Settings) -> Revision {
        // The hash of the audit trail covers the variant, so the old one stays in use if it holds the whole change.
        if self.uses_tags() && after.with_first_fields_of(&before) != before {
            Revision::PlaneSettings(Arc::new((before, after)))
        } else {
            Revision::Settings(Arc::new((before.first_fields(), after.first_fields())))
        }
    }
}
