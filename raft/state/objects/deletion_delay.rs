//! Delays what a change of the settings deletes, so that a typing error can be corrected.
//!
//! The settings show the new values at once. Code that deletes asks [`State::keep_limits`], which has the old
//! ones until the delay is over.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::State;
use crate::history::NewFact;
use rscaler_command::{Outcome, Reply};
use rscaler_model::{FactType, Origin, Settings, stored};
use rscaler_series::Retention;

const DELAY: Duration = Duration::from_secs(3600);

/// The settings that decide what is deleted.
#[stored(fields = 5)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct KeepLimits {
    /// The setting `keep_raw`.
    pub raw: Duration,
    /// The setting `keep_five_minutes`.
    pub five_minutes: Duration,
    /// The setting `keep_hours`.
    pub hours: Duration,
    /// The setting `keep_audit`.
    pub audit: Duration,
    /// The setting `keep_bytes`.
    pub bytes: Option<u64>,
}

impl KeepLimits {
    /// The limits that these settings ask for.
    pub fn of(settings: &Settings) -> KeepLimits {
        KeepLimits {
            raw: settings.keep_raw,
            five_minutes: settings.keep_five_minutes,
            hours: settings.keep_hours,
            audit: settings.keep_audit,
            bytes: settings.keep_bytes,
        }
    }

    /// Returns limits that keep all data that `self` or `other` would keep.
    fn union(self, other: KeepLimits) -> KeepLimits {
        KeepLimits {
            raw: self.raw.max(other.raw),
            five_minutes: self.five_minutes.max(other.five_minutes),
            hours: self.hours.max(other.hours),
            audit: self.audit.max(other.audit),
            bytes: self.bytes.zip(other.bytes).map(|(own, other)| own.max(other)),
        }
    }

    fn keeps_less_than(self, other: KeepLimits) -> bool {
        self.union(other) != self
    }

    pub(crate) fn retention(self) -> Retention {
        Retention { raw: self.raw, five_minutes: self.five_minutes, hour: self.hours }
    }
}

/// The old limits, which stay in effect for a while after the settings have lowered them.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct DeletionDelay {
    pub(crate) limits: KeepLimits,
    /// The remaining delay. It is not stored as a deadline, because the clock stands still while the disks are full.
    pub(crate) left: Duration,
}

impl State {
    /// The limits by which data is deleted now.
    pub fn keep_limits(&self) -> KeepLimits {
        self.globals.deletion_delay.map_or_else(|| KeepLimits::of(self.settings()), |delay| delay.limits)
    }

    /// Returns the time until the limits in the settings take effect. `None` if they already have.
    pub fn deletion_delay(&self) -> Option<Duration> {
        self.globals.deletion_delay.map(|delay| delay.left)
    }

    pub(crate) fn count_down_deletion_delay(&mut self, step: Duration) {
        let Some(delay) = self.globals.deletion_delay else { return };
        let left = delay.left.saturating_sub(step);
        self.globals.deletion_delay = (!left.is_zero()).then_some(DeletionDelay { left, ..delay });
        self.globals_changed.set();
    }

    pub(crate) fn end_deletion_delay(&mut self, origin: &Origin) -> Outcome {
        if self.globals.deletion_delay.take().is_some() {
            self.globals_changed.set();
            self.record(origin.clone(), NewFact::new(FactType::DeletionDelayEnded));
        }
        Ok(Reply::Done)
    }
}

