//! Fuzz targets for PromQL, the answers of exporters, the output of the counter `linux`, and YAML.

use std::collections::BTreeSet;

use rscaler_labels::{Labels, Matcher, NAME, STALE};
use rscaler_promql::{Options, Query, Samples, SeriesSet, Storage, StorageError};
use rscaler_scrape::Format;

/// Checks that any query is either parsed and evaluated, or refused.
pub(super) fn promql(data: &[u8]) {
    let Ok(text) = str::from_utf8(data) else { return };
    let _ = (rscaler_promql::selectors(text), rscaler_promql::parse_selector(text));
    let Ok(query) = Query::parse(text) else { return };
    let buckets = ["0.1", "1", "+Inf"].map(|le| Labels::new([(NAME, "a"), ("le", le), ("job", "x")]));
    let storage = Fixture(buckets.into_iter().chain([Labels::new([(NAME, "b"), ("job", "x")])]).collect());
    let options = Options { memory_max: 16 << 20, samples_max: 100_000, ..Options::default() };
    let _ = query.instant(&storage, 60_000, &options);
    let _ = query.range(&storage, 0, 120_000, 30_000, &options);
}

/// A set of series that all have the same samples, which are chosen to be edge cases.
struct Fixture(Vec<Labels>);

impl Storage for Fixture {
    fn select(
        &self,
        matchers: &[Matcher],
        _from_ms: i64,
        _to_ms: i64,
        _series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        let is_match =
            |labels: &&Labels| matchers.iter().all(|matcher| matcher.matches(labels.get(matcher.name())));
        Ok(Box::new(Fixture(self.0.iter().filter(is_match).cloned().collect())))
    }
}

impl SeriesSet for Fixture {
    fn labels(&self) -> &[Labels] {
        &self.0
    }

    fn read(&mut self, _index: usize, out: &mut Samples) -> Result<(), StorageError> {
        out.values = vec![1.0, 5.0, 0.0, -2.5, 1e308, STALE, f64::NAN, f64::INFINITY];
        out.times = (0..120_000).step_by(15_000).collect();
        Ok(())
    }
}

/// Checks that parsing either format yields distinct series that can be stored, or a short error message.
pub(super) fn scrapes(data: &[u8]) {
    const SAMPLES_MAX: usize = 100;
    for format in [Format::Text, Format::OpenMetrics] {
        match rscaler_scrape::parse(data, format, &|metric| !metric.starts_with("go_"), SAMPLES_MAX) {
            Ok(scraped) => {
                assert!(scraped.samples.len() <= SAMPLES_MAX.min(scraped.scraped));
                assert_distinct_and_named(scraped.samples.iter().map(|(labels, ..)| labels));
            }
            Err(error) => assert!(error.to_string().len() <= 4096, "{error}"),
        }
    }
}

pub(super) fn linux(data: &[u8]) {
    let Ok(reading) = rscaler_linux::parse(data, &["all"]) else { return };
    assert_distinct_and_named(reading.samples.iter().map(|(labels, _)| labels));
    assert!(!reading.warning.unwrap_or_default().contains(char::is_control));
}

fn assert_distinct_and_named<'a>(all: impl Iterator<Item = &'a Labels>) {
    let mut seen = BTreeSet::new();
    for labels in all {
        assert!(labels.borrowed().is_well_formed() && !labels.name().is_empty(), "{labels}");
        assert!(seen.insert(labels), "{labels} occurs twice");
    }
}

/// Decodes and parses a YAML file, which may be in any encoding.
pub(super) fn yaml(data: &[u8]) {
    let _ = rscaler_util::text::decode(data).map(|text| rscaler_documents::parse(&text));
}
