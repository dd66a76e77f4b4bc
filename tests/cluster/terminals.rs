//! People open terminals and copy files with OpenSSH, through a peer and without a key of the host.

use std::process::{Command, Output};

use crate::first_path::nodes;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{Plane, STARTING, binary};
use rscaler_test_support::sshd::Setup;
use rscaler_test_support::wait::until;

fn status_and_text(output: &Output) -> (Option<i32>, String, String) {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace('\r', "");
    (output.status.code(), text(&output.stdout), text(&output.stderr))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs clients"]
async fn people_use_hosts_without_a_key_through_a_peer() {
    let config = vec!["Subsystem sftp internal-sftp".into()];
    let host = Host::start_as(Setup { config, ..Setup::default() });
    let plane = Plane::start(1).await;
    plane.apply(&(nodes(std::slice::from_ref(&host)) + "---\n{kind: node, name: gone, cluster: web, hostname: 127.0.0.1, port: 1, ssh_profile: ops}\n"));
    let path = |name: &str| plane.path(name).display().to_string();

    let ran = plane.cli(&["ssh", "web00", "--", "echo out; echo problem >&2; exit 7"]);
    assert_eq!(status_and_text(&ran), (Some(7), "out\n".into(), "problem\n".into()));
    // What looks like an option belongs to the command.
    assert_eq!(status_and_text(&plane.cli(&["ssh", "web00", "--", "echo", "-V"])).1, "-V\n");

    // `script` has a terminal.
    let script = |line: &str| {
        let mut command = Command::new("script");
        let own = plane.cli_command(&[]);
        let env = own.get_envs().filter_map(|(name, value)| Some((name, value?)));
        command.args(["-qec", &format!("stty rows 30 cols 100; {} {line}", binary().display()), "/dev/null"]);
        let (code, output, error) = status_and_text(&command.envs(env).output().unwrap());
        // This is how `script` shows the end of its input.
        (code, output.replace("^@", ""), error)
    };
    assert_eq!(script("ssh -t web00 -- 'stty size; exit 3'"), (Some(3), "30 100\n".into(), String::new()));

    // Both can be seen by everybody, and the terminal can be replayed.
    let sessions = plane.cli_json(&["sessions", "list"]);
    assert_eq!(sessions[0]["command"], "stty size; exit 3", "{sessions}");
    assert_eq!((&sessions[0]["node"], &sessions[0]["by"]), (&"web00".into(), &"token/admin".into()));
    let recording = plane.cli_ok(&["sessions", "export", &sessions[0]["id"].to_string()]);
    assert!(recording.contains(r#""width":100"#) && recording.contains("30 100"), "{recording}");

    std::fs::create_dir(path("files")).unwrap();
    std::fs::write(path("files/big"), vec![b'x'; 3_000_000]).unwrap();
    let there = format!("web00:{}", path("there"));
    assert_eq!(
        status_and_text(&plane.cli(&["cp", "-r", &path("files"), &there])),
        (Some(0), String::new(), String::new())
    );
    assert_eq!(status_and_text(&plane.cli(&["cp", &format!("{there}/big"), &path("back")])).0, Some(0));
    assert!(std::fs::read(path("back")).unwrap() == std::fs::read(path("files/big")).unwrap());

    // The settings for OpenSSH itself, with a peer that does not answer.
    std::fs::write(path("config"), plane.cli_ok(&["ssh-config"])).unwrap();
    let api = format!("http://127.0.0.1:1,http://{}", plane.peers[0].api);
    let ssh = |target: &str| {
        let mut ssh = Command::new("ssh");
        ssh.args(["-F", &path("config"), target, "exit 5"]);
        status_and_text(&ssh.env("RSCALER_API", &api).env("RSCALER_TOKEN", &plane.token).output().unwrap())
    };
    assert_eq!(ssh("web00.rscaler"), (Some(5), String::new(), String::new()));
    let user = host.user();
    let other = format!("rscaler: web00 is reached as `{user}`, not as `deploy`\n");
    assert_eq!(ssh("deploy@web00.rscaler"), (Some(255), String::new(), other));

    let shell = |line: &str| {
        let mut shell = Command::new("sh");
        shell.args(["-ec", line]).current_dir(path(""));
        status_and_text(&shell.env("RSCALER_API", &api).env("RSCALER_TOKEN", &plane.token).output().unwrap())
    };
    // A shell without a terminal is recorded, too.
    assert_eq!(shell("echo 'seq 41 42' | ssh -F config -T web00.rscaler").0, Some(0));
    let session = plane.cli_json(&["sessions", "list"])[0]["id"].to_string();
    until("the recording", STARTING, || async {
        let played = plane.cli(&["sessions", "play", &session, "--speed", "100"]);
        if String::from_utf8_lossy(&played.stdout).contains("41\r\n42\r\n") { Ok(()) } else { Err(played) }
    })
    .await;

    // Each failure is one line.
    let viewer = plane.cli_json(&["token", "create", "eve", "--role", "viewer"])["token"].clone();
    let as_viewer = plane
        .cli_command(&["ssh", "web00", "--", "true"])
        .env("RSCALER_TOKEN", viewer.as_str().unwrap())
        .output()
        .unwrap();
    let no_peer =
        plane.cli_command(&["ssh", "web00"]).env("RSCALER_API", "http://127.0.0.1:1").output().unwrap();
    for (failed, why) in [
        (as_viewer, "this needs the right `terminals`; token/eve has role viewer"),
        (no_peer, "no peer answers"),
        (plane.cli(&["ssh", "none"]), "there is no host `none`"),
        (plane.cli(&["ssh", "gone"]), "gone can't be reached"),
    ] {
        let (code, _, error) = status_and_text(&failed);
        assert!(code == Some(255) && error.starts_with(&format!("rscaler: {why}")), "{code:?} {error}");
        assert_eq!(error.lines().count(), 1, "{error}");
    }
}
