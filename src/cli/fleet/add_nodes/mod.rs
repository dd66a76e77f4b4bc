//! `nodes add` turns an address into a monitored host. [`plan`] makes the documents, [`trust`] checks each host's key and login, [`jvms`]
//! looks for its JVMs, and [`services`] for its other services.
//!
//! The command changes no existing object, except that it adds JVMs to a node. If the login to a host fails, the host is deleted again, so
//! the same command can be corrected and repeated.

mod jvms;
pub(crate) mod packs;
mod plan;
mod services;
pub(super) mod trust;

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{ApplyOptions, Kind, Name};
use serde::Serialize;
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};

use self::plan::Plan;
use super::services::grants::{Consent, complete_set_up};
use crate::failure::{Done, Failure};
use crate::output::{self, Column, Format, cell};
use crate::{complete, values};

const DEFAULT_CLUSTER: &str = "default";

/// Options of `nodes add`.
#[derive(Args, Clone, Debug)]
#[command(group = clap::ArgGroup::new("alerts").multiple(true).args(["triggers", "services"]))]
pub struct AddArgs {
    /// The hosts, such as ops@10.0.0.11, ops@web01:2222 or `ops@web[01:20]`
    #[arg(required = true, value_name = "USER@HOST")]
    hosts: Vec<String>,
    /// The private key, which the control plane stores encrypted. Default: the only SSH profile of that user, or else your key in ~/.ssh
    #[arg(long, short = 'i', value_name = "FILE")]
    identity: Option<PathBuf>,
    /// Log in with this SSH profile
    #[arg(long, conflicts_with = "identity", value_parser = values::name, add = complete::names(Kind::SshProfile))]
    ssh_profile: Option<Name>,
    /// The cluster of the hosts; it is created if it is missing
    #[arg(long, default_value = DEFAULT_CLUSTER, value_parser = values::name, add = complete::names(Kind::Cluster))]
    cluster: Name,
    /// The name of the host, for a single host. Default: its address
    #[arg(long, value_parser = values::name)]
    name: Option<Name>,
    /// Trust only host keys with these fingerprints, without asking; with commas between them
    #[arg(long = "fingerprint", value_name = "SHA256:...", value_delimiter = ',')]
    fingerprints: Vec<String>,
    /// Also create triggers for a host that is down, a disk that fills, and memory that runs out; and the same for JVMs
    #[arg(long)]
    triggers: bool,
    /// Look for services such as PostgreSQL, Redis and nginx, and create their counters, triggers and dashboards. This includes --jvms and --triggers
    #[arg(long)]
    services: bool,
    /// The receivers (email or webhook actions) of these triggers. Default: the default receivers
    #[arg(long, requires = "alerts", value_name = "ACTIONS", value_delimiter = ',')]
    #[arg(value_parser = values::name, add = complete::names(Kind::Action))]
    notify: Vec<Name>,
    /// Grant read access to these services as root, without asking. `rscaler services grant --dry-run` shows the scripts
    #[arg(long, requires = "services")]
    grant: bool,
    /// Watch the JVMs of the hosts, without asking
    #[arg(long)]
    jvms: bool,
    /// Trust the keys of new hosts without asking. A key that has changed is never trusted
    #[arg(long, short)]
    yes: bool,
}

impl AddArgs {
    /// Returns the options for searching hosts that were added earlier.
    fn of_known_hosts(cluster: Name, jvms: bool) -> AddArgs {
        AddArgs {
            hosts: Vec::new(),
            identity: None,
            ssh_profile: None,
            cluster,
            name: None,
            fingerprints: Vec::new(),
            triggers: false,
            services: true,
            grant: false,
            notify: Vec::new(),
            jvms,
            yes: true,
        }
    }
}

/// Which of the suggestions are created.
#[derive(Default)]
struct Wanted {
    linux: bool,
    jvms: bool,
    triggers: bool,
    packs: BTreeSet<String>,
}

/// What has become of one host.
#[derive(Serialize)]
struct Host {
    name: String,
    cluster: String,
    /// Whether the host existed before this command.
    known: bool,
    #[serde(skip)]
    profile: String,
    /// Why the login to the host failed, if it did.
    failure: Option<String>,
}

