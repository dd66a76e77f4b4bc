//! `run --fabfile`, `--playbook` and `--puppet`, with the real tools and a real sshd.

use std::fs;

use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;
use serde_json::json;

use crate::first_path::nodes;

const FABFILE: &str = r#"
import os
from fabric.api import put, run

def deploy(target):
    put("app.conf", target + "/fabric")
    run("echo %s > %s/seen" % (" ".join(sorted(name for name in os.listdir(".") if name != "__pycache__")), target))
"#;
const PLAYBOOK: &str = "
- hosts: all
  gather_facts: false
  tasks:
    - copy: {src: app.conf, dest: '{{ target }}/ansible'}
";
const MANIFEST: &str = r#"file { "${facts['target']}/puppet": content => file('app/app.conf') }"#;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients"]
async fn each_tool_runs_a_local_script_with_its_files_and_leaves_no_object() {
    let host =
        Host::start_as(Setup { config: vec!["Subsystem sftp internal-sftp".into()], ..Setup::default() });
    let plane = Plane::start(1).await;
    plane.apply(&nodes(std::slice::from_ref(&host)));
    let objects = plane.cli_ok(&["get", "all", "-o", "yaml"]);
    let checkout = tempfile::tempdir().unwrap();
    fs::create_dir_all(checkout.path().join("modules/app/files")).unwrap();
    for (path, content) in [
        ("fabfile.py", FABFILE),
        ("site.yml", PLAYBOOK),
        ("site.pp", MANIFEST),
        ("app.conf", "workers: 4\n"),
        ("modules/app/files/app.conf", "workers: 4\n"),
        (".gitignore", ".env\n"),
        (".env", "PASSWORD=private\n"),
    ] {
        fs::write(checkout.path().join(path), content).unwrap();
    }
    let target = host.dir().display();
    for (tool, arguments) in [
        ("fabric", format!("--fabfile fabfile.py deploy:{target}")),
        ("ansible", format!("--playbook site.yml --set variables.target={target}")),
        ("puppet", format!("--puppet site.pp --set sudo=false --set facts.target={target}")),
    ] {
        let mut run = plane.cli_command(&["run", "--cluster", "web"]);
        let ran = run.args(arguments.split(' ')).current_dir(checkout.path()).output().unwrap();
        let printed = String::from_utf8_lossy(&ran.stderr);
        assert!(ran.status.success(), "{tool}: {printed}{}", String::from_utf8_lossy(&ran.stdout));
        assert!(
            printed.contains("6 files from ") && printed.contains("left out what Git ignores: .env."),
            "{printed}"
        );
        assert_eq!(host.read(tool).unwrap(), "workers: 4\n");
    }
    assert_eq!(host.read("seen").unwrap(), ".gitignore app.conf fabfile.py modules site.pp site.yml\n");
    assert_eq!(plane.cli_ok(&["get", "all", "-o", "yaml"]), objects);
    assert_eq!(plane.get("projects/local-files/content").await.unwrap_err().0, 404);
    assert_eq!(plane.post("runs/1/retry", json!({})).await.unwrap_err().0, 409);
}
