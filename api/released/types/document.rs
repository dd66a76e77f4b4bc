//! The trait `Document` as it was released. Each document of today has it, and so has each copy.

use std::borrow::Cow;

use rscaler_raft::convert::Released;
use rscaler_raft::model::{Kind, ObjectContent, Spec};
use rscaler_raft::state::State;
use rscaler_types::{self as current, Draft, FieldError, Problem, Seal, Secret};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::{Token, User};
use crate::convert::from_current;

pub type Filter<Content> = (&'static str, &'static str, fn(&Content, &State, &str) -> bool);

pub trait Document: Serialize + DeserializeOwned + ToSchema + Send + Sync + 'static {
    const KIND: Kind;
    const FILTERS: &'static [Filter<Self::Content>] = &[];
    type Content: ObjectContent;

    fn read(fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        current::read(Value::Object(fields)).map_err(|error| vec![error])
    }

    fn convert(self) -> Result<Fields, Vec<FieldError>>;

    fn show(content: &Self::Content) -> Self;

    fn summarize(content: &Self::Content) -> Self {
        Self::show(content)
    }
}

pub enum Fields {
    Ready(Spec),
    Credentials(Box<dyn FnOnce(&mut Seal<'_>) -> Result<Spec, Problem> + Send>),
    Secret(Secret),
    User(User),
    Token(Token),
}

impl From<current::Fields> for Fields {
    fn from(fields: current::Fields) -> Fields {
        match fields {
            current::Fields::Ready(spec) => Fields::Ready(Spec::back(&spec)),
            current::Fields::Credentials(finish) => {
                Fields::Credentials(Box::new(|seal| Ok(Spec::back(&finish(seal)?))))
            }
            current::Fields::Secret(secret) => Fields::Secret(secret),
            current::Fields::User(user) => Fields::User(from_current(&user)),
            current::Fields::Token(token) => Fields::Token(from_current(&token)),
        }
    }
}

/// A constant can't loop, so this makes four filters with `$at`, and keeps as many as `$of` has. No release has more.
macro_rules! filters {
    ($at:ident::<$($type:ty),+> of $of:ty) => {{
        let count = <$of as rscaler_types::Document>::FILTERS.len();
        let all = const { &[$at::<$($type),+, 0>(), $at::<$($type),+, 1>(), $at::<$($type),+, 2>(), $at::<$($type),+, 3>()] };
        all.split_at(if count < all.len() { count } else { all.len() }).0
    }};
}

const fn filter_names<T: current::Document>(at: usize) -> (&'static str, &'static str) {
    if at < T::FILTERS.len() { (T::FILTERS[at].0, T::FILTERS[at].1) } else { ("", "") }
}

const fn filter_with_state<T: current::Document, const AT: usize>() -> Filter<T::Content> {
    let (parameter, description) = filter_names::<T>(AT);
    (parameter, description, |content, state, wanted| {
        T::FILTERS[AT].2(content, &|kind, name| (**state).spec(kind, name), wanted)
    })
}

pub(super) const fn filter_of_copy<
    T: current::Document,
    Copy: Released<Current = T::Content>,
    const AT: usize,
>() -> current::Filter<Copy> {
    let (parameter, description) = filter_names::<T>(AT);
    (parameter, description, |content, lookup, wanted| {
        T::FILTERS[AT].2(&content.to_current(), lookup, wanted)
    })
}

impl<T: current::Document> Document for T {
    const KIND: Kind = <T as current::Document>::KIND;
    const FILTERS: &'static [Filter<Self::Content>] = filters!(filter_with_state::<T> of T);
    type Content = <T as current::Document>::Content;

    fn read(fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        current::Document::read(fields)
    }

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        current::Document::convert(self).map(Fields::from)
    }

    fn show(content: &Self::Content) -> Self {
        current::Document::show(content)
    }

    fn summarize(content: &Self::Content) -> Self {
        current::Document::summarize(content)
    }
}

/// Makes a copy a document, by way of today's document of the same name.
macro_rules! documents {
    ($($name:ident),+) => {
        $(impl rscaler_types::Document for $name {
            const KIND: rscaler_types::Kind = rscaler_types::Kind::$name;
            const FILTERS: &'static [rscaler_types::Filter<Self::Content>] = {
                use super::document::{filter_of_copy, filters};
                filters!(filter_of_copy::<rscaler_types::$name, rscaler_raft::model::$name> of rscaler_types::$name)
            };
            type Content = rscaler_raft::model::$name;

            fn convert(self) -> Result<rscaler_types::Fields, Vec<rscaler_types::FieldError>> {
                let fields = serde_json::Map::deserialize(serde_json::json!(self)).unwrap_or_default();
                <rscaler_types::$name as rscaler_types::Document>::read(fields)?.convert()
            }

            fn show(content: &Self::Content) -> Self {
                from_current(&rscaler_types::$name::show(&content.to_current()))
            }
        })+
    };
}

pub(super) use {documents, filters};

pub fn read_document<T: Document>(body: Value) -> Result<Draft<T>, Vec<FieldError>> {
    let Draft { name, labels, description, spec } = current::read_document::<OnlyRead<T>>(body)?;
    Ok(Draft { name, labels, description, spec: spec.0 })
}

/// Lets today's `read_document` read a program's own document.
#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct OnlyRead<T>(T);

impl<T: ToSchema> PartialSchema for OnlyRead<T> {
    fn schema() -> RefOr<Schema> {
        T::schema()
    }
}

impl<T: ToSchema> ToSchema for OnlyRead<T> {}

impl<T: Document> current::Document for OnlyRead<T> {
    const KIND: Kind = T::KIND;
    type Content = T::Content;

    fn read(fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        T::read(fields).map(OnlyRead)
    }

    fn convert(self) -> Result<current::Fields, Vec<FieldError>> {
        Err(vec![FieldError::new("", "this document is only read")])
    }

    fn show(content: &T::Content) -> Self {
        OnlyRead(T::show(content))
    }
}

#[derive(Clone, PartialEq, Debug)]
pub struct Typed<Of, Rest> {
    pub of: Of,
    pub rest: Rest,
}

impl<Of, Rest> From<current::Typed<Of, Rest>> for Typed<Of, Rest> {
    fn from(current::Typed { of, rest }: current::Typed<Of, Rest>) -> Self {
        Typed { of, rest }
    }
}

impl<Of: Serialize, Rest: Serialize> Serialize for Typed<Of, Rest> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        current::Typed { of: &self.of, rest: &self.rest }.serialize(serializer)
    }
}

impl<'de, Of: DeserializeOwned + ToSchema, Rest: DeserializeOwned + ToSchema> Deserialize<'de>
    for Typed<Of, Rest>
{
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        current::Typed::deserialize(deserializer).map(Typed::from)
    }
}

impl<Of: ToSchema, Rest: ToSchema> PartialSchema for Typed<Of, Rest> {
    fn schema() -> RefOr<Schema> {
        current::Typed::<Of, Rest>::schema()
    }
}

impl<Of: ToSchema, Rest: ToSchema> ToSchema for Typed<Of, Rest> {
    fn name() -> Cow<'static, str> {
        Rest::name()
    }

    fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
        current::Typed::<Of, Rest>::schemas(schemas);
    }
}
