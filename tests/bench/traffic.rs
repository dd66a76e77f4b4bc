//! The traffic of TCP connections on loopback, as `ss` reads it from the kernel. That takes no root.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

/// The headers of IPv4, and of TCP with timestamps.
const HEADER_BYTES: u64 = 52;

/// The address of a socket, and that of its other end.
type Ends = (String, String);

/// Bytes with their headers, as seen by a server.
#[derive(Clone, Copy, Default)]
pub(crate) struct Traffic {
    pub(crate) received: u64,
    pub(crate) sent: u64,
}

#[derive(Clone, Copy, Default)]
struct Socket {
    traffic: Traffic,
    is_open: bool,
}

/// Counts from its creation to its last look.
pub(crate) struct Meter {
    first: BTreeMap<Ends, Socket>,
    /// Also those that are gone.
    last: BTreeMap<Ends, Socket>,
}

impl Meter {
    pub(crate) fn is_installed() -> bool {
        Command::new("ss").arg("--version").output().is_ok()
    }

    pub(crate) fn new() -> Meter {
        let first = sockets();
        Meter { last: first.clone(), first }
    }

    /// The kernel forgets the counts of a connection when it closes, so this must be called often.
    pub(crate) fn sample_sockets(&mut self) {
        self.last.values_mut().for_each(|socket| socket.is_open = false);
        for (ends, now) in sockets() {
            let known = self.last.entry(ends).or_default();
            known.traffic.received = known.traffic.received.max(now.traffic.received);
            known.traffic.sent = known.traffic.sent.max(now.traffic.sent);
            known.is_open = now.is_open;
        }
    }

    /// The traffic of all connections to these addresses.
    pub(crate) fn traffic(&self, servers: &BTreeSet<String>) -> Traffic {
        let mut sum = Traffic::default();
        for (ends, socket) in self.last.iter().filter(|((local, _), _)| servers.contains(local)) {
            let before = self.first.get(ends).copied().unwrap_or_default().traffic;
            sum.received += socket.traffic.received - before.received;
            sum.sent += socket.traffic.sent - before.sent;
        }
        sum
    }

    /// How many connections to these addresses have closed. Their bytes since the look before are missing from the traffic.
    pub(crate) fn closed(&self, servers: &BTreeSet<String>) -> usize {
        let was_closed = |ends: &Ends| self.first.get(ends).is_some_and(|socket| !socket.is_open);
        let all = self.last.iter().filter(|((local, _), _)| servers.contains(local));
        all.filter(|(ends, socket)| !socket.is_open && !was_closed(ends)).count()
    }
}

fn sockets() -> BTreeMap<Ends, Socket> {
    let listed = Command::new("ss").args(["-tinOH", "state", "connected", "src", "127.0.0.0/8"]).output();
    let listed = listed.unwrap();
    assert!(listed.status.success(), "{}", String::from_utf8_lossy(&listed.stderr));
    let mut all = BTreeMap::new();
    for line in String::from_utf8(listed.stdout).unwrap().lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [state, _, _, local, remote, ..] = words[..] else { panic!("ss has printed `{line}`") };
        // `ss` leaves out what is zero.
        let count = |name: &str| {
            words
                .iter()
                .find_map(|word| word.strip_prefix(name))
                .map_or(0, |digits| digits.parse::<u64>().unwrap())
        };
        let traffic = Traffic {
            received: count("bytes_received:") + HEADER_BYTES * count("segs_in:"),
            sent: count("bytes_sent:") + HEADER_BYTES * count("segs_out:"),
        };
        all.insert((local.to_string(), remote.to_string()), Socket { traffic, is_open: state == "ESTAB" });
        // Of a connection that opened and closed between two looks, only the end that closed first is left.
        all.entry((remote.to_string(), local.to_string())).or_default();
    }
    all
}
