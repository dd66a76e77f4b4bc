//! Real sshd servers for tests, each in a directory of its own, on addresses of the loopback network.
//!
//! The system's own sshd is not affected: these servers use at most its binary. When a [`Sshd`] is dropped,
//! the server and all its processes are stopped.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::{Duration, Instant};

use crate::tools;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum KeyKind {
    /// ed25519
    Ed25519,
    /// ECDSA on the P-256 curve
    Ecdsa,
    /// RSA with 2048 bits
    Rsa,
}

impl KeyKind {
    fn name(self) -> &'static str {
        match self {
            Self::Ed25519 => "ed25519",
            Self::Ecdsa => "ecdsa",
            Self::Rsa => "rsa",
        }
    }
}

/// The configuration of a server. Start from `Setup::default()`.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The kinds of host keys that the server has.
    pub host_keys: Vec<KeyKind>,
    /// sshd's MaxSessions.
    pub max_sessions: u32,
    /// The program to use as `sh`. `None` for the system's own.
    pub sh: Option<&'static str>,
    /// The address to listen on. `None` for an unused loopback address.
    pub address: Option<String>,
    /// More lines for the server's configuration file.
    pub config: Vec<String>,
    /// A program that starts the server, such as `["unshare", "-m", ...]`. The server's command line is appended.
    pub wrapper: Vec<String>,
    /// The login shell of the user that [`with_own_user`] creates.
    pub login_shell: &'static str,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            host_keys: vec![KeyKind::Ed25519],
            max_sessions: 10,
            sh: None,
            address: None,
            config: Vec::new(),
            wrapper: Vec::new(),
            login_shell: "/bin/sh",
        }
    }
}

pub struct Sshd {
    dir: tempfile::TempDir,
    setup: Setup,
    child: Option<Child>,
    pub host: String,
    pub port: u16,
    own_files: Option<tempfile::TempDir>,
}

