//! Compares two versions of an object, field by field.

use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_access::caller::Caller;
use rscaler_access::{ADMINISTER, Sight};
use rscaler_handle::Handle;
use rscaler_model::{Event, Meta, Name, Object, Revision, Settings, Spec, StartedStep};
use rscaler_state::State;
use serde_json::{Map, Value, json};

use super::convert::{self, Detail};
use super::credentials::hidden_changes;
use crate::request::Request;
use rscaler_types::Problem;
use rscaler_types::masks::{self, MASK};
use rscaler_types::{Difference, show_arguments};

/// The fields that a person has changed in an event, as the caller may see them.
pub(crate) fn revised_fields(
    handle: &Handle,
    caller: &Caller,
    event: &Event,
) -> Result<Vec<Difference>, Problem> {
    match (&event.revision, event.kind.changed_object()) {
        (Some(Revision::Object(before, after)), Some((_, name))) => {
            let (before, after) = (before.as_ref(), after.as_ref());
            difference(name, before, after, handle.read(|state| sight(caller, state, name, [before, after])))
        }
        (Some(Revision::Object(..)), None) | (None, _) => Ok(Vec::new()),
        (Some(Revision::Settings(both) | Revision::PlaneSettings(both)), _) => {
            Ok(of_settings(&both.0, &both.1))
        }
        (Some(Revision::Steps(steps)), _) => {
            let mut out = Vec::new();
            for (position, step) in steps.iter().enumerate() {
                let mut asked = asked_of(step)?;
                if step.inline.is_some() && !caller.has(ADMINISTER) {
                    masks::mask(&mut asked);
                }
                compare(&format!("/steps/{position}"), &json!({}), &asked, &mut out);
            }
            Ok(out)
        }
    }
}

/// How much the caller sees of both versions of an object.
fn sight(caller: &Caller, state: &State, name: &Name, versions: [Option<&Arc<Object>>; 2]) -> Sight {
    let sights = versions.into_iter().flatten().map(|object| caller.sight_of(state, name, object));
    sights.min().unwrap_or(Sight::Masked)
}

pub(super) fn of_settings(before: &Settings, after: &Settings) -> Vec<Difference> {
    let mut out = Vec::new();
    compare(
        "",
        &json!(rscaler_types::Settings::of(before, 0)),
        &json!(rscaler_types::Settings::of(after, 0)),
        &mut out,
    );
    out
}

/// Returns what a step was asked to run. Empty fields, and fields that only say how to run it, are left out.
fn asked_of(step: &StartedStep) -> Result<Value, Problem> {
    let mut fields = Map::new();
    if let Some(action) = &step.inline {
        let name = Name::new("inline").map_err(|error| Problem::internal(&error))?;
        let object = Arc::new(Object { meta: Meta::default(), spec: Spec::Action(Arc::clone(action)) });
        if let Value::Object(all) = convert::render(&name, &object, Detail::Whole)? {
            fields = all;
        }
        let asked =
            ["script", "command", "args", "env", "stdin", "sudo", "health", "jvm", "mbean", "operation"];
        fields.retain(|field, _| asked.contains(&field.as_str()));
    }
    fields.insert("with".to_string(), json!(show_arguments(&step.with)));
    fields.retain(|_, value| ![Value::Null, json!(false), json!([]), json!({})].contains(value));
    Ok(Value::Object(fields))
}

/// The [`difference`] for the sender of a request.
pub(super) fn difference_for(
    request: &Request,
    name: &Name,
    before: Option<&Arc<Object>>,
    after: Option<&Arc<Object>>,
) -> Result<Vec<Difference>, Problem> {
    let caller = request.caller()?;
    difference(
        name,
        before,
        after,
        request.ctx.handle().read(|state| sight(caller, state, name, [before, after])),
    )
}

