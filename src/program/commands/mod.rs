//! The command line of the program. One program is the peer, the client and the demo. Here are the commands that work on this
//! machine; those that need only the API are in `rscaler-cli`.
//!
//! Exit status: 0 done, 1 failed, 2 wrong usage, 3 no peer answered. `run` exits with the status of its worst task.

mod admin_token;
mod backup;
mod doctor;
#[cfg(test)]
mod grammar_test;
mod man;
mod owner;
mod recover;
mod recovery_key;
mod server;
mod setup;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context as _, bail};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use clap_complete::Shell;
use rscaler_cli::{AdminCommand, FleetCommand, complete, grammar, output};

use rscaler_cli::context::Where;
use rscaler_cli::failure::{Done, Failure};
use rscaler_cli::filter::Filter;
use rscaler_cli::output::Format;
use rscaler_cli::plane::version;
use rscaler_executors::messages::template;

/// The control plane for your fleet: monitor, decide, act
#[derive(Parser, Debug)]
#[command(name = "rscaler", version = crate::VERSION, propagate_version = true, arg_required_else_help = true)]
pub(crate) struct Cli {
    #[command(flatten)]
    at: Where,
    /// The output format: table, wide, json, yaml, name, jsonpath=TEMPLATE or custom-columns=TITLE:PATH,...
    #[arg(
        short = 'o',
        long = "output",
        global = true,
        value_enum,
        default_value_t,
        value_name = "FORMAT",
        hide_possible_values = true,
        help_heading = "Output"
    )]
    format: Format,
    #[command(flatten)]
    filter: Filter,
    /// Exit with this status instead of 3 if no peer answers, in case a script exits with 3 itself [env: RSCALER_UNAVAILABLE_STATUS]
    #[arg(long, global = true, value_name = "STATUS", value_parser = exit_status, help_heading = "Output")]
    unavailable_status: Option<u8>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Install the first peer of a new control plane as a service
    Init(setup::InitArgs),
    /// Install another peer of a control plane as a service
    Join(setup::JoinArgs),
    /// Run a peer
    Server(Box<server::ServerArgs>),
    /// Start a demo with three peers and simulated hosts
    Demo(DemoArgs),
    #[command(flatten)]
    Fleet(Box<FleetCommand>),
    /// Look for problems, and say what to do about them
    Doctor(doctor::DoctorArgs),
    /// Write a backup to a file, or verify one
    Backup(backup::BackupArgs),
    /// Make or confirm the key that opens backups
    #[command(subcommand)]
    RecoveryKey(recovery_key::RecoveryKeyCommand),
    /// Start a new control plane from a backup
    Restore(backup::RestoreArgs),
    /// List what a restored or recovered control plane would start, and end its pause
    ///
    /// If the control plane is not paused, this confirms the hosts of the restored clusters that wait for it.
    Resume {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
        /// Only list what would start
        #[arg(long)]
        dry_run: bool,
    },
    /// Continue after losing most peers, or with a damaged log
    Recover(recover::RecoverArgs),
    /// Print a new admin token if all logins are lost; needs root
    AdminToken(admin_token::AdminTokenArgs),
    /// Show the kinds of objects, and the meaning of their fields
    Explain(rscaler_cli::ExplainArgs),
    /// Show the versions of this program and of the peers
    Version(version::VersionArgs),
    #[command(flatten)]
    Admin(AdminCommand),
    /// Run the child process that talks to JVMs. Started by a peer
    #[command(name = rscaler_jvm::WORKER_COMMAND, hide = true)]
    JvmWorker {
        /// Java's library
        libjvm: PathBuf,
    },
    /// Fill in the template of a message. Started by a peer
    #[command(name = template::COMMAND, hide = true)]
    FillIn,
    /// Find out how a script uses its variables. Started by a peer
    #[command(name = rscaler_shell::child::COMMAND, hide = true)]
    ParseScript,
    /// Run a program with restricted rights. Started by a peer
    #[command(name = rscaler_sandbox::COMMAND, hide = true)]
    Confined {
        #[command(flatten)]
        confinement: rscaler_sandbox::Confinement,
        /// Run it as a script: it ends with all its processes when the standard input is closed
        #[arg(long)]
        level: Option<rscaler_sandbox::Level>,
        #[command(flatten)]
        limits: rscaler_sandbox::Limits,
        /// The program and its arguments
        #[arg(last = true, required = true)]
        command: Vec<OsString>,
    },
    /// Run the JVM that the demo monitors. Started by the demo
    #[command(name = rscaler_jvm::SHOP_COMMAND, hide = true)]
    JvmShop {
        /// Java's library
        libjvm: PathBuf,
        /// Port of its JMX agent
        port: u16,
    },
    /// Print the completion script for your shell
    Completions {
        /// The shell
        shell: Shell,
    },
    /// Write the manual pages. Started by `scripts/package`
    #[command(hide = true)]
    ManPages {
        /// Where they go
        directory: PathBuf,
    },
}

