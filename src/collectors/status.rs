//! Decides which results of readings are reported to the control plane, and when. Pure.
//!
//! A change between success and failure, or of the state of a Nagios plugin, is reported at once. Everything else is reported at
//! intervals, in one batch for each node, so that thousands of counters that work cost little.

use std::time::Duration;

use rscaler_command::CheckReport;
use rscaler_model::{CheckFacts, CheckOutput, FailureKind, Name, Timestamp};

use super::read_result::ReadResult;

/// A failure whose text changed is reported at most this often.
const REASON_EVERY: Duration = Duration::from_secs(10);
/// Changed output of a script is reported at most this often if it is small.
const OUTPUT_EVERY: Duration = Duration::from_secs(10);
/// Changed output of a script is reported at most this often if it is large.
const LARGE_OUTPUT_EVERY: Duration = Duration::from_secs(60);
/// Output with more bytes than this is large.
const LARGE_OUTPUT_BYTES: usize = 512;
/// Every counter is reported at least this often.
const REFRESH_EVERY: Duration = Duration::from_secs(60);

/// A peer sends at most this many reports per second about counters that work, because each report costs as much as several samples.
const HEALTHY_REPORTS_PER_SECOND_MAX: u32 = 50;

/// Returns the minimum time between two reports about a working counter, given how many counters this peer reads.
pub(super) fn healthy_report_pause(counters: usize) -> Duration {
    Duration::from_secs(counters as u64) / HEALTHY_REPORTS_PER_SECOND_MAX
}

/// The results of a counter's readings on one node, and what was reported of them.
#[derive(Default)]
pub(super) struct CheckLog {
    /// When the last report was taken, and the failure in it.
    reported: Option<(Moment, Option<(FailureKind, String)>)>,
    /// The last output in a report.
    reported_output: Option<(Moment, CheckOutput)>,
    /// Whether the reported output is the first one with its exit code. If so, the next report repeats it, because one report may be lost.
    is_exit_code_new: bool,
    /// The last result, until it is reported.
    unreported: Option<Seen>,
    /// Failures since the last report.
    failures: u32,
    /// Whether the last two reports were both successes. Two are needed because a single report may have been lost.
    is_settled: bool,
    /// Whether the last reading gave samples, which then show that the node is being read.
    has_samples: bool,
    /// Whether the last reading found its service absent. The next field says the same of the last reading that was reported.
    is_absent: bool,
    is_reported_absent: bool,
}

/// Monotonic time since the collectors started.
pub(super) type Moment = Duration;

struct Seen {
    tick: Timestamp,
    failure: Option<(FailureKind, String)>,
    output: Option<CheckOutput>,
    facts: CheckFacts,
}

/// How soon a report must be sent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Urgency {
    /// There is nothing to report.
    None,
    /// The report is sent with the node's next batch of reports.
    Due,
    Now,
}

impl CheckLog {
    /// Records the result of a reading.
    pub(super) fn observe(&mut self, tick: Timestamp, outcome: &ReadResult) {
        let failure = match &outcome.result {
            Err(failure) => {
                self.failures = self.failures.saturating_add(1);
                Some((failure.kind, failure.reason.clone()))
            }
            Ok(_) if outcome.is_incomplete => {
                outcome.warning.clone().map(|why| (FailureKind::Incomplete, why))
            }
            Ok(_) => outcome.warning.clone().map(|warning| (FailureKind::Partly, warning)),
        };
        self.has_samples = outcome.result.as_ref().is_ok_and(|values| !values.is_empty());
        self.is_absent = outcome.is_absent;
        let facts = CheckFacts {
            failed_jump: outcome.result.as_ref().err().and_then(|failure| failure.failed_jump),
            has_nulls: !outcome.nulls.is_empty(),
        };
        self.unreported = Some(Seen { tick, failure, output: outcome.output.clone(), facts });
    }

