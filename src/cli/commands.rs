//! The commands of this crate. They come in two groups, because `--help` lists commands of the program between them.

use clap::Subcommand;
use futures::future::LocalBoxFuture;
use rscaler_client::Client;

use crate::context::{self, Where};
use crate::failure::{Done, Failure};
use crate::output::Format;
use crate::{access, connection, fleet, monitoring, objects, plane, runs};

// Commands that configure, watch and operate the fleet.
#[derive(Subcommand, Debug)]
pub enum FleetCommand {
    /// Create or change objects from YAML or JSON documents, all of them or none
    Apply(objects::ApplyArgs),
    /// Show one object, all of a kind, or all of every kind
    Get(objects::GetArgs),
    /// Delete objects
    Delete(objects::DeleteArgs),
    /// Change an object in $EDITOR
    Edit(objects::edit::EditArgs),
    /// Show the changes of objects, and their earlier versions
    History(objects::history::HistoryArgs),
    /// Undo your last change or another one, or bring back an earlier version of an object
    Undo(objects::history::UndoArgs),
    /// Run a command or an action on nodes or a whole cluster
    Run(runs::run::RunArgs),
    /// Show, follow, approve, pause, cancel and retry runs
    #[command(subcommand)]
    Runs(runs::RunsCommand),
    /// Show, follow and cancel tasks: the work of one step on one node
    #[command(subcommand)]
    Tasks(runs::TasksCommand),
    /// List and replay what people did in terminals on nodes
    #[command(subcommand)]
    Sessions(fleet::sessions::SessionsCommand),
    /// Upload and fetch projects: directories and git repositories that Fabric, Ansible and Puppet run in
    #[command(subcommand, alias = "project")]
    Projects(objects::projects::ProjectsCommand),
    /// Upload files, and show what they contain, such as the tasks of a Fabric script
    #[command(subcommand)]
    Files(objects::files::FilesCommand),
    /// Show the last reading of each counter, and why it failed
    Checks(monitoring::checks::ChecksArgs),
    /// Try counters before you save them. To list counters, use `get counters`
    #[command(subcommand, alias = "counter")]
    Counters(monitoring::counters::CountersCommand),
    /// Try to log in to a node, and show which step fails. If it works, all peers reconnect
    TestConnection(fleet::test_connection::TestConnectionArgs),
    /// Open a terminal on a node, or run a command there, with OpenSSH but without a key of your own
    Ssh(fleet::ssh::SshArgs),
    /// Copy files to and from nodes
    Cp(fleet::ssh::CpArgs),
    /// Print settings for ~/.ssh/config, so that OpenSSH and programs that use it find web01 as web01.rscaler
    SshConfig,
    /// Evaluate a PromQL expression, or show samples of a counter
    Query(monitoring::query::QueryArgs),
    /// Show the disk usage of samples, and delete them
    #[command(subcommand)]
    Samples(monitoring::samples::SamplesCommand),
    /// Show triggers, run them by hand, and test them against past data
    #[command(subcommand)]
    Trigger(monitoring::triggers::TriggerCommand),
    /// List the alerts that fire or are pending
    Alerts(monitoring::alerts::AlertsArgs),
    /// Keep a trigger from firing for some time, or the alerts of some nodes or with some labels
    Mute(monitoring::notifications::MuteArgs),
    /// End a mute early
    Unmute(monitoring::notifications::Muted),
    /// Test actions that send messages. To list actions, use `get actions`
    #[command(subcommand, alias = "action")]
    Actions(monitoring::notifications::ActionsCommand),
    /// Run a job, such as a release, or list the jobs with their last runs
    #[command(subcommand, alias = "job")]
    Jobs(runs::jobs::JobsCommand),
    /// Show when schedules run next and how their last runs went, or run one now
    #[command(subcommand, alias = "schedule")]
    Schedules(runs::schedules::SchedulesCommand),
    /// Change how many nodes a cluster should have, and show why it grows or shrinks
    Scale(fleet::scale::ScaleArgs),
    /// Add hosts or existing EC2 instances as nodes. To list nodes, use `get nodes`
    #[command(subcommand)]
    Nodes(fleet::nodes::NodesCommand),
    /// Check machine profiles
    #[command(subcommand)]
    Machines(fleet::machines::MachinesCommand),
    /// Check EC2 profiles
    #[command(subcommand)]
    Ec2(fleet::ec2::Ec2Command),
    /// Browse the MBeans of JVMs, and create counters for them
    #[command(subcommand)]
    Jmx(fleet::jmx::JmxCommand),
    /// Turn the configuration of other tools into documents for `apply`
    #[command(subcommand)]
    Import(fleet::import::ImportCommand),
    /// Show, add, drain and remove peers of the control plane
    #[command(subcommand)]
    Peers(plane::peers::PeersCommand),
    /// Show who did what, and what fired or failed; export and verify the audit trail
    Events(monitoring::events::EventsArgs),
    /// Show the health of the control plane
    Status,
    /// Join stdin and stdout with an SSH server that leads to a node. Started by OpenSSH
    #[command(name = fleet::ssh::TUNNEL, hide = true)]
    Tunnel(fleet::ssh::TunnelArgs),
}

