//! Programs and cgroups on invented hosts.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;

use tempfile::TempDir;

use super::cgroups::SHOWN_MAX;
use crate::testing::{Peer, Shell, write};
use crate::{History, Options, Plan};

fn host(uptime: u32) -> TempDir {
    let root = TempDir::new().unwrap();
    write(root.path(), "proc/stat", "cpu 1\n");
    write(root.path(), "proc/uptime", format!("{uptime}.00 0\n"));
    process(root.path(), 1, "systemd", 1, 1);
    root
}

fn process(root: &Path, pid: u32, name: &str, ticks: u32, pages: u32) {
    let stat = format!(
        "{pid} ({name}) S {}{ticks} 0 0 0 20 0 1 0 {pid} {pages} {pages}{}\n",
        "0 ".repeat(10),
        " 0".repeat(28)
    );
    write(root, &format!("proc/{pid}/stat"), stat);
}

/// By the value of the last label.
fn by_name(values: BTreeMap<String, f64>) -> Vec<(String, f64)> {
    values
        .into_iter()
        .map(|(labels, value)| (labels.rsplit('"').nth(1).unwrap().to_string(), value))
        .collect()
}

fn named<const N: usize>(values: [(&str, f64); N]) -> Vec<(String, f64)> {
    values.map(|(name, value)| (name.to_string(), value)).into()
}

