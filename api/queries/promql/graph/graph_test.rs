//! Graphs over raw samples. Those over rollups are tested with the real store, in the querier.

use rscaler_labels::{Labels, NAME, STALE};

use super::*;
use crate::{Memory, Value};

const SECOND: i64 = 1000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
const END: i64 = 12 * HOUR + 7 * MINUTE;

/// Adds a series with a sample in each interval, for which `value` gets the time.
fn add(memory: &mut Memory, name: &str, node: &str, interval_ms: i64, value: impl Fn(i64) -> f64) {
    let times = (3 * SECOND..END).step_by(interval_ms as usize);
    memory.add(Labels::new([(NAME, name), ("node", node)]), times.map(|time| (time, value(time))));
}

/// `high` for two minutes from `at_ms` on, and else `usual`.
fn spike(usual: f64, high: f64, at_ms: i64) -> impl Fn(i64) -> f64 {
    move |time| if (at_ms..at_ms + 2 * MINUTE).contains(&time) { high } else { usual }
}

fn fleet() -> Memory {
    let mut memory = Memory::default();
    let odd = 5 * HOUR + 11 * MINUTE;
    add(&mut memory, "load", "a", 10 * SECOND, spike(1.0, 40.0, odd));
    add(&mut memory, "load", "b", 10 * SECOND, spike(1.0, 30.0, odd + 6 * MINUTE));
    add(&mut memory, "free", "a", 10 * SECOND, spike(60.0, 2.0, odd));
    add(&mut memory, "size", "a", 10 * SECOND, |_| 100.0);
    add(&mut memory, "late", "a", 10 * SECOND, spike(1.0, 9.0, END - 4 * MINUTE));
    add(&mut memory, "sent_total", "a", 10 * SECOND, |time| {
        (time + 99 * (time - odd).clamp(0, 2 * MINUTE)) as f64 / 1000.0
    });
    memory
}

fn whole(text: &str) -> GraphQuery<'_> {
    GraphQuery {
        text,
        start_ms: HOUR + 1,
        end_ms: END,
        step_ms: 30 * MINUTE,
        series_max: 10,
        has_extremes: true,
    }
}

fn series_of(graph: &Graph) -> &[(Labels, crate::Samples)] {
    let Value::Matrix(series) = &graph.answer.value else { panic!("{graph:?}") };
    series
}

/// What a legend says of the first series, to three decimals.
fn min_and_max(graph: &Graph) -> [f64; 2] {
    let extremes = graph.extremes[0].iter().flat_map(|extreme| [extreme.min, extreme.max]);
    let all: Vec<_> = series_of(graph)[0].1.values.iter().copied().chain(extremes).collect();
    [f64::min, f64::max].map(|pick| (all.iter().copied().reduce(pick).unwrap() * 1000.0).round() / 1000.0)
}

#[test]
fn the_extremes_are_those_that_occurred() {
    let memory = fleet();
    for (text, expected) in [
        ("load", [1.0, 40.0]),
        ("late", [1.0, 9.0]),
        ("free", [2.0, 60.0]),
        ("-free", [-60.0, -2.0]),
        ("100 * (1 - free / size)", [40.0, 98.0]),
        ("max(load)", [1.0, 40.0]),
        ("min(load)", [1.0, 1.0]),
        ("sum(load)", [2.0, 41.0]),
        ("avg(load)", [1.0, 20.5]),
        ("load * free", [60.0, 80.0]),
        ("load{node='a'} / load{node='a'}", [1.0, 1.0]),
        ("load and free > 10", [1.0, 1.0]),
        ("load unless free < 10", [1.0, 1.0]),
        ("load < 35", [1.0, 1.0]),
        ("load > 35", [40.0, 40.0]),
        ("count(load > 20)", [1.0, 1.0]),
        ("clamp_max(load, 5)", [1.0, 5.0]),
        ("load / scalar(count(load))", [0.5, 20.0]),
        ("scalar(free)", [2.0, 60.0]),
        ("load and topk(1, load @ end())", [1.0, 40.0]),
        ("load offset 1h", [1.0, 40.0]),
        ("rate(sent_total[$__rate_interval])", [1.0, 100.0]),
        ("rate(sent_total[${__interval}])", [1.0, 100.0]),
        ("rate(sent_total[1m])", [1.0, 100.0]),
        ("increase(sent_total[$__interval])", [1800.0, 13_746.369]),
    ] {
        let graph = whole(text).evaluate(&memory, &Options::default()).unwrap();
        assert_eq!((min_and_max(&graph), graph.resolution_ms), (expected, None), "{text}");
    }
}

#[test]
fn a_peak_belongs_to_the_point_after_it_and_the_points_are_round() {
    let graph = whole("load{node='a'}").evaluate(&fleet(), &Options::default()).unwrap();
    assert_eq!(graph.extremes, [[Extremes { time_ms: 5 * HOUR + 30 * MINUTE, min: 1.0, max: 40.0 }]]);
    let times = &series_of(&graph)[0].1.times;
    assert_eq!((times[0], &times[times.len() - 2..]), (90 * MINUTE, &[12 * HOUR, END][..]));
}

#[test]
fn a_peak_outside_of_the_range_does_not_count() {
    let query = GraphQuery { start_ms: 5 * HOUR + 14 * MINUTE, ..whole("load") };
    assert_eq!(min_and_max(&query.evaluate(&fleet(), &Options::default()).unwrap()), [1.0, 1.0]);
}

