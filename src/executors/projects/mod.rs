//! Finds the version of a project that a task works in, and fetches repositories.
//!
//! A run usually gets its version when it is created. If the repository has to be fetched first, the first task that has done
//! that chooses the version for the whole run.

mod git;

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use anyhow::{Context, anyhow, bail};
use async_trait::async_trait;
use parking_lot::Mutex;
use rscaler_command::{Command, Effect, Ending, EndingResult, NewVersion, ProjectChange, Reply};
use rscaler_handle::Handle;
use rscaler_model::{
    Actor, Commit, Digest, GitSource, Name, Piece, ProjectVersion, RunId, Stream, SyncPolicy,
    SyncProjectAction, UsedVersion,
};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use self::git::Checkout;
use super::preparation::{Reasons, while_wanted};
use super::{Executor, Work, ending};

/// A peer fetches at most this many repositories at the same time, because each fetch may need as much memory as a whole project.
const FETCHES_MAX: usize = 4;

const BUSY: &str = "another task has been waiting for the git server all this time";

/// Lets one task at a time fetch a project.
type FetchLock = tokio::sync::Mutex<LastFailure>;
/// The last run whose fetch has failed, and the reason. The run's other tasks get this reason, and do not fetch again.
type LastFailure = Option<(RunId, String)>;

pub(super) struct ProjectExecutor {
    handle: Handle,
    fetch_locks: Mutex<HashMap<Name, Weak<FetchLock>>>,
    fetches: Semaphore,
}

/// The version of the project that the task's action works in. `None` if it names no project.
///
/// # Errors
/// The run has no version.
pub(super) fn version_of(handle: &Handle, work: &Work) -> anyhow::Result<Option<ProjectVersion>> {
    let Some(action) = work.action.kind.in_project() else { return Ok(None) };
    let used = used(handle, work.task.run, &action.project).map(|used| used.version.clone());
    used.map(Some).with_context(|| format!("its run has no version of project `{}`", action.project))
}

/// Identifies the files of [`version_of`], with their times.
///
/// # Errors
/// The run has no version.
pub(super) fn content_of(handle: &Handle, work: &Work) -> anyhow::Result<Option<Digest>> {
    Ok(version_of(handle, work)?.map(|version| rscaler_codec::fingerprint(&(version.content, version.at))))
}

fn used(handle: &Handle, run: RunId, project: &Name) -> Option<Arc<UsedVersion>> {
    let all = handle.read(|state| state.used_versions(run));
    all.into_iter().find(|(name, _)| name == project).map(|(_, used)| used)
}

impl ProjectExecutor {
    pub(super) fn new(handle: Handle) -> ProjectExecutor {
        ProjectExecutor { handle, fetch_locks: Mutex::default(), fetches: Semaphore::new(FETCHES_MAX) }
    }

    /// Makes sure that the task's run has a version of `project`, and says in the output which.
    ///
    /// # Errors
    /// How the task ends if there is none.
    pub(super) async fn prepare(&self, project: &Name, work: &Work) -> Result<(), Ending> {
        let used = self.version(project, work).await?;
        if let Some(why) = &used.stale {
            work.output
                .note(&format!("project {project} could not be fetched, so its last version is used: {why}"));
        }
        let commit = used.version.commit.as_ref().map(|commit| format!(", commit {}", commit.hash));
        let reference = used.version.commit.as_ref().and_then(|commit| commit.reference.as_ref());
        let which = match (used.version.number, reference) {
            (0, Some(reference)) => format!("ref {reference}"),
            // The files were sent with the run, and belong to no project.
            (0, None) if commit.is_none() => return Ok(()),
            (number, _) => format!("version {number}"),
        };
        work.output.note(&format!("project {project}, {which}{}", commit.unwrap_or_default()));
        Ok(())
    }

    /// The version of `project` that the task's run uses. The first task that asks chooses it.
    ///
    /// # Errors
    /// How the task ends if there is none.
    pub(super) async fn version(&self, project: &Name, work: &Work) -> Result<Arc<UsedVersion>, Ending> {
        match used(&self.handle, work.task.run, project) {
            Some(used) => Ok(used),
            None => Ok(while_wanted(work, FETCHING, self.choose(project, work)).await?),
        }
    }

