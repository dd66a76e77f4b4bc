//! Finds what a newer OpenAPI document breaks for the clients of an older one.

use std::collections::BTreeSet;

use serde_json::Value;

use super::Breaks;

/// The breaking changes from `old` to `new`. Additions are none, unless a request must contain them.
pub(super) fn breaks(old: &Value, new: &Value) -> Breaks {
    let mut comparison = Comparison { old, new, breaks: Breaks::new(), compared: BTreeSet::new() };
    for (path, operations) in entries(&old["paths"]) {
        for (method, operation) in entries(operations) {
            let route = format!("{} {path}", method.to_uppercase());
            let place = Place { path: route.clone(), name: route };
            comparison.operation(&place, operation, &new["paths"][path][method]);
        }
    }
    comparison.breaks
}

/// Who writes a value. A request may allow more than before; a response must not surprise its reader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Flow {
    Request,
    Response,
}

/// A part of the interface.
struct Place {
    /// Where it is, such as `Task.id` or `GET /api/v1/tasks parameter run`.
    path: String,
    /// The innermost route, parameter or field in the path.
    name: String,
}

impl Place {
    /// A part that has no name of its own, such as a response or the items of a list.
    fn part(&self, suffix: &str) -> Place {
        Place { path: format!("{}{suffix}", self.path), name: self.name.clone() }
    }

    fn parameter(&self, parameter: &Value) -> Place {
        let name = text(&parameter["name"]);
        Place { path: format!("{} parameter {name}", self.path), name: name.to_string() }
    }
}

/// One alternative of a schema, with a single JSON type.
#[derive(Clone, Copy)]
struct Form<'a> {
    /// The component that it is, if it is an object with a name of its own.
    name: Option<&'a str>,
    json_type: &'a str,
    schema: &'a Value,
}

struct Comparison<'a> {
    old: &'a Value,
    new: &'a Value,
    breaks: Breaks,
    /// Components that were compared, by their addresses. Many routes share them, and they may contain themselves.
    compared: BTreeSet<(Flow, *const Value, Vec<*const Value>)>,
}

impl<'a> Comparison<'a> {
    fn report(&mut self, flow: Flow, place: &Place, what: &str) {
        let side = if flow == Flow::Request { "request" } else { "response" };
        self.breaks.insert(format!("{side} {}: {what}", place.path), place.name.clone());
    }

    fn operation(&mut self, place: &Place, old: &'a Value, new: &'a Value) {
        if new.is_null() {
            return self.report(Flow::Request, place, "gone");
        }
        let rank = |role: &Value| ["viewer", "operator", "admin"].iter().position(|known| role == known);
        let before = &old["x-role"];
        let now = &new["x-role"];
        // Each viewer may query, and each operator may push.
        let is_included = now == "query" && rank(before).is_some() || now == "push" && rank(before) > Some(0);
        let is_lower = now.is_null()
            || is_included
            || rank(now).zip(rank(before)).is_some_and(|(now, before)| now < before);
        if now != before && !is_lower {
            self.report(Flow::Request, place, &format!("now needs the role {now}"));
        }
        self.parameters(place, items(&old["parameters"]), items(&new["parameters"]));
        if new["requestBody"]["required"] == true && old["requestBody"]["required"] != true {
            self.report(Flow::Request, place, "now needs a body");
        }
        self.content(Flow::Request, place, &old["requestBody"], &new["requestBody"]);
        for (status, response) in entries(&old["responses"]) {
            let place = place.part(&format!(" {status}"));
            match new["responses"].get(status) {
                Some(now) => self.content(Flow::Response, &place, response, now),
                None => self.report(Flow::Response, &place, "gone"),
            }
        }
    }

    fn parameters(&mut self, place: &Place, old: &'a [Value], new: &'a [Value]) {
        let same = |a: &Value, b: &Value| a["name"] == b["name"] && a["in"] == b["in"];
        for before in old {
            match new.iter().find(|now| same(before, now)) {
                Some(now) => {
                    self.schema(Flow::Request, &place.parameter(before), &before["schema"], &[&now["schema"]])
                }
                None => self.report(Flow::Request, &place.parameter(before), "gone"),
            }
        }
        for now in new.iter().filter(|now| now["required"] == true) {
            if !old.iter().any(|before| same(before, now) && before["required"] == true) {
                self.report(Flow::Request, &place.parameter(now), "now required");
            }
        }
    }

