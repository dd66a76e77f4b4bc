//! The commands of this crate. `grammar` has their other spellings, and their groups in `--help`.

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
    /// Create or change objects from YAML or JSON, all or none
    Apply(objects::ApplyArgs),
    /// Show what `apply` would change; exit with 1 for changes
    Diff(objects::DiffArgs),
    /// List objects, or print their documents
    Get(objects::get::GetArgs),
    /// Show an object, its state, what uses it, and its events
    Describe(objects::describe::DescribeArgs),
    /// Wait until objects are in a state, or a run has ended
    Wait(objects::wait::WaitArgs),
    /// Show the usage of hosts, or their availability, filling disks, kernels or updates
    Top(objects::top::TopArgs),
    /// Send a request to the HTTP API
    Api(plane::api::ApiArgs),
    /// Create objects that do not exist yet
    Create(objects::change::CreateArgs),
    /// Change an object in $EDITOR
    Edit(objects::edit::EditArgs),
    /// Change some fields of an object
    Patch(objects::change::PatchArgs),
    /// Set or remove labels
    Label(objects::change::LabelArgs),
    /// Turn triggers or schedules on
    Enable(objects::change::SwitchArgs),
    /// Turn triggers or schedules off, without deleting them
    Disable(objects::change::SwitchArgs),
    /// Delete objects
    Delete(objects::delete::DeleteArgs),
    /// Show the changes of objects, and their earlier versions
    History(objects::history::HistoryArgs),
    /// Undo a change, or bring back an earlier version
    Undo(objects::history::UndoArgs),
    /// Run a command or an action on hosts or a whole cluster
    Run(runs::run::RunArgs),
    /// Print the output of a run or a task
    Logs(runs::logs::LogsArgs),
    /// List, follow, approve, pause, cancel and retry runs
    #[command(subcommand)]
    Runs(runs::RunsCommand),
    /// List, follow and cancel tasks: one step on one host
    #[command(subcommand)]
    Tasks(runs::TasksCommand),
    /// List and replay what people did in terminals
    #[command(subcommand)]
    Sessions(fleet::sessions::SessionsCommand),
    /// Upload and fetch the code of Fabric, Ansible and Puppet
    #[command(subcommand)]
    Projects(objects::projects::ProjectsCommand),
    /// Upload files, and list the tasks of Fabric scripts
    #[command(subcommand)]
    Files(objects::files::FilesCommand),
    /// Show the last reading of each counter, and why it failed
    Checks(monitoring::checks::ChecksArgs),
    /// List counters, and try them before you save them
    #[command(subcommand)]
    Counters(monitoring::counters::CountersCommand),
    /// Find and watch services such as PostgreSQL, Redis and nginx
    #[command(subcommand, alias = "pack")]
    Packs(fleet::add_nodes::packs::PacksCommand),
    /// List servers and JVMs; add, ignore and grant them
    Services(fleet::services::ServicesArgs),
    /// Try to log in to a host, and show which step fails
    ///
    /// If the login works, all peers reconnect to the host.
    TestConnection(fleet::test_connection::TestConnectionArgs),
    /// Open a terminal on a host, without a key of your own
    Ssh(fleet::ssh::SshArgs),
    /// Copy files to and from hosts
    Cp(fleet::ssh::CpArgs),
    /// Print settings that let OpenSSH reach web01.rscaler
    SshConfig,
    /// Evaluate a PromQL expression, or show a counter's samples
    Query(monitoring::query::QueryArgs),
    /// Show the disk usage of samples, and delete samples
    #[command(subcommand)]
    Samples(monitoring::samples::SamplesCommand),
    /// List, run, acknowledge and test triggers
    #[command(subcommand)]
    Triggers(monitoring::triggers::TriggerCommand),
    /// List, show, acknowledge and close incidents
    Incidents(monitoring::incidents::IncidentsArgs),
    /// List the alerts that fire or are pending
    Alerts(monitoring::alerts::AlertsArgs),
    /// Silence a trigger, a host, a cluster or labels for a time
    ///
    /// This suppresses the notifications and steps of triggers. Jobs and commands still run on a muted host, unless you cordon it.
    Mute(monitoring::notifications::MuteArgs),
    /// End a mute early
    Unmute(monitoring::notifications::Muted),
    /// List, run and test actions
    #[command(subcommand)]
    Actions(monitoring::notifications::ActionsCommand),
    /// List and run jobs, such as a release
    #[command(subcommand)]
    Jobs(runs::jobs::JobsCommand),
    /// List the releases of a cluster, roll back, and promote
    Releases(Box<runs::releases::ReleasesArgs>),
    /// List schedules with their next times, or run one now
    #[command(subcommand)]
    Schedules(runs::schedules::SchedulesCommand),
    /// Resize a cluster, and show why it grows or shrinks
    Scale(fleet::scale::ScaleArgs),
    /// Take hosts out of service, such as for repairs
    ///
    /// The hosts leave their load balancers. They are not repaired, replaced or deleted, and runs on their cluster leave them out.
    /// Their alerts still send notifications, unless you mute them.
    Cordon(fleet::cordon::CordonArgs),
    /// Let hosts return to service
    ///
    /// This ends a cordon. It also brings back a host that a failed job has left out of service, so repair that host first.
    Uncordon(fleet::cordon::Hosts),
    /// Add hosts or running EC2 instances, and list hosts
    #[command(subcommand)]
    Hosts(fleet::nodes::NodesCommand),
    /// Check machine profiles, and take machines back after a restore
    #[command(subcommand)]
    Machines(fleet::machines::MachinesCommand),
    /// Check EC2 profiles, and print their IAM policy
    #[command(subcommand)]
    Ec2(fleet::ec2::Ec2Command),
    /// Browse the MBeans of JVMs, and create counters for them
    #[command(subcommand)]
    Jmx(fleet::jmx::JmxCommand),
    /// Turn the files of other tools into documents for `apply`
    #[command(subcommand)]
    Import(fleet::import::ImportCommand),
    /// List, add, drain and remove peers
    #[command(subcommand)]
    Peers(plane::peers::PeersCommand),
    /// Show who did what, and what fired or failed
    Events(Box<monitoring::events::EventsArgs>),
    /// Show the health of the control plane
    Status,
    /// Join stdin and stdout with an SSH server that leads to a host. Started by OpenSSH
    #[command(name = fleet::ssh::TUNNEL, hide = true)]
    Tunnel(fleet::ssh::TunnelArgs),
}