#[test]
#[ignore = "needs busybox"]
fn programs_have_the_cpu_since_the_last_scan_and_count_shared_memory_once() {
    for shell in Shell::all() {
        let root = host(100);
        let root = root.path();
        process(root, 2, "db", 90_000, 9000);
        process(root, 3, "db", 90_000, 9000);
        ["proc/2/statm", "proc/3/statm"].into_iter().for_each(|file| write(root, file, "1 9000 8000\n"));
        process(root, 4, "a) R\n(b", 0, 1000);
        process(root, 5, "kworker/0:1", 10, 0);
        let mut peer = Peer::new(&shell, root, Options::default());
        let first = peer.read("program_");
        assert!(first.keys().all(|series| series.starts_with("memory")), "{}: {first:?}", shell.name);
        assert_eq!(
            first[r#"memory_bytes{program="db"}"#] / first[r#"memory_bytes{program="a) R?(b"}"#],
            10.0
        );

        write(root, "proc/uptime", "110.00 0\n");
        process(root, 2, "db", 91_000, 9000);
        std::fs::remove_dir_all(root.join("proc/3")).unwrap();
        process(root, 5, "kworker/0:1", 260, 0);
        process(root, 6, "db", 500, 9000);
        for _ in 0..2 {
            assert_eq!(
                by_name(peer.read("program_cpu")),
                named([("db", 1.5), ("kworker", 0.25)]),
                "{}",
                shell.name
            );
        }
        peer.fail_over();
        assert!(
            peer.read("program_cpu").is_empty(),
            "the time since a start is not taken for that since a scan"
        );
    }
}

#[test]
#[ignore = "needs busybox"]
fn units_and_containers_are_found_in_both_versions_of_cgroups() {
    let [docker, podman, pod, unnamed] = ["a", "b", "c", "d"].map(|digit| digit.repeat(64));
    let groups = [
        "system.slice/system-db.slice/db@1.service".to_string(),
        "user.slice/user-1000.slice".to_string(),
        "user.slice/user-1000.slice/session-3.scope".to_string(),
        format!("system.slice/docker-{docker}.scope"),
        format!("machine.slice/libpod-{podman}.scope"),
        format!("machine.slice/libpod-conmon-{podman}.scope"),
        format!(
            "kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod1.slice/cri-containerd-{pod}.scope"
        ),
        format!("docker/{unnamed}"),
        "lxc.payload.mail".to_string(),
        "lxc/101".to_string(),
    ];
    for (shell, is_v1) in Shell::all().map(Shell::without_timeouts).zip([false, true, false]) {
        let root = host(100);
        let file = |path: String, text: &str| write(root.path(), &format!("sys/fs/cgroup/{path}"), text);
        let count = |seconds: u32| {
            for group in &groups {
                if is_v1 {
                    file(format!("systemd/{group}/cgroup.procs"), "");
                    file(format!("cpuacct/{group}/cpuacct.usage"), &format!("{seconds}000000000\n"));
                    file(format!("memory/{group}/memory.usage_in_bytes"), "9000000000\n");
                    file(
                        format!("memory/{group}/memory.stat"),
                        "inactive_file 1\ntotal_inactive_file 1000000000\n",
                    );
                } else {
                    file("cgroup.controllers".to_string(), "");
                    file(format!("{group}/cpu.stat"), &format!("usage_usec {seconds}000000\nuser_usec 1\n"));
                    file(format!("{group}/memory.current"), "9000000000\n");
                    file(format!("{group}/memory.stat"), "anon 1\ninactive_file 1000000000\n");
                }
            }
        };
        shell.install("docker", &format!("echo {docker} web"));
        let list = format!(r#"[{{"id":"{podman}","names":["cache"],"image":"x"}}]"#);
        write(root.path(), "var/lib/containers/storage/overlay-containers/containers.json", list);
        write(root.path(), &format!("var/log/containers/shop-1_default_app-{pod}.log"), "");
        let names =
            ["101", "cache", "dddddddddddd", "mail", "shop-1/app", "web", "db@1.service", "user-1000.slice"];
        let mut peer = Peer::new(&shell, root.path(), Options::default());
        // The third reading does not scan, and reads only the times.
        for seconds in [70_000, 70_001, 70_002] {
            count(seconds);
            write(root.path(), "proc/uptime", format!("{seconds}.00 0\n"));
            let expected = named(names.map(|name| (name, f64::from(seconds))));
            assert_eq!(by_name(peer.read("cgroup_cpu")), expected, "{}", shell.name);
        }
        assert_eq!(by_name(peer.read("cgroup_memory")), named(names.map(|name| (name, 8e9))));
    }
}

#[test]
#[ignore = "needs dash"]
fn without_accounting_a_unit_has_the_times_of_its_processes_which_never_step_back() {
    let shell = Shell::new("dash").unwrap();
    let root = host(0);
    let root = root.path();
    let list = "sys/fs/cgroup/systemd/system.slice/shop.service/cgroup.procs";
    write(root, list, "2\n3\n");
    process(root, 3, "worker", 50_000, 1);
    let mut peer = Peer::new(&shell, root, Options::default());
    let mut seconds = Vec::new();
    for reading in 1..=24 {
        write(root, "proc/uptime", format!("{}.00 0\n", reading * 15));
        process(root, 2, "shop", reading * 1500, 1);
        match reading {
            8 => write(root, list, "2\n"),
            20 => peer.fail_over(),
            _ => {}
        }
        seconds.extend(peer.read("cgroup_cpu").into_values().map(|value| (f64::from(reading * 15), value)));
    }
    let cores =
        Vec::from_iter(seconds.windows(2).map(|pair| (pair[1].1 - pair[0].1) / (pair[1].0 - pair[0].0)));
    // The scan after the worker has left can't tell what the others have used.
    assert_eq!(cores, [&[1.0; 8][..], &[0.0; 4], &[1.0; 10]].concat());
}

#[test]
#[ignore = "needs dash"]
fn without_accounting_a_unit_counts_shared_memory_as_its_program_does() {
    let shell = Shell::new("dash").unwrap();
    let root = host(100);
    write(root.path(), "sys/fs/cgroup/systemd/system.slice/db.service/cgroup.procs", "2\n3\n4\n");
    for pid in 2..=4 {
        process(root.path(), pid, "db", 1, 9000);
        write(root.path(), &format!("proc/{pid}/statm"), "1 9000 8000\n");
    }
    let series = Peer::new(&shell, root.path(), Options::default()).read("");
    assert_eq!(
        series[r#"cgroup_memory_bytes{kind="unit", name="db.service"}"#],
        series[r#"program_memory_bytes{program="db"}"#]
    );
}

#[test]
fn series_stay_while_their_cgroups_do_and_are_limited_under_churn() {
    let plan = Plan::new(Options::default());
    let mut history = History::default();
    let mut ever = BTreeSet::new();
    let mut before = BTreeSet::new();
    for scan in 1..=300_u64 {
        let mut lines =
            format!("U {}\nP 1 1 1 init\nP 9 {scan} 6000 job{scan}\nM 900000000 job{scan}\n", scan * 60);
        for unit in 0..60 {
            // The smallest becomes busy.
            let time = if unit == 0 { scan.saturating_sub(5) * 60_000_000 } else { scan };
            writeln!(lines, "G . {time} {} system.slice/s{unit}.service", unit << 20).unwrap();
        }
        if scan > 10 {
            writeln!(lines, "G . 60000000 900000000 system.slice/run-{scan}.scope").unwrap();
        }
        let output = format!(
            "\n==> system <==\nLinux\n==> proc/stat <==\ncpu\n==> usage <==\n{lines}\n==> statfs <==\n//end\n"
        );
        let reading = plan.read(output.as_bytes(), &mut history, scan as i64 * 60_000).unwrap();
        let own = |metric: &'static str, label: &'static str| {
            let all = reading.samples.iter().filter(move |(labels, _)| labels.name().starts_with(metric));
            all.map(move |(labels, _)| labels.get(label).to_string())
        };
        let now: BTreeSet<_> = own("node_cgroup_", "name").collect();
        assert!(now.len() <= SHOWN_MAX && before.difference(&now).count() <= 2, "{scan}: {now:?}");
        assert_eq!(now.contains("s0.service"), scan > 5, "{scan}");
        assert!(now.contains("s59.service"));
        assert!(scan < 61 || own("node_program_memory", "program").eq(["(others)"]), "{scan}");
        ever.extend(now.iter().cloned().chain(own("node_program_", "program")));
        before = now;
    }
    assert_eq!(ever.len(), 90 + 60 + 1);
}
