//! `wait`: returns when objects are in a state, or when the newest run of a job has ended.

use std::collections::HashMap;
use std::time::Duration;

use clap::Args;
use rscaler_client::{Client, ITEMS_MAX};
use rscaler_types::{Kind, Name};
use serde_json::Value;

use super::describe::newest_runs;
use super::selection::{Selection, Subject, SubjectParser};
use super::{kind, live};
use crate::failure::{Done, Failure};
use crate::filter::jsonpath::Path;
use crate::output::{self, Format, field, printable};
use crate::runs::run::{self, Timeout};
use crate::{complete, suggest};

const INTERVAL: Duration = Duration::from_secs(1);

#[derive(Args, Debug)]
pub struct WaitArgs {
    /// The kind of the objects, or KIND/NAME. `wait run/12` waits for a run
    #[arg(value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Subject,
    /// The names of the objects. Default: all objects of the kind
    #[arg(value_name = "NAME", add = complete::objects())]
    names: Vec<String>,
    /// FIELD=VALUE, `create` or `delete`. Default: state=ok, and for a job or a schedule the end of its newest run
    #[arg(long = "for", value_name = "CONDITION", value_parser = Condition::parse)]
    condition: Option<Condition>,
    // This is the default. The flag is taken because kubectl needs it.
    #[arg(long = "all", hide = true, conflicts_with = "names")]
    _all: bool,
    #[command(flatten)]
    timeout: Timeout,
    #[command(flatten)]
    selection: Selection,
}

#[derive(Clone, Debug)]
enum Condition {
    Created,
    Deleted,
    Field { name: String, path: Path, value: String },
}

impl Condition {
    fn parse(text: &str) -> Result<Condition, String> {
        let text = match text {
            "create" => return Ok(Condition::Created),
            "delete" => return Ok(Condition::Deleted),
            // The spellings of kubectl.
            _ if text.eq_ignore_ascii_case("condition=ready") => "state=ok".to_string(),
            _ => text.trim_start_matches("jsonpath=").replacen("condition=", "state=", 1),
        };
        let (name, value) =
            text.rsplit_once('=').ok_or("it takes FIELD=VALUE such as state=ok, `create` or `delete`")?;
        Ok(Condition::Field { name: name.to_string(), path: Path::parse(name)?, value: value.to_string() })
    }

    /// Why it does not hold yet for an object, which is `None` if it does not exist.
    fn why_not(&self, object: Option<&Value>) -> Option<String> {
        match (self, object) {
            (Condition::Created, Some(_)) | (Condition::Deleted, None) => None,
            (Condition::Deleted, Some(_)) => Some("still exists".to_string()),
            (_, None) => Some("does not exist".to_string()),
            (Condition::Field { name, path, value }, Some(object)) => match path.text(object) {
                found if found == *value => None,
                found if found.is_empty() => Some(format!("has no field {name}")),
                found => Some(format!("has {name}={found}")),
            },
        }
    }
}

pub(crate) async fn wait(client: &Client, format: Format, args: WaitArgs) -> Done {
    let objects = args.selection.objects(client, &args.kind, &args.names).await?;
    let kind = args.kind.kind();
    if objects.is_empty() {
        let is_met = matches!(args.condition, Some(Condition::Deleted));
        return if is_met { Ok(()) } else { Err(Failure::Status(1)) };
    }
    if objects.iter().any(|(other, _)| *other != kind) {
        return Err(Failure::Usage("wait for objects of one kind at a time".to_string()));
    }
    let names: Vec<Name> = objects.into_iter().map(|(_, name)| name).collect();
    let condition = match (args.condition, kind) {
        (Some(condition), _) => condition,
        (None, Kind::Job | Kind::Schedule) => {
            return args.timeout.limit(newest_runs_end(client, format, kind, &names)).await;
        }
        (None, Kind::Node | Kind::Trigger) => Condition::parse("state=ok").map_err(Failure::Usage)?,
        (None, _) => {
            let hosts = "For the hosts of a cluster, use `rscaler wait hosts --cluster NAME`";
            return Err(Failure::Usage(format!("{} have no state: give --for. {hosts}", kind::plural(kind))));
        }
    };
    args.timeout.limit(holds(client, kind, &names, &condition)).await?;
    if format != Format::Table {
        return output::items(format, &names, &[]);
    }
    names.iter().try_for_each(|name| output::say(&format!("{kind}/{name} condition met")))
}

async fn newest_runs_end(client: &Client, format: Format, kind: Kind, names: &[Name]) -> Done {
    for name in names {
        client.get::<Value>(kind, name.as_str()).await?;
        let newest = newest_runs(client, kind, name, 1).await?.unwrap_or_default().pop();
        let id =
            newest.ok_or_else(|| Failure::Failed(format!("{kind}/{name} has no run to wait for")))?.base.id;
        eprintln!("run {id}");
        run::show(client, format, id, true).await?;
    }
    Ok(())
}

/// Returns when the condition holds for all objects at once. Meanwhile it tells of the first object that it waits for.
async fn holds(client: &Client, kind: Kind, names: &[Name], condition: &Condition) -> Done {
    let mut told = String::new();
    loop {
        let mut objects: Vec<Value> = client.list(kind, None, ITEMS_MAX).await?;
        live::add(client, kind, &mut objects).await?;
        let objects: HashMap<String, &Value> = objects.iter().map(|it| (field(it, "name"), it)).collect();
        if let Condition::Field { name, value, .. } = condition {
            if name == "state" {
                live::check_state(kind, value)?;
            }
            check_field(name, objects.values().copied())?;
            // A mistyped name must not be waited for.
            for missing in names.iter().filter(|name| !objects.contains_key(name.as_str())) {
                client.get::<Value>(kind, missing.as_str()).await?;
            }
        }
        let why_not = |name: &Name| {
            Some(format!(
                "waiting: {kind}/{name} {}",
                condition.why_not(objects.get(name.as_str()).copied())?
            ))
        };
        let Some(why) = names.iter().find_map(why_not) else { return Ok(()) };
        if why != told {
            eprintln!("{}", printable(&why));
            told = why;
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Refuses a field that no object has, if one has a similar field. Any other field may be empty now, and get its value later.
fn check_field<'a>(path: &str, objects: impl Iterator<Item = &'a Value>) -> Done {
    let field = path.trim_start_matches(['{', '.']).split(['.', '[', '}']).next().unwrap_or_default();
    let known: Vec<&str> =
        objects.filter_map(Value::as_object).flat_map(|it| it.keys()).map(String::as_str).collect();
    // `cluster` is no slip for `clusters`, because a kind may have both.
    let is_known = known.iter().any(|it| it.trim_end_matches('s') == field.trim_end_matches('s'));
    match suggest::did_you_mean(field, known) {
        Some(similar) if !is_known => Err(Failure::Usage(format!("there is no field `{field}`: {similar}"))),
        _ => Ok(()),
    }
}
