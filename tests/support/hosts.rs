//! Managed hosts. Each is a real sshd on its own address, with a directory that its scripts see as `$RSCALER_DIR`.

use std::fs;
use std::ops::{Deref, DerefMut};

use crate::sshd::{KeyKind, OwnUser, Setup, Sshd, with_own_user};

/// A host.
pub struct Host(Sshd);

impl Deref for Host {
    type Target = Sshd;
    fn deref(&self) -> &Sshd {
        &self.0
    }
}

impl DerefMut for Host {
    fn deref_mut(&mut self) -> &mut Sshd {
        &mut self.0
    }
}

#[allow(dead_code)]
impl Host {
    /// Starts a host on loopback and waits until it accepts connections. All hosts accept the same key.
    pub fn start() -> Host {
        Host::start_as(Setup::default())
    }

    /// Starts a host on this address of the machine.
    pub fn start_at(address: String) -> Host {
        Host::start_as(Setup { address: Some(address), ..Setup::default() })
    }

    /// Starts a host with this setup.
    pub fn start_as(setup: Setup) -> Host {
        Host(Sshd::start(setup))
    }

    /// Starts a host with its own user, who may use sudo according to `rule`. This requires root; returns `None`
    /// for other users.
    pub fn with_own_user(setup: Setup, rule: &str) -> Option<(Host, OwnUser)> {
        with_own_user(setup, rule).map(|(sshd, user)| (Host(sshd), user))
    }

    pub fn address(&self) -> &str {
        &self.host
    }

    pub fn port(&self) -> u16 {
        self.port
    }

    /// The user for logins: the one who runs the tests.
    pub fn user(&self) -> String {
        crate::sshd::user_name()
    }

    pub fn private_key(&self) -> String {
        self.client_key().to_string()
    }

    /// The fingerprint of its host key, as OpenSSH computes it.
    pub fn fingerprint(&self) -> String {
        self.write("shown.pub", &self.host_key(KeyKind::Ed25519));
        let listed = std::process::Command::new("ssh-keygen")
            .arg("-lf")
            .arg(self.dir().join("shown.pub"))
            .output()
            .unwrap();
        String::from_utf8(listed.stdout).unwrap().split(' ').nth(1).unwrap().to_string()
    }

    /// Writes a file in the host's directory atomically.
    pub fn write(&self, name: &str, text: &str) {
        let next = self.dir().join(format!(".{name}"));
        fs::write(&next, text).unwrap();
        fs::rename(next, self.dir().join(name)).unwrap();
    }

    pub fn read(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.dir().join(name)).ok()
    }
}

/// A secret as a document. Its value is a block of lines.
#[allow(dead_code)]
pub fn secret(name: &str, value: &str) -> String {
    let value: Vec<String> = value.lines().map(|line| format!("  {line}")).collect();
    format!("---\nkind: secret\nname: {name}\nvalue: |\n{}\n", value.join("\n"))
}

/// An SSH profile as a document.
#[allow(dead_code)]
pub fn profile(name: &str, user: &str, more: &str) -> String {
    let host_key = if more.contains("host_key") { "" } else { "host_key: accept-new\n" };
    format!("---\nkind: ssh-profile\nname: {name}\nuser: {user}\n{host_key}{more}\n")
}

/// A node of the cluster `web` as a document.
#[allow(dead_code)]
pub fn node(name: &str, host: &Host, profile: &str) -> String {
    format!(
        "---\nkind: node\nname: {name}\ncluster: web\nhostname: {}\nport: {}\nssh_profile: {profile}\n",
        host.address(),
        host.port()
    )
}

/// A counter of the cluster `web` as a document, read each second.
#[allow(dead_code)]
pub fn counter(name: &str, script: &str) -> String {
    format!(
        "---\nkind: counter\nname: {name}\ntype: ssh\nscript: {}\ninterval: 1s\ntimeout: 3s\nclusters: [web]\n",
        serde_json::to_string(script).unwrap()
    )
}