/// The fields in which two versions of an object differ; all of them if one is missing. Secrets, and values that are out of sight, are
/// shown as `***`.
fn difference(
    name: &Name,
    before: Option<&Arc<Object>>,
    after: Option<&Arc<Object>>,
    sight: Sight,
) -> Result<Vec<Difference>, Problem> {
    let Some(kind) = before.or(after).map(|object| object.spec.kind()) else { return Ok(Vec::new()) };
    let (old, new) = (written_fields(name, before)?, written_fields(name, after)?);
    let mut out = Vec::new();
    compare("", &old, &new, &mut out);
    // Mask after the comparison, so that a change of a masked value still shows.
    if sight != Sight::Whole {
        let (old, new) = (convert::concealed(kind, old, sight), convert::concealed(kind, new, sight));
        for Difference { pointer, before, after } in &mut out {
            for (side, document) in [(before, &old), (after, &new)] {
                side.iter_mut()
                    .for_each(|value| *value = document.pointer(pointer).map_or(MASK.into(), Value::clone));
            }
        }
    }
    let (Some(before), Some(after)) = (before, after) else { return Ok(out) };
    let hidden = match (&before.spec, &after.spec) {
        (Spec::Secret(before), Spec::Secret(after)) if before != after => vec!["value"],
        (Spec::User(before), Spec::User(after)) if before.password != after.password => vec!["password"],
        (before, after) => hidden_changes(before, after),
    };
    for field in hidden {
        let stars = Some(Value::from(MASK));
        out.push(Difference { pointer: format!("/{field}"), before: stars.clone(), after: stars });
    }
    Ok(out)
}

/// The document of an object, without its name and the fields that rscaler generates.
fn written_fields(name: &Name, object: Option<&Arc<Object>>) -> Result<Value, Problem> {
    let mut value = object.map_or(Ok(json!({})), |object| convert::render(name, object, Detail::Whole))?;
    if let Some(fields) = value.as_object_mut() {
        for made in ["name", "version", "created", "updated", "bytes", "sha256"] {
            fields.remove(made);
        }
    }
    Ok(value)
}

fn compare(pointer: &str, before: &Value, after: &Value, out: &mut Vec<Difference>) {
    if before == after {
        return;
    }
    match (before, after) {
        (Value::Object(old), Value::Object(new)) => {
            for key in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
                let escaped = key.replace('~', "~0").replace('/', "~1");
                compare_part(format!("{pointer}/{escaped}"), old.get(key), new.get(key), out);
            }
        }
        // Compare a dashboard's lists item by item, because they are too long to show. All other lists stay whole, because programs expect
        // that.
        (Value::Array(old), Value::Array(new))
            if ["/rows", "/variables"].iter().any(|prefix| pointer.starts_with(prefix)) =>
        {
            for at in 0..old.len().max(new.len()) {
                compare_part(format!("{pointer}/{at}"), old.get(at), new.get(at), out);
            }
        }
        _ => {
            let pointer = pointer.to_string();
            out.push(Difference { pointer, before: Some(before.clone()), after: Some(after.clone()) });
        }
    }
}

fn compare_part(pointer: String, old: Option<&Value>, new: Option<&Value>, out: &mut Vec<Difference>) {
    match (old, new) {
        (Some(old), Some(new)) => compare(&pointer, old, new, out),
        (old, new) => out.push(Difference { pointer, before: old.cloned(), after: new.cloned() }),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_command_of_a_terminal_is_shown_whole() {
        let action =
            rscaler_model::TerminalAction { command: Some("true\nreboot".to_string()) }.into_action();
        let step = StartedStep { inline: Some(Arc::new(action)), with: Default::default() };
        assert_eq!(asked_of(&step).unwrap(), json!({"command": "true\nreboot"}));
    }

    #[test]
    fn differences_are_listed_field_by_field() {
        let mut out = Vec::new();
        compare(
            "",
            &json!({"a": 1, "b": {"c": [1]}, "d": 1}),
            &json!({"a": 2, "b": {"c": [2]}, "e": 1}),
            &mut out,
        );
        let pointers: Vec<&str> = out.iter().map(|difference| difference.pointer.as_str()).collect();
        assert_eq!(pointers, ["/a", "/b/c", "/d", "/e"]);
        assert_eq!((out[2].before.clone(), out[2].after.clone()), (Some(json!(1)), None));
    }
}
