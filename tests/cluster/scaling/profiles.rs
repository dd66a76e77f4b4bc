//! Machines of pools and of scripts. One real sshd answers at the addresses of all of them.

use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::hosts::{Host, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;
use rscaler_test_support::wait::until;

const TIMEOUT: Duration = Duration::from_secs(150);

/// A provider that has a file for each machine, and does not notice an order that it has had before.
const CREATE: &str = r#"cd "$RSCALER_DIR"; echo "$RSCALER_TYPE" >>asked; [ "$RSCALER_TYPE" = large ] || exit 75
while [ -e slow ]; do sleep 1; done
echo "{\"id\": $$, \"token\": \"$RSCALER_TOKEN\", \"address\": \"127.0.9.$(wc -l <asked)\"}" >new.$$; mv new.$$ "machines/$$""#;
/// Unlike awk, grep goes on after a file that was just deleted.
const LIST: &str = r#"cd "$RSCALER_DIR"; echo "[$(grep -hs . machines/* | paste -sd,)]""#;

/// The cluster `web` without nodes, and the node `lb` beside it.
pub(super) async fn start(peers: usize) -> (Plane, Host) {
    let host = Host::start_as(Setup { address: Some("0.0.0.0".to_string()), ..Setup::default() });
    let plane = Plane::start(peers).await;
    let port = format!("port: {}\nkey: {{secret: key}}", host.port());
    plane.apply(&(secret("key", &host.private_key()) + &profile("ops", &host.user(), &port)));
    apply(
        &plane,
        json!([
            {"kind": "cluster", "name": "web"},
            {"kind": "cluster", "name": "edge"},
            {"kind": "node", "name": "lb", "cluster": "edge", "hostname": "127.0.0.1", "ssh_profile": "ops"},
        ]),
    );
    (plane, host)
}

pub(super) fn apply(plane: &Plane, documents: Value) {
    plane.apply(
        &documents.as_array().unwrap().iter().map(Value::to_string).collect::<Vec<_>>().join("\n---\n"),
    );
}

pub(super) async fn settled(plane: &Plane, nodes: &[&str]) {
    until("the cluster to have these nodes", TIMEOUT, || async {
        let now = plane.get("clusters/web/scaling").await.map_err(|(_, error)| error)?;
        let names: Vec<_> = now["machines"]
            .as_array()
            .unwrap()
            .iter()
            .map(|machine| machine["node"].as_str().unwrap())
            .collect();
        if now["in_flight"] == 0 && names == nodes { Ok(()) } else { Err(now) }
    })
    .await;
}

pub(super) async fn file_has(host: &Host, name: &str, text: &str) {
    until(name, TIMEOUT, || async {
        host.read(name).filter(|content| content == text).ok_or_else(|| host.read(name))
    })
    .await;
}

fn check(plane: &Plane) -> (bool, String) {
    let output = plane.cli(&["machines", "check", "spare", "--cluster", "web"]);
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

#[tokio::test]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_pool_follows_a_queue_and_its_hosts_get_the_release_and_reach_the_balancer() {
    let (plane, host) = start(1).await;
    let action = |name: &str, script: &str| json!({"kind": "action", "name": name, "type": "command", "script": script});
    let mut install = action("install", r#"echo "$version" >"$RSCALER_DIR/$RSCALER_NODE""#);
    install["parameters"] = json!([{"name": "version", "required": true}]);
    let policy = |queue: u32| {
        json!({"kind": "scaling-policy", "name": "web", "cluster": "web", "min": 0, "max": 3, "deploy": "add",
               "rules": [{"type": "target", "expr": format!("vector({queue})"), "value": 10}], "interval": "1s",
               "cooldown_out": "1s", "cooldown_in": "2s", "warm_up": "1s", "balancers": [{"action": "balance", "target": {"node": "lb"}}]})
    };
    apply(
        &plane,
        json!([
            {"kind": "machine-profile", "name": "spare", "pool": ["127.0.9.1", "127.0.9.2", "127.0.9.3"], "node": "lb",
             "stop": r#"echo "$RSCALER_ADDRESS" >>"$RSCALER_DIR/stopped""#},
            {"kind": "action", "name": "add", "type": "deploy-node", "machine_profile": "spare", "ssh_profile": "ops"},
            install,
            action("balance", r#"echo "$RSCALER_MEMBERS" >"$RSCALER_DIR/members""#),
            {"kind": "job", "name": "release", "cluster": "web", "release": true, "parameters": [{"name": "version"}],
             "steps": [{"action": "install", "target": "cluster"}]},
        ]),
    );
    let (works, printed) = check(&plane);
    assert!(
        works && host.read("stopped").as_deref() == Some("127.0.9.1\n127.0.9.2\n127.0.9.3\n"),
        "{printed}"
    );
    plane.cli_ok(&["jobs", "run", "release", "--with", "version=2"]);

    let mut fields = policy(20);
    fields.as_object_mut().unwrap().retain(|name, _| name != "kind" && name != "name");
    let preview = plane.post("scaling-preview", json!({"policy": fields, "since": "1h"})).await.unwrap();
    assert_eq!(
        [&preview["actual"], &preview["desired"], &preview["past"]["node_hours"]],
        [&json!(0), &json!(2), &json!(2.0)]
    );
    apply(&plane, json!([policy(20)]));
    settled(&plane, &["web-1", "web-2"]).await;
    assert_eq!(["web-1", "web-2"].map(|node| host.read(node).unwrap()), ["2\n", "2\n"]);

    plane.cli_ok(&["scale", "replace", "web", "--node", "web-1"]);
    settled(&plane, &["web-2", "web-3"]).await;
    apply(&plane, json!([policy(5)]));
    settled(&plane, &["web-3"]).await;
    file_has(&host, "members", "web-3 127.0.9.3\n").await;
    assert!(plane.cli_ok(&["scale", "explain", "web"]).contains("version=2"));
    let release = &plane.cli_json(&["scale", "web", "1"])["release"];
    assert_eq!(release["with"]["version"], "2", "the answer of a change has the release, too");
}

#[tokio::test]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn the_command_line_distinguishes_a_host_in_service_from_one_that_is_being_set_up() {
    let (plane, _host) = start(1).await;
    let script = r#"cd "$RSCALER_DIR"; until test -s status; do sleep 0.2; done; exit "$(cat status)""#;
    apply(
        &plane,
        json!([
            {"kind": "machine-profile", "name": "spare", "pool": ["127.0.9.1", "127.0.9.2"]},
            {"kind": "action", "name": "set-up", "type": "command", "script": script},
            {"kind": "action", "name": "add", "type": "deploy-node", "machine_profile": "spare", "ssh_profile": "ops",
             "steps": [{"action": "set-up"}]},
            {"kind": "scaling-policy", "name": "web", "cluster": "web", "min": 1, "max": 2, "deploy": "add"},
        ]),
    );
    let refusal = |line: &str| {
        let output = plane.cli(&line.split(' ').collect::<Vec<_>>());
        assert!(!output.status.success(), "{line}");
        String::from_utf8_lossy(&output.stderr).into_owned()
    };
    assert!(refusal("wait cluster/web --timeout 2s").contains("stopped waiting"));
    plane.cli_ok(&["wait", "host/web-1", "--for", "create", "--timeout", "1m"]);
    assert!(plane.cli_ok(&["get", "hosts"]).contains("(being added)"));
    let counts = plane.cli_json(&["describe", "cluster/web"])["state"]["hosts"].take();
    assert_eq!(counts, json!({"not-read": 1}), "programs get the bare state");

    plane.cli_ok(&["run", "--host", "lb", "--", r#"echo 0 >"$RSCALER_DIR/status""#]);
    plane.cli_ok(&["wait", "cluster/web", "--timeout", "1m"]);
    assert!(!plane.cli_ok(&["get", "hosts"]).contains("(being added)"));
    assert!(refusal("delete host web-1 --dry-run").contains("has a machine"));
    let whole = plane.cli(&["get", "all", "-o", "yaml"]);
    assert!(String::from_utf8_lossy(&whole.stdout).contains("name: web-1"), "{whole:?}");
    let export = plane.cli_ok(&["get", "all", "-o", "yaml", "--omit-launched"]);
    assert!(export.contains("name: lb") && !export.contains("web-1"), "{export}");

    plane.cli_ok(&["run", "--host", "lb", "--", r#"echo 9 >"$RSCALER_DIR/status""#]);
    plane.cli_ok(&["scale", "web", "2"]);
    assert!(refusal("wait cluster/web --timeout 1m").contains("has failed"));
    assert!(refusal("wait cluster/edge").contains("no scaling policy"));
}

#[tokio::test]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_script_on_a_peer_gets_its_secret_and_its_failure_does_not_show_that() {
    let (plane, _host) = start(1).await;
    let profile = |list: &str| {
        json!({"kind": "machine-profile", "name": "spare", "list": list, "delete": "true", "env": {"KEY": {"secret": "cloud"}},
               "create": "#!/usr/bin/env bash\necho \"${BASH_VERSION:+bash} refuses $KEY, ${#KEY} long\" >&2; exit 3"})
    };
    plane.apply(&secret("cloud", "it's hunter2"));
    for (list, expected) in [("true", "print `[]`"), ("echo '[]'", "exit code 3: bash refuses ***")] {
        apply(&plane, json!([profile(list)]));
        let (works, printed) = check(&plane);
        assert!(!works && printed.contains(expected) && !printed.contains("hunter2"), "{printed}");
    }
}

#[tokio::test]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn scripts_make_one_machine_although_their_peer_dies_and_a_duplicate_is_deleted() {
    let (mut plane, host) = start(3).await;
    let folder = host.dir().join("machines");
    std::fs::create_dir(&folder).unwrap();
    host.write("slow", "");
    apply(
        &plane,
        json!([
            {"kind": "machine-profile", "name": "spare", "node": "lb", "types": ["small", "large"],
             "create": CREATE, "list": LIST, "delete": r#"rm "$RSCALER_DIR/machines/$RSCALER_ID""#},
            {"kind": "action", "name": "add", "type": "deploy-node", "machine_profile": "spare", "ssh_profile": "ops"},
            {"kind": "scaling-policy", "name": "web", "cluster": "web", "min": 1, "max": 1, "deploy": "add"},
        ]),
    );
    file_has(&host, "asked", "small\nlarge\n").await;
    let tasks = plane.get("tasks?state=open&consistency=linearizable").await.unwrap();
    let mut executor = None;
    for place in 0..3 {
        executor = executor.or((tasks["items"][0]["peer"] == plane.id(place).await).then_some(place));
    }
    let executor = executor.unwrap_or_else(|| panic!("no peer has {tasks}"));
    plane.peers[executor].kill();
    plane.peers[executor].restart();
    until("another attempt to find the first one", TIMEOUT, || async {
        let now = plane.get("clusters/web/scaling").await.map_err(|(_, error)| error)?;
        if now.to_string().contains("an earlier attempt still runs") { Ok(()) } else { Err(now) }
    })
    .await;
    std::fs::remove_file(host.dir().join("slow")).unwrap();
    settled(&plane, &["web-1"]).await;
    let files = || std::fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()).collect::<Vec<_>>();
    let [made] = &files()[..] else { panic!("there are {:?}", files()) };
    assert_eq!(host.read("asked").unwrap(), "small\nlarge\n");

    let mut twin: Value = serde_json::from_str(&std::fs::read_to_string(made).unwrap()).unwrap();
    twin["id"] = json!("twin");
    std::fs::write(folder.join("stranger"), r#"{"id": "stranger", "token": "of somebody else"}"#).unwrap();
    std::fs::write(folder.join("twin"), twin.to_string()).unwrap();
    until("the duplicate to be deleted", TIMEOUT, || async {
        host.read("machines/twin").map_or(Ok(()), Err)
    })
    .await;
    assert_eq!(files().len(), 2, "a machine with an unknown token stays");

    // The provider has lost the machine, and has given its id to another one.
    let id = made.file_name().unwrap().to_str().unwrap();
    std::fs::write(made, json!({"id": id, "token": "of a third"}).to_string()).unwrap();
    plane.cli_ok(&["scale", "replace", "web", "--node", "web-1"]);
    settled(&plane, &["web-2"]).await;
    assert!(made.exists());
}
