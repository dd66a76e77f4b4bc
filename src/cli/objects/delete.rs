//! `delete`: deletes objects by name, by labels, or those of some documents.

use std::path::PathBuf;

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{Kind, Name};
use serde_json::Value;

use super::kind;
use super::selection::{Selection, Subject, SubjectParser};
use super::sources::Sources;
use crate::failure::{Done, Failure};
use crate::output::{self, Format};
use crate::{complete, confirm};

/// The most objects that the question before a deletion names.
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
    /// Only list the objects
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    selection: Selection,
}

/// Runs `rscaler delete`. It stops at the first object that can't be deleted, unless a later object may be in the way.
pub(crate) async fn delete(client: &Client, format: Format, args: DeleteArgs) -> Done {
    let mut objects = match &args.kind {
        None => objects_of(&Sources::read(&args.files)?)?,
        Some(subject)
            if subject.name.is_none() && args.names.is_empty() && args.selection.is_empty() && !args.all =>
        {
            return Err(subject.lacks_name().and(". Or choose them with --label, --cluster or --all"));
        }
        Some(subject) => args.selection.objects(client, subject, &args.names).await?,
    };
    if objects.is_empty() {
        return Ok(());
    }
    if !args.dry_run {
        confirm(args.yes, &format!("delete {}", in_words(&objects)))?;
    }
    let has_many_kinds = objects.iter().any(|(kind, _)| *kind != objects[0].0);
    let may_reorder = has_many_kinds || !args.files.is_empty();
    while !objects.is_empty() {
        let count = objects.len();
        let mut conflict = None;
        for (kind, name) in std::mem::take(&mut objects) {
            let deleted = if args.dry_run {
                client.get::<Value>(kind, name.as_str()).await.map(|_| ())
            } else {
                client.delete(kind, name.as_str()).await
            };
            match deleted {
                Ok(()) if format == Format::Name => output::say(&format!("{kind}/{name}"))?,
                Ok(()) if args.dry_run => output::say(&format!("{kind}/{name} would be deleted"))?,
                Ok(()) => eprintln!("{kind}/{name} deleted"),
                Err(error) if error.status() == Some(404) && args.ignore_not_found => {}
                // An object that uses this one may be deleted later in this round.
                Err(error) if error.status() == Some(409) && may_reorder => {
                    conflict.get_or_insert(error);
                    objects.push((kind, name));
                }
                Err(error) => return Err(error.into()),
            }
        }
        if let Some(error) = conflict.filter(|_| objects.len() == count) {
            return Err(Failure::from(error).and(&format!("\n  not deleted: {}", in_words(&objects))));
        }
    }
    Ok(())
}

/// The objects of some documents, the last one first: documents usually come after the objects that they use.
fn objects_of(sources: &Sources) -> Result<Vec<(Kind, Name)>, Failure> {
    if sources.count() == 0 {
        eprintln!("there are no documents: nothing was deleted");
    }
    let object = |(position, document): (usize, &Value)| {
        let kind = document["kind"].as_str().and_then(Kind::meant_by);
        let name = document["name"].as_str().and_then(|name| Name::new(name).ok());
        let place = sources.line(position, "");
        kind.zip(name)
            .ok_or_else(|| Failure::Failed(format!("{place}: the document needs a valid `kind` and `name`")))
    };
    sources.documents().iter().enumerate().rev().map(object).collect()
}

/// ``host `web01`, `web02`, cluster `web` ``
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
