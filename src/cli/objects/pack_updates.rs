//! `packs update`, `packs pin` and `packs unpin`.

use clap::Args;
use rscaler_client::Client;
use rscaler_model::pack_labels::{PINNED, REFERENCE};
use rscaler_types::{ApplyAnswer, ApplyOptions, Difference, Kind, PackObject, PackStanding};
use serde_json::{Value, json};
use similar::TextDiff;

use super::{heading, print_applied};
use crate::confirm;
use crate::failure::{Done, Failure, field_of};
use crate::output::{self, Format, counted};

/// The time limit for comparing two texts. After it, the diff may be longer than necessary.
const DIFF_TIME_MAX: std::time::Duration = std::time::Duration::from_secs(1);

#[derive(Args, Debug)]
pub struct UpdateArgs {
    /// Only these packs or objects. A pinned object is updated only if it is named as KIND/NAME
    #[arg(value_name = "PACK | KIND/NAME")]
    targets: Vec<String>,
    /// What to do with a field that both you and the pack have changed. Default: leave it, and keep the warning
    #[arg(long, value_parser = ["keep", "replace"])]
    edits: Option<String>,
    /// Show the difference, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Don't ask
    #[arg(short, long)]
    yes: bool,
}

#[derive(Args, Debug)]
pub struct PinArgs {
    /// Whole packs, or single objects
    #[arg(value_name = "PACK | KIND/NAME", required = true)]
    targets: Vec<String>,
}

pub(crate) async fn update(client: &Client, format: Format, args: UpdateArgs) -> Done {
    let mut objects = chosen(client, &args.targets, args.edits.as_deref()).await?;
    for pinned in objects.extract_if(.., |object| {
        object.standing == PackStanding::Pinned && !args.targets.contains(&path(object))
    }) {
        if is_behind(&pinned) {
            eprintln!("{} is pinned: name it to update it", path(&pinned));
        }
    }
    let documents: Vec<Value> = objects.iter().filter_map(|object| object.update.clone()).collect();
    let mut answer = apply(client, &documents, true).await?;
    if format == Format::Table {
        show_plan(&answer)?;
    }
    report_rest(format, &objects, &args)?;
    if documents.is_empty() {
        eprintln!("nothing to update");
    } else if !args.dry_run {
        confirm(args.yes, &format!("update {}", counted(documents.len(), "object")))?;
        answer = apply(client, &documents, false).await?;
    }
    match format {
        Format::Table if answer.dry_run => Ok(()),
        Format::Table => output::print_line(&format!(
            "{} updated; `rscaler undo` takes that back",
            counted(documents.len(), "object")
        )),
        _ => print_applied(format, &answer),
    }
}

pub(crate) async fn set_pinned(client: &Client, args: PinArgs, is_pinned: bool) -> Done {
    let patch = json!({"labels": {PINNED: is_pinned.then_some("true")}});
    for object in chosen(client, &args.targets, None).await? {
        let Some(kind) = Kind::meant_by(&object.kind) else { continue };
        client.patch(kind, &object.name, &patch).await?;
        output::print_line(&format!("{} {}", path(&object), if is_pinned { "pinned" } else { "unpinned" }))?;
    }
    Ok(())
}

/// Returns whether the pack has changed a field, and the object does not have that change yet.
pub(crate) fn is_behind(object: &PackObject) -> bool {
    !object.outdated.is_empty() || !object.conflicts.is_empty()
}

/// Returns the objects of packs that match `targets`, or all of them if there are no targets.
async fn chosen(
    client: &Client,
    targets: &[String],
    edits: Option<&str>,
) -> Result<Vec<PackObject>, Failure> {
    let mut objects = client.pack_objects(edits).await?;
    if let Some(unknown) =
        targets.iter().find(|target| !objects.iter().any(|object| is_meant(object, target)))
    {
        return Err(Failure::Failed(format!(
            "`{unknown}` is neither a pack that is set up, nor an object of one such as trigger/disk-full: see `rscaler packs list`"
        )));
    }
    objects.retain(|object| targets.is_empty() || targets.iter().any(|target| is_meant(object, target)));
    Ok(objects)
}

fn is_meant(object: &PackObject, target: &str) -> bool {
    target == object.pack || target == path(object)
}

fn path(object: &PackObject) -> String {
    format!("{}/{}", object.kind, object.name)
}

async fn apply(client: &Client, documents: &[Value], dry_run: bool) -> Result<ApplyAnswer, Failure> {
    if documents.is_empty() {
        return Ok(ApplyAnswer { dry_run, changes: Vec::new() });
    }
    Ok(client.apply_values(documents, &ApplyOptions { dry_run, ..ApplyOptions::default() }).await?)
}

fn show_plan(plan: &ApplyAnswer) -> Done {
    let reference = format!("/labels/{}", REFERENCE.replace('/', "~1"));
    let mut only_labelled = 0;
    for change in &plan.changes {
        let differences: Vec<&Difference> =
            change.diff.iter().filter(|difference| difference.pointer != reference).collect();
        if differences.is_empty() {
            only_labelled += 1;
            continue;
        }
        output::print_line(&heading(change, true))?;
        differences.into_iter().try_for_each(show_difference)?;
    }
    if only_labelled > 0 {
        output::print_line(&format!(
            "{} would only get the label `{REFERENCE}`, to follow later releases",
            counted(only_labelled, "object")
        ))?;
    }
    Ok(())
}

/// Warns of the objects that will still be behind their pack after this update.
fn report_rest(format: Format, objects: &[PackObject], args: &UpdateArgs) -> Done {
    for object in objects.iter().filter(|object| is_behind(object)) {
        let path = path(object);
        if object.update.is_none() && (!object.outdated.is_empty() || args.edits.is_some()) {
            eprintln!(
                "warning: {path} can't be updated: you may not change it, or a peer is not upgraded yet"
            );
        } else if !object.conflicts.is_empty() && args.edits.is_none() {
            if format == Format::Table {
                output::print_line(&format!(
                    "{path} keeps your edit (-), although the pack has changed (+)"
                ))?;
                object.conflicts.iter().try_for_each(show_difference)?;
            }
            eprintln!(
                "warning: decide with `rscaler packs update {path} --edits replace`, or `--edits keep`"
            );
        }
    }
    Ok(())
}

/// Prints a field as a unified diff, because scripts and expressions are too long for one line.
fn show_difference(difference: &Difference) -> Done {
    let before = as_lines(difference.before.as_ref())?;
    let after = as_lines(difference.after.as_ref())?;
    let diff = TextDiff::configure().timeout(DIFF_TIME_MAX).diff_lines(before.as_str(), after.as_str());
    let text = diff.unified_diff().context_radius(1).to_string();
    output::print_line(&format!("  {}:", field_of(&difference.pointer)))?;
    for line in text.lines().skip(1).map(output::printable) {
        let shown = match line.chars().next() {
            Some('-') => output::coloured(&line, 31),
            Some('+') => output::coloured(&line, 32),
            _ => line,
        };
        output::print_line(&format!("    {shown}"))?;
    }
    Ok(())
}

fn as_lines(value: Option<&Value>) -> Result<String, Failure> {
    let text = match value {
        None => return Ok(String::new()),
        Some(Value::String(text)) => text.clone(),
        Some(other) => output::yaml(other)?,
    };
    Ok(format!("{}\n", text.trim_end()))
}
