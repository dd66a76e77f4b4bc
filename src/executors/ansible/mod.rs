//! Runs Ansible playbooks, once for all nodes of a step.
//!
//! ```text
//!  this peer                           confined processes                nodes
//!  [`AnsibleExecutor`] -- starts --->  rscaler_ansible job
//!  `control` <-- questions, results --   |
//!  [`Gateway`] <-------- SSH ----------  ssh (OpenSSH) ---------------->  sshd
//! ```
//!
//! A playbook has no keys and no access to the files of this peer. `python/rscaler_ansible` adapts the program
//! `ansible-playbook` to that, and runs it.

mod environments;
mod failures;
mod job;
mod requirements;

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use async_trait::async_trait;
use rscaler_command::{Ending, EndingResult};
use rscaler_handle::Handle;
use rscaler_model::{AnsibleAction, Stream};
use serde_json::json;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::task::JoinSet;
use tokio::time::sleep_until;

use self::environments::{ANSIBLE, RUNNER};
use self::failures::FailedHosts;
use self::job::Job;
use self::requirements::{Installed, Installer};
use super::control::missed_hosts::{Logins, Purpose, end_success, over_all_attempts};
use super::control::{close_gateway, forget_failed_nodes, open_gateway, talk};
use super::kept_files::keep_files;
use super::preparation::{Reasons, Unfinished, while_wanted};
use super::workspace::Workspace;
use super::{Executor, OutputSink, Work, ending};
use rscaler_inventory::Targets;
use rscaler_lease::awake::{sleep, timeout};
use rscaler_sandbox::python::{Python, Runtime};
use rscaler_sandbox::{Confinement, Process, Script};
use rscaler_ssh::Pool;

/// The Python program of [`RUNNER`].
const MODULE: &str = "rscaler_ansible";
/// These options make Python write its output unbuffered, write no compiled modules into the project, and use UTF-8, which Ansible
/// requires.
const PYTHON_OPTIONS: [&str; 2] = ["-uB", "-Xutf8"];
/// The name of the playbook's own copy of its files.
const TREE: &str = "tree";
/// Without a project, this directory is for files that the playbook fetches from nodes to keep them.
const FETCHED: &str = "fetched";
/// How long the last output may take to arrive after the playbook has ended.
const LAST_OUTPUT: Duration = Duration::from_secs(2);

pub(super) struct AnsibleExecutor {
    handle: Handle,
    targets: Arc<Targets>,
    pool: Pool,
    /// The interpreter. `None` if this peer has none, and should not have got the task.
    python: Option<Python>,
}

impl AnsibleExecutor {
    /// Creates an executor that runs playbooks with the interpreter `python`.
    pub(super) fn new(handle: Handle, targets: Arc<Targets>, pool: Pool, python: Option<Python>) -> Self {
        AnsibleExecutor { handle, targets, pool, python }
    }

    async fn run(&self, action: &AnsibleAction, work: &Work) -> Result<Ending, Unfinished> {
        let reasons = Reasons {
            cancelled: "it was cancelled before the playbook began",
            timed_out: "the playbook did not begin: this peer was still preparing Ansible. Does pip reach its package index?",
        };
        forget_failed_nodes(work).await;
        let Prepared { files, runner, runtime, installed } =
            while_wanted(work, reasons, self.prepare(action, work)).await?;
        if let Some(warning) = work.action.playbook_warning() {
            work.output.note(&format!("warning: {warning}"));
        }
        let Runtime { interpreter, read } = runtime;
        let targets = self.targets.for_action(&work.action);
        let gateway = open_gateway(files.path(), &targets, &self.pool, work)?;
        let ssh_config = gateway.write_ssh_config(&interpreter)?;
        let programs = gateway.write_programs(&interpreter, !action.network)?;

        let [(_, socket), _] = gateway.env();
        let known_hosts = ssh_config.with_file_name("known_hosts");
        let own = [runner.clone(), socket.into(), known_hosts, ssh_config.clone(), programs.clone()];
        let confinement = Confinement {
            read: own.into_iter().chain(read).chain(installed.directories()).collect(),
            write: vec![files.work()],
            offline: !action.network,
        };
        let mut script = Script::new(&confinement, &interpreter);
        script.command.args(PYTHON_OPTIONS).arg(runner.join(MODULE)).current_dir(files.work());
        script.command.envs(gateway.env()).env("PATH", search_path(programs, &interpreter)?);
        let mut playbook = Playbook::start(script, &work.output)?;
        // The process writes nothing before it has got its job.
        let tree = files.copy(TREE, playbook.process.user).await?;
        let job = Job { action, work, tree: &tree, installed: &installed, ssh_config: &ssh_config };
        let job = job.describe(&self.handle, &targets)?;
        let purpose = self.handle.read(|state| Purpose::of(state, &work.task));
        let own = self.handle.read(|state| state.nodes_of_task(&work.task)).unwrap_or_default();
        let mut logins = Logins::to(&own);
        let mut failures = FailedHosts::default();
        let take = |result: serde_json::Value| {
            logins.note(&result);
            failures.note(&result);
            report(&work.output, &result);
        };
        let mut result = tokio::select! {
            biased;
            () = work.cancel.cancelled() => Some(ending(EndingResult::Cancelled, None, "it was cancelled")),
            () = sleep_until(work.deadline) => Some(ending(EndingResult::TimedOut, None, "it exceeded its timeout")),
            ended = talk(&gateway, &job, work, take) => ended,
            () = playbook.ended() => None,
        };
        let missed = logins.missed(&own, &gateway);
        if purpose == Purpose::Release {
            for host in &missed {
                failures.add_missed(&host.node, gateway.why_unreached(host.node.as_str()).is_none());
            }
        }
        // The gateway is closed first, because that ends the playbook's commands on the nodes.
        close_gateway(gateway, &targets, result.as_mut()).await;
        let exceeded = playbook.end().await;
        if files.is_project() {
            files.keep_changes(&tree, work).await;
        } else if let Ok(below) = tree.directory.join(FETCHED).strip_prefix(files.path()) {
            keep_files(files.path(), below, work).await;
        }
        let reason = exceeded.unwrap_or("Ansible's process ended without a result");
        Ok(match result {
            Some(ended) if ended.result == EndingResult::Succeeded => {
                end_success(work, purpose, missed, ended).await
            }
            Some(ended) if ended.result == EndingResult::Failed => {
                Ending { failure: Some(over_all_attempts(work, failures.into_failure())), ..ended }
            }
            Some(ended) => ended,
            None => ending(EndingResult::Failed, None, reason),
        })
    }

