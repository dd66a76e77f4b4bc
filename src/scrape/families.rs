//! Collects the metadata from the lines `HELP`, `TYPE` and `UNIT`.

use std::borrow::Cow;
use std::collections::HashMap;

use foldhash::fast::RandomState;
use rscaler_labels::Metadata;

use crate::Format;
use crate::cursor::unescape;

/// The metadata of at most this many families is kept. The samples of further families are still read.
const FAMILIES_MAX: usize = 100_000;

/// A help text or a unit that has more bytes than this is truncated.
const TEXT_BYTES_MAX: usize = 1024;

/// The name of a series may consist of its family's name, an underscore, and one of these suffixes.
const SUFFIXES: [&str; 8] = ["total", "bucket", "sum", "count", "created", "gsum", "gcount", "info"];

#[derive(Default)]
pub(crate) struct Families<'a>(HashMap<Cow<'a, str>, Family<'a>, RandomState>);

#[derive(Default)]
pub(crate) struct Family<'a> {
    pub(crate) kind: Option<&'a str>,
    /// The help text, which is still escaped.
    pub(crate) help: &'a str,
    pub(crate) unit: &'a str,
    is_kept: bool,
}

impl<'a> Families<'a> {
    pub(crate) fn describe(&mut self, name: Cow<'a, str>, change: impl FnOnce(&mut Family<'a>)) {
        if self.0.len() < FAMILIES_MAX {
            change(self.0.entry(name).or_default());
        }
    }

    /// Notes that series with this name are kept.
    pub(crate) fn keep(&mut self, name: &str) {
        let stem =
            name.rsplit_once('_').filter(|(_, suffix)| SUFFIXES.contains(suffix)).map(|(stem, _)| stem);
        for name in [name].into_iter().chain(stem) {
            if let Some(family) = self.0.get_mut(name) {
                family.is_kept = true;
                return;
            }
        }
    }

    /// Returns the metadata of the families that have a kept series, ordered by name.
    pub(crate) fn into_metadata(self, format: Format) -> Vec<Metadata> {
        let kept = self.0.into_iter().filter(|(_, family)| family.is_kept);
        let mut metadata: Vec<_> = kept
            .map(|(name, family)| Metadata {
                metric: name.into_owned(),
                kind: family.kind.unwrap_or("unknown").to_string(),
                help: unescape(truncated(family.help), format == Format::OpenMetrics),
                unit: truncated(family.unit).to_string(),
            })
            .collect();
        metadata.sort_unstable();
        metadata
    }
}

fn truncated(text: &str) -> &str {
    &text[..text.floor_char_boundary(TEXT_BYTES_MAX)]
}
