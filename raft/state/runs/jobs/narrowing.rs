//! A request to start a job may restrict the job's hosts by name, by label, or to one cluster.

use std::collections::BTreeSet;

use crate::State;
use crate::runs::versioned;
use rscaler_command::StartJob;
use rscaler_model::{Action, Cause, Job, Name, NodeSelector, Run, Step, Target, ValidationErrors};
use rscaler_util::encodings::Missing;

impl State {
    /// Returns a filter that tells whether the start request keeps a host of this target. Name and label filters apply only to the
    /// run's own hosts. A host in another cluster (such as the database), or one that a step names, is left out only by an explicit
    /// exclusion.
    pub(crate) fn start_filter<'a>(
        &'a self,
        run: &'a Run,
        target: &Target,
    ) -> impl Fn(&Name) -> bool + use<'a> {
        let hosts = run.job.as_ref().filter(|job| job.choices.narrows()).map(|job| &job.choices.hosts);
        let has_name = hosts.map(NodeSelector::name_filter);
        let is_many = target.is_many();
        move |node| {
            let Some((hosts, has_name)) = hosts.zip(has_name.as_ref()) else { return true };
            let is_own = is_many
                && run
                    .scope
                    .cluster
                    .iter()
                    .all(|own| self.node(node).is_some_and(|host| host.cluster == *own));
            if is_own { has_name(node) && self.has_labels(node, hosts) } else { !hosts.excludes(node) }
        }
    }

    /// Whether a step has hosts, but the start request has left out all of them.
    pub(in crate::runs) fn is_narrowed_away(&self, run: &Run, action: &Action, target: &Target) -> bool {
        run.job.as_ref().is_some_and(|job| job.choices.narrows())
            && action.kind.content().needs_node()
            && !action.kind.changes_nodes()
            && self.start_leaves_out_all(target, run)
    }

    /// Returns the effective selector of a step. One that is meant for all clusters is still restricted to the cluster that the start
    /// request chose, if it matches hosts there.
    pub(in crate::runs) fn selector_in(&self, run: &Run, selector: &NodeSelector) -> NodeSelector {
        if versioned::stays_in_cluster(self, run, selector) {
            return NodeSelector { cluster: run.scope.cluster.clone(), ..selector.clone() };
        }
        let there =
            NodeSelector { cluster: versioned::chosen_cluster(self, run).cloned(), ..selector.clone() };
        let stays = selector.cluster.is_none()
            && there.cluster.is_some()
            && !self.select_among(&there, |_| true).is_empty();
        if stays { there } else { selector.clone() }
    }

    /// Checks the exclusions of a request against the hosts that are `known` to its sender, whether in service or not.
    ///
    /// # Errors
    /// An exclusion matches no host. It is probably mistyped, so the work would reach the host that was to be spared.
    pub fn check_exclusions(
        &self,
        hosts: &NodeSelector,
        known: impl Fn(&Name) -> bool,
    ) -> Result<(), String> {
        match hosts.excluded().find(|pattern| self.pattern_matches_no_host(pattern, &known)) {
            Some(name) if Name::new(name).is_ok() => {
                Err(format!("{} to exclude", Missing { kind: "host", name }))
            }
            Some(pattern) => Err(format!("no host matches `{pattern}`, so that would exclude nothing")),
            None => Ok(()),
        }
    }

    fn pattern_matches_no_host(&self, pattern: &str, known: impl Fn(&Name) -> bool) -> bool {
        let selector = NodeSelector { names: vec![pattern.to_string()], ..NodeSelector::default() };
        self.select_among(&selector, known).is_empty()
    }

    /// Reports host names and labels in the start request that could not restrict the run as requested. `run` has its steps but has not
    /// begun.
    pub(in crate::runs) fn check_narrowing(
        &self,
        run: &Run,
        actions: &[&Action],
        errors: &mut ValidationErrors,
    ) {
        let Some(hosts) = run.job.as_ref().filter(|job| job.choices.narrows()).map(|job| &job.choices.hosts)
        else {
            return;
        };
        let targets = run.steps.iter().zip(actions).filter(|(_, action)| action.kind.content().needs_node());
        let targets: Vec<(&Target, &Action)> =
            targets.map(|(step, action)| (&step.target, *action)).collect();
        let reached: BTreeSet<Name> =
            targets.iter().flat_map(|(target, _)| self.nodes_at(target, run).unwrap_or_default()).collect();
        let named = |pattern: &str| Name::new(pattern).ok();
        let is_chosen = hosts.name_filter();
        let has_no_batch = super::placement::batch_target(&run.steps)
            .is_some_and(|target| target.is_many() && self.start_leaves_out_all(target, run));
        let detail = if targets
            .iter()
            .any(|(target, action)| **target == Target::Script || action.kind.changes_nodes())
        {
            "a step of the job chooses its hosts itself, so the start can't narrow them".to_string()
        } else if let Some(node) = hosts.included().filter_map(named).find(|node| self.node(node).is_none()) {
            Missing { kind: "host", name: node }.to_string()
        } else if let Err(why) = self.check_exclusions(hosts, |_| true) {
            why
        } else if has_no_batch {
            format!("the batches of the job have no {}", NodeSelector { cluster: None, ..hosts.clone() })
        } else if let Some(node) = hosts
            .included()
            .filter_map(named)
            .find(|node| !reached.contains(node) && is_chosen(node) && self.has_labels(node, hosts))
        {
            format!("no step of the job runs on `{node}`")
        } else if !reached.iter().any(|node| is_chosen(node) && self.has_labels(node, hosts)) {
            format!("the job has no {}", NodeSelector { cluster: None, ..hosts.clone() })
        } else if targets.iter().all(|(target, _)| !target.is_many())
            && hosts.excluded().count() < hosts.names.len() + hosts.labels.0.len()
        {
            "each step of the job names its host, so the start can only exclude hosts".to_string()
        } else {
            return;
        };
        errors.fail("/nodes", detail);
    }
}

