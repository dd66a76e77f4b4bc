//! Keeps the process of a script for its next run, because starting Python and Fabric takes longer than most scripts.
//!
//! A process only ever runs one version of one script, and for one step at a time. It never runs the script's code itself, and
//! the files of its jobs are deleted before it is used again. So a run finds no file and no process of an earlier one.

use std::sync::Weak;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::script::{Script, Source};

/// At most this many idle processes are kept. Each takes about 40 MB.
const SCRIPTS_MAX: usize = 4;
/// How long a process waits for its next run.
const IDLE_MAX: Duration = Duration::from_secs(15 * 60);

/// The scripts that no step uses, each with the time at which it became idle. The oldest comes first.
#[derive(Default)]
pub(super) struct IdleScripts(Mutex<Vec<(Script, Instant)>>);

impl IdleScripts {
    pub(super) fn take(&self, source: &Source) -> Option<Script> {
        let mut idle = self.0.lock();
        idle.retain(|(script, _)| script.is_running() && script.files.has_its_packages());
        let position = idle.iter().position(|(script, _)| script.source == *source)?;
        Some(idle.remove(position).0)
    }

    /// Keeps a script that a step no longer needs, for a while.
    pub(super) async fn keep(own: Weak<IdleScripts>, script: Script) {
        if !script.reset().await {
            return;
        }
        if let Some(own) = own.upgrade() {
            let mut idle = own.0.lock();
            if idle.len() == SCRIPTS_MAX {
                idle.remove(0);
            }
            idle.push((script, Instant::now()));
        }
        sleep(IDLE_MAX).await;
        if let Some(own) = own.upgrade() {
            own.0.lock().retain(|(_, since)| since.elapsed() < IDLE_MAX);
        }
    }
}
