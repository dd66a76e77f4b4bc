//! Finds the units that a counter's logs name but the host does not have. The journal can't reveal them, because it treats a misspelt
//! name as a unit without messages.

use std::collections::BTreeMap;

use super::EXCUSED;
use super::required::RequiredUnits;
use super::unit::Unit;
use crate::Log;
use crate::history::MINUTE_MS;
use crate::samples::Samples;

const ASK_EVERY_MS: i64 = 5 * MINUTE_MS;

#[derive(Default, Debug)]
pub(super) struct AbsentUnits {
    names: Vec<String>,
    asked_ms: Option<i64>,
}

impl AbsentUnits {
    /// The units that this reading asks about.
    pub(super) fn due<'a>(&self, logs: &'a [Log], now_ms: i64) -> Vec<&'a String> {
        if self.asked_ms.is_some_and(|at_ms| (0..ASK_EVERY_MS).contains(&(now_ms - at_ms))) {
            return Vec::new();
        }
        // Patterns are not checked, because it may be correct that one matches nothing.
        logs.iter().map(|log| &log.unit).filter(|name| !name.is_empty() && !name.contains('*')).collect()
    }

    pub(super) fn read(
        &mut self,
        shown: &BTreeMap<&str, Unit<'_>>,
        logs: &[Log],
        required: &RequiredUnits,
        now_ms: i64,
        samples: &mut Samples<'_>,
    ) {
        let asked = self.due(logs, now_ms);
        if !asked.is_empty() {
            let absent = shown.values().filter(|unit| unit.excuse() == Some("not-found"));
            let of_logs = absent.filter(|unit| asked.iter().any(|entry| unit.is_named_by(entry)));
            self.names = of_logs.map(|unit| unit.name.to_string()).collect();
            self.asked_ms = Some(now_ms);
        }
        self.names.retain(|name| {
            shown.get(name.as_str()).is_none_or(|unit| required.excuse(*unit) == Some("not-found"))
        });
        for name in &self.names {
            samples.add(EXCUSED, &[("name", name), ("reason", "not-found")], 1.0);
        }
    }
}
