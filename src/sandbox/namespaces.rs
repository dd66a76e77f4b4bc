//! The namespaces of a script. Its root directory has only what it may use, because Landlock neither hides files nor keeps a
//! program from connecting to a Unix socket.

#![allow(unsafe_code, reason = "the standard library has neither namespaces nor mounts")]

use std::ffi::{CStr, CString};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use rustix::fs::Mode;
use rustix::process::{getegid, geteuid, pivot_root, umask};

use super::home::{HOME, IN_MEMORY};
use super::{Confinement, ETC, SYSTEM, User, checked, failed, java_settings};

/// The system's configuration of OpenSSH in a sandbox. It leads a client that is started as `/usr/bin/ssh` to the gateway, and does
/// nothing if no gateway has its programs on the path.
const SYSTEM_SSH_CONFIG: &str = "\
IgnoreUnknown KnownHostsCommand
Match exec \"command -v rscaler-ssh && rscaler-ssh has %h %p\"
  ProxyCommand rscaler-ssh proxy %h %p
  ProxyUseFdpass yes
  HostKeyAlias gateway
  KnownHostsCommand /bin/sh -c \"rscaler-ssh key\"
  UserKnownHostsFile /dev/null
  StrictHostKeyChecking accept-new
";
/// The directory in which the new root is assembled. Every system has it, and a script gets nothing from it.
const NEW_ROOT: &str = "/sys";
const LINKS: [(&str, &str); 4] =
    [("/dev/fd", "/proc/self/fd"), ("/dev/stdin", "fd/0"), ("/dev/stdout", "fd/1"), ("/dev/stderr", "fd/2")];

/// Creates all namespaces except the mount namespace. The next child of this process becomes process 1 in them.
pub(super) fn create(confinement: &Confinement) -> io::Result<()> {
    if !geteuid().is_root() {
        let user = geteuid().as_raw();
        let group = getegid().as_raw();
        unshare(libc::CLONE_NEWUSER)?;
        fs::write("/proc/self/setgroups", "deny")?;
        fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
        fs::write("/proc/self/gid_map", format!("{group} {group} 1"))?;
    }
    let network = if confinement.offline { libc::CLONE_NEWNET } else { 0 };
    unshare(libc::CLONE_NEWPID | libc::CLONE_NEWIPC | network)
}

/// Gives this process, which is process 1, mounts of its own. All files keep their paths. Each in-memory file system, such as `/tmp`, may
/// hold `tmp_bytes`.
pub(super) fn change_root(
    confinement: &Confinement,
    user: User,
    program: &Path,
    tmp_bytes: u64,
) -> io::Result<()> {
    let directory = env::current_dir()?;
    let mask = umask(Mode::from_raw_mode(0o022));
    unshare(libc::CLONE_NEWNS)?;
    mount(c"none", "/".as_ref(), libc::MS_REC | libc::MS_PRIVATE)?;
    mount(c"tmpfs", NEW_ROOT.as_ref(), 0)?;
    for name in ["/dev", "/etc", "/etc/ssh", "/proc"] {
        fs::create_dir(inside(name))?;
    }
    for (link, target) in LINKS {
        symlink(target, inside(link))?;
    }
    // The script's user needs a name, because OpenSSH, Ansible and Fabric look it up.
    let (user, group) = user.id().map_or((geteuid().as_raw(), getegid().as_raw()), |id| (id, id));
    let users = format!("root:x:0:0::/root:/bin/sh\nrscaler:x:{user}:{group}::{HOME}:/bin/sh\n");
    fs::write(inside("/etc/passwd"), users)?;
    fs::write(inside("/etc/group"), format!("root:x:0:\nrscaler:x:{group}:\n"))?;
    fs::write(inside(super::SSH_CONFIG), SYSTEM_SSH_CONFIG)?;
    // The in-memory file systems are mounted first, because the paths that the script is given may be below them.
    for path in IN_MEMORY {
        let owner =
            if path == HOME { format!("mode=700,uid={user},gid={group}") } else { "mode=1777".to_string() };
        let options =
            CString::new(format!("size={tmp_bytes},nr_inodes={},{owner}", tmp_bytes / 8192 + 1024))?;
        fs::create_dir_all(inside(path))?;
        mount_with(c"tmpfs", &inside(path), libc::MS_NOSUID | libc::MS_NODEV, &options)
            .map_err(failed(path))?;
    }

    let java = java_settings();
    let system = SYSTEM.into_iter().chain(ETC).chain(["/dev/null"]).map(Path::new);
    let given = java.iter().chain(&confinement.read).chain(&confinement.write).map(PathBuf::as_path);
    for path in system.chain(given).chain([program]).filter(|path| path.exists()) {
        expose(path).map_err(failed(path.display()))?;
    }
    set_attributes(
        NEW_ROOT.as_ref(),
        libc::AT_RECURSIVE,
        libc::MOUNT_ATTR_RDONLY | libc::MOUNT_ATTR_NOSUID,
        0,
    )?;
    for path in IN_MEMORY {
        set_attributes(&inside(path), 0, 0, libc::MOUNT_ATTR_RDONLY).map_err(failed(path))?;
    }
    for path in &confinement.write {
        set_attributes(&inside(path.canonicalize()?), libc::AT_RECURSIVE, 0, libc::MOUNT_ATTR_RDONLY)
            .map_err(failed(path.display()))?;
    }
    mount(c"proc", &inside("/proc"), libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC)
        .map_err(failed("/proc"))?;

    // This puts the old root on top of the new one, from where it is unmounted: see pivot_root(2).
    env::set_current_dir(NEW_ROOT)?;
    pivot_root(".", ".")?;
    // SAFETY: the path is a C string.
    checked(unsafe { libc::umount2(c".".as_ptr(), libc::MNT_DETACH) })?;
    umask(mask);
    env::set_current_dir(directory)
}

