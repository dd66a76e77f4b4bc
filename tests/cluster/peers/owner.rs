//! Commands that root runs in the data directory of the service's user.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

use tokio::process::Command;
use tokio::time::timeout;

use rscaler_test_support::plane::{Plane, STARTING, binary};
use rscaler_test_support::wait::eventually;

const SERVICE: u32 = 65534;

fn files_of_others(path: &Path) -> Vec<PathBuf> {
    let inner = fs::read_dir(path).into_iter().flatten().flatten();
    let mut found: Vec<PathBuf> = inner.flat_map(|entry| files_of_others(&entry.path())).collect();
    found.extend(
        path.symlink_metadata().is_ok_and(|metadata| metadata.uid() != SERVICE).then(|| path.to_path_buf()),
    );
    found
}

fn empty_for_service(dir: &Path) {
    let _ = fs::remove_dir_all(dir);
    fs::create_dir(dir).unwrap();
    chown(dir, Some(SERVICE), Some(SERVICE)).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs root"]
async fn root_leaves_only_files_of_the_owner() {
    if !rustix::process::geteuid().is_root() {
        return println!("skipped: it takes root");
    }
    let mut plane = Plane::start(1).await;
    let data = plane.peers[0].data.clone();
    let dir = data.to_str().unwrap();
    let backup = plane.path("backup");
    let key = plane.path("key");
    fs::write(&key, plane.cli_ok(&["recovery-key", "create"])).unwrap();
    fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
    plane.cli_ok(&["backup", backup.to_str().unwrap()]);
    plane.peers[0].kill();
    let none = Vec::<PathBuf>::new();

    // If the owner can't reach the directory, root does the work and hands the files over.
    for mode in [0o700, 0o755] {
        fs::set_permissions(plane.path(""), Permissions::from_mode(mode)).unwrap();
        empty_for_service(&data);
        let mut restore =
            plane.cli_command(&["restore", "--data-dir", dir, "--peer", &plane.peers[0].peer_addr]);
        let restored = restore.arg(&backup).arg("--recovery-key").arg(&key).output().unwrap();
        assert!(restored.status.success(), "{restored:?}");
        assert_eq!(files_of_others(&data), none, "{mode:o}");
    }

    plane.peers[0].restart();
    plane.ready(0).await;
    eventually("the first request to be granted", STARTING, || !data.join("admin.token.wanted").exists())
        .await;
    plane.cli_ok(&["admin-token", "--data-dir", dir]);
    plane.cli_ok(&["backup", data.join("by-hand.backup").to_str().unwrap()]);
    plane.peers[0].kill();
    plane.cli_ok(&["recover", "--dry-run", "--data-dir", dir]);
    assert_eq!(files_of_others(&data), none);

    // Earlier releases have left such files.
    chown(data.join("state"), Some(0), Some(0)).unwrap();
    let program = plane.path("rscaler");
    fs::hard_link(binary(), &program).or_else(|_| fs::copy(binary(), &program).map(drop)).unwrap();
    let mut server = Command::new(program);
    server.args(["server", "--data-dir", dir, "--api", "127.0.0.1:0", "--peer", "127.0.0.1:0"]);
    server.uid(SERVICE).gid(SERVICE).current_dir("/").kill_on_drop(true);
    let refused = timeout(STARTING, server.output()).await.unwrap().unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("sudo chown -R 65534"), "{refused:?}");
}
