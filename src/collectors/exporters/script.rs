//! Scripts with `parse: metrics`, whose output is read as that of an exporter.
//!
//! Three things let a script follow a service from host to host. The line `# ABSENT` says that the host does not have it. Lines
//! that begin with `# INCOMPLETE` say what could not be read. And the script gets back the series `service_info` that it has
//! printed, so that it can tell a service that has stopped from one that was never there. The scripts of packs also report each of
//! their [`servers`], and may ask to be run again as root.

use std::time::Instant;

use rscaler_model::{FailureKind, Name, Timestamp};
use rscaler_scrape::Format;
use rscaler_series::SERIES_PER_NODE;
use rscaler_ssh::exec::NotRoot;
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::{CheckEnd, CheckOutput};
use rscaler_state::State;
use rscaler_state::servers::Server;

use super::servers::{self, REASON_BYTES_MAX, ScriptInput};
use super::{Exposed, result};
use crate::plan::{Check, Job};
use crate::read_result::{Failure, ReadResult};
use crate::round::Earlier;
use crate::ssh::{Visit, ended_in_time, not_run, quote, shown};

const INCOMPLETE: &[u8] = b"# INCOMPLETE ";
/// The line with which a script asks to be run again as root, if the profile has a sudo password.
const NEEDS_ROOT: &str = "# NEEDS ROOT";
/// A check lists at most this many reasons.
const REASONS_MAX: usize = 3;

/// Runs the script and parses its output. Returns `None` if the peer is shutting down.
pub(crate) async fn read(
    visit: &Visit<'_>,
    job: &Job,
    check: &Check,
    tick: Timestamp,
    earlier: &Earlier,
) -> Option<ReadResult> {
    let began = Instant::now();
    let mut secrets = visit.secrets();
    // The passwords of servers are not masked in the series, because scripts don't print them. Masking a password such as `redis` would
    // break the names of the series.
    let of_login = secrets.clone();
    let run = async {
        let script = visit.script(check)?;
        let script_input = ScriptInput::new(&visit.reader.handle, job, visit.node, &script)?;
        if script_input.is_pack_ignored {
            return Ok((None, script_input));
        }
        let may_become_root = script_input.is_stored && script.contains(NEEDS_ROOT);
        let (mut output, next_try) = visit.run(job, script, &script_input.variables, earlier).await?;
        let mut lines = output.stdout.split(|byte| *byte == b'\n');
        if may_become_root && lines.any(|line| line == NEEDS_ROOT.as_bytes()) {
            match visit.run_as_root(job, visit.script(check)?, &script_input.variables, earlier).await? {
                Some(Ok(of_root)) => return Ok((Some((of_root, None)), script_input)),
                Some(Err(NotRoot::Refused(why))) => {
                    output.stdout = [INCOMPLETE, why.replace('\n', " ").as_bytes(), b"\n", &output.stdout]
                        .concat()
                        .into();
                }
                Some(Err(NotRoot::Failed(error))) => return Err(not_run(error)),
                None => {}
            }
        }
        Ok::<_, Option<Failure>>((Some((output, next_try)), script_input))
    };
    let ((output, next_try), script_input) = match run.await {
        Ok((Some(ran), script_input)) => (ran, script_input),
        Ok((None, _)) => return Some(absent(ignored_output(tick))),
        Err(failure) => {
            let mut failed = result(&job.counter, visit.node.as_str(), began, Err(failure?), &mut secrets);
            // If the service was absent before, a failed reading does not mean that the host has it now. So store no `up` for it.
            if visit.reader.handle.read(|state| was_absent(state, job, visit.node)) {
                failed.report.clear();
            }
            return Some(failed);
        }
    };
    script_input.passwords.iter().for_each(|password| secrets.add(password.as_bytes()));
    let shown = shown(&output, tick, &mut secrets);
    let has_succeeded = matches!(output.end, CheckEnd::Exited(0)) && !output.truncated;
    let mut found = Vec::new();
    if has_succeeded && script_input.has_servers {
        found = servers::reported(&output.stdout, &mut secrets);
    }
    let reasons = if has_succeeded { incomplete(&output.stdout, &found, &mut secrets) } else { None };
    if has_succeeded && reasons.is_none() && rscaler_types::Check::is_absent_output(&output.stdout) {
        return Some(absent(shown));
    }
    let is_incomplete = reasons.is_some();
    let read = parse(job, output, &mut secrets, &of_login)
        .await
        .map(|exposed| Exposed { warning: reasons, ..exposed });
    let mut read = result(&job.counter, visit.node.as_str(), began, read, &mut secrets);
    if read.result.is_ok() {
        read.report.extend(
            found.iter().filter_map(|server| servers::status(&job.counter, visit.node.as_str(), server)),
        );
    }
    Some(ReadResult { is_incomplete, output: Some(shown), ..read }.with_next_try(next_try))
}

