//! Units, processes, the clock, text files, and what is left out.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use crate::testing::{Shell, by_selector, server, write};
use crate::{Options, Plan, ProcessTimes, Reading};

fn texts(words: &[&str]) -> Vec<String> {
    words.iter().map(ToString::to_string).collect()
}

fn read(shell: &Shell, root: &Path, options: &Options) -> Reading {
    let plan = Plan::new(options.clone());
    plan.parse(&shell.run(root, &plan)).unwrap()
}

fn with_prefix(reading: &Reading, prefix: &str) -> BTreeMap<String, f64> {
    by_selector(reading).into_iter().filter(|(series, _)| series.starts_with(prefix)).collect()
}

/// It prints what systemd 252 does.
const SYSTEMCTL: &str = r#"
[ "$1" = list-units ] && printf '%s\n' 'mnt-a\x2db.mount loaded failed failed A * disk' && exit
shift 4
for unit; do
    case $unit in
    *'*'*) ;;
    nginx) printf 'Type=forking\nNRestarts=2\nId=nginx.service\nLoadState=loaded\nActiveState=reloading\n\n' ;;
    'mnt-a\x2db.mount') printf 'Type=ext4\nId=%s\nLoadState=loaded\nActiveState=failed\n' "$unit" ;;
    *) printf 'Type=\nNRestarts=0\nId=%s.service\nLoadState=not-found\nActiveState=inactive\n\n' "$unit" ;;
    esac
done"#;