    fn content(&mut self, flow: Flow, place: &Place, old: &'a Value, new: &'a Value) {
        for (media_type, before) in entries(&old["content"]) {
            match new["content"].get(media_type) {
                Some(now) => self.schema(flow, place, &before["schema"], &[&now["schema"]]),
                None => self.report(flow, &place.part(&format!(" {media_type}")), "gone"),
            }
        }
    }

    /// Compares a schema with the alternatives that have taken its place.
    fn schema(&mut self, flow: Flow, place: &Place, old: &'a Value, new: &[&'a Value]) {
        let before = forms(self.old, old);
        let now: Vec<Form> = new.iter().flat_map(|schema| forms(self.new, schema)).collect();
        if flow == Flow::Request
            && let Some(value) = default(self.old, old)
            && !new.iter().any(|schema| default(self.new, schema) == Some(value))
        {
            self.report(flow, place, &format!("the default is no longer {value}"));
        }
        if flow == Flow::Response {
            for form in now.iter().filter(|now| !before.iter().any(|before| before.includes(now))) {
                self.report(flow, place, &format!("may now be {}", form.json_type));
            }
        }
        for form in before {
            let fitting: Vec<&Value> =
                now.iter().filter(|now| now.includes(&form)).map(|now| now.schema).collect();
            if fitting.is_empty() {
                if flow == Flow::Request {
                    self.report(flow, place, &format!("no longer takes {}", form.json_type));
                }
            } else if form.json_type == "object" {
                self.object(flow, place, form, fitting);
            } else if form.json_type != "null" {
                self.values(flow, place, form.schema, &fitting);
                self.members(flow, place, form.schema, &fitting);
            }
        }
    }

    /// Compares listed values, bounds and formats.
    fn values(&mut self, flow: Flow, place: &Place, old: &Value, new: &[&Value]) {
        if new.iter().all(|now| now["enum"].is_array()) {
            if flow == Flow::Request && !old["enum"].is_array() {
                self.report(flow, place, "now takes only listed values");
            }
            for value in items(&old["enum"]) {
                if !new.iter().any(|now| items(&now["enum"]).contains(value)) {
                    let name = value.as_str().map_or_else(|| place.name.clone(), String::from);
                    let place = Place { path: place.path.clone(), name };
                    self.report(flow, &place, &format!("the value {value} is gone"));
                }
            }
        }
        if old["format"].is_string() && new.iter().all(|now| now["format"] != old["format"]) {
            self.report(flow, place, &format!("the format is no longer {}", old["format"]));
        }
        for keyword in ["minimum", "minLength", "minItems", "maximum", "maxLength", "maxItems", "pattern"] {
            let is_narrower = |now: &&Value| match (old[keyword].as_f64(), now[keyword].as_f64()) {
                (Some(before), Some(now)) if keyword.starts_with("min") => now > before,
                (Some(before), Some(now)) => now < before,
                _ => !now[keyword].is_null() && now[keyword] != old[keyword],
            };
            if flow == Flow::Request && new.iter().all(is_narrower) {
                self.report(flow, place, &format!("`{keyword}` allows less"));
            }
        }
    }

    /// Compares the items of arrays and tuples, and the values of maps.
    fn members(&mut self, flow: Flow, place: &Place, old: &'a Value, new: &[&'a Value]) {
        let of_tuple = (0..items(&old["prefixItems"]).len()).map(|index| format!("/prefixItems/{index}"));
        for pointer in of_tuple.chain(["/items", "/additionalProperties"].map(String::from)) {
            let member = |schema: &'a Value| schema.pointer(&pointer).filter(|member| member.is_object());
            let now: Vec<&Value> = new.iter().copied().filter_map(member).collect();
            if let Some(before) = member(old)
                && !now.is_empty()
            {
                self.schema(flow, &place.part("[]"), before, &now);
            }
        }
    }

    fn object(&mut self, flow: Flow, place: &Place, old: Form<'a>, mut new: Vec<&'a Value>) {
        let fields = &old.schema["properties"];
        let tags = tags_of(self.old, old.schema);
        if new.len() > 1 {
            // Alternatives are told apart by their field `type`, or else by the fields that they have.
            new.retain(|now| match tags_of(self.new, now) {
                theirs if !tags.is_empty() && !theirs.is_empty() => !tags.is_disjoint(&theirs),
                _ if fields.is_null() => now["properties"].is_null(),
                _ => entries(fields).any(|(field, _)| now["properties"].get(field).is_some()),
            });
        }
        let addresses = new.iter().map(|now| std::ptr::from_ref(*now)).collect();
        if old.name.is_some() && !self.compared.insert((flow, std::ptr::from_ref(old.schema), addresses)) {
            return;
        }
        let path = match (old.name, tags.first()) {
            (Some(name), Some(tag)) if tags.len() == 1 => format!("{name}({tag})"),
            (name, _) => name.unwrap_or(&place.path).to_string(),
        };
        let place_of = |field: &str| Place { path: format!("{path}.{field}"), name: field.to_string() };
        for (field, before) in entries(fields) {
            let place = place_of(field);
            let now: Vec<&Value> = new.iter().filter_map(|now| now["properties"].get(field)).collect();
            if now.is_empty() {
                self.report(flow, &place, "gone");
                continue;
            }
            self.schema(flow, &place, before, &now);
            let is_always_there = new.iter().all(|now| requires(now, field));
            if flow == Flow::Response && requires(old.schema, field) && !is_always_there {
                self.report(flow, &place, "may now be absent");
            }
        }
        for field in new.iter().flat_map(|now| items(&now["required"])).map(text) {
            let is_needed = new.iter().all(|now| requires(now, field));
            if flow == Flow::Request && is_needed && !requires(old.schema, field) {
                self.report(flow, &place_of(field), "now required");
            }
        }
        self.members(flow, &Place { path, name: place.name.clone() }, old.schema, &new);
    }
}

