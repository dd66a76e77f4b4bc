//! Log files that grow and are rotated. The journal is in `booted_test.rs`.

use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

use super::*;
use crate::Options;
use crate::testing::{Peer, Shell, write};

/// `w N` writes N matching lines and another. `tick` lets the clock of the files move on.
const HELPERS: &str = r#"cd log
w() { i=0; while [ $i -lt $1 ]; do echo "Error $$ $i"; i=$((i + 1)); done >>"${2-a.log}"; echo fine >>"${2-a.log}"; }
tick() { touch now; until [ "$(touch next; find next -newer now)" ]; do :; done; }
tick"#;

/// What happens between two readings, and how many matches the second must add.
const STORY: [(&str, f64); 23] = [
    ("w 5", 0.0),
    ("w 2; printf 'half ERR' >>a.log", 2.0),
    ("printf 'OR \\000 \\377\\n' >>a.log", 1.0),
    (":", 0.0),
    // It is renamed, and the program goes on writing there for a while.
    ("w 1; mv a.log a.log.1; : >a.log", 1.0),
    ("w 2 a.log.1", 2.0),
    ("w 1 a.log.1; tick; w 3", 4.0),
    // It is copied, and only later truncated.
    ("w 1; mv a.log.1 a.log.2; cp a.log a.log.1", 1.0),
    (": >a.log; w 40", 40.0),
    ("w 2; cp a.log a.log-20270101; gzip a.log-20270101; : >a.log", 2.0),
    // All lines since the last reading are gone from it.
    ("w 3; cp a.log a.log-20270102; : >a.log", 3.0),
    ("w 1", 1.0),
    ("w 1; mv a.log a.log-20270103; tick; w 2; mv a.log a.log-20270104; tick; w 4", 7.0),
    ("w 1; printf error >>a.log; mv a.log a-2027.log; tick; w 1", 3.0),
    ("w 2; mv a.log a.log-20270105; xz a.log-20270105; tick; w 1", 3.0),
    ("w 1; mv a.log a-2028.log; xz a-2028.log; tick; w 1", 2.0),
    // logrotate's `olddir`.
    ("w 2; mkdir old; mv a.log old/a.log.1; tick; w 1", 3.0),
    ("w 1; mv old archive; mv a.log archive/a.log-20280101; gzip archive/a.log-20280101; tick; w 2", 3.0),
    // Another program's log has a similar name.
    ("w 9 a-2.log; w 1", 1.0),
    ("rm -r a*", 0.0),
    ("printf 'error\\nerror\\n' >a.log", 2.0),
    ("mv a.log a.log.1; printf 'error\\nerror\\nerror\\n' >a.log", 3.0),
    (":", 0.0),
];

fn host() -> TempDir {
    let root = TempDir::new().unwrap();
    write(root.path(), "proc/stat", "cpu 1\n");
    write(root.path(), "log/now", "");
    root
}

fn peer<'a>(shell: &'a Shell, root: &'a Path) -> Peer<'a> {
    let log = Log {
        name: "a".into(),
        file: "/log/a.log".into(),
        pattern: "(?i)error|it's".into(),
        ..Log::default()
    };
    Peer::new(
        shell,
        root,
        Options { logs: vec![log], without: vec!["cgroups", "programs"], ..Options::default() },
    )
}

fn value(peer: &mut Peer<'_>, metric: &str) -> Option<f64> {
    peer.read(metric).into_values().next()
}

#[test]
#[ignore = "needs busybox"]
fn each_line_counts_once_through_rotations_and_failovers() {
    for (shell, fails_over) in Shell::all().map(Shell::without_timeouts).zip([true, false, false]) {
        let root = host();
        let mut peer = peer(&shell, root.path());
        let mut total = 0.0;
        for (change, matches) in STORY {
            let script = format!("{HELPERS}\n{change}");
            assert!(Command::new("sh").args(["-ec", &script]).current_dir(&root).status().unwrap().success());
            total += matches;
            assert_eq!(value(&mut peer, "log_matches"), Some(total), "{}: {change}", shell.name);
            if fails_over {
                peer.fail_over();
            }
        }
    }
}

#[test]
#[ignore = "needs dash"]
fn a_missing_file_gives_no_warning_and_a_flood_is_caught_up_on() {
    let shell = Shell::new("dash").unwrap();
    let root = host();
    let mut peer = peer(&shell, root.path());
    assert_eq!((value(&mut peer, "log_matches"), peer.warning()), (Some(0.0), ""));
    // One line is longer than what a reading takes.
    let long = "x".repeat(BYTES_AT_ONCE as usize + 10);
    write(root.path(), "log/a.log", format!("{long}\n{}", format!("error {:993}\n", "").repeat(5000)));
    assert_eq!(value(&mut peer, "log_unread"), Some(5_000_011.0));
    assert_eq!(value(&mut peer, "log_matches"), Some(4194.0));
    assert_eq!(value(&mut peer, "log_matches"), Some(5000.0));
    assert_eq!(value(&mut peer, "log_unread"), Some(0.0));

    // Root may read any file, but this is none.
    std::fs::remove_file(root.path().join("log/a.log")).unwrap();
    std::fs::create_dir(root.path().join("log/a.log")).unwrap();
    assert_eq!(value(&mut peer, "log_matches"), None);
    assert!(peer.warning().contains("setfacl"), "{}", peer.warning());
}

#[test]
fn a_reading_that_was_stored_in_part_is_made_again() {
    let series = |name: &str, part: &str, samples: &[(i64, f64)]| StoredSeries {
        labels: Labels::new([(NAME, name), ("file", "/a"), ("part", part)]),
        is_live: true,
        samples: samples.to_vec(),
    };
    let mut stored = vec![series("node_log_matches_total", "", &[(1, 5.0), (2, 9.0)])];
    stored.extend(FILE_PARTS.iter().map(|part| series("node_log_position", part, &[(1, 7.0)])));
    let (_, progress) = Logs::restored(&stored).progress.pop_first().unwrap();
    assert_eq!((progress.matches, progress.position), (5.0, vec![7; 4]));
}

#[test]
fn a_cursor_survives_as_samples() {
    let text = "s=00ffffffffffffffffffffffffffff01;i=1f;b=0123456789abcdef0123456789abcdef;m=12da8c3;t=6477f1c2b5a3e";
    let parts = parts_of_cursor(&format!("{text};x=ffffffffffffffff")).unwrap();
    assert_eq!(cursor(&Vec::from_iter(parts.iter().map(|part| *part as f64 as u64))), text);
}
