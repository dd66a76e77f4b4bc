//! Waits until cloud-init has prepared a new machine. A machine fails here only if cloud-init reports an error, and not because
//! the user may not ask it, or because the user data reboots.

use std::time::Duration;

use rscaler_ssh::exec::{CommandEnd, Request};
use rscaler_ssh::{Connection, Error};

/// Exits with 0 if the machine is prepared, and with 1 and the reason on stderr if that failed. It says on stdout what it waits
/// for. `$1` is put before all paths, for tests.
///
/// It asks again and again instead of using `--wait`, because a package upgrade can close `/run/cloud-init` meanwhile, and
/// `--wait` would then never end.
const UNTIL_PREPARED: &str = r#"command -v cloud-init >/dev/null || exit 0
root=${1-} sudo='sudo -n' last=
ask() {
    said=$("$@" status --long 2>&1 </dev/null); code=$?
    case $(printf '%s\n' "$said" | sed -n 's/^status: //p') in
        '') return 1 ;;
        *running*|not*) state='cloud-init has not finished' ;;
        # It returns 2 if it recovered from errors.
        *) if [ $code = 0 ] || [ $code = 2 ]; then state=done; else state=failed; fi ;;
    esac
}
look() {
    system=$(systemctl is-system-running 2>/dev/null)
    # systemd makes the second file five minutes before a shutdown.
    if [ "$system" = stopping ] || { [ -e "$root/run/systemd/shutdown/scheduled" ] && [ -e "$root/run/nologin" ]; }; then
        state='it is about to reboot'; return
    fi
    { [ ! -d "$root/run/cloud-init" ] || [ -x "$root/run/cloud-init" ]; } && ask cloud-init && return
    [ -n "$sudo" ] && ask $sudo cloud-init && return
    # Each refusal is logged as an incident.
    sudo=
    if said=$(cat "$root/var/lib/cloud/data/result.json" 2>/dev/null); then
        case $said in *'"errors": []'*) state=done ;; *) state=failed ;; esac
    elif [ -e "$root/var/lib/cloud/instance/boot-finished" ] || [ "$system" = running ] || [ "$system" = degraded ]; then
        state=done
    else
        state='`cloud-init status` needs root, and /var/lib/cloud/instance/boot-finished is not there'
    fi
}
while :; do
    look
    # A reboot looks like an error at first, or begins just after the end. So a result counts when it is seen twice.
    case $state,$last in
        done,done) exit 0 ;;
        failed,failed) printf '%s\n' "$said" >&2; exit 1 ;;
    esac
    [ "$state" = "$last" ] || echo "$state"
    last=$state
    sleep 2
done"#;
const ANSWER_BYTES_MAX: usize = 4096;

/// Why a machine is not prepared.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum NotPrepared {
    /// The wait was cut off, as by a reboot. Log in again, and wait again.
    Interrupted(String),
    /// cloud-init reports an error, or the time is over.
    Failed(String),
}

/// Waits at most for `time`. A machine without cloud-init is prepared at once.
pub(super) async fn until_prepared(connection: &Connection, time: Duration) -> Result<(), NotPrepared> {
    let request = Request { timeout: time, ..Request::new(UNTIL_PREPARED) };
    match async { connection.exec(request).await?.collect(ANSWER_BYTES_MAX).await }.await {
        Ok((finished, stdout, stderr)) => judge(&finished.outcome, &stdout, &stderr),
        Err(error @ (Error::Invalid(_) | Error::ShutDown)) => Err(NotPrepared::Failed(error.to_string())),
        Err(error) => Err(NotPrepared::Interrupted(error.to_string())),
    }
}

fn judge(end: &CommandEnd, stdout: &[u8], stderr: &[u8]) -> Result<(), NotPrepared> {
    match end {
        CommandEnd::Exited(0) => Ok(()),
        CommandEnd::Exited(129..) | CommandEnd::Signalled(_) => Err(NotPrepared::Interrupted(
            "a signal ended the wait for cloud-init, as at a reboot".to_string(),
        )),
        CommandEnd::TimedOut => {
            let stdout = trimmed_text(stdout);
            let state = stdout.lines().last().unwrap_or("cloud-init does not answer");
            Err(NotPrepared::Failed(format!("its time is over: {state}")))
        }
        _ => Err(NotPrepared::Failed(format!("cloud-init failed: {}", trimmed_text(stderr)))),
    }
}

fn trimmed_text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes.trim_ascii()).into_owned()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::process::Command;

    use super::*;

    /// Shell functions play the machine's programs. `$turn` counts the pauses, and the tenth ends the script as a reboot does.
    const MACHINE: &str = r#"turn=0
sleep() { turn=$((turn + 1)); [ $turn -lt 10 ] || exit 143; }
systemctl() { echo starting; }
sudo() { echo 'sudo: a password is required' >&2; return 1; }
closed() { echo "PermissionError: '/run/cloud-init/cloud.cfg'" >&2; return 1; }
works() { if [ $turn -lt 3 ]; then echo 'status: running'; else echo 'status: done'; fi; }
fails() { echo 'status: error'; echo 'scripts-user' >&2; return 1; }
alias cloud-init=program
"#;

    #[test]
    #[ignore = "needs dash"]
    fn a_machine_fails_only_if_cloud_init_reports_an_error() {
        let finish = |file: &str, text: &str| {
            format!(
                "program() {{ [ $turn -lt 3 ] || echo '{text}' > \"$root/var/lib/cloud/{file}\"; closed; }}"
            )
        };
        let failed = |text: &str| Err(NotPrepared::Failed(format!("cloud-init failed: {text}")));
        let reboots = || judge(&CommandEnd::Exited(143), b"", b"");
        let stopping = "systemctl() { [ $turn = 0 ] || echo stopping; }";
        let broken = r#"{"errors": ["runcmd"]}"#;
        // The machine, the result, and the first thing that is waited for.
        let cases = [
            ("program() { works; }".to_string(), Ok(()), "has not finished"),
            ("program() { echo 'status: done'; return 2; }".to_string(), Ok(()), "done"),
            ("program() { fails; }".to_string(), failed("status: error\nscripts-user"), "failed"),
            ("program() { closed; }; sudo() { works; }".to_string(), Ok(()), "has not finished"),
            (finish("instance/boot-finished", ""), Ok(()), "needs root"),
            (finish("data/result.json", r#"{"errors": []}"#), Ok(()), "needs root"),
            (finish("data/result.json", broken), failed(broken), "needs root"),
            (format!("program() {{ fails; }}; {stopping}"), reboots(), "failed"),
            (format!("program() {{ echo 'status: done'; }}; {stopping}"), reboots(), "done"),
        ];
        assert!(matches!(reboots(), Err(NotPrepared::Interrupted(_))));
        for (machine, expected, waited_for) in cases {
            let root = tempfile::tempdir().unwrap();
            for folder in ["var/lib/cloud/data", "var/lib/cloud/instance"] {
                std::fs::create_dir_all(root.path().join(folder)).unwrap();
            }
            // A function can't have a hyphen in its name.
            let script =
                format!("{MACHINE}{machine}\n{}", UNTIL_PREPARED.replace("ask cloud-init", "ask program"));
            let ran = Command::new("dash").args(["-c", &script, "sh"]).arg(root.path()).output().unwrap();
            let end = CommandEnd::Exited(ran.status.code().unwrap());
            assert_eq!(judge(&end, &ran.stdout, &ran.stderr), expected, "{machine}");
            let stdout = String::from_utf8_lossy(&ran.stdout);
            assert!(stdout.lines().next().unwrap().contains(waited_for), "{machine}: {stdout}");
        }
    }
}
