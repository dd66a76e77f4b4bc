//! Reduced storms in which several faults meet. Their seeds decide only how long tasks take, and which messages are lost.

use rscaler_model::level::FEATURE_LEVEL;

use crate::scenario::Event::*;
use crate::scenario::Period::Night;
use crate::scenario::{Scenario, Setup, Supply};
use crate::site::Condition::*;
use crate::tests::{assert_passes, assert_safe, scripted};

#[test]
fn a_machine_that_has_just_missed_a_release_is_drained_for_it() {
    let events = [(0, Load(73)), (14, Release)];
    let setup = Setup {
        supply: Supply::Pool,
        min: 0,
        max: 6,
        balancers: 2,
        scales_by_total: true,
        has_jobs: true,
        drains_releases: true,
        ..Setup::PLAIN
    };
    assert_passes(&Scenario { seed: 3012, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn a_crashed_host_does_not_join_overloaded_ones() {
    let events = [
        (0, Load(240)),
        (43, MachineBecomes(8, NotStarted)),
        (58, MachineBecomes(11, Failing)),
        (94, Load(340)),
    ];
    let setup = Setup { supply: Supply::Pool, min: 1, max: 4, ..Setup::PLAIN };
    assert_passes(&Scenario { seed: 3192, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn a_machine_that_a_failing_balancer_overloads_is_not_deleted() {
    let events = [
        (0, Load(333)),
        (2, Cordon(3, 81)),
        (16, MachineBecomes(8, Frozen)),
        (32, Cordon(3, 39)),
        (37, ReplaceBalancer(10)),
        (46, NewMachinesAre(Failing)),
        (69, BalancerRefuses(4, 45)),
    ];
    let setup = Setup { min: 1, max: 6, balancers: 2, ..Setup::PLAIN };
    assert_passes(&Scenario { seed: 3433, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn a_drain_does_not_hide_that_a_new_machine_has_served() {
    let events = [
        (0, Load(505)),
        (14, Schedule(Night)),
        (26, MachineBecomes(11, NotStarted)),
        (52, Release),
        (84, MachineBecomes(5, Frozen)),
    ];
    let setup = Setup { max: 4, drains_releases: true, ..Setup::PLAIN };
    assert_passes(&Scenario { seed: 4503, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn an_uncordoned_host_stays_listed_in_an_overload_while_its_readings_are_lost() {
    let events = [
        (0, Load(188)),
        (11, DisturbPlans(26)),
        (62, MachineBecomes(1, Failing)),
        (102, HoldSize(2, 30)),
        (115, Cordon(3, 41)),
        (120, Load(269)),
        (126, HoldSize(2, 53)),
        (128, LoseReadings(48)),
    ];
    let setup = Setup {
        supply: Supply::Pool,
        max: 4,
        balancers: 2,
        scales_by_total: true,
        has_jobs: true,
        ..Setup::PLAIN
    };
    assert_passes(&Scenario { seed: 2584, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn overloaded_machines_that_a_restore_finds_count_for_the_listed_half() {
    let events = [
        (0, Load(245)),
        (81, DeleteByHand(6)),
        (117, Backup),
        (166, Load(674)),
        (211, Restore { reclaim_after: 20 }),
        (229, MachineBecomes(1, Frozen)),
    ];
    let setup = Setup { min: 1, max: 6, ..Setup::PLAIN };
    assert_passes(&Scenario { seed: 881, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn an_unreadable_host_does_not_get_the_whole_peak_after_a_restore() {
    let events = [
        (37, DeleteByHand(8)),
        (39, Backup),
        (46, Load(614)),
        (76, MachineBecomes(7, NotStarted)),
        (86, Restore { reclaim_after: 0 }),
        (93, Cordon(1, 27)),
        (98, ChangeAddress(5)),
    ];
    let setup = Setup { max: 6, drains_releases: true, ..Setup::PLAIN };
    assert_passes(&Scenario { seed: 3142, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn a_restored_cluster_does_not_shrink_by_the_load_of_unlisted_hosts() {
    let events = [
        (0, Load(104)),
        (85, NewMachinesAre(Failing)),
        (109, Backup),
        (185, Load(266)),
        (195, Cordon(1, 117)),
        (223, Restore { reclaim_after: 20 }),
    ];
    let setup = Setup { min: 1, max: 4, ..Setup::PLAIN };
    assert_passes(
        &Scenario { seed: 3162, calm_at: 244, final_load: 150, ..scripted(setup, &events) },
        FEATURE_LEVEL,
    );
}

#[test]
fn a_found_machine_that_fails_and_then_crashes_is_not_listed() {
    let events = [
        (0, Load(173)),
        (67, Backup),
        (75, NewMachinesAre(Failing)),
        (114, Renew { batch: 2 }),
        (245, Restore { reclaim_after: 0 }),
        (258, MachineBecomes(9, NotStarted)),
    ];
    let setup = Setup { max: 4, ..Setup::PLAIN };
    assert_passes(
        &Scenario { seed: 4162, calm_at: 263, final_load: 90, ..scripted(setup, &events) },
        FEATURE_LEVEL,
    );
}

#[test]
fn the_end_of_a_cordon_does_not_list_a_deleted_machine_that_is_not_reclaimed() {
    let events = [
        (0, Load(322)),
        (42, Renew { batch: 2 }),
        (52, Cordon(10, 81)),
        (66, DeleteByHand(11)),
        (99, Backup),
        (111, Restore { reclaim_after: 90 }),
    ];
    let setup = Setup { min: 1, health_check: None, drains_releases: true, ..Setup::PLAIN };
    assert_passes(&Scenario { seed: 2317, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn a_crashed_host_is_not_listed_for_an_overload_in_the_backup() {
    let events = [
        (0, Load(387)),
        (28, Backup),
        (45, Renew { batch: 2 }),
        (55, MachineBecomes(7, NotStarted)),
        (149, Restore { reclaim_after: 90 }),
    ];
    let setup = Setup { max: 4, has_jobs: true, ..Setup::PLAIN };
    assert_passes(&Scenario { seed: 7184, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn a_full_pool_keeps_a_passing_host_while_its_new_machines_are_untried() {
    let events = [
        (23, NewMachinesAre(NotStarted)),
        (32, MachineBecomes(5, FailsUnderTraffic)),
        (102, MachineBecomes(1, Working)),
        (144, HoldSize(6, 47)),
    ];
    let setup = Setup { supply: Supply::Pool, max: 6, has_jobs: true, ..Setup::PLAIN };
    assert_passes(&Scenario { seed: 7479, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn a_renewal_keeps_a_drained_machine_that_still_gets_all_requests() {
    let events = [
        (0, Load(115)),
        (22, BalancerRefuses(0, 100)),
        (65, Load(289)),
        (69, Renew { batch: 1 }),
        (150, Release),
    ];
    let setup = Setup { min: 1, max: 4, has_jobs: true, drains_releases: true, ..Setup::PLAIN };
    assert_passes(&Scenario { seed: 7387, ..scripted(setup, &events) }, FEATURE_LEVEL);
}

#[test]
fn a_new_machine_that_becomes_unreadable_holds_up_a_renewal() {
    let events = [(0, Renew { batch: 1 }), (60, MachineBecomes(2, NotStarted))];
    assert_passes(&scripted(Setup { min: 3, ..Setup::PLAIN }, &events), FEATURE_LEVEL);
}

#[test]
fn machines_that_all_fail_in_one_batch_of_a_renewal_are_replaced_at_the_limit() {
    let events = [
        (0, MachineBecomes(0, Failing)),
        (0, MachineBecomes(1, Failing)),
        (0, MachineBecomes(2, Failing)),
        (16, Renew { batch: 3 }),
    ];
    // The twin does not count its machines as failed, so the limit of machines does not slow down its renewal.
    assert_safe(&scripted(Setup { min: 3, max: 3, ..Setup::PLAIN }, &events), FEATURE_LEVEL);
}

#[test]
#[ignore = "slow"]
fn hosts_do_not_alternate_under_a_load_that_only_the_stronger_ones_can_carry() {
    for (supply, max, load) in [(Supply::Cloud, 4, 552), (Supply::Pool, 6, 726)] {
        let scenario = scripted(Setup { supply, max, ..Setup::PLAIN }, &[(0, Load(load))]);
        assert_passes(&Scenario { seed: 19, calm_at: 1800, ..scenario }, FEATURE_LEVEL);
    }
}

#[test]
#[ignore = "slow"]
fn two_hosts_that_fail_under_traffic_get_successors() {
    let events = [
        (20, Backup),
        (25, NewMachinesAre(NotStarted)),
        (27, ReplaceBalancer(0)),
        (55, Cordon(11, 98)),
        (72, MachineBecomes(11, Frozen)),
        (109, MachineBecomes(11, FailsUnderTraffic)),
        (110, Release),
        (114, Cordon(4, 89)),
        (140, Restore { reclaim_after: 0 }),
        (151, HoldSize(5, 37)),
        (161, MachineBecomes(0, FailsUnderTraffic)),
        (190, MachineBecomes(9, NotStarted)),
    ];
    let setup = Setup { drains_releases: true, ..Setup::PLAIN };
    assert_passes(
        &Scenario { seed: 7358, calm_at: 198, final_load: 150, ..scripted(setup, &events) },
        FEATURE_LEVEL,
    );
}
