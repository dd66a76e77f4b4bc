//! Converts a [`Node`] to JSON according to the type that each field accepts. The types come from the schema of the kind, so a new field
//! needs no code here.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use rscaler_model::Kind;
use serde_json::{Map, Number, Value, json};
use utoipa::ToSchema;

use super::tree::{Content, Node};
use rscaler_types::Resource;

static KINDS: LazyLock<BTreeMap<Kind, Shape>> =
    LazyLock::new(|| Kind::ALL.into_iter().map(|kind| (kind, shape_of(kind))).collect());
/// The shape of a field that is not in the schema.
static UNKNOWN: LazyLock<Shape> = LazyLock::new(Shape::default);
static TEXT: LazyLock<Shape> = LazyLock::new(|| Shape { takes_text: true, ..Shape::default() });

/// Returns the types that the fields of a kind accept.
fn shape_of(kind: Kind) -> Shape {
    match kind {
        Kind::Cluster => Shape::of::<Resource<rscaler_types::Cluster>>(),
        Kind::Node => Shape::of::<Resource<rscaler_types::Node>>(),
        Kind::SshProfile => Shape::of::<Resource<rscaler_types::SshProfile>>(),
        Kind::JvmProfile => Shape::of::<Resource<rscaler_types::JvmProfile>>(),
        Kind::Counter => Shape::of::<Resource<rscaler_types::Counter>>(),
        Kind::Trigger => Shape::of::<Resource<rscaler_types::Trigger>>(),
        Kind::Schedule => Shape::of::<Resource<rscaler_types::Schedule>>(),
        Kind::Job => Shape::of::<Resource<rscaler_types::Job>>(),
        Kind::Action => Shape::of::<Resource<rscaler_types::Action>>(),
        Kind::Project => Shape::of::<Resource<rscaler_types::Project>>(),
        Kind::Dashboard => Shape::of::<Resource<rscaler_types::Dashboard>>(),
        Kind::BackupPlan => Shape::of::<Resource<rscaler_types::BackupPlan>>(),
        Kind::RemoteStore => Shape::of::<Resource<rscaler_types::RemoteStore>>(),
        Kind::File => Shape::of::<Resource<rscaler_types::File>>(),
        Kind::Secret => Shape::of::<Resource<rscaler_types::Secret>>(),
        Kind::User => Shape::of::<Resource<rscaler_types::User>>(),
        Kind::Token => Shape::of::<Resource<rscaler_types::Token>>(),
        Kind::Group => Shape::of::<Resource<rscaler_types::Group>>(),
        Kind::IdentityProvider => Shape::of::<Resource<rscaler_types::IdentityProvider>>(),
        Kind::MaintenanceWindow => Shape::of::<Resource<rscaler_types::MaintenanceWindow>>(),
        Kind::Ec2Profile => Shape::of::<Resource<rscaler_types::Ec2Profile>>(),
        Kind::ScalingPolicy => Shape::of::<Resource<rscaler_types::ScalingPolicy>>(),
        Kind::MachineProfile => Shape::of::<Resource<rscaler_types::MachineProfile>>(),
    }
}

impl Node {
    /// The document as JSON, for the kind that its field `kind` names.
    pub fn to_document(&self) -> Value {
        let kind = Kind::ALL.into_iter().find(|kind| self.text_of("kind") == Some(kind.as_str()));
        kind.map_or_else(|| UNKNOWN.convert(self), |kind| self.to_document_of(kind))
    }

    /// The document as JSON, for this kind.
    pub fn to_document_of(&self, kind: Kind) -> Value {
        KINDS[&kind].convert(self)
    }

    /// The merge patch as JSON, for the document `present`. It keeps its nulls, which remove fields.
    pub fn to_patch(&self, kind: Kind, present: &Value) -> Value {
        let shape = KINDS[&kind].of_type(self.text_of("type").or(present["type"].as_str()));
        shape.patch(self)
    }
}

/// The type of value that a field accepts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    Text,
    /// A text or a map, such as a script or the name of its file.
    TextOrMap,
    List,
}

/// The form of the field at `path` in the documents of a kind. `None` if it is a list for one type of the kind, and not for another.
pub fn form_of(kind: Kind, path: &[&str]) -> Option<Form> {
    let shapes = KINDS[&kind].at(path);
    let takes_text = shapes.iter().any(|shape| shape.takes_text);
    let takes_list = shapes.iter().any(|shape| shape.items.is_some());
    let takes_map = shapes.iter().any(|shape| shape.takes_map());
    match (takes_text, takes_list, takes_map) {
        (true, false, false) => Some(Form::Text),
        (true, false, true) => Some(Form::TextOrMap),
        (false, true, false) => Some(Form::List),
        _ => None,
    }
}

