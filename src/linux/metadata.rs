//! The type and the help text of each metric.

use rscaler_labels::Metadata;

/// On each line a name without `node_`, and its help. A name that ends with `*` is a prefix. The first line that fits counts.
const HELP: &str = include_str!("help.txt");

/// What a metric of this crate measures. `None` for other names.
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
        // These files mix counters and gauges.
        "unknown"
    } else {
        "gauge"
    };
    Some(Metadata { metric: metric.to_string(), kind: kind.to_string(), help, unit: String::new() })
}
