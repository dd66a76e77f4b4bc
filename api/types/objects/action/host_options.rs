//! The document of an action, with the fields that the released one lacks.

use std::sync::Arc;

use rscaler_model::{DeployNodeAction, InnerOptions, Kind, MachineSource, Name, Spec};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use super::{Action, NodeStep};
use crate::documents::extended::{Extended, LaterFields};
use crate::documents::variants::same_variants;
use crate::objects::target::target_of;
use crate::{Argument, Arguments, Document, FieldError, Fields, Filter, Target, show_arguments};

/// An action with all its fields.
pub type ActionDocument = Extended<Action, HostOptions>;

/// Further fields of actions that work on hosts.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct HostOptions {
    /// The SSH profile whose user logs in. The port, the jump host and the host keys are still those of each host's own profile.
    /// Empty: the user of that profile.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    ssh_profile: Option<Name>,
    /// Whether one `fab` serves all hosts, as in a checkout (`one`), or each host has its own (`each`), which `canary`, `batch`,
    /// `health` and `max_failures` need. Empty: `one` for a project without these; without a project, the code of the script decides.
    #[serde(skip_serializing_if = "Option::is_none")]
    fab: Option<Fab>,
    /// Variables that keep their types: numbers, booleans, lists and maps. Those in `variables` are texts.
    #[serde(skip_serializing_if = "Option::is_none")]
    extra_vars: Option<ExtraVars>,
    /// The profile from which the machine comes: standby hosts, or scripts. Give this or `ec2_profile`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    machine_profile: Option<Name>,
    /// Actions such as commands, playbooks, Fabric scripts and Puppet manifests, in order. They set a new host up before it gets
    /// requests, or run before a host is deleted. A step that fails ends a deployment, but not a removal.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    steps: Vec<MachineStep>,
}

/// A step for a host that is deployed or removed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct MachineStep {
    /// The action to run.
    #[schema(value_type = String)]
    action: Name,
    /// Where it runs. Empty: on the host itself. Elsewhere, it finds the host in `$RSCALER_MACHINE` and `$RSCALER_MACHINE_ADDRESS`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    target: Option<Target>,
    /// Values for the parameters of the action.
    #[serde(default, skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = std::collections::BTreeMap<String, Argument>)]
    with: Arguments,
}

impl MachineStep {
    fn options(&self) -> InnerOptions {
        let with = self.with.iter().map(|(name, argument)| (name.clone(), argument.clone().into())).collect();
        InnerOptions { target: self.target.clone().filter(|it| *it != Target::Node).map(Into::into), with }
    }
}

impl HostOptions {
    /// The actions that are steps of a deployment or a removal, each with the values that the step gives.
    pub fn steps(&self) -> impl Iterator<Item = (&Name, &Arguments)> {
        self.steps.iter().map(|step| (&step.action, &step.with))
    }
}

/// The steps in the released part of a document.
fn first_steps(action: &mut Action) -> Option<&mut Vec<NodeStep>> {
    match &mut action.of {
        super::ActionKind::DeployNode(deploy) => Some(&mut deploy.steps),
        super::ActionKind::RemoveNode(remove) => Some(&mut remove.steps),
        _ => None,
    }
}

/// How many `fab` processes serve the hosts of a step: `one` for all, or one for `each`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
enum Fab {
    One,
    Each,
}

same_variants! { Fab { One, Each } }

/// Variables of Ansible, with values of any type.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[schema(value_type = std::collections::BTreeMap<String, Value>, example = json!({"workers": 4, "debug": false}))]
struct ExtraVars(Map<String, Value>);

impl LaterFields for HostOptions {
    fn belongs(field: &str, type_name: &str) -> bool {
        match field {
            "fab" => type_name == "fabric",
            "extra_vars" => type_name == "ansible",
            "machine_profile" => type_name == "deploy-node",
            "steps" => matches!(type_name, "deploy-node" | "remove-node"),
            _ => matches!(type_name, "command" | "copy" | "fabric" | "ansible" | "puppet"),
        }
    }
}

impl Document for ActionDocument {
    const KIND: Kind = Kind::Action;
    const FILTERS: &'static [Filter<rscaler_model::Action>] = Action::FILTERS;
    type Content = rscaler_model::Action;

    fn read(fields: Map<String, Value>) -> Result<Self, Vec<FieldError>> {
        let is_text =
            |value: &Value| value.is_string() || value.get("secret").or(value.get("file")).is_some();
        let variables = fields.get("variables").and_then(Value::as_object).into_iter().flatten();
        let typed =
            variables.filter(|(_, value)| !is_text(value)).map(|(name, _)| format!("/variables/{name}"));
        let typed: Vec<String> = typed.collect();
        Extended::read_parts(fields).map_err(|mut errors| {
            for error in
                errors.iter_mut().filter(|error| typed.iter().any(|at| error.pointer.starts_with(at)))
            {
                error.detail += "; a number, a boolean, a list or a map keeps its type in `extra_vars`";
            }
            errors
        })
    }

