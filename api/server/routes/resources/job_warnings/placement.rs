//! Warns of steps that would not run where, how often, or with which values their authors think. Jobs of earlier releases keep
//! their meaning, so none of this is refused. `apply`, the plan and the start of a run all use [`PlacedJob::warnings`].

use rscaler_command::StartJob;
use rscaler_model::target_template::{self, TargetValues, Variable};
use rscaler_model::{
    Action, Argument, Arguments, Job, Kind, Name, Node, NodeSelector, Pace, Run, Step, StepPart, Target,
    Value, When,
};
use rscaler_state::{State, StepPreview, job_queue};

use super::selectors::{self, HostsByCluster, RunCluster};
use super::{Future, stages};

/// The warnings for the start of a job that would have these steps.
pub(crate) fn of_start(state: &State, start: &StartJob, previews: &[StepPreview]) -> Vec<String> {
    let Some(job) = state.job(&start.job) else { return Vec::new() };
    // Ignore the job's present steps for a rollback or a promotion, because those run the steps of an earlier release.
    let written = if start.choices.source.is_none() { &job.steps[..] } else { &[] };
    // A start for a single host has that host in its scope. This narrows the run, unless a step needs the host.
    let narrows = start.choices.narrows() || start.scope.node.is_some();
    let steps = previews.iter().enumerate().map(|(position, preview)| PlacedStep {
        written: written.get(position),
        action: &preview.action,
        target: preview.step.target.clone(),
        part: preview.step.part,
        when: preview.step.when,
        is_narrowed_away: preview.is_skipped && narrows && !start.choices.skips(&preview.action),
    });
    // If a start names only hosts, use the cluster of those hosts.
    let cluster = job.cluster.as_ref().or(start.scope.cluster.as_ref()).or_else(|| {
        let on_cluster = previews.iter().find(|preview| preview.step.target == Target::Cluster)?;
        Some(&state.node(on_cluster.nodes.as_ref().ok()?.first()?)?.cluster)
    });
    let placed = PlacedJob {
        future: &Future::after(state, &[]),
        job,
        cluster,
        is_cluster_chosen: true,
        steps: steps.collect(),
    };
    let of_steps =
        (0..previews.len()).flat_map(|position| super::in_step(position, placed.warnings(position)));
    let conflicts = job_queue::open_runs(state, start).conflicts;
    let of_inputs = super::runs::of_inputs(state, job, start, previews);
    of_steps.chain(of_inputs).chain(super::runs::of_conflicts(&start.job, &conflicts)).collect()
}

/// The warnings for a job that is applied unchanged. Its hosts may have changed.
pub(in crate::routes::resources) fn of_unchanged<'a>(future: &'a Future<'a>, job: &'a Job) -> Vec<String> {
    let Some(placed) = PlacedJob::of(future, job) else { return Vec::new() };
    (0..job.steps.len()).flat_map(|position| super::in_step(position, placed.warnings(position))).collect()
}

/// Returns the warnings for the steps of a run, with the hosts as they are now. Returns `None` if the run has no job, if it installs an
/// earlier release, or if its job was edited or deleted since, because the job's steps may then differ from the run's.
pub(super) fn of_steps(state: &State, run: &Run) -> Option<Vec<String>> {
    let started = run.job.as_ref().filter(|job| job.choices.source.is_none())?;
    let object = state.object(Kind::Job, &started.name).filter(|job| job.meta.updated <= run.created)?;
    let job = object.spec.get::<Job>()?;
    let mut steps = Vec::new();
    for (step, written) in run.steps.iter().filter(|step| !step.is_inner).zip(&job.steps) {
        steps.push(PlacedStep {
            written: Some(written),
            action: state.plan(&step.plan)?,
            target: step.target.clone(),
            part: step.part,
            when: step.when,
            is_narrowed_away: false,
        });
    }
    let is_cluster_chosen = started.choices.hosts.cluster.is_some() || uses_run_cluster(&steps);
    let cluster = run.scope.cluster.as_ref();
    let placed = PlacedJob { future: &Future::after(state, &[]), job, cluster, is_cluster_chosen, steps };
    let positions = 0..placed.steps.len();
    Some(positions.flat_map(|position| super::in_step(position, placed.warnings(position))).collect())
}

/// A job with the hosts and the pace of each step.
pub(super) struct PlacedJob<'a> {
    future: &'a Future<'a>,
    job: &'a Job,
    /// The cluster of the run. It is `None` if it is not known yet, or if the job needs none.
    cluster: Option<&'a Name>,
    /// Whether `cluster` was chosen for the job. A schedule or a trigger chooses it only if a step needs it.
    is_cluster_chosen: bool,
    steps: Vec<PlacedStep<'a>>,
}

