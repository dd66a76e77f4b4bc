//! Queries over rollups give what they gave over the samples.

#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_labels::{Labels, Matcher, NAME, STALE};
use rscaler_promql::{Answer, GraphQuery, Options, Query, SeriesSet, Storage, StorageError, Value};
use rscaler_series::labelled::{write_set, write_target};
use rscaler_series::{At, BlockId, KeyRef, Retention, Rules, SeriesId, SeriesStore};

use super::*;

const MINUTE: i64 = 60_000;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;
const INTERVAL: i64 = 15_000;
const START: i64 = 20_000 * DAY;
const END: i64 = START + 2 * DAY;

#[derive(Default)]
struct Blocks(BTreeMap<BlockId, Arc<[u8]>>);

impl BlockSource for Blocks {
    fn get(&self, id: &BlockId) -> Result<Option<Arc<[u8]>>, Error> {
        Ok(self.0.get(id).cloned())
    }
}

#[derive(Default)]
struct Store {
    store: SeriesStore,
    blocks: Blocks,
    series: Vec<(Labels, SeriesId)>,
}

impl Store {
    /// Adds two days of a series. Its samples come a little late, each by another time.
    fn add(&mut self, metric: &str, le: &str, mut value: impl FnMut(i64) -> Option<f64>) {
        let mut target = String::new();
        let mut set = String::new();
        write_target(&mut [("job", "app")], &mut target);
        write_set(metric, &mut [("le", le)], &mut set);
        // A name without a label stands for a counter of an earlier release.
        let (jvm, instance) =
            if metric.starts_with("old") { (None, None) } else { (Some(&*target), Some(&*set)) };
        let at = At { index: 1, now_ms: END };
        let id = self
            .store
            .intern(at, KeyRef { counter: metric, node: "web01", target_labels: jvm, own_labels: instance })
            .unwrap();
        for number in 0..(END - START) / INTERVAL {
            let time = START + 7_000 + number * INTERVAL + number * 7_919 % 40;
            value(number).into_iter().for_each(|value| self.store.push(at, id, time, value).unwrap());
        }
        self.series.push((Labels::new([(NAME, metric), ("le", le)]), id));
    }

    /// Lets time pass, and keeps the raw samples and the finer rollups for so many ms before the end of the samples.
    fn keep(&mut self, raw_ms: i64, five_minutes_ms: i64) {
        let kept = |ms: i64| Duration::from_millis((DAY + ms) as u64);
        let retention =
            Retention { raw: kept(raw_ms), five_minutes: kept(five_minutes_ms), ..Retention::default() };
        for _ in 0..4 {
            self.store.expire(At { index: 1, now_ms: END + DAY }, &retention, SeriesId(0));
            self.store.checkpointed(1);
            while let Some(job) = self.store.take_jobs(1).pop() {
                let made = job.run(&self.blocks).unwrap();
                self.store.confirm(&job, &made.iter().map(|block| block.meta).collect::<Vec<_>>());
                self.blocks.0.extend(made.into_iter().map(|block| (block.meta.id, block.bytes)));
            }
        }
    }

    /// The steps meet neither the samples nor the rollups.
    fn answer(&self, query: &str) -> Answer {
        let query = Query::parse(query).unwrap();
        let step = 17 * MINUTE + 1_234;
        query.range(self, START + 6 * HOUR, END - MINUTE, step, &Options::default()).unwrap()
    }

    fn points(&self, query: &str) -> BTreeMap<i64, f64> {
        let Value::Matrix(mut series) = self.answer(query).value else { panic!("{query}") };
        let samples = series.pop().map(|(_, samples)| samples).unwrap_or_default();
        samples.times.into_iter().zip(samples.values).collect()
    }
}

struct Selected<'a> {
    store: &'a Store,
    labels: Vec<Labels>,
    ids: Vec<SeriesId>,
    range: (i64, i64),
    rollup_ms: i64,
}

