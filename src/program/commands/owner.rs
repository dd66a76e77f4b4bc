//! Keeps root from leaving files in a data directory that the directory's owner, the service's user, can't open.

use std::collections::BTreeSet;
use std::fs::{File, Metadata};
use std::io;
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, anyhow, bail};
use rscaler_replication::engine::identity::is_taken;
use rustix::fs::{Access, access};
use rustix::process::{DumpableBehavior, Gid, Uid, geteuid, set_dumpable_behavior};
use rustix::thread::{set_thread_groups, set_thread_res_gid, set_thread_res_uid};

use rscaler_cli::failure::Failure;

/// The files that a peer must be able to open in its data directory.
const PEER_FILES: [&str; 9] =
    ["identity", "keyring", "lock", "tls", "log", "state", "layers", "blocks", "snapshots"];
const DEPTH_MAX: u32 = 2;
/// The `CacheDirectory` of the systemd unit.
const SERVICE_CACHE: &str = "/var/cache/rscaler";
const UNPRIVILEGED_PORT_MIN: u16 = 1024;

/// What a command needs besides its data directory.
#[derive(Default)]
pub(super) struct RequiredAccess {
    /// The files that the command reads.
    pub files: Vec<PathBuf>,
    /// Each `host:port` on which the command listens.
    pub addresses: Vec<String>,
}

/// The result of [`act_as_owner`]. Keep it until the command ends.
#[derive(Default)]
pub(super) struct UserGuard {
    /// A message about the user that the command runs as. The caller prints or logs it.
    pub note: Option<String>,
    /// Set if root could not switch to the owner. Dropping it gives the new files to the owner.
    _handover: Option<Handover>,
}

/// If the process runs as root, switches to the user who owns `dir`. If that user lacks a right that the command needs, the process
/// stays root and gives its new files to that user at the end. Call this before the command starts any work.
pub(super) fn act_as_owner(dir: &Path, needs: &RequiredAccess) -> Result<UserGuard, Failure> {
    let Some(owner) = Owner::for_root(dir) else { return Ok(UserGuard::default()) };
    let Owner { user, group } = owner;
    let shown = dir.display();
    // Stay root if some of the peer's files are not the owner's. Root has then run this peer before, perhaps on purpose.
    if let Some(file) = file_of_other_user(dir, user) {
        let note = format!(
            "running as root, because {} does not belong to user {user}. Before that user runs this peer: `sudo chown -R {user}:{group} {shown}`",
            file.display()
        );
        return Ok(UserGuard { note: Some(note), _handover: None });
    }
    let tried =
        std::thread::scope(|scope| scope.spawn(|| owner.check_access_in_this_thread(dir, needs)).join());
    let acting = match tried.unwrap_or_else(|_| Err(anyhow!("the check has failed"))) {
        Ok(()) => {
            owner
                .switch_process()
                .map_err(|error| Failure::Failed(format!("cannot become user {user}: {error}")))?;
            UserGuard { note: Some(format!("running as user {user}, who owns {shown}")), _handover: None }
        }
        Err(why) => {
            let note = format!(
                "running as root, because user {user} can't ({why:#}). That user gets the new files in {shown} at the end"
            );
            let owned_by_root = entries(dir)
                .filter(|path| path.metadata().is_ok_and(|metadata| metadata.uid() == 0))
                .collect();
            UserGuard {
                note: Some(note),
                _handover: Some(Handover { dir: dir.to_path_buf(), owner, owned_by_root }),
            }
        }
    };
    // Make the process dumpable again. A change of user clears this flag, and the sandbox needs it to write its own files in /proc.
    let _ = set_dumpable_behavior(DumpableBehavior::Dumpable);
    Ok(acting)
}

/// Adds the remedy to the failure of a command, if the peer has a file of another user.
pub(super) fn with_chown_advice(failure: Failure, dir: &Path) -> Failure {
    let user = geteuid().as_raw();
    match file_of_other_user(dir, user) {
        Some(file) if user != 0 => failure.and(&format!(
            ". {} belongs to another user: if this one is to run the peer, run `sudo chown -R {user} {}`",
            file.display(),
            dir.display()
        )),
        _ => failure,
    }
}

/// Gives a file that root has just made at `path` to the owner of the data directory that it lies in, if there is one.
pub(super) fn give_to_peer(file: &File, path: &Path) -> io::Result<()> {
    let path = std::path::absolute(path)?;
    match path.ancestors().skip(1).find(|dir| is_taken(dir)).and_then(Owner::for_root) {
        Some(Owner { user, group }) => fchown(file, Some(user), Some(group)),
        None => Ok(()),
    }
}

