//! Examples of jobs, and of the settings of actions that came with them.

use rscaler_codec::golden::variants;

use super::{action, name, sealed, trigger, with};
use crate::target_template::TargetTemplate;
use crate::*;

variants!(pub fabs: Fab {
    Fab::One => Fab::One,
    Fab::Each => Fab::Each,
});

pub(super) fn verify_of_a_measure() -> VerifyAction {
    VerifyAction { expression: "$errors < 1".to_string(), names_measures: true, ..VerifyAction::default() }
}

pub(super) fn strict_verify() -> VerifyAction {
    VerifyAction { is_strict: true, requests: Some("hits > 9".to_string()), ..VerifyAction::default() }
}

pub(super) fn actions_with_later_fields() -> Vec<Action> {
    let kinds = super::action_kinds();
    let in_project =
        |tool| ActionKind::InProject(Box::new(ProjectAction { tool, ..super::projects::action() }));
    let ActionKind::Fabric(script) = kinds[4].clone() else { unreachable!() };
    let ActionKind::Ansible(playbook) = kinds[6].clone() else { unreachable!() };
    let script = FabricAction { fab: Some(Fab::Each), ..script };
    let playbook = AnsibleAction { extra_vars: Some(r#"{"n":4}"#.to_string()), ..playbook };
    let steps = vec![MachineStep {
        action: name("tidy"),
        target: Some(Target::Named(name("lb"))),
        with: with(),
        is_confined: false,
    }];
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
        checks: Default::default(),
        queues_by_cluster: false,
        rolls_back: false,
        per_cluster: Vec::new(),
        after: None,
        pace: None,
    }
}

pub fn job_run() -> JobRun {
    let [tags, skip_tags] = ["config", "slow"].map(|tag| vec![tag.to_string()]);
    let choices = JobChoices {
        reference: Some("v2".to_string()),
        tags,
        skip_tags,
        check: true,
        ..JobChoices::default()
    };
    JobRun {
        name: name("release"),
        cluster: Some(name("web")),
        overlap: Overlap::Skip,
        with: with(),
        choices,
        pace: None,
        is_continued: false,
        queues_by_cluster: false,
    }
}

fn pace() -> Pace {
    Pace {
        batch: Some(HostCount::Percent(25)),
        canary: 1,
        max_failures: HostCount::Hosts(2),
        drains: true,
        stops_on_alert: true,
    }
}

pub(super) fn paced_job() -> Job {
    let script = ScriptOptions {
        is_inline: true,
        user: Some("app".to_string()),
        has_secret_result: true,
        ..ScriptOptions::default()
    };
    let mut step = trigger().steps.remove(0);
    step.inline = Some(Action { script, ..action() }.into());
    step.options.result = Some("key".to_string());
    step.options.has_secret_result = true;
    step.options.is_full_rollback = true;
    step.options.is_evidence = true;
    Job { steps: vec![step], pace: Some(pace()), ..job() }
}

pub fn target_template() -> Box<TargetTemplate> {
    Box::new(TargetTemplate {
        node: None,
        cluster: Some("${cluster.labels.database}".to_string()),
        names: vec!["$shard-*".to_string()],
        labels: crate::LabelSelector(vec![("primary".to_string(), crate::LabelCondition::Present)]),
    })
}

pub(super) fn placed_steps() -> Vec<crate::StepOptions> {
    let options = [crate::StepRuns::Once, crate::StepRuns::InBatches].map(|runs| crate::StepOptions {
        runs: Some(runs),
        target_template: Some(target_template()),
        ..Default::default()
    });
    options.into()
}

pub(super) fn paced_job_run() -> JobRun {
    let hosts = NodeSelector { names: vec!["!web02".to_string()], ..NodeSelector::default() };
    JobRun {
        choices: JobChoices { hosts, ..JobChoices::default() },
        pace: Some(pace()),
        is_continued: true,
        ..job_run()
    }
}

variants!(source_kinds: SourceKind {
    SourceKind::Promotion => SourceKind::Promotion,
    SourceKind::Rollback => SourceKind::Rollback,
    SourceKind::AutomaticRollback(_) => SourceKind::AutomaticRollback(RunId(7)),
});

pub(super) fn rolled_back_run() -> Run {
    let run = Run::new(RunId(7), Cause::Person(Actor::System.into()), Scope::default(), Timestamp(1));
    let conflicts =
        vec![ReleaseConflict::Overlap(RunId(6), name("hotfix")), ReleaseConflict::Order(name("base"))];
    Run { rollback_run: Some(RunId(8)), conflicts, ..run }
}

pub(super) fn runs_of_earlier_releases() -> Vec<JobRun> {
    let sources =
        source_kinds().into_iter().map(|kind| ReleaseSource { cluster: name("web"), number: 3, kind });
    let choices = sources.map(|source| JobChoices { source: Some(source), ..JobChoices::default() });
    choices.map(|choices| JobRun { choices, queues_by_cluster: true, ..job_run() }).collect()
}

variants!(pub step_parts: StepPart {
    StepPart::Once => StepPart::Once,
    StepPart::Batch => StepPart::Batch,
    StepPart::FullRollback => StepPart::FullRollback,
});

variants!(host_states: HostState {
    HostState::Running => HostState::Running,
    HostState::Done => HostState::Done,
    HostState::Failed => HostState::Failed,
    HostState::Unfinished => HostState::Unfinished,
    HostState::Unverified => HostState::Unverified,
    HostState::AwaitsRollback => HostState::AwaitsRollback,
    HostState::RolledBack => HostState::RolledBack,
    HostState::RollbackFailed => HostState::RollbackFailed,
    HostState::LeftOut => HostState::LeftOut,
});

pub fn rollouts() -> Vec<Rollout> {
    let host = |(number, state)| {
        (
            name(&format!("web{number}")),
            RolloutHost { batch: 2, changed: Some(Timestamp(1)), has_failed: true, state, was_broken: false },
        )
    };
    let rollout = |stop| Rollout {
        hosts: host_states().into_iter().enumerate().map(host).collect(),
        batch: vec![name("web1")],
        batches: 2,
        total: 9,
        failures: 1,
        is_rolling_back: true,
        stop: Some(stop),
        waits_since: Some(Elapsed(300)),
        ..Rollout::new(pace())
    };
    [Stop::Failure, Stop::Refusal].map(rollout).into()
}

pub(super) fn verify_with_a_number() -> VerifyAction {
    VerifyAction { expression: "hits > $least".to_string(), takes_numbers: true, ..VerifyAction::default() }
}

pub(super) fn steps_for_rollbacks() -> Vec<crate::StepOptions> {
    let statements = [crate::OnRollback::Repeat, crate::OnRollback::Skip];
    statements
        .map(|statement| crate::StepOptions { on_rollback: Some(statement), ..Default::default() })
        .into()
}

pub(super) fn fast_rollback() -> JobChoices {
    JobChoices { is_fast: true, ..JobChoices::default() }
}

pub(super) fn rollback_on_a_broken_host() -> Run {
    let host =
        RolloutHost { batch: 1, changed: None, has_failed: true, state: HostState::Failed, was_broken: true };
    Run {
        rollout: Some(Box::new(Rollout { hosts: [(name("web01"), host)].into(), ..Rollout::new(pace()) })),
        unconfirmed: vec![name("web01")],
        ..Run::new(RunId(7), Cause::Person(Actor::System.into()), Scope::default(), Timestamp(1))
    }
}
