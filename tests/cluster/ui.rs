//! Tests the web UI in a real browser, with real peers and real hosts. The tests themselves are in `ui/web/e2e`. This side
//! prepares the data. It also passes on the peers' process ids, so that a test can kill a peer, and the path of the program, so
//! that a test can add a peer as the page describes.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use reqwest::Method;
use serde_json::{Value, json};

use crate::first_path::nodes;
use crate::peers::proxy::Nginx;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::jvms::{Jvm, free_port};
use rscaler_test_support::plane::{Plane, binary, heartbeat};
use rscaler_test_support::prometheus::Dashboard;
use rscaler_test_support::wait::until;

/// The large graph has this many series, each with the samples of a day at intervals of a minute.
/// More samples would only take longer to push, because the page draws a day in steps of two minutes.
const SERIES: usize = 50;
const SAMPLES: u64 = 1440;
const EVERY_MS: u64 = 60_000;
const PUSHED_AT_ONCE: usize = 2000;
const LINUX: &str = "{kind: counter, name: linux, type: linux, interval: 1s, clusters: [web]}";

/// Two JVMs for the first host: one that works, and one that does not answer.
fn jvms(jvm: &Jvm) -> String {
    let profile = |name: &str, port: u16| {
        let url = format!("service:jmx:rmi:///jndi/rmi://127.0.0.1:{port}/jmxrmi");
        format!("---\n{{kind: jvm-profile, name: {name}, url: \"{url}\"}}\n")
    };
    profile("shop", jvm.port) + &profile("gone", free_port())
}

fn fleet(hosts: &[Host]) -> String {
    nodes(hosts)
        + r#"---
{kind: counter, name: load, type: ssh, script: 'cat "$RSCALER_DIR/load"', interval: 1s, timeout: 5s, unit: load, clusters: [web]}
---
{kind: counter, name: memory, type: ssh, script: "free -m | grep Mem | awk '{print $3}'", interval: 2s, unit: MiB, clusters: [web]}
---
{kind: counter, name: broken, type: ssh, script: "echo '<img src=x onerror=alert(1)> is no number' ; exit 3", interval: 5s, clusters: [web]}
---
{kind: counter, name: threads, type: jmx, mbean: "java.lang:type=Threading", attribute: ThreadCount, interval: 1s, unit: threads, clusters: [web]}
---
{kind: counter, name: wave, type: push, interval: 1m, clusters: [web]}
---
kind: action
name: relieve
type: command
script: 'cd "$RSCALER_DIR"; until [ -e seen ]; do sleep 0.2; done; echo relieved; echo 0.5 > load'
---
kind: trigger
name: busy
cluster: web
description: Load that stays high is relieved
when: [{counter: load, op: ">", threshold: 2, recover: 1}]
for: 3s
per: node
cooldown: 5s
steps: [{action: relieve, target: firing-node}]
---
{kind: user, name: ada, role: admin, password: "correct horse battery"}
---
{kind: user, name: otto, role: operator, password: "correct horse battery"}
---
{kind: user, name: vera, role: viewer, password: "correct horse battery"}
"#
}

/// Pushes a day of samples for many series, like a user's program.
async fn push_day(plane: &Plane) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    let end = u64::try_from(now).unwrap() / EVERY_MS * EVERY_MS;
    let mut batch = Vec::with_capacity(PUSHED_AT_ONCE);
    for at in 0..SAMPLES {
        for series in 0..SERIES {
            #[expect(clippy::cast_precision_loss)]
            let value = (at as f64 / 50.0 + series as f64).sin() * (series as f64 + 5.0) + 100.0;
            let t = end - (SAMPLES - at) * EVERY_MS;
            batch.push(json!({"counter": "wave", "node": "web00", "instance": format!("w{series:02}"), "t": t, "v": value}));
        }
        if batch.len() + SERIES > PUSHED_AT_ONCE || at + 1 == SAMPLES {
            let pushed = plane.post("samples", json!({"samples": std::mem::take(&mut batch)})).await.unwrap();
            assert_eq!(pushed["dropped"], 0, "{pushed}");
        }
    }
}

/// The prepared peers, hosts and JVMs.
struct Stage {
    plane: Plane,
    hosts: Vec<Host>,
    jvm: Option<Jvm>,
}

impl Stage {
    async fn set(peers: usize) -> Stage {
        let hosts: Vec<Host> = (0..3).map(|_| Host::start()).collect();
        for host in &hosts {
            host.write("load", "0.4\n");
        }
        let plane = Plane::start(peers).await;
        plane.apply(&fleet(&hosts));
        until("hosts to be watched", Duration::from_secs(60), || async {
            let checks: Value = plane.get("checks?counter=load").await.map_err(|(_, body)| body)?;
            let watched =
                checks["items"].as_array().into_iter().flatten().filter(|check| check["ok"] == true);
            if watched.count() == 3 { Ok(()) } else { Err(checks) }
        })
        .await;
        Stage { plane, hosts, jvm: None }
    }

