//! `get`: lists objects as a table, or prints their documents.

use std::collections::HashMap;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches};
use rscaler_client::{Client, Error};
use rscaler_types::{Kind, Name};
use serde_json::{Value, json};

use super::kind::{self, document};
use super::selection::{Selection, Subject, SubjectParser};
use super::{export, sort, with_kind};
use crate::complete;
use crate::failure::{Done, Failure};
use crate::list::{List, ListOptions};
use crate::output::{self, Column, Format, field};

#[derive(Args, Debug)]
pub struct GetArgs {
    /// A kind such as `hosts`, several with commas between them, KIND/NAME, or `all`. `all -o yaml` exports the configuration
    #[arg(value_parser = SubjectParser::ManyKinds, add = complete::objects())]
    kind: Subject,
    /// The names of objects, whose documents are printed. Default: a table of all objects of the kind
    #[arg(value_name = "NAME", add = complete::objects())]
    names: Vec<String>,
    /// Sort by this column of the table, such as `state` or `last-contact`. Default: by name
    #[arg(long, value_name = "COLUMN", conflicts_with = "names")]
    sort: Option<String>,
    /// Only hosts in this state
    #[arg(long, value_parser = ["ok", "failing", "unreachable", "not-read"], conflicts_with = "names")]
    state: Option<String>,
    /// Show only the first objects of one kind. Default: all
    #[arg(long, value_name = "COUNT")]
    limit: Option<usize>,
    /// Add a column with the labels
    #[arg(long)]
    show_labels: bool,
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    options: ListOptions,
    #[command(flatten)]
    is_format_given: IsFormatGiven,
}

/// Whether the line has `-o`. Without it, a named object is printed as a document, although the default format is a table.
#[derive(Debug)]
struct IsFormatGiven(bool);

impl FromArgMatches for IsFormatGiven {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(IsFormatGiven(matches.value_source("format") == Some(ValueSource::CommandLine)))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|read| *self = read)
    }
}

impl Args for IsFormatGiven {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
    }
}

/// Runs `rscaler get`. JSON and YAML are documents that `apply` takes.
pub(crate) async fn get(client: &Client, format: Format, args: GetArgs) -> Done {
    let named = args.kind.objects(&args.names)?;
    let kind = named.first().map_or(args.kind.kind(), |(kind, _)| *kind);
    let has_many_kinds = args.kind.kinds.len() > 1 || named.iter().any(|(other, _)| *other != kind);
    let asks_for_table = format == Format::Table && args.is_format_given.0;
    let is_table = asks_for_table || args.options.watch || args.options.no_headers || args.show_labels;
    if has_many_kinds && (args.options.watch || args.sort.is_some() || args.limit.is_some()) {
        return Err(Failure::Usage("--sort, --limit and --watch go with one kind".to_string()));
    }
    if args.state.is_some() && (has_many_kinds || kind != Kind::Node || !named.is_empty()) {
        let message = "--state is for lists of hosts, runs and tasks. `rscaler alerts` lists what fires";
        return Err(Failure::Usage(message.to_string()));
    }
    if !named.is_empty() {
        let objects = read_named(client, &named).await?;
        check_chosen(client, &args.selection, &named).await?;
        if has_many_kinds && is_table && format == Format::Table {
            let groups = objects.chunk_by(|one, next| one.0 == next.0);
            let lists = groups.map(|group| (group[0].0, group.iter().map(|(_, it)| it.clone()).collect()));
            return print_tables(client, format, &args, lists.collect()).await;
        }
        if has_many_kinds || !is_table {
            return print_named(format, objects);
        }
    } else if has_many_kinds {
        return get_kinds(client, format, &args).await;
    }

    let column = args.sort.as_deref().map(|title| sort::column(kind, title)).transpose()?;
    let prints_documents = matches!(format, Format::Json | Format::Yaml) && !args.options.watch;
    let needs_states = kind == Kind::Node && (!prints_documents || column.is_some() || args.state.is_some());
    let read = async || {
        let mut items = args.selection.list(client, kind).await?;
        items.retain(|item| named.is_empty() || named.iter().any(|(_, name)| item["name"] == name.as_str()));
        if needs_states {
            add_states(client, &mut items).await?;
        }
        items.retain(|item| args.state.as_ref().is_none_or(|state| item["state"] == *state));
        if let Some(column) = column {
            sort::by(column, &mut items);
        }
        items.truncate(args.limit.unwrap_or(usize::MAX));
        Ok::<_, Failure>(items.into_iter().map(|item| with_kind(kind, item)).collect::<Vec<_>>())
    };
    if !prints_documents {
        let columns = columns(kind, &args);
        return list(kind, &columns).print(format, &args.options, read).await.map(|_| ());
    }
    let mut items = read().await?;
    if needs_states {
        remove_states(&mut items);
    }
    if kind::is_shortened_in_lists(kind) {
        for item in &mut items {
            *item = with_kind(kind, client.get(kind, &field(item, "name")).await?);
        }
    }
    if format == Format::Json {
        return output::items(format, &items, &[]);
    }
    output::documents(&items.iter().map(|item| document(kind, item)).collect::<Vec<_>>())
}

