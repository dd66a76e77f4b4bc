//! OpenSSH as a client of a gateway: its configuration, and programs that stand in for it on the path of a script.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;

use super::{ANY_USER, Gateway, PATH_VARIABLE, TOKEN_VARIABLE};

/// The file that [`Gateway::write_ssh_config`] writes.
const CONFIG: &str = "ssh_config";
/// A Python script that finds out whether a call of `ssh` is for a node, and then adds the options for the gateway.
const HELPER: &str = include_str!("python/rscaler_ssh.py");
/// Where confined programs can find OpenSSH.
const DIRECTORIES: [&str; 4] = ["/usr/bin", "/bin", "/usr/local/bin", "/run/current-system/sw/bin"];

impl Gateway {
    /// Writes a directory with `ssh`, `scp` and `sftp` next to the socket, and returns its path. With it first on the `PATH`, these
    /// programs reach nodes through the gateway, and so do those that start them, such as `rsync` and `git`. Other hosts are refused
    /// if the script `is_offline`. A program that this machine lacks is left out.
    ///
    /// # Errors
    /// The files can't be written.
    pub fn write_programs(&self, python: &Path, is_offline: bool) -> io::Result<PathBuf> {
        let directory = self.path.with_file_name("programs");
        fs::create_dir(&directory)?;
        fs::set_permissions(&directory, fs::Permissions::from_mode(0o755))?;
        write_with_mode(&directory.join("known_hosts"), &self.known_hosts(), 0o644)?;
        write_with_mode(&directory.join("rscaler_ssh.py"), HELPER, 0o644)?;
        let Some(ssh) = find_program("ssh") else { return Ok(directory) };
        let config = self.path.with_file_name(CONFIG);
        let helper = directory.join("rscaler_ssh.py");
        let [config, helper, python] = [&*config, &*helper, python].map(shell_quoted);
        let network = if is_offline { "offline" } else { "online" };
        let script = format!(
            "#!/bin/sh\nexport RSCALER_SSH=1\ncase \"$*\" in *{config}*) exec {ssh} \"$@\";; esac\nexec {python} -IS {helper} ssh {ssh} {network} \"$@\"\n"
        );
        write_with_mode(&directory.join("ssh"), &script, 0o755)?;
        // The sandbox's `/etc/ssh/ssh_config` calls this helper. It does nothing if the `ssh` script above has started the client.
        let script = format!(
            "#!/bin/sh\nif [ \"$1\" = has ]; then\n  [ -z \"$RSCALER_SSH\" ] || exit 1\n  set -- has {network} \"$2\" \"$3\"\nfi\nexec {python} -IS {helper} \"$@\"\n"
        );
        write_with_mode(&directory.join("rscaler-ssh"), &script, 0o755)?;
        // These programs need their own wrappers, because they start `ssh` by its absolute path.
        for name in ["scp", "sftp"] {
            if let Some(program) = find_program(name) {
                let own = shell_quoted(&directory.join("ssh"));
                write_with_mode(
                    &directory.join(name),
                    &format!("#!/bin/sh\nexec {program} -S {own} \"$@\"\n"),
                    0o755,
                )?;
            }
        }
        Ok(directory)
    }

    fn known_hosts(&self) -> String {
        format!("gateway ssh-ed25519 {}\n", BASE64.encode(self.host_key.public()))
    }

    /// Writes a configuration for OpenSSH (`ssh -F`) next to the socket, and returns its path. The interpreter `python`
    /// connects to the gateway, and passes the connection to OpenSSH.
    ///
    /// Call this before the program starts, because it may be able to replace files in the directory.
    ///
    /// # Errors
    /// The files can't be written.
    pub fn write_ssh_config(&self, python: &Path) -> io::Result<PathBuf> {
        let config = self.path.with_file_name(CONFIG);
        let known_hosts = self.path.with_file_name("known_hosts");
        fs::write(&known_hosts, self.known_hosts())?;
        // The connecting program is not this binary, because an upgrade may replace or delete the binary while the peer runs.
        let connect = format!(
            "import os, socket, sys; \
             gateway = socket.socket(socket.AF_UNIX); \
             gateway.connect(os.environ['{PATH_VARIABLE}']); \
             gateway.sendall((os.environ['{TOKEN_VARIABLE}'] + ' ssh ' + ' '.join(sys.argv[1:]) + os.linesep).encode()); \
             socket.send_fds(socket.socket(fileno=1), [b'1'], [gateway.fileno()])"
        );
        let text = format!(
            "Host *\n  ProxyCommand {} -ISc \"{connect}\" %h %p\n  ProxyUseFdpass yes\n  \
             User {ANY_USER}\n  HostKeyAlias gateway\n  \
             UserKnownHostsFile {}\n  GlobalKnownHostsFile /dev/null\n  StrictHostKeyChecking yes\n",
            config_quoted(python),
            config_quoted(&known_hosts)
        );
        fs::write(&config, text)?;
        for path in [&config, &known_hosts] {
            fs::set_permissions(path, fs::Permissions::from_mode(0o644))?;
        }
        Ok(config)
    }
}

fn write_with_mode(path: &Path, text: &str, mode: u32) -> io::Result<()> {
    fs::write(path, text)?;
    fs::set_permissions(path, fs::Permissions::from_mode(mode))
}

/// The path of this machine's own program with this name, quoted for a shell.
fn find_program(name: &str) -> Option<String> {
    let path =
        DIRECTORIES.iter().map(|directory| Path::new(directory).join(name)).find(|path| path.is_file())?;
    Some(shell_quoted(&path.canonicalize().unwrap_or(path)))
}

fn shell_quoted(path: &Path) -> String {
    rscaler_ssh::shell_word(&path.display().to_string())
}

/// Quotes a path for the configuration of OpenSSH, which expands `%` in it.
fn config_quoted(path: &Path) -> String {
    format!("\"{}\"", path.display().to_string().replace('%', "%%"))
}