#[derive(Clone, Copy)]
struct Owner {
    user: u32,
    group: u32,
}

impl Owner {
    /// Returns the owner of the peer's files in `dir`, or the owner of `dir` if it contains no peer. Returns `None` unless this process is
    /// root and the owner is not.
    fn for_root(dir: &Path) -> Option<Owner> {
        let owned: Metadata = dir.join("identity").metadata().or_else(|_| dir.metadata()).ok()?;
        (geteuid().is_root() && owned.uid() != 0).then(|| Owner { user: owned.uid(), group: owned.gid() })
    }

    /// Switches this thread to the owner, and checks that it has the rights that the command needs. The error says which one is
    /// missing. The calling thread must end afterwards, because it is no longer root.
    fn check_access_in_this_thread(self, dir: &Path, needs: &RequiredAccess) -> anyhow::Result<()> {
        let user = Uid::from_raw(self.user);
        let group = Gid::from_raw(self.group);
        set_thread_groups(&[])
            .and_then(|()| set_thread_res_gid(group, group, group))
            .and_then(|()| set_thread_res_uid(user, user, user))
            .context("changing the user")?;
        let own = [
            (dir, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK),
            (Path::new(rscaler_sandbox::SELF), Access::EXEC_OK),
        ];
        for (path, rights) in
            own.into_iter().chain(needs.files.iter().map(|file| (file.as_path(), Access::READ_OK)))
        {
            access(path, rights).with_context(|| path.display().to_string())?;
        }
        for address in &needs.addresses {
            let port = address.rsplit(':').next().and_then(|port| port.parse::<u16>().ok());
            if port.is_some_and(|port| port < UNPRIVILEGED_PORT_MIN)
                && TcpListener::bind(address.as_str())
                    .is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
            {
                bail!("only root may listen on {address}");
            }
        }
        Ok(())
    }

    #[allow(unsafe_code, reason = "only the C library changes the user of all threads")]
    fn switch_process(self) -> io::Result<()> {
        // SAFETY: an empty list needs no pointer, and the other calls take numbers.
        let has_failed = unsafe {
            libc::setgroups(0, std::ptr::null()) != 0
                || libc::setgid(self.group) != 0
                || libc::setuid(self.user) != 0
        };
        if has_failed {
            return Err(io::Error::last_os_error());
        }
        let has_service_cache =
            Path::new(SERVICE_CACHE).metadata().is_ok_and(|metadata| metadata.uid() == self.user);
        // SAFETY: the command has started no work, so no other thread reads the environment.
        unsafe {
            // Remove the variables that name root's directories. Without `HOME`, `home_dir` looks up the new user's home.
            std::env::remove_var("XDG_CACHE_HOME");
            std::env::remove_var("HOME");
            if let Some(home) = std::env::home_dir() {
                std::env::set_var("HOME", home);
            }
            if has_service_cache && std::env::var_os("CACHE_DIRECTORY").is_none() {
                std::env::set_var("CACHE_DIRECTORY", SERVICE_CACHE);
            }
        }
        Ok(())
    }
}

/// Gives the content of a directory to its owner when it is dropped.
struct Handover {
    dir: PathBuf,
    owner: Owner,
    /// The entries that root already owned before the command. They are not the peer's, so they keep their owner.
    owned_by_root: BTreeSet<PathBuf>,
}

impl Drop for Handover {
    fn drop(&mut self) {
        let paths: Vec<PathBuf> =
            entries(&self.dir).filter(|path| !self.owned_by_root.contains(path)).collect();
        if paths.is_empty() {
            return;
        }
        let owner = format!("{}:{}", self.owner.user, self.owner.group);
        // `chown -hR` follows no link, even if the owner replaces a directory by a link while it runs.
        let status = Command::new("chown").args(["-hR", "--", &owner]).args(&paths).status();
        if !status.is_ok_and(|status| status.success()) {
            eprintln!("warning: root's files are left: run `sudo chown -R {owner} {}`", self.dir.display());
        }
    }
}

fn entries(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let paths = dir.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    paths.filter(|path| !path.ends_with("lost+found"))
}

/// A file of the peer in `dir` that does not belong to `user`.
fn file_of_other_user(dir: &Path, user: u32) -> Option<PathBuf> {
    fn below(path: PathBuf, user: u32, depth: u32) -> Option<PathBuf> {
        if path.metadata().ok()?.uid() != user {
            return Some(path);
        }
        let depth = depth.checked_sub(1)?;
        entries(&path).find_map(|inner| below(inner, user, depth))
    }
    PEER_FILES.iter().find_map(|name| below(dir.join(name), user, DEPTH_MAX))
}
