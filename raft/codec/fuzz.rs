//! Helpers that the fuzz targets of all crates share.
#![allow(clippy::unwrap_used)]

use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

/// The name of a fuzz target and its function.
pub type Target = (&'static str, fn(&[u8]));

/// The directory with the seeds and the inputs that failed before. It has a subdirectory for each target.
pub fn seeds() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/fuzz/seeds")
}

/// Runs `targets` with all their seeds. The normal tests of each package call this.
pub fn replay(targets: &[Target]) {
    for (name, target) in targets {
        let files: Vec<_> = std::fs::read_dir(seeds().join(name)).unwrap().collect();
        assert!(!files.is_empty(), "{name} has seeds");
        for file in files {
            let path = file.unwrap().path();
            println!("{}", path.display());
            target(&std::fs::read(path).unwrap());
        }
    }
}

/// Decodes `body`, and checks that the value survives encoding and decoding. Compares the encoded bytes, because not every
/// type can be compared.
pub fn stable<T: Serialize + DeserializeOwned>(body: &[u8]) -> Option<T> {
    let value: T = crate::decode_plain(body).ok()?;
    let bytes = crate::encode_plain(&value);
    let again: T = crate::decode_plain(&bytes).unwrap();
    assert_eq!(bytes, crate::encode_plain(&again));
    Some(value)
}

/// Splits `data` into parts. Each part follows its length in two bytes; the last one may be shorter than its length says.
pub fn parts(mut data: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (len, rest) = data.split_first_chunk()?;
        let len = usize::from(u16::from_le_bytes(*len)).min(rest.len());
        let (part, rest) = rest.split_at(len);
        data = rest;
        Some(part)
    })
}
