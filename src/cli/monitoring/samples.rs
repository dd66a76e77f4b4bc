//! `samples` deletes samples, and shows which owners have stored samples and how much space they take.

use clap::{Args, Subcommand};
use rscaler_client::{Client, ITEMS_MAX};
use rscaler_types::{DeleteSamples, FormerNode, Kind, Name, SampleUsage, SamplesDeleted, Size};

use crate::failure::Done;
use crate::output;
use crate::output::{Column, Format, ago, moment};
use crate::suggest::NameFilters;
use crate::{complete, confirm, values};

/// What can be done with stored samples.
#[derive(Subcommand, Debug)]
pub enum SamplesCommand {
    /// Delete the samples of a host, a cluster or a counter, of all times
    Delete(DeleteArgs),
    /// List the hosts that were removed or have moved, and still have samples
    Former {
        /// Only hosts that have left this cluster
        #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
        cluster: Option<Name>,
    },
    /// Show the disk space that samples use, and whether some were deleted to make room
    Usage,
}

#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("whose").required(true).multiple(true).args(["node", "cluster", "counter"]))]
pub struct DeleteArgs {
    /// The samples of this host, and of former hosts with the same name
    #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// The samples that were measured in this cluster
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// The samples of this counter
    #[arg(long, value_parser = values::name_of(Kind::Counter), add = complete::names(Kind::Counter))]
    counter: Option<Name>,
    /// Only the samples of hosts that were removed or have moved
    #[arg(long)]
    former: bool,
    /// Only count the series
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(short, long)]
    yes: bool,
}

const COLUMNS: &[Column<FormerNode>] = &[
    ("name", |former| former.name.to_string()),
    ("cluster", |former| former.cluster.to_string()),
    ("joined", |former| moment(&former.joined)),
    ("left", |former| moment(&former.left)),
];

pub(crate) async fn run(client: &Client, format: Format, command: SamplesCommand) -> Done {
    match command {
        SamplesCommand::Delete(args) => delete(client, format, args).await,
        SamplesCommand::Former { cluster } => {
            let former = client.former_nodes(cluster.as_ref().map(Name::as_str), ITEMS_MAX).await?;
            let names = NameFilters::new(client).with(&[Kind::Cluster], cluster);
            output::items(format, &names.checked(former).await, COLUMNS)
        }
        SamplesCommand::Usage => match client.sample_usage().await? {
            usage if format == Format::Table => {
                output::print_line(&usage_text(&usage))?;
                // The warnings announce a lowered limit, which applies only after a delay. Errors are ignored: not every user may read the
                // settings.
                let coming = client.settings_with_warnings().await.map(|(_, warnings)| warnings);
                crate::objects::warn(&coming.unwrap_or_default());
                Ok(())
            }
            usage => output::object(format, &usage),
        },
    }
}

async fn delete(client: &Client, format: Format, args: DeleteArgs) -> Done {
    let DeleteArgs { node, cluster, counter, former, dry_run, yes } = args;
    let asked = DeleteSamples { node, cluster, counter, former, dry_run };
    let what = asked.in_words();
    if !dry_run && !yes {
        let found = client.delete_samples(&DeleteSamples { dry_run: true, ..asked.clone() }).await?;
        confirm(yes, &format!("delete the samples {what} ({})", counts(&found)))?;
    }
    let deleted = client.delete_samples(&asked).await?;
    if format != Format::Table {
        return output::object(format, &deleted);
    }
    let done = match deleted {
        SamplesDeleted { series: 0, .. } => {
            return output::print_line(&format!("there are no samples {what}"));
        }
        _ if dry_run => "would be deleted",
        SamplesDeleted { pending: true, .. } => "are being deleted",
        _ => "deleted",
    };
    output::print_line(&format!("{} {done}", counts(&deleted)))
}

/// Describes what was deleted, such as `12 series of 1 host and 2 former hosts`.
fn counts(deleted: &SamplesDeleted) -> String {
    let nodes = [(deleted.nodes, "host"), (deleted.former_nodes, "former host")];
    let nodes: Vec<String> =
        nodes.iter().filter(|(count, _)| *count > 0).map(|(count, what)| some(*count, what)).collect();
    let of = if nodes.is_empty() { "" } else { " of " };
    format!("{} series{of}{}", deleted.series, nodes.join(" and "))
}

fn some(count: usize, what: &str) -> String {
    format!("{count} {what}{}", if count == 1 { "" } else { "s" })
}

/// Formats the storage use as one line of figures, and one more line for each kind of shortage.
pub(crate) fn usage_text(usage: &SampleUsage) -> String {
    let max = usage.bytes_max.map(Size);
    let mut text = format!("samples: {}", Size(usage.bytes).rounded(max.unwrap_or(Size(1 << 20))));
    text.extend(max.map(|max| format!(" of {max}")));
    text += &format!(" in {} series", usage.series);
    if usage.former_nodes > 0 {
        text += &format!(", {} of them of {}", usage.former_series, some(usage.former_nodes, "former host"));
    }
    if let Some(before) = usage.cut_before {
        text +=
            &format!("\n`keep_bytes` shortens the retention: samples before {} are deleted", moment(&before));
    }
    if max.is_some_and(|max| usage.bytes > max.0) {
        text += "\nsamples take more than `keep_bytes`: the oldest samples will be deleted soon, but never the samples of the last hours";
    }
    if let Some(at) = usage.given_way_at {
        let count = usage.given_way;
        text += &format!(
            "\n{count} ended series were deleted to make room for new series, most recently {} ago",
            ago(&at)
        );
    }
    text
}
