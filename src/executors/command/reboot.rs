//! Reboots a node, and waits until it has a new boot id and takes a login.
//!
//! The old boot id is stored as the task's checkpoint before anything happens, and the node reboots only while it has that id. So a
//! later attempt never reboots it a second time.

use std::time::Duration;

use async_trait::async_trait;
use rscaler_command::{Ending, EndingResult};
use rscaler_inventory::TargetError;
use rscaler_model::{Name, RebootAction, TaskCheckpoint};
use rscaler_ssh::exec::{CommandEnd, Request, Sudo};
use rscaler_ssh::{Error, Urgency};
use rscaler_types::Span;
use tokio::time::{Instant, sleep, sleep_until};

use super::CommandExecutor;
use crate::{Executor, Work, ending, unreachable};

const STATUS_SCRIPT: &str = include_str!("reboot.sh");
const REBOOT: &str = r#"[ "$(cat /proc/sys/kernel/random/boot_id)" = "$1" ] || exit 0
PATH=$PATH:/sbin:/usr/sbin
reboot"#;
const PAUSE: Duration = Duration::from_secs(2);
/// How long the services of a node are waited for after its first login. One that hangs must not fail the reboot.
const START_UP_MAX: Duration = Duration::from_secs(120);

/// What `reboot.sh` prints.
struct BootStatus {
    boot: String,
    is_root: bool,
    is_starting: bool,
    needs_reboot: Option<bool>,
}

#[derive(Debug, thiserror::Error)]
enum RebootError {
    #[error(transparent)]
    Ssh(#[from] Error),
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(
        "the host can't tell whether it needs a reboot: install dnf-plugins-core, dnf5-plugins or yum-utils, or update zypper"
    )]
    NeedUnknown,
    #[error("`reboot` has failed with exit code {code}: {output}")]
    CommandFailed { code: i32, output: String },
    #[error("the boot id of the host can't be read: {output}")]
    NoBootId { output: String },
}

struct Reboot<'a> {
    executor: &'a CommandExecutor,
    node: &'a Name,
    work: &'a Work,
    /// Describes what the attempt is currently waiting for.
    state: String,
}

#[async_trait]
impl Executor<RebootAction> for CommandExecutor {
    async fn execute(&self, action: &RebootAction, work: &Work) -> Ending {
        let Some(node) = &work.task.node else {
            return ending(EndingResult::Failed, None, "a reboot needs a host");
        };
        let mut reboot = Reboot { executor: self, node, work, state: "it has not answered".to_string() };
        tokio::select! {
            biased;
            () = work.cancel.cancelled() => ending(EndingResult::Cancelled, None, "it was ended on request; a reboot that has begun goes on"),
            done = reboot.run(action) => match done {
                Ok(()) => ending(EndingResult::Succeeded, None, ""),
                Err(error @ RebootError::Ssh(Error::Unreachable { .. })) => unreachable(node, error.to_string()),
                Err(error) => ending(EndingResult::Failed, None, error.to_string()),
            },
            () = sleep_until(work.deadline) => {
                let reason = format!("the host is not back within the timeout of {}: {}", Span(work.action.timeout), reboot.state);
                ending(EndingResult::TimedOut, None, reason)
            }
        }
    }
}

