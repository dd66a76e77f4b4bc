//! The text format of Prometheus and OpenMetrics, read as Prometheus 3 reads them.

use std::borrow::Cow;
use std::collections::HashSet;

use foldhash::fast::RandomState;
use rscaler_labels::{Labels, Metadata, NAME};

use crate::cursor::Cursor;
use crate::families::Families;
use crate::series::{self, Dialect, Expected, LabelPairs};
use crate::{Error, excerpt, number};

/// Limit (Counters): The size of an exporter's response, both before and after decompression.
///
/// Limit (Inventories): The size of an inventory that is read from a URL.
pub const BODY_BYTES_MAX: usize = 32 << 20;

/// Limit (Counters): The number of labels of an exporter's series, including the name of the metric.
pub const LABELS_MAX: usize = 64;

/// Limit (Counters): The total size of the names and values of the labels of an exporter's series.
pub const LABEL_BYTES_MAX: usize = 4096;

/// How an exporter writes its samples.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// The text format of Prometheus, 0.0.4 or 1.0.0.
    Text,
    /// OpenMetrics 1.0.
    OpenMetrics,
}

impl Format {
    /// The format of an answer with this `Content-Type`. Any unknown one is [`Format::Text`].
    pub fn of_content_type(content_type: &str) -> Format {
        let media = content_type.split(';').next().unwrap_or_default().trim();
        if media.eq_ignore_ascii_case("application/openmetrics-text") {
            Format::OpenMetrics
        } else {
            Format::Text
        }
    }
}

/// The parsed answer of an exporter.
#[derive(Clone, Debug, Default)]
pub struct Scraped {
    /// The first sample of each kept series, in the exporter's order, with its own timestamp in milliseconds if it has one.
    pub samples: Vec<(Labels, f64, Option<i64>)>,
    /// The number of all samples, including those that are dropped or repeated.
    pub scraped: usize,
    /// The families of the kept series, as far as the exporter describes them, ordered by name.
    pub metadata: Vec<Metadata>,
    /// The ascending indexes of the samples with `instance=""`. A Pushgateway uses that to mark samples that are not its own.
    pub without_instance: Vec<usize>,
}

/// Reads the samples whose metric names `keep` accepts. Only those count against `samples_max` and the limits of labels.
///
/// # Errors
/// A line is wrong, or a limit is exceeded. Then no sample counts.
pub fn parse(
    body: &[u8],
    format: Format,
    keep: &dyn Fn(&str) -> bool,
    samples_max: usize,
) -> Result<Scraped, Error> {
    parse_while(body, format, keep, samples_max, &|| true)
}

/// As [`parse`], but gives up once the result is no longer wanted.
pub(crate) fn parse_while(
    body: &[u8],
    format: Format,
    keep: &dyn Fn(&str) -> bool,
    samples_max: usize,
    is_wanted: &dyn Fn() -> bool,
) -> Result<Scraped, Error> {
    if body.len() > BODY_BYTES_MAX {
        return Err(body_too_large());
    }
    let text = rscaler_util::text::decode_lossy(body);
    let mut parser = Parser {
        at: Cursor::new(&text),
        is_text: format == Format::Text,
        keep,
        samples_max,
        numeric_label: None,
        last: (Cow::Borrowed(""), false),
        labels: Vec::new(),
        seen: HashSet::default(),
        families: Families::default(),
        out: Scraped::default(),
    };
    while parser.line()? {
        if !is_wanted() {
            return Err(Error::Parse("parsing was interrupted".to_string()));
        }
    }
    Ok(Scraped { metadata: parser.families.into_metadata(format), ..parser.out })
}

pub(crate) fn body_too_large() -> Error {
    let most = BODY_BYTES_MAX >> 20;
    Error::TooLarge(format!("the answer is larger than {most} MiB: let the exporter send fewer metrics"))
}

