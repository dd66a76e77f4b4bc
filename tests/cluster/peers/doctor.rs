//! `rscaler doctor`, with real peers that have real problems.

use std::fs;
use std::process::{Command, Output};

use serde_json::{Value, json};

use rscaler_test_support::plane::{Plane, STARTING, binary, free_address};
use rscaler_test_support::wait::until;

/// The exit status and the findings.
#[derive(Debug)]
struct Report(Option<i32>, Vec<Value>);

impl Report {
    fn of(output: &Output) -> Report {
        let report: Value =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{error}: {output:?}"));
        let findings = report["findings"].as_array().unwrap().clone();
        for finding in findings.iter().filter(|one| one["status"] == "warning" || one["status"] == "failed") {
            assert!(finding["advice"].is_string(), "it does not say what to do: {finding}");
        }
        Report(output.status.code(), findings)
    }

    fn has(&self, check: &str, status: &str, text: &str) -> bool {
        let fits =
            |one: &Value| one["check"] == check && one["status"] == status && one.to_string().contains(text);
        self.1.iter().any(fits)
    }

    #[track_caller]
    fn expect(&self, findings: &[(&str, &str, &str)]) {
        for (check, status, text) in findings {
            assert!(self.has(check, status, text), "no {check}, {status}, `{text}` in {:#}", json!(self.1));
        }
    }
}

fn doctor(plane: &Plane) -> Report {
    Report::of(&plane.cli(&["doctor", "-o", "json"]))
}