fn absent(output: rscaler_model::CheckOutput) -> ReadResult {
    ReadResult { is_absent: true, output: Some(output), ..ReadResult::new(Ok(Vec::new()), None) }
}

/// Returns placeholder output for a script that is not run. It is needed because the stored output shows that a service is absent.
fn ignored_output(at: Timestamp) -> rscaler_model::CheckOutput {
    let stdout = b"# ABSENT\n# The cluster's field `services` ignores this pack.\n".to_vec();
    rscaler_model::CheckOutput { at, stdout, stderr: Vec::new(), exit_code: Some(0), duration_ms: 0 }
}

fn was_absent(state: &State, job: &Job, node: &Name) -> bool {
    let mut checks = state.checks_of(node).filter(|(counter, _)| **counter == job.counter);
    checks.any(|(_, status)| rscaler_types::Check::says_absent(&job.definition, status))
}

/// Returns the script's own report of what it could not read.
fn incomplete(stdout: &[u8], servers: &[Server], secrets: &mut Secrets) -> Option<String> {
    let of_servers =
        servers.iter().filter(|server| server.health.is_failure()).map(|server| server.reason.as_bytes());
    let lines = stdout.split(|byte| *byte == b'\n').filter_map(|line| line.strip_prefix(INCOMPLETE));
    let lines = of_servers.chain(lines);
    let reasons =
        lines.clone().take(REASONS_MAX).map(|line| secrets.quote(line.trim_ascii(), REASON_BYTES_MAX));
    let mut reasons: Vec<String> = reasons.map(|text| text.replace(char::is_control, " ")).collect();
    let more = lines.count() - reasons.len();
    reasons.extend((more > 0).then(|| format!("and {more} more")));
    (!reasons.is_empty()).then(|| reasons.join("; "))
}

async fn parse(
    job: &Job,
    output: CheckOutput,
    secrets: &mut Secrets,
    of_login: &Secrets,
) -> Result<Exposed, Failure> {
    let code = ended_in_time(job, &output, secrets)?;
    if code != 0 {
        let reason = format!("the script exited with {code}{}", quote(&output.stderr, secrets));
        return Err(Failure::new(FailureKind::Exit, reason));
    }
    // Mask secrets before parsing, because labels and parse errors would show them.
    let mut hidden = of_login.but_digits();
    let parse = move || {
        rscaler_scrape::parse(&hidden.clean_alone(&output.stdout), Format::Text, &|_| true, SERIES_PER_NODE)
    };
    let parsed = tokio::task::spawn_blocking(parse).await.map_err(parse_failure)?;
    parsed.map(Exposed::whole).map_err(parse_failure)
}

fn parse_failure(error: impl ToString) -> Failure {
    Failure::new(FailureKind::Parse, error.to_string())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_the_first_reasons_are_reported() {
        let reasons = |stdout: &str| incomplete(stdout.as_bytes(), &[], &mut Secrets::default());
        assert_eq!(reasons("a 1\n# HELP a # INCOMPLETE no\n"), None);
        assert_eq!(reasons(&"# INCOMPLETE why\r\n".repeat(5)).unwrap(), "why; why; why; and 2 more");
    }
}
