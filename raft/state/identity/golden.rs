//! Examples of this topic's rows, for the golden bytes.

use rscaler_codec::golden::Entry;
use rscaler_model::{Elapsed, HostPath};

use super::{Arrival, Departure, DepartureCause};
use crate::golden::row;
use crate::scaling::dependent_rows::Stay;
use crate::storage::prefix;
use crate::testing::name;

pub(crate) fn rows() -> Vec<Entry> {
    let arrival = Arrival { at: Elapsed(2), departure: Some(3), are_keys_revoked: false };
    let mut rows = vec![row("arrival", prefix::ARRIVALS, name("web02"), arrival)];
    let revoked = Arrival { are_keys_revoked: true, ..arrival };
    rows.push(row("arrival-with-revoked-keys", prefix::ARRIVALS, name("web02"), revoked));
    let causes = [DepartureCause::Unlisted, DepartureCause::Deleted, DepartureCause::Moved];
    for (position, cause) in causes.into_iter().enumerate() {
        let departure = Departure {
            name: name("web01"),
            uid: 7,
            cause,
            at: Elapsed(1),
            path: HostPath(vec![("a".to_string(), 22)]),
            instance: Some("i-7".to_string()),
            keys: vec!["key".to_string()],
            stay: Stay {
                cluster_uid: 5,
                releases: [].into(),
                released: 2,
                backlog: None,
                stranding: None,
                cordon: None,
            },
            mutes: Vec::new(),
            new_host: Some(name("web02")),
        };
        rows.push(row(&format!("departure-{position}"), prefix::DEPARTURES, 3_u64, departure));
    }
    rows
}
