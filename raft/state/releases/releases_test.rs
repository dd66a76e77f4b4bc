//! What a cluster wants, and what its hosts get. `work` restarts the state, so every test also survives a restart.
#![allow(clippy::unwrap_used)]

use rscaler_command::Command;
use rscaler_model::*;

use super::{ReleaseStatus, history, reordered_jobs, unconfirmed, unconfirmed_hosts, wanted};
use crate::balancing::host::Unconfirmed;
use crate::balancing::service_test::{cordon, hosts, scrape_exporter};
use crate::release_reuse::previous_release;
use crate::scaling::application_test::{cluster_of, fail, only, read, start_release, work};
use crate::scaling::scaling_test::{check, do_task, open, set_desired};
use crate::testing::*;

const ONE_BY_ONE: Pace = Pace {
    batch: Some(HostCount::Hosts(1)),
    canary: 1,
    max_failures: HostCount::Hosts(0),
    drains: false,
    stops_on_alert: false,
};

fn edit_job(driver: &mut Driver, change: impl FnOnce(&mut Job)) {
    let mut release = driver.state.job(&name("release")).unwrap().clone();
    change(&mut release);
    driver.put("release", job(|job| *job = release));
}

fn on_hosts(action: &str) -> Step {
    step(action, Target::Cluster, |_| ())
}

fn release(driver: &mut Driver, version: &str) -> RunId {
    let run = start_release(driver, version);
    while let Some(task) = open(driver).first() {
        do_task(driver, task);
    }
    run
}

fn work_and_fail(driver: &mut Driver, words: &str) -> Vec<String> {
    work(driver, words);
    fail(driver, words);
    work(driver, "nothing")
}

fn wanted_run(driver: &Driver) -> Option<RunId> {
    wanted(&driver.state, &name("web"), &name("release")).map(|release| release.run)
}

/// Runs a second release job, whose step is `migrate`.
fn run_other(driver: &mut Driver) -> Vec<String> {
    driver.put("other", job(|job| (job.is_release, job.steps) = (true, vec![on_hosts("migrate")])));
    driver.apply(start_job("other", |_| ())).unwrap();
    work(driver, "nothing")
}

#[test]
fn the_history_keeps_twenty_releases_beside_the_failed_ones() {
    let mut driver = cluster_of(1, |_| ());
    (1..=22).for_each(|version| _ = release(&mut driver, &version.to_string()));
    start_release(&mut driver, "23");
    work_and_fail(&mut driver, "install");
    let entries = history(&driver.state, &name("web"));
    assert!(entries.iter().map(|entry| entry.release.number).eq((3..=23).rev()));
    assert_eq!(entries[0].status, ReleaseStatus::Abandoned);
    assert_eq!(Some(entries[1].release.run), wanted_run(&driver));
    driver.try_delete(Kind::Job, "release").unwrap();
    assert!(history(&driver.state, &name("web")).is_empty());
}

#[test]
fn a_later_optional_step_voids_no_release_and_fails_no_new_machine() {
    for pace in [None, Some(ONE_BY_ONE)] {
        for target in [Target::Named(name("lb")), Target::Cluster] {
            let mut driver = cluster_of(1, |_| ());
            let optional =
                Step { on_failure: OnFailure::Continue, ..step("migrate", target.clone(), |_| ()) };
            edit_job(&mut driver, |job| (job.pace, job.steps) = (pace, vec![on_hosts("install"), optional]));
            start_release(&mut driver, "2");
            work_and_fail(&mut driver, "migrate");
            set_desired(&mut driver, 2);
            assert_eq!(only(&work(&mut driver, "migrate"), "install"), ["web-2: install 2"]);
            if target == Target::Cluster {
                work_and_fail(&mut driver, "migrate");
            }
            assert_eq!(driver.state.members_of(&name("web")).len(), 2);
        }
    }
}

#[test]
fn a_lost_closing_message_undoes_nothing_but_a_failed_smoke_test_does() {
    for last in [step("chat", Target::Nowhere, |_| ()), step("balance", Target::Named(name("lb")), |_| ())] {
        let mut driver = cluster_of(1, |_| ());
        driver.put("chat", webhook());
        let is_message = last.target == Target::Nowhere;
        let undo = step("migrate", Target::Cluster, |step| {
            (step.when, step.is_full_rollback) = (When::Failed, true)
        });
        edit_job(&mut driver, |job| {
            (job.pace, job.steps) = (Some(ONE_BY_ONE), vec![on_hosts("install"), undo, last])
        });
        let run = start_release(&mut driver, "2");
        let install = open(&driver).remove(0);
        do_task(&mut driver, &install);
        fail(&mut driver, "");
        assert_eq!(only(&work(&mut driver, "nothing"), "migrate").is_empty(), is_message);
        assert_eq!(wanted_run(&driver), is_message.then_some(run));
    }
}

