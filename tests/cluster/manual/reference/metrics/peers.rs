//! Lists the metrics in a peer's `/metrics`. They are read from the source, because a peer shows some of them only after hours, or only
//! with certain objects.
//!
//! A comment `// Manual: TEXT` above a definition adds its text to the metric's help. The encoder appends `_total` to the name of a
//! counter, so a counter whose name lacks that suffix in the source has the comment `// Manual (counter): TEXT`.

use std::collections::BTreeMap;

use regex::Regex;
use rscaler_test_support::plane::{Plane, http_client};

use crate::manual::assert_none;
use crate::manual::reference::{source, table};

const FILES: [&str; 5] = [
    "api/queries/forward/report.rs",
    "api/server/metrics.rs",
    "api/server/metrics/fleet.rs",
    "src/metrics/lib.rs",
    "src/program/server/api.rs",
];

/// A name that is directly followed by its help.
const NAME_AND_HELP: &str = r#""(?<name>[a-z_]+)",\s*"(?<help>[A-Z][^"]*)""#;
/// A variable `help`, and the name in the next string.
const HELP_AND_NAME: &str = r#"let help =\s*"(?<earlier_help>[^"]+)";[^"]*"(?<later_name>[a-z_]+)""#;
/// A comment for the manual, which may continue on further lines.
const NOTE: &str = r"// Manual(?<counter> \(counter\))?:(?<text>.*(\n\s*//.*)*)";

pub(super) fn section() -> String {
    let introduction = "\n## Peers\n\n\
         Each peer serves its own metrics at `/metrics`, to a viewer's token. A counter of type `peers` stores them, with the peer's name in \
         the label `instance`.\n";
    let rows = meanings().into_iter().map(|(name, meaning)| [format!("`{name}`"), meaning]);
    introduction.to_string() + &table(["Metric", "Meaning"], rows)
}

/// The meaning of each metric, by its full name.
fn meanings() -> BTreeMap<String, String> {
    FILES.into_iter().flat_map(|path| defined_in(&source::text_of(path))).collect()
}

fn defined_in(code: &str) -> Vec<(String, String)> {
    let definition = Regex::new(&format!("{NAME_AND_HELP}|{HELP_AND_NAME}")).unwrap();
    let note = Regex::new(NOTE).unwrap();
    let mut metrics = Vec::new();
    let mut previous_end = 0;
    for found in definition.captures_iter(code) {
        let name = found.name("name").or(found.name("later_name")).unwrap().as_str();
        let help = found.name("help").or(found.name("earlier_help")).unwrap().as_str();
        let mut name = format!("rscaler_{}", name.trim_start_matches("rscaler_"));
        let mut meaning = format!("{}.", help.trim_end_matches('.'));

        let place = found.get(0).unwrap();
        if let Some(note) = note.captures(&code[previous_end..place.start()]) {
            meaning += &note["text"].replace("// ", "");
            if note.name("counter").is_some() {
                name += "_total";
            }
        }
        previous_end = place.end();
        metrics.push((name, meaning));
    }
    metrics
}

/// This test notices a metric that is defined in another file or in another form, and a counter without its comment.
#[tokio::test]
#[ignore = "slow"]
async fn the_manual_has_each_metric_that_a_peer_serves() {
    let plane = Plane::start(1).await;
    let request = http_client().build().unwrap().get(plane.peers[0].url() + "/metrics");
    let served = request.bearer_auth(&plane.token).send().await.unwrap().text().await.unwrap();
    let families = served.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' '));
    let names: Vec<String> = families
        .map(|(name, kind)| if kind == "counter" { format!("{name}_total") } else { name.to_string() })
        .collect();
    assert!(!names.is_empty(), "{served}");

    let described = meanings();
    let missing = names.iter().filter(|name| !described.contains_key(*name));
    assert_none(missing.map(|name| format!("no definition of `{name}` was found in {FILES:?}")));
}
