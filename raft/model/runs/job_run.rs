//! The data that a run keeps about its job.

use serde::{Deserialize, Serialize};

use crate::{
    Action, Arguments, GitSource, Name, NodeSelector, Overlap, Pace, RunId, ValidationErrors, level, stored,
};

const TAGS_MAX: usize = 100;
const TAG_BYTES_MAX: usize = 128;

/// The job of a run, as it was when the run was created.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JobRun {
    /// The name of the job.
    pub name: Name,
    /// The job's own cluster, if it has one.
    pub cluster: Option<Name>,
    /// What happens if an earlier run of the job has not ended.
    pub overlap: Overlap,
    /// The values of the job's parameters. Secrets that a person has typed in are erased.
    pub with: Arguments,
    /// The options, other than parameter values, that were chosen when the run was started.
    pub choices: JobChoices,
    /// If set, the run works on its hosts in batches, with these settings.
    #[since(level::ROLLOUTS)]
    pub pace: Option<Pace>,
    /// Whether the run repeats an earlier run and skips the hosts that were completed there.
    #[since(level::ROLLOUTS)]
    pub is_continued: bool,
    /// Whether each cluster has its own queue of runs; see [`crate::Job::queues_by_cluster`].
    #[since(level::PLANS)]
    pub queues_by_cluster: bool,
}

/// The `tags` and `skip_tags` of an action that runs a playbook.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct OwnTags {
    /// Only tasks with one of these are run.
    pub tags: Vec<String>,
    /// No tasks with one of these are run.
    pub skip_tags: Vec<String>,
}

/// The options, other than parameter values, that can be chosen when a job is started.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct JobChoices {
    /// The branch, tag or commit of the projects that come from git.
    pub reference: Option<String>,
    /// If this list is not empty, it replaces the tags of the job's playbooks.
    pub tags: Vec<String>,
    /// The job's playbooks skip tasks with these tags, in addition to their own `skip_tags`.
    pub skip_tags: Vec<String>,
    /// Whether its playbooks only show what would change. All other steps are then skipped.
    pub check: bool,
    /// Limits the run to the hosts with these names and labels. The selector has a cluster if one was chosen at the start.
    #[since(level::ROLLOUTS)]
    pub hosts: NodeSelector,
    /// Set if the run takes its steps and values from an earlier release, and not from the job as it is now.
    #[since(level::PLANS)]
    pub source: Option<ReleaseSource>,
    /// Whether a rollback skips `verify` and pauses.
    #[since(level::RECORDS)]
    pub is_fast: bool,
}

/// The release that a rollback or a promotion installs.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ReleaseSource {
    /// The cluster that has the release in its history.
    pub cluster: Name,
    /// The number of the release in that cluster.
    pub number: u64,
    /// Why it is installed again.
    pub kind: SourceKind,
}

/// Why a run installs an earlier release.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum SourceKind {
    /// Another cluster gets the release, with all its steps.
    Promotion,
    /// A person rolls the cluster back to the release. Only the steps on the cluster's hosts run.
    Rollback,
    /// The given run has failed, and its job has `rollback: previous`. So the hosts that the run has changed are rolled back.
    AutomaticRollback(RunId),
}

impl JobChoices {
    /// Whether the run is only for some of its hosts.
    pub fn narrows(&self) -> bool {
        !self.hosts.names.is_empty() || !self.hosts.labels.0.is_empty()
    }

    /// Validates the choices, as far as that is possible without knowing the job.
    pub fn validate(&self, errors: &mut ValidationErrors) {
        let is_reference = self.reference.as_deref().is_none_or(GitSource::is_reference);
        errors.require(is_reference, "/ref", "a branch, a tag or a whole commit hash, such as `main`");
        for (tags, pointer) in [(&self.tags, "/tags"), (&self.skip_tags, "/skip_tags")] {
            let fit = tags.len() <= TAGS_MAX && tags.iter().all(|tag| is_tag(tag));
            errors.require(fit, pointer, "at most 100 tags, such as `config`");
        }
        if self.narrows() {
            self.hosts.check("", errors);
        }
    }

    /// Returns the field of the first choice that is set and applies only to playbooks.
    pub fn first_for_playbooks(&self) -> Option<&'static str> {
        let all = [
            ("check", self.check),
            ("tags", !self.tags.is_empty()),
            ("skip_tags", !self.skip_tags.is_empty()),
        ];
        all.into_iter().find_map(|(field, is_chosen)| is_chosen.then_some(field))
    }

    /// Returns a copy of the action with these choices applied, or `None` if they do not affect it.
    pub fn applied_to(&self, action: &Action) -> Option<Action> {
        if self.first_for_playbooks().is_none() || !action.kind.is_playbook() {
            return None;
        }
        let mut action = action.clone();
        let playbook = action.kind.playbook_mut()?;
        playbook.check |= self.check;
        playbook.skip_tags.extend(self.skip_tags.iter().cloned());
        if !self.tags.is_empty() {
            playbook.tags.clone_from(&self.tags);
        }
        Some(action)
    }

    /// Returns whether a step with this action is skipped. In check mode only playbooks run, because other actions would make changes.
    pub fn skips(&self, action: &Action) -> bool {
        self.check && !action.kind.is_playbook()
    }
}

fn is_tag(tag: &str) -> bool {
    (1..=TAG_BYTES_MAX).contains(&tag.len()) && !tag.contains(char::is_control)
}
