//! `import prometheus-rules`. [`rules`] reads the files, [`inline`] puts recording rules into the expressions that use them, and
//! [`convert`](mod@convert) makes a counter and triggers of each alerting rule, with the names that [`names`] chooses.

mod convert;
mod inline;
mod names;
mod rules;

use std::path::PathBuf;

use clap::Args;
use rscaler_client::{Client, ITEMS_MAX};
use rscaler_types::{Kind, Name, Span};
use serde_json::Value;

use self::names::Existing;
use super::documents::Titles;
use crate::failure::{Done, Failure};
use crate::objects::sources::Sources;
use crate::output::{self, Format};
use crate::{complete, values};

const TITLES: Titles = Titles { commands: "", differences: "Different from Prometheus:" };

/// Options of `import prometheus-rules`.
#[derive(Args, Debug)]
pub struct RulesArgs {
    /// Rule files, documents of the kind PrometheusRule, or directories with such files; `-` is standard input
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The clusters to watch, with commas between them. Each gets a trigger for each rule
    #[arg(long = "cluster", required = true, value_name = "CLUSTERS", value_delimiter = ',')]
    #[arg(value_parser = values::name, add = complete::names(Kind::Cluster))]
    clusters: Vec<Name>,
    /// The actions of type email or webhook that send the messages, with commas between them
    #[arg(long, required = true, value_name = "ACTIONS", value_delimiter = ',')]
    #[arg(value_parser = values::name, add = complete::names(Kind::Action))]
    notify: Vec<Name>,
    /// How often rules are evaluated whose group has no `interval`
    #[arg(long, default_value = "1m", value_name = "DURATION", value_parser = values::duration)]
    interval: Span,
    /// Let the rules see all series, also those that belong to no cluster, and not only those of their cluster
    #[arg(long)]
    all_series: bool,
    /// Do not ask the control plane which names are taken
    #[arg(long)]
    offline: bool,
}

pub(super) async fn run(
    connect: impl FnOnce() -> Result<Client, Failure>,
    format: Format,
    args: &RulesArgs,
) -> Done {
    let files = rules::read(&Sources::read(&args.files)?);
    let (existing, unasked) = match (!args.offline).then(connect) {
        Some(Ok(client)) => {
            let hint = "\n  with --offline, the import does not ask which names are taken";
            (existing(&client).await.map_err(|failure| failure.and(hint))?, false)
        }
        None | Some(Err(Failure::Usage(_))) => (Existing::new(), true),
        Some(Err(failure)) => return Err(failure),
    };
    let import = convert::convert(&files, args, &existing);
    if import.documents.is_empty() {
        eprint!("{}", output::printable(&import.report(&TITLES)));
        return Err(Failure::Failed("there is no alerting rule that can be converted".to_string()));
    }
    import.print(format, &TITLES)?;
    if unasked {
        eprintln!(
            "No control plane was asked which names are taken: `rscaler apply --dry-run` shows what would be replaced."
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