struct PlacedStep<'a> {
    written: Option<&'a Step>,
    action: &'a Action,
    /// The step's target. It is [`Target::Nowhere`] if it can't be resolved until the job is started.
    target: Target,
    part: StepPart,
    when: When,
    is_narrowed_away: bool,
}

impl<'a> PlacedJob<'a> {
    /// The job as a start without options would run it. `None` if it is invalid.
    pub(super) fn of(future: &'a Future<'a>, job: &'a Job) -> Option<PlacedJob<'a>> {
        PlacedJob::of_call(future, job, None, &Arguments::new())
    }

    /// The job as a schedule or a trigger with this cluster and these values would run it. `None` if it is invalid.
    pub(super) fn of_call(
        future: &'a Future<'a>,
        job: &'a Job,
        caller_cluster: Option<&'a Name>,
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
        let cluster = job.cluster.as_ref().or(caller_cluster);
        let values = TargetValues {
            with: &job.values(with),
            cluster: cluster.and_then(|name| Some((name, future.labels(Kind::Cluster, name)?))),
        };
        let mut steps = Vec::new();
        for ((step, action), part) in with_actions.into_iter().zip(parts) {
            let target = match &step.options.target_template {
                Some(template) => target_template::resolve(template, &values).unwrap_or(Target::Nowhere),
                None => step.target.clone(),
            };
            steps.push(PlacedStep {
                written: Some(step),
                action,
                target,
                part,
                when: step.options.when,
                is_narrowed_away: false,
            });
        }
        Some(PlacedJob { future, job, cluster, is_cluster_chosen: uses_run_cluster(&steps), steps })
    }

    pub(super) fn warnings(&self, position: usize) -> Vec<String> {
        let step = &self.steps[position];
        if step.is_narrowed_away {
            let what = step.action.summary();
            return vec![format!(
                "`{what}` is skipped, because the start leaves out all hosts of its target"
            )];
        }
        let mut warnings = Vec::new();
        if step.action.kind.works_on_nodes() {
            warnings.extend(self.all_at_once(step));
        }
        warnings.extend(self.other_clusters(position));
        warnings.extend(self.ignored_parameters(step));
        warnings.extend(step.written.and_then(|written| self.literal_variable(written)));
        warnings
    }

    fn all_at_once(&self, step: &PlacedStep<'_>) -> Option<String> {
        let pace = self.job.pace?;
        let spread = &step.action.spread;
        let has_own_pace = spread.batch > 0 || spread.parallelism == 1;
        if step.part != StepPart::Once || step.written?.options.runs.is_some() || has_own_pace && !pace.drains
        {
            return None;
        }
        let batched = self.hosts(self.batch_target()?);
        let hits_several = self.hosts(&step.target).iter().any(|(cluster, hosts)| {
            batched.get(cluster).is_some_and(|batched| batched.intersection(hosts).count() > 1)
        });
        // The cluster may have no hosts yet.
        let whole = NodeSelector { cluster: self.cluster.cloned(), ..NodeSelector::default() };
        if !hits_several && step.target != Target::Selected(Box::new(whole)) {
            return None;
        }
        let undrained = if pace.drains { ", while they are in service" } else { "" };
        Some(format!(
            "the target has hosts of the batches, but the step runs on them all at once{undrained}: \
             add `runs: in-batches`, or `runs: once` to confirm it"
        ))
    }

    pub(super) fn other_clusters(&self, position: usize) -> Option<String> {
        let step = &self.steps[position];
        let is_confined = step.part != StepPart::Once && self.batch_target() != Some(&step.target);
        if is_confined || !step.action.kind.works_on_nodes() {
            return None;
        }
        let of_stage = self
            .cluster
            .and_then(|own| stages::other_stage(self.future, own, self.run_cluster()?, &step.target));
        self.wide_selector(step).or(of_stage)
    }

    fn wide_selector(&self, step: &PlacedStep<'_>) -> Option<String> {
        let Target::Selected(selector) = &step.target else { return None };
        let has_variables = step.written.is_some_and(|written| written.options.target_template.is_some());
        selectors::other_clusters(self.future, selector, self.run_cluster()?, has_variables)
    }

    /// Warns if a rollback would have to guess whether to repeat this step. A step that runs outside the batches on some of the cluster's
    /// hosts may install the version, or may migrate a database. A rollback then decides by the number of the step's hosts.
    pub(super) fn guess_of_rollback(&self, position: usize) -> Option<String> {
        let step = &self.steps[position];
        let options = &step.written?.options;
        let is_only_target = self
            .steps
            .iter()
            .filter(|other| is_work_on_hosts(other))
            .all(|other| other.target == step.target);
        let is_decided =
            options.on_rollback.is_some() || options.has_secret_result || step.part != StepPart::Once;
        if !self.job.is_release || !is_work_on_hosts(step) || is_decided || is_only_target {
            return None;
        }
        let may_be_own = |cluster: &Name| self.cluster.is_none_or(|own| own == cluster);
        let may_have_own_hosts = match &step.target {
            Target::Named(host) => self
                .future
                .spec(Kind::Node, host)?
                .get::<Node>()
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
        let is_elsewhere = !hosts.is_empty() && self.cluster.is_some_and(|own| !hosts.contains_key(own));
        (may_have_own_hosts && !is_elsewhere).then(|| {
            "a rollback has to guess whether the step installs the version: add `on_rollback: repeat`, or `on_rollback: skip` for a migration"
                .to_string()
        })
    }

    /// Returns where the run's cluster comes from, or `None` if the job is not meant for one cluster.
    fn run_cluster(&self) -> Option<RunCluster<'a>> {
        match self.cluster {
            Some(_) if self.job.cluster.is_some() => Some(RunCluster::OfJob),
            Some(cluster) if self.is_cluster_chosen => Some(RunCluster::Chosen(cluster)),
            Some(cluster) => Some(RunCluster::Inherited(cluster)),
            None => {
                self.job.steps.iter().any(target_template::needs_cluster).then_some(RunCluster::NotChosenYet)
            }
        }
    }

    /// Warns of parameters that a step would not receive. Playbooks and Fabric scripts get only the parameters that their action declares,
    /// unlike shell scripts.
    fn ignored_parameters(&self, step: &PlacedStep<'_>) -> Option<String> {
        let action = step.written?.named()?;
        let source = tool_source(step.action)?;
        let results = self.job.results(|name| self.future.stored_action(name));
        let mut ignored = Vec::new();
        for parameter in &self.job.parameters {
            let name = parameter.name.as_str();
            if declares(step.action, name) || results.contains(name) {
                continue;
            }
            let is_mentioned =
                source.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == name);
            let is_for_others = parameter.secret
                || target_template::is_read_by(self.job, Variable::Parameter(name))
                || self
                    .steps
                    .iter()
                    .any(|other| tool_source(other.action).is_some() && declares(other.action, name));
            if is_mentioned || !is_for_others {
                ignored.push(format!("`{name}`"));
            }
        }
        (!ignored.is_empty()).then(|| {
            format!(
                "action `{action}` ignores the job's parameter {}: add it to the `parameters` of the action",
                ignored.join(" and ")
            )
        })
    }

