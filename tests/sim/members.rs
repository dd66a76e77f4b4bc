//! Replaces a peer: a new one joins and the old one is removed, either orderly or because it lost its log.

use rand::Rng;
use rand::rngs::StdRng;
use rscaler_command::{Command, Reply};
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::{PeerId, PeerRole};

use super::asking::Asking;
use super::peer::{Host, addr, join_token, key};
use super::trace;
use super::world::World;

/// A replacement that is in progress.
pub(crate) struct Replacement {
    old: u64,
    next: u64,
    hash: [u8; 32],
    stage: Stage,
}

enum Stage {
    Token(Asking),
    Admit(Asking),
    Remove(Asking),
    Leave,
}

impl Replacement {
    /// Starts to replace `old`.
    pub(crate) fn begin(world: &World, old: u64, chance: &mut StdRng) -> Replacement {
        let hash: [u8; 32] = chance.random();
        let token = join_token(hash, PeerRole::Voter);
        let next = world.hosts.keys().next_back().copied().unwrap_or(0) + 1;
        Replacement { old, next, hash, stage: Stage::Token(Asking::new(token, chance)) }
    }

    /// Continues. Returns true when the replacement is complete.
    pub(crate) fn step(&mut self, world: &mut World, chance: &mut StdRng) -> bool {
        match &mut self.stage {
            Stage::Token(asking) => match asking.step(world, chance) {
                None => {}
                Some(Ok(_)) => {
                    // Ids are assigned in order, and the address depends on the id.
                    let admit = Command::AdmitPeer {
                        token: Some(self.hash),
                        name: format!("p{}", self.next),
                        peer_addr: addr(self.next),
                        api_url: "http://simulated:1".to_string(),
                        key: key(self.next),
                        feature_level: FEATURE_LEVEL,
                    };
                    self.stage = Stage::Admit(Asking::new(admit, chance));
                }
                Some(Err(why)) => world.fail(format!("no join token: {why}")),
            },
            Stage::Admit(asking) => match asking.step(world, chance) {
                None => {}
                Some(Ok(Reply::Peer(peer))) if peer.0 == self.next => {
                    let mut host = Host::new(peer.0, world.seed);
                    host.seeds =
                        world.hosts.values().filter(|host| !host.is_gone).map(|host| host.id).collect();
                    world.hosts.insert(peer.0, host);
                    world.start(peer.0);
                    let remove = Command::RemovePeer(PeerId(self.old));
                    self.stage = Stage::Remove(Asking::new(remove, chance));
                }
                Some(other) => world.fail(format!("peer {} was not admitted: {other:?}", self.next)),
            },
            Stage::Remove(asking) => match asking.step(world, chance) {
                None => {}
                Some(Ok(_)) => self.stage = Stage::Leave,
                Some(Err(why)) => world.fail(format!("peer {} was not removed: {why}", self.old)),
            },
            Stage::Leave => {
                let members = world.members();
                if !members.is_empty() && members.iter().all(|(member, _)| *member != self.old) {
                    trace::text_event(&format!("peer {} is gone", self.old));
                    world.kill(self.old, false);
                    if let Some(host) = world.hosts.get_mut(&self.old) {
                        host.is_gone = true;
                    }
                    return true;
                }
            }
        }
        false
    }
}
