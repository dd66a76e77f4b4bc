//! `delete`: deletes objects by name, by labels, or those of some documents.

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use rscaler_client::{Client, Error};
use rscaler_model::{FollowedInventory, FollowedTag};
use rscaler_types::{Kind, Name};
use serde_json::Value;

use super::selection::{Selection, Subject, SubjectParser};
use super::sources::Sources;
use super::{kind, live};
use crate::failure::{Done, Failure};
use crate::output::{self, Format};
use crate::{complete, confirm};

/// The confirmation prompt before a deletion names at most this many objects.
const NAMED_MAX: usize = 20;

#[derive(Args, Debug)]
pub struct DeleteArgs {
    /// The kind of the objects, or KIND/NAME
    #[arg(required_unless_present = "files", value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Option<Subject>,
    /// The names of the objects
    #[arg(value_name = "NAME", add = complete::objects())]
    names: Vec<String>,
    /// Delete the objects that these YAML or JSON files describe; `-` is standard input
    #[arg(short, long = "file", num_args = 1.., value_name = "FILE")]
    #[arg(conflicts_with_all = ["kind", "all", "label", "cluster"])]
    files: Vec<PathBuf>,
    /// Delete all objects of the kind
    #[arg(long, conflicts_with = "names")]
    all: bool,
    /// Succeed even if an object does not exist
    #[arg(long)]
    ignore_not_found: bool,
    /// Only list the objects, and check that no other object uses them
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    selection: Selection,
}

/// Runs `rscaler delete`. It stops at the first object that can't be deleted, unless the cause may be that a later object still uses it.
pub(crate) async fn delete(client: &Client, format: Format, args: DeleteArgs) -> Done {
    let mut objects = match &args.kind {
        None => objects_of(&Sources::read(&args.files)?)?,
        Some(subject) => args.selection.objects_to_change(client, subject, &args.names, args.all).await?,
    };
    let mut seen = BTreeSet::new();
    objects.retain(|object| seen.insert(object.clone()));
    if objects.is_empty() {
        return Ok(());
    }
    let are_named = args.selection.is_empty() && !args.all;
    if are_named && !args.ignore_not_found {
        let advice = "\n  to delete the others, add --ignore-not-found";
        check_all_exist(client, &objects).await.map_err(|failure| failure.and(advice))?;
    }
    check_none_is_launched(client, &objects).await?;
    if !args.dry_run {
        let along = if args.yes { String::new() } else { going_along(client, &objects).await };
        confirm(args.yes, &format!("delete {}{along}", in_words(&objects)))?;
    }
    let has_many_kinds = objects.iter().any(|(kind, _)| *kind != objects[0].0);
    let may_reorder = has_many_kinds || !args.files.is_empty();
    let has_many = objects.len() > 1;
    let mut gone = BTreeSet::new();
    let mut has_deleted_cluster = false;
    while !objects.is_empty() {
        let round = std::mem::take(&mut objects);
        let mut conflict = None;
        for (position, (kind, name)) in round.iter().enumerate() {
            let outcome = if args.dry_run {
                simulate_deletion(client, *kind, name, &mut gone).await
            } else {
                let deleted = client.delete_with_warnings(*kind, name.as_str()).await;
                deleted
                    .inspect(|warnings| super::warn(warnings))
                    .map(|_| Outcome::Deleted)
                    .or_else(Outcome::of)
            };
            let failure = match outcome {
                Ok(Outcome::Deleted) => {
                    has_deleted_cluster |= *kind == Kind::Cluster;
                    print_deleted(format, &format!("{kind}/{name}"), &args)?;
                    continue;
                }
                Ok(Outcome::Missing(_)) if args.ignore_not_found => continue,
                // The host is already gone, because deleting a cluster also deletes the hosts that its `follow` added.
                Ok(Outcome::Missing(_)) if *kind == Kind::Node && has_deleted_cluster => {
                    print_deleted(format, &format!("{kind}/{name}"), &args)?;
                    continue;
                }
                // An object that uses this one may be deleted later in this round.
                Ok(Outcome::InUse(failure)) if may_reorder => {
                    conflict.get_or_insert(failure);
                    objects.push((*kind, name.clone()));
                    continue;
                }
                Ok(Outcome::Missing(failure) | Outcome::InUse(failure)) | Err(failure) => failure,
            };
            let rest = [&objects[..], &round[position..]].concat();
            return Err(if has_many { with_rest(failure, &rest) } else { failure });
        }
        let is_stuck = objects.len() == round.len();
        if is_stuck && let Some(failure) = conflict {
            return Err(if has_many { with_rest(failure, &objects) } else { failure });
        }
    }
    Ok(())
}

fn with_rest(failure: Failure, rest: &[(Kind, Name)]) -> Failure {
    failure.and(&format!("\n  not deleted: {}", in_words(rest)))
}

/// The result of one deletion.
enum Outcome {
    Deleted,
    Missing(Failure),
    InUse(Failure),
}

impl Outcome {
    fn of(error: Error) -> Result<Outcome, Failure> {
        match error.status() {
            Some(404) => Ok(Outcome::Missing(error.into())),
            Some(409) => Ok(Outcome::InUse(error.into())),
            _ => Err(error.into()),
        }
    }
}

