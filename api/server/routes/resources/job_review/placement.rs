//! Works out where and how often the steps of a job would run.

use rscaler_model::target_template::{self, TargetValues};
use rscaler_model::{
    Action, Arguments, Job, Kind, Name, Node, NodeSelector, OnRollback, Pace, Step, StepPart, Target,
};

use super::Future;
use super::selectors::{self, HostsByCluster};

/// A job with the hosts and the pace of each step.
pub(super) struct PlacedJob<'a> {
    future: &'a Future<'a>,
    pub(super) job: &'a Job,
    /// The cluster of the run. It is `None` if it is not known yet, or if the job needs none.
    pub(super) cluster: Option<&'a Name>,
    pub(super) steps: Vec<PlacedStep<'a>>,
}

pub(super) struct PlacedStep<'a> {
    pub(super) written: &'a Step,
    pub(super) action: &'a Action,
    /// The step's target. It is [`Target::Nowhere`] if it can't be resolved until the job is started.
    pub(super) target: Target,
    pub(super) part: StepPart,
}

impl PlacedStep<'_> {
    fn is_work_on_hosts(&self) -> bool {
        self.written.options.when.is_forward()
            && self.action.kind.works_on_nodes()
            && !self.action.kind.changes_nodes()
    }
}

impl<'a> PlacedJob<'a> {
    /// The job as a start with this cluster and these values would run it. `None` if it is invalid.
    pub(super) fn of(
        future: &'a Future<'a>,
        job: &'a Job,
        cluster: Option<&'a Name>,
        with: &Arguments,
    ) -> Option<PlacedJob<'a>> {
        let mut with_actions = Vec::new();
        for step in &job.steps {
            with_actions.push((step, step.action_in(|name| future.stored_action(name))?));
        }
        let parts = match job.pace {
            Some(_) => Pace::parts(&with_actions).ok()?,
            None => vec![StepPart::Once; job.steps.len()],
        };
        let cluster = job.cluster.as_ref().or(cluster);
        let values = TargetValues {
            with: &job.values(with),
            cluster: cluster.and_then(|name| Some((name, future.labels(Kind::Cluster, name)?))),
        };
        let mut steps = Vec::new();
        for ((written, action), part) in with_actions.into_iter().zip(parts) {
            let target = match &written.options.target_template {
                Some(template) => target_template::resolve(template, &values).unwrap_or(Target::Nowhere),
                None => written.target.clone(),
            };
            steps.push(PlacedStep { written, action, target, part });
        }
        Some(PlacedJob { future, job, cluster, steps })
    }

    /// Whether the step's own target chooses its hosts. Otherwise it gets only those that are in the batch.
    pub(super) fn chooses_hosts(&self, step: &PlacedStep<'_>) -> bool {
        step.part == StepPart::Once || self.batch_target() == Some(&step.target)
    }

    /// Whether a step would change several hosts of the batches together, although its author has not asked for that.
    pub(super) fn escapes_batches(&self, step: &PlacedStep<'_>) -> bool {
        let Some((pace, batched)) = self.job.pace.zip(self.batch_target()) else { return false };
        if step.part != StepPart::Once || !pace.may_be_escaped_by(step.written, step.action) {
            return false;
        }
        let batched = self.hosts(batched);
        let has_several = self.hosts(&step.target).iter().any(|(cluster, hosts)| {
            batched.get(cluster).is_some_and(|batched| batched.intersection(hosts).count() > 1)
        });
        // The cluster may have no hosts yet.
        has_several
            || step.target
                == Target::Selected(Box::new(NodeSelector {
                    cluster: self.cluster.cloned(),
                    ..NodeSelector::default()
                }))
    }

    /// Whether a rollback would have to guess whether to repeat a step. One that runs outside the batches on some of the cluster's hosts
    /// may install the version, or may migrate a database.
    pub(super) fn leaves_rollback_open(&self, step: &PlacedStep<'_>) -> bool {
        let options = &step.written.options;
        let is_only_target = self
            .steps
            .iter()
            .filter(|other| other.is_work_on_hosts())
            .all(|other| other.target == step.target);
        let is_decided =
            options.on_rollback.is_some() || options.has_secret_result || step.part != StepPart::Once;
        if !self.job.is_release || !step.is_work_on_hosts() || is_decided || is_only_target {
            return false;
        }
        let may_be_own = |cluster: &Name| self.cluster.is_none_or(|own| own == cluster);
        let may_have_own_hosts = match &step.target {
            Target::Named(host) => self
                .future
                .spec(Kind::Node, host)
                .and_then(|spec| spec.get::<Node>())
                .is_some_and(|node| may_be_own(&node.cluster)),
            Target::Selected(selector) if selector.names.is_empty() && selector.labels.0.is_empty() => false,
            Target::Selected(selector) => selector.cluster.as_ref().is_none_or(may_be_own),
            // Only a start resolves this target. A label of the cluster names another one.
            Target::Nowhere => options.target_template.as_ref().is_some_and(|template| {
                let is_narrow = !template.names.is_empty() || !template.labels.0.is_empty();
                is_narrow && template.cluster.as_deref().is_none_or(|cluster| cluster == "${cluster.name}")
            }),
            _ => false,
        };
        let hosts = self.hosts(&step.target);
        may_have_own_hosts && (hosts.is_empty() || hosts.keys().any(|cluster| may_be_own(cluster)))
    }

    /// What a rollback in the run's cluster does with such a step if the job does not say: it repeats the step that has the most hosts,
    /// and each that has several.
    pub(super) fn guess_of_rollback(&self, step: &PlacedStep<'_>) -> Option<OnRollback> {
        let cluster = self.cluster.filter(|_| step.target != Target::Nowhere)?;
        let count = |step: &PlacedStep<'_>| match step.target {
            Target::Selected(_) => self.hosts(&step.target).get(cluster).map_or(0, |hosts| hosts.len()),
            _ => 0,
        };
        let work = self.steps.iter().filter(|step| step.is_work_on_hosts());
        let main = work
            .max_by_key(|step| (step.part != StepPart::Once, step.target == Target::Cluster, count(step)))?;
        Some(if main.target == step.target || count(step) > 1 {
            OnRollback::Repeat
        } else {
            OnRollback::Skip
        })
    }

    fn batch_target(&self) -> Option<&Target> {
        rscaler_state::batch_target_of(
            self.steps.iter().map(|step| (step.part, step.written.options.when, &step.target)),
        )
    }

    pub(super) fn hosts(&self, target: &Target) -> HostsByCluster<'a> {
        selectors::hosts(self.future, target, self.cluster)
    }
}
