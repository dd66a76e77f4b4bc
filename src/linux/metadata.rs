//! The type and the help text of each metric.

use rscaler_labels::Metadata;

/// Each line has the name of a metric without `node_`, and its help text. A name that ends with `*` is a prefix. The first matching line
/// is used.
///
/// A line `## GROUP | TEXT` begins the metrics of a group, or of another topic, for `docs/reference/metrics.md`. It matches no name. A line
/// without the text continues an earlier group.
const HELP: &str = include_str!("help.txt");

/// Returns the type and the help text of a metric of this crate, or `None` for other names.
pub fn metadata(metric: &str) -> Option<Metadata> {
    let name = metric.strip_prefix("node_").or(metric.starts_with("namedprocess_").then_some(metric))?;
    let help =
        HELP.lines().filter_map(|line| line.split_once(' ')).find_map(|(pattern, help)| {
            match pattern.strip_suffix('*') {
                Some(prefix) => name.strip_prefix(prefix).map(|rest| help.replace('*', rest)),
                None => (pattern == name).then(|| help.to_string()),
            }
        })?;
    let kind = if name.ends_with("_total") {
        "counter"
    } else if ["netstat_", "vmstat_", "zfs_"].iter().any(|prefix| name.starts_with(prefix)) {
        // The type is unknown, because the files behind these metrics mix counters and gauges.
        "unknown"
    } else {
        "gauge"
    };
    Some(Metadata { metric: metric.to_string(), kind: kind.to_string(), help, unit: String::new() })
}