struct Parser<'a> {
    at: Cursor<'a>,
    /// The text format allows blanks between words, empty lines and comments. OpenMetrics allows none of them.
    is_text: bool,
    keep: &'a dyn Fn(&str) -> bool,
    samples_max: usize,
    /// The label whose value is a number, according to the last `TYPE` line.
    numeric_label: Option<&'static str>,
    /// The name of the last metric, and whether its samples are kept. This is cached because most lines repeat the name.
    last: (Cow<'a, str>, bool),
    /// The labels of this line, without the name of the metric.
    labels: LabelPairs<'a>,
    seen: HashSet<Labels, RandomState>,
    families: Families<'a>,
    out: Scraped,
}

impl<'a> Parser<'a> {
    /// Reads one line. Returns false if there is none left.
    fn line(&mut self) -> Result<bool, Error> {
        self.padding();
        match self.at.peek() {
            None if self.is_text => return Ok(false),
            None => return Err(self.at.expected("`# EOF`, with which OpenMetrics ends")),
            Some(b'\n') if self.is_text => {}
            Some(b'#') if !self.is_text && self.at.eat("# EOF") => {
                self.at.eat("\n");
                return self.at.peek().map_or(Ok(false), |_| Err(self.at.expected("nothing after `# EOF`")));
            }
            Some(b'#') => self.comment()?,
            Some(_) => self.sample()?,
        }
        self.at.eat("\n");
        Ok(true)
    }

    /// Moves past blanks where they are optional.
    fn padding(&mut self) {
        if self.is_text {
            self.at.blanks();
        }
    }

    /// Moves past what separates two words, and says whether it is there.
    fn separator(&mut self) -> bool {
        if self.is_text { self.at.blanks() } else { self.at.eat(" ") }
    }

    fn comment(&mut self) -> Result<(), Error> {
        let start = self.at;
        let keyword = if self.at.eat("#") && self.separator() { self.at.word() } else { "" };
        let is_known = matches!(keyword, "HELP" | "TYPE") || keyword == "UNIT" && !self.is_text;
        if !(is_known && self.separator()) {
            self.at.line();
            return if self.is_text {
                Ok(())
            } else {
                Err(start.expected("`# HELP`, `# TYPE`, `# UNIT` or `# EOF`"))
            };
        }
        let name = self.at.name(true).or_else(|| self.at.quoted(true));
        let name = name.ok_or_else(|| self.at.expected("the name of a metric"))?;
        if !self.separator() && !self.is_text {
            return Err(self.at.expected("a space after the name of the metric"));
        }
        let start = self.at;
        let text = self.at.line();
        match keyword {
            "HELP" => self.families.describe(name, |family| family.help = text),
            "TYPE" => {
                let kind = self.kind(text).map_err(|kinds| start.expected(kinds))?;
                self.numeric_label = match kind {
                    "histogram" => Some("le"),
                    "summary" => Some("quantile"),
                    _ => None,
                };
                self.families.describe(name, |family| family.kind = Some(kind));
            }
            _ if text.is_empty() || name.strip_suffix(text).is_some_and(|stem| stem.ends_with('_')) => {
                self.families.describe(name, |family| family.unit = text);
            }
            _ => return Err(start.expected("the unit with which the name of the metric ends")),
        }
        Ok(())
    }

    /// Returns the type of a family. The error lists the types that the format allows.
    fn kind(&self, text: &'a str) -> Result<&'a str, &'static str> {
        match (text, self.is_text) {
            ("counter" | "gauge" | "histogram" | "summary", _)
            | ("gaugehistogram" | "info" | "stateset" | "unknown", false) => Ok(text),
            ("untyped", true) => Ok("unknown"),
            (_, true) => Err("counter, gauge, histogram, summary or untyped"),
            (_, false) => {
                Err("counter, gauge, histogram, gaugehistogram, summary, info, stateset or unknown")
            }
        }
    }

