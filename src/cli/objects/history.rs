//! `history` and `undo`.

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{HistoryEntry, Undo};

use super::selection::{Subject, SubjectParser};
use super::{difference_text, heading, print_applied, warn};
use crate::failure::{Done, Failure};
use crate::output::{self, Column, Format, cell, moment, shortened};
use crate::suggest::NameFilters;
use crate::{complete, confirm};

/// A row of the table shows at most this many characters of the changed fields.
const FIELDS_SHOWN_MAX: usize = 120;
/// Deletions that follow each other this closely, in milliseconds, may be those of one `rscaler delete`.
const SAME_COMMAND_MS: i64 = 5000;
/// This many of the caller's changes are searched for deletions that came from one command.
const DELETIONS_MAX: usize = 100;

#[derive(Args, Debug)]
pub struct HistoryArgs {
    /// The kind of the objects, or KIND/NAME. Default: all kinds
    #[arg(value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Option<Subject>,
    /// The name of one object, which may be deleted
    #[arg(add = complete::objects())]
    name: Option<String>,
    /// How many changes to show
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u16).range(1..))]
    limit: u16,
}

#[derive(Args, Debug)]
pub struct UndoArgs {
    /// The kind of the objects, or KIND/NAME. Default: all objects of your last change
    #[arg(value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Option<Subject>,
    /// The names of the objects
    #[arg(add = complete::objects(), value_name = "NAME")]
    names: Vec<String>,
    /// Bring back this version of the object. Default: undo its last change
    #[arg(long, alias = "to-revision", value_name = "VERSION", requires = "kind")]
    to: Option<u64>,
    /// Undo the change with this number in `rscaler history`, such as one `apply`. With --to: the change that made the version
    #[arg(long, value_name = "NUMBER")]
    change: Option<u64>,
    /// Show what would change, without changing it
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

const COLUMNS: &[Column<HistoryEntry>] = &[
    ("CHANGE", |entry| entry.change.to_string()),
    ("TIME", |entry| moment(&entry.at)),
    ("BY", |entry| cell(&entry.actor)),
    ("OBJECT", |entry| cell(&format!("{}/{}", entry.kind, entry.name).trim_end_matches('/'))),
    ("EFFECT", |entry| cell(&entry.effect)),
    ("VERSION", |entry| cell(&entry.version)),
    ("FIELDS", |entry| {
        let fields: Vec<String> = if entry.effect == "updated" {
            entry.diff.iter().map(difference_text).collect()
        } else {
            Vec::new()
        };
        shortened(&cell(&fields.join(", ")), FIELDS_SHOWN_MAX)
    }),
];

pub(crate) async fn history(client: &Client, format: Format, args: HistoryArgs) -> Done {
    let object = args.kind.as_ref().map(|subject| subject.object(args.name.as_ref())).transpose()?.flatten();
    let kind = object.as_ref().map(|(kind, _)| *kind).or(args.kind.as_ref().map(Subject::kind));
    let name = object.as_ref().map(|(_, name)| name.as_str());
    let entries = client.history(kind, name, false, usize::from(args.limit)).await?;
    let names = NameFilters::new(client).with(kind.as_slice(), name);
    output::items(format, &names.checked(entries).await, COLUMNS)
}

pub(crate) async fn undo(client: &Client, format: Format, args: UndoArgs) -> Done {
    let mut undo = Undo { version: args.to, change: args.change, ..Undo::default() };
    let Some(subject) = &args.kind else {
        if undo.change.is_none() {
            undo.change = Some(last_own_change(client).await?);
        }
        return undo_one(client, format, &args, undo).await;
    };
    let objects = subject.objects(&args.names)?;
    if objects.is_empty() {
        return Err(subject.lacks_name());
    }
    if undo.change.is_some() && undo.version.is_none() {
        return Err(Failure::Usage("give either --change or an object, or both with --to".to_string()));
    }
    for (kind, name) in objects {
        undo.kind = Some(kind.to_string());
        undo.name = Some(name);
        undo_one(client, format, &args, undo.clone()).await?;
    }
    Ok(())
}

async fn undo_one(client: &Client, format: Format, args: &UndoArgs, mut undo: Undo) -> Done {
    if !args.dry_run && !args.yes {
        undo.dry_run = true;
        let plan = client.undo(&undo).await?;
        if plan.changes.iter().any(|change| change.effect != "unchanged") {
            warn(plan.changes.iter().flat_map(|change| &change.warnings));
            for change in &plan.changes {
                eprintln!("{}", heading(change, true));
                change.diff.iter().for_each(|difference| {
                    eprintln!("  {}", output::printable(&difference_text(difference)))
                });
            }
            confirm(args.yes, "make these changes")?;
            if client.undo(&undo).await? != plan {
                return Err(Failure::Failed(
                    "the objects were changed meanwhile, so nothing was done".to_string(),
                ));
            }
        }
    }
    undo.dry_run = args.dry_run;
    let answer = client.undo(&undo).await?;
    print_applied(format, &answer)?;
    let is_partial =
        answer.changes.iter().any(|change| change.effect == "unchanged" && !change.warnings.is_empty());
    if is_partial {
        Err(Failure::Failed("not everything can be undone: see above".to_string()))
    } else {
        Ok(())
    }
}

async fn last_own_change(client: &Client) -> Result<u64, Failure> {
    let own = client.history(None, None, true, DELETIONS_MAX).await?;
    let Some(last) = own.first() else {
        return Err(Failure::Failed(
            "you have changed no object: `rscaler history` shows the changes of others".to_string(),
        ));
    };
    if let names @ [_, _, ..] = &deleted_one_by_one(&own)[..] {
        return Err(Failure::Failed(format!(
            "you have deleted several objects, each in a change of its own: `rscaler undo {} {}` brings back all of them",
            last.kind,
            names.join(" ")
        )));
    }
    eprintln!("your last change is number {}, made at {}", last.change, moment(&last.at));
    Ok(last.change)
}

/// The names that the newest entries have deleted in quick succession, as `rscaler delete` does with several names.
fn deleted_one_by_one(entries: &[HistoryEntry]) -> Vec<&str> {
    let last_command =
        entries.chunk_by(|later, earlier| is_same_command(earlier, later)).next().unwrap_or_default();
    last_command
        .iter()
        .take_while(|entry| entry.effect == "deleted" && !entry.name.is_empty())
        .map(|entry| entry.name.as_str())
        .collect()
}

/// Guesses whether one command made both changes: they are separate changes of one kind, made shortly after each other.
fn is_same_command(earlier: &HistoryEntry, later: &HistoryEntry) -> bool {
    earlier.kind == later.kind
        && earlier.change != later.change
        && later.at.0.0 - earlier.at.0.0 < SAME_COMMAND_MS
}