/// Simulates a deletion, assuming that the objects in `gone` are deleted. Adds the object to `gone` if its deletion would succeed.
async fn simulate_deletion(
    client: &Client,
    kind: Kind,
    name: &Name,
    gone: &mut BTreeSet<(Kind, Name)>,
) -> Result<Outcome, Failure> {
    let references = match client.references(kind, name).await {
        Ok(references) => references,
        Err(error) => return Outcome::of(error),
    };
    let users =
        references.iter().filter_map(|reference| Some((kind::of(&reference.kind)?, reference.name.clone())));
    let followed = if kind == Kind::Cluster { followed_hosts(client, name).await? } else { BTreeSet::new() };
    let users: Vec<(Kind, Name)> =
        users.filter(|user| !gone.contains(user) && !followed.contains(user)).collect();
    if !users.is_empty() {
        let message = format!("{} `{name}` is in use by {}", kind.noun(), in_words(&users));
        return Ok(Outcome::InUse(Failure::Failed(message)));
    }
    if !followed.is_empty() {
        eprintln!(
            "with cluster `{name}`, the hosts that came with its `follow` would be deleted: {} in all",
            followed.len()
        );
    }
    gone.insert((kind, name.clone()));
    gone.extend(followed);
    Ok(Outcome::Deleted)
}

/// Returns text for the confirmation prompt if hosts that a cluster's `follow` added would be deleted too.
async fn going_along(client: &Client, objects: &[(Kind, Name)]) -> String {
    let mut hosts = 0;
    for (_, cluster) in objects.iter().filter(|(kind, _)| *kind == Kind::Cluster) {
        // If a cluster can't be read, ignore the error here. The deletion will report it.
        hosts += followed_hosts(client, cluster).await.map_or(0, |hosts| hosts.len());
    }
    if hosts == 0 {
        String::new()
    } else {
        format!(", with the hosts that came by `follow` ({hosts} in all)")
    }
}

/// The hosts that a peer deletes together with their cluster.
async fn followed_hosts(client: &Client, cluster: &Name) -> Result<BTreeSet<(Kind, Name)>, Failure> {
    let document: Value = client.get(Kind::Cluster, cluster.as_str()).await?;
    let label = match &document["follow"] {
        Value::Null => return Ok(BTreeSet::new()),
        follow if follow["ec2_profile"].is_null() => FollowedInventory::HOST,
        _ => FollowedTag::INSTANCE,
    };
    let hosts: Vec<Value> = client.list_of_cluster(Kind::Node, Some(label), cluster, usize::MAX).await?;
    let names = hosts.iter().filter_map(|host| Name::new(host["name"].as_str()?).ok());
    Ok(names.map(|name| (Kind::Node, name)).collect())
}

fn print_deleted(format: Format, object: &str, args: &DeleteArgs) -> Done {
    match format {
        Format::Name => output::print_line(object),
        _ if args.dry_run => output::print_line(&format!("{object} would be deleted")),
        _ => {
            eprintln!("{object} deleted");
            Ok(())
        }
    }
}

/// Fails if one of several objects does not exist, so that a mistyped name deletes nothing.
pub(crate) async fn check_all_exist(client: &Client, objects: &[(Kind, Name)]) -> Done {
    if objects.len() <= 1 {
        return Ok(());
    }
    for (kind, name) in objects {
        // Ignore all other errors here. The deletion will report them.
        if let Err(error) = client.get::<Value>(*kind, name.as_str()).await
            && error.status() == Some(404)
        {
            return Err(Failure::from(error).and(", so nothing was deleted"));
        }
    }
    Ok(())
}

/// Fails if one of the hosts has a machine that rscaler launched. A peer refuses to delete such a host, and a dry run must report that too.
async fn check_none_is_launched(client: &Client, objects: &[(Kind, Name)]) -> Done {
    let mut hosts = objects.iter().filter(|(kind, _)| *kind == Kind::Node).map(|(_, name)| name).peekable();
    if hosts.peek().is_none() {
        return Ok(());
    }
    let launched = live::launched_hosts(client).await?;
    let Some(name) = hosts.find(|name| launched.contains(name.as_str())) else { return Ok(()) };
    Err(Failure::Failed(format!(
        "host `{name}` has a machine that rscaler has made, so nothing was deleted. To remove both, lower the number of hosts with \
         `rscaler scale`, or use `rscaler run --host {name} --action ACTION` with an action of type remove-node"
    )))
}

/// The objects of some documents, the last one first: documents usually come after the objects that they use.
fn objects_of(sources: &Sources) -> Result<Vec<(Kind, Name)>, Failure> {
    if sources.count() == 0 {
        eprintln!("there are no documents: nothing was deleted");
    }
    let mut objects = Vec::new();
    for (position, document) in sources.documents().iter().enumerate().rev() {
        let kind = document["kind"].as_str().and_then(Kind::meant_by);
        let name = document["name"].as_str().and_then(|name| Name::new(name).ok());
        let Some(object) = kind.zip(name) else {
            let place = sources.line(position, "");
            return Err(Failure::Failed(format!("{place}: the document needs a valid `kind` and `name`")));
        };
        objects.push(object);
    }
    Ok(objects)
}

/// Lists objects for a message, such as ``host `web01`, `web02`, cluster `web` ``.
fn in_words(objects: &[(Kind, Name)]) -> String {
    let named = &objects[..objects.len().min(NAMED_MAX)];
    let groups = named.chunk_by(|one, next| one.0 == next.0).map(|group| {
        let names: Vec<&str> = group.iter().map(|(_, name)| name.as_str()).collect();
        format!("{} `{}`", kind::singular(group[0].0), names.join("`, `"))
    });
    let text = groups.collect::<Vec<_>>().join(", ");
    match objects.len() - named.len() {
        0 => text,
        more => format!("{text} and {more} more"),
    }
}
