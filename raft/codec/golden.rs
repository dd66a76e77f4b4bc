//! Golden tests of all stored and sent formats. `raft/tests/golden` contains bytes that every later version must be able to
//! read.
//!
//! Each family of values is a file with lines `name hex`. The tests check that encoding a value yields exactly these bytes,
//! and that they can be decoded. The files cover every variant of every stored or sent enum. A new variant or field does not
//! compile until it is added here, because the `variants!` lists are matches without a wildcard and structs are written with
//! all fields. `UPDATE_GOLDEN=1` writes the files; `raft/DESIGN.md` ("How to change a format") explains when that is
//! allowed.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{decode_plain, encode_plain};

/// An encoded value of a family.
pub struct Entry {
    name: String,
    bytes: Vec<u8>,
    /// Decodes bytes of this type and encodes the result again.
    again: Box<dyn Fn(&[u8]) -> Result<Vec<u8>, String>>,
}

impl Entry {
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }
}

/// An entry for a value that is encoded with [`encode_plain`].
pub fn entry<T: Serialize + DeserializeOwned>(name: impl Into<String>, value: &T) -> Entry {
    raw(name, encode_plain(value), |bytes| {
        decode_plain::<T>(bytes).map(|read| encode_plain(&read)).map_err(|error| error.to_string())
    })
}

/// An entry for bytes with another encoding.
pub fn raw(
    name: impl Into<String>,
    bytes: Vec<u8>,
    again: impl Fn(&[u8]) -> Result<Vec<u8>, String> + 'static,
) -> Entry {
    Entry { name: name.into(), bytes, again: Box::new(again) }
}

/// Lists values of an enum as `pattern => value`, one or more for each variant, in the order of the variants. A missing
/// variant does not compile, and a value that does not match its pattern fails.
#[macro_export]
macro_rules! variants {
    ($vis:vis $list:ident: $type:ty { $($pattern:pat => $value:expr),+ $(,)? }) => {
        $vis fn $list() -> Vec<$type> {
            // Has no wildcard, so that a missing variant does not compile.
            #[allow(unreachable_patterns, dead_code)]
            fn is_known(value: &$type) {
                match value { $($pattern => {})+ }
            }
            let values: Vec<$type> = vec![$($value),+];
            let mut at = 0;
            $(assert!(matches!(values[at], $pattern), "{} is at its place", stringify!($pattern)); at += 1;)+
            assert_eq!(at, values.len());
            values
        }
    };
}
pub use crate::variants;

/// An entry for each value, with its index in the name.
pub fn entries<T: Serialize + DeserializeOwned>(name: &str, values: Vec<T>) -> Vec<Entry> {
    values.iter().enumerate().map(|(at, value)| entry(format!("{name}-{at}"), value)).collect()
}

fn path(family: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/golden").join(format!("{family}.txt"))
}

/// Compares a family with its golden file.
pub fn check(family: &str, entries: Vec<Entry>) {
    let path = path(family);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        let text: String =
            entries.iter().map(|entry| format!("{} {}\n", entry.name, hex::encode(&entry.bytes))).collect();
        std::fs::write(&path, text).unwrap();
    }
    let text = std::fs::read_to_string(&path).unwrap();
    let golden: BTreeMap<&str, Vec<u8>> = text
        .lines()
        .map(|line| line.split_once(' ').unwrap())
        .map(|(name, hex)| (name, hex::decode(hex).unwrap()))
        .collect();
    let advice = "the format has changed: raft/DESIGN.md, \"How to change a format\"";
    for entry in &entries {
        let bytes = golden.get(entry.name.as_str());
        let bytes =
            bytes.unwrap_or_else(|| panic!("{family}: `{}` has no golden bytes; {advice}", entry.name));
        assert_eq!(hex::encode(&entry.bytes), hex::encode(bytes), "{family}: `{}`: {advice}", entry.name);
        let again = (entry.again)(bytes)
            .unwrap_or_else(|error| panic!("{family}: `{}`: {error}; {advice}", entry.name));
        assert_eq!(
            hex::encode(&again),
            hex::encode(bytes),
            "{family}: `{}` is read as something else; {advice}",
            entry.name
        );
    }
    assert_eq!(golden.len(), entries.len(), "{family}: names are unique, and nothing is dropped; {advice}");
}
