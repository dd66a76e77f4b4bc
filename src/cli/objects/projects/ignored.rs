//! Decides which files of a directory stay on this machine, because Git ignores them.
//!
//! The rules are read from their files, and not applied by Git. So they also hold if Git is missing, or distrusts the checkout's owner. A
//! file that matches a rule is ignored even if it is committed.

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use ignore::{IncrementalIgnore, WalkBuilder};
use rscaler_archive::{Entry, EntryKind};

use super::size;
use crate::output;

/// How many paths a message names.
const NAMED_MAX: usize = 20;

/// The rules for the paths below a directory.
pub(crate) struct Ignored {
    root: PathBuf,
    rules: IncrementalIgnore,
}

impl Ignored {
    /// In a checkout, all its rules apply. Otherwise the `.gitignore` files from `root` down do, and the user's global one.
    pub(crate) fn below(root: &Path) -> io::Result<Ignored> {
        let root = root.canonicalize()?;
        let checkout = checkout_of(&root);
        let mut builder = WalkBuilder::new(&root);
        builder.hidden(false).ignore(false).parents(checkout.is_some()).require_git(checkout.is_some());
        builder.current_dir(checkout.unwrap_or(&root));
        if let Some(error) = checkout.and_then(excludes_file).and_then(|file| builder.add_ignore(file)) {
            return Err(io::Error::other(error));
        }
        let rules = builder.build_matchers().remove(0);
        Ok(Ignored { root, rules })
    }

    /// Returns whether a path, or a directory between it and the root, is ignored. The path is relative to the root.
    pub(crate) fn has(&mut self, path: &Path) -> io::Result<bool> {
        let is_directory = self.root.join(path).symlink_metadata()?.is_dir();
        Ok(self.rules.matched(path, is_directory).is_ignore())
    }
}

/// The top directory of the innermost checkout that has this directory.
fn checkout_of(directory: &Path) -> Option<&Path> {
    directory.ancestors().find(|above| above.join(".git").exists())
}

/// The file that `core.excludesFile` names for a checkout. The crate `ignore` reads that setting only from the global configuration.
fn excludes_file(checkout: &Path) -> Option<PathBuf> {
    // Reading a setting runs no program of the checkout, so its owner need not be trusted.
    let arguments = ["-c", "safe.directory=*", "config", "--path", "core.excludesFile"];
    let printed =
        Command::new("git").args(arguments).current_dir(checkout).env_remove("GIT_DIR").output().ok()?;
    let file = checkout.join(OsStr::from_bytes(printed.stdout.trim_ascii_end()));
    file.is_file().then_some(file)
}

/// Whether the checkout around a directory ignores it as a whole. `directory` must be canonical.
pub(crate) fn is_ignored_directory(directory: &Path) -> io::Result<bool> {
    match checkout_of(directory) {
        Some(top) if top != directory => {
            Ignored::below(top)?.has(directory.strip_prefix(top).map_err(io::Error::other)?)
        }
        _ => Ok(false),
    }
}

/// Says how many files are sent, from where, and which.
pub(crate) fn sent_files(root: &Path, entries: &[Entry]) -> String {
    let (count, bytes) = rscaler_archive::totals(entries);
    let files = entries.iter().filter(|entry| !matches!(entry.kind, EntryKind::Directory));
    let noun = if count == 1 { "file" } else { "files" };
    let paths = in_a_row(files.map(|entry| &entry.path));
    format!("{count} {noun} from {}, {}: {paths}", root.display(), size(bytes))
}

/// Names the first paths, and counts the others.
pub(crate) fn in_a_row<'a>(paths: impl Iterator<Item = &'a PathBuf>) -> String {
    let paths = Vec::from_iter(paths.map(|path| output::printable(&path.display().to_string())));
    let (named, others) = paths.split_at(paths.len().min(NAMED_MAX));
    match others.len() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// Creates these files, and checks which paths are ignored below the directory `root`.
    fn assert_ignored(files: &[(&str, &str)], root: &str, expected: &[(&str, bool)]) {
        let top = tempfile::tempdir().unwrap();
        let root = top.path().join(root);
        let asked = expected.iter().map(|(path, _)| (root.join(path), ""));
        for (path, text) in asked.chain(files.iter().map(|(path, text)| (top.path().join(path), *text))) {
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        let mut ignored = Ignored::below(&root).unwrap();
        for (path, is_ignored) in expected {
            assert_eq!(ignored.has(path.as_ref()).unwrap(), *is_ignored, "{path}");
        }
    }

    #[test]
    fn all_rules_of_a_checkout_hold_in_a_new_directory_without_git() {
        let files = [
            (".gitignore", "above\n"),
            ("shop/.git/info/exclude", "notes\n"),
            ("shop/.gitignore", "\u{feff}.env\r\n/deploy/keys/\r\n*.log\r\n"),
            ("shop/deploy/.gitignore", "!kept.log\n"),
            ("shop/deploy/.ignore", "site.yml\n"),
            ("shop/deploy/module/.git", "gitdir: ../../.git/modules/module\n"),
        ];
        let expected = [
            (".env", true),
            ("roles/.env", true),
            ("keys/tls.key", true),
            ("notes", true),
            ("old.log", true),
            ("kept.log", false),
            ("site.yml", false),
            (".hidden", false),
            ("above", false),
            ("module/own.log", false),
        ];
        assert_ignored(&files, "shop/deploy", &expected);
    }

    #[test]
    #[ignore = "needs clients"]
    fn the_excludes_file_of_a_checkouts_own_configuration_holds() {
        let files = [
            ("shop/.git/HEAD", "ref: refs/heads/main\n"),
            ("shop/.git/objects/empty", ""),
            ("shop/.git/refs/empty", ""),
            ("shop/.git/config", "[core]\nexcludesFile = ../rules\n"),
            ("rules", ".env\n/deploy/key\n"),
        ];
        assert_ignored(&files, "shop/deploy", &[(".env", true), ("key", true), ("site.yml", false)]);
    }

    #[test]
    fn outside_a_checkout_only_the_rules_in_the_directory_hold() {
        let files = [(".gitignore", "above\n"), ("shop/.gitignore", ".env\n")];
        assert_ignored(&files, "shop", &[("ops/.env", true), ("above", false)]);
    }
}
