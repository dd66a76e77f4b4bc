use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use rscaler_sandbox::python;
use serde_json::{Value, json};

use super::Home;
use crate::first_path::nodes;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;

const INI: &str = r#"
; Hosts before the first section are in no group.
lone.example.org:2201 color=red#a comment
[web]   # a comment
web[08:10].example.org rack="r 1"
[a:b]-front[1:5:2] ansible_user=front
[db]
db01 ansible_host=10.0.0.5 ansible_port="2203" level=host
[fd00::5]:2204
web09.example.org:9
[prod:children]
web
eu
[eu:children]
db
[prod:vars]
level = prod
ansible_user=prod
color='blue' # a comment
[db:vars]
level=db
tie=db
[web:vars]
tie=web   # is part of the value
level=web
[first]
web10.example.org
[first:vars]
ansible_group_priority=5
color=green
[all:vars]
ansible_user=everybody
level=all
"#;

const YAML: &str = r#"
all:
  vars: &common {ansible_user: everybody, level: all}
  hosts:
    lone: {ansible_host: 10.0.1.1}
  children:
    web:
      hosts:
        web[1:2]:2201:
        web3: {<<: *common, color: red}
      vars: {level: web, tie: web, ansible_group_priority: 2, list: [
    1, 2
]}
    zone:
      vars: {tie: zone, color: ~}
      hosts: web1
      children:
        db:
          hosts:
            db01: {level: first}
            db01: {ansible_port: 2203}
other:
  children:
    db:
      vars: {ansible_user: dba}
"#;

/// The environment with Ansible. A peer installs it for its first playbook.
pub(crate) async fn ansible_environment() -> PathBuf {
    let find = || {
        let environments =
            std::fs::read_dir(python::home().unwrap()).ok()?.map(|entry| entry.unwrap().path());
        let mut complete =
            environments.filter(|path| path.file_name().unwrap().as_encoded_bytes().starts_with(b"ansible-"));
        complete.find(|path| path.join("bin/ansible-inventory").exists())
    };
    if find().is_none() {
        let hosts = [Host::start()];
        let plane = Plane::start(1).await;
        plane.apply(&nodes(&hosts));
        let playbook = "- {hosts: all, gather_facts: false, tasks: [{debug: {msg: installed}}]}";
        plane.apply(&format!(
            "{{kind: action, name: install, type: ansible, timeout: 10m, playbook: '{playbook}'}}"
        ));
        plane.cli_ok(&["run", "--cluster", "web", "--action", "install"]);
    }
    find().unwrap()
}

/// The hosts of a group in the output of `ansible-inventory --list`, with those of its children.
fn members<'a>(listed: &'a Value, group: &str) -> BTreeSet<&'a str> {
    let names = |field: &str| {
        listed[group][field].as_array().into_iter().flatten().map(|name| name.as_str().unwrap())
    };
    names("hosts").chain(names("children").flat_map(|child| members(listed, child))).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv"]
