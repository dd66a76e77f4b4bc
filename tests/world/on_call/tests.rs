//! A bad week on call, in which each real cause pages once, and seeds that mix outages with failing routes.

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use super::fleet::Destination::{self, Chat, Pager};
use super::fleet::Event::{self, *};
use super::fleet::{BASTION, Fleet, Plugin};
use super::oracle::{END_NOTIFIED_WITHIN, Message, Oracle, Outage, Rule};
use super::peers::PEERS;
use super::{INTERVAL, play};
use crate::Seconds;
use crate::tests::chosen_seeds;

/// The trigger `reboot` ignores a host that it has not known for ten minutes.
const KNOWN: Seconds = 630;

#[test]
#[ignore = "slow"]
fn a_host_dies_and_returns() {
    assert_eq!(play(2, &[(30, Die("web01")), (300, Return("web01"))], 500), Ok(1));
}

#[test]
#[ignore = "slow"]
fn a_dead_host_misses_a_slow_check() {
    assert_eq!(play(1, &[(400, Die("web01")), (700, Return("web01"))], 1000), Ok(1));
}

#[test]
#[ignore = "slow"]
fn a_switch_fails() {
    assert_eq!(play(20, &[(30, Die("web")), (300, Return("web"))], 500), Ok(1));
}

#[test]
#[ignore = "slow"]
fn the_bastion_dies() {
    assert_eq!(play(20, &[(30, Die(BASTION)), (300, Return(BASTION))], 500), Ok(1));
}

#[test]
#[ignore = "slow"]
fn the_muted_bastion_dies() {
    assert_eq!(play(20, &[(20, Mute(BASTION)), (30, Die(BASTION)), (300, Return(BASTION))], 500), Ok(0));
}

#[test]
#[ignore = "slow"]
fn one_peer_loses_the_hosts() {
    assert_eq!(
        play(6, &[(30, Cut(&PEERS[..1], Destination::Fleet)), (550, Reconnect(Destination::Fleet))], 750),
        Ok(0)
    );
}

#[test]
#[ignore = "slow"]
fn two_peers_lose_the_pager() {
    assert_eq!(play(1, &[(20, Cut(&PEERS[..2], Pager)), (30, Die("web01"))], 250), Ok(1));
}

#[test]
#[ignore = "slow"]
fn all_peers_lose_the_network() {
    assert_eq!(play(2, &network_outage(), 1950), Ok(0));
}

#[test]
#[ignore = "slow"]
fn a_site_fails_nine_probes_in_ten() {
    assert_eq!(play(1, &[(30, ShopFails(9)), (800, ShopFails(0))], 1000), Ok(1));
}

#[test]
#[ignore = "slow"]
fn a_site_fails_three_probes_in_ten() {
    assert_eq!(play(1, &[(30, ShopFails(3))], 800), Ok(0));
}

#[test]
#[ignore = "slow"]
fn warning_and_critical_alternate() {
    assert_eq!(play(1, &alternating_raid(), 1400), Ok(1));
}

#[test]
#[ignore = "slow"]
fn a_host_with_a_warning_dies() {
    assert_eq!(
        play(1, &[(30, Raid("web01", Plugin::Warning)), (300, Die("web01")), (600, Return("web01"))], 850),
        Ok(1)
    );
}

#[test]
#[ignore = "slow"]
fn a_dead_host_is_deleted() {
    assert_eq!(play(2, &[(30, Die("web01")), (300, Delete("web01"))], 500), Ok(1));
}

#[test]
#[ignore = "slow"]
fn a_muted_host_reboots() {
    assert_eq!(
        play(
            1,
            &[(KNOWN, Mute("web01")), (640, Die("web01")), (700, Boot("web01")), (705, Unmute("web01"))],
            900
        ),
        Ok(0)
    );
}

#[test]
#[ignore = "slow"]
fn a_cordoned_host_reboots() {
    assert_eq!(
        play(1, &[(KNOWN, Cordon("web01")), (640, Boot("web01")), (645, Uncordon("web01"))], 800),
        Ok(0)
    );
}

#[test]
#[ignore = "slow"]
fn a_step_reboots_a_host() {
    assert_eq!(play(1, &[(KNOWN, StartReboots)], 800), Ok(0));
}

