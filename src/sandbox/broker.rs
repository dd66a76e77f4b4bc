//! Carries out the system calls that the [filter](super::syscalls) passes on, if their files belong to the script.
//!
//! The broker opens the file, checks where it really is, and then acts on that descriptor itself. If it only let the call continue, the script
//! could swap the path after the check.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, CWD, Mode, OFlags, Timespec, Timestamps};
use rustix::process::Pid;

use super::{Confinement, checked};

/// A script that has a broker finds this variable. Its processes must stay dumpable, or the broker can't read the paths of their calls.
pub(super) const VARIABLE: &str = "RSCALER_BROKERED";
const PATH_BYTES_MAX: usize = 4096;
/// The size of `sockaddr_un`: two bytes for the family, and then the path.
const ADDRESS_BYTES_MAX: usize = 110;

/// The supervisor's side.
struct Broker {
    listener: OwnedFd,
    /// The directories in which the script may change files.
    own: Vec<PathBuf>,
    /// These and the directories that it may read, in which it may connect to sockets.
    given: Vec<PathBuf>,
}

/// Receives the filter's descriptor from `script`, and answers its calls on a thread until this process ends.
pub(super) fn start(channel: &UnixStream, script: Pid, confinement: &Confinement) -> io::Result<()> {
    let Some(listener) = receive(channel)? else { return Ok(()) };
    // Some machines forbid this. The script would then fail at its first call, so the whole level counts as unavailable.
    File::open(format!("/proc/{}/mem", script.as_raw_nonzero()))?;
    let real = |paths: &[PathBuf]| Vec::from_iter(paths.iter().filter_map(|path| path.canonicalize().ok()));
    let own = real(&confinement.write);
    let broker = Broker { listener, given: [real(&confinement.read), own.clone()].concat(), own };
    std::thread::Builder::new().spawn(move || while broker.answer_next() {})?;
    io::Write::write_all(&mut &*channel, &[0])
}

/// Hands the filter's descriptor to the supervisor, and waits until that answers calls.
#[allow(unsafe_code, reason = "the standard library can't pass descriptors")]
pub(super) fn hand_over(mut channel: &UnixStream, listener: &OwnedFd) -> io::Result<()> {
    with_message(|message| {
        // SAFETY: the control buffer is aligned, and has room for one header with one descriptor.
        checked(unsafe {
            let header = libc::CMSG_FIRSTHDR(message);
            (*header).cmsg_level = libc::SOL_SOCKET;
            (*header).cmsg_type = libc::SCM_RIGHTS;
            (*header).cmsg_len = libc::CMSG_LEN(size_of::<RawFd>() as u32) as _;
            libc::CMSG_DATA(header).cast::<RawFd>().write_unaligned(listener.as_raw_fd());
            libc::sendmsg(channel.as_raw_fd(), message, 0) as i64
        })
    })?;
    io::Read::read_exact(&mut channel, &mut [0])
}

/// Returns `None` if the other end was closed without a descriptor.
#[allow(unsafe_code, reason = "the standard library can't pass descriptors")]
fn receive(channel: &UnixStream) -> io::Result<Option<OwnedFd>> {
    with_message(|message| {
        // SAFETY: the message's buffers outlive the call. A header that the kernel has written holds one new descriptor.
        unsafe {
            checked(libc::recvmsg(channel.as_raw_fd(), message, libc::MSG_CMSG_CLOEXEC) as i64)?;
            let header = libc::CMSG_FIRSTHDR(message);
            Ok((!header.is_null())
                .then(|| OwnedFd::from_raw_fd(libc::CMSG_DATA(header).cast::<RawFd>().read_unaligned())))
        }
    })
}

/// Lends a message with one byte of data, and with room for one descriptor.
#[allow(unsafe_code, reason = "the standard library can't pass descriptors")]
fn with_message<T>(work: impl FnOnce(&mut libc::msghdr) -> T) -> T {
    let (mut byte, mut control) = (0u8, [0u64; 3]);
    let mut data = libc::iovec { iov_base: (&raw mut byte).cast(), iov_len: 1 };
    // SAFETY: all fields are numbers or pointers, for which zero is valid.
    let mut message: libc::msghdr = unsafe { std::mem::zeroed() };
    (message.msg_iov, message.msg_iovlen) = (&raw mut data, 1);
    (message.msg_control, message.msg_controllen) = (control.as_mut_ptr().cast(), size_of_val(&control) as _);
    work(&mut message)
}