impl Sshd {
    /// Starts a server and waits until it accepts connections.
    pub fn start(setup: Setup) -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory");
        // If root starts sshd, it requires that other users can't write to the directories above its files.
        fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o755))
            .expect("permissions of our own directory");
        // Started by root, sshd requires this directory. The sshd in the cache has its own.
        if rustix::process::geteuid().is_root() && !tools::program("sshd").starts_with(tools::cache()) {
            fs::create_dir_all("/run/sshd").expect("/run/sshd can be created by root");
        }
        fs::write(dir.path().join("authorized_keys"), &client_key().1).expect("our own directory");
        let (host, port) = free_address(setup.address.clone());
        let mut this = Self { dir, setup, child: None, host, port, own_files: None };
        this.new_host_keys();
        this.restart();
        this
    }

    /// The server's directory, for files of the test.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Changes the kinds of host keys. [`Sshd::new_host_keys`] then creates them.
    pub fn set_host_keys(&mut self, kinds: Vec<KeyKind>) {
        self.setup.host_keys = kinds;
    }

    /// Creates new host keys. The server uses them after its next start.
    pub fn new_host_keys(&mut self) {
        for kind in &self.setup.host_keys {
            let name = format!("host_{}", kind.name());
            let _ = fs::remove_file(self.dir.path().join(&name));
            generate_key(self.dir.path(), &name, *kind, "");
        }
    }

    /// Creates another key that can log in, and returns the private key.
    pub fn add_client_key(&self, kind: KeyKind, passphrase: &str) -> String {
        let name = format!("extra_{}_{}", kind.name(), passphrase.len());
        let key = generate_key(self.dir.path(), &name, kind, passphrase);
        let public =
            fs::read_to_string(self.dir.path().join(format!("{name}.pub"))).expect("ssh-keygen wrote it");
        let path = self.dir.path().join("authorized_keys");
        let all = fs::read_to_string(&path).expect("written at the start") + &public;
        fs::write(path, all).expect("our own directory");
        key
    }

    /// The public host key of this kind, in OpenSSH's format without a comment.
    pub fn host_key(&self, kind: KeyKind) -> String {
        let text = fs::read_to_string(self.dir.path().join(format!("host_{}.pub", kind.name())))
            .expect("a host key");
        text.split_whitespace().take(2).collect::<Vec<_>>().join(" ")
    }

    /// Stops the server and its sessions, and starts it again on the same address.
    pub fn restart(&mut self) {
        self.stop();
        self.listen();
    }

    /// Starts a stopped server again on the same address.
    pub fn listen(&mut self) {
        let dir = self.dir.path().display().to_string();
        let mut config = vec![
            format!("ListenAddress {}", self.host),
            format!("Port {}", self.port),
            "PidFile none".into(),
            format!("AuthorizedKeysFile {dir}/authorized_keys"),
            "StrictModes no".into(),
            "UsePAM no".into(),
            "PermitRootLogin yes".into(),
            "PasswordAuthentication no".into(),
            "KbdInteractiveAuthentication no".into(),
            format!("MaxSessions {}", self.setup.max_sessions),
            "MaxStartups 200:30:400".into(),
            "UseDNS no".into(),
            "PrintMotd no".into(),
            "AllowTcpForwarding yes".into(),
            "LogLevel VERBOSE".into(),
        ];
        // If an option appears twice, sshd uses the first line.
        config.splice(0..0, self.setup.config.iter().cloned());
        config.extend(self.setup.host_keys.iter().map(|kind| format!("HostKey {dir}/host_{}", kind.name())));
        let mut path = "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin".to_owned();
        if let Some(shell) = self.setup.sh {
            let bin = self.dir.path().join("bin");
            let _ = fs::create_dir(&bin);
            let _ = std::os::unix::fs::symlink(shell, bin.join("sh"));
            path = format!("{}:{path}", bin.display());
        }
        // A server's own users may be unable to read the cache.
        if self.setup.wrapper.is_empty() {
            path = format!("{path}:{}", tools::cache().join("bin").display());
        }
        // If the server has its own users, they also have their own home directories.
        let home = if self.setup.wrapper.is_empty() { format!("HOME={dir}/home ") } else { String::new() };
        let _ = fs::create_dir(self.dir.path().join("home"));
        config.push(format!("SetEnv {home}\"PATH={path}\" RSCALER_HOST={dir} RSCALER_DIR={dir}"));
        let path = self.dir.path().join("sshd_config");
        fs::write(&path, config.join("\n") + "\n").expect("our own directory");
        let mut command = self.setup.wrapper.clone();
        command.push(tools::program("sshd").display().to_string());
        command.extend(["-D", "-f"].map(String::from));
        command.push(path.display().to_string());
        command.extend(["-E".to_owned(), format!("{dir}/log")]);
        let child = Command::new(&command[0])
            .args(&command[1..])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("scripts/test provides sshd");
        self.child = Some(child);
        let deadline = Instant::now() + Duration::from_secs(20);
        while std::net::TcpStream::connect((self.host.as_str(), self.port)).is_err() {
            assert!(Instant::now() < deadline, "sshd did not start: {}", self.log());
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    /// Stops the server and kills its sessions and all their processes.
    pub fn stop(&mut self) {
        let sessions = self.processes();
        if let Some(mut child) = self.child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
        // Processes whose session is gone are no longer descendants of the server. They are found by an environment variable
        // that all of them inherited.
        for pid in sessions.into_iter().chain(self.named_processes()) {
            send_signal(pid, "KILL");
        }
    }

    /// Ends the server and its connections, but no other processes. This is like a node that can't be reached but still runs.
    pub fn cut_off(&mut self) {
        // Stop the server first, so that it accepts no further connections. Kill it last, because its connections are found
        // as its descendants.
        if let Some(pid) = self.pid() {
            send_signal(pid, "STOP");
        }
        self.kill_connections();
        if let Some(mut child) = self.child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
        loop {
            let is_sshd = |pid: &u32| {
                let name = fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
                name.starts_with("sshd")
            };
            let left: Vec<u32> = self.named_processes().into_iter().filter(is_sshd).collect();
            if left.is_empty() {
                return;
            }
            left.into_iter().for_each(|pid| send_signal(pid, "KILL"));
        }
    }

    fn named_processes(&self) -> Vec<u32> {
        let name = format!("RSCALER_HOST={}", self.dir.path().display()).into_bytes();
        all_processes()
            .filter(|pid| {
                let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
                environment.split(|byte| *byte == 0).any(|variable| variable == name)
            })
            .collect()
    }

    /// Kills the processes of open connections, as if the node's sshd had crashed. The server still accepts connections, and
    /// processes that the sessions started continue to run.
    pub fn kill_connections(&self) {
        for pid in self.connection_processes() {
            send_signal(pid, "KILL");
        }
    }

    /// Freezes the server and its open connections until [`Sshd::thaw`], like a host with a problem.
    pub fn freeze(&self) {
        self.signal_all("STOP");
    }

    pub fn thaw(&self) {
        self.signal_all("CONT");
    }

    fn signal_all(&self, signal: &str) {
        for pid in self.connection_processes().into_iter().chain(self.pid()) {
            send_signal(pid, signal);
        }
    }

    /// The server's process id.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Whether a process still belongs to a session. It does not once sshd has noticed the end of its connection.
    pub fn has_in_session(&self, process: u32) -> bool {
        self.pid().is_some_and(|pid| descendants(pid).contains(&process))
    }

    /// The processes of sshd for open connections.
    pub fn connection_processes(&self) -> Vec<u32> {
        let Some(pid) = self.pid() else { return Vec::new() };
        descendants(pid)
            .into_iter()
            .filter(|pid| {
                let name = fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
                name.starts_with("sshd")
            })
            .collect()
    }

    /// All descendants of the server.
    pub fn processes(&self) -> Vec<u32> {
        self.pid().map(descendants).unwrap_or_default()
    }

    pub fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap_or_default()
    }

    /// The private key that logs in as [`user_name`]. It is the same for all servers of this process.
    pub fn client_key(&self) -> &str {
        &client_key().0
    }
}

