//! Messages reach real SMTP and HTTP servers: once, in order, and whichever peers die.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

const SIGNING_KEY: &str = "signing-key";

/// The servers of `receivers.py`.
struct Receivers {
    process: Child,
    dir: tempfile::TempDir,
    ports: Value,
    certificate: String,
}

impl Receivers {
    fn start() -> Receivers {
        let dir = tempfile::tempdir().unwrap();
        let made = rcgen::generate_simple_self_signed(["localhost".to_string()]).unwrap();
        std::fs::write(dir.path().join("cert.pem"), made.cert.pem()).unwrap();
        std::fs::write(dir.path().join("key.pem"), made.signing_key.serialize_pem()).unwrap();
        let mut command = Command::new("/usr/bin/python3");
        command.args(["-c", include_str!("../receivers.py")]).arg(dir.path()).arg(SIGNING_KEY);
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let ports = BufReader::new(process.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        Receivers { process, dir, ports: serde_json::from_str(&ports).unwrap(), certificate: made.cert.pem() }
    }

    fn url(&self, path: &str) -> String {
        format!("http://127.0.0.1:{}{path}", self.ports["http"])
    }

    fn mail(&self, name: &str, security: &str) -> Value {
        json!({"kind": "action", "name": name, "type": "email", "host": "localhost", "port": self.ports[security], "security": security,
            "ca": self.certificate, "from": "rscaler@example.com", "to": ["Ops <ops@example.com>"]})
    }

    /// What has arrived at paths that begin with this.
    fn received(&self, path: &str) -> Vec<Value> {
        let lines = std::fs::read_to_string(self.dir.path().join("received")).unwrap();
        let all = lines.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        all.filter(|message| message["path"].as_str().unwrap().starts_with(path)).collect()
    }

    async fn wait_for(&self, count: usize, path: &str) -> Vec<Value> {
        let check_received = || async {
            Some(self.received(path)).filter(|all| all.len() >= count).ok_or_else(|| self.received(""))
        };
        until(&format!("{count} messages at {path}"), STARTING, check_received).await
    }
}

impl Drop for Receivers {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn secret(name: &str, value: &str) -> Value {
    json!({"kind": "secret", "name": name, "value": value})
}

fn with(mut document: Value, more: &Value) -> Value {
    document.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    document
}

fn webhook(name: &str, more: &Value) -> Value {
    with(json!({"kind": "action", "name": name, "type": "webhook"}), more)
}

/// Applies these documents, and a cluster whose nodes `web00` and so on have a pushed counter that the trigger `hot` watches.
pub(crate) async fn watch(plane: &Plane, nodes: usize, trigger: &Value, mut documents: Vec<Value>) {
    let node = |at| json!({"kind": "node", "name": format!("web{at:02}"), "cluster": "web", "hostname": format!("web{at}.invalid")});
    documents.extend((0..nodes).map(node).chain([
        json!({"kind": "cluster", "name": "web"}),
        json!({"kind": "counter", "name": "load", "type": "push", "interval": "1m", "clusters": ["web"]}),
        with(json!({"kind": "trigger", "name": "hot", "cluster": "web", "when": [{"counter": "load", "op": ">", "threshold": 4}]}), trigger),
    ]));
    plane.post("apply", documents.into()).await.unwrap();
}

pub(crate) async fn push(plane: &Plane, nodes: usize, value: f64) {
    let samples: Vec<Value> =
        (0..nodes).map(|at| json!({"counter": "load", "node": format!("web{at:02}"), "v": value})).collect();
    until("the samples to be taken", STARTING, || async {
        let answer = plane.post("samples", json!({"samples": samples})).await;
        if answer.as_ref().is_ok_and(|answer| answer["accepted"] == nodes) { Ok(()) } else { Err(answer) }
    })
    .await;
}

fn refusal(plane: &Plane, action: &str) -> String {
    let tested = plane.cli(&["actions", "test", action]);
    assert!(!tested.status.success(), "{tested:?}");
    String::from_utf8_lossy(&tested.stderr).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs mail-server"]
async fn an_outage_of_a_hundred_hosts_is_one_message_to_each_receiver_and_its_end_another() {
    let receivers = Receivers::start();
    let plane = Plane::start(1).await;
    let mut documents = vec![
        secret("password", "mail-password"),
        secret("key", SIGNING_KEY),
        secret("slack", &receivers.url("/slack")),
        with(
            receivers.mail("mail", "starttls"),
            &json!({"username": "ops", "password": {"secret": "password"}, "subject": "[prod] {{ title }}"}),
        ),
        webhook("own", &json!({"url": receivers.url("/own"), "signing_key": {"secret": "key"}})),
        webhook(
            "brittle",
            &json!({"url": receivers.url("/brittle"), "body": "{{ 1 // (firing.count - 100) }}"}),
        ),
        webhook("slack", &json!({"preset": "slack", "url": {"secret": "slack"}})),
    ];
    for preset in ["pagerduty", "opsgenie"] {
        documents.push(webhook(preset, &json!({"preset": preset, "url": receivers.url(&format!("/{preset}")), "token": {"secret": "key"}})));
    }
    watch(
        &plane,
        100,
        &json!({"notify": ["mail", "own", "brittle", "slack", "pagerduty", "opsgenie"], "group_wait": "2s"}),
        documents,
    )
    .await;
    plane.cli_ok(&["settings", "set", "public_url=https://rscaler.example.com"]);
    push(&plane, 100, 1.0).await;
    push(&plane, 100, 7.5).await;

    let mail = receivers.wait_for(1, "mail").await.remove(0);
    assert_eq!(
        (&mail["subject"], &mail["to"]),
        (&json!("[prod] hot fires on 100 hosts"), &json!(["ops@example.com"]))
    );
    let text = mail["text"].as_str().unwrap();
    let html = mail["html"].as_str().unwrap();
    assert!(text.contains("web98, web99") && text.contains("web00: load is 7.5, > 4"), "{text}");
    assert!(
        ["alerts?trigger=hot", "incidents/1"]
            .iter()
            .all(|path| text.contains(&format!("https://rscaler.example.com/{path}")))
            && html.contains("height: 60px"),
        "{text} {html}"
    );
    plane.cli_ok(&["trigger", "ack", "hot", "--note", "the switch"]);
    let shown = plane.cli_ok(&["trigger", "show", "hot"]);
    assert!(shown.contains("the switch") && shown.contains("message to slack"), "{shown}");

    push(&plane, 100, 1.0).await;
    assert_eq!(receivers.wait_for(12, "").await.len(), 12);
    let field = |path, pointer| {
        receivers.received(path).iter().map(|one| one.pointer(pointer).unwrap().clone()).collect::<Vec<_>>()
    };
    assert_eq!(field("/own", "/body/status"), ["firing", "recovered"]);
    assert_eq!(field("/brittle", "/body")[0]["status"], "firing", "the usual body replaces one that fails");
    assert_eq!(field("/own", "/is_signed"), [true, true]);
    assert!(
        field("/slack", "/body/text")[1].as_str().unwrap().starts_with("*hot has recovered on 100 hosts*")
    );
    assert_eq!(field("/pagerduty/v2/enqueue", "/body/event_action"), ["trigger", "resolve"]);
    assert_eq!(field("/own", "/body/key"), ["rscaler-trigger-hot"; 2]);
    let incident = json!("rscaler-trigger-hot-1");
    assert_eq!(field("/pagerduty", "/body/dedup_key"), [incident.clone(), incident.clone()]);
    let close = format!("/opsgenie/v2/alerts/{}/close?identifierType=alias", incident.as_str().unwrap());
    assert_eq!(field("/opsgenie", "/path"), ["/opsgenie/v2/alerts", &close]);

    plane.cli_ok(&["mute", "hot", "2h", "--reason", "new switch"]);
    push(&plane, 1, 7.5).await;
    let firing = plane.get("triggers/hot/state").await.unwrap()["firings"][0].clone();
    assert_eq!(firing["held_back"], "maintenance mute-trigger-hot", "{firing}");
    plane.cli_ok(&["unmute", "hot"]);
    assert_eq!(receivers.wait_for(3, "/own").await[2]["body"]["title"], "hot fires on web00");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs mail-server"]
async fn a_message_is_tried_again_with_the_same_id_and_a_failure_says_why_without_secrets() {
    let receivers = Receivers::start();
    let plane = Plane::start(1).await;
    let retry = json!({"attempts": 3, "backoff": "0s", "on": ["failed", "timed-out"]});
    let documents = json!([
        secret("wrong", "not-the-password"),
        secret("hook", &receivers.url("/never/T0123456")),
        webhook(
            "moody",
            &json!({"url": receivers.url("/moody"), "timeout": "5s", "retry": retry,
            "parameters": [{"name": "version"}], "body": "{\"v\": {{ params.version }} }"})
        ),
        webhook(
            "greedy",
            &json!({"url": receivers.url("/never"),
            "body": "{% set n = namespace(s='x') %}{% for i in range(40) %}{% set n.s = n.s ~ n.s %}{% endfor %}"})
        ),
        webhook("never", &json!({"preset": "slack", "url": {"secret": "hook"}})),
        with(receivers.mail("tls", "tls"), &json!({"to": ["gone@example.com", "ops@example.com"]})),
        with(receivers.mail("stranger", "tls"), &json!({"ca": null})),
        with(receivers.mail("plain", "none"), &json!({"security": "starttls"})),
        with(
            receivers.mail("login", "starttls"),
            &json!({"username": "ops", "password": {"secret": "wrong"}})
        ),
    ]);
    plane.post("apply", documents).await.unwrap();
    plane.cli_ok(&["actions", "test", "moody", "--with", "version=\"1\"\n$(id)"]);
    let tries = receivers.received("/moody");
    assert!(tries.len() == 3 && tries.iter().all(|one| one["id"] == tries[0]["id"]), "{tries:?}");
    assert_eq!(tries[0]["body"], json!({"v": "\"1\"\n$(id)"}));

    assert!(plane.cli_ok(&["actions", "test", "tls"]).contains("250 queued"));
    for (action, why) in [
        ("never", "503 Service Unavailable no such hook: ***"),
        ("greedy", "too much memory"),
        ("stranger", "certificate"),
        ("plain", "STARTTLS"),
        ("login", "535"),
    ] {
        let printed = refusal(&plane, action);
        assert!(printed.contains(why), "{action}: {printed}");
    }
    assert_eq!(receivers.received("mail").len(), 1);
    let open =
        webhook("open", &json!({"preset": "slack", "url": "https://hooks.slack.com/services/T0123456"}));
    assert_eq!(plane.post("actions", open).await.unwrap_err().1["errors"][0]["pointer"], "/url");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs mail-server"]
async fn no_message_is_lost_or_overtaken_while_leaders_are_killed() {
    const CHANGES: usize = 10;
    let receivers = Receivers::start();
    let mut plane = Plane::start(3).await;
    let documents =
        vec![webhook("slow", &json!({"url": receivers.url("/slow")})), receivers.mail("mail", "none")];
    watch(&plane, 1, &json!({"notify": ["slow", "mail"], "group_wait": "0s", "flapping": 0}), documents)
        .await;
    for change in 0..CHANGES {
        let leader = plane.leader().await;
        push(&plane, 1, if change % 2 == 0 { 9.0 } else { 1.0 }).await;
        // The kills fall before, into and after the sending.
        tokio::time::sleep(Duration::from_millis(change as u64 * 130)).await;
        plane.peers[leader].kill();
        plane.peers[leader].restart();
        plane.ready(leader).await;
        until("both messages to be delivered", STARTING, || async {
            let runs = plane.get("runs?messages_of=hot&state=succeeded").await.map_err(|error| error.1)?;
            if runs["items"].as_array().unwrap().len() == 2 * (change + 1) { Ok(()) } else { Err(runs) }
        })
        .await;
    }
    let tasks = plane.get("tasks").await.unwrap();
    let attempts: u64 =
        tasks["items"].as_array().unwrap().iter().map(|task| task["attempt"].as_u64().unwrap()).sum();
    let mut copies = BTreeMap::<String, u64>::new();
    for (path, title) in [("/slow", "/body/title"), ("mail", "/subject")] {
        let mut all = receivers.received(path);
        all.iter().for_each(|one| *copies.entry(one["id"].to_string()).or_default() += 1);
        all.dedup_by_key(|one| one["id"].clone());
        let titles: Vec<_> = all.iter().map(|one| one.pointer(title).unwrap().as_str().unwrap()).collect();
        assert_eq!(
            titles,
            ["hot fires on web00", "hot has recovered on web00"].repeat(CHANGES / 2),
            "{path}"
        );
    }
    let arrived: u64 = copies.values().sum();
    assert!(arrived <= attempts, "only an attempt whose peer has died is repeated");
    println!(
        "{} messages, {} of them twice, {CHANGES} leaders killed",
        copies.len(),
        arrived - copies.len() as u64
    );
}
