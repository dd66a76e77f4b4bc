//! Finds a host's reboots and changes of kernel in its stored samples.

use std::ops::Range;
use std::time::{Duration, Instant};

use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_model::{DAY, Kind, Name, Timestamp, short_line};
use rscaler_promql::{Samples, Storage, StorageError};
use rscaler_types::Problem;

use crate::blocking;
use crate::request::Request;
use crate::routes::prometheus::querier_for;

const TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of series that are read for one metric. Each kernel that the host has had is a separate series.
const SERIES_MAX: usize = 1000;
/// The search finds at most this many of the newest reboots, and as many kernel changes.
const CHANGES_MAX: usize = 500;
const RELEASE_CHARS_MAX: usize = 64;
/// The tolerance for changes of the boot time, which drifts while the host's clock is adjusted.
const DRIFT_SECONDS_MAX: f64 = 5.0;
/// A sample's timestamp may be this much earlier than its measurement, because it is the time at which the reading was due.
const READING_MS: i64 = 30_000;

#[derive(PartialEq, Debug)]
pub(crate) enum Boot {
    Reboot(Timestamp),
    Kernel { at: Timestamp, from: String, to: String },
}

#[derive(Clone, Copy)]
struct Point {
    at_ms: i64,
    value: f64,
}

/// Returns the host's reboots and kernel changes within `times`, and perhaps some outside it. Only samples that the caller may see are
/// read.
pub(crate) async fn read(
    request: &Request,
    host: &Name,
    times: Range<Timestamp>,
) -> Result<Vec<Boot>, Problem> {
    let deadline = Instant::now() + TIMEOUT;
    let permit = request.ctx.queries().acquire(&request.caller()?.actor);
    let permit = tokio::time::timeout_at(deadline.into(), permit).await;
    let permit = permit.map_err(|_| Problem::unavailable("too many queries are waiting: try again"))??;
    let (querier, _cancel) = querier_for(request, deadline)?;
    let created =
        request.ctx.handle().read(|state| state.object(Kind::Node, host).map(|object| object.meta.created));
    // Read a margin on both sides, because a change is found by comparing with the sample before it, and a reboot shows only in a later
    // sample.
    let margin = DAY.as_millis() as i64;
    let times_ms =
        times.start.0.saturating_sub(margin).max(0)..times.end.0.min(request.ctx.now().0).max(0) + margin;
    let host = host.clone();
    let done = blocking::spawn(move || {
        let _permit = permit;
        let series = HostSeries { storage: &querier, host: &host, created };
        let mut boots = series.reboots(&times_ms)?;
        boots.extend(series.kernels(&times_ms)?);
        Ok(boots)
    });
    done.await.map_err(|error| Problem::internal(&error))?.map_err(|error: StorageError| match error {
        StorageError::TooManySeries => {
            Problem::unavailable("the host has too many series of its kernel or boot time")
        }
        StorageError::Failed(why) => Problem::unavailable(why),
    })
}

struct HostSeries<'a> {
    storage: &'a dyn Storage,
    host: &'a Name,
    /// When the present host got its name. Earlier samples are those of another machine.
    created: Option<Timestamp>,
}

