use rscaler_model::{CounterSource, FailureKind, Name};
use rscaler_util::encodings::UnknownHostKey;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Time, old_wording};

/// The result of the last reading of a counter on a host. It explains why the counter's series have data or have none.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Check {
    /// The name of the host on which the counter is read.
    #[schema(value_type = String)]
    pub node: Name,
    /// The name of the counter that is read.
    #[schema(value_type = String)]
    pub counter: Name,
    /// Whether the last reading produced samples.
    pub ok: bool,
    /// Whether the script has printed `# ABSENT`: the host does not have what it reads. That is no failure, so `ok` is true.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub absent: bool,
    /// When the last reading was due; absent if none has been reported yet. While the counter keeps failing, this is
    /// updated only once a minute.
    pub last: Option<Time>,
    /// Why the last reading failed.
    pub failure: Option<CheckFailure>,
    /// If only a part of the output could be parsed: what was wrong with the rest.
    #[serde(default)]
    pub warning: Option<String>,
    /// What a Nagios plugin reports, if its state is not OK. The reading has still produced samples, so `ok` is true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plugin: Option<PluginAlert>,
    /// How many readings have failed since the last one that succeeded.
    pub failures_in_row: u32,
    /// How many readings have failed since the counter was first collected on this host.
    pub failures_total: u64,
    /// The output of the script, from the last reading that reported it.
    pub output: Option<CheckOutput>,
    /// The peer that reads this host's counters.
    pub collector: Option<u64>,
    /// What the failure or the warning says about each JVM.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub jvms: Vec<JvmFault>,
    /// With the failure `host-key`: whether no key is recorded yet, so that the host is only new.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub new_host_key: bool,
}

/// Why a counter could not be read in one JVM, or only in part.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct JvmFault {
    /// The name of the JVM's profile.
    pub jvm: String,
    /// Whether the connection to the JVM has failed.
    pub unreachable: bool,
    /// The reason, for people.
    pub reason: String,
}

/// Why a reading produced no samples, or not all of them.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct CheckFailure {
    /// The reason, for programs. `unreachable`: the host cannot be reached; `host-key`: its SSH host key is not
    /// trusted, or differs from the recorded one; `authentication`: the host refuses the login; `timed-out`: the
    /// reading took longer than the counter's `timeout`; `exit`: the script failed; `parse`: the output is not what
    /// `parse` expects; `too-much-output`: the output is longer than what is read; `configuration`: a secret or file
    /// that the counter refers to is missing. For JVMs also `jvm-unreachable`; `jvm-authentication`; `no-java`: no
    /// suitable peer has a Java runtime; `missing`: the JVM has no such MBean, attribute or key; `threw`: the MBean
    /// threw an exception. `http`: a URL gave no answer, or not one of success.
    /// `incomplete`: samples were stored, but a limit has cut the reading, a part of the host did not answer, or a probe has failed.
    /// `too-many-series`: a quota is full, so some series of this counter were not created. Only in the
    /// state of a host, `plugin`: a Nagios plugin reports a problem.
    pub code: String,
    /// The reason, for people.
    pub detail: String,
}

/// A counter that is read once for a cluster, and fails there.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ClusterFailure {
    /// The name of the counter.
    pub counter: String,
    /// The name of the cluster.
    pub cluster: String,
    /// Why it began to fail, or what was wrong with a part of it.
    pub reason: String,
}

/// A problem that a Nagios plugin reports.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct PluginAlert {
    /// `warning`, `critical` or `unknown`, for the exit codes 1, 2 and 3.
    pub state: String,
    /// The first line that the plugin printed, without its performance data.
    pub text: String,
}

/// The output of a script: the first 4 KiB of each stream. Bytes that are not valid UTF-8 are replaced.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct CheckOutput {
    /// When the reading that printed this was due.
    pub at: Time,
    /// The first 4 KiB that the script wrote to standard output.
    pub stdout: String,
    /// The first 4 KiB that the script wrote to standard error.
    pub stderr: String,
    /// The exit code; absent if the script was killed by a signal or timed out.
    pub exit_code: Option<i32>,
    /// How long the script ran, in ms.
    pub duration_ms: u32,
}

/// The SSH host keys that are recorded for a host, as in a `.pub` file: `ssh-ed25519 AAAA...`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct HostKeys {
    /// At most 8 keys.
    pub keys: Vec<String>,
}

impl Check {
    /// A counter for which no reading has been reported yet.
    pub fn unknown(node: Name, counter: Name, collector: Option<u64>) -> Check {
        Check {
            node,
            counter,
            ok: false,
            absent: false,
            last: None,
            failure: None,
            warning: None,
            plugin: None,
            failures_in_row: 0,
            failures_total: 0,
            output: None,
            jvms: Vec::new(),
            new_host_key: false,
            collector,
        }
    }

