//! Crosses each pack with the ways in which its real server fails, and states the one alert that each of them must raise.
//!
//! Each column of a table is a shell function in the folder `failures`. It causes the failure, confirms it without rscaler, and
//! takes readings. A cell names a trigger of the pack without its prefix, so `down` in the row `redis` is `redis-down`.
//! The cell `check-fails` stands for the alert `rscaler.check-fails`, and `none` for no alert.

use std::collections::BTreeSet;

use rscaler_documents::packs;
use rscaler_labels::Labels;
use rscaler_promql::Memory;
use serde_json::Value;

use super::{has_result, is_root, machine, series};

/// A server that does not answer a client is down, unless the cause is rscaler's own access.
///
/// - MariaDB and nginx still answer when their disk is full. The host's trigger `disk-full` reports that.
/// - HAProxy still answers at its socket when its connections are used up. It lets further clients wait.
/// - Two cells have no meaning, because HAProxy and the stand-in for Spring Boot write no files.
const SERVERS: &str = "
pack        healthy unusual stopped killed frozen out_of_connections out_of_disk     dead_behind_proxy wrong_password
postgresql  none    none    down    down   down   down               down            down              check-fails
mysql       none    none    down    down   down   down               none            down              check-fails
redis       none    none    down    down   down   down               save-fails      down              check-fails
nginx       none    none    down    down   down   down               none            down              check-fails
haproxy     none    none    down    down   down   connections        writes-no-files down              check-fails
spring-boot none    none    down    down   down   down               writes-no-files down              check-fails
";

/// A container that is meant to run, and does not, is down, unless a person has stopped this run or it has finished its work.
const CONTAINERS: &str = "
engine healthy crash   signal_then_crash engine_restart deliberate_stop finished_job
docker none    stopped stopped           stopped        none            none
podman none    stopped stopped           stopped        none            none
";

const CHECK_FAILS: &str = "rscaler.check-fails";
/// The time of each reading, in milliseconds. No trigger of these packs depends on the date.
const NOW: i64 = 1_000_000_000;

/// The columns that have a meaning for a row, each with its cell.
fn cells<'a>(table: &'a str, row: &str) -> Vec<(&'a str, &'a str)> {
    let mut lines = table.trim().lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let columns = lines.next().unwrap();
    let cells = lines.find(|cells| cells[0] == row).unwrap();
    assert_eq!(cells.len(), columns.len());
    columns.into_iter().zip(cells).skip(1).filter(|(_, cell)| *cell != "writes-no-files").collect()
}

/// The series of a reading. Those that were there `before` have had their earlier values five minutes ago.
fn history(before: &[(Labels, f64)], present: &[(Labels, f64)]) -> Memory {
    let mut memory = Memory::default();
    for (labels, value) in present {
        let earlier = before.iter().filter(|(of, _)| of == labels);
        let earlier = earlier.flat_map(|(_, value)| [(NOW - 300_000, *value), (NOW - 290_000, *value)]);
        memory.add(labels.clone(), earlier.chain([(NOW, *value)]));
    }
    memory
}

/// The alerts that a reading raises. A server that is down explains the other triggers of its pack.
fn alerts(pack: &str, triggers: &[Value], memory: &Memory, reading: &str) -> BTreeSet<String> {
    let firing = triggers.iter().filter(|trigger| has_result(trigger["expr"].as_str().unwrap(), memory, NOW));
    let mut alerts: BTreeSet<_> =
        firing.map(|trigger| trigger["name"].as_str().unwrap().to_string()).collect();
    let down = format!("{pack}-down");
    if alerts.contains(&down) {
        alerts = BTreeSet::from([down]);
    }
    let servers = reading.lines().filter_map(|line| line.strip_prefix("# SERVER "));
    let states: Vec<_> = servers.filter_map(|server| server.split(' ').nth(1)).collect();
    assert!(!states.is_empty(), "the reading has no server: {reading}");
    if states.contains(&"unreadable") || states.contains(&"partial") {
        alerts.insert(CHECK_FAILS.to_string());
    }
    alerts
}

/// Runs the columns of a row on one machine, and reports each reading whose alerts differ from its cell.
fn check(pack: &str, cells: &[(&str, &str)], functions: &str) {
    if !is_root() {
        return;
    }
    let documents = packs::named(pack).unwrap().documents();
    let [counter, triggers @ .., _dashboard] = &documents[..] else { panic!("{documents:?}") };
    let mut unread: Vec<_> = cells.iter().map(|(column, _)| *column).collect();
    let story = format!("{functions}\nfor column in {}; do run_column; done", unread.join(" "));
    let folder = tempfile::tempdir().unwrap();
    let ran = machine(&story, &folder).env("SCRIPT", counter["script"].as_str().unwrap()).output().unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));

    let mut wrong = Vec::new();
    let mut before: Vec<(Labels, f64)> = Vec::new();
    for section in String::from_utf8(ran.stdout).unwrap().split('\x1e').skip(1) {
        let (column, reading) = section.split_once('\n').unwrap();
        let (_, cell) = cells.iter().find(|(of, _)| *of == column).unwrap();
        let expected = match *cell {
            "none" => BTreeSet::new(),
            "check-fails" => BTreeSet::from([CHECK_FAILS.to_string()]),
            trigger => BTreeSet::from([format!("{pack}-{trigger}")]),
        };
        let present = series(pack, reading);
        let raised = alerts(pack, triggers, &history(&before, &present), reading);
        if raised != expected {
            wrong.push(format!("{column} raises {raised:?} instead of {expected:?}:\n{reading}"));
        }
        unread.retain(|other| *other != column);
        // The readings of a server's different names alternate, so each series keeps its own last value.
        before.retain(|(of, _)| present.iter().all(|(labels, _)| labels != of));
        before.extend(present);
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(unread.is_empty(), "these columns have no reading: {unread:?}");
}

fn check_server(pack: &str, functions: &str) {
    check(pack, &cells(SERVERS, pack), &[include_str!("failures/server.sh"), functions].concat());
}

fn check_engine(engine: &str) {
    let functions = concat!(include_str!("engine.sh"), include_str!("failures/containers.sh"));
    check("containers", &cells(CONTAINERS, engine), &format!("engine={engine}\n{functions}"));
}

#[test]
#[ignore = "needs services, root"]
fn each_failure_of_postgresql_raises_its_alert() {
    check_server("postgresql", include_str!("failures/postgresql.sh"));
}

#[test]
#[ignore = "needs services, root"]
fn each_failure_of_mariadb_raises_its_alert() {
    check_server("mysql", include_str!("failures/mysql.sh"));
}

#[test]
#[ignore = "needs services, root"]
fn each_failure_of_redis_raises_its_alert() {
    check_server("redis", include_str!("failures/redis.sh"));
}

#[test]
#[ignore = "needs services, root"]
fn each_failure_of_nginx_raises_its_alert() {
    check_server("nginx", include_str!("failures/nginx.sh"));
}

#[test]
#[ignore = "needs services, root"]
fn each_failure_of_haproxy_raises_its_alert() {
    check_server("haproxy", include_str!("failures/haproxy.sh"));
}

#[test]
#[ignore = "needs services, root"]
fn each_failure_of_spring_boot_raises_its_alert() {
    check_server("spring-boot", include_str!("failures/spring-boot.sh"));
}

#[test]
#[ignore = "needs containers, services, root"]
fn each_end_of_a_container_in_docker_raises_its_alert() {
    check_engine("docker");
}

#[test]
#[ignore = "needs containers, services, root"]
fn each_end_of_a_container_in_podman_raises_its_alert() {
    check_engine("podman");
}
