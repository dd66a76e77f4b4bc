//! A seccomp filter for scripts that get no namespaces. It closes what Landlock leaves open: UDP and other protocols, the Unix sockets of
//! local services, and the modes, owners and times of files.
//!
//! A filter can't read paths. So it passes the calls that depend on one to the [`broker`](super::broker).

use std::io;
use std::os::fd::{FromRawFd, OwnedFd};

use libc::{c_long, sock_filter};

use super::checked;

#[cfg(target_arch = "x86_64")]
const ARCHITECTURE: Option<u32> = Some(0xc000_003e);
#[cfg(target_arch = "aarch64")]
const ARCHITECTURE: Option<u32> = Some(0xc000_00b7);
#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
const ARCHITECTURE: Option<u32> = None;

/// The offsets of the fields of `seccomp_data`. Those of the arguments are of their low halves.
const NUMBER: u32 = 0;
const ARCH: u32 = 4;
const ARGUMENTS: [u32; 2] = [16, 24];
/// The calls from `fchmodat2` on are refused as unknown, so that a new way to change a file is closed too. Programs fall back to older calls.
const FIRST_UNKNOWN: u32 = 452;
/// The bits of a socket's type that are no flags.
const TYPE_MASK: u32 = 0xf;

#[cfg(target_arch = "x86_64")]
const OLD_BROKERED: &[c_long] = &[libc::SYS_chmod, libc::SYS_chown, libc::SYS_lchown];
#[cfg(target_arch = "x86_64")]
const OLD_REFUSED: &[c_long] = &[libc::SYS_utime, libc::SYS_utimes, libc::SYS_futimesat];
#[cfg(not(target_arch = "x86_64"))]
const OLD_BROKERED: &[c_long] = &[];
#[cfg(not(target_arch = "x86_64"))]
const OLD_REFUSED: &[c_long] = &[];

const BROKERED: [c_long; 5] =
    [libc::SYS_fchmod, libc::SYS_fchmodat, libc::SYS_fchown, libc::SYS_fchownat, libc::SYS_utimensat];
/// An extended attribute can hold an ACL, which changes the mode.
const ATTRIBUTES: [c_long; 6] = [
    libc::SYS_setxattr,
    libc::SYS_lsetxattr,
    libc::SYS_fsetxattr,
    libc::SYS_removexattr,
    libc::SYS_lremovexattr,
    libc::SYS_fremovexattr,
];

/// Filters the calls of this thread and its children for good. If the script has the peer's own user, this returns the descriptor on
/// which the broker gets its calls. Otherwise the permissions of files and sockets protect them.
#[allow(unsafe_code, reason = "the standard library has no seccomp")]
pub(super) fn restrict(is_offline: bool, has_peers_user: bool) -> io::Result<Option<OwnedFd>> {
    let architecture =
        ARCHITECTURE.ok_or_else(|| io::Error::other("there is no filter for this architecture"))?;
    let mut filter = program(architecture, is_offline, has_peers_user);
    let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
    let flags = if has_peers_user { libc::SECCOMP_FILTER_FLAG_NEW_LISTENER } else { 0 };
    rustix::thread::set_no_new_privs(true)?;
    // SAFETY: `program` points to `filter`, and both outlive the call.
    let listener =
        unsafe { libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &raw const program) };
    checked(listener)?;
    // SAFETY: with this flag, the result is a new descriptor that nothing else owns.
    Ok(has_peers_user.then(|| unsafe { OwnedFd::from_raw_fd(listener as i32) }))
}

fn program(architecture: u32, is_offline: bool, has_peers_user: bool) -> Vec<sock_filter> {
    let unknown = refusal(libc::ENOSYS);
    let mut program = vec![load(ARCH), jump(libc::BPF_JEQ, architecture, 1, 0), finish(unknown)];
    program.extend([load(NUMBER), jump(libc::BPF_JGE, FIRST_UNKNOWN, 0, 1), finish(unknown)]);
    // The operations of an io_uring would bypass this filter.
    let mut verdicts = vec![(libc::SYS_io_uring_setup, unknown)];
    if has_peers_user {
        let connect = is_offline.then_some(&libc::SYS_connect);
        verdicts.extend(
            BROKERED
                .iter()
                .chain(OLD_BROKERED)
                .chain(connect)
                .map(|call| (*call, libc::SECCOMP_RET_USER_NOTIF)),
        );
        verdicts.extend(ATTRIBUTES.map(|call| (call, refusal(libc::EOPNOTSUPP))));
        // Landlock covers `truncate` only since Linux 6.2.
        verdicts.extend(
            OLD_REFUSED.iter().chain([&libc::SYS_truncate]).map(|call| (*call, refusal(libc::EPERM))),
        );
    }
    for (call, verdict) in verdicts {
        program.extend([jump(libc::BPF_JEQ, call as u32, 0, 1), finish(verdict)]);
    }
    if is_offline {
        program.extend(only_unix(libc::SYS_socket, libc::SOCK_STREAM));
        program.extend(only_unix(libc::SYS_socketpair, libc::SOCK_SEQPACKET));
    }
    program.push(finish(libc::SECCOMP_RET_ALLOW));
    program
}

/// Lets `call` create only Unix sockets for streams, or of the type `also`. A datagram socket could send to any path without `connect`.
fn only_unix(call: c_long, also: i32) -> [sock_filter; 9] {
    [
        jump(libc::BPF_JEQ, call as u32, 0, 8),
        load(ARGUMENTS[0]),
        jump(libc::BPF_JEQ, libc::AF_UNIX as u32, 0, 4),
        load(ARGUMENTS[1]),
        statement(libc::BPF_ALU | libc::BPF_AND | libc::BPF_K, TYPE_MASK),
        jump(libc::BPF_JEQ, libc::SOCK_STREAM as u32, 2, 0),
        jump(libc::BPF_JEQ, also as u32, 1, 0),
        finish(refusal(libc::EACCES)),
        finish(libc::SECCOMP_RET_ALLOW),
    ]
}

fn refusal(error: i32) -> u32 {
    libc::SECCOMP_RET_ERRNO | error as u32
}

fn statement(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

fn load(offset: u32) -> sock_filter {
    statement(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset)
}

fn finish(verdict: u32) -> sock_filter {
    statement(libc::BPF_RET | libc::BPF_K, verdict)
}

/// Compares the loaded value with `k`, and skips `jt` instructions if that holds, or else `jf`.
fn jump(comparison: u32, k: u32, jt: u8, jf: u8) -> sock_filter {
    sock_filter { jt, jf, ..statement(libc::BPF_JMP | comparison | libc::BPF_K, k) }
}
