//! Installs what a project asks for, such as the packages of its `requirements.txt`: once for each content and machine, confined.
//!
//! ```text
//! CACHE/projects/NAME-HASH/        what was installed; scripts can only read it
//! CACHE/projects/NAME-HASH.done    exists if that is complete; was changed when it was last used
//! CACHE/projects/NAME-HASH.lock    locked while a peer installs or deletes it
//! ```

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use tokio::process::Command;
use tokio::time::{sleep, timeout};

use super::download::Download;
use super::{OutputSink, temporary};
use crate::python;

/// How long an installation may take. It goes on if its task ends, so that the next one finds the result.
const TIME_MAX: Duration = Duration::from_secs(900);
/// How often a peer looks whether somebody else's installation has ended.
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// How many installations are kept however old they are.
const KEPT_MIN: usize = 16;
/// The others are deleted when they were not used for this long, which is longer than any task takes.
const UNUSED_MAX: Duration = Duration::from_secs(2 * 24 * 3600);
/// The variables of the peer that begin so say where packages come from.
const SETTINGS: [&str; 2] = ["PIP_", "ANSIBLE_GALAXY_"];

/// Something to install.
pub(super) struct Install {
    /// The name of the file that asks for it, such as `requirements.txt`.
    pub name: &'static str,
    /// Everything that the result depends on.
    pub key: Vec<u8>,
    /// What the program needs besides the system's files.
    pub read: Vec<PathBuf>,
}

impl Install {
    /// Returns the directory with the result. If there is none yet, `program` is run in it, with the arguments and variables that
    /// `prepare` adds.
    ///
    /// # Errors
    /// The end of what the program said.
    pub(super) async fn run(
        self,
        output: &OutputSink,
        program: &Path,
        prepare: impl FnOnce(&mut Command, &Path),
    ) -> Result<PathBuf, String> {
        let Install { name, key, read } = self;
        let failed = move |error: io::Error| format!("{name} can't be installed: {error}");
        let cache = python::home().map_err(failed)?.with_file_name("projects");
        let hash = ring::digest::digest(&ring::digest::SHA256, &key);
        let target = cache.join(format!("{}-{}", name.replace('.', "-"), hex::encode(&hash.as_ref()[..16])));
        if mark_as_used(&target) {
            return Ok(target);
        }
        output.note(&format!("installing {name} on this peer, once"));
        python::create_readable(&cache).map_err(failed)?;
        let mut download = Download::new(program, &target, read);
        let is_setting = |name: &str| SETTINGS.iter().any(|prefix| name.starts_with(prefix));
        download
            .command()
            .envs(std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_setting)));
        prepare(download.command(), &target);
        let installing = tokio::spawn(timeout(TIME_MAX, install(download, target.clone())));
        match installing.await.map_err(|error| failed(error.into()))? {
            Ok(installed) => installed.map(|()| target).map_err(failed),
            Err(_) => Err(failed(io::Error::other("it took more than 15 minutes"))),
        }
    }
}

/// Returns whether the installation is complete.
fn mark_as_used(target: &Path) -> bool {
    let done = File::open(target.with_extension("done"));
    done.and_then(|done| done.set_modified(SystemTime::now())).is_ok() && target.is_dir()
}

async fn install(download: Download, target: PathBuf) -> io::Result<()> {
    let lock = File::create(target.with_extension("lock"))?;
    while let Err(error) = lock.try_lock() {
        if let fs::TryLockError::Error(error) = error {
            return Err(error);
        }
        sleep(LOOK_EVERY).await;
    }
    if mark_as_used(&target) {
        return Ok(());
    }
    let directory = target.clone();
    let emptied = tokio::task::spawn_blocking(move || {
        delete_unused(directory.parent().unwrap_or(&directory));
        let _ = fs::remove_file(directory.with_extension("done"));
        temporary::delete(&directory);
        python::create_readable(&directory)
    });
    emptied.await??;
    if let Err(why) = download.run().await {
        tokio::task::spawn_blocking(move || temporary::delete(&target)).await?;
        return Err(io::Error::other(why));
    }
    // Later scripts have other users. None of them may own a file that another one runs.
    let owner = format!("{}:{}", rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
    for (program, options) in [("chown", ["-hR", &*owner]), ("chmod", ["-R", "a+rX,a-s,go-w"])] {
        if !Command::new(program).args(options).arg(&target).status().await?.success() {
            return Err(io::Error::other(format!("{program} failed for {}", target.display())));
        }
    }
    File::create(target.with_extension("done")).map(drop)
}

fn delete_unused(cache: &Path) {
    let paths = fs::read_dir(cache).into_iter().flatten().flatten().map(|entry| entry.path());
    let marks = paths.filter(|path| path.extension().is_some_and(|ending| ending == "done"));
    let mut ages: Vec<(Duration, PathBuf)> = marks
        .filter_map(|mark| Some((mark.metadata().ok()?.modified().ok()?.elapsed().ok()?, mark)))
        .collect();
    ages.sort();
    for (_, mark) in ages.into_iter().skip(KEPT_MIN).filter(|(age, _)| *age > UNUSED_MAX) {
        let Ok(lock) = File::create(mark.with_extension("lock")) else { continue };
        if lock.try_lock().is_ok() && fs::remove_file(&mark).is_ok() {
            temporary::delete(&mark.with_extension(""));
        }
    }
}
