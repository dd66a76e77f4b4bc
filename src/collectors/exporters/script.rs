//! Scripts with `parse: metrics`, whose output is read as that of an exporter.
//!
//! Three things let a script follow a service from host to host. The line `# ABSENT` says that the host does not have it. Lines
//! that begin with `# INCOMPLETE` say what could not be read. And the script gets back the series `service_info` that it has
//! printed, so that it can tell a service that has stopped from one that was never there.

use std::time::Instant;

use rscaler_labels::{Labels, NAME};
use rscaler_model::{FailureKind, Name, SeriesId, Timestamp};
use rscaler_scrape::Format;
use rscaler_series::SERIES_PER_NODE;
use rscaler_series::labelled::{TARGET_LABELS, read_set};
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::{CheckEnd, CheckOutput, shell_word};
use rscaler_state::State;

use super::{Exposed, result};
use crate::plan::{Check, Job};
use crate::read_result::{Failure, ReadResult};
use crate::ssh::{OUTPUT_BYTES_MAX, Visit, ended_in_time, misconfigured, quote, shown};

/// The variable with the script's last series of the metric [`SERVICE`], one in a line.
const SERVICES: &str = "RSCALER_SERVICES";
const SERVICE: &str = "service_info";
const SERVICES_MAX: usize = 100;
const INCOMPLETE: &[u8] = b"# INCOMPLETE ";
/// How many of those lines are told, and how much of each.
const REASONS_MAX: usize = 3;
const REASON_BYTES_MAX: usize = 400;

/// `None` if the peer is shutting down.
pub(crate) async fn read(visit: &Visit<'_>, job: &Job, check: &Check, tick: Timestamp) -> Option<ReadResult> {
    let began = Instant::now();
    let mut secrets = visit.secrets();
    let output = match run(visit, job, check).await {
        Ok(output) => output,
        Err(failure) => {
            let mut failed = result(&job.counter, visit.node.as_str(), began, Err(failure?), &mut secrets);
            // A host that does not answer has not got the service by that.
            if visit.reader.handle.read(|state| was_absent(state, job, visit.node)) {
                failed.report.clear();
            }
            return Some(failed);
        }
    };
    let shown = Some(shown(&output, tick, &mut secrets));
    let has_succeeded = matches!(output.end, CheckEnd::Exited(0)) && !output.truncated;
    let reasons = incomplete(&output.stdout, &mut secrets).filter(|_| has_succeeded);
    if has_succeeded && reasons.is_none() && rscaler_types::Check::is_absent_output(&output.stdout) {
        return Some(ReadResult { is_absent: true, output: shown, ..ReadResult::new(Ok(Vec::new()), None) });
    }
    let is_incomplete = reasons.is_some();
    let read = parse(job, output, &mut secrets).await.map(|it| Exposed { trouble: reasons, ..it });
    let read = result(&job.counter, visit.node.as_str(), began, read, &mut secrets);
    Some(ReadResult { is_incomplete, output: shown, ..read })
}

async fn run(visit: &Visit<'_>, job: &Job, check: &Check) -> Result<CheckOutput, Option<Failure>> {
    let mut script = visit.script(check)?;
    if script.contains(SERVICES) {
        let services = visit.reader.handle.read(|state| services(state, &job.counter, visit.node));
        script = with_services(&script, &services)?;
    }
    visit.run_script(job, &script, OUTPUT_BYTES_MAX).await
}

/// Sets the variable in the first line that a shell runs.
fn with_services(script: &str, services: &str) -> Result<String, Failure> {
    let assignment = format!("export {SERVICES}={}; ", shell_word(services));
    if !script.starts_with("#!") {
        return Ok(assignment + script);
    }
    let (first, rest) = script.split_once('\n').unwrap_or((script, ""));
    if first.split(['/', ' ', '\r']).any(|word| ["sh", "bash", "dash", "ash", "ksh"].contains(&word)) {
        return Ok(format!("{first}\n{assignment}{rest}"));
    }
    Err(misconfigured(format!("only a shell script gets {SERVICES}, and this one begins with `{first}`")))
}

