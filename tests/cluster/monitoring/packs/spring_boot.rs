//! The pack `spring-boot`, and its measures in `verify` and in scaling.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};

use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;
use rscaler_test_support::wait::until;
use serde_json::json;

use super::WAIT_TIMEOUT;
use crate::first_path::nodes;

#[test]
#[ignore = "needs services, root"]
fn spring_boot_causes_each_alert() {
    super::check_story("spring-boot", include_str!("spring-boot.sh"));
}

/// What an application does between two readings.
#[derive(Clone, Copy, Default)]
struct Traffic {
    successes: u32,
    errors: u32,
    seconds_each: u32,
}

/// Serves Actuator's page, which counts its own requests, and has no series of errors before the first one. Returns its port.
fn start_application(traffic: Arc<Mutex<Traffic>>) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let mut timers =
        [("/actuator/prometheus", "SUCCESS"), ("/orders", "SUCCESS"), ("/orders", "SERVER_ERROR")]
            .map(|(uri, outcome)| (format!(r#"{{outcome="{outcome}",uri="{uri}"}}"#), 0, 0));
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
            let Traffic { successes, errors, seconds_each } = *traffic.lock().unwrap();
            let mut page = "HTTP/1.0 200 OK\r\n\r\n".to_string();
            for ((labels, count, seconds), more) in timers.iter_mut().zip([1, successes, errors]) {
                *count += more;
                *seconds += more * seconds_each;
                if *count > 0 {
                    page += &format!("http_server_requests_seconds_count{labels} {count}\n");
                    page += &format!("http_server_requests_seconds_sum{labels} {seconds}\n");
                }
            }
            let _ = stream.write_all(page.as_bytes());
        }
    });
    port
}

async fn until_size(plane: &Plane, hosts: usize) {
    until("the size of the cluster", WAIT_TIMEOUT, || async {
        let nodes = plane.get("nodes").await.unwrap();
        if nodes["items"].as_array().unwrap().len() == hosts {
            return Ok(());
        }
        Err(plane.cli_ok(&["scale", "explain", "web"]))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs sshd, clients"]
async fn a_release_is_verified_and_a_cluster_is_scaled_by_the_names_of_measures() {
    let traffic = Arc::new(Mutex::new(Traffic::default()));
    let set = |successes, errors, seconds_each| {
        *traffic.lock().unwrap() = Traffic { successes, errors, seconds_each };
    };
    let port = start_application(traffic.clone()).to_string();
    let (host, spare) = (Host::start(), Host::start());
    let plane = Plane::start(1).await;
    plane.apply(&nodes(std::slice::from_ref(&host)));
    plane.cli_ok(&["services", "add", "spring-boot", &port, "--cluster", "web"]);
    plane.cli_ok(&["patch", "counter/spring-boot", "interval=1s"]);
    Api::of_peer(&plane, 0).until_found("count_over_time(spring_boot_up[5s]) > 2").await;

    // A parameter may have the name of a measure.
    let verify = |timeout: &str| {
        let step = json!({"verify": r#"$errors{server=~"127.0.0.1:$pool"} < 1 and $latency < 0.5"#,
            "strict": true, "requests": "$requests > 0", "timeout": timeout});
        let parameters = json!([{"name": "pool", "default": port}]);
        let job = json!({"kind": "job", "name": "check", "cluster": "web", "parameters": parameters, "steps": [step]});
        plane.apply(&job.to_string());
        let ran = plane.cli(&["jobs", "run", "check"]);
        (ran.status.success(), String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap())
    };
    let (has_passed, output) = verify("5s");
    assert!(!has_passed && output.contains("has not held"), "an idle host: {output}");
    set(10, 0, 0);
    let (has_passed, output) = verify("60s");
    assert!(has_passed, "{output}");
    set(0, 10, 0);
    let (has_passed, output) = verify("60s");
    assert!(
        !has_passed && output.contains("the condition has failed") && output.contains(" is 100"),
        "{output}"
    );

    set(10, 0, 2);
    let policy = json!([
        {"kind": "machine-profile", "name": "spare", "pool": [format!("{}:{}", spare.address(), spare.port())]},
        {"kind": "action", "name": "add", "type": "deploy-node", "machine_profile": "spare", "ssh_profile": "ops"},
        {"kind": "scaling-policy", "name": "web", "cluster": "web", "min": 1, "max": 2, "deploy": "add",
         "interval": "1s", "warm_up": "0s", "cooldown_in": "1s", "rules": [
            {"type": "step", "measure": "latency", "op": ">", "threshold": "500ms", "add": 1},
            {"type": "step", "measure": "latency", "op": "<", "threshold": "100ms", "remove": 1},
        ]},
    ]);
    plane.apply(&policy.to_string());
    until_size(&plane, 2).await;
    Api::of_peer(&plane, 0).until_found("count(spring_boot_up) == 2").await;
    set(0, 0, 0);
    until_size(&plane, 1).await;
}
