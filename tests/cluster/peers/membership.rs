//! Peers join, leave and change roles, under load.

use reqwest::Method;
use serde_json::json;

use crate::writer::{Writer, assert_has};
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn peers_join_are_removed_and_leadership_moves_while_writes_go_on() {
    let mut plane = Plane::start(3).await;
    let writer = Writer::start(&plane, 0);

    let fourth = plane.join().await;
    plane.voters(4).await;

    let leader = plane.leader().await;
    let to = (0..3).find(|place| *place != leader).unwrap();
    let to_id = plane.id(to).await;
    plane.cli_ok(&["peers", "transfer-leader", &to_id.to_string()]);
    until("leadership to move", STARTING, || async {
        if plane.leader().await == to { Ok(()) } else { Err(()) }
    })
    .await;

    let fourth_id = plane.id(fourth).await;
    plane.cli_ok(&["peers", "demote", &fourth_id.to_string()]);
    plane.voters(3).await;
    plane.ready(fourth).await;
    plane.cli_ok(&["peers", "promote", &fourth_id.to_string()]);
    plane.voters(4).await;
    plane.cli_ok(&["peers", "remove", &fourth_id.to_string(), "--yes"]);
    plane.voters(3).await;
    plane.peers[fourth].kill();

    let written = writer.stop().await;
    assert!(written.len() > 20, "only {} writes", written.len());
    assert_has(&plane, 0, &written).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_join_token_works_once_and_the_last_voter_stays() {
    let mut plane = Plane::start(1).await;
    let id = plane.id(0).await;
    let refused = plane.send(Method::DELETE, &format!("peers/{id}"), None).await.unwrap_err();
    assert_eq!(refused.0, 409, "{refused:?}");
    let refused = plane.post(&format!("peers/{id}/demote"), json!({})).await.unwrap_err();
    assert_eq!(refused.0, 409, "{refused:?}");

    let token = plane.cli_json(&["peers", "token"])["token"].as_str().unwrap().to_string();
    let second = plane.join_with(&token);
    plane.ready(second).await;
    let third = plane.join_with(&token);
    until("the third to end, for its token is used", STARTING, || {
        let ended = plane.peers[third].exit_code();
        async move { ended.ok_or(()) }
    })
    .await;
    assert!(plane.peers[third].log().contains("token"), "{}", plane.peers[third].log());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_token_on_the_first_peers_disk_goes_with_that_peer() {
    let mut plane = Plane::start(2).await;
    let first = plane.token.clone();
    let remove = ["peers", "remove", "p1", "--yes"];
    let refused = plane.cli(&remove);
    let output = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert!(
        !refused.status.success() && output.contains("`rscaler token create NAME --role admin`"),
        "{output}"
    );
    let peers = plane.get("peers").await.unwrap();
    assert_eq!(peers["items"][0]["draining"], false, "nothing was moved away from it: {peers}");

    plane.use_own_token().await;
    plane.cli_ok(&remove);
    plane.peers[0].kill();
    plane.voters(1).await;
    plane.token = first;
    assert_eq!(plane.get("peers").await.unwrap_err().0, 401);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_survivor_begins_again_after_two_of_three_are_gone_for_good() {
    let mut plane = Plane::start(3).await;
    plane.apply("{kind: cluster, name: web}\n---\n{kind: secret, name: password, value: hush}\n");
    // The other two are a majority, so the write may not have reached the survivor yet.
    let secret = "secrets/password?consistency=linearizable";
    until("the survivor to have the secret", STARTING, || plane.ask(2, Method::GET, secret, None)).await;
    let survivor = plane.peers[2].data.to_str().unwrap().to_string();
    plane.peers[0].kill();
    plane.peers[1].kill();
    assert!(!plane.cli(&["recover", "--data-dir", &survivor, "--yes"]).status.success(), "it runs");
    plane.peers[2].stop();

    let seen = plane.cli_json(&["recover", "--data-dir", &survivor, "--dry-run"]);
    assert_eq!((&seen["name"], seen["peers"].as_array().unwrap().len()), (&json!("p3"), 3), "{seen}");
    let recovered = plane.cli(&["recover", "--data-dir", &survivor, "--yes"]);
    let output = String::from_utf8_lossy(&recovered.stderr).into_owned();
    assert!(recovered.status.success() && output.contains("is lost for good"), "{output}");

    // All credentials are still valid: this token was created before.
    plane.peers[2].restart();
    plane.ready(2).await;
    plane.get("secrets/password").await.unwrap();
    for _ in 0..2 {
        plane.join().await;
    }
    plane.voters(3).await;
    plane.apply("{kind: cluster, name: db}\n");

    plane.peers[0].restart();
    until("the old peer to end", STARTING, || {
        let ended = plane.peers[0].exit_code();
        async move { ended.ok_or(()) }
    })
    .await;
    assert!(plane.peers[0].log().contains("was removed"), "{}", plane.peers[0].log());
}
