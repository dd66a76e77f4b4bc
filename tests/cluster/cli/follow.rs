//! Clusters that follow a URL or a script, with the real `ansible-inventory` and beside the real Prometheus.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;
use rscaler_sandbox::python;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::import_hosts::ansible::ansible_environment;
use super::stderr;
use crate::first_path::nodes;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::prometheus::Server;
use rscaler_test_support::wait::until;

const TOKEN: &str = "let-me-in";

/// Serves a body to those who have [`TOKEN`].
struct Discovery {
    url: String,
    body: Arc<Mutex<String>>,
}

impl Discovery {
    async fn start(body: &Value) -> Discovery {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/hosts", listener.local_addr().unwrap());
        let body = Arc::new(Mutex::new(body.to_string()));
        let served = Arc::clone(&body);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let mut lines = BufReader::new(stream).lines();
                let mut status = "401 Unauthorized";
                while let Some(line) = lines.next_line().await.ok().flatten().filter(|line| !line.is_empty())
                {
                    if line == format!("Authorization: Bearer {TOKEN}") {
                        status = "200 OK";
                    }
                }
                let body = served.lock().clone();
                let head = format!("Content-Type: application/json\r\nContent-Length: {}", body.len());
                let answer = format!("HTTP/1.1 {status}\r\nConnection: close\r\n{head}\r\n\r\n{body}");
                let _ = lines.get_mut().write_all(answer.as_bytes()).await;
            }
        });
        Discovery { url, body }
    }

    fn cluster(&self) -> String {
        format!(
            "{{kind: cluster, name: shop, follow: {{url: '{}', token: {TOKEN}, interval: 1s, keep_labels: [env, site]}}}}",
            self.url
        )
    }
}

fn targets(count: usize) -> Value {
    let targets: Vec<String> = (1..=count).map(|number| format!("127.9.8.{number}:9100")).collect();
    json!([{"targets": targets, "labels": {"env": "prod"}}])
}

/// Waits until cluster `shop` has so many hosts.
async fn hosts(plane: &Plane, count: usize) -> Vec<Value> {
    until(&format!("{count} hosts"), STARTING, || async {
        let list = plane.get("nodes?cluster=shop").await.map_err(|error| json!(error))?;
        let hosts = list["items"].as_array().unwrap().clone();
        if hosts.len() == count { Ok(hosts) } else { Err(json!(plane.get("clusters/shop/follow").await)) }
    })
    .await
}

