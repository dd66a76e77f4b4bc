//! Lists the metrics whose names are constants, with the doc comments of these constants.

use syn::Item;

use crate::manual::reference::{source, table};

pub(super) fn of_probes() -> String {
    let introduction = "\n## Probes\n\n\
         The label `instance` of a [probe](../guides/counters.md#probe-a-url-or-a-port) is its URL, or `HOST:PORT` for `tcp://`.\n";
    introduction.to_string() + &table(["Metric", "Meaning"], rows_of("src/scrape/probe.rs", "probe_"))
}

pub(super) fn of_current_state() -> String {
    let introduction = "\n## The current state\n\n\
         These metrics are for joins with other series. They are not stored, so they show the current state for any time that you query. Select them by their exact names, because a regular expression does not find them.\n";
    let files = ["api/queries/querier/unstored.rs", "api/queries/querier/planned_reboots.rs"];
    let rows = files.into_iter().flat_map(|path| rows_of(path, "rscaler_"));
    introduction.to_string() + &table(["Metric", "Meaning"], rows)
}

/// Returns a row for each constant whose value begins with `prefix`, and checks that the file has no other such strings.
fn rows_of(path: &str, prefix: &str) -> Vec<[String; 2]> {
    let rows = source::items_of(path).into_iter().filter_map(|item| {
        let Item::Const(constant) = item else { return None };
        let name = source::string_in(&constant.expr).filter(|name| name.starts_with(prefix))?;
        Some([format!("`{name}`"), source::description(&constant.ident, &constant.attrs)])
    });
    let rows: Vec<_> = rows.collect();
    let literals = source::text_of(path).matches(&format!("\"{prefix}")).count();
    assert_eq!(rows.len(), literals, "each metric in {path} needs a constant with a doc comment");
    rows
}
