//! The expressions of the packs `linux` and `jvm`.

#![allow(clippy::unwrap_used)]

use rscaler_documents::packs::{JVM, LINUX};
use rscaler_promql::{Memory, Options, Query, Value};

/// Whether the trigger has a result, given series of one host. Each is its labels, as in `__name__=up job=jvm`, and its value.
/// With `fall`, the first series was higher by that much a minute before.
fn holds_after(id: &str, series: &[(&str, f64)], fall: f64) -> bool {
    let mut memory = Memory::default();
    for (at, (labels, value)) in series.iter().enumerate() {
        let labels = labels.split(' ').filter_map(|label| label.split_once('=')).chain([("node", "web01")]);
        let before = if at == 0 { value + fall } else { *value };
        memory.add(rscaler_labels::Labels::new(labels), [(-60_000, before), (0, *value)]);
    }
    for kind in ["linux", "jvm"] {
        memory.add(
            rscaler_labels::Labels::new([
                ("__name__", "rscaler_counter_info"),
                ("job", kind),
                ("type", kind),
            ]),
            [(0, 1.0)],
        );
    }
    let trigger = LINUX.members().iter().chain(JVM.members()).find(|member| member.name() == id).unwrap();
    let query = Query::parse(trigger.document["expr"].as_str().unwrap()).unwrap();
    let answer = query.instant(&memory, 0, &Options::default()).unwrap();
    matches!(answer.value, Value::Vector(_, found) if !found.is_empty())
}

fn holds(id: &str, series: &[(&str, f64)]) -> bool {
    holds_after(id, series, 0.0)
}

#[test]
fn a_disk_has_a_trend_only_while_it_fills() {
    let series = [
        ("__name__=node_filesystem_avail_bytes mountpoint=/", 5.0),
        ("__name__=node_filesystem_size_bytes mountpoint=/", 100.0),
    ];
    assert!(holds_after("disk-trend", &series, 1.0));
    assert!(!holds("disk-trend", &series));
}

#[test]
fn a_full_disk_is_reported_for_one_place() {
    let series = |last| {
        [
            ("__name__=node_filesystem_size_bytes mountpoint=/a", 100.0),
            ("__name__=node_filesystem_free_bytes mountpoint=/a", 1.0),
            ("__name__=node_filesystem_avail_bytes mountpoint=/a", 1.0),
            (last, 1.0),
        ]
    };
    let both = |last| ["disk-full", "disk-filling"].map(|id| holds(id, &series(last)));
    assert_eq!(both("__name__=node_filesystem_duplicate mountpoint=/b"), [true, true]);
    assert_eq!(both("__name__=node_filesystem_duplicate mountpoint=/a"), [false, false]);
}

#[test]
fn each_problem_of_a_unit_has_one_trigger_and_a_finished_job_none() {
    let ids = ["crash-loop", "failed-job", "stopped-unit", "failed-unit", "not-running"];
    let fired = |series: &[(&str, f64)]| {
        let series = [series, &[("__name__=up job=linux", 1.0)]].concat();
        ids.into_iter().filter(|id| holds(id, &series)).collect::<Vec<_>>()
    };
    for (problem, id) in ["restarting", "job-failed", "stopped"].into_iter().zip(ids) {
        let labels = format!("__name__=node_systemd_unit_problem name=shop problem={problem}");
        assert_eq!(fired(&[(&labels, 1.0)]), [id]);
        assert!(fired(&[(&labels, 0.0)]).is_empty());
    }
    let job = [
        ("__name__=node_systemd_unit_state name=shop state=active", 0.0),
        ("__name__=node_systemd_unit_excused name=shop reason=job", 1.0),
    ];
    assert!(fired(&job).is_empty());
}

#[test]
fn only_new_matches_in_a_log_of_the_counter_are_reported() {
    let series = |file| {
        [
            ("__name__=node_log_matches_total job=linux log=app file=/app.log match=E", 7.0),
            ("__name__=up job=linux", 1.0),
            (file, 1.0),
        ]
    };
    let own = series("__name__=rscaler_log_info job=linux log=app file=/app.log match=E");
    assert!(holds_after("log-matches", &own, -1.0) && !holds("log-matches", &own));
    let other = series("__name__=rscaler_log_info job=linux log=app file=/other.log match=E");
    assert!(!holds_after("log-matches", &other, -1.0));
}

#[test]
fn the_cache_of_zfs_counts_as_available_down_to_its_minimum() {
    let series = |minimum| {
        [
            ("__name__=node_memory_MemTotal_bytes", 100.0),
            ("__name__=node_memory_MemAvailable_bytes", 5.0),
            ("__name__=node_zfs_arc_size", 70.0),
            ("__name__=node_zfs_arc_c_min", minimum),
        ]
    };
    assert!(holds("memory", &series(3.0)[..2]), "a host without ZFS");
    assert!(!holds("memory", &series(3.0)));
    assert!(holds("memory", &series(68.0)), "the cache can't shrink");
}

#[test]
fn a_kill_for_memory_is_left_to_the_pack_of_containers_only_if_that_reports_it() {
    let trigger = LINUX.members().iter().find(|member| member.name() == "oom-kill").unwrap();
    let query = Query::parse(trigger.document["expr"].as_str().unwrap()).unwrap();
    // Each series has a value for each minute up to now.
    let none: &[f64] = &[];
    for (case, host, seen, other, fires) in [
        ("no containers", [5.0, 5.0, 5.0, 6.0], none, none, true),
        ("not yet read", [5.0, 5.0, 5.0, 6.0], &[5.0, 5.0, 5.0], &[5.0, 5.0, 5.0], false),
        ("a container", [5.0, 6.0, 6.0, 6.0], &[5.0, 6.0, 6.0, 6.0], &[5.0; 4], false),
        ("a container that was then removed", [5.0, 6.0, 6.0, 6.0], &[5.0, 6.0], &[5.0, 5.0], false),
        ("also something else", [5.0, 6.0, 6.0, 7.0], &[5.0, 6.0, 6.0, 7.0], &[5.0, 5.0, 5.0, 6.0], true),
        ("the readings have ended", [5.0, 5.0, 6.0, 6.0], &[5.0, 5.0], &[5.0, 5.0], true),
    ] {
        let mut memory = Memory::default();
        for (metric, job, values) in [
            ("node_vmstat_oom_kill", "linux", &host[..]),
            ("container_seen_oom_kills", "containers", seen),
            ("container_other_oom_kills_total", "containers", other),
        ] {
            let labels = rscaler_labels::Labels::new([("__name__", metric), ("job", job), ("node", "web01")]);
            memory.add(labels, (-180_000..=0).step_by(60_000).zip(values.iter().copied()));
        }
        let answer = query.instant(&memory, 0, &Options::default()).unwrap();
        assert_eq!(matches!(answer.value, Value::Vector(_, found) if !found.is_empty()), fires, "{case}");
    }
}

#[test]
fn a_stopped_unit_does_not_recover_by_failing() {
    let series = [
        ("__name__=up job=linux", 1.0),
        ("__name__=node_systemd_unit_state name=shop state=active", 0.0),
        ("__name__=node_systemd_unit_state name=shop state=failed", 1.0),
    ];
    assert!(holds("not-running", &series));
}

#[test]
fn a_dead_jvm_does_not_recover_when_its_host_dies() {
    assert!(holds("jvm-down", &[("__name__=up job=jvm", 0.0), ("__name__=up job=linux", 0.0)]));
}
