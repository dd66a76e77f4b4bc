//! Faults in which rscaler can't tell a working host from a broken one.

use rscaler_model::level::FEATURE_LEVEL;

use crate::scenario::Event::*;
use crate::scenario::{APP_OR_READING_IS_DOWN, Machines, Setup, Supply};
use crate::site::Condition::*;
use crate::tests::{assert_passes, assert_safe, scripted};
use crate::world::play;

const SIX_HOSTS: Setup = Setup { supply: Supply::Static, max: 6, ..Setup::PLAIN };

#[test]
fn hosts_that_have_only_lost_ssh_keep_their_requests() {
    let events = [(0, Load(330)), (10, LoseSsh(Machines { first: 0, count: 5 }, 70))];
    assert_passes(&scripted(SIX_HOSTS, &events), FEATURE_LEVEL);
}

#[test]
fn hosts_without_ssh_return_when_the_others_cannot_carry_the_load() {
    let events = [(0, Load(450)), (10, LoseSsh(Machines { first: 0, count: 2 }, 600)), (530, Load(450))];
    // They leave at first, because dead hosts would look the same.
    let requests = assert_safe(&scripted(SIX_HOSTS, &events), FEATURE_LEVEL);
    assert!(requests.served > requests.sent * 0.975, "{requests}");
}

#[test]
fn most_hosts_keep_serving_if_a_release_cannot_reach_them() {
    let events = [
        (0, Load(330)),
        (10, LoseSsh(Machines { first: 0, count: 4 }, 300)),
        (40, Release),
        (230, Load(330)),
    ];
    assert_passes(&scripted(SIX_HOSTS, &events), FEATURE_LEVEL);
}

#[test]
fn scaling_deletes_no_machine_that_carries_load_without_ssh() {
    let events = [(0, Load(230)), (10, LoseSsh(Machines { first: 0, count: 3 }, 120))];
    assert_passes(&scripted(Setup { min: 4, max: 4, ..Setup::PLAIN }, &events), FEATURE_LEVEL);
}

#[test]
fn the_first_host_that_answers_after_a_cut_does_not_get_all_requests() {
    assert_passes(&scripted(SIX_HOSTS, &[(0, Load(330)), (10, CutOff(60))]), FEATURE_LEVEL);
}

#[test]
fn hosts_with_a_broken_counter_return_when_the_others_fail() {
    let setup = Setup { health_check: Some(APP_OR_READING_IS_DOWN), ..SIX_HOSTS };
    let events = [(0, Load(330)), (10, BreakCounter(Machines { first: 0, count: 4 }, 600)), (530, Load(330))];
    assert_passes(&scripted(setup, &events), FEATURE_LEVEL);
}

#[test]
fn a_crashed_host_does_not_get_all_requests_in_a_shared_fault() {
    let events = [(0, MachineBecomes(3, NotStarted)), (20, SharedFault(40))];
    assert_passes(&scripted(Setup { max: 4, ..SIX_HOSTS }, &events), FEATURE_LEVEL);
}

#[test]
fn a_drain_does_not_leave_only_a_dead_host() {
    let setup = Setup { max: 2, drains_releases: true, ..SIX_HOSTS };
    let events = [(0, MachineBecomes(1, Frozen)), (50, Release)];
    assert_passes(&scripted(setup, &events), FEATURE_LEVEL);
}

#[test]
fn a_balancer_keeps_its_list_until_the_inventory_is_read() {
    let setup = Setup { supply: Supply::Inventory, ..SIX_HOSTS };
    assert_passes(&scripted(setup, &[(0, ReplaceInInventory(0))]), FEATURE_LEVEL);
}

#[test]
fn broken_hosts_leave_even_if_they_are_the_majority() {
    let broken = [0, 1, 2].map(|position| (0, MachineBecomes(position, Failing)));
    let mut scenario = scripted(Setup { max: 4, ..SIX_HOSTS }, &[&broken[..], &[(1, Load(90))]].concat());
    scenario.calm_at = 600;
    let outcome = play(&scenario, FEATURE_LEVEL);
    assert_eq!(outcome.verdict, Ok(()));
    assert!(outcome.requests.served > 0.85 * outcome.requests.sent, "{:?}", outcome.requests);
}
