//! `import grafana`.

use std::fs::File;
use std::io::{Read, stdin};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use rscaler_client::Client;
use rscaler_grafana::{BYTES_MAX, Converted};
use rscaler_types::{Dashboard, GrafanaImport, JobOffer, Kind, Name};
use serde_json::json;

use super::documents::{Import, Titles};
use super::prometheus::stored::jobs_of;
use crate::failure::{Done, Failure};
use crate::output::{Format, field, printable};
use crate::{complete, values};

const TITLES: Titles = Titles { commands: "", differences: "Check this:" };
/// The import works without a peer, so it does not wait long for one.
const PATIENCE: Duration = Duration::from_secs(10);

/// Options of `import grafana`.
#[derive(Args, Debug)]
pub struct GrafanaArgs {
    /// Dashboards as Grafana exports them, in JSON; `-` is standard input
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Only roles for this cluster see the dashboards
    #[arg(long, value_parser = values::name, add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// The name of the dashboard, for a single file. Default: made from its title
    #[arg(long, value_parser = values::name)]
    name: Option<Name>,
    /// Read the job TO where the dashboards ask for the job FROM, such as node=linux
    #[arg(long = "job", value_name = "FROM=TO", value_parser = rscaler_grafana::job_names)]
    jobs: Vec<(String, String)>,
    /// Do not ask the control plane which metrics and jobs it has
    #[arg(long)]
    offline: bool,
}

pub(super) async fn run(
    connect: impl FnOnce() -> Result<Client, Failure>,
    format: Format,
    args: &GrafanaArgs,
) -> Done {
    if args.name.is_some() && args.files.len() > 1 {
        return Err(Failure::Usage("--name is for a single file".into()));
    }
    let mut import = Import::default();
    let mut client = if args.offline { None } else { connect().ok() };
    for file in &args.files {
        let failed = |why: String| Failure::Failed(printable(&format!("{}: {why}", file.display())));
        let converted = convert(file, &args.jobs).map_err(|why| failed(format!("{why:#}")))?;
        let GrafanaImport { mut dashboard, left_out, .. } = converted.import;
        let name = import.name(
            Kind::Dashboard,
            &args.name.as_ref().map_or_else(|| field(&dashboard, "name"), Name::to_string),
        );
        dashboard["cluster"] = json!(args.cluster);
        import.add_as::<Dashboard>(&name, dashboard).map_err(failed)?;
        import.left_out.extend(left_out.iter().map(|note| format!("{name}: {} ({})", note.what, note.place)));
        match unmatched(client.as_ref(), &converted.dashboard).await {
            Some(lines) => import.differences.extend(lines.iter().map(|line| format!("{name}: {line}"))),
            None => client = None,
        }
    }
    import.print(format, &TITLES)?;
    if client.is_none() && !args.offline {
        eprintln!(
            "No control plane has told which metrics and jobs it has, so the queries were not checked."
        );
    }
    Ok(())
}

/// Lines about the metrics and jobs that the control plane lacks. `None` if it does not answer.
async fn unmatched(client: Option<&Client>, dashboard: &Dashboard) -> Option<Vec<String>> {
    let metrics = Vec::from_iter(rscaler_grafana::metrics(dashboard));
    let stored = tokio::time::timeout(PATIENCE, jobs_of(client?, &metrics)).await.ok()?;
    if stored.is_empty() && !metrics.is_empty() {
        return None;
    }
    let check = rscaler_grafana::check(dashboard, &stored);
    let empty = check.without_samples.iter().map(|note| format!("{} ({})", note.what, note.place));
    Some(empty.chain(check.jobs.iter().map(advice)).collect())
}

fn advice(JobOffer { asked, stored }: &JobOffer) -> String {
    match stored {
        Some(job) => format!(
            "it asks for the job `{asked}`, but here its metrics have the job `{job}`: import again with --job {asked}={job}"
        ),
        None => format!(
            "no series has the job `{asked}`: if its counter has another name, import again with --job {asked}=NAME"
        ),
    }
}

fn convert(file: &Path, jobs: &[(String, String)]) -> anyhow::Result<Converted> {
    let source: Box<dyn Read> = if file == "-" { Box::new(stdin()) } else { Box::new(File::open(file)?) };
    let mut bytes = Vec::new();
    source.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    anyhow::ensure!(bytes.len() <= BYTES_MAX, "it has more than 8 MiB");
    let json = serde_json::from_str(&rscaler_documents::decode(&bytes)?);
    let json = json.map_err(|why| anyhow::anyhow!("this is not JSON: {why}"))?;
    rscaler_grafana::convert(&json, jobs).map_err(anyhow::Error::msg)
}
