//! Runs files in the format of Prometheus's `promqltest`: our own in `cases`, and those of Prometheus.

use std::collections::BTreeMap;
use std::path::Path;

use promql_parser::util::unquote_string;
use regex::Regex;
use rscaler_labels::{Labels, NAME};

use crate::memory::{Memory, NATIVE, expand_values};
use crate::testing::public_data;
use crate::{Answer, Error, Options, Query, Value, parse_duration_ms, parse_selector};

#[test]
fn our_cases_pass() {
    let tally = run_folder(&Path::new(env!("CARGO_MANIFEST_DIR")).join("cases"));
    assert!(tally.passed >= 180 && tally.left_out.is_empty());
}

#[test]
fn the_cases_of_prometheus_pass() {
    let Some(data) = public_data() else { return };
    assert!(run_folder(&data.join("promqltest")).passed >= 859);
}

#[test]
fn the_runner_finds_wrong_answers() {
    let mut tally = Tally::default();
    let cases = ["x\n x 2", "x\n y 1", "x", "x\n expect fail", "x\n expect warn\n x 1", "x[1m", "1\n 2"];
    run(
        &format!("load 1m\n x 1\n{}", cases.map(|case| format!("eval instant at 0 {case}\n")).concat()),
        "",
        &mut tally,
    );
    assert_eq!((tally.passed, tally.failures.len()), (0, cases.len()));
}

#[derive(Default)]
struct Tally {
    passed: usize,
    left_out: BTreeMap<&'static str, usize>,
    failures: Vec<String>,
}

fn run_folder(folder: &Path) -> Tally {
    let mut tally = Tally::default();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        run(
            &std::fs::read_to_string(&path).unwrap(),
            &path.file_name().unwrap().to_string_lossy(),
            &mut tally,
        );
    }
    println!(
        "{} cases passed, {} failed; left out: {:?}",
        tally.passed,
        tally.failures.len(),
        tally.left_out
    );
    assert!(tally.failures.is_empty(), "{}", tally.failures.join("\n"));
    tally
}

fn run(script: &str, file: &str, tally: &mut Tally) {
    let is_command =
        |line: &str| ["load", "load_with_nhcb", "clear", "eval", "eval_fail"].contains(&word(line).0);
    let mut lines = script
        .lines()
        .map(str::trim)
        .zip(1..)
        .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'))
        .peekable();
    let mut memory = Memory::default();
    while let Some((line, number)) = lines.next() {
        let body: Vec<_> = std::iter::from_fn(|| lines.next_if(|(line, _)| !is_command(line)))
            .map(|(line, _)| line)
            .collect();
        match word(line) {
            ("clear", _) => memory = Memory::default(),
            ("load", step) => load(&mut memory, ms(step), &body, false),
            ("load_with_nhcb", step) => load(&mut memory, ms(step), &body, true),
            (command, rest) => match Case::new(command, rest, &body).run(&memory) {
                Ok(None) => tally.passed += 1,
                Ok(Some(why)) => *tally.left_out.entry(why).or_default() += 1,
                Err(why) => tally.failures.push(format!("{file}:{number}: {line}\n    {why}")),
            },
        }
    }
}

/// With `is_converted`, each classic histogram is also a native one, under its name without `_bucket`.
fn load(memory: &mut Memory, step_ms: i64, lines: &[&str], is_converted: bool) {
    for (labels, samples) in lines.iter().map(|line| series(line, 0, step_ms)) {
        if is_converted && let Some(name) = labels.name().strip_suffix("_bucket") {
            memory
                .add(labels.with("le", "").with(NAME, name), samples.iter().map(|(time, _)| (*time, NATIVE)));
        }
        memory.add(labels, samples);
    }
}

fn word(text: &str) -> (&str, &str) {
    text.split_once(char::is_whitespace).map_or((text, ""), |(word, rest)| (word, rest.trim_start()))
}

fn ms(text: &str) -> i64 {
    parse_duration_ms(text).unwrap_or_else(|| (text.parse::<f64>().expect(text) * 1000.0) as i64)
}

