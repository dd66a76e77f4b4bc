//! The seeds, and scenarios that show that the world finds known faults.

use std::ops::Range;
use std::panic::catch_unwind;

use rscaler_model::level::{FEATURE_LEVEL, ROTATION};

use crate::Seconds;
use crate::oracle::Rule;
use crate::scenario::{Event, Scenario, Setup, Supply, load_for};
use crate::site::Condition;
use crate::story::{is_verbose, play_and_describe, reduce};
use crate::world::{Outcome, Requests, play};

/// As many storms as two minutes allow.
const STORMS: u64 = 400;
/// At most this share of them may serve less than their twin.
const LOST_SHARE_MAX: f64 = 0.05;

/// `WORLD_SEEDS` is one seed, or a range such as `0..10000`.
pub(crate) fn chosen_seeds() -> Option<Range<u64>> {
    let text = std::env::var("WORLD_SEEDS").ok()?;
    let numbers: Vec<u64> =
        text.split("..").map(|seed| seed.parse().expect("WORLD_SEEDS is N or N..M")).collect();
    Some(numbers[0]..numbers.get(1).copied().unwrap_or(numbers[0] + 1))
}

/// Asserts that no seed breaks a rule, and returns for each whether it serves less than its twin. It prints a line for each seed that does
/// either, and tells the story of the first that fails, or of the only one.
pub(crate) fn play_seeds(generate: fn(u64) -> Scenario, usual: Range<u64>) -> Vec<bool> {
    let level = std::env::var("WORLD_LEVEL").map_or(FEATURE_LEVEL, |level| level.parse().unwrap());
    let seeds = chosen_seeds().unwrap_or(usual);
    let mut failures = Vec::new();
    let mut are_lost = Vec::new();
    let (mut of_fixed, mut of_scaled) = (Requests::default(), Requests::default());
    let mut panicked = Vec::new();
    for seed in seeds.clone() {
        let scenario = generate(seed);
        let Ok(Outcome { verdict, requests, .. }) = catch_unwind(|| play(&scenario, level)) else {
            panicked.push(seed);
            continue;
        };
        if scenario.setup.supply.has_policy() { &mut of_scaled } else { &mut of_fixed }.add(requests);
        are_lost.push(requests.are_below_twin());
        if requests.are_below_twin() {
            println!("seed {seed}: {requests}");
        }
        if let Err(violation) = verdict {
            println!("seed {seed}: {violation}");
            failures.push((seed, violation.rule));
        }
    }
    println!("With a scaling policy, {of_scaled}.\nWith a fixed set of hosts, {of_fixed}.");
    println!("{} of {} seeds serve less than their twin.", count_lost(&are_lost), are_lost.len());
    assert!(panicked.is_empty(), "these seeds panic: {panicked:?}");
    if let Some((seed, rule)) = failures.first() {
        let breaks_rule = |outcome: Outcome| outcome.verdict.is_err_and(|violation| violation.rule == *rule);
        let story = play_and_describe(&reduce(generate(*seed), level, breaks_rule), level);
        panic!("{} of the seeds fail. The first, without its needless events:\n{story}", failures.len());
    }
    if let [is_lost] = are_lost[..]
        && (is_lost || is_verbose())
    {
        let is_needless = |outcome: Outcome| is_lost && outcome.requests.are_below_twin();
        println!("{}", play_and_describe(&reduce(generate(seeds.start), level, is_needless), level));
    }
    are_lost
}

/// A test's few usual seeds are known to serve as much as their twins. Other seeds may not.
pub(crate) fn assert_usual_seeds_match_twin(are_lost: &[bool]) {
    assert!(chosen_seeds().is_some() || count_lost(are_lost) == 0, "a seed serves less than its twin");
}

fn count_lost(are_lost: &[bool]) -> usize {
    are_lost.iter().filter(|is_lost| **is_lost).count()
}

#[test]
#[ignore = "slow"]
fn storms_break_no_rule_and_few_serve_less_than_their_twin() {
    let are_lost = play_seeds(Scenario::storm, 0..STORMS);
    let share = count_lost(&are_lost) as f64 / are_lost.len() as f64;
    assert!(are_lost.len() < STORMS as usize || share <= LOST_SHARE_MAX, "{share} of the storms are lost");
}

#[test]
#[ignore = "slow"]
fn after_jumps_a_steady_load_gets_the_right_size_and_keeps_it() {
    assert_usual_seeds_match_twin(&play_seeds(Scenario::jumps, 0..1));
}

