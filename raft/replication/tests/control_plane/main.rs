//! Tests of whole control planes: consensus, joining, membership, snapshots, restarts.

#![allow(clippy::unwrap_used)]

mod compact;
mod disk;
mod fleet;
mod largest;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use fleet::{Fleet, GRACE, TIMEOUT, forgetful, has_now, propose, propose_to, propose_within, put, wait_for};
use rscaler_command::payload::Payload;
use rscaler_command::{Change, Command, Expect, Outcome, Proposal, RejectionKind};
use rscaler_handle::EngineError;
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::secrets::join_token;
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_model::secrets::{Keyring, SecretBytes};
use rscaler_model::{
    Actor, Fingerprint, Name, Neighbour, PeerId, PeerRole, RequestId, Secret, Spec, Timestamp,
};
use rscaler_replication::engine::identity;
use rscaler_replication::engine::identity::DataDir;
use rscaler_replication::engine::network::certificate;
use rscaler_replication::engine::network::client::{CallError, Dialer, Lane, Link};
use rscaler_replication::engine::network::frame::GROUP;
use rscaler_replication::engine::network::join;
use rscaler_replication::engine::network::join::Applicant;
use rscaler_replication::engine::network::known_peers::{Keys, KnownPeers};
use rscaler_replication::engine::network::message::Ping;
use rscaler_replication::engine::network::tls::Tls;
use rscaler_replication::peer::{Error, Peer, Stopped, recover, restore, survey};
use tokio::runtime::Handle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