/// The three times in `from A to B step C`, and what follows.
fn steps(mut text: &str) -> ([i64; 3], &str) {
    let times = [(); 3].map(|()| {
        let time;
        (time, text) = word(word(text).1);
        ms(time)
    });
    (times, text)
}

type Points = Vec<(i64, f64)>;

/// A line such as `up{job="a"} 1 _ stale 2+1x3`, or a scalar.
fn series(line: &str, start_ms: i64, step_ms: i64) -> (Labels, Points) {
    thread_local! {
        static SELECTOR: Regex = Regex::new(r#"^[\w:]*(\s*\{([^{}"]|"([^"\\]|\\.)*")*\})?"#).unwrap();
        static HISTOGRAMS: Regex = Regex::new(r"\{\{.*?\}\}([+-]\{\{.*?\}\})?").unwrap();
    }
    let length =
        if line.parse::<f64>().is_ok() { 0 } else { SELECTOR.with(|regex| regex.find(line).unwrap().end()) };
    let (selector, values) = line.split_at(length);
    let matchers =
        if ["", "{}"].contains(&selector) { Vec::new() } else { parse_selector(selector).expect(line) };
    let values = HISTOGRAMS.with(|regex| regex.replace_all(values.split('#').next().unwrap(), "native"));
    let values = values.split_whitespace().flat_map(expand).zip(0..);
    let points = values.filter_map(|(value, step)| Some((start_ms + step * step_ms, value?)));
    (Labels::new(matchers.iter().map(|matcher| (matcher.name(), matcher.value()))), points.collect())
}

fn expand(text: &str) -> Vec<Option<f64>> {
    expand_values(text, usize::MAX).expect(text)
}

struct Case<'a> {
    query: &'a str,
    /// Start, end and step. The step of an instant query is 0.
    times: [i64; 3],
    /// What follows each `expect`: a word, and the rest.
    expectations: Vec<(&'a str, &'a str)>,
    lines: Vec<&'a str>,
}

impl<'a> Case<'a> {
    fn new(command: &str, rest: &'a str, body: &[&'a str]) -> Case<'a> {
        let (times, query) = match word(rest) {
            ("range", rest) => steps(rest),
            (_, rest) => {
                let (time, query) = word(word(rest).1);
                ([ms(time), ms(time), 0], query)
            }
        };
        let (expectations, lines): (Vec<_>, _) = body.iter().partition(|line| word(line).0 == "expect");
        let expectations = expectations.into_iter().map(|line| word(word(line).1));
        Case {
            query,
            times,
            expectations: expectations.chain((command == "eval_fail").then_some(("fail", ""))).collect(),
            lines,
        }
    }

    fn expects(&self, kind: &str) -> Option<&str> {
        self.expectations.iter().find(|(expected_kind, _)| *expected_kind == kind).map(|(_, rest)| *rest)
    }

    /// Tells why the case does not apply, if it does not.
    fn run(&self, memory: &Memory) -> Result<Option<&'static str>, String> {
        let [start, end, step] = self.times;
        let options = Options::default();
        let query = Query::parse(self.query);
        let range = |start, end, step| query.clone()?.range(memory, start, end, step, &options);
        let answer = if step == 0 {
            query.clone().and_then(|query| query.instant(memory, start, &options))
        } else {
            range(start, end, step)
        };
        let has_read_native = memory.has_read_native.take();
        let answer = match (answer, self.expects("fail")) {
            (Err(Error::BadQuery(why)), _) if why.contains("is experimental") => {
                return Ok(Some("experimental"));
            }
            (Err(Error::BadQuery(why)), _) if why.contains("native histograms") => {
                return Ok(Some("functions of native histograms"));
            }
            _ if has_read_native => return Ok(Some("samples of native histograms")),
            // Prometheus lets strings hold invalid UTF-8, and fails later in other words.
            (Err(error), Some(message))
                if has_message(&error.to_string(), message) || message.contains(r"\x") =>
            {
                return Ok(None);
            }
            (Err(error), _) => return Err(error.to_string()),
            (Ok(_), Some(_)) => return Err("it did not fail".to_string()),
            (Ok(answer), None) => answer,
        };
        self.check_notes(&answer)?;
        let is_ordered = self.expects("ordered").is_some();
        let [start, _, step] = self.expects("range").map_or(self.times, |rest| steps(word(rest).1).0);
        let expected: Vec<_> = self.lines.iter().map(|line| series(line, start, step)).collect();
        if let Value::String(_, text) = &answer.value {
            let expected =
                self.expects("string").map(|text| unquote_string(text.split('#').next().unwrap()).unwrap());
            return if expected.as_ref() == Some(text) { Ok(None) } else { Err(format!("got {text:?}")) };
        }
        compare(points(&answer.value), expected.clone(), is_ordered)?;
        if !matches!(answer.value, Value::Matrix(_)) {
            // The same must come out as the middle of three steps.
            let around =
                range(start - 60_000, start + 60_000, 60_000).map_err(|error| format!("as a range: {error}"));
            memory.has_read_native.take();
            let mut middle = points(&around?.value);
            middle.iter_mut().for_each(|(_, points)| points.retain(|(time, _)| *time == start));
            middle.retain(|(_, points)| !points.is_empty());
            compare(middle, expected, false).map_err(|why| format!("as a range: {why}"))?;
        }
        Ok(None)
    }

    fn check_notes(&self, answer: &Answer) -> Result<(), String> {
        for (kind, message) in &self.expectations {
            let is_met = match *kind {
                "warn" => answer.warnings.iter().any(|warning| has_message(warning, message)),
                "info" => answer.infos.iter().any(|info| has_message(info, message)),
                "no_warn" => answer.warnings.is_empty(),
                "no_info" => answer.infos.is_empty(),
                _ => ["ordered", "range", "string"].contains(kind),
            };
            if !is_met {
                return Err(format!(
                    "expected {kind} {message}, got {:?} and {:?}",
                    answer.warnings, answer.infos
                ));
            }
        }
        Ok(())
    }
}

