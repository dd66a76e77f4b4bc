//! The nodes that the target of a step stands for.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::versioned;
use crate::{State, task_facts};
use rscaler_model::frozen::task_text;
use rscaler_model::holds::TriggerHold;
use rscaler_model::{
    Action, ActionKind, Cause, DeployPart, Kind, LeftOut, LeftOutFor, MachineStage, Name, NodeSelector,
    Order, Rollout, Run, RunId, RunStep, StepPart, Target, Task, TaskFailure, TaskId, TaskState,
};
use rscaler_util::encodings::Missing;

/// A run lists at most this many nodes as left out.
pub(super) const LEFT_OUT_MAX: usize = 100;

/// Why a step has no nodes to run on. The texts are stored in runs.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TargetError {
    #[error("it needs a target: {0}")]
    ActionNeedsTarget(String),
    #[error("`{field}` of its action would not hold. {advice}")]
    FieldWithoutEffect { field: &'static str, advice: &'static str },
    #[error("the start has left out all its hosts")]
    AllLeftOut,
    #[error("the run has no cluster")]
    NoCluster,
    #[error("no node is given, and the step acts on the run's node")]
    NoNode,
    #[error("cluster `{cluster}` has no nodes{}", but_cordoned(cordoned.as_ref()))]
    EmptyCluster { cluster: Name, cordoned: Option<Name> },
    #[error("cluster `{0}` has no other nodes")]
    NoOtherNodes(Name),
    #[error("there are no {selector}{}", but_cordoned(cordoned.as_ref()))]
    NoneSelected { selector: Box<NodeSelector>, cordoned: Option<Name> },
    #[error("the step that should add a node has added none")]
    NoneAdded,
    #[error("{}", Missing { kind: "node", name })]
    MissingNode { name: Name },
    #[error("a command needs a node or a cluster to run on")]
    Nowhere,
    #[error("a job goes through at most {} hosts: narrow its start", Rollout::HOSTS_MAX)]
    TooManyHosts,
}

