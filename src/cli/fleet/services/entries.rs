//! `services add`, `ignore` and `remove`, which change the field `services` of a cluster.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use clap::builder::PossibleValuesParser;
use rscaler_client::Client;
use rscaler_documents::packs;
use rscaler_types::{
    Cluster, Kind, Name, NamedServer, Node, Resource, ServiceState, ServiceStatus, Span, Text, Time,
};

use super::{COLUMNS, name_of, wait_for};
use crate::failure::{Done, Failure};
use crate::fleet::add_nodes;
use crate::output::{self, Format};
use crate::{complete, values};

/// How often a change is tried while others edit the same cluster.
const TRIES: usize = 5;
/// This part of a counter's `timeout` is reserved, so no single server can use it.
const READING_RESERVE: Duration = Duration::from_secs(5);
/// The size limit for a CA certificate. The certificate is stored in the cluster's document, which may have 32 KiB in all.
const CA_BYTES_MAX: u64 = 16 * 1024;

#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("where").required(true).args(["from", "cluster"]))]
pub(super) struct AddArgs {
    /// The pack that reads it
    #[arg(value_parser = PossibleValuesParser::new(packs::with_servers()))]
    pack: String,
    /// Its address, such as db.example.org:5432, or a server that `rscaler services` lists
    server: String,
    /// The host that reads it
    #[arg(long, value_name = "HOST", value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    from: Option<Name>,
    /// Let each host of this cluster read it, also later ones
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// The account in the server
    #[arg(long)]
    user: Option<String>,
    /// The secret with the password of that account
    #[arg(long, value_name = "SECRET", value_parser = values::name_of(Kind::Secret), add = complete::names(Kind::Secret))]
    password_secret: Option<Name>,
    /// Read it only over TLS, and verify its certificate
    #[arg(long)]
    tls: bool,
    /// A local file with the certificate of the authority to trust, in PEM. Implies --tls
    #[arg(long, value_name = "FILE")]
    server_ca: Option<PathBuf>,
    /// How long the server may take to answer, such as 15s
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    timeout: Option<Span>,
    /// The user of the host that may listen at the address and get the password, such as the user of a local proxy
    #[arg(long, value_name = "USER")]
    owner: Option<String>,
}

#[derive(Args, Debug)]
pub(super) struct Entry {
    /// The host
    #[arg(value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    host: Name,
    /// As `rscaler services` lists it, such as postgresql:5544; a pack alone stands for all its servers
    service: String,
    /// On each host of that host's cluster, also later ones
    #[arg(long)]
    all_hosts: bool,
}

impl Entry {
    fn to_ignored(&self) -> Result<NamedServer, Failure> {
        let (pack, server) = self
            .service
            .split_once(':')
            .map_or((&*self.service, None), |(pack, server)| (pack, Some(server)));
        let Ok(pack_name) = Name::new(pack) else {
            return Err(Failure::Usage(format!("`{}` is no service: write PACK:SERVER", self.service)));
        };
        Ok(NamedServer {
            pack: pack_name,
            server: server.map(|server| NamedServer::listed_name(pack, server)),
            node: (!self.all_hosts).then(|| self.host.clone()),
            ignore: true,
            user: None,
            password: None,
            tls: false,
            ca: None,
            timeout: None,
            owner: None,
        })
    }
}

fn is_same(one: &NamedServer, other: &NamedServer) -> bool {
    (&one.pack, &one.server, &one.node) == (&other.pack, &other.server, &other.node)
}

fn is_about(entry: &NamedServer, service: &ServiceStatus) -> bool {
    service.pack == entry.pack.as_str() && (entry.server.is_none() || entry.server == service.server)
}

async fn cluster_of(client: &Client, host: &Name) -> Result<Name, Failure> {
    Ok(client.get::<Resource<Node>>(Kind::Node, host.as_str()).await?.spec.cluster)
}

/// Finds the cluster that has this entry for a host. All clusters are searched, because an entry remains after its host is deleted.
async fn cluster_with(client: &Client, entry: &NamedServer) -> Result<Option<Name>, Failure> {
    if entry.node.is_none() {
        return Ok(None);
    }
    let clusters = client.list::<Resource<Cluster>>(Kind::Cluster, None, usize::MAX).await?;
    for cluster in clusters {
        if cluster.spec.services.iter().any(|listed| is_same(listed, entry)) {
            return Ok(Some(cluster.name));
        }
    }
    Ok(None)
}

