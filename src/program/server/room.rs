//! Handles a full disk: the peer waits for space, can still be reached, and then continues by itself.
//!
//! ```text
//!  runs --- a write fails for lack of space ---> stops what it can, and restarts this program in the same process
//!   ^                                                            |
//!   +--- opens its data <--- there is space <--- waits: `/healthz` answers, `/readyz` names the disk
//! ```
//!
//! After a failed write it is unknown what is on disk, and neither the log's writer nor sled can continue. Only a new process
//! image has no leftovers of them: no thread that hangs, no locked file, no page that was never written. Acknowledged data is
//! safe: it was synced before, and the log is read as after a crash.

use std::convert::Infallible;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use rscaler_replication::engine::identity::DataDir;
use rscaler_replication::engine::store::{Error, SpaceWatch, enough_bytes, is_disk_full, make_room};
use rscaler_server::server::answer_not_ready;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::{info, warn};

use super::api::Bound;
use super::shutdown::Signals;
use super::systemd;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RESUME: &str = "--resume";

/// Whether a peer can start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Room {
    /// There is enough space.
    Enough,
    /// The peer was asked to stop while it waited.
    Stopped,
}

/// If the disk has too little space to open the data in `data_dir`, waits until there is enough. Meanwhile the API's port
/// answers, if it is open. `was_full` is true if a write has found the disk full.
pub(super) async fn wait(data_dir: &Path, api: Option<&Bound>, was_full: bool) -> anyhow::Result<Room> {
    if std::fs::read("/proc/self/comm").is_ok_and(|name| name == b"exe\n") {
        restore_name();
    }
    // This value keeps the directory locked while files are deleted.
    let data = DataDir::open(data_dir)?;
    let (free, enough) = free_up_space(&data, was_full).await?;
    // After a restart, always wait at least once: if a quota is used up, the disk seems to have space.
    if free >= SpaceWatch::START_BYTES && !was_full {
        return Ok(Room::Enough);
    }
    if free < enough {
        warn!(free, needed = enough, dir = %data_dir.display(), "the disk is full: waiting for space");
    }
    let (why, status_updates) = watch::channel(describe_space(free, enough));
    let mut signals = Signals::new()?;
    // Tell systemd that the start is complete. This wait may last until a person frees space, and must not block the command that
    // starts or upgrades the service.
    systemd::ready(&describe_space(free, enough));
    let has_room = async {
        loop {
            sleep(POLL_INTERVAL).await;
            match free_up_space(&data, true).await {
                Ok((free, enough)) if free >= enough => return,
                Ok((free, enough)) => drop(why.send_replace(describe_space(free, enough))),
                Err(error) => drop(why.send_replace(format!("the disk cannot be looked at: {error:#}"))),
            }
        }
    };
    let answering = async {
        let Some(api) = api else { return std::future::pending().await };
        answer_not_ready(api.listener(), api.tls(), "disk", status_updates).await
    };
    tokio::select! {
        biased;
        signal = signals.next() => {
            info!(signal, "asked to stop while waiting for space");
            Ok(Room::Stopped)
        }
        () = has_room => {
            info!("there is room on the disk again");
            Ok(Room::Enough)
        }
        never = answering => match never {},
    }
}

/// Deletes files that are not needed. Returns how much space is free, and how much is needed before a peer whose disk was
/// full can continue.
async fn free_up_space(data: &DataDir, was_full: bool) -> anyhow::Result<(u64, u64)> {
    let dir = data.path().to_path_buf();
    let measured = tokio::task::spawn_blocking(move || {
        let enough = enough_bytes(&dir)?;
        let free = make_room(&dir, if was_full { enough } else { SpaceWatch::START_BYTES })?;
        // Compute this again, because it depends on the files that were just deleted.
        Ok((free, enough_bytes(&dir)?))
    });
    measured.await?.map_err(|error: Error| anyhow::anyhow!("{}", error.chain()))
}

fn describe_space(free: u64, enough: u64) -> String {
    if free >= enough {
        return format!(
            "a write found no space although {} MiB are free: look at the inodes (`df -i`) and at quotas. No acknowledged \
             data is lost",
            free >> 20
        );
    }
    format!(
        "the disk is full: {} MiB are free, and this peer waits until {} MiB are free. No acknowledged data is lost",
        free >> 20,
        enough >> 20
    )
}

/// Whether a full disk caused this error.
pub(super) fn is_full(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| cause.downcast_ref::<std::io::Error>().is_some_and(is_disk_full))
}

/// Restores the name of the process. After [`restart_to_wait_for_space`] it is `exe`, the name of the link that was started. Linux only.
fn restore_name() {
    let program = std::env::args_os().next().map(PathBuf::from).unwrap_or_default();
    if let Some(name) = program.file_name() {
        let _ = std::fs::write("/proc/self/comm", name.as_encoded_bytes());
    }
}

/// Restarts this program in the same process, which then calls [`wait`] and continues.
///
/// # Errors
/// The system refused. On success this function does not return.
pub(super) fn restart_to_wait_for_space() -> anyhow::Result<Infallible> {
    info!("restarting to wait for space on the disk");
    restart(&[RESUME])
}

/// Restarts this program in the same process, with its first arguments and these.
///
/// # Errors
/// Those of [`restart_to_wait_for_space`].
pub(super) fn restart(further: &[&str]) -> anyhow::Result<Infallible> {
    let mut arguments: Vec<OsString> = std::env::args_os().filter(|argument| argument != RESUME).collect();
    let name = if arguments.is_empty() { OsString::from("rscaler") } else { arguments.remove(0) };
    arguments.extend(further.iter().map(OsString::from));
    // Use the running binary: its file may have been replaced by another version.
    let program =
        if cfg!(target_os = "linux") { PathBuf::from("/proc/self/exe") } else { std::env::current_exe()? };
    let error = std::process::Command::new(program).arg0(name).args(arguments).exec();
    Err(error).context("this program cannot be restarted")
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_restarted_process_gets_its_name_back() {
        let name = || std::fs::read_to_string("/proc/self/comm").unwrap();
        let before = name();
        std::fs::write("/proc/self/comm", "exe").unwrap();
        restore_name();
        assert_eq!(name(), before);
    }
}

/// The place for the samples that wait for remote stores. They leave twice the space free that the peer needs.
pub(super) fn for_spools(data_dir: &std::path::Path) -> rscaler_forward::SpoolPlace {
    let dir = data_dir.to_path_buf();
    let has_room = move || {
        let needed = rscaler_replication::engine::store::enough_bytes(&dir).unwrap_or_default();
        crate::diagnosis::free_bytes(&dir).is_ok_and(|free| free / 2 > needed)
    };
    rscaler_forward::SpoolPlace {
        directory: data_dir.join("forward"),
        has_room: std::sync::Arc::new(has_room),
    }
}
