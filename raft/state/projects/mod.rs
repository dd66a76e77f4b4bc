//! The versions of projects, and which of them each run uses. `project_contents` keeps their files.

mod frozen;
pub(super) mod project_contents;
mod tables;
mod versioned;

#[cfg(test)]
mod projects_test;

use std::sync::Arc;
use std::time::Duration;

pub(super) use tables::Tables;

use super::storage::table::RowKey;
use super::{Notice, State};
use crate::history::NewFact;
use rscaler_command::{
    Changed, Effect, NewVersion, Outcome, ProjectChange, Rejection, RejectionKind, Reply, StartRun,
    StartStep, What,
};
use rscaler_model::{
    ActionKind, Commit, FactDetail, FactType, GitSource, Kind, Name, Origin, Project, ProjectHistory,
    ProjectVersion, RunId, UsedVersion,
};

/// The reason of a failure is truncated to this many bytes.
const REASON_BYTES_MAX: usize = 1024;
/// The largest encoded description of a commit.
const COMMIT_BYTES_MAX: usize = 2048;

impl RowKey for (RunId, Name) {
    fn write(&self, out: &mut Vec<u8>) {
        self.0.write(out);
        self.1.write(out);
    }
    fn read(bytes: &[u8]) -> Option<Self> {
        let (run, name) = bytes.split_at_checked(8)?;
        Some((RunId::read(run)?, Name::read(name)?))
    }
}

impl State {
    pub(super) fn change_project(&mut self, origin: &Origin, change: &ProjectChange) -> Outcome {
        match change {
            ProjectChange::AddPiece(content) => self.add_piece(content),
            ProjectChange::AddVersion(version) => self.add_project_version(origin, version),
            ProjectChange::Synced { project, failure, known_hosts } => {
                self.project(project).ok_or_else(|| Rejection::not_found(Kind::Project, project))?;
                let sync = (self.globals.clock.wall, failure.as_deref().map(truncated));
                self.change_history(project, |history| {
                    history.last_sync = Some(sync);
                    let fits =
                        history.known_hosts.len() + known_hosts.len() <= GitSource::KNOWN_HOSTS_BYTES_MAX;
                    if fits && !history.known_hosts.contains(known_hosts.as_str()) {
                        history.known_hosts += known_hosts;
                    }
                });
                Ok(Reply::Done)
            }
            ProjectChange::UseRef { run, fetched } => self.use_ref(origin, *run, fetched),
            ProjectChange::Use { run, project, stale } => {
                self.check_is_needed(*run, project)?;
                if !self.use_project(*run, project, stale.as_deref().map(truncated)) {
                    return Err(Rejection::conflict(format!("project `{project}` has no files yet")));
                }
                self.notify(Notice::Run(*run));
                Ok(Reply::Done)
            }
        }
    }

    fn check_is_needed(&self, run: RunId, project: &Name) -> Result<(), Rejection> {
        let is_needed = self.runs.open().contains(&run) && self.projects_of(run).contains(project);
        if is_needed {
            Ok(())
        } else {
            Err(Rejection::stale(format!("run {run} does not need project `{project}`")))
        }
    }

    /// Stores the files that were fetched for the Git ref that a run asked for. They are kept only for this run, as version 0.
    fn use_ref(&mut self, origin: &Origin, run: RunId, fetched: &NewVersion) -> Outcome {
        let NewVersion { project, pieces, files, bytes, commit } = fetched.clone();
        self.check_is_needed(run, &project)?;
        check_size(commit.as_ref())?;
        if !self.projects.used_versions.contains(&(run, project.clone())) {
            let content = self.add_archive(&pieces)?;
            let at = self.globals.clock.wall;
            let by = origin.actor.clone();
            let version = ProjectVersion { number: 0, content, at, by, files, bytes, commit };
            self.projects.contents.hold(content);
            self.projects.used_versions.insert((run, project), UsedVersion { version, stale: None });
            self.notify(Notice::Run(run));
        }
        Ok(Reply::Done)
    }

