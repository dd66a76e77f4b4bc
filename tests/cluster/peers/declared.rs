//! Peers that have only a list of addresses and a secret.

use std::fs;

use reqwest::Method;
use serde_json::json;

use rscaler_test_support::plane::{Plane, STARTING, http_client};
use rscaler_test_support::wait::until;

const TOKEN: &str = "a-token-that-the-operator-has-chosen";
const PASSWORD: &str = "correct horse";

/// Three peers that have not been started. `admin` are the files for the first admin, by their variables.
fn declare(admin: &[(&str, &str)]) -> Plane {
    let mut plane = Plane::unstarted(3);
    plane.peers.sort_by(|one, other| one.peer_addr.cmp(&other.peer_addr));
    let list: Vec<&str> = plane.peers.iter().rev().map(|peer| peer.peer_addr.as_str()).collect();
    let mut variables = vec![("RSCALER_SERVER_PEERS".to_string(), list.join(","))];
    for (name, text) in [("PEERS_SECRET_FILE", "a secret that is long enough for peers")].iter().chain(admin)
    {
        let file = plane.path(name);
        fs::write(&file, format!("{text}\n")).unwrap();
        variables.push((format!("RSCALER_SERVER_{name}"), file.display().to_string()));
    }
    plane.peers.iter_mut().for_each(|peer| peer.environment.extend(variables.clone()));
    plane
}

/// Waits until a peer gives this reason for not being ready.
async fn waits(plane: &Plane, place: usize, reason: &str) {
    let http = http_client().build().unwrap();
    let url = format!("{}/readyz", plane.peers[place].url());
    until(reason, STARTING, || async {
        let answer = http.get(&url).send().await.map_err(|error| error.to_string())?;
        let body = answer.text().await.unwrap_or_default();
        if body.contains(reason) { Ok(()) } else { Err(body) }
    })
    .await;
}

async fn all_ready(plane: &mut Plane) {
    for place in 0..3 {
        plane.ready(place).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_founder_loses_its_disk_while_the_others_are_away_and_takes_its_place_again() {
    let mut plane = declare(&[("ADMIN_TOKEN_FILE", TOKEN), ("ADMIN_PASSWORD_FILE", PASSWORD)]);
    plane.token = TOKEN.to_string();
    let third_is_away = format!("could not connect to {}", plane.peers[2].peer_addr);
    plane.peers[1].restart();
    plane.peers[0].restart();
    waits(&plane, 0, &third_is_away).await;
    plane.peers[2].restart();
    all_ready(&mut plane).await;
    plane.voters(3).await;
    plane.post("login", json!({"user": "admin", "password": PASSWORD})).await.unwrap();
    plane.post("clusters", json!({"name": "kept"})).await.unwrap();
    assert_eq!(plane.id(0).await, 1);
    assert_eq!(plane.peers[0].admin_token(), None, "a given token is on no disk");

    plane.peers.iter_mut().for_each(|peer| peer.kill());
    fs::remove_dir_all(&plane.peers[0].data).unwrap();
    plane.peers[0].restart();
    waits(&plane, 0, &third_is_away).await;
    plane.peers[1].restart();
    plane.peers[2].restart();
    all_ready(&mut plane).await;
    plane.get("clusters/kept?consistency=linearizable").await.unwrap();
    plane.voters(3).await;
    assert_eq!(plane.id(0).await, 4, "a number is never used again");
    assert_eq!(plane.get("peers").await.unwrap()["items"].as_array().unwrap().len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn two_peers_that_have_lost_their_disks_join_the_recovered_third() {
    let mut plane = declare(&[("ADMIN_TOKEN_FILE", TOKEN)]);
    plane.token = TOKEN.to_string();
    plane.peers.iter_mut().for_each(|peer| peer.restart());
    all_ready(&mut plane).await;
    plane.post("clusters", json!({"name": "kept"})).await.unwrap();
    plane.ask(2, Method::GET, "clusters/kept?consistency=linearizable", None).await.unwrap();

    plane.peers.iter_mut().for_each(|peer| peer.kill());
    plane.peers[..2].iter().for_each(|peer| fs::remove_dir_all(&peer.data).unwrap());
    plane.cli_ok(&["recover", "--data-dir", plane.peers[2].data.to_str().unwrap(), "--yes"]);
    plane.peers.iter_mut().for_each(|peer| peer.restart());
    all_ready(&mut plane).await;
    plane.voters(3).await;
    plane.get("clusters/kept?consistency=linearizable").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_peer_with_a_short_or_another_secret_gets_no_place() {
    let mut plane = declare(&[]);
    let other = plane.path("other");
    let arguments = ["--peers-secret-file", other.to_str().unwrap()];
    fs::write(&other, "hunter2\n").unwrap();
    plane.peers[2].spawn(&arguments);
    let ended = plane.peers[2].ready(&http_client().build().unwrap(), STARTING).await.unwrap_err();
    assert!(ended.ends_with("exit status: 2"), "{ended}");
    assert!(plane.peers[2].log().contains("at least 32 characters"), "{}", plane.peers[2].log());

    fs::write(&other, "another secret that is just as long").unwrap();
    plane.peers[2].spawn(&arguments);
    plane.peers[0].restart();
    plane.peers[1].restart();
    waits(&plane, 0, &format!("{} has another secret", plane.peers[2].peer_addr)).await;

    plane.peers[2].kill();
    plane.peers[2].restart();
    all_ready(&mut plane).await;
    plane.token = plane.peers[0].admin_token().unwrap();
    plane.voters(3).await;
}
