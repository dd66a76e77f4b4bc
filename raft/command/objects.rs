//! The parts of the commands that change configuration objects.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_model::{File, Kind, Name, Sealed, Spec, stored};
use serde::{Deserialize, Serialize};

/// An object's sealed values, sealed with another key.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Resealed {
    /// The kind of the object.
    pub kind: Kind,
    /// With `kind`, identifies the object.
    pub name: Name,
    /// The object's version that the values belong to. Resealing does not change it. For values that are only kept for an undo,
    /// this is the number that the state gives them instead.
    pub version: u64,
    /// The values, in the order of [`Spec::sealed`].
    pub values: Vec<Sealed>,
}

impl Resealed {
    /// One command may reseal at most this many objects.
    pub const OBJECTS_MAX: usize = 64;
}

/// Replaces a file's content and keeps its labels and description. Creates the file if it does not exist. See
/// [`FILE_CHURN`].
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct FilePut {
    /// The name of the file object to create or replace.
    pub name: Name,
    /// The new content, which replaces the old one completely.
    pub file: File,
    /// Condition on the existing object.
    pub expect: Expect,
}

impl FilePut {
    /// One command may put at most this many files.
    pub const PUTS_MAX: usize = 1024;
}

/// If a [`FilePut`] replaces a content that is younger than this and that the same client has put, no old version is kept and no
/// event is recorded. Otherwise files that programs write all the time would push out the versions and events of those that
/// people edit.
pub const FILE_CHURN: Duration = Duration::from_secs(60);

/// One change of a configuration object.
#[stored(variants = 2, fields = 8)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[allow(clippy::large_enum_variant, reason = "nearly all changes are puts, so a box would save nothing")]
pub enum Change {
    /// Creates or replaces an object.
    Put {
        /// Unique among the objects of the same kind.
        name: Name,
        /// Its content, which also determines the kind.
        spec: Spec,
        /// Replaces all labels; see [`rscaler_model::Meta::labels`] for the limits.
        labels: BTreeMap<String, String>,
        /// Free text, at most 4 KiB.
        description: String,
        /// Condition on the existing object.
        expect: Expect,
    },
    /// Deletes an object.
    Delete {
        /// The kind of the object to delete.
        kind: Kind,
        /// The name of the object to delete.
        name: Name,
        /// Condition on the existing object.
        expect: Expect,
    },
}

/// The condition under which a change is made.
#[stored(variants = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Expect {
    /// The change is made whether or not the object exists.
    Any,
    /// There must be no object of that name.
    Absent,
    /// There must be an object of that name.
    Present,
    /// There must be an object, at this version.
    Version(u64),
}
