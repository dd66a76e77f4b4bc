//! Runs Ansible playbooks, once for all nodes of a step.
//!
//! ```text
//!  this peer                           confined processes                nodes
//!  [`AnsibleExecutor`] -- starts --->  rscaler_ansible job
//!  `control` <-- questions, results --   |
//!  [`Gateway`] <-------- SSH ----------  ssh (OpenSSH) ---------------->  sshd
//! ```
//!
//! A playbook has no keys and no access to the files of this peer. `python/rscaler_ansible` runs Ansible's own executor.

mod environments;

use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use rscaler_raft::command::{Ending, EndingResult};
use rscaler_raft::handle::Handle;
use rscaler_raft::model::{AnsibleAction, Kind, Name, Stream, Value};
use serde_json::{Map, json};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::task::JoinSet;
use tokio::time::{sleep, sleep_until, timeout};

use self::environments::{ANSIBLE, RUNNER};
use super::control::{close_gateway, open_gateway, talk};
use super::kept_files::keep_files;
use super::variables::Variables;
use super::workspace::Workspace;
use super::{Executor, OutputSink, Work, archive, ending};
use crate::confine::{Confinement, Process, Script};
use crate::inventory::{self, Targets};
use crate::python::{Python, Runtime};
use crate::ssh::Pool;

