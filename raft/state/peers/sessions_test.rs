#![allow(clippy::unwrap_used)]

use std::time::Duration;

use crate::STALL_GRACE;
use crate::testing::*;
use rscaler_command::{
    CheckBatch, CheckReport, Command, EndingResult, Progress, Proposal, RejectionKind, Reply, StartStep, What,
};
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::*;

fn homes(driver: &Driver) -> Vec<u64> {
    driver.state.assignments().map(|(_, assignment)| assignment.peer.0).collect()
}

fn renewal(driver: &Driver, peer: PeerId, epoch: u64) -> Command {
    Command::RenewSession { peer, epoch, wall: driver.state.clock().wall }
}

#[test]
fn a_session_lives_as_long_as_it_is_renewed() {
    let mut driver = Driver::with_peers(1);
    driver.pass(10_000);
    assert!(driver.state.session(PeerId(1)).is_some());
    let renew = renewal(&driver, PeerId(1), 1);
    driver.apply(renew).unwrap();
    driver.alive.clear();
    driver.pass(1_999);
    assert!(driver.state.session(PeerId(1)).is_some());
    driver.pass(1);
    assert!(driver.state.session(PeerId(1)).is_none());
    let late = renewal(&driver, PeerId(1), 1);
    assert_eq!(driver.apply(late).unwrap_err().kind, RejectionKind::Stale);
    assert_eq!(
        driver.events(|kind| matches!(kind, EventKind::PeerLost(_))).len(),
        0,
        "it may only have stalled"
    );
    driver.pass(STALL_GRACE.as_millis() as i64);
    assert_eq!(driver.events(|kind| matches!(kind, EventKind::PeerLost(_))).len(), 1);
}

#[test]
fn a_process_that_starts_again_is_another_session() {
    let mut driver = Driver::with_peers(1);
    assert_eq!(driver.open(1, 1), 1, "the same process asks twice");
    assert_eq!(driver.open(1, 2), 2);
    let old = renewal(&driver, PeerId(1), 1);
    assert_eq!(driver.apply(old).unwrap_err().kind, RejectionKind::Stale);
    let stranger = Command::OpenSession {
        peer: PeerId(9),
        boot: 1,
        capabilities: Capabilities::default(),
        api_url: String::new(),
        wall: driver.state.clock().wall,
    };
    assert_eq!(driver.apply(stranger).unwrap_err().kind, RejectionKind::NotFound);
}

#[test]
fn what_a_session_was_replaced_for_is_reported_as_it_was() {
    let process = |number: u128, session: u128| number << 64 | session;
    for (name, next, expected) in [
        ("the same process", process(7, 2), "could not renew"),
        ("another process", process(8, 2), "started again"),
    ] {
        let mut driver = Driver::with_peers(1);
        driver.open(1, process(7, 1));
        driver.fleet(&["web01"]);
        driver.run_on_web(command(|_| ()));
        driver.begin(1);
        driver.open(1, next);
        let lost = driver.task(1).lost_attempt().unwrap();
        assert!(lost.reason.as_ref().unwrap().contains(expected), "{name}: {:?}", lost.reason);
    }
}

#[test]
fn nodes_are_spread_and_a_lost_peers_nodes_go_to_others_under_a_new_epoch() {
    let mut driver = Driver::with_peers(3);
    driver.fleet(&["web01", "web02", "web03", "web04", "web05", "web06"]);
    let mut counts = homes(&driver);
    counts.sort_unstable();
    assert_eq!(counts, [1, 1, 2, 2, 3, 3]);
    let before: Vec<_> = driver.state.assignments().map(|(n, a)| (n.clone(), a)).collect();
    driver.alive.remove(&PeerId(2));
    driver.pass(2_000);
    assert!(!homes(&driver).contains(&2));
    for (node, was) in before {
        let now = driver.state.assignment(&node).unwrap();
        assert_eq!(was.peer == PeerId(2), now.epoch > was.epoch, "{node}: only what has to move moves");
    }
}

#[test]
fn samples_under_an_older_assignment_are_refused() {
    let mut driver = Driver::with_peers(2);
    driver.fleet(&["web01"]);
    let old = driver.state.assignment(&name("web01")).unwrap();
    let batch = |epoch| {
        let Command::Samples(mut batch) = pushed(&[("web01", 1, 1.0)]) else { unreachable!() };
        batch.source = rscaler_command::SampleSource::Collector { node: name("web01"), epoch };
        Command::Samples(batch)
    };
    driver.apply(batch(old.epoch)).unwrap();
    driver.alive.remove(&old.peer);
    driver.pass(3_000);
    assert_ne!(driver.state.assignment(&name("web01")).unwrap().peer, old.peer);
    assert_eq!(driver.apply(batch(old.epoch)).unwrap_err().kind, RejectionKind::Stale);
}