const COLUMNS: &[Column<Host>] = &[
    ("host", |host| cell(&host.name)),
    ("cluster", |host| cell(&host.cluster)),
    ("result", |host| match (&host.failure, host.known) {
        (None, false) => "added".to_string(),
        (None, true) => "known already, and not changed".to_string(),
        (Some(why), false) => format!("not added: {}", cell(why)),
        (Some(why), true) => format!("known already, and not changed: {}", cell(why)),
    }),
];

pub(super) async fn add(client: &Client, format: Format, args: &AddArgs) -> Done {
    check_receivers(client, &args.notify).await?;
    let args = &AddArgs {
        jvms: args.jvms || args.services,
        triggers: args.triggers || args.services,
        ..args.clone()
    };
    let mut plan = Plan::carry_out(client, args).await?;
    if plan.hosts.iter().any(|host| host.known && asks_for_change(args, host)) {
        eprintln!(
            "Known hosts keep their name, cluster and SSH profile. To change the cluster or the profile, run `rscaler edit host NAME`."
        );
    }
    until_interrupted(trust::log_in(client, args, &mut plan.hosts)).await;
    let created = plan.delete_unused(client).await?;
    output::items(format, &plan.hosts, COLUMNS)?;
    created.iter().for_each(|(kind, name)| eprintln!("{kind} `{name}` created"));
    let reached: Vec<&Host> = plan.hosts.iter().filter(|host| host.failure.is_none()).collect();
    let has_new_jvms =
        until_interrupted(jvms::offer(client, args, reached.clone())).await.unwrap_or(Ok(false))?;
    let wants_jvms = has_new_jvms || args.jvms || args.triggers;
    let watched: Vec<&Host> =
        reached.iter().copied().filter(|host| wants_jvms || host.cluster == args.cluster.as_str()).collect();
    for cluster in watched.iter().filter_map(|host| Name::new(&host.cluster).ok()).collect::<BTreeSet<_>>() {
        let mut wanted =
            Wanted { linux: true, jvms: wants_jvms, triggers: args.triggers, ..Wanted::default() };
        if args.services {
            let hosts: Vec<&Host> =
                reached.iter().copied().filter(|host| host.cluster == cluster.as_str()).collect();
            let found = until_interrupted(services::find(client, &cluster, &hosts)).await.transpose()?;
            wanted.packs = found.unwrap_or_default().packs;
        }
        watch(client, &cluster, &wanted, &args.notify).await?;
    }
    if args.services {
        // With --yes, the command must not ask, because a script may be calling it.
        let consent = match (args.grant, args.yes) {
            (true, _) => Consent::Given,
            (false, true) => Consent::Withheld,
            (false, false) => Consent::Ask,
        };
        let hosts = reached.iter().map(|host| host.name.clone()).collect();
        until_interrupted(complete_set_up(client, &hosts, consent)).await.transpose()?;
        services::offer_certificates(client, &reached).await;
    }
    if !args.services && !watched.is_empty() {
        eprintln!(
            "`rscaler packs add`, or --services, finds and watches PostgreSQL, Redis, nginx, updates and more."
        );
    }
    if let Some((peer, host)) = client.endpoints().first().zip(watched.first()) {
        eprintln!("Graphs: {peer}/hosts/{}", host.name);
    }
    match plan.hosts.iter().filter(|host| host.failure.is_some()).count() {
        0 => Ok(()),
        failed => Err(Failure::Failed(format!("the login failed on {failed} of {} hosts", plan.hosts.len()))),
    }
}

/// Whether the arguments give a key, or another name or cluster than the host has.
fn asks_for_change(args: &AddArgs, host: &Host) -> bool {
    args.identity.is_some()
        || args.name.as_ref().is_some_and(|name| name.as_str() != host.name)
        || ![DEFAULT_CLUSTER, &host.cluster].contains(&args.cluster.as_str())
}

async fn check_receivers(client: &Client, notify: &[Name]) -> Done {
    for receiver in notify {
        let action: serde_json::Value = client.get(Kind::Action, receiver.as_str()).await?;
        if action["type"] != "email" && action["type"] != "webhook" {
            return Err(Failure::Usage(format!(
                "--notify: action `{receiver}` is not of type email or webhook"
            )));
        }
    }
    Ok(())
}

