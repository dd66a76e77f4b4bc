//! The units of systemd, as `systemd.sh` prints them.

use std::collections::BTreeSet;

use wildmatch::WildMatch;

use crate::output::{Output, number, quote};
use crate::samples::Samples;

const STATES: [&str; 5] = ["active", "activating", "deactivating", "inactive", "failed"];
/// The status of `timeout` for a command that it has ended.
const TIMED_OUT: &str = "124";

pub(crate) fn parse(output: &Output<'_>, samples: &mut Samples<'_>) {
    let text = output.text("systemd");
    if let Some(status) = property(text, "Error") {
        let why = if status == TIMED_OUT {
            "did not answer within 2 s"
        } else {
            "fails for this login, and may need D-Bus"
        };
        let remedy = "to do without, add `drop: [node_systemd_.*]` to the counter";
        return samples.trouble(format!("units are not watched: `systemctl` {why}; {remedy}"));
    }
    let mut failed = BTreeSet::new();
    for unit in text.split("\n\n") {
        let (Some(name), Some(state)) = (property(unit, "Id"), property(unit, "ActiveState")) else {
            continue;
        };
        // A unit that reloads its configuration goes on working.
        let state = if matches!(state, "reloading" | "refreshing") { "active" } else { state };
        let kind = property(unit, "Type").unwrap_or_default();
        for known in STATES {
            samples.add(
                "systemd_unit_state",
                &[("name", name), ("state", known), ("type", kind)],
                f64::from(known == state),
            );
        }
        samples.add(
            "systemd_service_restart_total",
            &[("name", name)],
            property(unit, "NRestarts").and_then(number),
        );
        if state == "failed" {
            failed.insert(name);
        } else if property(unit, "LoadState") == Some("not-found") {
            samples.trouble(format!("there is no unit {}", quote(name)));
        }
    }
    samples.add("systemd_units", &[("state", "failed")], property(text, "Done").map(|_| failed.len() as f64));
}

/// systemd forgets a unit that is stopped, and says nothing about a pattern that matches none.
pub(crate) fn check_patterns(output: &Output<'_>, units: &[String], samples: &mut Samples<'_>) {
    let text = output.text("systemd");
    let is_unmatched = |pattern: &&String| {
        let pattern = WildMatch::new(pattern);
        !text.lines().filter_map(|line| line.strip_prefix("Id=")).any(|name| pattern.matches(name))
    };
    if property(text, "Done").is_some()
        && property(text, "Error").is_none()
        && let Some(pattern) = units.iter().filter(|unit| unit.contains('*')).find(is_unmatched)
    {
        samples.trouble(format!("no loaded unit matches {pattern}"));
    } else if output.section("systemd").is_none() && !units.is_empty() {
        samples.trouble(
            "`units` are not watched: the host runs no systemd, or the counter drops `node_systemd_*`".into(),
        );
    }
}

fn property<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
}
