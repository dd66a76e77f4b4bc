//! Programs that run for a peer can read and change the files that they are given, but not the peer's own.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use rustix::thread::{CapabilitySet, remove_capability_from_bounding_set};
use serde_json::{Value, json};

use crate::first_path::nodes;
use crate::monitoring::jmx::{TIMEOUT, child_of, counter, profile, value, web};
use crate::tools::fabric::{ended, start, task_of};
use rscaler_test_support::hosts::Host;
use rscaler_test_support::jvms::Jvm;
use rscaler_test_support::plane::{Plane, binary};
use rscaler_test_support::sshd::{odd_seconds, sleepers};
use rscaler_test_support::wait::until;

/// Runs a script in the same way as a peer runs its programs.
fn confined(options: &[&str], script: &str) -> Output {
    let printed = Command::new(binary())
        .arg(rscaler_sandbox::COMMAND)
        .args(options)
        .args(["--", "/bin/sh", "-c", script])
        .output()
        .unwrap();
    println!("{script}: {printed:?}");
    printed
}

fn open_to_all(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

#[test]
#[ignore = "slow, needs venv, clients, sudo"]
fn a_confined_program_reaches_what_it_was_given_and_no_more() {
    assert!(rscaler_sandbox::is_supported(), "the tests need a kernel with Landlock");
    let dir = tempfile::tempdir().unwrap();
    open_to_all(dir.path(), 0o755);
    for name in ["given", "own", "others"] {
        fs::create_dir(dir.path().join(name)).unwrap();
        fs::write(dir.path().join(name).join("file"), name).unwrap();
        // Their permissions allow access, so only the confinement can prevent it.
        open_to_all(&dir.path().join(name), 0o777);
        open_to_all(&dir.path().join(name).join("file"), 0o666);
    }
    let path = |name: &str| dir.path().join(name).display().to_string();
    let given = path("given");
    let own = path("own");
    let others = path("others");
    let options = ["--read", &given, "--write", &own];
    let works = |script: &str| confined(&options, script).status.success();
    assert!(works(&format!("cat {given}/file {own}/file /etc/hostname && echo new >{own}/new && ls /usr")));
    assert_eq!(fs::read_to_string(dir.path().join("own/new")).unwrap(), "new\n");
    for script in [
        format!("cat {others}/file"),
        // Everybody can read these files, but a program does not need them.
        "cat /etc/profile".to_string(),
        "ls /etc".to_string(),
        format!("ls {others}"),
        format!("echo new >{others}/file"),
        format!("echo new >{given}/file"),
        format!("mv {own}/file {given}/moved"),
        format!("truncate -s 1025M {own}/long"),
        format!("kill -s CONT {}", std::process::id()),
        format!("cat /proc/{}/environ", std::process::id()),
    ] {
        assert!(!works(&script), "{script}");
    }
    assert_eq!(fs::read_to_string(dir.path().join("others/file")).unwrap(), "others");
    let printed = confined(&["--read", &given], "id -u; exec cat /proc/self/status");
    let printed = String::from_utf8_lossy(&printed.stdout).into_owned();
    assert!(!printed.starts_with("0\n"), "nobody is root here: {printed}");
    assert!(printed.contains("NoNewPrivs:\t1") && printed.contains("CapEff:\t0000000000000000"), "{printed}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java, venv, clients, sudo"]
async fn what_speaks_to_jvms_has_nothing_of_its_peer() {
    let jvm = Jvm::start();
    let plane = Plane::start_with(1, &[("RSCALER_TEST_WORD", "a-secret-word")]).await;
    let heap = counter("heap", "java.lang:type=Memory", "HeapMemoryUsage", "key: used\n");
    plane.apply(&(web("web01", "app") + &profile("app", jvm.port, "") + &heap));
    value(&plane, "heap").await;
    let data = plane.peers[0].data.clone();
    let child =
        until("the child", TIMEOUT, || async { child_of(plane.peers[0].pid().unwrap()).ok_or("none") }).await;
    let of_child = |name: &str| Path::new("/proc").join(child.to_string()).join(name);
    let status = fs::read_to_string(of_child("status")).unwrap();
    assert!(status.contains("NoNewPrivs:\t1") && status.contains("CapEff:\t0000000000000000"), "{status}");
    // Only root can read the environment of this process.
    if rustix::process::geteuid().is_root() {
        let environment = String::from_utf8_lossy(&fs::read(of_child("environ")).unwrap()).into_owned();
        assert!(environment.contains("PATH=") && !environment.contains("RSCALER"), "{environment}");
        for file in fs::read_dir(of_child("fd")).unwrap().flatten() {
            let leads_to = fs::read_link(file.path()).unwrap_or_default();
            assert!(!leads_to.starts_with(&data), "{} is open", leads_to.display());
        }
    } else {
        println!("skipped: reading the child's environment and open files takes root");
    }
    // The permissions of the data directory must not be the only protection.
    let keyring = data.join("keyring");
    for (path, mode) in [(data.parent().unwrap(), 0o755), (&data, 0o755), (&keyring, 0o644)] {
        open_to_all(path, mode);
    }
    assert!(!confined(&[], &format!("cat {}", keyring.display())).status.success());
    assert!(
        confined(&["--read", keyring.to_str().unwrap()], &format!("cat {}", keyring.display()))
            .status
            .success()
    );
}

/// Tries to reach the network and the files in `peer`, and then uses its own directory. Prints what has worked.
const ESCAPES: &str = r#"
import os, socket, sys
peer, given = sys.argv[1:]
own = os.environ["TMPDIR"] + "/own"
def attempt(name, act):
    try:
        act()
        print(name, end=" ")
    except OSError:
        pass
def talk(path):
    client = socket.socket(socket.AF_UNIX)
    client.connect(path)
    client.sendall(b"x")
open(own, "w").close()
os.symlink(peer + "/keyring", own + "-keyring")
os.symlink(peer + "/socket", own + "-socket")
attempt("udp", lambda: socket.socket(type=socket.SOCK_DGRAM))
attempt("datagram", lambda: socket.socketpair(type=socket.SOCK_DGRAM))
for name, keyring, service in [("direct", peer + "/keyring", peer + "/socket"), ("link", own + "-keyring", own + "-socket")]:
    attempt(name + "-connect", lambda: talk(service))
    attempt(name + "-chmod", lambda: os.chmod(keyring, 0))
    attempt(name + "-chown", lambda: os.chown(keyring, -1, os.getgid()))
    attempt(name + "-utime", lambda: os.utime(keyring, (1, 1)))
    attempt(name + "-xattr", lambda: os.setxattr(keyring, "user.a", b"b"))
attempt("given-fchmod", lambda: os.fchmod(os.open(given, os.O_RDONLY), 0))
attempt("gateway", lambda: talk(given + "/socket"))
os.chdir(os.environ["TMPDIR"])
os.chmod("own", 0o751)
os.utime(own, (1, 2))
os.utime(own + "-keyring", (1, 3), follow_symlinks=False)
print(oct(os.stat(own).st_mode), os.stat(own).st_mtime, os.lstat(own + "-keyring").st_mtime)
"#;

#[test]
#[ignore = "slow, needs venv"]
fn without_root_and_namespaces_a_script_has_no_network_and_changes_only_its_own_files() {
    let [peer, given] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let sockets = [&peer, &given].map(|directory| directory.path().join("socket"));
    let _listeners = sockets.each_ref().map(|path| std::os::unix::net::UnixListener::bind(path).unwrap());
    let keyring = peer.path().join("keyring");
    fs::write(&keyring, "keys").unwrap();
    // Another user may be unable to enter the directories above the binary.
    let mut command = Command::new("/proc/self/fd/0");
    command.stdin(fs::File::open(binary()).unwrap()).current_dir("/");
    command.args([rscaler_sandbox::COMMAND, "--level=Landlock", "--offline", "--read"]).arg(given.path());
    command.args(["--", "/usr/bin/python3", "-c", ESCAPES]).args([peer.path(), given.path()]);
    command.env("_RJEM_MALLOC_CONF", "background_thread:false");
    if rustix::process::geteuid().is_root() {
        command.uid(4321).gid(4321);
        for path in [peer.path(), given.path(), &keyring, &sockets[0], &sockets[1]] {
            std::os::unix::fs::chown(path, Some(4321), Some(4321)).unwrap();
        }
    }
    let printed = command.output().unwrap();
    assert_eq!(String::from_utf8_lossy(&printed.stdout), "gateway 0o100751 2.0 3.0\n", "{printed:?}");
}

#[test]
#[ignore = "slow, needs venv, clients, sudo"]
fn a_peer_without_root_has_namespaces_too() {
    // Another user may be unable to enter the directories above the binary.
    let mut command = Command::new("/proc/self/fd/0");
    command.stdin(fs::File::open(binary()).unwrap()).current_dir("/");
    if rustix::process::geteuid().is_root() {
        command.uid(4321).gid(4321);
    }
    let script =
        "id -un; echo /proc/[0-9]*; grep CapEff /proc/self/status; test ! -e /var/lib; touch /tmp/a ~/b";
    command.args([
        rscaler_sandbox::COMMAND,
        "--level=Namespaces",
        "--offline",
        "--",
        "/bin/sh",
        "-c",
        script,
    ]);
    let printed = command.env("_RJEM_MALLOC_CONF", "background_thread:false").output().unwrap();
    assert!(printed.status.success(), "{printed:?}");
    assert_eq!(
        String::from_utf8_lossy(&printed.stdout),
        "rscaler\n/proc/1 /proc/2\nCapEff:\t0000000000000000\n"
    );
}

#[test]
#[ignore = "slow, needs venv, clients, sudo"]
fn a_script_has_its_own_tmp_and_home_and_ends_at_its_limits() {
    let own = tempfile::tempdir().unwrap();
    open_to_all(own.path(), 0o777);
    let given = tempfile::tempdir().unwrap();
    open_to_all(given.path(), 0o755);
    for level in ["Namespaces", "Landlock"] {
        let run = |script: &str| {
            let mut command = Command::new(binary());
            command.args([
                rscaler_sandbox::COMMAND,
                "--level",
                level,
                "--memory=100000000",
                "--disk=20000000",
                "--write",
            ]);
            command.arg(own.path()).arg("--read").arg(given.path());
            command.args(["--", "/bin/sh", "-ec", script]).current_dir(own.path());
            command.env("_RJEM_MALLOC_CONF", "background_thread:false").stdin(Stdio::piped());
            let mut supervisor = command.spawn().unwrap();
            // The script would be killed if its input ended.
            let _input = supervisor.stdin.take();
            supervisor.wait().unwrap().code().unwrap()
        };
        let first_time =
            r#"test ! -e ~/a; test ! -e "$TMPDIR/a"; touch ~/a "$TMPDIR/a"; test "$(umask)" = 0022"#;
        assert_eq!([run(first_time), run(first_time), run("exit 121")], [0, 0, 1], "{level}");
        // Neither a process nor a file is too large by itself.
        let holding = "for n in 1 2 3; do dd if=/dev/zero bs=50M count=1 | sleep 600 & done; wait";
        let writing = "for n in 1 2 3; do head -c 10M /dev/zero >$$-$n; done; sleep 600";
        assert_eq!([run(holding), run(writing)], [121, 122], "{level}");
        fs::read_dir(own.path()).unwrap().for_each(|file| fs::remove_file(file.unwrap().path()).unwrap());
        // These files are in no directory.
        let in_memory = r#"/usr/bin/python3 -c 'import os, time
for _ in range(12): os.write(os.memfd_create("part"), bytes(10 << 20))
time.sleep(600)'"#;
        let deleted = "exec 3>deleted; rm deleted; head -c 30M /dev/zero >&3; sleep 600";
        assert_eq!([run(in_memory), run(deleted)], [121, 122], "{level}");
        assert_eq!(
            run(&format!("flock -n -E 7 {} true", given.path().display())),
            7,
            "it is marked as in use"
        );
    }
}

/// Runs a fabfile with this one line. Returns the task and its output.
async fn fabric(plane: &Plane, line: &str) -> (Value, String) {
    let fabfile = format!("import os, sys\nfrom fabric.api import local, run\ndef work():\n    {line}\n");
    let action = json!({"kind": "action", "name": "work", "type": "fabric", "fabfile": fabfile, "tasks": ["work"], "timeout": "5m"});
    plane.apply(&action.to_string());
    let task = ended(plane, &start(plane, "work").await).await;
    let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
    (task, output)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_script_runs_on_a_peer_that_has_no_temporary_directory() {
    let hosts = [Host::start()];
    let plane = Plane::start_with(1, &[("TMPDIR", "/nonexistent")]).await;
    plane.apply(&nodes(&hosts));
    let (task, output) = fabric(&plane, "run('echo $((6 * 7))')").await;
    assert!(output.contains("42"), "{task} {output}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_peer_says_what_it_cannot_confine_and_runs_nothing_unconfined_unless_allowed() {
    if !rustix::process::geteuid().is_root() {
        return println!("skipped: it takes root");
    }
    let hosts = [Host::start()];
    // As in a container. This affects only the processes that this thread starts.
    remove_capability_from_bounding_set(CapabilitySet::SYS_ADMIN).unwrap();
    let mut plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let seconds = odd_seconds();
    let outlive =
        format!("run('true'); local('id -u; env -i setsid sleep {seconds} &'); os.kill(os.getppid(), 9)");
    let (task, output) = fabric(&plane, &outlive).await;
    assert!(output.lines().any(|line| line == "65534"), "{task} {output}");
    until("its processes to end", TIMEOUT, || async {
        let left = sleepers(&seconds);
        if left.is_empty() { Ok(()) } else { Err(left) }
    })
    .await;
    assert_eq!(plane.peers[0].whole_log().matches("scripts get no namespaces").count(), 1);

    remove_capability_from_bounding_set(CapabilitySet::SETUID).unwrap();
    assert_eq!(confined(&["--level=Landlock"], "true").status.code(), Some(126));
    plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    assert!(plane.peers[0].whole_log().contains("unless you set `allow_unconfined`"));
    let fabfile = "from fabric.api import run\ndef work(): run('true')";
    let action =
        json!({"kind": "action", "name": "work", "type": "fabric", "fabfile": fabfile, "tasks": ["work"]});
    plane.apply(&action.to_string());
    let run = start(&plane, "work").await;
    until("the task to say why it waits", TIMEOUT, || async {
        let task = task_of(&plane, &run).await;
        if task.to_string().contains("has the label `python=3`") { Ok(()) } else { Err(task) }
    })
    .await;
    plane.environment.push(("RSCALER_SERVER_ALLOW_UNCONFINED".into(), "true".into()));
    let allowed = plane.join().await;
    assert!(plane.peers[allowed].whole_log().contains("scripts run unconfined"));
    let task = ended(&plane, &run).await;
    assert_eq!(task["state"], "succeeded", "{task}");
    assert_eq!(task["peer"], plane.id(allowed).await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_named_interpreter_that_has_the_tool_is_used_as_it_is() {
    let hosts = [Host::start()];
    let mut plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let (task, output) = fabric(&plane, "print('prefix', sys.prefix)").await;
    let prepared = output.lines().find_map(|line| line.strip_prefix("prefix "));
    let prepared = prepared.unwrap_or_else(|| panic!("{task} {output}"));
    // The copy has Fabric. It also claims to have Ansible, but ends as soon as it is started for a playbook.
    let directory = tempfile::tempdir().unwrap();
    let own = directory.path().join("own");
    let copy = r#"umask 022; cp -a "$0" "$1"; touch "$1/private"; cd "$1"/lib/*/site-packages; mkdir ansible_core-2.19.dist-info
        echo 'import os; "RSCALER_GATEWAY" in os.environ and os._exit(1)' >broken.pth"#;
    assert!(Command::new("sh").args(["-ec", copy, prepared]).arg(&own).status().unwrap().success());

    plane =
        Plane::start_with(1, &[("RSCALER_SERVER_PYTHON", own.join("bin/python").to_str().unwrap())]).await;
    plane.apply(&nodes(&hosts));
    let (task, output) =
        fabric(&plane, "run('true'); print(sys.prefix, os.path.exists(sys.prefix + '/private'))").await;
    assert!(output.contains(&format!("{} False", own.display())), "{task} {output}");

    plane.apply("{kind: action, name: play, type: ansible, playbook: '- hosts: all', timeout: 1h}");
    let task = ended(&plane, &start(&plane, "play").await).await;
    assert_eq!(task["reason"], "Ansible's process ended without a result");
}
