//! Installs what a project asks for, such as the packages of its `requirements.txt`: once for each content and machine, confined.
//!
//! ```text
//! CACHE/projects/NAME-HASH/        what was installed; scripts can only read it, and it has a shared lock while they run
//! CACHE/projects/NAME-HASH.done    has its size once it is complete; was changed when it was last used
//! CACHE/projects/NAME-HASH.lock    locked while a peer installs or deletes it
//! ```

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::Context;
use tokio::process::Command;
use tokio::time::{sleep, timeout};

use super::download::Download;
use super::{OutputSink, temporary};
use rscaler_sandbox::python;

/// How long an installation may take. It goes on if its task ends, so that the next one finds the result.
const TIME_MAX: Duration = Duration::from_secs(900);
/// How often a peer tries to take the lock while another installation holds it.
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// This many installations are kept regardless of their age, if they fit into [`BYTES_MAX`].
const KEPT_MIN: usize = 16;
/// Any further installation is deleted when it has not been used for this long.
const UNUSED_MAX: Duration = Duration::from_secs(2 * 24 * 3600);
/// The limit for the total size of all installations. Above it, the least recently used ones are deleted.
const BYTES_MAX: u64 = 8 << 30;
/// An installation that was used this recently is never deleted, because its task may still be installing something else before its script
/// starts.
const UNUSED_MIN: Duration = Duration::from_secs(3600);
/// The prefixes of the peer's environment variables that configure where packages come from.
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
    /// The installation has failed. The error has the end of the program's output.
    pub(super) async fn run(
        self,
        output: &OutputSink,
        program: &Path,
        prepare: impl FnOnce(&mut Command, &Path),
    ) -> anyhow::Result<PathBuf> {
        let file = self.name;
        self.run_for(file, output, program, prepare).await
    }

    /// Works like [`Install::run`], for a project in which the `file` has a different name.
    pub(super) async fn run_for(
        self,
        file: &str,
        output: &OutputSink,
        program: &Path,
        prepare: impl FnOnce(&mut Command, &Path),
    ) -> anyhow::Result<PathBuf> {
        let installed = self.find_or_install(file, output, program, prepare).await;
        installed.with_context(|| format!("{file} can't be installed"))
    }

    async fn find_or_install(
        self,
        file: &str,
        output: &OutputSink,
        program: &Path,
        prepare: impl FnOnce(&mut Command, &Path),
    ) -> io::Result<PathBuf> {
        let Install { name, key, read } = self;
        let cache = python::home()?.with_file_name("projects");
        let hash = ring::digest::digest(&ring::digest::SHA256, &key);
        let target = cache.join(format!("{}-{}", name.replace('.', "-"), hex::encode(&hash.as_ref()[..16])));
        if mark_as_used(&target) {
            return Ok(target);
        }
        output.note(&format!("installing {file} on this peer, once"));
        python::create_readable(&cache)?;
        let mut download = Download::new(program, &target, read);
        download
            .command()
            .envs(std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_setting)));
        prepare(download.command(), &target);
        let installing = tokio::spawn(timeout(TIME_MAX, install(download, target.clone())));
        match installing.await? {
            Ok(installed) => installed.map(|()| target),
            Err(_) => Err(io::Error::other("it took more than 15 minutes")),
        }
    }
}

fn is_setting(name: &str) -> bool {
    SETTINGS.iter().any(|prefix| name.starts_with(prefix))
}

/// Returns whether the installation is complete.
fn mark_as_used(target: &Path) -> bool {
    let done = File::open(target.with_extension("done"));
    done.and_then(|done| done.set_modified(SystemTime::now())).is_ok() && target.is_dir()
}

async fn install(download: Download, target: PathBuf) -> io::Result<()> {
    let _lock = loop {
        match try_lock(&target)? {
            Some(lock) => break lock,
            None => sleep(LOCK_POLL_INTERVAL).await,
        }
    };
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
    if let Err(error) = download.run().await {
        tokio::task::spawn_blocking(move || temporary::delete(&target)).await?;
        return Err(io::Error::other(error));
    }
    // Later scripts have other users. None of them may own a file that another one runs.
    let owner = format!("{}:{}", rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw());
    for (program, options) in [("chown", ["-hR", &*owner]), ("chmod", ["-R", "a+rX,a-s,go-w"])] {
        if !Command::new(program).args(options).arg(&target).status().await?.success() {
            return Err(io::Error::other(format!("{program} failed for {}", target.display())));
        }
    }
    let mark = target.with_extension("done");
    let bytes =
        tokio::task::spawn_blocking(move || rscaler_sandbox::size_of_files(vec![target], u64::MAX)).await?;
    fs::write(mark, bytes.to_string())
}

