//! `import grafana`.

use std::fmt::Display;
use std::fs::File;
use std::io::{Read, stdin};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{bail, ensure};
use clap::Args;
use rscaler_client::Client;
use rscaler_grafana::BYTES_MAX;
use rscaler_types::{Dashboard, GrafanaImport, JobOffer, Kind, Name};
use serde_json::{Value, json};

use super::documents::{Import, Titles};
use crate::failure::{Done, Failure};
use crate::output::{Format, field, printable};
use crate::repeated::{self, Winner};
use crate::{complete, values};

const TITLES: Titles = Titles { commands: "", differences: "Check this:" };
/// How long to wait for a peer's conversion. The import also works without a peer, so this is only a little longer than a peer spends on
/// trying the queries.
const CONVERSION_TIMEOUT: Duration = Duration::from_secs(20);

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
    repeated::warn("--job", &args.jobs, Winner::First);
    let mut import = Import::default();
    let client = if args.offline { None } else { connect().ok() };
    let mut why_untried = client.is_none().then(|| "no control plane is known".to_string());
    for file in &args.files {
        let source = read(file).map_err(|why| failure_in(file, format!("{why:#}")))?;
        let tried = match &client {
            Some(client) if why_untried.is_none() => convert_on_peer(client, &source, &args.jobs)
                .await
                .map_err(|why| why_untried = Some(why.to_string()))
                .ok(),
            _ => None,
        };
        let converted = match tried {
            Some(converted) => converted,
            None => {
                rscaler_grafana::convert(&source, &args.jobs, None).map_err(|why| failure_in(file, why))?
            }
        };
        let GrafanaImport { mut dashboard, left_out, .. } = converted;
        let GrafanaImport { jobs, without_samples, .. } = converted;
        let name = import.name(
            Kind::Dashboard,
            &args.name.as_ref().map_or_else(|| field(&dashboard, "name"), Name::to_string),
        );
        dashboard["cluster"] = json!(args.cluster);
        import.add_as::<Dashboard>(&name, dashboard).map_err(|why| failure_in(file, why))?;
        import.left_out.extend(left_out.iter().map(|note| format!("{name}: {} ({})", note.what, note.place)));
        let empty = without_samples.iter().map(|note| format!("{} ({})", note.what, note.place));
        import.differences.extend(jobs.iter().map(advice).chain(empty).map(|line| format!("{name}: {line}")));
    }
    import.print(format, &TITLES)?;
    if !args.offline
        && let Some(why) = why_untried
    {
        eprintln!("The queries were not checked against the stored series: {}", printable(&why));
    }
    Ok(())
}

fn failure_in(file: &Path, why: impl Display) -> Failure {
    Failure::Failed(printable(&format!("{}: {why}", file.display())))
}

/// Lets a peer convert the dashboard, because only a peer can adapt the queries to the stored series and try them.
async fn convert_on_peer(
    client: &Client,
    source: &Value,
    jobs: &[(String, String)],
) -> anyhow::Result<GrafanaImport> {
    let Ok(answer) = tokio::time::timeout(CONVERSION_TIMEOUT, client.convert_grafana(source, jobs)).await
    else {
        bail!("the control plane does not answer in time");
    };
    Ok(serde_json::from_value(answer?)?)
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

fn read(file: &Path) -> anyhow::Result<Value> {
    let source: Box<dyn Read> = if file == "-" { Box::new(stdin()) } else { Box::new(File::open(file)?) };
    let mut bytes = Vec::new();
    source.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    ensure!(bytes.len() <= BYTES_MAX, "it has more than 8 MiB");
    let json = serde_json::from_str(&rscaler_util::text::decode(&bytes)?);
    json.map_err(|why| anyhow::anyhow!("this is not JSON: {why}"))
}