/// Reads `true` and `false`, `yes` and `no`, `y` and `n`, `on` and `off`, in any case.
pub fn parse_flag(text: &str) -> Option<bool> {
    if is_among(text, ["true", "yes", "y", "on"]) {
        return Some(true);
    }
    is_among(text, ["false", "no", "n", "off"]).then_some(false)
}

fn is_among(text: &str, words: [&str; 4]) -> bool {
    words.iter().any(|word| text.eq_ignore_ascii_case(word))
}

/// Describes the values that a place in a document accepts. If the place accepts several forms, the shape includes all of them.
#[derive(Default)]
struct Shape {
    takes_null: bool,
    takes_text: bool,
    takes_flag: bool,
    takes_number: bool,
    /// Whether the field holds conditions on labels. The schema calls them a text, but users may write them as a map.
    is_about_labels: bool,
    /// Whether this is the value of a parameter. `True` then becomes the text `true`, and an empty value stays null, because it might
    /// mean the default.
    is_argument: bool,
    /// Whether the value is an Ansible variable or is nested in one. Ansible reads `yes` and `off` as booleans.
    is_of_ansible: bool,
    /// Whether empty fields are kept. Leaving one out would change the object's meaning: a selector or a grant would match more hosts.
    keeps_empty_fields: bool,
    items: Option<Box<Shape>>,
    fields: BTreeMap<String, Shape>,
    /// The shape of the values, if this is a map with arbitrary keys.
    entries: Option<Box<Shape>>,
    /// The shape for each value of the field `type`, if that field decides which other fields the object has.
    types: BTreeMap<String, Shape>,
}

impl Shape {
    fn of<T: ToSchema>() -> Shape {
        let mut named = Vec::new();
        T::schemas(&mut named);
        let named = named.into_iter().map(|(name, schema)| (name, json!(schema))).collect();
        Shape::new(&json!(T::schema()), &named)
    }

    fn new(schema: &Value, named: &Map<String, Value>) -> Shape {
        let mut shape = Shape::default();
        if schema["readOnly"] != true {
            shape.add(schema, named);
        }
        shape
    }

