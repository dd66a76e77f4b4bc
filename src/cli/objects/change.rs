//! `create`, `patch`, `label`, `enable` and `disable`: changes that need no file and no editor.

use std::path::PathBuf;

use clap::Args;
use rscaler_client::Client;
use rscaler_documents::{Form, form_of};
use rscaler_types::{ApplyOptions, Kind, Name};
use serde_json::{Map, Value, json};

use super::selection::{Selection, Subject, SubjectParser};
use super::sources::Sources;
use super::{kind, print_applied};
use crate::complete;
use crate::failure::{Done, Failure, field_of};
use crate::output::{self, Format};
use crate::repeated::{self, Winner};

/// The kinds that have the field `enabled`.
pub(crate) const CAN_BE_DISABLED: [Kind; 2] = [Kind::Trigger, Kind::Schedule];

#[derive(Args, Debug)]
pub struct CreateArgs {
    /// The kind of the object, or KIND/NAME
    #[arg(required_unless_present = "files", value_parser = SubjectParser::OneKind, add = complete::kinds())]
    kind: Option<Subject>,
    /// The name, and then the fields, which `rscaler explain KIND` lists. Write a list as [a,b] and a map as {a: b}
    #[arg(value_name = "NAME | FIELD=VALUE")]
    words: Vec<String>,
    /// Create the objects of these YAML or JSON files; `-` is standard input
    #[arg(short, long = "file", num_args = 1.., value_name = "FILE", conflicts_with = "kind")]
    files: Vec<PathBuf>,
    /// Show what would be created, without creating it
    #[arg(long)]
    dry_run: bool,
}

#[derive(Args, Debug)]
pub struct PatchArgs {
    /// The kind of the object, or KIND/NAME
    #[arg(value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Subject,
    /// The name, and then the fields to set. FIELD= without a value removes the field
    #[arg(value_name = "NAME | FIELD=VALUE", add = complete::objects())]
    words: Vec<String>,
    /// A merge patch in JSON or YAML, instead of fields
    #[arg(short, long)]
    patch: Option<String>,
    /// Show what would change, without changing it
    #[arg(long)]
    dry_run: bool,
}

#[derive(Args, Debug)]
pub struct LabelArgs {
    /// The kind of the objects, or KIND/NAME
    #[arg(value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Subject,
    /// The names, and then the changes: KEY=VALUE sets a label, and KEY- removes it
    #[arg(required = true, value_name = "NAME | KEY=VALUE | KEY-", add = complete::objects())]
    words: Vec<String>,
    /// Also replace labels that have another value
    #[arg(long)]
    overwrite: bool,
    /// Change all objects of the kind
    #[arg(long)]
    all: bool,
    /// Show what would change, without changing it
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    selection: Selection,
}

#[derive(Args, Debug)]
pub struct SwitchArgs {
    /// `trigger` or `schedule`, or KIND/NAME
    #[arg(value_parser = SubjectParser::OneKind, add = complete::objects())]
    kind: Subject,
    /// The names of the objects
    #[arg(value_name = "NAME", add = complete::objects())]
    names: Vec<String>,
    /// Change all objects of the kind
    #[arg(long, conflicts_with = "names")]
    all: bool,
    /// Show what would change, without changing it
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    selection: Selection,
}

