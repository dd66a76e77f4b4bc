//! Applies Puppet manifests.
//!
//! `apply.sh` runs on the node. Its standard input is an archive with everything that it needs, so that nothing has to be copied to
//! the node before, and nothing stays behind.

mod project;
mod report;
mod validation;

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Weak};

use anyhow::anyhow;
use async_trait::async_trait;
use parking_lot::Mutex;
use rscaler_command::{Ending, EndingResult};
use rscaler_handle::Handle;
use rscaler_model::{CommandAction, Name, ProjectAction, PuppetAction, RunId, Value};
use tokio::sync::OnceCell;
use tokio::time::sleep_until;

use self::report::Report;
use super::command::CommandExecutor;
use super::workspace::Workspace;
use super::{Executor, Work, ending};
use crate::preparation::Unfinished;
use rscaler_sandbox::python::Python;

const SCRIPT: &str = include_str!("apply.sh");

macro_rules! programs {
    ($($name:literal)*) => {
        &[$((concat!("ruby/", $name, ".rb"), include_str!(concat!("ruby/", $name, ".rb")))),*]
    };
}

/// The Ruby programs that `apply.sh` starts.
const PROGRAMS: &[(&str, &str)] = programs!["apply" "environment" "facts/action" "faster_facts" "input" "lock" "log" "message" "output" "report" "settings" "stop"];

/// The file name for a manifest whose text is given directly in the action.
const MANIFEST: &str = "manifest.pp";

/// The packed archive of a step's project. It is empty until the step's first task on this peer has built it.
type Packed = OnceCell<Vec<u8>>;

pub(super) struct PuppetExecutor {
    command: CommandExecutor,
    /// The Python interpreter that is used to install the modules of Puppetfiles.
    python: Option<Python>,
    /// The packed projects, by run and step. Each is kept as long as one of the step's tasks runs.
    packed: Mutex<HashMap<(RunId, u32), Weak<Packed>>>,
}

impl PuppetExecutor {
    pub(super) fn new(command: CommandExecutor, python: Option<Python>) -> Self {
        PuppetExecutor { command, python, packed: Mutex::default() }
    }

    fn packed(&self, work: &Work) -> Arc<Packed> {
        let mut all = self.packed.lock();
        all.retain(|_, packed| packed.strong_count() > 0);
        let entry = all.entry((work.task.run, work.task.step)).or_default();
        let packed = entry.upgrade().unwrap_or_default();
        *entry = Arc::downgrade(&packed);
        packed
    }

    /// Builds the standard input for the node. Returns `None` if the action is only tested; the test has then succeeded.
    async fn prepare(
        &self,
        action: &PuppetAction,
        packed: &Packed,
        work: &Work,
    ) -> anyhow::Result<Option<Vec<u8>>> {
        let handle = self.command.handle();
        if handle.read(|state| state.is_test(&work.task)) {
            let others: Vec<Name> = action.modules.iter().chain(&action.hiera).cloned().collect();
            let files = Workspace::of(handle, work, &action.manifest, MANIFEST, &others).await?;
            let files = files.unpack(&others).await?;
            files.notes.iter().for_each(|note| work.output.note(note));
            project::install_modules(&files, self.python.as_ref(), &work.output).await?;
            return validation::validate(&files, &work.output).await.map(|()| None);
        }
        let project = match work.action.kind.in_project() {
            Some(project) => Some(&packed.get_or_try_init(|| self.pack(action, project, work)).await?[..]),
            None => None,
        };
        input(handle, work.task.run, action, project).map(Some)
    }

    async fn pack(
        &self,
        action: &PuppetAction,
        project: &ProjectAction,
        work: &Work,
    ) -> anyhow::Result<Vec<u8>> {
        let files = Workspace::of(self.command.handle(), work, &action.manifest, MANIFEST, &[]).await?;
        let installed = project::install_modules(&files, self.python.as_ref(), &work.output).await?;
        let project = project.clone();
        let packed = tokio::task::spawn_blocking(move || {
            project::pack(&project, &files.files(), installed.as_deref())
        });
        packed.await?.map_err(|error| anyhow!("the project can't be sent to the host: {error}"))
    }
}

#[async_trait]
impl Executor<PuppetAction> for PuppetExecutor {
    async fn execute(&self, action: &PuppetAction, work: &Work) -> Ending {
        let packed = self.packed(work);
        let prepared = tokio::select! {
            biased;
            prepared = self.prepare(action, &packed, work) => prepared.map_err(Unfinished::Failed),
            () = work.cancel.cancelled() => Err(Unfinished::Cancelled("it was cancelled before Puppet began")),
            () = sleep_until(work.deadline) => {
                Err(Unfinished::TimedOut("Puppet did not begin: this peer was still preparing its modules"))
            }
        };
        let input = match prepared {
            Ok(Some(input)) => input,
            Ok(None) => return ending(EndingResult::Succeeded, Some(0), ""),
            Err(error) => return error.ending_of_resumable(&work.task),
        };
        let options =
            [(action.noop, "noop"), (action.diff, "diff"), (!action.install || action.noop, "no-install")];
        let options = options.into_iter().filter(|(is_given, _)| *is_given);
        let command = CommandAction {
            script: Value::Inline(SCRIPT.to_string()),
            args: options.map(|(_, option)| Value::Inline(option.to_string())).collect(),
            env: Default::default(),
            stdin: None,
            sudo: action.sudo,
        };
        work.output.expect_data("rscaler-report: ");
        let mut ended = self.command.run(&command, Some(input), work).await;
        let reports = work.output.data();
        let last = reports.split_inclusive(|byte| *byte == b'\n').next_back();
        let report = last.and_then(|report| serde_json::from_slice::<Report>(report).ok());
        if let Some(report) = report {
            if ended.exit_code.is_some_and(|code| code != 0) {
                ended = ending(ended.result, ended.exit_code, report.summary.clone());
            }
            report.pass_on(&work.output);
        }
        ended
    }
}

/// Builds the archive that `apply.sh` reads. That script describes its format.
fn input(
    handle: &Handle,
    run: RunId,
    action: &PuppetAction,
    project: Option<&[u8]>,
) -> anyhow::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    // Nothing needs to be masked, because neither manifests nor files can be secrets.
    let content = |value: &Value| rscaler_inventory::bytes_in(handle, run, value, |_| ());
    for (path, program) in PROGRAMS {
        append(&mut archive, path, program.as_bytes())?;
    }
    if let Some(project) = project {
        append(&mut archive, "project.tar.gz", project)?;
    } else {
        let manifest = if let Value::File(name) = &action.manifest { name.as_str() } else { MANIFEST };
        append(&mut archive, &format!("manifest/{manifest}"), &content(&action.manifest)?)?;
    }
    for (directory, files) in [("modules", action.modules.iter()), ("hiera", action.hiera.as_slice().iter())]
    {
        for file in files {
            append(&mut archive, &format!("{directory}/{file}"), &content(&Value::File(file.clone()))?)?;
        }
    }
    if !action.facts.is_empty() {
        append(&mut archive, "facts.json", &serde_json::to_vec(&action.facts)?)?;
    }
    Ok(archive.into_inner()?)
}

fn append(archive: &mut tar::Builder<impl io::Write>, path: &str, content: &[u8]) -> io::Result<()> {
    let mut header = tar::Header::new_gnu();
    header.set_size(content.len() as u64);
    header.set_mode(0o600);
    archive.append_data(&mut header, path, content)
}