impl FleetCommand {
    /// Runs the command. The future is boxed so that its code is generated in this crate, and not again in the program.
    pub fn run(self, at: Where, format: Format) -> LocalBoxFuture<'static, Done> {
        Box::pin(async move {
            let connect = || connection::open(&at);
            match self {
                FleetCommand::Apply(args) => objects::apply(&connect()?, format, args).await,
                FleetCommand::Get(args) => {
                    shown(&connect()?, async |to| objects::get::get(to, format, args).await).await
                }
                FleetCommand::Describe(args) => {
                    shown(&connect()?, async |to| objects::describe::describe(to, format, args).await).await
                }
                FleetCommand::Wait(args) => objects::wait::wait(&connect()?, format, args).await,
                FleetCommand::Top(args) => {
                    shown(&connect()?, async |to| objects::top::top(to, format, args).await).await
                }
                FleetCommand::Api(args) => plane::api::request(&connect()?, format, args).await,
                FleetCommand::Diff(args) => objects::diff(&connect()?, format, args).await,
                FleetCommand::Create(args) => objects::change::create(&connect()?, format, args).await,
                FleetCommand::Patch(args) => objects::change::patch(&connect()?, format, args).await,
                FleetCommand::Label(args) => objects::change::label(&connect()?, format, args).await,
                FleetCommand::Enable(args) => {
                    objects::change::set_enabled(&connect()?, format, args, true).await
                }
                FleetCommand::Disable(args) => {
                    objects::change::set_enabled(&connect()?, format, args, false).await
                }
                FleetCommand::Logs(args) => {
                    shown(&connect()?, async |to| runs::logs::logs(to, format, args).await).await
                }
                FleetCommand::Delete(args) => objects::delete::delete(&connect()?, format, args).await,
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
                FleetCommand::Hosts(command) => fleet::nodes::nodes(&connect()?, format, command).await,
                FleetCommand::Cordon(args) => fleet::cordon::cordon(&connect()?, format, args).await,
                FleetCommand::Uncordon(hosts) => fleet::cordon::uncordon(&connect()?, format, hosts).await,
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
                FleetCommand::Incidents(args) => {
                    shown(&connect()?, async |to| monitoring::incidents::run(to, format, args).await).await
                }
                FleetCommand::Alerts(args) => {
                    shown(&connect()?, async |to| monitoring::alerts::run(to, format, args).await).await
                }
                FleetCommand::Triggers(monitoring::triggers::TriggerCommand::Test {
                    name: None,
                    files,
                    ..
                }) => monitoring::rules::test(format, &files),
                FleetCommand::Triggers(command) => {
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
                FleetCommand::Releases(args) => {
                    shown(&connect()?, async |to| runs::releases::releases(to, format, *args).await).await
                }
                FleetCommand::Schedules(command) => {
                    shown(&connect()?, async |to| runs::schedules::schedules(to, format, command).await).await
                }
                FleetCommand::Scale(args) => {
                    shown(&connect()?, async |to| fleet::scale::scale(to, format, args).await).await
                }
                FleetCommand::Packs(command) => fleet::add_nodes::packs::run(connect, format, command).await,
                FleetCommand::Services(args) => {
                    shown(&connect()?, async |to| fleet::services::run(to, format, args).await).await
                }
                FleetCommand::Jmx(command) => fleet::jmx::run(connect, format, command).await,
                FleetCommand::Import(command) => fleet::import::run(connect, format, command).await,
                FleetCommand::Peers(command) => plane::peers::run(&connect()?, format, command).await,
                FleetCommand::Events(args) => monitoring::events::events(connect, format, *args).await,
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
    Users(access::credentials::UserCommand),
    /// Manage tokens, for programs
    #[command(subcommand)]
    Tokens(access::credentials::TokenCommand),
    /// Manage secrets; their values are never shown again
    #[command(subcommand)]
    Secrets(access::credentials::SecretCommand),
    /// Manage the recorded SSH keys of hosts
    #[command(subcommand)]
    HostKeys(plane::settings::HostKeysCommand),
    /// Show and change the settings of the control plane
    #[command(subcommand)]
    Settings(plane::settings::SettingsCommand),
    /// Log in with a password, and save the token in a context
    Login(access::login::LoginArgs),
    /// Log out: the token of the login stops working
    Logout,
    /// Show who you are logged in as
    Whoami,
    /// Manage the saved addresses and tokens of control planes
    #[command(subcommand)]
    Contexts(context::ContextCommand),
}

impl AdminCommand {
    /// Runs the command. The future is boxed so that its code is generated in this crate, and not again in the program.
    pub fn run(self, at: Where, format: Format) -> LocalBoxFuture<'static, Done> {
        Box::pin(async move {
            let connect = || connection::open(&at);
            match self {
                AdminCommand::Login(args) => access::login::login(&at, args).await,
                AdminCommand::Logout => access::login::logout(&at).await,
                AdminCommand::Whoami => access::login::whoami(&connect()?, format).await,
                AdminCommand::Contexts(command) => context::run(&at, format, &command),
                AdminCommand::Users(command) => {
                    access::credentials::users(&connect()?, format, command).await
                }
                AdminCommand::Tokens(command) => {
                    access::credentials::tokens(&connect()?, format, command).await
                }
                AdminCommand::Secrets(command) => {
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
/// was not found may exist then, so the message mentions that as well.
pub(crate) async fn shown(client: &Client, show: impl AsyncFnOnce(&Client) -> Done) -> Done {
    let done = show(client).await;
    if !matches!(&done, Ok(()) | Err(Failure::Refused(_))) {
        return done;
    }
    // If the peers can't be listed, it is unknown whether there is a leader, so the command's own result is returned.
    let Ok(peers) = client.peers().await else { return done };
    match (done, plane::status::check_leader(&peers)) {
        (Err(refused), Err(old)) => {
            eprintln!("rscaler: {}", old.message().unwrap_or_default());
            Err(refused)
        }
        (done, leader) => done.and(leader),
    }
}
