//! Projects come from a directory or from git, and scripts run in a copy of them, as in a checkout.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use crate::first_path::nodes;
use crate::tools::fabric::{ended, start};
use rscaler_test_support::hosts::{Host, secret};
use rscaler_test_support::plane::Plane;

pub(crate) fn write(root: &Path, files: &[(&str, &str)]) {
    for (path, text) in files {
        fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
        fs::write(root.join(path), text).unwrap();
    }
}

/// Runs a shell script in a directory, and returns its output.
pub(crate) fn sh(directory: &Path, script: &str) -> String {
    let mut shell = Command::new("sh");
    shell.args(["-ec", script]).current_dir(directory).env("GIT_CONFIG_GLOBAL", "/dev/null");
    for role in ["AUTHOR", "COMMITTER"] {
        shell.env(format!("GIT_{role}_NAME"), "Test").env(format!("GIT_{role}_EMAIL"), "test@example.com");
    }
    let ended = shell.output().unwrap();
    assert!(ended.status.success(), "{script}: {ended:?}");
    String::from_utf8_lossy(&ended.stdout).trim().to_string()
}

/// Runs an action to its end. Returns the run, and the reason and output of its task.
pub(crate) async fn run(plane: &Plane, action: &str) -> (Value, String) {
    let run = start(plane, action).await;
    let task = ended(plane, &run).await;
    let output = plane.cli(&["tasks", "output", &task["id"].to_string()]);
    let printed = [task["reason"].to_string().as_bytes(), &output.stdout, &output.stderr].concat();
    (plane.get(&format!("runs/{run}")).await.unwrap(), String::from_utf8_lossy(&printed).into_owned())
}

