//! Tests with hosts that differ from a healthy one with OpenSSH: a full disk, a login that asks, Dropbear.

#![allow(clippy::unwrap_used)]

use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use futures::future::join_all;

use super::super::testing::{pool, quick_options};
use super::super::{CheckEnd, CheckLimits, Endpoint, Urgency};
use super::probe::Probe;
use super::tests::{Node, fenced, token};
use super::*;
use crate::testing::SshdExt;
use rscaler_test_support::sshd::{Setup, Sshd, odd_seconds, sleepers};
use rscaler_test_support::wait::eventually;

const LIMIT: Duration = Duration::from_secs(30);

/// A command line that runs `mounts` in a private mount namespace, and then its further arguments. `None` without root.
fn with_mounts(mounts: &str) -> Option<Vec<String>> {
    if !rustix::process::geteuid().is_root() {
        eprintln!("skipped: it takes root");
        return None;
    }
    // A mount on the home directory would hide an unpacked sshd, so the cache is mounted again.
    let script = format!(
        r#"cache='{}'; mkdir -p "$cache" && cd "$cache" && {mounts} && mkdir -p "$cache" &&
        mount --no-canonicalize --bind . "$cache" && exec "$@""#,
        rscaler_test_support::tools::cache().display()
    );
    Some(["unshare", "-m", "--propagation", "private", "sh", "-c", &script, "sh"].map(String::from).to_vec())
}

fn with_login(code: &str) -> Setup {
    Setup { config: vec![format!("ForceCommand {code}; eval \"$SSH_ORIGINAL_COMMAND\"")], ..Setup::default() }
}

