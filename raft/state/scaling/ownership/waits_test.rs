//! What a restored cluster does before and after its first list.
#![allow(clippy::unwrap_used)]

use rscaler_command::restore::{Comparison, Difference, LaunchedMachine, ProviderAnswer};
use rscaler_command::{Command, StartStep, What};
use rscaler_model::*;

use super::{Wait, await_providers, wait_of};
use crate::State;
use crate::balancing::balancers::balancers_test::sample;
use crate::balancing::service_test::{cordon, log_in};
use crate::scaling::application_test::{
    balanced, cluster_of, only, put_command, put_policy, read, read_with, use_pool, work,
};
use crate::scaling::scaling_test::{check, set_desired};
use crate::testing::*;

fn answer(driver: &mut Driver, comparison: Comparison) {
    let source = driver.state.machines().next().unwrap().1.source.clone();
    driver.apply(Command::NoteProvider(ProviderAnswer { source, comparison })).unwrap();
}

/// The backup has `web-1`, and `web-2` was launched since. Both are reclaimed, and the control plane is still paused.
fn reclaimed() -> Driver {
    let mut driver = cluster_of(1, |policy| {
        balanced(policy);
        policy.unhealthy = Some("up == 0".to_string());
        policy.unhealthy_for = Some(secs(10));
        policy.warm_up = secs(0);
    });
    read(&mut driver, Purpose::Unhealthy, &[]);
    driver.change_outside_log(|state| {
        state.remember_original("old");
        await_providers(state);
        state.disown_machines();
        state.pause_plane();
    });
    driver.apply(Command::ReclaimMachines { forget: false }).unwrap();
    let found = LaunchedMachine {
        node: name("web-2"),
        deploy: name("add"),
        cluster: name("web"),
        hostname: "10.0.0.99".to_string(),
        port: None,
        instance: "i-found".to_string(),
        token: "found".to_string(),
        details: String::new(),
        started: None,
        registered: Vec::new(),
        host_keys: Vec::new(),
        is_unfinished: false,
    };
    answer(&mut driver, Comparison::Differs(vec![Difference::Launched(Box::new(found))]));
    answer(&mut driver, Comparison::Equal);
    driver
}

#[test]
fn a_pause_does_not_use_up_the_wait_for_verdicts() {
    let mut driver = reclaimed();
    driver.pass(130_000);
    driver.apply(Command::Resume).unwrap();
    for _ in 0..3 {
        assert_eq!(wait_of(&driver.state, &name("web")), Some(Wait::FirstReadings));
        read(&mut driver, Purpose::Unhealthy, &[]);
    }
    driver.pass(2000);
    read(&mut driver, Purpose::Unhealthy, &[]);
    assert!(only(&work(&mut driver, "nothing"), "balance")[0].contains("web-2"));
    read(&mut driver, Purpose::Unhealthy, &[("web-1", 0.0)]);
    assert_eq!(wait_of(&driver.state, &name("web")), None, "a later fault does not begin it again");
}

#[test]
fn a_found_machine_serves_if_only_the_login_fails_but_not_if_its_application_does() {
    for is_login in [true, false] {
        let mut driver = reclaimed();
        driver.apply(Command::Resume).unwrap();
        work(&mut driver, "balance");
        log_in(&mut driver, "web-2", "load1", true);
        let failure = if is_login { FailureKind::Authentication } else { FailureKind::Exit };
        check(&mut driver, "web-2", Some(failure));
        for _ in 0..35 {
            read_with(&mut driver, Purpose::Unhealthy, &[], |host, now| match host {
                "web-2" if is_login => DataStatus::Silent,
                "web-2" => DataStatus::Stopped(now),
                _ => DataStatus::Measured(now),
            });
        }
        assert_eq!(driver.state.is_in_service(&name("web-2")), is_login);
        assert_eq!(driver.state.machine(&name("web-2")).unwrap().replace.is_none(), is_login);
    }
}

#[test]
fn no_removal_chooses_or_deletes_a_machine_before_the_provider_has_answered() {
    let mut driver = cluster_of(3, |_| ());
    let remove = RemoveNodeAction {
        choose: Choose::Newest,
        steps: Vec::new(),
        part: RemovePart::LeaveService,
        source: None,
    };
    driver.put("shrink", Spec::Action(command(|action| action.kind = ActionKind::RemoveNode(remove)).into()));
    set_desired(&mut driver, 2);
    driver.change_outside_log(await_providers);
    assert_eq!(only(&work(&mut driver, "nothing"), "delete"), [""; 0]);
    let waits =
        Vec::from_iter(driver.state.runs.open().iter().filter_map(|run| driver.state.step_wait(*run)));
    assert_eq!(waits, [rscaler_model::holds::StepWait::ClusterRestored]);
    let shrink = StartStep {
        what: What::Named(name("shrink")),
        target: Target::Cluster,
        on_failure: OnFailure::Continue,
        with: Arguments::new(),
    };
    let scope = Scope { cluster: Some(name("web")), ..Scope::default() };
    driver.start_as(&Actor::System, scope.clone(), vec![shrink.clone()]).unwrap_err();
    answer(&mut driver, Comparison::Equal);
    driver.start(scope, vec![shrink]);
    assert_eq!(only(&work(&mut driver, "nothing"), "delete").len(), 2);
}

