//! What a package offers: `init` and `join`, notices for systemd, manual pages and the version.
//!
//! A script stands in for `systemctl` and starts real peers. `scripts/packaging/check` runs the package under systemd itself.

use std::fs;
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};

use rscaler_model::{Fingerprint, Neighbour, PeerId};
use rscaler_replication::engine::identity::DataDir;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::net::UnixDatagram;
use tokio::time::timeout;

use rscaler_test_support::plane::{NOT_LOOPBACK, Plane, STARTING, binary, free_address, heartbeat};
use rscaler_test_support::wait::until;

/// Knows the commands that `init` and `join` give. A start lasts until the peer has logged that it runs, or has ended.
const SYSTEMCTL: &str = r#"#!/bin/sh
cd "$ROOT" || exit
runs() { [ -e pid ] && [ ! -e ended ]; }
case $1:$4 in
show:LoadState) echo loaded ;;
show:Job) if runs && ! grep -q ' runs$' log; then echo 1; fi ;;
show:ActiveState) if runs; then echo active; else echo failed; fi ;;
enable:) touch enabled ;;
disable:) rm enabled ;;
stop:) touch stopped && if runs && [ -s pid ]; then kill "$(cat pid)"; fi ;;
start: | restart:)
    runs && exit
    set -a && . run/rscaler-first-start
    rm -f ended && : >log && : >pid
    ("$RSCALER" server --config etc/rscaler/rscaler.yaml & echo $! >pid; wait; touch ended) >log 2>&1 &
    until [ -s pid ]; do :; done
    touch started
    ;;
esac
"#;
const JOURNALCTL: &str = "#!/bin/sh\ntail -n 3 \"$ROOT/log\"\n";

/// A directory that looks like a machine with the package.
struct Machine(tempfile::TempDir);

