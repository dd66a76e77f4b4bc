//! The packs that 0.3.0 has set up, on peers of today.

use rscaler_test_support::hosts::{node, profile, secret};
use rscaler_test_support::prometheus::Api;
use rscaler_test_support::wait::until;
use serde_json::json;

use super::ssh_machine::SshMachine;
use super::{WAIT_TIMEOUT, is_root};

const START_REDIS: &str = "redis-server --port 0 --unixsocket /run/cache.sock --daemonize yes";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs services, root"]
async fn the_packs_of_an_earlier_release_are_fixed_and_repair_a_host() {
    if !is_root() {
        return;
    }
    let (_addresses, plane) = crate::releases::upgraded("f7d6072").await;
    until("only what people have edited to lack the fix of its script", WAIT_TIMEOUT, || async {
        let objects = plane.get("pack-objects?limit=500").await.map_err(|(_, why)| why)?;
        let objects = objects["items"].as_array().unwrap().iter();
        let unfixed = objects.filter(|object| {
            object["conflicts"] != json!([])
                || object["outdated"].as_array().unwrap().contains(&json!("/steps"))
        });
        let names = json!(Vec::from_iter(unfixed.map(|object| &object["name"])));
        if names == json!(["nginx-stock", "failed-unit"]) { Ok(()) } else { Err(names) }
    })
    .await;

    // The script of 0.3.0 would connect to this listener, which ends after one connection.
    let (mut machine, host) = SshMachine::start();
    machine.run("openssl s_server -nocert -www -naccept 1 -accept 7001 </dev/null >/dev/null &");
    machine.run("soon grep -q ':1B59 ' /proc/net/tcp /proc/net/tcp6");
    machine.run(START_REDIS);
    plane.cli_ok(&["patch", "counter/redis-stock", "interval=1s"]);
    let mut trigger = plane.get("triggers/redis-down-stock").await.unwrap();
    trigger["steps"].as_array_mut().unwrap().push(json!({"target": "firing-node", "script": START_REDIS}));
    let patch = json!({"interval": "1s", "for": "0s", "steps": trigger["steps"]});
    plane.cli_ok(&["patch", "trigger/redis-down-stock", "--patch", &patch.to_string()]);
    let login = secret("box", &host.private_key())
        + &profile("box", &host.user(), "key: {secret: box}\nhost_key: accept-new");
    plane.apply(&(login + &node("box", &host, "box").replace("cluster: web", "cluster: stock")));
    let api = Api::of_peer(&plane, 0);
    api.until_found("redis_up{node='box'} == 1").await;
    plane.post("counters/try", json!({"name": "certificates-stock", "node": "box"})).await.unwrap();
    machine.run("kill -0 $!");

    machine.run("redis-cli -s /run/cache.sock SHUTDOWN NOSAVE");
    machine.run("soon redis-cli -s /run/cache.sock PING");

    let shown = plane.cli_ok(&["packs", "update", "--edits", "replace", "--yes"]);
    assert!(shown.contains("-PATH=$PATH:/opt/nginx/sbin\n"), "{shown}");
    assert!(!plane.cli_ok(&["packs", "list"]).contains("outdated"));
    assert!(plane.cli_ok(&["get", "trigger/failed-unit", "-o", "yaml"]).contains("would restart"));
    assert!(plane.cli_ok(&["get", "trigger/memory", "-o", "yaml"]).contains("> 97"));
}
