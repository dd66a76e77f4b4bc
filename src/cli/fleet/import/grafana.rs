//! `import grafana`.

use std::fs::File;
use std::io::{Read, stdin};
use std::path::{Path, PathBuf};

use clap::Args;
use rscaler_grafana::BYTES_MAX;
use rscaler_types::{Dashboard, GrafanaImport, Kind, Name};
use serde_json::json;

use super::documents::{Import, Titles};
use crate::failure::{Done, Failure};
use crate::output::{Format, field, printable};
use crate::{complete, values};

const TITLES: Titles = Titles { commands: "", differences: "Check this:" };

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
}

pub(super) fn run(format: Format, args: &GrafanaArgs) -> Done {
    if args.name.is_some() && args.files.len() > 1 {
        return Err(Failure::Usage("--name is for a single file".into()));
    }
    let mut import = Import::default();
    for file in &args.files {
        let failed = |why: String| Failure::Failed(printable(&format!("{}: {why}", file.display())));
        let GrafanaImport { mut dashboard, left_out, .. } =
            convert(file).map_err(|why| failed(format!("{why:#}")))?;
        let name = import.name(
            Kind::Dashboard,
            &args.name.as_ref().map_or_else(|| field(&dashboard, "name"), Name::to_string),
        );
        dashboard["cluster"] = json!(args.cluster);
        import.add_as::<Dashboard>(&name, dashboard).map_err(failed)?;
        import.left_out.extend(left_out.iter().map(|note| format!("{name}: {} ({})", note.what, note.place)));
    }
    import.print(format, &TITLES)
}

fn convert(file: &Path) -> anyhow::Result<GrafanaImport> {
    let source: Box<dyn Read> = if file == "-" { Box::new(stdin()) } else { Box::new(File::open(file)?) };
    let mut bytes = Vec::new();
    source.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    anyhow::ensure!(bytes.len() <= BYTES_MAX, "it has more than 8 MiB");
    let json = serde_json::from_str(&rscaler_documents::decode(&bytes)?);
    let json = json.map_err(|why| anyhow::anyhow!("this is not JSON: {why}"))?;
    rscaler_grafana::convert(&json).map_err(anyhow::Error::msg)
}
