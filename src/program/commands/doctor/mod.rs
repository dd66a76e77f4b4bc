//! `doctor`: looks for problems, and says what to do about each. It changes nothing and sends no messages.
//!
//! If a peer answers, [`peers`] has every peer examine its own machine, and [`fleet`] looks at what the control plane does.
//! Otherwise [`local`] examines this machine.
//!
//! A function that can report a failure or a warning lists each case in its doc comment. `docs/reference/doctor.md` is generated from these lists.

mod fleet;
mod local;
mod peers;

use std::path::PathBuf;

use clap::Args;
use rscaler_types::{DiagnosisFinding as Finding, DiagnosisStatus as Status};
use serde::Serialize;

use rscaler_cli::connection;
use rscaler_cli::context::Where;
use rscaler_cli::failure::{Done, Failure};
use rscaler_cli::output;
use rscaler_cli::output::{Format, coloured, printable};

/// The checks, in the order in which they are shown.
const CHECKS: [&str; 18] = [
    "peers",
    "steadiness",
    "service",
    "settings",
    "clocks",
    "disks",
    "backups",
    "memory",
    "versions",
    "certificates",
    "tokens",
    "java",
    "python",
    "confinement",
    "receivers",
    "triggers",
    "forwarding",
    "checks",
];

#[derive(Args, Debug)]
pub(crate) struct DoctorArgs {
    /// Exit with 1 for warnings, too
    #[arg(long)]
    strict: bool,
    /// Settings of the peer on this machine, which is examined if no peer answers [default: /etc/rscaler/rscaler.yaml]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

#[derive(Serialize)]
struct Report {
    /// The worst status of all findings.
    status: Status,
    findings: Vec<Finding>,
}

pub(crate) async fn run(at: &Where, format: Format, args: DoctorArgs) -> Done {
    let listed = async {
        let client = connection::open_without_retries(at)?;
        let peers = client.peers().await?;
        Ok::<_, Failure>((client, peers))
    };
    let (mut findings, has_answered) = match listed.await {
        Ok((client, peers)) => {
            let (mut findings, abilities) = peers::check(at, &client, peers).await;
            findings.extend(fleet::check(&client, abilities).await);
            (findings, true)
        }
        Err(failure) => {
            let mut findings = vec![unreachable(&failure)];
            findings.extend(local::check(args.config.as_deref()).await);
            (findings, failure.exit_status() == 1)
        }
    };
    // Unknown checks are sorted last. A newer peer may report some.
    findings
        .sort_by_key(|finding| CHECKS.iter().position(|check| *check == finding.check).unwrap_or(usize::MAX));
    let status = findings.iter().map(|finding| finding.status).max().unwrap_or(Status::Ok);
    let report = Report { status, findings };
    let shown = match format {
        Format::Table => output::print_line(&text(&report.findings)),
        _ => output::object(format, &report),
    };
    // Return the exit status even if the text could not be printed, as in `rscaler doctor | head`.
    match status {
        _ if !has_answered => Err(Failure::Status(3)),
        Status::Failed => Err(Failure::Status(1)),
        Status::Warning if args.strict => Err(Failure::Status(1)),
        _ => shown,
    }
}

/// Returns the finding that says why the list of peers could not be read.
///
/// - `peers` fails: No peer answers, or the token is refused.
fn unreachable(failure: &Failure) -> Finding {
    let general_advice = match failure {
        Failure::Usage(_) => {
            "on a new machine, run `sudo rscaler init` or `sudo rscaler join`; otherwise `rscaler --api URL --ca FILE login USER`"
        }
        _ => "check the address and the firewall, and run `sudo rscaler doctor` on the machine of a peer",
    };
    Finding::failed("peers", failure.reason().unwrap_or_default(), failure.advice().unwrap_or(general_advice))
}

/// Returns the finding for a check that could not be made, because its request failed.
fn unanswered(check: &str, error: &rscaler_client::Error) -> Finding {
    match error.status() {
        Some(403) => {
            Finding::skipped(check, "not checked: this needs more rights").advise("log in as an operator")
        }
        _ => {
            Finding::warning(check, format!("not checked: {error}"), "try again when all peers are in order")
        }
    }
}

/// Formats a line for each finding, and one for its advice. If several peers have the same finding, it is printed once.
fn text(findings: &[Finding]) -> String {
    let mut groups: Vec<(Finding, Vec<&str>)> = Vec::new();
    for finding in findings {
        let common = Finding { peer: None, ..finding.clone() };
        match groups.iter_mut().find(|(other, _)| *other == common) {
            Some((_, peers)) => peers.extend(finding.peer.as_deref()),
            None => groups.push((common, finding.peer.as_deref().into_iter().collect())),
        }
    }
    let mut lines = Vec::new();
    for (finding, peers) in &groups {
        let (word, colour) = match finding.status {
            Status::Ok => ("ok     ", 32),
            Status::Skipped => ("skipped", 2),
            Status::Warning => ("warning", 33),
            Status::Failed => ("FAILED ", 31),
        };
        let peers = if peers.is_empty() { String::new() } else { format!("{}: ", peers.join(", ")) };
        let line = format!("{:<12}  {peers}{}", finding.check, finding.message);
        lines.push(format!("{}  {}", coloured(word, colour), indented(&line)));
        lines.extend(finding.advice.iter().map(|advice| format!("{:23}-> {}", "", indented(advice))));
    }
    let count = |status| groups.iter().filter(|(finding, _)| finding.status == status).count();
    lines.push(match (count(Status::Failed), count(Status::Warning), count(Status::Skipped)) {
        (0, 0, 0) => "\nno problems found".to_string(),
        (failed, warnings, skipped) => {
            format!("\nfailed: {failed}, warnings: {warnings}, skipped: {skipped}")
        }
    });
    lines.join("\n")
}

fn indented(text: &str) -> String {
    printable(text.trim_end()).replace('\n', &format!("\n{:23}", ""))
}