async fn hosts_groups_and_variables_are_those_of_ansible() {
    let environment = ansible_environment().await;
    let home = Home::new();
    home.write("site/hosts", INI)
        .write("site/group_vars/all.yml", "tie: all-file\nrack: none\n")
        .write("site/group_vars/all.yaml", "rack: never read\n")
        .write("site/group_vars/eu/1.yml", "ansible_user: one\nlevel: eu-file\n")
        .write("site/group_vars/eu/2/more", "ansible_user: two\n")
        .write("site/group_vars/eu/3.txt", "ansible_user: never read\n")
        .write(
            "site/host_vars/web08.example.org.json",
            "{\n\t\"ansible_host\": \"10.0.0.8\", \"rack\": \"r8\"\n}",
        )
        .write("plain/hosts", INI)
        .write("hosts.yml", YAML)
        .write("many/1", YAML)
        .write("many/2.ini", "[db]\ndb02 level=second\n[web:vars]\nlevel=later\n")
        .write("many/notes.md", "not an inventory\n")
        .write("many/group_vars/db", "color: inventory\ntie: inventory\n")
        .write("play/group_vars/all", "color: play\nlevel: play\n")
        .write("play/group_vars/zone", "tie: play\n");
    for (arguments, count) in
        [("site/hosts", 12), ("plain/hosts", 12), ("hosts.yml", 5), ("many --playbook-dir play", 6)]
    {
        let mut ansible = home.command(python::interpreter(&environment));
        ansible
            .arg(environment.join("bin/ansible-inventory"))
            .args(["--list", "-i"])
            .args(arguments.split(' '));
        let output = ansible.env("LC_ALL", "C.UTF-8").output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let listed: Value = serde_json::from_slice(&output.stdout).unwrap();
        let imported = home.import(&format!("ansible-inventory {arguments} --labels level,tie,color,rack"));
        let hosts = members(&listed, "all");
        assert_eq!((hosts.len(), imported.names("node").len()), (count, count), "{arguments}: {output:?}");
        for host in hosts {
            let text = |name: &str| match &listed["_meta"]["hostvars"][host][name] {
                Value::Null => None,
                Value::String(text) => Some(text.clone()),
                other => Some(other.to_string()),
            };
            let node = host.replace(':', "-");
            let address = text("ansible_host").unwrap_or(host.into());
            let port = text("ansible_port").unwrap_or("22".into());
            assert_eq!(
                imported.route(&node),
                format!("{}@{address}:{port}", text("ansible_user").unwrap()),
                "{arguments}"
            );
            let groups = listed
                .as_object()
                .unwrap()
                .keys()
                .filter(|name| !["all", "ungrouped"].contains(&name.as_str()));
            let groups = groups.filter(|group| members(&listed, group).contains(host));
            let labels = ["level", "tie", "color", "rack"]
                .into_iter()
                .filter_map(|name| Some((name.to_string(), text(name)?)));
            let labels: Value =
                labels.chain(groups.map(|group| (format!("group.{group}"), "true".to_string()))).collect();
            assert_eq!(imported.get("node", &node)["labels"], labels, "{arguments}: {host}");
        }
    }
}

#[test]
fn the_cluster_is_the_first_innermost_group() {
    let home = Home::new();
    home.write("hosts", "lone\n[prod]\nweb01\n[Web]\nweb01\n[eu]\nweb01\n[prod:children]\nWeb\n");
    let imported = home.import("ansible-inventory hosts");
    assert_eq!(imported.get("node", "lone")["cluster"], "ungrouped");
    assert_eq!(imported.get("node", "web01")["cluster"], "web");
    imported.assert_printed(&["web01: it is in several groups", "no user is named, so your own user"]);
}

#[test]
fn passwords_are_named_but_not_printed() {
    let home = Home::new();
    home.write(
        "hosts",
        "[web]
         web[1:2] ansible_password=hunter2a db_pass=hunter2b url=pg://app:hunter2c@db copy='{{ db_pass }}' role=front
         web3 ansible_password=hunter2d ansible_private_key_file='{{ lookup(\"pipe\", \"touch ran\") }}'
         [db]\ndb1\n[all:vars]\nansible_user=ops\nansible_become_pass={{ vault_sudo }}\n",
    )
    .write("group_vars/web/vault.yml", "$ANSIBLE_VAULT;1.1;AES256\n6162\n")
    .write("group_vars/db.yml", "root: hunter2e\nansible_password: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  6364\n");
    assert_eq!(
        home.import("ansible-inventory hosts").get("node", "web1")["labels"],
        json!({"group.web": "true"})
    );
    let imported = home.import("ansible-inventory hosts --labels db_pass,url,copy,role");
    imported.assert_hides("hunter2");
    assert_eq!(imported.get("node", "web1")["labels"], json!({"group.web": "true", "role": "front"}));
    assert_eq!(imported.profile_of("web1"), imported.profile_of("web2"));
    assert_eq!(imported.source("web1", "password"), "# asks for ansible_password of hosts:2");
    assert_eq!(imported.source("web3", "password"), "# asks for ansible_password of hosts:3");
    assert_eq!(imported.source("web3", "key"), "< FILE   # ansible_private_key_file of hosts:3");
    assert_eq!(imported.source("db1", "password"), "# asks for ansible_password of group_vars/db.yml:2");
    assert_ne!(
        imported.profile_of("web1")["sudo_password"],
        imported.profile_of("db1")["sudo_password"],
        "other vaults"
    );
    imported.assert_printed(&[
        "label db_pass, label url: it may be a secret",
        "vault.yml: it is encrypted",
        "root: this variable is not imported as a label",
    ]);
    assert!(!home.path("ran").exists());
}