    /// How soon the last result must be reported.
    pub(super) fn urgency(&self, now: Moment) -> Urgency {
        let Some(unreported) = &self.unreported else { return Urgency::None };
        let Some((reported_at, reported)) = &self.reported else { return Urgency::Now };
        let since = now.saturating_sub(*reported_at);
        let has_come_or_gone = self.is_absent != self.is_reported_absent;
        let has_kind_changed = failure_kind(reported.as_ref()) != failure_kind(unreported.failure.as_ref());
        if has_kind_changed || self.has_plugin_changed() || has_come_or_gone {
            Urgency::Now
        } else if (*reported != unreported.failure && since >= REASON_EVERY)
            || since >= REFRESH_EVERY
            || self.is_output_due(now)
        {
            Urgency::Due
        } else {
            Urgency::None
        }
    }

    /// Like [`CheckLog::urgency`], but a counter that works is reported only after `healthy_report_pause`.
    pub(super) fn is_due(&self, now: Moment, healthy_report_pause: Duration) -> bool {
        let is_recent =
            self.reported.as_ref().is_some_and(|(at, _)| now.saturating_sub(*at) < healthy_report_pause);
        match self.urgency(now) {
            Urgency::None => false,
            Urgency::Due => !(is_recent && self.is_settled && self.has_samples),
            Urgency::Now => true,
        }
    }

    /// Whether a reading with samples has another exit code than the reported output. That code is the state of a plugin.
    fn has_plugin_changed(&self) -> bool {
        let output = self.unreported.as_ref().and_then(|unreported| unreported.output.as_ref());
        let both = output.zip(self.reported_output.as_ref());
        self.has_samples && both.is_some_and(|(output, (_, reported))| output.exit_code != reported.exit_code)
    }

    fn is_output_due(&self, now: Moment) -> bool {
        let Some(output) = self.unreported.as_ref().and_then(|unreported| unreported.output.as_ref()) else {
            return false;
        };
        let Some((reported_at, reported)) = &self.reported_output else { return true };
        let has_changed = reported.stdout != output.stdout
            || reported.stderr != output.stderr
            || reported.exit_code != output.exit_code;
        let is_large = output.stdout.len() + output.stderr.len() > LARGE_OUTPUT_BYTES;
        let every = if is_large { LARGE_OUTPUT_EVERY } else { OUTPUT_EVERY };
        has_changed && now.saturating_sub(*reported_at) >= every
    }

    /// Takes the report to send now, if there is a new result.
    pub(super) fn take(&mut self, counter: &Name, now: Moment) -> Option<CheckReport> {
        let changes_side = self.urgency(now) == Urgency::Now;
        let with_output = changes_side || self.is_exit_code_new || self.is_output_due(now);
        let has_plugin_changed = self.has_plugin_changed();
        let unreported = self.unreported.take()?;
        let output = if with_output { unreported.output } else { None };
        if let Some(output) = &output {
            let is_first_alert = self.reported_output.is_none() && output.exit_code != Some(0);
            self.is_exit_code_new = has_plugin_changed || is_first_alert;
            self.reported_output = Some((now, output.clone()));
        }
        self.is_settled =
            matches!(self.reported, Some((_, None))) && unreported.failure.is_none() && !has_plugin_changed;
        self.is_reported_absent = self.is_absent;
        self.reported = Some((now, unreported.failure.clone()));
        Some(CheckReport {
            counter: counter.clone(),
            at: unreported.tick,
            failure: unreported.failure,
            failures: std::mem::take(&mut self.failures),
            output,
            facts: unreported.facts,
        })
    }

    /// The kind of the failure, if the last reading failed.
    pub(super) fn failing(&self) -> Option<FailureKind> {
        let last = match (&self.unreported, &self.reported) {
            (Some(unreported), _) => unreported.failure.as_ref(),
            (None, Some((_, failure))) => failure.as_ref(),
            (None, None) => None,
        };
        last.map(|(kind, _)| *kind).filter(|kind| !kind.has_samples())
    }
}

