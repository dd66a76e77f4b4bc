//! Limits the disk space of samples, and records what was deleted early for lack of space.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::versioned;
use crate::State;
use crate::history::NewFact;
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{Actor, DAY, FactDetail, FactType, Settings, Timestamp, stored};
use rscaler_series::{Retention, Rules, SERIES_MAX, SERIES_PER_NODE};

/// The limit never deletes samples that are younger than this.
const ALWAYS_KEPT: Duration = Duration::from_secs(3600);

/// The limit on the disk space of samples, and what was deleted for lack of space. This is the only row of its table. It is not stored
/// until it differs from its default, so that older peers can read the state.
#[stored(fields = 6)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SampleRoom {
    /// A copy of the setting: how many bytes the samples may take on each peer. `None` is no limit.
    pub keep_bytes: Option<u64>,
    /// The limit has deleted the samples before this time. Forgotten when the limit is raised.
    pub(crate) cut_before: Option<Timestamp>,
    /// How many ended series, such as those of former nodes, were evicted to make room for other series.
    pub given_way: u64,
    /// When the last such series was evicted.
    pub given_way_at: Option<Timestamp>,
    /// When an event last reported a cut, and when one last reported evicted series. Both happen continuously, so each is reported once a
    /// day.
    pub(crate) recorded_at: [Option<Timestamp>; 2],
    /// The number of the last former node.
    pub(crate) departures: u64,
}

/// Positions in [`SampleRoom::recorded_at`].
const CUT: usize = 0;
const GIVEN_WAY: usize = 1;

impl SampleRoom {
    /// The lowest limit. A lower number is a mistake, such as `10` for `10GB`.
    pub const KEEP_BYTES_MIN: u64 = 64 << 10;

    fn is_raised_by(&self, keep_bytes: Option<u64>) -> bool {
        keep_bytes.unwrap_or(u64::MAX) > self.keep_bytes.unwrap_or(u64::MAX)
    }
}

impl State {
    /// The limit on the disk space of samples, and what was deleted for lack of room.
    pub fn sample_room(&self) -> SampleRoom {
        SampleRoom { keep_bytes: self.keep_bytes(), ..self.room_row() }
    }

    pub(crate) fn room_row(&self) -> SampleRoom {
        self.samples.room.get(&()).map(|room| **room).unwrap_or_default()
    }

    /// The time before which the limit has deleted samples that their retention would still keep.
    pub fn samples_cut_before(&self) -> Option<Timestamp> {
        let settings = self.settings();
        let longest = settings.keep_hours.max(settings.keep_five_minutes).max(settings.keep_raw);
        self.room_row().cut_before.filter(|before| *before > self.globals.clock.expiry - longest)
    }

    /// If no sample has expired yet, extends the time range of the series store to the current retention, so that a new control plane
    /// can import older samples from another system.
    pub(crate) fn retention_changed(&mut self) {
        versioned::track_oldest_sample(self);
        let retention = self.keep_limits().retention();
        rscaler_series::extend_retention(&mut self.series, &retention, self.globals.clock.expiry.0);
    }

    pub(crate) fn follow_series_rules(&mut self) {
        self.series.follow(versioned::series_rules(self, self.wanted_retention(), self.keep_bytes()));
        versioned::pass_on_settings(self);
    }

    /// Returns the time before which [`rscaler_command::Command::CutSamples`] would really delete samples if it were given `before`.
    /// Returns `None` if it would delete nothing more.
    pub fn effective_cut(&self, before: Timestamp) -> Option<Timestamp> {
        // Use the retention clock, which does not follow a clock jump at once. Round down to whole minutes, so that the result seldom
        // changes.
        let latest = (self.globals.clock.expiry - ALWAYS_KEPT).0;
        let before = before.0.min(latest - latest.rem_euclid(60_000));
        (before > self.series.kept_since()).then_some(Timestamp(before))
    }

    pub(crate) fn limit_will_change(&mut self, keep_bytes: Option<u64>) {
        let mut room = self.room_row();
        if self.sample_room().is_raised_by(keep_bytes) {
            room.cut_before = None;
        }
        room.recorded_at[CUT] = None;
        self.samples.put_room(room);
    }

    pub(crate) fn cut_samples(&mut self, before: Timestamp, keep_bytes: u64) -> Outcome {
        let mut room = self.room_row();
        if self.keep_limits().bytes != Some(keep_bytes) {
            return Err(Rejection::stale("`keep_bytes` was changed since the samples were measured"));
        }
        let Some(before) = self.effective_cut(before) else { return Ok(Reply::Done) };
        self.series.cut(before.0);
        room.cut_before = Some(before);
        let age = FactDetail::Duration(self.globals.clock.wall.since(before));
        self.record_daily(&mut room.recorded_at[CUT], NewFact::new(FactType::SamplesTrimmed).with(age));
        self.samples.put_room(room);
        Ok(Reply::Done)
    }

    pub(crate) fn note_given_way(&mut self, count: u64) {
        if count == 0 {
            return;
        }
        let mut room = self.room_row();
        room.given_way += count;
        room.given_way_at = Some(self.globals.clock.wall);
        self.record_daily(&mut room.recorded_at[GIVEN_WAY], NewFact::new(FactType::SeriesEvicted));
        self.samples.put_room(room);
    }

    fn record_daily(&mut self, recorded_at: &mut Option<Timestamp>, fact: NewFact) {
        let now = self.globals.clock.wall;
        if recorded_at.is_none_or(|recorded_at| recorded_at > now || now.since(recorded_at) >= DAY) {
            *recorded_at = Some(now);
            self.record(Actor::System, fact);
        }
    }

    pub(crate) fn next_departure(&mut self) -> u64 {
        let mut room = self.room_row();
        room.departures += 1;
        self.samples.put_room(room);
        room.departures
    }
}

/// Gives the series store the settings for rollups and for live series.
pub(super) fn pass_on_settings(state: &mut State) {
    state.series.roll_up_all(state.globals.settings.raw_only.iter().map(|counter| counter.as_str()));
    let Settings { series_max, series_per_node, .. } = state.globals.settings;
    let total = series_max.map_or(SERIES_MAX, |count| count as usize);
    let per_node = series_per_node.map_or(SERIES_PER_NODE, |count| count as usize);
    state.series.limit_live_series(total, per_node);
}

/// Returns the rules of the series store that follow from these settings.
pub(super) fn series_rules(
    state: &State,
    Retention { raw, five_minutes, hour }: Retention,
    keep_bytes: Option<u64>,
) -> Rules {
    // Blocks that the limit deletes need no index.
    let longest = match state.samples_cut_before() {
        Some(cut) if !state.sample_room().is_raised_by(keep_bytes) => state.globals.clock.expiry.since(cut),
        _ => Duration::MAX,
    };
    Rules::Large(Retention {
        raw: raw.min(longest),
        five_minutes: five_minutes.min(longest),
        hour: hour.min(longest),
    })
}