impl State {
    /// The target of the step at `index`. In a rollout, that is the hosts of the batch.
    pub(super) fn present_target<'a>(&self, run: &'a Run, index: u32) -> Cow<'a, Target> {
        let step = &run.steps[index as usize];
        if step.part == StepPart::Once || step.target == Target::Nowhere {
            return Cow::Borrowed(&step.target);
        }
        Cow::Owned(Target::These(self.batch_hosts(run, index)))
    }

    /// The node of each task of a step, or a single `None` if the action needs no node, or acts on all nodes in one task.
    pub(crate) fn targets(
        &self,
        action: &Action,
        target: &Target,
        run: &Run,
    ) -> Result<Vec<Option<Name>>, TargetError> {
        let content = action.kind.content();
        let has_script = matches!(content.type_name(), "ansible" | "fabric" | "puppet");
        if has_script && versioned::asks_for_test(self, target, run) {
            return Ok(vec![None]);
        }
        let nodes = self.nodes_of_step(action, target, run)?;
        let is_joint = content.is_joint() || action.is_one_fab() && nodes.len() > 1;
        Ok(if is_joint || nodes.is_empty() { vec![None] } else { nodes.into_iter().map(Some).collect() })
    }

    /// Returns the nodes of a step that begins now, in their order. The list is empty if the action needs no nodes, or chooses them
    /// itself.
    pub(super) fn nodes_of_step(
        &self,
        action: &Action,
        target: &Target,
        run: &Run,
    ) -> Result<Vec<Name>, TargetError> {
        let content = action.kind.content();
        match target {
            _ if !content.needs_node() => return Ok(Vec::new()),
            Target::Named(node) if content.makes_node() => return Ok(vec![node.clone()]),
            Target::Script if let Some(why) = action.why_needs_target() => {
                return Err(TargetError::ActionNeedsTarget(why));
            }
            _ => {}
        }
        let mut nodes = self.nodes_at(target, run)?;
        if nodes.len() > 1
            && let Some((field, advice)) = versioned::refused_field(self, action, run)
        {
            return Err(TargetError::FieldWithoutEffect { field, advice });
        }
        self.sort(&mut nodes, &action.spread.order);
        Ok(nodes)
    }

    /// The nodes that fit the target of the step at `index`, but get no task because they are not in service.
    pub(super) fn left_out_of(
        &self,
        action: &Action,
        target: &Target,
        run: &Run,
        index: u32,
    ) -> Vec<LeftOut> {
        let mut elsewhere = Vec::new();
        let mut nodes = match (target, &run.scope.cluster) {
            _ if !action.kind.content().needs_node() => Vec::new(),
            (Target::Cluster | Target::OtherNodes, Some(cluster)) => {
                self.nodes_of(cluster).filter(|node| !self.is_in_run(run, node)).cloned().collect()
            }
            (Target::Selected(written), _) => {
                let selector = self.selector_in(run, written);
                if selector != **written {
                    elsewhere = self.select_among(written, |node| {
                        self.node(node).map(|host| &host.cluster) != selector.cluster.as_ref()
                    });
                }
                self.select_among(&selector, |node| {
                    !self.is_in_run(run, node) && !self.is_target_of(run.id, &selector, node)
                })
            }
            _ => Vec::new(),
        };
        nodes.retain(self.start_filter(run, target));

        let out_of_service = nodes.into_iter().map(|node| {
            let stage = self.stage_of_node(&node);
            let reason =
                if stage == MachineStage::InService { self.why_left_out(run.id, &node) } else { None };
            LeftOut { step: index, node, stage, reason }
        });
        let reason = Some(LeftOutFor::OtherCluster);
        let elsewhere = elsewhere.into_iter().map(|node| LeftOut {
            step: index,
            stage: self.stage_of_node(&node),
            node,
            reason,
        });
        out_of_service.chain(elsewhere).collect()
    }

    /// The stage of a node's machine. A node without a machine counts as in service.
    fn stage_of_node(&self, node: &Name) -> MachineStage {
        self.machine(node).map_or(MachineStage::InService, |machine| machine.stage)
    }

    /// Whether the steps of a run that act on many nodes include this node. If the start of the run names the node, they include
    /// it even if it is cordoned.
    fn is_in_run(&self, run: &Run, node: &Name) -> bool {
        match &run.job {
            Some(job) => self.is_target_of(run.id, &job.choices.hosts, node),
            None => self.serves_in(run.id, node),
        }
    }

    /// Returns why the cluster-wide steps of a run leave out a host, regardless of the stage of its machine.
    pub(crate) fn why_left_out(&self, run: RunId, node: &Name) -> Option<LeftOutFor> {
        // A node that an earlier step has left out stays out, because it must not get only the later steps.
        let earlier = self.run(run).and_then(|run| {
            run.left_out
                .iter()
                .find(|left_out| left_out.node == *node && left_out.reason != Some(LeftOutFor::OtherCluster))
        });
        if let Some(reason) = earlier.and_then(|left_out| left_out.reason) {
            Some(reason)
        } else if self.cordon(node).is_some() {
            Some(LeftOutFor::Cordoned)
        } else if matches!(versioned::hold_on_host(self, run, node), Some(TriggerHold::Window(_))) {
            Some(LeftOutFor::Muted)
        } else if self.is_unreachable_for(run, node) {
            Some(LeftOutFor::Unreachable)
        } else {
            None
        }
    }

    /// Ends the tasks that wait for their turn on a node that was just cordoned, unless their step names it.
    pub(crate) fn leave_out_waiting_tasks(&mut self, node: &Name) {
        let waiting = self.open_tasks().filter(|task| {
            task.node.as_ref() == Some(node)
                && task.state == TaskState::Queued
                && !task.has_begun()
                && self.step_now_leaves_out(task, node)
        });
        for (id, run, step) in waiting.map(|task| (task.id, task.run, task.step)).collect::<Vec<_>>() {
            let reason = Some(LeftOutFor::Cordoned);
            versioned::note_left_out(
                self,
                run,
                vec![LeftOut { step, node: node.clone(), stage: MachineStage::InService, reason }],
            );
            self.tasks.set_reason(id, task_text::CORDONED);
            self.set_task_failure(id, &TaskFailure::Cordoned);
            self.end_task(id, TaskState::Cancelled);
        }
    }

    /// Whether the step of a task no longer includes this node.
    fn step_now_leaves_out(&self, task: &Task, node: &Name) -> bool {
        let Some(run) = self.run(task.run) else { return false };
        // A host that has begun its steps in a rollout runs all of them.
        let progress = run.rollout.as_ref().and_then(|rollout| rollout.hosts.get(node));
        let has_begun = progress.is_some_and(|host| host.changed.is_some());
        match &run.steps[task.step as usize].target {
            _ if has_begun => false,
            Target::Cluster | Target::OtherNodes => !self.is_in_run(run, node),
            Target::Selected(selector) => {
                !self.is_in_run(run, node) && !self.is_target_of(run.id, selector, node)
            }
            _ => false,
        }
    }

    /// Whether a task was ended because its node was cordoned. Such a task does not count as a failure of its step.
    pub(super) fn is_excused(&self, task: TaskId) -> bool {
        self.task(task)
            .is_some_and(|task| task_facts::failure(self, task).as_deref() == Some(&TaskFailure::Cordoned))
    }

    /// Whether a step acts on a node that its selector chooses. If the selector names the node, the step acts on it even if it
    /// is cordoned, unless a trigger has started the run.
    fn is_target_of(&self, run: RunId, selector: &NodeSelector, node: &Name) -> bool {
        if self.serves_in(run, node) {
            return true;
        }
        self.is_set_up(node)
            && self.why_left_out(run, node).is_some()
            && selector.names.iter().any(|name| name == node.as_str())
            && versioned::hold_on_host(self, run, node).is_none()
    }

    /// The nodes that a task acts on. If it acts on all nodes of its step, these are the present ones. Empty if its script chooses them.
    ///
    /// # Errors
    /// There are none, with the reason.
    pub fn nodes_of_task(&self, task: &Task) -> Result<Vec<Name>, String> {
        if let Some(node) = &task.node {
            return Ok(vec![node.clone()]);
        }
        let run = self.run(task.run).ok_or("its run was deleted")?;
        let step = run.steps.get(task.step as usize).ok_or("its run has no such step")?;
        let target = self.present_target(run, task.step);
        let mut nodes = self.nodes_at(&target, run).map_err(|error| error.to_string())?;
        if let Some(action) = self.plan(&step.plan) {
            self.sort(&mut nodes, &action.spread.order);
        }
        Ok(nodes)
    }

    /// Whether a task only tests the script of its action, and acts on no node.
    pub fn is_test(&self, task: &Task) -> bool {
        let Some(run) = self.run(task.run) else { return false };
        let Some(step) = run.steps.get(task.step as usize) else { return false };
        let needs_node = self.plan(&step.plan).is_some_and(|action| action.kind.content().needs_node());
        needs_node && versioned::asks_for_test(self, &step.target, run)
    }

    /// Returns the host that was added by the run's most recent step that adds one. Returns `None` if no such step has started.
    fn node_added_in(&self, run: &Run) -> Option<Result<Name, TargetError>> {
        let step = run.steps.iter().rev().find(|step| self.step_has_node_to_add(step))?;
        let added = self.tasks.by_id().get(&step.tasks.first).and_then(|task| task.added_node.clone());
        Some(added.ok_or(TargetError::NoneAdded))
    }

    /// Whether a step adds a node and has its task. Such a step has a single task.
    fn step_has_node_to_add(&self, step: &RunStep) -> bool {
        step.tasks.count == 1
            && self.plan(&step.plan).is_some_and(|action| match &action.kind {
                ActionKind::AddNode(_) => true,
                ActionKind::DeployNode(deploy) => deploy.part == DeployPart::Launch,
                _ => false,
            })
    }

    /// The nodes that a target stands for in a run.
    pub(crate) fn nodes_at(&self, target: &Target, run: &Run) -> Result<Vec<Name>, TargetError> {
        let mut nodes = self.all_nodes_at(target, run)?;
        nodes.retain(self.start_filter(run, target));
        if nodes.is_empty() && *target != Target::Script { Err(TargetError::AllLeftOut) } else { Ok(nodes) }
    }

    /// Whether a target can be resolved, but the start request has left out all its nodes.
    pub(super) fn start_leaves_out_all(&self, target: &Target, run: &Run) -> bool {
        let Ok(nodes) = self.all_nodes_at(target, run) else { return false };
        *target != Target::Script && !nodes.iter().any(self.start_filter(run, target))
    }

    /// Returns the hosts of a target before the host filter of the start request is applied.
    fn all_nodes_at(&self, target: &Target, run: &Run) -> Result<Vec<Name>, TargetError> {
        let scope = &run.scope;
        match target {
            Target::Cluster => {
                let cluster = cluster_of(run)?;
                let nodes: Vec<_> =
                    self.nodes_of(cluster).filter(|node| self.is_in_run(run, node)).cloned().collect();
                if nodes.is_empty() {
                    let cordoned = self.nodes_of(cluster).find(|node| self.cordon(node).is_some());
                    return Err(TargetError::EmptyCluster {
                        cluster: cluster.clone(),
                        cordoned: cordoned.cloned(),
                    });
                }
                Ok(nodes)
            }
            Target::OtherNodes => {
                let mut nodes = self.all_nodes_at(&Target::Cluster, run)?;
                nodes.retain(|node| Some(node) != scope.node.as_ref());
                if nodes.is_empty() {
                    Err(TargetError::NoOtherNodes(cluster_of(run)?.clone()))
                } else {
                    Ok(nodes)
                }
            }
            Target::Selected(selector) => {
                let selector = &self.selector_in(run, selector);
                let nodes = self.select_among(selector, |node| {
                    self.is_in_run(run, node) || self.is_target_of(run.id, selector, node)
                });
                if nodes.is_empty() {
                    let cordoned = self.select_among(selector, |node| self.cordon(node).is_some());
                    return Err(TargetError::NoneSelected {
                        selector: Box::new(selector.clone()),
                        cordoned: cordoned.into_iter().next(),
                    });
                }
                Ok(nodes)
            }
            Target::LastNode => {
                // If the run has failed to add its node, no other node is used instead, because the next steps may be meant to set up a
                // new machine.
                if let Some(added) = self.node_added_in(run) {
                    return Ok(vec![self.existing_node_name(&added?)?]);
                }
                let cluster = cluster_of(run)?;
                let empty = || TargetError::EmptyCluster { cluster: cluster.clone(), cordoned: None };
                Ok(vec![self.newest_node_of(cluster).ok_or_else(empty)?.clone()])
            }
            Target::Node | Target::FiringNode => {
                let node = scope.node.as_ref().ok_or(TargetError::NoNode)?;
                Ok(vec![self.existing_node_name(node)?])
            }
            Target::Named(name) => Ok(vec![self.existing_node_name(name)?]),
            // Each node gets one task, however often it is named.
            Target::These(names) => {
                let distinct = BTreeSet::from_iter(names);
                distinct.into_iter().map(|name| self.existing_node_name(name)).collect()
            }
            Target::Script => Ok(Vec::new()),
            Target::Nowhere | Target::Job => Err(TargetError::Nowhere),
        }
    }

    fn existing_node_name(&self, name: &Name) -> Result<Name, TargetError> {
        self.node(name).ok_or_else(|| TargetError::MissingNode { name: name.clone() })?;
        Ok(name.clone())
    }

    /// The nodes on which a step with this selector would run, in the order of their names.
    pub fn select(&self, selector: &NodeSelector) -> Vec<Name> {
        self.select_among(selector, |node| self.is_target_of(RunId(0), selector, node))
    }

    pub(crate) fn select_among(&self, selector: &NodeSelector, serves: impl Fn(&Name) -> bool) -> Vec<Name> {
        let matches = self.host_filter(selector);
        let is_chosen = |node: &&Name| matches(node) && serves(node);
        match &selector.cluster {
            Some(cluster) => self.nodes_of(cluster).filter(is_chosen).cloned().collect(),
            None => self.objects_of(Kind::Node).map(|(name, _)| name).filter(is_chosen).cloned().collect(),
        }
    }

    /// Returns a test of whether a selector chooses a host, in service or not.
    pub(crate) fn host_filter<'a>(&'a self, selector: &'a NodeSelector) -> impl Fn(&Name) -> bool + use<'a> {
        let is_named = selector.name_filter();
        move |host| {
            is_named(host)
                && self.object(Kind::Node, host).is_some_and(|object| {
                    let cluster = object.spec.get::<rscaler_model::Node>().map(|node| &node.cluster);
                    selector.cluster.as_ref().is_none_or(|wanted| cluster == Some(wanted))
                        && selector.labels.matches(&object.meta.labels)
                })
        }
    }

    pub(super) fn has_labels(&self, node: &Name, selector: &NodeSelector) -> bool {
        self.object(Kind::Node, node).is_some_and(|node| selector.labels.matches(&node.meta.labels))
    }

    /// How many nodes have to be searched for a target, besides those that get a task.
    pub(crate) fn nodes_searched_for(&self, target: &Target) -> usize {
        let Target::Selected(selector) = target else { return 0 };
        match &selector.cluster {
            Some(cluster) => self.objects.nodes().get(cluster).map_or(0, BTreeSet::len),
            None => self.objects.nodes().values().map(BTreeSet::len).sum(),
        }
    }

    /// Sorts hosts as `order` specifies. `nodes` must already be sorted by name. Labels that are whole numbers are compared as numbers.
    fn sort(&self, nodes: &mut [Name], order: &Order) {
        let Some(label) = &order.label else {
            if order.is_reversed {
                nodes.reverse();
            }
            return;
        };
        if order.is_reversed {
            nodes.sort_by_cached_key(|node| std::cmp::Reverse(self.label_sort_key(node, label)));
        } else {
            nodes.sort_by_cached_key(|node| {
                self.label_sort_key(node, label).map_or((true, None), |key| (false, Some(key)))
            });
        }
    }

    /// The value of a node's label: as a number if it is one, and as text.
    fn label_sort_key(&self, node: &Name, label: &str) -> Option<(Option<i64>, &String)> {
        let value = self.object(Kind::Node, node)?.meta.labels.get(label)?;
        Some((value.parse().ok(), value))
    }
}

