//! The disk that has the data directory.

use std::io;
use std::path::Path;

use rscaler_raft::engine::store::{damaged_states, enough_bytes};
use rscaler_types::DiagnosisFinding as Finding;

use super::size;

const CHECK: &str = "disks";
/// With less than this above what the peer needs, there is little time left to act.
const SPARE_BYTES_MIN: u64 = 1 << 30;

pub(super) fn check(data_dir: &Path) -> Vec<Finding> {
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
    let space = space(data_dir).unwrap_or_else(|error| {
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

fn space(data_dir: &Path) -> anyhow::Result<Finding> {
    let disk = rustix::fs::statvfs(data_dir)?;
    Ok(judge(data_dir, disk.f_bavail.saturating_mul(disk.f_frsize), enough_bytes(data_dir)?))
}

fn judge(data_dir: &Path, free: u64, needed: u64) -> Finding {
    let message = format!("{} free for {}; the peer needs {}", size(free), data_dir.display(), size(needed));
    let advice = "free space or enlarge the disk. To keep fewer samples, lower `keep_raw` or `keep_bytes` with `rscaler settings set`";
    if free < needed {
        Finding::failed(CHECK, message, advice)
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
        let status = |free: u64| judge(Path::new("/data"), free << 20, 100 << 20).status;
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
}
