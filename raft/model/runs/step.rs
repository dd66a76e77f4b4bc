//! Steps of jobs, triggers and schedules: an action, where it runs, and under which conditions.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::object::action::is_free_variable;
use crate::target_template::TargetTemplate;
use crate::{
    Action, Argument, Arguments, Credential, DAY, Kind, Name, NodeSelector, ObjectContent, References, Retry,
    Role, StepRuns, ValidationErrors, level, stored,
};

/// Limit (Jobs): The number of steps in one job, trigger or schedule.
pub const STEPS_MAX: usize = 64;
/// Limit (Triggers): The `timeout` of a step that collects evidence.
const EVIDENCE_TIMEOUT_MAX: Duration = Duration::from_secs(300);
/// Limit (Jobs): The `timeout` of a step.
const TIMEOUT_MAX: Duration = DAY;
/// Limit (Jobs): The time that a step may wait for approval, in `approve_within`.
const APPROVAL_WAIT_MAX: Duration = Duration::from_secs(30 * DAY.as_secs());

/// An action and where it runs.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Step {
    /// The name of a stored action. It has no meaning if `inline` is set, so read it through [`Step::named`].
    pub action: Name,
    /// The nodes on which it acts.
    pub target: Target,
    /// Whether the next steps run if this one fails.
    pub on_failure: OnFailure,
    /// The further settings, which most steps leave at their defaults.
    pub options: StepOptions,
    /// The action, if it is defined inline in the step.
    #[since(level::ROLLOUTS)]
    pub inline: Option<Arc<Action>>,
}

/// Further settings of a [`Step`].
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct StepOptions {
    /// Values for the parameters of the action.
    pub with: Arguments,
    /// Decides whether the step runs, depending on the results of the earlier steps.
    pub when: When,
    /// If set, a person must approve the step before it begins.
    pub approval: Option<Approval>,
    /// Replaces the timeout of the action.
    pub timeout: Option<Duration>,
    /// Replaces the retries of the action.
    pub retry: Option<Retry>,
    /// Replaces the action's `result`: the name of the variable in which later steps get its output.
    #[since(level::ROLLOUTS)]
    pub result: Option<String>,
    /// Whether that result is sealed, and never shown.
    #[since(level::ROLLOUTS)]
    pub has_secret_result: bool,
    /// Whether a rollback reaches all hosts that the run has changed, and not only those of the failed batch.
    #[since(level::ROLLOUTS)]
    pub is_full_rollback: bool,
    /// Whether the step only collects evidence on a host. Its output is added to the incident, and its failure does not stop the run.
    #[since(level::EVIDENCE)]
    pub is_evidence: bool,
    /// How often it runs in a job with batches. With `None`, its target decides.
    #[since(level::PLANS)]
    pub runs: Option<StepRuns>,
    /// The target, if it has variables. [`Step::target`] is then only its [widest](crate::target_template::widest) form.
    #[since(level::PLANS)]
    pub target_template: Option<Box<TargetTemplate>>,
    /// Whether a rollback runs it. With `None`, its target decides.
    #[since(level::RECORDS)]
    pub on_rollback: Option<OnRollback>,
    /// Whether a host may serve again once this step, which runs after a failure or a cancel, has succeeded on it.
    #[since(level::SAFE_RELEASES)]
    pub repairs: bool,
    /// Whether its selector was written to stay in the run's cluster. Only the upgrade reads this, to find the selectors of earlier
    /// releases, which may be meant for all clusters.
    #[since(level::CONFINED_SELECTORS)]
    pub is_confined: bool,
}

/// What a rollback does with a step of the release that it installs.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum OnRollback {
    /// The rollback runs the step again, and the step produces a new result.
    Repeat,
    /// The rollback skips the step, because it is not part of the version. A migration is an example.
    Skip,
}

/// Decides whether a step runs, depending on the results of the earlier steps.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum When {
    /// The step runs if no earlier step has stopped the run.
    #[default]
    Succeeded,
    /// The step runs if an earlier step has failed, even one with [`OnFailure::Continue`].
    Failed,
    /// The step runs whether the earlier steps have succeeded or failed.
    Always,
    /// The step runs as with [`When::Succeeded`], but only if the alert that started the run still fires.
    #[since(crate::level::ALERTS)]
    Firing,
    /// The step runs as with [`When::Always`], and also after the run was cancelled.
    #[since(crate::level::JOBS)]
    Finally,
    /// The step runs only after the run was cancelled.
    #[since(crate::level::JOBS)]
    Cancelled,
}

impl When {
    /// Whether the step does the work of its run, and does not undo it or clean up.
    pub fn is_forward(self) -> bool {
        matches!(self, When::Succeeded | When::Firing)
    }

    /// Whether the step runs only after a failure or a cancel.
    pub fn is_after_trouble(self) -> bool {
        matches!(self, When::Failed | When::Cancelled)
    }