impl FleetCommand {
    /// Runs it. The future is boxed so that its code is generated in this crate, and not again in the program.
    pub fn run(self, at: Where, format: Format) -> LocalBoxFuture<'static, Done> {
        Box::pin(async move {
            let connect = || connection::open(&at);
            match self {
                FleetCommand::Apply(args) => objects::apply(&connect()?, format, args).await,
                FleetCommand::Get(args) => {
                    shown(&connect()?, async |to| objects::get(to, format, args).await).await
                }
                FleetCommand::Delete(args) => objects::delete(&connect()?, args).await,
                FleetCommand::Edit(args) => objects::edit::edit(&connect()?, args).await,
                FleetCommand::History(args) => {
                    shown(&connect()?, async |to| objects::history::history(to, format, args).await).await
                }
                FleetCommand::Undo(args) => objects::history::undo(&connect()?, format, args).await,
                FleetCommand::Run(args) => runs::run::run(&connect()?, format, args).await,
                FleetCommand::Runs(command) => {
                    shown(&connect()?, async |to| runs::runs(to, format, command).await).await
                }
                FleetCommand::Tasks(command) => {
                    shown(&connect()?, async |to| runs::tasks(to, format, command).await).await
                }
                FleetCommand::Sessions(command) => {
                    shown(&connect()?, async |to| fleet::sessions::sessions(to, format, command).await).await
                }
                FleetCommand::Projects(command) => {
                    shown(&connect()?, async |to| objects::projects::projects(to, format, command).await)
                        .await
                }
                FleetCommand::Files(command) => {
                    shown(&connect()?, async |to| objects::files::files(to, format, command).await).await
                }
                FleetCommand::Checks(args) => {
                    shown(&connect()?, async |to| monitoring::checks::checks(to, format, args).await).await
                }
                FleetCommand::Counters(command) => {
                    monitoring::counters::run(&connect()?, format, command).await
                }
                FleetCommand::Nodes(command) => fleet::nodes::nodes(&connect()?, format, command).await,
                FleetCommand::Machines(command) => {
                    fleet::machines::machines(&connect()?, format, command).await
                }
                FleetCommand::Ec2(command) => fleet::ec2::ec2(&connect()?, format, command).await,
                FleetCommand::TestConnection(args) => {
                    fleet::test_connection::test(&connect()?, format, args).await
                }
                FleetCommand::Ssh(args) => fleet::ssh::ssh(&at, args),
                FleetCommand::Cp(args) => fleet::ssh::cp(&at, args),
                FleetCommand::SshConfig => fleet::ssh::config(&at),
                FleetCommand::Tunnel(args) => fleet::ssh::tunnel(&at, args).await,
                FleetCommand::Query(args) => {
                    shown(&connect()?, async |to| monitoring::query::query(to, format, args).await).await
                }
                FleetCommand::Alerts(args) => {
                    shown(&connect()?, async |to| monitoring::alerts::run(to, format, args).await).await
                }
                FleetCommand::Trigger(monitoring::triggers::TriggerCommand::Test {
                    name: None,
                    files,
                    ..
                }) => monitoring::rules::test(format, &files),
                FleetCommand::Trigger(command) => {
                    shown(&connect()?, async |to| monitoring::triggers::run(to, format, command).await).await
                }
                FleetCommand::Mute(args) => monitoring::notifications::mute(&connect()?, format, args).await,
                FleetCommand::Unmute(what) => monitoring::notifications::unmute(&connect()?, what).await,
                FleetCommand::Actions(command) => {
                    monitoring::notifications::actions(&connect()?, format, command).await
                }
                FleetCommand::Jobs(command) => {
                    shown(&connect()?, async |to| runs::jobs::jobs(to, format, command).await).await
                }
                FleetCommand::Schedules(command) => {
                    shown(&connect()?, async |to| runs::schedules::schedules(to, format, command).await).await
                }
                FleetCommand::Scale(args) => {
                    shown(&connect()?, async |to| fleet::scale::scale(to, format, args).await).await
                }
                FleetCommand::Jmx(command) => fleet::jmx::run(connect, format, command).await,
                FleetCommand::Import(command) => fleet::import::run(connect, format, command).await,
                FleetCommand::Peers(command) => plane::peers::run(&connect()?, format, command).await,
                FleetCommand::Events(args) => monitoring::events::events(connect, format, args).await,
                FleetCommand::Status => plane::status::show(&at, format).await,
                FleetCommand::Samples(command) => {
                    monitoring::samples::run(&connect()?, format, command).await
                }
            }
        })
    }
}