impl Drop for Sshd {
    fn drop(&mut self) {
        self.thaw();
        self.stop();
        drop(self.own_files.take());
    }
}

/// A user that only exists for one sshd and its processes.
pub struct OwnUser {
    pub name: String,
    #[allow(dead_code, reason = "only the tests of whole control planes read it")]
    pub home: PathBuf,
}

/// The password of an [`OwnUser`].
pub const OWN_PASSWORD: &str = "it's a $ecret";

/// Starts a server with its own user, who may use sudo according to `rule`. The server runs in a mount namespace with different
/// files `/etc/passwd`, `/etc/shadow` and `/etc/sudoers`. This requires root; returns `None` for other users.
pub fn with_own_user(setup: Setup, rule: &str) -> Option<(Sshd, OwnUser)> {
    if !rustix::process::geteuid().is_root() {
        eprintln!("skipped: it takes root");
        return None;
    }
    let dir = tempfile::tempdir().expect("a temporary directory");
    fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o755)).expect("our own directory");
    let name = "rscaler-test".to_owned();
    // Not as an argument: another test looks for the password in the list of processes.
    fs::write(dir.path().join("password"), OWN_PASSWORD).expect("our own directory");
    let hash = Command::new("openssl")
        .args(["passwd", "-6", "-in"])
        .arg(dir.path().join("password"))
        .output()
        .expect("openssl is installed")
        .stdout;
    let hash = String::from_utf8_lossy(&hash).trim().to_owned();
    let home = dir.path().join("home");
    fs::create_dir(&home).expect("our own directory");
    std::os::unix::fs::chown(&home, Some(54321), Some(54321)).expect("we are root");
    let write = |file: &str, mode: u32, content: String| {
        let path = dir.path().join(file);
        fs::write(&path, content).expect("our own directory");
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).expect("our own file");
    };
    let passwd = fs::read_to_string("/etc/passwd").expect("every system has it");
    write(
        "passwd",
        0o644,
        format!("{passwd}{name}:x:54321:54321::{}:{}\n", home.display(), setup.login_shell),
    );
    let shadow = fs::read_to_string("/etc/shadow").expect("we are root");
    write("shadow", 0o600, format!("{shadow}{name}:{hash}:19000:0:99999:7:::\n"));
    write("sudoers", 0o440, format!("root ALL=(ALL:ALL) ALL\n{name} {rule}\n"));
    let mounts: String = ["passwd", "shadow", "sudoers"]
        .iter()
        .filter(|file| Path::new("/etc").join(file).exists())
        .map(|file| format!("mount --bind {}/{file} /etc/{file} && ", dir.path().display()))
        .collect();
    let wrapper =
        ["unshare", "-m", "--propagation", "private", "sh", "-c", &format!("{mounts}exec \"$@\""), "sh"];
    let setup = Setup { wrapper: wrapper.map(String::from).to_vec(), ..setup };
    let mut sshd = Sshd::start(setup);
    sshd.own_files = Some(dir);
    Some((sshd, OwnUser { name, home }))
}

