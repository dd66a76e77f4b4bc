//! Puppet manifests are applied to hosts, and the result is true.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::first_path::nodes;
use crate::tools::ansible::results;
use crate::tools::fabric::{all_ended, start};
use rscaler_test_support::hosts::{Host, node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::{OWN_PASSWORD, Setup};
use rscaler_test_support::wait::until;

const TIMEOUT: Duration = Duration::from_secs(300);

/// Applies a manifest to `web00`, and returns the task and its output.
async fn apply(plane: &Plane, name: &str, options: Value) -> (Value, String) {
    let mut action = json!({"kind": "action", "name": name, "type": "puppet", "sudo": false});
    action.as_object_mut().unwrap().extend(options.as_object().unwrap().clone());
    plane.apply(&action.to_string());
    let run = plane.post("nodes/web00/run", json!({ "action": name })).await.unwrap()["run"].clone();
    let task = until("puppet to end", TIMEOUT, || async {
        let task = plane.get(&format!("tasks?run={run}")).await.unwrap()["items"][0].clone();
        if task["finished"].is_string() { Ok(task) } else { Err(task) }
    })
    .await;
    let output = plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);
    (task, output)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn a_manifest_is_applied_and_its_failures_are_reported() {
    let hosts = [Host::start(), Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let file = plane.path("motd");
    let manifest = format!("file {{ '{}': content => \"role ${{facts['role']}}\\n\" }}", file.display());
    let options = json!({"manifest": manifest, "facts": {"role": "web"}});

    let mut noop = options.clone();
    noop["noop"] = json!(true);
    let (task, output) = apply(&plane, "look", noop).await;
    assert_eq!(task["state"], "succeeded", "{output}");
    assert!(!file.exists(), "{output}");

    std::fs::write(&file, "old password\n").unwrap();
    let (task, output) = apply(&plane, "motd", options).await;
    assert_eq!(task["state"], "succeeded", "{output}");
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "role web\n", "{output}");
    let results = results(&plane, &task);
    assert_eq!(results[0]["status"], "changed", "{results:?}");
    assert_eq!(results[0]["subject"], format!("File[{}]", file.display()));
    assert!(!output.contains("rscaler-report") && !output.contains("warning:"), "{output}");
    assert!(!format!("{output} {results:?}").contains("old password"), "{output} {results:?}");

    let failing = "exec { '/bin/false': }\nnotify { 'reached': }";
    let (task, output) = apply(&plane, "fails", json!({ "manifest": failing })).await;
    assert_eq!((&task["state"], &task["exit_code"]), (&json!("failed"), &json!(4)), "{output}");
    let (task, _) = apply(&plane, "broken", json!({"manifest": "file { 'x' content => }"})).await;
    let reason = task["reason"].as_str().unwrap();
    assert!(reason.starts_with("Nothing was changed: ") && reason.contains("manifest.pp:1"), "{reason}");

    apply_a_site(&plane, &hosts).await;
}

/// Applies a manifest with a module and Hiera data to both hosts, and again to the first one.
async fn apply_a_site(plane: &Plane, hosts: &[Host; 2]) {
    let fixtures = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/puppet");
    let module = Command::new("tar").args(["-cz", "-C", fixtures, "banner"]).output().unwrap().stdout;
    let site = json!({"kind": "action", "name": "site", "type": "puppet", "sudo": false, "timeout": "5m", "diff": true,
                      "manifest": include_str!("../../fixtures/puppet/site.pp"),
                      "modules": ["banner.tar.gz"], "hiera": "common.yaml", "facts": {"role": "web"}});
    let documents = json!([
        {"kind": "file", "name": "banner.tar.gz", "content_base64": STANDARD.encode(module)},
        {"kind": "file", "name": "common.yaml", "content": include_str!("../../fixtures/puppet/common.yaml")},
        site,
    ]);
    plane.post("apply", documents).await.unwrap();
    for host in hosts {
        host.write("role", "spare\n");
        host.write("password", "old\n");
    }
    let output = |task: &Value| plane.cli_ok(&["tasks", "output", &task["id"].to_string()]);

    // Both hosts are this machine, so their runs must not overlap.
    let run = start(plane, "site").await;
    until("one run to wait for the other", TIMEOUT, || async {
        let tasks = plane.get(&format!("tasks?run={run}")).await.unwrap();
        let printed: String = tasks["items"].as_array().unwrap().iter().map(output).collect();
        let begun = hosts.iter().filter_map(|host| host.read("begun")).count();
        assert!(begun < 2 && tasks["items"][0]["finished"].is_null(), "{printed}");
        if begun == 1 && printed.contains("Waiting for another run") { Ok(()) } else { Err(printed) }
    })
    .await;
    hosts.iter().for_each(|host| host.write("go", ""));
    for task in all_ended(plane, &run).await {
        let output = output(&task);
        let results = results(plane, &task);
        assert_eq!(task["state"], "succeeded", "{output}");
        let mut diffs = results.iter().filter_map(|result| result["diff"].as_str());
        assert!(diffs.any(|diff| diff.contains("-spare\n+web")), "{results:?}");
        assert!(!format!("{output} {results:?}").contains("s3cret"), "{output} {results:?}");
    }

    let (task, output) = apply(plane, "site", site).await;
    assert_eq!(task["state"], "succeeded", "{output}");
    assert_eq!(results(plane, &task), [json!({"subject": "resources", "status": "unchanged", "count": 5})]);
    for host in hosts {
        let made = ["banner", "password", "reloads"].map(|file| host.read(file).unwrap());
        assert_eq!(made, ["Hello from Hiera, from a fact of the module\n", "s3cret-Word\n", "reloaded\n"]);
        let module = host.read("begun").unwrap();
        let directory = module.strip_suffix("/modules/banner\n").unwrap();
        assert!(!Path::new(directory).exists(), "{directory} is left");
        assert!(!host.dir().join("home/.puppet").exists());
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn puppet_runs_as_root_through_sudo_with_a_password() {
    let Some((host, user)) = Host::with_own_user(Setup::default(), "ALL=(ALL:ALL) ALL") else { return };
    let plane = Plane::start(1).await;
    let documents = [
        "---\nkind: cluster\nname: web\n".to_string(),
        secret("key", &host.private_key()),
        format!("---\n{}\n", json!({"kind": "secret", "name": "sudo", "value": OWN_PASSWORD})),
        profile("own", &user.name, "key: {secret: key}\nsudo_password: {secret: sudo}"),
        node("web00", &host, "own"),
    ];
    plane.apply(&documents.concat());
    let file = user.home.join("who");
    let manifest = format!("exec {{ '/bin/sh -c \"id -u >{}\"': }}", file.display());
    let (task, output) = apply(&plane, "who", json!({"manifest": manifest, "sudo": true})).await;
    assert_eq!(task["state"], "succeeded", "{output}");
    assert_eq!(std::fs::read_to_string(file).unwrap(), "0\n");
}

/// The host has its own copy of this machine's system files, from which Puppet is removed.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv, puppet, clients, sudo"]
async fn puppet_is_installed_if_it_is_missing_and_the_action_allows_it() {
    if !rustix::process::geteuid().is_root() || !Path::new("/var/lib/dpkg/info/puppet-agent.list").exists() {
        return eprintln!("skipped: it takes root, and Debian's package puppet-agent");
    }
    let changes = tempfile::tempdir().unwrap();
    let script = r#"set -e
        mount -t tmpfs tmpfs "$0"
        for name in usr var etc; do
            mkdir "$0/$name" "$0/$name.work"
            mount -t overlay overlay -o "lowerdir=/$name,upperdir=$0/$name,workdir=$0/$name.work" "/$name"
        done
        mount -t tmpfs tmpfs /run && mkdir /run/sshd
        # Logins must not run the start-up file of this machine.
        [ ! -f ~root/.bashrc ] || mount --bind /dev/null ~root/.bashrc
        dpkg --remove --force-depends --no-triggers puppet-agent >/dev/null
        exec "$@""#;
    let wrapper =
        ["unshare", "-m", "--propagation", "private", "sh", "-c", script, changes.path().to_str().unwrap()];
    let hosts = [Host::start_as(Setup { wrapper: wrapper.map(String::from).to_vec(), ..Setup::default() })];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    let manifest = "notify { 'hello': }";
    let (task, output) = apply(&plane, "strict", json!({"manifest": manifest, "install": false})).await;
    assert!(task["reason"].as_str().unwrap().contains("does not allow to install it"), "{task} {output}");
    let (task, output) = apply(&plane, "hello", json!({ "manifest": manifest })).await;
    assert!(
        task["state"] == "succeeded" && output.contains("Installing Puppet with apt-get"),
        "{task} {output}"
    );
}