// Commands for users, secrets, settings and logins.
#[derive(Subcommand, Debug)]
pub enum AdminCommand {
    /// Manage users, who log in with a password
    #[command(subcommand)]
    User(access::credentials::UserCommand),
    /// Manage tokens, for programs
    #[command(subcommand)]
    Token(access::credentials::TokenCommand),
    /// Manage secrets; their values are never shown again
    #[command(subcommand)]
    Secret(access::credentials::SecretCommand),
    /// Manage the SSH host keys that are recorded for nodes
    #[command(subcommand)]
    HostKeys(plane::settings::HostKeysCommand),
    /// Show and change the settings of the control plane
    #[command(subcommand)]
    Settings(plane::settings::SettingsCommand),
    /// Log in with a user's password, and save the token in a context
    Login(access::login::LoginArgs),
    /// Log out: the token of the login stops working
    Logout,
    /// Show who you are logged in as
    Whoami,
    /// Manage contexts: saved addresses and tokens of control planes
    #[command(subcommand)]
    Context(context::ContextCommand),
}

impl AdminCommand {
    /// Runs it. The future is boxed so that its code is generated in this crate, and not again in the program.
    pub fn run(self, at: Where, format: Format) -> LocalBoxFuture<'static, Done> {
        Box::pin(async move {
            let connect = || connection::open(&at);
            match self {
                AdminCommand::Login(args) => access::login::login(&at, args).await,
                AdminCommand::Logout => access::login::logout(&at).await,
                AdminCommand::Whoami => access::login::whoami(&connect()?, format).await,
                AdminCommand::Context(command) => context::run(&at, &command),
                AdminCommand::User(command) => access::credentials::users(&connect()?, format, command).await,
                AdminCommand::Token(command) => {
                    access::credentials::tokens(&connect()?, format, command).await
                }
                AdminCommand::Secret(command) => {
                    access::credentials::secrets(&connect()?, format, command).await
                }
                AdminCommand::HostKeys(command) => {
                    plane::settings::host_keys(&connect()?, format, command).await
                }
                AdminCommand::Settings(command) => {
                    plane::settings::settings(&connect()?, format, command).await
                }
            }
        })
    }
}

/// Runs a command that shows data, and then fails if there is no leader, because the data may be old. An object that
/// was not found may exist then, so that is said as well.
pub(crate) async fn shown(client: &Client, show: impl AsyncFnOnce(&Client) -> Done) -> Done {
    let done = show(client).await;
    if !matches!(&done, Ok(()) | Err(Failure::Refused(_))) {
        return done;
    }
    // Without an answer, nothing is known of the leader, and the command has done its work.
    let Ok(peers) = client.peers().await else { return done };
    match (done, plane::status::check_leader(&peers)) {
        (Err(refused), Err(old)) => {
            eprintln!("rscaler: {}", old.message().unwrap_or_default());
            Err(refused)
        }
        (done, leader) => done.and(leader),
    }
}
