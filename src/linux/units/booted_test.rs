//! Units and the journal of a real systemd, which `boot.sh` starts in namespaces.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::testing::{Peer, Shell, write};
use crate::{Log, Options};

const WAIT_MAX: Duration = Duration::from_secs(60);

/// Each is enabled, unless it has a timer or another unit needs it. A `;` ends a line.
const UNITS: &str = "\
runs.service [Service];ExecStart=/bin/sleep infinity
waits.service [Unit];StartLimitIntervalSec=0;[Service];ExecStart=/bin/false;Restart=always;RestartSec=0.2
hurries.service [Unit];StartLimitIntervalSec=0;[Service];ExecStart=/usr/bin/timeout 0.2 sleep 9;Restart=always;RestartSec=0
works.service [Unit];StartLimitIntervalSec=0;[Service];ExecStart=/bin/sleep 0.2;Restart=always;RestartSec=0
exited.service [Service];ExecStart=/bin/true
orphan.service [Unit];Requires=-broken.service;After=-broken.service;[Service];ExecStart=/bin/sleep infinity
-broken.service [Service];Type=oneshot;ExecStart=/bin/false
backup.timer [Timer];OnActiveSec=0.1;OnUnitInactiveSec=1;AccuracySec=1ms;Unit=-backup.service
-backup.service [Unit];StartLimitIntervalSec=0;[Service];Type=oneshot;ExecStart=/bin/false
done.service [Service];Type=oneshot;ExecStart=/bin/true
skipped.service [Unit];ConditionPathExists=/none;[Service];ExecStart=/bin/sleep infinity
demand.socket [Socket];ListenStream=/run/demand
demand.service [Service];ExecStart=/bin/true
-talks.service [Service];Type=oneshot;ExecStart=/bin/sh -c 'echo ERROR 1 && echo fine && echo ERROR 2 && sleep 0.2'";

struct Booted(Child);

impl Drop for Booted {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        let _ = self.0.wait();
    }
}

fn until<T>(what: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + WAIT_MAX;
    loop {
        match poll() {
            Some(found) => return found,
            None => assert!(Instant::now() < deadline, "waited for {what}"),
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Returns a shell in its namespaces.
fn boot(root: &Path) -> (Booted, Shell) {
    let wants = root.join("etc/systemd/system/multi-user.target.wants");
    fs::create_dir_all(&wants).unwrap();
    for (name, text) in UNITS.lines().filter_map(|line| line.split_once(' ')) {
        let text =
            format!("{text};[Install];WantedBy=multi-user.target;").replace(';', "\n").replace("=-", "=");
        write(root, &format!("etc/systemd/system/{}", name.trim_start_matches('-')), text);
        if !name.starts_with('-') {
            symlink(format!("../{name}"), wants.join(name)).unwrap();
        }
    }
    let mut shell = Shell::new("dash").unwrap().without_timeouts();
    fs::copy(shell.bin.path().join("timeout"), root.join("timeout")).unwrap();
    let mut command = Command::new("sh");
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/units/boot.sh")).arg(root);
    let mut booted = Booted(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap());
    let parent = BufReader::new(booted.0.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
    let init = until("systemd", || {
        let children = fs::read_to_string(format!("/proc/{parent}/task/{parent}/children")).unwrap();
        let init = children.split(' ').next()?.to_string();
        Path::new(&format!("/proc/{init}/root/run/systemd/journal/stdout")).exists().then_some(init)
    });
    shell.command =
        format!("nsenter --all --target {init} env PATH=/:/usr/bin sh").split(' ').map(Into::into).collect();
    (booted, shell)
}

fn succeeds(shell: &Shell, script: &str) -> bool {
    let output = Command::new(&shell.command[0]).args(&shell.command[1..]).args(["-c", script]).output();
    output.unwrap().status.success()
}

#[test]
#[ignore = "needs root, dash, systemd"]
fn a_booted_systemd_reports_its_problems_its_cgroups_and_its_journal() {
    let root = TempDir::new().unwrap();
    let (_booted, shell) = boot(root.path());
    let is_up = "systemctl is-active multi-user.target && ! systemctl is-active exited && journalctl -n 1 -q | grep .";
    until("the end of the boot", || succeeds(&shell, is_up).then_some(()));
    let log = |name: &str, unit: &str| Log {
        name: name.to_string(),
        unit: unit.to_string(),
        pattern: "^ERROR".to_string(),
        ..Log::default()
    };
    let logs = vec![log("all", ""), log("talks", "talks"), log("other", "runs"), log("typo", "tlaks")];
    let options =
        Options { logs, units: vec!["runs".to_string()], without: vec!["filesystem"], ..Options::default() };
    let mut peer = Peer::new(&shell, Path::new("/"), options);

    let expected = [
        r#"{name="backup.service", problem="job-failed"}"#,
        r#"{name="exited.service", problem="stopped"}"#,
        r#"{name="hurries.service", problem="restarting"}"#,
        r#"{name="orphan.service", problem="stopped"}"#,
        r#"{name="waits.service", problem="restarting"}"#,
    ];
    let mut reported = BTreeSet::new();
    let mut readings = 0;
    until("all problems", || {
        reported.extend(peer.read("systemd_unit_problem").into_keys());
        readings += 1;
        (readings > 15 && expected.iter().all(|problem| reported.contains(*problem))).then_some(())
    });
    assert_eq!(Vec::from_iter(&reported), expected);
    assert!(peer.read("cgroup_memory_bytes")[r#"{kind="unit", name="runs.service"}"#] > 0.0);

    let excused = Vec::from_iter(peer.read("systemd_unit_excused").into_keys());
    assert_eq!(excused, [r#"{name="tlaks.service", reason="not-found"}"#]);

    // The logs come in the order of their names: all, other, talks, typo.
    let matches = |peer: &mut Peer<'_>| Vec::from_iter(peer.read("log_matches_total").into_values());
    assert_eq!(matches(&mut peer), [0.0; 4]);
    for count in [2.0, 4.0] {
        assert!(succeeds(&shell, "systemctl start talks && journalctl --sync"));
        peer.fail_over();
        until("the matches", || (matches(&mut peer) == [count, 0.0, count, 0.0]).then_some(()));
        assert_eq!(matches(&mut peer), [count, 0.0, count, 0.0], "no line counts twice");
    }

    assert!(succeeds(
        &shell,
        "systemctl disable --now runs && rm /etc/systemd/system/runs.service && systemctl daemon-reload"
    ));
    peer.fail_over();
    assert_eq!(
        peer.read("systemd_unit_state")[r#"{name="runs.service", state="active", type="simple"}"#],
        0.0
    );
    assert_eq!(
        Vec::from_iter(peer.read("systemd_unit_excused").into_keys()),
        excused,
        "a removed unit has no excuse"
    );
}
