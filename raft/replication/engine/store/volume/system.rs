use std::fs::{self, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::sled_tree::{SledTree, sled_error};
use super::{Database, File, Jobs, Mode, Tree, Volume};
use crate::engine::store::{Error, files};

/// How long to wait for a database that was just closed and is still locked.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// The files of the operating system, and sled.
#[derive(Clone, Copy, Debug, Default)]
pub struct System;

impl Volume for System {
    fn create_dir(&self, path: &Path) -> Result<(), Error> {
        files::create_dir(path)
    }

    fn is_dir(&self, path: &Path) -> bool {
        path.is_dir()
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), Error> {
        files::rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> Result<(), Error> {
        files::remove_file(path)
    }

    fn remove_dir(&self, path: &Path) -> Result<(), Error> {
        files::remove_dir(path)
    }

    fn list(&self, path: &Path) -> Result<Vec<String>, Error> {
        files::list(path)
    }

    fn read(&self, path: &Path) -> Result<Option<Vec<u8>>, Error> {
        files::read(path)
    }

    fn write_atomic(&self, path: &Path, bytes: &[u8]) -> Result<(), Error> {
        files::write_atomic(path, bytes)
    }

    fn open(&self, path: &Path, mode: Mode) -> Result<Arc<dyn File>, Error> {
        let mut options = OpenOptions::new();
        match mode {
            Mode::Read => options.read(true),
            Mode::Create => options.read(true).write(true).create(true).truncate(true),
            Mode::Update => options.read(true).write(true).create(true).truncate(false),
        };
        let file = options.open(path);
        Ok(Arc::new(file.map_err(|error| Error::io(format!("opening {}", path.display()), error))?))
    }

    fn database(&self, dir: &Path, cache_bytes: u64) -> Result<Arc<dyn Database>, Error> {
        Ok(Arc::new(Sled { db: open_sled(dir, cache_bytes)?, dir: dir.to_path_buf() }))
    }

    fn free_bytes(&self, dir: &Path) -> Result<u64, Error> {
        files::free_bytes(dir)
    }

    fn jobs(&self) -> Jobs {
        Jobs::Threads
    }
}

impl File for fs::File {
    fn len(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn read_exact_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()> {
        FileExt::read_exact_at(self, bytes, offset)
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        FileExt::write_all_at(self, bytes, offset)
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_all()
    }
}

#[derive(Clone)]
pub(super) struct Sled {
    pub(super) db: sled::Db,
    pub(super) dir: PathBuf,
}

impl Database for Sled {
    fn tree(&self, name: &str) -> Result<Arc<dyn Tree>, Error> {
        Ok(Arc::new(SledTree::open(&self.db, name, self.clone())?))
    }

    // Also syncs the file and the directory, because sled's own flush does not always reach the disk.
    fn sync(&self) -> Result<(), Error> {
        self.db.flush().map_err(|error| sled_error("flushing the state", error))?;
        let file = self.dir.join("db");
        fs::File::open(&file)
            .and_then(|file| file.sync_data())
            .map_err(|error| Error::io(format!("syncing {}", file.display()), error))?;
        files::sync_dir(&self.dir)
    }

    fn size_on_disk(&self) -> Result<u64, Error> {
        self.db.size_on_disk().map_err(|error| sled_error("measuring the state", error))
    }
}

/// Opens sled. Damage that it reports, also by a panic, becomes [`Error::Corrupt`].
fn open_sled(dir: &Path, cache_bytes: u64) -> Result<sled::Db, Error> {
    files::create_dir(dir)?;
    // Removes unfinished snapshots of sled. A crash while sled opens can leave them, and sled may then refuse to open.
    for name in files::list(dir)? {
        if name.starts_with("snap.") && name.ends_with(".generating") {
            files::remove_file(&dir.join(name))?;
        }
    }
    let begun = Instant::now();
    loop {
        let config = sled::Config::new()
            .path(dir)
            .cache_capacity(cache_bytes)
            .flush_every_ms(None)
            .mode(sled::Mode::LowSpace);
        let opened = catch_unwind(AssertUnwindSafe(|| config.open()));
        match opened {
            Ok(Ok(db)) => return Ok(db),
            Ok(Err(sled::Error::Io(error))) if error.to_string().contains("lock") => {
                // sled unlocks the file shortly after its handles are dropped.
                if begun.elapsed() > LOCK_TIMEOUT {
                    return Err(Error::Refused(format!("{} is in use by another process", dir.display())));
                }
                std::thread::sleep(Duration::from_millis(20));
            }
            Ok(Err(error)) => return Err(open_error(dir, error)),
            Err(_) => return Err(Error::corrupt(dir.display().to_string(), "sled cannot read it")),
        }
    }
}

/// Tells damage from a fault of the machine, such as an exceeded quota or too many open files. After damage, the state is set aside.
fn open_error(dir: &Path, error: sled::Error) -> Error {
    // Only sled itself makes errors of these kinds, and never the operating system.
    use io::ErrorKind::{InvalidData, Other, UnexpectedEof};
    match error {
        sled::Error::Io(error) if !matches!(error.kind(), InvalidData | UnexpectedEof | Other) => {
            Error::io(format!("opening {}", dir.display()), error)
        }
        error => Error::corrupt(dir.display().to_string(), error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn a_fault_of_the_machine_is_no_damage() {
        let is_damage =
            |error: io::Error| matches!(open_error("state".as_ref(), error.into()), Error::Corrupt { .. });
        for fault in [Errno::DQUOT, Errno::MFILE, Errno::NOMEM, Errno::ROFS, Errno::NOSPC, Errno::ACCESS] {
            assert!(!is_damage(fault.into()), "{fault}");
        }
        assert!(is_damage(io::ErrorKind::InvalidData.into()));
        assert!(is_damage(io::ErrorKind::UnexpectedEof.into()));
    }
}
