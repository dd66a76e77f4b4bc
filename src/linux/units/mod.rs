//! The units of systemd, as `systemd.sh` prints them.
//!
//! Showing one unit costs systemd 2 ms. So a script asks only about the units that are listed in the counter, that have a problem, or that
//! have just restarted or become inactive. Unlisted units have no `node_systemd_unit_state` unless they have failed, because users'
//! triggers treat every inactive unit in that metric as a fault.

mod absent;
mod answer;
pub(crate) mod required;
mod restarts;
mod unit;

#[cfg(test)]
mod booted_test;
#[cfg(test)]
mod units_test;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::LazyLock;

use self::absent::AbsentUnits;
use self::answer::Answer;
use self::required::RequiredUnits;
use self::restarts::{Restarts, ServiceChange};
use self::unit::{Expected, Unit};
use rscaler_util::shell;

use crate::Options;
use crate::history::{MINUTE_MS, StoredSeries};
use crate::output::Output;
use crate::plan::code;
use crate::samples::Samples;

pub(crate) const PROBLEM: &str = "systemd_unit_problem";
pub(crate) const EXCUSED: &str = "systemd_unit_excused";
pub(crate) const STATE: &str = "systemd_unit_state";

const STATES: [&str; 5] = ["active", "activating", "deactivating", "inactive", "failed"];
/// Units are listed this often even if none has started or stopped.
const LIST_EVERY_MS: i64 = 2 * MINUTE_MS;
/// How many units without a problem one reading asks about.
const ASKED_MAX: usize = 16;
/// Limit (Services and JVMs): The number of problems of systemd units that one host reports. Further problems are left out, and the
/// check warns of that.
const PROBLEMS_MAX: usize = 50;
/// At most this many failures are remembered, which is as many as one reading can show.
const FAILURES_MAX: usize = 2 * answer::SHOWN_MAX;
/// For how long a problem or a failure is reported with the value 0 after its end. A series that just disappears would not end its
/// alert while another group has a problem.
const LINGER_MS: i64 = 5 * MINUTE_MS;
/// A failed job counts as recovered once its service has been active for this long, because a timer may also start a service that never
/// exits.
const JOB_MS_MAX: i64 = 15 * MINUTE_MS;

static SCRIPT: LazyLock<String> = LazyLock::new(|| code(include_str!("systemd.sh")));

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Problem {
    Restarting,
    JobFailed,
    Stopped,
}

impl Problem {
    const ALL: [Problem; 3] = [Problem::Restarting, Problem::JobFailed, Problem::Stopped];

