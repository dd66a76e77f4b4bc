//! The commands for configuration objects of all kinds. `apply` and `diff` are here.

pub(super) mod change;
pub(super) mod delete;
pub(super) mod describe;
pub(super) mod edit;
pub(super) mod explain;
pub(super) mod export;
pub(super) mod files;
pub(super) mod get;
pub(super) mod history;
pub(super) mod kind;
mod last_reading;
pub(super) mod live;
pub(super) mod pack_updates;
pub(super) mod projects;
pub(super) mod selection;
pub(super) mod sources;
mod summary;
pub(crate) mod top;
pub(super) mod wait;

use std::path::PathBuf;

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{Applied, ApplyAnswer, ApplyOptions, Difference, Kind};
use serde_json::Value;

use super::confirm;
use super::failure::{Done, Failure, field_of};
use super::output::{self, Format, cell, shortened};
use sources::Sources;

/// A dry run shows at most this many characters of a value.
const VALUE_SHOWN_MAX: usize = 100;
/// How many characters of a long value are shown before the first one that differs.
const CONTEXT_SHOWN: usize = 20;

#[derive(Args, Debug)]
pub struct ApplyArgs {
    /// Files with YAML or JSON documents, each with its `kind`; `-` is standard input
    #[arg(short, long = "file", required = true, num_args = 1.., value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Show what would change, without changing it
    #[arg(long)]
    dry_run: bool,
    /// Delete objects that are not in the documents
    #[arg(long)]
    prune: bool,
    /// With --prune: delete only objects with these labels, such as `app=web`
    #[arg(short = 'l', long, value_name = "LABELS", requires = "prune")]
    label: Option<String>,
    /// Do not ask for confirmation before pruning
    #[arg(long)]
    yes: bool,
}

#[derive(Args, Debug)]
pub struct DiffArgs {
    /// Files with YAML or JSON documents, each with its `kind`; `-` is standard input
    #[arg(short, long = "file", required = true, num_args = 1.., value_name = "FILE")]
    files: Vec<PathBuf>,
}

/// Runs `rscaler diff`. Like the program `diff`, it has exit status 1 only if something differs.
pub(crate) async fn diff(client: &Client, format: Format, args: DiffArgs) -> Done {
    compare(client, format, args).await.map_err(|failure| match failure.message() {
        Some(message) if failure.exit_status() == 1 => Failure::Usage(message),
        _ => failure,
    })
}

async fn compare(client: &Client, format: Format, args: DiffArgs) -> Done {
    let sources = Sources::read(&args.files)?;
    let options = ApplyOptions { dry_run: true, ..ApplyOptions::default() };
    let answer = client.apply_values(&sources.documents(), &options).await;
    let mut answer = answer.map_err(|error| sources.explain(error.into()))?;
    answer.changes.retain(|change| change.effect != "unchanged");
    if format != Format::Table || !answer.changes.is_empty() {
        print_applied(format, &answer)?;
    }
    if answer.changes.is_empty() { Ok(()) } else { Err(Failure::Status(1)) }
}

pub(crate) async fn apply(client: &Client, format: Format, args: ApplyArgs) -> Done {
    if let Some(selector) = &args.label {
        crate::values::check_selector(selector).map_err(Failure::usage)?;
        crate::values::warn_of_typo(selector);
    }
    let sources = Sources::read(&args.files)?;
    if sources.count() == 0 {
        if args.prune {
            return Err(Failure::Failed("there are no documents, so --prune would delete everything".into()));
        }
        eprintln!("there are no documents: nothing was changed");
        return Ok(());
    }
    let documents = sources.documents();
    let apply = async |dry_run| {
        let options = ApplyOptions { dry_run, prune: args.prune, selector: args.label.clone() };
        client.apply_values(&documents, &options).await.map_err(|error| sources.explain(error.into()))
    };
    if args.prune && !args.dry_run && !args.yes {
        let plan = apply(true).await?;
        let gone: Vec<&Applied> = plan.changes.iter().filter(|change| change.effect == "deleted").collect();
        for change in &gone {
            eprintln!("{}", heading(change, true));
        }
        if !gone.is_empty() {
            let objects = output::counted(gone.len(), "object");
            confirm(args.yes, &format!("delete {objects} that the documents do not have"))?;
        }
    }
    print_applied(format, &apply(args.dry_run).await?)
}

fn print_applied(format: Format, answer: &ApplyAnswer) -> Done {
    warn(answer.changes.iter().flat_map(|change| &change.warnings));
    if format == Format::Name {
        // Print the text of each new token now, because it can't be read again later.
        for (name, token) in
            answer.changes.iter().filter_map(|change| Some((&change.name, change.token.as_ref()?)))
        {
            eprintln!("the text of token {name}: {token}");
        }
        return answer
            .changes
            .iter()
            .try_for_each(|change| output::print_line(&format!("{}/{}", change.kind, change.name)));
    }
    if format != Format::Table {
        return output::object(format, answer);
    }
    for change in &answer.changes {
        output::print_line(&heading(change, answer.dry_run))?;
        for difference in &change.diff {
            output::print_line(&format!("  {}", difference_text(difference)))?;
        }
        if let Some(token) = &change.token {
            output::print_line(&format!("  token: {token}"))?;
        }
    }
    if answer.dry_run {
        eprintln!("nothing was changed: this was a dry run");
    }
    Ok(())
}

/// Formats the line for one change, such as `node/web01 would be deleted`.
fn heading(change: &Applied, dry_run: bool) -> String {
    let effect = cell(&change.effect);
    let words = if dry_run { format!("would be {effect}") } else { effect.clone() };
    let shown = match effect.as_str() {
        "created" => output::coloured(&words, 32),
        "updated" => output::coloured(&words, 33),
        "deleted" => output::coloured(&words, 31),
        _ => effect,
    };
    match change.name.as_str() {
        "" => format!("{} {shown}", cell(&change.kind)),
        name => format!("{}/{} {shown}", cell(&change.kind), cell(&name)),
    }
}

/// Prints what a peer has warned of.
pub(super) fn warn<'a>(warnings: impl IntoIterator<Item = &'a String>) {
    for warning in warnings {
        eprintln!("warning: {}", output::printable(warning));
    }
}

/// Formats a changed field, such as `hostname: "10.0.0.11" -> "10.0.0.12"`.
fn difference_text(difference: &Difference) -> String {
    let mut sides = [&difference.before, &difference.after]
        .map(|side| side.as_ref().map_or("absent".to_string(), Value::to_string));
    // Skip most of a long common prefix. Two scripts often begin alike, and would look the same once they are shortened.
    let alike = sides[0].chars().zip(sides[1].chars()).take_while(|(before, after)| before == after).count();
    if alike > VALUE_SHOWN_MAX / 3 && sides.iter().any(|side| side.chars().count() > VALUE_SHOWN_MAX) {
        sides = sides.map(|side| "…".chars().chain(side.chars().skip(alike - CONTEXT_SHOWN)).collect());
    }
    let [before, after] = sides.map(|side| shortened(&side, VALUE_SHOWN_MAX));
    format!("{}: {before} -> {after}", field_of(&difference.pointer))
}

pub(super) fn with_kind(kind: Kind, mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.insert("kind".to_string(), kind.as_str().into());
    }
    object
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_values_are_shown_from_where_they_differ() {
        let [before, after] = ["90", "97"].map(|end| Some(format!("{}{end}", "é".repeat(200)).into()));
        let text = difference_text(&Difference { pointer: "/expr".to_string(), before, after });
        assert_eq!(text, format!("expr: …{0}90\" -> …{0}97\"", "é".repeat(19)));
    }
}
