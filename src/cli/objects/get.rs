//! `get`: lists objects as a table, or prints their documents.

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches};
use rscaler_client::{Client, Error};
use rscaler_types::{Kind, Name};
use serde_json::Value;

use super::kind::{self, document};
use super::selection::{Selection, Subject, SubjectParser};
use super::{export, live, with_kind};
use crate::failure::{Done, Failure};
use crate::list::{HEADING, List, ListOptions};
use crate::output::{self, Column, Format, field, printable};
use crate::{complete, filter};

#[derive(Args, Debug)]
pub struct GetArgs {
    /// A kind such as `hosts`, several with commas between them, KIND/NAME, or `all`. `all -o yaml` exports the configuration
    #[arg(value_parser = SubjectParser::ManyKinds, add = complete::objects())]
    kind: Subject,
    /// The names of objects, whose documents are printed. Default: a table of all objects of the kind
    #[arg(value_name = "NAME", add = complete::objects())]
    names: Vec<String>,
    /// Do not fail if a named object does not exist
    #[arg(long)]
    ignore_not_found: bool,
    /// In an export, leave out the hosts that rscaler has launched or has from an inventory, because they come and go
    #[arg(long)]
    omit_launched: bool,
    #[command(flatten)]
    list: KindListArgs,
}

// The options of `get KIND` and `KIND list`.
#[derive(Args, Debug)]
pub struct KindListArgs {
    /// Only hosts or triggers in this state, or jobs or schedules whose last run is in this state
    #[arg(long, help_heading = HEADING)]
    state: Option<String>,
    /// Show only the first objects of one kind. Default: all
    #[arg(long, value_name = "COUNT", help_heading = HEADING)]
    limit: Option<usize>,
    /// Add a column with the labels. `-o wide` adds more columns
    #[arg(long, help_heading = HEADING)]
    show_labels: bool,
    #[command(flatten)]
    selection: Selection,
    #[command(flatten)]
    options: ListOptions,
    #[command(flatten)]
    given_format: GivenFormat,
}

/// The details of `-o` that `Format` does not hold.
#[derive(Debug)]
struct GivenFormat {
    /// Whether `-o` was given. Without it, a named object is printed as a document, although the default format is a table.
    is_given: bool,
    is_wide: bool,
}

impl FromArgMatches for GivenFormat {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(GivenFormat {
            is_given: matches.value_source("format") == Some(ValueSource::CommandLine),
            is_wide: matches.get_raw("format").into_iter().flatten().any(|format| format == "wide"),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|read| *self = read)
    }
}

impl Args for GivenFormat {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
    }
}

impl KindListArgs {
    /// Prints the table of `get KIND`. Machine-readable formats print the result of `data` for each object, which includes its live state.
    pub(crate) async fn print(
        &self,
        client: &Client,
        format: Format,
        kind: Kind,
        data: fn(&Value) -> Value,
    ) -> Done {
        self.print_list(format, kind, data, async || self.read(client, kind, &[]).await).await
    }

    async fn print_list(
        &self,
        format: Format,
        kind: Kind,
        data: fn(&Value) -> Value,
        read: impl AsyncFn() -> Result<Vec<Value>, Failure>,
    ) -> Done {
        let columns = self.columns(kind);
        let objects = self.list(kind, &columns).with_data(data).print(format, &self.options, read).await?;
        if let Some(hint) = self.selection.hint(objects.is_empty()) {
            eprintln!("{}", printable(&hint));
        }
        if format == Format::Table {
            for object in &objects {
                if let Some(problem) = object["status"]["problem"].as_str() {
                    eprintln!("{}: {}", field(object, "name"), printable(problem));
                }
            }
        }
        Ok(())
    }

    /// The chosen objects with their live state. If some objects are `named`, the others are left out.
    async fn read(&self, client: &Client, kind: Kind, named: &[(Kind, Name)]) -> Result<Vec<Value>, Failure> {
        self.state.iter().try_for_each(|state| live::check_state(kind, state))?;
        let mut objects = self.selection.list(client, kind).await?;
        // Don't warn with `--watch`, which would repeat the warning at each reading.
        if objects.is_empty() && !self.options.watch {
            self.selection.warn_of_mistyped_label(client, kind).await;
        }
        objects.retain(|object| {
            named.is_empty() || named.iter().any(|(_, name)| object["name"] == name.as_str())
        });
        live::add(client, kind, &mut objects).await?;
        objects.retain(|object| self.state.as_ref().is_none_or(|state| object["state"] == *state));
        Ok(objects)
    }

    fn columns(&self, kind: Kind) -> Vec<Column<Value>> {
        let mut columns = kind::columns(kind).to_vec();
        if self.given_format.is_wide {
            columns.extend(kind::wide_columns(kind));
        }
        if self.given_format.is_wide || self.show_labels {
            columns.push(("labels", kind::labels));
        }
        columns
    }

    fn list<'a>(&self, kind: Kind, columns: &'a [Column<Value>]) -> List<'a, Value> {
        List::new(columns, move |item| format!("{kind}/{}", field(item, "name"))).first(self.limit)
    }
}

