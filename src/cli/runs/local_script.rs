//! `run --fabfile`, `--playbook` and `--puppet`: sends a local script with the files beside it, for one run.

use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::{Args, ValueHint};
use rscaler_archive::{Entry, pack};
use rscaler_client::Client;
use rscaler_model::Piece;
use rscaler_types::{Kind, SentScript};
use serde_json::{Value, json};

use crate::failure::Failure;
use crate::objects::change;
use crate::objects::projects::ignored::{Ignored, in_a_row, is_ignored_directory, sent_files};
use crate::objects::projects::push;

/// The default timeout. It is long because a person may answer the script's prompts, and a peer may have to install its tool first.
const TIMEOUT: &str = "1h";
/// The mode bit of directories such as `/tmp`, which all users share.
const STICKY: u32 = 0o1000;

#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("script").args(["fabfile", "playbook", "puppet"]).conflicts_with_all(["action", "with", "sudo", "stdin"]))]
pub(super) struct LocalScript {
    /// Run these tasks of a local Fabric script. It is sent with the files of its directory, except those that Git ignores. Tasks with options come after `--`
    #[arg(long, num_args = 1.., value_names = ["FILE", "TASK"], value_hint = ValueHint::AnyPath)]
    fabfile: Vec<String>,
    /// Run a local Ansible playbook, which is sent in the same way
    #[arg(long, value_name = "FILE", conflicts_with = "command", value_hint = ValueHint::FilePath)]
    playbook: Option<PathBuf>,
    /// Apply a local Puppet manifest, which is sent in the same way
    #[arg(long, value_name = "FILE", conflicts_with = "command", requires = "where", value_hint = ValueHint::AnyPath)]
    puppet: Option<PathBuf>,
    /// Send this directory, and start the tool there. Default: the directory of the script
    #[arg(long, requires = "script", value_hint = ValueHint::DirPath)]
    directory: Option<PathBuf>,
    /// Also send this file or directory, even if Git ignores it
    #[arg(long, requires = "script", value_name = "PATH", value_hint = ValueHint::AnyPath)]
    send: Vec<PathBuf>,
    /// Set a field of the script's action, such as check=true, noop=true, network=true or variables.version=2.5
    #[arg(long, requires = "script", value_name = "FIELD=VALUE", value_parser = assignment)]
    set: Vec<String>,
}

/// The files that a run gets.
pub(super) struct Files {
    /// The path of the script, from the directory that is sent.
    script: PathBuf,
    /// The archive of the files.
    pieces: Vec<Vec<u8>>,
}

/// The entries of a directory that are sent, and the paths that are not.
struct Listing {
    entries: Vec<Entry>,
    left_out: Vec<PathBuf>,
}

fn assignment(text: &str) -> Result<String, &'static str> {
    if text.contains('=') { Ok(text.to_string()) } else { Err("write FIELD=VALUE") }
}

impl LocalScript {
    /// The type of the script's action, and its path, if a script is given.
    fn tool(&self) -> Option<(&'static str, &Path)> {
        let fabfile = self.fabfile.first().map(|path| ("fabric", Path::new(path)));
        let playbook = self.playbook.as_deref().map(|path| ("ansible", path));
        fabfile.or(playbook).or(self.puppet.as_deref().map(|path| ("puppet", path)))
    }

    pub(super) fn is_given(&self) -> bool {
        self.tool().is_some()
    }

    /// Chooses the files to send, and prints which they are. Returns `None` if no script is given.
    pub(super) fn files(&self) -> Result<Option<Files>, Failure> {
        let Some((_, script)) = self.tool() else { return Ok(None) };
        let files = self.choose_files(script);
        files
            .map(Some)
            .map_err(|error| Failure::Usage(format!("{} can't be sent: {error}", script.display())))
    }

    fn choose_files(&self, script: &Path) -> io::Result<Files> {
        let script = script.canonicalize()?;
        let root = match &self.directory {
            Some(directory) => directory.canonicalize()?,
            None => self.directory_of(&script).to_path_buf(),
        };
        let script = below(&root, &script)?;
        let mut named = vec![script.clone()];
        for path in &self.send {
            named.push(below(&root, path)?);
        }
        let is_alone = self.directory.is_none() && (is_shared(&root)? || is_ignored_directory(&root)?);
        let Listing { entries, left_out } = list(&root, &named, is_alone)?;
        if let Some(link) = rscaler_archive::links_to_outside(&entries).first() {
            return Err(io::Error::other(format!(
                "{} links to a path outside of {}. Name a directory that has both with --directory, or let Git ignore the link",
                link.path.display(),
                root.display()
            )));
        }
        // Read the files before printing anything, because the output may be redirected to a log file that is among them.
        let pieces = pack::pack(&root, &entries)?;
        if is_alone {
            eprintln!(
                "{} is shared, or ignored by Git, so only files that you name with --send go with the script",
                root.display()
            );
        } else if !left_out.is_empty() {
            eprintln!(
                "left out what Git ignores: {}. --send PATH sends one of these too",
                in_a_row(left_out.iter())
            );
        }
        eprintln!("{}", sent_files(&root, &entries));
        Ok(Files { script, pieces })
    }

