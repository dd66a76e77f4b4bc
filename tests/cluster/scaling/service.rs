//! Hosts in and out of service, judged by real readings.

use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::hosts::profile;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::wait::until;

use super::profiles::{apply, file_has, settled, start};

const TIMEOUT: Duration = Duration::from_secs(90);

fn command(name: &str, script: &str) -> Value {
    json!({"kind": "action", "name": name, "type": "command", "script": script})
}

/// It prints the file that has the last number of the host's address in its name, and fails without that.
fn counter() -> Value {
    json!({"kind": "counter", "name": "app", "type": "ssh", "parse": "metrics", "interval": "1s", "clusters": ["web"],
           "script": r#"set -- $SSH_CONNECTION; cat "$RSCALER_DIR/app-${3##*.}""#})
}

async fn wait_for_output(plane: &Plane, command: &[&str], words: &str) {
    until(words, TIMEOUT, || async {
        let output = plane.cli_ok(command);
        if output.contains(words) { Ok(()) } else { Err(output) }
    })
    .await;
}

#[tokio::test]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_host_that_a_person_has_added_leaves_the_balancer_and_returns_with_the_release() {
    let (plane, host) = start(1).await;
    let node = |number: u8| json!({"kind": "node", "name": format!("h{number}"), "cluster": "web", "hostname": format!("127.0.9.{number}"), "ssh_profile": "ops"});
    let mut install = command("install", r#"echo "$version" >"$RSCALER_DIR/$RSCALER_NODE""#);
    install["parameters"] = json!([{"name": "version"}]);
    ["app-1", "app-2"].into_iter().for_each(|file| host.write(file, "app_up 1\n"));
    apply(
        &plane,
        json!([
            node(1), node(2), counter(), install,
            command("balance", r#"echo "$RSCALER_MEMBERS" | cut -d' ' -f1 | paste -s >"$RSCALER_DIR/members""#),
            {"kind": "cluster", "name": "web", "balancers": [{"action": "balance", "target": {"node": "lb"}}],
             "unhealthy": "app_up == 0", "unhealthy_for": "1s"},
            {"kind": "job", "name": "release", "cluster": "web", "release": true, "parameters": [{"name": "version"}],
             "steps": [{"action": "install", "target": "cluster"}]},
        ]),
    );
    file_has(&host, "members", "h1\th2\n").await;
    host.write("app-2", "app_up 0\n");
    file_has(&host, "members", "h1\n").await;
    std::fs::remove_file(host.dir().join("app-2")).unwrap();
    wait_for_output(&plane, &["scale", "explain", "web"], "Only a healthy reading brings host `h2` back")
        .await;
    host.write("app-2", "app_up 1\n");
    file_has(&host, "members", "h1\th2\n").await;

    plane.cli_ok(&["cordon", "host/h1", "--reason", "new disk", "--for", "2h"]);
    assert_eq!(host.read("members").unwrap(), "h2\n");
    assert!(plane.cli_ok(&["describe", "host", "h1"]).contains("new disk"));
    let job = |name: &str, metric: &str| {
        let condition = format!(r#"{metric}{{cluster="$own"}} == 1"#);
        json!({"kind": "job", "name": name, "cluster": "web", "batch": 1, "drain": name == "slip", "parameters": [{"name": "own"}],
               "steps": [{"verify": condition, "timeout": "1m", "strict": true, "requests": condition}]})
    };
    apply(&plane, json!([job("slip", "app_upp"), job("look", "app_up")]));
    let warnings = String::from_utf8(plane.cli(&["jobs", "run", "slip", "--dry-run"]).stderr).unwrap();
    assert!(
        warnings.contains("`app_upp`, but `h2` has no") && warnings.contains("`h2` is the only host"),
        "{warnings}"
    );
    let looked = plane.cli(&["jobs", "run", "look", "--with", "own=web"]);
    assert!(
        looked.status.success() && !String::from_utf8_lossy(&looked.stderr).contains("warning"),
        "{looked:?}"
    );
    plane.cli_ok(&["jobs", "run", "release", "--with", "version=2"]);
    assert_eq!(["h1", "h2"].map(|node| host.read(node)), [None, Some("2\n".to_string())]);
    plane.cli_ok(&["hosts", "uncordon", "h1"]);
    file_has(&host, "members", "h1\th2\n").await;
    assert_eq!(host.read("h1").unwrap(), "2\n");
    assert_eq!(plane.cli_ok(&["get", "hosts", "-o", "wide"]).matches("version=2").count(), 2);
    let beside = plane.cli(&["run", "--cluster", "web", "--action", "install", "--with", "version=1"]);
    assert!(String::from_utf8_lossy(&beside.stderr).contains("still get `install`"), "{beside:?}");
}

#[tokio::test]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_cordon_fails_and_stays_if_a_balancer_refuses_or_misses_its_list() {
    let (plane, host) = start(1).await;
    let node = |name: &str, cluster: &str, number: u8| json!({"kind": "node", "name": name, "cluster": cluster, "hostname": format!("127.0.9.{number}"), "ssh_profile": "ops"});
    let script = r#"test ! -e "$RSCALER_DIR/refuse"; echo "$RSCALER_MEMBERS" | cut -d' ' -f1 | paste -s >"$RSCALER_DIR/$RSCALER_NODE""#;
    apply(
        &plane,
        json!([
            node("h1", "web", 1), node("h2", "web", 2), node("h3", "web", 3), node("lb1", "front", 4), node("lb2", "front", 5),
            command("balance", script),
            {"kind": "cluster", "name": "front"},
            {"kind": "cluster", "name": "web", "balancers": [{"action": "balance", "target": {"cluster": "front"}}]},
        ]),
    );
    for balancer in ["lb1", "lb2"] {
        file_has(&host, balancer, "h1\th2\th3\n").await;
    }
    let refusal = |host: &str| {
        let output = plane.cli(&["cordon", host]);
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    };
    plane.cli_ok(&["cordon", "lb2"]);
    assert!(refusal("h1").contains("uncordon lb2"));
    file_has(&host, "lb1", "h2\th3\n").await;
    plane.cli_ok(&["uncordon", "lb2"]);
    file_has(&host, "lb2", "h2\th3\n").await;

    host.write("refuse", "");
    assert!(refusal("h2").contains("The cordon stays"));
    std::fs::remove_file(host.dir().join("refuse")).unwrap();
    file_has(&host, "lb1", "h3\n").await;
}

#[tokio::test]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_pool_with_recorded_keys_shrinks_on_measurements_and_an_old_export_brings_no_host_back() {
    let (plane, host) = start(1).await;
    let login = format!("port: {}\nkey: {{secret: key}}\nhost_key: strict", host.port());
    plane.apply(&profile("strict", &host.user(), &login));
    ["app-1", "app-2"].into_iter().for_each(|file| host.write(file, "jobs 1\n"));
    apply(
        &plane,
        json!([
            counter(),
            command("stop", r#"set -- $SSH_CONNECTION; rm "$RSCALER_DIR/app-${3##*.}""#),
            {"kind": "machine-profile", "name": "spare", "pool": ["127.0.9.1", "127.0.9.2"]},
            {"kind": "action", "name": "add", "type": "deploy-node", "machine_profile": "spare", "ssh_profile": "strict"},
            {"kind": "action", "name": "drop", "type": "remove-node", "steps": [{"action": "stop"}]},
        ]),
    );
    let checked = plane.cli(&["machines", "check", "spare", "--cluster", "web", "--ssh-profile", "strict"]);
    let said = String::from_utf8_lossy(&[&checked.stdout[..], &checked.stderr].concat()).into_owned();
    assert!(checked.status.success() && said.contains("127.0.9.1") && said.contains("127.0.9.2"), "{said}");
    apply(
        &plane,
        json!([{"kind": "scaling-policy", "name": "web", "cluster": "web", "min": 0, "max": 2, "deploy": "add", "remove": "drop",
                "busy": "jobs > 0", "interval": "1s"}]),
    );
    plane.cli_ok(&["scale", "web", "2"]);
    settled(&plane, &["web-1", "web-2"]).await;
    wait_for_output(&plane, &["query", "sum(jobs) * 1000"], "2000").await;
    let export = plane.cli_ok(&["get", "hosts", "-o", "yaml"]);
    std::fs::write(plane.path("export.yaml"), plane.cli_ok(&["get", "host", "web-1", "-o", "yaml"])).unwrap();

    std::fs::remove_file(host.dir().join("app-1")).unwrap();
    plane.cli_ok(&["scale", "web", "0"]);
    wait_for_output(&plane, &["scale", "explain", "web"], "no sample shows that it is idle").await;
    assert_eq!(plane.get("clusters/web/scaling").await.unwrap()["actual"], 2);
    ["app-1", "app-2"].into_iter().for_each(|file| host.write(file, "jobs 0\n"));
    settled(&plane, &[]).await;
    assert_eq!(host.read("app-1"), None, "its step has stopped the application");

    plane.apply(&export);
    assert!(!plane.cli_ok(&["get", "hosts"]).contains("web-1"));
    plane.cli_ok(&["create", "-f", plane.path("export.yaml").to_str().unwrap()]);
    assert!(plane.cli_ok(&["get", "hosts"]).contains("web-1"));
}
