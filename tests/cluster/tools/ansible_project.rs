//! An Ansible project does the same through rscaler as with `ansible-playbook` alone.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use crate::first_path::nodes;
use crate::tools::alone::{checkout, ssh_options, succeed, take_arrived};
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;

/// Runs the command line, and returns whether it succeeded and all that it printed.
pub(crate) fn run_cli(plane: &Plane, arguments: &[&str]) -> (bool, String) {
    let ended = plane.cli(arguments);
    (ended.status.success(), String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned())
}

/// A program of the Ansible that the peers have installed.
fn program(python: &Path, name: &str, directory: &Path) -> Command {
    let mut command = Command::new(python);
    command.arg(python.with_file_name(name)).current_dir(directory).env_clear();
    command.env("PATH", "/usr/bin:/bin").env("LC_ALL", "C.UTF-8").env("HOME", directory.parent().unwrap());
    command
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_project_does_what_it_does_alone() {
    let setup = || Setup { config: vec!["Subsystem sftp internal-sftp".into()], ..Setup::default() };
    let hosts = [setup(), setup(), setup()].map(Host::start_as);
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let shop = checkout(&plane, "ansible/shop");
    // The first host has another name here than its node. The last one is no target.
    let listed = [("front", "shop-a"), ("back", "web01"), ("spare", "web02")].into_iter().zip(&hosts).map(
        |((group, name), host)| {
            format!("[{group}]\n{name} ansible_host={} ansible_port={}\n", host.address(), host.port())
        },
    );
    fs::write(shop.join("inventory/hosts"), listed.collect::<String>()).unwrap();
    // What was installed for another run of this test must not count.
    fs::write(shop.join("greeter/unique"), rand::random::<u64>().to_string()).unwrap();
    succeed(Command::new("tar").args(["-czf", "greeter.tar.gz", "greeter"]).current_dir(&shop));
    plane.cli_ok(&["projects", "push", "shop", shop.to_str().unwrap()]);
    let documents = json!([
        {"kind": "secret", "name": "vault", "value": "sesame\n"},
        {"kind": "action", "name": "site", "type": "ansible", "project": "shop", "path": "plays/site.yml", "timeout": "10m",
         "variables": {"release": "{{ 2 + 3 }}.0"}, "vault_password": {"secret": "vault"}},
        {"kind": "action", "name": "sync", "type": "ansible", "project": "shop", "path": "plays/sync.yml",
         "vault_password": {"secret": "vault"}},
    ]);
    plane.post("apply", documents).await.unwrap();

    let (is_ok, output) = run_cli(&plane, &["run", "--node", "web00,web01", "--action", "site"]);
    assert!(is_ok && output.contains("installing requirements.yml"), "{output}");
    assert!(!output.contains("-: ") && !output.contains("WARNING"), "{output}");
    let ours = hosts.each_ref().map(take_arrived);
    assert!(ours[0]["app.conf"].contains("values = swordfish 5.0 5.0"), "{ours:?}");
    assert_eq!(ours[2].keys().collect::<Vec<_>>(), ["shop-a", "web01"]);

    let python =
        output.lines().find_map(|line| line.trim().strip_prefix("ansible_playbook_python: ")).unwrap();
    let python = PathBuf::from(python);
    fs::write(plane.path(".no-such-file"), "sesame\n").unwrap();
    succeed(program(&python, "ansible-galaxy", &shop).args(["install", "-r", "requirements.yml"]));
    let options = ssh_options(&plane, &hosts[0]).join(" ");
    let mut alone = program(&python, "ansible-playbook", &shop);
    alone.args(["plays/site.yml", "--limit=shop-a,web01,localhost", "-e", r#"{"release": "{{ 2 + 3 }}.0"}"#]);
    succeed(alone.env("ANSIBLE_SSH_ARGS", &options).env("SSH_OPTIONS", &options));
    assert_eq!(ours, hosts.each_ref().map(take_arrived));

    let (is_ok, output) = run_cli(&plane, &["run", "--cluster", "web", "--action", "sync"]);
    assert!(is_ok && take_arrived(&hosts[0]).contains_key("main.yml"), "{output}");

    // The next version has the same requirements, and a mistake that a run would find only after it has changed hosts.
    for made in ["built", "downloaded"] {
        fs::remove_dir_all(shop.join(made)).unwrap();
    }
    fs::write(shop.join("plays/roles/app/templates/app.conf.j2"), "port = 80\n{% if port }\n").unwrap();
    plane.cli_ok(&["projects", "push", "shop", shop.to_str().unwrap()]);
    let (is_ok, output) = run_cli(&plane, &["actions", "test", "site"]);
    assert!(!is_ok && output.contains("failed: plays/roles/app/templates/app.conf.j2:2: "), "{output}");
    assert!(!output.contains("installing"), "{output}");
    assert!(hosts.iter().all(|host| take_arrived(host).is_empty()));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn an_archive_and_the_nodes_add_to_a_playbook_and_replace_nothing() {
    let plane = Plane::start(1).await;
    let mut archive = tar::Builder::new(Vec::new());
    for (path, text) in [
        ("ansible.cfg", "[defaults]\ninventory = hosts\ninterpreter_python = /own\n"),
        ("hosts", "[web]\n[app:children]\nweb\n"),
        ("site.yml", "- {hosts: all, tasks: [{fail: {msg: it is the old one}}]}\n"),
        ("tasks/main.yml", "- set_fact: {word: plum}\n"),
        ("group_vars/app.yml", "cluster: own\n"),
        ("group_vars/db.yml", include_str!("../../fixtures/ansible/shop/plays/group_vars/unused.yml")),
    ] {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(0o644);
        archive.append_data(&mut header, path, text.as_bytes()).unwrap();
    }
    let playbook = "
- hosts: app
  gather_facts: false
  tasks:
    - import_tasks: tasks/main.yml
    - meta: refresh_inventory
    - assert:
        that:
          - word == 'plum' and lookup('config', 'INTERPRETER_PYTHON') == '/own'
          - cluster == 'own' and labels.role == 'front' and hostname is undefined
          - ansible_play_hosts_all == ['one'] and groups.app == ['one', 'two'] and groups.db == ['three']
          - hostvars.two.ansible_host == '127.0.0.3' and groups.all == ['one', 'two']
";
    // No task connects to a node.
    let node = |name: &str, cluster: &str| {
        json!({"kind": "node", "name": name, "cluster": cluster, "hostname": format!("127.0.0.{}", name.len()), "port": 1, "ssh_profile": "ops",
               "labels": {"role": "front"}})
    };
    let action = |name: &str, tags: &[&str]| {
        json!({"kind": "action", "name": name, "type": "ansible", "playbook": {"file": "site.yml"}, "files": ["shop.tar"],
               "tags": tags, "timeout": "10m"})
    };
    let documents = json!([
        {"kind": "secret", "name": "password", "value": "unused"},
        {"kind": "ssh-profile", "name": "ops", "user": "ops", "password": {"secret": "password"}},
        {"kind": "cluster", "name": "web"}, {"kind": "cluster", "name": "db"},
        node("one", "web"), node("two", "web"), node("three", "db"),
        {"kind": "file", "name": "site.yml", "content": playbook},
        {"kind": "file", "name": "shop.tar", "content_base64": STANDARD.encode(archive.into_inner().unwrap())},
        action("site", &[]), action("nothing", &["other"]),
    ]);
    plane.post("apply", documents).await.unwrap();

    let (is_ok, output) = run_cli(&plane, &["run", "--node", "one", "--action", "site"]);
    assert!(is_ok && output.contains("All assertions passed"), "{output}");
    assert!(output.contains("site.yml of shop.tar is not used"), "{output}");
    let (is_ok, output) = run_cli(&plane, &["run", "--node", "one", "--action", "nothing"]);
    assert!(is_ok && !output.contains("assertions"), "{output}");
}
