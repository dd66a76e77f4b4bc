//! A peer stops or is removed. Other peers take over its work, no reading is missed, and clients continue with another peer.

use std::process::Stdio;

use reqwest::Method;
use serde_json::{Value, json};

use crate::first_path::{nodes, points};
use rscaler_test_support::hosts::{Host, counter};
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

/// The interval of the counter. It is long enough that a reading ends before the next one is due, even on a busy machine.
const INTERVAL_MS: i64 = 5000;

const ACTIONS: &str = r#"---
kind: action
name: wait
type: command
script: 'echo begun >>"$RSCALER_DIR/begun"; while [ -d "$RSCALER_DIR" ] && [ ! -e "$RSCALER_DIR/go" ]; do sleep 0.1; done'
timeout: 10m
---
{kind: action, name: once, type: fabric, fabfile: "import fabric.api\ndef work():\n    __import__('time').sleep(540)\n", tasks: [work], timeout: 10m}
---
{kind: action, name: again, type: pause, for: 9m, timeout: 10m}
"#;

/// Starts three peers and a host for each. Returns when all hosts are being read.
async fn start(environment: &[(&str, &str)]) -> (Plane, Vec<Host>) {
    let hosts: Vec<Host> = (0..3).map(|_| Host::start()).collect();
    let plane = Plane::start_with(3, environment).await;
    let load = counter("load", "echo 1").replace("interval: 1s", "interval: 5s");
    plane.apply(&(nodes(&hosts) + &load + ACTIONS));
    for node in 0..hosts.len() {
        samples_after(&plane, node, 0).await;
    }
    (plane, hosts)
}

/// The times of a host's readings, as soon as there are two after `after`.
async fn samples_after(plane: &Plane, node: usize, after: i64) -> Vec<i64> {
    let path = format!("nodes/web{node:02}/counters/load/samples?from=-5m");
    until("samples to flow", STARTING, || async {
        let samples = plane.get(&path).await.map_err(|(_, body)| body)?;
        let times: Vec<i64> = points(&samples).into_iter().map(|(at, _)| at).collect();
        if times.iter().filter(|at| **at > after).count() >= 2 { Ok(times) } else { Err(samples) }
    })
    .await
}

async fn assert_nothing_missed(plane: &Plane) {
    let now = jiff::Timestamp::now().as_millisecond();
    for node in 0..3 {
        let times = samples_after(plane, node, now).await;
        let steps: Vec<i64> = times.windows(2).map(|pair| pair[1] - pair[0]).collect();
        assert!(steps.iter().all(|step| *step == INTERVAL_MS), "web{node:02}: {steps:?}");
    }
}

/// Runs an action on every host. When all tasks run, returns the one of this peer.
async fn run_there(plane: &Plane, action: &str, peer: u64) -> Value {
    let run = plane.post("clusters/web/run", json!({"action": action})).await.unwrap()["run"].clone();
    until("a task to run at each peer", STARTING, || async {
        let tasks = plane.get(&format!("tasks?run={run}")).await.map_err(|(_, body)| body)?;
        let all = tasks["items"].as_array().unwrap();
        let there = all.iter().find(|task| task["peer"] == json!(peer)).cloned();
        let are_all_running = all.iter().all(|task| task["state"] == "running");
        if are_all_running { there.ok_or(tasks) } else { Err(tasks) }
    })
    .await
}

/// Runs an action that any peer may get until one of its tasks is at this peer, and returns that.
async fn run_until_there(plane: &Plane, action: &str, peer: u64) -> Value {
    until("a task to run at the peer", STARTING, || async {
        let run = plane.post("clusters/web/run", json!({"action": action})).await.unwrap()["run"].clone();
        let tasks = until("the tasks to run", STARTING, || async {
            let list = plane.get(&format!("tasks?run={run}")).await.map_err(|(_, body)| body)?;
            let tasks = list["items"].as_array().unwrap().clone();
            let all_run = !tasks.is_empty() && tasks.iter().all(|task| task["state"] == "running");
            if all_run { Ok(tasks) } else { Err(list) }
        })
        .await;
        tasks.into_iter().find(|task| task["peer"] == json!(peer)).ok_or(run)
    })
    .await
}