fn failure_kind(failure: Option<&(FailureKind, String)>) -> Option<FailureKind> {
    failure.map(|(kind, _)| *kind)
}

/// Merges two reports of one counter, of which the first was not sent.
pub(super) fn join(earlier: CheckReport, later: CheckReport) -> CheckReport {
    CheckReport {
        failures: earlier.failures.saturating_add(later.failures),
        output: later.output.or(earlier.output),
        ..later
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::read_result::{Failure, Measured};
    use super::*;

    fn counter() -> Name {
        Name::new("load1").unwrap()
    }

    fn output(stdout: &str) -> CheckOutput {
        let stdout = stdout.as_bytes().to_vec();
        let stderr = Vec::new();
        CheckOutput { at: Timestamp(0), stdout, stderr, exit_code: Some(0), duration_ms: 3 }
    }

    fn successful(stdout: &str) -> ReadResult {
        let result = Ok(vec![Measured { value: 1.0, ..Measured::default() }]);
        ReadResult { output: Some(output(stdout)), ..ReadResult::new(result, None) }
    }

    fn bad(kind: FailureKind, reason: &str) -> ReadResult {
        ReadResult::failed(Failure::new(kind, reason))
    }

    fn seconds(n: u64) -> Moment {
        Duration::from_secs(n)
    }

    #[test]
    fn the_first_reading_and_each_change_between_success_and_failure_are_reported_at_once() {
        let mut log = CheckLog::default();
        assert_eq!(log.urgency(seconds(0)), Urgency::None);
        log.observe(Timestamp(1000), &successful("1"));
        assert_eq!(log.urgency(seconds(0)), Urgency::Now);
        let first = log.take(&counter(), seconds(0)).unwrap();
        assert_eq!((first.failure, first.failures, first.output), (None, 0, Some(output("1"))));

        log.observe(Timestamp(2000), &bad(FailureKind::Exit, "exited with 3"));
        assert_eq!(log.urgency(seconds(1)), Urgency::Now);
        let failed = log.take(&counter(), seconds(1)).unwrap();
        assert_eq!((failed.at, failed.failures), (Timestamp(2000), 1));
        assert_eq!(log.failing(), Some(FailureKind::Exit));

        log.observe(Timestamp(3000), &successful("1"));
        assert_eq!(log.urgency(seconds(2)), Urgency::Now);
        assert_eq!(log.failing(), None);
    }

    #[test]
    fn a_new_state_of_a_plugin_is_reported_at_once_and_once_more() {
        let mut log = CheckLog::default();
        for (second, code) in [(0, 0), (200, 2), (400, 1), (600, 0)] {
            let output = CheckOutput { exit_code: Some(code), ..output("the same text") };
            let mut reports = Vec::new();
            for second in [second, second + 60, second + 120] {
                log.observe(Timestamp(0), &ReadResult { output: Some(output.clone()), ..successful("") });
                let urgency = log.urgency(seconds(second));
                reports.push((urgency, log.take(&counter(), seconds(second)).unwrap().output.is_some()));
            }
            assert_eq!(
                reports,
                [(Urgency::Now, true), (Urgency::Due, second > 0), (Urgency::Due, false)],
                "{code}"
            );
        }
    }

    #[test]
    fn a_service_that_comes_or_goes_is_reported_at_once_with_the_output_that_says_so() {
        let mut log = CheckLog::default();
        for (second, is_absent) in [(0, true), (1, false), (2, true)] {
            log.observe(Timestamp(0), &ReadResult { is_absent, ..successful("") });
            assert_eq!(log.urgency(seconds(second)), Urgency::Now);
            assert!(log.take(&counter(), seconds(second)).unwrap().output.is_some());
        }
    }

    #[test]
    fn a_failure_that_goes_on_is_counted_and_reported_each_minute() {
        let mut log = CheckLog::default();
        log.observe(Timestamp(0), &bad(FailureKind::Unreachable, "refused"));
        log.take(&counter(), seconds(0)).unwrap();
        for second in 1..60 {
            log.observe(Timestamp(second * 1000), &bad(FailureKind::Unreachable, "refused"));
            assert_eq!(log.urgency(seconds(second as u64)), Urgency::None);
        }
        assert_eq!(log.urgency(seconds(60)), Urgency::Due);
        assert_eq!(log.take(&counter(), seconds(60)).unwrap().failures, 59);
        assert!(log.take(&counter(), seconds(60)).is_none());
    }

    #[test]
    fn what_could_be_read_in_part_is_reported_and_is_no_failure() {
        let mut log = CheckLog::default();
        log.observe(Timestamp(0), &successful("1"));
        log.take(&counter(), seconds(0)).unwrap();
        let partly = ReadResult { warning: Some("line 2: no number".to_string()), ..successful("1\nx") };
        log.observe(Timestamp(1000), &partly);
        assert_eq!((log.urgency(seconds(1)), log.failing()), (Urgency::Now, None));
        let report = log.take(&counter(), seconds(1)).unwrap();
        assert_eq!(report.failure, Some((FailureKind::Partly, "line 2: no number".to_string())));
        assert_eq!(report.failures, 0);
    }

    #[test]
    fn a_reason_that_changes_all_the_time_is_reported_now_and_then() {
        let mut log = CheckLog::default();
        log.observe(Timestamp(0), &bad(FailureKind::Parse, "a"));
        log.take(&counter(), seconds(0)).unwrap();
        log.observe(Timestamp(1000), &bad(FailureKind::Parse, "b"));
        assert_eq!(log.urgency(seconds(9)), Urgency::None);
        assert_eq!(log.urgency(seconds(10)), Urgency::Due);
    }

    #[test]
    fn output_is_reported_if_it_has_changed_and_large_output_less_often() {
        let large = "x".repeat(LARGE_OUTPUT_BYTES + 1);
        let table = [("1", "1", None), ("1", "2", Some(10)), ("1", large.as_str(), Some(60))];
        for (before, after, due_after) in table {
            let mut log = CheckLog::default();
            log.observe(Timestamp(0), &successful(before));
            log.take(&counter(), seconds(0)).unwrap();
            log.observe(Timestamp(1000), &successful(after));
            let first_due = (1..60).find(|second| log.urgency(seconds(*second)) == Urgency::Due);
            assert_eq!(first_due, due_after.filter(|due| *due < 60), "{before} {after:.5}");
            let report = log.take(&counter(), seconds(60)).unwrap();
            assert_eq!(report.output.is_some(), due_after.is_some());
        }
    }

    #[test]
    fn in_a_large_fleet_only_counters_that_work_are_reported_less_often() {
        for (result, due_after) in
            [(successful as fn(&str) -> ReadResult, 600), (|reason| bad(FailureKind::Parse, reason), 10)]
        {
            let mut log = CheckLog::default();
            for _ in 0..2 {
                log.observe(Timestamp(0), &result("1"));
                assert!(
                    log.is_due(seconds(60), healthy_report_pause(30_000)),
                    "a single report may have been lost"
                );
                log.take(&counter(), seconds(0)).unwrap();
            }
            log.observe(Timestamp(1000), &result("2"));
            assert_eq!(
                (1..).find(|second| log.is_due(seconds(*second), healthy_report_pause(30_000))),
                Some(due_after)
            );
        }
    }

    #[test]
    fn joined_reports_lose_no_failure_and_no_output() {
        let report = |at, failures, output| CheckReport {
            counter: counter(),
            at: Timestamp(at),
            failure: None,
            failures,
            output,
            facts: Default::default(),
        };
        let joined = join(report(1, 2, Some(output("1"))), report(2, 3, None));
        assert_eq!(joined, report(2, 5, Some(output("1"))));
    }
}
