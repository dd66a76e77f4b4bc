//! `scale`: how many hosts a cluster has and should have.

use anyhow::Context as _;
use clap::{Args, Subcommand};
use rscaler_client::Client;
use rscaler_types::{
    ClusterScaling, Desired, Forecast, HostPlacement, Kind, Machine, Name, RenewalRequest, RenewalStep,
    RuleWant, ScalingDecision, ScalingTest, Span, TestScaling, TestedSize,
};

use crate::complete;
use crate::failure::{Done, Failure};
use crate::monitoring::query::{bar, figure};
use crate::output;
use crate::output::{Column, Format, ago, cell, moment};
use crate::values;

/// A graph is at most this many columns wide.
const GRAPH_WIDTH: usize = 60;

/// The cluster with the number of hosts, or a command.
#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub struct ScaleArgs {
    /// The cluster
    #[arg(value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// How many hosts the cluster should have. Its scaling policy may change the number again
    #[arg(value_name = "COUNT", value_parser = node_count)]
    nodes: Option<u32>,
    /// The same number as an option
    #[arg(long, alias = "hosts", alias = "nodes", value_name = "COUNT", value_parser = node_count, conflicts_with = "nodes")]
    replicas: Option<u32>,
    /// Keep this number for a time, such as 3h, whatever the rules and schedules want
    #[arg(long = "for", value_name = "DURATION", value_parser = values::duration)]
    hold: Option<Span>,
    #[command(subcommand)]
    command: Option<ScaleCommand>,
}

#[derive(Subcommand, Debug)]
enum ScaleCommand {
    /// Show how many hosts a cluster has and should have, why, and what was decided
    Explain {
        /// The cluster
        #[arg(value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
        cluster: Name,
    },
    /// Show what a scaling policy would have done with past load, and what load is to be expected
    Test {
        /// The scaling policy. Store it with `dry_run: true` to test it before it acts
        #[arg(value_parser = values::name_of(Kind::ScalingPolicy), add = complete::names(Kind::ScalingPolicy))]
        policy: Name,
        /// How far back to look, such as 7d
        #[arg(long, default_value = "1d", value_name = "DURATION", value_parser = values::duration)]
        since: Span,
    },
    /// Replace one machine of a cluster, or all, some at a time. An old machine is removed only when its successor is in service
    Replace {
        /// The cluster
        #[arg(value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
        cluster: Name,
        /// Replace only the machine of this host, or delete it if its removal is stuck waiting for a sample that shows it idle
        #[arg(long, group = "change", conflicts_with = "batch", value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
        node: Option<Name>,
        /// How many machines to replace at once
        #[arg(long, default_value_t = 1)]
        batch: u32,
        /// Pause: remove no more old machines
        #[arg(long, group = "change")]
        pause: bool,
        /// Continue after a pause
        #[arg(long, group = "change")]
        resume: bool,
        /// End the replacement; machines that are not replaced yet stay
        #[arg(long, group = "change")]
        cancel: bool,
        /// End the replacement, and replace its new machines again. Restore their profile first
        #[arg(long, group = "change")]
        undo: bool,
    },
}

const DECISIONS: &[Column<ScalingDecision>] = &[
    ("when", |decision| moment(&decision.at)),
    ("hosts", |decision| format!("{} to {}", decision.from, decision.to)),
    ("why", |decision| cell(&decision.reason)),
    ("dry run", |decision| if decision.dry_run { "yes".to_string() } else { String::new() }),
];

const RULES: &[Column<RuleWant>] = &[
    ("rule", |rule| cell(&rule.rule)),
    ("now", |rule| cell(&rule.value.map(figure))),
    ("wants", |rule| match (rule.nodes, rule.advice) {
        (Some(wanted), _) => nodes(wanted),
        (None, Some(advice)) => format!("{} (only advice)", nodes(advice)),
        (None, None) => if rule.no_data { "no data" } else { "no change" }.to_string(),
    }),
];

const HOSTS: &[Column<HostPlacement>] = &[
    ("host", |placed| cell(&placed.host)),
    ("health", |placed| cell(&placed.health)),
    ("in the balancer", |placed| if placed.in_balancer { "yes" } else { "no" }.to_string()),
    ("rule", |placed| cell(&placed.rule)),
    ("why", |placed| cell(&placed.detail)),
];