    async fn choose(&self, project: &Name, work: &Work) -> anyhow::Result<Arc<UsedVersion>> {
        let run = work.task.run;
        let git = self.repository(project)?;
        let (has_version, is_synced) = self
            .handle
            .read(|state| (state.current_version(project).is_some(), state.is_synced_by(run, project)));
        let is_release = self.handle.read(|state| state.is_of_release(&work.task));
        let fetch_lock = self.fetch_lock(project);
        // Hold the lock until the run has its version, so that its other tasks don't fetch again.
        let mut stale = None;
        let mut held = None;
        let chosen = self.handle.read(|state| state.job_of(run)?.choices.reference.clone());
        match git {
            Some(git) if chosen.is_some() => {
                let git = GitSource { reference: chosen, ..git };
                self.fetch_ref(project, &git, &mut *fetch_lock.lock().await, work).await?;
            }
            None if !has_version => {
                bail!("project `{project}` has no files yet: upload them with `rscaler projects push`");
            }
            Some(git) if !has_version || git.sync.fetches(is_release) && !is_synced => {
                let may_fail = has_version && git.sync == SyncPolicy::EachRun;
                // Limit the fetch, so that a hanging server leaves time for the work itself. This includes waiting for another run's
                // fetch.
                let left = work.deadline.saturating_duration_since(Instant::now());
                let until = Instant::now() + if may_fail { left / 2 } else { left * 9 / 10 };
                let synced = match timeout_at(until, fetch_lock.lock()).await {
                    Ok(guard) => {
                        let failed = held.insert(guard);
                        self.sync_once(project, &git, failed, until, work).await
                    }
                    Err(_) => Err(anyhow!(BUSY)),
                };
                match synced {
                    Ok(()) => {}
                    Err(error) if may_fail => stale = Some(format!("{error:#}")),
                    Err(error) => return Err(error.context(format!("project `{project}` can't be fetched"))),
                }
            }
            _ => {}
        }
        self.submit(ProjectChange::Use { run, project: project.clone(), stale }).await?;
        self.handle.linearize().await?;
        used(&self.handle, run, project).context("its run has ended")
    }

    /// Fetches the ref that was chosen when the run was started. The run never falls back to another version.
    async fn fetch_ref(
        &self,
        project: &Name,
        git: &GitSource,
        failed: &mut LastFailure,
        work: &Work,
    ) -> anyhow::Result<()> {
        let run = work.task.run;
        if used(&self.handle, run, project).is_some() {
            return Ok(());
        }
        if let Some((_, why)) = failed.as_ref().filter(|(of, _)| *of == run) {
            bail!("{why}");
        }
        let fetching = async {
            let _permit = self.fetches.acquire().await?;
            let mut known_hosts = String::new();
            let checkout =
                git::fetch(&self.handle, project, git, None, &mut known_hosts, &work.output).await?;
            if !known_hosts.is_empty() {
                self.submit(ProjectChange::Synced { project: project.clone(), failure: None, known_hosts })
                    .await?;
            }
            let fetched =
                self.store_pieces(project, checkout.context("git has fetched nothing")?, work).await?;
            self.submit(ProjectChange::UseRef { run, fetched }).await?;
            self.handle.linearize().await?;
            anyhow::Ok(())
        };
        let reference = git.reference.as_deref().unwrap_or_default();
        let Err(error) = fetching.await else { return Ok(()) };
        let error = error.context(format!("`{reference}` of project `{project}` can't be fetched"));
        *failed = Some((run, format!("{error:#}")));
        Err(error)
    }

    /// Puts the files of a checkout into the log.
    async fn store_pieces(
        &self,
        project: &Name,
        checkout: Checkout,
        work: &Work,
    ) -> anyhow::Result<NewVersion> {
        let commit = checkout.commit.clone();
        let output = work.output.clone();
        let packed = tokio::task::spawn_blocking(move || checkout.pack(&output)).await;
        let (contents, (files, bytes)) = packed?.map_err(|error| anyhow!("{error}"))?;
        let mut pieces = Vec::new();
        for content in contents {
            let digest = Piece::digest(&content);
            if self.handle.read(|state| state.project_piece(&digest).is_none()) {
                self.submit(ProjectChange::AddPiece(content.into())).await?;
            }
            pieces.push(digest);
        }
        Ok(NewVersion { project: project.clone(), pieces, files, bytes, commit: Some(commit) })
    }

    /// Fetches a repository unless another task of the run has tried that while this one waited for the lock.
    async fn sync_once(
        &self,
        project: &Name,
        git: &GitSource,
        failed: &mut LastFailure,
        until: Instant,
        work: &Work,
    ) -> anyhow::Result<()> {
        let run = work.task.run;
        if used(&self.handle, run, project).is_some() {
            return Ok(());
        }
        if let Some((_, why)) = failed.as_ref().filter(|(of, _)| *of == run) {
            bail!("{why}");
        }
        let synced = self.sync(project, git, until, work).await;
        synced.map(drop).inspect_err(|error| *failed = Some((run, format!("{error:#}"))))
    }