impl Reboot<'_> {
    async fn run(&mut self, action: &RebootAction) -> Result<(), RebootError> {
        if let Some(TaskCheckpoint::Rebooting { boot_id }) = self.work.checkpoint.clone() {
            self.wait_for_return(&boot_id, false).await;
            return Ok(());
        }
        let before = self.read_status(action.only_if_required).await?;
        if action.only_if_required {
            match before.needs_reboot {
                Some(false) => {
                    self.work.output.note("the host asks for no reboot");
                    return Ok(());
                }
                None => return Err(RebootError::NeedUnknown),
                Some(true) => {}
            }
        }
        if !self.work.reports.reached(TaskCheckpoint::Rebooting { boot_id: before.boot.clone() }).await {
            // Another attempt has the task, and this one is about to be dropped.
            std::future::pending::<()>().await;
        }
        self.work.output.note("rebooting");
        let is_requested = self.request(&before).await?;
        self.wait_for_return(&before.boot, is_requested).await;
        Ok(())
    }

    /// Asks the node to reboot. Returns false if it is not known whether the request has arrived.
    async fn request(&self, before: &BootStatus) -> Result<bool, RebootError> {
        let mut request = Request { args: vec![before.boot.clone()], ..Request::new(REBOOT) };
        if !before.is_root {
            let password = self.executor.targets.for_action(&self.work.action).sudo_password(self.node);
            request.sudo = Some(Sudo::root(password?));
        }
        if !self.work.may_act().await {
            std::future::pending::<()>().await;
        }
        match self.exec(request).await {
            Ok((CommandEnd::Exited(code @ 1..128), output)) => {
                Err(RebootError::CommandFailed { code, output })
            }
            // Any other end counts as success, because the reboot itself may end the script or its connection.
            Ok(_) => Ok(true),
            Err(RebootError::Ssh(Error::ConnectionLost { .. } | Error::Unreachable { .. })) => Ok(false),
            Err(error) => Err(error),
        }
    }

    async fn wait_for_return(&mut self, old_boot: &str, mut is_requested: bool) {
        let began = Instant::now();
        let mut first_login = None;
        loop {
            sleep(PAUSE).await;
            self.state = match self.read_status(false).await {
                Err(error) => error.to_string(),
                Ok(status) if status.boot == old_boot => {
                    // A host that is already going down may refuse this.
                    is_requested = is_requested || self.request(&status).await.unwrap_or(true);
                    "it still has its old boot id".to_string()
                }
                Ok(status)
                    if status.is_starting
                        && first_login.get_or_insert_with(Instant::now).elapsed() < START_UP_MAX =>
                {
                    "it is still starting its services".to_string()
                }
                Ok(_) => {
                    return self
                        .work
                        .output
                        .note(&format!("the host is back after {} s", began.elapsed().as_secs()));
                }
            };
        }
    }

    async fn read_status(&self, asks_if_required: bool) -> Result<BootStatus, RebootError> {
        let args = Vec::from_iter(asks_if_required.then(|| "required".to_string()));
        let (end, output) = self.exec(Request { args, ..Request::new(STATUS_SCRIPT) }).await?;
        match (end, output.lines().last().unwrap_or_default().split(' ').collect::<Vec<_>>().as_slice()) {
            (CommandEnd::Exited(0), [boot, user, phase, required]) if (1..=64).contains(&boot.len()) => {
                Ok(BootStatus {
                    boot: (*boot).to_string(),
                    is_root: *user == "0",
                    is_starting: *phase == "starting",
                    needs_reboot: (*required != "unknown").then_some(*required == "yes"),
                })
            }
            _ => Err(RebootError::NoBootId { output }),
        }
    }

    /// Runs a short script, and returns how it ended and what it printed.
    async fn exec(&self, request: Request) -> Result<(CommandEnd, String), RebootError> {
        let targets = self.executor.targets.for_action(&self.work.action);
        let endpoint = targets.endpoint(self.node)?;
        let connection =
            self.executor.pool.connection(&targets.slot(self.node), &endpoint, Urgency::Now).await?;
        let (finished, stdout, stderr) = connection.exec(request).await?.collect(4 << 10).await?;
        Ok((finished.outcome, String::from_utf8_lossy(&[stderr, stdout].concat()).trim().to_string()))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::process::Command;

    use super::STATUS_SCRIPT;

    #[test]
    fn the_package_manager_of_the_system_says_whether_a_reboot_is_required() {
        let yes = "echo 'Reboot is required to fully utilize these updates.'; return 1";
        let no = "echo 'Reboot should not be necessary.'";
        let without_plugin = "echo 'No such command: needs-restarting.'; return 1";
        let without_cache = format!(r#"[ "$1" = '--disablerepo=*' ] || return 1; {yes}"#);
        for (dnf, zypper, is_debian, expected) in [
            (yes, None, false, "yes"),
            (no, None, false, "no"),
            (without_cache.as_str(), None, false, "yes"),
            (without_plugin, None, false, "unknown"),
            (without_plugin, None, true, "no"),
            (yes, Some(0), false, "yes"),
            (without_plugin, Some(0), false, "no"),
            (without_plugin, Some(102), false, "yes"),
        ] {
            // No file and no program of this machine may decide.
            let mut status_script =
                STATUS_SCRIPT.replace("/etc/debian_version", if is_debian { "/" } else { "/nowhere" });
            for path in ["/run/", "/boot/", "/lib/modules/", "/sbin"] {
                status_script = status_script.replace(path, "/nowhere/");
            }
            let zypper = zypper.map(|code| format!("zypper() {{ return {code}; }}")).unwrap_or_default();
            let script =
                format!("PATH=/nowhere; cat() {{ echo id; }}; dnf() {{ {dnf}; }}; {zypper}\n{status_script}");
            let output = Command::new("sh").args(["-c", &script, "sh", "required"]).output().unwrap();
            let printed = String::from_utf8(output.stdout).unwrap();
            assert_eq!(printed.split_whitespace().last(), Some(expected), "{dnf}, {zypper}, {is_debian}");
        }
    }
}
