//! `releases`: lists the releases of a cluster, goes back to one, and promotes one to another cluster.

use std::io::IsTerminal;

use clap::{Args, Subcommand};
use rscaler_client::Client;
use rscaler_types::{
    Argument, Arguments, JobRequest, Kind, Name, PromoteRequest, ReleaseEntry, ReleasePlan, ReleaseSource,
    ReleaseSourceType, RollbackRequest, Run, RunStarted,
};

use super::follow::Layout;
use super::printer::Streams;
use super::{arguments, plan, run};
use crate::failure::{Done, Failure};
use crate::list::{List, ListOptions};
use crate::output::{self, Column, Format, ago, cell, printable, shortened};
use crate::{complete, values};

/// A table shows at most this many characters of a release's values.
const VALUES_SHOWN_MAX: usize = 60;

#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub struct ReleasesArgs {
    /// The cluster whose releases are listed, newest first
    #[arg(required = true, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    #[command(flatten)]
    options: ListOptions,
    #[command(subcommand)]
    command: Option<ReleasesCommand>,
}

#[derive(Subcommand, Debug)]
enum ReleasesCommand {
    /// Roll a cluster back to an earlier release
    ///
    /// This cancels the job's unfinished releases to the cluster, and repeats the earlier release's steps on the hosts, with its values,
    /// files and results. Other steps, such as a migration, are neither repeated nor undone.
    Rollback(RollbackArgs),
    /// Give a cluster the release of another: the same values, steps and commit
    Promote(PromoteArgs),
}

#[derive(Args, Debug)]
struct RollbackArgs {
    /// The cluster
    #[arg(value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Name,
    /// The number of the release. Default: the one before the latest change
    #[arg(long, value_name = "NUMBER", value_parser = values::number_of("release"))]
    to: Option<u64>,
    /// For an outage: keep the batches and the drain, but skip `verify` and pauses
    #[arg(long)]
    fast: bool,
    #[command(flatten)]
    start: StartOptions,
}

#[derive(Args, Debug)]
struct PromoteArgs {
    /// The cluster that has the release
    #[arg(value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    source: Name,
    /// The cluster that gets it
    #[arg(value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    destination: Name,
    /// The number of the release in the source. Default: the newest
    #[arg(long, value_name = "NUMBER", value_parser = values::number_of("release"))]
    release: Option<u64>,
    /// A value that replaces that of the release. The destination keeps its own for `per_cluster`, and for parameters that choose hosts
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = arguments::parse)]
    with: Vec<(String, String)>,
    /// The destination's stored secret for a parameter. Default: that of its last release
    #[arg(long, value_name = "NAME=SECRET", value_parser = arguments::parse_secret)]
    with_secret: Vec<(String, Name)>,
    #[command(flatten)]
    start: StartOptions,
}

#[derive(Args, Debug)]
struct StartOptions {
    /// The job, if several release to the cluster. Default: the one that did so last
    #[arg(long, value_parser = values::name_of(Kind::Job), add = complete::names(Kind::Job))]
    job: Option<Name>,
    /// Only show the plan
    #[arg(long)]
    dry_run: bool,
    /// Do not ask on a terminal
    #[arg(short, long)]
    yes: bool,
    /// Do not wait for the run to end; print its number
    #[arg(long, conflicts_with = "dry_run")]
    detach: bool,
    #[command(flatten)]
    streams: Streams,
}

const COLUMNS: &[Column<ReleaseEntry>] = &[
    ("release", |release| cell(&release.number)),
    ("state", |release| super::state(&release.state)),
    ("job", |release| cell(&release.job)),
    ("values", |release| cell(&value_words(&release.with, release.reference.as_deref()).join(" "))),
    ("hosts", |release| match release.unconfirmed {
        0 => cell(&release.hosts),
        unconfirmed => format!("{} (+{unconfirmed} unconfirmed)", release.hosts),
    }),
    ("by", |release| cell(&release.by)),
    ("age", |release| ago(&release.at)),
    ("run", |release| cell(&release.run)),
    ("notes", notes),
];

pub(crate) async fn releases(client: &Client, format: Format, args: ReleasesArgs) -> Done {
    match (args.command, args.cluster) {
        (Some(ReleasesCommand::Rollback(args)), _) => roll_back(client, format, args).await,
        (Some(ReleasesCommand::Promote(args)), _) => promote(client, format, args).await,
        (None, Some(cluster)) => {
            let list = List::new(COLUMNS, |release| format!("release/{}", release.number));
            list.print(format, &args.options, async || Ok(client.releases(&cluster).await?)).await?;
            Ok(())
        }
        (None, None) => Err(Failure::Failed("name a cluster: `rscaler releases CLUSTER`".to_string())),
    }
}

/// What the run of a job does, for the table of runs: `job release version=2`.
pub(super) fn job_with_values(job: &Name, run: &Run) -> String {
    let mut text = format!("job {job}");
    let words = run.started_with.as_ref().map(|start| value_words(&start.with, start.reference.as_deref()));
    if let Some(words) = words.filter(|words| !words.is_empty()) {
        text += &format!(" {}", shortened(&words.join(" "), VALUES_SHOWN_MAX));
    }
    if let Some(source) = &run.source {
        text += &format!(" ({})", source_text(source));
    }
    text
}