impl Broker {
    /// Waits for a call, and answers it. Returns false if no further call can come.
    #[allow(unsafe_code, reason = "the standard library has no seccomp")]
    fn answer_next(&self) -> bool {
        let mut waiting = libc::pollfd { fd: self.listener.as_raw_fd(), events: libc::POLLIN, revents: 0 };
        // SAFETY: it gets one entry.
        if unsafe { libc::poll(&raw mut waiting, 1, -1) } < 0 || waiting.revents & libc::POLLIN == 0 {
            return waiting.revents == 0;
        }
        // SAFETY: all fields are numbers, and the kernel wants them zeroed.
        let mut call: libc::seccomp_notif = unsafe { std::mem::zeroed() };
        // Receiving and answering fail only if the caller was interrupted or has ended meanwhile.
        if self.control(libc::SECCOMP_IOCTL_NOTIF_RECV, &mut call).is_ok() {
            let error =
                self.carry_out(&call).err().map_or(0, |error| -error.raw_os_error().unwrap_or(libc::EPERM));
            let _ = self.control(
                libc::SECCOMP_IOCTL_NOTIF_SEND,
                &mut libc::seccomp_notif_resp { id: call.id, val: 0, error, flags: 0 },
            );
        }
        true
    }

    /// `argument` must be of the type that the request takes.
    #[allow(unsafe_code, reason = "the standard library has no seccomp")]
    fn control<T>(&self, request: libc::Ioctl, argument: &mut T) -> io::Result<()> {
        // SAFETY: each caller in this file passes the structure of its request.
        checked(unsafe { libc::ioctl(self.listener.as_raw_fd(), request, std::ptr::from_mut(argument)) })
    }

    fn carry_out(&self, call: &libc::seccomp_notif) -> io::Result<()> {
        let caller = Caller(call.pid);
        let [first, second, third, fourth, fifth, _] = call.data.args;
        let here = libc::AT_FDCWD as u64;
        let own = |directory, path, flags: u64| -> io::Result<OwnedFd> {
            let path = if path == 0 { Vec::new() } else { caller.text(path)? };
            within(
                caller.open(directory as RawFd, &path, flags as i32 & libc::AT_SYMLINK_NOFOLLOW == 0)?,
                &self.own,
            )
        };
        match libc::c_long::from(call.data.nr) {
            libc::SYS_connect => self.connect(
                call,
                first as RawFd,
                &caller.bytes(second, ADDRESS_BYTES_MAX.min(third as usize))?,
            ),
            libc::SYS_fchmod => set_mode(&own(first, 0, 0)?, second),
            libc::SYS_fchmodat => set_mode(&own(first, second, 0)?, third),
            libc::SYS_fchown => set_owner(&own(first, 0, 0)?, second, third),
            libc::SYS_fchownat => set_owner(&own(first, second, fifth)?, third, fourth),
            libc::SYS_utimensat => set_times(&own(first, second, fourth)?, &caller.times(third)?),
            #[cfg(target_arch = "x86_64")]
            libc::SYS_chmod => set_mode(&own(here, first, 0)?, second),
            #[cfg(target_arch = "x86_64")]
            libc::SYS_chown => set_owner(&own(here, first, 0)?, second, third),
            #[cfg(target_arch = "x86_64")]
            libc::SYS_lchown => {
                set_owner(&own(here, first, libc::AT_SYMLINK_NOFOLLOW as u64)?, second, third)
            }
            _ => Err(io::Error::from_raw_os_error(libc::ENOSYS)),
        }
    }

    /// Connects a new socket, and puts it in the place of the caller's.
    fn connect(&self, call: &libc::seccomp_notif, socket: RawFd, address: &[u8]) -> io::Result<()> {
        let caller = Caller(call.pid);
        // An abstract address begins with a zero, so it becomes the empty path, which is no socket.
        let path = address.get(2..).unwrap_or_default().split(|byte| *byte == 0).next().unwrap_or_default();
        let target = within(caller.open(libc::AT_FDCWD, path, true)?, &self.given)?;
        let connected = UnixStream::connect(path_of(&target))?;
        let flags = caller.flags_of(socket)?;
        connected.set_nonblocking(flags & libc::O_NONBLOCK != 0)?;
        let mut replacement = libc::seccomp_notif_addfd {
            id: call.id,
            flags: libc::SECCOMP_ADDFD_FLAG_SETFD as u32,
            srcfd: connected.as_raw_fd() as u32,
            newfd: socket as u32,
            newfd_flags: (flags & libc::O_CLOEXEC) as u32,
        };
        self.control(libc::SECCOMP_IOCTL_NOTIF_ADDFD, &mut replacement)
    }
}

