//! How much memory and disk space a script may take. The process that waits for the script measures both, because a peer
//! usually may not create control groups, and the kernel's other limits count each process and each file alone.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::{Duration, Instant};

use rscaler_util::memory::{self, kilobytes};
use rustix::fs::statvfs;

/// The disk space that a script may use if the settings give no limit.
const DISK_BYTES: u64 = 8 << 30;
/// If less than this is free, a script's files are limited to [`SMALL_BYTES`], because the peer itself needs the space.
const FREE_BYTES_MIN: u64 = 1 << 30;
const SMALL_BYTES: u64 = 64 << 20;
/// Files are counted at least this often. In between, the free space of their disk tells whether they can have grown too much.
const COUNT_EVERY: Duration = Duration::from_secs(10);
/// Even an empty file counts as this many bytes, so that the number of files is limited too.
const FILE_BYTES_MIN: u64 = 4096;

/// The limits of one script with all its processes, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, clap::Args)]
pub struct Limits {
    /// The memory that a script may use, with its /tmp and home. Default: half of this machine's
    #[arg(long)]
    pub memory: Option<u64>,
    /// The size of a script's files. Default: 8 GiB
    #[arg(long)]
    pub disk: Option<u64>,
}

impl Limits {
    pub(super) fn memory_bytes(self) -> u64 {
        self.memory.unwrap_or_else(|| memory::of_machine().map_or(u64::MAX, |bytes| bytes / 2))
    }

    pub(super) fn disk_bytes(self) -> u64 {
        self.disk.unwrap_or(DISK_BYTES)
    }
}

/// The limit that a script was ended for. The value is the exit code of its supervisor.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Exceeded {
    Memory = 121,
    Disk = 122,
    FreeSpace = 123,
}

impl Exceeded {
    pub(super) fn of_code(code: i32) -> Option<Exceeded> {
        [Exceeded::Memory, Exceeded::Disk, Exceeded::FreeSpace]
            .into_iter()
            .find(|exceeded| *exceeded as i32 == code)
    }

    pub(super) fn reason(self) -> &'static str {
        match self {
            Exceeded::Memory => {
                "it was ended because it used more memory than the peer's setting `script_memory` allows"
            }
            Exceeded::Disk => {
                "it was ended because its files were larger than the peer's setting `script_disk` allows"
            }
            Exceeded::FreeSpace => {
                "it was ended because the peer's disk has less than 1 GiB free, and it had written much"
            }
        }
    }
}

/// Why a script was killed, if its supervisor has ended with this status because of a limit.
pub fn exceeded(status: ExitStatus) -> Option<&'static str> {
    status.code().and_then(Exceeded::of_code).map(Exceeded::reason)
}

/// Measures the descendants of this process, and their files.
pub(super) struct Meter {
    memory_max: u64,
    disk_max: u64,
    /// Where the script writes to a disk.
    directories: Vec<PathBuf>,
    /// File systems in memory that only the script has.
    in_memory: &'static [&'static str],
    counted: FileCount,
}

/// The result of the last count of a script's files.
struct FileCount {
    at: Instant,
    bytes: u64,
    /// The free space of their disk at that time.
    free_bytes: u64,
}

impl Meter {
    pub(super) fn new(
        limits: Limits,
        directories: Vec<PathBuf>,
        in_memory: &'static [&'static str],
    ) -> Meter {
        let counted = FileCount { at: Instant::now(), bytes: 0, free_bytes: free_bytes(&directories) };
        Meter {
            memory_max: limits.memory_bytes(),
            disk_max: limits.disk_bytes(),
            directories,
            in_memory,
            counted,
        }
    }

    pub(super) fn check(&mut self) -> Result<(), Exceeded> {
        self.check_memory()?;
        self.check_disk()
    }

    fn check_memory(&self) -> Result<(), Exceeded> {
        let left = self.memory_max.saturating_sub(self.in_memory.iter().copied().map(used_bytes).sum());
        let processes = processes();
        // First check an upper bound that is quick to read. It counts the pages that forked processes share several times, and
        // all shared memory of the machine in place of the script's files of `memfd_create`.
        let resident: u64 = processes.iter().map(|process| resident_bytes(process)).sum();
        let shared = kilobytes("/proc/meminfo".as_ref(), "Shmem:").unwrap_or(u64::MAX);
        if resident.saturating_add(shared) <= left {
            return Ok(());
        }
        let in_files = size_of_unnamed(&processes, |open, _| is_memfd(open));
        if resident + in_files > left
            && processes.iter().map(|process| exact_bytes(process)).sum::<u64>() + in_files > left
        {
            return Err(Exceeded::Memory);
        }
        Ok(())
    }

    fn check_disk(&mut self) -> Result<(), Exceeded> {
        let free = free_bytes(&self.directories);
        let (most, why) = match self.disk_max {
            most if free < FREE_BYTES_MIN && most > SMALL_BYTES => (SMALL_BYTES, Exceeded::FreeSpace),
            most => (most, Exceeded::Disk),
        };
        // The estimate assumes that the script has taken all the space that the disk has lost since the last count.
        let estimate = self.counted.bytes + self.counted.free_bytes.saturating_sub(free);
        if estimate <= most && self.counted.at.elapsed() < COUNT_EVERY {
            return Ok(());
        }
        let disks: Vec<u64> =
            self.directories.iter().filter_map(|directory| Some(directory.metadata().ok()?.dev())).collect();
        let bytes = size_of_files(self.directories.clone(), most)
            + size_of_unnamed(&processes(), |_, file| disks.contains(&file.dev()));
        self.counted = FileCount { at: Instant::now(), bytes, free_bytes: free };
        if bytes > most { Err(why) } else { Ok(()) }
    }
}