    /// Gives the first host its JVMs.
    async fn with_jvms(mut self) -> Stage {
        self.plane.apply(&jvms(self.jvm.insert(Jvm::start())));
        self.plane.send(Method::PATCH, "nodes/web00", Some(json!({"jvms": ["shop", "gone"]}))).await.unwrap();
        self
    }

    /// Runs these test files of `ui/web/e2e`.
    async fn play(self, files: &'static [&'static str]) {
        play(&self.plane, files, &self.hosts[0], None).await;
    }
}

async fn play(plane: &Plane, files: &'static [&'static str], host: &Host, proxy: Option<&Nginx>) {
    let proxy = proxy.map(|nginx| ("RSCALER_UI_PROXY", nginx.url.clone()));
    let web = Path::new(env!("CARGO_MANIFEST_DIR")).join("ui/web");
    let peers: Vec<Value> = plane
        .peers
        .iter()
        .map(|peer| json!({"name": peer.name, "api": format!("http://{}", peer.api), "pid": peer.pid()}))
        .collect();
    let plan = json!({"peers": peers, "token": plane.token, "binary": binary()});
    let host = json!({
        "hostname": host.address(),
        "port": host.port(),
        "user": host.user(),
        "key": host.private_key(),
        "fingerprint": host.fingerprint(),
    });
    // Print the output at once: if a test hangs, this is the only information.
    let status = tokio::task::spawn_blocking(move || {
        Command::new("npx")
            .args(["playwright", "test"])
            .args(files)
            .current_dir(web)
            .env("RSCALER_UI_TEST", plan.to_string())
            .env("RSCALER_UI_HOST", host.to_string())
            .envs(proxy)
            .envs([heartbeat()])
            .status()
            .expect("Node.js is there")
    })
    .await
    .unwrap();
    assert!(status.success(), "the browser's tests above: {status}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs browser, java, moto, venv"]
async fn people_look_into_jvms_in_a_browser() {
    Stage::set(1).await.with_jvms().await.play(&["jmx.spec"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs browser, java, moto, venv"]
async fn people_add_their_first_host_in_a_browser() {
    // As `localhost`, it is also a second host whose key is not recorded.
    let host = Host::start_at("127.0.0.1".to_string());
    play(&Plane::start(1).await, &["first-minute.spec"], &host, None).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs browser, java, moto, venv"]
async fn people_explore_and_arrange_dashboards_in_a_browser() {
    let stage = Stage::set(1).await;
    stage.plane.apply(LINUX);
    if let Err(why) = Dashboard::read() {
        println!("skipped: the import from Grafana: {why}");
        return stage.play(&["dashboards.spec", "explore.spec", "known-fleet.spec"]).await;
    }
    stage.play(&["dashboards.spec", "explore.spec", "grafana.spec", "known-fleet.spec"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs browser, java, moto, venv"]
async fn people_fill_in_forms_in_a_browser() {
    let stage = Stage::set(1).await.with_jvms().await;
    stage.plane.apply(LINUX);
    stage.play(&["alerts.spec", "forms.spec", "jobs.spec"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs browser, java, moto, nginx, venv"]
async fn people_work_behind_a_proxy_in_a_browser() {
    // The proxy gives each request to the next peer.
    let stage = Stage::set(2).await;
    let nginx = Nginx::before(&stage.plane).await;
    play(&stage.plane, &["proxy.spec"], &stage.hosts[0], Some(&nginx)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs browser, java, moto, venv"]
async fn people_watch_and_act_in_a_browser() {
    let stage = Stage::set(1).await.with_jvms().await;
    push_day(&stage.plane).await;
    stage.play(&["ui.spec"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs browser, java, moto, venv"]
async fn people_administer_in_a_browser() {
    Stage::set(1).await.play(&["admin.spec", "terminals.spec"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs browser, java, moto, venv"]
async fn people_log_in_at_a_provider_and_have_limited_rights_in_a_browser() {
    Stage::set(1).await.play(&["access.spec"]).await;
}

/// A browser and three peers need the whole machine, so nextest runs this alone. It is only for tests of the peers themselves.
mod three_peers {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "slow, needs browser, java, moto, venv"]
    async fn people_see_peers_join_and_die_in_a_browser() {
        // The last of these tests kills a peer, which is not started again.
        Stage::set(3).await.play(&["peers.spec", "when-a-peer-dies.spec"]).await;
    }
}
