//! Markers on the node, which make sure that a command runs only once.

use super::super::error::Error;

/// Identifies a command that must run only once, and one attempt to run it.
///
/// Before the script of an attempt runs, the outer shell atomically creates a marker file for this attempt. Then it looks at
/// the markers of all other attempts. It refuses to start if it finds one with the same or a later epoch, or an earlier one
/// that is not covered by `known`. Because every attempt first writes and then looks, at least one of two concurrent attempts
/// sees the other.
///
/// The markers are in `~/.rscaler`, or in `/var/tmp/rscaler-UID` if the home is full or not writable. They are not in `/tmp` or
/// `$XDG_RUNTIME_DIR`, because these are emptied by a reboot or the last logout, and a command that had run would then look as
/// if it had not. Only if both places fail, the marker goes into memory, to `/dev/shm/rscaler-UID`: a full disk is when a command
/// is needed most. [`super::Prepared::has_volatile_marker`] tells this. Markers are kept for a week.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fence {
    /// The command: a directory and a name, separated by a slash. Each has 1 to 64 characters from `A-Z a-z 0-9 . _ -` and does
    /// not begin with a dot. Commands that start at about the same time should share a directory, because creating one takes a
    /// process. But a search reads the whole directory, so it should not grow too large.
    pub token: String,
    /// The number of the attempt. It grows with each attempt.
    pub epoch: u64,
    /// This attempt may start if all earlier ones up to this epoch have a result that the caller knows and accepts. `None` if
    /// it may not follow any earlier one.
    pub known: Option<u64>,
}

impl Fence {
    /// The directory of the marker.
    pub(super) fn place(&self) -> &str {
        self.token.split_once('/').map_or("", |(place, _)| place)
    }

    pub(super) fn validate(&self) -> Result<(), Error> {
        if self.epoch > i64::MAX as u64 {
            return Err(Error::Invalid("the epoch is too large".into()));
        }
        validate_token(&self.token)
    }
}

pub(super) fn validate_token(token: &str) -> Result<(), Error> {
    let is_good =
        token.split_once('/').is_some_and(|(place, name)| is_token_part(place) && is_token_part(name));
    if is_good { Ok(()) } else { Err(Error::Invalid(format!("{token:?} can't be a token"))) }
}

fn is_token_part(part: &str) -> bool {
    (1..=64).contains(&part.len())
        && !part.starts_with('.')
        && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}
