//! Tracks which listed units have run on a host, so that it counts as a fault if one of them disappears.
//!
//! Once a unit's file is deleted, the host no longer knows that the unit has run. So each reading stores this fact as a series, from which
//! the next peer can restore it.

use std::collections::{BTreeMap, BTreeSet};

use super::STATE;
use super::unit::Unit;
use crate::history::StoredSeries;
use crate::samples::Samples;

pub(crate) const HAS_RUN: &str = "systemd_unit_has_run";
/// The prefix of the host label that marks a unit as removed on purpose.
const GONE_LABEL: &str = "unit-gone.";

/// Tracks the units that a host must have. They are identified by their entries in `units`, because an entry may be an alias, which
/// disappears together with its unit.
#[derive(Default, Debug)]
pub(crate) struct RequiredUnits {
    /// The units that have run, each with its type.
    have_run: BTreeMap<String, String>,
    /// The units that were active in the last stored reading, which may be that of a release without [`HAS_RUN`].
    were_active: BTreeMap<String, String>,
    gone: BTreeSet<String>,
}

fn short(name: &str) -> &str {
    name.strip_suffix(".service").unwrap_or(name)
}

impl RequiredUnits {
    pub(super) fn restored(stored: &[StoredSeries]) -> RequiredUnits {
        let mut units = RequiredUnits::default();
        let mut oldest_first =
            Vec::from_iter(stored.iter().filter_map(|series| Some((*series.samples.last()?, series))));
        oldest_first.sort_by_key(|((at_ms, _), _)| *at_ms);
        for ((_, value), series) in oldest_first {
            let labels = &series.labels;
            let kind = labels.get("type").to_string();
            if series.is(HAS_RUN) && value == 1.0 {
                units.have_run.insert(labels.get("unit").to_string(), kind);
            } else if series.is(HAS_RUN) {
                units.have_run.remove(labels.get("unit"));
            } else if series.is(STATE) && series.is_live && labels.get("state") == "active" && value == 1.0 {
                units.were_active.insert(short(labels.get("name")).to_string(), kind);
            }
        }
        units
    }

    pub(crate) fn note_labels(&mut self, labels: &BTreeMap<String, String>) {
        let set = labels.iter().filter(|(_, value)| *value == "true");
        self.gone =
            set.filter_map(|(key, _)| Some(short(key.strip_prefix(GONE_LABEL)?).to_string())).collect();
    }

    pub(super) fn read(
        &mut self,
        shown: &BTreeMap<&str, Unit<'_>>,
        listed: &[String],
        samples: &mut Samples<'_>,
    ) {
        let before = std::mem::take(&mut self.have_run);
        let were_active = std::mem::take(&mut self.were_active);
        // Patterns are skipped, because it is normal that the units which match them appear and disappear.
        for entry in listed.iter().filter(|entry| !entry.contains('*')) {
            let name = short(entry);
            let kind = match shown.values().find(|unit| unit.is_named_by(entry)) {
                Some(unit) if unit.is_removed() && self.gone.contains(name) => None,
                Some(unit) if unit.has_run() && !unit.is_removed() => Some(unit.get("Type").to_string()),
                _ => before.get(name).or(were_active.get(name)).cloned(),
            };
            self.have_run.extend(kind.map(|kind| (name.to_string(), kind)));
        }
        for (name, kind) in &self.have_run {
            samples.add(HAS_RUN, &[("unit", name), ("type", kind)], 1.0);
        }
        // A unit that is no longer required gets a final 0. If its series just ended, that would look like a host that is down.
        for (name, kind) in before.iter().filter(|(name, _)| !self.have_run.contains_key(*name)) {
            samples.add(HAS_RUN, &[("unit", name), ("type", kind)], 0.0);
        }
    }

    /// Returns the reason why this unit may be inactive on this host without being a fault, if there is one.
    pub(super) fn excuse(&self, unit: Unit<'_>) -> Option<&'static str> {
        let name = short(unit.name);
        if unit.is_removed() && self.gone.contains(name) {
            Some("gone")
        } else if unit.is_removed() && self.have_run.contains_key(name) {
            None
        } else {
            unit.excuse()
        }
    }

    /// A removed unit keeps its type. Otherwise the alert for a stopped unit would end when its file is deleted.
    pub(super) fn type_of<'a>(&'a self, unit: Unit<'a>) -> &'a str {
        match self.have_run.get(short(unit.name)) {
            Some(kind) if unit.is_removed() => kind,
            _ => unit.get("Type"),
        }
    }
}