/// Edits the entries of a cluster. If someone else has changed the cluster meanwhile, it is read and edited again, so no change is lost.
async fn change<T>(
    client: &Client,
    cluster: &Name,
    edit: impl Fn(&mut Vec<NamedServer>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let mut tries_left = TRIES;
    loop {
        let mut stored: Resource<Cluster> = client.get(Kind::Cluster, cluster.as_str()).await?;
        let result = edit(&mut stored.spec.services)?;
        tries_left -= 1;
        match client.put(Kind::Cluster, cluster.as_str(), &stored, Some(stored.version)).await {
            Err(error) if error.status() == Some(412) && tries_left > 0 => {}
            ended => return ended.map(|_| result).map_err(Failure::from),
        }
    }
}

pub(super) async fn add(client: &Client, format: Format, args: AddArgs) -> Done {
    let cluster = match (&args.from, args.cluster) {
        (Some(host), _) => cluster_of(client, host).await?,
        (None, cluster) => cluster.ok_or_else(|| Failure::Usage("give --from or --cluster".into()))?,
    };
    let entry = NamedServer {
        server: Some(NamedServer::listed_name(&args.pack, &args.server)),
        pack: Name::new(&args.pack).map_err(|error| Failure::Usage(error.to_string()))?,
        node: args.from,
        ignore: false,
        user: args.user,
        password: args.password_secret.map(Text::Secret),
        tls: args.tls || args.server_ca.is_some(),
        ca: args.server_ca.as_deref().map(read_authority).transpose()?,
        timeout: args.timeout,
        owner: args.owner,
    };
    let added = client.add_service(&cluster, &entry).await?;
    crate::objects::warn(&added.warnings);
    add_nodes::print_created(
        added.created.iter().map(|object| (object.kind.as_str(), object.name.as_str())),
        true,
    );

    eprintln!("Cluster `{cluster}` has the entry in its `services`. Waiting for the first reading");
    let listed = client.list_services(Some(&cluster), entry.node.as_ref()).await?;
    for ServiceStatus { node, pack, .. } in
        listed.iter().filter(|service| is_ignored_pack(service, &args.pack))
    {
        eprintln!(
            "warning: {node} ignores the whole pack, until you run `rscaler services remove {node} {pack}`"
        );
    }
    let read = wait_for(
        client,
        |service| belongs_to_entry(service, &cluster, &entry),
        |service| is_read_since(service, added.changed_at),
    )
    .await?;
    output::items(format, &read, COLUMNS)?;
    if read.iter().any(|service| service.state == ServiceState::Unreadable) {
        eprintln!("warning: the entry is saved, but rscaler can't read this server yet");
    }
    if let Some((timeout, counter)) =
        entry.timeout.zip(read.iter().find_map(|service| service.counter.as_ref()))
    {
        warn_of_short_counter(client, counter, timeout).await;
    }
    Ok(())
}

fn belongs_to_entry(service: &ServiceStatus, cluster: &Name, entry: &NamedServer) -> bool {
    service.cluster == *cluster
        && is_about(entry, service)
        && entry.node.as_ref().is_none_or(|host| *host == service.node)
}

/// Whether there is no need to wait any longer: the service was read after the change, or it is unknown or ignored.
fn is_read_since(service: &ServiceStatus, changed_at: Option<Time>) -> bool {
    let is_current = changed_at.is_none_or(|changed| service.read_at >= Some(changed));
    service.state != ServiceState::Pending
        && (is_current || matches!(service.state, ServiceState::Unknown | ServiceState::Ignored))
}

fn is_ignored_pack(service: &ServiceStatus, pack: &str) -> bool {
    service.pack == pack && service.server.is_none() && service.state == ServiceState::Ignored
}

/// Warns if the counter's `timeout` is too short for the server's timeout. Prints nothing if the user may not read the counter.
async fn warn_of_short_counter(client: &Client, counter: &Name, timeout: Span) {
    let Ok(stored) = client.get::<serde_json::Value>(Kind::Counter, counter.as_str()).await else { return };
    let needed = Span(timeout.0 + READING_RESERVE);
    if output::field(&stored, "timeout").parse::<Span>().is_ok_and(|allowed| allowed < needed) {
        eprintln!(
            "warning: the server gets less than {timeout} until counter `{counter}` has a `timeout` of {needed} or more"
        );
    }
}

fn read_authority(path: &Path) -> Result<Text, Failure> {
    let cannot_read = |error| Failure::Usage(format!("can't read {}: {error}", path.display()));
    let mut bytes = Vec::new();
    let file = std::fs::File::open(path).map_err(cannot_read)?;
    file.take(CA_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(cannot_read)?;
    if bytes.len() as u64 > CA_BYTES_MAX {
        return Err(Failure::Usage(format!(
            "{} has more than 16 KiB. Store it as a file in rscaler, and write `ca: {{file: NAME}}` in the cluster's `services`",
            path.display()
        )));
    }
    Ok(Text::Inline(rscaler_util::text::read(&bytes[..]).map_err(cannot_read)?))
}

pub(super) async fn ignore(client: &Client, args: &Entry) -> Done {
    let entry = args.to_ignored()?;
    let cluster = cluster_of(client, &args.host).await?;
    let listed = client.list_services(None, Some(&args.host)).await?;
    let own = Vec::from_iter(listed.iter().filter(|service| service.pack == entry.pack.as_str()));
    // The script of an earlier release lists no single servers, and a job's server is listed only while it runs.
    if own.is_empty() && packs::named(entry.pack.as_str()).is_none() {
        let all = Vec::from_iter(listed.iter().map(name_of)).join(", ");
        return Err(Failure::Failed(format!(
            "{} has no service `{}`. It has: {all}",
            args.host, args.service
        )));
    }
    if entry.server.is_some()
        && entry.pack.as_str() != "containers"
        && own.first().is_some_and(|service| covers_whole_host(service))
    {
        let host = &args.host;
        let pack = &entry.pack;
        return Err(Failure::Failed(format!(
            "the pack `{pack}` reads a host as a whole: rscaler services ignore {host} {pack}"
        )));
    }
    if !own.iter().any(|service| is_about(&entry, service) || is_engine_of(service, &args.service)) {
        let others = Vec::from_iter(own.iter().map(|service| name_of(service)));
        let hint = if others.is_empty() { String::new() } else { format!(", only {}", others.join(", ")) };
        eprintln!("warning: {} has no `{}` now{hint}", args.host, args.service);
    }
    let changed = change(client, &cluster, |entries| {
        // A host's own entry overrides the entry for all hosts, so such entries are set to `ignore` too.
        let mut hosts = Vec::new();
        for own in entries.iter_mut().filter(|listed| entry.node.is_none() && !listed.ignore) {
            if let Some(host) = &own.node
                && own.pack == entry.pack
                && own.server == entry.server
            {
                hosts.push(host.to_string());
                own.ignore = true;
            }
        }
        let old = entries.iter_mut().find(|listed| is_same(listed, &entry));
        let was_named = old.map(|old| !std::mem::replace(&mut old.ignore, true));
        entries.extend(was_named.is_none().then(|| entry.clone()));
        Ok((was_named == Some(true), hosts))
    });
    let Entry { host, service, all_hosts } = args;
    let (had_entry, hosts) = changed.await?;
    let undo = match (had_entry, &entry.server, all_hosts) {
        (true, Some(server), true) => format!("add {} {server} --cluster {cluster}", entry.pack),
        (true, Some(server), false) => format!("add {} {server} --from {host}", entry.pack),
        (_, _, true) => format!("remove {host} {service} --all-hosts"),
        (_, _, false) => format!("remove {host} {service}"),
    };
    let place = if *all_hosts { format!("each host of `{cluster}`") } else { host.to_string() };
    eprintln!("{service} is ignored on {place}. `rscaler services {undo}` takes that back.");
    if !hosts.is_empty() {
        eprintln!("These hosts have their own entry, which needs `add --from HOST`: {}", hosts.join(", "));
    }
    Ok(())
}

fn covers_whole_host(service: &ServiceStatus) -> bool {
    service.server.is_none() && !packs::with_servers().any(|pack| pack == service.pack)
}

/// Returns whether this service is the engine that runs the container. Only engines are listed as services, and a container's name begins
/// with the name of its engine.
fn is_engine_of(service: &ServiceStatus, container: &str) -> bool {
    container.starts_with(&format!("{}/", name_of(service)))
}

pub(super) async fn remove(client: &Client, args: &Entry) -> Done {
    let entry = args.to_ignored()?;
    let cluster = match cluster_of(client, &args.host).await {
        Ok(cluster) => cluster,
        Err(failure) => cluster_with(client, &entry).await?.ok_or(failure)?,
    };
    let Entry { host, service, .. } = args;
    let was_ignored = change(client, &cluster, |entries| {
        if let Some(position) = entries.iter().position(|listed| is_same(listed, &entry)) {
            return Ok(entries.remove(position).ignore);
        }
        let for_all = NamedServer { node: None, ..entry.clone() };
        Err(Failure::Failed(match entries.iter().any(|listed| is_same(listed, &for_all)) {
            true => format!("the entry for {service} is for each host of `{cluster}`: add --all-hosts"),
            false => format!(
                "cluster `{cluster}` has no such entry. To stop watching a server that a pack has found: \
                 rscaler services ignore {host} {service}"
            ),
        }))
    });
    match was_ignored.await? {
        true if entry.server.is_none() => {
            eprintln!("{service} is no longer ignored. A server that has stopped meanwhile is not missed.");
        }
        true => eprintln!("{service} is no longer ignored."),
        false => eprintln!("The entry for {service} is removed. Its history stays."),
    }
    Ok(())
}