#[test]
#[ignore = "slow"]
fn in_lasting_overloads_the_list_comes_to_rest() {
    assert_usual_seeds_match_twin(&play_seeds(Scenario::overload, 0..1));
}

#[test]
fn a_seed_always_has_the_same_story() {
    let scenario = Scenario::storm(1);
    assert_eq!(play(&scenario, FEATURE_LEVEL), play(&scenario, FEATURE_LEVEL));
}

pub(crate) fn scripted(setup: Setup, events: &[(Seconds, Event)]) -> Scenario {
    let calm_at = events.last().unwrap().0 + 80;
    Scenario { seed: 0, setup, events: events.to_vec(), calm_at, final_load: load_for(2) }
}

/// Asserts that a scenario breaks no rule, and returns its requests.
pub(crate) fn assert_safe(scenario: &Scenario, level: u16) -> Requests {
    let Outcome { verdict, story, requests } = play(scenario, level);
    if is_verbose() {
        print!("{}", story.text());
    }
    assert!(verdict.is_ok(), "{}", play_and_describe(scenario, level));
    requests
}

/// Asserts that a scenario breaks no rule, and serves as many requests as its twin.
pub(crate) fn assert_passes(scenario: &Scenario, level: u16) {
    assert!(!assert_safe(scenario, level).are_below_twin(), "{}", play_and_describe(scenario, level));
}

fn assert_only_level_11_breaks(rule: Rule, scenario: &Scenario) {
    let broken = play(scenario, ROTATION).verdict.err().map(|violation| violation.rule);
    assert_eq!(broken, Some(rule), "{}", play_and_describe(scenario, ROTATION));
    assert_passes(scenario, FEATURE_LEVEL);
}

#[test]
fn a_rollout_that_empties_the_balancer_is_found() {
    let setup = Setup { drains_releases: true, ..Setup::PLAIN };
    assert_passes(&scripted(setup, &[(50, Event::Release)]), FEATURE_LEVEL);
    let planted = scripted(Setup { release_empties_lists: true, ..setup }, &[(50, Event::Release)]);
    assert_eq!(play(&planted, FEATURE_LEVEL).verdict.unwrap_err().rule, Rule::KeepsAWorkingHostListed);
}

#[test]
fn level_11_lists_new_hosts_whose_application_never_started() {
    let events = [
        (0, Event::NewMachinesAre(Condition::NotStarted)),
        (30, Event::Load(load_for(4) - 20)),
        (120, Event::Load(load_for(1))),
    ];
    assert_only_level_11_breaks(Rule::ListsNoBrokenHost, &scripted(Setup::PLAIN, &events));
}

#[test]
fn level_11_shrinks_by_removing_the_healthy_hosts() {
    let events = [
        (0, Event::NewMachinesAre(Condition::Failing)),
        (0, Event::HoldSize(4, 200)),
        (95, Event::HoldSize(2, 60)),
    ];
    let setup = Setup { slowness: 4, ..Setup::PLAIN };
    assert_only_level_11_breaks(Rule::KeepsNeededMachines, &scripted(setup, &events));
}

#[test]
fn the_living_machines_stay_listed_after_a_restore() {
    let events = [
        (0, Event::Backup),
        (0, Event::HoldSize(4, 60)),
        (50, Event::HoldSize(2, 30)),
        (100, Event::Restore { reclaim_after: 0 }),
    ];
    assert_passes(&scripted(Setup::PLAIN, &events), FEATURE_LEVEL);
}

#[test]
fn level_11_amplifies_an_overload() {
    let setup = Setup { supply: Supply::Static, ..Setup::PLAIN };
    let scenario = scripted(setup, &[(0, Event::Load(520))]);
    assert!(play(&scenario, ROTATION).requests.are_below_twin());
    assert_passes(&scenario, FEATURE_LEVEL);
}

#[test]
#[ignore = "slow"]
fn the_weakest_host_stays_listed_if_the_others_fail_without_it() {
    let scenario = scripted(Setup { supply: Supply::Static, ..Setup::PLAIN }, &[(0, Event::Load(520))]);
    assert_passes(&Scenario { calm_at: 1800, ..scenario }, FEATURE_LEVEL);
}

#[test]
#[ignore = "slow"]
fn a_cluster_that_is_too_small_stops_trying_machines() {
    let scenario = scripted(Setup { max: 3, ..Setup::PLAIN }, &[(0, Event::Load(354))]);
    assert_passes(&Scenario { calm_at: 1800, ..scenario }, FEATURE_LEVEL);
}