#[test]
fn a_node_that_is_back_with_another_key_is_an_event_beside_its_absence() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    let epoch = driver.state.assignment(&name("web01")).unwrap().epoch;
    let mut report = |failure: Option<(FailureKind, &str)>| {
        let report = CheckReport {
            counter: name("load1"),
            at: Timestamp(BEGIN * 1000),
            failures: u32::from(failure.is_some()),
            failure: failure.map(|(kind, why)| (kind, why.to_string())),
            output: None,
            facts: Default::default(),
        };
        let batch = CheckBatch { node: name("web01"), epoch, reports: vec![report] };
        driver.apply(Command::Checks(batch)).unwrap();
        driver.events(|kind| matches!(kind, EventKind::NodeReachability(_)))
    };
    assert_eq!(report(None).len(), 0);
    assert_eq!(report(Some((FailureKind::Unreachable, "gone"))).len(), 1);
    assert_eq!(report(Some((FailureKind::Unreachable, "still gone"))).len(), 1);
    let events = report(Some((FailureKind::HostKey, "its key has changed")));
    assert_eq!(events.len(), 2);
    assert!(events[1].contains("its key has changed"), "{events:?}");
    assert_eq!(report(Some((FailureKind::HostKey, "its key has changed"))).len(), 2);
    assert_eq!(report(None).last().unwrap(), "node `web01` is collected again");
}

#[test]
fn a_new_leader_gives_every_session_one_full_life_and_no_second() {
    let mut driver = Driver::with_peers(1);
    driver.alive.clear();
    let tick = |driver: &mut Driver, first, delta_ms| {
        let wall = driver.state.clock().wall;
        driver.apply(Command::Tick { term: 1, first, delta_ms, wall }).unwrap();
    };
    tick(&mut driver, false, 1_500);
    tick(&mut driver, true, 0);
    tick(&mut driver, false, 1_500);
    assert!(driver.state.session(PeerId(1)).is_some(), "1.5 s of its second life");
    tick(&mut driver, true, 0);
    tick(&mut driver, false, 500);
    assert!(driver.state.session(PeerId(1)).is_none(), "elections alone keep nobody alive");
}

#[test]
fn one_tick_moves_the_clock_by_two_seconds_at_most_and_the_wall_clock_never_back() {
    let mut driver = Driver::new();
    let elapsed = driver.state.clock().elapsed;
    driver.apply(Command::Tick { term: 1, first: false, delta_ms: 3_600_000, wall: Timestamp(5) }).unwrap();
    assert_eq!(driver.state.clock().elapsed.since(elapsed), secs(2));
    assert_eq!(driver.state.clock().wall, Timestamp(BEGIN * 1000));
}

#[test]
fn a_draining_peer_gets_no_new_work_and_keeps_what_it_has() {
    let mut driver = Driver::with_peers(2);
    driver.fleet(&["web01"]);
    driver.run_on_web(command(|_| ()));
    driver.begin(1);
    let executor = driver.task(1).executor.unwrap();
    driver
        .apply(Command::CloseSession { peer: executor.peer, epoch: executor.session, draining: true })
        .unwrap();
    assert_ne!(driver.state.assignment(&name("web01")).unwrap().peer, executor.peer);
    driver.run_on_web(command(|_| ()));
    assert_ne!(driver.task(2).executor.unwrap().peer, executor.peer);
    driver.finish(1, EndingResult::Succeeded);
    assert_eq!(driver.task(1).state, TaskState::Succeeded);
}

