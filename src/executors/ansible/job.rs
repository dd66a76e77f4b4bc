//! The job of a playbook's process, as `python/rscaler_ansible/job.py` describes it.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Context;
use rscaler_handle::Handle;
use rscaler_model::{AnsibleAction, Kind, Name, Value};
use rscaler_state::State;
use serde_json::{Map, json};

use super::requirements::Installed;
use crate::variables::{Results, Variables};
use crate::workspace::Tree;
use crate::{Work, archive};
use rscaler_inventory::{Reach, Targets};

const SSH_PORT: u16 = 22;

pub(super) struct Job<'a> {
    pub action: &'a AnsibleAction,
    pub work: &'a Work,
    pub tree: &'a Tree,
    pub installed: &'a Installed,
    pub ssh_config: &'a Path,
}

impl Job<'_> {
    /// Builds the job's description. Its secrets are masked in the task's output from now on.
    ///
    /// # Errors
    /// The step has no nodes, or a secret can't be read.
    pub(super) fn describe(&self, handle: &Handle, targets: &Targets) -> anyhow::Result<serde_json::Value> {
        let Job { action, work, tree, .. } = self;
        let mut variables = self.extra_vars()?;
        // Secrets, files and parameters are passed as `literals`, which Ansible does not treat as templates. A secret may contain
        // `{{` by chance, and parameters come from people who may run the playbook but not change it.
        let mut literals = Map::new();
        for (name, value) in &action.variables {
            let kind = if let Value::Inline(_) = value { &mut variables } else { &mut literals };
            kind.insert(name.clone(), self.text(handle, value)?.into());
        }
        let of_run = Variables::of(handle, work)?;
        literals.extend(of_run.parameters.iter().map(|(name, value)| (name.clone(), json!(value))));
        let project = work.action.kind.in_project();
        let sources = project.iter().flat_map(|project| &project.inventory).map(|path| tree.root.join(path));
        let archives = action.files.iter().filter(|name| archive::directory_name(name.as_str()).is_some());
        let is_test = handle.read(|state| state.is_test(&work.task));
        let own = if is_test {
            Vec::new()
        } else {
            handle.read(|state| state.nodes_of_task(&work.task)).map_err(anyhow::Error::msg)?
        };
        let has_target = is_test || !own.is_empty();
        let others = self.others(handle, &own);
        // If the step has no target, the playbook chooses its hosts among all nodes.
        let (own, others) = if has_target { (own, others) } else { (others, own) };
        let batches = handle.read(|state| Reach::nodes_of_batches(state, &work.task));
        let mut nodes = self.nodes(handle, targets, (&own, &others), has_target)?;
        if batches.is_some() || handle.read(|state| is_narrowed(state, work)) {
            merge_by_name(&mut nodes);
        }
        Ok(json!({
            "directory": tree.directory,
            "playbook": tree.script,
            "is_inline": project.is_none() && matches!(action.playbook, Value::Inline(_)),
            "is_project": project.is_some(),
            "inventory": sources.collect::<Vec<_>>(),
            "archives": archives.collect::<Vec<_>>(),
            "installed": self.installed.required,
            "bundled": self.installed.bundled,
            "ssh_config": self.ssh_config,
            "nodes": nodes,
            "batches": batches.unwrap_or_default(),
            "has_target": has_target,
            "names_login": work.action.ssh_profile.is_some(),
            "is_job": handle.read(|state| state.job_of(work.task.run).is_some()),
            "results": Results::of(handle, work, &own)?,
            "is_test": is_test,
            "check": action.check,
            "diff": action.diff,
            "tags": action.tags,
            "skip_tags": action.skip_tags,
            "variables": variables,
            "literals": literals,
            "environment": of_run.environment(),
            "vault_password": self.vault_password(handle)?,
            "batch": work.action.spread.batch,
            "max_failures": work.action.spread.max_failures_percent,
            "forks": Some(work.action.spread.parallelism).filter(|most| *most > 0),
        }))
    }

    /// The action's `extra_vars`. They are stored as JSON, so that their values keep their types.
    fn extra_vars(&self) -> serde_json::Result<Map<String, serde_json::Value>> {
        match self.work.action.kind.playbook().and_then(|playbook| playbook.extra_vars.as_deref()) {
            Some(text) => serde_json::from_str(text),
            None => Ok(Map::new()),
        }
    }

    fn vault_password(&self, handle: &Handle) -> anyhow::Result<Option<String>> {
        self.action.vault_password.as_ref().map(|value| self.text(handle, value)).transpose()
    }

    /// Resolves a value. If it is a secret, it is masked in the task's output from now on.
    fn text(&self, handle: &Handle, value: &Value) -> anyhow::Result<String> {
        let work = self.work;
        Ok(rscaler_inventory::text_in(handle, work.task.run, value, |secret| work.output.hide(secret))?)
    }

    /// The nodes that the task may reach besides its `own`.
    fn others(&self, handle: &Handle, own: &[Name]) -> Vec<Name> {
        handle.read(|state| {
            let own = BTreeSet::from_iter(own);
            let reach = Reach::of(state, &self.work.task);
            // Machines that are still being made or are being removed are left out, as they are from the target of a step.
            let is_other =
                |name: &&Name| !own.contains(name) && state.is_set_up(name) && reach.allows(state, name);
            state.objects_of(Kind::Node).map(|(name, _)| name).filter(is_other).cloned().collect()
        })
    }

    /// Lists the step's nodes in the step's order, and then the other nodes. Only the step's nodes come with their sudo passwords.
    fn nodes(
        &self,
        handle: &Handle,
        targets: &Targets,
        (own, others): (&[Name], &[Name]),
        has_target: bool,
    ) -> anyhow::Result<Vec<serde_json::Value>> {
        let mut nodes = Vec::new();
        for name in own {
            let node = handle.read(|state| node(state, targets, name, true));
            let mut node = node.with_context(|| format!("host `{name}` was deleted"))?;
            // Among all nodes, some may have no SSH profile.
            let password =
                targets.sudo_password(name).or_else(|error| if has_target { Err(error) } else { Ok(None) });
            if let Some(password) = password? {
                self.work.output.hide(password.expose().as_bytes());
                node["sudo_password"] = password.expose().into();
            }
            nodes.push(node);
        }
        handle.read(|state| nodes.extend(others.iter().filter_map(|name| node(state, targets, name, false))));
        Ok(nodes)
    }
}

