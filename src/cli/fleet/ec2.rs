//! `ec2`: checks EC2 profiles, launches single machines, and prints the permissions that they need.

use clap::Subcommand;
use rscaler_client::{Client, TaskFilter};
use rscaler_types::{Ec2Finding, Ec2Launch, Kind, Name, Span};

use super::nodes::name_given_or_only;
use crate::complete;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::{Column, Format, cell, coloured};
use crate::{runs, values};

/// What can be done with EC2.
#[derive(Subcommand, Debug)]
pub enum Ec2Command {
    /// Check an EC2 profile and the permissions of its credentials on each peer, without launching anything
    Check {
        /// The EC2 profile
        #[arg(value_parser = values::name_of(Kind::Ec2Profile), add = complete::names(Kind::Ec2Profile))]
        profile: Name,
    },
    /// Launch one instance, wait until a peer can log in, and add it to a cluster as a host
    Launch {
        /// The EC2 profile
        #[arg(value_parser = values::name_of(Kind::Ec2Profile), add = complete::names(Kind::Ec2Profile))]
        profile: Name,
        /// The cluster of the new host. Default: the only one
        #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
        cluster: Option<Name>,
        /// The SSH profile for the login. Default: the only one
        #[arg(long, value_parser = values::name_of(Kind::SshProfile), add = complete::names(Kind::SshProfile))]
        ssh_profile: Option<Name>,
        /// How long the launch may take, and then the first login. After that, the instance is terminated. Default: 15m
        #[arg(long, value_name = "DURATION", value_parser = values::duration)]
        timeout: Option<Span>,
    },
    /// Print the least-privilege IAM policy for an EC2 profile
    Policy {
        /// The EC2 profile
        #[arg(value_parser = values::name_of(Kind::Ec2Profile), add = complete::names(Kind::Ec2Profile))]
        profile: Name,
    },
}

const FINDINGS: &[Column<Ec2Finding>] = &[
    ("checked", |finding| cell(&finding.what)),
    ("result", |finding| if finding.ok { coloured("ok", 32) } else { coloured("wrong", 31) }),
    ("detail", |finding| cell(&finding.detail)),
];

pub(crate) async fn ec2(client: &Client, format: Format, command: Ec2Command) -> Done {
    match command {
        Ec2Command::Check { profile } => check(client, format, &profile).await,
        Ec2Command::Launch { profile, cluster, ssh_profile, timeout } => {
            let launch = Ec2Launch {
                cluster: name_given_or_only(client, Kind::Cluster, cluster).await?,
                ssh_profile: name_given_or_only(client, Kind::SshProfile, ssh_profile).await?,
                timeout,
            };
            let started = client.launch_ec2(profile.as_str(), &launch).await?;
            runs::run::show_and_cancel_on_interrupt(
                client,
                format,
                started.run,
                runs::follow::Layout::default(),
            )
            .await?;
            let tasks = client.tasks(&TaskFilter::of_run(started.run), 1).await?;
            if let Some(host) = tasks.into_iter().find_map(|task| task.node) {
                eprintln!(
                    "a scaling policy may terminate this machine; to prevent that: `rscaler label host {host} protected=true`"
                );
                eprintln!("host `{host}` is now in cluster `{}`", launch.cluster);
            }
            Ok(())
        }
        Ec2Command::Policy { profile } => policy(client, format, &profile).await,
    }
}

/// Prints the IAM policy. Standard output gets only the document, so that it can be given to IAM unchanged.
async fn policy(client: &Client, format: Format, profile: &Name) -> Done {
    let needed = client.ec2_policy(profile.as_str()).await?;
    output::object(if format == Format::Table { Format::Json } else { format }, &needed.policy)?;
    for note in &needed.notes {
        eprintln!("{}", output::printable(note));
    }
    Ok(())
}

async fn check(client: &Client, format: Format, profile: &Name) -> Done {
    let checked = client.check_ec2_profile(profile.as_str()).await?;
    if format == Format::Table {
        output::items(format, &checked.findings, FINDINGS)?;
    } else {
        output::object(format, &checked)?;
    }
    let wrong = checked.findings.iter().filter(|finding| !finding.ok).count();
    if wrong == 0 { Ok(()) } else { Err(Failure::Failed(format!("{wrong} of the checks failed"))) }
}
