//! `apply`, `get`, `delete`: configuration objects.

pub(super) mod edit;
pub(super) mod export;
pub(super) mod files;
pub(super) mod history;
pub(super) mod kind;
pub(super) mod projects;
pub(super) mod sort;
pub(super) mod sources;

use std::collections::HashMap;
use std::path::PathBuf;

use clap::Args;
use rscaler_client::{Client, Error, ITEMS_MAX};
use rscaler_types::{Applied, ApplyAnswer, ApplyOptions, Difference, Kind, Name};
use serde_json::{Value, json};

use super::complete;
use super::confirm;
use super::failure::{Done, Failure, field_of};
use super::output::{self, Format, cell, field, shortened};
use super::values;
use kind::{Kinds, document};
use sources::Sources;

/// The most characters of a value that a dry run shows.
const VALUE_SHOWN_MAX: usize = 100;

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
pub struct GetArgs {
    /// The kind of the objects, or `all`: with `-o yaml`, that exports the configuration
    #[arg(value_parser = kind::parser_with_all())]
    kind: Kinds,
    /// The name of one object. Default: all objects of the kind
    #[arg(value_parser = values::name, add = complete::names_of_kind())]
    name: Option<Name>,
    /// Only objects with these labels, such as `app=web,tier!=db,owner,!old`
    #[arg(short = 'l', long, value_name = "LABELS")]
    label: Option<String>,
    /// Sort by this column of the table, such as `state` or `last-contact`. Default: by name
    #[arg(long, value_name = "COLUMN", conflicts_with = "name")]
    sort: Option<String>,
}

#[derive(Args, Debug)]
pub struct DeleteArgs {
    /// The kind of the objects
    #[arg(value_parser = kind::parser())]
    kind: Kind,
    /// The names of the objects
    #[arg(required = true, value_parser = values::name, add = complete::names_of_kind())]
    names: Vec<Name>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn apply(client: &Client, format: Format, args: ApplyArgs) -> Done {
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
            let objects =
                if gone.len() == 1 { "1 object".to_string() } else { format!("{} objects", gone.len()) };
            confirm(args.yes, &format!("delete {objects} that the documents do not have"))?;
        }
    }
    print_applied(format, &apply(args.dry_run).await?)
}

fn print_applied(format: Format, answer: &ApplyAnswer) -> Done {
    warn(answer.changes.iter().flat_map(|change| &change.warnings));
    if format != Format::Table {
        return output::object(format, answer);
    }
    for change in &answer.changes {
        output::say(&heading(change, answer.dry_run))?;
        for difference in &change.diff {
            output::say(&format!("  {}", describe(difference)))?;
        }
        if let Some(token) = &change.token {
            output::say(&format!("  token: {token}"))?;
        }
    }
    if answer.dry_run {
        eprintln!("nothing was changed: this was a dry run");
    }
    Ok(())
}

/// `node/web01 would be deleted`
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

/// `hostname: "10.0.0.11" -> "10.0.0.12"`
fn describe(difference: &Difference) -> String {
    let side = |value: &Option<Value>| {
        value
            .as_ref()
            .map_or_else(|| "absent".to_string(), |value| shortened(&value.to_string(), VALUE_SHOWN_MAX))
    };
    format!("{}: {} -> {}", field_of(&difference.pointer), side(&difference.before), side(&difference.after))
}