/// Our messages don't end with the position in the query.
fn has_message(actual: &str, expected: &str) -> bool {
    match expected.split_once(':').map(|(kind, text)| (kind, text.trim())) {
        Some(("msg", text)) => actual == text.rsplit_once(" (1:").map_or(text, |(text, _)| text),
        Some((_, pattern)) => Regex::new(pattern.split(r" \(").next().unwrap().trim_end_matches(" .*"))
            .unwrap()
            .is_match(actual),
        None => true,
    }
}

fn points(value: &Value) -> Vec<(Labels, Points)> {
    match value {
        Value::String(..) => Vec::new(),
        Value::Scalar(time, value) => vec![(Labels::default(), vec![(*time, *value)])],
        Value::Vector(time, series) => {
            series.iter().map(|(labels, value)| (labels.clone(), vec![(*time, *value)])).collect()
        }
        Value::Matrix(series) => {
            assert!(series.is_sorted_by(|(a, _), (b, _)| a < b));
            series
                .iter()
                .map(|(labels, samples)| {
                    (
                        labels.clone(),
                        samples.times.iter().copied().zip(samples.values.iter().copied()).collect(),
                    )
                })
                .collect()
        }
    }
}

fn compare(
    mut actual: Vec<(Labels, Points)>,
    mut expected: Vec<(Labels, Points)>,
    is_ordered: bool,
) -> Result<(), String> {
    if !is_ordered {
        [&mut actual, &mut expected].into_iter().for_each(|series| series.sort_by(|(a, _), (b, _)| a.cmp(b)));
    }
    let is_near = |a: f64, b: f64| {
        a == b || a.is_nan() && b.is_nan() || (a - b).abs() / (a.abs() + b.abs()).min(f64::MAX) < 1e-6
    };
    let is_same = |a: &Points, b: &Points| {
        a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a.0 == b.0 && is_near(a.1, b.1))
    };
    let is_met = actual.len() == expected.len()
        && actual.iter().zip(&expected).all(|(a, b)| a.0 == b.0 && is_same(&a.1, &b.1));
    if is_met { Ok(()) } else { Err(format!("expected {expected:?}\n    got      {actual:?}")) }
}
