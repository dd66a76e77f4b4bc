//! Ends the processes that earlier connections have left on a node.

use std::sync::Arc;

use tokio::time::Instant;
use tracing::debug;

use super::connection::Inner;
use super::exec;
use super::state::Identity;

/// Ends all orphans of the node over `connection`, in the background.
pub(super) fn reap(connection: &Arc<Inner>) {
    let commands = connection.orphans.take_commands();
    for orphan in commands.into_iter().filter(|orphan| Instant::now() < orphan.until) {
        let connection = connection.clone();
        tokio::spawn(async move {
            if let Err(error) = exec::end(&connection, &orphan).await {
                debug!(host = %connection.endpoint.address(), token = orphan.token, %error, "not ended yet");
                connection.orphans.add_command(orphan);
            }
        });
    }
    let shells = connection.orphans.take_shells();
    let script: String = shells.iter().map(Identity::kill_if_same).collect();
    if script.is_empty() {
        return;
    }
    let connection = connection.clone();
    tokio::spawn(async move {
        if connection.orphans.hung_logins.admit().is_err() || !connection.run_aside(&script).await {
            for orphan in shells {
                connection.orphans.add_shell(orphan);
            }
        }
    });
}
