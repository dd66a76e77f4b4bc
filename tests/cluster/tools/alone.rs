//! Helps to run a tool without rscaler against the same hosts, and to compare what has arrived there.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;

pub(crate) fn succeed(command: &mut Command) {
    let ended = command.stdin(Stdio::null()).output().unwrap();
    let printed = [&ended.stdout, &ended.stderr].map(|bytes| String::from_utf8_lossy(bytes)).concat();
    assert!(ended.status.success(), "{command:?}: {printed}");
}

/// A copy of a directory of the fixtures.
pub(crate) fn checkout(plane: &Plane, fixture: &str) -> PathBuf {
    let original = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures").join(fixture);
    let copy = plane.path("checkout");
    succeed(Command::new("cp").arg("-r").arg(original).arg(&copy));
    copy
}

/// The options with which OpenSSH logs in to the hosts.
pub(crate) fn ssh_options(plane: &Plane, host: &Host) -> Vec<String> {
    let key = plane.path("key-of-alone");
    fs::write(&key, host.private_key()).unwrap();
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
    let key = format!("IdentityFile={}", key.display());
    let user = format!("User={}", host.user());
    let options = [&key, &user, "StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "LogLevel=error"];
    options.into_iter().flat_map(|option| ["-o", option]).map(String::from).collect()
}

/// The permissions and the text of each file in a host's directory `arrived`, which is deleted.
pub(crate) fn take_arrived(host: &Host) -> BTreeMap<String, String> {
    let directory = host.dir().join("arrived");
    let Ok(entries) = fs::read_dir(&directory) else { return BTreeMap::new() };
    let files = entries.map(Result::unwrap).map(|entry| {
        let mode = entry.metadata().unwrap().permissions().mode();
        let text = fs::read_to_string(entry.path()).unwrap();
        (entry.file_name().into_string().unwrap(), format!("{mode:o}\n{text}"))
    });
    let files = files.collect();
    fs::remove_dir_all(directory).unwrap();
    files
}
