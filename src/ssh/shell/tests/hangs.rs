//! Readings and logins that hang do not pile up on a node.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use rscaler_test_support::sshd::{OWN_PASSWORD, Setup, send_signal, with_own_user};
use rscaler_test_support::wait::until;

use super::{Node, nodes, text};
use crate::shell::{CheckEnd, CheckLimits, survivors};
use crate::testing::{SshdExt, pool, quick_options};
use crate::{Endpoint, Error, Urgency};

const WAIT_MAX: Duration = Duration::from_secs(30);

#[tokio::test]
#[ignore = "needs sshd, dash"]
async fn a_check_is_not_run_again_while_a_process_has_survived_its_timeout() {
    for node in nodes().await {
        let single = survivors::SingleRun::default();
        let run = async |script: &str, seconds| {
            let limit = Duration::from_secs(seconds);
            single.run(&node.connection, script, 0, limit, CheckLimits::default()).await.unwrap()
        };
        node.shell().await;
        assert_eq!(run("sleep 100", 1).await.unwrap().end, CheckEnd::TimedOut);
        until("a killed run to hold nothing back", WAIT_MAX, || run("true", 10)).await;

        // `timeout` makes a process group of its own, so the kill does not reach it.
        let output = run("timeout 100 sh -c 'echo $$; exec sleep 100'; true", 3).await.unwrap();
        assert_eq!(output.end, CheckEnd::TimedOut);
        let pid: u32 = text(&output.stdout).trim().parse().unwrap();
        for _ in 0..2 {
            let reason = run("true", 10).await.unwrap_err().to_string();
            assert!(reason.starts_with(&format!("process {pid} (sleep) ")), "{}: {reason}", node.sh);
        }
        send_signal(pid, "KILL");
        until("the check to run again", WAIT_MAX, || run("true", 10)).await;
        node.end().await;
    }
}

#[tokio::test]
#[ignore = "needs sshd, dash, python"]
async fn a_script_that_gives_up_is_not_run_again_while_its_process_waits_for_io() {
    let folder = tempfile::tempdir().unwrap();
    let pipe = folder.path().join("pipe");
    // The caller of `posix_spawn` is in the state D until its child has opened the pipe.
    let spawn = r#"import os, sys
print(os.getpid(), flush=True)
os.posix_spawn("/bin/true", ["true"], {}, file_actions=[(os.POSIX_SPAWN_OPEN, 0, sys.argv[1], os.O_RDONLY, 0)])"#;
    let script = format!(
        "cd {}; mkfifo pipe; timeout 100 python3 -c '{spawn}' pipe >pid 2>&1 &
        until [ -s pid ] && grep -q '^State:.D' /proc/$(cat pid)/status; do sleep 0.1; done; cat pid; exit 124",
        folder.path().display()
    );
    let node = Node::start(Setup::default(), "/bin/dash").await;
    let single = survivors::SingleRun::default();
    let run = async |script: &str| {
        single.run(&node.connection, script, 0, WAIT_MAX, CheckLimits::default()).await.unwrap()
    };
    let pid = text(&run(&script).await.unwrap().stdout);
    let reason = run("true").await.unwrap_err().to_string();
    assert!(reason.starts_with(&format!("process {} (python3) ", pid.trim())), "{reason}");
    assert!(reason.ends_with("It waits for a disk or a mount"), "{reason}");
    fs::write(pipe, "").unwrap();
    until("the check to run again", WAIT_MAX, || run("true")).await;
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, sudo, root"]
async fn a_run_as_root_leaves_no_process_after_its_time_limit() {
    let Some((sshd, user)) = with_own_user(Setup::default(), "ALL=(ALL) ALL") else { return };
    let (pool, _) = pool(quick_options());
    let endpoint = Arc::new(Endpoint { user: user.name, ..sshd.endpoint() });
    let connection = pool.connection("n", &endpoint, Urgency::Now).await.unwrap();
    let single = survivors::SingleRun::default();
    // This process has a group of its own, and no parent within the run.
    let script = "(timeout 100 sh -c 'echo $$; exec sleep 100 >&- 2>&-' 2>&- &) | head -n 1; sleep 100";
    let limit = Duration::from_secs(5);
    let as_root =
        single.repeat_as_root(&connection, script, OWN_PASSWORD.into(), limit, CheckLimits::default());
    let output = as_root.await.unwrap();
    assert_eq!(output.end, CheckEnd::TimedOut);
    let pid: u32 = text(&output.stdout).trim().parse().unwrap();

    assert!(!rscaler_test_support::sshd::is_alive(pid));
    single.run(&connection, "true", 0, WAIT_MAX, CheckLimits::default()).await.unwrap().unwrap();
    pool.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs sshd, dash"]
async fn no_shell_is_started_while_a_login_hangs() {
    let hold = tempfile::NamedTempFile::new().unwrap();
    let logins = tempfile::NamedTempFile::new().unwrap();
    let login = format!(
        "ForceCommand echo >>{}; while [ -e {} ]; do sleep 0.1; done; eval \"$SSH_ORIGINAL_COMMAND\"",
        logins.path().display(),
        hold.path().display()
    );
    let node = Node::start(Setup { config: vec![login], ..Setup::default() }, "/bin/dash").await;
    let count_logins = || fs::read(logins.path()).unwrap().len();
    for _ in 0..3 {
        let result = node.run_for("echo 1", WAIT_MAX).await;
        assert!(matches!(result, Err(Error::Timeout { .. })), "{result:?}");
        assert_eq!(count_logins(), 1);
    }
    drop(hold);
    until("the checks to resume", WAIT_MAX, || node.run("echo 1")).await;
    node.end().await;
}