    fn convert(mut self) -> Result<Fields, Vec<FieldError>> {
        let HostOptions { ssh_profile, fab, extra_vars, machine_profile, steps } = self.later;
        if let Some(first) = first_steps(&mut self.base) {
            first.extend(steps.iter().map(|step| NodeStep { action: step.action.clone() }));
        }
        let mut inner: Vec<_> = steps.iter().map(MachineStep::options).collect();
        if inner.iter().all(|options| *options == InnerOptions::default()) {
            inner.clear();
        }
        let extra_vars = extra_vars.map(|it| it.0).filter(|it| !it.is_empty());
        if let super::ActionKind::Ansible(playbook) = &self.base.of
            && let Some(name) =
                extra_vars.iter().flat_map(Map::keys).find(|name| playbook.variables.contains_key(*name))
        {
            return Err(vec![FieldError::new(
                "/extra_vars",
                format!("`{name}` is in `variables`, too: keep one"),
            )]);
        }
        let mut action = self.base.checked(machine_profile)?;
        let extra_vars = extra_vars.map(|it| Value::Object(it).to_string());
        action.kind = action.kind.with_options(rscaler_model::HostOptions {
            ssh_profile,
            fab: fab.map(Into::into),
            extra_vars,
            inner,
        });
        match action.idle_field() {
            Some((field, why)) => Err(vec![FieldError::new(format!("/{field}"), why)]),
            None => Ok(Fields::Ready(Spec::Action(Arc::new(action)))),
        }
    }

    fn show(action: &rscaler_model::Action) -> Self {
        let mut shown: ActionDocument = Extended::new(action.into(), action.into());
        if let Some(first) = first_steps(&mut shown.base).filter(|_| !shown.later.steps.is_empty()) {
            first.clear();
        }
        shown
    }
}

impl From<&rscaler_model::Action> for HostOptions {
    fn from(action: &rscaler_model::Action) -> HostOptions {
        let rscaler_model::HostOptions { ssh_profile, fab, extra_vars, inner } =
            action.kind.options().clone();
        let extra_vars = extra_vars.and_then(|json| serde_json::from_str(&json).ok());
        let machine_profile = match action.kind.plain() {
            rscaler_model::ActionKind::DeployNode(DeployNodeAction {
                source: MachineSource::Profile(name),
                ..
            }) => Some(name.clone()),
            _ => None,
        };
        let steps =
            action.kind.content().inner_steps().iter().zip(inner).map(|(action, options)| MachineStep {
                action: action.clone(),
                target: options.target.as_ref().and_then(target_of),
                with: show_arguments(&options.with),
            });
        HostOptions {
            ssh_profile,
            fab: fab.map(Into::into),
            extra_vars,
            machine_profile,
            steps: steps.collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::read_document;

    fn read(fields: &str) -> Result<Arc<rscaler_model::Action>, FieldError> {
        let document =
            read_document::<ActionDocument>(serde_norway::from_str(&format!("{{{fields}}}")).unwrap());
        match document.and_then(|document| document.spec.convert()) {
            Ok(Fields::Ready(Spec::Action(action))) => Ok(action),
            Ok(_) => panic!("it is no action"),
            Err(mut errors) => Err(errors.remove(0)),
        }
    }

    #[test]
    fn an_action_reads_back_as_it_was_and_keeps_its_first_form_if_it_can() {
        for (fields, is_first) in [
            ("type: command, script: x", true),
            ("type: add-node, hostname_from: a, ssh_profile: ops", true),
            ("type: deploy-node, machine_profile: a, ssh_profile: ops, steps: [{action: b}]", true),
            ("type: remove-node, steps: [{action: a}, {action: b, target: {node: lb}, with: {c: d}}]", false),
            ("type: command, script: x, ssh_profile: app", false),
            ("type: fabric, project: p, path: f.py, tasks: [a], fab: each, batch: 2", false),
            ("type: ansible, playbook: x, extra_vars: {n: 4, on: false, list: [a]}", false),
        ] {
            let stored = read(fields).unwrap();
            assert_eq!(stored.kind == *stored.kind.plain(), is_first, "{fields}");
            let shown = serde_json::to_string(&ActionDocument::show(&stored)).unwrap();
            assert_eq!(read(&shown[1..shown.len() - 1]), Ok(stored), "{shown}");
        }
    }

    #[test]
    fn a_field_that_would_not_hold_is_refused_with_what_would() {
        let (playbook, one_fab) =
            ("type: ansible, playbook: x", "type: fabric, fabfile: x, tasks: [a], fab: one");
        for (action, more, pointer, advice) in [
            (playbook, "batch: 1", "/batch", "`serial`"),
            (playbook, "canary: 1", "/canary", "`serial`"),
            (playbook, "health: x", "/health", "`serial`"),
            (playbook, "max_failures: 0%", "/max_failures", "`max_fail_percentage`"),
            (playbook, "variables: {list: [a]}", "/variables/list", "`extra_vars`"),
            (playbook, "variables: {a: b}, extra_vars: {a: 1}", "/extra_vars", "keep one"),
            (playbook, "fab: one", "/fab", ""),
            (one_fab, "batch: 1", "/batch", "`fab: each`"),
            (one_fab, "canary: 1", "/canary", "`fab: each`"),
            (one_fab, "health: x", "/health", "`fab: each`"),
            (one_fab, "max_failures: 50%", "/max_failures", "`fab: each`"),
        ] {
            let error = read(&format!("{action}, {more}")).unwrap_err();
            assert!(error.pointer == pointer && error.detail.contains(advice), "{more}: {error:?}");
        }
    }
}