    /// Whether the step runs after its run was cancelled.
    pub fn outlasts_cancel(self) -> bool {
        matches!(self, When::Finally | When::Cancelled)
    }
}

/// The rule for the approval of a step.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Approval {
    /// The lowest role that may approve or reject the step.
    pub role: Role,
    /// The step fails if nobody decides within this time.
    pub within: Duration,
}

impl Approval {
    /// Of two approvals, the one that needs the higher role.
    pub fn stricter(one: Option<Approval>, other: Option<Approval>) -> Option<Approval> {
        one.into_iter().chain(other).max_by_key(|approval| approval.role.rank())
    }
}

impl Step {
    /// How long a step may collect evidence, unless it has a `timeout`.
    pub const EVIDENCE_TIMEOUT: Duration = Duration::from_secs(20);

    /// Returns the placeholder that the field `action` holds if `inline` is set. It is stored, so it must not change.
    pub fn name_of_inline() -> Name {
        Name::new("rscaler.inline").expect("this is a name")
    }

    /// Returns the name of the step's stored action, or `None` if the action is inline.
    pub fn named(&self) -> Option<&Name> {
        self.inline.is_none().then_some(&self.action)
    }

    /// Returns the step's action. `find` looks up a stored action by its name.
    pub fn action_in<'a>(&'a self, find: impl Fn(&Name) -> Option<&'a Action>) -> Option<&'a Action> {
        self.inline.as_deref().or_else(|| find(&self.action))
    }

    /// Returns the name of the variable in which later steps get this step's output.
    pub fn result_in<'a>(&'a self, find: impl Fn(&Name) -> Option<&'a Action>) -> Option<&'a String> {
        self.options.result.as_ref().or_else(|| self.action_in(find)?.result.as_ref())
    }

    /// Whether its target is a selector that stays in the cluster of its run.
    pub fn has_confined_selector(&self) -> bool {
        match self.options.target_template.as_deref() {
            Some(template) => template.is_confined(),
            None => self.target.is_confined(),
        }
    }

    /// Whether its target is this confined selector, opened to all clusters.
    pub fn is_widened_from(&self, target: &Target, template: Option<&TargetTemplate>) -> bool {
        match (template, target) {
            (Some(template), _) => {
                template.is_confined()
                    && self.options.target_template.as_deref() == Some(&template.everywhere())
            }
            (None, Target::Selected(selector)) => {
                selector.is_confined() && self.target == Target::Selected(Box::new(selector.everywhere()))
            }
            (None, _) => false,
        }
    }

    /// Adds the objects that the field `steps` of an object refers to.
    pub(crate) fn refer_all(steps: &[Step], references: &mut References) {
        for (position, step) in steps.iter().enumerate() {
            let at = format!("/steps/{position}");
            match &step.inline {
                None => references.add(format!("{at}/action"), Kind::Action, &step.action),
                Some(action) => {
                    let mut own = References::default();
                    action.refer(&mut own);
                    references
                        .found
                        .extend(own.found.into_iter().map(|(object, field)| (object, at.clone() + &field)));
                }
            }
            Step::refer_beside_action(&at, &step.target, &step.options.with, references);
        }
    }

    /// Adds the objects that the target and the values of the step at this pointer refer to.
    pub(crate) fn refer_beside_action(
        at: &str,
        target: &Target,
        with: &Arguments,
        references: &mut References,
    ) {
        let pointer = format!("{at}/target");
        match target {
            Target::Named(node) => references.add(pointer, Kind::Node, node),
            Target::Selected(selector) => {
                selector.cluster.iter().for_each(|cluster| references.add(&pointer, Kind::Cluster, cluster));
            }
            _ => {}
        }
        for (name, argument) in with {
            if let Argument::Hidden(Credential::Secret(secret)) = argument {
                references.add(format!("{at}/with/{name}"), Kind::Secret, secret);
            }
        }
    }

    /// Validates the field `steps` of an object. `state/objects/validate/steps.rs` validates the steps together with their actions.
    pub(crate) fn check_all(steps: &[Step], errors: &mut ValidationErrors) {
        Step::check_each(steps, errors);
        if let Some(position) = steps.iter().position(|step| step.options.is_evidence) {
            errors
                .fail(&format!("/steps/{position}/evidence"), "only the steps of a trigger collect evidence");
        }
    }

    /// Validates the steps of a trigger, including the rules for steps that collect evidence.
    pub(crate) fn check_of_trigger(steps: &[Step], errors: &mut ValidationErrors) {
        Step::check_each(steps, errors);
        let first_repair = steps.iter().take_while(|step| step.options.is_evidence).count();
        for (position, Step { target, options, .. }) in steps.iter().enumerate() {
            if !options.is_evidence {
                continue;
            }
            let mut require = |holds, field: &str, detail| {
                errors.require(holds, &format!("/steps/{position}/{field}"), detail);
            };
            require(
                position < first_repair,
                "evidence",
                "put this step first: evidence comes before the repair",
            );
            require(*target == Target::FiringNode, "target", "evidence is collected on the `firing-node`");
            require(options.when == When::Succeeded, "when", "evidence is collected at every firing");
            require(options.approval.is_none(), "approve", "evidence can't wait for an approval");
            require(
                options.retry.is_none(),
                "retry",
                "evidence is tried once, because the repair waits for it",
            );
            let is_quick = options.timeout.is_none_or(|timeout| timeout <= EVIDENCE_TIMEOUT_MAX);
            require(is_quick, "timeout", "at most 5m, because the repair waits for evidence");
        }
    }