/// Options of a new demo, and commands for a running one.
#[derive(clap::Args, Debug)]
struct DemoArgs {
    /// Keep the demo's data in this directory, to continue later. Default: a temporary directory
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// The number of simulated hosts
    #[arg(long = "hosts", alias = "nodes", value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=200))]
    nodes: u16,
    /// The port of the web page; the peers also take the next free ones. Default: the first free one from 7401 on
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    #[command(subcommand)]
    command: Option<DemoCommand>,
}

#[derive(Subcommand, Debug)]
enum DemoCommand {
    /// Set the load of a simulated host
    Load {
        /// The host, such as web01
        host: String,
        /// 0 (idle) to 1 (all cores busy)
        #[arg(value_parser = load_level)]
        level: f64,
    },
    /// Show the peers and hosts of the running demo, and their state
    Status,
    /// Restart a peer that was killed
    Restart {
        /// The peer, such as p2
        peer: String,
    },
}

/// The tree of all commands and their options.
pub(crate) fn tree() -> clap::Command {
    grammar::complete_tree(Cli::command())
}

/// Reads a command line, whose first word is the program.
pub(crate) fn parse(line: Vec<OsString>) -> Result<Cli, clap::Error> {
    Cli::from_arg_matches(&grammar::parse(tree(), line)?)
}

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    complete::answer_shell(tree);
    let cli = parse(std::env::args_os().collect()).unwrap_or_else(|error| error.exit());
    // The child processes of a peer or a demo run without the runtime that is built below.
    match &cli.command {
        Command::Confined { confinement, level, limits, command } => {
            return rscaler_sandbox::run(confinement, *level, *limits, command);
        }
        Command::FillIn => return template::run(),
        Command::ParseScript => return rscaler_shell::child::run(),
        Command::JvmWorker { libjvm } => return rscaler_jvm::run_worker(libjvm),
        Command::JvmShop { libjvm, port } => return rscaler_jvm::run_shop(libjvm, *port),
        _ => {}
    }
    rscaler_shell::child::use_program(rscaler_sandbox::SELF);
    if matches!(cli.command, Command::Server(_) | Command::Demo(_) | Command::Restore(_) | Command::Backup(_))
    {
        keep_files_private();
    }
    if matches!(&cli.command, Command::Fleet(command) if matches!(**command, FleetCommand::Ssh(_) | FleetCommand::Cp(_)))
    {
        // Run this command without a runtime. OpenSSH replaces this process, which should have no other threads at that moment.
        return exit(futures::executor::block_on(dispatch(cli)));
    }
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            eprintln!("rscaler: cannot start: {error}");
            return ExitCode::from(1);
        }
    };
    let done = runtime.block_on(run(cli));
    // A thread that still reads standard input must not delay the exit.
    runtime.shutdown_background();
    exit(done)
}

/// Prints the failure, if there is one, and returns the exit status.
fn exit(done: Done) -> ExitCode {
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            report(&failure);
            ExitCode::from(failure.exit_status())
        }
    }
}

fn report(failure: &Failure) {
    if let Some(message) = failure.message() {
        eprintln!("rscaler: {}", output::printable(&message));
    }
}

/// Sets the umask, so that only the user can read the files that this process and its children create. Some are created
/// by libraries and by Java.
fn keep_files_private() {
    rustix::process::umask(rustix::fs::Mode::RWXG | rustix::fs::Mode::RWXO);
}