#[test]
fn a_drained_peer_gets_no_new_work_whatever_session_it_has_until_it_is_told_to() {
    let mut driver = Driver::with_peers(2);
    driver.fleet(&["web01", "web02"]);
    driver.run_on_web(command(|_| ()));
    let drain = |driver: &mut Driver, peer, drain| {
        driver.apply(Command::DrainPeer { peer: PeerId(peer), drain }).unwrap();
    };
    let running = driver.task(1).executor.unwrap();
    driver.begin(1);
    drain(&mut driver, running.peer.0, true);
    assert!(!homes(&driver).contains(&running.peer.0), "its nodes are collected by the other");
    assert_eq!(driver.task(1).executor, Some(running), "what it runs goes on");
    driver.restart();
    driver.open(running.peer.0, 77);
    driver.run_on_web(command(|_| ()));
    let given: Vec<u64> = driver.state.open_tasks().filter_map(|t| t.executor).map(|e| e.peer.0).collect();
    assert!(!given.is_empty() && !given.contains(&running.peer.0), "{given:?}");

    // If no other peer is left, even a drained peer gets work.
    let other = 3 - running.peer.0;
    driver.alive.remove(&PeerId(other));
    driver.pass(2_000);
    assert_eq!(homes(&driver), [running.peer.0; 2]);
    driver.open(other, 78);
    assert_eq!(homes(&driver), [other; 2]);
    drain(&mut driver, running.peer.0, false);
    assert_ne!(homes(&driver)[0], homes(&driver)[1]);
    let unknown = Command::DrainPeer { peer: PeerId(9), drain: true };
    assert_eq!(driver.apply(unknown).unwrap_err().kind, RejectionKind::NotFound);
}

#[test]
fn a_peer_that_stops_hands_its_work_over_at_once() {
    let mut driver = Driver::with_peers(2);
    driver.fleet(&["web01"]);
    driver.run_on_web(command(|_| ()));
    let first = driver.task(1).executor.unwrap();
    driver.alive.remove(&first.peer);
    let command = Command::CloseSession { peer: first.peer, epoch: first.session, draining: false };
    driver.propose(Proposal { request: None, origin: Actor::Peer(first.peer).into(), command }).unwrap();
    let second = driver.task(1).executor.unwrap();
    assert_ne!(second.peer, first.peer);
    assert_eq!((driver.task(1).attempt, driver.task(1).state), (2, TaskState::Assigned));
    assert!(!driver.report_as(1, 1, first.session, Progress::Started), "the first has no say any more");
}

#[test]
fn without_the_capability_nobody_collects() {
    let mut driver = Driver::new();
    driver.admit(1);
    driver.open_with(1, 1, Capabilities { tasks_max: 8, ..Capabilities::default() });
    driver.fleet(&["web01"]);
    assert!(driver.state.assignment(&name("web01")).is_none());
    driver.open(1, 2);
    assert!(driver.state.assignment(&name("web01")).is_some());
    driver.put("web01", node_with("web", None));
    assert!(driver.state.assignment(&name("web01")).is_none(), "fed by pushed samples only");
}

#[test]
fn join_tokens_are_good_for_one_peer_and_for_a_while() {
    let mut driver = Driver::with_peers(1);
    let admit = |token: u8, name: u8, key: u8| Command::AdmitPeer {
        token: Some([token; 32]),
        name: format!("joins{name}"),
        peer_addr: String::new(),
        api_url: String::new(),
        key: Fingerprint([key; 32]),
        feature_level: FEATURE_LEVEL,
    };
    let token = |hash: u8| join_token([hash; 32], 5_000, PeerRole::Learner);
    driver.apply(token(7)).unwrap();
    assert_eq!(driver.apply(admit(7, 7, 7)), Ok(Reply::Peer(PeerId(2))));
    assert_eq!(driver.state.peer(PeerId(2)).unwrap().role, PeerRole::Learner);
    assert_eq!(driver.apply(admit(7, 7, 7)), Ok(Reply::Peer(PeerId(2))), "the first answer was lost");
    driver.apply(token(8)).unwrap();
    for (why, taken) in [
        ("it was used by another key", admit(7, 7, 8)),
        ("and under another name", admit(7, 8, 7)),
        ("the name is taken", admit(8, 7, 8)),
        ("the key is taken", admit(8, 8, 7)),
    ] {
        assert_eq!(driver.apply(taken).unwrap_err().kind, RejectionKind::Conflict, "{why}");
    }
    driver.pass(5_000);
    assert_eq!(driver.apply(admit(8, 8, 8)).unwrap_err().kind, RejectionKind::NotFound, "it ran out");
    driver.apply(token(9)).unwrap();
    driver.apply(Command::RemovePeer(PeerId(2))).unwrap();
    assert_eq!(driver.apply(admit(9, 9, 9)).unwrap_err().kind, RejectionKind::NotFound, "peer 2 knew it");
    assert_eq!(driver.apply(Command::RemovePeer(PeerId(1))).unwrap_err().kind, RejectionKind::Conflict);
}