    /// Returns the directory of a script. For a manifest in `manifests`, it returns the parent directory, where Puppet keeps its modules
    /// and data.
    fn directory_of<'a>(&self, script: &'a Path) -> &'a Path {
        let directory = script.parent().unwrap_or(script);
        match directory.parent() {
            Some(environment) if self.puppet.is_some() && directory.ends_with("manifests") => environment,
            _ => directory,
        }
    }

    /// Stores the files in the control plane. `options` are further fields of the action, and `words` those after `--`.
    pub(super) async fn send(
        &self,
        client: &Client,
        files: Files,
        options: Value,
        words: &[String],
    ) -> Result<SentScript, Failure> {
        let action = self.action(&files.script, options, words)?;
        let hashes = files.pieces.iter().map(|piece| hex::encode(Piece::digest(piece))).collect();
        push::send(client, "local-files", files.pieces.into_iter().map(Bytes::from).collect()).await?;
        Ok(SentScript { action, pieces: hashes })
    }

    fn action(&self, script: &Path, options: Value, words: &[String]) -> Result<Value, Failure> {
        let tool = self.tool().map(|(tool, _)| tool);
        let mut fields = change::fields_in(Kind::Action, &self.set)?;
        fields.extend([("kind".to_string(), json!("action")), ("type".to_string(), json!(tool))]);
        let mut action = change::typed(&fields.into())?.to_document();
        action["path"] = json!(script.to_string_lossy());
        if action["timeout"].is_null() {
            action["timeout"] = json!(TIMEOUT);
        }
        for (field, value) in options.as_object().into_iter().flatten() {
            action[field] = value.clone();
        }
        if let [_, tasks @ ..] = &self.fabfile[..] {
            action["tasks"] = json!(fabric_tasks(&[tasks, words].concat())?);
        }
        if let Some(fields) = action.as_object_mut() {
            fields.remove("kind");
        }
        Ok(action)
    }
}

/// The `tasks` of an action for the words of a `fab` command line. An option and all that follows it belong to the task before it.
fn fabric_tasks(words: &[String]) -> Result<Vec<String>, Failure> {
    let (names, options) =
        words.split_at(words.iter().position(|word| word.starts_with('-')).unwrap_or(words.len()));
    let mut tasks = names.to_vec();
    let last = tasks.last_mut().ok_or_else(|| {
        Failure::Usage("name a task after the fabfile, as in: --fabfile fabfile.py deploy".into())
    })?;
    for option in options {
        let quoted = shlex::try_quote(option).map_err(|error| Failure::Usage(error.to_string()))?;
        *last += &format!(" {quoted}");
    }
    Ok(tasks)
}

/// The path from `root` to `path`.
fn below(root: &Path, path: &Path) -> io::Result<PathBuf> {
    let full =
        path.canonicalize().map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
    let inner = full.strip_prefix(root).map_err(|_| {
        io::Error::other(format!(
            "{} is not in {}: name a directory that has it with --directory",
            path.display(),
            root.display()
        ))
    })?;
    Ok(inner.to_path_buf())
}

/// Whether a directory holds much more than a script's own files: it is the root, the user's home, or shared like `/tmp`.
fn is_shared(directory: &Path) -> io::Result<bool> {
    let home = std::env::home_dir().and_then(|home| home.canonicalize().ok());
    let is_sticky = directory.metadata()?.permissions().mode() & STICKY != 0;
    Ok(is_sticky || home.is_some_and(|home| home.starts_with(directory)) || directory.parent().is_none())
}