fn other_than(leader: u64) -> u64 {
    (1..=3).find(|number| *number != leader).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_peers_agree_and_go_on_without_their_leader() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    for number in 1..=3 {
        fleet.put(number, &format!("by-{number}")).await.unwrap();
    }
    for reader in 1..=3 {
        for writer in 1..=3 {
            assert!(fleet.has(reader, &format!("by-{writer}")).await, "peer {reader}, written by {writer}");
        }
    }

    let leader = fleet.leader().await;
    fleet.crash(leader);
    let survivor = other_than(leader);
    fleet.put(survivor, "after").await.unwrap();
    let next = fleet.leader().await;
    assert_ne!(next, leader);

    fleet.open(leader).await;
    assert!(fleet.has(leader, "after").await);
    assert!(fleet.has(leader, "by-3").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_writers_on_all_peers_lose_nothing() {
    let fleet = Fleet::start(3, |_| {}).await;
    let begun = Instant::now();
    let writes = (0..300).map(|n| {
        let fleet = &fleet;
        async move { fleet.put(n % 3 + 1, &format!("c{n}")).await.unwrap() }
    });
    futures::future::join_all(writes).await;
    tracing::info!(elapsed_ms = begun.elapsed().as_millis() as u64, "300 writes");
    for reader in 1..=3 {
        for n in 0..300 {
            assert!(fleet.has(reader, &format!("c{n}")).await, "peer {reader} lacks c{n}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_was_acknowledged_survives_the_death_of_a_leader() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let leader = fleet.leader().await;
    let ended = Arc::new(AtomicBool::new(false));
    let writers: Vec<_> = (1..=3)
        .filter(|number| *number != leader)
        .map(|number| {
            let engine = fleet.peer(number).engine();
            let ended = Arc::clone(&ended);
            tokio::spawn(async move {
                let mut acknowledged = Vec::new();
                while !ended.load(Ordering::Relaxed) {
                    let name = format!("w{number}-{}", acknowledged.len());
                    // Retries until the write is known to be committed.
                    propose_to(&engine, put(&name), TIMEOUT).await.unwrap();
                    acknowledged.push(name);
                }
                acknowledged
            })
        })
        .collect();
    let survivor = other_than(leader);
    let written = |fleet: &Fleet| fleet.peer(survivor).replica().applied();
    let begun = written(&fleet);
    wait_for("some writes", || async {
        let now = written(&fleet);
        if now > begun + 50 { Ok(()) } else { Err(format!("{now}")) }
    })
    .await;
    fleet.crash(leader);
    let died = written(&fleet);
    wait_for("writes after the death", || async {
        let now = written(&fleet);
        if now > died + 50 { Ok(()) } else { Err(format!("{now}")) }
    })
    .await;
    ended.store(true, Ordering::Relaxed);
    fleet.open(leader).await;
    for writer in writers {
        for name in writer.await.unwrap() {
            for reader in 1..=3 {
                assert!(fleet.has(reader, &name).await, "peer {reader} lacks {name}");
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_peers_come_back_after_a_stop_and_after_a_crash() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    fleet.put(1, "before").await.unwrap();
    for number in 1..=3 {
        fleet.shutdown(number).await;
    }
    for number in 1..=3 {
        fleet.open(number).await;
    }
    for number in 1..=3 {
        assert!(fleet.has(number, "before").await);
    }
    fleet.put(2, "between").await.unwrap();
    for number in 1..=3 {
        fleet.crash(number);
    }
    for number in 1..=3 {
        fleet.open(number).await;
    }
    fleet.put(3, "after").await.unwrap();
    for number in 1..=3 {
        for name in ["before", "between", "after"] {
            assert!(fleet.has(number, name).await, "peer {number} lacks {name}");
        }
    }
}

/// Waits until peer `number` knows from the state that peer `other` has the entry `index` on its disk.
async fn wait_acknowledged(fleet: &Fleet, number: u64, other: u64, index: u64) {
    wait_for("what the state knows of a disk", || async {
        let last = fleet.peer(number).replica().read(|state| state.acknowledged(PeerId(other)));
        if last.index >= index { Ok(()) } else { Err(last.to_string()) }
    })
    .await;
}

async fn stops_for_what_it_forgot(peer: &Peer) {
    let mut stopped = peer.stopped();
    let why = tokio::time::timeout(TIMEOUT, stopped.wait_for(Option::is_some)).await.unwrap().unwrap();
    let names_the_fix = matches!(&*why, Some(Stopped::Forgot(why)) if why.contains("rscaler peers remove p"));
    assert!(names_the_fix, "{why:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_on_an_older_copy_of_its_disk_stops_and_the_leader_goes_on() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let leader = fleet.leader().await;
    let old = other_than(leader);
    fleet.shutdown(old).await;
    let copy = fleet.copy_disk(old);
    fleet.open(old).await;
    fleet.put(leader, "c0").await.unwrap();
    let written = fleet.peer(leader).replica().applied();
    for n in 1..5 {
        fleet.put(old, &format!("c{n}")).await.unwrap();
    }
    // The two other peers are a majority, so a write does not prove that this one has acknowledged it.
    wait_acknowledged(&fleet, leader, old, written).await;
    fleet.shutdown(old).await;
    fleet.put_back(old, &copy);
    fleet.open(old).await;
    stops_for_what_it_forgot(fleet.peer(old)).await;
    assert!(!has_now(fleet.peer(old), "c4"), "it was let in");
    fleet.shutdown(old).await;
    fleet.put(leader, "after").await.unwrap();
    assert_eq!(fleet.leader().await, leader);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_a_peer_wrote_while_it_led_is_not_forgotten_either() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    fleet.shutdown(3).await;
    let copy = fleet.copy_disk(3);
    fleet.open(3).await;
    fleet.peer(1).engine().transfer_leader(PeerId(3), Instant::now() + TIMEOUT).await.unwrap();
    fleet.put(3, "led").await.unwrap();
    let written = fleet.peer(3).replica().applied();
    wait_acknowledged(&fleet, 1, 3, written).await;
    fleet.shutdown(3).await;
    fleet.put_back(3, &copy);
    fleet.open(3).await;
    stops_for_what_it_forgot(fleet.peer(3)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_copy_of_a_disk_makes_no_majority_without_what_was_acknowledged() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    fleet.shutdown(3).await;
    let copy = fleet.copy_disk(3);
    fleet.open(3).await;
    fleet.put(3, "before").await.unwrap();
    // The leader may answer before peer 3 has applied the write. `written` would then be in the copy, too.
    assert!(fleet.has(3, "before").await);
    let written = fleet.peer(3).replica().applied();
    wait_acknowledged(&fleet, 2, 3, written).await;
    fleet.shutdown(2).await;
    fleet.put(1, "acknowledged").await.unwrap();
    fleet.shutdown(3).await;
    fleet.crash(1);
    fleet.open(2).await;
    fleet.put_back(3, &copy);
    fleet.open(3).await;
    stops_for_what_it_forgot(fleet.peer(3)).await;
    assert!(propose_within(fleet.peer(2), put("lost"), Duration::from_secs(1)).await.is_err());
    assert_ne!(fleet.peer(2).engine().leadership().borrow().leader, Some(PeerId(2)), "nobody elects it");
    fleet.shutdown(3).await;
    fleet.open(1).await;
    assert!(fleet.has(2, "acknowledged").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_stops_in_order_hands_over_first() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let leader = fleet.leader().await;
    let survivor = other_than(leader);
    let mut leadership = fleet.peer(survivor).engine().leadership();
    leadership.mark_unchanged();
    fleet.shutdown(leader).await;
    let now = leadership.borrow_and_update();
    assert!(now.leader.is_some_and(|next| next.0 != leader), "{now:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_goes_where_it_is_sent() {
    let fleet = Fleet::start(3, |_| {}).await;
    for to in [2, 3, 1] {
        // Any peer can be asked: it forwards the request.
        let by = fleet.peer(other_than(to));
        by.engine().transfer_leader(PeerId(to), Instant::now() + TIMEOUT).await.unwrap();
        assert_eq!(fleet.leader().await, to);
        fleet.put(to, &format!("led-by-{to}")).await.unwrap();
    }
    let error = fleet.peer(1).engine().transfer_leader(PeerId(9), Instant::now() + TIMEOUT).await;
    assert!(matches!(&error, Err(EngineError::Refused(why)) if why.contains("not a voter")), "{error:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_goes_to_a_peer_that_has_just_come_back() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let leader = fleet.leader().await;
    let back = other_than(leader);
    fleet.crash(back);
    // When the leader has noticed the absence, it tries to connect only once a second.
    wait_for("its absence to be noticed", || async {
        let members = fleet.peer(leader).engine().members().await;
        let missed = members.iter().any(|member| member.peer == PeerId(back) && !member.answers);
        if missed { Ok(()) } else { Err(format!("{members:?}")) }
    })
    .await;
    fleet.put(leader, "meanwhile").await.unwrap();
    fleet.open(back).await;
    fleet.peer(leader).engine().transfer_leader(PeerId(back), Instant::now() + TIMEOUT).await.unwrap();
    assert_eq!(fleet.leader().await, back);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_peer_knows_how_far_the_others_have_come() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    fleet.put(1, "before").await.unwrap();
    let leader = fleet.leader().await;
    let dead = other_than(leader);
    fleet.crash(dead);
    fleet.put(leader, "after").await.unwrap();
    for number in (1..=3).filter(|number| *number != dead) {
        wait_for("what the leader knows", || async {
            let members = fleet.peer(number).engine().members().await;
            let of = |number: u64| members.iter().find(|member| member.peer == PeerId(number)).unwrap();
            let behind = of(dead).last_log.is_some() && of(dead).last_log < of(leader).last_log;
            let living = members.iter().filter(|member| member.answers);
            let known = living.clone().all(|member| member.last_log.is_some() && member.applied.is_some());
            if behind && known && living.count() == 2 { Ok(()) } else { Err(format!("{members:?}")) }
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_majority_nothing_is_acknowledged() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let leader = fleet.leader().await;
    for number in (1..=3).filter(|number| *number != leader) {
        fleet.crash(number);
    }
    let error = propose_within(fleet.peer(leader), put("lost"), Duration::from_secs(2)).await.unwrap_err();
    assert!(matches!(error, EngineError::Unknown(_)), "{error:?}");
    let error = fleet.peer(leader).engine().read_index(Instant::now() + Duration::from_secs(1)).await;
    assert!(matches!(error, Err(EngineError::Unavailable(_))), "{error:?}");
    // The peer no longer reports that there is a leader.
    let mut leadership = fleet.peer(leader).engine().leadership();
    tokio::time::timeout(TIMEOUT, leadership.wait_for(|now| now.leader.is_none())).await.unwrap().unwrap();
}

fn applicant(name: &str) -> Applicant {
    Applicant {
        name: name.to_string(),
        peer_addr: "127.0.0.1:1".to_string(),
        api_url: "http://127.0.0.1:2".to_string(),
        key: certificate::generate_key().unwrap(),
        feature_level: FEATURE_LEVEL,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_join_token_works_once_and_a_repeated_join_is_the_same_peer() {
    let mut fleet = Fleet::new();
    fleet.bootstrap().await;
    let one = fleet.peer(1);
    let life = Duration::from_secs(60);
    let token = one.create_join_token(life, PeerRole::Learner).await.unwrap();

    let first = applicant("first");
    let joined = join::join(one.addr(), &token, &first).await.unwrap();
    assert_eq!(joined.peer, PeerId(2));
    // Repeats the join, as if the answer had been lost. With the same key, name and token it is the same peer.
    let again = join::join(one.addr(), &token, &first).await.unwrap();
    assert_eq!((again.peer, again.control_plane), (joined.peer, joined.control_plane));
    // With another key or name, the token is refused.
    for other in
        [applicant("first"), applicant("second"), Applicant { name: "third".to_string(), ..first.clone() }]
    {
        let error = join::join(one.addr(), &token, &other).await.unwrap_err();
        assert!(error.to_string().contains("was used"), "{error}");
    }

    let token = one.create_join_token(life, PeerRole::Learner).await.unwrap();
    let error = join::join(one.addr(), &token, &applicant("first")).await.unwrap_err();
    assert!(error.to_string().contains("is called `first` already"), "{error}");
    // The token can still be used after a refusal.
    assert_eq!(join::join(one.addr(), &token, &applicant("fourth")).await.unwrap().peer, PeerId(3));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_join_token_expires_and_belongs_to_its_control_plane() {
    let mut fleet = Fleet::new();
    fleet.bootstrap().await;
    let one = fleet.peer(1);
    let token = one.create_join_token(Duration::from_secs(1), PeerRole::Learner).await.unwrap();
    for first in [true, false] {
        let tick =
            Command::Tick { term: 1, first, delta_ms: if first { 0 } else { 2000 }, wall: Timestamp(1) };
        propose(one, tick).await.unwrap();
    }
    let error = join::join(one.addr(), &token, &applicant("late")).await.unwrap_err();
    assert!(error.to_string().contains("expired") && !error.is_passing(), "{error}");

    let forged = JoinToken::generate().unwrap();
    let error = join::join(one.addr(), &forged, &applicant("forger")).await.unwrap_err();
    assert!(error.to_string().contains("belongs to another control plane"), "{error}");

    let mut other = Fleet::new();
    other.bootstrap().await;
    let token = other.peer(1).create_join_token(Duration::from_secs(60), PeerRole::Learner).await.unwrap();
    let error = join::join(one.addr(), &token, &applicant("lost")).await.unwrap_err();
    assert!(error.to_string().contains("belongs to another control plane"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn peers_are_demoted_promoted_and_removed() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    fleet.peer(1).engine().transfer_leader(PeerId(1), Instant::now() + TIMEOUT).await.unwrap();
    let one = fleet.peer(1);
    let three = PeerId(3);
    propose(one, Command::SetPeerRole { peer: three, role: PeerRole::Learner }).await.unwrap();
    fleet.wait_voters(&[1, 2]).await;
    assert_eq!(fleet.members(1).await.get(&3), Some(&false), "it stays, as a learner");
    propose(one, Command::SetPeerRole { peer: three, role: PeerRole::Voter }).await.unwrap();
    fleet.wait_voters(&[1, 2, 3]).await;

    propose(one, Command::RemovePeer(three)).await.unwrap();
    let removed = fleet.peers.remove(&3).unwrap();
    wait_for("two members", || async {
        let members = fleet.members(1).await;
        if members.len() == 2 { Ok(()) } else { Err(format!("{members:?}")) }
    })
    .await;
    let mut stopped = removed.stopped();
    let stopped =
        tokio::time::timeout(TIMEOUT, stopped.wait_for(Option::is_some)).await.unwrap().unwrap().clone();
    assert!(matches!(stopped, Some(Stopped::Removed(_))), "{stopped:?}");
    removed.shutdown(GRACE).await;
    fleet.put(2, "without-three").await.unwrap();

    // It can't come back with its old directory.
    fleet.open(3).await;
    let mut stopped = fleet.peer(3).stopped();
    tokio::time::timeout(TIMEOUT, stopped.wait_for(Option::is_some)).await.unwrap().unwrap();
    assert!(!has_now(fleet.peer(3), "without-three"));
}

/// The removed peer still has its key and the addresses of all peers, and can create any certificate.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_peer_that_kept_its_disk_gets_nothing_under_any_number() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    fleet.peer(1).engine().transfer_leader(PeerId(1), Instant::now() + TIMEOUT).await.unwrap();
    propose(fleet.peer(1), Command::RemovePeer(PeerId(3))).await.unwrap();
    fleet.peers.remove(&3).unwrap().shutdown(GRACE).await;
    fleet.wait_voters(&[1, 2]).await;

    let data = wait_for("its directory", || async {
        DataDir::open(fleet.dir(3)).map_err(|error| error.to_string())
    })
    .await;
    let control_plane = data.identity().unwrap().unwrap().control_plane;
    let neighbours = data.neighbours().unwrap();
    assert_eq!(neighbours.len(), 2);
    let ask = |key: &SecretBytes, claimed: u64, to: &Neighbour| {
        let known = Arc::new(KnownPeers::new(Keys::of_neighbours(&neighbours)));
        let tls = Tls::new(control_plane, PeerId(claimed), key, known).unwrap();
        let dialer = Dialer::new(Arc::new(tls), 1, Handle::current(), CancellationToken::new());
        let link = Link::new(dialer, to.peer, &to.addr, Lane::Bulk);
        async move { link.call(GROUP, &Ping {}, Instant::now() + TIMEOUT).await }
    };
    let own = data.private_key().unwrap();
    for to in &neighbours {
        // It is removed from the Raft membership a moment after it was removed from the state.
        wait_for("its refusal", || async {
            match ask(&own, 3, to).await {
                Err(CallError::Unreachable(why)) if why.contains("was removed") => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })
        .await;
        for key in [&own, &certificate::generate_key().unwrap()] {
            for claimed in [1, 2, 3, 4, 99].into_iter().filter(|claimed| *claimed != to.peer.0) {
                let answer = ask(key, claimed, to).await;
                assert!(matches!(answer, Err(CallError::Unreachable(_))), "as {claimed}: {answer:?}");
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_lags_follows_a_leader_that_it_has_never_heard_of() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    fleet.shutdown(3).await;
    fleet.join(4, 1, PeerRole::Voter).await;
    wait_for("the new peer to vote", || async {
        let members = fleet.members(1).await;
        if members.get(&4) == Some(&true) { Ok(()) } else { Err(format!("{members:?}")) }
    })
    .await;
    fleet.peer(1).engine().transfer_leader(PeerId(4), Instant::now() + TIMEOUT).await.unwrap();
    fleet.put(1, "led-by-4").await.unwrap();
    fleet.open(3).await;
    assert!(fleet.has(3, "led-by-4").await);
    assert_eq!(fleet.leader().await, 4);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_leader_hands_over_before_it_goes() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let leader = fleet.leader().await;
    let other = other_than(leader);
    propose(fleet.peer(other), Command::RemovePeer(PeerId(leader))).await.unwrap();
    let gone = fleet.peers.remove(&leader).unwrap();
    let left: Vec<u64> = (1..=3).filter(|number| *number != leader).collect();
    fleet.wait_voters(&left).await;
    let mut stopped = gone.stopped();
    tokio::time::timeout(TIMEOUT, stopped.wait_for(Option::is_some)).await.unwrap().unwrap();
    fleet.put(other, "after").await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_is_not_removed_where_too_few_would_be_left() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let leader = fleet.leader().await;
    let (dead, alive) = match leader {
        1 => (2, 3),
        2 => (3, 1),
        _ => (1, 2),
    };
    fleet.crash(dead);
    // Removing the dead peer is allowed, since the two live ones still are a majority.
    propose(fleet.peer(leader), Command::RemovePeer(PeerId(dead))).await.unwrap();
    fleet.wait_voters(&if leader < alive { [leader, alive] } else { [alive, leader] }).await;
    fleet.put(leader, "two-left").await.unwrap();
    let error = propose(fleet.peer(leader), Command::RemovePeer(PeerId(dead))).await.unwrap_err();
    assert!(matches!(error, EngineError::Refused(_)), "{error:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_was_away_while_keys_were_replaced_gets_them() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let in_use = |fleet: &Fleet, number: u64, key: u32| {
        let current = fleet.peer(number).keyring().current();
        async move { if current == key { Ok(()) } else { Err(format!("peer {number} uses key {current}")) } }
    };
    let before = fleet.peer(3).keyring();
    let old = before.seal("secret/old", b"hush").unwrap();
    fleet.shutdown(3).await;
    for key in [2, 3] {
        propose(fleet.peer(1), Command::RotateKeys).await.unwrap();
        for number in [1, 2] {
            wait_for("another key in use", || in_use(&fleet, number, key)).await;
        }
    }
    let new = fleet.peer(1).keyring().seal("secret/new", b"hush").unwrap();
    fleet.open(3).await;
    wait_for("the keys of the others", || in_use(&fleet, 3, 3)).await;
    for peer in fleet.peers.values() {
        assert_eq!(&*peer.keyring().open("secret/new", &new).unwrap(), b"hush");
        assert_eq!(&*peer.keyring().open("secret/old", &old).unwrap(), b"hush");
    }
    assert!(before.open("secret/new", &new).is_err());
    // The keys are on its disk.
    fleet.shutdown(3).await;
    let data = wait_for("its directory", || async {
        DataDir::open(fleet.dir(3)).map_err(|error| error.to_string())
    })
    .await;
    assert_eq!(data.keyring().unwrap().current(), 3);
}

async fn wait_for_a_key_that_is_not_of(known: &Keyring, peer: &Peer) {
    wait_for("a key that nobody else has", || async {
        let key = peer.keyring().current();
        if key == 1 {
            return Err("the first key is still in use".to_string());
        }
        assert_eq!(known.digest(key), None, "key {key} was made before");
        Ok(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_is_refused_with_another_keyring_can_be_repeated_and_never_starts_empty() {
    let fleet = Fleet::start(1, |_| {}).await;
    let sealed = fleet.peer(1).keyring().seal("secret/db", b"hunter2").unwrap();
    let secret = Change::Put {
        name: Name::new("db").unwrap(),
        spec: Spec::Secret(Secret { sealed }),
        labels: Default::default(),
        description: String::new(),
        expect: Expect::Any,
    };
    propose(fleet.peer(1), Command::Configure(vec![secret])).await.unwrap();
    let backups = fleet.peer(1).backups();
    let snapshot = backups.snapshot().await.unwrap();
    let pieces: Result<Vec<Vec<u8>>, _> = backups.pieces(&snapshot).unwrap().collect();
    let backup = pieces.unwrap().concat();
    let dir = fleet.dir(8);
    let other_disk = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(&dir).unwrap();
    std::os::unix::fs::symlink(other_disk.path(), dir.join("log")).unwrap();
    let other = Keyring::generate().unwrap();
    let refused = restore(fleet.config(8), &other, std::io::Cursor::new(backup.clone())).await.unwrap_err();
    assert!(refused.to_string().contains("belongs to another control plane"), "{refused}");
    let again = async |bytes: &[u8]| {
        restore(fleet.config(8), &fleet.peer(1).keyring(), std::io::Cursor::new(bytes.to_vec())).await
    };
    assert!(matches!(again(&backup[..backup.len() - 9]).await, Err(Error::Backup(_))));
    again(&backup).await.unwrap();

    assert!(dir.join("log").is_symlink());
    std::fs::remove_dir_all(dir.join("state")).unwrap();
    let Err(refused) = Peer::open(fleet.config(8)).await else { panic!("it runs without its data") };
    assert!(refused.to_string().contains("restore the backup again"), "{refused}");

    std::fs::remove_file(dir.join("identity")).unwrap();
    let refused = again(&backup).await.unwrap_err();
    assert!(refused.to_string().contains("use an empty data directory"), "{refused}");
    assert!(dir.join("log").exists(), "it deletes only what it has made");

    let unknown = join_token::JoinToken::generate().unwrap();
    assert!(Peer::join(fleet.config(9), &unknown, fleet.peer(1).addr()).await.is_err());
    restore(fleet.config(9), &fleet.peer(1).keyring(), std::io::Cursor::new(backup)).await.unwrap();
    std::fs::remove_file(fleet.dir(9).join("identity")).unwrap();
    let Err(refused) = Peer::bootstrap(fleet.config(9)).await else { panic!("it runs on a restore's files") };
    assert!(refused.to_string().contains("use an empty data directory"), "{refused}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_has_lost_its_identity_keeps_its_keys_if_somebody_bootstraps_there() {
    let fleet = Fleet::start(1, |_| {}).await;
    Peer::bootstrap(fleet.config(8)).await.unwrap().shutdown(Duration::ZERO).await;
    let keys = || ["keyring", "tls/peer.key"].map(|file| std::fs::read(fleet.dir(8).join(file)).unwrap());
    let before = keys();
    std::fs::remove_file(fleet.dir(8).join("identity")).unwrap();
    let Err(refused) = Peer::bootstrap(fleet.config(8)).await else { panic!("it runs on another's log") };
    assert!(format!("{refused:?}").contains("restore the identity file"), "{refused:?}");
    assert!(keys() == before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_that_is_older_than_the_keyring_brings_no_key_of_it_back() {
    let mut fleet = Fleet::start(1, |_| {}).await;
    let backups = fleet.peer(1).backups();
    let snapshot = backups.snapshot().await.unwrap();
    let pieces: Result<Vec<Vec<u8>>, _> = backups.pieces(&snapshot).unwrap().collect();
    let backup = std::io::Cursor::new(pieces.unwrap().concat());
    for key in [2, 3] {
        propose(fleet.peer(1), Command::RotateKeys).await.unwrap();
        wait_for("another key in use", || async {
            let current = fleet.peer(1).keyring().current();
            if current == key { Ok(()) } else { Err(format!("key {current} is in use")) }
        })
        .await;
    }
    let known = fleet.peer(1).keyring();
    fleet.crash(1);
    restore(fleet.config(9), &known, backup).await.unwrap();
    let restored = Peer::open(fleet.config(9)).await.unwrap();
    wait_for_a_key_that_is_not_of(&known, &restored).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_survivor_goes_on_alone_after_the_others_are_gone() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    fleet.put(1, "before").await.unwrap();
    assert!(fleet.has(3, "before").await);
    let running = survey(&fleet.dir(3)).await.err().unwrap();
    assert!(matches!(running, Error::Identity(identity::Error::InUse { .. })), "{running:?}");
    for number in 1..=3 {
        fleet.crash(number);
    }
    let survivor = wait_for("a free directory", || async {
        survey(&fleet.dir(3)).await.map_err(|error| format!("{error:?}"))
    })
    .await;
    assert_eq!((survivor.identity.peer, survivor.peers.len()), (PeerId(3), 3));
    assert!(survivor.at.0 > 0 && survivor.last.index > 5, "{survivor:?}");
    // Simulates keys that the other peers made in log entries that this peer never received.
    let data = DataDir::open(fleet.dir(3)).unwrap();
    let known = (2..=4).fold(data.keyring().unwrap(), |keyring, key| keyring.with_new_key(key).unwrap());
    data.save_keyring(&known).unwrap();
    drop(data);
    recover(&fleet.dir(3)).await.unwrap();

    fleet.open(3).await;
    fleet.wait_voters(&[3]).await;
    wait_for_a_key_that_is_not_of(&known, fleet.peer(3)).await;
    assert!(fleet.has(3, "before").await);
    fleet.put(3, "after").await.unwrap();
    // If the other peers come back after all, they stop and say why, even if they come back together.
    for old in [1, 2] {
        fleet.open(old).await;
    }
    for old in [1, 2] {
        let mut stopped = fleet.peer(old).stopped();
        let stopped = tokio::time::timeout(TIMEOUT, stopped.wait_for(Option::is_some)).await;
        assert!(matches!(&*stopped.unwrap().unwrap(), Some(Stopped::Removed(_))), "peer {old}");
        fleet.crash(old);
    }
    fleet.join(4, 3, PeerRole::Voter).await;
    fleet.wait_voters(&[3, 4]).await;
    assert!(fleet.has(4, "after").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_survivor_that_has_lost_its_state_is_recovered_from_its_own_snapshot() {
    let mut fleet = Fleet::start(1, |config| config.log_entries_kept = 0).await;
    fleet.put(1, "before").await.unwrap();
    drop(fleet.peer(1).backups().snapshot().await.unwrap());
    wait_for("a purged log", || async {
        if fleet.peer(1).log_begins() > 0 { Ok(()) } else { Err("it begins at 0".to_string()) }
    })
    .await;
    fleet.put(1, "later").await.unwrap();
    fleet.shutdown(1).await;
    std::fs::remove_dir_all(fleet.dir(1).join("state")).unwrap();
    wait_for("a recovery", || async { recover(&fleet.dir(1)).await.map_err(|error| format!("{error:?}")) })
        .await;
    fleet.open(1).await;
    assert!(fleet.has(1, "before").await && fleet.has(1, "later").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_was_recovered_by_mistake_ends_nobody_else() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    fleet.crash(3);
    wait_for("a free directory", || async {
        recover(&fleet.dir(3)).await.map_err(|error| format!("{error:?}"))
    })
    .await;
    // The other two continue together for a while.
    for round in 0..20 {
        fleet.put(1, &format!("meanwhile-{round}")).await.unwrap();
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    fleet.open(3).await;
    let trusted = fleet.peer(3).replica().read(|state| state.peers().count());
    assert_eq!(trusted, 1, "once it serves, a leader among the others could replace its entries");
    wait_for("a control plane of its own", || async {
        let members = fleet.members(3).await;
        if members.len() == 1 { Ok(()) } else { Err(format!("{members:?}")) }
    })
    .await;
    for round in 0..20 {
        fleet.put(1, &format!("after-{round}")).await.unwrap();
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    assert!(fleet.has(2, "meanwhile-19").await && fleet.has(2, "after-19").await);
    for number in [1, 2] {
        assert!(fleet.peer(number).stopped().borrow().is_none(), "peer {number} goes on");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_moved_is_found_again() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let leader = fleet.leader().await;
    let moved = other_than(leader);
    let before = fleet.peer(moved).addr().to_string();
    fleet.shutdown(moved).await;
    fleet.forget_addr(moved);
    fleet.open(moved).await;
    let now = fleet.peer(moved).addr().to_string();
    assert_ne!(now, before);
    wait_for("the new address", || async {
        let members = fleet.peer(leader).engine().members().await;
        let known = members.into_iter().find(|member| member.peer == PeerId(moved)).unwrap().addr;
        if known == now { Ok(()) } else { Err(known) }
    })
    .await;
    fleet.put(leader, "after").await.unwrap();
    assert!(fleet.has(moved, "after").await);
}

/// Creates a cluster `new-NUMBER` with a command that only the next feature level supports.
async fn put_new(peer: &Peer, number: u64) -> Outcome {
    let request = Some(RequestId::passing(number.into()));
    let command = put(&format!("new-{number}"));
    let proposal = Proposal { request, origin: Actor::System.into(), command };
    let payload = Payload::encode_at(FEATURE_LEVEL + 1, &proposal).unwrap();
    peer.engine().propose(payload, Instant::now() + TIMEOUT).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_new_is_refused_until_the_last_peer_is_upgraded() {
    let mut fleet = Fleet::start(3, |config| {
        config.feature_level = if config.name == "p2" { FEATURE_LEVEL } else { FEATURE_LEVEL + 1 };
    })
    .await;
    let expected = "peer p2 has to be upgraded first: it does not know this yet";
    for number in 1..=3 {
        let refused = put_new(fleet.peer(number), number).await.unwrap_err();
        assert_eq!((refused.kind, refused.message.as_str()), (RejectionKind::Conflict, expected));
        fleet.put(number, &format!("known-{number}")).await.unwrap();
    }
    fleet.shutdown(2).await;
    assert_eq!(put_new(fleet.peer(1), 1).await.unwrap_err().message, expected, "it comes back as it was");

    fleet.change = |config| config.feature_level = FEATURE_LEVEL + 1;
    fleet.open(2).await;
    wait_for("the upgrade to be known", || async {
        put_new(fleet.peer(3), 3).await.map_err(|refused| refused.message)
    })
    .await;
    assert!(fleet.has(2, "new-3").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_program_refuses_the_directory_and_the_backup() {
    let fleet = Fleet::start(1, |_| {}).await;
    wait_for("the mark in the directory", || async {
        let identity = std::fs::read(fleet.dir(1).join("identity")).unwrap();
        let opened = rscaler_codec::open(rscaler_codec::FormatKind::Identity, FEATURE_LEVEL, &identity);
        opened.map(drop).map_err(|error| error.to_string())
    })
    .await;

    let backups = fleet.peer(1).backups();
    let snapshot = backups.snapshot().await.unwrap();
    let pieces: Result<Vec<Vec<u8>>, _> = backups.pieces(&snapshot).unwrap().collect();
    let backup = std::io::Cursor::new(pieces.unwrap().concat());
    let mut older = fleet.config(8);
    older.feature_level = FEATURE_LEVEL - 1;
    let refused = restore(older, &fleet.peer(1).keyring(), backup).await.unwrap_err();
    assert!(matches!(refused, Error::Identity(identity::Error::Newer { .. })), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_peer_starts_from_a_snapshot() {
    let mut fleet = Fleet::with(forgetful);
    fleet.bootstrap().await;
    for n in 0..60 {
        fleet.put(1, &format!("c{n}")).await.unwrap();
    }
    // Waits until the first entries are purged, so that a new peer needs a snapshot.
    wait_for("a purged log", || async {
        let first = fleet.peer(1).log_begins();
        if first > 20 { Ok(()) } else { Err(format!("it begins at {first}")) }
    })
    .await;
    fleet.join(2, 1, PeerRole::Voter).await;
    fleet.wait_voters(&[1, 2]).await;
    for n in 0..60 {
        assert!(fleet.has(2, &format!("c{n}")).await, "c{n}");
    }
    fleet.put(2, "after").await.unwrap();
    assert!(fleet.has(1, "after").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_whose_state_is_lost_takes_another_ones_before_it_starts() {
    let mut fleet = Fleet::start(3, forgetful).await;
    for n in 0..60 {
        fleet.put(1, &format!("c{n}")).await.unwrap();
    }
    let lost = other_than(fleet.leader().await);
    wait_for("a purged log", || async {
        let first = fleet.peer(lost).log_begins();
        if first > 20 { Ok(()) } else { Err(format!("it begins at {first}")) }
    })
    .await;
    fleet.shutdown(lost).await;
    std::fs::remove_dir_all(fleet.dir(lost).join("state")).unwrap();
    fleet.open(lost).await;
    for n in 0..60 {
        assert!(fleet.has(lost, &format!("c{n}")).await, "c{n}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_whose_disk_is_nearly_full_does_not_lead() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let full = fleet.leader().await;
    fleet.shutdown(full).await;
    fleet.change = |config| config.space_threshold_bytes = u64::MAX / 2;
    fleet.open(full).await;
    fleet.change = |_| {};
    let refused = fleet.peer(full).engine().transfer_leader(PeerId(full), Instant::now() + TIMEOUT).await;
    assert!(matches!(&refused, Err(EngineError::Refused(why)) if why.contains("nearly full")), "{refused:?}");
    // It still stores what others write, and forwards requests.
    fleet.put(full, "through-the-full-one").await.unwrap();
    assert!(fleet.has(full, "through-the-full-one").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_control_plane_whose_disks_are_full_says_so_and_may_be_asked_again() {
    let mut fleet = Fleet::new();
    fleet.bootstrap().await;
    fleet.shutdown(1).await;
    fleet.change = |config| config.space_threshold_bytes = u64::MAX / 2;
    fleet.open(1).await;
    let error = fleet.put(1, "no").await.unwrap_err();
    assert!(matches!(&error, EngineError::Unavailable(why) if why.contains("nearly full")), "{error:?}");
    // Reads still work.
    assert!(!fleet.has(1, "no").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_whose_state_differs_stops_and_writes_down_what_differs() {
    let mut fleet = Fleet::start(3, |config| config.upkeep.digest_every = 50).await;
    let leader = fleet.leader().await;
    let odd = other_than(leader);
    // Simulates a memory error.
    let proposal = Proposal { request: None, origin: Actor::System.into(), command: put("odd") };
    fleet.peer(odd).replica().with_state_mut(|state| state.apply(1, &proposal)).unwrap();
    let mut stopped = fleet.peer(odd).stopped();
    for n in 0..50 {
        fleet.put(leader, &format!("c{n}")).await.unwrap();
    }
    let why =
        tokio::time::timeout(TIMEOUT, stopped.wait_for(Option::is_some)).await.unwrap().unwrap().clone();
    let Some(Stopped::Failed(why)) = why else { panic!("{why:?}") };
    assert!(why.contains("differs from the leader's") && why.contains("differences-"), "{why}");
    fleet.crash(odd);
    let files = std::fs::read_dir(fleet.dir(odd)).unwrap().map(|file| file.unwrap().path());
    let file = files.into_iter().find(|path| path.to_string_lossy().contains("differences-")).unwrap();
    let text = std::fs::read_to_string(file).unwrap();
    let row = text.lines().position(|line| line.ends_with("odd")).unwrap_or_else(|| panic!("{text}"));
    assert_eq!(text.lines().nth(row + 2), Some("  there: no such row"), "{text}");
    assert!(!text.lines().any(|line| line.ends_with("c0")), "only what differs: {text}");
    fleet.put(leader, "after").await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_is_one_peer_and_says_so() {
    let mut fleet = Fleet::new();
    let error = Peer::open(fleet.config(1)).await.err().unwrap();
    assert!(matches!(error, Error::NoPeer { .. }), "{error:?}");
    fleet.bootstrap().await;
    let error = Peer::open(fleet.config(1)).await.err().unwrap();
    assert!(matches!(error, Error::Identity(identity::Error::InUse { .. })), "{error:?}");
    fleet.shutdown(1).await;
    let error = wait_for("a free directory", || async {
        match Peer::bootstrap(fleet.config(1)).await.err().unwrap() {
            error @ Error::Identity(identity::Error::InUse { .. }) => Err(error.to_string()),
            error @ Error::Listen { .. } => Err(error.to_string()),
            error => Ok(error),
        }
    })
    .await;
    assert!(matches!(&error, Error::AlreadyPeer { peer: PeerId(1), .. }), "{error:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_too_large_is_refused() {
    let mut fleet = Fleet::new();
    fleet.bootstrap().await;
    let large = Command::AdmitPeer {
        token: None,
        name: "x".repeat(9 << 20),
        peer_addr: String::new(),
        api_url: String::new(),
        key: Fingerprint([0; 32]),
        feature_level: FEATURE_LEVEL,
    };
    let error = propose(fleet.peer(1), large).await.unwrap_err();
    assert!(matches!(error, EngineError::Refused(_)), "{error:?}");
}
