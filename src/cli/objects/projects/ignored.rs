//! Which files of a directory git ignores. Git itself is asked, so that every rule means what it means there.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The paths below a directory that git ignores, and that therefore don't belong to its project.
pub(crate) struct Ignored {
    root: PathBuf,
    paths: BTreeSet<PathBuf>,
    has_git: bool,
    /// Whether the ignore rules of an enclosing checkout apply even if that checkout tracks no file in the directory.
    obeys_checkout_above: bool,
}

impl Ignored {
    pub(crate) fn below(root: &Path) -> io::Result<Ignored> {
        Ignored::new(root, false)
    }

    /// Like [`Ignored::below`], but a checkout around the directory counts even if nothing in the directory is committed yet.
    pub(crate) fn in_checkout(root: &Path) -> io::Result<Ignored> {
        let is_inside = git(root, &["rev-parse", "--show-toplevel"], None).is_ok();
        Ignored::new(root, is_inside && !is_ignored_directory(root))
    }

    fn new(root: &Path, obeys_checkout_above: bool) -> io::Result<Ignored> {
        let has_git =
            !git(root, &["--version"], None).is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
        let mut ignored =
            Ignored { root: root.to_path_buf(), paths: BTreeSet::new(), has_git, obeys_checkout_above };
        if has_git {
            ignored.ask_git("".as_ref())?;
        }
        Ok(ignored)
    }

    /// Returns whether a path is ignored. Call it for a directory before you call it for the directory's contents.
    pub(crate) fn has(&mut self, path: &Path) -> io::Result<bool> {
        if self.paths.contains(path) || path.ends_with(".git") {
            return Ok(true);
        }
        if !self.has_git && path.ends_with(".gitignore") {
            return Err(io::Error::other(
                "git is needed to read .gitignore: install it. `rscaler projects push --all` does without it",
            ));
        }
        // A submodule has its own rules.
        let full = self.root.join(path);
        if self.has_git && !full.is_symlink() && full.join(".git").exists() {
            self.ask_git(path)?;
        }
        Ok(false)
    }

    fn ask_git(&mut self, below: &Path) -> io::Result<()> {
        let directory = self.root.join(below);
        // The rules of an enclosing checkout apply only if the directory is part of it, because it may ignore the whole directory.
        let is_checkout = self.obeys_checkout_above
            || directory.join(".git").exists()
            || git(&directory, &["ls-files"], None).is_ok_and(|tracked| !tracked.is_empty());
        let empty = if is_checkout { None } else { Some(tempfile::tempdir()?) };
        let repository = empty.as_ref().map(tempfile::TempDir::path);
        if let Some(repository) = repository {
            git(repository, &["init", "--quiet", "--bare"], None)?;
        }
        let listed = ["ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory"];
        let listed = git(&directory, &listed, repository)?;
        let paths = listed.split(|byte| *byte == 0).filter(|path| !path.is_empty());
        self.paths.extend(paths.map(|path| below.join(OsStr::from_bytes(path))));
        Ok(())
    }
}

/// Whether a checkout further up ignores a directory as a whole.
pub(crate) fn is_ignored_directory(directory: &Path) -> bool {
    let is_top = directory.join(".git").exists();
    !is_top && git(directory, &["check-ignore", "--quiet", "."], None).is_ok()
}

/// Runs git in `directory`, as if that were a checkout of `repository`, and returns its output.
fn git(directory: &Path, arguments: &[&str], repository: Option<&Path>) -> io::Result<Vec<u8>> {
    let mut git = Command::new("git");
    // Clear git's variables, because inside a git hook they point to the repository that runs the hook.
    git.current_dir(directory).env_remove("GIT_DIR").env_remove("GIT_WORK_TREE").env_remove("GIT_INDEX_FILE");
    if let Some(repository) = repository {
        git.arg("--git-dir").arg(repository).arg("--work-tree=.");
    }
    let ended = git.args(arguments).stdin(Stdio::null()).output()?;
    if !ended.status.success() {
        let stderr = String::from_utf8_lossy(&ended.stderr);
        return Err(io::Error::other(format!("git can't tell which files are ignored: {}", stderr.trim())));
    }
    Ok(ended.stdout)
}
