//! `cordon` and `uncordon`: take hosts out of service, and bring them back.

use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow};
use clap::Args;
use rscaler_client::Client;
use rscaler_types::{Absence, Cordon, HostRelease, Kind, Name, NodeState, Span};
use tokio::time::sleep;

use crate::failure::{Done, Failure};
use crate::output::{self, Format, moment, printable};
use crate::runs::run::Timeout;
use crate::{complete, values};

/// Longer than the 5 minutes for which AWS drains a target by default.
const DROPPED_WITHIN: Duration = Duration::from_mins(10);
const POLL_PAUSE: Duration = Duration::from_millis(200);
/// A shorter wait is not announced.
const ANNOUNCED_AFTER: Duration = Duration::from_secs(3);

#[derive(Args, Debug)]
pub struct Hosts {
    /// The hosts
    #[arg(required = true, value_name = "HOST", value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    hosts: Vec<Name>,
}

#[derive(Args, Debug)]
#[command(mut_arg("timeout", |arg| arg.help("Stop waiting for the load balancers after this time, and exit with status 1. Default: 10m")))]
pub struct CordonArgs {
    #[command(flatten)]
    hosts: Hosts,
    /// Why, for others to read
    #[arg(long, default_value = "")]
    reason: String,
    /// End the cordon after this time, such as 2h. Default: it lasts until `uncordon`
    #[arg(long = "for", value_name = "DURATION", value_parser = values::duration)]
    length: Option<Span>,
    /// Return at once, while the load balancers may still send requests to the hosts
    #[arg(long, conflicts_with = "timeout")]
    detach: bool,
    #[command(flatten)]
    timeout: Timeout,
}

pub(crate) async fn cordon(client: &Client, format: Format, args: CordonArgs) -> Done {
    let request = Cordon { reason: args.reason, length: args.length };
    let mut states = change(client, &args.hosts, async |host| client.cordon(host, &request).await).await?;
    if !args.detach {
        let waited = args.timeout.or(DROPPED_WITHIN).limit(until_dropped(client, &mut states)).await;
        let listed = states.iter().filter(|host| host.in_balancer || !is_cordoned(host));
        let listed = Vec::from_iter(listed.map(|host| host.node.as_str()));
        waited.map_err(|failure| match failure {
            Failure::Failed(why) => {
                Failure::Failed(format!("{} may still get requests: {why}", listed.join(", ")))
            }
            other => other,
        })?;
    }
    print(format, &states)
}

pub(crate) async fn uncordon(client: &Client, format: Format, hosts: Hosts) -> Done {
    print(format, &change(client, &hosts, async |host| client.uncordon(host).await).await?)
}

/// Updates the states until no load balancer has any of these hosts.
async fn until_dropped(client: &Client, states: &mut [NodeState]) -> Done {
    let mut announce_at = Some(Instant::now() + ANNOUNCED_AFTER);
    for host in states {
        while host.in_balancer {
            if let Some(why) = &host.balancer_failure {
                return Err(Failure::Failed(format!(
                    "{}. The cordon stays, and rscaler tries again",
                    printable(why)
                )));
            }
            if announce_at.take_if(|at| *at <= Instant::now()).is_some() {
                eprintln!(
                    "waiting until the load balancers have dropped {}, and its requests have ended",
                    host.node
                );
            }
            sleep(POLL_PAUSE).await;
            *host = client
                .node_state(&host.node)
                .await?
                .with_context(|| format!("host `{}` was deleted", host.node))?;
            if !is_cordoned(host) {
                return Err(anyhow!("the cordon of `{}` has ended meanwhile", host.node).into());
            }
        }
    }
    Ok(())
}

fn is_cordoned(host: &NodeState) -> bool {
    host.out_of_service.iter().any(|absence| absence.reason == "cordoned")
}

async fn change(
    client: &Client,
    Hosts { hosts }: &Hosts,
    change: impl AsyncFn(&str) -> Result<NodeState, rscaler_client::Error>,
) -> Result<Vec<NodeState>, Failure> {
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
    Ok(states)
}

fn print(format: Format, states: &[NodeState]) -> Done {
    if format != Format::Table {
        return output::items(format, states, &[]);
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
