//! The unit `rscaler.service`, through systemd's own programs.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use tokio::process::Command;
use tokio::time::timeout;

pub(super) const UNIT: &str = "rscaler.service";
/// How long one of these programs may take. Starting the unit does not wait for the peer to be ready.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Runs a program, and returns what it has printed.
///
/// # Errors
/// The program can't be started, takes too long, or fails. If it fails, the error contains its standard error.
pub(crate) async fn run(program: &str, arguments: &[&str]) -> anyhow::Result<String> {
    let mut command = Command::new(program);
    output(command.args(arguments)).await.with_context(|| program.to_string())
}

/// Like [`run`], for a prepared command.
pub(super) async fn output(command: &mut Command) -> anyhow::Result<String> {
    let ended = timeout(TIMEOUT, command.stdin(Stdio::null()).kill_on_drop(true).output()).await;
    let output = ended.map_err(|_| anyhow!("it takes too long"))??;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_string())
}

/// Runs a command of `systemctl` on the unit.
pub(super) async fn systemctl(arguments: &[&str]) -> anyhow::Result<String> {
    run("systemctl", &[arguments, &[UNIT]].concat()).await
}

/// A property of the unit, such as `ActiveState`.
pub(crate) async fn property(name: &str) -> anyhow::Result<String> {
    systemctl(&["show", "--value", "--property", name]).await
}

/// The end of the peer's log, without the lines of systemd. Empty if this user may not read it.
pub(crate) async fn last_log_lines() -> String {
    // Flush the journal, which may not have the peer's last lines yet. Only root may do that, so an error is ignored.
    let _ = run("journalctl", &["--sync"]).await;
    let arguments = ["--quiet", "--no-pager", "--output=cat", "--lines=3", "--identifier=rscaler"];
    run("journalctl", &arguments).await.unwrap_or_default()
}
