//! The documents that each release has shipped, in the form in which the API shows stored objects.

use std::sync::LazyLock;

use rscaler_model::{Kind, Meta, Name, Object};
use rscaler_types::{Action, Counter, Dashboard, Document, Fields, Resource, Trigger, read_document};
use serde_json::Value;

use crate::packs::{self, Pack, VERSION};

/// The documents that earlier releases shipped, oldest first. They were recorded from those releases and must never be edited.
pub(super) const RECORDED: &[(&str, &str)] = &[
    ("0.2.0", include_str!("0.2.0.jsonl")),
    ("0.3.0", include_str!("0.3.0.jsonl")),
    ("0.4.0", include_str!("0.4.0.jsonl")),
    ("0.5.0", include_str!("0.5.0.jsonl")),
];

/// All editions: those of earlier releases, followed by that of this release.
pub(super) static EDITIONS: LazyLock<Vec<Edition>> = LazyLock::new(|| {
    let mut editions = Vec::new();
    for (version, text) in RECORDED {
        editions.push(Edition::new(version, text.lines().filter_map(|line| serde_json::from_str(line).ok())));
    }
    editions.push(Edition::new(VERSION, packs::shipped().flat_map(Pack::documents)));
    editions
});

/// The documents of all packs of one release.
pub(super) struct Edition {
    pub(super) version: &'static str,
    pub(super) documents: Vec<Value>,
}

impl Edition {
    pub(super) fn new(version: &'static str, documents: impl Iterator<Item = Value>) -> Edition {
        Edition { version, documents: documents.filter_map(|document| normalized(&document)).collect() }
    }

    /// Whether this release created its objects as copies, without a reference to their pack.
    pub(super) fn was_copied(&self) -> bool {
        ["0.2.0", "0.3.0"].contains(&self.version)
    }

    /// A member of a pack, as it would be set up under `name`.
    pub(super) fn document(&self, kind: &str, member: &str, name: &str) -> Option<Value> {
        let mut document = self.find(kind, member)?.clone();
        packs::rename(&mut document, name);
        Some(document)
    }

    /// Returns this edition's version of a document from another edition.
    pub(super) fn counterpart(&self, document: &Value) -> Option<&Value> {
        self.find(document["kind"].as_str()?, document["name"].as_str()?)
    }

    fn find(&self, kind: &str, member: &str) -> Option<&Value> {
        self.documents.iter().find(|document| document["kind"] == kind && document["name"] == member)
    }
}

pub(super) fn is_known(version: &str) -> bool {
    version == VERSION || RECORDED.iter().any(|(recorded, _)| *recorded == version)
}

/// The document with its defaults filled in, and each value in its usual spelling.
pub(super) fn normalized(document: &Value) -> Option<Value> {
    render(&Name::new(document["name"].as_str()?).ok()?, &read(document)?)
}

pub(super) fn read(document: &Value) -> Option<Object> {
    match Kind::meant_by(document["kind"].as_str()?)? {
        Kind::Counter => read_as::<Counter>(document),
        Kind::Trigger => read_as::<Trigger>(document),
        Kind::Action => read_as::<Action>(document),
        Kind::Dashboard => read_as::<Dashboard>(document),
        _ => None,
    }
}

pub(super) fn render(name: &Name, object: &Object) -> Option<Value> {
    match object.spec.kind() {
        Kind::Counter => render_as::<Counter>(name, object),
        Kind::Trigger => render_as::<Trigger>(name, object),
        Kind::Action => render_as::<Action>(name, object),
        Kind::Dashboard => render_as::<Dashboard>(name, object),
        _ => None,
    }
}

fn read_as<T: Document>(document: &Value) -> Option<Object> {
    let draft = read_document::<T>(document.clone()).ok()?;
    let Ok(Fields::Ready(spec)) = draft.spec.convert() else { return None };
    Some(Object {
        meta: Meta { labels: draft.labels, description: draft.description, ..Meta::default() },
        spec,
    })
}

fn render_as<T: Document>(name: &Name, object: &Object) -> Option<Value> {
    let mut document =
        serde_json::to_value(Resource::new(name, &object.meta, T::show(object.spec.get()?))).ok()?;
    document["kind"] = T::KIND.as_str().into();
    Some(document)
}
