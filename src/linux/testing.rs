//! Shells and trees of files for the tests.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

use crate::{Plan, Reading, parse};

/// The path of a program, or a note that the test is skipped.
pub(crate) fn program(name: &str) -> Option<PathBuf> {
    // `scripts/test` puts the programs that it has unpacked on the path.
    let search_path = format!("/usr/bin:/bin:{}", std::env::var("PATH").unwrap_or_default());
    let found = std::env::split_paths(&search_path).map(|bin| bin.join(name)).find(|path| path.exists());
    if found.is_none() {
        println!("skipped: {name} is not installed");
    }
    found
}

/// A shell with the programs that it finds.
pub(crate) struct Shell {
    pub(crate) name: &'static str,
    /// The command that starts it.
    pub(crate) command: Vec<String>,
    /// First on the path; for BusyBox all of it.
    pub(crate) bin: TempDir,
}

impl Shell {
    pub(crate) fn new(name: &'static str) -> Option<Shell> {
        let program = program(name)?;
        let bin = TempDir::new().unwrap();
        symlink(&program, bin.path().join("sh")).unwrap();
        if name == "busybox" {
            for applet in "awk busybox cat date env grep head sleep stat timeout tr uname".split(' ') {
                symlink(&program, bin.path().join(applet)).unwrap();
            }
        }
        Some(Shell { name, command: vec![bin.path().join("sh").display().to_string()], bin })
    }

    pub(crate) fn all() -> impl Iterator<Item = Shell> {
        ["dash", "bash", "busybox"].into_iter().filter_map(Shell::new)
    }

    /// Runs the script on the tree at `root`, and waits until its stdout and stderr are closed.
    pub(crate) fn print(&self, root: &Path, collect: &[&str]) -> Vec<u8> {
        self.run(root, &Plan::of_groups(collect))
    }

    pub(crate) fn run(&self, root: &Path, plan: &Plan) -> Vec<u8> {
        let script = plan.script().replacen("cd /", &format!("cd {}", root.display()), 1);
        let others = if self.name == "busybox" { "" } else { ":/usr/bin:/bin" };
        let output = Command::new(&self.command[0])
            .args(&self.command[1..])
            .args(["-c", &script])
            .env("PATH", format!("{}{others}", self.bin.path().display()))
            .stdin(Stdio::null())
            .output()
            .unwrap();
        assert!(output.status.success() && output.stderr.is_empty(), "{}: {output:?}", self.name);
        output.stdout
    }

    pub(crate) fn read(&self, root: &Path, collect: &[&str]) -> Reading {
        parse(&self.print(root, collect), collect).unwrap()
    }
}

/// A child that ends with the test.
pub(crate) struct Process(pub(crate) Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The values by their selectors.
pub(crate) fn by_selector(reading: &Reading) -> BTreeMap<String, f64> {
    let values: BTreeMap<_, _> =
        reading.samples.iter().map(|(labels, value)| (labels.to_string(), *value)).collect();
    assert_eq!(values.len(), reading.samples.len(), "labels must not repeat");
    values
}

pub(crate) fn write(root: &Path, file: &str, content: impl AsRef<[u8]>) {
    let path = root.join(file);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

/// The invented server of `server.txt`. There, `@ PATH TEXT` begins a file, and `@ PATH -> TARGET` is a link.
pub(crate) fn server() -> TempDir {
    let root = TempDir::new().unwrap();
    for entry in include_str!("server.txt").trim_end().split("\n@ ").skip(1) {
        let (file, content) = entry.split_once([' ', '\n']).unwrap();
        match content.strip_prefix("-> ") {
            Some(target) => symlink(root.path().join(target), root.path().join(file)).unwrap(),
            None => write(root.path(), file, format!("{content}\n")),
        }
    }
    root
}
