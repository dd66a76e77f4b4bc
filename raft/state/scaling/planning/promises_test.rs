//! What the manual promises that scaling and health checks never do. `tests/promises/safety.txt` names these tests.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use rscaler_command::{Change, Command, Expect, RenewalChange};
use rscaler_model::balancers::PHASE_PARAMETER;
use rscaler_model::testing::ec2_profile_with_options;
use rscaler_model::*;

use crate::balancing::service_test::{cordon, hosts, listed, log_in};
use crate::scaling::application_test::{
    balanced, cluster_of, fail, only, put_command, put_policy, read, start_release, work,
};
use crate::scaling::scaling_test::{desired, driver, load, nodes, policy, run_by_hand, set_desired, settle};
use crate::testing::*;

const NOTHING: [&str; 0] = [];

/// Machines that have passed a health check, behind a balancer.
fn healthy_machines(count: u32) -> Driver {
    let mut driver = cluster_of(count, |policy| {
        balanced(policy);
        policy.unhealthy = Some("up == 0".to_string());
        policy.unhealthy_for = Some(secs(0));
    });
    check_health(&mut driver, &[]);
    work(&mut driver, "nothing");
    driver
}

fn check_health(driver: &mut Driver, failing: &[&str]) {
    let results: Vec<(&str, f64)> = failing.iter().map(|host| (*host, 0.0)).collect();
    read(driver, Purpose::Unhealthy, &results);
}

/// Lets five minutes pass in which these hosts fail the health check, and does all tasks. Returns their descriptions.
fn keep_failing(driver: &mut Driver, failing: &[&str]) -> Vec<String> {
    let mut done = Vec::new();
    for _ in 0..10 {
        check_health(driver, failing);
        done.extend(work(driver, "nothing"));
        driver.pass(24_000);
    }
    done
}

fn protect(driver: &mut Driver, host: &str) {
    let change = Change::Put {
        name: name(host),
        spec: driver.state.spec(Kind::Node, &name(host)).unwrap().clone(),
        labels: [(RemoveNodeAction::PROTECTED.to_string(), "true".to_string())].into(),
        description: String::new(),
        expect: Expect::Any,
    };
    driver.configure(vec![change]).unwrap();
}

fn members(driver: &Driver) -> Vec<&str> {
    driver.state.members_of(&name("web")).into_iter().map(Name::as_str).collect()
}

#[test]
fn a_host_that_a_person_has_added_is_never_removed() {
    let mut driver = healthy_machines(1);
    driver.put("own", node("web"));
    keep_failing(&mut driver, &[]);
    keep_failing(&mut driver, &["own"]);
    assert!(nodes(&driver).contains(&"own".to_string()), "it has failed the health check");

    set_desired(&mut driver, 0);
    keep_failing(&mut driver, &[]);
    assert_eq!(nodes(&driver), ["own"]);
    assert!(run_by_hand(&mut driver, "drop").is_err());
}

#[test]
fn a_machine_that_a_person_has_launched_outlasts_shrinking_a_failed_health_check_and_a_renewal() {
    let mut driver = healthy_machines(1);
    run_by_hand(&mut driver, "add").unwrap();
    let mut done = keep_failing(&mut driver, &[]);
    done.extend(keep_failing(&mut driver, &["web-2"]));
    let renew = Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch: 1 } };
    driver.apply(renew).unwrap();
    done.extend(keep_failing(&mut driver, &[]));
    set_desired(&mut driver, 0);
    done.extend(keep_failing(&mut driver, &[]));
    assert_eq!(only(&done, "web-2: delete"), NOTHING);
    assert_eq!(nodes(&driver), ["web-2"]);

    run_by_hand(&mut driver, "drop").unwrap();
    work(&mut driver, "nothing");
    assert_eq!(nodes(&driver), NOTHING);
}

/// Shrinks a cluster of two machines, and fails the step `save` of the removal of `web-1`.
fn fail_removal_step(answers: bool) -> Driver {
    let mut driver = cluster_of(2, balanced);
    put_command(&mut driver, "save", None);
    let mut removal =
        driver.state.spec(Kind::Action, &name("drop")).unwrap().get::<Action>().unwrap().clone();
    if let ActionKind::RemoveNode(removal) = &mut removal.kind {
        removal.steps = vec![name("save").into()];
    }
    driver.put("drop", Spec::Action(Arc::new(removal)));
    put_policy(&mut driver, |policy| {
        balanced(policy);
        (policy.max, policy.remove, policy.replace_unreachable) = (2, Some(name("drop")), None);
    });
    set_desired(&mut driver, 1);
    work(&mut driver, "save");
    log_in(&mut driver, "web-1", "login", answers);
    fail(&mut driver, "save");
    driver
}

