//! Shells and trees of files for the tests.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

use crate::{History, Options, Plan, Reading, StoredSeries, compression, parse};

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
            for applet in
                "awk busybox cat date env grep gzip head sleep sort stat tail timeout tr uname xz".split(' ')
            {
                symlink(&program, bin.path().join(applet)).unwrap();
            }
        }
        let shell = Shell { name, command: vec![bin.path().join("sh").display().to_string()], bin };
        // No test talks to the Docker of this machine.
        shell.install("docker", "exit 1");
        Some(shell)
    }

    /// Puts a script first on the path.
    pub(crate) fn install(&self, name: &str, script: &str) {
        let path = self.bin.path().join(name);
        let _ = fs::remove_file(&path);
        fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// The same shell, in which a busy machine can't run into the script's own time limits.
    pub(crate) fn without_timeouts(self) -> Shell {
        self.install("timeout", r#"shift; exec "$@""#);
        self
    }

    pub(crate) fn all() -> impl Iterator<Item = Shell> {
        ["dash", "bash", "busybox"].into_iter().filter_map(Shell::new)
    }

    /// Runs the script on the tree at `root`, and waits until its stdout and stderr are closed.
    pub(crate) fn print(&self, root: &Path, collect: &[&str]) -> Vec<u8> {
        self.run(root, &Plan::of_groups(collect))
    }

    pub(crate) fn run(&self, root: &Path, plan: &Plan) -> Vec<u8> {
        self.run_script(root, &plan.script())
    }

    fn run_script(&self, root: &Path, script: &str) -> Vec<u8> {
        let output = self.run_as_sent(root, script);
        compression::inflate(&output).map_or_else(|_| output.clone(), Cow::into_owned)
    }

    /// The output before its decompression.
    pub(crate) fn run_as_sent(&self, root: &Path, script: &str) -> Vec<u8> {
        let script = script.replacen("cd /", &format!("cd {}", root.display()), 1);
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

/// Reads one host again and again, as a peer does every 15 seconds.
pub(crate) struct Peer<'a> {
    shell: &'a Shell,
    root: &'a Path,
    plan: Plan,
    pub(crate) history: History,
    pub(crate) now_ms: i64,
    pub(crate) last: Option<Reading>,
}

impl<'a> Peer<'a> {
    pub(crate) fn new(shell: &'a Shell, root: &'a Path, options: Options) -> Peer<'a> {
        // These start programs, and are of no interest here.
        let without = [options.without.as_slice(), &["timex", "time", "uname", "textfile"]].concat();
        let plan = Plan::new(Options { without, ..options });
        Peer { shell, root, plan, history: History::default(), now_ms: 0, last: None }
    }

    /// The values of the metrics whose names begin with `node_PREFIX`, by the rest of their selectors.
    pub(crate) fn read(&mut self, prefix: &str) -> BTreeMap<String, f64> {
        self.now_ms += 15_000;
        let output = self.shell.run_script(self.root, &self.plan.next_script(&self.history, self.now_ms));
        let reading = self.last.insert(self.plan.read(&output, &mut self.history, self.now_ms).unwrap());
        let prefix = format!("node_{prefix}");
        let values = by_selector(reading).into_iter();
        values
            .filter_map(|(selector, value)| Some((selector.strip_prefix(&prefix)?.to_string(), value)))
            .collect()
    }

    pub(crate) fn warning(&self) -> &str {
        self.last.as_ref().and_then(|reading| reading.warning.as_deref()).unwrap_or_default()
    }

    /// Forgets all but the samples of the last reading.
    pub(crate) fn fail_over(&mut self) {
        let stored = self.last.iter().flat_map(|reading| reading.samples.iter().chain(&reading.positions));
        let stored = stored.filter(|(labels, _)| History::needs(labels.name()).is_some());
        let series = |(labels, value): &(rscaler_labels::Labels, f64)| StoredSeries {
            labels: labels.clone(),
            is_live: true,
            samples: vec![(self.now_ms, *value)],
        };
        self.history = History::restored(&stored.map(series).collect::<Vec<_>>(), self.now_ms);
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