const MACHINES: &[Column<Machine>] = &[
    ("host", |machine| cell(&machine.node)),
    ("stage", |machine| cell(&machine.stage)),
    ("for", |machine| ago(&machine.since)),
    ("instance", |machine| cell(&machine.instance)),
    ("kind", |machine| cell(&machine.details)),
    ("run", |machine| cell(&machine.run)),
    ("replaced", |machine| cell(&machine.replaced_because)),
];

pub(crate) async fn scale(client: &Client, format: Format, args: ScaleArgs) -> Done {
    let shown = match (args.command, args.cluster, args.nodes.or(args.replicas)) {
        (None, Some(_), None) if args.hold.is_some() => {
            return Err(Failure::Usage(
                "say how many hosts the cluster should have for that time".to_string(),
            ));
        }
        (Some(ScaleCommand::Explain { cluster }), ..) | (None, Some(cluster), None) => {
            client.scaling(cluster.as_str()).await?
        }
        (Some(ScaleCommand::Test { policy, since }), ..) => {
            let tested = client.test_scaling(policy.as_str(), &TestScaling { since: Some(since) }).await?;
            return show_test(format, &tested);
        }
        (Some(ScaleCommand::Replace { cluster, node: Some(node), .. }), ..) => {
            let scaling = client.scaling(cluster.as_str()).await?;
            if scaling.machines.iter().all(|machine| machine.node != node)
                && !scaling.disowned.contains(&node)
            {
                return Err(Failure::Failed(format!(
                    "rscaler has made no machine for a host `{node}` of cluster `{cluster}`"
                )));
            }
            client.replace_node(node.as_str()).await?
        }
        (Some(ScaleCommand::Replace { cluster, batch, pause, resume, cancel, undo, .. }), ..) => {
            let asked = [
                (pause, RenewalStep::Pause),
                (resume, RenewalStep::Resume),
                (cancel, RenewalStep::Cancel),
                (undo, RenewalStep::Undo),
            ];
            let change = asked
                .into_iter()
                .find(|(is_asked, _)| *is_asked)
                .map_or(RenewalStep::Start, |(_, step)| step);
            let scaling = client.renew(cluster.as_str(), &RenewalRequest { change, batch }).await?;
            if change == RenewalStep::Start && scaling.machines.is_empty() {
                eprintln!(
                    "warning: nothing is replaced, because rscaler has made no machine of cluster `{cluster}`"
                );
            }
            with_notes(client, scaling).await
        }
        (None, Some(cluster), Some(nodes)) => {
            with_notes(
                client,
                client.scale(cluster.as_str(), &Desired { desired: nodes, hold: args.hold }).await?,
            )
            .await
        }
        (None, None, _) => {
            return Err(Failure::Usage("name the cluster, and how many hosts it should have".to_string()));
        }
    };
    show(format, &shown)
}

/// Adds the warnings and releases to the response to a change. If they can't be read, the command still succeeds, because the change has
/// already been made.
async fn with_notes(client: &Client, changed: ClusterScaling) -> ClusterScaling {
    let read = client.scaling(changed.cluster.as_str()).await;
    let Ok(ClusterScaling { release, earlier_releases, warnings, given_up, .. }) = read else {
        return changed;
    };
    ClusterScaling { release, earlier_releases, warnings, given_up, ..changed }
}

/// The size of a cluster, the reason for it, and what is in progress.
pub(crate) fn summary(scaling: &ClusterScaling) -> String {
    // The list of hosts may be truncated, but it begins with the hosts that a lagging load balancer still has.
    let listed = scaling.hosts.iter().filter(|placed| placed.in_balancer).count();
    let count = scaling.actual.max(u32::try_from(listed).unwrap_or(u32::MAX));
    let place = if scaling.hosts.is_empty() { "in service" } else { "in the balancer" };
    let mut text = format!("{}: {} {place}", scaling.cluster, nodes(count));
    if let (Some(desired), Some(min), Some(max)) = (scaling.desired, scaling.min, scaling.max) {
        text += &match &scaling.held_until {
            Some(until) => format!(", {desired} wanted until {}", moment(until)),
            None => format!(", {desired} wanted, {min} to {max} allowed"),
        };
    }
    text += &format!("\n{}", scaling.explanation);
    if let Some(until) = &scaling.cooldown_until {
        text += &format!(" The cooldown ends at {}.", moment(until));
    }
    if scaling.dry_run {
        text += " The policy only records what it would do.";
    }
    if let Some(renewal) = &scaling.renewal {
        let state = match (renewal.paused, renewal.undoing) {
            (true, _) => "The renewal of its machines is paused",
            (false, true) => "The renewal of its machines is being undone",
            (false, false) => "Its machines are being renewed",
        };
        text += &format!("\n{state}: {} left to replace.", renewal.left);
        if let Some(node) = &renewal.waits_for {
            text += &format!(" It waits until {node} has warmed up and works.");
        }
    }
    for release in scaling.earlier_releases.iter().chain(&scaling.release) {
        let values = release.with.iter().map(|(name, value)| format!(", {name}={}", cell(value)));
        text += &format!(
            "\nNew hosts get job {} as in run {}{}.",
            release.job,
            release.run,
            values.collect::<String>()
        );
    }
    for (host, absences) in &scaling.out_of_service {
        text += &format!("\n{host} is {}", super::cordon::service(absences));
    }
    for machine in &scaling.machines {
        if let Some(waiting) = &machine.waiting {
            text += &format!("\n{} waits (for {}): {}", machine.node, ago(&waiting.since), waiting.reason);
        }
    }
    output::printable(&text)
}

