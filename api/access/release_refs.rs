//! Finds out whether a release came from a Git ref that its job allows.

use std::sync::Arc;

use rscaler_model::{Job, Kind, Name, ReleaseSource, matches_any};
use rscaler_state::State;
use rscaler_state::releases::{self, HistoryEntry};

/// The search for the run that first made a release follows at most this many promotions and rollbacks.
const SOURCES_FOLLOWED_MAX: usize = 64;

/// Whether the release came from its project's own git ref, or from one that the job's `refs` name. A release stores only its commit, so
/// the ref is looked up in the run that first made the release.
pub(crate) fn allows_reference(state: &State, job: &Job, entry: &HistoryEntry) -> bool {
    let Some(commit) = &entry.release.reference else { return true };
    let allowed = job.refs.as_deref().unwrap_or_default();
    if matches_any(allowed, commit) {
        return true;
    }
    let Some(original) = original_of(state, entry) else { return false };
    let Some(start) = state.job_of(original.release.run) else {
        // The run has been deleted. Its ref is still allowed if neither the job nor its projects have changed since the release.
        let mut objects = original.release.needs();
        objects.retain(|(kind, _)| *kind == Kind::Project);
        objects.push((Kind::Job, entry.release.job.clone()));
        return objects.iter().all(|(kind, name)| {
            state.object(*kind, name).is_some_and(|object| object.meta.updated <= original.release.at)
        });
    };
    for (project, used) in state.used_versions(original.release.run) {
        let Some(commit) = &used.version.commit else { continue };
        let reference = start.choices.reference.as_ref().or(commit.reference.as_ref());
        if reference != own_reference(state, &project)
            && !reference.is_some_and(|chosen| matches_any(allowed, chosen))
        {
            return false;
        }
    }
    true
}

/// Returns the project's own Git ref, which a run uses if its start request names none.
fn own_reference<'a>(state: &'a State, project: &Name) -> Option<&'a String> {
    state.project(project)?.git.as_ref()?.reference.as_ref()
}

/// Follows rollbacks and promotions back to the history entry of the run that first made the release. Returns `None` if the history no
/// longer has it.
fn original_of(state: &State, entry: &HistoryEntry) -> Option<Arc<HistoryEntry>> {
    let mut entry = Arc::new(entry.clone());
    for _ in 0..SOURCES_FOLLOWED_MAX {
        let Some(ReleaseSource { cluster, number, .. }) = &entry.source else { return Some(entry) };
        entry = releases::entry(state, cluster, *number)?;
    }
    None
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::{Command, EndingResult, NewVersion, ProjectChange};
    use rscaler_model::{Commit, GitSource, Piece, Project, Spec, SyncPolicy, Target};
    use rscaler_state::testing::*;

    use super::*;

    const REPOSITORY: &str = "git@git.example.com:shop";

    fn project(reference: &str) -> Spec {
        let (repository, reference) = (REPOSITORY.to_string(), Some(reference.to_string()));
        let git = GitSource {
            repository,
            reference,
            secret: None,
            known_hosts: None,
            ca: None,
            sync: SyncPolicy::OnRequest,
        };
        Spec::Project(Box::new(Project { git: Some(git) }))
    }

    fn release_job(refs: Option<&[&str]>) -> Spec {
        job(|job| {
            job.is_release = true;
            job.steps = vec![step("install", Target::Cluster, |_| ())];
            job.refs = refs.map(|refs| refs.iter().map(ToString::to_string).collect());
        })
    }

    #[test]
    fn a_job_could_make_a_release_again_only_if_it_allows_its_ref() {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        driver.put("shop", project("dev"));
        let commit = Commit {
            repository: REPOSITORY.into(),
            reference: Some("dev".into()),
            hash: "a".into(),
            subject: String::new(),
        };
        let version = NewVersion {
            project: name("shop"),
            pieces: vec![Piece::digest(b"a")],
            files: 1,
            bytes: 1,
            commit: Some(commit),
        };
        driver.apply(Command::Project(ProjectChange::AddPiece(Arc::from(&b"a"[..])))).unwrap();
        driver.apply(Command::Project(ProjectChange::AddVersion(version))).unwrap();
        driver.put("install", Spec::Action(Arc::new(command(|action| action.kind = manifest_in_project()))));
        driver.put("release", release_job(None));
        driver.apply(start_job("release", |_| ())).unwrap();
        driver.carry_out(1, EndingResult::Succeeded);
        let entry = releases::entry(&driver.state, &name("web"), 1).unwrap();

        let cases: [(&str, Option<&[&str]>, bool); 5] = [
            ("dev", Some(&[]), true),
            ("dev", None, true),
            ("main", None, false),
            ("main", Some(&["d*"]), true),
            ("main", Some(&[]), false),
        ];
        for (own_ref, refs, is_allowed) in cases {
            driver.put("shop", project(own_ref));
            driver.put("release", release_job(refs));
            let job = driver.state.job(&name("release")).unwrap();
            assert_eq!(allows_reference(&driver.state, job, &entry), is_allowed, "{own_ref}, {refs:?}");
        }
    }
}