    /// Starts a run that uses files which a person has uploaded. Like the files of a Git ref, they are kept only for this run.
    pub(super) fn start_run_with_files(
        &mut self,
        origin: &Origin,
        start: &StartRun,
        sent: &NewVersion,
    ) -> Outcome {
        if !start.steps.iter().all(|step| works_in(step, &sent.project)) {
            return Err(Rejection::new(
                RejectionKind::Invalid,
                "each step must work in the files that were sent",
            ));
        }
        let content = self.add_archive(&sent.pieces)?;
        let version = ProjectVersion {
            number: 0,
            content,
            at: self.globals.clock.wall,
            by: origin.actor.clone(),
            files: sent.files,
            bytes: sent.bytes,
            commit: None,
        };
        // The run must have its files from the start, so that it takes none from a project of that name.
        let key = (RunId(self.globals.next_run + 1), sent.project.clone());
        self.projects.contents.hold(content);
        self.projects.used_versions.insert(key.clone(), UsedVersion { version, stale: None });
        let started = self.start_run(origin, start);
        if started.is_err() {
            self.projects.used_versions.remove(&key);
            self.projects.contents.release(content);
        }
        started
    }

    /// Whether a run has worked in files that a person had sent with it.
    pub(crate) fn has_sent_files(&self, run: RunId) -> bool {
        self.used_versions(run)
            .iter()
            .any(|(_, used)| used.version.number == 0 && used.version.commit.is_none())
    }

    fn add_project_version(&mut self, origin: &Origin, new: &NewVersion) -> Outcome {
        let NewVersion { project: name, pieces, files, bytes, commit } = new;
        let project = self.project(name).ok_or_else(|| Rejection::not_found(Kind::Project, name))?;
        match (&project.git, commit) {
            (Some(_), None) => {
                return Err(Rejection::conflict(format!(
                    "project `{name}` comes from its repository: push there, and run `rscaler projects sync {name}`"
                )));
            }
            (None, Some(_)) => {
                return Err(Rejection::conflict(format!("project `{name}` has no repository")));
            }
            (Some(git), Some(fetched))
                if (&git.repository, &git.reference) != (&fetched.repository, &fetched.reference) =>
            {
                return Err(Rejection::conflict(format!(
                    "project `{name}` was changed while it was fetched"
                )));
            }
            _ => check_size(commit.as_ref())?,
        }
        let content = self.add_archive(pieces)?;
        let newest = self.project_history(name).and_then(|history| history.versions.last());
        if let Some(same) = newest
            .filter(|version| version.commit == *commit && (commit.is_some() || version.content == content))
        {
            return Ok(version_reply(name, Effect::Unchanged, same.number));
        }
        let now = self.globals.clock.wall;
        let number = newest.map_or(1, |newest| newest.number + 1);
        let at = newest.map_or(now, |newest| now.max(newest.at + Duration::from_secs(1)));
        let by = origin.actor.clone();
        let files = *files;
        let bytes = *bytes;
        let version = ProjectVersion { number, content, at, by, files, bytes, commit: commit.clone() };
        self.projects.contents.hold(content);
        self.change_history(name, |history| history.versions.push(version));
        if self.project_history(name).is_some_and(|history| history.versions.len() > ProjectVersion::KEPT_MAX)
        {
            self.forget_oldest_version(name);
        }
        let fact = NewFact::new(FactType::ProjectVersionAdded)
            .object(Kind::Project, name)
            .with(FactDetail::Version(number))
            .with(commit.as_ref().map(|commit| FactDetail::Commit(commit.hash.clone())));
        self.record(origin.clone(), fact);
        Ok(version_reply(name, Effect::Updated, number))
    }

    fn change_history(&mut self, name: &Name, change: impl FnOnce(&mut ProjectHistory)) {
        let mut history = self.take_history(name);
        change(&mut history);
        if let [oldest, _, ..] = &history.versions[..] {
            self.projects.by_oldest_version.insert((oldest.at, name.clone()));
        }
        self.projects.by_name.insert(name.clone(), history);
        self.notify(Notice::Object(Kind::Project, name.clone()));
    }

