//! The disk that has the data directory.

use std::io;
use std::path::Path;
use std::time::Duration;

use rscaler_replication::engine::store::{damaged_states, enough_bytes};
use rscaler_types::DiagnosisFinding as Finding;
use rustix::process::{Resource, getrlimit};

use super::disk_trend::{DiskTrend, NOTICE};
use super::size;
use crate::server::open_files;

const CHECK: &str = "disks";
/// If the free space exceeds the peer's needs by less than this, there is little time left to act.
const SPARE_BYTES_MIN: u64 = 1 << 30;

/// Checks the free space of the data directory, and looks for damaged files.
///
/// - `disks` fails: A peer can't examine its data directory.
/// - `disks` warns: A peer has moved damaged files aside, into a directory `state.damaged-N`.
pub(super) fn check(data_dir: &Path, trend: &DiskTrend) -> Vec<Finding> {
    let shown = data_dir.display();
    match data_dir.read_dir() {
        Ok(_) => {}
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return vec![Finding::skipped(CHECK, format!("{shown} does not exist"))];
        }
        Err(error) => {
            let skipped = Finding::skipped(CHECK, format!("{shown} can't be read: {error}"));
            return vec![skipped.advise("run `sudo rscaler doctor`")];
        }
    }
    let space = space(data_dir, trend).unwrap_or_else(|error| {
        Finding::failed(CHECK, format!("{shown} can't be examined: {error:#}"), "look for errors in `dmesg`")
    });
    let damaged = damaged_states(data_dir).ok().filter(|count| *count > 0).map(|count| {
        Finding::warning(
            CHECK,
            format!("damaged data was set aside: {count} in {shown}/state.damaged-*"),
            "the disk may be failing: look for errors in `dmesg`, and delete these directories once you know the cause",
        )
    });
    [space].into_iter().chain(damaged).collect()
}

/// A warning if the limit for open files is too low for a large fleet.
///
/// - `disks` warns: A peer's limit of open files is below 4,096.
pub(super) fn check_open_files() -> Option<Finding> {
    let limit = getrlimit(Resource::Nofile).maximum.filter(|limit| *limit < open_files::ENOUGH)?;
    let message = format!("only {limit} files may be open, and each host and client needs one");
    Some(Finding::warning(
        CHECK,
        message,
        "raise the limit with `LimitNOFILE` or `ulimit -n`, and restart the peer",
    ))
}

pub(crate) fn free_bytes(dir: &Path) -> io::Result<u64> {
    let disk = rustix::fs::statvfs(dir)?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}

fn space(data_dir: &Path, trend: &DiskTrend) -> anyhow::Result<Finding> {
    Ok(judge(data_dir, free_bytes(data_dir)?, enough_bytes(data_dir)?, trend.time_left()))
}

/// Compares the free space with the peer's needs.
///
/// - `disks` fails: A peer has less free space than it needs.
/// - `disks` warns: A peer's disk will be full within a week.
/// - `disks` warns: A peer has less than 1 GiB more free space than it needs.
fn judge(data_dir: &Path, free: u64, needed: u64, time_left: Option<Duration>) -> Finding {
    let message = format!("{} free for {}; the peer needs {}", size(free), data_dir.display(), size(needed));
    let advice = "free space or enlarge the disk. To keep fewer samples, lower `keep_raw` or `keep_bytes` with `rscaler settings set --now`";
    if free < needed {
        Finding::failed(CHECK, message, advice)
    } else if let Some(left) = time_left.filter(|left| *left < NOTICE) {
        let hours = left.as_secs() / 3600;
        Finding::warning(CHECK, format!("{message}; at the present rate that lasts {hours} hours"), advice)
    } else if free - needed < SPARE_BYTES_MIN {
        Finding::warning(CHECK, message, advice)
    } else {
        Finding::ok(CHECK, message)
    }
}

#[cfg(test)]
mod tests {
    use rscaler_types::DiagnosisStatus;

    use super::*;

    #[test]
    fn a_disk_is_reported_before_it_is_full() {
        let status = |free: u64| judge(Path::new("/data"), free << 20, 100 << 20, None).status;
        assert_eq!(
            [99, 100, 1123, 1124].map(status),
            [
                DiagnosisStatus::Failed,
                DiagnosisStatus::Warning,
                DiagnosisStatus::Warning,
                DiagnosisStatus::Ok
            ]
        );
    }

    #[test]
    fn a_disk_with_much_space_is_reported_if_that_shrinks_quickly() {
        let status = |mib_a_minute: u64| {
            let trend = DiskTrend::of(600, |minute| 50_000 - minute * mib_a_minute);
            judge(Path::new("/data"), 40 << 30, 100 << 20, trend.time_left()).status
        };
        assert_eq!([1, 10].map(status), [DiagnosisStatus::Ok, DiagnosisStatus::Warning]);
    }
}
