//! Projects whose git server or cache is in an unusual state.

use std::fs;
use std::sync::Arc;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use crate::first_path::nodes;
use crate::tools::fabric::start;
use crate::tools::projects::{refusal, run, sh, wheel, write};
use rscaler_test_support::hosts::{Host, secret};
use rscaler_test_support::plane::Plane;

/// Leads to a server, or takes connections and never answers.
struct Relay {
    address: String,
    /// How many connections hang. `None` while it leads to the server.
    hanging: Arc<watch::Sender<Option<usize>>>,
}

impl Relay {
    async fn to(server: String) -> Relay {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let relay = Relay { address, hanging: Arc::new(watch::Sender::new(None)) };
        let hanging = Arc::clone(&relay.hanging);
        tokio::spawn(async move {
            let mut held = Vec::new();
            while let Ok((mut client, _)) = listener.accept().await {
                if hanging.borrow().is_some() {
                    held.push(client);
                    hanging.send_replace(Some(held.len()));
                } else {
                    let mut server = TcpStream::connect(&server).await.unwrap();
                    tokio::spawn(
                        async move { tokio::io::copy_bidirectional(&mut client, &mut server).await },
                    );
                }
            }
        });
        relay
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn earlier_commits_are_fetched_from_a_plain_sshd_and_a_hanging_fetch_holds_up_no_run() {
    let hosts = [Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let root = plane.path("repositories");
    write(&root, &[("shop/fabfile.py", "def show(): pass\n"), ("lib/word", "old")]);
    // Such a server sends only commits that a branch or a tag names. Neither the project's nor its submodule's is one.
    let pinned = sh(
        &root,
        "cd lib; git init -q; git add .; git commit -qm Old
         cd ../shop; git init -q; git -c protocol.file.allow=always submodule -q add ../lib; ln -s lib/word link
         git add .; git commit -qm Pinned; git rev-parse HEAD; git commit -qm Later --allow-empty
         cd ../lib; echo new >word; git commit -qam New; chmod -R a+rX ..",
    );
    let relay = Relay::to(format!("{}:{}", hosts[0].address(), hosts[0].port())).await;
    let repository = format!("ssh://{}@{}{}/shop", hosts[0].user(), relay.address, root.display());
    let project = |more: &str| {
        plane.apply(&format!("{{kind: project, name: shop, repository: '{repository}', {more}}}"))
    };
    let sync = ["projects", "sync", "shop"];

    plane.apply(&secret(
        "locked",
        &sh(&root, "ssh-keygen -qt ed25519 -a 1 -N passphrase -f locked; cat locked"),
    ));
    project("secret: locked");
    assert!(refusal(&plane, &sync).contains("has a passphrase"));
    project("secret: key, ref: mian");
    assert!(refusal(&plane, &sync).contains("has no branch, tag or commit `mian`"));
    project(&format!("secret: key, ref: '{}', sync: each-run", &pinned[..10]));
    assert!(plane.cli_ok(&sync).contains(&format!("new version, 1: commit {pinned}")));
    assert!(plane.cli_ok(&sync).contains(&format!("unchanged, at version 1: commit {pinned} (Pinned)")));
    assert_eq!(plane.cli_ok(&["projects", "cat", "shop", "./lib/word"]), "old");
    assert!(refusal(&plane, &["projects", "cat", "shop", "link"]).contains("is a link to `lib/word`"));
    let worktree = root.join("shop/lib");
    let push = ["projects", "push", "lib", worktree.to_str().unwrap(), "--with-git"];
    assert!(refusal(&plane, &push).contains("its own `.git` directory"));

    plane.apply(
        "{kind: action, name: fetch, type: sync-project, project: shop, timeout: 1h}\n---\n\
         {kind: action, name: show, type: fabric, project: shop, path: fabfile.py, tasks: [show], timeout: 14s}",
    );
    relay.hanging.send_replace(Some(0));
    start(&plane, "fetch").await;
    relay.hanging.subscribe().wait_for(|count| *count == Some(1)).await.unwrap();
    let (stale, output) = run(&plane, "show").await;
    assert!(
        stale["projects"][0]["version"] == 1 && output.contains("so its last version is used"),
        "{stale} {output}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn requirements_name_paths_as_for_pip_and_are_installed_again_if_they_were_deleted() {
    let hosts = [Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let shop = plane.path("shop");
    let version = wheel(&shop.join("wheels"));
    let fabfile = "import sys\nfrom fabric.api import task\n@task\ndef show(tag=None):\n    import greeting\n    print(greeting.WORD, sys.prefix)\n";
    let needs = format!("--no-index\n./wheels/greeting-{version}-py3-none-any.whl\n");
    write(&shop, &[("fabfile.py", fabfile), ("needs/live.txt", &needs)]);
    plane.cli_ok(&["projects", "push", "shop", shop.to_str().unwrap()]);
    plane.apply("{kind: action, name: show, type: fabric, project: shop, path: fabfile.py, tasks: [show], requirements: needs/live.txt}");
    let tasks = plane.cli_json(&["projects", "tasks", "shop"]);
    assert_eq!(tasks[0]["arguments"][0]["default"], "None", "the page would ask for it: {tasks}");
    for _ in 0..2 {
        let (_, output) = run(&plane, "show").await;
        assert!(output.contains("installing needs/live.txt"), "{output}");
        let installed = output.lines().find_map(|line| line.strip_prefix("hello "));
        let installed = installed.filter(|path| path.contains("/projects/requirements-txt-"));
        fs::remove_dir_all(installed.unwrap_or_else(|| panic!("{output}"))).unwrap();
    }
}