#[test]
fn a_series_that_lived_between_two_points_is_in_the_graph() {
    let mut memory = Memory::default();
    let samples = [(2 * HOUR + MINUTE, 7.0), (2 * HOUR + 2 * MINUTE, STALE)];
    memory.add(Labels::new([(NAME, "brief")]), samples);
    let graph = whole("brief").evaluate(&memory, &Options::default()).unwrap();
    assert_eq!(min_and_max(&graph), [7.0, 7.0]);
}

#[test]
fn extremes_that_need_too_much_leave_the_points_and_say_so() {
    let memory = fleet();
    let options = Options { memory_max: 120_000, ..Options::default() };
    let graph = whole("sum(rate(sent_total[$__rate_interval]))").evaluate(&memory, &options).unwrap();
    assert_eq!(series_of(&graph)[0].1.times.len(), 23);
    assert!(graph.resolution_ms.is_some_and(|resolution_ms| resolution_ms > 10 * SECOND), "{graph:?}");
}

#[test]
fn the_window_of_a_rate_fits_its_slowest_series() {
    let mut memory = fleet();
    add(&mut memory, "mixed_total", "fast", 3 * SECOND, |time| time as f64);
    add(&mut memory, "mixed_total", "slow", MINUTE, |time| time as f64);
    add(&mut memory, "hourly_total", "fast", 3 * SECOND, |time| time as f64);
    add(&mut memory, "hourly_total", "slow", HOUR, |time| time as f64);
    for (text, window_ms, count) in [
        ("rate(mixed_total[$__rate_interval])", Some(4 * MINUTE), 2),
        ("rate(mixed_total{node='fast'}[$__rate_interval])", Some(18 * SECOND), 1),
        ("rate(hourly_total[$__rate_interval])", Some(4 * HOUR), 2),
        ("rate(sent_total[$__rate_interval]) or mixed_total", Some(40 * SECOND), 3),
        ("rate(nothing[$__rate_interval])", Some(MINUTE), 0),
        ("load{node!='$__rate_interval'} # $__rate_interval", None, 2),
    ] {
        let query = GraphQuery { start_ms: END - 15 * MINUTE, step_ms: 15 * SECOND, ..whole(text) };
        let graph = query.evaluate(&memory, &Options::default()).unwrap();
        assert_eq!((graph.window_ms, series_of(&graph).len()), (window_ms, count), "{text}");
    }
}

#[test]
fn a_single_value_keeps_its_window_and_a_short_step_grows_to_the_interval() {
    let memory = fleet();
    let single = GraphQuery { start_ms: END, ..whole("rate(sent_total[$__rate_interval])") };
    assert_eq!(single.evaluate(&memory, &Options::default()).unwrap().window_ms, Some(40 * SECOND));
    let near = GraphQuery { start_ms: END - 5 * MINUTE, step_ms: SECOND, series_max: 1, ..whole("load") };
    let graph = near.evaluate(&memory, &Options::default()).unwrap();
    assert_eq!((graph.step_ms, graph.is_truncated, graph.extremes), (10 * SECOND, true, vec![vec![]]));
}

#[test]
fn no_extreme_goes_beyond_the_values_at_every_second_of_its_step() {
    let mut memory = Memory::default();
    for (seed, (name, node)) in (1_u64..).zip([("x", "a"), ("x", "b"), ("y", "a"), ("y", "b")]) {
        let random = |time: i64| ((time as u64 + seed).pow(2).wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 40) % 97;
        // Each series begins at its own time, comes at its own interval, and ends now and then.
        let times = (seed as i64 * 7 * MINUTE + SECOND..2 * HOUR).step_by(seed as usize * 23_000);
        let samples =
            times.map(|time| (time, if random(time) < 5 { STALE } else { random(time) as f64 - 20.0 }));
        memory.add(Labels::new([(NAME, name), ("node", node)]), samples);
    }
    let options = Options::default();
    for text in [
        "sum(x)",
        "avg(x)",
        "min(x) - max(y)",
        "count(x > 30)",
        "sum(x > 30)",
        "x * y",
        "x / (y + 100)",
        "x > y",
        "x and y > 0",
        "x unless y > 0",
        "sum by (node) (x > 60 or y)",
        "clamp(x, 0, 10) + (y > bool 50)",
    ] {
        let query = GraphQuery { start_ms: 0, end_ms: 2 * HOUR, step_ms: 3 * MINUTE, ..whole(text) };
        let graph = query.evaluate(&memory, &options).unwrap();
        let exact = crate::Query::parse(text).unwrap().range(&memory, 0, 2 * HOUR, SECOND, &options).unwrap();
        let Value::Matrix(exact) = exact.value else { panic!("{text}") };
        assert!(graph.extremes.iter().any(|of_series| !of_series.is_empty()), "{text}");
        for ((labels, _), extremes) in series_of(&graph).iter().zip(&graph.extremes) {
            let (_, samples) = exact.iter().find(|(other, _)| other == labels).unwrap();
            for found in extremes {
                let step = found.time_ms - query.step_ms..=found.time_ms;
                let points = samples.times.iter().zip(&samples.values);
                let values =
                    Vec::from_iter(points.filter(|(time, _)| step.contains(*time)).map(|(_, value)| *value));
                assert!(values.iter().any(|value| *value <= found.min + 1e-9), "{text}: {found:?}");
                assert!(values.iter().any(|value| *value >= found.max - 1e-9), "{text}: {found:?}");
            }
        }
    }
}
