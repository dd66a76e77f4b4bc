//! How a command becomes root.

use super::secret::Secret;

/// Run a command as root, using sudo.
#[derive(Clone, Debug)]
pub struct Sudo {
    /// The password to send if sudo asks for one. Without a password, the command fails if sudo asks.
    pub password: Option<Secret>,
}
