//! Settings of the whole control plane.

use std::time::Duration;

use super::validate::receivers;
use super::versioned;
use crate::history::NewFact;
use crate::{KeepLimits, STALL_GRACE, SampleRoom, State, samples};
use rscaler_command::{FieldError, Outcome, Rejection, RejectionKind, Reply};
use rscaler_model::{DAY, FactDetail, FactType, Kind, Origin, Settings, ValidationErrors};
use rscaler_series::{Retention, SERIES_MAX};
use rscaler_util::encodings::Missing;

const KEEP_LEAST: Duration = Duration::from_secs(3600);
const KEEP_MOST: Duration = Duration::from_secs(3660 * 24 * 3600);
/// The lowest allowed `stall_grace`. A peer first spends five seconds asking for its session, and stops its work five seconds before the
/// grace period ends.
const STALL_GRACE_MIN: Duration = Duration::from_secs(10);
const STALL_GRACE_MAX: Duration = Duration::from_secs(600);

impl State {
    pub(crate) fn change_settings(
        &mut self,
        origin: &Origin,
        wanted: &Settings,
        version: Option<u64>,
    ) -> Outcome {
        let now = self.globals.settings_version;
        if let Some(version) = version.filter(|version| *version != now) {
            let message = format!(
                "the settings are at version {now} by now, not {version}: read them again, then change them"
            );
            return Err(Rejection::new(RejectionKind::VersionMoved, message));
        }
        let keep_bytes = wanted.keep_bytes;
        let kept = [
            ("/keep_raw", wanted.keep_raw),
            ("/keep_five_minutes", wanted.keep_five_minutes),
            ("/keep_hours", wanted.keep_hours),
        ];
        let mut errors = ValidationErrors::default();
        for (pointer, kept) in kept {
            errors.require(
                (KEEP_LEAST..=KEEP_MOST).contains(&kept),
                pointer,
                "samples are kept for an hour to ten years",
            );
        }
        let rules = samples::versioned::series_rules(self, KeepLimits::of(wanted).retention(), keep_bytes);
        let index = self.series.index_bytes_under(&rules);
        if index > self.series.index_max().max(self.series.index_reserved_bytes()) {
            let Retention { raw, five_minutes, hour } = self.wanted_retention();
            let longer = kept.iter().zip([raw, five_minutes, hour]).find(|((_, new), old)| new > old);
            let needed = index >> 20;
            let max = self.series.index_max() >> 20;
            errors.fail(longer.map_or("/keep_raw", |((pointer, _), _)| pointer), format!("the index of the present series would take {needed} MiB of memory, and may take {max}: keep samples for a shorter time"));
        }
        errors.duration("/keep_audit", wanted.keep_audit, DAY, KEEP_MOST);
        errors.require(wanted.raw_only.len() <= 100, "/raw_only", "at most 100 counters");
        let added = wanted.raw_only.iter().filter(|name| !self.globals.settings.raw_only.contains(name));
        for name in added.take(100).filter(|name| self.counter(name).is_none()) {
            errors.fail("/raw_only", Missing { kind: "counter", name }.to_string());
        }
        self.check_series_limits(wanted, &mut errors);
        let stall_grace = wanted.stall_grace.unwrap_or(STALL_GRACE);
        errors.duration("/stall_grace", stall_grace, STALL_GRACE_MIN, STALL_GRACE_MAX);
        errors.require(
            keep_bytes.is_none_or(|bytes| bytes >= SampleRoom::KEEP_BYTES_MIN),
            "/keep_bytes",
            "at least 64KiB; write it with a unit, such as 10GB, or leave it empty for no limit",
        );
        receivers::check(|action| self.spec(Kind::Action, action), &wanted.notify, "/notify", &mut errors);
        if let Some(unknown) = wanted.notify.iter().find(|action| self.object(Kind::Action, action).is_none())
        {
            errors.fail("/notify", Missing { kind: "action", name: unknown }.to_string());
        }
        wanted.check_reminders(&mut errors);
        receivers::check_routes(|action| self.spec(Kind::Action, action), wanted, &mut errors);
        errors.require(
            wanted.external_labels.len() <= 16
                && wanted.external_labels.iter().all(|(name, value)| is_valid_label(name, value)),
            "/external_labels",
            "at most 16; a name takes 1 to 63 bytes, a value up to 255",
        );
        errors.require(
            wanted.public_url.as_deref().is_none_or(is_valid_url),
            "/public_url",
            "an address such as https://rscaler.example.com",
        );
        let fields: Vec<FieldError> = errors
            .found
            .into_iter()
            .map(|(pointer, detail)| FieldError { document: 0, pointer, detail })
            .collect();
        if !fields.is_empty() {
            let message = format!("{}: {}", fields[0].pointer, fields[0].detail);
            return Err(Rejection { kind: RejectionKind::Invalid, message, fields });
        }
        self.check_stall_grace(stall_grace)?;
        let before = self.settings().clone();
        if before != *wanted {
            let mut fact = NewFact::new(FactType::SettingsChanged);
            if before.keep_bytes != keep_bytes {
                self.limit_will_change(keep_bytes);
                fact =
                    fact.with(before.keep_bytes.map(FactDetail::From)).with(keep_bytes.map(FactDetail::To));
            }
            versioned::delay_deletions(self, origin, wanted);
            self.store_settings(wanted.clone());
            if KeepLimits::of(&before).retention() != KeepLimits::of(wanted).retention() {
                self.retention_changed();
            }
            if before.notify.is_empty() && !wanted.notify.is_empty() {
                let triggers: Vec<_> = self.triggers.watched().iter().map(|(name, _)| name.clone()).collect();
                triggers.iter().for_each(|trigger| self.receivers_changed(trigger));
            }
            self.globals.settings_version += 1;
            let revision = self.settings_revision(before, wanted.clone());
            self.record_revision(origin, fact, || Some(revision));
        }
        Ok(Reply::Settings { version: self.globals.settings_version })
    }

    fn check_series_limits(&self, wanted: &Settings, errors: &mut ValidationErrors) {
        errors.require(is_within(wanted.series_max, 1000, 16_000_000), "/series_max", "1000 to 16000000");
        errors.require(is_within(wanted.series_per_node, 10, 1_000_000), "/series_per_node", "10 to 1000000");
        // Refuse a limit that is close to the current number of series. Near the limit, series that have ended are deleted, and a typing
        // error must not cause that.
        let max = wanted.series_max.map_or(SERIES_MAX, |max| max as usize);
        let needed = self.series.count() * 4 / 3;
        if max < needed.min(self.series.quotas().all) {
            let count = self.series.count();
            errors.fail(
                "/series_max",
                format!("at least {needed}, because there are {count} series: delete samples first"),
            );
        }
    }

    /// The retention that the settings ask for. Deletion uses [`State::keep_limits`] instead.
    pub(crate) fn wanted_retention(&self) -> Retention {
        KeepLimits::of(&self.globals.settings).retention()
    }
}

fn is_valid_label(name: &str, value: &str) -> bool {
    (1..=63).contains(&name.len()) && value.len() <= 255
}

fn is_valid_url(url: &str) -> bool {
    url.len() <= 255 && (url.starts_with("https://") || url.starts_with("http://"))
}

fn is_within(count: Option<u32>, min: u32, max: u32) -> bool {
    count.is_none_or(|count| (min..=max).contains(&count))
}
