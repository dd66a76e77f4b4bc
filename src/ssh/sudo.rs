//! How a command becomes root, or another user.

use super::secret::Secret;

/// Run a command through sudo.
#[derive(Clone, Debug)]
pub struct Sudo {
    /// The password to send if sudo asks for one. Without a password, the command fails if sudo asks.
    pub password: Option<Secret>,
    /// The user that it runs as. `None` for root.
    pub user: Option<String>,
}

impl Sudo {
    /// Returns the settings that run a command as root.
    pub fn root(password: Option<Secret>) -> Sudo {
        Sudo { password, user: None }
    }
}