#[test]
fn connections_follow_templates_and_options_of_ssh() {
    let home = Home::new();
    home.write(
        "hosts",
        "gate ansible_host=10.0.0.1 ansible_ssh_user=old
         app ansible_host='{{ inventory_hostname }}.{{domain}}'
         far ansible_ssh_common_args='-o ProxyCommand=\"ssh -W %h:%p -q -p 2022 jump@edge\"'
         clever ansible_host='{{ domain | upper }}'
         selfish ansible_host='{{ ansible_host }}'
         windows ansible_connection=winrm ANSIBLE_PORT=1
         noted ansible_user='ops # who'
         [all:vars]\ndomain=example.org\nansible_user=ops\nansible_become=true
         ansible_ssh_common_args='-o ForwardAgent=yes -o ProxyJump=10.0.0.1'\n",
    );
    let imported = home.import("ansible-inventory hosts");
    assert_eq!(imported.names("node"), ["gate", "app", "edge", "far"]);
    assert_eq!(imported.route("app"), "ops@app.example.org:22 via old@10.0.0.1:22");
    assert_eq!(imported.route("far"), "ops@far:22 via jump@edge:2022");
    imported.assert_printed(&[
        "clever: ansible_host of hosts:4: it has a template",
        "selfish: ansible_host of hosts:5: its template refers to itself",
        "windows: its connection is `winrm`",
        "noted: Ansible takes the comment after ansible_user for a part of it",
        "ANSIBLE_PORT, ansible_become: this setting of Ansible is not imported",
        "forwardagent: this option of ssh is not imported",
    ]);
}

#[test]
fn dynamic_inventories_are_not_run() {
    let home = Home::new();
    home.write("all/hosts", "web01\n")
        .write("all/cloud.yml", "plugin: example.cloud\n")
        .write("all/script", "#!/bin/sh\ntouch ran\n");
    std::fs::set_permissions(home.path("all/script"), std::fs::Permissions::from_mode(0o755)).unwrap();
    let imported = home.import("ansible-inventory all");
    assert_eq!(imported.names("node"), ["web01"]);
    imported.assert_printed(&["all/cloud.yml, all/script: a dynamic inventory is not run"]);
    assert!(!home.path("ran").exists());
}

#[test]
fn mistakes_and_excess_are_named_with_their_line() {
    let home = Home::new();
    let laughs: String =
        (1..30).map(|level| format!("g{level}: &g{level} [*g{0}, *g{0}]\n", level - 1)).collect();
    let chain: String = (0..40).map(|level| format!("[g{level}:children]\ng{}\n", level + 1)).collect();
    for (inventory, why) in [
        ("web ansible_password=hunter2 hunter2\n", "hosts:1: after the host, write `name=value`"),
        ("web ansible_password='hunter2\n", "hosts:1: a quote is not closed"),
        ("[web]\nansible_password=hunter2\n", "hosts:2: a line begins with a host"),
        ("[web servers]\n", "hosts:1: a section is"),
        ("[web:children]\nweb01\n", "hosts:2: there is no group web01"),
        ("[a:children]\nb\n[b:children]\na\n", "form a loop"),
        (&format!("{chain}[g40]\n"), "more than 32 deep"),
        ("web[01:100]\n", "hosts:1: a range with leading zeros"),
        ("web[1-9]\n", "hosts:1: write a range like"),
        ("web[9:1]\n", "hosts:1: the range ends before it begins"),
        ("web[0:99999999999]\n", "hosts:1: the range has more than 15000 hosts"),
        ("r[0:999]w[0:999]\n", "hosts:1: the range has more than 15000 hosts"),
        ("a[1:9000]\nb[1:9000]\n", "hosts:2: an import takes at most 15000 hosts"),
        ("web:\n  hosts:\n    - web01\n", "hosts:2: write each entry as `name:`"),
        ("web:\n  hosts: {a\n", "hosts: this is not YAML"),
        (&format!("g0: &g0 x\n{laughs}"), "values, with those of its aliases"),
        (&format!("web: {}", "[".repeat(1 << 20)), "hosts:1: it is nested more than 100 deep"),
        ("{\"_meta\": {\"hostvars\": {}}}", "add `--yaml`"),
    ] {
        let printed = home.write("hosts", inventory).refusal("ansible-inventory hosts");
        assert!(printed.contains(why) && !printed.contains("hunter2"), "{why}: {printed}");
    }
}