    /// Fetches a repository, and records how that went. Returns what has become of the project, in words.
    async fn sync(
        &self,
        project: &Name,
        git: &GitSource,
        until: Instant,
        work: &Work,
    ) -> anyhow::Result<String> {
        let mut known_hosts = String::new();
        let limit = until.saturating_duration_since(Instant::now());
        let fetching = async {
            let _permit = self.fetches.acquire().await?;
            loop {
                if let Some(result) = self.fetch(project, git, &mut known_hosts, work).await? {
                    return Ok(result);
                }
            }
        };
        let fetched: anyhow::Result<String> = timeout_at(until, fetching)
            .await
            .unwrap_or_else(|_| Err(anyhow!("git took more than {} s", limit.as_secs())));
        // The reason of a failure is stored, so the secrets in it are masked first.
        let fetched = fetched.map_err(|error| work.output.cleaned(&format!("{error:#}")));
        let failure = fetched.as_ref().err().cloned();
        self.submit(ProjectChange::Synced { project: project.clone(), failure, known_hosts }).await?;
        fetched.map_err(|masked| anyhow!(masked))
    }

    /// Returns `None` if another peer has stored a version meanwhile. Only the server knows which of the two commits is newer.
    async fn fetch(
        &self,
        project: &Name,
        git: &GitSource,
        known_hosts: &mut String,
        work: &Work,
    ) -> anyhow::Result<Option<String>> {
        let before = self.current_commit(project);
        let stored = before.as_ref().map(|(_, commit)| commit);
        let Some(checkout) =
            git::fetch(&self.handle, project, git, stored, known_hosts, &work.output).await?
        else {
            return Ok(before.map(|(number, commit)| {
                format!("project {project} is unchanged, at version {number}: {}", describe_commit(&commit))
            }));
        };
        let what = describe_commit(&checkout.commit);
        let version = self.store_pieces(project, checkout, work).await?;
        self.handle.linearize().await?;
        if self.current_commit(project) != before {
            return Ok(None);
        }
        match self.submit(ProjectChange::AddVersion(version)).await? {
            Reply::Configured(changed) if changed.len() == 1 => Ok(Some(match changed[0].effect {
                Effect::Unchanged => {
                    format!("project {project} is unchanged, at version {}: {what}", changed[0].version)
                }
                _ => format!("project {project} has a new version, {}: {what}", changed[0].version),
            })),
            other => Err(anyhow!("an unexpected reply: {other:?}")),
        }
    }

    /// The number and the commit of the current version of a project.
    fn current_commit(&self, project: &Name) -> Option<(u64, Commit)> {
        self.handle.read(|state| {
            let version = state.current_version(project)?;
            Some((version.number, version.commit.clone()?))
        })
    }

    fn repository(&self, name: &Name) -> anyhow::Result<Option<GitSource>> {
        let project = self.handle.read(|state| state.project(name).cloned());
        Ok(project.with_context(|| format!("project `{name}` was deleted"))?.git)
    }

    fn fetch_lock(&self, project: &Name) -> Arc<FetchLock> {
        let mut fetch_locks = self.fetch_locks.lock();
        fetch_locks.retain(|_, fetch_lock| fetch_lock.strong_count() > 0);
        let fetch_lock = fetch_locks.get(project).and_then(Weak::upgrade).unwrap_or_default();
        fetch_locks.insert(project.clone(), Arc::downgrade(&fetch_lock));
        fetch_lock
    }

    async fn submit(&self, change: ProjectChange) -> anyhow::Result<Reply> {
        let submitted = self.handle.submit(Actor::Peer(self.handle.local()), Command::Project(change));
        Ok(submitted.await?)
    }
}

fn describe_commit(commit: &Commit) -> String {
    format!("commit {} ({})", commit.hash, commit.subject)
}

const FETCHING: Reasons = Reasons {
    cancelled: "it was cancelled while its project was fetched",
    timed_out: "it exceeded its timeout while its project was fetched",
};

#[async_trait]
impl Executor<SyncProjectAction> for ProjectExecutor {
    async fn execute(&self, SyncProjectAction { project }: &SyncProjectAction, work: &Work) -> Ending {
        let syncing = async {
            // The remaining time is reserved for recording a failure.
            let until = Instant::now() + work.deadline.saturating_duration_since(Instant::now()) * 9 / 10;
            let fetch_lock = self.fetch_lock(project);
            let _guard = timeout_at(until, fetch_lock.lock()).await.map_err(|_| anyhow!(BUSY))?;
            let git = self
                .repository(project)?
                .with_context(|| format!("project `{project}` has no repository"))?;
            self.sync(project, &git, until, work).await
        };
        match while_wanted(work, FETCHING, syncing).await {
            Ok(result) => {
                work.output.write(Stream::Stdout, format!("{result}\n").as_bytes());
                ending(EndingResult::Succeeded, None, "")
            }
            Err(error) => error.into(),
        }
    }
}
