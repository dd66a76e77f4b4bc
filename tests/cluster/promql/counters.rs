//! Counters of the types linux, scrape and query, with a real sshd, a real exporter and Prometheus's own client.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};

use crate::first_path::nodes;
use rscaler_test_support::hosts::{Host, secret};
use rscaler_test_support::plane::{Plane, free_address};
use rscaler_test_support::tools::program;
use rscaler_test_support::wait::until;

const SOON: Duration = Duration::from_secs(60);

/// The present results of a query, by the value of one label.
async fn ask(plane: &Plane, query: &str, label: &str) -> BTreeMap<String, f64> {
    let peer = plane.peers.iter().find(|peer| peer.is_running()).unwrap();
    let request = reqwest::Client::new().get(format!("http://{}/prometheus/api/v1/query", peer.api));
    let response = request.bearer_auth(&plane.token).query(&[("query", query)]).send().await.unwrap();
    let answer: Value = response.json().await.unwrap();
    let pair = |one: &Value| {
        let value = one["value"][1].as_str().unwrap().parse().unwrap();
        (one["metric"][label].as_str().unwrap_or_default().to_string(), value)
    };
    answer["data"]["result"].as_array().unwrap_or_else(|| panic!("{answer}")).iter().map(pair).collect()
}

async fn becomes(plane: &Plane, query: &str, label: &str, expected: &[(&str, f64)]) {
    until(query, SOON, || async {
        let found = ask(plane, query, label).await;
        let is_right =
            found.iter().map(|(label, value)| (label.as_str(), *value)).eq(expected.iter().copied());
        if is_right { Ok(()) } else { Err(found) }
    })
    .await;
}

async fn standing(plane: &Plane, trigger: &str, expected: &str) {
    until(&format!("{trigger} to be {expected}"), SOON, || async {
        let state = plane.get(&format!("triggers/{trigger}/state")).await.unwrap();
        if state["state"] == expected { Ok(()) } else { Err(state) }
    })
    .await;
}

