//! `machines`: checks machine profiles.

use clap::Subcommand;
use rscaler_client::Client;
use rscaler_types::{CheckMachines, Kind, Name};

use super::nodes::given_or_only;
use crate::failure::{Done, Failure};
use crate::output::Format;
use crate::{complete, runs, values};

/// What can be done with machine profiles.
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
}

pub(crate) async fn machines(client: &Client, format: Format, command: MachinesCommand) -> Done {
    let MachinesCommand::Check { profile, cluster, ssh_profile } = command;
    let chosen = async |kind, given| {
        Name::new(&given_or_only(client, kind, given).await?)
            .map_err(|error| Failure::Failed(error.to_string()))
    };
    let request = CheckMachines::new(
        chosen(Kind::Cluster, cluster).await?,
        chosen(Kind::SshProfile, ssh_profile).await?,
    );
    let started = client.check_machine_profile(profile.as_str(), &request).await?;
    runs::run::attend(client, format, started.run, runs::follow::Layout::default()).await?;
    eprintln!("machine-profile `{profile}` works");
    Ok(())
}
