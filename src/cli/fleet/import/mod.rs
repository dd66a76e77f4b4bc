//! `import`: turns the configuration of other tools into documents for `rscaler apply`. It needs no peer.
//!
//! [`documents`] collects the documents of any tool, checks them like the control plane does, and prints them.

mod documents;
mod hosts;
mod pyscaler;

use clap::Subcommand;

use crate::failure::Done;
use crate::output::Format;

/// The tools whose configuration can be imported.
#[derive(Subcommand, Debug)]
pub enum ImportCommand {
    /// Print the hosts of OpenSSH's configuration as documents for `rscaler apply`, and on standard error what was left out
    SshConfig(hosts::SshConfigArgs),
    /// Print the hosts of an Ansible inventory as documents for `rscaler apply`, and on standard error what was left out
    AnsibleInventory(hosts::AnsibleArgs),
    /// Print the hosts of a list or a CSV file as documents for `rscaler apply`, and on standard error what was left out
    Hosts(hosts::ListArgs),
    /// Print the configuration of PyScaler as documents for `rscaler apply`, and on standard error what is missing in them
    Pyscaler(pyscaler::PyscalerArgs),
}

pub(crate) fn run(format: Format, command: ImportCommand) -> Done {
    match command {
        ImportCommand::SshConfig(args) => hosts::import_ssh_config(format, &args),
        ImportCommand::AnsibleInventory(args) => hosts::import_ansible(format, &args),
        ImportCommand::Hosts(args) => hosts::import_list(format, &args),
        ImportCommand::Pyscaler(args) => pyscaler::run(format, &args),
    }
}
