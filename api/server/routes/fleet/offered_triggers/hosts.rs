//! The offered triggers for counters of type `linux`.

use super::{HOST_DOWN, Offer, USUAL, evidence};

macro_rules! disk_left {
    () => {
        r#"{{ with printf "node_filesystem_avail_bytes{node=%q,mountpoint=%q}" $labels.node $labels.mountpoint | query }}, {{ . | first | value | humanize1024 }}B left{{ end }}"#
    };
}

/// A file system that is mounted at several places is told for the first.
macro_rules! once_for_each_disk {
    () => {
        "\n  unless on (node, mountpoint) node_filesystem_duplicate"
    };
}

/// Leaves a result to the offers `$others` if they have an alert with the same `$labels`, but never ends a firing alert for that.
macro_rules! unless_told_by {
    ($others:literal, $labels:literal) => {
        concat!(
            "\n  unless on (",
            $labels,
            r#") (ALERTS{alertname=~""#,
            $others,
            r#"(-.*)?"} unless on ("#,
            $labels,
            r#") ALERTS{alertname="$name", alertstate="firing"})"#
        )
    };
}

/// Holds while a mount has the flag `$metric`, if it was without it shortly before the alert began.
macro_rules! has_become {
    ($metric:literal) => {
        concat!(
            $metric,
            " == 1\n  and on (node, mountpoint) (min_over_time(",
            $metric,
            r#"[10m]) == 0 or ALERTS{alertname="$name"})"#
        )
    };
}

