//! Node exporters whose samples come by remote write, and the control plane that takes them.

use std::ops::Range;
use std::time::Duration;

use futures::future::join_all;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep_until};

use crate::http::Http1;
use rscaler_test_support::fleet_data::Random;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::{Dashboard, SCRAPE_MS, Series};

const CORES: usize = 4;
/// Prometheus spreads the series over its shards by a hash. Each shard has one request under way.
const SHARDS: usize = 4;
/// The default of Prometheus.
const SAMPLES_A_REQUEST: usize = 2000;

/// Hosts with the metrics of the dashboard "Node Exporter Full".
pub(super) struct Fleet {
    shards: [Vec<Series>; SHARDS],
    hosts: usize,
    /// The time of round 0, in ms.
    begin: i64,
}

/// Where requests go.
pub(super) struct Receiver {
    pub(super) addr: String,
    pub(super) token: String,
    pub(super) path: &'static str,
}

impl Receiver {
    pub(super) async fn leader_of(plane: &Plane) -> Receiver {
        let addr = plane.peers[plane.leader().await].api.clone();
        Receiver { addr, token: plane.token.clone(), path: "/prometheus/api/v1/write" }
    }
}

impl Fleet {
    /// As many hosts as have `series` together. They have been scraped `rounds` times until now.
    pub(super) fn new(series: usize, rounds: i64) -> Result<Fleet, &'static str> {
        let metrics = Dashboard::read()?.metrics();
        let mut random = Random(1);
        let begin = jiff::Timestamp::now().as_millisecond() - rounds * SCRAPE_MS;
        let mut fleet = Fleet { shards: Default::default(), hosts: 0, begin };
        while fleet.series() < series {
            for series in Series::of_host(fleet.hosts, CORES, &metrics) {
                fleet.shards[random.next() as usize % SHARDS].push(series);
            }
            fleet.hosts += 1;
        }
        Ok(fleet)
    }

    pub(super) fn series(&self) -> usize {
        self.shards.iter().map(Vec::len).sum()
    }

    /// Adds the hosts as nodes, and a counter that takes their series.
    pub(super) async fn define(&self, plane: &Plane) {
        plane.apply("{kind: cluster, name: fleet}\n---\n{kind: counter, name: agents, type: remote-write}");
        let node = |host| json!({"kind": "node", "name": format!("h{host:04}"), "cluster": "fleet", "hostname": "127.0.0.1"});
        for nodes in (0..self.hosts).map(node).collect::<Vec<_>>().chunks(2000) {
            plane.post("apply", json!(nodes)).await.unwrap();
        }
    }

    /// Sends the samples of some rounds, those of a series together. One round is what an agent sends. The requests are spread
    /// evenly over `time`, and are late if they are not taken that fast. Returns how long each took, in ms.
    pub(super) async fn send(&mut self, to: &Receiver, rounds: Range<i64>, time: Duration) -> Vec<f64> {
        let began = Instant::now();
        let begin = self.begin;
        let scrapes = rounds.map(|round| begin + round * SCRAPE_MS);
        let send = async |shard: &mut Vec<Series>| {
            let mut http = Http1::connect(&to.addr, &to.token).await.unwrap();
            let requests = shard.chunks_mut(SAMPLES_A_REQUEST / scrapes.clone().count());
            let pause = time / requests.len() as u32;
            let mut plain = Vec::new();
            let mut took = Vec::new();
            for (number, some) in (1..).zip(requests) {
                plain.clear();
                some.iter_mut().for_each(|series| series.write(scrapes.clone(), &mut plain));
                let body = snap::raw::Encoder::new().compress_vec(&plain).unwrap();
                if !pause.is_zero() {
                    sleep_until(began + pause * number).await;
                }
                let sent = Instant::now();
                let answer = http.call("POST", to.path, "application/x-protobuf", &body).await.unwrap();
                took.push(sent.elapsed().as_secs_f64() * 1e3);
                // Only rscaler answers with a body.
                let is_whole = answer.status == 204
                    || serde_json::from_slice::<Value>(&answer.body).is_ok_and(|it| it["dropped"] == 0);
                assert!(is_whole, "{}: {}", answer.status, String::from_utf8_lossy(&answer.body));
            }
            took
        };
        join_all(self.shards.iter_mut().map(send)).await.concat()
    }

    /// Sends the samples of many rounds as fast as they are taken, `at_once` of a series together.
    pub(super) async fn backfill(&mut self, to: &Receiver, rounds: Range<i64>, at_once: usize) {
        let mut told = Instant::now();
        for from in rounds.clone().step_by(at_once) {
            self.send(to, from..rounds.end.min(from + at_once as i64), Duration::ZERO).await;
            if told.elapsed() > Duration::from_secs(30) {
                println!("   round {from} of {}", rounds.end);
                told = Instant::now();
            }
        }
    }
}

/// Adds a trigger and a scaling policy that read the load of each node. They never act. `cloud` is the address of EC2.
pub(super) fn watch(plane: &Plane, cloud: &str) {
    for document in [
        json!({"kind": "counter", "name": "load", "type": "query", "query": "max by (node) (last_over_time(node_load1[4h]))",
               "interval": "15s", "clusters": ["fleet"]}),
        json!({"kind": "trigger", "name": "hot", "cluster": "fleet", "per": "node",
               "when": [{"counter": "load", "op": ">", "threshold": 1000}]}),
        json!({"kind": "ec2-profile", "name": "fleet", "region": "eu-west-1", "image_id": "ami-12c6146b", "instance_type": "t3.small",
               "endpoint_url": cloud, "credentials": r#"{"access_key_id": "test", "secret_access_key": "test"}"#}),
        json!({"kind": "ssh-profile", "name": "ops", "user": "ops", "password": "unused"}),
        json!({"kind": "action", "name": "deploy", "type": "deploy-node", "ec2_profile": "fleet", "ssh_profile": "ops"}),
        json!({"kind": "scaling-policy", "name": "fleet", "cluster": "fleet", "min": 0, "max": 10_000, "deploy": "deploy",
               "rules": [{"type": "step", "counter": "load", "op": ">", "threshold": 1000, "add": 1}]}),
    ] {
        plane.apply(&document.to_string());
    }
}