#[test]
fn a_machine_whose_removal_step_fails_is_kept_until_a_person_has_it_deleted() {
    let mut driver = fail_removal_step(true);
    set_desired(&mut driver, 2);
    let mut done = Vec::new();
    for _ in 0..10 {
        done.extend(work(&mut driver, "nothing"));
        driver.pass(120_000);
    }
    assert_eq!(only(&done, "web-1:"), NOTHING);
    assert_eq!(members(&driver), ["web-2", "web-3"], "it does not block growth");

    driver.apply(Command::ReplaceNode(name("web-1"))).unwrap();
    assert_eq!(only(&work(&mut driver, "nothing"), "web-1:"), ["web-1: delete the node and its machine"]);
}

#[test]
fn a_machine_that_does_not_answer_is_deleted_although_its_removal_step_fails() {
    let mut driver = fail_removal_step(false);
    work(&mut driver, "nothing");
    assert_eq!(nodes(&driver), ["web-2"]);
}

#[test]
fn a_protected_machine_outlasts_a_failed_health_check_and_a_renewal() {
    for failing in [&["web-1"][..], &["web-1", "web-2"]] {
        let mut driver = healthy_machines(2);
        protect(&mut driver, "web-1");
        let mut done = keep_failing(&mut driver, failing);

        let renew = Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch: 1 } };
        driver.apply(renew).unwrap();
        done.extend(keep_failing(&mut driver, &["web-1"]));
        assert_eq!(only(&done, "web-1: delete"), NOTHING, "{failing:?}");
        assert!(!only(&done, "web-2: delete").is_empty(), "{failing:?}: {done:?}");
    }
}

#[test]
fn a_cordoned_machine_outlasts_a_failed_health_check_and_a_renewal() {
    let mut driver = healthy_machines(2);
    check_health(&mut driver, &["web-1"]);
    cordon(&mut driver, "web-1", None);
    let mut done = keep_failing(&mut driver, &["web-1"]);

    let renew = Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch: 1 } };
    driver.apply(renew).unwrap();
    done.extend(keep_failing(&mut driver, &["web-1"]));
    assert_eq!(only(&done, "web-1: delete"), NOTHING);
    assert!(!only(&done, "web-2: delete").is_empty(), "{done:?}");
}

#[test]
fn a_machine_that_is_cordoned_while_it_leaves_is_not_deleted() {
    let mut driver = cluster_of(2, balanced);
    set_desired(&mut driver, 1);
    assert_eq!(work(&mut driver, "balance"), ["web-1: take the node out of service"]);
    cordon(&mut driver, "web-1", None);
    assert_eq!(only(&work(&mut driver, "nothing"), "delete"), NOTHING);
}

#[test]
fn an_unhealthy_machine_is_not_deleted_while_its_balancer_fails() {
    let mut driver = healthy_machines(2);
    for _ in 0..4 {
        check_health(&mut driver, &["web-1"]);
        assert_eq!(only(&work(&mut driver, "balance"), "delete"), NOTHING);
        fail(&mut driver, "balance");
        driver.pass(60_000);
    }
    assert_eq!(
        only(&keep_failing(&mut driver, &["web-1"]), "delete"),
        ["web-1: delete the node and its machine"]
    );
}

#[test]
fn a_machine_is_deleted_only_after_its_balancer_has_finished_the_old_requests() {
    let mut driver = cluster_of(2, balanced);
    put_command(&mut driver, "phased", Some(PHASE_PARAMETER));
    put_policy(&mut driver, |policy| {
        policy.balancers = vec![step("phased", Target::Named(name("lb")), |_| ())]
    });
    work(&mut driver, "nothing");

    set_desired(&mut driver, 1);
    assert_eq!(
        work(&mut driver, "phased drain"),
        ["web-1: take the node out of service", "lb: phased list [web-2 web-2.example]"]
    );
    assert_eq!(only(&work(&mut driver, "nothing"), "delete"), ["web-1: delete the node and its machine"]);
}

