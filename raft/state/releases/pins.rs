//! A release with `pin_files` keeps its stored files and pushed projects as they were when it began, as it keeps a commit.
//! Any other release has only a record of them; see [`super::inputs`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{history, inputs, is_for_members};
use crate::State;
use crate::limits::{COMMAND_BYTES_MAX, PINS_BYTES, size_text};
use crate::planned_step::Planned;
use rscaler_command::Rejection;
use rscaler_model::{
    Cause, File, Kind, Name, ObjectContent, ProjectVersion, References, RunId, SourceKind, stored,
};

/// The stored files and project versions that the steps of a release use on the members of its cluster.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Pins {
    pub(crate) files: BTreeMap<Name, File>,
    pub(crate) projects: BTreeMap<Name, ProjectVersion>,
    /// True if these are only a record, which the job did not request with `pin_files`. Records have their own size budget.
    #[since(rscaler_model::level::RECORDS)]
    pub(crate) is_record: bool,
}

impl Pins {
    pub(super) fn file_bytes(&self) -> usize {
        self.files.values().map(|file| file.content.len()).sum()
    }

    pub(super) fn bytes(&self) -> u64 {
        self.file_bytes() as u64 + self.projects.values().map(|version| version.bytes).sum::<u64>()
    }
}

impl State {
    /// Returns the version of a file that a run uses: the pinned one, or else the current one.
    pub fn file_for(&self, run: RunId, name: &Name) -> Option<&File> {
        self.pins_of(run).and_then(|pins| pins.files.get(name)).or_else(|| self.spec(Kind::File, name)?.get())
    }

    /// The run whose pinned files a run gets.
    pub fn pinning_run(&self, id: RunId) -> Option<RunId> {
        let run = self.run(id)?;
        let job = &run.job.as_ref()?.name;
        if !self.is_catch_up(id) {
            return self.releases.pins.contains(&id).then_some(id);
        }
        let release = history::wanted(self, run.scope.cluster.as_ref()?, job)?;
        inputs::is_pinned(self, release).then_some(release.run)
    }

    fn pins_of(&self, run: RunId) -> Option<&Pins> {
        self.releases.pins.get(&self.pinning_run(run)?).map(|pins| &**pins)
    }

    pub(crate) fn pinned_project(&self, run: RunId, project: &Name) -> Option<&ProjectVersion> {
        self.pins_of(run)?.projects.get(project)
    }

    pub(crate) fn pinned_projects(&self) -> impl Iterator<Item = &ProjectVersion> {
        self.releases.pins.iter().flat_map(|(_, pins)| pins.projects.values())
    }

    /// Returns the files and projects that a new run with these steps pins. A retry keeps the pins of the run that it repeats, if that run
    /// still has them.
    pub(crate) fn pins_for(
        &mut self,
        cause: &Cause,
        steps: &[Planned],
        retry_of: Option<RunId>,
    ) -> Result<Option<Pins>, Rejection> {
        if matches!(cause, Cause::Scaling { .. }) {
            return Ok(None);
        }
        let job = steps.first().and_then(Planned::job);
        let source = job.and_then(|job| job.choices.source.as_ref());
        if let Some(source) = source
            && let Some(entry) = history::entry(self, &source.cluster, source.number)
            && let Some(pins) = self.releases.pins.get(&entry.release.run)
            && (source.kind != SourceKind::Promotion || inputs::is_pinned(self, &entry.release))
        {
            return Ok(Some(Pins::clone(pins)));
        }
        let Some(job) =
            job.map(|job| &job.name).filter(|name| self.job(name).is_some_and(|job| job.pins_files))
        else {
            return Ok(None);
        };
        let mut references = References::default();
        let for_members = steps.iter().filter(|step| is_for_members(step.action(), step.target()));
        for_members.for_each(|step| step.action().refer(&mut references));
        let mut pins = retry_of.and_then(|run| self.pins_of(run)).cloned().unwrap_or_default();
        for ((kind, name), _) in references.found {
            if let Some(file) = self.spec(kind, &name).and_then(|spec| spec.get::<File>()) {
                pins.files.entry(name).or_insert_with(|| file.clone());
            } else if let Some(version) = self
                .current_version(&name)
                .filter(|version| kind == Kind::Project && version.commit.is_none())
            {
                pins.projects.entry(name).or_insert_with(|| version.clone());
            }
        }
        let bytes = pins.file_bytes();
        let recorded: usize = inputs::records(self).map(|(_, record)| record.file_bytes()).sum();
        let pinned = self.releases.pins.settle().saturating_sub(recorded as u64);
        if bytes > COMMAND_BYTES_MAX || pinned + bytes as u64 > PINS_BYTES {
            return Err(Rejection::conflict(format!(
                "release `{job}` may pin {} of files, and all releases {}: put large files into a project",
                size_text(COMMAND_BYTES_MAX),
                size_text(PINS_BYTES as usize)
            )));
        }
        Ok(Some(pins))
    }

    pub(crate) fn pin(&mut self, run: RunId, pins: Pins) {
        pins.projects.values().for_each(|version| self.hold_project_content(version));
        self.releases.pins.insert(run, pins);
    }

    /// Keeps only the pins of runs that are open, that a cluster remembers, or that an undo may bring back.
    pub(crate) fn forget_needless_pins(&mut self) {
        history::delete_orphans(self);
        let in_history = history::pinning_runs(self);
        let needless = self.releases.pins.iter().map(|(run, _)| *run).filter(|run| {
            !self.runs.open().contains(run) && !in_history.contains(run) && !self.remembers_release_run(*run)
        });
        for run in needless.collect::<Vec<_>>() {
            self.unpin(run);
        }
    }

    /// Whether a run has made a release that is among the deleted releases, or that is a cluster's latest release or candidate.
    fn remembers_release_run(&self, run: RunId) -> bool {
        self.releases.deleted.contains(&run)
            || self.releases.by_cluster.iter().any(|(_, row)| {
                let candidate = row.candidate.iter().map(|candidate| &candidate.release);
                row.last.iter().chain(candidate).any(|release| release.run == run)
            })
    }

    pub(super) fn unpin(&mut self, run: RunId) {
        if let Some(pins) = self.releases.pins.remove(&run) {
            pins.projects.values().for_each(|version| self.release_project_content(version));
        }
    }
}
