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
