//! Each server has its own state, reason and incident. People name, ignore and grant them.

use rscaler_test_support::hosts::{node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;
use rscaler_test_support::wait::until;
use serde_json::{Value, json};

use super::ssh_machine::SshMachine;
use super::{WAIT_TIMEOUT, is_root};

const PASSWORD: &str = "correct 'horse' $HOME";

async fn until_listed(plane: &Plane, expected: Value) {
    until("the states of the servers", WAIT_TIMEOUT, || async {
        let listed: Value = serde_json::from_str(&plane.cli_ok(&["services", "-o", "json"])).unwrap();
        let states =
            listed.as_array().unwrap().iter().map(|service| json!([service["server"], service["state"]]));
        if json!(Vec::from_iter(states)) == expected { Ok(()) } else { Err(listed) }
    })
    .await;
}

async fn until_open(plane: &Plane, servers: &[&str]) {
    until("one incident for each server that is down", WAIT_TIMEOUT, || async {
        let open: Value = serde_json::from_str(&plane.cli_ok(&["incidents", "-o", "json"])).unwrap();
        let summaries = Vec::from_iter(
            open.as_array().unwrap().iter().filter_map(|incident| incident["summary"].as_str()),
        );
        // A reading may still see the process of a server that is stopping, or lose its connection to it.
        let has_incident = |server: &&str| {
            let reasons = ["is not running", "refuses connections", "does not answer: Error: "]
                .map(|reason| format!("Redis {server} {reason}"));
            summaries.iter().any(|summary| reasons.iter().any(|reason| summary.contains(reason)))
        };
        if summaries.len() == servers.len() && servers.iter().all(has_incident) { Ok(()) } else { Err(open) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs services, root"]
async fn each_server_is_missed_ignored_named_and_granted_by_itself() {
    if !is_root() {
        return;
    }
    let (mut machine, host) = SshMachine::start();
    let [a, b, locked] = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"];
    for port in 7001..=7003 {
        machine
            .run(&format!("redis-server --port {port} --save '' >/dev/null & soon redis-cli -p {port} PING"));
    }
    machine.run(&format!("redis-cli -p 7003 CONFIG SET requirepass {}", rscaler_ssh::shell_word(PASSWORD)));
    let plane = Plane::start(1).await;
    let login = secret("box", &host.private_key())
        + &profile("box", &host.user(), "key: {secret: box}\nhost_key: accept-new");
    plane.post("apply", json!([{"kind": "cluster", "name": "web"}])).await.unwrap();
    plane.apply(&(login + &node("box", &host, "box")));
    plane.cli_ok(&["packs", "add", "redis"]);
    until_listed(&plane, json!([[a, "up"], [b, "up"], [locked, "unreadable"]])).await;
    plane.cli_ok(&["patch", "counter/redis", "interval=1s"]);
    plane.cli_ok(&["patch", "trigger/redis-down", "interval=1s", "for=0s"]);

    machine.run("redis-cli -p 7001 SHUTDOWN; redis-cli -p 7002 SHUTDOWN");
    until_open(&plane, &[a, b]).await;
    until("only the servers that are down to have their troubles told", WAIT_TIMEOUT, || async {
        let troubles = plane.get("troubles").await.unwrap();
        let of_redis = troubles["items"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|trouble| trouble["object"] == "counter/redis");
        let reporting_triggers = Vec::from_iter(of_redis.map(|trouble| trouble["told_by"].clone()));
        if json!(reporting_triggers) == json!(["redis-down", "redis-down", null]) {
            Ok(())
        } else {
            Err(troubles)
        }
    })
    .await;

    // The others still fail the check, which must not keep the alert of the ignored one.
    plane.cli_ok(&["services", "ignore", "box", "redis:7001"]);
    until_open(&plane, &[b]).await;
    let ended = json!([plane.get("incidents/1").await.unwrap(), plane.get("incidents/2").await.unwrap()]);
    let ended = ended.to_string();
    assert!(ended.contains("\"removed\"") && !ended.contains("\"recovered\""), "{ended}");
    let api = Api::of_peer(&plane, 0);
    api.until_found(&format!("max_over_time(redis_up{{server='{a}'}}[1h]) == 1")).await;

    // This client keeps the command lines of all processes while it runs.
    machine.run("mkdir spy; cp /usr/bin/redis-cli spy");
    machine.run(r#"printf '#!/bin/sh\ncat /proc/[0-9]*/cmdline >>/srv/lines\nexec /srv/spy/redis-cli "$@"\n' | install /dev/stdin spy/wrapper"#);
    machine.run("mount --bind spy/wrapper /usr/bin/redis-cli");
    let value = json!({"kind": "secret", "name": "cache", "value": format!("{PASSWORD}\n")});
    plane.post("apply", json!([value])).await.unwrap();
    plane.cli_ok(&["services", "add", "redis", "7003", "--from", "box", "--password-secret", "cache"]);
    // A further option keeps the password.
    plane.cli_ok(&["services", "add", "redis", "7003", "--from", "box", "--user", "default"]);
    until_listed(&plane, json!([[a, "ignored"], [b, "down"], [locked, "up"]])).await;
    machine
        .run("grep -aq 'redis-cli.-h' lines; if grep -rqs 'corr[e]ct' lines /srv/ops /run; then false; fi");
    assert!(!plane.get("checks").await.unwrap().to_string().contains("horse"));
    assert!(!plane.cli(&["delete", "secret/cache", "--yes"]).status.success());

    // A server with TLS is read under its name alone, with the authority that is given.
    machine.run("make_certificate root 7004");
    machine.run("redis-server --port 0 --tls-port 7004 --tls-cert-file tls.crt --tls-key-file tls.key --tls-auth-clients no >/dev/null &");
    let authority = plane.path("authority.pem");
    machine.run(&format!("cp tls.crt {}", authority.display()));
    let options = ["--from", "box", "--timeout", "40s", "--server-ca", authority.to_str().unwrap()];
    let added = plane.cli(&[&["services", "add", "redis", "localhost:7004"][..], &options].concat());
    assert!(String::from_utf8_lossy(&added.stderr).contains("has a `timeout` of 45s or more"), "{added:?}");
    until_listed(&plane, json!([[a, "ignored"], [b, "down"], [locked, "up"], ["localhost:7004", "up"]]))
        .await;
    api.until_found("ssl_cert_not_after{server='localhost:7004'}").await;
    machine.run("stop $!");
    plane.cli_ok(&["services", "remove", "box", "redis:localhost:7004"]);

    plane.cli_ok(&["services", "remove", "box", "redis:7001"]);
    until_listed(&plane, json!([[a, "down"], [b, "down"], [locked, "up"]])).await;
    plane.post("apply", json!([{"kind": "cluster", "name": "shop"}])).await.unwrap();
    plane.cli_ok(&["patch", "node/box", "cluster=shop"]);
    until_listed(&plane, json!([[a, "down"], [b, "down"], [locked, "unreadable"]])).await;

    plane.cli_ok(&["services", "ignore", "box", "redis"]);
    until_open(&plane, &[]).await;
    machine.run("nginx; soon nginx_workers");
    plane.cli_ok(&["packs", "add", "nginx", "--grant"]);
    machine.run("curl -fs 127.0.0.1:10001/stub_status | grep -q Active");
    until_listed(&plane, json!([["/etc/nginx/nginx.conf", "up"], [null, "ignored"]])).await;

    let entry = json!({"services": [{"pack": "nginx", "server": "lb:80", "node": "gone"}]});
    plane.cli_ok(&["patch", "cluster/shop", "--patch", &entry.to_string()]);
    until("the entry without a host to be a trouble", WAIT_TIMEOUT, || async {
        let troubles = plane.get("troubles").await.unwrap().to_string();
        if troubles.contains("has no host `gone`") { Ok(()) } else { Err(troubles) }
    })
    .await;
}