impl Storage for Store {
    fn select(
        &self,
        matchers: &[Matcher],
        from: i64,
        to: i64,
        _: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        let matching = self
            .series
            .iter()
            .filter(|(labels, _)| matchers.iter().all(|one| one.matches(labels.get(one.name()))));
        let (labels, ids) = matching.cloned().unzip();
        Ok(Box::new(Selected { store: self, labels, ids, range: (from, to), rollup_ms: 0 }))
    }

    fn raw_since_ms(&self) -> i64 {
        self.store.raw_since()
    }
}

impl SeriesSet for Selected<'_> {
    fn labels(&self) -> &[Labels] {
        &self.labels
    }

    fn read(&mut self, index: usize, out: &mut Samples) -> Result<(), StorageError> {
        let plan =
            self.store.store.plan_with_rollups(self.ids[index], self.range.0, self.range.1, self.rollup_ms);
        read(&plan, &self.store.blocks, &mut Vec::new(), out).unwrap();
        assert!(out.rollups.is_sorted_by(|one, next| one.last_ms < next.first_ms));
        Ok(())
    }

    fn accept_rollups(&mut self, width_ms: i64) {
        self.rollup_ms = width_ms;
    }
}

/// From -1 to 1, without a pattern.
fn noise(number: i64) -> f64 {
    let mixed = (number as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    ((mixed ^ mixed >> 29).wrapping_mul(0xBF58_476D_1CE4_E5B9) >> 40) as f64 / f64::from(1 << 23) - 1.0
}

/// Rises and falls by half within a day.
fn daily(number: i64) -> f64 {
    1.0 + 0.5 * ((number * INTERVAL) as f64 / DAY as f64 * std::f64::consts::TAU).sin()
}

/// A counter that gains `share` of about 1,000 with each sample, give or take a tenth, and is reset about every five hours.
fn counter(share: f64) -> impl FnMut(i64) -> Option<f64> {
    let mut total = 0.0;
    move |number| {
        total = if number % 1_237 == 0 { 0.0 } else { total };
        total += (share * 1_000.0 * daily(number) * (1.0 + 0.1 * noise(number))).round();
        Some(total)
    }
}

fn gauge(number: i64) -> Option<f64> {
    Some((5_000.0 * daily(number) * (1.0 + 0.002 * noise(number))).round() / 100.0)
}

fn generated() -> Store {
    let mut store = Store::default();
    store.store.follow(Rules::Large(Retention::default()));
    store.store.roll_up_all(std::iter::empty());
    store.add("requests_total", "", counter(1.0));
    store.add("load", "", gauge);
    for (le, share) in [("0.1", 0.5), ("0.5", 0.8), ("1", 0.97), ("+Inf", 1.0)] {
        store.add("seconds_bucket", le, counter(share));
    }
    store
}

/// The largest difference, relative to the larger value. Both must have the same steps.
fn error(query: &str, found: &BTreeMap<i64, f64>, expected: &BTreeMap<i64, f64>) -> f64 {
    assert!(found.len() > 100 && found.keys().eq(expected.keys()), "{query}: {} steps", found.len());
    found
        .values()
        .zip(expected.values())
        .map(|(found, expected)| (found - expected).abs() / found.max(*expected))
        .fold(0.0, f64::max)
}

fn queries(window: &str) -> Vec<String> {
    let of_gauge =
        ["sum", "avg", "count", "min", "max"].map(|function| format!("{function}_over_time(load[{window}])"));
    let of_counter = ["rate", "increase"].map(|function| format!("{function}(requests_total[{window}])"));
    let quantile = format!("histogram_quantile(0.9, rate(seconds_bucket[{window}]))");
    of_gauge.into_iter().chain(of_counter).chain([quantile]).collect()
}

/// Asserts that the queries over this window give nearly the same after samples are gone.
fn assert_kept(window: &str, (raw_ms, five_minutes_ms): (i64, i64)) {
    let mut store = generated();
    let queries = queries(window);
    let expected: Vec<_> = queries.iter().map(|query| store.points(query)).collect();
    store.keep(raw_ms, five_minutes_ms);
    let errors = queries
        .iter()
        .zip(&expected)
        .map(|(query, points)| (query, error(query, &store.points(query), points)));
    let errors: Vec<_> = errors.collect();
    assert!(errors.iter().all(|(_, error)| *error <= 0.01), "{errors:#?}");
    assert_eq!(store.answer(&queries[0]).warnings, [""; 0]);
}

#[test]
fn five_rollups_of_five_minutes_are_within_one_percent() {
    assert_kept("25m", (0, 30 * DAY));
}

#[test]
fn five_rollups_of_an_hour_are_within_one_percent() {
    assert_kept("5h", (0, 0));
}

#[test]
fn windows_go_on_from_one_resolution_to_the_next() {
    assert_kept("5h", (11 * HOUR + 1_000, 27 * HOUR + 7 * MINUTE));
}

#[test]
fn nothing_is_counted_twice_where_hours_meet_raw_samples() {
    for kept_ms in (0..48).map(|half_hours| 5 * HOUR + half_hours * 31 * MINUTE) {
        let mut store = Store::default();
        store.store.roll_up_all(std::iter::empty());
        store.add("load", "", gauge);
        store.keep(kept_ms, kept_ms);
        let mut all = Samples::default();
        read(
            &store.store.plan_with_rollups(SeriesId(0), 0, END, 0),
            &store.blocks,
            &mut Vec::new(),
            &mut all,
        )
        .unwrap();
        let counted =
            all.rollups.iter().map(|rollup| i64::from(rollup.count)).sum::<i64>() + all.times.len() as i64;
        assert_eq!(counted, (END - START) / INTERVAL, "{kept_ms} ms are kept");
    }
}

#[test]
fn short_windows_and_single_values_leave_no_gaps() {
    let mut store = generated();
    let queries =
        ["rate(requests_total[1m])", "irate(requests_total[1m])", "load", "last_over_time(load[1m])"];
    let expected = queries.map(|query| store.points(query));
    store.keep(0, 0);
    for (query, expected) in queries.iter().zip(&expected) {
        assert!(error(query, &store.points(query), expected) < 0.25, "{query}");
    }
}

#[test]
fn a_function_that_needs_samples_says_so_once_and_invents_nothing() {
    let mut store = generated();
    store.keep(DAY, 30 * DAY);
    let query = "quantile_over_time(0.5, seconds_bucket[1h])";
    let [warning] = &store.answer(query).warnings[..] else { panic!() };
    assert!(warning.starts_with("`quantile_over_time` needs raw samples"), "{warning}");
    let first = *store.points(query).keys().next().unwrap();
    assert!(
        (END - DAY..END - DAY + 20 * MINUTE).contains(&first),
        "it has a value as soon as it has samples"
    );
}

#[test]
fn a_series_ends_where_it_ended_and_keeps_odd_values() {
    let mut store = generated();
    store.add("up", "", |number| match number {
        0..3_000 | 5_000.. => Some(1.0),
        3_000 => Some(STALE),
        _ => None,
    });
    store.add("ratio", "", |number| Some([f64::NAN, f64::INFINITY, 2.0][number as usize % 3]));
    let queries = ["up", "min_over_time(ratio[1h])", "max_over_time(ratio[1h])"];
    let expected = queries.map(|query| store.points(query));
    store.keep(0, 0);
    assert_eq!(queries.map(|query| store.points(query)), expected);
}

#[test]
fn rollups_of_earlier_releases_answer_too() {
    let mut store = Store::default();
    store.add("old_total", "", counter(1.0));
    store.add("old", "", gauge);
    let queries = ["rate(old_total[5h])", "avg_over_time(old[5h])", "old"];
    let expected = queries.map(|query| store.points(query));
    store.keep(DAY, 30 * DAY);
    for (query, expected) in queries.iter().zip(&expected) {
        assert!(error(query, &store.points(query), expected) < 0.03, "{query}");
    }
}

#[test]
fn a_graph_shows_the_peaks_that_rollups_hold_and_invents_none() {
    /// `high` for one minute in the middle of a rollup, from this many samples after the start of an hour.
    fn spike(usual: f64, high: f64, after: i64) -> impl FnMut(i64) -> Option<f64> {
        let from = 30 * HOUR / INTERVAL + after;
        move |number| Some(if (from..from + 4).contains(&number) { high } else { usual })
    }
    let mut store = generated();
    store.add("queue", "a", spike(1.0, 40.0, 24));
    store.add("queue", "b", spike(1.0, 30.0, 32));
    store.add("free", "a", spike(60.0, 2.0, 24));
    store.add("avail", "a", spike(60.0, 2.0, 24));
    store.add("size", "a", |_| Some(100.0));
    // A host that dies at its peak.
    for (name, usual, last) in [("used", 40.0, 98.0), ("total", 100.0, 100.0)] {
        let end = 30 * HOUR / INTERVAL + 28;
        store.add(name, "a", |number| match end - number {
            ..0 => None,
            0 => Some(STALE),
            1..4 => Some(last),
            _ => Some(usual),
        });
    }
    let disk = "100 / (1 + avail / (size - free) >= 0)";
    for (raw_ms, five_minutes_ms, width_ms) in
        [(DAY, 2 * DAY, None), (HOUR, 2 * DAY, Some(5 * MINUTE)), (HOUR, HOUR, Some(HOUR))]
    {
        store.keep(raw_ms, five_minutes_ms);
        for (text, min, max, is_exact) in [
            ("queue", 1.0, 40.0, true),
            ("free", 2.0, 60.0, true),
            ("max by (le) (100 * (1 - (free + clamp_min(cache, 0) or free) / size))", 40.0, 98.0, true),
            ("100 * used / total", 40.0, 98.0, true),
            ("sum(queue)", 2.0, 41.0, false),
            ("queue{le='a'} / queue{le='a'}", 1.0, 1.0, false),
            // Nothing tells that `avail` and `free` had their dips at the same time.
            (disk, 40.0, if width_ms.is_none() { 98.0 } else { 95.0 }, false),
        ] {
            let query = GraphQuery {
                text,
                start_ms: START + HOUR,
                end_ms: END,
                step_ms: 30 * MINUTE,
                series_max: 10,
                has_extremes: true,
            };
            let graph = query.evaluate(&store, &Options::default()).unwrap();
            let Value::Matrix(series) = &graph.answer.value else { panic!("{text}") };
            let extremes = graph.extremes[0].iter().flat_map(|extreme| [extreme.min, extreme.max]);
            let all: Vec<_> = series[0].1.values.iter().copied().chain(extremes).collect();
            let found = [f64::min, f64::max].map(|pick| all.iter().copied().reduce(pick).unwrap().round());
            assert_eq!(found, [min, max], "{text}, {width_ms:?}");
            if width_ms.is_some() {
                assert_eq!(graph.resolution_ms, if is_exact { None } else { width_ms }, "{text}");
            }
        }
    }
}

#[test]
fn the_minima_are_those_of_the_whole_rollups() {
    let mut store = generated();
    store.add("random", "", |number| Some(noise(number)));
    store.add("ending", "", |number| Some(if number % 1_000 < 600 { STALE } else { (number % 7) as f64 }));
    store.keep(6 * HOUR, DAY);
    for (labels, id) in &store.series {
        let plan = store.store.plan_with_rollups(*id, START + 3 * HOUR, END, 0);
        let mut whole = Samples::default();
        read(&plan, &store.blocks, &mut Vec::new(), &mut whole).unwrap();
        let mut minima = Samples::default();
        read_as_minima(&plan, &store.blocks, &mut Vec::new(), &mut minima).unwrap();
        let expected = whole.rollups.iter().map(|rollup| rollup.min).chain(whole.values).map(f64::to_bits);
        assert!(minima.values.into_iter().map(f64::to_bits).eq(expected), "{labels:?}");
        assert!(whole.rollups.len() > 20 && minima.times.is_sorted(), "{labels:?}");
    }
}
