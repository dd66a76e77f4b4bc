//! The programs that a node has for running commands.

/// What the first command on a connection finds out about the node. Later commands use this and save one or two processes
/// for each test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tools {
    /// Whether the host has `setsid -w`. This is only tested if it is needed, so `false` can also mean unknown.
    pub(crate) setsid: bool,
    pub(crate) timeout: bool,
    /// Whether `timeout` runs its command in its own process group. Then `setsid` is not needed for that.
    pub(crate) has_group: bool,
    /// The id of the user that logs in.
    pub(crate) user: u32,
}

impl Tools {
    /// Parses what follows the process group: `-` and the flags `s` for `setsid -w`, `t` for `timeout` and `g` for its own
    /// process group, then the user's id.
    pub(crate) fn read(found: &str, user: &str) -> Option<Tools> {
        let flags = found.strip_prefix('-')?;
        Some(Tools {
            setsid: flags.contains('s'),
            timeout: flags.contains('t'),
            has_group: flags.contains('g'),
            user: user.parse().ok()?,
        })
    }
}
