//! Peers that have only a list of addresses and a secret.

use std::fs;

use reqwest::Method;
use serde_json::json;

use super::disk::SmallDisk;
use rscaler_test_support::plane::{Plane, STARTING, http_client};
use rscaler_test_support::wait::{eventually, until};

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
    plane.ready(0).await;
    let peers = plane.ask(0, Method::GET, "peers", None).await.unwrap();
    assert!(peers["items"].as_array().unwrap().iter().all(|peer| peer["role"] != "learner"), "{peers}");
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

/// As the first process of a container, it would ignore the signal if it did not end by itself.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_peer_that_waits_for_the_others_stops_on_request() {
    let mut plane = declare(&[]);
    plane.peers[0].restart();
    waits(&plane, 0, "waits for the others").await;
    assert_eq!(plane.peers[0].stop(), Some(0));
}

/// Three running peers, and a backup that has the cluster `kept`.
async fn backed_up() -> Plane {
    let mut plane = declare(&[("ADMIN_TOKEN_FILE", TOKEN)]);
    plane.token = TOKEN.to_string();
    plane.peers.iter_mut().for_each(|peer| peer.restart());
    all_ready(&mut plane).await;
    plane.post("clusters", json!({"name": "kept"})).await.unwrap();
    fs::write(plane.path("key"), plane.cli_ok(&["recovery-key", "create"])).unwrap();
    plane.cli_ok(&["backup", plane.path("backup").to_str().unwrap()]);
    plane
}

/// Restores the backup in place of the last peer's data, and starts that peer as always. Returns the command that was printed.
fn restore_last(plane: &mut Plane, flags: &[&str]) -> String {
    plane.peers[2].kill();
    let peer = &plane.peers[2];
    fs::remove_dir_all(&peer.data).unwrap();
    let [backup, key] = ["backup", "key"].map(|file| plane.path(file).display().to_string());
    let own = ["--data-dir", peer.data.to_str().unwrap(), "--peer", "127.0.0.1:0"];
    let printed = plane.cli_ok(&[&["restore", &backup, "--recovery-key", &key][..], &own, flags].concat());
    plane.peers[2].restart();
    printed
}

/// Waits until the peers are one control plane with the data of the backup, each under its own name.
async fn is_whole_again(plane: &mut Plane) {
    for place in 0..3 {
        until("the restored cluster", STARTING, || async {
            let found = plane.ask(place, Method::GET, "clusters/kept?consistency=linearizable", None).await;
            found.map_err(|error| format!("{error:?}"))
        })
        .await;
    }
    plane.voters(3).await;
    let peers = plane.get("peers").await.unwrap();
    let has = |name: &str, addr: &str| {
        peers["items"].as_array().unwrap().iter().any(|peer| peer["name"] == name && peer["peer"] == addr)
    };
    assert!(plane.peers.iter().all(|peer| has(&peer.name, &peer.peer_addr)), "{peers}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_new_control_plane_that_nobody_has_used_gives_way_to_a_restored_peer() {
    let mut plane = backed_up().await;
    plane.peers.iter_mut().for_each(|peer| peer.kill());
    for (peer, name) in plane.peers.iter_mut().zip(["a", "b", "c"]) {
        fs::remove_dir_all(&peer.data).unwrap();
        peer.name = name.to_string();
        peer.restart();
    }
    all_ready(&mut plane).await;
    let printed = restore_last(&mut plane, &["--peers", "a:1,c:1", "--peers-secret-file", "secret"]);
    assert!(
        printed.ends_with(" --peer 127.0.0.1:0 --peers a:1,c:1 --peers-secret-file secret\n"),
        "{printed}"
    );
    is_whole_again(&mut plane).await;
    assert!(plane.peers[0].data.join("set-aside/identity").exists());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_control_plane_that_is_in_use_stays_beside_a_restored_peer_and_both_say_so() {
    let mut plane = backed_up().await;
    restore_last(&mut plane, &[]);
    plane.ready(2).await;
    let doctor = |plane: &Plane, place: usize| {
        let output = plane.cli(&["--api", &plane.peers[place].url(), "doctor", "-o", "json"]);
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    let addrs = Vec::from_iter(plane.peers.iter().map(|peer| peer.peer_addr.clone()));
    for (place, others) in [(0, &addrs[2..]), (2, &addrs[..2])] {
        let found = format!("the other one is at {}", others.join(", "));
        eventually("the doctor to name the others", STARTING, || doctor(&plane, place).contains(&found))
            .await;
    }

    plane.peers[..2].iter_mut().for_each(|peer| peer.kill());
    plane.peers[..2].iter().for_each(|peer| fs::remove_dir_all(&peer.data).unwrap());
    plane.peers[..2].iter_mut().for_each(|peer| peer.restart());
    is_whole_again(&mut plane).await;
    let is_quiet =
        |report: String| !report.contains("two control planes") && !report.contains("`peers` lists");
    eventually("the doctor to be content", STARTING, || is_quiet(doctor(&plane, 2))).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_peer_without_data_takes_no_place_while_its_disk_is_full() {
    let mut plane = declare(&[]);
    fs::create_dir_all(&plane.peers[2].data).unwrap();
    let Some(disk) = SmallDisk::in_place_of(&plane.peers[2].data) else { return };
    disk.fill_to(0);
    plane.peers.iter_mut().for_each(|peer| peer.restart());
    waits(&plane, 2, "the disk is full").await;
    disk.empty();
    all_ready(&mut plane).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_shared_secret_is_on_no_disk_and_a_backup_has_no_unencrypted_key() {
    let mut plane = declare(&[("ADMIN_TOKEN_FILE", TOKEN)]);
    plane.token = TOKEN.to_string();
    plane.peers.iter_mut().for_each(|peer| peer.restart());
    all_ready(&mut plane).await;
    plane.voters(3).await;
    plane.post("clusters", json!({"name": "web", "description": "readable"})).await.unwrap();
    plane.cli_ok(&["recovery-key", "create"]);
    let backup = plane.path("backup");
    plane.cli_ok(&["backup", backup.to_str().unwrap()]);
    plane.peers.iter_mut().for_each(|peer| peer.kill());

    let secret = fs::read_to_string(plane.path("PEERS_SECRET_FILE")).unwrap();
    let mut search = std::process::Command::new("grep");
    search.args(["-rlF", secret.trim()]).arg(&backup).args(plane.peers.iter().map(|peer| &peer.data));
    let search = search.output().unwrap();
    assert_eq!(search.status.code(), Some(1), "{search:?}");

    // The keyring has only one key, which fills its last 32 bytes. The key of the certificate authority is derived from it.
    let keyring = fs::read(plane.peers[0].data.join("keyring")).unwrap();
    let backup = fs::read(&backup).unwrap();
    for bytes in [&b"readable"[..], &keyring[keyring.len() - 32..]] {
        assert!(!backup.windows(bytes.len()).any(|window| window == bytes));
    }
}