/// Whether this process exists and is not a zombie.
pub fn is_alive(pid: u32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit(") ").next().is_some_and(|rest| !rest.is_empty() && !rest.starts_with(['Z', 'X']))
}

/// Sends a signal to a process.
pub fn send_signal(pid: u32, signal: &str) {
    let _ = Command::new("kill").args(["-s", signal, &pid.to_string()]).stderr(Stdio::null()).status();
}

/// The name of the user who runs the tests.
pub fn user_name() -> String {
    let output = Command::new("id").arg("-un").output().expect("`id` is everywhere");
    String::from_utf8_lossy(&output.stdout).trim().to_owned()
}

/// The key that every server accepts, private and public.
fn client_key() -> &'static (String, String) {
    static KEY: OnceLock<(String, String)> = OnceLock::new();
    KEY.get_or_init(|| {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let private = generate_key(dir.path(), "client", KeyKind::Ed25519, "");
        let public = fs::read_to_string(dir.path().join("client.pub")).expect("ssh-keygen wrote it");
        (private, public)
    })
}

fn generate_key(dir: &Path, name: &str, kind: KeyKind, passphrase: &str) -> String {
    let path: PathBuf = dir.join(name);
    let mut command = Command::new("ssh-keygen");
    command.args(["-q", "-t", kind.name(), "-N", passphrase, "-C", "", "-f"]).arg(&path);
    if kind == KeyKind::Rsa {
        command.args(["-b", "2048"]);
    }
    let status = command.stdin(Stdio::null()).status().expect("openssh-client is installed");
    assert!(status.success(), "ssh-keygen failed");
    fs::read_to_string(path).expect("ssh-keygen wrote it")
}

/// A free port at the given address, or at a new loopback address.
fn free_address(given: Option<String>) -> (String, u16) {
    static NEXT: AtomicU8 = AtomicU8::new(2);
    let own = || format!("127.0.0.{}", NEXT.fetch_add(1, Ordering::Relaxed).clamp(2, 250));
    let host = given.unwrap_or_else(own);
    let listener = TcpListener::bind((host.as_str(), 0)).expect("a free port at an address of ours");
    let port = listener.local_addr().expect("it is bound").port();
    (host, port)
}

fn all_processes() -> impl Iterator<Item = u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// The processes that run `sleep SECONDS`. Each test uses its own number, so that it only finds its own processes.
pub fn sleepers(seconds: &str) -> Vec<u32> {
    let line = format!("sleep\0{seconds}\0").into_bytes();
    all_processes()
        .filter(|pid| {
            fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|found| found == line) && is_alive(*pid)
        })
        .collect()
}

/// A random number of seconds for [`sleepers`], which no other test uses.
pub fn odd_seconds() -> String {
    rand::random_range(100_000_000_u32..1_000_000_000).to_string()
}

fn descendants(root: u32) -> Vec<u32> {
    let mut children: HashMap<u32, Vec<u32>> = HashMap::new();
    for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
        let Some(pid) = entry.file_name().to_str().and_then(|name| name.parse::<u32>().ok()) else {
            continue;
        };
        let stat = fs::read_to_string(entry.path().join("stat")).unwrap_or_default();
        let parent = stat.rsplit(") ").next().and_then(|rest| rest.split(' ').nth(1)?.parse().ok());
        if let Some(parent) = parent {
            children.entry(parent).or_default().push(pid);
        }
    }
    let mut found = Vec::new();
    let mut next = vec![root];
    let mut seen = HashSet::new();
    while let Some(pid) = next.pop() {
        for child in children.get(&pid).into_iter().flatten() {
            if seen.insert(*child) {
                found.push(*child);
                next.push(*child);
            }
        }
    }
    found
}
