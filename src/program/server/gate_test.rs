#![allow(clippy::unwrap_used)]
use std::path::Path;
use std::sync::Arc;

use rscaler_model::PeerRole;
use rscaler_replication::peer::{Peer, PeerConfig};
use rscaler_state::testing::Driver;
use tokio::time::timeout;

use super::*;

const OLD: u16 = rscaler_model::level::FIRST;
const DEADLINE: Duration = Duration::from_secs(60);

/// A log below the previous release's level, with peers of these levels.
fn plane(levels: &[u16]) -> Driver {
    let mut driver = Driver::at_level(OLD, levels.len() as u64);
    for (peer, &feature_level) in (1..).map(PeerId).zip(levels) {
        let peer_addr = "127.0.0.1:7000".to_string();
        driver.apply(Command::AnnouncePeer { peer, peer_addr, feature_level }).unwrap();
    }
    driver
}

/// Parses one letter for each peer: a `v`oter, a `d`ead voter, a `l`earner, or a peer that is being `p`romoted.
fn members(roles: &str) -> Vec<Member> {
    let member = |(peer, role)| Member {
        peer: PeerId(peer),
        addr: String::new(),
        voter: matches!(role, 'v' | 'd'),
        is_counted: role != 'l',
        answers: role != 'd',
        last_log: None,
        applied: None,
        refuses: None,
    };
    (1..).zip(roles.chars()).map(member).collect()
}

#[test]
fn the_level_is_raised_only_if_the_remaining_voters_are_a_majority() {
    const NEW: u16 = FEATURE_LEVEL;
    let table: &[(&str, &[u16], &str, Step)] = &[
        ("a new or restored control plane", &[NEW], "v", Step::Raise(NEW)),
        ("all peers are upgraded", &[NEW, NEW, NEW], "vvd", Step::Raise(NEW)),
        ("one peer is left out", &[NEW, NEW, OLD], "vvd", Step::Raise(PREVIOUS_RELEASE)),
        ("the previous release counts", &[NEW, PREVIOUS_RELEASE, OLD], "vvd", Step::Raise(PREVIOUS_RELEASE)),
        ("an old learner", &[NEW, OLD], "vl", Step::Raise(PREVIOUS_RELEASE)),
        ("the first of three", &[NEW, OLD, OLD], "vvd", Step::Follow(PeerId(2))),
        ("half of the voters", &[NEW, OLD], "vv", Step::Follow(PeerId(2))),
        ("new learners", &[NEW, OLD, NEW, NEW], "vvll", Step::Follow(PeerId(2))),
        ("a change of the membership", &[NEW, NEW, OLD, OLD], "vvvp", Step::Follow(PeerId(3))),
        ("the others are stopped", &[NEW, OLD, OLD], "vdd", Step::Wait),
        ("this peer has not announced its level yet", &[OLD], "v", Step::Wait),
    ];
    for (name, levels, roles, expected) in table {
        assert_eq!(next_step(&plane(levels).state, &members(roles), PeerId(1)), *expected, "{name}");
    }
    assert_eq!(next_step(&State::new(), &[], PeerId(1)), Step::Wait, "a joining peer");
}

#[test]
fn the_reason_names_the_other_peers_that_are_too_old() {
    let reason = reason(&plane(&[OLD, OLD, PREVIOUS_RELEASE, OLD]).state, PeerId(1));
    assert!(reason.contains("peer2, peer4 last ran an older release: stop all peers"), "{reason}");
}

fn config(root: &Path, name: &str, feature_level: u16) -> PeerConfig {
    PeerConfig {
        feature_level,
        ..PeerConfig::new(root.join(name), name, "127.0.0.1:0", "http://127.0.0.1:1")
    }
}

fn handle_of(peer: &Peer) -> Handle {
    peer.handle(Arc::new(peer.blocks().clone()))
}

async fn join(leader: &Peer, config: PeerConfig) -> Peer {
    let token = leader.create_join_token(DEADLINE, PeerRole::Voter).await.unwrap();
    let peer = Peer::join(config, &token, leader.addr()).await.unwrap();
    let handle = handle_of(leader);
    let voting = async {
        while !handle.members().await.iter().any(|member| member.peer == peer.identity().peer && member.voter)
        {
            sleep(POLL_INTERVAL).await;
        }
    };
    timeout(DEADLINE, voting).await.unwrap();
    peer
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_peer_leaves_the_work_to_an_old_one_until_a_majority_is_new() {
    let root = tempfile::tempdir().unwrap();
    let first = Peer::bootstrap(config(root.path(), "p1", FEATURE_LEVEL)).await.unwrap();
    let old = join(&first, config(root.path(), "p2", OLD)).await;
    let handle = handle_of(&first);
    let status = watch::Sender::new(String::new());
    let mut leadership = handle.leadership();
    tokio::select! {
        biased;
        () = wait(&handle, &status) => panic!("half of the voters are too old"),
        led = timeout(DEADLINE, leadership.wait_for(|now| now.leader == Some(PeerId(2)))) => drop(led.unwrap()),
    }
    assert!(status.borrow().contains("p2 last ran an older release"), "{}", *status.borrow());
    assert!(!handle.read(is_open));

    let third = join(&old, config(root.path(), "p3", FEATURE_LEVEL)).await;
    timeout(DEADLINE, wait(&handle, &status)).await.unwrap();
    assert_eq!(handle.read(State::level_in_log), PREVIOUS_RELEASE);
    // The old peer no longer holds back commands of an older level, but it still holds back those of the newest.
    let settings = Box::new(handle.read(|state| state.settings().clone()));
    handle.submit(Actor::System, Command::PutSettings { settings, version: None }).await.unwrap();
    let refused =
        handle.submit(Actor::System, Command::UseLevel(FEATURE_LEVEL)).await.unwrap_err().to_string();
    assert!(refused.contains("peer p2 has to be upgraded first"), "{refused}");
    for peer in [first, old, third] {
        peer.shutdown(Duration::ZERO).await;
    }
}
