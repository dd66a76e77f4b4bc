//! Runs the script on mounts that are odd or hang.

use std::ffi::OsStr;
use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::filesystem::STREAK_MIN;
use crate::testing::{Peer, Process, Shell, by_selector, program, server, write};
use crate::{Log, Options, Plan, Reading};

fn value(reading: &Reading, name: &str, point: &str) -> Option<f64> {
    let name = format!("node_filesystem_{name}");
    let found =
        reading.samples.iter().find(|(labels, _)| labels.name() == name && labels.get("mountpoint") == point);
    found.map(|(_, value)| *value)
}

#[test]
#[ignore = "needs busybox"]
fn mount_points_may_have_any_bytes_and_repeat() {
    let root = server();
    let base = root.path().display().to_string();
    let names: [(&[u8], &[u8]); 6] = [
        (b"a 1 ", br"a\0401\040"),
        (b"tab\t\\040\n", br"tab\011\134040\012"),
        (b"* $(x) '\"%n#", br#"*\040$(x)\040'"%n\043"#),
        (b"x\n==> time <==\n1", br"x\012==>\040time\040<==\0121"),
        (b"latin\xe9", b"latin\xe9"),
        (b"cr\r", b"cr\r"),
    ];
    let mut mounts = Vec::new();
    for (name, escaped) in names {
        fs::create_dir(root.path().join(OsStr::from_bytes(name))).unwrap();
        mounts.extend(
            [b"/dev/sda ", base.as_bytes(), b"/", escaped, b" ext4 rw,errors=remount-ro 0 0\n"]
                .concat()
                .repeat(2),
        );
    }
    mounts.extend(format!(" {base} nfs ro,vers=4 0 0\nx {base}/gone xfs rw 0 0\n").bytes());
    mounts.extend(b"x /dev/shm tmpfs rw 0 0\nx /proc tmpfs rw 0 0\nx /var/lib/docker/a xfs rw 0 0\nx /snap squashfs ro 0 0\n");
    write(root.path(), "proc/self/mounts", mounts);
    for shell in Shell::all() {
        let reading = shell.read(root.path(), &[]);
        for (name, _) in names {
            let point = format!("{base}/{}", String::from_utf8_lossy(name));
            assert!(value(&reading, "size_bytes", &point) > Some(0.0), "{}: {point:?}", shell.name);
            assert_eq!(value(&reading, "readonly", &point), Some(0.0));
        }
        assert_eq!(value(&reading, "readonly", &base), Some(1.0));
        assert_eq!(value(&reading, "device_error", &format!("{base}/gone")), Some(1.0));
        let values = by_selector(&reading);
        assert_eq!(values.keys().filter(|key| key.starts_with("node_filesystem_")).count(), 7 * 7 + 2 + 5);
        let duplicate = |name: &str| value(&reading, "duplicate", &format!("{base}/{name}"));
        assert_eq!(["a 1 ", "cr\r"].map(duplicate), [None, Some(1.0)], "the first place stands for all");
        assert!(values["node_time_seconds"] > 1e9);
        assert_eq!(reading.warning, None);
    }
}

#[test]
#[ignore = "needs dash"]
fn a_disk_that_has_no_size_at_any_of_its_places_is_named() {
    let (Some(shell), root) = (Shell::new("dash"), server()) else { return };
    let mounts = "/dev/a / ext4 rw 0 0\n/dev/a /closed/a ext4 rw 0 0\n/dev/b /closed/b xfs rw 0 0\nx /closed/c tmpfs rw 0 0\n";
    write(root.path(), "proc/self/mounts", mounts);
    let warning = shell.read(root.path(), &[]).warning.unwrap();
    assert!(warning.starts_with("the disk at /closed/b is not watched"), "{warning}");
}

fn assert_only_hanging(reading: &Reading, point: &str, healthy: &str) {
    assert_eq!(reading.warning, Some(format!("no answer from the file system at {point}")));
    assert_eq!(
        (value(reading, "device_error", point), value(reading, "size_bytes", point)),
        (Some(1.0), None)
    );
    assert_eq!(value(reading, "device_error", healthy), Some(0.0));
}

/// The live processes with this argument, apart from `but`.
fn processes_with(argument: &str, but: u32) -> usize {
    let others =
        fs::read_dir("/proc").unwrap().flatten().filter(|entry| entry.file_name() != *but.to_string());
    let lines = others.filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
    lines.filter(|line| line.split(|byte| *byte == 0).any(|word| word == argument.as_bytes())).count()
}

#[test]
fn a_mount_that_hangs_until_stat_is_killed_costs_only_its_own_series() {
    let (Some(shell), root) = (Shell::new("bash"), server()) else { return };
    write(root.path(), "proc/self/mounts", "a:/ /dead nfs rw 0 0\nb / ext4 rw 0 0\n");
    let stat = "#!/bin/sh\ncase $* in */dead*) exec sleep 600;; esac\nexec /usr/bin/stat \"$@\"\n";
    write(shell.bin.path(), "stat", stat);
    fs::set_permissions(shell.bin.path().join("stat"), fs::Permissions::from_mode(0o755)).unwrap();
    assert_only_hanging(&shell.read(root.path(), &[]), "/dead", "/");
}

#[test]
#[ignore = "slow"]
fn only_local_mounts_that_keep_answering_are_asked_without_a_timer() {
    for shell in ["dash", "bash"].into_iter().filter_map(Shell::new) {
        let root = server();
        write(root.path(), "proc/loadavg", "0.1 0.1 0.1 1/9 9\n");
        write(root.path(), "proc/self/mounts", "a / ext4 rw 0 0\n");
        // Unless a mount hangs, a busy machine gets more time.
        shell.install("sleep", r#": >timer; [ -e hang ] || set -- 60; exec /bin/sleep "$@""#);
        shell.install("stat", r#"[ ! -e hang ] || exec /bin/sleep 20; exec /usr/bin/stat "$@""#);
        let mut peer = Peer::new(&shell, root.path(), Options::default());
        for _ in 0..STREAK_MIN {
            peer.read("");
        }
        let _ = fs::remove_file(root.path().join("timer"));
        peer.read("");
        assert!(!root.path().join("timer").exists(), "{}", shell.name);
        assert_eq!(value(peer.last.as_ref().unwrap(), "device_error", "/"), Some(0.0));

        write(root.path(), "hang", "");
        // NFS always has a timer. After it has hung, the local disk has one, too.
        for mounts in ["a:/ / nfs rw 0 0\n", "a / ext4 rw 0 0\n"] {
            write(root.path(), "proc/self/mounts", mounts);
            peer.read("");
            assert_eq!(peer.warning(), "no answer from the file system at /", "{}", shell.name);
        }
    }
}

/// Mounts a file system that takes requests and answers none. Not even SIGKILL ends a process that waits for it.
const DEAD_FUSE: &str = r#"
import ctypes, os, struct, sys
fd = os.open("/dev/fuse", os.O_RDWR)
options = f"fd={fd},rootmode=40000,user_id=0,group_id=0"
assert ctypes.CDLL(None).mount(b"dead", sys.argv[1].encode(), b"fuse", 0, options.encode()) == 0
unique = struct.unpack_from("Q", os.read(fd, 1 << 20), 8)[0]
os.write(fd, struct.pack("IiQ6I", 40, 0, unique, 7, 22, 0, 0, 0, 4096))
print("mounted", flush=True)
while True:
    os.read(fd, 1 << 20)
"#;

fn read_beside_dead_fuse(shell: &'static str) {
    let (Some(mut shell), Some(python), Some(nsenter)) =
        (Shell::new(shell), program("python3"), program("nsenter"))
    else {
        return;
    };
    let folder = TempDir::with_prefix("dead fuse").unwrap();
    let point = folder.path().to_str().unwrap();
    let mut command = Command::new("unshare");
    command.arg("--mount").arg(python).args(["-c", DEAD_FUSE, point]).stdout(Stdio::piped());
    let mut fuse = Process(command.spawn().unwrap());
    if BufReader::new(fuse.0.stdout.take().unwrap()).lines().next().is_none() {
        return println!("skipped: FUSE can't be mounted, which needs root and /dev/fuse");
    }
    shell
        .command
        .splice(..0, [nsenter.display().to_string(), format!("--mount=/proc/{}/ns/mnt", fuse.0.id())]);
    let stuck = [(); 2].map(|()| {
        assert_only_hanging(&shell.read(Path::new("/"), &[]), point, "/");
        processes_with(point, fuse.0.id())
    });
    assert!(matches!(stuck, [1, 1] | [2, 2]), "stuck processes: {stuck:?}");

    // The same holds for a log and a directory of text files on that mount.
    let (file, directory) = (format!("{point}/app.log"), format!("{point}/metrics"));
    let logs =
        vec![Log { name: "app".into(), file: file.clone(), pattern: "ERROR".into(), ..Log::default() }];
    let options = Options { logs, textfile_directory: Some(directory.clone()), ..Options::default() };
    let plan = Plan::new(options);
    for _ in 0..3 {
        let reading = plan.parse(&shell.run(Path::new("/"), &plan)).unwrap();
        let (values, warning) = (by_selector(&reading), reading.warning.unwrap_or_default());
        assert!(values.contains_key("node_load1"));
        assert_eq!(values["node_textfile_scrape_error"], 1.0);
        assert!(warning.contains("app.log does not answer"), "{warning}");
        assert_eq!([&file, &directory].map(|path| processes_with(&format!(".{path}"), 0)), [1, 1]);
    }
}

#[test]
#[ignore = "needs busybox, python, root"]
fn stuck_processes_do_not_pile_up_with_dash() {
    read_beside_dead_fuse("dash");
}

#[test]
#[ignore = "needs busybox, python, root"]
fn stuck_processes_do_not_pile_up_with_busybox() {
    read_beside_dead_fuse("busybox");
}
