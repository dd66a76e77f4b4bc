//! Shows what root has to allow so that servers can be read, and runs it once a person agrees.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal as _;

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{Kind, Name, RunRequest, ServiceGrant, ServiceState, ServiceStatus, Text};
use serde_json::Value;

use super::{COLUMNS, name_of, wait_for};
use crate::failure::{Done, Failure};
use crate::fleet::add_nodes::trust::is_confirmed;
use crate::output::{self, Format, cell};
use crate::runs::{follow, verdict};
use crate::{complete, values};

const QUESTION: &str = "Run these as root, through sudo";
const HOSTS_SHOWN_MAX: usize = 8;
const PROBLEMS_SHOWN_MAX: usize = 24;

#[derive(Args, Debug)]
pub(super) struct GrantArgs {
    /// Only on these hosts
    #[arg(value_name = "HOST", value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    hosts: Vec<Name>,
    /// Only on the hosts of this cluster
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// Only print the scripts, such as for somebody else to run
    #[arg(long, conflicts_with = "yes")]
    dry_run: bool,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
}

/// Whether a command that has set up packs may also run their grants.
#[derive(Clone, Copy)]
pub(crate) enum Consent {
    Given,
    /// Ask, if there is a terminal.
    Ask,
    Withheld,
}

/// One script, and the hosts that need it.
struct Planned {
    service: String,
    grant: ServiceGrant,
    hosts: Vec<Name>,
}

fn plan(services: &[ServiceStatus]) -> Vec<Planned> {
    let mut by_script = BTreeMap::new();
    for service in services {
        let Some(grant) = &service.grant else { continue };
        let planned = by_script.entry((name_of(service), grant.script.clone())).or_insert_with(|| Planned {
            service: name_of(service),
            grant: grant.clone(),
            hosts: Vec::new(),
        });
        // Two counters may read the same server.
        if planned.hosts.last() != Some(&service.node) {
            planned.hosts.push(service.node.clone());
        }
    }
    by_script.into_values().collect()
}

fn describe(planned: &[Planned]) -> String {
    let mut text = String::new();
    for Planned { service, grant, hosts } in planned {
        let mut names = Vec::from_iter(hosts.iter().take(HOSTS_SHOWN_MAX).map(Name::to_string));
        names.extend(
            (hosts.len() > HOSTS_SHOWN_MAX).then(|| format!("and {} more", hosts.len() - HOSTS_SHOWN_MAX)),
        );
        text += &format!("# {service} on {}: {}\n", names.join(", "), grant.title);
        text.extend(grant.script.lines().map(|line| format!("{line}\n")));
        text.push('\n');
    }
    text
}

pub(super) async fn grant(client: &Client, format: Format, args: GrantArgs) -> Done {
    for host in &args.hosts {
        client.get::<Value>(Kind::Node, host.as_str()).await?;
    }
    if let Some(cluster) = &args.cluster {
        client.get::<Value>(Kind::Cluster, cluster.as_str()).await?;
    }
    let mut services = client.list_services(args.cluster.as_ref(), None).await?;
    services.retain(|service| {
        service.grant.is_some() && (args.hosts.is_empty() || args.hosts.contains(&service.node))
    });
    let planned = plan(&services);
    if planned.is_empty() {
        eprintln!("No service lacks a grant. `rscaler services --failing` shows what else they lack.");
        return Ok(());
    }
    if args.dry_run {
        return match format {
            Format::Table => output::print_line(describe(&planned).trim_end()),
            _ => output::items(format, &services, COLUMNS),
        };
    }
    eprint!("{}", describe(&planned));
    crate::confirm(args.yes, QUESTION)?;
    let after = carry_out(client, &planned, |service| is_among(service, &services)).await?;
    output::items(format, &after, COLUMNS)?;
    match after.iter().filter(|service| service.state != ServiceState::Up).count() {
        0 => Ok(()),
        left => Err(Failure::Failed(format!("{left} of {} services still can't be read", after.len()))),
    }
}

