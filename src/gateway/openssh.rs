//! The configuration for OpenSSH as a client of a gateway.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;

use super::{ANY_USER, Gateway, PATH_VARIABLE, TOKEN_VARIABLE};

impl Gateway {
    /// Writes a configuration for OpenSSH (`ssh -F`) next to the socket, and returns its path. The interpreter `python`
    /// connects to the gateway, and passes the connection to OpenSSH.
    ///
    /// Call this before the program starts, because it may be able to replace files in the directory.
    ///
    /// # Errors
    /// The files can't be written.
    pub fn write_ssh_config(&self, python: &Path) -> io::Result<PathBuf> {
        let (config, known_hosts) =
            (self.path.with_file_name("ssh_config"), self.path.with_file_name("known_hosts"));
        fs::write(&known_hosts, format!("gateway ssh-ed25519 {}\n", BASE64.encode(self.host_key.public())))?;
        let quoted = |path: &Path| format!("\"{}\"", path.display().to_string().replace('%', "%%"));
        // It is not this binary, because an upgrade may replace or delete its file while the peer runs.
        let connect = format!(
            "import os, socket, sys; \
             gateway = socket.socket(socket.AF_UNIX); \
             gateway.connect(os.environ['{PATH_VARIABLE}']); \
             gateway.sendall((os.environ['{TOKEN_VARIABLE}'] + ' ssh ' + sys.argv[1] + os.linesep).encode()); \
             socket.send_fds(socket.socket(fileno=1), [b'1'], [gateway.fileno()])"
        );
        let text = format!(
            "Host *\n  ProxyCommand {} -ISc \"{connect}\" %n\n  ProxyUseFdpass yes\n  \
             User {ANY_USER}\n  HostKeyAlias gateway\n  \
             UserKnownHostsFile {}\n  GlobalKnownHostsFile /dev/null\n  StrictHostKeyChecking yes\n",
            quoted(python),
            quoted(&known_hosts)
        );
        fs::write(&config, text)?;
        for path in [&config, &known_hosts] {
            fs::set_permissions(path, fs::Permissions::from_mode(0o644))?;
        }
        Ok(config)
    }
}