/// Returns the cluster chosen for the run of a job that has no cluster of its own. A trigger or a schedule passes its cluster whether
/// or not the job needs one, so that cluster counts as chosen only if a step needs it.
pub(in crate::runs) fn chosen_cluster<'a>(_: &State, run: &'a Run) -> Option<&'a Name> {
    let job = run.job.as_ref().filter(|job| job.cluster.is_none())?;
    let is_needed = run.steps.iter().any(|step| step.target.needs_run_cluster());
    match &job.choices.hosts.cluster {
        Some(chosen) => Some(chosen),
        None if is_needed => run.scope.cluster.as_ref(),
        None => None,
    }
}

/// Normalizes a start request. Its host moves into `choices.hosts` unless a step needs the run's host. If the job needs a cluster and
/// none is given, the cluster is inferred from the chosen hosts.
pub(in crate::runs) fn with_chosen_hosts(state: &State, job: &Job, start: &StartJob) -> StartJob {
    let mut start = start.clone();
    if !job.steps.iter().any(|step| step.target.needs_run_node()) {
        start.choices.hosts.names.extend(start.scope.node.take().map(|node| node.to_string()));
    }
    start.choices.hosts.cluster = None;
    let has_few = start.choices.hosts.included().next().is_some() || !start.choices.hosts.labels.0.is_empty();
    let needs_cluster = job.steps.iter().any(|step| step.target.needs_run_cluster());
    if start.scope.cluster.is_none() && job.cluster.is_none() && needs_cluster && has_few {
        let nodes = state.select_among(&start.choices.hosts, |_| true);
        let clusters: BTreeSet<&Name> =
            nodes.iter().filter_map(|node| Some(&state.node(node)?.cluster)).collect();
        if clusters.len() == 1 {
            start.scope.cluster = clusters.first().copied().cloned();
        }
    }
    if job.cluster.is_none() {
        start.choices.hosts.cluster = start.scope.cluster.clone();
    }
    start
}

/// Whether a selector stays in the cluster of its run. The runs that scaling starts without steps for a machine update load balancers,
/// which are mostly in another cluster.
pub(in crate::runs) fn stays_in_cluster(_: &State, run: &Run, selector: &NodeSelector) -> bool {
    let is_for_balancers =
        matches!(run.cause, Cause::Scaling { .. }) && run.steps.iter().all(|step| !step.is_inner);
    selector.is_confined() && !is_for_balancers
}

/// Whether the cluster of a start request restricts the selectors of a job.
pub(in crate::runs) fn selects_within(state: &State, job: &Job, cluster: Option<&Name>) -> bool {
    job.steps.iter().any(Step::has_confined_selector) || matches_within(state, job, cluster)
}

/// Whether the job has selectors without a cluster and each of them matches hosts in `cluster`.
pub(in crate::runs) fn matches_within(state: &State, job: &Job, cluster: Option<&Name>) -> bool {
    let mut selectors = job
        .steps
        .iter()
        .filter_map(|step| match &step.target {
            Target::Selected(selector) if selector.cluster.is_none() => {
                Some(NodeSelector { cluster: cluster.cloned(), ..(**selector).clone() })
            }
            _ => None,
        })
        .peekable();
    selectors.peek().is_some()
        && selectors.all(|selector| !state.select_among(&selector, |_| true).is_empty())
}
