//! The control plane's keys are replaced on request, and when a peer is removed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use reqwest::Method;
use serde_json::{Value, json};

use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

/// How often the keys were replaced, according to the events.
async fn keys_changed(plane: &Plane) -> usize {
    let events = plane.get("events?limit=500").await.unwrap();
    let events = events["items"].as_array().unwrap().iter();
    events.filter(|event| event["message"].as_str().is_some_and(|text| text.contains("is in use"))).count()
}

async fn all_have_keys(plane: &Plane) {
    until("all peers to have the new keys", STARTING, || async {
        let peers = plane.get("peers").await.map_err(|(_, body)| body)?;
        let have = |peer: &Value| peer["has_keys"] == json!(true);
        if peers["items"].as_array().unwrap().iter().all(have) { Ok(()) } else { Err(peers) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn keys_are_replaced_while_no_request_fails() {
    let plane = Arc::new(Plane::start(3).await);
    plane.apply("{kind: user, name: ada, role: operator, password: correct horse}\n");
    let old = plane.path("old-keyring");
    std::fs::copy(plane.peers[0].data.join("keyring"), &old).unwrap();

    let stop = Arc::new(AtomicBool::new(false));
    let asking: Vec<_> = (0..3)
        .map(|place| {
            let plane = Arc::clone(&plane);
            let stop = Arc::clone(&stop);
            tokio::spawn(async move {
                let mut asked = 0;
                while !stop.load(Ordering::Relaxed) {
                    let secret = format!("s{place}-{}", asked % 20);
                    let value = json!({"value": format!("hush {asked}")});
                    plane.ask(place, Method::PUT, &format!("secrets/{secret}"), Some(value)).await.unwrap();
                    let login = json!({"user": "ada", "password": "correct horse"});
                    if asked % 10 == 0 {
                        plane.ask(place, Method::POST, "login", Some(login)).await.unwrap();
                    }
                    asked += 1;
                }
                asked
            })
        })
        .collect();
    for rotation in 1..=2 {
        plane.cli_ok(&["peers", "rotate-keys"]);
        assert_eq!(keys_changed(&plane).await, rotation);
    }
    stop.store(true, Ordering::Relaxed);
    for asking in asking {
        assert!(asking.await.unwrap() > 0);
    }

    // The old keys can't decrypt anything that is written now.
    let file = plane.path("backup");
    plane.cli_ok(&["backup", file.to_str().unwrap()]);
    let dir = plane.path("restored");
    let [file, old, dir] = [&file, &old, &dir].map(|path| path.to_str().unwrap());
    let restored = plane.cli(&["restore", file, "--keyring", old, "--data-dir", dir]);
    let output = String::from_utf8_lossy(&restored.stderr).into_owned();
    assert!(!restored.status.success() && output.contains("the keyring lacks key 3"), "{output}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn keys_are_replaced_whoever_dies_meanwhile() {
    let mut plane = Plane::start(3).await;
    plane.post("secrets", json!({"name": "s", "value": "hush"})).await.unwrap();
    for _ in 0..2 {
        let before = keys_changed(&plane).await;
        let leader = plane.leader().await;
        plane.post("peers/rotate-keys", json!({})).await.unwrap();
        plane.peers[leader].kill();
        until("another key to be in use", STARTING, || async {
            if keys_changed(&plane).await > before { Ok(()) } else { Err(()) }
        })
        .await;
        plane.peers[leader].restart();
        plane.ready(leader).await;
        all_have_keys(&plane).await;
    }
    // If a peer is removed while the keys are being replaced, they are replaced again.
    let fourth = plane.join().await;
    let before = keys_changed(&plane).await;
    plane.voters(4).await;
    plane.post("peers/rotate-keys", json!({})).await.unwrap();
    let removed = plane.id(fourth).await.to_string();
    plane.cli_ok(&["peers", "remove", &removed, "--yes"]);
    assert!(keys_changed(&plane).await > before);
    plane.voters(3).await;
    plane.send(Method::PUT, "secrets/s", Some(json!({"value": "hush again"}))).await.unwrap();
}