/// Lists the `named` entries below `root`. Unless the script is sent alone, it also lists all entries that Git does not ignore.
fn list(root: &Path, named: &[PathBuf], is_alone: bool) -> io::Result<Listing> {
    let mut ignored = if is_alone { None } else { Some(Ignored::below(root)?) };
    let mut ignored_directories: Vec<PathBuf> = Vec::new();
    let mut left_out = Vec::new();
    let entries = pack::list(root, |path| {
        if path.ends_with(".git") || path.ends_with("__pycache__") {
            return Ok(true);
        }
        let is_ignored = match &mut ignored {
            Some(ignored) => ignored.has(path)?,
            None => true,
        };
        // The script may be a directory. Naming it as the script does not send the files in it that Git ignores.
        let is_named = named.iter().enumerate().any(|(position, name)| {
            path.starts_with(name) && (position > 0 || is_alone || ignored_directories.contains(name))
        });
        if !is_ignored || is_named {
            return Ok(false);
        }
        if named.iter().any(|name| name.starts_with(path)) {
            ignored_directories.push(path.to_path_buf());
            return Ok(false);
        }
        left_out.push(path.to_path_buf());
        Ok(true)
    })?;
    left_out.sort();
    Ok(Listing { entries, left_out })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_archive::EntryKind;

    use super::*;

    #[test]
    fn options_stay_with_their_task() {
        let words = ["build", "deploy", "--message", "two words", "check"].map(String::from);
        assert_eq!(fabric_tasks(&words).unwrap(), ["build", "deploy --message 'two words' check"]);
        assert!(fabric_tasks(&words[2..]).is_err());
    }

    #[test]
    fn what_git_ignores_is_sent_only_if_it_is_named() {
        let root = tempfile::tempdir().unwrap();
        for path in
            ["fabfile.py", "app.conf", ".env", "build/app.jar", "build/key", "tasks/a.py", "tasks/.env"]
        {
            std::fs::create_dir_all(root.path().join(path).parent().unwrap()).unwrap();
            std::fs::write(root.path().join(path), "").unwrap();
        }
        std::fs::write(root.path().join(".gitignore"), ".env\nbuild/\nfabfile.py\n.gitignore\n").unwrap();
        for (named, is_alone, expected) in [
            ("fabfile.py", false, "app.conf fabfile.py tasks/a.py"),
            ("tasks", false, "app.conf tasks/a.py"),
            ("fabfile.py build/app.jar", false, "app.conf build/app.jar fabfile.py tasks/a.py"),
            ("fabfile.py build", false, "app.conf build/app.jar build/key fabfile.py tasks/a.py"),
            ("build", false, "app.conf build/app.jar build/key tasks/a.py"),
            ("fabfile.py tasks/a.py", true, "fabfile.py tasks/a.py"),
        ] {
            let named = Vec::from_iter(named.split(' ').map(PathBuf::from));
            let mut entries = list(root.path(), &named, is_alone).unwrap().entries;
            entries.retain(|entry| !matches!(entry.kind, EntryKind::Directory));
            let paths = Vec::from_iter(entries.iter().map(|entry| entry.path.to_str().unwrap()));
            assert_eq!(paths.join(" "), expected, "{named:?}");
        }
    }

    #[test]
    #[ignore = "needs clients"]
    fn the_rules_of_a_checkout_hold_in_its_new_and_in_its_ignored_directories() {
        let root = tempfile::tempdir().unwrap();
        assert!(
            std::process::Command::new("git").arg("init").arg(root.path()).output().unwrap().status.success()
        );
        for path in [
            "new/site.pp",
            "new/.env",
            "private/site.pp",
            "private/key",
            "env/manifests/site.pp",
            "env/hiera.yaml",
        ] {
            std::fs::create_dir_all(root.path().join(path).parent().unwrap()).unwrap();
            std::fs::write(root.path().join(path), "").unwrap();
        }
        std::fs::write(root.path().join(".gitignore"), ".env\nprivate/\n").unwrap();
        for (script, directory, path, is_sent) in [
            ("new/site.pp", None, ".env", false),
            ("private/site.pp", None, "key", false),
            ("private/site.pp", None, "site.pp", true),
            ("private/site.pp", Some("private"), "key", true),
            ("env/manifests/site.pp", None, "hiera.yaml", true),
        ] {
            let arguments = LocalScript {
                fabfile: Vec::new(),
                playbook: None,
                puppet: Some(root.path().join(script)),
                directory: directory.map(|directory| root.path().join(directory)),
                send: Vec::new(),
                set: Vec::new(),
            };
            let archive = arguments.files().unwrap().unwrap().pieces.concat();
            let target = tempfile::tempdir().unwrap();
            std::fs::write(target.path().join("archive"), archive).unwrap();
            let listed = std::process::Command::new("tar")
                .arg("-tf")
                .arg(target.path().join("archive"))
                .output()
                .unwrap();
            let listed = String::from_utf8(listed.stdout).unwrap();
            assert_eq!(listed.lines().any(|line| line == path), is_sent, "{script}: {listed}");
        }
    }
}
