//! Grafana's names of units.

use crate::notes::Notes;

/// Each unit of rscaler, with Grafana's names for it.
const UNITS: &[(&str, &[&str])] = &[
    ("", &["", "short", "sishort", "sci", "bool", "bool_yes_no", "bool_on_off"]),
    ("none", &["none", "locale", "string"]),
    ("ago-ms", &["dateTimeFromNow"]),
    ("%", &["percent", "humidity"]),
    ("ratio", &["percentunit"]),
    ("bytes", &["bytes", "decbytes"]),
    ("bits", &["bits", "decbits"]),
    ("bytes/s", &["Bps", "binBps"]),
    ("bits/s", &["bps", "binbps"]),
    ("KiB", &["kbytes"]),
    ("MiB", &["mbytes"]),
    ("GiB", &["gbytes"]),
    ("TiB", &["tbytes"]),
    ("PiB", &["pbytes"]),
    ("kB", &["deckbytes"]),
    ("MB", &["decmbytes"]),
    ("GB", &["decgbytes"]),
    ("TB", &["dectbytes"]),
    ("PB", &["decpbytes"]),
    ("KiB/s", &["KiBs"]),
    ("MiB/s", &["MiBs"]),
    ("GiB/s", &["GiBs"]),
    ("kB/s", &["KBs"]),
    ("MB/s", &["MBs"]),
    ("GB/s", &["GBs"]),
    ("kbit/s", &["Kbits"]),
    ("Mbit/s", &["Mbits"]),
    ("Gbit/s", &["Gbits"]),
    ("ns", &["ns"]),
    ("µs", &["µs"]),
    ("ms", &["ms", "dtdurationms", "clockms"]),
    ("s", &["s", "dtdurations", "dthms", "dtdhms", "clocks"]),
    ("min", &["m"]),
    ("h", &["h"]),
    ("d", &["d"]),
    ("/s", &["cps", "ops", "reqps", "rps", "wps", "iops", "eps", "mps", "recps", "rowsps", "pps"]),
    ("/min", &["cpm", "opm", "reqpm", "rpm", "wpm", "epm", "mpm", "recpm", "rowspm"]),
    ("Hz", &["hertz", "rothz"]),
    ("rpm", &["rotrpm"]),
    ("°C", &["celsius"]),
    ("°F", &["fahrenheit"]),
    ("K", &["kelvin"]),
    ("W", &["watt"]),
    ("kW", &["kwatt"]),
    ("mW", &["mwatt"]),
    ("Wh", &["watth"]),
    ("kWh", &["kwatth"]),
    ("J", &["joule"]),
    ("V", &["volt"]),
    ("mV", &["mvolt"]),
    ("VA", &["voltamp"]),
    ("A", &["amp"]),
    ("mA", &["mamp"]),
    ("hPa", &["pressurehpa", "pressurembar"]),
];

/// The prefixes of the Grafana units that rscaler does not have.
const FAMILIES: &str = "accF accG accM area conm conp flow force hex length mass pressure timeticks velocity";

/// Converts a unit of Grafana to one of rscaler. As in Grafana, an unknown word is shown as the unit itself.
pub(crate) fn convert(unit: &str, notes: &mut Notes) -> String {
    if let Some((ours, _)) = UNITS.iter().find(|(_, theirs)| theirs.contains(&unit)) {
        return (*ours).to_string();
    }
    if unit.starts_with("dateTime") || unit.starts_with("time:") {
        return "date-ms".to_string();
    }
    let prefixes = ["suffix:", "prefix:", "count:", "si:", "currency:", "currency"];
    if let Some(word) = prefixes.into_iter().find_map(|prefix| unit.strip_prefix(prefix)) {
        return word.trim().to_string();
    }
    let is_lacking = FAMILIES.split(' ').any(|family| unit.starts_with(family));
    notes.add_if(is_lacking, format!("the unit `{unit}`: the plain number is shown"));
    if is_lacking { String::new() } else { unit.trim().to_string() }
}

/// The words for 0 and 1, if Grafana's unit has any.
pub(crate) fn words(unit: &str) -> &'static [&'static str] {
    match unit {
        "bool" => &["False", "True"],
        "bool_yes_no" => &["No", "Yes"],
        "bool_on_off" => &["Off", "On"],
        _ => &[],
    }
}

/// The value that is 100 % in one of Grafana's units.
pub(crate) fn whole(unit: &str) -> Option<f64> {
    match unit {
        "percent" => Some(100.0),
        "percentunit" => Some(1.0),
        _ => None,
    }
}