#[test]
fn a_backup_from_before_the_first_launch_leaks_no_machine() {
    let events =
        [(0, Event::Backup), (1, Event::Load(load_for(4))), (70, Event::Restore { reclaim_after: 0 })];
    let setup = Setup { min: 0, scales_by_total: true, ..Setup::PLAIN };
    assert_passes(&scripted(setup, &events), FEATURE_LEVEL);
}

#[test]
fn half_of_the_hosts_stay_listed_if_most_are_overloaded_at_once() {
    let setup = Setup { supply: Supply::Static, ..Setup::PLAIN };
    for first_load in [700, 900] {
        // Only a trial shows that the failing hosts are overloaded.
        assert_safe(&scripted(setup, &[(0, Event::Load(first_load)), (60, Event::Load(700))]), FEATURE_LEVEL);
    }
}

#[test]
fn a_cluster_does_not_shrink_while_a_failing_balancer_hides_its_load() {
    let events =
        [(0, Event::Load(150)), (80, Event::ReplaceBalancer(0)), (80, Event::BalancerRefuses(0, 60))];
    let scenario = scripted(Setup { min: 1, ..Setup::PLAIN }, &events);
    assert_passes(&scenario, FEATURE_LEVEL);
}

#[test]
fn the_first_new_host_does_not_get_a_whole_peak() {
    let setup = Setup { min: 3, ..Setup::PLAIN };
    assert_passes(&scripted(setup, &[(40, Event::Load(450))]), FEATURE_LEVEL);
}

#[test]
fn an_overloaded_host_does_not_go_back_to_its_full_pool() {
    let setup = Setup { supply: Supply::Pool, max: 4, ..Setup::PLAIN };
    // Only taking the weaker host out shows that it is overloaded.
    assert_safe(&scripted(setup, &[(40, Event::Load(210))]), FEATURE_LEVEL);
}

#[test]
fn a_restore_does_not_list_a_host_that_has_failed_since_the_backup() {
    let events = [
        (0, Event::Backup),
        (1, Event::MachineBecomes(0, Condition::Failing)),
        (60, Event::Restore { reclaim_after: 0 }),
        (100, Event::MachineBecomes(0, Condition::Working)),
    ];
    assert_passes(&scripted(Setup { supply: Supply::Static, ..Setup::PLAIN }, &events), FEATURE_LEVEL);
}

#[test]
fn found_machines_that_never_started_do_not_join_overloaded_ones() {
    let events = [
        (0, Event::Backup),
        (1, Event::NewMachinesAre(Condition::NotStarted)),
        (1, Event::HoldSize(4, 60)),
        (35, Event::Restore { reclaim_after: 0 }),
        (60, Event::Load(260)),
    ];
    assert_passes(&scripted(Setup::PLAIN, &events), FEATURE_LEVEL);
}

#[test]
fn the_end_of_a_cordon_does_not_list_a_deleted_machine() {
    let events = [(0, Event::Cordon(0, 62)), (5, Event::DeleteByHand(0))];
    assert_passes(&scripted(Setup { health_check: None, ..Setup::PLAIN }, &events), FEATURE_LEVEL);
}

#[test]
fn a_machine_that_has_failed_during_its_removal_is_not_taken_back() {
    let events = [
        (0, Event::HoldSize(3, 60)),
        (40, Event::MachineBecomes(0, Condition::Failing)),
        (46, Event::BalancerRefuses(0, 70)),
        (46, Event::HoldSize(2, 60)),
        (95, Event::HoldSize(3, 30)),
    ];
    assert_passes(&scripted(Setup { balancers: 2, ..Setup::PLAIN }, &events), FEATURE_LEVEL);
}

#[test]
fn a_host_that_is_listed_under_its_old_name_is_not_drained_yet() {
    let events = [(0, Event::BalancerRefuses(0, 30)), (1, Event::Rename(0)), (2, Event::Release)];
    let setup = Setup { supply: Supply::Static, max: 2, drains_releases: true, ..Setup::PLAIN };
    assert_passes(&scripted(setup, &events), FEATURE_LEVEL);
}

#[test]
fn a_found_machine_gets_a_release_that_ended_before_its_provider_answered() {
    let events = [
        (0, Event::Backup),
        (0, Event::HoldSize(3, 60)),
        (38, Event::Release),
        (45, Event::Restore { reclaim_after: 0 }),
    ];
    assert_passes(&scripted(Setup::PLAIN, &events), FEATURE_LEVEL);
}