/// Runs `work`, or returns `None` on SIGINT, SIGHUP or SIGTERM. Once a signal has a handler, it no longer ends the process, so every later
/// wait must watch for the signals too.
async fn until_interrupted<T>(work: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        _ = tokio::signal::ctrl_c() => {
            eprintln!();
            None
        }
        () = received(SignalKind::hangup()) => None,
        () = received(SignalKind::terminate()) => None,
        result = work => Some(result),
    }
}

async fn received(kind: SignalKind) {
    match signal(kind) {
        Ok(mut signals) => drop(signals.recv().await),
        Err(_) => std::future::pending().await,
    }
}

/// Prints the kinds and names of new objects. All triggers are printed on one line.
pub(super) fn print_created<'a>(
    objects: impl Iterator<Item = (&'a str, &'a str)>,
    has_default_receivers: bool,
) {
    let mut triggers = Vec::new();
    for (kind, name) in objects {
        if kind == Kind::Trigger.as_str() {
            triggers.push(name);
        } else {
            eprintln!("{kind} `{name}` created");
        }
    }
    if triggers.is_empty() {
        return;
    }
    eprintln!("triggers created: {}", triggers.join(", "));
    if has_default_receivers {
        eprintln!(
            "The triggers notify only the default receivers, if there are any: see Alerts, Receivers on the web page."
        );
    }
}

/// Creates what the control plane suggests for the cluster. Returns whether anything was missing.
async fn watch(client: &Client, cluster: &Name, wanted: &Wanted, notify: &[Name]) -> Result<bool, Failure> {
    let mut documents = Vec::new();
    let mut offered = Vec::new();
    let suggestions = match wanted.packs.is_empty() {
        true => client.suggestions(cluster).await?,
        false => client.suggestions_with_packs(cluster).await?,
    };
    if wanted.packs.contains("jvm") && suggestions.iter().all(|suggestion| suggestion.id != "jvm") {
        eprintln!(
            "No host of `{cluster}` has a JVM yet, so the pack `jvm` is not set up: `rscaler packs add` looks for them."
        );
    }
    for suggestion in suggestions {
        let is_alert = suggestion.documents.iter().any(is_trigger);
        let is_wanted = match suggestion.id.as_str() {
            id if suggestion.pack => wanted.packs.contains(id),
            id if packs::any_has(&wanted.packs, id) => true,
            "linux" => wanted.linux,
            "jvm" => wanted.jvms,
            _ => is_alert && wanted.triggers,
        };
        if is_wanted {
            documents.extend(suggestion.documents);
        } else if is_alert && wanted.linux && !suggestion.pack {
            offered.push(suggestion.title.to_lowercase().replace("jvm", "JVM"));
        }
    }
    for trigger in documents.iter_mut().filter(|document| is_trigger(document) && !notify.is_empty()) {
        trigger["notify"] = json!(notify);
    }
    depend_on_host_down(&mut documents);
    if !documents.is_empty() {
        client.apply_values(&documents, &ApplyOptions::default()).await?;
    }
    let created =
        documents.iter().filter_map(|document| document["kind"].as_str().zip(document["name"].as_str()));
    print_created(created, notify.is_empty());
    if !documents.iter().any(is_trigger) && !notify.is_empty() {
        eprintln!(
            "Cluster `{cluster}` has its triggers already, so --notify has changed nothing: set `notify` with `rscaler edit trigger NAME`."
        );
    }
    if !offered.is_empty() {
        let more = Some(offered.len().saturating_sub(3))
            .filter(|more| *more > 0)
            .map(|more| format!(", and {more} more"));
        offered.truncate(3);
        eprintln!(
            "Repeat this with --triggers to be notified of: {}{}.",
            offered.join(", "),
            more.unwrap_or_default()
        );
    }
    Ok(!documents.is_empty())
}

/// Makes the other triggers depend on the one for hosts that are down, so that such a host causes only one message.
fn depend_on_host_down(documents: &mut [serde_json::Value]) {
    let Some(host_down) = documents.iter().find(|document| is_host_down(document)) else { return };
    let name = host_down["name"].clone();
    for trigger in documents.iter_mut().filter(|document| is_trigger(document) && !is_host_down(document)) {
        trigger["depends_on"] = json!([name]);
    }
}

fn is_trigger(document: &serde_json::Value) -> bool {
    document["kind"] == Kind::Trigger.as_str()
}

fn is_host_down(document: &serde_json::Value) -> bool {
    document["labels"]["suggestion"] == "host-down"
}