    fn label(self) -> &'static str {
        match self {
            Problem::Restarting => "restarting",
            Problem::JobFailed => "job-failed",
            Problem::Stopped => "stopped",
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct Finding {
    holds: bool,
    /// When the problem was last seen, or when it ended.
    at_ms: i64,
}

#[derive(Default, Debug)]
pub(crate) struct Units {
    /// The stamp that `systemd.sh` printed when it last listed the units, and the time. `None` if the next reading must list them.
    listed: Option<(String, i64)>,
    /// Whether the patterns in `units` have matched so few units that the script needs no extra call to limit their number.
    has_few_members: bool,
    failed: BTreeSet<String>,
    /// The units that have failed recently, each with its type and the last time at which it was seen as failed.
    failures: BTreeMap<String, (String, i64)>,
    /// The inactive units, each with the time at which it is due to be queried.
    inactive: BTreeMap<String, i64>,
    /// Maps the hash of each service's cgroup to the hash of its first process.
    processes: BTreeMap<u64, u64>,
    /// The services whose first process has changed, and that have not been queried since.
    changed: BTreeSet<String>,
    restarts: BTreeMap<String, Restarts>,
    problems: BTreeMap<(String, Problem), Finding>,
    absent: AbsentUnits,
    pub(crate) required: RequiredUnits,
}

impl Units {
    pub(crate) fn restored(stored: &[StoredSeries], now_ms: i64) -> Units {
        let problems = stored.iter().filter_map(|series| restore_problem(series, now_ms)).take(PROBLEMS_MAX);
        let failures = stored.iter().filter_map(|series| restore_failure(series, now_ms)).take(FAILURES_MAX);
        Units {
            problems: problems.collect(),
            failures: failures.collect(),
            required: RequiredUnits::restored(stored),
            ..Units::default()
        }
    }

    /// Returns at most [`ASKED_MAX`] units to query next. Services whose first process has changed come first. The inactive units
    /// that are due follow, with the longest overdue first.
    fn due(&self, now_ms: i64) -> impl Iterator<Item = &String> {
        let mut inactive = Vec::from_iter(self.inactive.iter().filter(|(_, due_ms)| **due_ms <= now_ms));
        inactive.sort_by_key(|(_, due_ms)| **due_ms);
        self.changed.iter().chain(inactive.into_iter().map(|(name, _)| name)).take(ASKED_MAX)
    }

    pub(crate) fn commands(&self, options: &Options, now_ms: i64, script: &mut String) {
        let listed = self.listed.as_ref().filter(|(_, at_ms)| (0..LIST_EVERY_MS).contains(&(now_ms - at_ms)));
        let stamp = listed.map_or("", |(stamp, _)| stamp);
        let mut asked: BTreeSet<&String> = self.due(now_ms).collect();
        asked.extend(self.units_with_open_problems());
        asked.extend(self.restarts.iter().filter(|(_, restarts)| restarts.is_waiting).map(|(name, _)| name));
        // Without a stamp, the script lists the units and finds the failed ones itself.
        if !stamp.is_empty() {
            asked.extend(&self.failed);
        }
        asked.extend(self.absent.due(&options.logs, now_ms));

        let (patterns, names): (Vec<_>, Vec<_>) =
            options.units.iter().partition(|entry| entry.contains('*') && !self.has_few_members);
        script.extend([SCRIPT.as_str(), "systemd ", &shell::quote(stamp)]);
        for list in [names, patterns, Vec::from_iter(asked)] {
            let list: Vec<&str> = list.into_iter().map(String::as_str).collect();
            script.extend([" ", &shell::quote(&list.join(" "))]);
        }
        script.push('\n');
        // The first reading of a service can't show a restart loop, so only known services are looked up.
        restarts::ask_journal(self.changed.iter().filter(|name| self.restarts.contains_key(*name)), script);
    }

    /// Returns the units that have an open problem. A stopped unit that is in `inactive` is left out, because that map decides when to
    /// query it.
    fn units_with_open_problems(&self) -> impl Iterator<Item = &String> {
        self.problems.iter().filter_map(|((name, problem), finding)| {
            let is_scheduled = *problem == Problem::Stopped && self.inactive.contains_key(name);
            (finding.holds && !is_scheduled).then_some(name)
        })
    }

    pub(crate) fn read(
        &mut self,
        output: &Output<'_>,
        options: &Options,
        now_ms: i64,
        samples: &mut Samples<'_>,
    ) {
        let Some(answer) = Answer::parse(output) else { return };
        answer.warnings().for_each(|warning| samples.warn(warning));
        self.has_few_members = answer.has_few_members();
        let shown = &answer.shown;
        if !answer.has_list() {
            self.listed = None;
            if !shown.is_empty() {
                self.required.read(shown, &options.units, samples);
                shown.values().for_each(|unit| add_state(*unit, &self.required, samples));
            }
            return;
        }
        for name in self.due(now_ms).cloned().collect::<Vec<_>>() {
            if answer.is_whole() || shown.contains_key(name.as_str()) {
                self.changed.remove(&name);
                self.inactive.entry(name).and_modify(|due_ms| *due_ms = now_ms + 60 * MINUTE_MS);
            }
        }
        if output.section("systemd/units").is_some() {
            self.listed = answer.stamp().map(|stamp| (stamp.chars().take(64).collect(), now_ms));
            self.take_list(output.text("systemd/units"));
            self.find_changed_services(output.text("systemd/processes"));
        } else if answer.is_whole() {
            self.failed.clear();
        }
        // Without a list of the units, the number of failed units is known only if systemd has answered completely.
        let is_counted = answer.is_whole() || output.section("systemd/units").is_some();
        for unit in shown.values() {
            if unit.state == "failed" {
                self.failed.insert(unit.name.to_string());
            } else {
                self.failed.remove(unit.name);
            }
        }
        // The next reading lists the units again if this answer was incomplete, or if naming all failed units would make the script
        // long.
        if self.failed.len() > ASKED_MAX || !answer.is_whole() {
            self.listed = None;
        }
        self.restarts.retain(|_, restarts| restarts.is_current(now_ms));
        self.problems.retain(|_, problem| problem.holds || now_ms - problem.at_ms < LINGER_MS);
        self.failures.retain(|_, (_, at_ms)| now_ms - *at_ms < LINGER_MS);
        self.required.read(shown, &options.units, samples);
        if answer.is_whole() {
            self.absent.read(shown, &options.logs, &self.required, now_ms, samples);
        }
        for unit in shown.values().copied() {
            if unit.state == "failed"
                && (self.failures.len() < FAILURES_MAX || self.failures.contains_key(unit.name))
            {
                self.failures.insert(unit.name.to_string(), (unit.get("Type").to_string(), now_ms));
            }
            let is_listed = options.units.iter().any(|entry| unit.is_named_by(entry));
            if is_listed || unit.state == "failed" {
                add_state(unit, &self.required, samples);
            }
            self.judge(unit, output.text("systemd/ends"), now_ms);
        }
        samples.add("systemd_units", &[("state", "failed")], is_counted.then_some(self.failed.len() as f64));
        self.report(samples);
    }

    fn take_list(&mut self, list: &str) {
        self.failed =
            list.lines().filter_map(|line| line.strip_prefix("failed ")).map(str::to_string).collect();
        let inactive: BTreeSet<_> = list.lines().filter_map(|line| line.strip_prefix("inactive ")).collect();
        // Units of the first list are queried after those that stop later, because the first list may have thousands.
        let first_due_ms = if self.inactive.is_empty() { i64::MIN + 1 } else { i64::MIN };
        self.inactive.retain(|name, _| inactive.contains(name.as_str()));
        for name in inactive {
            if !self.inactive.contains_key(name) {
                // Only services and timers are queried. Other inactive units are recorded only to know that their `Wants` have no
                // effect.
                let is_watched = name.ends_with(".service") || name.ends_with(".timer");
                self.inactive.insert(name.to_string(), if is_watched { first_due_ms } else { i64::MAX });
            }
        }
    }

    /// Notes the services whose first process is not the same as in the last list.
    fn find_changed_services(&mut self, processes: &str) {
        let before = std::mem::take(&mut self.processes);
        for (path, pid) in processes.lines().filter_map(|line| line.split_once("/cgroup.procs:")) {
            self.processes.insert(hash(path), hash(pid));
            // A service that was not in the last list counts too, because it may have been between two runs.
            if !before.is_empty()
                && before.get(&hash(path)) != Some(&hash(pid))
                && self.changed.len() < 4 * ASKED_MAX
            {
                self.changed.extend(path.rsplit('/').next().map(str::to_string));
            }
        }
    }

    fn judge(&mut self, unit: Unit<'_>, ends: &str, now_ms: i64) {
        let name = unit.name;
        let restarts = self.restarts.entry(name.to_string()).or_default();
        let change = restarts.observe(unit, ends, now_ms);
        let quiet_ms = restarts.quiet_ms();
        self.update(name, Problem::Restarting, now_ms, |age_ms| match change {
            ServiceChange::Loop => Some(true),
            ServiceChange::Restart => age_ms.map(|_| true),
            ServiceChange::Reset => Some(false),
            ServiceChange::Nothing => (age_ms? >= quiet_ms).then_some(false),
        });
        // systemd forgets a failure when the next run begins.
        self.update(name, Problem::JobFailed, now_ms, |age_ms| match unit.state {
            "failed" => Some(unit.is_job_of_timer()),
            "inactive" => Some(false),
            "active" => (unit.get("SubState") == "exited" || age_ms? >= JOB_MS_MAX).then_some(false),
            _ => None,
        });
        let expected = match unit.state {
            "inactive" => {
                unit.expected(|name| self.inactive.contains_key(name), |name| self.failed.contains(name))
            }
            _ => Expected::No,
        };
        if expected != Expected::No
            && let Some(due_ms) = self.inactive.get_mut(name)
        {
            *due_ms = now_ms + if expected == Expected::Yes { MINUTE_MS } else { 5 * MINUTE_MS };
        }
        self.update(name, Problem::Stopped, now_ms, |_| Some(expected == Expected::Yes));
    }

    /// Updates one problem of a unit. `verdict` gets the time since the problem was last seen, or `None` if it is not open. It returns
    /// whether the problem exists now, or `None` to change nothing.
    fn update(
        &mut self,
        name: &str,
        problem: Problem,
        now_ms: i64,
        verdict: impl Fn(Option<i64>) -> Option<bool>,
    ) {
        let key = (name.to_string(), problem);
        let known = self.problems.get(&key);
        let age_ms = known.filter(|known| known.holds).map(|known| now_ms - known.at_ms);
        let has_room = known.is_some() || self.problems.len() < PROBLEMS_MAX;
        if let Some(holds) = verdict(age_ms).filter(|holds| has_room && (*holds || age_ms.is_some())) {
            self.problems.insert(key, Finding { holds, at_ms: now_ms });
        }
    }

    fn report(&self, samples: &mut Samples<'_>) {
        for (name, (kind, _)) in self.failures.iter().filter(|(name, _)| !self.failed.contains(*name)) {
            samples.add(STATE, &[("name", name), ("state", "failed"), ("type", kind)], 0.0);
        }
        for ((name, problem), finding) in &self.problems {
            samples.add(PROBLEM, &[("name", name), ("problem", problem.label())], f64::from(finding.holds));
            if *problem == Problem::Restarting
                && let Some(restarts) = self.restarts.get(name)
            {
                samples.add("systemd_service_restart_total", &[("name", name)], restarts.count);
            }
        }
        if self.problems.len() >= PROBLEMS_MAX {
            samples.warn(format!("{PROBLEMS_MAX} units have problems, and further ones are not reported"));
        }
    }
}

fn restore_problem(series: &StoredSeries, now_ms: i64) -> Option<((String, Problem), Finding)> {
    if !series.is(PROBLEM) {
        return None;
    }
    let problem = Problem::ALL.into_iter().find(|problem| problem.label() == series.labels.get("problem"))?;
    let holds = series.samples.last()?.1 == 1.0;
    let key = (series.labels.get("name").to_string(), problem);
    (holds || series.is_live).then_some((key, Finding { holds, at_ms: now_ms }))
}

/// Returns an entry for [`Units::failures`], if the series says that its unit has failed.
fn restore_failure(series: &StoredSeries, now_ms: i64) -> Option<(String, (String, i64))> {
    let has_failed = series.is(STATE)
        && series.labels.get("state") == "failed"
        && series.samples.last().is_some_and(|last| last.1 == 1.0);
    if !has_failed {
        return None;
    }
    let name = series.labels.get("name").to_string();
    let unit_type = series.labels.get("type").to_string();
    Some((name, (unit_type, now_ms)))
}

fn hash(text: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(text)
}

fn add_state(unit: Unit<'_>, required: &RequiredUnits, samples: &mut Samples<'_>) {
    let name = ("name", unit.name);
    if let Some(reason) = required.excuse(unit) {
        samples.add(EXCUSED, &[name, ("reason", reason)], 1.0);
    }
    for state in STATES {
        let labels = [name, ("state", state), ("type", required.type_of(unit))];
        samples.add(STATE, &labels, f64::from(state == unit.state));
    }
    samples.add("systemd_service_restart_total", &[name], unit.number("NRestarts"));
}
