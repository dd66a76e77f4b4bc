//! A script that runs for the nodes of a step, in one Python process. Starting Python and Fabric takes longer than most scripts,
//! so this process forks for each node.

use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::sync::Arc;

use anyhow::Context;
use parking_lot::Mutex;
use rscaler_handle::Handle;
use rscaler_model::{FabricAction, Kind, Name, ProjectAction, RunId, Value};
use serde::Deserialize;
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::process::{Child, ChildStderr, ChildStdout};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::AbortHandle;

use super::environments::{FABRIC_1, FABRIC_3, RUNNER};
use super::listing::list;
use crate::workspace::{Tree, Workspace};
use crate::{Work, projects, temporary};
use rscaler_gateway::Gateway;
use rscaler_sandbox::python::{Python, Runtime};
use rscaler_sandbox::{Confinement, Process, User};

/// One answer of the process may have at most this many bytes.
const ANSWER_BYTES_MAX: u64 = 1024;
pub(super) const NO_RESULT: &str = "the script's process ended without a result";
/// The Python module that runs scripts.
pub(super) const MODULE: &str = "rscaler_fabric";

/// Everything that the process of a script depends on.
#[derive(PartialEq)]
pub(super) struct Source {
    fabfile: Value,
    /// Each file with its id and version.
    files: Vec<(Name, Option<(u64, u64)>)>,
    /// If set, the script uses the file versions of this release instead of the current ones.
    pinned_by: Option<RunId>,
    network: bool,
    /// The content of its project, and where the script is in it.
    project: Option<([u8; 32], ProjectAction)>,
}

impl Source {
    /// Reads the current versions of the script's files. If a file changes afterwards, the result names the older version, so no
    /// later run reuses the process.
    pub(super) async fn of(handle: &Handle, action: &FabricAction, work: &Work) -> anyhow::Result<Source> {
        let project = projects::content_of(handle, work)?.zip(work.action.kind.in_project());
        let project = project.map(|(content, place)| (content, place.clone()));
        let script = if let Value::File(name) = &action.fabfile { Some(name) } else { None };
        let pinned_by = handle.read(|state| state.pinning_run(work.task.run));
        let files = handle.read(|state| {
            let version =
                |name| state.object(Kind::File, name).map(|file| (file.meta.uid, file.meta.version));
            script.into_iter().chain(&action.files).map(|name| (name.clone(), version(name))).collect()
        });
        Ok(Source { fabfile: action.fabfile.clone(), files, pinned_by, network: action.network, project })
    }
}

/// A running script. When it is dropped, its processes end, and its directory is deleted.
pub(super) struct Script {
    pub(super) source: Source,
    pub(super) files: Workspace,
    requests: mpsc::UnboundedSender<serde_json::Value>,
    jobs: Arc<SharedJobs>,
    user: User,
    interpreter: PathBuf,
    /// Why the process has ended, once it has.
    end: watch::Receiver<Option<String>>,
    /// Aborting this closes the input of the process, which ends it.
    request_writer: AbortHandle,
}

/// `None` after the process has ended.
type SharedJobs = Mutex<Option<Jobs>>;

#[derive(Default)]
struct Jobs {
    /// The running jobs, each with a sender that signals its end.
    running: HashMap<String, oneshot::Sender<()>>,
    /// Whether jobs that have ended have left something behind, such as a process.
    has_leftovers: bool,
}

impl Drop for Script {
    fn drop(&mut self) {
        self.request_writer.abort();
    }
}

impl Script {
    /// Prepares the packages and starts the process.
    ///
    /// # Errors
    /// The script's files or packages can't be prepared, or Python can't be started.
    pub(super) async fn start(
        handle: &Handle,
        python: &Python,
        source: Source,
        action: &FabricAction,
        work: &Work,
    ) -> anyhow::Result<Script> {
        let output = &work.output;
        let files = Workspace::of(handle, work, &action.fabfile, "fabfile.py", &action.files).await?;
        let mut files = files.unpack(&action.files).await?;
        files.notes.iter().for_each(|note| output.note(note));
        files.script = super::package::unpacked(&files.script).await?;
        let kind = list(python, &files.files(), &files.script).await?["fabric"].as_u64().unwrap_or_default();
        let runner = RUNNER.prepare(python, |_| ()).await?;
        let packages = if kind == 1 { &FABRIC_1 } else { &FABRIC_3 };
        let python = python.clone();
        let output = output.clone();
        // The preparation continues even if the task ends, so that the next task finds the packages installed.
        let preparing = async move { python.runtime_with(packages, |text| output.note(text)).await };
        let runtime = tokio::spawn(preparing).await??;
        let Runtime { interpreter, read } = files.with_requirements(runtime, &work.output).await?;

        let confinement = Confinement {
            read: [files.files(), files.gateways(), runner.clone()].into_iter().chain(read).collect(),
            write: vec![files.work()],
            offline: !action.network,
        };
        let mut script = rscaler_sandbox::Script::new(&confinement, &interpreter);
        script.command.arg("-uB").arg(runner.join(MODULE)).arg("serve").arg(kind.to_string());
        script.command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let Process { mut supervisor, input, user } = script.start().context("Python can't be started")?;
        let answers = supervisor.stdout.take().context("Python has no pipes")?;
        let errors = supervisor.stderr.take().context("Python has no pipes")?;
        let jobs = Arc::new(Mutex::new(Some(Jobs::default())));
        let (requests, to_send) = mpsc::unbounded_channel();
        let request_writer = tokio::spawn(write_requests(input, to_send)).abort_handle();
        let reading = read_answers(supervisor, answers, Arc::clone(&jobs), request_writer.clone());
        let (ended, end) = watch::channel(None);
        tokio::spawn(async move {
            let (status, last_line) = tokio::join!(reading, log_errors(errors));
            ended.send_replace(
                status
                    .and_then(rscaler_sandbox::exceeded)
                    .map(str::to_string)
                    .or_else(|| Some(format!("{NO_RESULT}: {}", last_line?))),
            )
        });
        Ok(Script { source, files, requests, jobs, user, interpreter, end, request_writer })
    }