#[test]
fn without_batches_a_lost_message_undoes_the_release_only_if_it_skips_work() {
    for skips_work in [false, true] {
        let mut driver = cluster_of(1, |_| ());
        driver.put("chat", webhook());
        let mut steps = vec![on_hosts("install"), step("chat", Target::Nowhere, |_| ())];
        if skips_work {
            steps.push(step("balance", Target::Named(name("lb")), |_| ()));
        }
        steps.push(step("migrate", Target::Cluster, |step| step.when = When::Failed));
        edit_job(&mut driver, |job| job.steps = steps);
        let run = start_release(&mut driver, "2");
        let install = open(&driver).remove(0);
        do_task(&mut driver, &install);
        fail(&mut driver, "");
        assert_eq!(only(&work(&mut driver, "nothing"), "migrate").len(), usize::from(skips_work));
        assert_eq!(wanted_run(&driver), (!skips_work).then_some(run));
    }
}

#[test]
fn a_host_that_was_out_of_service_stops_no_release() {
    for pace in [None, Some(ONE_BY_ONE)] {
        let mut driver = hosts(&["a", "b"]);
        edit_job(&mut driver, |job| {
            (job.pace, job.steps) = (pace, vec![on_hosts("migrate"), on_hosts("install")])
        });
        scrape_exporter(&mut driver, "a");
        read(&mut driver, Purpose::Unhealthy, &[("a", 0.0)]);
        let run = start_release(&mut driver, "2");
        assert_eq!(
            only(&work_and_fail(&mut driver, "a: migrate"), "install"),
            ["b: install 2", "a: install 2"]
        );
        assert_eq!(wanted_run(&driver), Some(run));
    }
}

#[test]
fn a_rollout_tries_a_host_that_only_fails_the_health_check() {
    let all = [("a", 0.0), ("b", 0.0)];
    for unhealthy_at_start in [&all[..], &all[1..], &all[..0]] {
        let mut driver = hosts(&["a", "b"]);
        edit_job(&mut driver, |job| (job.pace, job.steps) = (Some(ONE_BY_ONE), vec![on_hosts("install")]));
        read(&mut driver, Purpose::Unhealthy, unhealthy_at_start);
        let run = start_release(&mut driver, "2");
        work(&mut driver, "install");
        read(&mut driver, Purpose::Unhealthy, &[("b", 0.0)]);
        assert!(work(&mut driver, "nothing").contains(&"b: install 2".to_string()), "{unhealthy_at_start:?}");
        assert_eq!(driver.run_state(run), RunState::Succeeded);
    }
}

#[test]
fn a_job_keeps_its_place_only_if_another_comes_after_it() {
    for (after, first) in [(None, "web-1: install 1"), (Some(name("other")), "web-1: migrate")] {
        let mut driver = cluster_of(0, |_| ());
        run_other(&mut driver);
        edit_job(&mut driver, |job| job.after.clone_from(&after));
        release(&mut driver, "1");
        assert_eq!(reordered_jobs(&driver.state, &name("web"), &name("other")).is_empty(), after.is_some());
        run_other(&mut driver);
        set_desired(&mut driver, 1);
        let done = work(&mut driver, "nothing");
        assert_eq!((done.len(), done[2].as_str()), (5, first));
        let back = Job { after: Some(name("release")), ..driver.state.job(&name("other")).unwrap().clone() };
        assert_eq!(driver.try_put("other", job(|job| *job = back)).is_err(), after.is_some());
    }
}

#[test]
fn a_host_that_gets_an_older_release_late_gets_the_hotfix_again() {
    let mut driver = hosts(&["a", "b"]);
    cordon(&mut driver, "b", None);
    release(&mut driver, "5");
    driver.apply(Command::Uncordon(name("b"))).unwrap();
    fail(&mut driver, "b: install");
    let mut installed = run_other(&mut driver);
    installed.extend(work(&mut driver, "nothing"));
    installed.retain(|line| line.starts_with("b:"));
    assert_eq!(installed, ["b: migrate", "b: install 5", "b: migrate"]);
}