/// Runs `rscaler create`. Unlike `apply`, it fails if an object exists.
pub(crate) async fn create(client: &Client, format: Format, args: CreateArgs) -> Done {
    let sources = Sources::read(&args.files)?;
    let mut documents = sources.documents();
    if let Some(subject) = &args.kind {
        let (kind, name, mut fields) = object_and_fields(subject, &args.words)?;
        fields.extend([("kind".to_string(), json!(kind.as_str())), ("name".to_string(), json!(name))]);
        documents.push(typed(&fields.into())?.to_document());
    }
    let explain = |error: rscaler_client::Error| match args.kind {
        Some(_) => Failure::from(error).naming(field_in_document),
        None => sources.explain(Failure::from(error)),
    };
    let apply = async |documents: &[Value], dry_run| {
        let options = ApplyOptions { dry_run, ..ApplyOptions::default() };
        client.apply_values(documents, &options).await.map_err(explain)
    };
    let plan = apply(&documents, true).await?;
    // A host that scaling has removed is left out of this plan, with version 0.
    if let Some(old) = plan.changes.iter().find(|change| change.effect != "created" && change.version > 0) {
        return Err(Failure::Failed(format!(
            "{}/{} exists already, so nothing was created: change it with `apply`, `edit` or `patch`",
            old.kind, old.name
        )));
    }
    // As in kubectl, `--dry-run -o yaml` prints the document, which the user can take as the first draft of a file.
    if let (Some(subject), true, Format::Yaml) = (&args.kind, args.dry_run, format) {
        return output::documents(&[kind::document(subject.kind(), &documents[0])]);
    }
    // Version 0 asks for a new object. So a host that scaling has removed is added again, and objects that others have created meanwhile
    // are not replaced.
    for fields in documents.iter_mut().filter_map(Value::as_object_mut) {
        fields.insert("version".to_string(), json!(0));
    }
    print_applied(format, &apply(&documents, args.dry_run).await?)
}

pub(crate) async fn patch(client: &Client, format: Format, args: PatchArgs) -> Done {
    let (kind, name, fields) = object_and_fields(&args.kind, &args.words)?;
    let patch = match (&args.patch, fields.is_empty()) {
        (Some(text), true) => parse(text)?,
        (None, false) => typed(&fields.into())?,
        _ => return Err(Failure::Usage("give either FIELD=VALUE or --patch".to_string())),
    };
    let before: Value = client.get(kind, name.as_str()).await?;
    let patch = patch.to_patch(kind, &before);
    let objects = [(kind, before)];
    if args.dry_run {
        return preview(client, format, &objects, &patch).await;
    }
    send(client, format, &objects, &patch, "patched").await
}

pub(crate) async fn label(client: &Client, format: Format, args: LabelArgs) -> Done {
    let mut names = Vec::new();
    let mut labels = Vec::new();
    for word in args.words {
        if word.split_once(',').is_some_and(|(_, rest)| rest.contains('=') || rest.ends_with('-')) {
            let apart = word.replace(',', " ");
            return Err(Failure::Usage(format!("`{word}`: put spaces between labels, as in `{apart}`")));
        }
        match (word.split_once('='), word.strip_suffix('-')) {
            (Some((key, value)), _) => labels.push((key.to_string(), Value::from(value))),
            (None, Some(key)) => labels.push((key.to_string(), Value::Null)),
            (None, None) => names.push(word),
        }
    }
    repeated::warn("the label", &labels, Winner::Last);
    let labels = Map::from_iter(labels);
    if labels.is_empty() {
        return Err(Failure::Usage("give KEY=VALUE to set a label, or KEY- to remove it".to_string()));
    }
    let objects = read_chosen(client, &args.kind, &names, &args.selection, args.all).await?;
    if !args.overwrite {
        check_no_label_is_replaced(&objects, &labels)?;
    }
    let effect = if labels.values().all(Value::is_null) { "unlabeled" } else { "labeled" };
    let patch = json!({"labels": labels});
    if args.dry_run {
        return preview(client, format, &objects, &patch).await;
    }
    send(client, format, &objects, &patch, effect).await
}

fn check_no_label_is_replaced(objects: &[(Kind, Value)], labels: &Map<String, Value>) -> Done {
    for (kind, object) in objects {
        for (key, value) in labels.iter().filter(|(_, value)| !value.is_null()) {
            if let Some(old) = object["labels"][key].as_str().filter(|old| value != old) {
                let name = output::field(object, "name");
                return Err(Failure::Failed(format!(
                    "{kind}/{name} has the label {key}={old}, so nothing was changed: --overwrite replaces it"
                )));
            }
        }
    }
    Ok(())
}