fn cluster_of(run: &Run) -> Result<&Name, TargetError> {
    run.scope.cluster.as_ref().ok_or(TargetError::NoCluster)
}

fn but_cordoned(node: Option<&Name>) -> String {
    node.map(|node| format!(" but cordoned ones, such as `{node}`: name a host to run there"))
        .unwrap_or_default()
}

pub(super) fn note_left_out(state: &mut State, id: RunId, mut nodes: Vec<LeftOut>) {
    if nodes.is_empty() {
        return;
    }
    state.runs.change_run(id, |run| {
        run.left_out.append(&mut nodes);
        run.more_left_out += run.left_out.len().saturating_sub(LEFT_OUT_MAX) as u32;
        run.left_out.truncate(LEFT_OUT_MAX);
    });
}

/// Whether the step only tests its script. A person requests that by starting an action that needs hosts without giving a target.
pub(super) fn asks_for_test(_: &State, target: &Target, run: &Run) -> bool {
    *target == Target::Nowhere && matches!(run.cause, Cause::Person(_))
}

/// Returns a field of the action that would have no effect on several hosts, with advice. Only job runs fail because of it; other runs
/// ignore the field.
pub(super) fn refused_field(
    state: &State,
    action: &Action,
    run: &Run,
) -> Option<(&'static str, &'static str)> {
    state.job_of(run.id)?;
    action.idle_field()
}

/// Why an action that needs nodes can't choose them itself.
pub(super) fn why_needs_target(_: &State, action: &Action) -> Option<String> {
    if !action.kind.is_fabric() && !action.kind.is_playbook() {
        return Some("a command needs a target: cluster, firing-node, last-node or a host".to_string());
    }
    action.why_needs_target().map(|why| format!("this step needs a target: {why}"))
}
