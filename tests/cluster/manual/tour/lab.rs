//! Controls the lab of `lab.sh`.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, Command, Stdio};

use rscaler_test_support::plane::{binary, heartbeat};
use rscaler_test_support::{ec2, tools};

pub(super) struct Lab {
    shell: Child,
    exchange: tempfile::TempDir,
}

impl Lab {
    pub(super) fn start() -> Lab {
        let exchange = tempfile::tempdir().unwrap();
        let (heartbeat_variable, heartbeat) = heartbeat();
        let shell = Command::new("unshare")
            .args([
                "--mount",
                "--net",
                "--uts",
                "--ipc",
                "--pid",
                "--kill-child",
                "--mount-proc",
                "bash",
                "-c",
            ])
            .arg([include_str!("lab.sh"), include_str!("chapters.sh"), "obey"].concat())
            .arg("bash")
            .arg(exchange.path())
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap())
            .env("HOME", "/srv")
            .env("REPOSITORY", env!("CARGO_MANIFEST_DIR"))
            .env("RSCALER", binary())
            .env("HEARTBEAT", format!("{heartbeat_variable}={heartbeat}"))
            .env("MOTO_PYTHON", ec2::moto_python())
            .envs(["sshd", "ntfy"].map(|name| (name.to_uppercase(), tools::program(name))))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        Lab { shell, exchange }
    }

    /// Runs one line in the lab's shell, and returns what it printed. Panics if it fails.
    pub(super) fn run(&mut self, line: &str) -> String {
        writeln!(self.shell.stdin.as_mut().unwrap(), "{line}").unwrap();
        let reply = BufReader::new(self.shell.stdout.as_mut().unwrap()).lines().next();
        let output = fs::read_to_string(self.exchange.path().join("output")).unwrap_or_default();
        assert!(reply.is_some(), "`{line}` has failed:\n{output}");
        // A progress line ends by erasing the rest of the terminal's line.
        output.replace('\r', "").replace("\x1b[K", "")
    }

    /// Types a command at the reader's terminal, and returns what it printed. Panics if it fails.
    pub(super) fn type_command(&mut self, command: &str) -> String {
        println!("$ {command}");
        fs::write(self.exchange.path().join("input"), command).unwrap();
        // The terminal does not echo the answer to a question.
        let output = self.run("type_input").replace("[y/N] ", "[y/N] y\n");
        println!("{output}");
        output
    }

    /// Types a command until it succeeds, because a busy machine can make it fail for a moment. Panics if it keeps failing.
    pub(super) fn try_command(&mut self, command: &str) -> String {
        self.type_command(&format!("for _ in $(seq 30); do (\n{command}\n) && exit; sleep 2; done; exit 1"))
    }

    /// Saves a file in the reader's folder.
    pub(super) fn save(&mut self, name: &str, text: &str) {
        fs::write(self.exchange.path().join("input"), text).unwrap();
        self.run(&format!("save_input {name}"));
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        // This closes the shell's input, and all processes of the lab end with the shell.
        let _ = self.shell.wait();
    }
}