#[test]
fn a_machine_that_dies_in_a_cordon_is_replaced_although_its_stand_in_fails() {
    let events = [
        (0, Event::NewMachinesAre(Condition::NotStarted)),
        (0, Event::Cordon(0, 20)),
        (10, Event::MachineBecomes(0, Condition::Frozen)),
    ];
    assert_passes(&scripted(Setup::PLAIN, &events), FEATURE_LEVEL);
}

#[test]
fn a_full_pool_sets_up_hosts_again_that_never_worked_in_an_overload() {
    let events = [(0, Event::NewMachinesAre(Condition::NotStarted)), (0, Event::Load(load_for(5)))];
    let scenario = scripted(Setup { supply: Supply::Pool, min: 1, ..Setup::PLAIN }, &events);
    assert_passes(&Scenario { final_load: load_for(5), ..scenario }, FEATURE_LEVEL);
}

#[test]
fn a_cluster_that_shrinks_while_all_its_machines_fail_still_tries_a_new_one() {
    let events = [
        (0, Event::HoldSize(2, 60)),
        (50, Event::MachineBecomes(0, Condition::Failing)),
        (50, Event::MachineBecomes(1, Condition::Failing)),
        (50, Event::NewMachinesAre(Condition::Failing)),
        (70, Event::HoldSize(1, 120)),
    ];
    let scenario = scripted(Setup { min: 1, ..Setup::PLAIN }, &events);
    assert_passes(&Scenario { final_load: load_for(1), ..scenario }, FEATURE_LEVEL);
}

#[test]
fn a_found_machine_that_never_started_is_replaced_although_it_was_cordoned() {
    let events = [
        (0, Event::Backup),
        (1, Event::NewMachinesAre(Condition::NotStarted)),
        (1, Event::HoldSize(3, 60)),
        (32, Event::Restore { reclaim_after: 0 }),
        (42, Event::Cordon(2, 20)),
    ];
    assert_passes(&scripted(Setup::PLAIN, &events), FEATURE_LEVEL);
}

#[test]
fn a_failed_trial_makes_room_for_the_next_one_during_a_renewal() {
    let events = [
        (0, Event::NewMachinesAre(Condition::Failing)),
        (0, Event::MachineBecomes(0, Condition::Failing)),
        (0, Event::MachineBecomes(1, Condition::Failing)),
        (0, Event::MachineBecomes(2, Condition::Failing)),
        (0, Event::Renew { batch: 1 }),
    ];
    assert_passes(&scripted(Setup { min: 3, max: 3, ..Setup::PLAIN }, &events), FEATURE_LEVEL);
}

#[test]
fn a_host_that_is_renamed_during_a_release_does_not_keep_its_version_unnoticed() {
    let dead =
        [(0, Event::MachineBecomes(2, Condition::Frozen)), (30, Event::Release), (38, Event::Rename(2))];
    let changed = [(0, Event::Release), (80, Event::Release), (110, Event::Rename(0))];
    let setup = Setup { supply: Supply::Static, max: 3, drains_releases: true, ..Setup::PLAIN };
    for events in [dead, changed] {
        // The frozen host returns when the drain overloads the remaining one.
        assert_safe(&scripted(setup, &events), FEATURE_LEVEL);
    }
}

#[test]
fn a_machine_that_leaves_during_a_release_does_not_show_its_old_version() {
    let events = [
        (0, Event::Release),
        (0, Event::HoldSize(3, 90)),
        (70, Event::BalancerRefuses(0, 20)),
        (70, Event::Release),
        (71, Event::HoldSize(2, 30)),
    ];
    assert_passes(&scripted(Setup::PLAIN, &events), FEATURE_LEVEL);
}

#[test]
fn a_full_pool_in_which_no_host_ever_started_tries_again() {
    let events = [(0, Event::NewMachinesAre(Condition::NotStarted)), (0, Event::Load(load_for(3)))];
    let setup = Setup { supply: Supply::Pool, min: 0, max: 3, scales_by_total: true, ..Setup::PLAIN };
    assert_passes(&Scenario { final_load: load_for(3), ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn an_upgrade_takes_over_launches_removals_and_a_release() {
    for upgrade_at in [20, 45, 63] {
        let events = [
            (0, Event::MachineBecomes(0, Condition::Failing)),
            (10, Event::HoldSize(4, 60)),
            (40, Event::Release),
            (60, Event::HoldSize(2, 30)),
            (upgrade_at, Event::Upgrade),
        ];
        let setup = Setup { balancers: 2, drains_releases: true, ..Setup::PLAIN };
        assert_passes(&scripted(setup, &events), ROTATION);
    }
}