#[test]
#[ignore = "slow"]
fn a_host_crashes_after_its_mute() {
    assert_eq!(play(1, &[(500, Mute("web01")), (600, Unmute("web01")), (KNOWN, Boot("web01"))], 1150), Ok(0));
}

#[test]
#[ignore = "slow"]
fn a_draining_job_restarts_the_hosts() {
    assert_eq!(play(20, &[(KNOWN, StartRestarts)], 1100), Ok(0));
}

#[test]
#[ignore = "slow"]
fn the_pager_is_down_for_48_minutes() {
    assert_eq!(
        play(1, &[(20, Cut(PEERS, Pager)), (30, Die("web01")), (2900, Reconnect(Pager))], 3500),
        Ok(1)
    );
}

#[test]
#[ignore = "slow"]
fn a_host_with_a_full_disk_drops_out() {
    assert_eq!(play(1, &[(30, FillDisk("web01")), (240, Die("web01")), (285, Return("web01"))], 550), Ok(0));
}

#[test]
#[ignore = "slow"]
fn a_full_disk_hangs_and_is_unmounted_beside_an_invalid_text_file() {
    assert_eq!(
        play(
            1,
            &[
                (30, FillDisk("web")),
                (30, BreakTextFile("web")),
                (450, HangDisk("web")),
                (600, UnmountDisk("web"))
            ],
            800
        ),
        Ok(0)
    );
}

#[test]
#[ignore = "slow"]
fn a_schedule_misses_a_dead_host() {
    assert_eq!(play(2, &[(1, AddSchedule), (30, Die("web01")), (600, Return("web01"))], 900), Ok(1));
}

#[test]
#[ignore = "slow"]
fn a_schedule_fails_for_ten_minutes() {
    assert_eq!(play(1, &[(1, AddSchedule), (30, ScriptFails(true)), (630, ScriptFails(false))], 900), Ok(1));
}

#[test]
#[ignore = "slow"]
fn a_queue_depends_on_its_database() {
    assert_eq!(play(1, &[(30, DatabaseFails), (400, DatabaseReturns)], 700), Ok(1));
}

#[test]
#[ignore = "slow"]
fn a_dead_host_is_muted_while_the_pager_is_down() {
    let events = [(20, Cut(PEERS, Pager)), (30, Die("web01")), (250, Mute("web01")), (300, Reconnect(Pager))];
    assert_eq!(play(1, &events, 600), Ok(0));
    assert_eq!(play(1, &[&events[..], &[(500, Unmute("web01"))]].concat(), 1000), Ok(1));
}

#[test]
#[ignore = "slow"]
fn the_raid_of_a_cordoned_host_degrades() {
    assert_eq!(play(2, &[(20, Cordon("web01")), (30, Raid("web01", Plugin::Critical))], 400), Ok(1));
}

#[test]
#[ignore = "slow"]
fn a_wrong_key_is_corrected_before_and_after_the_recovery() {
    let firing = [(20, RevokeKey), (30, Die("web01")), (300, CorrectKey), (400, Return("web01"))];
    assert_eq!(play(1, &firing, 600), Ok(1));
    let recovery = [(30, Die("web01")), (250, RevokeKey), (260, Return("web01")), (450, CorrectKey)];
    assert_eq!(play(1, &recovery, 600), Ok(1));
}

#[test]
#[ignore = "slow"]
fn a_site_pages_only_if_most_peers_get_errors() {
    // The first peer reads the shop.
    for (peers, pages) in [(&PEERS[..2], 1), (&PEERS[1..], 1), (&PEERS[..1], 0), (&PEERS[2..], 0)] {
        assert_eq!(play(1, &[(30, ShopErrs(peers)), (600, ShopErrs(&[]))], 800), Ok(pages), "{peers:?}");
    }
}

fn network_outage() -> Vec<(Seconds, Event)> {
    [Destination::Fleet, Pager, Chat]
        .into_iter()
        .flat_map(|to| [(30, Cut(PEERS, to)), (640, Reconnect(to))])
        .collect()
}

