//! Groups, hosts that lack things, and outputs that are wrong.

use std::path::Path;

use tempfile::TempDir;

use crate::samples::SAMPLES_MAX;
use crate::testing::{Shell, by_selector, server, write};
use crate::{DEFAULT_GROUPS, EXTRA_GROUPS, Error, OUTPUT_BYTES_MAX, groups, metadata, parse, script};

fn output(file: &str, content: &str) -> Vec<u8> {
    format!(
        "\n==> system <==\nLinux\n==> proc/stat <==\ncpu\n==> {file} <==\n{content}\n==> statfs <==\n//end\n"
    )
    .into_bytes()
}

#[test]
fn the_lists_name_each_group_once() {
    let mut listed = [DEFAULT_GROUPS, EXTRA_GROUPS].concat();
    let mut known: Vec<_> = groups::chosen(&["all"]).map(|group| group.name).collect();
    listed.sort_unstable();
    known.sort_unstable();
    assert_eq!(listed, known);
    assert_eq!(script(&["cpu", "$(unknown)"]), script(&[]));
    assert_eq!(metadata("up"), None);
}

#[test]
#[ignore = "needs dash"]
fn extra_groups_come_only_on_request() {
    let (Some(shell), root) = (Shell::new("dash"), server()) else { return };
    let output = shell.print(root.path(), &["all"]);
    let has = |collect, name| by_selector(&parse(&output, collect).unwrap()).contains_key(name);
    assert!(has(&[], "node_memory_MemTotal_bytes") && !has(&[], "node_memory_Active_anon_bytes"));
    assert!(has(&["vmstat"], "node_vmstat_oom_kill") && !has(&["meminfo"], "node_vmstat_oom_kill"));
}

#[test]
#[ignore = "needs busybox"]
fn the_host_sends_only_the_fields_of_vmstat_that_become_series() {
    for shell in Shell::all() {
        let output = shell.print(server().path(), &["vmstat"]);
        assert!(!String::from_utf8_lossy(&output).contains("nr_dirty"));
        let series = by_selector(&parse(&output, &["vmstat"]).unwrap());
        let fields: Vec<_> = series.keys().filter_map(|name| name.strip_prefix("node_vmstat_")).collect();
        assert_eq!(fields, ["oom_kill", "pgfault", "pgmajfault", "pgpgin", "pswpout"]);
    }
}

#[test]
#[ignore = "needs busybox"]
fn the_host_counts_processes_and_sockets() {
    let root = server();
    for (id, name, state, threads) in [(1, "init", "S", 1), (2, "a) R (b", "S", 4), (3, "c) Z\nd", "D", 2)] {
        let stat = format!("{id} ({name}) {state} {}{threads}{}\n", "0 ".repeat(16), " 0".repeat(32));
        write(root.path(), &format!("proc/{id}/stat"), stat);
    }
    write(
        root.path(),
        "proc/net/tcp",
        "sl a b st\n0: a b 0A 00000000:00000001\n1: a b 01 000000FF:00000002\n",
    );
    write(root.path(), "proc/net/tcp6", "sl a b st\n0: a b 0A 00000000:00000000\n");
    for shell in Shell::all() {
        let values = by_selector(&shell.read(root.path(), &["processes", "tcpstat"]));
        let sockets = |state| values[&format!("node_tcp_connection_states{{state=\"{state}\"}}")];
        let states = ["listen", "established", "close", "rx_queued_bytes", "tx_queued_bytes"];
        assert_eq!(states.map(sockets), [2.0, 1.0, 0.0, 3.0, 255.0], "{}", shell.name);
        let counts =
            ["pids", "threads", "state{state=\"S\"}"].map(|name| values[&format!("node_processes_{name}")]);
        assert_eq!(counts, [3.0, 7.0, 2.0], "{}", shell.name);
    }
}