    fn add(&mut self, schema: &Value, named: &Map<String, Value>) {
        if let Some(name) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()) {
            self.is_argument |= name == "Argument";
            self.keeps_empty_fields |= name == "Grant";
            self.is_of_ansible |= name == "ExtraVars";
            self.add(named.get(name).unwrap_or(&Value::Null), named);
        }
        let forms = schema["oneOf"].as_array().map_or(&[][..], Vec::as_slice);
        self.keeps_empty_fields |= forms.iter().filter(|form| form["type"] != "null").count() > 1;
        for form in forms {
            match form["properties"]["type"]["enum"][0].as_str() {
                Some(name) => self.types.entry(name.to_string()).or_default().add(form, named),
                None => self.add(form, named),
            }
        }
        let types = schema["type"].as_array().map_or(std::slice::from_ref(&schema["type"]), Vec::as_slice);
        self.takes_null |= has_type(types, "null");
        self.takes_text |= has_type(types, "string");
        self.takes_flag |= has_type(types, "boolean");
        self.takes_number |= has_type(types, "integer") || has_type(types, "number");
        if has_type(types, "array") {
            self.items = Some(Box::new(Shape::new(&schema["items"], named)));
        }
        if schema["additionalProperties"].is_object() {
            self.entries = Some(Box::new(Shape::new(&schema["additionalProperties"], named)));
        }
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            let is_about_labels = name.ends_with("labels");
            self.fields.insert(name.clone(), Shape { is_about_labels, ..Shape::new(field, named) });
        }
    }

    fn of_type(&self, name: Option<&str>) -> &Shape {
        name.and_then(|name| self.types.get(name)).unwrap_or(self)
    }

    fn takes_map(&self) -> bool {
        self.is_about_labels || self.entries.is_some() || self.fields.len() + self.types.len() > 0
    }

    /// The shapes of the field at `path`: one for each type that has it.
    fn at(&self, path: &[&str]) -> Vec<&Shape> {
        let Some((name, rest)) = path.split_first() else { return vec![self] };
        let own = self.fields.get(*name).or(self.entries.as_deref());
        let of_types = self.types.values().flat_map(|shape| shape.at(path));
        own.into_iter().flat_map(|field| field.at(rest)).chain(of_types).collect()
    }

    fn field(&self, name: &str) -> &Shape {
        // Conditions on labels are a text in the schema, but may be written as a map.
        let otherwise: &Shape = if self.takes_text { &TEXT } else { &UNKNOWN };
        self.fields.get(name).or(self.entries.as_deref()).unwrap_or(otherwise)
    }

    fn convert(&self, node: &Node) -> Value {
        if node.is_null() {
            return Value::Null;
        }
        if self.is_of_ansible {
            return as_ansible_reads(node);
        }
        if let Some(item) = self.items.as_deref().filter(|item| !self.takes_text && item.is_one(node)) {
            return Value::Array(vec![item.convert(node)]);
        }
        match &*node.content {
            Content::Plain(text) => self.parsed(text).unwrap_or_else(|| self.plain(text)),
            Content::Text(text) => self.parsed(text).unwrap_or_else(|| text.as_str().into()),
            Content::List(items) => {
                let shape = self.items.as_deref().unwrap_or(&UNKNOWN);
                items.iter().map(|item| shape.convert(item)).collect()
            }
            Content::Map(fields) => self.of_type(node.text_of("type")).object(fields),
        }
    }

    /// Whether `node` is certainly a single list item of this shape. Texts such as `a, b` and `-l -a` are not, because they may be meant
    /// as two items.
    fn is_one(&self, node: &Node) -> bool {
        match &*node.content {
            Content::Plain(text) | Content::Text(text) => {
                self.takes_text && !text.is_empty() && !text.contains(|c: char| c == ',' || c.is_whitespace())
            }
            Content::Map(fields) => !fields.is_empty() && self.fields.len() + self.types.len() > 0,
            Content::List(_) => false,
        }
    }

    fn object(&self, fields: &BTreeMap<String, Node>) -> Value {
        let mut object = Map::new();
        for (name, node) in fields {
            let shape = self.field(name);
            let is_left_out = self.fields.contains_key(name) && !self.keeps_empty_fields && !shape.takes_null;
            let is_empty_text = self.entries.is_some() && shape.takes_text && !shape.is_argument;
            let value = match &*node.content {
                _ if is_left_out && node.is_null() => continue,
                Content::Plain(text) if is_empty_text && text.is_empty() => "".into(),
                _ => shape.convert(node),
            };
            object.insert(name.clone(), value);
        }
        object.into()
    }

    fn patch(&self, node: &Node) -> Value {
        match &*node.content {
            Content::Map(fields) if self.items.is_none() && !self.is_of_ansible => {
                fields.iter().map(|(name, node)| (name.clone(), self.field(name).patch(node))).collect()
            }
            _ => self.convert(node),
        }
    }

    /// Parses a scalar, quoted or not, as a boolean or a number if the field accepts that type.
    fn parsed(&self, text: &str) -> Option<Value> {
        match self {
            Shape { takes_flag: true, .. } => parse_flag(text).map(Value::Bool),
            Shape { takes_number: true, .. } => number(text).map(without_point).map(Value::Number),
            _ => None,
        }
    }

    /// Converts a scalar without quotes. If the field takes no text, a number is converted only if it prints exactly as it was typed,
    /// because a newer peer may know the field and need the original text.
    fn plain(&self, text: &str) -> Value {
        match text {
            _ if self.takes_text && !self.is_argument => text.into(),
            "true" | "True" | "TRUE" => true.into(),
            "false" | "False" | "FALSE" => false.into(),
            _ => match number(text) {
                Some(number) if !self.takes_text && number.to_string() == text => number.into(),
                _ => text.into(),
            },
        }
    }
}

fn has_type(types: &[Value], name: &str) -> bool {
    types.iter().any(|one| one.as_str() == Some(name))
}

fn as_ansible_reads(node: &Node) -> Value {
    match &*node.content {
        _ if node.is_null() => Value::Null,
        // Ansible reads `y` and `n` as texts, not as booleans.
        Content::Plain(text)
            if text.len() > 1
                && let Some(flag) = parse_flag(text) =>
        {
            flag.into()
        }
        Content::Plain(_) | Content::Text(_) => UNKNOWN.convert(node),
        Content::List(items) => items.iter().map(as_ansible_reads).collect(),
        Content::Map(fields) => {
            fields.iter().map(|(name, node)| (name.clone(), as_ansible_reads(node))).collect()
        }
    }
}

/// Converts `2.0` to `2`, because some programs write whole numbers with a decimal point.
fn without_point(number: Number) -> Number {
    number.to_string().strip_suffix(".0").and_then(|whole| whole.parse().ok()).unwrap_or(number)
}

/// A finite number of YAML or JSON. `022` does not count as a number, because it is octal in YAML 1.1 and decimal elsewhere.
fn number(text: &str) -> Option<Number> {
    let Ok(number) = text.parse::<serde_norway::Number>() else { return text.parse().ok() };
    let whole = number.as_u64().map(Number::from).or(number.as_i64().map(Number::from));
    whole.or_else(|| Number::from_f64(number.as_f64()?))
}
