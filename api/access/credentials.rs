//! Decides who sees values that may be credentials, and the content of files and projects.

use rscaler_model::{Action, Cause, Kind, Name, Object, ObjectContent, References, Run, RunStep};
use rscaler_state::State;
use rscaler_types::{Problem, ResourceRef};

use crate::caller::Caller;
use crate::{ADMINISTER, OPERATE, places, shared};

/// How much a caller sees of an object's values that may be credentials.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Sight {
    /// None of them. For a file, that is its content.
    Masked,
    /// All but those of a cluster's `follow`, which only a global admin may change.
    ExceptInventory,
    /// All of them.
    Whole,
}

impl Caller {
    /// How much the caller sees of a present or an earlier version of an object: the values that the caller may change.
    pub fn sight_of(&self, state: &State, name: &Name, object: &Object) -> Sight {
        let kind = object.spec.kind();
        match kind {
            _ if self.has(ADMINISTER) => Sight::Whole,
            Kind::File if self.reads_content(state, kind, name) => Sight::Whole,
            _ if self.has_somewhere(ADMINISTER) && self.may_own(state, name, object).is_ok() => {
                Sight::ExceptInventory
            }
            _ => Sight::Masked,
        }
    }

    /// Whether the caller sees the input and the variables of a run's step. A person sees those that she has written into her own
    /// request. Everybody else must be allowed to change the action, or else the job, trigger or schedule that holds the step.
    pub fn sees_values_of(&self, state: &State, run: &Run, step: &RunStep) -> bool {
        let is_own_request = run.job.is_none()
            && run.retry_of.is_none()
            && matches!(&run.cause, Cause::Person(origin) if origin.actor == self.actor);
        self.has(ADMINISTER)
            || step.action.is_none()
                && (is_own_request || self.has_for(state, ADMINISTER, &ResourceRef::Run(run.id)))
    }

    /// Whether the caller may read the content of a file or project: as a global operator, or as an operator of something that uses it.
    /// A shared object counts for the place that its labels name.
    pub fn reads_content(&self, state: &State, kind: Kind, name: &Name) -> bool {
        if self.has(OPERATE) || !self.has_somewhere(OPERATE) {
            return self.has(OPERATE);
        }
        let is_labelled = |object: &Object| self.has_at(OPERATE, &places::by_labels(state, object));
        if state.object(kind, name).is_some_and(|object| is_labelled(object)) {
            return true;
        }
        let mut operated = Vec::new();
        for user in Kind::ALL
            .into_iter()
            .filter(|user| user.info().refers && *user != Kind::Node && !user.is_of_access())
        {
            for (user_name, object) in state.objects_of(user) {
                let is_operated = match user {
                    Kind::Action => is_labelled(object),
                    Kind::Job if !crate::jobs::granted_clusters(self, state, user_name).is_empty() => true,
                    _ => self.has_in_every(OPERATE, &places::of_object(state, user_name, object)),
                };
                operated.extend(is_operated.then_some(&object.spec));
            }
        }
        shared::used_by(state, operated).contains(&(kind, name.clone()))
    }

    /// Refuses a caller who may not [read the content](Caller::reads_content) of an existing file or project.
    pub(crate) fn need_content(&self, state: &State, kind: Kind, name: &Name) -> Result<(), Problem> {
        let is_missing = state.object(kind, name).is_none();
        if is_missing || self.reads_content(state, kind, name) {
            return Ok(());
        }
        let what = format!(
            " for something that uses {kind} `{name}`, or for the cluster that its label `cluster` names"
        );
        Err(self.lacks(OPERATE, &what))
    }

    /// Checks the files that a saved action puts on its hosts as data, where their operators can read them. An admin has approved its
    /// scripts by saving it.
    pub(crate) fn may_get_files(&self, state: &State, action: &Action) -> Result<(), Problem> {
        // Fabric and Ansible run on a peer, but Puppet sends its whole project to each host.
        if !["copy", "command", "puppet"].contains(&action.kind.as_str()) {
            return Ok(());
        }
        let mut files = contents_of(action);
        files.retain(|(_, pointer)| !["/script", "/health", "/manifest"].contains(&pointer.as_str()));
        files.iter().try_for_each(|((kind, name), _)| self.need_content(state, *kind, name))
    }

    /// Checks all files and projects that an action in a request names.
    pub(crate) fn may_name_files(&self, state: &State, action: &Action) -> Result<(), Problem> {
        contents_of(action).iter().try_for_each(|((kind, name), _)| self.need_content(state, *kind, name))
    }
}

/// The files and projects that an action names, each with the pointer of its field.
fn contents_of(action: &Action) -> Vec<((Kind, Name), String)> {
    let mut references = References::default();
    action.refer(&mut references);
    references.found.retain(|((kind, _), _)| matches!(kind, Kind::File | Kind::Project));
    references.found
}