#[test]
fn a_removed_peer_keeps_its_tasks_until_its_session_runs_out() {
    let mut driver = Driver::with_peers(2);
    driver.fleet(&["web01"]);
    driver.run_on_web(command(|action| action.on_executor_loss = OnExecutorLoss::Retry));
    driver.begin(1);
    let before = driver.task(1).executor.unwrap();
    driver.apply(Command::RemovePeer(before.peer)).unwrap();
    driver.alive.remove(&before.peer);
    let renew = renewal(&driver, before.peer, before.session);
    assert_eq!(driver.apply(renew).unwrap_err().kind, RejectionKind::Stale);
    assert!(!homes(&driver).contains(&before.peer.0), "its nodes are collected by others at once");
    driver.pass(1_999);
    assert_eq!(driver.task(1).executor.map(|executor| executor.session), Some(before.session));
    driver.pass(1);
    assert!(driver.state.session(before.peer).is_none());
    let after = driver.task(1).executor.unwrap();
    assert_ne!(after.peer, before.peer);
    assert_eq!(driver.events(|kind| matches!(kind, EventKind::PeerLost(_))).len(), 0);
}

#[test]
fn a_removed_peer_is_refused_and_its_number_not_used_again() {
    let mut driver = Driver::with_peers(2);
    driver.alive.remove(&PeerId(2));
    driver.apply(join_token([1; 32], 1000, PeerRole::Voter)).unwrap();
    driver.apply(Command::RemovePeer(PeerId(2))).unwrap();
    driver.restart();
    let again = Command::AdmitPeer {
        token: Some([1; 32]),
        name: "peer2".to_string(),
        peer_addr: String::new(),
        api_url: String::new(),
        key: Fingerprint([2; 32]),
        feature_level: FEATURE_LEVEL,
    };
    let cancelled = driver.apply(again.clone()).unwrap_err();
    assert!(cancelled.message.contains("a peer was removed since it was made"), "{}", cancelled.message);
    driver.apply(join_token([1; 32], 1000, PeerRole::Voter)).unwrap();
    assert_eq!(driver.apply(again), Ok(Reply::Peer(PeerId(3))));
}

#[test]
fn a_restored_control_plane_does_not_run_again_what_was_going_on() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    let on = Scope { cluster: Some(name("web")), node: None };
    let step = || StartStep {
        what: What::Named(name("tidy")),
        target: Target::Cluster,
        on_failure: OnFailure::Stop,
        with: Default::default(),
    };
    for _ in 0..6 {
        driver.start(on.clone(), vec![step(), step()]);
    }
    assert_eq!(driver.state.open_tasks().count(), 6);
    driver.state.refound(driver.index, founder(1));
    assert_eq!(driver.state.open_tasks().count(), 0);
    for run in driver.state.runs_before(None) {
        assert_eq!(run.state, RunState::Cancelled);
        assert!(run.reason.as_ref().unwrap().contains("when the backup was made"), "{run:?}");
    }
    let event = driver.state.events_before(None).next().unwrap();
    assert_eq!(event.at, founder(1).joined, "it is restored now, not when the backup was made");
    assert!(driver.state.clock().wall >= founder(1).joined, "and so is what comes next");
}

#[test]
fn a_survivor_records_that_it_goes_on_alone_at_the_time_of_that() {
    let mut driver = Driver::with_peers(3);
    let now = driver.state.clock().wall + Duration::from_secs(9 * 3600);
    driver.apply(Command::GoOnAlone { newest_key: 1, wall: now }).unwrap();
    for peer in [2, 3] {
        driver.apply(Command::RemovePeer(PeerId(peer))).unwrap();
    }
    let times: Vec<Timestamp> = driver.state.events_before(None).take(3).map(|event| event.at).collect();
    assert_eq!(times, [now; 3]);
}

#[test]
fn a_tick_of_a_leader_that_is_no_longer_moves_nothing() {
    let mut driver = Driver::with_peers(1);
    let wall = driver.state.clock().wall;
    let tick = |term| Command::Tick { term, first: false, delta_ms: 100, wall };
    driver.apply(tick(7)).unwrap();
    let before = driver.state.clock();
    assert_eq!(driver.apply(tick(6)).unwrap_err().kind, RejectionKind::Stale);
    assert_eq!(driver.state.clock(), before);

    driver.state.refound(driver.index, founder(1));
    driver.apply(tick(1)).unwrap();
    assert!(driver.state.clock().elapsed > before.elapsed, "a restored control plane begins with term 1");
}