#[test]
#[ignore = "needs busybox"]
fn failed_and_named_units_have_a_state_and_a_silent_systemd_is_named() {
    let root = server();
    let options = Options { units: texts(&["nginx", "ngnix", "*.mount", "none@*"]), ..Options::default() };
    write(root.path(), "run/systemd/system/x", "");
    for shell in Shell::all() {
        // A busy machine must not run into the script's own limit.
        shell.install("timeout", r#"shift; exec "$@""#);
        shell.install("systemctl", SYSTEMCTL);
        let reading = read(&shell, root.path(), &options);
        let mut values = with_prefix(&reading, "node_systemd");
        assert_eq!(values.len(), 3 * 5 + 2 + 1 + 1 + 1, "{}: {values:?}", shell.name);
        values.retain(|_, value| *value > 0.0);
        assert_eq!(
            values.keys().collect::<Vec<_>>(),
            [
                r#"node_systemd_service_restart_total{name="nginx.service"}"#,
                r#"node_systemd_unit_excused{name="ngnix.service", reason="not-found"}"#,
                r#"node_systemd_unit_has_run{type="forking", unit="nginx"}"#,
                r#"node_systemd_unit_state{name="mnt-a\\x2db.mount", state="failed", type="ext4"}"#,
                r#"node_systemd_unit_state{name="nginx.service", state="active", type="forking"}"#,
                r#"node_systemd_unit_state{name="ngnix.service", state="inactive"}"#,
                r#"node_systemd_units{state="failed"}"#,
            ]
        );
        assert_eq!(reading.warning, None, "a unit that the host lacks is no alarm");

        shell.install("systemctl", "exit 124");
        let reading = read(&shell, root.path(), &options);
        assert!(
            with_prefix(&reading, "node_systemd").is_empty()
                && !with_prefix(&reading, "node_load1").is_empty()
        );
        assert!(reading.warning.unwrap().contains("`systemctl` did not answer"));
    }
}

/// systemd 219 of RHEL 7 has no `NRestarts`, and no version has a `Type` for timers.
const OLD_SYSTEMCTL: &str = r#"
[ "$1" = list-units ] && echo 'backup.timer loaded failed failed Backup' && exit
printf 'Type=notify\nId=sshd.service\nLoadState=loaded\nActiveState=active\n'
[ "$2" = -p ] && exit 1
printf 'Environment=KEY=hidden\n\nId=backup.timer\nLoadState=loaded\nActiveState=failed\n'"#;

#[test]
#[ignore = "needs busybox"]
fn a_systemd_that_fails_for_an_unknown_property_is_read() {
    let root = server();
    let plan = Plan::new(Options { units: texts(&["sshd"]), ..Options::default() });
    write(root.path(), "run/systemd/system/x", "");
    for shell in Shell::all() {
        shell.install("timeout", r#"shift; exec "$@""#);
        shell.install("systemctl", OLD_SYSTEMCTL);
        let output = shell.run(root.path(), &plan);
        assert!(!String::from_utf8_lossy(&output).contains("KEY=hidden"), "{}", shell.name);
        let mut values = with_prefix(&plan.parse(&output).unwrap(), "node_systemd");
        values.retain(|_, value| *value > 0.0);
        assert_eq!(
            values.keys().collect::<Vec<_>>(),
            [
                r#"node_systemd_unit_has_run{type="notify", unit="sshd"}"#,
                r#"node_systemd_unit_state{name="backup.timer", state="failed"}"#,
                r#"node_systemd_unit_state{name="sshd.service", state="active", type="notify"}"#,
                r#"node_systemd_units{state="failed"}"#,
            ]
        );
    }
}

#[test]
#[ignore = "needs dash"]
fn the_clock_is_read_by_whatever_the_host_has() {
    let (Some(shell), root) = (Shell::new("dash"), server()) else { return };
    shell.install("timeout", r#"shift; exec "$@""#);
    ["perl", "busybox"].into_iter().for_each(|program| shell.install(program, "exit 127"));
    let started = root.path().join("timedated");
    shell.install("timedatectl", &format!(": >{}", started.display()));
    shell.install("chronyc", "exit 1");
    let values = || {
        Vec::from_iter(
            with_prefix(&read(&shell, root.path(), &Options::default()), "node_timex").into_values(),
        )
    };
    assert_eq!(values().len(), 3, "Python asks the kernel");
    shell.install("python3", "exit 127");
    let timesync = root.path().join("run/systemd/timesync");
    std::fs::create_dir_all(&timesync).unwrap();
    assert_eq!(values(), [16.0, 0.0]);
    std::fs::write(timesync.join("synchronized"), "").unwrap();
    assert_eq!(values(), [1.0]);
    std::fs::remove_dir_all(timesync).unwrap();
    shell.install("chronyc", "echo 'Leap status     : Not synchronised'");
    assert_eq!(values(), [16.0, 0.0]);
    shell.install("chronyc", "echo 'Leap status     : Normal'");
    assert_eq!(values(), [1.0]);
    shell.install("chronyc", "exit 1");
    assert!(values().is_empty());
    assert!(!started.exists());
    assert!(
        read(&shell, root.path(), &Options::default()).warning.unwrap().contains("the clock is not watched")
    );
    assert_eq!(
        read(&shell, root.path(), &Options { without: vec!["timex"], ..Options::default() }).warning,
        None
    );
}

#[test]
#[ignore = "needs busybox"]
fn the_time_of_a_program_goes_on_when_one_of_its_processes_ends() {
    let options = Options { processes: texts(&["it's-a-very-long-name", "none"]), ..Options::default() };
    for shell in Shell::all() {
        let root = server();
        let mut times = ProcessTimes::default();
        let process = |id: u32, name: &str, state: &str, ticks: u32| {
            let stat =
                format!("{id} ({name}) {state} {}{ticks} 0 0 0 0 0 2 0 {id}00 1000 3\n", "0 ".repeat(10));
            write(root.path(), &format!("proc/{id}/stat"), stat);
        };
        let mut value = |series: &str| {
            let mut reading = read(&shell, root.path(), &options);
            times.accumulate(&mut reading, |_| Some(50.0));
            by_selector(&reading)[&format!("namedprocess_namegroup_{series}")]
        };
        process(1, "a (none) b", "S", 0);
        process(2, "it's-a-very-lon", "S", 900);
        process(3, "it's-a-very-lon", "R", 100);
        process(4, "it's-a-very-lon", "Z", 100);
        assert_eq!(value(r#"num_procs{groupname="it's-a-very-long-name"}"#), 2.0, "{}", shell.name);
        assert_eq!(value(r#"num_procs{groupname="none"}"#), 0.0);
        assert_eq!(value(r#"memory_bytes{groupname="it's-a-very-long-name", memtype="virtual"}"#), 2000.0);
        process(2, "other", "S", 0);
        process(3, "it's-a-very-lon", "R", 200);
        process(5, "it's-a-very-lon", "R", 25);
        assert_eq!(value(r#"cpu_seconds_total{groupname="it's-a-very-long-name", mode="user"}"#), 51.25);
    }
}

#[test]
#[ignore = "needs busybox"]
fn a_wrong_text_file_costs_only_itself() {
    let root = server();
    write(
        root.path(),
        "var/lib/prometheus/node-exporter/a.prom",
        "# HELP pending Updates.\npending{origin=\"x\"} 3\n",
    );
    write(root.path(), "my 'files'/b.prom", "backup_ok 1\n");
    write(root.path(), "my 'files'/cut.prom", "cut 17");
    write(root.path(), "my 'files'/c.prom", "half 1\nwritten{\n");
    let own = Options { textfile_directory: Some("/my 'files'/".to_string()), ..Options::default() };
    for shell in Shell::all() {
        let usual = read(&shell, root.path(), &Options::default());
        assert_eq!(by_selector(&usual)[r#"pending{origin="x"}"#], 3.0, "{}", shell.name);
        assert_eq!((usual.warning, usual.metadata[0].help.as_str()), (None, "Updates."));
        let reading = read(&shell, root.path(), &own);
        let values = by_selector(&reading);
        assert_eq!([values["backup_ok"], values["node_textfile_scrape_error"]], [1.0, 1.0]);
        assert!(
            values[r#"node_textfile_mtime_seconds{file="/my 'files'/b.prom"}"#] > 0.0
                && !values.contains_key("half")
        );
        assert!(!values.contains_key("cut"));
        assert!(reading.warning.unwrap().starts_with("/my 'files'/c.prom is left out: line 2"));
    }
    write(root.path(), "my 'files'/c.prom", "large 1\n".repeat(300_000));
    let Some(shell) = Shell::new("dash") else { return };
    assert!(read(&shell, root.path(), &own).warning.unwrap().contains("more than 2 MiB"));
}

#[test]
#[ignore = "needs busybox"]
fn devices_and_mounts_are_left_out_by_pattern_and_those_of_containers_as_a_kind() {
    let root = server();
    let devices = ["eth0", "veth1a2b", "cali0123456789a", "tap0"].map(|name| format!("{name}: 1 2\n"));
    write(root.path(), "proc/net/dev", devices.concat());
    let mounts = ["/", "/var/lib/kubelet/pods/a", "/mnt/x", "/srv/1", "/mnt"]
        .map(|point| format!("tmpfs {point} tmpfs rw 0 0\n"));
    write(root.path(), "proc/self/mounts", mounts.concat());
    let exclude_devices = texts(&["tap.*"]);
    let exclude_mounts = texts(&["/mnt/.*", r"/srv/\d"]);
    let options =
        Options { exclude_devices, exclude_mounts, excludes_containers: true, ..Options::default() };
    for shell in Shell::all() {
        let plan = Plan::new(options.clone());
        let output = shell.run(root.path(), &plan);
        assert!(!String::from_utf8_lossy(&output).contains("/mnt/x"), "{}: it is not even asked", shell.name);
        let reading = plan.parse(&output).unwrap();
        let values = |metric: &str, label| -> Vec<_> {
            reading
                .samples
                .iter()
                .filter(|(labels, _)| labels.name() == metric)
                .map(|(labels, _)| labels.get(label))
                .collect()
        };
        assert_eq!(values("node_network_receive_bytes_total", "device"), ["eth0"]);
        assert_eq!(values("node_filesystem_readonly", "mountpoint"), ["/", "/mnt"]);
    }
}

#[test]
#[ignore = "needs root, dash"]
fn a_directory_of_text_files_that_is_closed_to_the_login_is_an_error() {
    let (mut shell, root) = (Shell::new("dash").unwrap(), server());
    shell.command = texts(&["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "dash"]);
    write(root.path(), "srv/metrics/a.prom", "backup_ok 1\n");
    let set_mode = |folder: &str, mode: u32| {
        std::fs::set_permissions(root.path().join(folder), PermissionsExt::from_mode(mode)).unwrap();
    };
    set_mode("", 0o755);
    let options = Options { textfile_directory: Some("/srv/metrics".to_string()), ..Options::default() };
    for (folder, mode, errors) in [("srv", 0o711, 0.0), ("srv/metrics", 0o711, 1.0), ("srv", 0o700, 1.0)] {
        set_mode(folder, mode);
        let reading = read(&shell, root.path(), &options);
        assert_eq!(by_selector(&reading)["node_textfile_scrape_error"], errors, "{folder} {mode:o}");
        let warning = reading.warning.unwrap_or_default();
        assert_eq!(warning.contains("may not read /srv/metrics"), errors > 0.0, "{warning}");
    }
}

#[test]
#[ignore = "needs dash"]
fn processes_are_not_counted_if_the_login_sees_only_its_own() {
    let (shell, root) = (Shell::new("dash").unwrap(), server());
    let options = Options { collect: texts(&["processes"]), ..Options::default() };
    for (pid, count) in [(700, None), (1, Some(2.0))] {
        write(root.path(), &format!("proc/{pid}/stat"), format!("{pid} (sh) S{}\n", " 1".repeat(49)));
        let values = by_selector(&read(&shell, root.path(), &options));
        assert_eq!(values.get("node_processes_pids").copied(), count);
    }
}
