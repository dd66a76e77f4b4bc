//! `import`: turns the configuration of other tools into documents for `rscaler apply`. It needs no peer.
//!
//! [`documents`] collects the documents of any tool, checks them like the control plane does, and prints them.

mod documents;
mod pyscaler;

use clap::Subcommand;

use super::failure::Done;
use super::output::Format;

/// The tools whose configuration can be imported.
#[derive(Subcommand, Debug)]
pub(crate) enum ImportCommand {
    /// Print the configuration of PyScaler as documents for `rscaler apply`, and on standard error what is missing in them
    Pyscaler(pyscaler::PyscalerArgs),
}

pub(crate) fn run(format: Format, command: ImportCommand) -> Done {
    match command {
        ImportCommand::Pyscaler(args) => pyscaler::run(format, &args),
    }
}
