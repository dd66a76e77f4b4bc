//! Refusals, limits and the parts of the interface that the files in `cases` can't reach.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use regex::Regex;
use rscaler_labels::{Labels, Matcher, NAME};

use crate::memory::Memory;
use crate::parse::tokens::DEPTH_MAX;
use crate::testing::public_data;
use crate::{
    Answer, Error, Options, Query, SeriesSet, Storage, StorageError, Value, ValueType, parse_selector,
};

const MINUTE: i64 = 60_000;

/// Counters `x_total` with a sample for each of 100 minutes.
fn counters(count: usize) -> Memory {
    let mut memory = Memory::default();
    for node in 0..count {
        memory.add(
            Labels::new([(NAME, "x_total"), ("node", &node.to_string())]),
            (0..100).map(|at| (at * MINUTE, at as f64)),
        );
    }
    memory
}

fn range(storage: &dyn Storage, text: &str, options: &Options) -> Result<Answer, Error> {
    Query::parse(text)?.range(storage, 0, 99 * MINUTE, MINUTE, options)
}

#[track_caller]
fn assert_limit(result: Result<Answer, Error>, part: &str) {
    assert!(matches!(&result, Err(Error::Limit(why)) if why.contains(part)), "{result:?}");
}

#[test]
fn a_refusal_names_its_cause() {
    let patterns = (0..65).map(|number| format!("a=~'{number}',")).collect::<String>();
    for (text, part) in [
        ("", "no expression"),
        ("x{a=\"$b\"} +\n é", "2:2: parse error: unexpected character: 'é'"),
        ("rate(x[$__interval])", "unexpected character: '$'"),
        ("sum((x)", "1:4: parse error: unclosed left parenthesis"),
        ("x)", "unexpected right parenthesis"),
        ("rate(orders-pending[5m])", "read as a subtraction"),
        ("x[5m", "unclosed left bracket"),
        ("x[]", "expected a duration"),
        ("x[5min]", "bad number or duration"),
        ("x[0s]", "greater than 0"),
        ("x[1m:0]", "greater than 0"),
        ("x[1e300]", "out of range"),
        ("x[99999999999s]", "bad number or duration"),
        ("x offset NaN", "out of range"),
        ("x offset (1/0)", "out of range"),
        ("x offset y", "expected a duration"),
        ("x + offset 1e300", "parse error"),
        ("or offset 1e300", "parse error"),
        ("x @ 1e17", "out of bounds"),
        ("x[step()]", "step() is not supported"),
        ("'a", "unterminated"),
        (r#"x{a=~"\d"}"#, "write a backslash"),
        (r#""\é""#, "write a backslash"),
        ("x{a=~'('}", "not a regular expression"),
        ("x{a=b}", "unexpected identifier 'b'"),
        ("x{a='1' or b='2'}", "unexpected \"or\""),
        ("{a=~'.*'}[1m]", "non-empty matcher"),
        ("x{'y'}", "set twice"),
        ("x * on ('a') group_left ('a') y", "ON and GROUP"),
        ("ln(0)", "expected type instant vector, got scalar"),
        ("rate(x)", "expected type"),
        ("1 > 2", "BOOL"),
        ("nope(x)", "unknown function with name 'nope'"),
        ("label_join(x, '', '', 'a')", "invalid label name"),
        ("histogram_count(x)", "histogram_count() needs native histograms"),
        ("mad_over_time(x[1m])", "mad_over_time() is experimental"),
        ("step()", "step() is experimental"),
        ("limitk(1, x)", "limitk() is experimental"),
        ("x + fill (0) y", "fill_right) is experimental"),
        ("rate(x[1m] smoothed)", "smoothed is experimental"),
        (&format!("x{{{patterns}}}"), "more than 64 different regular expressions"),
        (&format!("x{{{}}}", "a='b',".repeat(3000)), "more than 10000"),
        (&"x".repeat(200_000), "longer than 131072 bytes"),
    ] {
        let result = Query::parse(text);
        assert!(matches!(&result, Err(Error::BadQuery(why)) if why.contains(part)), "{text:.80}: {result:?}");
    }
}

#[test]
fn no_mix_of_tokens_panics() {
    let parts = [
        "x_total",
        "offset",
        "@",
        "(",
        ")",
        "[",
        "]",
        ":",
        "{",
        "}",
        "-",
        "1e300",
        "inf",
        "5m",
        "0",
        "'é'",
        ",",
        "sum",
        "by",
        "or",
        ">",
        "bool",
        "on()",
        "=~",
        "rate(",
        "topk(",
        "end()",
        "x_total[5m]",
        "[5m:]",
        "#",
    ];
    let memory = counters(2);
    let mut random = 1_u64;
    let mut below = |bound: usize| {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (random >> 33) as usize % bound
    };
    for _ in 0..10_000 {
        let text: Vec<_> = (0..=below(6)).map(|_| parts[below(parts.len())]).collect();
        if let Ok(query) = Query::parse(&format!("{}{}", ["", "x_total "][below(2)], text.join(" "))) {
            let _ = query.instant(&memory, MINUTE, &Options::default());
        }
    }
}

#[test]
fn the_deepest_queries_fit_a_small_stack() {
    let check = || {
        let memory = counters(1);
        for (before, after, levels) in [
            ("(", ")", 1),
            ("-", "", 1),
            ("", " + 1", 1),
            ("1 ^ ", "", 1),
            ("", " + x_total", 1),
            ("x_total ^ ", "", 1),
            ("", " or x_total", 1),
            ("abs(", ")", 1),
            ("sort(", ")", 1),
            ("avg(", ")", 1),
            ("topk(1, ", ")", 1),
            ("quantile(1, ", ")", 1),
            ("count_values('a', ", ")", 1),
            ("label_join(", ", 'a', '')", 1),
            ("histogram_quantile(1, ", ")", 1),
            ("vector(scalar(", "))", 2),
            ("last_over_time(", "[1m:])", 2),
        ] {
            let nested = |depth| format!("{}x_total{}", before.repeat(depth), after.repeat(depth));
            let query = Query::parse(&nested(DEPTH_MAX / levels)).unwrap();
            query.instant(&memory, 0, &Options::default()).unwrap();
            assert!(!format!("{query:?}").is_empty());
            for depth in [DEPTH_MAX / levels + 1, 1000] {
                assert!(
                    Query::parse(&nested(depth)).unwrap_err().to_string().contains("nested more than"),
                    "{before}{after}"
                );
            }
        }
    };
    // A quarter is left for the callers and the store.
    std::thread::Builder::new().stack_size(1536 << 10).spawn(check).unwrap().join().unwrap();
}

#[test]
fn series_samples_and_steps_are_limited() {
    let memory = counters(10);
    let default = Options::default;
    let exact = Options { series_max: 10, samples_max: 1000, ..default() };
    assert_eq!(range(&memory, "x_total", &exact).unwrap().samples_read, 1000);
    assert_limit(range(&memory, "x_total + x_total", &exact), "more than 1000 samples");
    assert_limit(range(&memory, "x_total", &Options { series_max: 9, ..default() }), "more than 9 series");
    assert_limit(range(&memory, "rate(x_total[1y:1s])", &default()), "at most 1000000");
    let query = Query::parse("1").unwrap();
    assert!(query.range(&memory, 0, 11_000, 1, &default()).is_ok());
    for (start, end, step) in [(0, 11_001, 1), (1, 0, 1), (0, 1, 0), (i64::MIN, i64::MAX, i64::MAX)] {
        assert!(matches!(query.range(&memory, start, end, step, &default()), Err(Error::BadQuery(_))));
    }
    assert!(matches!(range(&memory, "x_total[1m]", &default()), Err(Error::BadQuery(_))));
    assert!(matches!(
        range(&memory, "1", &Options { subquery_step_ms: 0, ..default() }),
        Err(Error::BadQuery(_))
    ));
}

#[test]
fn aggregations_stream_and_all_that_is_held_counts() {
    // All columns would take 400 kB.
    let memory = counters(500);
    let options = Options { memory_max: 100_000, ..Options::default() };
    for text in
        ["sum(abs(rate(x_total[5m])) * 8 > 0)", "topk(3, x_total)", "max(x_total / scalar(sum(x_total)))"]
    {
        assert!(range(&memory, text, &options).is_ok(), "{text}");
    }
    for text in [
        "x_total",
        "sum(sum by (node) (x_total))",
        "sum(x_total + x_total)",
        "quantile(0.5, x_total)",
        "sum(topk(500, x_total))",
        "sum(count_values('value', vector(time())))",
        "sum(rate(x_total[5m:1m]))",
        "sum(histogram_quantile(0.5, label_replace(x_total, 'le', '1', '', '')))",
    ] {
        assert_limit(range(&memory, text, &options), "100000 bytes of memory");
    }
    assert_limit(Query::parse("x_total[1d]").unwrap().instant(&memory, 99 * MINUTE, &options), "memory");
}

#[test]
fn a_label_does_not_grow_without_end() {
    for call in [", 'node', '$1$1$1$1', 'node', '(.*)')", ", 'node', '', 'node', 'node', 'node', 'node')"] {
        let name = if call.contains('$') { "label_replace(" } else { "label_join(" };
        let text = format!("{}x_total{}", name.repeat(11), call.repeat(11));
        assert_limit(range(&counters(1), &text, &Options::default()), "value of a label");
    }
}

/// Calls a function before each selection.
struct Hooked<F>(Memory, F);

impl<F: Fn() -> Result<(), StorageError>> Storage for Hooked<F> {
    fn select(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        self.1()?;
        self.0.select(matchers, from_ms, to_ms, series_max)
    }
}

#[test]
fn a_query_ends_when_it_is_late_or_cancelled_or_the_store_fails() {
    let late = Options { deadline: Some(Instant::now()), ..Options::default() };
    assert_eq!(range(&counters(1), "1", &late), Err(Error::Timeout));
    let flag = Arc::new(AtomicBool::new(false));
    let options = Options { cancelled: Some(flag.clone()), ..Options::default() };
    let cancel = || {
        flag.store(true, Ordering::Relaxed);
        Ok(())
    };
    assert_eq!(range(&Hooked(counters(100), cancel), "sum(x_total)", &options), Err(Error::Cancelled));
    let broken = Hooked(counters(1), || Err(StorageError::Failed("broken".into())));
    assert_eq!(range(&broken, "x_total", &Options::default()), Err(Error::Storage("broken".into())));
}

#[test]
fn a_sliding_window_yields_what_each_window_yields_alone() {
    let mut memory = Memory::default();
    let uneven = (0..150_i64).filter(|at| !(60..85).contains(at));
    memory.add(
        Labels::new([(NAME, "x")]),
        uneven.map(|at| (at * 15_000 + at * at % 7 * 900, (at * at % 23) as f64)),
    );
    for function in
        ["rate", "delta", "irate", "resets", "changes", "min_over_time", "max_over_time", "sum_over_time"]
    {
        let query = Query::parse(&format!("{function}(x[3m])")).unwrap();
        for step in [7000, 30_000, 200_000] {
            let alone = (0..=40 * MINUTE).step_by(step).filter_map(|at| {
                match query.instant(&memory, at, &Options::default()).unwrap().value {
                    Value::Vector(_, series) => Some((at, series.first()?.1)),
                    other => panic!("{other:?}"),
                }
            });
            let (times, values) = alone.unzip();
            let together =
                query.range(&memory, 0, 40 * MINUTE, step as i64, &Options::default()).unwrap().value;
            assert_eq!(
                together,
                Value::Matrix(vec![(
                    Labels::default(),
                    crate::Samples { times, values, rollups: Vec::new() }
                )]),
                "{function}"
            );
        }
    }
}

#[test]
fn a_query_knows_its_type_and_a_selector_its_matchers() {
    let types = ["1", "'a'", "a", "(a[1m:])"].map(|text| Query::parse(text).unwrap().value_type());
    assert_eq!(types, [ValueType::Scalar, ValueType::String, ValueType::Vector, ValueType::Matrix]);
    let matchers = parse_selector("up{job=~'a.*'}").unwrap();
    assert_eq!(
        matchers.iter().map(|matcher| (matcher.name(), matcher.value())).collect::<Vec<_>>(),
        [(NAME, "up"), ("job", "a.*")]
    );
    for text in ["{}", "up[1m]", "up offset 1m", "sum(up)", "1"] {
        assert!(parse_selector(text).is_err(), "{text}");
    }
}

#[test]
fn a_public_dashboard_and_public_rules_can_be_evaluated() {
    let Some(data) = public_data() else { return };
    let found = |file: &str, pattern: &str| {
        let text = std::fs::read_to_string(data.join(file)).unwrap();
        Regex::new(pattern)
            .unwrap()
            .captures_iter(&text)
            .map(|found| found[1].to_string())
            .collect::<Vec<_>>()
    };
    let panels = found("dashboards/node-exporter-full.json", r#""expr": (".+")"#);
    let panels = panels
        .iter()
        .map(|quoted| promql_parser::util::unquote_string(quoted).unwrap().replace("$__rate_interval", "1m"));
    let rules = ["rules/node-exporter.yml", "rules/jvm-exporter.yml"]
        .map(|file| found(file, "expr: '(.+)'"))
        .concat();
    assert!(panels.len() > 250 && rules.len() == 47, "{} and {}", panels.len(), rules.len());
    for text in panels.chain(rules) {
        range(&Memory::default(), &text, &Options::default()).expect(&text);
    }
}
