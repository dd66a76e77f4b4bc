//! `import` turns the configuration of other tools into documents for `rscaler apply`. It needs no peer. But if a peer is configured,
//! [`prometheus`] and [`grafana`] ask it which metrics it has.
//!
//! [`documents`] collects the documents of any tool, checks them like the control plane does, and prints them.

pub(super) mod documents;
mod grafana;
mod hosts;
mod prometheus;
mod pyscaler;

use clap::Subcommand;
use rscaler_client::Client;

use crate::failure::{Done, Failure};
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
    /// Print the rules of Prometheus as triggers and counters for `rscaler apply`, and on standard error what differs
    PrometheusRules(prometheus::RulesArgs),
    /// Print dashboards of Grafana as documents for `rscaler apply`, and on standard error what was left out
    Grafana(grafana::GrafanaArgs),
    /// Print the configuration of PyScaler as documents for `rscaler apply`, and on standard error what is missing in them
    Pyscaler(pyscaler::PyscalerArgs),
}

pub(crate) async fn run(
    connect: impl FnOnce() -> Result<Client, Failure>,
    format: Format,
    command: ImportCommand,
) -> Done {
    match command {
        ImportCommand::SshConfig(args) => hosts::import_ssh_config(format, &args),
        ImportCommand::AnsibleInventory(args) => hosts::import_ansible(format, &args),
        ImportCommand::Hosts(args) => hosts::import_list(format, &args),
        ImportCommand::PrometheusRules(args) => prometheus::run(connect, format, &args).await,
        ImportCommand::Grafana(args) => grafana::run(connect, format, &args).await,
        ImportCommand::Pyscaler(args) => pyscaler::run(format, &args),
    }
}