/// Makes an existing path available in the new root, together with the symbolic links that lead to it. A file that is there already stays.
fn expose(path: &Path) -> io::Result<()> {
    let mut walked = PathBuf::new();
    let mut rest = path.components();
    while let Some(part) = rest.next() {
        fs::create_dir_all(inside(&walked))?;
        let next = walked.join(part);
        if let Ok(target) = fs::read_link(&next) {
            if fs::symlink_metadata(inside(&next)).is_err() {
                symlink(&target, inside(&next))?;
            }
            walked.push(target);
            walked.extend(rest);
            return expose(&walked);
        }
        walked = next.canonicalize()?;
    }
    let target = inside(&walked);
    if walked.is_dir() {
        fs::create_dir_all(&target)?;
    } else if fs::symlink_metadata(&target).is_ok() {
        return Ok(());
    } else {
        fs::File::create_new(&target)?;
    }
    mount(&c_path(&walked)?, &target, libc::MS_BIND | libc::MS_REC)
}

fn inside(path: impl AsRef<Path>) -> PathBuf {
    let path = path.as_ref();
    Path::new(NEW_ROOT).join(path.strip_prefix("/").unwrap_or(path))
}

fn c_path(path: &Path) -> io::Result<CString> {
    Ok(CString::new(path.as_os_str().as_bytes())?)
}

fn unshare(namespaces: libc::c_int) -> io::Result<()> {
    // SAFETY: new namespaces change neither the memory nor the open files of this process.
    checked(unsafe { libc::unshare(namespaces) })
}

/// Mounts `source` at `target`. `source` is a path to bind, or the type of a new file system.
fn mount(source: &CStr, target: &Path, flags: libc::c_ulong) -> io::Result<()> {
    mount_with(source, target, flags, c"")
}

fn mount_with(source: &CStr, target: &Path, flags: libc::c_ulong, options: &CStr) -> io::Result<()> {
    let target = c_path(target)?;
    // SAFETY: the names and the options are C strings.
    checked(unsafe {
        libc::mount(source.as_ptr(), target.as_ptr(), source.as_ptr(), flags, options.as_ptr().cast())
    })
}

/// Changes a mount, and with the flag `AT_RECURSIVE` all below it.
fn set_attributes(path: &Path, flags: libc::c_int, set: u64, clear: u64) -> io::Result<()> {
    let path = c_path(path)?;
    let change = libc::mount_attr { attr_set: set, attr_clr: clear, propagation: 0, userns_fd: 0 };
    // SAFETY: these are the arguments of mount_setattr(2), which only reads them.
    checked(unsafe {
        libc::syscall(
            libc::SYS_mount_setattr,
            libc::AT_FDCWD,
            path.as_ptr(),
            flags,
            &raw const change,
            size_of_val(&change),
        )
    })
}
