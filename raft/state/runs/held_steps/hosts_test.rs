//! A mute or a cordon holds back the step of a trigger on the host that it would touch.
#![allow(clippy::unwrap_used)]
use rscaler_command::{Command, EndingResult};
use rscaler_model::holds::{StepWait, TriggerHold};
use rscaler_model::*;

use crate::testing::*;

const NOBODY: [&str; 0] = [];

/// The alert of the trigger `shop` is about `web03`, and has these steps.
fn with_steps(level: u16, steps: Vec<Step>) -> Driver {
    let mut driver = Driver::at_level(level, 1);
    driver.fleet(&["web01", "web02", "web03"]);
    driver.put("shop", expression(|trigger| trigger.steps = steps));
    driver
}

fn fire(driver: &mut Driver) {
    driver.evaluate("shop", &[("node=web03", 0.0)]);
}

fn on(target: Target) -> Step {
    step("tidy", target, |_| ())
}

fn named(hosts: &[&str]) -> Target {
    let names = hosts.iter().map(ToString::to_string).collect();
    Target::Selected(Box::new(NodeSelector { names, ..NodeSelector::default() }))
}

fn mute(driver: &mut Driver) {
    driver.put("night", window(WindowScope::Node(name("web01")), 0, 60));
}

fn mute_by_label(driver: &mut Driver) {
    driver.put("night", window(WindowScope::Alerts("node=web01".parse().unwrap()), 0, 60));
}

fn cordon(driver: &mut Driver) {
    driver.apply(Command::Cordon { node: name("web01"), reason: String::new(), length: None }).unwrap();
}

/// Lets time pass, ends the open tasks, and returns their hosts.
fn touched(driver: &mut Driver) -> Vec<String> {
    driver.restart();
    driver.pass(2000);
    let open = Vec::from_iter(driver.state.open_tasks().cloned());
    open.iter().for_each(|task| driver.carry_out(task.id.0, EndingResult::Succeeded));
    open.iter().map(|task| task.node.as_ref().unwrap().to_string()).collect()
}

#[test]
fn a_step_leaves_out_a_muted_or_cordoned_host_and_waits_if_it_has_no_other() {
    for hold in [mute, mute_by_label, cordon] {
        for (target, expected) in [
            (Target::Named(name("web01")), &NOBODY[..]),
            (named(&["web01"]), &NOBODY),
            (named(&["web01", "web02"]), &["web02"]),
            (Target::Cluster, &["web02", "web03"]),
        ] {
            let mut driver = with_steps(level::FEATURE_LEVEL, vec![on(target.clone())]);
            hold(&mut driver);
            fire(&mut driver);
            assert_eq!(touched(&mut driver), expected, "{target:?}");
            let state = if expected.is_empty() { RunState::Running } else { RunState::Succeeded };
            assert_eq!(driver.run_state(RunId(1)), state, "{target:?}");
        }
    }
}

#[test]
fn a_waiting_step_runs_after_the_mute_only_if_its_alert_still_fires() {
    for (resolves, expected) in [(false, &["web01"][..]), (true, &NOBODY)] {
        let mut driver = with_steps(level::FEATURE_LEVEL, vec![on(Target::Named(name("web01")))]);
        mute(&mut driver);
        fire(&mut driver);
        assert_eq!(touched(&mut driver), NOBODY);
        let wait = StepWait::HostHeld(name("web01"), TriggerHold::Window(name("night")));
        assert_eq!(driver.state.step_wait(RunId(1)), Some(wait));
        let note =
            driver.state.incident(1).unwrap().entries_of(EntryKind::Note).map(|entry| entry.text.clone());
        assert!(
            Vec::from_iter(note)
                .contains(&"its repair waits because the mute `night` covers `web01`".to_string())
        );
        if resolves {
            driver.evaluate("shop", &[]);
        }
        driver.until(61);
        assert_eq!(touched(&mut driver), expected);
    }
}

#[test]
fn a_clean_up_step_and_a_mute_of_messages_are_not_held_back() {
    let clean_up = step("tidy", named(&["web01"]), |options| options.when = When::Always);
    let mut driver = with_steps(level::FEATURE_LEVEL, vec![on(named(&["web01"])), clean_up]);
    let Spec::MaintenanceWindow(whole) = window(WindowScope::Node(name("web01")), 0, 60) else {
        panic!("it is a window")
    };
    driver.put(
        "quiet",
        Spec::MaintenanceWindow(MaintenanceWindow { only: Some(WindowPart::Messages), ..whole }),
    );
    fire(&mut driver);
    driver.pass(1000);
    mute(&mut driver);
    assert_eq!(touched(&mut driver), ["web01"]);
    assert_eq!(touched(&mut driver), ["web01"]);
}

#[test]
fn with_older_peers_only_the_host_of_the_alert_counts() {
    let mut driver = with_steps(level::ONE_CHECK - 1, vec![on(Target::Named(name("web01")))]);
    mute(&mut driver);
    fire(&mut driver);
    assert_eq!(touched(&mut driver), ["web01"]);
}

/// The trigger starts a job that goes through `target` host by host, and has a clean-up step.
fn with_batches(target: Target) -> Driver {
    let mut driver = with_steps(level::FEATURE_LEVEL, Vec::new());
    let pace = Pace {
        batch: Some(HostCount::Hosts(1)),
        canary: 0,
        max_failures: HostCount::Hosts(0),
        drains: false,
        stops_on_alert: false,
    };
    let steps = vec![on(target.clone()), step("tidy", target, |options| options.when = When::Failed)];
    driver.put("restart", job(|job| (job.steps, job.pace) = (steps, Some(pace))));
    let call = JobCall { name: name("restart"), with: Arguments::default() };
    driver.put("shop", expression(|trigger| trigger.job = Some(call)));
    driver
}

#[test]
fn a_job_with_batches_passes_over_a_muted_host() {
    let mut driver = with_batches(Target::Cluster);
    mute(&mut driver);
    fire(&mut driver);
    for expected in [&["web02"][..], &["web03"], &NOBODY] {
        assert_eq!(touched(&mut driver), expected);
    }
    assert_eq!(driver.run_state(RunId(1)), RunState::Succeeded);
    let notes = Vec::from_iter(
        driver.state.incident(1).unwrap().entries_of(EntryKind::Note).map(|entry| &entry.text),
    );
    assert!(
        notes.iter().any(|note| note.starts_with("step 1 of its repair has left out `web01`")),
        "{notes:?}"
    );
}

#[test]
fn a_job_with_batches_waits_while_all_its_hosts_are_muted() {
    for (resolves, expected) in [(false, &["web01"][..]), (true, &NOBODY)] {
        let mut driver = with_batches(named(&["web01", "web02"]));
        driver.put("other", cluster());
        driver.put("web03", node("other"));
        driver.put("night", window(WindowScope::Cluster(name("web")), 0, 60));
        fire(&mut driver);
        assert_eq!(touched(&mut driver), NOBODY);
        assert_eq!(driver.run_state(RunId(1)), RunState::Running);
        if resolves {
            driver.evaluate("shop", &[]);
        }
        driver.until(61);
        assert_eq!(touched(&mut driver), expected);
    }
}
