//! `machines`: checks machine profiles, and takes machines back after a restore.

use clap::Subcommand;
use rscaler_client::Client;
use rscaler_types::{CheckMachines, Kind, Machine, Name, Reclaim, Reclaimed};

use super::nodes::name_given_or_only;
use crate::failure::Done;
use crate::output::{self, Column, Format, cell};
use crate::{complete, confirm, runs, values};

/// What can be done with machines and their profiles.
#[derive(Subcommand, Debug)]
pub enum MachinesCommand {
    /// Check a machine profile: make one machine, log in to it, and delete it
    ///
    /// With `host_key: strict`, it logs in to each free host of a pool whose key is not known yet, and records that key.
    Check {
        /// The machine profile
        #[arg(value_parser = values::name_of(Kind::MachineProfile), add = complete::names(Kind::MachineProfile))]
        profile: Name,
        /// The cluster in which the machine is a host for a moment, without serving. Default: the only one
        #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
        cluster: Option<Name>,
        /// The SSH profile for the login. Default: the only one
        #[arg(long, value_parser = values::name_of(Kind::SshProfile), add = complete::names(Kind::SshProfile))]
        ssh_profile: Option<Name>,
    },
    /// After a restore, take back the machines of the control plane that was backed up
    ///
    /// Until then, they are neither removed nor replaced. Do this only if the other control plane no longer runs: each would delete
    /// the machines that the other launches. This asks the providers, even while the control plane is paused, and also takes the
    /// machines that were launched since the backup.
    Reclaim {
        /// Give the machines up permanently instead, as in a test copy. Their hosts stay, as if you had added them
        #[arg(long)]
        forget: bool,
        /// Only list the machines
        #[arg(long)]
        dry_run: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

const RECLAIMED: &[Column<Machine>] = &[
    ("host", |machine| cell(&machine.node)),
    ("instance", |machine| cell(&machine.instance)),
    ("kind", |machine| cell(&machine.details)),
    ("stage at the backup", |machine| cell(&machine.stage)),
];

pub(crate) async fn machines(client: &Client, format: Format, command: MachinesCommand) -> Done {
    match command {
        MachinesCommand::Check { profile, cluster, ssh_profile } => {
            check(client, format, profile, cluster, ssh_profile).await
        }
        MachinesCommand::Reclaim { forget, dry_run, yes } => {
            reclaim(client, format, &Reclaim { forget, dry_run }, yes).await
        }
    }
}

async fn reclaim(client: &Client, format: Format, request: &Reclaim, is_confirmed: bool) -> Done {
    let mut trial = request.clone();
    trial.dry_run = true;
    let plan = client.reclaim_machines(&trial).await?;
    output::items(format, &plan.machines, RECLAIMED)?;
    print_changes(&Reclaimed::default(), &plan);
    if plan.owners.is_empty() {
        eprintln!(
            "there is nothing to take back: this control plane knows no machines of one that was backed up"
        );
    } else if request.dry_run {
        eprintln!("nothing was changed: this was a dry run");
    } else if request.forget {
        confirm(is_confirmed, "give up these machines permanently")?;
        client.reclaim_machines(request).await?;
        eprintln!("given up: this control plane will never remove or replace these machines");
    } else {
        eprintln!(
            "the control plane that was backed up must not run any more: each would delete the other's new machines"
        );
        confirm(is_confirmed, "take back its machines")?;
        print_changes(&plan, &client.reclaim_machines(request).await?);
        eprintln!("taken back: this control plane now removes and replaces these machines");
    }
    Ok(())
}

/// Prints the machines that were removed or launched since the backup, by comparing two answers, and then the warnings.
fn print_changes(before: &Reclaimed, after: &Reclaimed) {
    for machine in lacking_in(after, before) {
        eprintln!(
            "gone since the backup: {} ({})",
            machine.node,
            machine.instance.as_deref().unwrap_or("no id")
        );
    }
    for machine in lacking_in(before, after).filter(|machine| after.launched_since.contains(&machine.node)) {
        eprintln!(
            "launched since the backup: {} ({})",
            machine.node,
            machine.instance.as_deref().unwrap_or("no id")
        );
    }
    for warning in &after.warnings {
        eprintln!("warning: {warning}");
    }
}

/// The machines of `other` that `answer` lacks.
fn lacking_in<'a>(answer: &'a Reclaimed, other: &'a Reclaimed) -> impl Iterator<Item = &'a Machine> {
    other
        .machines
        .iter()
        .filter(|machine| answer.machines.iter().all(|listed| listed.instance != machine.instance))
}

/// Warns if a restored control plane has machines to reclaim. If the request fails, nothing is reported, because `doctor` lists these
/// machines too.
pub async fn warn_of_disowned_machines(client: &Client) {
    let trial = Reclaim { dry_run: true, ..Reclaim::default() };
    let count = client.reclaim_machines(&trial).await.map_or(0, |plan| plan.machines.len());
    if count > 0 {
        let machines = if count == 1 { "1 machine".to_string() } else { format!("{count} machines") };
        eprintln!(
            "warning: it neither removes nor replaces {machines} of the control plane that was backed up. If that no longer \
             runs, use `rscaler machines reclaim`"
        );
    }
}

async fn check(
    client: &Client,
    format: Format,
    profile: Name,
    cluster: Option<Name>,
    ssh_profile: Option<Name>,
) -> Done {
    let request = CheckMachines::new(
        name_given_or_only(client, Kind::Cluster, cluster).await?,
        name_given_or_only(client, Kind::SshProfile, ssh_profile).await?,
    );
    let started = client.check_machine_profile(profile.as_str(), &request).await?;
    runs::run::show_and_cancel_on_interrupt(client, format, started.run, runs::follow::Layout::default())
        .await?;
    eprintln!("machine-profile `{profile}` works");
    Ok(())
}
