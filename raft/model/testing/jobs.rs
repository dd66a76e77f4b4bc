//! Examples of jobs, and of the settings of actions that came with them.

use std::time::Duration;

use rscaler_codec::golden::variants;

use super::{action, name, sealed, trigger, with};
use crate::*;

variants!(pub fabs: Fab {
    Fab::One => Fab::One,
    Fab::Each => Fab::Each,
});

pub(super) fn extended_action() -> ActionKind {
    let extra_vars = Some(r#"{"n":4}"#.to_string());
    let options =
        HostOptions { ssh_profile: Some(name("app")), fab: Some(Fab::Each), extra_vars, inner: Vec::new() };
    ActionKind::Pause(PauseAction { time: Duration::ZERO }).with_options(options)
}

pub(super) fn actions_with_later_fields() -> Vec<Action> {
    let kinds = super::action_kinds();
    let in_project =
        |tool| ActionKind::InProject(Box::new(ProjectAction { tool, ..super::projects::action() }));
    let ActionKind::Fabric(script) = kinds[4].clone() else { unreachable!() };
    let ActionKind::Ansible(playbook) = kinds[6].clone() else { unreachable!() };
    let login = HostOptions { ssh_profile: Some(name("app")), ..HostOptions::default() };
    let fab = HostOptions { fab: Some(Fab::Each), ..login.clone() };
    let typed = HostOptions { extra_vars: Some(r#"{"n":4}"#.to_string()), ..HostOptions::default() };
    let inner = vec![InnerOptions { target: Some(Target::Named(name("lb"))), with: with() }];
    let elsewhere = HostOptions { inner, ..HostOptions::default() };
    [
        (kinds[0].clone(), login),
        (kinds[4].clone(), fab.clone()),
        (in_project(Tool::Fabric(script)), fab),
        (kinds[6].clone(), typed.clone()),
        (in_project(Tool::Ansible(playbook)), typed),
        (kinds[9].clone(), elsewhere.clone()),
        (kinds[10].clone(), elsewhere),
    ]
    .map(|(kind, options)| Action { kind: kind.with_options(options), ..action() })
    .into()
}

pub(super) fn objects_with_later_fields() -> Vec<Spec> {
    let steps = vec![Step::of_job(name("release"), with())];
    let with_job = Trigger { steps: steps.clone(), ..trigger() };
    let brakes = Brakes { at_once: Some(1), give_up: None };
    let schedule = super::specs().iter().find_map(|spec| spec.get::<Schedule>().cloned()).unwrap();
    let mut rights = super::access::rights(Role::Viewer);
    rights.limited[0].labels =
        rights.limited[0].labels.clone().with_jobs(&[name("release"), name("restart")]);
    vec![
        Spec::Trigger(Box::new(with_job.clone())),
        ExtendedTrigger { source: TriggerSource::Conditions(with_job), brakes }.into(),
        Spec::Schedule(Box::new(Schedule { steps, ..schedule })),
        Spec::Group(Box::new(Group { rights })),
    ]
}

pub(super) fn job() -> Job {
    let webhook = JobWebhook {
        secret: Some(Credential::Sealed(sealed())),
        events: vec!["push".to_string()],
        conditions: [("ref".to_string(), vec!["refs/tags/*".to_string()])].into(),
        with: [("version".to_string(), "ref_name".to_string())].into(),
        reference: Some("after".to_string()),
    };
    Job {
        cluster: Some(name("web")),
        parameters: action().parameters,
        steps: trigger().steps,
        overlap: Overlap::Queue,
        refs: Some(vec!["v*".to_string()]),
        notify: Some(vec![name("tell")]),
        webhook: Some(webhook),
        is_release: false,
    }
}

pub fn job_run() -> JobRun {
    let [tags, skip_tags] = ["config", "slow"].map(|tag| vec![tag.to_string()]);
    let choices = JobChoices { reference: Some("v2".to_string()), tags, skip_tags, check: true };
    JobRun {
        name: name("release"),
        cluster: Some(name("web")),
        overlap: Overlap::Skip,
        with: with(),
        choices,
    }
}