/// What the command line says when it fails.
pub(crate) fn refusal(plane: &Plane, arguments: &[&str]) -> String {
    let output = plane.cli(arguments);
    assert!(!output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Makes a directory with a wheel of the package `greeting`, in a version that no cache has yet. Returns that version.
pub(crate) fn wheel(directory: &Path) -> String {
    let version = format!("1.{}", rand::random::<u32>());
    let about = format!("greeting-{version}.dist-info");
    write(
        directory,
        &[
            ("greeting.py", "WORD = 'hello'\n"),
            (
                &format!("{about}/METADATA"),
                &format!("Metadata-Version: 2.1\nName: greeting\nVersion: {version}\n"),
            ),
            (&format!("{about}/WHEEL"), "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n"),
            (&format!("{about}/RECORD"), ""),
        ],
    );
    sh(
        directory,
        &format!(
            "python3 -m zipfile -c greeting-{version}-py3-none-any.whl greeting.py {about}; chmod -R a+rX ."
        ),
    );
    version
}

const FABFILE: &str = r#"from fabric.api import lcd, local, run, task
import greeting

@task
def deploy():
    """Builds the page."""
    local("test ! -e built.txt -a ! -e /tmp/left -a ! -e ~/left; touch /tmp/left ~/left")
    with lcd("pages"):
        local("../bin/build > ../built.txt")
    run("echo %s %s %s" % (greeting.WORD, open("built.txt").read().strip(), local("stat -c %a .env", capture=True)))

@task
def greedy():
    local("for n in 1 2 3 4; do head -c 30M /dev/zero > $n; done; sleep 600")
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn a_pushed_directory_runs_as_a_checkout_with_its_requirements() {
    let hosts = [Host::start()];
    let wheels = tempfile::tempdir().unwrap();
    let version = wheel(wheels.path());
    let links =
        format!("{} {}", wheels.path().display(), std::env::var("PIP_FIND_LINKS").unwrap_or_default());
    let plane =
        Plane::start_with(1, &[("PIP_FIND_LINKS", &links), ("RSCALER_SERVER_SCRIPT_DISK", "64MiB")]).await;
    plane.apply(&nodes(&hosts));
    let shop = plane.path("shop");
    write(
        &shop,
        &[
            ("fabfile.py", FABFILE),
            ("requirements.txt", &format!("--no-index\nFabric3==1.14\ngreeting=={version}\n")),
            ("bin/build", "#!/bin/sh\ncat current\n"),
            ("pages/Über uns.txt", "one"),
            ("pages/.gitignore", "*.log\n!kept.log\n"),
            ("pages/old.log", ""),
            ("pages/kept.log", ""),
            (".gitignore", "/venv\n"),
            (".env", ""),
        ],
    );
    sh(
        &shop,
        "chmod +x bin/build; chmod 600 .env; ln -s 'Über uns.txt' pages/current; mkdir venv; ln -s /bin/sh venv/sh",
    );
    let push = ["projects", "push", "shop", shop.to_str().unwrap()];
    assert!(refusal(&plane, &[&push[..], &["--all"]].concat()).contains("venv/sh links to /bin/sh"));
    assert_eq!(plane.cli_ok(&push).trim(), "project/shop has a new version, 1");
    assert_eq!(plane.cli_ok(&push).trim(), "project/shop is unchanged, at version 1");
    let files = plane.get("projects/shop/files").await.unwrap();
    let paths: Vec<&str> =
        files["files"].as_array().unwrap().iter().map(|file| file["path"].as_str().unwrap()).collect();
    assert_eq!(
        paths.join(","),
        ".env,.gitignore,bin/build,fabfile.py,pages/.gitignore,pages/current,pages/kept.log,pages/Über uns.txt,requirements.txt"
    );
    assert!(plane.cli_ok(&["projects", "tasks", "shop"]).contains("Builds the page."));

    plane.apply(
        "{kind: action, name: deploy, type: fabric, project: shop, path: fabfile.py, tasks: [deploy]}\n---\n\
         {kind: action, name: greedy, type: fabric, project: shop, path: fabfile.py, tasks: [greedy]}\n---\n\
         {kind: action, name: mistyped, type: fabric, project: shop, path: fab.py, tasks: [deploy]}",
    );
    let (first, printed) = run(&plane, "deploy").await;
    assert!(
        printed.contains("out: hello one 600") && printed.contains("installing requirements.txt"),
        "{printed}"
    );
    assert_eq!(first["projects"], json!([{"project": "shop", "version": 1}]));
    let task = first["steps"][0]["tasks"][0].to_string();
    assert_eq!(plane.cli_json(&["tasks", "files", &task]), json!([{"name": "built.txt", "bytes": 3}]));
    assert!(run(&plane, "deploy").await.1.contains("out: hello one"), "nothing is left of the first run");

    write(&shop, &[("pages/Über uns.txt", "two")]);
    plane.cli_ok(&push);
    let (second, printed) = run(&plane, "deploy").await;
    assert!(printed.contains("out: hello two") && !printed.contains("installing"), "{printed}");
    assert_eq!(second["projects"][0]["version"], 2);
    assert_eq!(plane.cli_ok(&["projects", "cat", "shop", "pages/Über uns.txt", "--at", "1"]), "one");
    assert!(run(&plane, "mistyped").await.1.contains("version 2 of project `shop` has no `fab.py`"));
    let (_, printed) = run(&plane, "greedy").await;
    assert!(printed.contains("larger than the peer's setting `script_disk`"), "{printed}");
    assert!(refusal(&plane, &["delete", "project", "shop", "--yes"]).contains("in use by action `deploy`"));

    plane.cli_ok(&["files", "put", shop.join("fabfile.py").to_str().unwrap()]);
    plane.cli_ok(&["files", "put", "about", shop.join("pages/current").to_str().unwrap()]);
    assert_eq!(plane.get("files/fabfile.py").await.unwrap()["content"], FABFILE);
    assert_eq!(plane.get("files/about").await.unwrap()["content"], "two");
}

/// Serves the files below `root` over HTTP to those who send `token` as their password. Returns the address.
pub(crate) async fn serve(root: PathBuf, token: &'static str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let login = format!("Authorization: Basic {}\r\n", BASE64_STANDARD.encode(format!("deploy:{token}")));
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let mut client = BufReader::new(client);
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n")
                && client.read_line(&mut head).await.is_ok_and(|count| count > 0)
            {}
            let path = head.split([' ', '?']).nth(1).unwrap_or_default().trim_start_matches('/');
            let (status, body) = match fs::read(root.join(path)) {
                _ if !head.contains(&login) => ("401 Unauthorized\r\nWWW-Authenticate: Basic", Vec::new()),
                Ok(body) => ("200 OK", body),
                Err(_) => ("404 Not Found", Vec::new()),
            };
            let answer =
                format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n", body.len());
            let _ = client.write_all(&[answer.as_bytes(), &body].concat()).await;
        }
    });
    address
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn a_repository_is_fetched_with_its_secret_and_runs_while_its_server_is_down() {
    let hosts = [Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let shop = plane.path("shop");
    let fabfile = "from fabric.api import local\ndef show(): local('cat word; git rev-parse HEAD; git status --short')\n";
    write(&shop, &[("ops/fabfile.py", fabfile), ("ops/word", "first\n"), (".gitignore", "__pycache__\n")]);
    symlink("/nowhere", shop.join("stray")).unwrap();
    let commit = |word: &str| {
        sh(
            &shop,
            &format!(
                "echo {word} >ops/word; git add .; git commit -qm 'Say {word}'; git update-server-info; git rev-parse HEAD"
            ),
        )
    };
    sh(&shop, "git init -qb main");
    fs::set_permissions(&shop, fs::Permissions::from_mode(0o755)).unwrap();
    let first = commit("first");
    let over_ssh =
        format!("ssh://{}@{}:{}{}", hosts[0].user(), hosts[0].address(), hosts[0].port(), shop.display());
    let project = |more: &str| plane.apply(&format!("{{kind: project, name: shop, {more}}}"));
    let sync = ["projects", "sync", "shop"];

    project(&format!("repository: '{over_ssh}'"));
    assert!(refusal(&plane, &sync).contains("check the project's `secret`"));
    project(&format!("repository: '{over_ssh}', secret: key"));
    let synced = plane.cli(&sync);
    assert!(
        String::from_utf8_lossy(&synced.stdout)
            .contains(&format!("new version, 1: commit {first} (Say first)")),
        "{synced:?}"
    );
    assert!(String::from_utf8_lossy(&synced.stdout).contains("stray is left out"), "{synced:?}");
    assert!(plane.cli_ok(&sync).contains("unchanged, at version 1"));
    assert!(
        refusal(&plane, &["projects", "push", "shop", shop.join("ops").to_str().unwrap()])
            .contains("comes from its repository")
    );

    plane.apply("{kind: action, name: show, type: fabric, project: shop, path: ops/fabfile.py, directory: ops, tasks: [show]}");
    let second = commit("second");
    let (on_request, printed) = run(&plane, "show").await;
    assert!(printed.contains(&format!("first\n{first}\n")), "{printed}");
    assert_eq!(on_request["projects"], json!([{"project": "shop", "version": 1, "commit": first}]));
    let shown = plane.cli_ok(&["runs", "show", &on_request["id"].to_string()]);
    assert!(shown.contains(&format!("project shop, version 1, commit {first}")), "{shown}");
    project(&format!("repository: '{over_ssh}', secret: key, sync: each-run"));
    assert!(run(&plane, "show").await.1.contains(&format!("second\n{second}\n")));

    let wrong_key = sh(shop.parent().unwrap(), "ssh-keygen -qt ed25519 -N '' -f other; cat other.pub");
    let other_server = format!("repository: '{over_ssh}', secret: key, known_hosts: '* {wrong_key}'");
    project(&format!("{other_server}, sync: each-run"));
    let (stale, printed) = run(&plane, "show").await;
    assert!(printed.contains("so its last version is used") && printed.contains("second\n"), "{printed}");
    assert!(
        stale["projects"][0]["sync_failure"].as_str().unwrap().contains("SSH key is not the one"),
        "{stale}"
    );
    project(&format!("{other_server}, sync: each-run-or-fail"));
    let (failed, printed) = run(&plane, "show").await;
    assert!(failed["state"] == "failed" && printed.contains("can't be fetched"), "{printed}");
    assert!(plane.get("projects/shop/state").await.unwrap()["sync_failure"].is_string());

    // Another ref is fetched by the next run, whatever `sync` says.
    sh(&shop, &format!("git tag -am Release v1 {first}; git update-server-info"));
    let over_http = format!("http://deploy@{}/.git", serve(shop.clone(), "a-long-token").await);
    plane.apply(&secret("token", "a-long-token"));
    project(&format!("repository: '{over_http}', secret: token, ref: v1"));
    assert!(run(&plane, "show").await.1.contains(&format!("first\n{first}\n")));
    project(&format!("repository: '{over_ssh}', secret: key, ref: '{second}'"));
    plane.apply("{kind: action, name: fetch, type: sync-project, project: shop}");
    assert!(run(&plane, "fetch").await.1.contains(&format!("new version, 4: commit {second}")));
}