/// Repeats the doctor until it reports this finding.
async fn until_reported(plane: &Plane, check: &str, status: &str, text: &str) -> Report {
    until(text, STARTING, || async {
        let report = doctor(plane);
        if report.has(check, status, text) { Ok(report) } else { Err(report) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv"]
async fn each_peer_examines_its_own_machine() {
    let mut plane = Plane::start(1).await;
    plane.environment.push(("RSCALER_SERVER_JAVA_HOME".to_string(), "none".to_string()));
    plane.join().await;
    plane.voters(2).await;
    fs::create_dir(plane.peers[1].data.join("state.damaged-1")).unwrap();

    let report = until_reported(&plane, "java", "ok", "turned off").await;
    report.expect(&[
        ("peers", "warning", "with 2 of at least 3 voters"),
        ("clocks", "ok", "this machine's"),
        ("disks", "warning", "p2/state.damaged-"),
        ("memory", "ok", "once the retention is full"),
        ("versions", "ok", "on p1, p2"),
        ("certificates", "ok", "plain HTTP"),
        ("java", "ok", "starts"),
        ("python", "ok", "Python 3"),
        ("confinement", "ok", "their own namespaces"),
        ("receivers", "ok", "there are none"),
        ("checks", "ok", "no reading"),
    ]);
    assert_eq!(report.0, Some(0), "warnings are no failure: {report:?}");
    let strict = plane.cli(&["doctor", "--strict"]);
    let printed = String::from_utf8_lossy(&strict.stdout);
    assert!(strict.status.code() == Some(1) && printed.contains("p1, p2: Python 3"), "{printed}");

    let viewer = plane.post("tokens", json!({"name": "viewer", "role": "viewer"})).await.unwrap();
    let mut as_viewer = plane.cli_command(&["doctor", "-o", "json"]);
    let as_viewer = as_viewer.env("RSCALER_TOKEN", viewer["token"].as_str().unwrap()).output().unwrap();
    Report::of(&as_viewer).expect(&[("java", "skipped", "more rights"), ("checks", "ok", "no reading")]);
    assert_eq!(plane.get("peers/9/diagnosis").await.unwrap_err().0, 404);

    // It is needed most when there is no leader.
    let leader = plane.leader().await;
    plane.peers[leader].kill();
    let report = until_reported(&plane, "peers", "failed", "voters that run: 1 of 2").await;
    report.expect(&[("python", "ok", "Python 3"), ("checks", "skipped", "no leader")]);
    let down = report.1.iter().filter(|finding| finding["message"] == "is down or out of reach");
    assert_eq!(down.map(|finding| &finding["peer"]).collect::<Vec<_>>(), [&json!(plane.peers[leader].name)]);
    assert_eq!(report.0, Some(1));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv"]
async fn a_peer_that_has_just_frozen_is_reported_as_down() {
    let off = [("RSCALER_SERVER_JAVA_HOME", "none"), ("RSCALER_SERVER_PYTHON", "none")];
    let plane = Plane::start_with(3, &off).await;
    // The command line asks the first peer.
    let frozen = if plane.leader().await == 2 { 1 } else { 2 };
    plane.peers[frozen].signal(rustix::process::Signal::STOP);
    doctor(&plane)
        .expect(&[("peers", "failed", "is down or out of reach"), ("peers", "ok", "2 of 3 are alive")]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv"]
async fn work_that_cannot_succeed_is_reported_and_no_message_is_sent() {
    let plane =
        Plane::start_with(1, &[("RSCALER_SERVER_JAVA_HOME", "none"), ("RSCALER_SERVER_PYTHON", "none")])
            .await;
    let closed = free_address();
    let port = closed.rsplit_once(':').unwrap().1;
    plane.apply(&format!(
        "{{kind: cluster, name: web}}\n---\n\
         {{kind: ssh-profile, name: ops, user: ops, password: secret, port: {port}}}\n---\n\
         {{kind: node, name: web01, cluster: web, hostname: 127.0.0.1, ssh_profile: ops}}\n---\n\
         {{kind: counter, name: load1, type: ssh, script: echo 1, interval: 1s, clusters: [web]}}\n---\n\
         {{kind: jvm-profile, name: tomcat, port: {port}}}\n---\n\
         {{kind: file, name: site.yml, content: '[]'}}\n---\n\
         {{kind: action, name: site, type: ansible, playbook: {{file: site.yml}}}}\n---\n\
         {{kind: action, name: tell, type: webhook, url: 'http://{closed}/'}}\n---\n\
         {{kind: trigger, name: busy, cluster: web, when: [{{counter: load1, op: '>', threshold: 4}}], \
           steps: [{{action: site, target: cluster}}]}}"
    ));
    let report = until_reported(&plane, "checks", "warning", "rscaler test-connection web01").await;
    report.expect(&[
        ("java", "failed", "JVM profiles need: tomcat"),
        ("python", "failed", "actions need: site"),
        ("receivers", "warning", "rscaler actions test tell"),
        ("receivers", "warning", "triggers fire: busy"),
    ]);
    assert_eq!(report.0, Some(1));
    assert_eq!(plane.get("runs").await.unwrap()["items"], json!([]));

    plane.post("actions/tell/test", json!({})).await.unwrap();
    until_reported(&plane, "receivers", "failed", "tell did not take the message of run 1").await;
}

#[test]
#[ignore = "slow, needs venv"]
fn without_a_peer_this_machine_is_examined() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    let examine = |settings: String| {
        fs::write(path("rscaler.yaml"), format!("data_dir: {}\n{settings}", directory.path().display()))
            .unwrap();
        let mut command = Command::new(binary());
        command.args(["doctor", "-o", "json", "--api", &format!("http://{}", free_address()), "--config"]);
        Report::of(&command.arg(path("rscaler.yaml")).env("HOME", directory.path()).output().unwrap())
    };
    let report = examine("grace: soon\n".to_string());
    report.expect(&[
        ("peers", "failed", "no peer answers"),
        ("settings", "failed", "`soon` is not a duration"),
    ]);
    assert_eq!(report.0, Some(3));

    let key = rcgen::KeyPair::generate().unwrap();
    let mut certificate = rcgen::CertificateParams::new(["localhost".to_string()]).unwrap();
    certificate.not_after = rcgen::date_time_ymd(2020, 2, 3);
    fs::write(path("api.pem"), certificate.self_signed(&key).unwrap().pem() + &key.serialize_pem()).unwrap();
    fs::create_dir_all(path("java/lib/server")).unwrap();
    fs::write(path("java/lib/server/libjvm.so"), "no library").unwrap();
    let pem = path("api.pem");
    let java = path("java");
    let settings = format!(
        "api_cert: {0}\napi_key: {0}\njava_home: {1}\npython: /bin/false\n",
        pem.display(),
        java.display()
    );
    examine(settings).expect(&[
        ("settings", "failed", "has no data of a peer"),
        ("certificates", "failed", "expired on 2020-02-03"),
        ("java", "failed", "does not start"),
        ("python", "failed", "does not work as Python 3"),
    ]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv"]
async fn a_wiped_peer_that_has_bootstrapped_again_is_named() {
    let mut plane = Plane::start(3).await;
    plane.peers[2].kill();
    fs::remove_dir_all(&plane.peers[2].data).unwrap();
    plane.peers[2].spawn(&["--bootstrap"]);
    until_reported(&plane, "peers", "failed", "another control plane").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_token_that_pushes_is_named_while_it_can_run_commands() {
    let mut plane = Plane::start(1).await;
    plane.apply(
        "[{kind: cluster, name: web}, {kind: node, name: web01, cluster: web, hostname: 127.0.0.1},
          {kind: counter, name: queue, type: push, clusters: [web]}]",
    );
    let agent = plane.cli_ok(&["tokens", "create", "agent", "--role", "operator"]);
    let admin = std::mem::replace(&mut plane.token, agent.trim().to_string());
    plane.post("samples", json!({"samples": [{"counter": "queue", "node": "web01", "v": 1}]})).await.unwrap();
    plane.token = admin;
    until_reported(&plane, "tokens", "warning", "token `agent` pushes samples").await;

    plane.send(reqwest::Method::PATCH, "tokens/agent", Some(json!({"role": "push"}))).await.unwrap();
    assert!(!doctor(&plane).has("tokens", "warning", "agent"));
}
