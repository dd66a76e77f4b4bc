//! What all documents have in common: how they are read and applied, and their scalars.

pub(super) mod accents;
pub(super) mod apply;
pub(super) mod echo;
pub(super) mod fields;
pub mod masks;
pub(super) mod read;
pub(super) mod resource;
pub(super) mod scalar;
pub(super) mod similar;
pub(super) mod size;
pub(super) mod spaces;
pub(super) mod typed;
pub(super) mod unique;
pub(super) mod variants;

use utoipa::openapi::schema::{ObjectBuilder, Type};

pub(super) fn string_schema() -> ObjectBuilder {
    ObjectBuilder::new().schema_type(Type::String)
}
