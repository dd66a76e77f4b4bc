//! The short tests, which run together with all others.

use std::time::Duration;

use libtest_mimic::{Arguments, Trial};
use reqwest::Method;
use serde_json::json;

use crate::faults::Fault;
use crate::figures::Figures;
use crate::plane::{Plane, Preload, STARTING, wall_ms};
use crate::round::Setup;
use crate::{check_test, net, round, runtime};
use rscaler_test_support::wait::{eventually, until};

const TESTS: &[(&str, fn())] = &[
    ("the_checker_agrees_with_another", check_test::the_checker_agrees_with_another),
    ("every_stale_read_is_found", check_test::every_stale_read_is_found),
    ("a_peer_whose_raft_panics_ends", a_peer_whose_raft_panics_ends),
    ("a_leader_whose_clock_leaps_by_weeks_misleads_nobody", a_leader_whose_clock_leaps_misleads_nobody),
    ("what_was_promised_holds_while_peers_are_killed_and_cut_off", || short(Fault::Mixed, 22, 0)),
    ("what_was_promised_holds_while_power_fails_everywhere", || short(Fault::PowerAll, 10, 0)),
    ("no_task_is_lost_while_peers_stall", || short(Fault::Stall, 8, 0)),
    ("triggers_fire_once_and_at_their_sample_while_leaders_are_killed", || short(Fault::Firings, 10, 60)),
];

/// Lists or runs the selected tests. Returns whether they succeeded.
pub(crate) fn run() -> bool {
    let mut arguments = Arguments::from_args();
    // The tests of one process would share its network namespaces.
    arguments.test_threads = Some(1);
    let trials = TESTS.iter().map(|&(name, test)| {
        Trial::test(name, move || {
            test();
            Ok(())
        })
    });
    !libtest_mimic::run(&arguments, trials.collect()).has_failed()
}

/// A short round with one fault. `triggers` is the number of triggers that should fire.
fn short(fault: Fault, seconds: u64, triggers: usize) {
    if let Err(why) = net::permitted() {
        println!("skipped: network namespaces can not be made here: {why}");
        return;
    }
    let seed = rand::random_range(1..1_000_000);
    let setup = Setup { seed, peers: 3, fault, time: Duration::from_secs(seconds), triggers };
    let mut figures = Figures::default();
    figures.add(runtime().block_on(round::run(setup)));
    println!("{}", figures.table());
    assert_eq!(figures.violations(), 0, "seed {seed}: what is violated stands above");
}

/// If a monotonic clock goes back, openraft panics if its debug assertions are enabled. The peer must then end: it must not
/// continue to answer without taking part in the consensus.
fn a_peer_whose_raft_panics_ends() {
    if let Err(why) = net::permitted() {
        println!("skipped: network namespaces can not be made here: {why}");
        return;
    }
    runtime().block_on(async {
        let mut plane = Plane::start(3, Preload::Shim, None).await;
        let leader = plane.leader().await;
        let follower = plane.others(leader)[0];
        let control = plane.peers[follower].control.as_ref().unwrap();
        if !control.has_clock() {
            println!("skipped: clocks can not be caught here");
            return;
        }
        control.turn_back(2);
        let has_panicked = until("a panic, or a sign that there is none", STARTING, async || {
            let has_panicked = !plane.peers[follower].panics().is_empty();
            if has_panicked || !cfg!(debug_assertions) { Ok(has_panicked) } else { Err(()) }
        });
        if has_panicked.await {
            eventually("the peer ends", STARTING, || plane.peers[follower].has_ended()).await;
            assert!(plane.peers[follower].log_end(200).contains("Raft has stopped"));
        }
    });
}

/// If the leader's clock is wrong, samples with the right time must still be accepted, and the leader must be reported.
fn a_leader_whose_clock_leaps_misleads_nobody() {
    if let Err(why) = net::permitted() {
        println!("skipped: network namespaces can not be made here: {why}");
        return;
    }
    runtime().block_on(async {
        let plane = Plane::start(3, Preload::Shim, None).await;
        let leader = plane.leader().await;
        let control = plane.peers[leader].control.as_ref().unwrap();
        if !control.has_clock() {
            println!("skipped: clocks can not be caught here");
            return;
        }
        for (path, body) in [
            ("clusters", json!({"name": "web"})),
            ("nodes", json!({"name": "web01", "cluster": "web", "hostname": "127.0.0.1"})),
            ("counters", json!({"name": "pushed", "type": "push", "interval": "1s", "clusters": ["web"]})),
        ] {
            plane.ask_any(Method::POST, path, Some(&body)).await.expect("it is made");
        }
        let push = async || {
            let sample = json!({"counter": "pushed", "node": "web01", "t": wall_ms(), "v": 1});
            let pushed = plane.ask_any(Method::POST, "samples", Some(&json!({"samples": [sample]}))).await;
            pushed.map(|pushed| pushed["accepted"].clone())
        };
        let ahead_ms = async || {
            let peers = plane.ask_any(Method::GET, "peers", None).await.unwrap_or_default();
            plane.peers[leader].item_in(&peers).and_then(|peer| peer["clock_ahead_ms"].as_i64())
        };
        assert_eq!(push().await, Some(json!(1)));
        control.set_wall_offset(40 * 86_400);
        until("the wrong clock to be named", STARTING, async || match ahead_ms().await {
            Some(ahead) if (ahead + 1_000_000) / 86_400_000 == 40 => Ok(()),
            other => Err(other),
        })
        .await;
        assert_eq!(push().await, Some(json!(1)), "while it is wrong");
        control.set_wall_offset(0);
        until("the clock to agree again", STARTING, async || ahead_ms().await.map_or(Ok(()), Err)).await;
        assert_eq!(push().await, Some(json!(1)), "once it is right");
    });
}
