//! Converts between a copy and today's type. Both read the bytes that the release has stored, so the bytes are the bridge.

use rscaler_codec::{decode_plain, encode_plain, tagged};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The copies can't read the tags of higher feature levels.
pub(crate) const LEVEL: u16 = rscaler_model::level::SCALING;

/// A type as it was released.
pub trait Released: Serialize + DeserializeOwned {
    type Current: Serialize + DeserializeOwned;

    fn to_current(&self) -> Self::Current {
        decode_plain(&encode_plain(self)).expect("today's types read all that a release has written")
    }

    /// Leaves out later fields. `None` if the value has a later variant.
    fn from_current(current: &Self::Current) -> Option<Self> {
        decode_plain(&tagged::up_to_level(LEVEL, || encode_plain(current))).ok()
    }

    /// For a value that was made from released ones, and so has no later variant.
    fn back(current: &Self::Current) -> Self {
        Self::from_current(current).expect("released values lead to released values")
    }
}

/// Each of these has the bytes of the type with the same name in `$current`.
macro_rules! same_bytes {
    ($current:ident: $($name:ident),+) => {
        $(impl $crate::convert::Released for $name {
            type Current = $current::$name;
        })+
    };
}

/// A wrapper has all methods of today's type, which is its first field. It only declares those that name a copy.
#[doc(hidden)]
#[macro_export]
macro_rules! wraps {
    ($name:ident: $current:ty) => {
        impl std::ops::Deref for $name {
            type Target = $current;

            fn deref(&self) -> &$current {
                &self.0
            }
        }
    };
    (mut $name:ident: $current:ty) => {
        wraps!($name: $current);

        impl std::ops::DerefMut for $name {
            fn deref_mut(&mut self) -> &mut $current {
                &mut self.0
            }
        }
    };
}

pub(crate) use same_bytes;
pub use wraps;
