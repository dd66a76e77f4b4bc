//! Examples of jobs, and of the settings of actions that came with them.

use rscaler_codec::golden::variants;

use super::{action, name, sealed, trigger, with};
use crate::*;

variants!(pub fabs: Fab {
    Fab::One => Fab::One,
    Fab::Each => Fab::Each,
});

pub(super) fn actions_with_later_fields() -> Vec<Action> {
    let kinds = super::action_kinds();
    let in_project =
        |tool| ActionKind::InProject(Box::new(ProjectAction { tool, ..super::projects::action() }));
    let ActionKind::Fabric(script) = kinds[4].clone() else { unreachable!() };
    let ActionKind::Ansible(playbook) = kinds[6].clone() else { unreachable!() };
    let script = FabricAction { fab: Some(Fab::Each), ..script };
    let playbook = AnsibleAction { extra_vars: Some(r#"{"n":4}"#.to_string()), ..playbook };
    let steps =
        vec![MachineStep { action: name("tidy"), target: Some(Target::Named(name("lb"))), with: with() }];
    let ActionKind::DeployNode(deploy) = kinds[9].clone() else { unreachable!() };
    let ActionKind::RemoveNode(remove) = kinds[10].clone() else { unreachable!() };
    [
        (kinds[0].clone(), Some("app")),
        (ActionKind::Fabric(script.clone()), Some("app")),
        (in_project(Tool::Fabric(script)), Some("app")),
        (ActionKind::Ansible(playbook.clone()), None),
        (in_project(Tool::Ansible(playbook)), None),
        (ActionKind::DeployNode(DeployNodeAction { steps: steps.clone(), ..deploy }), None),
        (ActionKind::RemoveNode(RemoveNodeAction { steps, ..remove }), None),
    ]
    .map(|(kind, profile)| Action { kind, ssh_profile: profile.map(name), ..action() })
    .into()
}

pub(super) fn objects_with_later_fields() -> Vec<Spec> {
    let job = Some(JobCall { name: name("release"), with: with() });
    let with_job = Trigger { steps: Vec::new(), job: job.clone(), ..trigger() };
    let schedule = super::specs().iter().find_map(|spec| spec.get::<Schedule>().cloned()).unwrap();
    let mut rights = super::access::rights(Role::Viewer);
    rights.limited[0].jobs = vec![name("release"), name("restart")];
    vec![
        Spec::Trigger(Box::new(with_job.clone())),
        Spec::Trigger(Box::new(Trigger { at_once: Some(1), ..with_job })),
        Spec::Schedule(Box::new(Schedule { steps: Vec::new(), job, ..schedule })),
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
        pins_files: false,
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
