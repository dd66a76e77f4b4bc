//! The command line: contexts and logins, edits, documents that are read and applied again, certificates.

pub(super) mod add_nodes;
pub(super) mod audit;
pub(super) mod documents;
pub(super) mod errors;
pub(super) mod follow;
pub(super) mod grammar;
pub(super) mod import;
pub(super) mod import_hosts;
mod retry;
mod trust;

use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

use serde_json::{Value, json};

use crate::first_path::nodes;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{NOT_LOOPBACK, Plane, STARTING, binary, free_address};
use rscaler_test_support::wait::until;

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Runs a command with this text as its standard input.
fn with_input(mut command: Command, input: &str) -> Output {
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    child.wait_with_output().unwrap()
}

const FLEET: &str = r##"
{kind: cluster, name: web, labels: {app: shop}}
---
{kind: cluster, name: db}
---
{kind: secret, name: ops-key, value: "not shown"}
---
{kind: ssh-profile, name: ops, user: ops, key: {secret: ops-key}, host_key: accept-new}
---
{kind: node, name: web01, cluster: web, hostname: 127.9.0.11, port: 1, ssh_profile: ops}
---
{kind: counter, name: load1, type: ssh, script: "cut -d' ' -f1 /proc/loadavg", interval: 10s, clusters: [web]}
---
{kind: action, name: tidy, type: command, script: "true", args: [a], env: {A: b}, timeout: 60s}
---
kind: trigger
name: web-busy
cluster: web
when: [{counter: load1, op: ">", threshold: 4, recover: 3}]
for: 5m
no_data: {fire_after: 3m}
steps: [{action: tidy, target: firing-node}]
---
{kind: file, name: load.sh, content: "#!/bin/sh\necho 1\n"}
---
{kind: file, name: bytes, content_base64: "/wD/"}
---
{kind: maintenance-window, name: upgrade, cluster: web, from: 2026-12-01T00:00:00Z, to: 2026-12-01T02:00:00Z}
---
{kind: user, name: ada, role: operator, password: "correct horse battery"}
---
{kind: token, name: ci, role: operator, expires: 90d}
"##;

