//! One unit, as `systemctl show` prints it, and whether it is meant to run.

use wildmatch::WildMatch;

use crate::output::number;

/// If a service of the distribution exits by itself within this time, it counts as a job that ran once at boot.
const BOOT_JOB_MICROSECONDS: f64 = 60e6;

/// The properties of a unit, as lines of the form `NAME=VALUE`.
#[derive(Clone, Copy)]
pub(super) struct Unit<'a> {
    text: &'a str,
    pub(super) name: &'a str,
    pub(super) state: &'a str,
}

/// Whether an inactive unit should be running.
#[derive(PartialEq, Debug)]
pub(super) enum Expected {
    Yes,
    /// The unit need not run now. That may change without a change to the unit itself, for example when the boot ends.
    NotYet,
    No,
}

impl<'a> Unit<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Unit<'a>> {
        let state = property(text, "ActiveState")?;
        // A unit that reloads its configuration goes on working.
        let state = if matches!(state, "reloading" | "refreshing") { "active" } else { state };
        Some(Unit { text, name: property(text, "Id")?, state })
    }

    /// The value of a property. It is empty if this version of systemd does not have the property.
    pub(super) fn get(self, name: &str) -> &'a str {
        property(self.text, name).unwrap_or_default()
    }

    pub(super) fn number(self, name: &str) -> Option<f64> {
        number(self.get(name))
    }

    fn has(self, list: &str, suffix: &str) -> bool {
        self.get(list).split(' ').any(|name| name.ends_with(suffix))
    }

    /// Returns whether an entry of the counter's `units` refers to this unit.
    pub(super) fn is_named_by(self, entry: &str) -> bool {
        let mut names = [self.name].into_iter().chain(self.get("Names").split(' '));
        if entry.contains('*') {
            let pattern = WildMatch::new(entry);
            return names.any(|name| pattern.matches(name));
        }
        names.any(|name| name == entry || name.strip_suffix(".service") == Some(entry))
    }

    pub(super) fn is_job_of_timer(self) -> bool {
        self.has("TriggeredBy", ".timer")
    }

    pub(super) fn waits_after_crash(self) -> bool {
        self.get("SubState") == "auto-restart" && self.get("Result") != "success"
    }

    /// Whether it has exited successfully and waits for its restart, like a worker that is started again for each round of its work.
    pub(super) fn waits_after_success(self) -> bool {
        self.get("SubState") == "auto-restart" && self.get("Result") == "success"
    }

    /// Whether the unit is missing or masked. Debian masks the unit of a package that is removed but not purged.
    pub(super) fn is_removed(self) -> bool {
        matches!(self.get("LoadState"), "not-found" | "masked")
    }

    /// Returns whether the unit was started since the boot.
    pub(super) fn has_run(self) -> bool {
        self.state != "inactive" || self.number("ExecMainStartTimestampMonotonic") > Some(0.0)
    }

    /// Returns the reason why this unit may be inactive without being a fault, if there is one.
    pub(super) fn excuse(self) -> Option<&'static str> {
        let is_job = self.get("Type") == "oneshot" && self.get("RemainAfterExit") == "no";
        match self.state {
            "inactive" if self.get("LoadState") == "not-found" => Some("not-found"),
            "inactive" if self.is_skipped() => Some("condition"),
            "inactive" | "activating" if is_job => Some("job"),
            _ => None,
        }
    }

    /// Whether a condition prevented its start. The timestamp is checked because `ConditionResult` is also `no` before the first
    /// attempt.
    fn is_skipped(self) -> bool {
        self.get("ConditionResult") == "no" && self.number("ConditionTimestampMonotonic") > Some(0.0)
            || self.get("Result") == "exec-condition"
    }

    /// Whether it is a service of the distribution that exited successfully soon after its start. Examples are Debian's `e2scrub_reap`
    /// and Ubuntu's `dmesg`, which don't say `Type=oneshot`.
    fn has_done_boot_job(self) -> bool {
        ["/lib/", "/usr/lib/"].iter().any(|folder| self.get("FragmentPath").starts_with(folder))
            && matches!(self.get("Type"), "simple" | "exec" | "idle")
            && ["Restart", "ExecMainCode", "ExecMainStatus"].map(|name| self.get(name)) == ["no", "1", "0"]
            && self.run_microseconds() < BOOT_JOB_MICROSECONDS
    }

    fn run_microseconds(self) -> f64 {
        let started = self.number("ExecMainStartTimestampMonotonic").unwrap_or_default();
        let exited = self.number("ExecMainExitTimestampMonotonic").unwrap_or_default();
        exited - started
    }

    pub(super) fn expected(
        self,
        is_inactive: impl Fn(&str) -> bool,
        has_failed: impl Fn(&str) -> bool,
    ) -> Expected {
        let is_oneshot = self.get("Type") == "oneshot";
        let starts_on_demand = !self.get("TriggeredBy").is_empty()
            || self.get("Type") == "dbus"
            || !self.get("BusName").is_empty();
        if self.get("LoadState") != "loaded"
            || !matches!(self.get("UnitFileState"), "enabled" | "enabled-runtime")
            || starts_on_demand
            || self.is_skipped()
            || self.has_done_boot_job()
            || is_oneshot && self.number("ExecMainStartTimestampMonotonic") > Some(0.0)
            // A conflicting service has replaced this unit.
            || self.has("ConflictedBy", ".service")
        {
            return Expected::No;
        }
        let mut wanting =
            ["WantedBy", "RequiredBy"].into_iter().flat_map(|property| self.get(property).split_whitespace());
        let is_wanted = property(self.text, "WantedBy").is_none() || wanting.any(|name| !is_inactive(name));
        let is_queued = !matches!(self.get("Job"), "" | "0");
        // A oneshot unit that has not run counts only if a unit that it requires has failed. It may just have been enabled after the
        // boot.
        let is_missed = !is_oneshot || self.get("Requires").split(' ').any(has_failed);
        if is_wanted && is_missed && !is_queued { Expected::Yes } else { Expected::NotYet }
    }
}

pub(super) fn property<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
}