async fn roll_back(client: &Client, format: Format, args: RollbackArgs) -> Done {
    let RollbackArgs { cluster, to, fast, start } = args;
    let mut request = RollbackRequest { to, job: start.job.clone(), fast };
    let planned = client.plan_rollback(&cluster, &request).await?;
    let number = planned.release.number;
    request.to = Some(number);
    let title = format!("roll {cluster} back to release {number}");
    start.carry_out(client, format, &title, &planned, client.roll_back(&cluster, &request)).await
}

async fn promote(client: &Client, format: Format, args: PromoteArgs) -> Done {
    let PromoteArgs { source, destination, release, with, with_secret, start } = args;
    let with = arguments::complete_with_secrets(with, with_secret, &[])?;
    let mut request = PromoteRequest { from: source, release, job: start.job.clone(), with };
    let planned = client.plan_promotion(&destination, &request).await.map_err(with_option_hint)?;
    let number = planned.release.number;
    request.release = Some(number);
    let title = format!("promote release {number} of {} to {destination}", request.from);
    start.carry_out(client, format, &title, &planned, client.promote(&destination, &request)).await
}

impl StartOptions {
    /// Shows the plan, asks on a terminal, and only then sends `start`.
    async fn carry_out(
        &self,
        client: &Client,
        format: Format,
        title: &str,
        planned: &ReleasePlan,
        start: impl Future<Output = Result<RunStarted, rscaler_client::Error>>,
    ) -> Done {
        let lines = plan_lines(title, planned);
        if !self.dry_run {
            lines.iter().for_each(|line| eprintln!("{line}"));
        } else if format == Format::Table {
            lines.iter().try_for_each(|line| output::print_line(line))?;
        } else {
            output::object(format, planned)?;
        }
        crate::objects::warn(&planned.plan.warnings);
        if self.dry_run {
            return plan::exit_status(&planned.plan);
        }
        crate::confirm(self.yes || !std::io::stdin().is_terminal(), title)?;
        let started = start.await?;
        if self.detach {
            return run::detached(format, started, "");
        }
        run::show_and_cancel_on_interrupt(client, format, started.run, Layout::with_hosts(self.streams)).await
    }
}

fn plan_lines(title: &str, planned: &ReleasePlan) -> Vec<String> {
    let mut heading = vec![format!("{title}: job {}", planned.release.job)];
    heading.extend(value_words(&planned.with, planned.release.reference.as_deref()));
    let mut lines = vec![heading.join(" ")];
    if let Some(present) = &planned.present {
        lines.extend(
            planned.with.iter().map(|(name, value)| parameter_change_line(name, value, present.get(name))),
        );
    }
    lines.extend(planned.cancels.iter().map(|run| format!("cancels run {run} first")));
    lines.extend(planned.plan.open_runs.iter().map(|run| format!("waits for run {run}")));
    lines.extend(plan::lines(&planned.plan, &JobRequest::default()));
    lines.extend(planned.not_repeated.iter().map(|step| format!("not repeated: {}", printable(step))));
    lines
}

fn with_option_hint(error: rscaler_client::Error) -> Failure {
    let mut fields = error.problem().into_iter().flat_map(|problem| &problem.errors);
    if fields.any(|field| field.pointer.starts_with("/with/")) {
        return Failure::from(error)
            .and("\n  --with NAME=VALUE gives a value, and --with-secret NAME=SECRET a stored secret");
    }
    error.into()
}

/// A line of the plan: `stage: test (now live)`.
fn parameter_change_line(name: &str, value: &Argument, present: Option<&Argument>) -> String {
    let now = match present {
        Some(present) if present == value => "unchanged".to_string(),
        Some(present) => format!("now {}", value_text(present)),
        None => "now not set".to_string(),
    };
    printable(&format!("  {name}: {} ({now})", value_text(value)))
}

fn value_text(argument: &Argument) -> String {
    match argument {
        Argument::Text(text) => text.clone(),
        Argument::Secret(secret) => format!("secret/{secret}"),
        Argument::Hidden => "***".to_string(),
    }
}

fn value_words(with: &Arguments, reference: Option<&str>) -> Vec<String> {
    let words = with.iter().map(|(name, argument)| format!("{name}={}", value_text(argument)));
    words.chain(reference.map(|reference| format!("at {reference}"))).map(|word| printable(&word)).collect()
}

fn source_text(source: &ReleaseSource) -> String {
    match source.kind {
        ReleaseSourceType::Promotion => format!("promoted from {} {}", source.cluster, source.number),
        ReleaseSourceType::Rollback => format!("rollback to {}", source.number),
    }
}

fn notes(release: &ReleaseEntry) -> String {
    let mut notes = Vec::new();
    notes.extend(release.source.as_ref().map(source_text));
    notes.extend(release.outcome.clone());
    notes.extend(release.unrecorded.iter().map(|part| format!("has no record of {part}")));
    notes.extend(release.missing.iter().map(|part| format!("has lost {part}")));
    if let Some(run) = release.open_runs.first() {
        notes.push(format!("run {run} is under way"));
    }
    cell(&notes.join("; "))
}
