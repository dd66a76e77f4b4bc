//! Troubles that do not end by themselves. Peers that can reach each other must go on while they last.

use std::time::Duration;

use rand::Rng;
use rand::seq::{IndexedRandom, SliceRandom};
use rscaler_command::built_in::BuiltIn;
use rscaler_command::{Activity, Command};
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::{PeerId, PeerRole};

use super::trace;
use super::world::World;

const TIMEOUT_MS: u64 = 30_000;

/// Goes through all of them, in an order that depends on the seed.
pub(crate) fn overcome_all(world: &mut World) {
    let mut troubles: [fn(&mut World); 4] = [closed_port, new_addresses, long_absence, filling_disk];
    troubles.shuffle(&mut world.chance);
    for fault in troubles {
        world.until("a leader", TIMEOUT_MS, |world| world.leader().is_some());
        if world.problem.is_none() {
            fault(world);
        }
    }
}

fn write(world: &mut World, via: u64, fault: &str) {
    if world.submit(via, Command::RecordActivity(Activity::Backup)).is_none() {
        world.fail(format!("peer {via} takes no write {fault}"));
    }
}

fn followers(world: &World) -> Vec<u64> {
    world.voters().into_iter().filter(|voter| Some(*voter) != world.leader()).collect()
}

fn applied(world: &World, peer: u64) -> u64 {
    world.hosts[&peer].inside().map_or(0, |inside| inside.replica.applied())
}

/// The leader sends heartbeats, but nobody can connect to it.
fn closed_port(world: &mut World) {
    trace::text_event("the leader's port is closed");
    let followers = followers(world);
    world.net.close_port(world.leader().unwrap());
    for follower in followers {
        write(world, follower, "while the leader's port is closed");
    }
    world.net.heal();
}

/// All peers come back at new addresses, and are told only where one of them is.
fn new_addresses(world: &mut World) {
    trace::text_event("all peers move");
    let peers = world.voters();
    for peer in &peers {
        world.kill(*peer, true);
        world.net.move_peer(*peer, format!("moved-{peer}:2"));
        world.start(*peer);
    }
    world.until("all to start", TIMEOUT_MS, |world| {
        peers.iter().all(|peer| world.hosts[peer].inside().is_some())
    });
    let contact = world.net.addr_of(*peers.choose(&mut world.chance).unwrap());
    for inside in world.hosts.values().filter_map(|host| host.inside()) {
        inside.consensus.look_for_peers_at(&contact);
    }
    for peer in peers {
        write(world, peer, "after all have moved");
        let peer_addr = world.net.addr_of(peer);
        world.submit(
            peer,
            Command::AnnouncePeer { peer: PeerId(peer), peer_addr, feature_level: FEATURE_LEVEL },
        );
    }
}

/// A peer comes back to a leader that has joined meanwhile, and that no longer has the entries that it lacks.
fn long_absence(world: &mut World) {
    trace::text_event("a peer is away for long");
    let leader = world.leader().unwrap();
    let away = *followers(world).choose(&mut world.chance).unwrap();
    world.kill(away, false);
    let Some(new) = world.join(leader, PeerRole::Voter) else {
        return world.fail("no peer joins".to_string());
    };
    world.until("the new peer to vote", TIMEOUT_MS, |world| world.voters().contains(&new));
    world.ask(new, move |handle| async move {
        while !handle.leadership().borrow().is_local() {
            let _ = handle.transfer_leader(PeerId(new)).await;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    });
    write(world, new, "as the new leader");
    let reached = applied(world, new);
    let Some(consensus) = world.hosts[&new].inside().map(|inside| inside.consensus.clone()) else { return };
    world.ask(new, move |_| async move {
        consensus.trigger_snapshot().await;
        tokio::time::sleep(Duration::from_secs(2)).await;
        consensus.purge_log(reached).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    });
    if world.leader() != Some(new) {
        return world.fail("the new peer does not lead".to_string());
    }
    // Not `World::start`, which would tell it of the new peer.
    let common = world.common.clone();
    world.hosts.get_mut(&away).unwrap().start(&common);
    world.until("the absent peer to catch up", TIMEOUT_MS, |world| applied(world, away) >= reached);
    write(world, away, "after its absence");
}

/// The leader dies before or after it has planned an alert. Either way, the trouble gets one incident.
fn filling_disk(world: &mut World) {
    trace::text_event("a disk fills up, and the leader dies");
    let leader = world.leader().unwrap();
    let survivor = followers(world)[0];
    let forecast = Activity::DiskFilling { peer: PeerId(survivor), seconds_left: 86_400 };
    world.submit(survivor, Command::RecordActivity(forecast));
    if world.chance.random() {
        world.until("the first leader's plan", TIMEOUT_MS, |world| !disk_incidents(world, leader).is_empty());
    }
    let before = disk_incidents(world, leader);
    world.kill(leader, true);
    // The alert about the dead peer shows that the next leader has planned.
    world.until("the next leader's plan", 4 * TIMEOUT_MS, |world| {
        let Some(inside) = world.hosts[&survivor].inside() else { return false };
        let is_lost = inside.replica.read(|state| state.alerts_of(&BuiltIn::PeerLost.name()).count() > 0);
        is_lost && !disk_incidents(world, survivor).is_empty()
    });
    let after = disk_incidents(world, survivor);
    if after.len() != 1 || !after.starts_with(&before) {
        world.fail(format!("one trouble had the incidents {before:?}, and then {after:?}"));
    }
    world.start(leader);
    write(world, leader, "after its restart");
}

fn disk_incidents(world: &World, peer: u64) -> Vec<u64> {
    let Some(inside) = world.hosts[&peer].inside() else { return Vec::new() };
    inside
        .replica
        .read(|state| state.current_incidents_of(&BuiltIn::DiskFills.name()).map(|(id, _)| id).collect())
}
