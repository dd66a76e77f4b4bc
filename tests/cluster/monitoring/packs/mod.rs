//! The packs, with Debian's own servers. The shell file of each pack causes its alerts on a machine of its own, which
//! `machine.sh` makes.

mod containers;
mod failures;
mod harmless;
mod named;
mod servers;
mod spring_boot;
mod ssh_machine;
mod upgraded;

use std::collections::BTreeSet;
use std::process::Command;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rscaler_documents::packs;
use rscaler_labels::Labels;
use rscaler_promql::{Memory, Options, Query};
use rscaler_scrape::Format;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;
use rscaler_test_support::wait::until;
use serde_json::{Value, json};

/// The thresholds that would take minutes or gigabytes to reach.
const LOWERED: [&str; 3] = ["> 300", "> 3600", "> 1073741824"];
const WAIT_TIMEOUT: Duration = Duration::from_secs(90);

pub(super) fn is_root() -> bool {
    let is_root = rustix::process::geteuid().is_root();
    if !is_root {
        println!("skipped: it takes root");
    }
    is_root
}

fn machine(story: &str, folder: &tempfile::TempDir) -> Command {
    let mut command = Command::new("unshare");
    command.args(["--mount", "--net", "--pid", "--cgroup", "--kill-child", "--mount-proc", "bash", "-c"]);
    command
        .arg([include_str!("machine.sh"), include_str!("servers.sh"), story].concat())
        .arg("bash")
        .arg(folder.path())
        .env("PACKS", concat!(env!("CARGO_MANIFEST_DIR"), "/api/documents/packs"));
    command
}

/// The series of a reading, with the labels that a peer gives them.
fn series(pack: &str, reading: &str) -> Vec<(Labels, f64)> {
    let scraped = rscaler_scrape::parse(reading.as_bytes(), Format::Text, &|_| true, 5000).unwrap();
    let target = [("node", "box"), ("cluster", "web"), ("instance", "box"), ("job", pack)];
    let all =
        scraped.samples.iter().map(|(labels, value, _)| (Labels::new(labels.iter().chain(target)), *value));
    let all: Vec<_> = all.collect();
    let different: BTreeSet<_> = all.iter().map(|(labels, _)| labels.to_string()).collect();
    assert_eq!(different.len(), all.len(), "a series is there twice: {reading}");
    all
}

fn has_result(expr: &str, memory: &Memory, now: i64) -> bool {
    let answer = Query::parse(expr).and_then(|query| query.instant(memory, now, &Options::default()));
    let answer = answer.unwrap_or_else(|error| panic!("{expr}: {error}"));
    matches!(answer.value, rscaler_promql::Value::Vector(_, found) if !found.is_empty())
}

/// Checks the alerts of each reading of a story. Each trigger must have one at some time, and each query of the dashboard a result.
fn check_story(name: &str, story: &str) {
    if !is_root() {
        return;
    }
    let documents = packs::named(name).unwrap().documents();
    let [counter, triggers @ .., dashboard] = &documents[..] else { panic!("{documents:?}") };
    let folder = tempfile::tempdir().unwrap();
    let ran = machine(story, &folder).env("SCRIPT", counter["script"].as_str().unwrap()).output().unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));

    let name_of = |trigger: &Value| trigger["name"].as_str().unwrap().to_string();
    let mut silent: BTreeSet<_> = triggers.iter().map(name_of).collect();
    let panels = dashboard["rows"][0]["panels"].as_array().unwrap();
    let queries = panels.iter().flat_map(|panel| panel["queries"].as_array().unwrap());
    let filled = |expr: &str| expr.replace("$node", "box").replace("$__rate_interval", "5m");
    let mut empty: Vec<_> = queries.map(|query| filled(query["expr"].as_str().unwrap())).collect();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64;
    let mut before = Vec::new();
    for section in String::from_utf8(ran.stdout).unwrap().split('\x1e').skip(1) {
        let (expected, reading) = section.split_once('\n').unwrap();
        let present = series(name, reading);
        let mut memory = Memory::default();
        for (labels, value) in &present {
            let earlier = before.iter().find(|(of, _)| of == labels).map(|(_, value)| *value);
            let earlier =
                earlier.into_iter().flat_map(|value| [(now - 300_000, value), (now - 290_000, value)]);
            memory.add(labels.clone(), earlier.chain([(now, *value)]));
        }
        let has_alert = |trigger: &&Value| {
            let expr = trigger["expr"].as_str().unwrap();
            let lowered = LOWERED
                .iter()
                .find_map(|end| expr.strip_suffix(end))
                .map(|left_side| format!("{left_side} > 0"));
            has_result(lowered.as_deref().unwrap_or(expr), &memory, now)
        };
        let alerts: BTreeSet<_> = triggers.iter().filter(has_alert).map(name_of).collect();
        assert_eq!(alerts, expected.split_whitespace().map(String::from).collect(), "{reading}");
        silent.retain(|trigger| !alerts.contains(trigger));
        empty.retain(|expr| !has_result(expr, &memory, now));
        before = present;
    }
    assert!(silent.is_empty() && empty.is_empty(), "{silent:?} {empty:?}");
}