    /// The last reading of a counter on a host, which the peer `collector` reads.
    pub fn new(
        node: Name,
        counter: Name,
        status: &rscaler_model::CheckStatus,
        definition: Option<&rscaler_model::Counter>,
        now: rscaler_model::Timestamp,
        collector: Option<u64>,
    ) -> Check {
        let failure = CheckFailure::of(status, now);
        let plugin = PluginAlert::of(definition, status);
        let warning = match &status.failure {
            Some((kind, detail)) if kind.has_samples() => Some(detail.clone()),
            _ => None,
        };
        Check {
            node,
            counter,
            ok: failure.is_none(),
            absent: failure.is_none()
                && definition.is_some_and(|counter| Check::says_absent(counter, status)),
            last: Some(status.last.into()),
            failure,
            warning,
            plugin,
            failures_in_row: status.failures_in_row,
            failures_total: status.failures_total,
            output: status.output.as_ref().map(Into::into),
            jvms: status.failure.iter().flat_map(|(_, detail)| old_wording::jvm_faults(detail)).collect(),
            new_host_key: match &status.failure {
                Some((FailureKind::HostKey, detail)) => UnknownHostKey::read(detail).is_some(),
                _ => false,
            },
            collector,
        }
    }

    /// Whether the last output of a script with `parse: metrics` said that the host does not have what it reads.
    pub fn says_absent(counter: &rscaler_model::Counter, status: &rscaler_model::CheckStatus) -> bool {
        let is_labelled_script = matches!(counter.source, CounterSource::Ssh(_)) && counter.is_labelled();
        let output = status.output.as_ref().filter(|output| output.exit_code == Some(0));
        is_labelled_script && output.is_some_and(|output| Check::is_absent_output(&output.stdout))
    }

    /// Whether a script's output has the line `# ABSENT`, and nothing but comments.
    pub fn is_absent_output(stdout: &[u8]) -> bool {
        let mut lines = stdout.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii);
        lines.clone().all(|line| line.is_empty() || line.starts_with(b"#"))
            && lines.any(|line| line == b"# ABSENT")
    }
}

impl From<&rscaler_model::CheckOutput> for CheckOutput {
    fn from(output: &rscaler_model::CheckOutput) -> CheckOutput {
        CheckOutput {
            at: output.at.into(),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
            exit_code: output.exit_code,
            duration_ms: output.duration_ms,
        }
    }
}

impl CheckFailure {
    /// The failure as of `now`, or `None` if the last reading succeeded.
    pub fn of(status: &rscaler_model::CheckStatus, now: rscaler_model::Timestamp) -> Option<CheckFailure> {
        match &status.failure {
            None | Some((FailureKind::Partly, _)) => status
                .full_at(now)
                .map(|full| CheckFailure { code: "too-many-series".to_string(), detail: full.to_string() }),
            Some((kind, detail)) => {
                Some(CheckFailure { code: failure_code(*kind).to_string(), detail: detail.clone() })
            }
        }
    }

    /// Whether the cause is the host itself, so that no counter can be read on it.
    pub fn is_of_host(&self) -> bool {
        matches!(self.code.as_str(), "unreachable" | "host-key" | "authentication")
    }
}

impl PluginAlert {
    /// The alert of the last reading of a counter, if the counter is a plugin, could be read, and is not OK.
    pub fn of(
        counter: Option<&rscaler_model::Counter>,
        status: &rscaler_model::CheckStatus,
    ) -> Option<PluginAlert> {
        let (state, text) = status.plugin_alert(counter?)?;
        Some(PluginAlert { state: state.to_string(), text })
    }

    /// Returns a sort key that puts the worst alert first.
    pub fn rank(&self) -> Option<usize> {
        ["critical", "warning", "unknown"].iter().position(|state| *state == self.state)
    }
}

fn failure_code(kind: FailureKind) -> &'static str {
    match kind {
        FailureKind::Unreachable => "unreachable",
        FailureKind::HostKey => "host-key",
        FailureKind::Authentication => "authentication",
        FailureKind::TimedOut => "timed-out",
        FailureKind::Exit => "exit",
        FailureKind::Parse => "parse",
        FailureKind::TooMuchOutput => "too-much-output",
        FailureKind::Configuration => "configuration",
        FailureKind::Partly => "partly",
        FailureKind::JvmUnreachable => "jvm-unreachable",
        FailureKind::JvmAuthentication => "jvm-authentication",
        FailureKind::NoJava => "no-java",
        FailureKind::Missing => "missing",
        FailureKind::Threw => "threw",
        FailureKind::Http => "http",
        FailureKind::Incomplete => "incomplete",
    }
}