/// Waits until the inventories have exactly these troubles, and returns their messages.
async fn troubles(plane: &Plane, causes: &[&str]) -> String {
    until(&format!("the troubles {causes:?}"), STARTING, || async {
        let list = plane.get("troubles").await.map_err(|error| json!(error))?;
        let all = list["items"].as_array().unwrap().iter();
        let own: Vec<&Value> = all.filter(|trouble| trouble["check"] == "inventories").collect();
        let found: Vec<&str> = own.iter().map(|trouble| trouble["cause"].as_str().unwrap()).collect();
        if found == causes { Ok(json!(own).to_string()) } else { Err(json!(own)) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn hosts_follow_a_url_under_any_leader_and_a_person_accepts_that_it_has_shrunk() {
    let discovery = Discovery::start(&targets(6)).await;
    let mut plane = Plane::start(3).await;
    plane.apply(&discovery.cluster());
    assert_eq!(hosts(&plane, 6).await[0]["labels"], json!({"env": "prod", "inventory-host": "127.9.8.1"}));
    assert_eq!(plane.get("clusters/shop").await.unwrap()["follow"]["token"], json!({"set": true}));
    assert!(plane.apply(&discovery.cluster()).contains("unchanged"));

    *discovery.body.lock() = targets(2).to_string();
    assert!(troubles(&plane, &["inventory-shrinks"]).await.contains("from 6 hosts to 2"));
    let leader = plane.leader().await;
    plane.peers[leader].kill();
    *discovery.body.lock() = "[{".to_string();
    troubles(&plane, &["inventory-fails"]).await;
    assert!(stderr(&plane.cli(&["hosts", "prune", "shop", "--yes"])).contains("can't be read"));
    hosts(&plane, 6).await;

    *discovery.body.lock() = targets(2).to_string();
    troubles(&plane, &["inventory-shrinks"]).await;
    assert!(plane.cli_ok(&["describe", "cluster", "shop"]).contains("rscaler hosts prune shop"));
    let listed =
        plane.post("clusters/shop/follow/accept", json!({"hosts": ["127.9.8.1", "127.9.8.6"]})).await;
    assert_eq!(listed.unwrap_err().0, 409);
    let pruned = plane.cli_json(&["hosts", "prune", "shop", "--yes"]);
    assert_eq!(pruned["hosts"].as_array().unwrap().len(), 4);
    hosts(&plane, 2).await;
    troubles(&plane, &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn only_an_admin_of_everything_sets_a_url_or_a_script() {
    let discovery = Discovery::start(&targets(1)).await;
    let plane = Plane::start(1).await;
    plane.apply(&discovery.cluster());
    let grants = json!([{"role": "admin", "clusters": ["shop"]}]);
    let token = plane.post("tokens", json!({"name": "team", "grants": grants})).await.unwrap();
    let patch = |patch: Value| {
        let mut command = plane.cli_command(&["patch", "cluster", "shop", "-p", &patch.to_string()]);
        stderr(&command.env("RSCALER_TOKEN", token["token"].as_str().unwrap()).output().unwrap())
    };
    let other_url = json!({"url": format!("{}/other", discovery.url)});
    for follow in [other_url, json!({"url": null, "token": null, "script": "echo web01"})] {
        let reported = patch(json!({"follow": follow}));
        assert!(reported.contains("for the whole control plane"), "{reported}");
    }
    assert_eq!(patch(json!({"description": "ours"})), "");
    hosts(&plane, 1).await;
    let export = plane.cli_ok(&["get", "all", "-o", "yaml", "--omit-launched"]);
    assert!(!export.contains("kind: node") && export.contains("Not exported: `follow.token`"), "{export}");
    assert_eq!(patch(json!({"follow": null})), "");
    assert!(plane.cli_ok(&["get", "all", "-o", "yaml", "--omit-launched"]).contains("kind: node"));

    for (follow, why) in [
        (json!({}), "give a `url`, a `script`, or a `tag`"),
        (json!({"url": discovery.url, "script": "true"}), "give this or `url`"),
        (json!({"script": "true", "token": TOKEN}), "this goes with `url`"),
        (json!({"tag": "role=web"}), "needs the EC2 profile"),
        (json!({"url": "http://ops:word@127.0.0.1:1/"}), "every viewer could read this"),
        (
            json!({"url": discovery.url, "headers": {"Authorization": "Token x"}}),
            "every viewer could read this",
        ),
    ] {
        let (_, problem) =
            plane.post("clusters", json!({"name": "wrong", "follow": follow})).await.unwrap_err();
        assert!(problem.to_string().contains(why), "{problem}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_script_runs_confined_and_its_failure_shows_no_secret() {
    let plane = Plane::start(1).await;
    let follow = |script: &str| {
        let env = json!({"KEY": {"secret": "cmdb"}, "DATA": plane.peers[0].data});
        let cluster = json!({"kind": "cluster", "name": "shop", "follow": {"script": script, "env": env}});
        plane.apply(&json!([{"kind": "secret", "name": "cmdb", "value": TOKEN}, cluster]).to_string());
    };
    follow(r#"[ "$1" = --list ] && ! ls "$DATA" >&2 && echo '{"web": ["127.9.8.1", "127.9.8.2"]}'"#);
    assert_eq!(hosts(&plane, 2).await[1]["labels"]["group.web"], "true");
    follow(r#"echo 127.9.8.1; echo "$KEY has expired" >&2; exit 3"#);
    let reported = troubles(&plane, &["inventory-fails"]).await;
    assert!(reported.contains("exit code 3: *** has expired"), "{reported}");
    hosts(&plane, 2).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_url_that_never_answers_delays_no_other_cluster() {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", silent.local_addr().unwrap());
    let discovery = Discovery::start(&targets(1)).await;
    let plane = Plane::start(1).await;
    plane.apply(&format!("{{kind: cluster, name: a, follow: {{url: '{url}', timeout: 10m}}}}"));
    let _asked = tokio::time::timeout(STARTING, silent.accept()).await.unwrap().unwrap();
    plane.apply(&discovery.cluster());
    hosts(&plane, 1).await;
    plane.cli_ok(&["patch", "cluster", "a", "-p", "{follow: {timeout: 1s}}"]);
    assert!(troubles(&plane, &["inventory-fails"]).await.contains("longer than its `timeout` of 1 s"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv"]
async fn hosts_follow_the_real_ansible_inventory_on_a_control_host() {
    let environment = ansible_environment().await;
    let control = [Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&control));
    let files = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(files.path().join(name), text).unwrap();
    write(
        "1.ini",
        "[web]\nshop[1:2] rack=7\n[db]\ndb1\n[eu:children]\nweb\n[eu:vars]\nregion=eu\ndb_password=x\n",
    );
    write("2.yml", "plugin: constructed\ncompose: {ansible_host: \"'127.9.8.' ~ inventory_hostname[-1]\"}\n");
    let script = format!(
        "cd {} && LC_ALL=C.UTF-8 ANSIBLE_HOME=. {} {}/bin/ansible-inventory -i 1.ini -i 2.yml --list",
        files.path().display(),
        python::interpreter(&environment).display(),
        environment.display(),
    );
    let follow = json!({"script": script, "node": "web00", "group": "eu", "interval": "1s", "keep_labels": ["rack", "region"]});
    plane.post("clusters", json!({"name": "shop", "follow": follow})).await.unwrap();
    let second = hosts(&plane, 2).await.remove(1);
    assert_eq!(second["hostname"], "127.9.8.2");
    let labels = json!({"group.eu": "true", "group.web": "true", "inventory-host": "shop2", "rack": "7", "region": "eu"});
    assert_eq!(second["labels"], labels);

    // By default, Ansible would only warn, and print the hosts without their addresses.
    write("2.yml", "plugin: mistyped");
    let reported = troubles(&plane, &["inventory-fails"]).await;
    assert!(reported.contains("unknown plugin 'mistyped'"), "{reported}");
    assert_eq!(hosts(&plane, 2).await[1]["hostname"], "127.9.8.2");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs prometheus"]
async fn the_real_prometheus_finds_the_same_hosts_at_the_same_url() {
    let discovery = Discovery::start(&json!([
        {"targets": ["127.9.8.1:9100", "127.9.8.2:9100"], "labels": {"__meta_site": "a", "env": "prod"}},
        {"targets": ["127.9.8.2:9104", "[::1]:9100"], "labels": {"__meta_site": "a", "env": "prod"}},
        {"targets": []},
    ]))
    .await;
    let plane = Plane::start(1).await;
    plane.apply(&discovery.cluster());
    // It drops all targets, so that it scrapes nothing.
    let config = json!({"scrape_configs": [{
        "job_name": "shop",
        "http_sd_configs": [{"url": discovery.url, "authorization": {"type": "Bearer", "credentials": TOKEN}}],
        "relabel_configs": [{"action": "drop", "source_labels": ["__address__"]}],
    }]});
    let file = plane.path("prometheus.yml");
    std::fs::write(&file, config.to_string()).unwrap();
    let arguments =
        format!("--storage.tsdb.path={{dir}} --web.listen-address={{addr}} --config.file={}", file.display());
    let Some(prometheus) = Server::start("prometheus", &arguments, "/-/ready").await else {
        return println!("skipped: prometheus is not installed");
    };
    let theirs = until("Prometheus's targets", STARTING, || async {
        let answer: Value = serde_json::from_str(&prometheus.api.get("/api/v1/targets", &[]).await?).unwrap();
        let targets = answer["data"]["droppedTargets"].as_array().filter(|all| all.len() == 4).cloned();
        targets.ok_or_else(|| answer.to_string())
    })
    .await;
    let of_target = |target: &Value| {
        let labels = &target["discoveredLabels"];
        let host = labels["__address__"].as_str().unwrap().rsplit_once(':').unwrap().0;
        json!([host.trim_matches(['[', ']']), labels["__meta_site"], labels["env"]]).to_string()
    };
    let of_host =
        |host: &Value| json!([host["hostname"], host["labels"]["site"], host["labels"]["env"]]).to_string();
    let ours: BTreeSet<String> = hosts(&plane, 3).await.iter().map(of_host).collect();
    assert_eq!(ours, theirs.iter().map(of_target).collect::<BTreeSet<String>>());
}
