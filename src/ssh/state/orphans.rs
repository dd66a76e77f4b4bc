//! Remembers processes on a node that must still be ended.
//!
//! If a connection breaks, a check that hangs would run on the node forever, with one more for each lost connection. A command
//! that is cancelled at that moment would run until its time limit. So these processes are remembered after the connection is
//! gone, and ended over the next one.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::super::sudo::Sudo;
use super::hung_logins::HungLogins;
use super::shell_identity::Identity;

/// How many shells, and how many commands, are remembered for a host. If there are more, the oldest are forgotten.
const ORPHANS_MAX: usize = 64;

/// A command that must be ended. Its marker tells where it runs ([`crate::exec::Fence`]).
#[derive(Clone, Debug)]
pub struct Marked {
    /// The token of its marker.
    pub token: String,
    /// The epoch of its marker, or a later one if it is not known. A command with a still later marker is never ended.
    pub epoch: u64,
    /// The sudo settings with which the command was started.
    pub sudo: Option<Sudo>,
    /// The time between SIGTERM and SIGKILL.
    pub grace: Duration,
    /// After this time the node itself has ended the command, so nothing is left to do.
    pub until: Instant,
}

/// All processes that must still be ended on one node.
#[derive(Default)]
pub(crate) struct Orphans {
    shells: Mutex<Vec<Identity>>,
    commands: Mutex<Vec<Marked>>,
    /// Logins that hang. They can't be killed, so the peer can only wait for them to end.
    pub(crate) hung_logins: HungLogins,
}

impl Orphans {
    pub(crate) fn add_shell(&self, orphan: Identity) {
        push(&mut self.shells.lock(), orphan);
    }

    pub(crate) fn remove_shell(&self, orphan: Identity) {
        self.shells.lock().retain(|other| *other != orphan);
    }

    pub(crate) fn add_command(&self, orphan: Marked) {
        push(&mut self.commands.lock(), orphan);
    }

    pub(crate) fn take_shells(&self) -> Vec<Identity> {
        std::mem::take(&mut *self.shells.lock())
    }

    pub(crate) fn take_commands(&self) -> Vec<Marked> {
        std::mem::take(&mut *self.commands.lock())
    }

    /// Whether a command waits to be ended over the next connection. Forgets those that have ended by themselves.
    pub(crate) fn has_commands(&self) -> bool {
        let mut commands = self.commands.lock();
        commands.retain(|orphan| Instant::now() < orphan.until);
        !commands.is_empty()
    }
}

fn push<T>(all: &mut Vec<T>, one: T) {
    if all.len() >= ORPHANS_MAX {
        all.remove(0);
    }
    all.push(one);
}
