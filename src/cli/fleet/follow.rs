//! `hosts prune`, and how a cluster compares with the inventory that it follows.

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{AcceptMissing, FollowState, Kind, Name};
use serde_json::json;

use crate::failure::{Done, Failure};
use crate::output::{self, Format, counted, printable};
use crate::{complete, confirm, values};

const NAMES_SHOWN_MAX: usize = 10;

#[derive(Args, Debug)]
pub struct PruneArgs {
    /// A cluster that follows an inventory
    #[arg(value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Name,
    /// List the hosts without deleting them
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(super) async fn prune(client: &Client, format: Format, args: PruneArgs) -> Done {
    let cluster = args.cluster.as_str();
    let state = client.follow_state(cluster).await?;
    if let Some(why) = &state.failure {
        let why = printable(why);
        return Err(Failure::Failed(format!(
            "the inventory can't be read, so no host is known to be gone: {why}"
        )));
    }
    let request = AcceptMissing { hosts: state.missing };
    let hosts = &request.hosts;
    if hosts.is_empty() {
        eprintln!("no host of cluster `{cluster}` waits to be deleted");
    } else if !args.dry_run {
        confirm(args.yes, &format!("delete {} ({})", counted(hosts.len(), "host"), some_of(hosts)))?;
        client.accept_missing(cluster, &request).await?;
    }
    if format != Format::Table {
        return output::object(format, &json!({"hosts": hosts}));
    }
    let did = if args.dry_run { "would be deleted" } else { "deleted" };
    hosts.iter().try_for_each(|host| output::print_line(&format!("host/{host} {did}")))
}

/// Returns the lines that `describe` prints about the inventory that a cluster follows.
pub(crate) fn summary(cluster: &Name, state: &FollowState) -> Vec<String> {
    let mut lines = vec![match (&state.failure, state.listed) {
        (Some(why), _) => format!("its inventory can't be read: {why}"),
        (None, Some(listed)) => format!("its inventory lists {}", counted(listed as usize, "host")),
        (None, None) => "its inventory has not been read yet".to_string(),
    }];
    if let Some(why) = &state.doubt
        && !state.missing.is_empty()
    {
        lines.push(format!("missing there, and kept because {why}: {}", some_of(&state.missing)));
        lines.push(format!("if they are really gone: rscaler hosts prune {cluster}"));
    }
    lines.extend(state.refused.iter().map(|why| format!("refused: {why}")));
    lines.extend(state.remarks.iter().map(|remark| format!("left out: {remark}")));
    lines.iter().map(|line| printable(line)).collect()
}

fn some_of(hosts: &[Name]) -> String {
    let shown: Vec<&str> = hosts.iter().take(NAMES_SHOWN_MAX).map(Name::as_str).collect();
    match hosts.len() - shown.len() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}
