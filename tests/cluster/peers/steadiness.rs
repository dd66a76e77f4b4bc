//! Repeated stalls are reported with their cause, by any peer.

use rustix::process::Signal;
use serde_json::{Value, json};

use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

/// Waits until the first peer, which is the one that is asked, says that a peer is alive or not.
async fn until_alive(plane: &Plane, place: usize, is_alive: bool) {
    until("the peer's session to change", STARTING, || async {
        let peers = plane.get("peers").await.unwrap_or_default();
        if peers["items"][place]["alive"] == is_alive { Ok(()) } else { Err(peers) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn repeated_stalls_of_another_peer_are_reported_with_their_cause() {
    let off = [("RSCALER_SERVER_JAVA_HOME", "none"), ("RSCALER_SERVER_PYTHON", "none")];
    let plane = Plane::start_with(3, &off).await;
    let is_pause = |cause: &Value| cause["cause"] == "paused" && cause["peers"].to_string().contains("p3");
    // Stalls that follow each other closely count as one, and on a busy machine some are blamed on the CPU.
    let found = until("a warning", STARTING, || async {
        until_alive(&plane, 2, true).await;
        plane.peers[2].signal(Signal::STOP);
        until_alive(&plane, 2, false).await;
        let while_stopped = plane.get("steadiness").await;
        plane.peers[2].signal(Signal::CONT);
        assert!(while_stopped.unwrap()["unanswered"].as_array().unwrap().contains(&json!("p3")));
        until_alive(&plane, 2, true).await;
        let found = until("all peers to answer", STARTING, || async {
            let found = plane.get("steadiness").await.unwrap();
            if found["unanswered"] == json!([]) { Ok(found) } else { Err(found) }
        });
        let found = found.await;
        let is_warned = found["unsteady"] == true && found["causes"].as_array().unwrap().iter().any(is_pause);
        if is_warned { Ok(found) } else { Err(found) }
    })
    .await;
    assert!(found["leases_expired"].as_u64() > Some(0), "{found}");

    let status = String::from_utf8(plane.cli(&["status"]).stdout).unwrap();
    assert!(
        status.contains("The control plane is unsteady: ") && status.contains("did not run for up to"),
        "{status}"
    );
    let doctor = String::from_utf8(plane.cli(&["doctor"]).stdout).unwrap();
    assert!(doctor.contains("warning  steadiness") && doctor.contains("-> find out what stops"), "{doctor}");
    let request = reqwest::Client::new()
        .get(format!("http://{}/metrics", plane.peers[0].api))
        .bearer_auth(&plane.token);
    let metrics = request.send().await.unwrap().text().await.unwrap();
    for line in ["rscaler_steadiness_warning 1", "rscaler_steadiness_cause{cause=\"paused\"} 1"] {
        assert!(metrics.lines().any(|found| found == line), "no {line} in {metrics}");
    }
}
