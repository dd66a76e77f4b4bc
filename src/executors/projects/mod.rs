//! Finds the version of a project that a task works in, and fetches repositories.
//!
//! A run usually gets its version when it is created. If the repository has to be fetched first, the first task that has done
//! that chooses the version for the whole run.

mod git;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use rscaler_raft::command::{Command, Effect, Ending, EndingResult, NewVersion, ProjectChange, Reply};
use rscaler_raft::handle::Handle;
use rscaler_raft::model::{
    Actor, Digest, GitSource, Name, Piece, ProjectVersion, RunId, Stream, SyncPolicy, SyncProjectAction,
    UsedVersion,
};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::{Executor, Work, ending};

/// How many repositories a peer fetches at the same time. Each may take the memory of a whole project.
const FETCHES_MAX: usize = 4;

/// Lets one task at a time fetch a project. Has the last run for which that failed, with the reason, for the tasks that waited.
type Turn = tokio::sync::Mutex<Option<(RunId, String)>>;

pub(super) struct ProjectExecutor {
    handle: Handle,
    turns: Mutex<HashMap<Name, Weak<Turn>>>,
    fetches: Semaphore,
}

/// The version of the project that the task's action works in. `None` if it names no project.
///
/// # Errors
/// The run has no version.
pub(super) fn version_of(handle: &Handle, work: &Work) -> Result<Option<ProjectVersion>, String> {
    let Some(action) = work.action.kind.in_project() else { return Ok(None) };
    let used = used(handle, work.task.run, &action.project).map(|used| used.version.clone());
    used.map(Some).ok_or_else(|| format!("its run has no version of project `{}`", action.project))
}

/// Identifies the files of [`version_of`], with their times.
///
/// # Errors
/// The same.
pub(super) fn content_of(handle: &Handle, work: &Work) -> Result<Option<Digest>, String> {
    Ok(version_of(handle, work)?
        .map(|version| rscaler_raft::codec::fingerprint(&(version.content, version.at))))
}

fn used(handle: &Handle, run: RunId, project: &Name) -> Option<Arc<UsedVersion>> {
    let all = handle.read(|state| state.used_versions(run));
    all.into_iter().find(|(name, _)| name == project).map(|(_, used)| used)
}

impl ProjectExecutor {
    pub(super) fn new(handle: Handle) -> ProjectExecutor {
        ProjectExecutor { handle, turns: Mutex::default(), fetches: Semaphore::new(FETCHES_MAX) }
    }

    /// Makes sure that the task's run has a version of `project`, and says in the output which.
    ///
    /// # Errors
    /// How the task ends if there is none.
    pub(super) async fn prepare(&self, project: &Name, work: &Work) -> Result<(), Ending> {
        let used = match used(&self.handle, work.task.run, project) {
            Some(used) => used,
            None => while_wanted(work, self.choose(project, work)).await?,
        };
        if let Some(why) = &used.stale {
            work.output
                .note(&format!("project {project} could not be fetched, so its last version is used: {why}"));
        }
        let commit = used.version.commit.as_ref().map(|commit| format!(", commit {}", commit.hash));
        work.output.note(&format!(
            "project {project}, version {}{}",
            used.version.number,
            commit.unwrap_or_default()
        ));
        Ok(())
    }

    async fn choose(&self, project: &Name, work: &Work) -> Result<Arc<UsedVersion>, String> {
        let (run, turn) = (work.task.run, self.turn(project));
        let mut failed = turn.lock().await;
        if let Some(used) = used(&self.handle, run, project) {
            return Ok(used);
        }
        if let Some((_, why)) = failed.as_ref().filter(|(of, _)| *of == run) {
            return Err(why.clone());
        }
        let git = self.repository(project)?;
        let (has_version, is_synced) = self
            .handle
            .read(|state| (state.current_version(project).is_some(), state.is_synced_by(run, project)));
        let mut stale = None;
        match git {
            None if !has_version => {
                return Err(format!(
                    "project `{project}` has no files yet: upload them with `rscaler projects push`"
                ));
            }
            Some(git) if !has_version || git.sync != SyncPolicy::OnRequest && !is_synced => {
                let may_fail = has_version && git.sync == SyncPolicy::EachRun;
                // A server that hangs must leave time for the work itself.
                let left = work.deadline.saturating_duration_since(Instant::now());
                let limit = if may_fail { left / 2 } else { left };
                match self.sync(project, &git, limit, work).await {
                    Ok(_) => {}
                    Err(why) if may_fail => stale = Some(why),
                    Err(why) => {
                        let why = format!("project `{project}` can't be fetched: {why}");
                        *failed = Some((run, why.clone()));
                        return Err(why);
                    }
                }
            }
            _ => {}
        }
        self.submit(ProjectChange::Use { run, project: project.clone(), stale }).await?;
        self.handle.linearize().await.map_err(|error| error.to_string())?;
        used(&self.handle, run, project).ok_or_else(|| "its run has ended".to_string())
    }