/// On how many nodes Ansible works at the same time, if the action does not say it. Each takes a process of about 60 MB.
const FORKS: u32 = 10;
/// The directory for files that the playbook fetches from nodes to keep them.
const FETCHED: &str = "work/fetched";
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

    async fn run(&self, action: &AnsibleAction, work: &Work) -> Result<Ending, String> {
        let python = self.python.clone().ok_or("this peer has no Python")?;
        let output = work.output.clone();
        // This goes on if the task ends, so that the next one finds the packages.
        let preparing = tokio::spawn(async move {
            python.check_version((3, 11), "Ansible").await?;
            let runner = RUNNER.prepare(&python, |_| ()).await?;
            Ok::<_, String>((runner, python.runtime_with(&ANSIBLE, |text| output.note(text)).await?))
        });
        let (runner, Runtime { interpreter, read }) = tokio::select! {
            biased;
            () = work.cancel.cancelled() => {
                return Ok(ending(EndingResult::Cancelled, None, "it was cancelled before the playbook began"));
            }
            () = sleep_until(work.deadline) => {
                let reason = "the playbook did not begin: this peer was still preparing Ansible. Does pip reach its package index?";
                return Ok(ending(EndingResult::TimedOut, None, reason));
            }
            prepared = preparing => prepared.map_err(|error| error.to_string())??,
        };
        let (playbook, others) = (&action.playbook, &action.files);
        let files = Workspace::create(&self.handle, playbook, "playbook.yml", others).await?;
        let gateway =
            open_gateway(files.path(), &self.targets, &self.pool).map_err(|error| error.to_string())?;
        let ssh_config = gateway.write_ssh_config(&interpreter).map_err(|error| error.to_string())?;
        let job = self.job(action, work, &files, &ssh_config.display().to_string())?;

        let [(_, socket), _] = gateway.env();
        let own = [
            files.files(),
            runner.clone(),
            socket.into(),
            ssh_config.with_file_name("known_hosts"),
            ssh_config,
        ];
        let confinement = Confinement {
            read: own.into_iter().chain(read).collect(),
            write: vec![files.work()],
            offline: !action.network,
        };
        let mut script = Script::new(&confinement, &interpreter);
        script.command.arg("-uB").arg(runner.join("rscaler_ansible"));
        script.command.envs(gateway.env()).current_dir(files.work());
        let mut playbook = Playbook::start(script, &work.output)?;
        // The process writes nothing before it has got its job.
        playbook.process.user.give(&files.work()).map_err(|error| error.to_string())?;
        let mut result = tokio::select! {
            biased;
            () = work.cancel.cancelled() => Some(ending(EndingResult::Cancelled, None, "it was cancelled")),
            () = sleep_until(work.deadline) => Some(ending(EndingResult::TimedOut, None, "it exceeded its timeout")),
            ended = talk(&gateway, &job, work, |result| report(&work.output, &result)) => ended,
            () = playbook.ended() => None,
        };
        // First of all, this ends what the playbook does at the nodes.
        close_gateway(gateway, &self.targets, result.as_mut()).await;
        playbook.end().await;
        keep_files(files.path(), Path::new(FETCHED), work).await;
        let unknown = || ending(EndingResult::Failed, None, "Ansible's process ended without a result");
        Ok(result.unwrap_or_else(unknown))
    }

    /// What `python/rscaler_ansible/job.py` describes.
    fn job(
        &self,
        action: &AnsibleAction,
        work: &Work,
        files: &Workspace,
        ssh_config: &str,
    ) -> Result<serde_json::Value, String> {
        let nodes = self.handle.read(|state| state.nodes_of_task(&work.task))?;
        let hosts = nodes.into_iter().map(|node| Ok((node.to_string(), self.host(&node, &work.output)?)));
        let hosts: Map<String, serde_json::Value> = hosts.collect::<Result<_, String>>()?;
        let text = |value: &Value| {
            let text = inventory::text(&self.handle, value, |secret| work.output.hide(secret));
            text.map_err(|error| error.to_string())
        };
        let variables = action.variables.iter().map(|(name, value)| Ok((name.clone(), json!(text(value)?))));
        let variables: Map<String, serde_json::Value> = variables.collect::<Result<_, String>>()?;
        let archives = action.files.iter().filter(|name| archive::directory_name(name.as_str()).is_some());
        let forks = Some(work.action.spread.parallelism).filter(|most| *most > 0).unwrap_or(FORKS);
        let of_run = Variables::of(&self.handle, work)?;
        Ok(json!({
            "parameters": of_run.parameters,
            "environment": of_run.environment(),
            "playbook": files.script,
            "archives": archives.map(|name| files.files().join(name.as_str())).collect::<Vec<_>>(),
            "ssh_config": ssh_config,
            "hosts": hosts,
            "check": action.check,
            "diff": action.diff,
            "tags": action.tags,
            "skip_tags": action.skip_tags,
            "variables": variables,
            "vault_password": action.vault_password.as_ref().map(text).transpose()?,
            "forks": forks,
        }))
    }

    fn host(&self, node: &Name, output: &OutputSink) -> Result<serde_json::Value, String> {
        let endpoint = self.targets.endpoint(node).map_err(|error| error.to_string())?;
        let password = self.targets.sudo_password(node).map_err(|error| error.to_string())?;
        if let Some(password) = &password {
            output.hide(password.expose().as_bytes());
        }
        let known = self.handle.read(|state| {
            let labels = state.object(Kind::Node, node).map(|object| object.meta.labels.clone());
            state.node(node).cloned().zip(labels)
        });
        let (known, labels) = known.ok_or_else(|| format!("node `{node}` was deleted"))?;
        Ok(json!({
            "cluster": known.cluster,
            "labels": labels,
            "hostname": known.hostname,
            "user": endpoint.user,
            "sudo_password": password.as_ref().map(|password| password.expose()),
        }))
    }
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
    fn start(mut script: Script, output: &OutputSink) -> Result<Playbook, String> {
        script.command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut process = script.start().map_err(|error| format!("Python can't be started: {error}"))?;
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

    /// Ends all its processes.
    async fn end(mut self) {
        drop(self.process.input);
        let _ = timeout(LAST_OUTPUT, async { while self.output.join_next().await.is_some() {} }).await;
    }
}

async fn forward(mut from: impl AsyncRead + Unpin, stream: Stream, output: OutputSink) {
    let mut buffer = vec![0; 16 << 10];
    while let Ok(count @ 1..) = from.read(&mut buffer).await {
        output.write(stream, &buffer[..count]);
    }
}

#[async_trait]
impl Executor<AnsibleAction> for AnsibleExecutor {
    async fn execute(&self, action: &AnsibleAction, work: &Work) -> Ending {
        self.run(action, work).await.unwrap_or_else(|why| ending(EndingResult::Failed, None, why))
    }
}