fn is_among(service: &ServiceStatus, services: &[ServiceStatus]) -> bool {
    services.iter().any(|other| other.node == service.node && name_of(other) == name_of(service))
}

/// Starts a separate run for each script. Returns the `chosen` services after their next reading.
async fn carry_out(
    client: &Client,
    planned: &[Planned],
    chosen: impl Fn(&ServiceStatus) -> bool,
) -> Result<Vec<ServiceStatus>, Failure> {
    let mut granted = BTreeSet::new();
    for Planned { service, grant, hosts } in planned {
        let request = RunRequest {
            command: Some(Text::Inline(format!("# Grant for {service}: {}\n{}", grant.title, grant.script))),
            sudo: Some(true),
            nodes: hosts.iter().map(Name::to_string).collect(),
            // Run on one host first, so that a failing reload affects only that host.
            canary: (hosts.len() > 1).then_some(1),
            ..RunRequest::default()
        };
        let id = client.run_on_nodes(&request).await?.run;
        let run = follow::end(client, id).await?;
        if run.state == rscaler_types::RunState::Succeeded {
            eprintln!("run {id}: {service} is granted");
            granted.extend(hosts.iter().map(|host| (host, service.clone())));
        } else {
            // A failure is only printed, so that the remaining grants still run.
            let _ = verdict::print(client, &run).await;
            eprintln!("The grant for {service} has failed; `rscaler logs {id}` shows its output.");
        }
    }
    for host in BTreeSet::from_iter(planned.iter().flat_map(|grant| &grant.hosts)) {
        client.read_now(host, None).await?;
    }
    wait_for(client, chosen, |service| {
        service.grant.is_none() || !granted.contains(&(&service.node, name_of(service)))
    })
    .await
}

/// Waits for the first readings of hosts whose packs were just set up, offers the grants, and says what is still lacking.
pub(crate) async fn complete_set_up(client: &Client, hosts: &BTreeSet<String>, consent: Consent) -> Done {
    let is_chosen = |service: &ServiceStatus| hosts.contains(service.node.as_str());
    let mut services = wait_for(client, is_chosen, needs_no_wait).await?;
    let planned = plan(&services);
    let has_terminal = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
    let is_offered = matches!((consent, has_terminal), (Consent::Given, _) | (Consent::Ask, true));
    if is_offered && !planned.is_empty() {
        eprint!("\nThese services can be read once root has allowed it:\n\n{}", describe(&planned));
        if is_confirmed(matches!(consent, Consent::Given), QUESTION).await {
            services = carry_out(client, &planned, is_chosen).await?;
        }
    }
    summarize(&services);
    Ok(())
}

/// The set-up does not wait for the first reading of `updates`: a package manager may take a minute, and it needs no grant.
fn needs_no_wait(service: &ServiceStatus) -> bool {
    service.state != ServiceState::Pending || service.pack == "updates"
}

fn summarize(services: &[ServiceStatus]) {
    let lacking = Vec::from_iter(services.iter().filter(|service| service.reason.is_some()));
    if !lacking.is_empty() {
        eprintln!("These can't be read yet:");
    }
    for service in lacking.iter().take(PROBLEMS_SHOWN_MAX) {
        eprintln!("  {}  {}: {}", service.node, service.pack, cell(&service.reason));
    }
    if lacking.len() > PROBLEMS_SHOWN_MAX {
        eprintln!("  and {} more", lacking.len() - PROBLEMS_SHOWN_MAX);
    }
    if services.iter().any(|service| service.grant.is_some()) {
        eprintln!("`rscaler services grant` shows what root has to allow, and offers to do it.");
    }
    let servers = Vec::from_iter(
        services.iter().filter(|service| service.server.is_some() && service.state != ServiceState::Ignored),
    );
    if !servers.is_empty() {
        let read = servers.iter().filter(|server| server.state == ServiceState::Up).count();
        eprintln!("{read} of {} servers are read; `rscaler services` lists them.", servers.len());
    }
}