/// Deletes the installations that are too old or too many, and what failed or interrupted ones have left.
fn delete_unused(cache: &Path) {
    let paths = fs::read_dir(cache).into_iter().flatten().flatten().map(|entry| entry.path());
    let locks = paths.filter(|path| path.extension().is_some_and(|ending| ending == "lock"));
    let mut complete = Vec::new();
    for target in locks.map(|lock| lock.with_extension("")) {
        match age(&target.with_extension("done")) {
            Some(age) => complete.push((age, target)),
            None => delete_if(&target, || !target.with_extension("done").exists()),
        }
    }
    complete.sort();
    let mut bytes = 0_u64;
    for (newer, (unused, target)) in complete.into_iter().enumerate() {
        let mark = target.with_extension("done");
        let size = fs::read_to_string(&mark).ok().and_then(|text| text.parse().ok());
        bytes = bytes.saturating_add(size.unwrap_or(0));
        let is_too_old = newer >= KEPT_MIN && unused > UNUSED_MAX;
        let needs_its_space = bytes > BYTES_MAX && unused > UNUSED_MIN;
        if is_too_old || needs_its_space {
            delete_if(&target, || age(&mark).is_some_and(|age| age > UNUSED_MIN));
        }
    }
}

/// The time since a file was last modified.
fn age(path: &Path) -> Option<Duration> {
    path.metadata().ok()?.modified().ok()?.elapsed().ok()
}

/// Deletes an installation unless a peer is making it or a script is using it. `is_unused` is asked once it is locked.
fn delete_if(target: &Path, is_unused: impl FnOnce() -> bool) {
    let Ok(Some(_lock)) = try_lock(target) else { return };
    if File::open(target).is_ok_and(|directory| directory.try_lock().is_err()) || !is_unused() {
        return;
    }
    let _ = fs::remove_file(target.with_extension("done"));
    temporary::delete(target);
    let _ = fs::remove_file(target.with_extension("lock"));
}

/// `None` if somebody else has the lock of this installation, or has just deleted it.
fn try_lock(target: &Path) -> io::Result<Option<File>> {
    let path = target.with_extension("lock");
    let lock = File::create(&path)?;
    match lock.try_lock() {
        Ok(()) => Ok(is_at(&lock, &path).then_some(lock)),
        Err(fs::TryLockError::WouldBlock) => Ok(None),
        Err(fs::TryLockError::Error(error)) => Err(error),
    }
}

fn is_at(file: &File, path: &Path) -> bool {
    let Ok(open) = file.metadata() else { return false };
    path.metadata().is_ok_and(|named| named.dev() == open.dev() && named.ino() == open.ino())
}

/// An installation that a process goes on using for later runs.
pub(super) struct InUse {
    path: PathBuf,
    directory: File,
}

impl InUse {
    pub(super) fn of(path: &Path) -> io::Result<InUse> {
        Ok(InUse { path: path.to_path_buf(), directory: File::open(path)? })
    }

    /// Marks the installation as used. Returns `false` if it was deleted, even if it was installed again: a process that has mounted it
    /// still sees the deleted one.
    pub(super) fn renew(&self) -> bool {
        is_at(&self.directory, &self.path) && mark_as_used(&self.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    fn add(cache: &Path, name: &str, unused: Option<Duration>, bytes: u64) -> PathBuf {
        let target = cache.join(name);
        fs::create_dir(&target).unwrap();
        File::create(target.with_extension("lock")).unwrap();
        if let Some(unused) = unused {
            let mark = target.with_extension("done");
            fs::write(&mark, bytes.to_string()).unwrap();
            File::open(mark).unwrap().set_modified(SystemTime::now() - unused).unwrap();
        }
        target
    }

    fn left(cache: &Path, target: &Path) -> usize {
        let entries = fs::read_dir(cache).unwrap().map(|entry| entry.unwrap().path());
        entries.filter(|path| path.with_extension("") == target).count()
    }

    #[test]
    fn the_cache_has_limits_and_keeps_what_is_in_use() {
        let own = tempfile::tempdir().unwrap();
        let cache = own.path();
        let recent: Vec<_> = (0..16).map(|n| add(cache, &format!("recent-{n}"), Some(HOUR * 3), 1)).collect();
        let old = add(cache, "old", Some(HOUR * 49), 1);
        let used = add(cache, "used", Some(HOUR * 50), 1);
        let interrupted = add(cache, "interrupted", None, 0);
        let unfinished = add(cache, "unfinished", None, 0);
        let _installing = try_lock(&unfinished).unwrap().unwrap();
        let script = File::open(&used).unwrap();
        script.lock_shared().unwrap();
        delete_unused(cache);
        assert_eq!(
            [&old, &used, &interrupted, &unfinished].map(|install| left(cache, install)),
            [0, 3, 0, 2]
        );
        assert!(recent.iter().all(|install| left(cache, install) == 3));

        let large = add(cache, "large", Some(HOUR / 2), BYTES_MAX + 1);
        delete_unused(cache);
        assert_eq!([&large, &recent[0], &used].map(|install| left(cache, install)), [3, 0, 3]);
    }

    #[test]
    fn an_installation_that_was_made_again_is_not_the_one_in_use() {
        let own = tempfile::tempdir().unwrap();
        let target = add(own.path(), "packages", Some(HOUR), 1);
        let in_use = InUse::of(&target).unwrap();
        assert!(in_use.renew());
        fs::remove_dir(&target).unwrap();
        add(own.path(), "packages", Some(HOUR), 1);
        assert!(!in_use.renew());
    }
}
