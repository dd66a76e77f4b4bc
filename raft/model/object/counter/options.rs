//! The settings that were added to counters of the types `linux` and `scrape` after their first release.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::filter::{check_patterns, fits};
use super::logs::{WatchedLog, check_logs};
use crate::level::EVIDENCE;
use crate::{ValidationErrors, Value, stored};

const NAMES_MAX: usize = 100;
const HEADERS_MAX: usize = 32;

/// What a counter of type `linux` reads besides its groups, and what it leaves out.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct LinuxOptions {
    /// Names or patterns of systemd units that are always read, and not only while they have failed.
    pub units: Vec<String>,
    /// Names of programs whose processes are counted.
    pub processes: Vec<String>,
    /// The directory with text files, in place of the usual ones.
    pub textfile_directory: Option<String>,
    /// Disks and network devices that match one of these regular expressions are not read.
    pub exclude_devices: Vec<String>,
    /// Mount points that match one of these regular expressions are not read.
    pub exclude_mounts: Vec<String>,
    /// Whether the devices and mounts of containers are read. With `None`, the default depends on when the counter was created.
    pub containers: Option<bool>,
    /// The logs whose matching lines are counted.
    #[since(EVIDENCE)]
    pub logs: Vec<WatchedLog>,
}

impl LinuxOptions {
    /// Returns the compile errors of the exclusion patterns, each with its field, as [`super::MetricFilter::mistakes`] does for a filter.
    pub fn mistakes(&self) -> Vec<(&'static str, String)> {
        let both = self.exclusions().into_iter().filter(|(_, patterns)| fits(patterns));
        both.filter_map(|(pointer, patterns)| {
            Some((pointer, rscaler_labels::any_of(patterns).err()?.to_string()))
        })
        .collect()
    }

    fn exclusions(&self) -> [(&'static str, &[String]); 2] {
        [("/exclude_devices", &self.exclude_devices), ("/exclude_mounts", &self.exclude_mounts)]
    }

    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        check_names(
            errors,
            "/units",
            &self.units,
            is_unit,
            "a unit such as `nginx` or `postgresql@15-main`, or a pattern such as `worker@*`",
        );
        let program = "a program as `ps -e` names it, such as `nginx`: no path, and no pattern";
        check_names(errors, "/processes", &self.processes, is_program, program);
        if let Some(directory) = &self.textfile_directory {
            errors.word("/textfile_directory", directory);
            errors.require(directory.starts_with('/'), "/textfile_directory", "a path that begins with `/`");
        }
        for (pointer, patterns) in self.exclusions() {
            check_patterns(errors, pointer, patterns, |pattern| {
                pattern.contains('*') && !pattern.contains(['.', ']', ')', '\\'])
            });
        }
        check_logs(errors, &self.logs);
    }
}

fn is_program(name: &str) -> bool {
    (1..=255).contains(&name.len())
        && !name.contains(char::is_control)
        && !name.starts_with('/')
        && !name.contains('*')
}

pub(super) fn is_unit(name: &str) -> bool {
    let is_template = name.ends_with('@') || name.contains("@.");
    let has_valid_characters = name.chars().all(|c| c.is_ascii_alphanumeric() || r":-_.@\*".contains(c));
    (1..=255).contains(&name.len()) && has_valid_characters && !is_template
}

fn check_names(
    errors: &mut ValidationErrors,
    pointer: &str,
    names: &[String],
    is_right: impl Fn(&str) -> bool,
    wanted: &str,
) {
    errors.require(names.len() <= NAMES_MAX, pointer, "at most 100");
    for (position, name) in names.iter().enumerate().take(NAMES_MAX) {
        errors.require(is_right(name), &format!("{pointer}/{position}"), wanted);
    }
}

/// Defines how a counter of type `scrape` sends its request, and how it interprets the response.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct ScrapeOptions {
    /// Whether the labels `job` and `instance` that the exporter sends are kept.
    pub honor_labels: bool,
    /// Further headers of each request.
    pub headers: BTreeMap<String, Value>,
    /// The label `instance`, in which `{host}` and `{node}` are replaced.
    pub instance: Option<String>,
    /// The HTTP statuses with which a probe succeeds. If the list is empty, any 2xx status succeeds.
    pub expect_status: Vec<u16>,
    /// What the answer to a probe must contain.
    pub expect_text: Option<String>,
    /// Whether the URL is one of `tcp://`, which older peers refuse.
    pub is_tcp: bool,
    /// Whether rscaler has derived the counter from the field `health` of a cluster.
    #[since(crate::level::SAFE_RELEASES)]
    pub is_derived: bool,
}

impl ScrapeOptions {
    pub(super) fn check(&self, errors: &mut ValidationErrors, is_probe: bool) {
        errors.require(self.headers.len() <= HEADERS_MAX, "/headers", "at most 32");
        for (name, value) in self.headers.iter().take(HEADERS_MAX) {
            check_header(errors, name, value);
        }
        if let Some(instance) = &self.instance {
            errors.word("/instance", instance);
            let rest = instance.replace("{host}", "").replace("{node}", "");
            errors.require(
                !rest.contains(['{', '}']),
                "/instance",
                "only `{host}` and `{node}` are replaced",
            );
        }
        let are_statuses = self.expect_status.iter().all(|status| (200..600).contains(status));
        errors.require(
            are_statuses && self.expect_status.len() <= 64,
            "/expect_status",
            "up to 64 statuses, 200 to 599",
        );
        if let Some(text) = &self.expect_text {
            errors.require((1..=1024).contains(&text.len()), "/expect_text", "1 to 1024 bytes");
        }
        let needs_probe = "this goes with `probe: true`";
        errors.require(is_probe || self.expect_status.is_empty(), "/expect_status", needs_probe);
        errors.require(is_probe || self.expect_text.is_none(), "/expect_text", needs_probe);
        errors.require(!is_probe || !self.honor_labels, "/honor_labels", "a probe reads no labels");
    }
}

pub(crate) fn check_header(errors: &mut ValidationErrors, name: &str, value: &Value) {
    let is_name = (1..=128).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    if !is_name {
        return errors.fail("/headers", format!("`{name:.80}` is not the name of a header"));
    }
    let pointer = format!("/headers/{name}");
    match name.to_ascii_lowercase().as_str() {
        "connection" | "content-length" | "transfer-encoding" | "accept-encoding" | "upgrade" => {
            errors.fail(&pointer, "rscaler sets this itself");
        }
        "authorization" | "proxy-authorization" | "cookie" => errors.secret(&pointer, Some(value)),
        _ => {}
    }
    if let Value::Inline(text) = value {
        errors.word(&pointer, text);
    }
}
