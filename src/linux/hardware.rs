//! Frequencies, interrupts, errors of memory, thermal zones and power supplies.

use crate::output::{Folder, Output, number, rows};
use crate::samples::Samples;

pub(crate) fn cpufreq(output: &Output<'_>, samples: &mut Samples<'_>) {
    let metrics = [
        ("cpufreq/cpuinfo_cur_freq", "cpu_frequency_hertz"),
        ("cpufreq/cpuinfo_max_freq", "cpu_frequency_max_hertz"),
        ("cpufreq/cpuinfo_min_freq", "cpu_frequency_min_hertz"),
        ("cpufreq/scaling_cur_freq", "cpu_scaling_frequency_hertz"),
        ("cpufreq/scaling_max_freq", "cpu_scaling_frequency_max_hertz"),
        ("cpufreq/scaling_min_freq", "cpu_scaling_frequency_min_hertz"),
    ];
    for (cpu, files) in output.folders("sys/devices/system/cpu/cpu") {
        for (file, name) in metrics {
            samples.add(name, &[("cpu", cpu)], files.number(file).map(|kilohertz| kilohertz * 1e3));
        }
    }
}

pub(crate) fn interrupts(output: &Output<'_>, samples: &mut Samples<'_>) {
    let Some((heading, table)) = output.text("proc/interrupts").split_once('\n') else { return };
    let cpus: Vec<_> = heading.split_ascii_whitespace().map(|cpu| cpu.trim_start_matches("CPU")).collect();
    for (kind, words) in rows(table) {
        let kind = kind.trim_end_matches(':');
        let words: Vec<_> = words.collect();
        // Rows such as ERR have one number for all processors, and no description.
        let Some((counts, about @ [first, rest @ ..])) = words.split_at_checked(cpus.len()) else { continue };
        let (info, devices) = if number(kind).is_some() {
            (first.to_string(), rest.join(" "))
        } else {
            (about.join(" "), String::new())
        };
        for (cpu, count) in cpus.iter().zip(counts) {
            let labels = [("cpu", *cpu), ("devices", &devices), ("info", &info), ("type", kind)];
            samples.add("interrupts_total", &labels, number(count));
        }
    }
}

pub(crate) fn edac(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (controller, files) in output.folders("sys/devices/system/edac/mc/mc") {
        for (path, text) in files.0 {
            let (row, file) =
                path.strip_prefix("csrow").and_then(|path| path.split_once('/')).unwrap_or(("", path));
            let (name, row) = match (file, row) {
                ("ce_count", "") => ("edac_correctable_errors_total", ""),
                ("ue_count", "") => ("edac_uncorrectable_errors_total", ""),
                ("ce_count", _) => ("edac_csrow_correctable_errors_total", row),
                ("ue_count", _) => ("edac_csrow_uncorrectable_errors_total", row),
                ("ce_noinfo_count", _) => ("edac_csrow_correctable_errors_total", "unknown"),
                ("ue_noinfo_count", _) => ("edac_csrow_uncorrectable_errors_total", "unknown"),
                _ => continue,
            };
            samples.add(name, &[("controller", controller), ("csrow", row)], number(text));
        }
    }
}

pub(crate) fn thermal_zone(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (zone, files) in output.folders("sys/class/thermal/thermal_zone") {
        let labels = [("type", files.text("type")), ("zone", zone)];
        samples.add("thermal_zone_temp", &labels, files.number("temp").map(|n| n / 1e3));
    }
    for (name, files) in output.folders("sys/class/thermal/cooling_device") {
        let labels = [("name", name), ("type", files.text("type"))];
        samples.add("cooling_device_cur_state", &labels, files.number("cur_state"));
        samples.add("cooling_device_max_state", &labels, files.number("max_state"));
    }
}

/// Each entry has a property of a power supply, its metric, and how many units of the property make one unit of the metric.
const SUPPLY_PROPERTIES: &[(&str, &str, f64)] = &[
    ("CAPACITY", "power_supply_capacity", 1.0),
    ("CHARGE_FULL", "power_supply_charge_full", 1e6),
    ("CHARGE_FULL_DESIGN", "power_supply_charge_full_design", 1e6),
    ("CHARGE_NOW", "power_supply_charge_ampere", 1e6),
    ("CURRENT_NOW", "power_supply_current_ampere", 1e6),
    ("CYCLE_COUNT", "power_supply_cyclecount", 1.0),
    ("ENERGY_FULL", "power_supply_energy_full", 1e6),
    ("ENERGY_FULL_DESIGN", "power_supply_energy_full_design", 1e6),
    ("ENERGY_NOW", "power_supply_energy_watthour", 1e6),
    ("ONLINE", "power_supply_online", 1.0),
    ("POWER_NOW", "power_supply_power_watt", 1e6),
    ("PRESENT", "power_supply_present", 1.0),
    ("TEMP", "power_supply_temp_celsius", 10.0),
    ("VOLTAGE_MIN_DESIGN", "power_supply_voltage_min_design", 1e6),
    ("VOLTAGE_NOW", "power_supply_voltage_volt", 1e6),
];

pub(crate) fn power_supplies(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (name, files) in output.folders("sys/class/power_supply/") {
        let lines = files.text("uevent").lines();
        let properties =
            Folder(lines.filter_map(|line| line.strip_prefix("POWER_SUPPLY_")?.split_once('=')).collect());
        let supply = ("power_supply", name);
        for (property, metric, per_unit) in SUPPLY_PROPERTIES {
            samples.add(metric, &[supply], properties.number(property).map(|n| n / per_unit));
        }
        let texts = [
            "capacity_level",
            "charge_type",
            "health",
            "manufacturer",
            "model_name",
            "scope",
            "serial_number",
            "status",
            "technology",
            "usb_type",
        ];
        let texts = texts.map(|label| (label, properties.text(&label.to_ascii_uppercase()).trim()));
        samples.add(
            "power_supply_info",
            &[&texts[..], &[supply, ("type", files.text("type"))]].concat(),
            1.0,
        );
    }
}
