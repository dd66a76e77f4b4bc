//! Row K: one command on one host at a time, over connections that are open. Next to it: OpenSSH with a kept master connection.

use std::os::unix::fs::PermissionsExt;
use std::process::Stdio;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tokio::process::Command;
use tokio::time::sleep;

use crate::CommandLine;
use crate::http::Http1;
use crate::process::{Usage, load_average};
use crate::table::{Table, quantile};
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::wait::until;

const HOSTS: usize = 10;
const COMMANDS: usize = 100;
/// The time between two commands. Each has ended before the next.
const PAUSE: Duration = Duration::from_millis(80);
/// Prints when it has begun.
const SCRIPT: &str = "date +%s%N";

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    let hosts: Vec<Host> = (0..HOSTS).map(|_| Host::start()).collect();
    let plane = Plane::start(3).await;
    fleet(&plane, &hosts, HOSTS).await;
    let warm = plane.post("clusters/fleet/run", json!({"command": "true"})).await.unwrap();
    run_over(&plane, warm["run"].as_u64().unwrap()).await;
    let key = plane.path("key");
    std::fs::write(&key, hosts[0].private_key()).unwrap();
    std::fs::set_permissions(&key, std::fs::Permissions::from_mode(0o600)).unwrap();
    let ssh = |host: &Host| {
        let mut ssh = Command::new("ssh");
        ssh.args(["-q", "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", "-i"]).arg(&key);
        ssh.arg("-S").arg(plane.path(host.address())).args(["-p", &host.port().to_string()]);
        ssh.stdin(Stdio::null()).kill_on_drop(true);
        ssh
    };
    let _masters: Vec<_> =
        hosts.iter().map(|host| ssh(host).args(["-MN", host.address()]).spawn().unwrap()).collect();
    until("the master connections", Duration::from_secs(30), || async {
        hosts
            .iter()
            .find(|host| !plane.path(host.address()).exists())
            .map_or(Ok(()), |host| Err(host.address()))
    })
    .await;

    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    let mut cpu = Vec::new();
    for _ in 0..asked.runs {
        let mut times = Vec::new();
        for host in hosts.iter().cycle().take(COMMANDS) {
            let asked = now();
            let output = ssh(host).args([host.address(), SCRIPT]).output().await.unwrap();
            times.push(ms_between(asked, &output.stdout));
            sleep(PAUSE).await;
        }
        theirs.push(times);
        let (times, cpu_ms) = our_run(&plane).await;
        ours.push(times);
        cpu.push(cpu_ms);
    }
    ours.iter_mut().chain(&mut theirs).for_each(|times| times.sort_by(f64::total_cmp));
    for (name, share, aim) in [("p50", 0.5, 12.0), ("p99", 0.99, 19.0)] {
        let of = |runs: &[Vec<f64>]| runs.iter().map(|times| quantile(times, share)).collect::<Vec<_>>();
        table.at_most("K", &format!("request to its start on the host: {name}"), &of(&ours), "ms", aim);
        table.note("K", &format!("OpenSSH with a kept master: {name}"), &of(&theirs), "ms");
    }
    table.at_most("K", "CPU of all peers a command, without idling", &cpu, "ms", 2.0);
    println!("   load average {}", load_average());
}

/// The times until the commands began, and the CPU time for each, in ms.
async fn our_run(plane: &Plane) -> (Vec<f64>, f64) {
    let pids = plane.pids();
    let mut http = Http1::connect(&plane.peers[plane.leader().await].api, &plane.token).await.unwrap();
    let body = json!({"command": SCRIPT}).to_string();
    let before = Usage::of(&pids);
    let began = Instant::now();
    let mut runs = Vec::new();
    for host in (0..HOSTS).cycle().take(COMMANDS) {
        let path = format!("/api/v1/nodes/n{host:03}/run");
        let asked = now();
        let answer = http.call("POST", &path, "application/json", body.as_bytes()).await.unwrap();
        runs.push((asked, serde_json::from_slice::<Value>(&answer.body).unwrap()["run"].as_u64().unwrap()));
        sleep(PAUSE).await;
    }
    let busy = Usage::of(&pids);
    sleep(began.elapsed()).await;
    let cpu = busy.since(before).cpu - Usage::of(&pids).since(busy).cpu;
    let mut times = Vec::new();
    for (asked, run) in runs {
        let task = &plane.get(&format!("tasks?run={run}")).await.unwrap()["items"][0];
        assert_eq!(task["state"], "succeeded", "{task}");
        let output =
            http.call("GET", &format!("/api/v1/tasks/{}/output", task["id"]), "", &[]).await.unwrap();
        times.push(ms_between(asked, &output.body));
    }
    (times, cpu * 1e3 / COMMANDS as f64)
}

fn now() -> i128 {
    jiff::Timestamp::now().as_nanosecond()
}

fn ms_between(asked: i128, printed: &[u8]) -> f64 {
    (String::from_utf8_lossy(printed).trim().parse::<i128>().unwrap() - asked) as f64 / 1e6
}

const OVER: Duration = Duration::from_secs(600);

/// Creates the nodes `n000`, `n001` and so on in the cluster `fleet`, distributed over the hosts.
async fn fleet(plane: &Plane, hosts: &[Host], count: usize) {
    let host = &hosts[0];
    let profile = json!({"kind": "ssh-profile", "name": "ops", "user": host.user(), "key": {"secret": "key"},
        "host_key": "accept-new"});
    let mut documents = vec![
        json!({"kind": "secret", "name": "key", "value": host.private_key()}),
        profile,
        json!({"kind": "cluster", "name": "fleet"}),
    ];
    for node in 0..count {
        let host = &hosts[node % hosts.len()];
        documents.push(json!({
            "kind": "node", "name": format!("n{node:03}"), "cluster": "fleet", "ssh_profile": "ops",
            "hostname": host.address(), "port": host.port(),
        }));
    }
    plane.post("apply", Value::Array(documents)).await.unwrap();
}

async fn run_over(plane: &Plane, run: u64) -> Value {
    until("a run to end", OVER, || async {
        let seen = plane.get(&format!("runs/{run}")).await.map_err(|(_, body)| body)?;
        match seen["state"].as_str() {
            Some("queued" | "running") => Err(seen),
            _ => Ok(seen),
        }
    })
    .await
}
