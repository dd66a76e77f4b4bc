//! Decides who sees the objects that all clusters share, such as actions, files and settings. Any grant shows them, except a grant for
//! jobs. Such a token is often kept in another company's CI, so it shows only the objects that its jobs use.

use std::collections::BTreeSet;

use rscaler_model::{Kind, Name, Spec};
use rscaler_state::State;
use rscaler_types::{Problem, ResourceRef};

use crate::caller::Caller;
use crate::{VIEW, places};

impl Caller {
    /// Whether the caller may read all objects that the clusters share.
    pub(crate) fn sees_shared(&self) -> bool {
        self.grants.iter().any(|grant| grant.jobs.is_empty() && grant.gives(VIEW))
    }

    pub(crate) fn need_to_see_shared(&self) -> Result<(), Problem> {
        if self.sees_shared() { Ok(()) } else { Err(self.lacks(VIEW, " for more than jobs")) }
    }

    /// Returns a function that tells whether the caller [`sees`](Caller::sees) an object of a kind. For a list, this is faster than
    /// checking each object separately.
    pub fn name_filter<'a>(&'a self, state: &'a State, kind: Kind) -> impl Fn(&Name) -> bool + 'a {
        let used = (is_shared(kind) && !self.sees_shared()).then(|| self.used_by_jobs(state));
        move |name| match &used {
            Some(used) => used.contains(&(kind, name.clone())),
            None => self.sees(state, &ResourceRef::Object(kind, name.clone())),
        }
    }

    /// Returns the shared objects that the jobs in the caller's grants refer to, directly or through other shared objects.
    pub(crate) fn used_by_jobs(&self, state: &State) -> BTreeSet<(Kind, Name)> {
        let jobs = self.grants.iter().flat_map(|grant| &grant.jobs);
        let jobs = jobs.filter(|job| self.sees(state, &ResourceRef::Object(Kind::Job, (*job).clone())));
        used_by(state, jobs.filter_map(|job| state.spec(Kind::Job, job)).collect())
    }

    /// Whether the caller has only grants for jobs, and may not see this job.
    pub fn is_kept_from_job(&self, state: &State, job: &Name) -> bool {
        !self.sees_shared() && !self.sees(state, &ResourceRef::Object(Kind::Job, job.clone()))
    }

    /// Replaces the names of the jobs that the caller [is kept from](Caller::is_kept_from_job) in a text for people.
    pub fn hide_other_jobs(&self, state: &State, text: &mut String) {
        if self.sees_shared() {
            return;
        }
        for (job, _) in state.objects_of(Kind::Job) {
            let mention = format!("job `{job}`");
            if text.contains(&mention) && self.is_kept_from_job(state, job) {
                *text = text.replace(&mention, "another job");
            }
        }
    }
}

/// Returns the shared objects that these objects refer to, directly or through other shared objects.
pub(crate) fn used_by<'a>(state: &'a State, mut unread: Vec<&'a Spec>) -> BTreeSet<(Kind, Name)> {
    let mut used = BTreeSet::new();
    while let Some(spec) = unread.pop() {
        for ((kind, name), _) in spec.references() {
            if is_shared(kind) && used.insert((kind, name.clone())) {
                unread.extend(state.spec(kind, &name));
            }
        }
    }
    used
}

pub(crate) fn is_shared(kind: Kind) -> bool {
    !places::is_of_clusters(kind) && !kind.is_of_access()
}