const KINDS: [&str; 11] = [
    "cluster",
    "secret",
    "ssh-profile",
    "node",
    "counter",
    "action",
    "trigger",
    "file",
    "maintenance-window",
    "user",
    "token",
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn documents_of_every_kind_go_round() {
    let plane = Plane::start(1).await;
    let none = plane.cli_ok(&["get", "files", "-o", "yaml"]);
    let applied = with_input(plane.cli_command(&["apply", "-f", "-"]), &none);
    assert!(applied.status.success(), "no documents are documents, too: {}", stderr(&applied));
    plane.apply(FLEET);
    for kind in KINDS {
        for format in ["yaml", "json"] {
            let documents = plane.cli_ok(&["get", kind, "-o", format]);
            let applied = with_input(plane.cli_command(&["apply", "-f", "-"]), &documents);
            assert!(applied.status.success(), "{kind} {format}: {}\n{documents}", stderr(&applied));
            let changes = stdout(&applied);
            assert!(
                !changes.is_empty() && changes.lines().all(|line| line.ends_with(" unchanged")),
                "{changes}"
            );
        }
    }
    let one = plane.cli_ok(&["get", "cluster", "web"]);
    assert!(one.starts_with("kind: cluster\nname: web\n"), "{one}");
    let labelled = plane.cli_ok(&["get", "clusters", "-l", "app=shop"]);
    assert!(labelled.contains("web") && !labelled.contains("db"), "{labelled}");
    plane.apply("{kind: node, name: web02, cluster: db, hostname: 10.0.0.12}");
    let table = plane.cli_ok(&["get", "nodes", "--sort", "cluster"]);
    assert!(table.find("web02").unwrap() < table.find("web01").unwrap(), "{table}");
    plane.apply(&plane.cli_ok(&["get", "nodes", "--sort", "state", "-o", "yaml"]));
}

/// An editor that runs this shell script. `$1` is the edited file.
fn editor(plane: &Plane, name: &str, script: &str) -> PathBuf {
    let path = plane.path(name);
    std::fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    path
}

fn edit(plane: &Plane, script: &str) -> Output {
    let editor = editor(plane, "editor", script);
    let mut command = plane.cli_command(&["edit", "cluster", "web"]);
    command.env("EDITOR", editor).env_remove("VISUAL").env("RSCALER", binary()).env("TMPDIR", plane.path(""));
    command.output().unwrap()
}

/// The rejected document, which was saved in a file that the message names.
fn kept(printed: &str) -> String {
    let path = printed.split("what you wrote is in ").nth(1).and_then(|rest| rest.split(';').next());
    std::fs::read_to_string(path.unwrap_or_else(|| panic!("no file is named: {printed}"))).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_edit_is_taken_or_kept_in_a_file() {
    let plane = Plane::start(1).await;
    plane.apply("{kind: cluster, name: web}");
    let same = edit(&plane, "true");
    assert_eq!((same.status.code(), stderr(&same).as_str()), (Some(0), "nothing was changed\n"));
    let changed = edit(&plane, "echo 'description: of the shop' >> \"$1\"");
    assert_eq!(changed.status.code(), Some(0), "{}", stderr(&changed));
    assert!(plane.cli_ok(&["get", "cluster", "web"]).contains("description: of the shop"));

    let broken = edit(&plane, "echo 'labels: [' >> \"$1\"");
    assert_eq!(broken.status.code(), Some(1));
    assert!(stderr(&broken).contains("not YAML"), "{}", stderr(&broken));
    assert!(kept(&stderr(&broken)).contains("labels: ["));

    let unknown = edit(&plane, "echo 'colour: red' >> \"$1\"");
    assert_eq!(unknown.status.code(), Some(1));
    assert!(stderr(&unknown).contains("colour"), "{}", stderr(&unknown));
    assert!(kept(&stderr(&unknown)).contains("colour: red"));

    // Somebody else changes the object first.
    let moved = edit(
        &plane,
        "echo '{kind: cluster, name: web, description: theirs}' | \"$RSCALER\" apply -f - >&2\n\
         sed -i 's/of the shop/mine/' \"$1\"",
    );
    assert_eq!(moved.status.code(), Some(1), "{}", stderr(&moved));
    assert!(plane.cli_ok(&["get", "cluster", "web"]).contains("theirs"));
    assert!(!stderr(&moved).contains("apply"), "it would undo their change: {}", stderr(&moved));
    let mine = kept(&stderr(&moved));
    assert!(mine.contains("description: mine"), "{mine}");
    // The saved document can be applied unchanged.
    let applied = with_input(plane.cli_command(&["apply", "-f", "-"]), &mine);
    assert!(applied.status.success(), "{}", stderr(&applied));
    assert!(plane.cli_ok(&["get", "cluster", "web"]).contains("mine"));

    let failed = edit(&plane, "exit 3");
    assert_eq!(failed.status.code(), Some(1));
    assert!(stderr(&failed).contains("$EDITOR"), "{}", stderr(&failed));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn apply_shows_what_would_change_and_undoes_nobodys_change() {
    let plane = Plane::start(1).await;
    plane.apply("{kind: cluster, name: web, description: first}");
    let read = plane.cli_ok(&["get", "cluster", "web"]);
    let mine = read.replace("first", "mine");
    let dry = with_input(plane.cli_command(&["apply", "--dry-run", "-f", "-"]), &mine);
    assert_eq!(stdout(&dry), "cluster/web would be updated\n  description: \"first\" -> \"mine\"\n");
    plane.apply("{kind: cluster, name: web, description: theirs}");
    let refused = with_input(plane.cli_command(&["apply", "-f", "-"]), &mine);
    assert_eq!(refused.status.code(), Some(1));
    let printed = stderr(&refused);
    assert!(printed.contains("description: \"theirs\" now, \"mine\" in the document"), "{printed}");
    assert!(plane.cli_ok(&["get", "cluster", "web"]).contains("theirs"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_login_is_kept_in_a_context_until_logout() {
    let plane = Plane::start(1).await;
    plane.apply("{kind: user, name: ada, role: operator, password: 'correct horse battery'}");
    let home = plane.path("home");
    let as_ada = |arguments: &[&str]| {
        let mut command = plane.cli_command(arguments);
        command.env_remove("RSCALER_TOKEN").env_remove("RSCALER_API").env("HOME", &home);
        command.env_remove("XDG_CONFIG_HOME");
        command
    };
    let api = format!("http://{}", plane.peers[0].api);
    let wrong = with_input(as_ada(&["login", "ada", "--api", &api]), "wrong wrong\n");
    assert_eq!(wrong.status.code(), Some(1), "{}", stderr(&wrong));
    let login = with_input(as_ada(&["login", "ada", "--api", &api]), "correct horse battery\n");
    assert!(login.status.success(), "{}", stderr(&login));
    // `--api` and a token are no longer needed.
    let who = as_ada(&["whoami", "-o", "json"]).output().unwrap();
    assert!(stdout(&who).contains("user/ada"), "{}{}", stdout(&who), stderr(&who));
    let context = stdout(&as_ada(&["contexts", "current"]).output().unwrap());
    let whoami_with = |api: &str| {
        let mut command = as_ada(&["whoami", "-o", "json", "--context", context.trim()]);
        command.env("RSCALER_API", api).env("RSCALER_TOKEN", &plane.token).output().unwrap()
    };
    let beside_another = whoami_with(&format!("http://{}", free_address()));
    assert!(stdout(&beside_another).contains("user/ada"), "{}", stderr(&beside_another));
    assert!(stderr(&beside_another).contains("add --api"), "{}", stderr(&beside_another));
    let with_token = whoami_with(&api);
    assert!(stdout(&with_token).contains("token/admin") && stderr(&with_token).contains("RSCALER_TOKEN"));
    let file = home.join(".config/rscaler/contexts.yaml");
    assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    assert!(as_ada(&["logout"]).output().unwrap().status.success());
    let after = as_ada(&["whoami"]).output().unwrap();
    assert_eq!(after.status.code(), Some(1), "{}", stderr(&after));
    assert!(stderr(&after).contains("rscaler login"), "{}", stderr(&after));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn records_say_what_was_run_by_whom_and_from_where() {
    let plane = Plane::start(1).await;
    plane.apply(FLEET);
    plane.cli_ok(&["run", "--node", "web01", "--sudo", "--timeout", "20s", "--detach", "--", "uptime", "-p"]);
    for records in [&["runs", "list"][..], &["runs", "show", "1"], &["events"]] {
        let printed = plane.cli_ok(records);
        for part in ["sudo uptime -p", "token/admin", "127.0.0.1", "web01"] {
            assert!(printed.contains(part), "{records:?} without {part}: {printed}");
        }
    }
    assert!(plane.cli_ok(&["tasks", "list"]).contains("sudo uptime -p"));
    assert!(plane.cli_ok(&["runs", "show", "1"]).contains("timeout: 20s"));
    for list in ["runs", "tasks", "events", "incidents", "sessions"] {
        let mistyped = plane.cli(&["get", list, "--host", "web1"]);
        let is_warned = stderr(&mistyped).contains("there is no host `web1`; did you mean `web01`?");
        assert!(mistyped.status.success() && is_warned, "{list}: {mistyped:?}");
    }
    assert_eq!(stderr(&plane.cli(&["runs", "list", "--action", "tidy"])), "none\n");
    let reboots = plane.cli(&["run", "--cluster", "web", "--batch", "1", "--detach", "--", "reboot"]);
    assert!(!reboots.status.success() && stderr(&reboots).contains("{reboot: true}"), "{reboots:?}");
    for (causes, is_listed) in [("person,webhook", true), ("scaling", false)] {
        assert_eq!(plane.cli_ok(&["runs", "list", "--cause", causes]).contains("uptime"), is_listed);
    }
    let refused = plane.cli(&["trigger", "execute", "web-busy"]);
    let printed = (refused.status.code(), stderr(&refused));
    assert_eq!(printed, (Some(2), "rscaler: the steps of `web-busy` need `--host`\n".to_string()));
    let shown = plane.cli_ok(&["trigger", "show", "web-busy"]);
    assert!(shown.contains("load1 > 4 for 5m, or no data for 3m"), "{shown}");
}

/// A peer outside of a [`Plane`]. It is stopped when this is dropped.
struct Alone(Child);

impl Drop for Alone {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn alone(data: &Path, api: &str, more: &[&str]) -> Alone {
    let log = std::fs::File::create(data.with_extension("log")).unwrap();
    let child = Command::new(binary())
        .args(["server", "--data-dir", data.to_str().unwrap(), "--api", api, "--peer", &free_address()])
        .args(["--bootstrap"])
        .args(more)
        .stdin(Stdio::null())
        .stdout(log.try_clone().unwrap())
        .stderr(log)
        .spawn()
        .unwrap();
    Alone(child)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn away_from_loopback_the_api_has_a_certificate_of_its_own() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("p1");
    let port = free_address().rsplit(':').next().unwrap().to_string();
    let _peer = alone(&data, &format!("{NOT_LOOPBACK}:{port}"), &[]);
    let certificate = data.join("ca.crt");
    let status = |ca: Option<&Path>, scheme: &str| {
        let mut command = Command::new(binary());
        command
            .args(["get", "clusters", "--api", &format!("{scheme}://127.0.0.1:{port}")])
            .env("HOME", dir.path());
        command.env("RSCALER_TOKEN", std::fs::read_to_string(data.join("admin.token")).unwrap_or_default());
        if let Some(ca) = ca {
            command.arg("--ca").arg(ca);
        }
        command.output().unwrap()
    };
    until("the peer to answer over TLS", STARTING, || async {
        let there = certificate.exists() && data.join("admin.token").exists();
        let output =
            if there { status(Some(&certificate), "https") } else { return Err("no files".to_string()) };
        if output.status.success() { Ok(()) } else { Err(stderr(&output)) }
    })
    .await;
    let untrusted = status(None, "https");
    assert_eq!(untrusted.status.code(), Some(3));
    let printed = stderr(&untrusted);
    assert!(
        printed.contains("certificate") && printed.contains("--ca") && printed.contains("ca.crt"),
        "{printed}"
    );
    let plain = status(None, "http");
    assert!(stderr(&plain).contains("use https://"), "{}", stderr(&plain));
    let missing = status(Some(Path::new("/does/not/exist")), "https");
    assert_eq!(missing.status.code(), Some(2), "{}", stderr(&missing));
    let no_certificate = status(Some(&data.join("admin.token")), "https");
    assert_eq!(no_certificate.status.code(), Some(2));
    assert!(stderr(&no_certificate).contains("no certificate"), "{}", stderr(&no_certificate));
}

/// All files below a directory, and the directory itself, to which users other than the owner have any access.
fn open_to_others(path: &Path) -> Vec<String> {
    let metadata = std::fs::symlink_metadata(path).unwrap();
    let mode = metadata.permissions().mode() & 0o777;
    let mut found = if mode & 0o077 == 0 { Vec::new() } else { vec![format!("{mode:o} {}", path.display())] };
    if metadata.is_dir() {
        let entries = std::fs::read_dir(path).unwrap();
        found.extend(entries.flat_map(|entry| open_to_others(&entry.unwrap().path())));
    }
    found
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_data_directory_is_for_its_own_user_alone() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("deep/p1");
    let port = free_address().rsplit(':').next().unwrap().to_string();
    let log = std::fs::File::create(dir.path().join("log")).unwrap();
    let child = Command::new("sh")
        .args(["-c", "umask 000; exec \"$0\" \"$@\""])
        .arg(binary())
        .args(["server", "--bootstrap", "--data-dir", data.to_str().unwrap()])
        .args(["--api", &format!("{NOT_LOOPBACK}:{port}"), "--peer", &free_address()])
        .stdin(Stdio::null())
        .stdout(log.try_clone().unwrap())
        .stderr(log)
        .spawn()
        .unwrap();
    let mut peer = Alone(child);
    until("the peer to answer", STARTING, || async {
        let token = std::fs::read_to_string(data.join("admin.token")).map_err(|error| error.to_string())?;
        let mut command = Command::new(binary());
        command.args(["get", "clusters", "--api", &format!("https://127.0.0.1:{port}"), "--ca"]);
        let output = command.arg(data.join("api.crt")).env("HOME", dir.path()).env("RSCALER_TOKEN", token);
        let output = output.output().unwrap();
        if output.status.success() { Ok(()) } else { Err(stderr(&output)) }
    })
    .await;
    // Stop it in order, so that it writes a checkpoint.
    let pid = rustix::process::Pid::from_child(&peer.0);
    rustix::process::kill_process(pid, rustix::process::Signal::TERM).unwrap();
    assert!(peer.0.wait().unwrap().success(), "{}", std::fs::read_to_string(dir.path().join("log")).unwrap());
    for made in ["api.key", "tls/peer.key", "keyring", "state", "log"] {
        assert!(data.join(made).exists(), "{made}");
    }
    assert_eq!(open_to_others(&data), Vec::<String>::new());
}

#[test]
#[ignore = "slow"]
fn completions_are_made_for_every_shell() {
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let output = Command::new(binary()).args(["completions", shell]).output().unwrap();
        assert!(output.status.success() && stdout(&output).contains("rscaler"), "{shell}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_shell_is_offered_objects_by_name_and_nothing_internal() {
    let plane = Plane::start(1).await;
    plane.apply(
        "[{kind: cluster, name: web}, {kind: cluster, name: db}, {kind: file, name: web.conf, content: a}]",
    );
    // Requests completions for the last word, like bash.
    let offered = |words: &[&str]| {
        let mut command = plane.cli_command(&["--", "rscaler"]);
        command.args(words).env("COMPLETE", "bash").env("_CLAP_COMPLETE_INDEX", words.len().to_string());
        stdout(&command.output().unwrap()).lines().map(str::to_string).collect::<Vec<_>>()
    };
    for (words, expected) in [
        (vec!["run", "--cluster", ""], vec!["db", "web"]),
        (vec!["get", "clusters", "w"], vec!["web"]),
        (vec!["edit", "file", "w"], vec!["web.conf"]),
        (vec!["comp"], vec!["completions"]),
        (vec!["jvm"], vec!["jvm-profiles"]),
        (vec!["get", "ho"], vec!["host-keys", "hosts"]),
        (vec!["cluster", "desc"], vec!["describe"]),
        (vec!["cluster", "rm", "w"], vec!["web"]),
        (vec!["describe", "cluster/w"], vec!["cluster/web"]),
        (vec!["get", "clusters", "r"], vec![]),
        (vec!["run", "cluster", "w"], vec!["web"]),
        (vec!["cancel", "r"], vec!["runs"]),
        (vec!["get", "runs", "--cluster", "w"], vec!["web"]),
        (vec!["confi"], vec![]),
    ] {
        assert_eq!(offered(&words), expected, "{words:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_run_is_shown_whole_to_programs_and_says_what_is_missing() {
    let host = Host::start();
    let plane = Plane::start(1).await;
    plane.apply(&nodes(std::slice::from_ref(&host)));
    let script = "echo out; echo err >&2; exit 3";
    let mut run = plane.cli_command(&["run", "--node", "web00", "-o", "json", "--", "sh", "-c", script]);
    // The script's own status stays.
    let run = run.env("RSCALER_UNAVAILABLE_STATUS", "75").output().unwrap();
    assert_eq!(run.status.code(), Some(3), "{}", stderr(&run));
    let shown: Value = serde_json::from_str(&stdout(&run)).unwrap();
    let task = &shown["tasks"][0];
    assert_eq!((&shown["state"], &task["exit_code"]), (&json!("failed"), &json!(3)), "{shown}");
    assert_eq!((&task["stdout"], &task["stderr"]), (&json!("out\n"), &json!("err\n")), "{shown}");
    let failed = shown["id"].to_string();
    for logs in
        [&["logs"][..], &["logs", "host/web00"], &["logs", "-f", "run", &failed], &["logs", "--failed"]]
    {
        assert!(plane.cli_ok(logs).contains("out\n"), "{logs:?}");
    }

    let mut echo = plane.cli_command(&["run", "--host", "web00", "--detach", "--", "echo fine"]);
    let echo = echo.stdin(std::fs::File::open("Cargo.toml").unwrap()).output().unwrap();
    assert!(stderr(&echo).contains("add --stdin"), "{}", stderr(&echo));
    let fine = stdout(&echo).trim().to_string();
    assert_eq!(
        plane.cli(&["wait", "run", &failed, &fine, "--for", "state=succeeded"]).status.code(),
        Some(3)
    );
    assert_eq!(plane.cli_ok(&["logs", &fine, "--host", "web00"]), "fine\n");
    assert_eq!(plane.cli_ok(&["logs", &fine, "--failed"]), "");
    for logs in [&["logs", "--failed"][..], &["logs", "host/web00", "--failed"]] {
        let older = plane.cli(logs);
        assert!(stdout(&older).contains("out\n") && stderr(&older).contains("web00: failed"), "{logs:?}");
    }

    let apart = plane.cli(&["logs", &failed, "--separate-stderr"]);
    assert!(stdout(&apart) == "out\n" && stderr(&apart).starts_with("err\n"), "{apart:?}");
    let file = std::fs::File::create(plane.path("dump")).unwrap();
    let mixed = plane.cli_command(&["logs", &failed]).stdout(file).output().unwrap();
    assert_eq!(stderr(&mixed).matches("--separate-stderr").count(), 1, "{mixed:?}");

    let much = "head -c 6000000 /dev/zero | tr '\\0' x";
    let run = plane.cli(&["run", "--node", "web00", "--", "sh", "-c", much]);
    let id = stderr(&run).lines().find_map(|line| line.strip_prefix("run ").map(str::to_string)).unwrap();
    let kept = plane.cli(&["runs", "output", &id]);
    assert!(kept.status.success() && kept.stdout.len() < 5_000_000);
    assert!(stderr(&kept).contains("the output is not complete"), "{}", stderr(&kept));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_script_needs_yes_for_more_than_ten_hosts_unless_it_selects_only_a_cluster() {
    let plane = Plane::start(1).await;
    // The hosts have no SSH profile, because the run only has to be accepted.
    let hosts =
        (0..11).map(|n| format!("---\n{{kind: node, name: n{n}, cluster: web, hostname: 127.0.0.1}}\n"));
    plane.apply(&hosts.fold("{kind: cluster, name: web}\n".to_string(), |all, host| all + &host));
    plane.cli_ok(&["run", "--cluster", "web", "--detach", "--", "true"]);
    assert_eq!(plane.cli(&["run", "--host", "n*", "--detach", "--", "true"]).status.code(), Some(2));
    plane.cli_ok(&["run", "--host", "n*", "--yes", "--detach", "--", "true"]);
}
