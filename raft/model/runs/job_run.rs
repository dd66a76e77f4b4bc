//! What a run knows of the job whose steps it has.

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
    /// The values of the job's parameters. Typed secrets are erased.
    pub with: Arguments,
    /// What else its start has chosen.
    pub choices: JobChoices,
    /// Set if it goes host by host.
    #[since(level::ROLLOUTS)]
    pub pace: Option<Pace>,
    /// Whether it leaves out the hosts that are done in the run that it repeats.
    #[since(level::ROLLOUTS)]
    pub is_continued: bool,
    /// See [`crate::Job::queues_by_cluster`].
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

/// What the start of a job may choose besides values.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct JobChoices {
    /// The branch, tag or commit of the projects that come from git.
    pub reference: Option<String>,
    /// Replaces the tags of its playbooks, unless it is empty.
    pub tags: Vec<String>,
    /// Its playbooks skip these, besides their own.
    pub skip_tags: Vec<String>,
    /// Whether its playbooks only show what would change. All other steps are then skipped.
    pub check: bool,
    /// The names and labels that narrow its hosts. It has a cluster if the start has chosen that.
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
    /// A person takes the cluster back to it. Only the steps on the cluster's hosts run.
    Rollback,
    /// The same for the hosts that this failed run has changed, because the job has `rollback: previous`.
    AutomaticRollback(RunId),
}

impl JobChoices {
    /// Whether the run is only for some of its hosts.
    pub fn narrows(&self) -> bool {
        !self.hosts.names.is_empty() || !self.hosts.labels.0.is_empty()
    }

    /// Adds what is wrong with them, whatever the job is.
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

    /// The field of the first choice that only a playbook can follow.
    pub fn first_for_playbooks(&self) -> Option<&'static str> {
        let all = [
            ("check", self.check),
            ("tags", !self.tags.is_empty()),
            ("skip_tags", !self.skip_tags.is_empty()),
        ];
        all.into_iter().find_map(|(field, is_chosen)| is_chosen.then_some(field))
    }

    /// The action with these choices. `None` if they don't change it.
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

    /// Whether a step with this action is left out, because it would change something in a check.
    pub fn skips(&self, action: &Action) -> bool {
        self.check && !action.kind.is_playbook()
    }
}

fn is_tag(tag: &str) -> bool {
    (1..=TAG_BYTES_MAX).contains(&tag.len()) && !tag.contains(char::is_control)
}