/// Runs `rscaler get`. JSON and YAML are documents that `apply` takes.
pub(crate) async fn get(client: &Client, format: Format, args: GetArgs) -> Done {
    let kind = match args.kind {
        Kinds::One(kind) => kind,
        Kinds::All if args.name.is_some() || args.sort.is_some() => {
            return Err(Failure::Usage("a name and --sort go with one kind, not with `all`".to_string()));
        }
        Kinds::All => return get_all(client, format, args.label.as_deref()).await,
    };
    if let Some(name) = &args.name {
        let object = client.get(kind, name.as_str()).await?;
        return match format {
            Format::Json => output::object(format, &with_kind(kind, object)),
            Format::Table | Format::Yaml => output::documents(&[document(kind, &object)]),
        };
    }
    let column = args.sort.as_deref().map(|title| sort::column(kind, title)).transpose()?;
    let mut items: Vec<Value> = client.list(kind, args.label.as_deref(), ITEMS_MAX).await?;
    let needs_states = kind == Kind::Node && (format == Format::Table || column.is_some());
    if needs_states {
        add_states(client, &mut items).await?;
    }
    if let Some(column) = column {
        sort::by(column, &mut items);
    }
    if format == Format::Table {
        return output::items(format, &items, kind::columns(kind));
    }
    if needs_states {
        remove_states(&mut items);
    }
    if kind::is_shortened_in_lists(kind) {
        for item in &mut items {
            *item = client.get(kind, &field(item, "name")).await?;
        }
    }
    if format == Format::Json {
        let items: Vec<Value> = items.into_iter().map(|item| with_kind(kind, item)).collect();
        return output::items(format, &items, &[]);
    }
    let documents: Vec<_> = items.iter().map(|item| document(kind, item)).collect();
    output::documents(&documents)
}

/// Runs `rscaler get all`: a table for each kind that has objects, or an export.
async fn get_all(client: &Client, format: Format, selector: Option<&str>) -> Done {
    let mut lists = Vec::new();
    for kind in Kind::ALL {
        match client.list::<Value>(kind, selector, ITEMS_MAX).await {
            Ok(items) => lists.push((kind, items)),
            // A peer that does not know a kind yet has no such objects.
            Err(Error::Problem(problem))
                if problem.status == 404 && kind.info().level > rscaler_model::level::FIRST => {}
            Err(Error::Problem(problem)) if problem.status == 403 && kind.is_of_access() => {
                eprintln!("left out: {}, which you may not read", kind.plural());
            }
            Err(error) => return Err(error.into()),
        }
    }
    if format != Format::Table {
        return export::print(client, format, lists).await;
    }
    for (kind, mut items) in lists.into_iter().filter(|(_, items)| !items.is_empty()) {
        if kind == Kind::Node {
            add_states(client, &mut items).await?;
        }
        output::say(&format!("{}:", kind.plural()))?;
        output::items(format, &items, kind::columns(kind))?;
        output::say("")?;
    }
    Ok(())
}

/// Adds its state to the document of each node.
async fn add_states(client: &Client, nodes: &mut [Value]) -> Done {
    let states = client.node_states().await?;
    let states: HashMap<_, _> = states.iter().map(|state| (state.node.as_str(), state)).collect();
    for node in nodes {
        let Some(state) = node["name"].as_str().and_then(|name| states.get(name)) else { continue };
        node["state"] = json!(state.state);
        node["last_contact"] = json!(state.last_contact);
        node["failure"] = json!(state.failure);
    }
    Ok(())
}

/// Removes the fields of [`add_states`], because `apply` would refuse them.
fn remove_states(nodes: &mut [Value]) {
    for fields in nodes.iter_mut().filter_map(Value::as_object_mut) {
        fields.retain(|name, _| !["state", "last_contact", "failure"].contains(&name.as_str()));
    }
}

pub(super) fn with_kind(kind: Kind, mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.insert("kind".to_string(), kind.as_str().into());
    }
    object
}

/// Runs `rscaler delete`. It stops at the first object that can't be deleted.
pub(crate) async fn delete(client: &Client, args: DeleteArgs) -> Done {
    let names: Vec<&str> = args.names.iter().map(Name::as_str).collect();
    confirm(args.yes, &format!("delete {} `{}`", args.kind.as_str(), names.join("`, `")))?;
    for name in names {
        client.delete(args.kind, name).await?;
        eprintln!("{}/{name} deleted", args.kind.as_str());
    }
    Ok(())
}