/// Adds the host `cordoned`, and the host `outdated`, which has missed a release and has not finished installing it.
fn with_hosts_that_must_stay_out(others: &[&str]) -> Driver {
    let mut driver = hosts(&[others, &["cordoned", "outdated"]].concat());
    cordon(&mut driver, "outdated", None);
    start_release(&mut driver, "1");
    work(&mut driver, "nothing");
    cordon(&mut driver, "cordoned", None);
    driver.apply(Command::Uncordon(name("outdated"))).unwrap();
    check_health(&mut driver, &[]);
    assert_eq!(members(&driver), others);
    driver
}

#[test]
fn failing_open_lists_neither_a_cordoned_nor_an_outdated_host() {
    let mut driver = with_hosts_that_must_stay_out(&["a", "b"]);
    check_health(&mut driver, &["a", "b"]);
    assert_eq!(members(&driver), ["a", "b"]);
}

#[test]
fn an_overload_lists_neither_a_cordoned_nor_an_outdated_host() {
    let mut driver = with_hosts_that_must_stay_out(&["a", "b", "c"]);
    for failing in [&["a"][..], &["a", "b"], &["a", "b", "c"]] {
        check_health(&mut driver, failing);
        let members = members(&driver);
        assert!(members.len() >= 2, "{failing:?}: {members:?}");
        assert!(!members.contains(&"cordoned") && !members.contains(&"outdated"), "{failing:?}: {members:?}");
    }
}

#[test]
fn an_overload_lists_no_stranded_host_while_another_host_is_in_service() {
    let mut driver = hosts(&["a", "b", "c", "d"]);
    let pace = Pace {
        batch: Some(HostCount::Hosts(1)),
        canary: 0,
        max_failures: HostCount::Hosts(0),
        drains: true,
        stops_on_alert: false,
    };
    driver.put("patch", job(|job| job.pace = Some(pace)));
    driver.apply(start_job("patch", |_| ())).unwrap();
    work(&mut driver, "a: true");
    fail(&mut driver, "a: true");
    assert_eq!(listed(&mut driver), ["b", "c", "d"]);

    for failing in [&["b"][..], &["b", "c"]] {
        check_health(&mut driver, failing);
        let members = members(&driver);
        assert!(members.len() >= 2 && !members.contains(&"a"), "{failing:?}: {members:?}");
    }
}

#[test]
fn a_host_that_is_added_to_a_cluster_without_balancers_gets_no_release() {
    let mut driver = cluster_of(1, |_| ());
    start_release(&mut driver, "1");
    work(&mut driver, "nothing");
    driver.put("own", node("web"));
    set_desired(&mut driver, 3);
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["web-2: install 1"]);
}

#[test]
fn a_cluster_does_not_shrink_while_a_new_host_warms_up() {
    let mut driver = driver();
    let policy = policy(|policy| {
        policy.warm_up = secs(300);
        policy.cooldown_in = secs(10);
    });
    driver.put("web", policy);
    settle(&mut driver, 2);
    load(&mut driver, 310, 2.0);
    set_desired(&mut driver, 2);
    settle(&mut driver, 2);

    load(&mut driver, 280, 0.1);
    assert_eq!(desired(&driver), 2);
    load(&mut driver, 120, 0.1);
    assert_eq!(desired(&driver), 1);
}

#[test]
fn a_profile_with_machines_keeps_its_region_and_its_account() {
    let profile = |region: &str, account: &str| {
        let role_arn = Some(format!("arn:aws:iam::{account}:role/rscaler"));
        Spec::Ec2Profile(Box::new(Ec2Profile {
            region: region.to_string(),
            launch_template: None,
            launch_template_version: None,
            user_data: None,
            credentials: None,
            target_groups: Vec::new(),
            options: Ec2Options { role_arn, ..Ec2Options::default() },
            ..ec2_profile_with_options()
        }))
    };
    let mut driver = cluster_of(1, |_| ());
    driver.put("aws", profile("us-east-1", "222222222222"));
    driver.put("aws", profile("eu-west-1", "111111111111"));
    driver.change_outside_log(|state| {
        let mut machine = Machine::clone(state.machine(&name("web-1")).unwrap());
        machine.source = MachineSource::Ec2(name("aws"));
        state.put_machine(&name("web-1"), Some(machine));
    });

    assert_eq!(driver.refused("aws", profile("us-east-1", "111111111111")).fields[0].pointer, "/region");
    assert_eq!(driver.refused("aws", profile("eu-west-1", "222222222222")).fields[0].pointer, "/role_arn");
}