    fn take_history(&mut self, name: &Name) -> ProjectHistory {
        let history = self.projects.by_name.remove(name).map(Arc::unwrap_or_clone).unwrap_or_default();
        if let Some(oldest) = history.versions.first() {
            self.projects.by_oldest_version.remove(&(oldest.at, name.clone()));
        }
        history
    }

    fn forget_oldest_version(&mut self, name: &Name) {
        let mut content = None;
        self.change_history(name, |history| content = Some(history.versions.remove(0).content));
        content.into_iter().for_each(|content| self.projects.contents.release(content));
    }

    /// Deletes what projects no longer need. If the configuration `is_full`, that includes deleted projects, and then the
    /// oldest of all earlier versions.
    pub(super) fn trim_projects(&mut self, is_full: bool) {
        if is_full
            && !self.projects.contents.has_unused()
            && !self.forget_deleted_project()
            && let Some((_, name)) = self.projects.by_oldest_version.first().cloned()
        {
            self.forget_oldest_version(&name);
        }
        versioned::trim_project_contents(self, is_full);
        self.project_bytes_settled();
    }

    pub(super) fn forget_project(&mut self, name: &Name) {
        for version in self.take_history(name).versions {
            self.projects.contents.release(version.content);
        }
    }

    /// Restores the versions of a project whose deletion is undone.
    pub(super) fn give_back_to_project(&mut self, name: &Name, kept: &ProjectHistory) {
        kept.versions.iter().for_each(|version| self.hold_project_content(version));
        self.change_history(name, |history| history.clone_from(kept));
    }

    /// How much of the configuration's budget the versions of projects take.
    pub(super) fn project_bytes(&self) -> u64 {
        self.projects.pieces.bytes() + self.projects.archives.bytes() + self.projects.by_name.bytes()
    }

    pub(super) fn project_bytes_settled(&mut self) -> u64 {
        self.projects.pieces.settle() + self.projects.archives.settle() + self.projects.by_name.settle()
    }

    /// Chooses the versions of its projects that a new run uses. A project that must be fetched first, or that an earlier step of the
    /// run fetches, gets its version later through [`ProjectChange::Use`].
    pub(super) fn use_projects(&mut self, run: RunId) {
        let has_ref = self.job_of(run).is_some_and(|job| job.choices.reference.is_some());
        let is_release = self.run(run).and_then(|run| self.cluster_released_by(run)).is_some();
        for name in self.projects_of(run) {
            if let Some(version) = crate::releases::versioned::stored_commit(self, run, &name) {
                self.projects.contents.hold(version.content);
                self.projects.used_versions.insert((run, name), UsedVersion { version, stale: None });
                continue;
            }
            let git = self.project(&name).and_then(|project| project.git.as_ref());
            if git.is_none_or(|git| !git.sync.fetches(is_release) && !has_ref)
                && !self.is_synced_by(run, &name)
            {
                self.use_project(run, &name, None);
            }
        }
    }

    /// Gives a run the pinned or else the current version of a project, unless it has one already. Returns whether it has one now.
    fn use_project(&mut self, run: RunId, name: &Name, stale: Option<String>) -> bool {
        let key = (run, name.clone());
        if !self.projects.used_versions.contains(&key) {
            let Some(version) = self.pinned_project(run, name).or(self.current_version(name)).cloned() else {
                return false;
            };
            self.projects.contents.hold(version.content);
            self.projects.used_versions.insert(key, UsedVersion { version, stale });
        }
        true
    }

    pub(crate) fn hold_project_content(&mut self, version: &ProjectVersion) {
        self.projects.contents.hold(version.content);
    }

    pub(crate) fn release_project_content(&mut self, version: &ProjectVersion) {
        self.projects.contents.release(version.content);
    }

    /// Stops keeping the files for a run that has ended. Which versions it used is known until it is deleted.
    pub(super) fn release_projects(&mut self, run: RunId) {
        let contents: Vec<_> =
            self.used_versions(run).into_iter().map(|(_, used)| used.version.content).collect();
        contents.into_iter().for_each(|content| self.projects.contents.release(content));
    }