pub(crate) const OF_HOSTS: &[Offer] = &[
    Offer {
        id: HOST_DOWN,
        title: "Host down",
        description: "A host has not answered over SSH for 2 minutes.",
        severity: "critical",
        expr: r#"max by (node, cluster) (up $linux) == 0"#,
        summary: r#"no answer over SSH{{ with printf "rscaler_check_failure{node=%q} $linux" $labels.node | query }}: {{ . | first | label "reason" }}{{ end }}"#,
        hold: "2m",
        interval: "15s",
        ..USUAL
    },
    Offer {
        id: "disk-filling",
        title: "Disk filling",
        description: "A file system has been more than 90 % full for 5 minutes.",
        expr: concat!(
            // Not `$disk`: an alert must not end because its disk has become read-only.
            "$filesystem > 90",
            once_for_each_disk!(),
            unless_told_by!("disk-full", "node, mountpoint")
        ),
        summary: concat!(r#"{{ $labels.mountpoint }} is {{ printf "%.0f" $value }} % full"#, disk_left!()),
        evidence: Some(evidence::largest_directories),
        ..USUAL
    },
    Offer {
        id: "memory",
        title: "Memory running out",
        description: "More than 90 % of a host's memory has been in use for 5 minutes.",
        expr: "$memory > 90",
        summary: r#"{{ printf "%.0f" $value }} % of the memory is in use{{ with printf "node_memory_MemTotal_bytes{node=%q} * (1 - %.6f / 100)" $labels.node $value | query }}, {{ . | first | value | humanize1024 }}B left{{ end }}"#,
        evidence: Some(evidence::largest_programs),
        ..USUAL
    },
    Offer {
        id: "disk-full",
        title: "Disk full",
        description: "A file system has been more than 98 % full for a minute.",
        severity: "critical",
        expr: concat!("$filesystem > 98", once_for_each_disk!()),
        summary: concat!("{{ $labels.mountpoint }} is full", disk_left!()),
        evidence: Some(evidence::largest_directories),
        hold: "1m",
        ..USUAL
    },
    Offer {
        id: "disk-trend",
        title: "Disk full soon",
        description: "At the pace of the last hour, a file system that is half full will be full within 6 hours.",
        expr: concat!(
            "floor(node_filesystem_avail_bytes / (-deriv(node_filesystem_avail_bytes[1h]) > 0)) < 6 * 3600
  and node_filesystem_avail_bytes < node_filesystem_size_bytes / 2",
            once_for_each_disk!(),
            unless_told_by!("disk-(filling|full)", "node, mountpoint")
        ),
        evidence: Some(evidence::largest_directories),
        summary: concat!(
            "{{ $labels.mountpoint }} will be full in {{ $value | humanizeDuration }}",
            disk_left!()
        ),
        hold: "15m",
        interval: "5m",
        ..USUAL
    },
    Offer {
        id: "inodes",
        title: "Inodes running out",
        description: "More than 90 % of the inodes of a file system have been in use for 5 minutes. Without one, no file can be made.",
        expr: concat!(
            r#"100 * (1 - node_filesystem_files_free{fstype!~"iso9660|udf|squashfs|erofs|cramfs"} / (node_filesystem_files > 0)) > 90"#,
            once_for_each_disk!()
        ),
        summary: r#"{{ $labels.mountpoint }} has used {{ printf "%.0f" $value }} % of its inodes"#,
        ..USUAL
    },
    Offer {
        id: "read-only",
        title: "Disk read-only",
        description: "A file system that could be written has become read-only. The kernel does that after errors of the disk.",
        severity: "critical",
        expr: has_become!("node_filesystem_readonly"),
        summary: "{{ $labels.mountpoint }} on {{ $labels.device }} has become read-only",
        hold: "1m",
        ..USUAL
    },
    Offer {
        id: "dead-mount",
        title: "Mount not answering",
        description: "A file system has not answered for 5 minutes. Programs that use it may hang.",
        expr: has_become!("node_filesystem_device_error"),
        summary: "{{ $labels.mountpoint }} on {{ $labels.device }} does not answer",
        ..USUAL
    },
    Offer {
        id: "oom-kill",
        title: "Process killed for memory",
        description: "The kernel has killed a process for want of memory.",
        expr: "round(increase(node_vmstat_oom_kill[15m])) > 0",
        summary: r#"the kernel has killed {{ if eq $value 1.0 }}a process{{ else }}{{ $value }} processes{{ end }} for want of memory in the last 15 minutes"#,
        hold: "0s",
        group: Some("vmstat"),
        evidence: Some(evidence::killed_processes),
        ..USUAL
    },
    Offer {
        id: "failed-unit",
        title: "Unit failed",
        description: "A unit of systemd has failed, and has not been restarted for 2 minutes.",
        expr: concat!(
            r#"node_systemd_unit_state{state="failed"} == 1 and on (node) (up $linux)"#,
            unless_told_by!("failed-job", "node, name")
        ),
        summary: "{{ $labels.name }} has failed: see `journalctl -u {{ $labels.name }}`",
        hold: "2m",
        evidence: Some(evidence::journal_of_unit),
        ..USUAL
    },
    Offer {
        id: "not-running",
        title: "Service not running",
        description: "One of the `units` or `processes` of the counter of type linux has not been running for 2 minutes.",
        severity: "critical",
        expr: concat!(
            r#"(node_systemd_unit_state{state="active"} == 0 unless on (node, name) node_systemd_unit_excused"#,
            unless_told_by!("failed-(unit|job)", "node, name"),
            "\n  or namedprocess_namegroup_num_procs == 0) and on (node) (up $linux)"
        ),
        summary: "{{ $labels.name }}{{ $labels.groupname }} is not running",
        hold: "2m",
        evidence: Some(evidence::journal_of_unit),
        ..USUAL
    },
    Offer {
        id: "crash-loop",
        title: "Service keeps crashing",
        description: "systemd restarts a service again and again, so that it never counts as failed.",
        expr: r#"node_systemd_unit_problem{problem="restarting"} == 1 and on (node) (up $linux)"#,
        summary: r#"{{ $labels.name }} keeps restarting{{ with printf "node_systemd_service_restart_total{node=%q,name=%q}" $labels.node $labels.name | query }} (restarts so far: {{ . | first | value }}){{ end }}"#,
        hold: "1m",
        evidence: Some(evidence::journal_of_unit),
        ..USUAL
    },
    Offer {
        id: "failed-job",
        title: "Timer's job failed",
        description: "A service that a timer starts has failed, and has not succeeded since.",
        expr: r#"node_systemd_unit_problem{problem="job-failed"} == 1 and on (node) (up $linux)"#,
        summary: "the last run of {{ $labels.name }} has failed",
        hold: "2m",
        evidence: Some(evidence::journal_of_unit),
        ..USUAL
    },
    Offer {
        id: "stopped-unit",
        title: "Enabled unit stopped",
        description: "An enabled service or timer has not been running for 5 minutes: it has exited, was stopped, or needs a unit that has failed.",
        expr: concat!(
            r#"node_systemd_unit_problem{problem="stopped"} == 1 and on (node) (up $linux)"#,
            unless_told_by!("not-running", "node, name")
        ),
        summary: "{{ $labels.name }} is enabled, but not running: start it, or disable it",
        evidence: Some(evidence::journal_of_unit),
        ..USUAL
    },
    Offer {
        id: "log-matches",
        title: "Matches in a log",
        description: "One of the `logs` of the counter of type linux has had matching lines in the last 5 minutes.",
        // `increase` would estimate, and miss the lines from a time without readings. The evidence opens the file that a label
        // names, so the labels must be the counter's own.
        expr: "node_log_matches_total
  - (last_over_time(node_log_matches_total[1h] offset 5m) or min_over_time(node_log_matches_total[5m])) > 0
  and on (job, log, file, unit, match) rscaler_log_info and on (node) (up $linux)",
        summary: "the log {{ $labels.log }} has {{ $value }} new {{ if eq $value 1.0 }}match{{ else }}matches{{ end }}",
        hold: "0s",
        evidence: Some(evidence::last_matches),
        ..USUAL
    },
    Offer {
        id: "clock",
        title: "Clock wrong",
        description: "The clock of a host has differed from that of the control plane by more than 20 seconds for 10 minutes.",
        expr: "round(abs(node_time_seconds - timestamp(node_time_seconds))) > 20",
        summary: "the clock is wrong by {{ $value | humanizeDuration }}",
        hold: "10m",
        ..USUAL
    },
    Offer {
        id: "reboot",
        title: "Host rebooted",
        description: "A host that was known before has started within the last 10 minutes.",
        severity: "info",
        expr: r#"round(node_time_seconds - node_boot_time_seconds) < 600 and on (node) (up offset 10m $linux)"#,
        summary: "it has started {{ $value | humanizeDuration }} ago",
        hold: "0s",
        ..USUAL
    },
    Offer {
        id: "cpu",
        title: "CPU saturated",
        description: "The processors of a host have been more than 95 % busy for 30 minutes.",
        expr: "$cpu > 95",
        summary: r#"the processors are {{ printf "%.0f" $value }} % busy"#,
        hold: "30m",
        interval: "1m",
        evidence: Some(evidence::busiest_programs),
        ..USUAL
    },
    Offer {
        id: "open-files",
        title: "Open files running out",
        description: "More than 90 % of the files that a host's kernel allows have been open for 5 minutes.",
        expr: "100 * node_filefd_allocated / (node_filefd_maximum > 0) > 90",
        summary: r#"{{ printf "%.0f" $value }} % of the files that fs.file-max allows are open"#,
        ..USUAL
    },
    Offer {
        id: "network-errors",
        title: "Network errors",
        description: "More than 1 % of the packets that a network device receives have had errors for 15 minutes.",
        expr: "100 * rate(node_network_receive_errs_total[5m]) / (rate(node_network_receive_packets_total[5m]) > 1) > 1",
        summary: r#"{{ printf "%.1f" $value }} % of the packets on {{ $labels.device }} arrive with errors"#,
        hold: "15m",
        interval: "1m",
        ..USUAL
    },
];

#[cfg(test)]
mod tests {
    use super::super::tests::{holds, holds_after};

    #[test]
    fn a_nearly_full_disk_is_told_once() {
        let series = [
            ("__name__=node_filesystem_avail_bytes mountpoint=/", 5.0),
            ("__name__=node_filesystem_size_bytes mountpoint=/", 100.0),
            ("__name__=ALERTS mountpoint=/ alertname=disk-filling alertstate=firing", 1.0),
            ("__name__=ALERTS mountpoint=/ alertname=disk-trend alertstate=firing", 1.0),
        ];
        assert!(holds_after("disk-trend", &series[..2], 1.0), "no other trigger tells it");
        assert!(!holds_after("disk-trend", &series[..3], 1.0), "`disk-filling` tells it");
        assert!(holds_after("disk-trend", &series, 1.0), "it has fired already");
    }

    #[test]
    fn a_full_disk_is_told_for_one_place_by_one_trigger() {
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
        assert_eq!(
            both("__name__=ALERTS mountpoint=/a alertname=disk-full alertstate=pending"),
            [true, false]
        );
    }

    #[test]
    fn each_problem_of_a_unit_has_one_trigger_and_a_finished_job_none() {
        let ids = ["crash-loop", "failed-job", "stopped-unit", "failed-unit", "not-running"];
        let told = |series: &[(&str, f64)]| {
            let series = [series, &[("__name__=up job=linux", 1.0)]].concat();
            ids.into_iter().filter(|id| holds(id, &series)).collect::<Vec<_>>()
        };
        for (problem, id) in ["restarting", "job-failed", "stopped"].into_iter().zip(ids) {
            let labels = format!("__name__=node_systemd_unit_problem name=shop problem={problem}");
            assert_eq!(told(&[(&labels, 1.0)]), [id]);
            assert!(told(&[(&labels, 0.0)]).is_empty());
        }
        let job = [
            ("__name__=node_systemd_unit_state name=shop state=active", 0.0),
            ("__name__=node_systemd_unit_excused name=shop reason=job", 1.0),
        ];
        assert!(told(&job).is_empty());
    }

    #[test]
    fn only_new_matches_in_a_log_of_the_counter_are_told() {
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
    fn a_stopped_unit_does_not_recover_by_failing() {
        let series = [
            ("__name__=up job=linux", 1.0),
            ("__name__=node_systemd_unit_state name=shop state=active", 0.0),
            ("__name__=node_systemd_unit_state name=shop state=failed", 1.0),
            ("__name__=ALERTS name=shop alertname=failed-unit alertstate=pending", 1.0),
            ("__name__=ALERTS name=shop alertname=not-running alertstate=firing", 1.0),
        ];
        assert!(holds("not-running", &series[..3]), "no other trigger tells it");
        assert!(!holds("not-running", &series[..4]), "`failed-unit` tells it");
        assert!(holds("not-running", &series), "it has fired already");
    }
}
