//! What a playbook finds on the peer: Ansible's own programs, packages for its filters, and passwords for other nodes.

use serde_json::json;

use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::{OWN_PASSWORD, Setup};

const PLAYBOOK: &str = r#"
- hosts: all
  gather_facts: false
  tasks:
    - command: ansible all -i web02, -m raw -a 'echo nested-$((1+1))'
      delegate_to: localhost
      register: nested
    - command: python -c 'import jmespath, netaddr'
      delegate_to: localhost
    - raw: id -u
      become: true
      delegate_to: web02
      register: delegated
    - assert:
        that:
          - "'nested-2' in nested.stdout"
          - delegated.stdout | trim == '0'
          - hostvars.web02.ansible_become_password is undefined
"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, clients, sudo"]
async fn a_playbook_starts_ansible_and_becomes_root_on_a_node_outside_its_step() {
    let Some((host, user)) = Host::with_own_user(Setup::default(), "ALL=(ALL:ALL) ALL") else { return };
    let plane = Plane::start(1).await;
    let documents = [
        "---\nkind: cluster\nname: web\n".to_string(),
        secret("key", &host.private_key()),
        format!("---\n{}\n", json!({"kind": "secret", "name": "sudo", "value": OWN_PASSWORD})),
        profile("without", &user.name, "key: {secret: key}"),
        profile("with", &user.name, "key: {secret: key}\nsudo_password: {secret: sudo}"),
        node("web01", &host, "without"),
        node("web02", &host, "with"),
        format!(
            "---\n{}\n",
            json!({"kind": "action", "name": "work", "type": "ansible", "playbook": PLAYBOOK, "timeout": "5m"})
        ),
    ];
    plane.apply(&documents.concat());
    let output = plane.cli_ok(&["run", "--node", "web01", "--action", "work"]);
    assert!(output.contains("All assertions passed"), "{output}");
}