impl Machine {
    fn new() -> Machine {
        let machine = Machine(tempfile::tempdir().unwrap());
        for directory in ["bin", "etc/rscaler", "run"] {
            fs::create_dir_all(machine.path(directory)).unwrap();
        }
        // Written by another process: a child of another test would inherit the open file, and then nobody could run it.
        for (name, script) in [("bin/systemctl", SYSTEMCTL), ("bin/journalctl", JOURNALCTL)] {
            let mut write = Command::new("sh");
            write
                .args(["-c", r#"printf %s "$1" >"$0" && chmod +x "$0""#])
                .arg(machine.path(name))
                .arg(script);
            assert!(write.status().unwrap().success());
        }
        // So that it uses TLS.
        let api = free_address().replace("127.0.0.1", NOT_LOOPBACK);
        let settings = format!(
            "# mine\ndata_dir: {}\napi: '{api}'\npeer: {}\n",
            machine.path("data").display(),
            free_address()
        );
        fs::write(machine.path("etc/rscaler/rscaler.yaml"), settings).unwrap();
        machine
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn settings(&self) -> String {
        fs::read_to_string(self.path("etc/rscaler/rscaler.yaml")).unwrap()
    }

    fn peer_address(&self) -> String {
        self.settings().lines().find_map(|line| line.strip_prefix("peer: ")).unwrap().to_string()
    }

    fn add_settings(&self, lines: &str) {
        fs::write(self.path("etc/rscaler/rscaler.yaml"), self.settings() + lines).unwrap();
    }

    /// Kills the peer, if it runs.
    fn kill(&self) {
        let pid =
            fs::read_to_string(self.path("pid")).ok().and_then(|pid| Pid::from_raw(pid.trim().parse().ok()?));
        if let Some(pid) = pid
            && !self.path("ended").exists()
        {
            let _ = kill_process(pid, Signal::KILL);
        }
    }

    async fn until_exists(&self, name: &str) {
        until(name, STARTING, || async { fs::metadata(self.path(name)) }).await;
    }

    fn run(&self, line: &str, input: &str) -> Output {
        self.spawn(line, input).wait_with_output().unwrap()
    }

    /// Starts the command line without any of its variables.
    fn spawn(&self, line: &str, input: &str) -> Child {
        let mut command = Command::new(binary());
        command.args(line.split(' '));
        if line.starts_with("init") || line.starts_with("join") {
            command.arg("--root").arg(self.0.path());
        }
        command.env_clear().env("HOME", self.0.path()).env("ROOT", self.0.path()).env("RSCALER", binary());
        command.env("PATH", format!("{}:/usr/bin:/bin", self.path("bin").display()));
        command.envs([heartbeat()]).env("AWS_EC2_METADATA_DISABLED", "true");
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        // A command that is refused does not read its input.
        let _ = child.stdin.take().unwrap().write_all(input.as_bytes());
        child
    }

    fn ok(&self, line: &str, input: &str) -> String {
        let output = self.run(line, input);
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    fn refused(&self, line: &str, input: &str, status: i32, why: &str) {
        let output = self.run(line, input);
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(
            output.status.code() == Some(status) && printed.contains(why),
            "{line}: {}: {printed}",
            output.status
        );
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        self.kill();
    }
}

#[test]
#[ignore = "slow"]
fn one_command_starts_the_first_peer_and_one_more_joins_it() {
    let first = Machine::new();
    let second = Machine::new();
    let before = first.settings();
    let made: Value = serde_json::from_str(&first.ok("init --name p1 -o json", "")).unwrap();
    assert!(made["url"].as_str().unwrap().starts_with(&format!("https://{NOT_LOOPBACK}:")), "{made}");
    assert_eq!(first.settings(), before + "name: p1\n");
    assert!(first.path("enabled").exists() && !first.path("run/rscaler-first-start").exists());
    let mode = |name| fs::metadata(first.path(name)).unwrap().permissions().mode() & 0o777;
    assert_eq!((mode("etc/rscaler/ca.crt"), mode(".config/rscaler/contexts.yaml")), (0o644, 0o600));

    assert!(first.ok("get backup-plans", "").contains("daily"));
    first.ok("recovery-key confirm", made["recovery_key"].as_str().unwrap());

    let join = format!("join {} --name", first.peer_address());
    let before = second.settings();
    second.refused(&format!("{join} other"), &"A".repeat(43), 1, "the join token is not valid");
    assert!(second.settings() == before && !second.path("enabled").exists(), "a failed join leaves nothing");

    let token = first.ok("peers token", "");
    assert!(second.ok(&format!("{join} p2"), &token).contains("rscaler login admin"));
    assert!(!second.settings().contains(token.trim()) && !second.path("run/rscaler-first-start").exists());
    second.ok("login admin", made["password"].as_str().unwrap());
    let peers: Vec<Value> = serde_json::from_str(&second.ok("peers list -o json", "")).unwrap();
    assert_eq!(peers.iter().map(|peer| &peer["name"]).collect::<Vec<_>>(), ["p1", "p2"]);

    let report = String::from_utf8(second.run("doctor", "").stdout).unwrap();
    assert!(report.contains("p1, p2: signed by the control plane's authority"), "{report}");

    // Repeated commands change neither the peers, nor the password, nor the login.
    second.refused(&format!("{join} p2"), &token, 1, "has a peer already");
    // The context follows a peer that has moved.
    second.ok("context set this-machine --keep-login --api https://127.0.0.1:1", "");
    for machine in [&first, &second] {
        assert!(!machine.ok("init", "").contains("with the password"));
    }
    assert!(second.ok("whoami", "").contains("user/admin"));
    first.ok("login admin", made["password"].as_str().unwrap());
}

#[tokio::test]
#[ignore = "slow"]
async fn a_machine_that_has_lost_its_data_creates_no_second_control_plane_unasked() {
    let machine = Machine::new();
    assert!(machine.ok("init", "").starts_with("Created a new control plane."));
    machine.refused("init --new", "", 1, "has the data of a peer");
    machine.kill();
    machine.until_exists("ended").await;
    fs::remove_dir_all(machine.path("data")).unwrap();
    machine.refused("init", "", 1, "rscaler peers remove");
    assert!(machine.ok("init --new", "").contains("with the password"));
    machine.ok("status", "");
}

#[test]
#[ignore = "slow"]
fn the_set_up_needs_neither_the_address_for_clients_nor_their_authority() {
    let certificate = rcgen::generate_simple_self_signed(["rscaler.example".to_string()]).unwrap();
    for has_certificate in [false, true] {
        let machine = Machine::new();
        let closed = format!("https://{}", free_address());
        machine.add_settings(&format!("api_url: {closed}\n"));
        if has_certificate {
            let pem = machine.path("api.pem");
            fs::write(&pem, certificate.cert.pem() + &certificate.signing_key.serialize_pem()).unwrap();
            machine.add_settings(&format!("api_cert: {0}\napi_key: {0}\n", pem.display()));
        }
        let printed = machine.ok("init", "");
        assert!(printed.contains(&closed) && printed.contains("with the password"), "{printed}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn an_interrupted_join_leaves_no_token_behind() {
    // It accepts connections and never answers.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    for signal in [Signal::HUP, Signal::INT, Signal::TERM] {
        let machine = Machine::new();
        let mut join = machine.spawn(&format!("join {}", silent.local_addr().unwrap()), &"A".repeat(43));
        machine.until_exists("started").await;
        kill_process(Pid::from_child(&join), signal).unwrap();
        assert_eq!(join.wait().unwrap().code(), Some(1));
        assert!(!machine.path("run/rscaler-first-start").exists() && !machine.path("enabled").exists());
        machine.until_exists("ended").await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_peer_that_waits_for_others_outlasts_an_interrupted_init() {
    let first = Machine::new();
    let second = Machine::new();
    first.ok("init --name p1", "");
    second.ok(&format!("join {} --name p2", first.peer_address()), &first.ok("peers token", ""));
    until("two voters", STARTING, || async {
        let peers = first.ok("peers list", "");
        if peers.contains("voter") { Ok(()) } else { Err(peers) }
    })
    .await;
    for machine in [&first, &second] {
        machine.kill();
        machine.until_exists("ended").await;
    }
    fs::remove_file(first.path("started")).unwrap();
    let mut init = first.spawn("init", "");
    first.until_exists("started").await;
    kill_process(Pid::from_child(&init), Signal::INT).unwrap();
    init.wait().unwrap();
    assert!(!first.path("stopped").exists() && first.path("enabled").exists());
    assert!(second.ok("init", "").starts_with("Started the peer"), "together they are a majority");
}

#[test]
#[ignore = "slow"]
fn a_peer_that_has_lost_its_settings_does_not_announce_loopback_to_other_machines() {
    let machine = Machine::new();
    let other = Neighbour { peer: PeerId(2), addr: "192.0.2.2:7701".to_string(), key: Fingerprint([0; 32]) };
    DataDir::open(machine.path("data")).unwrap().save_neighbours(&[other]).unwrap();
    let start = format!("server --api {} --data-dir {}", free_address(), machine.path("data").display());
    machine.refused(
        &start,
        "",
        2,
        "`peer` is not set, and the peer at 192.0.2.2:7701 could not reach this one",
    );
}

#[test]
#[ignore = "slow"]
fn wrong_arguments_change_nothing() {
    let machine = Machine::new();
    let before = machine.settings();
    for (line, why) in [
        ("init --address 0.0.0.0", "is not an address of this machine"),
        ("init --address 127.0.0.1", "the settings have another `api`"),
        ("init --name No_Name!", "`name` in /etc/rscaler/rscaler.yaml"),
        ("join 127.0.0.1:port", "Give the address of a peer"),
        ("join 127.0.0.1", "this is not a join token"),
    ] {
        machine.refused(line, "short", 2, why);
    }
    assert!(
        machine.settings() == before && !machine.path("enabled").exists() && !machine.path("data").exists()
    );
}

/// Waits for a notice with this line, and returns the notice.
async fn notice(socket: &UnixDatagram, line: &str) -> String {
    let wanted = async {
        loop {
            let mut bytes = [0; 4096];
            let length = socket.recv(&mut bytes).await.unwrap();
            let text = String::from_utf8_lossy(&bytes[..length]).into_owned();
            if text.lines().any(|printed| printed == line) {
                return text;
            }
        }
    };
    timeout(STARTING, wanted).await.unwrap_or_else(|_| panic!("systemd was not told {line}"))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_peer_is_ready_for_systemd_even_without_a_quorum() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("notify");
    let mut plane = Plane::start(1).await;
    plane.environment.push(("NOTIFY_SOCKET".to_string(), path.display().to_string()));
    plane.join().await;
    plane.voters(2).await;
    plane.peers.iter_mut().for_each(|peer| peer.kill());

    let socket = UnixDatagram::bind(&path).unwrap();
    plane.peers[1].restart();
    notice(&socket, "STATUS=opening its data").await;
    notice(&socket, "READY=1").await;
    plane.peers[1].signal(Signal::TERM);
    assert!(notice(&socket, "STOPPING=1").await.contains("EXTEND_TIMEOUT_USEC=60000000"));
}

#[test]
fn the_version_names_the_commit() {
    let printed = Command::new(binary()).arg("--version").output().unwrap().stdout;
    let printed = String::from_utf8(printed).unwrap();
    let commit = printed.strip_prefix(concat!("rscaler ", env!("CARGO_PKG_VERSION"), " ("));
    let commit = commit.and_then(|rest| rest.strip_suffix(")\n")).unwrap_or_else(|| panic!("{printed}"));
    let sources = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    match option_env!("RSCALER_COMMIT") {
        Some(given) => assert_eq!(commit, given),
        // Later commits may have changed only other files, and may have replaced that one.
        None if sources.join(".git").exists() => {
            let hash = commit.trim_end_matches("-dirty");
            assert!(hash.len() == 8 && hash.bytes().all(|byte| byte.is_ascii_hexdigit()), "{printed}");
        }
        None => assert_eq!(commit, "unknown commit"),
    }
}

#[test]
#[ignore = "slow"]
fn each_command_has_a_manual_page() {
    let directory = tempfile::tempdir().unwrap();
    assert!(Command::new(binary()).arg("man-pages").arg(directory.path()).status().unwrap().success());
    let page = |name: &str| fs::read_to_string(directory.path().join(format!("rscaler-{name}.1")));
    for command in rscaler::for_tests::cli::command().get_subcommands() {
        assert_eq!(page(command.get_name()).is_ok(), !command.is_hide_set(), "{}", command.get_name());
    }
    assert!(page("peers-token").unwrap().contains("learner"));
}
