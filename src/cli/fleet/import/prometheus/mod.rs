//! `import prometheus-rules`. [`convert`](mod@convert) makes a trigger of each alerting rule and a counter of each recording rule, with
//! the names that [`names`] chooses. [`stored`] compares their metrics with those of the control plane.

mod convert;
mod names;
mod stored;

use std::path::PathBuf;

use clap::Args;
use rscaler_client::{Client, ITEMS_MAX};
use rscaler_types::{Kind, Name, Span};
use serde_json::Value;

use self::names::Existing;
use super::documents::Titles;
use crate::failure::{Done, Failure};
use crate::monitoring::rules::file::{self, Files};
use crate::objects::sources::Sources;
use crate::output::{self, Format};
use crate::repeated::{self, Winner};
use crate::{complete, values};

const TITLES: Titles = Titles { commands: "", differences: "Different from Prometheus:" };

/// Options of `import prometheus-rules`.
#[derive(Args, Debug)]
pub struct RulesArgs {
    /// Rule files, documents of the kind PrometheusRule, or directories with such files; `-` is standard input
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The clusters whose series the rules see, with commas between them [default: all series]
    #[arg(long = "cluster", value_name = "CLUSTERS", value_delimiter = ',')]
    #[arg(value_parser = values::name, add = complete::names(Kind::Cluster))]
    clusters: Vec<Name>,
    /// The receivers (email or webhook actions), separated by commas [default: the default receivers]
    #[arg(long, value_name = "ACTIONS", value_delimiter = ',')]
    #[arg(value_parser = values::name, add = complete::names(Kind::Action))]
    notify: Vec<Name>,
    /// How often rules are evaluated whose group has no `interval`
    #[arg(long, default_value = "1m", value_name = "DURATION", value_parser = values::duration)]
    interval: Span,
    /// Read the job TO where the rules ask for the job FROM, such as node=linux
    #[arg(long = "job", value_name = "FROM=TO", value_parser = rscaler_rules::job_names)]
    jobs: Vec<(String, String)>,
    /// How long a trigger collects alerts for one notification. Use 0s with Alertmanager, which groups them itself [default: 30s]
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    group_wait: Option<Span>,
    /// Let the rules see all series, also with --cluster
    #[arg(long)]
    all_series: bool,
    /// Do not ask the control plane which names are taken, and which metrics it has
    #[arg(long)]
    offline: bool,
}

fn read(args: &RulesArgs) -> Result<Files, Failure> {
    repeated::warn("--job", &args.jobs, Winner::First);
    let mut files = file::read(&Sources::read(&args.files)?);
    for rule in &mut files.rules {
        for (from, to) in &args.jobs {
            rule.definition.expr = rscaler_rules::map_job(&rule.definition.expr, from, to);
        }
    }
    Ok(files)
}

pub(super) async fn run(
    connect: impl FnOnce() -> Result<Client, Failure>,
    format: Format,
    args: &RulesArgs,
) -> Done {
    let files = read(args)?;
    let (existing, unmatched, unasked) = match (!args.offline).then(connect) {
        Some(Ok(client)) => {
            let hint = "\n  with --offline, the import does not ask which names are taken";
            let existing = existing(&client).await.map_err(|failure| failure.and(hint))?;
            (existing, stored::unmatched(&client, &files.rules).await, false)
        }
        None | Some(Err(Failure::Usage(_))) => (Existing::new(), Vec::new(), true),
        Some(Err(failure)) => return Err(failure),
    };
    let mut import = convert::convert(&files, args, &existing);
    import.differences.extend(unmatched);
    if import.documents.is_empty() {
        eprint!("{}", output::printable(&import.report(&TITLES)));
        return Err(Failure::Failed("there is no rule that can be converted".to_string()));
    }
    import.print(format, &TITLES)?;
    if unasked {
        eprintln!(
            "No control plane was asked which metrics it has, and which names are taken: `rscaler apply --dry-run` shows what would be replaced."
        );
    }
    Ok(())
}

async fn existing(client: &Client) -> Result<Existing, Failure> {
    let mut existing = Existing::new();
    for kind in [Kind::Counter, Kind::Trigger] {
        for object in client.list::<Value>(kind, None, ITEMS_MAX).await? {
            existing.insert((kind, output::field(&object, "name")), object);
        }
    }
    Ok(existing)
}

#[cfg(test)]
mod convert_test;