#[test]
fn a_users_rollback_leaves_the_version_unconfirmed_until_the_next_release() {
    for pace in [None, Some(ONE_BY_ONE)] {
        let mut driver = cluster_of(1, |_| ());
        let undo = step("migrate", Target::Cluster, |step| (step.when, step.repairs) = (When::Failed, true));
        edit_job(&mut driver, |job| (job.pace, job.steps) = (pace, vec![on_hosts("install"), undo]));
        release(&mut driver, "2");
        let run = start_release(&mut driver, "3");
        assert_eq!(work_and_fail(&mut driver, "install"), ["web-1: migrate 3"]);
        assert_eq!(
            unconfirmed(&driver.state, &name("web-1"), &name("release")),
            Some(Unconfirmed::RolledBack(run))
        );
        assert!(driver.state.is_in_service(&name("web-1")));
        release(&mut driver, "2");
        assert!(unconfirmed_hosts(&driver.state, &name("web")).is_empty());
    }
}

#[test]
fn after_a_restore_only_new_hosts_get_the_backups_release() {
    let mut driver = hosts(&["a", "b"]);
    cordon(&mut driver, "b", None);
    release(&mut driver, "1");
    driver.change_outside_log(super::versioned::after_restore);
    driver.apply(Command::Uncordon(name("b"))).unwrap();
    driver.put("c", node("web"));
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["c: install 1"]);
    assert!(driver.state.is_in_service(&name("a")));
    let web = name("web");
    assert!(unconfirmed_hosts(&driver.state, &web).into_values().flatten().map(Name::as_str).eq(["a", "b"]));
    release(&mut driver, "2");
    assert!(unconfirmed_hosts(&driver.state, &web).is_empty());
}

#[test]
fn an_upgrade_keeps_the_remembered_release_and_the_one_in_flight() {
    for has_ended in [false, true] {
        let mut driver = Driver::at_level(level::PLANS - 1, 1);
        driver.fleet(&["a", "b"]);
        crate::scaling::application_test::put_command(&mut driver, "install", Some("version"));
        let parameters = vec![Parameter { name: "version".to_string(), ..Parameter::default() }];
        driver.put(
            "release",
            job(|job| {
                (job.is_release, job.steps, job.parameters) = (true, vec![on_hosts("install")], parameters)
            }),
        );
        let first = release(&mut driver, "1");
        let second = start_release(&mut driver, "2");
        if has_ended {
            work_and_fail(&mut driver, "b: install");
        }
        driver.use_level();
        if !has_ended {
            work_and_fail(&mut driver, "b: install");
        }
        assert_eq!(wanted_run(&driver), Some(first));
        cordon(&mut driver, "b", Some(1));
        assert_eq!(work(&mut driver, "nothing"), ["b: install 2"]);
        assert!(
            history(&driver.state, &name("web")).iter().map(|entry| entry.release.run).eq([second, first])
        );
    }
}

#[test]
fn a_machine_that_catches_up_does_not_change_the_previous_release() {
    let mut driver = cluster_of(1, |_| ());
    edit_job(&mut driver, |job| job.rolls_back = true);
    release(&mut driver, "1");
    release(&mut driver, "2");
    start_release(&mut driver, "3");
    assert_eq!(only(&work_and_fail(&mut driver, "install"), "install"), ["web-1: install 2"]);
    set_desired(&mut driver, 2);
    work(&mut driver, "install");
    assert!(unconfirmed(&driver.state, &name("web-2"), &name("release")).is_some());
    assert!(
        previous_release(&driver.state, &name("web"), None).unwrap_err().message.contains("undone already")
    );
}

#[test]
fn after_a_restore_a_rollback_needs_its_number_until_the_next_release() {
    let mut driver = cluster_of(1, |_| ());
    release(&mut driver, "1");
    release(&mut driver, "2");
    driver.change_outside_log(super::versioned::after_restore);
    assert!(previous_release(&driver.state, &name("web"), None).unwrap_err().message.contains("backup"));
    release(&mut driver, "3");
    assert_eq!(previous_release(&driver.state, &name("web"), None).unwrap(), 2);
}

#[test]
fn a_version_is_unconfirmed_while_its_host_shows_a_key_that_is_refused() {
    let mut driver = cluster_of(1, |_| ());
    release(&mut driver, "1");
    for (failure, expected) in [(Some(FailureKind::HostKey), Some(Unconfirmed::KeyChanged)), (None, None)] {
        driver.pass(1000);
        check(&mut driver, "web-1", failure);
        assert_eq!(unconfirmed(&driver.state, &name("web-1"), &name("release")), expected);
    }
}
