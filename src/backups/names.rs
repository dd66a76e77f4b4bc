//! The names of backups: `daily-20260131T030000Z-0a1b2c3d.backup`.
//!
//! They end with the start of the control plane's id, and only files with such names are ever deleted. So other plans, other control
//! planes and a restored copy can share a destination.

use rscaler_model::{Name, Timestamp};

const TIME: &str = "%Y%m%dT%H%M%SZ";
const ID_CHARS: usize = 8;

/// Builds and recognizes the file names of the backups of one plan in one control plane.
#[derive(Clone)]
pub(crate) struct Names {
    start: String,
    end: String,
}

impl Names {
    pub(crate) fn new(plan: &Name, control_plane: &str) -> Names {
        let id: String = control_plane.chars().take(ID_CHARS).collect();
        Names { start: format!("{plan}-"), end: format!("-{id}.backup") }
    }

    /// Returns the prefix that all backup names of this plan share.
    pub(crate) fn start(&self) -> &str {
        &self.start
    }

    pub(crate) fn at(&self, time: Timestamp) -> String {
        let time = jiff::Timestamp::from_millisecond(time.0).unwrap_or_default();
        format!("{}{}{}", self.start, time.strftime(TIME), self.end)
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.time_of(name).is_some()
    }

    /// When the backup of this name was made. `None` if it does not belong to the plan.
    pub(crate) fn time_of(&self, name: &str) -> Option<Timestamp> {
        let time = name.strip_prefix(&self.start)?.strip_suffix(&self.end)?;
        let parsed = jiff::civil::DateTime::strptime(TIME, time).ok()?;
        let made = Timestamp(jiff::tz::TimeZone::UTC.to_timestamp(parsed).ok()?.as_millisecond());
        (self.at(made) == name).then_some(made)
    }

    /// Returns the names in `all` that belong to the plan, oldest first.
    pub(crate) fn among(&self, mut all: Vec<String>) -> Vec<String> {
        all.retain(|name| self.has(name));
        all.sort();
        all
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_the_backups_of_the_same_plan_and_control_plane_are_its_own() {
        let names = |plan, id| Names::new(&Name::new(plan).unwrap(), id);
        let own = names("daily", "0a1b2c3d4e");
        let time = Timestamp(1_769_828_400_000);
        assert_eq!(own.at(time), "daily-20260131T030000Z-0a1b2c3d.backup");
        assert!(own.has(&own.at(time)));
        for other in [
            names("daily-2", "0a1b2c3d4e").at(time),
            names("daily", "ffffffff4e").at(time),
            own.at(time) + ".saved",
            "daily-before-upgrade-0a1b2c3d.backup".to_string(),
        ] {
            assert!(!own.has(&other), "{other}");
        }
    }
}
