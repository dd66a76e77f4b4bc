#![allow(clippy::unwrap_used)]
use super::*;
use crate::read_document;

fn read(fields: &str) -> Result<Arc<rscaler_model::Action>, FieldError> {
    let document = read_document::<Action>(serde_norway::from_str(&format!("{{{fields}}}")).unwrap());
    match document.and_then(|document| document.spec.convert()) {
        Ok(Fields::Ready(Spec::Action(action))) => Ok(action),
        Ok(_) => panic!("it is no action"),
        Err(mut errors) => Err(errors.remove(0)),
    }
}

#[test]
fn an_action_reads_back_as_it_was() {
    for fields in [
        "type: command, script: x",
        "type: add-node, hostname_from: a, ssh_profile: ops",
        "type: deploy-node, machine_profile: a, ssh_profile: ops, steps: [{action: b}]",
        "type: remove-node, steps: [{action: a}, {action: b, target: {node: lb}, with: {c: d}}]",
        "type: command, script: x, ssh_profile: app",
        "type: fabric, project: p, path: f.py, tasks: [a], fab: each, batch: 2",
        "type: ansible, playbook: x, extra_vars: {n: 4, on: false, list: [a]}",
    ] {
        let stored = read(fields).unwrap();
        let shown = serde_json::to_string(&Action::show(&stored)).unwrap();
        assert_eq!(read(&shown[1..shown.len() - 1]), Ok(stored), "{shown}");
    }
}

#[test]
fn a_script_is_strict_has_an_hour_and_stops_its_batches_unless_it_says_otherwise() {
    let rules = |fields: &str| {
        let action = read(&format!("type: command, script: x{fields}")).unwrap();
        let shown = serde_json::to_string(&Action::show(&action)).unwrap();
        assert_eq!(read(&shown[1..shown.len() - 1]).as_ref(), Ok(&action));
        let timeouts = [action.timeout, action.short_timeout()].map(|timeout| timeout.as_secs());
        (action.script.stops_at_failure(), timeouts, action.spread.max_failures_percent)
    };
    assert_eq!(rules(""), (true, [3600, 60], 100));
    assert_eq!(rules(", batch: 2"), (true, [3600, 60], 0));
    assert_eq!(
        rules(", batch: 2, max_failures: 100%, strict: false, timeout: 1h"),
        (false, [3600, 3600], 100)
    );
}

#[test]
fn a_field_that_would_not_hold_is_refused_with_what_would() {
    let playbook = "type: ansible, playbook: x";
    let one_fab = "type: fabric, fabfile: x, tasks: [a], fab: one";
    for (action, more, pointer, advice) in [
        (playbook, "canary: 1, ssh_profile: a", "/canary", "`serial`"),
        (playbook, "health: x, ssh_profile: a", "/health", "`serial`"),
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