fn promtool(plane: &Plane, arguments: &[&str]) -> String {
    let server = format!("http://any:{}@{}/prometheus", plane.token, plane.peers[0].api);
    let arguments =
        arguments.iter().map(|argument| if *argument == "SERVER" { server.as_str() } else { argument });
    let output =
        std::process::Command::new(program("promtool")).arg("query").args(arguments).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs prometheus"]
async fn scripts_processes_and_ports_of_a_host_have_series_with_labels() {
    let hosts = [Host::start()];
    let plane = Plane::start(1).await;
    let counters = r#"---
{kind: counter, name: linux, type: linux, interval: 1s, clusters: [web], processes: [sshd, no-such-one]}
---
{kind: counter, name: queues, type: ssh, parse: metrics, script: "echo 'depth{queue=\"mail\"} 3'", interval: 1s, clusters: [web]}
---
{kind: counter, name: broken, type: ssh, parse: metrics, script: "echo 'half 1'; exit 3", interval: 1s, clusters: [web]}
---
{kind: counter, name: port, type: scrape, probe: true, url: "tcp://{host}:PORT", expect_text: SSH-2, instance: "{node}-ssh",
 interval: 1s, clusters: [web]}
"#;
    plane.apply(&(nodes(&hosts) + &counters.replace("PORT", &hosts[0].port().to_string())));
    let programs = [("no-such-one", 0.0), ("sshd", 1.0)];
    becomes(&plane, "namedprocess_namegroup_num_procs > bool 0", "groupname", &programs).await;
    becomes(&plane, r#"depth{job="queues", node="web00"}"#, "queue", &[("mail", 3.0)]).await;
    becomes(&plane, r#"up{job=~"queues|broken"} or half"#, "job", &[("broken", 0.0), ("queues", 1.0)]).await;
    becomes(&plane, "probe_success", "instance", &[("web00-ssh", 1.0)]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs prometheus"]
async fn hosts_without_an_agent_feed_queries_and_triggers_also_after_a_peer_has_died() {
    let mut hosts = [Host::start(), Host::start()];
    let mut plane = Plane::start(3).await;
    plane.apply(
        &(nodes(&hosts)
            + r#"---
{kind: counter, name: linux, type: linux, interval: 1s, clusters: ["*"], drop: [node_network_.*]}
---
{kind: counter, name: cpu, type: query, interval: 1s, clusters: [web],
 query: '100 * (1 - avg by (node) (rate(node_cpu_seconds_total{mode="idle"}[1m])))'}
---
{kind: counter, name: answering, type: query, query: "sum(up)", interval: 1s, clusters: [web]}
---
{kind: counter, name: down, type: query, query: "count by (instance) (up == 0)", default: 0, interval: 1s, clusters: [web]}
---
{kind: counter, name: wrong, type: query, query: "up * on (job) up", interval: 1s, clusters: [web]}
---
{kind: counter, name: node_load5, type: query, query: "count(node_load5) / 0", interval: 1s, clusters: [web]}
---
{kind: counter, name: node_load15, type: query, query: "count(node_load15)", interval: 1s, clusters: [web]}
---
{kind: action, name: nothing, type: pause}
---
{kind: trigger, name: few, cluster: web, when: [{counter: answering, op: "==", threshold: 1}], steps: [{action: nothing}]}
---
{kind: trigger, name: down, cluster: web, per: node, when: [{counter: down, op: ">", threshold: 0}], steps: [{action: nothing}]}
"#),
    );
    let both = |value| [("web00", value), ("web01", value)];
    becomes(&plane, r#"up{job="linux", cluster="web"}"#, "instance", &both(1.0)).await;
    becomes(&plane, "count by (node) (cpu > -50 < 150)", "node", &both(1.0)).await;
    becomes(&plane, "answering", "cluster", &[("web", 2.0)]).await;
    assert!(ask(&plane, r#"{__name__=~"node_network_.*"}"#, "node").await.is_empty());
    let memory = std::fs::read_to_string("/proc/meminfo").unwrap();
    let kib: f64 = memory.split_whitespace().nth(1).unwrap().parse().unwrap();
    becomes(&plane, "node_memory_MemTotal_bytes", "node", &both(kib * 1024.0)).await;

    assert!(promtool(&plane, &["instant", "SERVER", "sum(up)"]).starts_with("{} => 2 @["));
    assert!(promtool(&plane, &["range", "SERVER", "sum(up)", "--step=1s"]).contains("\n2 @["));
    assert_eq!(promtool(&plane, &["labels", "SERVER", "node"]), "web00\nweb01\n");
    let series = promtool(&plane, &["series", "SERVER", "--match=up{node='web00'}"]);
    assert_eq!(
        series,
        "{__name__=\"up\", cluster=\"web\", instance=\"web00\", job=\"linux\", node=\"web00\"}\n"
    );
    assert!(promtool(&plane, &["instant", "SERVER", "sum("]).contains("bad_data: invalid parameter"));
    until("the failure of a query to be told", SOON, || async {
        let events = plane.get("events").await.unwrap().to_string();
        if events.contains("counter `wrong` has trouble on cluster `web`") { Ok(()) } else { Err(events) }
    })
    .await;

    assert!(plane.cli_ok(&["checks", "--failing"]).contains("counter wrong fails for cluster web: "));
    becomes(&plane, r#"node_load5{job=""}"#, "cluster", &[("web", 1e300)]).await;
    becomes(&plane, r#"count_over_time(node_load15{job=""}[1h]) > bool 3"#, "cluster", &[("web", 1.0)]).await;
    becomes(&plane, r#"max_over_time(node_load15{job=""}[1h])"#, "cluster", &[("web", 2.0)]).await;
    plane.apply("{kind: counter, name: node_load5, type: query, query: absent(up), interval: 1s, timeout: 1s, clusters: [web]}");
    becomes(&plane, r#"node_load5{job=""}"#, "cluster", &[]).await;

    let leader = plane.leader().await;
    plane.peers[leader].kill();
    hosts[1].cut_off();
    becomes(&plane, "up", "node", &[("web00", 1.0), ("web01", 0.0)]).await;
    becomes(&plane, "count by (node) (node_load1)", "node", &[("web00", 1.0)]).await;
    becomes(&plane, "down > 0", "node", &[("web01", 1.0)]).await;
    standing(&plane, "few", "firing").await;
    standing(&plane, "down", "firing").await;
    hosts[1].listen();
    standing(&plane, "few", "ok").await;
    standing(&plane, "down", "ok").await;

    // A test ends at the replicated time, which can be a tick behind the newest sample.
    until("the test of the trigger to see the recovery", SOON, || async {
        let past = plane.post("triggers/few/test", json!({"since": "1h"})).await.unwrap();
        let last = past["firings"].as_array().unwrap().last();
        if last.is_some_and(|last| last["recovered"].is_string()) { Ok(()) } else { Err(past) }
    })
    .await;
    let samples = plane.get("clusters/web/counters/answering/samples").await.unwrap();
    assert!(samples["series"][0]["node"].is_null() && samples["series"][0]["points"].is_array(), "{samples}");
}

/// Debian's node exporter on loopback, with the metrics in the file `own.prom`, for the user `ops` with the password `test`.
fn exporter(plane: &Plane, address: &str) -> tokio::process::Child {
    let users =
        json!({"basic_auth_users": {"ops": "$2b$04$zTIcNBLj2czNzp3CL9tRO.bSgVlNe1ted3J1uu/qxFJT3eeRed3ou"}});
    std::fs::write(plane.path("web.yaml"), users.to_string()).unwrap();
    tokio::process::Command::new(program("prometheus-node-exporter"))
        .args(["--collector.disable-defaults", "--collector.textfile"])
        .arg(format!("--collector.textfile.directory={}", plane.path("").display()))
        .arg(format!("--web.config.file={}", plane.path("web.yaml").display()))
        .arg(format!("--web.listen-address={address}"))
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .expect("scripts/test tools installs the node exporter")
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs prometheus"]
async fn an_exporter_is_scraped_from_the_peer_and_through_ssh_and_is_probed() {
    let hosts = [Host::start_at("127.0.0.1".to_string())];
    let address = free_address();
    let plane = Plane::start(1).await;
    let port = address.rsplit_once(':').unwrap().1;
    let own = |text: &str| {
        std::fs::write(plane.path("own.new"), text).unwrap();
        std::fs::rename(plane.path("own.new"), plane.path("own.prom")).unwrap();
    };
    own("# HELP jobs Waiting jobs.\njobs{queue=\"a\",node=\"db01\"} 3\njobs{queue=\"b\",node=\"db01\"} 4\n");
    let mut exporter = exporter(&plane, &address);
    let counter = |name: &str, url: &str, more: &str| {
        format!(
            "---\n{{kind: counter, name: {name}, type: scrape, interval: 1s, clusters: [web], url: '{url}', {more}}}\n"
        )
    };
    let url = format!("http://{address}/metrics");
    let login = "username: ops, password: {secret: password}, drop: [go_.*]";
    plane.apply(
        &[
            nodes(&hosts),
            secret("password", "test"),
            counter("direct", &format!("http://{{host}}:{port}/metrics"), login),
            counter("tunnel", &url, &format!("via: ssh, {login}")),
            counter("once", &url, login),
            counter("stranger", &url, "via: ssh"),
            counter("site", &url, &format!("probe: true, {login}")),
        ]
        .concat(),
    );
    let up =
        |value| [("direct", value), ("once", value), ("site", 1.0), ("stranger", 0.0), ("tunnel", value)];
    let all = |value| [("direct", value), ("once", value), ("tunnel", value)];
    becomes(&plane, "up", "job", &up(1.0)).await;
    becomes(&plane, r#"sum by (job) (jobs{exported_node="db01", cluster="web"})"#, "job", &all(7.0)).await;
    becomes(&plane, r#"up{job="tunnel", node="web00"}"#, "instance", &[(&format!("web00:{port}"), 1.0)])
        .await;
    becomes(&plane, r#"probe_http_status_code{node=""}"#, "instance", &[(&url, 200.0)]).await;
    assert!(ask(&plane, "go_goroutines", "job").await.is_empty());
    let metadata = format!("http://{}/prometheus/api/v1/metadata?metric=jobs", plane.peers[0].api);
    let metadata = reqwest::Client::new().get(metadata).bearer_auth(&plane.token).send().await.unwrap();
    assert_eq!(metadata.json::<Value>().await.unwrap()["data"]["jobs"][0]["help"], "Waiting jobs.");

    let tried = plane.post("counters/try", json!({"name": "stranger"})).await.unwrap();
    assert!(tried["failure"].as_str().unwrap().contains("401"), "{tried}");
    let document =
        json!({"name": "new", "type": "query", "query": "max by (node) (jobs)", "clusters": ["web"]});
    let tried = plane.post("counters/try", json!({"counter": document})).await.unwrap();
    assert_eq!(
        tried["samples"][0],
        json!({"series": r#"new{cluster="web", node="web00"}"#, "value": "4"}),
        "{tried}"
    );
    assert!(plane.get("events?audit").await.unwrap().to_string().contains("counter `new` was tried"));

    plane.apply("{kind: node, name: bare, cluster: web, hostname: 127.0.0.1}");
    becomes(&plane, r#"up{job="direct"}"#, "node", &[("bare", 1.0), ("web00", 1.0)]).await;
    plane.cli_ok(&["delete", "node", "bare", "--yes"]);

    own("jobs{queue=\"a\",node=\"db01\"} 3\n");
    becomes(&plane, "sum by (job) (jobs)", "job", &all(3.0)).await;
    exporter.kill().await.unwrap();
    becomes(&plane, "up", "job", &up(0.0)).await;
    becomes(&plane, "jobs or probe_success", "job", &[("site", 0.0)]).await;
    let state = plane.get("node-states").await.unwrap();
    assert_eq!(state["items"][0]["state"], "failing", "the node is not unreachable: {state}");
}