/// Runs `rscaler enable` or `rscaler disable`.
pub(crate) async fn set_enabled(client: &Client, format: Format, args: SwitchArgs, enabled: bool) -> Done {
    let named = args.kind.objects(&args.names)?;
    let mut kinds = named.iter().map(|(kind, _)| *kind).chain([args.kind.kind()]);
    if let Some(kind) = kinds.find(|kind| !CAN_BE_DISABLED.contains(kind)) {
        return Err(Failure::Usage(format!(
            "only triggers and schedules can be enabled and disabled, not {}. `rscaler mute` holds back alerts",
            kind::plural(kind)
        )));
    }
    let effect = if enabled { "enabled" } else { "disabled" };
    let objects = read_chosen(client, &args.kind, &args.names, &args.selection, args.all).await?;
    let patch = json!({"enabled": enabled});
    if args.dry_run {
        return preview(client, format, &objects, &patch).await;
    }
    send(client, format, &objects, &patch, effect).await
}

/// Reads all objects before the first one is changed, so that a mistyped name changes nothing.
async fn read_chosen(
    client: &Client,
    subject: &Subject,
    names: &[String],
    selection: &Selection,
    all: bool,
) -> Result<Vec<(Kind, Value)>, Failure> {
    let mut objects = Vec::new();
    for (kind, name) in selection.objects_to_change(client, subject, names, all).await? {
        objects.push((kind, client.get(kind, name.as_str()).await?));
    }
    Ok(objects)
}

/// Patches the objects, and prints the `effect` or the new document of each.
async fn send(
    client: &Client,
    format: Format,
    objects: &[(Kind, Value)],
    patch: &Value,
    effect: &str,
) -> Done {
    for (kind, before) in objects {
        let name = output::field(before, "name");
        let (after, warnings) = client.patch_with_warnings(*kind, &name, patch).await?;
        super::warn(&warnings);
        let effect = if after["version"] == before["version"] { "unchanged" } else { effect };
        match format {
            Format::Json => output::object(format, &super::with_kind(*kind, after))?,
            Format::Yaml => {
                output::print_line("---")?;
                output::documents(&[kind::document(*kind, &after)])?;
            }
            _ => output::print_line(&format!("{kind}/{name} {effect}"))?,
        }
    }
    Ok(())
}

/// Prints what a patch would change. The API has a dry run only for `apply`, so the documents are patched here and sent to `apply`.
async fn preview(client: &Client, format: Format, objects: &[(Kind, Value)], patch: &Value) -> Done {
    let mut documents = Vec::new();
    for (kind, before) in objects {
        let mut document = before.clone();
        merge(&mut document, patch);
        if document["name"] != before["name"] {
            return Err(Failure::Failed("the name of an object can't be changed".to_string()));
        }
        documents.push(super::with_kind(*kind, document));
    }
    if documents.is_empty() {
        return Ok(());
    }
    let options = ApplyOptions { dry_run: true, ..ApplyOptions::default() };
    let plan = client.apply_values(&documents, &options).await;
    print_applied(format, &plan.map_err(|error| Failure::from(error).naming(field_in_document))?)
}

/// The field that a pointer into a list of documents means: `/0/port` is `port`.
fn field_in_document(pointer: &str) -> String {
    field_of(pointer.trim_start_matches('/').trim_start_matches(|c: char| c.is_ascii_digit()))
}

/// Applies a merge patch, as RFC 7386 defines it.
fn merge(target: &mut Value, patch: &Value) {
    let Some(changes) = patch.as_object() else { return target.clone_from(patch) };
    let mut fields = target.as_object_mut().map(std::mem::take).unwrap_or_default();
    for (key, change) in changes {
        if change.is_null() {
            fields.remove(key);
        } else {
            merge(fields.entry(key).or_insert(Value::Null), change);
        }
    }
    *target = fields.into();
}

/// Splits the arguments into one object and its fields. Values are texts, except for lists and maps.
fn object_and_fields(
    subject: &Subject,
    words: &[String],
) -> Result<(Kind, Name, Map<String, Value>), Failure> {
    let names: Vec<String> = words.iter().filter(|word| !word.contains('=')).cloned().collect();
    let (kind, name) = match subject.objects(&names)?.as_slice() {
        [object] => object.clone(),
        [] => return Err(Failure::Usage(format!("give the name of the {}", kind::singular(subject.kind())))),
        _ => return Err(Failure::Usage("name one object, and write its fields as FIELD=VALUE".to_string())),
    };
    Ok((kind, name, fields_in(kind, words)?))
}