async fn peer(plane: &Plane, asked: usize, id: u64) -> Result<Option<Value>, Value> {
    let peers = plane.ask(asked, Method::GET, "peers", None).await.map_err(|(_, body)| body)?;
    Ok(peers["items"].as_array().unwrap().iter().find(|peer| peer["id"] == json!(id)).cloned())
}

/// Waits until a peer is removed.
async fn gone(plane: &Plane, asked: usize, id: u64) {
    until("it to be removed", STARTING, || async {
        match peer(plane, asked, id).await? {
            None => Ok(()),
            Some(peer) => Err(peer),
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_peer_is_drained_before_it_is_removed() {
    let (mut plane, hosts) = start(&[]).await;
    plane.use_own_token().await;
    let goes = plane.leader().await;
    let id = plane.id(goes).await;
    let asked = (goes + 1) % 3;
    let task = run_there(&plane, "wait", id).await;

    let mut command = plane.cli_command(&["peers", "remove", &id.to_string(), "--yes", "--within", "2m"]);
    let removing = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    until("others to lead and collect in its place", STARTING, || async {
        let peer = peer(&plane, asked, id).await?.expect("it is not removed while a task runs");
        let is_drained = peer["draining"] == true && peer["nodes"] == 0 && peer["role"] != "leader";
        if is_drained && peer["tasks"] == 1 { Ok(()) } else { Err(peer) }
    })
    .await;
    let new = plane.post("clusters/web/run", json!({"command": "true"})).await.unwrap()["run"].clone();
    until("new tasks to end", STARTING, || async {
        let run = plane.get(&format!("runs/{new}")).await.map_err(|(_, body)| body)?;
        if run["state"] == "succeeded" { Ok(()) } else { Err(run) }
    })
    .await;
    let tasks = plane.get(&format!("tasks?run={new}")).await.unwrap();
    assert!(tasks["items"].as_array().unwrap().iter().all(|task| task["peer"] != json!(id)), "{tasks}");

    for host in &hosts {
        host.write("go", "");
    }
    let removed = removing.wait_with_output().unwrap();
    let message = String::from_utf8_lossy(&removed.stderr).into_owned();
    assert!(removed.status.success() && message.contains("still runs 1 task"), "{message}");
    let task = plane.ask(asked, Method::GET, &format!("tasks/{}", task["id"]), None).await.unwrap();
    assert_eq!((&task["state"], &task["attempt"]), (&json!("succeeded"), &json!(1)), "{task}");
    gone(&plane, asked, id).await;
    plane.peers[goes].kill();
    assert_nothing_missed(&plane).await;

    // A dead peer is removed at once, whatever time limit is given.
    let third = plane.join().await;
    plane.voters(3).await;
    let id = plane.id(third).await;
    plane.peers[third].kill();
    plane.cli_ok(&["peers", "remove", &id.to_string(), "--yes", "--within", "30d"]);
    gone(&plane, asked, id).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs venv"]
async fn a_stopped_peer_hands_over_its_commands_and_reports_what_it_had_to_end() {
    // Even so short a time must be enough to end a Fabric script and report that.
    let (mut plane, hosts) = start(&[("RSCALER_SERVER_GRACE", "6s")]).await;
    let stops = plane.leader().await;
    let id = plane.id(stops).await;
    let asked = (stops + 1) % 3;
    let command = run_there(&plane, "wait", id).await;
    let once = run_until_there(&plane, "once", id).await;
    let again = run_until_there(&plane, "again", id).await;

    assert_eq!(plane.peers[stops].stop(), Some(0), "{}", plane.peers[stops].log());
    let log = plane.peers[stops].whole_log();
    assert!(
        log.contains(&format!("{} (then ended)", once["id"])) && log.contains("(then handed over)"),
        "{log}"
    );
    let task = async |task: &Value| {
        plane.ask(asked, Method::GET, &format!("tasks/{}", task["id"]), None).await.map_err(|(_, body)| body)
    };
    let lost = until("the asked peer to know how it ended", STARTING, || async {
        let now = task(&once).await?;
        if now["state"] == "running" { Err(now) } else { Ok(now) }
    })
    .await;
    let reason = lost["reason"].as_str().unwrap_or_default();
    assert!(lost["state"] == "lost" && reason.contains("was stopped in the middle"), "{lost}");
    let taken = until("another peer to run it", STARTING, || async {
        let now = task(&again).await?;
        if now["state"] == "running" && now["peer"] != json!(id) { Ok(now) } else { Err(now) }
    })
    .await;
    // The peer reported this itself when it stopped; its session did not have to expire.
    let first = &taken["history"][0];
    assert!(first["reason"].as_str().unwrap().contains("was stopped in the middle"), "{taken}");
    assert_eq!(taken["attempt"], 2, "{taken}");
    assert_nothing_missed(&plane).await;

    hosts.iter().for_each(|host| host.write("go", ""));
    until("the command to succeed", STARTING, || async {
        let now = task(&command).await?;
        if now["state"] == "succeeded" && now["peer"] != json!(id) { Ok(()) } else { Err(now) }
    })
    .await;
    for host in &hosts {
        assert_eq!(host.read("begun").as_deref(), Some("begun\n"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_run_is_followed_to_its_end_whichever_peers_go() {
    let host = Host::start();
    let mut plane = Plane::start(3).await;
    plane.apply(&nodes(std::slice::from_ref(&host)));
    // The peer that runs the task is stopped last.
    let stays = until("a peer to take the host", STARTING, || async {
        let peers = plane.get("peers").await.map_err(|(_, body)| body)?;
        let taken = peers["items"].as_array().unwrap().iter().find(|peer| peer["nodes"] == 1);
        taken
            .and_then(|taken| plane.peers.iter().position(|peer| taken["name"] == json!(peer.name)))
            .ok_or(peers)
    })
    .await;
    let go = [(stays + 1) % 3, (stays + 2) % 3];
    let apis = [go[0], go[1], stays].map(|place| format!("http://{}", plane.peers[place].api));
    let script =
        "i=0; while [ ! -e \"$RSCALER_DIR/enough\" ]; do i=$((i + 1)); echo $i; sleep 0.05; done; exit 7";
    let mut command = plane.cli_command(&["run", "--node", "web00", "--", "sh", "-c", script]);
    let shown = plane.path("shown");
    command.env("RSCALER_API", apis.join(",")).stdout(std::fs::File::create(&shown).unwrap());
    let run = command.stderr(Stdio::piped()).spawn().unwrap();

    let lines = || std::fs::read_to_string(&shown).unwrap().lines().map(str::to_string).collect::<Vec<_>>();
    let more = async |when: &str| {
        let before = lines().len();
        until(&format!("more output {when}"), STARTING, || async {
            let now = lines().len();
            if now >= before + 10 { Ok(()) } else { Err(now) }
        })
        .await;
    };
    more("at first").await;
    plane.peers[go[0]].kill();
    more("after its peer was killed").await;
    plane.peers[go[0]].restart();
    plane.ready(go[0]).await;
    assert_eq!(plane.peers[go[1]].stop(), Some(0));
    more("after the next one was stopped").await;
    host.write("enough", "");

    let ended = tokio::task::spawn_blocking(move || run.wait_with_output().unwrap()).await.unwrap();
    assert_eq!(ended.status.code(), Some(7), "{}", String::from_utf8_lossy(&ended.stderr));
    let lines = lines();
    let all: Vec<String> = (1..=lines.len()).map(|number| number.to_string()).collect();
    assert_eq!(lines, all, "each line comes once");
    let runs = plane.get("runs").await.unwrap();
    assert_eq!(runs["items"].as_array().unwrap().len(), 1, "{runs}");
}