    fn sample(&mut self) -> Result<(), Error> {
        let start = self.at;
        self.labels.clear();
        let dialect = if self.is_text { Dialect::Text } else { Dialect::OpenMetrics };
        let name = series::read(&mut self.at, dialect, &mut self.labels).map_err(|expected| {
            self.at.expected(match expected {
                Expected::MetricName => "the name of a metric",
                Expected::LabelName => "the name of a label, or `}`",
                Expected::EqualsSign => "`=` after the name of the label",
                Expected::OpeningQuote | Expected::ClosingQuote => "the value of the label, in double quotes",
                Expected::CommaOrBrace => "`,` or `}`",
            })
        })?;
        let value = self.value()?;
        let timestamp = self.timestamp()?;
        self.padding();
        if !self.is_text && self.at.eat(" # {") {
            self.at.line();
        } else if !self.at.is_at_line_end() {
            return Err(self.at.expected("the end of the line"));
        }
        self.out.scraped += 1;
        if name != self.last.0 {
            let is_kept = (self.keep)(&name);
            if is_kept {
                self.families.keep(&name);
            }
            self.last = (name, is_kept);
        }
        if self.last.1 { self.add(start, value, timestamp) } else { Ok(()) }
    }

    fn value(&mut self) -> Result<f64, Error> {
        if !self.separator() && !self.is_text {
            return Err(self.at.expected("a space and a number"));
        }
        let start = self.at;
        number::float(self.at.word()).ok_or_else(|| start.expected("a number"))
    }

    fn timestamp(&mut self) -> Result<Option<i64>, Error> {
        let before = self.at;
        if !self.separator() || self.at.is_at_line_end() || self.at.peek() == Some(b'#') {
            self.at = before;
            return Ok(None);
        }
        let start = self.at;
        let word = self.at.word();
        if self.is_text {
            match word.parse() {
                Ok(ms) if !word.starts_with(['+', '-']) => Ok(Some(ms)),
                _ => Err(start.expected("a timestamp in whole milliseconds")),
            }
        } else {
            let ms =
                number::float(word).map(|seconds| seconds * 1000.0).filter(|ms| ms.abs() < i64::MAX as f64);
            ms.map(|ms| Some(ms as i64)).ok_or_else(|| start.expected("a timestamp in seconds"))
        }
    }

    /// Adds the sample of the line that begins at `start`, unless its series already has a sample.
    fn add(&mut self, start: Cursor<'a>, value: f64, timestamp: Option<i64>) -> Result<(), Error> {
        for (name, value) in &mut self.labels {
            if self.numeric_label == Some(name.as_ref())
                && let Some(number) = number::float(value)
            {
                *value = Cow::Owned(number::canonical(number));
            }
        }
        let metric = self.last.0.as_ref();
        if self.labels.len() >= LABELS_MAX {
            return Err(series_too_large(start, metric, &format!("more than {LABELS_MAX} labels")));
        }
        let own = self.labels.iter().map(|(name, value)| (name.as_ref(), value.as_ref()));
        let mut pairs: Vec<(&str, &str)> = [(NAME, metric)].into_iter().chain(own).collect();
        if pairs.iter().map(|(name, value)| name.len() + value.len()).sum::<usize>() > LABEL_BYTES_MAX {
            return Err(series_too_large(
                start,
                metric,
                &format!("more than {LABEL_BYTES_MAX} bytes of labels"),
            ));
        }
        pairs.sort_unstable_by_key(|(name, _)| *name);
        if let Some(twice) = pairs.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            let what = format!("the label {} twice: expected it once", excerpt(twice[0].0));
            return Err(Error::Parse(series_fault(start, metric, &what)));
        }
        let labels = Labels::new(pairs);
        if self.seen.insert(labels.clone()) {
            if self.labels.iter().any(|(name, value)| value.is_empty() && name == "instance") {
                self.out.without_instance.push(self.out.samples.len());
            }
            if self.out.samples.len() >= self.samples_max {
                let most = self.samples_max;
                return Err(Error::TooLarge(format!(
                    "there are more than {most} samples: keep fewer metrics"
                )));
            }
            self.out.samples.push((labels, value, timestamp));
        }
        Ok(())
    }
}

fn series_too_large(start: Cursor<'_>, metric: &str, what: &str) -> Error {
    Error::TooLarge(series_fault(start, metric, what) + ": drop that metric, or change the exporter")
}

fn series_fault(start: Cursor<'_>, metric: &str, what: &str) -> String {
    format!("line {}: a series of {} has {what}", start.line_number(), excerpt(metric))
}