async fn check(connection: &Connection, script: &str) -> String {
    let output = connection.run_check(script, LIMIT, CheckLimits::default()).await.unwrap();
    assert_eq!(output.end, CheckEnd::Exited(0), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, root"]
async fn commands_run_once_while_any_place_has_room_for_their_marker() {
    let mounts =
        "for place in ~root /var/tmp /dev/shm; do mount -t tmpfs -o size=64k small $place || exit; done";
    let Some(wrapper) = with_mounts(mounts) else { return };
    let node = Node::with(Setup { wrapper, ..Setup::default() }).await;
    let fill = |place: &str| Request::new(format!("cat /dev/zero >{place}/large"));
    for (place, is_volatile) in [("~", false), ("/var/tmp", true)] {
        node.run(fill(place)).await;
        let token = token("full");
        let prepared = node.connection.prepare(fenced("exit 7", &token, 1, None)).await.unwrap();
        assert_eq!(prepared.has_volatile_marker(), is_volatile, "{place}");
        assert_eq!(prepared.run().wait().await.unwrap().outcome, CommandEnd::Exited(7));
        assert_eq!(node.connection.probe(&token).await.unwrap(), Probe::Finished { epoch: 1, code: 7 });
        for epoch in [1, 2] {
            let again = node.connection.exec(fenced("exit 7", &token, epoch, None)).await;
            assert!(matches!(again, Err(Error::Fenced { other: 1, .. })), "{place}: {again:?}");
        }
    }
    node.run(fill("/dev/shm")).await;
    let token = token("full");
    let refused = node.connection.exec(fenced("true", &token, 1, None)).await;
    assert!(matches!(&refused, Err(Error::Refused { detail, .. }) if detail.contains("full")), "{refused:?}");
    assert_eq!(node.connection.probe(&token).await.unwrap(), Probe::NeverStarted);
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_login_that_asks_gets_empty_answers() {
    let node =
        Node::with(with_login("printf 'Which one? '; read -r A; read -r B; export A=\"[$A$B]\"")).await;
    assert_eq!(node.run(Request::new("echo \"$A\"")).await.1, "[]\n");
    assert_eq!(check(&node.connection, "echo \"$A\"").await, "[]\n");
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn what_a_login_has_printed_is_reported_if_it_keeps_waiting() {
    let node = Node::with(with_login("printf 'Which one? '; cat >/dev/null")).await;
    let request = Request { start_within: Duration::from_secs(5), ..Request::new("true") };
    let error = node.connection.exec(request).await.unwrap_err().to_string();
    assert!(error.contains("nothing was started") && error.contains("Which one?"), "{error}");
    node.end().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_script_from_an_editor_of_windows_runs_as_it_was_meant() {
    let node = Node::with(Setup::default()).await;
    for script in ["a=app\r\necho \"$a.\"\r\n", "#!/bin/bash\r\na=(app)\r\necho \"${a[0]}.\"\r\n"] {
        let (finished, stdout, _) = node.run(Request::new(script)).await;
        assert_eq!((finished.outcome, stdout.as_str()), (CommandEnd::Exited(0), "app.\n"));
    }
    node.end().await;
}

/// Debian's Dropbear. It only reads keys from the home directory, so it gets one of its own.
struct Dropbear {
    server: Child,
    endpoint: Endpoint,
    _home: tempfile::TempDir,
}

impl Dropbear {
    async fn start() -> Option<Dropbear> {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().display();
        let wrapper = with_mounts(&format!("mount --bind {path} ~root"))?;
        std::fs::set_permissions(home.path(), std::fs::Permissions::from_mode(0o700)).unwrap();
        let keys = Sshd::start(Setup::default());
        let prepare = format!(
            "umask 077; mkdir {path}/.ssh && cp {}/authorized_keys {path}/.ssh && dropbearkey -t ed25519 -f {path}/key",
            keys.dir().display()
        );
        assert!(Command::new("sh").args(["-c", &prepare]).output().unwrap().status.success());
        let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let server = Command::new(&wrapper[0])
            .args(&wrapper[1..])
            .args(["/usr/sbin/dropbear", "-F", "-E", "-s", "-p", &address.to_string()])
            .args(["-r", &format!("{path}/key"), "-P", &format!("{path}/pid")])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let endpoint = Endpoint { host: address.ip().to_string(), port: address.port(), ..keys.endpoint() };
        let dropbear = Dropbear { server, endpoint, _home: home };
        eventually("Dropbear listens", LIMIT, || TcpStream::connect(address).is_ok()).await;
        Some(dropbear)
    }
}

impl Drop for Dropbear {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, dropbear"]
async fn nothing_is_lost_on_dropbear_which_closes_new_sessions_when_others_end() {
    let Some(dropbear) = Dropbear::start().await else { return };
    let (pool, _) = pool(quick_options());
    let connection = pool.connection("n", &Arc::new(dropbear.endpoint.clone()), Urgency::Now).await.unwrap();
    let connection = &connection;
    assert_eq!(check(connection, "echo $$").await, check(connection, "echo $$").await, "the shell is kept");
    join_all((0..6).map(|worker| async move {
        for round in 0..15 {
            let script = format!("echo {worker} {round}");
            let printed = format!("{worker} {round}\n");
            let running = connection.exec(fenced(&script, &token("dropbear"), 1, None)).await.unwrap();
            let (finished, stdout, _) = running.collect(100).await.unwrap();
            assert_eq!((finished.outcome, stdout), (CommandEnd::Exited(0), printed.clone().into_bytes()));
            assert_eq!(check(connection, &script).await, printed);
        }
    }))
    .await;

    let hold = Hold { token: token("dropbear"), bytes_max: 8, is_copy: true };
    let request = Request { hold: Some(hold.clone()), ..fenced("echo copied", &hold.token, 1, None) };
    let (finished, stdout, stderr) = connection.exec(request).await.unwrap().collect(1000).await.unwrap();
    assert_eq!((finished.has_all_output, stdout, stderr), (true, b"copied\n".to_vec(), Vec::new()));
    connection.delete_held(&hold, None).await.unwrap();

    for (script, is_refused) in [("sleep 5 &", true), ("exec >/dev/null 2>&1; sleep 5 &", false)] {
        let running = connection.exec(fenced(script, &token("dropbear"), 1, None)).await.unwrap();
        let (finished, _, stderr) = running.collect(1000).await.unwrap();
        let is_explained = String::from_utf8_lossy(&stderr).contains("left in the background");
        assert_eq!(
            (finished.outcome, is_explained),
            (CommandEnd::Exited(is_refused.into()), is_refused),
            "{script}"
        );
    }

    let mark = odd_seconds();
    let mut running = connection.exec(Request::new(format!("echo started; sleep {mark}"))).await.unwrap();
    running.next().await.unwrap();
    running.cancel();
    assert_eq!(running.wait().await.unwrap().outcome, CommandEnd::Cancelled);
    let hanging = format!("sleep {mark}; true");
    let hung = connection.run_check(&hanging, Duration::from_secs(2), CheckLimits::default()).await.unwrap();
    assert_eq!(hung.end, CheckEnd::TimedOut);
    eventually("both are gone", LIMIT, || sleepers(&mark).is_empty()).await;
    assert_eq!(check(connection, "echo 1").await, "1\n");
    pool.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, root"]
async fn a_command_runs_even_if_there_is_no_room_for_the_copy_of_its_output() {
    // The empty home directory keeps the login from running the start-up files of this machine.
    let mounts = "mount -t tmpfs none ~root && mount -t tmpfs -o size=4k none /dev/shm && head -c 4096 /dev/zero >/dev/shm/full";
    let Some(wrapper) = with_mounts(mounts) else { return };
    let node = Node::with(Setup { wrapper, ..Setup::default() }).await;
    let hold = Hold { token: token("full"), bytes_max: 8, is_copy: true };
    let request = Request { hold: Some(hold.clone()), ..Request::new("head -c 200000 /dev/zero") };
    let (finished, stdout, stderr) = node.run(request).await;
    assert_eq!((finished.outcome, stdout.len(), &*stderr), (CommandEnd::Exited(0), 200_000, ""));
    assert!(node.connection.read_held(&hold, None).await.unwrap() == Held::Gone);
    node.end().await;
}
