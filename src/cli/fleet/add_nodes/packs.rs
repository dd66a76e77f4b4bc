//! The command `packs`.

use std::collections::{BTreeMap, BTreeSet};

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use rscaler_client::{Client, ITEMS_MAX};
use rscaler_documents::packs;
use rscaler_types::{Kind, Name, PackObject, PackStanding};
use serde::Serialize;
use serde_json::Value;

use super::{AddArgs, Host, Wanted, check_receivers, jvms, services, watch};
use crate::failure::{Done, Failure};
use crate::fleet::services::grants::{Consent, complete_set_up};
use crate::objects::pack_updates::{self, PinArgs, UpdateArgs};
use crate::output::{self, Column, Format, cell, field};
use crate::{complete, values};

/// What can be done with packs.
#[derive(Subcommand, Debug)]
pub enum PacksCommand {
    /// List the packs, and the clusters that have them
    #[command(visible_alias = "ls")]
    List,
    /// Print the documents of a pack, for `rscaler apply -f`
    Show {
        /// The pack
        #[arg(value_parser = names())]
        name: String,
    },
    /// Look for services and JVMs on the hosts, and set up the packs of those that are found
    Add(AddPacks),
    /// Show how the objects of packs differ from this release, and update them
    Update(UpdateArgs),
    /// Keep upgrades from changing packs, or single objects of them
    Pin(PinArgs),
    /// Let upgrades change pinned packs or objects again
    Unpin(PinArgs),
}

#[derive(Args, Debug)]
pub struct AddPacks {
    /// Set up only these packs, without looking
    #[arg(value_name = "PACK", value_parser = names())]
    names: Vec<String>,
    /// Only for this cluster. Default: for each cluster that has hosts
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// The receivers (email or webhook actions) of the new triggers. Default: the default receivers
    #[arg(long, value_name = "ACTIONS", value_delimiter = ',')]
    #[arg(value_parser = values::name, add = complete::names(Kind::Action))]
    notify: Vec<Name>,
    /// Also create the counter `linux`, and the triggers for hosts and JVMs
    #[arg(long)]
    triggers: bool,
    /// Grant read access to the services as root, without asking. `rscaler services grant --dry-run` shows the scripts
    #[arg(long, conflicts_with = "dry_run")]
    grant: bool,
    /// Only look, and set up nothing
    #[arg(long, conflicts_with = "names")]
    dry_run: bool,
}

fn names() -> PossibleValuesParser {
    PossibleValuesParser::new(packs::shipped().map(|pack| pack.name))
}

#[derive(Serialize)]
struct Listed {
    name: String,
    /// The clusters that the pack's counters cover.
    clusters: Vec<String>,
    state: Option<&'static str>,
    description: String,
}

const COLUMNS: &[Column<Listed>] = &[
    ("pack", |pack| cell(&pack.name)),
    ("clusters", |pack| cell(&(!pack.clusters.is_empty()).then(|| pack.clusters.join(",")))),
    ("state", |pack| cell(&pack.state)),
    ("description", |pack| cell(&pack.description)),
];

/// Runs `rscaler packs`. It calls `connect` only if the subcommand needs a control plane; `show` does not.
pub(crate) async fn run(
    connect: impl Fn() -> Result<Client, Failure>,
    format: Format,
    command: PacksCommand,
) -> Done {
    match command {
        PacksCommand::List => list(&connect()?, format).await,
        PacksCommand::Show { name } => {
            let pack =
                packs::named(&name).ok_or_else(|| Failure::Usage(format!("there is no pack `{name}`")))?;
            match format {
                Format::Json => output::items(format, &pack.documents(), &[]),
                _ => output::print_line(pack.text().trim_end()),
            }
        }
        PacksCommand::Add(args) => add(&connect()?, args).await,
        PacksCommand::Update(args) => pack_updates::update(&connect()?, format, args).await,
        PacksCommand::Pin(args) => pack_updates::set_pinned(&connect()?, args, true).await,
        PacksCommand::Unpin(args) => pack_updates::set_pinned(&connect()?, args, false).await,
    }
}

