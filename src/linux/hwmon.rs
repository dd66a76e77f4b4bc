//! Sensors for temperature, fans, voltage and power.

use std::collections::HashMap;

use crate::output::{Folder, Output, number};
use crate::samples::Samples;

const SENSOR_KINDS: &[&str] =
    &["cpu", "curr", "energy", "fan", "humidity", "in", "intrusion", "power", "pwm", "temp"];

pub(crate) fn parse(output: &Output<'_>, samples: &mut Samples<'_>) {
    let chips = output.folders("sys/class/hwmon/");
    let mut uses = HashMap::new();
    for (folder, files) in &chips {
        let chip = chip_name(folder, files);
        *uses.entry((chip.clone(), Some(files.text("name")))).or_insert(0) += 1;
        *uses.entry((chip, None)).or_insert(0) += 1;
    }
    for (folder, files) in &chips {
        let chip = chip_name(folder, files);
        let name = files.text("name");
        // One device may have several chips. The chip's name or folder is then appended to keep the label unique.
        let is_unique = |name| uses.get(&(chip.clone(), name)) == Some(&1);
        let chip = if is_unique(None) {
            chip.clone()
        } else if is_unique(Some(name)) && !name.is_empty() {
            format!("{chip}_{}", clean(name))
        } else {
            format!("{chip}_{}", clean(folder))
        };
        if !name.is_empty() {
            samples.add("hwmon_chip_names", &[("chip", &chip), ("chip_name", &clean(name))], 1.0);
        }
        for (path, text) in &files.0 {
            sensor_file(&chip, path.strip_prefix("device/").unwrap_or(path), text, files, samples);
        }
    }
}

/// Names a chip by the path of its device if possible, because the numbers of the folders change between boots.
fn chip_name(folder: &str, files: &Folder<'_>) -> String {
    let mut parts: Vec<_> = files.text("device").rsplit('/').take(2).map(clean).collect();
    parts.retain(|part| !part.is_empty());
    parts.reverse();
    let names = [parts.join("_"), clean(files.text("name")), clean(folder)];
    names.into_iter().find(|name| !name.is_empty()).unwrap_or_default()
}

fn clean(name: &str) -> String {
    let name = name.to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric() && c != ':', "_");
    name.trim_matches('_').to_string()
}

/// `file` is like `temp1_input`: a kind of sensor, its number, and a property.
fn sensor_file(chip: &str, file: &str, text: &str, files: &Folder<'_>, samples: &mut Samples<'_>) {
    let (sensor, property) = file.split_once('_').unwrap_or((file, ""));
    let kind = sensor.trim_end_matches(|c: char| c.is_ascii_digit());
    if !SENSOR_KINDS.contains(&kind) {
        return;
    }
    let labels = [("chip", chip), ("sensor", sensor)];
    if property == "label" {
        return samples.add("hwmon_sensor_label", &[labels[0], labels[1], ("label", text)], 1.0);
    }
    let (unit, per_unit) = match (kind, property) {
        (_, "alarm" | "fault") | ("temp", "type") => ("", 1.0),
        (_, "beep") => ("_enabled", 1.0),
        ("in" | "cpu", _) => ("_volts", 1e3),
        ("temp", _) => ("_celsius", 1e3),
        ("curr", _) => ("_amps", 1e3),
        ("energy", _) => ("_joule_total", 1e6),
        ("power", "accuracy") | ("humidity", _) => ("", 1e6),
        ("power", _) if property.starts_with("average_interval") => ("_seconds", 1e3),
        ("power", _) => ("_watt", 1e6),
        ("fan", "input" | "min" | "max" | "target") => ("_rpm", 1.0),
        _ => ("", 1.0),
    };
    let is_main = property.is_empty() || property == "input" && !files.0.contains_key(sensor);
    let name = if is_main {
        format!("hwmon_{kind}{unit}")
    } else {
        format!("hwmon_{kind}_{}{unit}", clean(property))
    };
    samples.add(&name, &labels, number(text).map(|n| n / per_unit));
}
