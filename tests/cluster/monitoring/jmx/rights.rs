//! Readings, thread dumps and evidence become root with the sudo password of the profile.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;

use rscaler_documents::packs;
use rscaler_test_support::hosts::{Host, node, secret};
use rscaler_test_support::jvms::compile;
use rscaler_test_support::prometheus::Api;
use rscaler_test_support::sshd::{OWN_PASSWORD, Setup};
use tempfile::TempDir;
use tokio::process::{Child, Command};

use super::*;

const SHOP: &str =
    "class Shop { public static void main(String[] a) throws Exception { Thread.currentThread().join(); } }";

/// A host with a JVM of another user, which two profiles read, and with a folder that is closed to the login.
struct Scene {
    plane: Plane,
    _host: Host,
    _jvm: Child,
    folder: TempDir,
}

impl Scene {
    async fn start(rule: &str, password: &str) -> Option<Scene> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path();
        let rules =
            format!("{rule}\nDefaults logfile={}/sudo.log, loglinelen=0, !mailerpath", path.display());
        let (host, user) = Host::with_own_user(Setup::default(), &rules)?;
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
        fs::create_dir(path.join("closed")).unwrap();
        fs::set_permissions(path.join("closed"), Permissions::from_mode(0o700)).unwrap();
        fs::write(path.join("closed/large"), vec![1; 3 << 20]).unwrap();
        fs::write(path.join("Shop.java"), SHOP).unwrap();
        compile(&[path.join("Shop.java")], path, "");
        let process = format!("shop{}", path.file_name().unwrap().to_string_lossy());
        let mut java = Command::new("setpriv");
        java.args(["--reuid=daemon", "--regid=daemon", "--clear-groups", "java", "Shop", &process]);
        let jvm = java.current_dir(path).stdin(Stdio::null()).kill_on_drop(true).spawn().unwrap();

        let linux = packs::named("linux").unwrap().documents();
        let offered =
            linux.iter().find(|document| document["name"] == "disk-full").unwrap()["steps"][0]["script"]
                .as_str();
        let script = offered.unwrap().replace("$RSCALER_LABEL_mountpoint", path.to_str().unwrap()) + "env\n";
        let steps = json!([{"evidence": true, "script": script}, {"evidence": true, "script": "echo own step: $(id -un)"}]);
        let documents = [
            json!({"kind": "cluster", "name": "web"}),
            json!({"kind": "ssh-profile", "name": "ops", "user": user.name, "host_key": "accept-new", "key": {"secret": "key"},
                   "sudo_password": password}),
            json!({"kind": "jvm-profile", "name": "one", "transport": "hsperfdata", "process": process}),
            json!({"kind": "jvm-profile", "name": "two", "transport": "hsperfdata", "process": process}),
            json!({"kind": "counter", "name": "jvm", "type": "jvm", "interval": "1s", "timeout": "20s", "clusters": ["web"]}),
            json!({"kind": "counter", "name": "who", "type": "ssh", "parse": "metrics", "interval": "1s", "timeout": "20s",
                   "clusters": ["web"], "script": "echo \"user_id $(id -u)\"; echo '# NEEDS ROOT'"}),
            json!({"kind": "trigger", "name": "full", "clusters": ["web"], "expr": "never > 0", "steps": steps}),
            json!({"kind": "action", "name": "threads", "type": "jmx-invoke", "jvm": "one", "mbean": "rscaler:type=Threads",
                   "operation": "dump"}),
        ];
        let yaml: String = documents.iter().map(|document| format!("---\n{document}\n")).collect();
        let plane = Plane::start(1).await;
        plane.apply(
            &(yaml
                + &secret("key", &host.private_key())
                + &node("web01", &host, "ops")
                + "jvms: [one, two]\n"),
        );
        Some(Scene { plane, _host: host, _jvm: jvm, folder })
    }

    fn evidence(&self) -> String {
        let ran = self.plane.cli(&["triggers", "run", "full", "--host", "web01", "--wait"]);
        let shown = String::from_utf8_lossy(&[ran.stdout, ran.stderr].concat()).into_owned();
        assert!(ran.status.success() && shown.contains("own step: rscaler-test"), "{shown}");
        shown
    }

    fn sudo_log(&self) -> String {
        fs::read_to_string(self.folder.path().join("sudo.log")).unwrap_or_default()
    }

    async fn until_reading_contains(&self, text: &str) {
        until("the reason of the reading", TIMEOUT, || async {
            let check = check(&self.plane, "web01", "jvm").await.to_string();
            if check.contains(text) { Ok(()) } else { Err(check) }
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java, sudo, root"]
async fn full_sudo_with_a_password_needs_no_further_rule() {
    let Some(scene) = Scene::start("ALL=(ALL) ALL", OWN_PASSWORD).await else { return };
    Api::of_peer(&scene.plane, 0).until_found("count(jvm_threads_current) == 2").await;
    Api::of_peer(&scene.plane, 0).until_found("user_id == 0").await;
    let threads = scene.plane.cli_ok(&["run", "--node", "web01", "--action", "threads"]);
    assert!(threads.contains("Shop.main"), "{threads}");
    let evidence = scene.evidence();
    assert!(evidence.contains("/closed") && !evidence.contains(OWN_PASSWORD), "{evidence}");
    // sudo mails only about what it also logs as refused.
    let log = scene.sudo_log();
    assert!(
        !log.contains("password") && !log.contains("not allowed") && !log.contains(OWN_PASSWORD),
        "{log}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java, sudo, root"]
async fn a_wrong_password_is_tried_once_for_all_readings_and_evidence() {
    let Some(scene) = Scene::start("ALL=(ALL) ALL", "wrong").await else { return };
    scene.until_reading_contains("sudo does not accept the password").await;
    Api::of_peer(&scene.plane, 0).until_found("user_id > 0").await;
    let evidence = scene.evidence();
    assert!(evidence.contains("closed to the login"), "{evidence}");
    let attempts = until("sudo's log of the attempt", TIMEOUT, || async {
        let log = scene.sudo_log();
        Some(log.matches("incorrect password").count()).filter(|count| *count > 0).ok_or(log)
    })
    .await;
    assert_eq!(attempts, 1, "{}", scene.sudo_log());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java, sudo, root"]
async fn a_login_without_full_sudo_is_advised_a_rule_and_tries_no_command() {
    let Some(scene) = Scene::start("ALL=NOPASSWD: /usr/bin/true", OWN_PASSWORD).await else { return };
    scene.until_reading_contains("/map_files/").await;
    let evidence = scene.evidence();
    assert!(evidence.contains("closed to the login"), "{evidence}");
    let log = scene.sudo_log();
    assert!(log.lines().all(|line| line.contains("COMMAND=list")), "{log}");
}
