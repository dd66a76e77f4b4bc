//! The requests that read the attributes of an MBean without an effect on the application.
//!
//! The agent writes an object of an unknown class by calling its getters, and such a getter may take a connection from a pool or
//! change a count. So attributes are chosen by the types that their MBean declares.

use serde_json::{Value, json};

/// How an attribute is read.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Form {
    /// The value contains only numbers and strings, at any depth.
    Open,
    /// The declared type is `Object`, as for the gauges of Kafka and Cassandra. The value is read as text, which calls no getter.
    Undeclared,
    /// It is an atomic value, which is read through the one getter that does not change it.
    Atomic,
    /// A map or a list. Its entries are read as text.
    Entries,
}

/// One request for some attributes of one MBean.
pub(super) struct Part<'a> {
    /// The caller's number for the MBean.
    pub(super) position: usize,
    pub(super) mbean: &'a str,
    form: Form,
    pub(super) attributes: Vec<String>,
}

/// How an attribute of this Java type is read for metrics. `None` if it is not read.
pub(super) fn form(declared: &str) -> Option<Form> {
    let primitive = ["boolean", "byte", "short", "int", "long", "float", "double"];
    let boxed = ["Boolean", "Byte", "Short", "Integer", "Long", "Float", "Double", "String", "Number"];
    match declared.rsplit_once('.') {
        None if primitive.contains(&declared) => Some(Form::Open),
        Some(("java.lang", name)) if boxed.contains(&name) => Some(Form::Open),
        Some(
            ("javax.management.openmbean", _) | ("java.util", "Date") | ("java.util.concurrent", "TimeUnit"),
        ) => Some(Form::Open),
        Some(("java.lang", "Object")) => Some(Form::Undeclared),
        Some(("java.util.concurrent.atomic", "AtomicLong" | "AtomicInteger" | "AtomicBoolean")) => {
            Some(Form::Atomic)
        }
        _ => None,
    }
}

/// Returns how an attribute of this Java type is read for browsing. Unlike metrics, browsing also shows the JDK's collections and its
/// other classes of plain values.
pub(super) fn shown_form(declared: &str) -> Option<Form> {
    if let Some(element) = declared.strip_prefix('[') {
        // An array of objects is `[Ljava.lang.String;`, and one of numbers `[J`.
        let class =
            element.trim_start_matches('[').strip_prefix('L').map(|class| class.trim_end_matches(';'));
        let is_open = class.is_none_or(|class| shown_form(class) == Some(Form::Open));
        return Some(if is_open { Form::Open } else { Form::Entries });
    }
    let collections = ["Map", "List", "Set", "Collection", "Properties", "Hashtable", "Vector"];
    form(declared).or(match declared.rsplit_once('.').unwrap_or(("", declared)) {
        ("", "char") | ("java.lang", "Character") | ("javax.management", "ObjectName") => Some(Form::Open),
        ("java.util" | "java.util.concurrent", name)
            if collections.iter().any(|suffix| name.ends_with(suffix)) =>
        {
            Some(Form::Entries)
        }
        ("java.math" | "java.time" | "java.util.concurrent.atomic", _)
        | ("java.io", "File" | "Serializable")
        | ("java.net", "URL" | "URI" | "InetAddress")
        | ("java.sql", "Date" | "Timestamp") => Some(Form::Undeclared),
        _ => None,
    })
}

/// Whether this text is what Java's `toString` makes of composite data, a table or a date.
fn is_of_open_data(text: &str) -> bool {
    let words: Vec<_> = text.splitn(7, ' ').collect();
    let is_date =
        matches!(words[..], [_, _, _, time, _, _] if time.len() == 8 && time.matches(':').count() == 2);
    is_date || text.starts_with("javax.management.openmbean.")
}

/// The number or the flag that a text stands for, or else the text.
fn value_of(text: &str) -> Value {
    serde_json::from_str(text)
        .ok()
        .filter(|parsed: &Value| parsed.is_number() || parsed.is_boolean())
        .unwrap_or_else(|| text.into())
}

impl<'a> Part<'a> {
    /// The requests for these attributes of an MBean.
    pub(super) fn all(position: usize, mbean: &'a str, attributes: &[(String, Form)]) -> Vec<Part<'a>> {
        let mut parts = Vec::new();
        for form in [Form::Open, Form::Undeclared, Form::Atomic, Form::Entries] {
            let of_form = attributes.iter().filter(|(_, own_form)| *own_form == form);
            let part =
                Part { position, mbean, form, attributes: of_form.map(|(name, _)| name.clone()).collect() };
            if form == Form::Atomic || part.attributes.is_empty() {
                parts.extend(part.each());
            } else {
                parts.push(part);
            }
        }
        parts
    }

    pub(super) fn request(&self) -> Value {
        let mbean = self.mbean;
        let attributes = &self.attributes;
        match self.form {
            Form::Open => json!({"type": "read", "mbean": mbean, "attribute": attributes}),
            Form::Undeclared => {
                json!({"type": "read", "mbean": mbean, "attribute": attributes, "config": {"maxDepth": 1}})
            }
            Form::Entries => {
                json!({"type": "read", "mbean": mbean, "attribute": attributes, "config": {"maxDepth": 2}})
            }
            Form::Atomic => {
                json!({"type": "read", "mbean": mbean, "attribute": attributes.first(), "path": "plain"})
            }
        }
    }

    /// Returns the values of an answer by attribute. It also returns a second request for the attributes whose text shows that they can
    /// safely be read as values.
    pub(super) fn values(&self, answer: &Value) -> (Value, Option<Self>) {
        match self.form {
            Form::Open | Form::Entries => (answer.clone(), None),
            Form::Atomic => (json!({&self.attributes[0]: answer}), None),
            Form::Undeclared => {
                let all = answer.as_object().into_iter().flatten();
                let (open, plain): (Vec<_>, Vec<_>) =
                    all.partition(|(_, value)| value.as_str().is_some_and(is_of_open_data));
                let attributes: Vec<_> = open.into_iter().map(|(name, _)| name.clone()).collect();
                let again =
                    (!attributes.is_empty()).then_some(Part { form: Form::Open, attributes, ..*self });
                (plain.into_iter().map(|(name, value)| (name.clone(), parse_if_text(value))).collect(), again)
            }
        }
    }

    pub(super) fn each(&self) -> Vec<Self> {
        self.attributes.iter().map(|one| Part { attributes: vec![one.clone()], ..*self }).collect()
    }
}

fn parse_if_text(value: &Value) -> Value {
    value.as_str().map_or_else(|| value.clone(), value_of)
}