/// Restores and reclaims `web-1` to `web-3`, whose balancer is on `lb1`. They are from a pool, or else their provider fails.
fn unanswered(is_pool: bool, change: impl FnOnce(&mut ScalingPolicy)) -> Driver {
    let mut driver = cluster_of(0, |_| ());
    driver.put("lb1", node("edge"));
    put_command(&mut driver, "balance", Some("backend"));
    let mut entry = step("balance", Target::Named(name("lb1")), |_| ());
    entry.options.with.insert("backend".to_string(), Argument::Text("shop".to_string()));
    set_desired(&mut driver, 3);
    work(&mut driver, "nothing");
    if is_pool {
        // The tests' peer launches only simulated hosts.
        use_pool(&mut driver, (1..=5).map(|number| format!("web-{number}.example")).collect());
        driver.change_outside_log(|state| {
            for host in ["web-1", "web-2", "web-3"] {
                state.change_machine(&name(host), |machine| {
                    machine.source = MachineSource::Profile(name("spare"))
                });
            }
        });
    }
    put_policy(&mut driver, |policy| {
        policy.balancers = vec![entry];
        policy.warm_up = secs(0);
        change(policy);
    });
    log_in_to(&mut driver, 3);
    work(&mut driver, "nothing");
    driver.change_outside_log(|state| {
        state.remember_original("old");
        await_providers(state);
        state.disown_machines();
    });
    driver.apply(Command::ReclaimMachines { forget: false }).unwrap();
    if !is_pool {
        answer(&mut driver, Comparison::Failed("a zone fails".to_string()));
    }
    assert!(waits(&mut driver), "the readings are those of the backup");
    driver
}

fn log_in_to(driver: &mut Driver, answering: u32) {
    for number in 1..=3 {
        log_in(driver, &format!("web-{number}"), "cores", number <= answering);
    }
}

fn waits(driver: &mut Driver) -> bool {
    let done = work(driver, "nothing");
    let waits = wait_of(&driver.state, &name("web")).is_some();
    assert!(!waits || done.is_empty(), "{done:?}");
    waits
}

#[test]
fn a_pool_goes_on_by_itself_to_drop_a_failing_host_if_half_are_healthy() {
    let all = [("web-1", 0.0), ("web-2", 0.0), ("web-3", 0.0)];
    for unhealthy in 0..=3 {
        let mut driver = unanswered(true, |policy| {
            policy.unhealthy = Some("up == 0".to_string());
            policy.unhealthy_for = Some(secs(2));
        });
        log_in_to(&mut driver, 3);
        for _ in 0..5 {
            read(&mut driver, Purpose::Unhealthy, &all[..unhealthy]);
        }
        assert_eq!(waits(&mut driver), unhealthy != 1, "{unhealthy}");
    }
}

#[test]
fn a_pool_without_a_health_check_sends_its_list_only_for_a_change() {
    let mut driver = unanswered(true, |_| ());
    log_in_to(&mut driver, 3);
    assert!(waits(&mut driver));
    set_desired(&mut driver, 2);
    assert_eq!(only(&work(&mut driver, "nothing"), "balance").len(), 1);
    assert_eq!(driver.state.members_of(&name("web")).len(), 2);
}

#[test]
fn a_rule_does_not_resize_a_pool_behind_a_balancer_that_nothing_reads() {
    for to in [2, 4] {
        let mut driver = unanswered(true, |_| ());
        driver.change_outside_log(|state| {
            state.change_scaling(&name("web"), |row| {
                row.desired = to;
                let input = RuleInput { rule: "load".to_string(), value: None, want: Want::Nodes(to) };
                row.decisions.back_mut().unwrap().inputs.push(input);
            });
        });
        log_in_to(&mut driver, 3);
        assert!(waits(&mut driver), "{to}");
    }
}

#[test]
fn one_command_ends_the_wait_for_a_pool_whose_hosts_fail() {
    let mut driver = unanswered(true, |_| ());
    log_in_to(&mut driver, 1);
    set_desired(&mut driver, 2);
    driver.apply(Command::Resume).unwrap();
    assert!(waits(&mut driver), "a script that resumes at once has not looked at the balancer");
    driver.change_outside_log(State::ask_providers_after_recovery);
    driver.pass(60_000);
    assert_eq!(wait_of(&driver.state, &name("web")), Some(Wait::Confirmation));
    driver.apply(Command::Resume).unwrap();
    assert!(!waits(&mut driver));
}

#[test]
fn a_reading_of_the_balancer_shows_whether_a_list_would_harm() {
    for is_pool in [true, false] {
        let mut driver = unanswered(is_pool, |_| ());
        for servers in [4, 2, 3] {
            for number in 1..=servers {
                let server = format!("web-{number}");
                sample(&mut driver, "haproxy_server_status", &[("proxy", "shop"), ("server", &server)], 0.0);
            }
            sample(&mut driver, "haproxy_backend_status", &[("proxy", "shop")], 0.0);
            log_in_to(&mut driver, 3);
            assert_eq!(waits(&mut driver), servers != 3, "{is_pool} {servers}");
        }
    }
}

#[test]
fn a_cluster_that_sends_no_list_goes_on_while_a_zone_fails() {
    let mut driver = unanswered(false, |policy| policy.balancers.clear());
    log_in_to(&mut driver, 1);
    assert!(waits(&mut driver));
    log_in_to(&mut driver, 2);
    assert!(!waits(&mut driver));
}

#[test]
fn the_first_list_does_not_prefer_a_failing_host_to_a_cordoned_one() {
    let mut driver = reclaimed();
    cordon(&mut driver, "web-2", None);
    driver.apply(Command::Resume).unwrap();
    for _ in 0..60 {
        read(&mut driver, Purpose::Unhealthy, &[("web-1", 0.0)]);
    }
    assert!(waits(&mut driver));
    assert_eq!(super::unconfirmed_clusters(&driver.state), [name("web")]);
}