    /// Fetches a repository, and records how that went. Returns what has become of the project, in words.
    async fn sync(
        &self,
        project: &Name,
        git: &GitSource,
        limit: Duration,
        work: &Work,
    ) -> Result<String, String> {
        let mut known_hosts = String::new();
        let fetching = timeout_at(Instant::now() + limit, self.fetch(project, git, &mut known_hosts, work));
        let fetched =
            fetching.await.unwrap_or_else(|_| Err(format!("git took more than {} s", limit.as_secs())));
        let fetched = fetched.map_err(|why| work.output.cleaned(&why));
        let failure = fetched.as_ref().err().cloned();
        self.submit(ProjectChange::Synced { project: project.clone(), failure, known_hosts }).await?;
        fetched
    }

    async fn fetch(
        &self,
        project: &Name,
        git: &GitSource,
        known_hosts: &mut String,
        work: &Work,
    ) -> Result<String, String> {
        let _place = self.fetches.acquire().await.map_err(|error| error.to_string())?;
        let checkout = git::fetch(&self.handle, project, git, &work.output).await?;
        known_hosts.clone_from(&checkout.new_known_hosts);
        let commit = checkout.commit.clone();
        let what = format!("commit {} ({})", commit.hash, commit.subject);
        let current = self.handle.read(|state| state.current_version(project).cloned());
        if let Some(same) = current.filter(|version| version.commit.as_ref() == Some(&commit)) {
            return Ok(format!("project {project} is unchanged, at version {}: {what}", same.number));
        }
        let output = work.output.clone();
        let packed = tokio::task::spawn_blocking(move || checkout.pack(&output)).await;
        let (contents, (files, bytes)) =
            packed.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
        let mut pieces = Vec::new();
        for content in contents {
            let digest = Piece::digest(&content);
            if self.handle.read(|state| state.project_piece(&digest).is_none()) {
                self.submit(ProjectChange::AddPiece(content.into())).await?;
            }
            pieces.push(digest);
        }
        let version = NewVersion { project: project.clone(), pieces, files, bytes, commit: Some(commit) };
        match self.submit(ProjectChange::AddVersion(version)).await? {
            Reply::Configured(changed) if changed.len() == 1 => Ok(match changed[0].effect {
                Effect::Unchanged => {
                    format!("project {project} is unchanged, at version {}: {what}", changed[0].version)
                }
                _ => format!("project {project} has a new version, {}: {what}", changed[0].version),
            }),
            other => Err(format!("an unexpected reply: {other:?}")),
        }
    }

    fn repository(&self, name: &Name) -> Result<Option<GitSource>, String> {
        let project = self.handle.read(|state| state.project(name).cloned());
        Ok(project.ok_or_else(|| format!("project `{name}` was deleted"))?.git)
    }

    fn turn(&self, project: &Name) -> Arc<Turn> {
        let mut turns = self.turns.lock();
        turns.retain(|_, turn| turn.strong_count() > 0);
        let turn = turns.get(project).and_then(Weak::upgrade).unwrap_or_default();
        turns.insert(project.clone(), Arc::downgrade(&turn));
        turn
    }

    async fn submit(&self, change: ProjectChange) -> Result<Reply, String> {
        let submitted = self.handle.submit(Actor::Peer(self.handle.local()), Command::Project(change));
        submitted.await.map_err(|error| error.to_string())
    }
}

/// Waits for `future` unless the task is cancelled or its time is over.
async fn while_wanted<T>(work: &Work, future: impl Future<Output = Result<T, String>>) -> Result<T, Ending> {
    tokio::select! {
        biased;
        () = work.cancel.cancelled() => Err(ending(EndingResult::Cancelled, None, "it was cancelled while its project was fetched")),
        () = sleep_until(work.deadline) => Err(ending(EndingResult::TimedOut, None, "it exceeded its timeout while its project was fetched")),
        result = future => result.map_err(|why| ending(EndingResult::Failed, None, why)),
    }
}

#[async_trait]
impl Executor<SyncProjectAction> for ProjectExecutor {
    async fn execute(&self, SyncProjectAction { project }: &SyncProjectAction, work: &Work) -> Ending {
        let syncing = async {
            let turn = self.turn(project);
            let _turn = turn.lock().await;
            let git =
                self.repository(project)?.ok_or_else(|| format!("project `{project}` has no repository"))?;
            // The rest of the time is for recording a failure.
            let limit = work.deadline.saturating_duration_since(Instant::now()) * 9 / 10;
            self.sync(project, &git, limit, work).await
        };
        match while_wanted(work, syncing).await {
            Ok(result) => {
                work.output.write(Stream::Stdout, format!("{result}\n").as_bytes());
                ending(EndingResult::Succeeded, None, "")
            }
            Err(ended) => ended,
        }
    }
}
