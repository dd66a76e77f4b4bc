//! Limits the memory for request bodies.
//!
//! A client may use at most as much memory as is still free. So a single client can use half of it, and there is always
//! some left for the next one.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use rscaler_model::Actor;

use super::rates::network;

/// The client that sent a body.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Client {
    Caller(Actor),
    /// A client that is not authenticated, by its address.
    Anonymous(IpAddr),
}

/// The memory for bodies, and how much of it each client uses.
pub(crate) struct Bodies {
    room: Mutex<Room>,
}

struct Room {
    free: usize,
    taken: BTreeMap<Client, usize>,
}

/// The memory that one body uses. It is free again when this is dropped.
pub(crate) struct BodyRoom {
    bodies: Arc<Bodies>,
    client: Client,
    bytes: usize,
}

impl Client {
    pub(crate) fn new(caller: Option<&Actor>, address: IpAddr) -> Client {
        caller.map_or_else(|| Client::Anonymous(network(address)), |actor| Client::Caller(actor.clone()))
    }
}

impl Bodies {
    pub(crate) fn new(bytes_max: usize) -> Arc<Bodies> {
        Arc::new(Bodies { room: Mutex::new(Room { free: bytes_max, taken: BTreeMap::new() }) })
    }

    /// Starts a body that is still empty.
    pub(crate) fn begin(self: &Arc<Bodies>, client: Client) -> BodyRoom {
        BodyRoom { bodies: Arc::clone(self), client, bytes: 0 }
    }
}

impl BodyRoom {
    /// Reserves memory for a body that has grown to `bytes`. Returns `false` if its client has used up its share. It
    /// does not wait for other requests to free memory, because they may be waiting as well.
    pub(crate) fn widen(&mut self, bytes: usize) -> bool {
        let more = bytes.saturating_sub(self.bytes);
        let mut room = self.bodies.room.lock();
        let taken = room.taken.get(&self.client).copied().unwrap_or(0) + more;
        if more > room.free || taken > room.free - more {
            return false;
        }
        room.free -= more;
        room.taken.insert(self.client.clone(), taken);
        self.bytes += more;
        true
    }
}

impl Drop for BodyRoom {
    fn drop(&mut self) {
        let mut room = self.bodies.room.lock();
        room.free += self.bytes;
        if let Some(taken) = room.taken.get_mut(&self.client) {
            *taken -= self.bytes;
            if *taken == 0 {
                room.taken.remove(&self.client);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn whoever_sends_much_leaves_room_for_others() {
        let bodies = Bodies::new(1000);
        let client = |last| Client::new(None, Ipv4Addr::new(10, 0, 0, last).into());
        let fill = |last| {
            let mut held = Vec::new();
            loop {
                let mut body = bodies.begin(client(last));
                if !body.widen(10) {
                    return held;
                }
                held.push(body);
            }
        };
        let first = fill(1);
        assert_eq!(first.len(), 50);
        let others: Vec<_> = (2..5).map(fill).collect();
        assert!(
            others.iter().all(|held| !held.is_empty()),
            "{:?}",
            others.iter().map(Vec::len).collect::<Vec<_>>()
        );
        drop((first, others));
        assert!(bodies.begin(client(9)).widen(500) && bodies.room.lock().taken.is_empty());
    }
}