#[test]
#[ignore = "needs busybox"]
fn missing_files_cost_only_their_groups() {
    let root = TempDir::new().unwrap();
    write(root.path(), "proc/stat", "cpu0 100 200 300 400\n");
    for shell in Shell::all() {
        let values = by_selector(&shell.read(root.path(), &["all"]));
        assert_eq!(values[r#"node_cpu_seconds_total{cpu="0", mode="idle"}"#], 4.0);
        let success = |group| values[&format!("node_scrape_collector_success{{collector=\"{group}\"}}")];
        assert_eq!(["cpu", "pressure", "filesystem", "tcpstat"].map(success), [1.0, 0.0, 0.0, 0.0]);
    }
}

#[test]
#[ignore = "needs busybox"]
fn a_sensor_that_blocks_costs_only_its_group() {
    let root = server();
    let sensor = root.path().join("sys/class/hwmon/hwmon0/temp9_input");
    assert!(std::process::Command::new("mkfifo").arg(sensor).status().unwrap().success());
    for shell in Shell::all() {
        // Rates need the values of the reading's start.
        write(root.path(), "proc/sys/fs/file-nr", "1 0 9\n");
        write(root.path(), "proc/vmstat", "pgpgin 1\n");
        let go_on = "echo 2 0 9 >proc/sys/fs/file-nr; echo pgpgin 2 >proc/vmstat";
        shell.install("sleep", &format!(r#"{go_on}; exec /bin/sleep "$@""#));
        let reading = shell.read(root.path(), &["all"]);
        for metric in ["node_filefd_allocated", "node_vmstat_pgpgin"] {
            assert_eq!(by_selector(&reading)[metric], 1.0, "{metric} in {}", shell.name);
        }
        assert_eq!(
            reading.warning.as_deref(),
            Some("the files of the group `hwmon` did not answer within 2 s")
        );
        let values = by_selector(&reading);
        let success = |group| values[&format!("node_scrape_collector_success{{collector=\"{group}\"}}")];
        assert_eq!(
            ["loadavg", "thermal_zone", "netclass", "cpufreq"].map(success),
            [1.0; 4],
            "{}",
            shell.name
        );
    }
}

#[test]
fn an_old_kernel_gets_an_estimate_of_its_available_memory() {
    let meminfo =
        "MemTotal: 100 kB\nMemFree: 10 kB\nBuffers: 1 kB\nCached: 20 kB\nSwapCached: 9 kB\nShmem: 5 kB";
    let values = by_selector(&parse(&output("proc/meminfo", meminfo), &[]).unwrap());
    assert_eq!(values["node_memory_MemAvailable_bytes"], 26.0 * 1024.0);
}

#[test]
#[ignore = "needs busybox"]
fn the_cache_of_zfs_is_read_unless_the_host_is_a_container() {
    let root = server();
    let arcstats =
        "name  type data\nhits  4    7\nc_min 4    100\nc_max 4    900\nsize  4    800\nl2_size 4  5\n";
    write(root.path(), "proc/spl/kstat/zfs/arcstats", arcstats);
    for shell in Shell::all() {
        let cache = |mounts: &str| {
            write(root.path(), "proc/self/mounts", mounts);
            let values = by_selector(&shell.read(root.path(), &[]));
            ["size", "c_min", "hits"].map(|name| values.get(&format!("node_zfs_arc_{name}")).copied())
        };
        assert_eq!(cache("proc /proc proc rw 0 0\n"), [Some(800.0), Some(100.0), None], "{}", shell.name);
        assert_eq!(cache("lxcfs /proc/meminfo fuse.lxcfs rw 0 0\n"), [None; 3], "{}", shell.name);
    }
}

#[test]
fn an_array_that_is_reshaped_is_not_in_sync_and_an_inactive_one_has_no_active_disks() {
    let mdstat = "md0 : active raid5 a[0] b[1] c[2]\n 800 blocks [3/3] [UUU]\n [=>..]  reshape = 25.0% (100/400) finish=1min\n\n\
                  md1 : inactive raid1 d[0] e[1]\n 700 blocks [2/2] [UU]";
    let values = by_selector(&parse(&output("proc/mdstat", mdstat), &["mdadm"]).unwrap());
    let names = [r#"node_md_blocks_synced{device="md0"}"#, r#"node_md_disks{device="md1", state="active"}"#];
    assert_eq!(names.map(|name| values[name]), [100.0, 0.0]);
}

#[test]
#[ignore = "needs dash"]
fn other_systems_and_broken_outputs_are_refused() {
    assert_eq!(
        parse(b"\n==> system <==\nFreeBSD\x1b\n", &[]),
        Err(Error::NotLinux("FreeBSD\u{fffd}".into()))
    );
    assert_eq!(parse(b"'cd' is not a command", &[]), Err(Error::NotRun));
    assert_eq!(parse(output("proc/stat", "").trim_ascii_end(), &[]), Err(Error::Incomplete));
    assert_eq!(parse(&vec![b'\n'; OUTPUT_BYTES_MAX + 1], &[]), Err(Error::TooLarge));
    let (Some(shell), empty) = (Shell::new("dash"), TempDir::new().unwrap()) else { return };
    assert_eq!(parse(&shell.print(empty.path(), &[]), &[]), Err(Error::NoProc));
}

#[test]
fn too_many_series_and_too_long_labels_are_left_out_with_a_message() {
    let many: String = (0..SAMPLES_MAX / 10).map(|n| format!("veth{n}:{}\n", " 1".repeat(16))).collect();
    let long = format!("{}: 1", "x".repeat(5000));
    for (content, series, groups) in [(many, SAMPLES_MAX, "netdev, textfile"), (long, 2, "netdev")] {
        let reading = parse(&output("proc/net/dev", &content), &[]).unwrap();
        assert_eq!(reading.samples.len(), series + DEFAULT_GROUPS.len());
        assert!(reading.warning.unwrap().starts_with(&format!("series of {groups} are left out")));
    }
}

#[test]
#[ignore = "needs dash"]
fn damaged_output_yields_only_valid_samples() {
    let (Some(shell), root) = (Shell::new("dash"), server()) else { return };
    let junk: [&[u8]; 10] =
        [b"\n", b" ", b"\xff", "é".as_bytes(), b"e999", b"NaN", b":", b"/", b"\n//", b"\\"];
    for output in [root.path(), Path::new("/")].map(|root| shell.print(root, &["all"])) {
        for round in 0..15 {
            let mut damaged = output.clone();
            for (n, at) in (30 + round..output.len() - 300).step_by(37 + round).enumerate().rev() {
                damaged.splice(at..at + n % 3, junk[(n + round) % junk.len()].iter().copied());
            }
            damaged.extend(b"\n==> statfs <==\n//end\n");
            if let Ok(reading) = parse(&damaged, &["all"]) {
                assert!(
                    by_selector(&reading)
                        .iter()
                        .all(|(key, value)| key.starts_with("node_") && value.is_finite())
                );
            }
        }
    }
}
