//! Row `scale`: from a pushed sample over the threshold to the request for an instance, and from there to its service.
//!
//! The cloud answers at once, its instances run at once, and nothing is set up on them. So what remains is rscaler's own time.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::Asked;
use crate::process::load_average;
use crate::table::{Table, quantile};
use rscaler_test_support::ec2::Cloud;
use rscaler_test_support::hosts::{Host, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;
use rscaler_test_support::wait::until;

const NODES: u32 = 30;
const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) async fn measure(_: &Asked, table: &mut Table) {
    let cloud = Cloud::start().await;
    let subnet = cloud.loopback_subnet().await;
    let host = Host::start_as(Setup { address: Some("0.0.0.0".to_string()), ..Setup::default() });
    let plane = Plane::start(3).await;
    let port = format!("port: {}\nkey: {{secret: key}}", host.port());
    plane.apply(&(secret("key", &host.private_key()) + &profile("ops", &host.user(), &port)));
    for document in [
        json!({"kind": "ec2-profile", "name": "web", "region": "eu-west-1", "image_id": "ami-12c6146b",
               "instance_type": "t3.small", "subnets": [subnet],
               "endpoint_url": cloud.url, "credentials": r#"{"access_key_id": "test", "secret_access_key": "test"}"#}),
        json!({"kind": "cluster", "name": "web"}),
        json!({"kind": "counter", "name": "queue", "type": "push", "interval": "1m", "clusters": ["web"]}),
        json!({"kind": "action", "name": "deploy", "type": "deploy-node", "ec2_profile": "web", "ssh_profile": "ops"}),
        json!({"kind": "scaling-policy", "name": "web", "cluster": "web", "min": 1, "max": NODES, "deploy": "deploy",
               "cooldown_out": "0s", "warm_up": "0s",
               "rules": [{"type": "step", "counter": "queue", "op": ">", "threshold": 10, "add": 1}]}),
    ] {
        plane.apply(&document.to_string());
    }
    let (mut asked, mut served) = (Vec::new(), Vec::new());
    settled(&plane, 1).await;
    for nodes in 1..NODES {
        push(&plane, 1.0).await;
        let (arrived, go_on) = cloud.stop_at("RunInstances", false);
        let began = Instant::now();
        push(&plane, 99.0).await;
        arrived.await.unwrap();
        asked.push(began.elapsed().as_secs_f64() * 1e3);
        push(&plane, 1.0).await;
        let began = Instant::now();
        drop(go_on);
        settled(&plane, nodes + 1).await;
        served.push(began.elapsed().as_secs_f64());
    }
    asked.sort_by(f64::total_cmp);
    let from_sample = "pushed sample to the request for an instance";
    table.note("scale", &format!("{from_sample}: p50"), &[quantile(&asked, 0.5)], "ms");
    table.at_most("scale", &format!("{from_sample}: p99"), &[quantile(&asked, 0.99)], "ms", 100.0);
    table.at_most("scale", "deploy-node, without the cloud and the steps", &served, "s", 1.0);
    println!("   load average {}", load_average());
}

/// Waits until this many nodes are in service and nothing changes.
async fn settled(plane: &Plane, nodes: u32) {
    until("the cluster to have the right size", TIMEOUT, || async {
        let now = plane.get("clusters/web/scaling").await.map_err(|(_, body)| body)?;
        if now["actual"] == nodes && now["coming"] == 0 { Ok(()) } else { Err(now) }
    })
    .await;
}

/// Pushes this value for all nodes.
async fn push(plane: &Plane, value: f64) {
    let at = jiff::Timestamp::now().as_millisecond();
    let nodes = plane.get("nodes?limit=100").await.unwrap();
    let sample = |node: &Value| json!({"counter": "queue", "node": node["name"], "t": at, "v": value});
    let samples: Vec<Value> = nodes["items"].as_array().unwrap().iter().map(sample).collect();
    plane.post("samples", json!({ "samples": samples })).await.unwrap();
}