fn alternating_raid() -> Vec<(Seconds, Event)> {
    let mut events = vec![(30, Raid("web01", Plugin::Warning)), (1200, Raid("web01", Plugin::Ok))];
    for round in 0..7 {
        events.push((300 + 120 * round, Raid("web01", Plugin::Critical)));
        events.push((360 + 120 * round, Raid("web01", Plugin::Warning)));
    }
    events
}

/// Each fault happens at most once, so nothing flaps.
fn random_faults(seed: u64) -> Vec<(Seconds, Event)> {
    let mut random = StdRng::seed_from_u64(seed);
    let faults = [
        (Die("web01"), Return("web01")),
        (Die("web02"), Delete("web02")),
        (Raid("web03", Plugin::Critical), Raid("web03", Plugin::Ok)),
        (ShopFails(random.random_range(9..=10)), ShopFails(0)),
        (Cut(&PEERS[..1], Destination::Fleet), Reconnect(Destination::Fleet)),
        (Cut(&PEERS[..random.random_range(1..=PEERS.len())], Pager), Reconnect(Pager)),
        (Cut(&PEERS[random.random_range(0..PEERS.len())..], Chat), Reconnect(Chat)),
        (DatabaseFails, DatabaseReturns),
        (ScriptFails(true), ScriptFails(false)),
        (Mute("web01"), Unmute("web01")),
        (Cordon("web03"), Uncordon("web03")),
        (RevokeKey, CorrectKey),
        (ShopErrs(&PEERS[random.random_range(0..PEERS.len())..]), ShopErrs(&[])),
    ];
    let mut events = vec![(1, AddSchedule)];
    for (fault, repair) in faults {
        if random.random_bool(0.7) {
            let begin: Seconds = random.random_range(30..200);
            let length: Seconds = random.random_range(20..400);
            events.extend([(begin, fault), (begin + length, repair)]);
        }
    }
    events
}

#[test]
#[ignore = "slow"]
fn outages_reach_people_although_routes_fail() {
    for seed in chosen_seeds().unwrap_or(0..3) {
        let events = random_faults(seed);
        let pages = play(4, &events, 1500);
        // A run on the peer without a route fails, and no alert of a host explains that.
        let is_cause = |event: Event| {
            matches!(event, Die(_) | Raid(_, Plugin::Critical) | ShopFails(1..) | ShopErrs([_, ..]))
                || matches!(event, DatabaseFails | ScriptFails(true) | Cut(_, Destination::Fleet))
        };
        let causes = events.iter().filter(|(_, event)| is_cause(*event)).count();
        assert!(
            pages.as_ref().is_ok_and(|pages| *pages <= causes),
            "seed {seed}: {pages:?} after {events:?}"
        );
    }
}

fn first_violation(oracle: &mut Oracle, fleet: &mut Fleet) -> Option<Rule> {
    (0..2 * END_NOTIFIED_WITHIN / INTERVAL).find_map(|_| {
        fleet.now += INTERVAL;
        oracle.watch(fleet).err().map(|violation| violation.rule)
    })
}

fn host_is_down(receiver: Destination) -> Message {
    Message {
        receiver,
        key: String::new(),
        firing: vec![Outage::new("host-down", "web01")],
        is_lasting: true,
    }
}

#[test]
fn the_oracle_finds_a_false_page_a_missing_one_and_a_missing_recovery() {
    let mut fleet = Fleet::new(1);
    let mut oracle = Oracle::default();
    assert_eq!(oracle.accept(0, host_is_down(Pager)).unwrap_err().rule, Rule::ReportsNothingHealthy);
    fleet.change(Die("web01"));
    for receiver in [Pager, Chat] {
        assert_eq!(first_violation(&mut oracle, &mut fleet), Some(Rule::NotifiesEveryOutage));
        oracle.accept(fleet.now, host_is_down(receiver)).unwrap();
    }
    assert_eq!(first_violation(&mut oracle, &mut fleet), None);
    fleet.change(Return("web01"));
    assert_eq!(first_violation(&mut oracle, &mut fleet), Some(Rule::LastWordIsTrue));
}

#[test]
#[ignore = "slow"]
fn a_gap_at_the_bastion_does_not_delay_the_page_for_a_dead_host() {
    let events = [(48, Die("web02")), (163, Cut(&PEERS[..1], Destination::Fleet))];
    assert_eq!(play(4, &events, 250), Ok(1));
}
