//! Grafana's names of units.

use std::collections::BTreeMap;

use crate::notes::Notes;

/// Our unit, and Grafana's for it.
const UNITS: &[(&str, &[&str])] = &[
    ("", &["", "none", "short", "sishort", "locale", "sci", "string", "bool", "bool_yes_no", "bool_on_off"]),
    ("%", &["percent"]),
    ("ratio", &["percentunit"]),
    ("bytes", &["bytes", "decbytes"]),
    ("bits", &["bits", "decbits"]),
    ("bytes/s", &["Bps", "binBps"]),
    ("bits/s", &["bps", "binbps"]),
    ("KiB", &["kbytes"]),
    ("MiB", &["mbytes"]),
    ("GiB", &["gbytes"]),
    ("kB", &["deckbytes"]),
    ("MB", &["decmbytes"]),
    ("GB", &["decgbytes"]),
    ("kB/s", &["KBs"]),
    ("MB/s", &["MBs"]),
    ("kbit/s", &["Kbits"]),
    ("Mbit/s", &["Mbits"]),
    ("ns", &["ns"]),
    ("µs", &["µs"]),
    ("ms", &["ms", "dtdurationms", "clockms"]),
    ("s", &["s", "dtdurations", "dthms", "dtdhms", "clocks"]),
    ("min", &["m"]),
    ("h", &["h"]),
    ("d", &["d"]),
    ("/s", &["cps", "ops", "reqps", "rps", "wps", "iops", "eps", "mps", "recps", "rowsps", "pps"]),
    ("/min", &["cpm", "opm", "reqpm", "rpm", "wpm"]),
    ("Hz", &["hertz", "rothz"]),
    ("rpm", &["rotrpm"]),
    ("°C", &["celsius"]),
    ("°F", &["fahrenheit"]),
    ("W", &["watt"]),
    ("V", &["volt"]),
    ("A", &["amp"]),
];

pub(crate) fn convert(unit: &str, notes: &mut Notes) -> String {
    let known = UNITS.iter().find(|(_, theirs)| theirs.contains(&unit)).map(|(ours, _)| *ours);
    let known = known.or_else(|| unit.strip_prefix("suffix:").or(unit.strip_prefix("count:")));
    notes.add_if(known.is_none(), format!("the unit `{unit}`: the plain number is shown"));
    known.unwrap_or_default().trim().to_string()
}

/// The words for 0 and 1, if Grafana's unit has any.
pub(crate) fn words(unit: &str) -> BTreeMap<String, String> {
    let words = match unit {
        "bool" => ["False", "True"],
        "bool_yes_no" => ["No", "Yes"],
        "bool_on_off" => ["Off", "On"],
        _ => return BTreeMap::new(),
    };
    ["0", "1"].map(String::from).into_iter().zip(words.map(String::from)).collect()
}

/// The value that is 100 % in one of our units.
pub(crate) fn whole(unit: &str) -> Option<f64> {
    match unit {
        "%" => Some(100.0),
        "ratio" => Some(1.0),
        _ => None,
    }
}
