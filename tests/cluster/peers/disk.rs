//! Peers whose disk is full. Their data is on a small file system of its own.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use reqwest::Method;
use serde_json::json;

use crate::writer::{Writer, assert_has};
use rscaler_test_support::plane::{NOT_LOOPBACK, Plane, STARTING};
use rscaler_test_support::wait::until;

const MIB: u64 = 1 << 20;

/// A file system in memory that is mounted on a directory.
pub(super) struct SmallDisk {
    at: PathBuf,
}

impl SmallDisk {
    /// Mounts the file system on `at` and moves the files of the directory into it. `None` if this user can't mount.
    pub(super) fn in_place_of(at: &Path) -> Option<SmallDisk> {
        let aside = at.with_extension("aside");
        std::fs::rename(at, &aside).unwrap();
        std::fs::create_dir(at).unwrap();
        let mounted =
            Command::new("mount").args(["-t", "tmpfs", "-o", "size=192m", "tmpfs"]).arg(at).output();
        if !mounted.is_ok_and(|mounted| mounted.status.success()) {
            println!("skipped: mounting is not permitted here, so no disk can be made full");
            return None;
        }
        let disk = SmallDisk { at: at.to_path_buf() };
        let copied = Command::new("cp").arg("-a").arg(aside.join(".")).arg(at).status().unwrap();
        assert!(copied.success());
        Some(disk)
    }

    fn resize(&self, size: &str) {
        let options = format!("remount,size={size}");
        assert!(Command::new("mount").args(["-o", &options]).arg(&self.at).status().unwrap().success());
    }

    fn filler(&self) -> PathBuf {
        self.at.join("filler")
    }

    fn free(&self) -> u64 {
        let stat = rustix::fs::statvfs(&self.at).unwrap();
        stat.f_bavail * stat.f_frsize
    }

    /// Fills the disk until only this many bytes are free.
    pub(super) fn fill_to(&self, left: u64) {
        let mut filler = File::options().create(true).append(true).open(self.filler()).unwrap();
        while self.free() > left {
            let piece = vec![1; usize::try_from((self.free() - left).min(MIB)).unwrap()];
            if filler.write_all(&piece).is_err() {
                break;
            }
        }
    }

    /// Frees the space again.
    pub(super) fn empty(&self) {
        std::fs::remove_file(self.filler()).unwrap();
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // The peer may still have open files there.
        let _ = Command::new("umount").arg("-l").arg(&self.at).status();
    }
}

