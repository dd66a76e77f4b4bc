//! The files that Ansible reads: inventories, directories of them, and `group_vars` and `host_vars`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::error::InventoryError;
use super::inventory::{Inventory, Variables};
use super::{ini, tree, yaml};
use crate::address::is_ip;
use crate::error::Error;
use crate::files::{File, FileError, Reader};
use crate::notes::Notes;

/// Limit (Inventories): The depth to which the directories of an Ansible inventory may be nested.
const DEPTH_MAX: usize = 16;
/// The endings of the files in a directory that Ansible does not take for inventories.
const IGNORED_ENDINGS: [&str; 12] =
    [".pyc", ".pyo", ".swp", ".bak", "~", ".rpm", ".md", ".txt", ".rst", ".orig", ".cfg", ".retry"];
const IGNORED_NAMES: [&str; 3] = ["group_vars", "host_vars", "vars_plugins"];
/// The extensions of files with variables, in the order in which Ansible looks for them.
const EXTENSIONS: [&str; 4] = ["", "yml", "yaml", "json"];
/// How a file of Ansible Vault begins.
const VAULT: &str = "$ANSIBLE_VAULT;";

/// The variables that `group_vars` or `host_vars` define for one group or host.
#[derive(Default)]
pub(super) struct Found {
    pub(super) variables: Variables,
    /// The files that are encrypted.
    pub(super) vaults: Vec<String>,
}

#[derive(Default)]
pub(super) struct Sources {
    reader: Reader,
    /// Caches the variables that were read, keyed by the path of their file without its extension.
    found: BTreeMap<PathBuf, Rc<Found>>,
}

impl Sources {
    /// Reads an inventory, or a directory of them.
    pub(super) fn read(
        &mut self,
        path: &Path,
        depth: usize,
        inventory: &mut Inventory,
        notes: &mut Notes,
    ) -> Result<(), Error> {
        if !path.is_dir() {
            return self.read_file(path, inventory, notes);
        }
        for entry in self.list(path, depth)? {
            let name = entry.file_name().unwrap_or_default().to_string_lossy();
            if IGNORED_ENDINGS.iter().any(|ending| name.ends_with(ending)) {
                notes.leave_out(&entry.display().to_string(), "Ansible skips files with this ending");
            } else if !IGNORED_NAMES.contains(&&*name) && (entry.is_file() || entry.is_dir()) {
                self.read(&entry, depth + 1, inventory, notes)?;
            }
        }
        Ok(())
    }

    fn read_file(&mut self, path: &Path, inventory: &mut Inventory, notes: &mut Notes) -> Result<(), Error> {
        let file = self.reader.read(path)?;
        if file.text.starts_with("#!") {
            notes.leave_out(&file.name, yaml::DYNAMIC);
            return Ok(());
        }
        if file.text.starts_with(VAULT) {
            return Err(FileError::EncryptedInventory { name: file.name }.into());
        }
        match extension(path) {
            "toml" => Err(FileError::TomlInventory { name: file.name }.into()),
            "yml" | "yaml" | "json" => yaml::read(&file, inventory, notes),
            _ if begins_like_yaml(&file) => yaml::read(&file, inventory, notes),
            _ => ini::read(&file, inventory, notes),
        }
    }

    /// The variables of a group or a host in a directory such as `group_vars`.
    pub(super) fn variables(
        &mut self,
        directory: &Path,
        name: &str,
        notes: &mut Notes,
    ) -> Result<Rc<Found>, Error> {
        // Such a name would lead out of the directory.
        if name.contains('/') || name.trim_matches('.').is_empty() {
            return Ok(Rc::default());
        }
        let base = directory.join(name);
        if let Some(found) = self.found.get(&base) {
            return Ok(found.clone());
        }
        let mut found = Found::default();
        let mut paths = EXTENSIONS
            .iter()
            .map(|extension| base.with_added_extension(extension))
            .filter(|path| path.exists());
        if let Some(path) = paths.next() {
            self.read_variables(&path, 0, &mut found, notes)?;
            for other in paths {
                notes.leave_out(
                    &other.display().to_string(),
                    &format!("Ansible only reads {}", path.display()),
                );
            }
        }
        Ok(self.found.entry(base).or_insert(Rc::new(found)).clone())
    }

    fn read_variables(
        &mut self,
        path: &Path,
        depth: usize,
        found: &mut Found,
        notes: &mut Notes,
    ) -> Result<(), Error> {
        if path.is_dir() {
            for entry in self.list(path, depth)? {
                let extensions = if entry.is_dir() { &EXTENSIONS[..1] } else { &EXTENSIONS[..] };
                if extensions.contains(&extension(&entry)) && !entry.to_string_lossy().ends_with('~') {
                    self.read_variables(&entry, depth + 1, found, notes)?;
                }
            }
        } else if path.is_file() {
            let file = self.reader.read(path)?;
            if file.text.starts_with(VAULT) {
                notes.leave_out(&file.name, "it is encrypted, so its variables are unknown");
                found.vaults.push(file.name);
            } else {
                found.variables.extend(yaml::variables(&file, &tree::parse(&file, notes)?));
            }
        }
        Ok(())
    }

    fn list(&mut self, directory: &Path, depth: usize) -> Result<Vec<PathBuf>, Error> {
        if depth == DEPTH_MAX {
            let place = directory.display().to_string();
            return Err(InventoryError::DirectoriesTooDeep { max: DEPTH_MAX }.at(&place));
        }
        Ok(self.reader.list(directory)?)
    }
}

fn extension(path: &Path) -> &str {
    path.extension().and_then(|extension| extension.to_str()).unwrap_or_default()
}

/// Returns whether the file begins like YAML and not like INI, for example with `---`, `{` or a name that ends in a colon.
pub(crate) fn begins_like_yaml(file: &File) -> bool {
    let first = file.lines().find(|(_, line)| !line.starts_with(['#', ';']));
    let word = first.and_then(|(_, line)| line.split_whitespace().next());
    word.is_some_and(|word| {
        word == "---" || word.starts_with(['{', '%']) || word.ends_with(':') && !is_ip(word)
    })
}