    /// Whether its process can start jobs.
    pub(super) fn is_running(&self) -> bool {
        self.jobs.lock().is_some()
    }

    /// Deletes what its jobs have left. Returns whether it can be used again, which needs all of them to have ended.
    pub(super) async fn reset(&self) -> bool {
        let work = self.files.work();
        let is_idle =
            self.jobs.lock().as_ref().is_some_and(|jobs| jobs.running.is_empty() && !jobs.has_leftovers);
        is_idle && tokio::task::spawn_blocking(move || temporary::clear(&work)).await.unwrap_or(false)
    }

    /// Gives a job its own copy of the files.
    pub(super) async fn copy_for(&self, job: &str) -> anyhow::Result<Tree> {
        self.files.copy(job, self.user).await
    }

    /// Why the process has ended, if it has exceeded a limit or printed an error. Waits until it has ended, if it is about to.
    pub(super) async fn why_ended(&self) -> Option<String> {
        if self.is_running() {
            return None;
        }
        self.end.clone().wait_for(Option::is_some).await.ok()?.clone()
    }

    /// Writes the `ssh` that leads a job to its gateway, and returns its directory.
    pub(super) fn write_programs(&self, gateway: &Gateway) -> io::Result<PathBuf> {
        gateway.write_programs(&self.interpreter, !self.source.network)
    }

    /// Starts a job in `directory`, which connects to the gateway with these variables, has `programs` on its path, and writes its output to `pipes`.
    pub(super) fn start_job(
        &self,
        job: &str,
        gateway: [(&'static str, String); 2],
        [directory, programs]: [&Path; 2],
        pipes: [&Path; 2],
    ) -> io::Result<RunningJob> {
        let (send, ended) = oneshot::channel();
        self.jobs.lock().as_mut().ok_or_else(process_ended)?.running.insert(job.to_string(), send);
        let [(_, path), (_, token)] = gateway;
        let start = json!({"start": {
            "id": job, "gateway": path, "token": token, "directory": directory, "stdout": pipes[0], "stderr": pipes[1],
            "programs": programs,
        }});
        self.requests.send(start).map_err(|_| process_ended())?;
        let requests = self.requests.clone();
        Ok(RunningJob { id: job.to_string(), requests, ended: Some(ended) })
    }
}

fn process_ended() -> io::Error {
    io::Error::other("its process has ended")
}

/// A job of a script. When it is dropped, all its processes are killed.
pub(super) struct RunningJob {
    id: String,
    requests: mpsc::UnboundedSender<serde_json::Value>,
    ended: Option<oneshot::Receiver<()>>,
}

impl RunningJob {
    /// Returns when the job and all its processes have ended.
    pub(super) fn ended(&mut self) -> impl Future<Output = ()> + use<> {
        let ended = self.ended.take();
        async move {
            if let Some(ended) = ended {
                // The sender is dropped without a message.
                let _ = ended.await;
            }
        }
    }
}

impl Drop for RunningJob {
    fn drop(&mut self) {
        // The stop request has no effect if the job has already ended.
        let _ = self.requests.send(json!({ "stop": self.id }));
    }
}

/// Sends requests to the process.
async fn write_requests(mut process: UnixStream, mut requests: mpsc::UnboundedReceiver<serde_json::Value>) {
    while let Some(request) = requests.recv().await {
        if process.write_all(format!("{request}\n").as_bytes()).await.is_err() {
            return;
        }
    }
}

/// Logs what the process itself prints, and returns the last line of it.
async fn log_errors(errors: ChildStderr) -> Option<String> {
    let mut errors = BufReader::new(errors);
    let mut last = None;
    let mut line = Vec::new();
    while let Ok(1..) = (&mut errors).take(ANSWER_BYTES_MAX).read_until(b'\n', &mut line).await {
        let text = String::from_utf8_lossy(&std::mem::take(&mut line)).trim().to_string();
        tracing::warn!(text, "the process of a Fabric script has printed an error");
        last = Some(text).filter(|text| !text.is_empty()).or(last);
    }
    last
}

/// Reads which jobs have ended, until the process ends.
async fn read_answers(
    mut process: Child,
    answers: ChildStdout,
    jobs: Arc<SharedJobs>,
    request_writer: AbortHandle,
) -> Option<ExitStatus> {
    #[derive(Deserialize)]
    struct Answer {
        ended: Ended,
    }
    #[derive(Deserialize)]
    struct Ended {
        id: String,
        is_clean: bool,
    }
    let mut answers = BufReader::new(answers);
    loop {
        let mut line = Vec::new();
        let read = (&mut answers).take(ANSWER_BYTES_MAX).read_until(b'\n', &mut line).await;
        let answer = serde_json::from_slice::<Answer>(&line);
        let (Ok(1..), Ok(answer)) = (read, answer) else { break };
        if let Some(jobs) = jobs.lock().as_mut() {
            jobs.has_leftovers |= !answer.ended.is_clean;
            jobs.running.remove(&answer.ended.id);
        }
    }
    *jobs.lock() = None;
    // A script may have taken over the process, which then does not end by itself.
    request_writer.abort();
    process.wait().await.ok()
}
