use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::stored;

macro_rules! numeric_id {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[stored]
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
        pub struct $name(pub u64);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&self.0, f)
            }
        }

        impl FromStr for $name {
            type Err = std::num::ParseIntError;
            fn from_str(text: &str) -> Result<Self, Self::Err> {
                text.parse().map($name)
            }
        }
    };
}

numeric_id!(
    /// The id of a peer. Counted from 1; the id of a removed peer is never used again.
    PeerId
);
numeric_id!(
    /// The id of a run. Counted from 1.
    RunId
);
numeric_id!(
    /// The id of a task. Counted from 1.
    TaskId
);
numeric_id!(
    /// The id of an event. Counted from 1, so newer events have higher ids.
    EventId
);

/// The position of an entry in the log. Ordered like openraft's log ids, first by term. The leader's id is not needed,
/// because only one peer leads in a term. A log that contains a committed entry ends at its position or a greater one; a log
/// that lacks it ends at a smaller one.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct LogPosition {
    /// The term of the leader that created the entry.
    pub term: u64,
    /// The entry's number in the log. It keeps counting across terms.
    pub index: u64,
}

impl fmt::Display for LogPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "entry {} of term {}", self.index, self.term)
    }
}

/// Identifies a request, so that a retry gets the outcome of the first try. The proposer makes it with
/// [`RequestId::passing`] or [`RequestId::named`].
#[stored]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RequestId(pub u128);

impl RequestId {
    /// This bit is set in the ids that [`RequestId::passing`] makes.
    const PASSING: u128 = 1 << 127;

    /// The id of a request that only the proposing peer retries, within seconds. `number` must be random.
    pub const fn passing(number: u128) -> RequestId {
        RequestId(number | Self::PASSING)
    }

    /// The id of a request that the client has named, and may repeat much later. `name` is a hash of the client and its name
    /// for the request, of which the last 95 bits are used; `asked` is a hash of the request's content.
    pub const fn named(name: u128, asked: u32) -> RequestId {
        RequestId((name << u32::BITS | asked as u128) & !Self::PASSING)
    }

    /// Returns the range of ids of all requests that have the same name as this one, regardless of their content.
    pub const fn of_the_same_name(self) -> RangeInclusive<RequestId> {
        RequestId(self.0 & !(u32::MAX as u128))..=RequestId(self.0 | u32::MAX as u128)
    }

    /// Whether the id was made by [`RequestId::passing`].
    pub const fn is_passing(self) -> bool {
        self.0 & Self::PASSING != 0
    }
}