fn columns(kind: Kind, args: &GetArgs) -> Vec<Column<Value>> {
    let labels: Column<Value> = ("labels", kind::labels);
    kind::columns(kind).iter().copied().chain(args.show_labels.then_some(labels)).collect()
}

fn list(kind: Kind, columns: &[Column<Value>]) -> List<'_, Value> {
    List::new(columns, move |item| format!("{kind}/{}", field(item, "name")))
}

async fn read_named(client: &Client, named: &[(Kind, Name)]) -> Result<Vec<(Kind, Value)>, Failure> {
    let mut objects = Vec::new();
    for (kind, name) in named {
        objects.push((*kind, with_kind(*kind, client.get(*kind, name.as_str()).await?)));
    }
    Ok(objects)
}

/// Fails if `--label` or `--cluster` excludes an object that is named.
async fn check_chosen(client: &Client, selection: &Selection, named: &[(Kind, Name)]) -> Done {
    for group in named.chunk_by(|one, next| one.0 == next.0).filter(|_| !selection.is_empty()) {
        let chosen = selection.list(client, group[0].0).await?;
        let is_chosen = |name: &Name| chosen.iter().any(|object| object["name"] == name.as_str());
        if let Some((kind, name)) = group.iter().find(|(_, name)| !is_chosen(name)) {
            return Err(Failure::Failed(format!("{kind}/{name} does not match --label or --cluster")));
        }
    }
    Ok(())
}

fn print_named(format: Format, objects: Vec<(Kind, Value)>) -> Done {
    match (format, objects.as_slice()) {
        (Format::Json, [(_, object)]) => output::object(format, object),
        (Format::Json, _) => {
            output::items(format, &objects.iter().map(|(_, it)| it).collect::<Vec<_>>(), &[])
        }
        (Format::Name, _) => {
            objects.iter().try_for_each(|(kind, it)| output::say(&format!("{kind}/{}", field(it, "name"))))
        }
        _ => output::documents(&objects.iter().map(|(kind, it)| document(*kind, it)).collect::<Vec<_>>()),
    }
}

/// Prints a table for each kind that has objects, or an export.
async fn get_kinds(client: &Client, format: Format, args: &GetArgs) -> Done {
    args.selection.check(client).await?;
    let mut lists = Vec::new();
    for kind in args.kind.kinds.iter().copied() {
        match args.selection.try_list(client, kind).await {
            Ok(items) => lists.extend(items.map(|items| (kind, items))),
            // A peer that does not know a kind yet has no such objects.
            Err(Error::Problem(problem))
                if problem.status == 404 && kind.info().level > rscaler_model::level::FIRST => {}
            Err(Error::Problem(problem)) if problem.status == 403 && kind.is_of_access() => {
                eprintln!("left out: {}, which you may not read", kind.plural());
            }
            Err(error) => return Err(error.into()),
        }
    }
    if matches!(format, Format::Json | Format::Yaml) {
        return export::print(client, format, lists).await;
    }
    print_tables(client, format, args, lists).await
}

async fn print_tables(
    client: &Client,
    format: Format,
    args: &GetArgs,
    lists: Vec<(Kind, Vec<Value>)>,
) -> Done {
    let has_headings = format == Format::Table && !args.options.no_headers;
    for (kind, mut items) in lists.into_iter().filter(|(_, items)| !items.is_empty()) {
        if kind == Kind::Node {
            add_states(client, &mut items).await?;
        }
        if has_headings {
            output::say(&format!("{}:", kind::plural(kind)))?;
        }
        list(kind, &columns(kind, args)).print(format, &args.options, async || Ok(items.clone())).await?;
        if has_headings {
            output::say("")?;
        }
    }
    Ok(())
}

/// Adds its state to the document of each host.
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