    fn check_each(steps: &[Step], errors: &mut ValidationErrors) {
        errors.require(steps.len() <= STEPS_MAX, "/steps", "give at most 64 steps");
        for (position, Step { target, options, inline, .. }) in steps.iter().enumerate() {
            let at = |field: &str| format!("/steps/{position}/{field}");
            let mut own = ValidationErrors::default();
            inline.iter().for_each(|action| action.check(&mut own));
            for (pointer, detail) in own.found {
                // Report errors in the parameters of an inline action at `with`, because these parameters are the values of its step.
                let field =
                    if pointer.starts_with("/parameters") { "with" } else { pointer.trim_start_matches('/') };
                errors.fail(&at(field), detail);
            }
            let detail =
                "a variable's name such as `version`; those that the shell or rscaler sets are reserved";
            errors.require(options.result.as_deref().is_none_or(is_free_variable), &at("result"), detail);
            errors.require(
                !options.has_secret_result || options.result.is_some(),
                &at("secret"),
                "this needs `result`",
            );
            let detail = "this is for a step with `when: failed`";
            errors.require(!options.is_full_rollback || options.when == When::Failed, &at("hosts"), detail);
            let detail = "this is for a step with `when: failed` or `when: cancelled`";
            errors.require(!options.repairs || options.when.is_after_trouble(), &at("repairs"), detail);
            if let Target::Selected(selector) = target {
                selector.check(&at("target"), errors);
            }
            errors.require(*target != Target::Job, "/job", "give `job` or `steps`, not both");
            errors.require(
                position > 0 || !matches!(options.when, When::Failed | When::Cancelled),
                &at("when"),
                "no step comes before this one",
            );
            if let Some(approval) = options.approval {
                errors.duration(
                    &at("approve_within"),
                    approval.within,
                    Duration::from_secs(1),
                    APPROVAL_WAIT_MAX,
                );
                let may_approve = approval.role.includes(Role::Operator);
                errors.require(may_approve, &at("approve_role"), "`operator` or `admin`");
            }
            if let Some(timeout) = options.timeout {
                errors.duration(&at("timeout"), timeout, Duration::from_secs(1), TIMEOUT_MAX);
            }
            if let Some(retry) = &options.retry {
                retry.check(&at("retry"), errors);
            }
        }
    }
}

/// Where a step acts.
#[stored(variants = 9)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Target {
    /// Every node of the run's cluster.
    Cluster,
    /// The node of the run's scope.
    Node,
    /// A node by name.
    Named(Name),
    /// The newest node of the run's cluster.
    LastNode,
    /// The node that made the trigger fire.
    FiringNode,
    /// No node. For actions that need none.
    Nowhere,
    /// Several nodes by name, 1 to [`Target::NODES_MAX`]. For runs that users start, not for triggers.
    These(Vec<Name>),
    /// The nodes in service that a selector chooses when the step begins.
    Selected(Box<NodeSelector>),
    /// Every node of the run's cluster except the node of its scope.
    OtherNodes,
    /// The nodes that the script of the action chooses. Only in runs: a stored step has [`Target::Nowhere`] for this.
    #[since(crate::level::JOBS)]
    Script,
    /// Marks the step that encodes the `job` of a trigger or a schedule: see `old_forms`. No valid step has this target.
    #[since(crate::level::JOBS)]
    Job,
}

impl Target {
    /// Limit (Runs): The number of hosts that you list by name when you start a run.
    ///
    /// These are the nodes in [`Target::These`].
    pub const NODES_MAX: usize = 1000;

    /// Whether it may stand for several nodes.
    pub fn is_many(&self) -> bool {
        matches!(self, Target::Cluster | Target::These(_) | Target::Selected(_) | Target::OtherNodes)
    }

    /// Whether it is a selector that stays in the cluster of its run.
    pub fn is_confined(&self) -> bool {
        matches!(self, Target::Selected(selector) if selector.is_confined())
    }

    /// Whether the run must have a cluster in its scope.
    pub fn needs_run_cluster(&self) -> bool {
        matches!(self, Target::Cluster | Target::LastNode)
    }

    /// Whether the run must have a node in its scope.
    pub fn needs_run_node(&self) -> bool {
        matches!(self, Target::Node | Target::FiringNode | Target::OtherNodes)
    }
}

/// What happens to the next steps after one has failed.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum OnFailure {
    /// The next steps are skipped.
    Stop,
    /// The next steps still run.
    Continue,
}