/// Runs a command, and applies `--unavailable-status` to its failure.
async fn run(cli: Cli) -> Done {
    const VARIABLE: &str = "RSCALER_UNAVAILABLE_STATUS";
    let variable = std::env::var(VARIABLE).ok().filter(|text| !text.is_empty());
    let variable = variable.map(|text| exit_status(&text)).transpose();
    let variable = variable.map_err(|why| Failure::Usage(format!("{VARIABLE}: {why}")))?;
    let unavailable_status = cli.unavailable_status.or(variable);
    let Err(failure) = dispatch(cli).await else { return Ok(()) };
    match unavailable_status {
        Some(status) if failure.is_unavailable() => {
            report(&failure);
            Err(Failure::Status(status))
        }
        _ => Err(failure),
    }
}

fn exit_status(text: &str) -> anyhow::Result<u8> {
    let status = text.parse().ok().filter(|status| *status > 0);
    status.context("it takes a number from 1 to 255, such as 75")
}

async fn dispatch(cli: Cli) -> Done {
    let Cli { at, format, filter, command, .. } = cli;
    let format = filter.install(format)?;
    match command {
        Command::Confined { .. }
        | Command::FillIn
        | Command::ParseScript
        | Command::JvmWorker { .. }
        | Command::JvmShop { .. } => Ok(()),
        Command::Fleet(command) => command.run(at, format).await,
        Command::Admin(command) => command.run(at, format).await,
        Command::Explain(args) => {
            rscaler_cli::explain(&serde_json::json!(rscaler_server::openapi::describe()), format, args)
        }
        Command::Version(args) => version::show(&at, format, args, crate::VERSION).await,
        Command::Init(args) => setup::init(&at, format, args).await,
        Command::Join(args) => setup::join(&at, format, args).await,
        Command::Doctor(args) => doctor::run(&at, format, args).await,
        Command::ManPages { directory } => man::write(&directory),
        Command::Server(args) => server::run(*args).await,
        Command::Demo(args) => run_demo(args, format).await,
        Command::Restore(args) => backup::restore(args).await,
        Command::RecoveryKey(command) => recovery_key::run(&at, format, command).await,
        Command::Resume { yes, dry_run } => backup::resume(&at, yes, dry_run).await,
        Command::Recover(args) => recover::recover(format, args).await,
        Command::Completions { shell } => output::print_line(&complete::script(shell)?),
        Command::AdminToken(args) => admin_token::run(args).await,
        Command::Backup(args) => backup::backup(&at, args).await,
    }
}

/// Reads the load of a simulated host from the command line.
fn load_level(text: &str) -> anyhow::Result<f64> {
    match text.parse::<f64>() {
        Ok(level) if (0.0..=1.0).contains(&level) => Ok(level),
        _ => bail!("a load goes from 0 (idle) to 1 (all cores busy), such as 0.9"),
    }
}

async fn run_demo(args: DemoArgs, format: Format) -> Done {
    match args.command {
        None => {
            rscaler_demo::run(rscaler_demo::Options {
                dir: args.dir,
                nodes: usize::from(args.nodes),
                port: args.port,
                ..rscaler_demo::Options::default()
            })
            .await?
        }
        Some(DemoCommand::Load { host, level }) => {
            output::print_line(&rscaler_demo::set_load(args.dir.as_deref(), &host, level).await?)?;
        }
        Some(DemoCommand::Status) => {
            let status = rscaler_demo::status(args.dir.as_deref()).await?;
            match format {
                Format::Table => output::print_line(status.to_string().trim_end())?,
                _ => output::object(format, &serde_json::to_value(&status).unwrap_or_default())?,
            }
        }
        Some(DemoCommand::Restart { peer }) => {
            output::print_line(&rscaler_demo::restart_peer(args.dir.as_deref(), &peer).await?)?
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_tree_of_commands_is_sound() {
        tree().debug_assert();
    }

    #[test]
    fn usage_names_no_option_that_a_variable_gave() {
        // clap counts an argument with a variable as typed, and shows it in the usage.
        let cli = Cli::command();
        let from_variables: Vec<_> =
            cli.get_arguments().filter(|option| option.get_env().is_some()).collect();
        assert!(from_variables.is_empty(), "read these by hand: {from_variables:?}");
    }

    #[test]
    fn a_load_is_a_share_of_the_cores() {
        assert_eq!(load_level("0.9").unwrap(), 0.9);
        for wrong in ["-0.1", "1.1", "NaN", "inf", "much"] {
            assert!(load_level(wrong).is_err(), "{wrong}");
        }
    }
}