impl Form<'_> {
    /// Whether every value of the other's JSON type has this one, too.
    fn includes(&self, other: &Form) -> bool {
        self.json_type == other.json_type
            || self.json_type == "anything"
            || (self.json_type, other.json_type) == ("number", "integer")
    }
}

/// The alternatives of a schema, with references followed.
fn forms<'a>(document: &'a Value, schema: &'a Value) -> Vec<Form<'a>> {
    assert!(schema["allOf"].is_null(), "the comparison does not know `allOf` yet: {schema}");
    if let Some((name, component)) = referred(document, schema) {
        let has_name = component["properties"].is_object() || component["discriminator"].is_object();
        let named = |form: Form<'a>| if has_name { Form { name: Some(name), ..form } } else { form };
        return forms(document, component).into_iter().map(named).collect();
    }
    if let Some(alternatives) = schema.get("oneOf").or(schema.get("anyOf")) {
        return items(alternatives).iter().flat_map(|one| forms(document, one)).collect();
    }
    let types = match &schema["type"] {
        Value::Array(types) => types.iter().map(text).collect(),
        one => vec![one.as_str().unwrap_or("anything")],
    };
    types.into_iter().map(|json_type| Form { name: None, json_type, schema }).collect()
}

fn referred<'a>(document: &'a Value, schema: &'a Value) -> Option<(&'a str, &'a Value)> {
    let name = schema["$ref"].as_str()?.rsplit('/').next()?;
    let component = document["components"]["schemas"].get(name);
    Some((name, component.unwrap_or_else(|| panic!("the document has no component {name}"))))
}

fn default<'a>(document: &'a Value, schema: &'a Value) -> Option<&'a Value> {
    let value = schema.get("default").or_else(|| referred(document, schema)?.1.get("default"));
    value.filter(|value| !value.is_null())
}

/// The values that the field `type` of an object may have, if they are listed.
fn tags_of<'a>(document: &'a Value, object: &'a Value) -> BTreeSet<&'a str> {
    let forms = forms(document, &object["properties"]["type"]);
    forms.iter().flat_map(|form| items(&form.schema["enum"])).map(text).collect()
}

