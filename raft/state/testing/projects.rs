//! Actions that work in the project `shop`.

use std::sync::Arc;

use rscaler_command::{StartRun, StartStep, What};
use rscaler_model::{Action, ActionKind, OnFailure, ProjectAction, PuppetAction, Scope, Target, Tool, Value};

use super::name;

/// Applies the manifest `site.pp`.
pub fn manifest_in_project() -> ActionKind {
    let tool = Tool::Puppet(PuppetAction {
        manifest: Value::Inline(String::new()),
        modules: Vec::new(),
        hiera: None,
        facts: Default::default(),
        noop: false,
        install: false,
        sudo: false,
        diff: false,
    });
    let path = "site.pp".to_string();
    let directory = String::new();
    let action = ProjectAction {
        project: name("shop"),
        path,
        directory,
        inventory: Vec::new(),
        requirements: None,
        tool,
    };
    ActionKind::InProject(Box::new(action))
}

/// Starts [`manifest_in_project`] on the cluster `web`.
pub fn start_in_project() -> StartRun {
    let what = What::Inline(Arc::new(Action::of(manifest_in_project())));
    let step =
        StartStep { what, target: Target::Cluster, on_failure: OnFailure::Stop, with: Default::default() };
    StartRun { scope: Scope { cluster: Some(name("web")), node: None }, steps: vec![step] }
}