fn show(format: Format, scaling: &ClusterScaling) -> Done {
    if format != Format::Table {
        return output::object(format, scaling);
    }
    output::print_line(&summary(scaling))?;
    show_forecast(&scaling.forecast)?;
    if !scaling.hosts.is_empty() {
        output::print_line("")?;
        output::items(format, &scaling.hosts, HOSTS)?;
    }
    if !scaling.rules.is_empty() {
        output::print_line("")?;
        output::items(format, &scaling.rules, RULES)?;
    }
    if !scaling.machines.is_empty() {
        output::print_line("")?;
        output::items(format, &scaling.machines, MACHINES)?;
    }
    if !scaling.decisions.is_empty() {
        output::print_line("")?;
        output::items(format, &scaling.decisions, DECISIONS)?;
    }
    Ok(())
}

fn show_test(format: Format, tested: &ScalingTest) -> Done {
    if format != Format::Table {
        return output::object(format, tested);
    }
    if !tested.decisions.is_empty() {
        output::items(format, &tested.decisions, &DECISIONS[..3])?;
        output::print_line("")?;
    }
    output::print_line(&format!("with the policy  {}", draw(&tested.sizes, |size| size.nodes)))?;
    output::print_line(&format!("as it was        {}", draw(&tested.sizes, |size| size.real_nodes)))?;
    output::print_line(&format!(
        "\nSince {}, the hosts would have run for {} hours altogether. The real hosts ran for {} hours.",
        moment(&tested.from),
        tested.node_hours,
        tested.real_node_hours
    ))?;
    if let (Some(minutes), Some(real)) = (tested.minutes_above_target, tested.real_minutes_above_target) {
        output::print_line(&format!(
            "The load would have been above the target for {minutes} minutes. The real load was above it for {real} minutes."
        ))?;
    }
    show_forecast(&tested.forecast)
}

/// Draws a graph of the size that `of` selects. The graphs of both sizes use the same scale.
fn draw(sizes: &[TestedSize], of: fn(&TestedSize) -> u32) -> String {
    let top = sizes.iter().map(|size| size.nodes.max(size.real_nodes)).max().unwrap_or_default();
    let largest = |sizes: &[TestedSize]| sizes.iter().map(of).max().unwrap_or_default();
    let columns = sizes.chunks(sizes.len().div_ceil(GRAPH_WIDTH).max(1));
    let bars: String = columns.map(|column| bar(largest(column).into(), 0.0, top.into())).collect();
    format!("{bars}  up to {}", nodes(largest(sizes)))
}

fn show_forecast(forecast: &[Forecast]) -> Done {
    // If several hours need the same number of hosts, the first one is named.
    if let Some(most) = forecast.iter().rev().max_by_key(|hour| hour.nodes) {
        let at = moment(&most.at);
        let needed = nodes(most.nodes);
        output::print_line(&format!(
            "Judging by earlier weeks, the cluster will need up to {needed} in the next 24 hours, at {at}."
        ))?;
    }
    Ok(())
}

fn node_count(text: &str) -> anyhow::Result<u32> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let number = if is_number { text.parse().ok() } else { None };
    number.context(
        "give the whole number of hosts that the cluster should have, such as 6, or begin with one of the commands explain, test and replace",
    )
}

fn nodes(count: u32) -> String {
    if count == 1 { "1 host".to_string() } else { format!("{count} hosts") }
}
