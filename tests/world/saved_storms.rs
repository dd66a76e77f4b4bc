//! Reduced storms that once broke a rule. Their seeds decide only how long tasks take, and which messages are lost.

use rscaler_model::level::FEATURE_LEVEL;

use crate::Seconds;
use crate::scenario::Event::*;
use crate::scenario::{APP_HAS_ERRORS, APP_OR_READING_IS_DOWN, Event, Machines, Scenario, Setup, Supply};
use crate::site::Condition::*;
use crate::tests::{assert_passes, assert_safe};

/// `calm` is when the faults stop, and the load from then on.
fn storm(seed: u64, setup: Setup, events: &[(Seconds, Event)], calm: (Seconds, u32)) -> Scenario {
    let (calm_at, final_load) = calm;
    Scenario { seed, setup, events: events.to_vec(), calm_at, final_load }
}

#[test]
fn a_machine_that_never_started_is_found_by_a_restore_between_cordons() {
    let setup = Setup { min: 1, max: 6, ..Setup::PLAIN };
    let events = [
        (3, Cordon(5, 58)),
        (24, Backup),
        (58, NewMachinesAre(NotStarted)),
        (114, Cordon(1, 48)),
        (134, Restore { reclaim_after: 90 }),
    ];
    // The twin has no machine ready when the cordon ends, and so lists no broken one.
    assert_safe(&storm(1815, setup, &events, (150, 90)), FEATURE_LEVEL);
}

#[test]
fn a_restore_does_not_list_the_old_address_of_a_failing_machine() {
    let setup = Setup { min: 1, max: 4, balancers: 2, ..Setup::PLAIN };
    let events = [
        (58, Load(72)),
        (61, MachineBecomes(10, FailsUnderTraffic)),
        (86, ChangeAddress(10)),
        (87, DisturbPlans(20)),
        (94, Backup),
        (97, Load(389)),
        (125, HoldSize(4, 95)),
        (147, Load(38)),
        (164, Renew { batch: 1 }),
        (193, Restore { reclaim_after: 0 }),
    ];
    assert_passes(&storm(2813, setup, &events, (203, 210)), FEATURE_LEVEL);
}

#[test]
fn a_crashed_host_and_a_cordon_meet_an_overload() {
    let setup =
        Setup { supply: Supply::Static, min: 1, max: 6, balancers: 2, has_jobs: true, ..Setup::PLAIN };
    let events = [(0, Load(663)), (50, Cordon(5, 114)), (78, MachineBecomes(4, NotStarted))];
    // Only taking the weakest hosts out shows that they are overloaded.
    assert_safe(&storm(3308, setup, &events, (137, 330)), FEATURE_LEVEL);
}

#[test]
fn a_machine_that_never_started_does_not_count_as_busy_for_ever() {
    let setup = Setup { scales_by_total: true, has_jobs: true, ..Setup::PLAIN };
    let events = [
        (0, Load(124)),
        (1, NewMachinesAre(NotStarted)),
        (3, Backup),
        (24, Release),
        (40, HoldSize(2, 65)),
        (65, Release),
        (73, Load(349)),
        (88, NewMachinesAre(Failing)),
        (112, Cordon(11, 20)),
        (139, Restore { reclaim_after: 0 }),
        (152, DeleteByHand(10)),
    ];
    assert_passes(&storm(3562, setup, &events, (227, 30)), FEATURE_LEVEL);
}

#[test]
fn a_pool_of_failing_machines_recovers_after_a_peak() {
    let setup = Setup {
        supply: Supply::Pool,
        min: 1,
        scales_by_total: true,
        has_jobs: true,
        drains_releases: true,
        ..Setup::PLAIN
    };
    let events = [
        (0, Load(0)),
        (16, NewMachinesAre(Failing)),
        (67, Load(0)),
        (106, MachineBecomes(5, FailsUnderTraffic)),
        (153, Load(313)),
        (202, Release),
    ];
    assert_passes(&storm(5891, setup, &events, (235, 270)), FEATURE_LEVEL);
}

#[test]
fn a_renewal_keeps_working_machines_while_new_ones_never_start() {
    let setup = Setup { min: 1, max: 4, ..Setup::PLAIN };
    let events = [
        (0, Load(155)),
        (2, DisturbPlans(25)),
        (74, DisturbPlans(42)),
        (96, Load(481)),
        (144, DisturbPlans(34)),
        (160, HoldSize(1, 44)),
        (199, DeleteByHand(6)),
        (207, NewMachinesAre(NotStarted)),
        (255, Renew { batch: 1 }),
    ];
    assert_passes(&storm(6275, setup, &events, (292, 210)), FEATURE_LEVEL);
}