fn requires(object: &Value, field: &str) -> bool {
    items(&object["required"]).iter().any(|required| required == field)
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(array: &Value) -> &[Value] {
    array.as_array().map_or(&[], Vec::as_slice)
}

fn text(string: &Value) -> &str {
    string.as_str().unwrap_or_default()
}

mod tests {
    use serde_json::json;

    use super::*;

    /// Today's document with one value replaced, or removed if the replacement is null.
    fn changed(today: &Value, pointer: &str, replacement: Value) -> Value {
        let mut document = today.clone();
        let (parent, key) = pointer.rsplit_once('/').unwrap();
        let parent = document.pointer_mut(parent).unwrap().as_object_mut().unwrap();
        match replacement {
            Value::Null => assert!(parent.remove(key).is_some(), "{pointer}"),
            value => drop(parent.insert(key.to_string(), value)),
        }
        document
    }

    #[test]
    fn planted_breaks_are_found() {
        let today = serde_json::to_value(rscaler_server::openapi::describe()).unwrap();
        assert_eq!(breaks(&today, &today), Breaks::new());
        let tasks = "/paths/~1api~1v1~1tasks/get";
        let route = "GET /api/v1/tasks";
        let schemas = "/components/schemas";
        let required = json!([{"in": "query", "name": "shard", "required": true}]);
        for (within, pointer, replacement, found, name) in [
            (tasks, "", json!(null), "request GET /api/v1/tasks: gone", route),
            (tasks, "/parameters", json!([]), "request GET /api/v1/tasks parameter run: gone", "run"),
            (
                tasks,
                "/parameters",
                required,
                "request GET /api/v1/tasks parameter shard: now required",
                "shard",
            ),
            (tasks, "/responses/200", json!(null), "response GET /api/v1/tasks 200: gone", route),
            (
                tasks,
                "/x-role",
                json!("admin"),
                "request GET /api/v1/tasks: now needs the role \"admin\"",
                route,
            ),
            (
                schemas,
                "/Task/properties/awaiting_input",
                json!(null),
                "response Task.awaiting_input: gone",
                "awaiting_input",
            ),
            (
                schemas,
                "/Task/properties/id/type",
                json!("string"),
                "response Task.id: may now be string",
                "id",
            ),
            (schemas, "/Task/required", json!([]), "response Task.id: may now be absent", "id"),
            (schemas, "/Login/required", json!(["ttl"]), "request Login.ttl: now required", "ttl"),
            (
                schemas,
                "/SshProfile/properties/port/maximum",
                json!(9),
                "request SshProfile.port: `maximum` allows less",
                "port",
            ),
            (
                schemas,
                "/SshProfile/properties/port/default",
                json!(2),
                "request SshProfile.port: the default is no longer 22",
                "port",
            ),
            (
                schemas,
                "/JvmTransport/enum",
                json!(["rmi"]),
                "request JvmProfile.transport: the value \"jolokia\" is gone",
                "jolokia",
            ),
            // Other types of actions have a field of this name, too.
            (
                schemas,
                "/Action/oneOf/0/properties/args",
                json!(null),
                "request Action(command).args: gone",
                "args",
            ),
            (
                schemas,
                "/Credential/oneOf",
                json!([{"type": "string"}]),
                "request SshProfile.key: no longer takes object",
                "key",
            ),
        ] {
            let breaks = breaks(&today, &changed(&today, &format!("{within}{pointer}"), replacement));
            assert_eq!(breaks.get(found).map(String::as_str), Some(name), "{found}: {breaks:#?}");
        }
    }

    #[test]
    fn additions_break_nothing() {
        let today = serde_json::to_value(rscaler_server::openapi::describe()).unwrap();
        for pointer in ["/paths/~1api~1v1~1tasks/get", "/components/schemas/SshProfile/properties/jump"] {
            assert_eq!(breaks(&changed(&today, pointer, Value::Null), &today), Breaks::new(), "{pointer}");
        }
    }
}