fn is_narrowed(state: &State, work: &Work) -> bool {
    state.job_of(work.task.run).is_some_and(|job| job.choices.narrows())
}

/// Puts the targets among the other nodes, so that `groups['web'][0]` is the same host in each batch. They keep their own order.
fn merge_by_name(nodes: &mut [serde_json::Value]) {
    let targets: Vec<_> = nodes.iter().filter(|node| is_target(node)).cloned().collect();
    nodes.sort_by(|one, other| one["name"].as_str().cmp(&other["name"].as_str()));
    for (place, target) in nodes.iter_mut().filter(|node| is_target(node)).zip(targets) {
        *place = target;
    }
}

fn is_target(node: &serde_json::Value) -> bool {
    node["is_target"] == true
}

fn node(state: &State, targets: &Targets, name: &Name, is_target: bool) -> Option<serde_json::Value> {
    let node = state.node(name)?;
    let object = state.object(Kind::Node, name)?;
    let profile = node.ssh_profile.as_ref().and_then(|profile| state.ssh_profile(profile));
    Some(json!({
        "name": name,
        "cluster": node.cluster,
        "labels": object.meta.labels,
        "hostname": node.hostname,
        "port": node.port.or(profile.map(|profile| profile.port)).unwrap_or(SSH_PORT),
        "user": targets.login_at(state, name).map(|profile| &profile.user),
        "is_target": is_target,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_take_their_places_among_the_other_nodes_and_keep_their_order() {
        let nodes = [("d", true), ("b", true), ("a", false), ("c", false)];
        let mut nodes = nodes.map(|(name, is_target)| json!({"name": name, "is_target": is_target}));
        merge_by_name(&mut nodes);
        assert_eq!(nodes.map(|node| node["name"].clone()), ["a", "d", "c", "b"]);
    }
}