#[test]
fn hosts_that_only_answer_errors_stay_out_in_an_overload() {
    let setup = Setup { supply: Supply::Static, max: 4, balancers: 2, drains_releases: true, ..Setup::PLAIN };
    let events = [
        (67, MachineBecomes(1, Failing)),
        (92, MachineBecomes(10, Frozen)),
        (112, Release),
        (159, MachineBecomes(4, Failing)),
        (165, Load(7)),
    ];
    assert_passes(&storm(7413, setup, &events, (223, 150)), FEATURE_LEVEL);
}

#[test]
fn a_new_address_does_not_bring_in_a_machine_that_never_started() {
    let setup = Setup { min: 1, max: 4, balancers: 2, drains_releases: true, ..Setup::PLAIN };
    let events =
        [(41, NewMachinesAre(NotStarted)), (96, ChangeAddress(2)), (214, MachineBecomes(4, Working))];
    assert_passes(&storm(8666, setup, &events, (250, 30)), FEATURE_LEVEL);
}

#[test]
fn a_crashed_host_does_not_displace_a_working_one_after_its_cordon() {
    let setup = Setup { supply: Supply::Pool, max: 4, has_jobs: true, drains_releases: true, ..Setup::PLAIN };
    let events = [
        (17, Cordon(11, 71)),
        (25, Cordon(4, 119)),
        (44, MachineBecomes(6, NotStarted)),
        (114, HoldSize(2, 115)),
        (145, Load(352)),
    ];
    assert_passes(&storm(8974, setup, &events, (202, 30)), FEATURE_LEVEL);
}

#[test]
fn a_crashed_machine_does_not_join_an_overloaded_one() {
    let setup = Setup { balancers: 2, health_check: Some(APP_HAS_ERRORS), ..Setup::PLAIN };
    let events = [
        (67, MachineBecomes(1, FailsUnderTraffic)),
        (76, NewMachinesAre(Failing)),
        (117, Load(169)),
        (204, MachineBecomes(9, NotStarted)),
    ];
    // The crash hits the only working machine here, but not in the twin.
    assert_safe(&storm(9399, setup, &events, (275, 210)), FEATURE_LEVEL);
}

#[test]
fn the_last_working_machine_stays_while_the_quota_is_used_up() {
    let setup = Setup { min: 1, max: 6, has_jobs: true, drains_releases: true, ..Setup::PLAIN };
    let events = [
        (0, Load(0)),
        (55, NewMachinesAre(NotStarted)),
        (62, Load(19)),
        (90, Backup),
        (96, ChangeAddress(3)),
        (147, Restore { reclaim_after: 0 }),
        (155, Quota(2)),
        (232, Load(189)),
        (241, DeleteByHand(8)),
        (265, Release),
    ];
    assert_passes(&storm(9469, setup, &events, (277, 30)), FEATURE_LEVEL);
}

#[test]
fn a_release_does_not_leave_only_a_deleted_machine_listed() {
    let setup = Setup { max: 4, balancers: 2, scales_by_total: true, drains_releases: true, ..Setup::PLAIN };
    let events = [
        (2, DeleteByHand(1)),
        (10, Release),
        (15, DeleteByHand(7)),
        (72, NewMachinesAre(NotStarted)),
        (78, Load(160)),
        (89, MachineBecomes(6, Frozen)),
        (114, Load(183)),
        (115, Release),
    ];
    // The frozen host stays listed for its grace period, which the twin is spared by chance.
    assert_safe(&storm(9616, setup, &events, (124, 90)), FEATURE_LEVEL);
}

#[test]
fn a_frozen_host_is_not_listed_at_its_new_address() {
    let setup = Setup {
        supply: Supply::Static,
        min: 1,
        max: 6,
        balancers: 2,
        health_check: None,
        scales_by_total: true,
        ..Setup::PLAIN
    };
    let events = [(116, Release), (160, MachineBecomes(2, Frozen)), (276, ChangeAddress(8))];
    assert_passes(&storm(9739, setup, &events, (279, 270)), FEATURE_LEVEL);
}