/// The thread that has made a call.
struct Caller(u32);

impl Caller {
    /// Reads up to `most` bytes of its memory. There are fewer if the mapping ends.
    fn bytes(&self, address: u64, most: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; most];
        let count = File::open(format!("/proc/{}/mem", self.0))?.read_at(&mut bytes, address)?;
        bytes.truncate(count);
        Ok(bytes)
    }

    fn text(&self, address: u64) -> io::Result<Vec<u8>> {
        let mut bytes = self.bytes(address, PATH_BYTES_MAX)?;
        let end = bytes
            .iter()
            .position(|byte| *byte == 0)
            .ok_or(io::Error::from_raw_os_error(libc::ENAMETOOLONG))?;
        bytes.truncate(end);
        Ok(bytes)
    }

    /// Reads the two times of `utimensat`. A null pointer means now.
    fn times(&self, address: u64) -> io::Result<Timestamps> {
        let mut numbers = [0, libc::UTIME_NOW, 0, libc::UTIME_NOW];
        if address != 0 {
            let bytes = self.bytes(address, size_of_val(&numbers))?;
            numbers
                .iter_mut()
                .zip(bytes.as_chunks().0)
                .for_each(|(number, bytes)| *number = libc::c_long::from_ne_bytes(*bytes));
        }
        let time = |at: usize| Timespec { tv_sec: numbers[at], tv_nsec: numbers[at + 1] };
        Ok(Timestamps { last_access: time(0), last_modification: time(2) })
    }

    fn flags_of(&self, descriptor: RawFd) -> io::Result<i32> {
        let info = fs::read_to_string(format!("/proc/{}/fdinfo/{descriptor}", self.0))?;
        let flags =
            info.lines().find_map(|line| i32::from_str_radix(line.strip_prefix("flags:")?.trim(), 8).ok());
        flags.ok_or(io::Error::from_raw_os_error(libc::EBADF))
    }

    /// Opens a path as the caller means it, relative to its descriptor `directory`. The empty path means that descriptor itself.
    fn open(&self, directory: RawFd, path: &[u8], follows_link: bool) -> io::Result<OwnedFd> {
        let process = PathBuf::from(format!("/proc/{}", self.0));
        let base = process.join(if directory == libc::AT_FDCWD {
            "cwd".to_string()
        } else {
            format!("fd/{directory}")
        });
        let path = Path::new(OsStr::from_bytes(path));
        let is_base = path.as_os_str().is_empty();
        let whole = match path.strip_prefix("/proc/self") {
            Ok(rest) => process.join(rest),
            Err(_) if is_base => base,
            Err(_) => base.join(path),
        };
        let link = if follows_link || is_base { OFlags::empty() } else { OFlags::NOFOLLOW };
        Ok(rustix::fs::open(whole, OFlags::PATH | OFlags::CLOEXEC | link, Mode::empty())?)
    }
}

/// Returns the file if it really lies in one of these directories.
fn within(file: OwnedFd, directories: &[PathBuf]) -> io::Result<OwnedFd> {
    let real = fs::read_link(path_of(&file))?;
    if directories.iter().any(|directory| real.starts_with(directory)) {
        Ok(file)
    } else {
        Err(io::Error::from_raw_os_error(libc::EACCES))
    }
}

/// A path that leads to exactly this open file, even if that is a symbolic link.
fn path_of(file: &OwnedFd) -> String {
    format!("/proc/self/fd/{}", file.as_raw_fd())
}

fn set_mode(file: &OwnedFd, mode: u64) -> io::Result<()> {
    fs::set_permissions(path_of(file), fs::Permissions::from_mode(mode as u32))
}

fn set_owner(file: &OwnedFd, user: u64, group: u64) -> io::Result<()> {
    let [user, group] = [user, group].map(|id| Some(id as u32).filter(|id| *id != u32::MAX));
    std::os::unix::fs::chown(path_of(file), user, group)
}

fn set_times(file: &OwnedFd, times: &Timestamps) -> io::Result<()> {
    Ok(rustix::fs::utimensat(CWD, path_of(file), times, AtFlags::empty())?)
}