/// Runs `rscaler get`. JSON and YAML are documents that `apply` takes.
pub(crate) async fn get(client: &Client, format: Format, args: GetArgs) -> Done {
    let named = args.kind.objects(&args.names)?;
    let kind = named.first().map_or(args.kind.kind(), |(kind, _)| *kind);
    let has_many_kinds = args.kind.kinds.len() > 1 || named.iter().any(|(other, _)| *other != kind);
    let KindListArgs { state, limit, show_labels, selection, options, given_format } = &args.list;
    let asks_for_table = format == Format::Table && given_format.is_given;
    let is_list = asks_for_table || !options.is_empty() || *show_labels || state.is_some();
    if has_many_kinds && (options.watch || options.sort.is_some() || limit.is_some() || state.is_some()) {
        return Err(Failure::Usage("--sort, --state, --limit and --watch go with one kind".to_string()));
    }
    let is_export = has_many_kinds && named.is_empty() && matches!(format, Format::Json | Format::Yaml);
    if args.omit_launched && !is_export {
        return Err(Failure::Usage(
            "--omit-launched goes with an export: `rscaler get all -o yaml`".to_string(),
        ));
    }
    if !named.is_empty() {
        let objects = read_named(client, &named, args.ignore_not_found).await?;
        if objects.is_empty() {
            return Ok(());
        }
        check_chosen(client, selection, &named).await?;
        if has_many_kinds && is_list && format == Format::Table {
            let groups = objects.chunk_by(|one, next| one.0 == next.0);
            let lists =
                groups.map(|group| (group[0].0, group.iter().map(|(_, object)| object.clone()).collect()));
            return print_tables(client, format, &args.list, lists.collect()).await;
        }
        if has_many_kinds || !is_list {
            return print_named(format, objects);
        }
    } else if has_many_kinds {
        return get_kinds(client, format, &args).await;
    }
    let read = async || {
        let objects = args.list.read(client, kind, &named).await?;
        Ok::<_, Failure>(objects.into_iter().map(|object| with_kind(kind, object)).collect::<Vec<_>>())
    };
    if matches!(format, Format::Table | Format::Name) || options.watch {
        return args.list.print_list(format, kind, Value::clone, read).await;
    }
    let columns = args.list.columns(kind);
    let mut objects = args.list.list(kind, &columns).arrange(options, read().await?)?;
    if !filter::is_installed() {
        live::remove(&mut objects);
    }
    if kind::is_shortened_in_lists(kind) {
        for object in &mut objects {
            *object = with_kind(kind, client.get(kind, &field(object, "name")).await?);
        }
    }
    if format == Format::Json {
        return filter::print(&objects.into(), options.header());
    }
    output::documents(&objects.iter().map(|object| document(kind, object)).collect::<Vec<_>>())
}

async fn read_named(
    client: &Client,
    named: &[(Kind, Name)],
    ignores_missing: bool,
) -> Result<Vec<(Kind, Value)>, Failure> {
    let mut objects = Vec::new();
    for (kind, name) in named {
        let mut object = match client.get(*kind, name.as_str()).await {
            Err(error) if ignores_missing && error.status() == Some(404) => continue,
            object => with_kind(*kind, object?),
        };
        if filter::is_installed() {
            live::add(client, *kind, std::slice::from_mut(&mut object)).await?;
        }
        objects.push((*kind, object));
    }
    Ok(objects)
}

/// Fails if `--label` or `--cluster` excludes an object that is named.
async fn check_chosen(client: &Client, selection: &Selection, named: &[(Kind, Name)]) -> Done {
    if selection.is_empty() {
        return Ok(());
    }
    for group in named.chunk_by(|one, next| one.0 == next.0) {
        let chosen = selection.list(client, group[0].0).await?;
        for (kind, name) in group {
            if !chosen.iter().any(|object| object["name"] == name.as_str()) {
                return Err(Failure::Failed(format!("{kind}/{name} does not match --label or --cluster")));
            }
        }
    }
    Ok(())
}

fn print_named(format: Format, objects: Vec<(Kind, Value)>) -> Done {
    match (format, objects.as_slice()) {
        (Format::Json, [(_, object)]) => output::object(format, object),
        (Format::Json, _) => {
            output::items(format, &objects.iter().map(|(_, object)| object).collect::<Vec<_>>(), &[])
        }
        (Format::Name, _) => objects
            .iter()
            .try_for_each(|(kind, object)| output::print_line(&format!("{kind}/{}", field(object, "name")))),
        _ => output::documents(
            &objects.iter().map(|(kind, object)| document(*kind, object)).collect::<Vec<_>>(),
        ),
    }
}

/// Prints a table for each kind that has objects, or an export.
async fn get_kinds(client: &Client, format: Format, args: &GetArgs) -> Done {
    args.list.selection.check(client).await?;
    let mut lists = Vec::new();
    for kind in args.kind.kinds.iter().copied() {
        match args.list.selection.try_list(client, kind).await {
            Ok(items) => lists.extend(items.map(|items| (kind, items))),
            Err(Error::Problem(problem)) if problem.status == 403 && kind.is_of_access() => {
                eprintln!("left out: {}, which you may not read", kind.plural());
            }
            Err(error) => return Err(error.into()),
        }
    }
    if matches!(format, Format::Json | Format::Yaml) {
        return export::print(client, format, lists, args.omit_launched).await;
    }
    print_tables(client, format, &args.list, lists).await
}

async fn print_tables(
    client: &Client,
    format: Format,
    args: &KindListArgs,
    lists: Vec<(Kind, Vec<Value>)>,
) -> Done {
    let has_headings = format == Format::Table && !args.options.no_headers;
    for (kind, mut items) in lists.into_iter().filter(|(_, items)| !items.is_empty()) {
        if format == Format::Table {
            live::add(client, kind, &mut items).await?;
        }
        if has_headings {
            output::print_line(&format!("{}:", kind::plural(kind)))?;
        }
        args.print_list(format, kind, Value::clone, async || Ok(items.clone())).await?;
        if has_headings {
            output::print_line("")?;
        }
    }
    Ok(())
}