    async fn prepare(&self, action: &AnsibleAction, work: &Work) -> anyhow::Result<Prepared> {
        let python = self.python.clone().context("this peer has no Python")?;
        let output = work.output.clone();
        // The preparation continues even if the task ends, so that the next task finds the packages installed.
        let preparing = tokio::spawn(async move {
            python.check_version((3, 11), "Ansible").await?;
            let runner = RUNNER.prepare(&python, |_| ()).await?;
            anyhow::Ok((runner, python.runtime_with(&ANSIBLE, |text| output.note(text)).await?))
        });
        let files =
            Workspace::of(&self.handle, work, &action.playbook, "playbook.yml", &action.files).await?;
        files.notes.iter().for_each(|note| work.output.note(note));
        let (runner, runtime) = preparing.await??;
        let installer = Installer { files: &files, runner: &runner, own: &runtime, output: &work.output };
        let (runtime, installed) = installer.install().await?;
        Ok(Prepared { files, runner, runtime, installed })
    }
}

/// What has to be on this peer before a playbook can start.
struct Prepared {
    files: Workspace,
    /// The directory with [`MODULE`].
    runner: PathBuf,
    runtime: Runtime,
    installed: Installed,
}

/// The `PATH` of a playbook: the `programs` that lead to the gateway, those of its Python packages, and those of this peer.
fn search_path(programs: PathBuf, interpreter: &Path) -> anyhow::Result<OsString> {
    let of_peer = env::var_os("PATH").unwrap_or_else(|| "/usr/bin:/bin".into());
    let own = [programs].into_iter().chain(interpreter.parent().map(Path::to_path_buf));
    Ok(env::join_paths(own.chain(env::split_paths(&of_peer)))?)
}

/// Passes on what one task of the playbook did on one node.
fn report(output: &OutputSink, result: &serde_json::Value) {
    let is_ignored = result["ignored"] == true;
    let status = match result["state"].as_str() {
        Some("ok") => "unchanged",
        Some("failed" | "unreachable") if is_ignored => "skipped",
        Some(other) => other,
        None => return,
    };
    let mut shown = json!({"node": result["host"], "subject": result["task"], "status": status});
    for (from, to) in [("role", "place"), ("message", "message"), ("diff", "diff"), ("seconds", "seconds")] {
        if !result[from].is_null() {
            shown[to] = result[from].clone();
        }
    }
    output.result(shown);
}

/// A running playbook, with all its processes. They are killed when this is dropped.
struct Playbook {
    process: Process,
    output: JoinSet<()>,
}

impl Playbook {
    fn start(mut script: Script, output: &OutputSink) -> anyhow::Result<Playbook> {
        script.command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut process = script.start().context("Python can't be started")?;
        let mut followers = JoinSet::new();
        if let Some(stdout) = process.supervisor.stdout.take() {
            followers.spawn(forward(stdout, Stream::Stdout, output.clone()));
        }
        if let Some(stderr) = process.supervisor.stderr.take() {
            followers.spawn(forward(stderr, Stream::Stderr, output.clone()));
        }
        Ok(Playbook { process, output: followers })
    }

    /// Returns when the process has ended, and its last messages have had time to arrive. It may never have reached its gateway.
    async fn ended(&mut self) {
        let _ = self.process.supervisor.wait().await;
        sleep(LAST_OUTPUT).await;
    }

    /// Ends all its processes. If they were killed because they exceeded a limit, returns which one.
    async fn end(mut self) -> Option<&'static str> {
        drop(self.process.input);
        let ended = timeout(LAST_OUTPUT, async {
            while self.output.join_next().await.is_some() {}
            self.process.supervisor.wait().await
        });
        rscaler_sandbox::exceeded(ended.await.ok()?.ok()?)
    }
}

async fn forward(mut from: impl AsyncRead + Unpin, stream: Stream, output: OutputSink) {
    let mut buffer = vec![0; 16 << 10];
    while let Ok(count @ 1..) = from.read(&mut buffer).await {
        output.write(stream, &buffer[..count]);
        output.room().await;
    }
}

#[async_trait]
impl Executor<AnsibleAction> for AnsibleExecutor {
    async fn execute(&self, action: &AnsibleAction, work: &Work) -> Ending {
        self.run(action, work).await.unwrap_or_else(Ending::from)
    }
}