#[test]
#[ignore = "needs services, root"]
fn postgresql_causes_each_alert() {
    check_story("postgresql", include_str!("postgresql.sh"));
}

#[test]
#[ignore = "needs services, root"]
fn mariadb_causes_each_alert() {
    check_story("mysql", include_str!("mysql.sh"));
}

#[test]
#[ignore = "needs services, root"]
fn redis_causes_each_alert() {
    check_story("redis", include_str!("redis.sh"));
}

#[test]
#[ignore = "needs services, root"]
fn nginx_causes_each_alert() {
    check_story("nginx", include_str!("nginx.sh"));
}

#[test]
#[ignore = "needs services, root"]
fn haproxy_causes_each_alert() {
    check_story("haproxy", include_str!("haproxy.sh"));
}

#[test]
#[ignore = "needs services, systemd, root"]
fn certificates_cause_each_alert() {
    check_story("certificates", include_str!("certificates.sh"));
}

#[test]
#[ignore = "needs services, root"]
fn apt_and_dnf_cause_each_alert() {
    check_story("updates", include_str!("updates.sh"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs services, root"]
async fn a_service_is_found_and_is_missed_until_it_is_uninstalled() {
    if !is_root() {
        return;
    }
    let (mut machine, mut host) = ssh_machine::SshMachine::start();
    machine.run(
        "cp /usr/bin/redis-server .; /srv/redis-server --port 0 --unixsocket /run/cache.sock --requirepass a >/dev/null &",
    );
    machine.run("soon redis-cli -s /run/cache.sock PING");

    let plane = Plane::start(1).await;
    let api = Api::of_peer(&plane, 0);
    let cli_output = |arguments: &[&str]| {
        let ran = plane.cli(arguments);
        let cli_output = String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap();
        assert!(ran.status.success(), "{cli_output}");
        cli_output
    };
    let key = plane.path("key");
    std::fs::write(&key, host.private_key()).unwrap();
    let address = format!("{}@{}:{}", host.user(), host.address(), host.port());
    let key = key.to_str().unwrap();
    let added = cli_output(&["hosts", "add", &address, "--name=box", "-i", key, "--yes", "--services"]);
    assert!(added.contains("box found: redis\n") && !added.contains("nginx-down"), "{added}");
    assert!(added.contains("box  redis: ") && added.contains("wants its password"), "{added}");
    assert_eq!(plane.get("triggers/redis-down").await.unwrap()["depends_on"], json!(["host-down"]));

    // A second look keeps what people have changed.
    cli_output(&["patch", "counter/redis", "interval=1s"]);
    cli_output(&["patch", "trigger/redis-down", "interval=1s", "for=0s"]);
    cli_output(&["delete", "dashboard/redis", "--yes"]);
    let again = cli_output(&["packs", "add"]);
    assert!(again.contains("box found: redis\n") && again.contains("needs nothing new"), "{again}");
    api.until_found("rscaler_check_failure{reason=~'next try after .* wants its password.*'}").await;
    machine.run("REDISCLI_AUTH=a redis-cli -s /run/cache.sock CONFIG SET requirepass ''");
    cli_output(&["test-connection", "box"]);
    api.until_found("redis_up{server='/run/cache.sock'} == 1").await;
    cli_output(&["delete", "trigger/crash-loop", "--yes"]);
    let again = cli_output(&["packs", "add", "redis", "--triggers"]);
    assert!(again.contains("triggers created: crash-loop\n"), "{again}");

    let until_absent = async |counter: &str| {
        until("the service is absent", WAIT_TIMEOUT, || async {
            let shown = cli_output(&["checks", "--counter", counter]);
            if shown.contains(" absent ") { Ok(()) } else { Err(shown) }
        })
        .await;
    };
    cli_output(&["packs", "add", "nginx"]);
    until_absent("nginx").await;
    // The search does not run a stored script, which here would say that every host has nginx.
    cli_output(&["patch", "counter/nginx", "script=echo nginx_up 1"]);
    let looked = cli_output(&["packs", "add", "--dry-run"]);
    assert!(looked.contains("box found: redis\n"), "{looked}");
    cli_output(&["patch", "counter/nginx", "script=echo '#' ABSENT"]);
    until_absent("nginx").await;

    // The service stops while its host can't be reached.
    host.stop();
    api.until_found("up{job='redis'} == 0").await;
    machine.run("kill $!; wait $!");
    host.listen();
    until("the service is missed", WAIT_TIMEOUT, || async {
        let shown = cli_output(&["alerts", "-l", "alertname=redis-down", "-o", "json"]);
        if shown.contains("Redis /run/cache.sock is not running") { Ok(()) } else { Err(shown) }
    })
    .await;
    until("the alert stands for the failing check", WAIT_TIMEOUT, || async {
        let troubles = plane.get("troubles").await.unwrap().to_string();
        if troubles.contains(r#""told_by":"redis-down""#) { Ok(()) } else { Err(troubles) }
    })
    .await;

    machine.run("rm redis-server");
    until_absent("redis").await;
    api.until_found("absent(up{job=~'redis|nginx'}) and on () absent(ALERTS{pack='redis'})").await;
}
