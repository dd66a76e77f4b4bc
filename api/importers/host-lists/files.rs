//! Reads text files as editors and spreadsheets save them, within limits for a whole import.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use rscaler_util::text::{EncodingError, decode};

/// Limit (Inventories): The total size of the files of one import. A file that is included twice counts twice.
const BYTES_MAX: usize = 32 << 20;
/// An import reads at most this many files and directories.
const FILES_MAX: usize = 100_000;

/// Why a file or a directory can't be imported. `name` is its path, or `standard input`.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("cannot read {name}: {error}")]
    Unreadable { name: String, error: io::Error },
    #[error("{name}: an import reads at most {} MiB in all", BYTES_MAX >> 20)]
    TooManyBytes { name: String },
    #[error("{name}: an import looks at no more than {FILES_MAX} files")]
    TooManyFiles { name: String },
    #[error("{name} is not a directory")]
    NotADirectory { name: String },
    #[error("{name}: {error}")]
    Encoding { name: String, error: EncodingError },
    #[error("{name} is a workbook or an archive: save the sheet as CSV")]
    Workbook { name: String },
    #[error("{name} is a key, not a file with hosts")]
    Key { name: String },
    #[error("{name} is encrypted: import what `ansible-vault view` prints")]
    EncryptedInventory { name: String },
    #[error("{name} is TOML: import what `ansible-inventory -i FILE --list --yaml` prints")]
    TomlInventory { name: String },
    #[error("{name} is the JSON of a dynamic inventory: add `--yaml` to `ansible-inventory --list`")]
    DynamicInventory { name: String },
}

/// Where a text comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// A file of this machine. It may refer to other files and to environment variables.
    Local,
    /// The text came in a request to a peer. Its sender must not learn anything about the peer's machine.
    Pasted,
}

/// A file whose lines end with `\n`.
pub(super) struct File {
    /// Its path, for messages.
    pub(super) name: String,
    pub(super) text: String,
    pub(super) origin: Origin,
}

impl File {
    pub(super) fn pasted(text: &str) -> File {
        File { name: "The text".to_string(), text: normalize(text), origin: Origin::Pasted }
    }

    /// Returns each line without surrounding blanks, paired with its location, such as `hosts.ini:3`.
    pub(super) fn lines(&self) -> impl Iterator<Item = (String, &str)> {
        let lines = (1..).zip(self.text.lines().map(str::trim));
        lines.filter(|(_, line)| !line.is_empty()).map(|(number, line)| (self.place(number), line))
    }

    pub(super) fn place(&self, line: usize) -> String {
        match self.origin {
            Origin::Local => format!("{}:{line}", self.name),
            Origin::Pasted => format!("Line {line}"),
        }
    }
}

/// Reads the files of one import, and counts them and their bytes against the limits.
#[derive(Default)]
pub(super) struct Reader {
    bytes: usize,
    files: usize,
}

impl Reader {
    /// Reads a file; `-` is standard input.
    pub(super) fn read(&mut self, path: &Path) -> Result<File, FileError> {
        self.count(path)?;
        // Read one byte more than is allowed, so that a larger file is refused and not truncated.
        let limit = (BYTES_MAX - self.bytes) as u64 + 1;
        let mut bytes = Vec::new();
        let (name, read) = if path.as_os_str() == "-" {
            ("standard input".to_string(), io::stdin().take(limit).read_to_end(&mut bytes))
        } else {
            let read = std::fs::File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes));
            (path.display().to_string(), read)
        };
        self.bytes += read.map_err(|error| FileError::Unreadable { name: name.clone(), error })?;
        if self.bytes > BYTES_MAX {
            return Err(FileError::TooManyBytes { name });
        }
        if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xd0\xcf\x11\xe0") {
            return Err(FileError::Workbook { name });
        }
        let text = decode(&bytes).map_err(|error| FileError::Encoding { name: name.clone(), error })?;
        let text = normalize(&text);
        if ["-----BEGIN ", "PuTTY-User-Key-File"].iter().any(|start| text.trim_start().starts_with(start)) {
            return Err(FileError::Key { name });
        }
        Ok(File { name, text, origin: Origin::Local })
    }

    /// The entries of a directory that are not hidden, in the order of their names.
    pub(super) fn list(&mut self, directory: &Path) -> Result<Vec<PathBuf>, FileError> {
        let cannot_read = |error| FileError::Unreadable { name: directory.display().to_string(), error };
        let mut paths = Vec::new();
        for entry in std::fs::read_dir(directory).map_err(cannot_read)? {
            self.count(directory)?;
            let entry = entry.map_err(cannot_read)?;
            if !entry.file_name().as_encoded_bytes().starts_with(b".") {
                paths.push(entry.path());
            }
        }
        paths.sort();
        Ok(paths)
    }

    fn count(&mut self, path: &Path) -> Result<(), FileError> {
        self.files += 1;
        if self.files > FILES_MAX {
            return Err(FileError::TooManyFiles { name: path.display().to_string() });
        }
        Ok(())
    }
}

/// Converts line endings to `\n`, and removes invisible characters: zero-width spaces, and the Ctrl-Z with which DOS ends a file.
fn normalize(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n").replace(['\u{feff}', '\u{200b}', '\x1a'], "")
}