    fn literal_variable(&self, step: &Step) -> Option<String> {
        for (key, argument) in &step.options.with {
            let Argument::Text(text) = argument else { continue };
            for (range, variable) in target_template::variables_in(text) {
                if self
                    .job
                    .parameters
                    .iter()
                    .any(|parameter| variable == Variable::Parameter(&parameter.name))
                {
                    return Some(format!(
                        "`{key}` gets the text `{}`: `with` does not replace variables",
                        &text[range]
                    ));
                }
            }
        }
        let Target::Selected(selector) = &step.target else { return None };
        let labels = selector.labels.to_string();
        let (range, _) = target_template::variables_in(&labels).next()?;
        Some(format!(
            "`{}` in the target is not replaced: for a variable, add `expand_labels: true`, and write it after `=` or `!=`",
            &labels[range]
        ))
    }

    fn batch_target(&self) -> Option<&Target> {
        rscaler_state::batch_target_of(self.steps.iter().map(|step| (step.part, step.when, &step.target)))
    }

    /// Returns the hosts of a target that selects several hosts, grouped by cluster. Hosts that are out of service are included.
    fn hosts(&self, target: &Target) -> HostsByCluster<'a> {
        let selector = match target {
            Target::Selected(selector) => (**selector).clone(),
            Target::Cluster | Target::OtherNodes => {
                NodeSelector { cluster: self.cluster.cloned(), ..NodeSelector::default() }
            }
            _ => return HostsByCluster::new(),
        };
        selectors::hosts(self.future, &selector, self.run_cluster())
    }
}

fn is_work_on_hosts(step: &PlacedStep<'_>) -> bool {
    step.when.is_forward() && step.action.kind.works_on_nodes() && !step.action.kind.changes_nodes()
}

fn uses_run_cluster(steps: &[PlacedStep<'_>]) -> bool {
    steps.iter().any(|step| step.target.needs_run_cluster())
}

/// Returns the text of an action's playbook or Fabric script, or an empty string if the action does not contain that text itself.
/// Returns `None` for other kinds of action.
fn tool_source(action: &Action) -> Option<&str> {
    let playbook = action.kind.playbook().map(|ansible| &ansible.playbook);
    match playbook.or(action.kind.fabric().map(|fabric| &fabric.fabfile))? {
        Value::Inline(text) => Some(text.as_str()),
        _ => Some(""),
    }
}

fn declares(action: &Action, name: &str) -> bool {
    action.parameters.iter().any(|parameter| parameter.name == name)
}