/// Lists the shipped packs, and the packs that users have written themselves.
async fn list(client: &Client, format: Format) -> Done {
    let stored: Vec<Value> = client.list(Kind::Counter, None, ITEMS_MAX).await?;
    let shipped = packs::shipped().filter_map(|pack| pack.documents().into_iter().next());
    let objects = client.pack_objects(None).await?;
    let mut all = BTreeMap::new();
    for (counter, is_stored) in
        shipped.map(|counter| (counter, false)).chain(stored.into_iter().map(|counter| (counter, true)))
    {
        let Some(name) = pack_of(&counter) else { continue };
        let listed = all.entry(name.to_string()).or_insert_with(|| Listed {
            name: name.to_string(),
            clusters: Vec::new(),
            state: state_of(name, &objects),
            description: counter["description"].as_str().unwrap_or_default().to_string(),
        });
        if is_stored {
            let clusters = counter["clusters"].as_array().into_iter().flatten().filter_map(Value::as_str);
            listed.clusters.extend(clusters.map(str::to_string));
        }
    }
    output::items(format, &all.into_values().collect::<Vec<_>>(), COLUMNS)
}

/// Returns the pack that a counter belongs to. A counter of type `linux` or `jvm` needs no pack label, because the triggers of those packs
/// read every counter of that type.
fn pack_of(counter: &Value) -> Option<&str> {
    let of_type = counter["type"].as_str().filter(|name| [packs::LINUX.name, packs::JVM.name].contains(name));
    counter["labels"][packs::LABEL].as_str().or(of_type)
}

/// Returns the most urgent state among the pack's objects: outdated, then pinned, copy and follows.
fn state_of(pack: &str, objects: &[PackObject]) -> Option<&'static str> {
    let states = objects.iter().filter(|object| object.pack == pack).map(|object| match object.standing {
        PackStanding::Pinned => (1, "pinned"),
        _ if pack_updates::is_behind(object) => (0, "outdated"),
        PackStanding::Copy => (2, "copy"),
        PackStanding::Follows => (3, "follows"),
    });
    states.min().map(|(_, state)| state)
}

/// Whether one of these packs has a document of this name.
pub(super) fn any_has(names: &BTreeSet<String>, member: &str) -> bool {
    names
        .iter()
        .filter_map(|name| packs::named(name))
        .flat_map(packs::Pack::members)
        .any(|shipped| shipped.name() == member)
}

async fn add(client: &Client, args: AddPacks) -> Done {
    check_receivers(client, &args.notify).await?;
    let nodes: Vec<Value> = client.list(Kind::Node, None, ITEMS_MAX).await?;
    let mut clusters: BTreeMap<Name, Vec<Host>> = BTreeMap::new();
    if let Some(cluster) = &args.cluster {
        client.get::<Value>(Kind::Cluster, cluster.as_str()).await?;
        clusters.insert(cluster.clone(), Vec::new());
    }
    for node in nodes.iter().filter(|node| node["ssh_profile"].is_string()) {
        let [name, cluster, profile] = ["name", "cluster", "ssh_profile"].map(|key| field(node, key));
        if let Ok(key) = Name::new(&cluster)
            && args.cluster.as_ref().is_none_or(|only| *only == key)
        {
            clusters.entry(key).or_default().push(Host {
                name,
                cluster,
                known: true,
                profile,
                failure: None,
            });
        }
    }
    if clusters.is_empty() {
        return Err(Failure::Failed("no host has an SSH profile: add one with `rscaler hosts add`".into()));
    }
    let mut unsearched = 0;
    for (cluster, hosts) in &clusters {
        let mut wanted = Wanted {
            linux: args.triggers,
            jvms: false,
            triggers: args.triggers,
            packs: args.names.iter().cloned().collect(),
        };
        if args.names.is_empty() {
            let as_if = AddArgs::of_known_hosts(cluster.clone(), !args.dry_run);
            wanted.jvms = jvms::offer(client, &as_if, hosts.iter().collect()).await? || !args.dry_run;
            let found = services::find(client, cluster, &hosts.iter().collect::<Vec<_>>()).await?;
            wanted.packs = found.packs;
            unsearched += found.unsearched;
        }
        if !args.dry_run && !watch(client, cluster, &wanted, &args.notify).await? {
            eprintln!("Cluster `{cluster}` needs nothing new.");
        }
    }
    // A user who names packs may be setting them up before their services run, so this step then needs --grant.
    if !args.dry_run && (args.names.is_empty() || args.grant) {
        let hosts = Vec::from_iter(clusters.values().flatten());
        let consent = if args.grant { Consent::Given } else { Consent::Ask };
        complete_set_up(client, &hosts.iter().map(|host| host.name.clone()).collect(), consent).await?;
        services::offer_certificates(client, &hosts).await;
    }
    match unsearched {
        0 => Ok(()),
        _ => Err(Failure::Failed(format!("{unsearched} of the hosts could not be searched"))),
    }
}