#[test]
fn broken_machines_stay_out_while_readings_are_lost() {
    let setup = Setup { max: 4, balancers: 2, has_jobs: true, drains_releases: true, ..Setup::PLAIN };
    let events = [
        (0, Load(227)),
        (41, Release),
        (69, Cordon(4, 86)),
        (99, LoseReadings(49)),
        (122, Load(499)),
        (139, MachineBecomes(7, FailsUnderTraffic)),
        (141, MachineBecomes(11, Failing)),
        (151, HoldSize(2, 40)),
        (156, NewMachinesAre(Failing)),
        (158, HoldSize(4, 50)),
        (180, Load(201)),
        (202, LoseReadings(11)),
        (239, MachineBecomes(6, NotStarted)),
    ];
    assert_passes(&storm(9861, setup, &events, (298, 30)), FEATURE_LEVEL);
}

#[test]
fn a_new_machine_that_lacks_the_series_and_loses_ssh_is_not_listed() {
    let setup = Setup {
        supply: Supply::Pool,
        balancers: 2,
        health_check: Some(APP_HAS_ERRORS),
        drains_releases: true,
        ..Setup::PLAIN
    };
    let events = [
        (24, NewMachinesAre(NotStarted)),
        (44, ReplaceBalancer(3)),
        (50, HoldSize(5, 88)),
        (67, LoseSsh(Machines { first: 2, count: 2 }, 115)),
        (68, Load(114)),
    ];
    assert_safe(&storm(199, setup, &events, (121, 30)), FEATURE_LEVEL);
}

#[test]
fn a_new_machine_without_any_reading_is_not_listed() {
    let setup = Setup { balancers: 2, health_check: Some(APP_OR_READING_IS_DOWN), ..Setup::PLAIN };
    let events = [
        (7, NewMachinesAre(Failing)),
        (82, DisturbPlans(12)),
        (95, LoseSsh(Machines { first: 6, count: 4 }, 28)),
        (101, LoseReadings(41)),
        (106, Cordon(10, 99)),
        (144, Load(139)),
        (151, MachineBecomes(0, NotStarted)),
    ];
    assert_safe(&storm(212, setup, &events, (291, 210)), FEATURE_LEVEL);
}

#[test]
fn a_restore_leaves_no_machine_that_was_being_set_up() {
    let setup =
        Setup { balancers: 2, health_check: Some(APP_HAS_ERRORS), drains_releases: true, ..Setup::PLAIN };
    let events = [
        (1, LoseSsh(Machines { first: 8, count: 4 }, 88)),
        (28, Backup),
        (32, NewMachinesAre(NotStarted)),
        (188, HoldSize(5, 43)),
        (264, Restore { reclaim_after: 20 }),
    ];
    assert_safe(&storm(310, setup, &events, (275, 270)), FEATURE_LEVEL);
}

#[test]
fn a_host_that_is_renamed_in_its_batch_stays_out() {
    let setup = Setup {
        supply: Supply::Inventory,
        balancers: 2,
        health_check: None,
        has_jobs: true,
        drains_releases: true,
        ..Setup::PLAIN
    };
    let events = [(0, Load(509)), (28, Load(31)), (175, Release), (192, Rename(11))];
    assert_safe(&storm(403, setup, &events, (262, 30)), FEATURE_LEVEL);
}

#[test]
fn a_host_that_fails_while_the_balancer_refuses_it_is_not_listed_again() {
    let setup = Setup {
        min: 0,
        health_check: Some(APP_HAS_ERRORS),
        scales_by_total: true,
        drains_releases: true,
        ..Setup::PLAIN
    };
    let events = [
        (0, Load(289)),
        (14, NewMachinesAre(NotStarted)),
        (24, MachineBecomes(0, Failing)),
        (28, MachineBecomes(4, Failing)),
        (34, MachineBecomes(2, Frozen)),
        (38, Renew { batch: 1 }),
        (61, BalancerRefuses(3, 22)),
    ];
    assert_safe(&storm(940, setup, &events, (143, 30)), FEATURE_LEVEL);
}

#[test]
fn a_broken_host_does_not_return_beside_hosts_without_readings() {
    let setup = Setup {
        supply: Supply::Inventory,
        min: 0,
        max: 4,
        health_check: Some(APP_OR_READING_IS_DOWN),
        scales_by_total: true,
        drains_releases: true,
        ..Setup::PLAIN
    };
    let events = [(67, MachineBecomes(6, Failing)), (238, BreakCounter(Machines { first: 3, count: 3 }, 97))];
    assert_safe(&storm(976, setup, &events, (284, 90)), FEATURE_LEVEL);
}

