//! The result of a counter's last reading on a node.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Counter, CounterSource, Parse, Timestamp, stored};
use rscaler_series::QuotaExceeded;

/// How the last reading of a counter on a node went. It shows users why a series has no data.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CheckStatus {
    /// When the last reading was due.
    pub last: Timestamp,
    /// Why it failed, or what was wrong with a part of the output. `None` if all went well.
    pub failure: Option<(FailureKind, String)>,
    /// How many readings have failed since the last one that succeeded.
    pub failures_in_row: u32,
    /// Failures since collection of the counter on this node began.
    pub failures_total: u64,
    /// The script's output, as last reported.
    pub output: Option<CheckOutput>,
    /// The quota that last prevented the creation of series of this counter, and when that happened.
    pub full: Option<(QuotaExceeded, Timestamp)>,
    /// What else the last reading has found.
    #[since(crate::level::READING_FACTS)]
    pub facts: CheckFacts,
}

/// What a reading has found, apart from its samples and its failure.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckFacts {
    /// The jump host at which the connection has failed. 0 is the one that is nearest to the host.
    pub failed_jump: Option<u8>,
    /// Whether the output names a value without a number, as a `null` in JSON does.
    pub has_nulls: bool,
}

impl CheckStatus {
    /// A quota is reported as full for this long after it has refused a series.
    const FULL_FOR: Duration = Duration::from_secs(600);

    /// Creates the status of a counter for which no reading has been reported yet.
    pub fn new(last: Timestamp) -> CheckStatus {
        CheckStatus {
            last,
            failure: None,
            failures_in_row: 0,
            failures_total: 0,
            output: None,
            full: None,
            facts: CheckFacts::default(),
        }
    }

    /// Why the last reading has failed, or has given only a part of its samples.
    pub fn failure_kind(&self) -> Option<FailureKind> {
        self.failure.as_ref().map(|(kind, _)| *kind)
    }

    /// Whether there is nothing to report: the reading has not failed, the exit code is 0 or absent, and no quota was ever
    /// exceeded.
    pub fn is_calm(&self) -> bool {
        let exit_code = self.output.as_ref().and_then(|output| output.exit_code);
        self.failure.is_none() && self.full.is_none() && exit_code.is_none_or(|code| code == 0)
    }

    /// Whether the last reading has failed, lacks something that should be watched, or was cut by a quota.
    pub fn has_failed(&self, now: Timestamp) -> bool {
        self.failure.as_ref().is_some_and(|(kind, _)| *kind != FailureKind::Partly)
            || self.full_at(now).is_some()
    }

    /// Returns the state and the message of a Nagios plugin, if the plugin could be read and its state is not OK.
    pub fn plugin_alert(&self, counter: &Counter) -> Option<(&'static str, String)> {
        let is_read = self.failure.as_ref().is_none_or(|(kind, _)| kind.has_samples());
        let is_plugin =
            matches!(&counter.source, CounterSource::Ssh(script) if script.parse == Parse::Nagios);
        if !is_read || !is_plugin {
            return None;
        }
        let output = self.output.as_ref()?;
        let state = match output.exit_code? {
            1 => "warning",
            2 => "critical",
            3 => "unknown",
            _ => return None,
        };
        // Use standard error if standard output is empty, because a plugin that crashes prints the reason only there.
        let printed = if output.stdout.trim_ascii().is_empty() { &output.stderr } else { &output.stdout };
        let printed = String::from_utf8_lossy(printed);
        let text = match printed.trim() {
            "" => "it printed nothing",
            text => text.split(['|', '\n']).next().unwrap_or_default().trim_end(),
        };
        Some((state, text.to_string()))
    }

    /// Returns the quota that prevents the creation of new series of this counter at `now`, if there is one.
    pub fn full_at(&self, now: Timestamp) -> Option<QuotaExceeded> {
        self.full.filter(|(_, at)| now.since(*at) < Self::FULL_FOR).map(|(full, _)| full)
    }
}

/// Why a reading yielded no samples, or fewer than it could.
#[stored(variants = 15)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum FailureKind {
    /// The node could not be reached or logged in to.
    Unreachable,
    /// The host key differs from the recorded one, or is not trusted.
    HostKey,
    /// The node refused the SSH credentials.
    Authentication,
    /// It took longer than the counter's timeout.
    TimedOut,
    /// The script failed: exit code or signal.
    Exit,
    /// The output was not what `parse` expects.
    Parse,
    /// The output was too long.
    TooMuchOutput,
    /// A secret or file that the counter refers to is missing.
    Configuration,
    /// Not a failure: a part of the output was not what `parse` expects, but the rest yielded samples.
    Partly,
    /// A JVM of the node could not be reached.
    JvmUnreachable,
    /// A JVM refused the credentials.
    JvmAuthentication,
    /// No peer that could connect to the JVM has a Java runtime.
    NoJava,
    /// The JVM has no such MBean, attribute or key.
    Missing,
    /// The attribute could not be read: its MBean threw an exception.
    Threw,
    /// A URL did not answer, or answered with an error status. This does not show whether the host is up.
    Http,
    /// Samples were stored, but the reading is incomplete: a limit has truncated it, a part of the host did not answer, or a probe has
    /// failed.
    #[since(crate::level::LIVE_SERIES)]
    Incomplete,
}

/// The output of a script: the first [`CheckOutput::BYTES_MAX`] of each stream.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CheckOutput {
    /// When the reading was due.
    pub at: Timestamp,
    /// The first [`CheckOutput::BYTES_MAX`] of standard output; may not be UTF-8.
    #[serde(with = "rscaler_codec::bytes")]
    pub stdout: Vec<u8>,
    /// The first [`CheckOutput::BYTES_MAX`] of standard error; may not be UTF-8.
    #[serde(with = "rscaler_codec::bytes")]
    pub stderr: Vec<u8>,
    /// Exit code; `None` after a signal or a timeout.
    pub exit_code: Option<i32>,
    /// How long the script ran, in ms.
    pub duration_ms: u32,
}

impl CheckOutput {
    /// The most bytes that are kept of each stream.
    pub const BYTES_MAX: usize = 4096;
}

impl FailureKind {
    /// Whether the reading has failed while it connected over SSH or logged in.
    pub fn is_of_ssh(self) -> bool {
        matches!(self, FailureKind::Unreachable | FailureKind::HostKey | FailureKind::Authentication)
    }

    /// Returns whether a reading with this kind of failure still yields samples.
    pub fn has_samples(self) -> bool {
        matches!(self, FailureKind::Partly | FailureKind::Incomplete)
    }
}