/// Starts the delay if a client lowers a retention limit. Must be called before the settings become `wanted`.
pub(super) fn delay_deletions(state: &mut State, origin: &Origin, wanted: &Settings) {
    let wanted = KeepLimits::of(wanted);
    let is_lowered = origin.actor.is_client() && wanted.keeps_less_than(KeepLimits::of(state.settings()));
    let left = if is_lowered { Some(DELAY) } else { state.deletion_delay() };
    let limits = state.keep_limits().union(wanted);
    state.globals.deletion_delay =
        if limits == wanted { None } else { left.map(|left| DeletionDelay { limits, left }) };
    state.globals_changed.set();
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testing::*;
    use rscaler_command::{Command, Proposal};
    use rscaler_model::{Actor, DAY, Timestamp};

    /// A state with one series, whose only sample is five hours old.
    fn begin() -> Driver {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        assert_eq!(driver.push(&[("web01", -5 * 3600, 1.0)]), 1);
        driver
    }

    fn set(driver: &mut Driver, change: impl FnOnce(&mut Settings)) {
        let mut settings = Box::new(driver.state.settings().clone());
        change(&mut settings);
        let command = Command::PutSettings { settings, version: None };
        driver.propose(Proposal { request: None, origin: Actor::User(name("ada")).into(), command }).unwrap();
    }

    fn keep_for(driver: &mut Driver, time: Duration) {
        set(driver, |settings| {
            (settings.keep_raw, settings.keep_five_minutes, settings.keep_hours) = (time, time, time)
        });
    }

    fn has_lost_samples(driver: &Driver) -> bool {
        driver.state.series().kept_since() > (BEGIN - 5 * 3600) * 1000
    }

    #[test]
    fn a_longer_retention_reaches_into_the_past_until_a_sample_has_expired() {
        use rscaler_model::level::{FEATURE_LEVEL, INCIDENTS};

        const KEPT_SECS: i64 = 15 * 86_400;
        for (case, level, oldest_secs, accepted) in [
            ("no samples", FEATURE_LEVEL, None, 1),
            ("all are kept", FEATURE_LEVEL, Some(100 - KEPT_SECS), 1),
            ("one has expired", FEATURE_LEVEL, Some(5 - KEPT_SECS), 0),
            ("an old log", INCIDENTS, None, 0),
        ] {
            let mut driver = Driver::at_level(level, 1);
            driver.fleet(&["web01", "web02"]);
            if let Some(secs) = oldest_secs {
                assert_eq!(driver.push(&[("web01", secs, 1.0)]), 1, "{case}");
            }
            driver.until(25);
            driver.restart();
            set(&mut driver, |settings| settings.keep_raw = DAY * 45);
            assert_eq!(driver.push(&[("web02", -2 * KEPT_SECS, 1.0)]), accepted, "{case}");
        }
    }

    #[test]
    fn a_shorter_retention_begins_after_an_hour() {
        let mut driver = begin();
        keep_for(&mut driver, secs(3 * 3600));
        driver.until(3590);
        driver.restart();
        assert!(!has_lost_samples(&driver));
        driver.until(3620);
        assert!(has_lost_samples(&driver));
    }

    #[test]
    fn a_corrected_mistake_deletes_nothing() {
        let mut driver = begin();
        keep_for(&mut driver, secs(3 * 3600));
        driver.until(30);
        keep_for(&mut driver, DAY * 730);
        assert_eq!(driver.state.deletion_delay(), None);
        driver.until(3700);
        assert!(!has_lost_samples(&driver));
    }

    #[test]
    fn only_a_further_cut_begins_the_hour_again() {
        let mut driver = begin();
        keep_for(&mut driver, DAY);
        driver.until(600);
        set(&mut driver, |settings| settings.public_url = Some("https://example.com".to_string()));
        assert_eq!(driver.state.deletion_delay(), Some(secs(3000)));
        set(&mut driver, |settings| settings.keep_audit = DAY);
        assert_eq!(driver.state.deletion_delay(), Some(DELAY));
        assert_eq!(driver.state.keep_limits(), KeepLimits::of(&Settings::default()));
    }

    #[test]
    fn a_lower_limit_in_bytes_cuts_nothing_until_it_is_wanted_now() {
        let mut driver = begin();
        set(&mut driver, |settings| settings.keep_bytes = Some(1 << 20));
        let cut = Command::CutSamples { before: Timestamp(BEGIN * 1000), keep_bytes: 1 << 20 };
        assert!(driver.apply(cut.clone()).is_err() && !has_lost_samples(&driver));
        driver.apply(Command::EndDeletionDelay).unwrap();
        assert!(driver.apply(cut).is_ok() && has_lost_samples(&driver));
    }

    #[test]
    fn the_hour_passes_and_samples_go_while_the_clock_stands_still() {
        let mut driver = begin();
        keep_for(&mut driver, secs(3 * 3600));
        let clock = driver.state.clock();
        for _ in 0..3599 {
            driver.apply(Command::FreeSpace { delta_ms: 1000 }).unwrap();
        }
        assert!(!has_lost_samples(&driver));
        driver.apply(Command::FreeSpace { delta_ms: 1000 }).unwrap();
        driver.restart();
        assert!(has_lost_samples(&driver));
        assert_eq!(driver.state.clock(), clock);
    }
}
