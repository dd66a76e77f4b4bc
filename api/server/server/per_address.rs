//! Counts the connections of each address, so that a single client cannot use all of them.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::limits::rates::network;

/// The number of connections per address. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct ConnectionsPerAddress(Arc<Mutex<HashMap<IpAddr, usize>>>);

/// One counted connection. It counts until this is dropped.
pub(super) struct CountedConnection {
    per_address: ConnectionsPerAddress,
    whose: IpAddr,
}

impl ConnectionsPerAddress {
    /// Counts a new connection, and returns how many the address has now.
    pub(super) fn enter(&self, address: IpAddr) -> (CountedConnection, usize) {
        let whose = network(address);
        let mut counts = self.0.lock();
        let count = counts.entry(whose).or_default();
        *count += 1;
        (CountedConnection { per_address: self.clone(), whose }, *count)
    }
}

impl Drop for CountedConnection {
    fn drop(&mut self) {
        let mut counts = self.per_address.0.lock();
        if let Some(count) = counts.get_mut(&self.whose) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&self.whose);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn connections_are_counted_by_who_has_them() {
        let per_address = ConnectionsPerAddress::default();
        let address = |text: &str| text.parse::<IpAddr>().unwrap();
        let first = per_address.enter(address("10.0.0.1"));
        assert_eq!(
            per_address.enter(address("::ffff:10.0.0.1")).1,
            2,
            "the same address, written in the new way"
        );
        assert_eq!(per_address.enter(address("10.0.0.2")).1, 1);
        let _other = per_address.enter(address("2001:db8::1"));
        assert_eq!(per_address.enter(address("2001:db8::ffff")).1, 2, "one network");
        assert_eq!(per_address.enter(address("2001:db8:0:1::1")).1, 1);
        drop(first);
        assert_eq!(per_address.enter(address("10.0.0.1")).1, 1);
    }
}
