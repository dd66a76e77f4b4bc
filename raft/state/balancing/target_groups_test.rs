#![allow(clippy::unwrap_used)]

use rscaler_command::{Attachment, Change, Command, Ending, EndingResult, Progress};
use rscaler_decide::observed_targets::Want::{self, Drained, Serving, Unchanged};
use rscaler_model::testing::{ec2_profile_with_options, machines};
use rscaler_model::{
    Ec2Profile, FollowedTag, HostCount, Kind, MachineSource, Pace, Parameter, RunId, RunState, Spec, Target,
    TaskFailure,
};

use super::{failure, hosts_by_profile, withdrawals};
use crate::scaling::application_test::{cluster_of, fail, only, start_release, work};
use crate::scaling::scaling_test::open;
use crate::testing::*;

/// A cluster with a target group, whose host `a` has a release.
fn released() -> Driver {
    let mut driver = with_target_group(cluster_of(0, |_| ()));
    add_instance(&mut driver, "a");
    start_release(&mut driver, "1");
    work(&mut driver, "nothing");
    driver
}

fn with_target_group(mut driver: Driver) -> Driver {
    driver.try_delete(Kind::ScalingPolicy, "web").unwrap();
    let profile = Ec2Profile {
        launch_template: None,
        launch_template_version: None,
        user_data: None,
        target_groups: Vec::new(),
        credentials: None,
        options: Default::default(),
        ..ec2_profile_with_options()
    };
    driver.put("aws", Spec::Ec2Profile(Box::new(profile)));
    driver.put("web", Spec::Cluster(machines::cluster_with_target_group()));
    driver
}

fn instance(host: &str) -> Change {
    let mut change = put(host, node("web"));
    if let Change::Put { labels, .. } = &mut change {
        labels.insert(FollowedTag::INSTANCE.to_string(), format!("i-{host}"));
    }
    change
}

fn add_instance(driver: &mut Driver, host: &str) {
    driver.configure(vec![instance(host)]).unwrap();
}

fn note(driver: &mut Driver, host: &str, attachment: Attachment) {
    driver
        .apply(Command::NoteAttachment { node: name(host), instance: format!("i-{host}"), attachment })
        .unwrap();
}

fn wants(driver: &Driver) -> Vec<Want> {
    hosts_by_profile(&driver.state)[&name("aws")].iter().map(|host| host.want).collect()
}

#[test]
fn new_instances_leave_for_their_release_one_at_a_time() {
    let mut driver = released();
    add_instance(&mut driver, "b");
    add_instance(&mut driver, "c");
    assert!(only(&work(&mut driver, "nothing"), "install").is_empty());
    assert_eq!(wants(&driver), [Serving, Drained, Unchanged]);
    note(&mut driver, "b", Attachment::Detached);
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["b: install 1"]);
    assert_eq!(wants(&driver), [Serving, Serving, Unchanged]);
    note(&mut driver, "b", Attachment::Attached);
    add_instance(&mut driver, "d");
    assert_eq!(wants(&driver), [Serving, Serving, Drained, Unchanged]);
    note(&mut driver, "c", Attachment::Detached);
    work(&mut driver, "install");
    fail(&mut driver, "install");
    work(&mut driver, "install");
    assert_eq!(wants(&driver), [Serving, Serving, Drained, Unchanged], "the release may break `d`, too");
}

#[test]
fn the_only_instance_that_serves_gets_its_release_in_place() {
    let mut driver = released();
    note(&mut driver, "a", Attachment::Withheld(None));
    add_instance(&mut driver, "b");
    assert_eq!(wants(&driver), [Serving, Unchanged]);
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["b: install 1"]);
}

#[test]
fn withdrawals_survive_a_restart_and_refuse_a_stale_write() {
    let mut driver = released();
    let mut row = machines::withdrawals();
    row.revision = 0;
    let command = Command::NoteWithdrawals {
        profile: name("aws"),
        withdrawals: Box::new(row.clone()),
        registrations: Default::default(),
    };
    driver.apply(command.clone()).unwrap();
    driver.restart();
    driver.apply(command).unwrap_err();
    assert_eq!(withdrawals(&driver.state, &name("aws")).instances, row.instances);
}

#[test]
fn outdated_instances_take_over_for_each_other() {
    let mut driver = released();
    note(&mut driver, "a", Attachment::Withheld(None));
    driver.configure(vec![instance("b"), instance("c")]).unwrap();
    assert_eq!(wants(&driver), [Serving, Drained, Unchanged]);
    note(&mut driver, "b", Attachment::Changing(None));
    assert!(only(&work(&mut driver, "nothing"), "install").is_empty());
}