/// The services of the last reading that has succeeded. They come from the stored series, so another peer knows them too.
fn services(state: &State, counter: &Name, node: &Name) -> String {
    let store = state.series();
    let all = store.of_counter_on(counter.as_str(), node.as_str());
    let of_metric = |metric: &str| -> Vec<SeriesId> {
        let set = |id| store.key(id).filter(|_| store.is_labelled(id))?.instance.as_deref();
        all.iter().copied().filter(|id| set(*id).is_some_and(|set| read_set(set).0 == metric)).collect()
    };
    let mut known = of_metric(SERVICE);
    let has_failed = of_metric("up").into_iter().any(|id| store.latest(id).is_some_and(|(_, up)| up == 0.0));
    if has_failed {
        // The first of the failed readings has ended them all at once.
        let ended = |id: SeriesId| store.latest(id).map(|(at, _)| at);
        let last = known.iter().copied().filter_map(ended).max();
        known.retain(|id| ended(*id) == last);
    } else {
        known.retain(|id| store.live_at(*id).is_some());
    }
    let line = |id| {
        let key = store.key(id)?.parts();
        let own = key.labels().filter(|(name, _)| *name == NAME || !TARGET_LABELS.contains(name));
        Some(Labels::new(own).to_string())
    };
    known.into_iter().take(SERVICES_MAX).filter_map(line).collect::<Vec<_>>().join("\n")
}

fn was_absent(state: &State, job: &Job, node: &Name) -> bool {
    let mut checks = state.checks_of(node).filter(|(counter, _)| **counter == job.counter);
    checks.any(|(_, status)| rscaler_types::Check::says_absent(&job.definition, status))
}

/// What the script says that it could not read.
fn incomplete(stdout: &[u8], secrets: &mut Secrets) -> Option<String> {
    let lines = stdout.split(|byte| *byte == b'\n').filter_map(|line| line.strip_prefix(INCOMPLETE));
    let told = lines.clone().take(REASONS_MAX).map(|line| secrets.quote(line.trim_ascii(), REASON_BYTES_MAX));
    let mut told: Vec<String> = told.map(|text| text.replace(char::is_control, " ")).collect();
    let more = lines.count() - told.len();
    told.extend((more > 0).then(|| format!("and {more} more")));
    (!told.is_empty()).then(|| told.join("; "))
}

async fn parse(job: &Job, output: CheckOutput, secrets: &mut Secrets) -> Result<Exposed, Failure> {
    let code = ended_in_time(job, &output, secrets)?;
    if code != 0 {
        let reason = format!("the script exited with {code}{}", quote(&output.stderr, secrets));
        return Err(Failure::new(FailureKind::Exit, reason));
    }
    // Labels and errors would show them.
    let mut hidden = secrets.but_digits();
    let parse = move || {
        rscaler_scrape::parse(&hidden.clean_alone(&output.stdout), Format::Text, &|_| true, SERIES_PER_NODE)
    };
    let wrong = |why: &dyn ToString| Failure::new(FailureKind::Parse, why.to_string());
    let parsed = tokio::task::spawn_blocking(parse).await.map_err(|error| wrong(&error))?;
    parsed.map(Exposed::whole).map_err(|error| wrong(&error))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_shell_gets_the_services_as_text_and_another_interpreter_is_refused() {
        let services = "service_info{name=\"it's $(here)\"}\nservice_info";
        for first in ["", "# A comment.\n", "#!/usr/bin/env sh\n"] {
            let script = with_services(&format!("{first}printf %s \"${SERVICES}\""), services).unwrap();
            let printed = std::process::Command::new("sh").args(["-c", &script]).output().unwrap().stdout;
            assert_eq!(String::from_utf8(printed).unwrap(), services);
            assert_eq!(script.starts_with("#!"), first.starts_with("#!"));
        }
        assert!(with_services("#!/usr/bin/python3\nprint(1)", services).is_err());
    }

    #[test]
    fn only_the_first_reasons_are_told() {
        let told = |stdout: &str| incomplete(stdout.as_bytes(), &mut Secrets::default());
        assert_eq!(told("a 1\n# HELP a # INCOMPLETE no\n"), None);
        assert_eq!(told(&"# INCOMPLETE why\r\n".repeat(5)).unwrap(), "why; why; why; and 2 more");
    }
}