impl HostSeries<'_> {
    fn reboots(&self, times_ms: &Range<i64>) -> Result<Vec<Boot>, StorageError> {
        let series = self.read("node_boot_time_seconds", times_ms)?;
        let mut points: Vec<Point> = series.into_iter().flat_map(|(_, points)| points).collect();
        points.sort_by_key(|point| point.at_ms);
        let mut boots = Vec::new();
        let jumps = points.windows(2).rev().filter(|pair| pair[1].value - pair[0].value > DRIFT_SECONDS_MAX);
        for pair in jumps.take(CHANGES_MAX) {
            if self.is_same_machine(pair[0].at_ms, pair[1].at_ms) {
                let clock_lead_ms = self.clock_lead_ms(pair[1].at_ms)?;
                boots.extend(reboot_between(pair[0], pair[1], clock_lead_ms).map(Boot::Reboot));
            }
        }
        // The host may have been off for longer than is read.
        if let (Some(first), Some(created)) = (points.first(), self.created)
            && let Some(lead_ms) = self.clock_lead_ms(first.at_ms)?
        {
            let booted_ms = ((first.value * 1000.0) as i64).saturating_sub(lead_ms);
            if (created.0.max(times_ms.start) + READING_MS..=first.at_ms).contains(&booted_ms) {
                boots.push(Boot::Reboot(Timestamp(booted_ms)));
            }
        }
        Ok(boots)
    }

    fn kernels(&self, times_ms: &Range<i64>) -> Result<Vec<Boot>, StorageError> {
        let series = self.read("node_uname_info", times_ms)?;
        let mut seen: Vec<(i64, &str)> = Vec::new();
        for (labels, points) in &series {
            let Some(release) = label(labels, "release") else { continue };
            seen.extend(points.iter().map(|point| (point.at_ms, release)));
        }
        seen.sort_by_key(|(at_ms, _)| *at_ms);
        let is_change =
            |pair: &&[(i64, &str)]| pair[0].1 != pair[1].1 && self.is_same_machine(pair[0].0, pair[1].0);
        let changes = seen.windows(2).rev().filter(is_change).take(CHANGES_MAX);
        let boots = changes.map(|pair| Boot::Kernel {
            at: Timestamp(pair[1].0),
            from: short_line(pair[0].1, RELEASE_CHARS_MAX),
            to: short_line(pair[1].1, RELEASE_CHARS_MAX),
        });
        Ok(boots.collect())
    }

    fn is_same_machine(&self, earlier_ms: i64, later_ms: i64) -> bool {
        self.created.is_none_or(|created| !(earlier_ms + 1..=later_ms).contains(&created.0))
    }

    /// How far the host's clock was ahead of the control plane's.
    fn clock_lead_ms(&self, at_ms: i64) -> Result<Option<i64>, StorageError> {
        let series = self.read("node_time_seconds", &(at_ms..at_ms + 1))?;
        let points = series.iter().flat_map(|(_, points)| points);
        let nearest = points.min_by_key(|point| point.at_ms.abs_diff(at_ms));
        Ok(nearest.map(|point| ((point.value * 1000.0) as i64).saturating_sub(point.at_ms)))
    }

    /// Reads the series of a metric. The host's own series come first, because exporters of other machines may also be read through this
    /// host.
    fn read(&self, metric: &str, times_ms: &Range<i64>) -> Result<Vec<(Labels, Vec<Point>)>, StorageError> {
        let matchers = [Matcher::equal(NAME, metric), Matcher::equal("node", self.host.as_str())];
        let mut selected = self.storage.select(&matchers, times_ms.start, times_ms.end, SERIES_MAX)?;
        let all = selected.labels().to_vec();
        let is_own = |labels: &Labels| label(labels, "instance") == Some(self.host.as_str());
        let has_own = all.iter().any(is_own);
        let mut samples = Samples::default();
        let mut series = Vec::new();
        for (index, labels) in all.into_iter().enumerate() {
            if is_own(&labels) || !has_own {
                selected.read(index, &mut samples)?;
                series.push((labels, points_of(&samples)));
            }
        }
        Ok(series)
    }
}

fn label<'a>(labels: &'a Labels, name: &str) -> Option<&'a str> {
    labels.iter().find(|(own, _)| *own == name).map(|(_, value)| value)
}

/// Returns the raw samples, and the first and last value of each rollup. Rollups of earlier releases do not store these two values.
fn points_of(samples: &Samples) -> Vec<Point> {
    let rollups = samples.rollups.iter().filter(|rollup| !rollup.is_estimated);
    let ends = rollups.flat_map(|rollup| [(rollup.first_ms, rollup.first), (rollup.last_ms, rollup.last)]);
    let raw = samples.times.iter().copied().zip(samples.values.iter().copied());
    ends.chain(raw)
        .filter(|(_, value)| value.is_finite())
        .map(|(at_ms, value)| Point { at_ms, value })
        .collect()
}

/// Returns when the host rebooted, given two samples between which its boot time has jumped. Returns `None` if only the host's clock was
/// set. That also moves the boot time, but not to a time between the two samples.
fn reboot_between(before: Point, after: Point, clock_lead_ms: Option<i64>) -> Option<Timestamp> {
    let booted_ms = ((after.value * 1000.0) as i64).saturating_sub(clock_lead_ms.unwrap_or(0));
    if clock_lead_ms.is_some() && booted_ms < before.at_ms - READING_MS {
        return None;
    }
    Some(Timestamp(booted_ms.clamp(before.at_ms, after.at_ms)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reboot_is_distinguished_from_a_step_of_the_clock() {
        let before = Point { at_ms: 9_000_000, value: 1000.0 };
        for (case, boot_seconds, clock_lead_ms, expected) in [
            ("a reboot", 9050.0, Some(0), Some(9_050_000)),
            ("a reboot with a wrong clock", 5450.0, Some(-3_600_000), Some(9_050_000)),
            ("a step of the clock", 4600.0, Some(3_600_000), None),
            ("an agent that does not send its clock", 9050.0, None, Some(9_050_000)),
        ] {
            let after = Point { at_ms: 9_100_000, value: boot_seconds };
            assert_eq!(reboot_between(before, after, clock_lead_ms), expected.map(Timestamp), "{case}");
        }
    }
}