/// Reads the words that have the form FIELD=VALUE.
pub(crate) fn fields_in(kind: Kind, words: &[String]) -> Result<Map<String, Value>, Failure> {
    repeated::warn_of_words("the field", words);
    let mut fields = Value::Null;
    for (path, text) in words.iter().filter_map(|word| word.split_once('=')) {
        let keys: Vec<&str> = path.split(['.', '[']).collect();
        if let Some(end) = (1..keys.len()).find(|end| form_of(kind, &keys[..*end]) == Some(Form::List)) {
            let list = keys[..end].join(".");
            return Err(Failure::Usage(format!(
                "`{path}`: `{list}` is a list. Give the whole list, as in '{list}=[...]', or use `rscaler edit`"
            )));
        }
        let mut place = &mut fields;
        for key in path.split('.') {
            if !place.is_object() && !place.is_null() {
                return Err(Failure::Usage(format!(
                    "`{path}`: the field before `{key}` has a value already"
                )));
            }
            place = &mut place[key];
        }
        let openers: &[char] = match form_of(kind, &keys) {
            Some(Form::Text) => &[],
            Some(Form::TextOrMap) => &['{'],
            _ => &['[', '{'],
        };
        *place = match text {
            "" => Value::Null,
            _ if text.starts_with(openers) && text.ends_with([']', '}']) => {
                parse(&format!("value: {text}"))?.to_texts()["value"].take()
            }
            _ => text.into(),
        };
    }
    Ok(fields.as_object().cloned().unwrap_or_default())
}

/// Converts a value to a document tree. The schema of a kind then turns its texts into numbers and booleans for the fields that take them.
pub(crate) fn typed(value: &Value) -> Result<rscaler_documents::Node, Failure> {
    parse(&value.to_string())
}

fn parse(text: &str) -> Result<rscaler_documents::Node, Failure> {
    let mut nodes =
        rscaler_documents::parse(text).map_err(|error| invalid_value(text, &error.to_string()))?;
    match nodes.pop() {
        Some(node) if nodes.is_empty() => Ok(node),
        _ => Err(invalid_value(text, "one value is needed")),
    }
}

fn invalid_value(text: &str, why: &str) -> Failure {
    Failure::Usage(format!("`{}`: {why}", output::shortened(text, 60)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn fields(object: &str, word: &str) -> Result<Value, String> {
        let subject = SubjectParser::OneKind.read(object).map_err(|error| error.to_string())?;
        let read = object_and_fields(&subject, &[word.to_string()]);
        read.map(|(_, _, fields)| fields.into()).map_err(|failure| failure.message().unwrap())
    }

    #[test]
    fn brackets_are_a_list_only_where_the_field_takes_one() {
        assert_eq!(fields("action/a", "script=[ -f /x ]"), Ok(json!({"script": "[ -f /x ]"})));
        assert_eq!(fields("host/a", "labels.rack=[a]"), Ok(json!({"labels": {"rack": "[a]"}})));
        assert_eq!(fields("host/a", "labels={rack: a}"), Ok(json!({"labels": {"rack": "a"}})));
        assert_eq!(fields("job/a", "steps=[{action: b}]"), Ok(json!({"steps": [{"action": "b"}]})));
        for word in ["steps.0.action=b", "steps[0].action=b"] {
            assert!(fields("trigger/a", word).unwrap_err().contains("`steps` is a list"), "{word}");
        }
    }

    #[test]
    fn a_field_that_is_text_for_another_type_can_be_a_list() {
        assert_eq!(fields("action/a", "to=[ops@example.com]"), Ok(json!({"to": ["ops@example.com"]})));
        assert_eq!(fields("action/a", "to=/etc/motd"), Ok(json!({"to": "/etc/motd"})));
    }

    #[test]
    fn conditions_on_labels_can_be_a_map() {
        for field in ["node_labels", "alert_labels"] {
            let read = fields("maintenance-window/a", &format!("{field}={{zone: b}}"));
            assert_eq!(read, Ok(json!({field: {"zone": "b"}})));
        }
    }
}
