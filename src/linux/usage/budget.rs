//! Limits how many names a host's series get in a day. Each new name is a new series, which is kept for months.

use std::collections::BTreeMap;

use crate::history::MINUTE_MS;

pub(super) const DAY_MS: i64 = 24 * 60 * MINUTE_MS;

/// Admits `USUAL` different names within a day, and 50% more for programs or cgroups with a high usage.
#[derive(Default, Debug)]
pub(super) struct NameBudget<const USUAL: usize> {
    /// When each name was last in a series.
    used_ms: BTreeMap<Box<str>, i64>,
}

impl<const USUAL: usize> NameBudget<USUAL> {
    /// Whether the name may be in a series. If so, it counts as used now.
    pub(super) fn admits(&mut self, name: &str, uses_much: bool, now_ms: i64) -> bool {
        if let Some(used_ms) = self.used_ms.get_mut(name) {
            *used_ms = now_ms.max(*used_ms);
            return true;
        }
        self.used_ms.retain(|_, used_ms| now_ms - *used_ms < DAY_MS);
        let has_room = self.used_ms.len() < if uses_much { USUAL + USUAL / 2 } else { USUAL };
        if has_room {
            self.used_ms.insert(name.into(), now_ms);
        }
        has_room
    }
}

/// Whether a program or a cgroup uses so much that it may explain an alert.
pub(super) fn uses_much(cores: f64, bytes: f64) -> bool {
    cores >= 0.25 || bytes >= 256.0 * 1024.0 * 1024.0
}