#[test]
fn a_restored_machine_whose_application_never_started_is_replaced() {
    let setup = Setup { min: 1, max: 4, has_jobs: true, ..Setup::PLAIN };
    let events = [
        (1, Backup),
        (14, NewMachinesAre(NotStarted)),
        (24, MachineBecomes(10, Frozen)),
        (39, Cordon(5, 77)),
        (97, Load(429)),
        (106, Restore { reclaim_after: 20 }),
    ];
    assert_safe(&storm(1043, setup, &events, (120, 90)), FEATURE_LEVEL);
}

#[test]
fn a_release_drains_the_broken_host_before_the_overloaded_one() {
    let setup = Setup { min: 1, max: 4, balancers: 2, drains_releases: true, ..Setup::PLAIN };
    let events = [(12, MachineBecomes(3, Failing)), (78, Load(180)), (88, Release)];
    assert_safe(&storm(9916, setup, &events, (148, 150)), FEATURE_LEVEL);
}

#[test]
fn a_renewal_keeps_a_silent_machine_until_the_load_is_known() {
    let setup =
        Setup { min: 1, max: 6, balancers: 2, health_check: None, drains_releases: true, ..Setup::PLAIN };
    let events = [(0, Load(350)), (3, CutOff(88)), (27, Renew { batch: 2 })];
    assert_safe(&storm(5780, setup, &events, (284, 330)), FEATURE_LEVEL);
}

#[test]
fn a_backup_from_before_the_first_list_brings_no_broken_machine_into_it() {
    let setup = Setup { min: 0, scales_by_total: true, ..Setup::PLAIN };
    let events = [
        (0, Load(299)),
        (15, Backup),
        (25, Renew { batch: 1 }),
        (39, NewMachinesAre(NotStarted)),
        (180, Restore { reclaim_after: 0 }),
    ];
    assert_safe(&storm(1513, setup, &events, (248, 150)), FEATURE_LEVEL);
}

#[test]
fn a_restored_machine_that_was_silent_and_never_starts_is_replaced() {
    let setup = Setup { max: 6, balancers: 2, ..Setup::PLAIN };
    let events = [
        (8, Backup),
        (34, Release),
        (91, MachineBecomes(5, FailsUnderTraffic)),
        (124, NewMachinesAre(NotStarted)),
        (134, Load(339)),
        (156, Restore { reclaim_after: 90 }),
        (170, CutOff(20)),
    ];
    assert_safe(&storm(30104, setup, &events, (210, 270)), FEATURE_LEVEL);
}

#[test]
fn a_machine_that_has_recovered_is_deleted_only_when_it_is_idle() {
    let setup = Setup {
        min: 0,
        max: 6,
        balancers: 2,
        health_check: Some(APP_HAS_ERRORS),
        scales_by_total: true,
        has_jobs: true,
        ..Setup::PLAIN
    };
    let events = [
        (0, Load(227)),
        (17, MachineBecomes(3, NotStarted)),
        (21, Release),
        (35, Load(170)),
        (52, Cordon(2, 119)),
        (69, Load(264)),
    ];
    assert_safe(&storm(31126, setup, &events, (205, 90)), FEATURE_LEVEL);
}

#[test]
fn a_machine_is_not_deleted_while_it_is_recalled() {
    let setup = Setup { max: 6, health_check: Some(APP_HAS_ERRORS), ..Setup::PLAIN };
    let events = [
        (55, ReplaceBalancer(9)),
        (57, NewMachinesAre(NotStarted)),
        (89, MachineBecomes(2, Frozen)),
        (128, Load(118)),
    ];
    assert_safe(&storm(31330, setup, &events, (136, 30)), FEATURE_LEVEL);
}

#[test]
fn an_untried_machine_does_not_join_one_that_is_listed_as_the_last_resort() {
    let setup = Setup {
        min: 1,
        max: 4,
        balancers: 2,
        health_check: Some(APP_HAS_ERRORS),
        scales_by_total: true,
        ..Setup::PLAIN
    };
    let events = [
        (4, Cordon(0, 117)),
        (21, BreakCounter(Machines { first: 7, count: 1 }, 113)),
        (27, HoldSize(1, 44)),
        (70, Release),
        (72, NewMachinesAre(NotStarted)),
    ];
    assert_safe(&storm(31443, setup, &events, (186, 210)), FEATURE_LEVEL);
}