/// Starts a drained release on `a` and `b`, one host at a time.
fn rolling(of_b: Attachment) -> (Driver, RunId) {
    let mut driver = with_target_group(cluster_of(0, |_| ()));
    add_instance(&mut driver, "a");
    add_instance(&mut driver, "b");
    note(&mut driver, "b", of_b);
    let release = job(|job| {
        job.parameters = vec![Parameter { name: "version".to_string(), ..Parameter::default() }];
        job.steps = vec![step("install", Target::Cluster, |_| ())];
        job.pace = Some(Pace {
            batch: Some(HostCount::Hosts(1)),
            canary: 0,
            max_failures: HostCount::Hosts(0),
            drains: true,
            stops_on_alert: false,
        });
    });
    driver.put("release", release);
    let run = start_release(&mut driver, "2");
    work(&mut driver, "nothing");
    (driver, run)
}

#[test]
fn a_release_waits_for_slow_first_checks_and_fails_if_the_group_terminates_the_host() {
    for is_deleted in [false, true] {
        let (mut driver, run) = rolling(Attachment::Attached);
        note(&mut driver, "a", Attachment::Detached);
        assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["a: install 2"]);
        note(&mut driver, "a", Attachment::Changing(None));
        driver.pass(400_000);
        assert_eq!(driver.run_state(run), RunState::Running);
        if is_deleted {
            driver.try_delete(Kind::Node, "a").unwrap();
        } else {
            note(&mut driver, "a", Attachment::Withheld(None));
        }
        work(&mut driver, "nothing");
        assert_eq!(driver.run_state(run), RunState::Failed, "{is_deleted}");
        assert_eq!(wants(&driver).last(), Some(&Serving));
    }
}

#[test]
fn a_release_begins_with_a_target_that_gets_no_requests() {
    for attachment in [Attachment::Changing, Attachment::Withheld] {
        let (driver, _) = rolling(attachment(Some("why".to_string())));
        assert_eq!(wants(&driver), [Serving, Drained]);
    }
}

#[test]
fn a_disowned_machine_leaves_for_a_cordon_and_a_forgotten_one_is_reported() {
    let mut driver = with_target_group(cluster_of(2, |_| ()));
    driver.change_outside_log(|state| {
        for node in [name("web-1"), name("web-2")] {
            let mut machine = rscaler_model::Machine::clone(state.machine(&node).unwrap());
            machine.source = MachineSource::Ec2(name("aws"));
            state.put_machine(&node, Some(machine));
        }
        state.remember_original("old");
        state.disown_machines();
    });
    driver.apply(Command::Cordon { node: name("web-1"), reason: String::new(), length: None }).unwrap();
    assert_eq!(wants(&driver), [Want::Cordoned, Unchanged]);
    assert!(driver.state.may_get_requests(&name("web-1")));
    driver.apply(Command::ReclaimMachines { forget: true }).unwrap();
    assert!(failure(&driver.state, &name("web")).is_some());
}

#[test]
fn a_new_instance_that_refuses_connections_holds_up_nobody_and_serves_again() {
    let mut driver = released();
    add_instance(&mut driver, "1");
    add_instance(&mut driver, "c");
    let withdrawals =
        Box::new(rscaler_model::target_groups::Withdrawals { revision: 0, ..machines::withdrawals() });
    driver
        .apply(Command::NoteWithdrawals {
            profile: name("aws"),
            withdrawals,
            registrations: Default::default(),
        })
        .unwrap();
    note(&mut driver, "1", Attachment::Detached);
    for tries in 1..=super::TRIES_MAX {
        driver.pass(120_000);
        let (task, ..) = open(&driver)[0];
        driver.begin(task);
        let failure = Some(TaskFailure::Unreachable(vec![name("1")]));
        let ending =
            Ending { result: EndingResult::Failed, exit_code: None, reason: None, added_node: None, failure };
        driver.report(task, Progress::Finished(ending));
        driver.pass(1000);
        if tries < super::TRIES_MAX {
            assert_eq!(wants(&driver), [Drained, Serving, Drained]);
        }
    }
    assert_eq!(wants(&driver)[0], Serving);
}

#[test]
fn a_release_does_not_begin_with_an_instance_that_its_group_is_removing() {
    let (driver, _) = rolling(Attachment::Withheld(None));
    assert_eq!(wants(&driver), [Drained, Serving]);
}