/// Waits until the other peers agree that the peer at `place` no longer leads.
async fn leads_no_more(plane: &Plane, place: usize) {
    until("leadership to move", STARTING, || async {
        if plane.leader().await == place { Err("it still leads") } else { Ok(()) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_peer_with_a_full_disk_loses_nothing_and_comes_back() {
    let mut plane = Plane::start(3).await;
    // Not the first peer, because the test sends its requests to that one.
    let full = 2;
    plane.peers[full].stop();
    let Some(disk) = SmallDisk::in_place_of(&plane.peers[full].data) else { return };
    plane.peers[full].restart();
    plane.ready(full).await;
    let id = plane.id(full).await.to_string();
    plane.cli_ok(&["peers", "transfer-leader", &id]);
    let through_full = Writer::start(&plane, full);
    let through_other = Writer::start_as(&plane, 0, "v");
    through_other.goes_on(5).await;
    assert_eq!(plane.leader().await, full);

    disk.fill_to(32 * MIB);
    leads_no_more(&plane, full).await;
    through_other.goes_on(5).await;
    through_full.goes_on(5).await;
    let refused = plane.post("peers/leader", json!({"to": id.parse::<u64>().unwrap()})).await.unwrap_err();
    assert!(refused.0 == 409 && refused.1.to_string().contains("nearly full"), "{refused:?}");

    // The disk is completely full, so this peer can't store what the others write.
    disk.fill_to(0);
    waits_for_space(&plane, full).await;
    through_other.goes_on(5).await;
    until("the status to say so", STARTING, || async {
        let printed = plane.cli_ok(&["status"]);
        if printed.contains("Peer p3 is not ready: disk: the disk is full") { Ok(()) } else { Err(printed) }
    })
    .await;
    let mut acknowledged = through_other.stop().await;
    acknowledged.extend(through_full.stop().await);
    println!("{} writes were acknowledged", acknowledged.len());
    assert_eq!(plane.peers[full].exit_code(), None, "it is the same process");

    disk.empty();
    plane.ready(full).await;
    for place in 0..3 {
        assert_has(&plane, place, &acknowledged).await;
    }

    // The peer can't start on a full disk either. It starts when there is space.
    plane.peers[full].kill();
    disk.fill_to(0);
    plane.peers[full].restart();
    waits_for_space(&plane, full).await;
    disk.empty();
    plane.ready(full).await;
    for place in 0..3 {
        assert_has(&plane, place, &acknowledged).await;
    }
    until("it to be let lead again", STARTING, || async {
        plane.post("peers/leader", json!({"to": id.parse::<u64>().unwrap()})).await.map_err(|(_, body)| body)
    })
    .await;
    until("it to lead", STARTING, || async { if plane.leader().await == full { Ok(()) } else { Err(()) } })
        .await;
    plane.ask(full, Method::POST, "clusters", Some(json!({"name": "after"}))).await.unwrap();
    drop(disk);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_peer_without_room_for_its_certificate_waits_instead_of_restarting() {
    let mut plane = Plane::start(1).await;
    let peer = &mut plane.peers[0];
    peer.stop();
    let Some(disk) = SmallDisk::in_place_of(&peer.data) else { return };
    disk.fill_to(0);
    // Away from loopback, the API needs a certificate.
    peer.api = peer.api.replace("127.0.0.1", NOT_LOOPBACK);
    peer.restart();
    let wait_for_log = async |text: &str| {
        until(text, STARTING, || async {
            if peer.whole_log().contains(text) { Ok(()) } else { Err(peer.log()) }
        })
        .await;
    };
    wait_for_log("the disk is full: waiting for space").await;
    disk.empty();
    wait_for_log("clients trust the API with").await;
    assert!(!peer.whole_log().contains("restarting to wait"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_state_that_was_set_aside_shows_in_the_metrics() {
    let mut plane = Plane::start(1).await;
    plane.peers[0].stop();
    std::fs::write(plane.peers[0].data.join("blocks/list"), "damaged").unwrap();
    plane.peers[0].restart();
    plane.ready(0).await;
    let request = reqwest::Client::new().get(format!("http://{}/metrics", plane.peers[0].api));
    let metrics = request.bearer_auth(&plane.token).send().await.unwrap().text().await.unwrap();
    assert!(metrics.contains("\nrscaler_storage_damaged_states 1\n"), "{metrics}");
}

/// Waits until a peer is alive and reports that its disk is full.
async fn waits_for_space(plane: &Plane, place: usize) {
    let api = &plane.peers[place].api;
    let http = reqwest::Client::builder().timeout(Duration::from_secs(20)).build().unwrap();
    until("the peer to wait for space", STARTING, || async {
        let text = async |path: &str| -> Result<(u16, String), String> {
            let answer = http.get(format!("http://{api}/{path}")).send().await.map_err(|e| e.to_string())?;
            Ok((answer.status().as_u16(), answer.text().await.map_err(|e| e.to_string())?))
        };
        let ready = text("readyz").await?;
        if ready.0 != 503 || !ready.1.contains("this peer waits until") {
            return Err(ready.1);
        }
        let alive = text("healthz").await?;
        if alive.0 == 200 { Ok(()) } else { Err(alive.1) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_control_plane_without_room_says_so_and_when_to_ask_again() {
    let mut plane = Plane::start(1).await;
    plane.peers[0].stop();
    let Some(disk) = SmallDisk::in_place_of(&plane.peers[0].data) else { return };
    plane.peers[0].restart();
    plane.ready(0).await;
    disk.fill_to(32 * MIB);
    let http = reqwest::Client::builder().timeout(Duration::from_secs(20)).build().unwrap();
    let url = format!("http://{}/api/v1/clusters", plane.peers[0].api);
    let write = |name: String| http.post(&url).bearer_auth(&plane.token).json(&json!({"name": name})).send();
    let mut number = 0;
    let refused = until("a write to be refused", STARTING, || {
        number += 1;
        let write = write(format!("c{number}"));
        async move {
            let answer = write.await.unwrap();
            if answer.status().is_success() { Err(answer.status()) } else { Ok(answer) }
        }
    })
    .await;
    assert_eq!(refused.status(), 503);
    assert_eq!(refused.headers()["retry-after"], "1");
    let printed = refused.text().await.unwrap();
    assert!(printed.contains("nearly full") && printed.contains("unavailable"), "{printed}");
    plane.get("clusters").await.expect("reads go on");

    disk.empty();
    until("a write to be taken", STARTING, || {
        number += 1;
        let write = write(format!("c{number}"));
        async move {
            let answer = write.await.unwrap();
            if answer.status().is_success() { Ok(()) } else { Err(answer.status()) }
        }
    })
    .await;
    drop(disk);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_disk_that_samples_have_filled_is_emptied_by_a_lower_limit() {
    let mut plane = Plane::start(1).await;
    let limit = plane.get("settings").await.unwrap()["keep_bytes"].clone();
    assert!(limit.is_string(), "a new control plane has a limit");
    plane.peers[0].stop();
    let Some(disk) = SmallDisk::in_place_of(&plane.peers[0].data) else { return };
    plane.peers[0].restart();
    plane.ready(0).await;
    plane.apply(
        "{kind: cluster, name: web}\n---\n{kind: node, name: web01, cluster: web, hostname: 127.0.0.1}\n---\n\
         {kind: counter, name: noise, type: push, clusters: [web]}",
    );
    let now = jiff::Timestamp::now().as_millisecond();
    for series in 0..10 {
        let sample = |at: i64| {
            json!({"counter": "noise", "node": "web01", "instance": format!("i{series}"), "t": now - at * 60_000,
                "v": ((at + series) as f64).sin()})
        };
        let samples: Vec<_> = (1..=5000).rev().map(sample).collect();
        for batch in samples.chunks(2000) {
            plane.post("samples", json!({"samples": batch})).await.unwrap();
        }
    }
    let stored = || async { plane.get("samples/usage").await.unwrap()["bytes"].as_u64().unwrap() };
    until("the blocks to be stored", STARTING, || async {
        let bytes = stored().await;
        if bytes > 300_000 { Ok(()) } else { Err(bytes) }
    })
    .await;
    // The snapshot of a backup holds on to the blocks.
    plane.cli_ok(&["backup", plane.path("backup").to_str().unwrap()]);
    disk.fill_to(48 * MIB);
    let mut number = 0;
    until("a write to be refused", STARTING, || {
        number += 1;
        let write = plane.post("clusters", json!({"name": format!("c{number}")}));
        async move { write.await.err().ok_or("it was taken") }
    })
    .await;

    plane.cli_ok(&["settings", "set", "keep_bytes=100kB", "--now"]);
    until("samples to go", STARTING, || async {
        let bytes = stored().await;
        if bytes <= 100_000 { Ok(()) } else { Err(bytes) }
    })
    .await;
    let snapshots = || {
        let files = std::fs::read_dir(plane.peers[0].data.join("snapshots")).unwrap();
        files.map(|file| file.unwrap().file_name()).min()
    };
    let before = snapshots();
    plane.cli_ok(&["samples", "delete", "--counter", "noise", "--yes"]);
    until("a snapshot without the deleted blocks", STARTING, || async {
        if snapshots() == before { Err(before.clone()) } else { Ok(()) }
    })
    .await;
    plane.cli_ok(&["delete", "counter", "noise", "--yes"]);
    assert_eq!(plane.post("clusters", json!({"name": "db"})).await.unwrap_err().0, 503);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_default_limit_of_samples_rises_with_the_disk() {
    let mut plane = Plane::unstarted(1);
    std::fs::create_dir_all(&plane.peers[0].data).unwrap();
    let Some(disk) = SmallDisk::in_place_of(&plane.peers[0].data) else { return };
    plane.peers[0].spawn(&["--bootstrap"]);
    plane.ready(0).await;
    plane.token = plane.peers[0].admin_token().unwrap();
    let limit_in_mib = || async {
        let settings = plane.get("settings").await.unwrap();
        let text = settings["keep_bytes"].as_str().unwrap();
        text.trim_end_matches("MiB").trim().parse::<u64>().unwrap()
    };
    assert!(limit_in_mib().await <= 48);
    disk.resize("1g");
    until("the limit to rise", Duration::from_secs(120), || async {
        let limit = limit_in_mib().await;
        if (200..=256).contains(&limit) { Ok(()) } else { Err(limit) }
    })
    .await;
}
