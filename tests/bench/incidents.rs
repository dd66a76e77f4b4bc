//! Row `incidents`: an incident begins on each host at once, while the pager and the chat are down. The pager returns while they
//! fire, and the chat only after their end. So messages about all of them are retried, accepted and withdrawn.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::CommandLine;
use crate::process::{load_average, term};
use crate::table::Table;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::receiver::Receiver;
use rscaler_test_support::wait::{eventually, until};

const ROW: &str = "incidents";
const TIMEOUT: Duration = Duration::from_secs(180);
const HOSTS_A_REQUEST: usize = 2000;

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    let count = *asked.hosts.last().unwrap();
    let hosts: Vec<String> = (0..count).map(|number| format!("h{number:05}")).collect();
    let pager = Receiver::failing().await;
    let chat = Receiver::failing().await;
    let plane = Plane::start(3).await;
    define(&plane, &hosts, &pager, &chat).await;
    push(&plane, &hosts, 0).await;
    let term_before = term(&plane).await;

    let began = Instant::now();
    push(&plane, &hosts, 9).await;
    let last = format!("incidents/{count}");
    until("all incidents", TIMEOUT, || plane.get(&last)).await;
    let opened_in = began.elapsed().as_secs_f64();
    eventually("retries", TIMEOUT, || pager.refused() > 1 && chat.refused() > 1).await;
    pager.recover();
    eventually("the page", TIMEOUT, || pager.accepted("event_action").contains(&json!("trigger"))).await;

    push(&plane, &hosts, 0).await;
    eventually("the page's end", TIMEOUT, || pager.accepted("event_action").contains(&json!("resolve")))
        .await;
    chat.recover();
    eventually("the chat's message", TIMEOUT, || !chat.accepted("text").is_empty()).await;
    tokio::time::sleep(Duration::from_secs(10)).await;

    let pages = pager.accepted("event_action").into_iter().filter(|action| *action == "trigger").count();
    let elections = term(&plane).await - term_before;
    table.note(
        ROW,
        &format!("{count} incidents: from the first sample until all are open"),
        &[opened_in],
        "s",
    );
    table.at_most(ROW, &format!("{count} incidents: pages"), &[pages as f64], "", 1.0);
    table.at_most(ROW, &format!("{count} incidents begin and end: elections"), &[elections as f64], "", 0.0);
    println!("   load average {}", load_average());
}

async fn define(plane: &Plane, hosts: &[String], pager: &Receiver, chat: &Receiver) {
    let documents = json!([
        {"kind": "cluster", "name": "fleet"},
        {"kind": "counter", "name": "load", "type": "push", "interval": "5m", "clusters": ["fleet"]},
        {"kind": "secret", "name": "key", "value": "0123456789"},
        {"kind": "secret", "name": "chat", "value": chat.url},
        {"kind": "action", "name": "pager", "type": "webhook", "preset": "pagerduty", "url": pager.url, "token": {"secret": "key"}},
        {"kind": "action", "name": "chat", "type": "webhook", "preset": "slack", "url": {"secret": "chat"}},
        {"kind": "trigger", "name": "hot", "cluster": "fleet", "per": "node", "notify": ["pager", "chat"], "group_wait": "15s",
         "when": [{"counter": "load", "op": ">", "threshold": 4}]},
    ]);
    plane.post("apply", documents).await.unwrap();
    for some in hosts.chunks(HOSTS_A_REQUEST) {
        let nodes = some
            .iter()
            .map(|host| json!({"kind": "node", "name": host, "cluster": "fleet", "hostname": "127.0.0.1"}));
        plane.post("apply", nodes.collect()).await.unwrap();
    }
}

async fn push(plane: &Plane, hosts: &[String], value: u32) {
    for some in hosts.chunks(HOSTS_A_REQUEST) {
        let now = jiff::Timestamp::now().as_millisecond();
        let samples: Value =
            some.iter().map(|host| json!({"counter": "load", "node": host, "t": now, "v": value})).collect();
        plane.post("samples", json!({"samples": samples})).await.unwrap();
    }
}