/// The used space of the file system at `path`, or 0 if it can't be read.
fn used_bytes(path: &str) -> u64 {
    statvfs(path).map_or(0, |stats| (stats.f_blocks - stats.f_bfree) * stats.f_frsize)
}

/// The smallest free space among the file systems of these directories.
fn free_bytes(directories: &[PathBuf]) -> u64 {
    let file_systems = directories.iter().filter_map(|path| statvfs(path).ok());
    file_systems.map(|stats| stats.f_bavail * stats.f_frsize).min().unwrap_or(u64::MAX)
}

/// Whether this entry of `/proc/PID/fd` is a file of `memfd_create`.
fn is_memfd(open: &Path) -> bool {
    fs::read_link(open).is_ok_and(|name| name.as_os_str().as_encoded_bytes().starts_with(b"/memfd:"))
}

/// The size of the files that are open but in no directory, such as those of Python's `TemporaryFile`. Only those for which `count`
/// returns true are included.
fn size_of_unnamed(processes: &[PathBuf], count: impl Fn(&Path, &fs::Metadata) -> bool) -> u64 {
    let open =
        processes.iter().flat_map(|process| fs::read_dir(process.join("fd")).into_iter().flatten().flatten());
    let unnamed = open.filter_map(|open| {
        let file = open.path().metadata().ok().filter(|file| file.is_file() && file.nlink() == 0)?;
        count(&open.path(), &file).then(|| ((file.dev(), file.ino()), file.blocks() * 512))
    });
    unnamed.collect::<BTreeMap<_, _>>().values().sum()
}

/// Returns the disk space of everything below these directories. Stops counting when the sum is above `most`.
pub fn size_of_files(mut directories: Vec<PathBuf>, most: u64) -> u64 {
    let mut bytes = 0;
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let Ok(file) = entry.metadata() else { continue };
            bytes += (file.blocks() * 512).max(FILE_BYTES_MIN);
            if bytes > most {
                return bytes;
            }
            if file.is_dir() {
                directories.push(entry.path());
            }
        }
    }
    bytes
}

/// The directories in `/proc` of all processes of the script.
fn processes() -> Vec<PathBuf> {
    if rustix::process::getpid().is_init() {
        let is_other = |name: &str| name.parse::<u32>().is_ok_and(|id| id != 1);
        let others =
            entries("/proc".as_ref()).filter(|entry| entry.file_name().to_str().is_some_and(is_other));
        return others.map(|entry| entry.path()).collect();
    }
    let mut found = vec![PathBuf::from("/proc/self")];
    let mut next = 0;
    while let Some(parent) = found.get(next) {
        for thread in entries(&parent.join("task")) {
            let children = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
            found.extend(children.split_whitespace().map(|child| Path::new("/proc").join(child)));
        }
        next += 1;
    }
    found.split_off(1)
}

/// The entries of a directory that can be read.
fn entries(directory: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten()
}

fn resident_bytes(process: &Path) -> u64 {
    let pages = || fs::read_to_string(process.join("statm")).ok()?.split(' ').nth(1)?.parse::<u64>().ok();
    pages().unwrap_or(0) * rustix::param::page_size() as u64
}

/// Returns the memory of a process, counting only its share of the pages that it shares with others. This is slow to read. If it can't be
/// read, all resident pages count.
fn exact_bytes(process: &Path) -> u64 {
    kilobytes(&process.join("smaps_rollup"), "Pss:").unwrap_or_else(|| resident_bytes(process))
}
