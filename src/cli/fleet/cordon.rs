//! `cordon` and `uncordon`: take hosts out of service, and bring them back.

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{Absence, Cordon, HostRelease, Kind, Name, NodeState, Span};

use crate::failure::Done;
use crate::output::{self, Format, moment, printable};
use crate::{complete, values};

#[derive(Args, Debug)]
pub struct Hosts {
    /// The hosts
    #[arg(required = true, value_name = "HOST", value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    hosts: Vec<Name>,
}

#[derive(Args, Debug)]
pub struct CordonArgs {
    #[command(flatten)]
    hosts: Hosts,
    /// Why, for others to read
    #[arg(long, default_value = "")]
    reason: String,
    /// End the cordon after this time, such as 2h. Default: it lasts until `uncordon`
    #[arg(long = "for", value_name = "DURATION", value_parser = values::duration)]
    length: Option<Span>,
}

pub(crate) async fn cordon(client: &Client, format: Format, args: CordonArgs) -> Done {
    let request = Cordon { reason: args.reason, length: args.length };
    change(client, format, &args.hosts, async |host| client.cordon(host, &request).await).await
}

pub(crate) async fn uncordon(client: &Client, format: Format, hosts: Hosts) -> Done {
    change(client, format, &hosts, async |host| client.uncordon(host).await).await
}

async fn change(
    client: &Client,
    format: Format,
    Hosts { hosts }: &Hosts,
    change: impl AsyncFn(&str) -> Result<NodeState, rscaler_client::Error>,
) -> Done {
    // Read all hosts before changing any, so that a mistyped name changes nothing.
    let mut clusters = std::collections::BTreeSet::new();
    for host in hosts {
        clusters.insert(output::field(&client.get(Kind::Node, host.as_str()).await?, "cluster"));
    }
    let mut states = Vec::new();
    for host in hosts {
        states.push(change(host.as_str()).await?);
    }
    for cluster in clusters {
        // A user who may see only some hosts can't read their cluster, and gets no warnings about it.
        let Ok(scaling) = client.scaling(&cluster).await else { continue };
        if scaling.actual == 0 {
            eprintln!("warning: cluster {cluster} has no host in service");
        }
        scaling
            .warnings
            .iter()
            .for_each(|warning| eprintln!("warning: cluster {cluster}: {}", printable(warning)));
    }
    if format != Format::Table {
        return output::items(format, &states, &[]);
    }
    states.iter().try_for_each(|host| {
        output::print_line(&format!("host/{} is {}", host.node, service(&host.out_of_service)))
    })
}

/// `in service`, or `out of service` with the reasons.
pub(crate) fn service(absences: &[Absence]) -> String {
    let reasons: Vec<String> = absences.iter().map(absence_text).collect();
    if reasons.is_empty() {
        "in service".to_string()
    } else {
        printable(&format!("out of service: {}", reasons.join("; ")))
    }
}

fn absence_text(absence: &Absence) -> String {
    absence.detail.clone() + &absence.until.map(|at| format!(" (until {})", moment(&at))).unwrap_or_default()
}

/// Describes the release that is installed on a host, such as `release version=2 (run 7)`.
pub(crate) fn release(has: &HostRelease) -> String {
    let remark = match (has.whole, has.current) {
        _ if has.unconfirmed.is_some() => ", unconfirmed",
        (false, _) => ", in part",
        (true, false) => ", not current",
        (true, true) => "",
    };
    printable(&format!("{} (run {}{remark})", format!("{} {}", has.job, has.values).trim_end(), has.run))
}