    /// Forgets which versions a run used. Must be called while the run and its plans still exist, because they name the projects.
    pub(super) fn forget_used_versions(&mut self, run: RunId) {
        for name in self.projects_of(run) {
            self.projects.used_versions.remove(&(run, name));
        }
    }

    pub(super) fn index_projects(&mut self) {
        self.index_project_contents();
        for (name, history) in self.projects.by_name.iter() {
            history.versions.iter().for_each(|version| self.projects.contents.hold(version.content));
            if let [oldest, _, ..] = &history.versions[..] {
                self.projects.by_oldest_version.insert((oldest.at, name.clone()));
            }
        }
        for content in self.pinned_projects().map(|version| version.content).collect::<Vec<_>>() {
            self.projects.contents.hold(content);
        }
        for ((run, _), used) in self.projects.used_versions.iter() {
            if self.runs.open().contains(run) {
                self.projects.contents.hold(used.version.content);
            }
        }
        self.project_bytes_settled();
    }

    /// The projects in which the steps of a run work, each once.
    pub fn projects_of(&self, run: RunId) -> Vec<Name> {
        let mut names: Vec<_> =
            self.kinds_of(run).filter_map(|kind| Some(kind.in_project()?.project.clone())).collect();
        names.sort();
        names.dedup();
        names
    }

    fn kinds_of(&self, run: RunId) -> impl Iterator<Item = &ActionKind> {
        let steps = self.runs.by_id().get(&run).into_iter().flat_map(|run| &run.steps);
        steps.filter_map(|step| Some(&self.plan(&step.plan)?.kind))
    }

    /// Returns whether a step of the run fetches the project before any step uses its files.
    pub fn is_synced_by(&self, run: RunId, project: &Name) -> bool {
        let first = self.kinds_of(run).find_map(|kind| match kind {
            ActionKind::SyncProject(sync) if sync.project == *project => Some(true),
            ActionKind::InProject(action) if action.project == *project => Some(false),
            _ => None,
        });
        first == Some(true)
    }

    /// The project with this name.
    pub fn project(&self, name: &Name) -> Option<&Project> {
        self.spec(Kind::Project, name)?.get()
    }

    /// Returns the versions of a project and the result of its last fetch. Returns `None` if it has neither yet.
    pub fn project_history(&self, name: &Name) -> Option<&Arc<ProjectHistory>> {
        self.projects.by_name.get(name)
    }

    /// The version that a new run would use: the newest one, unless the project has got another repository or ref since.
    pub fn current_version(&self, name: &Name) -> Option<&ProjectVersion> {
        let git = self.project(name)?.git.as_ref();
        self.projects.by_name.get(name)?.versions.last().filter(|version| version.is_from(git))
    }

    /// The versions that a run uses or has used, by the names of their projects.
    pub fn used_versions(&self, run: RunId) -> Vec<(Name, Arc<UsedVersion>)> {
        let mut versions = Vec::new();
        for name in self.projects_of(run) {
            if let Some(used) = self.projects.used_versions.get(&(run, name.clone())) {
                versions.push((name, Arc::clone(used)));
            }
        }
        versions
    }
}

fn check_size(commit: Option<&Commit>) -> Result<(), Rejection> {
    if rscaler_codec::size_plain(&commit) > COMMIT_BYTES_MAX {
        return Err(Rejection::new(RejectionKind::TooLarge, "the description of the commit is too long"));
    }
    Ok(())
}

fn truncated(reason: &str) -> String {
    reason[..reason.floor_char_boundary(REASON_BYTES_MAX)].to_string()
}

/// Whether a step has an inline action that works in the files of `project`.
fn works_in(step: &StartStep, project: &Name) -> bool {
    match &step.what {
        What::Inline(action) => action.kind.in_project().is_some_and(|action| action.project == *project),
        What::Named(_) => false,
    }
}

fn version_reply(project: &Name, effect: Effect, version: u64) -> Reply {
    Reply::Configured(vec![Changed { kind: Kind::Project, name: project.clone(), effect, version }])
}
